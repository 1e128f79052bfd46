/* The replicated state of a collection of any size: an observed-remove map from names to siblings.
 * All of it is pure: bytes go in, and bytes to store or to send come out.
 *
 * A replica's copy has two parts:
 * - the *elements*, in a B+tree (values/btree.h). The key of an entry is a name, and its value the
 *   siblings of that name (ormap_sibling.h). Readers use the tree directly.
 * - the *clock*: ranges of names, each with a causal context (ormap_context.h) that says which
 *   writes this copy has for these names. It has one range, unless a write or a repair has arrived
 *   in part. How the tree is cut into nodes has nothing to do with it.
 *
 * A write is an *update* of the writer's copy: a new clock, and edits of the tree. Replicas
 * exchange only *slices* (ormap_slice.h), and ormap_join is the only way in for them:
 *
 *     ormap_write, ormap_purge  -> an update
 *     ormap_delta, of that      -> a delta ---+
 *     ormap_slices_merge        -> a hint ----+->  ormap_join  ->  an update
 *     ormap_diff                -> a repair --+
 *
 * Invariants:
 * 1. Every write takes one dot, also one that only removes. So equal clocks mean equal elements.
 * 2. A vector never covers a write whose effect on the names of its range is missing, except for
 *    what the context says to have freed (ormap_freed.h).
 * 3. The mark of a subtree covers every write that this copy has and that changed a name in it.
 *    It may cover more, so it counts only as far as the vector of the range in question covers it.
 *
 * Times are wall times in ms, where 0 is never. Results borrow from the arguments, from the rows of
 * the pager, and from `arena`; so encode a delta before committing what it makes of the map.
 * Errors of all functions that take a map: RD_ENOMEM, and those of reading nodes (btree.h). */
#ifndef RD_REPLICATION_COLLECTION_ORMAP_ORMAP_H
#define RD_REPLICATION_COLLECTION_ORMAP_ORMAP_H

#include "replication/collection/btree/btree.h"
#include "replication/collection/ormap/ormap_sibling.h"
#include "replication/collection/ormap/ormap_slice.h"

/* A view of a copy. All borrowed. */
struct ormap {
    struct ormap_slices clock; /* outlines; it has no slice for names that nothing is known of */
    struct btree tree;
};

/* What a write or a join makes of a map. The edits are for btree_apply, with
 * ormap_summary_write. */
struct ormap_update {
    struct ormap_slices clock;
    struct btree_edit *edits;
    size_t edit_count;
    bool has_new_clock;
    bool has_gap; /* an outline was passed over, since this copy lacks a write that came before */
};

/* ---- ormap_write.c: from a command to edits, and to a delta ---------------------------------- */

struct ormap_change {
    enum ormap_change_kind {
        ORMAP_PUT,       /* replaces all siblings of the name by `value` */
        ORMAP_INCREMENT, /* adds a sibling if it `adds`; `value` is what the writer sees then */
        ORMAP_REMOVE,
        ORMAP_REMOVE_RANGE /* the names from `name` up to `high`, as in a btree_range */
    } kind;
    struct resp_slice name, value, high;
    const struct increment *increment; /* of ORMAP_INCREMENT */
    uint64_t expires_ms;               /* of this element alone */
    bool adjoins; /* it is known that the map has no name between the last change and this one */
};

/* An actor keeps its increments of a name apart until all replicas have them. If more are waiting
 * than twice this many, it folds those in the middle anyway. Then a removal or an EXPIRE that has
 * seen only some of the folded ones misses them all. */
#define ORMAP_KEPT_INCREMENTS 32

/* Each start of a node is a new actor. If a name has more increments of other actors than this, and
 * all home replicas are equal, they are gathered into one. */
#define ORMAP_FOREIGN_INCREMENTS 4

/* With so many increments of its own in one name, an actor asks the other regions. */
#define ORMAP_CROWDED_INCREMENTS 8
#define ORMAP_MOST_FAR 16

/* What is known of a key's home replicas in other regions. Zeroed: nothing. */
struct ormap_far {
    struct version
        stored; /* they all have this, and had written nothing then that the writer lacks */
    uint64_t incarnations[ORMAP_MOST_FAR]; /* with which they write */
    size_t count;
};

struct ormap_write {
    /* Above all of its actor that the clock has. A write with increments also uses the one before,
     * for values that it puts beside them. After each loss of rows the actor must be a new one. */
    struct dot dot;
    uint64_t stamp;                     /* HLC */
    const struct ormap_change *changes; /* by name; they do not overlap */
    size_t count;
    bool clears;             /* all else goes, with the EXPIREs: DEL, or a command that replaces */
    bool sets_expiry;        /* EXPIRE or PERSIST: all that is there goes by `key_expires_ms` */
    bool renews;             /* that gets the stamp of the newest EXPIRE (values/lifetime.h) */
    uint64_t key_expires_ms; /* what new siblings inherit */
    /* Of that EXPIRE, from now on; zeroed: it gets none. With one, `clears` may come with it. */
    struct expiry_span span;
    /* For the expiries of fields (ormap_sibling.h). Unless it is 0, the other siblings of a name
     * are given the expiry of an increment. */
    uint64_t lag_ms;

    /* Only with `clears` (ormap_freed.h): */
    bool keeps_freed;    /* the key was found empty, or has become so: that is no DEL */
    bool notes_deletion; /* the contexts get a `freed`, as from level 6 on */
    const struct ormap_expired *expired; /* unless NULL, it frees these elements of a husk */

    /* Only for increments: */
    enum kind kind; /* of the elements */
    bool is_agreed; /* all home replicas have just this copy */
    /* They all have stored the actor's writes up to this counter, and nothing that this copy
     * lacks. 0: that is not known. */
    uint64_t stable_counter;
    /* Not NULL: `stable_counter` is only about the writer's region, and this about the others. */
    const struct ormap_far *far;
    bool *is_crowded; /* with `far`: is set if it would be worth asking them again */
};

/* Makes the update of a write. A command that removes the last element must set `clears`, or the
 * key keeps its expiry. */
enum rd_err ormap_write(struct arena *arena, const struct ormap *map,
                        const struct ormap_write *write, struct ormap_update *out);

/* Makes the update of a write that drops the siblings and EXPIREs that have expired: fields are
 * removed, and the others freed. It changes nothing if there are none. Subtrees
 * in which nothing has expired, or everything, are not read. A command does this first, so that
 * counts and ranks are of what is alive. `expired` names no siblings yet. */
enum rd_err ormap_purge(struct arena *arena, const struct ormap *map, const struct dot *dot,
                        const struct ormap_expired *expired, struct ormap_update *out);

/* True if an EXPIRE of the clock has passed at `now_ms`. */
bool ormap_has_passed_expiry(const struct ormap_slices *clock, uint64_t now_ms);

/* Makes the delta of an update that one of these two has made of a map with `clock`: a slice for
 * each edit, and outlines of all other names, whose mark is the writer's vector before it. */
enum rd_err ormap_delta(struct arena *arena, const struct ormap_slices *clock,
                        const struct ormap_update *update, struct ormap_slices *out);

/* ---- ormap_check.c: for the simulator and tests ---------------------------------------------- */

typedef void ormap_check_fn(struct arena *arena, const struct ormap *map,
                            const struct ormap_update *update, const struct ormap_slices *delta);

/* Asserts that a replica with the same map makes the same update of that delta, unless the join
 * fails. */
ormap_check_fn ormap_check_delta;

/* ---- ormap_join.c: from slices to edits ------------------------------------------------------ */

/* True if ormap_join would meet no gap. */
bool ormap_fits(const struct ormap_slices *clock, const struct ormap_slices *slices);

/* Joins slices into the map; in any order, any number of times, with the same result. A sibling
 * stays if both sides have it, or if the other side's vector does not cover it. A subtree in which
 * the slice has nothing, and whose changes it has all seen, is dropped unread. */
enum rd_err ormap_join(struct arena *arena, const struct ormap *map,
                       const struct ormap_slices *slices, struct ormap_update *out);

/* Gives up a range whose node is damaged: it gets no elements and an empty context. */
enum rd_err ormap_discard(struct arena *arena, const struct ormap *map, struct btree_range range,
                          struct ormap_update *out);

/* ---- ormap_repair.c: what another replica lacks ---------------------------------------------- */

/* One piece of a repair. */
struct ormap_diff {
    struct ormap_slices slices;
    struct resp_slice next; /* the name to go on from; empty: this is the last piece */
};

/* Makes what a replica with `clock` lacks, from the name `from` on: the leaves with changes that it
 * has not seen, and outlines of the rest, which is not read. It stops once the leaves have
 * `enough_bytes`. An empty clock gets all leaves: use that if digests differ between equal ones. */
enum rd_err ormap_diff(struct arena *arena, const struct ormap *map,
                       const struct ormap_slices *clock, struct resp_slice from,
                       size_t enough_bytes, struct ormap_diff *out);

#endif
