/* SYNC: a member is asked to sync all that it has stored, whatever its `appendfsync` is.
 *
 * The questions that have come since the last batch share the next one, which may be empty. The
 * driver syncs the store when it has committed that batch, and then they are answered.
 */
#ifndef RD_REPLICATION_REQUESTS_COMMON_SYNCS_H
#define RD_REPLICATION_REQUESTS_COMMON_SYNCS_H

#include "replication/requests/common/coordinator.h"

typedef void syncs_answer_fn(struct coordinator *co, uint64_t id, uint16_t member, bool synced);

/* Asks `member`, which may be this node, for the request `id`; op_sync_answer gets the answer.
 * False if none will come: there is no link or no memory, or its release does not know SYNC. */
bool syncs_ask(struct coordinator *co, uint16_t member, uint64_t id);

/* `member` has asked this node. False without memory: it is not answered. */
bool syncs_take(struct syncs *syncs, uint16_t member, uint64_t id);

/* True if questions wait for a batch. */
static inline bool syncs_wanted(const struct syncs *syncs) {
    return buf_len(&syncs->waiting) > 0;
}

/* Those questions go with the batch that is being closed. */
void syncs_flush(struct syncs *syncs);

/* That batch has ended: answers them; those of this node by calling `own`. */
void syncs_stored(struct coordinator *co, bool synced, syncs_answer_fn *own);

#endif
