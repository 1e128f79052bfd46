/* The time of a node. See node_time.h.
 *
 * Invariant: from one call to the next node_time_us does not fall by more than TICK_US while the
 * monotonic clock does not, but where node_time_look lets it: as long as the node is not sure, and
 * at the end of TIME_HELD. */
#include "replication/node/node_time.h"

#define NEAR_US (CLOCKS_NEAR_MS * 1000)
#define FAR_US 3600000000 /* is not made up for by going slow */
#define TICK_US 1000      /* is no difference: two clocks are not read at once */

void node_time_init(struct node_time *time, uint64_t stored_ms) {
    *time = (struct node_time){
        .stored_us = stored_ms * 1000, .start_us = stored_ms * 1000, .middle_ms = CLOCK_UNHEARD};
}

static uint64_t later(uint64_t a, uint64_t b) {
    return a > b ? a : b;
}

/* What the clocks say that it is. */
static uint64_t by_clocks_us(const struct node_time *time, struct instant clock) {
    if (time->middle_ms == CLOCK_UNHEARD)
        return clock.wall_us;
    int64_t middle_us = time->middle_ms * 1000 + (int64_t)clock.mono_us;
    int64_t ahead_us = (int64_t)clock.wall_us - middle_us;
    bool near = ahead_us < NEAR_US && ahead_us > -NEAR_US;
    return near ? clock.wall_us : middle_us > 0 ? (uint64_t)middle_us : 0;
}

static uint64_t passed_us(const struct node_time *time, struct instant clock) {
    return clock.mono_us > time->at.mono_us ? clock.mono_us - time->at.mono_us : 0;
}

/* It was later than this already. */
static uint64_t least_us(const struct node_time *time, struct instant clock) {
    uint64_t passed = passed_us(time, clock);
    if (time->stands_us > 0)
        return time->start_us + (passed > time->stands_us ? passed - time->stands_us : 0);
    if (!time->sure)
        return time->stored_us + (time->at.wall_us == 0 ? 0 : passed);
    if (time->pace == TIME_HELD)
        return time->at.wall_us;
    return time->at.wall_us + passed - (time->pace == TIME_SLOW ? passed / CLOCKS_SLOW_SHARE : 0);
}

uint64_t node_time_weigh_us(const struct node_time *time, struct instant clock) {
    return later(by_clocks_us(time, clock), least_us(time, clock));
}

uint64_t node_time_waits_us(const struct node_time *time, struct instant clock) {
    return node_time_us(time, clock) - by_clocks_us(time, clock);
}

uint64_t node_time_held_ms(const struct node_time *time) {
    return time->pace == TIME_HELD ? time->at.wall_us / 1000 + 1 : 0;
}

/* Where the clock is followed it decides alone, unless it is set. */
static void note_range(struct node_time *time, struct instant clock) {
    int64_t ahead_us = (int64_t)(clock.wall_us - clock.mono_us);
    int64_t off_us = (int64_t)(time->at.wall_us - clock.wall_us);
    bool alone = time->sure && off_us < TICK_US && off_us > -TICK_US;
    time->least_us = alone ? ahead_us - TICK_US : 0;
    time->most_us = !alone                             ? 0
                    : time->middle_ms == CLOCK_UNHEARD ? INT64_MAX
                                                       : time->middle_ms * 1000 + NEAR_US;
}

/* The time of most members, if they are going slow and this node, at `own_us`, is behind. Else 0.
 * A time that is held is about to go back. */
static uint64_t slow_time_us(uint64_t common_ms, uint64_t clocks_us, uint64_t own_us) {
    const uint64_t common_us = common_ms * 1000;
    return common_us > own_us + 2 * NEAR_US && common_us <= clocks_us + FAR_US ? common_us : 0;
}

/* For how long from `at` on a time that is still the disk's stays so. A node that is not sure may
 * yet go back to it. */
static uint64_t find_stands_us(const struct node_time *time, uint64_t ahead_us) {
    const uint64_t left_us = later(time->come_us, time->at.mono_us) - time->at.mono_us;
    if (!time->sure)
        return left_us;
    return ahead_us > FAR_US ? 0 : ahead_us < left_us ? ahead_us : left_us;
}

void node_time_look(struct node_time *time, struct instant clock, const struct clocks *clocks,
                    const uint16_t *members, size_t count, uint64_t husks_ms) {
    uint64_t held_ms = node_time_held_ms(time);
    bool released = held_ms != 0 && husks_ms >= held_ms;
    uint64_t least = released ? 0 : time->sure ? node_time_us(time, clock) : least_us(time, clock);
    int64_t middle_ms = count < 2 ? CLOCK_UNHEARD : clocks_middle_ms(clocks, members, count, clock);
    if (middle_ms != CLOCK_UNHEARD || count == 1)
        time->middle_ms = middle_ms; /* else members have come who are still to be heard */
    time->sure = time->sure || count == 1 || middle_ms != CLOCK_UNHEARD;
    uint64_t clocks_us = by_clocks_us(time, clock);
    const uint64_t common_ms =
        time->sure ? clocks_common_time_ms(clocks, members, count, clock) : 0;
    least = later(least, slow_time_us(common_ms, clocks_us, later(clocks_us, least)));
    time->stored_us = least;
    time->at = (struct instant){clock.mono_us, later(clocks_us, least)};
    uint64_t ahead_us = time->at.wall_us - clocks_us;
    time->stands_us = least == time->start_us ? find_stands_us(time, ahead_us) : 0;
    time->pace = !time->sure || ahead_us < TICK_US ? TIME_FOLLOWS
                 : ahead_us > FAR_US               ? TIME_HELD
                                                   : TIME_SLOW;
    note_range(time, clock);
}
