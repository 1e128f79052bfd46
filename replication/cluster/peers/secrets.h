/* What peers prove to each other in the handshake: that they know a secret, without saying it.
 *
 * A node may know several at a time. It proves all of them when it is dialled, and who has dialled
 * answers with the first that it knows too: so the cluster-secret can be changed node by node.
 *
 * Where no cluster-secret is set, the members have a secret of their own: then only newcomers have
 * to know the one that was made of the password. It is the key of their cluster's birth, until they
 * have agreed on another (broadcast/members_secret.h).
 */
#ifndef RD_REPLICATION_CLUSTER_PEERS_SECRETS_H
#define RD_REPLICATION_CLUSTER_PEERS_SECRETS_H

#include "replication/cluster/certificate.h"
#include "replication/core/node_conf.h"

#define SECRETS_MOST 3
#define SECRETS_KEY_BYTES 32

struct secrets {
    struct node_secrets set; /* as configured */
    bool changed;            /* there may be links that were made with others */
    uint64_t changed_us;     /* when */
    char of_members[sizeof "members/" +
                    (size_t)2 * SECRETS_KEY_BYTES]; /* empty: none is offered yet */
    bool is_agreed; /* all members have that one, so the key of the birth is no secret */
};

/* Those that a node knows, in order of preference; they borrow `secrets` and this list, which must
 * not be moved. "" is the secret of who needs none. */
struct secret_list {
    const char *items[SECRETS_MOST];
    size_t count;
    char of_birth[8 + 2 * CONTEXT_KEY_BYTES];
};

/* `birth`: NULL if the node is not born. */
void secrets_list(const struct secrets *secrets, const struct certificate *birth,
                  struct secret_list *out);

/* True if `secret` is one of them. */
bool secrets_have(const struct secret_list *list, const char *secret);

#endif
