/* SCRIPT KILL. A long script runs at the owner of its keys, which its client need not know. So the
 * node that is asked tells all healthy members to end the script that they run (long_command.h),
 * and replies when they have answered. Nothing is sent twice: that might end the next script. */
#ifndef RD_REPLICATION_OWNER_SCRIPT_KILL_H
#define RD_REPLICATION_OWNER_SCRIPT_KILL_H

#include "replication/owner/common/state.h"

/* Takes the CLIENT_KILL with that tag. Its errors: RD_ENOMEM; RD_EUNKNOWN: no script is known to
 * have ended, and a member has not answered within request-timeout. */
void script_kill_begin(struct owners *owners, uint64_t tag);

/* Takes a KILL or KILLED. */
void script_kill_on_message(struct owners *owners, uint16_t member,
                            const struct owner_message *message);

/* Answers the requests that have timed out. To be called about each PEERS_TICK_US. */
void script_kill_tick(struct owners *owners);

/* Frees all, without replies. */
void script_kill_free_all(struct owners *owners);

#endif
