/* Pipelines: commands that are written long before their replies are read, and the limits on
 * those who never read. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

static struct cluster *cluster;

static void start(void) {
    cluster = cluster_start(1, "");
}

static void stop(void) {
    cluster_free(&cluster);
}

/* A connection that holds little in the system's buffers; a write that hangs fails the test. */
static void open_narrow(struct raw *raw) {
    const struct timeval limit = {.tv_sec = WAIT_SECONDS};
    const int bytes = 64 << 10;
    raw_open(raw, cluster->nodes[0].port);
    ck_assert_int_eq(setsockopt(raw->fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit), 0);
    ck_assert_int_eq(setsockopt(raw->fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit), 0);
    ck_assert_int_eq(setsockopt(raw->fd, SOL_SOCKET, SO_SNDBUF, &bytes, sizeof bytes), 0);
    ck_assert_int_eq(setsockopt(raw->fd, SOL_SOCKET, SO_RCVBUF, &bytes, sizeof bytes), 0);
}

/* Writes `line`, which is one command, so many times. */
static void send_times(struct raw *raw, const struct buf *command, size_t times) {
    struct buf all = {0};
    for (size_t i = 0; i < times; i++) {
        ck_assert_int_eq(buf_append(&all, buf_data(command), buf_len(command)), RD_OK);
    }
    ck_assert_msg(raw_send(raw, buf_data(&all), buf_len(&all)), "the server takes no more");
    buf_free(&all);
}

static struct buf large_set(size_t value_bytes, const char *option) {
    struct buf out = {0};
    char *value = malloc(value_bytes);
    ck_assert_ptr_nonnull(value);
    memset(value, 'v', value_bytes);
    ck_assert_int_eq(buf_printf(&out, "*%d\r\n$3\r\nSET\r\n$1\r\nk\r\n$%zu\r\n",
                                option[0] == '\0' ? 3 : 4, value_bytes),
                     RD_OK);
    ck_assert_int_eq(buf_append(&out, value, value_bytes), RD_OK);
    ck_assert_int_eq(buf_printf(&out, "\r\n%s", option), RD_OK);
    free(value);
    return out;
}

/* Reads so many bytes of replies and throws them away. */
static void skip_replies(struct raw *raw, size_t bytes) {
    char *piece = malloc(1 << 20);
    ck_assert_ptr_nonnull(piece);
    while (bytes > 0) {
        ssize_t got = recv(raw->fd, piece, bytes < 1 << 20 ? bytes : 1 << 20, 0);
        ck_assert_msg(got > 0, "%zu bytes of replies are missing", bytes);
        bytes -= (size_t)got;
    }
    free(piece);
}

START_TEST(large_writes_that_reply_may_come_first) {
    enum { TIMES = 200, BYTES = 100000 };
    struct raw raw;
    struct buf set = large_set(BYTES, ""), set_get = large_set(BYTES, "$3\r\nGET\r\n");
    open_narrow(&raw);
    send_times(&raw, &set, 1);
    raw_expect(&raw, "+OK");
    send_times(&raw, &set_get, TIMES);
    skip_replies(&raw, (size_t)TIMES * (strlen("$100000\r\n\r\n") + BYTES));
    raw_command(&raw, "PING");
    raw_expect(&raw, "+PONG");
    buf_free(&set);
    buf_free(&set_get);
    raw_close(&raw);
}
END_TEST

START_TEST(many_small_reads_may_come_first) {
    enum { TIMES = 60000, BYTES = 1024 };
    struct raw raw;
    struct buf set = large_set(BYTES, ""), get = {0};
    ck_assert_int_eq(buf_printf(&get, "*2\r\n$3\r\nGET\r\n$1\r\nk\r\n"), RD_OK);
    open_narrow(&raw);
    send_times(&raw, &set, 1);
    raw_expect(&raw, "+OK");
    send_times(&raw, &get, TIMES);
    skip_replies(&raw, (size_t)TIMES * (strlen("$1024\r\n\r\n") + BYTES));
    raw_command(&raw, "PING");
    raw_expect(&raw, "+PONG");
    buf_free(&set);
    buf_free(&get);
    raw_close(&raw);
}
END_TEST

/* Somebody else may wait for what is at the end of the pipeline before its replies are read. */
START_TEST(commands_take_effect_before_their_replies_are_read) {
    struct raw raw;
    struct client other;
    struct buf set = large_set(1024, ""), get = {0};
    ck_assert_int_eq(buf_printf(&get, "*2\r\n$3\r\nGET\r\n$1\r\nk\r\n"), RD_OK);
    client_open(&other, cluster->nodes[0].port);
    open_narrow(&raw);
    send_times(&raw, &set, 1);
    send_times(&raw, &get, 30000);
    raw_command(&raw, "SET done yes");
    WAIT_FOR(strcmp(ask(&other, "GET done"), "\"yes\"") == 0);
    buf_free(&set);
    buf_free(&get);
    raw_close(&raw);
    client_close(&other);
}
END_TEST

START_TEST(who_never_reads_is_cut_off) {
    struct raw raw;
    struct client other;
    struct buf set = large_set(1024, ""), get = {0};
    const struct node *node = &cluster->nodes[0];
    size_t lines = node_log_lines(node, "reached client-output-buffer-limit");
    ck_assert_int_eq(buf_printf(&get, "*2\r\n$3\r\nGET\r\n$1\r\nk\r\n"), RD_OK);
    client_open(&other, node->port);
    expect(&other, "+OK", "CONFIG SET client-output-buffer-limit \"normal 16mb 0 0\"");
    open_narrow(&raw);
    send_times(&raw, &set, 1);
    send_times(&raw, &get, 30000);
    WAIT_FOR(node_log_lines(node, "reached client-output-buffer-limit") == lines + 1);
    expect(&other, "+OK", "CONFIG SET client-output-buffer-limit \"normal 0 0 0\"");
    buf_free(&set);
    buf_free(&get);
    raw_close(&raw);
    client_close(&other);
}
END_TEST

/* The most that the log says all clients have used together. */
static long long most_memory_logged(const struct node *node) {
    static const char words[] = "all clients together use ";
    struct buf log = {0};
    long long most = 0;
    ck_assert(proc_read_file(node->log, &log) && buf_append(&log, "", 1) == RD_OK);
    for (const char *at = (const char *)buf_data(&log); (at = strstr(at, words)) != NULL;) {
        at += strlen(words);
        const long long bytes = strtoll(at, NULL, 10);
        most = bytes > most ? bytes : most;
    }
    buf_free(&log);
    return most;
}

/* All of them ask in one iteration of the node's loop. */
START_TEST(the_limit_is_checked_after_each_large_reply) {
    enum { CLIENTS = 16, VALUE = 6 << 20, LIMIT = 20 << 20 };
    struct cluster *one = cluster_start(1, "maxmemory-clients 20mb\n");
    struct node *node = &one->nodes[0];
    struct raw greedy[CLIENTS];
    struct client other;
    client_open(&other, node->port);
    expect(&other, ":*", "SETRANGE k %d x", VALUE - 1);
    for (int i = 0; i < CLIENTS; i++) {
        raw_open(&greedy[i], node->port);
    }
    WAIT_FOR(client_info(&other, "connected_clients") == CLIENTS + 1);
    node_pause(node);
    for (int i = 0; i < CLIENTS; i++) {
        raw_command(&greedy[i], "GET k");
    }
    node_resume(node);
    WAIT_FOR(client_info(&other, "evicted_clients") >= CLIENTS - LIMIT / VALUE);
    ck_assert_int_le(most_memory_logged(node), LIMIT + VALUE);
    for (int i = 0; i < CLIENTS; i++) {
        raw_close(&greedy[i]);
    }
    client_close(&other);
    cluster_free(&one);
}
END_TEST

/* Those who have most go first, until the others have no more than they may. */
START_TEST(all_clients_together_have_a_limit) {
    enum { CLIENTS = 6, TIMES = 12000 };
    const struct node *node = &cluster->nodes[0];
    struct raw greedy[CLIENTS];
    struct client other, modest;
    struct buf set = large_set(1024, ""), get = {0};
    for (int i = 0; i < TIMES; i++) {
        ck_assert_int_eq(buf_printf(&get, "*2\r\n$3\r\nGET\r\n$1\r\nk\r\n"), RD_OK);
    }
    client_open(&other, node->port);
    client_open(&modest, node->port);
    expect(&other, "+OK", "CONFIG SET maxmemory-clients 20mb");
    for (int i = 0; i < CLIENTS; i++) {
        open_narrow(&greedy[i]);
        if (i == 0) {
            raw_command(&greedy[i], "CLIENT NO-EVICT ON");
            raw_expect(&greedy[i], "+OK");
        }
        send_times(&greedy[i], &set, 1);
        (void)raw_send(&greedy[i], buf_data(&get), buf_len(&get)); /* it may be evicted meanwhile */
    }
    WAIT_FOR(node_log_lines(node, "more than maxmemory-clients allows") >= CLIENTS / 2);
    ck_assert_int_ge(node_info(node, "evicted_clients"), CLIENTS / 2);
    WAIT_FOR(node_info(node, "mem_clients_normal") < 20 << 20);
    ck_assert_int_gt(node_info(node, "connected_clients"), 2);
    expect(&modest, "+PONG", "PING");
    ck_assert_ptr_nonnull(strstr(ask(&other, "CLIENT LIST"), " flags=e "));
    expect(&other, "+OK", "CONFIG SET maxmemory-clients 25%%");
    expect(&other, "[\"maxmemory-clients\", \"25%\"]", "CONFIG GET maxmemory-clients");
    expect(&other, "-ERR *", "CONFIG SET maxmemory-clients 101%%");
    for (int i = 0; i < CLIENTS; i++) {
        raw_close(&greedy[i]);
    }
    buf_free(&set);
    buf_free(&get);
    client_close(&other);
    client_close(&modest);
}
END_TEST

static long long memory_of(struct client *client, long long id) {
    const char *at = strstr(ask(client, "CLIENT LIST ID %lld", id), " tot-mem=");
    ck_assert_ptr_nonnull(at);
    return strtoll(at + strlen(" tot-mem="), NULL, 10);
}

/* What is kept for a connection counts as its memory. */
START_TEST(all_that_a_client_has_counts) {
    enum { BYTES = 1 << 20 };
    struct client other;
    struct raw raw;
    char *value = calloc(1, BYTES + 1);
    struct buf line = {0};
    client_open(&other, cluster->nodes[0].port);
    raw_open(&raw, cluster->nodes[0].port);
    raw_command(&raw, "CLIENT ID");
    long long id = strtoll(raw_reply(&raw) + 1, NULL, 10), before, after;
    memset(value, 'v', BYTES);
    before = memory_of(&other, id);
    ck_assert_int_lt(before, BYTES);
    raw_command(&raw, "MULTI");
    raw_expect(&raw, "+OK");
    ck_assert_int_eq(buf_printf(&line, "SET k %s", value), RD_OK);
    raw_command(&raw, (const char *)buf_data(&line));
    raw_expect(&raw, "+QUEUED");
    after = memory_of(&other, id);
    ck_assert_int_ge(after, BYTES); /* smaller buffers come and go */
    raw_command(&raw, "DISCARD");
    raw_expect(&raw, "+OK");
    buf_truncate(&line, 0);
    ck_assert_int_eq(buf_printf(&line, "WATCH %s", value), RD_OK);
    raw_command(&raw, (const char *)buf_data(&line));
    raw_expect(&raw, "+OK");
    after = memory_of(&other, id);
    ck_assert_int_ge(after, BYTES); /* smaller buffers come and go */
    buf_free(&line);
    free(value);
    raw_close(&raw);
    client_close(&other);
}
END_TEST

/* W of the replicas are enough for a write, and the one that counts its key may be another. */
START_TEST(counts_see_what_stands_before_them) {
    enum { KEYS = 20, ROUNDS = 40 };
    struct cluster *three = cluster_start(3, "");
    for (int round = 0; round < ROUNDS; round++) {
        struct raw raw;
        char line[64];
        raw_open(&raw, three->nodes[round % 3].port);
        for (int i = 0; i < KEYS; i++) {
            snprintf(line, sizeof line, "SET key:%d:%d x", round, i);
            raw_command(&raw, line);
        }
        raw_command(&raw, "DBSIZE");
        raw_command(&raw, "SET later x");
        raw_command(&raw, "FLUSHALL");
        raw_command(&raw, "DBSIZE");
        for (int i = 0; i < KEYS; i++) {
            raw_expect(&raw, "+OK");
        }
        raw_expect(&raw, ":20");
        raw_expect(&raw, "+OK");
        raw_expect(&raw, "+OK");
        raw_expect(&raw, ":0");
        raw_close(&raw);
    }
    cluster_free(&three);
}
END_TEST

/* The flush is the only write of its connection. */
START_TEST(counts_see_a_flush_before_them) {
    enum { ROUNDS = 60 };
    struct cluster *three = cluster_start(3, "");
    struct client writer;
    client_open(&writer, three->nodes[2].port);
    for (int round = 0; round < ROUNDS; round++) {
        struct raw raw;
        expect(&writer, "+OK", "MSET a 1 b 1 c 1 d 1 e 1 f 1 g 1 h 1");
        expect(&writer, ":8", "DBSIZE");
        raw_open(&raw, three->nodes[round % 3].port);
        raw_command(&raw, round % 2 == 0 ? "FLUSHALL" : "FLUSHDB");
        raw_command(&raw, "DBSIZE");
        raw_expect(&raw, "+OK");
        raw_expect(&raw, ":0");
        raw_close(&raw);
    }
    client_close(&writer);
    cluster_free(&three);
}
END_TEST

static void expect_members(struct raw *raw, int count) {
    char line[16];
    size_t len, wanted = (size_t)snprintf(line, sizeof line, "*%d\r\n", count);
    (void)raw_reply(raw);
    const uint8_t *bytes = raw_bytes(raw, &len);
    ck_assert_msg(len > wanted && memcmp(bytes, line, wanted) == 0, "not %d members", count);
}

/* While SMEMBERS is read another client replaces members, each in one step, and
 * its own pipeline goes on. It never shows one more or one less. */
START_TEST(a_set_with_nodes_is_listed_as_of_one_moment) {
    enum { MEMBERS = 500, ROUNDS = 5, WRITES = 20 };
    struct cluster *one = cluster_start(1, "");
    struct raw reader, writer;
    raw_open(&reader, one->nodes[0].port);
    raw_open(&writer, one->nodes[0].port);
    raw_command(&writer, "EVAL \"for i = 1, 500 do redis.call('SADD', KEYS[1], i) end\" 1 s");
    (void)raw_reply(&writer);
    for (int round = 0; round <= ROUNDS; round++) {
        int writes = round < ROUNDS ? WRITES : 0;
        for (int i = 0; i < writes; i++) {
            raw_command(&writer, "EVAL \"local m = redis.call('SPOP', KEYS[1]) "
                                 "return redis.call('SADD', KEYS[1], m .. 'x')\" 1 s");
        }
        raw_command(&reader, "SMEMBERS s");
        raw_command(&reader, "SMEMBERS s");
        expect_members(&reader, MEMBERS);
        expect_members(&reader, MEMBERS);
        for (int i = 0; i < writes; i++) {
            raw_expect(&writer, ":1");
        }
    }
    raw_command(&reader, "SMEMBERS s");
    raw_command(&reader, "SADD s later");
    raw_command(&reader, "SMEMBERS s");
    expect_members(&reader, MEMBERS);
    raw_expect(&reader, ":1");
    expect_members(&reader, MEMBERS + 1);
    raw_close(&reader);
    raw_close(&writer);
    cluster_free(&one);
}
END_TEST

/* Side by side they would take 50 MB, and the client would be disconnected. */
START_TEST(a_pipeline_lists_one_set_with_nodes_at_a_time) {
    enum { LISTINGS = 50 };
    struct cluster *one = cluster_start(1, "maxmemory-clients 16mb\n");
    struct buf all = {0};
    struct raw raw;
    raw_open(&raw, one->nodes[0].port);
    raw_command(&raw, "EVAL \"for i = 1, 600 do redis.call('SADD', KEYS[1], i) end\" 1 s");
    (void)raw_reply(&raw);
    raw_command(&raw, "EVAL \"for i = 1, 5000 do "
                      "redis.call('SADD', KEYS[1], string.rep('x', 200) .. i) end\" 1 s");
    (void)raw_reply(&raw);
    for (int i = 0; i < LISTINGS; i++) {
        ck_assert_int_eq(buf_printf(&all, "SMEMBERS s\r\n"), RD_OK);
    }
    raw_send(&raw, buf_data(&all), buf_len(&all));
    buf_free(&all);
    for (int i = 0; i < LISTINGS; i++) {
        expect_members(&raw, 5600);
    }
    raw_close(&raw);
    cluster_free(&one);
}
END_TEST

/* Replies how many steps a whole HSCAN takes, if it shows as many fields as there are. */
#define COUNTS_STEPS                                                                               \
    "EVAL \"local at, steps, seen = '0', 0, 0 repeat "                                             \
    "local page = redis.call('HSCAN', KEYS[1], at) "                                               \
    "at, steps, seen = page[1], steps + 1, seen + #page[2] / 2 until at == '0' "                   \
    "return seen == redis.call('HLEN', KEYS[1]) and steps\" 1 h"

/* In the second round a field is a counter. HSCAN takes ten fields a step. */
START_TEST(a_long_hash_is_listed_as_by_a_script) {
    struct cluster *three = cluster_start(3, "");
    struct raw raw;
    raw_open(&raw, three->nodes[0].port);
    raw_command(&raw, "EVAL \"for i = 1, 9000 do redis.call('HSET', KEYS[1], i, i) end\" 1 h");
    (void)raw_reply(&raw);
    for (int round = 0; round < 2; round++) {
        struct buf listed = {0};
        size_t len;
        raw_command(&raw, "HGETALL h");
        raw_command(&raw, "EVAL \"return redis.call('HGETALL', KEYS[1])\" 1 h");
        raw_command(&raw, "HINCRBY h 17 1");
        expect_members(&raw, 18000);
        const uint8_t *bytes = raw_bytes(&raw, &len);
        ck_assert_int_eq(buf_append(&listed, bytes, len), RD_OK);
        expect_members(&raw, 18000);
        bytes = raw_bytes(&raw, &len);
        ck_assert(len == buf_len(&listed) && memcmp(bytes, buf_data(&listed), len) == 0);
        raw_expect(&raw, round == 0 ? ":18" : ":19");
        buf_free(&listed);
    }
    raw_command(&raw, COUNTS_STEPS);
    raw_expect(&raw, ":900");
    raw_close(&raw);
    cluster_free(&three);
}
END_TEST

static long long bytes_between_nodes(const struct cluster *cluster, size_t count) {
    long long bytes = 0;
    for (size_t i = 0; i < count; i++) {
        bytes += node_info(&cluster->nodes[i], "peer_bytes_out");
    }
    return bytes;
}

/* The replicas still have the long hash `h`, but it is not fetched to see that it has expired. */
static void must_miss_once_expired(const struct cluster *cluster, struct raw *raws, int count) {
    cluster_wait(cluster);
    raw_command(raws, "PEXPIRE h 1");
    raw_expect(raws, ":1");
    proc_sleep_ms(2);
    const long long before = bytes_between_nodes(cluster, (size_t)count);
    for (int i = 0; i < 10 * count; i++) {
        raw_command(&raws[i % count], "EXISTS h h");
        raw_expect(&raws[i % count], ":0");
    }
    ck_assert_int_lt(bytes_between_nodes(cluster, (size_t)count) - before, 2000000);
}

/* One of four nodes is no home replica. The hash has 200 KB, and is written beside the reads. Then
 * each node is suspended in turn, the one that computes the reads among them. */
START_TEST(a_field_of_a_long_hash_is_read_without_sending_the_hash) {
    enum { NODES = 4, ROUNDS = 40 };
    struct cluster *four = cluster_start(NODES, "anti-entropy no\nrequest-timeout 2000\n");
    struct raw raws[NODES];
    for (int i = 0; i < NODES; i++) {
        raw_open(&raws[i], four->nodes[i].port);
    }
    raw_command(raws, "EVAL \"for i = 1, 2000 do "
                      "redis.call('HSET', KEYS[1], i, string.rep('x', 80)) end\" 1 h");
    (void)raw_reply(raws);
    raw_command(raws, "DYNQUORUM W 3");
    (void)raw_reply(raws);
    raw_command(raws, "HSET h n 1");
    raw_expect(raws, ":1");
    const long long before = bytes_between_nodes(four, NODES);
    for (int round = 0; round < ROUNDS; round++) {
        for (int i = 0; i < NODES; i++) {
            raw_command(&raws[i], i == round % NODES ? "HSET h n 1" : "HSTRLEN h 17");
        }
        for (int i = 0; i < NODES; i++) {
            raw_expect(&raws[i], i == round % NODES ? ":0" : ":80");
        }
    }
    for (int i = 0; i < NODES * NODES; i++) {
        raw_command(&raws[i % NODES], "EXISTS h none h");
        raw_expect(&raws[i % NODES], ":2");
        raw_command(&raws[i % NODES], "MGET h");
        raw_expect(&raws[i % NODES], "[nil]");
    }
    ck_assert_int_lt(bytes_between_nodes(four, NODES) - before, 1000000);
    for (int i = 0; i < NODES; i++) {
        node_pause(&four->nodes[i]);
        for (int other = 1; other < NODES; other++) {
            raw_command(&raws[(i + other) % NODES], "HLEN h");
            raw_command(&raws[(i + other) % NODES], "EXISTS h");
        }
        for (int other = 1; other < NODES; other++) {
            raw_expect(&raws[(i + other) % NODES], ":2001");
            raw_expect(&raws[(i + other) % NODES], ":1");
        }
        node_resume(&four->nodes[i]);
    }
    must_miss_once_expired(four, raws, NODES);
    for (int i = 0; i < NODES; i++) {
        raw_close(&raws[i]);
    }
    cluster_free(&four);
}
END_TEST

static void load_script(struct raw *raw, const char *text, char name[41]) {
    struct buf command = {0};
    ck_assert_int_eq(buf_printf(&command, "SCRIPT LOAD \"%s\"\r\n", text), RD_OK);
    send_times(raw, &command, 1);
    buf_free(&command);
    const char *reply = raw_reply(raw);
    const size_t len = strspn(reply + strcspn(reply, "0123456789abcdef"), "0123456789abcdef");
    ck_assert_msg(len == 40, "%s", reply);
    snprintf(name, 41, "%s", reply + strcspn(reply, "0123456789abcdef"));
}

static void expect_number(struct raw *raw, unsigned number) {
    char text[16];
    snprintf(text, sizeof text, ":%u", number);
    raw_expect(raw, text);
}

/* Each script names another key of its slot, and counts under one that it does not name. */
START_TEST(scripts_keep_their_order_within_a_slot) {
    enum { SLOTS = 8, ROUNDS = 60, PLAIN_EACH = 7 };
    struct cluster *three = cluster_start(3, "");
    struct buf all = {0};
    struct raw raw;
    char name[41];
    raw_open(&raw, three->nodes[0].port);
    load_script(&raw, "return redis.call('INCR', ARGV[1])", name);
    for (unsigned i = 0; i < SLOTS * ROUNDS; i++) {
        const unsigned slot = i % SLOTS;
        ck_assert_int_eq(
            i % PLAIN_EACH == 0 && i < SLOTS * ROUNDS / 2
                ? buf_printf(&all, "INCR {%u}n\r\n", slot)
                : buf_printf(&all, "EVALSHA %s 1 {%u}%u {%u}n\r\n", name, slot, i, slot),
            RD_OK);
    }
    send_times(&raw, &all, 1);
    for (unsigned i = 0; i < SLOTS * ROUNDS; i++) {
        expect_number(&raw, i / SLOTS + 1);
    }
    buf_free(&all);
    raw_close(&raw);
    cluster_free(&three);
}
END_TEST

/* The command is named in the text, or in an argument. */
START_TEST(scripts_publish_in_their_order) {
    enum { MESSAGES = 200 };
    struct cluster *three = cluster_start(3, "");
    struct buf all = {0};
    struct raw raw, listener;
    char name[41], text[64];
    raw_open(&raw, three->nodes[0].port);
    raw_open(&listener, three->nodes[0].port);
    raw_command(&listener, "SUBSCRIBE c");
    (void)raw_reply(&listener);
    snprintf(text, sizeof text, "redis.call(%s,'c',KEYS[1]) return 1",
             _i ? "ARGV[1]" : "'Publish'");
    load_script(&raw, text, name);
    for (unsigned i = 0; i < MESSAGES; i++) {
        ck_assert_int_eq(
            buf_printf(&all, "EVALSHA %s 1 <%u> %s\r\n", name, i, _i ? "PUBLISH" : "x"), RD_OK);
    }
    send_times(&raw, &all, 1);
    for (unsigned i = 0; i < MESSAGES; i++) {
        snprintf(text, sizeof text, "<%u>", i);
        expect_number(&raw, 1);
        ck_assert_ptr_nonnull(strstr(raw_reply(&listener), text));
    }
    buf_free(&all);
    raw_close(&raw);
    raw_close(&listener);
    cluster_free(&three);
}
END_TEST

#define TRANSACTION "MULTI\r\nINCR n\r\nEXEC\r\n"

/* Each EXEC holds up what stands behind it, and its reply finds the connection closed. */
START_TEST(a_pipeline_outlives_its_connection) {
    struct cluster *one = cluster_start(1, "");
    struct buf transaction = {0};
    struct client other;
    struct raw raw;
    client_open(&other, one->nodes[0].port);
    ck_assert_int_eq(buf_printf(&transaction, TRANSACTION), RD_OK);
    raw_open(&raw, one->nodes[0].port);
    node_pause(&one->nodes[0]); /* a single node discards nothing for that */
    send_times(&raw, &transaction, 20);
    raw_close(&raw);
    node_resume(&one->nodes[0]);
    expect_soon(&other, "\"20\"", "GET n");
    WAIT_FOR(client_info(&other, "connected_clients") == 1);
    buf_free(&transaction);
    client_close(&other);
    cluster_free(&one);
}
END_TEST

START_TEST(a_paused_pipeline_ends_with_its_connection) {
    struct cluster *one = cluster_start(1, "");
    struct buf transaction = {0};
    struct client other;
    struct raw raw;
    client_open(&other, one->nodes[0].port);
    expect(&other, "+OK", "CLIENT PAUSE 100000 WRITE");
    ck_assert_int_eq(buf_printf(&transaction, TRANSACTION), RD_OK);
    raw_open(&raw, one->nodes[0].port);
    send_times(&raw, &transaction, 20);
    expect_soon(&other, "*cmd=exec*", "CLIENT LIST");
    raw_close(&raw);
    expect(&other, "+OK", "CLIENT UNPAUSE");
    WAIT_FOR(client_info(&other, "connected_clients") == 1);
    expect(&other, ":1", "INCR n");
    buf_free(&transaction);
    client_close(&other);
    cluster_free(&one);
}
END_TEST

START_TEST(scripts_that_wait_get_the_new_rights) {
    struct cluster *one = cluster_start(1, "");
    struct buf all = {0};
    struct client admin;
    struct raw raw;
    char name[41];
    client_open(&admin, one->nodes[0].port);
    expect(&admin, "+OK", "ACL SETUSER app on >secret allkeys allchannels allcommands");
    raw_open(&raw, one->nodes[0].port);
    raw_command(&raw, "AUTH app secret");
    raw_expect(&raw, "+OK");
    load_script(&raw, "return redis.call('INCR', KEYS[1])", name);
    expect(&admin, "+OK", "CLIENT PAUSE 100000 WRITE");
    ck_assert_int_eq(buf_printf(&all, "PING\r\nEVALSHA %s 1 a\r\nEVALSHA %s 1 b\r\n", name, name),
                     RD_OK);
    send_times(&raw, &all, 1);
    raw_expect(&raw, "+PONG");
    expect(&admin, "+OK", "ACL SETUSER app -incr");
    expect(&admin, "+OK", "CLIENT UNPAUSE");
    ck_assert_int_eq(raw_reply(&raw)[0], '-');
    ck_assert_int_eq(raw_reply(&raw)[0], '-');
    expect(&admin, ":0", "EXISTS a b");
    buf_free(&all);
    raw_close(&raw);
    client_close(&admin);
    cluster_free(&one);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("pipelines");
    TCase *tcase = run_group(suite, start, stop), *own = run_group(suite, NULL, NULL);
    tcase_add_test(tcase, large_writes_that_reply_may_come_first);
    tcase_add_test(tcase, many_small_reads_may_come_first);
    tcase_add_test(tcase, commands_take_effect_before_their_replies_are_read);
    tcase_add_test(tcase, who_never_reads_is_cut_off);
    tcase_add_test(tcase, all_clients_together_have_a_limit);
    tcase_add_test(tcase, all_that_a_client_has_counts);
    tcase_add_test(own, the_limit_is_checked_after_each_large_reply);
    tcase_add_test(own, counts_see_what_stands_before_them);
    tcase_add_test(own, counts_see_a_flush_before_them);
    tcase_add_test(own, a_set_with_nodes_is_listed_as_of_one_moment);
    tcase_add_test(own, a_pipeline_lists_one_set_with_nodes_at_a_time);
    tcase_add_test(own, a_field_of_a_long_hash_is_read_without_sending_the_hash);
    tcase_add_test(own, a_long_hash_is_listed_as_by_a_script);
    tcase_add_test(own, scripts_keep_their_order_within_a_slot);
    tcase_add_loop_test(own, scripts_publish_in_their_order, 0, 2);
    tcase_add_test(own, a_pipeline_outlives_its_connection);
    tcase_add_test(own, a_paused_pipeline_ends_with_its_connection);
    tcase_add_test(own, scripts_that_wait_get_the_new_rights);
    return run_tests(suite);
}
