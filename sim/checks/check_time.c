/* sim/check_time: see check_time.h. */
#include "sim/checks/check_time.h"

#include <inttypes.h>
#include <stdlib.h>

#include "sim/world/parts/mem.h"

#define SLACK_US 2500000 /* a second from the median, a second after a crash, and drift */
#define YEAR_2020_US UINT64_C(1577836800000000)
#define GOSSIP_US 10000000 /* until each node has heard each clock */

static int64_t ahead_us(const struct world *world, uint64_t wall_us) {
    return (int64_t)(wall_us - CLOCK_EPOCH_US - world_now_us(world));
}

static int compare_fastest_first(const void *a, const void *b) {
    const int64_t left = *(const int64_t *)a;
    const int64_t right = *(const int64_t *)b;
    return (left < right) - (left > right);
}

static int64_t higher(int64_t a, int64_t b) {
    return a > b ? a : b;
}

/* While a cluster forms or changes, any of its clocks may be the median of those that count.
 * So it is beside a clock that shows a year before 2020, which has no vote. */
void time_bounds_update(struct time_bounds *bounds, const struct causes *causes) {
    const struct world *world = causes->world;
    const uint64_t now_us = world_now_us(world);
    const uint32_t count = world_nodes(world);
    int64_t clocks_us[CAUSES_MOST_MACHINES] = {0};
    for (uint32_t i = 0; i < count; i++) {
        clocks_us[i] = ahead_us(world, world_instant(world, i).wall_us);
    }
    qsort(clocks_us, count, sizeof *clocks_us, compare_fastest_first);
    const bool is_open = now_us == 0 || clocks_us[count - 1] < ahead_us(world, YEAR_2020_US) ||
                         causes->plan->late > 0 || causes_is_felt(causes->changing_us, now_us);
    if (is_open || clocks_us[count / 2] > bounds->median_us) {
        bounds->moved_us = now_us;
    }
    bounds->median_us = clocks_us[count / 2];
    bounds->highest_median_us =
        higher(bounds->highest_median_us, is_open ? clocks_us[0] : bounds->median_us);
    bounds->fastest_us = higher(bounds->fastest_us, clocks_us[0]);
    bounds->slowest_us = -higher(-bounds->slowest_us, -clocks_us[count - 1]);
}

static enum excuse excuse_of(const struct time_bounds *bounds, const struct causes *causes) {
    const uint64_t now_us = world_now_us(causes->world);
    const bool all_agree = bounds->fastest_us - bounds->slowest_us < SLACK_US;
    return all_agree || (now_us >= bounds->moved_us + GOSSIP_US && causes_are_none(causes, now_us))
               ? EXCUSE_NONE
               : EXCUSE_WRONG_CLOCKS;
}

void check_time(const struct time_bounds *bounds, const struct causes *causes, struct facts *facts,
                struct buf *failure) {
    const struct world *world = causes->world;
    const enum excuse excuse = excuse_of(bounds, causes);
    for (uint32_t i = 0; i < world_nodes(world) && buf_len(failure) == 0; i++) {
        if (world_state(world, i) != NODE_RUNNING) {
            continue;
        }
        const bool knows_median = facts_must_hold(facts, FACT_TIME, excuse);
        const int64_t least_us = knows_median ? bounds->median_us : bounds->slowest_us;
        const int64_t most_us = knows_median ? bounds->highest_median_us : bounds->fastest_us;
        const int64_t time_us =
            ahead_us(world, node_clock_ms(world_node(world, i), world_instant(world, i)) * 1000);
        if (time_us < least_us - SLACK_US || time_us > most_us + SLACK_US) {
            mem_printf(failure,
                       "wrong time: at %" PRIu64 " us n%u is %" PRId64
                       " ms ahead, where the clocks "
                       "allow %" PRId64 " to %" PRId64 " ms",
                       world_now_us(world), i + 1, time_us / 1000, least_us / 1000, most_us / 1000);
        }
    }
}
