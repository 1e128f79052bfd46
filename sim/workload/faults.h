/* The faults of a fuzz run: they come at random as the plan says, most of them end by themselves,
 * and faults_heal ends them all. */
#ifndef RD_SIM_WORKLOAD_FAULTS_H
#define RD_SIM_WORKLOAD_FAULTS_H

#include "sim/workload/fault_times.h"
#include "sim/workload/losses.h"
#include "sim/workload/plan.h"
#include "sim/world/world.h"

/* b: the phase; END: a is the fault's number; START: the machine. OPERATOR: somebody looks after machine a, whatever the phase */
enum {
    FAULTS_NEXT = WORLD_USER_KIND + 10,
    FAULTS_END,
    FAULTS_START,
    FAULTS_OPERATOR,
    FAULTS_MEMBERS,
    FAULTS_EPISODE,
    FAULTS_REGIONS /* a: a bit for each machine of the region that is cut off; 0: none is */
};

/* Several faults that are lined up (faults_episodes.c). */
enum episode_kind {
    EPISODE_MOVE,        /* a place moves during a partition, and its giver loses its disk */
    EPISODE_EMPTY_NODES, /* two seeds run with empty disks behind a partition */
    EPISODE_OUTAGE,      /* a TTL that was taken away ends while there is no majority */
    EPISODE_REGION,      /* as EPISODE_MOVE, but the other region hears of it, and not its own */
    EPISODE_LATE_HINTS,  /* only fallback replicas take writes, and deliver the hints late */
    EPISODE_LIVE_REGION, /* all members of a region leave */
    EPISODE_LOST_REGION, /* a region is destroyed, and removed */
    EPISODE_ROLLBACK,    /* snapshots of disks are put back, one after the other */
    EPISODE_CLONE,       /* a copy of a disk is started elsewhere, and the original restarts */
    EPISODE_KINDS
};

struct faults;

/* Faults for a world (borrowed, as is the plan) with machines running. Free with faults_free. */
struct faults *faults_new(struct world *world, const struct plan *plan);

/* Frees and nulls. */
void faults_free(struct faults **faults);

/* From now on they come. */
void faults_start(struct faults *faults);

/* The same for a cluster that is being born: all machines are off, and are started within two
 * seconds, in any order. Faults are short, so that everybody meets everybody before the patience of
 * a fresh node ends, and they destroy nothing. */
void faults_start_birth(struct faults *faults);

/* For the world's hooks: an event of the kinds above. */
void faults_event(struct faults *faults, const struct sim_event *event);

/* No more faults; all is well again: machines run, the network is whole and calm, disks work.
 * Clocks stay as wrong as they are. */
void faults_heal(struct faults *faults);

/* Calm for hours, as the plan says, with one machine away: off, standing still or cut off, which begins here. */
void faults_night(struct faults *faults);

/* The machine that was away is back, and faults come again. */
void faults_morning(struct faults *faults);

enum absence {
    ABSENCE_KILLED,
    ABSENCE_STOPPED,
    ABSENCE_POWER,
    ABSENCE_PAUSED,
    ABSENCE_CUT_OFF,
    ABSENCE_SLOW,
    ABSENCE_KINDS
};

/* The machines that stay away while all others are well. */
struct minority {
    uint32_t machines; /* a bit for each */
    enum absence how;
    bool is_away; /* one of them is away already, and is not to come back first */
};

/* Draws them. Changes nothing. */
struct minority faults_draw_minority(const struct faults *faults);

/* They are away until the next faults_heal, which is to come after `for_us`. */
void faults_send_away(struct faults *faults, const struct minority *minority, uint64_t for_us);

/* A bit for each machine that has been told to leave, or runs without its own disk. */
uint32_t faults_outsiders(const struct faults *faults);

/* Has machines that have left come back, with empty disks and so as others, to join again. True if there is none that has left or is leaving. */
bool faults_rejoin(struct faults *faults);

/* How many machines have joined later, and were told to leave. */
uint64_t faults_joins(const struct faults *faults);
uint64_t faults_leaves(const struct faults *faults);

/* How many episodes of a kind have begun. */
uint64_t faults_episodes(const struct faults *faults, enum episode_kind kind);

/* No more faults begin and the weather is good, but those that last, and the episode, go on. */
void faults_calm(struct faults *faults);

/* True while a region is being removed. faults_heal must wait for the end of that. */
bool faults_is_removing(const struct faults *faults);

/* How often a region was cut off. */
uint64_t faults_region_cuts(const struct faults *faults);

/* How often a node had found itself slow by the end of such a fault. */
uint64_t faults_slow_nodes(const struct faults *faults);

/* How many came, by kind. */
const uint64_t *faults_counts(const struct faults *faults);

/* True if the node knows its cluster, nobody in it is being filled, and no place is to move. */
bool faults_is_filled(const struct node *node, struct instant now);

/* True while the machine runs with an empty disk instead of its own, which comes back. */
bool faults_is_unmounted(const struct faults *faults, uint32_t node);

/* When an operator last put a snapshot of the machine's disk back, in true time; 0: never. Rows
 * that other machines have too do not count as lost by that. */
uint64_t faults_rolled_back_us(const struct faults *faults, uint32_t node);

/* When they have lasted. Borrowed. */
const struct fault_times *faults_times(const struct faults *faults);

/* What they have destroyed. Borrowed. */
const struct losses *faults_losses(const struct faults *faults);

/* Notes in the losses how few home replicas there are. To be called a few times a second. */
void faults_note_homes(struct faults *faults);

/* Cuts two machines off from each other for a while, if the attack is on. */
void faults_cut_now(struct faults *faults);

#endif
