/* The open batch of a store: the rows put since the last commit, in memory.
 *
 * A batch owns copies of the keys and a reference to each value. It has one entry per row, in the order in which they were first
 * put: an engine touches every row once.
 */
#ifndef RD_STORE_COMMON_BATCH_H
#define RD_STORE_COMMON_BATCH_H

#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/err.h"
#include "replication/values/ring/key_order.h"
#include "store/common/row.h"

struct batch_row {
    struct store_key at;      /* points into the arena */
    struct row_value now;     /* now.value NULL: erase */
    struct blob *patch;       /* a reference, for the engine to set: it stores that (row_patch.h) */
    struct blob *known_patch; /* a reference: the `patch` of its last put */
    uint64_t old_digest;
    uint64_t hash; /* row_hash */
    bool was_live;
};

/* row_place of it. */
static inline uint64_t batch_place(const struct batch_row *row) {
    return key_position_of(row->at.slot, row->hash);
}

/* A zeroed batch is an empty one. */
struct batch {
    struct batch_row *rows; /* owned */
    size_t count;
    size_t cap;
    uint32_t *places; /* owned; 2 * cap, by hash: the row's index plus 1; 0: free */
    struct arena keys;
    uint64_t secret;  /* of hash_factor: for the owner to set, where strangers choose the keys */
    uint64_t ignored; /* bits of hashes that finding rows leaves out: tests make rows collide */
    bool poisoned;    /* a row could not be remembered: the batch must not be committed */
};

/* Adds a copy of `put`, whose value gets one more reference. If the row is in the batch already, it now has the new value, over what
 * the first put said of the row before. Error: RD_ENOMEM; the batch is poisoned then. */
enum rd_err batch_put(struct batch *batch, const struct store_put *put);

/* Has the row at `at` been put? */
bool batch_has(const struct batch *batch, const struct store_key *at);

/* That row, whose row_hash is `hash`, borrowed until the next put; NULL: it has not been put. */
const struct batch_row *batch_find(const struct batch *batch, const struct store_key *at,
                                   uint64_t hash);

/* Forgets all rows, keeps some memory. */
void batch_clear(struct batch *batch);

/* Frees everything; the batch is empty and usable. */
void batch_free(struct batch *batch);

#endif
