/* Deleting the oldest logs of a history (cut.h), and the backups that only they need.
 *
 * What the newest cut needs is never deleted. Files that cannot be deleted are left for next
 * time. */
#ifndef RD_TOOLS_HISTORY_RETENTION_H
#define RD_TOOLS_HISTORY_RETENTION_H

#include "tools/history/coverage.h"

/* Matches the subfolders of nodes, and not lost+found, which only root can read. */
#define NODE_FOLDER_GLOB "[0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f]"

struct retention {
    const char *folder; /* borrowed */
    /* True if the node with that subfolder is a member, whose backups the logs may not name yet. */
    bool (*is_member)(void *arg, const char *name);
    void *arg;
};

/* Deletes what the newest `keep_ms` of covered time do not need. No clock has a say in that.
 * Returns what is covered then. */
struct coverage retention_keep(const struct retention *retention, uint64_t keep_ms);

/* Deletes the oldest log, and sets `*out` to what is covered then. False: the newest cut needs that
 * log, and nothing was deleted. */
bool retention_drop_oldest(const struct retention *retention, struct coverage *out);

/* The free bytes that the history in `folder` should have, on a disk of `disk_bytes`: enough for
 * its next full backups and logs, and at most a tenth of the disk. */
uint64_t retention_reserve_bytes(const char *folder, uint64_t disk_bytes);

#endif
