/* redynamo-tools status on real clusters. */
#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"
#include "tests/lib/certificates.h"

#define QUICK "partitions 64\nrequest-timeout 500\nfailure-timeout 1500\n"
#define NEEDS_ATTENTION 3

static struct buf said; /* by the last run */

/* True if the tool ends with that status, and its output matches the pattern. */
static bool says(int port, const char *options, int status, const char *pattern) {
    const int got = proc_run(&said, "%s status --from 127.0.0.1:%d %s",
                             proc_built("src/redynamo-tools"), port, options);
    return got == status &&
           text_glob(pattern, strlen(pattern), (const char *)buf_data(&said), buf_len(&said), 0);
}

#define ASSERT_SAYS(...) ck_assert_msg(says(__VA_ARGS__), "%.3000s", (const char *)buf_data(&said))

static void write_keys(const struct node *node, int count) {
    struct client client;
    client_open(&client, node->port);
    for (int i = 0; i < count; i++) {
        expect_soon(&client, "+OK", "SET key%d %01000d", i, i);
    }
    client_close(&client);
}

static void finish(struct cluster **c) {
    cluster_free(c);
    buf_free(&said);
}

START_TEST(members_fail_and_return) {
    struct cluster *c = cluster_start(3, QUICK);
    const int port = c->nodes[0].port;
    char down[128];
    write_keys(&c->nodes[0], 1);
    WAIT_FOR(says(port, "", 0,
                  "DATABASE*\n0 of port *sharded *1 *spread over 3 nodes\n\n"
                  "Database 0 of port uses 1.0 KB on its fullest node.\n\n"
                  "ADDRESS*\n*up *100%*\n*up *100%*\n*up *100%*\n\n"
                  "Last backup: none. No history is kept.\n\nAll is well.\n"));
    node_kill(&c->nodes[2]);
    write_keys(&c->nodes[0], 5);
    snprintf(down, sizeof down, "*\n- 127.0.0.1:%d is down.*DYNCLUSTER REPLACE*", c->nodes[2].port);
    WAIT_FOR(says(port, "", NEEDS_ATTENTION, down));
    WAIT_FOR(says(port, "", NEEDS_ATTENTION, "* keeps ? hint*. It delivers hints when *"));
    ASSERT_SAYS(port, "", NEEDS_ATTENTION, "* is down.* keeps ? hint*. It delivers hints when *");
    node_kill(&c->nodes[1]);
    WAIT_FOR(says(port, "", NEEDS_ATTENTION, "* has no quorum in 64 partitions*"));
    node_start(&c->nodes[1]);
    node_start(&c->nodes[2]);
    WAIT_FOR(says(port, "", 0, "*All is well.\n"));
    finish(&c);
}
END_TEST

START_TEST(a_leaving_node_shows_its_transfers) {
    struct cluster *c = cluster_start(4, QUICK "handoff-rate 64kb\n");
    const int port = c->nodes[0].port;
    struct client leaver;
    write_keys(&c->nodes[0], 1000);
    client_open(&leaver, c->nodes[3].port);
    expect_soon(&leaver, "+OK", "DYNCLUSTER LEAVE");
    WAIT_FOR(says(port, "", NEEDS_ATTENTION,
                  "* has 0 partitions to receive and [1-9]* to give: * keys moved*is leaving.*"));
    for (size_t i = 0; i < c->count; i++) {
        struct client client;
        client_open(&client, c->nodes[i].port);
        expect(&client, "+OK", "CONFIG SET handoff-rate 64mb");
        client_close(&client);
    }
    WAIT_FOR(says(c->nodes[3].port, "", NEEDS_ATTENTION, "*was removed or replaced*"));
    WAIT_FOR(says(port, "", 0, "*All is well.\n"));
    client_close(&leaver);
    finish(&c);
}
END_TEST

START_TEST(a_node_that_refuses_writes_for_maxmemory_needs_attention) {
    struct cluster *c = cluster_start(1, "");
    const int port = c->nodes[0].port;
    struct client client;
    write_keys(&c->nodes[0], 100);
    client_open(&client, port);
    expect(&client, "+OK", "CONFIG SET maxmemory 50000");
    expect_soon(&client, "-OOM *", "SET probe 1");
    ASSERT_SAYS(port, "", NEEDS_ATTENTION, "* is above maxmemory and has nothing to evict*");
    ck_assert_int_eq(client_info(&client, "maxmemory_full"), 1);
    expect(&client, "+OK", "CONFIG SET maxmemory-policy allkeys-lru");
    WAIT_FOR(says(port, "", 0, "*All is well.\n"));
    ck_assert_int_eq(client_info(&client, "maxmemory_full"), 0);
    client_close(&client);
    finish(&c);
}
END_TEST

START_TEST(eviction_on_some_nodes_only_is_warned_of) {
    struct cluster *c = cluster_start(2, "partitions 16\nmaxmemory 1gb\n");
    for (size_t i = 0; i < c->count; i++) {
        struct client client;
        client_open(&client, c->nodes[i].port);
        expect(&client, "+OK", "CONFIG SET maxmemory-policy allkeys-lru");
        client_close(&client);
        WAIT_FOR(says(c->nodes[0].port, "", 0, "*All is well.\n"));
        ck_assert((strstr((const char *)buf_data(&said), "is set to evict keys") != NULL) ==
                  (i == 0));
    }
    finish(&c);
}
END_TEST

/* The server's cjson is the parser. */
START_TEST(json_is_well_formed) {
    static const char script[] =
        "local r = cjson.decode(ARGV[1]); local m = r.members; return {tostring(r.ok), "
        "#r.problems, #m, m[1].zone, m[1].partitions_owned, m[2].hints_pending == cjson.null}";
    struct cluster *c = cluster_start(2, QUICK "zone 'a\"b\\c'\nread-quorum 1\nwrite-quorum 1\n");
    struct client client;
    WAIT_FOR(says(c->nodes[0].port, "--json", 0, "{\"ok\": true,*"));
    node_kill(&c->nodes[1]);
    WAIT_FOR(says(c->nodes[0].port, "--json", NEEDS_ATTENTION, "*is down*"));
    ck_assert_ptr_nonnull(strstr((const char *)buf_data(&said),
                                 "{\"code\": \"member_down\", \"severity\": \"attention\""));
    client_open(&client, c->nodes[0].port);
    const char *words[] = {"EVAL", script, "0", (const char *)buf_data(&said)};
    redisReply *reply = client_call(&client, 4, words, NULL);
    ck_assert_msg(reply->elements == 6, "%s", reply->str);
    ck_assert_str_eq(reply->element[0]->str, "false");
    ck_assert_int_eq(reply->element[1]->integer, 1);
    ck_assert_int_eq(reply->element[2]->integer, 2);
    ck_assert_str_eq(reply->element[3]->str, "a\"b\\c");
    ck_assert_int_eq(reply->element[4]->integer, 64);
    ck_assert_int_eq(reply->element[5]->integer, 1);
    freeReplyObject(reply);
    client_close(&client);
    finish(&c);
}
END_TEST

START_TEST(all_members_are_asked_with_tls_and_the_password) {
    struct cluster *c = cluster_make(2, "");
    const int ports[] = {proc_port(), proc_port()};
    char dir[PROC_PATH];
    char text[4 * PROC_PATH];
    proc_temp_dir(dir);
    certificates_make(dir);
    for (size_t i = 0; i < c->count; i++) {
        snprintf(text, sizeof text,
                 "tls-port %d\ntls-cert-file %s/node.crt\ntls-key-file %s/node.key\n"
                 "tls-auth-clients no\nrequirepass secret\n",
                 ports[i], dir, dir);
        node_configure(&c->nodes[i], c, text);
        node_launch(&c->nodes[i]);
    }
    snprintf(text, sizeof text, "--pass secret --tls --cacert %s/ca.crt", dir);
    WAIT_FOR(says(ports[0], text, 0, "*up *up *All is well.\n"));
    ASSERT_SAYS(c->nodes[0].port, "", 1, "redynamo-tools: cannot log in to *NOAUTH*");
    finish(&c);
}
END_TEST

START_TEST(a_certificate_is_reported_before_and_after_it_expires) {
    char dir[PROC_PATH];
    char text[4 * PROC_PATH];
    struct client client;
    proc_temp_dir(dir);
    certificates_make(dir);
    (void)snprintf(text, sizeof text,
                   "tls-port %d\ntls-cert-file %s/node.crt\ntls-key-file %s/node.key\n"
                   "tls-auth-clients no\n",
                   proc_port(), dir, dir);
    struct cluster *c = cluster_start(1, text);
    const int port = c->nodes[0].port;
    ck_assert(!says(port, "", 0, "*certificate*")); /* it lasts only a day, but is fresh */
    client_open(&client, port);
    expect(&client, "+OK", "CONFIG SET tls-cert-file %s/worn.crt tls-key-file %s/worn.key", dir,
           dir);
    ASSERT_SAYS(port, "", 0, "*Warnings:\n- * has a TLS certificate that expires within *");
    expect(&client, "+OK", "CONFIG SET tls-cert-file %s/late.crt tls-key-file %s/late.key", dir,
           dir);
    WAIT_FOR(says(port, "", NEEDS_ATTENTION, "* has an expired TLS certificate*"));
    client_close(&client);
    finish(&c);
}
END_TEST

START_TEST(help_lists_the_connection_options) {
    static const char *const tools[] = {"", "status", "backup", "restore", "export", "import"};
    for (size_t i = 0; i < sizeof tools / sizeof *tools; i++) {
        ck_assert_int_eq(
            proc_run(&said, "%s %s --help", proc_built("src/redynamo-tools"), tools[i]), 0);
        ck_assert_ptr_nonnull(strstr((const char *)buf_data(&said), "--cacert FILE"));
    }
    ck_assert_ptr_nonnull(strstr((const char *)buf_data(&said), "--from-cacert"));
    buf_free(&said);
}
END_TEST

START_TEST(no_node_is_a_failure) {
    ASSERT_SAYS(proc_port(), "", 1, "redynamo-tools: cannot connect to *");
    ASSERT_SAYS(proc_port(), "--jsno", 2, "*--jsno is not*\nusage: redynamo-tools status *");
    buf_free(&said);
}
END_TEST

#define ONE_ZONE "regions yes\nzone eu/1\n"
#define SINGLE "replication-factor 1\n"
#define FOUR "replication-factor 4\n"

static const struct {
    size_t nodes;
    const char *directives;
    int r, w;
    const char *warning; /* NULL: there is none */
} layouts[] = {
    {1, SINGLE, 1, 1, NULL},
    {4, FOUR, 3, 3, NULL},
    {2, SINGLE, 1, 1, "The cluster has one replica of each key"},
    {2, ONE_ZONE, 1, 1, "Region eu has one replica of each key"},
    {2, "write-quorum 1\n", 2, 1, "The cluster has W=1, so one lost disk"},
    {4, FOUR "read-quorum 1\n", 1, 3, "The cluster has R=1 and W=3 for 4 replicas"},
    {4, FOUR "write-quorum 2\n", 3, 2, "The cluster has W=2 for 4 replicas"},
};

START_TEST(quorums_follow_the_layout_or_it_is_warned_of) {
    const char *warning = layouts[_i].warning;
    char text[NODE_DIRECTIVES];
    (void)snprintf(text, sizeof text, "partitions 16\n%s", layouts[_i].directives);
    struct cluster *c = cluster_start(layouts[_i].nodes, text);
    struct node *node = &c->nodes[0];
    struct client client;
    client_open(&client, node->port);
    expect_soon(&client, "+OK", "SET key v");
    ck_assert_int_eq(node_info(node, "read_quorum"), layouts[_i].r);
    ck_assert_int_eq(node_info(node, "write_quorum"), layouts[_i].w);
    (void)snprintf(text, sizeof text, "[\"write-quorum\", \"%d\"]", layouts[_i].w);
    expect(&client, text, "CONFIG GET write-quorum");
    WAIT_FOR(says(node->port, "", 0, "*All is well.\n"));
    ck_assert(says(node->port, "", 0, "*Warnings:*") == (warning != NULL));
    if (warning != NULL) {
        WAIT_FOR(node_log_lines(node, warning) > 0);
        (void)snprintf(text, sizeof text, "*\nWarnings:\n- %s*", warning);
        ASSERT_SAYS(node->port, "", 0, text);
        (void)snprintf(text, sizeof text, "*\"warnings\": ?\n  \"%s*", warning);
        ASSERT_SAYS(node->port, "--json", 0, text);
    }
    client_close(&client);
    finish(&c);
}
END_TEST

START_TEST(a_cluster_that_lacks_nodes_is_told_to_add_some) {
    struct cluster *c = cluster_start(2, "partitions 16\n" FOUR);
    struct client leaver;
    client_open(&leaver, c->nodes[1].port);
    expect_soon(&leaver, "+OK", "SET key v");
    expect_soon(&leaver, "+OK", "DYNCLUSTER LEAVE");
    WAIT_FOR(node_log_lines(&c->nodes[0], "acknowledged writes. Add nodes") > 0);
    client_close(&leaver);
    finish(&c);
}
END_TEST

/* Two nodes with one replica, of which the first is the only seed. That one is off, and empty. */
static struct cluster *lose_the_only_seed(void) {
    struct cluster *c = cluster_make(2, "");
    const struct cluster seeds = {.count = 1, .nodes = {c->nodes[0]}};
    for (size_t i = 0; i < c->count; i++) {
        node_configure(&c->nodes[i], &seeds, QUICK SINGLE "cluster-secret s\n");
        node_start(&c->nodes[i]);
    }
    cluster_wait(c);
    write_keys(&c->nodes[0], 1);
    WAIT_FOR(says(c->nodes[1].port, "", 0, "*All is well.\n"));
    node_stop(&c->nodes[0]);
    ck_assert_int_eq(proc_run(&said, "rm %s/data/*", c->nodes[0].dir), 0);
    return c;
}

/* It cannot be rebuilt, so the other member refuses it. */
START_TEST(a_wiped_seed_is_told_of_its_cluster) {
    struct cluster *c = lose_the_only_seed();
    struct client client;
    node_start(&c->nodes[0]);
    WAIT_FOR(says(c->nodes[0].port, "", NEEDS_ATTENTION, "*has not accepted this node yet*"));
    client_open(&client, c->nodes[0].port);
    expect(&client, "-CLUSTERDOWN*", "SET key v");
    client_close(&client);
    finish(&c);
}
END_TEST

START_TEST(a_wiped_seed_that_founds_a_cluster_is_reported) {
    struct cluster *c = lose_the_only_seed();
    const int port = c->nodes[0].port;
    node_stop(&c->nodes[1]);
    node_start(&c->nodes[0]);
    WAIT_FOR(says(port, "", 0, "*is empty and alone*"));
    write_keys(&c->nodes[0], 1);
    node_start(&c->nodes[1]);
    WAIT_FOR(says(port, "", NEEDS_ATTENTION, "*it has founded a second cluster*"));
    ck_assert_uint_eq(node_log_lines(&c->nodes[0], "A second cluster"), 1);
    finish(&c);
}
END_TEST

START_TEST(a_seed_that_refuses_is_named) {
    struct cluster *c = cluster_make(2, QUICK);
    node_configure(&c->nodes[1], c, QUICK "cluster-name other\n");
    node_start(&c->nodes[0]);
    node_start(&c->nodes[1]);
    WAIT_FOR(says(c->nodes[0].port, "", NEEDS_ATTENTION,
                  "*serves no requests: *cluster-name*take that seed off the list.\n"));
    finish(&c);
}
END_TEST

START_TEST(a_quorum_is_set_and_unset) {
    struct cluster *c = cluster_start(2, "partitions 16\n");
    struct node *node = &c->nodes[0];
    struct client client;
    struct buf file = {0};
    client_open(&client, node->port);
    expect_soon(&client, "+OK", "SET key v");
    expect(&client, "+OK", "CONFIG SET write-quorum 1");
    WAIT_FOR(node_log_lines(node, "The cluster has W=1, so") == 1);
    expect(&client, "+OK", "CONFIG SET write-quorum 0");
    ck_assert_int_eq(node_info(node, "write_quorum"), 2);
    expect(&client, "+OK", "CONFIG REWRITE");
    ck_assert(proc_read_file(node->conf, &file));
    ck_assert_ptr_null(memmem(buf_data(&file), buf_len(&file), "-quorum", strlen("-quorum")));
    buf_free(&file);
    client_close(&client);
    finish(&c);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("status");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_test(own, members_fail_and_return);
    tcase_add_test(own, a_leaving_node_shows_its_transfers);
    tcase_add_test(own, a_node_that_refuses_writes_for_maxmemory_needs_attention);
    tcase_add_test(own, eviction_on_some_nodes_only_is_warned_of);
    tcase_add_test(own, json_is_well_formed);
    tcase_add_test(own, all_members_are_asked_with_tls_and_the_password);
    tcase_add_test(own, a_certificate_is_reported_before_and_after_it_expires);
    tcase_add_test(own, help_lists_the_connection_options);
    tcase_add_test(own, no_node_is_a_failure);
    tcase_add_loop_test(own, quorums_follow_the_layout_or_it_is_warned_of, 0,
                        sizeof layouts / sizeof *layouts);
    tcase_add_test(own, a_cluster_that_lacks_nodes_is_told_to_add_some);
    tcase_add_test(own, a_wiped_seed_is_told_of_its_cluster);
    tcase_add_test(own, a_wiped_seed_that_founds_a_cluster_is_reported);
    tcase_add_test(own, a_seed_that_refuses_is_named);
    tcase_add_test(own, a_quorum_is_set_and_unset);
    return run_tests(suite);
}
