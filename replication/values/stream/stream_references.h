/* Which consumer groups of a stream still need an entry: the options ACKED and DELREF.
 *
 * Asking each group is quickest for a few entries. For many it would cost entries times groups, so
 * the pending entries of all groups are then sorted once.
 *
 * Memory and errors: as in stream.h. */
#ifndef RD_REPLICATION_VALUES_STREAM_STREAM_REFERENCES_H
#define RD_REPLICATION_VALUES_STREAM_STREAM_REFERENCES_H

#include "replication/values/stream/stream_group.h"

struct stream_reference;

/* Good until an entry is delivered or claimed, or a cursor moves. Private. */
struct stream_references {
    struct stream_group *groups;
    uint32_t group_count;
    struct stream_group slowest;      /* has those entries due that any group has */
    struct stream_reference *pending; /* of all groups, by id; NULL: not sorted yet */
    uint32_t pending_count;
    uint64_t asked; /* so many times a group has been asked */
};

/* Fills `*out`, which borrows `state`. */
void references_open(struct elements *elements, const struct stream_state *state,
                     struct stream_references *out);

/* True if some group has yet to deliver the entry, or has it pending. */
bool references_need(struct stream_references *references, struct stream_id id);

/* How many entries from the one with `index` on are needed; 1 at least, since that one must be. A
 * long run of entries that one group has pending costs O(log n). The result can be too high if a
 * later entry is still pending although XDEL, or the other side of a partition, has removed it. */
uint32_t references_count_needed(struct stream_references *references, uint32_t index);

/* True if some group has yet to deliver all entries from `id` on. */
static inline bool references_need_rest(const struct stream_references *references,
                                        struct stream_id id) {
    return references->group_count > 0 && stream_id_compare(id, references->slowest.last) > 0;
}

/* Acknowledges the entry in all groups. */
void references_drop(struct stream_references *references, struct stream_id id);

#endif
