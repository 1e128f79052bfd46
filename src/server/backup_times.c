/* When the last backup and the last cut were made; see backup_times.h. */
#include "server/backup_times.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/bounds.h"
#include "store/common/disk.h"

#define FILE_NAME "backup-times"
#define DIGITS 12
#define NUMBER "%012" PRIu64
#define WRITE_EVERY_S 60
#define GAP_S 5 /* a history that is silent for so long has a gap */

/* The numbers of the file. */
enum { BACKUP, CUT, BEGIN, COVERED, KEEP, EXPECTED, NUMBER_COUNT };

#define FILE_BYTES (NUMBER_COUNT * (DIGITS + 1))

void backup_times_load(struct backup_times *times, const char *dir) {
    char path[PATH_MAX];
    char text[FILE_BYTES + 1] = "";
    uint64_t numbers[NUMBER_COUNT] = {0};
    size_t count = 0;
    const int fd = open(disk_path(path, dir, FILE_NAME), O_RDONLY | O_CLOEXEC);
    *times = (struct backup_times){0};
    if (fd < 0) {
        return;
    }
    const bool is_read = read(fd, text, sizeof text - 1) > 0;
    close(fd);
    for (const char *at = text;
         is_read && count < NUMBER_COUNT && strspn(at, "0123456789") == DIGITS; at += DIGITS + 1) {
        numbers[count++] = strtoull(at, NULL, 10);
    }
    if (count > CUT) {
        times->backup_s = numbers[BACKUP];
        times->cut_s = numbers[CUT];
    }
    if (count == NUMBER_COUNT) {
        times->reach = (struct history_reach){numbers[BEGIN], numbers[COVERED], numbers[KEEP]};
        times->expected_s = numbers[EXPECTED];
    }
}

void backup_times_note_reach(struct backup_times *times, const struct history_reach *reach,
                             uint64_t client_id, uint64_t now_s) {
    const uint64_t silent_s = now_s - times->reported_s; /* huge if the clock went back */
    const bool is_longer = reach->keep_s != times->reach.keep_s
                               ? reach->keep_s > times->reach.keep_s
                               : reach->covered_s > times->reach.covered_s;
    if (client_id != times->reporter && silent_s < GAP_S && !is_longer) {
        return;
    }
    const uint64_t grown_s = times->expected_s + (silent_s < GAP_S ? silent_s : 0);
    times->expected_s = least(most(grown_s, reach->covered_s), reach->keep_s);
    times->reach = *reach;
    times->reporter = client_id;
    times->reported_s = now_s;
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
    const struct history_reach *reach = &times->reach;
    const int len = snprintf(text, sizeof text,
                             NUMBER " " NUMBER "\n" NUMBER " " NUMBER " " NUMBER " " NUMBER "\n",
                             times->backup_s, times->cut_s, reach->begin_s, reach->covered_s,
                             reach->keep_s, times->expected_s);
    const int fd =
        open(disk_path(path, dir, FILE_NAME), O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd >= 0) {
        (void)disk_write(fd, text, (size_t)len, 0);
        close(fd);
    }
}
