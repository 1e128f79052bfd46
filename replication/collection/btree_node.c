/* Nodes of a B+tree. See btree_node.h.
 *
 * Encoding of a node; numbers of 4 bytes are little-endian, those of 8 bytes big-endian:
 *   its height, 1 byte; the number of its entries, 4 bytes
 *   the index: where each entry ends, counted from the beginning of the first one, 4 bytes
 *   each entry: the length of its key as a varint, the key, the value
 *   XXH3 of all before it, 8 bytes
 * The value of a child:
 *   its count, number and checksum, 8 bytes each; its `bytes`, 4 bytes
 *   the length of its summary, 1 byte; the summary; the mark
 *
 * An entry does not depend on its neighbours, so runs of them are copied without being read. */
#include "replication/collection/btree_node.h"

#include "base/hash.h"
#include "replication/version/codec.h"
#include "replication/version/vector.h"

#define HEADER_BYTES 5
#define OFFSET_BYTES 4
#define CHECKSUM_BYTES 8
#define SPARE_ENTRIES 8
#define SPARE_BYTES 256
#define MOST_COUNT (UINT64_C(1) << 62) /* of entries below a node, so that no sum overflows */

/* Where the fields stand in the value of a child. */
enum {
    AT_COUNT = 0,
    AT_NUMBER = 8,
    AT_CHECKSUM = 16,
    AT_BYTES = 24,
    AT_SUMMARY_LEN = 28,
    AT_SUMMARY
};

static size_t count_below(const struct btree_entry *entries, size_t count, struct resp_slice key) {
    size_t low = 0;
    while (low < count) {
        const size_t middle = low + (count - low) / 2;
        if (resp_slice_compare(entries[middle].key, key) < 0)
            low = middle + 1;
        else
            count = middle;
    }
    return low;
}

const struct btree_entry *btree_entries_within(const struct btree_entry *entries, size_t *count,
                                               struct btree_range range) {
    const size_t end = range.high.len == 0 ? *count : count_below(entries, *count, range.high);
    const size_t first = count_below(entries, end, range.low);
    *count = end - first;
    return *count > 0 ? entries + first : NULL;
}

/* ---- reading --------------------------------------------------------------------------------- */

/* Where the entry at `index` begins, or where all end. */
static inline uint32_t offset_of(const struct btree_node *node, uint32_t index) {
    return index == 0 ? 0 : bytes_get_le32(node->index + (size_t)(index - 1) * OFFSET_BYTES);
}

struct btree_node btree_node_of(struct resp_slice row) {
    const uint32_t count = bytes_get_le32(row.data + 1);
    const uint8_t *index = row.data + HEADER_BYTES;
    return (struct btree_node){.height = row.data[0],
                               .count = count,
                               .index = index,
                               .entries = index + (size_t)count * OFFSET_BYTES};
}

uint64_t btree_node_checksum(struct resp_slice row) {
    return bytes_get_u64(row.data + row.len - CHECKSUM_BYTES);
}

static inline struct btree_entry entry_at(const struct btree_node *node, uint32_t index) {
    const size_t end = offset_of(node, index + 1);
    size_t at = offset_of(node, index);
    uint64_t key_len = 0;
    (void)varint_get(node->entries, end, &at, &key_len);
    return (struct btree_entry){{node->entries + at, key_len},
                                {node->entries + at + key_len, end - at - key_len}};
}

struct btree_entry btree_node_entry(const struct btree_node *node, uint32_t index) {
    assert(index < node->count);
    return entry_at(node, index);
}

/* As resp_slice_compare. Most keys differ in their first bytes, and a call would cost more. */
static inline int compare_keys(struct resp_slice a, struct resp_slice b) {
    size_t at = 0;
    const size_t common = a.len < b.len ? a.len : b.len;
    for (; at + sizeof(uint64_t) <= common; at += sizeof(uint64_t)) {
        const uint64_t left = bytes_get_u64(a.data + at), right = bytes_get_u64(b.data + at);
        if (left != right)
            return left < right ? -1 : 1;
    }
    for (; at < common; at++)
        if (a.data[at] != b.data[at])
            return a.data[at] - b.data[at];
    return (a.len > b.len) - (a.len < b.len);
}

/* How many keys are below `key`, or with `limit` 1 not above it. */
static uint32_t search(const struct btree_node *node, struct resp_slice key, int limit) {
    uint32_t low = 0, high = node->count;
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        if (compare_keys(entry_at(node, middle).key, key) < limit)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

uint32_t btree_node_before(const struct btree_node *node, struct resp_slice key) {
    return search(node, key, 0);
}

uint32_t btree_node_before_end(const struct btree_node *node, struct resp_slice high) {
    return high.len == 0 ? node->count : search(node, high, 0);
}

uint32_t btree_node_child_for(const struct btree_node *node, struct resp_slice key) {
    const uint32_t behind = search(node, key, 1);
    return behind > 0 ? behind - 1 : 0;
}

size_t btree_node_bytes(const struct btree_node *node, uint32_t first, uint32_t end) {
    return offset_of(node, end) - offset_of(node, first) + (size_t)(end - first) * OFFSET_BYTES;
}

uint64_t btree_node_total(const struct btree_node *node, uint32_t first, uint32_t end) {
    if (node->height == 0)
        return end - first;
    uint64_t total = 0;
    for (uint32_t i = first; i < end; i++)
        total += bytes_get_u64(entry_at(node, i).value.data + AT_COUNT);
    return total;
}

struct btree_child btree_child_read(struct resp_slice value) {
    const uint8_t *at = value.data;
    const size_t mark_at = AT_SUMMARY + (size_t)at[AT_SUMMARY_LEN];
    return (struct btree_child){.count = bytes_get_u64(at + AT_COUNT),
                                .number = bytes_get_u64(at + AT_NUMBER),
                                .checksum = bytes_get_u64(at + AT_CHECKSUM),
                                .bytes = bytes_get_le32(at + AT_BYTES),
                                .summary = {at + AT_SUMMARY, at[AT_SUMMARY_LEN]},
                                .mark = {at + mark_at, value.len - mark_at}};
}

struct btree_child btree_node_child(const struct btree_node *node, uint32_t index) {
    assert(node->height > 0 && index < node->count);
    const struct btree_entry entry = entry_at(node, index);
    struct btree_child child = btree_child_read(entry.value);
    child.height = node->height - 1;
    child.range.low = entry.key;
    child.range.high = index + 1 < node->count ? entry_at(node, index + 1).key : node->high;
    return child;
}

struct resp_slice btree_node_summary(const struct btree_node *node, uint32_t index) {
    assert(node->height > 0 && index < node->count);
    const uint8_t *value = entry_at(node, index).value.data;
    return (struct resp_slice){value + AT_SUMMARY, value[AT_SUMMARY_LEN]};
}

/* ---- checking -------------------------------------------------------------------------------- */

bool btree_child_is_valid(struct resp_slice value) {
    if (value.len < AT_SUMMARY || value.data[AT_SUMMARY_LEN] > BTREE_SUMMARY_MAX_BYTES ||
        value.data[AT_SUMMARY_LEN] > value.len - AT_SUMMARY)
        return false;
    const struct btree_child child = btree_child_read(value);
    return child.count <= MOST_COUNT && vector_is_valid(child.mark);
}

/* `len`: of all entries. */
static bool entry_is_valid(const struct btree_node *node, uint32_t index, size_t len) {
    const size_t end = offset_of(node, index + 1);
    size_t at = offset_of(node, index);
    uint64_t key_len;
    if (at >= end || end > len || varint_get(node->entries, end, &at, &key_len) != RD_OK ||
        key_len > end - at)
        return false;
    const struct btree_entry entry = entry_at(node, index);
    if (index > 0 && resp_slice_compare(entry_at(node, index - 1).key, entry.key) >= 0)
        return false;
    if (node->height == 0)
        return true;
    if (!btree_child_is_valid(entry.value))
        return false;
    const struct btree_child child = btree_child_read(entry.value);
    return (child.count == 0) == (child.number == 0);
}

bool btree_leaf_is_readable(struct resp_slice row) {
    if (row.len < HEADER_BYTES + CHECKSUM_BYTES || row.data[0] != 0)
        return false;
    const size_t room = row.len - HEADER_BYTES - CHECKSUM_BYTES;
    if (bytes_get_le32(row.data + 1) > room / OFFSET_BYTES)
        return false;
    const struct btree_node node = btree_node_of(row);
    const size_t len = room - (size_t)node.count * OFFSET_BYTES;
    size_t at = 0;
    for (uint32_t i = 1; i <= node.count; i++) {
        const size_t end = offset_of(&node, i);
        uint64_t key_len = 0;
        if (at >= end || end > len || varint_get(node.entries, end, &at, &key_len) != RD_OK ||
            key_len == 0 || key_len > end - at)
            return false;
        at = end;
    }
    return node.count > 0 && at == len;
}

bool btree_node_is_valid(struct resp_slice row) {
    if (row.len < HEADER_BYTES + CHECKSUM_BYTES ||
        btree_node_checksum(row) != hash_xxh64(row.data, row.len - CHECKSUM_BYTES, 0))
        return false;
    const size_t room = row.len - HEADER_BYTES - CHECKSUM_BYTES;
    if (row.data[0] > BTREE_MOST_HEIGHT || bytes_get_le32(row.data + 1) > room / OFFSET_BYTES)
        return false;
    const struct btree_node node = btree_node_of(row);
    const size_t len = room - (size_t)node.count * OFFSET_BYTES;
    uint64_t total = 0;
    for (uint32_t i = 0; i < node.count; i++) {
        if (!entry_is_valid(&node, i, len))
            return false;
        total += btree_node_total(&node, i, i + 1);
        if (total > MOST_COUNT)
            return false;
    }
    return total > 0 && offset_of(&node, node.count) == len;
}

/* ---- writing --------------------------------------------------------------------------------- */

size_t btree_child_len(const struct btree_child *child) {
    return AT_SUMMARY + child->summary.len + child->mark.len;
}

void btree_child_write(const struct btree_child *child, uint8_t *at) {
    bytes_put_u64(at + AT_COUNT, child->count);
    bytes_put_u64(at + AT_NUMBER, child->number);
    bytes_put_u64(at + AT_CHECKSUM, child->checksum);
    bytes_put_le32(at + AT_BYTES, child->bytes);
    at[AT_SUMMARY_LEN] = (uint8_t)child->summary.len;
    put_bytes(put_bytes(at + AT_SUMMARY, child->summary), child->mark);
}

void btree_draft_free(struct btree_draft *draft) {
    buf_free(&draft->index);
    buf_free(&draft->entries);
    draft->count = 0;
}

struct btree_node btree_draft_node(const struct btree_draft *draft) {
    return (struct btree_node){.height = draft->height,
                               .count = draft->count,
                               .index = buf_data(&draft->index),
                               .entries = buf_data(&draft->entries)};
}

/* Appends room for `count` entries of `len` bytes together, for the caller to fill. */
static enum rd_err extend(struct btree_draft *draft, uint32_t count, size_t len, uint8_t **index,
                          uint8_t **entries) {
    if (len > UINT32_MAX - buf_len(&draft->entries))
        return RD_ETOOBIG;
    enum rd_err err = buf_reserve(&draft->index, (size_t)count * OFFSET_BYTES, index);
    if (err == RD_OK)
        err = buf_reserve(&draft->entries, len, entries);
    if (err != RD_OK)
        return err;
    buf_commit(&draft->index, (size_t)count * OFFSET_BYTES);
    buf_commit(&draft->entries, len);
    draft->count += count;
    return RD_OK;
}

enum rd_err btree_draft_expect(struct btree_draft *draft, const struct btree_node *node) {
    uint8_t *unused = NULL;
    const enum rd_err err =
        buf_reserve(&draft->index, ((size_t)node->count + SPARE_ENTRIES) * OFFSET_BYTES, &unused);
    return err != RD_OK
               ? err
               : buf_reserve(&draft->entries, offset_of(node, node->count) + SPARE_BYTES, &unused);
}

/* Appends an entry, and returns where its value is to be written. */
static enum rd_err add_key(struct btree_draft *draft, struct resp_slice key, size_t value_len,
                           uint8_t **value) {
    uint8_t prefix[VARINT_MAX_BYTES], *index, *at;
    const struct resp_slice length = {prefix, varint_write(prefix, key.len)};
    const enum rd_err err = extend(draft, 1, length.len + key.len + value_len, &index, &at);
    if (err != RD_OK)
        return err;
    bytes_put_le32(index, (uint32_t)buf_len(&draft->entries));
    *value = put_bytes(put_bytes(at, length), key);
    return RD_OK;
}

enum rd_err btree_draft_add(struct btree_draft *draft, const struct btree_entry *entry) {
    uint8_t *value;
    const enum rd_err err = add_key(draft, entry->key, entry->value.len, &value);
    if (err == RD_OK)
        put_bytes(value, entry->value);
    return err;
}

enum rd_err btree_draft_add_child(struct btree_draft *draft, const struct btree_child *child) {
    uint8_t *value;
    const enum rd_err err = add_key(draft, child->range.low, btree_child_len(child), &value);
    if (err == RD_OK)
        btree_child_write(child, value);
    return err;
}

/* Copies the entries first..end-1 and their index to where `before` bytes of others precede. */
static void copy_run(const struct btree_node *node, uint32_t first, uint32_t end, uint32_t before,
                     uint8_t *index, uint8_t *entries) {
    const uint32_t from = offset_of(node, first);
    const uint8_t *ends = node->index + (size_t)first * OFFSET_BYTES;
    const size_t index_len = (size_t)(end - first) * OFFSET_BYTES;
    if (from == before)
        memcpy(index, ends, index_len);
    for (size_t at = 0; from != before && at < index_len; at += OFFSET_BYTES)
        bytes_put_le32(index + at, bytes_get_le32(ends + at) - from + before);
    memcpy(entries, node->entries + from, offset_of(node, end) - from);
}

enum rd_err btree_draft_copy(struct btree_draft *draft, const struct btree_node *node,
                             uint32_t first, uint32_t end) {
    if (first >= end)
        return RD_OK;
    uint8_t *index, *entries;
    const uint32_t before = (uint32_t)buf_len(&draft->entries);
    const enum rd_err err =
        extend(draft, end - first, offset_of(node, end) - offset_of(node, first), &index, &entries);
    if (err == RD_OK)
        copy_run(node, first, end, before, index, entries);
    return err;
}

void btree_draft_pop(struct btree_draft *draft) {
    assert(draft->count > 0);
    const struct btree_node node = btree_draft_node(draft);
    draft->count--;
    buf_truncate(&draft->entries, offset_of(&node, draft->count));
    buf_truncate(&draft->index, (size_t)draft->count * OFFSET_BYTES);
}

size_t btree_node_row_len(const struct btree_node *node, uint32_t first, uint32_t end) {
    return HEADER_BYTES + btree_node_bytes(node, first, end) + CHECKSUM_BYTES;
}

void btree_node_write(const struct btree_node *node, uint32_t first, uint32_t end, uint8_t *row) {
    assert(first < end && end <= node->count);
    const size_t len = HEADER_BYTES + btree_node_bytes(node, first, end);
    uint8_t *index = row + HEADER_BYTES;
    row[0] = (uint8_t)node->height;
    bytes_put_le32(row + 1, end - first);
    copy_run(node, first, end, 0, index, index + (size_t)(end - first) * OFFSET_BYTES);
    bytes_put_u64(row + len, hash_xxh64(row, len, 0));
}

enum rd_err btree_node_encode(const struct btree_node *node, uint32_t first, uint32_t end,
                              struct blob **out) {
    const enum rd_err err = blob_alloc(btree_node_row_len(node, first, end), out);
    if (err == RD_OK)
        btree_node_write(node, first, end, (*out)->bytes);
    return err;
}
