/* sim/judge and the checkers of writes, reads and scans: each finds a violation in a made-up
 * history, and passes the same history where it is excused. */
#include "tests/unit/sim_histories.h"

/* ---- promise 1 ------------------------------------------------------------------------------- */

START_TEST(what_is_acknowledged_must_be_there) {
    struct op *one = set(10, 20);
    FINE(in_the_end(ACKNOWLEDGED, one, NULL));
    set(10, 20);
    SAYS(in_the_end(ACKNOWLEDGED, NULL, NULL), "lost");
    put(10, 20, NULL);
    SAYS(in_the_end(ACKNOWLEDGED, NULL, NULL), "lost");
    one = put(10, 20, NULL);
    put(12, 18, NULL);
    SAYS(in_the_end(ACKNOWLEDGED, one, NULL), "lost");
}
END_TEST

START_TEST(what_is_not_acknowledged_need_not) {
    add_value((struct op){0}, 10, 20, RD_EUNKNOWN);
    add_value((struct op){0}, 10, 20, RD_ENOQUORUM);
    set(30, 0);
    del(40, 50);
    FINE(in_the_end(ACKNOWLEDGED, NULL, NULL));
}
END_TEST

START_TEST(a_plain_write_excuses_what_was_before_it) {
    set(10, 20);
    struct op *two = set(30, 40);
    FINE(in_the_end(ACKNOWLEDGED, two, NULL));
    set(10, 20);
    del(30, 40);
    FINE(in_the_end(ACKNOWLEDGED, NULL, NULL));
    set(10, 20); /* under way when the other began: either may replace the other */
    two = set(15, 40);
    FINE(in_the_end(ACKNOWLEDGED, two, NULL));
    struct op *one = set(10, 20); /* but not what came after it */
    set(30, 40);
    SAYS(in_the_end(ACKNOWLEDGED, one, NULL), "lost");
    del(10, 20);
    put(30, 40, NULL);
    SAYS(in_the_end(ACKNOWLEDGED, NULL, NULL), "lost");
}
END_TEST

START_TEST(an_outcome_may_be_known_or_not) {
    set(10, 20);
    add((struct op){.kind = CLIENT_WRITE}, 30, 40, RD_EUNKNOWN);
    FINE(in_the_end(ACKNOWLEDGED, NULL, NULL));
    set(10, 20);
    add((struct op){.kind = CLIENT_WRITE}, 30, 40, RD_ENOQUORUM); /* nothing was written */
    SAYS(in_the_end(ACKNOWLEDGED, NULL, NULL), "lost");
    add((struct op){.kind = CLIENT_WRITE}, 5, 8, RD_EUNKNOWN); /* it may still come */
    set(10, 20);
    FINE(in_the_end(ACKNOWLEDGED, NULL, NULL));
    set(10, 20);
    add((struct op){.kind = CLIENT_WRITE}, 30, 0, RD_OK);
    FINE(in_the_end(ACKNOWLEDGED, NULL, NULL));
}
END_TEST

START_TEST(a_context_excuses_what_its_reader_saw) {
    struct op *one = put(10, 20, NULL);
    struct op *read = get(30, 40, one, NULL);
    struct op *two = put(50, 60, read);
    FINE(in_the_end(ACKNOWLEDGED, two, NULL));
    one = put(10, 20, NULL);
    remove_seen(50, 60, get(30, 40, one, NULL));
    FINE(in_the_end(ACKNOWLEDGED, NULL, NULL));
    put(10, 20, NULL);
    read = get(30, 40, NULL, NULL); /* it had not seen it */
    two = put(50, 60, read);
    SAYS(in_the_end(ACKNOWLEDGED, two, NULL), "lost");
    put(10, 20, NULL);
    two = put(50, 60, NULL);
    SAYS(in_the_end(ACKNOWLEDGED, two, NULL), "lost");
}
END_TEST

START_TEST(contexts_come_from_writes_too) {
    struct op *one = put(10, 20, NULL);
    struct op *two = put(30, 40, one);
    struct op *three = put(50, 60, two);
    FINE(in_the_end(ACKNOWLEDGED, three, NULL));
    one = put(10, 20, NULL);
    struct op *read = get(22, 25, one, NULL);
    two = put(30, 40, read);
    struct op *gone = remove_seen(50, 60, two);
    three = put(70, 80, gone);
    FINE(in_the_end(ACKNOWLEDGED, three, NULL));
    one = put(10, 20, NULL);
    put(12, 20, NULL); /* beside the one that is gone on from */
    three = put(30, 40, one);
    SAYS(in_the_end(ACKNOWLEDGED, three, NULL), "lost");
}
END_TEST

START_TEST(fewer_than_w_robbed_machines_excuse_nothing) {
    set(10, 20);
    losses_add(&losses, 0, 1, 30);
    losses_add(&losses, 0, 1, 50); /* once more: it is one machine */
    SAYS(in_the_end(ACKNOWLEDGED, NULL, NULL), "lost");
    set(10, 20);
    losses_add(&losses, 0, 1, 30);
    losses_add(&losses, 0, 2, 50);
    FINE(in_the_end(ACKNOWLEDGED, NULL, NULL));
    set(10, 20);
    losses_add(&losses, 0, 1, 5); /* before it was asked */
    losses_add(&losses, 0, 2, 50);
    SAYS(in_the_end(ACKNOWLEDGED, NULL, NULL), "lost");
    set(10, 20);
    losses_add(&losses, 1, 1, 30); /* of another key */
    losses_add(&losses, 1, 2, 30);
    SAYS(in_the_end(ACKNOWLEDGED, NULL, NULL), "lost");
    add_value((struct op){.w = 3}, 10, 20, RD_OK);
    losses_add(&losses, 0, 1, 30);
    losses_add(&losses, 0, 2, 50);
    SAYS(in_the_end(ACKNOWLEDGED, NULL, NULL), "lost");
    add_value((struct op){.w = 1}, 10, 20, RD_OK);
    losses_add(&losses, 0, 1, 30);
    FINE(in_the_end(ACKNOWLEDGED, NULL, NULL));
    set(10, 20)->outages = 1 << 1; /* machine 1 lost power before it had synced */
    losses_add(&losses, 0, 1, 30);
    SAYS(in_the_end(ACKNOWLEDGED, NULL, NULL), "lost");
    set(10, 20)->outages = 1 << 1;
    losses_add(&losses, 0, 2, 30);
    FINE(in_the_end(ACKNOWLEDGED, NULL, NULL));
}
END_TEST

START_TEST(what_expires_may_go) {
    add_value((struct op){.expires_ms = 1}, 10, 20, RD_OK);
    FINE(in_the_end(ACKNOWLEDGED, NULL, NULL));
}
END_TEST

START_TEST(what_expires_later_must_be_there) {
    const uint64_t at_ms = CLOCK_EPOCH_US / 1000 + 5000;
    add_value((struct op){.expires_ms = at_ms}, 10, 20, RD_OK);
    SAYS(in_the_end(ACKNOWLEDGED, NULL, NULL), "lost");
    set(10, 20); /* what has replaced it has expired */
    add_value((struct op){.expires_ms = 1}, 30, 40, RD_OK);
    FINE(in_the_end(ACKNOWLEDGED, NULL, NULL));
}
END_TEST

START_TEST(writes_that_replace_each_other_leave_a_value) {
    set(10, 20);
    set(15, 25);
    SAYS(in_the_end(ACKNOWLEDGED, NULL, NULL), "lost");
    add_value((struct op){0}, 5, 8, RD_EUNKNOWN);
    set(10, 20);
    get(30, 40, NULL, NULL);
    SAYS(by_then(QUORUM), "stale");
}
END_TEST

START_TEST(each_acknowledged_write_is_counted) {
    set(10, 20); /* it was replaced before the fault */
    del(30, 40);
    put(50, 60, NULL);
    losses_add(&losses, 0, 0, 70);
    losses_add(&losses, 0, 1, 70);
    add_value((struct op){.with_context = true}, 80, 90, RD_ENOQUORUM);
    struct op *unsynced = put(80, 90, NULL);
    unsynced->outages = 3;
    struct op *last = put(100, 110, NULL);
    outages_discount(&history, 2);
    FINE(in_the_end(ACKNOWLEDGED, last, NULL));
    ck_assert_uint_eq(facts.counts[FACT_STRING][EXCUSE_NONE], 3);
    ck_assert_uint_eq(facts.counts[FACT_STRING][EXCUSE_COPIES_DESTROYED], 1);
    ck_assert_uint_eq(facts.counts[FACT_STRING][EXCUSE_POWER_FAILED], 1);
    ck_assert_uint_eq(facts_total(&facts, FACT_STRING), 5);
}
END_TEST

/* A store has the value of the write from `from` on, and its tombstone from `to` on, unless that
 * is 0. */
static void store(const struct op *write, uint64_t from, uint64_t to) {
    struct op row = {0};
    struct context all = {0};
    show(&row, write);
    drops_see(&drops, 0, &row.object, from);
    if (to > 0) {
        mem_must(object_context(&row.object, &all));
        mem_must(object_remove(&row.object, &all, to, NULL));
        drops_see(&drops, 0, &row.object, to);
    }
    context_free(&all);
    object_free(&row.object);
}

START_TEST(an_unknown_deletion_excuses_only_what_a_store_has_dropped) {
    static const uint64_t dropped[] = {35, 45, 0};
    add((struct op){.kind = CLIENT_WRITE}, 5, 8, RD_EUNKNOWN);
    store(set(10, 20), 15, dropped[_i]);
    get(30, 40, NULL, NULL);
    const bool is_stale = strncmp(verdict(QUORUM, NULL), "stale: ", 7) == 0;
    ck_assert_int_eq(is_stale, _i > 0);
    ck_assert_uint_eq(facts.counts[FACT_READ][is_stale ? EXCUSE_NONE : EXCUSE_UNKNOWN_OUTCOME], 1);
    ck_assert_int_eq(strncmp(in_the_end(ACKNOWLEDGED, NULL, NULL), "lost: ", 6) == 0, _i == 2);
}
END_TEST

START_TEST(a_value_that_is_written_anew_can_be_dropped_under_its_first_dot) {
    const struct op *write = set(10, 50);
    struct op anew = {0};
    struct context first = {0};
    show(&anew, write);
    drops_see(&drops, 0, &anew.object, 15);
    mem_must(object_context(&anew.object, &first));
    mem_must(
        object_write(&anew.object, &first, &(struct dot){{write->tag, 1}, 2}, 20, write->value, 0));
    drops_see(&drops, 0, &anew.object, 20);
    ck_assert_uint_eq(drops_first_us(&drops, write->value_id), UINT64_MAX);
    store(write, 25, 30);
    ck_assert_uint_eq(drops_first_us(&drops, write->value_id), 30);
    context_free(&first);
    object_free(&anew.object);
}
END_TEST

START_TEST(keys_are_told_apart) {
    struct blob *other = workload_key(1);
    add_value((struct op){.key = other}, 10, 20, RD_OK);
    blob_unref(other);
    get(25, 30, NULL, NULL);
    struct judge judge;
    judge_init(&judge, &(struct judge_input){&plan, 3, &history, &losses, NULL, 0});
    ck_assert_uint_eq(judge.keys[0].write_count, 0);
    ck_assert_uint_eq(judge.keys[0].read_count, 1);
    ck_assert_uint_eq(judge.keys[1].write_count, 1);
    ck_assert_uint_eq(judge.keys[1].read_count, 0);
    judge_free(&judge);
}
END_TEST

/* ---- last-write-wins ------------------------------------------------------------------------- */

static void last_write_wins(bool exact) {
    plan.world.node.conflict_resolution = CONFLICT_LAST_WRITE_WINS;
    plan.skew_us = exact ? 0 : 60000000;
}

START_TEST(clocks_may_prefer_either_of_two) {
    last_write_wins(false);
    struct op *one = put(10, 20, NULL);
    put(30, 40, NULL);
    FINE(in_the_end(ACKNOWLEDGED, one, NULL)); /* the later one's clock was behind */
    put(10, 20, NULL);
    struct op *two = put(30, 40, NULL);
    FINE(in_the_end(ACKNOWLEDGED, two, NULL));
    put(10, 20, NULL);
    SAYS(in_the_end(ACKNOWLEDGED, NULL, NULL), "lost");
}
END_TEST

START_TEST(exact_clocks_prefer_the_later) {
    last_write_wins(true);
    struct op *one = put(10, 20, NULL);
    put(100000, 100010, NULL);
    SAYS(in_the_end(ACKNOWLEDGED, one, NULL), "lost");
    one = put(10, 20, NULL);
    put(30, 40, NULL); /* within one millisecond stamps are counted, not timed */
    FINE(in_the_end(ACKNOWLEDGED, one, NULL));
    one = put(10, 20, NULL);
    put(100000, 100010, NULL);
    plan.fault_weights[FAULT_CLOCK_DRIFT] = 1;
    FINE(in_the_end(ACKNOWLEDGED, one, NULL));
}
END_TEST

START_TEST(a_deletion_beats_nothing_that_it_did_not_know) {
    last_write_wins(false);
    del(10, 20);
    put(30, 40, NULL);
    SAYS(in_the_end(ACKNOWLEDGED, NULL, NULL), "lost");
    put(10, 20, NULL);
    del(30, 40);
    FINE(in_the_end(ACKNOWLEDGED, NULL, NULL));
    put(10, 20, NULL);
    remove_seen(30, 40, get(22, 25, NULL, NULL));
    SAYS(in_the_end(ACKNOWLEDGED, NULL, NULL), "lost");
}
END_TEST

/* What is said of a scan that shows nothing. */
static const char *empty_scan(uint64_t from, uint64_t to) {
    static char text[400];
    struct judge judge;
    add((struct op){.kind = CLIENT_SCAN}, from, to, RD_OK);
    judge_init(&judge, &(struct judge_input){&plan, 3, &history, &losses, NULL, 0});
    check_scans(&judge, &history);
    snprintf(text, sizeof text, "%.*s", (int)buf_len(&judge.violation),
             buf_len(&judge.violation) == 0 ? "" : (const char *)buf_data(&judge.violation));
    judge_free(&judge);
    history_free(&history);
    return text;
}

/* Seed 580: a value that expires had the newer stamp, by a clock that was ahead. */
START_TEST(what_won_may_expire_before_a_scan) {
    last_write_wins(false);
    add_value((struct op){.expires_ms = 1}, 10, 20, RD_OK);
    put(30, 40, NULL);
    FINE(empty_scan(100, 110));
    put(30, 40, NULL);
    SAYS(empty_scan(100, 110), "overlooked");
    plan.world.node.conflict_resolution = CONFLICT_SIBLINGS; /* the newest one decides */
    add_value((struct op){.expires_ms = 1}, 10, 20, RD_OK);
    put(30, 40, NULL);
    FINE(empty_scan(100, 110));
    plan.skew_us = 0;
    add_value((struct op){.expires_ms = 1}, 10, 20, RD_OK);
    put(30000, 40000, NULL);
    SAYS(empty_scan(100000, 110000), "overlooked");
}
END_TEST

START_TEST(whoever_read_a_value_has_the_newer_stamp) {
    last_write_wins(false);
    struct op *one = put(10, 20, NULL);
    put(50, 60, get(30, 40, one, NULL));
    SAYS(in_the_end(ACKNOWLEDGED, one, NULL), "lost");
    one = set(10, 20);
    put(50, 60, get(15, 40, one, NULL)); /* its second round may have taken a newer stamp */
    FINE(in_the_end(ACKNOWLEDGED, one, NULL));
    one = set(10, 20);
    set(30, 40); /* W+W>N: it heard of the first */
    SAYS(in_the_end(ACKNOWLEDGED, one, NULL), "lost");
    one = add_value((struct op){.w = 1}, 10, 20, RD_OK);
    set(30, 40);
    FINE(in_the_end(ACKNOWLEDGED, one, NULL));
    one = set(10, 20);
    losses_add(&losses, 0, 0, 25);
    set(30, 40); /* the one who could have told has forgotten */
    FINE(in_the_end(ACKNOWLEDGED, one, NULL));
}
END_TEST

/* ---- promise 2 ------------------------------------------------------------------------------- */

START_TEST(a_quorum_read_shows_what_was_acknowledged) {
    struct op *one = put(10, 20, NULL);
    get(30, 40, one, NULL);
    FINE(by_then(QUORUM));
    put(10, 20, NULL);
    get(30, 40, NULL, NULL);
    SAYS(by_then(QUORUM), "stale");
    put(10, 20, NULL);
    get(19, 40, NULL, NULL); /* it began before */
    FINE(by_then(QUORUM));
    set(10, 20);
    one = set(35, 50); /* may have replaced it in the meantime */
    get(30, 40, one, NULL);
    FINE(by_then(QUORUM));
    set(10, 20);
    set(45, 50); /* too late for that */
    get(30, 40, NULL, NULL);
    SAYS(by_then(QUORUM), "stale");
}
END_TEST

START_TEST(only_quorums_that_overlap_count) {
    add_value((struct op){.w = 1, .with_context = true}, 10, 20, RD_OK);
    get(30, 40, NULL, NULL);
    FINE(by_then(QUORUM));
    put(10, 20, NULL);
    add((struct op){.kind = CLIENT_READ, .r = 1}, 30, 40, RD_OK);
    FINE(by_then(QUORUM));
    add_value((struct op){.w = 3, .with_context = true}, 10, 20, RD_OK);
    add((struct op){.kind = CLIENT_READ, .r = 1}, 30, 40, RD_OK);
    SAYS(by_then(QUORUM), "stale");
    add_value((struct op){.w = 1, .with_context = true}, 10, 20, RD_OK);
    add((struct op){.kind = CLIENT_READ, .r = 3}, 30, 40, RD_OK);
    SAYS(by_then(QUORUM), "stale");
}
END_TEST

START_TEST(robbed_machines_shrink_the_quorum) {
    put(10, 20, NULL);
    losses_add(&losses, 0, 1, 25);
    get(30, 40, NULL, NULL);
    FINE(by_then(QUORUM));
    put(10, 20, NULL);
    losses_add(&losses, 0, 1, 45); /* after the read */
    get(30, 40, NULL, NULL);
    SAYS(by_then(QUORUM), "stale");
    put(10, 20, NULL);
    losses_add(&losses, 0, 1, 25);
    add((struct op){.kind = CLIENT_READ, .r = 3}, 30, 40, RD_OK); /* one is left, and was read */
    SAYS(by_then(QUORUM), "stale");
}
END_TEST

START_TEST(a_monotonic_read_makes_sure_of_what_it_shows) {
    struct op *one = add_value((struct op){.with_context = true}, 10, 20, RD_EUNKNOWN);
    get(30, 40, one, NULL);
    get(50, 60, NULL, NULL); /* a plain read need not be followed by another that shows it */
    FINE(by_then(QUORUM));
    one = add_value((struct op){.with_context = true}, 10, 20, RD_EUNKNOWN);
    get(30, 40, one, NULL)->monotonic = true;
    get(50, 60, NULL, NULL);
    SAYS(by_then(QUORUM), "stale");
    one = add_value((struct op){.with_context = true}, 10, 20, RD_EUNKNOWN);
    get(30, 40, one, NULL)->monotonic = true;
    get(35, 60, NULL, NULL);
    FINE(by_then(QUORUM));
}
END_TEST

START_TEST(fallbacks_alone_cannot_say_that_nothing_is_there) {
    get(30, 40, NULL, NULL)->stand_ins = 1;
    FINE(by_then(QUORUM));
    get(30, 40, NULL, NULL)->stand_ins = 2;
    SAYS(by_then(QUORUM), "stale");
    struct op *one = put(10, 20, NULL);
    get(30, 40, one, NULL)->stand_ins = 2; /* but what they show is there */
    FINE(by_then(QUORUM));
}
END_TEST

START_TEST(what_expires_is_there_until_then) {
    plan.skew_us = 0;
    uint64_t at_ms = CLOCK_EPOCH_US / 1000 + 100;
    add_value((struct op){.expires_ms = at_ms}, 10, 20, RD_OK);
    get(30, 99999, NULL, NULL);
    SAYS(by_then(QUORUM), "stale");
    add_value((struct op){.expires_ms = at_ms}, 10, 20, RD_OK);
    get(30, 100000, NULL, NULL);
    FINE(by_then(QUORUM));
    plan.skew_us = 5; /* a wrong clock excuses as much as it is ahead */
    add_value((struct op){.expires_ms = at_ms}, 10, 20, RD_OK);
    get(30, 40, NULL, NULL)->most_ahead_ms = 99;
    SAYS(by_then(QUORUM), "stale");
    add_value((struct op){.expires_ms = at_ms}, 10, 20, RD_OK);
    get(30, 40, NULL, NULL)->most_ahead_ms = 100;
    FINE(by_then(QUORUM));
    ck_assert_uint_eq(facts.counts[FACT_READ][EXCUSE_WRONG_CLOCKS], 1);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("sim judge");
    TCase *tcase = group(suite, "acknowledged");
    tcase_add_test(tcase, what_is_acknowledged_must_be_there);
    tcase_add_test(tcase, what_is_not_acknowledged_need_not);
    tcase_add_test(tcase, a_plain_write_excuses_what_was_before_it);
    tcase_add_test(tcase, an_outcome_may_be_known_or_not);
    tcase_add_test(tcase, a_context_excuses_what_its_reader_saw);
    tcase_add_test(tcase, contexts_come_from_writes_too);
    tcase_add_test(tcase, fewer_than_w_robbed_machines_excuse_nothing);
    tcase_add_test(tcase, what_expires_may_go);
    tcase_add_test(tcase, what_expires_later_must_be_there);
    tcase_add_test(tcase, writes_that_replace_each_other_leave_a_value);
    tcase_add_test(tcase, each_acknowledged_write_is_counted);
    tcase_add_loop_test(tcase, an_unknown_deletion_excuses_only_what_a_store_has_dropped, 0, 3);
    tcase_add_test(tcase, a_value_that_is_written_anew_can_be_dropped_under_its_first_dot);
    tcase_add_test(tcase, keys_are_told_apart);
    tcase = group(suite, "last write wins");
    tcase_add_test(tcase, clocks_may_prefer_either_of_two);
    tcase_add_test(tcase, exact_clocks_prefer_the_later);
    tcase_add_test(tcase, a_deletion_beats_nothing_that_it_did_not_know);
    tcase_add_test(tcase, whoever_read_a_value_has_the_newer_stamp);
    tcase_add_test(tcase, what_won_may_expire_before_a_scan);
    tcase = group(suite, "quorum");
    tcase_add_test(tcase, a_quorum_read_shows_what_was_acknowledged);
    tcase_add_test(tcase, only_quorums_that_overlap_count);
    tcase_add_test(tcase, robbed_machines_shrink_the_quorum);
    tcase_add_test(tcase, a_monotonic_read_makes_sure_of_what_it_shows);
    tcase_add_test(tcase, fallbacks_alone_cannot_say_that_nothing_is_there);
    tcase_add_test(tcase, what_expires_is_there_until_then);
    return test_run(suite);
}
