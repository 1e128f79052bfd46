/* sim/faults: the minority that stays away before all heals. It is drawn by a generator of its
 * own. */
#include "base/bounds.h"
#include "sim/workload/faults_internal.h"

#define SLOW_US 75000 /* each way */

/* Only one node at a time steps down for a slow network. Its links must have been quick before, or
 * it counts as far away. */
struct minority faults_draw_minority(const struct faults *faults) {
    struct prng prng;
    prng_seed(&prng, faults->plan->seed ^ UINT64_C(0x6d696e6f72697479));
    const uint64_t drawn = prng_below(&prng, ABSENCE_KINDS + 1); /* a slow node shows the most */
    struct minority minority = {.how = (enum absence)least(drawn, ABSENCE_SLOW)};
    const bool is_slow = minority.how == ABSENCE_SLOW;
    const int size = is_slow ? 1 : (int)most(1, (plan_region_homes(faults->plan, 0) - 1) / 2);
    const uint32_t count = world_nodes(faults->world);
    for (uint32_t i = 0; !is_slow && i < count - faults->plan->late; i++) {
        if (world_state(faults->world, i) != NODE_RUNNING &&
            __builtin_popcount(minority.machines) < size) {
            minority.machines |= UINT32_C(1) << i;
            minority.is_away = true;
        }
    }
    while (__builtin_popcount(minority.machines) < size) {
        minority.machines |= UINT32_C(1) << prng_below(&prng, count);
    }
    return minority;
}

static void send_away(struct faults *faults, uint32_t machine, enum absence how) {
    switch (how) {
    case ABSENCE_KILLED:
        world_crash(faults->world, machine, CRASH_PROCESS);
        break;
    case ABSENCE_STOPPED:
        world_stop(faults->world, machine);
        break;
    case ABSENCE_POWER:
        world_crash(faults->world, machine, CRASH_POWER);
        break;
    case ABSENCE_PAUSED:
        world_pause(faults->world, machine);
        break;
    case ABSENCE_CUT_OFF:
        faults_isolate(faults, machine, false);
        break;
    default:
        network_set_slow(world_network(faults->world), machine, SLOW_US);
        break;
    }
}

void faults_send_away(struct faults *faults, const struct minority *minority, uint64_t for_us) {
    faults_note_time(faults, minority->how <= ABSENCE_STOPPED ? FAULT_KILL : FAULT_ISOLATE, for_us);
    for (uint32_t i = 0; i < world_nodes(faults->world); i++) {
        if ((minority->machines >> i & 1) != 0) {
            send_away(faults, i, minority->how);
        }
    }
}
