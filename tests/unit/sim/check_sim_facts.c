/* sim/facts: each excuse of the simulator's checkers stands in the manual. */
#include "sim/checks/facts.h"

#include "tests/lib/run.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ROW(name, text, page, words) {#name, page, words},
static const struct {
    const char *name, *page, *words;
} rows[] = {EXCUSES(ROW)};

START_TEST(the_manual_says_so) {
    char path[1024], *text = NULL;
    size_t room = 0;
    snprintf(path, sizeof path, "%s/%s", getenv("TOP_SRCDIR"), rows[_i].page);
    FILE *page = fopen(path, "r");
    ck_assert_msg(page != NULL, "there is no %s", path);
    ck_assert_int_gt(getdelim(&text, &room, 0, page), 0);
    fclose(page);
    ck_assert_msg(strstr(text, rows[_i].words) != NULL,
                  "%s does not say \"%s\": remove the excuse %s, or quote the page anew",
                  rows[_i].page, rows[_i].words, rows[_i].name);
    free(text);
}
END_TEST

START_TEST(only_what_has_no_excuse_must_hold) {
    struct facts facts = {0}, sum = {0};
    struct buf text = {0};
    for (int i = 0; i < 3; i++) {
        ck_assert(facts_must_hold(&facts, FACT_LIST, EXCUSE_NONE));
    }
    ck_assert(!facts_must_hold(&facts, FACT_LIST, excuse_or(EXCUSE_NONE, EXCUSE_FALLBACKS)));
    facts_add(&sum, &facts);
    facts_add(&sum, &facts);
    facts_text(&sum, &text);
    ck_assert_int_eq(buf_append(&text, "", 1), RD_OK);
    ck_assert_ptr_nonnull(strstr((const char *)buf_data(&text),
                                 " 6  writes of lists were checked, 75.0 %\n"
                                 "                       2  excused: fallback replicas counted"));
    buf_free(&text);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("sim_facts");
    TCase *tcase = tcase_create("sim_facts");
    tcase_add_loop_test(tcase, the_manual_says_so, 0, sizeof rows / sizeof *rows);
    tcase_add_test(tcase, only_what_has_no_excuse_must_hold);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
