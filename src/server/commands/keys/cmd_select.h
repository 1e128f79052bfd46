/* The number of a database, as an argument. */
#ifndef RD_SERVER_COMMANDS_KEYS_CMD_SELECT_H
#define RD_SERVER_COMMANDS_KEYS_CMD_SELECT_H

#include <stddef.h>
#include <stdint.h>

struct call;

/* Parses argument `index`, the number of a database. Writes the error and returns false if there is
 * no such one. */
bool database_of_arg(struct call *call, size_t index, uint32_t *out);

#endif
