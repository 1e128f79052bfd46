/* The end of certificates: a look each hour, a line each day. */
#include "server/expiry.h"

#include <event2/event.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "net/tls.h"
#include "server/clock.h"

#define DAY_S 86400
#define AHEAD_DAYS 30

struct expiry {
    struct event *tick; /* owned */
    struct log *log;
    const struct tls_context *tls;
    int64_t said_s; /* when the log was told last; 0: never */
};

void expiry_describe(int64_t ends_s, int64_t now_s, char out[256]) {
    char date[64] = "?";
    struct tm at;
    time_t ends = (time_t)ends_s;
    int64_t days = (ends_s - now_s) / DAY_S;
    out[0] = '\0';
    if (days >= AHEAD_DAYS || gmtime_r(&ends, &at) == NULL) {
        return;
    }
    (void)strftime(date, sizeof date, "%Y-%m-%d %H:%M UTC", &at);
    if (ends_s <= now_s) {
        snprintf(
            out, 256,
            "A TLS certificate of this node, or of its issuer, expired on %s: clients and peers "
            "that check it refuse to connect. Load a new one with CONFIG SET tls-cert-file",
            date);
    } else {
        snprintf(
            out, 256,
            "A TLS certificate of this node, or of its issuer, expires on %s (days left: %lld). "
            "Load a new one before that, with CONFIG SET tls-cert-file",
            date, (long long)days);
    }
}

void expiry_look(struct expiry *expiry) {
    char line[256];
    if (expiry == NULL) {
        return;
    }
    int64_t now_s = (int64_t)(clock_now().wall_us / 1000000);
    expiry_describe(tls_context_ends_s(expiry->tls), now_s, line);
    if (line[0] == '\0') {
        expiry->said_s = 0;
    } else if (now_s - expiry->said_s >= DAY_S) {
        expiry->said_s = now_s;
        log_line(expiry->log, LOG_WARNING, "%s", line);
    }
}

static void on_tick(evutil_socket_t fd, short what, void *arg) {
    (void)fd;
    (void)what;
    expiry_look(arg);
}

enum rd_err expiry_new(struct event_base *base, struct log *log, const struct tls_context *tls,
                       struct expiry **out) {
    static const struct timeval hour = {3600, 0};
    struct expiry *expiry = calloc(1, sizeof *expiry);
    if (expiry == NULL) {
        return RD_ENOMEM;
    }
    expiry->log = log;
    expiry->tls = tls;
    expiry->tick = event_new(base, -1, EV_PERSIST, on_tick, expiry);
    if (expiry->tick == NULL || event_add(expiry->tick, &hour) != 0) {
        expiry_free(&expiry);
        return RD_ENOMEM;
    }
    expiry_look(expiry);
    *out = expiry;
    return RD_OK;
}

void expiry_free(struct expiry **expiry) {
    if (*expiry != NULL && (*expiry)->tick != NULL) {
        event_free((*expiry)->tick);
    }
    free(*expiry);
    *expiry = NULL;
}
