/* When this node was last backed up, and when a history last saved a complete cut, as
 * `redynamo-tools backup` has reported it.
 *
 * A restart must not hide that backups have stopped. So the times are also in a file of the data
 * directory, as two decimal numbers. It is not synced, and a node can do without it. */
#ifndef RD_SERVER_BACKUP_TIMES_H
#define RD_SERVER_BACKUP_TIMES_H

#include <stdbool.h>
#include <stdint.h>

/* Seconds since 1970; 0: never. */
struct backup_times {
    uint64_t backup_s, cut_s;
    uint64_t written_s; /* private */

    /* Since this process began, for Redis's rdb_ fields: */
    uint64_t backup_count;
    uint64_t changed_rows; /* of driver_stats, at the last backup */
    uint64_t began_s;      /* when the last one began */
    uint64_t took_s;       /* of the last one that was saved */
    uint32_t running;      /* connections that are reading one */
    bool is_sent;          /* the last one was read to its end */
    bool has_refused_save; /* SAVE or BGSAVE, since the last one began */
};

/* Reads them from `dir`. Without a sound file both are 0. */
void backup_times_load(struct backup_times *times, const char *dir);

/* Notes a cut or a backup. The time of a cut reaches the file up to a minute later. */
void backup_times_note(struct backup_times *times, const char *dir, bool is_cut, uint64_t now_s);

#endif
