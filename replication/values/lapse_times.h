/* When each field of a long hash expires, for the hashes in which some have just done so (lapse.h).
 *
 * To find those fields a command has to go over the times of all, and decoding them takes
 * milliseconds. So a node keeps the times as plain arrays. An array is about the base of a row
 * (bundle_layers.h), and serves while writes only add layers. It is found by the checksum of that
 * base, so nobody has to tell it of a write. */
#ifndef RD_REPLICATION_VALUES_LAPSE_TIMES_H
#define RD_REPLICATION_VALUES_LAPSE_TIMES_H

#include "replication/values/object.h"

#define LAPSE_TIMES_MOST 16 /* arrays, of 1 MB at most */
#define LAPSE_TIMES_LEAST_FIELDS 1024

/* A zeroed struct is empty. */
struct lapse_times {
    struct {
        uint64_t name;
        uint64_t used;      /* `uses` when it was last offered */
        struct blob *times; /* a reference, as in struct bundle; NULL: the place is free */
    } items[LAPSE_TIMES_MOST];
    uint64_t uses;
    bool takes_short; /* also hashes of fewer fields: for tests */
};

/* Frees all. */
void lapse_times_free(struct lapse_times *kept);

/* Before `object` is read or written at `wall_ms`: gives its bundle the times of its base, if they
 * are kept or worth keeping, and there is memory. The bundle must stay in this thread. A NULL
 * `kept` does nothing. */
void lapse_times_offer(struct lapse_times *kept, const struct object *object, uint64_t wall_ms);

#endif
