/* JSON documents and Bloom filters on replicas with tiny nodes: what concurrent writes make of
 * them, also where nodes have to be waited for and memory runs out. Most tests are named after what
 * goes wrong with a simpler rule. */
#include <stdarg.h>
#include <stdio.h>

#include "exec/table/command_table.h"
#include "exec/types/json/json_commands.h"
#include "exec/types/values.h"
#include "replication/values/elements_tree.h"
#include "resp/words.h"
#include "tests/lib/module_payloads.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"
#include "tests/unit/ormap_rig.h"

#define MOST_WORDS 16
#define LINE_BYTES 1024

static struct rig *rig;
static struct replica *one, *two, *three;
static struct buf reply;
static uint64_t runs;
static bool has_gaps;       /* as the next commands are told */
static unsigned failing_at; /* the allocation of a command that fails; 0: none */
static bool has_failed;

static void begin(void) {
    rig = rig_new(RIG_TINY);
    one = &rig->replicas[0];
    two = &rig->replicas[1];
    three = &rig->replicas[2];
    two->is_cold = true;
    has_gaps = false;
    failing_at = 0;
}

static void end(void) {
    rig_free(rig);
    buf_free(&reply);
}

static enum rd_err compute(const struct resp_words *words, struct elements *elements) {
    static const struct command restore = {.name = "restore", .value = value_restore};
    const struct command *parent = NULL;
    const struct command *row = command_resolve(&json_rows, words->items, words->count, &parent);
    row = row != NULL ? row : &restore;
    struct value_op op = {.argv = words->items,
                          .argc = words->count,
                          .name = row->name,
                          .max_bytes = LINE_BYTES,
                          .elements = elements};
    elements->has_gaps |= has_gaps;
    buf_truncate(&reply, 0);
    if (failing_at > 0)
        oom_fail_at(failing_at);
    const enum rd_err err = value_run(row->value, &op, 2, &reply);
    has_failed = failing_at > 0 && oom_stop();
    MUST(!has_failed || err == RD_ENOMEM);
    return err;
}

/* One attempt, which writes what has changed if it has had all nodes. */
static enum rd_err attempt(struct replica *replica, const struct resp_words *words) {
    struct elements elements;
    struct arena arena = {0};
    struct ormap_change *changes = NULL;
    struct ormap_write write = {0};
    enum rd_err err =
        elements_open(&replica->object, replica_access(replica), 1, runs << 32, &elements);
    err = err == RD_OK ? compute(words, &elements) : err;
    err = err == RD_OK ? elements_list_changes(&elements, &arena, &changes, &write.count) : err;
    write.changes = changes;
    if (err == RD_OK && write.count > 0)
        replica_write(replica, elements.kind, write);
    arena_free(&arena);
    elements_free(&elements);
    return has_failed ? RD_OK : err;
}

/* Returns the reply without its first line if it is a string, until the next one. Each write is
 * newer than all before it. */
__attribute__((format(printf, 2, 3))) static const char *run(struct replica *replica,
                                                             const char *format, ...) {
    struct resp_words words = {0};
    char line[LINE_BYTES];
    va_list args;
    va_start(args, format);
    vsnprintf(line, sizeof line, format, args);
    va_end(args);
    MUST(resp_words_split(&words, (const uint8_t *)line, strlen(line), MOST_WORDS) == RD_OK);
    replica->clock_stamp = 10 * ++runs;
    REPLICA_COMPUTE(replica, attempt(replica, &words));
    resp_words_free(&words);
    buf_truncate(&reply, has_failed ? 0 : buf_len(&reply) - strlen("\r\n"));
    MUST(buf_append(&reply, "", 1) == RD_OK);
    const char *text = (const char *)buf_data(&reply);
    return text[0] == '$' && text[1] != '-' ? strchr(text, '\n') + 1 : text;
}

static void meet(void) {
    replica_repair(one, two);
    replica_repair(two, one);
}

static void begin_with(const char *document) {
    ck_assert_str_eq(run(one, "JSON.SET k $ '%s'", document), "+OK");
    meet();
}

#define BOTH_SHOW(document)                                                                        \
    do {                                                                                           \
        meet();                                                                                    \
        ck_assert_str_eq(run(one, "JSON.GET k"), document);                                        \
        ck_assert_str_eq(run(two, "JSON.GET k"), document);                                        \
    } while (0)

static uint64_t stored(struct replica *replica) {
    return btree_top(replica_tree(replica, TREE_ELEMENTS)).count;
}

/* So many writes of the member n that one of them has swept a small document. */
static void write_often(struct replica *replica) {
    for (int i = 0; i < 100; i++)
        MUST(strcmp(run(replica, "JSON.SET k $.n 0"), "+OK") == 0);
}

/* ---- documents ------------------------------------------------------------------------------- */

START_TEST(members_and_items_of_both_sides_stay) {
    begin_with("{\"a\":1,\"list\":[1,9]}");
    run(one, "JSON.ARRAPPEND k $.list 10");
    run(one, "JSON.ARRINSERT k $.list 1 2");
    run(one, "JSON.DEL k $.a");
    run(two, "JSON.ARRAPPEND k $.list '{\"x\":11}'");
    run(two, "JSON.SET k $.a 2");
    run(two, "JSON.SET k $.b 3");
    BOTH_SHOW("{\"a\":2,\"list\":[1,2,9,10,{\"x\":11}],\"b\":3}");
}
END_TEST

START_TEST(a_write_inside_what_was_replaced_is_lost) {
    begin_with("{\"a\":{\"x\":1},\"b\":[1]}");
    run(one, "JSON.SET k $.a {}");
    run(one, "JSON.DEL k $.b");
    run(two, "JSON.SET k $.a.y 2");
    run(two, "JSON.ARRAPPEND k $.b 2");
    BOTH_SHOW("{\"a\":{}}");
}
END_TEST

START_TEST(merge_patches_share_their_new_objects) {
    run(one, "JSON.MERGE k $ '{\"u\":{\"name\":\"ann\"}}'");
    run(two, "JSON.MERGE k $ '{\"u\":{\"zip\":1}}'");
    BOTH_SHOW("{\"u\":{\"name\":\"ann\",\"zip\":1}}");
}
END_TEST

START_TEST(default_arrays_double) {
    run(one, "JSON.SET k $ '{\"a\":[1,2],\"b\":[3,4]}' NX");
    run(two, "JSON.SET k $ '{\"a\":[1,2],\"b\":[5]}' NX");
    BOTH_SHOW("{\"a\":[1,2],\"b\":[5]}");
}
END_TEST

/* The document is so large that none of these writes sweeps it. */
#define PADDING "\"p\":[0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0]"

START_TEST(seed_shows_old_orphans) {
    begin_with("{" PADDING "}");
    run(one, "JSON.SET k $.a {}");
    meet();
    run(one, "JSON.DEL k $.a");
    run(two, "JSON.SET k $.a.old 1");
    BOTH_SHOW("{" PADDING "}");
    run(two, "JSON.SET k $.a {}");
    BOTH_SHOW("{" PADDING ",\"a\":{}}");
}
END_TEST

/* The container is missing as it is where only a later write has arrived. */
START_TEST(seed_over_a_gap) {
    begin_with("{\"items\":{}}");
    run(one, "JSON.DEL k $.items");
    run(two, "JSON.SET k $.items.tea 1");
    BOTH_SHOW("{}");
    has_gaps = true;
    run(two, "JSON.SET k $.items '{\"tea\":0}' NX");
    BOTH_SHOW("{\"items\":{\"tea\":1}}");
}
END_TEST

START_TEST(removal_misses_a_loser) {
    begin_with("{\"n\":0}");
    run(one, "JSON.SET k $.a '{\"x\":[1,[2]]}'");
    run(two, "JSON.SET k $.a 5");
    BOTH_SHOW("{\"n\":0,\"a\":5}");
    run(two, "JSON.DEL k $.a");
    ck_assert_uint_eq(stored(two), 2);
}
END_TEST

START_TEST(order_by_count) {
    begin_with("{\"z\":1,\"y\":2,\"x\":3}");
    run(one, "JSON.DEL k $.z");
    run(one, "JSON.DEL k $.y");
    run(one, "JSON.SET k $.b 4");
    run(one, "JSON.SET k $.a 5");
    run(one, "JSON.SET k $.b 6");
    BOTH_SHOW("{\"x\":3,\"b\":6,\"a\":5}");
}
END_TEST

START_TEST(order_without_a_tie_break) {
    begin_with("{}");
    run(one, "JSON.SET k $.b 1");
    run(two, "JSON.SET k $.a 2");
    BOTH_SHOW("{\"a\":2,\"b\":1}");
}
END_TEST

START_TEST(increment_hides_a_container) {
    begin_with("{\"a\":1,\"b\":1}");
    run(one, "JSON.SET k $.a [7]");
    run(one, "JSON.SET k $.b '\"text\"'");
    run(two, "JSON.NUMINCRBY k $.* 1");
    BOTH_SHOW("{\"a\":[7],\"b\":\"text\"}");
}
END_TEST

START_TEST(sums_keep_their_type_and_digits) {
    begin_with("[9007199254740993,9223372036854775800,2.0,0.1]");
    run(one, "JSON.NUMINCRBY k $[0:3] 5");
    run(two, "JSON.NUMINCRBY k $[0:3] 5");
    run(two, "JSON.NUMINCRBY k $[3] 0.2");
    BOTH_SHOW("[9007199254741003,9.223372036854776e18,12.0,0.30000000000000004]");
}
END_TEST

START_TEST(compacted_default_loses) {
    run(one, "JSON.SET k $ '{\"z\":0,\"n\":0}' NX");
    one->is_agreed = true;
    for (int i = 0; i < 2 * ORMAP_FOREIGN_INCREMENTS; i++) {
        replica_restart(one, false);
        run(one, "JSON.NUMINCRBY k $.n 1");
    }
    run(two, "JSON.SET k $ '{\"z\":0,\"n\":0}' NX");
    BOTH_SHOW("{\"z\":0,\"n\":8}");
}
END_TEST

static void make_orphans(void) {
    begin_with("{\"n\":0,\"a\":{\"x\":1}}");
    run(one, "JSON.DEL k $.a");
    run(two, "JSON.SET k $.a.y '{\"deep\":[1,2]}'");
    BOTH_SHOW("{\"n\":0}");
    ck_assert_uint_eq(stored(two), 6);
}

START_TEST(sweep_misses_orphans) {
    make_orphans();
    write_often(two);
    ck_assert_uint_eq(stored(two), 2);
    BOTH_SHOW("{\"n\":0}");
}
END_TEST

START_TEST(sweep_over_a_gap) {
    make_orphans();
    has_gaps = true;
    write_often(two);
    ck_assert_uint_eq(stored(two), 6);
}
END_TEST

/* The third replica removes the winner without having seen the loser. */
START_TEST(sweep_guts_a_loser) {
    begin_with("{\"n\":0}");
    run(one, "JSON.SET k $.a '{\"x\":1}'");
    run(two, "JSON.SET k $.a 5");
    replica_repair(two, three);
    meet();
    write_often(two);
    run(three, "JSON.DEL k $.a");
    replica_repair(three, two);
    BOTH_SHOW("{\"n\":0,\"a\":{\"x\":1}}");
}
END_TEST

START_TEST(match_inside_a_match) {
    begin_with("{\"a\":{\"a\":{\"a\":1}},\"b\":[{\"a\":[2]}]}");
    run(two, "JSON.SET k $..a '{\"c\":0}'");
    BOTH_SHOW("{\"a\":{\"c\":0},\"b\":[{\"a\":{\"c\":0}}]}");
    ck_assert_uint_eq(stored(two), 7);
    ck_assert_str_eq(run(two, "JSON.DEL k $..*"), ":2");
    ck_assert_uint_eq(stored(two), 1);
}
END_TEST

START_TEST(a_cold_document_is_read_in_few_attempts) {
    begin_with("[]");
    for (int i = 0; i < 200; i++)
        run(one, "JSON.ARRAPPEND k $ '{\"id\":%d,\"tags\":[1,2]}'", i);
    meet();
    two->attempts = 0;
    ck_assert_str_eq(run(two, "JSON.GET k $[?@.id==199].tags"), "[[1,2]]");
    ck_assert_uint_lt(two->attempts, 80);
}
END_TEST

START_TEST(memory_runs_out) {
    static const char *const commands[] = {"JSON.GET k $..* '$[?@=~\"\\d\"]' INDENT x",
                                           "JSON.SET k $..x '{\"a\\n\":\"\\t\",\"b\":1.5}'",
                                           "JSON.MERGE k $ '{\"o\":null,\"p\":{\"q\":[]}}'",
                                           "JSON.ARRINSERT k $.l 1 [] 2",
                                           "JSON.ARRINDEX k $.l '{\"x\":2}'",
                                           "JSON.ARRPOP k $.l",
                                           "JSON.STRAPPEND k $.s '\"\\n\"'",
                                           "JSON.NUMINCRBY k $..x 1",
                                           "JSON.ARRPOP k $..*",
                                           "JSON.GET k '$[?@=~\"\\pL\"]'",
                                           "JSON.RESP k"};
    begin_with("{\"o\":{\"x\":1},\"l\":[1,{\"x\":2}],\"s\":\"\\t1 of many words\"}");
    do {
        failing_at++;
        run(one, "%s", commands[_i]);
    } while (has_failed);
    ck_assert_uint_gt(failing_at, 1);
    ck_assert_int_ne(buf_data(&reply)[0], '-');
}
END_TEST

/* ---- filters --------------------------------------------------------------------------------- */

static void both_have(const char *items, const char *answers) {
    meet();
    ck_assert_str_eq(run(one, "BF.MEXISTS k %s", items), answers);
    ck_assert_str_eq(run(two, "BF.MEXISTS k %s", items), answers);
}

START_TEST(reader_asks_one_chain) {
    run(one, "BF.INSERT k CAPACITY 2 ERROR 0.0001 ITEMS a b c");
    run(two, "BF.INSERT k CAPACITY 50 ERROR 0.0001 ITEMS d");
    both_have("a c d e", "*4\r\n:1\r\n:1\r\n:1\r\n:0");
    run(one, "BF.MADD k f g h i j k");
    ck_assert_str_eq(run(one, "BF.INFO k FILTERS"), "*1\r\n:3");
    ck_assert_str_eq(run(one, "BF.CARD k"), ":10");
}
END_TEST

/* A removal takes the count and all chunks but one, whose bits were all set before. */
START_TEST(layers_by_counts_and_add_skips_set_bits) {
    run(one, "BF.INSERT k CAPACITY 1 ERROR 1e-12 ITEMS a b c");
    meet();
    replica_delete(one);
    ck_assert_str_eq(run(two, "BF.ADD k c"), ":0");
    both_have("c", "*1\r\n:1");
    ck_assert_str_eq(run(one, "BF.CARD k"), ":0");
}
END_TEST

START_TEST(both_sides_add_to_an_imported_filter) {
    ck_assert_str_eq(run(one, "RESTORE k 0 %s", PAYLOAD_FILTER), "+OK");
    meet();
    run(one, "BF.MADD k a b c d e f g");
    run(two, "BF.MADD k h i");
    both_have("ada a g i zed", "*5\r\n:1\r\n:1\r\n:1\r\n:1\r\n:0");
    ck_assert_str_eq(run(two, "BF.CARD k"), ":12");
    ck_assert_str_eq(run(two, "BF.INFO k CAPACITY"), "*1\r\n:24");
}
END_TEST

/* Only a chunk of the imported layer is left, without its count. */
START_TEST(an_imported_item_is_added_beside_a_removal) {
    ck_assert_str_eq(run(one, "RESTORE k 0 %s", PAYLOAD_FILTER), "+OK");
    meet();
    replica_delete(one);
    ck_assert_str_eq(run(two, "BF.ADD k bob"), ":0");
    both_have("bob", "*1\r\n:1");
    ck_assert_str_eq(run(one, "BF.ADD k zed"), ":1");
    both_have("bob zed", "*2\r\n:1\r\n:1");
}
END_TEST

int main(void) {
    Suite *suite = suite_create("document_merges");
    TCase *tcase = tcase_create("merges");
    tcase_set_timeout(tcase, 60);
    tcase_add_checked_fixture(tcase, begin, end);
    tcase_add_test(tcase, members_and_items_of_both_sides_stay);
    tcase_add_test(tcase, a_write_inside_what_was_replaced_is_lost);
    tcase_add_test(tcase, merge_patches_share_their_new_objects);
    tcase_add_test(tcase, default_arrays_double);
    tcase_add_test(tcase, seed_shows_old_orphans);
    tcase_add_test(tcase, seed_over_a_gap);
    tcase_add_test(tcase, removal_misses_a_loser);
    tcase_add_test(tcase, order_by_count);
    tcase_add_test(tcase, order_without_a_tie_break);
    tcase_add_test(tcase, increment_hides_a_container);
    tcase_add_test(tcase, sums_keep_their_type_and_digits);
    tcase_add_test(tcase, compacted_default_loses);
    tcase_add_test(tcase, sweep_misses_orphans);
    tcase_add_test(tcase, sweep_over_a_gap);
    tcase_add_test(tcase, sweep_guts_a_loser);
    tcase_add_test(tcase, match_inside_a_match);
    tcase_add_test(tcase, a_cold_document_is_read_in_few_attempts);
    tcase_add_loop_test(tcase, memory_runs_out, 0, 11);
    tcase_add_test(tcase, reader_asks_one_chain);
    tcase_add_test(tcase, layers_by_counts_and_add_skips_set_bits);
    tcase_add_test(tcase, both_sides_add_to_an_imported_filter);
    tcase_add_test(tcase, an_imported_item_is_added_beside_a_removal);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
