/* A collection of a backup that is too large for one RESTORE is built in pieces, under a temporary
 * name (temporary_key.h).
 *
 * The key's database must be selected. A key that cannot be built is listed, by key_batch_fail. */
#ifndef RD_TOOLS_RESTORE_LARGE_KEY_H
#define RD_TOOLS_RESTORE_LARGE_KEY_H

#include "replication/values/ring/spread_record.h"
#include "tools/restore/key_batch.h"

/* False if it is more than RENAME moves. */
bool large_key_can_be_renamed(const struct key_value *value);

/* Sets key->temporary. If the key is pending, builds the value there, and uses up its parts.
 * `rule`: that spreads the key; NULL: none does. */
void large_key_build_aside(struct batch_key *key, struct key_value *value,
                           const struct spread_rule *rule);

/* Deletes the temporary key, if it is still there. */
void large_key_clean_up(struct batch_key *key);

/* Builds a pending key under its own name, where clients see it grow. */
void large_key_build_in_place(struct batch_key *key, struct key_value *value);

#endif
