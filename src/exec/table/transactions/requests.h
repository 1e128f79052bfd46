/* What a node is asked for a command or a transaction, and how a command that only reads is
 * computed from the object that a read has brought. The server and the simulator's clients both go
 * through these. */
#ifndef RD_EXEC_TABLE_TRANSACTIONS_REQUESTS_H
#define RD_EXEC_TABLE_TRANSACTIONS_REQUESTS_H

#include "exec/types/command.h"
#include "replication/core/client_op.h"

struct transaction_keys;
struct tree_access;

/* Fills `request` so that a home replica computes a command on one key. request->value is a new
 * reference, and the key is borrowed from `argv`. Errors: RD_ENOMEM, RD_ETOOBIG. */
enum rd_err request_for_command(const struct command *row, const struct resp_slice *argv,
                                size_t argc, int proto, struct client_request *request);

/* Completes `request`, whose value is a packed transaction on `keys`: one or more, of one slot. It
 * borrows from `keys` and from `others`, which is empty before and the caller's to free. Error:
 * RD_ENOMEM. */
enum rd_err request_for_keys(const struct transaction_keys *keys, struct buf *others,
                             struct client_request *request);

/* True if what `object` shows at `now_ms` is a collection that only a replica can read. */
bool request_needs_replica(const struct object *object, uint64_t now_ms);

/* Makes `op`, which has its time and seed, see what `object` holds. `trees`: for its nodes; NULL:
 * they are elsewhere. Free `*elements` with elements_free after a success. Errors: RD_ENOMEM,
 * those of reading nodes; RD_EAGAIN if it has nodes and there are no `trees`, or still has pages
 * (compat/page.h). */
enum rd_err request_open_object(const struct object *object, const struct tree_access *trees,
                                struct value_op *op, struct elements *elements);

#endif
