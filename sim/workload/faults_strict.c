/* sim/faults: keeps what is destroyed within the promise of a strict database, which is that fewer
 * than a majority of its home replicas have lost data at a time. See faults_internal.h. */
#include "sim/workload/faults_internal.h"
#include "sim/world/trees.h"
#include "sim/world/votes.h"

#define TEXT_OF(number) #number
#define VOTE_NAME(database) "vote." TEXT_OF(database)

/* See replication/owner/log/vote.h. */
static const struct store_key vote_row = {.space = STORE_META,
                                          .key = VOTE_NAME(PLAN_STRICT_DATABASE),
                                          .key_len = sizeof VOTE_NAME(PLAN_STRICT_DATABASE) - 1};

static void note_damage(void *arg, enum store_space space, const struct store_row *row) {
    *(bool *)arg |= row->err != RD_OK &&
                    (space == STORE_META || row->slot == database_slot(PLAN_STRICT_DATABASE));
}

/* A replica keeps its vote until it meets a damaged row, so the votes do not tell of these. */
static bool has_damaged_row(struct world *world) {
    bool is_damaged = false;
    for (uint32_t i = 0; i < world_nodes(world); i++) {
        store_mem_each(world_disk(world, i)->store, note_damage, &is_damaged);
    }
    return is_damaged;
}

bool faults_may_destroy(const struct faults *faults) {
    const size_t leavers = faults->leaving != 0;
    return faults->plan->strict_percent == 0 ||
           (world_is_strict(faults->world, PLAN_STRICT_DATABASE) &&
            votes_count_if_all(faults->world, PLAN_STRICT_DATABASE) >= 2 + leavers &&
            !has_damaged_row(faults->world));
}

bool faults_may_replace(const struct faults *faults) {
    const size_t majority = node_conf_majority(&faults->plan->world.node);
    return faults->plan->strict_percent == 0 ||
           (faults_may_destroy(faults) &&
            votes_count_if_all(faults->world, PLAN_STRICT_DATABASE) > majority);
}

bool faults_may_leave(const struct faults *faults, uint32_t staying) {
    return faults->plan->strict_percent == 0 || staying >= 2 || !has_damaged_row(faults->world);
}

bool faults_may_hurt(const struct faults *faults, uint16_t slot, bool erases) {
    return faults->plan->strict_percent == 0 || slot != database_slot(PLAN_STRICT_DATABASE) ||
           (!erases && faults_may_destroy(faults));
}

void faults_erase_vote(struct faults *faults, uint32_t node) {
    (void)store_mem_erase_row(world_disk(faults->world, node)->store, &vote_row);
}

void faults_damage_vote(struct faults *faults, uint32_t node) {
    if (faults->plan->strict_percent > 0 && prng_chance(&faults->prng, 1, 3) &&
        faults_may_destroy(faults)) {
        (void)trees_hurt_row(world_disk(faults->world, node), &vote_row, false);
    }
}
