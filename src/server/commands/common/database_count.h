/* The number of keys of a database, for DBSIZE. Usually one CLIENT_COUNT gives it.
 *
 * The owner of a whole database may lack rows, as it does when it has just returned and the others
 * could not wait for it. It says so, and then the keys are listed at a quorum, and counted.
 *
 * A second one counts its spread keys. A member that has just started may not know yet of which
 * databases its keys are (spread_counts.h). Then the spread keys of all databases and the keys of
 * database 0 are counted together, and the first DATABASE_COUNT_SAMPLE_KEYS of them, in the order
 * of hashes, give the database's share. */
#ifndef RD_SERVER_COMMANDS_COMMON_DATABASE_COUNT_H
#define RD_SERVER_COMMANDS_COMMON_DATABASE_COUNT_H

#include "server/clients/client_types.h"

#define DATABASE_COUNT_SAMPLE_KEYS 1024

/* Counts the keys of `database`, and goes on with `counted` as if one CLIENT_COUNT had been
 * answered, perhaps at once. call->state and call->on_reply are this function's meanwhile. */
enum call_progress database_count(struct call *call, uint32_t database, reply_fn *counted);

#endif
