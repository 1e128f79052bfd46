/* The name of a node: 20 bytes, born with its data directory and shown as 40 hex digits, as
 * Redis Cluster does. Addresses change, ids do not: everything durable is keyed by id.
 *
 * The first 10 bytes are random. The others have the time at which the id was made, in milliseconds
 * since 1970, big-endian; before release 0.9.0 they were random too. */
#ifndef RD_REPLICATION_VALUES_RING_NODE_ID_H
#define RD_REPLICATION_VALUES_RING_NODE_ID_H

#include <stdint.h>
#include <string.h>

#define NODE_ID_BYTES 20
#define NODE_ID_HEX 40

struct node_id {
    uint8_t bytes[NODE_ID_BYTES];
};

#define NODE_ID_ESTATE "\xff\xff\xff\xff\xff\xff\xff\xff"

/* True if it is the id of what a removed member leaves (estate.h), which begins so; those of nodes are random. */
static inline bool node_id_is_estate(const struct node_id *id) {
    return memcmp(id->bytes, NODE_ID_ESTATE, sizeof(NODE_ID_ESTATE) - 1) == 0;
}

#define NODE_ID_RANDOM_BYTES 10
#define NODE_ID_TIME_BYTES 6 /* the last ones; those before them are 0 */

/* Writes the time into a new id. */
static inline void node_id_set_created(struct node_id *id, uint64_t wall_ms) {
    for (size_t i = NODE_ID_BYTES; i > NODE_ID_RANDOM_BYTES; i--, wall_ms >>= 8)
        id->bytes[i - 1] = (uint8_t)wall_ms;
}

/* When the id was made; 0: by a release that did not note that. */
static inline uint64_t node_id_created_ms(const struct node_id *id) {
    uint64_t wall_ms = 0;
    for (size_t i = NODE_ID_RANDOM_BYTES; i < NODE_ID_BYTES; i++) {
        if (i < NODE_ID_BYTES - NODE_ID_TIME_BYTES && id->bytes[i] != 0)
            return 0;
        wall_ms = wall_ms << 8 | id->bytes[i];
    }
    return wall_ms;
}

/* Orders ids as byte strings: negative, 0 or positive, as memcmp. */
static inline int node_id_compare(const struct node_id *a, const struct node_id *b) {
    int first = a->bytes[0] - b->bytes[0]; /* random ids mostly differ there */
    return first != 0 ? first : memcmp(a->bytes, b->bytes, NODE_ID_BYTES);
}

#endif
