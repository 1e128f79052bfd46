/* Keeping a history; see keeper.h. Old files are deleted in a thread of their own, since that reads
 * all logs, and cuts are not to wait for it. */
#include "tools/history/keeper.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/bounds.h"
#include "store/common/disk.h"
#include "store/common/thread.h"
#include "store/common/timing.h"
#include "tools/backup/backup_folder.h"
#include "tools/history/cut_log.h"
#include "tools/history/cutter.h"
#include "tools/history/history_time.h"
#include "tools/history/retention.h"

#define CUT_US 1000000
#define LOG_MS (UINT64_C(3600) * 1000)
#define SERIES_MS (24 * LOG_MS)
#define SILENCE_S 20
#define LOG_SHARE 40 /* a log ends early at this part of the disk, so that it can be deleted */
#define FUTILE_US 30000000 /* the pause after nothing could be deleted */

struct keeper {
    struct cutter cutter;
    struct connection_options from;
    struct log_writer writer;
    uint64_t log_began_us;
    uint64_t complete_us;          /* of the last complete cut, or of the start */
    bool is_kept;                  /* as the user was last told */
    char told[STORE_REASON_BYTES]; /* the last failure to find the members */

    struct retention retention;
    pthread_mutex_t deleting;
    atomic_uint usable_log; /* the last that has a cut with a part that counts */
};

/* ---- deleting -------------------------------------------------------------------------------- */

struct space {
    uint64_t free_bytes, total_bytes; /* both 0: not known */
};

static struct space space_of(const char *folder) {
    struct statvfs disk;
    if (statvfs(folder, &disk) != 0) {
        return (struct space){0};
    }
    return (struct space){(uint64_t)disk.f_bavail * disk.f_frsize,
                          (uint64_t)disk.f_blocks * disk.f_frsize};
}

static bool is_low(const char *folder) {
    const struct space space = space_of(folder);
    return space.free_bytes < retention_reserve_bytes(folder, space.total_bytes);
}

/* Cuts that were written since it was measured are made up for by the next one. */
static void note_coverage(struct keeper *keeper, const struct coverage *coverage) {
    struct follower_group *group = &keeper->cutter.group;
    pthread_mutex_lock(&group->lock);
    group->coverage = *coverage;
    group->is_measured = true;
    pthread_mutex_unlock(&group->lock);
}

/* False: there is nothing to delete. */
static bool drop_oldest(void *arg) {
    struct keeper *keeper = arg;
    struct coverage left = {0};
    pthread_mutex_lock(&keeper->deleting);
    const bool has_dropped = retention_drop_oldest(&keeper->retention, &left);
    if (has_dropped) {
        note_coverage(keeper, &left);
    }
    pthread_mutex_unlock(&keeper->deleting);
    if (has_dropped) {
        history_time_say("The disk is nearly full, so the oldest history was deleted. %s%s.",
                         left.first_ms != 0 ? "It now begins at " : "No complete cut is left",
                         left.first_ms != 0 ? history_time_show(left.first_ms).text : "");
    }
    return has_dropped;
}

/* Returns the number of the oldest log that is left. */
static unsigned drop_outdated(struct keeper *keeper) {
    pthread_mutex_lock(&keeper->deleting);
    const struct coverage left = retention_keep(&keeper->retention, keeper->cutter.group.keep_ms);
    note_coverage(keeper, &left);
    pthread_mutex_unlock(&keeper->deleting);
    return backup_folder_numbers(keeper->retention.folder, BACKUP_LOG_SUFFIX).first;
}

/* The history is measured anew with each log, and if another program has deleted the oldest. */
static void *run_janitor(void *arg) {
    struct keeper *keeper = arg;
    const char *folder = keeper->retention.folder;
    unsigned seen_log = 0;
    unsigned oldest_log = 0;
    uint64_t futile_us = 0;
    thread_give_way();
    for (;; sleep(1)) {
        const unsigned log = atomic_load(&keeper->usable_log);
        if (log != seen_log ||
            (log != 0 && backup_folder_numbers(folder, BACKUP_LOG_SUFFIX).first != oldest_log)) {
            oldest_log = drop_outdated(keeper);
            seen_log = log;
            futile_us = 0;
        }
        while (timing_now_us() >= futile_us && is_low(folder)) {
            if (!drop_oldest(keeper)) {
                history_time_say("The disk is nearly full, and the newest cut needs all that is "
                                 "left of the history. Make space in %s.",
                                 folder);
                futile_us = timing_now_us() + FUTILE_US;
            }
        }
    }
    return NULL;
}

static bool is_member(void *cutter, const char *name) {
    return cutter_knows(cutter, name);
}

/* ---- writing --------------------------------------------------------------------------------- */

static enum rd_err begin_log(struct keeper *keeper, char *reason) {
    enum rd_err err = cut_log_begin(&keeper->writer, reason);
    while (err == RD_EFULL && drop_oldest(keeper)) {
        err = cut_log_begin(&keeper->writer, reason);
    }
    keeper->log_began_us = timing_now_us();
    pthread_mutex_lock(&keeper->cutter.group.lock);
    keeper->cutter.group.log = keeper->writer.number;
    pthread_mutex_unlock(&keeper->cutter.group.lock);
    return err;
}

static bool is_log_due(const struct keeper *keeper) {
    const uint64_t total_bytes = space_of(keeper->writer.folder).total_bytes;
    return (timing_now_us() - keeper->log_began_us) / 1000 >=
               least(LOG_MS, keeper->cutter.group.keep_ms / 2) ||
           (total_bytes != 0 && keeper->writer.bytes > total_bytes / LOG_SHARE);
}

/* A lock on a network share can be lost, and writes to a deleted file succeed. */
static enum rd_err check_log(const struct log_writer *writer, char *reason) {
    char path[PATH_MAX];
    backup_folder_path(path, writer->folder, writer->number + 1, BACKUP_LOG_SUFFIX);
    if (access(path, F_OK) == 0) {
        return disk_say(RD_EEXIST, reason, "another backup has begun to write to %s",
                        writer->folder);
    }
    backup_folder_path(path, writer->folder, writer->number, BACKUP_LOG_SUFFIX);
    if (access(path, F_OK) != 0 && errno == ENOENT) {
        return disk_say(RD_ENOTFOUND, reason, "%s was deleted or moved while it was being written",
                        path);
    }
    return RD_OK;
}

/* A cutter_write_fn. */
static enum rd_err write_record(void *arg, const struct cut *cut, struct resp_slice rows,
                                char reason[STORE_REASON_BYTES]) {
    struct keeper *keeper = arg;
    enum rd_err err = check_log(&keeper->writer, reason);
    if (err != RD_OK) {
        return err;
    }
    do {
        err = cut_log_append(&keeper->writer, cut, rows, reason);
    } while (err == RD_EFULL && drop_oldest(keeper));
    if (err == RD_OK && cut_counting(cut) > 0) {
        atomic_store(&keeper->usable_log, keeper->writer.number);
    }
    return err;
}

static void tell_state(struct keeper *keeper, const struct cut *cut, uint64_t previous_ms) {
    if (cut->time_ms < previous_ms) {
        history_time_say("The clock was set back from %s. Cuts get the new times, and those with "
                         "the old ones are kept.",
                         history_time_show(previous_ms).text);
    }
    if (cut->is_complete) {
        if (!keeper->is_kept) {
            history_time_say("History is being kept.");
        }
        pthread_mutex_lock(&keeper->cutter.group.lock);
        keeper->cutter.group.saved_cuts++;
        coverage_add(&keeper->cutter.group.coverage, cut->time_ms);
        pthread_cond_broadcast(&keeper->cutter.group.changed);
        pthread_mutex_unlock(&keeper->cutter.group.lock);
        keeper->complete_us = timing_now_us();
        keeper->is_kept = true;
    } else if (keeper->is_kept && (timing_now_us() - keeper->complete_us) / 1000 > CUT_GAP_MS) {
        history_time_say(
            "The history has a gap: too few nodes have a backup and answer within %d ms.",
            CUT_LATE_MS);
        keeper->is_kept = false;
    }
}

static enum rd_err cut_once(struct keeper *keeper, char *reason) {
    const uint64_t previous_ms = keeper->cutter.last_ms;
    struct cut cut = {0};
    enum rd_err err = cutter_cut(&keeper->cutter, write_record, keeper, &cut, reason);
    if (err == RD_OK) {
        tell_state(keeper, &cut, previous_ms);
    }
    cut_free(&cut);
    if (err != RD_OK || !is_log_due(keeper)) {
        return err;
    }
    err = check_log(&keeper->writer, reason);
    return err == RD_OK ? begin_log(keeper, reason) : err;
}

/* ---- starting -------------------------------------------------------------------------------- */

/* A node that has lost its disk may have founded an empty cluster at the same address. Its cuts
 * would be complete, and look as if all keys had been deleted. */
static bool is_same_cluster(const char *folder, const struct cluster_members *members) {
    glob_t backups;
    for (size_t i = 0; i < members->count; i++) {
        char name[NODE_FOLDER_HEX + 1];
        char path[PATH_MAX];
        disk_path(path, folder, cluster_members_folder(name, &members->items[i].id));
        if (access(path, F_OK) == 0) {
            return true;
        }
    }
    const int found = disk_glob(folder, NODE_FOLDER_GLOB, &backups);
    bool has_backups = false;
    for (size_t i = 0; found == 0 && i < backups.gl_pathc; i++) {
        const char *node = backups.gl_pathv[i];
        has_backups |= backup_folder_kind(node) == FOLDER_OF_NODE || access(node, R_OK) != 0;
    }
    if (found == 0) {
        globfree(&backups);
    }
    return !has_backups;
}

static enum rd_err ask_members(const struct keeper *keeper, struct cluster_view *view,
                               char *reason) {
    const char *folder = keeper->writer.folder;
    const enum rd_err err = cluster_members_ask(&keeper->from, view, reason);
    if (err == RD_OK && !is_same_cluster(folder, &view->members)) {
        return disk_say(RD_ECONF, reason,
                        "%s has backups of another cluster than that of %s; name another folder",
                        folder, keeper->from.address);
    }
    return err;
}

/* All members may have new addresses by now. */
static void find_members_again(struct keeper *keeper) {
    struct cluster_view view = {0};
    char reason[STORE_REASON_BYTES] = "";
    if (ask_members(keeper, &view, reason) == RD_OK) {
        (void)cutter_follow(&keeper->cutter, &view.members); /* else it is tried again */
    } else if (strcmp(reason, keeper->told) != 0) {
        history_time_say("Cannot find the members, and will try again: %s.", reason);
    }
    memcpy(keeper->told, reason, sizeof reason);
    cluster_members_free(&view.members);
}

/* Finds where the last process has ended. Its last logs may have no cut. */
static void read_last_logs(struct keeper *keeper) {
    const char *folder = keeper->writer.folder;
    const struct backup_folder_range logs = backup_folder_numbers(folder, BACKUP_LOG_SUFFIX);
    keeper->writer.number = logs.last;
    for (unsigned first = logs.last; first >= most(logs.first, 1) && keeper->cutter.last_ms == 0;
         first -= (unsigned)least(first, logs.last - first + 1)) {
        char reason[STORE_REASON_BYTES];
        struct log_reader reader;
        enum rd_err err = RD_OK;
        cut_log_open(&reader, folder, first);
        while ((err = cut_log_next(&reader, reason)) != RD_EINCOMPLETE) {
            keeper->cutter.last_ms = err == RD_OK ? reader.cut.time_ms : keeper->cutter.last_ms;
        }
        keeper->writer.bytes = reader.at;
        cut_log_close(&reader);
    }
}

static enum rd_err start(struct keeper *keeper, char *reason) {
    struct cluster_view view = {0};
    pthread_t janitor;
    struct backup_lock lock; /* held until the process ends */
    enum rd_err err = ask_members(keeper, &view, reason);
    if (err == RD_OK) {
        err = backup_folder_lock(keeper->writer.folder, FOLDER_OF_HISTORY, &lock, reason);
    }
    if (err == RD_OK) {
        keeper->cutter.is_standalone = view.is_standalone;
        keeper->cutter.group.series_bytes = space_of(keeper->writer.folder).total_bytes / LOG_SHARE;
        read_last_logs(keeper);
        err = begin_log(keeper, reason);
    }
    if (err == RD_OK && (cutter_follow(&keeper->cutter, &view.members) != RD_OK ||
                         thread_start(&janitor, "delete", run_janitor, keeper) != RD_OK)) {
        err = disk_say(RD_ENOMEM, reason, "%s", rd_err_text(RD_ENOMEM));
    }
    cluster_members_free(&view.members);
    return err;
}

/* False: a signal has come. */
static bool sleep_until(const sigset_t *signals, uint64_t until_us) {
    uint64_t now_us = timing_now_us();
    do {
        const uint64_t left_us = until_us - least(now_us, until_us);
        const struct timespec left = {.tv_sec = (time_t)(left_us / 1000000),
                                      .tv_nsec = (long)(left_us % 1000000 * 1000)};
        if (sigtimedwait(signals, NULL, &left) > 0) {
            return false;
        }
        now_us = timing_now_us();
    } while (now_us < until_us);
    return true;
}

static struct keeper *new_keeper(const char *folder, const struct connection_options *from,
                                 uint64_t keep_ms) {
    struct keeper *keeper = calloc(1, sizeof *keeper);
    if (keeper == NULL || follower_group_init(&keeper->cutter.group) != RD_OK ||
        pthread_mutex_init(&keeper->deleting, NULL) != 0) {
        free(keeper);
        return NULL;
    }
    keeper->from = *from;
    keeper->from.silence_s = SILENCE_S;
    keeper->writer = (struct log_writer){.folder = folder, .fd = -1};
    keeper->retention = (struct retention){folder, is_member, &keeper->cutter};
    keeper->cutter.group.folder = folder;
    keeper->cutter.group.make_room = drop_oldest;
    keeper->cutter.group.make_room_arg = keeper;
    keeper->cutter.group.login = keeper->from;
    keeper->cutter.group.keep_ms = keep_ms;
    keeper->cutter.group.series_ms = least(SERIES_MS, keep_ms);
    return keeper;
}

enum rd_err keeper_run(const char *folder, const struct connection_options *from, uint64_t keep_ms,
                       char reason[STORE_REASON_BYTES]) {
    struct keeper *keeper = new_keeper(folder, from, keep_ms);
    sigset_t signals;
    if (keeper == NULL) {
        return disk_say(RD_ENOMEM, reason, "%s", rd_err_text(RD_ENOMEM));
    }
    enum rd_err err = start(keeper, reason);
    sigemptyset(&signals);
    sigaddset(&signals, SIGINT);
    sigaddset(&signals, SIGTERM);
    pthread_sigmask(SIG_BLOCK, &signals, NULL);
    uint64_t began_us = timing_now_us();
    for (bool goes_on = true; err == RD_OK && goes_on;) {
        goes_on = sleep_until(&signals, began_us + CUT_US); /* a last cut follows a signal */
        began_us = timing_now_us();
        err = cut_once(keeper, reason);
        if (err == RD_OK && goes_on && !cutter_has_stream(&keeper->cutter)) {
            find_members_again(keeper);
        }
    }
    if (err == RD_OK) {
        history_time_say("Stopped. No history is kept from now on.");
    }
    return err;
}
