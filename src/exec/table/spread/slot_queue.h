/* Keys that are taken slot by slot, in whatever order they were added. It is filled, and then
 * emptied. Both take O(1) for a key. */
#ifndef RD_EXEC_TABLE_SPREAD_SLOT_QUEUE_H
#define RD_EXEC_TABLE_SPREAD_SLOT_QUEUE_H

#include "base/buf.h"
#include "replication/values/ring/slot.h"
#include "resp/slice.h"

/* Zeroed: it is empty. */
struct slot_queue {
    uint32_t count;     /* of keys that are left */
    struct buf entries; /* all that were added; below 4 GB */
    /* The rest is private. */
    uint32_t *ends; /* owned, by slot: where its last entry ends; 0: it has none */
    uint16_t slot;  /* all before it have none */
};

/* Adds a copy of `key`. Error: RD_ENOMEM, nothing was added. */
enum rd_err slot_queue_add(struct slot_queue *queue, uint16_t slot, struct resp_slice key);

/* Takes a key of the lowest slot from a queue that is not empty. It is borrowed until the next
 * slot_queue_add or slot_queue_free. */
struct resp_slice slot_queue_take(struct slot_queue *queue);

/* Frees what it owns; it is empty again. */
void slot_queue_free(struct slot_queue *queue);

#endif
