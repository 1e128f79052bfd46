/* Compressing old blocks of flat maps; see flat_recompress.h. */
#include "store/compaction/flat_recompress.h"

struct recompressing {
    struct block_writer *writer;
    struct block_room room;
    uint64_t read_bytes;
};

static bool is_plain(const struct block_ref *ref) {
    return !block_is_compressed(ref) && ref->bytes <= BLOCK_COMPRESS_MOST;
}

uint64_t flat_plain_bytes(const struct block_map maps[STORE_SPACES]) {
    uint64_t bytes = 0;
    for (int space = 0; space < STORE_SPACES; space++) {
        const struct block_map *map = &maps[space];
        for (struct block_position at = {0, 0}; space != STORE_META && at.list < map->count;
             at = block_map_next(map, at)) {
            const struct block_ref *ref = block_map_at(map, at);
            bytes += is_plain(ref) ? ref->bytes : 0;
        }
    }
    return bytes;
}

static enum rd_err recompress_block(struct recompressing *r, struct block_list **list,
                                    uint32_t index) {
    struct block_writer *writer = r->writer;
    const struct block_ref old = (*list)->refs[index];
    struct block_reader rows;
    r->read_bytes += old.bytes;
    enum rd_err err = block_read(writer->fd, &old, writer->compressor.space, true, &r->room, &rows);
    if (err != RD_OK) { /* damage is left to readers and merges, who know what it costs */
        return err == RD_ENOMEM ? err : RD_OK;
    }
    err = block_compress(&writer->compressor, rows.at, old.bytes);
    if (err != RD_OK || buf_len(&writer->compressor.out) == 0) {
        return err;
    }
    err = block_list_unshare(list);
    return err == RD_OK
               ? block_write_compressed(writer, old.first, old.bytes, &(*list)->refs[index])
               : err;
}

static enum rd_err recompress_list(struct recompressing *r, struct block_list **list) {
    struct block_writer *writer = r->writer;
    enum rd_err err = RD_OK;
    for (uint32_t i = 0; i < (*list)->count; i++) { /* a disk is faster with many at once */
        if (is_plain(&(*list)->refs[i])) {
            block_expect(writer->fd, &(*list)->refs[i]);
        }
    }
    for (uint32_t i = 0; i < (*list)->count && err == RD_OK; i++) {
        if (is_plain(&(*list)->refs[i])) {
            err = recompress_block(r, list, i);
            block_writer_rest(writer);
        }
    }
    return err;
}

enum rd_err flat_recompress(struct block_writer *writer, struct block_map maps[STORE_SPACES],
                            uint64_t budget_bytes, struct flat_cursor *cursor) {
    struct recompressing r = {.writer = writer};
    enum rd_err err = block_writer_flush(writer);
    while (err == RD_OK && cursor->space < STORE_SPACES && r.read_bytes < budget_bytes) {
        struct block_map *map = &maps[cursor->space];
        size_t list = map->count;
        if (cursor->space != STORE_META && map->count > 0) {
            writer->compressor.space = (enum store_space)cursor->space;
            list = block_map_seek(map, cursor->place).list;
        }
        for (; err == RD_OK && list < map->count && r.read_bytes < budget_bytes; list++) {
            err = recompress_list(&r, &map->lists[list]);
        }
        *cursor = list < map->count ? (struct flat_cursor){cursor->space, map->spans[list].first}
                                    : (struct flat_cursor){cursor->space + 1, 0};
    }
    block_room_free(&r.room);
    return err;
}
