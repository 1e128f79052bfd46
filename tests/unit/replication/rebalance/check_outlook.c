/* replication/outlook: what it says is what placement.h makes of the same change. */
#include "replication/rebalance/outlook.h"

#include <string.h>

#include "replication/cluster/placement.h"
#include "replication/core/core.h"
#include "tests/lib/run.h"

#define COUNT 5
#define PARTITIONS 256
#define N 3
#define KEYS_IN_SLOT 2
#define KEYS (KEYS_IN_SLOT * SLOT_COUNT / PARTITIONS) /* in a partition */

static const struct successors nobody_gone;
static struct core core;
static struct members members;
static struct placement placement;
static struct outlook outlook;

static uint64_t live_count(void *arg, uint16_t first_slot, uint16_t last_slot) {
    (void)arg;
    return KEYS_IN_SLOT * (uint64_t)(last_slot - first_slot + 1);
}

static struct node_id name(unsigned i) {
    struct node_id id;
    memset(id.bytes, (int)(i * 29 + 3), sizeof(id.bytes));
    return id;
}

static void compute(const struct layout *layout) {
    ck_assert_int_eq(
        placement_compute(&placement, &core.conf, &members, &nobody_gone, layout, &members), RD_OK);
}

static void setup(void) {
    static const struct layout as_born;
    core = (struct core){.conf = {.n = N, .partitions = PARTITIONS},
                         .view = {.live_count = live_count}};
    for (unsigned i = 0; i < COUNT; i++) {
        struct node_id id = name(i);
        uint16_t index;
        ck_assert_int_eq(members_add(&members, &id, &index), RD_OK);
        members.items[index].generation = 1;
        members.items[index].vnodes = 64;
    }
    compute(&as_born);
}

static void teardown(void) {
    outlook_free(&outlook);
    placement_free(&placement);
    members_free(&members);
}

/* Makes the outlook. What nodes get and give is the difference between before and after. */
static void make(const struct outlook_change *change) {
    uint32_t before = 0, after = 0, moved = 0;
    ck_assert_int_eq(outlook_make(&core, &placement, &members, change, &outlook), RD_OK);
    for (uint16_t i = 0; i < outlook.node_count; i++) {
        uint32_t gets = 0;
        for (size_t m = 0; m < outlook.move_count; m++)
            gets += outlook.moves[m].to == i ? outlook.moves[m].partitions : 0;
        before += outlook.nodes[i].before;
        after += outlook.nodes[i].after;
        moved += gets;
        ck_assert_uint_le(outlook.nodes[i].after, outlook.nodes[i].before + gets);
    }
    ck_assert_uint_eq(before, N * PARTITIONS);
    ck_assert_uint_eq(after, N * PARTITIONS);
    ck_assert_uint_eq(moved, outlook.partitions);
    ck_assert_uint_eq(outlook.keys, (uint64_t)outlook.partitions * KEYS);
}

static uint16_t node_of(const struct node_id *id) {
    uint16_t i = 0;
    while (node_id_compare(&outlook.nodes[i].id, id) != 0)
        i++;
    return i;
}

/* Of who leaves, and of who is dead and removed: what it had is given by itself, or by others. */
START_TEST(a_member_goes) {
    struct node_id gone = name(2);
    uint16_t member = members_find(&members, &gone);
    struct layout layout = {0};
    bool changed;
    make(&(struct outlook_change){.kind = _i == 0 ? OUTLOOK_LEAVE : OUTLOOK_REMOVE,
                                  .member = member});
    uint16_t index = node_of(&gone);
    ck_assert_uint_eq(outlook.node_count, COUNT);
    ck_assert_uint_eq(outlook.nodes[index].after, 0);
    ck_assert_uint_ge(outlook.partitions, outlook.nodes[index].before);
    uint32_t given = 0;
    for (size_t i = 0; i < outlook.move_count; i++)
        given += outlook.moves[i].from == index ? outlook.moves[i].partitions : 0;
    ck_assert_uint_eq(given, _i == 0 ? outlook.nodes[index].before : 0);
    ck_assert_int_eq(layout_raise(&layout, &gone, LAYOUT_LEAVING, &changed), RD_OK);
    compute(&layout);
    for (uint16_t i = 0; i < COUNT; i++)
        ck_assert_uint_eq(placement.wanted_of[i],
                          outlook.nodes[node_of(&members.items[i].id)].after);
    layout_free(&layout);
}
END_TEST

START_TEST(a_fresh_node_takes_the_places_of_a_dead_one) {
    struct node_id gone = name(1);
    make(
        &(struct outlook_change){.kind = OUTLOOK_REPLACE, .member = members_find(&members, &gone)});
    uint16_t old = node_of(&gone), fresh = COUNT;
    ck_assert_uint_eq(outlook.node_count, COUNT + 1);
    ck_assert(outlook.nodes[fresh].fresh);
    ck_assert_uint_eq(outlook.nodes[old].after, 0);
    ck_assert_uint_eq(outlook.nodes[fresh].after, outlook.nodes[old].before);
    ck_assert_uint_eq(outlook.partitions, outlook.nodes[old].before);
    for (size_t i = 0; i < outlook.move_count; i++)
        ck_assert(outlook.moves[i].to == fresh && outlook.moves[i].from != old);
}
END_TEST

/* Each gets its share, which is a quarter less for who has a quarter less vnodes, and nobody else more than a few. */
START_TEST(nodes_join) {
    make(&(struct outlook_change){.kind = OUTLOOK_JOIN, .joining = 3, .vnodes = 64});
    ck_assert_uint_eq(outlook.node_count, COUNT + 3);
    for (uint16_t i = 0; i < outlook.node_count; i++) {
        ck_assert_int_eq(outlook.nodes[i].fresh, i >= COUNT);
        ck_assert_uint_ge(outlook.nodes[i].after, N * PARTITIONS / (COUNT + 3) * 8 / 10);
        ck_assert_uint_le(outlook.nodes[i].after, N * PARTITIONS / (COUNT + 3) * 12 / 10);
    }
    outlook_free(&outlook);
    make(&(struct outlook_change){.kind = OUTLOOK_JOIN, .joining = 1, .vnodes = 16});
    ck_assert_uint_le(outlook.nodes[COUNT].after, N * PARTITIONS / COUNT / 3);
    ck_assert_uint_gt(outlook.nodes[COUNT].after, 0);
}
END_TEST

/* Fresh nodes are a group of their own, and so all have the same; or they join the one there is. */
START_TEST(nodes_join_groups) {
    core.conf.group = 1;
    for (unsigned i = 0; i < COUNT; i++)
        members.items[i].group = 1;
    compute(&(struct layout){0});
    make(&(struct outlook_change){
        .kind = OUTLOOK_JOIN, .joining = N, .vnodes = 64, .group = (uint32_t)_i});
    const struct outlook_node *fresh = &outlook.nodes[COUNT];
    ck_assert_uint_gt(fresh[0].after, 0);
    ck_assert_int_eq(fresh[0].after == fresh[1].after && fresh[1].after == fresh[2].after, _i == 0);
}
END_TEST

START_TEST(impossible_ones) {
    struct outlook_change many = {.kind = OUTLOOK_JOIN, .joining = RING_MAX_MEMBERS, .vnodes = 1};
    ck_assert_int_eq(outlook_make(&core, &placement, &members, &many, &outlook), RD_ECONF);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("outlook");
    TCase *all = tcase_create("all");
    tcase_add_checked_fixture(all, setup, teardown);
    tcase_add_loop_test(all, a_member_goes, 0, 2);
    tcase_add_test(all, a_fresh_node_takes_the_places_of_a_dead_one);
    tcase_add_test(all, nodes_join);
    tcase_add_loop_test(all, nodes_join_groups, 0, 2);
    tcase_add_test(all, impossible_ones);
    suite_add_tcase(suite, all);
    return test_run(suite);
}
