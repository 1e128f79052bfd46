/* The change to zstd as an operator sees it; see compression_log.h. */
#include "server/run/compression_log.h"

#include "replication/node/node_protocols.h"
#include "server/driver.h"
#include "server/log.h"
#include "server/server.h"
#include "store/compression.h"

#define ZSTD_PROTOCOL 23        /* the first whose releases read folders with zstd */
#define LINKS_WAIT_US 30000000U /* after a start, members are not missed sooner */
#define MINUTE_US 60000000U

static enum store_members members_of(const struct node *node) {
    const struct member_protocols protocols = node_protocols(node);
    if (protocols.oldest < ZSTD_PROTOCOL) {
        return STORE_MEMBERS_OLD;
    }
    return protocols.is_complete ? STORE_MEMBERS_UPGRADED : STORE_MEMBERS_UNKNOWN;
}

static void log_state(const struct server *server, const struct compression_view *view) {
    const char *dir = server->config->dir;
    switch (view->state) {
    case COMPRESSION_AWAITS_UPGRADE:
        log_line(server->log, LOG_NOTICE,
                 "A member runs release 0.8.0, so %s keeps the format of that release, and is not "
                 "compressed with zstd yet",
                 dir);
        break;
    case COMPRESSION_AWAITS_MEMBER:
        log_line(server->log, LOG_NOTICE,
                 "%s is not compressed with zstd until all members are online, since one of them "
                 "may run release 0.8.0. To begin now, run CONFIG SET storage-compression zstd",
                 dir);
        break;
    case COMPRESSION_AWAITS_HOUR:
        log_line(server->log, LOG_NOTICE,
                 "In %u minutes %s changes its format to be compressed with zstd, which release "
                 "0.8.0 cannot read. Set storage-compression to lz4 to keep the old format, or to "
                 "zstd to change it now",
                 (unsigned)((view->wait_us + MINUTE_US - 1) / MINUTE_US), dir);
        break;
    case COMPRESSION_ZSTD:
        log_line(server->log, LOG_NOTICE,
                 "%s now has the format for zstd, and BGREWRITEAOF compresses any older rows. "
                 "Before a downgrade to 0.8.0, run redynamo-tools convert on it: to sqlite, and "
                 "back to blocks",
                 dir);
        break;
    case COMPRESSION_NONE:
    case COMPRESSION_LZ4:
        break;
    }
}

void compression_review(struct server *server) {
    store_set_members(server->store, members_of(driver_node(server->driver)));
    const struct compression_view view = store_compression(server->store);
    if (view.had_zstd || (int)view.state == server->logged_compression) {
        return;
    }
    const uint64_t uptime_us = driver_now(server->driver).mono_us - server->started_mono_us;
    if (view.state != COMPRESSION_AWAITS_MEMBER || uptime_us >= LINKS_WAIT_US) {
        server->logged_compression = (int)view.state;
        log_state(server, &view);
    }
}
