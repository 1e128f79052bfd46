/* Replicates the changes of an entry as plain Dynamo writes (op_write.h), with their fallback
 * replicas and hints. That reaches the replicas which the log does not.
 *
 * An owner uses it for home replicas that are not following it, and for other regions. A node that
 * computes without an owner uses it for all replicas. Each change is one request, and all that go
 * to one peer share a frame. */
#ifndef RD_REPLICATION_OWNER_EXECUTION_FAN_OUT_H
#define RD_REPLICATION_OWNER_EXECUTION_FAN_OUT_H

#include "replication/owner/common/state.h"

/* Sends the next changes of an entry that is stored here. `stored`: a bit for each rank that has
 * it already. To be called again until fan_out_is_done. */
void fan_out_stored(struct owners *owners, struct entry *entry, const struct homes *homes,
                    uint32_t stored);

/* Sends all changes of an entry that is stored here to the other regions (far_write.h), once. */
void fan_out_far(struct owners *owners, struct entry *entry);

/* Stores all changes of an entry that is in no log, in one commit, and sends them. After an error
 * nothing has been written: RD_ENOQUORUM, RD_EOVERLOADED, RD_ETOOBIG, RD_ENOMEM. */
enum rd_err fan_out_unfenced(struct owners *owners, struct entry *entry, const struct homes *homes);

/* True if each change has reached W replicas, or has failed: then entry->err says how. */
static inline bool fan_out_is_done(const struct entry *entry) {
    return entry->written == entry->count && entry->unanswered == 0;
}

/* One of these requests has ended with `reply`, which is NULL without memory. */
void fan_out_on_answer(struct owners *owners, struct entry *entry,
                       const struct client_reply *reply);

#endif
