/* redynamo-tools import --to-db and export --db: several Redis servers share one cluster, and each
 * brings what its application relies on. REDIS_SERVER may name another Redis. */
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "redis-tests/lib/import_scene.h"
#include "redis-tests/lib/run.h"
#include "redis-tests/lib/show.h"

#define LIBRARY(name, result)                                                                      \
    "FUNCTION LOAD REPLACE \"#!lua name=" name "\\nredis.register_function('" name                 \
    "', function() return " result " end)\""
#define SCRIPT_1 "e0e1f9fabfc9d4800c877a703b823ac0578ff8db" /* return 1 */
#define SCRIPT_2 "7f923f79fe76194c868d7e1d0820de36700eb649" /* return 2 */

enum { SESSIONS, CACHE, QUEUES, SERVER_COUNT };
enum { NODES = 3, OPTIONS_BYTES = 256 };

/* The scenes share the cluster of the first. Their clients use a standalone port, and the database
 * whose number is the scene's index times `spacing`. */
struct team {
    struct scene scenes[SERVER_COUNT];
    size_t count, spacing;
    int ports[NODES];
};

static void start_team(struct team *team, size_t nodes, const char *const *redis_options) {
    struct cluster *cluster =
        cluster_start_standalone(nodes, "request-timeout 20000\n", team->ports);
    for (size_t i = 0; i < team->count; i++) {
        struct scene *s = &team->scenes[i];
        s->cluster = cluster;
        client_open(&s->client, team->ports[nodes - 1]);
        expect(&s->client, "+OK", "SELECT %zu", i * team->spacing);
        start_redis(&s->redis, redis_options == NULL ? "" : redis_options[i]);
    }
}

static void finish_team(struct team *team) {
    for (size_t i = 1; i < team->count; i++) {
        kill_redis(&team->scenes[i].redis);
        client_close(&team->scenes[i].client);
        buf_free(&team->scenes[i].said);
    }
    finish(&team->scenes[0]);
}

static void start_move(struct team *team, size_t index, const char *more) {
    char options[OPTIONS_BYTES];
    (void)snprintf(options, sizeof options, "--to 127.0.0.1:%d --to-db %zu %s", team->ports[0],
                   index * team->spacing, more);
    start_import_from(&team->scenes[index], team->scenes[index].redis.port, options);
}

static pid_t start_writer(struct scene *s) {
    char line[LINE_BYTES];
    (void)snprintf(line, sizeof line, "exec redis-cli -p %d -r -1 -i 0.005 incr count",
                   s->redis.port);
    const pid_t pid = start_shell(line, s->redis.dir, "/dev/null");
    expect_soon(&s->redis.client, ":1", "EXISTS count");
    return pid;
}

/* The paused Redis has nothing that the cluster lacks, and the application goes on there. */
static void expect_moved(struct team *team, size_t index, pid_t writer) {
    struct scene *s = &team->scenes[index];
    expect(&s->client, ask(&s->redis.client, "GET count"), "GET count");
    start_move(team, index, "--compare");
    expect_end(s, DONE, "Differences: 0.");
    expect(&s->client, ":*", "INCR count");
    kill(writer, SIGKILL);
    proc_wait(writer);
}

/* The steps of doc/from-redis/import.md. The queues are followed all the time. */
START_TEST(three_busy_servers_move_into_one_cluster) {
    static const char *const options[] = {"--notify-keyspace-events Ex",
                                          "--maxmemory 8mb --maxmemory-policy allkeys-lru",
                                          "--notify-keyspace-events Kl"};
    struct team team = {.count = SERVER_COUNT, .spacing = 1};
    struct scene *const s = team.scenes;
    pid_t writers[SERVER_COUNT];
    start_team(&team, NODES, options);
    for (size_t i = 0; i < SERVER_COUNT; i++) {
        expect(&s[i].redis.client, "+OK", "SET own:%zu 1", i);
        writers[i] = start_writer(&s[i]);
    }
    start_move(&team, QUEUES, "--follow --compare");
    wait_for_line(&s[QUEUES], "Differences: 0.");
    start_move(&team, SESSIONS, "--follow --switch");
    start_move(&team, CACHE, "--follow --switch");
    expect_end(&s[SESSIONS], DONE, "Point the application at the cluster now, and");
    expect_end(&s[CACHE], DONE, "with 1 added to its database numbers");
    expect_moved(&team, SESSIONS, writers[SESSIONS]);
    expect_moved(&team, CACHE, writers[CACHE]);
    expect(&s[QUEUES].client, "-READONLY*", "INCR count");
    expect(&s[CACHE].client, ":1", "EVAL \"return redis.call('incr', 'keyless')\" 0");

    expect(&s[CACHE].client, "*maxmemory:8388608*maxmemory_policy:allkeys-lru*", "INFO memory");
    expect(&s[SESSIONS].client, "*maxmemory_policy:noeviction*", "INFO memory");
    expect(&s[CACHE].client, "+OK", "CONFIG SET database-maxmemory \"1 1kb allkeys-lru\"");
    expect(&s[CACHE].client, ":*", "SETRANGE page 5000 x");
    expect_soon(&s[CACHE].client, ":0", "EXISTS page");

    expect(&s[QUEUES].redis.client, "+OK", "CLIENT PAUSE 600000 WRITE");
    wait_for_line(&s[QUEUES], "Safe to switch");
    stop_import(&s[QUEUES], DONE, "Imported 2 keys");
    expect_moved(&team, QUEUES, writers[QUEUES]);
    expect(&s[SESSIONS].client, ":1", "EXISTS own:0 own:1 own:2");
    expect(&s[QUEUES].client, ":1", "EXISTS own:2");
    expect(&s[QUEUES].client, "*\"lxKE\"*", "CONFIG GET notify-keyspace-events");
    finish_team(&team);
}
END_TEST

START_TEST(all_databases_of_a_source_are_shifted) {
    static const struct exchange writes[] = {
        {"MOVE moved 1", ":1"}, {"COPY kept copied DB 2", ":1"},
        {"SELECT 3", "+OK"},    {"SET flushed 1", "+OK"},
        {"FLUSHDB", "+OK"},     {"SET late 1", "+OK"}};
    static const struct exchange reads[] = {{"KEYS *", "[\"kept\"]"},   {"SELECT 5", "+OK"},
                                            {"KEYS *", "[\"moved\"]"},  {"SELECT 6", "+OK"},
                                            {"KEYS *", "[\"copied\"]"}, {"SELECT 7", "+OK"},
                                            {"KEYS *", "[\"late\"]"}};
    struct team team = {.count = 2, .spacing = 4};
    struct scene *const s = team.scenes;
    start_team(&team, 1, NULL);
    expect(&s[0].client, "+OK", "SET other 1");
    expect(&s[1].client, "+OK", "SET old 1");
    expect(&s[1].redis.client, "+OK", "MSET moved 1 kept 2");
    start_move(&team, 1, "--follow");
    expect_end(&s[1], FAILED, "database 4 of 127.0.0.1:");
    start_move(&team, 1, "--follow --flush");
    wait_for_line(&s[1], "In sync");
    PLAY(&s[1].redis.client, writes);
    wait_until_applied(&s[1]);
    PLAY(&s[1].client, reads);
    ck_assert_uint_eq(proc_count_lines(s[1].log, "Warning"), 0);
    expect(&s[1].redis.client, "+OK", "FLUSHALL");
    expect(&s[1].redis.client, "+OK", "SET last 1");
    wait_until_applied(&s[1]);

    start_import_from(&s[0], s[0].redis.port, "--follow --to-db 4");
    expect_end(&s[0], FAILED, "another import fills database 4");
    stop_import(&s[1], DONE, "Deleted 1 key in database 4");
    expect(&s[0].client, "[\"other\"]", "KEYS *");
    ck_assert_int_eq(proc_run(NULL, "%s export --from 127.0.0.1:%d --db 7 --rdb >%s/one.rdb",
                              proc_built("src/redynamo-tools"), team.ports[0], s[0].redis.dir),
                     DONE);
    start_import(&s[0], "one.rdb", "--to-db 9");
    expect_end(&s[0], DONE, "Imported 1 key");
    expect(&s[0].client, "+OK", "SELECT 9");
    expect(&s[0].client, "[\"last\"]", "KEYS *");
    start_import_from(&s[0], s[0].redis.port, "--follow --to-db 16");
    expect_end(&s[0], FAILED, "database 16 cannot be selected");
    finish_team(&team);
}
END_TEST

START_TEST(an_import_changes_only_its_own_libraries) {
    struct team team = {.count = 2, .spacing = 1};
    struct scene *const s = team.scenes;
    start_team(&team, 1, NULL);
    if (ask(&s[1].redis.client, LIBRARY("taken", "2"))[0] == '-') {
        (void)printf("skipped: functions need Redis 7.0 in REDIS_SERVER\n");
        finish_team(&team);
        return;
    }
    expect(&s[0].client, "\"taken\"", LIBRARY("taken", "1"));
    start_move(&team, 1, "--follow");
    expect_end(&s[1], FAILED, "has another library of functions called taken");
    expect(&s[1].redis.client, "\"taken\"", LIBRARY("taken", "1"));
    expect(&s[1].redis.client, "\"own\"", LIBRARY("own", "3"));
    start_move(&team, 1, "--follow --compare");
    wait_for_line(&s[1], "Differences: 0.");
    expect(&s[0].client, "\"later\"", LIBRARY("later", "4"));
    expect(&s[0].client, ":3", "FCALL own 1 key");
    redisReply *dump = redisCommand(s[1].redis.client.redis, "FUNCTION DUMP");
    expect(&s[1].redis.client, "+OK", "FUNCTION FLUSH");
    wait_until_applied(&s[1]);
    expect(&s[0].client, "-ERR Function not found*", "FCALL own 1 key");
    expect(&s[0].client, ":1", "FCALL taken 1 key");
    expect(&s[0].client, ":4", "FCALL later 1 key");
    freeReplyObject(
        redisCommand(s[1].redis.client.redis, "FUNCTION RESTORE %b FLUSH", dump->str, dump->len));
    freeReplyObject(dump);
    expect_soon(&s[0].client, ":3", "FCALL own 1 key");
    expect(&s[1].redis.client, "+OK", "FUNCTION DELETE own");
    expect_soon(&s[0].client, "-ERR Function not found*", "FCALL own 1 key");
    expect(&s[1].redis.client, "\"taken\"", LIBRARY("taken", "2"));
    expect_end(&s[1], FAILED, "--flush replaces it");
    expect(&s[0].client, ":1", "FCALL taken 1 key");
    finish_team(&team);
}
END_TEST

/* Its server has keys in database 0, a client in 2, and later keys in 3. */
START_TEST(a_user_is_confined_to_the_databases_of_its_server) {
    static const struct exchange table[] = {
        {"AUTH cache pw", "+OK"}, {"FLUSHALL", "-NOPERM*"}, {"GET page", "\"1\""},
        {"SELECT 0", "-NOPERM*"}, {"SELECT 5", "-NOPERM*"}, {"SELECT 6", "+OK"},
        {"SELECT 7", "+OK"},      {"GET late", "\"1\""},    {"FLUSHDB", "+OK"}};
    struct team team = {.count = 2, .spacing = 4};
    struct scene *const s = team.scenes;
    start_team(&team, 1, NULL);
    expect(&s[0].client, "+OK", "SET session 1");
    expect(&s[1].redis.client, "+OK", "ACL SETUSER cache on >pw ~* +@all -@admin");
    ask(&s[1].redis.client, "ACL SETUSER cache \"(+flushall)\""); /* from Redis 7.0 on */
    expect(&s[1].redis.client, "+OK", "SET page 1");
    expect(&s[1].redis.client, "+OK", "SELECT 2");
    start_move(&team, 1, "--follow --users");
    wait_for_line(&s[1], "Safe to switch");
    expect(&s[1].redis.client, "+OK", "SELECT 3");
    expect(&s[1].redis.client, "+OK", "SET late 1");
    wait_for_line(&s[1], "confined it to db=4,6,7.");
    stop_import(&s[1], DONE, "The user \"default\" is not confined");
    start_move(&team, 1, "--users --replace");
    expect_end(&s[1], DONE, "Imported 2 keys");
    PLAY(&s[1].client, table);
    expect(&s[0].client, ":1", "EXISTS session");
    finish_team(&team);
}
END_TEST

START_TEST(a_user_with_other_rules_stops_the_import) {
    static const char *const others[] = {"~session:* +@all db=1", "~job:* +@all",
                                         "~job:* +@all -del db=1", "~job:* +@all db=0"};
    struct team team = {.count = 2, .spacing = 1};
    struct scene *const s = team.scenes;
    start_team(&team, 1, NULL);
    expect(&s[1].redis.client, "+OK", "ACL SETUSER app on >pw ~job:* resetchannels +@all");
    expect(&s[1].redis.client, "+OK", "ACL SETUSER ann on >pw ~* +get");
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        expect(&s[0].client, "+OK", "ACL SETUSER app reset on >pw %s", others[i]);
        start_move(&team, 1, i == 0 ? "--follow --switch" : "--follow --switch --users");
        expect_end(&s[1], FAILED, "the user \"app\" would not have the rights that it had");
    }
    expect(&s[0].client, "[\"app\", \"default\"]", "ACL USERS");
    expect(&s[1].redis.client, "+OK", "SET job:1 mail");
    expect(&s[0].client, "+OK", "ACL SETUSER app \"(~job:* +@all db=1)\"");
    start_move(&team, 1, "--follow --switch --users");
    expect_end(&s[1], DONE, "Switched");
    finish_team(&team);
}
END_TEST

/* Redis 6.2 and 7.0 list these in other words. The first are those of setup's user. */
START_TEST(the_same_rules_are_no_other_rules) {
    static const char *const rules[] = {"~* &* +@all -@admin +role +client|list",
                                        "~* &* +@read +@write +@connection -@dangerous",
                                        "~a ~b &c +@string +@hash -append +config|get"};
    struct team team = {.count = 1};
    struct scene *const s = team.scenes;
    start_team(&team, 1, NULL);
    for (size_t i = 0; i < sizeof rules / sizeof rules[0]; i++) {
        expect(&s->redis.client, "+OK", "ACL SETUSER u%zu on >pw resetchannels %s", i, rules[i]);
        expect(&s->client, "+OK", "ACL SETUSER u%zu on >pw %s", i, rules[i]);
    }
    start_import_from(s, s->redis.port, "--users");
    expect_end(s, DONE, "Imported 0 keys");
    expect(&s->client, "+OK", "ACL SETUSER u0 +client|kill");
    start_import_from(s, s->redis.port, "--users");
    expect_end(s, FAILED, "the user \"u0\" has other rules");
    finish_team(&team);
}
END_TEST

START_TEST(the_advice_on_a_second_password_keeps_the_first) {
    struct team team = {.count = 1};
    struct scene *const s = team.scenes;
    start_team(&team, 1, NULL);
    expect(&s->redis.client, "+OK", "CONFIG SET requirepass second");
    start_move(&team, 0, "--users --from-pass second");
    expect_end(s, DONE, "A password would lock out the cluster's other clients");
    expect(&s->client, "+OK", "CONFIG SET requirepass first");
    start_move(&team, 0, "--users --from-pass second --pass first");
    expect_end(s, DONE, "ACL SETUSER default '>PASSWORD'");
    expect(&s->client, "+OK", "ACL SETUSER default >second");
    start_move(&team, 0, "--users --from-pass second --pass first");
    expect_end(s, DONE, "Imported 0 keys");
    ck_assert_uint_eq(proc_count_lines(s->log, "other passwords"), 0);
    finish_team(&team);
}
END_TEST

START_TEST(settings_and_scripts_are_brought_or_named) {
    static const char *const options[] = {"--maxmemory 8mb --maxmemory-policy volatile-lru"};
    struct team team = {.count = 1};
    struct scene *const s = team.scenes;
    struct server sentinel;
    char more[OPTIONS_BYTES];
    start_team(&team, 1, options);
    start_sentinel(s, &sentinel, "");
    const bool passes_scripts = strstr(ask(&s->redis.client, "INFO server"), "version:6.") != NULL;
    expect(&s->redis.client, ":1", "EVAL \"return 1\" 0");
    start_move(&team, 0, "--follow");
    wait_for_line(s, "In sync");
    expect(&s->redis.client, "\"" SCRIPT_2 "\"", "SCRIPT LOAD \"return 2\"");
    expect(&s->redis.client, "+OK", "SET after 1");
    wait_until_applied(s);
    expect(&s->client, passes_scripts ? "[:1, :1]" : "[:0, :0]",
           "SCRIPT EXISTS " SCRIPT_1 " " SCRIPT_2);
    ck_assert_uint_eq(proc_count_lines(s->log, "does not hand out its cached scripts (1)"),
                      !passes_scripts);
    ck_assert_uint_eq(proc_count_lines(s->log, "database-maxmemory \"0 8388608 volatile-lru\""), 1);
    kill(s->import, SIGKILL);
    proc_wait(s->import);

    (void)snprintf(more, sizeof more, "--follow --flush --switch --sentinel 127.0.0.1:%d",
                   sentinel.port);
    start_move(&team, 0, more);
    expect_end(s, DONE, "Switched after");
    expect(&s->client, "*\"mymaster main\"*", "CONFIG GET sentinel-master-names");
    expect(&s->client, "*maxmemory_policy:noeviction*", "INFO memory");
    kill_redis(&sentinel);
    finish_team(&team);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("import_databases");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_test(own, three_busy_servers_move_into_one_cluster);
    tcase_add_test(own, all_databases_of_a_source_are_shifted);
    tcase_add_test(own, an_import_changes_only_its_own_libraries);
    tcase_add_test(own, a_user_is_confined_to_the_databases_of_its_server);
    tcase_add_test(own, a_user_with_other_rules_stops_the_import);
    tcase_add_test(own, the_same_rules_are_no_other_rules);
    tcase_add_test(own, the_advice_on_a_second_password_keeps_the_first);
    tcase_add_test(own, settings_and_scripts_are_brought_or_named);
    return run_tests(suite);
}
