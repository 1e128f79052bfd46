/* Finds, in the rows that nodes store, the counters whose parts were made one number.
 *
 * In a string that number says what it is. In a field or a score it looks like any increment. But
 * each increment of app_counters.c is another power of 4, so it is known by its digit: parts were
 * joined if a digit is stored under another actor than before. */
#ifndef RD_SIM_APPS_COUNTER_JOINS_H
#define RD_SIM_APPS_COUNTER_JOINS_H

#include "sim/world/trees.h"

#define COUNTER_DIGITS 24 /* a score has 53 bits */

/* What has been stored of the counters of one instance. Zeroed: nothing. */
struct counter_joins {
    struct counter_past *items; /* owned */
    size_t count, cap;
};

/* The nodes of a tree that are stored just before its head. Zeroed: none. */
struct changed_nodes {
    struct tree_source source;
    struct stored_node *items; /* owned, and a reference to each row */
    size_t count, cap;
};

/* Takes in each row that any node stores, in their order. `joins` is that of the row's instance,
 * whose key is `name` behind the hash tag; NULL: the row is of no counter. */
void counter_joins_see(struct counter_joins *joins, struct resp_slice name,
                       struct changed_nodes *changed, const struct effect *put);

/* True if the parts of that string, field or member have been joined. */
bool counter_joins_has(const struct counter_joins *joins, const char *name);

/* Free all that they own. */
void counter_joins_free(struct counter_joins *joins);
void changed_nodes_free(struct changed_nodes *changed);

#endif
