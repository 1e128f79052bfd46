/* What `redynamo-tools restore` or `undo` is asked to do, and the three ways to restore. */
#ifndef RD_TOOLS_RESTORE_RESTORE_H
#define RD_TOOLS_RESTORE_RESTORE_H

#include <stdlib.h>

#include "store/common/conf.h"
#include "tools/backup/backup.h"
#include "tools/connection.h"
#include "tools/restore/key_selection.h"
#include "tools/tool.h"

/* Texts are borrowed; NULL means not given. */
struct restore {
    struct backup *backups; /* owned, and checked */
    size_t count;
    bool replace, force;
    bool is_dry_run; /* nothing is changed */

    const char *dir;
    enum store_engine engine; /* STORE_ENGINES: that of the backup */

    struct connection_options to;
    bool merge;
    struct key_selection keys; /* `is_standalone` is set once the cluster has been asked */
    const char *as;            /* takes the place of the only pattern's text */
    bool flush;
    struct spread_record spread; /* of the cluster, once it has been asked */
};

/* Closes and frees restore->backups. */
static inline void restore_close_backups(struct restore *restore) {
    for (; restore->count > 0; restore->count--) {
        backup_close(&restore->backups[restore->count - 1]);
    }
    free(restore->backups);
    restore->backups = NULL;
}

/* Makes restore->dir the data directory of the node of the only backup, which keeps its digests.
 * Errors, with a sentence in `reason`: as staging_build; RD_ECONF (keys were moving: see
 * restore_spread.h). */
enum rd_err restore_dir(const struct restore *restore, char reason[STORE_REASON_BYTES]);

/* Sends all keys of the backups, with their versions, to the new cluster restore->to, says how that
 * has gone, and sets `*status`. Errors, with a sentence in `reason`, before anything is changed:
 * RD_ECONF (the backups do not fit each other or the cluster), RD_ECLOSED (it cannot be
 * reached). */
enum rd_err restore_all(struct restore *restore, enum tool_status *status,
                        char reason[STORE_REASON_BYTES]);

/* Likewise writes the keys that patterns select to any cluster, as new writes. */
enum rd_err restore_named(struct restore *restore, enum tool_status *status,
                          char reason[STORE_REASON_BYTES]);

#endif
