/* A time for each of some keys, found by the key's name, and taken in order of time. */
#ifndef RD_REPLICATION_CORE_DUE_KEY_DEADLINES_H
#define RD_REPLICATION_CORE_DUE_KEY_DEADLINES_H

#include <stddef.h>
#include <stdint.h>

#include "base/blob.h"
#include "base/err.h"
#include "resp/slice.h"

#define KEY_DEADLINES_NEVER UINT64_MAX

/* Zeroed but for the seed: no key has a time. */
struct key_deadlines {
    uint64_t seed;              /* secret: so nobody can choose names that are slow to find */
    struct key_deadline *table; /* owned, by name */
    struct key_deadline **heap; /* the same entries, the earliest first */
    size_t count, capacity;
    size_t bytes; /* in memory for the entries, about */
};

/* Frees what it owns. */
void key_deadlines_free(struct key_deadlines *deadlines);

/* Gives the key a time, in place of the one that it had. Copies the key. Error: RD_ENOMEM. */
enum rd_err key_deadlines_set(struct key_deadlines *deadlines, struct resp_slice key,
                              uint64_t at_ms);

/* The time of the key, or KEY_DEADLINES_NEVER. */
uint64_t key_deadlines_of(const struct key_deadlines *deadlines, struct resp_slice key);

/* Takes the key's time away, if it has one. */
void key_deadlines_cancel(struct key_deadlines *deadlines, struct resp_slice key);

/* Removes the earliest key if its time, `*at_ms`, is `until_ms` or before. Returns the key, to be
 * released with blob_unref; NULL: there is no such key. */
struct blob *key_deadlines_take(struct key_deadlines *deadlines, uint64_t until_ms,
                                uint64_t *at_ms);

#endif
