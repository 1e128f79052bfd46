/* A large collection is built in pieces (pieces.h) under a temporary name, and then renamed. That
 * name is in the slot of its key. That of a spread key begins with its prefix, so it is spread too.
 *
 * The name follows from the key's, so the next run finds what an interrupted one has left. If
 * there is no next run, the temporary key expires. */
#ifndef RD_TOOLS_TRANSFER_TEMPORARY_KEY_H
#define RD_TOOLS_TRANSFER_TEMPORARY_KEY_H

#include "replication/values/ring/spread_record.h"
#include "tools/transfer/sender.h"

#define TEMPORARY_KEY_LIFE_MS ((uint64_t)24 * 3600 * 1000)
#define TEMPORARY_KEY_MOST_BYTES UINT64_C(500000000) /* a little below what RENAME moves */

/* Returns the temporary name for `key`, in `arena`. Asks the cluster, so the sender must have been
 * flushed. `rule`: that spreads the key; NULL: none does. Empty: memory is out. */
struct resp_slice temporary_key_name(struct sender *sender, struct resp_slice key,
                                     const struct spread_rule *rule, struct arena *arena);

/* True of a temporary name. Such keys are never restored. */
bool temporary_key_is(struct resp_slice name);

#endif
