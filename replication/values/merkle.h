/* Merkle trees (Dynamo 4.7): a value over the leaves of one partition.
 *
 * A leaf is the order-free sum of the rows of one bucket of keys, kept by the store with each commit. An inner node is the hash of
 * up to MERKLE_FANOUT children; it is worked out when somebody asks for it and forgotten when a leaf below it changes. Level 0 are the
 * leaves, the highest level is the root alone. It is no hash but a weighted sum of all leaves: with each exchange the roots of all partitions are wanted, mostly nothing else, and
 * clients wait meanwhile. A part without rows hashes to 0 at every level, so that two empty parts are equal
 * whatever their size.
 */
#ifndef RD_REPLICATION_VALUES_MERKLE_H
#define RD_REPLICATION_VALUES_MERKLE_H

#include <stdint.h>

#include "base/err.h"

#define MERKLE_FANOUT 16
#define MERKLE_MAX_LEVELS 6       /* 16^5 leaves and the root */
#define MERKLE_MAX_LEAVES 1048576 /* 16^5 */

struct merkle {
    uint64_t *nodes;  /* owned: all levels, the leaves first */
    bool *known;      /* owned: by node; leaves always are */
    uint64_t *filled; /* owned: a bit for each family of leaves; clear: all are 0 */
    uint32_t first[MERKLE_MAX_LEVELS]; /* where each level begins */
    uint32_t width[MERKLE_MAX_LEVELS]; /* nodes of each level */
    uint8_t levels;                    /* at least 1 */
    uint64_t hashed;                   /* inner nodes worked out so far */
};

/* Makes a tree of `leaf_count` (1..MERKLE_MAX_LEAVES) empty leaves. Error: RD_ENOMEM. Free with merkle_free. */
enum rd_err merkle_init(struct merkle *tree, uint32_t leaf_count);

/* Frees all; zeroed again. */
void merkle_free(struct merkle *tree);

/* Takes new values for `count` leaves from `first` on; what hangs on those that changed is forgotten. */
void merkle_load(struct merkle *tree, uint32_t first, uint32_t count, const uint64_t *leaves);

/* The same where all of them are 0: takes next to no time for those that were. */
void merkle_clear(struct merkle *tree, uint32_t first, uint32_t count);

/* The hash of a node; asserts that there is one. */
uint64_t merkle_hash(struct merkle *tree, uint8_t level, uint32_t index);

/* What `count` leaves from `first` on add to the root; it takes no tree. */
uint64_t merkle_sum(const uint64_t *leaves, uint32_t first, uint32_t count);

/* The children of a node of a level above 0: *first on the level below, and how many. */
uint32_t merkle_children(const struct merkle *tree, uint8_t level, uint32_t index, uint32_t *first);

#endif
