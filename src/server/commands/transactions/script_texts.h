/* The texts of scripts, so that EVALSHA finds one at any node.
 *
 * A node has them in memory (script_cache.h). One that is used again, or loaded, is stored besides
 * as a value like any other, under a key that no client can name: so nodes that were away, or have
 * been started anew, read it when they are asked for it. Scripts that are run once are not stored:
 * there are applications that write a new one for each call. */
#ifndef RD_SERVER_COMMANDS_TRANSACTIONS_SCRIPT_TEXTS_H
#define RD_SERVER_COMMANDS_TRANSACTIONS_SCRIPT_TEXTS_H

#include "exec/lua/script.h"
#include "exec/types/command.h"

struct call;
struct transaction;

/* What goes on with a call when texts have been looked for, or stored. */
typedef enum call_progress script_texts_next(struct call *call, void *state);

/* Looks for those scripts among `names` that this node does not know, one after the other, and then
 * goes on with `next`, which finds in the cache what there is. `names` (SHA-1s in hex digits,
 * one behind the other) is taken over. `state` is the caller's: freed by `free_state` if the call
 * ends before. */
enum call_progress script_texts_find(struct call *call, struct buf *names, script_texts_next *next,
                                     void *state, void (*free_state)(void *state));

/* True if a script in the cache is to be stored before it runs: it is not known to stay stored for
 * a while, and that has not just been tried. */
bool script_texts_is_due(const struct call *call, const char name[SCRIPT_SHA_HEX + 1]);

/* Stores a script that is in the cache, unless it stays stored for a while, and goes on likewise.
 * Without enough replicas it is not stored, and `next` runs all the same. */
enum call_progress script_texts_store(struct call *call, const char name[SCRIPT_SHA_HEX + 1],
                                      script_texts_next *next, void *state,
                                      void (*free_state)(void *state));

/* ---- in transactions ------------------------------------------------------------------------- */

/* Makes the name of a script as nodes keep it. False: `given` cannot be one. */
bool script_texts_name(struct resp_slice given, char name[SCRIPT_SHA_HEX + 1]);

/* Adds a command to a transaction with other words in place of its first two. Errors: as
 * transaction_add. */
enum rd_err script_texts_add(struct call *call, struct transaction *transaction,
                             const struct resp_slice first_two[2], const struct resp_slice *argv,
                             size_t argc);

/* Adds what is to stand in place of a command to `transaction`. */
typedef enum rd_err script_texts_rewrite_fn(struct call *call, struct transaction *transaction,
                                            const struct resp_slice *argv, size_t argc, void *arg);

/* Replaces each command of a transaction by what `add` makes of it. After an error, which is one of
 * `add` or RD_ENOMEM, the transaction is as it was. */
enum rd_err script_texts_rewrite(struct call *call, struct transaction *transaction,
                                 script_texts_rewrite_fn *add, void *arg);

/* Makes EVALs of a transaction's EVALSHAs, with the texts that this node has: once for each text.
 * Its calls of functions get their libraries. Errors: as transaction_add. */
enum rd_err script_texts_fill_in(struct call *call, struct transaction *transaction);

#endif
