/* Promise 2: with R+W>N a read that starts after a write was acknowledged sees it or something
 * newer. */
#include "sim/checks/judge.h"

/* Why the read need not show one of the latest writes that were acknowledged before it. */
static enum excuse excuse_of(const struct judge *judge, const struct judged_key *key,
                             const struct op *read) {
    const struct reading reading = judge_reading(judge, read);
    enum excuse excuse = judge_may_uncover(judge, key, read);
    for (size_t i = 0; i < key->write_count && excuse == EXCUSE_NONE; i++) {
        const struct judged_write *write = &key->writes[i];
        const struct op *op = write->op;
        if ((judge_acknowledged(op) || op->discounted) && op->answered_us < read->asked_us &&
            write->superseded_us >= read->asked_us) {
            excuse =
                excuse_or(judge_may_miss(judge, write, reading), judge_may_be_erased(write, read));
        }
    }
    return excuse;
}

static void check_read(struct judge *judge, const struct judged_key *key, const struct op *read) {
    const struct reading reading = judge_reading(judge, read);
    /* An excuse is for one write. The read must still show all others. */
    facts_must_hold(&judge->facts, FACT_READ, excuse_of(judge, key, read));
    /* Where the replica counts change, more than the plan's R may have answered. */
    const bool has_asked_more =
        judge->plan->resizes && read->stand_ins < read->node_r && read->stand_ins < read->homes;
    /* A region that gets its first replica meanwhile has fewer than the read has asked. */
    const bool by_fallbacks_alone =
        reading.r == 0 && !has_asked_more && reading.region != WORLD_ANY_REGION;
    if (by_fallbacks_alone && read->outages == 0 && object_is_empty(&read->object)) {
        judge_violated(judge, "stale: request %llu was told by fallbacks alone that %.*s is absent",
                       (unsigned long long)read->tag, (int)key->key->len,
                       (const char *)key->key->bytes);
        return;
    }
    for (size_t i = 0; i < key->write_count && key->writes[i].op->asked_us < read->asked_us; i++) {
        const struct judged_write *write = &key->writes[i];
        if (!judge_accounts_for(write, read) &&
            judge_may_miss(judge, write, reading) == EXCUSE_NONE) {
            judge_violated(
                judge,
                "stale: request %llu read %u replicas of %.*s from %llu us on and saw neither "
                "request %llu nor anything that can have replaced it",
                (unsigned long long)read->tag, reading.r, (int)key->key->len,
                (const char *)key->key->bytes, (unsigned long long)read->asked_us,
                (unsigned long long)write->op->tag);
            return;
        }
    }
}

void check_quorum(struct judge *judge, const struct judged_key *key) {
    for (size_t i = 0; i < key->read_count; i++) {
        check_read(judge, key, key->reads[i]);
    }
}
