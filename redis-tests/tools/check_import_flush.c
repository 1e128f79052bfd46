/* redynamo-tools import --flush deletes only what the import replaces, and nothing if it is going
 * to give up. */
#include <stdio.h>
#include <string.h>

#include "redis-tests/lib/import_scene.h"
#include "redis-tests/lib/run.h"

#define LIBRARY "FUNCTION LOAD \"#!lua name=l\\nredis.register_function('f', function() end)\""

static void expect_refusal(struct scene *s, const char *reason) {
    expect_end(s, FAILED, reason);
    ck_assert_uint_eq(proc_count_lines(s->log, "Nothing was deleted"), 1);
    expect(&s->client, "\"1\"", "GET kept");
}

/* The application is at another node than the import. */
START_TEST(a_database_in_use_is_neither_emptied_nor_made_read_only) {
    struct scene s;
    start(&s, 3, "");
    expect(&s.redis.client, "+OK", "SET imported 1");
    expect(&s.client, "+OK", "SET kept 1");
    start_import_from(&s, s.redis.port, "--follow --flush");
    while (proc_count_lines(s.log, "eleted") == 0) {
        expect(&s.client, ":*", "INCR visits");
    }
    expect_refusal(&s, "is writing to a database that the import would fill");
    finish(&s);
}
END_TEST

START_TEST(a_waiting_worker_is_a_user) {
    struct scene s;
    struct raw worker;
    start(&s, 1, "");
    write_append_only(&s, "a", "SET imported 1\\n");
    expect(&s.client, "+OK", "SET kept 1");
    raw_open(&worker, s.cluster->nodes[0].port);
    raw_command(&worker, "BLPOP jobs 0");
    WAIT_FOR(client_info(&s.client, "blocked_clients") == 1);
    start_import(&s, "a", "--flush");
    expect_refusal(&s, "is writing");
    ck_assert_int_eq(client_info(&s.client, "blocked_clients"), 1);
    raw_close(&worker);
    finish(&s);
}
END_TEST

START_TEST(other_databases_and_their_clients_are_left_alone) {
    struct scene s;
    start(&s, 1, "");
    expect(&s.redis.client, "+OK", "SELECT 1");
    expect(&s.redis.client, "+OK", "SET imported 1");
    expect(&s.client, "\"l\"", LIBRARY);
    expect(&s.client, "+OK", "SELECT 1");
    expect(&s.client, "+OK", "MSET a 1 b 2 c 3");
    expect(&s.client, "+OK", "SELECT 5");
    expect(&s.client, "+OK", "SET kept 1");
    start_import_from(&s, s.redis.port, "--follow --flush");
    while (proc_count_lines(s.log, "eleted") == 0) {
        expect(&s.client, "+OK", "SET visited 1");
        proc_sleep_ms(10);
    }
    wait_for_line(&s, "Deleted 3 keys in database 1,");
    wait_for_line(&s, "In sync");
    stop_import(&s, DONE, "Safe to switch");
    expect(&s.client, "\"1\"", "GET kept");
    expect(&s.client, "nil", "FCALL f 0");
    expect(&s.client, "+OK", "SELECT 1");
    expect(&s.client, "[\"imported\"]", "KEYS *");
    const struct node *node = &s.cluster->nodes[0];
    ck_assert_uint_eq(node_log_lines(node, "FLUSHDB of database 1 by the client 127.0.0.1:"), 1);
    ck_assert_uint_eq(node_log_lines(node, "has deleted 3 keys"), 1);
    expect(&s.client, "+OK", "FLUSHALL");
    expect(&s.client, "+OK", "FUNCTION FLUSH");
    ck_assert_uint_eq(node_log_lines(node, "FLUSHALL by the client"), 1);
    ck_assert_uint_eq(node_log_lines(node, "FUNCTION FLUSH by the client"), 1);
    finish(&s);
}
END_TEST

START_TEST(nothing_is_deleted_for_a_source_that_cannot_be_imported) {
    static const char *const faults[][2] = {{"SWAPDB 0 1\\n", "cannot be replayed"},
                                            {"CF.ADD seen a\\n", "--skip-unsupported"},
                                            {"NOSUCH k\\n", "is not a command"},
                                            {"SELECT 99\\nSET k 1\\n", "cannot be selected"}};
    struct scene s;
    char commands[64];
    char folder[8];
    start(&s, 1, "");
    expect(&s.client, "+OK", "SET kept 1");
    for (size_t i = 0; i < sizeof faults / sizeof faults[0]; i++) {
        (void)snprintf(folder, sizeof folder, "f%zu", i);
        (void)snprintf(commands, sizeof commands, "SET first 1\\n%s", faults[i][0]);
        write_append_only(&s, folder, commands);
        start_import(&s, folder, "--flush");
        expect_refusal(&s, faults[i][1]);
    }
    expect(&s.redis.client, "+OK", "SET first 1");
    expect(&s.client, "+OK", "ACL SETUSER narrow on >pw ~* +@all -restore");
    start_import_from(&s, s.redis.port, "--follow --flush --user narrow --pass pw");
    expect_refusal(&s, "no permissions to run the 'restore' command");
    expect(&s.client, "+OK", "ACL SETUSER narrow +restore -dyncluster");
    start_import_from(&s, s.redis.port, "--follow --flush --user narrow --pass pw");
    expect_refusal(&s, "cannot ask all nodes");
    expect(&s.client, "+OK", "CONFIG SET proto-max-bulk-len 1mb");
    expect(&s.redis.client, ":2000001", "SETRANGE large 2000000 x");
    start_import_from(&s, s.redis.port, "--follow --flush");
    expect_refusal(&s, "db 0 key \"large\"");
    expect(&s.redis.client, ":1",
           "EVAL \"for i = 1, 100000 do redis.call('rpush', 'list', i) end "
           "redis.call('rpush', 'list', redis.call('get', 'large')) "
           "return redis.call('del', 'large')\" 0");
    start_import_from(&s, s.redis.port, "--follow --flush");
    expect_refusal(&s, "db 0 key \"list\"");
    finish(&s);
}
END_TEST

/* SWAPDB makes the import load a new snapshot, which has a database that is not the import's. */
START_TEST(a_copy_is_not_dropped_for_a_snapshot_that_cannot_be_loaded) {
    struct scene s;
    start(&s, 1, "");
    expect(&s.redis.client, "+OK", "SET kept 1");
    expect(&s.client, "+OK", "SELECT 1");
    expect(&s.client, "+OK", "SET other 1");
    follow(&s);
    expect(&s.redis.client, "+OK", "SWAPDB 0 1");
    expect_end(&s, FAILED, "database 1 of");
    expect(&s.client, "+OK", "SELECT 0");
    expect(&s.client, "\"1\"", "GET kept");
    finish(&s);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("import_flush");
    TCase *all = run_group(suite, NULL, NULL);
    tcase_add_test(all, a_database_in_use_is_neither_emptied_nor_made_read_only);
    tcase_add_test(all, a_waiting_worker_is_a_user);
    tcase_add_test(all, other_databases_and_their_clients_are_left_alone);
    tcase_add_test(all, nothing_is_deleted_for_a_source_that_cannot_be_imported);
    tcase_add_test(all, a_copy_is_not_dropped_for_a_snapshot_that_cannot_be_loaded);
    return run_tests(suite);
}
