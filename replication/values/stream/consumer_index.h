/* The pending entries of a group (stream_group.h), by consumer and then by id.
 *
 * Mostly that is the order of the group's NOTE_OWNED notes, and costs nothing to open. While
 * these do not match the pending entries, which is from a partition or an upgrade until the group
 * is next read from, all pending entries are sorted instead.
 *
 * Memory and errors: as in stream.h. */
#ifndef RD_REPLICATION_VALUES_STREAM_CONSUMER_INDEX_H
#define RD_REPLICATION_VALUES_STREAM_CONSUMER_INDEX_H

#include "replication/values/stream/stream_group.h"

/* Good until an entry becomes pending, gets another consumer, or is acknowledged. */
struct consumer_index {
    uint32_t sorted_count;   /* so many had to be sorted */
    uint32_t released_count; /* so many have no consumer, and are not in the index */
    /* The rest is private. */
    const struct stream_group *group;
    struct stream_pending *sorted; /* NULL: the notes are used */
    struct stream_span all;
};

/* Fills `*out`, which borrows `group`. */
void consumer_index_open(const struct stream_group *group, struct consumer_index *out);

/* The positions of the entries of `consumer` from the id `from` on. */
struct stream_span consumer_index_find(const struct consumer_index *index,
                                       struct resp_slice consumer, struct stream_id from);

/* The entry at such a position. */
struct stream_pending consumer_index_at(const struct consumer_index *index, uint32_t position);

/* Returns all consumers, sorted by name and with `pending`, and how many there are. */
struct stream_consumer *consumer_index_list(const struct consumer_index *index, uint32_t *count);

/* The same without an index that is open. */
struct stream_consumer *group_consumers(const struct stream_group *group, uint32_t *count);

/* Only how many there are. Reads the names of those that have pending entries. */
uint32_t group_count_consumers(const struct stream_group *group);

/* Removes a consumer with its pending entries; returns how many these were. */
uint32_t group_remove_consumer(const struct stream_group *group, struct resp_slice name);

#endif
