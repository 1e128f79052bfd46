/* The verdict on a slow part, with hysteresis. See outlier.h. */
#include "replication/cluster/peers/outlier.h"

#include "base/bounds.h"

#define SLOW_SCORE 24
#define BAD_ROUND_SCORE 2
#define RECOVERY_ROUNDS 40U
#define SETBACK_ROUNDS 8 /* that one bad round adds to a recovery */
#define MOST_RELAPSES 5
#define RELAPSE_US UINT64_C(600000000)

static bool count_while_slow(struct outlier *outlier, bool is_bad, uint64_t now_us) {
    if (is_bad) {
        outlier->score =
            (uint32_t)least(outlier->score + SETBACK_ROUNDS, RECOVERY_ROUNDS << outlier->relapses);
        return false;
    }
    if (--outlier->score > 0) {
        return false;
    }
    outlier->is_slow = false;
    outlier->recovered_us = now_us;
    return true;
}

bool outlier_count(struct outlier *outlier, struct outlier_round round, uint64_t now_us) {
    const uint64_t limit_us = most(round.floor_us, OUTLIER_FACTOR * round.peers_us);
    if (outlier->is_slow) {
        return count_while_slow(outlier, round.own_us >= limit_us / 2, now_us);
    }
    if (round.own_us < limit_us) {
        outlier->score -= outlier->score > 0;
        return false;
    }
    outlier->score += BAD_ROUND_SCORE;
    if (outlier->score < SLOW_SCORE) {
        return false;
    }
    const bool is_relapse =
        outlier->recovered_us != 0 && now_us - outlier->recovered_us < RELAPSE_US;
    outlier->relapses = is_relapse ? (uint32_t)least(outlier->relapses + 1, MOST_RELAPSES) : 0;
    outlier->score = RECOVERY_ROUNDS << outlier->relapses;
    outlier->is_slow = true;
    return true;
}
