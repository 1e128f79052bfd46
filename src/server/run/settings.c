/* The table of what is copied, and by whom. */
#include "server/run/settings.h"

#include <stdio.h>
#include <string.h>

#include "replication/node.h"
#include "replication/node_limit.h"
#include "server/clients/client.h"
#include "server/clients/observers.h"
#include "server/config/doors.h"
#include "server/config/peer_secrets.h"
#include "server/config/setup.h"
#include "server/driver.h"
#include "server/expiry.h"
#include "server/log.h"
#include "server/server.h"
#include "store/store.h"

/* Both give a part of the server its copy. The first returns false, with a reason, if that part
 * cannot take it. */
typedef bool trier(struct server *server, char reason[CONFIG_REASON_BYTES]);
typedef void taker(struct server *server);

static bool is_fine(enum rd_err err, char reason[CONFIG_REASON_BYTES]) {
    if (err != RD_OK) {
        snprintf(reason, CONFIG_REASON_BYTES, "%s", rd_err_text(err));
    }
    return err == RD_OK;
}

static bool take_maxclients(struct server *server, char reason[CONFIG_REASON_BYTES]) {
    int64_t fits = setup_open_files(server->config->maxclients);
    if (fits < server->config->maxclients) {
        snprintf(reason, CONFIG_REASON_BYTES,
                 "The operating system is not able to handle the specified number of clients, try "
                 "with %lld",
                 (long long)fits);
        return false;
    }
    return true;
}

static bool take_tls(struct server *server, char reason[CONFIG_REASON_BYTES]) {
    if (setup_tls(server->config, &server->tls, reason) != RD_OK) {
        return false;
    }
    expiry_look(server->expiry);
    return true;
}

static bool take_quorums(struct server *server, char reason[CONFIG_REASON_BYTES]) {
    const struct config *config = server->config;
    return is_fine(node_set_quorum(driver_node(server->driver), (uint32_t)config->read_quorum,
                                   (uint32_t)config->write_quorum),
                   reason);
}

static bool take_fsync(struct server *server, char reason[CONFIG_REASON_BYTES]) {
    const enum store_fsync fsync = setup_fsync(server->config);
    if (!is_fine(store_set_fsync(server->store, fsync), reason)) {
        return false;
    }
    node_set_commits_sync(driver_node(server->driver), fsync == STORE_FSYNC_ALWAYS);
    return true;
}

static void take_anti_entropy(struct server *server) {
    node_set_anti_entropy(driver_node(server->driver), server->config->anti_entropy,
                          (uint32_t)server->config->anti_entropy_interval_ms);
}

static void take_handoff(struct server *server) {
    const struct config *config = server->config;
    node_set_handoff(driver_node(server->driver), config->sloppy_quorum, config->hinted_handoff,
                     config->max_hint_bytes, config->handoff_rate);
}

static void take_grace(struct server *server) {
    node_set_tombstone_grace(driver_node(server->driver),
                             (uint64_t)server->config->tombstone_grace_s * 1000);
}

static void take_limit(struct server *server) {
    store_set_limit(server->store, (uint64_t)server->config->max_data_bytes);
    node_set_limit(driver_node(server->driver), (uint64_t)server->config->max_data_bytes,
                   (enum eviction_policy)server->config->eviction_policy);
}

static void take_loglevel(struct server *server) {
    log_set_level(server->log, (enum log_level)server->config->loglevel);
    node_set_trace(driver_node(server->driver), server->config->loglevel == LOG_DEBUG);
}

static void take_protection(struct server *server) {
    driver_refuse_remote_peers(server->driver, peer_secrets_keep_remote_out(server->config));
}

static void take_secrets(struct server *server) {
    struct node_secrets secrets;
    peer_secrets_of(server->config, &secrets);
    node_set_secrets(driver_node(server->driver), &secrets);
    take_protection(server);
}

static void give_event_classes(struct server *server, enum notice_kind kind) {
    const struct notice notice = {.kind = kind,
                                  .classes = (uint64_t)server->config->notify_keyspace_events};
    driver_notice(server->driver, &notice);
    observers_update(server->clients);
}

static void take_event_classes(struct server *server) {
    give_event_classes(server, NOTICE_CLASSES);
}

/* In the order in which they are taken: those that may refuse come first. Rows of one function
 * stand together, so that it is called once. */
static const struct {
    const char *name;
    trier *try;
    taker *take; /* one of both */
} settings[] = {
    {"maxclients", take_maxclients, NULL},
    {"tls-cert-file", take_tls, NULL},
    {"tls-key-file", take_tls, NULL},
    {"tls-ca-cert-file", take_tls, NULL},
    {"tls-client-cert-file", take_tls, NULL},
    {"tls-client-key-file", take_tls, NULL},
    {"tls-auth-clients", take_tls, NULL},
    {"read-quorum", take_quorums, NULL},
    {"write-quorum", take_quorums, NULL},
    {"appendfsync", take_fsync, NULL},
    {"anti-entropy", NULL, take_anti_entropy},
    {"anti-entropy-interval", NULL, take_anti_entropy},
    {"sloppy-quorum", NULL, take_handoff},
    {"hinted-handoff", NULL, take_handoff},
    {"max-hints", NULL, take_handoff},
    {"handoff-rate", NULL, take_handoff},
    {"tombstone-grace", NULL, take_grace},
    {"maxmemory", NULL, take_limit},
    {"maxmemory-policy", NULL, take_limit},
    {"loglevel", NULL, take_loglevel},
    {"notify-keyspace-events", NULL, take_event_classes},
    {"requirepass", NULL, take_secrets},
    {"cluster-secret", NULL, take_secrets},
    {"cluster-secret-previous", NULL, take_secrets},
    {"protected-mode", NULL, take_protection},
};

#define SETTINGS (sizeof settings / sizeof settings[0])

static bool is_named(const char *const *names, size_t count, const char *name) {
    for (size_t i = 0; i < count; i++) {
        if (strcmp(names[i], name) == 0) {
            return true;
        }
    }
    return false;
}

static bool take_all(struct server *server, const char *const *names, size_t count,
                     char reason[CONFIG_REASON_BYTES]) {
    trier *tried = NULL;
    taker *taken = NULL;
    for (size_t i = 0; i < SETTINGS; i++) {
        if (!is_named(names, count, settings[i].name)) {
            continue;
        }
        if (settings[i].try != NULL && settings[i].try != tried) {
            tried = settings[i].try;
            if (!tried(server, reason)) {
                return false;
            }
        }
        if (settings[i].take != NULL && settings[i].take != taken) {
            taken = settings[i].take;
            taken(server);
        }
    }
    return true;
}

/* Whoever opens a door hears of it; of those that stood open the log knows. */
void settings_tell_doors(struct server *server) {
    struct buf doors = {0};
    if (doors_describe(server->config, clients_need_no_login(server->clients), &doors) != RD_OK) {
        buf_free(&doors);
        return;
    }
    const char *text = (const char *)buf_data(&doors);
    for (size_t at = 0, len; at < buf_len(&doors); at += len) {
        const char *line = text + at;
        len = (size_t)((const char *)memchr(line, '\n', buf_len(&doors) - at) - line) + 1;
        if (buf_len(&server->doors) == 0 ||
            memmem(buf_data(&server->doors), buf_len(&server->doors), line, len) == NULL) {
            log_line(server->log, LOG_WARNING, "%.*s", (int)len - 1, line);
        }
    }
    buf_free(&server->doors);
    server->doors = doors;
}

static bool on_change(void *arg, const char *const *names, size_t count,
                      char reason[CONFIG_REASON_BYTES]) {
    struct server *server = arg;
    if (!take_all(server, names, count, reason)) {
        return false;
    }
    if (is_named(names, count, "maxclients")) {
        server->config->maxclients_wanted = 0;
    }
    settings_tell_doors(server);
    return true;
}

/* The old values are in the configuration again. One that cannot be taken any more, such as a
 * certificate whose file is gone, keeps no other from it. */
static void on_undo(void *arg, const char *const *names, size_t count) {
    char ignored[CONFIG_REASON_BYTES];
    for (size_t i = 0; i < count; i++) {
        (void)take_all(arg, &names[i], 1, ignored);
    }
}

void settings_follow(struct server *server) {
    settings_tell_doors(server);
    give_event_classes(server, NOTICE_OWN_CLASSES);
    take_limit(server);
    server->config->on_change = on_change;
    server->config->on_undo = on_undo;
    server->config->on_change_arg = server;
}
