/* Doors that stand open: ports that other machines reach, and that ask nobody for a password, a
 * secret or a certificate. */
#ifndef RD_SERVER_CONFIG_DOORS_H
#define RD_SERVER_CONFIG_DOORS_H

#include "base/buf.h"
#include "base/err.h"
#include "server/config/config.h"

/* Errors: RD_ECONF, with a sentence in `reason`: a seed is on another machine, and protected mode
 * shuts the door to it. */
enum rd_err doors_check_seeds(const struct config *config, char reason[CONFIG_REASON_BYTES]);

/* Appends a line, ended by LF, for each open door: which one, what others can do, and how to
 * close it. The sentence of doors_check_seeds is such a line too.
 * `no_login`: the default user is on and needs no password. Error: RD_ENOMEM. */
enum rd_err doors_describe(const struct config *config, bool no_login, struct buf *out);

#endif
