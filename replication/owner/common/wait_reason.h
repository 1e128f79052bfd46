/* Why a queued command cannot run yet.
 *
 * Each time the executor tries a command it stores one reason, in `running.wait`. Parking, the
 * deadlines and the trace only read that. A new reason needs a row in waiting/waits.c, which says
 * how it is treated. Most are decided in waiting/readiness.c. */
#ifndef RD_REPLICATION_OWNER_COMMON_WAIT_REASON_H
#define RD_REPLICATION_OWNER_COMMON_WAIT_REASON_H

enum wait_reason {
    WAIT_NONE, /* it may run, has failed, or has not been tried */

    /* For other commands: */
    WAIT_LINE,         /* only for earlier ones in the wait queue of a key (rule 4 of parking.h) */
    WAIT_STALLED_LINE, /* for those, and it would wait for a lock or a row anyway */
    WAIT_LOCK,         /* for the background job that has locked one of its keys */
    WAIT_BLOCKED,      /* for the pop of a blocked client (blocked_clients.h) */

    /* For this node: */
    WAIT_JOB,   /* for its own background job */
    WAIT_ROW,   /* for a row from the disk */
    WAIT_PULL,  /* for a collection that this node is fetching from another replica */
    WAIT_STORE, /* at a sole replica: until earlier entries are stored */

    /* For a majority: */
    WAIT_HASHES,         /* for the followers' hashes (comparison.h) */
    WAIT_READING,        /* for a quorum read of a key */
    WAIT_SHARED_READING, /* the same in a shared log, where it holds up other partitions */
    WAIT_FETCH,          /* for followers to load its rows (fetches.h) */
    WAIT_CATCH_UP,       /* for a follower to fetch a collection (catch_up.h) */
    WAIT_LONG_CATCH_UP,  /* the same, which may take longer than request-timeout */

    /* For more nodes than a majority: */
    WAIT_MINORITY,         /* for their hashes or copies, as for its R or W */
    WAIT_WIDE_READING,     /* for a slow quorum read that all commands on the key need */
    WAIT_MINORITY_READING, /* for one in a shared log that only its own R or W needs */
    WAIT_HINTS,            /* for all members to say whether they keep hints (hint_search.h) */

    WAIT_REPLICAS, /* without an owner: W replicas are out of reach, or its time is up */
    WAIT_REASONS
};

#endif
