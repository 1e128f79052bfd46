/* What a seed means for a run of whole servers: how many there are, and which faults they suffer.
 * The seed's remainder chooses a *mode*, which aims at one kind of trouble. */
#ifndef RD_SIM_SERVERS_SITE_PLAN_H
#define RD_SIM_SERVERS_SITE_PLAN_H

#include <stdint.h>

/* X(name, text). There is one at a time. */
#define SITE_FAULTS(X)                                                                             \
    X(PAUSE, "pauses")                                                                             \
    X(LONELINESS, "pauses of all nodes but one")                                                   \
    X(BRIEF_CUT, "brief cuts of a node")                                                           \
    X(LURING_CUT, "cuts of a node to which clients then move")                                     \
    X(LONG_CUT, "long cuts of a node, and of some clients")                                        \
    X(LINK_CUT, "cuts of one link of a node, or all but one")                                      \
    X(KILL, "kills")                                                                               \
    X(STOP, "stops by SIGTERM")                                                                    \
    X(ADD, "added nodes")                                                                          \
    X(REBUILD, "rebuilt nodes")                                                                    \
    X(SLOW_SYNCS, "spells of slow syncs on all disks")                                             \
    X(FAILOVER, "moves of the master")

#define SITE_FAULTS_ENUM(name, text) SITE_##name,
enum site_fault { SITE_FAULTS(SITE_FAULTS_ENUM) SITE_FAULT_COUNT };
#undef SITE_FAULTS_ENUM

/* When the prefix s: is spread, or brought back. */
enum site_spreading { SPREADS_NEVER, SPREADS_AT_FIRST, SPREADS_AT_ANY_TIME, SPREADS_BEFORE_FAULTS };

struct site_plan {
    const char *mode;
    int nodes; /* that found the cluster */
    bool has_leases;
    int wait_s;      /* standalone-wait */
    unsigned faults; /* bit i: site_fault i may happen */
    enum site_spreading spreading;
    bool only_flushes; /* no other clients run, and each flush meets a fault */
    bool has_regions;  /* one, with all nodes */
    bool is_calm;      /* no client may be kept waiting, get an error or lose its connection */
};

/* Draws the plan of a seed. */
struct site_plan site_plan_of(uint64_t seed);

#endif
