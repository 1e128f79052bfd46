/* The nodes of a B+tree (btree.h): how they are encoded, searched and put together.
 *
 * A node is a sorted list of entries. In an inner node each entry is a child: its key is the lowest
 * of the child's range, and its value describes the child. */
#ifndef RD_REPLICATION_COLLECTION_BTREE_BTREE_NODE_H
#define RD_REPLICATION_COLLECTION_BTREE_BTREE_NODE_H

#include "base/arena.h"
#include "base/blob.h"
#include "replication/version/bytes.h"
#include "replication/version/varint.h"
#include "resp/slice.h"

#define BTREE_MOST_HEIGHT 48
#define BTREE_SUMMARY_MAX_BYTES 96

/* Of the encoding (btree_node.c). */
#define BTREE_HEADER_BYTES 5
#define BTREE_OFFSET_BYTES 4
enum btree_child_field {
    CHILD_AT_COUNT = 0,
    CHILD_AT_NUMBER = 8,
    CHILD_AT_CHECKSUM = 16,
    CHILD_AT_BYTES = 24,
    CHILD_AT_SUMMARY_LEN = 28,
    CHILD_AT_SUMMARY
};

/* The keys from `low` up to, but without, `high`. An empty `high` is behind all keys, so a zeroed
 * range has all of them. The range of one key ends at that key with a zero byte appended. */
struct btree_range {
    struct resp_slice low, high;
};

/* In a node the value lies directly behind the key. */
struct btree_entry {
    struct resp_slice key, value;
};

/* A view of a node, borrowed from its row. Zeroed: a leaf without entries. */
struct btree_node {
    uint32_t height; /* 0: a leaf */
    uint32_t count;
    const uint8_t *index, *entries;
    struct resp_slice high; /* where its range ends, if it was reached from the root */
    struct blob *row;       /* NULL of the root */
};

/* A subtree, as its parent knows it. Borrowed likewise. */
struct btree_child {
    struct btree_range range;
    uint32_t height;
    uint64_t count;            /* of the entries in its leaves. 0: it has no row */
    uint64_t number, checksum; /* of its row; the number of the root is 0 */
    uint32_t bytes;            /* btree_node_bytes of all its entries */
    struct resp_slice summary, mark;
};

/* ---- ranges ---------------------------------------------------------------------------------- */

/* True if `key` is below the end of a range. */
static inline bool btree_is_below(struct resp_slice key, struct resp_slice high) {
    return high.len == 0 || resp_slice_compare(key, high) < 0;
}

/* True if a range that ends at `high` ends no later than one that ends at `other`. */
static inline bool btree_ends_by(struct resp_slice high, struct resp_slice other) {
    return other.len == 0 || (high.len > 0 && resp_slice_compare(high, other) <= 0);
}

/* True if `outer` has all keys of `inner`. */
static inline bool btree_range_contains(struct btree_range outer, struct btree_range inner) {
    return resp_slice_compare(outer.low, inner.low) <= 0 && btree_ends_by(inner.high, outer.high);
}

/* The keys that two overlapping ranges share. */
static inline struct btree_range btree_range_overlap(struct btree_range a, struct btree_range b) {
    return (struct btree_range){resp_slice_compare(a.low, b.low) > 0 ? a.low : b.low,
                                btree_ends_by(a.high, b.high) ? a.high : b.high};
}

/* Narrows `*count` sorted entries to those within `range`, and returns the first of these. */
const struct btree_entry *btree_entries_within(const struct btree_entry *entries, size_t *count,
                                               struct btree_range range);

/* ---- reading --------------------------------------------------------------------------------- */

/* True if these bytes, which may come from anywhere, are a node with the right checksum. */
bool btree_node_is_valid(struct resp_slice row);

/* True if they are a leaf whose entries lie within them. Order and checksum are not looked at. */
bool btree_leaf_is_readable(struct resp_slice row);

/* The view of a valid row. */
static inline struct btree_node btree_node_of(struct resp_slice row) {
    const uint32_t count = bytes_get_le32(row.data + 1);
    const uint8_t *index = row.data + BTREE_HEADER_BYTES;
    return (struct btree_node){.height = row.data[0],
                               .count = count,
                               .index = index,
                               .entries = index + (size_t)count * BTREE_OFFSET_BYTES};
}

/* Its checksum. */
static inline uint64_t btree_node_checksum(struct resp_slice row) {
    return bytes_get_u64(row.data + row.len - sizeof(uint64_t));
}

/* Where the entry at `index` begins, or where all end. */
static inline uint32_t btree_node_offset(const struct btree_node *node, uint32_t index) {
    return index == 0 ? 0 : bytes_get_le32(node->index + (size_t)(index - 1) * BTREE_OFFSET_BYTES);
}

/* The entry at `index` < node->count. */
CODEC_INLINE struct btree_entry btree_node_entry(const struct btree_node *node, uint32_t index) {
    assert(index < node->count);
    const uint8_t *at = node->entries + btree_node_offset(node, index);
    const uint8_t *end =
        node->entries + bytes_get_le32(node->index + (size_t)index * BTREE_OFFSET_BYTES);
    const struct varint key_len = __builtin_expect(*at < 0x80, 1)
                                      ? (struct varint){*at, 1}
                                      : varint_first(at, (size_t)(end - at));
    at += key_len.len;
    return (struct btree_entry){{at, key_len.value},
                                {at + key_len.value, (size_t)(end - at) - key_len.value}};
}

/* How many entries have a key below `key`, and whether the next one has that key. */
struct btree_position {
    uint32_t index;
    bool is_there;
};

/* Searches the node for `key`. */
struct btree_position btree_node_find(const struct btree_node *node, struct resp_slice key);

/* How many entries have a key below `key`; and how many are below the end of a range. */
uint32_t btree_node_before(const struct btree_node *node, struct resp_slice key);
uint32_t btree_node_before_end(const struct btree_node *node, struct resp_slice high);

/* How many bytes the entries first..end-1 take, with their index. */
size_t btree_node_bytes(const struct btree_node *node, uint32_t first, uint32_t end);

/* How many entries the leaves have that are below the entries first..end-1, or are these. */
uint64_t btree_node_total(const struct btree_node *node, uint32_t first, uint32_t end);

/* Of an inner node: the index of the child whose range has `key`; the first one for lower keys. */
uint32_t btree_node_child_for(const struct btree_node *node, struct resp_slice key);

/* Likewise: the child at `index` < node->count. */
struct btree_child btree_node_child(const struct btree_node *node, uint32_t index);

/* Likewise: only its summary. */
struct resp_slice btree_node_summary(const struct btree_node *node, uint32_t index);

/* The description of a child, which is all but its range and height: whether any bytes are one,
 * what a valid one says, how long it is, and how it is written. */
bool btree_child_is_valid(struct resp_slice value);
CODEC_INLINE struct btree_child btree_child_read(struct resp_slice value) {
    const uint8_t *at = value.data;
    const size_t mark_at = CHILD_AT_SUMMARY + (size_t)at[CHILD_AT_SUMMARY_LEN];
    return (struct btree_child){.count = bytes_get_u64(at + CHILD_AT_COUNT),
                                .number = bytes_get_u64(at + CHILD_AT_NUMBER),
                                .checksum = bytes_get_u64(at + CHILD_AT_CHECKSUM),
                                .bytes = bytes_get_le32(at + CHILD_AT_BYTES),
                                .summary = {at + CHILD_AT_SUMMARY, at[CHILD_AT_SUMMARY_LEN]},
                                .mark = {at + mark_at, value.len - mark_at}};
}
static inline size_t btree_child_len(const struct btree_child *child) {
    return CHILD_AT_SUMMARY + child->summary.len + child->mark.len;
}
void btree_child_write(const struct btree_child *child, uint8_t *at);

/* ---- writing --------------------------------------------------------------------------------- */

/* Puts `count` entries in the place of `gone` ones of a node, from `first` on. */
struct btree_cut {
    uint32_t first, gone;
    const struct btree_entry *entries; /* borrowed */
    size_t count;
    size_t gone_bytes, bytes; /* of the entries that go and come, without their index */
};

/* A node as the changes to an older one, which may be empty. Nothing is copied until it is written,
 * and its summary and its patch follow from the cuts. All is borrowed. */
struct btree_splice {
    struct btree_node old;
    struct btree_cut *cuts; /* in their order; they lie in an arena */
    size_t cut_count;
    uint64_t count, bytes, total; /* of the result, as btree_node_bytes and _total have them */
};

/* Begins a splice whose `old` is set, and has `total` entries in its leaves. */
void btree_splice_begin(struct btree_splice *splice, uint64_t total);

/* Adds a cut behind the others. Error: RD_ENOMEM. */
enum rd_err btree_splice_cut(struct arena *arena, struct btree_splice *splice, uint32_t first,
                             uint32_t gone, const struct btree_entry *entries, size_t count);

/* Lists all entries of the result. NULL: no memory. */
struct btree_entry *btree_splice_list(struct arena *arena, const struct btree_splice *splice);

/* What btree_node_bytes counts of one entry. */
size_t btree_entry_bytes(const struct btree_entry *entry);

/* How long the row is; and writes it, of one entry at least, and less than 4 GB. */
size_t btree_splice_row_len(const struct btree_splice *splice);
void btree_splice_write(const struct btree_splice *splice, uint8_t *row);

/* Takes a patch (patch_steps.h) to the end of the entries of `old`, and of the `row` that was
 * written of the splice. The walk is before both nodes. */
struct patch_walk;
void btree_splice_walk(const struct btree_splice *splice, const uint8_t *row,
                       struct patch_walk *out);

/* The patch from `old.row` to `row`, a new reference. NULL: it does not pay, or no memory. */
struct blob *btree_splice_patch(const struct btree_splice *splice, const struct blob *row);

/* True if a range ends at its first key with a zero byte appended. */
static inline bool range_is_one_key(struct resp_slice low, struct resp_slice high) {
    return high.len == low.len + 1 && high.data[low.len] == 0 &&
           (low.data == high.data ||
            resp_slice_equal(low, (struct resp_slice){high.data, low.len}));
}

#endif
