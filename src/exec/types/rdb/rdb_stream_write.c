/* Writing a stream in Redis's format. See rdb_stream.h. Nodes have no field names of their own:
 * each entry carries its fields. */
#include "base/bounds.h"
#include "exec/types/rdb/rdb_packed.h"
#include "exec/types/rdb/rdb_stream.h"
#include "replication/values/stream/consumer_index.h"
#include "replication/values/stream/stream_producers.h"

/* Where Redis begins a new node, by default. */
#define NODE_ENTRIES 100
#define NODE_BYTES 4096

/* Keeps the first error, so that a payload is written without looking and checked once. */
struct pen {
    struct buf *out;
    uint8_t type; /* of the payload */
    enum rd_err err;
};

static void note(struct pen *pen, enum rd_err err) {
    pen->err = pen->err != RD_OK ? pen->err : err;
}

static void put_count(struct pen *pen, uint64_t count) {
    note(pen, rdb_put_count(pen->out, count));
}

static void put_string(struct pen *pen, struct resp_slice string) {
    note(pen, rdb_put_string(pen->out, string.data, string.len));
}

static void put_id(struct pen *pen, struct stream_id id) {
    put_count(pen, id.ms);
    put_count(pen, id.seq);
}

static void put_raw_id(struct pen *pen, struct stream_id id) {
    uint8_t bytes[STREAM_ID_BYTES];
    stream_id_put(bytes, id);
    note(pen, buf_append(pen->out, bytes, sizeof bytes));
}

static void put_time(struct pen *pen, uint64_t ms) {
    uint8_t bytes[8];
    rdb_put_le(bytes, ms, sizeof bytes);
    note(pen, buf_append(pen->out, bytes, sizeof bytes));
}

/* ---- entries ------------------------------ */

/* The index behind the last entry of the node that begins at `first`. */
static uint32_t node_end(const struct elements *elements, uint32_t first) {
    uint32_t end = first;
    for (size_t bytes = 0;
         end < elements_count(elements) && end - first < NODE_ENTRIES && bytes < NODE_BYTES;) {
        bytes += elements_at(elements, end++)->value.len;
    }
    return end;
}

/* False: the entry is damaged. */
static bool pack_entry(struct rdb_listpack *pack, const struct elements *elements, uint32_t index,
                       struct stream_id base) {
    const struct stream_id id = stream_id_at(elements, index);
    struct stream_strings strings;
    struct resp_slice string;
    if (!stream_strings_open(elements_at(elements, index)->value, &strings)) {
        return false;
    }
    uint64_t count = strings.left;
    rdb_listpack_number(pack, 0);
    rdb_listpack_number(pack, id.ms - base.ms);
    rdb_listpack_number(pack, id.seq - base.seq);
    rdb_listpack_number(pack, count / 2);
    while (stream_strings_next(&strings, &string)) {
        rdb_listpack_string(pack, string);
    }
    rdb_listpack_number(pack, 4 + count);
    return true;
}

static void put_node(struct pen *pen, const struct elements *elements, struct stream_span node) {
    const struct stream_id base = stream_id_at(elements, node.first);
    struct rdb_listpack pack = {0};
    rdb_listpack_number(&pack, node.end - node.first);
    for (int i = 0; i < 3; i++) { /* none deleted, no names, the end of the names */
        rdb_listpack_number(&pack, 0);
    }
    for (uint32_t i = node.first; i < node.end; i++) {
        note(pen, pack_entry(&pack, elements, i, base) ? RD_OK : RD_ECORRUPT);
    }
    put_count(pen, STREAM_ID_BYTES);
    put_raw_id(pen, base);
    note(pen, rdb_listpack_end(&pack, pen->out));
}

static void put_entries(struct pen *pen, const struct elements *elements) {
    uint32_t count = elements_count(elements), nodes = 0;
    for (uint32_t i = stream_first(elements); i < count; i = node_end(elements, i)) {
        nodes++;
    }
    put_count(pen, nodes);
    for (uint32_t i = stream_first(elements); i < count; i = node_end(elements, i)) {
        put_node(pen, elements, (struct stream_span){i, node_end(elements, i)});
    }
}

/* ---- groups ------------------------------ */

enum extent { ALL, GROUPS, GROUPS_WITHOUT_CLAIMABLE };

static bool is_written(const struct stream_group *group, struct stream_pending pending,
                       enum extent extent) {
    return extent != GROUPS_WITHOUT_CLAIMABLE || pending.release != 0 ||
           stream_find(group->elements, pending.id) == NULL;
}

static void put_released(struct pen *pen, const struct stream_group *group) {
    uint32_t count;
    const struct stream_pending *released = group_claimable(group, 0, &count);
    put_count(pen, count);
    for (uint32_t i = 0; i < count; i++) {
        put_raw_id(pen, released[i].id);
    }
}

static void put_consumers(struct pen *pen, const struct stream_group *group, enum extent extent) {
    struct consumer_index index;
    uint32_t count;
    consumer_index_open(group, &index);
    const struct stream_consumer *consumers = consumer_index_list(&index, &count);
    put_count(pen, count);
    for (uint32_t i = 0; i < count; i++) {
        const struct stream_span own = consumer_index_find(&index, consumers[i].name, STREAM_NONE);
        put_string(pen, consumers[i].name);
        put_time(pen, consumers[i].seen_ms);
        if (pen->type >= RDB_STREAM_7_2) {
            put_time(pen, (uint64_t)consumers[i].active_ms);
        }
        uint32_t written = 0;
        for (uint32_t k = own.first; k < own.end; k++) {
            written += is_written(group, consumer_index_at(&index, k), extent);
        }
        put_count(pen, written);
        for (uint32_t k = own.first; k < own.end; k++) {
            const struct stream_pending pending = consumer_index_at(&index, k);
            if (is_written(group, pending, extent)) {
                put_raw_id(pen, pending.id);
            }
        }
    }
}

/* Redis refuses a stream that has more entries than were added, or a group that has read more. */
static uint64_t count_added(const struct elements *elements, const struct stream_state *state) {
    return most(state->added, stream_length(elements));
}

static uint64_t count_read(const struct stream_group *group) {
    const uint64_t read = (uint64_t)group->entries_read;
    return group->entries_read == GROUP_UNKNOWN
               ? read
               : least(read, count_added(group->elements, group->state));
}

static void put_group(struct pen *pen, const struct stream_group *group, enum extent extent) {
    const struct stream_span all = group_pending_from(group, STREAM_NONE);
    struct stream_id due = STREAM_NONE;
    bool behind = group_next_due(group, STREAM_NONE, &due) && stream_id_previous(&due) &&
                  stream_id_compare(due, group->last) < 0;
    put_string(pen, group->name);
    put_id(pen, behind ? due : group->last);
    put_count(pen, behind ? (uint64_t)GROUP_UNKNOWN : count_read(group));
    uint32_t written = 0;
    for (uint32_t i = all.first; i < all.end; i++) {
        written += is_written(group, group_pending_at(group, i), extent);
    }
    put_count(pen, written);
    for (uint32_t i = all.first; i < all.end; i++) {
        const struct stream_pending pending = group_pending_at(group, i);
        if (is_written(group, pending, extent)) {
            put_raw_id(pen, pending.id);
            put_time(pen, pending.delivered_ms);
            put_count(pen, pending.deliveries);
        }
    }
    put_consumers(pen, group, extent);
    if (pen->type >= RDB_STREAM_8_8) {
        put_released(pen, group);
    }
}

/* ---- producers ------------------------------ */

/* The index behind the records of the producer whose first one is at `first`. */
static uint32_t producer_end(const struct stream_producers *producers, uint32_t first) {
    const struct resp_slice name = producers_record_at(producers, first).producer;
    const uint32_t end = producers_records_of(producers, name).end;
    return end > first ? end : first + 1;
}

/* After a partition an iid may have two records, of which Redis takes only one. */
static bool holds(const struct stream_producers *producers, uint32_t index) {
    const struct idmp_record record = producers_record_at(producers, index);
    struct idmp_record found = record;
    return producers_find(producers, 0, &found) && stream_id_compare(found.id, record.id) == 0;
}

static void put_producer(struct pen *pen, const struct stream_producers *producers,
                         struct stream_span records) {
    uint32_t count = 0;
    for (uint32_t i = records.first; i < records.end; i++) {
        count += holds(producers, i);
    }
    put_string(pen, producers_record_at(producers, records.first).producer);
    put_count(pen, count);
    for (uint32_t i = records.first; i < records.end; i++) {
        if (holds(producers, i)) {
            const struct idmp_record record = producers_record_at(producers, i);
            put_string(pen, record.iid);
            put_id(pen, record.id);
        }
    }
}

static void put_producers(struct pen *pen, struct elements *elements) {
    struct stream_producers producers;
    (void)producers_open(elements, NULL, &producers);
    const struct stream_span all = producers_records(&producers);
    uint32_t count = 0;
    for (uint32_t i = all.first; i < all.end; i = producer_end(&producers, i)) {
        count++;
    }
    put_count(pen, producers.settings.duration_s);
    put_count(pen, producers.settings.maxsize);
    put_count(pen, count);
    for (uint32_t i = all.first; i < all.end; i = producer_end(&producers, i)) {
        put_producer(pen, &producers, (struct stream_span){i, producer_end(&producers, i)});
    }
    put_count(pen, producers.added);
    put_count(pen, producers.duplicates);
}

/* ---- the payload ------------------------------ */

uint8_t rdb_stream_type(struct elements *elements) {
    const struct stream_state state = stream_state(elements);
    struct stream_producers producers;
    uint32_t count;
    const struct stream_group *groups = group_list(elements, &state, &count);
    for (uint32_t i = 0; i < count; i++) {
        struct consumer_index index;
        consumer_index_open(&groups[i], &index);
        if (index.released_count > 0) {
            return RDB_STREAM_8_8;
        }
    }
    return producers_open(elements, NULL, &producers) ? RDB_STREAM_8_6 : RDB_STREAM_7_0;
}

static unsigned version_of(uint8_t type) {
    return type == RDB_STREAM_8_8   ? RDB_VERSION_8_8
           : type == RDB_STREAM_8_6 ? RDB_VERSION_8_6
                                    : RDB_VERSION_WRITTEN;
}

static enum rd_err dump(struct elements *elements, enum extent extent, struct buf *out) {
    const size_t from = buf_len(out);
    struct pen pen = {.out = out, .type = rdb_stream_type(elements)};
    note(&pen, buf_append(out, &pen.type, 1));
    const struct stream_state state = stream_state(elements);
    uint32_t count;
    const struct stream_group *groups = group_list(elements, &state, &count);
    if (extent == ALL) {
        put_entries(&pen, elements);
        put_count(&pen, stream_length(elements));
        put_id(&pen, state.last);
        put_id(&pen, stream_oldest(elements));
        put_id(&pen, state.deleted);
    } else {
        for (int i = 0; i < 8; i++) { /* nodes, length, and those three ids */
            put_count(&pen, 0);
        }
    }
    put_count(&pen, count_added(elements, &state));
    put_count(&pen, count);
    for (uint32_t i = 0; i < count; i++) {
        put_group(&pen, &groups[i], extent);
    }
    if (pen.type >= RDB_STREAM_8_6) {
        put_producers(&pen, elements);
    }
    const enum rd_err err = elements_error(elements) != RD_OK ? elements_error(elements) : pen.err;
    return err == RD_OK ? rdb_close_as(out, from, version_of(pen.type)) : err;
}

enum rd_err rdb_dump_stream(struct elements *elements, struct buf *out) {
    return dump(elements, ALL, out);
}

enum rd_err rdb_dump_stream_groups(struct elements *elements, bool with_claimable,
                                   struct buf *out) {
    return dump(elements, with_claimable ? GROUPS : GROUPS_WITHOUT_CLAIMABLE, out);
}
