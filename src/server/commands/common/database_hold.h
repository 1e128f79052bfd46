/* Keeps other clients' writes out of a whole database while a call lists or deletes its keys. The
 * owner does that: see replication/owner/leases/hold.h. */
#ifndef RD_SERVER_COMMANDS_COMMON_DATABASE_HOLD_H
#define RD_SERVER_COMMANDS_COMMON_DATABASE_HOLD_H

#include "replication/core/client_op.h"

struct call;

/* True if `database` is a whole one. */
bool database_hold_applies(const struct call *call, uint32_t database);

/* Submits a CLIENT_HOLD as `part` of the call: it begins a hold if `hold` is 0, and otherwise ends
 * that one. Errors: of call_submit. */
enum rd_err database_hold_ask(struct call *call, uint32_t part, uint32_t database, uint64_t hold);

/* Ends the hold `*hold` without waiting, unless that is 0, and sets it to 0. */
void database_hold_drop(const struct call *call, uint32_t database, uint64_t *hold);

#endif
