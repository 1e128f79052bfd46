/* Remembers which values of plain SETs commands have seen.
 *
 * A command sees only the newest of a key's values, and its write removes them all. A SET that is
 * still open and finds its value gone cannot tell whether that has taken effect, so it asks the
 * owner (set_barrier.h).
 *
 * The notes are a cache of fixed size. Without a note the SET writes again, so losing one never
 * loses a write. A note counts only in the epoch that made it, since a takeover may discard the
 * command. */
#ifndef RD_REPLICATION_OWNER_EXECUTION_SEEN_VALUES_H
#define RD_REPLICATION_OWNER_EXECUTION_SEEN_VALUES_H

#include "replication/owner/common/state.h"

/* Notes the values that the commands of `entry` have seen. Its drafts must be open, and it must be
 * appended next, in `epoch`. Without memory nothing is noted. */
void seen_values_note(struct owners *owners, uint64_t epoch, const struct entry *entry);

/* The payload of a TASK_REFRESH that asks about the value with `dot`. The caller owns `*out`.
 * Error: RD_ENOMEM. */
enum rd_err seen_values_ask(struct resp_slice key, const struct dot *dot, struct blob **out);

/* Adds the answer to the result of a TASK_REFRESH, if it has asked. All commands before it must
 * have been computed. */
void seen_values_answer(const struct owners *owners, uint64_t epoch, struct owner_command *command);

/* True if that reply says that a command has seen the value. */
bool seen_values_is_seen(const struct client_reply *reply);

#endif
