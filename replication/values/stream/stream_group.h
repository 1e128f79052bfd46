/* The consumer groups of a stream, kept as notes (stream.h): for each group a cursor, one note per
 * consumer and one per pending entry. Acknowledging removes a note, so acknowledgements merge as
 * removals from a set do. Each pending entry also has an empty note, named after its consumer
 * (consumer_index.h). Both are always put together, so concurrent claims can only leave too many of
 * the latter, which their number shows.
 *
 * XNACK *releases* a pending entry: it has no consumer then, and is the first to be claimed. That
 * needs LEVEL_VOTERS.
 *
 * A last delivered id is not enough for a cursor: after a partition the stream has entries of the
 * other side below it. So the cursor has a *mark* for each run of entries, the id up to which that
 * run has been delivered. An entry above its run's mark is *due*, wherever it stands. Concurrent
 * cursors merge by the greater mark of each run: what either side has delivered is delivered, and
 * everything else is due. XGROUP SETID has to move marks back, so it begins a new generation, and
 * only the cursors of the newest generation count.
 *
 * Memory and errors: as in stream.h. */
#ifndef RD_REPLICATION_VALUES_STREAM_STREAM_GROUP_H
#define RD_REPLICATION_VALUES_STREAM_STREAM_GROUP_H

#include "replication/values/stream/stream.h"

#define GROUP_UNKNOWN (-1) /* of entries_read and active_ms */

/* Of the name of a group or consumer. Each pending entry holds both names, so without a limit one
 * short command could take any amount of memory. */
#define GROUP_NAME_MOST_BYTES 1024

#define GROUP_OTHER_MARKS 4
#define GROUP_OWNED_LENGTH_BYTES 4 /* in front of the consumer in group_owned_name */

struct group_mark {
    uint64_t tag; /* of a run */
    struct stream_id id;
};

/* A group while a command works on it. Changes of the cursor are stored by group_save. */
struct stream_group {
    struct elements *elements;        /* borrowed, like the next two */
    const struct stream_state *state; /* of the stream */
    struct resp_slice name;
    uint64_t generation;
    struct stream_id floor;  /* a client has said that nothing up to here is due */
    struct stream_id last;   /* the greatest id delivered; not below `floor` or a mark */
    int64_t entries_read;    /* as Redis counts them, or GROUP_UNKNOWN */
    uint64_t releases;       /* so many entries have ever been released */
    struct stream_id *marks; /* one for each of state->runs */

    /* Of runs that the state lacks. A fallback replica may know the cursor and not the run, which
     * would be delivered again if its mark were dropped. */
    struct group_mark others[GROUP_OTHER_MARKS];
    uint32_t other_count;
};

struct stream_consumer {
    struct resp_slice name;
    uint64_t seen_ms;  /* when it last asked for entries */
    int64_t active_ms; /* when it last got one, or GROUP_UNKNOWN */
    uint32_t pending;  /* how many it has; filled by consumer_index.h only */
};

/* An entry that has been delivered and not acknowledged. */
struct stream_pending {
    struct stream_id id;
    struct resp_slice consumer; /* empty if it is released */
    uint64_t delivered_ms;      /* 0 if it is released */
    uint64_t deliveries;
    uint64_t release; /* 0: it has a consumer; else the group's `releases` when it was released */
};

/* Times of delivery are below this. */
#define GROUP_TIMES_END_MS (UINT64_C(1) << 62)

/* ---- groups ------------------------------ */

/* Reads the group of that name; false: there is none. Then group_rewind and group_save make
 * one of `*out`. */
bool group_open(struct elements *elements, const struct stream_state *state, struct resp_slice name,
                struct stream_group *out);

/* The group of that name, which need not be there, without its cursor: good only for
 * group_acknowledge. */
struct stream_group group_unread(struct elements *elements, struct resp_slice name);

/* How many groups there are. Reads only the names of notes. */
uint32_t group_count_all(struct elements *elements);

/* Returns all groups, sorted by name, and how many there are. */
struct stream_group *group_list(struct elements *elements, const struct stream_state *state,
                                uint32_t *count);

/* Stores the cursor, which creates the group. Whoever writes a consumer or a pending entry calls it
 * too, so that these do not outlive a concurrent XGROUP DESTROY without their group. */
void group_save(const struct stream_group *group);

/* Removes the group with its consumers and pending entries. */
void group_destroy(const struct stream_group *group);

/* ---- the cursor ------------------------------ */

/* Begins a new generation in which the entries above `*after` are due. NULL means those that this
 * replica has not seen, whatever their ids are. */
void group_rewind(struct stream_group *group, const struct stream_id *after);

/* Nothing up to `id` is due from now on. */
void group_skip(struct stream_group *group, struct stream_id id);

/* True if the entry with that id has yet to be delivered. */
bool group_is_due(const struct stream_group *group, struct stream_id id);

/* Finds the first entry above `after` that is due, and not behind a gap: delivering such a one
 * would move its run's mark over entries that are yet to arrive. False: there is none. */
bool group_next_due(const struct stream_group *group, struct stream_id after,
                    struct stream_id *out);

/* Notes that the entry `id`, the first one that was due, has been delivered. */
void group_advance(struct stream_group *group, struct stream_id id);

/* How many entries are due, as XINFO reports it; false: that is not known. */
bool group_lag(const struct stream_group *group, int64_t *out);

/* ---- consumers ------------------------------ */

/* Reads a consumer; false: there is none, and `*out` is a new one that has never been active. */
bool group_find_consumer(const struct stream_group *group, struct resp_slice name,
                         struct stream_consumer *out);

/* The one whose note has that index. */
struct stream_consumer group_consumer_at(const struct stream_group *group, uint32_t index);

/* Removes one, but not its pending entries. */
void group_forget_consumer(const struct stream_group *group, struct resp_slice name);

/* Stores one, and the group. Makes the notes of type NOTE_OWNED match the pending entries. */
void group_put_consumer(const struct stream_group *group, const struct stream_consumer *consumer);

/* ---- pending entries ------------------------------ */

/* Where those from `id` on are, sorted by id. Good until an element is added or removed. */
struct stream_span group_pending_from(const struct stream_group *group, struct stream_id id);

/* The one with that index. */
struct stream_pending group_pending_at(const struct stream_group *group, uint32_t index);

/* Reads the one with that id; false: there is none. */
bool group_find_pending(const struct stream_group *group, struct stream_id id,
                        struct stream_pending *out);

/* Stores one. */
void group_put_pending(const struct stream_group *group, const struct stream_pending *pending);

/* Stores one as released, behind all that were released before. group_save must follow. */
void group_release(struct stream_group *group, struct stream_id id, uint64_t deliveries);

/* Returns the pending entries that are released, in that order, and behind them those that were
 * delivered before `before_ms`, the oldest first; and how many these are. Reads all of them. */
struct stream_pending *group_claimable(const struct stream_group *group, uint64_t before_ms,
                                       uint32_t *count);

/* Removes one; false if there is none. */
bool group_acknowledge(const struct stream_group *group, struct stream_id id);

/* The name of the note that says which consumer has the entry. Those of released entries come
 * behind all others. */
struct resp_slice group_owned_name(const struct stream_group *group,
                                   const struct stream_pending *pending);

/* The consumer in such a name, which it borrows. */
static inline struct resp_slice group_owner_in(const struct stream_group *group,
                                               struct resp_slice name) {
    const struct resp_slice rest = stream_note_rest(name, group->name);
    const size_t others = GROUP_OWNED_LENGTH_BYTES + STREAM_ID_BYTES;
    return rest.len < others
               ? (struct resp_slice){0}
               : (struct resp_slice){rest.data + GROUP_OWNED_LENGTH_BYTES, rest.len - others};
}

/* The id and the consumer in such a note, by its index. `release` is 1 if it has none. */
struct stream_pending group_owned_at(const struct stream_group *group, uint32_t index);

#endif
