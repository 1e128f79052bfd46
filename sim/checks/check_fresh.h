/* No read of a whole database is stale, and none goes backwards.
 *
 * A key counts up from 1, one write at a time, and may then go for good: it is deleted, expires or
 * is evicted. So its states have one order, and a read must show at least the latest state that a
 * client had been told of when the read began, by the reply to a write or to another read. */
#ifndef RD_SIM_CHECKS_CHECK_FRESH_H
#define RD_SIM_CHECKS_CHECK_FRESH_H

#include "sim/checks/facts.h"
#include "sim/world/history.h"

/* States beside the values 1, 2, ... */
#define FRESH_ABSENT 0               /* not written yet; in a reply it may mean FRESH_GONE */
#define FRESH_THERE (UINT32_MAX - 1) /* only in a reply: some value */
#define FRESH_GONE UINT32_MAX

/* A state, and the request that has told of it first. */
struct fresh_state {
    uint32_t value;
    const struct op *witness; /* borrowed; NULL with FRESH_ABSENT */
};

/* What clients know of a key. Zeroed: nothing. */
struct fresh_knowledge {
    struct fresh_state written, read;
};

/* What a read has shown of one key. */
struct fresh_sighting {
    const struct op *read;
    uint32_t key_number; /* for the verdict */
    uint32_t value;
    bool may_be_gone;             /* something may have removed the key */
    struct fresh_knowledge prior; /* when the read began */
    enum excuse of_staleness;     /* lets it miss `prior.written` */
    enum excuse of_going_back;    /* lets it miss `prior.read`; it then teaches nothing either */
};

/* Judges it, and adds what it has shown to `known`. Returns true if that was news. Appends a
 * sentence to `violation` if it is wrong, unless there is one already. */
bool check_fresh(const struct fresh_sighting *sighting, struct fresh_knowledge *known,
                 struct facts *facts, struct buf *violation);

#endif
