/* See sort.h. The numbers are sorted with the indexes of their items, which are moved only once. */
#include "base/sort.h"

#include <stdlib.h>
#include <string.h>

#define FEW_ITEMS 256 /* are left to qsort */
#define DIGIT_BITS 8
#define DIGITS (1U << DIGIT_BITS)

struct numbered {
    uint64_t number;
    size_t index;
};

static void sort_by_digit(const struct numbered *from, struct numbered *to, size_t count,
                          unsigned shift) {
    size_t starts[DIGITS] = {0};
    for (size_t i = 0; i < count; i++)
        starts[from[i].number >> shift & (DIGITS - 1)]++;
    for (size_t digit = 0, start = 0; digit < DIGITS; digit++) {
        const size_t same = starts[digit];
        starts[digit] = start;
        start += same;
    }
    for (size_t i = 0; i < count; i++)
        to[starts[from[i].number >> shift & (DIGITS - 1)]++] = from[i];
}

/* `numbers` has room for twice `count`. Returns the half that is sorted. Digits in which all
 * numbers agree are passed over. */
static const struct numbered *sort_numbers(struct numbered *numbers, size_t count) {
    struct numbered *from = numbers, *to = numbers + count;
    uint64_t differing = 0;
    for (size_t i = 1; i < count; i++)
        differing |= numbers[i].number ^ numbers[0].number;
    for (unsigned shift = 0; shift < 64; shift += DIGIT_BITS) {
        if ((differing >> shift & (DIGITS - 1)) == 0)
            continue;
        struct numbered *sorted = to;
        sort_by_digit(from, to, count, shift);
        to = from;
        from = sorted;
    }
    return from;
}

static void arrange(uint8_t *items, uint8_t *spare, const struct numbered *sorted, size_t count,
                    const struct sort_order *order) {
    const size_t bytes = order->item_bytes;
    memcpy(spare, items, count * bytes);
    for (size_t i = 0; i < count; i++)
        memcpy(items + i * bytes, spare + sorted[i].index * bytes, bytes);
    for (size_t first = 0, end = 1; first < count; first = end++) {
        while (end < count && sorted[end].number == sorted[first].number)
            end++;
        if (end - first > 1)
            qsort(items + first * bytes, end - first, bytes, order->compare);
    }
}

static bool is_sorted(const uint8_t *items, size_t count, const struct sort_order *order) {
    for (size_t i = 1; i < count; i++, items += order->item_bytes)
        if (order->compare(items, items + order->item_bytes) > 0)
            return false;
    return true;
}

void sort_items(void *items, size_t count, const struct sort_order *order) {
    if (is_sorted(items, count, order))
        return;
    struct numbered *numbers = count > FEW_ITEMS ? malloc(2 * count * sizeof *numbers) : NULL;
    uint8_t *spare = numbers != NULL ? malloc(count * order->item_bytes) : NULL;
    if (spare == NULL) {
        qsort(items, count, order->item_bytes, order->compare);
    } else {
        for (size_t i = 0; i < count; i++)
            numbers[i] =
                (struct numbered){order->number((uint8_t *)items + i * order->item_bytes), i};
        arrange(items, spare, sort_numbers(numbers, count), count, order);
    }
    free(numbers);
    free(spare);
}
