/* Scenarios: clusters that grow and shrink while they are used (replication/rebalance/transfer.h). */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_places.h"
#include "sim/world/parts/mem.h"

#define KEYS 100

static void write_all(struct cluster *c, unsigned nodes, const char *value) {
    char key[16];
    for (unsigned i = 0; i < KEYS; i++) {
        places_key(i, key);
        cluster_set(c, 1 + i % nodes, key, value);
    }
}

static struct node_stats stats_of(struct cluster *c, unsigned node) {
    struct node_stats stats;
    node_stats(world_node(cluster_world(c), node - 1), &stats);
    return stats;
}

/* True if nothing is on its way any more, and all know `members` members. */
static bool is_settled(struct cluster *c, uint32_t members) {
    for (unsigned node = 1; node <= world_nodes(cluster_world(c)); node++) {
        if (!places_runs(c, node)) {
            continue;
        }
        struct node_stats stats = stats_of(c, node);
        if (stats.open && (stats.transfers_pending > 0 || stats.members_joining > 0 ||
                           stats.members != members)) {
            return false;
        }
    }
    return true;
}

static bool serves(struct cluster *c, unsigned node) {
    return places_runs(c, node) && stats_of(c, node).open;
}

/* Has a node write; one that is just leaving says so, and the next one is asked. */
static void set_somewhere(struct cluster *c, unsigned first, const char *key, const char *value) {
    unsigned nodes = world_nodes(cluster_world(c));
    for (unsigned i = 0; i < 2 * nodes; i++) {
        unsigned node = (first + i) % nodes + 1;
        if (!serves(c, node)) {
            continue;
        }
        struct op *op = cluster_await(c, cluster_set_later(c, node, key, value));
        if (op->err != RD_EREMOVED && op->err != RD_ECLUSTERDOWN) { /* else it leaves */
            cluster_expect_outcome(c, op, RD_OK);
            return;
        }
    }
    cluster_expect_true(c, false, "somebody takes the write");
}

/* Writes on and on, through all nodes that serve, until the cluster has settled with so many members. Returns the value that all keys have in the end. */
static unsigned write_until_settled(struct cluster *c, uint32_t members) {
    unsigned version = 0;
    char key[16], value[16];
    for (unsigned round = 0; round == 0 || !is_settled(c, members); round++) {
        cluster_expect_true(c, round < 600, "places find their way within a minute");
        version = (unsigned)(world_now_us(cluster_world(c)) / 1000); /* it only grows */
        snprintf(value, sizeof value, "v%u", version);
        for (unsigned i = 0; i < KEYS; i++) {
            places_key(i, key);
            set_somewhere(c, i + round, key, value);
        }
        cluster_expect(c, 1, "w0", value);
    }
    return version;
}

/* Each key has that value, for each reader, and all its homes have it; nobody else has a copy. */
static void expect_whole(struct cluster *c, const char *value, unsigned homes_of_each) {
    char key[16], stored[24];
    unsigned homes[16];
    snprintf(stored, sizeof stored, "{%s}", value);
    cluster_elapse_ms(c, 30000); /* what is left over is forgotten */
    for (unsigned i = 0; i < KEYS; i++) {
        places_key(i, key);
        size_t count = cluster_homes(c, key, homes, 16);
        cluster_expect_true(c, count == homes_of_each, "each key has as many homes as it should");
        for (unsigned node = 1; node <= world_nodes(cluster_world(c)); node++) {
            if (!serves(c, node)) {
                continue;
            }
            bool home = false;
            for (size_t h = 0; h < count; h++) {
                home |= homes[h] == node;
            }
            cluster_expect_stored(c, node, key, home ? stored : "nothing");
        }
        cluster_expect(c, 1, key, value);
    }
    cluster_expect_true(c, cluster_repair(c) == 0, "and nothing differs");
}

static void expect_share(struct cluster *c, unsigned node, unsigned nodes, unsigned homes) {
    uint64_t ideal = (uint64_t)world_node_conf(cluster_world(c), 0)->partitions * homes / nodes;
    uint64_t owned = stats_of(c, node).partitions_owned;
    cluster_expect_true(c, owned * 100 >= ideal * 80 && owned * 100 <= ideal * 120,
                        "each has about its share");
}

/* ---- write_during_transfer --------------------------------------------------------------------- */

/* A fourth node joins while all keys are written, through all nodes. */
void scenario_write_during_transfer(struct cluster *c) {
    char value[16];
    assert(c == NULL);
    c = places_begin(5, 3);
    write_all(c, 3, "v1");
    cluster_restart(c, 4);
    snprintf(value, sizeof value, "v%u", write_until_settled(c, 4));
    expect_share(c, 4, 4, 3);
    cluster_restart(c, 5);
    snprintf(value, sizeof value, "v%u", write_until_settled(c, 5));
    expect_share(c, 5, 5, 3);
    expect_whole(c, value, 3);
    cluster_stop(&c);
}

/* ---- grow_from_one ----------------------------------------------------------------------------- */

/* A single node gets a second one, and a third: each key has one more home each time. */
void scenario_grow_from_one(struct cluster *c) {
    char value[16];
    assert(c == NULL);
    c = places_begin(3, 1);
    write_all(c, 1, "v1");
    for (unsigned node = 2; node <= 3; node++) {
        cluster_restart(c, node);
        snprintf(value, sizeof value, "v%u", write_until_settled(c, node));
        expect_whole(c, value, node);
    }
    cluster_stop(&c);
}

/* ---- leave_under_load -------------------------------------------------------------------------- */

/* What a node answers that has left. */
static void expect_left(struct cluster *c, unsigned node) {
    cluster_expect_outcome(c, cluster_get_later(c, node, "w0"), RD_EREMOVED);
}

/* Two of five nodes leave, one behind the other, and then one of the three that are left: what they had is with the others. */
void scenario_leave_under_load(struct cluster *c) {
    char value[16];
    assert(c == NULL);
    c = places_begin(5, 5);
    write_all(c, 5, "v1");
    for (unsigned node = 5; node >= 3; node--) {
        cluster_expect_true(c, node_start_leaving(world_node(cluster_world(c), node - 1)) == RD_OK,
                            "a node may leave");
        snprintf(value, sizeof value, "v%u", write_until_settled(c, node - 1));
        expect_left(c, node);
        expect_whole(c, value, node > 3 ? 3 : 2);
        cluster_crash(c, node);
        cluster_restart(c, node); /* it knows so from its disk */
        cluster_elapse_ms(c, 2000);
        expect_left(c, node);
        cluster_crash(c, node);
    }
    cluster_expect_true(c, node_start_leaving(world_node(cluster_world(c), 1)) == RD_OK,
                        "so may one of two");
    snprintf(value, sizeof value, "v%u", write_until_settled(c, 1));
    cluster_expect_true(c, node_start_leaving(world_node(cluster_world(c), 0)) == RD_EREFUSED,
                        "but not the last one");
    cluster_expect(c, 1, "w7", value);
    cluster_stop(&c);
}

/* ---- transfer_interrupted ---------------------------------------------------------------------- */

/* While places are on their way the taker or a giver dies, loses power, stands still, or the network between them is cut: nothing is lost, and it goes on. */
void scenario_transfer_interrupted(struct cluster *c) {
    char value[16];
    assert(c == NULL);
    c = places_begin(4, 3);
    write_all(c, 3, "v1");
    cluster_restart(c, 4);
    for (unsigned fault = 0; fault < 12; fault++) {
        unsigned node = fault % 2 == 0 ? 4 : 1 + fault / 2 % 3;
        cluster_elapse_ms(c, 40 + 37 * fault);
        write_all(c, 1, "v2");
        if (fault % 3 == 0) {
            cluster_crash_losing_unsynced(c, node);
            cluster_restart(c, node);
        } else if (fault % 3 == 1) {
            cluster_cut(c, 4, 1 + fault % 3);
            cluster_elapse_ms(c, 300);
            cluster_heal_all(c);
        } else {
            world_pause(cluster_world(c), node - 1);
            cluster_elapse_ms(c, 1500);
            world_resume(cluster_world(c), node - 1);
        }
        cluster_elapse_ms(c, 2500);
    }
    snprintf(value, sizeof value, "v%u", write_until_settled(c, 4));
    expect_whole(c, value, 3);
    cluster_stop(&c);
}

/* ---- remove_the_dead --------------------------------------------------------------------------- */

static struct op *remove_losing(struct cluster *c, unsigned node, const char *id, unsigned losing) {
    struct op request = {.kind = CLIENT_REMOVE,
                         .node = node - 1,
                         .key = mem_blob(id, strlen(id)),
                         .forced = true,
                         .losing = losing};
    struct op *op = cluster_ask(c, &request);
    blob_unref(request.key);
    return op;
}

static struct op *ask_to_remove(struct cluster *c, unsigned node, const char *id, bool forced) {
    struct op request = {
        .kind = CLIENT_REMOVE, .node = node - 1, .key = mem_blob(id, strlen(id)), .forced = forced};
    struct op *op = cluster_ask(c, &request);
    blob_unref(request.key);
    return op;
}

static struct op *remove_later(struct cluster *c, unsigned node, const char *id) {
    return ask_to_remove(c, node, id, false);
}

/* A machine dies for good; writes its id. */
static void die(struct cluster *c, unsigned node, char id[NODE_ID_HEX + 1]) {
    struct node_id self = node_self(world_node(cluster_world(c), node - 1));
    text_hex(self.bytes, NODE_ID_BYTES, id);
    cluster_crash(c, node);
}

/* Four of five nodes die for good, one behind the other, and are removed while clients write: what they had is with the others, and none comes back with its old disk. */
void scenario_remove_the_dead(struct cluster *c) {
    char value[16], id[NODE_ID_HEX + 1];
    assert(c == NULL);
    c = places_begin(5, 5);
    write_all(c, 5, "v1");
    for (unsigned node = 5; node >= 2; node--) {
        die(c, node, id);
        cluster_expect_outcome(c, remove_later(c, 1, id), RD_EREFUSED); /* it may be alive */
        cluster_elapse_ms(c, 10000);
        cluster_expect_outcome(c, remove_later(c, 1, id), RD_OK);
        if (node == 2) { /* until then W=2 of two homes is too much for one */
            cluster_elapse_ms(c, 3000);
        }
        snprintf(value, sizeof value, "v%u", write_until_settled(c, node - 1));
        expect_whole(c, value, node > 3 ? 3 : node - 1);
        cluster_expect_outcome(c, remove_later(c, 1, id), RD_OK); /* said twice */
        cluster_restart(c, node);
        cluster_elapse_ms(c, 5000);
        expect_left(c, node);
        cluster_crash(c, node);
    }
    cluster_wipe(c, 5);
    cluster_restart(c, 5); /* as a new one */
    snprintf(value, sizeof value, "v%u", write_until_settled(c, 2));
    expect_whole(c, value, 2);
    cluster_stop(&c);
}

/* Two of five machines are lost at once, and with them two of three replicas of some partitions: whoever accepts that goes on with the third one. */
void scenario_remove_several_at_once(struct cluster *c) {
    char value[16], ids[2][NODE_ID_HEX + 1];
    assert(c == NULL);
    c = places_begin(5, 5);
    write_all(c, 5, "v1");
    cluster_elapse_ms(c, 3000);
    for (unsigned i = 0; i < 2; i++) {
        die(c, 4 + i, ids[i]);
    }
    cluster_expect_outcome(c, ask_to_remove(c, 1, ids[0], true), RD_EREFUSED); /* may be alive */
    cluster_elapse_ms(c, 10000);
    for (unsigned i = 0; i < 2; i++) {
        cluster_expect_outcome(c, remove_later(c, 1 + i, ids[i]), RD_EREFUSED);
        cluster_expect_outcome(c, ask_to_remove(c, 1 + i, ids[i], true), RD_OK);
        write_all(c, 1, "v2");
    }
    snprintf(value, sizeof value, "v%u", write_until_settled(c, 3));
    expect_whole(c, value, 3);
    cluster_stop(&c);
}

/* While the places of a removed node find new holders, others fail. */
void scenario_remove_interrupted(struct cluster *c) {
    char value[16], id[NODE_ID_HEX + 1];
    assert(c == NULL);
    for (unsigned fault = 0; fault < 8; fault++) {
        unsigned node = 1 + fault % 4;
        c = places_begin(5, 5);
        write_all(c, 5, "v1");
        die(c, 5, id);
        cluster_elapse_ms(c, 10000);
        cluster_expect_outcome(c, remove_later(c, 1 + fault % 3, id), RD_OK);
        cluster_elapse_ms(c, 20 + 230 * fault);
        if (fault < 4) {
            cluster_crash_losing_unsynced(c, node);
            cluster_restart(c, node);
        } else {
            cluster_isolate(c, node);
            cluster_elapse_ms(c, 1500);
            cluster_heal_all(c);
        }
        cluster_elapse_ms(c, 2500);
        snprintf(value, sizeof value, "v%u", write_until_settled(c, 4));
        expect_whole(c, value, 3);
        cluster_stop(&c);
    }
}

/* Of a write one home that is removed has told, and one that nobody asks: whoever gives the place away has to ask that one before. */
void scenario_remove_with_the_last_word(struct cluster *c) {
    char id[NODE_ID_HEX + 1];
    unsigned homes[16];
    assert(c == NULL);
    c = places_begin(5, 5);
    for (unsigned node = 1; node <= 5; node++) { /* nobody else brings it */
        cluster_crash(c, node);
        world_node_conf(cluster_world(c), node - 1)->anti_entropy = false;
        world_node_conf(cluster_world(c), node - 1)->hinted_handoff = false;
        cluster_restart(c, node);
    }
    cluster_elapse_ms(c, 3000);
    cluster_set(c, 1, "k", "v1");
    cluster_expect_true(c, cluster_homes(c, "k", homes, 16) == 3, "there are three homes");
    unsigned heir = homes[0], dead = homes[1], witness = homes[2], other = 1;
    while (other == heir || other == dead || other == witness) {
        other++;
    }
    cluster_crash(c, heir);
    cluster_elapse_ms(c, 2000);
    cluster_set(c, other, "k", "v2");
    die(c, dead, id);
    cluster_restart(c, heir);
    cluster_elapse_ms(c, 10000);
    cluster_expect_stored(c, heir, "k", "{v1}");
    cluster_expect_outcome(c, remove_later(c, other, id), RD_OK);
    unsigned seconds = 0;
    while (!is_settled(c, 4)) {
        cluster_expect_true(c, seconds++ < 60, "all places find other holders");
        cluster_elapse_ms(c, 1000);
    }
    cluster_expect_true(c, cluster_homes(c, "k", homes, 16) == 3, "there are three homes again");
    cluster_crash(c, witness);
    cluster_elapse_ms(c, 3000);
    cluster_expect(c, other, "k", "v2");
    cluster_stop(&c);
}

/* ---- remove_with_all_replicas -------------------------------------------------------------------- */

/* Three of five machines are lost at once, and with them all replicas of some partitions. Nobody may say by
 * mistake that these are lost; who does say so goes on with all the rest, and with what was written there since. */
void scenario_remove_with_all_replicas(struct cluster *c) {
    char value[16], key[32], ids[3][NODE_ID_HEX + 1];
    static const unsigned dead[] = {3, 4, 5};
    unsigned losing = 0;
    assert(c == NULL);
    c = places_begin(5, 5);
    cluster_key_at(c, dead, 3, key);
    cluster_set(c, 1, key, "lost");
    cluster_set(c, 1, "k", "kept");
    cluster_elapse_ms(c, 3000);
    for (unsigned i = 0; i < 3; i++) {
        die(c, dead[i], ids[i]);
    }
    cluster_elapse_ms(c, 10000);
    for (unsigned i = 0; i < 3; i++) {
        struct op *op = cluster_await(c, ask_to_remove(c, 1 + i % 2, ids[i], true));
        const char *says = strstr(op->text, "LOSING ");
        cluster_expect_true(c, op->err == RD_EREFUSED && says != NULL, "it says what is lost");
        losing = (unsigned)strtoul(says + strlen("LOSING "), NULL, 10);
        cluster_expect_outcome(c, remove_losing(c, 1, ids[i], losing + 1), RD_EREFUSED);
        cluster_expect_outcome(c, remove_losing(c, 1, ids[i], losing), RD_OK);
    }
    cluster_expect_true(c, losing > 0, "some partitions had no other replica");
    snprintf(value, sizeof value, "v%u", write_until_settled(c, 2));
    expect_whole(c, value, 2);
    cluster_expect_everywhere(c, key, "");
    cluster_set(c, 2, key, "anew");
    cluster_expect_everywhere(c, key, "anew");
    for (unsigned i = 0; i < 3; i++) { /* a disk that turns up again brings nothing back */
        cluster_restart(c, dead[i]);
        cluster_elapse_ms(c, 5000);
        expect_left(c, dead[i]);
    }
    cluster_expect(c, 1, key, "anew");
    cluster_stop(&c);
}
