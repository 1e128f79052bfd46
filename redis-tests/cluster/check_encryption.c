/* Encrypted links between real nodes: what a relay between them sees, changes of tls-cluster, the
 * system's policy, and the warnings of redynamo-tools status. */
#include <arpa/inet.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/load.h"
#include "redis-tests/lib/run.h"
#include "tests/lib/certificates.h"

#define SECRET "cluster-secret 0123456789abcdef\n"
#define SMALL "partitions 16\n"
#define WRITES 30
#define RELAY_SOCKETS 64

/* ---- a relay in front of two nodes' ports for peers ------------------------------------------ */

struct relay {
    struct pollfd sockets[RELAY_SOCKETS]; /* two listeners, then pairs; fd -1: free */
    int targets[2];
    struct buf seen; /* read it after the thread has ended */
    pthread_t thread;
    atomic_bool stops;
};

static struct sockaddr_in loopback(int port) {
    return (struct sockaddr_in){.sin_family = AF_INET,
                                .sin_port = htons((uint16_t)port),
                                .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
}

static void close_pair(struct relay *relay, size_t i) {
    close(relay->sockets[i].fd);
    close(relay->sockets[i ^ 1].fd);
    relay->sockets[i] = relay->sockets[i ^ 1] = (struct pollfd){.fd = -1};
}

static void accept_pair(struct relay *relay, size_t listener) {
    const struct sockaddr_in to = loopback(relay->targets[listener]);
    struct pollfd *sockets = relay->sockets;
    size_t i = 2;
    while (i < RELAY_SOCKETS - 2 && sockets[i].fd >= 0) {
        i += 2;
    }
    sockets[i] =
        (struct pollfd){accept4(sockets[listener].fd, NULL, NULL, SOCK_CLOEXEC), POLLIN, 0};
    sockets[i + 1] = (struct pollfd){socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), POLLIN, 0};
    if (connect(sockets[i + 1].fd, (const struct sockaddr *)&to, sizeof to) != 0) {
        close_pair(relay, i);
    }
}

static void pass_on(struct relay *relay, size_t i) {
    char bytes[16384];
    const ssize_t n = recv(relay->sockets[i].fd, bytes, sizeof bytes, 0);
    if (n <= 0 || buf_append(&relay->seen, bytes, (size_t)n) != RD_OK ||
        send(relay->sockets[i ^ 1].fd, bytes, (size_t)n, MSG_NOSIGNAL) != n) {
        close_pair(relay, i);
    }
}

static void *run_relay(void *arg) {
    struct relay *relay = arg;
    while (!relay->stops) {
        const int ready = poll(relay->sockets, RELAY_SOCKETS, 20);
        for (size_t i = 0; ready > 0 && i < RELAY_SOCKETS; i++) {
            if (relay->sockets[i].revents != 0) {
                (i < 2 ? accept_pair : pass_on)(relay, i);
            }
        }
    }
    return NULL;
}

/* Configures the two nodes to meet only through the relay. */
static void start_relay(struct relay *relay, struct cluster *c, const char *directives) {
    struct cluster seeds = {.count = 2};
    char text[256];
    for (size_t i = 0; i < RELAY_SOCKETS; i++) {
        relay->sockets[i].fd = -1;
    }
    for (size_t i = 0; i < 2; i++) {
        const struct sockaddr_in at = loopback(seeds.nodes[i].bus_port = proc_port());
        const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        const int yes = 1;
        ck_assert_int_eq(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes), 0);
        ck_assert(bind(fd, (const struct sockaddr *)&at, sizeof at) == 0 && listen(fd, 16) == 0);
        relay->sockets[i] = (struct pollfd){fd, POLLIN, 0};
        relay->targets[i] = c->nodes[i].bus_port;
    }
    for (size_t i = 0; i < 2; i++) {
        snprintf(text, sizeof text, SMALL "cluster-announce-bus-port %d\n%s",
                 seeds.nodes[i].bus_port, directives);
        node_configure(&c->nodes[i], &seeds, text);
    }
    ck_assert_int_eq(pthread_create(&relay->thread, NULL, run_relay, relay), 0);
}

static void stop_relay(struct relay *relay) {
    relay->stops = true;
    ck_assert_int_eq(pthread_join(relay->thread, NULL), 0);
    for (size_t i = 0; i < RELAY_SOCKETS; i++) {
        if (relay->sockets[i].fd >= 0) {
            close(relay->sockets[i].fd);
        }
    }
}

static bool has_seen(const struct relay *relay, const char *text) {
    return memmem(buf_data(&relay->seen), buf_len(&relay->seen), text, strlen(text)) != NULL;
}

START_TEST(a_relay_sees_data_only_without_a_secret) {
    static const char *const directives[] = {"", SECRET, "requirepass sesame\n"};
    struct cluster *c = cluster_make(2, "");
    struct relay relay = {0};
    struct buf out = {0};
    start_relay(&relay, c, directives[_i]);
    node_launch(&c->nodes[0]);
    node_launch(&c->nodes[1]);
    WAIT_FOR(proc_run(&out,
                      "printf 'DYNQUORUM W 2\\nSET treasure diamonds\\n' | %s redis-cli -p %d | "
                      "tail -n 1 | grep -x OK",
                      _i == 2 ? "REDISCLI_AUTH=sesame" : "", c->nodes[0].port) == 0);
    cluster_free(&c);
    stop_relay(&relay);
    ck_assert(has_seen(&relay, "CHALLENGE"));
    ck_assert_int_eq(has_seen(&relay, "treasure"), _i == 0);
    ck_assert_int_eq(has_seen(&relay, "diamonds"), _i == 0);
    ck_assert(!has_seen(&relay, "sesame") && !has_seen(&relay, "0123456789abcdef"));
    buf_free(&relay.seen);
    buf_free(&out);
}
END_TEST

/* ---- tls-cluster ----------------------------------------------------------------------------- */

static void restart_with(struct cluster *c, size_t i, const char *folder, const char *mode) {
    char text[4 * PROC_PATH];
    snprintf(text, sizeof text,
             SMALL SECRET "tls-cert-file %s/node.crt\ntls-key-file %s/node.key\n"
                          "tls-ca-cert-file %s/ca.crt\ntls-cluster %s\n",
             folder, folder, folder, mode);
    node_stop(&c->nodes[i]);
    node_configure(&c->nodes[i], c, text);
    node_start(&c->nodes[i]);
    cluster_wait(c);
}

/* Two rolling restarts turn it on, and two turn it off. */
START_TEST(tls_cluster_changes_node_by_node) {
    static const char *const modes[] = {"optional", "yes", "optional", "no"};
    struct cluster *c = cluster_start(3, SMALL SECRET);
    char folder[PROC_PATH];
    struct load load;
    proc_temp_dir(folder);
    certificates_make(folder);
    load_start(&load, c, 1);
    for (size_t step = 0; step < 4 * c->count; step++) {
        restart_with(c, step % c->count, folder, modes[step / c->count]);
        load_wait(&load, c, WRITES);
        ck_assert_int_eq(node_info(&c->nodes[step % c->count], "links_unencrypted"), 0);
    }
    load_stop(&load);
    load_verify(&load, &c->nodes[0]);
    load_free(&load);
    cluster_free(&c);
}
END_TEST

/* The second node is no seed of the first, so it is the one that finds the way. */
START_TEST(a_first_dial_in_the_wrong_way_is_not_logged) {
    struct cluster *c = cluster_make(2, "");
    const struct cluster seeds = {.count = 1, .nodes = {c->nodes[0]}};
    char folder[PROC_PATH], text[4 * PROC_PATH];
    proc_temp_dir(folder);
    certificates_make(folder);
    snprintf(text, sizeof text,
             SMALL SECRET "tls-cert-file %s/node.crt\ntls-key-file %s/node.key\n"
                          "tls-ca-cert-file %s/ca.crt\ntls-cluster optional\n",
             folder, folder, folder);
    node_configure(&c->nodes[0], &seeds, SMALL SECRET);
    node_configure(&c->nodes[1], &seeds, text);
    node_start(&c->nodes[0]);
    node_start(&c->nodes[1]);
    cluster_wait(c);
    ck_assert_int_ge(node_info(&c->nodes[0], "links_dropped"), 1);
    ck_assert_uint_eq(node_log_lines(&c->nodes[1], "Cannot reach the peer"), 0);
    ck_assert_uint_eq(node_log_lines(&c->nodes[0], "Dropped the link"), 0);
    cluster_free(&c);
}
END_TEST

/* ---- the system's policy --------------------------------------------------------------------- */

/* For the nodes that start from now on; NULL: the system's own. */
static void set_policy(const char *lines) {
    char folder[PROC_PATH], path[PROC_PATH + 16], text[256];
    if (lines == NULL) {
        ck_assert_int_eq(unsetenv("OPENSSL_CONF"), 0);
        return;
    }
    proc_temp_dir(folder);
    snprintf(path, sizeof path, "%s/policy.cnf", folder);
    snprintf(text, sizeof text, "openssl_conf=a\n[a]\nssl_conf=b\n[b]\nsystem_default=c\n[c]\n%s\n",
             lines);
    proc_write_file(path, text);
    ck_assert_int_eq(setenv("OPENSSL_CONF", path, 1), 0);
}

static const struct {
    const char *policies[2];
    bool meet;
} suites[] = {
    {{"Ciphersuites=TLS_AES_256_GCM_SHA384", "Ciphersuites=TLS_AES_256_GCM_SHA384"}, true},
    {{"Ciphersuites=TLS_CHACHA20_POLY1305_SHA256",
      "Ciphersuites=TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256\n"
      "Options=ServerPreference"},
     true},
    {{"Ciphersuites=TLS_AES_256_GCM_SHA384", "Ciphersuites=TLS_AES_128_GCM_SHA256"}, false},
};

START_TEST(only_the_cipher_suites_of_the_system_are_used) {
    struct cluster *c = cluster_make(2, SMALL SECRET);
    for (size_t i = 0; i < c->count; i++) {
        set_policy(suites[_i].policies[i]);
        node_start(&c->nodes[i]);
    }
    set_policy(NULL);
    if (suites[_i].meet) {
        cluster_wait(c);
    } else {
        WAIT_FOR(node_log_lines(&c->nodes[0], "Dropped the link to peer") > 0);
        ck_assert_int_eq(node_info(&c->nodes[0], "members"), 1);
    }
    cluster_free(&c);
}
END_TEST

START_TEST(a_policy_without_tls_13_is_named) {
    static const char *const policies[] = {"Protocol=ALL,-TLSv1.3", "MaxProtocol=TLSv1.2"};
    struct cluster *c = cluster_make(1, SECRET);
    struct node *node = &c->nodes[0];
    struct client client;
    set_policy(policies[_i]);
    node_expect_refusal(node, "openssl.cnf rules out");
    ck_assert_int_eq(proc_run(NULL, "%s %s --check-config 2>&1 | grep 'openssl.cnf rules out'",
                              proc_built("src/redynamo-server"), node->conf),
                     0);
    node_configure(node, c, "");
    node_start(node);
    set_policy(NULL);
    client_open(&client, node->port);
    expect(&client, "-ERR *openssl.cnf rules out*", "CONFIG SET cluster-secret hush");
    expect(&client, "-ERR *openssl.cnf rules out*", "CONFIG SET requirepass sesame");
    client_close(&client);
    cluster_free(&c);
}
END_TEST

/* ---- warnings -------------------------------------------------------------------------------- */

static bool status_says(const struct node *node, const char *text) {
    return proc_run(NULL, "%s status --from 127.0.0.1:%d | grep '%s'",
                    proc_built("src/redynamo-tools"), node->port, text) == 0;
}

START_TEST(status_warns_of_a_short_secret) {
    struct cluster *c = cluster_start(1, _i == 0 ? SECRET : "cluster-secret 0123456789abcde\n");
    WAIT_FOR(status_says(&c->nodes[0], "All is well"));
    ck_assert_int_eq(status_says(&c->nodes[0], "has a secret of under 16 characters"), _i);
    cluster_free(&c);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("encryption");
    TCase *tests = run_group(suite, NULL, NULL);
    tcase_add_loop_test(tests, a_relay_sees_data_only_without_a_secret, 0, 3);
    tcase_add_test(tests, tls_cluster_changes_node_by_node);
    tcase_add_test(tests, a_first_dial_in_the_wrong_way_is_not_logged);
    tcase_add_loop_test(tests, only_the_cipher_suites_of_the_system_are_used, 0,
                        sizeof suites / sizeof *suites);
    tcase_add_loop_test(tests, a_policy_without_tls_13_is_named, 0, 2);
    tcase_add_loop_test(tests, status_warns_of_a_short_secret, 0, 2);
    return run_tests(suite);
}
