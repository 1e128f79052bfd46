/* replication/node_time and clock_watch: what time a node makes of the clocks, and which of them
 * it complains of. */
#include "replication/cluster/clock_watch.h"
#include "replication/cluster/member.h"
#include "replication/node/node_time.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"
#include "tests/unit/must.h"

#define SECOND UINT64_C(1000000)
#define START (UINT64_C(1700000000) * SECOND) /* wall time when a test begins */
#define BOOT (1000 * SECOND)                  /* and the monotonic clock */
#define HOUR (3600 * SECOND)
#define YEAR (8766 * HOUR)

static const uint16_t members[] = {MEMBER_SELF, 1, 2};

/* A node among `count` members, whose clocks are `off` from the true time. */
struct scene {
    struct node_time time;
    struct clocks clocks;
    int64_t off[3];
    size_t count;
    uint64_t passed_us;
    uint64_t husks_ms;
};

static struct instant clock_of(const struct scene *scene) {
    return (struct instant){.mono_us = BOOT + scene->passed_us,
                            .wall_us = START + scene->passed_us + (uint64_t)scene->off[0]};
}

/* What time the node says it is, less the true time. */
static int64_t ahead(const struct scene *scene) {
    return (int64_t)(node_time_us(&scene->time, clock_of(scene)) - START - scene->passed_us);
}

static void look(struct scene *scene) {
    struct instant clock = clock_of(scene);
    for (uint16_t i = 1; i < (uint16_t)scene->count; i++)
        clocks_heard(&scene->clocks, i, (START + scene->passed_us + (uint64_t)scene->off[i]) / 1000,
                     clock);
    node_time_look(&scene->time, clock, &scene->clocks, members, scene->count, scene->husks_ms);
}

/* Lets time pass, and demands that the node's never goes back meanwhile. */
static void pass(struct scene *scene, uint64_t us) {
    uint64_t before = node_time_us(&scene->time, clock_of(scene));
    for (uint64_t step = us / 100; us >= step && step > 0; us -= step) {
        scene->passed_us += step;
        MUST(node_time_us(&scene->time, clock_of(scene)) >= before);
        look(scene);
        MUST(node_time_us(&scene->time, clock_of(scene)) >= before);
        before = node_time_us(&scene->time, clock_of(scene));
    }
}

static struct scene begin(size_t count, uint64_t stored_ms) {
    struct scene scene = {.count = count};
    node_time_init(&scene.time, stored_ms);
    node_time_begin(&scene.time, clock_of(&scene));
    return scene;
}

static void end(struct scene *scene) {
    clocks_free(&scene->clocks);
}

START_TEST(it_is_what_the_clock_shows) {
    struct scene scene = begin(3, 0);
    ck_assert_int_eq(ahead(&scene), 0);
    look(&scene);
    pass(&scene, 10 * SECOND);
    ck_assert_int_eq(ahead(&scene), 0);
    scene.off[0] = 900000; /* less than a second: taken as it is */
    pass(&scene, SECOND);
    ck_assert_int_eq(ahead(&scene), 900000);
    end(&scene);
}
END_TEST

/* The disk's time is ahead. Once the clock has passed it, setting that back takes nothing back. */
START_TEST(after_a_crash_it_waits_for_the_clock) {
    struct scene scene = begin(1, (START + SECOND / 2) / 1000);
    look(&scene);
    scene.passed_us = 480000;
    look(&scene);
    ck_assert_int_eq(ahead(&scene), 20000);
    scene.passed_us = 520000;
    ck_assert_int_eq(ahead(&scene), 0);
    scene.off[0] = -10 * (int64_t)SECOND;
    ck_assert_int_eq(ahead(&scene), 0);
    end(&scene);
}
END_TEST

static bool stands(const struct scene *scene) {
    return node_time_stands(&scene->time, node_time_us(&scene->time, clock_of(scene)));
}

/* The own clock is right, behind or ahead, and the others are heard a moment later. */
START_TEST(after_a_crash_it_is_ahead_only_while_it_stands) {
    static const int64_t wrong[] = {0, -60 * (int64_t)SECOND, 60 * (int64_t)SECOND};
    struct scene scene = begin(3, (START + SECOND) / 1000);
    scene.off[0] = wrong[_i];
    node_time_look(&scene.time, clock_of(&scene), &scene.clocks, members, 3, 0);
    for (scene.passed_us = 50000; scene.passed_us <= 3 * SECOND; scene.passed_us += 50000) {
        look(&scene);
        MUST(stands(&scene) == (scene.passed_us < SECOND));
        MUST(stands(&scene) || ahead(&scene) <= 1000);
    }
    end(&scene);
}
END_TEST

/* The own clock, and another's, is wrong: by how much does not matter. */
START_TEST(one_wrong_clock_of_three_changes_nothing) {
    static const int64_t wrong[] = {-(int64_t)YEAR, -20 * (int64_t)SECOND, 20 * (int64_t)SECOND,
                                    5 * (int64_t)YEAR};
    for (size_t who = 0; who < 3; who++) {
        struct scene scene = begin(3, 0);
        look(&scene);
        pass(&scene, SECOND);
        scene.off[who] = wrong[_i];
        look(&scene);
        pass(&scene, 20 * SECOND);
        ck_assert_int_le(ahead(&scene), 1000);
        ck_assert_int_ge(ahead(&scene), -1000);
        end(&scene);
    }
}
END_TEST

/* It goes back to what the others show when it first hears them, but never behind what its disk
 * has. */
START_TEST(alone_it_has_only_its_own) {
    struct scene scene = begin(3, (START - 30 * SECOND) / 1000);
    scene.off[0] = 5 * (int64_t)YEAR;
    node_time_look(&scene.time, clock_of(&scene), &scene.clocks, members, 3, 0);
    ck_assert_int_eq(ahead(&scene), 5 * (int64_t)YEAR);
    scene.passed_us += SECOND;
    look(&scene);
    ck_assert_int_le(ahead(&scene), 1000);
    end(&scene);

    scene = begin(1, START / 1000);
    scene.off[0] = -60 * (int64_t)SECOND;
    ck_assert_int_eq(ahead(&scene), 0);
    look(&scene);
    pass(&scene, 2 * SECOND);
    ck_assert_int_gt(ahead(&scene), -2 * (int64_t)SECOND);
    end(&scene);
}
END_TEST

START_TEST(set_back_by_a_minute_it_goes_slow) {
    struct scene scene = begin(_i == 0 ? 1 : 3, 0);
    look(&scene);
    pass(&scene, 10 * SECOND);
    for (size_t i = 0; i < scene.count; i++)
        scene.off[i] = -60 * (int64_t)SECOND;
    ck_assert_int_eq(ahead(&scene), 0);
    pass(&scene, 80 * SECOND);
    ck_assert_int_lt(ahead(&scene), -8 * (int64_t)SECOND);
    ck_assert_int_gt(ahead(&scene), -12 * (int64_t)SECOND);
    ck_assert_int_eq(scene.time.pace, TIME_SLOW);
    ck_assert_uint_gt(node_time_waits_us(&scene.time, clock_of(&scene)), 48 * SECOND);
    pass(&scene, 600 * SECOND);
    ck_assert_int_eq(ahead(&scene), -60 * (int64_t)SECOND);
    ck_assert_int_eq(scene.time.pace, TIME_FOLLOWS);
    ck_assert_uint_eq(node_time_waits_us(&scene.time, clock_of(&scene)), 0);
    end(&scene);
}
END_TEST

/* It stands until all that has expired is stored as husks. */
START_TEST(set_back_by_years_it_waits_for_husks) {
    struct scene scene = begin(1, 0);
    look(&scene);
    pass(&scene, 10 * SECOND);
    ck_assert_uint_eq(node_time_held_ms(&scene.time), 0);
    uint64_t was_us = node_time_us(&scene.time, clock_of(&scene));
    scene.off[0] = -2 * (int64_t)YEAR;
    look(&scene);
    pass(&scene, 100 * SECOND);
    ck_assert_uint_eq(node_time_us(&scene.time, clock_of(&scene)), was_us);
    uint64_t held_ms = node_time_held_ms(&scene.time);
    ck_assert_uint_gt(held_ms, was_us / 1000);
    scene.husks_ms = held_ms - 1;
    look(&scene);
    ck_assert_uint_eq(node_time_us(&scene.time, clock_of(&scene)), was_us);
    scene.husks_ms = held_ms;
    look(&scene);
    ck_assert_int_eq(ahead(&scene), -2 * (int64_t)YEAR);
    ck_assert_uint_eq(node_time_held_ms(&scene.time), 0);
    pass(&scene, 10 * SECOND);
    end(&scene);
}
END_TEST

/* ---- the watch ---------------------------------------------------------------------- */

START_TEST(a_wrong_clock_is_said_once_an_hour) {
    struct clock_watch watch = {0};
    uint64_t now = BOOT;
    unsigned said = 0;
    for (unsigned s = 0; s < 2 * 3600; s++, now += SECOND)
        said += clock_watch_see(&watch, 2, -1000, now) == CLOCK_IS_WRONG;
    ck_assert_uint_eq(said, 2);
    ck_assert_int_eq(clock_watch_see(&watch, 2, 700, now), CLOCK_NO_NEWS);
    ck_assert_int_eq(clock_watch_see(&watch, 2, 499, now), CLOCK_IS_RIGHT);
    ck_assert_int_eq(clock_watch_see(&watch, 2, 0, now), CLOCK_NO_NEWS);
    for (unsigned s = 0; s < 100; s++, now += SECOND) /* a frame that is late now and then */
        MUST(clock_watch_see(&watch, 1, s % 4 == 0 ? 0 : -3000, now) == CLOCK_NO_NEWS);
    clock_watch_free(&watch);
}
END_TEST

START_TEST(who_was_met_is_told) {
    struct clock_watch watch = {0};
    ck_assert_uint_eq(clock_watch_next_untold(&watch), MEMBER_NONE);
    clock_watch_met(&watch, 3);
    clock_watch_met(&watch, 1);
    ck_assert_uint_eq(clock_watch_next_untold(&watch), 1);
    ck_assert_uint_eq(clock_watch_next_untold(&watch), 3);
    ck_assert_uint_eq(clock_watch_next_untold(&watch), MEMBER_NONE);
    oom_fail_at(1);
    clock_watch_met(&watch, 9);
    ck_assert_int_eq(clock_watch_see(&watch, 9, 5000, BOOT), CLOCK_NO_NEWS);
    oom_stop();
    clock_watch_free(&watch);
}
END_TEST

START_TEST(differences_read_well) {
    static const struct {
        int64_t ms;
        const char *text;
    } cases[] = {{1000, "1 s"},
                 {-1540, "1.5 s"},
                 {60000, "60 s"},
                 {-150000, "2.5 minutes"},
                 {7200000, "2 hours"},
                 {INT64_C(86400000) * 30, "30 days"},
                 {INT64_C(157787999999), "5 years"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char text[32];
        clock_watch_text(cases[i].ms, text);
        ck_assert_str_eq(text, cases[i].text);
    }
}
END_TEST

int main(void) {
    Suite *suite = suite_create("node_time");
    TCase *tcase = tcase_create("node_time");
    suite_add_tcase(suite, tcase);
    tcase_add_test(tcase, it_is_what_the_clock_shows);
    tcase_add_test(tcase, after_a_crash_it_waits_for_the_clock);
    tcase_add_loop_test(tcase, after_a_crash_it_is_ahead_only_while_it_stands, 0, 3);
    tcase_add_loop_test(tcase, one_wrong_clock_of_three_changes_nothing, 0, 4);
    tcase_add_test(tcase, alone_it_has_only_its_own);
    tcase_add_loop_test(tcase, set_back_by_a_minute_it_goes_slow, 0, 2);
    tcase_add_test(tcase, set_back_by_years_it_waits_for_husks);
    tcase_add_test(tcase, a_wrong_clock_is_said_once_an_hour);
    tcase_add_test(tcase, who_was_met_is_told);
    tcase_add_test(tcase, differences_read_well);
    return test_run(suite);
}
