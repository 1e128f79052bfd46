/* replication/values/ring/assignment: how regions share the replicas of a partition. */
#include "replication/values/ring/assignment.h"

#include "tests/lib/oom.h"
#include "tests/lib/run.h"
#include "tests/unit/members_make.h"

enum { MOST_MEMBERS = 12, PARTITIONS = 64, REGIONS = 3 };

/* A zone is "REGION/NUMBER", and the regions are a, b and c. */
static const struct layout {
    const char *zones[MOST_MEMBERS + 1];
    uint32_t n;
    unsigned replicas[REGIONS];
} layouts[] = {
    {{"b/1", "a/1", "b/2", "a/2", "b/3", "a/3"}, 6, {3, 3, 0}},
    {{"a/1", "a/1", "a/2", "a/2", "b/1", "b/1", "c"}, 9, {2, 1, 1}},
    {{"a/1", "a/2", "a/3", "b/1", "b/2", "b/3", "c/1", "c/2", "c/3"}, 7, {3, 2, 2}},
    {{"a/1", "b/1", "b/2", "b/3", "b/4", "b/5"}, 4, {1, 3, 0}},
    {{"c/1", "b/1", "a/1"}, 2, {1, 1, 0}},
};

struct cluster {
    struct ring_member members[MOST_MEMBERS];
    uint16_t names[MOST_MEMBERS];
    size_t count;
};

static struct cluster cluster_of(const struct layout *layout) {
    struct cluster cluster = {0};
    struct prng prng;
    prng_seed(&prng, 1);
    for (uint16_t i = 0; layout->zones[i] != NULL; i++, cluster.count++) {
        cluster.members[i] = member_make(&prng, 16, -1);
        cluster.names[i] = i;
        (void)snprintf(cluster.members[i].zone, RING_ZONE_BYTES, "%s", layout->zones[i]);
    }
    return cluster;
}

static enum rd_err seat(const struct cluster *cluster, uint32_t n, struct assignment *out) {
    return assignment_make(cluster->members, cluster->names, cluster->count, PARTITIONS,
                           &(struct assignment_rule){.n = n, .has_regions = true}, out);
}

START_TEST(regions_share_the_replicas) {
    const struct layout *layout = &layouts[_i];
    const struct cluster cluster = cluster_of(layout);
    struct assignment assignment = {0};
    ck_assert_int_eq(seat(&cluster, layout->n, &assignment), RD_OK);
    for (unsigned partition = 0; partition < PARTITIONS; partition++) {
        uint16_t homes[PREFLIST_MAX_N];
        unsigned replicas[REGIONS] = {0};
        const size_t count = assignment_homes(&assignment, (uint16_t)partition, homes);
        for (size_t i = 0; i < count; i++) {
            replicas[layout->zones[homes[i]][0] - 'a']++;
            for (size_t k = 0; k < i; k++) {
                ck_assert_str_ne(layout->zones[homes[i]], layout->zones[homes[k]]);
            }
        }
        ck_assert_mem_eq(replicas, layout->replicas, sizeof replicas);
    }
    assignment_free(&assignment);
}
END_TEST

START_TEST(a_member_moves_nothing_in_other_regions) {
    const struct layout layout = {.zones = {"a/1", "a/1", "a/2", "a/2", "b/1", "b/2", "b/1"}};
    struct cluster cluster = cluster_of(&layout);
    struct assignment with = {0};
    struct assignment without = {0};
    ck_assert_int_eq(seat(&cluster, 4, &with), RD_OK);
    cluster.count--;
    ck_assert_int_eq(seat(&cluster, 4, &without), RD_OK);
    for (unsigned partition = 0; partition < PARTITIONS; partition++) {
        uint16_t homes[2][PREFLIST_MAX_N];
        ck_assert_uint_eq(assignment_homes(&with, (uint16_t)partition, homes[0]), 4);
        ck_assert_uint_eq(assignment_homes(&without, (uint16_t)partition, homes[1]), 4);
        ck_assert_mem_eq(homes[0], homes[1], 2 * sizeof homes[0][0]);
    }
    assignment_free(&with);
    assignment_free(&without);
}
END_TEST

START_TEST(survives_failing_allocations) {
    const struct cluster cluster = cluster_of(&layouts[2]);
    bool has_failed = true;
    for (unsigned nth = 1; has_failed; nth++) {
        struct assignment assignment = {0};
        oom_fail_at(nth);
        const enum rd_err err = seat(&cluster, layouts[2].n, &assignment);
        has_failed = oom_stop() != 0;
        ck_assert_int_eq(err, has_failed ? RD_ENOMEM : RD_OK);
        ck_assert(has_failed == (assignment.ring == NULL));
        assignment_free(&assignment);
    }
}
END_TEST

int main(void) {
    Suite *suite = suite_create("assignment");
    TCase *tcase = tcase_create("regions");
    tcase_add_loop_test(tcase, regions_share_the_replicas, 0, sizeof layouts / sizeof *layouts);
    tcase_add_test(tcase, a_member_moves_nothing_in_other_regions);
    tcase_add_test(tcase, survives_failing_allocations);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
