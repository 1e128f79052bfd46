/* What `redynamo-tools restore` is asked to do, and its two ways. */
#ifndef RD_TOOLS_BACKUP_RESTORE_H
#define RD_TOOLS_BACKUP_RESTORE_H

#include "replication/values/ring/database.h"
#include "store/common/conf.h"
#include "tools/backup/backup.h"
#include "tools/connection.h"
#include "tools/tool.h"

#define RESTORE_ALL_DATABASES UINT32_MAX

/* Texts are borrowed; NULL means not given. */
struct restore {
    struct backup *backups; /* checked */
    size_t count;
    bool replace, force;

    const char *dir;
    enum store_engine engine; /* STORE_ENGINES: that of the backup */

    struct connection_options to;
    bool merge;
    const char *name;  /* of the only key that is wanted, */
    bool is_prefix;    /* or what the names of all begin with */
    const char *as;    /* takes the place of `name` */
    uint32_t database; /* its number at that port, or RESTORE_ALL_DATABASES */
    bool flush;
    bool is_standalone; /* set by restore_cluster: `to` is a standalone-port */
};

/* The value of --db, which may be NULL. DATABASE_SCRIPTS: it names no database. */
uint32_t restore_database_named(const char *text);

/* The number by which the user knows the database of a stored key. Where all keys are restored,
 * both databases 0 are among them, so that is the real number. */
static inline uint32_t restore_database_of(const struct restore *restore, struct resp_slice key) {
    const uint32_t database = database_of(key);
    const bool is_mapped = restore->is_standalone && restore->name != NULL;
    return is_mapped && database == DATABASE_STANDALONE ? 0 : database;
}

/* For keys that were named: true if those of the database with this real number are wanted. */
static inline bool restore_selects(const struct restore *restore, uint32_t database) {
    if (restore->database == RESTORE_ALL_DATABASES) {
        return database != DATABASE_SCRIPTS && (database != 0 || !restore->is_standalone);
    }
    const bool is_mapped = restore->is_standalone && restore->database == 0;
    return database == (is_mapped ? DATABASE_STANDALONE : restore->database);
}

/* Makes restore->dir the data directory of the node of the only backup. Errors, with a sentence in
 * `reason`: as staging_build. */
enum rd_err restore_dir(const struct restore *restore, char reason[STORE_REASON_BYTES]);

/* Sends the keys of the backups to the running cluster restore->to, says how that has gone, and
 * sets `*status`. Errors, with a sentence in `reason`, before anything is sent: RD_ECONF (the
 * backups do not fit each other or the cluster), RD_ECLOSED (it cannot be reached), and as
 * restore_flush. */
enum rd_err restore_cluster(struct restore *restore, enum tool_status *status,
                            char reason[STORE_REASON_BYTES]);

#endif
