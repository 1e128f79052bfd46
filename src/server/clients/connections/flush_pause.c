/* Which calls wait for a flush, and which it waits for. See flush_pause.h.
 *
 * Invariant: the timer runs while the list has a pause of another member. */
#include "server/clients/connections/flush_pause.h"

#include <event2/event.h>
#include <stdlib.h>
#include <string.h>

#include <utlist.h>

#include "base/bounds.h"
#include "exec/table/command_table.h"
#include "exec/table/spread/mover.h"
#include "replication/cluster/member.h"
#include "replication/version/bytes.h"
#include "server/clients/call_state.h"
#include "server/clients/calls/call.h"
#include "server/clients/spread/spread_gate.h"
#include "server/clock.h"
#include "server/driver.h"
#include "server/planted.h"
#include "server/server.h"

#define TICK_MS 50
#define REMEMBERED_MS 60000 /* so long a flush can learn that its pause has lapsed */
#define ORDER_NAME "flush"
#define ORDER_BYTES (3 * sizeof(uint64_t))
#define COPY_WITH_DB_ARGS 5

struct flush_pause {
    struct flush_pause *next;
    uint16_t member;
    struct pause_order order;
    uint64_t since_us;  /* monotonic */
    uint64_t silent_ms; /* since its last order */
    bool is_quiet, has_lapsed;
};

/* ---- calls ----------------------------------------------------------------------------------- */

static bool is_named(const struct command *row, const char *name) {
    return strcmp(row->name, name) == 0;
}

static bool has_database(const struct flush_pause *pause, uint32_t database) {
    return database >= pause->order.first && database <= pause->order.last;
}

static bool uses_keys(const struct command *row) {
    const uint32_t lists = COMMAND_SETTLED | COMMAND_READONLY;
    if ((row->flags & COMMAND_PUBSUB) != 0) {
        return false;
    }
    return command_has_keys(row) || row->joint == VALUE_SCRIPT || (row->flags & lists) == lists;
}

static bool is_script(const struct command *row) {
    return row->route == ROUTE_EVAL || row->route == ROUTE_EVALSHA || row->route == ROUTE_FCALL;
}

/* Rule 2. */
static bool may_leave_database(const struct command_view *command) {
    const struct command *row = command->row;
    if (is_script(row)) {
        return command_keys(row, command->argv, command->argc).count == 0;
    }
    return (row->flags & COMMAND_STORED_KEY) != 0 || is_named(row, "move") ||
           (row->route == ROUTE_COPY && command->argc >= COPY_WITH_DB_ARGS);
}

/* RD_EAGAIN if the command has to wait. */
static enum rd_err find_pause(void *arg, const struct command_view *command) {
    const struct call *call = arg;
    const bool may_leave = may_leave_database(command);
    for (const struct flush_pause *pause = call->clients->flush_pauses.first; pause != NULL;
         pause = pause->next) {
        const bool is_within = uses_keys(command->row) && has_database(pause, command->database);
        if (!pause->has_lapsed && (may_leave || is_within)) {
            return RD_EAGAIN;
        }
    }
    return RD_OK;
}

/* The rows that a read round covers may be in the midst of the flush. */
static bool parks(struct call *call) {
    if (call->is_dropped || spread_gate_walk(call, find_pause) == RD_OK ||
        call_keep_args(call) != RD_OK) {
        return false;
    }
    call->round.number = 0;
    if (call->client != NULL) {
        call->client->answers++;
    }
    call_park(call, PARK_HOLD, NULL);
    return true;
}

/* Such a call may wait for one that is paused, or for ever. */
static bool waits_for_its_client(const struct call *call) {
    return call->end_wait != NULL || call->is_blocked || call->put_off != NULL ||
           call->ask_again != NULL || call->schedule.reason == PARK_FIRST;
}

/* The arguments of a call that has started may be gone. So one from before the pause counts if its
 * kind of command can leave its database. */
static bool is_in_the_way(const struct flush_pause *pause, const struct call *call) {
    const struct command *row = call->row;
    if (row == NULL || call_has_ended(call) || call_waits_to_start(call) ||
        waits_for_its_client(call) || spread_gate_is_flush(row)) {
        return false;
    }
    const bool is_exec = call->steps != NULL || is_named(row, "exec");
    const bool may_leave = is_exec || is_script(row) || row->route == ROUTE_COPY ||
                           is_named(row, "move") || (row->flags & COMMAND_STORED_KEY) != 0;
    return may_leave ? call->begun_us <= pause->since_us
                     : uses_keys(row) && has_database(pause, call->database);
}

static bool is_any_in_the_way(const struct flush_pause *pause, const struct call *call) {
    while (call != NULL && !is_in_the_way(pause, call)) {
        call = call->next;
    }
    return call != NULL;
}

static bool has_moving_keys(const struct clients *clients, const struct flush_pause *pause) {
    const struct pause_order *order = &pause->order;
    if (!clients->spread.has_rules) {
        return false;
    }
    const struct spread_summary rules = spread_summarize(
        clients->spread.record, order->first == order->last ? order->first : SPREAD_ANY_DATABASE);
    return (rules.moves_out || rules.moves_back) &&
           !SERVER_PLANTED(clients->server, KEYS_MOVE_DURING_A_FLUSH);
}

static bool is_quiet(const struct clients *clients, const struct flush_pause *pause) {
    for (const struct client *client = clients->first; client != NULL; client = client->next) {
        if (is_any_in_the_way(pause, client->first_call)) {
            return false;
        }
    }
    return !is_any_in_the_way(pause, clients->orphans) &&
           !(has_moving_keys(clients, pause) && mover_has_moves(clients->server->mover));
}

/* ---- the list -------------------------------------------------------------------------------- */

static void follow_list(struct clients *clients) {
    struct flush_pauses *pauses = &clients->flush_pauses;
    bool stops_moves = false;
    pauses->parks = parks;
    pauses->is_on = false;
    for (const struct flush_pause *pause = pauses->first; pause != NULL; pause = pause->next) {
        pauses->is_on |= !pause->has_lapsed;
        stops_moves |= !pause->has_lapsed && has_moving_keys(clients, pause);
    }
    if (clients->server->mover != NULL) {
        mover_pause(clients->server->mover, stops_moves);
    }
}

static void let_go(struct clients *clients) {
    follow_list(clients);
    spread_gate_release(clients);
}

static void drop(struct flush_pauses *pauses, struct flush_pause *pause) {
    LL_DELETE(pauses->first, pause);
    free(pause);
}

/* NOLINTNEXTLINE(bugprone-easily-swappable-parameters): libevent's callback */
static void on_tick(evutil_socket_t fd, short what, void *arg) {
    struct clients *clients = arg;
    struct flush_pauses *pauses = &clients->flush_pauses;
    (void)fd;
    (void)what;
    (void)driver_read_clock(clients->server->driver);
    for (struct flush_pause *pause = pauses->first, *next = NULL; pause != NULL; pause = next) {
        next = pause->next;
        pause->silent_ms += pause->member != MEMBER_SELF ? TICK_MS : 0;
        if (!pause->has_lapsed && pause->silent_ms > pause->order.lease_ms + TICK_MS) {
            pause->has_lapsed = true;
            let_go(clients);
        } else if (pause->silent_ms > pause->order.lease_ms + REMEMBERED_MS) {
            drop(pauses, pause);
        }
    }
    if (pauses->first == NULL) {
        (void)event_del(pauses->timer);
    }
}

static bool start_timer(struct clients *clients) {
    static const struct timeval period = {.tv_usec = TICK_MS * 1000L};
    struct event **timer = &clients->flush_pauses.timer;
    if (*timer == NULL) {
        *timer = event_new(clients->server->base, -1, EV_PERSIST, on_tick, clients);
    }
    return *timer != NULL &&
           (event_pending(*timer, EV_TIMEOUT, NULL) != 0 || event_add(*timer, &period) == 0);
}

/* NULL without memory. */
static struct flush_pause *begin(struct clients *clients, uint16_t member,
                                 const struct pause_order *order) {
    struct flush_pause *pause =
        member == MEMBER_SELF || start_timer(clients) ? malloc(sizeof *pause) : NULL;
    if (pause != NULL) {
        *pause = (struct flush_pause){.next = clients->flush_pauses.first,
                                      .member = member,
                                      .order = *order,
                                      .since_us = clock_now().mono_us};
        clients->flush_pauses.first = pause;
        follow_list(clients);
    }
    return pause;
}

enum pause_state flush_pause_obey(struct clients *clients, uint16_t member,
                                  const struct pause_order *order) {
    struct flush_pause *pause = clients->flush_pauses.first;
    while (pause != NULL && (pause->member != member || pause->order.id != order->id)) {
        pause = pause->next;
    }
    if (order->lease_ms == 0) {
        const bool has_lapsed = pause != NULL && pause->has_lapsed;
        if (pause != NULL) {
            drop(&clients->flush_pauses, pause);
            let_go(clients);
        }
        return has_lapsed ? PAUSE_LAPSED : PAUSE_QUIET;
    }
    pause = pause != NULL ? pause : begin(clients, member, order);
    if (pause == NULL || pause->has_lapsed) {
        return PAUSE_LAPSED;
    }
    pause->silent_ms = 0;
    pause->is_quiet = pause->is_quiet || is_quiet(clients, pause);
    return pause->is_quiet ? PAUSE_QUIET : PAUSE_BUSY;
}

void flush_pauses_free(struct flush_pauses *pauses) {
    while (pauses->first != NULL) {
        drop(pauses, pauses->first);
    }
    if (pauses->timer != NULL) {
        event_free(pauses->timer);
    }
    *pauses = (struct flush_pauses){0};
}

/* ---- orders of other members ----------------------------------------------------------------- */

enum rd_err flush_pause_pack(const struct pause_order *order, struct buf *pairs) {
    uint8_t bytes[ORDER_BYTES];
    bytes_put_u64(bytes, order->id);
    bytes_put_u64(bytes + sizeof(uint64_t), order->first);
    bytes_put_u64(bytes + (2 * sizeof(uint64_t)), order->last);
    const enum rd_err err = client_reply_add_key(pairs, resp_slice_text(ORDER_NAME));
    return err != RD_OK ? err
                        : client_reply_add_key(pairs, (struct resp_slice){bytes, ORDER_BYTES});
}

static bool unpack(const struct notice *notice, struct pause_order *out) {
    struct resp_slice name;
    struct resp_slice bytes;
    size_t at = 0;
    if (!client_reply_next_key(&notice->keys, &at, &name) ||
        !client_reply_next_key(&notice->keys, &at, &bytes) || bytes.len != ORDER_BYTES) {
        return false;
    }
    const uint64_t first = bytes_get_u64(bytes.data + sizeof(uint64_t));
    const uint64_t last = bytes_get_u64(bytes.data + (2 * sizeof(uint64_t)));
    *out = (struct pause_order){bytes_get_u64(bytes.data), (uint32_t)first, (uint32_t)last,
                                least(notice->pause_ms, UINT32_MAX)};
    return first <= last && last < DATABASE_MOST;
}

bool flush_pause_answer(struct clients *clients, const struct notice *notice) {
    if (notice->command != RELAYED_FLUSH && notice->command != RELAYED_FLUSH_NEAR) {
        return false;
    }
    struct notice answer = {.kind = NOTICE_CONFIGURED,
                            .member = notice->member,
                            .change = notice->change,
                            .refusal = ""};
    struct pause_order order;
    const enum pause_state state =
        unpack(notice, &order) ? flush_pause_obey(clients, notice->member, &order) : PAUSE_LAPSED;
    (void)buf_append(&answer.keys, &state, sizeof state); /* else the node counts as missed */
    driver_notice(clients->server->driver, &answer);
    buf_free(&answer.keys);
    return true;
}
