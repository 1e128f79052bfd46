/* Fills a new store without journal and memtable; see store_blocks.h. */
#include <string.h>

#include "store/blocks_engine/blocks_engine.h"
#include "store/blocks_engine/store_blocks.h"
#include "store/compaction/table_load.h"

struct counting {
    struct store *store;
    const struct row_source *source;
};

static enum rd_err next_counted(void *arg, struct block_row *out) {
    const struct counting *counting = arg;
    const enum rd_err err = counting->source->next(counting->source->arg, out);
    if (err == RD_OK && out->at.space == STORE_OBJECTS) {
        store_counts_change(counting->store, &out->at, row_hash(&out->at), false, out->live, 0,
                            out->digest);
    }
    return err;
}

static enum rd_err put_slots(struct catalogue *catalogue, const struct store *store) {
    static const struct catalogue_slot empty = {0};
    enum rd_err err = RD_OK;
    for (size_t slot = 0; slot < SLOT_COUNT && err == RD_OK; slot++) {
        struct catalogue_slot data = {.live = store->live[slot], .above = store->above[slot]};
        memcpy(data.leaves, store->leaves + slot * STORE_LEAVES_PER_SLOT, sizeof data.leaves);
        if (data.live > 0 || memcmp(data.leaves, empty.leaves, sizeof data.leaves) != 0) {
            err = catalogue_put_slot(catalogue, (uint16_t)slot, &data);
        }
    }
    return err;
}

static enum rd_err save(struct store_blocks *engine) {
    struct catalogue *catalogue = &engine->writer.catalogue;
    enum rd_err err = catalogue_raise_level(catalogue, engine->store.level);
    err = err == RD_OK ? catalogue_begin(catalogue) : err;
    err = err == RD_OK ? table_merge_save(&engine->writer) : err;
    err = err == RD_OK ? put_slots(catalogue, &engine->store) : err;
    err = err == RD_OK ? catalogue_commit(catalogue) : err;
    if (err != RD_OK) {
        catalogue_rollback(catalogue);
    }
    return err;
}

enum rd_err store_blocks_load(struct store *store, const struct row_source *source) {
    struct store_blocks *engine = (struct store_blocks *)store;
    struct counting counting = {store, source};
    assert(store->ops->engine == STORE_ENGINE_BLOCKS && engine->seq == 0);
    assert(merger_state(engine->merger) == MERGE_IDLE);
    engine_choose_compression(engine);
    enum rd_err err =
        table_load(&engine->writer, &(struct row_source){next_counted, &counting, source->bytes});
    err = err == RD_OK ? save(engine) : err;
    if (err == RD_OK) {
        table_adopt(&engine->reader, &engine->writer);
        table_merge_end(&engine->writer);
    }
    return err;
}
