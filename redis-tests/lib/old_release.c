/* Data of older releases: written by their servers, recorded, or unpacked from a recording. */
#include "redis-tests/lib/old_release.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Nodes dial the ports at which they last knew each other. proc_port never returns these, so an
 * unpacked node does not disturb another test. */
#define FIRST_RECORDED_PORT 31100

int old_release(void) {
    if (node_old_server() != NULL)
        return node_old_release();
    const char *name = getenv("RD_OLD_RELEASE");
    if (name == NULL)
        return 2;
    const int release = strncmp(name, "0.", 2) == 0 ? (int)strtol(name + 2, NULL, 10) : 0;
    if (release <= 0) {
        fprintf(stderr, "$RD_OLD_RELEASE must be a version such as 0.4.0, not %s\n", name);
        exit(EXIT_FAILURE);
    }
    return release;
}

void old_release_start(struct cluster *cluster) {
    for (size_t i = 0; i < cluster->count; i++)
        node_launch(&cluster->nodes[i]);
    cluster_wait(cluster);
}

/* A recording has a folder for each node: 0, 1, ... */
static void run_tar(const char *options, const char *name, const char *folder) {
    struct buf said = {0};
    const int status =
        proc_run(&said, "tar %s -Jf '%s/0.%d.0-%s.tar.xz' -C '%s' .", options,
                 proc_source("redis-tests/fixtures/releases"), old_release(), name, folder);
    ck_assert_msg(status == 0, "%.1000s", (const char *)buf_data(&said));
    buf_free(&said);
}

static void record(const struct cluster *c, const char *name) {
    char folder[PROC_PATH];
    proc_temp_dir(folder);
    for (size_t i = 0; i < c->count; i++)
        ck_assert_int_eq(
            proc_run(NULL, "cp -a --sparse=always '%s' '%s/%zu'", c->nodes[i].dir, folder, i), 0);
    run_tar("-cS --hole-detection=raw --exclude=log --exclude=redynamo.conf", name, folder);
}

static void unpack(const struct cluster *c, const char *name) {
    char folder[PROC_PATH];
    proc_temp_dir(folder);
    run_tar("-x --touch --no-same-owner", name, folder);
    for (size_t i = 0; i < c->count; i++)
        ck_assert_int_eq(proc_run(NULL, "mv '%s/%zu'/* '%s'", folder, i, c->nodes[i].dir), 0);
}

static void use_recorded_ports(struct cluster *c, const char *directives) {
    for (size_t i = 0; i < c->count; i++) {
        c->nodes[i].port = FIRST_RECORDED_PORT + (int)i;
        c->nodes[i].bus_port = c->nodes[i].port + CLUSTER_MAX_NODES;
    }
    for (size_t i = 0; i < c->count; i++)
        node_configure(&c->nodes[i], c, directives);
}

static void set_program(struct cluster *c, const char *program) {
    for (size_t i = 0; i < c->count; i++)
        c->nodes[i].program = program;
}

struct cluster *old_release_cluster(const char *name, size_t count, const char *directives,
                                    void (*fill)(struct cluster *)) {
    struct cluster *c = cluster_make(count, directives);
    if (node_old_server() == NULL) {
        unpack(c, name);
        return c;
    }
    const bool records = getenv("RD_RECORD") != NULL;
    if (records)
        use_recorded_ports(c, directives);
    set_program(c, node_old_server());
    fill(c);
    cluster_stop(c);
    set_program(c, NULL);
    if (records)
        record(c, name);
    return c;
}
