/* Each directive that CONFIG SET changes has its new value take effect in a server that runs.
 *
 * One node serves most of them; a cluster that compares as good as nothing by itself shows those
 * about replicas, some of them while a node is off. The last test asks a node what can be
 * changed, and wants a row for each. */
#include <fcntl.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"
#include "redis-tests/lib/show.h"
#include "tests/lib/certificates.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define KEYS 40

static struct cluster *cluster;
static int tls_port;
static char certificates[PROC_PATH], outer[64];

static void set(struct client *c, const char *name, const char *value) {
    expect(c, "+OK", "CONFIG SET %s %s", name, value);
}

/* ---- clients --------------------------------------------------------------------------------- */

static void timeout(struct client *c) {
    struct raw raw;
    raw_open(&raw, cluster->nodes[0].port);
    set(c, "timeout", "1");
    raw_expect(&raw, "closed");
    raw_close(&raw);
    client_close(c); /* it may have been idle, too */
    client_open(c, cluster->nodes[0].port);
    set(c, "timeout", "0");
}

/* The system says of each connection which timer runs; 2: the one of the probes. */
static int keepalive_timers(int port) {
    struct buf out = {0};
    int status = proc_run(&out,
                          "awk -v p=\":$(printf %%04X %d)\" 'index($2, p) && $4 == \"01\" && "
                          "$6 ~ /^02:/ { n++ } END { print n + 0 }' /proc/net/tcp",
                          port);
    ck_assert_int_eq(status, 0);
    int count = (int)strtol(show_text(&out), NULL, 10);
    buf_free(&out);
    return count;
}

static void tcp_keepalive(struct client *c) {
    struct raw without, with;
    int port = cluster->nodes[0].port;
    set(c, "tcp-keepalive", "0");
    raw_open(&without, port);
    raw_command(&without, "PING");
    raw_expect(&without, "+PONG");
    WAIT_FOR(keepalive_timers(port) == 1); /* of `c`; while an answer is under way it is another */
    set(c, "tcp-keepalive", "300");
    raw_open(&with, port);
    raw_command(&with, "PING");
    raw_expect(&with, "+PONG");
    WAIT_FOR(keepalive_timers(port) == 2);
    raw_close(&with);
    raw_close(&without);
}

static void sentinel_master_names(struct client *c) {
    set(c, "sentinel-master-names", "' shop  jobs'");
    expect(c, "[[\"name\", \"shop\", *], [\"name\", \"jobs\", *]]", "SENTINEL MASTERS");
    set(c, "sentinel-master-names", "''");
    expect(c, "[]", "SENTINEL MASTERS");
}

static void notify_keyspace_events(struct client *c) {
    struct raw raw;
    raw_open(&raw, cluster->nodes[0].port);
    raw_command(&raw, "SUBSCRIBE __keyevent@0__:set");
    raw_expect(&raw, "[\"subscribe\", *");
    expect(c, "+OK", "SET unheard 1");
    set(c, "notify-keyspace-events", "$E");
    expect(c, "+OK", "SET heard 1");
    raw_expect(&raw, "[\"message\", *, \"heard\"]");
    expect(c, "+OK", "CONFIG SET notify-keyspace-events \"\"");
    raw_close(&raw);
}

static void tracking_table_max_keys(struct client *c) {
    set(c, "tracking-table-max-keys", "2");
    expect(c, "+OK", "CLIENT TRACKING on");
    expect(c, "*", "MGET a b c");
    ck_assert_int_eq(client_info(c, "tracking_total_keys"), 2);
}

/* `small` sets small values, then `large` one of 4 MB. Returns how many have had to wait. */
static long long delayed_after(struct client *small, struct client *large) {
    static const char value[4 << 20];
    const char *argv[] = {"SET", "large", value};
    const size_t lengths[] = {3, 5, sizeof value};
    for (int i = 0; i < 3; i++) {
        expect(small, "+OK", "SET small %d", i);
    }
    redisReply *reply = client_call(large, 3, argv, lengths);
    ck_assert(reply != NULL && reply->type == REDIS_REPLY_STATUS);
    freeReplyObject(reply);
    return client_info(large, "large_values_delayed");
}

static void large_value_share(struct client *c) {
    struct client other;
    client_open(&other, cluster->nodes[0].port);
    set(c, "large-value-share", "100");
    for (int i = 0; i < 2; i++) {
        ck_assert_int_eq(delayed_after(&other, c), 0);
    }
    set(c, "large-value-share", "1");
    for (int i = 0; i < 2; i++) {
        ck_assert_int_eq(delayed_after(c, c), 0); /* nobody waits for his own small writes */
    }
    WAIT_FOR(delayed_after(&other, c) > 0);
    set(c, "large-value-share", "100");
    expect(c, ":2", "DEL small large");
    client_close(&other);
}

static void maxclients(struct client *c) {
    struct raw raw;
    WAIT_FOR(client_info(c, "connected_clients") == 1);
    set(c, "maxclients", "1");
    raw_open(&raw, cluster->nodes[0].port);
    raw_expect(&raw, "-ERR max number of clients reached");
    raw_close(&raw);
    set(c, "maxclients", "1000");
}

/* Who is let in at the port for peers, and is none, is dropped for what he says; both is logged. */
static bool lets_peers_in(struct client *c) {
    const struct node *node = &cluster->nodes[0];
    size_t refused = node_log_lines(node, "Refused peer");
    size_t dropped = node_log_lines(node, "Dropped the link to peer");
    set(c, "loglevel", "verbose"); /* each of them */
    ck_assert_int_eq(proc_run(NULL,
                              "bash -c 'exec 3<>/dev/tcp/%s/%d && printf \"x\\r\\n\" >&3 && "
                              "cat <&3'; true",
                              outer, node->bus_port),
                     0);
    WAIT_FOR(node_log_lines(node, "Refused peer") +
                 node_log_lines(node, "Dropped the link to peer") ==
             refused + dropped + 1);
    set(c, "loglevel", "notice");
    return node_log_lines(node, "Refused peer") == refused;
}

static bool serves_strangers(void) {
    struct buf out = {0};
    ck_assert_int_eq(
        proc_run(&out, "redis-cli -h %s -p %d PING || true", outer, cluster->nodes[0].port), 0);
    bool serves = strcmp(show_text(&out), "PONG\n") == 0;
    buf_free(&out);
    return serves;
}

static void protected_mode(struct client *c) {
    if (outer[0] == '\0') {
        return; /* this machine has no other address */
    }
    for (int i = 0; i < 2; i++) {
        ck_assert(!serves_strangers() && !lets_peers_in(c));
        set(c, "protected-mode", "no");
        ck_assert(serves_strangers() && lets_peers_in(c));
        set(c, "protected-mode", "yes");
    }
}

/* check_cache.c has the rest. */
static void maxmemory(struct client *c) {
    expect(c, "+OK", "SET volatile 1 EX 1000");
    set(c, "maxmemory", "1");
    expect_soon(c, "-OOM *", "SET lasting 1");
    set(c, "maxmemory", "0");
    expect(c, "+OK", "SET lasting 1");
}

static void maxmemory_policy(struct client *c) {
    expect(c, "+OK", "SET volatile 1 EX 1000");
    set(c, "maxmemory-policy", "volatile-ttl");
    set(c, "maxmemory", "1");
    expect_soon(c, ":0", "EXISTS volatile");
    set(c, "maxmemory", "0");
    set(c, "maxmemory-policy", "noeviction");
}

static void database_maxmemory(struct client *c) {
    expect(c, "+OK", "SELECT 3");
    expect(c, "+OK", "SET volatile 1 EX 1000");
    expect(c, "+OK", "CONFIG SET database-maxmemory '3 1 volatile-ttl'");
    expect_soon(c, ":0", "EXISTS volatile");
    expect(c, "+OK", "CONFIG SET database-maxmemory ''");
    expect(c, "+OK", "SELECT 0");
}

/* One that has much of its own in memory has to go. */
static void maxmemory_clients(struct client *c) {
    struct raw raw;
    static char half[3000000];
    raw_open(&raw, cluster->nodes[0].port);
    raw_send(&raw, "*3\r\n$3\r\nSET\r\n$1\r\na\r\n$4000000\r\n", 30);
    raw_send(&raw, half, sizeof half);
    set(c, "maxmemory-clients", "1mb");
    raw_expect(&raw, "closed");
    raw_close(&raw);
    set(c, "maxmemory-clients", "25%");
}

/* A read of another slot overtakes a paused write, or waits for it. */
static void ordered_pipelines(struct client *c) {
    static const char sent[] = "PING\r\nSET first 1\r\nGET second\r\n";
    expect(c, "+OK", "SET second there");
    for (int ordered = 1; ordered >= 0; ordered--) {
        struct raw raw;
        set(c, "ordered-pipelines", ordered ? "yes" : "no");
        expect(c, "+OK", "CLIENT PAUSE 100000 WRITE");
        const long long hits = client_info(c, "keyspace_hits");
        raw_open(&raw, cluster->nodes[0].port);
        ck_assert(raw_send(&raw, sent, strlen(sent)));
        raw_expect(&raw, "+PONG");
        WAIT_FOR(client_info(c, "keyspace_hits") == hits + !ordered);
        expect(c, "+OK", "CLIENT UNPAUSE");
        raw_expect(&raw, "+OK");
        raw_expect(&raw, "\"there\"");
        raw_close(&raw);
    }
}

/* A loop of many milliseconds is stopped after one, and ends if it may take a minute. */
static void script_time_limit(struct client *c) {
    static const char loop[] = "EVAL \"for i = 1, 20000000 do end return 1\" 0";
    set(c, "script-time-limit", "1");
    expect(c, "-*script-time-limit*", "%s", loop);
    set(c, "script-time-limit", "60000");
    expect(c, ":1", "%s", loop);
    set(c, "script-time-limit", "10000");
}

static void max_transaction_size(struct client *c) {
    for (int is_small = 1; is_small >= 0; is_small--) {
        set(c, "max-transaction-size", is_small ? "1024" : "0");
        expect(c, "+OK", "MULTI");
        expect(c, is_small ? "-TOOLARGE *" : "+QUEUED", "ECHO %02000d", 0);
        expect(c, "+OK", "DISCARD");
    }
}

/* A stream takes the settings that hold when it is first given an idempotent id. */
static void stream_idmp_maxsize(struct client *c) {
    set(c, "stream-idmp-maxsize", "1");
    expect(c, "*", "XADD few IDMP p a * f v");
    expect(c, "*", "XADD few IDMP p b * f v");
    expect(c, "*", "XADD few IDMP p a * f v");
    expect(c, ":3", "XLEN few");
    set(c, "stream-idmp-maxsize", "100");
}

static void bf_error_rate(struct client *c) {
    set(c, "bf-error-rate", "1e-30");
    expect(c, ":1", "BF.ADD exact x");
    set(c, "bf-error-rate", "0.01");
    expect(c, ":1", "BF.ADD usual x");
    const long long usual_bytes = strtoll(ask(c, "BF.INFO usual SIZE") + 2, NULL, 10);
    ck_assert_int_gt(strtoll(ask(c, "BF.INFO exact SIZE") + 2, NULL, 10), 5 * usual_bytes);
}

static void bf_initial_size(struct client *c) {
    set(c, "bf-initial-size", "7");
    expect(c, "[:1]", "EVAL \"return redis.call('BF.MADD', KEYS[1], 'x')\" 1 seven");
    expect(c, "[:7]", "BF.INFO seven CAPACITY");
    set(c, "bf-initial-size", "100");
}

static void bf_expansion_factor(struct client *c) {
    set(c, "bf-expansion-factor", "5");
    expect(c, "+OK", "BF.RESERVE fivefold 0.1 10");
    expect(c, "[:5]", "BF.INFO fivefold EXPANSION");
    set(c, "bf-expansion-factor", "0");
    expect(c, "[:1, -ERR non scaling filter is full]", "BF.INSERT fixed CAPACITY 1 ITEMS a b");
    set(c, "bf-expansion-factor", "2");
}

static void stream_idmp_duration(struct client *c) {
    set(c, "stream-idmp-duration", "7");
    expect(c, "*", "XADD brief IDMP p a * f v");
    expect(c, "*\"idmp-duration\", :7, *", "XINFO STREAM brief");
    set(c, "stream-idmp-duration", "100");
}

/* os.clock is the processor time of a thread, and that of the background has only just begun. */
static void busy_reply_threshold(struct client *c) {
    static const char in_background[] =
        "EVAL \"local t = os.clock() for i = 1, 2000000 do end return t < 0 + ARGV[1]\" 0";
    char before[32];
    snprintf(before, sizeof before, "%s", ask(c, "EVAL 'return tostring(os.clock())' 0"));
    set(c, "busy-reply-threshold", "1");
    expect(c, ":1", "%s %s", in_background, before);
    set(c, "busy-reply-threshold", "9223372036854775807");
    expect(c, "nil", "%s %s", in_background, before);
    set(c, "busy-reply-threshold", "100");
}

static void requirepass(struct client *c) {
    struct client other;
    set(c, "requirepass", "x");
    client_open(&other, cluster->nodes[0].port);
    expect(&other, "-NOAUTH *", "GET a");
    client_close(&other);
    set(c, "requirepass", "\"\"");
}

static void acl_pubsub_default(struct client *c) {
    set(c, "acl-pubsub-default", "allchannels");
    expect(c, "+OK", "ACL SETUSER early +publish");
    set(c, "acl-pubsub-default", "resetchannels");
    expect(c, "+OK", "ACL SETUSER late +publish");
    expect(c, "+OK", "ACL DRYRUN early PUBLISH news text");
    expect(c, "*no permissions*", "ACL DRYRUN late PUBLISH news text");
}

static void acllog_max_len(struct client *c) {
    set(c, "acllog-max-len", "0");
    expect(c, "-WRONGPASS *", "AUTH nobody x");
    expect(c, "[]", "ACL LOG");
    set(c, "acllog-max-len", "128");
    expect(c, "-WRONGPASS *", "AUTH nobody x");
    expect(c, "*\"nobody\"*", "ACL LOG");
}

/* Whether a node that has `secret` is let in. */
static bool lets_join(const char *secret) {
    static const char refused[] = "cluster-secret differs", born[] = "has joined cluster";
    char directives[128];
    struct cluster *other = cluster_make(1, "");
    struct node *node = &other->nodes[0];
    snprintf(directives, sizeof directives, "seed 127.0.0.1:%d\ncluster-secret %s\n",
             cluster->nodes[0].bus_port, secret);
    node_configure(node, other, directives);
    node_launch(node);
    WAIT_FOR(node_log_lines(node, refused) + node_log_lines(node, born) > 0);
    bool joins = node_log_lines(node, refused) == 0;
    cluster_free(&other);
    return joins;
}

/* Who is let in becomes a member, and is gone after that. */
static void cluster_secret(struct client *c) {
    ck_assert(!lets_join("one"));
    set(c, "cluster-secret", "one");
    ck_assert(lets_join("one"));
}

static void cluster_secret_previous(struct client *c) {
    ck_assert(!lets_join("two"));
    set(c, "cluster-secret-previous", "two");
    ck_assert(lets_join("two"));
    set(c, "cluster-secret-previous", "\"\"");
    ck_assert(!lets_join("two"));
}

static void proto_max_bulk_len(struct client *c) {
    struct raw raw;
    set(c, "proto-max-bulk-len", "1mb");
    raw_open(&raw, cluster->nodes[0].port);
    raw_send(&raw, "*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1048577\r\n", 30);
    raw_expect(&raw, "-ERR Protocol error: invalid bulk length");
    raw_close(&raw);
    set(c, "proto-max-bulk-len", "64mb");
}

static void client_query_buffer_limit(struct client *c) {
    struct raw raw;
    static char half[800000];
    set(c, "client-query-buffer-limit", "1mb");
    raw_open(&raw, cluster->nodes[0].port);
    raw_send(&raw, "*3\r\n$3\r\nSET\r\n$800000\r\n", 22);
    raw_send(&raw, half, sizeof half);
    raw_send(&raw, "\r\n$800000\r\n", 11);
    raw_send(&raw, half, sizeof half);
    const char *said = raw_reply(&raw);
    ck_assert_msg(strcmp(said, "closed") == 0 || strncmp(said, "-ERR ", 5) == 0, "%s", said);
    raw_close(&raw);
    set(c, "client-query-buffer-limit", "1gb");
}

static void client_output_buffer_limit(struct client *c) {
    struct raw raw;
    expect(c, "+OK", "SET big %0900000d", 1);
    set(c, "client-output-buffer-limit", "\"normal 2mb 0 0\"");
    raw_open(&raw, cluster->nodes[0].port);
    for (int i = 0; i < 100; i++) {
        raw_command(&raw, "GET big");
    }
    WAIT_FOR(client_info(c, "client_output_buffer_limit_disconnections") == 1);
    raw_close(&raw);
    set(c, "client-output-buffer-limit", "\"normal 0 0 0\"");
}

/* ---- logs ------------------------------------------------------------------------------------ */

/* Who says nonsense to the port for peers is in the log once in ten seconds, or with `verbose` each
 * time. */
static void loglevel(struct client *c) {
    static const char line[] = "Dropped the link to peer";
    const struct node *node = &cluster->nodes[0];
    size_t before = node_log_lines(node, line);
    struct raw raw;
    set(c, "loglevel", "verbose");
    for (size_t i = 1; i <= 3; i++) {
        raw_open(&raw, node->bus_port);
        raw_send(&raw, "x\r\n", 3);
        WAIT_FOR(node_log_lines(node, line) == before + i);
        raw_close(&raw);
    }
    set(c, "loglevel", "notice");
}

/* With `debug` the log has what comes from other nodes, too. */
static void trace(struct client *c) {
    const struct node *node = &cluster->nodes[0];
    ck_assert_uint_eq(node_log_lines(node, " frame "), 0);
    set(c, "loglevel", "debug");
    WAIT_FOR(node_log_lines(node, " frame ") > 0);
    set(c, "loglevel", "notice");
}

static void slowlog_log_slower_than(struct client *c) {
    expect(c, "+OK", "SLOWLOG RESET");
    set(c, "slowlog-log-slower-than", "0");
    expect(c, "+PONG", "PING");
    ck_assert_str_ne(ask(c, "SLOWLOG LEN"), ":0");
    set(c, "slowlog-log-slower-than", "10000");
}

static void latency_monitor_threshold(struct client *c) {
    expect(c, "[]", "LATENCY LATEST");
    set(c, "latency-monitor-threshold", "1");
    for (int i = 0; i < 1000 && strcmp(ask(c, "LATENCY LATEST"), "[]") == 0; i++) {
        expect(c, ":15000001", "SETRANGE large:%d 15000000 x", i % 3);
    }
    ck_assert_str_ne(ask(c, "LATENCY LATEST"), "[]");
    set(c, "latency-monitor-threshold", "0");
}

static void slowlog_max_len(struct client *c) {
    set(c, "slowlog-log-slower-than", "0");
    set(c, "slowlog-max-len", "2");
    for (int i = 0; i < 5; i++) {
        expect(c, "+PONG", "PING");
    }
    expect(c, ":2", "SLOWLOG LEN");
    expect(c, "+OK", "CONFIG SET slowlog-log-slower-than 10000 slowlog-max-len 128");
}

/* ---- the store ------------------------------------------------------------------------------- */

/* What the disk gets for it is seen by tests/unit/store/check_store_power.c. */
static void appendfsync(struct client *c) {
    static const char *const modes[] = {"always", "no", "everysec"};
    for (size_t i = 0; i < COUNT(modes); i++) {
        char shown[64];
        set(c, "appendfsync", modes[i]);
        expect(c, "+OK", "SET a %s", modes[i]);
        snprintf(shown, sizeof shown, "\"*appendfsync:%s\\r\\n*\"", modes[i]);
        expect(c, shown, "INFO persistence");
    }
}

/* ---- TLS ------------------------------------------------------------------------------------- */

static bool lets_in(const char *name) {
    struct raw raw;
    bool in = raw_open_tls(&raw, tls_port, certificates, name);
    if (in) {
        raw_command(&raw, "PING");
        in = strcmp(raw_reply(&raw), "+PONG") == 0;
    }
    raw_close(&raw);
    return in;
}

static void tls_auth_clients(struct client *c) {
    ck_assert(!lets_in(NULL));
    set(c, "tls-auth-clients", "no");
    ck_assert(lets_in(NULL));
    set(c, "tls-auth-clients", "yes");
}

static void tls_ca_cert_file(struct client *c) {
    char file[2 * PROC_PATH];
    ck_assert(lets_in("client") && !lets_in("stranger"));
    snprintf(file, sizeof file, "%s/other.crt", certificates);
    set(c, "tls-ca-cert-file", file);
    ck_assert(!lets_in("client") && lets_in("stranger"));
    snprintf(file, sizeof file, "%s/ca.crt", certificates);
    set(c, "tls-ca-cert-file", file);
}

static void expect_certificate(const char *name) {
    struct buf out = {0};
    int status = proc_run(&out,
                          "openssl s_client -connect 127.0.0.1:%d </dev/null 2>/dev/null | grep "
                          "-E 'subject.*CN *= *%s$'",
                          tls_port, name);
    ck_assert_msg(status == 0, "%s: %s", name, show_text(&out));
    buf_free(&out);
}

/* Read with the others; whom this node dials with it is seen in check_tls.c. */
static void tls_client_cert_file(struct client *c) {
    expect(c, "-ERR *tls-client-cert-file*", "CONFIG SET tls-client-cert-file /nonexistent");
    expect(c, "+OK",
           "CONFIG SET tls-client-cert-file %s/client.crt tls-client-key-file %s/client.key",
           certificates, certificates);
    expect(c, "+OK", "CONFIG SET tls-client-cert-file \"\" tls-client-key-file \"\"");
}

/* They belong together, so they change together. */
static void tls_cert_file(struct client *c) {
    expect(c, "+OK", "CONFIG SET tls-cert-file %s/client.crt tls-key-file %s/client.key",
           certificates, certificates);
    expect_certificate("client");
    expect(c, "-ERR *", "CONFIG SET tls-key-file %s/node.key", certificates);
    expect(c, "+OK", "CONFIG SET tls-cert-file %s/node.crt tls-key-file %s/node.key", certificates,
           certificates);
    expect_certificate("node");
}

/* ---- replicas -------------------------------------------------------------------------------- */

static void read_quorum(struct client *c) {
    set(c, "read-quorum", "2");
    expect(c, "[\"n\", :2, \"r\", :2, *]", "DYNQUORUM");
    set(c, "read-quorum", "1");
    expect(c, "[\"n\", :2, \"r\", :1, *]", "DYNQUORUM");
}

/* How many new keys of KEYS can be written. Of some the home that is off has to have a copy. */
static int writable(struct client *c) {
    static int written;
    int count = 0;
    for (int i = 0; i < KEYS; i++) {
        count += strcmp(ask(c, "SET key:%d x", written++), "+OK") == 0;
    }
    return count;
}

static void write_quorum(struct client *c) {
    set(c, "sloppy-quorum", "no");
    ck_assert_int_lt(writable(c), KEYS);
    set(c, "write-quorum", "1");
    ck_assert_int_eq(writable(c), KEYS);
    expect(c, "+OK", "CONFIG SET write-quorum 2 sloppy-quorum yes");
}

static void sloppy_quorum(struct client *c) {
    ck_assert_int_eq(writable(c), KEYS);
    set(c, "sloppy-quorum", "no");
    ck_assert_int_lt(writable(c), KEYS);
    set(c, "sloppy-quorum", "yes");
    ck_assert_int_eq(writable(c), KEYS);
}

static void hinted_handoff(struct client *c) {
    set(c, "hinted-handoff", "no");
    ck_assert_int_lt(writable(c), KEYS);
    set(c, "hinted-handoff", "yes");
    ck_assert_int_eq(writable(c), KEYS);
}

static void max_hints(struct client *c) {
    struct client other;
    client_open(&other, cluster->nodes[1].port);
    set(c, "max-hints", "0");
    set(&other, "max-hints", "0");
    ck_assert_int_lt(writable(c), KEYS);
    set(&other, "max-hints", "1gb");
    set(c, "max-hints", "1gb");
    ck_assert_int_eq(writable(c), KEYS);
    client_close(&other);
}

static void set_all(const char *name, const char *value) {
    for (size_t i = 0; i < cluster->count; i++) {
        struct client each;
        client_open(&each, cluster->nodes[i].port);
        set(&each, name, value);
        client_close(&each);
    }
}

/* Brings the third node back. A byte per second delivers nothing. */
static void handoff_rate(struct client *c) {
    struct client other;
    client_open(&other, cluster->nodes[1].port);
    ck_assert_int_eq(writable(c), KEYS);
    node_start(&cluster->nodes[2]);
    cluster_wait(cluster);
    ck_assert_int_gt(client_info(c, "hints_pending") + client_info(&other, "hints_pending"), 0);
    set_all("handoff-rate", "0");
    WAIT_FOR(client_info(c, "hints_pending") + client_info(&other, "hints_pending") == 0);
    client_close(&other);
}

/* Of all nodes: which of two begins to compare is their affair. */
static long long exchanges(void) {
    long long sum = 0;
    for (size_t i = 0; i < cluster->count; i++) {
        sum += node_info(&cluster->nodes[i], "antientropy_exchanges");
    }
    return sum;
}

static void anti_entropy(struct client *c) {
    (void)c;
    set_all("anti-entropy-interval", "100");
    long long before = exchanges();
    set_all("anti-entropy", "yes");
    WAIT_FOR(exchanges() > before + 5);
    set_all("anti-entropy", "no");
}

/* A shorter one holds at once, not when the longer one is over. */
static void anti_entropy_interval(struct client *c) {
    (void)c;
    set_all("anti-entropy-interval", "86400000");
    set_all("anti-entropy", "yes");
    long long before = exchanges();
    set_all("anti-entropy-interval", "100");
    WAIT_FOR(exchanges() > before + 20);
    set_all("anti-entropy", "no");
}

static void tombstone_grace(struct client *c) {
    for (int i = 0; i < KEYS; i++) { /* this node has copies of most */
        expect(c, "+OK", "SET gone:%d x", i);
        expect(c, ":1", "DEL gone:%d", i);
    }
    WAIT_FOR(client_info(c, "tombstones") > 0);
    set_all("tombstone-grace", "0");
    WAIT_FOR(client_info(c, "tombstones") == 0);
}

/* ---- the table ------------------------------------------------------------------------------- */

struct setting {
    const char *name;
    void (*shows)(struct client *c);
};

/* ---- many connections at once ---------------------------------------------------------------- */

#define CROWD 20

/* How many of a crowd at `port` the node has accepted when it serves a client that came after them.
 * Returns when it has accepted all. */
static long long open_crowd(struct client *c, int port, struct raw crowd[CROWD]) {
    struct node *node = &cluster->nodes[0];
    struct raw old;
    raw_open(&old, node->port);
    raw_command(&old, "PING");
    raw_expect(&old, "+PONG");
    const long long before = client_info(c, "total_connections_received");
    node_pause(node);
    for (int i = 0; i < CROWD; i++) {
        raw_open(&crowd[i], port);
    }
    raw_command(&old, "INFO stats");
    node_resume(node);
    const char *field = strstr(raw_reply(&old), "total_connections_received:");
    const long long accepted = strtoll(strchr(field, ':') + 1, NULL, 10) - before;
    WAIT_FOR(client_info(c, "total_connections_received") == before + CROWD);
    raw_close(&old);
    return accepted;
}

static void close_crowd(struct raw crowd[CROWD]) {
    for (int i = 0; i < CROWD; i++) {
        raw_close(&crowd[i]);
    }
}

static void max_new_connections(struct client *c) {
    struct raw crowd[CROWD];
    ck_assert_int_le(open_crowd(c, cluster->nodes[0].port, crowd), 10);
    close_crowd(crowd);
    set(c, "max-new-connections-per-cycle", "3");
    ck_assert_int_le(open_crowd(c, cluster->nodes[0].port, crowd), 3);
    close_crowd(crowd);
    set(c, "max-new-connections-per-cycle", "10");
}

/* Sends the first message of a handshake, and does not wait for the answer. */
static void say_hello(struct raw *raw, SSL_SESSION *session) {
    char path[PROC_PATH + 16];
    const int flags = fcntl(raw->fd, F_GETFL);
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    snprintf(path, sizeof path, "%s/client.crt", certificates);
    ck_assert_int_eq(SSL_CTX_use_certificate_file(context, path, SSL_FILETYPE_PEM), 1);
    snprintf(path, sizeof path, "%s/client.key", certificates);
    ck_assert_int_eq(SSL_CTX_use_PrivateKey_file(context, path, SSL_FILETYPE_PEM), 1);
    raw->tls = SSL_new(context);
    SSL_CTX_free(context);
    ck_assert(SSL_set_fd(raw->tls, raw->fd) == 1 && SSL_set_session(raw->tls, session) == 1);
    ck_assert_int_eq(fcntl(raw->fd, F_SETFL, flags | O_NONBLOCK), 0);
    (void)SSL_connect(raw->tls);
    ck_assert_int_eq(fcntl(raw->fd, F_SETFL, flags), 0);
}

static void finish_handshake(struct raw *raw) {
    ck_assert_int_eq(SSL_connect(raw->tls), 1);
    raw_command(raw, "PING");
    raw_expect(raw, "+PONG");
}

/* The node has accepted a crowd, and all of it speaks at once, before `c` does. */
static void say_hello_at_once(struct client *c, struct raw crowd[CROWD], const char *command) {
    int is_sent = 0;
    node_pause(&cluster->nodes[0]);
    for (int i = 0; i < CROWD; i++) {
        say_hello(&crowd[i], NULL);
    }
    ck_assert(redisAppendCommand(c->redis, command) == REDIS_OK &&
              redisBufferWrite(c->redis, &is_sent) == REDIS_OK && is_sent);
    node_resume(&cluster->nodes[0]);
    void *reply = NULL;
    ck_assert_int_eq(redisGetReply(c->redis, &reply), REDIS_OK);
    freeReplyObject(reply);
}

static void max_new_tls_connections(struct client *c) {
    struct raw crowd[CROWD];
    int answered = 0;
    ck_assert_int_le(open_crowd(c, tls_port, crowd), 1);
    say_hello_at_once(c, crowd, "CLIENT KILL TYPE normal");
    for (int i = 0; i < CROWD; i++) {
        char byte;
        answered += recv(crowd[i].fd, &byte, 1, 0) == 1;
    }
    ck_assert_int_le(answered, 2);
    close_crowd(crowd);
    set(c, "max-new-tls-connections-per-cycle", "2");
    ck_assert_int_le(open_crowd(c, tls_port, crowd), 2);
    say_hello_at_once(c, crowd, "PING");
    for (int i = 0; i < CROWD; i++) {
        finish_handshake(&crowd[i]);
    }
    close_crowd(crowd);
    set(c, "max-new-tls-connections-per-cycle", "1");
}

static bool second_connection_resumes(void) {
    struct raw first, second;
    raw_open(&first, tls_port);
    say_hello(&first, NULL);
    finish_handshake(&first);
    raw_open(&second, tls_port);
    say_hello(&second, SSL_get_session(first.tls));
    finish_handshake(&second);
    const bool resumes = SSL_session_reused(second.tls) == 1;
    raw_close(&first);
    raw_close(&second);
    return resumes;
}

static void expect_cipher(const char *options, const char *pattern) {
    struct buf out = {0};
    proc_run(&out,
             "openssl s_client -connect 127.0.0.1:%d -cert %s/client.crt -key %s/client.key %s "
             "</dev/null 2>&1 | grep 'Cipher is'",
             tls_port, certificates, certificates, options);
    ck_assert_msg(show_matches(pattern, show_text(&out)), "%s: %s", options, show_text(&out));
    buf_free(&out);
}

static void tls_protocols(struct client *c) {
    expect(c, "+OK", "CONFIG SET tls-protocols 'TLSv1.1 tlsv1.2'");
    expect_cipher("", "*TLSv1.2*");
    set(c, "tls-protocols", "TLSv1.3");
    expect(c, "-ERR *tls-protocols must name*", "CONFIG SET tls-protocols TLSv1.1");
    expect(c, "-ERR *tls-protocols must name*", "CONFIG SET tls-protocols 'TLSv1.2 SSLv3'");
    expect_cipher("-tls1_2", "*(NONE)*");
    expect(c, "+OK", "CONFIG SET tls-protocols ''");
}

static void tls_ciphers(struct client *c) {
    set(c, "tls-ciphers", "ECDHE+AES128+AESGCM:ECDHE+CHACHA20");
    expect(c, "-ERR *names no cipher*", "CONFIG SET tls-ciphers nothing");
    expect_cipher("-tls1_2 -cipher AES256:CHACHA20:AES128", "*CHACHA20*");
    set(c, "tls-prefer-server-ciphers", "yes");
    expect_cipher("-tls1_2 -cipher AES256:CHACHA20:AES128", "*AES128*");
    expect(c, "+OK", "CONFIG SET tls-ciphers '' tls-prefer-server-ciphers no");
}

static void tls_ciphersuites(struct client *c) {
    set(c, "tls-ciphersuites", "TLS_AES_128_GCM_SHA256");
    expect(c, "-ERR *names no cipher suite*", "CONFIG SET tls-ciphersuites nothing");
    expect_cipher("", "*TLS_AES_128_GCM_SHA256*");
    expect(c, "+OK", "CONFIG SET tls-ciphersuites ''");
}

/* The links are switched, as a tool that renews certificates does it. */
static void link_certificate(const char *name) {
    ck_assert_int_eq(proc_run(NULL, "cd %s && ln -sf %s.crt live.crt && ln -sf %s.key live.key",
                              certificates, name, name),
                     0);
}

static void tls_auto_reload_interval(struct client *c) {
    link_certificate("client");
    expect(c, "+OK", "CONFIG SET tls-cert-file %s/live.crt tls-key-file %s/live.key", certificates,
           certificates);
    link_certificate("node");
    expect_certificate("client");
    set(c, "tls-auto-reload-interval", "1");
    WAIT_FOR(node_log_lines(&cluster->nodes[0], "The TLS files have been reloaded") == 1);
    expect_certificate("node");
    set(c, "tls-auto-reload-interval", "0");
}

static void tls_session_caching(struct client *c) {
    set(c, "tls-session-caching", "no");
    ck_assert(!second_connection_resumes());
    set(c, "tls-session-caching", "yes");
    ck_assert(second_connection_resumes());
}

/* In a cluster of its own, which has standalone ports and can lose its quorum. */
static void standalone_wait(struct client *c) {
    struct client admin, user;
    int ports[2];
    (void)c;
    struct cluster *pair = cluster_start_standalone(2, "standalone-wait 0\n", ports);
    client_open(&admin, pair->nodes[0].port);
    client_open(&user, ports[0]);
    expect_soon(&admin, "+OK", "SET founded yes");
    node_kill(&pair->nodes[1]);
    WAIT_FOR(node_info(&pair->nodes[0], "members_up") == 1);
    expect(&user, "+PONG", "PING");
    set(&admin, "standalone-wait", "1");
    expect_soon(&user, "-LOADING*", "PING");
    client_close(&user);
    client_close(&admin);
    cluster_free(&pair);
}

static void spread_rehearsal(struct client *c) {
    set(c, "spread-rehearsal", "cache:");
    expect(c, "*rehearsal_0:*prefix=cache:,*", "INFO rehearsal");
    expect(c, "+OK", "CONFIG SET spread-rehearsal ''");
    ck_assert_ptr_null(strstr(ask(c, "INFO rehearsal"), "prefix="));
}

static void storage_compression(struct client *c) {
    set(c, "storage-compression", "lz4");
    expect(c, "*store_compression:lz4\\r*", "INFO persistence");
    set(c, "storage-compression", "zstd");
    expect(c, "*store_compression:zstd\\r*", "INFO persistence");
}

static const struct setting of_one[] = {
    {"storage-compression", storage_compression},
    {"spread-rehearsal", spread_rehearsal},
    {"standalone-wait", standalone_wait},
    {"timeout", timeout},
    {"tcp-keepalive", tcp_keepalive},
    {"maxclients", maxclients},
    {"protected-mode", protected_mode},
    {"requirepass", requirepass},
    {"busy-reply-threshold", busy_reply_threshold},
    {"acl-pubsub-default", acl_pubsub_default},
    {"acllog-max-len", acllog_max_len},
    {"sentinel-master-names", sentinel_master_names},
    {"script-time-limit", script_time_limit},
    {"max-transaction-size", max_transaction_size},
    {"stream-idmp-duration", stream_idmp_duration},
    {"stream-idmp-maxsize", stream_idmp_maxsize},
    {"bf-error-rate", bf_error_rate},
    {"bf-initial-size", bf_initial_size},
    {"bf-expansion-factor", bf_expansion_factor},
    {"large-value-share", large_value_share},
    {"proto-max-bulk-len", proto_max_bulk_len},
    {"client-query-buffer-limit", client_query_buffer_limit},
    {"client-output-buffer-limit", client_output_buffer_limit},
    {"loglevel", loglevel},
    {"slowlog-log-slower-than", slowlog_log_slower_than},
    {"slowlog-max-len", slowlog_max_len},
    {"notify-keyspace-events", notify_keyspace_events},
    {"tracking-table-max-keys", tracking_table_max_keys},
    {"latency-monitor-threshold", latency_monitor_threshold},
    {"maxmemory", maxmemory},
    {"maxmemory-policy", maxmemory_policy},
    {"database-maxmemory", database_maxmemory},
    {"appendfsync", appendfsync},
    {"max-new-connections-per-cycle", max_new_connections},
    {"max-new-tls-connections-per-cycle", max_new_tls_connections},
    {"tls-auto-reload-interval", tls_auto_reload_interval},
    {"tls-session-caching", tls_session_caching},
    {"tls-protocols", tls_protocols},
    {"tls-ciphers", tls_ciphers},
    {"tls-prefer-server-ciphers", tls_ciphers},
    {"tls-ciphersuites", tls_ciphersuites},
    {"tls-auth-clients", tls_auth_clients},
    {"tls-ca-cert-file", tls_ca_cert_file},
    {"tls-cert-file", tls_cert_file},
    {"tls-key-file", tls_cert_file},
    {"tls-client-cert-file", tls_client_cert_file},
    {"tls-client-key-file", tls_client_cert_file},
    {"cluster-secret", cluster_secret},
    {"cluster-secret-previous", cluster_secret_previous},
    {"maxmemory-clients", maxmemory_clients}, /* last: it holds for a second more */
};

static const struct setting of_three[] = {
    {"read-quorum", read_quorum},         {"ordered-pipelines", ordered_pipelines},
    {"anti-entropy", anti_entropy},       {"anti-entropy-interval", anti_entropy_interval},
    {"tombstone-grace", tombstone_grace},
};

static const struct setting while_one_is_off[] = {
    {"write-quorum", write_quorum},     {"sloppy-quorum", sloppy_quorum},
    {"hinted-handoff", hinted_handoff}, {"max-hints", max_hints},
    {"handoff-rate", handoff_rate},
};

static void show_all(const struct setting *settings, size_t count) {
    for (size_t i = 0; i < count; i++) {
        struct client c;
        printf("%s\n", settings[i].name); /* of a failure the log has the last one */
        fflush(stdout);
        client_open(&c, cluster->nodes[0].port);
        settings[i].shows(&c);
        client_close(&c);
    }
}

START_TEST(of_one_node) {
    char directives[NODE_DIRECTIVES];
    proc_temp_dir(certificates);
    certificates_make(certificates);
    tls_port = proc_port();
    if (!proc_outer_address(outer)) {
        outer[0] = '\0';
    }
    snprintf(directives, sizeof directives,
             "bind 127.0.0.1 %s\ntls-port %d\ntls-cert-file %.200s/node.crt\n"
             "tls-key-file %.200s/node.key\ntls-ca-cert-file %.200s/ca.crt\n",
             outer, tls_port, certificates, certificates, certificates);
    cluster = cluster_start(1, directives);
    show_all(of_one, COUNT(of_one));
    cluster_free(&cluster);
}
END_TEST

START_TEST(of_a_cluster) {
    cluster = cluster_start(3, "replication-factor 2\nread-quorum 1\nwrite-quorum 2\n"
                               "anti-entropy no\nanti-entropy-interval 86400000\n");
    struct client c;
    client_open(&c, cluster->nodes[0].port);
    expect(&c, "+OK", "SET a b"); /* with it the cluster is born */
    trace(&c);
    client_close(&c);
    show_all(of_three, COUNT(of_three));
    set_all("handoff-rate", "1");
    node_stop(&cluster->nodes[2]);
    cluster_wait(cluster);
    show_all(while_one_is_off, COUNT(while_one_is_off));
    cluster_free(&cluster);
}
END_TEST

static bool is_tried(const char *name) {
    bool tried = false;
    for (size_t i = 0; i < COUNT(of_one); i++) {
        tried = tried || strcmp(of_one[i].name, name) == 0;
    }
    for (size_t i = 0; i < COUNT(of_three); i++) {
        tried = tried || strcmp(of_three[i].name, name) == 0;
    }
    for (size_t i = 0; i < COUNT(while_one_is_off); i++) {
        tried = tried || strcmp(while_one_is_off[i].name, name) == 0;
    }
    return tried;
}

/* No directive takes a zero byte, so the error tells whether it could be changed. The sample file
 * has those that have an effect, under their own names. */
START_TEST(none_is_missing) {
    static const char *all[] = {"CONFIG", "GET", "*"};
    struct client c;
    struct buf sample = {0};
    size_t changeable = 0;
    ck_assert(proc_read_file(proc_source("redynamo.conf"), &sample));
    cluster = cluster_start(1, "");
    client_open(&c, cluster->nodes[0].port);
    redisReply *values = client_call(&c, 3, all, NULL);
    ck_assert_ptr_nonnull(values);
    for (size_t i = 0; i + 1 < values->elements; i += 2) {
        const char *name = values->element[i]->str;
        char line[128];
        snprintf(line, sizeof line, "\n%s ", name);
        if (strstr(show_text(&sample), line) == NULL) {
            continue;
        }
        const char *change[] = {"CONFIG", "SET", name, ""};
        const size_t lengths[] = {6, 3, strlen(name), 1};
        redisReply *reply = client_call(&c, 4, change, lengths);
        ck_assert_ptr_nonnull(reply);
        bool fixed = reply->type == REDIS_REPLY_ERROR && strstr(reply->str, "immutable") != NULL;
        changeable += !fixed;
        ck_assert_msg(fixed == !is_tried(name), "%s: %s", name, reply->str);
        freeReplyObject(reply);
    }
    ck_assert_uint_eq(changeable, COUNT(of_one) + COUNT(of_three) + COUNT(while_one_is_off));
    buf_free(&sample);
    freeReplyObject(values);
    client_close(&c);
    cluster_free(&cluster);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("settings");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_test(own, of_one_node);
    tcase_add_test(own, of_a_cluster);
    tcase_add_test(own, none_is_missing);
    return run_tests(suite);
}
