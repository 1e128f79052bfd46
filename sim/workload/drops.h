/* When each value of a plain string was first overwritten in any store, and which stamps it had.
 *
 * A write without an acknowledgement may take effect at any later time. By the history alone it
 * would excuse every value that is missing from then on. Stored rows say when it cannot have. */
#ifndef RD_SIM_WORKLOAD_DROPS_H
#define RD_SIM_WORKLOAD_DROPS_H

#include "replication/values/object.h"

struct drops {              /* a zeroed struct: no row was seen */
    struct drops_key *keys; /* owned; by key number */
    size_t key_count, key_cap;
    struct drops_value *values; /* owned; by value id */
    size_t value_count, value_cap;
};

/* A SET that writes its value again has several stamps. */
struct drops_stamps {
    uint64_t lowest, highest;
};

/* Frees all; the struct is empty and usable again. */
void drops_free(struct drops *drops);

/* Notes a row or a hint of key number `key` that a node stores now. */
void drops_see(struct drops *drops, uint32_t key, const struct object *row, uint64_t now_us);

/* When a row first covered a dot of the value without having the value. UINT64_MAX: none has.
 * 0: that is not known, since the value was overwritten before it was in a row. */
uint64_t drops_first_us(const struct drops *drops, uint64_t value_id);

/* The stamps that the value has had in rows. Both are 0 if it was in none. */
struct drops_stamps drops_stamps(const struct drops *drops, uint64_t value_id);

#endif
