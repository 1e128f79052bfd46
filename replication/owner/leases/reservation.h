/* Short leases on a key, for commands such as MOVE, or RENAME to another slot.
 *
 * Such a move takes several commands (exec/table/transactions/cross_slot.h), and starts over if the
 * key changes between them. With a busy key it would never end. So a command can reserve its key at
 * the owner: other connections' writes of it are sent back to be retried, until this connection's
 * next command, or until `reserves_ms` have passed. Reads go on.
 *
 * Safety does not depend on it, since the move checks anyway that the key is unchanged. So
 * reservations are not replicated, and end with the term. */
#ifndef RD_REPLICATION_OWNER_LEASES_RESERVATION_H
#define RD_REPLICATION_OWNER_LEASES_RESERVATION_H

#include "replication/owner/common/state.h"

/* Begins or ends the reservation of a command's connection. The command has its result, and still
 * has its keys. */
void reservation_note(struct owners *owners, struct term *term,
                      const struct owner_command *command);

/* True if the key is reserved. */
bool reservation_has(const struct owners *owners, const struct working_key *key);

/* True if the command must not use the key now. */
bool reservation_excludes(const struct owners *owners, const struct working_key *key,
                          const struct owner_command *command);

/* Frees those whose time is over. */
void reservations_tick(struct owners *owners, struct term *term);

/* Ends those of one sender, or all if `sender` is 0. */
void reservations_end(struct owners *owners, struct term *term, uint64_t sender);

#endif
