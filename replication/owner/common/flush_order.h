/* What a TASK_REFRESH of a flush says beside its hold (leases/hold.h).
 *
 * It lies in the fields of a blocking command, for which such a task has no other use. An owner of
 * protocol 24 passes over them, and so takes a truncation for a renewal of the hold. */
#ifndef RD_REPLICATION_OWNER_COMMON_FLUSH_ORDER_H
#define RD_REPLICATION_OWNER_COMMON_FLUSH_ORDER_H

#include "replication/owner/common/command.h"

struct flush_order {
    bool is_of_flush;             /* the hold that it begins is */
    struct truncation truncation; /* as a peer has sent it, unchecked */
};

/* Zeroed for any other command. */
static inline struct flush_order flush_order_of(const struct owner_command *command) {
    if (command->task != TASK_REFRESH) {
        return (struct flush_order){0};
    }
    const uint32_t index = (uint32_t)least(command->behind_us, TRUNCATION_INDEXES);
    return (struct flush_order){command->awaited_at != 0, {command->waits_us, index}};
}

/* Gives it to a TASK_REFRESH. */
static inline void flush_order_put(struct owner_command *command, struct flush_order order) {
    command->awaited_at = order.is_of_flush;
    command->waits_us = order.truncation.stamp;
    command->behind_us = order.truncation.index;
}

#endif
