/* Ranges of positions and their sums; see range_sums.h. */
#include "replication/replica/range_sums.h"

#include "replication/version/bytes.h"

struct position_range range_at(struct resp_slice ranges, size_t i) {
    const uint8_t *at = ranges.data + i * RANGE_BYTES;
    return (struct position_range){bytes_get_u64(at), bytes_get_u64(at + 8)};
}

enum rd_err range_append(struct buf *ranges, struct position_range range) {
    uint8_t bytes[RANGE_BYTES];
    bytes_put_u64(bytes, range.first);
    bytes_put_u64(bytes + 8, range.end);
    return buf_append(ranges, bytes, sizeof bytes);
}

bool ranges_are_valid(struct resp_slice ranges) {
    uint64_t position = 0;
    if (ranges.len % RANGE_BYTES != 0 || ranges.len / RANGE_BYTES > RANGES_MOST)
        return false;
    for (size_t i = 0; i < ranges.len / RANGE_BYTES; i++) {
        const struct position_range range = range_at(ranges, i);
        if (range.first < position || range.end <= range.first)
            return false;
        position = range.end;
    }
    return position <= SLOT_COUNT * SLOT_POSITIONS;
}

/* The parts are runs of slots, the leaves of one slot, or finer than those. */
static bool find_sums(const struct store_view *view, struct position_range range,
                      uint64_t sums[STORE_PARTS]) {
    const uint64_t width = range.end - range.first;
    const uint16_t slot = key_position_slot(range.first);
    const uint64_t slots = width / SLOT_POSITIONS / STORE_PARTS;
    uint32_t counts[STORE_PARTS];
    if (view->sums_of_parts == NULL || (width & (width - 1)) != 0 || range.first % width != 0)
        return false;
    if (width < SLOT_POSITIONS)
        return view->sums_of_parts(view->arg, range.first, width, sums, counts);
    if (width == SLOT_POSITIONS) {
        view->leaves(view->arg, slot, slot, sums);
        return true;
    }
    if (slots == 0 || view->sum_of_leaves == NULL)
        return false;
    for (unsigned i = 0; i < STORE_PARTS; i++)
        sums[i] = view->sum_of_leaves(view->arg, (uint16_t)(slot + i * slots),
                                      (uint16_t)(slot + (i + 1) * slots - 1));
    return true;
}

enum rd_err range_sums_append(const struct store_view *view, struct resp_slice ranges,
                              struct buf *out) {
    const size_t count = ranges.len / RANGE_BYTES;
    uint8_t *to = NULL;
    const enum rd_err err = buf_reserve(out, count * RANGE_SUMS_BYTES, &to);
    if (err != RD_OK)
        return err;
    for (size_t i = 0; i < count; i++, to += RANGE_SUMS_BYTES) {
        uint64_t sums[STORE_PARTS] = {0};
        to[0] = find_sums(view, range_at(ranges, i), sums);
        for (size_t part = 0; part < STORE_PARTS; part++)
            bytes_put_u64(to + 1 + 8 * part, sums[part]);
    }
    buf_commit(out, count * RANGE_SUMS_BYTES);
    return RD_OK;
}

bool range_sums_are_known(struct resp_slice sums, size_t i) {
    return sums.data[i * RANGE_SUMS_BYTES] == 1;
}

uint64_t range_sums_get(struct resp_slice sums, size_t i, unsigned part) {
    return bytes_get_u64(sums.data + i * RANGE_SUMS_BYTES + 1 + 8 * (size_t)part);
}
