/* What faults*.c share. */
#ifndef RD_SIM_WORKLOAD_FAULTS_INTERNAL_H
#define RD_SIM_WORKLOAD_FAULTS_INTERNAL_H

#include "sim/workload/faults.h"

struct lasting {
    enum plan_fault kind;
    uint32_t node, other;
    uint32_t
        side; /* bit i: node i is on this side; SWIZZLE: is to be cut off (those that are: `other`) */
    uint32_t left; /* repetitions */
};

/* The one that is on, or was last. Sets of machines have a bit for each. */
struct episode {
    bool is_on;
    enum episode_kind kind;
    uint32_t number, step;
    bool repeats;            /* that step comes again, */
    uint32_t waits;          /* and has so often */
    uint32_t members, homes; /* as it began */
    uint32_t node, other;    /* the two machines that it is about */
    const struct op *op;     /* its last command; borrowed */
    uint32_t region;         /* the machines of the region that goes; 0: none does now */
};

/* Returns the time until the next step. */
typedef uint64_t episode_step_fn(struct faults *faults, struct episode *episode);

struct faults {
    struct world *world;
    const struct plan *plan;
    struct prng prng;
    uint32_t weights[FAULT_KINDS]; /* of the phase at hand */
    uint32_t weight_sum;
    uint64_t mean_us, length_us; /* likewise */
    bool running, is_calm;
    bool is_held_off;          /* an episode lets no other fault begin */
    uint64_t lasting_until_us; /* when the last one of `lasting` ends */
    uint32_t away;             /* the machine that is away at night */
    uint64_t phase;            /* counts starts: what a phase had coming ends with it */
    struct lasting *lasting;   /* owned; by number */
    size_t count, cap;
    uint64_t counts[FAULT_KINDS];
    struct losses losses;
    struct fault_times times;
    uint32_t
        emptied; /* bit i: machine i has come back empty, and was not seen to have its places again */
    struct prng members; /* of who joins and leaves */
    uint32_t leaving;    /* bit i: machine i has been told to leave, */
    uint32_t joined;     /* or has joined later */
    uint32_t fresh;      /* or was born nowhere when it was last looked at */
    uint64_t joins, leaves, region_cuts, slow_nodes;
    struct episode episode;
    uint64_t episode_counts[EPISODE_KINDS];
    uint32_t gone;                 /* bit i: machine i has gone with its region, and stays off */
    struct client_request removal; /* of that region */
    uint32_t elsewhere;            /* bit i: machine i runs without its disk, at another port */
    struct blob *dead
        [NETWORK_MAX_NODES]; /* owned; whose places the machine, which came back empty at another address, is to take by command; or NULL */
    struct op *command[NETWORK_MAX_NODES]; /* the last one that said so; or NULL */
    uint32_t removes; /* bit i: or the dead one is removed, and machine i joins */
    uint32_t moved_seeds[NETWORK_MAX_NODES]; /* of each: machines whose new address it may lack */
    uint64_t rolled_back_us[NETWORK_MAX_NODES];         /* see faults_rolled_back_us */
    struct store_mem_image *backups[NETWORK_MAX_NODES]; /* owned; copies to be put back; or NULL */
    struct store_mem_image *unmounted[NETWORK_MAX_NODES]; /* owned; a machine's own disk while it
                                                             runs with another; or NULL */
};

/* ---- faults_basics.c ------------------------------------------------------------------------- */

/* A time at random, `mean_us` in the middle. */
uint64_t faults_around(struct faults *faults, uint64_t mean_us);

/* What becomes of what goes from one machine to another, from now on. */
void faults_set_path(struct faults *faults, uint32_t from, uint32_t to, enum network_path path);

/* Cuts two machines off from each other, and heals that. */
void faults_cut(struct faults *faults, uint32_t a, uint32_t b);
void faults_heal_path(struct faults *faults, uint32_t a, uint32_t b);

/* Cuts (or heals) every pair of which one is on the side and the other is not; `bridge` stays with both. */
void faults_split(struct faults *faults, uint32_t side, uint32_t bridge, bool heals);

/* A machine at random. */
uint32_t faults_draw_node(struct faults *faults);

/* Notes that a fault of this kind lasts from now on, for so long. */
void faults_note_time(struct faults *faults, enum plan_fault kind, uint64_t for_us);

/* Has the fault end, or go on, after about `mean_us`. */
void faults_last(struct faults *faults, const struct lasting *lasting, uint64_t mean_us);

/* Cuts machine `node` off from all others (or heals that). */
void faults_isolate(struct faults *faults, uint32_t node, bool heals);

/* True if the machine is fresh and waits to be let in; it may stand still, or be off. */
bool faults_is_unborn(struct faults *faults, uint32_t i);

/* False for a machine that is to join later, until it is started. */
bool faults_has_run(const struct faults *faults, uint32_t node);

/* True if members change in this plan, and the machine has never run or waits to be let in. */
bool faults_is_yet_to_join(struct faults *faults, uint32_t node);

/* True if any is. Two that wait and cannot reach the cluster would found one of their own, if they
 * are most of the seeds. */
bool faults_any_unborn(struct faults *faults);

/* Starts the machine if it is off. A start whose disk fails is tried again, as by a supervisor. */
void faults_start_if_off(struct faults *faults, uint32_t node);

/* ---- faults_members.c ------------------------------------------------------------------------ */

/* Somebody is to join or to leave. */
void faults_change_members(struct faults *faults);

/* Starts the first machine that is to join later, and returns it; UINT32_MAX: all have run. */
uint32_t faults_join_next(struct faults *faults);

/* Tells a machine to leave, if it runs and may. */
void faults_tell_to_leave(struct faults *faults, uint32_t node);

/* True if each machine that has joined runs and has its places, and the strict database lacks
 * nothing. */
bool faults_is_whole(struct faults *faults);

/* Corrects the seeds where machines have moved to other addresses. A fresh machine that knows the
 * address of no other would wait for ever: it is started again. */
void faults_update_seeds(struct faults *faults);

/* ---- faults_strict.c ------------------------------------------------------------------------- */

/* True if one more machine may lose its data now: the plan has no strict database, or that has
 * several home replicas that stay and none of them lacks anything. */
bool faults_may_destroy(const struct faults *faults);

/* The same if it comes back under another name: the other voters must be a majority. */
bool faults_may_replace(const struct faults *faults);

/* True if a member may leave `staying` others now: it cannot take the last good copy of a row of
 * the strict database with it. */
bool faults_may_leave(const struct faults *faults, uint32_t staying);

/* True if a row of that slot may be damaged now, or with `erases` vanish unnoticed. */
bool faults_may_hurt(const struct faults *faults, uint16_t slot, bool erases);

/* The machine, which is off, loses its vote with the rest of its rows. */
void faults_erase_vote(struct faults *faults, uint32_t node);

/* Now and then damages the row that has the machine's vote, if the promise allows that. */
void faults_damage_vote(struct faults *faults, uint32_t node);

/* ---- faults_episodes.c ----------------------------------------------------------------------- */

/* FAULTS_EPISODE: the next step. */
void faults_step_episode(struct faults *faults);

/* ---- faults_slips.c -------------------------------------------------------------------------- */

/* The steps of EPISODE_ROLLBACK or EPISODE_CLONE, ended by NULL. Static. */
episode_step_fn *const *faults_slip_steps(enum episode_kind kind);

/* ---- faults_regions.c ------------------------------------------------------------------------ */

/* Has FAULTS_REGIONS come later with `cut_off`, if the plan has such faults. */
void faults_schedule_regions(struct faults *faults, uint32_t cut_off);

/* FAULTS_REGIONS: heals the region that is cut off, or else cuts one off. */
void faults_step_regions(struct faults *faults, uint32_t cut_off);

/* ---- faults_disk.c --------------------------------------------------------------------------- */

/* Begins a fault of a disk or a clock: kinds from FAULT_DISK_FULL on. */
void faults_begin_disk(struct faults *faults, enum plan_fault kind);

/* Empties the disk of the machine wholly: it is off. */
void faults_empty(struct faults *faults, uint32_t node);

/* The machine loses its disk for good, and is started again later, under another name. */
void faults_lose_disk(struct faults *faults, uint32_t node);

/* Takes a snapshot of the machine's disk, unless one is waiting to be put back. */
void faults_back_up(struct faults *faults, uint32_t node);

/* Puts it back; the machine is started again later. Only the rows that no other machine has count
 * as lost, since the node is to fetch the others before it counts. */
void faults_roll_back(struct faults *faults, uint32_t node);

/* The machine runs with an empty disk until faults_mend; `elsewhere`: at another port. */
void faults_unmount(struct faults *faults, uint32_t node, bool elsewhere);

/* Ends one that lasted. */
void faults_end_disk(struct faults *faults, const struct lasting *lasting);

/* FAULTS_OPERATOR: has machine `node` take the places of the one that is dead, or that one removed, again and again until it is done. */
void faults_operate(struct faults *faults, uint32_t node);

/* Disk and clock of the machine are well again, and the disk is its own; the process may have to
 * end for that. */
void faults_mend(struct faults *faults, uint32_t node);

#endif
