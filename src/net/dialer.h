/* A dialer: TCP connections to peers, without blocking the loop.
 *
 * A name is looked up anew for each dial (name_cache.h), a literal is used as it is; the addresses are tried one after the other, each for a limited
 * time, until one answers. All callbacks come from the loop, never from dialer_dial.
 */
#ifndef RD_NET_DIALER_H
#define RD_NET_DIALER_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "net/address.h"

struct event_base;
struct dialer; /* opaque */

struct dialer_conf {
    unsigned timeout_ms; /* for each address */
    /* The connection stands; `fd` is the callee's, nonblocking; `peer` is borrowed. */
    void (*on_connected)(void *arg, uint64_t dial, int fd, const struct net_address *peer);
    /* No address answered; `reason`, borrowed, tells what the last one did. */
    void (*on_failed)(void *arg, uint64_t dial, const char *reason);
    /* The lookup has failed with `error`, and the name's last addresses are tried. May be NULL. */
    void (*on_stale)(void *arg, const char *host, const char *error);
    /* Answers dialer_look_up; all is borrowed. No address: the lookup has failed. */
    void (*on_looked_up)(void *arg, const char *host, uint16_t port,
                         const struct net_address *addresses, size_t count);
    void *arg;
    const char *dir; /* as of name_cache_new; borrowed during dialer_new */
};

/* Makes a dialer; `conf` is copied. Errors: RD_ENOMEM, RD_EIO. Free with dialer_free. */
enum rd_err dialer_new(struct event_base *base, const struct dialer_conf *conf,
                       struct dialer **out);

/* Begins a dial that the caller calls `dial`; exactly one callback follows, unless dialer_free comes first. Error: RD_ENOMEM; then
 * none follows. `may_be_stale`: as of name_cache_ask. */
enum rd_err dialer_dial(struct dialer *dialer, uint64_t dial, const char *host, uint16_t port,
                        bool may_be_stale);

/* The same, but only looks the name up: on_looked_up follows. */
enum rd_err dialer_look_up(struct dialer *dialer, const char *host, uint16_t port,
                           bool may_be_stale);

/* How many dials are under way. */
size_t dialer_count(const struct dialer *dialer);

/* Gives all dials up, frees and nulls. */
void dialer_free(struct dialer **dialer);

#endif
