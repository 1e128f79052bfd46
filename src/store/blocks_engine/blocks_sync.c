/* Bringing the journals of the blocks engine to disk. */
#include "store/blocks_engine/blocks_engine.h"

/* Both, whoever has them: no record may be on disk before those in front of it. And it is now that
 * the system finds preallocated space its place, so that commits need not wait for that. */
enum rd_err engine_sync_journals(struct store_blocks *engine) {
    enum rd_err err = wal_sync_now(engine->sides[0].journal.sync);
    return err == RD_OK ? wal_sync_now(engine->sides[1].journal.sync) : err;
}

enum rd_err engine_sync(struct store *store) {
    struct store_blocks *engine = (struct store_blocks *)store;
    return engine->fsync == STORE_FSYNC_ALWAYS ? RD_OK : engine_sync_journals(engine);
}

enum rd_err engine_set_fsync(struct store *store, enum store_fsync mode) {
    struct store_blocks *engine = (struct store_blocks *)store;
    enum rd_err err = mode == STORE_FSYNC_ALWAYS ? engine_sync(store) : RD_OK;
    if (err != RD_OK) {
        return err;
    }
    engine->fsync = mode;
    for (int i = 0; i < 2; i++) {
        wal_sync_enable(engine->sides[i].journal.sync, mode == STORE_FSYNC_EVERYSEC);
    }
    return RD_OK;
}

bool engine_sync_behind(struct store *store, uint64_t ticket) {
    struct store_blocks *engine = (struct store_blocks *)store;
    bool is_done = true;
    for (int i = 0; i < 2 && engine->fsync != STORE_FSYNC_ALWAYS; i++) {
        is_done &= wal_sync_behind(engine->sides[i].journal.sync, ticket, store->sync_fd);
    }
    return is_done;
}
