/* The table of listeners, and what must hold between them. See listener_table.h. */
#include "server/config/listener_table.h"

#include <stdio.h>
#include <string.h>

#define AT(field) offsetof(struct config, field)

static const struct listener_row rows[] = {
    {"port", AT(port), LISTENER_CLIENTS, LISTENER_TCP},
    {"tls-port", AT(tls_port), LISTENER_CLIENTS, LISTENER_TLS},
    {"unixsocket", AT(unixsocket), LISTENER_CLIENTS, LISTENER_UNIX},
    {"cluster-port", AT(cluster_port), LISTENER_PEERS, LISTENER_TCP},
    {"cluster-client-port", AT(cluster_client_port), LISTENER_CLUSTER_CLIENTS, LISTENER_TCP},
    {"cluster-client-tls-port", AT(cluster_client_tls_port), LISTENER_CLUSTER_CLIENTS,
     LISTENER_TLS},
    {"standalone-port", AT(standalone_port), LISTENER_STANDALONE, LISTENER_TCP},
    {"standalone-tls-port", AT(standalone_tls_port), LISTENER_STANDALONE, LISTENER_TLS},
    {"standalone-unixsocket", AT(standalone_unixsocket), LISTENER_STANDALONE, LISTENER_UNIX},
    {"sentinel-port", AT(sentinel_port), LISTENER_SENTINEL, LISTENER_TCP},
    {"sentinel-tls-port", AT(sentinel_tls_port), LISTENER_SENTINEL, LISTENER_TLS},
    {"standalone-sentinel-port", AT(standalone_sentinel_port), LISTENER_STANDALONE_SENTINEL,
     LISTENER_TCP},
    {"standalone-sentinel-tls-port", AT(standalone_sentinel_tls_port), LISTENER_STANDALONE_SENTINEL,
     LISTENER_TLS},
    {"metrics-port", AT(metrics_port), LISTENER_METRICS, LISTENER_TCP},
};
static_assert(sizeof rows / sizeof rows[0] == LISTENER_ROWS, "LISTENER_ROWS counts the rows");

const struct listener_row *listener_table(void) {
    return rows;
}

const struct listener_row *listener_table_find(enum listener_kind kind,
                                               enum listener_transport transport) {
    for (size_t i = 0; i < LISTENER_ROWS; i++) {
        if (rows[i].kind == kind && rows[i].transport == transport) {
            return &rows[i];
        }
    }
    return NULL;
}

const struct listener_row *listener_table_at_port(const struct config *config, uint16_t port) {
    for (size_t i = 0; i < LISTENER_ROWS; i++) {
        if (listener_table_port(config, &rows[i]) == port) {
            return &rows[i];
        }
    }
    return NULL;
}

static const void *value_of(const struct config *config, const struct listener_row *row) {
    return (const char *)config + row->offset;
}

uint16_t listener_table_port(const struct config *config, const struct listener_row *row) {
    const int64_t *port = row->transport == LISTENER_UNIX ? NULL : value_of(config, row);
    return port == NULL ? 0 : (uint16_t)*port;
}

const char *listener_table_path(const struct config *config, const struct listener_row *row) {
    const char *const *path = row->transport == LISTENER_UNIX ? value_of(config, row) : NULL;
    return path != NULL && (*path)[0] != '\0' ? *path : NULL;
}

bool listener_table_serves_clients(const struct listener_row *row) {
    return row->kind != LISTENER_PEERS && row->kind != LISTENER_METRICS;
}

bool listener_table_is_standalone(const struct listener_row *row) {
    return row->kind == LISTENER_STANDALONE || row->kind == LISTENER_STANDALONE_SENTINEL;
}

bool listener_table_is_sentinel(const struct listener_row *row) {
    return row->kind == LISTENER_SENTINEL || row->kind == LISTENER_STANDALONE_SENTINEL;
}

bool listener_table_speaks_tls(const struct config *config, const struct listener_row *row) {
    return listener_table_port(config, row) != 0 &&
           (row->transport == LISTENER_TLS ||
            (row->kind == LISTENER_METRICS && config->metrics_tls));
}

/* ---- checks ---------------------------------------------------------------------------------- */

static bool clash(const struct config *config, const struct listener_row *one,
                  const struct listener_row *other) {
    const uint16_t port = listener_table_port(config, one);
    const char *path = listener_table_path(config, one);
    const char *other_path = listener_table_path(config, other);
    return (port != 0 && port == listener_table_port(config, other)) ||
           (path != NULL && other_path != NULL && strcmp(path, other_path) == 0);
}

static bool check_sentinel(const struct config *config, const struct listener_row *row,
                           char reason[CONFIG_REASON_BYTES]) {
    const struct listener_row *target = listener_table_find(
        listener_table_is_standalone(row) ? LISTENER_STANDALONE : LISTENER_CLIENTS, row->transport);
    if (listener_table_port(config, target) != 0) {
        return true;
    }
    (void)snprintf(reason, CONFIG_REASON_BYTES, "'%s' sends clients to '%s': set that too",
                   row->setting, target->setting);
    return false;
}

static bool check_cluster_clients(const struct config *config, const struct listener_row *row,
                                  char reason[CONFIG_REASON_BYTES]) {
    if (config->partitioner != PARTITIONER_CRC16) {
        (void)snprintf(reason, CONFIG_REASON_BYTES,
                       "'%s' is for clients that know slots: they need 'partitioner' crc16",
                       row->setting);
    } else if (!config->cluster_enabled) {
        (void)snprintf(reason, CONFIG_REASON_BYTES,
                       "'cluster-enabled' is no, but a port for cluster-aware clients is set, and "
                       "those need yes: remove this line");
    }
    return config_shows_cluster(config);
}

bool listener_table_check(const struct config *config, char reason[CONFIG_REASON_BYTES]) {
    for (size_t i = 0; i < LISTENER_ROWS; i++) {
        const struct listener_row *row = &rows[i];
        const bool has_port = listener_table_port(config, row) != 0;
        for (size_t earlier = 0; earlier < i; earlier++) {
            if (clash(config, row, &rows[earlier])) {
                (void)snprintf(reason, CONFIG_REASON_BYTES, "'%s' must differ from '%s'",
                               row->setting, rows[earlier].setting);
                return false;
            }
        }
        if (has_port && listener_table_is_sentinel(row) && !check_sentinel(config, row, reason)) {
            return false;
        }
        if (has_port && row->kind == LISTENER_CLUSTER_CLIENTS &&
            !check_cluster_clients(config, row, reason)) {
            return false;
        }
    }
    return true;
}
