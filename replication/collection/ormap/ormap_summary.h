/* What a parent knows of a subtree of elements (ormap.h), beside its count and mark. */
#ifndef RD_REPLICATION_COLLECTION_ORMAP_ORMAP_SUMMARY_H
#define RD_REPLICATION_COLLECTION_ORMAP_ORMAP_SUMMARY_H

#include "replication/collection/btree/btree.h"
#include "replication/collection/ormap/ormap_slice.h"

/* The earliest and the latest of some times, in wall ms. Here UINT64_MAX is never. */
struct ormap_times {
    uint64_t first_ms, last_ms;
};

struct ormap_summary {
    uint64_t digest; /* of each element, added up */
    uint64_t bytes;  /* of their keys and siblings */
    uint64_t actors; /* ormap_actor_bit of each sibling: an actor whose bit is clear has none */
    uint64_t newest_stamp, newest_key_expires_ms; /* of the newest sibling */
    uint8_t newest_kind;
    uint16_t kinds;         /* bit 1 << kind for each kind that has an element */
    struct ormap_times own; /* the siblings' own expiries */

    /* Those that they have inherited, but for siblings that go by an EXPIRE, as they will for
     * good. */
    struct ormap_times inherited;
};

/* One of 64 bits. */
static inline uint64_t ormap_actor_bit(const struct actor *actor) {
    return UINT64_C(1) << ((actor->incarnation + actor->epoch) * UINT64_C(0x9e3779b97f4a7c15) >>
                           58);
}

/* Decodes the summary of a subtree. An empty subtree has no bytes. */
struct ormap_summary ormap_summary_read(struct resp_slice bytes);

/* Encodes one, and returns its length. */
size_t ormap_summary_encode(const struct ormap_summary *summary,
                            uint8_t out[BTREE_SUMMARY_MAX_BYTES]);

/* For btree_summarizer. `clock`: the ormap_slices that the node is stored with. */
size_t ormap_summary_write(const void *clock, const struct btree_node *node,
                           uint8_t out[BTREE_SUMMARY_MAX_BYTES]);

/* For btree_summarizer likewise. Where it tells, it gives the same bytes. */
size_t ormap_summary_revise(const void *clock, struct resp_slice summary,
                            const struct btree_splice *splice,
                            uint8_t out[BTREE_SUMMARY_MAX_BYTES]);

/* Between which times the siblings of a subtree expire, as far as their names have `context`. */
struct ormap_times ormap_summary_expiry(const struct btree_child *child,
                                        const struct ormap_context *context);

/* The same for who has decoded its summary. `mark`: of the subtree. */
struct ormap_times ormap_summary_times(const struct ormap_summary *summary, struct resp_slice mark,
                                       const struct ormap_context *context);

/* When the root of a JSON document (json_element.h) expires, if it is in the subtree of `node`;
 * UINT64_MAX: never. `*out` is 0 if it is not there. False: the summaries do not tell. */
bool ormap_summary_json_root_ms(const struct btree_node *node, const struct ormap_slices *clock,
                                uint64_t *out);

#endif
