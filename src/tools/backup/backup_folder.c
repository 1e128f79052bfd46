/* Folders of backups; see backup_folder.h. */
#include "tools/backup/backup_folder.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "store/common/disk.h"

#define MOST_DIGITS 9

const char *backup_folder_path(char out[PATH_MAX], const char *folder, unsigned number,
                               const char *suffix) {
    char name[32];
    snprintf(name, sizeof name, "%06u%s", number, suffix);
    return disk_path(out, folder, name);
}

unsigned backup_folder_number_of(const char *name, const char *suffix) {
    const size_t digits = strspn(name, "0123456789");
    const bool fits = digits > 0 && digits <= MOST_DIGITS && strcmp(name + digits, suffix) == 0;
    return fits ? (unsigned)strtoul(name, NULL, 10) : 0;
}

struct backup_folder_range backup_folder_numbers(const char *folder, const char *suffix) {
    struct backup_folder_range range = {0};
    DIR *list = opendir(folder);
    if (list == NULL) {
        return range;
    }
    for (const struct dirent *entry = readdir(list); entry != NULL; entry = readdir(list)) {
        const unsigned number = backup_folder_number_of(entry->d_name, suffix);
        if (number != 0 && (range.first == 0 || number < range.first)) {
            range.first = number;
        }
        range.last = number > range.last ? number : range.last;
    }
    closedir(list);
    return range;
}

const char *backup_folder_split(const char *path, char folder[PATH_MAX]) {
    size_t name_at = strlen(path);
    while (name_at > 0 && path[name_at - 1] == '/') {
        name_at--;
    }
    while (name_at > 0 && path[name_at - 1] != '/') {
        name_at--;
    }
    const int len = (int)(name_at > 1 ? name_at - 1 : 1);
    snprintf(folder, PATH_MAX, "%.*s", len, name_at == 0 ? "." : path);
    return path + name_at;
}

/* A job may keep its own output in the folder, under a name such as 20270104.log. */
static bool is_history_log(const char *folder, unsigned number) {
    char path[PATH_MAX];
    char start[sizeof BACKUP_LOG_KIND] = "";
    const int fd =
        open(backup_folder_path(path, folder, number, BACKUP_LOG_SUFFIX), O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return errno == EACCES;
    }
    const bool is_log =
        read(fd, start, sizeof start - 1) > 0 && strcmp(start, BACKUP_LOG_KIND) == 0;
    close(fd);
    return is_log;
}

enum backup_folder_kind backup_folder_kind(const char *folder) {
    if (backup_folder_numbers(folder, BACKUP_FULL_SUFFIX).last != 0 ||
        backup_folder_numbers(folder, BACKUP_INCREMENTAL_SUFFIX).last != 0) {
        return FOLDER_OF_NODE;
    }
    const struct backup_folder_range logs = backup_folder_numbers(folder, BACKUP_LOG_SUFFIX);
    if (is_history_log(folder, logs.first) || is_history_log(folder, logs.last)) {
        return FOLDER_OF_HISTORY;
    }
    return backup_folder_numbers(folder, BACKUP_SET_SUFFIX).last != 0 ? FOLDER_OF_SETS
                                                                      : FOLDER_UNUSED;
}

/* A file system that has no locks is used without. */
static enum rd_err open_locked(const char *folder, const char *path, int flags, int *out,
                               char *reason) {
    const int fd = open(path, flags | O_CLOEXEC, 0600);
    if (fd < 0) {
        return disk_say(disk_errno(errno), reason, "cannot write to %s: %s", folder,
                        strerror(errno));
    }
    if (flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
        close(fd);
        return disk_say(RD_EEXIST, reason, "another backup is writing to %s", folder);
    }
    *out = fd;
    return RD_OK;
}

static enum rd_err check_kind(const char *folder, enum backup_folder_kind kind, char *reason) {
    static const char *const contents[] = {
        [FOLDER_OF_NODE] = "the backups of a single node",
        [FOLDER_OF_SETS] = "backups of a whole cluster, which are made with --all",
        [FOLDER_OF_HISTORY] = "a history, which is kept with --follow"};
    const enum backup_folder_kind found = backup_folder_kind(folder);
    return found == FOLDER_UNUSED || found == kind
               ? RD_OK
               : disk_say(RD_ECONF, reason, "%s has %s; name another folder", folder,
                          contents[found]);
}

/* Linux sends the locks of files to an NFS or SMB server, but not those of folders. The folder is
 * locked too: that is what the tool of 0.8.0 does, and it holds if someone deletes the file. */
enum rd_err backup_folder_lock(const char *folder, enum backup_folder_kind kind,
                               struct backup_lock *out, char reason[STORE_REASON_BYTES]) {
    char path[PATH_MAX];
    struct backup_lock lock = {-1, -1};
    if (mkdir(folder, 0700) != 0 && errno != EEXIST) {
        return disk_say(disk_errno(errno), reason, "cannot write to %s: %s", folder,
                        strerror(errno));
    }
    enum rd_err err = open_locked(folder, folder, O_RDONLY | O_DIRECTORY, &lock.folder_fd, reason);
    if (err != RD_OK) {
        return err;
    }
    disk_path(path, folder, BACKUP_LOCK_NAME);
    err = check_kind(folder, kind, reason);
    if (err == RD_OK) {
        err = open_locked(folder, path, O_RDWR | O_CREAT | O_NOFOLLOW, &lock.file_fd, reason);
    }
    if (err != RD_OK) {
        close(lock.folder_fd);
        return err;
    }
    *out = lock;
    return RD_OK;
}

void backup_folder_unlock(const struct backup_lock *lock) {
    close(lock->file_fd);
    close(lock->folder_fd);
}
