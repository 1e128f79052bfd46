/* When the last backup and the last cut were made; see backup_times.h. */
#include "server/backup_times.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "store/common/disk.h"

#define FILE_NAME "backup-times"
#define DIGITS 12
#define FILE_BYTES (2 * (DIGITS + 1))
#define WRITE_EVERY_S 60

void backup_times_load(struct backup_times *times, const char *dir) {
    char path[PATH_MAX];
    char text[FILE_BYTES + 1] = "";
    const int fd = open(disk_path(path, dir, FILE_NAME), O_RDONLY | O_CLOEXEC);
    *times = (struct backup_times){0};
    if (fd < 0) {
        return;
    }
    const char *second = text + DIGITS + 1;
    if (read(fd, text, sizeof text - 1) == sizeof text - 1 &&
        strspn(text, "0123456789") == DIGITS && strspn(second, "0123456789") == DIGITS) {
        times->backup_s = strtoull(text, NULL, 10);
        times->cut_s = strtoull(second, NULL, 10);
    }
    close(fd);
}

/* The file is overwritten in place: to replace it would make the file system sync it. */
void backup_times_note(struct backup_times *times, const char *dir, bool is_cut, uint64_t now_s) {
    char path[PATH_MAX];
    char text[2 * FILE_BYTES];
    const bool is_due = !is_cut || times->cut_s == 0 || now_s - times->written_s >= WRITE_EVERY_S;
    *(is_cut ? &times->cut_s : &times->backup_s) = now_s;
    if (!is_cut) {
        times->backup_count++;
        times->took_s = times->began_s != 0 && now_s > times->began_s ? now_s - times->began_s : 0;
    }
    if (!is_due) {
        return;
    }
    times->written_s = now_s;
    const int len = snprintf(text, sizeof text, "%0*" PRIu64 " %0*" PRIu64 "\n", DIGITS,
                             times->backup_s, DIGITS, times->cut_s);
    const int fd =
        open(disk_path(path, dir, FILE_NAME), O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd >= 0) {
        (void)disk_write(fd, text, (size_t)len, 0);
        close(fd);
    }
}
