/* sim/faults: episodes, in which several faults meet, or a region goes.
 * Single faults that are drawn at random hardly ever line up so. Who takes part, and when each
 * step comes, is drawn.
 *
 * One episode follows the other. Between and beside them only processes fail, so that the cuts and
 * the lost disks of an episode stay within the promise. */
#include <string.h>

#include "sim/workload/faults_internal.h"
#include "sim/world/parts/mem.h"
#include "sim/world/votes.h"

#define MS UINT64_C(1000)
#define SEEDS_WAIT_US (10000 * MS) /* a fresh node waits so long for all its seeds */
#define NEXT_US (200 * MS)

static uint64_t between(struct faults *faults, uint64_t least_us, uint64_t most_us) {
    return least_us + prng_below(&faults->prng, most_us - least_us + 1);
}

static uint32_t bit(uint32_t node) {
    return UINT32_C(1) << node;
}

/* One of the machines in `set`, which is not empty. */
static uint32_t draw_from(struct faults *faults, uint32_t set) {
    uint32_t node = faults_draw_node(faults);
    while ((set & bit(node)) == 0)
        node = faults_draw_node(faults);
    return node;
}

/* The only partition from now on is that between `side` and the others. */
static void part(struct faults *faults, uint32_t side) {
    for (uint32_t node = 0; node < world_nodes(faults->world); node++)
        faults_isolate(faults, node, true);
    faults_split(faults, side, UINT32_MAX, false);
}

static uint64_t heal(struct faults *faults, struct episode *episode) {
    (void)episode;
    part(faults, 0);
    return between(faults, 500 * MS, 2000 * MS);
}

/* ---- members change during a partition, and a disk is lost ----------------------------------- */

/* A machine joins, or a home replica leaves. `node` may give its place to `other`. */
static uint64_t change_members(struct faults *faults, struct episode *episode) {
    episode->node = draw_from(faults, episode->homes);
    episode->other = faults_join_next(faults);
    if (episode->other == UINT32_MAX) {
        episode->other = draw_from(faults, episode->members & ~episode->homes);
        faults_tell_to_leave(faults, episode->node);
    }
    episode->waits = 0;
    return MS;
}

/* The two are cut off from the others while the place is on its way, mostly as it closes. */
static uint64_t cut_movers_off(struct faults *faults, struct episode *episode) {
    struct place_move move = {episode->node, episode->other, false};
    const bool moves = votes_find_move(faults->world, PLAN_STRICT_DATABASE, &move);
    episode->repeats = ++episode->waits < 200 && !move.is_closing &&
                       (!moves || prng_chance(&faults->prng, 99, 100));
    if (episode->repeats)
        return 10 * MS;
    episode->node = move.giver;
    episode->other = move.taker;
    part(faults, bit(episode->node) | bit(episode->other));
    return between(faults, 500 * MS, 3000 * MS);
}

static uint64_t lose_giver(struct faults *faults, struct episode *episode) {
    if (prng_chance(&faults->prng, 1, 4))
        return MS;
    faults_lose_disk(faults, episode->node);
    part(faults, bit(episode->other));
    return between(faults, 1000 * MS, 5000 * MS);
}

static uint64_t change_sides(struct faults *faults, struct episode *episode) {
    part(faults,
         bit(episode->other) | bit(draw_from(faults, episode->homes & ~bit(episode->node))));
    return between(faults, 3000 * MS, 8000 * MS);
}

/* ---- the same in a region, while the other one is in reach ----------------------------------- */

/* The first region has four machines, of which the first and the last share a zone. */
#define ZONE_MATES (bit(0) | bit(3))
#define OTHER_ZONES (bit(1) | bit(2))

static uint64_t leave_unheard(struct faults *faults, struct episode *episode) {
    episode->node = draw_from(faults, ZONE_MATES);
    part(faults, OTHER_ZONES);
    faults_tell_to_leave(faults, episode->node);
    return between(faults, 1000 * MS, 6000 * MS);
}

static uint64_t lose_leaver(struct faults *faults, struct episode *episode) {
    faults_lose_disk(faults, episode->node);
    part(faults, OTHER_ZONES | bit(episode->node));
    return between(faults, 4000 * MS, 10000 * MS);
}

static uint64_t halve_region(struct faults *faults, struct episode *episode) {
    part(faults, bit(episode->node) | bit(draw_from(faults, OTHER_ZONES)));
    return between(faults, 3000 * MS, 6000 * MS);
}

/* ---- empty nodes behind a partition ---------------------------------------------------------- */

/* Two of the first five machines, which are seeds of all, run without their disks. */
static uint64_t start_empty_nodes(struct faults *faults, struct episode *episode) {
    const uint32_t seeds = episode->members & (bit(5) - 1);
    episode->node = draw_from(faults, seeds);
    episode->other = draw_from(faults, seeds & ~bit(episode->node));
    part(faults, bit(episode->node) | bit(episode->other));
    faults_unmount(faults, episode->node, false);
    faults_unmount(faults, episode->other, false);
    return between(faults, SEEDS_WAIT_US + 500 * MS, SEEDS_WAIT_US + 3000 * MS);
}

static uint64_t mount_disks(struct faults *faults, struct episode *episode) {
    faults_mend(faults, episode->node);
    faults_mend(faults, episode->other);
    faults_start_if_off(faults, episode->node);
    faults_start_if_off(faults, episode->other);
    return between(faults, MS, 500 * MS);
}

/* ---- a TTL ends while there is no majority --------------------------------------------------- */

static void ask(struct faults *faults, struct episode *episode, const char *command,
                const char *arguments) {
    struct buf words = {0};
    mem_printf(&words, "%s {outage}%u %s", command, episode->number, arguments);
    const struct op request = {.node = draw_from(faults, episode->members),
                               .client = UINT32_MAX,
                               .command = mem_blob(buf_data(&words), buf_len(&words)),
                               .database = PLAN_STRICT_DATABASE};
    episode->op = world_ask(faults->world, &request);
    blob_unref(request.command);
    buf_free(&words);
}

static uint64_t fill_list(struct faults *faults, struct episode *episode) {
    ask(faults, episode, "RPUSH", "a b c d e f g h i");
    return 100 * MS;
}

static uint64_t set_ttl(struct faults *faults, struct episode *episode) {
    ask(faults, episode, "PEXPIRE", "1500");
    return between(faults, 100 * MS, 1000 * MS);
}

static uint64_t take_ttl_away(struct faults *faults, struct episode *episode) {
    ask(faults, episode, "PERSIST", "");
    return 1;
}

/* As the reply arrives the home replicas lose power. They come back, each without the others. */
static uint64_t lose_majority(struct faults *faults, struct episode *episode) {
    episode->repeats = !episode->op->answered;
    if (episode->repeats)
        return 100;
    for (uint32_t node = 0; node < world_nodes(faults->world); node++) {
        if ((episode->homes & bit(node)) == 0)
            continue;
        world_crash(faults->world, node, CRASH_POWER_WORST);
        for (uint32_t other = 0; other < node; other++)
            if ((episode->homes & bit(other)) != 0)
                faults_cut(faults, node, other);
        faults_start_if_off(faults, node);
    }
    return between(faults, 4000 * MS, 7000 * MS);
}

static uint64_t regain_majority(struct faults *faults, struct episode *episode) {
    episode->node = draw_from(faults, episode->homes);
    episode->members &= ~bit(episode->node);
    part(faults, bit(episode->node));
    return between(faults, 1000 * MS, 2000 * MS);
}

static uint64_t read_list(struct faults *faults, struct episode *episode) {
    ask(faults, episode, "LRANGE", "0 -1");
    return 200 * MS;
}

/* ---- hints that come late -------------------------------------------------------------------- */

/* The fallback replicas get to know elements, and later are all that their clients reach. */
static uint64_t leave_one_home(struct faults *faults, struct episode *episode) {
    part(faults, episode->homes & ~bit(draw_from(faults, episode->homes)));
    return between(faults, 2000 * MS, 5000 * MS);
}

static uint64_t leave_no_home(struct faults *faults, struct episode *episode) {
    part(faults, episode->homes);
    return between(faults, 3000 * MS, 6000 * MS);
}

static void fail_scans(struct faults *faults, uint32_t machines, uint64_t times) {
    for (uint32_t node = 0; node < world_nodes(faults->world); node++)
        if ((machines & bit(node)) != 0)
            store_mem_fail(world_disk(faults->world, node)->store, STORE_MEM_SCAN, RD_EIO, times);
}

/* All nodes are in reach and healthy, but the fallback replicas cannot list their hints. */
static uint64_t keep_hints_back(struct faults *faults, struct episode *episode) {
    fail_scans(faults, ~episode->homes, UINT64_MAX);
    part(faults, 0);
    return between(faults, 6000 * MS, 12000 * MS);
}

static uint64_t let_hints_go(struct faults *faults, struct episode *episode) {
    fail_scans(faults, ~episode->homes, 0);
    return between(faults, 1000 * MS, 3000 * MS);
}

/* ---- a region goes, and is added again ------------------------------------------------------- */

static uint32_t last_region(const struct faults *faults) {
    return plan_region_count(faults->plan) - 1;
}

static uint64_t let_clients_write(struct faults *faults, struct episode *episode) {
    episode->region = (uint32_t)plan_region_machines(faults->plan, last_region(faults));
    return between(faults, 2000 * MS, faults->plan->attack_us / 3);
}

/* All are told at once, and again if they have died before they had stored that. Each is turned
 * off as soon as it says that it has left. */
static uint64_t leave_together(struct faults *faults, struct episode *episode) {
    for (uint32_t node = 0; node < world_nodes(faults->world); node++) {
        struct member_view self;
        if ((episode->region & bit(node)) == 0 || world_state(faults->world, node) != NODE_RUNNING)
            continue;
        node_member(world_node(faults->world, node), 0, world_instant(faults->world, node), &self);
        if (self.status == MEMBER_REMOVED) {
            faults->gone |= bit(node);
            world_crash(faults->world, node, CRASH_PROCESS);
            faults_empty(faults, node);
        } else if (self.status != MEMBER_LEAVING) {
            (void)node_start_leaving(world_node(faults->world, node));
        }
    }
    episode->repeats = faults->gone != episode->region;
    return episode->repeats ? 50 * MS : between(faults, 500 * MS, 4000 * MS);
}

static uint64_t destroy_region(struct faults *faults, struct episode *episode) {
    faults->gone = episode->region;
    for (uint32_t node = 0; node < world_nodes(faults->world); node++)
        if ((episode->region & bit(node)) != 0)
            faults_lose_disk(faults, node);
    return between(faults, MS, 3000 * MS);
}

/* The command is refused until all its nodes count as down. */
static uint64_t remove_region(struct faults *faults, struct episode *episode) {
    const struct op *last = episode->op;
    episode->repeats = last == NULL || !last->answered || last->err != RD_OK;
    if (!episode->repeats)
        return between(faults, 500 * MS, 4000 * MS);
    if (last != NULL && !last->answered)
        return NEXT_US;
    const char *zone = world_node_conf(faults->world, draw_from(faults, episode->region))->zone;
    faults->removal = (struct client_request){.op = CLIENT_REMOVE,
                                              .key = zone,
                                              .key_len = strcspn(zone, "/"),
                                              .forced = true,
                                              .of_region = true};
    const struct op request = {.kind = CLIENT_REMOVE,
                               .node = draw_from(faults, ~episode->region),
                               .client = UINT32_MAX,
                               .key = mem_blob(zone, faults->removal.key_len),
                               .given = &faults->removal};
    episode->op = world_ask(faults->world, &request);
    blob_unref(request.key);
    return 1000 * MS;
}

/* Its machines have the others for seeds, as those that join later. */
static uint64_t add_region(struct faults *faults, struct episode *episode) {
    const uint32_t first = (uint32_t)__builtin_ctz(episode->region);
    faults->fresh |= episode->region;
    faults->gone = episode->region = 0;
    for (uint32_t node = first; node < world_nodes(faults->world); node++) {
        world_node_conf(faults->world, node)->seed_count = first;
        faults_start_if_off(faults, node);
    }
    return between(faults, 2000 * MS, 5000 * MS);
}

bool faults_is_removing(const struct faults *faults) {
    return faults->episode.region != 0;
}

/* ---- one after the other --------------------------------------------------------------------- */

static episode_step_fn *const *steps_of(enum episode_kind kind) {
    static episode_step_fn *const move[] = {change_members, cut_movers_off, lose_giver,
                                            change_sides,   heal,           NULL};
    static episode_step_fn *const empty_nodes[] = {start_empty_nodes, mount_disks, heal, NULL};
    static episode_step_fn *const outage[] = {
        fill_list, set_ttl, take_ttl_away, lose_majority, regain_majority, read_list, heal, NULL};
    static episode_step_fn *const region[] = {leave_unheard, lose_leaver, halve_region, heal, NULL};
    static episode_step_fn *const late_hints[] = {leave_one_home, leave_no_home, keep_hints_back,
                                                  let_hints_go, NULL};
    static episode_step_fn *const live_region[] = {let_clients_write, leave_together, add_region,
                                                   NULL};
    static episode_step_fn *const lost_region[] = {let_clients_write, destroy_region, remove_region,
                                                   add_region, NULL};
    static episode_step_fn *const *const steps[EPISODE_KINDS] = {
        [EPISODE_MOVE] = move,
        [EPISODE_EMPTY_NODES] = empty_nodes,
        [EPISODE_OUTAGE] = outage,
        [EPISODE_REGION] = region,
        [EPISODE_LATE_HINTS] = late_hints,
        [EPISODE_LIVE_REGION] = live_region,
        [EPISODE_LOST_REGION] = lost_region};
    return steps[kind] != NULL ? steps[kind] : faults_slip_steps(kind);
}

/* False while the cluster has not got over the last one. */
static bool begin(struct faults *faults, struct episode *episode) {
    static const enum episode_kind kinds[] = {EPISODE_OUTAGE, EPISODE_MOVE, EPISODE_OUTAGE,
                                              EPISODE_MOVE, EPISODE_EMPTY_NODES};
    static const enum episode_kind removals[] = {[REMOVAL_MEMBERS] = EPISODE_LATE_HINTS,
                                                 [REMOVAL_LIVE_REGION] = EPISODE_LIVE_REGION,
                                                 [REMOVAL_LOST_REGION] = EPISODE_LOST_REGION};
    if (!faults_rejoin(faults) || !faults_is_whole(faults))
        return false;
    *episode =
        (struct episode){.number = episode->number + 1,
                         .kind = kinds[prng_below(&faults->prng, sizeof kinds / sizeof *kinds)],
                         .is_on = true,
                         .homes = votes_homes(faults->world, PLAN_STRICT_DATABASE)};
    if (faults->plan->removal != REMOVAL_NONE)
        episode->kind = removals[faults->plan->removal];
    else if (faults->plan->has_slips)
        episode->kind = prng_chance(&faults->prng, 1, 2) ? EPISODE_ROLLBACK : EPISODE_CLONE;
    else if (plan_has_regions(faults->plan))
        episode->kind = EPISODE_REGION;
    for (uint32_t node = 0; node < world_nodes(faults->world); node++)
        episode->members |= world_state(faults->world, node) != NODE_OFF ? bit(node) : 0;
    faults->episode_counts[episode->kind]++;
    return true;
}

void faults_step_episode(struct faults *faults) {
    struct episode *episode = &faults->episode;
    uint64_t next_us = NEXT_US;
    if (episode->is_on || begin(faults, episode)) {
        episode_step_fn *const *steps = steps_of(episode->kind);
        next_us = steps[episode->step](faults, episode);
        episode->step += !episode->repeats;
        episode->is_on = steps[episode->step] != NULL;
        faults_note_time(faults, FAULT_HALVES, next_us);
    }
    world_at(faults->world, world_now_us(faults->world) + next_us, FAULTS_EPISODE, 0,
             faults->phase);
}

uint64_t faults_episodes(const struct faults *faults, enum episode_kind kind) {
    return faults->episode_counts[kind];
}
