/* See site.h. */
#include "sim/servers/site.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/bounds.h"
#include "sim/servers/kernel/descriptors.h"
#include "sim/world/parts/mem.h"

enum { MOST_ARGUMENTS = 64 };

void site_fail(const struct site *site, const char *format, ...) {
    struct site_result *result = site->result;
    va_list args;
    va_start(args, format);
    (void)vsnprintf(result->verdict, sizeof result->verdict, format, args);
    va_end(args);
    result->hash = site->kernel.hash;
    result->simulated_us = site->kernel.now_us;
    _exit(EXIT_FAILURE);
}

void site_fail_if_violated(const struct site *site, const struct buf *violation) {
    if (buf_len(violation) > 0) {
        site_fail(site, "%.*s", (int)buf_len(violation), (const char *)buf_data(violation));
    }
}

int site_draw_node(struct site *site, int other) {
    const int node = (int)kernel_draw(&site->kernel, 1, (uint64_t)site->node_count - (other != 0));
    return node + (other != 0 && node >= other);
}

/* Appends the arguments, with spaces between them. */
static void write_arguments(const struct site *site, int node, struct buf *out) {
    mem_printf(out,
               "redynamo-server --dir . --bind 10.0.0.%d --port %d --standalone-port %d "
               "--protected-mode no --partitions 256 --read-leases %s --standalone-wait %d --seed ",
               node, SITE_PORT, SITE_STANDALONE_PORT, site->plan.has_leases ? "yes" : "no",
               site->plan.wait_s);
    for (int seed = 1; seed <= site->plan.nodes; seed++) {
        if (seed != node) {
            mem_printf(out, "10.0.0.%d:1%d ", seed, SITE_PORT);
        }
    }
    if (site->plan.has_regions) {
        mem_printf(out, "--regions yes --zone eu/%d ", node);
    }
    mem_printf(out, "%s", site->settings != NULL ? site->settings : "");
}

static void end_process(struct site *site, int node) {
    fibers_kill(&site->kernel, node);
    descriptors_close_all(&site->kernel, node);
    site->nodes[node].process = NULL;
    site->nodes[node].is_stopping = false;
    site->nodes[node].taps.process = (struct tapped_process){0};
}

static void *serve(void *arg) {
    const struct site_node *self = arg;
    struct site *site = self->site;
    const int node = site->kernel.host;
    struct buf line = {0};
    char *argv[MOST_ARGUMENTS] = {0};
    char *rest = NULL;
    int argc = 0;
    write_arguments(site, node, &line);
    mem_append(&line, "", 1);
    for (char *text = (char *)buf_data(&line); (argv[argc] = strtok_r(text, " ", &rest)) != NULL;) {
        text = NULL;
        argc++;
    }
    const int status = site->order.server_main(argc, argv);
    if (status != EXIT_SUCCESS || !self->is_stopping) {
        site_fail(site, "died: n%d has ended with status %d", node, status);
    }
    buf_free(&line);
    end_process(site, node);
    return NULL;
}

/* The folder of the old disk stays open: the kernel knows folders by their descriptors. */
void site_wipe(struct site *site, int node) {
    char name[32];
    (void)snprintf(name, sizeof name, "disk%u", ++site->disk_count);
    const int fd = mkdirat(site->dir_fd, name, S_IRWXU) == 0
                       ? openat(site->dir_fd, name, O_RDONLY | O_DIRECTORY)
                       : -1;
    if (fd < 0) {
        site_fail(site, "cannot make a node's folder: %s", strerror(errno));
    }
    site->kernel.hosts[node].dir_fd = fd;
}

void site_start(struct site *site, int node) {
    kernel_trace(&site->kernel, "n%d starts", node);
    if (site->kernel.hosts[node].starts++ == 0) {
        site_wipe(site, node);
    }
    site->node_count = node > site->node_count ? node : site->node_count;
    site->nodes[node].site = site;
    site->nodes[node].taps.planted = site->order.planted;
    site->kernel.hosts[node].taps = &site->nodes[node].taps;
    site->nodes[node].process = fiber_start(&site->kernel, node, serve, &site->nodes[node]);
}

void site_kill(struct site *site, int node) {
    kernel_trace(&site->kernel, "n%d is killed", node);
    site->has_killed = true;
    end_process(site, node);
}

void site_stop(struct site *site, int node) {
    kernel_trace(&site->kernel, "n%d gets SIGTERM", node);
    site->nodes[node].is_stopping = true;
    if (!descriptors_signal(&site->kernel, node, SIGTERM)) {
        site_fail(site, "n%d has no event loop that could take a signal", node);
    }
    (void)fiber_join(&site->kernel, site->nodes[node].process);
}

bool site_has_been_sloppy(const struct site *site) {
    bool has_been = false;
    for (int node = 1; node <= SITE_MOST_NODES; node++) {
        has_been |= site->nodes[node].taps.has_been_sloppy;
    }
    return has_been;
}

void site_isolate(struct site *site, int node, bool is_cut) {
    kernel_trace(&site->kernel, "n%d %s", node, is_cut ? "is cut off" : "is in reach again");
    uint64_t *until_us = &site->nodes[node].isolated_until_us;
    *until_us = is_cut ? UINT64_MAX : least(*until_us, site->kernel.now_us);
    for (int other = 1; other <= SITE_MOST_NODES; other++) {
        kernel_cut(&site->kernel, node, other, is_cut && other != node);
    }
}
