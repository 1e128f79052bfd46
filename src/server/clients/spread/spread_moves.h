/* Has a call wait until its keys have been moved to their new names (exec/table/spread/mover.h).
 *
 *     spread_moves_add...  ->  spread_moves_await, if call->spread.moves  ->  spread_moves_end
 *
 * The call keeps its lanes meanwhile, so later calls on the same keys stay behind it. At a
 * standalone port a move that lacks a quorum is tried again for standalone-wait seconds. */
#ifndef RD_SERVER_CLIENTS_SPREAD_SPREAD_MOVES_H
#define RD_SERVER_CLIENTS_SPREAD_SPREAD_MOVES_H

#include "exec/table/spread/move_set.h"
#include "server/clients/client_types.h"

#define SPREAD_MOVES_TEXT_BYTES 256

/* Adds a stored key (copied) to call->spread.moves, unless its prefix does not move. Error:
 * RD_ENOMEM; all keys are forgotten then. */
enum rd_err spread_moves_add(struct call *call, struct resp_slice key);

/* Parks the call, which is running and has such keys, until they are moved or one has failed.
 * `resume` is as for call_park. Returns CALL_WAITS. */
enum call_progress spread_moves_await(struct call *call, enum move_need need, command_fn *resume);

/* After MOVE_OR_DELETE: true if a key was deleted where it lay. With an error it may have been. */
bool spread_moves_have_deleted(const struct call *call);

/* Frees call->spread.moves, which may be NULL. Returns why a key could not be moved, or RD_OK.
 * Unless `text` is NULL, it has SPREAD_MOVES_TEXT_BYTES and may get a sentence for the client. */
enum rd_err spread_moves_end(struct call *call, char *text);

#endif
