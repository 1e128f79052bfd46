/* The order of rows; see key_order.h. */
#include "replication/values/ring/key_order.h"

#include "base/hash.h"

/* The hash is that of store/common/row.h, which is at hand there. */
uint64_t key_position(uint16_t slot, struct resp_slice key) {
    return key_position_of(slot,
                           hash_xxh64(key.len == 0 ? "" : (const char *)key.data, key.len, slot));
}

int key_order(uint16_t slot_a, struct resp_slice a, uint16_t slot_b, struct resp_slice b) {
    if (slot_a != slot_b)
        return slot_a < slot_b ? -1 : 1;
    uint64_t position_a = key_position(slot_a, a);
    uint64_t position_b = key_position(slot_b, b);
    if (position_a != position_b)
        return position_a < position_b ? -1 : 1;
    int order = resp_slice_compare(a, b);
    return (order > 0) - (order < 0);
}
