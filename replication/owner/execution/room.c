/* Admission of writes while memory or disk space is short. See room.h, and owners.h for the
 * terms. */
#include "replication/owner/execution/room.h"

enum rd_err room_find_lack(const struct command_batch *batch, struct resp_slice key) {
    const struct coordinator *co = batch->owners->co;
    const uint16_t partition = batch->homes->partition;
    if (disk_space_is_short(co) && disk_space_refuses(co, partition, batch->w)) {
        return RD_ENOSPACE;
    }
    return over_limit_anywhere(co->core) && over_limit_refuses(co, partition, key) ? RD_EMAXMEMORY
                                                                                   : RD_OK;
}

/* Blocking commands on one key only take elements, or put back what they have just taken. */
static bool only_restores(const struct command_batch *batch) {
    for (uint32_t i = 0; i < batch->count; i++) {
        const struct owner_command *command = batch->commands[i];
        if (!command->running.is_skipped && command->task != TASK_RENEW &&
            (command->waits_us == 0 || command->running.named_count > 1)) {
            return false;
        }
    }
    return true;
}

enum rd_err room_check(const struct command_batch *batch, const struct key_draft *draft) {
    if (!draft_adds_data(draft) || only_restores(batch)) {
        return RD_OK;
    }
    const enum rd_err lack = room_find_lack(batch, draft->state.key);
    const bool is_spent =
        lack == RD_ENOSPACE && disk_space_is_spent(batch->owners->co, batch->homes->partition);
    return batch->needs_room || is_spent ? lack : RD_OK;
}
