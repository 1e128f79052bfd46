/* A user written as rules again, in the words and the order of Redis 7.2. All functions append to
 * `out`; their one error is RD_ENOMEM. */
#ifndef RD_SERVER_ACL_DESCRIBE_H
#define RD_SERVER_ACL_DESCRIBE_H

#include "server/acl/user.h"

/* The key patterns of a selector, as ACL GETUSER shows them: "~a:* %R~b:*". */
enum rd_err acl_describe_keys(const struct acl_selector *selector, struct buf *out);

/* Its channel patterns: "&a &b". */
enum rd_err acl_describe_channels(const struct acl_selector *selector, struct buf *out);

/* Its databases: "alldbs", "db=1,2", or nothing. */
enum rd_err acl_describe_databases(const struct acl_selector *selector, struct buf *out);

/* Its commands: "-@all +get". */
enum rd_err acl_describe_commands(const struct acl_selector *selector, struct buf *out);

/* All selectors of a user, without its passwords, for other nodes: acl_user_unpack reads it. */
enum rd_err acl_describe_rights(const struct acl_user *user, struct buf *out);

/* All of a user, as ACL LIST shows it behind the name. */
enum rd_err acl_describe(const struct acl_user *user, struct buf *out);

/* The same as nodes store it, for acl_user_unpack: a user `by_requirepass` stays one. Never empty.
 */
enum rd_err acl_user_pack(const struct acl_user *user, struct buf *out);

/* A number that differs whenever the passwords of two packed users do, in whatever order. Never 0,
 * and below 2^63, as a stamp of a map is. */
uint64_t acl_packed_passwords(struct resp_slice packed);

/* Appends the packed `user` with the passwords of the packed `other`. Errors: RD_ECONF (one cannot
 * be read), RD_ENOMEM. */
enum rd_err acl_pack_with_passwords(const struct command_table *commands, struct resp_slice user,
                                    struct resp_slice other, struct buf *out);

#endif
