/* Deleting the oldest part of a history; see retention.h. */
#include "tools/history/retention.h"

#include <unistd.h>

#include "base/bounds.h"
#include "store/common/disk.h"
#include "tools/backup/backup.h"
#include "tools/backup/cluster_members.h"
#include "tools/history/cut_log.h"
#include "tools/history/history_time.h"

#define HEX "[0-9a-f]"

/* The oldest backup of a node that a cut needs. */
struct need {
    char name[NODE_FOLDER_HEX + 1];
    unsigned backup;
};

struct survey {
    unsigned first_log; /* the oldest that a wanted cut needs; UINT_MAX: there is no such cut */
    uint64_t first_ms;  /* of the first cut that can be restored; 0: there is none */
    struct buf needs;   /* of all cuts that can be restored */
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

/* Parts that do not count are looked at too: later ones need what they need. The last cut that is
 * not after `since_ms` stands for that time. False: not all could be read. */
static bool take_survey(struct survey *survey, const char *folder, uint64_t since_ms) {
    const unsigned oldest = backup_folder_numbers(folder, BACKUP_LOG_SUFFIX).first;
    char reason[STORE_REASON_BYTES];
    struct log_reader reader;
    const struct cut *cut = &reader.cut;
    enum rd_err err = RD_OK;
    *survey = (struct survey){.first_log = UINT_MAX};
    cut_log_open(&reader, folder, oldest);
    while (err != RD_ENOMEM && err != RD_EINCOMPLETE) {
        err = cut_log_next(&reader, reason);
        if (err == RD_OK && cut_is_within(cut, oldest)) {
            survey->first_ms = survey->first_ms == 0 ? cut->time_ms : survey->first_ms;
            survey->first_log = cut->time_ms <= since_ms ? UINT_MAX : survey->first_log;
        }
        for (size_t i = 0; err == RD_OK && i < cut_part_count(cut); i++) {
            const struct cut_part *part = &cut_parts(cut)[i];
            survey->first_log = (unsigned)least(survey->first_log, part->first_log);
            err = part->backup != 0 && part->first_log >= oldest ? note_need(&survey->needs, part)
                                                                 : RD_OK;
        }
    }
    cut_log_close(&reader);
    return err == RD_EINCOMPLETE && survey->first_ms != 0;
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
        (void)rmdir(folder);
    }
}

/* Returns the time at which the history begins. */
static uint64_t drop_backups(const struct retention *retention) {
    struct survey survey;
    glob_t folders;
    if (take_survey(&survey, retention->folder, 0) &&
        disk_glob(retention->folder, HEX HEX HEX HEX HEX HEX HEX HEX, &folders) == 0) {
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
    buf_free(&survey.needs);
    return survey.first_ms;
}

/* The oldest log that the cuts from `since_ms` on need; 0: that is not known. */
static unsigned find_first_log(const char *folder, uint64_t since_ms) {
    struct survey survey;
    const bool is_known = take_survey(&survey, folder, since_ms);
    buf_free(&survey.needs);
    return is_known ? survey.first_log : 0;
}

static void drop_log(const char *folder, unsigned number) {
    char path[PATH_MAX];
    (void)unlink(backup_folder_path(path, folder, number, BACKUP_LOG_SUFFIX));
}

/* One more log stays, which may have tree nodes that a backup lacks (node_replay.c). */
void retention_keep_since(const struct retention *retention, uint64_t since_ms) {
    const unsigned needed = find_first_log(retention->folder, since_ms);
    const unsigned oldest = backup_folder_numbers(retention->folder, BACKUP_LOG_SUFFIX).first;
    for (unsigned number = oldest; number + 1 < needed; number++) {
        drop_log(retention->folder, number);
    }
    (void)drop_backups(retention);
}

uint64_t retention_drop_oldest(const struct retention *retention) {
    const char *folder = retention->folder;
    const unsigned oldest = backup_folder_numbers(folder, BACKUP_LOG_SUFFIX).first;
    if (oldest >= find_first_log(folder, HISTORY_LATEST)) {
        return 0;
    }
    drop_log(folder, oldest);
    return backup_folder_numbers(folder, BACKUP_LOG_SUFFIX).first > oldest ? drop_backups(retention)
                                                                           : 0;
}
