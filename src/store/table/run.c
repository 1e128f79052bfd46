/* A sorted run and its index; see run.h. */
#include "store/table/run.h"

#include <stdlib.h>

#include "replication/version/bytes.h"

#define HEAD_BYTES 16
#define ENTRY_BYTES 25
#define DENSE_BYTES 4
#define HAS_DENSE ((uint64_t)1 << 63)
#define HAS_ZSTD ((uint64_t)1 << 62)
#define HAS_DUE_LIST ((uint64_t)1 << 61)

enum rd_err run_new(struct sorted_run **out) {
    struct sorted_run *run = calloc(1, sizeof *run);
    if (run == NULL) {
        return RD_ENOMEM;
    }
    run->refs = 1;
    *out = run;
    return RD_OK;
}

void run_unref(struct sorted_run **run) {
    struct sorted_run *old = *run;
    *run = NULL;
    if (old != NULL && --old->refs == 0) {
        block_map_drop(&old->map);
        bloom_free(&old->filter);
        due_list_free(&old->due);
        buf_free(&old->notes);
        free(old);
    }
}

enum rd_err run_add(struct sorted_run *run, const struct block_ref *ref, uint8_t note) {
    enum rd_err err = buf_append(&run->notes, &note, 1);
    run->bytes += ref->bytes;
    run->short_bytes += block_stored(ref) <= BLOCK_ALONE_BYTES ? ref->bytes : 0;
    run->stored_bytes += block_stored(ref);
    run->has_dense |= ref->dense != 0;
    run->has_due |= (note & RUN_NOTE_DUE) != 0;
    return err == RD_OK ? block_map_add(&run->map, ref) : err;
}

void run_lose(struct sorted_run *run, size_t number) {
    assert(number < buf_len(&run->notes));
    run->notes.base[number] |= RUN_NOTE_LOST;
    run->has_lost = true;
    run->is_damaged = true;
}

static size_t entry_bytes(bool has_dense) {
    return ENTRY_BYTES + (has_dense ? DENSE_BYTES : 0);
}

enum rd_err run_encode(const struct sorted_run *run, struct buf *out) {
    const size_t entry = entry_bytes(run->has_dense);
    const size_t count = buf_len(&run->notes), len = HEAD_BYTES + count * entry;
    uint8_t *to;
    enum rd_err err = buf_reserve(out, len + bloom_bytes(&run->filter), &to);
    if (err != RD_OK) {
        return err;
    }
    bytes_put_u64(to, count | (run->has_dense ? HAS_DENSE : 0) | (run->has_zstd ? HAS_ZSTD : 0) |
                          (run->due.count > 0 ? HAS_DUE_LIST : 0));
    bytes_put_u64(to + 8, run->last);
    to += HEAD_BYTES;
    for (struct block_position at = {0, 0}; at.list < run->map.count;
         at = block_map_next(&run->map, at), to += entry) {
        const struct block_ref *ref = block_map_at(&run->map, at);
        bytes_put_u64(to, ref->first);
        bytes_put_u64(to + 8, ref->checksum);
        bytes_put_u64(to + 16, (uint64_t)ref->unit << 32 | ref->bytes);
        to[24] = run_note(run, at) & (uint8_t)~RUN_NOTE_LOST;
        if (run->has_dense) {
            bytes_put_le32(to + ENTRY_BYTES, ref->dense);
        }
    }
    buf_commit(out, len);
    err = run->due.count > 0 ? due_list_encode(&run->due, out) : RD_OK;
    return err == RD_OK ? buf_append(out, run->filter.buckets, bloom_bytes(&run->filter)) : err;
}

static bool has_sound_lengths(const struct block_ref *ref) {
    return ref->bytes > 0 && block_stored(ref) <= ref->bytes &&
           (!block_is_compressed(ref) || ref->bytes <= BLOCK_COMPRESS_MOST);
}

static enum rd_err decode_blocks(struct sorted_run *run, const uint8_t *from, size_t count,
                                 bool has_dense) {
    enum rd_err err = RD_OK;
    uint64_t least = 0;
    for (size_t i = 0; i < count && err == RD_OK; i++, from += entry_bytes(has_dense)) {
        const uint64_t where = bytes_get_u64(from + 16);
        const uint8_t note = from[24];
        const struct block_ref ref = {.first = bytes_get_u64(from),
                                      .checksum = bytes_get_u64(from + 8),
                                      .unit = (uint32_t)(where >> 32),
                                      .bytes = (uint32_t)where,
                                      .dense = has_dense ? bytes_get_le32(from + ENTRY_BYTES) : 0};
        if (ref.first < least || ref.first > run->last || !has_sound_lengths(&ref) ||
            (note & RUN_NOTE_ROWS) == 0 || (note & RUN_NOTE_LOST) != 0) {
            return RD_ECORRUPT;
        }
        least = ref.first + 1;
        err = run_add(run, &ref, note);
    }
    return err == RD_OK && run->has_dense != has_dense ? RD_ECORRUPT : err;
}

enum rd_err run_decode(const uint8_t *bytes, size_t len, struct sorted_run **out) {
    const uint64_t head = len < HEAD_BYTES ? 0 : bytes_get_u64(bytes);
    const uint64_t count = head & ~(HAS_DENSE | HAS_ZSTD | HAS_DUE_LIST);
    const bool has_dense = (head & HAS_DENSE) != 0;
    if (count == 0 || count > (len - HEAD_BYTES) / entry_bytes(has_dense) ||
        bytes_get_u64(bytes + 8) > BLOCK_LAST_PLACE) {
        return RD_ECORRUPT;
    }
    const size_t rest_at = HEAD_BYTES + count * entry_bytes(has_dense);
    struct resp_slice rest = {bytes + rest_at, len - rest_at};
    struct sorted_run *run = NULL;
    enum rd_err err = run_new(&run);
    if (err == RD_OK) {
        run->has_zstd = (head & HAS_ZSTD) != 0;
        run->last = bytes_get_u64(bytes + 8);
        err = decode_blocks(run, bytes + HEAD_BYTES, count, has_dense);
    }
    if (err == RD_OK && (head & HAS_DUE_LIST) != 0) {
        err = due_list_decode(&rest, &run->due);
    }
    if (err == RD_OK) {
        err = bloom_load(rest.data, rest.len, &run->filter);
    }
    if (err != RD_OK) {
        run_unref(&run);
        return err;
    }
    *out = run;
    return RD_OK;
}

enum rd_err run_write_index(struct sorted_run *run, struct block_writer *writer) {
    if (run->index.bytes > 0) {
        return RD_OK;
    }
    struct buf index = {0};
    enum rd_err err = run_encode(run, &index);
    if (err == RD_OK) {
        err = block_write(writer, 0, buf_data(&index), buf_len(&index), &run->index);
    }
    buf_free(&index);
    return err;
}
