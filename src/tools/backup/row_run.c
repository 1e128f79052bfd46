/* Writing runs of rows, and reading several as one; see row_run.h. */
#include "tools/backup/row_run.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/hash.h"
#include "replication/version/bytes.h"
#include "store/common/disk.h"

#define HEAD_BYTES 16
#define CHUNK_BYTES ((size_t)128 << 10) /* a chunk ends with the row that exceeds this */
#define SEGMENT_BYTES 2048              /* likewise */

/* In this machine's byte order. */
struct mark {
    uint64_t last_place, offset;
    uint32_t len, checksum;
};

static uint64_t checksum(const struct run *run, uint64_t at, const uint8_t *rows, size_t len) {
    return hash_xxh64(rows, len, run->seed + at);
}

/* ---- writing --------------------------------------------------------------------------------- */

/* Waits for the stretch before, and gives the disk the next one. The system reports a failed write
 * only once, so that counts here. A file system may refuse the call itself. */
static enum rd_err flush_stretch(struct run_writer *writer) {
    const int fd = writer->run.fd;
    const off_t at = (off_t)writer->flushed;
    writer->flushed += RUN_FLUSH_BYTES;
    if ((at == 0 || sync_file_range(fd, at - (off_t)RUN_FLUSH_BYTES, RUN_FLUSH_BYTES,
                                    SYNC_FILE_RANGE_WAIT_BEFORE) == 0) &&
        sync_file_range(fd, at, RUN_FLUSH_BYTES, SYNC_FILE_RANGE_WRITE) == 0) {
        return RD_OK;
    }
    writer->flushes = false;
    const bool is_refused = errno == ENOSYS || errno == EINVAL || errno == EOPNOTSUPP ||
                            errno == EPERM || errno == ESPIPE;
    return is_refused ? RD_OK : disk_errno(errno);
}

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
    while (err == RD_OK && writer->flushes && run->to - writer->flushed >= RUN_FLUSH_BYTES) {
        err = flush_stretch(writer);
    }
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
    struct buf *noted;       /* NULL, or gets the marks */
    const struct buf *marks; /* NULL, or it reads their segments in place of chunks */
    size_t next_mark;
};

static size_t count_marks(const struct buf *marks) {
    return buf_len(marks) / sizeof(struct mark);
}

static struct mark mark_at(const struct buf *marks, size_t i) {
    struct mark mark;
    memcpy(&mark, buf_data(marks) + i * sizeof mark, sizeof mark);
    return mark;
}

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

/* Of the chunk that has just been read. */
static enum rd_err note_marks(struct run_reader *reader) {
    enum rd_err err = RD_OK;
    for (struct resp_slice rest = reader->rest; rest.len > 0 && err == RD_OK;) {
        const uint8_t *rows = rest.data;
        struct mark mark = {.offset = reader->next_at - rest.len};
        struct block_row row = {0};
        while (err == RD_OK && rest.len > 0 && rest.data - rows < SEGMENT_BYTES) {
            err = backup_row_take(&rest, &row);
        }
        mark.last_place = row.place;
        mark.len = (uint32_t)(rest.data - rows);
        mark.checksum = (uint32_t)checksum(reader->run, mark.offset, rows, mark.len);
        err = err == RD_OK ? buf_append(reader->noted, &mark, sizeof mark) : err;
    }
    return err;
}

static enum rd_err read_segment(struct run_reader *reader) {
    const struct run *run = reader->run;
    const struct mark mark = mark_at(reader->marks, reader->next_mark++);
    uint8_t *rows = NULL;
    reader->chunk_at = mark.offset;
    if (mark.len == 0 || mark.offset > run->to || mark.len > run->to - mark.offset) {
        return RD_ECORRUPT;
    }
    buf_reset(&reader->chunk, 4 * CHUNK_BYTES);
    enum rd_err err = buf_reserve(&reader->chunk, mark.len, &rows);
    err = err == RD_OK ? run_read_at(run->fd, rows, mark.len, mark.offset) : err;
    if (err != RD_OK) {
        return err;
    }
    reader->rest = (struct resp_slice){rows, mark.len};
    reader->next_at = mark.offset + mark.len;
    return (uint32_t)checksum(run, mark.offset, rows, mark.len) == mark.checksum ? RD_OK
                                                                                 : RD_ECORRUPT;
}

/* RD_ENOTFOUND: the run has ended. */
static enum rd_err read_more(struct run_reader *reader) {
    if (reader->marks != NULL) {
        return reader->next_mark < count_marks(reader->marks) ? read_segment(reader) : RD_ENOTFOUND;
    }
    const enum rd_err err = reader->next_at < reader->run->to ? read_chunk(reader) : RD_ENOTFOUND;
    return err == RD_OK && reader->noted != NULL ? note_marks(reader) : err;
}

/* RD_ENOTFOUND: the run has ended. */
static enum rd_err read_row(struct run_reader *reader) {
    const enum rd_err err = reader->rest.len == 0 ? read_more(reader) : RD_OK;
    return err == RD_OK ? backup_row_take(&reader->rest, &reader->row) : err;
}

/* Drops the segment at hand, and skips later ones, as far as they end below `place`. */
static void skip_segments(struct run_reader *reader, uint64_t place) {
    size_t high = count_marks(reader->marks);
    if (mark_at(reader->marks, reader->next_mark - 1).last_place >= place) {
        return;
    }
    reader->rest.len = 0;
    while (reader->next_mark < high) {
        const size_t middle = reader->next_mark + (high - reader->next_mark) / 2;
        if (mark_at(reader->marks, middle).last_place >= place) {
            high = middle;
        } else {
            reader->next_mark = middle + 1;
        }
    }
}

static enum rd_err say_failure(const struct run_reader *reader, enum rd_err err, char *reason) {
    if (err == RD_ECORRUPT) {
        return disk_say(err, reason, "%s is damaged, behind byte %llu", reader->run->name,
                        (unsigned long long)reader->chunk_at);
    }
    return disk_say(err, reason, "cannot read %s: %s", reader->run->name,
                    err == RD_EIO ? strerror(errno) : rd_err_text(err));
}

/* The first chunk from `offset` on. Its head parts its first segment from the one before. */
static uint64_t find_chunk(const struct run *run, const struct buf *marks, uint64_t offset) {
    uint64_t end = run->from;
    for (size_t i = 0; i < count_marks(marks); i++) {
        const struct mark mark = mark_at(marks, i);
        if (mark.offset != end && end >= offset) {
            return end;
        }
        end = mark.offset + mark.len;
    }
    return run->to;
}

enum rd_err run_check_part(const struct run *run, const struct buf *marks, unsigned part,
                           unsigned parts, char reason[STORE_REASON_BYTES]) {
    const uint64_t len = run->to - run->from;
    const uint64_t first = run->from + len * part / parts;
    struct run_reader reader = {.run = run,
                                .next_at = part == 0 ? first : find_chunk(run, marks, first)};
    enum rd_err err = RD_OK;
    while (err == RD_OK && reader.next_at < run->from + len * (part + 1) / parts) {
        err = read_chunk(&reader);
    }
    err = err == RD_OK ? RD_OK : say_failure(&reader, err, reason);
    buf_free(&reader.chunk);
    return err;
}

/* ---- reading several ------------------------------------------------------------------------- */

static void fail(struct run_merge *merge, const struct run_reader *reader, enum rd_err err) {
    merge->heap_count = 0;
    merge->err = say_failure(reader, err, merge->reason);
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

/* `noted` and `marks` may be NULL. */
static void begin(struct run_merge *merge, const struct run *runs, size_t count, bool shows_erased,
                  struct buf *noted, const struct buf *marks) {
    *merge = (struct run_merge){.shows_erased = shows_erased,
                                .readers = calloc(count + 1, sizeof(struct run_reader)),
                                .heap = calloc(count + 1, sizeof(struct run_reader *))};
    if (merge->readers == NULL || merge->heap == NULL) {
        merge->err = disk_say(RD_ENOMEM, merge->reason, "out of memory");
        return;
    }
    for (size_t i = 0; i < count && merge->err == RD_OK; i++) {
        struct run_reader *reader = &merge->readers[merge->count++];
        *reader = (struct run_reader){.run = &runs[i],
                                      .next_at = runs[i].from,
                                      .noted = noted != NULL ? &noted[i] : NULL,
                                      .marks = marks != NULL ? &marks[i] : NULL};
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

void run_merge_begin(struct run_merge *merge, const struct run *runs, size_t count,
                     bool shows_erased) {
    begin(merge, runs, count, shows_erased, NULL, NULL);
}

void run_merge_begin_marking(struct run_merge *merge, const struct run *runs, size_t count,
                             bool shows_erased, struct buf *marks) {
    begin(merge, runs, count, shows_erased, marks, NULL);
}

void run_merge_begin_marked(struct run_merge *merge, const struct run *runs, size_t count,
                            const struct buf *marks) {
    begin(merge, runs, count, false, NULL, marks);
}

void run_merge_seek(struct run_merge *merge, uint64_t place) {
    while (merge->heap_count > 0 && merge->heap[0]->row.place < place) {
        struct run_reader *reader = merge->heap[0];
        enum rd_err err = RD_OK;
        assert(reader->marks != NULL);
        skip_segments(reader, place);
        while (err == RD_OK && reader->row.place < place) {
            err = read_row(reader);
        }
        if (err == RD_ENOTFOUND) {
            merge->heap[0] = merge->heap[--merge->heap_count];
        } else if (err != RD_OK) {
            fail(merge, reader, err);
        }
        sift_down(merge, 0);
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
