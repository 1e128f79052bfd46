/* What a new node must prove where only an ACL keeps clients out, and neither cluster-secret nor
 * requirepass is set. A node that joins gets all data. Members have a secret of their own
 * (replication/cluster/peers/secrets.h), so this does not concern them. */
#ifndef RD_SERVER_RUN_JOIN_SECRET_H
#define RD_SERVER_RUN_JOIN_SECRET_H

#include "replication/core/node_conf.h"

struct server;

/* Writes the secret to `out`, which is empty, and stays so if the ACL lets everybody in. While all
 * users are as this node's files list them, it is made of those, so that nodes with the same files
 * can meet. Else, or if a backup has all their hashes, it is random: nobody can join.
 * `before`: the secret so far, which is kept if it is
 * of the right kind, since a change renews links. */
void join_secret_make(const struct server *server, const char before[NODE_SECRET_BYTES],
                      char out[NODE_SECRET_BYTES]);

#endif
