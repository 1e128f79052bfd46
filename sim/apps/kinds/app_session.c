/* A session: one key, of any type, that gets a short expiry, more elements, and mostly a long
 * expiry or none. Each call is a transaction that shows the key's expiry before its write, and the
 * elements and the expiry after it. So the check knows what each call has seen.
 *
 * - lost: an element stays if it was written after all short expiries that it has not seen, or if a
 *   long one came in time and nothing has replaced that;
 * - back: an element goes if it was removed, or written before a short expiry that no long one
 *   outlasts. Whether the expiry has seen it does not matter. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/bounds.h"
#include "replication/core/pacing/distance.h"
#include "sim/apps/audit.h"
#include "sim/world/parts/mem.h"
#include "sim/world/reply.h"

enum verb { ADD, REMOVE, SHORTEN, PROLONG, PERSIST, LOOK };

#define CALLS 20 /* the element of an ADD has the number of its call */
#define FIRST_SHORTEN 3
#define FIRST_PROLONG 13
#define LAST_MOMENT_MS 300 /* before its deadline, a staged instance is prolonged */
#define LEAST_LIFE_MS 700
#define LIFE_SPREAD_MS 1200
#define NEVER_MS INT64_C(9000000000000000)
#define MOST_WAIT_MS 10000       /* for an expiry, in the end */
#define FIRST_PADDING_BYTES 1500 /* the first elements fill more than one leaf */
#define PADDING_BYTES 1000       /* a hint merges short changes into one part */
#define UNTIL_HINT_US 5000000
#define KEY "session"

enum shape {
    SHAPE_ELEMENTS, /* each expires by itself */
    SHAPE_ROOTED,   /* they show only beside one that an earlier call has written */
    SHAPE_MERGED,   /* an addition writes some of the earlier ones anew */
    SHAPE_STRING    /* it writes all of them anew, and of concurrent values one is shown */
};

/* In the commands '#' stands for the number of an element, '^' for 2 to that power, and '~' for
 * padding. */
static const struct session_type {
    enum shape shape;
    const char *add, *remove, *list;
} types[] = {
    {SHAPE_ELEMENTS, "HSET @session e#x ~", "HDEL @session e#x", "HKEYS @session"},
    {SHAPE_ELEMENTS, "SADD @session e#x~", "SREM @session e#x~", "SMEMBERS @session"},
    {SHAPE_ELEMENTS, "ZADD @session # e#x~", "ZREM @session e#x~", "ZRANGE @session 0 -1"},
    {SHAPE_ELEMENTS, "RPUSH @session e#x~", "LREM @session 0 e#x~", "LRANGE @session 0 -1"},
    {SHAPE_ROOTED, "XADD @session #-1 e#x ~", "XDEL @session #-1", "XRANGE @session - +"},
    {SHAPE_ROOTED, "JSON.SET @session $ {} NX\nJSON.SET @session $.e#x '\"~\"'",
     "JSON.DEL @session $.e#x", "JSON.GET @session"},
    {SHAPE_MERGED, "BF.INSERT @session CAPACITY 6 ERROR 1e-12 ITEMS #", NULL,
     "BF.MEXISTS @session 0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19"},
    {SHAPE_MERGED, "INCRBY @session ^", NULL, "GET @session"},
    {SHAPE_STRING, "APPEND @session e#x", NULL, "GET @session"},
};

/* Differs from instance to instance. */
static uint32_t variant_of(const struct app *app) {
    uint32_t number = 0;
    for (const char *at = app->tag; *at != 0; at++)
        number = *at >= '0' && *at <= '9' ? number * 10 + (uint32_t)(*at - '0') : number;
    return number;
}

static const struct session_type *type_of(const struct app *app) {
    return &types[variant_of(app) % (sizeof types / sizeof *types)];
}

/* ---- calls ----------------------------------------------------------------------------------- */

/* The clock of the first machine that runs; 0: none does. */
static int64_t wall_ms(const struct world *world) {
    for (uint32_t node = 0; node < world_nodes(world); node++)
        if (world_state(world, node) != NODE_OFF)
            return (int64_t)(world_instant(world, node).wall_us / 1000);
    return 0;
}

/* When the first short expiry passes; INT64_MAX: there is none. */
static int64_t first_deadline_ms(const struct app *app) {
    int64_t first_ms = INT64_MAX;
    for (size_t i = 0; i < app->count; i++)
        if (app->calls[i]->verb == SHORTEN && app->calls[i]->number < first_ms)
            first_ms = app->calls[i]->number;
    return first_ms;
}

/* Such an instance is prolonged once, shortly before its deadline, and added to after it. So a
 * replica that is cut off meanwhile writes to a key that has expired only there. */
static bool is_staged(const struct app *app) {
    return variant_of(app) % 4 == 1;
}

/* It does not wait for a clock that was set back. */
static bool waits_for_its_time(const struct step *step) {
    const struct app *app = step->app;
    if (!is_staged(app) || app->count < FIRST_PROLONG)
        return false;
    const int64_t left_ms = first_deadline_ms(app) - wall_ms(step->world);
    return left_ms >= (app->count == FIRST_PROLONG ? LAST_MOMENT_MS : 0) &&
           left_ms <= LEAST_LIFE_MS + LIFE_SPREAD_MS;
}

/* Writes behind the first deadline leave less to demand, so only some instances have any. */
static enum verb draw_verb(const struct step *step) {
    const struct app *app = step->app;
    const uint64_t drawn = prng_below(step->prng, 100);
    if (app->count <= FIRST_SHORTEN)
        return app->count < FIRST_SHORTEN ? ADD : SHORTEN;
    if (is_staged(app) && app->count >= FIRST_PROLONG)
        return app->count == FIRST_PROLONG ? PROLONG : ADD;
    if (drawn < 10 || (wall_ms(step->world) >= first_deadline_ms(app) && variant_of(app) % 4 != 0))
        return LOOK;
    if (drawn < 20 && type_of(app)->remove != NULL)
        return REMOVE;
    if (drawn >= 65 && app->count >= FIRST_PROLONG)
        return drawn < 85 ? PROLONG : PERSIST;
    if (drawn >= 20 && drawn < 23)
        return SHORTEN;
    return drawn < 60 ? ADD : LOOK;
}

static void append_command(struct buf *text, const char *command, int64_t element) {
    for (; *command != 0; command++) {
        if (*command == '#' || *command == '^')
            mem_printf(text, "%" PRId64, *command == '#' ? element : INT64_C(1) << element);
        else if (*command == '~')
            mem_printf(text, "%0*d", element < FIRST_SHORTEN ? FIRST_PADDING_BYTES : PADDING_BYTES,
                       0);
        else
            mem_append(text, command, 1);
    }
}

/* No two calls of an instance set the same time. */
static void begin(struct step *step) {
    const struct session_type *type = type_of(step->app);
    const int64_t index = (int64_t)step->app->count;
    if (waits_for_its_time(step))
        return;
    struct app_call *call = step_call(step, (int)draw_verb(step));
    struct buf write = {0};
    if (call->verb == ADD || call->verb == REMOVE) {
        call->number = call->verb == ADD ? index : (int64_t)prng_below(step->prng, (uint64_t)index);
        append_command(&write, call->verb == ADD ? type->add : type->remove, call->number);
    } else if (call->verb == SHORTEN || call->verb == PROLONG) {
        const int64_t life_ms = LEAST_LIFE_MS + (int64_t)prng_below(step->prng, LIFE_SPREAD_MS);
        const int64_t at_ms = call->verb == PROLONG ? NEVER_MS : wall_ms(step->world) + life_ms;
        call->number = at_ms / CALLS * CALLS + index;
        mem_printf(&write, "PEXPIREAT @" KEY " %" PRId64, call->number);
    } else {
        mem_printf(&write, "%s @" KEY, call->verb == PERSIST ? "PERSIST" : "EXISTS");
    }
    step_say(step, "PEXPIRETIME @" KEY "\n%.*s\n%s\nPEXPIRETIME @" KEY, (int)buf_len(&write),
             (const char *)buf_data(&write), type->list);
    buf_free(&write);
}

/* ---- what they have seen --------------------------------------------------------------------- */

/* A write that has happened, or may have. */
struct write {
    const struct app_call *call;
    enum verb verb;              /* PERSIST counts as PROLONG */
    int64_t before_ms, after_ms; /* as PEXPIRETIME replies */
    uint32_t shown;              /* a bit for each element that is there afterwards */
};

struct session {
    struct audit *audit;
    const struct session_type *type;
    struct write *writes; /* owned */
    size_t count, cap;
    enum excuse disorder; /* why the writes need not stand in one order */
};

/* NOLINTBEGIN(bugprone-macro-parentheses): `at` is a name */
#define EACH_WRITE(session, at)                                                                    \
    for (const struct write *at = (session)->writes; at < (session)->writes + (session)->count;    \
         at++)
/* NOLINTEND(bugprone-macro-parentheses) */

static uint32_t names_in(struct resp_slice text) {
    uint32_t names = 0;
    for (size_t at = 0; at < text.len; at++) {
        size_t end = at + 1;
        while (text.data[at] == 'e' && end < text.len && text.data[end] >= '0' &&
               text.data[end] <= '9')
            end++;
        if (end > at + 1 && end < text.len && text.data[end] == 'x')
            names |= 1U << reply_number((struct resp_slice){text.data + at + 1, end - at - 1});
    }
    return names;
}

/* `reply` ends with that of the type's listing, and one more word. */
static uint32_t elements_in(const struct session_type *type, const struct resp_words *reply) {
    const size_t end = reply->count - 1;
    uint32_t shown = 0;
    if (type->shape == SHAPE_MERGED && type->list[0] == 'G')
        return (uint32_t)reply_number(reply->items[end - 1]);
    for (size_t i = 0; type->shape == SHAPE_MERGED && i < CALLS; i++)
        shown |= (uint32_t)(reply_number(reply->items[end - CALLS + i]) == 1) << i;
    for (size_t i = 0; type->shape != SHAPE_MERGED && i < end; i++)
        shown |= names_in(reply->items[i]);
    return shown;
}

static void note(void *arg, const struct app_call *call, const struct resp_words *reply) {
    struct session *session = arg;
    if (call->verb == LOOK || (call->verb != ADD && reply_number(reply->items[1]) == 0))
        return;
    session->disorder = excuse_or(
        session->disorder, call_has_reply(call) ? audit_may_be_concurrent(session->audit, call)
                                                : EXCUSE_UNKNOWN_OUTCOME);
    session->writes =
        mem_grow(session->writes, &session->cap, session->count + 1, sizeof *session->writes);
    session->writes[session->count++] =
        (struct write){.call = call,
                       .verb = call->verb == PERSIST ? PROLONG : (enum verb)call->verb,
                       .before_ms = reply_number(reply->items[0]),
                       .after_ms = reply_number(reply->items[reply->count - 1]),
                       .shown = elements_in(session->type, reply)};
}

static bool shows(const struct write *write, const struct write *addition) {
    return (write->shown >> addition->call->number & 1) != 0;
}

static bool is_expiry(const struct write *write) {
    return write->verb == SHORTEN || write->verb == PROLONG;
}

static bool leaves_it_lasting(const struct write *write) {
    return write->after_ms == -1 || write->after_ms >= NEVER_MS;
}

/* True if `later` was surely computed on a copy that had `earlier`. */
static bool has_seen(const struct session *session, const struct write *later,
                     const struct write *earlier) {
    const struct op *first = earlier->call->op, *second = later->call->op;
    if ((earlier->verb == ADD && shows(later, earlier)) ||
        (call_has_reply(earlier->call) && first->answered_us < second->asked_us &&
         audit_may_miss(session->audit, first, second, KEY) == EXCUSE_NONE))
        return true;
    EACH_WRITE(session, at) {
        if (is_expiry(at) && at->after_ms > 0 && at->after_ms == later->before_ms &&
            at->call != later->call && call_has_reply(at->call))
            return at == earlier || has_seen(session, at, earlier);
    }
    return false;
}

static bool are_concurrent(const struct session *session, const struct write *a,
                           const struct write *b) {
    return a->call != b->call && !has_seen(session, a, b) && !has_seen(session, b, a);
}

static bool may_be_late(const struct session *session, const struct write *write) {
    const struct op *op = write->call->op;
    const int64_t deadline_ms = first_deadline_ms(session->audit->app);
    bool is_late = audit_clocks_differ(session->audit);
    for (size_t i = 0; i < op->computation_count; i++)
        is_late |= (int64_t)op->computations[i].node_ms >= deadline_ms;
    return is_late;
}

/* True if it was surely computed after the deadline of `shortening`, also by its stamp, which is
 * earlier on slow links. Clocks that agree may still all be wrong. */
static bool is_after(const struct session *session, const struct write *write,
                     const struct write *shortening) {
    const int64_t slow_ms = (int64_t)(DISTANCE_REQUEST_TRIPS * DISTANCE_MOST_US / 1000);
    const uint64_t asked_ms = (CLOCK_EPOCH_US + write->call->op->asked_us) / 1000;
    return !audit_clocks_differ(session->audit) &&
           (int64_t)asked_ms + audit_clocks(session->audit).least_ms >
               shortening->call->number + slow_ms;
}

/* True if `addition` and all expiries came before the first deadline, and no write has emptied the
 * key, which drops its expiries. NULL stands for all writes. */
static bool is_one_life(const struct session *session, const struct write *addition) {
    EACH_WRITE(session, at) {
        if (at->after_ms == -2 ||
            ((addition == NULL || at == addition || is_expiry(at)) && may_be_late(session, at)))
            return false;
    }
    return true;
}

/* ---- what must stay -------------------------------------------------------------------------- */

/* True if the replicas may not have met again by the first deadline. */
static bool may_be_apart_at_deadline(const struct audit *audit) {
    const uint64_t at_us = ((uint64_t)first_deadline_ms(audit->app) * 1000) - CLOCK_EPOCH_US;
    return !audit->plan->world.node.hinted_handoff || audit_clocks_differ(audit) ||
           fault_times_meet(audit->times, FAULTS_AND_RECOVERY, at_us, at_us);
}

/* True if each node that has missed `change` surely gets a hint of it, which is never freed. A
 * fallback replica gets none, and a node that stops may not have stored one yet. */
static bool is_in_hints(const struct audit *audit, const struct write *change) {
    const struct world_conf *conf = &audit->plan->world;
    struct node_stats stats;
    for (size_t i = 0; i < audit->times->count; i++) {
        const struct fault_time *fault = &audit->times->items[i];
        if (!fault->parts && fault->from_us - change->call->op->asked_us < UNTIL_HINT_US)
            return false;
    }
    world_stats(audit->world, &stats);
    return conf->node.hinted_handoff && conf->nodes <= conf->node.n && stats.hints_dropped == 0;
}

/* Why `change` may be lost although `expiry` prolongs the key. What that has seen is only if
 * it is_open_in_a_fault. */
static enum excuse may_be_freed(const struct session *session, const struct write *change,
                                const struct write *expiry) {
    return are_concurrent(session, expiry, change) && may_be_apart_at_deadline(session->audit) &&
                   !is_in_hints(session->audit, change)
               ? EXCUSE_ALL_COPIES_FREED
               : EXCUSE_NONE;
}

/* True if an injected fault has lasted while the replicas were free to drop the key, and `expiry`
 * was still open. It may then have been logged, but not applied. */
static bool is_open_in_a_fault(const struct audit *audit, const struct write *expiry) {
    const uint64_t grace_ms = least(audit->plan->world.node.tombstone_grace_ms, 60000);
    const uint64_t freed_us =
        (((uint64_t)first_deadline_ms(audit->app) + grace_ms) * 1000) - CLOCK_EPOCH_US;
    const uint64_t closed_us = expiry->call->op->answered_us;
    return freed_us < closed_us &&
           fault_times_meet(audit->times, FAULTS_AND_RECOVERY, freed_us, closed_us);
}

/* True if nothing that the element may go by is newer than `prolongation`. */
static bool is_last_word(const struct session *session, const struct write *prolongation) {
    EACH_WRITE(session, at) {
        const bool rewrites =
            at->verb == ADD && session->type->shape >= SHAPE_MERGED && !leaves_it_lasting(at);
        if ((at->verb == SHORTEN || rewrites) && !has_seen(session, prolongation, at))
            return false;
    }
    return true;
}

/* True if it holds for all elements: each short expiry is older, or has replaced a short one. */
static bool outlasts_all(const struct session *session, const struct write *prolongation) {
    EACH_WRITE(session, at) {
        if (at->verb == SHORTEN && !has_seen(session, prolongation, at) &&
            (!call_has_reply(at->call) || at->before_ms < 0 || at->before_ms >= NEVER_MS))
            return false;
    }
    return session->type->shape == SHAPE_ELEMENTS;
}

/* The write by which the element must be there in the end; NULL: there is none. */
static const struct write *find_keeper(const struct session *session,
                                       const struct write *addition) {
    bool may_expire = !leaves_it_lasting(addition);
    EACH_WRITE(session, at) {
        if (at->verb == REMOVE && at->call->number == addition->call->number)
            return NULL;
        may_expire |=
            at->verb == SHORTEN &&
            (session->type->shape != SHAPE_ELEMENTS || shows(at, addition) || at->after_ms == -2 ||
             !(has_seen(session, addition, at) || is_after(session, addition, at)));
    }
    if (!may_expire)
        return addition;
    EACH_WRITE(session, at) {
        if (at->verb == PROLONG && call_has_reply(at->call) &&
            ((shows(at, addition) && is_last_word(session, at)) ||
             (outlasts_all(session, at) && is_one_life(session, addition))))
            return at;
    }
    return NULL;
}

/* ---- what must go ---------------------------------------------------------------------------- */

/* A replica in the middle of a repair shows an expiry that has reached only some of its ranges.
 * In the others its own is concurrent with that one, and the longer one wins. */
static bool surely_replaces(const struct session *session, const struct write *later,
                            const struct write *earlier) {
    const bool may_have_a_part =
        session->audit->plan->world.node.tree_node_entries != 0 &&
        audit_may_miss(session->audit, earlier->call->op, later->call->op, KEY) != EXCUSE_NONE;
    return has_seen(session, later, earlier) && !(earlier->verb == PROLONG && may_have_a_part);
}

static bool takes(const struct session *session, const struct write *write,
                  const struct write *addition) {
    if (write->verb == REMOVE)
        return write->call->number == addition->call->number;
    if ((write->verb != SHORTEN && write != addition) || leaves_it_lasting(write) ||
        !(shows(write, addition) || is_one_life(session, addition)))
        return false;
    EACH_WRITE(session, at) {
        const bool rewrites = at->verb == ADD && session->type->shape >= SHAPE_MERGED &&
                              leaves_it_lasting(at) &&
                              (session->type->shape == SHAPE_STRING || !is_one_life(session, NULL));
        if ((at->verb == PROLONG || rewrites) && !surely_replaces(session, write, at))
            return false;
    }
    return true;
}

/* The write by which the element must be gone in the end; NULL: there is none. */
static const struct write *find_taker(const struct session *session, const struct write *addition) {
    EACH_WRITE(session, at) {
        if (call_has_reply(at->call) && takes(session, at, addition))
            return at;
    }
    return NULL;
}

/* ---- the check ------------------------------------------------------------------------------- */

/* A replica that has freed the key is no copy of its elements, so each lost row counts. */
static enum excuse may_lose_any(const struct session *session) {
    enum excuse excuse =
        audit_has_lost_a_row(session->audit, UINT64_MAX) ? EXCUSE_COPIES_DESTROYED : EXCUSE_NONE;
    EACH_WRITE(session, at) {
        if (at->call->op->outages != 0)
            excuse = excuse_or(excuse, EXCUSE_POWER_FAILED);
    }
    return excuse_or(excuse,
                     session->type->shape == SHAPE_STRING ? session->disorder : EXCUSE_NONE);
}

/* Waits until all short expiries have passed on all clocks. False: that would take long. */
static bool await_deadlines(const struct session *session) {
    struct world *world = session->audit->world;
    int64_t wait_ms = 0;
    for (uint32_t node = 0; node < world_nodes(world); node++) {
        const int64_t now_ms = (int64_t)(world_instant(world, node).wall_us / 1000);
        EACH_WRITE(session, at) {
            if (at->verb == SHORTEN && at->call->number + 1 - now_ms > wait_ms)
                wait_ms = at->call->number + 1 - now_ms;
        }
    }
    if (wait_ms <= MOST_WAIT_MS)
        world_elapse(world, (uint64_t)wait_ms * 1000);
    return wait_ms <= MOST_WAIT_MS;
}

static void check_element(const struct session *session, const struct write *addition,
                          bool is_there, bool has_time_passed) {
    struct audit *audit = session->audit;
    const struct write *keeper = find_keeper(session, addition);
    const struct write *taker = find_taker(session, addition);
    enum excuse excuse = may_lose_any(session);
    if (keeper != NULL && keeper != addition && session->disorder != EXCUSE_NONE)
        excuse = excuse_or(excuse, may_be_freed(session, addition, keeper));
    if (keeper != NULL && keeper != addition && is_open_in_a_fault(audit, keeper))
        excuse = excuse_or(excuse, EXCUSE_ALL_COPIES_FREED);
    EACH_WRITE(session, at) {
        if (at->verb == PROLONG && taker != NULL && taker->verb == REMOVE &&
            session->disorder != EXCUSE_NONE)
            excuse = excuse_or(excuse, may_be_freed(session, taker, at));
    }
    if (taker != NULL && taker->verb != REMOVE && !has_time_passed)
        excuse = excuse_or(excuse, EXCUSE_WRONG_CLOCKS);
    if ((keeper == NULL && taker == NULL) || !facts_must_hold(audit->facts, FACT_EXPIRY, excuse))
        return;
    if (keeper != NULL && !is_there)
        audit_violated(audit, keeper->call, "lost: the element %" PRId64 " of @" KEY " %s",
                       addition->call->number,
                       keeper != addition ? "was prolonged, and is gone" : "never had an expiry");
    if (taker != NULL && is_there)
        audit_violated(audit, taker->call, "back: the element %" PRId64 " of @" KEY " %s",
                       addition->call->number,
                       taker->verb == REMOVE ? "was removed" : "has expired");
}

static void check(struct audit *audit) {
    struct session session = {.audit = audit, .type = type_of(audit->app)};
    struct resp_words words = {0};
    app_outcomes(audit->app, note, &session);
    if (session.count == 0)
        return;
    const bool has_time_passed = await_deadlines(&session);
    const struct op *last = audit_ask(audit, KEY, "%s\nEXISTS @" KEY, session.type->list);
    if (last != NULL) {
        reply_words(last->result, &words);
        const struct write end = {.shown = elements_in(session.type, &words)};
        EACH_WRITE(&session, at) {
            if (at->verb == ADD && call_has_reply(at->call) && shows(at, at))
                check_element(&session, at, shows(&end, at), has_time_passed);
        }
    }
    resp_words_free(&words);
    free(session.writes);
}

const struct app_type app_session = {{KEY}, CALLS, begin, NULL, check};
