/* Followers that are behind on a large key. See catch_up.h, and owners.h for the terms. */
#include "replication/owner/waiting/catch_up.h"

#include "replication/core/background.h"
#include "replication/values/object_elements.h"

#define LONGEST_PAUSE_SHARE 8 /* of request-timeout, between two readings */

void catch_up_on_read(const struct owners *owners, struct key_reading *reading) {
    struct catch_up *state = &reading->catch_up;
    const struct read_report *report = &reading->report;
    state->current |= report->ranks & ~report->behind;
    state->read_us = owners_now_us(owners);
    if (state->digest != report->behind_digest)
        state->moved_us = owners_now_us(owners);
    state->digest = report->behind_digest;
}

static uint32_t enrolled_ranks(const struct term *term) {
    uint32_t ranks = 0;
    for (uint8_t rank = 0; rank < term->homes.count; rank++)
        ranks |= (uint32_t)term->followers[rank].is_enrolled << rank;
    return ranks;
}

/* Small keys are not waited for: pulling one is quicker than parking the command. */
static bool is_large(const struct owners *owners, const struct working_key *key) {
    const uint64_t nodes = owners->core->conf.long_work_nodes;
    return nodes != 0 &&
           object_node_bytes(replica_held(key->row)) >= nodes * BACKGROUND_BYTES_PER_NODE;
}

/* A follower that was once up to date gets all later changes as entries, while it is enrolled. So
 * it still counts if a read that races with those entries finds it behind. */
bool catch_up_is_needed(const struct owners *owners, const struct term *term,
                        const struct working_key *key) {
    struct catch_up *state = &key->reading->catch_up;
    const uint64_t now_us = owners_now_us(owners);
    state->current &= enrolled_ranks(term);
    if (!is_large(owners, key) || __builtin_popcount(state->current) + 1 >= term->homes.majority)
        state->since_us = 0;
    else if (state->since_us == 0)
        state->since_us = state->moved_us = now_us;
    state->is_awaited =
        state->since_us != 0 && now_us - state->moved_us < owners_timeout_us(owners);
    return state->is_awaited;
}

/* The pauses double, since most followers lack only a few leaves. */
bool catch_up_wants_reading(const struct owners *owners, const struct working_key *key) {
    const struct catch_up *state = &key->reading->catch_up;
    const uint64_t waited_us = state->read_us - least(state->since_us, state->read_us);
    return owners_now_us(owners) - state->read_us >
           least(waited_us, owners_timeout_us(owners) / LONGEST_PAUSE_SHARE);
}
