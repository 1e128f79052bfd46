/* Stores on disk, whichever engine they have. A folder keeps the engine that it began with, until
 * store_convert changes it. */
#ifndef RD_STORE_DIRECTORY_OPEN_H
#define RD_STORE_DIRECTORY_OPEN_H

#include <stdio.h>

#include "store/common/conf.h"
#include "store/store.h"

/* "blocks" or "sqlite"; static storage. */
const char *store_engine_name(enum store_engine engine);

/* The engine with this name; STORE_ENGINES if there is none. */
enum store_engine store_engine_named(const char *name);

/* The engine of the store in `dir`, or `otherwise` if there is none. Changes nothing. Not for a
 * store that this process has open: SQLite would lose its locks. */
enum store_engine store_engine_in(const char *dir, enum store_engine otherwise);

/* Opens the store in `conf->dir`, or makes one if the folder has none. Starts threads (all signals
 * blocked), so a daemon forks before. `reason` gets one sentence on error. Close with store_close.
 * Errors: RD_ENOMEM, RD_EIO, RD_EFULL, RD_ECORRUPT (damaged), RD_EEXIST (another process has it
 * open), RD_ECONF (no such folder, or what is there was made by another program or by a newer
 * release), RD_ECLOSED (the watch wanted it to end). */
enum rd_err store_open(const struct store_conf *conf, struct store **out,
                       char reason[STORE_REASON_BYTES]);

/* Checks that the store's files are still in its folder. While one is not, commits fail with
 * RD_EIO. Returns the static name of such a file if none was missing at the last call,
 * else NULL. */
const char *store_watch_files(struct store *store);

/* The engine of a store that store_open has opened. */
enum store_engine store_engine_of(const struct store *store);

/* True if release 0.10.0 refuses a folder of this format (store_stats), but reads it once it is
 * converted to the other engine. */
static inline bool store_format_needs_conversion(uint32_t format) {
    enum { FIRST_WITH_DUE_LISTS = 44, LAST_WITH_DUE_LISTS = 46 };
    return format >= FIRST_WITH_DUE_LISTS && format <= LAST_WITH_DUE_LISTS;
}

/* Verifies the store in `dir`, which no process may have open, and changes nothing. Writes a line
 * for each problem and a summary to `report`. Returns the number of problems, 0 for a sound store;
 * one that cannot be opened is one problem. */
uint64_t store_check(const char *dir, FILE *report);

#endif
