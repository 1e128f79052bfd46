/* Writing a due list; see due_builder.h. */
#include "store/compaction/due_builder.h"

#include <stdlib.h>

#include "base/bounds.h"
#include "replication/version/codec.h"

enum { DIGIT_BITS = 11, DIGITS = 1 << DIGIT_BITS };

struct pending_due {
    uint64_t due_ms;
    uint32_t tail_at, tail_len; /* in `tails` */
};

void due_builder_free(struct due_builder *builder) {
    buf_free(&builder->items);
    buf_free(&builder->tails);
    buf_free(&builder->spare);
    buf_free(&builder->blocks);
}

static void sort_by_digit(const struct pending_due *items, size_t count, uint64_t least_ms,
                          unsigned shift, struct pending_due *out) {
    uint32_t next[DIGITS + 1] = {};
    for (size_t i = 0; i < count; i++) {
        next[((items[i].due_ms - least_ms) >> shift) % DIGITS + 1]++;
    }
    for (size_t i = 1; i < DIGITS; i++) {
        next[i] += next[i - 1];
    }
    for (size_t i = 0; i < count; i++) {
        out[next[((items[i].due_ms - least_ms) >> shift) % DIGITS]++] = items[i];
    }
}

/* A radix sort, which keeps entries of one time in the order of their places. Returns whichever
 * of the two arrays has them then. */
static const struct pending_due *sort_by_time(struct pending_due *items, struct pending_due *spare,
                                              size_t count) {
    uint64_t least_ms = UINT64_MAX;
    uint64_t most_ms = 0;
    for (size_t i = 0; i < count; i++) {
        least_ms = least(least_ms, items[i].due_ms);
        most_ms = most(most_ms, items[i].due_ms);
    }
    for (unsigned shift = 0; shift < 64 && (most_ms - least_ms) >> shift != 0;
         shift += DIGIT_BITS) {
        struct pending_due *sorted = spare;
        sort_by_digit(items, count, least_ms, shift, sorted);
        spare = items;
        items = sorted;
    }
    return items;
}

/* Writes as many items as fit into a block, and moves `*next` behind them. */
static enum rd_err write_block(struct due_builder *builder, const struct pending_due **next,
                               const struct pending_due *end) {
    const uint8_t *tails = buf_data(&builder->tails);
    const struct pending_due *item = *next;
    const uint64_t first_place = bytes_get_u64(tails + item->tail_at);
    struct due_block block = {.first_ms = item->due_ms};
    uint8_t bytes[BLOCK_BYTES];
    uint8_t *to = bytes;
    for (; item < end && item - *next < DUE_BLOCK_ENTRIES; item++) {
        if ((size_t)(to - bytes) + VARINT_MAX_BYTES + item->tail_len > sizeof bytes) {
            break;
        }
        to = put_number(to, item->due_ms - block.last_ms);
        to = put_bytes(to, (struct resp_slice){tails + item->tail_at, item->tail_len});
        block.last_ms = item->due_ms;
    }
    *next = item;
    const enum rd_err err =
        block_write_close(builder->writer, first_place, bytes, (size_t)(to - bytes), &block.ref);
    return err == RD_OK ? buf_append(&builder->blocks, &block, sizeof block) : err;
}

static size_t count_blocks(const struct due_builder *builder) {
    return buf_len(&builder->blocks) / sizeof(struct due_block);
}

static enum rd_err write_part(struct due_builder *builder) {
    const size_t count = buf_len(&builder->items) / sizeof(struct pending_due);
    const size_t first = count_blocks(builder);
    uint8_t *spare = nullptr;
    if (count == 0) {
        return RD_OK;
    }
    enum rd_err err = buf_reserve(&builder->spare, buf_len(&builder->items), &spare);
    if (err != RD_OK) {
        return err;
    }
    const struct pending_due *next =
        sort_by_time((void *)builder->items.base, (void *)spare, count);
    for (const struct pending_due *end = next + count; next < end && err == RD_OK;) {
        err = write_block(builder, &next, end);
        block_writer_rest(builder->writer);
    }
    struct due_block *blocks = (void *)builder->blocks.base;
    for (size_t i = first; i < count_blocks(builder); i++) {
        blocks[i].left = (uint32_t)(count_blocks(builder) - i);
    }
    buf_truncate(&builder->items, 0);
    buf_truncate(&builder->tails, 0);
    return err;
}

enum rd_err due_builder_put(struct due_builder *builder, const struct block_row *row) {
    const struct due_entry entry = due_entry_of(row);
    uint8_t *to = nullptr;
    assert(row->due_ms != 0 && builder->part_bytes <= INT32_MAX);
    if (buf_reserve(&builder->tails, DUE_TAIL_MOST, &to) != RD_OK) {
        return RD_ENOMEM;
    }
    const struct pending_due item = {row->due_ms, (uint32_t)buf_len(&builder->tails),
                                     (uint32_t)(due_entry_put_tail(&entry, to) - to)};
    buf_commit(&builder->tails, item.tail_len);
    if (buf_append(&builder->items, &item, sizeof item) != RD_OK) {
        return RD_ENOMEM;
    }
    const size_t bytes = buf_len(&builder->items) + buf_len(&builder->tails);
    return bytes < builder->part_bytes ? RD_OK : write_part(builder);
}

enum rd_err due_builder_finish(struct due_builder *builder, struct due_list *out) {
    const enum rd_err err = write_part(builder);
    const size_t len = buf_len(&builder->blocks);
    if (err != RD_OK || len == 0) {
        return err;
    }
    out->blocks = malloc(len);
    if (out->blocks == nullptr) {
        return RD_ENOMEM;
    }
    memcpy(out->blocks, buf_data(&builder->blocks), len);
    for (; out->count < count_blocks(builder); out->count++) {
        out->bytes += out->blocks[out->count].ref.bytes;
    }
    buf_truncate(&builder->blocks, 0);
    return RD_OK;
}
