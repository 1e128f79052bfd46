/* When the TLS files are loaded again; see tls_reload.h. */
#include "server/run/tls_reload.h"

#include <event2/event.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/hash.h"
#include "net/tls.h"
#include "server/clock.h"
#include "server/config/setup.h"
#include "server/expiry.h"
#include "server/log.h"
#include "server/server.h"

#define SECOND_US 1000000

struct tls_reload {
    struct server *server;
    struct event *sighup;     /* owned */
    uint64_t checked_us;      /* on the monotonic clock */
    uint64_t loaded, refused; /* fingerprints of the files */
};

/* Follows links, which is how Kubernetes and certbot switch to new files. Relative names begin at
 * `dir`, the current directory. */
static uint64_t fingerprint(const struct config *config) {
    const char *const files[] = {config->tls_cert_file, config->tls_key_file,
                                 config->tls_ca_cert_file, config->tls_client_cert_file,
                                 config->tls_client_key_file};
    uint64_t sum = 0;
    for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
        struct stat st = {0};
        (void)stat(files[i], &st);
        const uint64_t facts[] = {st.st_ino, (uint64_t)st.st_size, (uint64_t)st.st_ctim.tv_sec,
                                  (uint64_t)st.st_ctim.tv_nsec};
        sum = hash_xxh64(facts, sizeof facts, sum);
    }
    return sum;
}

/* Why certificates cannot be used now; NULL: they can. */
static const char *find_flaw(const struct tls_context *tls) {
    const int64_t now_s = (int64_t)(clock_now().wall_us / SECOND_US);
    const struct tls_validity validity = tls_context_validity(tls);
    if (validity.ends_s <= now_s) {
        return "a certificate in them has expired";
    }
    return validity.begins_s > now_s ? "a certificate in them is not valid yet" : NULL;
}

/* Nobody waits for an answer here, so an invalid certificate must not replace a valid one. */
static enum rd_err try_files(const struct server *server, char reason[CONFIG_REASON_BYTES]) {
    struct tls_context *trial = NULL;
    enum rd_err err = setup_tls(server->config, &trial, reason);
    const char *flaw = err == RD_OK ? find_flaw(trial) : NULL;
    if (flaw != NULL && find_flaw(server->tls) == NULL) {
        (void)snprintf(reason, CONFIG_REASON_BYTES, "%s", flaw);
        err = RD_ECONF;
    }
    tls_context_free(&trial);
    return err;
}

static void load(struct tls_reload *reload, uint64_t files) {
    struct server *server = reload->server;
    char reason[CONFIG_REASON_BYTES];
    if (try_files(server, reason) == RD_OK &&
        setup_tls(server->config, &server->tls, reason) == RD_OK) {
        reload->loaded = files;
        log_line(server->log, LOG_NOTICE, "The TLS files have been reloaded");
        expiry_look(server->expiry);
    } else if (files != reload->refused) {
        reload->refused = files;
        log_line(server->log, LOG_WARNING,
                 "Cannot reload the TLS files, so the old ones stay in use: %s", reason);
    }
}

static void on_sighup(evutil_socket_t number, short what, void *arg) {
    struct tls_reload *reload = arg;
    (void)number;
    (void)what;
    if (reload->server->tls != NULL) {
        reload->refused = 0; /* each signal gets its line in the log */
        load(reload, fingerprint(reload->server->config));
    }
}

void tls_reload_tick(struct tls_reload *reload) {
    const struct server *server = reload->server;
    const uint64_t interval_us = (uint64_t)server->config->tls_reload_interval_s * SECOND_US;
    if (server->tls == NULL || interval_us == 0 ||
        clock_now().mono_us - reload->checked_us < interval_us) {
        return;
    }
    reload->checked_us = clock_now().mono_us;
    const uint64_t files = fingerprint(server->config);
    if (files != reload->loaded) {
        load(reload, files);
    }
}

void tls_reload_forget(struct tls_reload *reload) {
    reload->loaded = 0;
}

enum rd_err tls_reload_new(struct server *server, struct tls_reload **out) {
    struct tls_reload *reload = malloc(sizeof *reload);
    if (reload == NULL) {
        return RD_ENOMEM;
    }
    *reload = (struct tls_reload){.server = server, .loaded = fingerprint(server->config)};
    reload->sighup = evsignal_new(server->base, SIGHUP, on_sighup, reload);
    if (reload->sighup == NULL || event_add(reload->sighup, NULL) != 0) {
        tls_reload_free(&reload);
        return RD_ENOMEM;
    }
    *out = reload;
    return RD_OK;
}

void tls_reload_free(struct tls_reload **reload) {
    if (*reload != NULL && (*reload)->sighup != NULL) {
        event_free((*reload)->sighup);
    }
    free(*reload);
    *reload = NULL;
}
