/* sim/lease_rounds: see lease_rounds.h. */
#include "sim/lease_rounds.h"

#include <inttypes.h>

#include "base/bounds.h"
#include "sim/workload/brief_faults.h"
#include "sim/workload/faults.h"
#include "sim/world/parts/mem.h"

#define MS UINT64_C(1000)
#define ROUNDS 24
#define MOST_FAULTS 3
#define TICK_US 1500            /* between two reads at a node, on average */
#define SLOW_TICK_US (4 * MS)   /* just enough to keep a follower's lease */
#define WARM_US (20 * MS)       /* until leases are held */
#define RECOVERY_US (4000 * MS) /* after which nodes wait for nobody who was away */
#define MOST_WAIT_US (60 * MS)  /* a bond of 50 ms by a slow clock, and storing the entry */

struct round {
    struct run *run;
    struct prng *prng;
    uint32_t readers; /* a bit for each machine at which they read all the time */
    uint32_t owner;   /* when the faults were drawn */
    bool is_calm;     /* no fault has come for long */
    struct brief_fault faults[MOST_FAULTS];
    uint32_t fault_count;
};

static bool changes_replicas(const struct plan *plan) {
    return plan->resizes || plan->members_us > 0;
}

static void tick(struct round *round) {
    readers_run(round->run->readers, round->readers,
                (TICK_US / 2) + prng_below(round->prng, TICK_US));
}

static void read_for(struct round *round, uint64_t us) {
    const uint64_t until_us = world_now_us(round->run->world) + us;
    while (run_fine(round->run) && world_now_us(round->run->world) < until_us) {
        tick(round);
    }
}

/* ---- faults ---------------------------------------------------------------------------------- */

static uint64_t draw_length_us(struct prng *prng, enum brief_kind kind) {
    static const uint64_t most_us[] = {5 * MS, 30 * MS, 60 * MS, 250 * MS};
    return kind == BRIEF_EVICTION ? 150 * MS : MS + prng_below(prng, most_us[prng_below(prng, 4)]);
}

/* Two that stop different clocks of one machine would go beyond what leases assume. */
static bool stops_a_clock(const struct brief_fault *fault) {
    return fault->kind == BRIEF_SUSPEND || fault->kind == BRIEF_CLOCK_BACK;
}

static void draw_faults(struct round *round) {
    static const uint32_t counts[] = {1, 1, 1, 2, 2, 3};
    struct world *world = round->run->world;
    struct prng *prng = round->prng;
    const uint32_t owners = readers_owners(round->run->readers);
    const uint32_t nodes = world_nodes(world);
    uint64_t begin_us = world_now_us(world);
    bool has_stopped_clock = false;
    round->owner = owners != 0 ? (uint32_t)__builtin_ctz(owners) : 0;
    round->fault_count = counts[prng_below(prng, sizeof counts / sizeof *counts)];
    for (uint32_t i = 0; i < round->fault_count; i++) {
        struct brief_fault *fault = &round->faults[i];
        const uint32_t other = (round->owner + 1 + (uint32_t)prng_below(prng, nodes - 1)) % nodes;
        const bool hits_owner = prng_chance(prng, 2, 5);
        *fault = (struct brief_fault){.machine = hits_owner ? round->owner : other,
                                      .other = hits_owner ? other : round->owner,
                                      .database = READERS_DATABASE,
                                      .begin_us = begin_us};
        fault->kind = (enum brief_kind)prng_below(prng, BRIEF_KINDS);
        fault->kind = has_stopped_clock && stops_a_clock(fault) ? BRIEF_RESET : fault->kind;
        fault->end_us = begin_us + draw_length_us(prng, fault->kind);
        has_stopped_clock |= stops_a_clock(fault);
        begin_us += prng_below(prng, 15 * MS);
    }
}

/* For long enough to tell a wait for its lease from one for itself. Only with a slow disk can it go
 * on asking for leases. */
static void keep_one_fault_of_a_follower(struct round *round) {
    struct brief_fault *fault = &round->faults[0];
    const uint64_t kind = prng_below(round->prng, 2 * (uint64_t)BRIEF_FIRST_OF_SEVERAL);
    round->fault_count = 1;
    fault->kind = kind < BRIEF_FIRST_OF_SEVERAL ? (enum brief_kind)kind : BRIEF_SLOW_DISK;
    fault->machine = fault->machine == round->owner ? fault->other : fault->machine;
    fault->end_us = fault->begin_us + (2 * MOST_WAIT_US);
}

/* Either database gets a limit of its own, and either limit is too small. Unless that is the
 * readers', none of their keys may go. */
static void aim_eviction(struct round *round, struct brief_fault *fault) {
    fault->apart = prng_chance(round->prng, 1, 2) ? READERS_DATABASE : READERS_OTHER_DATABASE;
    fault->squeezes_apart = prng_chance(round->prng, 1, 2);
    if (fault->squeezes_apart == (fault->apart == READERS_DATABASE)) {
        readers_expect_evictions(round->run->readers);
    }
    readers_fill_other_database(round->run->readers);
}

static void begin_fault(struct round *round, struct brief_fault *fault) {
    struct run *run = round->run;
    if (fault->kind == BRIEF_EVICTION) {
        aim_eviction(round, fault);
    }
    brief_fault_begin(fault, run->world, round->prng);
    fault->begin_us = UINT64_MAX;
    run->suspends += fault->is_on && fault->kind == BRIEF_SUSPEND;
    run->resets += fault->is_on && fault->kind == BRIEF_RESET;
}

/* Begins and ends those whose time has come. False: all are over. */
static bool step_faults(struct round *round) {
    const uint64_t now_us = world_now_us(round->run->world);
    bool is_any_left = false;
    for (uint32_t i = 0; i < round->fault_count; i++) {
        struct brief_fault *fault = &round->faults[i];
        if (fault->begin_us <= now_us) {
            begin_fault(round, fault);
        } else if (fault->end_us <= now_us) {
            brief_fault_end(fault, round->run->world);
        }
        is_any_left |= fault->is_on || fault->begin_us != UINT64_MAX;
    }
    return is_any_left;
}

/* ---- waits ----------------------------------------------------------------------------------- */

bool lease_rounds_is_held_up(const struct op *write, uint64_t now_us) {
    return !write->answered && write->computation_count > 0 &&
           now_us - write->computations[write->computation_count - 1].at_us > MOST_WAIT_US;
}

static void check_wait(const struct round *round) {
    struct run *run = round->run;
    const struct op *write = readers_open_write(run->readers, round->faults[0].machine);
    const bool has_same_owner = readers_owners(run->readers) == UINT32_C(1) << round->owner;
    if (write == NULL || !has_same_owner ||
        !facts_must_hold(&run->facts, FACT_PROMPT, EXCUSE_NONE) ||
        !lease_rounds_is_held_up(write, world_now_us(run->world)) ||
        buf_len(&run->service.failure) > 0) {
        return;
    }
    mem_printf(&run->service.failure,
               "held up: request %" PRIu64 ", asked at %" PRIu64
               " us, waits at the owner n%u for longer than a lease of n%u can last: ",
               write->tag, write->asked_us, round->owner + 1, round->faults[0].machine + 1);
    history_text_request(write, &run->service.failure);
}

/* ---- rounds ---------------------------------------------------------------------------------- */

/* Mostly not at all, or as much as leases allow. */
static void let_clocks_drift(struct round *round) {
    struct world *world = round->run->world;
    const bool drifts = prng_chance(round->prng, 1, 2);
    for (uint32_t i = 0; drifts && i < world_nodes(world); i++) {
        const int32_t sign = (int32_t)prng_below(round->prng, 3) - 1;
        clock_set_drift(world_clock(world, i), world_now_us(world), sign * CLOCK_MAX_DRIFT_PPM);
    }
}

/* As NTP would, though at once. A follower whose time is far from the owner's gets no lease. */
static void correct_clocks(struct world *world, const int64_t *ahead_us) {
    for (uint32_t i = 0; i < world_nodes(world); i++) {
        clock_set_drift(world_clock(world, i), world_now_us(world), 0);
        clock_set_ahead(world_clock(world, i), world_now_us(world), ahead_us[i]);
    }
}

static void play(struct round *round) {
    struct run *run = round->run;
    const uint32_t all = (UINT32_C(1) << world_nodes(run->world)) - 1;
    round->readers = prng_chance(round->prng, 1, 4) ? (uint32_t)prng_below(round->prng, all) : all;
    let_clocks_drift(round);
    read_for(round, WARM_US);
    readers_set_calm(run->readers, round->is_calm);
    read_for(round, prng_below(round->prng, WARM_US));
    readers_set_calm(run->readers, false);
    draw_faults(round);
    const bool times_writes =
        round->is_calm && run->plan.world.node.n > 2 && prng_chance(round->prng, 1, 5);
    if (times_writes) {
        keep_one_fault_of_a_follower(round);
    }
    while (step_faults(round)) {
        if (times_writes) {
            check_wait(round);
        }
        tick(round);
    }
    read_for(round, WARM_US + prng_below(round->prng, 2 * WARM_US));
}

/* While replicas change, the moment that matters can come at any time. Returns true if the cluster
 * has had time to recover. */
static bool rest(struct run *run, struct prng *prng) {
    brief_faults_prepare(run->world);
    if (changes_replicas(&run->plan)) {
        for (uint64_t us = prng_below(prng, 600 * MS); us > SLOW_TICK_US; us -= SLOW_TICK_US) {
            readers_run(run->readers, UINT32_MAX, SLOW_TICK_US);
        }
        return false;
    }
    const bool is_long = prng_chance(prng, 1, 2);
    world_elapse(run->world, is_long ? RECOVERY_US : 50 * MS + prng_below(prng, 1000 * MS));
    return is_long;
}

void lease_rounds_run(struct run *run) {
    struct world *world = run->world;
    struct prng prng;
    int64_t ahead_us[NETWORK_MAX_NODES] = {0};
    prng_seed(&prng, run->plan.seed ^ UINT64_C(0x726f756e6473));
    for (uint32_t i = 0; i < world_nodes(world); i++) {
        ahead_us[i] =
            (int64_t)(world_instant(world, i).wall_us - CLOCK_EPOCH_US - world_now_us(world));
    }
    faults_start(run->faults);
    resizing_start(&run->resizing, world, &run->plan);
    for (unsigned i = 0; i < ROUNDS && run_fine(run); i++) {
        struct round round = {.run = run, .prng = &prng, .is_calm = rest(run, &prng)};
        play(&round);
        world_elapse(world, 50 * MS); /* no lease of a suspended machine is left */
        correct_clocks(world, ahead_us);
    }
    faults_heal(run->faults);
    run->grown = run->resizing.is_ending = true;
}
