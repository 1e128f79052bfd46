/* While the replica counts change, writes have the copies that their client was told of.
 *
 * A client of its own connects again and again, sets a few new keys, and sends WAIT or WAITAOF
 * through the server's state machine. Then the stores are read behind the nodes' backs:
 *
 * - each of these keys is on as many machines as was counted;
 * - each earlier one is still on two home replicas, unless there was only one at some time. So a
 *   write that one lost disk would take is found, though no disk is lost. */
#ifndef RD_SIM_CHECKS_CHECK_COPIES_H
#define RD_SIM_CHECKS_CHECK_COPIES_H

#include "base/prng.h"
#include "sim/checks/facts.h"
#include "sim/workload/faults.h"
#include "sim/world/wait_round.h"

enum { COPY_CHECK_STEP = WORLD_USER_KIND + 22, COPY_CHECK_KEYS = 12 };

/* Zeroed but for the first four, which are borrowed. */
struct copy_check {
    struct world *world;
    struct faults *faults;
    struct facts *facts;
    struct buf *violation;
    bool is_ending; /* it makes no more requests */
    bool has_cut;   /* since places began to end */
    struct prng prng;
    uint32_t machine;                         /* of the connection */
    uint32_t count;                           /* of keys so far */
    const struct op *writes[COPY_CHECK_KEYS]; /* the latest ones, newest first */
    struct written written;
    struct replica_wait *wait; /* owned, like the next; NULL: there is none */
    struct wait_round *round;
};

/* Begins, if the plan goes below three replicas. */
void copy_check_start(struct copy_check *check, const struct plan *plan);

/* For the world's hooks: COPY_CHECK_STEP has come. */
void copy_check_step(struct copy_check *check);

/* Frees what it owns, after the world. */
void copy_check_free(struct copy_check *check);

#endif
