/* Whether a user may make a call. Which arguments are keys, and what is done to each, the command
 * table says. A new command needs a line in check.c only if it names databases, or uses one without
 * being in @keyspace, @read or @write. */
#ifndef RD_SERVER_ACL_CHECK_H
#define RD_SERVER_ACL_CHECK_H

#include "server/acl/user.h"

/* Where selectors deny a call for different reasons, the one that is last here is told, but a
 * database only if there is no other. Peers send these numbers. */
enum acl_reason {
    ACL_ALLOWED,
    ACL_DENIED_COMMAND,
    ACL_DENIED_KEY,
    ACL_DENIED_AUTH,
    ACL_DENIED_CHANNEL,
    ACL_DENIED_DATABASE,
    ACL_REASONS
};

struct acl_verdict {
    enum acl_reason reason;
    struct resp_slice object; /* the name of that command, key, channel or database; borrowed */
    const char *sort_option;  /* "BY" or "GET" if `object` is such a pattern; else NULL */
};

/* A command with its arguments, whose number is right for it. */
struct acl_call {
    const struct command *row;
    const struct resp_slice *argv;
    size_t argc;
    bool stored_names; /* its keys have their stored names already (key_names.h) */
    uint32_t database; /* that is selected, by its real number */
    bool is_mapped; /* its client calls DATABASE_STANDALONE 0 (database_map.h), as rules do then */
};

/* True if the user may make every call, so that none needs to be checked. */
bool acl_allows_all(const struct acl_user *user);

/* True if one of its selectors lets the user read any key of any database. */
bool acl_reads_all_keys(const struct acl_user *user);

/* True if one of its selectors lets the user read the key with this stored name, by its patterns
 * and databases. `is_mapped`: as in struct acl_call. */
bool acl_reads_key(const struct acl_user *user, struct resp_slice key, bool is_mapped);

/* Decides. A user who is off has its rights all the same: it only cannot log in. */
struct acl_verdict acl_check(const struct acl_user *user, const struct acl_call *call);

/* True if the user may be subscribed to this channel, or to this pattern of channels. */
bool acl_allows_channel(const struct acl_user *user, struct resp_slice name, bool is_pattern);

/* Redis's sentence for a denial, without an error code. `verbose`: it names what was denied. */
void acl_explain(const struct acl_verdict *verdict, struct resp_slice user, bool verbose,
                 char out[ACL_REASON_BYTES]);

#endif
