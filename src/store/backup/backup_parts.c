/* Sums and unchanged ranges of large leaves; see backup_parts.h. */
#include "store/backup/backup_parts.h"

#include "base/bounds.h"
#include "store/fine_leaves.h"
#include "store/store_engine.h"

#define HEAD_BYTES 8
#define LEAST_PARTS ((size_t)256)
#define MOST_PARTS ((size_t)1 << 20)
#define MOST_PART_ROWS 3                       /* on average, below MOST_PARTS */
#define LARGE_LEAF_BYTES ((uint64_t)256 << 10) /* so many are worth a request, also in few rows */
#define PAGE_ROWS 256
#define PAGE_BYTES ((size_t)256 << 10)
#define PAGE_PARTS 64 /* their rows mostly fit into a page */

/* ---- the tool's sums ------------------------------------------------------------------------- */

struct summed_row {
    uint64_t place, share;
};

static struct summed_row row_at(const struct backup_sums *sums, size_t i) {
    struct summed_row row;
    memcpy(&row, buf_data(&sums->rows) + i * sizeof row, sizeof row);
    return row;
}

/* 0: the leaf is too small for parts. */
static size_t count_parts(size_t rows, uint64_t bytes) {
    size_t parts = LEAST_PARTS;
    while (parts < MOST_PARTS && parts * MOST_PART_ROWS < rows)
        parts *= 2;
    return rows >= LEAST_PARTS || (rows > 1 && bytes >= LARGE_LEAF_BYTES) ? parts : 0;
}

void backup_sums_toggle(uint8_t *sums, size_t len, uint64_t place, uint64_t share) {
    uint8_t *sum = sums + 8 * (place % LEAF_PLACES / (LEAF_PLACES / (len / 8)));
    bytes_put_u64(sum, bytes_get_u64(sum) ^ share);
}

static enum rd_err sum_up_leaf(struct backup_sums *sums) {
    const size_t rows = buf_len(&sums->rows) / sizeof(struct summed_row);
    const size_t parts = count_parts(rows, sums->row_bytes);
    uint8_t *to = NULL;
    const enum rd_err err =
        parts > 0 ? buf_reserve(&sums->leaves, HEAD_BYTES + 8 * parts, &to) : RD_OK;
    if (parts > 0 && err == RD_OK) {
        bytes_put_u32(to, (uint32_t)backup_leaf_of(row_at(sums, 0).place));
        bytes_put_u32(to + 4, (uint32_t)(8 * parts));
        memset(to + HEAD_BYTES, 0, 8 * parts);
        for (size_t i = 0; i < rows; i++) {
            const struct summed_row row = row_at(sums, i);
            backup_sums_toggle(to + HEAD_BYTES, 8 * parts, row.place, row.share);
        }
        buf_commit(&sums->leaves, HEAD_BYTES + 8 * parts);
    }
    buf_truncate(&sums->rows, 0);
    sums->row_bytes = 0;
    return err;
}

enum rd_err backup_sums_add(struct backup_sums *sums, const struct block_row *row, uint64_t share) {
    const struct summed_row summed = {row->place, share};
    const bool is_new_leaf = buf_len(&sums->rows) > 0 &&
                             backup_leaf_of(row_at(sums, 0).place) != backup_leaf_of(row->place);
    const enum rd_err err = is_new_leaf ? sum_up_leaf(sums) : RD_OK;
    sums->row_bytes += row->value_len;
    return err == RD_OK ? buf_append(&sums->rows, &summed, sizeof summed) : err;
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

void backup_sums_change(struct backup_sums *sums, uint64_t place, uint64_t share) {
    const size_t wanted = backup_leaf_of(place);
    struct resp_slice found;
    size_t leaf = 0;
    size_t at = sums->changed_at;
    if (at > 0 && bytes_get_u32(buf_data(&sums->leaves) + at) > wanted)
        at = sums->changed_at = 0;
    for (size_t head = at; backup_sums_next(sums, &at, &leaf, &found) && leaf <= wanted;
         head = at) {
        sums->changed_at = head;
        if (leaf == wanted)
            backup_sums_toggle((uint8_t *)found.data, found.len, place, share);
    }
}

bool backup_sums_are_valid(const struct backup_sums *sums) {
    size_t next_leaf = 0;
    for (size_t at = 0; at < buf_len(&sums->leaves);) {
        const size_t left = buf_len(&sums->leaves) - at;
        struct resp_slice found;
        size_t leaf = 0;
        if (left < HEAD_BYTES || !backup_sums_next(sums, &at, &leaf, &found) ||
            found.len > left - HEAD_BYTES || found.len < 8 * LEAST_PARTS ||
            (found.len & (found.len - 1)) != 0 || leaf < next_leaf || leaf >= BACKUP_LEAVES)
            return false;
        next_leaf = leaf + 1;
    }
    return true;
}

static uint64_t combine(struct resp_slice sums) {
    uint64_t sum = 0;
    for (size_t i = 0; i < sums.len; i += 8)
        sum ^= bytes_get_u64(sums.data + i);
    return sum;
}

/* A fine leaf has at least twice as many rows as a part. */
enum rd_err backup_sums_group(struct resp_slice sums, struct buf *out) {
    size_t group_bytes = (size_t)2 * 8;
    enum rd_err err = RD_OK;
    if (sums.len / 8 * MOST_PART_ROWS < FINE_LEAST_ROWS / STORE_LEAVES_PER_SLOT)
        return RD_OK;
    while (!backup_sums_fit(sums.len / group_bytes * 8))
        group_bytes *= 2;
    for (size_t at = 0; at < sums.len && err == RD_OK; at += group_bytes) {
        uint8_t sum[8];
        bytes_put_u64(sum, combine((struct resp_slice){sums.data + at, group_bytes}));
        err = buf_append(out, sum, sizeof sum);
    }
    return err;
}

void backup_sums_free(struct backup_sums *sums) {
    buf_free(&sums->leaves);
    buf_free(&sums->rows);
    *sums = (struct backup_sums){0};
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

enum rd_err backup_ranges_add(struct buf *ranges, const struct buf *more) {
    struct buf both = {0};
    enum rd_err err = RD_OK;
    struct resp_slice a = resp_slice_of(ranges);
    struct resp_slice b = resp_slice_of(more);
    for (uint64_t place = 0; err == RD_OK && a.len + b.len > 0;) {
        const bool is_a =
            b.len == 0 || (a.len > 0 && range_at(a.data, 0).first <= range_at(b.data, 0).first);
        struct resp_slice *rest = is_a ? &a : &b;
        const struct backup_range next = range_at(rest->data, 0);
        *rest =
            (struct resp_slice){rest->data + BACKUP_RANGE_BYTES, rest->len - BACKUP_RANGE_BYTES};
        if (next.end > place) {
            err = add_range(&both, most(next.first, place), next.end);
            place = next.end;
        }
    }
    buf_free(err == RD_OK ? ranges : &both);
    if (err == RD_OK)
        *ranges = both;
    return err;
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

uint64_t backup_next_fetched(const uint8_t leaf_set[BACKUP_LEAF_SET_BYTES],
                             const struct buf *unchanged, uint64_t place) {
    while (backup_leaf_of(place) < BACKUP_LEAVES) {
        if (!backup_reads(leaf_set, STORE_OBJECTS, place)) {
            place += LEAF_PLACES - place % LEAF_PLACES;
            continue;
        }
        const struct backup_range range = backup_range_from(unchanged, place);
        if (range.first > place)
            return place;
        place = range.end;
    }
    return UINT64_MAX;
}

/* ---- recent rows ----------------------------------------------------------------------------- */

static enum rd_err append_rows(const struct page *page, struct buf *rows) {
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < page->count && err == RD_OK; i++) {
        const struct store_row *found = &page->rows[i];
        if (found->err != RD_OK || found->value == NULL)
            continue;
        struct block_row row = {.at = store_row_key(found),
                                .value = found->value->bytes,
                                .value_len = found->value->len,
                                .due_ms = found->due_ms,
                                .live = found->is_live};
        row.place = row_place(&row.at);
        err = backup_row_append(rows, &row);
    }
    return err;
}

/* A row that is huge, or cannot be read, is passed over. Its range goes on to differ. */
enum rd_err backup_read_recent(struct store *store, unsigned runs, struct backup_range *places,
                               struct buf *rows) {
    const uint16_t slot = key_position_slot(places->first);
    const struct store_range range = {.space = STORE_OBJECTS,
                                      .first_slot = slot,
                                      .last_slot = slot,
                                      .places = true,
                                      .first_place = places->first,
                                      .end_place = places->end};
    struct huge_row huge = {0};
    struct page page = {.huge = &huge};
    const enum rd_err read =
        store->ops->scan_recent(store, &range, runs, PAGE_ROWS, PAGE_BYTES, &page);
    page_seal(&page);
    const enum rd_err err = read == RD_OK ? append_rows(&page, rows) : RD_OK;
    places->first = places->end;
    if (!page.end && page.count > 0) {
        const struct store_key last = store_row_key(&page.rows[page.count - 1]);
        places->first = row_place(&last) + 1;
    }
    page_free(&page);
    return err;
}

/* ---- refining -------------------------------------------------------------------------------- */

bool backup_parts_fit(struct resp_slice parts, uint64_t width, uint64_t first) {
    if (width == 0 || LEAF_PLACES % width != 0 || parts.len % BACKUP_PART_BYTES != 0)
        return false;
    for (size_t at = 0; at < parts.len; at += BACKUP_PART_BYTES) {
        const uint64_t place = bytes_get_u64(parts.data + at);
        if (place < first || place % width != 0 || backup_leaf_of(place) >= BACKUP_LEAVES)
            return false;
        first = place + width;
    }
    return parts.len > 0;
}

/* The first parts, as far as they touch within a leaf. */
static struct store_range range_of(struct resp_slice parts, uint64_t width) {
    const uint64_t first = bytes_get_u64(parts.data);
    const size_t len = least(parts.len, (size_t)PAGE_PARTS * BACKUP_PART_BYTES);
    uint64_t end = first + width;
    for (size_t at = BACKUP_PART_BYTES;
         at < len && end % LEAF_PLACES != 0 && bytes_get_u64(parts.data + at) == end;
         at += BACKUP_PART_BYTES)
        end += width;
    return (struct store_range){.space = STORE_OBJECTS,
                                .first_slot = key_position_slot(first),
                                .last_slot = key_position_slot(first),
                                .places = true,
                                .first_place = first,
                                .end_place = end};
}

/* The place below which a sealed page has all rows of its range. */
static uint64_t reach_of(const struct page *page, const struct store_range *range) {
    if (page->end || page->count == 0)
        return page->end ? range->end_place : range->first_place;
    const struct store_key last = store_row_key(&page->rows[page->count - 1]);
    return least(row_place(&last), range->end_place);
}

/* Adds up the rows from `*row` on that lie below `end`, and moves that behind them. */
static uint64_t sum_below(const struct page *page, size_t *row, uint64_t end) {
    uint64_t sum = 0;
    for (; *row < page->count; ++*row) {
        const struct store_row *found = &page->rows[*row];
        const struct store_key at = store_row_key(found);
        const uint64_t hash = row_hash(&at);
        if (key_position_of(at.slot, hash) >= end)
            break;
        sum ^= found->err == RD_OK ? leaf_share(hash, found->digest) : 0;
    }
    return sum;
}

/* A part that one page does not cover, or that cannot be read, counts as changed. */
enum rd_err backup_refine(struct store *store, uint64_t width, struct resp_slice *parts,
                          struct buf *ranges) {
    const struct store_range range = range_of(*parts, width);
    struct huge_row huge = {0}; /* only its digest is read */
    struct page page = {.huge = &huge};
    const enum rd_err read = store->ops->scan(store, &range, NULL, PAGE_ROWS, PAGE_BYTES, &page);
    page_seal(&page);
    const uint64_t reach =
        read == RD_OK || read == RD_EINCOMPLETE ? reach_of(&page, &range) : range.first_place;
    uint64_t place = range.first_place;
    size_t row = 0;
    enum rd_err err = RD_OK;
    do {
        const uint64_t end = place + width;
        if (end <= reach && sum_below(&page, &row, end) == bytes_get_u64(parts->data + 8))
            err = add_range(ranges, place, end);
        *parts =
            (struct resp_slice){parts->data + BACKUP_PART_BYTES, parts->len - BACKUP_PART_BYTES};
        place = end;
    } while (err == RD_OK && place + width <= reach);
    page_free(&page);
    return err;
}
