/* Decides whether a plain SET needs another round, and what that writes. op_write.h sends it.
 *
 * The first round replaces only what the coordinator had, so other replicas may keep siblings
 * beside the value, and report them.
 *
 * 1. What the first W home replicas report must be replaced too: it may have been acknowledged
 *    before the SET began. If fallback replicas counted, that can take more than two rounds.
 * 2. If the value has been replaced meanwhile, it must not come back. The round only removes what
 *    the first one met. Likewise if it has got an expiry, which must stay.
 * 3. If it is the newest value, it keeps its dot. Under a new one it would come back after a GETDEL
 *    has taken it under the first. There are two conditions: its stamp leads by so much that no
 *    running command can hide it, and the coordinator cannot have used that dot before.
 * 4. Otherwise it is written again under a new dot. So is one that a command may have removed
 *    without seeing it. Only the owner knows what commands have seen (owner/set_barrier.h).
 *
 * `known` is the coordinator's copy, merged with the reports. All pointers are borrowed. */
#ifndef RD_REPLICATION_REQUESTS_WRITE_SECOND_ROUND_H
#define RD_REPLICATION_REQUESTS_WRITE_SECOND_ROUND_H

#include "replication/requests/common/coordinator.h"

/* Rule 1: keeps the report of `target`, whose answer has an object. Errors as of object_merge. */
enum rd_err second_round_note(const struct coordinator *co, struct request *request,
                              const struct write_target *target, const struct write_answer *answer);

/* True if the reports of this round call for another. */
bool second_round_is_needed(const struct op_write *op);

/* True if rule 2 applies. */
bool second_round_only_clears(const struct coordinator *co, const struct request *request,
                              const struct object *known);

/* Applies rule 2 to `next`, which begins as `known`. `entry` holds the coordinator's copy. Errors
 * as of new_object_make. */
enum rd_err second_round_clear(struct coordinator *co, struct request *request,
                               const struct replica_entry *entry, struct object *next);

/* True if rule 3 applies. */
bool second_round_keeps_dot(const struct coordinator *co, const struct request *request,
                            const struct object *known);

/* True if rule 4 may apply, and the owner has yet to be asked. */
bool second_round_needs_barrier(const struct coordinator *co, const struct request *request,
                                const struct object *known);

#endif
