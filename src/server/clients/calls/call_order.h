/* For which of its connection's earlier calls a new one waits.
 *
 * A connection has a lane (lanes.h) for each slot, and in a cluster of one node one lane for all.
 * The calls of a lane take effect in their order. Most of them are one request that the node keeps
 * in order, and any number of those are in flight together (call_chain).
 *
 * Calls of different lanes run side by side if all are plain commands, or all are scripts that list
 * no keys. Otherwise, and always with ordered-pipelines, the new call is a barrier: it waits for
 * all before it. So does one that is whole (command.h), and nothing behind that is taken until it
 * has ended. Spread keys have a lane for each slot too, and run beside each other only. */
#ifndef RD_SERVER_CLIENTS_CALLS_CALL_ORDER_H
#define RD_SERVER_CLIENTS_CALLS_CALL_ORDER_H

#include <stdint.h>

#include "base/err.h"
#include "resp/slice.h"

struct call;
struct command_keys;

/* Lines up the newest call of a connection, whose keys have their stored names: it may run when
 * call->waiting is 0. An EXEC may take the connection's transaction along, as its state. Earlier
 * calls may become ready, so call_run_ready must follow. Error: RD_ENOMEM, nothing was claimed. */
enum rd_err call_order_line_up(struct call *call, const struct command_keys *keys);

/* Gives the requests about each of two keys a `connection` (client_op.h) that no other request in
 * flight has. For a running call that is whole, or holds the lanes of both keys. */
void call_order_name_two(const struct call *call, const struct resp_slice keys[2],
                         uint64_t connections[2]);

/* True if the call's database lies in one slot, and none of its keys is spread. */
bool call_is_of_whole_database(const struct call *call);

/* True if it is a strict one, in which each command is one step at the owner. */
bool call_is_of_strict_database(const struct call *call);

#endif
