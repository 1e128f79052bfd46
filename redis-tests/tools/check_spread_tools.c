/* The tools and spread keys: status, the plan of a join, backup, restore and export. check_undo has
 * histories, and check_follow imports. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"
#include "redis-tests/lib/show.h"

#define SMALL "partitions 16\nrequest-timeout 20000\n"
#define EACH(count, call) "EVAL \"for i = 1, " #count " do redis.call(" call ") end\" 1 "

enum { DONE, FAILED, USAGE, PARTLY }; /* exit statuses */
enum { ARGS_BYTES = 4 * PROC_PATH };

struct site {
    struct cluster *cluster;
    int ports[CLUSTER_MAX_NODES]; /* standalone */
    struct client client;         /* at the first of them */
};

/* Where the tool runs, and what it has said last. */
struct desk {
    char folder[PROC_PATH];
    struct buf said;
};

static void start(struct site *site, size_t count) {
    *site = (struct site){0};
    site->cluster = cluster_start_standalone(count, SMALL, site->ports);
    client_open(&site->client, site->ports[0]);
}

static void finish(struct site *site) {
    client_close(&site->client);
    cluster_free(&site->cluster);
}

static struct desk make_desk(void) {
    struct desk desk = {0};
    proc_temp_dir(desk.folder);
    return desk;
}

static int run_tool(struct desk *desk, const char *args) {
    return proc_run(&desk->said, "cd %s && TMPDIR=. %s %s", desk->folder,
                    proc_built("src/redynamo-tools"), args);
}

/* The tool must end with `status`, and what it says must match `pattern`. */
__attribute__((format(printf, 4, 5))) static void
tool(struct desk *desk, int status, const char *pattern, const char *format, ...) {
    char args[ARGS_BYTES];
    va_list list;
    va_start(list, format);
    (void)vsnprintf(args, sizeof args, format, list);
    va_end(list);
    const int ended = run_tool(desk, args);
    ck_assert_msg(ended == status && show_matches(pattern, show_text(&desk->said)),
                  "%s: %d: %.1500s", args, ended, show_text(&desk->said));
}

static bool status_says(struct desk *desk, const struct site *site, const char *options,
                        const char *pattern) {
    char args[ARGS_BYTES];
    (void)snprintf(args, sizeof args, "status --from 127.0.0.1:%d %s", site->ports[0], options);
    (void)run_tool(desk, args);
    return show_matches(pattern, show_text(&desk->said));
}

static void await_rest(const struct site *site) {
    for (size_t i = 0; i < site->cluster->count; i++) {
        WAIT_FOR(node_info(&site->cluster->nodes[i], "spread_changing") == 0);
    }
}

/* On a busy machine a hold may be cancelled, and is then asked for again. */
static void change(struct site *site, const char *words) {
    expect_soon(&site->client, "+OK", "DYNCLUSTER %s", words);
    for (size_t i = 0; i < site->cluster->count; i++) { /* a node may not have heard of it yet */
        WAIT_FOR(node_info(&site->cluster->nodes[i], "spread_prefixes") ==
                     node_info(&site->cluster->nodes[0], "spread_prefixes") &&
                 node_info(&site->cluster->nodes[i], "spread_changing") == 0);
    }
    await_rest(site);
}

/* Five keys that stay, of which four are spread; and two that were deleted around the move. */
static void fill_and_spread(struct site *site) {
    static const struct exchange before[] = {
        {"MSET c:string old c:early gone c:late gone whole v", "+OK"},
        {"SET c:ttl v PXAT 4102444800000", "+OK"},
        {EACH(2500, "'RPUSH', KEYS[1], i") "c:large", "nil"},
        {"DEL c:early", ":1"}};
    static const struct exchange after[] = {
        {"SET c:string new", "+OK"}, {"DEL c:late", ":1"}, {"HSET c:hash f v", ":1"}};
    expect_soon(&site->client, "+OK", "SET whole v");
    PLAY(&site->client, before);
    change(site, "SPREAD c: FORCE");
    PLAY(&site->client, after);
}

static void expect_filled(struct site *site) {
    static const struct exchange table[] = {
        {"MGET c:string c:early c:late whole", "[\"new\", nil, nil, \"v\"]"},
        {"PEXPIRETIME c:ttl", ":4102444800000"},
        {"LLEN c:large", ":2500"},
        {"LINDEX c:large -1", "\"2500\""},
        {"HGET c:hash f", "\"v\""}};
    expect_soon(&site->client, ":5", "EXISTS c:string c:ttl c:large c:hash whole");
    PLAY(&site->client, table);
}

/* ---- status and plans ------------------------------------------------------------------------ */

/* The application is at another node than the one that status asks. */
START_TEST(status_tells_of_commands_that_spread_keys_break) {
    struct desk desk = make_desk();
    struct site site;
    struct client app;
    start(&site, 2);
    client_open(&app, site.ports[1]);
    expect_soon(&site.client, "+OK", "SET first v");
    change(&site, "SPREAD cache: bull:");
    expect_soon(&app, "+OK", "MSET cache:a 1 cache:b 2");
    WAIT_FOR(status_says(&desk, &site, "", "*All is well*"));
    expect(&app, "-CROSSSLOT *", "EVAL \"return 1\" 2 bull:wait bull:active");
    WAIT_FOR(status_says(&desk, &site, "",
                         "*the prefix \"bull:\" of database 0 of standalone-port is spread. "
                         "Bring the prefix back with DYNCLUSTER UNSPREAD*"));
    ck_assert(!show_matches("*All is well*", show_text(&desk.said)));
    change(&site, "UNSPREAD bull:");
    WAIT_FOR(status_says(&desk, &site, "", "*All is well*"));
    expect(&app, "-ERR Script attempted*", "EVAL \"return redis.call('get', 'cache:a')\" 1 first");
    WAIT_FOR(status_says(&desk, &site, "", "*because the prefix \"cache:\"*"));
    ck_assert_int_eq(client_info(&app, "spread_refusals"), 2);
    client_close(&app);
    finish(&site);
    buf_free(&desk.said);
}
END_TEST

START_TEST(status_gives_the_verdicts_of_all_nodes_and_lists_the_prefixes) {
    struct desk desk = make_desk();
    struct site site;
    struct client other;
    start(&site, 2);
    client_open(&other, site.ports[1]);
    expect_soon(&site.client, "+OK", "SET first v");
    expect_soon(&site.client, "+OK", "CONFIG SET spread-rehearsal 'c: q: idle: c:*'");
    expect_soon(&other, "*prefix=idle:*", "INFO rehearsal");
    expect(&site.client, "+OK", "SET c:1 v");
    expect(&other, "+OK", "MSET c:{a} v c:{b} v");
    expect(&other, "[]", "SINTER q:{a} q:{b}");
    WAIT_FOR(status_says(&desk, &site, "", "*Rehearsal of*"));
    ck_assert_msg(
        show_matches("*\"c:\" in database 0 of standalone-port: it can be spread. None of "
                     "2 commands would fail. 1 would no longer*\n"
                     "*\"q:\"*cannot be spread. 1 of 1 *SINTER on q:{a} and q:{b}.\n"
                     "*\"idle:\"*no command has used it yet.\n*A prefix is no pattern*",
                     show_text(&desk.said)),
        "%s", show_text(&desk.said));
    change(&site, "SPREAD c: \"a,=\\\"\\x00\" FORCE");
    WAIT_FOR(status_says(&desk, &site, "",
                         "*\n0 of standalone-port  whole  * 4 *Prefix \"c:\" of database 0 of "
                         "standalone-port is spread over all nodes.\n"
                         "Prefix \"a\\x2c\\x3d\\x22\\x00\" of*All is well*"));
    WAIT_FOR(
        status_says(&desk, &site, "--json",
                    "*\"standalone\"*\"spread\": [{\"prefix\": \"c:\", \"state\": \"spread\"*"
                    "\"rehearsal\": [*\"prefix\": \"q:\", \"commands\": 1, \"conflicts\": 1*"));
    client_close(&other);
    finish(&site);
    buf_free(&desk.said);
}
END_TEST

START_TEST(the_plan_of_a_join_says_which_keys_gain_no_room) {
    struct site site;
    start(&site, 1);
    expect_soon(&site.client, "+OK", "MSET c:1 v c:2 v queue v");
    expect_soon(&site.client, "*\"guess\", *may move*\"warning\", *no room to the 3 keys*SPREAD*",
                "DYNCLUSTER PLAN JOIN 3");
    change(&site, "SPREAD c: FORCE");
    expect_soon(&site.client, "*no room to the 1 key *", "DYNCLUSTER PLAN JOIN 3");
    expect(&site.client, ":1", "DEL queue");
    expect_soon(&site.client, "*\"guess\", *are guesses\"]", "DYNCLUSTER PLAN JOIN 3");
    finish(&site);
}
END_TEST

START_TEST(a_node_above_maxmemory_spreads_its_keys) {
    struct site site;
    start(&site, 1);
    expect_soon(&site.client, "+OK", "MSET c:1 a c:2 b");
    expect(&site.client, "+OK", "CONFIG SET maxmemory 1");
    expect_soon(&site.client, "-OOM *", "SET whole v");
    change(&site, "SPREAD c: FORCE");
    expect(&site.client, "[\"a\", \"b\"]", "MGET c:1 c:2");
    finish(&site);
}
END_TEST

static bool is_changing(const struct site *site, size_t index) {
    return node_info(&site->cluster->nodes[index], "spread_changing") == 1;
}

/* Nodes that have restarted during a hold cannot cancel it. False: they had done so before. */
static bool lose_the_third_node_during_a_hold(struct site *site) {
    struct node *nodes = site->cluster->nodes;
    struct raw asker;
    raw_open(&asker, site->ports[0]);
    node_pause(&nodes[2]);
    raw_command(&asker, "DYNCLUSTER SPREAD c: FORCE");
    WAIT_FOR((is_changing(site, 0) && is_changing(site, 1)) || !raw_is_quiet(&asker, 1));
    raw_close(&asker);
    for (size_t i = 0; i < 3; i++) {
        node_kill(&nodes[i]);
    }
    node_start(&nodes[0]);
    node_start(&nodes[1]);
    WAIT_FOR(!is_changing(site, 0) || node_info(&nodes[0], "spread_held_ms") > 3000);
    return is_changing(site, 0);
}

START_TEST(status_names_the_member_that_a_hold_waits_for_and_the_way_out) {
    struct desk desk = make_desk();
    struct site site;
    char id[9] = "";
    start(&site, 3);
    expect_soon(&site.client, "+OK", "SET c:1 v");
    client_close(&site.client);
    while (!lose_the_third_node_during_a_hold(&site)) {
        node_start(&site.cluster->nodes[2]);
        cluster_wait(site.cluster);
    }
    char pattern[ARGS_BYTES];
    (void)snprintf(pattern, sizeof pattern,
                   "*commands are held*127.0.0.1:%d holds up a change*DYNCLUSTER REMOVE *",
                   site.cluster->nodes[2].port);
    WAIT_FOR(status_says(&desk, &site, "", pattern));
    memcpy(id, strstr(show_text(&desk.said), "REMOVE ") + strlen("REMOVE "), sizeof id - 1);
    client_open(&site.client, site.ports[0]);
    expect_soon(&site.client, "+OK", "DYNCLUSTER REMOVE %s", id);
    expect_soon(&site.client, "\"v\"", "GET c:1");
    WAIT_FOR(!status_says(&desk, &site, "", "*holds up*"));
    finish(&site);
    buf_free(&desk.said);
}
END_TEST

/* ---- backups --------------------------------------------------------------------------------- */

static void kill_others(struct site *site) {
    for (size_t i = 1; i < site->cluster->count; i++) {
        node_kill(&site->cluster->nodes[i]);
    }
}

static void start_others(struct site *site) {
    for (size_t i = 1; i < site->cluster->count; i++) {
        node_start(&site->cluster->nodes[i]);
    }
    cluster_wait(site->cluster);
}

/* Without a majority no key can move. If the move was over before that, the next one is tried. */
static void halt_a_move(struct site *site) {
    for (unsigned round = 0;; round++) {
        expect_soon(&site->client, "+OK", "DYNCLUSTER %s",
                    round % 2 == 0 ? "SPREAD c: FORCE" : "UNSPREAD c:");
        kill_others(site);
        if (node_info(&site->cluster->nodes[0], "spread_changing") == 1 &&
            node_info(&site->cluster->nodes[0], "spread_keys_moved") < 100) {
            return;
        }
        start_others(site);
        await_rest(site);
    }
}

/* Whether the node's part of a cut would count. */
static void expect_cut(const struct site *site, const char *pattern) {
    struct client client;
    client_open(&client, site->ports[0]);
    expect(&client, "\"*", "DYNCLUSTER BACKUP FOLLOW");
    expect(&client, pattern, "DYNCLUSTER BACKUP CUT NOW");
    client_close(&client);
}

START_TEST(backup_during_a_move) {
    struct desk desk = make_desk();
    struct site site;
    start(&site, 3);
    expect_soon(&site.client, "nil", EACH(1000, "'SET', 'c:' .. i, i") "c:1");
    halt_a_move(&site);
    tool(&desk, FAILED, "*keys are moving*No backup was made.\n", "backup one --from 127.0.0.1:%d",
         site.ports[0]);
    tool(&desk, FAILED, "*keys are moving*No backup of the cluster was made.\n",
         "backup all --all --from 127.0.0.1:%d", site.ports[0]);
    expect_cut(&site, "[*, :0]");
    WAIT_FOR(status_says(&desk, &site, "", "*Prefix \"c:\" of * is being *keys have moved*"));
    start_others(&site);
    await_rest(&site);
    tool(&desk, DONE, "*names these backups*", "backup all --all --from 127.0.0.1:%d",
         site.ports[0]);
    kill_others(&site);
    expect_cut(&site, "[*, :1]");
    finish(&site);
    buf_free(&desk.said);
}
END_TEST

START_TEST(backups_from_both_sides_of_a_move_do_not_go_together) {
    struct desk desk = make_desk();
    struct site site;
    start(&site, 2);
    expect_soon(&site.client, "+OK", "MSET c:1 v whole v");
    tool(&desk, DONE, "*", "backup before --from 127.0.0.1:%d", site.ports[0]);
    change(&site, "SPREAD c: FORCE");
    tool(&desk, DONE, "*", "backup after --from 127.0.0.1:%d", site.ports[1]);
    expect(&site.client, ":2", "DEL c:1 whole");
    tool(&desk, FAILED, "*\"c:\" in database 0 of standalone-port were spread*between these*",
         "restore before after --prefix c --to 127.0.0.1:%d", site.ports[0]);
    tool(&desk, DONE, "*Restored 1 key.\n", "restore before after --only whole --to 127.0.0.1:%d",
         site.ports[0]);
    tool(&desk, DONE, "*Restored 1 key.\n", "restore before --only c:1 --to 127.0.0.1:%d",
         site.ports[0]);
    expect(&site.client, "[\"v\", \"v\"]", "MGET c:1 whole");
    finish(&site);
    buf_free(&desk.said);
}
END_TEST

/* ---- restores -------------------------------------------------------------------------------- */

static void restore_by_name(struct desk *desk, struct site *site) {
    struct client sharded;
    expect(&site->client, ":4", "DEL c:string c:ttl c:large c:hash");
    tool(desk, FAILED, "*no such key*", "restore b --prefix c: --to 127.0.0.1:%d",
         site->cluster->nodes[0].port);
    tool(desk, DONE, "*Restored 4 keys.\n", "restore b --prefix c: --to 127.0.0.1:%d",
         site->ports[0]);
    expect_filled(site);
    expect(&site->client, "[]", "KEYS *redynamo*");
    client_open(&sharded, site->cluster->nodes[0].port);
    expect(&sharded, "[]", "KEYS *");
    client_close(&sharded);
}

/* `words`: how the new cluster is spread; NULL: not at all. */
static void restore_to_new_cluster(struct desk *desk, const char *words) {
    struct site site;
    start(&site, 1);
    tool(desk, FAILED, "*first send DYNCLUSTER SPREAD \"c:\"*Nothing was restored.\n",
         "restore b --to 127.0.0.1:%d", site.ports[0]);
    if (words != NULL) {
        change(&site, words);
    }
    tool(desk, DONE, "*Restored 5 keys.\n", "restore b %s --to 127.0.0.1:%d",
         words != NULL ? "" : "--force", site.ports[0]);
    expect_filled(&site);
    tool(desk, DONE, "*as they should be: 4.\n", "restore b --merge --force --to 127.0.0.1:%d",
         site.ports[0]);
    finish(&site);
}

START_TEST(restore_of_spread_keys) {
    struct desk desk = make_desk();
    struct site site;
    start(&site, 4);
    fill_and_spread(&site);
    tool(&desk, DONE, "*", "backup b --all --from 127.0.0.1:%d", site.ports[0]);
    restore_by_name(&desk, &site);
    finish(&site);
    restore_to_new_cluster(&desk, "SPREAD c: FORCE");
    restore_to_new_cluster(&desk, "SPREAD '' FORCE");
    restore_to_new_cluster(&desk, NULL);
    buf_free(&desk.said);
}
END_TEST

/* A series knows the prefixes by its summary, or by its files. Both must say the same. */
START_TEST(incremental_backups_go_on_after_a_move) {
    struct desk desk = make_desk();
    struct site site;
    start(&site, 2);
    expect_soon(&site.client, "nil", EACH(600, "'SET', 'c:' .. i, i") "c:1");
    tool(&desk, DONE, "*", "backup b --all --from 127.0.0.1:%d", site.ports[0]);
    fill_and_spread(&site);
    for (int i = 0; i < 2; i++) { /* a series that has doubled is checked in full */
        tool(&desk, DONE, "*.incr*", "backup b --all --from 127.0.0.1:%d", site.ports[0]);
    }
    ck_assert_int_eq(proc_run(NULL, "cd %s && set -- b/*/.summary && rm $1", desk.folder), 0);
    expect(&site.client, "+OK", "SET c:1 later");
    tool(&desk, DONE, "*000004.incr*", "backup b --all --from 127.0.0.1:%d", site.ports[0]);
    finish(&site);
    start(&site, 1);
    change(&site, "SPREAD c: FORCE");
    tool(&desk, DONE, "*Restored 605 keys.\n", "restore b --to 127.0.0.1:%d", site.ports[0]);
    expect_filled(&site);
    expect(&site.client, "[\"later\", \"600\"]", "MGET c:1 c:600");
    finish(&site);
    buf_free(&desk.said);
}
END_TEST

START_TEST(a_restored_directory_has_its_prefixes) {
    struct desk desk = make_desk();
    struct site site;
    start(&site, 1);
    fill_and_spread(&site);
    tool(&desk, DONE, "*", "backup b --from 127.0.0.1:%d", site.ports[0]);
    change(&site, "UNSPREAD c:");
    expect(&site.client, "+OK", "FLUSHALL");
    client_close(&site.client);
    node_stop(&site.cluster->nodes[0]);
    tool(&desk, DONE, "*has been restored*", "restore b --replace --dir %s/data",
         site.cluster->nodes[0].dir);
    node_start(&site.cluster->nodes[0]);
    cluster_wait(site.cluster);
    client_open(&site.client, site.ports[0]);
    expect_filled(&site);
    expect(&site.client, "*prefix=c:,state=spread,*", "INFO databases");
    finish(&site);
    buf_free(&desk.said);
}
END_TEST

START_TEST(an_export_has_both_kinds_of_keys) {
    struct desk desk = make_desk();
    struct site site;
    start(&site, 1);
    fill_and_spread(&site);
    ck_assert_int_eq(proc_run(&desk.said, "cd %s && (%s export --from 127.0.0.1:%d >keys)",
                              desk.folder, proc_built("src/redynamo-tools"), site.ports[0]),
                     DONE);
    ck_assert(show_matches("*Exported 5 keys*", show_text(&desk.said)));
    expect(&site.client, "+OK", "FLUSHALL");
    expect(&site.client, ":0", "EXISTS c:string whole");
    ck_assert_int_eq(
        proc_run(NULL, "cd %s && redis-cli -p %d --pipe <keys", desk.folder, site.ports[0]), 0);
    expect_filled(&site);
    finish(&site);
    buf_free(&desk.said);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("spread_tools");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_test(own, status_tells_of_commands_that_spread_keys_break);
    tcase_add_test(own, status_gives_the_verdicts_of_all_nodes_and_lists_the_prefixes);
    tcase_add_test(own, the_plan_of_a_join_says_which_keys_gain_no_room);
    tcase_add_test(own, a_node_above_maxmemory_spreads_its_keys);
    tcase_add_test(own, status_names_the_member_that_a_hold_waits_for_and_the_way_out);
    tcase_add_test(own, backup_during_a_move);
    tcase_add_test(own, backups_from_both_sides_of_a_move_do_not_go_together);
    tcase_add_test(own, restore_of_spread_keys);
    tcase_add_test(own, incremental_backups_go_on_after_a_move);
    tcase_add_test(own, a_restored_directory_has_its_prefixes);
    tcase_add_test(own, an_export_has_both_kinds_of_keys);
    return run_tests(suite);
}
