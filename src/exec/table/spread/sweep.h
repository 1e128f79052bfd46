/* The sweep of a mover (mover.h): lists the keys that still lie under old names, and has each one
 * moved. It walks each database once for each direction in which its rules move. A pass in which a
 * move has failed is repeated. After any other, all members sync, so that no power failure brings
 * an old name back. If one does not, or has restarted during the pass, it may have lost deletions:
 * then the change is over only when a further pass has found nothing.
 *
 * In a change that was turned round, one home replica alone may have a copy under an old name
 * (replication/node/witnesses.h). So all are listed then, as long as they answer.
 *
 * It lists many keys ahead, and moves them in the order of their spread slots. So the copies that
 * are in flight go to few partitions, and share their logs' frames and commits. All of it is paid
 * from the node's background budget (replication/core/pacing/budget.h).
 *
 * Nothing of it is stored. A member that takes over begins anew, and finds what is left. */
#ifndef RD_EXEC_TABLE_SPREAD_SWEEP_H
#define RD_EXEC_TABLE_SPREAD_SWEEP_H

#include "exec/table/spread/move_set.h"
#include "exec/table/spread/slot_queue.h"

#define SWEEP_MOST_MOVES 1024 /* at once */

enum sweep_step { SWEEP_OFF, SWEEP_LISTS, SWEEP_SYNCS, SWEEP_OVER };

struct sweep;

struct sweep_lane {
    struct move_waiter waiter; /* first: the one stands for the other */
    struct sweep *sweep;
    struct sweep_lane *next; /* of the idle ones */
};

/* Zeroed but for the first two, which are borrowed: it is off. */
struct sweep {
    struct move_set *moves;
    const struct spread_record *record;
    enum sweep_step step;
    char trouble[sizeof(((struct client_reply *)0)->text)]; /* as in struct mover_progress */
    /* The rest is private. */
    uint32_t rule;            /* the first one of the walk that is under way */
    uint64_t cursor;          /* of that walk, */
    struct blob *after_key;   /* with a reference, or NULL */
    struct slot_queue listed; /* keys whose moves have yet to begin */
    bool is_draining;         /* these are moved before more are listed */
    bool is_asking;           /* its request is in flight, */
    bool is_stale;            /* and was sent before it last stopped */
    bool has_failures;        /* in this pass */
    bool has_wasted_copy;     /* one of them was of a large key that had been read */
    bool is_repeated;         /* an earlier pass had some */
    bool is_confirming;       /* it follows a sync, and has found no key */
    bool lists_all;           /* it asks all home replicas */
    uint64_t began_us;        /* of this pass; monotonic, like the next */
    uint64_t rest_until_us;
    uint32_t busy, window; /* lanes that wait, and how many may */
    struct sweep_lane *idle;
    struct sweep_lane lanes[SWEEP_MOST_MOVES];
};

/* Begins a first pass by the record, which stays as it is until sweep_stop. */
void sweep_start(struct sweep *sweep);

/* Turns it off, and frees what it owns. Moves that it has begun end by themselves. */
void sweep_stop(struct sweep *sweep);

/* Does what has become possible. To be called after each event. */
void sweep_run(struct sweep *sweep);

/* True if it has more moves to begin, and room for them. */
bool sweep_has_more(const struct sweep *sweep);

/* Takes the answer with MOVE_SET_OTHER_TAG. */
void sweep_on_reply(struct sweep *sweep, struct client_reply *reply);

#endif
