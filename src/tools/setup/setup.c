/* The three tasks of `setup`. See setup.h. */
#include "tools/setup/setup.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/config/config_file.h"
#include "server/config/config_load.h"
#include "server/config/config_text.h"
#include "store/common/disk.h"
#include "tools/setup/certificates.h"
#include "tools/setup/lines.h"
#include "tools/setup/machine.h"
#include "tools/setup/token.h"

struct setup {
    const struct setup_order *order;
    char *reason;
    struct machine machine;
    struct arena arena; /* of all texts */
    struct token token;
    const struct token_node *self;
    struct buf lines;       /* that are being made */
    struct config *preview; /* owned: the configuration with these lines */
    bool lacks_root;        /* the authority is an intermediate */
};

static enum rd_err preview(struct setup *setup) {
    return machine_preview(&setup->machine, &setup->lines, &setup->preview, setup->reason);
}

/* ---- the nodes ------------------------------------------------------------------------------- */

static const struct token_node *find_node(const struct token *token, const char *host) {
    for (size_t i = 0; i < token->count; i++) {
        if (strcasecmp(token->nodes[i].address, host) == 0) {
            return &token->nodes[i];
        }
    }
    return NULL;
}

static enum rd_err list_nodes(struct setup *setup) {
    struct token *token = &setup->token;
    const char *hosts = setup->order->hosts;
    char *rest = (char *)arena_copy(&setup->arena, hosts, strlen(hosts));
    if (rest == NULL) {
        return RD_ENOMEM;
    }
    while (rest != NULL) {
        const char *host = strsep(&rest, ",");
        const bool is_any = strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0;
        if (!config_is_host(host) || is_any) {
            return reason_say(RD_ECONF, setup->reason,
                              "'%s' is not the address or name of a machine. List the machines "
                              "without ports, such as 10.0.0.1,10.0.0.2,10.0.0.3",
                              host);
        }
        if (find_node(token, host) != NULL) {
            return reason_say(RD_ECONF, setup->reason, "%s is listed twice", host);
        }
        if (token->count == TOKEN_MOST_NODES) {
            return reason_say(RD_ECONF, setup->reason, "a token holds at most %d nodes",
                              TOKEN_MOST_NODES);
        }
        token->nodes[token->count++] = (struct token_node){host, ""};
    }
    return RD_OK;
}

static enum rd_err refuse_stranger(const struct setup *setup) {
    const struct token *token = &setup->token;
    char all[200] = "";
    for (size_t i = 0, len = 0; i < token->count && len < sizeof all; i++) {
        len += (size_t)snprintf(all + len, sizeof all - len, "%s%s", i > 0 ? ", " : "",
                                token->nodes[i].address);
    }
    if (setup->order->task == SETUP_FIRST) {
        return reason_say(RD_ECONF, setup->reason,
                          "this machine is none of %s. Run setup on one of them", all);
    }
    return reason_say(
        RD_ECONF, setup->reason,
        "the token is meant for another machine: %s. Make one for this machine on the "
        "first, with `setup --token ADDRESS`",
        all);
}

/* `wanted` is the only candidate, unless it is NULL. */
static enum rd_err find_self(struct setup *setup, const char *wanted) {
    const struct token *token = &setup->token;
    for (size_t i = 0; i < token->count; i++) {
        const struct token_node *node = &token->nodes[i];
        if ((wanted != NULL && strcasecmp(wanted, node->address) != 0) ||
            !machine_has_address(node->address)) {
            continue;
        }
        if (setup->self != NULL) {
            return reason_say(RD_ECONF, setup->reason,
                              "this machine is both %s and %s. Choose one with --address",
                              setup->self->address, node->address);
        }
        setup->self = node;
    }
    return setup->self != NULL ? RD_OK : refuse_stranger(setup);
}

/* ---- making a token -------------------------------------------------------------------------- */

static enum rd_err share_settings(struct setup *setup, const struct config *config) {
    struct buf *lines = &setup->lines;
    buf_truncate(lines, 0);
    if (lines_shared(config, lines) != RD_OK) {
        return RD_ENOMEM;
    }
    setup->token.settings =
        (const char *)arena_copy(&setup->arena, buf_data(lines), buf_len(lines));
    return setup->token.settings == NULL ? RD_ENOMEM : RD_OK;
}

static enum rd_err share_authority(struct setup *setup, const char *path) {
    const char *text = NULL;
    const enum rd_err err = machine_read(path, &setup->arena, &text, setup->reason);
    if (err != RD_OK) {
        return err;
    }
    setup->token.authority = certificates_public_part(&setup->arena, text);
    return setup->token.authority != NULL
               ? RD_OK
               : reason_say(RD_ECONF, setup->reason, "there is no certificate in '%s' (PEM)", path);
}

/* Without --cacert, the authority is what the node's own chain has, or leads to. */
static enum rd_err find_authority(struct setup *setup) {
    const struct setup_order *order = setup->order;
    const char *path = order->ca != NULL ? order->ca : order->cert;
    const char *given = NULL;
    const char *chain = NULL;
    enum rd_err err = machine_read(path, &setup->arena, &given, setup->reason);
    err = err != RD_OK ? err : machine_read(order->cert, &setup->arena, &chain, setup->reason);
    if (err != RD_OK) {
        return err;
    }
    setup->token.authority = certificates_authorities(&setup->arena, given, chain);
    return setup->token.authority != NULL
               ? RD_OK
               : reason_say(RD_ECONF, setup->reason,
                            "there is no certificate of an authority in '%s' (PEM). Name that with "
                            "--cacert, or give a public issuer's fullchain.pem as --cert",
                            path);
}

static enum rd_err issue_certificates(struct setup *setup, const char *signer) {
    for (size_t i = 0; i < setup->token.count; i++) {
        struct token_node *node = &setup->token.nodes[i];
        node->certificate = certificates_issue(&setup->arena, signer, node->address);
        if (node->certificate == NULL) {
            return reason_say(RD_ECONF, setup->reason, "cannot sign a certificate for %s with '%s'",
                              node->address, setup->machine.paths[MACHINE_SIGNER]);
        }
    }
    return RD_OK;
}

static enum rd_err make_authority(struct setup *setup) {
    const char *signer = certificates_make_authority(&setup->arena);
    setup->token.authority =
        signer == NULL ? NULL : certificates_public_part(&setup->arena, signer);
    if (setup->token.authority == NULL) {
        return reason_say(RD_EIO, setup->reason, "OpenSSL cannot make a certificate authority");
    }
    const enum rd_err err = machine_create(&setup->machine, MACHINE_SIGNER, signer, setup->reason);
    return err != RD_OK ? err : issue_certificates(setup, signer);
}

/* The shell has made the file, usually for everybody to read. */
static enum rd_err write_token(struct setup *setup) {
    struct buf line = {0};
    struct stat file;
    enum rd_err err = token_encode(&setup->token, &line);
    const bool is_file = fstat(STDOUT_FILENO, &file) == 0 && S_ISREG(file.st_mode);
    if (err == RD_OK &&
        ((is_file && fchmod(STDOUT_FILENO, 0600) != 0) ||
         fwrite(buf_data(&line), buf_len(&line), 1, stdout) != 1 || fflush(stdout) != 0)) {
        err = reason_say(RD_EIO, setup->reason, "cannot write the token: %s", strerror(errno));
    }
    buf_free(&line);
    return err;
}

/* ---- using a token --------------------------------------------------------------------------- */

/* A flaw of the authority keeps no node out of a cluster that has that authority already. */
static enum rd_err check_certificate(struct setup *setup, const char *pem, const char *authority) {
    const char *host = setup->self->address;
    const char *file = setup->order->cert != NULL ? setup->order->cert : "the token";
    const struct certificates_verdict verdict = certificates_judge(pem, authority, host);
    const char *which = verdict.is_of_strict_clients ? ", such as Python's from 3.13 on," : "";
    setup->lacks_root = verdict.lacks_root;
    if (verdict.flaw == NULL) {
        return RD_OK;
    }
    (void)reason_say(RD_ECONF, setup->reason,
                     "clients of %s%s would refuse the certificate in %s: %s", host, which, file,
                     verdict.flaw);
    if (!verdict.is_of_authority || setup->order->task == SETUP_FIRST) {
        return RD_ECONF;
    }
    fprintf(stderr, "Warning: %s.\n", setup->reason);
    return RD_OK;
}

/* The company's files stay where they are, so that its own way of renewing them works. A link is
 * not resolved: a renewal may point it elsewhere. */
static const char *full_path(struct arena *arena, const char *path) {
    char folder[PATH_MAX];
    char *full = arena_alloc(arena, PATH_MAX);
    return path[0] == '/' || full == NULL || getcwd(folder, sizeof folder) == NULL
               ? path
               : disk_path(full, folder, path);
}

static enum rd_err install_certificates(struct setup *setup, struct lines_tls *tls) {
    const struct setup_order *order = setup->order;
    struct machine *machine = &setup->machine;
    const char *pem = setup->self->certificate;
    enum rd_err err = RD_OK;
    *tls = (struct lines_tls){.cert = machine->paths[MACHINE_CERTIFICATE],
                              .key = machine->paths[MACHINE_CERTIFICATE],
                              .authority = machine->paths[MACHINE_AUTHORITY]};
    if (order->cert != NULL) {
        tls->cert = full_path(&setup->arena, order->cert);
        tls->key = full_path(&setup->arena, order->key);
        err = machine_read(order->cert, &setup->arena, &pem, setup->reason);
    } else if (pem[0] == '\0') {
        return reason_say(RD_ECONF, setup->reason,
                          "this cluster uses your own certificates. Name this node's with --cert "
                          "and --key");
    } else {
        err = machine_create(machine, MACHINE_CERTIFICATE, pem, setup->reason);
    }
    return err != RD_OK ? err : check_certificate(setup, pem, setup->token.authority);
}

/* The company's authority may be in that very place already. */
static enum rd_err install_authority(struct setup *setup) {
    const char *authority = setup->token.authority;
    const char *found = NULL;
    if (machine_read(setup->machine.paths[MACHINE_AUTHORITY], &setup->arena, &found,
                     setup->reason) == RD_OK &&
        (found = certificates_public_part(&setup->arena, found)) != NULL &&
        strcmp(found, authority) == 0) {
        return RD_OK;
    }
    return machine_create(&setup->machine, MACHINE_AUTHORITY, authority, setup->reason);
}

/* Makes the preview of the token's settings alone. */
static enum rd_err preview_token(struct setup *setup) {
    const char *text = setup->token.settings;
    char why[CONFIG_REASON_BYTES] = "";
    config_free(&setup->preview);
    enum rd_err err = config_new(&setup->preview);
    err = err != RD_OK ? err : config_parse(setup->preview, "the token", text, strlen(text), why);
    return err == RD_OK ? RD_OK : reason_say(err, setup->reason, "%s", why);
}

/* Needs the preview of the cluster's settings. Leaves a checked draft of the configuration. */
static enum rd_err prepare_node(struct setup *setup) {
    const bool has_tls = setup->token.authority[0] != '\0';
    struct lines_tls tls;
    enum rd_err err = RD_OK;
    if (!has_tls && setup->order->cert != NULL) {
        return reason_say(RD_ECONF, setup->reason,
                          "this cluster was set up without --tls, so it has no use for --cert");
    }
    buf_truncate(&setup->lines, 0);
    if (has_tls) {
        err = lines_close_other_ports(setup->machine.config, setup->preview, &setup->lines);
        err = err != RD_OK ? err : install_certificates(setup, &tls);
        err = err != RD_OK ? err : install_authority(setup);
    }
    err = err != RD_OK ? err
                       : lines_adopt(setup->machine.config, setup->token.settings, &setup->lines);
    err =
        err != RD_OK ? err : lines_own(setup->self->address, has_tls ? &tls : NULL, &setup->lines);
    return err != RD_OK ? err : machine_draft_config(&setup->machine, &setup->lines, setup->reason);
}

static enum rd_err commit_node(struct setup *setup) {
    const char *file = setup->machine.config->file;
    const enum rd_err err = machine_commit(&setup->machine, file, setup->reason);
    if (err == RD_OK) {
        fprintf(stderr, "%s is configured in %s. Start it with: systemctl enable --now redynamo\n",
                setup->self->address, file);
    }
    return err;
}

/* For a node that has the token's cluster secret. */
static enum rd_err renew(struct setup *setup) {
    struct machine *machine = &setup->machine;
    const char *path = machine->paths[MACHINE_CERTIFICATE];
    const char *pem = setup->self->certificate;
    const char *present = NULL;
    const char *authority = NULL;
    if (setup->order->cert != NULL ||
        (pem[0] != '\0' && strcmp(machine->config->tls_cert_file, path) != 0)) {
        return reason_say(
            RD_ECONF, setup->reason,
            "this node is set up already. To renew a certificate of your own, replace "
            "the files that '%s' names",
            machine->config->file);
    }
    enum rd_err err =
        pem[0] == '\0' ? RD_OK : machine_read(path, &setup->arena, &present, setup->reason);
    if (err != RD_OK) {
        return err;
    }
    if (present == NULL || strcmp(pem, present) == 0 || certificates_end_earlier(pem, present)) {
        fprintf(stderr, "%s is set up already, and the token has no newer certificate for it.\n",
                setup->self->address);
        return RD_OK;
    }
    err = machine_read(machine->config->tls_ca_cert_file, &setup->arena, &authority, setup->reason);
    err = err != RD_OK ? err : check_certificate(setup, pem, authority);
    err = err != RD_OK ? err : machine_create(machine, MACHINE_DRAFT, pem, setup->reason);
    err = err != RD_OK ? err : machine_commit(machine, path, setup->reason);
    if (err == RD_OK) {
        fprintf(stderr, "The certificate of %s is renewed. %s.\n", setup->self->address,
                machine->config->tls_reload_interval_s > 0
                    ? "A running node loads it by itself"
                    : "Load it with: systemctl reload redynamo");
    }
    return err;
}

/* ---- the tasks ------------------------------------------------------------------------------- */

/* A file or the journal would keep the password, so those get only the word PASSWORD. */
static void print_url(const struct setup *setup, const char *password) {
    const struct config *config = setup->preview;
    const bool has_tls = config->standalone_tls_port != 0;
    const char *host = setup->self->address;
    const bool is_ipv6 = strchr(host, ':') != NULL;
    struct stat status;
    const bool is_log =
        fstat(STDERR_FILENO, &status) != 0 || S_ISREG(status.st_mode) || S_ISSOCK(status.st_mode);
    fprintf(stderr, "\nThe application's URL:\n\n    %s://" LINES_APP_USER ":%s@%s%s%s:%d\n\n",
            has_tls ? "rediss" : "redis", is_log ? "PASSWORD" : password, is_ipv6 ? "[" : "", host,
            is_ipv6 ? "]" : "",
            (int)(has_tls ? config->standalone_tls_port : config->standalone_port));
    if (setup->lacks_root) {
        fprintf(stderr, "Clients must trust the root of the certificate's issuer, which is neither "
                        "in your files nor known to this machine.\n");
    } else if (has_tls) {
        fprintf(stderr, "Give clients a copy of %s, with which they verify the nodes.\n",
                setup->machine.paths[MACHINE_AUTHORITY]);
    }
    if (setup->order->plain_port != 0) {
        fprintf(stderr,
                "Port %u speaks plain text. When all clients use TLS, set standalone-port "
                "to 0 in each node's file, and restart one node after the other.\n",
                (unsigned)setup->order->plain_port);
    }
    fprintf(stderr,
            "The passwords of the users " LINES_APP_USER " and prometheus are in %s.\n"
            "On each other machine, run: redynamo-tools setup --join <token\n"
            "Then delete the token: it holds the cluster's secrets.\n",
            setup->machine.config->file);
}

/* Leaves the preview of them. */
static enum rd_err choose_settings(struct setup *setup) {
    const struct setup_order *order = setup->order;
    bool has_port = false;
    enum rd_err err = lines_defaults(setup->machine.config, order->tls, &setup->lines);
    for (size_t i = 0; i < order->setting_count && err == RD_OK; i++) {
        err = lines_setting(order->settings[i], &setup->lines, setup->reason);
        has_port |= lines_sets_port(order->settings[i]);
    }
    err = err != RD_OK ? err : preview(setup);
    if (err != RD_OK || has_port) {
        return err;
    }
    err = lines_leave_redis_port(setup->preview, &setup->lines);
    return err != RD_OK ? err : preview(setup);
}

static enum rd_err design_cluster(struct setup *setup, char password[LINES_PASSWORD_BYTES]) {
    const struct setup_order *order = setup->order;
    struct buf *lines = &setup->lines;
    enum rd_err err = choose_settings(setup);
    if (err == RD_OK && setup->preview->standalone_port == 0 &&
        setup->preview->standalone_tls_port == 0) {
        return reason_say(RD_ECONF, setup->reason, "the application's URL needs a standalone-port");
    }
    if (err == RD_OK && order->tls) {
        err = lines_close_plain_ports(setup->preview, lines);
    }
    if (err == RD_OK && order->plain_port != 0) {
        err = buf_printf(lines, "standalone-port %u\n", (unsigned)order->plain_port);
    }
    err = err != RD_OK ? err : lines_new_cluster(setup->preview, &setup->token, password, lines);
    err = err != RD_OK ? err : preview(setup);
    return err != RD_OK ? err : share_settings(setup, setup->preview);
}

static enum rd_err set_up_first(struct setup *setup) {
    const struct setup_order *order = setup->order;
    char password[LINES_PASSWORD_BYTES];
    if (setup->machine.config->cluster_secret[0] != '\0') {
        return reason_say(RD_ECONF, setup->reason,
                          "this node already has a cluster secret. For another token of its "
                          "cluster, run: redynamo-tools setup --token %s",
                          order->hosts);
    }
    enum rd_err err = machine_check_unused(&setup->machine, setup->reason);
    err = err != RD_OK ? err : list_nodes(setup);
    err = err != RD_OK ? err : find_self(setup, order->address);
    err = err != RD_OK ? err : design_cluster(setup, password);
    if (err == RD_OK && order->tls) {
        err = order->cert != NULL ? find_authority(setup) : make_authority(setup);
    }
    err = err != RD_OK ? err : prepare_node(setup);
    err = err != RD_OK ? err : write_token(setup);
    err = err != RD_OK ? err : commit_node(setup);
    if (err == RD_OK) {
        print_url(setup, password);
    }
    return err;
}

static enum rd_err join(struct setup *setup) {
    const struct config *config = setup->machine.config;
    enum rd_err err = config_read_text(stdin, &setup->lines);
    if (err != RD_OK) {
        return reason_say(err, setup->reason, "cannot read the token: %s", rd_err_text(err));
    }
    err = token_decode(resp_slice_of(&setup->lines), &setup->arena, &setup->token, setup->reason);
    err = err != RD_OK ? err : preview_token(setup);
    if (err != RD_OK) {
        return err;
    }
    if (config->cluster_secret[0] != '\0' &&
        strcmp(config->cluster_secret, setup->preview->cluster_secret) == 0) {
        const char *host = config->cluster_announce_ip;
        err = find_self(setup, host[0] != '\0' ? host : setup->order->address);
        return err != RD_OK ? err : renew(setup);
    }
    err = find_self(setup, setup->order->address);
    err = err != RD_OK ? err : machine_check_unused(&setup->machine, setup->reason);
    err = err != RD_OK ? err : prepare_node(setup);
    return err != RD_OK ? err : commit_node(setup);
}

static enum rd_err sign_here(struct setup *setup) {
    const char *path = setup->machine.paths[MACHINE_SIGNER];
    const char *signer = NULL;
    if (access(path, F_OK) != 0 && errno == ENOENT) {
        return reason_say(RD_ECONF, setup->reason,
                          "the key of the cluster's authority, '%s', is not here. Run this on the "
                          "machine where the cluster was set up, or copy that file from there",
                          path);
    }
    const enum rd_err err = machine_read(path, &setup->arena, &signer, setup->reason);
    return err != RD_OK ? err : issue_certificates(setup, signer);
}

static enum rd_err make_further_token(struct setup *setup) {
    const struct config *config = setup->machine.config;
    if (config->cluster_secret[0] == '\0' || config->seed_count == 0) {
        return reason_say(RD_ECONF, setup->reason,
                          "'%s' has no cluster secret or no seeds. Run this on the machine where "
                          "`setup --nodes` was run",
                          config->file);
    }
    enum rd_err err = list_nodes(setup);
    err = err != RD_OK ? err : share_settings(setup, config);
    if (err == RD_OK && config->tls_cert_file[0] != '\0') {
        err = share_authority(setup, config->tls_ca_cert_file);
    }
    if (err == RD_OK &&
        strcmp(config->tls_cert_file, setup->machine.paths[MACHINE_CERTIFICATE]) == 0) {
        err = sign_here(setup);
    }
    return err != RD_OK ? err : write_token(setup);
}

enum rd_err setup_run(const struct setup_order *order, char reason[REASON_BYTES]) {
    struct setup setup = {.order = order, .reason = reason, .token.authority = ""};
    enum rd_err err = machine_open(&setup.machine, reason);
    if (err == RD_OK) {
        err = order->task == SETUP_FIRST  ? set_up_first(&setup)
              : order->task == SETUP_JOIN ? join(&setup)
                                          : make_further_token(&setup);
    }
    machine_close(&setup.machine);
    config_free(&setup.preview);
    buf_free(&setup.lines);
    arena_free(&setup.arena);
    return err == RD_ENOMEM ? reason_say(err, reason, "%s", rd_err_text(err)) : err;
}
