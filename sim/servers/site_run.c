/* See site_run.h. */
#include "sim/servers/site_run.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "sim/servers/caller.h"
#include "sim/servers/flushers.h"
#include "sim/servers/kernel/guard.h"
#include "sim/servers/kernel/scheduler.h"
#include "sim/servers/registers.h"
#include "sim/servers/sharers.h"
#include "sim/servers/site_faults.h"
#include "sim/servers/subscribers.h"
#include "sim/world/commands.h"

#define FAULTS_US (6 * SECOND)
#define LONGEST_RUN_US (900 * SECOND)

static uint64_t count_troubles(const struct site *site) {
    const uint64_t *events = site->result->events;
    return events[SITE_EVENT_ERROR] + events[SITE_EVENT_HANG_UP] + events[SITE_EVENT_CLOSED];
}

static void run_clients(struct site *site) {
    static fiber_fn *const kinds[] = {flushers_run, registers_run, sharers_run, subscribers_run};
    struct fiber *clients[sizeof kinds / sizeof *kinds];
    const size_t count = site->plan.only_flushes ? 1 : sizeof kinds / sizeof *kinds;
    if (!site->plan.only_flushes) {
        sharers_prepare(site);
    }
    flushers_prepare(site);
    site_faults_prepare(site);
    const uint64_t troubles_before = count_troubles(site);
    for (size_t i = 0; i < count; i++) {
        clients[i] = fiber_start(&site->kernel, SITE_NEAR_HOST, kinds[i], site);
    }
    site_faults_make(site, FAULTS_US);
    site->clients_end = true;
    for (size_t i = 0; i < count; i++) {
        (void)fiber_join(&site->kernel, clients[i]);
    }
    if (site->plan.is_calm && count_troubles(site) > troubles_before) {
        site_fail(site, "not served: without a fault, clients were let down %" PRIu64 " times",
                  count_troubles(site) - troubles_before);
    }
}

static void follow_plan(struct site *site) {
    kernel_trace(&site->kernel, "%d nodes, %s read leases, standalone-wait %d", site->plan.nodes,
                 site->plan.has_leases ? "with" : "without", site->plan.wait_s);
    for (int node = 1; node <= site->plan.nodes; node++) {
        site_start(site, node);
    }
    for (int node = 1; node <= site->plan.nodes; node++) {
        blob_unref(caller_insist(site, node, 0, "SET w:first 1"));
    }
    run_clients(site);
    for (int node = 1; node <= site->node_count; node++) {
        site_stop(site, node);
    }
}

static void *direct(void *arg) {
    struct site *site = arg;
    (site->order.scenario != NULL ? site->order.scenario->tell : follow_plan)(site);
    site->is_over = true;
    return NULL;
}

/* The sanitizers make calls of their own. */
static bool begin_guard(void) {
#if __has_feature(address_sanitizer) || __has_feature(undefined_behavior_sanitizer)
    return true;
#else
    return guard_begin();
#endif
}

void site_run(const struct site_order *order, const char *dir, struct site_result *result) {
    struct commands commands;
    struct site site = {.order = *order,
                        .plan = site_plan_of(order->seed),
                        .result = result,
                        .commands = &commands,
                        .dir_fd = open(dir, O_RDONLY | O_DIRECTORY)};
    commands_init(&commands, PARTITIONER_DATABASE);
    scheduler_init(&site.kernel, order->seed, order->traces);
    /* Before the guard: stdio asks at its first line whether that goes to a terminal. */
    kernel_trace(&site.kernel, "seed %" PRIu64 ": %s", order->seed,
                 order->scenario != NULL ? order->scenario->promise : site.plan.mode);
    if (site.dir_fd < 0 || !begin_guard()) {
        site_fail(&site, "cannot begin: %s", strerror(errno));
    }
    (void)fiber_start(&site.kernel, SITE_NEAR_HOST, direct, &site);
    if (!scheduler_run(&site.kernel, &site.is_over, LONGEST_RUN_US)) {
        site_fail(&site, "not alive: the run does not come to an end");
    }
    for (int node = 1; node <= site.node_count; node++) {
        result->events[SITE_EVENT_RUN] += site.nodes[node].taps.runs;
        result->events[SITE_EVENT_REFUSED_RUN] += site.nodes[node].taps.refused_runs;
    }
    result->hash = site.kernel.hash;
    result->simulated_us = site.kernel.now_us;
    if (site.has_killed || order->scenario != NULL) {
        _exit(EXIT_SUCCESS); /* without the sanitizer's search for leaks */
    }
    scheduler_free(&site.kernel);
    history_free(&site.history);
    commands_free(&commands);
    exit(EXIT_SUCCESS);
}
