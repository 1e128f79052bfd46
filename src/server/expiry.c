/* The end of certificates: a look each minute, a line each day. */
#include "server/expiry.h"

#include <event2/event.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "net/tls.h"
#include "server/clock.h"

#define DAY_S 86400

struct expiry {
    struct event *tick; /* owned */
    struct log *log;
    const struct tls_context *tls;
    int64_t said_s; /* when the log was told last; 0: never */
};

void expiry_describe(const struct tls_validity *validity, int64_t now_s, char out[256]) {
    const bool is_early = now_s < validity->begins_s && now_s < validity->ends_s;
    const time_t when = (time_t)(is_early ? validity->begins_s : validity->ends_s);
    char date[64] = "?";
    struct tm at;
    out[0] = '\0';
    if ((!is_early && now_s < validity->due_s) || gmtime_r(&when, &at) == NULL) {
        return;
    }
    const int64_t days = (validity->ends_s - now_s) / DAY_S;
    (void)strftime(date, sizeof date, "%Y-%m-%d %H:%M UTC", &at);
    if (is_early) {
        snprintf(
            out, 256,
            "A TLS certificate of this node, or of its issuer, is not valid before %s: clients "
            "and peers that check it refuse to connect. Check the clock, or load another one "
            "with CONFIG SET tls-cert-file",
            date);
    } else if (validity->ends_s <= now_s) {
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
    const struct tls_validity validity = tls_context_validity(expiry->tls);
    const bool has_just_expired = expiry->said_s < validity.ends_s && validity.ends_s <= now_s;
    expiry_describe(&validity, now_s, line);
    if (line[0] == '\0') {
        expiry->said_s = 0;
    } else if (has_just_expired || now_s - expiry->said_s >= DAY_S) {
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
    static const struct timeval minute = {60, 0};
    struct expiry *expiry = calloc(1, sizeof *expiry);
    if (expiry == NULL) {
        return RD_ENOMEM;
    }
    expiry->log = log;
    expiry->tls = tls;
    expiry->tick = event_new(base, -1, EV_PERSIST, on_tick, expiry);
    if (expiry->tick == NULL || event_add(expiry->tick, &minute) != 0) {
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
