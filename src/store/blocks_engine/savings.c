/* What a merge would free; see savings.h. */
#include "store/blocks_engine/savings.h"

#include "base/bounds.h"

#define STEP_ROWS 2048
#define SAMPLED_ROWS 128 /* about */
#define MOST_REPEATS 100 /* then the rows that the disk has not brought are left out */

struct step {
    int64_t bytes;
    bool lacks_blocks;
};

/* What a row with this value takes in a block; NULL is an erasure. */
static int64_t row_bytes(const struct store_key *at, const struct blob *value) {
    return value == NULL
               ? 0
               : (int64_t)block_row_bytes(&(struct block_row){.at = *at, .value_len = value->len});
}

/* A short row stands for `weight` of them. */
static void add_row(struct step *step, const struct mem_row *row, struct table *table,
                    int64_t weight) {
    const struct store_key at = mem_row_key(row);
    struct blob lent;
    const int64_t new_bytes = row_bytes(&at, cache_entry_value(row->entry, &lent));
    struct block_sources where;
    table_where(table, at.space, row->place, &where);
    const int64_t block_bytes = where.count == 0 ? 0 : where.refs[0].bytes;
    if (block_bytes > BLOCK_LONG_BYTES || new_bytes > BLOCK_LONG_BYTES) {
        step->bytes += block_bytes - new_bytes;
        return;
    }
    if (weight == 0) {
        return;
    }
    struct row_value old = {0};
    const enum rd_err err = table_get(table, &at, row->place, false, &old);
    if (err == RD_OK || err == RD_ENOTFOUND) {
        step->bytes += weight * (row_bytes(&at, old.value) - new_bytes);
    } else if (err == RD_EINCOMPLETE && where.count > 0) {
        block_expect(table->fd, &where.refs[0]);
        step->lacks_blocks = true;
    }
    blob_unref(old.value);
}

bool savings_step(struct savings *savings, const struct memtable *mem, struct table *table) {
    if (savings->stride == 0) {
        savings->stride = mem->count / SAMPLED_ROWS + 1;
    }
    const size_t end = least(savings->row + STEP_ROWS, mem->count);
    struct step step = {0};
    for (size_t i = savings->row; i < end; i++) {
        const int64_t weight = i % savings->stride == 0 ? (int64_t)savings->stride : 0;
        add_row(&step, memtable_row(mem, i), table, weight);
    }
    if (step.lacks_blocks && savings->repeats++ < MOST_REPEATS) {
        return false;
    }
    savings->row = end;
    savings->repeats = 0;
    savings->bytes += step.bytes;
    return end == mem->count;
}
