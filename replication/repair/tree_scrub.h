/* Reads all nodes of the collections that the scrub (scrub.h) has met, a piece at a time. The
 * replica notices a damaged one, and has it repaired, as when a command meets it. A document
 * whose row does not tell that its root is gone is handed to its owner, which deletes it. */
#ifndef RD_REPLICATION_REPAIR_TREE_SCRUB_H
#define RD_REPLICATION_REPAIR_TREE_SCRUB_H

#include "replication/replica/replica.h"

#define TREE_SCRUB_KEYS 256

/* Zeroed but for `replica`: it is idle. */
struct tree_scrub {
    struct replica *replica;            /* borrowed */
    struct blob *keys[TREE_SCRUB_KEYS]; /* references: a ring, whose first one is being read */
    uint32_t first, count;
    struct collection_position position;
    uint64_t read_bytes; /* since the scrub has set it to 0 */
    bool is_waiting;     /* for the replica */
};

/* Frees all. */
void tree_scrub_free(struct tree_scrub *scrub);

/* Has the key read, if its row has a collection with nodes. Without room or memory it is not. */
void tree_scrub_add(struct tree_scrub *scrub, const struct scanned_row *row);

/* Reads the next piece, unless one is being read. The caller has asked the budget. */
void tree_scrub_go_on(struct tree_scrub *scrub);

/* The replica has answered an ASKER_SCRUB. */
void tree_scrub_on_answer(struct tree_scrub *scrub, const struct replica_answer *answer);

#endif
