/* What a start needs of this machine: folders, files, addresses. --check-config tries it all and
 * leaves nothing behind.
 *
 * Only what another process holds now is no matter of the configuration: a port in use, the
 * store of a node that runs. */
#ifndef RD_SERVER_CONFIG_TRIAL_H
#define RD_SERVER_CONFIG_TRIAL_H

#include "base/err.h"
#include "server/config/config.h"

/* Tries what server_new would do with a configuration that config_load has made. `reason`: one
 * sentence that names the directive. Appends to the configuration's warnings what would not keep
 * the node from starting. Errors: RD_ECONF, RD_ENOMEM. */
enum rd_err trial_start(struct config *config, char reason[CONFIG_REASON_BYTES]);

/* Appends warnings about files that will not do what their owner expects: data of Redis in the
 * `dir` of a new node, and an ACL file that is empty or has odd characters. The process must be in
 * `dir`. Error: RD_ENOMEM. */
enum rd_err trial_warn_of_files(struct config *config);

#endif
