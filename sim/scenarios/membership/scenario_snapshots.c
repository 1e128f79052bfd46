/* Scenarios: an operator starts a copy of a disk elsewhere, or puts a snapshot of it back
 * (replication/cluster/peers/clones.h, marks.h). n1 to n3 are the members; n4 runs the clones. */
#include <stdio.h>

#include "sim/cluster_strict.h"
#include "sim/scenarios/scenario.h"
#include "sim/store/store_mem.h"
#include "sim/world/parts/mem.h"

enum { MEMBERS = 3, SPARE = 4, STRICT = 0, ORDINARY = 1, MARKED_MS = 3000 };

struct site {
    struct cluster *cluster;                        /* owned */
    struct store_mem_image *snapshots[MEMBERS + 1]; /* owned, by node */
    unsigned written;                               /* keys in each of the two databases */
};

static struct store *disk_of(const struct site *site, unsigned node) {
    return world_disk(cluster_world(site->cluster), node - 1)->store;
}

static enum rd_err readiness_of(const struct site *site, unsigned node) {
    struct world *world = cluster_world(site->cluster);
    struct node_health health;
    node_health(world_node(world, node - 1), world_instant(world, node - 1), &health);
    return health.readiness.err;
}

/* Waits no longer than a hasty operator would. True if the node had to catch up. */
static bool await_ready(const struct site *site, unsigned node) {
    bool was_behind = false;
    for (unsigned ms = 0; readiness_of(site, node) != RD_OK; ms += 5) {
        was_behind |= readiness_of(site, node) == RD_ELOADING;
        cluster_expect_true(site->cluster, ms < 60000, "the node gets ready");
        cluster_elapse_ms(site->cluster, 5);
    }
    return was_behind;
}

static void write_key(struct site *site, unsigned node) {
    for (uint32_t database = STRICT; database <= ORDINARY; database++) {
        const struct op like = {.database = database};
        cluster_expect_reply(
            site->cluster,
            cluster_send_later(site->cluster, node, &like, "SET k%u v", site->written), "OK");
    }
    site->written++;
    cluster_elapse_ms(site->cluster, MARKED_MS);
}

static struct site begin(uint64_t seed) {
    struct world_conf conf;
    cluster_conf_strict(&conf, SPARE + 1);
    conf.seed = seed;
    conf.check_every = 0;
    conf.node.partitions = 16;
    conf.network.delay_mean_us = 1000;
    conf.disk.sync_us = 1000000;
    struct site site = {.cluster = cluster_make(&conf)};
    for (unsigned node = 1; node <= SPARE + 1; node++) {
        world_node_conf(cluster_world(site.cluster), node - 1)->seed_count = MEMBERS;
        if (node <= MEMBERS) {
            cluster_restart(site.cluster, node);
        }
    }
    cluster_elapse_ms(site.cluster, 2000);
    const struct op like = {.database = ORDINARY};
    cluster_expect_reply(site.cluster, cluster_send_later(site.cluster, 1, &like, "SET a 1"), "OK");
    cluster_elapse_ms(site.cluster, 2000);
    write_key(&site, 1);
    return site;
}

static void expect_all_keys_and_end(struct site *site) {
    cluster_elapse_ms(site->cluster, MARKED_MS);
    for (unsigned i = 0; i < 2 * site->written; i++) {
        const struct op like = {.database = i % 2};
        cluster_expect_reply(
            site->cluster,
            cluster_send_later(site->cluster, 1 + i % MEMBERS, &like, "GET k%u", i / 2), "v");
    }
    for (unsigned node = 1; node <= MEMBERS; node++) {
        store_mem_image_free(&site->snapshots[node]);
    }
    cluster_stop(&site->cluster);
}

static void take_snapshot(struct site *site, unsigned node) {
    store_mem_image_free(&site->snapshots[node]);
    mem_must(store_mem_snapshot(disk_of(site, node), &site->snapshots[node]));
}

static void start_from(const struct site *site, unsigned node,
                       const struct store_mem_image *snapshot) {
    cluster_crash(site->cluster, node);
    mem_must(store_mem_restore(disk_of(site, node), snapshot));
    cluster_restart(site->cluster, node);
}

static void cut_power(const struct site *site, unsigned node) {
    cluster_crash_losing_unsynced(site->cluster, node);
    cluster_restart(site->cluster, node);
}

/* ---- clones ---------------------------------------------------------------------------------- */

static void restart_beside_clone(const struct site *site, unsigned original) {
    cluster_crash(site->cluster, original);
    cluster_elapse_ms(site->cluster, 5000);
    cluster_expect_true(site->cluster, readiness_of(site, SPARE) == RD_ECLUSTERDOWN,
                        "the clone serves nothing while the original is off");
    cluster_restart(site->cluster, original);
    cluster_expect_true(site->cluster, !await_ready(site, original), "the original is as it was");
}

static void tell_clone_stays_refused(struct cluster *model) {
    (void)model;
    struct site site = begin(1);
    take_snapshot(&site, 1);
    start_from(&site, SPARE, site.snapshots[1]);
    cluster_elapse_ms(site.cluster, 500);
    restart_beside_clone(&site, 1);
    cluster_crash(site.cluster, 1);
    cut_power(&site, SPARE);
    restart_beside_clone(&site, 1);
    expect_all_keys_and_end(&site);
}

/* The clones of n1 and n2 reach each other and n3, so neither is ever alone by itself. */
static void tell_clones_meet_each_other(struct cluster *model) {
    (void)model;
    struct site site = begin(1);
    for (unsigned node = 1; node <= 2; node++) {
        world_node_conf(cluster_world(site.cluster), MEMBERS + node - 1)->seed_count = SPARE + 1;
        cluster_cut(site.cluster, MEMBERS + node, 1);
        cluster_cut(site.cluster, MEMBERS + node, 2);
        take_snapshot(&site, node);
        start_from(&site, MEMBERS + node, site.snapshots[node]);
    }
    cluster_elapse_ms(site.cluster, 5000);
    restart_beside_clone(&site, 1);
    expect_all_keys_and_end(&site);
}

/* ---- snapshots that are put back ------------------------------------------------------------- */

static struct site begin_with_snapshots(uint64_t seed) {
    struct site site = begin(seed);
    for (unsigned node = 1; node <= MEMBERS; node++) {
        take_snapshot(&site, node);
    }
    return site;
}

static void tell_snapshots_put_back_in_turn(struct cluster *model) {
    (void)model;
    struct site site = begin_with_snapshots(1);
    write_key(&site, 1);
    for (unsigned node = 1; node <= MEMBERS; node++) {
        start_from(&site, node, site.snapshots[node]);
        (void)await_ready(&site, node);
    }
    expect_all_keys_and_end(&site);
}

/* Only n1 and n2 have the last key. n1 loses it, and would be a majority with n3. */
static void tell_snapshot_has_no_vote(struct cluster *model) {
    (void)model;
    struct site site = begin_with_snapshots(1);
    write_key(&site, 1);
    cluster_crash(site.cluster, 3);
    cluster_elapse_ms(site.cluster, 1000);
    write_key(&site, 1);
    cluster_crash(site.cluster, 2);
    start_from(&site, 1, site.snapshots[1]);
    cluster_restart(site.cluster, 3);
    for (unsigned restarts = 0; restarts < 2; restarts++) {
        cluster_elapse_ms(site.cluster, 6000);
        cluster_expect_outcome(site.cluster, cluster_command_later(site.cluster, 3, "GET k2"),
                               RD_ENOQUORUM);
        cluster_expect_true(site.cluster, readiness_of(&site, 1) != RD_OK, "n1 is not ready");
        cut_power(&site, 1);
    }
    cluster_restart(site.cluster, 2);
    (void)await_ready(&site, 1);
    expect_all_keys_and_end(&site);
}

/* Snapshots of one moment agree with each other. Of others, the earlier ones catch up. */
static void tell_snapshots_put_back_together(struct cluster *model) {
    (void)model;
    for (int is_staggered = 0; is_staggered <= 1; is_staggered++) {
        struct site site = begin_with_snapshots(1);
        for (unsigned node = 2; is_staggered && node <= MEMBERS; node++) {
            write_key(&site, 1);
            take_snapshot(&site, node);
        }
        write_key(&site, 1);
        site.written--;
        for (unsigned node = 1; node <= MEMBERS; node++) {
            start_from(&site, node, site.snapshots[node]);
        }
        for (unsigned node = 1; node <= MEMBERS; node++) {
            cluster_expect_true(site.cluster, !await_ready(&site, node) || is_staggered,
                                "no node is behind");
        }
        expect_all_keys_and_end(&site);
    }
}

/* Several times, so that some failures hit marks that are on their way to the disk. */
static void cut_power_often(const struct site *site, struct prng *prng, unsigned first) {
    for (unsigned times = 0; times < 3; times++) {
        for (unsigned node = first; node <= MEMBERS; node++) {
            cut_power(site, node);
        }
        cluster_expect_true(site->cluster, !await_ready(site, first), "there is no false alarm");
        cluster_elapse_ms(site->cluster, prng_below(prng, 300));
    }
}

static void slip(struct site *site, struct prng *prng) {
    const unsigned node = 1 + (unsigned)prng_below(prng, MEMBERS);
    switch (prng_below(prng, 4)) {
    case 0:
        take_snapshot(site, node);
        break;
    case 1:
        for (unsigned each = node; each <= MEMBERS; each++) {
            start_from(site, each, site->snapshots[each]);
            (void)await_ready(site, each);
        }
        break;
    case 2:
        start_from(site, SPARE, site->snapshots[node]);
        cluster_elapse_ms(site->cluster, 500 + prng_below(prng, 1000));
        restart_beside_clone(site, node);
        break;
    default:
        cut_power_often(site, prng, node);
        break;
    }
}

static void tell_random_slips(struct cluster *model) {
    (void)model;
    for (uint64_t seed = 1; seed <= 10; seed++) {
        struct site site = begin_with_snapshots(seed);
        struct prng prng;
        prng_seed(&prng, seed);
        for (unsigned step = 0; step < 10; step++) {
            write_key(&site, 1 + step % MEMBERS);
            slip(&site, &prng);
            cluster_elapse_ms(site.cluster, 2000);
        }
        expect_all_keys_and_end(&site);
    }
}

/* ---- the list -------------------------------------------------------------------------------- */

static const struct scenario scenarios[] = {
    {"clone_stays_refused", "a refused copy does not replace a member that restarts", 0,
     tell_clone_stays_refused},
    {"clones_meet_each_other", "copies of two members are refused too", 0,
     tell_clones_meet_each_other},
    {"snapshots_put_back_in_turn", "a node whose disk went back is ready when it has caught up", 0,
     tell_snapshots_put_back_in_turn},
    {"snapshot_has_no_vote", "it makes no majority until then, also after a restart", 0,
     tell_snapshot_has_no_vote},
    {"snapshots_put_back_together", "a cluster that is put back as a whole starts", 0,
     tell_snapshots_put_back_together},
    {"random_slips", "clones, snapshots and power failures in any order lose no key", 0,
     tell_random_slips},
};

const struct scenario *scenario_list_snapshots(size_t *count) {
    *count = sizeof scenarios / sizeof *scenarios;
    return scenarios;
}
