/* Promise 1: an acknowledged write is lost only when a later write causally replaces it.
 *
 * A write that a later one has superseded answers for the time until then: check_kept.c has seen it
 * in W stores, and check_quorum.c in the reads. From then on the later one answers for it. That the
 * values which a deletion has removed stay away is checked in check_siblings.c. */
#include "sim/checks/judge.h"
#include "sim/workload/workload.h"
#include "sim/world/outages.h"

/* Why no copy of the write need be left at `until_us`. */
static enum excuse may_be_destroyed(const struct judge *judge, const struct judged_write *write,
                                    uint64_t until_us) {
    const struct op *op = write->op;
    const uint32_t key = workload_key_number(op->key);
    const uint64_t holders = plan_region_holders(judge->plan, op->region);
    const uint32_t lost = losses_count(judge->losses, holders, key, op->asked_us, until_us);
    if (lost >= write->w) {
        return EXCUSE_COPIES_DESTROYED;
    }
    const bool too_few =
        lost + outages_count(op) >= write->w &&
        losses_count_with(judge->losses, holders, key, op->asked_us, op->outages) >= write->w;
    return op->discounted || too_few ? EXCUSE_POWER_FAILED : EXCUSE_NONE;
}

static enum excuse excuse_of(const struct judge *judge, const struct judged_write *write,
                             const struct op *last) {
    const enum excuse destroyed = may_be_destroyed(judge, write, write->superseded_us);
    if (write->op->value == NULL) {
        return excuse_or(destroyed, write->may_miss);
    }
    return excuse_or(destroyed, write->superseded_us == JUDGE_NEVER
                                    ? judge_may_be_erased(write, last)
                                    : EXCUSE_NONE);
}

void check_acknowledged(struct judge *judge, const struct judged_key *key, const struct op *last) {
    for (size_t i = 0; i < key->write_count; i++) {
        const struct judged_write *write = &key->writes[i];
        const struct op *op = write->op;
        if (!judge_acknowledged(op) && !op->discounted) {
            continue;
        }
        if (facts_must_hold(&judge->facts, FACT_STRING, excuse_of(judge, write, last)) &&
            may_be_destroyed(judge, write, JUDGE_NEVER) == EXCUSE_NONE &&
            !judge_accounts_for(write, last)) {
            judge_violated(
                judge,
                "lost: %.*s of request %llu, acknowledged by %u replicas at %llu us, is in no "
                "replica at the end, nor is anything that can have replaced it",
                (int)op->key->len, (const char *)op->key->bytes, (unsigned long long)op->tag,
                write->w, (unsigned long long)op->answered_us);
        }
    }
}
