/* What `redynamo-tools restore` is asked to do, and its two ways. */
#ifndef RD_TOOLS_BACKUP_RESTORE_H
#define RD_TOOLS_BACKUP_RESTORE_H

#include "store/common/conf.h"
#include "tools/backup/backup.h"
#include "tools/connection.h"
#include "tools/tool.h"

/* Texts are borrowed; NULL means not given. */
struct restore {
    struct backup *backups; /* checked */
    size_t count;
    bool replace, force;

    const char *dir;
    enum store_engine engine; /* STORE_ENGINES: that of the backup */

    struct connection_options to;
    bool merge;
    const char *name; /* of the only key that is wanted, */
    bool is_prefix;   /* or what the names of all begin with */
    const char *as;   /* takes the place of `name` */
    uint32_t database;
};

/* Makes restore->dir the data directory of the node of the only backup. Errors, with a sentence in
 * `reason`: as staging_build. */
enum rd_err restore_dir(const struct restore *restore, char reason[STORE_REASON_BYTES]);

/* Sends the keys of the backups to the running cluster restore->to, says how that has gone, and
 * sets `*status`. Errors, with a sentence in `reason`, before anything is sent: RD_ECONF (the
 * backups do not fit each other or the cluster), RD_ECLOSED (it cannot be reached). */
enum rd_err restore_cluster(const struct restore *restore, enum tool_status *status,
                            char reason[STORE_REASON_BYTES]);

#endif
