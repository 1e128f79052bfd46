/* What a connection has asked for with CLIENT TRACKING ON. tracking.h acts on it. */
#ifndef RD_SERVER_CLIENTS_COMMON_TRACKER_H
#define RD_SERVER_CLIENTS_COMMON_TRACKER_H

#include <stdint.h>

#include "server/clients/common/channels.h"

#define TRACKER_OWN_VALUES 64

struct tracker_options {
    bool bcast, optin, optout, noloop;
    uint64_t redirect; /* the id of the connection that gets the invalidations; 0: this one */
};

struct tracker {
    struct tracker *prev, *next; /* all of this node */
    struct client *client;
    struct tracker_options options;
    struct client *target;    /* the connection that `redirect` names; NULL: none, or it has gone */
    struct listener keys;     /* that it has read, by their stored names */
    struct listener prefixes; /* BCAST */
    struct held_invalidations *batch; /* owned: changed keys that it is to be told of; or NULL */
    bool has_new_rights; /* BCAST: it may have cached keys that it may no longer read */
    /* BCAST with NOLOOP: values that it has SET, as the hash of the key combined with the
     * fingerprint of the value. A replica that has stored just that is no news to it. */
    uint64_t own_values[TRACKER_OWN_VALUES];
};

#endif
