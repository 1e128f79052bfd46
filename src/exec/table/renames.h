/* rename-command: from the name that a client or script uses to the name in the command table.
 *
 * Transactions and other nodes only see the table's names. The list of renames is bytes, because
 * it travels with each script: that obeys its client's node, wherever it runs. */
#ifndef RD_EXEC_TABLE_RENAMES_H
#define RD_EXEC_TABLE_RENAMES_H

#include "base/buf.h"
#include "resp/slice.h"

/* Under this question (questions.h) a script is given the list, without having asked. */
#define RENAMES_QUESTION "renames"

/* Adds that the command which is called `from` so far is called `to`; empty: it is disabled. Both
 * are copied. Error: RD_ENOMEM, nothing changed. */
enum rd_err renames_add(struct buf *renames, struct resp_slice from, struct resp_slice to);

/* The table's name for what a client calls `name`, in any case; empty if that name has been taken
 * away. Borrows from the arguments. */
struct resp_slice renames_resolve(const struct buf *renames, struct resp_slice name);

/* Resolves the first of the arguments. If that changes it, *argv becomes a copy of the slices,
 * which is also returned in *copy, for free(). Else neither is touched. Error: RD_ENOMEM. */
enum rd_err renames_apply(const struct buf *renames, const struct resp_slice **argv, size_t argc,
                          struct resp_slice **copy);

#endif
