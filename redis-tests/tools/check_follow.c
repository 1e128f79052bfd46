/* redynamo-tools import as a replica of a running Redis, from its append-only files, and the
 * comparison. The variable REDIS_SERVER may name another server than the installed one. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

#include "redis-tests/lib/import_scene.h"
#include "redis-tests/lib/run.h"
#include "redis-tests/lib/show.h"
#include "tests/lib/certificates.h"

/* Increments the key "count" until it is killed. */
static pid_t start_counting(struct scene *s) {
    char line[LINE_BYTES];
    snprintf(line, sizeof line, "exec redis-cli -p %d -r -1 -i 0.0002 incr count", s->redis.port);
    pid_t pid = start_shell(line, s->redis.dir, "/dev/null");
    expect_soon(&s->redis.client, ":1", "EXISTS count");
    return pid;
}

static void stop_counting(struct scene *s, pid_t pid) {
    kill(pid, SIGKILL);
    proc_wait(pid);
    WAIT_FOR(strstr(ask(&s->redis.client, "CLIENT LIST"), "cmd=incr") == NULL);
    expect(&s->redis.client, "+OK", "SET counted yes");
}

/* Writes of all kinds. Database 0 has keys of different slots in one command. */
static void write_everything(struct client *redis) {
    static const char *const commands[] = {
        "SET gone 1",
        "DEL gone",
        "SET text a EX 1000",
        "APPEND text b",
        "INCRBYFLOAT real 0.1",
        "MSET one 1 two 2",
        "RPUSH queue a b c",
        "EXPIRE queue 1000",
        "RPOPLPUSH queue working",
        "SADD red 1 2 3",
        "SADD blue 3 4",
        "SUNIONSTORE red red blue",
        "SPOP blue",
        "RENAME red renamed",
        "HSET user name ann",
        "COPY user user DB 2",
        "MOVE one 3",
        "PFADD seen a b",
        "PFCOUNT seen",
        "PUBLISH news hello",
        "SELECT 1",
        "SET flushed 1",
        "FLUSHDB",
        "MULTI",
        "ZADD board 1.5 ann",
        "ZINCRBY board 2 ann",
        "LPUSH log x",
        "EXEC",
        "EVAL \"redis.call('incr', 'runs') redis.call('sadd', 'ids', math.random(9))\" 0",
        "XADD events MAXLEN ~ 5 LIMIT 100 * n 1",
        "XADD events * n 2",
        "XGROUP CREATE events g 0",
        "XREADGROUP GROUP g ann COUNT 1 STREAMS events >",
        "EVAL \"redis.call('restore', 'twin', 900000, redis.call('dump', 'board'))\" 0",
        "SELECT 0"};
    for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++) {
        const char *reply = ask(redis, "%s", commands[i]);
        ck_assert_msg(reply[0] != '-', "%s: %s", commands[i], reply);
    }
    /* Not every release has these. */
    ask(redis, "FUNCTION LOAD \"#!lua name=l\\nredis.register_function('f', function() end)\"");
    ask(redis, "HSETEX user EX 1000 FIELDS 1 token t");
    ask(redis, "MSETEX 2 m1 a m2 b EX 1000");
}

static void expect_everything(struct scene *s) {
    static const struct exchange table[] = {{"EXISTS gone one red", ":0"},
                                            {"GET text", "\"ab\""},
                                            {"LRANGE working 0 -1", "[\"c\"]"},
                                            {"SCARD renamed", ":4"},
                                            {"SELECT 1", "+OK"},
                                            {"EXISTS flushed", ":0"},
                                            {"ZSCORE twin ann", "\"3.5\""},
                                            {"XPENDING events g", "[:1, *\"ann\"*"},
                                            {"SELECT 0", "+OK"}};
    PLAY(&s->client, table);
    expect_equal(s);
}

/* Makes keys expire, and renews them in time. Returns when the first time has passed. False: this
 * machine was too slow for that. */
static bool renew_expiring_keys(struct scene *s, int ms) {
    struct client *redis = &s->redis.client;
    ask(redis, "DEL session");
    expect(redis, "+OK", "SET clock v PX %d", ms);
    expect(redis, ":1", "HSET session user ann");
    expect(redis, ":1", "PEXPIRE session %d", ms);
    expect(redis, ":1", "HSET session cart milk");
    expect(redis, ":1", "PEXPIREAT session 4102444800000");
    expect(redis, ":1", "PERSIST session");
    WAIT_FOR(strcmp(ask(redis, "EXISTS clock"), ":0") == 0);
    proc_sleep_ms(20);
    return strcmp(ask(redis, "HLEN session"), ":2") == 0;
}

static void outlive_an_expiry(struct scene *s) {
    for (int ms = 100; !renew_expiring_keys(s, ms); ms *= 2) {
    }
}

/* ---- following ------------------------------------------------------------------------------- */

START_TEST(a_busy_redis_is_followed_until_it_is_safe_to_switch) {
    struct scene s;
    start(&s, 3, "");
    expect(&s.redis.client, "+OK", "MSET old 1 deleted 2");
    pid_t counting = start_counting(&s);
    start_import_from(&s, s.redis.port, "--follow --compare");
    wait_for_line(&s, "Differences: 0."); /* although the counter never rests */
    expect(&s.redis.client, ":1", "DEL deleted");
    write_everything(&s.redis.client);
    stop_counting(&s, counting);
    kill(s.import, SIGINT);
    expect_end(&s, DONE, "Safe to switch");
    expect(&s.client, ask(&s.redis.client, "MGET count old deleted"), "MGET count old deleted");
    expect_everything(&s);
    ck_assert_uint_eq(proc_count_lines(s.log, "refused RPOPLPUSH of key \"queue\""), 1);
    ck_assert_uint_eq(proc_count_lines(s.log, "refused XADD"), 0);
    finish(&s);
}
END_TEST

START_TEST(a_stop_during_writes_is_a_failure) {
    struct scene s;
    start(&s, 1, "--repl-diskless-sync yes --repl-diskless-sync-delay 0");
    pid_t counting = start_counting(&s);
    follow(&s);
    kill(s.import, SIGTERM);
    expect_end(&s, FAILED, "still takes writes");
    stop_counting(&s, counting);
    finish(&s);
}
END_TEST

START_TEST(a_second_signal_ends_it_while_redis_does_not_answer) {
    struct scene s;
    start(&s, 1, "");
    follow(&s);
    expect(&s.redis.client, "+OK", "CLIENT PAUSE 600000 ALL");
    int status = 0;
    WAIT_FOR(kill(s.import, SIGTERM) == 0 && waitpid(s.import, &status, WNOHANG) == s.import);
    ck_assert(WIFSIGNALED(status));
    s.import = 0;
    finish(&s);
}
END_TEST

START_TEST(a_broken_link_resumes_or_begins_again) {
    struct scene s;
    start(&s, 1, "--repl-backlog-size 16384");
    struct client *redis = &s.redis.client;
    expect(redis, "+OK", "MSET count 1 deleted 2");
    expect(&s.client, "+OK", "SELECT 5");
    expect(&s.client, "+OK", "SET of-another-application 1");
    follow(&s);
    expect(redis, ":1", "CLIENT KILL TYPE replica");
    expect(redis, ":2", "INCR count");
    wait_until_applied(&s);
    ck_assert_int_eq(client_info(redis, "sync_partial_ok"), 1);
    ck_assert_int_eq(client_info(redis, "sync_full"), 1);

    kill(s.import, SIGSTOP);
    expect(redis, ":1", "CLIENT KILL TYPE replica");
    expect(redis, ":1", "DEL deleted");
    for (int i = 0; i < 20; i++) { /* more than the backlog holds */
        expect(redis, "nil", "EVAL \"redis.call('set', 'long', ('x'):rep(20000))\" 0");
    }
    kill(s.import, SIGCONT);
    wait_until_applied(&s);
    ck_assert_int_eq(client_info(redis, "sync_full"), 2);
    expect(&s.client, ":1", "EXISTS of-another-application");
    expect(&s.client, "+OK", "SELECT 0");
    expect(&s.client, "[\"2\", nil]", "MGET count deleted");

    expect(redis, "+OK", "SWAPDB 0 1");
    wait_until_applied(&s);
    expect(&s.client, ":0", "EXISTS count");
    expect(&s.client, "+OK", "SELECT 1");
    expect(&s.client, ":1", "EXISTS count");
    expect(redis, "+OK", "FLUSHALL");
    wait_until_applied(&s);
    expect(&s.client, ":0", "EXISTS count");
    expect(&s.client, "+OK", "SELECT 5");
    expect(&s.client, ":1", "EXISTS of-another-application");
    finish(&s);
}
END_TEST

START_TEST(a_key_that_is_renewed_during_the_lag_survives) {
    struct scene s;
    start(&s, 1, "");
    follow(&s);
    kill(s.import, SIGSTOP);
    outlive_an_expiry(&s);
    kill(s.import, SIGCONT);
    wait_until_applied(&s);
    expect(&s.client, "[\"ann\", \"milk\"]", "HMGET session user cart");
    expect(&s.client, ":-1", "PTTL session");
    ck_assert_uint_eq(proc_count_lines(s.log, "Waiting for the cluster"), 0);
    finish(&s);
}
END_TEST

START_TEST(increments_count_once_when_the_node_is_killed) {
    struct scene s;
    start(&s, 1, "");
    pid_t counting = start_counting(&s);
    follow(&s);
    client_close(&s.client);
    node_kill(&s.cluster->nodes[0]);
    wait_for_line(&s, "Waiting for the cluster");
    node_start(&s.cluster->nodes[0]);
    client_open(&s.client, s.cluster->nodes[0].port);
    stop_counting(&s, counting);
    wait_until_applied(&s);
    expect(&s.client, ask(&s.redis.client, "GET count"), "GET count");
    ck_assert_int_eq(client_info(&s.redis.client, "sync_full"), 1);
    finish(&s);
}
END_TEST

/* Redis passes a command on under the name by which it was called. */
START_TEST(a_new_command_is_carried_and_that_of_a_module_stops_it) {
    struct scene s;
    start(&s, 1, "--rename-command APPEND TS.ADD --rename-command SETNX BRANDNEW");
    follow(&s);
    expect(&s.redis.client, ":1", "BRANDNEW key value");
    wait_until_applied(&s);
    expect(&s.client, "\"value\"", "GET key");
    expect(&s.redis.client, ":2", "TS.ADD profile:7 {}");
    expect_end(&s, FAILED, "db 0 key \"profile:7\": TS.ADD is a command of a module");
    finish(&s);
}
END_TEST

START_TEST(keys_of_the_cluster_are_deleted_only_on_request) {
    struct scene s;
    start(&s, 1, "");
    expect(&s.client, "+OK", "SET mine 1");
    expect(&s.redis.client, "+OK", "SET theirs 1");
    start_import_from(&s, s.redis.port, "--follow --replace");
    expect_end(&s, FAILED, "database 0 of 127.0.0.1:");
    expect(&s.client, "[\"1\", nil]", "MGET mine theirs");
    start_import_from(&s, s.redis.port, "--follow --flush");
    wait_for_line(&s, "Safe to switch");
    expect(&s.client, "[nil, \"1\"]", "MGET mine theirs");

    kill_redis(&s.redis);
    wait_for_line(&s, "Not safe to switch");
    start_redis(&s.redis, "");
    expect_end(&s, FAILED, "has been restarted or replaced");
    expect(&s.client, "\"1\"", "GET theirs");
    finish(&s);
}
END_TEST

/* A replica passes on its primary's stream, in which the database was selected long ago. */
START_TEST(a_replica_can_be_the_source) {
    struct scene s;
    struct server replica = {0};
    start(&s, 1, "");
    start_replica(&s, &replica, "");
    expect(&s.redis.client, "+OK", "SELECT 4");
    expect(&s.redis.client, ":1", "INCR count");
    wait_until_applied(&s);
    start_import_from(&s, replica.port, "--follow");
    wait_for_line(&s, "In sync");
    expect(&s.redis.client, ":2", "INCR count");
    expect(&s.client, "+OK", "SELECT 4");
    expect_soon(&s.client, "\"2\"", "GET count");
    kill_redis(&replica);
    finish(&s);
}
END_TEST

START_TEST(with_tls_and_a_user) {
    struct scene s;
    char dir[PROC_PATH];
    char options[LINE_BYTES / 2];
    int tls_port = proc_port();
    proc_temp_dir(dir);
    certificates_make(dir);
    snprintf(options, sizeof options,
             "--tls-port %d --tls-cert-file %s/node.crt --tls-key-file %s/node.key "
             "--tls-auth-clients no",
             tls_port, dir, dir);
    start(&s, 1, options);
    expect(&s.redis.client, "+OK",
           "ACL SETUSER mover on >secret ~* +@read +@connection +select +multi +exec +info +time");
    snprintf(options, sizeof options,
             "--follow --from-tls --from-cacert %s/ca.crt --from-user mover --from-pass secret",
             dir);
    start_import_from(&s, tls_port, options);
    expect_end(&s, FAILED, "does not take a replica: NOPERM");
    expect(&s.redis.client, "+OK", "ACL SETUSER mover +psync +replconf");
    start_import_from(&s, tls_port, options);
    wait_for_line(&s, "In sync");
    expect(&s.redis.client, "nil", "EVAL \"redis.call('set', 'long', ('x'):rep(300000))\" 0");
    wait_until_applied(&s);
    expect(&s.client, ":300000", "STRLEN long");
    finish(&s);
}
END_TEST

/* ---- comparing ------------------------------------------------------------------------------- */

START_TEST(differences_are_listed_and_a_follower_mends_them) {
    static const struct exchange changes[] = {{"SET text other KEEPTTL", "+OK"},
                                              {"PERSIST queue", ":1"},
                                              {"DEL two", ":1"},
                                              {"SET extra 1", "+OK"},
                                              {"PFADD seen c", ":1"},
                                              {"SELECT 1", "+OK"},
                                              {"ZINCRBY board 1 ann", "\"4.5\""},
                                              {"XGROUP DELCONSUMER events g ann", ":1"}};
    static const char *const lines[] = {
        "db 0 key \"text\": the values differ",     "db 0 key \"queue\": the expiries differ",
        "db 0 key \"two\": only the source has it", "db 0 key \"extra\": only the cluster has it",
        "db 0 key \"seen\": the values differ",     "db 1 key \"board\": the values differ",
        "db 1 key \"events\": the values differ",   "Differences: 7."};
    struct scene s;
    start(&s, 1, "");
    write_everything(&s.redis.client);
    follow(&s);
    pose_as_import(&s);
    PLAY(&s.client, changes);
    ck_assert_int_eq(proc_run(&s.said, "%s import --from 127.0.0.1:%d --to 127.0.0.1:%d --compare",
                              proc_built("src/redynamo-tools"), s.redis.port,
                              s.cluster->nodes[0].port),
                     PARTLY);
    kill(s.import, SIGUSR1);
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        ck_assert_msg(strstr(show_text(&s.said), lines[i]) != NULL, "%s", show_text(&s.said));
        wait_for_line(&s, lines[i]);
    }
    expect(&s.redis.client, "+OK", "SET later 1");
    wait_until_applied(&s);
    expect_equal(&s);
    finish(&s);
}
END_TEST

/* ---- append-only files ----------------------------------------------------------------------- */

/* With a base in the RDB format, and with one of commands. */
START_TEST(append_only_files_are_replayed) {
    struct scene s;
    start(&s, 1, _i == 0 ? "--appendonly yes" : "--appendonly yes --aof-use-rdb-preamble no");
    struct client *redis = &s.redis.client;
    expect(redis, "+OK", "SET in-base 1 PXAT 4102444800000");
    ask(redis, "HSETEX timed EX 1000 FIELDS 1 field 1");
    expect(redis, "+*", "BGREWRITEAOF");
    WAIT_FOR(client_info(redis, "aof_rewrite_in_progress") +
                 client_info(redis, "aof_rewrite_scheduled") ==
             0);
    ask(redis, "CONFIG SET aof-timestamp-enabled yes");
    write_everything(redis);
    outlive_an_expiry(&s);
    expect(redis, "+OK", "SET expired 1 PX 1");
    expect(redis, "+OK", "CONFIG SET appendonly no");
    start_import(&s, "appendonly*", "");
    expect_end(&s, DONE, "Commands applied: ");
    expect(&s.client, ":4102444800000", "PEXPIRETIME in-base");
    expect(&s.client, "[\"ann\", \"milk\"]", "HMGET session user cart");
    expect_everything(&s);
    start_import(&s, "appendonly*", "");
    expect_end(&s, FAILED, "has keys");
    start_import(&s, "appendonly*", "--flush");
    expect_end(&s, DONE, "Commands applied: ");
    expect_everything(&s);
    finish(&s);
}
END_TEST

#define JSON_WRITES                                                                                \
    "*7\\r\\n$9\\r\\nJSON.MSET\\r\\n$1\\r\\nd\\r\\n$1\\r\\n$\\r\\n$2\\r\\n[]\\r\\n"                \
    "$1\\r\\ne\\r\\n$1\\r\\n$\\r\\n$1\\r\\n1\\r\\n"                                                \
    "*4\\r\\n$14\\r\\nJSON.ARRAPPEND\\r\\n$1\\r\\nd\\r\\n$1\\r\\n$\\r\\n$1\\r\\n7\\r\\n"           \
    "*4\\r\\n$14\\r\\nJSON.NUMINCRBY\\r\\n$1\\r\\ne\\r\\n$1\\r\\n$\\r\\n$1\\r\\n1\\r\\n"
#define INCR_A "*2\\r\\n$4\\r\\nINCR\\r\\n$1\\r\\na\\r\\n"
#define MULTI "*1\\r\\n$5\\r\\nMULTI\\r\\n"
#define LISTS_BOTH "file 1.aof seq 1 type i\\nfile 2.aof seq 2 type i\\n"

START_TEST(only_the_end_of_append_only_files_may_be_missing) {
    static const struct {
        const char *manifest, *first, *second;
        int status;
        const char *text, *value;
    } cases[] = {
        {LISTS_BOTH, INCR_A, INCR_A "*2\\r\\n$4\\r\\nIN", DONE, "Its last 10 bytes", "\"2\""},
        {LISTS_BOTH, INCR_A, MULTI INCR_A, DONE, "ends within", "\"1\""},
        {LISTS_BOTH, INCR_A "*2\\r\\n", INCR_A, FAILED, "1.aof is damaged", "nil"},
        {LISTS_BOTH, INCR_A, INCR_A "garbage\\r\\n", FAILED, "at byte 21", "nil"},
        {LISTS_BOTH, INCR_A, "*2\\n$4\\nINCR\\n$1\\na\\n", FAILED, "LF, not CR LF", "nil"},
        {LISTS_BOTH "file 3.aof seq 3 type i", INCR_A, INCR_A, FAILED, "3.aof: No such", "nil"},
        {"file ../1.aof seq 1 type i", INCR_A, INCR_A, FAILED, "is damaged", "nil"},
        {LISTS_BOTH, INCR_A, "*3\\r\\n$6\\r\\nCF.ADD\\r\\n$4\\r\\nseen\\r\\n$1\\r\\nx\\r\\n",
         FAILED, "db 0 key \"seen\": CF.ADD is a command of a module", "\"1\""}};
    struct scene s;
    start(&s, 1, "");
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        ck_assert_int_eq(
            proc_run(NULL,
                     "cd %s && printf '%s' >a.manifest && printf '%s' >1.aof && printf '%s' >2.aof",
                     s.redis.dir, cases[i].manifest, cases[i].first, cases[i].second),
            0);
        start_import(&s, ".", "");
        expect_end(&s, cases[i].status, cases[i].text);
        expect(&s.client, cases[i].value, "GETDEL a");
    }
    ck_assert_int_eq(proc_run(NULL, "cd %s && printf '" JSON_WRITES "' >2.aof", s.redis.dir), 0);
    start_import(&s, ".", "");
    expect_end(&s, PARTLY, "Commands applied: 4.");
    expect(&s.client, "[\"[7]\", \"2\"]", "JSON.MGET d e .");
    expect(&s.client, ":3", "DEL a d e");
    /* Redis 6 has one file, with the commands behind the snapshot. */
    ck_assert_int_eq(proc_run(NULL, "cd %s && (cat %s && printf '" INCR_A "') >appendonly.aof",
                              s.redis.dir, proc_source("redis-tests/fixtures/rdb/redis-6.2.6.rdb")),
                     0);
    start_import(&s, "appendonly.aof", "");
    expect_end(&s, DONE, "Commands applied: 1.");
    expect(&s.client, "[\"1\", \"hello\"]", "MGET a greeting");
    finish(&s);
}
END_TEST

/* Keys of two slots, and a whole one, in one command or transaction. _i: 1 for files. */
START_TEST(an_import_goes_straight_into_a_spread_database) {
    static const struct exchange writes[] = {{"MSET c:1 a c:2 b whole c", "+OK"},
                                             {"SADD c:red 1 2", ":2"},
                                             {"SADD c:blue 3", ":1"},
                                             {"SUNIONSTORE both c:red c:blue", ":3"},
                                             {"RPUSH c:queue x y", ":2"},
                                             {"RPOPLPUSH c:queue c:working", "\"y\""},
                                             {"MULTI", "+OK"},
                                             {"INCR c:count", "+QUEUED"},
                                             {"LPUSH log z", "+QUEUED"},
                                             {"INCR c:other", "+QUEUED"},
                                             {"EXEC", "[:1, :1, :1]"},
                                             {"RENAME c:1 one", "+OK"},
                                             {"DEL c:2 whole", ":2"}};
    struct scene s;
    start(&s, 1, _i == 1 ? "--appendonly yes --appendfsync always" : "");
    expect(&s.client, "+OK", "SELECT 1");
    expect_soon(&s.client, "+OK", "DYNCLUSTER SPREAD c: FORCE");
    WAIT_FOR(node_info(&s.cluster->nodes[0], "spread_changing") == 0);
    expect(&s.redis.client, "+OK", "SELECT 1");
    expect(&s.redis.client, "+OK", "SET c:old v");
    if (_i == 0) {
        follow(&s);
    }
    PLAY(&s.redis.client, writes);
    if (_i == 0) {
        stop_import(&s, DONE, "Safe to switch");
    } else {
        start_import(&s, "appendonly*", "");
        expect_end(&s, DONE, "");
    }
    ck_assert_uint_eq(proc_count_lines(s.log, "refused INCR"), 0);
    expect(&s.client, "[\"v\", \"1\", \"a\", nil]", "MGET c:old c:count one c:1");
    expect(&s.client, ":3", "SCARD both");
    expect(&s.client, "[]", "KEYS *import*");
    expect_equal(&s);
    finish(&s);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("follow");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_test(own, a_busy_redis_is_followed_until_it_is_safe_to_switch);
    tcase_add_test(own, a_stop_during_writes_is_a_failure);
    tcase_add_test(own, a_second_signal_ends_it_while_redis_does_not_answer);
    tcase_add_test(own, a_broken_link_resumes_or_begins_again);
    tcase_add_test(own, a_key_that_is_renewed_during_the_lag_survives);
    tcase_add_test(own, increments_count_once_when_the_node_is_killed);
    tcase_add_test(own, a_new_command_is_carried_and_that_of_a_module_stops_it);
    tcase_add_test(own, keys_of_the_cluster_are_deleted_only_on_request);
    tcase_add_test(own, a_replica_can_be_the_source);
    tcase_add_test(own, with_tls_and_a_user);
    tcase_add_test(own, differences_are_listed_and_a_follower_mends_them);
    tcase_add_loop_test(own, append_only_files_are_replayed, 0, 2);
    tcase_add_test(own, only_the_end_of_append_only_files_may_be_missing);
    tcase_add_loop_test(own, an_import_goes_straight_into_a_spread_database, 0, 2);
    return run_tests(suite);
}
