/* The blocks engine: two journals, two memtables, an object cache, and one main table of blocks into which a thread merges; see
 * doc/storage.md.
 *
 * Work is done inside the calls, so completions are ready when they return. A commit is one record of a journal. Each block of the
 * table has a checksum, verified at every read. One process at a time may have a folder open.
 */
#ifndef RD_STORE_STORE_BLOCKS_H
#define RD_STORE_STORE_BLOCKS_H

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "base/err.h"
#include "store/start_watch.h"
#include "store/store.h"

struct store_blocks_conf {
    const char *dir;          /* must exist; borrowed during the call */
    enum store_fsync fsync;   /* appendfsync */
    uint64_t cache_bytes;     /* of the object cache, all its memory counted; 0: none */
    struct start_watch watch; /* of the start; and of the end, as long as it is not taken away */
    /* For tests and benchmarks; 0: a default. */
    uint64_t
        memtable_bytes; /* rows of a memtable before it is merged; 0: 112 MB, or a 16th of cache_bytes if that is more */
    uint64_t journal_bytes; /* preallocated for each journal; 16 MB */
    uint64_t secret; /* random: with it nobody can choose keys that slow down finding others */
    uint64_t ignored_hash_bits; /* in memory rows whose hashes differ in these only collide */
    const char
        *vfs; /* SQLite's file system; borrowed as long as the store is open; NULL: the system's */
};

/* Opens the store in `conf->dir`, making it if the folder has none. Starts threads (all signals blocked), so
 * a daemon forks before. `reason` gets one sentence on error. Close with store_close. Errors: RD_ENOMEM, RD_EIO, RD_EFULL,
 * RD_ECORRUPT (damaged), RD_EEXIST (another process has it open), RD_ECONF (no such folder, or what is there was not
 * made by this program or by a newer version of it), RD_ECLOSED (the watch wanted it to end). */
enum rd_err store_blocks_open(const struct store_blocks_conf *conf, struct store **out,
                              char reason[STORE_REASON_BYTES]);

/* Changes the mode at run time; on success all that was committed under ALWAYS or before a change to ALWAYS is on
 * disk. Errors: RD_EIO, RD_ENOMEM; the mode is then as before. `store`: made by store_blocks_open. */
enum rd_err store_blocks_set_fsync(struct store *store, enum store_fsync mode);

/* What is committed from now on may need this level of the cluster (replication/core/level.h): no commit succeeds before the
 * folder has a format that releases refuse which do not understand it. `store`: made by store_blocks_open. */
void store_blocks_set_level(struct store *store, unsigned level);

/* Asserts the numbered invariants of the engine's parts, as far as they show from outside. O(rows in memory). */
void store_blocks_verify(struct store *store);

/* Brings all that was committed into the main table and waits for it: for tests and benchmarks. Returns what the merge failed
 * with, RD_OK if all is merged. */
enum rd_err store_blocks_merge(struct store *store);

/* Verifies the store in `dir`, which no process may have open: structure, addresses, checksums, the journals' records, and counts and leaves
 * against a recount. Changes nothing. Writes a
 * line per problem and a summary to `report`. Returns the number of problems, 0 for a sound store; one that cannot be
 * opened is one problem. */
uint64_t store_blocks_check(const char *dir, FILE *report);

#endif
