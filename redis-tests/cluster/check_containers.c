/* Nodes as containers see the world: peers have names, and memory has a limit. Each test has its
 * own network and mounts, and is skipped where the system allows none. */
#include <netinet/in.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"
#include "redis-tests/lib/show.h"

#define NODES 3

static bool isolate(void) {
    if (unshare(CLONE_NEWNS | CLONE_NEWNET) != 0 ||
        mount("none", "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0 ||
        proc_run(NULL, "ip link set lo up") != 0 || access("/etc/hosts", F_OK) != 0 ||
        access("/etc/resolv.conf", F_OK) != 0) {
        fprintf(stderr, "check_containers: skipped, cannot make namespaces\n");
        return false;
    }
    return true;
}

/* From now on this test and its nodes find `text` in that file. */
static void cover_file(const char *path, const char *text) {
    char dir[PROC_PATH], cover[PROC_PATH + 8];
    proc_temp_dir(dir);
    snprintf(cover, sizeof cover, "%s/cover", dir);
    proc_write_file(cover, text);
    ck_assert_int_eq(mount(cover, path, NULL, MS_BIND, NULL), 0);
}

static void launch_all(struct cluster *c) {
    for (size_t i = 0; i < c->count; i++) {
        node_launch(&c->nodes[i]);
    }
}

/* ---- names ----------------------------------------------------------------------------------- */

/* Peers know the nodes only by their names, which lead to `address`. */
static void name_nodes(struct cluster *c, const char *address) {
    char text[NODE_DIRECTIVES];
    for (size_t i = 0; i < NODES; i++) {
        snprintf(text, sizeof text,
                 "bind 127.0.0.1 %s\ncluster-announce-hostname node%zu\n"
                 "seed node0:%d node1:%d node2:%d\n",
                 address, i, c->nodes[0].bus_port, c->nodes[1].bus_port, c->nodes[2].bus_port);
        node_configure(&c->nodes[i], &(struct cluster){0}, text);
    }
    snprintf(text, sizeof text, "%s node0 node1 node2\n", address);
    cover_file("/etc/hosts", text);
    cover_file("/etc/resolv.conf", "nameserver 127.0.0.1\noptions timeout:30 attempts:5\n");
}

/* Returns the socket of a name server that never answers. */
static int open_silent_name_server(void) {
    const struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(53), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    ck_assert_int_eq(bind(fd, (const struct sockaddr *)&address, sizeof address), 0);
    return fd;
}

static const char *address_file(const struct node *node) {
    static char path[PROC_PATH + 32];
    snprintf(path, sizeof path, "%s/data/peer-addresses", node->dir);
    return path;
}

static void expect_all_to_serve(const struct cluster *c) {
    struct client client;
    cluster_wait(c);
    client_open(&client, c->nodes[0].port);
    expect_soon(&client, "+OK", "SET key value");
    client_close(&client);
}

START_TEST(nodes_meet_without_their_name_server) {
    if (!isolate()) {
        return;
    }
    struct cluster *c = cluster_make(NODES, "");
    name_nodes(c, "127.0.0.2");
    launch_all(c);
    expect_all_to_serve(c);
    cluster_stop(c);
    name_nodes(c, "127.0.0.3"); /* a fresh answer replaces the one in the file */
    launch_all(c);
    expect_all_to_serve(c);

    const int server = _i == 1 ? open_silent_name_server() : -1;
    cover_file("/etc/hosts", "");
    for (size_t i = 0; i < NODES; i++) {
        node_kill(&c->nodes[i]);
    }
    launch_all(c);
    expect_all_to_serve(c);

    node_kill(&c->nodes[0]); /* it knows nobody then, so the others must dial */
    proc_write_file(address_file(&c->nodes[0]), "\nnode1\nnode1 99999 ::1\nnode2 1 127.0.");
    node_start(&c->nodes[0]);
    expect_all_to_serve(c);
    ck_assert_uint_gt(node_log_lines(&c->nodes[1], "last known address"), 0);
    cluster_free(&c);
    if (server >= 0) {
        close(server);
    }
}
END_TEST

/* If old addresses made it take all seeds for itself, it would found a cluster alone. */
START_TEST(a_new_node_uses_no_old_address) {
    char text[64];
    if (!isolate()) {
        return;
    }
    struct cluster *c = cluster_make(NODES, "");
    name_nodes(c, "127.0.0.2");
    cover_file("/etc/hosts", "");
    snprintf(text, sizeof text, "node1 %d 127.0.0.2\n", c->nodes[1].bus_port);
    proc_write_file(address_file(&c->nodes[0]), text);
    node_start(&c->nodes[0]);
    WAIT_FOR(node_log_lines(&c->nodes[0], "Cannot reach the peer at node1") > 0);
    ck_assert_uint_eq(node_log_lines(&c->nodes[0], "last known address"), 0);
    cluster_free(&c);
}
END_TEST

#define STANDALONE_PORT 7101 /* of the first node; the network is this test's own */
#define SEED_PORT 17001

static bool says(const char *pattern, const char *command, int port) {
    struct buf said = {0};
    (void)proc_run(&said, "'%s' %s:%d", proc_built("src/redynamo-tools"), command, port);
    const bool matches = show_matches(pattern, show_text(&said));
    buf_free(&said);
    return matches;
}

/* Each node has an address of its own for peers, and the name "db" as its only seed. */
static void start_under_one_name(struct cluster *c, size_t i) {
    char text[NODE_DIRECTIVES];
    snprintf(text, sizeof text,
             "bind 127.0.0.%zu\ncluster-port %d\nseed db:%d\nstandalone-port %d\n"
             "cluster-secret hush\n",
             i + 1, SEED_PORT, SEED_PORT, STANDALONE_PORT);
    node_configure(&c->nodes[i], &(struct cluster){0}, text);
    node_launch(&c->nodes[i]);
}

/* The older cluster is no larger, so only the time tells them apart. */
START_TEST(the_younger_cluster_under_a_name_stops_serving) {
    struct client client;
    struct raw waiter;
    if (!isolate()) {
        return;
    }
    struct cluster *c = cluster_make(2, "");
    cover_file("/etc/hosts", "127.0.0.2 db\n");
    start_under_one_name(c, 1);
    WAIT_FOR(proc_run(NULL, "redis-cli -h 127.0.0.2 -p %d set old 1 2>&1 | grep -qx OK",
                      STANDALONE_PORT) == 0);
    node_stop(&c->nodes[1]);
    cover_file("/etc/hosts", "127.0.0.1 db\n");
    start_under_one_name(c, 0);
    WAIT_FOR(client_try_open(&client, STANDALONE_PORT));
    expect_soon(&client, "+OK", "SET new 1");
    raw_open(&waiter, STANDALONE_PORT);
    raw_command(&waiter, "BLPOP jobs 0");
    WAIT_FOR(client_info(&client, "blocked_clients") == 1);
    client_close(&client);

    cover_file("/etc/hosts", "127.0.0.1 db\n127.0.0.2 db\n");
    start_under_one_name(c, 1);
    raw_expect(&waiter, "closed");
    raw_close(&waiter);
    client_open(&client, STANDALONE_PORT);
    static const char *const refused[] = {"GET old", "SET new 2", "DBSIZE", "SUBSCRIBE news",
                                          "EVAL return 0"};
    for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++) {
        expect(&client, "-CLUSTERDOWN *second cluster*", "%s", refused[i]);
    }
    expect(&client, "-LOADING *second cluster*", "PING");
    expect(&client, "*cluster_ready:0*", "INFO");
    client_close(&client);
    client_open(&client, c->nodes[0].port); /* so that its keys can be saved */
    expect(&client, "+OK", "SELECT 8193");
    expect(&client, "\"1\"", "GET new");
    client_close(&client);
    ck_assert(says("*has founded a second cluster*the older cluster*empty dir*",
                   "status --from 127.0.0.1", STANDALONE_PORT));
    WAIT_FOR(says("*a younger cluster*Keep this node running*", "status --from 127.0.0.2",
                  STANDALONE_PORT));
    ck_assert_int_eq(
        proc_run(NULL, "redis-cli -h 127.0.0.2 -p %d get old | grep -qx 1", STANDALONE_PORT), 0);
    cluster_free(&c);
}
END_TEST

/* ---- memory ---------------------------------------------------------------------------------- */

#define LIMIT_MB 192
#define VALUE_BYTES 100000
#define WRITES 1500

/* 0 with AddressSanitizer, which keeps what was freed. */
static long peak_mb(const struct node *node) {
    struct buf said = {0};
    (void)proc_run(&said,
                   "grep -q __asan_init /proc/%d/exe || awk '/VmHWM/ { print $2 }' /proc/%d/status",
                   (int)node->pid, (int)node->pid);
    const long kb = strtol((const char *)buf_data(&said), NULL, 10);
    buf_free(&said);
    return kb / 1024;
}

static void send_value(struct client *client, const char *command, int key, size_t len) {
    static const char value[VALUE_BYTES];
    redisReply *reply = redisCommand(client->redis, command, key, value, len);
    ck_assert_ptr_nonnull(reply);
    ck_assert_msg(reply->type != REDIS_REPLY_ERROR, "%s", reply->str);
    freeReplyObject(reply);
}

/* The index of the node that computes the commands on {tag}. Leaves a long string there. */
static size_t find_owner(const struct cluster *c) {
    struct client client;
    size_t owner = 0;
    client_open(&client, c->nodes[0].port);
    send_value(&client, "APPEND {tag}long%d %b", 0, VALUE_BYTES);
    send_value(&client, "APPEND {tag}long%d %b", 0, VALUE_BYTES);
    client_close(&client);
    for (size_t i = 1; i < NODES; i++) {
        owner = node_info(&c->nodes[i], "partitions_led") > 0 ? i : owner;
    }
    return owner;
}

/* Plain writes, large entries of a log, and small entries that hold large rows. */
START_TEST(a_stalled_peer_takes_little_memory) {
    static const struct {
        const char *command;
        int key_count;
        size_t len;
    } loads[] = {{"SET key%d %b", 50, VALUE_BYTES},
                 {"HSET {tag}hash%d field %b", 50, VALUE_BYTES},
                 {"APPEND {tag}long%d %b", 1, 1}};
    char text[64];
    struct client client;
    if (!isolate()) {
        return;
    }
    snprintf(text, sizeof text, "MemTotal: %d kB\n", LIMIT_MB * 1024);
    cover_file("/proc/meminfo", text);
    struct cluster *c = cluster_start(NODES, "");
    const size_t owner = find_owner(c);
    struct node *stalled = &c->nodes[(owner + 1) % NODES];
    client_open(&client, c->nodes[owner].port);
    node_pause(stalled);
    const int count = peak_mb(stalled) > 0 ? WRITES : WRITES / 5;
    for (int i = 0; i < count; i++) {
        send_value(&client, loads[_i].command, i % loads[_i].key_count, loads[_i].len);
    }
    for (size_t i = 0; i < NODES; i++) {
        ck_assert_int_lt(peak_mb(&c->nodes[i]), LIMIT_MB);
    }
    WAIT_FOR(client_info(&client, "hints_pending") > 0);
    node_resume(stalled);
    WAIT_FOR(client_info(&client, "hints_pending") == 0);
    client_close(&client);
    cluster_free(&c);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("containers");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_loop_test(own, nodes_meet_without_their_name_server, 0, 2);
    tcase_add_test(own, a_new_node_uses_no_old_address);
    tcase_add_test(own, the_younger_cluster_under_a_name_stops_serving);
    TCase *memory = run_group(suite, NULL, NULL);
    tcase_set_tags(memory, "memory");
    tcase_add_loop_test(memory, a_stalled_peer_takes_little_memory, 0, 3);
    return run_tests(suite);
}
