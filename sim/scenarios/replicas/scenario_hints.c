/* Scenarios: homes that are away, nodes that stand in for them, and hints. The homes of the story's key
 * are n1 n2 n3; n4 n5 n6 are fallbacks. */
#include "sim/scenarios/scenario.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replication/values/ring/preflist.h"
#include "sim/store/store_mem.h"
#include "sim/world/parts/mem.h"

static const unsigned n123[] = {1, 2, 3};

static struct node_stats stats_of(struct cluster *c, unsigned node) {
    struct node_stats stats;
    node_stats(world_node(cluster_world(c), node - 1), &stats);
    return stats;
}

static uint64_t hints(struct cluster *c) {
    uint64_t sum = 0;
    for (unsigned node = 1; node <= world_nodes(cluster_world(c)); node++) {
        struct node_stats stats = stats_of(c, node);
        sum += stats.hints_pending + !stats.hints_counted + stats.requests_in_flight;
    }
    return sum;
}

static void reconnect(struct cluster *c) {
    cluster_heal_all(c);
    for (unsigned node = 1; node <= world_nodes(cluster_world(c)); node++) {
        cluster_await_up(c, node);
    }
}

/* All is well again, and all hints have found their homes. */
static void heal(struct cluster *c) {
    reconnect(c);
    for (unsigned i = 0; i < 600 && hints(c) > 0; i++) {
        cluster_elapse_ms(c, 50);
    }
    cluster_expect_true(c, hints(c) == 0, "no hint is left after half a minute");
}

static void isolate_homes(struct cluster *c) {
    for (unsigned node = 1; node <= 3; node++) {
        cluster_isolate(c, node);
    }
}

/* A cluster that is born, and a key at n1 n2 n3. */
static void begin(struct cluster *c, char key[32]) {
    cluster_set(c, 1, "first", "v");
    cluster_elapse_ms(c, 100);
    cluster_key_at(c, n123, 3, key);
}

static void expect_homes(struct cluster *c, const char *key, const char *text) {
    for (unsigned node = 1; node <= 3; node++) {
        cluster_expect_stored(c, node, key, text);
    }
}

/* n1 coordinates while its peers are away, and twice more when they are back. It loses its row, and gets back from fallbacks what
 * they kept of the first write only; what it writes then must not take the names of the others. */
void scenario_amnesia_partial(struct cluster *c) {
    char key[32];
    begin(c, key);
    cluster_isolate(c, 2);
    cluster_isolate(c, 3);
    struct op *seen = cluster_dynset(c, 1, key, "v1", NULL);
    cluster_elapse_ms(c, 10);
    cluster_heal(c, 1, 2); /* who keeps the hints cannot deliver them yet */
    cluster_heal(c, 1, 3);
    cluster_heal(c, 2, 3);
    cluster_elapse_ms(c, 3000);
    seen = cluster_dynset(c, 1, key, "v2", seen);
    cluster_dynset(c, 1, key, "v3", seen);
    cluster_elapse_ms(c, 10);
    expect_homes(c, key, "{v3}");
    cluster_erase(c, 1, key);
    cluster_isolate(c, 2);
    cluster_isolate(c, 3);
    cluster_expect(c, 1, key, "v1");
    cluster_elapse_ms(c, 10);
    cluster_expect_stored(c, 1, key, "{v1}");
    cluster_dynset(c, 1, key, "v4", NULL);
    heal(c);
    cluster_await(c, cluster_get_r_later(c, 4, key, 3)); /* n1 gets back what it lost */
    cluster_elapse_ms(c, 10);
    expect_homes(c, key, "{v4 v3}");
}

/* n1's writes lie with fallbacks only, at different ages, when it forgets them all and writes again. */
void scenario_amnesia_noncoord(struct cluster *c) {
    char key[32];
    begin(c, key);
    cluster_isolate(c, 2);
    cluster_isolate(c, 3);
    cluster_isolate(c, 5);
    struct op *seen = cluster_dynset(c, 1, key, "v1", NULL);
    cluster_heal_all(c);
    cluster_isolate(c, 2);
    cluster_isolate(c, 3);
    cluster_isolate(c, 4);
    seen = cluster_dynset(c, 1, key, "v2", seen);
    cluster_dynset(c, 1, key, "v3", seen);
    cluster_erase(c, 1, key);
    cluster_dynset(c, 1, key, "v5", NULL);
    heal(c);
    cluster_await(c, cluster_get_r_later(c, 4, key, 3)); /* n1 gets back what it lost */
    cluster_elapse_ms(c, 10);
    expect_homes(c, key, "{v5 v3}");
    cluster_expect_everywhere(c, key, "v5 v3");
}

/* A fallback coordinates, delivers, forgets, and coordinates again: no dot comes twice. */
void scenario_fallback_forgets_and_returns(struct cluster *c) {
    char key[32];
    begin(c, key);
    cluster_record(c, false);
    isolate_homes(c);
    cluster_dynset(c, 4, key, "v1", NULL);
    heal(c);
    expect_homes(c, key, "{v1}");
    isolate_homes(c);
    cluster_dynset(c, 4, key, "v2", NULL);
    struct op *read = cluster_get(c, 4, key);
    cluster_dynset(c, 4, key, "v3", read);
    heal(c);
    expect_homes(c, key, "{v3 v1}");
    cluster_expect_everywhere(c, key, "v3 v1");
}

/* A fallback that coordinated twice is put back to where it was in between: the hint on its disk names an actor of which others know more. */
void scenario_fallback_restored(struct cluster *c) {
    struct store_mem_image *backup = NULL;
    char key[32];
    begin(c, key);
    isolate_homes(c);
    cluster_dynset(c, 4, key, "v1", NULL);
    struct store *store = world_disk(cluster_world(c), 3)->store;
    mem_must(store_mem_snapshot(store, &backup));
    cluster_dynset(c, 4, key, "v2", NULL);
    cluster_elapse_ms(c, 10);
    cluster_crash(c, 4);
    mem_must(store_mem_restore(store, backup));
    store_mem_image_free(&backup);
    cluster_restart(c, 4);
    cluster_elapse_ms(c, 3000);
    cluster_dynset(c, 4, key, "v3", NULL);
    heal(c);
    cluster_await(c, cluster_get_r_later(c, 1, key, 3)); /* each home got what one fallback had */
    cluster_elapse_ms(c, 10);
    expect_homes(c, key, "{v3 v2 v1}");
}

/* A hint arrives when its home has something newer, whatever that home's clock says. */
void scenario_hint_delivers_stale(struct cluster *c) {
    char key[32];
    begin(c, key);
    cluster_record(c, false);
    for (int again = 0; again < 2; again++) {
        cluster_isolate(c, 2);
        struct op *seen = cluster_await(c, cluster_get_later(c, 1, key));
        seen = cluster_dynset(c, 1, key, "v1", seen);
        cluster_elapse_ms(c, 10);
        for (unsigned node = 4; node <= 6; node++) {
            cluster_heal(c, node, 2);
            cluster_cut(c, node, 2); /* who keeps the hint cannot deliver it yet */
        }
        cluster_heal(c, 1, 2);
        cluster_heal(c, 3, 2);
        cluster_elapse_ms(c, 3000);
        cluster_dynset(c, 1, key, "v2", seen);
        heal(c);
        expect_homes(c, key, "{v2}");
        cluster_skew_ms(c, 2, -60000);
    }
}

static bool is_home(struct cluster *c, const char *key, unsigned node) {
    unsigned homes[PREFLIST_MAX_N];
    size_t count = cluster_homes(c, key, homes, PREFLIST_MAX_N);
    for (size_t i = 0; i < count; i++) {
        if (homes[i] == node) {
            return true;
        }
    }
    return false;
}

/* A home is away and the hints for it have hardly any room: writes go on, what is not kept is counted. When it is back it gets the rest by
 * anti-entropy, which is switched off here but for that; nobody reads. */
void scenario_hint_flood(struct cluster *c) {
    char key[16];
    for (unsigned node = 1; node <= 6; node++) {
        node_set_handoff(world_node(cluster_world(c), node - 1), true, true, 1000, 0);
    }
    cluster_isolate(c, 2);
    for (unsigned i = 0; i < 300; i++) {
        snprintf(key, sizeof key, "flood%u", i);
        cluster_set(c, 1 + 2 * (i % 2), key, "v");
    }
    uint64_t dropped = 0;
    for (unsigned node = 1; node <= 6; node++) {
        struct node_stats stats = stats_of(c, node);
        dropped += stats.hints_dropped;
        cluster_expect_true(c, stats.hint_bytes <= 1000, "hints keep to their room");
    }
    cluster_expect_true(c, dropped > 0, "some had no room, and were counted");
    heal(c);
    cluster_elapse_ms(c, 10000);
    uint64_t delivered = 0;
    for (unsigned i = 0; i < 300; i++) {
        snprintf(key, sizeof key, "flood%u", i);
        if (is_home(c, key, 2)) {
            cluster_expect_stored(c, 2, key, "{v}");
        }
    }
    for (unsigned node = 1; node <= 6; node++) {
        delivered += stats_of(c, node).hints_delivered;
        cluster_expect_true(c, stats_of(c, node).read_repairs == 0, "nobody has read");
    }
    cluster_expect_true(c, delivered > 0, "some came as hints");
}

/* Only fallbacks have a write. However little room is left, they keep it; and they do not acknowledge
 * what they have no room for. */
void scenario_hint_is_the_only_copy(struct cluster *c) {
    char key[32];
    begin(c, key);
    cluster_record(c, false);
    isolate_homes(c);
    cluster_set(c, 4, key, "v1");
    for (unsigned node = 4; node <= 6; node++) {
        node_set_handoff(world_node(cluster_world(c), node - 1), true, true, 0, 0);
    }
    struct op *refused = cluster_await(c, cluster_dynset_later(c, 4, key, "v2", NULL));
    cluster_expect_true(c, refused->err != RD_OK, "what cannot be kept is not acknowledged");
    node_set_handoff(world_node(cluster_world(c), 3), true, true, 1000, 0);
    char other[40];
    snprintf(other, sizeof other, "{%s}other", key);
    refused = cluster_await(c, cluster_set_later(c, 4, other, "v"));
    cluster_expect_true(c, refused->err != RD_OK, "one fallback with room is not enough");
    heal(c);
    expect_homes(c, key, "{v1}");
}

/* With W homes in reach no fallback takes a home's place in the quorum, however slow that home is. */
void scenario_sloppy_acks_do_not_intersect(struct cluster *c) {
    char key[32];
    begin(c, key);
    cluster_isolate(c, 1);
    cluster_skew_ms(c, 1, -60000);
    cluster_skew_ms(c, 3, -60000);
    cluster_elapse_ms(c, 1000);
    cluster_record(c, false);
    cluster_keep(c, 2, 3, WIRE_WRITE, 1);
    struct op *first = cluster_set_later(c, 2, key, "v1");
    cluster_elapse_ms(c, 100);
    cluster_expect_true(c, !first->answered, "n2 and a fallback for n1 are no two homes");
    cluster_release(c);
    cluster_expect_outcome(c, first, RD_OK);
    cluster_expect_true(c, first->stand_ins == 0, "two homes have it");
    cluster_heal_all(c);
    cluster_await_up(c, 3);
    cluster_set(c, 3, key, "v2");
    heal(c);
    expect_homes(c, key, "{v2}");
}

/* A plain SET whose first round rests on a fallback hears of what was acknowledged before only in its second: it covers that, too. */
void scenario_sloppy_first_round(struct cluster *c) {
    char key[32];
    begin(c, key);
    cluster_skew_ms(c, 2, 3600000);
    cluster_isolate(c, 1);
    cluster_set(c, 2, key, "v0"); /* n4 keeps it for n1 */
    cluster_isolate(c, 4);
    cluster_elapse_ms(c, 1000);
    cluster_set(c, 2, key, "v1"); /* n5 or n6 this */
    for (unsigned node = 4; node <= 6; node++) {
        cluster_lose(c, node, 1, WIRE_WRITE, UINT32_MAX);
    }
    cluster_heal(c, 1, 4);
    cluster_elapse_ms(c, 3100);
    cluster_record(c, false);
    cluster_keep(c, 4, 1, WIRE_WRITE_ANSWER, 1);
    struct op *last = cluster_set_later(c, 1, key, "v2");
    cluster_elapse_ms(c, 10);
    cluster_heal_all(c);
    cluster_elapse_ms(c, 100);
    cluster_expect_true(c, !last->answered, "n4's answer is on its way");
    cluster_release(c);
    cluster_expect_outcome(c, last, RD_OK);
    cluster_expect_true(c, last->stand_ins == 0, "two homes have it");
    heal(c);
    expect_homes(c, key, "{v2}");
}

/* Fallbacks that have nothing do not make a nil. */
void scenario_notfound_from_empty_fallback(struct cluster *c) {
    char key[32];
    begin(c, key);
    cluster_set(c, 1, key, "v1");
    cluster_elapse_ms(c, 10);
    cluster_record(c, false);
    cluster_isolate(c, 1);
    cluster_isolate(c, 2);
    cluster_expect(c, 4, key, "v1");
    cluster_expect(c, 3, key, "v1");
    cluster_isolate(c, 3);
    cluster_expect_outcome(c, cluster_get_later(c, 4, key), RD_ENOQUORUM);
    cluster_expect_outcome(c, cluster_get_r_later(c, 5, key, 1), RD_ENOQUORUM);
    heal(c);
    cluster_expect_everywhere(c, key, "v1");
}

static struct op *set_w1(struct cluster *c, unsigned node, const char *key, const char *value) {
    struct op request = {.kind = CLIENT_WRITE,
                         .node = node - 1,
                         .w = 1,
                         .key = mem_blob(key, strlen(key)),
                         .value = mem_blob(value, strlen(value))};
    struct op *op = cluster_await(c, cluster_ask(c, &request));
    blob_unref(request.key);
    blob_unref(request.value);
    return op;
}

/* Promise 6: with W=1 a write is taken while any one node can be reached; also by a home whose own disk is full, as long as it can reach
 * anybody else at all. */
void scenario_one_reachable_node(struct cluster *c) {
    char key[32];
    begin(c, key);
    struct store *store = world_disk(cluster_world(c), 0)->store;
    for (unsigned node = 1; node <= 6; node++) {
        cluster_isolate(c, node);
    }
    for (unsigned node = 1; node <= 6; node++) {
        cluster_expect_true(c, set_w1(c, node, key, "alone")->err == RD_OK, "each alone takes it");
    }
    store_mem_fail(store, STORE_MEM_COMMIT, RD_EFULL, UINT64_MAX);
    cluster_expect_true(c, set_w1(c, 1, key, "full")->err == RD_EFULL, "but not with a full disk");
    cluster_elapse_ms(c, 10);
    cluster_expect_true(c, set_w1(c, 1, key, "full")->err == RD_EFULL, "which it knows by now");
    cluster_heal(c, 1, 5);
    cluster_elapse_ms(c, 3000);
    struct op *taken = set_w1(c, 1, key, "by a fallback");
    cluster_expect_true(c, taken->err == RD_OK && taken->stand_ins == 1, "n5 takes it for n1");
    store_mem_fail(store, STORE_MEM_COMMIT, RD_EFULL, 0);
    heal(c);
    cluster_set(c, 2, key, "last");
    cluster_elapse_ms(c, 10);
    expect_homes(c, key, "{last}");
}

/* max-siblings refuses clients, never what replicas owe each other. */
void scenario_limit_blocks_heal(struct cluster *none) {
    struct world_conf conf;
    char key[32], value[16];
    (void)none;
    cluster_conf(&conf, 6);
    conf.node.max_siblings = 4;
    struct cluster *c = cluster_make(&conf);
    cluster_form(c);
    begin(c, key);
    static const unsigned side[] = {1, 4}, other[] = {2, 3, 5, 6};
    for (unsigned i = 0; i < 2; i++) {
        for (unsigned k = 0; k < 4; k++) {
            cluster_cut(c, side[i], other[k]);
        }
    }
    for (unsigned i = 0; i < 4; i++) {
        snprintf(value, sizeof value, "a%u", i);
        cluster_dynset(c, 1, key, value, NULL);
        snprintf(value, sizeof value, "b%u", i);
        cluster_dynset(c, 2, key, value, NULL);
    }
    heal(c);
    struct op *read = cluster_await(c, cluster_get_r_later(c, 5, key, 3));
    cluster_expect_true(c, read->err == RD_OK && read->object.count == 8, "all eight are there");
    cluster_expect_outcome(c, cluster_dynset_later(c, 1, key, "c", NULL), RD_ETOOMANYSIBLINGS);
    cluster_dynset(c, 6, key, "d", cluster_get(c, 6, key));
    cluster_elapse_ms(c, 100);
    expect_homes(c, key, "{d}");
    cluster_stop(&c);
}

/* A DYNDEL names, alone, a write that only a fallback keeps, though all homes are back: while that one is away nothing can be deleted, and
 * when it can be asked it is. */
void scenario_context_of_a_fallback(struct cluster *c) {
    char key[32];
    begin(c, key);
    isolate_homes(c);
    for (unsigned node = 5; node <= 6; node++) {
        cluster_isolate(c, node);
    }
    struct op request = {.kind = CLIENT_WRITE,
                         .node = 3,
                         .w = 1,
                         .with_context = true,
                         .key = mem_blob(key, strlen(key)),
                         .value = mem_blob("v1", 2)};
    cluster_expect_outcome(c, cluster_ask(c, &request), RD_OK);
    blob_unref(request.value);
    request.value = mem_blob("v2", 2);
    struct op *seen = cluster_ask(c, &request);
    cluster_expect_outcome(c, seen, RD_OK);
    cluster_expect_true(c, seen->stand_ins == 1, "n4 stands in for the homes");
    blob_unref(request.key);
    blob_unref(request.value);

    cluster_heal_all(c);
    cluster_isolate(c, 4);
    cluster_elapse_ms(c, 3000);
    cluster_expect_outcome(c, cluster_dynset_later(c, 1, key, NULL, seen), RD_ENOQUORUM);
    for (unsigned node = 1; node <= 3; node++) {
        cluster_keep(c, 4, node, WIRE_WRITE, 1000); /* what it owes does not arrive */
    }
    cluster_heal_all(c);
    cluster_elapse_ms(c, 3000);
    expect_homes(c, key, "nothing");
    cluster_dynset(c, 1, key, NULL, seen);
    cluster_elapse_ms(c, 10);
    expect_homes(c, key, "{v1}");
    cluster_release(c);
    heal(c);
    expect_homes(c, key, "{v1}");
    cluster_expect_everywhere(c, key, "v1");
}

static void expect_small(struct cluster *c, unsigned node) {
    char small[16];
    for (unsigned i = 0; i < 50; i++) {
        snprintf(small, sizeof small, "small%u", i);
        cluster_expect_stored(c, node, small, "{v}");
    }
}

/* n1 owes 5 MB to n2, whose disk is full when it comes back, and to n3; and small values behind them. */
void scenario_hint_behind_a_full_disk(struct cluster *c) {
    const size_t len = 5 << 20; /* more than is on its way at a time */
    char *bytes = mem_zero(len);
    struct world_conf conf;
    struct network_stats before, after;
    char small[16];
    cluster_conf(&conf, 3);
    conf.check_every = 0;
    conf.node.w = 1;
    conf.node.anti_entropy = false;
    c = cluster_make(&conf);
    cluster_form(c);
    cluster_set(c, 1, "first", "v");
    cluster_elapse_ms(c, 200);
    cluster_crash(c, 2);
    cluster_crash(c, 3);
    cluster_elapse_ms(c, 100);
    const struct op big = {
        .kind = CLIENT_WRITE, .key = mem_blob("big", 3), .value = mem_blob(bytes, len)};
    free(bytes);
    cluster_expect_outcome(c, cluster_ask(c, &big), RD_OK);
    blob_unref(big.key);
    blob_unref(big.value);
    for (unsigned i = 0; i < 50; i++) {
        snprintf(small, sizeof small, "small%u", i);
        cluster_set(c, 1, small, "v");
    }
    cluster_elapse_ms(c, 1000);
    cluster_restart(c, 2);
    cluster_elapse_ms(c, 20);
    store_mem_fail(world_disk(cluster_world(c), 1)->store, STORE_MEM_COMMIT, RD_EFULL, UINT64_MAX);
    cluster_restart(c, 3);
    cluster_elapse_ms(c, 10000);
    expect_small(c, 3);
    network_stats(world_network(cluster_world(c)), &before);
    cluster_elapse_ms(c, 60000);
    network_stats(world_network(cluster_world(c)), &after);
    cluster_expect_true(c, after.bytes - before.bytes < 50 << 20,
                        "a full disk is not sent all of it each second");
    store_mem_fail(world_disk(cluster_world(c), 1)->store, STORE_MEM_COMMIT, RD_EFULL, 0);
    cluster_elapse_ms(c, 15000);
    expect_small(c, 2);
    cluster_stop(&c);
}

static void flush_all(struct cluster *c, unsigned node) {
    struct op flush = {.kind = CLIENT_FLUSH, .node = node - 1, .count = 1000};
    do {
        struct op *page = cluster_ask(c, &flush);
        cluster_expect_outcome(c, page, RD_OK);
        flush.cursor = page->next_cursor;
    } while (flush.cursor != 0);
}

/* Only fallbacks have a value, and all its homes are back, when everything is deleted. */
void scenario_hint_and_flush(struct cluster *c) {
    char key[32];
    begin(c, key);
    isolate_homes(c);
    cluster_elapse_ms(c, 100);
    cluster_set(c, 4, key, "v");
    reconnect(c);
    flush_all(c, 6);
    cluster_elapse_ms(c, 3000);
    cluster_expect_everywhere(c, key, "");
}

/* Only fallbacks know that a value is deleted, and do not get that to its homes, when everything is: so it is deleted there once more. */
void scenario_flush_and_a_hinted_deletion(struct cluster *c) {
    char key[32];
    begin(c, key);
    cluster_set(c, 1, key, "v");
    cluster_elapse_ms(c, 100);
    struct op *seen = cluster_get(c, 4, key);
    isolate_homes(c);
    cluster_elapse_ms(c, 100);
    cluster_dynset(c, 4, key, NULL, seen);
    for (unsigned fallback = 4; fallback <= 6; fallback++) {
        for (unsigned home = 1; home <= 3; home++) {
            cluster_lose(c, fallback, home, WIRE_WRITE, 1000);
        }
    }
    reconnect(c);
    cluster_expect(c, 1, key, "v"); /* as sloppy quorums have it */
    flush_all(c, 1);
    cluster_expect(c, 1, key, "");
    cluster_expect(c, 2, key, "");
}

enum { MACHINES = 3, SHARING_NODES = 4 * MACHINES };

/* Sets `key` while its last `offline` homes are cut off. Each node that takes a hint must be on
 * another machine than the node that coordinates. */
static void write_without_homes(struct cluster *c, const char *key, unsigned offline) {
    unsigned homes[3];
    cluster_homes(c, key, homes, 3);
    for (unsigned i = 3 - offline; i < 3; i++) {
        cluster_isolate(c, homes[i]);
    }
    cluster_elapse_ms(c, 100);
    unsigned writer = offline < 3 ? homes[0] : (homes[0] - 1 + MACHINES) % SHARING_NODES + 1;
    cluster_set(c, writer, key, "v");
    cluster_elapse_ms(c, 100);
    unsigned elsewhere = 0;
    for (unsigned node = 1; node <= SHARING_NODES; node++) {
        bool has_hint = node != writer && stats_of(c, node).hints_pending > 0;
        elsewhere += has_hint && node % MACHINES != writer % MACHINES;
    }
    cluster_expect_true(c, elsewhere == 2, "both other copies are on other machines");
    cluster_expect(c, writer, key, "v");
    heal(c);
}

/* Three machines with four nodes each, and a zone for each machine. A write that is acknowledged
 * by two nodes of one machine would be lost with that machine. */
void scenario_fallbacks_on_other_machines(struct cluster *c) {
    struct world_conf conf;
    assert(c == NULL);
    cluster_conf(&conf, SHARING_NODES);
    conf.zones = MACHINES;
    c = cluster_make(&conf);
    cluster_form(c);
    cluster_set(c, 1, "first", "v");
    cluster_elapse_ms(c, 100);
    for (unsigned i = 0; i < 8; i++) {
        char key[32];
        snprintf(key, sizeof key, "k%u", i);
        write_without_homes(c, key, 2 + i % 2);
    }
    cluster_stop(&c);
}

/* ---- own_hint_is_owed_to_who_failed ---------------------------------------------------------- */

static void fail_commits(struct cluster *c, unsigned node, uint64_t count) {
    store_mem_fail(world_disk(cluster_world(c), node - 1)->store, STORE_MEM_COMMIT, RD_EIO, count);
}

/* No home coordinates, since their disks fail, so n4 does. The disk of n1 takes the write after
 * all. n4's copy is the second of W, and must reach another home than n1, although there is no room
 * for hints on which no acknowledgement rests. */
void scenario_own_hint_is_owed_to_who_failed(struct cluster *c) {
    char key[32], value[2001] = {0};
    memset(value, 'v', sizeof value - 1);
    cluster_key_at(c, n123, 3, key);
    cluster_set(c, 1, "founded", "yes");
    cluster_elapse_ms(c, 1000);
    node_set_handoff(world_node(cluster_world(c), 3), true, true, 2250, 0);
    for (unsigned node = 1; node <= 3; node++) {
        fail_commits(c, node, UINT64_MAX);
    }
    cluster_await(c, cluster_set_later(c, 1, "fails", "v"));
    cluster_await(c, cluster_set_later(c, 2, "fails", "v"));
    cluster_await(c, cluster_set_later(c, 3, "fails", "v"));
    fail_commits(c, 1, 0);
    cluster_set(c, 4, key, value);
    cluster_elapse_ms(c, 1000);
    cluster_crash(c, 1);
    fail_commits(c, 2, 0);
    fail_commits(c, 3, 0);
    cluster_elapse_ms(c, 5000);
    cluster_expect_true(c, cluster_get(c, 2, key)->object.count == 1, "n2 or n3 has the value");
}

/* With N=2, the disk of n2 takes long to commit a write, and damages its row meanwhile. n3 stands
 * in, and its hint finds the write in the memory of n2. */
void scenario_hint_meets_unnoticed_damage(struct cluster *none) {
    struct world_conf conf;
    char key[32];
    (void)none;
    cluster_conf(&conf, 3);
    conf.node.n = 2;
    conf.node.anti_entropy = false;
    struct cluster *c = cluster_make(&conf);
    cluster_form(c);
    cluster_set(c, 1, "first", "v");
    cluster_key_at(c, n123, 2, key);
    cluster_elapse_ms(c, 100);
    struct world *world = cluster_world(c);
    world_disk(world, 1)->busy_until_us[DISK_REST] = world_now_us(world) + 400000;
    struct op *set = cluster_set_later(c, 1, key, "v");
    cluster_elapse_ms(c, 10);
    cluster_damage(c, 2, key);
    cluster_expect_outcome(c, set, RD_OK);
    cluster_expect_true(c, set->stand_ins == 1, "the acknowledgement rests on a hint");
    heal(c);
    cluster_expect_stored(c, 2, key, "{v}");
    cluster_stop(&c);
}
