/* The disk of a node that was removed, and what it has that the cluster may have lost. */
#ifndef RD_SERVER_OLD_DISK_H
#define RD_SERVER_OLD_DISK_H

#include <stdio.h>

#include "base/err.h"
#include "store/common/types.h"

/* Writes a DYNCLUSTER ADOPT to `to` for each key that the store in `dir`, which no process may have
 * open, has rows of, and several for a collection with nodes;
 * or, if `key_count` is not 0, for these keys only, of any database, and then
 * also where they may have been deleted or changed since. Says to `report` what it did. Errors: as
 * store_open; RD_ENOTFOUND: `dir` has no store; RD_EREFUSED: it was restored from a backup, and no
 * keys are named; RD_EIO: `dir` is read-only, or `to` takes no more. `reason` says which. */
enum rd_err old_disk_write(const char *dir, char *const *keys, int key_count, FILE *to,
                           FILE *report, char reason[STORE_REASON_BYTES]);

#endif
