/* What the configuration means to others: the node's configuration, the address it is known by, the process's limits. */
#ifndef RD_SERVER_CONFIG_SETUP_H
#define RD_SERVER_CONFIG_SETUP_H

#include <stdint.h>

#include "replication/core/node_conf.h"
#include "server/config/config.h"
#include "store/store.h"

struct tls_context;

/* Fills `out` for node_new; it borrows the seeds of `config`. */
void setup_node_conf(const struct config *config, struct node_conf *out);

/* Chooses the address this node tells others: cluster-announce-ip or cluster-announce-hostname; else the first of bind that is neither a wildcard nor of this
 * machine only; else, if there is no wildcard, the first of all; else "" (others know it as they see it). */
void setup_announce_host(const struct config *config, char out[NODE_HOST_BYTES]);

/* True of "localhost", and of an IP address that only this machine reaches. */
bool setup_is_loopback(const char *address);

/* True if `bind` names an address that other machines may reach. */
bool setup_is_reachable(const struct config *config);

/* Loads the files of TLS into `*tls`, which is made if it is NULL; where neither clients nor peers speak it nothing is done. Relative names begin at
 * `dir`. `reason`: one sentence on error, with the directive; then nothing has changed. Errors: RD_ENOMEM, RD_ECONF. */
enum rd_err setup_tls(const struct config *config, struct tls_context **tls,
                      char reason[CONFIG_REASON_BYTES]);

/* The store's mode for appendfsync. */
enum store_fsync setup_fsync(const struct config *config);

/* Raises the limit of open files so that `maxclients` connections fit. Returns how many clients do fit, at most maxclients. */
int64_t setup_open_files(int64_t maxclients);

#endif
