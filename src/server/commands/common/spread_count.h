/* DBSIZE where prefixes are spread.
 *
 * Stores count the spread keys of all databases together with the keys of database 0. So the first
 * SPREAD_COUNT_SAMPLE_KEYS of these are listed, which are in the order of hashes, and the database
 * gets its share of the count. That is exact if there are no more, or if all are of one
 * database. */
#ifndef RD_SERVER_COMMANDS_COMMON_SPREAD_COUNT_H
#define RD_SERVER_COMMANDS_COMMON_SPREAD_COUNT_H

#include "server/clients/client_types.h"

#define SPREAD_COUNT_SAMPLE_KEYS 1024

/* True if CLIENT_COUNT does not give the size of `database`. */
bool spread_count_is_needed(const struct call *call, uint32_t database);

/* Counts the keys of `database`, and goes on with `counted` as if one CLIENT_COUNT had been
 * answered, perhaps at once. call->state and call->on_reply are this function's meanwhile. */
enum call_progress spread_count(struct call *call, uint32_t database, reply_fn *counted);

#endif
