/* What all nodes agree on about scripts, and this node's copies of it (lease.h).
 *
 * The libraries of functions are one stored hash, with a field for each: so libraries that are
 * loaded on the two sides of a partition are all there afterwards. SCRIPT FLUSH writes a mark; a
 * node that finds a new one forgets the scripts that it has in memory. */
#ifndef RD_SERVER_COMMANDS_TRANSACTIONS_SCRIPT_COPIES_H
#define RD_SERVER_COMMANDS_TRANSACTIONS_SCRIPT_COPIES_H

#include "server/commands/transactions/lease.h"
#include "server/commands/transactions/library_set.h"

struct script_copies {
    struct lease flush_mark;
    struct lease libraries;
    struct library_set library_set;
};

/* The two values, for lease_use. */
extern const struct leased script_flush_mark, script_libraries;

/* The libraries as this node knows them. Borrowed until the call waits. */
const struct library_set *script_library_set(const struct call *call);

/* Makes empty copies. Error: RD_ENOMEM. */
enum rd_err script_copies_new(struct script_copies **out);

/* Frees them. NULL is ignored. */
void script_copies_free(struct script_copies *copies);

#endif
