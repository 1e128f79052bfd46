/* A node with storage-engine sqlite, as its user sees it: through the sqlite3 shell while the node
 * runs, and through redynamo-tools. The examples of doc/reference/sqlite.md are run as they stand
 * there. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"
#include "redis-tests/lib/show.h"

#define ENGINE "storage-engine sqlite\n"

static struct cluster *cluster;
static struct client client;
static struct buf said;

static void start(const char *directives) {
    cluster = cluster_start(1, directives);
    client_open(&client, cluster->nodes[0].port);
}

static void finish(void) {
    client_close(&client);
    cluster_free(&cluster);
    buf_free(&said);
}

/* What the shell prints, without blanks at the ends of lines. Borrowed until the next call. */
static const char *shell(const char *options, const char *sql) {
    const char *dir = cluster->nodes[0].dir;
    char path[PROC_PATH + 16];
    snprintf(path, sizeof path, "%s/query.sql", dir);
    proc_write_file(path, sql);
    (void)proc_run(&said, "sqlite3 -readonly %s %s/data/data.db <%s 2>&1 | sed 's/ *$//'", options,
                   dir, path);
    return (const char *)buf_data(&said);
}

#define expect_rows(sql, rows)                                                                     \
    do {                                                                                           \
        const char *found = shell("", sql);                                                        \
        ck_assert_str_eq(found, rows);                                                             \
    } while (0)

/* ---- the page -------------------------------------------------------------------------------- */

static const char *behind(const char *line, const char *beginning) {
    return strncmp(line, beginning, strlen(beginning)) == 0 ? line + strlen(beginning) : NULL;
}

/* Sends the page's commands if `sends`, and compares the output of each query with the page's. */
static void follow_the_page(bool sends) {
    FILE *page = fopen(proc_source("doc/reference/sqlite.md"), "r");
    struct buf sql = {0};
    struct buf rows = {0};
    char line[1024];
    unsigned queries = 0;
    ck_assert_ptr_nonnull(page);
    while (fgets(line, sizeof line, page) != NULL) {
        const char *command = behind(line, "    $ redis-cli -p 7001 ");
        const char *query = behind(line, buf_len(&sql) == 0 ? "    sqlite> " : "       ...> ");
        if (command != NULL && sends) {
            ck_assert_int_eq(proc_run(&said, "redis-cli -e -p %d %.*s", cluster->nodes[0].port,
                                      (int)strcspn(command, "\n"), command),
                             0);
        } else if (query != NULL) {
            ck_assert_int_eq(buf_printf(&sql, "%s", query), RD_OK);
        } else if (buf_len(&sql) > 0 && line[0] == ' ') {
            ck_assert_int_eq(buf_printf(&rows, "%s", line + 4), RD_OK);
        } else if (buf_len(&sql) > 0) {
            ck_assert(buf_append(&sql, "", 1) == RD_OK && buf_append(&rows, "", 1) == RD_OK);
            const char *found = shell("-header -column", (const char *)buf_data(&sql));
            ck_assert_str_eq(found, (const char *)buf_data(&rows));
            buf_free(&sql);
            buf_free(&rows);
            queries++;
        }
    }
    fclose(page);
    ck_assert_uint_eq(queries, 10);
}

static int convert(const char *engine) {
    return proc_run(&said, "%s convert %s/data %s", proc_built("src/redynamo-tools"),
                    cluster->nodes[0].dir, engine);
}

static void expect_said(const char *text) {
    ck_assert_msg(strstr((const char *)buf_data(&said), text) != NULL, "%s", show_text(&said));
}

static void restart_as(const char *engine) {
    client_close(&client);
    node_stop(&cluster->nodes[0]);
    ck_assert_msg(convert(engine) == 0, "%s", show_text(&said));
    expect_said("now has the engine");
    node_start(&cluster->nodes[0]);
    cluster_wait(cluster);
    client_open(&client, cluster->nodes[0].port);
    ck_assert_ptr_nonnull(strstr(ask(&client, "INFO persistence"), engine));
}

/* They are the same after the data has been through the other engine. */
START_TEST(the_queries_of_the_manual) {
    char id[64];
    start(ENGINE);
    follow_the_page(true);
    snprintf(id, sizeof id, "%s", ask(&client, "CLUSTER MYID"));
    restart_as("blocks");
    ck_assert_uint_eq(node_log_lines(&cluster->nodes[0], "has the engine blocks and keeps it"), 1);
    expect(&client, "[\"*\", [\"bread\", \"milk\"]]", "DYNGET cart:ann");
    restart_as("sqlite");
    follow_the_page(false);
    expect(&client, id, "CLUSTER MYID");
    finish();
}
END_TEST

/* ---- the views follow the keys --------------------------------------------------------------- */

#define PARTS "SELECT (SELECT count(*) FROM element_rows) + (SELECT count(*) FROM sibling_rows)"

START_TEST(bytes_stay_as_they_are) {
    start(ENGINE);
    expect(&client, "+OK", "SET \"k\\x00\\xff\" \"\\x00\\x01\\xfe\"");
    expect(&client, "+OK", "SET \"\" \"\"");
    expect(&client, "+OK", "SET text \"gr\\xc3\\xbcn\\n\"");
    expect(&client, "+OK", "SET number 007");
    expect(&client, ":200000", "SETRANGE large 199999 x");
    expect_rows(
        "SELECT quote(key), typeof(value), hex(value) FROM keys WHERE key <> 'large'"
        " ORDER BY id",
        "X'6B00FF'|blob|0001FE\n''|text|\n'text'|text|6772C3BC6E0A\n'number'|text|303037\n");
    expect_rows("SELECT length(value), length(replication) < 100 FROM keys WHERE key = 'large'",
                "200000|1\n");
    expect(&client, "\"1-1\"", "XADD s 1-1 \"a\\\"\\n\" \"\\xff\\xc3\\xbc\"");
    expect(&client, "+OK", "XGROUP CREATE s group 0");
    expect_rows("SELECT element, value, json_valid(value) FROM elements",
                "1-1|{\"a\\\"\\u000a\":\"\\\\xff\xc3\xbc\"}|1\n");
    finish();
}
END_TEST

/* No node has run on the directory, so the pages of release 0.2.0 are still there. */
START_TEST(elements_in_pages_are_shown) {
    cluster = cluster_make(1, ENGINE);
    ck_assert_int_eq(proc_run(NULL,
                              "cd '%s' && tar -xJf '%s' backup && "
                              "'%s' restore backup --dir data --storage-engine sqlite",
                              cluster->nodes[0].dir,
                              proc_source("redis-tests/fixtures/6fab61a5.tar.xz"),
                              proc_built("src/redynamo-tools")),
                     0);
    expect_rows("SELECT key, count(*) FROM elements WHERE key LIKE 'large-%' GROUP BY 1",
                "large-hash|599\nlarge-list|600\nlarge-set|600\nlarge-zset|600\n");
    expect_rows("SELECT value FROM elements WHERE key = 'large-list' AND element = 499", "500\n");
    expect_rows("SELECT element, value FROM elements WHERE key = 'hash' ORDER BY 1", "a|7\nb|2\n");
    cluster_free(&cluster);
    buf_free(&said);
}
END_TEST

START_TEST(elements_of_small_collections_are_shown) {
    start(ENGINE);
    expect(&client, ":5", "HSET h a 1 b 2 c 3 d 4 e 5");
    expect(&client, ":1", "HDEL h d");
    expect(&client, ":3", "SADD s x y z");
    expect_rows("SELECT key, element, value FROM elements ORDER BY 1, 2",
                "h|a|1\nh|b|2\nh|c|3\nh|e|5\ns|x|\ns|y|\ns|z|\n");
    expect(&client, ":2", "RPUSH l b c");
    expect(&client, ":3", "LPUSH l a");
    expect(&client, ":4", "RPUSH l d");
    expect_rows("SELECT element, value FROM elements WHERE key = 'l'", "0|a\n1|b\n2|c\n3|d\n");
    expect(&client, ":3", "DEL h s l");
    expect(&client, ":1", "HSET h f 6");
    expect_rows("SELECT key FROM keys; SELECT element FROM elements", "h\nf\n");
    finish();
}
END_TEST

#define EACH(call) "EVAL \"for i = 1, 3000 do redis.call(" call ") end\" 0"

START_TEST(elements_in_nodes_are_shown) {
    start(ENGINE "request-timeout 20000\n");
    expect(&client, "nil", EACH("'HSET', 'h', 'f' .. i, i"));
    expect(&client, "nil", EACH("'ZADD', 'z', i, 'm' .. i"));
    expect(&client, "nil", EACH("'RPUSH', 'l', i .. ('x'):rep(100)"));
    expect(&client, "nil", EACH("'XADD', 's', i, 'n', i"));
    expect(&client, "+OK", "XGROUP CREATE s g 0");
    expect(&client, ":12", "HINCRBY h f7 5");
    expect(&client, "[:1]", "HPEXPIREAT h 4070908800000 FIELDS 1 f8");
    expect(&client, "+OK", "LTRIM l 2000 -1");
    expect_rows("SELECT key, count(*) FROM elements GROUP BY 1",
                "h|3000\nl|1000\ns|3000\nz|3000\n");
    expect_rows("SELECT key, substr(value, 1, 10) FROM elements WHERE element IN ('f7', 'm9', 0, "
                "'5-0') ORDER BY 1",
                "h|12\nl|2001xxxxxx\ns|{\"n\":\"5\"}\nz|9.0\n");
    expect_rows("SELECT key, element FROM expiring; SELECT count(*) FROM conflicts; SELECT "
                "sum(siblings) FROM keys",
                "h|f8\n0\n0\n");
    expect(&client, ":4", "DEL h z l s");
    expect(&client, ":1", "HSET h f 6");
    expect_rows("SELECT element FROM elements", "f\n");
    WAIT_FOR(strcmp(shell("", PARTS
                          " + (SELECT count(*) FROM branch_rows) + (SELECT count(*) FROM nodes)"),
                    "1\n") == 0);
    finish();
}
END_TEST

START_TEST(changes_leave_nothing_behind) {
    start(ENGINE);
    expect(&client, ":3", "HSET h a 1 b 2 c 3");
    expect(&client, ":1", "HDEL h b");
    expect(&client, ":1", "HSET h c 4 d 5");
    expect(&client, ":11", "HINCRBY h a 10");
    expect_rows("SELECT element, value FROM elements ORDER BY 1", "a|11\nc|4\nd|5\n");
    expect(&client, "+OK", "SET h string");
    expect_rows("SELECT type, value FROM keys; " PARTS, "string|string\n0\n");
    expect(&client, "\"*\"", "DYNSET h beside");
    expect_rows("SELECT value, sibling FROM conflicts", "beside|string\n");
    expect(&client, "+OK", "SET h alone");
    expect_rows("SELECT siblings FROM keys; " PARTS, "0\n0\n");
    expect(&client, ":2", "RPUSH l b c");
    expect(&client, ":3", "LPUSH l a");
    expect(&client, "\"c\"", "RPOP l");
    expect_rows("SELECT element, value FROM elements", "0|a\n1|b\n");
    expect(&client, ":2", "DEL l h");
    expect_rows("SELECT count(*) FROM keys; " PARTS, "0\n0\n");
    expect(&client, ":5", "INCRBY n 5");
    expect(&client, ":3", "DECRBY n 2");
    expect_rows("SELECT type, value, siblings FROM keys", "string|3|0\n");
    finish();
}
END_TEST

/* Nothing is written when a key expires: the views look at the clock. */
START_TEST(what_has_expired_is_not_shown) {
    start(ENGINE);
    expect(&client, ":2", "HSET h stays 1 goes 2");
    expect(&client, ":1", "SADD s member");
    expect(&client, "+OK", "SET k v PX 200");
    expect(&client, ":1", "PEXPIRE s 200");
    expect(&client, "[:1]", "HPEXPIRE h 200 FIELDS 1 goes");
    WAIT_FOR(strcmp(ask(&client, "HEXISTS h goes"), ":0") == 0);
    proc_sleep_ms(2); /* SQLite rounds its clock */
    expect_rows("SELECT key FROM keys; SELECT element FROM elements; SELECT * FROM expiring",
                "h\nstays\n");
    finish();
}
END_TEST

/* Two nodes write one field and increment two counters, each without knowing of the other. */
START_TEST(both_sides_of_a_partition_are_shown) {
    cluster =
        cluster_start(2, ENGINE "read-quorum 1\nwrite-quorum 1\nanti-entropy-interval 1000\n");
    client_open(&client, cluster->nodes[0].port);
    expect(&client, ":1", "HSET h same 0");
    for (int side = 0; side < 2; side++) {
        client_close(&client);
        node_stop(&cluster->nodes[1 - side]);
        if (side == 1) {
            node_start(&cluster->nodes[1]);
        }
        client_open(&client, cluster->nodes[side].port);
        WAIT_FOR(ask(&client, "HSET h same 0 field side%d", side)[0] == ':');
        expect(&client, ":*", "INCRBY n %d", 10 + side);
        expect(&client, ":*", "HINCRBY h count %d", 20 + side);
    }
    node_start(&cluster->nodes[0]);
    WAIT_FOR(strcmp(shell("", "SELECT key, element, value, sibling FROM conflicts"),
                    "h|field|side1|side0\n") == 0);
    WAIT_FOR(strcmp(shell("", "SELECT key, value, siblings FROM keys ORDER BY key"),
                    "h||1\nn|21|0\n") == 0);
    expect_rows("SELECT value FROM elements WHERE element = 'count'", "41\n");
    expect(&client, ":1", "EXPIREAT n 4102444800");
    WAIT_FOR(strcmp(shell("", "SELECT value, expires FROM keys WHERE key = 'n'"),
                    "21|2100-01-01 00:00:00.000\n") == 0);
    finish();
}
END_TEST

/* ---- beside the node ------------------------------------------------------------------------- */

START_TEST(a_copy_of_a_running_node_is_a_backup) {
    start(ENGINE);
    struct node *node = &cluster->nodes[0];
    expect(&client, ":2", "RPUSH list a b");
    int status = proc_run(&said,
                          "cd %s && mkdir copy && "
                          "sqlite3 -readonly data/data.db \"VACUUM INTO 'copy/data.db'\"",
                          node->dir);
    ck_assert_msg(status == 0, "%s", show_text(&said));
    expect(&client, "+OK", "SET later v");
    client_close(&client);
    node_kill(node);
    status = proc_run(&said, "cd %s && rm -r data && mv copy data && %s --check-store data",
                      node->dir, proc_built("src/redynamo-server"));
    ck_assert_msg(status == 0, "%s", show_text(&said));
    node_start(node);
    cluster_wait(cluster);
    client_open(&client, node->port);
    expect(&client, "[\"a\", \"b\"]", "LRANGE list 0 -1");
    expect(&client, ":1", "DBSIZE");
    finish();
}
END_TEST

START_TEST(the_tool_says_what_is_wrong) {
    start("");
    ck_assert_int_eq(convert("sqlite"), 1);
    expect_said("in use by another process");
    ck_assert_int_eq(convert("lmdb"), 2);
    expect_said("must be blocks or sqlite");
    ck_assert_int_eq(convert(""), 2);
    expect_said("usage: redynamo-tools convert DIR");
    const char *tools = proc_built("src/redynamo-tools");
    ck_assert_int_eq(proc_run(&said, "%s convert %s sqlite", tools, cluster->nodes[0].dir), 1);
    expect_said("is no data directory");
    ck_assert_int_eq(proc_run(&said, "%s nonsense", tools), 2);
    expect_said("there is no command 'nonsense'");
    node_stop(&cluster->nodes[0]);
    ck_assert_int_eq(convert("blocks"), 0);
    expect_said("already has the engine blocks");
    finish();
}
END_TEST

/* With the oldest release that is installed anywhere. */
START_TEST(an_old_release_leaves_it_alone) {
    start(ENGINE);
    struct node *node = &cluster->nodes[0];
    expect(&client, "+OK", "SET k v");
    node_stop(node);
    node_configure(node, cluster, "");
    int status = proc_run(&said,
                          "cd %s && cp data/data.db before && ! %s %s && cmp before data/data.db &&"
                          " test \"$(ls data | xargs)\" = 'data.db data.reserve redynamo.lock'",
                          node->dir, node_old_server(), node->conf);
    ck_assert_msg(status == 0, "%s", show_text(&said));
    expect_said("has format 115, this version knows only 6 to 8");
    finish();
}
END_TEST

int main(void) {
    Suite *suite = suite_create("sqlite");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_test(own, the_queries_of_the_manual);
    tcase_add_test(own, bytes_stay_as_they_are);
    tcase_add_test(own, elements_in_pages_are_shown);
    tcase_add_test(own, elements_of_small_collections_are_shown);
    tcase_add_test(own, elements_in_nodes_are_shown);
    tcase_add_test(own, changes_leave_nothing_behind);
    tcase_add_test(own, what_has_expired_is_not_shown);
    tcase_add_test(own, both_sides_of_a_partition_are_shown);
    tcase_add_test(own, a_copy_of_a_running_node_is_a_backup);
    tcase_add_test(own, the_tool_says_what_is_wrong);
    if (node_old_release() == 1) {
        tcase_add_test(run_old_data_group(suite), an_old_release_leaves_it_alone);
    }
    return run_tests(suite);
}
