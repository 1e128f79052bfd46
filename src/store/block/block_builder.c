/* Cutting rows into blocks; see block_builder.h. */
#include "store/block/block_builder.h"

#include <stdlib.h>
#include <string.h>

#define TWO_BLOCKS ((size_t)2 * BLOCK_BYTES)
#define FEW_ROWS 16

/* In longer blocks zstd has enough matches to give them code tables of their own. For JSON that
 * saved another 5%, and doubled the time to expand a block.
 * Rows that pack well give zstd fewer bytes, so their blocks may be longer. */
#define QUICK_BLOCK_BYTES 3328

void block_builder_free(struct block_builder *builder) {
    free(builder->out);
    free(builder->marks);
    *builder = (struct block_builder){.writer = builder->writer,
                                      .on_block = builder->on_block,
                                      .arg = builder->arg,
                                      .is_dense = builder->is_dense};
}

/* The number of rows of the next block: as many as fit into `limit` bytes, at least one, and all of
 * the last place. */
static size_t cut(const struct block_builder *builder, size_t limit) {
    size_t best = 0;
    for (size_t i = 1; i < builder->count && (best == 0 || builder->marks[i].at <= limit); i++) {
        if (builder->marks[i].place != builder->marks[i - 1].place) {
            best = i;
        }
    }
    return best == 0 ? builder->count : best;
}

static size_t bytes_of(const struct block_builder *builder, size_t rows) {
    return rows == builder->count ? builder->len : builder->marks[rows].at;
}

/* zstd saves more of a longer block. But a read unpacks each of its rows, so they must be few, or
 * seldom read. */
static size_t cut_for_zstd(const struct block_builder *builder, size_t single, size_t twice) {
    const struct block_compressor *compressor = &builder->writer->compressor;
    if (!builder->is_dense || !compressor->uses_zstd || compressor->failures > 0) {
        return single;
    }
    if (compressor->is_mostly_dead || compressor->is_cold) {
        return twice;
    }
    const size_t rows =
        compressor->packs_well && twice <= FEW_ROWS ? twice : cut(builder, QUICK_BLOCK_BYTES);
    return rows <= FEW_ROWS ? rows : single;
}

/* As cut(), where more rows follow. Half-empty blocks make the index long. But a double block takes
 * longer to read, so it has to hold a fifth more than two single ones. */
static size_t cut_full(const struct block_builder *builder) {
    const size_t single = cut(builder, BLOCK_BYTES);
    const size_t twice = builder->is_dense ? cut(builder, BLOCK_LONG_BYTES) : single;
    return bytes_of(builder, twice) * 5 >= 2 * bytes_of(builder, single) * 6
               ? twice
               : cut_for_zstd(builder, single, twice);
}

/* Writes the first rows as a block. */
static enum rd_err put_block(struct block_builder *builder, size_t rows) {
    struct block_ref ref;
    size_t len = bytes_of(builder, rows);
    enum rd_err err = (builder->is_dense ? block_write_dense : block_write)(
        builder->writer, builder->marks[0].place, builder->out, len, &ref);
    if (err == RD_OK) {
        err = builder->on_block(builder->arg, &ref, builder->out);
    }
    builder->len -= len;
    builder->count -= rows;
    memmove(builder->out, builder->out + len, builder->len);
    for (size_t i = 0; i < builder->count; i++) {
        builder->marks[i] = (struct block_builder_row){builder->marks[i + rows].place,
                                                       builder->marks[i + rows].at - len};
    }
    return err;
}

/* The last two blocks are of the same size: most others will grow, too. */
enum rd_err block_builder_flush(struct block_builder *builder) {
    enum rd_err err = RD_OK;
    while (err == RD_OK && builder->count > 0) {
        bool two = builder->len > BLOCK_BYTES && builder->len <= TWO_BLOCKS;
        err = put_block(builder, builder->len <= BLOCK_BYTES
                                     ? builder->count
                                     : cut(builder, two ? builder->len / 2 : BLOCK_BYTES));
    }
    return err;
}

/* Room for a row, to be filled. */
static enum rd_err add(struct block_builder *builder, uint64_t place, size_t len, uint8_t **to) {
    if (builder->len > TWO_BLOCKS && place != builder->marks[builder->count - 1].place) {
        enum rd_err err = put_block(builder, cut_full(builder));
        if (err != RD_OK) {
            return err;
        }
    }
    if (builder->len + len > builder->cap) {
        size_t cap =
            builder->len + len < 2 * TWO_BLOCKS ? 2 * TWO_BLOCKS : 2 * (builder->len + len);
        uint8_t *out = realloc(builder->out, cap);
        if (out == NULL) {
            return RD_ENOMEM;
        }
        builder->out = out;
        builder->cap = cap;
    }
    if (builder->count == builder->marks_cap) {
        size_t cap = builder->marks_cap == 0 ? 256 : 2 * builder->marks_cap;
        struct block_builder_row *marks = realloc(builder->marks, cap * sizeof *marks);
        if (marks == NULL) {
            return RD_ENOMEM;
        }
        builder->marks = marks;
        builder->marks_cap = cap;
    }
    builder->marks[builder->count++] = (struct block_builder_row){place, builder->len};
    *to = builder->out + builder->len;
    builder->len += len;
    return RD_OK;
}

enum rd_err block_builder_put(struct block_builder *builder, const struct block_row *row) {
    uint8_t *to;
    enum rd_err err = add(builder, row->place, block_row_bytes(row), &to);
    if (err == RD_OK) {
        block_row_write(row, to);
    }
    return err;
}

enum rd_err block_builder_copy(struct block_builder *builder, uint64_t place, const uint8_t *bytes,
                               size_t len) {
    uint8_t *to;
    enum rd_err err = add(builder, place, len, &to);
    if (err == RD_OK) {
        memcpy(to, bytes, len);
    }
    return err;
}
