/* What faults have destroyed: which machine lost its row of which key, and when.
 *
 * A lost row weakens what can be demanded of the writes that were asked for before, and of no
 * others. Machines are counted, not rows: a replica can be destroyed once only, however often its
 * row vanishes.
 *
 * A member that leaves a cluster of no more than N takes one replica of each key with it. That
 * loses nothing by itself, but counts as one more loss of a key that has others. */
#ifndef RD_SIM_WORKLOAD_LOSSES_H
#define RD_SIM_WORKLOAD_LOSSES_H

#include <stddef.h>
#include <stdint.h>

struct loss {
    uint32_t key, node;
    uint64_t at_us; /* true time */
};

/* At some time between these a replica of each key has ended. */
struct shrinking {
    uint32_t node; /* that leaves */
    uint64_t from_us, to_us;
};

struct losses {         /* a zeroed struct: nothing is lost */
    struct loss *items; /* owned */
    size_t count, cap;
    struct shrinking *shrinkings; /* owned */
    size_t shrinking_count, shrinking_cap;
    uint64_t disks; /* bit i: machine i has lost rows of any keys, also of those without a number */
};

/* Frees all; the struct is empty and usable again. */
void losses_free(struct losses *losses);

/* Notes that machine `node`, below 64, has lost its row of key number `key`. */
void losses_add(struct losses *losses, uint32_t key, uint32_t node, uint64_t at_us);

/* Notes that one begins, or began at `from_us`, and that the last one has ended. */
void losses_begin_shrinking(struct losses *losses, uint32_t node, uint64_t from_us);
void losses_end_shrinking(struct losses *losses, uint64_t to_us);

/* How many of the `machines` (a bit for each) lost their row of the key from `since_us` to
 * `until_us`, both included. */
uint32_t losses_count(const struct losses *losses, uint64_t machines, uint32_t key,
                      uint64_t since_us, uint64_t until_us);

/* The same until the end, together with those that have a bit in `others`. */
uint32_t losses_count_with(const struct losses *losses, uint64_t machines, uint32_t key,
                           uint64_t since_us, uint64_t others);

#endif
