/* When a source that takes no writes proves nothing: the cases that take too long with real
 * servers. */
#include "tools/import/failover_watch.h"

#include <check.h>

#include "tests/lib/run.h"

#define IMPORT "slave1:ip=10.0.0.5,port=0,state=online\r\n"
#define ALONE "\nrole:master\r\n" IMPORT
#define WITH_REPLICA "\nrole:master\r\nslave0:ip=10.0.0.2,port=6379,state=online\r\n" IMPORT
#define LINKED "\nrole:slave\r\nmaster_link_status:up\r\n" IMPORT
#define CUT_OFF "\nrole:slave\r\nmaster_link_status:down\r\n" IMPORT
#define A_SENTINEL "id=3 name=sentinel-12345678-pubsub age=9\n"

enum traffic { NOTHING, PING, HELLO, WRITE };

struct story {
    struct failover_watch watch;
    uint64_t now_ms, written_ms;
};

/* A round that takes so long. Returns the risk after it. */
static enum failover_risk pass(struct story *story, uint64_t ms, const char *info,
                               enum traffic traffic) {
    const struct resp_slice words[] = {resp_slice_text(traffic == HELLO ? "PUBLISH" : "other"),
                                       resp_slice_text("__sentinel__:hello"), resp_slice_text("")};
    const struct failover_round round = {info, story->now_ms, story->now_ms + ms, traffic == WRITE};
    if (traffic != NOTHING) {
        failover_watch_command(&story->watch, words, 3);
    }
    ck_assert_int_eq(failover_watch_round(&story->watch, round), RD_OK);
    story->now_ms += ms;
    story->written_ms = traffic == WRITE ? story->now_ms : story->written_ms;
    return failover_watch_risk(&story->watch, story->written_ms, story->now_ms);
}

START_TEST(a_link_that_is_up_must_also_carry_something) {
    struct story story = {0};
    ck_assert_int_eq(pass(&story, 100, LINKED, WRITE), FAILOVER_UNPROVEN);
    ck_assert_int_eq(pass(&story, 20000, LINKED, NOTHING), FAILOVER_UNPROVEN);
    ck_assert_int_eq(pass(&story, FAILOVER_PRIMARY_SILENCE_MS, LINKED, NOTHING),
                     FAILOVER_NO_PRIMARY);
    ck_assert_int_eq(pass(&story, 100, LINKED, PING), FAILOVER_NONE);
    ck_assert_int_eq(pass(&story, 100, LINKED, WRITE), FAILOVER_UNPROVEN);
    ck_assert_int_eq(pass(&story, 100, LINKED, PING), FAILOVER_NONE);
    ck_assert_int_eq(pass(&story, 100, CUT_OFF, NOTHING), FAILOVER_NO_PRIMARY);
    ck_assert_int_eq(pass(&story, 100, LINKED, NOTHING), FAILOVER_UNPROVEN);
    failover_watch_free(&story.watch);
}
END_TEST

START_TEST(only_later_writes_settle_a_change_of_roles) {
    const enum failover_risk risk = _i == 0 ? FAILOVER_REPLICA_LEFT : FAILOVER_PROMOTED;
    struct story story = {0};
    pass(&story, 100, _i == 0 ? WITH_REPLICA : LINKED, WRITE);
    ck_assert_int_eq(pass(&story, FAILOVER_SETTLED_MS, ALONE, NOTHING), risk);
    ck_assert_int_eq(pass(&story, FAILOVER_SETTLED_MS, ALONE, NOTHING), risk);
    ck_assert_int_eq(pass(&story, 100, ALONE, WRITE), risk);
    ck_assert_int_eq(pass(&story, 2000, ALONE, WRITE), risk);
    ck_assert_int_eq(pass(&story, FAILOVER_SETTLED_MS, ALONE, PING), risk);
    ck_assert_int_eq(pass(&story, 100, ALONE, WRITE), FAILOVER_NONE);
    failover_watch_free(&story.watch);
}
END_TEST

START_TEST(a_replica_may_come_back_and_another_import_may_leave) {
    struct story story = {0};
    ck_assert_int_eq(pass(&story, 100, WITH_REPLICA "slave2:ip=::1,port=0,state=online", NOTHING),
                     FAILOVER_NONE);
    ck_assert_int_eq(pass(&story, 100, ALONE, NOTHING), FAILOVER_REPLICA_LEFT);
    ck_assert_str_eq((const char *)buf_data(&story.watch.departed), "10.0.0.2:6379");
    ck_assert_int_eq(pass(&story, 100, WITH_REPLICA, NOTHING), FAILOVER_NONE);
    pass(&story, 100, ALONE "slave1:ip=::1,port=6380,state=online", NOTHING);
    ck_assert_str_eq((const char *)buf_data(&story.watch.replicas), "[::1]:6380");
    failover_watch_free(&story.watch);
}
END_TEST

/* 0: CLIENT LIST shows the Sentinels, and then that they have been stopped. 1: it is refused. */
START_TEST(sentinels_count_until_they_are_seen_to_be_gone) {
    struct story story = {0};
    ck_assert(failover_watch_wants_clients(&story.watch, 1));
    failover_watch_clients(&story.watch, _i == 0 ? A_SENTINEL : "", 1);
    ck_assert_int_eq(pass(&story, 100, ALONE, HELLO), FAILOVER_NONE);
    ck_assert_int_eq(pass(&story, 100, ALONE, WRITE), FAILOVER_UNPROVEN);
    for (int absences = 0; absences < 2; absences++) {
        ck_assert_int_eq(pass(&story, FAILOVER_SENTINEL_SILENCE_MS, ALONE, PING),
                         FAILOVER_SENTINELS_BLOCKED);
        ck_assert(failover_watch_wants_clients(&story.watch, story.now_ms));
        failover_watch_clients(&story.watch, "", story.now_ms);
    }
    ck_assert_int_eq(pass(&story, 100, ALONE, NOTHING),
                     _i == 0 ? FAILOVER_NONE : FAILOVER_SENTINELS_BLOCKED);
    failover_watch_free(&story.watch);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("failover_watch");
    TCase *tcase = tcase_create("failover_watch");
    tcase_add_test(tcase, a_link_that_is_up_must_also_carry_something);
    tcase_add_loop_test(tcase, only_later_writes_settle_a_change_of_roles, 0, 2);
    tcase_add_test(tcase, a_replica_may_come_back_and_another_import_may_leave);
    tcase_add_loop_test(tcase, sentinels_count_until_they_are_seen_to_be_gone, 0, 2);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
