/* An ordered multiset of places (key_order.h): sorted pieces, and a sorted list of these. */
#ifndef RD_STORE_COMMON_PLACE_SET_H
#define RD_STORE_COMMON_PLACE_SET_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

struct place_piece;

/* Zeroed: it is empty. */
struct place_set {
    struct place_piece **pieces; /* owned; none is empty */
    size_t count, cap;
};

/* Adds a place, also if it is there already. Error: RD_ENOMEM, it was not added. */
enum rd_err place_set_add(struct place_set *set, uint64_t place);

/* Takes a place out once, if it is there. */
void place_set_remove(struct place_set *set, uint64_t place);

/* The least place that is not below `from`; UINT64_MAX: there is none. */
uint64_t place_set_next(const struct place_set *set, uint64_t from);

/* Frees what it owns, and leaves it empty. */
void place_set_free(struct place_set *set);

#endif
