/* What `setup` writes into a configuration. See lines.h. */
#include "tools/setup/lines.h"

#include <fnmatch.h>
#include <string.h>

#include "base/hash.h"
#include "base/text.h"
#include "net/address.h"
#include "server/config/config_load.h"
#include "server/config/config_rewrite.h"
#include "server/config/config_table.h"
#include "server/config/config_text.h"
#include "server/config/config_users.h"
#include "server/config/listener_table.h"

/* Both count as administrative, but Sentinel clients send ROLE to the master, and queues such as RQ
 * and BullMQ find their workers with CLIENT LIST. */
#define APP_RULES "~* &* +@all -@admin +role +client|list"

#define REDIS_PORT 6379

static bool belongs_to_one_machine(const struct config_directive *directive) {
    static const char *const patterns[] = {
        "bind", "*unixsocket*",       "*file",  "dir",          "daemonize",
        "zone", "cluster-announce-*", "vnodes", "replica-group"};
    for (size_t i = 0; i < sizeof patterns / sizeof patterns[0]; i++) {
        if (fnmatch(patterns[i], directive->name, 0) == 0) {
            return true;
        }
    }
    return false;
}

enum rd_err lines_defaults(const struct config *config, bool tls, struct buf *out) {
    const bool has_standalone = config->standalone_port != 0 || config->standalone_tls_port != 0;
    return buf_printf(out, "%s%s%s", has_standalone ? "" : "standalone-port 7101\n",
                      config->metrics_port != 0 ? "" : "metrics-port 9121\n",
                      tls ? "tls-auth-clients no\ntls-auto-reload-interval 10\nmetrics-tls yes\n"
                          : "");
}

/* The port for peers stays, since firewalls know it. */
enum rd_err lines_leave_redis_port(const struct config *config, struct buf *out) {
    return config->port != REDIS_PORT
               ? RD_OK
               : buf_printf(out, "port 7001\ncluster-port %u\n", (unsigned)config->cluster_port);
}

bool lines_sets_port(const char *line) {
    return config_find(line, (size_t)config_name_len(resp_slice_text(line))) ==
           config_find("port", strlen("port"));
}

enum rd_err lines_setting(const char *line, struct buf *out, char reason[REASON_BYTES]) {
    const size_t len = (size_t)config_name_len(resp_slice_text(line));
    const struct config_directive *directive = config_find(line, len);
    if (directive == NULL) {
        directive = config_find_aliased(config_find_stranger(line, len));
    }
    if (directive == NULL || strchr(" \t", line[len]) == NULL ||
        line[strcspn(line, "\r\n")] != '\0') {
        return reason_say(RD_ECONF, reason,
                          "--set '%.*s ...' is not a setting of redynamo.conf(5) with its value, "
                          "such as --set 'partitions 256'",
                          (int)len, line);
    }
    if (config_is_secret(directive)) {
        return reason_say(RD_ECONF, reason, "--set cannot give '%s': setup makes a random one",
                          directive->name);
    }
    if (belongs_to_one_machine(directive)) {
        return reason_say(RD_ECONF, reason,
                          "--set is for settings that all nodes share. Write '%s' into each "
                          "machine's configuration file",
                          directive->name);
    }
    return buf_printf(out, "%s\n", line);
}

enum rd_err lines_close_plain_ports(const struct config *config, struct buf *out) {
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < LISTENER_ROWS && err == RD_OK; i++) {
        const struct listener_row *row = &listener_table()[i];
        const struct listener_row *secure = listener_table_find(row->kind, LISTENER_TLS);
        const unsigned port = listener_table_port(config, row);
        if (port == 0 || secure == NULL || secure == row) {
            continue;
        }
        err = buf_printf(out, "%s 0\n", row->setting);
        if (err == RD_OK && listener_table_port(config, secure) == 0) {
            err = buf_printf(out, "%s %u\n", secure->setting, port);
        }
    }
    return err;
}

/* `port` is on by default, so the cluster's own lines turn it off. */
enum rd_err lines_close_other_ports(const struct config *config, const struct config *cluster,
                                    struct buf *out) {
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < LISTENER_ROWS && err == RD_OK; i++) {
        const struct listener_row *row = &listener_table()[i];
        if (row->transport == LISTENER_TCP && listener_table_serves_clients(row) &&
            row->kind != LISTENER_CLIENTS && listener_table_port(config, row) != 0 &&
            listener_table_port(cluster, row) == 0) {
            err = buf_printf(out, "%s 0\n", row->setting);
        }
    }
    return err;
}

/* Hex digits need no quotes in a URL, a shell or YAML. */
static const char *make_password(char out[LINES_PASSWORD_BYTES]) {
    uint8_t bytes[LINES_PASSWORD_BYTES / 2];
    hash_random_bytes(bytes, sizeof bytes);
    text_hex(bytes, sizeof bytes, out);
    return out;
}

enum rd_err lines_new_cluster(const struct config *config, const struct token *token,
                              char password[LINES_PASSWORD_BYTES], struct buf *out) {
    char others[3][LINES_PASSWORD_BYTES];
    const unsigned port = (unsigned)config->cluster_port;
    enum rd_err err = buf_printf(out,
                                 "cluster-port %u\nrequirepass %s\ncluster-secret %s\n"
                                 "user " LINES_APP_USER " on >%s " APP_RULES "\n"
                                 "user prometheus on >%s +info\n",
                                 port, make_password(others[0]), make_password(others[1]),
                                 make_password(password), make_password(others[2]));
    for (size_t i = 0; i < token->count && err == RD_OK; i++) {
        const char *host = token->nodes[i].address;
        err = buf_printf(out, strchr(host, ':') != NULL ? "seed [%s]:%u\n" : "seed %s:%u\n", host,
                         port);
    }
    return err;
}

static enum rd_err write_line(const char *name, const struct resp_slice *words, size_t count,
                              struct buf *out) {
    enum rd_err err = buf_printf(out, "%s", name);
    for (size_t i = 0; i < count && err == RD_OK; i++) {
        err = buf_append(out, " ", 1);
        err = err != RD_OK ? err : config_rewrite_word(words[i], out);
    }
    return err != RD_OK ? err : buf_append(out, "\n", 1);
}

static enum rd_err write_if_changed(const struct config *config, const struct config *defaults,
                                    const struct config_directive *directive, struct buf *out) {
    struct buf value = {0};
    struct buf initial = {0};
    enum rd_err err = config_value_show(config, directive, &value);
    err = err != RD_OK ? err : config_value_show(defaults, directive, &initial);
    const struct resp_slice word = resp_slice_of(&value); /* a list in one word is split again */
    if (err == RD_OK && !resp_slice_equal(word, resp_slice_of(&initial))) {
        err = write_line(directive->name, &word, 1, out);
    }
    buf_free(&value);
    buf_free(&initial);
    return err;
}

static enum rd_err write_renames(const struct config *config, struct buf *out) {
    enum rd_err err = RD_OK;
    for (size_t at = 0; at < buf_len(&config->renames) && err == RD_OK;) {
        struct resp_slice words[3]; /* its place, and two names */
        for (size_t i = 0; i < 3; i++) {
            words[i] = resp_slice_text((const char *)buf_data(&config->renames) + at);
            at += words[i].len + 1;
        }
        err = write_line("rename-command", words + 1, 2, out);
    }
    return err;
}

enum rd_err lines_shared(const struct config *config, struct buf *out) {
    struct config *defaults = NULL;
    size_t count = 0;
    const struct config_directive *directives = config_directives(&count);
    enum rd_err err = config_new(&defaults);
    for (size_t i = 0; i < count && err == RD_OK; i++) {
        if (!belongs_to_one_machine(&directives[i])) {
            err = write_if_changed(config, defaults, &directives[i], out);
        }
    }
    config_free(&defaults);
    for (const struct config_user *user = config->users; user != NULL && err == RD_OK;
         user = user->next) {
        err = write_line("user", user->words, user->count, out);
    }
    return err != RD_OK ? err : write_renames(config, out);
}

enum rd_err lines_adopt(const struct config *config, const char *shared, struct buf *out) {
    const char *renames = strstr(shared, "\nrename-command "); /* they come last */
    const bool drops = renames != NULL && buf_len(&config->renames) > 0;
    return buf_append(out, shared, drops ? (size_t)(renames + 1 - shared) : strlen(shared));
}

static enum rd_err write_path(const char *name, const char *path, struct buf *out) {
    const struct resp_slice word = resp_slice_text(path);
    return write_line(name, &word, 1, out);
}

/* A machine's own name often resolves to a loopback address there, so a name is not bound. */
static enum rd_err write_bind(const char *host, struct buf *out) {
    struct net_address address;
    if (!net_address_parse(host, 0, &address)) {
        return buf_printf(out, "bind * -::*\n");
    }
    return buf_printf(out, "bind %s%s\n", host,
                      net_address_is_loopback(&address) ? "" : " 127.0.0.1 -::1");
}

enum rd_err lines_own(const char *host, const struct lines_tls *tls, struct buf *out) {
    enum rd_err err = write_bind(host, out);
    err = err != RD_OK ? err : buf_printf(out, "cluster-announce-ip %s\n", host);
    if (tls != NULL) {
        err = err != RD_OK ? err : write_path("tls-cert-file", tls->cert, out);
        err = err != RD_OK ? err : write_path("tls-key-file", tls->key, out);
        err = err != RD_OK ? err : write_path("tls-ca-cert-file", tls->authority, out);
    }
    return err;
}
