/* Scenarios: a partition changes hands while a disk stalls, or news of it are lost. */
#include <assert.h>
#include <string.h>

#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_places.h"

enum { STALL_MS = 20000, MOST_MS = 30000 };

/* Its disk does none of that work for STALL_MS. */
static void stall(struct cluster *c, unsigned node, enum disk_lane lane) {
    struct world *world = cluster_world(c);
    world_disk(world, node - 1)->busy_until_us[lane] =
        world_now_us(world) + (uint64_t)STALL_MS * 1000;
}

static bool has_transfer(struct cluster *c, unsigned node, const char *state) {
    const struct node *at = world_node(cluster_world(c), node - 1);
    struct transfer_view view;
    for (uint16_t partition = 0; partition < PLACES_FEW_PARTITIONS; partition++) {
        if (node_transfer(at, partition, &view) && strcmp(view.state, state) == 0) {
            return true;
        }
    }
    return false;
}

static bool is_closing(struct cluster *c, unsigned node) {
    return has_transfer(c, node, "closing");
}

/* n1 takes long to store that its places are n2's. Meanwhile n2 is restarted, and wants some of
 * them no more, since n3 has come. */
void scenario_promise_meets_leftovers(struct cluster *c) {
    assert(c == NULL);
    c = places_begin_single(3, 1);
    places_write(c, 1, "v");
    cluster_restart(c, 2);
    for (int ms = 0; !is_closing(c, 1); ms++) {
        cluster_expect_true(c, ms < MOST_MS, "n2 is filled");
        cluster_elapse_ms(c, 1);
    }
    stall(c, 1, DISK_REST);
    cluster_elapse_ms(c, 500);
    cluster_crash(c, 2);
    cluster_restart(c, 2);
    cluster_restart(c, 3);
    cluster_elapse_ms(c, STALL_MS + MOST_MS);
    places_expect(c, 1, "v");
    cluster_stop(&c);
}

/* n1 has begun to erase what it gave to n2 when it gets that back. */
void scenario_leftovers_are_wanted_again(struct cluster *c) {
    assert(c == NULL);
    c = places_begin_single(2, 1);
    places_write(c, 1, "v");
    cluster_restart(c, 2);
    cluster_elapse_ms(c, 5000);
    stall(c, 1, DISK_ROWS);
    cluster_elapse_ms(c, STALL_MS * 3 / 4);
    places_leave(c, 2);
    cluster_elapse_ms(c, MOST_MS);
    cluster_expect_true(c, places_held(c, 1, 1) == PLACES_FEW_PARTITIONS, "it has all again");
    places_expect(c, 1, "v");
    cluster_stop(&c);
}

/* n2 delivers hints to n1, which has given the keys to n3 and cannot pass them on. The second
 * attempt changes nothing at n1. */
void scenario_former_home_gets_a_write_twice(struct cluster *c) {
    assert(c == NULL);
    c = places_begin_single(3, 2);
    cluster_lose(c, 3, 1, WIRE_TRANSFER, UINT32_MAX);
    cluster_restart(c, 3);
    cluster_elapse_ms(c, 5000);
    cluster_isolate(c, 2);
    places_write(c, 2, "v");
    (void)cluster_release(c);
    places_keep_news_from(c, 2);
    const uint32_t held = places_held(c, 1, 1);
    for (int ms = 0; places_held(c, 1, 1) == held; ms++) {
        cluster_expect_true(c, ms < MOST_MS, "n3 gets partitions");
        cluster_elapse_ms(c, 1);
    }
    cluster_cut(c, 1, 3);
    cluster_heal(c, 1, 2);
    cluster_elapse_ms(c, 10000);
    (void)cluster_release(c);
    cluster_heal_all(c);
    cluster_elapse_ms(c, MOST_MS);
    places_expect(c, 1, "v");
    cluster_stop(&c);
}

/* Only n2 has the keys. It gives some to n4 before n1, which is rebuilt and hears nothing of that,
 * has compared with it. */
void scenario_rebuilt_node_hears_late(struct cluster *c) {
    struct world_conf conf;
    assert(c == NULL);
    cluster_conf(&conf, 4);
    conf.node.anti_entropy = conf.node.hinted_handoff = conf.node.sloppy_quorum = false;
    c = places_begin_with(&conf, 3);
    cluster_set(c, 1, "first", "v");
    cluster_elapse_ms(c, 1000);
    cluster_crash(c, 3);
    places_write(c, 1, "v");
    cluster_crash(c, 1);
    cluster_wipe(c, 1);
    cluster_restart(c, 3);
    cluster_elapse_ms(c, 10000);
    cluster_lose(c, 1, 2, WIRE_NODES, UINT32_MAX);
    cluster_restart(c, 1);
    cluster_elapse_ms(c, 5000);
    places_keep_news_from(c, 1);
    cluster_restart(c, 4);
    cluster_elapse_ms(c, 10000);
    (void)cluster_release(c);
    places_keep_news_from(c, 1);
    cluster_elapse_ms(c, 10000);
    cluster_expect_true(c, places_status(c, 2, 1) == MEMBER_JOINING, "it does not count yet");
    (void)cluster_release(c);
    places_await(c, 1, MEMBER_MEMBER);
    places_expect(c, 3, "v");
    cluster_stop(&c);
}

/* ---- handover_is_called_off ------------------------------------------------------------------ */

static unsigned count_answered(struct op *const ops[PLACES_KEYS]) {
    unsigned count = 0;
    for (unsigned i = 0; i < PLACES_KEYS; i++) {
        count += ops[i]->answered;
    }
    return count;
}

/* n1 hears that n2 has all it needs, and stops taking turns. But n2 has been told to leave
 * meanwhile, so n1 keeps its places. What has waited for the handover then goes on at once. */
void scenario_handover_is_called_off(struct cluster *c) {
    struct op *appends[PLACES_KEYS];
    char key[16];
    assert(c == NULL);
    c = places_begin_single(2, 1);
    places_write(c, 1, "v");
    cluster_restart(c, 2);
    for (unsigned ms = 0; ms < MOST_MS && !has_transfer(c, 1, "filling"); ms++) {
        cluster_elapse_ms(c, 1);
    }
    cluster_keep(c, 2, 1, WIRE_TRANSFER, UINT32_MAX);
    for (unsigned ms = 0; ms < MOST_MS && !is_closing(c, 2); ms++) {
        cluster_elapse_ms(c, 1);
    }
    cluster_keep(c, 2, 1, WIRE_LAYOUT, UINT32_MAX);
    places_leave(c, 2);
    cluster_elapse_ms(c, 100);
    (void)cluster_release(c);
    cluster_elapse_ms(c, 2);
    for (unsigned i = 0; i < PLACES_KEYS; i++) {
        places_key(i, key);
        appends[i] = cluster_append_later(c, 1, key, "w");
    }
    cluster_elapse_ms(c, 4);
    cluster_expect_true(c, count_answered(appends) > 0, "those of other partitions are answered");
    cluster_expect_true(c, count_answered(appends) < PLACES_KEYS, "some wait for the handover");
    cluster_elapse_ms(c, 60);
    cluster_expect_true(c, count_answered(appends) == PLACES_KEYS, "but no longer than a tick");
    places_expect(c, 1, "vw");
    cluster_stop(&c);
}
