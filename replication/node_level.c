/* What others may know of the cluster's level. How it rises is birth_level.c's. */
#include "replication/node_level.h"

#include <assert.h>

#include "replication/node_private.h"
#include "replication/owner/conversions.h"

enum level node_level(const struct node *node) {
    return birth_level(&node->birth);
}

enum level node_level_possible(const struct node *node) {
    enum level possible = birth_level_possible(&node->birth), used = node_level(node);
    return possible > used ? possible : used;
}

enum level node_level_of(const struct node *node, size_t index) {
    assert(index < node->members.count);
    return birth_level_of(&node->birth, (uint16_t)index);
}

void node_conversions_restore(struct node *node, const struct blob *row) {
    conversions_restore(node->owners, row);
}
