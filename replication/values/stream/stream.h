/* Streams as elements.
 *
 * An entry's name is its id, 16 bytes, big-endian, so that entries sort by name as they stand in
 * the stream. Its value is the number of its strings, the length and the bytes of each (all numbers
 * are varints), and the 8 bytes of its run's tag.
 *
 * A *run* is a series of entries from one writer (elements.h), each added with knowledge of all
 * that came before it in the run. So ids grow within a run, and a replica that has one entry of a
 * run has seen all earlier ones, unless it is behind a gap (elements_tree.h).
 * Two sides of a partition never continue the same run. That
 * lets a consumer group say exactly which entries it has delivered (stream_group.h).
 *
 * Everything else is kept in *notes*: elements whose names begin with the id 0-0, which no entry
 * has, so they sort before all entries. The rest of a note's name is the length (4 bytes) and name
 * of a group, a type, and what tells it from other notes of that type.
 *
 * The state of the stream is such a note, so a stream outlives its entries. Each write replaces it
 * by one with a new name. Two sides of a partition leave one each: readers merge them, and the next
 * write makes one of them again.
 *
 * All memory comes from the elements and lives as long. Nothing here returns an error: without
 * memory, or if a node cannot be read, the results mean nothing, and elements_error says so. */
#ifndef RD_REPLICATION_VALUES_STREAM_STREAM_H
#define RD_REPLICATION_VALUES_STREAM_STREAM_H

#include <stddef.h>
#include <stdint.h>

#include "replication/values/elements/elements.h"
#include "resp/slice.h"

struct stream_id {
    uint64_t ms, seq;
};

#define STREAM_ID_BYTES ((size_t)16)
#define STREAM_NONE ((struct stream_id){0, 0})
#define STREAM_FIRST ((struct stream_id){0, 1})
#define STREAM_LAST ((struct stream_id){UINT64_MAX, UINT64_MAX})

struct stream_run {
    uint64_t tag;           /* in each of its entries */
    uint64_t writer;        /* who may continue it; 0: nobody */
    struct stream_id last;  /* of its newest entry */
    struct stream_id after; /* all its entries are above this */
};

struct stream_state {
    struct stream_id last;    /* the greatest ever given */
    struct stream_id deleted; /* the greatest that XDEL has removed; 0-0: none */
    uint64_t added;           /* entries, ever */
    bool forked;              /* it has had concurrent writes, so `added` may be too low */
    struct stream_run *runs;  /* those that may still have entries; room for one more */
    uint32_t run_count;
    struct stream_run *adding; /* private: the one that stream_add has chosen */
};

/* ---- ids ------------------------------ */

/* Negative, 0 or positive. */
int stream_id_compare(struct stream_id a, struct stream_id b);

/* The greater one, and the smaller one. */
struct stream_id stream_id_max(struct stream_id a, struct stream_id b);
struct stream_id stream_id_min(struct stream_id a, struct stream_id b);

/* Makes it the next id, or the one before; false: there is none. */
bool stream_id_next(struct stream_id *id);
bool stream_id_previous(struct stream_id *id);

/* Reads and writes the STREAM_ID_BYTES of an id. */
struct stream_id stream_id_get(const uint8_t *bytes);
void stream_id_put(uint8_t *at, struct stream_id id);

/* The id of an entry by its name; false: the name is that of a note. */
bool stream_id_of(struct resp_slice name, struct stream_id *out);

/* Makes up an id above `last` for an entry that is added at `now_ms`; false: there is none. Two
 * sides of a partition must not make the same id in the same millisecond, so its second part begins
 * at a random 32-bit number. */
bool stream_id_new(const struct elements *elements, struct stream_id last, uint64_t now_ms,
                   struct stream_id *out);

/* ---- entries ------------------------------ */

/* The index of the first element that is an entry. */
uint32_t stream_first(const struct elements *elements);

/* How many entries there are. */
uint32_t stream_length(const struct elements *elements);

/* The index of the first entry that is not below `id`, and of the first one above it;
 * elements_count if there is none. */
uint32_t stream_index(const struct elements *elements, struct stream_id id);
uint32_t stream_index_after(const struct elements *elements, struct stream_id id);

/* The id of the entry with that index; 0-0 if it is a note. */
struct stream_id stream_id_at(const struct elements *elements, uint32_t index);

/* The id of the first entry; 0-0 if there is none. */
struct stream_id stream_oldest(const struct elements *elements);

/* The entry with that id, borrowed until the next change, or NULL. */
const struct element *stream_find(const struct elements *elements, struct stream_id id);

/* The tag of an entry's run. */
uint64_t stream_run_of(const struct element *entry);

/* Adds an entry of `count` strings, fields and values by turns, which are copied. `id` is above
 * state->last. Updates `state`, which the caller then stores with stream_set_state. */
void stream_add(struct elements *elements, struct stream_state *state, struct stream_id id,
                const struct resp_slice *strings, size_t count);

/* True if the changes of the elements end with a new entry. */
bool stream_has_grown(const struct elements *elements);

/* Removes the entry of that id; false if there is none. */
bool stream_remove(struct elements *elements, struct stream_id id);

/* A walk over the fields and values of an entry. */
struct stream_strings {
    struct resp_slice value, rest;
    uint64_t left; /* how many are still to come */
};

/* Begins one over an entry's value, which it borrows; false: that is damaged. */
bool stream_strings_open(struct resp_slice value, struct stream_strings *out);

/* The next string; false behind the last. */
bool stream_strings_next(struct stream_strings *strings, struct resp_slice *out);

/* ---- the state ------------------------------ */

/* Reads the state; of no stream it is zero. */
struct stream_state stream_state(struct elements *elements);

/* Replaces it. */
void stream_set_state(struct elements *elements, const struct stream_state *state);

/* Has nobody continue these runs: the next entry begins a new one. */
void stream_end_runs(struct stream_state *state);

/* ---- notes, for stream_group.c and stream_producers.c ------------------------------ */

enum stream_note {
    NOTE_STATE,
    NOTE_CURSOR,
    NOTE_CONSUMER,
    NOTE_PENDING,
    NOTE_OWNED,
    NOTE_IDMP,
    NOTE_IID,
    NOTE_IID_BY_AGE,
    NOTE_TYPES
};

#define STREAM_NOTE_HEAD_BYTES (STREAM_ID_BYTES + 4) /* in front of the name of the group */

/* Elements with the indexes from `first` to `end` - 1. */
struct stream_span {
    uint32_t first, end;
};

/* Returns `bytes` zeroed bytes, or NULL. They count as effort of the elements. */
void *stream_room(struct elements *elements, size_t bytes);

/* Returns the name of a note. */
struct resp_slice stream_note_name(struct elements *elements, struct resp_slice group,
                                   enum stream_note type, struct resp_slice rest);

/* Takes the name of a note apart; false: it is none. */
bool stream_note_parse(struct resp_slice name, struct resp_slice *group, struct resp_slice *rest);

/* What follows the type in the name of a note that is known to be of `group`. */
static inline struct resp_slice stream_note_rest(struct resp_slice name, struct resp_slice group) {
    const size_t at = STREAM_NOTE_HEAD_BYTES + group.len + 1;
    return name.len < at ? (struct resp_slice){0}
                         : (struct resp_slice){name.data + at, name.len - at};
}

/* The index of the first note of a group and a type, or where that would be. */
uint32_t stream_notes_first(struct elements *elements, struct resp_slice group,
                            enum stream_note type);

/* Where the notes of a group and a type are. */
struct stream_span stream_notes(struct elements *elements, struct resp_slice group,
                                enum stream_note type);

/* Removes these elements. */
void stream_remove_span(struct elements *elements, struct stream_span span);

/* Replaces the notes of a group and a type by one with a name that no other write uses. Borrows
 * `value` as elements_put does. */
void stream_replace_notes(struct elements *elements, struct resp_slice group, enum stream_note type,
                          struct resp_slice value);

#endif
