/* Scenarios: a member loses its disk while partitions move. The join or leave has to end all
 * the same, and lose nothing. */
#include <assert.h>

#include "base/text.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_places.h"
#include "sim/world/parts/mem.h"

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

static struct node_id id_of(struct cluster *c, unsigned node) {
    return node_self(world_node(cluster_world(c), node - 1));
}

/* Gives `node` a command about that member, and returns its outcome. */
static enum rd_err command(struct cluster *c, unsigned node, enum client_op kind,
                           const struct node_id *member) {
    char id[NODE_ID_HEX + 1];
    text_hex(member->bytes, NODE_ID_BYTES, id);
    const struct op request = {.kind = kind, .node = node - 1, .key = mem_blob(id, NODE_ID_HEX)};
    const enum rd_err err = cluster_await(c, cluster_ask(c, &request))->err;
    blob_unref(request.key);
    return err;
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
    const struct node_id dead = id_of(c, death->victim);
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
    const struct node_id dead = id_of(c, MOVER);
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
    assert(c == NULL);
    c = begin(MOVER + 1, MOVER - 1);
    const struct node_id dead = lose_joiner(c, WIRE_ENTRIES);
    cluster_elapse_ms(c, DOWN_MS);
    cluster_restart(c, MOVER + 1);
    (void)command(c, MOVER + 1, CLIENT_REPLACE, &dead);
    cluster_elapse_ms(c, 70000);
    cluster_expect_true(c, places_held(c, 1, MOVER + 1) > 0, "the new node gets its share");
    cluster_stop(&c);
}

/* Only n1 and n3 have the writes. If n3 handed over to n1, one disk would have them. */
void scenario_leaver_has_the_second_copy(struct cluster *c) {
    assert(c == NULL);
    c = begin(3, 3);
    const struct node_id dead = id_of(c, 1);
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
    assert(c == NULL);
    c = begin(2, 2);
    places_write(c, 1, "v");
    const struct node_id dead = id_of(c, 2);
    cluster_crash(c, 1);
    cluster_crash(c, 2);
    store_mem_fail(world_disk(cluster_world(c), 0)->store, STORE_MEM_COMMIT, RD_EFULL, UINT64_MAX);
    cluster_restart(c, 1);
    cluster_elapse_ms(c, DOWN_MS);
    cluster_expect_true(c, command(c, 1, CLIENT_REMOVE, &dead) == RD_EREFUSED, "it cannot know");
    cluster_expect_outcome(c, cluster_ask(c, &(struct op){.kind = CLIENT_LEAVE}), RD_EUNKNOWN);
    cluster_stop(&c);
}

/* ---- a second thing during a repair ---------------------------------------------------------- */

/* Until cluster_release no exchange with `node` gets anywhere. */
static void stall(struct cluster *c, unsigned node) {
    for (unsigned other = 1; other <= world_nodes(cluster_world(c)); other++) {
        cluster_lose(c, node, other, WIRE_NODES_ANSWER, UINT32_MAX);
        cluster_lose(c, other, node, WIRE_NODES_ANSWER, UINT32_MAX);
    }
}

/* n2 has come back empty, and its rebuild stands still. */
static struct cluster *begin_rebuild(unsigned nodes) {
    struct cluster *c = begin(nodes, nodes);
    places_write(c, 1, "v");
    cluster_elapse_ms(c, 100);
    stall(c, 2);
    cluster_crash(c, 2);
    cluster_wipe(c, 2);
    cluster_restart(c, 2);
    places_await(c, 2, MEMBER_JOINING);
    return c;
}

static struct node_id kill_for_good(struct cluster *c, unsigned node) {
    const struct node_id dead = id_of(c, node);
    cluster_crash(c, node);
    cluster_elapse_ms(c, DOWN_MS);
    return dead;
}

/* The rebuild waits for n3, so the removal of n3 must not wait for the rebuild. */
void scenario_second_death_during_a_rebuild(struct cluster *c) {
    assert(c == NULL);
    c = begin_rebuild(4);
    const struct node_id dead = kill_for_good(c, 3);
    (void)cluster_release(c);
    cluster_expect_true(c, command(c, 1, CLIENT_REMOVE, &dead) == RD_EREFUSED, "it needs FORCE");
    places_remove(c, 1, &dead, true);
    places_await(c, 2, MEMBER_MEMBER);
    cluster_elapse_ms(c, SETTLED_MS);
    places_expect_whole(c, "v");
    cluster_stop(&c);
}

/* n3 is to leave: not while the trouble lasts that cluster_release ends. */
static void expect_leave_to_wait(struct cluster *c) {
    const uint32_t held = places_held(c, 3, 3);
    cluster_elapse_ms(c, SETTLED_MS);
    cluster_expect_true(c, places_held(c, 3, 3) == held, "it keeps the second copy");
    (void)cluster_release(c);
    places_await(c, 3, MEMBER_REMOVED);
    places_expect(c, 2, "v");
    cluster_stop(&c);
}

void scenario_leave_during_a_rebuild(struct cluster *c) {
    assert(c == NULL);
    c = begin_rebuild(3);
    places_leave(c, 3);
    expect_leave_to_wait(c);
}

/* n3 has compared with n2 before that missed the writes. */
void scenario_leaver_compares_again(struct cluster *c) {
    assert(c == NULL);
    c = begin(3, 3);
    places_write(c, 1, "old");
    cluster_lose(c, 3, 1, WIRE_TRANSFER, UINT32_MAX);
    cluster_lose(c, 3, 2, WIRE_TRANSFER, UINT32_MAX);
    places_leave(c, 3);
    cluster_elapse_ms(c, DOWN_MS);
    cluster_isolate(c, 2);
    places_write(c, 1, "v");
    (void)cluster_release(c);
    stall(c, 2);
    cluster_heal_all(c);
    expect_leave_to_wait(c);
}

/* n2 is slow to take its share, of the dead node and of the leaver. */
void scenario_leave_during_a_removal(struct cluster *c) {
    assert(c == NULL);
    c = begin(4, 4);
    places_write(c, 1, "v");
    const struct node_id dead = kill_for_good(c, 4);
    cluster_lose(c, 2, 1, WIRE_TRANSFER, UINT32_MAX);
    cluster_lose(c, 2, 3, WIRE_TRANSFER, UINT32_MAX);
    places_remove(c, 1, &dead, false);
    places_leave(c, 3);
    cluster_elapse_ms(c, SETTLED_MS);
    const struct node_id second = kill_for_good(c, 1);
    (void)cluster_release(c);
    places_remove(c, 2, &second, true);
    places_await(c, 3, MEMBER_REMOVED);
    places_expect(c, 2, "v");
    cluster_stop(&c);
}

/* n2 does not know that n3 has got partitions, and closes its estate at once. */
void scenario_gift_to_a_closed_estate(struct cluster *c) {
    assert(c == NULL);
    c = begin(3, 2);
    places_write(c, 1, "v");
    cluster_lose(c, 3, 1, WIRE_TRANSFER, UINT32_MAX);
    cluster_lose(c, 3, 2, WIRE_TRANSFER, UINT32_MAX);
    cluster_restart(c, 3);
    cluster_elapse_ms(c, 2000);
    cluster_isolate(c, 2);
    (void)cluster_release(c);
    cluster_elapse_ms(c, 3000);
    const struct node_id dead = kill_for_good(c, 3);
    places_remove(c, 2, &dead, false);
    cluster_elapse_ms(c, 1000);
    cluster_heal_all(c);
    cluster_elapse_ms(c, SETTLED_MS);
    places_expect_whole(c, "v");
    cluster_stop(&c);
}

/* The only one that was to stay is dead. The leavers go on as members until another has joined. */
void scenario_only_leavers_are_left(struct cluster *c) {
    assert(c == NULL);
    c = begin(4, 3);
    places_write(c, 1, "v");
    const struct node_id dead = kill_for_good(c, 1);
    places_leave(c, 2);
    places_leave(c, 3);
    places_remove(c, 2, &dead, false);
    cluster_elapse_ms(c, SETTLED_MS);
    places_expect_whole(c, "v");
    cluster_restart(c, 4);
    cluster_elapse_ms(c, 3 * SETTLED_MS);
    cluster_expect_true(c, places_status(c, 4, 2) == MEMBER_REMOVED, "they have left");
    places_expect(c, 4, "v");
    cluster_stop(&c);
}

/* ---- removal_confirmation_lost --------------------------------------------------------------- */

/* The surviving replicas of a removed node compare their data only after each has confirmed that it
 * knows of the removal. The confirmations are lost on links that stay up, and no client writes. */
void scenario_removal_confirmation_lost(struct cluster *c) {
    assert(c == NULL);
    c = begin(4, 4);
    places_write(c, 1, "v");
    const struct node_id dead = id_of(c, 4);
    cluster_crash(c, 4);
    cluster_elapse_ms(c, DOWN_MS);
    cluster_lose(c, 2, 1, WIRE_BORN, UINT32_MAX);
    cluster_lose(c, 3, 1, WIRE_BORN, UINT32_MAX);
    places_remove(c, 1, &dead, false);
    cluster_elapse_ms(c, SETTLED_MS);
    cluster_expect_true(c, places_held(c, 1, 2) + places_held(c, 1, 3) < 2 * 16,
                        "n1 hands over no partition without a confirmation");
    cluster_release(c);
    cluster_elapse_ms(c, SETTLED_MS);
    places_expect_whole(c, "v");
    cluster_stop(&c);
}
