/* Keeps a command that has to wait from holding up the commands on other keys.
 *
 * The owner computes a sender's commands in the order of their ids (sessions.h), so it cannot skip
 * one. It *parks* it instead: the result says "not run, ask again", and the owner keeps the
 * command's arguments, keys and background job. A command is *stalled* while it waits for a job,
 * for a row from the disk, for a key from another replica, or for a follower's row (fetches.h). The
 * reason that it has stored (waits.h) decides which of these rules apply.
 *
 * 1. A command is parked only if a later one can then go on. One that waits for a row or a key gets
 *    two timer ticks (OWNERS_TICK_US) first.
 * 2. Its sender asks again in each tick, with a short command that has a new id and names the old
 *    one. Meanwhile it holds back the later commands of that connection. If the wait is expected to
 *    be brief, `existed` in the result has it ask at once. Only the first result may say so, or two
 *    such commands would make way for each other without end.
 * 3. To the log a parked command has not run. So the owner may forget it at any time: the sender
 *    then sends it whole again, as it does to a new owner.
 * 4. A command gets a *ticket*, a rising number, when it is first parked. A stalled one joins the
 *    wait queue (*line*) of each of its keys, which is sorted by ticket. No command begins while a
 *    line of its keys has an earlier ticket, so none starves. Short reads are exempt.
 * 5. A command that waits only because of rule 4 joins no line. A line advances by one command in a
 *    tick, so that of a busy key would otherwise grow without end.
 * 6. A command is also parked while it waits for more followers than a majority: at once if one is
 *    known to be far away. It joins no line, since other writes do not delay it.
 * 7. The commands behind it in its pipeline are then parked too, and asked for together with it.
 *    If they were returned, each would need its own trip to that follower. They join no line.
 *
 * An example: SORT of a is a long job, and other clients send LPUSH a and then INCR b. SORT and
 * LPUSH are parked, and join the line of a in that order. INCR runs.
 *
 * owners_check asserts the order of rule 4. */
#ifndef RD_REPLICATION_OWNER_WAITING_PARKING_H
#define RD_REPLICATION_OWNER_WAITING_PARKING_H

#include "replication/owner/common/state.h"

/* The first command behind `command` in the queue that could go on if those before it made way;
 * NULL: there is none. */
const struct owner_command *parking_find_passer(const struct owners *owners,
                                                const struct partition *partition,
                                                const struct owner_command *command);

/* True if a queued command, which has just been tried, has waited long enough to be parked. */
bool parking_is_due(const struct owners *owners, const struct term *term,
                    const struct owner_command *command);

/* Gives such a command its result: it is parked, or returned if it cannot be kept. */
void parking_decide(struct owners *owners, struct term *term, struct owner_command *command);

/* The same for a command whose predecessor has not run: it is returned, or parked by rule 7. */
void parking_decide_successor(struct owners *owners, const struct term *term,
                              struct owner_command *command);

/* Takes over the arguments, keys and job of a parked command, before it leaves the queue. Without
 * memory nothing is kept (rule 3). */
void parking_keep(struct owners *owners, struct term *term, struct owner_command *command);

/* Gives a command that asks again (rule 2) what was kept of it. False: nothing is kept. */
bool parking_resume(struct owners *owners, struct term *term, struct owner_command *command);

/* Forgets the commands for which their senders have stopped asking. */
void parking_tick(struct owners *owners, struct term *term);

/* Forgets those of one sender, or all if `sender` is 0. */
void parking_forget(struct owners *owners, struct term *term, uint64_t sender);

#endif
