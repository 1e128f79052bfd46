/* Looks for a key that is too large to move, before DYNCLUSTER SPREAD or UNSPREAD begins. That
 * takes one scan of the keys that would leave their place. A key that grows too large afterwards
 * stays where it is (exec/table/spread/key_move.h). */
#ifndef RD_SERVER_COMMANDS_ADMIN_SIZE_CHECK_H
#define RD_SERVER_COMMANDS_ADMIN_SIZE_CHECK_H

#include "server/clients/client_types.h"

/* The prefixes of a change: so many of the call's arguments, from `first` on. */
struct size_question {
    size_t first, count;
    bool is_outward; /* SPREAD */
};

/* Refuses the call, with the key's name, if there is such a key. Else goes on with `next`, which
 * finds the arguments kept and no call->state. Returns what a command's function is to return. */
enum call_progress size_check(struct call *call, struct size_question question, command_fn *next);

#endif
