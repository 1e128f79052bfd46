/* The order of rows; see key_order.h. */
#include "replication/values/ring/key_order.h"

#include "base/hash.h"

/* The hash is that of store/common/row.h, which is at hand there. */
uint64_t key_place(uint16_t slot, struct resp_slice key) {
    return key_place_of(slot,
                        hash_xxh64(key.len == 0 ? "" : (const char *)key.data, key.len, slot));
}

int key_order(uint16_t slot_a, struct resp_slice a, uint16_t slot_b, struct resp_slice b) {
    if (slot_a != slot_b)
        return slot_a < slot_b ? -1 : 1;
    uint64_t place_a = key_place(slot_a, a);
    uint64_t place_b = key_place(slot_b, b);
    if (place_a != place_b)
        return place_a < place_b ? -1 : 1;
    int order = resp_slice_compare(a, b);
    return (order > 0) - (order < 0);
}
