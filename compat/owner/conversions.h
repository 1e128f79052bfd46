/* Finds what release 0.2.0 has stored of large collections, and has it converted
 * (conversion_step.h): keys with pages, dead pages, and long rows that are to become trees. Short
 * rows stay as they are until they are written.
 *
 *     the sweep: a scan of all rows --> jobs, one at a time --> again, until it finds nothing
 *     a command on a key with pages  --> an urgent job, at once
 *
 * A job sends steps to the owner of its key until that says it has ended. Each home replica has a
 * job of its own for a key, so any of them can finish it. Nothing but the rows tells how far it is.
 *
 * The sweep runs in a cluster that has had an older release. Once it has
 * found nothing, the row STORE_META "converted" says so to later starts. */
#ifndef RD_COMPAT_OWNER_CONVERSIONS_H
#define RD_COMPAT_OWNER_CONVERSIONS_H

#include "replication/owner/common/state.h"

/* The reply of a step, as one byte. */
enum conversion_progress { CONVERSION_ENDED, CONVERSION_GOES_ON, CONVERSION_WAITS };

/* Frees all. */
void conversions_free(struct conversions *conversions);

/* Goes on with the sweep and the jobs; to be called about each PEERS_TICK_US. */
void conversions_tick(struct owners *owners);

/* Goes on with the sweep, as far as the budget of background work allows. */
void conversions_read_on(struct owners *owners);

/* A page of a scan with SCAN_CONVERSIONS. */
void conversions_scanned(struct owners *owners, uint64_t token, enum rd_err err,
                         const struct scanned_row *rows, size_t count, bool end);

/* Has the key converted at once. Without memory nothing happens. */
void conversions_hurry(struct owners *owners, struct blob *key);

/* True if a command has to wait for an urgent job of this node. */
bool conversions_hold_up(const struct conversions *conversions,
                         const struct owner_command *command);

/* A step that this node has sent has ended. Its reply is `progress`, or none. */
void conversions_on_step(struct owners *owners, const struct owner_command *command,
                         struct resp_slice progress);

/* An object of an old disk is being adopted under `key`. */
void conversions_note_adoption(struct owners *owners, struct resp_slice key,
                               const struct object *object);

/* How many keys are known to be left, plus 1 while a sweep is still to come or under way. */
uint64_t conversions_pending(const struct owners *owners);

/* The row STORE_META "converted" that the store has; NULL: none. Before the first step. */
void conversions_restore(struct owners *owners, const struct blob *row);

/* Emits that row as part of a batch, if it has changed. True: it has. */
bool conversions_flush(struct owners *owners);

#endif
