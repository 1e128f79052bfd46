/* Random runs in which prefixes are spread and brought back, while nodes are killed, paused, cut
 * off and restarted all at once, disks fill, and a node joins. Clients judge each reply:
 *
 *     a string    shows the last acknowledged SET or DEL, or one that has no answer
 *     a counter   gives no number twice, and none below an acknowledged one
 *     a list      has each acknowledged element once, and no element twice
 *
 * Keys that no client writes keep their values and TTLs, also through power failures with
 * `appendfsync everysec`. After the faults each change ends. */
#ifndef RD_SIM_SCENARIOS_SPREAD_SPREAD_RUN_H
#define RD_SIM_SCENARIOS_SPREAD_SPREAD_RUN_H

#include <stdint.h>

enum spread_fault {
    SPREAD_FAULT_ALL_DIE, /* they come back together, or one after the other */
    SPREAD_FAULT_KILL,
    SPREAD_FAULT_PAUSE,
    SPREAD_FAULT_ISOLATION,
    SPREAD_FAULT_CUT,
    SPREAD_FAULT_FAILING_DISK,
    SPREAD_FAULT_FULL_DISK,
    SPREAD_FAULT_STALLED_MOVER,
    SPREAD_FAULTS
};

struct spread_run_counts {
    uint64_t faults[SPREAD_FAULTS]; /* that have begun while keys were held or moved */
    uint64_t joins;                 /* likewise */
    uint64_t changes;               /* that have made keys move */
    uint64_t judged;                /* replies */
    uint64_t held;                  /* commands */
};

/* Adds what the run of `seed` has done to `*counts`. What does not hold aborts the process. */
void spread_run(uint64_t seed, struct spread_run_counts *counts);

#endif
