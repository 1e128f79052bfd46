/* Users as an ACL file or the `user` directives list them, made into a map. */
#ifndef RD_SERVER_ACL_LISTING_H
#define RD_SERVER_ACL_LISTING_H

#include "server/acl/user.h"

struct acl_listed;

/* Zeroed: nobody is listed. */
struct acl_listing {
    struct acl_listed *items; /* owned; in the order of their names */
    size_t count;
};

/* Adds one user: words[0] is its name, the others are rules. `place` ("users.acl:3") begins the
 * reason. Errors: RD_ECONF, with `reason`; RD_ENOMEM. */
enum rd_err acl_listing_add(struct acl_listing *listing, const struct acl_syntax *syntax,
                            const struct resp_slice *words, size_t count, const char *place,
                            char reason[ACL_REASON_BYTES]);

/* Adds the users of the text of an ACL file, which reasons call `name`. Its lines and comments are
 * those of a configuration file. Errors as above; `reason` names as many wrong lines as fit. */
enum rd_err acl_listing_read(struct acl_listing *listing, const struct acl_syntax *syntax,
                             struct resp_slice text, const char *name,
                             char reason[ACL_REASON_BYTES]);

/* Appends the map of all who are listed to `out`, which is empty, with stamps of 0. The default
 * user is among them in any case. Error: RD_ENOMEM. */
enum rd_err acl_listing_map(const struct acl_listing *listing, struct buf *out);

/* Frees what it owns. */
void acl_listing_free(struct acl_listing *listing);

#endif
