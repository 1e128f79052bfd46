/* sim/ending: see ending.h. */
#include "sim/ending.h"

#include "sim/checks/check_kept.h"
#include "sim/checks/check_left.h"
#include "sim/checks/judge.h"
#include "sim/workload/workload.h"
#include "sim/world/parts/mem.h"
#include "sim/world/stored.h"

#define SECOND_US UINT64_C(1000000)
#define QUIET_US (3 * SECOND_US) /* by then all frames that were under way have arrived */

/* A key of which only damaged copies are left: nobody says that it is absent, and a write heals
 * it. */
static void mend(struct run *run, const struct left *left, const struct blob *key, uint32_t k) {
    struct op request = {
        .kind = CLIENT_READ, .key = (struct blob *)key, .r = run->plan.world.node.n};
    if (plan_has_regions(&run->plan)) { /* a read asks its own region only */
        request.node = left->damaged_at;
    }
    run->unreadable++;
    check_left(left, run_ask(run, &request), &run->violation);
    if (run_fine(run) && !run_write_beside(run, k)) {
        run_violated(run, "not alive: a key whose copies are damaged cannot be written");
    }
}

/* Reads all replicas of each key. That shows what they hold, and repairs them. */
static void read_and_repair(struct run *run) {
    bool lww = run->plan.world.node.conflict_resolution == CONFLICT_LAST_WRITE_WINS;
    world_elapse(run->world, QUIET_US);
    for (uint32_t k = 0; k < run->plan.keys && run_fine(run); k++) {
        struct blob *key = workload_key(k);
        struct left left = left_look(run->world, key, lww);
        if (left_is_unreadable(&left)) {
            mend(run, &left, key, k);
        } else {
            const struct op *read = run_read_all(run, key, k % world_nodes(run->world));
            if (read != NULL) {
                check_left(&left, read, &run->violation);
            }
        }
        object_free(&left.merged);
        blob_unref(key);
    }
    world_elapse(run->world, 2 * SECOND_US);
}

/* A damaged row is found by a read in its own region, and may have to be repaired from another. */
static void repair_across_regions(struct run *run) {
    for (uint32_t k = 0; k < run->plan.keys; k++) {
        struct op request = {
            .kind = CLIENT_READ, .key = workload_key(k), .r = run->plan.world.node.n};
        for (uint32_t region = 0; region < plan_region_count(&run->plan); region++) {
            request.node = plan_region_machine(&run->plan, region, k);
            (void)run_ask(run, &request);
        }
        blob_unref(request.key);
    }
    check_antientropy(run->world, &run->plan, &run->violation);
}

void ending_repair(struct run *run) {
    check_reaper_stops(run->world, &run->violation);
    if (run->plan.world.node.anti_entropy && run_fine(run)) {
        check_antientropy(run->world, &run->plan, &run->violation);
    }
    if (plan_has_regions(&run->plan) && faults_losses(run->faults)->count > 0 && run_fine(run)) {
        repair_across_regions(run);
    }
    run->equal_us = plan_has_regions(&run->plan) ? world_now_us(run->world) : 0;
    read_and_repair(run); /* finds damaged rows that the scrub has not come to */
}

/* Of plain strings, at all replicas: grows by one for each value that is replaced by an expired
 * stub, and for each entry that the reaper prunes from a vector. */
static int64_t count_freed(const struct run *run) {
    int64_t freed = 0;
    for (uint32_t k = 0; k < run->plan.keys; k++) {
        struct stored_copy copies[JUDGE_MAX_N];
        struct blob *key = workload_key(k);
        const size_t count = stored_copies(run->world, key, copies, JUDGE_MAX_N);
        for (size_t i = 0; i < count; i++) {
            for (uint32_t s = 0; s < copies[i].object.count; s++) {
                freed += copies[i].object.siblings[s].value == NULL;
            }
            freed -= copies[i].object.version.count;
            object_free(&copies[i].object);
        }
        blob_unref(key);
    }
    return freed;
}

/* The second reading finds nothing to repair. Only an expiry makes a node store a row, or the
 * reaper, which prunes a very crowded vector whatever the grace is (SHRINK_CROWD). */
static void read_again(struct run *run) {
    const uint64_t rows = run->rows;
    const int64_t freed = count_freed(run);
    read_and_repair(run);
    if ((int64_t)(run->rows - rows) > count_freed(run) - freed) {
        run_violated(run, "restless: a second reading of everything still stores rows");
    }
}

/* Moves what the judge has found so far to `first`, unless that has a verdict already. */
static void take_verdict(struct judge *judge, struct buf *first) {
    if (buf_len(&judge->violation) > 0 && buf_len(first) == 0) {
        mem_append(first, buf_data(&judge->violation), buf_len(&judge->violation));
    }
    buf_reset(&judge->violation, 0);
}

static void judge_history(struct run *run) {
    const struct history *history = world_history(run->world);
    struct judge judge;
    struct node_stats nodes;
    judge_init(&judge, &(struct judge_input){.plan = &run->plan,
                                             .nodes = world_nodes(run->world),
                                             .history = history,
                                             .losses = faults_losses(run->faults),
                                             .drops = kept_drops(run->kept),
                                             .equal_us = run->equal_us});
    world_stats(run->world, &nodes);
    judge.renames = nodes.fresh_incarnations;
    for (uint32_t k = 0; k < judge.key_count; k++) {
        const struct judged_key *key = &judge.keys[k];
        const struct op *last = key->reads[key->read_count - 1]; /* that of read_again */
        check_identical(&judge, run->world, key);
        check_siblings(&judge, key, last);
        check_acknowledged(&judge, key, last);
        check_quorum(&judge, key);
    }
    check_scans(&judge, history);
    take_verdict(&judge, &run->violation);
    check_accepted(&judge, history);
    check_local(&judge, history);
    take_verdict(&judge, &run->service.failure);
    facts_add(&run->facts, &judge.facts);
    judge_free(&judge);
}

static void check_no_false_rollback(struct run *run) {
    struct node_stats stats;
    world_stats(run->world, &stats);
    const uint64_t *counts = faults_counts(run->faults);
    if (stats.rollbacks > 0 && counts[FAULT_RESTORE] + counts[FAULT_RESTORE_ALL] == 0 &&
        faults_episodes(run->faults, EPISODE_ROLLBACK) == 0) {
        run_violated(run, "false alarm: a node was found behind, and no disk was put back");
    }
}

void ending_judge(struct run *run) {
    check_no_false_rollback(run);
    check_husks(run->world, &run->plan, &run->violation);
    check_reaped(run->world, &run->plan, &run->violation);
    read_again(run);
    check_counts(run->world, &run->violation);
    if (kept_hints(run->world) > 0) {
        run_violated(run, "left: all has healed, and hints are still kept");
    }
    if (run_fine(run)) {
        judge_history(run);
    }
}
