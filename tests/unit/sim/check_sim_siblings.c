/* The checkers of siblings and of writes with W=1, on made-up histories, and sim/losses. */
#include "tests/unit/sim_histories.h"

/* ---- promises 4 and 5 ------------------------------------------------------------------------ */

START_TEST(nobody_reads_what_nobody_wrote) {
    struct op *one = put(10, 20, NULL);
    get(15, 40, one, NULL);
    FINE(by_then(SIBLINGS));
    struct op *read = get(5, 8, NULL, NULL); /* before it was written */
    one = put(10, 20, NULL);
    show(read, one);
    SAYS(by_then(SIBLINGS), "invented");
    one = add_value((struct op){.with_context = true}, 10, 20, RD_ENOQUORUM);
    get(30, 40, one, NULL); /* its writer was told that it was not written */
    SAYS(by_then(SIBLINGS), "invented");
    struct blob *other = workload_key(1);
    one = add_value((struct op){.key = other}, 10, 20, RD_OK);
    blob_unref(other);
    put(10, 20, NULL);
    get(30, 40, one, NULL); /* it was written elsewhere */
    SAYS(by_then(SIBLINGS), "invented");
}
END_TEST

START_TEST(beyond_the_promise_it_holds_all_the_same) {
    plan.beyond = true;
    struct op *one = add_value((struct op){.with_context = true}, 10, 20, RD_ENOQUORUM);
    get(30, 40, one, NULL);
    SAYS(by_then(SIBLINGS), "invented");
    one = set(10, 20);
    set(30, 40);
    losses_add(&losses, 1, 0, 45); /* of another key */
    get(50, 60, one, NULL);
    SAYS(by_then(SIBLINGS), "returned");
}
END_TEST

START_TEST(what_was_replaced_does_not_return) {
    struct op *one = set(10, 20);
    struct op *two = set(30, 40);
    get(50, 60, two, NULL);
    FINE(by_then(SIBLINGS));
    one = set(10, 20);
    set(30, 40);
    get(50, 60, one, NULL);
    SAYS(by_then(SIBLINGS), "returned");
    one = set(10, 20);
    del(30, 40);
    get(50, 60, one, NULL);
    SAYS(by_then(SIBLINGS), "returned");
    one = set(10, 20);
    del(30, 40);
    get(39, 60, one, NULL); /* under way */
    FINE(by_then(SIBLINGS));
    one = set(10, 20);
    two = set(15, 40); /* they did not know of each other */
    get(50, 60, one, two);
    FINE(by_then(SIBLINGS));
    one = set(10, 20);
    set(30, 40);
    FINE(in_the_end(SIBLINGS, NULL, NULL));
    one = set(10, 20);
    set(30, 40);
    SAYS(in_the_end(SIBLINGS, one, NULL), "returned");
}
END_TEST

/* A store has only the value of `write` from `now_us` on, with that stamp. */
static void overwrite(struct object *row, const struct op *write, uint64_t stamp, uint64_t now_us) {
    struct context all = {0};
    mem_must(object_context(row, &all));
    mem_must(object_write(row, &all, &(struct dot){{write->tag, 1}, 1}, stamp, write->value, 0));
    drops_see(&drops, 0, row, now_us);
    context_free(&all);
}

START_TEST(only_an_overtaken_set_leaves_a_higher_stamp) {
    static const struct {
        uint64_t stamp;    /* of the first value; the second has 200 */
        uint64_t third_us; /* when the third write begins */
        uint32_t w;        /* of the third write */
        bool is_second_stored, may_stay;
    } cases[] = {{300, 32, 1, true, true},  {100, 32, 1, true, false}, {300, 42, 1, true, false},
                 {300, 32, 2, true, false}, {300, 32, 1, false, true}, {300, 42, 1, false, false}};
    struct object far = {0}, near = {0};
    const struct op *first = set(10, 20), *second = set(30, 40);
    const struct op *third =
        add_value((struct op){.w = cases[_i].w}, cases[_i].third_us, 45, RD_OK);
    overwrite(&far, first, cases[_i].stamp, 15);
    if (cases[_i].is_second_stored) {
        overwrite(&near, second, 200, 31);
    }
    overwrite(&near, third, 201, cases[_i].third_us + 1);
    object_free(&far);
    object_free(&near);
    if (cases[_i].may_stay) {
        FINE(in_the_end(SIBLINGS, first, third));
        ck_assert_uint_eq(facts.counts[FACT_REPLACED][EXCUSE_SET_OVERTAKEN], 1);
    } else {
        SAYS(in_the_end(SIBLINGS, first, third), "returned");
    }
}
END_TEST

START_TEST(what_a_context_covered_does_not_return) {
    struct op *one = put(10, 20, NULL);
    struct op *two = put(50, 60, get(30, 40, one, NULL));
    get(70, 80, one, two);
    SAYS(by_then(SIBLINGS), "returned");
    one = put(10, 20, NULL);
    remove_seen(50, 60, get(30, 40, one, NULL));
    get(70, 80, one, NULL);
    SAYS(by_then(SIBLINGS), "returned");
    one = put(10, 20, NULL);
    two = put(50, 60, get(30, 40, NULL, NULL)); /* not covered */
    get(70, 80, one, two);
    FINE(by_then(SIBLINGS));
    one = set(10, 20); /* seen before it was acknowledged: its second round writes it anew */
    put(50, 60, get(15, 18, one, NULL));
    get(70, 80, one, NULL);
    FINE(by_then(SIBLINGS));
    one = set(10, 20);
    put(50, 60, get(25, 28, one, NULL));
    get(70, 80, one, NULL);
    SAYS(by_then(SIBLINGS), "returned");
}
END_TEST

START_TEST(who_goes_on_from_a_write_replaces_it) {
    struct op *one = put(10, 20, NULL);
    put(30, 40, one);
    get(50, 60, one, NULL);
    SAYS(by_then(SIBLINGS), "returned");
    one = add_value((struct op){.with_context = true, .w = 1}, 10, 20, RD_OK);
    put(30, 40, one); /* its lone dot need not be known where the other is written */
    get(50, 60, one, NULL);
    FINE(by_then(SIBLINGS));
}
END_TEST

START_TEST(robbed_machines_may_bring_it_back) {
    struct op *one = set(10, 20);
    set(30, 40);
    losses_add(&losses, 0, 2, 45); /* one of two that knew: R=2 may miss the other */
    get(50, 60, one, NULL);
    FINE(by_then(SIBLINGS));
    one = set(10, 20);
    set(30, 40);
    losses_add(&losses, 0, 2, 45);
    get(50, 60, one, NULL)->r = 3;
    SAYS(by_then(SIBLINGS), "returned");
    one = set(10, 20);
    losses_add(&losses, 0, 2, 25); /* then the second SET need not have met the first */
    set(30, 40);
    get(50, 60, one, NULL)->r = 3;
    FINE(by_then(SIBLINGS));
}
END_TEST

START_TEST(small_quorums_promise_less) {
    struct op *one = add_value((struct op){.w = 1}, 10, 20, RD_OK);
    add_value((struct op){.w = 1}, 30, 40, RD_OK);
    get(50, 60, one, NULL)->r = 3;
    FINE(by_then(SIBLINGS));
    one = add_value((struct op){.w = 3}, 10, 20, RD_OK);
    add_value((struct op){.w = 1}, 30, 40, RD_OK);
    get(50, 60, one, NULL)->r = 2; /* the one that knows may be the third */
    FINE(by_then(SIBLINGS));
    one = add_value((struct op){.w = 3}, 10, 20, RD_OK);
    add_value((struct op){.w = 1}, 30, 40, RD_OK);
    get(50, 60, one, NULL)->r = 3;
    SAYS(by_then(SIBLINGS), "returned");
}
END_TEST

START_TEST(a_retry_has_no_bytes_of_its_own) {
    struct op *one = add_value((struct op){0}, 10, 20, RD_EUNKNOWN);
    struct op again = {.kind = CLIENT_WRITE, .value = one->value, .value_id = one->value_id};
    add(again, 30, 40, RD_OK);
    del(50, 60);
    get(70, 80, one, NULL); /* the first may have come late, beside the deletion */
    FINE(by_then(SIBLINGS));
    add((struct op){.kind = CLIENT_READ}, 70, 80, RD_OK);
    FINE(by_then(QUORUM));
}
END_TEST

START_TEST(an_empty_value_does_not_return) {
    struct op empty = {.kind = CLIENT_WRITE, .value = mem_blob("", 0)};
    struct op *one = add(empty, 10, 20, RD_OK);
    del(30, 40);
    get(50, 60, one, NULL);
    SAYS(verdict(SIBLINGS, NULL), "returned");
    add(empty, 45, 55, RD_OK);
    FINE(by_then(SIBLINGS));
    blob_unref(empty.value);
}
END_TEST

START_TEST(vectors_are_bounded_by_writes) {
    struct op *one = put(10, 20, NULL);
    struct op *read = get(30, 40, one, NULL);
    FINE(verdict(SIBLINGS, NULL));
    struct dot dots[] = {{{1000, 1}, 1}, {{1001, 1}, 1}};
    for (int i = 0; i < 2; i++) {
        struct context all = {0};
        mem_must(object_context(&read->object, &all));
        mem_must(object_write(&read->object, &all, &dots[i], 50, one->value, 0));
        context_free(&all);
    }
    SAYS(by_then(SIBLINGS), "grown");
}
END_TEST

/* Three nodes that stop at one sibling make three at most. One that loses its copy begins again. */
START_TEST(siblings_are_bounded_by_their_limit) {
    plan.world.node.max_siblings = 1;
    for (int i = 0; i < 2; i++) {
        struct op *a = put(1, 2, NULL), *b = put(1, 2, NULL), *c = put(1, 2, NULL),
                  *d = put(1, 2, NULL);
        struct op *read = get(3, 4, a, b);
        show(read, c);
        ck_assert_str_eq(verdict(SIBLINGS, NULL), "");
        show(read, d);
        if (i == 1) {
            losses_add(&losses, 0, 1, 1);
        }
        ck_assert_int_eq(strncmp(verdict(SIBLINGS, NULL), "grown: ", 7) == 0, i == 0);
        teardown();
    }
}
END_TEST

START_TEST(a_write_of_one_finds_its_quorum) {
    struct node_conf *node = &plan.world.node;
    node->sloppy_quorum = node->hinted_handoff = true;
    plan.fault_mean_us = 1;
    plan.fault_weights[FAULT_KILL] = plan.fault_weights[FAULT_CLOCK_BACK] = 1;
    add_value((struct op){.w = 2}, 1, 2, RD_ENOQUORUM);
    add_value((struct op){.w = 1}, 1, 2, RD_EUNKNOWN);
    add((struct op){.kind = CLIENT_READ, .w = 1}, 1, 2, RD_ENOQUORUM);
    ck_assert_str_eq(verdict(ACCEPTED, NULL), "");
    add_value((struct op){.w = 1}, 1, 2, RD_ENOQUORUM);
    ck_assert_int_eq(strncmp(verdict(ACCEPTED, NULL), "refused: request 4", 18), 0);
    node->request_timeout_ms = 500;
    history.ops[3]->suspended = true; /* but there was time left */
    ck_assert_int_eq(strncmp(verdict(ACCEPTED, NULL), "refused: request 4", 18), 0);
    history.ops[3]->answered_us = 600000;
    ck_assert_str_eq(verdict(ACCEPTED, NULL), "");
    history.ops[3]->suspended = false;
    ck_assert_int_eq(strncmp(verdict(ACCEPTED, NULL), "refused: request 4", 18), 0);
    node->w = 1; /* then the first may not fail either */
    history.ops[0]->w = 0;
    ck_assert_int_eq(strncmp(verdict(ACCEPTED, NULL), "refused: request 1", 18), 0);
    plan.fault_weights[FAULT_DISK_FULL] = 1; /* excuses only the writes that it has met */
    history.ops[0]->stores_refused = true;
    ck_assert_int_eq(strncmp(verdict(ACCEPTED, NULL), "refused: request 4", 18), 0);
    ck_assert_uint_eq(facts.counts[FACT_ACCEPTED][EXCUSE_STORES_REFUSED], 1);
    node->sloppy_quorum = false;
    ck_assert_str_eq(verdict(ACCEPTED, NULL), "");
}
END_TEST

/* What readers hide may be left somewhere. Until then it may not come back. */
START_TEST(what_has_expired_may_be_left) {
    for (int late = 0; late < 2; late++) {
        uint64_t from_us = late ? 3000000 : 100;
        struct op *first =
            add_value((struct op){.expires_ms = CLOCK_EPOCH_US / 1000 + 2000}, 1, 2, RD_OK);
        set(3, 4);
        get(from_us, from_us + 1, first, NULL);
        ck_assert_int_eq(strncmp(verdict(SIBLINGS, NULL), "returned: ", 10) == 0, !late);
        teardown();
    }
}
END_TEST

START_TEST(losses_count_machines) {
    ck_assert_uint_eq(losses_count(&losses, UINT64_MAX, 0, 0, UINT64_MAX), 0);
    for (uint32_t node = 0; node < 64; node++) {
        losses_add(&losses, 0, node, 100 + node);
        losses_add(&losses, 0, node, 300 + node);
        losses_add(&losses, 1, node, 500);
    }
    ck_assert_uint_eq(losses_count(&losses, UINT64_MAX, 0, 0, UINT64_MAX), 64);
    ck_assert_uint_eq(losses_count(&losses, UINT64_MAX, 0, 100, 100), 1);
    ck_assert_uint_eq(losses_count(&losses, UINT64_MAX, 0, 110, 119), 10);
    ck_assert_uint_eq(losses_count(&losses, UINT64_MAX, 0, 160, 301), 6);
    ck_assert_uint_eq(losses_count(&losses, UINT64_MAX, 0, 400, UINT64_MAX), 0);
    ck_assert_uint_eq(losses_count(&losses, UINT64_MAX, 2, 0, UINT64_MAX), 0);
    losses_free(&losses);
    ck_assert_uint_eq(losses_count(&losses, UINT64_MAX, 0, 0, UINT64_MAX), 0);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("sim siblings");
    TCase *tcase = group(suite, "siblings");
    tcase_add_test(tcase, nobody_reads_what_nobody_wrote);
    tcase_add_test(tcase, beyond_the_promise_it_holds_all_the_same);
    tcase_add_test(tcase, what_was_replaced_does_not_return);
    tcase_add_loop_test(tcase, only_an_overtaken_set_leaves_a_higher_stamp, 0, 6);
    tcase_add_test(tcase, what_a_context_covered_does_not_return);
    tcase_add_test(tcase, who_goes_on_from_a_write_replaces_it);
    tcase_add_test(tcase, robbed_machines_may_bring_it_back);
    tcase_add_test(tcase, small_quorums_promise_less);
    tcase_add_test(tcase, a_retry_has_no_bytes_of_its_own);
    tcase_add_test(tcase, an_empty_value_does_not_return);
    tcase_add_test(tcase, vectors_are_bounded_by_writes);
    tcase_add_test(tcase, siblings_are_bounded_by_their_limit);
    tcase_add_test(tcase, what_has_expired_may_be_left);
    tcase_add_test(tcase, a_write_of_one_finds_its_quorum);
    tcase = group(suite, "losses");
    tcase_add_test(tcase, losses_count_machines);
    return test_run(suite);
}
