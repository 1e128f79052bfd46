/* Backups of all nodes of a cluster; see backup_set.h. */
#include "tools/backup/backup_set.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "health/spread_text.h"
#include "store/common/disk.h"
#include "store/common/thread.h"
#include "tools/backup/cluster_members.h"

#define FIRST_LINE "Redynamo backup set 1\n"
#define LAST_LINE "end\n"
#define MOST_SET_BYTES ((off_t)1 << 20)

/* ---- making one ------------------------------------------------------------------------------ */

/* The backup of one member, in a thread of its own. */
struct task {
    struct backup_order order;
    char folder[PATH_MAX];
    pthread_t thread;
    bool has_thread;
    enum rd_err err;
    struct backup_number made;
    char reason[STORE_REASON_BYTES];
};

static void *run_task(void *arg) {
    struct task *task = arg;
    task->err = backup_make(&task->order, &task->made, task->reason);
    return NULL;
}

static void start_task(struct task *task, const struct backup_order *order,
                       const struct cluster_member *member) {
    char name[NODE_FOLDER_HEX + 1];
    task->order = *order;
    task->order.folder =
        disk_path(task->folder, order->folder, cluster_members_folder(name, &member->id));
    task->order.from.address = member->address;
    task->order.node = &member->id;
    if (member->role >= ROLE_ORPHANED) {
        task->err = disk_say(RD_ENOTFOUND, task->reason,
                             "it was removed, and the others are still copying its partitions");
        return;
    }
    task->has_thread = thread_start(&task->thread, "fetch", run_task, task) == RD_OK;
    if (!task->has_thread) {
        run_task(task);
    }
}

static enum rd_err write_set(const char *folder, const struct buf *text, char *reason) {
    char unfinished[PATH_MAX];
    char path[PATH_MAX];
    const unsigned number = backup_folder_numbers(folder, BACKUP_SET_SUFFIX).last + 1;
    backup_folder_path(path, folder, number, BACKUP_SET_SUFFIX);
    (void)unlink(disk_path(unfinished, folder, "unfinished"));
    const int fd = open(unfinished, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    const bool is_written = fd >= 0 && disk_write(fd, buf_data(text), buf_len(text), 0) == RD_OK &&
                            fsync(fd) == 0 && rename(unfinished, path) == 0 &&
                            disk_sync_dir(folder) == RD_OK;
    const enum rd_err err =
        is_written ? RD_OK : disk_say(RD_EIO, reason, "cannot write %s: %s", path, strerror(errno));
    if (fd >= 0) {
        close(fd);
    }
    if (is_written) {
        printf("%s names these backups.\n", path);
    }
    return err;
}

/* Waits for the tasks, and lists those that have succeeded in `text` and `present`. */
static enum rd_err gather(struct task *tasks, const struct cluster_members *members,
                          struct buf *text, struct buf *present, size_t *missing) {
    enum rd_err err = buf_printf(text, FIRST_LINE);
    for (size_t i = 0; i < members->count; i++) {
        const struct cluster_member *member = &members->items[i];
        struct task *task = &tasks[i];
        char name[NODE_FOLDER_HEX + 1];
        char path[PATH_MAX];
        if (task->has_thread) {
            pthread_join(task->thread, NULL);
        }
        cluster_members_folder(name, &member->id);
        if (task->err == RD_OK && err == RD_OK) {
            backup_path(path, name, task->made.number, task->made.full);
            err = buf_printf(text, "%s %s\n", path, member->address);
            err = err == RD_OK ? buf_append(present, &member->id, sizeof member->id) : err;
        } else if (task->err != RD_OK && member->role != ROLE_GONE) {
            fprintf(stderr, "Node %s was not backed up: %s.\n", name, task->reason);
            (*missing)++;
        }
    }
    return err == RD_OK ? buf_printf(text, LAST_LINE) : err;
}

/* A key that has moved between the backups of two nodes may be in neither. */
static bool have_keys_moved(const struct task *tasks, size_t count) {
    const struct task *first = NULL;
    for (const struct task *task = tasks; task < tasks + count; task++) {
        first = first == NULL && task->err == RD_OK ? task : first;
        if (task->err == RD_OK && task->made.spread_change != first->made.spread_change) {
            return true;
        }
    }
    return false;
}

static enum rd_err back_up_members(const struct backup_order *order,
                                   const struct cluster_view *view, size_t *missing, char *reason) {
    const struct cluster_members *members = &view->members;
    struct task *tasks = calloc(members->count, sizeof *tasks);
    struct buf text = {0};
    struct buf present = {0};
    for (size_t i = 0; tasks != NULL && i < members->count; i++) {
        start_task(&tasks[i], order, &members->items[i]);
    }
    enum rd_err err = tasks == NULL ? RD_ENOMEM : gather(tasks, members, &text, &present, missing);
    if (err != RD_OK) {
        (void)disk_say(err, reason, "%s", rd_err_text(err));
    } else if (!cluster_members_suffice(members, view->write_quorum,
                                        (const struct node_id *)buf_data(&present),
                                        buf_len(&present) / sizeof(struct node_id))) {
        err = disk_say(RD_ENOQUORUM, reason,
                       "so many nodes are missing that the others may lack acknowledged writes");
    } else if (have_keys_moved(tasks, members->count)) {
        err = disk_say(RD_EREFUSED, reason, BACKUP_KEYS_MOVED);
    } else {
        err = write_set(order->folder, &text, reason);
    }
    free(tasks);
    buf_free(&text);
    buf_free(&present);
    return err;
}

enum rd_err backup_set_make(const struct backup_order *order, size_t *missing,
                            char reason[STORE_REASON_BYTES]) {
    struct cluster_view view = {0};
    struct backup_lock lock = {-1, -1};
    *missing = 0;
    enum rd_err err = cluster_members_ask(&order->from, &view, reason);
    if (err == RD_OK && view.moves_keys) {
        err = disk_say(RD_EREFUSED, reason, SPREAD_TEXT_NO_BACKUP);
    }
    err = err == RD_OK ? backup_folder_lock(order->folder, FOLDER_OF_SETS, &lock, reason) : err;
    if (err == RD_OK) {
        err = back_up_members(order, &view, missing, reason);
        backup_folder_unlock(&lock);
    }
    cluster_members_free(&view.members);
    return err;
}

/* ---- reading one ----------------------------------------------------------------------------- */

/* The length of the path with which a line begins; 0: it has none. */
static size_t path_len_of(struct resp_slice line) {
    char start[32] = "";
    memcpy(start, line.data, line.len < sizeof start ? line.len : sizeof start - 1);
    if (strspn(start, "0123456789abcdef") != NODE_FOLDER_HEX || start[NODE_FOLDER_HEX] != '/') {
        return 0;
    }
    char *name = start + NODE_FOLDER_HEX + 1;
    name[strcspn(name, " ")] = 0;
    return backup_number_of(name) != 0 ? strlen(start) : 0;
}

enum rd_err backup_set_decode(struct resp_slice text, const char *folder, struct buf *paths) {
    if (!resp_slice_begins(text, FIRST_LINE)) {
        return RD_ECORRUPT;
    }
    struct resp_slice rest = {text.data + strlen(FIRST_LINE), text.len - strlen(FIRST_LINE)};
    enum rd_err err = RD_OK;
    do {
        const uint8_t *end = memchr(rest.data, '\n', rest.len);
        const size_t len = end == NULL ? 0 : (size_t)(end + 1 - rest.data);
        const size_t path_len = path_len_of((struct resp_slice){rest.data, len});
        if (path_len == 0) {
            return RD_ECORRUPT;
        }
        err = buf_printf(paths, "%s/%.*s%c", folder, (int)path_len, (const char *)rest.data, 0);
        rest = (struct resp_slice){rest.data + len, rest.len - len};
    } while (err == RD_OK && !resp_slice_equal(rest, resp_slice_text(LAST_LINE)));
    return err;
}

static enum rd_err read_set(const char *path, struct buf *paths, char *reason) {
    char folder[PATH_MAX];
    struct stat about;
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &about) != 0) {
        (void)disk_say(RD_EIO, reason, "cannot read %s: %s", path, strerror(errno));
        if (fd >= 0) {
            close(fd);
        }
        return RD_EIO;
    }
    const size_t len = (size_t)(about.st_size < MOST_SET_BYTES ? about.st_size : MOST_SET_BYTES);
    uint8_t *text = malloc(len + 1);
    enum rd_err err = text == NULL ? RD_ENOMEM : run_read_at(fd, text, len, 0);
    (void)backup_folder_split(path, folder);
    err = err == RD_OK ? backup_set_decode((struct resp_slice){text, len}, folder, paths) : err;
    free(text);
    close(fd);
    if (err == RD_ECORRUPT) {
        return disk_say(err, reason, "%s is damaged, or was made by a newer release", path);
    }
    return err == RD_OK ? err : disk_say(err, reason, "cannot read %s: %s", path, rd_err_text(err));
}

enum rd_err backup_set_expand(const char *path, struct buf *paths,
                              char reason[STORE_REASON_BYTES]) {
    char other[PATH_MAX];
    const unsigned newest = backup_folder_numbers(path, BACKUP_SET_SUFFIX).last;
    if (newest != 0) {
        return read_set(backup_folder_path(other, path, newest, BACKUP_SET_SUFFIX), paths, reason);
    }
    if (backup_folder_number_of(backup_folder_split(path, other), BACKUP_SET_SUFFIX) != 0) {
        return read_set(path, paths, reason);
    }
    const enum rd_err err = buf_append(paths, path, strlen(path) + 1);
    return err == RD_OK ? err : disk_say(err, reason, "%s", rd_err_text(err));
}
