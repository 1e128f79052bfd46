/* sim/cluster: writes the story down, and tells it when something else happened than was expected;
 * see cluster.h. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sim/cluster_internal.h"
#include "sim/world/parts/mem.h"

/* True for lines that are about the story, not about how a cluster stays alive. */
static bool tells(const char *line) {
    static const char *const upkeep[] = {
        "HELLO",  "CHALLENGE", "PROOF",  "WELCOME", "CLAIM", "PING", "PONG", "PROBE",
        "TIMING", "GOSSIP",    "DIGEST", "ENTRIES", "BIRTH", "BORN", "TREE", "MARK"};
    const char *arrow = strstr(line, " -> ");
    const char *space = strchr(line, ' ');
    if (space != NULL && (space[1] == '.' || space[1] == '#')) {
        return false; /* a line of the node's own log */
    }
    if (strstr(line, "(row)") != NULL) {
        return false;
    }
    const char *said = arrow != NULL ? strstr(arrow, "  ") : NULL;
    for (size_t i = 0; said != NULL && i < sizeof upkeep / sizeof *upkeep; i++) {
        if (strncmp(said + 2, upkeep[i], strlen(upkeep[i])) == 0) {
            return false;
        }
    }
    return true;
}

/* Appends the line, with the key of cluster_key_at called "k": which number it has changes with
 * the nodes' ids. */
static void tell(struct cluster *c, const char *line) {
    size_t len = strlen(c->alias);
    while (*line != 0) {
        bool word =
            len > 0 && strncmp(line, c->alias, len) == 0 && (line[len] == 0 || line[len] == ' ');
        mem_append(&c->story, line, 1);
        line += word ? len : 1;
    }
    mem_append(&c->story, "\n", 1);
}

static void hear(void *arg, uint64_t at_us, const char *line) {
    struct cluster *c = arg;
    if (!c->recording || (!c->all && !tells(line))) {
        return;
    }
    uint64_t us = at_us - c->record_from_us;
    mem_printf(&c->story, "%6llu.%03llu  ", (unsigned long long)(us / 1000),
               (unsigned long long)(us % 1000));
    tell(c, line);
}

void trace_attach(struct cluster *c) {
    world_trace(c->world)->listener = hear;
    world_trace(c->world)->arg = c;
}

void cluster_record(struct cluster *c, bool all) {
    buf_reset(&c->story, 0);
    c->recording = true;
    c->all = all;
    c->record_from_us = world_now_us(c->world);
}

void cluster_note(struct cluster *c, const char *text) {
    trace_line(world_trace(c->world), world_now_us(c->world), "%s", text);
}

const char *cluster_story(struct cluster *c) {
    mem_append(&c->story, "", 1);
    buf_truncate(&c->story,
                 buf_len(&c->story) - 1); /* the zero stays where it is until the next line */
    return (const char *)buf_data(&c->story);
}

void cluster_fail(struct cluster *c, const char *what, const char *expected, const char *got) {
    fprintf(stderr, "the story so far:\n%s\nfailed: %s", cluster_story(c), what);
    if (expected != NULL) {
        fprintf(stderr, ": expected '%s', got '%s'", expected, got);
    }
    fputc('\n', stderr);
    abort();
}

void cluster_expect_true(struct cluster *c, bool condition, const char *what) {
    if (!condition) {
        cluster_fail(c, what, NULL, NULL);
    }
}
