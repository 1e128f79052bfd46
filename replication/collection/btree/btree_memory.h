/* A pager (btree.h) that has all its rows in memory. Several trees may share one. */
#ifndef RD_REPLICATION_COLLECTION_BTREE_BTREE_MEMORY_H
#define RD_REPLICATION_COLLECTION_BTREE_BTREE_MEMORY_H

#include "replication/collection/btree/btree.h"

struct btree_memory {
    struct btree_pager pager;
    struct btree_memory_row *table; /* private */
    size_t count;                   /* of the rows */
    size_t bytes;                   /* that they take, with the table */
};

/* Makes `*memory` (overwritten) empty. Nothing is allocated. */
void btree_memory_init(struct btree_memory *memory);

/* Frees all rows; it is empty and usable again. */
void btree_memory_free(struct btree_memory *memory);

/* Writes and erases the rows of an update that was computed from its present ones, and takes
 * references of its own. The caller keeps the new root. Error: RD_ENOMEM, no row has changed. */
enum rd_err btree_memory_commit(struct btree_memory *memory, const struct btree_update *update);

#endif
