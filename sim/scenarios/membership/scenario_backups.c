/* Scenarios: disks that come back as they were some time ago, or in two places at once. What was deleted since may be forgotten by all others: it must not
 * return (replication/cluster/identity.h). */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "replication/cluster/identity.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_places.h"
#include "sim/workload/resizing.h"
#include "sim/world/parts/mem.h"

static const unsigned n123[] = {1, 2, 3};

static struct store *disk_of(struct cluster *c, unsigned node) {
    return world_disk(cluster_world(c), node - 1)->store;
}

static bool is_outdated(struct cluster *c, unsigned node) {
    return node_is_outdated(world_node(cluster_world(c), node - 1));
}

static uint64_t tombstones(struct cluster *c) {
    struct node_stats stats;
    world_stats(cluster_world(c), &stats);
    return stats.tombstones;
}

/* Forgets at once what is deleted: a disk ages each minute then. */
static struct cluster *begin(unsigned nodes, char key[32]) {
    struct world_conf conf;
    cluster_conf(&conf, nodes);
    conf.node.tombstone_grace_ms = 0;
    conf.check_every = 0;
    struct cluster *c = cluster_make(&conf);
    cluster_form(c);
    cluster_key_at(c, n123, 3, key);
    cluster_set(c, 1, key, "v");
    cluster_set(c, 1, "other", "v");
    cluster_elapse_ms(c, 1000);
    return c;
}

/* The key is deleted, and two minutes and a half later nobody knows of it. */
static void delete_and_forget(struct cluster *c, const char *key) {
    cluster_del(c, 1, key);
    cluster_elapse_ms(c, 150000);
    cluster_expect_true(c, tombstones(c) == 0, "the deletion is forgotten");
}

/* Any of the nodes may meet any other first. */
static void slow_conf(struct world_conf *conf, unsigned nodes, unsigned seed) {
    cluster_conf(conf, nodes);
    conf->node.tombstone_grace_ms = 0;
    conf->check_every = 0;
    conf->seed = seed;
    conf->network.delay_mean_us = 1000;
}

static struct cluster *begin_with(const struct world_conf *conf) {
    struct cluster *c = cluster_make(conf);
    cluster_form(c);
    cluster_set(c, 1, "k", "v");
    cluster_elapse_ms(c, 1000);
    return c;
}

static struct cluster *begin_slow(unsigned nodes, unsigned seed) {
    struct world_conf conf;
    slow_conf(&conf, nodes, seed);
    return begin_with(&conf);
}

static void put_back(struct cluster *c, unsigned node, const struct store_mem_image *image) {
    cluster_crash(c, node);
    mem_must(store_mem_restore(disk_of(c, node), image));
    cluster_restart(c, node);
}

/* ---- backup_older_than_the_grace --------------------------------------------------------------- */

void scenario_backup_older_than_the_grace(struct cluster *c) {
    struct store_mem_image *old = NULL;
    char key[32];
    assert(c == NULL);
    c = begin(3, key);
    mem_must(store_mem_snapshot(disk_of(c, 3), &old));
    delete_and_forget(c, key);
    put_back(c, 3, old);
    cluster_elapse_ms(c, 1000);
    cluster_expect_true(c, is_outdated(c, 3), "n3 is told that its disk is an old copy");
    struct op *read = cluster_await(c, cluster_get_r_later(c, 3, key, 1));
    cluster_expect_true(c, read->err == RD_ECLUSTERDOWN, "it serves nothing");
    cluster_crash(c, 3); /* the server sets the disk aside, and begins with an empty one */
    cluster_wipe(c, 3);
    cluster_restart(c, 3);
    cluster_elapse_ms(c, 30000);
    cluster_expect_everywhere(c, key, "");
    cluster_expect_everywhere(c, "other", "v");
    store_mem_image_free(&old);
    cluster_stop(&c);
}

/* ---- old_backup_is_all_there_is ---------------------------------------------------------------- */

/* n2 is gone, and n1 alone is too few: what the old disk has may be needed, so nobody sets it aside. */
void scenario_old_backup_is_all_there_is(struct cluster *c) {
    struct store_mem_image *old = NULL;
    char key[32];
    assert(c == NULL);
    c = begin(3, key);
    mem_must(store_mem_snapshot(disk_of(c, 3), &old));
    cluster_elapse_ms(c, 150000);
    cluster_crash(c, 2);
    put_back(c, 3, old);
    cluster_await_up(c, 3);
    cluster_expect_true(c, !is_outdated(c, 3), "it is used as it is");
    cluster_set(c, 3, key, "w");
    cluster_elapse_ms(c, 150000);
    cluster_crash(c, 3); /* from now on it is as old as it was known to be */
    cluster_restart(c, 3);
    cluster_restart(c, 2);
    cluster_await_up(c, 3);
    cluster_expect_everywhere(c, key, "w");
    store_mem_image_free(&old);
    cluster_stop(&c);
}

/* ---- copied_disk_in_use_twice ------------------------------------------------------------------ */

/* n4 is started with a copy of n1's disk, and says that it is n1. Nobody believes it while n1 answers; when that is gone and an operator says so, it is n1, at another address. */
void scenario_copied_disk_in_use_twice(struct cluster *c) {
    struct store_mem_image *copy = NULL;
    char key[32];
    assert(c == NULL);
    c = begin(4, key);
    mem_must(store_mem_snapshot(disk_of(c, 1), &copy));
    put_back(c, 4, copy);
    for (unsigned i = 0; i < 10; i++) {
        cluster_elapse_ms(c, 500);
        cluster_set(c, 1, key, "original"); /* it keeps its links */
        struct op *op = cluster_await(c, cluster_set_later(c, 4, key, "copy"));
        cluster_expect_true(c, op->err == RD_ECLUSTERDOWN, "the copy serves nothing");
    }
    cluster_expect(c, 2, key, "original");
    cluster_crash(c, 1);
    mem_must(node_join(world_node(cluster_world(c), 3),
                       &world_node_conf(cluster_world(c), 3)->seeds[1]));
    cluster_elapse_ms(c, 5000);
    cluster_set(c, 4, key, "moved");
    cluster_expect(c, 2, key, "moved");
    cluster_restart(c, 1); /* now it is the one that comes too late */
    cluster_elapse_ms(c, 2000);
    struct op *op = cluster_await(c, cluster_set_later(c, 1, key, "again"));
    cluster_expect_true(c, op->err == RD_ECLUSTERDOWN, "the first one serves nothing any more");
    cluster_expect(c, 4, key, "moved");
    store_mem_image_free(&copy);
    cluster_stop(&c);
}

/* ---- copied_disk_started_twice_at_once ----------------------------------------------------------- */

static bool serves(struct cluster *c, unsigned node, const char *key, const char *value) {
    return cluster_await(c, cluster_set_later(c, node, key, value))->err == RD_OK;
}

/* Stops n1 and n4, and gives n4 a copy of n1's disk. */
static void copy_first_disk(struct cluster *c) {
    struct store_mem_image *copy = NULL;
    cluster_crash(c, 1);
    cluster_crash(c, 4);
    mem_must(store_mem_snapshot(disk_of(c, 1), &copy));
    mem_must(store_mem_restore(disk_of(c, 4), copy));
    store_mem_image_free(&copy);
}

static void expect_that_one_serves(struct cluster *c) {
    cluster_elapse_ms(c, 15000);
    for (unsigned i = 0; i < 5; i++) {
        bool first = serves(c, 1, "k", "w"), second = serves(c, 4, "k", "w");
        cluster_expect_true(c, first != second, "one of them serves, and the other one does not");
        cluster_elapse_ms(c, 1000);
    }
}

/* n1 and n4 run with one disk's data, and begin together: each meets one of the others first. Behind a cut both take writes for a while, of keys that n1, n2 and n3 are the homes of: those
 * of the n4 that was there before have nobody to give them to. */
static void start_twice(unsigned seed, bool behind_a_cut) {
    struct cluster *c = begin_slow(4, seed);
    char tag[32], a[40], b[40];
    cluster_key_at(c, n123, 3, tag);
    snprintf(a, sizeof a, "{%s}a", tag);
    snprintf(b, sizeof b, "{%s}b", tag);
    copy_first_disk(c);
    if (behind_a_cut) {
        cluster_cut(c, 1, 3);
        cluster_cut(c, 4, 2);
    }
    cluster_restart(c, seed % 2 == 0 ? 1 : 4);
    cluster_restart(c, seed % 2 == 0 ? 4 : 1);
    if (behind_a_cut) {
        cluster_elapse_ms(c, 3000);
        cluster_set(c, 1, a, "1");
        cluster_set(c, 4, b, "4");
        cluster_heal_all(c);
    }
    expect_that_one_serves(c);
    if (behind_a_cut) {
        cluster_expect(c, 2, a, "1");
        cluster_expect(c, 3, b, "4");
    }
    cluster_stop(&c);
}

void scenario_copied_disk_started_twice_at_once(struct cluster *c) {
    assert(c == NULL);
    for (unsigned seed = 1; seed <= 20; seed++) {
        start_twice(seed, false);
        start_twice(seed, true);
    }
}

/* ---- copied_disk_comes_during_a_handshake -------------------------------------------------------- */

/* n2 and n3 have dialled n1, and wait for its WELCOME when the copy dials them. If they kept both
 * links, n1 and the copy would each reach all members, and neither would stand aside. */
void scenario_copied_disk_comes_during_a_handshake(struct cluster *c) {
    assert(c == NULL);
    c = begin_slow(4, 1);
    copy_first_disk(c);
    for (unsigned member = 2; member <= 3; member++) {
        cluster_keep(c, 1, member, WIRE_HELLO, 10);
        cluster_keep(c, member, 1, WIRE_PROOF, 10);
    }
    cluster_restart(c, 1);
    cluster_elapse_ms(c, 300);
    cluster_restart(c, 4);
    cluster_elapse_ms(c, 300);
    cluster_expect_true(c, cluster_release(c) >= 4, "the handshakes of n1 were held up");
    expect_that_one_serves(c);
    cluster_stop(&c);
}

/* ---- copied_disk_leaves_hints -------------------------------------------------------------------- */

#define HINTED_KEYS 12

static void hinted_key(unsigned i, char key[16]) {
    snprintf(key, 16, "x%u", i);
}

static bool has_all(struct cluster *c, unsigned node) {
    unsigned there = 0;
    for (unsigned i = 0; i < HINTED_KEYS; i++) {
        char key[16];
        hinted_key(i, key);
        there += cluster_get(c, node, key)->object.count == 1;
    }
    return there == HINTED_KEYS;
}

/* The disk of n4 is lost, and its machine started with a copy of n1's, while n1 runs behind a cut.
 * Both take writes with one other node, which for some keys stands in for n4: when one of the two
 * is refused that hint is all there is, and no home has it. The one that stays is behind, since
 * it lacks what the other has stored. */
static void leave_hints(unsigned seed) {
    struct store_mem_image *copy = NULL;
    struct cluster *c = begin_slow(4, seed);
    char key[16], lost[NODE_ID_HEX + 1];
    struct node_id id = node_self(world_node(cluster_world(c), 3));
    text_hex(id.bytes, NODE_ID_BYTES, lost);
    cluster_crash(c, 1);
    cluster_crash(c, 4);
    mem_must(store_mem_snapshot(disk_of(c, 1), &copy));
    mem_must(store_mem_restore(disk_of(c, 4), copy));
    store_mem_image_free(&copy);
    cluster_cut(c, 1, 3);
    cluster_cut(c, 4, 2);
    cluster_restart(c, 1);
    cluster_restart(c, 4);
    cluster_elapse_ms(c, 3000);
    for (unsigned i = 0; i < HINTED_KEYS; i++) {
        hinted_key(i, key);
        cluster_set(c, i % 2 == 0 ? 1 : 4, key, "v");
    }
    cluster_heal_all(c);
    cluster_elapse_ms(c, 15000);
    struct node_stats stats;
    world_stats(cluster_world(c), &stats);
    cluster_expect_true(c, stats.rollbacks > 0 && stats.hints_pending > 0,
                        "one is behind, and hints are kept");
    unsigned refused = serves(c, 1, "k", "w") ? 4 : 1;
    cluster_crash(c, refused);
    cluster_wipe(c, refused);
    cluster_restart(c, refused);
    cluster_elapse_ms(c, 10000);
    struct op request = {
        .kind = CLIENT_REPLACE, .node = refused - 1, .key = mem_blob(lost, strlen(lost))};
    cluster_await(c, cluster_ask(c, &request)); /* refused if it has these places already */
    blob_unref(request.key);
    cluster_elapse_ms(c, 30000);
    cluster_repair(c); /* of W homes one may have been refused, and lost its disk */
    cluster_expect_true(c, has_all(c, 2) && has_all(c, 3), "who has n4's places gets the hints");
    cluster_stop(&c);
}

void scenario_copied_disk_leaves_hints(struct cluster *c) {
    assert(c == NULL);
    for (unsigned seed = 1; seed <= 12; seed++) {
        leave_hints(seed);
    }
}

/* ---- full_disk_is_no_old_copy -------------------------------------------------------------------- */

/* n3's disk takes no writes for so long that it would have aged twice: when it comes back nobody takes it for an old copy. */
void scenario_full_disk_is_no_old_copy(struct cluster *c) {
    char key[32];
    assert(c == NULL);
    c = begin(3, key);
    store_mem_fail(disk_of(c, 3), STORE_MEM_COMMIT, RD_EFULL, UINT64_MAX);
    cluster_elapse_ms(c, 200000);
    cluster_crash(c, 3);
    store_mem_fail(disk_of(c, 3), STORE_MEM_COMMIT, RD_EFULL, 0);
    cluster_restart(c, 3);
    cluster_await_up(c, 3);
    cluster_expect_true(c, !is_outdated(c, 3), "a disk that was full is no old copy");
    cluster_stop(&c);
}

/* ---- backups_of_different_ages ------------------------------------------------------------------- */

/* All disks are put back, from copies that were made one after the other: at most one is set aside, and what it had is on the others. */
void scenario_backups_of_different_ages(struct cluster *c) {
    assert(c == NULL);
    for (unsigned seed = 1; seed <= 20; seed++) {
        struct store_mem_image *old[3] = {NULL};
        unsigned aside = 0;
        c = begin_slow(3, seed);
        for (unsigned i = 0; i < 3; i++) {
            mem_must(store_mem_snapshot(disk_of(c, i + 1), &old[i]));
            cluster_elapse_ms(c, 150000);
        }
        for (unsigned i = 0; i < 3; i++) {
            cluster_crash(c, i + 1);
            mem_must(store_mem_restore(disk_of(c, i + 1), old[i]));
            store_mem_image_free(&old[i]);
        }
        for (unsigned i = 0; i < 3; i++) {
            cluster_restart(c, i + 1);
        }
        cluster_elapse_ms(c, 3000);
        for (unsigned i = 1; i <= 3; i++) {
            if (is_outdated(c, i)) {
                aside++;
                cluster_crash(c, i);
                cluster_wipe(c, i);
                cluster_restart(c, i);
            }
        }
        cluster_expect_true(c, aside <= 1, "no two are set aside");
        cluster_elapse_ms(c, 60000);
        cluster_expect_everywhere(c, "k", "v");
        cluster_stop(&c);
    }
}

/* ---- restored_by_the_tool -------------------------------------------------------------------- */

static void back_up_all(struct cluster *c, unsigned nodes, struct store_mem_image **images) {
    for (unsigned i = 0; i < nodes; i++) {
        mem_must(store_mem_snapshot(disk_of(c, i + 1), &images[i]));
    }
}

static void on_marked(void *arg, uint64_t token, enum rd_err err) {
    (void)arg, (void)token;
    mem_must(err);
}

/* Gives a node the disk that redynamo-tools restore makes of `image`, which is freed. */
static void restore_as(struct cluster *c, unsigned node, struct store_mem_image **image,
                       bool forced) {
    static const struct members none;
    static const struct store_handler handler = {.on_commit = on_marked};
    struct store *disk = disk_of(c, node);
    struct store_put put = {.at = {.space = STORE_META, .key = "identity", .key_len = 8}};
    struct blob *row = NULL;
    cluster_crash(c, node);
    mem_must(store_mem_restore(disk, *image));
    store_mem_image_free(image);
    mem_must(store_meta_get(disk, "identity", &row));
    mem_must(
        identity_restored((struct resp_slice){row->bytes, row->len}, &none, forced, &put.value));
    mem_must(store_put(disk, &put));
    store_commit(disk, 0);
    store_mem_release(disk, SIZE_MAX);
    (void)store_poll(disk, &handler, NULL, 1);
    store_mem_sync(disk, SIZE_MAX);
    blob_unref(row);
    blob_unref(put.value);
}

static void restore(struct cluster *c, unsigned node, struct store_mem_image **image) {
    restore_as(c, node, image, false);
}

/* All nodes are restored: none is taken for an old copy. Then n3 alone is, from a backup that is
 * seconds old, too young for its age to tell: the deletion that it lacks is forgotten already. */
static void restore_all_then_one(unsigned seed) {
    struct store_mem_image *images[3] = {NULL};
    struct cluster *c = begin_slow(3, seed);
    back_up_all(c, 3, images);
    cluster_set(c, 1, "k", "later");
    for (unsigned i = 0; i < 3; i++) {
        restore(c, i + 1, &images[i]);
    }
    for (unsigned i = 0; i < 3; i++) {
        cluster_restart(c, (i + seed) % 3 + 1);
        cluster_elapse_ms(c, seed % 2 * 2000);
    }
    cluster_elapse_ms(c, 3000);
    cluster_expect_true(c, !is_outdated(c, 1) && !is_outdated(c, 2) && !is_outdated(c, 3),
                        "nodes that were all restored stay as they are");
    cluster_expect_everywhere(c, "k", "v");

    mem_must(store_mem_snapshot(disk_of(c, 3), &images[2]));
    cluster_del(c, 1, "k");
    cluster_elapse_ms(c, 20000);
    cluster_expect_true(c, tombstones(c) == 0, "the deletion is forgotten");
    restore(c, 3, &images[2]);
    if (seed % 2 == 0) { /* all start again, and n1 meets it before it has met n2 */
        cluster_crash(c, 1);
        cluster_crash(c, 2);
        cluster_restart(c, 1);
    }
    cluster_restart(c, 3);
    cluster_elapse_ms(c, 1000);
    if (seed % 2 == 0) {
        cluster_restart(c, 2);
        cluster_elapse_ms(c, 3000);
    }
    cluster_expect_true(c, is_outdated(c, 3), "a node that was restored alone is told so");
    cluster_crash(c, 3);
    cluster_wipe(c, 3);
    cluster_restart(c, 3);
    cluster_elapse_ms(c, 30000);
    cluster_expect_true(c, !is_outdated(c, 1) && !is_outdated(c, 2),
                        "its successor, which was never restored, takes no other for an old copy");
    cluster_expect_everywhere(c, "k", "");
    cluster_stop(&c);
}

void scenario_restored_by_the_tool(struct cluster *c) {
    assert(c == NULL);
    for (unsigned seed = 1; seed <= 6; seed++) {
        restore_all_then_one(seed);
    }
}

/* ---- two_restored_into_a_living_cluster ------------------------------------------------------ */

/* Neither can be rebuilt while the other is missing, and both have a key whose deletion is
 * forgotten. */
void scenario_two_restored_into_a_living_cluster(struct cluster *c) {
    struct store_mem_image *images[2] = {NULL};
    char key[32];
    assert(c == NULL);
    c = begin(5, key);
    for (unsigned i = 0; i < 2; i++) {
        mem_must(store_mem_snapshot(disk_of(c, i + 2), &images[i]));
    }
    delete_and_forget(c, key);
    restore(c, 2, &images[0]);
    restore(c, 3, &images[1]);
    cluster_restart(c, 2);
    cluster_restart(c, 3);
    cluster_elapse_ms(c, 60000);
    for (unsigned node = 2; node <= 3; node++) {
        struct op *read = cluster_await(c, cluster_get_r_later(c, node, key, 1));
        cluster_expect_true(c, read->err == RD_ECLUSTERDOWN, "a restored node serves nothing");
        cluster_expect_true(c, !is_outdated(c, node), "its files stay where they are");
    }
    struct op *read = cluster_await(c, cluster_get_r_later(c, 1, key, 1));
    cluster_expect_true(c, read->err == RD_OK && read->object.count == 0, "the key stays deleted");
    cluster_set(c, 4, "other", "w");
    cluster_stop(&c);
}

/* ---- restored_beside_a_survivor -------------------------------------------------------------- */

static void free_images(unsigned nodes, struct store_mem_image **images) {
    for (unsigned i = 0; i < nodes; i++) {
        store_mem_image_free(&images[i]);
    }
}

static void restore_and_start_all(struct cluster *c, unsigned nodes,
                                  struct store_mem_image **images) {
    for (unsigned i = 0; i < nodes; i++) {
        restore(c, i + 1, &images[i]);
    }
    for (unsigned i = 0; i < nodes; i++) {
        cluster_restart(c, i + 1);
    }
    cluster_elapse_ms(c, 5000);
}

static void expect_not_back(struct cluster *c, unsigned nodes) {
    for (unsigned node = 1; node <= nodes; node++) {
        if (world_node(cluster_world(c), node - 1) != NULL) {
            struct op *read = cluster_await(c, cluster_get_r_later(c, node, "k", 1));
            cluster_expect_true(c, read->err != RD_OK || read->object.count == 0,
                                "no node has the deleted key for a client");
        }
    }
}

struct survival {
    unsigned nodes, n;
    unsigned restored; /* the first so many; the others survive */
    bool offline;      /* the survivors are, at first */
    bool again;        /* all nodes were restored from these backups before */
};

static void restore_beside_survivors(const struct survival *plan, unsigned seed) {
    struct store_mem_image *images[5] = {NULL}, *earlier[5] = {NULL};
    struct world_conf conf;
    slow_conf(&conf, plan->nodes, seed);
    conf.node.n = plan->n;
    conf.node.r = conf.node.w = plan->n / 2 + 1;
    struct cluster *c = begin_with(&conf);
    back_up_all(c, plan->nodes, images);
    if (plan->again) {
        back_up_all(c, plan->nodes, earlier);
        restore_and_start_all(c, plan->nodes, earlier);
    }
    cluster_del(c, 1, "k");
    cluster_elapse_ms(c, 20000);
    cluster_expect_true(c, tombstones(c) == 0, "the deletion is forgotten");
    for (unsigned node = plan->restored + 1; plan->offline && node <= plan->nodes; node++) {
        cluster_crash(c, node);
    }
    restore_and_start_all(c, plan->restored, images);
    cluster_elapse_ms(c, 15000);
    expect_not_back(c, plan->nodes);
    for (unsigned node = plan->restored + 1; plan->offline && node <= plan->nodes; node++) {
        cluster_restart(c, node);
    }
    cluster_elapse_ms(c, 15000);
    expect_not_back(c, plan->nodes);
    if (plan->restored == 1 && plan->n > 1) {
        cluster_expect_true(c, is_outdated(c, 1), "it is rebuilt as soon as it can be");
    }
    free_images(plan->nodes, images);
    cluster_stop(&c);
}

void scenario_restored_beside_a_survivor(struct cluster *c) {
    static const struct survival plans[] = {
        {.nodes = 3, .n = 3, .restored = 2},
        {.nodes = 3, .n = 3, .restored = 2, .offline = true},
        {.nodes = 3, .n = 3, .restored = 1, .offline = true},
        {.nodes = 5, .n = 3, .restored = 4, .offline = true},
        {.nodes = 3, .n = 1, .restored = 2},
        {.nodes = 3, .n = 3, .restored = 1, .again = true},
        {.nodes = 3, .n = 3, .restored = 2, .offline = true, .again = true},
    };
    assert(c == NULL);
    for (unsigned i = 0; i < sizeof plans / sizeof plans[0]; i++) {
        restore_beside_survivors(&plans[i], i + 1);
    }
}

/* ---- restored_nodes_wait_for_all ------------------------------------------------------------- */

static void remove_by_force(struct cluster *c, const struct node_id *id) {
    places_remove(c, 1, id, true);
    cluster_elapse_ms(c, 3000);
}

/* n3 has no backup. The others wait until an empty node answers at its address, or until the
 * operator removes it; if it turns up after that, it cannot stop them. */
static void restore_all_but_one(bool replaced) {
    struct store_mem_image *images[2] = {NULL};
    struct cluster *c = begin_slow(3, 1);
    const struct node_id id = node_self(world_node(cluster_world(c), 2));
    back_up_all(c, 2, images);
    cluster_crash(c, 3);
    restore_and_start_all(c, 2, images);
    cluster_elapse_ms(c, 10000);
    cluster_expect_true(c, !serves(c, 1, "k", "w"), "they wait for n3");
    if (replaced) {
        cluster_wipe(c, 3);
    } else {
        remove_by_force(c, &id);
    }
    cluster_restart(c, 3);
    cluster_elapse_ms(c, 30000);
    cluster_expect(c, 2, "k", "v");
    cluster_set(c, 1, "k", "w");
    cluster_expect_true(c, serves(c, 3, "k", "x") == replaced, "only a new n3 is a member");
    cluster_stop(&c);
}

/* n3 is offline by the time that the others have met it, and then comes back. */
static void restore_all_one_by_one(void) {
    struct store_mem_image *images[3] = {NULL};
    struct cluster *c = begin_slow(3, 1);
    back_up_all(c, 3, images);
    restore(c, 2, &images[1]);
    restore(c, 3, &images[2]);
    restore_and_start_all(c, 1, images);
    cluster_restart(c, 3);
    cluster_elapse_ms(c, 5000);
    cluster_crash(c, 3);
    cluster_restart(c, 2);
    cluster_elapse_ms(c, 5000);
    cluster_set(c, 2, "k", "w");
    cluster_restart(c, 3);
    cluster_await_up(c, 3);
    cluster_elapse_ms(c, 5000);
    cluster_expect_everywhere(c, "k", "w");
    cluster_stop(&c);
}

/* The backup of n3 is so much older than the others that n3 is rebuilt from them. */
static void restore_all_of_different_ages(void) {
    struct store_mem_image *images[3] = {NULL};
    struct cluster *c = begin_slow(3, 1);
    mem_must(store_mem_snapshot(disk_of(c, 3), &images[2]));
    delete_and_forget(c, "k");
    back_up_all(c, 2, images);
    restore(c, 3, &images[2]);
    restore_and_start_all(c, 2, images);
    cluster_restart(c, 3);
    cluster_elapse_ms(c, 3000);
    cluster_expect_true(c, is_outdated(c, 3), "the oldest backup is not used");
    cluster_crash(c, 3);
    cluster_wipe(c, 3);
    cluster_restart(c, 3);
    cluster_elapse_ms(c, 30000);
    cluster_expect_everywhere(c, "k", "");
    cluster_stop(&c);
}

void scenario_restored_nodes_wait_for_all(struct cluster *c) {
    assert(c == NULL);
    restore_all_but_one(false);
    restore_all_but_one(true);
    restore_all_one_by_one();
    restore_all_of_different_ages();
}

/* ---- restored_twice -------------------------------------------------------------------------- */

/* Both restores have the same number, and the backups do not know the only survivor. */
static void restore_again_beside_a_newcomer(void) {
    struct store_mem_image *first[2] = {NULL}, *second[2] = {NULL};
    struct cluster *c = begin_slow(3, 1);
    const struct node_id id = node_self(world_node(cluster_world(c), 2));
    back_up_all(c, 2, first);
    back_up_all(c, 2, second);
    cluster_crash(c, 3);
    cluster_wipe(c, 3);
    restore_and_start_all(c, 2, first);
    cluster_restart(c, 3);
    cluster_elapse_ms(c, 30000);
    delete_and_forget(c, "k");
    cluster_crash(c, 3);
    restore_and_start_all(c, 2, second);
    cluster_elapse_ms(c, 10000);
    remove_by_force(c, &id);
    cluster_restart(c, 3);
    cluster_elapse_ms(c, 200000); /* the restored disks become as old as the survivor knew them */
    struct op *read = cluster_await(c, cluster_get_r_later(c, 3, "k", 1));
    cluster_expect_true(c, read->err != RD_OK || read->object.count == 0,
                        "the survivor does not take the deleted key");
    cluster_stop(&c);
}

/* The forced disks have a lower number than the living node, which is not the restored one. */
static void force_after_a_restore(void) {
    struct store_mem_image *first[3] = {NULL}, *second[2] = {NULL};
    struct cluster *c = begin_slow(3, 1);
    back_up_all(c, 3, first);
    back_up_all(c, 2, second);
    restore_and_start_all(c, 3, first);
    cluster_set(c, 3, "k", "acknowledged");
    cluster_elapse_ms(c, 1000);
    for (unsigned node = 1; node <= 2; node++) {
        restore_as(c, node, &second[node - 1], true);
    }
    cluster_restart(c, 1);
    cluster_restart(c, 2);
    cluster_elapse_ms(c, 15000);
    cluster_expect_true(c, !is_outdated(c, 3), "the only current disk stays in use");
    (void)cluster_repair(c);
    cluster_expect_everywhere(c, "k", "acknowledged");
    cluster_stop(&c);
}

void scenario_restored_twice(struct cluster *c) {
    assert(c == NULL);
    restore_again_beside_a_newcomer();
    force_after_a_restore();
}

/* n3 is killed when the others may have heard that it waits no more, and its disk has not. */
void scenario_restored_node_dies_at_once(struct cluster *c) {
    struct store_mem_image *images[3] = {NULL};
    assert(c == NULL);
    c = begin_slow(3, 1);
    back_up_all(c, 3, images);
    for (unsigned i = 0; i < 3; i++) {
        restore(c, i + 1, &images[i]);
    }
    cluster_restart(c, 3);
    cluster_elapse_ms(c, 1000);
    store_mem_fail(disk_of(c, 3), STORE_MEM_COMMIT, RD_EFULL, UINT32_MAX);
    cluster_restart(c, 1);
    cluster_restart(c, 2);
    cluster_elapse_ms(c, 3000);
    cluster_crash(c, 3);
    store_mem_fail(disk_of(c, 3), STORE_MEM_COMMIT, RD_OK, 0);
    cluster_restart(c, 3);
    cluster_elapse_ms(c, 3000);
    cluster_expect_true(c, !is_outdated(c, 3), "it is not taken for one that was restored alone");
    cluster_expect_everywhere(c, "k", "v");
    cluster_stop(&c);
}

/* ---- restored_across_a_change ---------------------------------------------------------------- */

static void await_step(struct cluster *c, const char *step) {
    for (unsigned ms = 0; !resizing_all_show(cluster_world(c), "3", step); ms += 10) {
        cluster_expect_true(c, ms < 120000, "the change comes to that step");
        cluster_elapse_ms(c, 10);
    }
}

/* Only n3's backup knows that n1 and n2 have got more partitions. Their own backups lack these. */
static void restore_across_a_change(unsigned seed) {
    struct store_mem_image *images[3] = {NULL};
    struct world_conf conf;
    slow_conf(&conf, 3, seed);
    conf.node.n = conf.node.r = conf.node.w = 1;
    conf.node.partitions = 8;
    conf.has_default_quorums = true;
    struct cluster *c = begin_with(&conf);
    places_write(c, 1, "v");
    (void)resizing_ask(cluster_world(c), 0, "3");
    if (seed % 2 == 0) {
        await_step(c, "announced");
    }
    back_up_all(c, 2, images);
    await_step(c, seed % 2 == 0 ? "comparing" : "none");
    mem_must(store_mem_snapshot(disk_of(c, 3), &images[2]));
    for (unsigned i = 0; i < 3; i++) {
        restore(c, i + 1, &images[i]);
    }
    for (unsigned i = 0; i < 3; i++) {
        cluster_restart(c, (i + seed) % 3 + 1);
    }
    for (unsigned ms = 0; places_read(c, 1, "k", 2)->err != RD_OK; ms += 10) {
        cluster_expect_true(c, ms < 30000, "the restored nodes come to serve");
        cluster_elapse_ms(c, 10);
        if (ms == 100 * seed) {
            cluster_crash_losing_unsynced(c, 2);
            cluster_restart(c, 2);
        }
    }
    for (unsigned i = 0; i < PLACES_KEYS; i++) {
        char key[16];
        unsigned homes[3];
        places_key(i, key);
        for (size_t k = cluster_homes(c, key, homes, 3); k > 0; k--) {
            cluster_expect_stored(c, homes[k - 1], key, "{v}");
        }
    }
    cluster_elapse_ms(c, 5000);
    await_step(c, "none");
    places_expect_whole(c, "v");
    cluster_stop(&c);
}

void scenario_restored_across_a_change(struct cluster *c) {
    assert(c == NULL);
    for (unsigned seed = 1; seed <= 6; seed++) {
        restore_across_a_change(seed);
    }
}
