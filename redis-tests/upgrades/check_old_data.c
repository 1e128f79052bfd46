/* Data directories that an older release has left, opened by this one: each value is there.
 *
 * redis-tests/fixtures has them, with the program that made them and the list of what it wrote. */
#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

#define NODES 3
#define OLD_FORMAT 8
#define FORMAT_AT 60 /* in an SQLite database: user_version, big-endian */

/* The nodes dial the ports at which they last knew each other (fixtures/make). So these are kept
 * from everybody: nobody listens there. False: somebody does, or may begin to. */
static bool keep_old_ports(int ports[NODES]) {
    for (int i = 0; i < NODES; i++) {
        struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(27101 + i)};
        int on = 1;
        address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
        ports[i] = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        if (ports[i] < 0 || setsockopt(ports[i], SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
            bind(ports[i], (struct sockaddr *)&address, sizeof address) != 0) {
            return false;
        }
    }
    return true;
}

/* A line of the list; `more` is empty where a kind has no third field. */
struct written {
    char kind[32], key[64], value[64], more[64];
};

static bool next_written(FILE *list, struct written *out) {
    char line[256];
    if (fgets(line, sizeof line, list) == NULL) {
        return false;
    }
    char *fields[] = {out->kind, out->key, out->value, out->more};
    char *at = line;
    line[strcspn(line, "\n")] = 0;
    for (size_t i = 0; i < 4; i++) {
        size_t len = strcspn(at, "\t");
        ck_assert_uint_lt(len, sizeof out->kind);
        memcpy(fields[i], at, len);
        fields[i][len] = 0;
        at += len + (at[len] == '\t');
    }
    return true;
}

/* The folder of node `i` as the old program has left it. */
static void put_in_place(const struct node *node, int i) {
    int status = proc_run(NULL, "tar -xJf '%s' -C '%s/data' --strip-components=1 %d",
                          proc_source("redis-tests/fixtures/de37ad4.tar.xz"), node->dir, i + 1);
    ck_assert_int_eq(status, 0);
}

static int format_of(const struct node *node) {
    char path[PROC_PATH];
    struct buf bytes = {0};
    snprintf(path, sizeof path, "%.400s/data/data.db", node->dir);
    ck_assert(proc_read_file(path, &bytes) && buf_len(&bytes) > FORMAT_AT + 4);
    int format = buf_data(&bytes)[FORMAT_AT + 3];
    buf_free(&bytes);
    return format;
}

/* All siblings, in any order, and no others: the reply has them and a context. */
static void expect_siblings(struct client *client, const struct written *line) {
    const char *reply = ask(client, "DYNGET \"%s\"", line->key);
    size_t quotes = 0, words = 0, len = 0;
    for (const char *at = line->value; *at != 0; at += len + (at[len] == ' ')) {
        char quoted[80];
        len = strcspn(at, " ");
        snprintf(quoted, sizeof quoted, "\"%.*s\"", (int)len, at);
        ck_assert_msg(strstr(reply, quoted) != NULL, "%s has no %s", reply, quoted);
        words++;
    }
    for (const char *at = reply; *at != 0; at++) {
        quotes += *at == '"';
    }
    ck_assert_msg(quotes == 2 * (words + 1), "%s is not %s", reply, line->value);
}

static void expect_written(struct client *client, const struct written *line) {
    const char *key = line->key;
    if (strcmp(line->kind, "siblings") == 0) {
        expect_siblings(client, line);
    } else if (strcmp(line->kind, "gone") == 0 || strcmp(line->kind, "expired") == 0) {
        expect(client, "nil", "GET \"%s\"", key);
    } else {
        char value[80];
        snprintf(value, sizeof value, "\"%s\"", line->value);
        expect(client, value, "GET \"%s\"", key);
        snprintf(value, sizeof value, ":%s", line->more[0] != 0 ? line->more : "-1");
        expect(client, value, "EXPIRETIME \"%s\"", key);
    }
}

static void expect_all(const struct node *node) {
    FILE *list = fopen(proc_source("redis-tests/fixtures/written.txt"), "r");
    struct client client;
    struct written line;
    long there = 0, expired = 0;
    ck_assert_ptr_nonnull(list);
    client_open(&client, node->port);
    while (next_written(list, &line)) {
        bool late = strcmp(line.kind, "expired") == 0;
        expect_written(&client, &line);
        expired += late;
        there += !late && strcmp(line.kind, "gone") != 0;
    }
    ck_assert_int_gt(there, 0);
    long count = strtol(ask(&client, "DBSIZE") + 1, NULL, 10);
    ck_assert_int_ge(count, there);
    ck_assert_int_le(count, there + expired); /* which count for a while */
    client_close(&client);
    fclose(list);
}

/* A cluster whose first node was stopped, whose second was killed, and whose third had missed
 * writes for which the others keep hints. */
START_TEST(all_that_was_written_is_there) {
    struct cluster *c = cluster_make(NODES, "cluster-secret hush\npartitions 16\n");
    for (int i = 0; i < NODES; i++) {
        put_in_place(&c->nodes[i], i);
        ck_assert_int_eq(format_of(&c->nodes[i]), OLD_FORMAT);
        ck_assert_int_eq(proc_run(NULL, "'%s' --check-store '%s/data'",
                                  proc_built("src/redynamo-server"), c->nodes[i].dir),
                         0);
        node_launch(&c->nodes[i]);
    }
    cluster_wait(c);
    for (int i = 0; i < NODES; i++) {
        ck_assert_int_eq(node_info(&c->nodes[i], "members"), NODES);
        WAIT_FOR(node_info(&c->nodes[i], "hints_pending") == 0);
    }
    for (int i = 0; i < NODES; i++) {
        expect_all(&c->nodes[i]);
    }
    cluster_stop(c); /* the old release would refuse it now */
    for (int i = 0; i < NODES; i++) {
        ck_assert_int_gt(format_of(&c->nodes[i]), OLD_FORMAT);
    }
    cluster_free(&c);
}
END_TEST

int main(void) {
    int ports[NODES];
    if (!keep_old_ports(ports)) {
        puts("check_old_data needs the ports 27101 to 27103 of 127.0.0.1 for itself");
        return 77;
    }
    Suite *suite = suite_create("old_data");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_test(own, all_that_was_written_is_there);
    return run_tests(suite);
}
