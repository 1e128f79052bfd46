/* What a parent knows of a subtree of elements (ormap.h), beside its count and mark. Private. */
#ifndef RD_REPLICATION_ORMAP_ORMAP_SUMMARY_H
#define RD_REPLICATION_ORMAP_ORMAP_SUMMARY_H

#include "replication/ormap/ormap_slice.h"

/* The earliest and the latest of some times, in wall ms. Here UINT64_MAX is never. */
struct ormap_times {
    uint64_t first_ms, last_ms;
};

struct ormap_summary {
    uint64_t digest;                              /* of each element, added up */
    uint64_t newest_stamp, newest_key_expires_ms; /* of the newest sibling */
    struct ormap_times own;                       /* the siblings' own expiries */

    /* Those that they have inherited. `first_ms` leaves out siblings that go by an EXPIRE, as they
     * will for good. Otherwise every command would look for what has expired in a key that was
     * prolonged. */
    struct ormap_times inherited;
};

/* Decodes the summary of a subtree. An empty subtree has no bytes. */
struct ormap_summary ormap_summary_read(struct resp_slice bytes);

/* For btree_summarizer. `clock`: the ormap_slices that the node is stored with. */
size_t ormap_summary_write(const void *clock, const struct btree_node *node,
                           uint8_t out[BTREE_SUMMARY_MAX_BYTES]);

/* Between which times the siblings of a subtree expire, as far as their names have `context`. */
struct ormap_times ormap_summary_expiry(const struct btree_child *child,
                                        const struct ormap_context *context);

#endif
