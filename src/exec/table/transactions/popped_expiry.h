/* Carries a key's expiry from a blocking pop to the push that undoes it, if the client has gone.
 * The pop may have emptied the key, which would otherwise come back without a TTL.
 *
 * The pop's order has POPPED_EXPIRY_WANTED. If its key had an expiry, that stands before the reply,
 * as a RESP integer. The order of the push has it behind its command, in 8 bytes. An owner of
 * protocol 24 ignores both additions. */
#ifndef RD_EXEC_TABLE_TRANSACTIONS_POPPED_EXPIRY_H
#define RD_EXEC_TABLE_TRANSACTIONS_POPPED_EXPIRY_H

#include "exec/table/transactions/transaction.h"

/* Added to the first byte of a transaction's order. Only a single read uses that bit otherwise. */
#define POPPED_EXPIRY_WANTED TRANSACTION_BRIEFLY

/* Before the pop: returns the expiries of its keys in `*out`, for free(); NULL if none has one.
 * Error: RD_ENOMEM. */
enum rd_err popped_expiry_note(const struct rmw_input *in, uint64_t **out);

/* After it: puts the noted expiry of the key that has changed before `reply`. Error: RD_ENOMEM. */
enum rd_err popped_expiry_tell(const struct rmw_input *in, const uint64_t *noted,
                               struct buf *reply);

/* Removes that from the front of `*reply`, and returns it: wall time in ms, or 0 for none. */
uint64_t popped_expiry_take(struct resp_slice *reply);

/* As value_pack, of a push whose key gets `expires_ms` if the push creates it. */
enum rd_err popped_expiry_pack(const struct resp_slice *argv, size_t argc, uint64_t expires_ms,
                               struct blob **out);

/* The expiry of an order whose command ends at byte `at`; 0: it has none. */
uint64_t popped_expiry_find(const struct blob *order, size_t at);

#endif
