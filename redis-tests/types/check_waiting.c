/* Clients that wait for elements, over real nodes: what is added anywhere reaches who waits
 * anywhere, whoever dies meanwhile, and nothing gets lost on the way. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

#define NODES 3
#define KEYS 12
#define JOBS 600
#define WORKERS 9

static struct cluster *cluster;

static void setup(void) {
    cluster = cluster_start(NODES, "");
}

static void teardown(void) {
    cluster_free(&cluster);
}

/* All of the node's clients that are to wait do so by now. */
static void await_blocked(int node, long long count) {
    while (node_info(&cluster->nodes[node], "blocked_clients") != count) {
    }
}

START_TEST(elements_come_from_any_node) {
    struct raw waiter;
    struct client other;
    for (int i = 0; i < NODES * NODES; i++) {
        raw_open(&waiter, cluster->nodes[i / NODES].port);
        client_open(&other, cluster->nodes[i % NODES].port);
        char line[64], reply[64];
        snprintf(line, sizeof line, "BLPOP none%d list%d 0", i, i);
        snprintf(reply, sizeof reply, "[\"list%d\", \"x\"]", i);
        raw_command(&waiter, line);
        await_blocked(i / NODES, 1);
        expect(&other, ":1", "RPUSH list%d x", i);
        raw_expect(&waiter, reply);
        expect(&other, ":0", "EXISTS list%d", i);
        client_close(&other);
        raw_close(&waiter);
    }
}
END_TEST

/* Not only pushes bring elements. */
START_TEST(whatever_brings_elements_is_noticed) {
    static const struct {
        const char *before, *wait, *bring, *reply;
    } rows[] = {
        {"PING", "BRPOP {a}1 0", NULL, "[\"{a}1\", \"y\"]"},
        {"RPUSH {a}0 x", "BRPOP {a}1 0", "RENAME {a}0 {a}1", "[\"{a}1\", \"x\"]"},
        {"RPUSH {a}0 x", "BRPOP {a}1 0", "LMOVE {a}0 {a}1 LEFT LEFT", "[\"{a}1\", \"x\"]"},
        {"SADD {a}0 2 1", "BRPOP {a}1 0", "SORT {a}0 STORE {a}1", "[\"{a}1\", \"2\"]"},
        {"ZADD {a}0 1 x", "BZPOPMAX {a}1 0", "ZUNIONSTORE {a}1 1 {a}0", "[\"{a}1\", \"x\", \"1\"]"},
        {"RPUSH {a}0 x", "BLMOVE {a}1 {a}2 LEFT LEFT 0", "COPY {a}0 {a}1", "\"x\""},
    };
    struct raw waiter;
    struct client other;
    raw_open(&waiter, cluster->nodes[0].port);
    client_open(&other, cluster->nodes[1].port);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        expect(&other, "*", "DEL {a}0 {a}1 {a}2");
        expect(&other, "*", "%s", rows[i].before);
        raw_command(&waiter, rows[i].wait);
        await_blocked(0, 1);
        if (i == 0) {
            expect(&other, "+OK", "MULTI");
            expect(&other, "+QUEUED", "RPUSH {a}1 x y");
            expect(&other, "[:2]", "EXEC");
        } else {
            expect(&other, "*", "%s", rows[i].bring);
        }
        raw_expect(&waiter, rows[i].reply);
    }
    client_close(&other);
    raw_close(&waiter);
}
END_TEST

/* Each "$" becomes the last id of its own stream. */
START_TEST(a_reader_waits_for_several_streams) {
    struct raw reader;
    struct client other;
    client_open(&other, cluster->nodes[1].port);
    expect(&other, "\"5-0\"", "XADD {s}a 5 f v");
    expect(&other, "\"9-0\"", "XADD {s}b 9 f v");
    expect(&other, "\"1-0\"", "XADD {s}d 1 f v");
    expect(&other, "[\"last-generated-id\", \"9-0\"]", "XINFO STREAM {s}b PEEK");
    expect(&other, "+OK", "SET {s}text v");
    expect(&other, "-WRONGTYPE *", "XREAD BLOCK 0 STREAMS {s}a {s}text $ $");
    raw_open(&reader, cluster->nodes[0].port);
    raw_command(&reader, "XREAD BLOCK 0 STREAMS {s}a {s}b {s}c {s}d $ 9 $ $");
    await_blocked(0, 1);
    expect(&other, "\"2-0\"", "XADD {s}d 2 f v");
    raw_expect(&reader, "[[\"{s}d\", [[\"2-0\", [\"f\", \"v\"]]]]]");
    raw_close(&reader);
    client_close(&other);
}
END_TEST

/* A consumer waits at each node: each gets one of three entries, and then the group is gone. */
START_TEST(consumers_share_a_stream) {
    struct raw consumers[NODES];
    struct client other;
    char line[80];
    unsigned got = 0;
    client_open(&other, cluster->nodes[1].port);
    expect(&other, "+OK", "XGROUP CREATE jobs g $ MKSTREAM");
    expect(&other, "nil*", "XREADGROUP GROUP g c0 BLOCK 1 STREAMS jobs >");
    for (int i = 0; i < NODES; i++) {
        raw_open(&consumers[i], cluster->nodes[i].port);
        snprintf(line, sizeof line, "XREADGROUP GROUP g c%d COUNT 1 BLOCK 0 STREAMS jobs >", i);
        raw_command(&consumers[i], line);
        await_blocked(i, 1);
    }
    for (int i = 1; i <= NODES; i++) {
        expect(&other, "\"*-0\"", "XADD jobs %d f v", i);
    }
    for (int i = 0; i < NODES; i++) {
        const char *id = strstr(raw_reply(&consumers[i]), "-0\", [\"f\", \"v\"]");
        ck_assert_ptr_nonnull(id);
        got |= 1u << (id[-1] - '1');
    }
    ck_assert_uint_eq(got, 7);
    expect(&other, "[:3, \"1-0\", \"3-0\", [[\"c0\", \"1\"], [\"c1\", \"1\"], [\"c2\", \"1\"]]]",
           "XPENDING jobs g");
    raw_command(&consumers[0], "XREADGROUP GROUP g c0 BLOCK 0 STREAMS jobs >");
    await_blocked(0, 1);
    expect(&other, ":1", "XGROUP DESTROY jobs g");
    raw_expect(&consumers[0], "-NOGROUP *");
    for (int i = 0; i < NODES; i++) {
        raw_close(&consumers[i]);
    }
    client_close(&other);
}
END_TEST

/* Where nobody can wait, and in another database. */
START_TEST(groups_work_in_transactions_and_scripts) {
    static const struct exchange table[] = {
        {"SELECT 1", "+OK"},
        {"MULTI", "+OK"},
        {"XGROUP CREATE s g 0 MKSTREAM", "+QUEUED"},
        {"XREADGROUP GROUP g c BLOCK 0 STREAMS s >", "+QUEUED"},
        {"XADD s 1 f v", "+QUEUED"},
        {"XREADGROUP NOACK GROUP g c STREAMS s >", "+QUEUED"},
        {"XADD s 2 f w", "+QUEUED"},
        {"EXEC", "[+OK, nil*, \"1-0\", [[\"s\", [[\"1-0\", [\"f\", \"v\"]]]]], \"2-0\"]"},
        {"XREADGROUP GROUP g c PEEK STREAMS s >", "[[\"s\", []]]"},
        {"EVAL \"local id = redis.call('XREADGROUP', 'GROUP', 'g', 'd', 'STREAMS', KEYS[1], '>')"
         "[1][2][1][1] redis.call('XGROUP', 'DELCONSUMER', KEYS[1], 'g', 'c') "
         "return redis.call('XACKDEL', KEYS[1], 'g', 'IDS', 2, id, '1-0')\" 1 s",
         "[:1, :-1]"},
        {"XINFO CONSUMERS s g", "[[\"name\", \"d\", \"pending\", :0, \"idle\", *]]"},
        {"XLEN s", ":1"},
        {"XREADGROUP GROUP h c STREAMS s >", "-NOGROUP No such key 's' or consumer group 'h' *"},
    };
    struct client client;
    client_open(&client, cluster->nodes[2].port);
    PLAY(&client, table);
    client_close(&client);
}
END_TEST

/* Each node is the first home of some of the keys. */
START_TEST(a_dead_home_is_not_noticed) {
    struct raw waiters[KEYS];
    struct client other;
    char line[64], reply[64];
    for (int i = 0; i < KEYS; i++) {
        snprintf(line, sizeof line, "%s key%d 0", i % 2 == 0 ? "BLPOP" : "BZPOPMIN", i);
        raw_open(&waiters[i], cluster->nodes[0].port);
        raw_command(&waiters[i], line);
    }
    client_open(&other, cluster->nodes[1].port);
    await_blocked(0, KEYS);
    node_kill(&cluster->nodes[2]);
    for (int i = 0; i < KEYS; i++) {
        const char *word = i % 2 == 0 ? "RPUSH" : "ZADD";
        while (strcmp(ask(&other, "%s key%d%s x", word, i, i % 2 == 0 ? "" : " 1"), ":1") != 0) {
        }
    }
    for (int i = 0; i < KEYS; i++) {
        snprintf(reply, sizeof reply, "[\"key%d\", \"x\"%s]", i, i % 2 == 0 ? "" : ", \"1\"");
        raw_expect(&waiters[i], reply);
        raw_close(&waiters[i]);
    }
    client_close(&other);
    node_start(&cluster->nodes[2]);
    cluster_wait(cluster);
}
END_TEST

START_TEST(a_node_that_stops_lets_its_clients_go) {
    struct raw waiter;
    struct client other;
    raw_open(&waiter, cluster->nodes[0].port);
    raw_command(&waiter, "BLPOP list 0");
    client_open(&other, cluster->nodes[1].port);
    await_blocked(0, 1);
    node_stop(&cluster->nodes[0]);
    raw_expect(&waiter, "closed");
    expect(&other, ":1", "RPUSH list x");
    expect(&other, "[\"list\", \"x\"]", "BLPOP list 0"); /* nobody has taken it in vain */
    client_close(&other);
    raw_close(&waiter);
    node_start(&cluster->nodes[0]);
    cluster_wait(cluster);
}
END_TEST

static void begin_stop(const struct node *node) {
    ck_assert_int_eq(kill(node->pid, SIGTERM), 0);
    WAIT_FOR(node_log_lines(node, "Stopping:") > 0);
}

/* The connection ends because nothing is left to do, and not at the deadline of the stop. */
static void end_stop(struct node *node, struct raw *waiter) {
    raw_expect(waiter, "closed");
    raw_close(waiter);
    ck_assert_int_eq(proc_wait(node->pid), 0);
    node->pid = 0;
    ck_assert_uint_eq(node_log_lines(node, "did not finish"), 0);
}

static const struct {
    const char *command, *reply; /* NULL: none */
} endless[] = {{"BLPOP list 0", NULL}, {"XREAD BLOCK 0 STREAMS feed $", NULL}, {"WAIT 9 0", ":"}};

/* The other nodes are suspended, so the signal comes while the wait stands behind the INCR. */
START_TEST(a_wait_that_has_not_begun_ends_too) {
    char pipeline[96];
    struct raw waiter;
    (void)snprintf(pipeline, sizeof pipeline, "PING\r\nINCR number\r\n%s\r\n", endless[_i].command);
    raw_open(&waiter, cluster->nodes[0].port);
    raw_command(&waiter, "SET number 0");
    raw_expect(&waiter, "+OK");
    node_pause(&cluster->nodes[1]);
    node_pause(&cluster->nodes[2]);
    ck_assert(raw_send(&waiter, pipeline, strlen(pipeline)));
    raw_expect(&waiter, "+PONG");
    begin_stop(&cluster->nodes[0]);
    node_resume(&cluster->nodes[1]);
    node_resume(&cluster->nodes[2]);
    raw_expect(&waiter, ":1");
    if (endless[_i].reply != NULL) {
        ck_assert_int_eq(raw_reply(&waiter)[0], endless[_i].reply[0]);
    }
    end_stop(&cluster->nodes[0], &waiter);
}
END_TEST

/* The element is longer than what a socket holds. */
START_TEST(a_node_that_stops_sends_what_it_has_taken) {
    enum { ELEMENT_BYTES = 8 << 20 };
    struct node *node = &cluster->nodes[0];
    struct raw waiter;
    struct client other;
    size_t len;
    client_open(&other, node->port);
    expect(&other, ":1", "EVAL \"return redis.call('RPUSH', KEYS[1], ('x'):rep(%d))\" 1 long",
           ELEMENT_BYTES);
    client_close(&other);
    raw_open(&waiter, node->port);
    raw_command(&waiter, "BLPOP long 0");
    raw_command(&waiter, "BLPOP none 0");
    await_blocked(0, 1);
    begin_stop(node);
    (void)raw_reply(&waiter);
    (void)raw_bytes(&waiter, &len);
    ck_assert_uint_gt(len, ELEMENT_BYTES);
    end_stop(node, &waiter);
}
END_TEST

/* ---- a queue of jobs ------------------------------ */

static void begin_work(struct raw *worker, int i) {
    raw_open(worker, cluster->nodes[i % NODES].port);
    raw_command(worker, "BLPOP urgent jobs 0");
}

/* Notes the job in a reply; false: there is none. */
static bool note_job(const char *reply, int got[JOBS]) {
    const char *number = strrchr(reply, ' ');
    if (reply[0] != '[' || number == NULL) {
        return false;
    }
    got[strtol(number + 2, NULL, 10)]++;
    return true;
}

/* Workers go and come again just while jobs are added. One that goes ends its side first, and so
 * sees whether it was given a job: what a dead client's socket has taken nobody can know. */
START_TEST(no_job_is_lost_when_workers_go) {
    struct raw workers[WORKERS];
    struct client other;
    static int got[JOBS];
    int done = 0, idle = 0;
    for (int i = 0; i < WORKERS; i++) {
        begin_work(&workers[i], i);
    }
    client_open(&other, cluster->nodes[0].port);
    for (int job = 0, at = 0; done < JOBS; at = (at + 1) % WORKERS) {
        for (int i = 0; i < 2 && job < JOBS; i++, job++) {
            expect(&other, ":*", "RPUSH %s %d", job % 5 == 0 ? "urgent" : "jobs", job);
        }
        if (!raw_is_quiet(&workers[at], 0)) {
            const char *reply = raw_reply(&workers[at]);
            ck_assert_msg(note_job(reply, got), "%s", reply);
            done++;
            raw_command(&workers[at], "BLPOP urgent jobs 0");
            continue;
        }
        ck_assert_int_eq(shutdown(workers[at].fd, SHUT_WR), 0);
        bool worked = note_job(raw_reply(&workers[at]), got);
        done += worked;
        idle += !worked;
        raw_close(&workers[at]);
        begin_work(&workers[at], at);
    }
    ck_assert_int_gt(idle, 0);
    for (int i = 0; i < JOBS; i++) {
        ck_assert_msg(got[i] == 1, "job %d came %d times", i, got[i]);
    }
    expect(&other, ":0", "EXISTS urgent jobs");
    for (int i = 0; i < WORKERS; i++) {
        raw_close(&workers[i]);
    }
    client_close(&other);
}
END_TEST

/* The client has not got its lock. */
START_TEST(nothing_runs_behind_the_wait_of_a_client_that_has_gone) {
    static const char *const waits[] = {"BLPOP lock 0", "XREAD BLOCK 0 STREAMS news $"};
    struct client other;
    client_open(&other, cluster->nodes[0].port);
    for (size_t i = 0; i < 2; i++) {
        struct raw gone;
        raw_open(&gone, cluster->nodes[0].port);
        raw_command(&gone, waits[i]);
        raw_command(&gone, "SET guarded 1");
        await_blocked(0, 1);
        ck_assert_int_eq(shutdown(gone.fd, SHUT_WR), 0);
        raw_expect(&gone, "nil*");
        raw_expect(&gone, "closed");
        raw_close(&gone);
    }
    expect(&other, ":0", "EXISTS guarded");
    client_close(&other);
}
END_TEST

START_TEST(waitaof_says_what_is_synced) {
    static const struct exchange table[] = {
        {"SET k v", "+OK"},
        {"WAITAOF 1 2 0", "[:1, :2]"},
        {"WAITAOF 0 3 20", "[:1, :2]"},
        {"WAITAOF x 0 0", "-ERR value is not an integer or out of range"},
        {"WAITAOF 2 0 0", "-ERR value is out of range, value must between 0 and 1"},
        {"WAITAOF 0 -1 0", "-ERR value is out of range, must be positive"},
        {"WAITAOF 0 0 -1", "-ERR timeout is negative"},
    };
    static const char *const modes[] = {"everysec", "no", "always"};
    struct client client;
    for (size_t i = 0; i < NODES; i++) {
        client_open(&client, cluster->nodes[i].port);
        expect(&client, "+OK", "CONFIG SET appendfsync %s", modes[i]);
        expect(&client, "[:1, :2]", "WAITAOF 1 2 0"); /* it has written nothing */
        client_close(&client);
    }
    struct raw raw; /* it waits for a replica that is suspended, and does not count it before */
    raw_open(&raw, cluster->nodes[0].port);
    raw_command(&raw, "SET k first");
    raw_expect(&raw, "+OK");
    node_pause(&cluster->nodes[2]);
    raw_command(&raw, "SET k second");
    raw_expect(&raw, "+OK");
    raw_command(&raw, "WAITAOF 1 2 0");
    ck_assert(raw_is_quiet(&raw, 100));
    node_resume(&cluster->nodes[2]);
    raw_expect(&raw, "[:1, :2]");
    raw_close(&raw);
    client_open(&client, cluster->nodes[0].port);
    PLAY(&client, table);
    node_kill(&cluster->nodes[2]);
    expect(&client, "+OK", "SET k third");
    expect(&client, "[:1, :1]", "WAITAOF 1 1 0");
    expect(&client, "[:1, :1]", "WAITAOF 1 2 20");
    node_kill(&cluster->nodes[1]);
    expect(&client, "[:0, :0]", "WAITAOF 1 0 20");
    client_close(&client);
}
END_TEST

/* With `appendfsync no` a node syncs only when it is asked to. */
START_TEST(waitaof_syncs_each_engine) {
    static const char *const directives[] = {"appendfsync no\nstorage-engine blocks",
                                             "appendfsync no\nstorage-engine sqlite"};
    struct client client;
    cluster_free(&cluster);
    cluster = cluster_start(2, directives[_i]);
    client_open(&client, cluster->nodes[0].port);
    expect(&client, "+OK", "SET k v");
    const long long syncs = node_info(&cluster->nodes[1], "store_syncs");
    expect(&client, "[:1, :1]", "WAITAOF 1 1 0");
    ck_assert_int_gt(node_info(&cluster->nodes[1], "store_syncs"), syncs);
    ck_assert_int_gt(node_info(&cluster->nodes[1], "store_fsync_p99_us"), 0);
    client_close(&client);
}
END_TEST

/* Four other replicas are asked for, and no timeout is given: only a transaction has them reply. */
START_TEST(a_transaction_does_not_wait_for_replicas) {
    static const struct exchange table[] = {
        {"SET k 1", "+OK"},
        {"WAITAOF 1 2 0", "[:1, :2]"},
        {"MULTI", "+OK"},
        {"WAIT 4 0", "+QUEUED"},
        {"WAITAOF 1 4 0", "+QUEUED"},
        {"INCR k", "+QUEUED"},
        {"WAITAOF 2 0 0", "+QUEUED"},
        {"WAITAOF 1 4 0", "+QUEUED"},
        {"EXEC", "[:*, [:*, :*], :2, -ERR value is out of range*, [:*, :*]]"},
    };
    struct client client;
    client_open(&client, cluster->nodes[0].port);
    PLAY(&client, table);
    client_close(&client);
}
END_TEST

START_TEST(waiting_for_replicas_can_be_unblocked) {
    static const struct {
        const char *wait, *how, *reply;
    } rows[] = {
        {"WAIT 4 0", "TIMEOUT", ":*"},
        {"WAITAOF 1 4 0", "TIMEOUT", "[:*, :*]"},
        {"WAITAOF 1 4 0", "ERROR", "-UNBLOCKED client unblocked via CLIENT UNBLOCK"},
    };
    struct raw waiter;
    struct client other;
    raw_open(&waiter, cluster->nodes[0].port);
    client_open(&other, cluster->nodes[0].port);
    raw_command(&waiter, "CLIENT ID");
    long long id = strtoll(raw_reply(&waiter) + 1, NULL, 10);
    raw_command(&waiter, "SET k v");
    raw_expect(&waiter, "+OK");
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        raw_command(&waiter, rows[i].wait);
        WAIT_FOR(client_info(&other, "blocked_clients") == 1);
        expect(&other, ":1", "CLIENT UNBLOCK %lld %s", id, rows[i].how);
        raw_expect(&waiter, rows[i].reply);
        expect(&other, ":0", "CLIENT UNBLOCK %lld", id);
        ck_assert_int_eq(client_info(&other, "blocked_clients"), 0);
    }
    client_close(&other);
    raw_close(&waiter);
}
END_TEST

/* To ask once a second, as waiters do in case a word is lost, would exceed the test's time. */
#define ROUNDS 150

START_TEST(a_reader_of_several_streams_is_woken_by_the_write) {
    struct raw reader;
    struct client other;
    raw_open(&reader, cluster->nodes[0].port);
    client_open(&other, cluster->nodes[1].port);
    expect(&other, "+OK", "XGROUP CREATE {s}0 g $ MKSTREAM");
    expect(&other, "+OK", "XGROUP CREATE {s}1 g $ MKSTREAM");
    for (int i = 0; i < ROUNDS; i++) {
        raw_command(&reader, _i == 0 ? "XREAD BLOCK 0 STREAMS {s}0 {s}1 $ $"
                                     : "XREADGROUP GROUP g me BLOCK 0 STREAMS {s}0 {s}1 > >");
        await_blocked(0, 1);
        expect(&other, "\"*\"", "XADD {s}%d * f v", i > 0);
        raw_expect(&reader, i == 0 ? "[[\"{s}0\", *" : "[[\"{s}1\", *");
    }
    raw_close(&reader);
    client_close(&other);
}
END_TEST

START_TEST(an_element_runs_through_a_chain_of_moves) {
    struct raw movers[NODES];
    struct client other;
    char line[64];
    client_open(&other, cluster->nodes[0].port);
    for (int i = 0; i < NODES; i++) {
        raw_open(&movers[i], cluster->nodes[i].port);
    }
    for (int round = 0; round < ROUNDS; round++) {
        for (int i = 0; i < NODES; i++) {
            snprintf(line, sizeof line, "BLMOVE {c}%d {c}%d LEFT RIGHT 0", i, i + 1);
            raw_command(&movers[i], line);
            await_blocked(i, 1);
        }
        expect(&other, ":1", "RPUSH {c}0 x");
        for (int i = 0; i < NODES; i++) {
            raw_expect(&movers[i], "\"x\"");
        }
    }
    expect(&other, ":150", "LLEN {c}3");
    for (int i = 0; i < NODES; i++) {
        raw_close(&movers[i]);
    }
    client_close(&other);
}
END_TEST

/* Sends an element through a chain of moves. True if the command after the push finds it there. */
static bool chain_ends_at_once(int node) {
    enum { MOVERS = 20 };
    struct raw movers[MOVERS];
    struct client other;
    char line[64];
    client_open(&other, cluster->nodes[node].port);
    expect(&other, "+OK", "SELECT 1");
    for (int i = 0; i < MOVERS; i++) {
        raw_open(&movers[i], cluster->nodes[node].port);
        snprintf(line, sizeof line, "SELECT 1\r\nBLMOVE c%d c%d LEFT RIGHT 0\r\n", i, i + 1);
        ck_assert(raw_send(&movers[i], line, strlen(line)));
    }
    await_blocked(node, MOVERS);
    expect(&other, ":1", "RPUSH c0 x");
    const bool has_arrived = strcmp(ask(&other, "LLEN c%d", MOVERS), ":1") == 0;
    for (int i = 0; i < MOVERS; i++) {
        raw_expect(&movers[i], "+OK");
        raw_expect(&movers[i], "\"x\"");
        raw_close(&movers[i]);
    }
    expect(&other, "\"x\"", "LPOP c%d", MOVERS);
    client_close(&other);
    return has_arrived;
}

/* One of these nodes is the owner. A cluster that has just been founded may change it once, and
 * the new one does not know who waits. */
START_TEST(a_chain_of_one_nodes_clients_ends_before_the_next_command) {
    if (!chain_ends_at_once(_i)) {
        ck_assert(chain_ends_at_once(_i));
    }
}
END_TEST

static void send_all(struct raw *raw, const char *format, int from, int to) {
    struct buf all = {0};
    for (int i = from; i < to; i++) {
        ck_assert_int_eq(buf_printf(&all, format, i), RD_OK);
    }
    ck_assert(raw_send(raw, buf_data(&all), buf_len(&all)));
    buf_free(&all);
}

/* Each node is paused, and each is killed. One of them is the queue's owner. */
START_TEST(workers_lose_nothing_when_another_node_fails) {
    enum { POPPERS = 4, EACH = JOBS / POPPERS };
    struct node *victim = &cluster->nodes[_i % NODES];
    struct raw workers[POPPERS], producer;
    int taken[JOBS] = {0};
    raw_open(&producer, cluster->nodes[(_i + 1) % NODES].port);
    send_all(&producer, "LPUSH jobs %d\r\n", 0, JOBS / 2);
    raw_expect(&producer, ":1");
    for (int i = 0; i < POPPERS; i++) {
        raw_open(&workers[i], cluster->nodes[(_i + 1 + i % 2) % NODES].port);
        send_all(&workers[i], "BRPOP jobs %d\r\n", 1000, 1000 + EACH);
    }
    WAIT_FOR(!raw_is_quiet(&workers[0], 1));
    (_i < NODES ? node_pause : node_kill)(victim);
    send_all(&producer, "LPUSH jobs %d\r\n", JOBS / 2, JOBS);
    for (int i = 1; i < JOBS; i++) {
        raw_expect(&producer, ":*");
    }
    for (int i = 0; i < JOBS; i++) {
        const char *reply = raw_reply(&workers[i % POPPERS]);
        ck_assert_msg(reply[0] == '[', "%s", reply);
        const long job = strtol(reply + strlen("[\"jobs\", \""), NULL, 10);
        ck_assert(job >= 0 && job < JOBS && taken[job]++ == 0);
    }
    if (_i < NODES) {
        node_resume(victim);
    }
    raw_command(&producer, "LLEN jobs");
    raw_expect(&producer, ":0");
    for (int i = 0; i < POPPERS; i++) {
        raw_close(&workers[i]);
    }
    raw_close(&producer);
}
END_TEST

/* ---- hundreds of queues ---------------------------------------------------------------------- */

enum { QUEUES = 300, BUSY_WORKERS = 20, BUSY_ROUNDS = 5 };

static long long count_messages(void) {
    long long count = 0;
    for (int i = 0; i < NODES; i++) {
        count += node_info(&cluster->nodes[i], "frames_out");
    }
    return count;
}

/* The jobs are in the last queue. The workers' node is paused while they send, so that they are
 * busy at once on any machine. Asking queue by queue took 30 messages for each job, or more. */
START_TEST(a_job_among_hundreds_of_queues_takes_few_messages) {
    struct raw workers[BUSY_WORKERS];
    struct client other;
    char line[QUEUES * 8] = "BRPOP";
    for (int i = 0; i < QUEUES; i++) {
        snprintf(line + strlen(line), sizeof line - strlen(line), " q%d%s", i,
                 i == QUEUES - 1 ? " 0" : "");
    }
    client_open(&other, cluster->nodes[0].port);
    expect(&other, "+OK", "SELECT 1");
    for (int i = 0; i < BUSY_WORKERS * BUSY_ROUNDS; i++) {
        expect(&other, ":*", "LPUSH q%d job", QUEUES - 1);
    }
    for (int i = 0; i < BUSY_WORKERS; i++) {
        raw_open(&workers[i], cluster->nodes[_i].port);
        raw_command(&workers[i], "SELECT 1");
        raw_expect(&workers[i], "+OK");
    }
    const long long before = count_messages();
    for (int round = 0; round < BUSY_ROUNDS; round++) {
        node_pause(&cluster->nodes[_i]);
        for (int i = 0; i < BUSY_WORKERS; i++) {
            raw_command(&workers[i], line);
        }
        node_resume(&cluster->nodes[_i]);
        for (int i = 0; i < BUSY_WORKERS; i++) {
            raw_expect(&workers[i], "[\"q299\", \"job\"]");
        }
    }
    ck_assert_int_le(count_messages() - before, 10LL * BUSY_WORKERS * BUSY_ROUNDS);

    raw_command(&workers[0], line);
    await_blocked(_i, 1);
    expect(&other, ":1", "LPUSH q200 job");
    raw_expect(&workers[0], "[\"q200\", \"job\"]");
    for (int i = 0; i < BUSY_WORKERS; i++) {
        raw_close(&workers[i]);
    }
    client_close(&other);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("waiting");
    TCase *tcase = tcase_create("waiting");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_set_timeout(tcase, 120);
    tcase_add_test(tcase, elements_come_from_any_node);
    tcase_add_test(tcase, whatever_brings_elements_is_noticed);
    tcase_add_test(tcase, a_reader_waits_for_several_streams);
    tcase_add_loop_test(tcase, a_reader_of_several_streams_is_woken_by_the_write, 0, 2);
    tcase_add_test(tcase, an_element_runs_through_a_chain_of_moves);
    tcase_add_loop_test(tcase, a_chain_of_one_nodes_clients_ends_before_the_next_command, 0, NODES);
    tcase_add_loop_test(tcase, workers_lose_nothing_when_another_node_fails, 0, 2 * NODES);
    tcase_add_loop_test(tcase, a_job_among_hundreds_of_queues_takes_few_messages, 0, NODES);
    tcase_add_test(tcase, consumers_share_a_stream);
    tcase_add_test(tcase, nothing_runs_behind_the_wait_of_a_client_that_has_gone);
    tcase_add_test(tcase, groups_work_in_transactions_and_scripts);
    tcase_add_test(tcase, a_dead_home_is_not_noticed);
    tcase_add_test(tcase, a_node_that_stops_lets_its_clients_go);
    tcase_add_loop_test(tcase, a_wait_that_has_not_begun_ends_too, 0,
                        sizeof endless / sizeof endless[0]);
    tcase_add_test(tcase, a_node_that_stops_sends_what_it_has_taken);
    tcase_add_test(tcase, no_job_is_lost_when_workers_go);
    tcase_add_test(tcase, waitaof_says_what_is_synced);
    tcase_add_loop_test(tcase, waitaof_syncs_each_engine, 0, 2);
    tcase_add_test(tcase, a_transaction_does_not_wait_for_replicas);
    tcase_add_test(tcase, waiting_for_replicas_can_be_unblocked);
    suite_add_tcase(suite, tcase);
    return run_tests(suite);
}
