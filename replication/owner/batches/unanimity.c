/* See unanimity.h, and owners.h for the terms. */
#include "replication/owner/batches/unanimity.h"

#include "replication/values/counting.h"
#include "replication/values/elements_tree.h"

/* How much later than twice the quickest follower the slowest one may be expected to answer. */
#define FOLD_SLACK_US DISTANCE_FAR_US

/* True if the commands have only added members that the set had already. */
static bool only_repeats(const struct key_draft *draft) {
    return draft->state.changed && draft->state.value == NULL && draft->made == NULL &&
           draft->state.expires_ms == draft->was_ms &&
           elements_have_only_repeated_members(&draft->elements);
}

static bool waits_to_fold(const struct key_draft *draft) {
    if (!draft->state.changed || draft->standing.missing == 0)
        return false;
    return draft->is_counter ? counting_is_crowded(&draft->basis) : draft->elements.is_crowded;
}

/* The wrong rule that the simulator must catch (core/planted.h): all members have been healthy for
 * seconds, and the home replicas are equal. */
static bool seems_to_know_all_removals(const struct command_batch *batch) {
    const struct owners *owners = batch->owners;
    for (uint16_t member = MEMBER_SELF + 1; member < owners->co->members->count; member++)
        if (!peers_healthy(owners->co->peers, member) ||
            peers_is_just_back(owners->co->peers, member))
            return false;
    for (const struct key_draft *draft = batch->drafts; draft != NULL; draft = draft->next)
        if (draft->standing.missing != 0)
            return false;
    return !owners->core->conf.has_regions;
}

static bool knows_all_removals(const struct command_batch *batch) {
    if (RD_PLANTED(batch->owners->core, REPEATED_ADD_TRUSTS_A_TIMER))
        return seems_to_know_all_removals(batch);
    return batch->homes->is_strict || batch->owners->co->members->count == 1;
}

/* True if waiting for all followers would take too long, or has been tried. Otherwise marks the
 * commands to wait for them. */
static bool goes_on_without_all(struct command_batch *batch) {
    const struct owners *owners = batch->owners;
    const struct term *term = batch->term;
    uint64_t nearest_us = DISTANCE_MOST_US, farthest_us = 0;
    if (term->unreleased != NULL || batch->busy_us != 0 ||
        batch_leader(batch)->running.asks_all_until_us != 0)
        return true;
    for (uint8_t rank = 0; rank < term->homes.count; rank++) {
        const uint16_t member = term->homes.members[rank];
        if (rank == term->rank)
            continue;
        if (!term->followers[rank].is_enrolled || !peers_answers(owners->co->peers, member))
            return true;
        nearest_us = least(nearest_us, liveness_distance_us(&owners->liveness, member));
        farthest_us = most(farthest_us, liveness_distance_us(&owners->liveness, member));
    }
    if (farthest_us > 2 * nearest_us + FOLD_SLACK_US)
        return true;
    for (uint32_t i = 0; i < batch->count; i++)
        batch->commands[i]->running.asks_all_until_us =
            owners_now_us(owners) + OWNERS_TICK_US + farthest_us;
    return false;
}

bool unanimity_settle(struct command_batch *batch) {
    bool would_fold = false;
    if (batch->term == NULL || batch->spoiled < batch->count)
        return true;
    for (const struct key_draft *draft = batch->drafts; draft != NULL; draft = draft->next)
        would_fold |= waits_to_fold(draft);
    if (would_fold && !batch->homes->is_strict && batch->homes->count > 1 &&
        !goes_on_without_all(batch))
        return false;
    if (knows_all_removals(batch))
        for (struct key_draft *draft = batch->drafts; draft != NULL; draft = draft->next)
            draft->state.changed &= !only_repeats(draft);
    return true;
}
