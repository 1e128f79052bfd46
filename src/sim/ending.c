/* sim/ending: see ending.h. */
#include "sim/ending.h"

#include "sim/check_kept.h"
#include "sim/check_left.h"
#include "sim/judge.h"
#include "sim/mem.h"
#include "sim/workload.h"

#define SECOND_US UINT64_C(1000000)
#define QUIET_US (3 * SECOND_US) /* by then all frames that were under way have arrived */

/* A key of which only damaged copies are left: nobody says that it is absent, and a write heals
 * it. */
static void mend(struct run *run, const struct left *left, const struct blob *key, uint32_t k) {
    struct op request = {
        .kind = CLIENT_READ, .key = (struct blob *)key, .r = run->plan.world.node.n};
    run->unreadable++;
    check_left(left, run_ask(run, &request), &run->violation);
    if (run_fine(run) && !run_write_beside(run, k)) {
        run_violated(run, "not alive: a key whose copies are damaged cannot be written");
    }
}

/* The first reading: it shows what is there, and repairs. */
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

static void check_key(struct run *run, struct judge *judge, const struct judged_key *key,
                      uint32_t k) {
    const struct op *last = run_read_all(run, key->key, k % world_nodes(run->world));
    if (last == NULL) {
        return;
    }
    check_identical(judge, run->world, key);
    check_siblings(judge, key, last);
    if (!run->plan.beyond) {
        check_acknowledged(judge, key, last);
        check_quorum(judge, key);
    }
}

/* A read that meets the reaper's last step leaves the tombstone at one home alone, and the next
 * round needs it at all of them. Without anti-entropy only another read brings it there. */
static void judge_reaped(struct run *run) {
    bool was_fine = run_fine(run);
    check_reaped(run->world, &run->plan, &run->violation);
    if (was_fine && !run_fine(run) && !run->plan.world.node.anti_entropy) {
        buf_truncate(&run->violation, 0);
        read_and_repair(run);
        check_reaped(run->world, &run->plan, &run->violation);
    }
}

void ending_repair(struct run *run) {
    if (run->plan.world.node.anti_entropy && run_fine(run)) {
        check_antientropy(run->world, &run->plan, &run->violation);
    }
    read_and_repair(run); /* finds damaged rows that the scrub has not come to */
}

void ending_judge(struct run *run) {
    struct judge judge;
    struct node_stats nodes;
    judge_init(&judge, &(struct judge_input){.plan = &run->plan,
                                             .nodes = world_nodes(run->world),
                                             .history = world_history(run->world),
                                             .losses = faults_losses(run->faults)});
    world_stats(run->world, &nodes);
    judge.renames = nodes.fresh_incarnations;
    check_husks(run->world, &run->plan, &run->violation);
    judge_reaped(run);
    if (run_fine(run)) {
        read_and_repair(
            run); /* where the reaper and the first reading met, homes may have other vectors */
    }
    if (run_fine(run)) {
        check_counts(run->world, &run->violation);
    }
    uint64_t rows = run->rows;
    for (uint32_t k = 0; k < judge.key_count && run_fine(run); k++) {
        if (judge.keys[k].key != NULL) {
            check_key(run, &judge, &judge.keys[k], k);
        }
    }
    if (!run->plan.beyond && run_fine(run)) {
        check_scans(&judge, world_history(run->world));
        check_accepted(&judge, world_history(run->world));
    }
    world_elapse(run->world, SECOND_US);
    if (kept_hints(run->world) > 0 && run_fine(run)) {
        judge_violated(&judge, "left: all has healed, and hints are still kept");
    }
    for (unsigned i = 0; i < 5 && run->rows != rows; i++) { /* values may expire just then, once */
        rows = run->rows;
        read_and_repair(run);
    }
    if (run->rows != rows) {
        judge_violated(&judge, "restless: a second reading of everything still stores rows");
    }
    if (buf_len(&judge.violation) > 0 && run_fine(run)) {
        mem_append(&run->violation, buf_data(&judge.violation), buf_len(&judge.violation));
    }
    judge_free(&judge);
}
