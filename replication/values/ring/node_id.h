/* The name of a node: 20 random bytes, born with its data directory and shown as 40 hex digits, as
 * Redis Cluster does. Addresses change, ids do not: everything durable is keyed by id. */
#ifndef RD_REPLICATION_VALUES_RING_NODE_ID_H
#define RD_REPLICATION_VALUES_RING_NODE_ID_H

#include <stdbool.h>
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

/* Orders ids as byte strings: negative, 0 or positive, as memcmp. */
static inline int node_id_compare(const struct node_id *a, const struct node_id *b) {
    int first = a->bytes[0] - b->bytes[0]; /* random ids mostly differ there */
    return first != 0 ? first : memcmp(a->bytes, b->bytes, NODE_ID_BYTES);
}

#endif
