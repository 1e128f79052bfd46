/* The address and the order of a row; see mem_row.h. */
#include "store/memtable/mem_row.h"

#include "store/common/row.h"

struct store_key mem_row_key(const struct mem_row *row) {
    return (struct store_key){
        .space = (enum store_space)row->space,
        .slot = row->slot,
        .key = row->bytes,
        .key_len = row->key_len,
        .sub = row->sub_len == 0 ? NULL : row->bytes + row->key_len,
        .sub_len = row->sub_len,
    };
}

int mem_row_compare(const struct mem_row *row, const struct store_key *at, uint64_t place) {
    const struct store_key own = mem_row_key(row);
    return row->space != (uint8_t)at->space ? (row->space < (uint8_t)at->space ? -1 : 1)
                                            : row_compare_placed(&own, row->node.hash, at, place);
}

int mem_rows_compare(const struct mem_row *a, const struct mem_row *b) {
    const struct store_key at = mem_row_key(b);
    return mem_row_compare(a, &at, b->node.hash);
}
