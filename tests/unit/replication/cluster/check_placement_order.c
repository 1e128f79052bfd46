/* replication/placement: the order of home replicas, in clusters that grow, shrink and have members
 * replaced. */
#include "replication/cluster/placement.h"

#include <string.h>

#include "base/prng.h"
#include "tests/lib/run.h"

#define HISTORIES 12

/* What the members of a cluster are like. */
enum shape { EQUAL, WEIGHTED, UNEVEN_ZONES, GROUPS, SHAPES };

/* A cluster's records, and what one node computes from them. */
struct history {
    struct node_conf conf;
    struct prng prng;
    enum shape shape;
    struct members founders, known;
    struct successors successors;
    struct layout layout;
    struct placement placement;
};

static struct history h;

static uint16_t add_to(struct members *members, const struct member *member) {
    uint16_t index = 0;
    ck_assert_int_eq(members_add(members, &member->id, &index), RD_OK);
    members->items[index] = *member;
    return index;
}

static struct member new_member(void) {
    static const char zones[] = "abcaaaba";
    const unsigned number = h.known.count;
    struct member member = {.generation = 1, .vnodes = 64};
    for (size_t i = 1; i < NODE_ID_BYTES; i++) {
        member.id.bytes[i] = (uint8_t)prng_u64(&h.prng);
    }
    if (h.shape == WEIGHTED) {
        member.vnodes *= 1 + (uint32_t)prng_below(&h.prng, 3);
    } else if (h.shape == UNEVEN_ZONES) {
        member.zone[0] = zones[number % strlen(zones)];
    } else if (h.shape == GROUPS) {
        member.group = (uint16_t)(1 + number / 3);
    }
    return member;
}

static void compute(void) {
    ck_assert_int_eq(
        placement_compute(&h.placement, &h.conf, &h.founders, &h.successors, &h.layout, &h.known),
        RD_OK);
}

static void found(uint64_t seed, enum shape shape, unsigned founders, uint32_t partitions) {
    h = (struct history){.conf = {.n = 3, .partitions = partitions}, .shape = shape};
    prng_seed(&h.prng, seed);
    for (unsigned i = 0; i < founders; i++) {
        const struct member member = new_member();
        add_to(&h.founders, &member);
        add_to(&h.known, &member);
    }
    compute();
}

static void end(void) {
    placement_free(&h.placement);
    layout_free(&h.layout);
    successors_free(&h.successors);
    members_free(&h.founders);
    members_free(&h.known);
}

static void set_status(uint16_t member, enum layout_status status) {
    bool changed = false;
    ck_assert_int_eq(layout_raise(&h.layout, &h.known.items[member].id, status, &changed), RD_OK);
    compute();
}

/* Gives each place whose holder is not wanted to a member that is, as transfers do. */
static bool move_places_of(uint16_t partition) {
    uint16_t wanted[PREFLIST_MAX_N];
    const size_t count = placement_wanted(&h.placement, partition, wanted);
    const uint32_t first = partition * h.conf.n;
    const uint16_t *places = h.placement.places + first;
    bool stored = true;
    size_t next = 0;
    for (uint32_t i = 0; i < h.conf.n; i++) {
        while (next < count && preflist_contains(places, h.conf.n, wanted[next])) {
            next++;
        }
        if (preflist_contains(wanted, count, places[i]) ||
            (places[i] == MEMBER_NONE && next == count)) {
            continue;
        }
        const struct node_id *taker = next < count ? &h.known.items[wanted[next++]].id : NULL;
        stored &=
            layout_promise(&h.layout, first + i, h.conf.partitions * h.conf.n, taker) == RD_OK;
        layout_give(&h.layout, first + i);
    }
    return stored;
}

static void move_places(void) {
    bool stored = true;
    for (uint32_t p = 0; p < h.conf.partitions; p++) {
        stored &= move_places_of((uint16_t)p);
    }
    ck_assert(stored);
    ck_assert_int_eq(placement_move(&h.placement, &h.successors, &h.layout, &h.known), RD_OK);
    placement_check(&h.placement);
}

static void join(unsigned count) {
    for (unsigned i = 0; i < count; i++) {
        const struct member member = new_member();
        set_status(add_to(&h.known, &member), LAYOUT_MEMBER);
        move_places();
    }
}

static void leave(uint16_t member) {
    set_status(member, LAYOUT_LEAVING);
    move_places();
    set_status(member, LAYOUT_LEFT);
}

static uint16_t replace(uint16_t gone) {
    struct member member = h.known.items[gone];
    bool changed = false;
    member.id = new_member().id;
    ck_assert_int_eq(successors_add(&h.successors, &h.known.items[gone].id, &member.id, &changed),
                     RD_OK);
    const uint16_t index = add_to(&h.known, &member);
    compute();
    return index;
}

static uint16_t first_of(uint32_t partition) {
    uint16_t homes[PREFLIST_MAX_N] = {MEMBER_NONE};
    (void)placement_homes(&h.placement, (uint16_t)partition, homes);
    return homes[0];
}

static uint32_t count_firsts(uint16_t member) {
    uint32_t count = 0;
    for (uint32_t p = 0; p < h.conf.partitions; p++) {
        count += first_of(p) == member;
    }
    return count;
}

static void expect_fair_shares(void) {
    double vnodes = 0;
    for (size_t i = 0; i < h.placement.count; i++) {
        vnodes += h.known.items[h.placement.to_member[i]].vnodes;
    }
    for (size_t i = 0; i < h.placement.count; i++) {
        const uint16_t member = h.placement.to_member[i];
        const double fair = (double)h.conf.partitions * h.known.items[member].vnodes / vnodes;
        const double share = count_firsts(member) / fair;
        ck_assert_msg(share >= 0.8 && share <= 1.2, "member %u of %zu has %.2f of its share",
                      member, h.placement.count, share);
    }
}

static uint16_t any_member(void) {
    return h.placement.to_member[prng_below(&h.prng, h.placement.count)];
}

START_TEST(a_growing_cluster_shares_the_work) {
    found(1, (enum shape)_i, 1, 4096);
    for (unsigned members = 2; members <= 6; members++) {
        join(1);
        expect_fair_shares();
    }
    end();
}
END_TEST

/* Groups are left out: one that lacks members holds less than the share of those that it has. */
START_TEST(any_history_ends_in_fair_shares) {
    found((uint64_t)_i, (enum shape)(_i % GROUPS), 1 + (unsigned)_i % 5, 1024);
    for (unsigned step = 0; step < 14; step++) {
        const uint64_t event = prng_below(&h.prng, 4);
        if (event == 0 && h.placement.count > 1) {
            leave(any_member());
        } else if (event == 1) {
            (void)replace(any_member());
        } else {
            join(1);
        }
        expect_fair_shares();
    }
    end();
}
END_TEST

START_TEST(a_large_cluster_shares_the_work) {
    found(2, (enum shape)_i, 63, 4096);
    expect_fair_shares();
    end();
}
END_TEST

/* The least that must change is the share of the new member. */
START_TEST(a_join_changes_few_first_homes) {
    static uint16_t before[4096];
    const unsigned members = 3U << _i;
    unsigned changed = 0;
    found(4, EQUAL, members, 4096);
    for (uint32_t p = 0; p < h.conf.partitions; p++) {
        before[p] = first_of(p);
    }
    join(1);
    for (uint32_t p = 0; p < h.conf.partitions; p++) {
        changed += before[p] != first_of(p);
    }
    ck_assert_uint_le(changed, 2 * h.conf.partitions / (members + 1));
    end();
}
END_TEST

START_TEST(a_leaving_member_is_first_nowhere) {
    found(5, EQUAL, 4, 1024);
    set_status(1, LAYOUT_LEAVING);
    ck_assert_uint_gt(placement_homes_of(&h.placement, 1), 0);
    ck_assert_uint_eq(count_firsts(1), 0);
    end();
}
END_TEST

/* Each node numbers the members as it has met them. */
START_TEST(all_nodes_find_the_same_order) {
    struct members reversed = {0};
    struct placement other = {0};
    unsigned different = 0;
    found(6, WEIGHTED, 2, 1024);
    join(5);
    for (uint16_t i = h.known.count; i > 0; i--) {
        add_to(&reversed, &h.known.items[i - 1]);
    }
    ck_assert_int_eq(
        placement_compute(&other, &h.conf, &h.founders, &h.successors, &h.layout, &reversed),
        RD_OK);
    for (uint32_t i = 0; i < h.conf.partitions * h.conf.n; i++) {
        different += other.homes[i] != h.known.count - 1 - h.placement.homes[i];
    }
    ck_assert_uint_eq(different, 0);
    placement_free(&other);
    members_free(&reversed);
    end();
}
END_TEST

/* Releases in one cluster must agree on it, so a change needs a new level. */
START_TEST(the_order_is_that_of_earlier_commits) {
    uint32_t sum = 0;
    found(7, WEIGHTED, 9, 1024);
    for (uint32_t i = 0; i < h.conf.partitions * h.conf.n; i++) {
        sum = sum * 31 + h.placement.homes[i];
    }
    ck_assert_uint_eq(sum, 3376164348U);
    end();
}
END_TEST

int main(void) {
    Suite *suite = suite_create("placement_order");
    TCase *tcase = tcase_create("placement_order");
    tcase_add_loop_test(tcase, a_growing_cluster_shares_the_work, 0, SHAPES);
    tcase_add_loop_test(tcase, any_history_ends_in_fair_shares, 0, HISTORIES);
    tcase_add_loop_test(tcase, a_large_cluster_shares_the_work, 0, SHAPES);
    tcase_add_loop_test(tcase, a_join_changes_few_first_homes, 0, 4);
    tcase_add_test(tcase, a_leaving_member_is_first_nowhere);
    tcase_add_test(tcase, all_nodes_find_the_same_order);
    tcase_add_test(tcase, the_order_is_that_of_earlier_commits);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
