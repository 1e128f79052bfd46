/* What the driver and its commands need of the cluster's users (cluster/users.h). They are changed
 * by a CLIENT_USERS request, and EFF_USERS says when to look again. */
#ifndef RD_REPLICATION_NODE_USERS_H
#define RD_REPLICATION_NODE_USERS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/blob.h"
#include "base/err.h"
#include "resp/slice.h"

struct node;

struct users_view {
    struct resp_slice roster; /* values/roster.h; borrowed until the next step */
    uint64_t version;         /* grows with each change of it */
    uint64_t catch_ups; /* grows when the node learns of changes that it missed before it started */
    bool behind;        /* it is fetching such changes: no client is to be served */
};

/* Gives the node the row STORE_META "users" that its store has, before the first step. NULL: there
 * is none. Errors: RD_ECORRUPT, RD_ENOMEM. */
enum rd_err node_users_restore(struct node *node, const struct blob *row);

/* The users as they are now. */
struct users_view node_users(const struct node *node);

/* True while a node that has just started may still hear of changes that it missed: it has compared
 * its users with no member yet, and has not failed to reach all of them either. */
bool node_awaits_users(const struct node *node);

#endif
