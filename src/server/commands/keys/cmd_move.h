/* Keys that go to another database. */
#ifndef RD_SERVER_COMMANDS_KEYS_CMD_MOVE_H
#define RD_SERVER_COMMANDS_KEYS_CMD_MOVE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "exec/types/command.h"

struct call;

/* Parses argument `index`, the number of a database. Writes the error and returns false if there is
 * no such one. */
bool database_of_arg(struct call *call, size_t index, uint32_t *out);

/* COPY to another database: argument 1 is the source, argument 2 the destination, named as in the
 * connection's own one. `only_new`: a key that is there stays as it is. */
enum call_progress move_copy(struct call *call, uint32_t database, bool only_new);

#endif
