/* All users that a node knows, by name.
 *
 * They come from two maps (replication/values/lww_map.h) of packed users: that of the node's own
 * configuration, and that of the cluster, which commands have made. Where both have a name the
 * cluster's entry counts, also if it says that the user was deleted. A user of an ACL
 * file counts only if that file was written after the cluster's last ACL LOAD. */
#ifndef RD_SERVER_ACL_ACCOUNTS_H
#define RD_SERVER_ACL_ACCOUNTS_H

#include "server/acl/user.h"

/* The user "default" until a rule changes it, packed. */
#define ACL_FIRST_DEFAULT "requirepass on sanitize-payload ~* &* +@all"

/* The name of the entry whose stamp says when ACL LOAD was sent last. No user can have it. */
#define ACL_LAST_LOAD " "

/* It keeps its place in memory as long as the accounts do, also when its user is deleted: so
 * connections and calls simply point to it. */
struct acl_account {
    struct resp_slice name; /* owned */
    struct buf packed;      /* empty: there is no such user */
    struct acl_user user;   /* who does not exist, or is unreadable, is off and may do nothing */
    bool unreadable;        /* its rules are not understood here, or there was no memory for them */
    bool changed;           /* by the last acl_accounts_follow */
};

struct acl_accounts {
    const struct command_table *commands; /* borrowed */
    struct acl_account **items;           /* owned; in the order of their names */
    size_t count;
    struct acl_account *standard; /* the user "default" */
    struct buf configured;        /* the map of this node's configuration */
    uint64_t file_us;             /* when its ACL file was written, in wall time; 0: it has none */
};

/* Makes the accounts of a node that has the default user only. Error: RD_ENOMEM. Free with
 * acl_accounts_free in any case. */
enum rd_err acl_accounts_init(struct acl_accounts *accounts, const struct command_table *commands);

/* Frees what it owns. */
void acl_accounts_free(struct acl_accounts *accounts);

/* Brings the accounts in line with `configured` and the cluster's map. Error: RD_ENOMEM: some
 * are not as they should be, and it is to be called again before they are relied on. */
enum rd_err acl_accounts_follow(struct acl_accounts *accounts, struct resp_slice cluster);

/* True if its user exists. */
static inline bool acl_account_exists(const struct acl_account *account) {
    return buf_len(&account->packed) > 0;
}

/* True if a new connection is the default user without a password. */
bool acl_accounts_need_no_login(const struct acl_accounts *accounts, const char *requirepass);

/* The account of a user who exists, or NULL. */
struct acl_account *acl_accounts_find(const struct acl_accounts *accounts, struct resp_slice name);

/* True if there is such a user, or has been. */
bool acl_accounts_have_had(const struct acl_accounts *accounts, struct resp_slice name);

#endif
