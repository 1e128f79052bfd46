/* Adoptions and renewals. See chores.h, and owners.h for the terms. */
#include "replication/owner/batches/chores.h"

#include "replication/values/adoption.h"
#include "replication/values/hll.h"
#include "replication/values/lifetime.h"
#include "replication/values/object_elements.h"

/* A large collection is adopted in pieces. For this long, missing pieces are not taken for lost. */
#define ADOPTION_US (UINT64_C(600) * 1000 * 1000)

enum rd_err chores_adopt(const struct coordinator *co, struct owner_command *command,
                         struct key_draft *draft) {
    struct adoption_args args;
    if (draft->standing.missing != 0) /* the others may know of a deletion */
        return RD_ENOQUORUM;
    const enum rd_err err =
        adoption_unpack((struct resp_slice){command->payload->bytes, command->payload->len}, &args);
    if (err != RD_OK)
        return err;
    const bool remembers = certificate_awaits(&co->birth->certificate, &args.from);
    const bool has_value = object_is_delta(&args.object) ||
                           object_winner(&args.object, co->core->now.wall_us / 1000) != NULL;
    const uint8_t verdict =
        (uint8_t)(truncations_touch(&co->core->truncations, command_key_name(command), &args.object)
                      ? (has_value ? ADOPTION_FLUSHED : ADOPTION_LATER)
                      : adoption_judge(&draft->basis, &args, remembers));
    if (object_is_delta(&args.object))
        co->core->keeps_gaps_until_us = co->core->now.mono_us + ADOPTION_US;
    draft->adopts = verdict == ADOPTION_TAKEN;
    if (draft->adopts)
        draft->adopted = args.object;
    else
        object_free(&args.object);
    return buf_append(&command->result.bytes, &verdict, 1);
}

/* True if expired fields may go without word from the other replicas. `husks_ms` is ahead only
 * while the time is about to go back (node_time.h). */
static bool removes_at_once(const struct core *core, const struct key_draft *draft) {
    return draft->setting.is_strict ||
           memory_limit_is_near(&core->limit,
                                memory_limit_of_key(&core->limit, draft->state.key)) ||
           core->husks_ms > core->now.wall_us / 1000;
}

/* True if the home replicas that have not answered are too few to have acknowledged a write. Those
 * that are out of reach may have had the help of fallback replicas. */
static bool has_heard_own_region(const struct coordinator *co, uint32_t missing) {
    uint32_t unreachable = 0;
    bool is_home_unreachable = false;
    for (uint16_t member = MEMBER_SELF + 1; missing != 0 && member < co->members->count; member++) {
        if (placement_is_far(co->placement, member) || peers_healthy(co->peers, member))
            continue;
        unreachable++;
        is_home_unreachable |= (missing >> member % 32 & 1) != 0;
    }
    return (uint32_t)__builtin_popcount(missing) < co->core->conf.w &&
           (!is_home_unreachable || unreachable < co->core->conf.w);
}

uint64_t chores_heard_ms(struct owners *owners, const struct key_draft *draft) {
    const uint64_t now_ms = owners->core->now.wall_us / 1000;
    if (removes_at_once(owners->core, draft))
        return UINT64_MAX;
    if (!expiry_passed(object_first_field_expiry_ms(&draft->basis), now_ms) ||
        !has_heard_own_region(owners->co, draft->standing.missing))
        return 0;
    return surveys_heard_ms(&owners->surveys, draft->key, &draft->basis);
}

void chores_ask_regions(struct owners *owners, const struct key_draft *draft) {
    if (draft_has_unheard_fields(draft) &&
        !expiry_passed(object_first_field_expiry_ms(&draft->basis), draft->standing.heard_ms))
        surveys_begin(&owners->surveys, draft->key->name, SURVEY_TO_HEAR);
}

/* If all fields have expired, the hash counts as an expired key, whose bytes are freed a minute
 * later (reap/husks.h). Under a memory limit it is deleted instead. Error: RD_ENOQUORUM. */
static enum rd_err remove_expired_fields(struct owners *owners, struct key_draft *draft,
                                         uint64_t now_ms) {
    const struct collection *hash = draft->basis.collection;
    const struct memory_limit *limit = &owners->core->limit;
    const bool is_empty = elements_count(&draft->elements) == 0;
    if (is_empty && (draft_exists(draft) || !memory_limit_tracks(limit, draft->state.key) ||
                     !draft_may_purge(draft) || collection_freed_until_ms(hash) != 0))
        return RD_OK;
    const uint64_t deadline_ms = is_empty ? hash->expiry.last_ms : hash->summary.own.first_ms;
    if (draft->standing.missing != 0 && memory_limit_of_key(limit, draft->state.key)->bytes == 0 &&
        !removes_at_once(owners->core, draft))
        return RD_ENOQUORUM;
    if (!expiry_passed(deadline_ms, draft->standing.heard_ms)) {
        surveys_begin(&owners->surveys, draft->key->name, SURVEY_TO_HEAR);
        return RD_ENOQUORUM;
    }
    if (is_empty)
        rmw_key_change(&draft->state, &(struct rmw_update){.change = RMW_DELETE}, now_ms);
    else
        draft->is_purged = true;
    return RD_OK;
}

/* SCAN and DBSIZE go by the row of such a document, and take it for a key. */
static bool is_document_without_root(const struct key_draft *draft, uint64_t now_ms) {
    const struct collection *stored = draft->basis.collection;
    return stored != NULL && stored->may_lack_root && stored->summary.kinds == 1U << KIND_JSON &&
           draft->basis.count == 0 && !collection_has_expired_part(stored, now_ms) &&
           !draft_lacks_nodes(draft) && !draft_exists(draft);
}

/* A renewal is computed as an EXPIRE from the earliest time of an element to that of the key. */
enum rd_err chores_renew(struct owners *owners, struct key_draft *draft, bool is_owner) {
    const uint64_t now_ms = owners->core->now.wall_us / 1000;
    struct rmw_key *state = &draft->state;
    if (is_document_without_root(draft, now_ms)) {
        rmw_key_change(state, &(struct rmw_update){.change = RMW_DELETE}, now_ms);
        return RD_OK;
    }
    if (expiry_passed(object_first_field_expiry_ms(&draft->basis), now_ms)) {
        const enum rd_err err =
            is_owner ? remove_expired_fields(owners, draft, now_ms) : RD_ENOQUORUM;
        if (err != RD_OK)
            return err;
    }
    const bool is_union = hll_expires_in_part(&draft->basis, now_ms);
    const uint64_t early_ms = is_union ? 0 : lifetime_early_ms(&draft->basis, now_ms);
    if (!is_union && early_ms == 0)
        return RD_OK;
    if (draft->standing.missing != 0)
        return RD_ENOQUORUM;
    if (is_union) {
        state->changed = state->value != NULL && hll_is(state->value);
        rmw_key_forget(state, state->value);
    } else {
        draft->was_ms = early_ms;
        draft->renews = true;
        state->expires_ms = lifetime_renewed_ms(&draft->basis);
        state->changed = true;
    }
    return RD_OK;
}
