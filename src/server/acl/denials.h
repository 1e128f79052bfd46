/* What ACL LOG shows: the calls and logins that a node has denied, the newest first. The same
 * denial again within a minute only raises a count. */
#ifndef RD_SERVER_ACL_DENIALS_H
#define RD_SERVER_ACL_DENIALS_H

#include "resp/writer.h"
#include "server/acl/check.h"

/* One denial. All is borrowed. */
struct acl_denial {
    struct acl_verdict verdict;
    const char *context; /* static: "toplevel", "multi" or "lua" */
    struct resp_slice user;
    struct resp_slice client; /* its line of CLIENT LIST */
    uint64_t now_ms;          /* since 1970 */
};

struct acl_denied;

/* Zeroed: nothing was denied. */
struct acl_denials {
    struct acl_denied *first; /* list, owned */
    size_t count;
    uint64_t next_id;
    uint64_t totals[ACL_REASONS]; /* for INFO; ACL LOG RESET leaves them */
};

/* Counts it and keeps it, so that there are `most` entries at most. Without memory it is only
 * counted. */
void acl_denials_add(struct acl_denials *denials, const struct acl_denial *denial, size_t most);

/* Forgets all but the newest `count` entries. */
void acl_denials_keep(struct acl_denials *denials, size_t count);

/* Writes the reply of ACL LOG, with the newest `count` entries. */
void acl_denials_write(const struct acl_denials *denials, size_t count, uint64_t now_ms,
                       struct resp_writer *w);

#endif
