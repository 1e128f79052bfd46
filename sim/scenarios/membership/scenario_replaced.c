/* Scenarios: a machine dies for good, and a fresh one elsewhere takes its places by command (replication/rebalance/claim.h). */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_places.h"
#include "sim/store/store_mem.h"
#include "sim/world/parts/mem.h"

#define MEMBERS 5
#define FRESH 6 /* the first machine that is no member */

/* Five members with some keys, and so many machines that are off. */
static struct cluster *begin(unsigned fresh, uint64_t seed) {
    struct world_conf conf;
    cluster_conf(&conf, MEMBERS + fresh);
    conf.seed = seed;
    struct cluster *c = cluster_make(&conf);
    for (unsigned node = 1; node <= MEMBERS; node++) {
        cluster_restart(c, node);
    }
    for (unsigned node = 1; node <= MEMBERS; node++) {
        cluster_await_up(c, node);
    }
    places_write(c, 1, "v1");
    return c;
}

static void name_of(struct cluster *c, unsigned node, char id[NODE_ID_HEX + 1]) {
    struct node_id self = node_self(world_node(cluster_world(c), node - 1));
    text_hex(self.bytes, NODE_ID_BYTES, id);
}

/* DYNCLUSTER REPLACE `id`, sent to `node`. */
static struct op *replace_later(struct cluster *c, unsigned node, const char *id) {
    struct op request = {.kind = CLIENT_REPLACE, .node = node - 1, .key = mem_blob(id, strlen(id))};
    struct op *op = cluster_ask(c, &request);
    blob_unref(request.key);
    return op;
}

static struct op *replace(struct cluster *c, unsigned node, const char *id) {
    return cluster_await(c, replace_later(c, node, id));
}

static void expect_said(struct cluster *c, const struct op *op, enum rd_err err, const char *text) {
    cluster_expect_true(c, op->err == err && strstr(op->text, text) != NULL, text);
}

/* ---- replaced_elsewhere ---------------------------------------------------------------------- */

#define MAX_WRITES 4000

struct writes { /* each to a key of its own */
    struct op *ops[MAX_WRITES];
    unsigned count;
};

/* Clients go on writing through the members that live, one every 10 ms. */
static void go_on(struct cluster *c, struct writes *writes, unsigned ms) {
    static const unsigned living[] = {1, 2, 4, 5};
    for (unsigned i = 0; i < ms / 10; i++) {
        char key[16];
        assert(writes->count < MAX_WRITES);
        snprintf(key, sizeof key, "new%u", writes->count);
        writes->ops[writes->count] = cluster_set_later(c, living[writes->count % 4], key, "x");
        writes->count++;
        cluster_elapse_ms(c, 10);
    }
}

/* Whatever was acknowledged is there, for all who read a quorum. */
static void expect_all_kept(struct cluster *c, const struct writes *writes) {
    unsigned acknowledged = 0;
    for (unsigned i = 0; i < writes->count; i++) {
        char key[16];
        snprintf(key, sizeof key, "new%u", i);
        if (cluster_await(c, writes->ops[i])->err == RD_OK) {
            struct op *read = places_read(c, i % 2 == 0 ? FRESH : 4, key, 2);
            cluster_expect_true(c, read->err == RD_OK && read->object.count == 1,
                                "an acknowledged write is there");
            acknowledged++;
        }
    }
    cluster_expect_true(c, acknowledged > writes->count - 10, "writes went on all the time");
}

static void expect_same_places(struct cluster *c, unsigned before[PLACES_KEYS][3]) {
    for (unsigned i = 0; i < PLACES_KEYS; i++) {
        unsigned after[3];
        char key[16];
        places_key(i, key);
        cluster_homes(c, key, after, 3);
        for (unsigned h = 0; h < 3; h++) {
            cluster_expect_true(c, after[h] == (before[i][h] == 3 ? FRESH : before[i][h]),
                                "the fresh node has the places of n3, and no other has moved");
        }
    }
}

/* All are off for a while. Then n3's machine is back where it was, first with its old disk, then with an empty one, and its successor is not there: nobody
 * may take it for that one. */
static void wake_the_dead(struct cluster *c) {
    for (unsigned node = 1; node <= FRESH; node++) {
        cluster_crash(c, node);
    }
    for (unsigned node = 1; node <= MEMBERS; node++) {
        cluster_restart(c, node);
    }
    cluster_elapse_ms(c, 5000);
    struct op *op = cluster_await(c, cluster_set_later(c, 3, "w1", "zombie"));
    cluster_expect_true(c, op->err == RD_EREMOVED, "the old disk serves nothing");
    cluster_crash(c, 3);
    cluster_wipe(c, 3);
    cluster_restart(c, 3);
    cluster_elapse_ms(c, 20000);
    cluster_expect_true(c, places_status(c, 1, 3) == MEMBER_REMOVED,
                        "an empty one does not take the places of its successor");
    op = cluster_await(c, cluster_set_later(c, 3, "w1", "nobody"));
    cluster_expect_true(c, op->err == RD_ECLUSTERDOWN, "it waits");
    cluster_crash(c, 3);
    cluster_restart(c, FRESH);
    for (unsigned node = 1; node <= FRESH; node++) {
        if (node != 3) {
            cluster_await_up(c, node);
        }
    }
}

void scenario_replaced_elsewhere(struct cluster *c) {
    unsigned before[PLACES_KEYS][3];
    char key[16], id[NODE_ID_HEX + 1];
    static const struct writes none;
    struct writes writes = none;
    assert(c == NULL);
    c = begin(1, 1);
    for (unsigned i = 0; i < PLACES_KEYS; i++) {
        places_key(i, key);
        cluster_homes(c, key, before[i], 3);
    }
    name_of(c, 3, id);
    go_on(c, &writes, 500);
    cluster_crash(c, 3); /* with all there the fresh one would join as one more */
    cluster_restart(c, FRESH);
    go_on(c, &writes, 1000);
    expect_said(c, replace(c, FRESH, id), RD_EREFUSED, "may be alive");
    expect_said(c, cluster_await(c, cluster_set_later(c, FRESH, "w1", "x")), RD_ECLUSTERDOWN,
                "has not accepted this node");
    go_on(c, &writes, 7000);
    id[8] = 0; /* so much is shown in logs */
    struct op *op = replace_later(c, FRESH, id);
    go_on(c, &writes, 200);
    cluster_expect_outcome(c, op, RD_OK);
    cluster_expect_true(c, places_status(c, FRESH, FRESH) == MEMBER_JOINING, "it is to be filled");
    while (!places_all_say(c, FRESH, MEMBER_MEMBER)) {
        go_on(c, &writes, 100);
    }
    go_on(c, &writes, 1000);
    expect_same_places(c, before);
    expect_all_kept(c, &writes);
    cluster_elapse_ms(c, 5000);
    places_expect_whole(c, "v1");
    wake_the_dead(c);
    expect_same_places(c, before);
    expect_all_kept(c, &writes);
    places_expect_whole(c, "v1");
    cluster_stop(&c);
}

/* ---- replace_repeated ------------------------------------------------------------------------ */

/* n3 is down for good, and everybody knows; the fresh nodes wait. Writes n3's id. */
static struct cluster *begin_dead(unsigned fresh, uint64_t seed, char id[NODE_ID_HEX + 1]) {
    struct cluster *c = begin(fresh, seed);
    name_of(c, 3, id);
    cluster_crash(c, 3);
    for (unsigned i = 0; i < fresh; i++) {
        cluster_restart(c, FRESH + i);
    }
    cluster_elapse_ms(c, 10000);
    return c;
}

static void expect_replaced(struct cluster *c, unsigned members) {
    places_await(c, FRESH, MEMBER_MEMBER);
    cluster_elapse_ms(c, 5000);
    for (unsigned node = 1; node <= FRESH; node++) {
        struct node_stats stats;
        if (places_runs(c, node)) {
            node_stats(world_node(cluster_world(c), node - 1), &stats);
            cluster_expect_true(c, stats.members == members, "one has come for one that is gone");
        }
    }
    places_expect_whole(c, "v1");
}

/* The first frame of a kind is lost on each way between the members and the fresh node; or all ways are cut for a second, `cut_ms` after the command. */
static void lose_and_repeat(enum wire_kind kind, unsigned cut_ms) {
    char id[NODE_ID_HEX + 1];
    struct cluster *c = begin_dead(1, 1, id);
    for (unsigned node = 1; node <= MEMBERS && cut_ms == 0; node++) {
        cluster_lose(c, node, FRESH, kind, 1);
        cluster_lose(c, FRESH, node, kind, 1);
    }
    struct op *op = replace_later(c, FRESH, id);
    if (cut_ms > 0) {
        cluster_elapse_ms(c, cut_ms);
        cluster_isolate(c, FRESH);
        cluster_elapse_ms(c, 1000);
        cluster_heal_all(c);
    }
    for (unsigned times = 0; cluster_await(c, op)->err != RD_OK; times++) {
        cluster_expect_true(c, times < 3 && op->err == RD_EUNKNOWN, "repeated, it succeeds");
        op = replace_later(c, FRESH, id);
    }
    expect_replaced(c, MEMBERS);
    cluster_stop(&c);
}

void scenario_replace_repeated(struct cluster *c) {
    char id[NODE_ID_HEX + 1], other[NODE_ID_HEX + 1];
    assert(c == NULL);
    c = begin_dead(1, 1, id);
    name_of(c, 2, other);
    expect_said(c, replace(c, FRESH, "0123456789"), RD_EREFUSED, "no member has an id");
    struct op *first = replace_later(c, FRESH, id);
    struct op *second = replace_later(c, FRESH, id);
    struct op *third = replace_later(c, FRESH, other);
    cluster_expect_outcome(c, first, RD_OK);
    cluster_expect_outcome(c, second, RD_OK);
    expect_said(c, cluster_await(c, third), RD_EREFUSED, "already asking");
    cluster_expect_outcome(c, replace_later(c, FRESH, id), RD_OK);
    expect_said(c, replace(c, FRESH, other), RD_EREFUSED, "a member already");
    expect_said(c, replace(c, 1, id), RD_EREFUSED, "a member already");
    expect_replaced(c, MEMBERS);
    cluster_stop(&c);

    lose_and_repeat(WIRE_CLAIM, 0);
    lose_and_repeat(WIRE_WELCOME, 0);
    lose_and_repeat(WIRE_BORN, 0);
    for (unsigned ms = 1; ms <= 60; ms += 3) {
        lose_and_repeat(WIRE_PING, ms);
    }
}

/* ---- replaced_beside_an_empty_one ------------------------------------------------------------ */

/* n5 hears at once who has the places of n3, but has no link to it. Just then the machine of n3 is back, with an empty disk: n5 must not take it for the
 * successor that it looks for. */
void scenario_replaced_beside_an_empty_one(struct cluster *c) {
    char id[NODE_ID_HEX + 1];
    assert(c == NULL);
    c = begin_dead(1, 1, id);
    cluster_wipe(c, 3);
    cluster_cut(c, 5, FRESH);
    for (unsigned node = 1; node <= MEMBERS; node++) {
        cluster_lose(c, node, 5, WIRE_ENTRIES, 1000);
    }
    struct op *op = replace_later(c, FRESH, id);
    while (places_status(c, 5, FRESH) == MEMBER_REMOVED) {
        cluster_elapse_ms(c, 1);
    }
    cluster_restart(c, 3);
    cluster_expect_outcome(c, op, RD_OK);
    cluster_elapse_ms(c, 5000);
    cluster_heal_all(c);
    places_await(c, 3, MEMBER_MEMBER); /* as one more, with places of its own */
    expect_replaced(c, MEMBERS + 1);
    cluster_stop(&c);
}

/* ---- replace_asked_by_two -------------------------------------------------------------------- */

/* n6 reaches n1 alone and n7 n2, and neither member hears at once what the other one has said. One of the two gets the places; the other begins anew, and joins. */
void scenario_replace_asked_by_two(struct cluster *c) {
    assert(c == NULL);
    for (uint64_t seed = 1; seed <= 6; seed++) {
        char id[NODE_ID_HEX + 1];
        c = begin_dead(2, seed, id);
        for (unsigned node = 1; node <= MEMBERS; node++) {
            for (unsigned fresh = 0; fresh < 2; fresh++) {
                if (node != 1 + fresh) {
                    cluster_cut(c, FRESH + fresh, node);
                }
            }
        }
        for (unsigned node = 2; node <= MEMBERS; node++) {
            cluster_lose(c, 1, node, WIRE_BORN, 1);
            cluster_lose(c, 2, node == 2 ? 1 : node, WIRE_BORN, 1);
        }
        struct op *one = replace_later(c, FRESH, id), *two = replace_later(c, FRESH + 1, id);
        cluster_await(c, one);
        cluster_await(c, two);
        cluster_heal_all(c);
        cluster_elapse_ms(c, 10000);
        bool first = node_is_outdated(world_node(cluster_world(c), FRESH - 1));
        bool second = node_is_outdated(world_node(cluster_world(c), FRESH));
        cluster_expect_true(c, first != second, "one has them, and the other hears so");
        unsigned lost = first ? FRESH : FRESH + 1;
        expect_said(c, first ? two : one, RD_OK, "");
        if ((first ? one : two)->err != RD_OK) { /* it may have heard so before it answered */
            expect_said(c, first ? one : two, RD_EREFUSED, "at the same time");
        }
        cluster_crash(c, lost); /* as the server does by itself */
        cluster_wipe(c, lost);
        cluster_restart(c, lost);
        places_await(c, lost, MEMBER_MEMBER); /* as one more */
        places_await(c, 2 * FRESH + 1 - lost, MEMBER_MEMBER);
        cluster_elapse_ms(c, 5000);
        places_expect_whole(c, "v1");
        cluster_stop(&c);
    }
}

/* ---- replace_of_two -------------------------------------------------------------------------- */

/* Six members, five homes for each key, and n7 is fresh. n1 gives it the places of n3, and is cut off before anybody hears of that. */
static struct cluster *begin_unheard(uint64_t seed) {
    struct world_conf conf;
    char id[NODE_ID_HEX + 1];
    cluster_conf(&conf, 7);
    conf.seed = seed;
    conf.node.n = 5;
    conf.node.r = conf.node.w = 3;
    struct cluster *c = cluster_make(&conf);
    for (unsigned node = 1; node <= 6; node++) {
        cluster_restart(c, node);
    }
    for (unsigned node = 1; node <= 6; node++) {
        cluster_await_up(c, node);
    }
    places_write(c, 1, "v1");
    name_of(c, 3, id);
    cluster_crash(c, 3);
    cluster_restart(c, 7);
    cluster_elapse_ms(c, 10000);
    for (unsigned node = 2; node <= 7; node++) {
        cluster_lose(c, 1, node, WIRE_BORN, 1000);
        if (node < 7) {
            cluster_cut(c, 7, node);
        }
    }
    struct op *op = replace_later(c, 7, id);
    for (unsigned ms = 0; places_status(c, 1, 7) == MEMBER_REMOVED; ms++) {
        cluster_expect_true(c, ms < 1000, "n1 gives it the places");
        cluster_elapse_ms(c, 1);
    }
    cluster_isolate(c, 1);
    cluster_expect_outcome(c, op, RD_EUNKNOWN);
    cluster_release(c);
    return c;
}

/* True if n2 takes n7 for a home of `key`. */
static bool is_home(struct cluster *c, const char *key) {
    struct world *world = cluster_world(c);
    const struct node *at = world_node(world, 1);
    struct node_id id = node_self(world_node(world, 6));
    uint16_t homes[5];
    size_t count, partition = slot_partition(node_slot(at, key, strlen(key)), node_partitions(at));
    node_preflist(at, (uint16_t)partition, homes, 5, &count);
    for (size_t i = 0; i < count; i++) {
        struct member_view view;
        node_member(at, homes[i], world_instant(world, 1), &view);
        if (node_id_compare(&view.id, &id) == 0) {
            return true;
        }
    }
    return false;
}

/* Then n3 wakes up and n4 dies, and n7, started anew, gets the places of n4 from others, and is
 * filled. When n1 is back n7 may be the one that has those of n3; returns whether it is.
 * `from_n1`: it hears so from n1 itself, and compares with it. But n1 lacks what was written
 * meanwhile: that alone does not fill it. */
static bool replace_two(uint64_t seed, bool from_n1) {
    char id[NODE_ID_HEX + 1], key[32];
    struct cluster *c = begin_unheard(seed);
    name_of(c, 4, id);
    cluster_crash(c, 7);
    cluster_crash(c, 4);
    cluster_restart(c, 3);
    for (unsigned node = 2; node <= 6; node++) {
        cluster_heal(c, 7, node);
    }
    cluster_restart(c, 7);
    cluster_elapse_ms(c, 15000);
    cluster_expect_outcome(c, replace_later(c, 7, id), RD_OK);
    for (unsigned ticks = 0; places_status(c, 2, 7) != MEMBER_MEMBER; ticks++) {
        cluster_expect_true(c, ticks < 1200, "it is filled");
        cluster_elapse_ms(c, 50);
    }
    unsigned number = 1;
    do { /* a key that n4 had nothing to do with */
        snprintf(key, sizeof key, "k%u", number++);
    } while (is_home(c, key));
    cluster_set(c, 2, key, "v");
    if (from_n1) {
        cluster_lose(c, 7, 1, WIRE_WRITE, 1000);
        cluster_heal(c, 1, 7);
    } else {
        cluster_heal_all(c);
    }
    bool home = false;
    for (unsigned ms = 0; ms < 3000; ms++) {
        home |= is_home(c, key);
        if (is_home(c, key) && places_status(c, 2, 7) == MEMBER_MEMBER) {
            cluster_expect_stored(c, 7, key, "{v}");
        }
        cluster_elapse_ms(c, 1);
    }
    cluster_stop(&c);
    return home;
}

void scenario_replace_of_two(struct cluster *c) {
    unsigned moved = 0;
    assert(c == NULL);
    for (uint64_t seed = 1; seed <= 6; seed++) {
        moved += replace_two(seed, false);
        moved += replace_two(seed, true);
    }
    if (moved == 0) {
        fprintf(stderr, "no seed has the names in an order for which this matters\n");
        abort();
    }
}

/* ---- replace_on_a_full_disk ------------------------------------------------------------------ */

/* The fresh machine's disk rejects writes: whoever gives the command hears so, whether or not the
 * node knew when it came. */
void scenario_replace_on_a_full_disk(struct cluster *c) {
    char id[NODE_ID_HEX + 1];
    assert(c == NULL);
    c = begin(1, 1);
    name_of(c, 3, id);
    cluster_crash(c, 3);
    cluster_elapse_ms(c, 10000);
    struct store *store = world_disk(cluster_world(c), FRESH - 1)->store;
    store_mem_fail(store, STORE_MEM_COMMIT, RD_EFULL, UINT64_MAX);
    assert(world_start(cluster_world(c), FRESH - 1) == RD_OK);
    expect_said(c, replace(c, FRESH, id), RD_EUNKNOWN, "rejects writes");
    expect_said(c, replace(c, FRESH, id), RD_EREFUSED, "rejects writes");
    store_mem_fail(store, STORE_MEM_COMMIT, RD_EFULL, 0);
    cluster_elapse_ms(c, 10000);
    cluster_expect_outcome(c, replace_later(c, FRESH, id), RD_OK);
    cluster_stop(&c);
}

/* ---- replaced_beside_an_old_copy ------------------------------------------------------------- */

/* One of two machines is lost, and a fresh one elsewhere takes its places. Then the other's disk is
 * put back to a state from before that: it has never heard of the fresh one, nor knows where it is.
 */
void scenario_replaced_beside_an_old_copy(struct cluster *c) {
    struct world_conf conf;
    char id[NODE_ID_HEX + 1];
    struct store_mem_image *old = NULL;
    assert(c == NULL);
    cluster_conf(&conf, 3);
    conf.node.n = 2;
    conf.node.w = 1;
    c = cluster_make(&conf);
    cluster_restart(c, 1);
    cluster_restart(c, 2);
    cluster_await_up(c, 2);
    cluster_set(c, 1, "k", "v");
    cluster_elapse_ms(c, 1000);
    struct store *store = world_disk(cluster_world(c), 1)->store;
    mem_must(store_mem_snapshot(store, &old));
    name_of(c, 1, id);
    cluster_crash(c, 1);
    cluster_restart(c, 3);
    cluster_elapse_ms(c, 10000);
    cluster_expect_outcome(c, replace_later(c, 3, id), RD_OK);
    cluster_crash(c, 2);
    mem_must(store_mem_restore(store, old));
    store_mem_image_free(&old);
    cluster_restart(c, 2);
    places_await(c, 3, MEMBER_MEMBER);
    cluster_await_up(c, 2);
    cluster_await_up(c, 3);
    cluster_expect_everywhere(c, "k", "v");
    cluster_stop(&c);
}
