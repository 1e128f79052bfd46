/* When the faults of a fuzz run have lasted. Times are true times. */
#ifndef RD_SIM_WORKLOAD_FAULT_TIMES_H
#define RD_SIM_WORKLOAD_FAULT_TIMES_H

#include <stddef.h>
#include <stdint.h>

/* The longest pause between two dials, and the timeout of one that was lost. */
#define FAULT_RECOVERY_US 2500000

struct fault_time {
    uint64_t from_us, to_us;
    bool parts; /* it may keep nodes that run from hearing each other in time */
};

struct fault_times {          /* a zeroed struct: there were none */
    struct fault_time *items; /* owned */
    size_t count, cap;
};

enum fault_times_scope {
    FAULTS_THEMSELVES,
    FAULTS_AND_RECOVERY, /* and the seconds in which nodes dial and probe each other again */
    FAULTS_THAT_PART     /* the same, of only those that part nodes */
};

/* Notes a fault. */
void fault_times_add(struct fault_times *times, uint64_t from_us, uint64_t to_us, bool parts);

/* True if one of them has lasted at some time from `from_us` to `to_us`. */
bool fault_times_meet(const struct fault_times *times, enum fault_times_scope scope,
                      uint64_t from_us, uint64_t to_us);

/* Frees all; the struct is empty and usable again. */
void fault_times_free(struct fault_times *times);

#endif
