/* Which home replicas a move has to hear (exec/table/spread/key_move.h).
 *
 * A log is in memory. So if one home replica restarts while another is away, a write that was never
 * acknowledged may be left at the absent one alone. A client that got no reply has to expect that.
 * But a move's copy is no client's write, and must not take effect beside a second one. */
#ifndef RD_REPLICATION_NODE_WITNESSES_H
#define RD_REPLICATION_NODE_WITNESSES_H

#include <stdint.h>

#include "resp/slice.h"

struct node;

/* While keys move: how many home replicas of a stored key must be read to find each copy that a
 * move has written there. 0: any majority will do. */
uint32_t witnesses_count(const struct node *node, struct resp_slice key);

#endif
