/* See repeated_adds.h. */
#include "replication/owner/execution/repeated_adds.h"

#include "replication/owner/execution/comparison.h"
#include "replication/values/elements_tree.h"

/* To wait for a follower that is further away takes longer than to write. */
#define NEAR_US 2000

static bool only_repeats(const struct draft *draft) {
    return draft->place.changed && draft->place.value == NULL && draft->made == NULL &&
           draft->place.expires_ms == draft->was_ms &&
           elements_have_only_repeated_members(&draft->elements);
}

static bool have_all_confirmed(const struct batch *batch) {
    for (uint32_t i = 0; i < batch->count; i++)
        if (comparison_count_confirming(batch->owners, batch->term, batch->commands[i]) <
            batch->homes->count)
            return false;
    return true;
}

static bool may_ask_all(const struct batch *batch) {
    const struct owners *owners = batch->owners;
    const struct term *term = batch->term;
    if (term->unreleased != NULL || batch->busy_us != 0 ||
        batch_leader(batch)->running.asks_all_until_us != 0)
        return false;
    for (uint8_t place = 0; place < term->homes.count; place++) {
        const uint16_t member = term->homes.members[place];
        if (place != term->place &&
            (!term->followers[place].is_enrolled || !peers_answers(owners->co->peers, member) ||
             liveness_distance_us(&owners->liveness, member) > NEAR_US))
            return false;
    }
    return true;
}

bool repeated_adds_settle(struct batch *batch) {
    bool has_repeats = false, has_others = false;
    for (const struct draft *draft = batch->drafts; draft != NULL; draft = draft->next) {
        const bool repeats = only_repeats(draft);
        has_repeats |= repeats;
        has_others |= draft->place.changed && !repeats;
    }
    if (!has_repeats || batch->term == NULL || batch->spoiled < batch->count)
        return true;
    const bool is_strict = batch->homes->is_strict; /* nothing is written there but by its log */
    if (!is_strict && (batch->owners->core->conf.has_regions || /* a removal may be on its way */
                       !liveness_has_all_members(&batch->owners->liveness)))
        return true;
    if (is_strict || have_all_confirmed(batch)) {
        for (struct draft *draft = batch->drafts; draft != NULL; draft = draft->next)
            draft->place.changed &= !only_repeats(draft);
        return true;
    }
    if (has_others || !may_ask_all(batch))
        return true;
    for (uint32_t i = 0; i < batch->count; i++)
        batch->commands[i]->running.asks_all_until_us =
            owners_now_us(batch->owners) + OWNERS_TICK_US;
    return false;
}
