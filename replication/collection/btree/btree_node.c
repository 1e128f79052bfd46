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
#include "replication/collection/btree/btree_node.h"

#include "base/bounds.h"
#include "base/hash.h"
#include "replication/collection/btree/arena_array.h"
#include "replication/version/patch_steps.h"
#include "replication/version/vector.h"

#define CHECKSUM_BYTES 8
#define MOST_COUNT (UINT64_C(1) << 62) /* of entries below a node, so that no sum overflows */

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
    const size_t first = range.low.len == 0 ? 0 : count_below(entries, end, range.low);
    *count = end - first;
    return *count > 0 ? entries + first : NULL;
}

/* ---- reading --------------------------------------------------------------------------------- */

static inline struct resp_slice key_at(const struct btree_node *node, uint32_t index) {
    const uint8_t *at = node->entries + btree_node_offset(node, index);
    return __builtin_expect(*at < 0x80, 1) ? (struct resp_slice){at + 1, *at}
                                           : btree_node_entry(node, index).key;
}

/* Most keys differ in their first word, and a call would cost more. */
struct btree_position btree_node_find(const struct btree_node *node, struct resp_slice key) {
    const uint64_t first = key.len >= sizeof first ? bytes_get_u64(key.data) : 0;
    uint32_t low = 0, high = node->count;
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        const struct resp_slice other = key_at(node, middle);
        if (other.len >= sizeof first && first != 0 && bytes_get_u64(other.data) != first) {
            if (bytes_get_u64(other.data) < first)
                low = middle + 1;
            else
                high = middle;
            continue;
        }
        const int order = resp_slice_compare(other, key);
        if (order == 0)
            return (struct btree_position){middle, true};
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return (struct btree_position){low, false};
}

uint32_t btree_node_before(const struct btree_node *node, struct resp_slice key) {
    return btree_node_find(node, key).index;
}

uint32_t btree_node_before_end(const struct btree_node *node, struct resp_slice high) {
    return high.len == 0 ? node->count : btree_node_before(node, high);
}

uint32_t btree_node_child_for(const struct btree_node *node, struct resp_slice key) {
    const struct btree_position position = btree_node_find(node, key);
    return position.index - (!position.is_there && position.index > 0);
}

size_t btree_node_bytes(const struct btree_node *node, uint32_t first, uint32_t end) {
    return btree_node_offset(node, end) - btree_node_offset(node, first) +
           (size_t)(end - first) * BTREE_OFFSET_BYTES;
}

uint64_t btree_node_total(const struct btree_node *node, uint32_t first, uint32_t end) {
    if (node->height == 0)
        return end - first;
    uint64_t total = 0;
    for (uint32_t i = first; i < end; i++) {
        const struct resp_slice key = key_at(node, i);
        total += bytes_get_u64(key.data + key.len + CHILD_AT_COUNT);
    }
    return total;
}

struct btree_child btree_node_child(const struct btree_node *node, uint32_t index) {
    assert(node->height > 0 && index < node->count);
    const struct btree_entry entry = btree_node_entry(node, index);
    struct btree_child child = btree_child_read(entry.value);
    child.height = node->height - 1;
    child.range.low = entry.key;
    child.range.high = index + 1 < node->count ? key_at(node, index + 1) : node->high;
    return child;
}

struct resp_slice btree_node_summary(const struct btree_node *node, uint32_t index) {
    assert(node->height > 0 && index < node->count);
    const uint8_t *value = btree_node_entry(node, index).value.data;
    return (struct resp_slice){value + CHILD_AT_SUMMARY, value[CHILD_AT_SUMMARY_LEN]};
}

/* ---- checking -------------------------------------------------------------------------------- */

bool btree_child_is_valid(struct resp_slice value) {
    if (value.len < CHILD_AT_SUMMARY ||
        value.data[CHILD_AT_SUMMARY_LEN] > BTREE_SUMMARY_MAX_BYTES ||
        value.data[CHILD_AT_SUMMARY_LEN] > value.len - CHILD_AT_SUMMARY)
        return false;
    const struct btree_child child = btree_child_read(value);
    return child.count <= MOST_COUNT && vector_is_valid(child.mark);
}

/* `len`: of all entries. */
static bool entry_is_valid(const struct btree_node *node, uint32_t index, size_t len) {
    const size_t end = btree_node_offset(node, index + 1);
    size_t at = btree_node_offset(node, index);
    uint64_t key_len;
    if (at >= end || end > len || varint_get(node->entries, end, &at, &key_len) != RD_OK ||
        key_len > end - at)
        return false;
    const struct btree_entry entry = btree_node_entry(node, index);
    if (index > 0 && resp_slice_compare(btree_node_entry(node, index - 1).key, entry.key) >= 0)
        return false;
    if (node->height == 0)
        return true;
    if (!btree_child_is_valid(entry.value))
        return false;
    const struct btree_child child = btree_child_read(entry.value);
    return (child.count == 0) == (child.number == 0);
}

__attribute__((noinline, cold)) static bool has_long_key(struct resp_slice entry) {
    struct resp_slice key;
    return take_string(&entry, &key);
}

bool btree_leaf_is_readable(struct resp_slice row) {
    if (row.len < BTREE_HEADER_BYTES + CHECKSUM_BYTES || row.data[0] != 0)
        return false;
    const size_t room = row.len - BTREE_HEADER_BYTES - CHECKSUM_BYTES;
    if (bytes_get_le32(row.data + 1) > room / BTREE_OFFSET_BYTES)
        return false;
    const struct btree_node node = btree_node_of(row);
    const size_t len = room - (size_t)node.count * BTREE_OFFSET_BYTES;
    size_t at = 0;
    for (const uint8_t *offset = node.index; offset < node.entries; offset += BTREE_OFFSET_BYTES) {
        const size_t end = bytes_get_le32(offset);
        if (at >= end || end > len)
            return false;
        const size_t key_len = node.entries[at];
        if (key_len < 0x80 ? key_len == 0 || key_len >= end - at
                           : !has_long_key((struct resp_slice){node.entries + at, end - at}))
            return false;
        at = end;
    }
    return node.count > 0 && at == len;
}

bool btree_node_is_valid(struct resp_slice row) {
    if (row.len < BTREE_HEADER_BYTES + CHECKSUM_BYTES ||
        btree_node_checksum(row) != hash_xxh64(row.data, row.len - CHECKSUM_BYTES, 0))
        return false;
    const size_t room = row.len - BTREE_HEADER_BYTES - CHECKSUM_BYTES;
    if (row.data[0] > BTREE_MOST_HEIGHT || bytes_get_le32(row.data + 1) > room / BTREE_OFFSET_BYTES)
        return false;
    const struct btree_node node = btree_node_of(row);
    const size_t len = room - (size_t)node.count * BTREE_OFFSET_BYTES;
    uint64_t total = 0;
    for (uint32_t i = 0; i < node.count; i++) {
        if (!entry_is_valid(&node, i, len))
            return false;
        total += btree_node_total(&node, i, i + 1);
        if (total > MOST_COUNT)
            return false;
    }
    return total > 0 && btree_node_offset(&node, node.count) == len;
}

/* ---- writing --------------------------------------------------------------------------------- */

void btree_child_write(const struct btree_child *child, uint8_t *at) {
    bytes_put_u64(at + CHILD_AT_COUNT, child->count);
    bytes_put_u64(at + CHILD_AT_NUMBER, child->number);
    bytes_put_u64(at + CHILD_AT_CHECKSUM, child->checksum);
    bytes_put_le32(at + CHILD_AT_BYTES, child->bytes);
    at[CHILD_AT_SUMMARY_LEN] = (uint8_t)child->summary.len;
    put_bytes(put_bytes(at + CHILD_AT_SUMMARY, child->summary), child->mark);
}

static inline size_t entry_len(const struct btree_entry *entry) {
    return varint_len(entry->key.len) + entry->key.len + entry->value.len;
}

size_t btree_entry_bytes(const struct btree_entry *entry) {
    return BTREE_OFFSET_BYTES + entry_len(entry);
}

void btree_splice_begin(struct btree_splice *splice, uint64_t total) {
    splice->cuts = NULL;
    splice->cut_count = 0;
    splice->count = splice->old.count;
    splice->bytes = btree_node_bytes(&splice->old, 0, splice->old.count);
    splice->total = total;
}

enum rd_err btree_splice_cut(struct arena *arena, struct btree_splice *splice, uint32_t first,
                             uint32_t gone, const struct btree_entry *entries, size_t count) {
    const struct btree_node *old = &splice->old;
    size_t bytes = 0;
    if (gone == 0 && count == 0)
        return RD_OK;
    splice->cuts = array_with_room(arena, splice->cuts, splice->cut_count, sizeof *splice->cuts);
    if (splice->cuts == NULL)
        return RD_ENOMEM;
    for (size_t i = 0; i < count; i++) {
        bytes += entry_len(&entries[i]);
        splice->total +=
            old->height > 0 ? bytes_get_u64(entries[i].value.data + CHILD_AT_COUNT) : 1;
    }
    const size_t gone_bytes = btree_node_offset(old, first + gone) - btree_node_offset(old, first);
    splice->cuts[splice->cut_count++] =
        (struct btree_cut){first, gone, entries, count, gone_bytes, bytes};
    splice->total -= btree_node_total(old, first, first + gone);
    splice->count += count - gone;
    splice->bytes += bytes - gone_bytes + (count - gone) * BTREE_OFFSET_BYTES;
    return RD_OK;
}

/* Where the entries end that are kept in front of cut `i`, or behind the last one. */
static inline uint32_t kept_end(const struct btree_splice *splice, size_t i) {
    return i < splice->cut_count ? splice->cuts[i].first : splice->old.count;
}

struct btree_entry *btree_splice_list(struct arena *arena, const struct btree_splice *splice) {
    struct btree_entry *all = arena_alloc(arena, splice->count * sizeof *all), *to = all;
    uint32_t at = 0;
    for (size_t i = 0; all != NULL; i++) {
        for (; at < kept_end(splice, i); at++)
            *to++ = btree_node_entry(&splice->old, at);
        if (i == splice->cut_count)
            break;
        for (size_t k = 0; k < splice->cuts[i].count; k++)
            *to++ = splice->cuts[i].entries[k];
        at += splice->cuts[i].gone;
    }
    return all;
}

size_t btree_splice_row_len(const struct btree_splice *splice) {
    return BTREE_HEADER_BYTES + splice->bytes + CHECKSUM_BYTES;
}

void btree_splice_write(const struct btree_splice *splice, uint8_t *row) {
    const struct btree_node *old = &splice->old;
    uint8_t *index = row + BTREE_HEADER_BYTES;
    uint8_t *const entries = index + splice->count * BTREE_OFFSET_BYTES, *to = entries;
    uint32_t at = 0;
    assert(splice->count > 0 && splice->bytes <= UINT32_MAX);
    row[0] = (uint8_t)old->height;
    bytes_put_le32(row + 1, (uint32_t)splice->count);
    for (size_t i = 0;; i++) {
        const uint32_t end = kept_end(splice, i);
        if (at < end) {
            const uint32_t from = btree_node_offset(old, at);
            index = put_shifted(index, old->index + (size_t)at * BTREE_OFFSET_BYTES,
                                (size_t)(end - at) * BTREE_OFFSET_BYTES,
                                (uint32_t)(to - entries) - from);
            to = put_bytes(
                to, (struct resp_slice){old->entries + from, btree_node_offset(old, end) - from});
        }
        if (i == splice->cut_count)
            break;
        const struct btree_cut *cut = &splice->cuts[i];
        for (size_t k = 0; k < cut->count; k++, index += BTREE_OFFSET_BYTES) {
            to = put_bytes(put_string(to, cut->entries[k].key), cut->entries[k].value);
            bytes_put_le32(index, (uint32_t)(to - entries));
        }
        at = end + cut->gone;
    }
    bytes_put_u64(to, hash_xxh64(row, (size_t)(to - row), 0));
}

/* Offsets that have not moved are kept together with the entries behind them. */
void btree_splice_walk(const struct btree_splice *splice, const uint8_t *row,
                       struct patch_walk *out) {
    const struct btree_node old = splice->old;
    const struct btree_cut *const cuts = splice->cuts;
    const struct btree_cut *const end = splice->cut_count > 0 ? cuts + splice->cut_count : cuts;
    struct patch_walk walk = *out;
    uint32_t at = 0, more = 0;
    replace(&walk, (size_t)(old.index - walk.old), (size_t)(row + BTREE_HEADER_BYTES - walk.now));
    for (const struct btree_cut *cut = cuts; cut < end; cut++) {
        const bool is_one_for_one = cut->gone == 1 && cut->count == 1;
        if (is_one_for_one && cut->bytes == cut->gone_bytes)
            continue;
        shift(&walk, (size_t)(cut->first - at) * BTREE_OFFSET_BYTES, more);
        if (!is_one_for_one)
            replace(&walk, (size_t)cut->gone * BTREE_OFFSET_BYTES, cut->count * BTREE_OFFSET_BYTES);
        more += (uint32_t)(cut->bytes - cut->gone_bytes);
        at = cut->first + (is_one_for_one ? 0 : cut->gone);
    }
    if (more != 0)
        shift(&walk, (size_t)(old.count - at) * BTREE_OFFSET_BYTES, more);
    for (const struct btree_cut *cut = cuts; cut < end; cut++) {
        const size_t kept = (size_t)(old.entries + btree_node_offset(&old, cut->first) - walk.old);
        const size_t limit = least(cut->gone_bytes, cut->bytes), word = sizeof(uint64_t);
        size_t common = 0;
        while (common + word <= limit &&
               memcmp(walk.old + kept + common, walk.now + kept + common, word) == 0)
            common += word;
        keep(&walk, kept + common);
        replace_front(&walk, cut->gone_bytes - common, cut->bytes - common);
    }
    keep(&walk, (size_t)(old.entries + btree_node_offset(&old, old.count) - walk.old));
    *out = walk;
}

struct blob *btree_splice_patch(const struct btree_splice *splice, const struct blob *row) {
    uint8_t steps[PATCH_ROOM_BYTES];
    if (splice->old.row == NULL || row->len < ROW_PATCH_LEAST_BYTES)
        return NULL;
    struct patch_walk walk =
        walk_begin(splice->old.row, row, steps, least(row->len / 2, sizeof steps));
    btree_splice_walk(splice, row->bytes, &walk);
    return walk_end(&walk, splice->old.row, row, steps);
}
