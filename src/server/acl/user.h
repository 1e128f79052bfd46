/* A user: whether it may connect, with which passwords, and what it may do then.
 *
 * A user is made by rules, those of Redis's ACL SETUSER ("on", ">password", "~cache:*", "+@read"),
 * and can be written as rules again (describe.h). Its rights are a list of selectors: a command is
 * allowed if one of them allows it with all its keys, channels and databases (check.h).
 *
 * Nothing here knows of connections, nodes or files. */
#ifndef RD_SERVER_ACL_USER_H
#define RD_SERVER_ACL_USER_H

#include "base/buf.h"
#include "base/hash.h"
#include "exec/table/command_table.h"
#include "server/acl/selector.h"

#define ACL_DEFAULT_USER "default"
#define ACL_REASON_BYTES 512

/* Zeroed, it is only good for acl_user_init, acl_user_unpack and acl_user_free. */
struct acl_user {
    bool enabled;
    bool nopass;
    bool skip_sanitize;   /* only shown: what RESTORE is given is always checked */
    bool by_requirepass;  /* no rule has set its passwords: at each node it has that node's */
    struct buf passwords; /* SHA-256 of each */
    struct acl_selector *selectors; /* owned; the first one is the user's own, without brackets */
    size_t selector_count;
};

/* Makes a user who is off and may do nothing. Error: RD_ENOMEM. Free with acl_user_free in any
 * case. */
enum rd_err acl_user_init(struct acl_user *user, const struct acl_syntax *syntax);

/* Frees what it owns, and zeroes it. */
void acl_user_free(struct acl_user *user);

/* Why rules were refused. No password is in it. */
struct acl_mistake {
    char rule[160];  /* the one that is wrong */
    size_t index;    /* of that rule */
    const char *why; /* static; NULL: it opens a bracket that is not closed */
};

/* Applies rules in their order; a selector may be one of them or be spread over several. Errors:
 * RD_ECONF, with `mistake`; RD_ENOMEM. Some rules may have been applied then. */
enum rd_err acl_user_apply(struct acl_user *user, const struct acl_syntax *syntax,
                           const struct resp_slice *rules, size_t count,
                           struct acl_mistake *mistake);

/* Makes a user of what acl_user_pack has written. Errors: RD_ECONF, RD_ENOMEM. Free with
 * acl_user_free in any case. */
enum rd_err acl_user_unpack(struct acl_user *user, const struct command_table *commands,
                            struct resp_slice text);

/* Fills in the password of a user `by_requirepass` ("": none), so that it can be shown, or other
 * passwords added. Does nothing to other users. Error: RD_ENOMEM. */
enum rd_err acl_user_fill_in(struct acl_user *user, const char *requirepass);

/* True if one of its selectors holds only in some databases. */
bool acl_user_is_confined(const struct acl_user *user);

/* True if the user needs no password; `requirepass` is that of this node. */
bool acl_user_is_nopass(const struct acl_user *user, const char *requirepass);

/* True if the user is on, and `password` is one of its own. Takes as long for a wrong password as
 * for the right one. */
bool acl_user_admits(const struct acl_user *user, const char *requirepass,
                     struct resp_slice password);

#endif
