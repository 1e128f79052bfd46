/* replication/birth_level: a node runs at no level below LEVEL_LOWEST, and none above its own. */
#include "replication/cluster/bootstrap/birth.h"

#include "tests/lib/node_rig_words.h"
#include "tests/lib/run.h"

#define RAISED "Members last ran a release before 0.7.0"

static struct rig rig;

static void setup(void) {
    const struct node_conf conf = rig_conf();
    rig_start_born(&rig, &conf, 2, false);
}

static void teardown(void) {
    rig_reset(&rig);
}

static void restart(void) {
    const struct node_conf conf = rig.conf;
    rig_stop(&rig);
    rig_start(&rig, &conf);
    rig_settle(&rig);
    rig_elapse(&rig, 200);
}

/* Peer 1 says that the cluster has `level`. Returns its link. */
static uint64_t hear_level(uint64_t level) {
    struct wire_msg born = {.kind = WIRE_BORN};
    struct buf text = {0};
    const uint64_t link = rig_link(&rig, 1, true);
    ck_assert_int_eq(certificate_encode(&rig.node->birth.certificate, "s", &text), RD_OK);
    born.born.certificate = resp_slice_of(&text);
    born.born.level = level;
    rig_say(&rig, 1, &born);
    buf_free(&text);
    return link;
}

START_TEST(protocols_have_levels) {
    ck_assert_int_eq(level_of_protocol(12), LEVEL_FIRST);
    ck_assert_int_eq(level_of_protocol(14), LEVEL_ELEMENTS);
    ck_assert_int_eq(level_of_protocol(NODE_PROTOCOL_OLDEST), LEVEL_TRUNCATIONS);
    ck_assert_int_eq(level_of_protocol(NODE_PROTOCOL_NEWEST), LEVEL_HIGHEST);
    ck_assert_int_eq(level_of_protocol(1000), LEVELS - 1);
}
END_TEST

/* The other members are offline, and their entries name the first level. */
START_TEST(a_stored_level_is_raised_once) {
    rig.node->birth.certificate.level = (enum level)_i;
    birth_store(&rig.node->birth);
    rig_elapse(&rig, 200);
    rig_settle(&rig);
    rig.warnings = 0;
    restart();
    ck_assert_int_eq(birth_level(&rig.node->birth), LEVEL_LOWEST);
    ck_assert_int_eq(birth_level_at_founding(&rig.node->birth), LEVEL_FIRST);
    ck_assert(rig_logged(&rig, RAISED));
    const unsigned warnings = rig.warnings;
    restart();
    ck_assert_int_eq(birth_level(&rig.node->birth), LEVEL_LOWEST);
    ck_assert_uint_eq(rig.warnings, warnings);
}
END_TEST

START_TEST(a_peer_at_a_lower_level_stays) {
    ck_assert(!rig_closed(&rig, hear_level(LEVEL_IMPORTS)));
    ck_assert_int_eq(birth_level(&rig.node->birth), LEVEL_LOWEST);
}
END_TEST

START_TEST(a_peer_at_an_unknown_level_is_refused) {
    ck_assert(rig_closed(&rig, hear_level(LEVEL_HIGHEST + 1)));
    ck_assert(rig_logged(&rig, "a newer release than mine"));
    ck_assert_int_eq(birth_level(&rig.node->birth), LEVEL_LOWEST);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("birth_level");
    TCase *tcase = tcase_create("level");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, protocols_have_levels);
    tcase_add_loop_test(tcase, a_stored_level_is_raised_once, LEVEL_FIRST, LEVEL_LOWEST);
    tcase_add_test(tcase, a_peer_at_a_lower_level_stays);
    tcase_add_test(tcase, a_peer_at_an_unknown_level_is_refused);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
