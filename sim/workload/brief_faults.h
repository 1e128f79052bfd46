/* The faults of PLAN_LEASES. They last about as long as a read lease or a takeover, and destroy no
 * data. Each stays within what leases assume: a holder has one clock that runs on. */
#ifndef RD_SIM_WORKLOAD_BRIEF_FAULTS_H
#define RD_SIM_WORKLOAD_BRIEF_FAULTS_H

#include "base/prng.h"
#include "sim/world/world.h"

enum brief_kind {
    BRIEF_KILL,
    BRIEF_POWER,
    BRIEF_PAUSE,
    BRIEF_SUSPEND, /* a pause that stops the monotonic clock; and both, if it holds no leases */
    BRIEF_ISOLATE, /* no frame gets through, and its connections stay */
    BRIEF_SLOW_DISK,
    BRIEF_STOP,
    BRIEF_RESET,      /* its peers see their connections end, and it is not told */
    BRIEF_ONE_WAY,    /* frames from `other` to it vanish, */
    BRIEF_HELD,       /* or arrive late */
    BRIEF_LOSS,       /* many frames of all machines are lost or overtaken */
    BRIEF_FAILOVER,   /* it is given SENTINEL FAILOVER */
    BRIEF_CLOCK_BACK, /* its wall clock is set back, and it is paused */
    BRIEF_EVICTION,   /* one of its limits leaves no room for keys with a TTL */
    BRIEF_KINDS
};

/* Those before it concern no other machine. */
#define BRIEF_FIRST_OF_SEVERAL BRIEF_STOP

struct brief_fault {
    enum brief_kind kind;
    uint32_t machine, other;
    uint32_t database;         /* whose master BRIEF_FAILOVER moves */
    uint32_t apart;            /* BRIEF_EVICTION gives this database a limit of its own, */
    bool squeezes_apart;       /* and makes that one too small, or else `maxmemory` */
    uint64_t begin_us, end_us; /* true time */
    bool is_on;
    struct instant began; /* the machine's clocks */
};

/* Gives the running nodes a `maxmemory`: they evict nothing in the first second with one. */
void brief_faults_prepare(struct world *world);

/* Begins it, unless its machine does not run. */
void brief_fault_begin(struct brief_fault *fault, struct world *world, struct prng *prng);

/* Ends it, if it is on. */
void brief_fault_end(struct brief_fault *fault, struct world *world);

#endif
