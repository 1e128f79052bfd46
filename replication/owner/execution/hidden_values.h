/* Values of plain SETs that commands have removed without seeing them.
 *
 * A command sees only the newest of a key's values, and its write removes them all. The SET of a
 * hidden one may still be open, and must then write it again (step 4 of set_barrier.h). The new
 * object does not show which value the command saw, so the owner notes that.
 *
 * It has no notes of other owners, and drops old ones. So its answer also says how far back they
 * reach: to the last entry of another owner, or to its takeover if it may have missed one. */
#ifndef RD_REPLICATION_OWNER_EXECUTION_HIDDEN_VALUES_H
#define RD_REPLICATION_OWNER_EXECUTION_HIDDEN_VALUES_H

#include "replication/owner/common/state.h"

#define HIDDEN_VALUES_PROTOCOL 20 /* older owners ignore the question */

/* Notes the hidden values that `entry` removes. Its drafts must be open, and it must be appended
 * next. All times are monotonic. */
void hidden_values_note(struct hidden_values *hidden, const struct entry *entry, uint64_t now_us);

/* Frees all notes. Commands may have removed values up to `until_us`. */
static inline void hidden_values_forget(struct hidden_values *hidden, uint64_t until_us) {
    buf_free(&hidden->notes);
    hidden->since_us = most(hidden->since_us, until_us);
}

/* The payload of a TASK_REFRESH that asks about the value with `dot`. The caller owns `*out`.
 * Error: RD_ENOMEM. */
enum rd_err hidden_values_ask(struct resp_slice key, const struct dot *dot, struct blob **out);

/* Gives a TASK_REFRESH its result, with the answer if it has asked. */
void hidden_values_answer(const struct hidden_values *hidden, struct owner_command *command,
                          uint64_t now_us);

/* What that reply means for a SET that began `age_us` ago. */
enum write_removal hidden_values_read_answer(const struct client_reply *reply, uint64_t age_us);

#endif
