/* See site_faults.h. */
#include "sim/servers/site_faults.h"

#include "sim/servers/caller.h"
#include "sim/servers/kernel/tcp.h"
#include "sim/world/parts/mem.h"
#include "sim/world/reply.h"

enum { RESTING_KEYS = 100 };

struct spreader {
    struct site *site;
    bool is_spread; /* as far as the replies have told */
    bool is_done;
};

/* ---- spreading ------------------------------------------------------------------------------- */

/* Sends `verb` with all resting keys, each followed by `value`. Returns the reply. */
static struct blob *ask_of_resting_keys(struct site *site, const char *verb, const char *value) {
    struct buf keys = {0};
    for (unsigned i = 0; i < RESTING_KEYS; i++) {
        mem_printf(&keys, " s:resting%u %s", i, value);
    }
    struct blob *reply = caller_insist(site, site_draw_node(site, 0), 0, "%s%.*s", verb,
                                       (int)buf_len(&keys), (const char *)buf_data(&keys));
    buf_free(&keys);
    return reply;
}

void site_faults_prepare(struct site *site) {
    blob_unref(ask_of_resting_keys(site, "MSET", "1"));
    if (site->plan.spreading == SPREADS_AT_FIRST) {
        blob_unref(caller_insist(site, 1, 0, "DYNCLUSTER SPREAD s:"));
        site_count(site, SITE_EVENT_SPREAD);
    }
}

/* A change may be refused, or its reply lost. So the next one goes the other way in any case. */
static void turn_prefix(struct spreader *spreader) {
    struct site *site = spreader->site;
    struct caller caller = caller_at(site, site_draw_node(site, 0), 5 * SECOND);
    struct blob *reply =
        caller_ask(&caller, "DYNCLUSTER %sSPREAD s:", spreader->is_spread ? "UN" : "");
    spreader->is_spread = !spreader->is_spread;
    if (reply != NULL && reply_is(reply, "OK")) {
        site_count(site, SITE_EVENT_SPREAD);
    }
    blob_unref(reply);
    caller_hang_up(&caller);
}

static void *turn_prefix_at_any_time(void *arg) {
    struct spreader *spreader = arg;
    for (; !spreader->is_done; fiber_rest(&spreader->site->kernel, 0, 2 * SECOND)) {
        turn_prefix(spreader);
    }
    return NULL;
}

/* ---- faults ---------------------------------------------------------------------------------- */

static void await_readiness(struct site *site) {
    for (int node = 1; node <= site->node_count; node++) {
        blob_unref(caller_insist(site, node, 0, "PING"));
    }
}

static void pause_node(struct site *site, int node) {
    kernel_trace(&site->kernel, "n%d is paused", node);
    site->kernel.hosts[node].is_paused = true;
    fiber_rest(&site->kernel, 100 * MS, 2 * SECOND);
    kernel_trace(&site->kernel, "n%d goes on", node);
    site->kernel.hosts[node].is_paused = false;
}

static void pause_others(struct site *site, int node, bool are_paused) {
    kernel_trace(&site->kernel, "all but n%d %s", node, are_paused ? "are paused" : "go on");
    for (int other = 1; other <= site->node_count; other++) {
        site->kernel.hosts[other].is_paused = are_paused && other != node;
    }
}

/* The quorum is back at once, about when the shorter standalone-wait ends. */
static void leave_alone(struct site *site, int node) {
    pause_others(site, node, true);
    fiber_rest(&site->kernel, 900 * MS, 1900 * MS);
    pause_others(site, node, false);
}

static void cut_node(struct site *site, int node, uint64_t least_us, uint64_t most_us) {
    site_isolate(site, node, true);
    fiber_rest(&site->kernel, least_us, most_us);
    site_isolate(site, node, false);
}

/* Its links work again the moment that the cut ends, and not at their next retransmission. */
static void begin_sharp_cut(struct site *site, int node, uint64_t span_us) {
    for (int other = 1; other <= site->node_count; other++) {
        tcp_stall(&site->kernel, node, other, span_us + MS);
        tcp_stall(&site->kernel, other, node, span_us + MS);
    }
    site_isolate(site, node, true);
}

/* Clients come when the node knows that it has no quorum, so their commands are held. */
static void lure_clients(struct site *site, int node) {
    site->favourite = 0;
    begin_sharp_cut(site, node, 1200 * MS);
    fiber_sleep(&site->kernel, 900 * MS);
    site->favourite = node;
    fiber_sleep(&site->kernel, 300 * MS);
    site_isolate(site, node, false);
}

/* Clients give up a moment before the links work again, with just the time to write elsewhere. */
static void cut_node_until_clients_despair(struct site *site, int node) {
    struct kernel *kernel = &site->kernel;
    const uint64_t span_us = kernel_draw(kernel, 650 * MS, SECOND);
    site->despair_us = kernel->now_us + span_us - kernel_draw(kernel, 20 * MS, 40 * MS);
    begin_sharp_cut(site, node, span_us);
    fiber_sleep(kernel, span_us);
    site_isolate(site, node, false);
}

static void cut_node_briefly(struct site *site, int node) {
    if (kernel_chance(&site->kernel, 2)) {
        cut_node_until_clients_despair(site, node);
    } else {
        cut_node(site, node, 100 * MS, 2200 * MS);
    }
}

/* It may outlast standalone-wait. */
static void cut_node_for_long(struct site *site, int node) {
    kernel_cut(&site->kernel, node, SITE_FAR_HOST, true);
    cut_node(site, node, 4 * SECOND, 12 * SECOND);
    kernel_cut(&site->kernel, node, SITE_FAR_HOST, false);
}

/* Two nodes are a sloppy quorum, but for most keys no majority. */
static void leave_one_link(struct site *site, int node, int other) {
    site_isolate(site, node, true);
    kernel_trace(&site->kernel, "n%d still reaches n%d", node, other);
    kernel_cut(&site->kernel, node, other, false);
    fiber_rest(&site->kernel, 100 * MS, 3 * SECOND);
    site_isolate(site, node, false);
}

static void cut_link(struct site *site, int node) {
    const int other = site_draw_node(site, node);
    if (site->node_count > 3 && kernel_chance(&site->kernel, 2)) {
        leave_one_link(site, node, other);
        return;
    }
    kernel_trace(&site->kernel, "n%d and n%d are cut apart", node, other);
    kernel_cut(&site->kernel, node, other, true);
    fiber_rest(&site->kernel, 100 * MS, 3 * SECOND);
    kernel_trace(&site->kernel, "n%d and n%d are in reach again", node, other);
    kernel_cut(&site->kernel, node, other, false);
}

static void restart_node(struct site *site, int node, void (*end)(struct site *, int)) {
    end(site, node);
    fiber_rest(&site->kernel, 0, 1500 * MS);
    site_start(site, node);
}

/* Its links mostly come up late, and clients find it as soon as it listens. */
static void start_empty_node(struct site *site, int node) {
    site->favourite = 0;
    site_start(site, node);
    site_isolate(site, node, !kernel_chance(&site->kernel, 4));
    fiber_rest(&site->kernel, 400 * MS, 800 * MS);
    site->favourite = node;
    fiber_rest(&site->kernel, 0, 200 * MS);
    site_isolate(site, node, false);
    await_readiness(site);
}

/* The manual forbids it while another member is down. */
static void rebuild_node(struct site *site, int node) {
    await_readiness(site);
    site_stop(site, node);
    site_wipe(site, node);
    start_empty_node(site, node);
}

static void slow_syncs(struct kernel *kernel) {
    kernel->sync_us = kernel_draw(kernel, 100 * MS, 700 * MS);
    kernel_trace(kernel, "syncs are slow");
    fiber_rest(kernel, 500 * MS, 2 * SECOND);
    kernel_trace(kernel, "syncs are quick again");
    kernel->sync_us = 0;
}

static void move_master(struct site *site, int node) {
    struct caller caller = caller_at(site, node, 30 * SECOND);
    blob_unref(caller_ask(&caller, "SENTINEL %s mymaster",
                          kernel_chance(&site->kernel, 4) ? "FAILBACK" : "FAILOVER"));
    caller_hang_up(&caller);
}

static void make_fault(struct site *site, enum site_fault fault, int node) {
    site->result->faults[fault]++;
    switch (fault) {
    case SITE_PAUSE:
        pause_node(site, node);
        break;
    case SITE_LONELINESS:
        leave_alone(site, node);
        break;
    case SITE_BRIEF_CUT:
        cut_node_briefly(site, node);
        break;
    case SITE_LURING_CUT:
        lure_clients(site, node);
        break;
    case SITE_LONG_CUT:
        cut_node_for_long(site, node);
        break;
    case SITE_LINK_CUT:
        cut_link(site, node);
        break;
    case SITE_KILL:
    case SITE_STOP:
        restart_node(site, node, fault == SITE_KILL ? site_kill : site_stop);
        break;
    case SITE_SLOW_SYNCS:
        slow_syncs(&site->kernel);
        break;
    case SITE_ADD:
        await_readiness(site);
        start_empty_node(site, site->node_count + 1);
        break;
    case SITE_REBUILD:
        rebuild_node(site, node);
        break;
    default:
        move_master(site, node);
    }
}

static enum site_fault draw_fault(struct site *site) {
    for (;;) {
        const enum site_fault fault =
            (enum site_fault)kernel_draw(&site->kernel, 0, SITE_FAULT_COUNT - 1);
        if ((site->plan.faults >> fault & 1) != 0 &&
            (fault != SITE_ADD || site->node_count == site->plan.nodes)) {
            return fault;
        }
    }
}

void site_faults_make(struct site *site, uint64_t span_us) {
    struct kernel *kernel = &site->kernel;
    struct spreader spreader = {.site = site};
    struct fiber *turning =
        site->plan.spreading == SPREADS_AT_ANY_TIME
            ? fiber_start(kernel, SITE_NEAR_HOST, turn_prefix_at_any_time, &spreader)
            : NULL;
    for (const uint64_t end_us = kernel->now_us + span_us; kernel->now_us < end_us;) {
        const int node = site_draw_node(site, 0);
        site->favourite = kernel_chance(kernel, 4) ? 0 : node;
        site->fault_us = kernel->now_us + kernel_draw(kernel, 200 * MS, 600 * MS);
        fiber_sleep(kernel, site->fault_us - kernel->now_us);
        if (site->plan.spreading == SPREADS_BEFORE_FAULTS) {
            turn_prefix(&spreader);
            fiber_rest(kernel, 0, 10 * MS);
        }
        make_fault(site, draw_fault(site), node);
        site->favourite = 0;
        fiber_rest(kernel, 300 * MS, SECOND);
    }
    spreader.is_done = true;
    if (turning != NULL) {
        (void)fiber_join(kernel, turning);
    }
    await_readiness(site);
    struct blob *count = ask_of_resting_keys(site, "EXISTS", "");
    if (reply_integer(count) != RESTING_KEYS) {
        site_fail(site, "lost: of %d keys that only moved, %d are left", RESTING_KEYS,
                  (int)reply_integer(count));
    }
    blob_unref(count);
}
