/* Who issues dots: this process's incarnation and its epochs. A dot issued twice loses data
 * (scenarios amnesia_*).
 *
 * An incarnation is 64 random bits of this process start, never stored, so neither crash nor wipe
 * nor restored backup can repeat one. An actor is continued only if the object held has its entry;
 * a key without one gets a fresh epoch. Whenever the memory of what was issued may be wrong (own
 * dots come back that the held copy lacks, a local write failed, a row was lost) a fresh
 * incarnation begins, and nothing old is continued.
 *
 * A change that waits in an owner's log is not in the held copy yet, on which a plain write of the
 * same node may be made meanwhile. So logged changes have epochs of their own.
 */
#ifndef RD_REPLICATION_VALUES_ACTORS_H
#define RD_REPLICATION_VALUES_ACTORS_H

#include <stdint.h>

#include "base/prng.h"
#include "replication/version/version.h"

#define ACTORS_LOGGED (UINT32_C(1) << 31) /* epochs above this are those of logged changes */

struct actors {
    uint64_t incarnation;
    uint32_t last_epoch;
};

/* Begins a fresh incarnation; also the first one. */
void actors_begin(struct actors *actors, struct prng *prng);

/* The next dot for a key whose held copy has the vector `held`: the caller must make it part of
 * the held copy at once, or never use it. Begins a fresh incarnation when the epochs are used
 * up. */
struct dot actors_next(struct actors *actors, struct prng *prng, const struct version *held);

/* The same for a logged change, and `held` is the vector of the copy with all earlier ones. */
struct dot actors_next_logged(struct actors *actors, struct prng *prng, const struct version *held);

/* The entry of `version` by which this incarnation would go on, or NULL. */
const struct version_entry *actors_find(const struct version *version, uint64_t incarnation,
                                        bool is_logged);

/* True of an actor of logged changes, which only commands make. */
static inline bool actors_is_logged(const struct actor *actor) {
    return actor->epoch > ACTORS_LOGGED;
}

/* The first dot of a fresh epoch: of an actor that nobody knows yet. */
struct dot actors_fresh(struct actors *actors, struct prng *prng);

/* True if `seen` has dots of the present incarnation that `held` lacks: the held copy has
 * forgotten something. */
bool actors_forgot(const struct actors *actors, const struct version *held,
                   const struct version *seen);

/* The same, but for logged changes: some of them are not in the held copy yet. */
bool actors_forgot_plain(const struct actors *actors, const struct version *held,
                         const struct version *seen);

#endif
