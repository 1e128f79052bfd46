/* The `rename-command` directives, checked against the command table. */
#ifndef RD_SERVER_RUN_RENAME_SETUP_H
#define RD_SERVER_RUN_RENAME_SETUP_H

#include "server/config/config.h"

/* Adds them to `renames` (exec/table/renames.h), which the caller frees also on error. Errors:
 * RD_ENOMEM; RD_ECONF, with `reason`. */
enum rd_err rename_setup(const struct config *config, struct buf *renames,
                         char reason[CONFIG_REASON_BYTES]);

/* Only checks them. Errors as above. */
enum rd_err rename_setup_check(const struct config *config, char reason[CONFIG_REASON_BYTES]);

#endif
