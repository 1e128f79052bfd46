/* Where a configuration names users: `user` directives, and the file of `aclfile`. Here they are
 * only words and bytes; what they mean is server/acl/'s. */
#ifndef RD_SERVER_CONFIG_CONFIG_USERS_H
#define RD_SERVER_CONFIG_CONFIG_USERS_H

#include "server/config/config.h"

/* One `user` directive; all is borrowed from the configuration. */
struct config_user {
    const char *place;              /* "redynamo.conf, line 3" */
    const struct resp_slice *words; /* the name, and the rules */
    size_t count;
    struct config_user *next;
};

/* Adds a copy of a directive behind the others. Error: RD_ENOMEM. */
enum rd_err config_users_add(struct config *config, const char *place,
                             const struct resp_slice *words, size_t count);

/* Frees all of them. */
void config_users_free(struct config *config);

/* Appends the text of the ACL file. Errors: RD_ENOMEM; RD_EIO, with `reason`. */
enum rd_err config_users_read(const struct config *config, struct buf *out,
                              char reason[CONFIG_REASON_BYTES]);

/* Replaces the ACL file, at once or not at all; it keeps owner and rights. Errors as above. */
enum rd_err config_users_write(const struct config *config, struct resp_slice text,
                               char reason[CONFIG_REASON_BYTES]);

#endif
