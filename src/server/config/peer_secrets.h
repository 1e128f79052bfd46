/* What the configuration asks of peers: see replication/cluster/peers/secrets.h. */
#ifndef RD_SERVER_CONFIG_PEER_SECRETS_H
#define RD_SERVER_CONFIG_PEER_SECRETS_H

#include <stdbool.h>

#include "replication/core/node_conf.h"
#include "server/config/config.h"

/* The secrets in force. Where there is a password for clients and neither a cluster-secret nor
 * tls-cluster, one is made of the password, which takes some 30 ms. */
void peer_secrets_of(const struct config *config, struct node_secrets *out);

/* True if only peers of this machine may connect: nothing else protects the port for peers. */
bool peer_secrets_keep_remote_out(const struct config *config);

#endif
