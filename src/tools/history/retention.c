/* Deleting the oldest part of a history; see retention.h. */
#include "tools/history/retention.h"

#include <sys/stat.h>
#include <unistd.h>

#include "base/bounds.h"
#include "store/common/disk.h"
#include "tools/backup/backup.h"
#include "tools/backup/cluster_members.h"
#include "tools/history/cut_log.h"

#define RESERVE_SHARE 10 /* the reserve is at most one part in so many of the disk */

/* The oldest backup of a node that a cut needs. */
struct need {
    char name[NODE_FOLDER_HEX + 1];
    unsigned backup;
};

/* A cut that can be restored, and the records behind it up to the next step. */
struct step {
    uint64_t covered_ms; /* before that cut */
    unsigned first_log;  /* the oldest that they need */
};

struct survey {
    struct coverage coverage;
    struct buf steps; /* a new one begins where a cut needs fewer logs */
    unsigned
        newest_log;   /* the oldest that the newest cut needs, complete or not; 0: there is none */
    struct buf needs; /* of all cuts that can be restored */
};

static struct need *find_need(const struct buf *needs, const char *name) {
    struct need *all = (struct need *)needs->base;
    for (size_t i = 0; i < buf_len(needs) / sizeof *all; i++) {
        if (strcmp(all[i].name, name) == 0) {
            return &all[i];
        }
    }
    return NULL;
}

static enum rd_err note_need(struct buf *needs, const struct cut_part *part) {
    struct need need = {.backup = part->backup};
    struct need *known = find_need(needs, cluster_members_folder(need.name, &part->node));
    if (known == NULL) {
        return buf_append(needs, &need, sizeof need);
    }
    known->backup = (unsigned)least(known->backup, need.backup);
    return RD_OK;
}

/* Parts that do not count are looked at too: later ones need what they need. */
static unsigned first_log_of(const struct cut *cut) {
    unsigned first_log = UINT_MAX;
    for (size_t i = 0; i < cut_part_count(cut); i++) {
        first_log = (unsigned)least(first_log, cut_parts(cut)[i].first_log);
    }
    return first_log;
}

static enum rd_err note_step(struct survey *survey, const struct cut *cut, bool is_covered) {
    const size_t count = buf_len(&survey->steps) / sizeof(struct step);
    struct step *last = count == 0 ? NULL : (struct step *)survey->steps.base + count - 1;
    const unsigned first_log = first_log_of(cut);
    if (is_covered) {
        coverage_add(&survey->coverage, cut->time_ms);
    }
    if (is_covered && (last == NULL || first_log > last->first_log)) {
        const struct step step = {survey->coverage.covered_ms, first_log};
        return buf_append(&survey->steps, &step, sizeof step);
    }
    if (last != NULL) {
        last->first_log = (unsigned)least(last->first_log, first_log);
    }
    return RD_OK;
}

static enum rd_err note_cut(struct survey *survey, const struct cut *cut, unsigned oldest,
                            struct backup_lookup *backups) {
    const bool is_within = cut_is_within(cut, oldest);
    survey->newest_log =
        (unsigned)least(is_within ? UINT_MAX : survey->newest_log, first_log_of(cut));
    enum rd_err err =
        note_step(survey, cut, is_within && cut->is_complete && backup_lookup_finds(backups, cut));
    for (size_t i = 0; err == RD_OK && i < cut_part_count(cut); i++) {
        const struct cut_part *part = &cut_parts(cut)[i];
        if (part->backup != 0 && part->first_log >= oldest) {
            err = note_need(&survey->needs, part);
        }
    }
    return err;
}

/* False: not all could be read, or there is no cut. To be freed in any case. */
static bool take_survey(struct survey *survey, const char *folder) {
    const unsigned oldest = backup_folder_numbers(folder, BACKUP_LOG_SUFFIX).first;
    char reason[STORE_REASON_BYTES];
    struct backup_lookup backups = {.folder = folder};
    struct log_reader reader;
    enum rd_err err = RD_OK;
    *survey = (struct survey){0};
    cut_log_open(&reader, folder, oldest);
    while (err != RD_ENOMEM && err != RD_EINCOMPLETE) {
        err = cut_log_next(&reader, reason);
        err = err == RD_OK ? note_cut(survey, &reader.cut, oldest, &backups) : err;
    }
    cut_log_close(&reader);
    backup_lookup_free(&backups);
    return err == RD_EINCOMPLETE && survey->newest_log != 0;
}

static void free_survey(struct survey *survey) {
    buf_free(&survey->steps);
    buf_free(&survey->needs);
}

/* Deletes the backups before the series of the one with that number; with 0 all. */
static void drop_series(const char *folder, unsigned needed) {
    char path[PATH_MAX];
    const unsigned first_full = backup_folder_numbers(folder, BACKUP_FULL_SUFFIX).first;
    unsigned kept = needed == 0 ? backup_newest(folder) + 1 : needed;
    while (needed != 0 && kept > 0 && access(backup_path(path, folder, kept, true), F_OK) != 0) {
        kept--;
    }
    for (unsigned number = kept; number-- > first_full;) {
        (void)unlink(backup_path(path, folder, number, false));
        (void)unlink(backup_path(path, folder, number, true));
    }
    if (needed == 0) {
        disk_remove(folder, "unfinished");
        disk_remove(folder, BACKUP_SUMMARY_NAME);
        disk_remove(folder, BACKUP_LOCK_NAME);
        (void)rmdir(folder);
    }
}

/* Returns what is covered. */
static struct coverage drop_backups(const struct retention *retention) {
    struct survey survey;
    glob_t folders;
    if (take_survey(&survey, retention->folder) &&
        disk_glob(retention->folder, NODE_FOLDER_GLOB, &folders) == 0) {
        for (size_t i = 0; i < folders.gl_pathc; i++) {
            const char *folder = folders.gl_pathv[i];
            const char *name = folder + strlen(folder) - NODE_FOLDER_HEX;
            const struct need *need = find_need(&survey.needs, name);
            if (need != NULL) {
                drop_series(folder, need->backup);
            } else if (!retention->is_member(retention->arg, name)) {
                drop_series(folder, 0);
            }
        }
        globfree(&folders);
    }
    free_survey(&survey);
    return survey.coverage;
}

/* The oldest log that the newest `keep_ms` need; 0: less than that is covered. */
static unsigned first_kept_log(const struct survey *survey, uint64_t keep_ms) {
    const struct step *steps = (const struct step *)survey->steps.base;
    unsigned first_log = UINT_MAX;
    for (size_t i = buf_len(&survey->steps) / sizeof *steps; i-- > 0;) {
        first_log = (unsigned)least(first_log, steps[i].first_log);
        if (survey->coverage.covered_ms - steps[i].covered_ms >= keep_ms) {
            return first_log;
        }
    }
    return 0;
}

static void drop_log(const char *folder, unsigned number) {
    char path[PATH_MAX];
    (void)unlink(backup_folder_path(path, folder, number, BACKUP_LOG_SUFFIX));
}

/* One more log stays, which may have tree nodes that a backup lacks (node_replay.c). */
struct coverage retention_keep(const struct retention *retention, uint64_t keep_ms) {
    struct survey survey;
    const bool is_known = take_survey(&survey, retention->folder);
    const unsigned needed = is_known ? first_kept_log(&survey, keep_ms) : 0;
    const unsigned oldest = backup_folder_numbers(retention->folder, BACKUP_LOG_SUFFIX).first;
    free_survey(&survey);
    for (unsigned number = oldest; number + 1 < needed; number++) {
        drop_log(retention->folder, number);
    }
    return drop_backups(retention);
}

bool retention_drop_oldest(const struct retention *retention, struct coverage *out) {
    const char *folder = retention->folder;
    const unsigned oldest = backup_folder_numbers(folder, BACKUP_LOG_SUFFIX).first;
    struct survey survey;
    const bool can_go = take_survey(&survey, folder) && oldest < survey.newest_log;
    free_survey(&survey);
    if (can_go) {
        drop_log(folder, oldest);
    }
    if (backup_folder_numbers(folder, BACKUP_LOG_SUFFIX).first <= oldest) {
        return false;
    }
    *out = drop_backups(retention);
    return true;
}

static uint64_t file_bytes(const char *folder, unsigned number, const char *suffix) {
    char path[PATH_MAX];
    struct stat about;
    return stat(backup_folder_path(path, folder, number, suffix), &about) == 0
               ? (uint64_t)about.st_size
               : 0;
}

/* A backup is on the disk twice while it is made: as it was fetched, and sorted. A log goes on
 * until the backups after it have ended, and a restore sorts one. */
uint64_t retention_reserve_bytes(const char *folder, uint64_t disk_bytes) {
    const unsigned log = backup_folder_numbers(folder, BACKUP_LOG_SUFFIX).last;
    uint64_t bytes = most(file_bytes(folder, log, BACKUP_LOG_SUFFIX),
                          file_bytes(folder, log - 1, BACKUP_LOG_SUFFIX));
    glob_t nodes;
    if (disk_glob(folder, NODE_FOLDER_GLOB, &nodes) == 0) {
        for (size_t i = 0; i < nodes.gl_pathc; i++) {
            const char *node = nodes.gl_pathv[i];
            const unsigned full = backup_folder_numbers(node, BACKUP_FULL_SUFFIX).last;
            bytes += file_bytes(node, full, BACKUP_FULL_SUFFIX);
        }
        globfree(&nodes);
    }
    return least(2 * bytes, disk_bytes / RESERVE_SHARE);
}
