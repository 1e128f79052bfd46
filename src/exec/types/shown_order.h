/* The order in which a hash, set or sorted set is listed.
 *
 * Redis promises none, but programs have come to rely on two: a small set of integers is listed by
 * number, and a small sorted set is scanned by score. All others are listed by name, unless they
 * are so large that sorting would take much longer than replying. */
#ifndef RD_EXEC_TYPES_SHOWN_ORDER_H
#define RD_EXEC_TYPES_SHOWN_ORDER_H

#include "replication/values/elements/elements.h"

/* Redis keeps so many integers in order. */
#define SHOWN_BY_NUMBER_MOST 512

#define SHOWN_BY_NAME_MOST 100000

/* So many are sorted without an allocation. */
#define SHOWN_FEW 32

/* It must not be moved. */
struct shown_order {
    uint32_t count; /* of the elements; 0 after an error */
    /* The rest is private. */
    const struct elements *elements;
    struct shown_element {
        uint64_t rank; /* orders them before their names do */
        struct element element;
    } *sorted, few[SHOWN_FEW]; /* NULL: they are listed as they lie */
};

/* Reads and orders all `elements`, which must not change while `*out` (overwritten) is in use.
 * `by_number`: the two orders of Redis apply. Errors are kept for elements_error. */
void shown_order_find(const struct elements *elements, bool by_number, struct shown_order *out);

/* The element that is listed as number `i` < count. Borrowed as from elements_at. */
static inline const struct element *shown_order_at(const struct shown_order *order, uint32_t i) {
    return order->sorted != NULL ? &order->sorted[i].element : elements_at(order->elements, i);
}

/* Frees what it owns. */
void shown_order_free(struct shown_order *order);

#endif
