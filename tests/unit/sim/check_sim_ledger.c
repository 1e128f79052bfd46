/* sim/ledger: each kind of violation is found, and only a fault of the same key excuses one. */
#include "sim/apps/ledger.h"

#include <string.h>

#include "sim/workload/workload.h"
#include "sim/world/parts/mem.h"
#include "tests/lib/run.h"

#define MOST_CALLS 8

static const struct app_type type = {.keys = {"jobs", "other"}};

/* Calls that follow each other on a cluster with N=3, R=2 and W=2. */
struct story {
    struct plan plan;
    struct losses losses;
    struct fault_times times;
    struct facts facts;
    struct buf violation;
    struct app app;
    struct ledger ledger;
    struct app_call calls[MOST_CALLS];
    struct op ops[MOST_CALLS];
    size_t count;
    struct blob *text; /* serves as every command and reply */
};

static void story_begin(struct story *story) {
    *story = (struct story){.app = {.type = &type, .tag = "{queue1}"},
                            .ledger = {.key = "jobs", .what = "job", .fact = FACT_LIST},
                            .text = mem_blob("x", 1)};
    world_conf_default(&story->plan.world, 3, 1);
}

/* One letter for each entry about the one job: put, taken, deleted, read as absent, found in the
 * end. A capital one is of a call that was not acknowledged. */
static void story_add(struct story *story, char letter) {
    static const char letters[] = "ptdrf";
    static const enum entry_kind kinds[] = {ENTRY_PUT, ENTRY_TAKEN, ENTRY_DELETED, ENTRY_READ,
                                            ENTRY_FOUND};
    const bool is_acknowledged = letter >= 'a';
    const enum entry_kind kind = kinds[strchr(letters, letter | ('a' - 'A')) - letters];
    const size_t i = story->count++;
    story->ops[i] = (struct op){.tag = i + 1,
                                .kind = CLIENT_RMW,
                                .command = story->text,
                                .answered = true,
                                .err = is_acknowledged ? RD_OK : RD_EUNKNOWN,
                                .result = is_acknowledged ? story->text : NULL,
                                .asked_us = 10 * i + 1,
                                .answered_us = 10 * i + 5};
    story->calls[i] = (struct app_call){.op = &story->ops[i], .is_plain_write = true};
    ledger_add(&story->ledger, kind, kind == ENTRY_FOUND ? NULL : &story->calls[i],
               (struct resp_slice){(const uint8_t *)"job", 3}, kind != ENTRY_READ);
}

static void story_destroy(struct story *story, const char *name, uint32_t machines) {
    struct blob *key = app_key(&story->app, name);
    for (uint32_t machine = 0; machine < machines; machine++) {
        losses_add(&story->losses, workload_loss_key((struct resp_slice){key->bytes, key->len}),
                   machine, 1000);
    }
    blob_unref(key);
}

/* `word` is what the violation begins with; NULL: there is none. */
static void story_expect(struct story *story, const char *word) {
    struct audit audit = {.plan = &story->plan,
                          .losses = &story->losses,
                          .times = &story->times,
                          .facts = &story->facts,
                          .violation = &story->violation,
                          .app = &story->app};
    ledger_check(&story->ledger, &audit, true);
    mem_append(&story->violation, "", 1);
    const char *said = (const char *)buf_data(&story->violation);
    ck_assert_msg(word == NULL ? said[0] == 0 : strncmp(said, word, strlen(word)) == 0, "%s", said);
    buf_free(&story->violation);
    losses_free(&story->losses);
    blob_unref(story->text);
}

static const struct {
    const char *letters, *word;
} stories[] = {
    {"pf", NULL},  {"p", "lost"},          {"P", NULL},      {"Pf", NULL},
    {"pt", NULL},  {"ptf", "back"},        {"pT", NULL},     {"pTf", NULL},
    {"pd", NULL},  {"pdf", "back"},        {"dp", "lost"},   {"f", "invented"},
    {"rpf", NULL}, {"pff", "added twice"}, {"prf", "stale"}, {"ptr", NULL},
    {"pTt", NULL}, {"ptt", "handed out"},
};

START_TEST(finds_what_no_order_explains) {
    struct story story;
    story_begin(&story);
    for (const char *at = stories[_i].letters; *at != 0; at++) {
        story_add(&story, *at);
    }
    story_expect(&story, stories[_i].word);
}
END_TEST

static const struct {
    const char *key;
    uint32_t machines;
    bool excuses;
} destructions[] = {{"jobs", 1, false}, {"jobs", 2, true}, {"other", 3, false}};

START_TEST(only_w_lost_copies_of_its_key_excuse_a_loss) {
    struct story story;
    story_begin(&story);
    story_add(&story, 'p');
    story_destroy(&story, destructions[_i].key, destructions[_i].machines);
    story_expect(&story, destructions[_i].excuses ? NULL : "lost");
    ck_assert_uint_eq(story.facts.counts[FACT_LIST][EXCUSE_COPIES_DESTROYED],
                      destructions[_i].excuses);
    ck_assert_uint_eq(facts_total(&story.facts, FACT_LIST), 1);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("sim ledger");
    TCase *tcase = tcase_create("ledger");
    tcase_add_loop_test(tcase, finds_what_no_order_explains, 0,
                        (int)(sizeof stories / sizeof *stories));
    tcase_add_loop_test(tcase, only_w_lost_copies_of_its_key_excuse_a_loss, 0,
                        (int)(sizeof destructions / sizeof *destructions));
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
