/* Who wants messages, and what goes to whom. See messages.h. */
#include "replication/cluster/broadcast/messages.h"

#include <stdlib.h>
#include <string.h>

#include "base/bounds.h"
#include "base/hash.h"
#include "replication/core/effects.h"

void messages_init(struct messages *messages, struct core *core, struct peers *peers) {
    *messages = (struct messages){.core = core, .peers = peers};
    recent_expiries_init(&messages->expiries, core->conf.hash_secret);
}

void messages_free(struct messages *messages) {
    free(messages->hearers);
    recent_expiries_free(&messages->expiries);
    *messages = (struct messages){0};
}

/* NULL: there is no memory for it. */
static struct hearer *hearer_of(struct messages *messages, uint16_t member) {
    if (member >= messages->hearer_count) {
        uint16_t count = messages->peers->members->count;
        if (member >= count)
            return NULL;
        struct hearer *grown = realloc(messages->hearers, count * sizeof(*grown));
        if (grown == NULL)
            return NULL;
        memset(grown + messages->hearer_count, 0,
               (count - messages->hearer_count) * sizeof(*grown));
        messages->hearers = grown;
        messages->hearer_count = count;
    }
    return &messages->hearers[member];
}

/* The link for a message: the same as for the one before, as long as that is of use. NULL: there is
 * none. */
static struct link *choose_link(const struct messages *messages, uint16_t member) {
    struct hearer *hearer = &messages->hearers[member];
    struct link *link = peers_link(messages->peers, hearer->link);
    if (link == NULL || link->retired_us != 0) {
        hearer->link = peers_link_to(messages->peers, member);
        link = peers_link(messages->peers, hearer->link);
    }
    return link;
}

/* ---- missed messages ------------------------------ */

static void note_missed(struct messages *messages) {
    if (messages->listens && messages->missed_us == 0)
        messages->missed_us = most(messages->core->now.mono_us, 1);
}

static bool all_are_linked(const struct messages *messages) {
    return peers_reachable_count(messages->peers) >= peers_holder_count(messages->peers);
}

static bool all_have_answered(const struct messages *messages) {
    for (uint16_t i = MEMBER_SELF + 1; i < messages->hearer_count; i++)
        if (messages->hearers[i].owes_last)
            return false;
    return all_are_linked(messages);
}

static void report_missed(struct messages *messages) {
    if (messages->missed_us == 0 ||
        (!all_have_answered(messages) &&
         messages->core->now.mono_us < messages->missed_us + MESSAGES_HEALING_US))
        return;
    messages->missed_us = 0;
    effects_push(messages->core->effects, EFF_NOTICE)->notice.kind = NOTICE_MESSAGES_MISSED;
}

/* It takes the link of the messages, so that it does not overtake them. */
static void tell_last(struct messages *messages, uint16_t member) {
    struct wire_msg msg = {.kind = WIRE_PUBLISHED};
    struct link *link = messages->hearers[member].listens ? choose_link(messages, member) : NULL;
    struct blob *frame = NULL;
    msg.published.number = messages->sent;
    msg.published.age_us = messages->core->now.mono_us - messages->sent_us;
    if (link != NULL && wire_encode(&msg, &frame) == RD_OK)
        peers_send_over(messages->peers, link, frame);
    blob_unref(frame);
}

static void on_published(struct messages *messages, struct hearer *from, uint64_t number,
                         uint64_t age_us) {
    const bool was_owed = from->is_numbered || from->was_unlinked;
    if (number > from->last && was_owed &&
        age_us <= messages->core->now.mono_us - messages->listens_us)
        note_missed(messages);
    from->last = most(from->last, number);
    from->is_numbered = true;
    from->owes_last = false;
}

/* ---- who listens ------------------------------ */

static void tell(struct messages *messages, uint16_t member) {
    struct wire_msg msg = {.kind = WIRE_LISTEN};
    struct hearer *hearer = hearer_of(messages, member);
    msg.listen.number = messages->listen;
    msg.listen.listens = messages->told;
    msg.listen.tracks = messages->told_tracks;
    msg.listen.sentinel = messages->sentinel.is_active;
    msg.listen.sentinel_port = messages->sentinel.port;
    msg.listen.sentinel_tls_port = messages->sentinel.tls_port;
    msg.listen.standalone_port = messages->sentinel.standalone_port;
    msg.listen.standalone_tls_port = messages->sentinel.standalone_tls_port;
    msg.listen.standalone_sentinel_port = messages->sentinel.standalone_sentinel_port;
    msg.listen.standalone_sentinel_tls_port = messages->sentinel.standalone_sentinel_tls_port;
    if (hearer == NULL || !peers_say(messages->peers, member, &msg))
        return;
    hearer->owes_last = messages->told;
    bool answers = messages->told || messages->told_tracks;
    hearer->owes = answers && messages_awaits(messages->peers, messages->placement, member)
                       ? messages->listen
                       : 0;
}

static void tell_all(struct messages *messages, bool listens, bool tracks) {
    messages->told = listens;
    messages->told_tracks = tracks;
    messages->listen++;
    for (uint16_t i = MEMBER_SELF + 1; i < messages->peers->members->count; i++)
        tell(messages, i);
}

/* Lets the clients go on that wait for the others, if all of them know, or time is up. */
static void settle(struct messages *messages) {
    if (messages->patience_us == 0)
        return;
    bool late = messages->core->now.mono_us >= messages->patience_us;
    for (uint16_t i = 0; i < messages->hearer_count && !late; i++)
        if (messages->hearers[i].owes != 0)
            return;
    messages->patience_us = 0;
    effects_push(messages->core->effects, EFF_HEARD);
}

void messages_listen(struct messages *messages, bool listens) {
    uint64_t now_us = messages->core->now.mono_us;
    messages->listens = listens;
    if (!listens) {
        messages->quiet_us = now_us;
        messages->missed_us = 0;
        return;
    }
    messages->listens_us = now_us;
    if (!messages->told) {
        for (uint16_t i = MEMBER_SELF + 1; i < messages->hearer_count; i++)
            messages->hearers[i].is_numbered = messages->hearers[i].was_unlinked = false;
        tell_all(messages, true, messages->told_tracks);
    }
    messages->patience_us = now_us + MESSAGES_PATIENCE_US;
    settle(messages);
}

void messages_empty_caches(const struct messages *messages) {
    if (messages->tracks)
        effects_push(messages->core->effects, EFF_NOTICE)->notice.kind = NOTICE_ALL_CHANGED;
}

/* Changes at `member` may go unnoticed until it answers the next LISTEN. */
static void doubt(struct messages *messages, uint16_t member) {
    struct hearer *hearer = hearer_of(messages, member);
    if (hearer != NULL)
        hearer->unconfirmed = true;
}

void messages_track(struct messages *messages, bool tracks) {
    uint64_t now_us = messages->core->now.mono_us;
    messages->tracks = tracks;
    if (!tracks) {
        messages->untracked_us = now_us;
        return;
    }
    if (!messages->told_tracks) {
        for (uint16_t i = MEMBER_SELF + 1; i < messages->peers->members->count; i++)
            doubt(messages, i);
        tell_all(messages, messages->told, true);
    }
    messages->patience_us = now_us + MESSAGES_PATIENCE_US;
    settle(messages);
}

void messages_set_sentinel(struct messages *messages, struct sentinel_presence sentinel) {
    messages->sentinel = sentinel;
    tell_all(messages, messages->told, messages->told_tracks);
}

struct sentinel_presence messages_sentinel_of(const struct messages *messages, uint16_t member) {
    const struct peers *peers = messages->peers;
    if (member == MEMBER_SELF)
        return messages->sentinel;
    if (member >= messages->hearer_count || member >= peers->peer_count ||
        messages->hearers[member].process != peers->peers[member].process)
        return (struct sentinel_presence){0};
    return messages->hearers[member].sentinel;
}

/* Tells a member again what this node wants, which it may not know. */
static void remind(struct messages *messages, uint16_t member) {
    if (messages->told_tracks)
        doubt(messages, member);
    if (messages->told || messages->told_tracks || messages->sentinel.is_active ||
        messages->sentinel.standalone_port != 0 || messages->sentinel.standalone_tls_port != 0)
        tell(messages, member);
}

void messages_met(struct messages *messages, uint16_t member) {
    struct hearer *hearer = messages->told ? hearer_of(messages, member) : NULL;
    /* Its second link changes nothing, but may come before the answer over the first. */
    if (hearer != NULL && !hearer->owes_last)
        hearer->was_unlinked = true;
    remind(messages, member);
}

static void note_wishes(struct messages *messages, struct hearer *hearer, bool listens,
                        bool tracks) {
    messages->listeners = (uint16_t)(messages->listeners - hearer->listens + listens);
    messages->trackers = (uint16_t)(messages->trackers - hearer->tracks + tracks);
    hearer->listens = listens;
    hearer->tracks = tracks;
}

void messages_lost(struct messages *messages, uint16_t member) {
    messages_empty_caches(messages);
    if (member < messages->hearer_count)
        messages->hearers[member].was_unlinked = true;
    if (peers_reachable(messages->peers, member)) {
        if (messages->told ||
            messages->told_tracks) /* it may have seen all links go, and forgotten */
            remind(messages, member);
        if (member < messages->hearer_count)
            tell_last(messages, member);
        return;
    }
    messages->has_unlinked = true;
    if (member >= messages->hearer_count)
        return;
    note_wishes(messages, &messages->hearers[member], false, false);
    messages->hearers[member].owes = 0;
    messages->hearers[member].owes_last = false;
    settle(messages);
}

void messages_tick(struct messages *messages) {
    uint64_t now_us = messages->core->now.mono_us;
    bool listens =
        messages->told && (messages->listens || now_us - messages->quiet_us < MESSAGES_LINGER_US);
    bool tracks = messages->told_tracks &&
                  (messages->tracks || now_us - messages->untracked_us < MESSAGES_LINGER_US);
    settle(messages);
    recent_expiries_tick(&messages->expiries, now_us);
    messages->has_unlinked = messages->has_unlinked && !all_are_linked(messages);
    report_missed(messages);
    if (listens != messages->told || tracks != messages->told_tracks)
        tell_all(messages, listens, tracks);
}

/* ---- messages ------------------------------ */

/* False if it is the event of an expiry that the clients have had. */
static bool note_news(struct messages *messages, const struct message *message) {
    if (message->expired_ms == 0)
        return true;
    const uint64_t seed = messages->core->conf.hash_secret;
    const uint64_t parts[] = {hash_xxh64(message->channel.data, message->channel.len, seed),
                              hash_xxh64(message->text.data, message->text.len, seed),
                              message->expired_ms};
    const uint64_t id = hash_xxh64(parts, sizeof parts, seed);
    if (recent_expiries_has(&messages->expiries, id))
        return false;
    recent_expiries_add(&messages->expiries, id, message->expired_ms);
    return true;
}

static void give(struct messages *messages, const struct message *message) {
    struct resp_slice channel = message->channel, text = message->text;
    struct blob *bytes;
    if (!messages->listens || !note_news(messages, message))
        return;
    if (blob_alloc(channel.len + text.len, &bytes) != RD_OK) {
        note_missed(messages);
        return;
    }
    if (channel.len > 0)
        memcpy(bytes->bytes, channel.data, channel.len);
    if (text.len > 0)
        memcpy(bytes->bytes + channel.len, text.data, text.len);
    struct effect *effect = effects_push(messages->core->effects, EFF_MESSAGE);
    effect->message.sharded = message->sharded;
    effect->message.bytes = bytes;
    effect->message.channel_len = channel.len;
}

void messages_publish(struct messages *messages, const struct message *message) {
    struct wire_msg msg = {.kind = WIRE_MESSAGE};
    struct blob *frame = NULL;
    messages->sent_us = messages->core->now.mono_us;
    msg.message.number = ++messages->sent;
    msg.message.sharded = message->sharded;
    msg.message.channel = message->channel;
    msg.message.text = message->text;
    msg.message.expired_ms = message->expired_ms; /* older peers pass over it */
    give(messages, message);
    for (uint16_t i = MEMBER_SELF + 1; i < messages->hearer_count; i++) {
        struct link *link = messages->hearers[i].listens ? choose_link(messages, i) : NULL;
        if (link == NULL)
            continue;
        if (frame == NULL && wire_encode(&msg, &frame) != RD_OK)
            return; /* lost, as any message may be */
        peers_send_over(messages->peers, link, frame);
    }
    blob_unref(frame);
}

/* The sender of what came over `link`. A new process of it numbers its frames from the start.
 * NULL: there is no memory for it. */
static struct hearer *sender_of(struct messages *messages, const struct link *link) {
    struct hearer *from = hearer_of(messages, link->member);
    if (from != NULL && from->process != link->theirs.process) {
        from->process = link->theirs.process;
        from->last = from->listen = 0;
        from->is_numbered = false;
        from->sentinel = (struct sentinel_presence){0};
    }
    return from;
}

static enum rd_err on_listen(struct messages *messages, const struct link *link,
                             const struct wire_msg *msg) {
    struct wire_msg answer = {.kind = WIRE_HEARD};
    struct hearer *hearer = sender_of(messages, link);
    if (msg->listen.listens > 1 || msg->listen.tracks > 1 || msg->listen.sentinel > 1 ||
        msg->listen.sentinel_port > UINT16_MAX || msg->listen.sentinel_tls_port > UINT16_MAX ||
        msg->listen.standalone_port > UINT16_MAX || msg->listen.standalone_tls_port > UINT16_MAX ||
        msg->listen.standalone_sentinel_port > UINT16_MAX ||
        msg->listen.standalone_sentinel_tls_port > UINT16_MAX)
        return RD_EPROTO;
    if (hearer == NULL || msg->listen.number < hearer->listen) /* overtaken on the other link */
        return RD_OK;
    hearer->listen = msg->listen.number;
    hearer->sentinel = (struct sentinel_presence){
        .is_active = msg->listen.sentinel == 1,
        .port = (uint16_t)msg->listen.sentinel_port,
        .tls_port = (uint16_t)msg->listen.sentinel_tls_port,
        .standalone_port = (uint16_t)msg->listen.standalone_port,
        .standalone_tls_port = (uint16_t)msg->listen.standalone_tls_port,
        .standalone_sentinel_port = (uint16_t)msg->listen.standalone_sentinel_port,
        .standalone_sentinel_tls_port = (uint16_t)msg->listen.standalone_sentinel_tls_port};
    note_wishes(messages, hearer, msg->listen.listens == 1, msg->listen.tracks == 1);
    answer.heard.number = msg->listen.number;
    if (hearer->listens || hearer->tracks)
        peers_say(messages->peers, link->member, &answer);
    tell_last(messages, link->member);
    return RD_OK;
}

static void on_heard(struct messages *messages, struct hearer *hearer, uint64_t number) {
    if (hearer->owes == number)
        hearer->owes = 0;
    if (hearer->unconfirmed && number == messages->listen) {
        hearer->unconfirmed = false;
        messages_empty_caches(messages);
    }
}

static enum rd_err on_message(struct messages *messages, const struct link *link,
                              const struct wire_msg *msg) {
    const struct message message = {.sharded = msg->message.sharded == 1,
                                    .channel = msg->message.channel,
                                    .text = msg->message.text,
                                    .expired_ms = msg->message.expired_ms};
    struct hearer *from = sender_of(messages, link);
    if (msg->message.sharded > 1 || msg->message.number == 0)
        return RD_EPROTO;
    if (from == NULL)
        return RD_OK;
    if (msg->message.number > from->last) {
        if (from->is_numbered && msg->message.number > from->last + 1)
            note_missed(messages);
        from->last = msg->message.number;
        from->is_numbered = true;
        give(messages, &message);
    }
    return RD_OK;
}

enum rd_err messages_take(struct messages *messages, const struct link *link,
                          const struct wire_msg *msg) {
    if (msg->kind == WIRE_LISTEN)
        return on_listen(messages, link, msg);
    if (msg->kind == WIRE_MESSAGE)
        return on_message(messages, link, msg);
    if (msg->kind == WIRE_PUBLISHED) {
        struct hearer *from = sender_of(messages, link);
        if (from != NULL)
            on_published(messages, from, msg->published.number, msg->published.age_us);
        return RD_OK;
    }
    if (link->member < messages->hearer_count)
        on_heard(messages, &messages->hearers[link->member], msg->heard.number);
    settle(messages);
    return RD_OK;
}
