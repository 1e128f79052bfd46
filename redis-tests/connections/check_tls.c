/* TLS as users meet it: redis-cli and redis-py on tls-port, who is not let in, limits, certificates that are replaced; and nodes that speak it with each
 * other. The certificates are made for this program (tests/lib/make-certificates). */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"
#include "redis-tests/lib/show.h"
#include "tests/lib/certificates.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define NODES 3
#define SKIPPED 77

static char certificates[PROC_PATH];

static void make_certificates(void) {
    proc_temp_dir(certificates);
    certificates_make(certificates);
}

/* ---- servers ---------------------------------------------------------------------------------------- */

/* Nodes with the certificate "node", each with a port for TLS. */
struct secure {
    struct cluster *cluster;
    int ports[NODES];
};

/* The certificate `name`, then `directives`. */
static void secure_node(const struct secure *s, size_t i, const char *name,
                        const char *directives) {
    struct buf text = {0};
    ck_assert_int_eq(buf_printf(&text,
                                "tls-port %d\ntls-cert-file %s/%s.crt\ntls-key-file %s/%s.key\n"
                                "tls-ca-cert-file %s/ca.crt\n%s",
                                s->ports[i], certificates, name, certificates, name, certificates,
                                directives),
                     RD_OK);
    node_configure(&s->cluster->nodes[i], s->cluster, show_text(&text));
    buf_free(&text);
}

static void configure(struct secure *s, size_t count, const char *directives) {
    s->cluster = cluster_make(count, "");
    for (size_t i = 0; i < count; i++) {
        s->ports[i] = proc_port();
        secure_node(s, i, "node", directives);
    }
}

static void start(struct secure *s, size_t count, const char *directives) {
    configure(s, count, directives);
    for (size_t i = 0; i < count; i++) {
        node_launch(&s->cluster->nodes[i]);
    }
    cluster_wait(s->cluster);
}

/* Runs `redis-cli` with the client's certificate and these arguments; its output must have the pattern. */
static void cli(int port, const char *before, const char *arguments, const char *pattern) {
    struct buf out = {0};
    int status = proc_run(&out,
                          "%s redis-cli --tls --cacert %s/ca.crt --cert %s/client.crt --key "
                          "%s/client.key -p %d %s",
                          before, certificates, certificates, certificates, port, arguments);
    ck_assert_msg(status == 0 && show_matches(pattern, show_text(&out)), "%s: %d: %s", arguments,
                  status, show_text(&out));
    buf_free(&out);
}

/* ---- clients ---------------------------------------------------------------------------------------- */

START_TEST(redis_cli) {
    struct secure s;
    struct buf sum = {0};
    start(&s, 1, "");
    cli(s.ports[0], "", "ping", "PONG\n");
    cli(s.ports[0], "seq 1500000 |", "-x set big", "OK\n");
    cli(s.ports[0], "", "strlen big", "10888896\n");
    ck_assert_int_eq(proc_run(&sum, "{ seq 1500000; echo; } | cksum"), 0);
    cli(s.ports[0], "", "get big | cksum", show_text(&sum));
    cli(s.ports[0], "for i in $(seq 5000); do printf 'SET cli:%d %d\\r\\n' $i $i; done |", "--pipe",
        "*errors: 0, replies: 5000\n");
    cli(s.ports[0], "", "client list", "id=* addr=127.0.0.1:* cmd=client* user=default *");
    cli(s.ports[0], "", "config get tls-auth-clients", "tls-auth-clients\nyes\n");
    buf_free(&sum);
    cluster_free(&s.cluster);
}
END_TEST

/* Without a plain port: the cluster's own defaults and INFO name the other one. */
START_TEST(nothing_but_tls) {
    struct secure s;
    struct client plain;
    configure(&s, 1, "port 0\n");
    node_launch(&s.cluster->nodes[0]);
    WAIT_FOR(node_log_lines(&s.cluster->nodes[0], "is ready: clients on port 0 and ") == 1);
    ck_assert(!client_try_open(&plain, s.cluster->nodes[0].port));
    char port[64];
    snprintf(port, sizeof port, "*tcp_port:%d\r*", s.ports[0]);
    cli(s.ports[0], "", "info server", port);
    snprintf(port, sizeof port, "*127.0.0.1:%d@%d myself,*", s.ports[0],
             s.cluster->nodes[0].bus_port);
    cli(s.ports[0], "", "cluster nodes", port);
    cli(s.ports[0], "", "set key value", "OK\n");
    cluster_free(&s.cluster);
}
END_TEST

START_TEST(the_standalone_port) {
    struct secure s;
    char text[128];
    const int port = proc_port(), sentinel_port = proc_port();
    snprintf(text, sizeof text,
             "tls-port 0\nstandalone-tls-port %d\nstandalone-sentinel-tls-port %d\n", port,
             sentinel_port);
    start(&s, 1, text);
    cli(port, "", "sintercard 2 a b", "0\n");
    snprintf(text, sizeof text, "127.0.0.1\n%d\n", port);
    cli(port, "", "sentinel get-master-addr-by-name any", text);
    cli(sentinel_port, "", "sentinel get-master-addr-by-name any", text);
    snprintf(text, sizeof text, "tls-port\n%d\n", port);
    cli(port, "", "config get tls-port", text);
    cluster_free(&s.cluster);
}
END_TEST

START_TEST(redis_py) {
    struct secure s;
    struct buf said = {0};
    start(&s, NODES, "");
    int status = proc_run(&said, "/usr/bin/python3 '%s' '%s' %d %d %d",
                          proc_source("redis-tests/clients/redis_py_tls.py"), certificates,
                          s.ports[0], s.ports[1], s.ports[2]);
    if (status == SKIPPED || status == 127) {
        printf("skipped: redis-py: %s\n", show_text(&said));
    } else {
        ck_assert_msg(status == 0, "%d: %s", status, show_text(&said));
    }
    buf_free(&said);
    cluster_free(&s.cluster);
}
END_TEST

/* Each DBSIZE holds up what stands behind it, and its reply finds the connection closed. */
START_TEST(a_pipeline_outlives_its_connection) {
    struct secure s;
    struct client other;
    struct buf said = {0};
    start(&s, 1, "tls-auth-clients no\n");
    client_open(&other, s.cluster->nodes[0].port);
    int status = proc_run(&said,
                          "/usr/bin/python3 -c \"import os, signal, socket, ssl\n"
                          "context = ssl.create_default_context(cafile='%s/ca.crt')\n"
                          "context.check_hostname = False\n"
                          "tls = context.wrap_socket(socket.create_connection(('127.0.0.1', %d)))\n"
                          "tls.sendall(b'PING\\r\\n')\n"
                          "tls.recv(7)\n"
                          "os.kill(%d, signal.SIGSTOP)\n"
                          "tls.sendall(b'INCR n\\r\\nDBSIZE\\r\\n' * 200)\n"
                          "tls.close()\"",
                          certificates, s.ports[0], (int)s.cluster->nodes[0].pid);
    node_resume(&s.cluster->nodes[0]);
    ck_assert_msg(status == 0, "%d: %s", status, show_text(&said));
    WAIT_FOR(client_info(&other, "connected_clients") == 1);
    expect(&other, "\"200\"", "GET n");
    buf_free(&said);
    client_close(&other);
    cluster_free(&s.cluster);
}
END_TEST

/* ---- who is let in ---------------------------------------------------------------------------------- */

static const struct {
    const char *auth, *name; /* NULL: no certificate */
    const char *reason;      /* in the log; NULL: it is let in */
} visitors[] = {
    {"yes", "client", NULL},
    {"yes", NULL, "TLS: peer did not return a certificate"},
    {"yes", "late", "its certificate is refused: certificate has expired"},
    {"yes", "stranger", "its certificate is refused: unable to get local issuer certificate"},
    {"optional", "client", NULL},
    {"optional", NULL, NULL},
    {"optional", "late", "its certificate is refused: certificate has expired"},
    {"no", NULL, NULL},
    {"no", "stranger", NULL},
};

START_TEST(certificates_of_clients) {
    struct secure s;
    struct client c;
    start(&s, 1, "loglevel verbose\n"); /* all refusals are logged, not one every ten seconds */
    const struct node *node = &s.cluster->nodes[0];
    client_open(&c, node->port);
    for (size_t i = 0; i < COUNT(visitors); i++) {
        struct raw raw;
        const char *reason = visitors[i].reason;
        size_t refusals = reason == NULL ? 0 : node_log_lines(node, reason);
        expect(&c, "+OK", "CONFIG SET tls-auth-clients %s", visitors[i].auth);
        raw_open_tls(&raw, s.ports[0], certificates, visitors[i].name);
        raw_command(&raw, "PING");
        const char *said = raw_reply(&raw);
        ck_assert_msg(strcmp(said, reason == NULL ? "+PONG" : "closed") == 0, "visitor %zu: %s", i,
                      said);
        raw_close(&raw);
        WAIT_FOR(reason == NULL || node_log_lines(node, reason) == refusals + 1);
    }
    WAIT_FOR(client_info(&c, "connected_clients") == 1);
    client_close(&c);
    cluster_free(&s.cluster);
}
END_TEST

/* Who speaks plainly is told so in its own language; nobody who does not speak, or not well, holds up the others. */
START_TEST(who_speaks_no_tls) {
    struct secure s;
    struct client c;
    struct raw silent[20], plain, noisy;
    start(&s, 1, "");
    client_open(&c, s.cluster->nodes[0].port);
    for (size_t i = 0; i < COUNT(silent); i++) {
        raw_open(&silent[i], s.ports[0]);
        raw_send(&silent[i], "\x16\x03\x01\x02", i % 5); /* the beginning of a handshake */
    }
    for (size_t i = 0; i < 3; i++) {
        raw_open(&plain, s.ports[0]);
        raw_command(&plain, "PING");
        raw_expect(&plain, "-ERR this port speaks TLS only");
        raw_expect(&plain, "closed");
        raw_close(&plain);
    }
    ck_assert_uint_eq(node_log_lines(&s.cluster->nodes[0], ": it speaks no TLS"), 1);
    raw_open(&noisy, s.ports[0]);
    raw_send(&noisy, "\x16\x03\x01\x01\x00\x07 is no hello, and never was one", 38);
    char zeros[400] = {0};
    raw_send(&noisy, zeros, sizeof zeros);
    WAIT_FOR(client_info(&c, "connected_clients") == 1 + (long long)COUNT(silent));
    raw_close(&noisy);
    cli(s.ports[0], "", "ping", "PONG\n");
    for (size_t i = 0; i < COUNT(silent); i++) {
        raw_close(&silent[i]);
    }
    WAIT_FOR(client_info(&c, "connected_clients") == 1);
    client_close(&c);
    cluster_free(&s.cluster);
}
END_TEST

START_TEST(limits_of_a_client) {
    struct secure s;
    struct client c;
    struct raw raw;
    start(&s, 1, "");
    client_open(&c, s.cluster->nodes[0].port);
    /* replies that are not read */
    expect(&c, "+OK", "SET big %0900000d", 1);
    expect(&c, "+OK", "CONFIG SET client-output-buffer-limit \"normal 2mb 0 0\"");
    ck_assert(raw_open_tls(&raw, s.ports[0], certificates, "client"));
    for (int i = 0; i < 20; i++) {
        raw_command(&raw, "GET big");
    }
    WAIT_FOR(client_info(&c, "client_output_buffer_limit_disconnections") == 1);
    raw_close(&raw);
    expect(&c, "+OK", "CONFIG SET client-output-buffer-limit \"normal 0 0 0\"");
    /* replies that are read late */
    ck_assert(raw_open_tls(&raw, s.ports[0], certificates, "client"));
    for (int i = 0; i < 20; i++) {
        raw_command(&raw, "GET big");
    }
    for (int i = 0; i < 20; i++) {
        raw_expect(&raw, "\"000*0001\"");
    }
    /* one too many: there is no handshake in which it could be told */
    expect(&c, "+OK", "CONFIG SET maxclients 2");
    struct raw third;
    ck_assert(!raw_open_tls(&third, s.ports[0], certificates, "client"));
    raw_close(&third);
    ck_assert_int_eq(client_info(&c, "rejected_connections"), 1);
    raw_close(&raw);
    client_close(&c);
    cluster_free(&s.cluster);
}
END_TEST

START_TEST(protected_mode) {
    char address[64], option[80];
    struct secure s;
    struct client c;
    if (!proc_outer_address(address)) {
        return; /* this machine has no other address */
    }
    snprintf(option, sizeof option, "-h %s ping", address);
    start(&s, 1, "bind *\n");
    client_open(&c, s.cluster->nodes[0].port);
    cli(s.ports[0], "", option, "*DENIED Redis is running in protected mode*");
    expect(&c, "+OK", "CONFIG SET protected-mode no");
    cli(s.ports[0], "", option, "PONG\n");
    client_close(&c);
    cluster_free(&s.cluster);
}
END_TEST

/* ---- files ------------------------------------------------------------------------------------------ */

static const struct {
    const char *directives; /* $c: the folder of the certificates */
    const char *said;       /* a pattern; NULL: the configuration is good */
} starts[] = {
    {"--tls-cert-file $c/node.crt --tls-key-file $c/node.key --tls-ca-cert-file $c/ca.crt", NULL},
    {"--tls-cert-file $c/node.crt --tls-key-file $c/node.key --tls-auth-clients no", NULL},
    {"--tls-key-file $c/node.key", "tls-cert-file is missing: *"},
    {"--tls-cert-file $c/node.crt", "tls-key-file is missing: *"},
    {"--tls-cert-file $c/node.crt --tls-key-file $c/node.key", "tls-ca-cert-file is missing: *"},
    {"--tls-cert-file $c/node.crt --tls-key-file $c/node.key --tls-auth-clients no --tls-cluster "
     "yes",
     "tls-ca-cert-file is missing: *"},
    {"--tls-cert-file $c/none --tls-key-file $c/node.key --tls-ca-cert-file $c/ca.crt",
     "tls-cert-file '*/none': No such file or directory"},
    {"--tls-cert-file $c/node.crt --tls-key-file $c/client.key --tls-ca-cert-file $c/ca.crt",
     "tls-key-file '*/client.key': the key is not that of tls-cert-file"},
    {"--tls-cert-file $c/late.crt --tls-key-file $c/late.key --tls-ca-cert-file $c/ca.crt "
     "--tls-cluster yes",
     "tls-cert-file '*/late.crt': other nodes refuse it, since it or its issuer's certificate has "
     "expired*"},
    {"--tls-cert-file $c/stranger.crt --tls-key-file $c/stranger.key --tls-ca-cert-file $c/ca.crt "
     "--tls-cluster yes",
     "tls-cert-file '*/stranger.crt': other nodes refuse it, since tls-ca-cert-file does not "
     "vouch*"},
    {"--tls-cert-file $c/server.crt --tls-key-file $c/server.key --tls-ca-cert-file $c/ca.crt "
     "--tls-cluster yes",
     "tls-cert-file '*/server.crt': other nodes refuse it, since it is not for clients*"},
    {"--tls-cert-file $c/node.crt --tls-key-file $c/node.key --tls-ca-cert-file $c/log",
     "tls-ca-cert-file '*/log': there is no certificate in it (PEM)"},
};

/* With --check-config, and when a server starts. */
START_TEST(files_at_the_start) {
    struct buf out = {0};
    char expected[256] = "the configuration is good\n";
    if (starts[_i].said != NULL) {
        snprintf(expected, sizeof expected, "redynamo-server: %s\n", starts[_i].said);
    }
    for (int check = 1; check >= (starts[_i].said == NULL); check--) {
        int status = proc_run(&out, "c='%s'; '%s' --port 0 --dir \"$c\" --tls-port %d %s %s",
                              certificates, proc_built("src/redynamo-server"), proc_port(),
                              starts[_i].directives, check ? "--check-config" : "");
        ck_assert_msg(status == (starts[_i].said != NULL) &&
                          show_matches(expected, show_text(&out)),
                      "%s: %d: %s", starts[_i].directives, status, show_text(&out));
    }
    buf_free(&out);
}
END_TEST

static void expect_name(int port, const char *name) {
    struct buf out = {0};
    proc_run(&out,
             "openssl s_client -connect 127.0.0.1:%d </dev/null 2>/dev/null | grep subject=", port);
    ck_assert_msg(strstr(show_text(&out), name) != NULL, "%s is not %s", show_text(&out), name);
    buf_free(&out);
}

/* A new certificate, without a restart; a bad one changes nothing; connections stay. */
START_TEST(new_certificates) {
    struct secure s;
    struct client c;
    struct raw old;
    start(&s, 1, "");
    client_open(&c, s.cluster->nodes[0].port);
    ck_assert(raw_open_tls(&old, s.ports[0], certificates, "client"));
    expect_name(s.ports[0], "CN = node");
    expect(&c, "-ERR CONFIG SET failed*the key is not that of tls-cert-file",
           "CONFIG SET tls-cert-file %s/client.crt", certificates);
    expect(&c, "-ERR CONFIG SET failed*tls-ca-cert-file is missing*",
           "CONFIG SET tls-ca-cert-file \"\"");
    expect_name(s.ports[0], "CN = node");
    expect(&c, "+OK", "CONFIG SET tls-cert-file %s/client.crt tls-key-file %s/client.key",
           certificates, certificates);
    expect_name(s.ports[0], "CN = client");
    expect(&c, "-ERR CONFIG SET failed*immutable*", "CONFIG SET tls-port 1");
    raw_command(&old, "PING");
    raw_expect(&old, "+PONG");
    raw_close(&old);
    client_close(&c);
    cluster_free(&s.cluster);
}
END_TEST

/* Each step changes the files. The node is paused meanwhile, so that it sees no state in between. */
static const struct {
    const char *command, *logged, *name;
} renewals[] = {
    {"head -c 200 client.crt >live.crt", "there is no certificate in it", "CN = node"},
    {"cp client.crt live.crt", "the key is not that of tls-cert-file", "CN = node"},
    {"cp client.key live.key", "The TLS files have been reloaded", "CN = client"},
    {"cp late.crt live.crt && cp late.key live.key", "in them has expired", "CN = client"},
    {"cp early.crt live.crt && cp early.key live.key", "in them is not valid yet", "CN = client"},
};

START_TEST(changed_files_are_reloaded) {
    const bool by_signal = _i == 0;
    struct secure s;
    struct raw old;
    ck_assert_int_eq(
        proc_run(NULL, "cd %s && cp node.crt live.crt && cp node.key live.key", certificates), 0);
    configure(&s, 1, "");
    secure_node(&s, 0, "live", by_signal ? "" : "tls-auto-reload-interval 1\n");
    struct node *node = &s.cluster->nodes[0];
    node_start(node);
    ck_assert(raw_open_tls(&old, s.ports[0], certificates, "client"));
    for (size_t i = 0; i < COUNT(renewals); i++) {
        node_pause(node);
        ck_assert_int_eq(proc_run(NULL, "cd %s && (%s)", certificates, renewals[i].command), 0);
        node_resume(node);
        ck_assert(!by_signal || kill(node->pid, SIGHUP) == 0);
        WAIT_FOR(node_log_lines(node, renewals[i].logged) > 0);
        expect_name(s.ports[0], renewals[i].name);
    }
    raw_command(&old, "PING");
    raw_expect(&old, "+PONG");
    raw_close(&old);
    cluster_free(&s.cluster);
}
END_TEST

/* ---- nodes ------------------------------------------------------------------------------------------ */

/* A certificate for servers only, with another one for the links that a node dials. One that has
 * expired is not taken while the cluster runs, nor one of a stranger; a new one is. */
START_TEST(certificates_are_renewed) {
    struct secure s;
    struct client c;
    char directives[PROC_PATH * 5];
    snprintf(directives, sizeof directives,
             "tls-cluster yes\ntls-cert-file %s/server.crt\ntls-key-file %s/server.key\n"
             "tls-client-cert-file %s/client.crt\ntls-client-key-file %s/client.key\n",
             certificates, certificates, certificates, certificates);
    start(&s, 2, directives);
    client_open(&c, s.cluster->nodes[0].port);
    expect(&c, "-ERR CONFIG SET failed*late.crt': other nodes refuse it*",
           "CONFIG SET tls-cert-file %s/late.crt tls-key-file %s/late.key", certificates,
           certificates);
    expect(&c, "-ERR CONFIG SET failed*stranger.crt': other nodes refuse it*",
           "CONFIG SET tls-client-cert-file %s/stranger.crt tls-client-key-file %s/stranger.key",
           certificates, certificates);
    expect(&c, "+OK", "CONFIG SET tls-cert-file %s/node.crt tls-key-file %s/node.key", certificates,
           certificates);
    ck_assert_uint_eq(node_log_lines(&s.cluster->nodes[0], "A TLS certificate of this node"), 0);
    expect(&c, "+OK", "CONFIG SET tls-cert-file %s/worn.crt tls-key-file %s/worn.key", certificates,
           certificates);
    ck_assert_uint_eq(node_log_lines(&s.cluster->nodes[0], "A TLS certificate of this node"), 1);
    ck_assert_int_eq(node_info(&s.cluster->nodes[0], "tls_certificate_days_left"), 0);
    client_close(&c);
    node_kill(&s.cluster->nodes[1]); /* it comes back, and both dial with what they have now */
    node_start(&s.cluster->nodes[1]);
    cluster_wait(s.cluster);
    cluster_free(&s.cluster);
}
END_TEST

/* Both answers about the cluster, to one who came by TLS and to one who did not. */
static void check_ports(const struct secure *s) {
    struct raw secure, plain;
    char port[64];
    ck_assert(raw_open_tls(&secure, s->ports[0], certificates, "client"));
    raw_open(&plain, s->cluster->nodes[0].port);
    for (size_t i = 0; i < NODES; i++) {
        for (int tls = 0; tls < 2; tls++) {
            struct raw *raw = tls ? &secure : &plain;
            int number = tls ? s->ports[i] : s->cluster->nodes[i].port;
            snprintf(port, sizeof port, "*\"127.0.0.1\", :%d, *", number);
            raw_command(raw, "CLUSTER SLOTS");
            raw_expect(raw, port);
            snprintf(port, sizeof port, "* 127.0.0.1:%d@*", number);
            raw_command(raw, "CLUSTER NODES");
            raw_expect(raw, port);
            snprintf(port, sizeof port, "*\"%sport\", :%d, *", tls ? "tls-" : "", number);
            raw_command(raw, "CLUSTER SHARDS");
            raw_expect(raw, port);
        }
    }
    raw_close(&secure);
    raw_close(&plain);
}

static void write_keys(const struct secure *s, size_t node, int first, int count) {
    struct client c;
    client_open(&c, s->cluster->nodes[node].port);
    expect(&c, "[*]", "DYNQUORUM W 2 R 2");
    for (int i = first; i < first + count; i++) {
        expect(&c, "+OK", "SET key%d %d", i, i);
    }
    client_close(&c);
}

static long long sum_info(const struct secure *s, const char *field) {
    long long sum = 0;
    for (size_t i = 0; i < NODES; i++) {
        sum += node_info(&s->cluster->nodes[i], field);
    }
    return sum;
}

/* With a secret and without: the handshake of the nodes goes on above TLS. */
START_TEST(three_nodes) {
    struct secure s;
    struct client c;
    struct raw plain;
    start(&s, NODES, _i == 0 ? "tls-cluster yes\n" : "tls-cluster yes\ncluster-secret s\n");
    write_keys(&s, 0, 0, 100);
    check_ports(&s);
    client_open(&c, s.cluster->nodes[0].port); /* frames that no socket takes at once */
    expect(&c, "[*]", "DYNQUORUM W 3 R 3");
    for (int i = 0; i < 3; i++) {
        expect(&c, "+OK", "SET big%d %03000000d", i, i);
        expect(&c, ":3000000", "STRLEN big%d", i);
    }
    client_close(&c);
    node_kill(&s.cluster->nodes[2]);
    write_keys(&s, 1, 100, 100);
    node_start(&s.cluster->nodes[2]);
    cluster_wait(s.cluster);
    WAIT_FOR(sum_info(&s, "hints_pending") == 0);
    ck_assert_int_ge(sum_info(&s, "hints_delivered"), 1);
    client_open(&c, s.cluster->nodes[2].port);
    expect(&c, "[*]", "DYNQUORUM R 1");
    for (int i = 0; i < 200; i++) {
        char value[16];
        snprintf(value, sizeof value, "\"%d\"", i);
        expect(&c, value, "GET key%d", i);
    }
    client_close(&c);
    for (int i = 0; i < 3; i++) {
        raw_open(&plain, s.cluster->nodes[0].bus_port);
        raw_command(&plain, "PING");
        raw_expect(&plain, "closed");
        raw_close(&plain);
    }
    ck_assert_uint_eq(node_log_lines(&s.cluster->nodes[0], ": it speaks no TLS"), 1);
    cluster_free(&s.cluster);
}
END_TEST

/* A node without TLS, or with a certificate of another authority, does not get in. */
START_TEST(nodes_that_are_refused) {
    static const struct {
        const char *name, *directives, *said;
    } cases[] = {
        {"node", "tls-cluster no\n", ": it speaks no TLS"},
        {"stranger", "tls-cluster yes\ntls-ca-cert-file %s/both.crt\n",
         ": its certificate is refused: self-signed certificate in certificate chain"},
    };
    struct secure s;
    char directives[PROC_PATH + 128];
    configure(&s, 2, "tls-cluster yes\n");
    snprintf(directives, sizeof directives, cases[_i].directives, certificates);
    secure_node(&s, 1, cases[_i].name, directives);
    node_launch(&s.cluster->nodes[0]);
    node_launch(&s.cluster->nodes[1]);
    WAIT_FOR(node_log_lines(&s.cluster->nodes[0], cases[_i].said) > 0);
    ck_assert_int_eq(node_info(&s.cluster->nodes[0], "members"), 1);
    ck_assert_int_eq(node_info(&s.cluster->nodes[1], "members"), 1);
    cluster_free(&s.cluster);
}
END_TEST

/* Applications have certificates of the same authority. */
START_TEST(a_certificate_does_not_replace_the_password) {
    static const char *const guards[] = {"tls-cluster yes\nrequirepass word\n",
                                         "tls-cluster yes\nuser default on >word ~* +@all\n"};
    struct secure s;
    configure(&s, 2, guards[_i]);
    secure_node(&s, 1, "node", "tls-cluster yes\n");
    node_launch(&s.cluster->nodes[0]);
    node_start(&s.cluster->nodes[1]);
    WAIT_FOR(node_log_lines(&s.cluster->nodes[1], "cluster-secret differs") > 0);
    ck_assert_int_eq(node_info(&s.cluster->nodes[1], "members"), 1);
    node_stop(&s.cluster->nodes[1]);
    secure_node(&s, 1, "node", guards[_i]);
    node_launch(&s.cluster->nodes[1]);
    struct client c;
    client_open(&c, s.cluster->nodes[0].port);
    expect_soon(&c, "+OK", "AUTH word");
    WAIT_FOR(client_info(&c, "members_up") == 2);
    client_close(&c);
    cluster_free(&s.cluster);
}
END_TEST

/* Certificates lift the rule that without a secret only peers of this machine are heard. */
START_TEST(peers_from_elsewhere) {
    char address[64];
    struct secure s;
    struct buf out = {0};
    if (!proc_outer_address(address)) {
        return; /* this machine has no other address */
    }
    start(&s, 1, "tls-cluster yes\nbind *\n");
    proc_run(&out,
             "redis-cli --tls --cacert %s/ca.crt --cert %s/node.crt --key %s/node.key -h %s -p %d "
             "HELLO 0 other x x x 1 1 0 0 0 0 0",
             certificates, certificates, certificates, address, s.cluster->nodes[0].bus_port);
    ck_assert_msg(strstr(show_text(&out), "REFUSE") != NULL, "%s", show_text(&out));
    buf_free(&out);
    cluster_free(&s.cluster);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("tls");
    TCase *tests = run_group(suite, make_certificates, NULL);
    tcase_set_timeout(tests, 60);
    tcase_add_test(tests, redis_cli);
    tcase_add_test(tests, the_standalone_port);
    tcase_add_test(tests, redis_py);
    tcase_add_test(tests, nothing_but_tls);
    tcase_add_test(tests, a_pipeline_outlives_its_connection);
    tcase_add_test(tests, certificates_of_clients);
    tcase_add_test(tests, who_speaks_no_tls);
    tcase_add_test(tests, limits_of_a_client);
    tcase_add_test(tests, protected_mode);
    tcase_add_loop_test(tests, files_at_the_start, 0, COUNT(starts));
    tcase_add_test(tests, new_certificates);
    tcase_add_loop_test(tests, changed_files_are_reloaded, 0, 2);
    tcase_add_test(tests, certificates_are_renewed);
    tcase_add_loop_test(tests, three_nodes, 0, 2);
    tcase_add_loop_test(tests, nodes_that_are_refused, 0, 2);
    tcase_add_loop_test(tests, a_certificate_does_not_replace_the_password, 0, 2);
    tcase_add_test(tests, peers_from_elsewhere);
    return run_tests(suite);
}
