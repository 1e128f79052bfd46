/* The expiries that a node has heard of lately, so that it knows one that comes again.
 *
 * Each is remembered for 30 to 60 seconds, or until 750,000 later ones have come. That takes 16 MB
 * at most. */
#ifndef RD_REPLICATION_CORE_DUE_RECENT_EXPIRIES_H
#define RD_REPLICATION_CORE_DUE_RECENT_EXPIRIES_H

#include "base/id_set.h"

#define RECENT_EXPIRIES_US 30000000 /* so long each is remembered at least */

/* Those of one period. */
struct expiry_generation {
    struct id_set ids;
    uint64_t last_ms; /* the latest of their times */
};

struct recent_expiries {
    struct expiry_generation young, old;
    uint64_t turned_us;    /* monotonic: the first tick of `young`; 0: it has had none */
    uint64_t forgotten_ms; /* the latest time of one that has been forgotten */
};

/* Starts empty. `seed`: as in struct id_set. */
void recent_expiries_init(struct recent_expiries *recent, uint64_t seed);

/* Frees what it owns. */
void recent_expiries_free(struct recent_expiries *recent);

/* True if the expiry with this id is remembered. */
bool recent_expiries_has(const struct recent_expiries *recent, uint64_t id);

/* Remembers one that happened at the wall time `at_ms`, if there is memory for that. */
void recent_expiries_add(struct recent_expiries *recent, uint64_t id, uint64_t at_ms);

/* Forgets old ones. To be called about each PEERS_TICK_US. */
void recent_expiries_tick(struct recent_expiries *recent, uint64_t mono_us);

#endif
