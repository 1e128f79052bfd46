/* FLUSHDB and FLUSHALL. doc/internals/truncation.md has the rules.
 *
 * A flush has a *target* for each database, and empties them in *rounds*:
 *
 *     pause --> hold all --> list the small ones --> truncate --> DEL those --> walk --> release
 *
 * 1. No hold ends before all keys of the round are gone, so to writers the round is one step.
 * 2. A truncation or a DEL is one command, which does not run if its hold is lost.
 * 3. A target gets another round only if none of its keys was deleted. So what a client writes who
 *    has seen it empty stays. Otherwise a lost hold is an error.
 * 4. A *slow* target is large, and cannot be truncated. It gets a round of its own, at the end.
 * 5. Clients see a walk, and the sharded database, without asking an owner. So before either is
 *    touched the members pause them (flush_pauser.h), until the last round has ended. A round that
 *    finds this out late leaves its keys to the next. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/bounds.h"
#include "replication/core/strictness.h"
#include "replication/values/ring/database_name.h"
#include "server/clients/calls/call.h"
#include "server/clients/calls/execution_time.h"
#include "server/clients/connections/client_list.h"
#include "server/commands/common/commands.h"
#include "server/commands/common/database_hold.h"
#include "server/commands/common/master_view.h"
#include "server/commands/keys/flush_pauser.h"
#include "server/config/config.h"
#include "server/driver.h"
#include "server/log.h"
#include "server/server.h"
#include "server/topology.h"

/* From so many keys on a target is large. A truncation costs a sync, and raises the cluster's
 * level. */
#define LARGE_KEYS 1000

#define ROUND_MOST_TARGETS (TRUNCATION_DATABASES + 1) /* so that no hold waits out its lease */
#define ROUND_TRIES 4

/* Holds are asked for in this order, so that no two flushes wait for each other. */
enum step {
    PAUSE,
    HOLD_FIRST_DATABASE,
    HOLD_DATABASES,
    HOLD_FIRST_LOG,
    HOLD_LOGS,
    LIST,
    TRUNCATE,
    DELETE,
    WALK,
    END_HOLDS,
    END_PAUSE
};

enum target_state { TARGET_OPEN, TARGET_SLOW, TARGET_IN_ROUND, TARGET_DONE };

enum outcome_of_round {
    KEYS_REMAIN,
    KEYS_TRUNCATED,
    KEYS_DELETED, /* by one DEL */
    KEYS_LEFT     /* to the next round, since the truncation or the DEL has not run */
};

struct target {
    uint32_t database;
    bool is_whole, is_scattered; /* which keys of it are meant: see truncations.h */
    bool can_truncate;
    bool has_spread_keys; /* its database has, whether or not they are meant */
    enum target_state state;
    /* The rest is about its last round. */
    bool is_held, is_listed;
    bool has_lost_hold, has_lost_log; /* of the whole keys; of a log of the scattered ones */
    enum outcome_of_round outcome;
    uint64_t hold;                  /* of the whole keys */
    uint64_t whole_keys, scattered; /* the second: the most at one owner, of any database */
    struct flush_finds finds;
};

struct hold {
    uint32_t target;
    enum step step;
    size_t key_at; /* in `keys`, if it is of a log */
    uint64_t id;   /* 0: there is none */
};

struct flush {
    bool is_all;
    bool has_walked_moving_keys;
    enum pause_reach needed_reach;
    struct buf targets, holds;
    struct buf keys; /* that name logs */
    uint32_t map_id; /* of those logs */
    enum step step;
    uint32_t round_targets;
    unsigned failed_rounds;       /* in a row */
    struct flush_outcome refusal; /* why a hold of this round has not begun */
    uint64_t last_database;       /* that has keys, as far as owners have told */
    uint32_t next_database;       /* FLUSHALL at `port`: the first that may lack a target */
    struct flush_outcome outcome;
    struct flush_pauser pauser;
    struct flush_walk walk;
    struct walk_meter meter;
};

static size_t count_targets(const struct flush *flush) {
    return buf_len(&flush->targets) / sizeof(struct target);
}

static struct target *target_at(const struct flush *flush, size_t i) {
    return (struct target *)buf_data(&flush->targets) + i;
}

static size_t count_holds(const struct flush *flush) {
    return buf_len(&flush->holds) / sizeof(struct hold);
}

static struct hold *hold_at(const struct flush *flush, size_t i) {
    return (struct hold *)buf_data(&flush->holds) + i;
}

static const struct node *node_of(const struct call *call) {
    return driver_node(call_server(call)->driver);
}

static bool has_moving_keys(const struct call *call, uint32_t database) {
    const struct spread_summary rules = spread_summarize(call->clients->spread.record, database);
    return rules.moves_out || rules.moves_back;
}

/* ---- targets --------------------------------------------------------------------------------- */

static void append_target(struct flush *flush, struct target target) {
    flush_outcome_fail(&flush->outcome, buf_append(&flush->targets, &target, sizeof target), NULL);
}

/* Spread keys that cannot be truncated are not held, and so get a target of their own. */
static void add_whole(const struct call *call, struct flush *flush, uint32_t database) {
    const bool is_spread = spread_summarize(call->clients->spread.record, database).has_spread_keys;
    const bool can_truncate = node_can_truncate(node_of(call), database, is_spread);
    append_target(flush, (struct target){.database = database,
                                         .is_whole = true,
                                         .is_scattered = is_spread && can_truncate,
                                         .can_truncate = can_truncate,
                                         .has_spread_keys = is_spread});
    if (is_spread && !can_truncate) {
        append_target(flush, (struct target){
                                 .database = database, .is_scattered = true, .state = TARGET_SLOW});
    }
}

/* True if it can be truncated. A master is to flush only its own slots. */
static bool add_sharded(const struct call *call, struct flush *flush) {
    const bool can_truncate = !database_hold_applies(call, 0) && master_view(call) == NULL &&
                              node_can_truncate(node_of(call), 0, false);
    append_target(flush, (struct target){.is_scattered = true,
                                         .can_truncate = can_truncate,
                                         .state = can_truncate ? TARGET_OPEN : TARGET_SLOW});
    return can_truncate;
}

static void add_selectable(const struct call *call, struct flush *flush) {
    const struct config *config = call_server(call)->config;
    for (uint32_t at = config_database_after(config, 0); at < DATABASE_MOST;
         at = config_database_after(config, at)) {
        add_whole(call, flush, at);
    }
    flush->next_database = config_databases(config);
}

/* A walk of all databases passes over these. */
static void add_strict(const struct call *call, struct flush *flush) {
    const struct database_set *strict = node_live(node_of(call))->strict_databases;
    const struct topology *masters = master_view(call);
    for (uint32_t at = database_set_next(strict, flush->next_database); at < DATABASE_MOST;
         at = database_set_next(strict, at + 1)) {
        if ((masters == NULL || topology_owns(masters, strictness_slot(at))) &&
            (at != DATABASE_STANDALONE || flush->next_database == 0)) {
            add_whole(call, flush, at);
        }
    }
}

/* Keys are left there if `databases` has been lowered. */
static void add_unselectable(const struct call *call, struct flush *flush) {
    const struct database_set *strict = node_live(node_of(call))->strict_databases;
    for (; flush->next_database != 0 && flush->next_database <= flush->last_database;
         flush->next_database++) {
        if (flush->next_database != DATABASE_STANDALONE &&
            !database_set_has(strict, flush->next_database)) {
            add_whole(call, flush, flush->next_database);
        }
    }
}

static void add_targets(const struct call *call, struct flush *flush) {
    if (flush->is_all && call->is_mapped) {
        add_selectable(call, flush);
    } else if (flush->is_all) {
        if (add_sharded(call, flush)) {
            add_selectable(call, flush);
        }
        add_strict(call, flush);
    } else if (database_hold_applies(call, call->database)) {
        add_whole(call, flush, call->database);
    } else {
        (void)add_sharded(call, flush);
    }
}

/* ---- holds ----------------------------------------------------------------------------------- */

static struct client_request describe_hold(const struct flush *flush, const struct hold *hold,
                                           enum client_op op) {
    struct resp_slice key = {0};
    size_t at = hold->key_at;
    if (hold->step >= HOLD_FIRST_LOG) {
        (void)client_reply_next_key(&flush->keys, &at, &key);
    }
    return (struct client_request){.op = op,
                                   .database = target_at(flush, hold->target)->database,
                                   .key = key.data,
                                   .key_len = key.len,
                                   .hold = hold->id,
                                   .is_of_flush = true};
}

static void append_hold(struct flush *flush, struct hold hold) {
    flush_outcome_fail(&flush->outcome, buf_append(&flush->holds, &hold, sizeof hold), NULL);
}

static void plan_log_holds(const struct call *call, struct flush *flush, uint32_t index) {
    const uint32_t database = target_at(flush, index)->database;
    struct hold hold = {index, database == 0 ? HOLD_FIRST_LOG : HOLD_LOGS, buf_len(&flush->keys),
                        0};
    struct resp_slice key;
    flush_outcome_fail(&flush->outcome, node_list_logs(node_of(call), database, &flush->keys),
                       NULL);
    for (size_t at = hold.key_at; client_reply_next_key(&flush->keys, &at, &key);) {
        append_hold(flush, hold);
        hold = (struct hold){index, HOLD_LOGS, at, 0};
    }
}

static void ask_holds(struct call *call, struct flush *flush) {
    for (size_t i = 0; i < count_holds(flush); i++) {
        const struct hold *hold = hold_at(flush, i);
        if (flush->step == END_HOLDS ? hold->id != 0 : hold->step == flush->step) {
            struct client_request request = describe_hold(flush, hold, CLIENT_HOLD);
            flush_outcome_ask(&flush->outcome, call, (uint32_t)i, &request);
        }
    }
}

static void take_hold(struct flush *flush, struct hold *hold, const struct client_reply *reply) {
    struct target *target = target_at(flush, hold->target);
    const struct hold_grant grant = hold_grant_of(reply);
    flush_outcome_fail(&flush->refusal, reply->err, reply->text);
    if (flush->step == END_HOLDS) {
        *(hold->step >= HOLD_FIRST_LOG ? &target->has_lost_log : &target->has_lost_hold) |=
            grant.id == 0;
        hold->id = 0;
        return;
    }
    hold->id = grant.id;
    target->is_held &= grant.id != 0;
    flush->last_database =
        most(flush->last_database, least(grant.last_database, DATABASE_SCRIPTS - 1));
    if (hold->step >= HOLD_FIRST_LOG) {
        target->scattered = most(target->scattered, grant.key_count);
    } else {
        target->hold = grant.id;
        target->whole_keys = grant.key_count;
    }
}

/* Ends those of a target without waiting; of all, if it is NULL. */
static void drop_holds(const struct call *call, struct flush *flush, const struct target *target) {
    for (size_t i = 0; i < count_holds(flush); i++) {
        struct hold *hold = hold_at(flush, i);
        struct target *its = target_at(flush, hold->target);
        if (hold->id != 0 && (target == NULL || its == target)) {
            const struct client_request request = describe_hold(flush, hold, CLIENT_RELEASE);
            driver_submit(call_server(call)->driver, &request);
            hold->id = its->hold = 0;
        }
    }
}

/* ---- a round --------------------------------------------------------------------------------- */

/* The sharded database is served without owners, and so in the end it is flushed without them. */
static void enter_round(const struct call *call, struct flush *flush, uint32_t index) {
    struct target *target = target_at(flush, index);
    const bool is_last_try = flush->failed_rounds + 1 == ROUND_TRIES;
    const bool can_truncate = target->can_truncate && (target->is_whole || !is_last_try);
    *target = (struct target){.database = target->database,
                              .is_whole = target->is_whole,
                              .is_scattered = target->is_scattered,
                              .can_truncate = can_truncate,
                              .has_spread_keys = target->has_spread_keys,
                              .state = TARGET_IN_ROUND,
                              .is_held = target->is_whole || can_truncate};
    flush->round_targets++;
    if (target->is_whole) {
        const bool is_first = flush->round_targets == 1 || target->database == 1;
        append_hold(flush, (struct hold){.target = index,
                                         .step = is_first ? HOLD_FIRST_DATABASE : HOLD_DATABASES});
    }
    if (target->is_scattered && can_truncate) {
        plan_log_holds(call, flush, index);
    }
}

/* False: all targets are done. */
static bool begin_round(const struct call *call, struct flush *flush) {
    buf_truncate(&flush->holds, 0);
    buf_truncate(&flush->keys, 0);
    flush->round_targets = 0;
    flush->refusal = (struct flush_outcome){0};
    flush->map_id = node_map_id(node_of(call));
    flush->step = PAUSE;
    for (uint32_t i = 0; i < count_targets(flush) && flush->round_targets < ROUND_MOST_TARGETS;
         i++) {
        if (target_at(flush, i)->state == TARGET_OPEN) {
            enter_round(call, flush, i);
        }
    }
    for (uint32_t i = 0; i < count_targets(flush) && flush->round_targets == 0; i++) {
        if (target_at(flush, i)->state == TARGET_SLOW) {
            enter_round(call, flush, i);
        }
    }
    return flush->round_targets > 0;
}

static bool is_large(const struct target *target) {
    return target->whole_keys + target->scattered >= LARGE_KEYS;
}

static bool has_large_target(const struct flush *flush) {
    bool has_one = false;
    for (size_t i = 0; i < count_targets(flush); i++) {
        has_one |= is_large(target_at(flush, i));
    }
    return has_one;
}

/* A walk would also have to pass truncated rows in its slots, and would miss keys that move. Its
 * pages renew no hold of a log. */
static bool wants_truncation(const struct call *call, const struct flush *flush,
                             const struct target *target) {
    const struct unswept *unswept = node_live(node_of(call))->unswept;
    if (target->state != TARGET_IN_ROUND || !target->is_held || !target->can_truncate) {
        return false;
    }
    if (!target->is_scattered) {
        return is_large(target) || target->finds.is_unfit || unswept_has(unswept, target->database);
    }
    if (target->is_whole && target->whole_keys + target->scattered > 0) {
        return true; /* no DEL spans the logs of spread keys */
    }
    return has_large_target(flush) || unswept->count > 0 || flush->failed_rounds > 0 ||
           has_moving_keys(call, target->database);
}

static bool fits_one_deletion(const struct call *call, const struct flush *flush,
                              const struct target *target) {
    return target->is_whole && target->is_held && !target->has_spread_keys &&
           target->whole_keys <= flush_most_listed_keys(call) &&
           (!is_large(target) || flush->round_targets == 1);
}

static void begin_lists(struct call *call, struct flush *flush) {
    for (uint32_t i = 0; i < count_targets(flush); i++) {
        struct target *target = target_at(flush, i);
        target->is_listed = target->state == TARGET_IN_ROUND &&
                            fits_one_deletion(call, flush, target) &&
                            !wants_truncation(call, flush, target);
        if (target->is_listed) {
            flush_walk_add_whole(&flush->walk, (struct flush_piece){.database = target->database,
                                                                    .hold = target->hold,
                                                                    .finds = &target->finds,
                                                                    .only_lists = true});
        }
    }
    flush_walk_begin(&flush->walk, call);
}

/* A truncation goes into the log of its target's first hold. */
static void ask_truncations(struct call *call, struct flush *flush) {
    for (size_t i = 0; i < count_holds(flush); i++) {
        const struct hold *hold = hold_at(flush, i);
        const struct target *target = target_at(flush, hold->target);
        if ((i == 0 || hold[-1].target != hold->target) && wants_truncation(call, flush, target)) {
            struct client_request request = describe_hold(flush, hold, CLIENT_TRUNCATE);
            request.spread_of = target->is_scattered ? target->database : 0;
            flush_outcome_ask(&flush->outcome, call, hold->target, &request);
        }
    }
}

/* A truncation or a DEL has failed. Unless it may have run, or may succeed in the next round, the
 * keys are left to the walk. */
static void take_failure(struct flush *flush, struct target *target,
                         const struct client_reply *reply) {
    if (reply->err == RD_EUNKNOWN) {
        flush->outcome.may_have_deleted = true;
        flush_outcome_fail(&flush->outcome, reply->err, reply->text);
    } else if (reply->err == RD_EAGAIN) {
        target->outcome = KEYS_LEFT;
    } else if (reply->err == RD_ENOQUORUM && target->is_whole) {
        target->outcome = KEYS_LEFT;
        flush_outcome_fail(&flush->refusal, reply->err, reply->text);
    }
}

static void take_truncation(struct flush *flush, struct target *target,
                            const struct client_reply *reply) {
    if (reply->err != RD_OK) {
        take_failure(flush, target, reply);
        return;
    }
    target->outcome = KEYS_TRUNCATED;
    flush->outcome.may_have_deleted = true;
    flush->outcome.deleted += target->whole_keys;
}

static bool has_full_list(const struct target *target) {
    return target->is_listed && !target->finds.is_unfit;
}

static void ask_deletions(struct call *call, struct flush *flush) {
    for (uint32_t i = 0; i < count_targets(flush); i++) {
        const struct target *target = target_at(flush, i);
        if (has_full_list(target) && target->outcome == KEYS_REMAIN &&
            target->finds.key_count > 0) {
            flush_finds_delete(&target->finds, target->hold, &flush->outcome, call, i);
        }
    }
}

static void take_deletion(struct flush *flush, struct target *target,
                          const struct client_reply *reply) {
    uint64_t count = 0;
    if (reply->err == RD_OK && flush_count_deleted(reply, &count)) {
        target->outcome = KEYS_DELETED;
        flush->outcome.deleted += count;
    } else {
        take_failure(flush, target, reply);
    }
}

/* Unless the owners of the sharded database have told which other ones have keys, its walk is for
 * all of them. */
static void walk_target(const struct call *call, struct flush *flush, struct target *target) {
    const bool is_sharded = target->is_scattered && target->database == 0;
    const bool is_of_all = is_sharded && flush->is_all && !target->is_held;
    if (target->is_whole) {
        flush_walk_add_whole(&flush->walk, (struct flush_piece){.database = target->database,
                                                                .hold = target->hold,
                                                                .finds = &target->finds});
    }
    if (target->is_scattered) {
        flush_walk_add_scattered(
            &flush->walk,
            (struct flush_piece){.spread_of = target->database,
                                 .all_databases = is_of_all,
                                 .finds = &target->finds,
                                 .only_own_slots = is_sharded && master_view(call) != NULL});
    }
    flush->has_walked_moving_keys |=
        has_moving_keys(call, is_of_all ? SPREAD_ANY_DATABASE : target->database);
}

static bool needs_walk(const struct target *target) {
    const bool is_empty = has_full_list(target) && target->finds.key_count == 0;
    return target->state == TARGET_IN_ROUND && target->outcome == KEYS_REMAIN && !is_empty;
}

/* True if the target is sure to need the pause, as far as that is known before the step. */
static bool needs_pause(const struct call *call, const struct flush *flush,
                        const struct target *target) {
    if (flush->step == PAUSE) {
        return target->is_scattered && !target->is_whole;
    }
    if (flush->step == TRUNCATE) {
        return needs_walk(target) && !has_full_list(target) &&
               !wants_truncation(call, flush, target);
    }
    return flush->step == WALK && needs_walk(target);
}

static bool lacks_pause(const struct flush *flush) {
    return flush->pauser.reach < flush->needed_reach;
}

/* Rule 5. */
static void plan_pause(const struct call *call, struct flush *flush) {
    const struct database_set *strict = node_live(node_of(call))->strict_databases;
    for (size_t i = 0; i < count_targets(flush); i++) {
        const struct target *target = target_at(flush, i);
        if (needs_pause(call, flush, target)) {
            const bool is_strict = database_set_has(strict, target->database);
            flush->needed_reach = most(flush->needed_reach, is_strict ? PAUSES_ALL : PAUSES_REGION);
        }
    }
    if (!lacks_pause(flush) || flush->step == PAUSE) {
        return;
    }
    for (size_t i = 0; i < count_targets(flush); i++) {
        struct target *target = target_at(flush, i);
        target->outcome = target->outcome == KEYS_REMAIN ? KEYS_LEFT : target->outcome;
    }
    flush->step = END_HOLDS;
}

/* The pages of scattered keys renew no hold. */
static void begin_walk(struct call *call, struct flush *flush) {
    for (uint32_t i = 0; i < count_targets(flush); i++) {
        struct target *target = target_at(flush, i);
        if (!needs_walk(target)) {
            continue;
        }
        const bool is_slow = is_large(target) || (target->is_scattered && !target->is_held);
        if (is_slow && flush->round_targets > 1) {
            target->state = TARGET_SLOW;
        }
        if (is_slow && (target->state == TARGET_SLOW || target->is_scattered)) {
            drop_holds(call, flush, target);
        }
        if (target->state == TARGET_IN_ROUND) {
            walk_target(call, flush, target);
        }
    }
    flush_walk_begin(&flush->walk, call);
}

/* Rule 3. The sharded database is also written without owners, so its holds promise nothing. */
static enum target_state judge_round(struct flush *flush, const struct target *target) {
    const bool is_emptied = target->outcome == KEYS_TRUNCATED || target->outcome == KEYS_DELETED;
    const bool was_open = target->has_lost_log || (target->has_lost_hold && !is_emptied);
    if (!is_emptied && !target->finds.has_deleted) {
        return was_open || target->outcome == KEYS_LEFT ? TARGET_OPEN : TARGET_DONE;
    }
    if (was_open && target->is_whole) {
        flush_outcome_fail(&flush->outcome, RD_EUNKNOWN,
                           "a node failed during the flush, so some old values may be left");
    }
    return TARGET_DONE;
}

/* `is_void`: its holds have not all begun, and it has deleted nothing. */
static void end_round(const struct call *call, struct flush *flush, bool is_void) {
    bool has_failed = false;
    drop_holds(call, flush, NULL);
    for (uint32_t i = 0; i < count_targets(flush); i++) {
        struct target *target = target_at(flush, i);
        buf_free(&target->finds.keys);
        if (target->state == TARGET_IN_ROUND) {
            target->state = is_void ? TARGET_OPEN : judge_round(flush, target);
            has_failed |= target->state == TARGET_OPEN;
        }
    }
    if (!lacks_pause(flush)) {
        flush->failed_rounds = has_failed ? flush->failed_rounds + 1 : 0;
    }
    if (flush->failed_rounds == ROUND_TRIES) {
        const enum rd_err err = flush->refusal.err;
        flush_outcome_fail(&flush->outcome, err != RD_EUNKNOWN ? err : RD_OK, flush->refusal.text);
        flush_outcome_fail(&flush->outcome, RD_ENOQUORUM,
                           "the master of the database did not answer, or kept changing");
    }
    add_unselectable(call, flush);
}

/* A member that was missed may have been moving a key, and write it behind the walk. */
static void end_pause(struct flush *flush) {
    if (flush->has_walked_moving_keys && flush->pauser.has_missed) {
        flush_outcome_fail(&flush->outcome, RD_EUNKNOWN,
                           "keys are being moved, and a node that was not reached may keep some");
    }
    flush->step = END_PAUSE;
    flush_pauser_end(&flush->pauser);
}

/* Ends the step at hand, of which no request is open, and begins the next. */
static void take_step(struct call *call, struct flush *flush) {
    const bool has_other_logs =
        buf_len(&flush->keys) > 0 && flush->map_id != node_map_id(node_of(call));
    const bool is_void = flush->step < LIST && (flush->refusal.err != RD_OK || has_other_logs);
    if (flush->step == END_HOLDS || is_void) {
        end_round(call, flush, is_void);
        if (!begin_round(call, flush)) {
            end_pause(flush);
            return;
        }
    } else {
        flush->step++;
    }
    plan_pause(call, flush);
    if (flush->step == PAUSE && lacks_pause(flush)) {
        flush_pauser_begin(&flush->pauser, flush->needed_reach);
    } else if (flush->step == LIST) {
        begin_lists(call, flush);
    } else if (flush->step == TRUNCATE) {
        ask_truncations(call, flush);
    } else if (flush->step == DELETE) {
        ask_deletions(call, flush);
    } else if (flush->step == WALK) {
        begin_walk(call, flush);
    } else {
        ask_holds(call, flush);
    }
}

/* ---- the call -------------------------------------------------------------------------------- */

static void free_flush(void *state) {
    struct flush *flush = state;
    for (size_t i = 0; i < count_targets(flush); i++) {
        buf_free(&target_at(flush, i)->finds.keys);
    }
    flush_pauser_free(&flush->pauser);
    flush_walk_free(&flush->walk);
    buf_free(&flush->targets);
    buf_free(&flush->holds);
    buf_free(&flush->keys);
    free(flush);
}

static void log_flush(const struct call *call, const struct flush *flush) {
    bool has_uncounted = false;
    for (size_t i = 0; i < count_targets(flush); i++) {
        has_uncounted |=
            target_at(flush, i)->outcome == KEYS_TRUNCATED && target_at(flush, i)->is_scattered;
    }
    log_line(call_server(call)->log, LOG_NOTICE,
             "%s%s by the client %s has deleted %" PRIu64 " keys%s%s",
             flush->is_all ? "FLUSHALL" : "FLUSHDB of database ",
             flush->is_all ? "" : database_name(call->database).text,
             call->client != NULL ? call->client->address : "that has gone", flush->outcome.deleted,
             has_uncounted ? ", not counting spread or sharded ones" : "",
             flush->outcome.err == RD_OK ? "" : ", and then failed");
}

static enum call_progress finish(struct call *call, struct flush *flush) {
    const struct flush_outcome *outcome = &flush->outcome;
    char text[2 * sizeof outcome->text];
    drop_holds(call, flush, NULL);
    flush_pauser_end(&flush->pauser);
    driver_notice(call_server(call)->driver, &(struct notice){.kind = NOTICE_ALL_CHANGED});
    log_flush(call, flush);
    if (outcome->err == RD_OK) {
        return call_ok(call);
    }
    (void)snprintf(text, sizeof text, "%s; %" PRIu64 " keys were deleted so far: send it again",
                   outcome->text, outcome->deleted);
    return call_fail(
        call, outcome->deleted > 0 || outcome->may_have_deleted ? RD_EUNKNOWN : outcome->err, text);
}

static enum call_progress go_on(struct call *call) {
    struct flush *flush = call->state;
    while (flush->outcome.open == 0) {
        if (flush->outcome.err != RD_OK || flush->step == END_PAUSE) {
            return finish(call, flush);
        }
        take_step(call, flush);
    }
    return CALL_WAITS;
}

static enum call_progress on_reply(struct call *call, uint32_t part, struct client_reply *reply) {
    struct flush *flush = call->state;
    call->executed_us += execution_time_of_walk(call_server(call), &flush->meter);
    flush->outcome.open--;
    flush_pauser_check(&flush->pauser);
    if (part == FLUSH_PAUSER_PART) {
        flush_pauser_take(&flush->pauser, reply);
    } else if (flush->step == LIST || flush->step == WALK) {
        flush_walk_take(&flush->walk, call, part, reply);
    } else if (flush->step == TRUNCATE) {
        take_truncation(flush, target_at(flush, part), reply);
    } else if (flush->step == DELETE) {
        take_deletion(flush, target_at(flush, part), reply);
    } else {
        take_hold(flush, hold_at(flush, part), reply);
    }
    return go_on(call);
}

static struct pause_order find_databases(const struct call *call, bool is_all) {
    return (struct pause_order){.first = is_all ? call->is_mapped : call->database,
                                .last = is_all ? DATABASE_MOST - 1 : call->database};
}

static enum call_progress start(struct call *call, bool is_all) {
    if (call->argc > 2 ||
        (call->argc == 2 && !call_arg_is(call, 1, "async") && !call_arg_is(call, 1, "sync"))) {
        return call_error(call, "ERR syntax error");
    }
    struct flush *flush = call_keep_args(call) == RD_OK ? malloc(sizeof *flush) : NULL;
    if (flush == NULL) {
        return call_fail(call, RD_ENOMEM, NULL);
    }
    *flush = (struct flush){.is_all = is_all, .step = END_HOLDS, .walk.outcome = &flush->outcome};
    flush->pauser = (struct flush_pauser){.call = call,
                                          .outcome = &flush->outcome,
                                          .go_on = go_on,
                                          .order = find_databases(call, is_all)};
    call->connection = 0; /* no other call of it is under way, so a DEL need not pause */
    call->state = flush;
    call->free_state = free_flush;
    call->on_reply = on_reply;
    (void)execution_time_of_walk(call_server(call), &flush->meter);
    add_targets(call, flush);
    return go_on(call);
}

enum call_progress cmd_flushall(struct call *call) {
    return start(call, true);
}

enum call_progress cmd_flushdb(struct call *call) {
    return start(call, false);
}
