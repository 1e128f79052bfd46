/* Orders to pause, and their answers. See flush_pauser.h.
 *
 * Invariant: while it is on, either one order is in flight or the timer runs. The outcome counts
 * the order, and the timer before all are quiet. */
#include "server/commands/keys/flush_pauser.h"

#include <event2/event.h>

#include "base/bounds.h"
#include "replication/cluster/member.h"
#include "server/clients/calls/call.h"
#include "server/clock.h"
#include "server/config/config.h"
#include "server/driver.h"
#include "server/planted.h"
#include "server/server.h"

/* In request-timeouts, of a second at least. Two orders in a row may wait for silent members. */
#define LEASE_TIMEOUTS 3
#define QUIET_TIMEOUTS 10

#define RENEWALS 12 /* in one lease */
#define LEAST_REST_US 500
#define US_PER_SECOND UINT64_C(1000000)

#define LAPSED "a node stalled or was cut off during the flush"
#define NOT_QUIET "commands of other clients on these keys did not end in time"

static uint64_t timeout_us(const struct flush_pauser *pauser) {
    const uint64_t set_ms = call_server(pauser->call)->config->request_timeout_ms;
    return most(set_ms * 1000, US_PER_SECOND);
}

static bool has_peers(const struct flush_pauser *pauser) {
    return *node_live(driver_node(call_server(pauser->call)->driver))->member_count > 1;
}

static enum pause_state obey_here(const struct flush_pauser *pauser) {
    return flush_pause_obey(pauser->call->clients, MEMBER_SELF, &pauser->order);
}

/* The others are to be let go also after an error, and then nobody awaits their answers. */
static void send_order(struct flush_pauser *pauser) {
    struct buf pairs = {0};
    flush_outcome_fail(pauser->outcome, flush_pause_pack(&pauser->order, &pairs), NULL);
    struct client_request request = {
        .op = CLIENT_CONFIG,
        .config = {pauser->reach == PAUSES_ALL ? RELAYED_FLUSH : RELAYED_FLUSH_NEAR,
                   resp_slice_of(&pairs), pauser->order.lease_ms}};
    pauser->asked_us = clock_now().mono_us;
    flush_outcome_ask(pauser->outcome, pauser->call, FLUSH_PAUSER_PART, &request);
    if (pauser->outcome->err != RD_OK && pauser->order.lease_ms == 0) {
        driver_submit(call_server(pauser->call)->driver, &request);
    }
    buf_free(&pairs);
}

static void rest(struct flush_pauser *pauser, uint64_t us) {
    const struct timeval time = {(time_t)(us / US_PER_SECOND), (suseconds_t)(us % US_PER_SECOND)};
    if (event_add(pauser->timer, &time) != 0) {
        flush_outcome_fail(pauser->outcome, RD_ENOMEM, NULL);
    } else if (!pauser->is_quiet) {
        pauser->outcome->open++;
    }
}

/* NOLINTNEXTLINE(bugprone-easily-swappable-parameters): libevent's callback */
static void on_timer(evutil_socket_t fd, short what, void *arg) {
    struct flush_pauser *pauser = arg;
    struct call *call = pauser->call;
    (void)fd;
    (void)what;
    (void)driver_read_clock(call_server(call)->driver);
    pauser->outcome->open -= !pauser->is_quiet;
    flush_pauser_check(pauser);
    send_order(pauser);
    if (pauser->go_on(call) == CALL_DONE) {
        call_end(call);
    }
}

void flush_pauser_begin(struct flush_pauser *pauser, enum pause_reach reach) {
    struct clients *clients = pauser->call->clients;
    struct flush_pauses *pauses = &clients->flush_pauses;
    if (pauser->timer == NULL) {
        /* A member may still remember the pauses of an earlier process. */
        pauses->last_id = most(pauses->last_id + 1, driver_now(clients->server->driver).wall_us);
        pauser->order.id = pauses->last_id;
        pauser->order.lease_ms = LEASE_TIMEOUTS * timeout_us(pauser) / 1000;
        pauser->timer = evtimer_new(clients->server->base, on_timer, pauser);
    }
    pauser->reach = reach;
    pauser->since_us = clock_now().mono_us;
    const enum pause_state here = pauser->timer != NULL ? obey_here(pauser) : PAUSE_LAPSED;
    pauser->is_quiet = (here == PAUSE_QUIET && !has_peers(pauser)) ||
                       SERVER_PLANTED(clients->server, FLUSH_PAUSES_NO_MEMBER);
    if (here == PAUSE_LAPSED) {
        flush_outcome_fail(pauser->outcome, RD_ENOMEM, NULL);
    } else if (!pauser->is_quiet) {
        (void)event_del(pauser->timer);
        send_order(pauser);
    }
}

/* Returns the worst of the members' states. */
static enum pause_state take_reports(struct flush_pauser *pauser, const struct buf *reports) {
    uint64_t worst = PAUSE_QUIET;
    struct resp_slice report;
    pauser->until_us = 0;
    for (size_t at = 0; client_reply_next_key(reports, &at, &report);) {
        pauser->has_missed |= report.len == 0;
        if (report.len > 0) {
            pauser->until_us = pauser->asked_us + (pauser->order.lease_ms * 1000);
            worst = most(worst, report.data[0]);
        }
    }
    return (enum pause_state)least(worst, PAUSE_LAPSED);
}

void flush_pauser_take(struct flush_pauser *pauser, const struct client_reply *reply) {
    const uint64_t renewal_us = pauser->order.lease_ms * 1000 / RENEWALS;
    const uint64_t waited_us = clock_now().mono_us - pauser->since_us;
    const enum pause_state others = take_reports(pauser, &reply->keys);
    flush_outcome_fail(pauser->outcome, reply->err, NULL);
    if (others == PAUSE_LAPSED) {
        flush_outcome_fail(pauser->outcome, RD_ENOQUORUM, LAPSED);
    }
    if (pauser->reach == PAUSES_NONE || pauser->outcome->err != RD_OK) {
        return;
    }
    pauser->is_quiet |= others == PAUSE_QUIET && obey_here(pauser) == PAUSE_QUIET;
    if (pauser->is_quiet) {
        rest(pauser, renewal_us - least(renewal_us, clock_now().mono_us - pauser->asked_us));
    } else if (waited_us < QUIET_TIMEOUTS * timeout_us(pauser)) {
        rest(pauser, least(most(waited_us / 4, LEAST_REST_US), renewal_us));
    } else {
        flush_outcome_fail(pauser->outcome, RD_EOVERLOADED, NOT_QUIET);
    }
}

void flush_pauser_check(struct flush_pauser *pauser) {
    if (pauser->reach != PAUSES_NONE && pauser->until_us != 0 &&
        clock_now().mono_us >= pauser->until_us) {
        flush_outcome_fail(pauser->outcome, RD_ENOQUORUM, LAPSED);
    }
}

void flush_pauser_end(struct flush_pauser *pauser) {
    if (pauser->reach == PAUSES_NONE) {
        return;
    }
    pauser->order.lease_ms = 0;
    (void)obey_here(pauser);
    if (has_peers(pauser)) {
        send_order(pauser);
    }
    pauser->reach = PAUSES_NONE;
    flush_pauser_free(pauser);
}

void flush_pauser_free(struct flush_pauser *pauser) {
    if (pauser->timer != NULL) {
        event_free(pauser->timer);
    }
    pauser->timer = NULL;
}
