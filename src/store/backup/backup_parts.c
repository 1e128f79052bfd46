/* Sums and unchanged ranges of large leaves; see backup_parts.h. */
#include "store/backup/backup_parts.h"

#include "store/fine_leaves.h"

#define HEAD_BYTES 8

/* ---- the tool's sums ------------------------------------------------------------------------- */

struct summed_row {
    uint64_t place, share;
};

static struct summed_row row_at(const struct backup_sums *sums, size_t i) {
    struct summed_row row;
    memcpy(&row, buf_data(&sums->rows) + i * sizeof row, sizeof row);
    return row;
}

/* The leaf is taken for a little larger than it is, since it may have fewer rows than the others of
 * its slot. So its parts are as fine as the node's. */
static enum rd_err sum_up_leaf(struct backup_sums *sums) {
    const size_t rows = buf_len(&sums->rows) / sizeof(struct summed_row);
    const size_t parts =
        ((size_t)1 << fine_leaves_bits((rows + rows / 8) * STORE_LEAVES_PER_SLOT)) /
        STORE_LEAVES_PER_SLOT;
    uint8_t *to = NULL;
    const enum rd_err err =
        parts > 0 ? buf_reserve(&sums->leaves, HEAD_BYTES + 8 * parts, &to) : RD_OK;
    if (parts > 0 && err == RD_OK) {
        bytes_put_u32(to, (uint32_t)backup_leaf_of(row_at(sums, 0).place));
        bytes_put_u32(to + 4, (uint32_t)(8 * parts));
        memset(to + HEAD_BYTES, 0, 8 * parts);
        for (size_t i = 0; i < rows; i++) {
            const struct summed_row row = row_at(sums, i);
            uint8_t *sum = to + HEAD_BYTES + 8 * (row.place % LEAF_PLACES / (LEAF_PLACES / parts));
            bytes_put_u64(sum, bytes_get_u64(sum) ^ row.share);
        }
        buf_commit(&sums->leaves, HEAD_BYTES + 8 * parts);
    }
    buf_truncate(&sums->rows, 0);
    return err;
}

enum rd_err backup_sums_add(struct backup_sums *sums, uint64_t place, uint64_t share) {
    const struct summed_row row = {place, share};
    const bool is_new_leaf =
        buf_len(&sums->rows) > 0 && backup_leaf_of(row_at(sums, 0).place) != backup_leaf_of(place);
    const enum rd_err err = is_new_leaf ? sum_up_leaf(sums) : RD_OK;
    return err == RD_OK ? buf_append(&sums->rows, &row, sizeof row) : err;
}

enum rd_err backup_sums_end(struct backup_sums *sums) {
    const enum rd_err err = sum_up_leaf(sums);
    buf_free(&sums->rows);
    return err;
}

bool backup_sums_next(const struct backup_sums *sums, size_t *at, size_t *leaf,
                      struct resp_slice *out) {
    if (*at == buf_len(&sums->leaves))
        return false;
    const uint8_t *head = buf_data(&sums->leaves) + *at;
    *leaf = bytes_get_u32(head);
    *out = (struct resp_slice){head + HEAD_BYTES, bytes_get_u32(head + 4)};
    *at += HEAD_BYTES + out->len;
    return true;
}

void backup_sums_free(struct backup_sums *sums) {
    buf_free(&sums->leaves);
    buf_free(&sums->rows);
}

/* ---- ranges ---------------------------------------------------------------------------------- */

static struct backup_range range_at(const uint8_t *ranges, size_t i) {
    const uint8_t *at = ranges + i * BACKUP_RANGE_BYTES;
    return (struct backup_range){bytes_get_u64(at), bytes_get_u64(at + 8)};
}

/* Joins it to the last one if they touch within a leaf. */
static enum rd_err add_range(struct buf *ranges, uint64_t first, uint64_t end) {
    const size_t count = buf_len(ranges) / BACKUP_RANGE_BYTES;
    uint8_t bytes[BACKUP_RANGE_BYTES];
    if (first % LEAF_PLACES != 0 && count > 0 &&
        range_at(buf_data(ranges), count - 1).end == first) {
        first = range_at(buf_data(ranges), count - 1).first;
        buf_truncate(ranges, (count - 1) * BACKUP_RANGE_BYTES);
    }
    bytes_put_u64(bytes, first);
    bytes_put_u64(bytes + 8, end);
    return buf_append(ranges, bytes, sizeof bytes);
}

static uint64_t combine(struct resp_slice sums) {
    uint64_t sum = 0;
    for (size_t i = 0; i < sums.len; i += 8)
        sum ^= bytes_get_u64(sums.data + i);
    return sum;
}

/* Goes down into the parts that differ, as far as both sides have sums. */
static enum rd_err compare(const struct store *store, uint64_t first, uint64_t width,
                           struct resp_slice sums, struct buf *ranges) {
    uint64_t hashes[STORE_PARTS];
    uint32_t counts[STORE_PARTS];
    enum rd_err err = RD_OK;
    if (sums.len < 8 * STORE_PARTS || !store_sums_of_parts(store, first, width, hashes, counts))
        return RD_OK;
    for (size_t i = 0; i < STORE_PARTS && err == RD_OK; i++) {
        const struct resp_slice part = {sums.data + i * (sums.len / STORE_PARTS),
                                        sums.len / STORE_PARTS};
        const uint64_t from = first + i * (width / STORE_PARTS);
        err = combine(part) == hashes[i] ? add_range(ranges, from, from + width / STORE_PARTS)
                                         : compare(store, from, width / STORE_PARTS, part, ranges);
    }
    return err;
}

enum rd_err backup_find_unchanged(const struct store *store, size_t leaf, struct resp_slice sums,
                                  struct buf *ranges) {
    assert(leaf < BACKUP_LEAVES && backup_sums_fit(sums.len));
    return compare(store, leaf * LEAF_PLACES, LEAF_PLACES, sums, ranges);
}

bool backup_ranges_fit(struct resp_slice ranges, size_t leaf) {
    uint64_t place = leaf * LEAF_PLACES;
    for (size_t i = 0; i < ranges.len / BACKUP_RANGE_BYTES; i++) {
        const struct backup_range range = range_at(ranges.data, i);
        if (range.first < place || range.end <= range.first)
            return false;
        place = range.end;
    }
    return ranges.len % BACKUP_RANGE_BYTES == 0 && place <= (leaf + 1) * LEAF_PLACES;
}

struct backup_range backup_range_from(const struct buf *ranges, uint64_t place) {
    const size_t count = buf_len(ranges) / BACKUP_RANGE_BYTES;
    size_t low = 0, high = count;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (range_at(buf_data(ranges), middle).end > place)
            high = middle;
        else
            low = middle + 1;
    }
    return low < count ? range_at(buf_data(ranges), low)
                       : (struct backup_range){UINT64_MAX, UINT64_MAX};
}
