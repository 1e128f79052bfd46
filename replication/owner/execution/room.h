/* Refuses writes that add data while a home replica is above a size limit, or disks are full.
 *
 * Deletions always pass. So do the commands that set rmw_output.may_add, so that workers can still
 * drain a queue. On a full disk these may use a part of the reserved space. */
#ifndef RD_REPLICATION_OWNER_EXECUTION_ROOM_H
#define RD_REPLICATION_OWNER_EXECUTION_ROOM_H

#include "replication/owner/execution/batch_state.h"
#include "replication/requests/write/disk_space.h"
#include "replication/requests/write/over_limit.h"

/* The slow part of room_for_command. */
enum rd_err room_find_lack(const struct command_batch *batch, struct resp_slice key);

/* The slow part of room_admit. */
enum rd_err room_check(const struct command_batch *batch, const struct key_draft *draft);

/* True if some member may lack room. Cheap. */
static inline bool room_is_short(const struct command_batch *batch) {
    const struct coordinator *co = batch->owners->co;
    return disk_space_is_short(co) || over_limit_anywhere(co->core);
}

/* Returns the error that the command gets if it adds data, or RD_OK (rmw_input.no_room). */
static inline enum rd_err room_for_command(const struct command_batch *batch,
                                           const struct owner_command *command) {
    return room_is_short(batch) ? room_find_lack(batch, working_key_name(command->running.keys[0]))
                                : RD_OK;
}

/* May a draft that is concluded be written? Errors: RD_ENOSPACE, RD_EMAXMEMORY. */
static inline enum rd_err room_admit(const struct command_batch *batch,
                                     const struct key_draft *draft) {
    return room_is_short(batch) ? room_check(batch, draft) : RD_OK;
}

#endif
