/* Whose clock is wrong, and who has been told: each wrong clock is a line of the log when it has
 * been wrong for some seconds, again each hour, and
 * once when it is right again. Values only. */
#ifndef RD_REPLICATION_CLUSTER_CLOCK_WATCH_H
#define RD_REPLICATION_CLUSTER_CLOCK_WATCH_H

#include <stdint.h>

struct clock_state {
    uint64_t wrong_us; /* monotonic: since when it is wrong, by a second; 0: it is not */
    uint64_t said_us;  /* when that was said last; 0: it was not */
    bool untold; /* it has just been linked, and may not know what the clocks of the others show */
};

/* A zeroed struct has seen no clock. */
struct clock_watch {
    struct clock_state *states; /* owned, by member index */
    uint16_t count;
};

enum clock_news { CLOCK_NO_NEWS, CLOCK_IS_WRONG, CLOCK_IS_RIGHT };

/* Frees all. */
void clock_watch_free(struct clock_watch *watch);

/* The clock of `member` is `ahead_ms` ahead at the monotonic time `now_us`. Says whether
 * somebody should hear of it. Without memory nobody does. */
enum clock_news clock_watch_see(struct clock_watch *watch, uint16_t member, int64_t ahead_ms,
                                uint64_t now_us);

/* A link with `member` is ready, or it is to be told again. */
void clock_watch_met(struct clock_watch *watch, uint16_t member);

/* A member that has been linked since it was told what this node's clock shows, and counts as
 * told from now on; MEMBER_NONE: there is none. */
uint16_t clock_watch_next_untold(struct clock_watch *watch);

/* Writes how long `ms` is, whatever its sign, in the unit that suits it: "20 s", "5 years". */
void clock_watch_text(int64_t ms, char out[32]);

#endif
