/* A long delta that arrives in parts. It is checked and decoded by a background job (tree_job.h),
 * since that reads each of its elements. */
#ifndef RD_REPLICATION_REPLICA_JOINS_LONG_DECODE_H
#define RD_REPLICATION_REPLICA_JOINS_LONG_DECODE_H

#include "replication/replica/replica.h"

struct long_decode;

/* Makes one for an encoded object of `len` bytes. Errors: RD_ENOMEM, RD_ETOOBIG. */
enum rd_err long_decode_new(size_t len, struct long_decode **out);

/* Frees it, at once or when its job has stopped running. NULL is ignored. */
void long_decode_free(struct long_decode *decode);

/* How many bytes have been added, and how many are missing. */
size_t long_decode_added_bytes(const struct long_decode *decode);
size_t long_decode_missing_bytes(const struct long_decode *decode);

/* Copies the next part, which is not longer than what is missing. */
void long_decode_add(struct long_decode *decode, struct resp_slice part);

/* Once no byte is missing: hands over the delta and its bytes. `entry` is the loaded row of its
 * key. Errors: RD_EAGAIN (replica_await, and call again), RD_ENOMEM, RD_EPROTO (no delta). */
enum rd_err long_decode_take(struct long_decode *decode, struct replica *replica,
                             struct replica_entry *entry, struct object *delta,
                             struct blob **bytes);

#endif
