/* A long script runs at its client's node, on a snapshot. The command that takes the snapshot
 * reserves its keys at the owner: other connections' writes of them are returned until the script's
 * connection resumes, or `reserves_ms` have passed. Reads go on.
 *
 * That only saves the script from running again. Its changes are refused anyway if a key has
 * changed, so a reservation ends with the term. */
#ifndef RD_REPLICATION_OWNER_EXECUTION_RESERVATION_H
#define RD_REPLICATION_OWNER_EXECUTION_RESERVATION_H

#include "replication/owner/common/state.h"

/* Begins or ends the reservation of a command's connection. The command has its result, and still
 * has its keys. */
void reservation_note(struct owners *owners, struct term *term, const struct command *command);

/* True if the key is reserved. */
bool reservation_has(const struct owners *owners, const struct working_key *key);

/* True if the command must not use the key now. */
bool reservation_excludes(const struct owners *owners, const struct working_key *key,
                          const struct command *command);

/* Frees those whose time is over. */
void reservations_tick(struct owners *owners, struct term *term);

/* Ends those of one sender, or all if `sender` is 0. */
void reservations_end(struct owners *owners, struct term *term, uint64_t sender);

#endif
