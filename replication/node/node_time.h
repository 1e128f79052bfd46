/* The time of a node: by which it judges what has expired, and stamps what it writes. It does not
 * run backwards when a clock is set back.
 *
 * It is what the wall clock shows, as long as that is within a second of the middle of the members'
 * clocks (clocks.h); else it is that middle, which all who hear each other find alike. So a TTL
 * holds whichever node took it, and one wrong clock costs nobody a key.
 *
 *     FOLLOWS --the clocks go back by up to an hour--> SLOW --they have caught up--> FOLLOWS
 *     FOLLOWS --they go back by more--> HELD --all that has expired is a husk--> FOLLOWS
 *
 * SLOW: 7 seconds take 8. HELD: it stands still, and then goes back, too. A husk (husks.h) has
 * expired whatever the time is, so nothing that was gone returns. To go slow for years would be
 * worse: what a client gives an absolute time would expire at once.
 *
 * A node that starts while most members are SLOW takes their time.
 *
 * After a crash the disk's time may be up to TIME_AHEAD_US ahead (node_clock.c). Then the time
 * stands still until the clocks have reached it, and for that long at most. So crash after crash
 * does not add up, and once the time moves it is no longer ahead, even beside a wrong clock.
 *
 * Until most members have been heard for the first time the node has nothing but its own clock,
 * which may be wrong, and the time that its disk has, which has come. Then it is free to go back to
 * that. Values only.
 */
#ifndef RD_REPLICATION_NODE_NODE_TIME_H
#define RD_REPLICATION_NODE_NODE_TIME_H

#include "replication/cluster/clocks.h"

#define TIME_AHEAD_US 1000000

enum time_pace { TIME_FOLLOWS, TIME_SLOW, TIME_HELD };

struct node_time {
    /* When the clocks were looked at last, and what the time was then; both 0: they never were. */
    struct instant at;
    uint64_t stored_us; /* what the disk says that it is: later than it was when it was stored */
    uint64_t start_us;  /* what it said at the start */
    uint64_t come_us;   /* monotonic: by then that has come, whatever the clocks say */
    uint64_t stands_us; /* it stays at `start_us` for so long after `at`; 0: it does not */
    int64_t middle_ms;  /* of the members' clocks, minus the monotonic clock; CLOCK_UNHEARD */
    enum time_pace pace;
    bool sure; /* most members have been heard */
    /* While the wall clock is so far ahead of the monotonic one, the time is what it shows. */
    int64_t least_us, most_us;
};

/* Starts with the time that the disk has, in wall ms; 0: none. */
void node_time_init(struct node_time *time, uint64_t stored_ms);

/* To be called with the clocks at the node's first step; later calls do nothing. */
static inline void node_time_begin(struct node_time *time, struct instant clock) {
    if (time->come_us == 0)
        time->come_us = clock.mono_us + TIME_AHEAD_US;
}

/* The same as node_time_us, where the wall clock does not decide alone. */
uint64_t node_time_weigh_us(const struct node_time *time, struct instant clock);

/* The time in microseconds since 1970, when the node's own clocks show `clock`. Each request
 * asks. */
static inline uint64_t node_time_us(const struct node_time *time, struct instant clock) {
    int64_t ahead_us = (int64_t)(clock.wall_us - clock.mono_us);
    return ahead_us >= time->least_us && ahead_us < time->most_us ? clock.wall_us
                                                                  : node_time_weigh_us(time, clock);
}

/* True if `now_us`, a result of node_time_us, is the disk's time, which may not have come yet. */
static inline bool node_time_stands(const struct node_time *time, uint64_t now_us) {
    return now_us == time->start_us && (time->stands_us > 0 || time->at.wall_us == 0);
}

/* By how much node_time_us is ahead of what the clocks say. */
uint64_t node_time_waits_us(const struct node_time *time, struct instant clock);

/* Looks at the clocks of `members`, of which this node is one; to be called when one has been
 * heard, and about each PEERS_TICK_US. `count` 0: it is not known yet who the members are.
 * `husks_ms`: all that expired before it is stored as husks. */
void node_time_look(struct node_time *time, struct instant clock, const struct clocks *clocks,
                    const uint16_t *members, size_t count, uint64_t husks_ms);

/* While the time is held: all that expired before this, in wall ms, is to be stored as husks. 0:
 * it is not held. */
uint64_t node_time_held_ms(const struct node_time *time);

#endif
