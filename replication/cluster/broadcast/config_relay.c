/* Commands on their way to all members. See config_relay.h.
 *
 * Invariants: (1) each member of a request is awaited, has confirmed, is owed it, or is named in
 * `missed`; (2) a request that has its reply is in the list only while it is owed to a member. */
#include "replication/cluster/broadcast/config_relay.h"

#include <stdlib.h>
#include <string.h>

#include <utlist.h>

#include "base/bounds.h"
#include "base/text.h"

#define REFUSAL_BYTES 256 /* of a member's reason, so much is shown */
#define SHORT_ID_BYTES 4
#define US_PER_MS 1000
#define CLIENTS_PROTOCOL 25 /* the first with RELAYED_CLIENTS, and those behind it */
#define MOST_PAUSE_MS (UINT64_MAX / 2)

struct config_request {
    struct config_request *next;
    uint64_t tag, id;
    uint64_t deadline_us; /* monotonic */
    enum relayed_command command;
    uint64_t pause_until_ms; /* monotonic */
    uint64_t version;        /* of the settings that has the change; 0: it is none */
    struct buf pairs;
    struct buf missed;  /* the text for the client */
    struct buf reports; /* packed like keys */
    uint32_t missed_count, awaited_count, owed_count;
    uint64_t killed;
    bool has_replied;
    bool is_awaited[RING_MAX_MEMBERS], is_owed[RING_MAX_MEMBERS];
};

void config_relay_init(struct config_relay *relay, struct shared_settings *settings,
                       const struct placement *placement) {
    *relay = (struct config_relay){.core = settings->core,
                                   .peers = settings->peers,
                                   .settings = settings,
                                   .placement = placement};
}

static void drop(struct config_relay *relay, struct config_request *request) {
    LL_DELETE(relay->requests, request);
    buf_free(&request->pairs);
    buf_free(&request->missed);
    buf_free(&request->reports);
    free(request);
}

void config_relay_free(struct config_relay *relay) {
    while (relay->requests != NULL)
        drop(relay, relay->requests);
}

static bool is_pause(uint64_t command) {
    return command == RELAYED_PAUSE_WRITE || command == RELAYED_PAUSE_ALL;
}

static bool is_flush(enum relayed_command command) {
    return command == RELAYED_FLUSH || command == RELAYED_FLUSH_NEAR;
}

static bool is_owed_until_answered(enum relayed_command command) {
    return command == RELAYED_KILL || is_pause(command) || command == RELAYED_UNPAUSE ||
           command == RELAYED_HOTKEYS_STOP || command == RELAYED_HOTKEYS_RESET;
}

static uint64_t now_ms(const struct config_relay *relay) {
    return relay->core->now.mono_us / US_PER_MS;
}

static void forgive(struct config_request *request, uint16_t member) {
    request->owed_count -= request->is_owed[member];
    request->is_owed[member] = false;
}

static void forgive_all(struct config_request *request) {
    memset(request->is_owed, 0, sizeof request->is_owed);
    request->owed_count = 0;
}

/* A pause that is still owed must not begin after an UNPAUSE, nor an UNPAUSE end a later pause. */
static void cancel_opposites(const struct config_relay *relay, uint64_t command) {
    for (struct config_request *request = relay->requests; request != NULL; request = request->next)
        if ((command == RELAYED_UNPAUSE && is_pause(request->command)) ||
            (is_pause(command) && request->command == RELAYED_UNPAUSE))
            forgive_all(request);
}

/* ---- the node that was asked ----------------------------------------------------------------- */

/* Without memory the report is left out. */
static void note_report(struct config_request *request, struct resp_slice report) {
    if (request->command == RELAYED_HOTKEYS_ASK || request->command == RELAYED_CLIENTS ||
        is_flush(request->command))
        (void)client_reply_add_key(&request->reports, report);
}

/* Without memory the member is counted, but not named. */
static void note_missed(const struct config_relay *relay, struct config_request *request,
                        uint16_t member, struct resp_slice why) {
    const struct member *entry = &relay->peers->members->items[member];
    const char *host = entry->address.host;
    const char *separator = request->missed_count > 0 ? ", " : "";
    const int shown = (int)least(why.len, REFUSAL_BYTES);
    request->missed_count++;
    note_report(request, resp_slice_text(""));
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

static void reply(const struct config_relay *relay, struct config_request *request) {
    const struct resp_slice missed = resp_slice_of(&request->missed);
    struct client_reply *made = effects_reply_new(relay->core->effects);
    if (made != NULL) {
        made->number = request->killed;
        made->keys = request->reports;
        request->reports = (struct buf){0};
        if (request->missed_count > 0)
            made->err =
                buf_printf(&made->reply, "%u of the nodes: %.*s", request->missed_count,
                           (int)missed.len, missed.len > 0 ? (const char *)missed.data : "");
    }
    effects_reply(relay->core->effects, request->tag, made);
    request->has_replied = true;
}

static bool awaits_disk(const struct config_relay *relay, const struct config_request *request) {
    return relay->settings->durable < request->version && relay->core->store_err == RD_OK &&
           relay->core->now.mono_us < request->deadline_us;
}

/* `request` may be gone afterwards. */
static void conclude(struct config_relay *relay, struct config_request *request) {
    if (!request->has_replied && request->awaited_count == 0 && !awaits_disk(relay, request))
        reply(relay, request);
    if (request->has_replied && request->owed_count == 0)
        drop(relay, request);
}

static bool say(const struct config_relay *relay, const struct config_request *request,
                uint16_t member) {
    struct wire_msg msg = {.kind = WIRE_CONFIG};
    if (request->command >= RELAYED_CLIENTS &&
        (peers_protocol(relay->peers, member) < CLIENTS_PROTOCOL ||
         !peers_reachable(relay->peers, member)))
        return false;
    msg.config.id = request->id;
    msg.config.pairs = resp_slice_of(&request->pairs);
    msg.config.command = request->command;
    msg.config.pause_ms = request->pause_until_ms - least(request->pause_until_ms, now_ms(relay));
    return peers_say(relay->peers, member, &msg);
}

static bool may_answer(const struct config_relay *relay, const struct config_request *request,
                       uint16_t member) {
    return is_flush(request->command) ? peers_healthy(relay->peers, member)
                                      : peers_reachable(relay->peers, member);
}

static void send_to(struct config_relay *relay, struct config_request *request, uint16_t member) {
    if (request->command == RELAYED_FLUSH_NEAR && placement_is_far(relay->placement, member))
        return;
    request->is_owed[member] = is_owed_until_answered(request->command);
    request->owed_count += request->is_owed[member];
    request->is_awaited[member] = say(relay, request, member) && may_answer(relay, request, member);
    request->awaited_count += request->is_awaited[member];
    if (!request->is_awaited[member] && !request->is_owed[member])
        note_missed(relay, request, member, resp_slice_text("not reachable"));
}

static void limit_owed(struct config_relay *relay) {
    struct config_request *oldest = NULL;
    size_t count = 0;
    for (struct config_request *at = relay->requests; at != NULL; at = at->next) {
        count += at->has_replied;
        oldest = oldest == NULL && at->has_replied ? at : oldest;
    }
    if (count >= CONFIG_RELAY_MOST_OWED)
        drop(relay, oldest);
}

/* Makes the change, and takes the parts of settings out of `pairs`: members confirm whole ones. */
static enum rd_err share(struct config_relay *relay, struct buf *pairs) {
    struct buf whole = {0};
    struct resp_slice name;
    struct resp_slice value;
    enum rd_err err = RD_OK;
    for (size_t at = 0; err == RD_OK && client_reply_next_key(pairs, &at, &name) &&
                        client_reply_next_key(pairs, &at, &value);) {
        if (!shared_settings_is_part(name)) {
            err = client_reply_add_key(&whole, name);
            err = err != RD_OK ? err : client_reply_add_key(&whole, value);
        }
    }
    err = err != RD_OK ? err : shared_settings_change(relay->settings, pairs);
    buf_free(pairs);
    *pairs = whole;
    return err;
}

void config_relay_ask(struct config_relay *relay, const struct client_request *client) {
    const struct core *core = relay->core;
    const bool sets = client->config.command == RELAYED_CONFIG && client->config.pairs.len > 0;
    struct config_request *request = calloc(1, sizeof *request);
    if (request == NULL ||
        buf_append(&request->pairs, client->config.pairs.data, client->config.pairs.len) != RD_OK ||
        (sets && share(relay, &request->pairs) != RD_OK)) {
        if (request != NULL)
            buf_free(&request->pairs);
        free(request);
        effects_reply(core->effects, client->tag, NULL);
        return;
    }
    /* An answer may still come for an earlier process, which has used lower ids. */
    relay->last_id = most(core->now.wall_us, relay->last_id + 1);
    request->id = relay->last_id;
    request->tag = client->tag;
    request->command = (enum relayed_command)client->config.command;
    request->pause_until_ms = now_ms(relay) + least(client->config.pause_ms, MOST_PAUSE_MS);
    request->version = sets ? relay->settings->version : 0;
    request->deadline_us =
        core->now.mono_us +
        most(core_request_us(core), is_flush(request->command) ? 0 : CONFIG_RELAY_PATIENCE_US);
    cancel_opposites(relay, request->command);
    limit_owed(relay);
    LL_APPEND(relay->requests, request);
    for (uint16_t member = MEMBER_SELF + 1; member < relay->peers->members->count; member++)
        if (shared_settings_is_member(relay->settings, member))
            send_to(relay, request, member);
    conclude(relay, request);
}

/* An empty `refusal`: the member has done it, or will. */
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
    if (request == NULL)
        return;
    forgive(request, member);
    if (request->is_awaited[member]) {
        request->killed += least(msg->config.killed, UINT32_MAX);
        if (msg->config.refusal.len == 0)
            note_report(request, msg->config.report);
        stop_waiting(relay, request, member, msg->config.refusal);
    }
    conclude(relay, request);
}

static bool has_run_out(const struct config_relay *relay, const struct config_request *request) {
    return is_pause(request->command) && now_ms(relay) >= request->pause_until_ms;
}

/* A new requirepass may end the link over which a slow member was to answer. */
static bool is_repeated(const struct config_request *request, uint16_t member) {
    return request->is_owed[member] ||
           (request->is_awaited[member] && request->command == RELAYED_CONFIG);
}

void config_relay_met(struct config_relay *relay, uint16_t member) {
    for (struct config_request *request = relay->requests; request != NULL; request = request->next)
        if (is_repeated(request, member) && !has_run_out(relay, request))
            (void)say(relay, request, member);
}

void config_relay_tick(struct config_relay *relay) {
    shared_settings_tick(relay->settings);
    for (struct config_request *next, *request = relay->requests; request != NULL; request = next) {
        const bool is_late = relay->core->now.mono_us >= request->deadline_us;
        const char *why = is_owed_until_answered(request->command) ? "" : "no answer";
        next = request->next;
        for (uint16_t member = MEMBER_SELF + 1; member < relay->peers->members->count; member++) {
            if (request->is_awaited[member] && (is_late || !may_answer(relay, request, member)))
                stop_waiting(relay, request, member, resp_slice_text(why));
            if (request->is_owed[member] && (has_run_out(relay, request) ||
                                             !shared_settings_is_member(relay->settings, member)))
                forgive(request, member);
        }
        conclude(relay, request);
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

void config_relay_answer(struct config_relay *relay, const struct notice *notice) {
    struct wire_msg msg = {.kind = WIRE_CONFIG_ANSWER};
    msg.config.id = notice->change;
    msg.config.refusal = resp_slice_text(notice->refusal);
    msg.config.killed = notice->killed;
    if (notice->kind == NOTICE_CONFIGURED)
        msg.config.report = resp_slice_of(&notice->keys);
    (void)peers_say(relay->peers, notice->member, &msg);
}

static enum rd_err on_request(struct config_relay *relay, uint16_t member,
                              const struct wire_msg *msg) {
    struct notice notice = {.kind = NOTICE_CONFIGURE, .member = member, .change = msg->config.id};
    if (buf_append(&notice.keys, msg->config.pairs.data, msg->config.pairs.len) != RD_OK) {
        notice.refusal = rd_err_text(RD_ENOMEM);
    } else if (!are_pairs(&notice.keys) || msg->config.command >= RELAYED_COMMANDS) {
        buf_free(&notice.keys);
        return RD_EPROTO;
    } else if (!shared_settings_is_member(relay->settings, member)) {
        notice.refusal = "takes settings only from members of its cluster";
    }
    if (notice.refusal == NULL) {
        notice.command = (uint8_t)msg->config.command;
        notice.pause_ms = msg->config.pause_ms;
        cancel_opposites(relay, notice.command);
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
