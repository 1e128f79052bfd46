/* Sorting many items whose order a number mostly decides: a radix sort, several times as fast as
 * qsort where each comparison would wait for memory. */
#ifndef RD_BASE_SORT_H
#define RD_BASE_SORT_H

#include <stddef.h>
#include <stdint.h>

/* Of two items with different numbers, `compare` must put the one with the lower number first. */
struct sort_order {
    size_t item_bytes;
    uint64_t (*number)(const void *item);
    int (*compare)(const void *a, const void *b); /* as for qsort */
};

/* Sorts as qsort would. Without memory that is what it calls. */
void sort_items(void *items, size_t count, const struct sort_order *order);

#endif
