/* The listeners that a node can have, in one table: each row names a setting, who is served there,
 * and how. Checks of the configuration, the sockets themselves and the tools all go by it. */
#ifndef RD_SERVER_CONFIG_LISTENER_TABLE_H
#define RD_SERVER_CONFIG_LISTENER_TABLE_H

#include "server/config/config.h"

#define LISTENER_ROWS 14

enum listener_kind {
    LISTENER_CLIENTS,             /* database 0 is sharded */
    LISTENER_CLUSTER_CLIENTS,     /* likewise, for clients that know slots */
    LISTENER_STANDALONE,          /* the cluster looks like one server */
    LISTENER_SENTINEL,            /* sends clients to LISTENER_CLIENTS */
    LISTENER_STANDALONE_SENTINEL, /* sends clients to LISTENER_STANDALONE */
    LISTENER_PEERS,
    LISTENER_METRICS
};

/* The listeners for peers and metrics are LISTENER_TCP; other settings say whether they encrypt. */
enum listener_transport { LISTENER_TCP, LISTENER_TLS, LISTENER_UNIX };

struct listener_row {
    const char *setting;
    size_t offset; /* in struct config: of an int64_t, or for LISTENER_UNIX of a char * */
    enum listener_kind kind;
    enum listener_transport transport;
};

/* All LISTENER_ROWS rows. Static storage. */
const struct listener_row *listener_table(void);

/* The row of that kind and transport; NULL: there is none. */
const struct listener_row *listener_table_find(enum listener_kind kind,
                                               enum listener_transport transport);

/* The row that has this port, which is not 0; NULL: none has. */
const struct listener_row *listener_table_at_port(const struct config *config, uint16_t port);

/* The port of a row; 0: it is off, or a Unix socket. */
uint16_t listener_table_port(const struct config *config, const struct listener_row *row);

/* The path of a row's Unix socket, borrowed; NULL: it is off, or a port. */
const char *listener_table_path(const struct config *config, const struct listener_row *row);

/* True if Redis clients are served there, and not peers or HTTP. */
bool listener_table_serves_clients(const struct listener_row *row);

/* True if its clients see the cluster as one server, or are sent to where they do. */
bool listener_table_is_standalone(const struct listener_row *row);

/* True if it answers only as a Sentinel. */
bool listener_table_is_sentinel(const struct listener_row *row);

/* True if the row is on, and those who connect begin with a TLS handshake. False for peers. */
bool listener_table_speaks_tls(const struct config *config, const struct listener_row *row);

/* False if two listeners have the same port or path, or one lacks what it needs. `reason` then
 * names the settings between single quotes. */
bool listener_table_check(const struct config *config, char reason[CONFIG_REASON_BYTES]);

#endif
