/* The distance of a peer: the shortest round trip to it lately, in microseconds (failure.h).
 *
 * Timeouts and windows are made for peers that are near, whose distance counts as 0. A far peer is
 * waited for longer, and has more under way, so that it gets as much each second. */
#ifndef RD_REPLICATION_CORE_PACING_DISTANCE_H
#define RD_REPLICATION_CORE_PACING_DISTANCE_H

#include <stdint.h>

#define DISTANCE_FAR_US 8000      /* a peer is far from this round trip on */
#define DISTANCE_MOST_US 400000   /* what takes longer is late, unless it is in another region */
#define DISTANCE_REQUEST_TRIPS 10 /* a command may need so many, if it begins with a takeover */
#define DISTANCE_WINDOW_US 4000   /* the round trip that a window is made for */

/* The distance of the farthest peer falls by this share of the time that passes, at most. Requests
 * divide their time among several tries, so it must not shrink much while they run. */
#define DISTANCE_FALL_SHARE 200

/* By how much a window grows for a peer at that distance; 1 for a near one. */
static inline uint32_t distance_scale(uint64_t distance_us) {
    const uint64_t counted_us = distance_us < DISTANCE_MOST_US ? distance_us : DISTANCE_MOST_US;
    return (uint32_t)(1 + counted_us / DISTANCE_WINDOW_US);
}

#endif
