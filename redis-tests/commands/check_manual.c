/* The commands that the manual shows are sent to a cluster as they stand there. */
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

#define ASKS "redis-cli -p "
#define CHOOSES " -n " /* a database */
enum { NODES = 3, FIRST_PORT = 7001, FIRST_STANDALONE_PORT = 7101, LINE_BYTES = 1024 };

/* What stands for something of the reader's own, or changes who is a member. */
static const char *const passed_over[] = {" NODE",         " ID",    " OLD",    "--",
                                          "CONTEXT A",     "join 1", "replace", "dyncluster re",
                                          "dyncluster ad", "printf", "seq"};

static bool is_passed_over(const char *line) {
    for (size_t i = 0; i < sizeof passed_over / sizeof *passed_over; i++) {
        if (strstr(line, passed_over[i]) != NULL && strstr(line, "plan") == NULL) {
            return true;
        }
    }
    return false;
}

/* Ends the command where the shell has its part: a pipe, or a comment. */
static void cut(char *command) {
    static const char *const ends[] = {" | ", "  ", " #", "\n"};
    for (size_t i = 0; i < sizeof ends / sizeof *ends; i++) {
        char *end = strstr(command, ends[i]);
        if (end != NULL) {
            *end = '\0';
        }
    }
}

/* Runs the examples of one page; returns how many there were. */
static unsigned run_page(const struct cluster *cluster, const int *standalone_ports,
                         const char *path) {
    char line[LINE_BYTES], command[LINE_BYTES];
    unsigned count = 0;
    FILE *page = fopen(path, "r");
    ck_assert_msg(page != NULL, "%s", path);
    while (fgets(line, sizeof line, page) != NULL) {
        const char *call = strstr(line, ASKS);
        if (strncmp(line, "    ", 4) != 0 || call == NULL || is_passed_over(line)) {
            continue;
        }
        char *rest;
        const long port = strtol(call + strlen(ASKS), &rest, 10);
        const bool is_standalone = port >= FIRST_STANDALONE_PORT;
        const long node = port - (is_standalone ? FIRST_STANDALONE_PORT : FIRST_PORT);
        if (node < 0 || node >= NODES || *rest != ' ') {
            continue;
        }
        bool chooses = strncmp(rest, CHOOSES, strlen(CHOOSES)) == 0;
        long database = chooses ? strtol(rest + strlen(CHOOSES), &rest, 10) : 0;
        snprintf(command, sizeof command, "%s", rest + 1);
        cut(command);
        struct client client;
        client_open(&client, is_standalone ? standalone_ports[node] : cluster->nodes[node].port);
        expect(&client, "+OK", "SELECT %ld", database);
        const char *reply = ask(&client, "%s", command);
        ck_assert_msg(reply[0] != '-', "%s: %s: %s", path, command, reply);
        client_close(&client);
        count++;
    }
    fclose(page);
    return count;
}

START_TEST(every_example_works) {
    char pattern[LINE_BYTES];
    const char *top = getenv("TOP_SRCDIR");
    glob_t pages;
    unsigned count = 0;
    int standalone_ports[NODES];
    struct cluster *cluster = cluster_start_standalone(NODES, "", standalone_ports);
    snprintf(pattern, sizeof pattern, "%s/README.md", top == NULL ? "." : top);
    ck_assert_int_eq(glob(pattern, 0, NULL, &pages), 0);
    snprintf(pattern, sizeof pattern, "%s/doc/*/*.md", top == NULL ? "." : top);
    ck_assert_int_eq(glob(pattern, GLOB_APPEND, NULL, &pages), 0);
    for (size_t i = 0; i < pages.gl_pathc; i++) {
        count += run_page(cluster, standalone_ports, pages.gl_pathv[i]);
    }
    ck_assert_uint_ge(count, 30);
    struct client reader; /* no example may lock out a reader who goes on to another page */
    client_open(&reader, cluster->nodes[0].port);
    expect(&reader, "+PONG", "PING");
    client_close(&reader);
    globfree(&pages);
    cluster_free(&cluster);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("manual");
    TCase *tcase = run_group(suite, NULL, NULL);
    tcase_add_test(tcase, every_example_works);
    return run_tests(suite);
}
