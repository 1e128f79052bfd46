/* Keys of release 0.1.0 whose names look like keys of a database above 0.
 *
 * That release knew no databases, and stored such a name as it is. Today it is stored escaped
 * (replication/values/ring/database.h), so the rows are renamed before the node starts. Finding
 * them takes a pass over all rows. The meta row "keys-checked" saves that pass when the last
 * process that ran on the store was of a release that makes it. Older releases ignore that row. */
#ifndef RD_COMPAT_SERVER_OLD_KEYS_H
#define RD_COMPAT_SERVER_OLD_KEYS_H

#include "replication/core/node_conf.h"
#include "store/directory/open.h"

/* Renames such objects and hints, and merges them with rows that have the new name already. Blocks
 * until that is committed, and tells `watch` how far it is. `*renamed` counts the rows. Errors:
 * those of the store; each row then has its old name or its new one. */
enum rd_err old_keys_rename(struct store *store, const struct node_conf *conf,
                            const struct start_watch *watch, uint64_t *renamed);

/* After old_keys_rename has succeeded: notes in the open batch that the node with this
 * incarnation (node_status) began without such rows. */
void old_keys_note_checked(struct store *store, uint64_t incarnation);

#endif
