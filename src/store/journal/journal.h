/* A journal: a preallocated file with one record per commit, overwritten from its start in each round. One thread at a time.
 *
 * The file begins with a line that says what it is. A record has a checksum, a number, and the checksum of the record before it, so
 * that what an earlier round or a failed commit has left is never taken for a record of this one.
 *
 * A record that is to be on disk when its append returns begins in a block of its own and is written by one call, past the system's
 * cache (O_DIRECT) where the file system has that: no block of such a record is ever written again until the journal is emptied.
 */
#ifndef RD_STORE_JOURNAL_JOURNAL_H
#define RD_STORE_JOURNAL_JOURNAL_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "store/common/types.h"
#include "store/common/wal_sync.h"

struct journal {
    char *path; /* owned; NULL: closed */
    int fd;
    int direct_fd;         /* past the cache, synced by each write; below 0: there is no such way */
    struct wal_sync *sync; /* NULL when inspecting */
    uint8_t *allocated;    /* owned */
    uint8_t *room;         /* aligned, in it: the record in the making */
    size_t room_bytes;
    struct iovec *
        parts; /* owned: of a record that is gathered (journal_gather), and its short bytes behind them */
    size_t parts_bytes;
    uint64_t salt;
    uint64_t size;   /* of the file */
    uint64_t least;  /* what is preallocated */
    bool growing;    /* `sync` makes the file longer: behind `size` nobody else may write */
    uint64_t end;    /* of the last record */
    uint64_t before; /* its checksum */
    uint64_t
        tried; /* where the last synced record begins, also if it failed or does not count; 0: there is none */
    bool blank;    /* this process has made the file, and has written no record to it */
    bool empty;    /* nothing was appended since it was emptied */
    bool in_block; /* the next record may begin in the block in which the last one ends */
    bool unsynced; /* something was appended without being synced since the last journal_sync */
};

struct journal_conf {
    const char *dir;
    unsigned index; /* 0 or 1 */
    uint64_t bytes; /* preallocate so much */
    bool syncs;     /* each record will be synced */
    bool inspect;   /* change nothing */
};

/* The longest record. */
#define JOURNAL_MAX_BYTES ((size_t)999000000)

/* Opens journal `index`, making it if it is not there. Before the first append what is in it must be read to its end, or it must be emptied. To be
 * closed with journal_close. `reason`: one sentence on error. Errors as store_blocks_open. */
enum rd_err journal_open(const struct journal_conf *conf, struct journal *out,
                         char reason[STORE_REASON_BYTES]);

/* Closes; what is in it stays. A zeroed struct is fine. */
void journal_close(struct journal *journal);

/* How much was written since it was empty. */
uint64_t journal_bytes(const struct journal *journal);

/* Room for a record of `len` bytes, at most JOURNAL_MAX_BYTES, to be filled before journal_append. Error: RD_ENOMEM. */
enum rd_err journal_room(struct journal *journal, size_t len, uint8_t **out);

/* Appends what journal_room was filled with, whole or not at all. `full`: it is on disk when the call returns; before the first one, and the first
 * behind others, the file is to be synced (wal_sync_now). Errors: RD_EIO, RD_EFULL; the
 * record may then be found after a crash, if nothing was appended in its place. */
enum rd_err journal_append(struct journal *journal, uint64_t seq, size_t len, bool full);

/* The same in three steps, of which the second may be another thread's. */
struct journal_write {
    int fd, direct_fd;
    uint8_t *from;    /* the room of the journal */
    uint64_t at, len; /* up to the end of a block */
    bool full;
    struct iovec *parts; /* of a record that is gathered; else NULL */
    size_t part_count;
    uint64_t salt;
    uint64_t end, sum; /* for journal_append_end */
};

/* Prepares the record; until its end nothing else may be asked of the journal but journal_bytes. */
struct journal_write journal_append_begin(struct journal *journal, uint64_t seq, size_t len,
                                          bool full);

/* Brings it to disk, or, if it is not `full`, to the system. Errors: RD_EIO, RD_EFULL. */
enum rd_err journal_write(struct journal_write *record);

/* A record with long values need not be copied, nor its checksum be reckoned, by who appends it: journal_write does all that, and reads the values where they are.
 * In place of journal_room: makes a list of at most `parts` pieces, at *out, and room for `short_bytes`, at *to, which some of them can be. Error: RD_ENOMEM. */
enum rd_err journal_gather(struct journal *journal, size_t parts, size_t short_bytes,
                           struct iovec **out, uint8_t **to);

/* As journal_append_begin, for what journal_gather's list has: `count` pieces, `len` bytes in all. They must stay as they are until journal_write has
 * returned. Error: RD_ENOMEM. */
enum rd_err journal_gathered_begin(struct journal *journal, uint64_t seq, size_t count, size_t len,
                                   bool full, struct journal_write *out);

/* `err`: what journal_write has returned; returned again. */
enum rd_err journal_append_end(struct journal *journal, const struct journal_write *record,
                               enum rd_err err);

/* Brings to disk what was appended. Error: RD_EIO, and from then on (wal_sync_failed). */
enum rd_err journal_sync(struct journal *journal);

/* Once it was read to its end: writes what it found again, since a sync of before may have failed (disk_write_again). Then it is as if just appended, without a sync; if it cannot be
 * written, as if a sync had failed. */
void journal_write_again(struct journal *journal);

/* Empties it. Errors: RD_EIO, RD_EFULL; it must then be tried again before it is used. */
enum rd_err journal_reset(struct journal *journal);

/* True if the file has grown to more than twice what is preallocated. */
bool journal_is_long(const struct journal *journal);

/* Cuts an empty journal back to what is preallocated. If that fails it stays as it is. */
void journal_shorten(struct journal *journal);

/* From now on journal_shorten leaves no more than about `bytes`. */
void journal_lower_least(struct journal *journal, uint64_t bytes);

/* ---- reading what is there ------------------------------------------------------------------------- */

struct journal_record {
    uint64_t seq;
    const uint8_t *bytes; /* borrowed until the next call */
    size_t len;
    bool synced; /* it was on disk before its append returned */
};

struct journal_reader {
    struct journal *journal;
    uint64_t merged;
    uint64_t at;     /* of the next record, at the earliest */
    uint64_t before; /* the checksum of the last one */
    uint64_t seq;    /* its number; 0: none yet */
    uint8_t *bytes;  /* owned: what was read of the file */
    size_t cap, len;
    uint64_t start; /* where in the file they begin */
};

/* Begins at the first record. `merged`: up to this number nothing is needed any more. End with journal_read_end. */
struct journal_reader journal_read(struct journal *journal, uint64_t merged);

/* The next record: they are numbered without a gap. RD_ENOTFOUND: there are no more, appends go on behind the last one. RD_ECORRUPT: there are no
 * more, but there were: behind the damage is one that was synced. RD_EIO, RD_ENOMEM. */
enum rd_err journal_next(struct journal_reader *reader, struct journal_record *out);

/* Frees what reading needed. */
void journal_read_end(struct journal_reader *reader);

#endif
