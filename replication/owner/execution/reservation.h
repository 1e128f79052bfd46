/* A move to another slot takes several commands (exec/table/cross_slot.h), and a busy key would
 * change between them in each attempt. So a command can reserve its key at the owner: other
 * connections' writes of it are returned until this connection resumes, or `reserves_ms` have
 * passed. Reads go on.
 *
 * That only saves the move from beginning again. It checks anyway that the key is unchanged, so a
 * reservation ends with the term. */
#ifndef RD_REPLICATION_OWNER_EXECUTION_RESERVATION_H
#define RD_REPLICATION_OWNER_EXECUTION_RESERVATION_H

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
