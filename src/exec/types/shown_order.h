/* The order in which a small collection is listed.
 *
 * Redis promises none, but programs have come to rely on two: a set of integers is listed by
 * number, and a sorted set is scanned by score. All others are listed by name here. */
#ifndef RD_EXEC_TYPES_SHOWN_ORDER_H
#define RD_EXEC_TYPES_SHOWN_ORDER_H

#include "replication/values/elements.h"

/* Redis keeps so many integers in order. */
#define SHOWN_ORDER_MOST 512

struct shown_order {
    uint32_t count; /* 0: by name */
    struct shown_place {
        int64_t rank;
        uint32_t index;
    } places[SHOWN_ORDER_MOST];
};

/* Finds the order of `elements`, all of which must be at hand. It holds until they change. */
void shown_order_find(const struct elements *elements, struct shown_order *out);

/* The index, for elements_at, of the element that is listed as number `i`. */
static inline uint32_t shown_order_index(const struct shown_order *order, uint32_t i) {
    return i < order->count ? order->places[i].index : i;
}

#endif
