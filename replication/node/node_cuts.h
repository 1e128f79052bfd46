/* What the server must know before it cuts a change stream for a history.
 *
 * A cut has only rows that the store has committed. But a strict database acknowledges a write as
 * soon as a majority has it in their logs, before it is in any row. So when a cut is asked for, the
 * ends of those logs are noted, and the cut waits until the rows have caught up with them. */
#ifndef RD_REPLICATION_NODE_NODE_CUTS_H
#define RD_REPLICATION_NODE_NODE_CUTS_H

#include "base/buf.h"

struct node;

/* True while the node is being rebuilt, or catches up with a disk that went back in time. Unlike
 * one that joins, it lacks writes that it counts as having. */
bool node_cuts_is_rebuilding(const struct node *node);

/* Replaces what is in `ends` by the present ends of the strict logs. Error: RD_ENOMEM. */
enum rd_err node_cuts_note_ends(const struct node *node, struct buf *ends);

/* True if the committed rows have all changes up to those ends. */
bool node_cuts_are_stored(const struct node *node, const struct buf *ends);

#endif
