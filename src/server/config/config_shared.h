/* The shared settings: those that applications feel, and that CONFIG SET at a standalone port
 * therefore changes on all members. All others belong to one machine or to its operator: files,
 * TLS, the secrets of peers, protected-mode, the log, and the pace of background work.
 *
 * config_table.c marks them with CONFIG_SHARED. They travel as the pairs of
 * replication/cluster/broadcast/config_relay.h. */
#ifndef RD_SERVER_CONFIG_CONFIG_SHARED_H
#define RD_SERVER_CONFIG_CONFIG_SHARED_H

#include "server/config/config.h"

/* It reaches all nodes in another way, from every port
 * (replication/cluster/broadcast/notices.h). */
#define CONFIG_EVENTS_NAME "notify-keyspace-events"

/* True if `name` is that of a shared setting. */
bool config_shared_has(struct resp_slice name);

/* If `name`, in any spelling that CONFIG SET accepts, is that of a shared setting: appends its
 * proper name and the value in force to `pairs`. Error: RD_ENOMEM. */
enum rd_err config_shared_add(const struct config *config, struct resp_slice name,
                              struct buf *pairs);

/* Sets the `pairs` that a peer has sent, all or none. `reason` says why not, and names the setting.
 * Errors: RD_EPROTO (they are damaged), RD_EREFUSED (one is not shared), those of config_set. */
enum rd_err config_shared_take(struct config *config, const struct buf *pairs,
                               char reason[CONFIG_REASON_BYTES]);

/* True if two values of a setting are the same. A password is the same as its derived form. */
bool config_shared_is_same(struct resp_slice name, struct resp_slice a, struct resp_slice b);

/* True if the setting has `value`, as CONFIG GET shows it. False without memory. */
bool config_shared_is_in_force(const struct config *config, struct resp_slice name,
                               struct resp_slice value);

/* Fills the empty `out` with a map (replication/values/lww_map.h) that has a *line* for each shared
 * setting, and for CONFIG_EVENTS_NAME: whether it was given, and its value. Error: RD_ENOMEM. */
enum rd_err config_shared_lines(const struct config *config, struct buf *out);

/* False if the setting of a line was left to its default. */
static inline bool config_line_is_given(struct resp_slice line) {
    return line.data[0] != 0;
}

/* Its value; borrowed. */
static inline struct resp_slice config_line_value(struct resp_slice line) {
    return (struct resp_slice){line.data + 1, line.len - 1};
}

#endif
