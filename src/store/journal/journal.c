/* A journal; see journal.h.
 *
 *   file:   a block that begins with a line of text; at SALT_AT the salt (8), and the checksum of all before it (8); then records
 *   record: checksum of the rest (8), checksum of the record before it, 0 for the first (8), number (8), length of the bytes, above it
 *           whether it was synced (8), the bytes
 *
 * 1. Numbers are big-endian. The checksums of records are seeded by the salt, a random number: no bytes that a client chose pass for a
 *    record.
 * 2. A record begins where the last one ended, rounded up to 8 bytes; if either of them is a synced one, in the next block. A reader
 *    looks at both places.
 * 3. Whole blocks are written, so that the system need not read what is about to be overwritten. Behind the record there is what the buffer has:
 *    zeros, or pieces of earlier records.
 * 4. Only journal_shorten shortens the file: syncing one that grows costs twice as much.
 *    So `sync` lengthens it before it is full; a small one grows as it is written.
 * 5. `end`, `before` and `empty` change only with an append that succeeded: a failed one is overwritten by the next.
 * 6. What is written past the cache is nowhere in it: whoever uses this way has the file synced first.
 * 7. A synced record is never written over before the journal is emptied, but by a start, with the same bytes.
 */
#include "store/journal/journal.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/hash.h"
#include "base/pages.h"
#include "replication/version/bytes.h"
#include "store/common/disk.h"

#define BLOCK_BYTES ((uint64_t)4096) /* what O_DIRECT wants, on most disks less */
#define SALT_AT 128
#define HEAD_BYTES 32
#define SYNCED ((uint64_t)1 << 32)
#define KEEP_BYTES ((size_t)4 << 20)          /* of memory for records, always */
#define KEEP_A_WHILE_BYTES ((size_t)32 << 20) /* the same, until the next journal_reset */
#define SLICE_BYTES ((uint64_t)256 << 10)     /* of a gathered record that are written at once */
#define GROW_BYTES ((uint64_t)1 << 20)
#define GROW_AHEAD_BYTES ((uint64_t)4 << 20)
#define READ_BYTES ((size_t)1 << 20)
#define AHEAD_BYTES ((off_t)8 << 20)
#define LOOK_BYTES                                                                                 \
    ((uint64_t)16 << 20) /* so far behind the end is looked for what must not be there */

static const char title[] = "Redynamo journal, format 4: the commits that data.db lacks\n";
static const uint8_t zeros[2 * BLOCK_BYTES];

static uint64_t block_end(uint64_t at) {
    return (at + BLOCK_BYTES - 1) / BLOCK_BYTES * BLOCK_BYTES;
}

/* ---- opening and closing --------------------------------------------------------------------------- */

static void drop_room(struct journal *journal) {
    free(journal->allocated);
    journal->allocated = journal->room = NULL;
    journal->room_bytes = 0;
}

/* Room for `len` bytes, aligned. */
static enum rd_err make_room(struct journal *journal, size_t len) {
    if (len <= journal->room_bytes) {
        return RD_OK;
    }
    size_t wanted = len < 2 * journal->room_bytes ? 2 * journal->room_bytes : len;
    wanted = (size_t)block_end(wanted);
    uint8_t *allocated = calloc(1, wanted + BLOCK_BYTES);
    if (allocated == NULL) {
        return RD_ENOMEM;
    }
    pages_expect(allocated, wanted);
    drop_room(journal);
    journal->allocated = allocated;
    journal->room = allocated + (BLOCK_BYTES - (uintptr_t)allocated % BLOCK_BYTES);
    journal->room_bytes = wanted;
    return RD_OK;
}

/* The first block of a new file, on disk before anyone relies on it. */
static enum rd_err write_title(struct journal *journal, const char *dir) {
    uint8_t *block = journal->room;
    hash_random_bytes(&journal->salt, sizeof journal->salt);
    memset(block, 0, BLOCK_BYTES);
    memcpy(block, title, sizeof title - 1);
    bytes_put_u64(block + SALT_AT, journal->salt);
    bytes_put_u64(block + SALT_AT + 8, hash_xxh64(block, SALT_AT + 8, 0));
    enum rd_err err = disk_write(journal->fd, block, BLOCK_BYTES, 0);
    if (err == RD_OK && fdatasync(journal->fd) != 0) {
        err = disk_errno(errno);
    }
    return err == RD_OK ? disk_sync_dir(dir) : err;
}

/* A file whose first blocks are empty was being made when something ended it. */
static enum rd_err read_title(struct journal *journal, bool *fresh, char *reason) {
    uint8_t blocks[2 * BLOCK_BYTES] = {0};
    struct stat st;
    if (fstat(journal->fd, &st) != 0 || pread(journal->fd, blocks, sizeof blocks, 0) < 0) {
        return disk_say(RD_EIO, reason, "cannot read %s: %s", journal->path, strerror(errno));
    }
    journal->size = (uint64_t)st.st_size / BLOCK_BYTES * BLOCK_BYTES;
    *fresh = memcmp(blocks, zeros, sizeof blocks) == 0;
    if (*fresh) {
        return RD_OK;
    }
    if (bytes_get_u64(blocks + SALT_AT + 8) != hash_xxh64(blocks, SALT_AT + 8, 0)) {
        return disk_say(RD_ECORRUPT, reason, "%s is damaged, or not a journal", journal->path);
    }
    if (memcmp(blocks, title, sizeof title - 1) != 0) {
        return disk_say(RD_ECONF, reason, "%s has another format than this version knows",
                        journal->path);
    }
    journal->salt = bytes_get_u64(blocks + SALT_AT);
    return RD_OK;
}

/* Zeros are no records. Room that is only reserved reads as zeros too, but the first sync of each
 * of its blocks is slower. Where there is no space the file grows as it is written. */
static void preallocate(const struct journal_conf *conf, struct journal *journal) {
    const uint64_t bytes = block_end(conf->bytes);
    if (!conf->syncs && journal->size < bytes && fallocate(journal->fd, 0, 0, (off_t)bytes) == 0) {
        journal->size = bytes;
    }
    journal->size = disk_write_zeros(journal->fd, journal->size, conf->bytes);
}

static enum rd_err serve(const struct journal_conf *conf, struct journal *journal, bool fresh,
                         char *reason) {
    enum rd_err err = make_room(journal, 16 * BLOCK_BYTES);
    if (err == RD_OK) {
        journal->blank = journal->size == 0;
        preallocate(conf, journal);
        journal->least = block_end(conf->bytes < sizeof zeros ? sizeof zeros : conf->bytes);
        err = fresh ? write_title(journal, conf->dir) : RD_OK;
    }
    if (err == RD_OK) {
        err = wal_sync_new(journal->path, &journal->sync);
    }
    if (err != RD_OK) {
        return disk_say(err, reason, "cannot prepare %s: %s", journal->path,
                        err == RD_EFULL ? "the disk is full" : rd_err_text(err));
    }
    journal->direct_fd = open(journal->path, O_RDWR | O_DIRECT | O_DSYNC | O_CLOEXEC);
    return RD_OK;
}

enum rd_err journal_open(const struct journal_conf *conf, struct journal *journal,
                         char reason[STORE_REASON_BYTES]) {
    bool fresh = false;
    size_t len = strlen(conf->dir) + sizeof "/journal0";
    *journal = (struct journal){.fd = -1, .direct_fd = -1, .end = BLOCK_BYTES, .empty = true};
    journal->path = malloc(len);
    if (journal->path == NULL) {
        return disk_say(RD_ENOMEM, reason, "out of memory");
    }
    snprintf(journal->path, len, "%s/journal%u", conf->dir, conf->index);
    int flags = conf->inspect ? O_RDONLY : O_RDWR | O_CREAT;
    journal->fd = open(journal->path, flags | O_CLOEXEC, 0600);
    enum rd_err err = RD_OK;
    if (journal->fd < 0) {
        err = disk_say(disk_errno(errno), reason, "cannot open %s: %s", journal->path,
                       strerror(errno));
    } else {
        err = read_title(journal, &fresh, reason);
    }
    if (err == RD_OK && !conf->inspect) {
        err = serve(conf, journal, fresh, reason);
    }
    if (err != RD_OK) {
        journal_close(journal);
    }
    return err;
}

void journal_close(struct journal *journal) {
    if (journal->path != NULL) {
        wal_sync_free(&journal->sync);
        if (journal->fd >= 0) {
            close(journal->fd);
        }
        if (journal->direct_fd >= 0) {
            close(journal->direct_fd);
        }
        drop_room(journal);
        free(journal->parts);
        free(journal->path);
    }
    *journal = (struct journal){0};
}

uint64_t journal_bytes(const struct journal *journal) {
    return journal->end - BLOCK_BYTES;
}

/* ---- writing --------------------------------------------------------------------------------------- */

enum rd_err journal_room(struct journal *journal, size_t len, uint8_t **out) {
    assert(len <= JOURNAL_MAX_BYTES);
    enum rd_err err = make_room(journal, HEAD_BYTES + len + BLOCK_BYTES);
    if (err == RD_OK) {
        *out = journal->room + HEAD_BYTES;
    }
    return err;
}

/* Before something is written up to `end`: follows how `sync` lengthens the file, and waits for it if the end is behind what it has done. */
static void follow_growth(struct journal *journal, uint64_t end) {
    if (journal->growing) {
        journal->size = wal_sync_length(journal->sync, false, &journal->growing);
    }
    if (journal->growing && end > journal->size) {
        journal->size = wal_sync_length(journal->sync, true, &journal->growing);
    }
}

/* So that a synced write up to `end` finds the file long enough, invariant 4. */
static void make_length(struct journal *journal, uint64_t end) {
    follow_growth(journal, end);
    if (end > journal->size) {
        /* By more than a record. Not by `sync`, whose zeros would meet the record. */
        journal->size = disk_write_zeros(journal->fd, journal->size, end + GROW_BYTES);
        /* The record is synced in any case, other ones by `sync`, which hears of a loss itself. */
        (void)fdatasync(journal->fd);
    } else if (!journal->growing && journal->size >= 2 * GROW_AHEAD_BYTES &&
               end + GROW_AHEAD_BYTES > journal->size) {
        wal_sync_lengthen(journal->sync, journal->size);
        journal->growing = true;
    }
}

/* Copies the next `len` bytes of the record's pieces to `to`. `*part`, `*from`: where they begin; moved on. */
static void gather(const struct journal_write *record, size_t *part, size_t *from, uint8_t *to,
                   size_t len) {
    while (len > 0) {
        const struct iovec *at = &record->parts[*part];
        size_t left = at->iov_len - *from;
        size_t taken = left < len ? left : len;
        if (taken > 0) {
            memcpy(to, (const uint8_t *)at->iov_base + *from, taken);
        }
        to += taken;
        len -= taken;
        *from = taken < left ? *from + taken : 0;
        *part += taken == left;
    }
}

/* Reckons the checksum of a gathered record, whose pieces are behind its head then. */
static void seal_gathered(struct journal_write *record) {
    uint8_t *head = (uint8_t *)record->parts[0].iov_base;
    record->parts[0] = (struct iovec){head + 8, HEAD_BYTES - 8};
    record->sum = hash_xxh64_parts(record->parts, record->part_count, record->salt);
    record->parts[0] = (struct iovec){head, HEAD_BYTES};
    bytes_put_u64(head, record->sum);
}

/* By way of the room, so much at a time that it stays in the processor's caches; in whole blocks: invariant 3. */
static enum rd_err write_gathered(const struct journal_write *record) {
    enum rd_err err = RD_OK;
    size_t part = 0, from = 0;
    for (uint64_t at = record->at; at < record->end && err == RD_OK;) {
        uint64_t end = (at / SLICE_BYTES + 1) * SLICE_BYTES;
        size_t len = (size_t)((end < record->end ? end : record->end) - at);
        gather(record, &part, &from, record->from, len);
        size_t whole = (size_t)(block_end(at + len) - at);
        memset(record->from + len, 0, whole - len);
        err = disk_write(record->fd, record->from, whole, at);
        at += len;
    }
    return err;
}

/* The direct way is one call. What it refuses goes the usual one, which says why if it does not go either. */
enum rd_err journal_write(struct journal_write *record) {
    if (record->parts != NULL) {
        seal_gathered(record);
        if (!record->full) {
            return write_gathered(record);
        }
        size_t part = 0, from = 0; /* past the cache it must be one piece */
        gather(record, &part, &from, record->from, (size_t)(record->end - record->at));
    }
    if (!record->full) {
        return disk_write(record->fd, record->from, record->len, record->at);
    }
    if (record->direct_fd >= 0 && pwrite(record->direct_fd, record->from, (size_t)record->len,
                                         (off_t)record->at) == (ssize_t)record->len) {
        return RD_OK;
    }
    enum rd_err err = disk_write(record->fd, record->from, record->len, record->at);
    return err == RD_OK && fdatasync(record->fd) != 0 ? disk_errno(errno) : err;
}

/* Fills in the head of a record, but for its checksum. */
static void put_head(const struct journal *journal, uint8_t *head, uint64_t seq, size_t len,
                     bool full) {
    bytes_put_u64(head + 8, journal->before);
    bytes_put_u64(head + 16, seq);
    bytes_put_u64(head + 24, len | (full ? SYNCED : 0));
}

/* The same with its checksum, which is returned. */
static uint64_t seal(struct journal *journal, uint64_t seq, size_t len, bool full) {
    uint8_t *head = journal->room;
    put_head(journal, head, seq, len, full);
    uint64_t sum = hash_xxh64(head + 8, HEAD_BYTES - 8 + len, journal->salt);
    bytes_put_u64(head, sum);
    return sum;
}

/* A record was written, up to `end`, or was not. */
static void appended(struct journal *journal, uint64_t end, uint64_t sum, bool full,
                     enum rd_err err) {
    if (journal->room_bytes > KEEP_A_WHILE_BYTES) {
        drop_room(journal);
    }
    if (err == RD_OK) {
        journal->end = end;
        journal->size = end > journal->size ? block_end(end) : journal->size;
        journal->before = sum;
        journal->in_block = !full;
        journal->empty = false;
    }
}

/* Where a record of `len` bytes goes; without its checksum. */
static inline struct journal_write place(struct journal *journal, size_t len, bool full) {
    bool within = !full && journal->in_block;
    journal->blank = false;
    uint64_t at = within ? (journal->end + 7) / 8 * 8 : block_end(journal->end);
    uint64_t end = at + HEAD_BYTES + len;
    if (full) {
        make_length(journal, block_end(end));
        journal->tried = at;
    } else {
        follow_growth(journal, block_end(end));
    }
    return (struct journal_write){
        .fd = journal->fd,
        .direct_fd = journal->direct_fd,
        .from = journal->room,
        .at = at,
        .len = block_end(end) - at,
        .end = end,
        .full = full,
    };
}

static inline struct journal_write begin(struct journal *journal, uint64_t seq, size_t len,
                                         bool full) {
    struct journal_write record = place(journal, len, full);
    record.sum = seal(journal, seq, len, full);
    return record;
}

enum rd_err journal_gather(struct journal *journal, size_t parts, size_t short_bytes,
                           struct iovec **out, uint8_t **to) {
    size_t list = (parts + 1) * sizeof **out; /* behind the head */
    if (journal->parts_bytes < list + HEAD_BYTES + short_bytes) {
        struct iovec *grown = malloc(list + HEAD_BYTES + short_bytes);
        if (grown == NULL) {
            return RD_ENOMEM;
        }
        free(journal->parts);
        journal->parts = grown;
        journal->parts_bytes = list + HEAD_BYTES + short_bytes;
    }
    uint8_t *head = (uint8_t *)journal->parts + list;
    journal->parts[0] = (struct iovec){head, HEAD_BYTES};
    *out = journal->parts + 1;
    *to = head + HEAD_BYTES;
    return RD_OK;
}

enum rd_err journal_gathered_begin(struct journal *journal, uint64_t seq, size_t count, size_t len,
                                   bool full, struct journal_write *out) {
    enum rd_err err = make_room(journal, full ? HEAD_BYTES + len + BLOCK_BYTES : SLICE_BYTES);
    if (err != RD_OK) {
        return err;
    }
    put_head(journal, journal->parts[0].iov_base, seq, len, full);
    *out = place(journal, len, full);
    out->parts = journal->parts;
    out->part_count = count + 1;
    out->salt = journal->salt;
    return RD_OK;
}

struct journal_write journal_append_begin(struct journal *journal, uint64_t seq, size_t len,
                                          bool full) {
    return begin(journal, seq, len, full);
}

static inline enum rd_err end(struct journal *journal, const struct journal_write *record,
                              enum rd_err err) {
    appended(journal, record->end, record->sum, record->full, err);
    if (err == RD_OK && !record->full) {
        journal->unsynced = true;
        wal_sync_written(journal->sync);
    }
    return err;
}

enum rd_err journal_append_end(struct journal *journal, const struct journal_write *record,
                               enum rd_err err) {
    return end(journal, record, err);
}

enum rd_err journal_append(struct journal *journal, uint64_t seq, size_t len, bool full) {
    struct journal_write record = begin(journal, seq, len, full);
    return end(journal, &record, journal_write(&record));
}

enum rd_err journal_sync(struct journal *journal) {
    if (!journal->unsynced) {
        return RD_OK;
    }
    enum rd_err err = wal_sync_now(journal->sync);
    journal->unsynced = err != RD_OK;
    return err;
}

void journal_write_again(struct journal *journal) {
    /* The block behind the title says whether it is empty. */
    uint64_t end = journal->empty ? 2 * BLOCK_BYTES : block_end(journal->end);
    if (disk_write_again(journal->fd, 0, end) != RD_OK) {
        wal_sync_fail(journal->sync);
    }
}

/* `at`: of a block; what is there is no record any more. */
static enum rd_err wipe(struct journal *journal, uint64_t at) {
    make_length(journal, at + BLOCK_BYTES);
    return journal_write(&(struct journal_write){.fd = journal->fd,
                                                 .direct_fd = journal->direct_fd,
                                                 .from = journal->room,
                                                 .at = at,
                                                 .len = BLOCK_BYTES,
                                                 .full = true});
}

/* What it held is merged, and known to be by its numbers: without its first record nobody need read it. Synced, so that nothing of this place is
 * on its way when a commit writes past the cache: invariant 6. */
enum rd_err journal_reset(struct journal *journal) {
    if (journal->room_bytes > KEEP_BYTES) {
        drop_room(journal);
    }
    free(journal->parts);
    journal->parts = NULL;
    journal->parts_bytes = 0;
    enum rd_err err = make_room(journal, BLOCK_BYTES);
    if (err == RD_OK) {
        memset(journal->room, 0, BLOCK_BYTES);
        /* One that failed has a number that was given again: a later start would take it for a commit behind damage. */
        err = journal->tried > BLOCK_BYTES ? wipe(journal, journal->tried) : RD_OK;
    }
    if (err == RD_OK) {
        err = wipe(journal, BLOCK_BYTES);
    }
    if (err != RD_OK) {
        return err;
    }
    journal->end = BLOCK_BYTES;
    journal->tried = 0;
    journal->before = 0;
    journal->empty = true;
    journal->in_block = false;
    journal->unsynced = false;
    wal_sync_recovered(journal->sync);
    return RD_OK;
}

bool journal_is_long(const struct journal *journal) {
    return journal->size > 2 * journal->least;
}

void journal_lower_least(struct journal *journal, uint64_t bytes) {
    if (bytes >= sizeof zeros && bytes < journal->least) {
        journal->least = block_end(bytes);
    }
}

/* It need not be synced: nothing that is cut off counts, so a start may find either length. */
void journal_shorten(struct journal *journal) {
    assert(journal->empty);
    follow_growth(journal, UINT64_MAX);
    if (journal->size > journal->least && ftruncate(journal->fd, (off_t)journal->least) == 0) {
        journal->size = journal->least;
    }
}

/* ---- reading --------------------------------------------------------------------------------------- */

struct journal_reader journal_read(struct journal *journal, uint64_t merged) {
    return (struct journal_reader){.journal = journal, .merged = merged, .at = BLOCK_BYTES};
}

void journal_read_end(struct journal_reader *reader) {
    free(reader->bytes);
    *reader = (struct journal_reader){0};
}

/* Has the file's bytes from `at` on at hand, `len` of them. RD_ENOTFOUND: it is not that long. */
static enum rd_err fetch(struct journal_reader *reader, uint64_t at, size_t len,
                         const uint8_t **out) {
    if (at < reader->start || at + len > reader->start + reader->len) {
        if (len > reader->cap) {
            size_t cap = len < READ_BYTES ? READ_BYTES : len;
            uint8_t *bytes = malloc(cap);
            if (bytes == NULL) {
                return RD_ENOMEM;
            }
            free(reader->bytes);
            reader->bytes = bytes;
            reader->cap = cap;
        }
        reader->start = at;
        reader->len = 0;
        /* From a disk they come while earlier records are replayed. */
        (void)posix_fadvise(reader->journal->fd, (off_t)at, AHEAD_BYTES, POSIX_FADV_WILLNEED);
        while (reader->len < len) {
            ssize_t got = pread(reader->journal->fd, reader->bytes + reader->len,
                                reader->cap - reader->len, (off_t)(at + reader->len));
            if (got == 0) {
                return RD_ENOTFOUND;
            }
            if (got < 0 && errno != EINTR) {
                return RD_EIO;
            }
            reader->len += got < 0 ? 0 : (size_t)got;
        }
    }
    *out = reader->bytes + (at - reader->start);
    return RD_OK;
}

/* The record that begins at `at`, whole. RD_ENOTFOUND: there is none; if `next`, none that follows the last one. */
static enum rd_err record_at(struct journal_reader *reader, uint64_t at, bool next,
                             struct journal_record *out) {
    const uint8_t *head;
    enum rd_err err = fetch(reader, at, HEAD_BYTES, &head);
    if (err != RD_OK) {
        return err;
    }
    uint64_t seq = bytes_get_u64(head + 16);
    uint64_t sizes = bytes_get_u64(head + 24);
    size_t len = (size_t)(sizes & (SYNCED - 1));
    bool follows =
        reader->seq == 0 || (seq == reader->seq + 1 && bytes_get_u64(head + 8) == reader->before);
    if ((next && !follows) || seq == 0 || sizes >= 2 * SYNCED || len > JOURNAL_MAX_BYTES ||
        at + HEAD_BYTES + len > reader->journal->size) {
        return RD_ENOTFOUND;
    }
    err = fetch(reader, at, HEAD_BYTES + len, &head);
    if (err == RD_OK &&
        bytes_get_u64(head) != hash_xxh64(head + 8, HEAD_BYTES - 8 + len, reader->journal->salt)) {
        err = RD_ENOTFOUND;
    }
    if (err == RD_OK) {
        *out = (struct journal_record){seq, head + HEAD_BYTES, len, sizes >= SYNCED};
    }
    return err;
}

/* Behind the last record there may be what was being written when the power went, and what earlier rounds have left. A synced record that
 * is newer than the last one can only be there if something between them is damaged. */
static enum rd_err expect_the_end(struct journal_reader *reader) {
    uint64_t newest = reader->seq > reader->merged ? reader->seq : reader->merged;
    uint64_t at = block_end(reader->at);
    uint64_t last =
        at + LOOK_BYTES < reader->journal->size ? at + LOOK_BYTES : reader->journal->size;
    for (; at < last; at += BLOCK_BYTES) {
        const uint8_t *head;
        struct journal_record record;
        enum rd_err err = fetch(reader, at, HEAD_BYTES, &head);
        if (err == RD_OK && bytes_get_u64(head + 16) > newest &&
            bytes_get_u64(head + 24) >= SYNCED) {
            err = record_at(reader, at, false, &record);
            if (err == RD_OK) {
                return RD_ECORRUPT;
            }
        }
        if (err != RD_OK && err != RD_ENOTFOUND) {
            return err;
        }
    }
    return RD_ENOTFOUND;
}

enum rd_err journal_next(struct journal_reader *reader, struct journal_record *out) {
    struct journal *journal = reader->journal;
    struct journal_record record;
    uint64_t at = reader->at;
    if (journal->blank) {
        return RD_ENOTFOUND;
    }
    enum rd_err err = record_at(reader, at, true, &record);
    if (err == RD_ENOTFOUND && at % BLOCK_BYTES != 0) { /* invariant 2 */
        at = block_end(at);
        err = record_at(reader, at, true, &record);
    }
    if (err != RD_OK) {
        return err == RD_ENOTFOUND ? expect_the_end(reader) : err;
    }
    journal->end = at + HEAD_BYTES + record.len;
    journal->tried = record.synced ? at : journal->tried;
    journal->before = reader->before = bytes_get_u64(record.bytes - HEAD_BYTES);
    journal->in_block = !record.synced;
    journal->empty = false;
    journal->unsynced = true; /* nobody knows */
    reader->seq = record.seq;
    reader->at = (journal->end + 7) / 8 * 8;
    *out = record;
    return RD_OK;
}
