/* Entries that a group has delivered and that wait for their acknowledgement: XACK, XPENDING,
 * XCLAIM, XAUTOCLAIM. */
#include "exec/types/collections.h"
#include "exec/types/stream/stream_commands.h"
#include "exec/types/stream/stream_text.h"

#define AUTOCLAIM_COUNT 100
#define AUTOCLAIM_MOST (INT64_MAX / 16)
#define AUTOCLAIM_LOOKS 10 /* pending entries that are looked at for each one that is wanted */

static bool has_group(struct elements *elements, struct resp_slice name) {
    const struct stream_state state = stream_state(elements);
    struct stream_group group;
    return group_open(elements, &state, name, &group);
}

/* As in Redis, without the group nobody complains about the ids. */
void value_xack(struct value_op *op) {
    struct stream_id id;
    int64_t count = 0;
    if (value_checked(op) || !collection_is(op, KIND_STREAM)) {
        return;
    }
    size_t end = 3;
    while (end < op->argc && stream_id_parse(op->argv[end], 0, &id, NULL)) {
        end++;
    }
    if (end < op->argc && has_group(op->elements, op->argv[2])) {
        stream_arg_ids(op, end, op->argc);
        return;
    }
    const struct stream_group group = group_unread(op->elements, op->argv[2]);
    for (size_t i = 3; i < end; i++) {
        count += stream_id_parse(op->argv[i], 0, &id, NULL) && group_acknowledge(&group, id);
    }
    resp_write_int(&op->w, count);
}

/* ---- XPENDING ------------------------------ */

struct filter {
    int64_t idle_ms, count;
    struct stream_id low, high;
    const struct resp_slice *consumer; /* NULL: any */
};

static bool parse_filter(struct value_op *op, struct filter *out) {
    size_t at = value_arg_is(op, 3, "idle") ? 5 : 3;
    bool fits = op->argc >= 6 && op->argc <= 9;
    if (fits && at == 5 && !value_arg_i64(op, 4, NULL, &out->idle_ms)) {
        return false;
    }
    if (!fits || op->argc < at + 3) {
        value_error(op, "ERR syntax error");
        return false;
    }
    out->consumer = at + 3 < op->argc ? &op->argv[at + 3] : NULL;
    return value_arg_i64(op, at + 2, NULL, &out->count) &&
           stream_arg_bound(op, at, true, &out->low) &&
           stream_arg_bound(op, at + 1, false, &out->high);
}

static void write_summary(struct value_op *op, const struct stream_group *group) {
    const struct stream_span span = group_pending_from(group, STREAM_NONE);
    struct resp_deferred list;
    uint32_t count;
    resp_write_array(&op->w, 4);
    resp_write_int(&op->w, span.end - span.first);
    if (span.first == span.end) {
        resp_write_null(&op->w);
        resp_write_null(&op->w);
        resp_write_null_array(&op->w);
        return;
    }
    stream_write_id(&op->w, group_pending_at(group, span.first).id);
    stream_write_id(&op->w, group_pending_at(group, span.end - 1).id);
    const struct stream_consumer *consumers = group_consumers(group, &count);
    resp_write_open(&op->w, &list);
    for (uint32_t i = 0; i < count; i++) {
        if (consumers[i].pending > 0) {
            resp_write_array(&op->w, 2);
            resp_write_bulk(&op->w, consumers[i].name.data, consumers[i].name.len);
            resp_write_bulk_int(&op->w, consumers[i].pending);
        }
    }
    resp_write_close_array(&op->w, &list);
}

static void write_filtered(struct value_op *op, const struct stream_group *group,
                           const struct filter *filter) {
    struct stream_span span = group_pending_from(group, filter->low);
    struct consumer_index index;
    if (filter->consumer != NULL) {
        consumer_index_open(group, &index);
        span = consumer_index_find(&index, *filter->consumer, filter->low);
    }
    struct resp_deferred list;
    int64_t left = filter->count;
    resp_write_open(&op->w, &list);
    for (uint32_t i = span.first; i < span.end && left > 0 && elements_error(op->elements) == RD_OK;
         i++) {
        const struct stream_pending pending =
            filter->consumer != NULL ? consumer_index_at(&index, i) : group_pending_at(group, i);
        int64_t idle_ms = pending.release != 0 ? -1 : stream_idle_ms(op, pending.delivered_ms);
        if (stream_id_compare(pending.id, filter->high) > 0) {
            break;
        }
        if (pending.release == 0 && idle_ms < filter->idle_ms) {
            continue;
        }
        resp_write_array(&op->w, 4);
        stream_write_id(&op->w, pending.id);
        resp_write_bulk(&op->w, pending.consumer.data, pending.consumer.len);
        resp_write_int(&op->w, idle_ms);
        resp_write_int(&op->w, (int64_t)pending.deliveries);
        left--;
    }
    resp_write_close_array(&op->w, &list);
}

void value_xpending(struct value_op *op) {
    struct filter filter = {0};
    struct stream_state state;
    struct stream_group group;
    if ((op->argc > 3 && !parse_filter(op, &filter)) || value_checked(op) ||
        !stream_arg_group(op, &state, &group)) {
        return;
    }
    if (op->argc == 3) {
        write_summary(op, &group);
    } else {
        write_filtered(op, &group, &filter);
    }
}

/* ---- claiming ------------------------------ */

struct claim {
    struct stream_state state;
    struct stream_group group;
    struct stream_consumer consumer;
    int64_t idle_ms;      /* an entry is claimed only if it has been idle for so long */
    int64_t delivered_ms; /* what a claimed entry gets */
    int64_t deliveries;   /* the same; negative: they are counted */
    bool only_ids, forces;
};

static void begin_claim(const struct value_op *op, struct claim *claim) {
    group_find_consumer(&claim->group, op->argv[3], &claim->consumer);
    claim->consumer.seen_ms = op->now_ms;
}

static bool is_idle(const struct value_op *op, const struct claim *claim,
                    const struct stream_pending *pending) {
    return pending->release != 0 || stream_idle_ms(op, pending->delivered_ms) >= claim->idle_ms;
}

/* Gives a pending entry to the consumer. */
static void take(const struct value_op *op, struct claim *claim, struct stream_pending *pending) {
    pending->consumer = claim->consumer.name;
    pending->delivered_ms = (uint64_t)claim->delivered_ms;
    pending->release = 0;
    pending->deliveries = claim->deliveries >= 0 ? (uint64_t)claim->deliveries
                          : claim->only_ids      ? pending->deliveries
                                                 : stream_count_delivery(pending->deliveries);
    group_put_pending(&claim->group, pending);
    claim->consumer.active_ms = (int64_t)op->now_ms;
}

static void write_claimed(struct value_op *op, const struct claim *claim, struct stream_id id) {
    if (claim->only_ids) {
        stream_write_id(&op->w, id);
    } else {
        stream_write_entry(op, id, stream_find(op->elements, id));
    }
}

/* ---- XCLAIM ------------------------------ */

/* Parses the option at *at, and moves to its last argument. */
static void parse_claim_option(struct value_op *op, size_t *at, struct claim *claim,
                               struct stream_id *last) {
    bool more = *at + 1 < op->argc;
    int64_t idle_ms;
    if (value_arg_is(op, *at, "force")) {
        claim->forces = true;
    } else if (value_arg_is(op, *at, "justid")) {
        claim->only_ids = true;
    } else if (more && value_arg_is(op, *at, "idle")) {
        if (value_arg_i64(op, ++*at, "ERR Invalid IDLE option argument for XCLAIM", &idle_ms)) {
            claim->delivered_ms = (int64_t)op->now_ms - (idle_ms < 0 ? 0 : idle_ms);
        }
    } else if (more && value_arg_is(op, *at, "time")) {
        value_arg_i64(op, ++*at, "ERR Invalid TIME option argument for XCLAIM",
                      &claim->delivered_ms);
    } else if (more && value_arg_is(op, *at, "retrycount")) {
        value_arg_i64(op, ++*at, "ERR Invalid RETRYCOUNT option argument for XCLAIM",
                      &claim->deliveries);
    } else if (more && value_arg_is(op, *at, "lastid")) {
        stream_arg_id(op, ++*at, last, NULL);
    } else {
        op->replied = true;
        resp_write_errorf(&op->w, "ERR Unrecognized XCLAIM option '%.*s'",
                          STREAM_NAME(op->argv[*at]));
    }
}

static void claim_one(struct value_op *op, struct claim *claim, struct stream_id id) {
    struct stream_pending pending = {.id = id, .deliveries = 1};
    if (stream_find(op->elements, id) == NULL) {
        group_acknowledge(&claim->group, id); /* nobody can work on it any more */
    } else if (group_find_pending(&claim->group, id, &pending) ? is_idle(op, claim, &pending)
                                                               : claim->forces) {
        take(op, claim, &pending);
        write_claimed(op, claim, id);
    }
}

/* As in Redis, an id that is named twice is claimed and replied twice. */
static bool claims_fit(struct value_op *op, size_t ids_end) {
    struct stream_id id;
    uint64_t bytes = 0;
    for (size_t i = 5; i < ids_end && stream_id_parse(op->argv[i], 0, &id, NULL); i++) {
        const struct element *entry = stream_find(op->elements, id);
        bytes += entry != NULL ? entry->value.len : 0;
    }
    return collection_repeats_fit(op, bytes);
}

void value_xclaim(struct value_op *op) {
    struct claim claim = {.delivered_ms = -1, .deliveries = -1};
    struct stream_id id, last = STREAM_NONE;
    struct resp_deferred list;
    size_t ids_end = 5;
    if (!stream_arg_name(op, 3) || value_checked(op) ||
        !stream_arg_group(op, &claim.state, &claim.group) ||
        !value_arg_i64(op, 4, "ERR Invalid min-idle-time argument for XCLAIM", &claim.idle_ms)) {
        return;
    }
    while (ids_end < op->argc && stream_id_parse(op->argv[ids_end], 0, &id, NULL)) {
        ids_end++;
    }
    for (size_t i = ids_end; i < op->argc; i++) {
        parse_claim_option(op, &i, &claim, &last);
        if (op->replied) {
            return;
        }
    }
    if (!claim.only_ids && !claims_fit(op, ids_end)) {
        return;
    }
    if (claim.delivered_ms < 0 || (uint64_t)claim.delivered_ms > op->now_ms) {
        claim.delivered_ms = (int64_t)op->now_ms;
    }
    if (stream_id_compare(last, claim.group.last) > 0) {
        group_skip(&claim.group, last);
    }
    begin_claim(op, &claim);
    resp_write_open(&op->w, &list);
    for (size_t i = 5; i < ids_end && stream_id_parse(op->argv[i], 0, &id, NULL); i++) {
        claim_one(op, &claim, id);
    }
    resp_write_close_array(&op->w, &list);
    group_put_consumer(&claim.group, &claim.consumer);
}

/* ---- XAUTOCLAIM ------------------------------ */

/* One call's walk over the pending entries. */
struct pending_sweep {
    struct stream_id cursor; /* where it begins, and then where the next call goes on */
    int64_t most;
    struct stream_id *ids; /* those that were claimed, or that the stream has no more */
    uint32_t count, gone;  /* of all of these, and of the latter */
};

static bool parse_sweep(struct value_op *op, struct claim *claim, struct pending_sweep *sweep) {
    if (!value_arg_i64(op, 4, "ERR Invalid min-idle-time argument for XAUTOCLAIM",
                       &claim->idle_ms) ||
        !stream_arg_bound(op, 5, true, &sweep->cursor)) {
        return false;
    }
    for (size_t i = 6; i < op->argc && !op->replied; i++) {
        if (i + 1 < op->argc && value_arg_is(op, i, "count")) {
            collection_arg_range(op, ++i, 1, AUTOCLAIM_MOST, "ERR COUNT must be > 0", &sweep->most);
        } else if (value_arg_is(op, i, "justid")) {
            claim->only_ids = true;
        } else {
            value_error(op, "ERR syntax error");
        }
    }
    return !op->replied;
}

static void run_sweep(struct value_op *op, struct claim *claim, struct pending_sweep *sweep) {
    const struct stream_span span = group_pending_from(&claim->group, sweep->cursor);
    uint32_t i = span.first, room = span.end - span.first;
    room = room < sweep->most ? room : (uint32_t)sweep->most;
    sweep->ids = stream_room(op->elements, room * sizeof *sweep->ids);
    for (; sweep->ids != NULL && i < span.end && sweep->count < room &&
           i - span.first < sweep->most * AUTOCLAIM_LOOKS;
         i++) {
        struct stream_pending pending = group_pending_at(&claim->group, i);
        bool gone = stream_find(op->elements, pending.id) == NULL;
        if (!gone && !is_idle(op, claim, &pending)) {
            continue;
        }
        if (!gone) {
            take(op, claim, &pending);
        }
        sweep->ids[sweep->count++] = pending.id;
        sweep->gone += gone;
    }
    sweep->cursor = i < span.end ? group_pending_at(&claim->group, i).id : STREAM_NONE;
}

void value_xautoclaim(struct value_op *op) {
    struct claim claim = {.delivered_ms = (int64_t)op->now_ms, .deliveries = -1};
    struct pending_sweep sweep = {.most = AUTOCLAIM_COUNT};
    if (!stream_arg_name(op, 3) || !parse_sweep(op, &claim, &sweep) || value_checked(op) ||
        !stream_arg_group(op, &claim.state, &claim.group)) {
        return;
    }
    begin_claim(op, &claim);
    run_sweep(op, &claim, &sweep);
    if (elements_error(op->elements) != RD_OK) {
        return;
    }
    resp_write_array(&op->w, 3);
    stream_write_id(&op->w, sweep.cursor);
    resp_write_array(&op->w, sweep.count - sweep.gone);
    for (uint32_t i = 0; i < sweep.count; i++) {
        if (stream_find(op->elements, sweep.ids[i]) != NULL) {
            write_claimed(op, &claim, sweep.ids[i]);
        }
    }
    resp_write_array(&op->w, sweep.gone);
    for (uint32_t i = 0; i < sweep.count; i++) {
        if (stream_find(op->elements, sweep.ids[i]) == NULL) {
            stream_write_id(&op->w, sweep.ids[i]);
            group_acknowledge(&claim.group, sweep.ids[i]);
        }
    }
    group_put_consumer(&claim.group, &claim.consumer);
}
