/* Writing a table in one pass; see table_load.h. */
#include "store/compaction/table_load.h"

#include "store/compaction/run_builder.h"

#define SORTED_BYTES ((size_t)32 << 20) /* of due times, at once */

struct loading {
    struct table_writer *writer;
    struct run_builder objects;
    uint64_t first;         /* place of the section that is being written */
    uint64_t section_bytes; /* that it should have */
    struct block_builder others[STORE_SPACES];
};

static enum rd_err add_block(void *map, const struct block_ref *ref, const uint8_t *bytes) {
    (void)bytes;
    return block_map_add(map, ref);
}

static enum rd_err end_section(struct loading *loading) {
    struct table_writer *writer = loading->writer;
    struct sorted_run *run = NULL;
    enum rd_err err = run_builder_finish(&loading->objects, &run);
    if (err != RD_OK || run == NULL) {
        return err;
    }
    err = run_write_index(run, &writer->blocks);
    err = err == RD_OK ? sections_add(&writer->next_sections, loading->first, NULL, 0) : err;
    if (err == RD_OK) {
        sections_add_run(&writer->next_sections, run, 0);
    } else {
        run_unref(&run);
    }
    return err;
}

static enum rd_err put_object(struct loading *loading, const struct block_row *row) {
    const struct sorted_run *run = loading->objects.run;
    enum rd_err err = RD_OK;
    if (run != NULL && run->last != row->place && run->bytes >= loading->section_bytes) {
        err = end_section(loading);
        loading->first = row->place;
    }
    return err == RD_OK ? run_builder_put(&loading->objects, row, NULL) : err;
}

static enum rd_err put_all(struct loading *loading, const struct row_source *source) {
    struct block_compressor *compressor = &loading->writer->blocks.compressor;
    struct block_row row;
    enum rd_err err = RD_OK;
    while (err == RD_OK && (err = source->next(source->arg, &row)) == RD_OK) {
        compressor->space = row.at.space;
        err = row.at.space == STORE_OBJECTS
                  ? put_object(loading, &row)
                  : block_builder_put(&loading->others[row.at.space], &row);
    }
    err = err == RD_ENOTFOUND ? RD_OK : err;
    for (int i = 0; i < STORE_SPACES && err == RD_OK; i++) {
        compressor->space = (enum store_space)i;
        err = i == STORE_OBJECTS ? end_section(loading) : block_builder_flush(&loading->others[i]);
    }
    return err;
}

enum rd_err table_load(struct table_writer *writer, const struct row_source *source) {
    struct block_writer *blocks = &writer->blocks;
    struct loading loading = {.writer = writer,
                              .section_bytes =
                                  runs_section_bytes(source->bytes, writer->policy.memtable_bytes)};
    assert(!writer->written && writer->last->sections.count == 0);
    blocks->compresses = writer->uses_zstd && source->bytes >= writer->plain_below;
    blocks->compressor.uses_zstd = blocks->compresses;
    blocks->compressor.is_cold = source->bytes >= writer->compresses_from;
    block_writer_reset(blocks);
    run_builder_init(&loading.objects, blocks, SORTED_BYTES);
    for (int i = 0; i < STORE_SPACES; i++) {
        loading.others[i] =
            (struct block_builder){.writer = blocks,
                                   .on_block = add_block,
                                   .arg = &writer->next[i],
                                   .is_dense = blocks->compresses && i != STORE_META};
    }
    enum rd_err err = put_all(&loading, source);
    err = err == RD_OK ? block_writer_sync(blocks) : err;
    run_builder_free(&loading.objects);
    for (int i = 0; i < STORE_SPACES; i++) {
        block_builder_free(&loading.others[i]);
    }
    writer->written = err == RD_OK;
    return err;
}
