/* Directives that configuration files of Redis often have: rename-command and unixsocket. */
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"
#include "redis-tests/lib/show.h"

/* Only the first node has the directives. Its scripts obey them at whichever node they run. */
START_TEST(renamed_commands_have_only_their_new_names) {
    static const struct exchange table[] = {
        {"SET k 1", "+OK"},
        {"GET k", "-ERR unknown command 'GET', with args beginning with: 'k' *"},
        {"FETCH k", "\"1\""},
        {"FlushAll", "-ERR unknown command 'FlushAll'*"},
        {"''", "-ERR unknown command ''*"},
        {"CONFIG GET port", "-ERR unknown command 'CONFIG'*"},
        {"secret GET port", "[\"port\", *"},
        {"secret REWRITE", "+OK"},
        {"COMMAND INFO flushall config|get", "[nil, nil]"},
        {"COMMAND LIST FILTERBY PATTERN flush*", "[\"flushdb\"]"},
        {"step k", "-ERR unknown command 'step'*"},
        {"MULTI", "+OK"},
        {"bump k", "+QUEUED"},
        {"fetch k", "+QUEUED"},
        {"EXEC", "[:2, \"2\"]"},
        {"MULTI", "+OK"},
        {"DEL k", "-ERR unknown command 'DEL'*"},
        {"EXEC", "-EXECABORT *"},
        {"EVAL 'return redis.acl_check_cmd(\"bump\", \"k\")' 0", ":1"},
    };
    struct cluster *cluster = cluster_make(3, "");
    struct client client;
    node_configure(&cluster->nodes[0], cluster,
                   "rename-command FLUSHALL \"\"\nrename-command del ''\nrename-command DEBUG ''\n"
                   "rename-command CONFIG secret\nrename-command GET fetch\n"
                   "rename-command INCR step\nrename-command step bump\n");
    for (size_t i = 0; i < 3; i++) {
        node_launch(&cluster->nodes[i]);
    }
    cluster_wait(cluster);
    client_open(&client, cluster->nodes[0].port);
    PLAY(&client, table);
    for (int i = 0; i < 20; i++) {
        expect(&client, ":1", "bump key%d", i);
        expect(&client, "-ERR Unknown Redis command*",
               "EVAL 'return redis.call(\"del\", KEYS[1])' 1 key%d", i);
        expect(&client, ":2", "EVAL 'return redis.call(\"bump\", KEYS[1])' 1 key%d", i);
    }
    ck_assert_uint_eq(proc_count_lines(cluster->nodes[0].conf, "rename-command"), 7);
    client_close(&client);
    cluster_free(&cluster);
}
END_TEST

START_TEST(mistakes_are_refused) {
    static const char *const mistakes[][2] = {
        {"rename-command FLUSHAL ''\n", "there is no command 'FLUSHAL'"},
        {"rename-command GET set\n", "there is a command 'set' already"},
        {"unixsocket missing/socket\n", "cannot make the Unix socket"},
        {"unixsocket ../redynamo.conf\n", "cannot make the Unix socket"},
    };
    struct cluster *cluster = cluster_make(1, "");
    struct node *node = &cluster->nodes[0];
    for (size_t i = 0; i < sizeof mistakes / sizeof mistakes[0]; i++) {
        node_configure(node, cluster, mistakes[i][0]);
        node_expect_refusal(node, mistakes[i][1]);
        ck_assert_int_eq(proc_run(NULL, "'%s' '%s' --check-config",
                                  proc_built("src/redynamo-server"), node->conf),
                         1);
        ck_assert_uint_gt(proc_count_lines(node->conf, "port"), 0);
    }
    cluster_free(&cluster);
}
END_TEST

static void expect_at_socket(const struct node *node, const char *command, const char *pattern) {
    struct buf said = {0};
    (void)proc_run(&said, "cd '%s' && redis-cli -s socket %s", node->dir, command);
    ck_assert_msg(show_matches(pattern, show_text(&said)), "%s: %s", command, show_text(&said));
    buf_free(&said);
}

START_TEST(a_unix_socket_serves_the_keys_of_port) {
    struct cluster *cluster = cluster_start(1, "unixsocket ../socket\nunixsocketperm 760\n");
    struct node *node = &cluster->nodes[0];
    char text[2 * PROC_PATH];
    struct stat file;
    struct client client;
    node_kill(node); /* leaves the file behind */
    node_start(node);
    cluster_wait(cluster);
    (void)snprintf(text, sizeof text, "unixsocket ../..%s/socket\n", strrchr(node->dir, '/'));
    struct cluster *rival = cluster_make(1, text);
    node_expect_refusal(&rival->nodes[0], "in use");
    cluster_free(&rival);

    expect_at_socket(node, "set k local", "OK*");
    expect_at_socket(node, "client info", "* addr=../socket:0 laddr=../socket:0 * flags=U *");
    client_open(&client, node->port);
    expect(&client, "\"local\"", "GET k");
    client_close(&client);
    (void)snprintf(text, sizeof text, "%s/socket", node->dir);
    ck_assert_int_eq(stat(text, &file), 0);
    ck_assert_uint_eq(file.st_mode & 0777, 0760);
    node_stop(node);
    ck_assert_int_ne(stat(text, &file), 0);
    cluster_free(&cluster);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("directives of Redis");
    TCase *group = run_group(suite, NULL, NULL);
    tcase_add_test(group, renamed_commands_have_only_their_new_names);
    tcase_add_test(group, mistakes_are_refused);
    tcase_add_test(group, a_unix_socket_serves_the_keys_of_port);
    return run_tests(suite);
}
