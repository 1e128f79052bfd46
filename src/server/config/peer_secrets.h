/* What the configuration asks of peers: see replication/cluster/peers/secrets.h. */
#ifndef RD_SERVER_CONFIG_PEER_SECRETS_H
#define RD_SERVER_CONFIG_PEER_SECRETS_H

#include "replication/core/node_conf.h"
#include "server/config/config.h"

/* Makes a secret of a password, which takes some 30 ms. It begins with `kind` and a slash. */
void peer_secrets_derive(const struct config *config, const char *kind, struct resp_slice password,
                         char out[NODE_SECRET_BYTES]);

#define PEER_SECRETS_UNKNOWN "unknown" /* the kind of the next */

/* Makes a random secret, which no other node can prove. */
void peer_secrets_make_unknown(char out[NODE_SECRET_BYTES]);

/* The secrets in force. Where there is a requirepass and no cluster-secret, one is made of it.
 * A restored node may have only its hash, and then gets an unknown one. */
void peer_secrets_of(const struct config *config, struct node_secrets *out);

#define PEER_SECRETS_SHORT 16 /* a secret with fewer characters may be guessed from a proof */

/* What the configuration has peers prove: cluster-secret, else requirepass; "" if neither is set.
 * Borrowed. */
const char *peer_secrets_source(const struct config *config);

/* Finds out whether links can be encrypted with that secret, if they are to be. `reason`: one
 * sentence on error. Errors: RD_ENOMEM, RD_ECONF. */
enum rd_err peer_secrets_try_encryption(const struct config *config,
                                        char reason[CONFIG_REASON_BYTES]);

/* True if only peers of this machine may connect: nothing else protects the port for peers. */
bool peer_secrets_keep_remote_out(const struct config *config);

#endif
