/* SMEMBERS, HGETALL, HKEYS and HVALS of a set or hash with pages (replication/values/large.h).
 *
 * The node that was asked reads one page after the other, and serves other clients in between.
 * Every write changes the object of the key. So if that is the same afterwards, the reply is of one
 * moment. If not, the command is computed in one step after all, unless there are too many elements
 * for that: then the reply promises what a full SSCAN does, or is an error where it cannot.
 *
 * A long collection without pages is listed in such steps too. It has been read whole, so its reply
 * is of one moment. */
#ifndef RD_SERVER_COMMANDS_LARGE_LIST_H
#define RD_SERVER_COMMANDS_LARGE_LIST_H

#include "server/clients/call.h"

/* True if the call is one of these commands. */
bool large_list_is_for(const struct call *call);

/* True if the call is to be answered in steps: `head` holds only elements of the command's type,
 * and either is `paged` or has more than 8,192. */
bool large_list_takes(const struct call *call, const struct object *head, bool paged);

/* Answers such a call, whose arguments have been kept. `in_one_step` answers it in the other way;
 * NULL if there are no pages. Copies `head`, which shows the collection at `wall_ms`, and uses
 * call->state. */
enum call_progress large_list(struct call *call, const struct object *head, uint64_t wall_ms,
                              command_fn *in_one_step);

#endif
