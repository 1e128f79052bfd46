/* Writing runs of rows, and reading several as one; see row_run.h. */
#include "tools/backup/row_run.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/hash.h"
#include "replication/version/bytes.h"
#include "store/common/disk.h"

#define HEAD_BYTES 16
#define CHUNK_BYTES ((size_t)128 << 10) /* a chunk ends with the row that exceeds this */

static uint64_t checksum(const struct run *run, uint64_t at, const uint8_t *rows, size_t len) {
    return hash_xxh64(rows, len, run->seed + at);
}

/* ---- writing --------------------------------------------------------------------------------- */

static enum rd_err write_chunk(struct run_writer *writer) {
    struct run *run = &writer->run;
    const uint8_t *rows = buf_data(&writer->chunk);
    size_t len = buf_len(&writer->chunk);
    uint8_t head[HEAD_BYTES];
    bytes_put_u64(head, len);
    bytes_put_u64(head + 8, checksum(run, run->to, rows, len));
    enum rd_err err = disk_write(run->fd, head, sizeof head, run->to);
    err = err == RD_OK ? disk_write(run->fd, rows, len, run->to + sizeof head) : err;
    run->to += sizeof head + len;
    buf_reset(&writer->chunk, 4 * CHUNK_BYTES);
    return err;
}

enum rd_err run_write(struct run_writer *writer, const struct block_row *row) {
    enum rd_err err = backup_row_append(&writer->chunk, row);
    return err == RD_OK && buf_len(&writer->chunk) >= CHUNK_BYTES ? write_chunk(writer) : err;
}

enum rd_err run_end(struct run_writer *writer, enum rd_err err) {
    if (err == RD_OK && buf_len(&writer->chunk) > 0) {
        err = write_chunk(writer);
    }
    buf_free(&writer->chunk);
    return err;
}

/* ---- reading one ----------------------------------------------------------------------------- */

struct run_reader {
    const struct run *run;
    uint64_t chunk_at, next_at;
    struct buf chunk;
    struct resp_slice rest; /* of the chunk */
    struct block_row row;
};

enum rd_err run_read_at(int fd, uint8_t *to, size_t len, uint64_t at) {
    while (len > 0) {
        ssize_t got = pread(fd, to, len, (off_t)at);
        if (got <= 0) {
            return got == 0 ? RD_ECORRUPT : RD_EIO;
        }
        to += got;
        at += (uint64_t)got;
        len -= (size_t)got;
    }
    return RD_OK;
}

static enum rd_err read_chunk(struct run_reader *reader) {
    const struct run *run = reader->run;
    uint64_t at = reader->chunk_at = reader->next_at;
    uint8_t head[HEAD_BYTES];
    uint8_t *rows = NULL;
    enum rd_err err =
        run->to - at < sizeof head ? RD_ECORRUPT : run_read_at(run->fd, head, sizeof head, at);
    if (err != RD_OK) {
        return err;
    }
    uint64_t len = bytes_get_u64(head);
    if (len == 0 || len > run->to - at - sizeof head) {
        return RD_ECORRUPT;
    }
    buf_reset(&reader->chunk, 4 * CHUNK_BYTES);
    err = buf_reserve(&reader->chunk, len, &rows);
    err = err == RD_OK ? run_read_at(run->fd, rows, len, at + sizeof head) : err;
    if (err != RD_OK) {
        return err;
    }
    reader->rest = (struct resp_slice){rows, len};
    reader->next_at = at + sizeof head + len;
    return checksum(run, at, rows, len) == bytes_get_u64(head + 8) ? RD_OK : RD_ECORRUPT;
}

/* RD_ENOTFOUND: the run has ended. */
static enum rd_err read_row(struct run_reader *reader) {
    bool needs_chunk = reader->rest.len == 0 && reader->next_at < reader->run->to;
    enum rd_err err = needs_chunk ? read_chunk(reader) : RD_OK;
    return err == RD_OK ? backup_row_take(&reader->rest, &reader->row) : err;
}

/* ---- reading several ------------------------------------------------------------------------- */

static void fail(struct run_merge *merge, const struct run_reader *reader, enum rd_err err) {
    merge->heap_count = 0;
    merge->err = err;
    if (err == RD_ECORRUPT) {
        (void)disk_say(err, merge->reason, "%s is damaged, behind byte %llu", reader->run->name,
                       (unsigned long long)reader->chunk_at);
    } else {
        (void)disk_say(err, merge->reason, "cannot read %s: %s", reader->run->name,
                       err == RD_EIO ? strerror(errno) : rd_err_text(err));
    }
}

static bool comes_first(const struct run_reader *a, const struct run_reader *b) {
    int order = backup_row_compare(&a->row, &b->row);
    return order != 0 ? order < 0 : a > b;
}

static void sift_down(struct run_merge *merge, size_t at) {
    struct run_reader **heap = merge->heap;
    for (size_t child = 2 * at + 1; child < merge->heap_count; child = 2 * at + 1) {
        child += child + 1 < merge->heap_count && comes_first(heap[child + 1], heap[child]);
        if (!comes_first(heap[child], heap[at])) {
            return;
        }
        struct run_reader *parent = heap[at];
        heap[at] = heap[child];
        heap[child] = parent;
        at = child;
    }
}

/* Goes past all versions of the first row. */
static void pass(struct run_merge *merge) {
    struct block_row passed = merge->heap[0]->row;
    buf_reset(&merge->name, CHUNK_BYTES);
    /* In a row the sub lies right behind the key. The last byte keeps the copy from being NULL. */
    if (buf_append(&merge->name, passed.at.key, passed.at.key_len + passed.at.sub_len) != RD_OK ||
        buf_append(&merge->name, "", 1) != RD_OK) {
        fail(merge, merge->heap[0], RD_ENOMEM);
        return;
    }
    passed.at.key = buf_data(&merge->name);
    passed.at.sub = buf_data(&merge->name) + passed.at.key_len;
    while (merge->heap_count > 0 && backup_row_compare(&merge->heap[0]->row, &passed) == 0) {
        struct run_reader *reader = merge->heap[0];
        enum rd_err err = read_row(reader);
        if (err == RD_ENOTFOUND) {
            merge->heap[0] = merge->heap[--merge->heap_count];
        } else if (err != RD_OK || backup_row_compare(&reader->row, &passed) <= 0) {
            fail(merge, reader, err == RD_OK ? RD_ECORRUPT : err);
        }
        sift_down(merge, 0);
    }
}

static void settle(struct run_merge *merge) {
    while (merge->heap_count > 0 && merge->heap[0]->row.value == NULL && !merge->shows_erased) {
        pass(merge);
    }
    merge->row = merge->heap_count > 0 ? &merge->heap[0]->row : NULL;
}

void run_merge_begin(struct run_merge *merge, const struct run *runs, size_t count,
                     bool shows_erased) {
    *merge = (struct run_merge){.shows_erased = shows_erased,
                                .readers = calloc(count + 1, sizeof(struct run_reader)),
                                .heap = calloc(count + 1, sizeof(struct run_reader *))};
    if (merge->readers == NULL || merge->heap == NULL) {
        merge->err = disk_say(RD_ENOMEM, merge->reason, "out of memory");
        return;
    }
    for (size_t i = 0; i < count && merge->err == RD_OK; i++) {
        struct run_reader *reader = &merge->readers[merge->count++];
        *reader = (struct run_reader){.run = &runs[i], .next_at = runs[i].from};
        enum rd_err err = read_row(reader);
        if (err == RD_OK) {
            merge->heap[merge->heap_count++] = reader;
        } else if (err != RD_ENOTFOUND) {
            fail(merge, reader, err);
        }
    }
    for (size_t i = merge->heap_count; i-- > 0;) {
        sift_down(merge, i);
    }
    settle(merge);
}

void run_merge_next(struct run_merge *merge) {
    assert(merge->row != NULL);
    pass(merge);
    settle(merge);
}

double run_merge_share(const struct run_merge *merge) {
    uint64_t done = 0;
    uint64_t all = 0;
    for (size_t i = 0; i < merge->count; i++) {
        const struct run_reader *reader = &merge->readers[i];
        done += reader->next_at - reader->rest.len - reader->run->from;
        all += reader->run->to - reader->run->from;
    }
    return all == 0 ? 1 : (double)done / (double)all;
}

uint64_t run_merge_locate(const struct run_merge *merge, int *fd) {
    const struct run_reader *reader = merge->heap[0];
    const uint8_t *chunk_end = reader->rest.data + reader->rest.len;
    *fd = reader->run->fd;
    return reader->next_at - (uint64_t)(chunk_end - (const uint8_t *)merge->row->value);
}

enum rd_err run_merge_free(struct run_merge *merge, enum rd_err err,
                           char reason[STORE_REASON_BYTES]) {
    for (size_t i = 0; i < merge->count; i++) {
        buf_free(&merge->readers[i].chunk);
    }
    free(merge->readers);
    free(merge->heap);
    buf_free(&merge->name);
    if (err != RD_OK || merge->err == RD_OK) {
        return err;
    }
    return disk_say(merge->err, reason, "%s", merge->reason);
}
