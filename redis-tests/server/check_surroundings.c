/* Where a node meets its machine: the hosts file, control groups and OpenSSL's settings. The
 * program has its own mounts and network, so it needs root. */
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <unistd.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/lab.h"
#include "redis-tests/lib/run.h"
#include "tests/lib/certificates.h"

#define LIMIT_BYTES (192LL << 20)

static void cover_hosts(const char *text) {
    char dir[PROC_PATH];
    char path[PROC_PATH + 8];
    proc_temp_dir(dir);
    (void)snprintf(path, sizeof path, "%s/hosts", dir);
    proc_write_file(path, text);
    ck_assert_int_eq(mount(path, "/etc/hosts", NULL, MS_BIND, NULL), 0);
    ck_assert_int_eq(setenv("RESOLV_MULTI", "on", 1), 0); /* as in Debian's host.conf */
}

static int run_cli(const char *host, int port, const char *command) {
    return proc_run(NULL, "redis-cli -e -h %s -p %d %s", host, port, command);
}

START_TEST(one_seed_names_all_nodes) {
    const int bus_port = proc_port();
    struct cluster *cluster = cluster_make(3, "");
    char text[2 * PROC_PATH];
    char hosts[3][16];
    cover_hosts("127.0.0.2 db.test\n127.0.0.3 db.test\n127.0.0.4 db.test\n");
    for (int i = 0; i < 3; i++) {
        struct node *node = &cluster->nodes[i];
        (void)snprintf(hosts[i], sizeof hosts[i], "127.0.0.%d", i + 2);
        (void)snprintf(text, sizeof text,
                       "bind %s\nport %d\ncluster-port %d\ndir \"%s/data\"\nseed db.test:%d\n"
                       "request-timeout 10000\nfailure-timeout 10000\n",
                       hosts[i], node->port, bus_port, node->dir, bus_port);
        proc_write_file(node->conf, text);
        node_launch(node);
        WAIT_FOR(node_log_lines(node, "names 3 nodes") > 0);
        ck_assert(i > 0 || run_cli(hosts[0], node->port, "set k alone") != 0);
    }
    for (int i = 0; i < 3; i++) {
        WAIT_FOR(run_cli(hosts[i], cluster->nodes[i].port, "info | grep -q members_up:3") == 0);
    }
    WAIT_FOR(run_cli(hosts[0], cluster->nodes[0].port, "set k together") == 0);
    WAIT_FOR(run_cli(hosts[2], cluster->nodes[2].port, "get k | grep -q together") == 0);
    cluster_free(&cluster);
    ck_assert_int_eq(umount2("/etc/hosts", MNT_DETACH), 0);
}
END_TEST

/* This network has no address of 192.0.2.0/24. */
START_TEST(a_name_in_bind_stands_for_all_its_addresses) {
    cover_hosts("192.0.2.1 db.test\n127.0.0.2 db.test\n127.0.0.1 db.test\n"
                "192.0.2.1 far.test\n192.0.2.2 far.test\n");
    struct cluster *cluster = cluster_start(1, "bind db.test 127.0.0.1\n");
    ck_assert_int_eq(run_cli("127.0.0.2", cluster->nodes[0].port, "ping"), 0);
    cluster_free(&cluster);
    cluster = cluster_make(1, "bind far.test\n");
    node_expect_refusal(&cluster->nodes[0], "cannot bind to 'far.test'");
    cluster_free(&cluster);
    ck_assert_int_eq(umount2("/etc/hosts", MNT_DETACH), 0);
}
END_TEST

/* The limits are plain files here, which nothing enforces. */
START_TEST(the_cache_follows_the_limits_of_its_group) {
    if (proc_count_lines("/proc/self/cgroup", "0::") == 0) {
        printf("skipped: this system has no control groups of version 2\n");
        return;
    }
    ck_assert_int_eq(mount("none", "/sys/fs/cgroup", "tmpfs", 0, NULL), 0);
    proc_write_file("/sys/fs/cgroup/memory.high", "201326592\n");
    struct cluster *cluster = cluster_start(1, "");
    const struct node *node = &cluster->nodes[0];
    ck_assert_int_lt(node_info(node, "cache_size"), LIMIT_BYTES / 2);
    proc_write_file("/sys/fs/cgroup/memory.high", "max\n");
    WAIT_FOR(node_info(node, "cache_size") > LIMIT_BYTES);
    proc_write_file("/sys/fs/cgroup/memory.max", "201326592\n");
    WAIT_FOR(node_info(node, "cache_size") < LIMIT_BYTES / 2);
    ck_assert_int_gt(node_info(node, "memory_target"), LIMIT_BYTES / 2);
    proc_write_file("/sys/fs/cgroup/memory.stat", "anon 100000000\nshmem 50000000\n");
    WAIT_FOR(node_info(node, "memory_target") < LIMIT_BYTES / 2);
    cluster_free(&cluster);
    ck_assert_int_eq(umount2("/sys/fs/cgroup", MNT_DETACH), 0);
}
END_TEST

START_TEST(a_node_stays_within_the_memory_that_its_pod_requests) {
    ck_assert_int_eq(setenv("REDYNAMO_MEMORY_REQUEST", "201326592", 1), 0);
    struct cluster *cluster = cluster_start(1, "");
    ck_assert_int_eq(unsetenv("REDYNAMO_MEMORY_REQUEST"), 0);
    ck_assert_int_le(node_info(&cluster->nodes[0], "memory_target"), LIMIT_BYTES / 5 * 3);
    cluster_free(&cluster);
}
END_TEST

static int shake_hands(int port, const char *version) {
    return proc_run(NULL, "openssl s_client -connect 127.0.0.1:%d %s </dev/null", port, version);
}

START_TEST(the_minimum_version_of_the_system_holds) {
    char dir[PROC_PATH];
    char text[3 * PROC_PATH];
    struct client client;
    const int port = proc_port();
    proc_temp_dir(dir);
    certificates_make(dir);
    (void)snprintf(text, sizeof text, "%s/openssl.cnf", dir);
    proc_write_file(text, "openssl_conf = all\n[all]\nssl_conf = ssl\n[ssl]\n"
                          "system_default = system\n[system]\nMinProtocol = TLSv1.3\n");
    ck_assert_int_eq(setenv("OPENSSL_CONF", text, 1), 0);
    (void)snprintf(text, sizeof text,
                   "tls-port %d\ntls-cert-file %s/node.crt\ntls-key-file %s/node.key\n"
                   "tls-auth-clients no\n",
                   port, dir, dir);
    struct cluster *cluster = cluster_start(1, text);
    ck_assert_int_eq(unsetenv("OPENSSL_CONF"), 0);
    ck_assert(shake_hands(port, "-tls1_3") == 0 && shake_hands(port, "-tls1_2") != 0);
    client_open(&client, cluster->nodes[0].port);
    expect(&client, "-ERR*MinProtocol*", "CONFIG SET tls-protocols TLSv1.2");
    expect(&client, "+OK", "CONFIG SET tls-protocols \"TLSv1.2 TLSv1.3\"");
    ck_assert(shake_hands(port, "-tls1_3") == 0 && shake_hands(port, "-tls1_2") != 0);
    client_close(&client);
    cluster_free(&cluster);
}
END_TEST

int main(void) {
    char why[200] = "this system lets nobody have mounts of their own";
    if (!lab_enter(why) || unshare(CLONE_NEWNS) != 0 ||
        mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0) {
        printf("skipped: %s\n", why);
        return 77;
    }
    Suite *suite = suite_create("surroundings");
    TCase *group = run_group(suite, NULL, NULL);
    tcase_add_test(group, one_seed_names_all_nodes);
    tcase_add_test(group, a_name_in_bind_stands_for_all_its_addresses);
    tcase_add_test(group, the_cache_follows_the_limits_of_its_group);
    tcase_add_test(group, a_node_stays_within_the_memory_that_its_pod_requests);
    tcase_add_test(group, the_minimum_version_of_the_system_holds);
    return run_tests(suite);
}
