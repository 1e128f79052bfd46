/* The wall clocks of the others. See clocks.h. */
#include "replication/cluster/clocks.h"

#include <assert.h>
#include <stdlib.h>

#include "replication/cluster/member.h"

#define LATEST_MS (INT64_C(1) << 47) /* the last that a stamp can say (hlc.h) */
#define WINDOW_US 5000000            /* for which the best reading stands, and once more */
#define FRESH_MS 10000               /* so long is the time that a member has said counted on */
#define SAME_MS 1500                 /* a member may go by its own clock, a second off the middle */
#define SLOW_MS 500                  /* a shorter delay moves no time, and makes no clock wrong */
#define LOST_MS                                                                                    \
    INT64_C(1577836800000) /* 2020-01-01: no clock that somebody has set is before that */

void clocks_free(struct clocks *clocks) {
    free(clocks->readings);
    *clocks = (struct clocks){0};
}

static int64_t mono_ms(struct instant now) {
    return (int64_t)(now.mono_us / 1000);
}

static int64_t bounded(uint64_t wall_ms) {
    return wall_ms < LATEST_MS ? (int64_t)wall_ms : LATEST_MS;
}

static int64_t higher(int64_t a, int64_t b) {
    return a > b ? a : b;
}

/* NULL without memory. */
static struct clock_reading *reading_of(struct clocks *clocks, uint16_t member) {
    assert(member != MEMBER_NONE);
    if (member >= clocks->count) {
        struct clock_reading *grown = realloc(clocks->readings, (member + 1u) * sizeof(*grown));
        if (grown == NULL)
            return NULL;
        clocks->readings = grown;
        while (clocks->count <= member)
            grown[clocks->count++] = (struct clock_reading){
                .ahead_ms = CLOCK_UNHEARD, .best_ms = CLOCK_UNHEARD, .former_ms = CLOCK_UNHEARD};
    }
    return &clocks->readings[member];
}

void clocks_heard(struct clocks *clocks, uint16_t member, uint64_t wall_ms, struct instant now) {
    struct clock_reading *at = reading_of(clocks, member);
    if (at == NULL)
        return;
    if (bounded(wall_ms) + (int64_t)CLOCKS_SET_BACK_MS < at->shown_ms)
        at->best_ms = CLOCK_UNHEARD;
    at->shown_ms = bounded(wall_ms);
    at->ahead_ms = at->shown_ms - mono_ms(now);
    at->delay_ms = at->trip_ms;
    if (at->best_ms == CLOCK_UNHEARD ||
        (now.mono_us - at->since_us >= WINDOW_US && at->probed_us == 0)) {
        at->former_ms = at->best_ms != CLOCK_UNHEARD ? at->best_ms : at->ahead_ms;
        at->best_ms = at->ahead_ms;
        at->since_us = now.mono_us;
    }
    at->best_ms = higher(at->best_ms, at->ahead_ms);
}

bool clocks_begin_probe(struct clocks *clocks, uint16_t member, uint64_t time_ms,
                        struct instant now) {
    struct clock_reading *at = member < clocks->count ? &clocks->readings[member] : NULL;
    if (at == NULL || (at->trip_ms == 0 && at->shown_ms + SLOW_MS > bounded(time_ms)))
        return false;
    if (at->probed_us == 0)
        at->probed_us = now.mono_us;
    return true;
}

void clocks_answered(struct clocks *clocks, uint16_t member, uint64_t asked_us,
                     struct instant now) {
    struct clock_reading *at = reading_of(clocks, member);
    if (at == NULL || asked_us <= at->proved_us || asked_us > now.mono_us)
        return;
    const int64_t trip_ms = (int64_t)((now.mono_us - asked_us) / 1000);
    at->proved_us = asked_us;
    at->trip_ms = trip_ms >= SLOW_MS ? trip_ms : 0;
    if (at->probed_us != 0 && asked_us >= at->probed_us) {
        at->delay_ms = higher(at->delay_ms, at->trip_ms);
        at->probed_us = 0;
    }
}

void clocks_heard_time(struct clocks *clocks, uint16_t member, uint64_t time_ms) {
    if (member < clocks->count)
        clocks->readings[member].time_ms = bounded(time_ms);
}

/* The frames that have piled up meanwhile raise `best_ms` in small steps, so the leap shows only
 * beside the reading of the seconds before. */
bool clocks_catch_up(struct clocks *clocks, uint16_t member, uint64_t time_ms, int64_t middle_ms,
                     struct instant now) {
    const int64_t ahead_ms = bounded(time_ms) - mono_ms(now);
    if (middle_ms == CLOCK_UNHEARD || ahead_ms <= middle_ms + CLOCKS_NEAR_MS ||
        clocks_ahead_ms(clocks, member) == CLOCK_UNHEARD)
        return false;
    if (ahead_ms <= clocks->readings[member].former_ms + CLOCKS_NEAR_MS)
        return false;
    for (uint16_t i = 0; i < clocks->count; i++) {
        struct clock_reading *at = &clocks->readings[i];
        if (at->best_ms == CLOCK_UNHEARD || at->best_ms >= ahead_ms)
            continue;
        at->best_ms += ahead_ms - higher(middle_ms, at->best_ms);
    }
    return true;
}

/* NULL: the member has not said which time it goes by. */
static const struct clock_reading *with_time(const struct clocks *clocks, uint16_t member) {
    const bool has =
        member != MEMBER_SELF && member < clocks->count && clocks->readings[member].time_ms != 0;
    return has ? &clocks->readings[member] : NULL;
}

static int64_t age_ms(const struct clock_reading *reading, struct instant now) {
    return mono_ms(now) - (reading->shown_ms - reading->ahead_ms);
}

static int latest_first(const void *a, const void *b) {
    int64_t left = *(const int64_t *)a, right = *(const int64_t *)b;
    return (left < right) - (left > right);
}

uint64_t clocks_most_ms(const struct clocks *clocks, const uint16_t *members, size_t count,
                        struct instant now) {
    int64_t own = bounded(now.wall_us / 1000), most = 0;
    int64_t *times = malloc((count + 1) * sizeof(*times));
    size_t heard = 0;
    if (times == NULL)
        return 0;
    for (size_t i = 0; i < count; i++) {
        uint16_t member = members[i];
        if (member == MEMBER_SELF)
            times[heard++] = own;
        else if (member < clocks->count && clocks->readings[member].ahead_ms != CLOCK_UNHEARD)
            times[heard++] = clocks->readings[member].ahead_ms + mono_ms(now);
    }
    if (heard > count / 2) {
        qsort(times, heard, sizeof(*times), latest_first);
        most = times[count / 2];
    }
    free(times);
    if (most > own)
        most = own;
    return most > 0 ? (uint64_t)most : 0;
}

uint64_t clocks_common_time_ms(const struct clocks *clocks, const uint16_t *members, size_t count,
                               struct instant now) {
    int64_t *times = malloc((count + 1) * sizeof(*times));
    int64_t common = 0;
    size_t heard = 0;
    if (times == NULL)
        return 0;
    for (size_t i = 0; i < count; i++) {
        const struct clock_reading *reading = with_time(clocks, members[i]);
        const int64_t age = reading != NULL ? age_ms(reading, now) : FRESH_MS;
        if (age < FRESH_MS)
            times[heard++] = reading->time_ms + age - age / CLOCKS_SLOW_SHARE;
    }
    if (heard > count / 2) {
        qsort(times, heard, sizeof(*times), latest_first);
        common = times[count / 2];
    }
    free(times);
    return common > 0 ? (uint64_t)common : 0;
}

int64_t clocks_ahead_ms(const struct clocks *clocks, uint16_t member) {
    return member < clocks->count
               ? higher(clocks->readings[member].best_ms, clocks->readings[member].former_ms)
               : CLOCK_UNHEARD;
}

int64_t clocks_nearest_ms(const struct clocks *clocks, uint16_t member, int64_t expected_ms) {
    const int64_t least_ms = clocks_ahead_ms(clocks, member);
    if (least_ms == CLOCK_UNHEARD)
        return CLOCK_UNHEARD;
    const int64_t most_ms = clocks->readings[member].ahead_ms + clocks->readings[member].delay_ms;
    return higher(least_ms, expected_ms < most_ms ? expected_ms : most_ms);
}

/* The middle of this node's clock and those whose readings come promptly. `times`: room for one
 * more than `count`. */
static int64_t prompt_middle_ms(const struct clocks *clocks, const uint16_t *members, size_t count,
                                int64_t own_ms, int64_t *times) {
    size_t heard = 0;
    times[heard++] = own_ms;
    for (size_t i = 0; i < count; i++) {
        const int64_t ahead_ms = clocks_ahead_ms(clocks, members[i]);
        if (members[i] != MEMBER_SELF && ahead_ms != CLOCK_UNHEARD &&
            clocks->readings[members[i]].delay_ms == 0)
            times[heard++] = ahead_ms;
    }
    qsort(times, heard, sizeof(*times), latest_first);
    return times[heard / 2];
}

/* True if a member goes by the clock that is `ahead_ms` from the monotonic one. */
static bool is_followed(const struct clocks *clocks, const uint16_t *members, size_t count,
                        int64_t ahead_ms) {
    for (size_t i = 0; i < count; i++) {
        const struct clock_reading *reading = with_time(clocks, members[i]);
        if (reading == NULL)
            continue;
        const int64_t off_ms = reading->time_ms - reading->shown_ms;
        if (llabs(clocks_ahead_ms(clocks, members[i]) + off_ms - ahead_ms) < SAME_MS)
            return true;
    }
    return false;
}

int64_t clocks_middle_ms(const struct clocks *clocks, const uint16_t *members, size_t count,
                         struct instant now) {
    int64_t middle = CLOCK_UNHEARD;
    int64_t *times = malloc((count + 1) * sizeof(*times));
    size_t heard = 0, at = count / 2;
    if (times == NULL)
        return CLOCK_UNHEARD;
    const int64_t own_ms = bounded(now.wall_us / 1000) - mono_ms(now);
    const int64_t prompt_ms = prompt_middle_ms(clocks, members, count, own_ms, times);
    for (size_t i = 0; i < count; i++) {
        int64_t ahead_ms =
            members[i] == MEMBER_SELF ? own_ms : clocks_nearest_ms(clocks, members[i], prompt_ms);
        if (ahead_ms != CLOCK_UNHEARD)
            times[heard++] = ahead_ms;
    }
    if (heard > at) {
        qsort(times, heard, sizeof(*times), latest_first);
        for (size_t i = 1; i <= count - heard; i++) /* so many of the unheard may be ahead */
            if (times[count / 2 - i] >= times[at] + SAME_MS &&
                is_followed(clocks, members, count, times[count / 2 - i]))
                at = count / 2 - i;
        while (at > 0 && times[at] + mono_ms(now) < LOST_MS)
            at--;
        if (times[at] + mono_ms(now) < LOST_MS)
            at = count / 2; /* they all have */
        middle = times[at];
    }
    free(times);
    return middle;
}
