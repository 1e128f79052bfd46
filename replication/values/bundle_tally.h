/* What the head of a bundle says of all its elements, worked out by looking at each. Private to
 * bundle*.c: writers store it, and bundle_check compares it with what is stored. */
#ifndef RD_REPLICATION_VALUES_BUNDLE_TALLY_H
#define RD_REPLICATION_VALUES_BUNDLE_TALLY_H

#include "replication/values/bundle.h"
#include "replication/values/lifetime.h"

struct head {
    uint32_t count, names, own, newest_at;
    uint64_t first_ms, last_ms, digest;
};

/* A head that is made by looking at all siblings: zeroed, then tally_element for each, by name. */
struct tally {
    struct head head;
    struct sibling newest;
    struct resp_slice name; /* of the last one */
};

/* Counts the next element; `name` is borrowed until the one after it is counted. */
void tally_element(struct tally *tally, const struct lifetimes *ttls, struct resp_slice name,
                   const struct sibling *sibling);

/* Counts the siblings that are no elements. Once, after the last element. */
void tally_ttls(struct head *head, const struct lifetimes *ttls);

#endif
