/* The keys of a whole database, out of the snapshot of one home replica. */
#ifndef RD_TOOLS_EXPORT_SNAPSHOT_KEYS_H
#define RD_TOOLS_EXPORT_SNAPSHOT_KEYS_H

#include "tools/transfer/transfer_sources.h"

/* A transfer_snapshot_fn. It reads at the source's node, or at another if that has no copy. If a
 * Redynamo node gives no snapshot, the user is told why. */
bool snapshot_keys_hand(struct server_source *source);

#endif
