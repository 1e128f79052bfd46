/* Ends the extensions of deadlines (deadline_extension.h) when their causes have ended.
 *
 * An extension is an estimate for a slow machine, and mostly far too long. While it lasts, a node
 * that hangs is not replaced. So each node finds out how much long work is left in the cluster, and
 * shortens all its extensions to that, whichever way they have come:
 *
 *     cause                                    it has ended when
 *     a client's huge input                    the command has been read, or the client has gone
 *     many keys or bytes in a command          the command has been answered
 *     a long attempt                           the same
 *     a job                                    its rows have been stored
 *     a large entry                            it has left the log
 *     a large message or transfer              its lane has ended
 *     a large plain read or write              its request has ended
 *     a large commit                           the store has finished it
 *     a slow disk                              a commit has been quick
 *     what a peer has announced, or was sent   the peer says so, or its link has ended
 *
 * A node asks each peer that is taken to have work, in each tick, with WORK-LEFT. One that hangs
 * does not answer, and keeps its time. All nodes share one limit, since the work of one node makes
 * others wait. An answer has only the node's own work, or two would keep each other's time. */
#ifndef RD_REPLICATION_OWNER_WORK_LEFT_H
#define RD_REPLICATION_OWNER_WORK_LEFT_H

#include "replication/owner/common/state.h"

/* Asks the peers, and shortens the extensions. To be called about each PEERS_TICK_US. */
void work_left_tick(struct owners *owners);

/* Takes a WORK-LEFT. */
void work_left_on_message(struct owners *owners, uint16_t member,
                          const struct owner_message *message);

/* The disk may need `for_us` from now on: for a large commit, or because it is slow. */
void work_left_note_disk(struct owners *owners, uint64_t for_us);

/* That has ended. */
void work_left_end_disk(struct owners *owners);

#endif
