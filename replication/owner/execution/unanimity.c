/* See unanimity.h. */
#include "replication/owner/execution/unanimity.h"

#include "replication/owner/execution/comparison.h"
#include "replication/values/counting.h"
#include "replication/values/elements_tree.h"

/* How much later than twice the quickest follower the slowest one may be expected to answer. Beyond
 * the first a write is quicker than waiting. Folding is rare, and worth more. */
#define REPEAT_SLACK_US 2000
#define FOLD_SLACK_US DISTANCE_FAR_US

static bool only_repeats(const struct draft *draft) {
    return draft->place.changed && draft->place.value == NULL && draft->made == NULL &&
           draft->place.expires_ms == draft->was_ms &&
           elements_have_only_repeated_members(&draft->elements);
}

static bool waits_to_fold(const struct draft *draft) {
    if (!draft->place.changed || draft->standing.missing == 0)
        return false;
    return draft->is_counter ? counting_is_crowded(&draft->basis) : draft->elements.is_crowded;
}

static bool have_all_confirmed(const struct batch *batch) {
    for (uint32_t i = 0; i < batch->count; i++)
        if (comparison_count_confirming(batch->owners, batch->term, batch->commands[i]) <
            batch->homes->count)
            return false;
    return true;
}

/* False if they are asked. */
static bool goes_on_without_all(struct batch *batch, uint64_t slack_us) {
    const struct owners *owners = batch->owners;
    const struct term *term = batch->term;
    uint64_t nearest_us = DISTANCE_MOST_US, farthest_us = 0;
    if (term->unreleased != NULL || batch->busy_us != 0 ||
        batch_leader(batch)->running.asks_all_until_us != 0)
        return true;
    for (uint8_t place = 0; place < term->homes.count; place++) {
        const uint16_t member = term->homes.members[place];
        if (place == term->place)
            continue;
        if (!term->followers[place].is_enrolled || !peers_answers(owners->co->peers, member))
            return true;
        nearest_us = least(nearest_us, liveness_distance_us(&owners->liveness, member));
        farthest_us = most(farthest_us, liveness_distance_us(&owners->liveness, member));
    }
    if (farthest_us > 2 * nearest_us + slack_us)
        return true;
    for (uint32_t i = 0; i < batch->count; i++)
        batch->commands[i]->running.asks_all_until_us =
            owners_now_us(owners) + OWNERS_TICK_US + farthest_us;
    return false;
}

bool unanimity_settle(struct batch *batch) {
    bool has_repeats = false, has_others = false, would_fold = false;
    for (const struct draft *draft = batch->drafts; draft != NULL; draft = draft->next) {
        const bool repeats = only_repeats(draft);
        has_repeats |= repeats;
        has_others |= draft->place.changed && !repeats;
        would_fold |= waits_to_fold(draft);
    }
    if (!(has_repeats || would_fold) || batch->term == NULL || batch->spoiled < batch->count)
        return true;
    const bool is_strict = batch->homes->is_strict; /* nothing is written there but by its log */
    if (would_fold && !is_strict && batch->homes->count > 1 &&
        !goes_on_without_all(batch, FOLD_SLACK_US))
        return false;
    if (!is_strict && (batch->owners->core->conf.has_regions || /* a removal may be on its way */
                       !liveness_has_all_members(&batch->owners->liveness)))
        return true;
    if (is_strict || have_all_confirmed(batch)) {
        for (struct draft *draft = batch->drafts; draft != NULL; draft = draft->next)
            draft->place.changed &= !only_repeats(draft);
        return true;
    }
    return !has_repeats || has_others || goes_on_without_all(batch, REPEAT_SLACK_US);
}
