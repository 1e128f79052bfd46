/* What spread prefixes (replication/values/ring/spread_record.h) mean to a command.
 *
 * Every key first gets its whole name (key_names.h). Both heads have one length, so the key is then
 * renamed in place where the record says so. */
#ifndef RD_EXEC_TABLE_TRANSACTIONS_SPREAD_NAMES_H
#define RD_EXEC_TABLE_TRANSACTIONS_SPREAD_NAMES_H

#include "exec/table/transactions/transaction_walk.h"
#include "replication/values/ring/spread_record.h"

/* Gives a stored key the name that commands use under `record`, which may be NULL. The bytes of the
 * key must be the caller's own. Returns the key's rule, or NULL. */
const struct spread_rule *spread_names_apply(const struct spread_record *record,
                                             struct resp_slice key);

/* True if a rule of `database` that is held has names that begin with `prefix`. */
bool spread_names_hold_prefix(const struct spread_record *record, uint32_t database,
                              struct resp_slice prefix);

/* A *batch* is a transaction without WATCH whose keys are all spread, and whose commands all have
 * the same one of the last two roles. It may have keys of any slots, and is one step in each. */
enum batch_role {
    BATCH_NEVER,
    BATCH_READS,
    BATCH_WRITES /* it sets a string or an expiry, or deletes */
};

/* The role that a command can have in a batch. */
enum batch_role spread_names_batch_role(const struct command_view *command);

#endif
