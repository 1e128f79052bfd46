/* What the commands that wait do when they need not: BLPOP and its kin in a transaction, and each
 * time one tries (server/commands/keys/blocking.h). Most do what their plain relative does. */
#ifndef RD_EXEC_TYPES_WAITING_H
#define RD_EXEC_TYPES_WAITING_H

#include "exec/types/value.h"
#include "replication/collection/element/kind.h"

/* Parses their timeout, in seconds, into milliseconds, rounded up; 0: for ever. Returns Redis's
 * error, or NULL. */
const char *value_timeout(struct resp_slice text, uint64_t now_ms, int64_t *out_ms);

/* Runs `fn` as if the command were its relative, whose arguments are `argc` from number `first` on.
 * What is wrong with them is said before what is wrong with the timeout. */
void waiting_run_as(struct value_op *op, value_fn *fn, const char *name, size_t first, size_t argc,
                    size_t timeout_at);

/* The beginning of a reply: the key that holds something. False: none does, or the wrong type, and
 * that is written. */
bool waiting_begin_reply(struct value_op *op, enum kind kind, size_t parts, size_t *place);

#endif
