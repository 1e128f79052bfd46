/* Bringing a frozen memtable into the main table.
 *
 * A merge has two steps. First the rows are written, with what else is in the blocks that they belong to, as new blocks, and these are on disk; nothing refers to them yet. Then
 * one transaction of the catalogue makes them the table. What fails is tried again from the step that failed. The reader goes on with the table as it was
 * until it is given the new one.
 */
#ifndef RD_STORE_TABLE_MERGE_H
#define RD_STORE_TABLE_MERGE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "replication/values/slot.h"
#include "store/block_file.h"
#include "store/catalogue.h"
#include "store/memtable.h"
#include "store/table.h"
#include "store/table_snapshot.h"

/* An object's due time has changed. */
struct due_change {
    const struct mem_row *row; /* names the object */
    uint64_t due_ms;
    bool put; /* it is due then; else it was */
};

struct table_writer {
    const char *dir; /* borrowed */
    struct catalogue catalogue;
    struct block_writer blocks;
    const struct block_map
        *last; /* the reader's: STORE_SPACES maps, which stay as they are during a merge */
    struct block_map
        next[STORE_SPACES]; /* what comes of the merge; once that is adopted, what was before */
    struct table_snapshot snapshot;   /* whose blocks are kept, too */
    uint64_t spare_bytes;             /* see block_writer_give_back */
    struct block_shrinking shrinking; /* since the last merge */
    uint64_t unpacked_bytes;          /* merges have written since the start, or the last packing */
    bool written;                     /* the first step is done */
    uint64_t last_id;                 /* of the lists of both */
    struct due_change *due;           /* owned: what changes in the catalogue beside the maps */
    size_t due_count, due_cap;
    uint64_t
        unread_since_us; /* since then merges fail because the disk cannot read blocks; 0: they do not */
    uint64_t full_since_us; /* a merge had written much when the disk was full; 0: none has */
    uint64_t full_free;     /* the least room that the disk has had since */
    unsigned unread;        /* so many of them this merge has given up */
    bool lost_any; /* blocks were damaged, and are replaced by new ones without their rows: */
    uint8_t lost[SLOT_COUNT / 8]; /* a bit for each slot that may have lost some */
};

/* Opens the catalogue of `dir` as its writer, making it if it is not there. `out` is to be closed with table_writer_close. Errors as store_blocks_open. */
enum rd_err table_writer_open(const char *dir, const char *vfs, struct table_writer *out,
                              char reason[STORE_REASON_BYTES]);

/* Closes. A zeroed struct is fine. */
void table_writer_close(struct table_writer *writer);

/* From now on it writes for `reader`, the same folder's, which stays where it is, as does `dir`. `spare`: so many bytes of rows a merge usually has. Error: RD_ENOMEM. */
enum rd_err table_writer_serve(struct table_writer *writer, const char *dir,
                               const struct table *reader, uint64_t spare);

/* How far a merge has come, for other threads, and what it calls behind each block. */
struct merge_progress {
    atomic_uint_fast64_t done; /* rows */
    atomic_bool packs; /* while set, blocks without a new row are written anew too, and filled */
    void (*rest)(void *arg); /* may take its time; NULL: nothing */
    void *arg;
};

/* The first step, for `count` rows, sorted by memtable_sorted, whose memtable must stay until the merge has come to its end. Once it has succeeded, calling
 * it again does nothing until table_adopt. If rows were lost the table is marked as damaged (table_salvage.h) before that can count. Errors: RD_EFULL, RD_EIO, RD_ENOMEM, RD_ETOOBIG (rows that share a place have 4 GB). */
enum rd_err table_merge_rows(struct table_writer *writer, const struct mem_sorted *rows,
                             size_t count, struct merge_progress *progress);

/* The second step, inside a transaction of the writer's catalogue. Errors as sqlite_file_error. */
enum rd_err table_merge_save(struct table_writer *writer);

/* The merge is done: gives the reader the table that came of it. O(1): the writer has the old one now. */
void table_adopt(struct table *reader, struct table_writer *writer);

/* Frees what is left of a merge that was adopted, the old map above all, and gives room in the file back if there is much more than is needed. The merge must be on disk. O(blocks), so it is not for who must not wait. */
void table_merge_end(struct table_writer *writer);

#endif
