/* The level that the cluster of a node uses (core/level.h), for drivers and operators. */
#ifndef RD_REPLICATION_NODE_LEVEL_H
#define RD_REPLICATION_NODE_LEVEL_H

#include <stddef.h>

#include "replication/core/level.h"

struct blob;
struct node;

/* What the cluster uses by now; it only rises. What the node stores from now on may need it. */
enum level node_level(const struct node *node);

/* What the cluster could use: all members are known to understand it. Never less than
 * node_level. */
enum level node_level_possible(const struct node *node);

/* What the member with this index (node_member) is known to understand. */
enum level node_level_of(const struct node *node, size_t index);

/* Gives the node the row STORE_META "converted" that its store has (owner/conversions.h), before
 * the first step. NULL: there is none. */
void node_conversions_restore(struct node *node, const struct blob *row);

#endif
