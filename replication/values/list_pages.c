/* The pages of a list. See list_pages.h. The table of bands is part of the data format. */
#include "replication/values/list_pages.h"

#define BANDS PAGE_FAN
#define FIRST_POSITIVE (BANDS / 2)

struct band {
    unsigned depth;     /* of its leaves */
    unsigned leaf_bits; /* a leaf has 2 to this power of numbers */
};

static struct band band_at(unsigned index) {
    static const struct band outwards[BANDS / 2] = {{2, 4}, {2, 8}, {3, 8}, {4, 8},
                                                    {5, 8}, {6, 8}, {8, 8}, {12, 8}};
    return outwards[index >= FIRST_POSITIVE ? index - FIRST_POSITIVE : FIRST_POSITIVE - 1 - index];
}

static int64_t band_size(unsigned index) {
    const struct band band = band_at(index);
    return INT64_C(1) << (band.leaf_bits + (band.depth - 1) * PAGE_FAN_BITS);
}

/* The least number of a band. */
static int64_t band_start(unsigned index) {
    int64_t start = 0;
    for (unsigned i = FIRST_POSITIVE; i < index; i++)
        start += band_size(i);
    for (unsigned i = index; i < FIRST_POSITIVE; i++)
        start -= band_size(i);
    return start;
}

uint64_t list_pages_place(struct resp_slice name) {
    int64_t number, start = 0;
    unsigned index = FIRST_POSITIVE;
    if (!position_number(name, &number))
        return 0;
    while (index > 0 && number < start)
        start -= band_size(--index);
    while (index < BANDS && number >= start + band_size(index))
        start += band_size(index++);
    if (number < start || index == BANDS) /* beyond 2^52: the outermost leaves take them */
        return number < 0 ? 0 : page_width(0) - 1;
    const struct band band = band_at(index);
    return index * page_width(1) +
           ((uint64_t)(number - start) >> band.leaf_bits) * page_width(band.depth);
}

bool list_pages_is_leaf(struct page_id id) {
    return id.depth >= band_at(page_branch(id.first, 0)).depth;
}

struct resp_slice list_pages_bound(uint64_t place, uint8_t room[POSITION_PART_BYTES]) {
    if (place == 0 || place == page_width(0)) {
        room[0] = RESERVED_FIRST_BYTE; /* behind all positions, and before the reserved names */
        return (struct resp_slice){room, place > 0};
    }
    unsigned index = page_branch(place, 0);
    const struct band band = band_at(index);
    uint64_t leaves = place % page_width(1) / page_width(band.depth);
    int64_t number = band_start(index) + (int64_t)(leaves << band.leaf_bits);
    return (struct resp_slice){room, position_least(number, room)};
}
