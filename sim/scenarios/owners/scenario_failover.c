/* Scenarios: the master changes, mostly because an operator moves it (replication/node/failover.h).
 * A is the master at first. */
#include <stdio.h>

#include "replication/cluster/member.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_shown.h"
#include "sim/scenarios/stage.h"
#include "sim/workload/failovers.h"

enum { NODES = 5 };

static void expect(const struct stage *s, bool holds, const char *what) {
    cluster_expect_true(s->cluster, holds, what);
}

static struct stage begin(struct cluster *model, bool is_strict) {
    struct world_conf conf = is_strict ? stage_conf_strict(model) : stage_conf(model, true);
    conf.node.trace = false;
    return stage_begin(&conf);
}

static struct member_view view_self(const struct stage *s, unsigned node) {
    struct world *world = cluster_world(s->cluster);
    struct member_view self;
    node_member(world_node(world, node - 1), MEMBER_SELF, world_instant(world, node - 1), &self);
    return self;
}

static struct op *fail_over(const struct stage *s, unsigned at, unsigned from, unsigned to) {
    const struct node_id master = view_self(s, from).id;
    const struct node_id successor = view_self(s, to).id;
    return failovers_ask(cluster_world(s->cluster), at - 1, 0, &master, &successor);
}

static void fail_back(const struct stage *s, unsigned at) {
    const struct op request = {.kind = CLIENT_FAILBACK, .node = at - 1};
    cluster_expect_outcome(s->cluster, cluster_ask(s->cluster, &request), RD_OK);
}

/* `stepped_down`: the only such node, or 0. */
static void expect_roles(const struct stage *s, unsigned owner, unsigned stepped_down) {
    struct world *world = cluster_world(s->cluster);
    expect(s, stage_stats(s, owner).partitions_led > 0, "the expected node is the owner");
    for (unsigned node = 1; node <= NODES; node++) {
        expect(s, failovers_has_stepped_down(world, node - 1) == (node == stepped_down),
               "just the expected node has stepped down");
    }
}

/* Has all nodes increment {k}n at once, until `until` is answered. `*count` is its value. */
static void increment(struct stage *s, const struct op *until, unsigned *count) {
    do {
        struct op *ops[NODES];
        for (unsigned node = 1; node <= NODES; node++) {
            ops[node - 1] = stage_send(s, node, "INCR {k}n");
        }
        for (unsigned i = 0; i < NODES; i++) {
            cluster_expect_outcome(s->cluster, ops[i], RD_OK);
            expect(s, ops[i]->answered_us - ops[i]->asked_us < 100000, "no command waits long");
        }
        *count += NODES;
    } while (!until->answered);
}

static void tell_under_load(struct cluster *model) {
    for (int is_strict = 0; is_strict <= 1; is_strict++) {
        struct stage s = begin(model, is_strict);
        const unsigned asked[] = {s.a, s.a, s.b, s.b, s.c, s.e};
        unsigned count = 0;
        char text[16];
        for (size_t i = 0; i < sizeof asked / sizeof *asked; i++) {
            const bool is_back = i % 2 == 1;
            struct op *op = fail_over(&s, asked[i], is_back ? s.b : s.a, is_back ? s.a : s.b);
            increment(&s, op, &count);
            cluster_expect_outcome(s.cluster, op, RD_OK);
            expect_roles(&s, is_back ? s.a : s.b, is_back ? 0 : s.a);
        }
        (void)snprintf(text, sizeof text, "%u", count);
        stage_ask(&s, s.d, "GET {k}n\n", text);
        stage_end(&s, "0 0", NULL);
    }
}

/* At first the owner is idle. After the restart of all home replicas there is none. */
static void tell_idle(struct cluster *model) {
    for (int is_strict = 0; is_strict <= 1; is_strict++) {
        struct stage s = begin(model, is_strict);
        cluster_elapse_ms(s.cluster, 5000);
        cluster_expect_outcome(s.cluster, fail_over(&s, s.d, s.a, s.b), RD_OK);
        const uint64_t takeovers = shown_stats(s.cluster).owner_takeovers;
        cluster_elapse_ms(s.cluster, 15000);
        stage_ask(&s, s.a, "APPEND {k}x 1", "2");
        expect_roles(&s, s.b, s.a);
        expect(&s, shown_stats(s.cluster).owner_takeovers == takeovers, "the successor stays");

        const unsigned homes[] = {s.c, s.b, s.a};
        for (size_t i = 0; i < 3; i++) {
            stage_restart(&s, homes[i]);
            cluster_elapse_ms(s.cluster, 2000);
        }
        expect(&s, !view_self(&s, s.a).has_stepped_down, "a restart undoes it");
        cluster_expect_outcome(s.cluster, fail_over(&s, s.d, s.a, s.b), RD_OK);
        expect_roles(&s, s.b, s.a);
        fail_back(&s, s.e);
        cluster_elapse_ms(s.cluster, 3000);
        expect_roles(&s, s.a, 0);
        stage_end(&s, "01 0", NULL);
    }
}

static void tell_successor_lacks_rows(struct cluster *model) {
    struct world_conf conf = stage_conf(model, true);
    conf.node.hinted_handoff = conf.node.read_repair = conf.node.anti_entropy = false;
    conf.node.trace = false;
    struct stage s = stage_begin(&conf);
    cluster_isolate(s.cluster, s.b);
    cluster_elapse_ms(s.cluster, 3000);
    stage_ask(&s, s.a, "APPEND {k}x 1", "2");
    cluster_elapse_ms(s.cluster, 3000);
    cluster_heal_all(s.cluster);
    cluster_elapse_ms(s.cluster, 3000);
    struct op *op = fail_over(&s, s.c, s.a, s.b);
    cluster_expect_outcome(s.cluster, fail_over(&s, s.c, s.a, s.b), RD_EEXIST);
    cluster_expect_outcome(s.cluster, op, RD_ENOTFOUND);
    expect_roles(&s, s.a, 0);
    (void)cluster_repair(s.cluster);
    cluster_expect_outcome(s.cluster, fail_over(&s, s.c, s.a, s.b), RD_OK);
    expect_roles(&s, s.b, s.a);
    stage_end(&s, "01 0", NULL);
}

static void tell_successor_dies(struct cluster *model) {
    for (int is_strict = 0; is_strict <= 1; is_strict++) {
        struct stage s = begin(model, is_strict);
        cluster_expect_outcome(s.cluster, fail_over(&s, s.d, s.a, s.b), RD_OK);
        cluster_isolate(s.cluster, s.b);
        cluster_elapse_ms(s.cluster, 2000);
        stage_ask(&s, s.d, "APPEND {k}x 1", "2");
        expect_roles(&s, s.c, s.a);
        cluster_expect_outcome(s.cluster, fail_over(&s, s.d, s.c, s.a), RD_OK);
        expect_roles(&s, s.a, 0);
        stage_end(&s, "01 0", NULL);
    }
}

static void tell_two_at_once(struct cluster *model) {
    struct stage s = begin(model, false);
    struct op *first = fail_over(&s, s.d, s.a, s.b);
    cluster_expect_outcome(s.cluster, fail_over(&s, s.e, s.a, s.b), RD_OK);
    cluster_expect_outcome(s.cluster, first, RD_OK);
    expect_roles(&s, s.b, s.a);
    stage_end(&s, "0 0", NULL);
}

/* D's order to resume is held back, while E has A resume and step down again. */
static void tell_late_order(struct cluster *model) {
    struct stage s = begin(model, false);
    struct world *world = cluster_world(s.cluster);
    cluster_expect_outcome(s.cluster, fail_over(&s, s.e, s.a, s.b), RD_OK);
    cluster_hold(s.cluster, s.a, s.d);
    struct op *late =
        cluster_ask(s.cluster, &(struct op){.kind = CLIENT_FAILBACK, .node = s.d - 1});
    cluster_elapse_ms(s.cluster, 20);
    cluster_heal(s.cluster, s.a, s.d); /* D learns the turn */
    cluster_hold(s.cluster, s.d, s.a);
    cluster_elapse_ms(s.cluster, 20);
    expect(&s, failovers_has_stepped_down(world, s.a - 1), "the order has not come yet");
    fail_back(&s, s.e);
    cluster_expect_outcome(s.cluster, late, RD_OK);
    struct op *again = fail_over(&s, s.e, s.a, s.b);
    while (!failovers_has_stepped_down(world, s.a - 1) && !again->answered) {
        cluster_elapse_ms(s.cluster, 1);
    }
    cluster_heal(s.cluster, s.a, s.d);
    cluster_expect_outcome(s.cluster, again, RD_OK);
    cluster_elapse_ms(s.cluster, 3000);
    expect_roles(&s, s.b, s.a);
    stage_end(&s, "0 0", NULL);
}

/* The time for an INCR after A has stopped in silence. Before that, `sender` has written 8 MB in
 * values of `value_bytes`, unless that is 0. */
static uint64_t replace_after_burst(bool is_strict, bool sends_to_owner, int value_bytes) {
    enum { BURST_BYTES = 8 << 20, WAVE_BYTES = 1 << 19 };
    struct stage s = begin(nullptr, is_strict);
    for (int sent = 0; value_bytes > 0 && sent < BURST_BYTES; sent += WAVE_BYTES) {
        struct op *last = nullptr;
        for (int i = 0; i < WAVE_BYTES / value_bytes; i++) {
            last = stage_send(&s, sends_to_owner ? s.a : s.b, "SET {k}%d %0*d", sent + i,
                              value_bytes, 0);
        }
        cluster_expect_outcome(s.cluster, last, RD_OK);
    }
    stage_silence(&s, s.a);
    struct op *op = stage_send(&s, s.b, "INCR {k}n");
    cluster_expect_reply(s.cluster, op, "1");
    const uint64_t took_us = op->answered_us - op->asked_us;
    stage_end(&s, "0 0", nullptr);
    return took_us;
}

static void tell_busy_master(struct cluster *model) {
    enum { SLACK_US = 200000 };
    const uint64_t idle_us = replace_after_burst(false, true, 0);
    cluster_expect_true(model, replace_after_burst(false, true, 16 << 10) < idle_us + SLACK_US,
                        "frames of short values do not delay it");
    cluster_expect_true(model, replace_after_burst(false, false, 128 << 10) < idle_us + SLACK_US,
                        "nor do larger values that come through a follower");
    cluster_expect_true(model, replace_after_burst(true, true, 16 << 10) < idle_us + SLACK_US,
                        "nor does the stored log of a strict database");
}

/* A count that is not confirmed has a cursor. */
static const struct op *count_keys(const struct stage *s, unsigned node) {
    struct op *op = cluster_ask(s->cluster, &(struct op){.kind = CLIENT_COUNT, .node = node - 1});
    cluster_expect_outcome(s->cluster, op, RD_OK);
    return op;
}

static void expect_count(const struct stage *s, uint64_t count) {
    for (unsigned node = 1; node <= NODES; node++) {
        const struct op *op = count_keys(s, node);
        expect(s, op->next_cursor == 0 && op->number == count, "each node has the right count");
    }
}

static void tell_count_lacks_rows(struct cluster *model) {
    for (int is_strict = 0; is_strict <= 1; is_strict++) {
        struct world_conf conf = is_strict ? stage_conf_strict(model) : stage_conf(model, true);
        conf.node.hinted_handoff = conf.node.read_repair = conf.node.anti_entropy = false;
        conf.node.trace = false;
        struct stage s = stage_begin(&conf);
        const uint64_t before = count_keys(&s, s.d)->number;
        cluster_cut(s.cluster, s.a, s.b);
        cluster_elapse_ms(s.cluster, 3000);
        expect_count(&s, before);
        cluster_isolate(s.cluster, s.a);
        cluster_elapse_ms(s.cluster, 3000);
        stage_ask(&s, s.b, "APPEND {k}new 1", "1");
        cluster_elapse_ms(s.cluster, 3000);
        stage_ask(&s, s.b, "APPEND {k}newer 1", "1");
        cluster_elapse_ms(s.cluster, 3000);
        cluster_heal_all(s.cluster);
        cluster_elapse_ms(s.cluster, 3000);
        const struct op *returned = count_keys(&s, s.d);
        expect(&s, returned->next_cursor != 0 || returned->number == before + 2,
               "A's return brings no wrong count");
        cluster_isolate(s.cluster, s.b);
        cluster_elapse_ms(s.cluster, 3000);
        expect(&s, count_keys(&s, s.d)->next_cursor != 0, "A does not trust its own count");
        cluster_heal_all(s.cluster);
        (void)cluster_repair(s.cluster);
        expect_count(&s, before + 2);
        stage_end(&s, "0 0", nullptr);
    }
}

/* A failover in the sharded database, where an idle log moves only when it is used. */
static void move_master(struct stage *s, unsigned from, unsigned to) {
    cluster_expect_outcome(s->cluster, fail_over(s, s->d, from, to), RD_OK);
    while (stage_stats(s, from).partitions_led > 0) {
        stage_ask(s, s->d, "INCRBY {k}y 0", "0");
    }
}

/* A client takes the value of a plain SET at C, which has a rival. The only answer to that SET
 * comes after the master has moved `moves` times, between A and B. Unless `tells_b`, B learns from
 * C alone that A's term has ended. */
static void getset_before_a_failover(struct cluster *model, unsigned moves, bool tells_b) {
    struct world_conf conf = stage_conf(model, false);
    conf.node.partitions = 1; /* so that all keys move with the master */
    conf.node.sloppy_quorum = false;
    conf.node.request_timeout_ms = 20000;
    struct stage s = stage_begin(&conf);
    cluster_lose(s.cluster, s.a, s.c, WIRE_WRITE_ANSWER, 1);
    cluster_keep(s.cluster, s.c, s.b, WIRE_WRITE, 1);
    struct op *set = stage_send(&s, s.c, "SET {k}x taken");
    cluster_elapse_ms(s.cluster, 3);
    stage_ask(&s, s.a, "GETSET {k}x next", "taken");
    stage_ask(&s, s.a, "SET {k}x rival", "OK");
    stage_ask(&s, s.a, "GETSET {k}x last", "rival");
    if (!tells_b) {
        cluster_lose_messages(s.cluster, s.a, s.b, MESSAGE_SEEN);
    }
    for (unsigned i = 0; i < moves; i++) {
        const unsigned from = i % 2 == 0 ? s.a : s.b;
        move_master(&s, from, s.a + s.b - from);
        expect(&s, !set->answered, "the SET is still open");
    }
    cluster_release(s.cluster);
    cluster_expect_reply(s.cluster, set, "OK");
    stage_end(&s, "last 0", NULL);
}

static void tell_beside_an_open_set(struct cluster *model) {
    for (unsigned moves = 0; moves <= 3; moves++) {
        getset_before_a_failover(model, moves, true);
    }
    getset_before_a_failover(model, 1, false);
}

static const struct scenario scenarios[] = {
    {"failover_under_load", "any node moves the master, and each command runs once", 0,
     tell_under_load},
    {"failover_of_an_idle_database", "it lasts until a failback or a restart", 0, tell_idle},
    {"failover_to_a_replica_that_lacks_rows", "it is refused until that one is repaired", 0,
     tell_successor_lacks_rows},
    {"successor_of_a_failover_is_lost", "the former master still counts for a majority", 0,
     tell_successor_dies},
    {"failover_beside_an_open_set", "a value that was taken is not written again", 0,
     tell_beside_an_open_set},
    {"two_failovers_at_once", "the master moves once", 0, tell_two_at_once},
    {"late_failback", "it does not undo a later failover", 0, tell_late_order},
    {"busy_master_is_replaced", "as soon as an idle one", 1, tell_busy_master},
    {"count_of_an_owner_that_lacks_rows", "DBSIZE is right, or the owner says that it may not be",
     0, tell_count_lacks_rows},
};

const struct scenario *scenario_list_failover(size_t *count) {
    *count = sizeof scenarios / sizeof *scenarios;
    return scenarios;
}
