/* WAIT: how many replicas hold this connection's last write, beside one. WAITAOF: how many
 * have synced it to disk (replication/requests/read/op_sync.h).
 *
 * A write is acknowledged by W replicas; which others have it by now is asked of them, again and again until they are enough or the time is
 * over. A replica counts if it knows of all that any of them knows of the key, or
 * knew when they were first asked. */
#include <event2/event.h>
#include <limits.h>
#include <stdlib.h>

#include "base/text.h"
#include "replication/node.h"
#include "server/clients/call.h"
#include "server/clients/client.h"
#include "server/clients/client_list.h"
#include "server/clock.h"
#include "server/commands/common/commands.h"
#include "server/commands/common/digest_tries.h"
#include "server/commands/common/options.h"
#include "server/driver.h"
#include "server/server.h"

#define FIRST_PAUSE_MS 2
#define LONGEST_PAUSE_MS 100
#define PART_BY_DIGEST 1

struct wait {
    struct call *call;
    struct event *timer; /* owned */
    struct buf key;      /* of the last write */
    struct object goal;  /* as in struct client_request; empty: there is none yet */
    int64_t wanted;
    uint64_t until_us; /* UINT64_MAX: no end */
    uint64_t pause_ms;
    int64_t have;
    struct digest_tries tries;
    enum wait_end end;           /* why it is to end with the next answer */
    bool blocked;                /* it counts in `blocked_clients` */
    bool on_disk;                /* it is a WAITAOF; the rest is for that */
    uint64_t wrote_us;           /* when the last write began */
    bool wants_local, has_local; /* the first copy, whichever node has it */
};

static void free_wait(void *arg) {
    struct wait *wait = arg;
    wait->call->clients->blocked -= wait->blocked;
    if (wait->timer != NULL) {
        event_free(wait->timer);
    }
    buf_free(&wait->key);
    object_free(&wait->goal);
    free(wait);
}

/* With the first one. */
static uint32_t count_copies(const struct wait *wait) {
    return wait->wanted < 0            ? 1
           : wait->wanted < UINT32_MAX ? (uint32_t)wait->wanted + 1
                                       : UINT32_MAX;
}

static enum call_progress ask(struct call *call, bool by_digest) {
    struct wait *wait = call->state;
    struct client_request request = {.op = CLIENT_REPLICAS,
                                     .key = buf_data(&wait->key),
                                     .key_len = buf_len(&wait->key),
                                     .by_digest = by_digest,
                                     .goal = &wait->goal,
                                     .copies = count_copies(wait)};
    if (wait->on_disk) {
        request.op = CLIENT_SYNC;
        request.waits_us = driver_now(call_server(call)->driver).mono_us - wait->wrote_us;
    }
    enum rd_err err = call_submit(call, by_digest ? PART_BY_DIGEST : 0, &request);
    return err != RD_OK ? call_fail(call, err, NULL) : CALL_WAITS;
}

static enum call_progress poll_replicas(struct wait *wait) {
    wait->tries = (struct digest_tries){.first_us = clock_now().mono_us};
    return ask(wait->call, true);
}

static enum call_progress reply_count(struct call *call, const struct wait *wait) {
    if (wait->on_disk) {
        resp_write_array(call_reply(call), 2);
        resp_write_int(call_reply(call), wait->has_local);
    }
    resp_write_int(call_reply(call), wait->have);
    return CALL_DONE;
}

static void on_timer(evutil_socket_t fd, short what, void *arg) {
    struct wait *wait = arg;
    (void)fd;
    (void)what;
    if (poll_replicas(wait) == CALL_DONE) {
        call_end(wait->call);
    }
}

static void end_wait(struct call *call, enum wait_end why) {
    struct wait *wait = call->state;
    wait->end = why;
    if (evtimer_pending(wait->timer, NULL)) {
        event_active(wait->timer, EV_TIMEOUT, 0);
    }
}

static enum call_progress on_reply(struct call *call, uint32_t part, struct client_reply *reply) {
    struct wait *wait = call->state;
    if (reply->err == RD_ETOOBIG && part == PART_BY_DIGEST) {
        return ask(call, digest_tries_again(&wait->tries, clock_now().mono_us));
    }
    if (reply->err == RD_OK && object_is_empty(&wait->goal)) {
        object_free(&wait->goal);
        wait->goal = reply->object;
        reply->object = (struct object){0};
    }
    int64_t have = wait->on_disk && reply->err == RD_OK ? (int64_t)reply->number : 0;
    for (size_t i = 0; reply->err == RD_OK && i < reply->report_count; i++) {
        have += reply->reports[i].home && reply->reports[i].current;
    }
    if (have > 0) {
        wait->have = have - 1;
        wait->has_local = true;
    }
    if (wait->end == WAIT_ENDS_ERROR) {
        return call_wait_ended(call, wait->end);
    }
    uint64_t now_us = clock_now().mono_us;
    bool enough = wait->have >= wait->wanted && (wait->has_local || !wait->wants_local);
    if (enough || now_us >= wait->until_us || wait->end != WAIT_GOES_ON || call->client == NULL ||
        call->client->ended || call_server(call)->stopping) { /* nobody may be there to end it */
        return reply_count(call, wait);
    }
    call->clients->blocked += !wait->blocked;
    wait->blocked = true;
    call->end_wait = end_wait;
    uint64_t pause_us = wait->pause_ms * 1000, left_us = wait->until_us - now_us;
    pause_us = pause_us < left_us ? pause_us : left_us;
    wait->pause_ms = 2 * wait->pause_ms < LONGEST_PAUSE_MS ? 2 * wait->pause_ms : LONGEST_PAUSE_MS;
    const struct timeval pause = {(time_t)(pause_us / 1000000), (suseconds_t)(pause_us % 1000000)};
    event_add(wait->timer, &pause);
    return CALL_WAITS;
}

/* Replicas that a write of this connection would have, beside one: nothing was written yet. */
static enum call_progress reply_all(struct call *call) {
    struct node_status status;
    const struct node *node = driver_node(call_server(call)->driver);
    const uint32_t n = node_count_replicas(node).all;
    node_status(node, driver_now(call_server(call)->driver), &status);
    uint64_t up = status.stats.members_up < n ? status.stats.members_up : n;
    resp_write_int(call_reply(call), up > 0 ? (int64_t)up - 1 : 0);
    return CALL_DONE;
}

static bool has_written(const struct call *call) {
    return call->client != NULL && buf_len(&call->client->wrote) > 0;
}

/* `plan` says what is wanted. If no key was written the empty one is asked about: all members sync
 * in any case, which covers writes without a key, such as FLUSHALL. */
static enum call_progress begin(struct call *call, const struct wait *plan, int64_t timeout_ms) {
    struct wait *wait = calloc(1, sizeof *wait);
    if (wait == NULL) {
        return call_fail(call, RD_ENOMEM, NULL);
    }
    *wait = *plan;
    call->state = wait;
    call->free_state = free_wait;
    call->on_reply = on_reply;
    wait->call = call;
    wait->wrote_us = driver_now(call_server(call)->driver).mono_us;
    wait->pause_ms = FIRST_PAUSE_MS;
    wait->until_us = UINT64_MAX;
    if (call->steps != NULL) { /* in a transaction it asks once */
        wait->until_us = 0;
    } else if (timeout_ms > 0 && timeout_ms < INT64_MAX / 2000) {
        wait->until_us = clock_now().mono_us + (uint64_t)timeout_ms * 1000;
    }
    wait->timer = evtimer_new(call_server(call)->base, on_timer, wait);
    enum rd_err err = wait->timer == NULL ? RD_ENOMEM : RD_OK;
    if (err == RD_OK && has_written(call)) {
        const struct buf *wrote = &call->client->wrote; /* a byte comes first: a key may be empty */
        wait->wrote_us = call->client->wrote_us;
        err = buf_append(&wait->key, buf_data(wrote) + 1, buf_len(wrote) - 1);
    }
    return err == RD_OK ? poll_replicas(wait) : call_fail(call, err, NULL);
}

enum call_progress cmd_wait(struct call *call) {
    int64_t wanted, timeout_ms;
    if (!call_arg_i64(call, 1, &wanted) || !timeout_parse(call, 2, &timeout_ms)) {
        return CALL_DONE;
    }
    const struct wait plan = {.wanted = wanted};
    return has_written(call) ? begin(call, &plan, timeout_ms) : reply_all(call);
}

/* ---- WAITAOF --------------------------------------------------------------------------------- */

/* Parses argument `index` as a number from 0 to `most`; else writes `error` and returns false. */
static bool parse_count(struct call *call, size_t index, int64_t most, const char *error,
                        int64_t *out) {
    const struct resp_slice arg = call->argv[index];
    if (text_i64((const char *)arg.data, arg.len, out) != RD_OK || *out < 0 || *out > most) {
        call_error(call, error);
        return false;
    }
    return true;
}

enum call_progress cmd_waitaof(struct call *call) {
    int64_t local, replicas, timeout_ms;
    if (!call_arg_i64(call, 1, &local) ||
        !parse_count(call, 1, 1, "ERR value is out of range, value must between 0 and 1", &local) ||
        !parse_count(call, 2, INT64_MAX, "ERR value is out of range, must be positive",
                     &replicas) ||
        !timeout_parse(call, 3, &timeout_ms)) {
        return CALL_DONE;
    }
    const struct wait plan = {.wanted = replicas, .on_disk = true, .wants_local = local > 0};
    return begin(call, &plan, timeout_ms);
}
