/* Which times a history covers; see history_find.h. */
#include "tools/history/history_find.h"

#include <errno.h>
#include <unistd.h>

#include "base/bounds.h"
#include "store/common/disk.h"
#include "tools/history/coverage.h"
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

/* ---- the cut of a time ----------------------------------------------------------------------- */

/* What a stretch of the logs has for a time. A new stretch begins where the clock was set back. */
struct stretch {
    struct found_cut before; /* the last cut that is not after the time */
    uint64_t after_ms;       /* the time of the first that is; 0: there is none */
    bool is_closed;          /* another stretch follows */
    bool has_incomplete;     /* between `before` and the time, and near that */
    enum rd_err damage;      /* behind `before`, where it may hide a better cut */
    char why[STORE_REASON_BYTES];
};

enum fit { FIT_NONE, FIT_COVERS, FIT_EXACT };

/* Begins zeroed but for the first four fields. */
struct search {
    uint64_t time_ms;
    bool force;
    bool is_start;                 /* in doubt the earlier stretch is wanted */
    struct backup_lookup *backups; /* cuts that lack theirs are passed over; may be NULL */
    bool has_passed_over;          /* such a one, behind the cut that was found */
    struct stretch current, best;
    bool has_best;
    uint64_t rival_ms;           /* of a cut that fits as well as the best; 0: there is none */
    uint64_t last_ms;            /* of the cut before */
    uint64_t below_ms, above_ms; /* the nearest cuts of all stretches; 0: there is none */
    bool has_incomplete;         /* as in any stretch */
};

static enum fit fit_of(const struct stretch *stretch, uint64_t time_ms) {
    const uint64_t before_ms = stretch->before.cut.time_ms;
    const bool has_gap =
        stretch->after_ms == 0 ? stretch->is_closed : stretch->after_ms > before_ms + CUT_GAP_MS;
    if (stretch->before.log == 0) {
        return FIT_NONE;
    }
    if (time_ms == before_ms) {
        return FIT_EXACT;
    }
    return time_ms == HISTORY_LATEST || time_ms - before_ms <= (has_gap ? CUT_LASTS_MS : CUT_GAP_MS)
               ? FIT_COVERS
               : FIT_NONE;
}

static bool is_current_better(const struct search *search, enum fit fit, enum fit best_fit) {
    if (!search->has_best || fit != best_fit) {
        return fit >= best_fit;
    }
    if (fit != FIT_NONE) {
        return !search->is_start;
    }
    return search->is_start ? search->best.after_ms == 0
                            : search->current.before.cut.time_ms > search->best.before.cut.time_ms;
}

static void end_stretch(struct search *search) {
    const enum fit fit = fit_of(&search->current, search->time_ms);
    const enum fit best_fit = fit_of(&search->best, search->time_ms);
    if (fit >= best_fit) {
        search->rival_ms = fit == best_fit && fit != FIT_NONE ? search->best.before.cut.time_ms : 0;
    }
    search->has_incomplete |= search->current.has_incomplete;
    if (is_current_better(search, fit, best_fit)) {
        cut_free(&search->best.before.cut);
        search->best = search->current;
        search->has_best = true;
    } else {
        cut_free(&search->current.before.cut);
    }
    search->current = (struct stretch){0};
}

static enum rd_err look_at(struct search *search, const struct log_reader *reader) {
    const struct cut *cut = &reader->cut;
    struct stretch *stretch = &search->current;
    if (!cut->is_complete && !search->force) {
        stretch->has_incomplete |=
            cut->time_ms <= search->time_ms && search->time_ms - cut->time_ms <= CUT_GAP_MS;
        return RD_OK;
    }
    search->has_passed_over = search->backups != NULL && !backup_lookup_finds(search->backups, cut);
    if (search->has_passed_over) {
        return RD_OK;
    }
    if (cut->time_ms < search->last_ms && search->time_ms != HISTORY_LATEST) {
        stretch->is_closed = true;
        end_stretch(search);
    }
    search->last_ms = cut->time_ms;
    if (cut->time_ms > search->time_ms) {
        stretch->after_ms = stretch->after_ms == 0 ? cut->time_ms : stretch->after_ms;
        search->above_ms =
            least(search->above_ms == 0 ? UINT64_MAX : search->above_ms, cut->time_ms);
        return RD_OK;
    }
    search->below_ms = most(search->below_ms, cut->time_ms);
    stretch->has_incomplete = false;
    stretch->damage = RD_OK;
    stretch->before.log = reader->number;
    stretch->before.at = reader->cut_at;
    return cut_copy(&stretch->before.cut, cut);
}

static void note_damage(struct stretch *stretch, enum rd_err err, const char *why) {
    if (stretch->after_ms == 0 && stretch->damage == RD_OK) {
        stretch->damage = disk_say(err, stretch->why, "%s", why);
    }
}

/* Gives each search its best stretch, whose cut is to be freed in any case. */
static enum rd_err scan(struct search *searches, size_t count, const char *folder, char *reason) {
    struct backup_folder_range logs;
    struct log_reader reader;
    char why[STORE_REASON_BYTES];
    enum rd_err read = RD_OK;
    enum rd_err err = history_find_logs(folder, &logs, reason);
    if (err != RD_OK) {
        return err;
    }
    cut_log_open(&reader, folder, logs.first);
    while (err == RD_OK && (read = cut_log_next(&reader, why)) != RD_EINCOMPLETE) {
        for (size_t i = 0; i < count && err == RD_OK; i++) {
            if (read != RD_OK) {
                note_damage(&searches[i].current, read, why);
            } else if (cut_is_within(&reader.cut, logs.first)) {
                err = look_at(&searches[i], &reader);
            }
        }
    }
    cut_log_close(&reader);
    for (size_t i = 0; i < count; i++) {
        end_stretch(&searches[i]);
    }
    return err == RD_OK ? RD_OK : disk_say(err, reason, "%s", rd_err_text(err));
}

static enum rd_err refuse(const struct search *search, const char *folder, char *reason) {
    const struct history_time_text below = history_time_show(search->below_ms);
    const struct history_time_text above = history_time_show(search->above_ms);
    const char *advice = search->has_incomplete
                             ? "; --force takes the nodes that did answer, which may lack writes"
                             : "";
    if (search->below_ms == 0 && search->above_ms == 0) {
        return disk_say(RD_ENOTFOUND, reason, NO_CUT "%s", folder, advice);
    }
    if (search->below_ms == 0 || search->above_ms == 0) {
        return disk_say(RD_ENOTFOUND, reason, "that time is outside the history, which %s at %s%s",
                        search->above_ms == 0 ? "ends" : "begins",
                        search->above_ms == 0 ? below.text : above.text, advice);
    }
    return disk_say(RD_ENOTFOUND, reason,
                    "the history has a gap at that time; the nearest times are %s and %s%s",
                    below.text, above.text, advice);
}

static enum rd_err refuse_rival(const struct search *search, char *reason) {
    const uint64_t later_ms = search->best.before.cut.time_ms;
    if (search->rival_ms == later_ms) {
        return disk_say(RD_ENOTFOUND, reason,
                        "the clock was set back, and two cuts have that time; name another one");
    }
    return disk_say(RD_ENOTFOUND, reason,
                    "the clock was set back, so that time occurs twice; name %s for the cut before "
                    "the change of the clock, or %s for the one after it",
                    history_time_show(search->rival_ms).text, history_time_show(later_ms).text);
}

static enum rd_err judge(const struct search *search, const char *folder, char *reason) {
    const struct stretch *best = &search->best;
    const enum fit fit = fit_of(best, search->time_ms);
    if (best->damage != RD_OK && fit != FIT_EXACT) {
        if (!search->force) {
            return disk_say(best->damage, reason, "%s", best->why);
        }
        fprintf(stderr, "Warning: %s.\n", best->why);
    }
    if (fit == FIT_NONE) {
        return refuse(search, folder, reason);
    }
    if (search->has_passed_over) {
        fprintf(stderr, "Warning: the cuts after %s are passed over, since %s.\n",
                history_time_show(best->before.cut.time_ms).text, search->backups->reason);
    }
    return search->rival_ms != 0 ? refuse_rival(search, reason) : RD_OK;
}

/* If each cut lacks a backup, the last one is found all the same: the caller may need only some of
 * its nodes, and otherwise names the missing file. */
enum rd_err history_find(const char *folder, uint64_t time_ms, bool force, struct found_cut *out,
                         char reason[STORE_REASON_BYTES]) {
    struct backup_lookup backups = {.folder = folder};
    struct search search = {.time_ms = time_ms,
                            .force = force,
                            .backups = time_ms == HISTORY_LATEST && !force ? &backups : NULL};
    enum rd_err err = scan(&search, 1, folder, reason);
    if (err == RD_OK && search.has_passed_over && search.best.before.log == 0) {
        search = (struct search){.time_ms = time_ms};
        err = scan(&search, 1, folder, reason);
    }
    err = err == RD_OK ? judge(&search, folder, reason) : err;
    cut_free(&out->cut);
    *out = search.best.before;
    backup_lookup_free(&backups);
    return err;
}

enum rd_err history_find_span(const char *folder, uint64_t since_ms, uint64_t until_ms,
                              struct found_cut *first, struct found_cut *last,
                              char reason[STORE_REASON_BYTES]) {
    struct search searches[] = {{.time_ms = since_ms, .is_start = true}, {.time_ms = until_ms}};
    const enum rd_err err = scan(searches, 2, folder, reason);
    *first = searches[0].best.before;
    *last = searches[1].best.before;
    return err;
}

/* ---- periods --------------------------------------------------------------------------------- */

struct listing {
    FILE *to;
    struct coverage period; /* that has not been printed yet */
    struct backup_lookup backups;
    bool lacks_backup; /* the last complete cut does */
    bool has_loss;     /* of more than the newest backups */
};

static void print_period(const struct listing *listing) {
    fprintf(listing->to, "%s to %s\n", history_time_show(listing->period.first_ms).text,
            history_time_show(listing->period.last_ms).text);
}

static void list_cut(struct listing *listing, const struct cut *cut) {
    struct coverage *period = &listing->period;
    const bool follows_loss = listing->lacks_backup;
    listing->lacks_backup = !backup_lookup_finds(&listing->backups, cut);
    if (listing->lacks_backup) {
        if (!follows_loss) {
            fprintf(stderr, "Warning: cuts from %s on are passed over, since %s.\n",
                    history_time_show(cut->time_ms).text, listing->backups.reason);
        }
        return;
    }
    listing->has_loss |= follows_loss;
    if (period->first_ms != 0 && (follows_loss || !coverage_continues(period, cut->time_ms))) {
        print_period(listing);
        fputs(cut->time_ms < period->last_ms ? "the clock was set back\n" : "gap\n", listing->to);
        *period = (struct coverage){0};
    }
    coverage_add(period, cut->time_ms);
}

enum rd_err history_find_periods(const char *folder, FILE *to, char reason[STORE_REASON_BYTES]) {
    struct backup_folder_range logs;
    struct log_reader reader;
    struct listing listing = {.to = to, .backups.folder = folder};
    enum rd_err err = history_find_logs(folder, &logs, reason);
    if (err != RD_OK) {
        return err;
    }
    unsigned sound_from = logs.first; /* cuts that need an earlier log cannot be restored */
    cut_log_open(&reader, folder, logs.first);
    while ((err = cut_log_next(&reader, reason)) != RD_EINCOMPLETE) {
        if (err != RD_OK) {
            fprintf(stderr, "Warning: %s.\n", reason);
            sound_from = cut_log_first_unharmed(&reader);
            listing.has_loss = true;
        } else if (reader.cut.is_complete && cut_is_within(&reader.cut, sound_from)) {
            list_cut(&listing, &reader.cut);
        }
    }
    cut_log_close(&reader);
    backup_lookup_free(&listing.backups);
    const bool has_period = listing.period.first_ms != 0;
    if (has_period) {
        print_period(&listing);
    }
    if (listing.has_loss || (listing.lacks_backup && !has_period)) {
        return disk_say(RD_ECORRUPT, reason, "parts of the history in %s are lost", folder);
    }
    return has_period ? RD_OK : disk_say(RD_ENOTFOUND, reason, NO_CUT, folder);
}
