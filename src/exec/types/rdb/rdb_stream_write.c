/* Writing a stream in Redis's format. See rdb_stream.h. Nodes have no field names of their own:
 * each entry carries its fields. */
#include "exec/types/rdb/rdb_packed.h"
#include "exec/types/rdb/rdb_stream.h"
#include "replication/values/stream/consumer_index.h"

/* Where Redis begins a new node, by default. */
#define NODE_ENTRIES 100
#define NODE_BYTES 4096

/* Keeps the first error, so that a payload is written without looking and checked once. */
struct pen {
    struct buf *out;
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

static bool is_written(const struct stream_group *group, struct stream_id pending,
                       enum extent extent) {
    return extent != GROUPS_WITHOUT_CLAIMABLE || stream_find(group->elements, pending) == NULL;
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
        uint32_t written = 0;
        for (uint32_t k = own.first; k < own.end; k++) {
            written += is_written(group, consumer_index_at(&index, k).id, extent);
        }
        put_count(pen, written);
        for (uint32_t k = own.first; k < own.end; k++) {
            const struct stream_id id = consumer_index_at(&index, k).id;
            if (is_written(group, id, extent)) {
                put_raw_id(pen, id);
            }
        }
    }
}

static void put_group(struct pen *pen, const struct stream_group *group, enum extent extent) {
    const struct stream_span all = group_pending_from(group, STREAM_NONE);
    struct stream_id due = STREAM_NONE;
    bool behind = group_next_due(group, STREAM_NONE, &due) && stream_id_previous(&due) &&
                  stream_id_compare(due, group->last) < 0;
    put_string(pen, group->name);
    put_id(pen, behind ? due : group->last);
    put_count(pen, (uint64_t)(behind ? GROUP_UNKNOWN : group->entries_read));
    uint32_t written = 0;
    for (uint32_t i = all.first; i < all.end; i++) {
        written += is_written(group, group_pending_at(group, i).id, extent);
    }
    put_count(pen, written);
    for (uint32_t i = all.first; i < all.end; i++) {
        const struct stream_pending pending = group_pending_at(group, i);
        if (is_written(group, pending.id, extent)) {
            put_raw_id(pen, pending.id);
            put_time(pen, pending.delivered_ms);
            put_count(pen, pending.deliveries);
        }
    }
    put_consumers(pen, group, extent);
}

static enum rd_err put_stream(struct elements *elements, enum extent extent, struct buf *out) {
    struct pen pen = {.out = out};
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
    put_count(&pen, state.added);
    put_count(&pen, count);
    for (uint32_t i = 0; i < count; i++) {
        put_group(&pen, &groups[i], extent);
    }
    return elements_error(elements) != RD_OK ? elements_error(elements) : pen.err;
}

enum rd_err rdb_put_stream(struct elements *elements, struct buf *out) {
    return put_stream(elements, ALL, out);
}

enum rd_err rdb_dump_stream_groups(struct elements *elements, bool with_claimable,
                                   struct buf *out) {
    static const uint8_t type = RDB_STREAM_7_0;
    size_t from = buf_len(out);
    enum rd_err err = buf_append(out, &type, 1);
    err = err == RD_OK
              ? put_stream(elements, with_claimable ? GROUPS : GROUPS_WITHOUT_CLAIMABLE, out)
              : err;
    return err == RD_OK ? rdb_close(out, from) : err;
}
