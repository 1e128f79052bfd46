/* XINFO STREAM, XINFO GROUPS, XINFO CONSUMERS.
 *
 * The fields about IDMP and XNACK are shown only once a stream or group has used these: some
 * clients fail on a field that they do not know. */
#include "exec/types/stream/stream_commands.h"
#include "exec/types/stream/stream_read.h"
#include "exec/types/stream/stream_text.h"
#include "replication/values/stream/stream_producers.h"

#define NODE_ENTRIES 100 /* that Redis keeps together, without other settings */
#define SHOWN_ENTRIES 10 /* XINFO STREAM FULL */

static void write_id(struct value_op *op, const char *name, struct stream_id id) {
    resp_write_text(&op->w, name);
    stream_write_id(&op->w, id);
}

static void write_number(struct value_op *op, const char *name, int64_t number) {
    resp_write_text(&op->w, name);
    resp_write_int(&op->w, number);
}

static void write_name(struct value_op *op, struct resp_slice name) {
    resp_write_text(&op->w, "name");
    resp_write_bulk(&op->w, name.data, name.len);
}

/* A number, or nil if it is not `known`. */
static void write_known(struct value_op *op, const char *name, bool known, int64_t number) {
    if (known) {
        write_number(op, name, number);
    } else {
        resp_write_text(&op->w, name);
        resp_write_null(&op->w);
    }
}

/* ---- groups and consumers ------------------------------ */

static uint32_t count_pending(const struct stream_group *group) {
    const struct stream_span span = group_pending_from(group, STREAM_NONE);
    return span.end - span.first;
}

/* Three fields. */
static void write_cursor(struct value_op *op, const struct stream_group *group) {
    int64_t lag;
    bool known = group_lag(group, &lag);
    write_id(op, "last-delivered-id", group->last);
    write_known(op, "entries-read", group->entries_read != GROUP_UNKNOWN, group->entries_read);
    write_known(op, "lag", known, lag);
}

void value_xinfo_groups(struct value_op *op) {
    uint32_t count;
    if (value_checked(op) || !stream_is_there(op)) {
        return;
    }
    const struct stream_state state = stream_state(op->elements);
    const struct stream_group *groups = group_list(op->elements, &state, &count);
    resp_write_array(&op->w, count);
    for (uint32_t i = 0; i < count; i++) {
        resp_write_map(&op->w, 6);
        write_name(op, groups[i].name);
        write_number(op, "consumers", group_count_consumers(&groups[i]));
        write_number(op, "pending", count_pending(&groups[i]));
        write_cursor(op, &groups[i]);
    }
}

void value_xinfo_consumers(struct value_op *op) {
    struct stream_state state;
    struct stream_group group;
    uint32_t count;
    if (value_checked(op) || !stream_is_there(op) || !stream_sub_group(op, &state, &group)) {
        return;
    }
    const struct stream_consumer *consumers = group_consumers(&group, &count);
    resp_write_array(&op->w, count);
    for (uint32_t i = 0; i < count; i++) {
        int64_t active_ms = consumers[i].active_ms;
        resp_write_map(&op->w, 4);
        write_name(op, consumers[i].name);
        write_number(op, "pending", consumers[i].pending);
        write_number(op, "idle", stream_idle_ms(op, consumers[i].seen_ms));
        write_number(op, "inactive",
                     active_ms == GROUP_UNKNOWN ? -1 : stream_idle_ms(op, (uint64_t)active_ms));
    }
}

/* ---- XINFO STREAM FULL ------------------------------ */

/* Two fields about the pending entries in `span`, of which `most` are shown. `own`: they are
 * those of one consumer in that index; NULL: they are all of the group. */
static void write_pending(struct value_op *op, const struct stream_group *group,
                          const struct consumer_index *own, struct stream_span span, int64_t most) {
    const uint32_t count = span.end - span.first, shown = most < count ? (uint32_t)most : count;
    write_number(op, "pel-count", count);
    if (own == NULL && group->releases > 0) {
        struct consumer_index index;
        consumer_index_open(group, &index);
        write_number(op, "nacked-count", index.released_count);
    }
    resp_write_text(&op->w, "pending");
    resp_write_array(&op->w, shown);
    for (uint32_t i = span.first; i < span.first + shown; i++) {
        const struct stream_pending pending =
            own != NULL ? consumer_index_at(own, i) : group_pending_at(group, i);
        resp_write_array(&op->w, own != NULL ? 3 : 4);
        stream_write_id(&op->w, pending.id);
        if (own == NULL) {
            resp_write_bulk(&op->w, pending.consumer.data, pending.consumer.len);
        }
        resp_write_int(&op->w, (int64_t)pending.delivered_ms);
        resp_write_int(&op->w, (int64_t)pending.deliveries);
    }
}

static void write_full_group(struct value_op *op, const struct stream_group *group, int64_t most) {
    uint32_t count;
    struct consumer_index index;
    consumer_index_open(group, &index);
    const struct stream_consumer *consumers = consumer_index_list(&index, &count);
    resp_write_map(&op->w, group->releases > 0 ? 8 : 7);
    write_name(op, group->name);
    write_cursor(op, group);
    write_pending(op, group, NULL, group_pending_from(group, STREAM_NONE), most);
    resp_write_text(&op->w, "consumers");
    resp_write_array(&op->w, count);
    for (uint32_t i = 0; i < count; i++) {
        resp_write_map(&op->w, 5);
        write_name(op, consumers[i].name);
        write_number(op, "seen-time", (int64_t)consumers[i].seen_ms);
        write_number(op, "active-time", consumers[i].active_ms);
        write_pending(op, group, &index,
                      consumer_index_find(&index, consumers[i].name, STREAM_NONE), most);
    }
}

/* ---- XINFO STREAM ------------------------------ */

/* The first or last entry, or nil. */
static void write_end(struct value_op *op, const char *name, uint32_t index) {
    resp_write_text(&op->w, name);
    if (stream_length(op->elements) == 0) {
        resp_write_null(&op->w);
    } else {
        stream_write_entry(op, stream_id_at(op->elements, index), elements_at(op->elements, index));
    }
}

#define PRODUCER_FIELDS 6

static void write_producers(struct value_op *op, const struct stream_producers *producers) {
    uint64_t producer_count;
    const uint64_t record_count = producers_count(producers, op->now_ms, &producer_count);
    write_number(op, "idmp-duration", producers->settings.duration_s);
    write_number(op, "idmp-maxsize", producers->settings.maxsize);
    write_number(op, "pids-tracked", (int64_t)producer_count);
    write_number(op, "iids-tracked", (int64_t)record_count);
    write_number(op, "iids-added", (int64_t)producers->added);
    write_number(op, "iids-duplicates", (int64_t)producers->duplicates);
}

/* Parses [FULL [COUNT count]] into how many entries are shown; 0 without FULL. */
static bool parse_full(struct value_op *op, int64_t *most) {
    *most = op->argc > 3 ? SHOWN_ENTRIES : 0;
    if (op->argc > 3 && (!value_arg_is(op, 3, "full") || op->argc == 5 || op->argc > 6 ||
                         (op->argc == 6 && !value_arg_is(op, 4, "count")))) {
        stream_bad_subcommand(op, "XINFO");
    } else if (op->argc == 6 && value_arg_i64(op, 5, NULL, most)) {
        *most = *most < 0 ? SHOWN_ENTRIES : *most == 0 ? INT64_MAX : *most;
    }
    return !op->replied;
}

void value_xinfo_stream(struct value_op *op) {
    int64_t most = 0;
    uint32_t count;
    const bool peeks = op->argc == 4 && value_arg_is(op, 3, STREAM_READ_PEEK);
    if (value_checked(op) || !stream_is_there(op) || (!peeks && !parse_full(op, &most))) {
        return;
    }
    const struct stream_state state = stream_state(op->elements);
    if (peeks) {
        resp_write_map(&op->w, 1);
        write_id(op, "last-generated-id", state.last);
        return;
    }
    uint32_t length = stream_length(op->elements), first = stream_first(op->elements);
    uint32_t nodes = (length + NODE_ENTRIES - 1) / NODE_ENTRIES;
    struct stream_producers producers;
    const bool has_producers = producers_open(op->elements, NULL, &producers);
    resp_write_map(&op->w, (most > 0 ? 9U : 10U) + (has_producers ? PRODUCER_FIELDS : 0));
    write_number(op, "length", length);
    write_number(op, "radix-tree-keys", nodes);
    write_number(op, "radix-tree-nodes", nodes + 1);
    write_id(op, "last-generated-id", state.last);
    write_id(op, "max-deleted-entry-id", state.deleted);
    write_number(op, "entries-added", (int64_t)state.added);
    write_id(op, "recorded-first-entry-id", stream_oldest(op->elements));
    if (has_producers) {
        write_producers(op, &producers);
    }
    if (most == 0) {
        write_number(op, "groups", group_count_all(op->elements));
        write_end(op, "first-entry", first);
        write_end(op, "last-entry", first + length - 1);
        return;
    }
    resp_write_text(&op->w, "entries");
    stream_write_entries(op, op->elements, first, length > most ? (uint32_t)most : length, false);
    const struct stream_group *groups = group_list(op->elements, &state, &count);
    resp_write_text(&op->w, "groups");
    resp_write_array(&op->w, count);
    for (uint32_t i = 0; i < count; i++) {
        write_full_group(op, &groups[i], most);
    }
}
