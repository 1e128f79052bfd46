/* Reading a stream in Redis's format. See rdb_stream.h.
 *
 * The payload comes from a client, so no count is believed: loops end at the first error, and
 * nothing is allocated for a count before that has been compared with the bytes that are left.
 * After an error every read gives zero or nothing. */
#include "base/text.h"
#include "exec/types/rdb/rdb_packed.h"
#include "exec/types/rdb/rdb_stream.h"
#include "replication/values/stream/stream_group.h"
#include "replication/values/stream/stream_producers.h"

/* Names of fields, groups and consumers stand once in the payload and are stored with each entry,
 * so a small payload could unpack to a huge stream. This many times max_bytes is the limit. */
#define MOST_GROWTH 16

/* An item of a listpack takes memory, however short it is. There may be one for so many bytes. */
#define ITEM_BYTES 8

struct reader {
    struct rdb_reader *r;
    uint8_t type;
    uint64_t max_bytes;
    uint64_t room_bytes;          /* that the stream may still take */
    uint64_t unpack_bytes, items; /* that may still be read: deleted entries take memory too */
    struct elements *elements;
    struct stream_state state;
    enum rd_err err; /* the first one */
};

/* A node while it is read. */
struct node {
    struct rdb_packed packed;
    struct stream_id base;
    struct resp_slice *shared; /* its field names, each with room for a value behind it */
    size_t shared_count;       /* of names and values */
};

static bool is_fine(const struct reader *reader) {
    return reader->err == RD_OK && elements_error(reader->elements) == RD_OK;
}

static void note(struct reader *reader, enum rd_err err) {
    reader->err = reader->err != RD_OK ? reader->err : err;
}

/* Returns whether all is well so far. */
static bool demand(struct reader *reader, bool condition) {
    note(reader, condition ? RD_OK : RD_EPROTO);
    return is_fine(reader);
}

/* Takes from what a limit has left; returns whether all is well so far. */
static bool take(struct reader *reader, uint64_t *left, uint64_t amount) {
    note(reader, amount <= *left ? RD_OK : RD_ETOOLARGE);
    *left -= is_fine(reader) ? amount : 0;
    return is_fine(reader);
}

static uint64_t read_count(struct reader *reader) {
    uint64_t count = 0;
    return demand(reader, rdb_read_count(reader->r, &count)) ? count : 0;
}

static struct resp_slice read_string(struct reader *reader) {
    struct resp_slice string = {0};
    if (is_fine(reader)) {
        note(reader, rdb_read_kept(reader->r, reader->max_bytes, reader->elements, &string));
    }
    take(reader, &reader->unpack_bytes, string.len);
    return string;
}

static struct stream_id read_id(struct reader *reader) {
    uint64_t ms = read_count(reader);
    return (struct stream_id){ms, read_count(reader)};
}

static struct stream_id read_raw_id(struct reader *reader) {
    const uint8_t *bytes = rdb_take(reader->r, STREAM_ID_BYTES);
    note(reader, bytes != NULL ? RD_OK : RD_EPROTO);
    return bytes != NULL ? stream_id_get(bytes) : STREAM_NONE;
}

static uint64_t read_time(struct reader *reader) {
    const uint8_t *bytes = rdb_take(reader->r, 8);
    note(reader, bytes != NULL ? RD_OK : RD_EPROTO);
    return bytes != NULL ? rdb_get_le(bytes, 8) : 0;
}

/* ---- entries ------------------------------ */

static struct resp_slice next_string(struct reader *reader, struct node *node) {
    struct resp_slice string = {0};
    enum rd_err err = take(reader, &reader->items, 1)
                          ? rdb_packed_next(&node->packed, reader->elements, &string)
                          : RD_OK;
    note(reader, err == RD_ENOTFOUND ? RD_EPROTO : err);
    return err == RD_OK ? string : (struct resp_slice){0};
}

static uint64_t next_number(struct reader *reader, struct node *node) {
    const struct resp_slice text = next_string(reader, node);
    int64_t number = 0;
    bool right = text.len > 0 && text_i64((const char *)text.data, text.len, &number) == RD_OK;
    return demand(reader, right) ? (uint64_t)number : 0;
}

/* Reads a number of fields, and returns room for them and their values; NULL after an error. */
static struct resp_slice *next_fields(struct reader *reader, struct node *node, size_t *count) {
    uint64_t fields = next_number(reader, node);
    *count = demand(reader, fields <= node->packed.r.left / 2) ? 2 * (size_t)fields : 0;
    return is_fine(reader) ? stream_room(reader->elements, *count * sizeof(struct resp_slice))
                           : NULL;
}

/* Takes from the bytes that the stream may have; returns whether all is well so far. */
static bool spend(struct reader *reader, uint64_t bytes) {
    return take(reader, &reader->room_bytes, bytes);
}

static void add_entry(struct reader *reader, struct stream_id id, const struct resp_slice *strings,
                      size_t count) {
    uint64_t bytes = 0;
    for (size_t i = 0; i < count; i++) {
        bytes += strings[i].len;
    }
    if (demand(reader, count > 0 && stream_id_compare(id, reader->state.last) > 0) &&
        spend(reader, bytes)) {
        stream_add(reader->elements, &reader->state, id, strings, count);
    }
}

static void read_entry(struct reader *reader, struct node *node) {
    uint64_t flags = next_number(reader, node);
    bool same = (flags & RDB_ENTRY_SAME_FIELDS) != 0;
    struct stream_id id = node->base;
    id.ms += next_number(reader, node);
    id.seq += next_number(reader, node);
    size_t count = node->shared_count;
    struct resp_slice *strings = same ? node->shared : next_fields(reader, node, &count);
    if (strings == NULL) {
        return;
    }
    for (size_t i = same; i < count && is_fine(reader); i += 1 + (size_t)same) {
        strings[i] = next_string(reader, node);
    }
    uint64_t items = next_number(reader, node);
    if (demand(reader, items == (same ? 3 + count / 2 : 4 + count)) &&
        (flags & RDB_ENTRY_DELETED) == 0) {
        add_entry(reader, id, strings, count);
    }
}

static void read_node(struct reader *reader) {
    struct node node = {0};
    struct resp_slice rest;
    if (!demand(reader, stream_id_of(read_string(reader), &node.base))) {
        return;
    }
    note(reader, rdb_packed_open(read_string(reader), RDB_LISTPACK, &node.packed));
    uint64_t count = next_number(reader, &node);
    count += next_number(reader, &node); /* the deleted ones are still there */
    node.shared = next_fields(reader, &node, &node.shared_count);
    for (size_t i = 0; node.shared != NULL && i < node.shared_count; i += 2) {
        node.shared[i] = next_string(reader, &node);
    }
    demand(reader, next_number(reader, &node) == 0);
    for (; count > 0 && is_fine(reader); count--) {
        read_entry(reader, &node);
    }
    if (is_fine(reader)) {
        demand(reader, rdb_packed_next(&node.packed, reader->elements, &rest) == RD_ENOTFOUND);
    }
}

static void read_state(struct reader *reader) {
    struct stream_state *state = &reader->state;
    uint64_t length = read_count(reader);
    struct stream_id last = read_id(reader);
    demand(reader, length == state->added && stream_id_compare(last, state->last) >= 0);
    state->last = last;
    if (reader->type != RDB_STREAM_5) {
        (void)read_id(reader); /* the first entry's */
        state->deleted = read_id(reader);
        state->added = read_count(reader);
    }
    stream_set_state(reader->elements, state);
}

/* ---- groups ------------------------------ */

/* Set in the time of a pending entry until its consumer has been read. */
#define UNOWNED (UINT64_C(1) << 63)

static struct resp_slice read_name(struct reader *reader) {
    const struct resp_slice name = read_string(reader);
    note(reader, name.len <= GROUP_NAME_MOST_BYTES ? RD_OK : RD_ETOOBIG);
    return name;
}

/* Reads an id, and finds the pending entry that has it and nothing else is known of yet. */
static bool read_unowned(struct reader *reader, const struct stream_group *group,
                         struct stream_pending *out) {
    return demand(reader, group_find_pending(group, read_raw_id(reader), out) &&
                              (out->delivered_ms & UNOWNED) != 0);
}

/* Gives the pending entries whose ids follow to a consumer; returns how many they are. */
static uint64_t read_owned(struct reader *reader, const struct stream_group *group,
                           struct resp_slice consumer) {
    uint64_t count = read_count(reader);
    for (uint64_t i = 0; i < count && spend(reader, consumer.len); i++) {
        struct stream_pending pending = {0};
        if (read_unowned(reader, group, &pending)) {
            pending.consumer = consumer;
            pending.delivered_ms &= ~UNOWNED;
            group_put_pending(group, &pending);
        }
    }
    return count;
}

/* Returns how many pending entries it has. */
static uint64_t read_consumer(struct reader *reader, const struct stream_group *group) {
    struct stream_consumer consumer;
    demand(reader, !group_find_consumer(group, read_name(reader), &consumer));
    consumer.seen_ms = read_time(reader);
    consumer.active_ms =
        (int64_t)(reader->type >= RDB_STREAM_7_2 ? read_time(reader) : consumer.seen_ms);
    group_put_consumer(group, &consumer);
    return read_owned(reader, group, consumer.name);
}

/* Releases the pending entries whose ids follow; returns how many they are. */
static uint64_t read_released(struct reader *reader, struct stream_group *group) {
    const uint64_t count = read_count(reader);
    struct stream_pending pending = {0};
    for (uint64_t i = 0; i < count && read_unowned(reader, group, &pending); i++) {
        group_release(group, pending.id, pending.deliveries);
    }
    group_save(group);
    return count;
}

static void read_group(struct reader *reader) {
    struct stream_group group;
    const struct resp_slice name = read_name(reader);
    demand(reader, !group_open(reader->elements, &reader->state, name, &group));
    const struct stream_id last = read_id(reader);
    group_rewind(&group, &last);
    group.entries_read = reader->type == RDB_STREAM_5 ? GROUP_UNKNOWN : (int64_t)read_count(reader);
    group_save(&group);
    uint64_t unowned = read_count(reader);
    for (uint64_t i = 0; i < unowned && spend(reader, name.len); i++) {
        struct stream_pending pending = {.id = read_raw_id(reader)};
        demand(reader, !group_find_pending(&group, pending.id, &pending));
        pending.delivered_ms = read_time(reader) % GROUP_TIMES_END_MS | UNOWNED;
        pending.deliveries = read_count(reader);
        group_put_pending(&group, &pending);
    }
    for (uint64_t count = read_count(reader); count > 0 && spend(reader, name.len); count--) {
        unowned -= read_consumer(reader, &group);
    }
    unowned -= reader->type >= RDB_STREAM_8_8 ? read_released(reader, &group) : 0;
    demand(reader, unowned == 0);
}

/* ---- producers ------------------------------ */

static void read_producer(struct reader *reader, struct stream_producers *producers) {
    struct idmp_record record = {.producer = read_string(reader)};
    for (uint64_t count = read_count(reader); count > 0 && is_fine(reader); count--) {
        record.iid = read_string(reader);
        record.id = read_id(reader);
        /* Its two notes both have the two names, and each is made twice. */
        if (demand(reader, record.producer.len > 0 && record.iid.len > 0) &&
            take(reader, &reader->items, 2) &&
            spend(reader, 4 * (record.producer.len + record.iid.len))) {
            producers_add(producers, 0, &record);
        }
    }
}

/* Nothing is stored for a stream that has never used IDMP, although Redis dumps settings for it. */
static void read_producers(struct reader *reader) {
    struct stream_producers producers;
    (void)producers_open(reader->elements, NULL, &producers);
    const uint64_t duration_s = read_count(reader);
    const uint64_t maxsize = read_count(reader);
    if (!demand(reader, duration_s >= 1 && duration_s <= IDMP_MOST_DURATION_S && maxsize >= 1 &&
                            maxsize <= IDMP_MOST_MAXSIZE)) {
        return;
    }
    producers_configure(&producers,
                        (struct idmp_settings){(uint32_t)duration_s, (uint32_t)maxsize});
    for (uint64_t count = read_count(reader); count > 0 && is_fine(reader); count--) {
        read_producer(reader, &producers);
    }
    const bool has_records = producers.added > 0;
    producers.added = read_count(reader);
    producers.duplicates = read_count(reader);
    if (has_records || producers.added > 0 || producers.generation > 0) {
        producers_save(&producers);
    }
}

static bool skip_two_counts(struct rdb_reader *r) {
    uint64_t first, second;
    return rdb_read_count(r, &first) && rdb_read_count(r, &second);
}

bool rdb_skip_producers(struct rdb_reader *r) {
    uint64_t producers = 0, ids = 0, len;
    bool whole = skip_two_counts(r) && rdb_read_count(r, &producers);
    for (; whole && producers > 0; producers--) {
        whole = rdb_skip_string(r, &len) && rdb_read_count(r, &ids);
        for (; whole && ids > 0; ids--) {
            whole = rdb_skip_string(r, &len) && skip_two_counts(r);
        }
    }
    return whole && skip_two_counts(r);
}

enum rd_err rdb_read_stream(struct rdb_reader *r, uint8_t type, uint64_t max_bytes,
                            uint64_t all_bytes, struct elements *elements) {
    struct reader reader = {.r = r,
                            .type = type,
                            .max_bytes = max_bytes,
                            .room_bytes = MOST_GROWTH * max_bytes,
                            .unpack_bytes = all_bytes,
                            .items = all_bytes / ITEM_BYTES,
                            .elements = elements,
                            .state = stream_state(elements)};
    elements->kind = KIND_STREAM;
    for (uint64_t count = read_count(&reader); count > 0 && is_fine(&reader); count--) {
        read_node(&reader);
    }
    read_state(&reader);
    for (uint64_t count = read_count(&reader); count > 0 && is_fine(&reader); count--) {
        read_group(&reader);
    }
    if (type >= RDB_STREAM_8_6) {
        read_producers(&reader);
    }
    return elements_error(elements) != RD_OK ? elements_error(elements) : reader.err;
}
