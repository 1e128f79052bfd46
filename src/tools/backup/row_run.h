/* Runs: rows in the order of backup_row_compare, each at most once, in a stretch of a file. A
 * backup file has one; rows that are being sorted make several.
 *
 * A run is a sequence of chunks: length (8 bytes), checksum (8 bytes), rows. The checksum also
 * covers where the chunk lies and which run it belongs to, so misplaced bytes count as damage.
 *
 * To read only some rows of a run, a reader needs its *marks*, which an earlier one has noted. They
 * cut the chunks into segments of about 2 KB, and have the last place and a checksum of each. */
#ifndef RD_TOOLS_BACKUP_ROW_RUN_H
#define RD_TOOLS_BACKUP_ROW_RUN_H

#include "store/backup/backup_row.h"

struct run {
    int fd;            /* borrowed */
    uint64_t from, to; /* offsets in the file */
    uint64_t seed;     /* of its checksums */
    const char *name;  /* borrowed; for errors */
};

/* Of a file that will be synced, at most twice as much is on its way to the disk. A node may share
 * that disk, and its reads would wait behind all that one sync has to write. */
#define RUN_FLUSH_BYTES ((uint64_t)2 << 20)

/* Begins zeroed but for the first two; `run.from` and `run.to` are equal, and `to` grows. */
struct run_writer {
    struct run run;
    bool flushes; /* the file will be synced */
    struct buf chunk;
    uint64_t flushed; /* the disk has been given what lies below this offset */
};

/* Appends a row. Errors: RD_ENOMEM, RD_EFULL, RD_EIO. */
enum rd_err run_write(struct run_writer *writer, const struct block_row *row);

/* Frees the writer's memory and, if `err` is RD_OK, writes what is left. Returns `err`, or an error
 * as run_write. */
enum rd_err run_end(struct run_writer *writer, enum rd_err err);

struct run_reader;

/* Several runs, read as one: of each row the version in the last run that has it. */
struct run_merge {
    const struct block_row *row; /* the current one; NULL at the end, and after an error */
    enum rd_err err;             /* RD_ECORRUPT, RD_EIO, RD_ENOMEM */
    char reason[STORE_REASON_BYTES];

    /* The rest is private. */
    struct run_reader *readers;
    struct run_reader **heap; /* those that have a row; the first has the current one */
    size_t count, heap_count;
    bool shows_erased;
    struct buf name; /* key and sub of the row that is being passed */
};

/* Stands on the first row of `count` runs, which are borrowed. Erased rows are passed over, unless
 * `shows_erased`. To be ended with run_merge_free, also after an error. */
void run_merge_begin(struct run_merge *merge, const struct run *runs, size_t count,
                     bool shows_erased);

/* The same, and appends the marks of each run to its buffer in `marks` while it is read.
 * `marks` may be NULL. */
void run_merge_begin_marking(struct run_merge *merge, const struct run *runs, size_t count,
                             bool shows_erased, struct buf *marks);

/* The same for runs whose `marks`, one buffer for each, are known. Erased rows are passed over. */
void run_merge_begin_marked(struct run_merge *merge, const struct run *runs, size_t count,
                            const struct buf *marks);

/* Goes on to the first row at `place` or behind it, without reading the segments in between.
 * Asserts that the merge has marks. */
void run_merge_seek(struct run_merge *merge, uint64_t place);

/* Goes on to the next row; what `row` pointed to is gone. Asserts that there was one. */
void run_merge_next(struct run_merge *merge);

/* How much of the runs has been read, from 0 to 1. O(runs). */
double run_merge_share(const struct run_merge *merge);

/* Where the value of the current row lies: returns its offset in the file `*fd`. */
uint64_t run_merge_locate(const struct run_merge *merge, int *fd);

/* Reads `len` bytes from there. Errors: RD_ECORRUPT (the file is shorter), RD_EIO. */
enum rd_err run_read_at(int fd, uint8_t *to, size_t len, uint64_t at);

/* Cuts a run with these marks into `parts` of equal length, and checks the chunks that begin in the
 * one with the index `part`. Errors, with a sentence in `reason`: as those of a merge. */
enum rd_err run_check_part(const struct run *run, const struct buf *marks, unsigned part,
                           unsigned parts, char reason[STORE_REASON_BYTES]);

/* Frees its memory. Returns `err` unless that is RD_OK; then the merge's own error, and copies the
 * sentence for it to `reason`. */
enum rd_err run_merge_free(struct run_merge *merge, enum rd_err err,
                           char reason[STORE_REASON_BYTES]);

#endif
