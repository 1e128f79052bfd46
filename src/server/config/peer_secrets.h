/* What the configuration asks of peers: see replication/cluster/peers/secrets.h. */
#ifndef RD_SERVER_CONFIG_PEER_SECRETS_H
#define RD_SERVER_CONFIG_PEER_SECRETS_H

#include <stdbool.h>

#include "replication/core/node_conf.h"
#include "server/config/config.h"

/* Makes a secret of a password, which takes some 30 ms. It begins with `kind` and a slash. */
void peer_secrets_derive(const struct config *config, const char *kind, struct resp_slice password,
                         char out[NODE_SECRET_BYTES]);

/* The secrets in force. Where there is a requirepass and no cluster-secret, one is made of it. */
void peer_secrets_of(const struct config *config, struct node_secrets *out);

/* True if only peers of this machine may connect: nothing else protects the port for peers. */
bool peer_secrets_keep_remote_out(const struct config *config);

#endif
