/* Which settings are shared, and how they are packed. See config_shared.h. */
#include "server/config/config_shared.h"

#include <stdio.h>
#include <string.h>

#include "base/bounds.h"
#include "replication/core/effects.h"
#include "server/config/config_change.h"
#include "server/config/config_table.h"

#define SHOWN_BYTES 64

/* notify-keyspace-events is missing because it reaches all nodes from every port, also those that
 * are down (replication/cluster/broadcast/notices.h). */
static const char *const shared[] = {
    "acl-pubsub-default",
    "acllog-max-len",
    "appendfsync",
    "bf-error-rate",
    "bf-expansion-factor",
    "bf-initial-size",
    "busy-reply-threshold",
    "client-output-buffer-limit",
    "client-query-buffer-limit",
    "latency-monitor-threshold",
    "maxclients",
    "maxmemory",
    "maxmemory-clients",
    "maxmemory-policy",
    "ordered-pipelines",
    "proto-max-bulk-len",
    "read-quorum",
    "requirepass",
    "script-time-limit",
    "sentinel-master-names",
    "sloppy-quorum",
    "slowlog-log-slower-than",
    "slowlog-max-len",
    "standalone-wait",
    "stream-idmp-duration",
    "stream-idmp-maxsize",
    "tcp-keepalive",
    "timeout",
    "tracking-table-max-keys",
    "write-quorum",
};

#define SHARED_COUNT (sizeof shared / sizeof shared[0])

/* NULL if `name` is not that of a shared setting. */
static const struct config_directive *find_shared(struct resp_slice name) {
    const char *text = (const char *)name.data;
    const struct config_directive *directive = config_find(text, name.len);
    if (directive == NULL)
        directive = config_find_aliased(config_find_stranger(text, name.len));
    for (size_t i = 0; directive != NULL && i < SHARED_COUNT; i++)
        if (strcmp(directive->name, shared[i]) == 0)
            return directive;
    return NULL;
}

enum rd_err config_shared_add(const struct config *config, struct resp_slice name,
                              struct buf *pairs) {
    const struct config_directive *directive = find_shared(name);
    const size_t before = buf_len(pairs);
    struct buf value = {0};
    if (directive == NULL)
        return RD_OK;
    enum rd_err err = config_value_show(config, directive, &value);
    err = err != RD_OK ? err : client_reply_add_key(pairs, resp_slice_text(directive->name));
    err = err != RD_OK ? err : client_reply_add_key(pairs, resp_slice_of(&value));
    if (err != RD_OK)
        buf_truncate(pairs, before);
    buf_free(&value);
    return err;
}

static void blame(struct resp_slice name, const char *why, char reason[CONFIG_REASON_BYTES]) {
    (void)snprintf(reason, CONFIG_REASON_BYTES, "%.*s: %.*s", (int)least(name.len, SHOWN_BYTES),
                   (const char *)name.data, CONFIG_REASON_BYTES - 2 * SHOWN_BYTES, why);
}

enum rd_err config_shared_take(struct config *config, const struct buf *pairs,
                               char reason[CONFIG_REASON_BYTES]) {
    struct resp_slice names[SHARED_COUNT];
    struct resp_slice values[SHARED_COUNT];
    size_t count = 0;
    for (size_t at = 0; count == 0 || at < buf_len(pairs); count++) {
        if (count == SHARED_COUNT || client_reply_take_key(pairs, &at, &names[count]) != RD_OK ||
            client_reply_take_key(pairs, &at, &values[count]) != RD_OK) {
            (void)snprintf(reason, CONFIG_REASON_BYTES, "the settings cannot be read");
            return RD_EPROTO;
        }
        if (find_shared(names[count]) == NULL) {
            blame(names[count], "it can be set only at this node", reason);
            return RD_EREFUSED;
        }
    }
    char why[CONFIG_REASON_BYTES];
    size_t failed = 0;
    const enum rd_err err = config_set(config, names, values, count, &failed, why);
    if (err != RD_OK)
        blame(names[failed], why, reason);
    return err;
}
