/* Two clients write one key: on both sides of a cut, or at once in a healthy cluster. Could a
 * single server have had that result, and given those replies?
 *
 * Each write command of the command table has an example (pair_examples.h). Each pair of examples
 * runs on a key that is absent, that is there, or that has an expiry. The result must be that of
 * one of the two orders, in value and expiry, and again once that has passed. `judge` has the
 * exceptions.
 *
 * CK_RUN_CASE=hash runs one type. With RD_PAIRS=all each result is printed that is of neither
 * order. */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "exec/commands/exec_rows.h"
#include "sim/world/parts/mem.h"
#include "tests/cluster/pair_runs.h"
#include "tests/lib/run.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))
#define MOST_EXAMPLES 64 /* of one type */
#define MANUAL "doc/operate/regions.md"

static bool has_word(const char *text, const char *word, size_t len) {
    for (const char *at = text; *at != 0; at++)
        if ((at == text || !isalnum(at[-1])) && strncmp(at, word, len) == 0 && !isalnum(at[len]))
            return true;
    return false;
}

/* ---- judging one result ---------------------------------------------------------------------- */

enum verdict { ORDERED, OTHER_REPLIES, OWN_EXPIRY, NOT_ORDERED, WRONG, VERDICTS };

static const char *const verdict_names[VERDICTS] = {
    "of an order", "with other replies", "with its writer's expiry", "not ordered", "WRONG"};

struct trial {
    struct commands *commands;
    const struct pair *pair;
    const struct pair_outcome *outcome;
    struct pair_outcome scratch;
};

static bool are_equal(const struct buf *a, const struct buf *b) {
    return resp_slice_equal(resp_slice_of(a), resp_slice_of(b));
}

/* True if one server has the result after the writes of `side` and of the other, and then `last`.
 * A NULL ends them. */
static bool follows(struct trial *trial, unsigned side, const char *first, const char *second,
                    const char *last) {
    const struct pair_step steps[] = {{first, side}, {second, !side}, {last, side}, {0}};
    (void)pair_run_in_order(trial->commands, trial->pair, steps, &trial->scratch);
    return are_equal(&trial->scratch.result, &trial->outcome->result);
}

/* The effect of the side's write, if alone it does the same as that write; else the write. */
static const char *effect_of(const struct trial *trial, unsigned side) {
    const struct example *example = trial->pair->writes[side];
    struct pair_outcome alone = {0};
    struct trial same = {.commands = trial->commands, .pair = trial->pair, .outcome = &alone};
    if (example->effect == NULL)
        return example->write;
    (void)pair_run_in_order(trial->commands, trial->pair,
                            (const struct pair_step[]){{example->write, side}, {0}}, &alone);
    const bool is_same = follows(&same, side, example->effect, NULL, NULL);
    pair_outcome_free(&same.scratch);
    pair_outcome_free(&alone);
    return is_same ? example->effect : example->write;
}

/* What is added beside a removal has the expiry that its writer has seen, and what replaces a key
 * has its own. `own` and `other` stand for the writes of `side` and of the other. */
static bool has_own_expiry(struct trial *trial, unsigned side, const char *own, const char *other) {
    const unsigned traits = trial->pair->writes[side]->traits;
    const unsigned others = trial->pair->writes[!side]->traits;
    if ((others & CHANGES) == 0)
        return false;
    if ((traits & REMOVES) != 0 && trial->pair->start == START_EXPIRING)
        return follows(trial, side, own, other, "PEXPIREAT K SOON NX");
    return (traits & (REPLACES | EXPIRES)) == REPLACES && (others & EXPIRES) != 0 &&
           follows(trial, side, own, other, "PERSIST K");
}

/* A string that was computed may hide another write of the value, but no change of the expiry. */
static bool hides_the_other(struct trial *trial, unsigned side) {
    const struct example *const *writes = trial->pair->writes;
    return (writes[side]->traits & REWRITES) != 0 &&
           (writes[!side]->traits & (REMOVES | REPLACES | REWRITES)) != 0 &&
           follows(trial, side, writes[side]->write, NULL, NULL);
}

/* The removal has taken the entries, and the key stays with the expiry that it had. */
static bool leaves_a_stream(const struct trial *trial, unsigned side) {
    const struct pair *pair = trial->pair;
    const char *end = pair->start == START_EXPIRING ? " SOON then -NOGROUP -2 " : " -1 ";
    const struct resp_slice result = resp_slice_of(&trial->outcome->result);
    const size_t len = strlen(end);
    return (pair->writes[side]->traits & KEEPS_STREAM) != 0 &&
           (pair->writes[!side]->traits & REMOVES) != 0 && pair->start != START_ABSENT &&
           memmem(result.data, result.len, "old", 3) == NULL &&
           memmem(result.data, result.len, "other side", 10) == NULL && result.len >= len &&
           memcmp(result.data + result.len - len, end, len) == 0;
}

/* The pivot went with the list that the other side has replaced. The new element stays. */
static bool outlives_its_pivot(struct trial *trial, unsigned side) {
    const struct example *other = trial->pair->writes[!side];
    return strncmp(trial->pair->writes[side]->write, "LINSERT", strlen("LINSERT")) == 0 &&
           (other->traits & REPLACES) != 0 &&
           (follows(trial, !side, other->write, "LPUSH K new@", NULL) ||
            follows(trial, !side, other->write, "RPUSH K new@", NULL));
}

static bool is_not_ordered(struct trial *trial) {
    const char *const forms[2][2] = {{trial->pair->writes[0]->write, effect_of(trial, 0)},
                                     {trial->pair->writes[1]->write, effect_of(trial, 1)}};
    for (unsigned side = 0; side < 2; side++) {
        if (hides_the_other(trial, side) || leaves_a_stream(trial, side) ||
            outlives_its_pivot(trial, side))
            return true;
        for (unsigned choice = 1; choice < 4; choice++) {
            const char *own = forms[side][choice & 1];
            const char *other = forms[!side][choice >> 1];
            if (follows(trial, side, own, other, NULL) || has_own_expiry(trial, side, own, other))
                return true;
        }
    }
    return false;
}

/* What one order of the two writes explains. */
struct order {
    bool has_result, has_first_reply, has_replies;
};

static struct order try_order(struct trial *trial, unsigned first) {
    const struct example *const *writes = trial->pair->writes;
    const struct buf *replies = trial->outcome->replies;
    struct order order = {
        .has_result = follows(trial, first, writes[first]->write, writes[!first]->write, NULL)};
    order.has_first_reply = are_equal(&trial->scratch.replies[first], &replies[first]);
    order.has_replies =
        order.has_first_reply && are_equal(&trial->scratch.replies[!first], &replies[!first]);
    return order;
}

/* True if the write of `side` may count as the later one, although its reply says that it was the
 * first. In a cut any change of the value may. In a healthy cluster only an increment or addition
 * may, beside a SET. */
static bool may_survive(const struct pair *pair, enum pair_cut cut, unsigned side) {
    const unsigned traits = pair->writes[side]->traits;
    if (cut != NO_CUT)
        return (traits & (CHANGES | REWRITES | REPLACES | REMOVES)) != 0;
    return (traits & CHANGES) != 0 &&
           strncmp(pair->writes[!side]->write, "SET ", strlen("SET ")) == 0;
}

/* In a cut each write replies as if it were the first. If an order explains both replies, the
 * result must not be that of the opposite one. */
static enum verdict judge(struct trial *trial, enum pair_cut cut) {
    const char *a = trial->pair->writes[0]->write;
    const char *b = trial->pair->writes[1]->write;
    const struct order orders[2] = {try_order(trial, 0), try_order(trial, 1)};
    if (cut != NO_CUT && !(orders[0].has_first_reply && orders[1].has_first_reply))
        return WRONG;
    if ((orders[0].has_result && orders[0].has_replies) ||
        (orders[1].has_result && orders[1].has_replies))
        return ORDERED;
    if (cut == NO_CUT && !orders[0].has_replies && !orders[1].has_replies)
        return WRONG;
    for (unsigned first = 0; first < 2; first++)
        if (orders[first].has_result)
            return !orders[!first].has_replies || may_survive(trial->pair, cut, !first)
                       ? OTHER_REPLIES
                       : WRONG;
    if (cut == NO_CUT)
        return WRONG;
    if (has_own_expiry(trial, 0, a, b) || has_own_expiry(trial, 1, b, a))
        return OWN_EXPIRY;
    return is_not_ordered(trial) ? NOT_ORDERED : WRONG;
}

static bool is_printed(enum verdict verdict) {
    return verdict >= (getenv("RD_PAIRS") == NULL ? WRONG : OWN_EXPIRY);
}

static void print_outcome(const char *title, const struct pair_outcome *outcome) {
    const struct buf *const parts[] = {&outcome->replies[0], &outcome->replies[1],
                                       &outcome->result};
    printf("| %s ", title);
    for (size_t i = 0; i < COUNT(parts); i++)
        printf("%s%.*s", i > 0 ? "/ " : "", (int)buf_len(parts[i]),
               buf_len(parts[i]) > 0 ? (const char *)buf_data(parts[i]) : "");
}

static void print_trial(struct trial *trial, enum pair_cut cut, enum verdict verdict) {
    static const char *const starts[PAIR_STARTS] = {"absent", "there", "expiring"};
    static const char *const cuts[] = {"regions", "partition", "healthy"};
    const struct pair *pair = trial->pair;
    printf("%s | %s | %s | %s | %s | %s ", verdict_names[verdict], pair->type->name, cuts[cut],
           starts[pair->start], pair->writes[0]->write, pair->writes[1]->write);
    print_outcome("is", trial->outcome);
    for (unsigned side = 0; side < 2; side++) {
        (void)try_order(trial, side);
        print_outcome(side == 0 ? "not" : "or", &trial->scratch);
    }
    printf("\n");
}

/* ---- all pairs of a type --------------------------------------------------------------------- */

/* Returns how many. */
static size_t list_examples(const struct example_type *type,
                            const struct example *out[MOST_EXAMPLES]) {
    const struct example *const lists[] = {examples_for_any_type, type->examples};
    size_t count = 0;
    for (size_t i = 0; i < COUNT(lists); i++) {
        for (const struct example *at = lists[i]; at->write != NULL; at++) {
            ck_assert_uint_lt(count, MOST_EXAMPLES);
            out[count++] = at;
        }
    }
    return count;
}

/* Only two regions, the smallest cluster, are tried with all pairs. Without a cut the commands of
 * longer writes could interleave. */
static bool is_tried(enum pair_cut cut, const struct example *a, const struct example *b) {
    if (cut == NO_CUT && (strchr(a->write, ';') != NULL || strchr(b->write, ';') != NULL))
        return false;
    if (cut != BETWEEN_REGIONS || test_is_slow())
        return (a->traits & b->traits & COMMON) != 0 || (cut == BETWEEN_REGIONS && a == b);
    return ((a->traits | b->traits) & COMMON) != 0 || a == b;
}

/* Returns a new array. */
static struct pair *list_pairs(const struct example_type *type, enum pair_cut cut, size_t *count) {
    const struct example *all[MOST_EXAMPLES];
    const size_t examples = list_examples(type, all);
    struct pair *pairs = mem_zero(examples * examples * PAIR_STARTS * sizeof *pairs);
    *count = 0;
    for (size_t a = 0; a < examples; a++)
        for (size_t b = 0; b < examples; b++)
            for (unsigned start = 0; start < PAIR_STARTS && is_tried(cut, all[a], all[b]); start++)
                pairs[(*count)++] = (struct pair){type, start, {all[a], all[b]}};
    return pairs;
}

struct tally {
    size_t verdicts[VERDICTS];
};

static void try_pairs(struct commands *commands, const struct example_type *type, enum pair_cut cut,
                      struct tally *tally) {
    size_t count = 0;
    struct pair *pairs = list_pairs(type, cut, &count);
    struct pair_outcome *outcomes = mem_zero(count * sizeof *outcomes);
    pair_run_apart(cut, pairs, count, outcomes);
    for (size_t i = 0; i < count; i++) {
        struct trial trial = {.commands = commands, .pair = &pairs[i], .outcome = &outcomes[i]};
        const enum verdict verdict = judge(&trial, cut);
        tally->verdicts[verdict]++;
        if (is_printed(verdict))
            print_trial(&trial, cut, verdict);
        pair_outcome_free(&trial.scratch);
        pair_outcome_free(&outcomes[i]);
    }
    free(outcomes);
    free(pairs);
}

START_TEST(results_are_those_of_an_order) {
    const struct example_type *type = &example_types[_i];
    struct commands commands;
    struct tally tally = {0};
    commands_init(&commands, PARTITIONER_CRC16);
    try_pairs(&commands, type, BETWEEN_REGIONS, &tally);
    try_pairs(&commands, type, WITHIN_A_REGION, &tally);
    try_pairs(&commands, type, NO_CUT, &tally);
    commands_free(&commands);
    printf("%s:", type->name);
    size_t count = 0;
    for (size_t i = 0; i < VERDICTS; i++) {
        printf(" %zu %s%s", tally.verdicts[i], verdict_names[i], i + 1 < VERDICTS ? "," : "\n");
        count += tally.verdicts[i];
    }
    fflush(stdout);
    ck_assert_uint_eq(tally.verdicts[WRONG], 0);
    /* The other verdicts are excuses, which must stay the exception. */
    ck_assert_uint_gt(3 * tally.verdicts[ORDERED], 2 * count);
    ck_assert_uint_le(6 * tally.verdicts[NOT_ORDERED], count);
}
END_TEST

/* ---- the examples ---------------------------------------------------------------------------- */

/* True if a command of the write is the one of that name, such as "del" or "xgroup|create". */
static bool calls(const char *write, const char *name) {
    for (const char *at = write; at != NULL; at = strchr(at, ';')) {
        size_t len = 0;
        at += strspn(at, "; ");
        while (name[len] != 0 && tolower(at[len]) == (name[len] == '|' ? ' ' : name[len]))
            len++;
        if (name[len] == 0 && at[len] == ' ')
            return true;
    }
    return false;
}

static bool has_example(const char *name) {
    const struct example *all[MOST_EXAMPLES];
    for (const struct example_type *type = example_types; type->name != NULL; type++)
        for (size_t i = list_examples(type, all); i > 0; i--)
            if (calls(all[i - 1]->write, name))
                return true;
    return false;
}

/* EVAL stands for the other ways to call a script. check_command_table.c sees to it that no write
 * stays out of this table. */
START_TEST(each_write_command_has_an_example) {
    for (size_t i = 0; i < command_total(&exec_rows); i++) {
        const struct command *row = command_by_ordinal(&exec_rows, i);
        if (command_writes(row) && row->route != ROUTE_EVALSHA && row->route != ROUTE_FCALL)
            ck_assert_msg(has_example(row->name), "%s needs an example in pair_examples.c",
                          row->name);
    }
}
END_TEST

/* True if the write succeeds on a key that is there, or on one that is absent. */
static bool is_valid(struct commands *commands, const struct example_type *type,
                     const struct example *example) {
    const struct pair_step steps[] = {{example->write, 0}, {0}};
    struct pair_outcome outcome = {0};
    bool is_fine = false;
    for (unsigned start = START_ABSENT; start <= START_THERE; start++)
        is_fine |= pair_run_in_order(commands, &(struct pair){type, start, {example, example}},
                                     steps, &outcome);
    pair_outcome_free(&outcome);
    return is_fine;
}

START_TEST(examples_are_valid) {
    const struct example *all[MOST_EXAMPLES];
    struct commands commands;
    commands_init(&commands, PARTITIONER_CRC16);
    for (const struct example_type *type = example_types; type->name != NULL; type++)
        for (size_t i = list_examples(type, all); i > 0; i--)
            ck_assert_msg(is_valid(&commands, type, all[i - 1]), "%s fails", all[i - 1]->write);
    commands_free(&commands);
}
END_TEST

/* The others are variants of the common ones, which the manual names in groups. */
START_TEST(the_manual_names_what_is_not_ordered) {
    const struct example *all[MOST_EXAMPLES];
    char text[1 << 15];
    snprintf(text, sizeof text, "%s/" MANUAL, getenv("TOP_SRCDIR"));
    FILE *file = fopen(text, "r");
    ck_assert_ptr_nonnull(file);
    text[fread(text, 1, sizeof text - 1, file)] = 0;
    fclose(file);
    const char *section = strstr(text, "## Commands that are not ordered");
    ck_assert_ptr_nonnull(section);
    for (const struct example_type *type = example_types; type->name != NULL; type++) {
        for (size_t i = list_examples(type, all); i > 0; i--) {
            const struct example *at = all[i - 1];
            if ((at->traits & COMMON) != 0 &&
                (at->effect != NULL || (at->traits & (REWRITES | KEEPS_STREAM)) != 0))
                ck_assert_msg(has_word(section, at->write, strcspn(at->write, " ")),
                              MANUAL " does not name %s", at->write);
        }
    }
}
END_TEST

int main(void) {
    Suite *suite = suite_create("pairs");
    TCase *examples = tcase_create("examples");
    tcase_add_test(examples, each_write_command_has_an_example);
    tcase_add_test(examples, examples_are_valid);
    tcase_add_test(examples, the_manual_names_what_is_not_ordered);
    suite_add_tcase(suite, examples);
    for (int i = 0; example_types[i].name != NULL; i++) {
        TCase *tcase = tcase_create(example_types[i].name);
        tcase_set_timeout(tcase, 300);
        tcase_add_loop_test(tcase, results_are_those_of_an_order, i, i + 1);
        suite_add_tcase(suite, tcase);
    }
    return test_run(suite);
}
