/* What a user of an import's source may do, and whether a user of the cluster may do the same. */
#ifndef RD_TOOLS_IMPORT_USER_RIGHTS_H
#define RD_TOOLS_IMPORT_USER_RIGHTS_H

#include "replication/values/ring/database_set.h"
#include "server/acl/user.h"
#include "tools/connection.h"

/* Makes a user of the rules that ACL LIST shows behind its name. Those of Redis 6 are translated.
 * Errors: RD_ECONF, with `mistake`; RD_ENOMEM. Free `out` with acl_user_free in any case. */
enum rd_err user_rights_read(struct resp_slice rules, bool is_redis_6, struct acl_user *out,
                             struct acl_mistake *mistake);

/* Confines a user to `databases`, which have the cluster's numbers. Those that its own rules name
 * are higher there by `to_db`. Error: RD_ENOMEM. */
enum rd_err user_rights_confine(struct acl_user *user, const struct database_set *databases,
                                uint64_t to_db);

/* What two users are compared on. Both may be NULL. */
struct user_rights_scope {
    /* The source's reply to COMMAND. Before 7.2 Redis lists other rules than it was given, so what
     * counts is which of its commands they allow. NULL: the rules must be spelled the same. */
    const struct reply *commands;
    /* Those that the source has in the cluster. What `present` may do only in others is another
     * application's business. NULL: all are the source's. */
    const struct database_set *databases;
};

/* True if both may use the same commands, keys, channels and databases. Passwords do not count. */
bool user_rights_are_same(const struct acl_user *wanted, const struct acl_user *present,
                          struct user_rights_scope scope);

#endif
