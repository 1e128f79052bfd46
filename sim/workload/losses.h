/* What faults have destroyed: which machine lost its row of which key, and when.
 *
 * A lost row weakens what can be demanded of the writes that were asked for before, and of no
 * others. Machines are counted, not rows: a replica can be destroyed once only, however often its
 * row vanishes.
 *
 * A replica that ends in good order is no loss. But a key has no more copies than home replicas, so
 * it is also noted how few of those there were. */
#ifndef RD_SIM_WORKLOAD_LOSSES_H
#define RD_SIM_WORKLOAD_LOSSES_H

#include <stddef.h>
#include <stdint.h>

#define LOSSES_ALL 16 /* no key has more replicas */

struct loss {
    uint32_t key, node;
    uint64_t at_us; /* true time */
};

/* In that time a machine has counted so few home replicas for its quorums. */
struct home_period {
    uint32_t node, homes;
    uint64_t from_us, to_us;
};

struct losses {         /* a zeroed struct: nothing is lost */
    struct loss *items; /* owned */
    size_t count, cap;
    struct home_period *periods; /* owned */
    size_t period_count, period_cap;
    uint64_t disks; /* bit i: machine i has lost rows of any keys, also of those without a number */
};

/* Frees all; the struct is empty and usable again. */
void losses_free(struct losses *losses);

/* Notes that machine `node`, below 64, has lost its row of key number `key`. */
void losses_add(struct losses *losses, uint32_t key, uint32_t node, uint64_t at_us);

/* Notes that machine `node` counts so many home replicas from now on; UINT32_MAX: it does not say. */
void losses_note_homes(struct losses *losses, uint32_t node, uint32_t homes, uint64_t now_us);

/* The fewest that one of the `machines` has counted in that time; UINT32_MAX: none has said. */
uint32_t losses_fewest_homes(const struct losses *losses, uint64_t machines, uint64_t since_us,
                             uint64_t until_us);

/* How many of the `machines` (a bit for each) lost their row of the key from `since_us` to
 * `until_us`, both included. If they may have been all home replicas, LOSSES_ALL at least. */
uint32_t losses_count(const struct losses *losses, uint64_t machines, uint32_t key,
                      uint64_t since_us, uint64_t until_us);

/* The same until the end, together with those that have a bit in `others`. */
uint32_t losses_count_with(const struct losses *losses, uint64_t machines, uint32_t key,
                           uint64_t since_us, uint64_t others);

#endif
