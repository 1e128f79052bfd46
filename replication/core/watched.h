/* Keys under watch: those that a reaper has asked about (reap.h), and whether anything has been done with them since.
 *
 * Whatever may send an older state of a key to somebody, or changes a copy of it, touches the key first; reading alone does not. Entries are
 * the caller's, chained by hash; the table of chains comes with the first one, grows once, and goes with the last.
 */
#ifndef RD_REPLICATION_CORE_WATCHED_H
#define RD_REPLICATION_CORE_WATCHED_H

#include <stdint.h>

#include "base/blob.h"
#include "base/hash_table.h"
#include "resp/slice.h"

#define WATCHED_FEW 1024 /* powers of two */
#define WATCHED_MANY 65536

struct watched_key {
    struct hash_node node;
    struct blob *key; /* the caller's reference */
    bool in_use;      /* it is in the table */
    bool touched;     /* since it was added */
};

/* Zeroed: no keys. */
struct watched {
    uint64_t secret;         /* of the hashes: for the owner to set, before the first key */
    struct hash_table table; /* without buckets while there are no keys */
};

/* Adds `entry`, with its key set, untouched. False, and nothing changed: another one watches that key, or there is no memory. Borrows it until
 * it is removed. */
bool watched_add(struct watched *watched, struct watched_key *entry);

/* Takes `entry` out if it is in. */
void watched_remove(struct watched *watched, struct watched_key *entry);

/* The entry of a key; NULL: it is not watched. */
struct watched_key *watched_find(const struct watched *watched, struct resp_slice key);

/* Something is done with the key. */
void watched_touch(struct watched *watched, const struct blob *key);

/* Asserts the invariants. */
void watched_check(const struct watched *watched);

#endif
