/* A command that has to wait for its keys makes way for those that do not.
 *
 * A sender's commands are computed in the order of their ids (sessions.h). So the owner cannot pass
 * one over. It returns it instead, and keeps its order, its keys and its job: the command is
 * parked. Its sender asks for it in each tick, with a short command that has a new id, and holds
 * back the later commands of its connection. To the log it has not run. So the sender sends it
 * whole to the next owner, and an owner may forget it at any time.
 *
 * Commands that wait for a job, a row or a pull are in line for all their keys, and later ones do
 * not pass them. One that waits only for its turn is in no line itself. Otherwise the line of a
 * busy key, in which each command takes a tick, would never end. */
#ifndef RD_REPLICATION_OWNER_EXECUTION_PARKING_H
#define RD_REPLICATION_OWNER_EXECUTION_PARKING_H

#include "replication/owner/common/state.h"

/* True if another command is before it in the line of one of its keys. */
bool parking_is_behind(const struct command *command);

/* The first command behind `command` in the queue that could go on if those before it made way;
 * NULL: there is none. */
const struct command *parking_find_passer(const struct partition *partition,
                                          const struct command *command);

/* True if a command of the queue, which is not ready, may be made to give way. */
bool parking_is_due(const struct owners *owners, const struct command *command);

/* Gives such a command its result: it is parked, or returned if it cannot be kept. */
void parking_decide(struct owners *owners, struct command *command);

/* Keeps what a command has whose result says that it is parked, before it leaves the queue. */
void parking_keep(struct owners *owners, struct term *term, struct command *command);

/* Gives a command with a `parked_id` what was kept of it. False: nothing is kept. */
bool parking_resume(struct owners *owners, struct term *term, struct command *command);

/* Forgets the commands for which their senders have stopped asking. */
void parking_tick(struct owners *owners, struct term *term);

/* Forgets those of one sender, or all if `sender` is 0. */
void parking_forget(struct owners *owners, struct term *term, uint64_t sender);

#endif
