/* The siblings of a key, or of one of its elements, for DYNGET and DYNSIBLINGS. */
#ifndef RD_SERVER_COMMANDS_KEYS_SIBLING_LIST_H
#define RD_SERVER_COMMANDS_KEYS_SIBLING_LIST_H

#include "server/clients/calls/call.h"
#include "server/commands/keys/sibling_view.h"

/* Writes the reply of such a command. `siblings` are newest first, with what has expired; all is
 * borrowed. `read`: of the key, which was not later than they were read. */
typedef enum call_progress sibling_list_fn(struct call *call, const struct client_reply *read,
                                           const struct element_sibling *siblings, size_t count);

/* What a command wants of the key call->argv[1]. */
struct sibling_request {
    bool has_elements; /* false: only strings */
    size_t element;    /* the argument that names the only one that matters; 0: all do */
    sibling_list_fn *finish;
};

/* Goes on with the reply to a read of that key, and asks its owner if that is needed. The arguments
 * have been kept. Uses call->state, and may take all that `reply` has. */
enum call_progress sibling_list(struct call *call, struct client_reply *reply,
                                const struct sibling_request *request);

#endif
