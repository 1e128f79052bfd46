/* The shared settings: those that applications feel, and that CONFIG SET at a standalone port
 * therefore changes on all members. All others belong to one machine or to its operator: files,
 * TLS, the secrets of peers, protected-mode, the log, and the pace of background work.
 *
 * They travel as the pairs of replication/cluster/broadcast/config_relay.h. */
#ifndef RD_SERVER_CONFIG_CONFIG_SHARED_H
#define RD_SERVER_CONFIG_CONFIG_SHARED_H

#include "server/config/config.h"

/* If `name`, in any spelling that CONFIG SET accepts, is that of a shared setting: appends its
 * proper name and the value in force to `pairs`. Error: RD_ENOMEM. */
enum rd_err config_shared_add(const struct config *config, struct resp_slice name,
                              struct buf *pairs);

/* Sets the `pairs` that a peer has sent, all or none. `reason` says why not, and names the setting.
 * Errors: RD_EPROTO (they are damaged), RD_EREFUSED (one is not shared), those of config_set. */
enum rd_err config_shared_take(struct config *config, const struct buf *pairs,
                               char reason[CONFIG_REASON_BYTES]);

#endif
