/* Linearizable reads for requests that read the rows of a strict database directly: scans, DYNGET,
 * WATCH.
 *
 * A command is acknowledged when a majority has it in their logs, and gets into their rows a moment
 * later. So such a request first sends a TASK_BARRIER, which the owner answers when a majority has
 * stored all earlier entries. Then it reads a majority of the home replicas. It finds every write
 * that anybody has seen, and rows have nothing that is not committed: so it is linearizable.
 *
 * A flush scans in that way, and has the owner delete each key. */
#ifndef RD_REPLICATION_OWNER_STRICT_BARRIER_H
#define RD_REPLICATION_OWNER_STRICT_BARRIER_H

#include "replication/owner/common/state.h"

/* A PART_BARRIER has ended with `reply`, which is NULL without memory, and may be emptied. */
void barrier_on_part(struct owners *owners, struct barrier *barrier, struct client_reply *reply);

/* Continues the requests whose barrier, scan or deletions have ended. */
void barriers_advance(struct owners *owners);

/* Frees all; nobody is answered. */
void barriers_free(struct owners *owners);

/* Does owners_read_strictly (owners.h). */
void barrier_read(struct owners *owners, const struct client_request *client, uint32_t database);

/* Does owners_pass_barriers (owners.h). */
bool barriers_pass_own(struct owners *owners, uint64_t token);

/* A PART_OWN_BARRIER has ended with `reply`, which is NULL without memory. */
void barrier_on_own(const struct requester *from, const struct client_reply *reply);

#endif
