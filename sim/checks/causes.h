/* Which machines a request could count on, according to the simulated world.
 *
 * A machine is *healthy* since some time if it has run with a working disk since FAULT_RECOVERY_US
 * before that time. A link is healthy if it has carried each frame once, in order and in time.
 *
 * Nodes are asked only where a key lives, and whether a rebuild or a change of members is over. The
 * latter counts only in runs in which the world has begun one, and fuzz.c bounds its end.
 *
 * Sets of machines have a bit for each. Times are true times. */
#ifndef RD_SIM_CHECKS_CAUSES_H
#define RD_SIM_CHECKS_CAUSES_H

#include "sim/workload/faults.h"

#define CAUSES_MOST_MACHINES 32

/* It owns nothing. */
struct causes {
    struct world *world;
    const struct plan *plan;
    const struct faults *faults;
    struct minority minority;
    uint64_t steady_us; /* since then the same minority has long been away; UINT64_MAX: none */
    uint64_t updated_us;
    uint64_t changing_us; /* when members or replica counts were last seen to change; 0: never */
    uint64_t outside_us
        [CAUSES_MOST_MACHINES]; /* the same of a machine that joins, leaves or is rebuilt */
};

/* The home replicas that a node uses for a partition. */
struct home_set {
    uint32_t machines;
    uint32_t count; /* also of members whose disk is gone */
};

/* Borrows all three. */
void causes_init(struct causes *out, struct world *world, const struct plan *plan,
                 const struct faults *faults);

/* Looks at who joins, leaves or is rebuilt. Call it after each fault, and before a verdict if
 * a second has passed. */
void causes_update(struct causes *causes);

/* True if trouble that lasted until `until_us` (0: there was none) may still be felt at `at_us`. */
bool causes_is_felt(uint64_t until_us, uint64_t at_us);

/* The members that have been healthy since then. */
uint32_t causes_healthy(const struct causes *causes, uint64_t since_us);

/* The size of the largest group among `machines` whose links to each other, and to machine `from`,
 * have been healthy since then. */
uint32_t causes_largest_group(const struct causes *causes, uint32_t from, uint32_t machines,
                              uint64_t since_us);

/* True if one of `machines` has had a bad disk, or a bad link to any machine, since then. */
bool causes_any_impaired(const struct causes *causes, uint32_t machines, uint64_t since_us);

/* True if any machine that has ever run, or any link, has had a fault since then. */
bool causes_any_failed(const struct causes *causes, uint64_t since_us);

/* True if all machines and links have been healthy since then. */
bool causes_are_none(const struct causes *causes, uint64_t since_us);

/* As the running node of `machine` sees them. A strict database uses those of all regions. */
struct home_set causes_homes(const struct causes *causes, uint32_t machine, uint16_t partition,
                             bool is_strict);

#endif
