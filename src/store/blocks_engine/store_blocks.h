/* The blocks engine: two journals, two memtables, an object cache, and one main table of blocks into which a thread merges; see
 * doc/internals/storage.md.
 *
 * Work is done inside the calls, so completions are ready when they return. A commit is one record of a journal. Each block of the
 * table has a checksum, verified at every read. One process at a time may have a folder open.
 */
#ifndef RD_STORE_BLOCKS_ENGINE_STORE_BLOCKS_H
#define RD_STORE_BLOCKS_ENGINE_STORE_BLOCKS_H

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "base/err.h"
#include "store/common/conf.h"
#include "store/common/row_source.h"
#include "store/store.h"

/* As store_open (open.h), for a folder that has this engine or none. */
enum rd_err store_blocks_open(const struct store_conf *conf, struct store **out,
                              char reason[STORE_REASON_BYTES]);

/* Asserts the numbered invariants of the engine's parts, as far as they show from outside. O(rows in memory). */
void store_blocks_verify(struct store *store);

/* Brings all that was committed into the main table and waits for it: for tests and benchmarks. Returns what the merge failed
 * with, RD_OK if all is merged. */
enum rd_err store_blocks_merge(struct store *store);

/* Writes all rows of a store that has had no commit, straight to its table, and syncs them. Then it
 * is only to be closed. Errors: those of the source, and of a merge. */
enum rd_err store_blocks_load(struct store *store, const struct row_source *source);

/* Verifies the store in `dir`, which no process may have open: structure, addresses, checksums, the journals' records, and counts and leaves
 * against a recount. Changes nothing. Writes a
 * line per problem and a summary to `report`. Returns the number of problems, 0 for a sound store; one that cannot be
 * opened is one problem. */
uint64_t store_blocks_check(const char *dir, FILE *report);

#endif
