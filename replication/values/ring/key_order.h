/* The order of rows, be they objects or hints: that of stores and scans, and of all who compare lists of keys.
 *
 * By slot, so that a partition is one contiguous range; within a slot by a hash, and by bytes where hashes are equal. Slot and hash are
 * one number, the position, and a database finds a row by a small number much faster than by a key (doc/internals/storage.md).
 * All nodes of a cluster must agree on it, and data on disk lies in it.
 */
#ifndef RD_REPLICATION_VALUES_RING_KEY_ORDER_H
#define RD_REPLICATION_VALUES_RING_KEY_ORDER_H

#include <stdint.h>

#include "replication/values/ring/slot.h"
#include "resp/slice.h"

/* A position is slot << KEY_POSITION_BITS | hash: 63 bits in all. */
#define KEY_POSITION_BITS 49

/* So many keys may share a position. Three never do by chance; but who chooses names can make as many as he likes, and to find one of them all are looked at.
 * Whoever makes keys refuses to make more; whoever is given those of others takes them. */
#define KEY_POSITION_MOST 32

/* The position of what has this hash, all 64 bits of it, in `slot`. */
static inline uint64_t key_position_of(uint16_t slot, uint64_t hash) {
    return (uint64_t)slot << KEY_POSITION_BITS | hash >> (64 - KEY_POSITION_BITS);
}

/* The slot of a position; of one that was damaged, some slot. */
static inline uint16_t key_position_slot(uint64_t position) {
    return (uint16_t)(position >> KEY_POSITION_BITS) % SLOT_COUNT;
}

/* The position of a key. Keys that clients choose may well share one. */
uint64_t key_position(uint16_t slot, struct resp_slice key);

/* -1, 0, 1: a comes before, is, comes behind b. */
int key_order(uint16_t slot_a, struct resp_slice a, uint16_t slot_b, struct resp_slice b);

#endif
