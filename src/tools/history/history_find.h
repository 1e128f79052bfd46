/* Which times a history (cut.h) covers, and which cut stands for a time. */
#ifndef RD_TOOLS_HISTORY_HISTORY_FIND_H
#define RD_TOOLS_HISTORY_HISTORY_FIND_H

#include <stdio.h>

#include "tools/backup/backup_folder.h"
#include "tools/history/cut_log.h"

/* A cut, and where it lies. Begins zeroed; free its cut with cut_free. */
struct found_cut {
    struct cut cut;
    unsigned log; /* 0: there is none */
    uint64_t at;
};

/* The numbers of the logs in `folder`. Errors, with a sentence in `reason`: RD_ENOTFOUND (there is
 * none), RD_EIO. */
enum rd_err history_find_logs(const char *folder, struct backup_folder_range *out,
                              char reason[STORE_REASON_BYTES]);

/* Finds the last complete cut whose time is not after `time_ms`, which may be HISTORY_LATEST. With
 * `force` it need not be complete, and damage that may hide a later one is only warned of. Errors,
 * with a sentence in `reason`: RD_ENOTFOUND (the time is not covered; the sentence has the nearest
 * that are), and as cut_log_next. */
enum rd_err history_find(const char *folder, uint64_t time_ms, bool force, struct found_cut *out,
                         char reason[STORE_REASON_BYTES]);

/* Prints a line for each period that is covered, and for each gap. Damage is told on stderr.
 * Errors, with a sentence in `reason`: RD_ECORRUPT (there was some), RD_ENOTFOUND (nothing is
 * covered), RD_EIO. */
enum rd_err history_find_periods(const char *folder, FILE *to, char reason[STORE_REASON_BYTES]);

#endif
