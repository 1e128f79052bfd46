/* What two nodes must agree on at every moment, in each strict database: a version of the roster is
 * decided once, and an epoch has one log and one owner. */
#ifndef RD_SIM_WORLD_AGREEMENT_H
#define RD_SIM_WORLD_AGREEMENT_H

#include "replication/node/node_testing.h"

/* Asserts that. `other` may be NULL, or `node` itself. */
void agreement_check(const struct node *node, const struct node *other);

#endif
