/* Scenarios: what the rounds of --leases find, for the planted bugs of read leases
 * (replication/owner/leases/read_lease.h). A frame takes 1 ms. */
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/stage.h"

#define GLANCE "GET {k}x" /* answered between two steps, under a lease */
#define READ "GET {k}x\n" /* a transaction, answered in a step */
#define WAY_US 1000

static struct stage begin(struct cluster *model) {
    struct world_conf conf = stage_conf(model, true);
    conf.node.anti_entropy = conf.node.read_repair = false;
    conf.node.holds_read_leases = true;
    return stage_begin(&conf);
}

/* Reads at `node` until it has just got a lease. */
static void take_lease(struct stage *s, unsigned node) {
    bool is_local = false;
    cluster_elapse_ms(s->cluster, 1100); /* earlier ones have ended */
    for (unsigned i = 0; i < 10 && !is_local; i++) {
        const struct op *read = cluster_await(s->cluster, stage_send(s, node, READ));
        is_local = read->answered_us - read->asked_us < WAY_US;
    }
    cluster_expect_true(s->cluster, is_local, "a read takes no round trip");
}

/* C stands still until a write has been answered without it. A read is the first that it finds. */
static void pause_holder(struct stage *s, bool stops_monotonic_clock, const char *command) {
    struct world *world = cluster_world(s->cluster);
    take_lease(s, s->c);
    const uint64_t paused_us = world_now_us(world);
    world_pause(world, s->c - 1);
    cluster_hold(s->cluster, s->a, s->c);
    cluster_elapse_ms(s->cluster, 2);
    stage_ask(s, s->a, "APPEND {k}x a", "2");
    if (stops_monotonic_clock)
        clock_miss(world_clock(world, s->c - 1), world_now_us(world) - paused_us);
    struct op *read = stage_send(s, s->c, "%s", command);
    world_resume(world, s->c - 1);
    cluster_elapse_ms(s->cluster, 1);
    network_set_path(world_network(world), s->a - 1, s->c - 1, PATH_OPEN, world_now_us(world));
    cluster_expect_reply(s->cluster, read, "0a");
}

static void tell_pause(struct cluster *model) {
    struct stage s = begin(model);
    pause_holder(&s, false, GLANCE);
    stage_end(&s, "0a 0", NULL);
}

/* C's time is the median of the clocks, which it follows by its monotonic one. */
static void tell_wrong_clock(struct cluster *model) {
    struct stage s = begin(model);
    cluster_skew_ms(s.cluster, s.c, -60000);
    cluster_elapse_ms(s.cluster, 10000);
    pause_holder(&s, true, READ);
    stage_end(&s, "0a 0", NULL);
}

/* The APPEND stands for a BLMOVE that a push has woken. */
static void tell_sent_write(struct cluster *model) {
    struct stage s = begin(model);
    take_lease(&s, s.c);
    struct op *write = stage_send(&s, s.c, "APPEND {k}x a");
    world_elapse(cluster_world(s.cluster), WAY_US / 2);
    stage_ask(&s, s.c, READ, "0a");
    cluster_expect_reply(s.cluster, write, "2");
    stage_end(&s, "0a 0", NULL);
}

/* MGET shows a node's own copy if a quorum has the same (joint_read.h). A and B have the write,
 * while C would still show the old value. */
static void tell_own_copy(struct cluster *model) {
    struct stage s = begin(model);
    const struct node *b = world_node(cluster_world(s.cluster), s.b - 1);
    const struct resp_slice key = resp_slice_text("{k}x");
    uint64_t digest = 0;
    take_lease(&s, s.c);
    cluster_expect_true(s.cluster, node_own_digest(b, key, &digest), "B has a copy");
    cluster_keep_messages(s.cluster, s.a, s.c, MESSAGE_ENTRY);
    struct op *write = stage_send(&s, s.a, "APPEND {k}x a");
    cluster_elapse_ms(s.cluster, 4);
    cluster_expect_true(s.cluster, !node_own_digest(b, key, &digest), "B does not vouch for it");
    cluster_release(s.cluster);
    cluster_expect_reply(s.cluster, write, "2");
    stage_end(&s, "0a 0", NULL);
}

/* C is cut off, and has missed a key. */
static void tell_count(struct cluster *model) {
    struct stage s = begin(model);
    struct world *world = cluster_world(s.cluster);
    stage_silence(&s, s.c);
    stage_ask(&s, s.a, "APPEND {k}z a", "1");
    const struct op *count = cluster_await(
        s.cluster, world_ask(world, &(struct op){.kind = CLIENT_COUNT, .node = s.c - 1}));
    cluster_expect_true(s.cluster, count->err == RD_ENOQUORUM, "C gives no old count");
    stage_end(&s, "0 0", NULL);
}

/* The scan begins at slot 0, and so before the partition of the database. */
static void tell_early_cursor(struct cluster *model) {
    struct stage s = begin(model);
    struct world *world = cluster_world(s.cluster);
    for (uint32_t database = 1; database <= 4; database++) {
        for (unsigned node = 1; node <= world_nodes(world); node++) {
            const struct op request = {
                .kind = CLIENT_SCAN, .node = node - 1, .database = database, .count = 100};
            const struct op *scan = NULL;
            uint64_t leased = 0;
            for (unsigned i = 0; i < 10 && leased == 0; i++) {
                leased = stage_stats(&s, node).reads_leased;
                scan = cluster_await(s.cluster, world_ask(world, &request));
                leased = stage_stats(&s, node).reads_leased - leased;
            }
            const bool is_owner = node_database(world_node(world, node - 1), database).is_leader;
            cluster_expect_true(
                s.cluster, leased == 0 ? !is_owner : scan->answered_us - scan->asked_us < WAY_US,
                "under a lease it asks nobody");
        }
    }
    stage_end(&s, "0 0", NULL);
}

static const struct scenario scenarios[] = {
    {"lease_ends_in_a_pause", "the clock is read after the request", 0, tell_pause},
    {"suspend_beside_a_wrong_clock", "a lease goes by the wall clock, not by the median", 0,
     tell_wrong_clock},
    {"holder_reads_behind_a_write", "it does not overtake what it has sent", 0, tell_sent_write},
    {"count_needs_the_owner", "without it DBSIZE fails, as GET does", 0, tell_count},
    {"holder_scans_only_its_rows", "not those of a replica that it asks about other slots", 0,
     tell_early_cursor},
    {"own_copy_beside_a_holder", "MGET shows no write that a holder lacks", 0, tell_own_copy},
};

const struct scenario *scenario_list_lease_traps(size_t *count) {
    *count = sizeof scenarios / sizeof *scenarios;
    return scenarios;
}
