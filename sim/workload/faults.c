/* sim/faults: see faults.h.
 *
 * A fault that lasts is noted in `lasting` and ended by a FAULTS_END event. Faults of one kind may
 * overlap: paths and machines are set to what the last one says, and whoever ends first ends it
 * for both. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "sim/workload/faults_internal.h"
#include "sim/world/parts/mem.h"

#define STALL_MOST_US (UINT64_C(240) * 1000000)
#define LONG_SLOWNESS_US 8000000

struct faults *faults_new(struct world *world, const struct plan *plan) {
    struct faults *faults = mem_zero(sizeof *faults);
    faults->world = world;
    faults->plan = plan;
    prng_seed(&faults->prng, plan->seed ^ UINT64_C(0x6661756c7473));
    prng_seed(&faults->members, plan->seed ^ UINT64_C(0x6a6f696e));
    for (uint32_t i = 0; i < world_nodes(world); i++) {
        int64_t skew_us =
            (int64_t)prng_below(&faults->prng, 2 * (uint64_t)plan->skew_us + 1) - plan->skew_us;
        clock_set_ahead(world_clock(world, i), world_now_us(world), skew_us);
    }
    return faults;
}

void faults_free(struct faults **handle) {
    struct faults *faults = *handle;
    if (faults != NULL) {
        for (uint32_t i = 0; i < NETWORK_MAX_NODES; i++) {
            store_mem_image_free(&faults->backups[i]);
            store_mem_image_free(&faults->unmounted[i]);
            blob_unref(faults->dead[i]);
        }
        losses_free(&faults->losses);
        fault_times_free(&faults->times);
        free(faults->lasting);
        free(faults);
        *handle = NULL;
    }
}

static void schedule_next(struct faults *faults) {
    if (faults->mean_us > 0 && faults->weight_sum > 0) {
        world_at(faults->world,
                 world_now_us(faults->world) + faults_around(faults, faults->mean_us), FAULTS_NEXT,
                 0, faults->phase);
    }
}

/* ---- phases ---------------------------------------------------------------------------------- */

static void begin_phase(struct faults *faults, uint64_t mean_us, uint64_t length_us) {
    faults->running = true;
    faults->is_calm = false;
    faults->phase++;
    faults->mean_us = mean_us;
    faults->length_us = length_us;
    faults->weight_sum = 0;
    for (int i = 0; i < FAULT_KINDS; i++) {
        faults->weight_sum += faults->weights[i];
    }
}

/* True if frames or commits go astray or take long, all the time. */
static bool has_bad_weather(const struct world_conf *world) {
    return world->network.drop_ppm > 0 ||
           (world->network.tail_ppm > 0 && world->network.tail_us > PLAN_BRIEF_STALL_US) ||
           world->network.duplicate_ppm > 0 || world->network.reorder_ppm > 0 ||
           world->disk.stall_ppm > 0;
}

void faults_start(struct faults *faults) {
    if (has_bad_weather(&faults->plan->world)) {
        faults_note_time(faults, FAULT_SLOW, faults->plan->attack_us);
    }
    memcpy(faults->weights, faults->plan->fault_weights, sizeof faults->weights);
    begin_phase(faults, faults->plan->fault_mean_us, faults->plan->fault_length_us);
    if (faults->plan->has_episodes) {
        world_at(faults->world, world_now_us(faults->world), FAULTS_EPISODE, 0, faults->phase);
    } else if (faults->plan->members_us > 0) {
        world_at(faults->world, world_now_us(faults->world) + faults->plan->members_us / 2,
                 FAULTS_MEMBERS, 0, faults->phase);
    }
    faults_schedule_regions(faults, 0);
    schedule_next(faults);
}

/* Kinds that take long whatever the length of faults, and those of disks that come back. */
static bool may_come_at_birth(int kind) {
    return kind != FAULT_SWIZZLE && kind != FAULT_STALL && kind < FAULT_UNMOUNT;
}

void faults_start_birth(struct faults *faults) {
    for (int i = 0; i < FAULT_KINDS; i++) {
        faults->weights[i] = may_come_at_birth(i) ? faults->plan->fault_weights[i] : 0;
    }
    begin_phase(faults, 200000, 400000);
    for (uint32_t i = 0; i < world_nodes(faults->world); i++) {
        world_at(faults->world, world_now_us(faults->world) + prng_below(&faults->prng, 2000000),
                 FAULTS_START, i, faults->phase);
    }
    schedule_next(faults);
}

/* ---- the network ----------------------------------------------------------------------------- */

/* For seconds mostly, up to minutes; half the time one side gives the connections up at once, and dials anew. */
static void stall(struct faults *faults, uint32_t a, uint32_t b) {
    const bool is_long = prng_chance(&faults->prng, 1, 3) && faults->plan->stormy;
    uint64_t for_us =
        prng_below(&faults->prng, (is_long ? STALL_MOST_US : 2 * faults->length_us) + 1);
    faults_note_time(faults, FAULT_STALL, for_us);
    network_stall(world_network(faults->world), a, b, world_now_us(faults->world), for_us,
                  prng_chance(&faults->prng, 1, 2));
}

static void begin_network(struct faults *faults, enum plan_fault kind) {
    uint32_t nodes = world_nodes(faults->world);
    struct lasting lasting = {
        .kind = kind, .node = faults_draw_node(faults), .other = faults_draw_node(faults)};
    if (nodes < 2 || lasting.node == lasting.other) {
        return;
    }
    switch (kind) {
    case FAULT_CUT:
        faults_cut(faults, lasting.node, lasting.other);
        break;
    case FAULT_ONE_WAY:
        faults_set_path(faults, lasting.node, lasting.other, PATH_SILENT);
        break;
    case FAULT_HELD:
        faults_set_path(faults, lasting.node, lasting.other, PATH_HELD);
        break;
    case FAULT_ISOLATE:
        lasting.side = UINT32_C(1) << lasting.node;
        faults_split(faults, lasting.side, UINT32_MAX, false);
        break;
    case FAULT_HALVES:
    case FAULT_BRIDGE:
        lasting.side = (uint32_t)prng_below(&faults->prng, UINT64_C(1) << nodes);
        lasting.other = kind == FAULT_BRIDGE ? lasting.node : UINT32_MAX;
        faults_split(faults, lasting.side, lasting.other, false);
        break;
    case FAULT_STALL:
        stall(faults, lasting.node, lasting.other);
        return;
    case FAULT_FLAP:
        lasting.left = 2 + (uint32_t)prng_below(&faults->prng, 8);
        network_break(world_network(faults->world), lasting.node, lasting.other,
                      world_now_us(faults->world));
        faults_last(faults, &lasting, faults->length_us / 8);
        return;
    default: /* SWIZZLE: at each step one more node is cut off, or comes back */
        lasting.side = (1u << nodes) - 1;
        lasting.other = 0;
        lasting.left = 2 + (uint32_t)prng_below(&faults->prng, 2 * nodes - 1);
        faults_last(faults, &lasting, faults->length_us / 4);
        return;
    }
    faults_last(faults, &lasting, faults->length_us);
}

/* Some node of the set, which is not empty. */
static uint32_t draw_of(struct faults *faults, uint32_t set) {
    uint32_t node = faults_draw_node(faults);
    while ((set >> node & 1) == 0) {
        node = (node + 1) % world_nodes(faults->world);
    }
    return node;
}

/* `side` are the nodes that are still to be cut off; when there is none, or time is short, those that are cut off come back, in any
 * order. Between two that are cut off nothing goes until both are back. */
static void swizzle(struct faults *faults, struct lasting *next) {
    uint32_t nodes = world_nodes(faults->world), off = next->other;
    if (next->side != 0 && next->left > (uint32_t)__builtin_popcount(off)) {
        uint32_t node = draw_of(faults, next->side);
        next->side &= ~(1u << node);
        next->other |= 1u << node;
        faults_split(faults, 1u << node, UINT32_MAX, false);
        return;
    }
    next->side = 0;
    if (off == 0) {
        return;
    }
    uint32_t node = draw_of(faults, off);
    next->other &= ~(1u << node);
    for (uint32_t peer = 0; peer < nodes; peer++) {
        if (peer != node && (next->other >> peer & 1) == 0) {
            faults_heal_path(faults, node, peer);
        }
    }
}

/* The next step of a fault that goes on. */
static void repeat(struct faults *faults, struct lasting *lasting) {
    struct lasting next = *lasting;
    if (lasting->left == 0) {
        return;
    }
    next.left--;
    if (lasting->kind == FAULT_FLAP) {
        network_break(world_network(faults->world), lasting->node, lasting->other,
                      world_now_us(faults->world));
        faults_last(faults, &next, faults->length_us / 8);
        return;
    }
    if (lasting->kind == FAULT_CRASH_LOOP) {
        if (world_state(faults->world, lasting->node) == NODE_OFF) {
            faults_start_if_off(faults, lasting->node);
            world_crash_after(faults->world, lasting->node, 1 + prng_below(&faults->prng, 40),
                              CRASH_PROCESS);
        }
        faults_last(faults, &next, 50000);
        return;
    }
    swizzle(faults, &next);
    faults_last(faults, &next, faults->length_us / 4);
}

/* ---- processes and machines ------------------------------------------------------------------ */

/* Slow syncs or a narrow link, for long enough that the node gives up its partitions. */
static void begin_long_slowness(struct faults *faults, const struct lasting *lasting) {
    if (lasting->kind == FAULT_SLOW_DISK) {
        world_slow_syncs(faults->world, lasting->node, 30000 + prng_below(&faults->prng, 70000));
    } else {
        (void)network_set_narrow(world_network(faults->world), lasting->node,
                                 UINT64_C(5000) << prng_below(&faults->prng, 5));
    }
    faults_last(faults, lasting, LONG_SLOWNESS_US);
}

static struct node_health find_health(const struct faults *faults, uint32_t node) {
    struct node_health health = {0};
    if (world_state(faults->world, node) == NODE_RUNNING) {
        node_health(world_node(faults->world, node), world_instant(faults->world, node), &health);
    }
    return health;
}

uint64_t faults_slow_nodes(const struct faults *faults) {
    return faults->slow_nodes;
}

static void end_slow_network(struct faults *faults, uint32_t node) {
    const uint64_t now_us = world_now_us(faults->world);
    const uint64_t drained_us = network_set_narrow(world_network(faults->world), node, 0);
    network_set_slow(world_network(faults->world), node, 0);
    faults->slow_nodes += find_health(faults, node).is_network_slow;
    if (drained_us > now_us) {
        faults_note_time(faults, FAULT_SLOW, drained_us - now_us);
    }
}

static void end_slow_disk(struct faults *faults, uint32_t node) {
    world_disk(faults->world, node)->slow_us = 0;
    world_slow_syncs(faults->world, node, 0);
    faults->slow_nodes += find_health(faults, node).is_disk_slow;
}

static void begin_process(struct faults *faults, enum plan_fault kind) {
    struct lasting lasting = {.kind = kind, .node = faults_draw_node(faults)};
    uint64_t inside = 1 + prng_below(&faults->prng, 200);
    if (world_state(faults->world, lasting.node) != NODE_RUNNING) {
        return;
    }
    enum world_crash power = prng_chance(&faults->prng, 1, 3) ? CRASH_POWER_WORST : CRASH_POWER;
    if ((kind == FAULT_SLOW || kind == FAULT_SLOW_DISK) && inside % 3 == 0) {
        begin_long_slowness(faults, &lasting);
        return;
    }
    switch (kind) {
    case FAULT_KILL:
        if (inside % 100 < faults->plan->stop_percent) {
            world_stop(faults->world, lasting.node);
        } else {
            world_crash(faults->world, lasting.node, CRASH_PROCESS);
        }
        faults_last(faults, &lasting, faults->length_us / 10);
        return;
    case FAULT_POWER:
        world_crash(faults->world, lasting.node, power);
        break;
    case FAULT_KILL_INSIDE:
        world_crash_after(faults->world, lasting.node, inside, CRASH_PROCESS);
        break;
    case FAULT_POWER_INSIDE:
        world_crash_after(faults->world, lasting.node, inside, power);
        break;
    case FAULT_CRASH_LOOP:
        world_crash(faults->world, lasting.node, CRASH_PROCESS);
        lasting.left = 2 + (uint32_t)prng_below(&faults->prng, 6);
        faults_last(faults, &lasting, 20000);
        return;
    case FAULT_PAUSE:
        world_pause(faults->world, lasting.node);
        break;
    case FAULT_PAUSE_INSIDE: /* mostly in the middle of a request */
        world_pause_after(faults->world, lasting.node,
                          inside % 4 == 0 ? inside : 1 + inside / 4 % 4, inside % 4 != 0);
        break;
    case FAULT_SLOW_DISK:
        world_disk(faults->world, lasting.node)->slow_us = 1000 + prng_below(&faults->prng, 100000);
        break;
    default: /* SLOW */
        network_set_slow(world_network(faults->world), lasting.node,
                         1000 + prng_below(&faults->prng, 300000));
        break;
    }
    faults_last(faults, &lasting, faults->length_us);
}

/* ---- begin and end --------------------------------------------------------------------------- */

static void begin(struct faults *faults, enum plan_fault kind) {
    faults->counts[kind]++;
    faults_note_time(faults, kind, 0);
    if (kind <= FAULT_SLOW_DISK) {
        begin_process(faults, kind);
    } else if (kind <= FAULT_SWIZZLE) {
        begin_network(faults, kind);
    } else {
        faults_begin_disk(faults, kind);
    }
}

void faults_cut_now(struct faults *faults) {
    if (faults->running && !faults->is_calm && !faults->is_held_off) {
        begin(faults, FAULT_CUT);
    }
}

static void end(struct faults *faults, size_t number) {
    struct lasting lasting = faults->lasting[number];
    switch (lasting.kind) {
    case FAULT_KILL:
        world_end_stop(faults->world, lasting.node);
        faults_start_if_off(faults, lasting.node);
        break;
    case FAULT_POWER:
    case FAULT_KILL_INSIDE:
    case FAULT_POWER_INSIDE:
        world_crash_after(faults->world, lasting.node, UINT64_MAX, CRASH_PROCESS); /* too late */
        faults_start_if_off(faults, lasting.node);
        break;
    case FAULT_CRASH_LOOP:
        if (lasting.left == 0) {
            world_crash_after(faults->world, lasting.node, UINT64_MAX, CRASH_PROCESS);
            faults_start_if_off(faults, lasting.node);
        }
        repeat(faults, &lasting);
        break;
    case FAULT_PAUSE:
    case FAULT_PAUSE_INSIDE:
        world_pause_after(faults->world, lasting.node, 0, false);
        world_resume(faults->world, lasting.node);
        break;
    case FAULT_SLOW:
        end_slow_network(faults, lasting.node);
        break;
    case FAULT_SLOW_DISK:
        end_slow_disk(faults, lasting.node);
        break;
    case FAULT_CUT:
    case FAULT_ONE_WAY:
    case FAULT_HELD:
        faults_heal_path(faults, lasting.node, lasting.other);
        break;
    case FAULT_ISOLATE:
        faults_split(faults, lasting.side, UINT32_MAX, true);
        break;
    case FAULT_HALVES:
    case FAULT_BRIDGE:
        faults_split(faults, lasting.side, lasting.other, true);
        break;
    case FAULT_FLAP:
    case FAULT_SWIZZLE:
        repeat(faults, &lasting);
        break;
    default:
        faults_end_disk(faults, &lasting);
        break;
    }
}

void faults_event(struct faults *faults, const struct sim_event *event) {
    if (event->kind == FAULTS_OPERATOR) {
        faults_operate(faults, (uint32_t)event->a);
        return;
    }
    if (!faults->running || event->b != faults->phase) {
        return;
    }
    if (faults->is_calm &&
        (event->kind == FAULTS_NEXT || (event->kind == FAULTS_REGIONS && event->a == 0))) {
        return;
    }
    if (event->kind == FAULTS_START) {
        faults_start_if_off(faults, (uint32_t)event->a);
        return;
    }
    if (event->kind == FAULTS_MEMBERS) {
        faults_change_members(faults);
        return;
    }
    if (event->kind == FAULTS_EPISODE) {
        faults_step_episode(faults);
        return;
    }
    if (event->kind == FAULTS_REGIONS) {
        faults_step_regions(faults, (uint32_t)event->a);
        return;
    }
    if (event->kind == FAULTS_END) {
        end(faults, event->a);
        return;
    }
    uint32_t drawn = (uint32_t)prng_below(&faults->prng, faults->weight_sum);
    int kind = 0;
    while (drawn >= faults->weights[kind]) {
        drawn -= faults->weights[kind++];
    }
    if (!faults->is_held_off) {
        begin(faults, (enum plan_fault)kind);
    }
    schedule_next(faults);
}

void faults_calm(struct faults *faults) {
    struct network_conf *network = world_network_conf(faults->world);
    faults->is_calm = true;
    network->drop_ppm = network->duplicate_ppm = network->reorder_ppm = network->tail_ppm = 0;
    world_disk_conf(faults->world)->stall_ppm = 0;
}

void faults_heal(struct faults *faults) {
    faults_calm(faults);
    faults->running = false;
    for (uint32_t a = 0; a < world_nodes(faults->world); a++) {
        world_crash_after(faults->world, a, UINT64_MAX, CRASH_PROCESS); /* none any more */
        end_slow_network(faults, a);
        end_slow_disk(faults, a);
        faults_mend(faults, a);
        world_pause_after(faults->world, a, 0, false);
        world_resume(faults->world, a);
        world_end_stop(faults->world, a);
        if (world_state(faults->world, a) == NODE_OFF) {
            enum rd_err err = world_start(faults->world, a);
            assert(err == RD_OK);
            (void)err;
        }
        for (uint32_t b = 0; b < a; b++) {
            faults_heal_path(faults, a, b);
        }
    }
    faults_update_seeds(faults);
}

void faults_night(struct faults *faults) {
    uint32_t node = faults_draw_node(faults);
    uint64_t now_us = world_now_us(faults->world);
    faults_heal(faults);
    faults->away = node;
    faults_note_time(faults, faults->plan->night == NIGHT_OFF ? FAULT_KILL : FAULT_ISOLATE,
                     faults->plan->night_us);
    switch (faults->plan->night) {
    case NIGHT_OFF:
        world_crash(faults->world, node, CRASH_PROCESS);
        break;
    case NIGHT_POWER:
        world_crash(faults->world, node, CRASH_POWER);
        break;
    case NIGHT_STILL:
        world_pause(faults->world, node);
        break;
    default: /* CUT, SILENT */
        for (uint32_t peer = 0; peer < world_nodes(faults->world); peer++) {
            if (peer != node) {
                faults_set_path(faults, node, peer, PATH_SILENT);
                faults_set_path(faults, peer, node, PATH_SILENT);
                if (faults->plan->night == NIGHT_CUT) {
                    network_break(world_network(faults->world), node, peer, now_us);
                }
            }
        }
        break;
    }
}

void faults_morning(struct faults *faults) {
    world_resume(faults->world, faults->away);
    faults_isolate(faults, faults->away, true);
    faults_start(faults);
    faults_start_if_off(faults, faults->away);
}

const uint64_t *faults_counts(const struct faults *faults) {
    return faults->counts;
}

const struct fault_times *faults_times(const struct faults *faults) {
    return &faults->times;
}

const struct losses *faults_losses(const struct faults *faults) {
    return &faults->losses;
}
