/* Finding the culprit: HOTKEYS over a whole cluster, and the slow log. The texts of errors and the
 * counts of bytes are those of Redis 8.8. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"
#include "redis-tests/lib/show.h"

#define NODES 3
#define DECIMAL 10
#define SAMPLED_READS 400
#define READ_BYTES 25 /* of GET with a key of one byte that is absent, and its reply */

struct site {
    struct cluster *cluster;
    int ports[NODES]; /* standalone-port of each node */
    struct client at[NODES];
    size_t count;
};

static void start(struct site *site, size_t count, const char *directives) {
    site->count = count;
    site->cluster = cluster_start_standalone(count, directives, site->ports);
    for (size_t i = 0; i < count; i++)
        client_open(&site->at[i], site->ports[i]);
}

static void finish(struct site *site) {
    for (size_t i = 0; i < site->count; i++)
        client_close(&site->at[i]);
    cluster_free(&site->cluster);
}

/* The number behind `before` in a reply. */
static long long number_behind(const char *reply, const char *before) {
    const char *at = strstr(reply, before);
    ck_assert_msg(at != NULL, "no %s in %s", before, reply);
    return strtoll(at + strlen(before), NULL, DECIMAL);
}

/* ---- HOTKEYS --------------------------------------------------------------------------------- */

static const struct exchange one_session[] = {
    {"HOTKEYS GET", "nil"},
    {"HOTKEYS STOP", "nil"},
    {"HOTKEYS RESET", "+OK"},
    {"HOTKEYS START", "-ERR METRICS parameter is required"},
    {"HOTKEYS START METRICS 3 CPU NET x", "-ERR METRICS count must be > 0 and <= 2"},
    {"HOTKEYS START METRICS 2 CPU", "-ERR METRICS count does not match *"},
    {"HOTKEYS START METRICS 2 NET net", "-ERR METRICS NET defined more than once!"},
    {"HOTKEYS START METRICS 1 x", "-ERR METRICS no valid metrics passed. Supported: CPU|NET"},
    {"HOTKEYS START METRICS 1 CPU COUNT 65", "-ERR COUNT must be between 1 and 64"},
    {"HOTKEYS START METRICS 1 CPU COUNT", "-ERR syntax error"},
    {"HOTKEYS START METRICS 1 CPU DURATION 0", "-ERR DURATION must be between 1 and 1000000"},
    {"HOTKEYS START METRICS 1 CPU SAMPLE 0", "-ERR SAMPLE ratio must be positive"},
    {"HOTKEYS START METRICS 1 CPU SLOTS 1 5", "-ERR SLOTS parameter cannot be used in non-*"},
    {"HOTKEYS START METRICS 2 CPU NET COUNT 2", "+OK"},
    {"HOTKEYS START METRICS 1 NET", "-ERR hotkey tracking session already in progress"},
    {"HOTKEYS RESET", "-ERR hotkey tracking session in progress, stop tracking first"},
    {"SET a hello", "+OK"},
    {"MSET bb 1 cc 22222222", "+OK"},
    {"PING", "+PONG"},
    {"HOTKEYS STOP", "+OK"},
    {"HOTKEYS STOP", "nil"},
    {"GET a", "\"hello\""},
    {"HOTKEYS GET",
     "[[\"tracking-active\", :0, \"sample-ratio\", :1, \"selected-slots\", [[:0, :16383]], "
     "\"all-commands-all-slots-us\", :*, \"net-bytes-all-commands-all-slots\", :92, "
     "\"collection-start-time-unix-ms\", :1*, \"collection-duration-ms\", :*, "
     "\"total-cpu-time-user-ms\", :*, \"total-cpu-time-sys-ms\", :*, \"total-net-bytes\", :92, "
     "\"by-cpu-time-us\", [*], \"by-net-bytes\", [\"a\", :36, \"*\", :28]]]"},
    {"HOTKEYS START METRICS 1 NET", "+OK"},
    {"MULTI", "+OK"},
    {"INCR t", "+QUEUED"},
    {"EXEC", "[:1]"},
    {"HOTKEYS STOP", "+OK"},
    {"HOTKEYS GET", "*\"by-net-bytes\", [\"t\", :*]]]"},
    {"HOTKEYS RESET", "+OK"},
    {"HOTKEYS GET", "nil"},
};

START_TEST(one_node_answers_like_redis) {
    struct site site;
    start(&site, 1, "");
    PLAY(&site.at[0], one_session);
    expect(&site.at[0], "+OK", "HOTKEYS START METRICS 1 NET SAMPLE 4");
    for (size_t i = 0; i < SAMPLED_READS; i++)
        expect(&site.at[0], "nil", "GET s");
    const char *reply = ask(&site.at[0], "HOTKEYS GET");
    const long long all = number_behind(reply, "\"total-net-bytes\", :");
    const long long sampled = number_behind(reply, "[\"s\", :");
    ck_assert_int_eq(all, (long long)SAMPLED_READS * READ_BYTES);
    ck_assert(sampled > 0 && sampled < all / 2);
    finish(&site);
}
END_TEST

START_TEST(any_node_stands_for_all) {
    struct site site;
    start(&site, NODES, "");
    expect_soon(&site.at[0], "+OK", "SET warm up");
    expect(&site.at[0], "+OK", "HOTKEYS START METRICS 2 CPU NET");
    expect(&site.at[1], "-ERR *already in progress", "HOTKEYS START METRICS 1 NET");
    for (size_t i = 0; i < NODES; i++)
        expect(&site.at[i], "nil", "GET h");
    expect(&site.at[1], "+OK", "SET a hello");
    expect(&site.at[2], "+OK", "HOTKEYS STOP");
    for (size_t i = 0; i < NODES; i++) {
        expect(&site.at[i], "nil", "GET h");
        expect(&site.at[i], "*active\", :0, *\"by-net-bytes\", [\"h\", :75, \"a\", :36]]]",
               "HOTKEYS GET");
    }
    expect(&site.at[1], "+OK", "HOTKEYS RESET");
    expect(&site.at[0], "nil", "HOTKEYS GET");
    expect(&site.at[0], "+OK", "HOTKEYS START METRICS 1 CPU DURATION 1");
    expect_soon(&site.at[1], "[[\"tracking-active\", :0, *", "HOTKEYS GET");
    finish(&site);
}
END_TEST

START_TEST(a_node_that_is_down_or_has_restarted_is_counted_as_missing) {
    struct site site;
    start(&site, NODES, "");
    expect(&site.at[0], "+OK", "HOTKEYS START METRICS 1 NET");
    expect(&site.at[1], "nil", "GET h");
    node_kill(&site.cluster->nodes[2]);
    expect(&site.at[0], "*[\"h\", :25], \"missing-nodes\", :1]]", "HOTKEYS GET");
    node_start(&site.cluster->nodes[2]);
    cluster_wait(site.cluster);
    client_close(&site.at[2]);
    client_open(&site.at[2], site.ports[2]);
    expect(&site.at[2], "*[\"h\", :25], \"missing-nodes\", :1]]", "HOTKEYS GET");
    expect(&site.at[2], "+OK", "HOTKEYS STOP");
    expect(&site.at[1], "+OK", "HOTKEYS START METRICS 1 NET");
    expect(&site.at[2], "*\"by-net-bytes\", []]]", "HOTKEYS GET");
    finish(&site);
}
END_TEST

static const struct exchange some_slots[] = {
    {"HOTKEYS START METRICS 1 NET SLOTS 0 1", "-ERR SLOTS count must be between 1 and 16384"},
    {"HOTKEYS START METRICS 1 NET SLOTS 2 1", "-ERR not enough slot numbers provided"},
    {"HOTKEYS START METRICS 1 NET SLOTS 2 1 1", "-ERR duplicate slot number"},
    {"HOTKEYS START METRICS 1 NET SLOTS 1 16384", "-ERR Invalid or out of range slot"},
    {"HOTKEYS START METRICS 1 NET SLOTS 1 1 SLOTS 1 2", "-ERR SLOTS parameter already specified"},
    {"HOTKEYS START METRICS 1 NET SLOTS 4 15495 1 2 3", "+OK"}, /* that of "a" */
    {"GET a", "nil"},
    {"GET b", "nil"},
    {"HOTKEYS GET", "*\"selected-slots\", [[:1, :3], [:15495]], *"
                    "\"net-bytes-all-commands-selected-slots\", :25, "
                    "\"net-bytes-all-commands-all-slots\", :50, *[\"a\", :25]]]"},
};

START_TEST(at_the_sharded_port_it_is_about_one_node_and_its_slots) {
    struct cluster *cluster = cluster_start(2, "");
    struct client client;
    client_open(&client, cluster->nodes[0].port);
    PLAY(&client, some_slots);
    client_close(&client);
    client_open(&client, cluster->nodes[1].port);
    expect(&client, "nil", "HOTKEYS GET");
    client_close(&client);
    cluster_free(&cluster);
}
END_TEST

/* ---- the slow log ---------------------------------------------------------------------------- */

/* The time of the newest entry of a command, of the client with that name; -1: there is none. */
static long long logged_us(struct client *client, const char *command, const char *name) {
    enum { TIME = 2, WORDS, ADDRESS, NAME };
    const char *argv[] = {"SLOWLOG", "GET", "-1"};
    redisReply *log = client_call(client, 3, argv, NULL);
    long long us = -1;
    for (size_t i = 0; i < log->elements && us < 0; i++) {
        redisReply **entry = log->element[i]->element;
        if (strcmp(entry[WORDS]->element[0]->str, command) == 0 &&
            strcmp(entry[NAME]->str, name) == 0 &&
            strstr(entry[ADDRESS]->str, "127.0.0.1:") == entry[ADDRESS]->str)
            us = entry[TIME]->integer;
    }
    freeReplyObject(log);
    return us;
}

/* Each node sends it, so for two of them another one executes it. */
static void expect_blamed(struct site *site, const char *command, const char *arguments) {
    size_t elsewhere = 0;
    for (size_t sender = 0; sender < NODES; sender++) {
        char name[sizeof "EVAL-of-0"];
        (void)snprintf(name, sizeof name, "%.4s-of-%c", command, (char)('0' + sender));
        expect(&site->at[sender], "+OK", "CLIENT SETNAME %s", name);
        expect_soon(&site->at[sender], ":*", "%s %s", command, arguments);
        const long long own_us = logged_us(&site->at[sender], command, name);
        ck_assert_int_gt(own_us, 0);
        for (size_t i = 0; i < NODES; i++) {
            const long long owner_us = logged_us(&site->at[i], command, name);
            elsewhere += i != sender && owner_us > 0 && own_us >= owner_us;
        }
    }
    ck_assert_msg(elsewhere > 0, "no owner has logged %s with its client", command);
}

START_TEST(a_command_is_logged_with_its_time_at_its_client_and_at_its_owner) {
    struct site site;
    start(&site, NODES, "slowlog-log-slower-than 0\nslowlog-max-len 10000\n");
    expect_soon(&site.at[0], ":1", "EVAL \"%s\" 1 list",
                "redis.call('del', KEYS[1]) "
                "for i = 1, 3000 do redis.call('rpush', KEYS[1], i * 7919 % 3001) end return 1");
    expect_blamed(&site, "SORT", "list STORE sorted");
    expect_blamed(&site, "EVAL",
                  "\"for i = 1, 1e6 do end return redis.call('incr', KEYS[1])\" 1 n");
    finish(&site);
}
END_TEST

START_TEST(waiting_counts_only_as_latency) {
    enum { WAIT_US = 300000 };
    struct site site;
    start(&site, 1, "slowlog-log-slower-than 0\n");
    expect_soon(&site.at[0], "+OK", "SET k v");
    expect(&site.at[0], ":0", "WAIT 1 400");
    const long long latency_us =
        number_behind(ask(&site.at[0], "INFO latencystats"), "usec_wait:p50=");
    const long long executed_us =
        number_behind(ask(&site.at[0], "INFO commandstats"), "cmdstat_wait:calls=1,usec=");
    ck_assert_int_eq(logged_us(&site.at[0], "WAIT", ""), executed_us);
    ck_assert_int_ge(latency_us, WAIT_US);
    ck_assert_int_lt(executed_us, latency_us - latency_us / 4); /* the histogram is coarse */
    finish(&site);
}
END_TEST

/* The other replicas stand still, so the walk waits for them. */
START_TEST(a_walk_over_all_keys_does_not_count_its_waiting) {
    enum { WAIT_MS = 600 };
    const char *command = _i == 0 ? "KEYS" : "FLUSHDB";
    struct site site;
    start(&site, NODES, "slowlog-log-slower-than 0\nrequest-timeout 20000\n");
    expect_soon(&site.at[0], "+OK", "SET k v");
    struct raw walker;
    raw_open(&walker, site.ports[0]);
    for (size_t i = 1; i < NODES; i++)
        node_pause(&site.cluster->nodes[i]);
    raw_command(&walker, _i == 0 ? "KEYS *" : "FLUSHDB");
    proc_sleep_ms(WAIT_MS);
    for (size_t i = 1; i < NODES; i++)
        node_resume(&site.cluster->nodes[i]);
    (void)raw_reply(&walker);
    raw_close(&walker);
    const long long latency_us = number_behind(ask(&site.at[0], "INFO latencystats"),
                                               _i == 0 ? "usec_keys:p50=" : "usec_flushdb:p50=");
    const long long executed_us = logged_us(&site.at[0], command, "");
    ck_assert_int_gt(executed_us, 0);
    ck_assert_int_lt(executed_us, latency_us - latency_us / 4);
    finish(&site);
}
END_TEST

START_TEST(a_node_of_the_last_release_takes_part) {
    struct site site;
    start(&site, NODES, "");
    struct node *old = &site.cluster->nodes[2];
    node_install(old, node_last_server());
    cluster_wait(site.cluster);
    client_close(&site.at[2]);
    client_open(&site.at[2], site.ports[2]);
    expect(&site.at[0], "+OK", "HOTKEYS START METRICS 1 NET");
    for (size_t i = 0; i < NODES; i++)
        expect_soon(&site.at[i], ":*", "INCR n");
    expect(&site.at[1], "*[\"n\", :*]]]", "HOTKEYS GET");
    finish(&site);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("hotkeys");
    TCase *group = run_group(suite, NULL, NULL);
    tcase_add_test(group, one_node_answers_like_redis);
    tcase_add_test(group, any_node_stands_for_all);
    tcase_add_test(group, a_node_that_is_down_or_has_restarted_is_counted_as_missing);
    tcase_add_test(group, at_the_sharded_port_it_is_about_one_node_and_its_slots);
    tcase_add_test(group, a_command_is_logged_with_its_time_at_its_client_and_at_its_owner);
    tcase_add_test(group, waiting_counts_only_as_latency);
    tcase_add_loop_test(group, a_walk_over_all_keys_does_not_count_its_waiting, 0, 2);
    if (node_last_server() != NULL)
        tcase_add_test(group, a_node_of_the_last_release_takes_part);
    return run_tests(suite);
}
