/* Equal digests give equal reads: watched while the world runs, on the rows that nodes store.
 *
 * Repair passes over copies with equal digests. A digest leaves out whether a replica has freed an
 * expired value, so two such copies must read the same once that deadline has passed. */
#ifndef RD_SIM_CHECKS_CHECK_DIGESTS_H
#define RD_SIM_CHECKS_CHECK_DIGESTS_H

#include "base/buf.h"
#include "replication/core/effects.h"

struct digest_row;

/* The first row that was stored for each key and digest. Zeroed: there is none. */
struct digests {
    struct digest_row *rows; /* hash, owned */
};

/* Frees all. */
void digests_free(struct digests *digests);

/* Looks at a row that is being stored (an EFF_STORE_PUT; only objects with strings count). Appends
 * a sentence to an empty `violation` if an earlier row with its digest reads differently. */
void digests_see(struct digests *digests, const struct effect *put, struct buf *violation);

#endif
