/* A row as a node sends it for a backup, and as backup files keep it: one byte for its space and
 * for whether it was erased, then the row as it lies in a block (block.h), with a digest of 0. */
#ifndef RD_STORE_BACKUP_BACKUP_ROW_H
#define RD_STORE_BACKUP_BACKUP_ROW_H

#include <string.h>

#include "base/buf.h"
#include "replication/core/store_port.h"
#include "replication/values/ring/key_order.h"
#include "replication/version/bytes.h"
#include "resp/slice.h"
#include "store/block/block.h"

/* All leaves of a store (store.h), in the order of their rows: as 8 big-endian bytes each, and as a
 * set with a bit for each. */
#define BACKUP_LEAVES ((size_t)SLOT_COUNT * STORE_LEAVES_PER_SLOT)
#define BACKUP_LEAVES_BYTES (BACKUP_LEAVES * 8)
#define BACKUP_LEAF_SET_BYTES (BACKUP_LEAVES / 8)

/* Appends a row; one whose value is NULL was erased. Errors: as buf_reserve. */
enum rd_err backup_row_append(struct buf *out, const struct block_row *row);

/* Takes a row from the front of `rest`; `*out` borrows these bytes. Errors: RD_ENOTFOUND (nothing
 * is left), RD_ECORRUPT. */
enum rd_err backup_row_take(struct resp_slice *rest, struct block_row *out);

/* The order of rows in a backup, as memcmp: by place, key and sub, and only then by space, so that
 * the object and the hint of a key are neighbours. */
int backup_row_compare(const struct block_row *a, const struct block_row *b);

/* Which of the BACKUP_LEAVES an object at this place belongs to. */
static inline size_t backup_leaf_of(uint64_t place) {
    return (size_t)(place / ((UINT64_C(1) << KEY_POSITION_BITS) / STORE_LEAVES_PER_SLOT));
}

/* True if a backup of this set of leaves reads the row. It reads all hints and meta rows, and
 * of nodes only those that it asks for by name. */
static inline bool backup_reads(const uint8_t leaf_set[BACKUP_LEAF_SET_BYTES],
                                enum store_space space, uint64_t place) {
    size_t leaf = backup_leaf_of(place);
    return space == STORE_OBJECTS ? (leaf_set[leaf / 8] >> (leaf % 8) & 1) != 0
                                  : space != STORE_NODES;
}

/* The name by which a backup asks for a node: its slot, big-endian, and its key. */
#define BACKUP_NODE_NAME_BYTES (2 + TREE_NODE_KEY_BYTES)

/* Writes that of a row of STORE_NODES. */
static inline void backup_node_name(const struct store_key *at,
                                    uint8_t out[BACKUP_NODE_NAME_BYTES]) {
    bytes_put_u16(out, at->slot);
    memcpy(out + 2, at->key, TREE_NODE_KEY_BYTES);
}

/* The row of a name, which may be any bytes, and is borrowed. */
static inline struct store_key backup_node_address(const uint8_t name[BACKUP_NODE_NAME_BYTES]) {
    return (struct store_key){.space = STORE_NODES,
                              .slot = bytes_get_u16(name) % SLOT_COUNT,
                              .key = name + 2,
                              .key_len = TREE_NODE_KEY_BYTES};
}

#endif
