/* The order of rows; see mem_row.h. */
#include "store/memtable/mem_row.h"

#include "store/common/row.h"

/* 0: only their names can tell. */
static int compare_places(const struct mem_row *row, enum store_space space, uint64_t place) {
    if (row->space != (uint8_t)space) {
        return row->space < (uint8_t)space ? -1 : 1;
    }
    return (row->place > place) - (row->place < place);
}

int mem_row_compare(const struct mem_row *row, const struct store_key *at, uint64_t place) {
    const int order = compare_places(row, at->space, place);
    if (order != 0) {
        return order;
    }
    const struct store_key own = mem_row_key(row);
    return row_compare_placed(&own, place, at, place);
}

int mem_rows_compare(const struct mem_row *a, const struct mem_row *b) {
    const int order = compare_places(a, (enum store_space)b->space, b->place);
    if (order != 0) {
        return order;
    }
    const struct store_key at = mem_row_key(b);
    return mem_row_compare(a, &at, b->place);
}
