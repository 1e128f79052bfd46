/* Adoptions and renewals. See chores.h, and owners.h for the terms. */
#include "replication/owner/execution/chores.h"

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
    const uint8_t verdict = (uint8_t)adoption_judge(&draft->basis, &args, remembers);
    if (object_is_delta(&args.object))
        co->core->keeps_gaps_until_us = co->core->now.mono_us + ADOPTION_US;
    draft->adopts = verdict == ADOPTION_TAKEN;
    if (draft->adopts)
        draft->adopted = args.object;
    else
        object_free(&args.object);
    return buf_append(&command->result.bytes, &verdict, 1);
}

/* If all fields have expired, the hash counts as an expired key, whose bytes are freed a minute
 * later (reap/husks.h). Under a memory limit it is deleted at once. */
static void remove_expired_fields(const struct core *core, struct key_draft *draft,
                                  uint64_t now_ms) {
    if (elements_count(&draft->elements) > 0) {
        draft->is_purged = true;
    } else if (!draft_exists(draft) && core->limit.cluster_state != 0 && draft_may_purge(draft) &&
               collection_freed_until_ms(draft->basis.collection) == 0) {
        rmw_key_change(&draft->state, &(struct rmw_update){.change = RMW_DELETE}, now_ms);
    }
}

/* SCAN and DBSIZE go by the row of such a document, and take it for a key. */
static bool is_document_without_root(const struct key_draft *draft, uint64_t now_ms) {
    const struct collection *stored = draft->basis.collection;
    return stored != NULL && stored->may_lack_root && stored->summary.kinds == 1U << KIND_JSON &&
           draft->basis.count == 0 && !collection_has_expired_part(stored, now_ms) &&
           !draft_lacks_nodes(draft) && !draft_exists(draft);
}

/* A renewal is computed as an EXPIRE from the earliest time of an element to that of the key. */
enum rd_err chores_renew(const struct coordinator *co, struct key_draft *draft, bool is_owner) {
    const uint64_t now_ms = co->core->now.wall_us / 1000;
    struct rmw_key *state = &draft->state;
    if (is_document_without_root(draft, now_ms)) {
        rmw_key_change(state, &(struct rmw_update){.change = RMW_DELETE}, now_ms);
        return RD_OK;
    }
    if (expiry_passed(object_first_field_expiry_ms(&draft->basis), now_ms)) {
        if (!is_owner) /* an unreachable replica may have extended their TTLs */
            return RD_ENOQUORUM;
        remove_expired_fields(co->core, draft, now_ms);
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
