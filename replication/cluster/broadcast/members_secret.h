/* The secret by which members know each other where no cluster-secret is set (peers/secrets.h).
 *
 * At first that is the key of the cluster's birth, which is in every backup. So once a password
 * keeps strangers out, the members agree on a random secret, which backups leave out. It is an
 * entry of the shared settings (shared_settings.h), and goes through two stages:
 *
 *     OFFERED  Both secrets count. The entry passes through the members in the order of their ids,
 *              and each one signs it when it has stored it.
 *     AGREED   The last one has stored it, so the key of the birth counts no more.
 *
 * Invariant: a member that was offline knows a secret that the others accept. The exceptions are a
 * disk that has gone back to before the offer, and a restored one: such a node needs the password.
 * A cluster whose nodes are all restored begins with the key of its birth again. */
#ifndef RD_REPLICATION_CLUSTER_BROADCAST_MEMBERS_SECRET_H
#define RD_REPLICATION_CLUSTER_BROADCAST_MEMBERS_SECRET_H

#include "replication/cluster/bootstrap/birth.h"

#define MEMBERS_SECRET_ENTRY "members-secret"

/* Gives the peers the secret that `map` has, if it has one. */
void members_secret_follow(struct peers *peers, struct resp_slice map);

/* Offers or signs the secret if it is this node's turn: `out`, which is empty, then gets a map that
 * is to be merged into `map`. That must be on this node's disk. Error: RD_ENOMEM. */
enum rd_err members_secret_advance(struct peers *peers, const struct certificate *certificate,
                                   struct resp_slice map, struct buf *out);

#endif
