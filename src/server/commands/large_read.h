/* For commands that have read the object of a key, and found a large collection
 * (replication/values/large.h): how they get what is in its pages. */
#ifndef RD_SERVER_COMMANDS_LARGE_READ_H
#define RD_SERVER_COMMANDS_LARGE_READ_H

#include "server/clients/call.h"

/* True if `reply` has a large collection, and has not come from large_read_element. */
bool large_read_is_needed(const struct call *call, struct client_reply *reply);

/* Takes over its object, reads the pages, and calls
 * on_reply once more. The object then has the siblings of the element call->argv[element] that are
 * in pages, too. The key is argv[1], and the arguments have been kept. Uses call->state. */
enum call_progress large_read_element(struct call *call, struct client_reply *reply,
                                      size_t element);

#endif
