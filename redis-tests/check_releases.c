/* Clusters whose nodes are of two releases: this one, and the one in $RD_OLD_SERVER, which
 * `scripts/test --long` builds from the repository's history (scripts/release). */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/load.h"
#include "redis-tests/lib/run.h"

#define NODES 3
#define WRITES 200
#define ALONE "replication-factor 1\nread-quorum 1\nwrite-quorum 1\nrequest-timeout 20000\n"

/* Nobody has turned anybody away, or said what the other could not read. */
static void expect_understanding(const struct cluster *c) {
    static const char *const counters[] = {"links_refused", "links_dropped", "frames_refused"};
    for (size_t i = 0; i < c->count; i++) {
        for (size_t k = 0; k < sizeof counters / sizeof *counters; k++) {
            ck_assert_msg(node_info(&c->nodes[i], counters[k]) == 0, "node %zu: %s is %lld", i + 1,
                          counters[k], node_info(&c->nodes[i], counters[k]));
        }
    }
}

/* One node of them is of the other release from the first moment on. */
START_TEST(they_form_a_cluster) {
    struct cluster *c = cluster_make(NODES, "cluster-secret hush\nwrite-quorum 3\n");
    for (int i = 0; i < NODES; i++) {
        c->nodes[i].program = (i == 0) == (_i == 0) ? node_old_server() : NULL;
        node_launch(&c->nodes[i]);
    }
    cluster_wait(c);
    for (int i = 0; i < NODES; i++) {
        struct client writer, reader;
        client_open(&writer, c->nodes[i].port);
        client_open(&reader, c->nodes[(i + 1) % NODES].port);
        expect(&writer, "+OK", "SET key%d there", i);
        expect(&writer, ":1", "INCR count%d", i);
        expect(&reader, ":2", "INCR count%d", i);
        expect(&reader, "\"there\"", "GET key%d", i);
        client_close(&writer);
        client_close(&reader);
    }
    expect_understanding(c);
    cluster_free(&c);
}
END_TEST

/* One of each kind of write, through a node of either release. */
static void write_each_kind(const struct node *node, int step) {
    struct client client;
    client_open(&client, node->port);
    expect(&client, "*", "INCR count");
    expect(&client, "+OK", "SET token%d secret EXAT 4102444800", step);
    expect(&client, "*", "DYNSET cart%d apples", step);
    expect(&client, "*", "DYNSET cart%d pears", step);
    expect(&client, "+OK", "MULTI");
    expect(&client, "+QUEUED", "SET {pair%d}a one", step);
    expect(&client, "+QUEUED", "APPEND {pair%d}b two", step);
    expect(&client, "[+OK, :3]", "EXEC");
    expect(&client, "+OK", "SET gone%d soon", step);
    expect(&client, ":1", "DEL gone%d", step);
    client_close(&client);
}

/* All replicas of the key have the same, as far as they can tell. */
static bool replicas_agree(struct client *client, const char *key) {
    static const char name[] = "\"digest\", ";
    const char *first = strstr(ask(client, "DYNREPLICAS %s", key), name), *next = first;
    ck_assert_ptr_nonnull(first);
    size_t len = sizeof name - 1 + strcspn(first + sizeof name - 1, ",]");
    while (next != NULL && strncmp(first, next, len) == 0) {
        next = strstr(next + 1, name);
    }
    return next == NULL;
}

static void expect_each_kind(const struct node *node, int steps) {
    static const char *const keys[] = {"token%d", "cart%d", "{pair%d}a", "{pair%d}b"};
    struct client client;
    client_open(&client, node->port);
    expect(&client, "\"*\"", "GET count");
    ck_assert_int_eq(strtol(ask(&client, "GET count") + 1, NULL, 10), steps);
    for (int step = 0; step < steps; step++) {
        expect(&client, "\"secret\"", "GET token%d", step);
        expect(&client, ":4102444800", "EXPIRETIME token%d", step);
        const char *cart = ask(&client, "DYNGET cart%d", step);
        ck_assert_msg(strstr(cart, "apples") != NULL && strstr(cart, "pears") != NULL, "%s", cart);
        expect(&client, "\"one\"", "GET {pair%d}a", step);
        expect(&client, "\"two\"", "GET {pair%d}b", step);
        expect(&client, "nil", "GET gone%d", step);
        for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
            char key[32], number[12];
            const char *at = strchr(keys[i], '%');
            snprintf(number, sizeof number, "%d", step);
            snprintf(key, sizeof key, "%.*s%s%s", (int)(at - keys[i]), keys[i], number, at + 2);
            WAIT_FOR(replicas_agree(&client, key));
        }
    }
    client_close(&client);
}

/* Each node in its turn runs the other program on the same disk, there and back, while all take
 * writes. */
START_TEST(nodes_change_their_release_one_by_one) {
    struct cluster *c = cluster_make(NODES, "cluster-secret hush\n");
    for (int i = 0; i < NODES; i++) {
        c->nodes[i].program = node_old_server();
        node_launch(&c->nodes[i]);
    }
    cluster_wait(c);
    struct load load;
    load_start(&load, c, 1);
    for (int step = 0; step < 2 * NODES; step++) {
        struct node *node = &c->nodes[step % NODES];
        load_wait(&load, c, WRITES);
        node_stop(node);
        node->program = step < NODES ? NULL : node_old_server();
        node_start(node);
        cluster_wait(c);
        write_each_kind(&c->nodes[step / 2 % NODES], step);
        expect_understanding(c);
    }
    load_wait(&load, c, WRITES);
    load_stop(&load);
    for (int i = 0; i < NODES; i++) {
        load_verify(&load, &c->nodes[i]);
        expect_each_kind(&c->nodes[i], 2 * NODES);
    }
    load_free(&load);
    cluster_free(&c);
}
END_TEST

/* What an old node cannot read waits for it, also while it is away, and then keeps it out. */
START_TEST(collections_wait_for_the_last_old_node) {
    struct cluster *c = cluster_make(NODES, "cluster-secret hush\n");
    struct node *old = &c->nodes[NODES - 1];
    struct client client;
    struct buf says = {0};
    char refusal[100];
    old->program = node_old_server();
    for (int i = 0; i < NODES; i++) {
        node_launch(&c->nodes[i]);
    }
    cluster_wait(c);
    client_open(&client, c->nodes[0].port);
    snprintf(refusal, sizeof refusal, "-OLDNODES *release 0.2.0 *:%d*", old->port);
    expect(&client, "+OK", "SET string there"); /* so there is a cluster */
    expect(&client, refusal, "ACL SETUSER ann on");
    for (int i = 0; i < 20; i++) { /* so the old node has keys, which are no subscribers */
        expect(&client, "+OK", "SET filler%d value", i);
    }
    expect(&client, "[\"news\", :0]", "PUBSUB NUMSUB news");
    for (int i = 0; i < 20; i++) { /* wherever the key's replicas are */
        expect(&client, refusal, "HSET hash%d field value", i);
        expect(&client, ":1", "COPY string copy%d", i);
        expect(&client, "+OK", "MULTI");
        expect(&client, "+QUEUED", "SET key%d value", i);
        expect(&client, "+QUEUED", "PUBLISH channel message");
        expect(&client, refusal, "EXEC");
        expect(&client, "+OK", "WATCH key%d", i);
        expect(&client, "+OK", "MULTI");
        expect(&client, "[]", "EXEC");
    }
    expect(&client, "+OK", "MULTI");
    for (int i = 0; i < 257; i++) {
        expect(&client, "+QUEUED", "SET {many}%d value", i);
    }
    expect(&client, refusal, "EXEC");
    node_stop(old);
    expect(&client, refusal, "HSET hash field value");
    ck_assert_int_eq(node_info(&c->nodes[0], "cluster_level"), 0);
    old->program = NULL;
    node_start(old);
    cluster_wait(c);
    ck_assert_int_eq(node_info(&c->nodes[0], "cluster_level"), 0);
    expect(&client, ":1", "HSET hash field value");
    client_close(&client);
    for (int i = 0; i < NODES; i++) {
        WAIT_FOR(node_info(&c->nodes[i], "cluster_level") == 1);
    }
    node_stop(old);
    ck_assert_int_ne(proc_run(&says, "'%s' '%s' 2>&1", node_old_server(), old->conf), 0);
    const char *text = (const char *)buf_data(&says);
    ck_assert_msg(strstr(text, "has format 9, this version knows only 6 to 8") != NULL, "%s", text);
    buf_free(&says);
    node_start(old);
    cluster_wait(c);
    client_open(&client, old->port);
    expect(&client, "\"value\"", "HGET hash field");
    expect(&client, "\"there\"", "GET string");
    client_close(&client);
    cluster_free(&c);
}
END_TEST

/* Names in database 0, with the bytes under which database 1 stores its keys. */
#define LIKE_A_DATABASE "\"{\\x00\\xffredynamo\\xff\\x00\\x80\\x81}%s\""

static void expect_odd_names(const struct node *node, const char *written) {
    struct client client;
    client_open(&client, node->port);
    expect(&client, "\"before\"", "GET " LIKE_A_DATABASE, "idle");
    expect(&client, written, "GET " LIKE_A_DATABASE, "busy");
    expect(&client, "[*idle*]", "KEYS *");
    client_close(&client);
}

/* One such key is written by the last old node all the while. The first node is upgraded with its
 * data (0), or is rebuilt from the old ones (1). */
START_TEST(names_like_those_of_a_database_survive) {
    struct cluster *c = cluster_make(NODES, "cluster-secret hush\n");
    struct client client;
    char written[16];
    for (int i = 0; i < NODES; i++) {
        c->nodes[i].program = node_old_server();
        node_launch(&c->nodes[i]);
    }
    cluster_wait(c);
    client_open(&client, c->nodes[NODES - 1].port);
    expect(&client, "+OK", "SET " LIKE_A_DATABASE " before", "idle");
    for (int i = 0; i < NODES; i++) {
        struct node *node = &c->nodes[i];
        node_stop(node);
        if (i < NODES - 1) { /* the old nodes keep a hint */
            expect_soon(&client, "+OK", "SET " LIKE_A_DATABASE " away", "busy");
        }
        if (i == 0 && _i == 1) {
            ck_assert_int_eq(proc_run(NULL, "rm -r '%s'/data/*", node->dir), 0);
        }
        node->program = NULL;
        node_start(node);
        cluster_wait(c);
        WAIT_FOR(node_info(node, "members_joining") == 0);
        if (i < NODES - 1) {
            snprintf(written, sizeof written, "\"%d\"", i);
            expect(&client, "+OK", "SET " LIKE_A_DATABASE " %d", "busy", i);
        }
        expect_odd_names(node, written);
        expect_odd_names(&c->nodes[NODES - 1], written);
    }
    client_close(&client);
    client_open(&client, c->nodes[0].port);
    expect(&client, ":2", "DBSIZE");
    expect(&client, "+OK", "SELECT 1");
    expect(&client, "[]", "KEYS *");
    client_close(&client);
    cluster_free(&c);
}
END_TEST

/* INCR alone leaves the way back open, also while a replica is missing. */
START_TEST(counters_wait_for_the_operator) {
    struct cluster *c = cluster_make(NODES, "cluster-secret hush\n");
    struct client client;
    for (int i = 0; i < NODES; i++) {
        c->nodes[i].program = node_old_server();
        node_launch(&c->nodes[i]);
    }
    cluster_wait(c);
    for (int i = 0; i < NODES; i++) {
        client_open(&client, c->nodes[0].port);
        expect(&client, "*", "INCR count");
        expect(&client, i == 0 ? "-ERR *" : "-OLDNODES *", "DYNCLUSTER UPGRADED");
        client_close(&client);
        node_stop(&c->nodes[i]);
        c->nodes[i].program = NULL;
        node_start(&c->nodes[i]);
        cluster_wait(c);
    }
    node_stop(&c->nodes[2]);
    cluster_wait(c);
    client_open(&client, c->nodes[0].port);
    expect(&client, ":4", "INCR count");
    for (int i = 0; i < 2; i++) {
        ck_assert_int_eq(node_info(&c->nodes[i], "cluster_level"), 0);
    }
    expect(&client, "+OK", "DYNCLUSTER UPGRADED");
    WAIT_FOR(node_info(&c->nodes[1], "cluster_level") == 3);
    expect(&client, ":5", "INCR count");
    client_close(&client);
    cluster_free(&c);
}
END_TEST

/* ---- owners ---------------------------------------------------------------------------------- */

#define SLOTS 6 /* so that each node is the first home replica of some */

/* The element comes through another node while the client waits. */
static void pop_waiting(const struct node *node, struct client *pusher, int slot) {
    struct client popper;
    redisReply *reply = NULL;
    int is_sent = 0;
    client_open(&popper, node->port);
    redisAppendCommand(popper.redis, "BRPOP {%d}jobs 20", slot);
    while (is_sent == 0) {
        ck_assert_int_eq(redisBufferWrite(popper.redis, &is_sent), REDIS_OK);
    }
    WAIT_FOR(node_info(node, "blocked_clients") == 1);
    expect(pusher, ":1", "LPUSH {%d}jobs job", slot);
    ck_assert_int_eq(redisGetReply(popper.redis, (void **)&reply), REDIS_OK);
    ck_assert(reply->elements == 2 && strcmp(reply->element[1]->str, "job") == 0);
    freeReplyObject(reply);
    expect(pusher, ":0", "LLEN {%d}jobs", slot);
    client_close(&popper);
}

/* Each reply shows that all `done` earlier rounds have taken effect once. */
static void compute_in_slot(struct client *client, struct client *other, int slot, int done) {
    char next[16], both[40];
    snprintf(next, sizeof next, ":%d", done + 1);
    snprintf(both, sizeof both, "[%s, %s]", next, next);
    expect(client, next, "INCR {%d}count", slot);
    expect(client, ":1", "HSET {%d}hash field%d value", slot, done);
    expect(other, next, "HLEN {%d}hash", slot);
    expect(client, "+OK", "MULTI");
    expect(client, "+QUEUED", "RPUSH {%d}list element", slot);
    expect(client, "+QUEUED", "APPEND {%d}text x", slot);
    expect(client, both, "EXEC");
    expect(client, next, "EVAL \"return redis.call('HINCRBY', KEYS[1], 'n', 1)\" 1 {%d}a", slot);
    expect(client, next,
           "EVAL \"return redis.call('APPEND', KEYS[1] .. 'undeclared', 'x')\" 1 {%d}a", slot);
    expect(other, "+OK", "SET {%d}gone soon", slot);
    expect(client, ":1", "DEL {%d}gone", slot);
    expect(other, ":0", "EXISTS {%d}gone", slot);
}

/* One round through each node, in a spread and in a whole database. */
static void compute_everywhere(const struct cluster *c, int *done) {
    for (int i = 0; i < NODES; i++, ++*done) {
        struct client client, other;
        client_open(&client, c->nodes[i].port);
        client_open(&other, c->nodes[(i + 1) % NODES].port);
        for (int slot = 0; slot < SLOTS; slot++) {
            compute_in_slot(&client, &other, slot, *done);
            pop_waiting(&c->nodes[i], &other, slot);
        }
        expect(&client, "+OK", "SELECT 1");
        expect(&other, "+OK", "SELECT 1");
        compute_in_slot(&client, &other, 0, *done);
        client_close(&client);
        client_close(&other);
    }
    expect_understanding(c);
}

static long long count_partitions_led(const struct cluster *c) {
    long long count = 0;
    for (int i = 0; i < NODES; i++) {
        count += c->nodes[i].program == NULL ? node_info(&c->nodes[i], "partitions_led") : 0;
    }
    return count;
}

/* Commands work with three old nodes, with two, with one and with none. */
START_TEST(owners_wait_for_the_operator) {
    struct cluster *c = cluster_make(NODES, "cluster-secret hush\n");
    struct client client;
    struct load load;
    int done = 0;
    for (int i = 0; i < NODES; i++) {
        c->nodes[i].program = node_old_server();
        node_launch(&c->nodes[i]);
    }
    cluster_wait(c);
    compute_everywhere(c, &done);
    load_start(&load, c, 1);
    for (int i = 0; i < NODES; i++) {
        node_stop(&c->nodes[i]);
        c->nodes[i].program = NULL;
        node_start(&c->nodes[i]);
        cluster_wait(c);
        compute_everywhere(c, &done);
        ck_assert_int_eq(count_partitions_led(c), 0);
    }
    client_open(&client, c->nodes[0].port);
    expect(&client, "+OK", "DYNCLUSTER UPGRADED");
    client_close(&client);
    compute_everywhere(c, &done);
    ck_assert_int_gt(count_partitions_led(c), 0);
    load_wait(&load, c, WRITES);
    load_stop(&load);
    for (int i = 0; i < NODES; i++) {
        ck_assert_int_eq(node_info(&c->nodes[i], "cluster_level"), 3);
        load_verify(&load, &c->nodes[i]);
    }
    load_free(&load);
    cluster_free(&c);
}
END_TEST

/* ---- large tables ---------------------------------------------------------------------------- */

enum {
    LARGE_KEYS = 80000,
    LARGE_BATCH = 1000,
    LARGE_VALUE = 1800
}; /* more than a memtable holds */

/* Writes the keys of a large table in `round`, or demands that they are of that round. */
static void visit_large(const struct node *node, bool writes, int round) {
    struct client client;
    char value[LARGE_VALUE + 1];
    client_open(&client, node->port);
    for (int first = 0; first < LARGE_KEYS; first += LARGE_BATCH) {
        bool is_right = true;
        snprintf(value, sizeof value, "%0*d", LARGE_VALUE, first + round);
        for (int key = first; key < first + LARGE_BATCH; key++) {
            redisAppendCommand(client.redis, writes ? "SET large%d %s" : "GET large%d", key, value);
        }
        for (int i = 0; i < LARGE_BATCH && is_right; i++) {
            redisReply *reply = NULL;
            is_right = redisGetReply(client.redis, (void **)&reply) == REDIS_OK &&
                       reply->str != NULL && strcmp(reply->str, writes ? "OK" : value) == 0;
            freeReplyObject(reply);
        }
        ck_assert_msg(is_right, "round %d, keys from %d on", round, first);
    }
    client_close(&client);
}

static void restart_as(struct cluster *c, const char *program) {
    node_stop(&c->nodes[0]);
    c->nodes[0].program = program;
    node_start(&c->nodes[0]);
    cluster_wait(c);
}

/* One node, which `founder` has filled and this release has overwritten. */
static struct cluster *start_large(const char *founder) {
    struct cluster *c = cluster_make(1, ALONE);
    c->nodes[0].program = founder;
    node_start(&c->nodes[0]);
    cluster_wait(c);
    visit_large(&c->nodes[0], true, 1);
    restart_as(c, NULL);
    visit_large(&c->nodes[0], true, 2);
    return c;
}

/* The old release has left a large table, in sorted runs if it has them. */
START_TEST(a_large_table_is_taken_over) {
    struct cluster *c = cluster_make(1, ALONE);
    c->nodes[0].program = node_old_server();
    node_start(&c->nodes[0]);
    cluster_wait(c);
    visit_large(&c->nodes[0], true, 1);
    restart_as(c, node_old_server());
    visit_large(&c->nodes[0], true, 2);
    restart_as(c, NULL);
    ck_assert_int_eq(node_info(&c->nodes[0], "store_format") >= 10, !node_old_server_is_first());
    visit_large(&c->nodes[0], false, 2);
    cluster_free(&c);
}
END_TEST

START_TEST(runs_written_today_are_read_by_the_old_release) {
    struct cluster *c = start_large(node_old_server());
    restart_as(c, node_old_server());
    ck_assert_int_gt(node_info(&c->nodes[0], "store_runs"), 0);
    visit_large(&c->nodes[0], false, 2);
    cluster_free(&c);
}
END_TEST

START_TEST(runs_wait_for_the_operator) {
    struct cluster *c = start_large(node_old_server());
    struct node *node = &c->nodes[0];
    struct client client;
    restart_as(c, node_old_server());
    visit_large(node, false, 2);
    restart_as(c, NULL);
    client_open(&client, node->port);
    expect(&client, "+OK", "DYNCLUSTER UPGRADED");
    client_close(&client);
    restart_as(c, NULL);
    ck_assert_int_gt(node_info(node, "store_runs"), 0);
    visit_large(node, false, 2);
    visit_large(node, true, 3);
    node_kill(node);
    node_start(node);
    cluster_wait(c);
    visit_large(node, false, 3);
    cluster_free(&c);
}
END_TEST

START_TEST(runs_of_a_new_cluster_can_be_converted_back) {
    struct cluster *c = start_large(NULL);
    struct node *node = &c->nodes[0];
    struct buf says = {0};
    node_stop(node);
    ck_assert_int_ne(proc_run(&says, "timeout 20 '%s' '%s' 2>&1", node_old_server(), node->conf),
                     0);
    ck_assert_ptr_nonnull(strstr((const char *)buf_data(&says), "has format 12"));
    for (int i = 0; i < 2; i++) {
        ck_assert_int_eq(proc_run(&says, "'%s' convert '%s/data' %s",
                                  proc_built("src/redynamo-tools"), node->dir,
                                  i == 0 ? "sqlite" : "blocks"),
                         0);
    }
    buf_free(&says);
    node->program = node_old_server();
    node_start(node);
    cluster_wait(c);
    visit_large(node, false, 2);
    cluster_free(&c);
}
END_TEST

/* The old release would look for the keys at other nodes. */
START_TEST(replica_groups_are_refused) {
    struct cluster *c = cluster_start(1, "replica-group 1\n"), *other = cluster_make(1, "");
    struct node *node = &c->nodes[0], *old = &other->nodes[0];
    struct client client;
    struct buf says = {0};
    client_open(&client, node->port);
    expect(&client, "+OK", "SET key v");
    client_close(&client);
    old->program = node_old_server();
    node_configure(old, c, "");
    node_start(old);
    WAIT_FOR(node_log_lines(old, "you have no replica-group") > 0);
    ck_assert_int_eq(node_info(node, "members"), 1);
    node_stop(node);
    node_configure(node, c, "");
    ck_assert_int_eq(proc_run(&says, "timeout 20 '%s' '%s' 2>&1", node_old_server(), node->conf),
                     1);
    ck_assert_ptr_nonnull(strstr((const char *)buf_data(&says), "'partitioner' is not what"));
    buf_free(&says);
    cluster_free(&other);
    cluster_free(&c);
}
END_TEST

int main(void) {
    if (node_old_server() == NULL || access(node_old_server(), X_OK) != 0) {
        puts("check_releases needs the server of an older release in $RD_OLD_SERVER: scripts/test "
             "--long builds it");
        return 77;
    }
    Suite *suite = suite_create("releases");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_loop_test(own, they_form_a_cluster, 0, 2);
    tcase_add_test(own, nodes_change_their_release_one_by_one);
    TCase *data = run_group(suite, NULL, NULL);
    tcase_set_tags(data, "data"); /* for commits of which only the format is promised */
    tcase_add_test(data, a_large_table_is_taken_over);
    if (!node_old_server_is_first()) {
        tcase_add_test(own, owners_wait_for_the_operator);
        tcase_add_test(own, runs_written_today_are_read_by_the_old_release);
        return run_tests(suite);
    }
    tcase_add_loop_test(own, names_like_those_of_a_database_survive, 0, 2);
    tcase_add_test(own, collections_wait_for_the_last_old_node);
    tcase_add_test(own, counters_wait_for_the_operator);
    tcase_add_test(own, runs_wait_for_the_operator);
    tcase_add_test(own, runs_of_a_new_cluster_can_be_converted_back);
    tcase_add_test(own, replica_groups_are_refused);
    return run_tests(suite);
}
