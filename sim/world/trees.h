/* The trees of collections on one simulated disk, read behind the node's back. */
#ifndef RD_SIM_WORLD_TREES_H
#define RD_SIM_WORLD_TREES_H

#include "replication/values/object.h"
#include "sim/world/parts/disk.h"

struct stored_node {
    uint16_t slot;
    uint64_t tree_id, number;
    struct blob *row; /* borrowed from the store; NULL: it is damaged */
    bool is_reached;  /* it was loaded */
};

/* The row of a key or of a hint that has a collection. */
struct stored_head {
    uint16_t slot;
    bool is_hint;
    struct blob *key;     /* a reference */
    struct object object; /* owned */
};

/* All of them at one moment. It must not be moved, and lasts until the world runs again. */
struct trees {
    struct tree_source source; /* of the nodes in `slot` */
    uint16_t slot;
    struct stored_node *nodes, *dropped; /* owned, in the order of their rows */
    struct stored_node *lists;           /* owned: of single nodes (node_list.h) */
    struct stored_head *heads;           /* owned */
    size_t node_count, dropped_count, list_count, head_count;
    size_t node_cap, dropped_cap, list_cap, head_cap;
};

/* Fills `*out` (overwritten). Free it with trees_free. */
void trees_read(const struct disk *disk, struct trees *out);
void trees_free(struct trees *trees);

/* The node's own copy of a key; NULL: it has none with a collection. Borrowed. */
const struct stored_head *trees_find(const struct trees *trees, struct resp_slice key);

/* The node with that name, or NULL. Borrowed. */
struct stored_node *trees_node(const struct trees *trees, uint16_t slot, uint64_t tree_id,
                               uint64_t number);

/* How the trees of `head` are read, until this is called for another one. */
struct tree_access trees_access(struct trees *trees, const struct stored_head *head);

/* A hash of all its elements, as its leaves have them. False: a node cannot be read. */
bool trees_hash_elements(struct trees *trees, const struct stored_head *head, uint64_t *out);

/* Appends what a reader sees of a collection at `wall_ms`: "x=12 y=13" by name, of a list "12 13"
 * by position, of a set "x y"; "(damaged)" if a node cannot be read. */
void trees_text(struct collection *copy, const struct tree_access *access, uint64_t wall_ms,
                struct buf *out);

/* Damages a row of any space, or erases it, and notes that trees of its slot may lack nodes or
 * have left some behind. False: there is no such row. */
bool trees_hurt_row(struct disk *disk, const struct store_key *at, bool erases);

/* The same for a node. */
bool trees_hurt_node(struct disk *disk, struct stored_node node, bool erases);

/* True if that has happened in the slot. */
static inline bool trees_were_hurt(const struct disk *disk, uint16_t slot) {
    return (disk->hurt_slots[slot / 8] >> slot % 8 & 1) != 0;
}

#endif
