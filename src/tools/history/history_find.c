/* Which times a history covers; see history_find.h. */
#include "tools/history/history_find.h"

#include <errno.h>
#include <unistd.h>

#include "store/common/disk.h"
#include "tools/history/history_time.h"

/* A cut is the newest for so long, even if a gap follows. */
#define CUT_LASTS_MS 1000

#define NO_CUT "%s has no complete cut; the first one follows the first backups"

enum rd_err history_find_logs(const char *folder, struct backup_folder_range *out,
                              char reason[STORE_REASON_BYTES]) {
    if (access(folder, R_OK | X_OK) != 0) {
        return disk_say(RD_EIO, reason, "cannot read %s: %s", folder, strerror(errno));
    }
    *out = backup_folder_numbers(folder, BACKUP_LOG_SUFFIX);
    return out->last != 0
               ? RD_OK
               : disk_say(RD_ENOTFOUND, reason,
                          "there is no history in %s; backup --follow keeps one", folder);
}

struct search {
    uint64_t time_ms;
    bool force;
    struct found_cut *before; /* the last that is not after the time */
    uint64_t after_ms;        /* the time of the first that is; 0: there is none */
    bool has_incomplete;      /* between `before` and the time, and near that */
    enum rd_err damage;       /* behind `before`, where it may hide a better cut */
};

static enum rd_err look_at(struct search *search, const struct log_reader *reader) {
    const struct cut *cut = &reader->cut;
    if (!cut->is_complete && !search->force) {
        search->has_incomplete |=
            cut->time_ms <= search->time_ms && search->time_ms - cut->time_ms <= CUT_GAP_MS;
        return RD_OK;
    }
    if (cut->time_ms > search->time_ms) {
        search->after_ms = cut->time_ms;
        return RD_OK;
    }
    search->has_incomplete = false;
    search->damage = RD_OK;
    search->before->log = reader->number;
    search->before->at = reader->cut_at;
    return cut_copy(&search->before->cut, cut);
}

/* The sentence about search->damage stays in `reason`. */
static enum rd_err scan(struct search *search, const char *folder, unsigned oldest, char *reason) {
    struct log_reader reader;
    enum rd_err err = RD_OK;
    cut_log_open(&reader, folder, oldest);
    while (err == RD_OK && search->after_ms == 0) {
        char why[STORE_REASON_BYTES];
        err = cut_log_next(&reader, why);
        if (err == RD_OK && cut_is_within(&reader.cut, oldest)) {
            err = look_at(search, &reader);
        } else if (err != RD_OK && err != RD_EINCOMPLETE) {
            if (search->damage == RD_OK) {
                search->damage = disk_say(err, reason, "%s", why);
            }
            err = RD_OK;
        }
    }
    cut_log_close(&reader);
    return err == RD_ENOMEM ? disk_say(err, reason, "%s", rd_err_text(err)) : RD_OK;
}

static bool is_covered(const struct search *search) {
    const uint64_t before_ms = search->before->cut.time_ms;
    const bool has_gap = search->after_ms > before_ms + CUT_GAP_MS;
    return search->before->log != 0 &&
           (search->time_ms == HISTORY_LATEST ||
            search->time_ms - before_ms <= (has_gap ? CUT_LASTS_MS : CUT_GAP_MS));
}

static enum rd_err refuse(const struct search *search, const char *folder, char *reason) {
    const struct history_time_text before = history_time_show(search->before->cut.time_ms);
    const struct history_time_text after = history_time_show(search->after_ms);
    const char *advice = search->has_incomplete
                             ? "; --force takes the nodes that did answer, which may lack writes"
                             : "";
    if (search->before->log == 0 && search->after_ms == 0) {
        return disk_say(RD_ENOTFOUND, reason, NO_CUT "%s", folder, advice);
    }
    if (search->before->log == 0 || search->after_ms == 0) {
        return disk_say(RD_ENOTFOUND, reason, "that time is outside the history, which %s at %s%s",
                        search->after_ms == 0 ? "ends" : "begins",
                        search->after_ms == 0 ? before.text : after.text, advice);
    }
    return disk_say(RD_ENOTFOUND, reason,
                    "the history has a gap at that time; the nearest times are %s and %s%s",
                    before.text, after.text, advice);
}

enum rd_err history_find(const char *folder, uint64_t time_ms, bool force, struct found_cut *out,
                         char reason[STORE_REASON_BYTES]) {
    struct search search = {.time_ms = time_ms, .force = force, .before = out};
    struct backup_folder_range logs;
    enum rd_err err = history_find_logs(folder, &logs, reason);
    err = err == RD_OK ? scan(&search, folder, logs.first, reason) : err;
    if (err != RD_OK) {
        return err;
    }
    if (search.damage != RD_OK && (out->log == 0 || out->cut.time_ms != time_ms)) {
        if (!force) {
            return search.damage;
        }
        fprintf(stderr, "Warning: %s.\n", reason);
    }
    return is_covered(&search) ? RD_OK : refuse(&search, folder, reason);
}

/* ---- periods --------------------------------------------------------------------------------- */

struct period {
    uint64_t first_ms, last_ms; /* 0: there is none yet */
};

static void print_period(const struct period *period, FILE *to) {
    fprintf(to, "%s to %s\n", history_time_show(period->first_ms).text,
            history_time_show(period->last_ms).text);
}

static void extend_period(struct period *period, uint64_t time_ms, FILE *to) {
    if (period->first_ms != 0 && time_ms > period->last_ms + CUT_GAP_MS) {
        print_period(period, to);
        fprintf(to, "gap\n");
        period->first_ms = 0;
    }
    period->first_ms = period->first_ms == 0 ? time_ms : period->first_ms;
    period->last_ms = time_ms;
}

enum rd_err history_find_periods(const char *folder, FILE *to, char reason[STORE_REASON_BYTES]) {
    struct backup_folder_range logs;
    struct log_reader reader;
    struct period period = {0};
    unsigned sound_from = 0; /* cuts that need an earlier log cannot be restored */
    enum rd_err err = history_find_logs(folder, &logs, reason);
    if (err != RD_OK) {
        return err;
    }
    cut_log_open(&reader, folder, logs.first);
    while ((err = cut_log_next(&reader, reason)) != RD_EINCOMPLETE) {
        if (err != RD_OK) {
            fprintf(stderr, "Warning: %s.\n", reason);
            sound_from = cut_log_first_unharmed(&reader);
        } else if (reader.cut.is_complete &&
                   cut_is_within(&reader.cut, sound_from != 0 ? sound_from : logs.first)) {
            extend_period(&period, reader.cut.time_ms, to);
        }
    }
    cut_log_close(&reader);
    if (period.first_ms != 0) {
        print_period(&period, to);
    }
    if (sound_from != 0) {
        return disk_say(RD_ECORRUPT, reason, "parts of the history in %s are lost", folder);
    }
    return period.first_ms != 0 ? RD_OK : disk_say(RD_ENOTFOUND, reason, NO_CUT, folder);
}
