/* Guards say when they are open, who runs into them is in the log, and what a node writes is for
 * its own user only. */
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"
#include "redis-tests/lib/show.h"
#include "tests/lib/certificates.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define SERVER "src/redynamo-server"

/* ---- open doors ------------------------------------------------------------------------------ */

#define CLIENTS "OPEN: any machine that reaches port 7001 can read and change all data"
#define TLS "OPEN: any machine that reaches port 7002 (TLS) can read and change all data"
#define PEERS "OPEN: any machine that reaches port 17001 can join the cluster as a node"
#define TLS_FILES "--tls-port 7002 --tls-cert-file $c/node.crt --tls-key-file $c/node.key "

static const struct {
    const char *arguments;
    bool clients, tls, peers; /* the doors that are named */
} doors[] = {
    {"--protected-mode no", false, false, false},
    {"--protected-mode no --bind 127.0.0.1 localhost -::1", false, false, false},
    {"--bind 0.0.0.0", false, false, false},
    {"--bind '*' --protected-mode no", true, false, true},
    {"--bind 127.0.0.1 -192.0.2.77 --protected-mode no", true, false, true},
    {"--bind 0.0.0.0 --protected-mode no --cluster-secret x", true, false, false},
    {"--bind 0.0.0.0 --protected-mode no --cluster-secret x --requirepass x", false, false, false},
    {"--bind 0.0.0.0 --protected-mode no --cluster-secret x --user default off", false, false,
     false},
    {"--bind 0.0.0.0 --protected-mode no --requirepass x --user default on nopass", true, false,
     false},
    {TLS_FILES "--bind 0.0.0.0 --protected-mode no --cluster-secret x --tls-auth-clients no", true,
     true, false},
    {TLS_FILES "--tls-ca-cert-file $c/ca.crt --bind 0.0.0.0 --protected-mode no --tls-cluster yes",
     true, false, false},
};

START_TEST(check_names_open_doors) {
    struct buf out = {0};
    char certificates[PROC_PATH];
    proc_temp_dir(certificates);
    if (strstr(doors[_i].arguments, "$c") != NULL) {
        certificates_make(certificates);
    }
    int status = proc_run(&out, "c='%s'; '%s' --port 7001 --cluster-port 17001 %s --check-config",
                          certificates, proc_built(SERVER), doors[_i].arguments);
    const char *said = show_text(&out);
    ck_assert_msg(status == 0 && (strstr(said, CLIENTS) != NULL) == doors[_i].clients &&
                      (strstr(said, TLS) != NULL) == doors[_i].tls &&
                      (strstr(said, PEERS) != NULL) == doors[_i].peers,
                  "%s: %d: %s", doors[_i].arguments, status, said);
    buf_free(&out);
}
END_TEST

static const struct {
    const char *arguments;
    bool is_refused;
} seeds[] = {
    {"--requirepass x --seed 127.0.0.1:17001 192.0.2.2:17001", true},
    {"--seed node2.invalid:17001", true},
    {"--requirepass x --seed localhost:17002 127.0.0.2:17001 [::1]:17003", false},
    {"--cluster-secret x --seed 192.0.2.2:17001", false},
    {"--requirepass x --protected-mode no --seed 192.0.2.2:17001", false},
};

START_TEST(check_refuses_nodes_that_would_refuse_each_other) {
    struct buf out = {0};
    const int status = proc_run(
        &out, "set -f; '%s' --port 7001 --bind 127.0.0.1 -192.0.2.1 %s --check-config 2>&1",
        proc_built(SERVER), seeds[_i].arguments);
    const char *said = show_text(&out);
    ck_assert_msg(status == seeds[_i].is_refused &&
                      (strstr(said, "Set the same cluster-secret") != NULL) == seeds[_i].is_refused,
                  "%s: %d: %s", seeds[_i].arguments, status, said);
    buf_free(&out);
}
END_TEST

/* Pages of data.db that no start can do without: the header, and the first table of `blocks`. */
static const struct {
    const char *directives;
    int page;
} damages[] = {{"", 0}, {"", 1}, {"storage-engine sqlite\n", 0}};

START_TEST(a_start_on_a_damaged_page_says_what_to_do) {
    struct buf out = {0};
    struct cluster *one = cluster_start(1, damages[_i].directives);
    struct node *node = &one->nodes[0];
    node_stop(node);
    ck_assert_int_eq(proc_run(NULL,
                              "dd if=/dev/zero of='%s/data/data.db' bs=4096 seek=%d count=1 "
                              "conv=notrunc status=none",
                              node->dir, damages[_i].page),
                     0);
    ck_assert_int_eq(proc_run(&out, "timeout 60 '%s' '%s' 2>&1", proc_built(SERVER), node->conf),
                     1);
    ck_assert_msg(show_matches("*move all files out of dir*restore a backup*", show_text(&out)),
                  "%s", show_text(&out));
    ck_assert_int_eq(proc_run(NULL, "cd '%s' && mkdir aside && mv data/* aside", node->dir), 0);
    node_start(node);
    cluster_wait(one);
    buf_free(&out);
    cluster_free(&one);
}
END_TEST

/* Once at the start. */
START_TEST(log_names_open_doors) {
    char outer[64], directives[128];
    if (!proc_outer_address(outer)) {
        return; /* this machine has no other address */
    }
    snprintf(directives, sizeof directives, "bind 127.0.0.1 %s\nprotected-mode no\n", outer);
    struct cluster *open = cluster_start(1, directives);
    const struct node *node = &open->nodes[0];
    ck_assert_uint_eq(node_log_lines(node, "OPEN: any machine that reaches port "), 2);
    cluster_free(&open);
}
END_TEST

/* CONFIG SET that opens a door says which, and nothing of those that stood open. */
START_TEST(log_names_doors_when_they_are_opened) {
    static const char line[] = "OPEN: any machine that reaches port ";
    char outer[64], directives[128];
    struct client c;
    if (!proc_outer_address(outer)) {
        return; /* this machine has no other address */
    }
    snprintf(directives, sizeof directives, "bind 127.0.0.1 %s\n", outer);
    struct cluster *one = cluster_start(1, directives);
    const struct node *node = &one->nodes[0];
    client_open(&c, node->port);
    ck_assert_uint_eq(node_log_lines(node, line), 0);
    expect(&c, "+OK", "CONFIG SET cluster-secret x protected-mode no");
    ck_assert_uint_eq(node_log_lines(node, line), 1); /* for clients */
    expect(&c, "+OK", "CONFIG SET cluster-secret \"\"");
    ck_assert_uint_eq(node_log_lines(node, line), 2); /* for peers */
    expect(&c, "+OK", "CONFIG SET timeout 0 protected-mode no");
    ck_assert_uint_eq(node_log_lines(node, line), 2);
    expect(&c, "+OK", "CONFIG SET protected-mode yes");
    expect(&c, "+OK", "CONFIG SET protected-mode no");
    ck_assert_uint_eq(node_log_lines(node, line), 4);
    expect(&c, "+OK", "ACL SETUSER default >x");
    expect(&c, "+OK", "ACL SETUSER default nopass");
    ck_assert_uint_eq(node_log_lines(node, line), 6); /* the password had closed both */
    client_close(&c);
    cluster_free(&one);
}
END_TEST

/* ---- who runs into them ---------------------------------------------------------------------- */

START_TEST(wrong_passwords) {
    struct cluster *one = cluster_start(1, "");
    const struct node *node = &one->nodes[0];
    struct client c;
    client_open(&c, node->port);
    expect(&c, "+OK", "CONFIG SET requirepass x");
    for (int i = 0; i < 50; i++) {
        expect(&c, "-WRONGPASS *", i % 2 == 0 ? "AUTH y" : "HELLO 2 AUTH default y");
    }
    ck_assert_uint_eq(node_log_lines(node, "Wrong password: client 127.0.0.1:"), 1);
    /* The others are told when the time has come. */
    for (int i = 50; node_log_lines(node, "more since the last such line") == 0; i++) {
        expect(&c, "-WRONGPASS *", "AUTH y");
        ck_assert_int_lt(i, 100000);
        proc_sleep_ms(20);
    }
    ck_assert_uint_eq(node_log_lines(node, "Wrong password"), 2);
    client_close(&c);
    cluster_free(&one);
}
END_TEST

START_TEST(refused_clients) {
    char outer[64], directives[128] = "maxclients 2\n";
    struct buf out = {0};
    struct client c;
    struct raw second, third;
    bool has_outer = proc_outer_address(outer);
    if (has_outer) {
        snprintf(directives, sizeof directives, "maxclients 2\nbind 127.0.0.1 %s\n", outer);
    }
    struct cluster *one = cluster_start(1, directives);
    const struct node *node = &one->nodes[0];
    client_open(&c, node->port);
    for (int i = 0; has_outer && i < 5; i++) {
        proc_run(&out, "redis-cli -h %s -p %d PING", outer, node->port);
        ck_assert_msg(strstr(show_text(&out), "DENIED") != NULL, "%s", show_text(&out));
    }
    ck_assert_uint_eq(
        node_log_lines(
            node, "Refused a client, since protected-mode is on and no password is needed: client"),
        has_outer);
    WAIT_FOR(client_info(&c, "connected_clients") == 1);
    raw_open(&second, node->port);
    raw_command(&second, "PING");
    raw_expect(&second, "+PONG");
    for (int i = 0; i < 5; i++) {
        raw_open(&third, node->port);
        raw_expect(&third, "-ERR max number of clients reached");
        raw_close(&third);
    }
    ck_assert_uint_eq(node_log_lines(node, "since maxclients are connected: client 127.0.0.1:"), 1);
    raw_close(&second);
    client_close(&c);
    buf_free(&out);
    cluster_free(&one);
}
END_TEST

/* ---- who reads what a node writes ------------------------------------------------------------ */

/* Files of `dir` that have other rights. */
static const char *others(const char *dir, const char *rights, struct buf *out) {
    ck_assert_int_eq(proc_run(out, "cd '%s' && find . -type f ! -perm %s", dir, rights), 0);
    return show_text(out);
}

START_TEST(files_of_a_node) {
    struct buf out = {0};
    char data[PROC_PATH];
    umask(022);
    struct cluster *one = cluster_make(1, "logfile log\n");
    struct node *node = &one->nodes[0];
    snprintf(data, sizeof data, "%.400s/data", node->dir);
    node_start(node);
    cluster_wait(one);
    ck_assert_str_eq(others(data, "600", &out), "");
    node_stop(node);
    /* What somebody has allowed on purpose stays. */
    ck_assert_int_eq(proc_run(NULL, "chmod 640 '%s'/*", data), 0);
    node_start(node);
    cluster_wait(one);
    ck_assert_str_eq(others(data, "640", &out), "");
    buf_free(&out);
    cluster_free(&one);
}
END_TEST

START_TEST(passwords_that_all_can_read) {
    struct buf out = {0};
    char dir[PROC_PATH];
    proc_temp_dir(dir);
    ck_assert_int_eq(proc_run(&out, "chmod 755 '%s' \"$" PROC_TEMP_VARIABLE "\"", dir), 0);
    ck_assert_int_eq(proc_run(&out,
                              "cd '%s' && umask 022 && echo 'requirepass x' >a.conf && "
                              "'%s' a.conf --cluster-secret y --check-config",
                              dir, proc_built(SERVER)),
                     0);
    ck_assert_msg(show_matches("a.conf, line 1: every user of this machine can read 'requirepass' "
                               "there: chmod 600 a.conf\ncommand line: every user of this machine "
                               "can see 'cluster-secret', as ps shows it: *",
                               show_text(&out)),
                  "%s", show_text(&out));
    ck_assert_int_eq(proc_run(&out, "cd '%s' && chmod 600 a.conf && '%s' a.conf --check-config",
                              dir, proc_built(SERVER)),
                     0);
    ck_assert_str_eq(show_text(&out), "the configuration is good\n");
    buf_free(&out);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("guards");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_loop_test(own, check_names_open_doors, 0, (int)COUNT(doors));
    tcase_add_loop_test(own, check_refuses_nodes_that_would_refuse_each_other, 0,
                        sizeof seeds / sizeof seeds[0]);
    tcase_add_loop_test(own, a_start_on_a_damaged_page_says_what_to_do, 0,
                        sizeof damages / sizeof damages[0]);
    tcase_add_test(own, log_names_open_doors);
    tcase_add_test(own, log_names_doors_when_they_are_opened);
    tcase_add_test(own, wrong_passwords);
    tcase_add_test(own, refused_clients);
    tcase_add_test(own, files_of_a_node);
    tcase_add_test(own, passwords_that_all_can_read);
    return run_tests(suite);
}
