/* Settings from other members. See peer_config.h. */
#include "server/clients/peer_config.h"

#include "server/config/config_rewrite.h"
#include "server/config/config_shared.h"
#include "server/driver.h"
#include "server/log.h"
#include "server/server.h"

/* Without the values: one may be a password. */
static void log_names(struct server *server, const struct buf *pairs,
                      const struct node_address *from) {
    struct resp_slice name;
    struct resp_slice value;
    for (size_t at = 0;
         client_reply_next_key(pairs, &at, &name) && client_reply_next_key(pairs, &at, &value);)
        log_line(server->log, LOG_NOTICE, "CONFIG SET at %s:%u has changed %.*s here too",
                 from->host, (unsigned)from->port, (int)name.len, (const char *)name.data);
}

void peer_config_take(struct server *server, const struct notice *notice) {
    const bool rewrites = buf_len(&notice->keys) == 0;
    char reason[CONFIG_REASON_BYTES] = "";
    struct member_view from;
    node_member(driver_node(server->driver), notice->member, driver_now(server->driver), &from);
    const enum rd_err err = rewrites ? config_rewrite(server->config, reason)
                                     : config_shared_take(server->config, &notice->keys, reason);
    const char *refusal = err == RD_OK ? "" : reason[0] != '\0' ? reason : rd_err_text(err);
    if (err != RD_OK)
        log_line(server->log, LOG_WARNING, "CONFIG %s at %s:%u has failed here: %s",
                 rewrites ? "REWRITE" : "SET", from.address.host, (unsigned)from.address.port,
                 refusal);
    else if (rewrites)
        log_line(server->log, LOG_NOTICE, "CONFIG REWRITE at %s:%u: %s has the settings in force",
                 from.address.host, (unsigned)from.address.port, server->config->file);
    else
        log_names(server, &notice->keys, &from.address);
    driver_notice(server->driver, &(struct notice){.kind = NOTICE_CONFIGURED,
                                                   .member = notice->member,
                                                   .change = notice->change,
                                                   .refusal = refusal});
}
