/* A new store in a subfolder; see staging.h.
 *
 * data.db alone says which engine a folder has (open.c), and each engine ignores the other's files.
 * So the files of blocks arrive before their data.db and leave after it. */
#include "store/directory/staging.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "base/bounds.h"
#include "replication/core/level.h"
#include "store/block/block_file.h"
#include "store/blocks_engine/leaves_file.h"
#include "store/blocks_engine/store_blocks.h"
#include "store/common/disk.h"
#include "store/common/sqlite_file.h"
#include "store/common/timing.h"
#include "store/directory/aside.h"
#include "store/directory/open.h"
#include "store/store_engine.h"

#define BUILD_FOLDER "restoring.tmp" /* it is emptied: not a name that an operator would use */
#define COMMIT_BYTES ((uint64_t)1 << 20)
#define MERGE_BYTES ((uint64_t)64 << 20)

static const char *const files_of_blocks[] = {BLOCK_FILE, "journal0", "journal1", NULL};

enum rd_err staging_commit(struct store *store, uint64_t *unmerged_bytes) {
    store_commit(store, 0);
    store_await_commit(store);
    enum rd_err err = store_waiting(store, 0)->err;
    store_forget(store);
    /* The blocks engine would refuse commits that come faster than it merges. */
    if (err == RD_OK && *unmerged_bytes >= MERGE_BYTES &&
        store_engine_of(store) == STORE_ENGINE_BLOCKS) {
        *unmerged_bytes = 0;
        err = store_blocks_merge(store);
    }
    return err;
}

enum rd_err staging_check(const char *folder, FILE *report, char reason[STORE_REASON_BYTES]) {
    fprintf(report, "checking the copy: ");
    if (store_check(folder, report) != 0) {
        return disk_say(RD_ECORRUPT, reason, "the copy is damaged");
    }
    if (disk_file_bytes(folder, SQLITE_FILE_NAME "-wal") == 0) { /* the check leaves an empty one */
        disk_remove(folder, SQLITE_FILE_NAME "-wal");
    }
    return RD_OK;
}

/* Follows no link: root may be at work, and the node's user can put one in the folder's place. */
static void empty_and_remove(const char *folder) {
    int fd = open(folder, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0) {
        return;
    }
    DIR *list = fdopendir(fd);
    if (list == NULL) {
        close(fd);
        return;
    }
    for (const struct dirent *entry; (entry = readdir(list)) != NULL;) {
        (void)unlinkat(fd, entry->d_name, 0);
    }
    closedir(list);
    (void)rmdir(folder);
}

void staging_clean_up(const char *dir, const char *folder) {
    empty_and_remove(folder);
    if (store_engine_in(dir, STORE_ENGINE_BLOCKS) == STORE_ENGINE_SQLITE &&
        disk_sync_dir(dir) == RD_OK) {
        for (size_t i = 0; files_of_blocks[i] != NULL; i++) {
            disk_remove(dir, files_of_blocks[i]);
        }
        disk_remove(dir, LEAVES_FILE);
    }
}

/* Root may work on the folder of a node that runs as another user, so no link is followed. */
static bool take_rights(const char *folder, const char *name, const struct stat *like) {
    const int flags = O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC;
    int at = open(folder, flags | O_DIRECTORY);
    if (at < 0) {
        return false;
    }
    int fd = openat(at, name, flags);
    close(at);
    if (fd < 0) {
        return false;
    }
    bool is_done = (geteuid() != 0 || fchown(fd, like->st_uid, like->st_gid) == 0) &&
                   fchmod(fd, like->st_mode & 0777) == 0;
    close(fd);
    return is_done;
}

enum rd_err staging_move_in(const struct store_conf *conf, const char *folder,
                            const struct stat *like, char reason[STORE_REASON_BYTES]) {
    char from[PATH_MAX];
    char to[PATH_MAX];
    for (size_t i = 0; conf->engine == STORE_ENGINE_BLOCKS && files_of_blocks[i] != NULL; i++) {
        disk_path(from, folder, files_of_blocks[i]);
        if (!take_rights(folder, files_of_blocks[i], like) ||
            rename(from, disk_path(to, conf->dir, files_of_blocks[i])) != 0) {
            return disk_say(disk_errno(errno), reason, "cannot move %s: %s", from, strerror(errno));
        }
    }
    disk_path(from, folder, SQLITE_FILE_NAME);
    if (!take_rights(folder, SQLITE_FILE_NAME, like)) {
        return disk_say(RD_EIO, reason, "cannot set the owner of %s: %s", from, strerror(errno));
    }
    return sqlite_file_replace(conf->dir, from, reason);
}

/* ---- a store of given rows ------------------------------------------------------------------- */

static enum rd_err put_row(struct store *store, const struct block_row *row) {
    struct store_put put = {
        .at = row->at, .due_ms = row->due_ms, .is_live = row->live, .new_digest = row->digest};
    enum rd_err err = blob_new(row->value, row->value_len, &put.value);
    err = err == RD_OK ? store_put(store, &put) : err;
    blob_unref(put.value);
    return err;
}

/* For the engine sqlite. */
static enum rd_err commit_all(struct store *store, const struct row_source *rows) {
    struct block_row row;
    uint64_t open_bytes = 0;
    enum rd_err err = RD_OK;
    while (err == RD_OK && (err = rows->next(rows->arg, &row)) == RD_OK) {
        open_bytes += block_row_bytes(&row);
        err = put_row(store, &row);
        if (err == RD_OK && open_bytes >= COMMIT_BYTES) {
            err = staging_commit(store, &open_bytes);
            open_bytes = 0;
        }
    }
    err = err == RD_ENOTFOUND ? staging_commit(store, &open_bytes) : err;
    return err == RD_OK ? store_set_fsync(store, STORE_FSYNC_ALWAYS) : err;
}

static enum rd_err put_all(struct store *store, const struct staging_source *source) {
    store_set_level(store, most(source->level, LEVEL_TREES));
    return store_engine_of(store) == STORE_ENGINE_BLOCKS ? store_blocks_load(store, &source->rows)
                                                         : commit_all(store, &source->rows);
}

static enum rd_err fill(const struct store_conf *conf, const char *folder,
                        const struct staging_source *source, char *reason) {
    struct store_conf fresh = *conf;
    struct store *store = NULL;
    fresh.dir = folder;
    fresh.fsync = STORE_FSYNC_NO;
    if (mkdir(folder, 0700) != 0) {
        return disk_say(disk_errno(errno), reason, "cannot make %s: %s", folder, strerror(errno));
    }
    enum rd_err err = store_open(&fresh, &store, reason);
    if (err == RD_OK && (err = put_all(store, source)) != RD_OK) {
        (void)disk_say(err, reason, "cannot copy the rows to %s: %s", folder, rd_err_text(err));
    }
    store_close(&store);
    return err;
}

static bool has_file(const char *dir, const char *name) {
    char path[PATH_MAX];
    return access(disk_path(path, dir, name), F_OK) == 0;
}

static bool has_data(const char *dir) {
    bool any = has_file(dir, SQLITE_FILE_NAME) || has_file(dir, SQLITE_FILE_NAME "-wal");
    for (size_t i = 0; files_of_blocks[i] != NULL; i++) {
        any = any || has_file(dir, files_of_blocks[i]);
    }
    return any;
}

static enum rd_err set_aside(const char *dir, FILE *report, char *reason) {
    char name[ASIDE_NAME_BYTES];
    enum rd_err err = store_set_aside(dir, timing_wall_ms() / 1000, name, reason);
    if (err == RD_OK) {
        fprintf(report, "The data that was there has been moved to %s/%s.\n", dir, name);
    }
    return err;
}

static enum rd_err build(const struct store_conf *conf, const struct staging_source *source,
                         const struct stat *like, FILE *report, char *reason) {
    char folder[PATH_MAX];
    staging_clean_up(conf->dir, disk_path(folder, conf->dir, BUILD_FOLDER));
    enum rd_err err = fill(conf, folder, source, reason);
    err = err == RD_OK ? staging_check(folder, report, reason) : err;
    if (err == RD_OK && has_data(conf->dir)) {
        err = set_aside(conf->dir, report, reason);
    }
    err = err == RD_OK ? staging_move_in(conf, folder, like, reason) : err;
    staging_clean_up(conf->dir, folder);
    return err;
}

enum rd_err staging_build(const struct store_conf *conf, const struct staging_source *source,
                          bool replace, FILE *report, char reason[STORE_REASON_BYTES]) {
    struct stat like;
    int lock = -1;
    if ((mkdir(conf->dir, 0700) != 0 && errno != EEXIST) || stat(conf->dir, &like) != 0) {
        return disk_say(RD_EIO, reason, "cannot make %s: %s", conf->dir, strerror(errno));
    }
    like.st_mode = 0600;
    enum rd_err err = sqlite_dir_lock(conf->dir, &lock, reason);
    if (err != RD_OK) {
        return err;
    }
    if (geteuid() == 0 && fchown(lock, like.st_uid, like.st_gid) != 0) { /* the node writes to it */
        err = disk_say(RD_EIO, reason, "cannot set the owner of files in %s: %s", conf->dir,
                       strerror(errno));
    } else if (!replace && has_data(conf->dir)) {
        err =
            disk_say(RD_EEXIST, reason,
                     "%s already has a node's data; with --replace that is moved aside", conf->dir);
    } else {
        err = build(conf, source, &like, report, reason);
    }
    close(lock);
    return err;
}
