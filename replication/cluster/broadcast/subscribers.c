/* Counts of subscribers between nodes. See subscribers.h.
 *
 * Invariants: (1) `elsewhere` is the sum of the members' counts, new and old; (2) unless a member
 * is to get all counts anew, what it was sent and `unsent` together make `own`. */
#include "replication/cluster/broadcast/subscribers.h"

#include <stdlib.h>

#include "replication/core/effects.h"

/* This node's counts on their way to a member. */
struct outgoing {
    struct buf unsent;  /* packed counts */
    bool restarts;      /* all counts are to be sent anew */
    bool in_flight;     /* frame `number` has not been acknowledged */
    uint64_t number;    /* of the last frame */
    uint64_t sent_us;   /* when that left */
    uint64_t completes; /* the change that the member has with that frame; 0: more must follow */
    uint64_t has;       /* the change that it has acknowledged */
    uint64_t behind_us; /* since when it has been waited for; 0: it is not */
};

/* A member's counts. */
struct incoming {
    struct subscriber_counts counts;
    struct subscriber_counts old; /* from before it began again, of names that `counts` lacks */
    bool is_complete;             /* a last frame has come */
    uint64_t process;             /* of the member: that of the numbers */
    uint64_t newest;              /* the highest number of a frame that has come */
    uint64_t applied; /* of the frame that the next must follow; 0: that must begin anew */
};

struct subscriber_peer {
    struct outgoing out;
    struct incoming in;
};

void subscribers_init(struct subscribers *subscribers, const struct messages *messages) {
    const uint64_t seed = messages->core->conf.hash_secret;
    *subscribers = (struct subscribers){.core = messages->core,
                                        .peers = messages->peers,
                                        .messages = messages,
                                        .own.seed = seed,
                                        .elsewhere.seed = seed};
}

void subscribers_free(struct subscribers *subscribers) {
    for (uint16_t i = 0; i < subscribers->member_count; i++) {
        buf_free(&subscribers->members[i].out.unsent);
        subscriber_counts_clear(&subscribers->members[i].in.counts);
        subscriber_counts_clear(&subscribers->members[i].in.old);
    }
    free(subscribers->members);
    subscriber_counts_clear(&subscribers->own);
    subscriber_counts_clear(&subscribers->elsewhere);
    *subscribers = (struct subscribers){0};
}

/* NULL: there is no memory for it. */
static struct subscriber_peer *peer_of(struct subscribers *subscribers, uint16_t member) {
    if (member >= subscribers->member_count) {
        struct subscriber_peer *grown =
            realloc(subscribers->members, ((size_t)member + 1) * sizeof(*grown));
        if (grown == NULL)
            return NULL;
        subscribers->members = grown;
        while (subscribers->member_count <= member)
            grown[subscribers->member_count++] =
                (struct subscriber_peer){.out.restarts = true,
                                         .in.counts.seed = subscribers->own.seed,
                                         .in.old.seed = subscribers->own.seed};
    }
    return &subscribers->members[member];
}

/* ---- this node's counts ------------------------------ */

static void restart(struct outgoing *out) {
    buf_free(&out->unsent);
    out->restarts = true;
    out->in_flight = false;
}

static void queue_count(void *arg, const struct subscriber_count *count) {
    struct outgoing *out = arg;
    if (!out->restarts && subscriber_count_pack(count, &out->unsent) != RD_OK)
        restart(out);
}

void subscribers_change(struct subscribers *subscribers, const struct subscriber_count *count,
                        uint64_t change) {
    subscribers->change = change;
    subscribers->has_work = true;
    if (count->name.len > SUBSCRIBER_NAME_BYTES ||
        subscriber_counts_set(&subscribers->own, count) != RD_OK)
        return;
    for (uint16_t i = MEMBER_SELF + 1; i < subscribers->member_count; i++)
        queue_count(&subscribers->members[i].out, count);
}

/* The whole counts at the front of `unsent` that make a frame. */
static struct resp_slice next_counts(const struct outgoing *out) {
    const struct resp_slice all = resp_slice_of(&out->unsent);
    struct resp_slice rest = all;
    struct subscriber_count count;
    while (all.len - rest.len < SUBSCRIBERS_FRAME_BYTES &&
           subscriber_count_unpack(&rest, &count) == RD_OK) {
    }
    return (struct resp_slice){all.data, all.len - rest.len};
}

static bool is_last(const struct wire_msg *msg) {
    return msg->subscribers.counts.len < SUBSCRIBERS_FRAME_BYTES;
}

static void send_next(struct subscribers *subscribers, uint16_t member, struct outgoing *out) {
    struct wire_msg msg = {.kind = WIRE_SUBSCRIBERS};
    msg.subscribers.follows = out->restarts ? 0 : out->number;
    msg.subscribers.number = ++out->number;
    if (out->restarts) {
        out->restarts = false;
        for (enum channel_kind kind = 0; kind < CHANNEL_KINDS; kind++)
            subscriber_counts_each(&subscribers->own, kind, queue_count, out);
    }
    msg.subscribers.counts = next_counts(out);
    if (out->restarts || !peers_say(subscribers->peers, member, &msg)) {
        restart(out);
        return;
    }
    buf_consume(&out->unsent, msg.subscribers.counts.len);
    out->in_flight = true;
    out->sent_us = subscribers->core->now.mono_us;
    out->completes = is_last(&msg) ? subscribers->change : 0;
    if (buf_len(&out->unsent) == 0)
        buf_free(&out->unsent);
}

/* Sends the member what it lacks. Returns the last change that need not wait for it. */
static uint64_t serve(struct subscribers *subscribers, uint16_t member) {
    const uint64_t now_us = subscribers->core->now.mono_us;
    const bool is_linked = peers_reachable(subscribers->peers, member);
    struct subscriber_peer *peer = is_linked ? peer_of(subscribers, member) : NULL;
    if (peer == NULL)
        return subscribers->change;
    struct outgoing *out = &peer->out;
    if (out->in_flight && now_us - out->sent_us >= SUBSCRIBERS_RESEND_US)
        restart(out);
    if (!out->in_flight && (out->restarts || out->completes != subscribers->change))
        send_next(subscribers, member, out);
    if (out->has < subscribers->change && out->behind_us == 0)
        out->behind_us = now_us;
    const bool awaited =
        messages_awaits(subscribers->peers, subscribers->messages->placement, member) &&
        now_us - out->behind_us < MESSAGES_PATIENCE_US;
    return awaited ? out->has : subscribers->change;
}

void subscribers_flush(struct subscribers *subscribers) {
    uint64_t known = subscribers->change;
    subscribers->has_work = false;
    if (subscribers->change == 0 && !subscribers->messages->told)
        return; /* no client of this process has ever subscribed, and no member expects counts */
    for (uint16_t i = MEMBER_SELF + 1; i < subscribers->peers->members->count; i++) {
        const uint64_t has = serve(subscribers, i);
        known = has < known ? has : known;
    }
    if (known > subscribers->known) {
        subscribers->known = known;
        effects_push(subscribers->core->effects, EFF_NOTICE)->notice =
            (struct notice){.kind = NOTICE_SUBSCRIBERS_KNOWN, .change = known};
    }
}

static void on_ack(struct subscribers *subscribers, struct outgoing *out, uint64_t number) {
    if (!out->in_flight || number != out->number)
        return;
    out->in_flight = false;
    subscribers->has_work = true;
    if (out->completes != 0) {
        out->has = out->completes;
        out->behind_us = 0;
    }
}

/* ---- the members' counts ------------------------------ */

static enum rd_err apply(struct subscribers *subscribers, struct incoming *in,
                         const struct subscriber_count *count) {
    struct subscriber_count sum = *count;
    const uint64_t old_sum = subscriber_counts_get(&subscribers->elsewhere, sum.kind, sum.name);
    sum.count += old_sum - subscriber_counts_get(&in->counts, sum.kind, sum.name) -
                 subscriber_counts_get(&in->old, sum.kind, sum.name);
    enum rd_err err = subscriber_counts_set(&subscribers->elsewhere, &sum);
    if (err != RD_OK)
        return err;
    err = subscriber_counts_set(&in->counts, count);
    if (err != RD_OK) {
        sum.count = old_sum;
        (void)subscriber_counts_set(&subscribers->elsewhere, &sum);
        return err;
    }
    sum.count = 0;
    return subscriber_counts_set(&in->old, &sum);
}

static void subtract(void *sums, const struct subscriber_count *count) {
    struct subscriber_count sum = *count;
    sum.count = subscriber_counts_get(sums, sum.kind, sum.name) - count->count;
    (void)subscriber_counts_set(sums, &sum);
}

static void drop(struct subscribers *subscribers, struct subscriber_counts *counts) {
    for (enum channel_kind kind = 0; kind < CHANNEL_KINDS; kind++)
        subscriber_counts_each(counts, kind, subtract, &subscribers->elsewhere);
    subscriber_counts_clear(counts);
}

static void forget(struct subscribers *subscribers, struct incoming *in) {
    drop(subscribers, &in->counts);
    drop(subscribers, &in->old);
    in->applied = 0;
    in->is_complete = false;
}

struct aging {
    struct subscriber_counts *old, *sums;
};

/* Without memory the name is not counted until it comes again. */
static void make_old(void *arg, const struct subscriber_count *count) {
    const struct aging *aging = arg;
    if (subscriber_counts_set(aging->old, count) != RD_OK)
        subtract(aging->sums, count);
}

/* Usually there are no old counts, and then nothing is copied. */
static void begin_anew(struct subscribers *subscribers, struct incoming *in) {
    struct subscriber_counts older = in->old;
    in->old = in->counts;
    for (enum channel_kind kind = 0; kind < CHANNEL_KINDS; kind++)
        subscriber_counts_each(&older, kind, make_old,
                               &(struct aging){&in->old, &subscribers->elsewhere});
    subscriber_counts_clear(&older);
    in->counts = older;
    in->applied = 0;
}

/* A frame that cannot be applied is not acknowledged, so its sender begins again. */
static enum rd_err on_counts(struct subscribers *subscribers, uint16_t member, struct incoming *in,
                             const struct wire_msg *msg) {
    struct wire_msg ack = {.kind = WIRE_SUBSCRIBERS_ACK};
    const uint64_t number = msg->subscribers.number, follows = msg->subscribers.follows;
    if (number <= follows)
        return RD_EPROTO;
    if (number <= in->newest || (follows != 0 && follows != in->applied))
        return RD_OK;
    if (follows == 0)
        begin_anew(subscribers, in);
    in->newest = number;
    for (struct resp_slice rest = msg->subscribers.counts; rest.len > 0;) {
        struct subscriber_count count;
        if (subscriber_count_unpack(&rest, &count) != RD_OK)
            return RD_EPROTO;
        if (apply(subscribers, in, &count) != RD_OK)
            return RD_OK;
    }
    if (is_last(msg)) {
        drop(subscribers, &in->old);
        in->is_complete = true;
    }
    in->applied = ack.subscribers.number = number;
    (void)peers_say(subscribers->peers, member, &ack);
    return RD_OK;
}

bool subscribers_are_awaited(const struct subscribers *subscribers) {
    const struct messages *messages = subscribers->messages;
    for (uint16_t i = MEMBER_SELF + 1; i < messages->hearer_count; i++)
        if (messages->hearers[i].listens &&
            messages_awaits(subscribers->peers, messages->placement, i) &&
            peers_protocol(subscribers->peers, i) != 0 &&
            (i >= subscribers->member_count || !subscribers->members[i].in.is_complete))
            return true;
    return false;
}

/* ---- links ------------------------------ */

/* The member at the other end. A new process of it has no subscribers, and numbers its frames from
 * the start. NULL: there is no memory for it. */
static struct subscriber_peer *peer_at(struct subscribers *subscribers, const struct link *link) {
    struct subscriber_peer *peer = peer_of(subscribers, link->member);
    if (peer != NULL && peer->in.process != link->theirs.process) {
        forget(subscribers, &peer->in);
        peer->in.process = link->theirs.process;
        peer->in.newest = 0;
    }
    return peer;
}

void subscribers_met(struct subscribers *subscribers, const struct link *link) {
    if (link->member < subscribers->member_count)
        restart(&peer_at(subscribers, link)->out);
    subscribers->has_work = true;
}

void subscribers_lost(struct subscribers *subscribers, uint16_t member) {
    if (member >= subscribers->member_count)
        return;
    restart(&subscribers->members[member].out);
    if (!peers_reachable(subscribers->peers, member))
        forget(subscribers, &subscribers->members[member].in);
    subscribers->has_work = true;
}

enum rd_err subscribers_take(struct subscribers *subscribers, const struct link *link,
                             const struct wire_msg *msg) {
    struct subscriber_peer *peer = peer_at(subscribers, link);
    if (peer == NULL)
        return RD_OK;
    if (msg->kind == WIRE_SUBSCRIBERS)
        return on_counts(subscribers, link->member, &peer->in, msg);
    on_ack(subscribers, &peer->out, msg->subscribers.number);
    return RD_OK;
}
