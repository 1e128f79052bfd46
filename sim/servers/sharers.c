/* See sharers.h. */
#include "sim/servers/sharers.h"

#include <stdlib.h>

#include "sim/servers/flushers.h"
#include "sim/servers/key_group.h"
#include "sim/world/parts/mem.h"

enum { SHARERS = 8, FIRST_AT_PORT = 5, LONGEST_PIPELINE = 3, RUN_WRITES = 4 };

enum { FLUSHED_DATABASE = 1, LAST_DATABASE = FLUSHERS_DATABASE - 1 };

enum { TRUNCATED_KEYS = 1000 };

/* Together these replies are more than TCP holds. */
enum { LARGE_BYTES = 32000, LARGE_READS = 20 };

struct groups {
    struct key_group **all; /* owned, each too */
    size_t count, cap;
    struct key_group *newest[GROUP_KINDS];
    int last_database; /* that a group has got */
};

struct sharer {
    struct caller caller;
    struct groups *groups;
};

enum habit {
    HABIT_GOOD,
    HABIT_HANGS_UP,      /* without waiting for its replies */
    HABIT_STOPS_READING, /* for a while, behind large replies */
    HABIT_HESITATES,     /* in the middle of its last command */
    HABIT_BREAKS_OFF,    /* there, and hangs up */
};

void sharers_prepare(struct site *site) {
    blob_unref(caller_insist(site, 1, 0, "SETRANGE w:large %d x", LARGE_BYTES - 1));
    blob_unref(caller_insist(site, 1, FLUSHED_DATABASE,
                             "EVAL \"for i = 1, %d do redis.call('set', i, i) end\" 0",
                             TRUNCATED_KEYS));
}

/* ---- groups ---------------------------------------------------------------------------------- */

static int find_database(const struct groups *groups, enum group_kind kind) {
    if (kind == GROUP_COUNTED) {
        return groups->last_database < LAST_DATABASE ? groups->last_database + 1 : -1;
    }
    if (kind == GROUP_FLUSHED) {
        return groups->newest[kind] == NULL ? FLUSHED_DATABASE : -1;
    }
    return kind == GROUP_SHARDED ? 0 : SITE_STANDALONE_DATABASE;
}

/* A group of that kind with room for commands. NULL: there is no database left for one. */
static struct key_group *find_group(struct groups *groups, enum group_kind kind) {
    if (groups->newest[kind] != NULL && !key_group_is_full(groups->newest[kind])) {
        return groups->newest[kind];
    }
    const int database = find_database(groups, kind);
    if (database < 0) {
        return NULL;
    }
    struct key_group *group = mem_zero(sizeof *group);
    *group =
        (struct key_group){.kind = kind, .number = (unsigned)groups->count, .database = database};
    groups->last_database += kind == GROUP_COUNTED;
    groups->all = (struct key_group **)mem_grow((void *)groups->all, &groups->cap,
                                                groups->count + 1, sizeof group);
    return groups->all[groups->count++] = groups->newest[kind] = group;
}

static struct key_group *draw_group(struct sharer *sharer) {
    for (;;) {
        const enum group_kind kind =
            (enum group_kind)kernel_draw(&sharer->caller.site->kernel, 0, GROUP_KINDS - 1);
        struct key_group *group = kind != GROUP_SHARDED || sharer->caller.port == SITE_PORT
                                      ? find_group(sharer->groups, kind)
                                      : NULL;
        if (group != NULL) {
            return group;
        }
    }
}

static bool enter_database(struct caller *caller, const struct key_group *group) {
    const bool is_zero = caller->port != SITE_PORT && group->database == SITE_STANDALONE_DATABASE;
    return caller_connect(caller, is_zero ? 0 : group->database);
}

/* ---- one pipeline ---------------------------------------------------------------------------- */

static enum habit draw_habit(struct kernel *kernel, const struct key_group *group) {
    const enum habit habit = kernel_chance(kernel, 15)
                                 ? (enum habit)kernel_draw(kernel, HABIT_HANGS_UP, HABIT_BREAKS_OFF)
                                 : HABIT_GOOD;
    return habit == HABIT_STOPS_READING && group->database != SITE_STANDALONE_DATABASE ? HABIT_GOOD
                                                                                       : habit;
}

/* Returns whether all was sent. If not, the end of the last command was not. */
static bool send_by_habit(struct caller *caller, enum habit habit) {
    struct kernel *kernel = &caller->site->kernel;
    if (habit == HABIT_HESITATES || habit == HABIT_BREAKS_OFF) {
        site_count(caller->site, SITE_EVENT_HALF_COMMAND);
        /* The shortest command, EXEC, has 14 bytes. */
        if (!caller_send(caller, kernel_draw(kernel, 1, 13))) {
            return false;
        }
        fiber_rest(kernel, 0, 300 * MS);
    }
    if (habit == HABIT_BREAKS_OFF) {
        caller_hang_up(caller);
        return false;
    }
    if (!caller_send(caller, 0)) {
        return false;
    }
    if (habit == HABIT_HANGS_UP) {
        fiber_rest(kernel, 0, kernel_chance(kernel, 2) ? 0 : 100 * MS);
        caller_hang_up(caller);
    }
    return true;
}

static void read_large_replies_late(struct caller *caller) {
    struct site *site = caller->site;
    const uint64_t pause_us = kernel_draw(&site->kernel, 10 * MS, 500 * MS);
    site_count(site, SITE_EVENT_NOT_READING);
    fiber_sleep(&site->kernel, pause_us);
    caller->deadline_us += pause_us;
    for (unsigned i = 0; i < LARGE_READS; i++) {
        struct blob *reply = caller_receive(caller);
        if (caller_outcome(caller, reply) == CALLER_REPLIED && reply->len < LARGE_BYTES) {
            site_fail(site, "stale: GET w:large at n%d gets %zu bytes", caller->node,
                      (size_t)reply->len);
        }
        blob_unref(reply);
    }
}

/* False: the client is to go elsewhere. */
static bool use_group(struct caller *caller, struct key_group *group) {
    struct site *site = caller->site;
    const enum habit habit = draw_habit(&site->kernel, group);
    const bool is_whole = group->kind != GROUP_SHARDED && group->kind != GROUP_SPREAD;
    const size_t run = is_whole && kernel_chance(&site->kernel, 5) ? RUN_WRITES : 0;
    const size_t count =
        run +
        (kernel_chance(&site->kernel, 2) ? 1 : kernel_draw(&site->kernel, 2, LONGEST_PIPELINE));
    struct group_call calls[RUN_WRITES + LONGEST_PIPELINE];
    for (unsigned i = 0; habit == HABIT_STOPS_READING && i < LARGE_READS; i++) {
        caller_add(caller, "GET w:large");
    }
    for (size_t i = 0; i < count; i++) {
        calls[i] = i < run ? key_group_draw_short_write(group, caller)
                           : key_group_draw(group, caller, count == 1);
    }
    site->result->events[SITE_EVENT_PIPELINE] += count > 1;
    const bool is_sent = send_by_habit(caller, habit);
    if (habit == HABIT_STOPS_READING) {
        read_large_replies_late(caller);
    }
    bool is_served = is_sent;
    for (size_t i = 0; i < count; i++) {
        if (!is_sent && i + 1 == count) {
            key_group_withdraw(group, site, calls[i]);
        } else {
            is_served &= key_group_await(group, caller, calls[i]);
        }
    }
    return is_served;
}

/* ---- the clients ----------------------------------------------------------------------------- */

static void *run_sharer(void *arg) {
    struct sharer *sharer = arg;
    struct caller *caller = &sharer->caller;
    for (; !caller->site->clients_end; fiber_rest(&caller->site->kernel, 0, 150 * MS)) {
        caller_wander(caller);
        struct key_group *group = draw_group(sharer);
        if (!enter_database(caller, group) ||
            (!key_group_is_full(group) && !use_group(caller, group))) {
            caller_go_elsewhere(caller);
        }
    }
    caller_hang_up(caller);
    return NULL;
}

static void judge_groups(struct site *site, struct groups *groups) {
    struct caller caller = caller_at(site, site_draw_node(site, 0), 10 * SECOND);
    caller.port = SITE_PORT;
    for (size_t i = 0; i < groups->count; i++) {
        struct key_group *group = groups->all[i];
        for (bool is_read = false; !is_read;) {
            if (enter_database(&caller, group)) {
                const struct group_call call = key_group_read_all(group, &caller);
                (void)caller_send(&caller, 0);
                is_read = key_group_await(group, &caller, call);
            }
            if (!is_read) {
                caller_go_elsewhere(&caller);
            }
        }
        key_group_judge(group, site);
        free(group);
    }
    free((void *)groups->all);
    caller_hang_up(&caller);
}

void *sharers_run(void *arg) {
    struct site *site = arg;
    struct groups groups = {.last_database = FLUSHED_DATABASE};
    struct sharer sharers[SHARERS];
    struct fiber *fibers[SHARERS];
    for (unsigned i = 0; i < SHARERS; i++) {
        const int node = site_draw_node(site, 0);
        /* Some outlast a wait for a quorum, and so hear of their commands in the end. */
        const uint64_t patience_us =
            kernel_draw(&site->kernel, SECOND, i % 4 == 2 ? 20 * SECOND : 2 * SECOND);
        sharers[i] = (struct sharer){caller_at(site, node, patience_us), &groups};
        sharers[i].caller.host = i % 3 == 0 ? SITE_FAR_HOST : SITE_NEAR_HOST;
        sharers[i].caller.port = i >= FIRST_AT_PORT ? SITE_PORT : SITE_STANDALONE_PORT;
        sharers[i].caller.follows_sentinel = i == 0;
        fibers[i] = fiber_start(&site->kernel, SITE_NEAR_HOST, run_sharer, &sharers[i]);
    }
    for (unsigned i = 0; i < SHARERS; i++) {
        (void)fiber_join(&site->kernel, fibers[i]);
    }
    judge_groups(site, &groups);
    return NULL;
}
