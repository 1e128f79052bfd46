/* sim/faults: the episodes in which an operator puts snapshots of disks back, or starts a copy of
 * one on the spare machine.
 *
 * The operator slips only where doc/operate/backup.md promises that it is noticed. So other faults
 * are held off until that moment, and come again while the nodes deal with it. */
#include "sim/workload/faults_internal.h"
#include "sim/world/parts/mem.h"

#define MS UINT64_C(1000)
#define LOOK_US (20 * MS)
#define MARKED_US (3500 * MS)  /* until a write's mark is on the disks of the peers */
#define REFUSED_US (2000 * MS) /* until a clone has stored that it is one */

/* As redynamo-tools status would say of this member. */
static bool is_well(const struct faults *faults, uint32_t machine) {
    struct node_health health;
    struct node_stats stats;
    if (world_troubled_us(faults->world, machine) == UINT64_MAX) {
        return false;
    }
    const struct node *node = world_node(faults->world, machine);
    node_health(node, world_instant(faults->world, machine), &health);
    node_stats(node, &stats);
    return health.readiness.err == RD_OK && health.strict_failing.count == 0 &&
           !health.has_pending_marks && stats.hints_pending == 0 &&
           stats.members_up == world_nodes(faults->world);
}

/* Holds other faults off. False, and the step comes again, until the last one has ended and all is
 * well. */
static bool await_peace(struct faults *faults, struct episode *episode) {
    bool is_peace = world_now_us(faults->world) > faults->lasting_until_us;
    for (uint32_t i = 0; is_peace && i < world_nodes(faults->world); i++) {
        is_peace = is_well(faults, i);
    }
    faults->is_held_off = true;
    episode->repeats = !is_peace || !faults_is_whole(faults);
    return !episode->repeats;
}

/* ---- snapshots that are put back ------------------------------------------------------------- */

/* Mostly of all machines. */
static uint64_t take_snapshots(struct faults *faults, struct episode *episode) {
    if (prng_chance(&faults->prng, 1, 4)) {
        episode->members = UINT32_C(1) << faults_draw_node(faults);
    }
    for (uint32_t i = 0; i < world_nodes(faults->world); i++) {
        if ((episode->members >> i & 1) != 0) {
            faults_back_up(faults, i);
        }
    }
    return faults_around(faults, 1000 * MS);
}

static uint64_t let_marks_spread(struct faults *faults, struct episode *episode) {
    return await_peace(faults, episode) ? MARKED_US : LOOK_US;
}

/* One machine after the other, each as soon as all is well again. */
static uint64_t put_snapshot_back(struct faults *faults, struct episode *episode) {
    if (!await_peace(faults, episode)) {
        return LOOK_US;
    }
    uint32_t machine = faults_draw_node(faults);
    while ((episode->members >> machine & 1) == 0) {
        machine = (machine + 1) % world_nodes(faults->world);
    }
    faults_roll_back(faults, machine);
    episode->members &= ~(UINT32_C(1) << machine);
    episode->repeats = episode->members != 0;
    faults->is_held_off = false;
    return prng_chance(&faults->prng, 1, 2) ? LOOK_US : faults_around(faults, 1000 * MS);
}

/* ---- clones ---------------------------------------------------------------------------------- */

/* The last clone ends here. */
static uint64_t copy_disk(struct faults *faults, struct episode *episode) {
    struct world *world = faults->world;
    struct store_mem_image *image = NULL;
    episode->node = faults_draw_node(faults);
    world_crash(world, world_spare(world), CRASH_PROCESS);
    mem_must(store_mem_snapshot(world_disk(world, episode->node)->store, &image));
    mem_must(store_mem_restore(world_disk(world, world_spare(world))->store, image));
    store_mem_image_free(&image);
    *world_node_conf(world, world_spare(world)) = *world_node_conf(world, episode->node);
    return faults_around(faults, 500 * MS);
}

static uint64_t start_clone(struct faults *faults, struct episode *episode) {
    if (!await_peace(faults, episode)) {
        return LOOK_US;
    }
    mem_must(world_start(faults->world, world_spare(faults->world)));
    return REFUSED_US;
}

/* The clone may restart meanwhile. It runs on beside the episodes that follow. */
static uint64_t restart_original(struct faults *faults, struct episode *episode) {
    struct world *world = faults->world;
    faults->is_held_off = false;
    world_crash(world, episode->node, CRASH_PROCESS);
    faults_last(faults, &(struct lasting){.kind = FAULT_KILL, .node = episode->node}, 1500 * MS);
    if (prng_chance(&faults->prng, 1, 2)) {
        world_crash(world, world_spare(world), CRASH_POWER_WORST);
        mem_must(world_start(world, world_spare(world)));
    }
    return faults_around(faults, 1500 * MS);
}

episode_step_fn *const *faults_slip_steps(enum episode_kind kind) {
    static episode_step_fn *const rollback[] = {take_snapshots, let_marks_spread, put_snapshot_back,
                                                NULL};
    static episode_step_fn *const clone[] = {copy_disk, start_clone, restart_original, NULL};
    return kind == EPISODE_ROLLBACK ? rollback : clone;
}
