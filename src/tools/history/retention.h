/* Deleting the oldest logs of a history (cut.h), and the backups that only they need.
 *
 * What the newest cut needs is never deleted. Files that cannot be deleted are left for next
 * time. */
#ifndef RD_TOOLS_HISTORY_RETENTION_H
#define RD_TOOLS_HISTORY_RETENTION_H

#include <stdbool.h>
#include <stdint.h>

struct retention {
    const char *folder; /* borrowed */
    /* True if the node with that subfolder is a member, whose backups the logs may not name yet. */
    bool (*is_member)(void *arg, const char *name);
    void *arg;
};

/* Deletes what no cut from `since_ms` on needs. */
void retention_keep_since(const struct retention *retention, uint64_t since_ms);

/* Deletes the oldest log. Returns the time at which the history begins now; 0: the newest cut needs
 * that log, and nothing was deleted. */
uint64_t retention_drop_oldest(const struct retention *retention);

#endif
