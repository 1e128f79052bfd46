/* Random commands on collections, right ones and wrong ones. */
#ifndef RD_REDIS_TESTS_RANDOM_COLLECTION_H
#define RD_REDIS_TESTS_RANDOM_COLLECTION_H

#include "base/buf.h"
#include "base/prng.h"

/* Replaces `out` by a command line with the quoting of redis-cli. Keys, names and values are
 * few, so that commands meet. */
void random_collection(struct prng *prng, struct buf *out);

/* The same for HEXPIRE and its family, as Redis 8 has them. */
void random_field_expiry(struct prng *prng, struct buf *out);

/* The same for what Redis 8.2 to 8.8 have brought, on strings too, but for consumer groups. */
void random_newest(struct prng *prng, struct buf *out);

/* The same for the commands and options that only Valkey has. */
void random_of_valkey(struct prng *prng, struct buf *out);

/* The same for streams with consumer groups. `step` counts the commands, so that ids keep growing.
 * `redis_8`: also commands and options that came with releases up to 8.8. */
void random_stream(struct prng *prng, uint64_t step, bool redis_8, struct buf *out);

#endif
