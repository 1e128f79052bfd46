/* One request about several keys of a slot: how transactions and scripts reach the home replica
 * that computes them. */
#ifndef RD_SERVER_COMMANDS_COMMON_SLOT_SUBMIT_H
#define RD_SERVER_COMMANDS_COMMON_SLOT_SUBMIT_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

struct call;
struct client_request;
struct transaction_keys;

/* Sends what is to be computed, request->value, to a home replica of `keys`, and fills in the rest
 * of the request. Borrows both. `part` as for call_submit. Error: RD_ENOMEM, nothing was sent. */
enum rd_err slot_submit(struct call *call, uint32_t part, const struct transaction_keys *keys,
                        struct client_request *request);

#endif
