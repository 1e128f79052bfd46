/* What the wall clocks of the members show. Clocks are wrong now and then, by hours after a
 * start: what cannot be taken back must not rest on one alone.
 *
 * With its gossip each member says what its wall clock shows. That is kept as a distance from
 * this node's monotonic clock, which does not jump:
 * a reading goes on by itself, and what took long to come makes a clock seem slow, never fast.
 * So of several readings the latest time is the best, unless the clock has been set back since.
 *
 * Over a slow link all readings come late. So a member whose clock seems slow is probed, and its
 * clock may then be later than its reading by up to the round trip. Within that range it is taken
 * to agree with the others.
 *
 * A member also says which time it goes by. That is for nodes that know less than it does, as after
 * a restart. Values only.
 */
#ifndef RD_REPLICATION_CLUSTER_CLOCKS_H
#define RD_REPLICATION_CLUSTER_CLOCKS_H

#include <stddef.h>
#include <stdint.h>

#include "replication/values/instant.h"

/* Distances are a member's wall clock minus this node's monotonic one, in ms; CLOCK_UNHEARD:
 * there is none. */
struct clock_reading {
    int64_t ahead_ms;  /* as it was heard last */
    int64_t best_ms;   /* the highest of the last seconds, */
    int64_t former_ms; /* and of the seconds before these, or else the first reading */
    uint64_t since_us; /* when these last seconds began */
    int64_t shown_ms;  /* no distance: what the clock showed when it was heard last, */
    int64_t time_ms;   /* and the time that the member went by then; 0: it has not said */

    int64_t delay_ms;   /* so long the last reading may have been under way; 0: not for long */
    int64_t trip_ms;    /* of the last probe or handshake, if that was slow; else 0 */
    uint64_t proved_us; /* when that began */
    uint64_t probed_us; /* since when a probe is unanswered that a reading has asked for; or 0 */
};
#define CLOCK_UNHEARD INT64_MIN

/* A clock that shows so much less than before has been set back. A smaller step may be a frame that
 * was overtaken on another link. */
#define CLOCKS_SET_BACK_MS UINT64_C(30000)

/* A clock that is less far from the middle is taken as it is (node_time.h). */
#define CLOCKS_NEAR_MS INT64_C(1000)

/* A time that waits for clocks to catch up loses one second in so many (node_time.h). */
#define CLOCKS_SLOW_SHARE 8

/* A zeroed struct has heard nobody. */
struct clocks {
    struct clock_reading *readings; /* owned, by member index */
    uint16_t count;
};

/* Frees all. */
void clocks_free(struct clocks *clocks);

/* `member` has said that its wall clock shows `wall_ms`. Without memory for it the member stays
 * unheard. */
void clocks_heard(struct clocks *clocks, uint16_t member, uint64_t wall_ms, struct instant now);

/* True if `member` is to be probed for the reading that clocks_heard was just told. `time_ms`: the
 * time that this node goes by. Until the answer comes, older readings stay in force. */
bool clocks_begin_probe(struct clocks *clocks, uint16_t member, uint64_t time_ms,
                        struct instant now);

/* `member` has answered what was sent to it at the monotonic time `asked_us`. The first call with
 * that time counts as the arrival of the answer. */
void clocks_answered(struct clocks *clocks, uint16_t member, uint64_t asked_us, struct instant now);

/* With what clocks_heard was just told, `member` has said that it goes by `time_ms`; 0: it has
 * not. */
void clocks_heard_time(struct clocks *clocks, uint16_t member, uint64_t time_ms);

/* `member` has said that `time_ms` has come, both by its own clock and by the middle that it
 * finds. If that is ahead of this node's `middle_ms`, and of what was known of that clock, then the
 * monotonic clock has stood still, and all readings are behind by as much. Moves them ahead, and
 * returns true. */
bool clocks_catch_up(struct clocks *clocks, uint16_t member, uint64_t time_ms, int64_t middle_ms,
                     struct instant now);

/* The latest time, in wall ms, that has come for more than half of all `members`, by what the
 * others have said in the last seconds. They are taken to go slow since. 0: too few have said it,
 * or there is no memory to tell. */
uint64_t clocks_common_time_ms(const struct clocks *clocks, const uint16_t *members, size_t count,
                               struct instant now);

/* The latest time, in wall ms, that has come by the clock of this node and by those of more than
 * half of all `members`, of which this node
 * (MEMBER_SELF) is one. 0: too few of them have been heard, or there is no memory to tell. */
uint64_t clocks_most_ms(const struct clocks *clocks, const uint16_t *members, size_t count,
                        struct instant now);

/* What the clock of `member`, another node, shows now by the best of its readings, minus the
 * monotonic clock; CLOCK_UNHEARD. */
int64_t clocks_ahead_ms(const struct clocks *clocks, uint16_t member);

/* The same, but as near to `expected_ms` as the delay of its readings allows. */
int64_t clocks_nearest_ms(const struct clocks *clocks, uint16_t member, int64_t expected_ms);

/* The time in the middle: the latest that has come by the clocks of more than half of all
 * `members`, that of this node (`now`) among them, minus the monotonic clock. All who hear
 * each other find the same. Clocks that show a year before 2020 have lost their time, and count
 * only if no other is left. Where clocks that are unheard leave a choice, it is the earliest,
 * unless a member goes by a later one. Where slow links leave one, the other clocks decide.
 * CLOCK_UNHEARD: too few of the members have been heard, or there is no memory to tell. */
int64_t clocks_middle_ms(const struct clocks *clocks, const uint16_t *members, size_t count,
                         struct instant now);

#endif
