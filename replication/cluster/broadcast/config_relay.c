/* Settings on their way to all members. See config_relay.h.
 *
 * Invariant: each member of a request is awaited, has confirmed, or is named in `missed`. */
#include "replication/cluster/broadcast/config_relay.h"

#include <stdlib.h>
#include <string.h>

#include <utlist.h>

#include "base/bounds.h"
#include "base/text.h"

#define REFUSAL_BYTES 256 /* of a member's reason, so much is shown */
#define SHORT_ID_BYTES 4

struct config_request {
    struct config_request *next;
    uint64_t tag, id;
    uint64_t deadline_us; /* monotonic */
    struct buf pairs;
    struct buf missed; /* the text for the client */
    uint32_t missed_count, awaited_count;
    bool is_awaited[RING_MAX_MEMBERS];
};

void config_relay_init(struct config_relay *relay, struct core *core, struct peers *peers,
                       const struct birth *birth) {
    *relay = (struct config_relay){.core = core, .peers = peers, .birth = birth};
}

static void drop(struct config_relay *relay, struct config_request *request) {
    LL_DELETE(relay->requests, request);
    buf_free(&request->pairs);
    buf_free(&request->missed);
    free(request);
}

void config_relay_free(struct config_relay *relay) {
    while (relay->requests != NULL)
        drop(relay, relay->requests);
}

/* False of a node that has left or was removed, and of one that has not joined. */
static bool is_member(const struct config_relay *relay, uint16_t member) {
    const struct node_id *id = &relay->peers->members->items[member].id;
    return !node_id_is_estate(id) && (relay->birth->state != BIRTH_BORN ||
                                      certificate_has_holder(&relay->birth->certificate, id));
}

/* ---- the node that was asked ----------------------------------------------------------------- */

/* Without memory the member is counted, but not named. */
static void note_missed(const struct config_relay *relay, struct config_request *request,
                        uint16_t member, struct resp_slice why) {
    const struct member *entry = &relay->peers->members->items[member];
    const char *host = entry->address.host;
    const char *separator = request->missed_count > 0 ? ", " : "";
    const int shown = (int)least(why.len, REFUSAL_BYTES);
    request->missed_count++;
    if (host[0] == '\0') {
        char id[2 * SHORT_ID_BYTES + 1];
        text_hex(entry->id.bytes, SHORT_ID_BYTES, id);
        (void)buf_printf(&request->missed, "%s%s (%.*s)", separator, id, shown,
                         (const char *)why.data);
    } else {
        (void)buf_printf(&request->missed, "%s%s:%u (%.*s)", separator, host,
                         (unsigned)entry->address.port, shown, (const char *)why.data);
    }
}

static void reply_if_done(struct config_relay *relay, struct config_request *request) {
    if (request->awaited_count > 0)
        return;
    struct client_reply *reply = effects_reply_new(relay->core->effects);
    if (reply != NULL) {
        reply->number = request->missed_count;
        buf_free(&reply->reply);
        reply->reply = request->missed;
        request->missed = (struct buf){0};
    }
    effects_reply(relay->core->effects, request->tag, reply);
    drop(relay, request);
}

static void send_to(struct config_relay *relay, struct config_request *request, uint16_t member) {
    struct wire_msg msg = {.kind = WIRE_CONFIG};
    msg.config.id = request->id;
    msg.config.pairs = resp_slice_of(&request->pairs);
    if (peers_protocol(relay->peers, member) == 0 || !peers_say(relay->peers, member, &msg)) {
        note_missed(relay, request, member, resp_slice_text("not reachable"));
    } else {
        request->is_awaited[member] = true;
        request->awaited_count++;
    }
}

void config_relay_ask(struct config_relay *relay, const struct client_request *client) {
    const struct core *core = relay->core;
    struct config_request *request = calloc(1, sizeof *request);
    if (request == NULL || buf_append(&request->pairs, client->key, client->key_len) != RD_OK) {
        free(request);
        effects_reply(core->effects, client->tag, NULL);
        return;
    }
    /* An answer may still come for an earlier process, which has used lower ids. */
    relay->last_id = most(core->now.wall_us, relay->last_id + 1);
    request->id = relay->last_id;
    request->tag = client->tag;
    request->deadline_us =
        core->now.mono_us + most(core_request_us(core), CONFIG_RELAY_PATIENCE_US);
    LL_PREPEND(relay->requests, request);
    for (uint16_t member = MEMBER_SELF + 1; member < relay->peers->members->count; member++)
        if (is_member(relay, member))
            send_to(relay, request, member);
    reply_if_done(relay, request);
}

/* An empty `refusal`: the member has done it. */
static void stop_waiting(const struct config_relay *relay, struct config_request *request,
                         uint16_t member, struct resp_slice refusal) {
    request->is_awaited[member] = false;
    request->awaited_count--;
    if (refusal.len > 0)
        note_missed(relay, request, member, refusal);
}

static void on_answer(struct config_relay *relay, uint16_t member, const struct wire_msg *msg) {
    struct config_request *request;
    LL_SEARCH_SCALAR(relay->requests, request, id, msg->config.id);
    if (request == NULL || !request->is_awaited[member])
        return;
    stop_waiting(relay, request, member, msg->config.refusal);
    reply_if_done(relay, request);
}

void config_relay_tick(struct config_relay *relay) {
    for (struct config_request *next, *request = relay->requests; request != NULL; request = next) {
        const bool is_late = relay->core->now.mono_us >= request->deadline_us;
        next = request->next;
        for (uint16_t member = MEMBER_SELF + 1; member < relay->peers->members->count; member++)
            if (request->is_awaited[member] && (is_late || !peers_reachable(relay->peers, member)))
                stop_waiting(relay, request, member, resp_slice_text("no answer"));
        reply_if_done(relay, request);
    }
}

/* ---- the other members ----------------------------------------------------------------------- */

static bool are_pairs(const struct buf *pairs) {
    struct resp_slice name;
    struct resp_slice value;
    for (size_t at = 0, count = 0; at < buf_len(pairs); count++)
        if (count == CONFIG_RELAY_MOST_PAIRS || client_reply_take_key(pairs, &at, &name) != RD_OK ||
            client_reply_take_key(pairs, &at, &value) != RD_OK)
            return false;
    return true;
}

static bool next_pair(const struct buf *pairs, size_t *at, struct resp_slice out[2]) {
    return client_reply_next_key(pairs, at, &out[0]) && client_reply_next_key(pairs, at, &out[1]);
}

static bool contradicts_own(const struct config_relay *relay, const struct buf *pairs) {
    struct resp_slice own[2];
    struct resp_slice theirs[2];
    for (const struct config_request *request = relay->requests; request != NULL;
         request = request->next)
        for (size_t i = 0; next_pair(&request->pairs, &i, own);)
            for (size_t j = 0; next_pair(pairs, &j, theirs);)
                if (resp_slice_equal(own[0], theirs[0]) && !resp_slice_equal(own[1], theirs[1]))
                    return true;
    return false;
}

void config_relay_answer(struct config_relay *relay, const struct notice *notice) {
    struct wire_msg msg = {.kind = WIRE_CONFIG_ANSWER};
    msg.config.id = notice->change;
    msg.config.refusal = resp_slice_text(notice->refusal);
    if (peers_protocol(relay->peers, notice->member) != 0)
        (void)peers_say(relay->peers, notice->member, &msg);
}

static enum rd_err on_request(struct config_relay *relay, uint16_t member,
                              const struct wire_msg *msg) {
    struct notice notice = {.kind = NOTICE_CONFIGURE, .member = member, .change = msg->config.id};
    if (buf_append(&notice.keys, msg->config.pairs.data, msg->config.pairs.len) != RD_OK) {
        notice.refusal = rd_err_text(RD_ENOMEM);
    } else if (!are_pairs(&notice.keys)) {
        buf_free(&notice.keys);
        return RD_EPROTO;
    } else if (!is_member(relay, member)) {
        notice.refusal = "takes settings only from members of its cluster";
    } else if (contradicts_own(relay, &notice.keys)) {
        notice.refusal = "was given another value at the same time";
    }
    if (notice.refusal == NULL) {
        effects_push(relay->core->effects, EFF_NOTICE)->notice = notice;
    } else {
        config_relay_answer(relay, &notice);
        buf_free(&notice.keys);
    }
    return RD_OK;
}

enum rd_err config_relay_take(struct config_relay *relay, uint16_t member,
                              const struct wire_msg *msg) {
    if (msg->kind == WIRE_CONFIG)
        return on_request(relay, member, msg);
    on_answer(relay, member, msg);
    return RD_OK;
}
