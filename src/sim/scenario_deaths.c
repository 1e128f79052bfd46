/* Scenarios: a member loses its disk while partitions move. The join or leave has to end all
 * the same, and lose nothing. */
#include <assert.h>

#include "base/text.h"
#include "sim/mem.h"
#include "sim/scenario.h"
#include "sim/scenario_places.h"

enum { MOVER = 4, DOWN_MS = 7000, SETTLED_MS = 15000 };

struct death {
    bool leaves; /* MOVER does; else it joins */
    unsigned victim;
    unsigned after_ms; /* of the join or leave */
    bool is_removed;   /* else an empty node answers at its address */
};

static struct cluster *begin(unsigned machines, unsigned founders) {
    struct world_conf conf;
    cluster_conf(&conf, machines);
    conf.node.partitions = 16;
    conf.node.trace = false;
    conf.check_every = 64;
    return places_begin_with(&conf, founders);
}

static struct cluster *begin_moving(const struct death *death) {
    struct cluster *c = begin(MOVER, death->leaves ? MOVER : MOVER - 1);
    places_write(c, 1, "v");
    if (death->leaves) {
        places_leave(c, MOVER);
    } else {
        cluster_restart(c, MOVER);
    }
    return c;
}

static void die(const struct death *death) {
    struct cluster *c = begin_moving(death);
    const struct node_id dead = node_self(world_node(cluster_world(c), death->victim - 1));
    cluster_elapse_ms(c, death->after_ms);
    cluster_crash(c, death->victim);
    cluster_wipe(c, death->victim);
    cluster_elapse_ms(c, DOWN_MS);
    if (death->is_removed) {
        places_remove(c, 1, &dead, false);
    } else {
        cluster_restart(c, death->victim);
    }
    cluster_elapse_ms(c, SETTLED_MS);
    if (!death->leaves) {
        places_await(c, MOVER, MEMBER_MEMBER);
    }
    places_expect_whole(c, "v");
    cluster_stop(&c);
}

void scenario_giver_dies_for_good(struct cluster *c) {
    assert(c == NULL);
    for (unsigned ms = 250; ms <= 400; ms += 50) {
        die(&(struct death){.victim = 3, .after_ms = ms});
        die(&(struct death){.victim = 3, .after_ms = ms, .is_removed = true});
        die(&(struct death){.leaves = true, .victim = MOVER, .after_ms = ms, .is_removed = true});
    }
}

/* n4 is let in, but no frame of that kind gets through before it dies. */
static struct node_id lose_joiner(struct cluster *c, enum wire_kind kind) {
    places_write(c, 1, "v");
    for (unsigned node = 1; node < MOVER; node++) {
        cluster_lose(c, MOVER, node, kind, UINT32_MAX);
    }
    cluster_restart(c, MOVER);
    cluster_elapse_ms(c, 1000);
    const struct node_id dead = node_self(world_node(cluster_world(c), MOVER - 1));
    cluster_crash(c, MOVER);
    (void)cluster_release(c);
    return dead;
}

void scenario_joiner_dies_after_asking(struct cluster *c) {
    struct node_stats stats;
    assert(c == NULL);
    c = begin(MOVER, MOVER - 1);
    (void)lose_joiner(c, WIRE_TRANSFER);
    cluster_elapse_ms(c, 70000);
    node_stats(world_node(cluster_world(c), 0), &stats);
    cluster_expect_true(c, stats.members == MOVER - 1, "it is given up");
    cluster_stop(&c);
}

/* Nobody knows its weight, and without that no partition can move. */
void scenario_unknown_joiner_is_replaced(struct cluster *c) {
    char id[NODE_ID_HEX + 1];
    assert(c == NULL);
    c = begin(MOVER + 1, MOVER - 1);
    const struct node_id dead = lose_joiner(c, WIRE_ENTRIES);
    text_hex(dead.bytes, NODE_ID_BYTES, id);
    cluster_elapse_ms(c, DOWN_MS);
    cluster_restart(c, MOVER + 1);
    const struct op replace = {
        .kind = CLIENT_REPLACE, .node = MOVER, .key = mem_blob(id, NODE_ID_HEX)};
    (void)cluster_await(c, cluster_ask(c, &replace));
    blob_unref(replace.key);
    cluster_elapse_ms(c, 70000);
    cluster_expect_true(c, places_held(c, 1, MOVER + 1) > 0, "the new node gets its share");
    cluster_stop(&c);
}

/* Only n1 and n3 have the writes. If n3 handed over to n1, one disk would have them. */
void scenario_leaver_has_the_second_copy(struct cluster *c) {
    assert(c == NULL);
    c = begin(3, 3);
    const struct node_id dead = node_self(world_node(cluster_world(c), 0));
    places_write(c, 1, "old");
    cluster_isolate(c, 2);
    places_write(c, 1, "v");
    places_leave(c, 3);
    cluster_elapse_ms(c, SETTLED_MS);
    cluster_crash(c, 1);
    cluster_heal_all(c);
    cluster_elapse_ms(c, DOWN_MS);
    places_remove(c, 2, &dead, false);
    places_await(c, 3, MEMBER_REMOVED);
    places_expect(c, 2, "v");
    cluster_stop(&c);
}

/* n1 has not been able to store anything since it started. */
void scenario_remove_on_a_full_disk(struct cluster *c) {
    char id[NODE_ID_HEX + 1];
    assert(c == NULL);
    c = begin(2, 2);
    places_write(c, 1, "v");
    const struct node_id dead = node_self(world_node(cluster_world(c), 1));
    text_hex(dead.bytes, NODE_ID_BYTES, id);
    cluster_crash(c, 1);
    cluster_crash(c, 2);
    store_mem_fail(world_disk(cluster_world(c), 0)->store, STORE_MEM_COMMIT, RD_EFULL, UINT64_MAX);
    cluster_restart(c, 1);
    cluster_elapse_ms(c, DOWN_MS);
    const struct op remove = {.kind = CLIENT_REMOVE, .key = mem_blob(id, NODE_ID_HEX)};
    cluster_expect_outcome(c, cluster_ask(c, &remove), RD_EREFUSED);
    blob_unref(remove.key);
    cluster_expect_outcome(c, cluster_ask(c, &(struct op){.kind = CLIENT_LEAVE}), RD_EUNKNOWN);
    cluster_stop(&c);
}
