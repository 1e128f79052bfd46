/* Scenarios: no second majority of a strict database comes about, whoever joins, is replaced or is
 * removed behind a partition, and the one majority is not lost. cluster_stop checks that all
 * replies have one order. */
#include "sim/cluster_strict.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_places.h"
#include "sim/scenarios/stage.h"
#include "sim/world/votes.h"

#define DRAW "INCR {k}id"

enum { NOTICE_MS = 12000 }; /* by then the nodes take those for down that are out of reach */

static struct node_id id_of(struct cluster *c, unsigned node) {
    return node_self(world_node(cluster_world(c), node - 1));
}

/* The first `count` machines are members. */
static struct cluster *begin(const struct world_conf *conf, unsigned count) {
    struct cluster *c = places_begin_with(conf, count);
    cluster_expect_reply(c, cluster_send_later(c, 1, &(struct op){.database = 15}, "SET k v"),
                         "OK");
    cluster_await_votes(c, 0);
    cluster_expect_reply(c, cluster_command_later(c, 1, DRAW), "1");
    return c;
}

static bool draws(struct cluster *c, unsigned node) {
    return cluster_await(c, cluster_command_later(c, node, DRAW))->err == RD_OK;
}

static void cut_pairs(struct cluster *c, unsigned a, unsigned b, unsigned x, unsigned y) {
    cluster_heal_all(c);
    cluster_cut(c, a, x);
    cluster_cut(c, a, y);
    cluster_cut(c, b, x);
    cluster_cut(c, b, y);
}

static void restart_empty(struct cluster *c, unsigned node) {
    cluster_crash(c, node);
    cluster_wipe(c, node);
    cluster_restart(c, node);
}

/* ---- a place moves behind a partition -------------------------------------------------------- */

/* n4 joins in the zone of n1, which is cut off as n1 passes its vote on. n1 is rebuilt from n2 and
 * n3, which have not heard of that. */
static struct cluster *move_behind_a_partition(struct world_conf conf) {
    struct cluster *c;
    conf.nodes = 4;
    conf.zones = 3;
    conf.node.sloppy_quorum = false;
    for (;; conf.seed++) {
        c = begin(&conf, 3);
        cluster_restart(c, 4);
        if (cluster_run_to_message(c, 1, MESSAGE_GIVE, 5000))
            break;
        cluster_stop(&c);
    }
    cut_pairs(c, 1, 4, 2, 3);
    cluster_elapse_ms(c, NOTICE_MS);
    cluster_heal_all(c);
    cluster_isolate(c, 4);
    restart_empty(c, 1);
    cluster_elapse_ms(c, NOTICE_MS);
    cluster_expect_reply(c, cluster_command_later(c, 3, DRAW), "2");
    return c;
}

static void end_moved(struct cluster *c) {
    cluster_heal_all(c);
    cluster_elapse_ms(c, NOTICE_MS);
    cluster_await_votes(c, 0);
    cluster_crash(c, 3);
    cluster_elapse_ms(c, 2000);
    cluster_expect_true(c, draws(c, 4), "n2 and n4 are a majority in the end");
    cluster_stop(&c);
}

/* Then {n2, n4} are cut from {n1, n3}. */
static void tell_two_voters_for_one_place(struct cluster *model) {
    struct cluster *c = move_behind_a_partition(stage_conf_strict(model));
    cut_pairs(c, 1, 3, 2, 4);
    cluster_elapse_ms(c, NOTICE_MS);
    const bool at_n3 = draws(c, 3);
    cluster_expect_true(c, !draws(c, 2) || !at_n3, "one side serves at most");
    end_moved(c);
}

/* The same in an ordinary database of that partition. */
static void tell_two_holders_for_one_place(struct cluster *model) {
    struct world_conf conf = stage_conf_strict(model);
    conf.node.partitions = 1;
    struct cluster *c = move_behind_a_partition(conf);
    const struct op ordinary = {.database = 15};
    cut_pairs(c, 1, 3, 2, 4);
    cluster_elapse_ms(c, NOTICE_MS);
    const struct op *write = cluster_await(c, cluster_send_later(c, 3, &ordinary, "SET k new"));
    const struct op *read = cluster_await(c, cluster_send_later(c, 2, &ordinary, "GET k"));
    cluster_expect_true(c, write->err != RD_OK || read->err != RD_OK, "two quorums overlap");
    end_moved(c);
}

/* n1 is told to leave when it is cut off with its taker. The others would not know whom to ask. */
static void tell_leaver_behind_a_partition(struct cluster *model) {
    struct world_conf conf = stage_conf(model, true);
    conf.nodes = 4;
    conf.node.partitions = 1;
    struct cluster *c = places_begin_with(&conf, 4);
    unsigned homes[3];
    cluster_set(c, 1, "k", "v");
    (void)cluster_homes(c, "k", homes, 3);
    const unsigned taker = 1 + 2 + 3 + 4 - homes[0] - homes[1] - homes[2];
    cut_pairs(c, homes[0], taker, homes[1], homes[2]);
    places_leave(c, homes[0]);
    cluster_elapse_ms(c, NOTICE_MS);
    cluster_expect_true(c, places_held(c, taker, taker) == 0, "the place waits");
    cluster_heal_all(c);
    places_await(c, homes[0], MEMBER_REMOVED);
    cluster_expect(c, taker, "k", "v");
    cluster_stop(&c);
}

/* ---- empty nodes ----------------------------------------------------------------------------- */

static void tell_second_cluster(struct cluster *model) {
    const struct world_conf conf = stage_conf_strict(model);
    struct stage s = stage_begin(&conf);
    const struct node_id lost[] = {id_of(s.cluster, s.d), id_of(s.cluster, s.e)};
    stage_ask(&s, s.d, DRAW, "1");
    cut_pairs(s.cluster, s.d, s.e, s.a, s.b);
    cluster_cut(s.cluster, s.d, s.c);
    cluster_cut(s.cluster, s.e, s.c);
    restart_empty(s.cluster, s.d);
    restart_empty(s.cluster, s.e);
    cluster_elapse_ms(s.cluster, NOTICE_MS);
    cluster_expect_outcome(s.cluster, stage_send(&s, s.d, DRAW), RD_ECLUSTERDOWN);
    cluster_heal_all(s.cluster);
    for (size_t i = 0; i < 2; i++) /* other partitions have lost two replicas */
        places_remove(s.cluster, s.a, &lost[i], true);
    places_await(s.cluster, s.d, MEMBER_MEMBER);
    places_await(s.cluster, s.e, MEMBER_MEMBER);
    stage_ask(&s, s.e, DRAW, "2");
    stage_end(&s, "0 0", NULL);
}

/* n1 and n2 have met n3 before the partition, and take it for a third founder. The three others,
 * which these two have never heard of, found a cluster without them. */
static void tell_founders_are_a_majority_of_the_seeds(struct cluster *model) {
    const struct world_conf conf = stage_conf_strict(model);
    struct cluster *c = cluster_make(&conf);
    for (unsigned node = 1; node <= 3; node++)
        cluster_restart(c, node);
    cluster_elapse_ms(c, NOTICE_MS);
    cut_pairs(c, 1, 2, 4, 5);
    cluster_cut(c, 1, 3);
    cluster_cut(c, 2, 3);
    cluster_restart(c, 4);
    cluster_restart(c, 5);
    cluster_elapse_ms(c, NOTICE_MS);
    const struct op ordinary = {.database = 15};
    const struct op *write = cluster_await(c, cluster_send_later(c, 1, &ordinary, "SET k one"));
    cluster_expect_true(c, write->err != RD_OK, "two of five seeds found no cluster");
    cluster_expect_reply(c, cluster_send_later(c, 4, &ordinary, "SET k two"), "OK");
    cluster_heal_all(c);
    cluster_elapse_ms(c, NOTICE_MS);
    cluster_expect_reply(c, cluster_send_later(c, 1, &ordinary, "GET k"), "two");
    cluster_stop(&c);
}

/* ---- removals -------------------------------------------------------------------------------- */

static void tell_two_members_remove_each_other(struct cluster *model) {
    struct world_conf conf = stage_conf_strict(model);
    conf.nodes = 2;
    struct cluster *c = begin(&conf, 2);
    const struct node_id one = id_of(c, 1), two = id_of(c, 2);
    cluster_cut(c, 1, 2);
    cluster_elapse_ms(c, NOTICE_MS);
    cluster_expect_outcome(c, places_remove_later(c, 1, &two, false), RD_EREFUSED);
    cluster_expect_outcome(c, places_remove_later(c, 2, &one, false), RD_EREFUSED);
    cluster_crash(c, 2);
    places_remove(c, 1, &two, true);
    cluster_elapse_ms(c, 2000);
    cluster_expect_reply(c, cluster_command_later(c, 1, DRAW), "2");
    cluster_stop(&c);
}

/* C was rebuilt, and has no vote yet. So A is one of the last two voters. */
static void tell_removal_counts_votes(struct cluster *model) {
    const struct world_conf conf = stage_conf_strict(model);
    struct stage s = stage_begin(&conf);
    const struct node_id dead = id_of(s.cluster, s.a);
    cluster_lose_messages(s.cluster, s.a, s.c, MESSAGE_VOTE);
    restart_empty(s.cluster, s.c);
    cluster_elapse_ms(s.cluster, NOTICE_MS);
    cluster_crash(s.cluster, s.a);
    cluster_elapse_ms(s.cluster, NOTICE_MS);
    cluster_expect_outcome(s.cluster, places_remove_later(s.cluster, s.d, &dead, false),
                           RD_EREFUSED);
    struct node_health health;
    node_health(world_node(cluster_world(s.cluster), s.d - 1),
                world_instant(cluster_world(s.cluster), s.d - 1), &health);
    cluster_expect_true(s.cluster, health.strict_failing.count == 1, "D reports the database");
    cluster_expect_true(s.cluster, health.readiness.err == RD_OK, "and is ready for the others");
    stage_end(&s, "0 0", NULL);
}

/* ---- the database serves again --------------------------------------------------------------- */

static void expect_place_gone(struct stage *s, unsigned node, uint32_t database) {
    const struct world *world = cluster_world(s->cluster);
    for (unsigned waited = 0; (votes_homes(world, database) >> (node - 1) & 1) != 0; waited++) {
        cluster_expect_true(s->cluster, waited < 60, "the place moves within a minute");
        cluster_elapse_ms(s->cluster, 1000);
    }
}

/* B is dead, and A is to leave. */
static struct stage begin_leaving(struct world_conf conf, struct node_id *dead) {
    conf.node.partitions = 1;
    struct stage s = stage_begin(&conf);
    *dead = id_of(s.cluster, s.b);
    cluster_crash(s.cluster, s.b);
    cluster_elapse_ms(s.cluster, NOTICE_MS);
    return s;
}

/* B is removed as A is permitted to move. A promises C's ballot, and does not hear the proposal,
 * which has A and no move. */
static void tell_ballot_before_a_move(struct cluster *model) {
    for (unsigned answers = 1; answers <= 3; answers++) {
        struct node_id dead;
        struct stage s = begin_leaving(stage_conf_strict(model), &dead);
        places_leave(s.cluster, s.a);
        cluster_await_message(s.cluster, s.a, MESSAGE_ELECTOR);
        cluster_lose(s.cluster, s.c, s.a, WIRE_TRANSFER, UINT32_MAX); /* so A cannot close yet */
        cluster_lose_messages(s.cluster, s.a, CLUSTER_ANY, MESSAGE_BALLOT);
        places_remove(s.cluster, s.c, &dead, true);
        for (unsigned i = 0; i < answers; i++)
            (void)cluster_run_to_message(s.cluster, s.a, MESSAGE_ELECTOR, 2000);
        (void)cluster_release(s.cluster);
        cluster_lose_messages(s.cluster, CLUSTER_ANY, CLUSTER_ANY, MESSAGE_BALLOT);
        cluster_elapse_ms(s.cluster, 2000);
        (void)cluster_release(s.cluster);
        expect_place_gone(&s, s.a, 0);
        cluster_elapse_ms(s.cluster, NOTICE_MS);
        cluster_expect_true(s.cluster, draws(s.cluster, s.c), "the database serves");
        cluster_stop(&s.cluster);
    }
}

/* The taker finds a row damaged when it has all. A keeps its vote until the taker can use it. */
static void tell_taker_has_lost_a_row(struct cluster *model) {
    struct world_conf conf = stage_conf_strict(model);
    struct node_id dead;
    struct place_move move = {0};
    conf.memory = conf.resident = false;
    struct stage s = begin_leaving(conf, &dead);
    cluster_lose_messages(s.cluster, s.a, CLUSTER_ANY, MESSAGE_BALLOT);
    places_leave(s.cluster, s.a);
    cluster_await_message(s.cluster, s.a, MESSAGE_BALLOT);
    cluster_expect_true(s.cluster, votes_find_move(cluster_world(s.cluster), 0, &move),
                        "the place is on its way");
    cluster_damage(s.cluster, move.taker + 1, "{k}x");
    stage_ask(&s, s.c, "APPEND {k}x a", "2");
    cluster_elapse_ms(s.cluster, 500);
    (void)cluster_release(s.cluster);
    expect_place_gone(&s, s.a, 0);
    stage_ask(&s, s.c, "GET {k}x", "0a");
    cluster_stop(&s.cluster);
}

/* C dies for good when the first roster is elected, and nobody has a vote yet. */
static void tell_first_roster_loses_a_voter(struct cluster *model) {
    struct world_conf conf = stage_conf(model, true);
    conf.node.partitions = 1;
    struct stage s = stage_begin(&conf);
    const struct node_id dead = id_of(s.cluster, s.c);
    cluster_lose_messages(s.cluster, CLUSTER_ANY, CLUSTER_ANY, MESSAGE_RECOVER);
    (void)cluster_make_strict_later(s.cluster, s.d, 2);
    cluster_elapse_ms(s.cluster, 3000);
    cluster_crash(s.cluster, s.c);
    cluster_elapse_ms(s.cluster, NOTICE_MS);
    (void)cluster_release(s.cluster);
    places_remove(s.cluster, s.a, &dead, false);
    cluster_await_votes(s.cluster, 2);
    cluster_stop(&s.cluster);
}

/* A and B leave together, and each needs the rosters of two databases. */
static void tell_two_moves_of_two_databases(struct cluster *model) {
    struct world_conf conf = stage_conf_strict(model);
    conf.node.partitions = 1;
    (void)database_set_add(&conf.node.strict_databases, 1);
    for (unsigned round = 0; round < 12; round++, conf.seed++) {
        struct stage s = stage_begin(&conf);
        cluster_await_votes(s.cluster, 1);
        cluster_lose_messages(s.cluster, CLUSTER_ANY, CLUSTER_ANY, MESSAGE_BALLOT);
        places_leave(s.cluster, s.a);
        places_leave(s.cluster, s.b);
        cluster_elapse_ms(s.cluster, 2000);
        (void)cluster_release(s.cluster);
        expect_place_gone(&s, s.a, 0);
        expect_place_gone(&s, s.b, 0);
        cluster_stop(&s.cluster);
    }
}

static const struct scenario scenarios[] = {
    {"two_voters_for_one_place", "a vote that moved behind a partition counts beside no other", 0,
     tell_two_voters_for_one_place},
    {"two_holders_for_one_place", "nor does a place that moved there count twice in a quorum", 0,
     tell_two_holders_for_one_place},
    {"leaver_behind_a_partition", "a place moves only when other replicas know that it may", 0,
     tell_leaver_behind_a_partition},
    {"second_cluster", "two empty nodes of five found no cluster behind a partition", 0,
     tell_second_cluster},
    {"founders_are_a_majority_of_the_seeds", "a seed that was met, and is out of reach, is none", 0,
     tell_founders_are_a_majority_of_the_seeds},
    {"two_members_remove_each_other", "of two voters neither removes the other without FORCE", 0,
     tell_two_members_remove_each_other},
    {"removal_counts_votes", "a replica without a vote makes no majority for a removal", 0,
     tell_removal_counts_votes},
    {"ballot_before_a_move", "no roster from before a move is elected after it", 0,
     tell_ballot_before_a_move},
    {"taker_has_lost_a_row", "a vote goes to no taker that cannot use it", 0,
     tell_taker_has_lost_a_row},
    {"first_roster_loses_a_voter", "the first voters can elect others before they have votes", 0,
     tell_first_roster_loses_a_voter},
    {"two_moves_of_two_databases", "two givers do not wait for each other's permits", 0,
     tell_two_moves_of_two_databases},
};

const struct scenario *scenario_list_strict_voters(size_t *count) {
    *count = sizeof scenarios / sizeof *scenarios;
    return scenarios;
}
