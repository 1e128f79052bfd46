/* See slot_queue.h. An entry is a key and a struct tail. Those of a slot are a linked list. */
#include "exec/table/spread/slot_queue.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/bounds.h"

struct tail {
    uint32_t key_bytes;
    uint32_t earlier_end; /* of the slot's entry before it; 0: there is none */
};

enum rd_err slot_queue_add(struct slot_queue *queue, uint16_t slot, struct resp_slice key) {
    const size_t before = buf_len(&queue->entries);
    assert(slot < SLOT_COUNT && before + key.len + sizeof(struct tail) <= UINT32_MAX);
    if (queue->ends == NULL) {
        queue->ends = calloc(SLOT_COUNT, sizeof *queue->ends);
    }
    if (queue->ends == NULL) {
        return RD_ENOMEM;
    }
    const struct tail tail = {(uint32_t)key.len, queue->ends[slot]};
    if (buf_append(&queue->entries, key.data, key.len) != RD_OK ||
        buf_append(&queue->entries, &tail, sizeof tail) != RD_OK) {
        buf_truncate(&queue->entries, before);
        return RD_ENOMEM;
    }
    queue->ends[slot] = (uint32_t)buf_len(&queue->entries);
    queue->slot = (uint16_t)least(queue->slot, slot);
    queue->count++;
    return RD_OK;
}

struct resp_slice slot_queue_take(struct slot_queue *queue) {
    assert(queue->count > 0);
    while (queue->ends[queue->slot] == 0) {
        queue->slot++;
    }
    struct tail tail;
    const uint8_t *at = buf_data(&queue->entries) + queue->ends[queue->slot] - sizeof tail;
    memcpy(&tail, at, sizeof tail);
    queue->ends[queue->slot] = tail.earlier_end;
    queue->count--;
    return (struct resp_slice){at - tail.key_bytes, tail.key_bytes};
}

void slot_queue_free(struct slot_queue *queue) {
    free(queue->ends);
    buf_free(&queue->entries);
    *queue = (struct slot_queue){0};
}
