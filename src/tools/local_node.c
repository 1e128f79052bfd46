/* How a tool reaches the node of its own machine. See local_node.h. */
#include "tools/local_node.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "net/tls.h"
#include "replication/cluster/broadcast/derived_password.h"
#include "server/config/config_load.h"
#include "server/config/listener_table.h"
#include "store/common/disk.h"

#define PACKAGED_FILE "/etc/redynamo/redynamo.conf"

enum rd_err local_node_read(struct config **out, char *reason) {
    const char *file = getenv("REDYNAMO_CONFIG");
    (void)snprintf(reason, CONFIG_REASON_BYTES, "%s", rd_err_text(RD_ENOMEM));
    const enum rd_err err = config_new(out);
    return err != RD_OK ? err
                        : config_load(*out, file != NULL && file[0] != '\0' ? file : PACKAGED_FILE,
                                      0, NULL, reason);
}

/* A standalone port comes first, since its database 0 is the one that applications use. TLS comes
 * next, since tools go on to the other members, with the password. NULL: there is none. */
static const struct listener_row *choose_listener(const struct config *config, bool needs_tls) {
    const struct listener_row *rows[] = {listener_table_find(LISTENER_STANDALONE, LISTENER_TLS),
                                         listener_table_find(LISTENER_STANDALONE, LISTENER_TCP),
                                         listener_table_find(LISTENER_CLIENTS, LISTENER_TLS),
                                         listener_table_find(LISTENER_CLIENTS, LISTENER_TCP)};
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (listener_table_port(config, rows[i]) != 0 &&
            (!needs_tls || rows[i]->transport == LISTENER_TLS)) {
            return rows[i];
        }
    }
    return NULL;
}

/* An address of `bind` that this machine must have, if there is one. */
static const char *choose_host(const struct config *config) {
    const char *host = NULL;
    for (size_t i = 0; i < config->bind.count; i++) {
        const char *item = config->bind.items[i];
        host = host == NULL || (host[0] == '-' && item[0] != '-') ? item : host;
    }
    host = host == NULL ? "*" : host + (host[0] == '-');
    if (strcmp(host, "*") == 0 || strcmp(host, "0.0.0.0") == 0) {
        return "127.0.0.1";
    }
    return strcmp(host, "::*") == 0 || strcmp(host, "::") == 0 ? "::1" : host;
}

/* The node finds relative names from `dir`. NULL: the name is empty. */
static const char *copy_path(char out[PATH_MAX], const struct config *config, const char *file) {
    if (file[0] == '/') {
        (void)snprintf(out, PATH_MAX, "%s", file);
        return out;
    }
    return file[0] == '\0' ? NULL : disk_path(out, config->dir, file);
}

static void fill_in_tls(struct local_node *node, const struct config *config,
                        struct connection_options *options) {
    const bool has_own = config->tls_client_cert_file[0] != '\0';
    options->tls = true;
    if (options->ca == NULL) {
        options->ca = copy_path(node->ca, config, config->tls_ca_cert_file);
    }
    /* Its certificate need not name the address of `bind`, or loopback. */
    char path[PATH_MAX];
    const char *shown = copy_path(path, config, config->tls_cert_file);
    if (options->sni == NULL && shown != NULL && connection_certified_name(shown, node->name)) {
        options->sni = node->name;
    }
    if (options->cert == NULL && config->tls_auth_clients == TLS_AUTH_YES) {
        options->cert = copy_path(node->cert, config,
                                  has_own ? config->tls_client_cert_file : config->tls_cert_file);
        options->key = copy_path(node->key, config,
                                 has_own ? config->tls_client_key_file : config->tls_key_file);
    }
}

static bool fill_in(struct local_node *node, const struct config *config,
                    struct connection_options *options) {
    const struct listener_row *row = choose_listener(config, options->tls);
    const char *host = choose_host(config);
    if (row == NULL) {
        return false;
    }
    (void)snprintf(node->address, sizeof node->address,
                   strchr(host, ':') != NULL ? "[%s]:%u" : "%s:%u", host,
                   (unsigned)listener_table_port(config, row));
    options->address = node->address;
    if (options->user == NULL && options->password == NULL &&
        !derived_password_is(resp_slice_text(config->requirepass))) {
        (void)snprintf(node->password, sizeof node->password, "%s", config->requirepass);
        options->password = node->password;
    }
    if (row->transport == LISTENER_TLS) {
        fill_in_tls(node, config, options);
    }
    return true;
}

bool local_node_fill_in(struct local_node *node, const char *option,
                        struct connection_options *options) {
    char reason[CONFIG_REASON_BYTES];
    struct config *config = NULL;
    if (options->address != NULL) {
        return true;
    }
    if (local_node_read(&config, reason) == RD_OK && !fill_in(node, config, options)) {
        (void)snprintf(reason, sizeof reason, "'%.300s' opens no %sport for clients", config->file,
                       options->tls ? "TLS " : "");
    }
    config_free(&config);
    if (options->address == NULL) {
        fprintf(stderr,
                "redynamo-tools: %s. Name a node with %s HOST:PORT, or run this on a node as "
                "root\n",
                reason, option);
    }
    return options->address != NULL;
}
