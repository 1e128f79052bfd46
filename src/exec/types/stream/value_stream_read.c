/* Reading a stream: XLEN, XRANGE, XREVRANGE, XREAD, XREADGROUP. */
#include <string.h>

#include "exec/types/collections.h"
#include "exec/types/places.h"
#include "exec/types/stream/stream_commands.h"
#include "exec/types/stream/stream_read.h"
#include "exec/types/stream/stream_text.h"
#include "replication/values/ring/database.h"

void value_xlen(struct value_op *op) {
    if (!value_checked(op) && collection_is(op, KIND_STREAM)) {
        resp_write_int(&op->w, stream_length(op->elements));
    }
}

/* ---- XRANGE, XREVRANGE ------------------------------ */

/* Parses [COUNT count]; -1: there is none. */
static bool parse_count(struct value_op *op, int64_t *out) {
    *out = -1;
    for (size_t i = 4; i < op->argc; i += 2) {
        if (i + 1 == op->argc || !value_arg_is(op, i, "count")) {
            value_error(op, "ERR syntax error");
            return false;
        }
        if (!value_arg_i64(op, i + 1, NULL, out)) {
            return false;
        }
        *out = *out < 0 ? 0 : *out;
    }
    return true;
}

/* How many entries lie from `low` to `high`, and the index of the first of them. */
static uint32_t find_range(const struct elements *elements, struct stream_id low,
                           struct stream_id high, uint32_t *first) {
    *first = stream_index(elements, low);
    uint32_t end = stream_index_after(elements, high);
    return end > *first ? end - *first : 0;
}

void value_xrange(struct value_op *op) {
    bool back = strcmp(op->name, "xrevrange") == 0;
    struct stream_id low, high;
    int64_t most;
    uint32_t first;
    if (!stream_arg_bound(op, back ? 3 : 2, true, &low) ||
        !stream_arg_bound(op, back ? 2 : 3, false, &high) || !parse_count(op, &most) ||
        value_checked(op) || !collection_is(op, KIND_STREAM)) {
        return;
    }
    if (most == 0 && elements_count(op->elements) > 0) {
        resp_write_null_array(&op->w);
        return;
    }
    uint32_t count = find_range(op->elements, low, high, &first);
    first = back && count > 0 ? first + count - 1 : first;
    count = most >= 0 && count > most ? (uint32_t)most : count;
    stream_write_entries(op, op->elements, first, count, back);
}

/* ---- the arguments of XREAD and XREADGROUP ------------------------------ */

static bool parse_timeout(struct value_op *op, size_t index, int64_t *out) {
    if (!value_arg_i64(op, index, "ERR timeout is not an integer or out of range", out)) {
        return false;
    }
    if (*out < 0) {
        value_error(op, "ERR timeout is negative");
    } else if (*out > INT64_MAX - (int64_t)op->now_ms) {
        value_error(op, "ERR timeout is out of range");
    }
    return !op->replied;
}

/* An id, or a sign that stands for one: "$" or "+" in XREAD, ">" in XREADGROUP. */
static void check_id(struct value_op *op, size_t index, bool group) {
    bool new = value_arg_is(op, index, ">");
    bool end = value_arg_is(op, index, "$") || value_arg_is(op, index, "+");
    if (new && !group) {
        value_error(op, "ERR The > ID can be specified only when calling XREADGROUP using the "
                        "GROUP <group> <consumer> option.");
    } else if (end && group) {
        char sign = (char)op->argv[index].data[0];
        value_errorf(op,
                     "ERR The %c ID is meaningless in the context of XREADGROUP: you want to read "
                     "the history of this consumer by specifying a proper ID, or use the > ID to "
                     "get new messages. The %c ID would just return an empty result set.",
                     sign, sign);
    } else if (!new && !end) {
        stream_arg_ids(op, index, index + 1);
    }
}

static bool reads_for_group(const struct value_op *op) {
    return strcmp(op->name, "xreadgroup") == 0;
}

static bool parse_claim(struct value_op *op, size_t index, struct stream_read *out) {
    out->claims = true;
    if (!reads_for_group(op)) {
        value_error(op, "ERR The CLAIM option is only supported by XREADGROUP. You called XREAD "
                        "instead.");
    } else if (value_arg_i64(op, index, "ERR min-idle-time is not an integer or out of range",
                             &out->claim_idle_ms) &&
               out->claim_idle_ms < 0) {
        value_error(op, "ERR min-idle-time must be a positive integer");
    }
    return !op->replied;
}

/* The other options that only XREADGROUP has. */
static bool parse_group_option(struct value_op *op, size_t *at, struct stream_read *out) {
    bool group = *at + 2 < op->argc && value_arg_is(op, *at, "group");
    bool no_ack = value_arg_is(op, *at, "noack");
    if (reads_for_group(op) && value_arg_is(op, *at, STREAM_READ_PEEK)) {
        out->peeks = true;
    } else if (!group && !no_ack) {
        value_error(op, "ERR syntax error");
    } else if (!reads_for_group(op)) {
        value_errorf(op,
                     "ERR The %s option is only supported by XREADGROUP. You called XREAD "
                     "instead.",
                     group ? "GROUP" : "NOACK");
    } else if (group) {
        out->group_at = *at + 1;
        *at += 2;
        stream_arg_name(op, *at);
    } else {
        out->no_ack = true;
    }
    return !op->replied;
}

static bool parse_option(struct value_op *op, size_t *at, struct stream_read *out) {
    bool more = *at + 1 < op->argc;
    if (more && value_arg_is(op, *at, "block")) {
        out->blocks = true;
        return parse_timeout(op, ++*at, &out->timeout_ms);
    }
    if (more && value_arg_is(op, *at, "count")) {
        if (!value_arg_i64(op, ++*at, NULL, &out->count)) {
            return false;
        }
        out->count = out->count < 0 ? 0 : out->count;
        return true;
    }
    if (more && value_arg_is(op, *at, "claim")) {
        return parse_claim(op, ++*at, out);
    }
    if (more && value_arg_is(op, *at, "streams")) {
        out->keys_at = *at + 1;
        out->streams = (op->argc - out->keys_at) / 2;
        return true;
    }
    return parse_group_option(op, at, out);
}

bool stream_parse_read(struct value_op *op, struct stream_read *out) {
    *out = (struct stream_read){0};
    for (size_t i = 1; i < op->argc && out->keys_at == 0; i++) {
        if (!parse_option(op, &i, out)) {
            return false;
        }
    }
    if (out->keys_at == 0) {
        value_error(op, "ERR syntax error");
    } else if ((op->argc - out->keys_at) % 2 != 0) {
        value_errorf(op,
                     "ERR Unbalanced '%s' list of streams: for each stream key an ID or '%c' must "
                     "be specified.",
                     op->name, reads_for_group(op) ? '>' : '$');
    } else if (reads_for_group(op) && out->group_at == 0) {
        value_error(op, "ERR Missing GROUP option for XREADGROUP");
    }
    for (size_t i = 0; i < out->streams && !op->replied; i++) {
        check_id(op, out->keys_at + out->streams + i, out->group_at != 0);
    }
    return !op->replied;
}

/* ---- their replies ------------------------------ */

/* The streams that have something to show. */
struct shown {
    struct resp_deferred list;
    bool any;
};

/* Writes what comes before the entries of a stream. */
static void show_stream(struct value_op *op, struct shown *shown, struct resp_slice key) {
    if (!shown->any) {
        resp_write_open(&op->w, &shown->list);
    }
    shown->any = true;
    key = database_shown(key);
    if (op->w.proto == 2) {
        resp_write_array(&op->w, 2);
    }
    resp_write_bulk(&op->w, key.data, key.len);
}

/* A stream may be named again and again. False: the reply is to be cancelled. */
static bool has_room(struct value_op *op) {
    if (op->err == RD_OK && buf_len(op->w.out) > COLLECTION_MOST_REPEATED_BYTES) {
        op->err = RD_ETOOLARGE;
    }
    return op->err == RD_OK;
}

static void end_shown(struct value_op *op, const struct shown *shown) {
    if (!shown->any) {
        resp_write_null_array(&op->w);
    } else if (op->w.proto == 2) {
        resp_write_close_array(&op->w, &shown->list);
    } else {
        resp_write_close_map(&op->w, &shown->list);
    }
}

/* ---- XREAD ------------------------------ */

/* The index of the first entry that is to be shown of a stream, by argument `index`. */
static uint32_t find_start(const struct value_op *op, const struct elements *elements,
                           size_t index) {
    uint32_t count = elements_count(elements);
    struct stream_id id;
    if (value_arg_is(op, index, "+")) { /* the last one */
        return stream_length(elements) > 0 ? count - 1 : count;
    }
    return stream_id_parse(op->argv[index], 0, &id, NULL) ? stream_index_after(elements, id)
                                                          : count;
}

void value_xread(struct value_op *op) {
    struct stream_read read;
    struct shown shown = {0};
    if (!stream_parse_read(op, &read) || value_checked(op)) {
        return;
    }
    for (size_t i = 0; i < op->place_count; i++) {
        if (!place_is(op, i, KIND_STREAM)) {
            return;
        }
    }
    for (size_t i = 0; i < op->place_count; i++) {
        const struct elements *elements = op->places[i]->elements;
        if (!has_room(op)) {
            return;
        }
        if (place_count(op, i) == 0) {
            continue;
        }
        uint32_t first = find_start(op, elements, read.keys_at + read.streams + i);
        uint32_t count = elements_count(elements) - first;
        if (count > 0) {
            count = read.count > 0 && count > read.count ? (uint32_t)read.count : count;
            show_stream(op, &shown, op->argv[read.keys_at + i]);
            stream_write_entries(op, elements, first, count, false);
        }
    }
    end_shown(op, &shown);
}

/* ---- XREADGROUP ------------------------------ */

#define PENDING_WORK_BYTES 64 /* of sorting a pending entry: see value_may_work */

/* A consumer that reads one of the streams. */
struct reader {
    const struct stream_read *read;
    struct stream_state state;
    struct stream_group group;
    struct stream_consumer consumer;
    uint64_t wait_ms; /* CLAIM, PEEK: until the next entry of any stream can be claimed; 0: never */
};

/* Pending entries that CLAIM may take, in that order. The stream has the first one. */
struct claimable {
    const struct stream_pending *next;
    uint32_t count;
};

/* Reads the group of stream `i`; or writes the error. */
static bool open_reader(struct value_op *op, size_t i, struct reader *reader) {
    struct elements *elements = op->places[i]->elements;
    const struct resp_slice *names = &op->argv[reader->read->group_at];
    if (!place_is(op, i, KIND_STREAM)) {
        return false;
    }
    if (place_count(op, i) > 0) {
        reader->state = stream_state(elements);
        if (group_open(elements, &reader->state, names[0], &reader->group)) {
            group_find_consumer(&reader->group, names[1], &reader->consumer);
            return true;
        }
        op->err = elements_error(elements);
    }
    const struct resp_slice key = database_shown(op->argv[reader->read->keys_at + i]);
    op->replied = true;
    resp_write_errorf(
        &op->w,
        "NOGROUP No such key '%.*s' or consumer group '%.*s' in XREADGROUP with GROUP option",
        STREAM_NAME(key), STREAM_NAME(names[0]));
    return false;
}

/* Passes over those that have been deleted: as in Redis they stay pending. False: none is left. */
static bool skip_deleted(const struct reader *reader, struct claimable *claimable) {
    while (claimable->count > 0 &&
           stream_find(reader->group.elements, claimable->next->id) == NULL) {
        claimable->next++;
        claimable->count--;
    }
    return claimable->count > 0;
}

/* Notes when the first pending entry that is not idle enough yet will be. */
static void note_wait(const struct value_op *op, struct reader *reader) {
    const struct stream_span all = group_pending_from(&reader->group, STREAM_NONE);
    for (uint32_t i = all.first; i < all.end && elements_error(reader->group.elements) == RD_OK;
         i++) {
        const struct stream_pending pending = group_pending_at(&reader->group, i);
        const int64_t left_ms =
            reader->read->claim_idle_ms - stream_idle_ms(op, pending.delivered_ms);
        if (pending.release == 0 && left_ms > 0 &&
            (reader->wait_ms == 0 || (uint64_t)left_ms < reader->wait_ms)) {
            reader->wait_ms = (uint64_t)left_ms;
        }
    }
}

static struct claimable find_claimable(const struct value_op *op, struct reader *reader) {
    const uint64_t idle_ms = (uint64_t)reader->read->claim_idle_ms;
    struct claimable claimable = {0};
    if (!reader->read->claims || idle_ms > op->now_ms) { /* even a released entry is younger */
        return claimable;
    }
    /* Another owner's clock may have been ahead: such entries have been idle for 0 ms. */
    const uint64_t before_ms = idle_ms == 0 ? UINT64_MAX : op->now_ms - idle_ms + 1;
    claimable.next = group_claimable(&reader->group, before_ms, &claimable.count);
    if (!skip_deleted(reader, &claimable) && reader->read->peeks) {
        note_wait(op, reader);
    }
    return claimable;
}

static void give_to_consumer(const struct value_op *op, struct reader *reader, struct stream_id id,
                             uint64_t deliveries) {
    const struct stream_pending pending = {.id = id,
                                           .consumer = reader->consumer.name,
                                           .delivered_ms = op->now_ms,
                                           .deliveries = deliveries};
    group_put_pending(&reader->group, &pending);
    reader->consumer.active_ms = (int64_t)op->now_ms;
}

/* Delivers the entries that can be claimed, and then those that are due. `due`: the first of
 * these; NULL: there is none. */
static void deliver(struct value_op *op, struct reader *reader, struct claimable claimable,
                    const struct stream_id *due) {
    struct stream_group *group = &reader->group;
    int64_t left = reader->read->count > 0 ? reader->read->count : INT64_MAX;
    for (; left > 0 && skip_deleted(reader, &claimable); left--, claimable.count--) {
        const struct stream_pending *old = claimable.next++;
        stream_write_claimed(op, old->id, stream_find(group->elements, old->id),
                             stream_idle_ms(op, old->delivered_ms), old->deliveries);
        give_to_consumer(op, reader, old->id, stream_count_delivery(old->deliveries));
    }
    if (due == NULL || left == 0) {
        return;
    }
    struct stream_id id = *due;
    do {
        if (reader->read->claims) {
            stream_write_claimed(op, id, stream_find(group->elements, id), 0, 0);
        } else {
            stream_write_entry(op, id, stream_find(group->elements, id));
        }
        group_advance(group, id);
        if (!reader->read->no_ack) {
            give_to_consumer(op, reader, id, 1);
        }
    } while (--left > 0 && group_next_due(group, id, &id));
}

/* Delivers the consumer's pending entries above `after` once more. */
static void deliver_again(struct value_op *op, const struct reader *reader,
                          struct stream_id after) {
    const struct stream_group *group = &reader->group;
    int64_t left = reader->read->count > 0 ? reader->read->count : INT64_MAX;
    if (!stream_id_next(&after)) {
        return;
    }
    struct consumer_index index;
    consumer_index_open(group, &index);
    if (!value_may_work(op, (uint64_t)index.sorted_count * PENDING_WORK_BYTES)) {
        return;
    }
    const struct stream_span span = consumer_index_find(&index, reader->consumer.name, after);
    for (uint32_t i = span.first;
         i < span.end && left > 0 && elements_error(group->elements) == RD_OK; i++) {
        struct stream_pending pending = consumer_index_at(&index, i);
        const struct element *entry = stream_find(group->elements, pending.id);
        stream_write_entry(op, pending.id, entry);
        if (entry != NULL) {
            pending.delivered_ms = op->now_ms;
            pending.deliveries = stream_count_delivery(pending.deliveries);
            group_put_pending(group, &pending);
        }
        left--;
    }
}

static void read_one(struct value_op *op, size_t i, struct reader *reader, struct shown *shown) {
    const struct stream_read *read = reader->read;
    struct resp_deferred entries;
    struct stream_id id;
    bool again = stream_id_parse(op->argv[read->keys_at + read->streams + i], 0, &id, NULL);
    const bool has_due = !again && group_next_due(&reader->group, STREAM_NONE, &id);
    const struct claimable claimable = again ? (struct claimable){0} : find_claimable(op, reader);
    if (again || has_due || claimable.count > 0) {
        show_stream(op, shown, op->argv[read->keys_at + i]);
        op->places[i]->has_shown_entries = read->blocks;
        resp_write_open(&op->w, &entries);
        if (!read->peeks && again) {
            deliver_again(op, reader, id);
        } else if (!read->peeks) {
            deliver(op, reader, claimable, has_due ? &id : NULL);
        }
        resp_write_close_array(&op->w, &entries);
    }
    if (!read->peeks) {
        reader->consumer.seen_ms = op->now_ms;
        group_put_consumer(&reader->group, &reader->consumer);
        place_note_change(op->places[i]);
    }
    op->err = op->err != RD_OK ? op->err : elements_error(reader->group.elements);
}

void value_xreadgroup(struct value_op *op) {
    struct stream_read read;
    struct reader reader = {.read = &read};
    struct shown shown = {0};
    if (!stream_parse_read(op, &read) || value_checked(op)) {
        return;
    }
    /* Nothing is delivered if one of several is wrong. */
    for (size_t i = 0; op->place_count > 1 && i < op->place_count; i++) {
        if (!open_reader(op, i, &reader)) {
            return;
        }
    }
    for (size_t i = 0; i < op->place_count; i++) {
        if (!has_room(op) || !open_reader(op, i, &reader)) {
            return; /* with op->err: the reply is cancelled */
        }
        read_one(op, i, &reader, &shown);
    }
    if (!shown.any && reader.wait_ms != 0) {
        resp_write_int(&op->w, (int64_t)reader.wait_ms);
    } else {
        end_shown(op, &shown);
    }
}
