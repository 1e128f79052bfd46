/* redynamo-tools import does not rely on a command doing in the cluster what it did in Redis, and
 * leaves out what Redynamo does not have only on request.
 *
 * The installed Redis has no modules. But it passes a command on under the name by which it was
 * called, so rename-command makes a source whose commands mean something else. */
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "redis-tests/lib/import_scene.h"
#include "redis-tests/lib/run.h"
#include "redis-tests/lib/show.h"

#define RPUSH_PREPENDS "--rename-command RPUSH APPENDTO --rename-command LPUSH RPUSH"

static size_t lines(const struct scene *s, const char *text) {
    return proc_count_lines(s->log, text);
}

/* ---- commands that mean something else ------------------------------------------------------- */

START_TEST(a_replayed_key_is_compared_while_the_writes_go_on) {
    struct scene s;
    start(&s, 1, RPUSH_PREPENDS);
    struct client *redis = &s.redis.client;
    follow(&s);
    expect(redis, ":2", "RPUSH early a b");
    expect(redis, "+OK", "SELECT 1");
    WAIT_FOR(ask(redis, "INCR count")[0] == ':' &&
             lines(&s, "key \"early\": the values differ") > 0);
    expect(redis, "+OK", "MULTI");
    expect(redis, "+QUEUED", "RPUSH last a b");
    expect(redis, "+QUEUED", "LMOVE last derived LEFT LEFT");
    expect(redis, "[:2, \"b\"]", "EXEC");
    stop_import(&s, DONE, "db 1 key \"derived\": the values differ, so it is copied again");
    ck_assert_uint_eq(lines(&s, "copied again"), 3);
    expect_equal(&s);
    finish(&s);
}
END_TEST

/* The names alone are more than the import remembers. */
START_TEST(beyond_its_memory_it_compares_all_keys) {
    struct scene s;
    start(&s, 1, RPUSH_PREPENDS " --client-output-buffer-limit 'replica 0 0 0'");
    struct client *redis = &s.redis.client;
    follow(&s);
    kill(s.import, SIGSTOP);
    expect(redis, ":2", "RPUSH list a b");
    for (int i = 0; i < 1150; i++) {
        expect(redis, "+OK", "SET k v");
        expect(redis, ":1", "DEL k %060000d", i);
    }
    kill(s.import, SIGCONT);
    stop_import(&s, DONE, "so it compares all keys");
    expect(&s.client, "[\"b\", \"a\"]", "LRANGE list 0 -1");
    finish(&s);
}
END_TEST

/* As in Redis 8, JSON.DEL here deletes the key. No comparison is needed to notice. */
START_TEST(a_key_is_copied_after_a_command_of_a_module) {
    struct scene s;
    start(&s, 1,
          "--rename-command UNLINK JSON.DEL --rename-command SADD BF.MADD "
          "--rename-command APPEND JSON.BRANDNEW --rdbcompression no");
    struct client *redis = &s.redis.client;
    expect(redis, ":100000", "SETRANGE large 99999 x");
    follow(&s);
    pose_as_import(&s);
    expect(&s.client, "+OK", "JSON.SET cart $ '{\"milk\":1}'");
    expect(redis, ":1",
           "EVAL \"redis.set_repl(redis.REPL_NONE) return redis.call('incr', 'cart')\" 0");
    expect(redis, ":1", "JSON.DEL cart $.milk");
    expect(redis, ":2", "BF.MADD seen a b");
    expect(redis, ":100001", "JSON.BRANDNEW large y");
    wait_until_applied(&s);
    expect(&s.client, ":0", "EXISTS cart");
    expect(&s.client, "+set", "TYPE seen");
    stop_import(&s, DONE, "Safe to switch");
    ck_assert_uint_eq(lines(&s, "differ"), 0);
    expect_equal(&s);
    finish(&s);
}
END_TEST

/* Redis 8 ends with other values than Redynamo in each of the first five keys. */
START_TEST(files_name_the_keys_that_may_differ) {
    static const char *const doubtful[] = {"emptied", "merged", "indexed", "full", "list", "copy"};
    char line[64];
    struct scene s;
    start(&s, 1, "");
    write_append_only(
        &s, "a",
        "JSON.SET emptied $ {\"a\":1}\\nJSON.DEL emptied $.a\\nJSON.SET emptied $ {\"b\":2} NX\\n"
        "JSON.SET merged $ {\"a\":1}\\nJSON.MERGE merged $.a null\\nCOPY merged copy\\n"
        "JSON.SET indexed $ [1,2]\\nJSON.DEL indexed $[-3]\\n"
        "BF.RESERVE full 0.1 1 NONSCALING\\nBF.MADD full a b c\\n"
        "JSON.SET list $ {\"a\":1}\\nJSON.DEL list $.a\\nRPUSH list x\\n"
        "JSON.SET whole $ 1\\nJSON.MSET whole . 2 other $ 3\\nJSON.DEL other\\n"
        "BF.ADD replaced a\\nSET replaced 1\\nINCR replaced\\nBF.ADD deleted a\\nDEL deleted\\n");
    start_import(&s, "a", "");
    expect_end(&s, PARTLY, "because they may differ: 6.");
    for (size_t i = 0; i < sizeof doubtful / sizeof doubtful[0]; i++) {
        snprintf(line, sizeof line, "db 0 key \"%s\": it may differ", doubtful[i]);
        ck_assert_uint_eq(lines(&s, line), 1);
    }
    expect(&s.client, "\"2\"", "JSON.GET whole");
    write_append_only(&s, "b", "JSON.SET whole $ 1\\n");
    start_import(&s, "b", "--flush");
    expect_end(&s, DONE, "Commands applied: 1.");
    write_append_only(&s, "c", "JSON.SET whole $ 1\\nRPUSH whole x\\n");
    start_import(&s, "c", "--flush");
    expect_end(&s, FAILED, "the cluster has answered RPUSH with: WRONGTYPE");
    finish(&s);
}
END_TEST

/* A snapshot with what Redis 8.8 and its modules saved: the document "d" and the filter "f". */
#define SNAPSHOT_OF_REDIS_8                                                                        \
    "524544495330303132"                                                                           \
    "0701648145e25238df912c04053da76377686f636164616470616964f56373756d2b6472617465fb3fb9"         \
    "99999999999a646e6f6e65f663696473d84d4407002c01656d697865648201617800"                         \
    "070166813016e5a289bef80402030201020502020208047b14ae47e17a743f020804e9862fb2350e2640"         \
    "0240800200051008240000200291312000602000206454020300"                                         \
    "ff0000000000000000"

START_TEST(a_snapshot_has_documents_and_filters_exactly) {
    struct scene s;
    start(&s, 1, "");
    write_append_only(&s, "a", "EXPIRE f 100000\\nRENAME d order\\n");
    ck_assert_int_eq(
        proc_run(
            NULL,
            "cd %s && (echo %s | tr a-f A-F | basenc -d --base16 && cat a/1.incr.aof) >both.aof",
            s.redis.dir, SNAPSHOT_OF_REDIS_8),
        0);
    start_import(&s, "both.aof", "");
    expect_end(&s, DONE, "Imported 2 keys");
    expect(&s.client, "\"[7,300]\"", "JSON.GET order .ids");
    expect(&s.client, "[:1, :1, :1, :0]", "BF.MEXISTS f ada bob eve zed");
    finish(&s);
}
END_TEST

START_TEST(the_order_of_members_is_no_difference) {
    static const char *const others[] = {"{\"a\":{\"x\":2,\"y\":1},\"b\":[1,2]}",
                                         "{\"a\":{\"x\":1,\"y\":2},\"b\":[2,1]}",
                                         "{\"a\":{\"x\":1.0,\"y\":2},\"b\":[1,2]}",
                                         "{\"a\":{\"x\":1,\"y\":2},\"b\":[1,2],\"c\":null}"};
    struct scene s;
    struct client source;
    start(&s, 1, "");
    struct cluster *other = cluster_start(1, "");
    client_open(&source, other->nodes[0].port);
    expect(&source, "+OK", "JSON.SET k $ '{\"a\":{\"x\":1,\"y\":2},\"b\":[1,2]}'");
    expect(&s.client, "+OK", "JSON.SET k $ '{\"b\":[1,2],\"a\":{\"y\":2,\"x\":1}}'");
    start_import_from(&s, other->nodes[0].port, "--compare");
    expect_end(&s, DONE, "Compared 1 keys. Differences: 0.");
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        expect(&s.client, "+OK", "JSON.SET k $ '%s'", others[i]);
        start_import_from(&s, other->nodes[0].port, "--compare");
        expect_end(&s, PARTLY, "the values differ");
    }
    client_close(&source);
    cluster_free(&other);
    finish(&s);
}
END_TEST

/* ---- a write that only a dead node has ------------------------------------------------------- */

/* The import gets no reply to its LMOVE, and only the last node stores it before it is killed.
 * Between real nodes that takes a rare timing, so the test sends that node the command itself. */
static void lose_the_reply_to_a_move(struct scene *s) {
    struct node *nodes = s->cluster->nodes;
    struct client first;
    pose_as_import(s);
    expect(&s->client, "[*", "DYNQUORUM R 3 W 3");
    expect_soon(&s->client, "+OK", "LSET {q}jobs 0 a"); /* so all three have the list */
    client_open(&first, nodes[0].port);
    expect(&first, "+OK", "CLIENT PAUSE 600000 WRITE");
    expect(&s->redis.client, "\"a\"", "LMOVE {q}jobs {q}done LEFT RIGHT");
    expect_soon(&first, "*cmd=time*", "CLIENT LIST"); /* with which a batch ends */
    client_close(&first);
    node_kill(&nodes[0]);
    node_kill(&nodes[1]);
    cluster_wait(s->cluster);
    expect(&s->client, "[*", "DYNQUORUM R 1 W 1");
    expect(&s->client, "\"a\"", "LMOVE {q}jobs {q}done LEFT RIGHT");
    node_kill(&nodes[2]);
    node_launch(&nodes[0]);
    node_start(&nodes[1]);
}

/* A copy that only the other two nodes see would not replace the element that the last one has. */
START_TEST(a_write_without_a_reply_does_not_return_after_the_switch) {
    struct scene s;
    start(&s, 3, "");
    expect(&s.redis.client, ":2", "RPUSH {q}jobs a b");
    follow(&s);
    lose_the_reply_to_a_move(&s);
    expect(&s.redis.client, "+OK", "LTRIM {q}jobs 1 0");
    wait_until_applied(&s);
    if (_i == 0) {
        stop_import(&s, FAILED, "may hold a write whose outcome is not known");
    } else {
        node_start(&s.cluster->nodes[2]);
        cluster_wait(s.cluster);
        stop_import(&s, DONE, "Safe to switch");
        client_close(&s.client);
        client_open(&s.client, s.cluster->nodes[2].port);
        expect(&s.client, "[*", "DYNQUORUM R 3");
        expect(&s.client, "[\"a\"]", "LRANGE {q}done 0 -1");
        expect_equal(&s);
    }
    finish(&s);
}
END_TEST

/* ---- types that Redynamo does not have ------------------------------------------------------- */

/* An RDB file without a checksum. Its key "m" is of the type "AAAAAAAAB", and "k" is a string. */
#define FILE_WITH_MODULE_KEY                                                                       \
    "REDIS0009\\7\\1m\\201\\0\\0\\0\\0\\0\\0\\4\\0\\2\\1\\0\\0\\1k\\1v\\377\\0\\0\\0\\0\\0\\0\\0"  \
    "\\0"

START_TEST(files_leave_out_other_types_on_request) {
    static const char *const listed[] = {
        "db 0 key \"m\": its type AAAAAAAAB", "db 0 key \"seen\": CF.ADD is a command",
        "db 0 key \"top\": TOPK.RESERVE is a", "search index \"idx\": FT.CREATE is a",
        "db 0 key \"old\": it may differ"};
    struct scene s;
    start(&s, 1, "");
    write_append_only(&s, "a",
                      "CF.ADD seen a\\nCF.ADD seen b\\nEXPIRE seen 1000\\nCMS.INCRBY m a 1\\n"
                      "FT.CREATE idx SCHEMA f TEXT\\nTDIGEST.CREATE t\\nDEL t\\nINCR t\\n"
                      "TOPK.RESERVE top 3\\nCF.ADD new a\\nDEL new\\nCF.ADD new a\\n"
                      "RENAME new old\\n");
    ck_assert_int_eq(proc_run(NULL, "cd %s && (printf '%s' && cat a/1.incr.aof) >both.aof",
                              s.redis.dir, FILE_WITH_MODULE_KEY),
                     0);
    start_import(&s, "a", "");
    expect_end(&s, FAILED, "--skip-unsupported leaves out");
    start_import(&s, "both.aof", "");
    expect_end(&s, FAILED, "standard output. --skip-unsupported leaves out");
    start_import(&s, "both.aof", "--flush --skip-unsupported");
    expect_end(&s, PARTLY, "Imported 1 key");
    for (size_t i = 0; i < sizeof listed / sizeof listed[0]; i++) {
        ck_assert_msg(lines(&s, listed[i]) == 1, "%s: %s", listed[i], show_text(&s.said));
    }
    expect(&s.client, "[\"v\", \"1\"]", "MGET k t");
    expect(&s.client, ":2", "DBSIZE");
    finish(&s);
}
END_TEST

START_TEST(a_follower_leaves_out_other_types_on_request) {
    struct scene s;
    start(&s, 1,
          "--rename-command SADD CF.ADD --rename-command PFADD FT.CREATE "
          "--rename-command APPEND OTHER.APPEND");
    struct client *redis = &s.redis.client;
    follow(&s);
    expect(redis, ":1", "FT.CREATE idx a");
    expect_end(&s, FAILED,
               "FT.CREATE is a command of a module or type that Redynamo does not have. "
               "--skip-unsupported");
    expect(redis, ":1", "DEL idx");
    start_import_from(&s, s.redis.port, "--follow --skip-unsupported");
    wait_for_line(&s, "In sync");
    expect(redis, ":1", "FT.CREATE idx a");
    expect(redis, ":1", "CF.ADD seen a");
    expect(redis, ":1", "EXPIRE seen 1000");
    expect(redis, ":1", "CF.ADD seen b");
    expect(redis, ":1", "CF.ADD reused a");
    expect(redis, "+OK", "SET reused 1");
    expect(redis, ":1", "OTHER.APPEND text a");
    stop_import(&s, PARTLY, "Safe to switch, if the application can do without what is listed");
    ck_assert_uint_eq(lines(&s, "key \"seen\""), 1);
    ck_assert_uint_eq(lines(&s, "search index \"idx\""), 1);
    expect(&s.client, "[\"1\", \"a\"]", "MGET reused text");
    expect(&s.client, ":2", "DBSIZE");
    finish(&s);
}
END_TEST

START_TEST(vector_sets_are_left_out_on_request) {
    struct scene s;
    start(&s, 1, "");
    struct client *redis = &s.redis.client;
    if (ask(redis, "VADD old VALUES 2 1 0 a")[0] == '-') {
        printf("skipped: vector sets need Redis 8 in REDIS_SERVER\n");
        finish(&s);
        return;
    }
    expect(redis, "+OK", "SET replaced 1");
    start_import_from(&s, s.redis.port, "--follow");
    expect_end(&s, FAILED, "--skip-unsupported leaves out");
    start_import_from(&s, s.redis.port, "--follow --flush --compare --skip-unsupported");
    wait_for_line(&s, "Differences: 0.");
    expect(redis, ":1", "VADD new VALUES 2 1 0 a");
    expect(redis, "+OK", "RENAME new replaced");
    expect(redis, ":1", "VADD emptied VALUES 2 1 0 a");
    expect(redis, ":1", "VREM emptied a");
    expect(redis, ":1", "RPUSH emptied x");
    stop_import(&s, PARTLY, "db 0 key \"replaced\": its type vectorset");
    ck_assert_uint_eq(lines(&s, "key \"old\""), 1);
    expect(&s.client, "[\"emptied\"]", "KEYS *");
    start_import_from(&s, s.redis.port, "--compare");
    expect_end(&s, PARTLY, "Differences: 2.");
    start_import_from(&s, s.redis.port, "--compare --skip-unsupported");
    expect_end(&s, DONE, "db 0 key \"old\": its type vectorset");
    finish(&s);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("import_verify");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_test(own, a_replayed_key_is_compared_while_the_writes_go_on);
    tcase_add_test(own, beyond_its_memory_it_compares_all_keys);
    tcase_add_test(own, a_key_is_copied_after_a_command_of_a_module);
    tcase_add_test(own, files_name_the_keys_that_may_differ);
    tcase_add_test(own, a_snapshot_has_documents_and_filters_exactly);
    tcase_add_test(own, the_order_of_members_is_no_difference);
    tcase_add_loop_test(own, a_write_without_a_reply_does_not_return_after_the_switch, 0, 2);
    tcase_add_test(own, files_leave_out_other_types_on_request);
    tcase_add_test(own, a_follower_leaves_out_other_types_on_request);
    tcase_add_test(own, vector_sets_are_left_out_on_request);
    return run_tests(suite);
}
