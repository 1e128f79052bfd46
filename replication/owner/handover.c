/* The owner's part in a planned move of the master. See handover.h, and owners.h for the terms. */
#include "replication/owner/handover.h"

#include <string.h>

#include "replication/owner/log/takeover.h"
#include "replication/owner/log/term.h"
#include "replication/owner/owners_private.h"

static struct homes find_homes(const struct owners *owners, uint32_t database) {
    const struct core *core = owners->core;
    struct homes homes;
    homes_find(&owners->liveness,
               database_set_has(&core->strictness.strict, database)
                   ? partition_of_database(&core->conf, database)
                   : slot_partition(strictness_slot(database), core->conf.partitions),
               &homes);
    return homes;
}

size_t handover_find_homes(const struct owners *owners, uint32_t database,
                           uint16_t out[PREFLIST_MAX_N]) {
    const struct homes homes = find_homes(owners, database);
    memcpy(out, homes.members, homes.count * sizeof *out);
    return homes.count;
}

/* True if senders look for the owner here first. */
static bool is_preferred(const struct liveness *liveness, const struct homes *homes) {
    for (uint8_t rank = 0; rank < homes->count; rank++) {
        const uint16_t member = homes->members[rank];
        if (liveness_counts(liveness, homes, member) && !liveness_is_slow(liveness, member)) {
            return member == MEMBER_SELF;
        }
    }
    return false;
}

static bool has_leader(const struct owners *owners, const struct following *following) {
    return following->leader != MEMBER_NONE && !following->has_ended &&
           following->leader_process == liveness_process(&owners->liveness, following->leader) &&
           !liveness_is_lost(&owners->liveness, following->leader);
}

/* The database's partition if this node serves it as the owner, else NULL. */
static struct partition *review(struct owners *owners, const struct homes *homes) {
    if (owners->co->birth->state != BIRTH_BORN || homes_rank(homes, MEMBER_SELF) == homes->count) {
        return NULL;
    }
    struct partition *partition = partition_open(owners, homes->number);
    if (partition == NULL || partition_is_closing(owners, partition)) {
        return NULL;
    }
    if (partition->term != NULL) {
        owners_tick_partition(owners, partition);
    } else if (!has_leader(owners, &partition->following) &&
               is_preferred(&owners->liveness, homes)) {
        takeover_begin(owners, partition);
    }
    const struct term *term = partition->term;
    return term != NULL && !term->is_draining && partition->log.commit != 0 ? partition : NULL;
}

bool handover_is_ready(struct owners *owners, uint32_t database, uint16_t successor) {
    const struct homes homes = find_homes(owners, database);
    struct partition *partition = review(owners, &homes);
    return partition != NULL &&
           (successor == MEMBER_SELF || term_check_follower(owners, partition, successor));
}

bool handover_is_complete(struct owners *owners, uint32_t database) {
    const struct homes homes = find_homes(owners, database);
    return review(owners, &homes) != NULL && is_preferred(&owners->liveness, &homes);
}
