/* sim/brief_faults: see brief_faults.h. */
#include "sim/workload/brief_faults.h"

#include "replication/node/node_limits.h"
#include "sim/workload/failovers.h"
#include "sim/world/parts/mem.h"

#define LOSS_PPM 100000
#define SLOW_READ_US 200000 /* these keep a follower from accepting entries; slow syncs do not */
#define AMPLE_BYTES (UINT64_C(1) << 30)

static void squeeze(const struct brief_fault *fault, struct node *node, uint64_t bytes) {
    const struct database_limits limits = {
        1, {{fault->squeezes_apart ? bytes : AMPLE_BYTES, POLICY_VOLATILE_RANDOM, fault->apart}}};
    node_limit_databases(node, &limits);
    node_set_limit(node, fault->squeezes_apart ? AMPLE_BYTES : bytes, POLICY_VOLATILE_RANDOM);
}

void brief_faults_prepare(struct world *world) {
    for (uint32_t i = 0; i < world_nodes(world); i++) {
        if (world_state(world, i) == NODE_RUNNING) {
            node_set_limit(world_node(world, i), AMPLE_BYTES, POLICY_VOLATILE_RANDOM);
        }
    }
}

static void set_paths(struct world *world, uint32_t machine, enum network_path path) {
    for (uint32_t peer = 0; peer < world_nodes(world); peer++) {
        if (peer != machine) {
            network_set_path(world_network(world), machine, peer, path, world_now_us(world));
            network_set_path(world_network(world), peer, machine, path, world_now_us(world));
        }
    }
}

static void reset_links(struct world *world, const struct brief_fault *fault) {
    const uint64_t now_us = world_now_us(world);
    for (uint32_t peer = 0; peer < world_nodes(world); peer++) {
        if (peer != fault->machine) {
            network_stall(world_network(world), peer, fault->machine, now_us,
                          fault->end_us > now_us ? fault->end_us - now_us : 0, true);
        }
    }
}

static void begin_in_network(const struct brief_fault *fault, struct world *world) {
    struct network_conf *conf = world_network_conf(world);
    if (fault->kind == BRIEF_LOSS) {
        conf->drop_ppm = conf->reorder_ppm = conf->duplicate_ppm = LOSS_PPM;
    } else if (fault->kind == BRIEF_ONE_WAY || fault->kind == BRIEF_HELD) {
        network_set_path(world_network(world), fault->other, fault->machine,
                         fault->kind == BRIEF_HELD ? PATH_HELD : PATH_SILENT, world_now_us(world));
    } else {
        set_paths(world, fault->machine, PATH_SILENT);
    }
    if (fault->kind == BRIEF_RESET) {
        reset_links(world, fault);
    }
}

void brief_fault_begin(struct brief_fault *fault, struct world *world, struct prng *prng) {
    const uint32_t machine = fault->machine;
    if (world_state(world, machine) != NODE_RUNNING) {
        return;
    }
    fault->is_on = true;
    fault->began = world_instant(world, machine);
    switch (fault->kind) {
    case BRIEF_KILL:
    case BRIEF_POWER:
        world_crash(world, machine, fault->kind == BRIEF_KILL ? CRASH_PROCESS : CRASH_POWER);
        break;
    case BRIEF_STOP:
        world_stop(world, machine);
        break;
    case BRIEF_CLOCK_BACK:
        clock_jump(world_clock(world, machine), -(int64_t)prng_below(prng, 400000));
        world_pause(world, machine);
        break;
    case BRIEF_PAUSE:
    case BRIEF_SUSPEND:
        world_pause(world, machine);
        break;
    case BRIEF_SLOW_DISK:
        world_slow_syncs(world, machine, 20000 + prng_below(prng, 200000));
        world_slow_reads(world, machine, prng_chance(prng, 2, 3) ? SLOW_READ_US : 0);
        break;
    case BRIEF_FAILOVER:
        failovers_move_master(world, machine, fault->database);
        break;
    case BRIEF_EVICTION:
        squeeze(fault, world_node(world, machine), 1);
        break;
    default:
        begin_in_network(fault, world);
        break;
    }
}

static void turn_clocks_back(const struct brief_fault *fault, struct world *world) {
    const uint64_t lost_us = world_instant(world, fault->machine).mono_us - fault->began.mono_us;
    struct clock *clock = world_clock(world, fault->machine);
    clock_miss(clock, lost_us);
    if (!world_node_conf(world, fault->machine)->holds_read_leases) {
        clock_jump(clock, -(int64_t)lost_us);
    }
}

static void end_in_network(const struct brief_fault *fault, struct world *world) {
    struct network_conf *conf = world_network_conf(world);
    conf->drop_ppm = conf->reorder_ppm = conf->duplicate_ppm = 0;
    set_paths(world, fault->machine, PATH_OPEN);
    for (uint32_t peer = 0; fault->kind == BRIEF_RESET && peer < world_nodes(world); peer++) {
        if (peer != fault->machine) { /* else it would find out only after seconds */
            network_break(world_network(world), fault->machine, peer, world_now_us(world));
        }
    }
}

void brief_fault_end(struct brief_fault *fault, struct world *world) {
    const uint32_t machine = fault->machine;
    if (!fault->is_on) {
        return;
    }
    fault->is_on = false;
    switch (fault->kind) {
    case BRIEF_KILL:
    case BRIEF_POWER:
    case BRIEF_STOP:
        world_end_stop(world, machine);
        if (world_state(world, machine) == NODE_OFF) {
            mem_must(world_start(world, machine));
        }
        break;
    case BRIEF_SUSPEND:
        if (world_state(world, machine) == NODE_PAUSED) {
            turn_clocks_back(fault, world);
        }
        world_resume(world, machine);
        break;
    case BRIEF_PAUSE:
    case BRIEF_CLOCK_BACK:
        world_resume(world, machine);
        break;
    case BRIEF_SLOW_DISK:
        world_slow_syncs(world, machine, 0);
        world_slow_reads(world, machine, 0);
        break;
    case BRIEF_EVICTION:
        if (world_node(world, machine) != NULL) {
            squeeze(fault, world_node(world, machine), AMPLE_BYTES);
        }
        break;
    case BRIEF_FAILOVER:
        break;
    default:
        end_in_network(fault, world);
        break;
    }
}
