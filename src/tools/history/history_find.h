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
 * `force` it need not be complete, and damage that may hide a later one is only warned of. Without,
 * HISTORY_LATEST passes over cuts whose backups are missing, with a warning. Errors, with a
 * sentence in `reason`: RD_ENOTFOUND (the time is not covered, or occurs twice since the clock was
 * set back; the sentence has the nearest that work), and as cut_log_next. */
enum rd_err history_find(const char *folder, uint64_t time_ms, bool force, struct found_cut *out,
                         char reason[STORE_REASON_BYTES]);

/* Finds where to read for the changes between two times, which need not be covered: from `*first`
 * on, and at least up to `*last`. Both begin zeroed, and get no log if there is no such limit. The
 * times of the cuts alone do not tell, since the clock may have jumped. Errors: as
 * history_find_logs, and RD_ENOMEM. */
enum rd_err history_find_span(const char *folder, uint64_t since_ms, uint64_t until_ms,
                              struct found_cut *first, struct found_cut *last,
                              char reason[STORE_REASON_BYTES]);

/* Prints a line for each period that can be restored, and for each gap. Damage and missing backups
 * are told on stderr. Errors, with a sentence in `reason`: RD_ECORRUPT (there was damage, or other
 * backups are missing than the newest), RD_ENOTFOUND (nothing is covered), RD_EIO. */
enum rd_err history_find_periods(const char *folder, FILE *to, char reason[STORE_REASON_BYTES]);

#endif
