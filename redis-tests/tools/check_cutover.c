/* redynamo-tools import: other writers during --follow, --users, and --switch with and without
 * Sentinels. The variable REDIS_SERVER may name another server than the installed one. */
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>

#include "redis-tests/lib/import_scene.h"
#include "redis-tests/lib/run.h"
#include "redis-tests/lib/show.h"

#define REFUSED "-READONLY *import*"
#define MASTER "SENTINEL GET-MASTER-ADDR-BY-NAME main"
#define SENTINELS 2
/* With this user the import cannot reserve databases, as at a node that it does not reach. */
#define UNGUARDED_USER "ACL SETUSER mover on >pw ~* &* +@all -dyncluster|import"
#define UNGUARDED "--user mover --pass pw"

enum { OPTIONS_BYTES = 256 };

static const char *run_status(struct scene *s) {
    (void)proc_run(&s->said, "%s status --from 127.0.0.1:%d", proc_built("src/redynamo-tools"),
                   s->cluster->nodes[s->cluster->count - 1].port);
    return show_text(&s->said);
}

static void kill_import(struct scene *s) {
    kill(s->import, SIGKILL);
    proc_wait(s->import);
    s->import = 0;
}

/* ---- other writers --------------------------------------------------------------------------- */

START_TEST(no_node_takes_other_writes_until_the_import_ends) {
    static const struct exchange table[] = {
        {"DECR stock", REFUSED},
        {"DYNSET stock \"\" 9", REFUSED},
        {"EVAL \"return redis.call('decr', 'stock')\" 0", REFUSED},
        {"GET stock", "\"10\""},
        {"SELECT 5", "+OK"},
        {"SET other 1", "+OK"},
        {"EVAL \"redis.call('select', 0) return redis.call('decr', 'stock')\" 0", REFUSED},
        {"EVAL \"return redis.call('get', KEYS[1])\" 1 other", "\"1\""},
        {"MOVE other 0", REFUSED},
        {"COPY other other DB 0", REFUSED},
        {"COPY other other DB 6", ":1"},
        {"FLUSHALL", REFUSED},
        {"MULTI", "+OK"},
        {"SELECT 0", "+QUEUED"},
        {"DEL stock", REFUSED},
        {"EXEC", "-EXECABORT*"},
        {"SELECT 0", "+OK"},
        {"DYNCLUSTER IMPORT name 16384", "-ERR DB index*"}};
    struct scene s;
    start(&s, 3, "");
    expect(&s.redis.client, "+OK", "SET stock 10");
    follow(&s);
    PLAY(&s.client, table);
    ck_assert_ptr_nonnull(strstr(run_status(&s), "An import is running: 127.0.0.1:"));
    if (_i == 0) {
        stop_import(&s, DONE, "Safe to switch");
        expect(&s.client, ":9", "DECR stock");
    } else {
        kill_import(&s);
        expect_soon(&s.client, ":9", "DECR stock");
    }
    WAIT_FOR(strstr(run_status(&s), "An import is running") == NULL);
    finish(&s);
}
END_TEST

START_TEST(database_0_of_the_standalone_port_is_reserved_and_not_the_sharded_one) {
    struct scene s = {0};
    struct client standalone;
    char options[OPTIONS_BYTES];
    int ports[2];
    s.cluster = cluster_start_standalone(2, "request-timeout 20000\n", ports);
    client_open(&s.client, s.cluster->nodes[1].port);
    client_open(&standalone, ports[1]);
    start_redis(&s.redis, "");
    expect(&s.redis.client, "+OK", "SET stock 10");
    (void)snprintf(options, sizeof options, "--follow --to=127.0.0.1:%d", ports[0]);
    start_import_from(&s, s.redis.port, options);
    wait_for_line(&s, "In sync");
    expect(&standalone, REFUSED, "DECR stock");
    expect(&s.client, ":-1", "DECR stock");
    client_close(&standalone);
    finish(&s);
}
END_TEST

START_TEST(writes_that_have_begun_before_the_import_are_stopped) {
    struct scene s;
    struct raw worker;
    start(&s, 1, "");
    raw_open(&worker, s.cluster->nodes[0].port);
    raw_command(&worker, "BLPOP jobs 0");
    WAIT_FOR(client_info(&s.client, "blocked_clients") == 1);
    expect(&s.client, "+OK", "MULTI");
    expect(&s.client, "+QUEUED", "DEL jobs");
    expect(&s.redis.client, ":1", "RPUSH jobs mail");
    follow(&s);
    raw_expect(&worker, "-UNBLOCKED*");
    expect(&s.client, "-EXECABORT*", "EXEC");
    expect(&s.client, ":1", "LLEN jobs");
    raw_close(&worker);
    finish(&s);
}
END_TEST

/* The tool hangs, and its connections stay open (0), or the node restarts meanwhile (1). */
START_TEST(a_write_during_a_gap_is_found_and_kept) {
    struct scene s;
    start(&s, 1, "");
    expect(&s.redis.client, "+OK", "SET stock 10");
    follow(&s);
    wait_for_line(&s, "Safe to switch");
    kill(s.import, SIGSTOP);
    if (_i == 1) {
        client_close(&s.client);
        node_stop(&s.cluster->nodes[0]);
        node_start(&s.cluster->nodes[0]);
        client_open(&s.client, s.cluster->nodes[0].port);
    }
    expect_soon(&s.client, ":9", "DECR stock");
    kill(s.import, SIGCONT);
    expect_end(&s, FAILED, "another client has written to the cluster");
    ck_assert_uint_eq(proc_count_lines(s.log, "db 0 key \"stock\": the values differ"), 1);
    expect(&s.client, "\"9\"", "GET stock");
    finish(&s);
}
END_TEST

START_TEST(without_a_reservation_all_keys_are_compared_at_the_end) {
    struct scene s;
    start(&s, 1, "");
    expect(&s.client, "+OK", UNGUARDED_USER);
    expect(&s.redis.client, "+OK", "SET stock 10");
    start_import_from(&s, s.redis.port, "--follow " UNGUARDED);
    wait_for_line(&s, "Safe to switch");
    ck_assert_uint_eq(proc_count_lines(s.log, "may take the writes of other clients"), 1);
    if (_i == 0) {
        stop_import(&s, DONE, "Differences: 0.");
    } else {
        expect(&s.client, "+OK", "SET new 1");
        stop_import(&s, FAILED, "db 0 key \"new\": only the cluster has it");
    }
    finish(&s);
}
END_TEST

/* ---- users ----------------------------------------------------------------------------------- */

START_TEST(users_are_named_or_copied_and_none_is_changed) {
    static const struct exchange table[] = {
        {"AUTH admin theirs", "-WRONGPASS*"}, {"AUTH admin ours", "+OK"},
        {"AUTH shop secret", "+OK"},          {"SET cart:1 tea", "+OK"},
        {"SET price:tea 0", "-NOPERM*"},      {"DEL cart:1", "-NOPERM*"}};
    struct scene s;
    start(&s, 1, "");
    expect(&s.redis.client, "+OK", "ACL SETUSER shop on >secret ~cart:* +set +pfdebug +get");
    ask(&s.redis.client, "ACL SETUSER shop \"(~price:* +get)\""); /* from Redis 7.0 on */
    expect(&s.redis.client, "+OK", "ACL SETUSER admin on >theirs ~* &* +@all");
    expect(&s.client, "+OK", "ACL SETUSER admin on >ours ~* &* +@all");
    start_import_from(&s, s.redis.port, "");
    expect_end(&s, DONE, "the user \"shop\" does not exist in the cluster. --users copies it");
    expect(&s.client, "[\"admin\", \"default\"]", "ACL USERS");
    start_import_from(&s, s.redis.port, "--users");
    expect_end(&s, DONE, "Copied the user \"shop\"");
    ck_assert_uint_eq(proc_count_lines(s.log, "\"admin\" has other passwords"), 1);
    PLAY(&s.client, table);
    finish(&s);
}
END_TEST

/* Redis 6.2 lists these users with other rules than it was given, and has other categories. */
START_TEST(a_copied_user_keeps_its_rights) {
    static const char *const users[][2] = {{"+@read +@write +@connection -@dangerous", "GET key"},
                                           {"+@all -@admin", "ROLE"},
                                           {"+@keyspace +@string", "SELECT 1"}};
    struct scene s;
    start(&s, 1, "");
    for (size_t i = 0; i < sizeof users / sizeof users[0]; i++) {
        expect(&s.redis.client, "+OK", "ACL SETUSER u%zu on >pw ~* %s", i, users[i][0]);
    }
    start_import_from(&s, s.redis.port, "--users");
    expect_end(&s, DONE, "Copied the user");
    for (size_t i = 0; i < sizeof users / sizeof users[0]; i++) {
        expect(&s.redis.client, "+OK", "AUTH u%zu pw", i);
        expect(&s.client, "+OK", "AUTH u%zu pw", i);
        ck_assert_int_eq(ask(&s.redis.client, "%s", users[i][1])[0] == '-',
                         ask(&s.client, "%s", users[i][1])[0] == '-');
    }
    finish(&s);
}
END_TEST

/* ---- switching ------------------------------------------------------------------------------- */

START_TEST(options_that_do_not_go_together_are_explained) {
    static const char *const cases[][2] = {
        {"--switch", "--switch needs --follow"},
        {"--follow --sentinel a:1", "needs --switch"},
        {"--follow --switch --sentinel a:1 --to-db 1", "old database numbers"},
        {"--to-db one", "takes the number of a database"},
        {"--compare --users", "writes nothing"},
        {"--pasword=secret", "usage:"},
        {"--follow --sentinel", "usage:"}};
    struct buf said = {0};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        ck_assert_int_eq(proc_run(&said, "%s import --from a --to b %s",
                                  proc_built("src/redynamo-tools"), cases[i][0]),
                         USAGE);
        ck_assert_msg(strstr(show_text(&said), cases[i][1]) != NULL &&
                          strstr(show_text(&said), "secret") == NULL,
                      "%s", show_text(&said));
    }
    buf_free(&said);
}
END_TEST

/* Redis holds back a write, and the cluster has the same count. */
static void expect_source_paused(struct scene *s, int port) {
    struct raw writer;
    struct client reader;
    raw_open(&writer, port);
    client_open(&reader, port);
    raw_command(&writer, "SET late write");
    expect_soon(&reader, "*flags=b*cmd=set*", "CLIENT LIST");
    expect(&reader, ":0", "EXISTS late");
    expect(&s->client, ask(&reader, "GET count"), "GET count");
    client_close(&reader);
    raw_close(&writer);
}

static pid_t start_writer(struct scene *s) {
    char line[LINE_BYTES];
    (void)snprintf(line, sizeof line, "exec redis-cli -p %d -r -1 -i 0.002 incr count",
                   s->redis.port);
    const pid_t pid = start_shell(line, s->redis.dir, "/dev/null");
    expect_soon(&s->redis.client, ":1", "EXISTS count");
    return pid;
}

static void stop_writer(pid_t pid) {
    kill(pid, SIGKILL);
    proc_wait(pid);
}

START_TEST(a_busy_source_is_paused_and_the_cluster_opened) {
    struct scene s;
    start(&s, 1, "");
    const pid_t writer = start_writer(&s);
    start_import_from(&s, s.redis.port, "--follow --switch");
    expect_end(&s, DONE, "Point the application at the cluster now");
    start_import_from(&s, s.redis.port, "--follow --switch"); /* by mistake */
    expect_end(&s, FAILED, "has keys");
    expect_source_paused(&s, s.redis.port);
    expect(&s.client, ":*", "INCR count");
    stop_writer(writer);
    finish(&s);
}
END_TEST

static void start_sentinels(struct scene *s, struct server *sentinels, const char *directives) {
    for (size_t i = 0; i < SENTINELS; i++) {
        start_sentinel(s, &sentinels[i], directives);
    }
    expect_soon(&sentinels[0].client, "*\"num-other-sentinels\", \"1\"*", "SENTINEL MASTER main");
}

static void start_switch(struct scene *s, const struct server *sentinel, const char *more) {
    char options[OPTIONS_BYTES];
    (void)snprintf(options, sizeof options, "--follow --flush --switch --sentinel 127.0.0.1:%d %s",
                   sentinel->port, more);
    start_import_from(s, s->redis.port, options);
}

/* The Sentinel has only the master "main", at that port, and with that patience. */
static void expect_master(struct server *sentinel, int port, const char *down_after_ms) {
    char address[OPTIONS_BYTES];
    (void)snprintf(address, sizeof address, "[\"127.0.0.1\", \"%d\"]", port);
    expect(&sentinel->client, address, MASTER);
    (void)snprintf(address, sizeof address, "*\"down-after-milliseconds\", \"%s\"*", down_after_ms);
    expect(&sentinel->client, address, "SENTINEL MASTER main");
    expect(&sentinel->client, "*sentinel_masters:1*", "INFO sentinel");
}

#define PATIENT "sentinel down-after-milliseconds main 50000"

/* It has closed its clients, is no master, and gives no old value. */
static void expect_retired(struct server *redis) {
    expect(&redis->client, "closed", "PING");
    client_close(&redis->client);
    client_open(&redis->client, redis->port);
    expect(&redis->client, "[\"slave\"*", "ROLE");
    expect(&redis->client, "-MASTERDOWN*", "GET count");
    expect(&redis->client, "-READONLY*", "INCR count");
}

/* The login in its file lets it monitor, and no more. */
static void expect_monitor_login(struct scene *s, const struct server *sentinel) {
    static const struct exchange table[] = {{"PING", "+PONG"},
                                            {"GET count", "-NOPERM*"},
                                            {"CONFIG GET requirepass", "-NOPERM*"},
                                            {"PUBLISH news 1", "-NOPERM*"},
                                            {"SUBSCRIBE __sentinel__:hello", "[\"subscribe\"*"}};
    struct client client;
    ck_assert_int_eq(proc_run(NULL, "grep -w ours %s/conf %s/log", sentinel->dir, sentinel->dir),
                     1);
    ck_assert_int_eq(proc_run(&s->said,
                              "awk '/auth-user/ { u = $4 } /auth-pass/ { p = $4 } "
                              "END { printf \"%%s %%s\", u, p }' %s/conf",
                              sentinel->dir),
                     0);
    client_open(&client, s->cluster->nodes[0].port);
    expect(&client, "+OK", "AUTH %s", show_text(&s->said));
    PLAY(&client, table);
    client_close(&client);
}

START_TEST(all_sentinels_name_the_cluster_and_the_clients_are_closed) {
    struct scene s;
    struct server sentinels[SENTINELS];
    struct server replica = {0};
    struct client subscriber;
    start(&s, 1, "");
    start_replica(&s, &replica, "");
    start_sentinels(&s, sentinels, PATIENT "\\nsentinel config-epoch main 7");
    expect(&s.client, "+OK", "CONFIG SET requirepass ours");
    expect(&s.redis.client, "+OK", "ACL SETUSER shop on >secret ~* +@all");
    expect(&s.redis.client, "+OK", "AUTH shop secret");
    expect(&s.redis.client, "+OK", "SET count 1");
    start_switch(&s, &sentinels[0], "--pass ours");
    expect_end(&s, FAILED, "could not log in after the switch: its user \"shop\" does not exist");
    expect(&s.client, "[\"default\"]", "ACL USERS");

    client_open(&subscriber, sentinels[1].port);
    expect(&subscriber, "[\"subscribe\"*", "SUBSCRIBE +switch-master");
    start_switch(&s, &sentinels[0], "--pass ours --users");
    expect_end(&s, DONE, "must still change the application's list of Sentinels");
    expect(&subscriber, "[\"message\", \"+switch-master\", \"main 127.0.0.1 *", "PING");
    client_close(&subscriber);
    expect_retired(&s.redis);
    expect_retired(&replica);
    expect(&s.client, "+OK", "AUTH shop secret");
    expect(&s.client, ":2", "INCR count");
    for (size_t i = 0; i < SENTINELS; i++) {
        /* It learns the run id only if it has logged in. */
        WAIT_FOR(strstr(ask(&sentinels[i].client, "SENTINEL MASTER main"), "\"runid\", \"\"") ==
                 NULL);
        expect_master(&sentinels[i], s.cluster->nodes[0].port, "2000000000");
        expect(&sentinels[i].client, "[]", "SENTINEL REPLICAS main");
        expect_monitor_login(&s, &sentinels[i]);
        ck_assert_int_eq(proc_run(NULL, "grep known-replica %s/conf", sentinels[i].dir), 1);
    }
    kill_redis(&sentinels[0]);
    kill_redis(&sentinels[1]);
    kill_redis(&replica);
    finish(&s);
}
END_TEST

START_TEST(what_would_fail_is_found_before_the_pause) {
    struct scene s;
    struct server sentinels[SENTINELS];
    struct server replica = {0};
    start(&s, 1, "");
    start_replica(&s, &replica, "");
    start_sentinels(&s, sentinels, PATIENT);
    start_import_from(&s, replica.port, "--follow --switch");
    expect_end(&s, FAILED, "Import from its primary");
    start_import_from(&s, s.redis.port, "--follow --switch");
    expect_end(&s, FAILED, "Name one of the Sentinels with --sentinel");
    expect(&s.redis.client, "+OK", "ACL SETUSER weak on >pw ~* &* +@all -@admin +acl");
    start_switch(&s, &sentinels[0], "--from-user weak --from-pass pw");
    expect_end(&s, FAILED, "NOPERM");
    expect(&s.redis.client, "+OK", "ACL SETUSER weak +@all -replicaof");
    start_switch(&s, &sentinels[0], "--from-user weak --from-pass pw");
    expect_end(&s, FAILED, "has answered REPLICAOF with: NOPERM");
    start_switch(&s, &replica, "");
    expect_end(&s, FAILED, "has answered SENTINEL MASTERS with");
    kill_redis(&sentinels[1]);
    start_switch(&s, &sentinels[0], "");
    expect_end(&s, FAILED, "That Sentinel would go on naming the source");
    ck_assert_uint_eq(proc_count_lines(s.log, "Paused"), 0);
    expect(&s.redis.client, "+OK", "SET still open");
    expect_master(&sentinels[0], s.redis.port, "50000");
    kill_redis(&sentinels[0]);
    kill_redis(&replica);
    finish(&s);
}
END_TEST

/* An import without reservations compares all keys during the pause. Suspends it there. False: this
 * process was too slow for that. */
static bool suspend_in_pause(struct scene *s) {
    wait_for_line(s, "Paused the writes");
    kill(s->import, SIGSTOP);
    ck_assert_int_eq(waitid(P_PID, (id_t)s->import, &(siginfo_t){0}, WSTOPPED | WEXITED | WNOWAIT),
                     0);
    proc_read_file(s->log, &s->said);
    return strstr(strstr(show_text(&s->said), "Paused the writes"), "Compared ") == NULL;
}

enum mishap { INTERRUPTED, KILLED, SENTINEL_DIES, SENTINEL_REFUSES, PAUSE_LAPSES, MISHAP_COUNT };

static void suffer(struct scene *s, struct server *sentinels, enum mishap mishap) {
    if (mishap == KILLED) {
        kill_import(s);
        return;
    }
    if (mishap == INTERRUPTED) {
        kill(s->import, SIGINT);
    } else if (mishap == SENTINEL_DIES) {
        kill(sentinels[1].pid, SIGKILL);
    } else if (mishap == SENTINEL_REFUSES) {
        expect(&sentinels[0].client, "+OK",
               "ACL SETUSER default -sentinel +sentinel|master +sentinel|set "
               "+sentinel|get-master-addr-by-name");
    } else {
        expect(&s->redis.client, "+OK", "CLIENT UNPAUSE");
        expect(&s->redis.client, "+OK", "SET count late");
    }
    kill(s->import, SIGCONT);
    if (mishap == PAUSE_LAPSES) {
        expect_end(s, DONE, "Switched after");
        expect(&s->client, "\"late\"", "GET count");
        return;
    }
    expect_end(s, FAILED, "takes writes again");
    expect_master(&sentinels[0], s->redis.port, "50000");
    if (mishap != SENTINEL_DIES) {
        expect_master(&sentinels[1], s->redis.port, "50000");
    }
    expect(&s->redis.client, "[\"master\"*", "ROLE");
}

START_TEST(a_mishap_in_the_pause_loses_nothing) {
    struct scene s;
    struct server sentinels[SENTINELS];
    start(&s, 1, "");
    start_sentinels(&s, sentinels, PATIENT);
    expect(&s.client, "+OK", UNGUARDED_USER);
    expect(&s.redis.client, "nil", "EVAL \"for i = 1, 5000 do redis.call('set', i, i) end\" 0");
    start_switch(&s, &sentinels[0], UNGUARDED);
    if (suspend_in_pause(&s)) {
        suffer(&s, sentinels, (enum mishap)_i);
        if (_i != PAUSE_LAPSES) {
            expect(&s.redis.client, "+OK", "SET still open");
        }
    } else {
        (void)printf("skipped: the pause was over before the test could disturb it\n");
    }
    kill_redis(&sentinels[0]);
    kill_redis(&sentinels[1]);
    finish(&s);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("cutover");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_loop_test(own, no_node_takes_other_writes_until_the_import_ends, 0, 2);
    tcase_add_test(own, database_0_of_the_standalone_port_is_reserved_and_not_the_sharded_one);
    tcase_add_test(own, writes_that_have_begun_before_the_import_are_stopped);
    tcase_add_loop_test(own, a_write_during_a_gap_is_found_and_kept, 0, 2);
    tcase_add_loop_test(own, without_a_reservation_all_keys_are_compared_at_the_end, 0, 2);
    tcase_add_test(own, users_are_named_or_copied_and_none_is_changed);
    tcase_add_test(own, a_copied_user_keeps_its_rights);
    tcase_add_test(own, options_that_do_not_go_together_are_explained);
    tcase_add_test(own, a_busy_source_is_paused_and_the_cluster_opened);
    tcase_add_test(own, all_sentinels_name_the_cluster_and_the_clients_are_closed);
    tcase_add_test(own, what_would_fail_is_found_before_the_pause);
    tcase_add_loop_test(own, a_mishap_in_the_pause_loses_nothing, 0, MISHAP_COUNT);
    return run_tests(suite);
}
