/* When this node was last backed up, when a history last saved a complete cut, and how far back
 * that history reaches, as `redynamo-tools backup` has reported it.
 *
 * A restart must not hide that backups have stopped, or that a history has shrunk. So this is also
 * in a file of the data directory, as decimal numbers: the two times in its first line, the reach
 * and the expected time in its second, which 0.8.0 neither reads nor writes. It is not synced, and
 * a node can do without it. */
#ifndef RD_SERVER_BACKUP_TIMES_H
#define RD_SERVER_BACKUP_TIMES_H

#include <stdint.h>

#define BACKUP_TIMES_MOST_S UINT64_C(999999999999) /* fits into the file */

/* How far back a history reaches. */
struct history_reach {
    uint64_t begin_s;   /* its oldest time, by its own clock */
    uint64_t covered_s; /* the time that can be restored, without gaps */
    uint64_t keep_s;    /* its --keep; 0: no history has reported */
};

/* Seconds since 1970; 0: never. */
struct backup_times {
    uint64_t backup_s, cut_s;
    struct history_reach reach;
    /* What it would cover had nothing been deleted too early. The node counts this, because the
     * tool cannot tell a new history from one whose disk was lost. */
    uint64_t expected_s;
    uint64_t written_s, reporter, reported_s; /* private */

    /* Since this process began, for Redis's rdb_ fields: */
    uint64_t backup_count;
    uint64_t changed_rows; /* of driver_stats, at the last backup */
    uint64_t began_s;      /* when the last one began */
    uint64_t took_s;       /* of the last one that was saved */
    uint32_t running;      /* connections that are reading one */
    bool is_sent;          /* the last one was read to its end */
    bool has_refused_save; /* SAVE or BGSAVE, since the last one began */
};

/* Reads them from `dir`. Without a sound file all are 0. */
void backup_times_load(struct backup_times *times, const char *dir);

/* Notes a cut or a backup. The time of a cut reaches the file up to a minute later. */
void backup_times_note(struct backup_times *times, const char *dir, bool is_cut, uint64_t now_s);

/* Notes the reach that the client with that id reports with a cut; call it before
 * backup_times_note. Of several histories the one with the longest --keep counts. */
void backup_times_note_reach(struct backup_times *times, const struct history_reach *reach,
                             uint64_t client_id, uint64_t now_s);

/* By how much the history is too short. The node and the tool count short gaps differently, so a
 * small difference gives 0. */
static inline uint64_t backup_times_missing_s(const struct backup_times *times) {
    const uint64_t tolerance_s = 5 + times->expected_s / 20;
    return times->expected_s > times->reach.covered_s + tolerance_s
               ? times->expected_s - times->reach.covered_s
               : 0;
}

#endif
