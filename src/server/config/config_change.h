/* CONFIG GET and CONFIG SET on a configuration (config.h). */
#ifndef RD_SERVER_CONFIG_CONFIG_CHANGE_H
#define RD_SERVER_CONFIG_CONFIG_CHANGE_H

#include "server/config/config.h"

/* CONFIG GET: calls `emit` once for each directive that matches any of the patterns (glob, any
 * case), in the order of the table. `name` and `value` are borrowed during the call. Error:
 * RD_ENOMEM. */
enum rd_err config_get(const struct config *config, const struct resp_slice *patterns, size_t count,
                       void (*emit)(void *arg, const char *name, const char *value), void *arg);

/* CONFIG SET: `count` pairs of name and value, all or none. A directive that cannot change may be
 * set to the value in force, and one of Redis that means nothing here to any. On error `*failed` is
 * the index of the pair, and `reason` what Redis says behind "CONFIG SET failed (possibly related
 * to argument 'name') - ", such as "can't set immutable config". Errors: RD_ENOTFOUND (no such
 * directive), RD_EEXIST (named twice), RD_ECONF, RD_ENOMEM. */
enum rd_err config_set(struct config *config, const struct resp_slice *names,
                       const struct resp_slice *values, size_t count, size_t *failed,
                       char reason[CONFIG_REASON_BYTES]);

#endif
