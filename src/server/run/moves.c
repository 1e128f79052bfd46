/* See moves.h. */
#include "server/run/moves.h"

#include <event2/event.h>

#include "exec/table/spread/mover.h"
#include "server/clients/spread/spread_gate.h"
#include "server/compute.h"
#include "server/driver.h"
#include "server/run/stuck_keys.h"
#include "server/server.h"

/* No ticket of a call has a slot with this bit (clients/common/tickets.h). */
#define OF_THE_MOVER (UINT64_C(1) << 31)

static enum rd_err submit(void *arg, struct client_request *request) {
    const struct server *server = arg;
    request->tag |= OF_THE_MOVER;
    driver_submit(server->driver, request);
    return RD_OK;
}

static void notify(void *arg, const struct notice *notice) {
    const struct server *server = arg;
    driver_notice(server->driver, notice);
}

static struct instant now(void *arg) {
    const struct server *server = arg;
    return driver_now(server->driver);
}

static uint64_t transaction_bytes(void *arg) {
    return server_transaction_bytes(arg);
}

/* Moves begin only while the record says that keys move, and the timer runs from then on. */
static void keep_ticking(struct server *server) {
    static const struct timeval tick = {.tv_usec = MOVER_TICK_US};
    if (!mover_is_busy(server->mover)) {
        (void)event_del(server->mover_tick);
    } else if (!event_pending(server->mover_tick, EV_TIMEOUT, NULL)) {
        (void)event_add(server->mover_tick, &tick);
    }
}

static void on_tick(evutil_socket_t fd, short what, void *arg) {
    struct server *server = arg;
    (void)fd;
    (void)what;
    driver_read_clock(server->driver);
    mover_tick(server->mover);
    keep_ticking(server);
}

enum rd_err moves_start(struct server *server) {
    const struct mover_port port = {submit, notify, now, transaction_bytes, server};
    server->mover = mover_new(driver_node(server->driver), &port);
    server->mover_tick = event_new(server->base, -1, EV_PERSIST, on_tick, server);
    if (server->mover == NULL || server->mover_tick == NULL) {
        return RD_ENOMEM;
    }
    server->clients->spread.run_stuck = stuck_keys_run;
    keep_ticking(server);
    spread_gate_follow(server->clients);
    return RD_OK;
}

void moves_on_record(struct server *server) {
    if (server->mover != NULL && mover_take_record(server->mover)) {
        keep_ticking(server);
        spread_gate_follow(server->clients);
    }
}

void moves_on_slice(struct server *server) {
    if (server->mover != NULL) {
        mover_on_slice(server->mover);
    }
}

bool moves_take_reply(struct server *server, uint64_t tag, struct client_reply *reply) {
    if ((tag & OF_THE_MOVER) == 0) {
        return false;
    }
    mover_on_reply(server->mover, tag & ~OF_THE_MOVER, reply);
    return true;
}

void moves_stop(struct server *server) {
    mover_free(server->mover);
    server->mover = NULL;
    if (server->mover_tick != NULL) {
        event_free(server->mover_tick);
    }
}
