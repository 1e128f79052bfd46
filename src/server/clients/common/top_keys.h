/* Finds the heaviest keys of a stream in bounded memory: the Misra-Gries summary, with weights, in
 * a set-associative table.
 *
 * A key that has more than a ninth of the weight of its set is never lost. Its total is what it has
 * gained since it last got a counter, so it is never too high. */
#ifndef RD_SERVER_CLIENTS_COMMON_TOP_KEYS_H
#define RD_SERVER_CLIENTS_COMMON_TOP_KEYS_H

#include <stdint.h>

#include "resp/slice.h"

#define TOP_KEYS_NAME_BYTES 1024 /* a longer name counts as its beginning */

/* In the place of a database's number. They are sent to other nodes. */
#define TOP_KEYS_UNKNOWN_DATABASE (UINT16_MAX - 1)
#define TOP_KEYS_SEVERAL_DATABASES UINT16_MAX /* a name counts as one key in all of them */

struct top_counter;

/* Zeroed: it is empty. */
struct top_keys {
    struct top_counter *counters; /* owned */
    uint64_t seed;
};

struct top_key {
    struct resp_slice name; /* borrowed until the table changes */
    uint64_t total;
    uint16_t database;
};

/* Adds `key.total` to that key, and copies its name. Without memory it is not counted. */
void top_keys_add(struct top_keys *keys, struct top_key key);

/* Fills `out` with up to `room` keys, the heaviest first. Returns their number. */
size_t top_keys_list(const struct top_keys *keys, struct top_key *out, size_t room);

/* Frees all; it is empty again. */
void top_keys_free(struct top_keys *keys);

#endif
