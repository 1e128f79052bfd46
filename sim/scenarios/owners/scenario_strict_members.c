/* Scenarios: the votes of a strict database while nodes join, leave and lose their disks. The nodes
 * are called as in stage.h where there is a stage. cluster_stop checks that all replies have one
 * order. */
#include "sim/cluster_strict.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_places.h"
#include "sim/scenarios/stage.h"

#define APPEND_BOTH "APPEND {k}x a\nAPPEND {k}y a"
#define GET_BOTH "GET {k}x\nGET {k}y"

enum { MOST_HOMES = 5, PATIENCE_MS = 60000 };

static struct world_conf conf_for(struct cluster *model, uint32_t n) {
    struct world_conf conf = stage_conf_strict(model);
    conf.node.n = n;
    conf.node.r = conf.node.w = n / 2 + 1;
    return conf;
}

static struct stage begin(struct cluster *model) {
    const struct world_conf conf = conf_for(model, 3);
    return stage_begin(&conf);
}

/* As the first running node sees it. */
static bool is_home(struct cluster *c, unsigned node) {
    unsigned homes[MOST_HOMES];
    for (size_t i = cluster_homes(c, "{k}x", homes, MOST_HOMES); i > 0; i--)
        if (homes[i - 1] == node)
            return true;
    return false;
}

static void await_home(struct cluster *c, unsigned node, bool is_wanted) {
    for (unsigned ms = 0; is_home(c, node) != is_wanted; ms += 100) {
        cluster_expect_true(c, ms < PATIENCE_MS, "the place changes hands");
        cluster_elapse_ms(c, 100);
    }
}

/* A transaction is acknowledged, and A dies. Then it is only in the log of B, where it stays until
 * cluster_release, as nobody can take over. */
static void leave_in_log_of_b(struct stage *s) {
    cluster_lose_writes(s->cluster, s->a, s->c);
    cluster_lose_messages(s->cluster, s->a, s->b, MESSAGE_POLL);
    cluster_lose_messages(s->cluster, CLUSTER_ANY, CLUSTER_ANY, MESSAGE_PREPARE);
    stage_ask(s, s->a, APPEND_BOTH, "2 2");
    cluster_crash(s->cluster, s->a);
    cluster_elapse_ms(s->cluster, 10);
    cluster_expect_stored(s->cluster, s->b, "{k}x", "{0}");
}

/* The same, but A is back. Then A and B leave at once, and are switched off. */
static void end_with_both_gone(struct stage *s) {
    leave_in_log_of_b(s);
    (void)cluster_release(s->cluster);
    cluster_lose_messages(s->cluster, CLUSTER_ANY, CLUSTER_ANY, MESSAGE_PREPARE);
    cluster_form(s->cluster);
    places_leave(s->cluster, s->a);
    places_leave(s->cluster, s->b);
    await_home(s->cluster, s->a, false);
    await_home(s->cluster, s->b, false);
    cluster_elapse_ms(s->cluster, 1000);
    cluster_crash(s->cluster, s->a);
    cluster_crash(s->cluster, s->b);
    (void)cluster_release(s->cluster);
    cluster_elapse_ms(s->cluster, 1000);
    stage_ask(s, s->c, GET_BOTH, "0a 0a");
    cluster_stop(&s->cluster);
}

/* ---- places that change hands ---------------------------------------------------------------- */

/* B has passed its vote on, and is slow to hear that it has arrived. A asks it for a write that C
 * does not get, and dies. */
static void tell_giver_and_taker_both_count(struct cluster *model) {
    struct stage s = begin(model);
    cluster_keep_messages(s.cluster, CLUSTER_ANY, s.b, MESSAGE_GIVEN);
    places_leave(s.cluster, s.b);
    cluster_await_message(s.cluster, CLUSTER_ANY, MESSAGE_GIVEN);
    cluster_lose_writes(s.cluster, s.a, s.c);
    cluster_lose_messages(s.cluster, s.a, s.b, MESSAGE_POLL);
    struct op *op = cluster_await(s.cluster, stage_send(&s, s.a, APPEND_BOTH));
    cluster_expect_true(s.cluster, op->err != RD_OK, "A and B are no majority");
    cluster_crash(s.cluster, s.a);
    (void)cluster_release(s.cluster);
    await_home(s.cluster, s.b, false);
    stage_ask(&s, s.c, GET_BOTH, "0 0");
    stage_end(&s, "0 0", NULL);
}

static void tell_log_stays_behind(struct cluster *model) {
    struct stage s = begin(model);
    leave_in_log_of_b(&s);
    places_leave(s.cluster, s.b);
    await_home(s.cluster, s.b, false);
    cluster_elapse_ms(s.cluster, 1000);
    cluster_crash(s.cluster, s.b);
    (void)cluster_release(s.cluster);
    cluster_elapse_ms(s.cluster, 1000);
    stage_ask(&s, s.c, GET_BOTH, "0a 0a");
    stage_end(&s, "0a 0a", NULL);
}

static void tell_two_places_move(struct cluster *model) {
    struct stage s = begin(model);
    end_with_both_gone(&s);
}

/* There are only three members, so nobody takes these places. */
static void tell_two_places_end(struct cluster *model) {
    struct world_conf conf = conf_for(model, 3);
    unsigned homes[3];
    conf.nodes = 3;
    struct cluster *c = cluster_start_strict(&conf);
    (void)cluster_homes(c, "{k}x", homes, 3);
    struct stage s = {.cluster = c, .a = homes[0], .b = homes[1], .c = homes[2]};
    stage_ask(&s, s.a, "APPEND {k}x 0\nAPPEND {k}y 0", "1 1");
    cluster_elapse_ms(c, 100);
    end_with_both_gone(&s);
}

/* ---- lost disks ------------------------------------------------------------------------------ */

/* A comes back with an empty disk, and B's vote does not reach it. */
static void tell_rebuilt_from_one(struct cluster *model) {
    struct stage s = begin(model);
    leave_in_log_of_b(&s);
    cluster_lose_messages(s.cluster, s.b, s.a, MESSAGE_VOTE);
    cluster_wipe(s.cluster, s.a);
    cluster_restart(s.cluster, s.a);
    places_await(s.cluster, s.a, MEMBER_MEMBER);
    cluster_crash(s.cluster, s.b);
    (void)cluster_release(s.cluster);
    cluster_elapse_ms(s.cluster, 2000);
    const struct op *read = cluster_await(s.cluster, stage_send(&s, s.c, GET_BOTH));
    cluster_expect_true(s.cluster, read->err != RD_OK, "A and C are no majority");
    stage_end(&s, "0a 0a", NULL);
}

/* A is removed. Who gets its place must have B's log before it makes a majority with C. */
static void tell_place_of_a_removed_member(struct cluster *model) {
    struct stage s = begin(model);
    const struct node_id dead = node_self(world_node(cluster_world(s.cluster), s.a - 1));
    leave_in_log_of_b(&s);
    cluster_elapse_ms(s.cluster, 10000);
    places_remove(s.cluster, s.c, &dead, false);
    cluster_await_votes(s.cluster, 0);
    cluster_elapse_ms(s.cluster, 10000);
    cluster_crash(s.cluster, s.b);
    (void)cluster_release(s.cluster);
    stage_ask(&s, s.c, GET_BOTH, "0a 0a");
    cluster_stop(&s.cluster);
}

/* With N=5, C's promise reaches the candidate B only when C has lost its disk and has a vote again.
 * With D's it would make a majority, beside that of A, C and E. */
static void tell_promise_of_a_lost_disk(struct cluster *model) {
    struct world_conf conf = conf_for(model, 5);
    conf.node.request_timeout_ms = 20000;
    conf.answer_us = 1000 * (uint64_t)PATIENCE_MS;
    struct stage s = stage_begin(&conf);
    cluster_keep_messages(s.cluster, CLUSTER_ANY, s.b, MESSAGE_PROMISE);
    stage_restart(&s, s.a);
    struct op *op = stage_send(&s, s.b, APPEND_BOTH);
    cluster_await_message(s.cluster, s.c, MESSAGE_PROMISE);
    cluster_crash(s.cluster, s.c);
    cluster_wipe(s.cluster, s.c);
    cluster_restart(s.cluster, s.c);
    places_await(s.cluster, s.c, MEMBER_MEMBER);
    cluster_await_votes(s.cluster, 0);
    stage_ask(&s, s.c, "INCR {k}id", "1");
    cluster_expect_true(s.cluster, cluster_release(s.cluster) > 0, "promises come late");
    cluster_expect_reply(s.cluster, op, "2 2");
    stage_ask(&s, s.b, "INCR {k}id", "2");
    stage_end(&s, "0a 0a", NULL);
}

/* ---- under load ------------------------------------------------------------------------------ */

/* The first `count` machines are members. */
static struct cluster *begin_with_members(const struct world_conf *conf, unsigned count) {
    struct cluster *c = places_begin_with(conf, count);
    cluster_expect_reply(c, cluster_send_later(c, 1, &(struct op){.database = 15}, "SET k v"),
                         "OK");
    cluster_await_votes(c, 0);
    cluster_expect_reply(c, cluster_command_later(c, 1, "INCR {k}id"), "1");
    return c;
}

/* Draws ids through `node` for so long. Each must be answered. */
static void draw_ids(struct cluster *c, unsigned node, uint64_t for_ms) {
    const uint64_t until_us = world_now_us(cluster_world(c)) + for_ms * 1000;
    while (world_now_us(cluster_world(c)) < until_us) {
        (void)cluster_command(c, node, "INCR {k}id\nRPUSH {k}jobs j");
        cluster_elapse_ms(c, 50);
    }
}

static void tell_grows_and_shrinks(struct cluster *model) {
    struct world_conf conf = conf_for(model, 3);
    conf.nodes = 3;
    struct cluster *c = begin_with_members(&conf, 1);
    for (unsigned node = 2; node <= 3; node++) {
        cluster_restart(c, node);
        for (unsigned ms = 0; !places_all_say(c, node, MEMBER_MEMBER); ms += 100) {
            cluster_expect_true(c, ms < PATIENCE_MS, "the node joins");
            draw_ids(c, 1, 100);
        }
        draw_ids(c, node, 500);
    }
    for (unsigned node = 1; node <= 2; node++) {
        places_leave(c, node);
        for (unsigned ms = 0; !places_all_say(c, node, MEMBER_REMOVED); ms += 100) {
            cluster_expect_true(c, ms < PATIENCE_MS, "the node leaves");
            draw_ids(c, 3, 100);
        }
        cluster_crash(c, node);
        draw_ids(c, 3, 500);
    }
    cluster_stop(&c);
}

/* n2 is the second of two voters, has no vote yet, and is told to leave. If it did, n1 would be no
 * majority for a roster without it. */
static void tell_place_waits_for_its_vote(struct cluster *model) {
    struct world_conf conf = conf_for(model, 3);
    conf.nodes = 2;
    struct cluster *c = begin_with_members(&conf, 1);
    cluster_lose_messages(c, CLUSTER_ANY, 2, MESSAGE_VOTE);
    cluster_restart(c, 2);
    places_await(c, 2, MEMBER_MEMBER);
    places_leave(c, 2);
    cluster_elapse_ms(c, 5000);
    cluster_expect_true(c, is_home(c, 2), "the place stays");
    (void)cluster_release(c);
    places_await(c, 2, MEMBER_REMOVED);
    cluster_crash(c, 2);
    cluster_expect_reply(c, cluster_command_later(c, 1, "INCR {k}id"), "2");
    cluster_stop(&c);
}

/* A node joins a cluster of N members, or the owner leaves one with a member more. Ids are drawn
 * until the owner, `*giver`, sends its vote. NULL: with this seed it keeps its place. */
static struct cluster *run_to_closing(const struct world_conf *conf, bool joins, unsigned *giver) {
    struct cluster *c = begin_with_members(conf, conf->nodes - joins);
    (void)cluster_homes(c, "{k}x", giver, 1);
    if (joins)
        cluster_restart(c, conf->nodes);
    else
        places_leave(c, *giver);
    for (unsigned ms = 0; ms < 3000; ms += 20) {
        (void)cluster_command_later(c, *giver, "INCR {k}id");
        if (cluster_run_to_message(c, *giver, MESSAGE_GIVE, 20))
            return c;
    }
    cluster_stop(&c);
    return NULL;
}

/* The giver loses power, alone or with all others. The place moves all the same. */
static void end_interrupted(struct cluster *c, unsigned giver, bool is_alone) {
    const unsigned nodes = world_nodes(cluster_world(c)), other = 1 + giver % nodes;
    for (unsigned node = 1; node <= nodes; node++) {
        if (node == giver || !is_alone) {
            cluster_crash_losing_unsynced(c, node);
            cluster_restart(c, node);
        }
    }
    for (unsigned ms = 0; ms < 10000; ms += 500) {
        (void)cluster_command_later(c, other, "INCR {k}id");
        cluster_elapse_ms(c, 500);
    }
    cluster_crash(c, giver);
    await_home(c, giver, false);
    (void)cluster_command(c, other, "INCR {k}id");
    cluster_stop(&c);
}

/* At each step: the vote is on its way, being synced, confirmed; the place is given, that is
 * stored, and told. */
static void interrupt_closing(struct cluster *model, uint32_t n, bool joins) {
    static const uint64_t delays_ms[] = {0, 2, 5, 50, 51, 53, 110};
    struct world_conf conf = conf_for(model, n);
    conf.nodes = n + 1;
    for (size_t i = 0; i < 2 * sizeof delays_ms / sizeof *delays_ms; i++) {
        struct cluster *c;
        unsigned giver;
        while ((c = run_to_closing(&conf, joins, &giver)) == NULL)
            conf.seed++;
        cluster_elapse_ms(c, delays_ms[i / 2]);
        end_interrupted(c, giver, i % 2 == 0);
    }
}

static void tell_join_is_interrupted(struct cluster *model) {
    interrupt_closing(model, 1, true);
    interrupt_closing(model, 3, true);
}

static void tell_leave_is_interrupted(struct cluster *model) {
    interrupt_closing(model, 1, false);
    interrupt_closing(model, 3, false);
}

static const struct scenario scenarios[] = {
    {"giver_and_taker_both_count", "a place has one voter at a time", 0,
     tell_giver_and_taker_both_count},
    {"log_stays_behind", "a place moves with its log", 0, tell_log_stays_behind},
    {"two_votes_move_at_once", "so do two places that are a majority", 0, tell_two_places_move},
    {"two_votes_end_at_once", "the last member has the logs of those that have left", 0,
     tell_two_places_end},
    {"vote_of_a_removed_member", "who gets the place of a removed member gets the newest log", 0,
     tell_place_of_a_removed_member},
    {"rebuilt_from_one", "an empty disk votes only when it has heard all other replicas", 0,
     tell_rebuilt_from_one},
    {"promise_of_a_lost_disk", "a late promise of a disk that is gone makes no owner", 0,
     tell_promise_of_a_lost_disk},
    {"strict_cluster_grows_and_shrinks", "from one node to three and back, no command fails", 0,
     tell_grows_and_shrinks},
    {"place_waits_for_its_vote", "a replica without a vote gives its place to nobody", 0,
     tell_place_waits_for_its_vote},
    {"strict_join_is_interrupted", "no write is lost at any step of passing a vote to a new node",
     0, tell_join_is_interrupted},
    {"strict_leave_is_interrupted", "nor of passing it on from a node that leaves", 0,
     tell_leave_is_interrupted},
};

const struct scenario *scenario_list_strict_members(size_t *count) {
    *count = sizeof scenarios / sizeof *scenarios;
    return scenarios;
}
