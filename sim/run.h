/* The state of one fuzz run, and the requests that its checkers make. Private to the fuzz. */
#ifndef RD_SIM_RUN_H
#define RD_SIM_RUN_H

#include <stdio.h>

#include "sim/apps/readers.h"
#include "sim/apps/strict_switch.h"
#include "sim/checks/check_copies.h"
#include "sim/checks/check_digests.h"
#include "sim/checks/check_served.h"
#include "sim/checks/check_time.h"
#include "sim/checks/facts.h"
#include "sim/checks/judge.h"
#include "sim/workload/failovers.h"
#include "sim/workload/plan.h"
#include "sim/workload/resizing.h"
#include "sim/world/world.h"

struct run {
    struct plan plan;
    struct world *world;
    struct workload *workload;
    struct apps *apps;
    struct readers *readers;
    struct faults *faults;
    struct digests digests;
    struct dots *dots;
    struct kept *kept;
    struct strict_switch strict_switch;
    struct resizing resizing;
    struct failovers failovers;
    struct refusals refusals;
    struct causes causes;
    struct time_bounds time_bounds;
    struct facts facts;
    struct service service;
    struct buf violation;      /* empty: none so far */
    uint64_t rows;             /* stored so far */
    uint64_t longest_us;       /* a node took to answer */
    uint64_t unreadable;       /* keys of which only damaged copies were left */
    uint64_t adopted;          /* objects that came back from the disks of lost nodes */
    uint64_t suspends, resets; /* among the brief faults */
    uint64_t equal_us;         /* since when all regions are equal; 0: not yet, or there are none */
    bool grown;                /* all machines run that are to */
    bool judged;               /* what clients were promised no longer counts replicas */
    FILE *trace;
    struct copy_check copy_check;
};

/* True if there is no violation so far. */
static inline bool run_fine(const struct run *run) {
    return buf_len(&run->violation) == 0;
}

/* Notes a violation, if it is the first. */
void run_violated(struct run *run, const char *text);

/* Sends a request of the checkers, and runs the world until it is answered, for 30 seconds at most.
 * The op is borrowed from the world. */
struct op *run_ask(struct run *run, struct op *request);

/* Writes a new sibling of key number `key`; false if that fails for five seconds. */
bool run_write_beside(struct run *run, uint32_t key);

/* Reads all replicas of the key, through `node` or a later one. NULL, and a violation, if that
 * fails for ten seconds. */
const struct op *run_read_all(struct run *run, const struct blob *key, uint32_t node);

#endif
