/* Scenarios: an owner whose disk or network is slow (replication/cluster/peers/timings.h). A is the
 * owner at first. B and C have a client each, and what counts is how many commands these get done.
 */
#include <stdio.h>
#include <string.h>

#include "base/bounds.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_shown.h"
#include "sim/scenarios/stage.h"

enum {
    NODES = 5,
    CLIENTS = 2,
    PAUSE_US = 20000, /* of a client, after each reply */
    SYNC_US = 200000,
    NARROW_BYTES_PER_S = 40000,
    VALUE_BYTES = 1000
};

enum database_kind { STRICT, WHOLE, SPREAD, DATABASE_KINDS };

struct run {
    struct stage stage;
    struct world *world; /* borrowed */
    struct op *ops[CLIENTS];
    unsigned done, healthy; /* commands: all in all, and in a second without a fault */
    unsigned warnings;      /* lines of the logs that say what is slow */
    uint64_t takeovers;     /* before the fault */
};

static void expect(const struct run *run, bool holds, const char *what) {
    cluster_expect_true(run->stage.cluster, holds, what);
}

static void on_log(void *arg, uint32_t node, enum log_level level, const char *text) {
    (void)node;
    ((struct run *)arg)->warnings += level == LOG_WARNING && strstr(text, "node is slow") != NULL;
}

static void step_client(struct run *run, unsigned client) {
    struct op **op = &run->ops[client];
    if (*op != NULL) {
        if (!(*op)->answered || world_now_us(run->world) < (*op)->answered_us + PAUSE_US) {
            return;
        }
        expect(run, (*op)->err == RD_OK, "no command fails");
        run->done++;
    }
    char value[VALUE_BYTES + 1] = "";
    memset(value, 'a' + (int)(run->done % 26), VALUE_BYTES);
    *op = stage_send(&run->stage, client == 0 ? run->stage.b : run->stage.c,
                     "INCR {k}count\nSET {k}value %s", value);
}

/* Returns how many commands were done in a second. */
static unsigned serve(struct run *run, unsigned seconds) {
    const unsigned before = run->done;
    for (unsigned ms = 0; ms < seconds * 1000; ms++) {
        for (unsigned client = 0; client < CLIENTS; client++) {
            step_client(run, client);
        }
        world_elapse(run->world, 1000);
    }
    return (run->done - before) / seconds;
}

/* Ordinary databases have `appendfsync always`. */
static struct world_conf conf_of(struct cluster *model, enum database_kind kind) {
    struct world_conf conf =
        kind == STRICT ? stage_conf_strict(model) : stage_conf(model, kind == WHOLE);
    conf.node.hinted_handoff = true;
    conf.node.partitions = 64;
    conf.node.trace = false;
    conf.check_every = 0;
    return conf;
}

static void begin(struct run *run, struct world_conf conf) {
    *run = (struct run){.stage = stage_begin(&conf)};
    run->world = cluster_world(run->stage.cluster);
    world_set_hooks(run->world, &(struct world_hooks){.arg = run, .on_log = on_log});
    run->healthy = serve(run, 1);
    run->takeovers = shown_stats(run->stage.cluster).owner_takeovers;
}

static uint64_t count_takeovers(const struct run *run) {
    return shown_stats(run->stage.cluster).owner_takeovers - run->takeovers;
}

static void set_narrow(const struct run *run, unsigned node, uint64_t bytes_per_s) {
    (void)network_set_narrow(world_network(run->world), node - 1, bytes_per_s);
}

static void heal(const struct run *run) {
    for (unsigned node = 1; node <= NODES; node++) {
        world_slow_syncs(run->world, node - 1, 0);
        world_disk(run->world, node - 1)->slow_us = 0;
        const uint64_t drained_us = network_set_narrow(world_network(run->world), node - 1, 0);
        world_elapse(run->world, drained_us - least(drained_us, world_now_us(run->world)));
    }
}

/* Each command has run once. */
static void end(struct run *run) {
    char count[16];
    heal(run);
    for (unsigned client = 0; client < CLIENTS; client++) {
        cluster_expect_outcome(run->stage.cluster, run->ops[client], RD_OK);
    }
    (void)snprintf(count, sizeof count, "%u", run->done + CLIENTS);
    stage_ask(&run->stage, run->stage.b, "GET {k}count\n", count);
    stage_end(&run->stage, "0 0", NULL);
}

/* The nodes that say so of their disk and of their network; 0: none. */
static void expect_slow(const struct run *run, unsigned disk, unsigned network) {
    for (unsigned node = 1; node <= NODES; node++) {
        struct node_health health;
        node_health(world_node(run->world, node - 1), world_instant(run->world, node - 1), &health);
        expect(run, health.is_disk_slow == (node == disk), "just the slow disk is named");
        expect(run, health.is_network_slow == (node == network), "just the slow network is named");
    }
}

static void expect_replaced(struct run *run) {
    expect(run, serve(run, 2) < run->healthy / 2, "the fault holds the clients up");
    (void)serve(run, 6);
    const uint64_t takeovers = count_takeovers(run);
    expect(run, serve(run, 2) >= run->healthy * 4 / 5, "the rate is back within ten seconds");
    expect(run, serve(run, 11) >= run->healthy * 4 / 5, "and stays");
    expect(run, count_takeovers(run) == takeovers, "the new owner stays");
    expect(run, run->warnings == 1, "one line of the log has the reason");
}

/* The node recovers without any traffic. */
static void expect_return(struct run *run) {
    heal(run);
    cluster_elapse_ms(run->stage.cluster, 20000);
    expect_slow(run, 0, 0);
    expect(run, serve(run, 1) >= run->healthy * 4 / 5, "the rate is as at first");
    expect(run, stage_stats(&run->stage, run->stage.a).partitions_led > 0, "A is the owner again");
}

static void tell_slow_disk(struct cluster *model) {
    for (enum database_kind kind = STRICT; kind < DATABASE_KINDS; kind++) {
        struct run run;
        begin(&run, conf_of(model, kind));
        world_slow_syncs(run.world, run.stage.a - 1, SYNC_US);
        expect_replaced(&run);
        cluster_elapse_ms(run.stage.cluster, 15000);
        expect_slow(&run, run.stage.a, 0);
        expect_return(&run);
        end(&run);
    }
}

static void tell_narrow_link(struct cluster *model) {
    for (enum database_kind kind = STRICT; kind < DATABASE_KINDS; kind++) {
        struct run run;
        begin(&run, conf_of(model, kind));
        set_narrow(&run, run.stage.a, NARROW_BYTES_PER_S);
        expect_replaced(&run);
        expect_slow(&run, 0, run.stage.a);
        expect_return(&run);
        end(&run);
    }
}

/* Each link is restored five seconds before that of the next owner is cut down. So the former owner
 * still counts as slow. */
static void tell_links_narrow_in_turn(struct cluster *model) {
    for (enum database_kind kind = STRICT; kind < DATABASE_KINDS; kind++) {
        struct run run;
        begin(&run, conf_of(model, kind));
        const unsigned owners[] = {run.stage.a, run.stage.b};
        run.stage.b = run.stage.d; /* for its client */
        for (size_t i = 0; i < sizeof owners / sizeof *owners; i++) {
            heal(&run);
            (void)serve(&run, 5);
            set_narrow(&run, owners[i], NARROW_BYTES_PER_S);
            expect(&run, serve(&run, 2) < run.healthy / 2, "the fault holds the clients up");
            (void)serve(&run, 6);
            expect(&run, serve(&run, 2) >= run.healthy * 4 / 5, "the rate is back each time");
        }
        expect(&run, serve(&run, 10) >= run.healthy * 4 / 5, "and stays");
        expect_slow(&run, 0, owners[1]);
        expect_return(&run);
        end(&run);
    }
}

/* In the spread database the times are random. D and E have nothing to write. */
static void tell_all_disks_slow(struct cluster *model) {
    for (enum database_kind kind = STRICT; kind < DATABASE_KINDS; kind++) {
        struct run run;
        begin(&run, conf_of(model, kind));
        for (unsigned i = 0; i < NODES; i++) {
            world_slow_syncs(run.world, i, kind == SPREAD ? 0 : SYNC_US);
            world_disk(run.world, i)->slow_us = kind == SPREAD ? SYNC_US / 2 : 0;
        }
        (void)serve(&run, 30);
        expect(&run, count_takeovers(&run) == 0 && run.warnings == 0, "the owner stays");
        cluster_elapse_ms(run.stage.cluster, 20000);
        cluster_keep(run.stage.cluster, CLUSTER_ANY, CLUSTER_ANY, WIRE_TIMING, UINT32_MAX);
        cluster_elapse_ms(run.stage.cluster, 2000);
        expect(&run, cluster_release(run.stage.cluster) == 0, "idle nodes stop measuring");
        end(&run);
    }
}

/* Whichever node is the owner has the longest queue. */
static void tell_all_links_narrow(struct cluster *model) {
    struct run run;
    begin(&run, conf_of(model, WHOLE));
    for (unsigned node = 1; node <= NODES; node++) {
        set_narrow(&run, node, NARROW_BYTES_PER_S);
    }
    (void)serve(&run, 60);
    expect(&run, count_takeovers(&run) <= 1, "the ownership does not go round");
    end(&run);
}

static void tell_far_node(struct cluster *model) {
    struct run run;
    struct world_conf conf = conf_of(model, WHOLE);
    conf.network.far_us = 20000;
    begin(&run, conf);
    cluster_elapse_ms(run.stage.cluster, 100);
    network_set_region(world_network(run.world), run.stage.a - 1, 1);
    stage_restart(&run.stage, run.stage.a);
    (void)serve(&run, 20);
    expect(&run, run.warnings == 0, "a distance is no fault");
    expect(&run, stage_stats(&run.stage, run.stage.a).partitions_led > 0, "A is the owner");
    end(&run);
}

/* The slow node is needed for a majority after all, and then its successor comes back. */
static void tell_successor_dies(struct cluster *model) {
    for (enum database_kind kind = STRICT; kind < DATABASE_KINDS; kind++) {
        struct run run;
        begin(&run, conf_of(model, kind));
        const unsigned b = run.stage.b;
        run.stage.b = run.stage.d; /* for its client */
        world_slow_syncs(run.world, run.stage.a - 1, SYNC_US);
        (void)serve(&run, 7);
        cluster_crash(run.stage.cluster, b);
        expect(&run, serve(&run, 4) > 0, "commands go on");
        cluster_restart(run.stage.cluster, b);
        (void)serve(&run, 5);
        expect(&run, serve(&run, 2) >= run.healthy / 2, "A holds nobody up");
        end(&run);
    }
}

/* Its loop goes on, so it is never silent. */
static void tell_hanging_disk(struct cluster *model) {
    enum { HANG_MS = 20000 };
    for (enum database_kind kind = STRICT; kind < DATABASE_KINDS; kind++) {
        struct run run;
        begin(&run, conf_of(model, kind));
        world_slow_syncs(run.world, run.stage.a - 1, HANG_MS * UINT64_C(1000));
        (void)serve(&run, 8);
        expect(&run, serve(&run, 2) >= run.healthy * 4 / 5, "the rate is back within ten seconds");
        heal(&run);
        cluster_elapse_ms(run.stage.cluster, HANG_MS);
        end(&run);
    }
}

/* As soon as A has found its link slow, that is repaired, and the link of B becomes slow. */
static void tell_recovery_beside_a_slow_node(struct cluster *model) {
    enum { WAY_US = 75000 };
    struct run run;
    begin(&run, conf_of(model, WHOLE));
    const unsigned next = run.stage.b;
    run.stage.b = run.stage.d; /* for its client */
    set_narrow(&run, run.stage.a, NARROW_BYTES_PER_S);
    for (unsigned seconds = 0; run.warnings == 0 && seconds < 10; seconds++) {
        (void)serve(&run, 1);
    }
    expect_slow(&run, 0, run.stage.a);
    network_set_slow(world_network(run.world), next - 1, WAY_US);
    heal(&run);
    (void)serve(&run, 25);
    expect(&run, serve(&run, 2) >= run.healthy * 4 / 5, "the rate is back");
    expect_slow(&run, 0, next);
    network_set_slow(world_network(run.world), next - 1, 0);
    end(&run);
}

/* The only active client is that of the slow node, and it uses a log of B. Then B increments a key
 * of A's idle log. */
static void expect_idle_log_prompt(struct stage *s, unsigned slow) {
    enum { WAY_US = 40000 };
    char key[32];
    cluster_key_at(s->cluster, &s->b, 1, key);
    network_set_slow(world_network(cluster_world(s->cluster)), slow - 1, WAY_US);
    for (unsigned i = 0; i < 120; i++) {
        (void)cluster_command(s->cluster, slow, "INCR %s", key);
    }
    const struct op *op = cluster_command(s->cluster, s->b, "INCR {k}x");
    cluster_expect_true(s->cluster, op->answered_us - op->asked_us < WAY_US,
                        "it has not waited for the slow node");
    stage_end(s, "1 0", NULL);
}

static void tell_idle_log(struct cluster *model) {
    const struct world_conf conf = conf_of(model, SPREAD);
    struct stage s = stage_begin(&conf);
    expect_idle_log_prompt(&s, s.a);
}

/* A has lost the log, so a takeover needs both B and C to keep its id. */
static void tell_idle_log_without_owner(struct cluster *model) {
    const struct world_conf conf = conf_of(model, SPREAD);
    struct stage s = stage_begin(&conf);
    cluster_elapse_ms(s.cluster, 2000);
    stage_restart(&s, s.a);
    cluster_elapse_ms(s.cluster, 5000);
    expect_idle_log_prompt(&s, s.c);
}

/* B promises an epoch to C, which never hears of that, and goes on following A. Then only C reaches
 * A, and E asks B first. */
static void tell_stale_promise(struct cluster *model) {
    const struct world_conf conf = stage_conf(model, false);
    struct stage s = stage_begin(&conf);
    cluster_cut(s.cluster, s.a, s.b);
    cluster_cut(s.cluster, s.a, s.d);
    cluster_cut(s.cluster, s.a, s.e);
    cluster_cut(s.cluster, s.b, s.d);
    cluster_elapse_ms(s.cluster, 3000);
    cluster_lose_messages(s.cluster, s.c, s.a, MESSAGE_PREPARE);
    cluster_lose_messages(s.cluster, s.b, s.c, MESSAGE_PROMISE);
    (void)stage_send(&s, s.d, "GET {k}y\n");
    cluster_elapse_ms(s.cluster, 2000);
    (void)cluster_release(s.cluster);
    stage_ask(&s, s.a, "SET {k}y 0\n", "OK");
    struct op *op = stage_send(&s, s.e, "INCR {k}x");
    while (!op->answered) {
        stage_ask(&s, s.a, "SET {k}y 0\n", "OK");
    }
    cluster_expect_reply(s.cluster, op, "1");
    stage_end(&s, "1 0", NULL);
}

static const struct scenario scenarios[] = {
    {"owner_has_a_slow_disk", "another node owns until it has recovered", 0, tell_slow_disk},
    {"owner_has_a_narrow_link", "likewise", 0, tell_narrow_link},
    {"links_are_narrow_in_turn", "the next owner gives up too, and the first one recovers", 0,
     tell_links_narrow_in_turn},
    {"recovery_beside_a_slow_node", "a peer that is slow with all keeps no other node slow", 0,
     tell_recovery_beside_a_slow_node},
    {"owner_has_a_hanging_disk", "another node answers its open commands", 0, tell_hanging_disk},
    {"all_disks_are_slow", "the owner stays", 0, tell_all_disks_slow},
    {"all_links_are_narrow", "the owner changes once at most", 0, tell_all_links_narrow},
    {"far_node_is_not_slow", "one node far from the others keeps its partitions", 0, tell_far_node},
    {"slow_node_is_needed", "it counts for a majority when its successor dies", 0,
     tell_successor_dies},
    {"idle_log_leaves_a_slow_owner", "its first command finds another", 0, tell_idle_log},
    {"idle_log_needs_a_slow_follower", "it is taken over before its first command", 0,
     tell_idle_log_without_owner},
    {"candidate_with_a_stale_promise", "it sends its requesters to a replica that hears the owner",
     0, tell_stale_promise},
};

const struct scenario *scenario_list_slow_nodes(size_t *count) {
    *count = sizeof scenarios / sizeof *scenarios;
    return scenarios;
}
