/* The ACL users of an import's source. A user that the cluster had before is never changed: that
 * could lock out the cluster's own clients, or open it to everybody. */
#ifndef RD_TOOLS_IMPORT_SOURCE_USERS_H
#define RD_TOOLS_IMPORT_SOURCE_USERS_H

#include "tools/import/importer.h"

/* Of the import's own connections to the source, which are not the application's. */
#define SOURCE_USERS_OWN_NAME "redynamo-import"

/* Begins zeroed, but for the first field, which is borrowed. */
struct source_users {
    const struct import_options *options;
    /* The rest is private. */
    struct buf created;            /* the names of those that it has created, as words */
    struct database_set databases; /* that the source has been seen to use, as the cluster's */
    bool has_warned;
};

/* With --users, creates the users that the cluster lacks; else names them. With --to-db they are
 * confined to the databases that the source uses. It names those that have other rights in the
 * cluster, and with --users or --switch those that have other passwords. A further call names none,
 * and brings those that it has created up to date.
 *
 * With --users or --switch, a user with other rights stops the transfer of `cluster`, which has
 * been flushed. With --sentinel, so does a client of the source that could not log in to the
 * cluster. Returns whether the transfer goes on. */
bool source_users_carry(struct source_users *users, struct importer *cluster);

/* The same, but only if it has confined users, since the source may use more databases by now. */
bool source_users_refresh(struct source_users *users, struct importer *cluster);

/* Frees what it owns. */
void source_users_free(struct source_users *users);

#endif
