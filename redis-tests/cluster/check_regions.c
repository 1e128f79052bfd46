/* Regions on real servers, without distance: what clients and operators are shown, what is refused,
 * and the removal of a region. Cuts and distance are in redis-tests/regions/run.py. */
#include <stdio.h>
#include <string.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

#define SETTINGS "regions yes\nreplication-factor 5\npartitions 16\n"
#define SINGLE "replication-factor 1\nread-quorum 1\nwrite-quorum 1\n"
#define QUICK_TO_FAIL "gossip-interval 100\nfailure-timeout 1000\n"

static struct cluster *start_regions(size_t count, const char *directives) {
    static const char *const zones[] = {"eu/1", "eu/2", "us/1", "us/2"};
    struct cluster *c = cluster_make(count, "");
    for (size_t i = 0; i < c->count; i++) {
        char own[NODE_DIRECTIVES];
        (void)snprintf(own, sizeof own, SETTINGS "zone %s\n%s", zones[i], directives);
        node_configure(&c->nodes[i], c, own);
        node_launch(&c->nodes[i]);
    }
    cluster_wait(c);
    return c;
}

static size_t count_in(const char *text, const char *word) {
    size_t count = 0;
    for (const char *at = strstr(text, word); at != NULL; at = strstr(at + 1, word)) {
        count++;
    }
    return count;
}

static bool names_node(const char *reply, const struct node *node) {
    char as_number[16];
    char as_text[16];
    (void)snprintf(as_number, sizeof as_number, ":%d", node->port);
    (void)snprintf(as_text, sizeof as_text, "\"%d\"", node->port);
    return strstr(reply, as_number) != NULL || strstr(reply, as_text) != NULL;
}

static void check_clients_view(const struct cluster *c, struct client *client) {
    static const char *const commands[] = {"CLUSTER SLOTS", "CLUSTER SHARDS", "CLUSTER NODES",
                                           "SENTINEL SENTINELS mymaster"};
    for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++) {
        const char *reply = ask(client, "%s", commands[i]);
        ck_assert_msg(names_node(reply, &c->nodes[1]) && !names_node(reply, &c->nodes[2]) &&
                          !names_node(reply, &c->nodes[3]),
                      "%s: %s", commands[i], reply);
    }
    const char *master = ask(client, "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster");
    ck_assert(names_node(master, &c->nodes[0]) || names_node(master, &c->nodes[1]));
    expect(client, "*cluster_known_nodes:2*", "CLUSTER INFO");
    expect(client, "[\"n\", :2, \"r\", :2, \"w\", :2, *", "DYNQUORUM W 4");
}

static void check_operators_view(const struct cluster *c, struct client *client) {
    struct buf says = {0};
    ck_assert_uint_eq(count_in(ask(client, "DYNPREFLIST key"), "\"home\""), 4);
    ck_assert_uint_eq(count_in(ask(client, "DYNCLUSTER RING PARTITION 0"), "\""), 16);
    expect_soon(client,
                "*region0:name=eu,nodes=2,nodes_up=2,replicas=2,*"
                "region1:name=us,nodes=2,nodes_up=2,replicas=2,*behind_seconds=0.000*",
                "INFO dynamo");
    expect(client, "-ERR this cluster has regions: add ZONE *", "DYNCLUSTER PLAN JOIN 1");
    expect(client, "[\"partitions\", :16, *", "DYNCLUSTER PLAN JOIN 1 ZONE asia");
    (void)proc_run(&says, "'%s' status --from 127.0.0.1:%d", proc_built("src/redynamo-tools"),
                   c->nodes[0].port);
    ck_assert_ptr_nonnull(strstr((const char *)buf_data(&says), "\nus        2 of 2         2 "));
    buf_free(&says);
}

START_TEST(clients_see_their_region_and_operators_all) {
    struct cluster *c = start_regions(4, "");
    struct client client;
    client_open(&client, c->nodes[0].port);
    expect(&client, ":3", "WAIT 9 1");
    expect(&client, "+OK", "SET key v");
    expect(&client, ":3", "WAIT 3 0");
    expect(&client, "[\"regions\", \"yes\"]", "CONFIG GET regions");
    check_clients_view(c, &client);
    check_operators_view(c, &client);
    expect(&client, "-ERR node * of that region is still connected. *",
           "DYNCLUSTER REMOVE REGION us FORCE");
    client_close(&client);
    cluster_free(&c);
}
END_TEST

static void check_advice(const struct node *node) {
    struct buf says = {0};
    (void)proc_run(&says, "'%s' status --from 127.0.0.1:%d", proc_built("src/redynamo-tools"),
                   node->port);
    ck_assert_uint_eq(count_in((const char *)buf_data(&says), "REMOVE REGION us FORCE"), 1);
    ck_assert_uint_eq(count_in((const char *)buf_data(&says), "DYNCLUSTER REPLACE"), 0);
    buf_free(&says);
}

START_TEST(a_lost_region_is_removed) {
    static const struct exchange refused[] = {
        {"DYNCLUSTER REMOVE REGION", "-ERR syntax error"},
        {"DYNCLUSTER REMOVE REGION us NOW", "-ERR syntax error"},
        {"DYNCLUSTER REMOVE REGION u FORCE", "-ERR no member is in that region *"},
        {"DYNCLUSTER REMOVE REGION '' FORCE", "-ERR no member is in that region *"},
        {"DYNCLUSTER REMOVE REGION eu FORCE", "-ERR this node is in that region: *"}};
    struct cluster *c = start_regions(4, QUICK_TO_FAIL);
    struct client client;
    client_open(&client, c->nodes[0].port);
    expect_soon(&client, "+OK", "SET key v");
    expect_soon(&client, ":3", "WAIT 3 0");
    PLAY(&client, refused);
    node_kill(&c->nodes[2]);
    node_kill(&c->nodes[3]);
    expect_soon(&client, "+OK", "SET key w");
    expect_soon(&client, "-ERR writes that * would be lost, and its 2 nodes *, add FORCE",
                "DYNCLUSTER REMOVE REGION us");
    expect(&client, "*name=us,nodes=2,nodes_up=0,*", "INFO dynamo");
    ck_assert_uint_eq(count_in(ask(&client, "INFO dynamo"), "behind_seconds=0.000"), 1);
    check_advice(&c->nodes[0]);
    expect_soon(&client, "+OK", "DYNCLUSTER REMOVE REGION us FORCE");
    expect_soon(&client, "+OK", "DYNCLUSTER REMOVE REGION us FORCE");
    WAIT_FOR(node_info(&c->nodes[1], "members") == 2);
    ck_assert_uint_eq(count_in(ask(&client, "INFO dynamo"), "name=us"), 0);
    expect_soon(&client, "\"w\"", "GET key");
    client_close(&client);
    cluster_free(&c);
}
END_TEST

/* Each way to write, of which WAIT must know. The last one writes more keys than are listed. */
static const struct exchange earlier_writes[] = {
    {"SET earlier v", "+OK"},
    {"EVAL \"return redis.call('SET', '{tag}unnamed', 1)\" 1 {tag}named", "+OK"},
    {"FLUSHALL", "+OK"},
    {"EVAL \"for i = 1, 1500 do redis.call('SET', '{tag}' .. i, i) end return 1\" 1 {tag}named",
     ":1"}};

static bool reaches_all(struct client *client) {
    return strcmp(ask(client, "SET old v"), "+OK") == 0 &&
           strcmp(ask(client, "WAIT 2 100"), ":2") == 0;
}

/* Nothing but DYNCLUSTER REPAIR brings the far region what it has missed. */
START_TEST(wait_covers_earlier_writes) {
    struct cluster *c = start_regions(3, "request-timeout 1000\nhinted-handoff no\nread-repair no\n"
                                         "anti-entropy no\n");
    struct client client;
    client_open(&client, c->nodes[0].port);
    WAIT_FOR(reaches_all(&client)); /* the first write founds the cluster, and may not */
    node_stop(&c->nodes[2]);
    expect_soon(&client, earlier_writes[_i].reply, "%s", earlier_writes[_i].command);
    node_start(&c->nodes[2]);
    cluster_wait(c);
    expect_soon(&client, "+OK", "SET last v");
    expect(&client, ":1", "WAIT 1 0");
    expect_soon(&client, ":1", "WAIT 2 200");
    expect(&client, "[:1, :1]", "WAITAOF 1 1 0");
    expect_soon(&client, "[:1, :1]", "WAITAOF 1 2 200");
    expect(&client, ":*", "DYNCLUSTER REPAIR ALL");
    expect(&client, ":2", "WAIT 2 0");
    expect(&client, "[:1, :2]", "WAITAOF 1 2 0");
    client_close(&client);
    cluster_free(&c);
}
END_TEST

static const struct {
    const char *founded, *later, *error;
} changes[] = {
    {"regions yes\nzone eu/1\n", "zone eu/1\n", "was founded with yes, and now it is no"},
    {"", "regions yes\nzone eu/1\n", "was founded with no, and now it is yes"}};

START_TEST(the_founding_decides) {
    struct cluster *c = cluster_start(1, changes[_i].founded);
    struct node *node = &c->nodes[0];
    struct client client;
    client_open(&client, node->port);
    expect(&client, "+OK", "SET key v");
    expect(&client, _i == 0 ? "-ERR this node is in *" : "-ERR this cluster has no regions",
           "DYNCLUSTER REMOVE REGION eu");
    client_close(&client);
    node_stop(node);
    node_configure(node, c, changes[_i].later);
    node_expect_refusal(node, changes[_i].error);
    cluster_free(&c);
}
END_TEST

START_TEST(the_log_warns_of_wrong_zones) {
    struct cluster *c = start_regions(2, SINGLE);
    struct node *node = &c->nodes[0];
    struct client client;
    client_open(&client, node->port);
    expect(&client, "+OK", "SET key v");
    client_close(&client);
    ck_assert_uint_eq(node_log_lines(node, "has 2 zones, but replication-factor is 1"), 1);
    node_stop(node);
    node_configure(node, c, SETTINGS SINGLE "zone us/3\n");
    node_start(node);
    WAIT_FOR(node_log_lines(node, "'zone us/3', but holds replicas of region eu") == 1);
    cluster_free(&c);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("regions");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_test(own, clients_see_their_region_and_operators_all);
    tcase_add_test(own, a_lost_region_is_removed);
    tcase_add_loop_test(own, the_founding_decides, 0, 2);
    tcase_add_test(own, the_log_warns_of_wrong_zones);
    tcase_add_loop_test(own, wait_covers_earlier_writes, 0, 4);
    return run_tests(suite);
}
