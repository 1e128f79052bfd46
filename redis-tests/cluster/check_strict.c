/* Strict databases on real nodes: how they are made and shown, their commands, and the tools.
 * check_strict_faults.c has the faults. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"
#include "redis-tests/lib/show.h"

#define FEW "partitions 16\n"
#define STRICT FEW "strict-databases 1 2\n"
#define MANY_KEYS 300 /* more than an ordinary database takes in one step */

static void open_in(struct client *client, const struct node *node, int database) {
    client_open(client, node->port);
    expect(client, "+OK", "SELECT %d", database);
}

static void say(const struct node *node, int database, const char *command, const char *reply) {
    struct client client;
    open_in(&client, node, database);
    expect(&client, reply, "%s", command);
    client_close(&client);
}

/* Runs a program of this build; it must end with `status`, and have said `text`. */
__attribute__((format(printf, 4, 5))) static void
run(int status, const char *text, const char *program, const char *format, ...) {
    char args[4 * PROC_PATH];
    struct buf out = {0};
    va_list list;
    va_start(list, format);
    vsnprintf(args, sizeof args, format, list);
    va_end(list);
    const int ended = proc_run(&out, "%s %s", proc_built(program), args);
    ck_assert_msg(ended == status && strstr(show_text(&out), text) != NULL, "%s: %d: %.1500s", args,
                  ended, show_text(&out));
    buf_free(&out);
}
#define SERVER "src/redynamo-server"
#define TOOLS "src/redynamo-tools"

static void wait_for_votes(const struct cluster *c) {
    for (size_t i = 0; i < c->count; i++) {
        WAIT_FOR(node_info(&c->nodes[i], "cluster_born") == 1);
        WAIT_FOR(node_info(&c->nodes[i], "strict_without_vote_count") == 0);
    }
}

/* ---- making one ------------------------------------------------------------------------------ */

START_TEST(wrong_directives_are_refused) {
    static const struct exchange rows[] = {
        {"one", "must be standalone or numbers of databases, 0 to 16382, not 'one'"},
        {"1 16383", "not '16383'"},
        {"1 16", "must be below 'databases'"},
        {"0", "only with 'partitioner' database"}};
    struct cluster *c = cluster_make(1, FEW);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        run(1, rows[i].reply, SERVER, "%s --strict-databases %s --check-config", c->nodes[0].conf,
            rows[i].command);
    }
    node_start(&c->nodes[0]);
    say(&c->nodes[0], 1, "SET founds it", "+OK");
    node_stop(&c->nodes[0]);
    run(1, "names database 1, which is not strict", SERVER,
        "%s --strict-databases 1 --check-config", c->nodes[0].conf);
    cluster_free(&c);
}
END_TEST

START_TEST(a_used_database_becomes_strict) {
    static const struct exchange steps[] = {
        {"CONFIG GET strict-databases", "[\"strict-databases\", \"1 2\"]"},
        {"CONFIG SET strict-databases 3", "-ERR *immutable*"},
        {"CONFIG REWRITE", "+OK"},
        {"SET key 41", "+OK"},
        {"DYNCLUSTER STRICT 0", "-ERR *'partitioner database'*"},
        {"DYNCLUSTER STRICT 16", "-ERR DB index is out of range"},
        {"DYNCLUSTER STRICT x", "-ERR *"},
        {"DYNCLUSTER STRICT 1", "+OK"},
        {"DYNCLUSTER STRICT 3", "+OK"},
        {"INCR key", ":42"},
        {"DYNCLUSTER STRICT 3", "+OK"}};
    struct cluster *c = cluster_start(3, STRICT);
    struct client client;
    open_in(&client, &c->nodes[0], 3);
    PLAY(&client, steps);
    client_close(&client);
    cluster_upgrade(c); /* restarts all */
    wait_for_votes(c);
    for (size_t i = 0; i < c->count; i++) {
        say(&c->nodes[i], 0, "INFO dynamo", "*strict_databases:1,2,3\\r\\n*");
        say(&c->nodes[i], 3, "GET key", "\"42\"");
    }
    run(0, "\n3                     strict ", TOOLS, "status --from 127.0.0.1:%d",
        c->nodes[0].port);
    cluster_free(&c);
}
END_TEST

START_TEST(only_strict_databases_need_a_majority) {
    struct cluster *c =
        cluster_start(3, STRICT "read-quorum 1\nwrite-quorum 1\nrequest-timeout 300\n");
    struct client client;
    open_in(&client, &c->nodes[0], 1);
    expect_soon(&client, "+OK", "SET key 1");
    wait_for_votes(c);
    node_stop(&c->nodes[1]);
    node_stop(&c->nodes[2]);
    static const char *const refused[] = {"GET key",        "MGET key other", "EXISTS key other",
                                          "DYNGET key R 1", "WATCH key",      "DBSIZE",
                                          "KEYS *"};
    for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++) {
        expect(&client, "-NOQUORUM *", "%s", refused[i]);
    }
    expect_soon(&client, "-NOQUORUM *", "SET key 2");
    expect(&client, "+OK", "SELECT 3");
    expect_soon(&client, "+OK", "SET key 2");
    client_close(&client);
    cluster_free(&c);
}
END_TEST

START_TEST(a_majority_is_enough_whatever_quorum_is_asked_for) {
    static const struct exchange steps[] = {{"DYNGET key R 3", "[\"*\", [\"2\"]]"},
                                            {"DYNQUORUM R 3 W 3", "*"},
                                            {"GET key", "\"2\""},
                                            {"DBSIZE", ":1"},
                                            {"KEYS *", "[\"key\"]"},
                                            {"WATCH key", "+OK"},
                                            {"MULTI", "+OK"},
                                            {"INCR key", "+QUEUED"},
                                            {"EXEC", "[:3]"},
                                            {"FLUSHDB", "+OK"}};
    struct cluster *c = cluster_start(3, STRICT "read-quorum 3\nwrite-quorum 3\n");
    struct client client;
    open_in(&client, &c->nodes[0], 1);
    expect_soon(&client, "+OK", "SET key 1");
    wait_for_votes(c);
    node_stop(&c->nodes[2]);
    expect_soon(&client, "+OK", "SET key 2");
    PLAY(&client, steps);
    client_close(&client);
    cluster_free(&c);
}
END_TEST

/* ---- commands -------------------------------------------------------------------------------- */

static struct cluster *shared;

static void start_shared(void) {
    shared = cluster_start(3, STRICT "notify-keyspace-events Ex\nbusy-reply-threshold 5\n");
}

static void stop_shared(void) {
    cluster_free(&shared);
}

/* Sends `name`, with all of MANY_KEYS keys, each followed by `value` unless that is NULL. */
static void send_for_all(struct raw *raw, const char *name, const char *value) {
    struct buf line = {0};
    buf_printf(&line, "%s", name);
    for (int i = 0; i < MANY_KEYS; i++) {
        buf_printf(&line, " many%d %s", i, value != NULL ? value : "");
    }
    raw_command(raw, show_text(&line));
    buf_free(&line);
}

static void open_raw(struct raw *raw, const struct node *node) {
    raw_open(raw, node->port);
    raw_command(raw, "SELECT 1");
    raw_expect(raw, "+OK");
}

START_TEST(commands_on_many_keys_are_one_step) {
    struct raw writer, reader;
    char all[16];
    open_raw(&writer, &shared->nodes[0]);
    open_raw(&reader, &shared->nodes[1]);
    snprintf(all, sizeof all, ":%d", MANY_KEYS);
    for (int round = 0; round < 10; round++) {
        send_for_all(&writer, "MSET", "old");
        send_for_all(&writer, "MSET", "new");
        send_for_all(&writer, "DEL", NULL);
        for (int reply = 0; reply < 3; reply++) {
            send_for_all(&reader, "EXISTS", NULL);
            send_for_all(&reader, "MGET", NULL);
            const char *count = raw_reply(&reader);
            ck_assert_msg(strcmp(count, ":0") == 0 || strcmp(count, all) == 0, "%s", count);
            const char *values = raw_reply(&reader);
            ck_assert_int_eq((strstr(values, "old") != NULL) + (strstr(values, "new") != NULL) +
                                 (strstr(values, "nil") != NULL),
                             1);
            raw_expect(&writer, reply < 2 ? "+OK" : all);
        }
    }
    raw_close(&writer);
    raw_close(&reader);
}
END_TEST

static long long frames_sent(const struct cluster *c) {
    long long frames = 0;
    for (size_t i = 0; i < c->count; i++) {
        frames += node_info(&c->nodes[i], "frames_out");
    }
    return frames;
}

/* As redis-cli --memkeys sends them. A round trip for each would take two frames at least. */
START_TEST(pipelined_questions_about_keys_share_their_round_trips) {
    enum { QUESTIONS = 2000 };
    struct raw raw;
    struct buf pipeline = {0};
    for (int i = 0; i < QUESTIONS / 2; i++) {
        buf_printf(&pipeline, "MEMORY USAGE asked\r\nOBJECT ENCODING asked\r\n");
    }
    say(&shared->nodes[_i], 1, "SET asked 7", "+OK");
    open_raw(&raw, &shared->nodes[_i]);
    const long long before = frames_sent(shared);
    ck_assert(raw_send(&raw, buf_data(&pipeline), buf_len(&pipeline)));
    for (int i = 0; i < QUESTIONS / 2; i++) {
        raw_expect(&raw, ":*");
        raw_expect(&raw, "\"int\"");
    }
    ck_assert_int_lt(frames_sent(shared) - before, QUESTIONS);
    raw_close(&raw);
    buf_free(&pipeline);
}
END_TEST

START_TEST(commands_keep_their_replies) {
    static const struct exchange steps[] = {
        {"MSETNX a ohmytext", ":1"},
        {"MSETNX a 1", ":0"},
        {"MSETNX b mynewtext", ":1"},
        {"LCS a b", "\"mytext\""},
        {"RPUSH list 1 2", ":2"},
        {"MGET a list none", "[\"ohmytext\", nil, nil]"},
        {"TOUCH a a list none", ":3"},
        {"MSET w1 9 w2 8", "+OK"},
        {"SORT list BY w* GET # GET w*", "[\"2\", \"8\", \"1\", \"9\"]"},
        {"WAIT 2 0", ":2"},
        {"WAITAOF 1 2 0", "[:1, :2]"},
        {"COPY a c DB 2", ":1"},
        {"MOVE list 3", ":1"},
        {"EXISTS list", ":0"},
        {"SCRIPT LOAD \"return 1\"", "\"e0e1f9fabfc9d4800c877a703b823ac0578ff8db\""},
        {"EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 1 a", ":1"},
        {"FUNCTION LOAD \"#!lua name=l\\nredis.register_function('f', function(k) return "
         "redis.call('INCR', k[1]) end)\"",
         "\"l\""},
        {"FCALL f 1 n", ":1"},
        {"EVAL \"for i = 1, 1e7 do end return redis.call('INCR', 'n')\" 0", ":2"},
        {"DBSIZE", ":5"},
        {"KEYS n", "[\"n\"]"},
        {"FLUSHALL", "+OK"},
        {"RANDOMKEY", "nil"},
        {"SELECT 3", "+OK"},
        {"EXISTS list", ":0"},
        {"SELECT 2", "+OK"},
        {"EXISTS c", ":0"},
        {"SET c 1", "+OK"},
        {"FLUSHDB", "+OK"},
        {"EXISTS c", ":0"}};
    struct client client;
    open_in(&client, &shared->nodes[_i], 1);
    expect(&client, "+OK", "FUNCTION FLUSH");
    expect(&client, "+OK", "FLUSHDB");
    PLAY(&client, steps);
    client_close(&client);
}
END_TEST

START_TEST(a_write_with_a_context_is_a_compare_and_set) {
    struct client client;
    char context[256];
    open_in(&client, &shared->nodes[0], 1);
    snprintf(context, sizeof context, "%s", ask(&client, "DYNSET cart milk"));
    expect(&client, "-TOOMANYSIBLINGS a strict database keeps no siblings*", "DYNSET cart tea");
    expect(&client, "\"*\"", "DYNSET cart bread CONTEXT %s W 1", context);
    expect(&client, "-TOOMANYSIBLINGS *", "DYNDEL cart CONTEXT %s", context);
    expect(&client, "[\"*\", [\"bread\"]]", "DYNGET cart R 1");
    client_close(&client);
}
END_TEST

START_TEST(a_blocked_client_chooses_among_its_keys_in_one_step) {
    struct raw waiter;
    const struct node *other = &shared->nodes[1];
    open_raw(&waiter, &shared->nodes[0]);
    raw_command(&waiter, "BLPOP high low 0");
    WAIT_FOR(node_info(&shared->nodes[0], "blocked_clients") == 1);
    say(other, 1, "EVAL \"redis.call('RPUSH', 'low', 1) redis.call('RPUSH', 'high', 2)\" 0", "nil");
    raw_expect(&waiter, "[\"high\", \"2\"]");
    raw_command(&waiter, "BLMPOP 0 2 high low LEFT");
    raw_expect(&waiter, "[\"low\", [\"1\"]]");
    raw_command(&waiter, "BLPOP high low 0");
    WAIT_FOR(node_info(&shared->nodes[0], "blocked_clients") == 1);
    say(other, 1, "SET high string", "+OK");
    say(other, 1, "RPUSH low 3", ":1");
    raw_expect(&waiter, "[\"low\", \"3\"]");
    raw_close(&waiter);
}
END_TEST

START_TEST(a_key_that_a_command_finds_expired_is_announced) {
    struct raw listener;
    struct client client;
    open_raw(&listener, &shared->nodes[2]);
    raw_command(&listener, "SUBSCRIBE __keyevent@1__:expired");
    raw_reply(&listener);
    open_in(&client, &shared->nodes[0], 1);
    expect_soon(&client, "[*, :1]", "PUBSUB NUMSUB __keyevent@1__:expired");
    expect(&client, "+OK", "SET lease 1 PX 300");
    while (strcmp(ask(&client, "GET lease"), "nil") != 0) {
        proc_sleep_ms(1);
    }
    raw_expect(&listener, "[\"message\", *, \"lease\"]");
    raw_close(&listener);
    client_close(&client);
}
END_TEST

START_TEST(a_cached_key_is_invalidated) {
    struct raw cache;
    open_raw(&cache, &shared->nodes[2]);
    raw_command(&cache, "HELLO 3");
    raw_reply(&cache);
    raw_command(&cache, "CLIENT TRACKING ON");
    raw_expect(&cache, "+OK");
    raw_command(&cache, "MGET cached other");
    raw_expect(&cache, "[nil, nil]");
    say(&shared->nodes[0], 1, "SET cached 1", "+OK");
    raw_expect(&cache, ">[\"invalidate\", [\"cached\"]]");
    raw_close(&cache);
}
END_TEST

/* ---- outside the promise --------------------------------------------------------------------- */

#define OUTSIDE "is outside their promise"

START_TEST(backups_are_restored) {
    char folder[PROC_PATH];
    struct cluster *c = cluster_start(3, FEW);
    proc_temp_dir(folder);
    say(&c->nodes[0], 0, "DYNCLUSTER STRICT 1", "+OK");
    say(&c->nodes[0], 1, "SADD set a b", ":2");
    say(&c->nodes[0], 1, "INCRBY id 5", ":5");
    for (size_t i = 0; i < c->count; i++) {
        run(0, "checked", TOOLS, "backup %s/%zu --from 127.0.0.1:%d", folder, i, c->nodes[i].port);
    }
    say(&c->nodes[0], 1, "INCR id", ":6");
    run(0, OUTSIDE, TOOLS, "restore %s/? --to 127.0.0.1:%d --db 1 --only id --as was", folder,
        c->nodes[0].port);
    say(&c->nodes[0], 1, "MGET id was", "[\"6\", \"5\"]");
    cluster_stop(c);
    for (size_t i = 0; i < c->count; i++) {
        run(0, OUTSIDE, TOOLS, "restore %s/%zu --dir %s/data --replace", folder, i,
            c->nodes[i].dir);
    }
    run(0, "", TOOLS, "convert %s/data sqlite", c->nodes[1].dir);
    cluster_upgrade(c);
    wait_for_votes(c);
    say(&c->nodes[1], 0, "INFO dynamo", "*strict_databases:1\\r\\n*");
    say(&c->nodes[1], 1, "INCR id", ":6");
    cluster_free(&c);

    c = cluster_start(1, STRICT);
    run(0, "Restored 2 keys", TOOLS, "restore %s/? --to 127.0.0.1:%d", folder, c->nodes[0].port);
    say(&c->nodes[0], 1, "INCR id", ":6");
    say(&c->nodes[0], 1, "SCARD set", ":2");
    struct cluster *copy = cluster_start(3, STRICT);
    run(0, "", TOOLS, "import --from 127.0.0.1:%d --to 127.0.0.1:%d", c->nodes[0].port,
        copy->nodes[0].port);
    say(&copy->nodes[1], 1, "INCR id", ":7");
    cluster_free(&copy);
    cluster_free(&c);
}
END_TEST

START_TEST(force_and_adoption_say_what_they_risk) {
    struct cluster *c = cluster_start(3, STRICT "gossip-interval 100\nfailure-timeout 1000\n");
    struct client client;
    char ids[3][64];
    say(&c->nodes[0], 1, "INCR id", ":1");
    wait_for_votes(c);
    for (size_t i = 1; i < c->count; i++) {
        client_open(&client, c->nodes[i].port);
        snprintf(ids[i], sizeof ids[i], "%s", ask(&client, "CLUSTER MYID"));
        client_close(&client);
        node_stop(&c->nodes[i]);
    }
    open_in(&client, &c->nodes[0], 1);
    expect_soon(&client, "-*FORCE is outside the promise of strict databases*twice",
                "DYNCLUSTER REMOVE %s", ids[1]);
    for (size_t i = 1; i < c->count; i++) {
        expect_soon(&client, "+OK", "DYNCLUSTER REMOVE %s FORCE", ids[i]);
    }
    ck_assert_uint_eq(node_log_lines(&c->nodes[0], "FORCE is outside the promise"), 2);
    expect_soon(&client, "\"1\"", "GET id");
    run(0, "errors: 0", SERVER, "--adopt %s/data | redis-cli -p %d --pipe", c->nodes[1].dir,
        c->nodes[0].port);
    run(0, OUTSIDE, SERVER, "--adopt %s/data 2>&1 >/dev/null", c->nodes[1].dir);
    expect(&client, ":2", "INCR id");
    client_close(&client);
    cluster_free(&c);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("strict");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_test(own, wrong_directives_are_refused);
    tcase_add_test(own, a_used_database_becomes_strict);
    tcase_add_test(own, only_strict_databases_need_a_majority);
    tcase_add_test(own, a_majority_is_enough_whatever_quorum_is_asked_for);
    tcase_add_test(own, backups_are_restored);
    tcase_add_test(own, force_and_adoption_say_what_they_risk);
    TCase *commands = run_group(suite, start_shared, stop_shared);
    tcase_add_test(commands, commands_on_many_keys_are_one_step);
    tcase_add_loop_test(commands, pipelined_questions_about_keys_share_their_round_trips, 0, 2);
    tcase_add_loop_test(commands, commands_keep_their_replies, 0, 2);
    tcase_add_test(commands, a_write_with_a_context_is_a_compare_and_set);
    tcase_add_test(commands, a_blocked_client_chooses_among_its_keys_in_one_step);
    tcase_add_test(commands, a_key_that_a_command_finds_expired_is_announced);
    tcase_add_test(commands, a_cached_key_is_invalidated);
    return run_tests(suite);
}
