/* Writes that go around the owner of a whole database: DYNSET, DYNDEL, FLUSHDB, and commands that
 * have run without an owner.
 *
 * An owner trusts its rows there, and may be the one replica that such a write has missed. So its
 * client is answered only when the owner has been told to compare its rows again. If there is no
 * owner, the next one does that anyway.
 *
 * In any database FLUSHDB also waits here for owners to delete the keys whose tombstones were
 * overtaken (op_flush.h). */
#ifndef RD_REPLICATION_OWNER_REFRESH_H
#define RD_REPLICATION_OWNER_REFRESH_H

#include "replication/owner/common/state.h"

/* A client's request has succeeded. True if it has to wait for an owner: then `reply` is taken
 * over, and given to the client later. Without memory `reply` may become an error. */
bool refresh_delays_reply(struct owners *owners, const struct request *request,
                          struct client_reply *reply);

/* The writes of an entry that was computed without an owner have ended. True if a majority has
 * taken them in a whole database: then it has one more request to wait for (fan_out_on_answer). */
bool refresh_delays_entry(struct owners *owners, struct entry *entry, const struct homes *homes);

/* A PART_REFRESH has ended with `reply`, which is NULL without memory. */
void refresh_on_done(struct owners *owners, struct refresh *refresh,
                     const struct client_reply *reply);

/* Answers those whose time is over. */
void refresh_tick(struct owners *owners);

/* Frees those that wait; nobody is answered. */
void refresh_free_all(struct owners *owners);

#endif
