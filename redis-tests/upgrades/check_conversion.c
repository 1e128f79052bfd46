/* The collections that an older release has stored are all there in this one, from data directories
 * and from backups. Those of release 0.2.0 have pages, and are converted. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/old_release.h"
#include "redis-tests/lib/run.h"

#define DIRECTIVES "cluster-secret hush\npartitions 16\n"
#define FAR_EXPIRY "4102444800"

/* A page has room for 16 elements, so these keys have three levels of them. */
enum { NODES = 4, BATCH = 100, BATCHES = 12, ELEMENTS = BATCH * BATCHES, REMOVED = 50 };

enum { FIRST_WITH_COLLECTIONS = 2, FIRST_WITH_DOCUMENTS = 5 }; /* releases */

static const char *const engines[] = {DIRECTIVES, DIRECTIVES "storage-engine sqlite\n"};

/* ---- the data -------------------------------------------------------------------------------- */

/* Sends a command with the numbers first..first+count-1, each `times` times. */
static void send_numbers(struct client *client, const char *command, int first, int count,
                         int times) {
    struct buf line = {0};
    for (int i = first * times; i < (first + count) * times; i++)
        ck_assert_int_eq(buf_printf(&line, " %d", i / times), RD_OK);
    expect(client, ":*", "%s%.*s", command, (int)buf_len(&line), buf_data(&line));
    buf_free(&line);
}

static void write_batches(const struct node *node, int first, int end) {
    struct client client;
    client_open(&client, node->port);
    for (int batch = first; batch < end; batch++) {
        send_numbers(&client, "HSET hash", batch * BATCH, BATCH, 2);
        send_numbers(&client, "SADD set", batch * BATCH, BATCH, 1);
        send_numbers(&client, "ZADD ranking", batch * BATCH, BATCH, 2);
        send_numbers(&client, "RPUSH list", batch * BATCH, BATCH, 1);
        expect(&client, "*", "XADD stream %d-1 batch %d", batch + 1, batch);
        expect(&client, ":*", "HINCRBY small count 1");
        expect(&client, ":*", "HINCRBY hash %d 1000", batch * BATCH + 1);
    }
    client_close(&client);
}

/* The first half, and a large set that is deleted and begun anew. */
static void write_beginning(const struct node *node) {
    struct client client;
    client_open(&client, node->port);
    for (int batch = 0; batch < BATCHES / 2; batch++)
        send_numbers(&client, "SADD set", ELEMENTS + batch * BATCH, BATCH, 1);
    expect(&client, ":1", "DEL set");
    write_batches(node, 0, BATCHES / 2);
    expect(&client, "+OK", "XGROUP CREATE stream workers 0");
    expect(&client, "*", "XREADGROUP GROUP workers ann COUNT 2 STREAMS stream >");
    expect(&client, ":1", "EXPIREAT ranking " FAR_EXPIRY);
    client_close(&client);
}

static void write_end(const struct node *node) {
    static const struct exchange documents[] = {{"JSON.SET doc $ '{\"a\":[1,2]}'", "+OK"},
                                                {"JSON.ARRAPPEND doc $.a 3", "[:3]"},
                                                {"BF.MADD filter ann bob", "[:1, :1]"}};
    struct client client;
    write_batches(node, BATCHES / 2, BATCHES);
    client_open(&client, node->port);
    send_numbers(&client, "SREM set", 300, REMOVED, 1);
    expect(&client, "\"0\"", "LPOP list");
    expect(&client, "\"400.5\"", "ZINCRBY ranking 0.5 400");
    if (old_release() >= FIRST_WITH_DOCUMENTS)
        PLAY(&client, documents);
    client_close(&client);
}

static void expect_all(const struct node *node) {
    static const struct exchange table[] = {
        {"HLEN hash", ":1200"},
        {"HMGET hash 1 601 1101 1199", "[\"1001\", \"1601\", \"2101\", \"1199\"]"},
        {"SCARD set", ":1150"},
        {"SMISMEMBER set 299 300 349 1199 1200 1700", "[:1, :0, :0, :1, :0, :0]"},
        {"ZRANGE ranking 399 400 WITHSCORES", "[\"399\", \"399\", \"400\", \"400.5\"]"},
        {"ZCARD ranking", ":1200"},
        {"EXPIRETIME ranking", ":" FAR_EXPIRY},
        {"LLEN list", ":1199"},
        {"LRANGE list 254 256", "[\"255\", \"256\", \"257\"]"},
        {"LINDEX list -1", "\"1199\""},
        {"XLEN stream", ":12"},
        {"XPENDING stream workers", "[:2, \"1-1\", \"2-1\", [[\"ann\", \"2\"]]]"},
        {"HGET small count", "\"12\""}};
    struct client client;
    client_open(&client, node->port);
    for (size_t i = 0; i < sizeof table / sizeof *table; i++)
        expect_soon(&client, table[i].reply, "%s", table[i].command);
    if (old_release() >= FIRST_WITH_DOCUMENTS) {
        expect_soon(&client, "\"[1,2,3]\"", "JSON.GET doc .a");
        expect_soon(&client, "[:1, :1, :0]", "BF.MEXISTS filter ann bob eve");
    }
    client_close(&client);
}

/* ---- upgrading ------------------------------------------------------------------------------- */

/* No page counts as a key, and a later start looks for none. */
static void expect_converted(struct cluster *c) {
    struct client client;
    for (size_t i = 0; i < c->count; i++)
        WAIT_FOR(node_info(&c->nodes[i], "conversions_pending") == 0);
    expect_all(&c->nodes[c->count - 1]);
    client_open(&client, c->nodes[0].port);
    expect_soon(&client, old_release() >= FIRST_WITH_DOCUMENTS ? ":8" : ":6", "DBSIZE");
    client_close(&client);
    node_stop(&c->nodes[0]);
    node_start(&c->nodes[0]);
    ck_assert_int_eq(node_info(&c->nodes[0], "conversions_pending"), 0);
}

/* Release 0.2.0 cuts a collection into pages only above this size. */
static void start_with_small_pages(struct cluster *c) {
    for (size_t i = 0; i < c->count && old_release() == FIRST_WITH_COLLECTIONS; i++)
        ck_assert_int_eq(proc_run(NULL, "echo max-inline-elements 256 >>'%s'", c->nodes[i].conf),
                         0);
    old_release_start(c);
    for (size_t i = 0; i < c->count; i++)
        ck_assert_int_eq(proc_run(NULL, "sed -i /max-inline-elements/d '%s'", c->nodes[i].conf), 0);
}

/* One node has missed the second half, for which others keep hints. All are killed. */
static void fill_folders(struct cluster *c) {
    long long hints = 0;
    start_with_small_pages(c);
    write_beginning(&c->nodes[0]);
    node_kill(&c->nodes[1]);
    cluster_wait(c);
    write_end(&c->nodes[2]);
    for (size_t i = 0; i < NODES; i++)
        hints += i != 1 ? node_info(&c->nodes[i], "hints_pending") : 0;
    ck_assert_int_gt(hints, 0);
    for (size_t i = 0; i < NODES; i++)
        if (i != 1)
            node_kill(&c->nodes[i]);
}

static struct cluster *leave_old_folders(int engine) {
    const char *name = engine == 0 ? "collections" : "collections-sqlite";
    return old_release_cluster(name, NODES, engines[engine], fill_folders);
}

START_TEST(folders_are_converted_in_the_background) {
    struct cluster *c = leave_old_folders(_i);
    cluster_upgrade(c);
    expect_converted(c);
    cluster_free(&c);
}
END_TEST

START_TEST(nodes_are_killed_during_the_conversion) {
    struct cluster *c = leave_old_folders(_i);
    struct raw waiting;
    cluster_upgrade(c);
    raw_open(&waiting, c->nodes[3].port);
    raw_command(&waiting, "HLEN hash");
    raw_command(&waiting, "ZCARD ranking");
    raw_expect(&waiting, ":1200");
    for (size_t i = 0; i < NODES; i++)
        node_kill(&c->nodes[i]);
    raw_close(&waiting);
    for (size_t i = 1; i < NODES; i++)
        node_launch(&c->nodes[i]);
    cluster_wait(c);
    expect_all(&c->nodes[1]);
    node_start(&c->nodes[0]);
    expect_converted(c);
    cluster_free(&c);
}
END_TEST

/* Makes the backups of three old nodes, in the folder of the first one. The old tools lie beside
 * the old server. */
static void fill_backups(struct cluster *c) {
    const int folder_len = (int)(strrchr(node_old_server(), '/') - node_old_server());
    start_with_small_pages(c);
    write_beginning(&c->nodes[0]);
    for (int round = 0; round < 2; round++) {
        if (round > 0)
            write_end(&c->nodes[1]);
        for (size_t i = 0; i < c->count; i++)
            ck_assert_int_eq(
                proc_run(NULL, "'%.*s/redynamo-tools' backup '%s/%zu' --from 127.0.0.1:%d",
                         folder_len, node_old_server(), c->nodes[0].dir, i, c->nodes[i].port),
                0);
    }
}

static struct cluster *leave_old_backups(int engine) {
    const char *name = engine == 0 ? "backups" : "backups-sqlite";
    return old_release_cluster(name, 3, engines[engine], fill_backups);
}

START_TEST(backups_become_folders) {
    struct cluster *c = leave_old_backups(_i);
    for (size_t i = 0; i < c->count; i++)
        ck_assert_int_eq(proc_run(NULL, "'%s' restore '%s/%zu' --dir '%s/data' --replace",
                                  proc_built("src/redynamo-tools"), c->nodes[0].dir, i,
                                  c->nodes[i].dir),
                         0);
    cluster_upgrade(c);
    expect_converted(c);
    cluster_free(&c);
}
END_TEST

START_TEST(backups_go_into_a_new_cluster) {
    struct cluster *old = leave_old_backups(_i);
    struct cluster *c = cluster_start(1, "replication-factor 1\nread-quorum 1\nwrite-quorum 1\n");
    ck_assert_int_eq(proc_run(NULL, "cd '%s' && '%s' restore 0 1 2 --to 127.0.0.1:%d",
                              old->nodes[0].dir, proc_built("src/redynamo-tools"),
                              c->nodes[0].port),
                     0);
    expect_all(&c->nodes[0]);
    cluster_free(&c);
    cluster_free(&old);
}
END_TEST

int main(void) {
    const int engine_count = sizeof engines / sizeof *engines;
    Suite *suite = suite_create("conversion");
    if (old_release() < FIRST_WITH_COLLECTIONS)
        return run_tests(suite);
    TCase *data = run_old_data_group(suite);
    tcase_add_loop_test(data, folders_are_converted_in_the_background, 0, engine_count);
    tcase_add_loop_test(data, backups_become_folders, 0, engine_count);
    tcase_add_loop_test(data, backups_go_into_a_new_cluster, 0, engine_count);
    if (old_release() == FIRST_WITH_COLLECTIONS)
        tcase_add_loop_test(data, nodes_are_killed_during_the_conversion, 0, engine_count);
    return run_tests(suite);
}
