/* Remembers which values of plain SETs commands have seen.
 *
 * A command sees only the newest of a key's values, and its write removes them all. A SET that is
 * still open and finds its value gone cannot tell whether that has taken effect, so it asks the
 * owner (set_barrier.h).
 *
 * The notes are a cache of fixed size. Without a note the SET writes again, so losing one never
 * loses a write. A note counts only in the epoch that made it, since a takeover may discard the
 * command. But if a term ends with all its commands answered, as in a planned move of the master,
 * its notes count in any epoch. The followers get them before its ENDED. They pass them on with a
 * promise, since the next owner may win before it hears from the last one. */
#ifndef RD_REPLICATION_OWNER_EXECUTION_SEEN_VALUES_H
#define RD_REPLICATION_OWNER_EXECUTION_SEEN_VALUES_H

#include "replication/owner/common/state.h"

/* Notes the values that the commands of `entry` have seen. Its drafts must be open, and it must be
 * appended next, in the partition's term. Without memory nothing is noted. */
void seen_values_note(struct owners *owners, struct partition *partition,
                      const struct entry *entry);

/* The partition's term is ending. Sends its notes to all that have followed, and to this node, if
 * all its commands have been answered. */
void seen_values_end_term(struct owners *owners, struct partition *partition);

/* Takes a SEEN. */
void seen_values_on_message(struct owners *owners, struct partition *partition,
                            const struct owner_message *message);

/* Sends `member` the notes that a SEEN has brought. This node must not be the owner. */
void seen_values_pass_on(struct owners *owners, const struct partition *partition, uint16_t member);

/* The payload of a TASK_REFRESH that asks about the value with `dot`. The caller owns `*out`.
 * Error: RD_ENOMEM. */
enum rd_err seen_values_ask(struct resp_slice key, const struct dot *dot, struct blob **out);

/* Adds the answer to the result of a TASK_REFRESH, if it has asked. All commands before it must
 * have been computed. */
void seen_values_answer(const struct owners *owners, uint64_t epoch, struct owner_command *command);

/* True if that reply says that a command has seen the value. */
bool seen_values_is_seen(const struct client_reply *reply);

#endif
