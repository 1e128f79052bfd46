/* The replicated state of a collection of any size: an observed-remove map from names to siblings.
 * Begin here. All of it is pure: bytes go in, and bytes to store or to send come out.
 *
 * A replica's copy has two parts:
 * - the *elements*, in a B+tree (values/btree.h). The key of an entry is a name, and its value the
 *   siblings of that name (ormap_sibling.h). Readers use the tree directly.
 * - the *clock*: ranges of names, each with a causal context (ormap_context.h) that says which
 *   writes this copy has for these names. It has one range, unless a write or a repair has arrived
 *   in part. How the tree is cut into nodes has nothing to do with it.
 * Clock and root are encoded together as the *head*, the row of the key.
 *
 * Replicas exchange only *slices* (ormap_slice.h), and ormap_join is the only way in for them:
 *
 *     ormap_write, ormap_purge  -> a delta ---+
 *     ormap_slices_merge        -> a hint ----+->  ormap_join  ->  rows to commit together
 *     ormap_diff                -> a repair --+
 *
 * Invariants:
 * 1. Every write takes one dot, also one that only removes. So equal clocks mean equal elements.
 * 2. A vector never covers a write whose effect on the names of its range is missing.
 * 3. The mark of a subtree covers every write that this copy has and that changed a name in it.
 *    It may cover more, so it counts only as far as the vector of the range in question covers it.
 *
 * Times are wall times in ms, where 0 is never. Results borrow from the arguments, from the rows of
 * the pager, and from `arena`; so encode a delta before committing what it makes of the map.
 * Errors of all functions that take a map: RD_ENOMEM, and those of reading nodes (btree.h). */
#ifndef RD_REPLICATION_ORMAP_ORMAP_H
#define RD_REPLICATION_ORMAP_ORMAP_H

#include "replication/ormap/ormap_sibling.h"
#include "replication/ormap/ormap_slice.h"
#include "replication/values/btree.h"

/* A view of a head. All borrowed. */
struct ormap {
    struct ormap_slices clock; /* outlines; it has no slice for names that nothing is known of */
    struct btree tree;
    struct resp_slice encoded_clock; /* for ormap_slices_decode at another replica */
};

/* ---- ormap.c: heads -------------------------------------------------------------------------- */

/* True if the checksum and the root of these bytes, which may come from a disk, are right. */
bool ormap_head_is_valid(struct resp_slice head);

/* Opens a head that is valid, or that ormap_join has made. An empty one is that of a key that was
 * never written. Errors: RD_ENOMEM, RD_EPROTO (its clock is malformed). */
enum rd_err ormap_open(struct arena *arena, struct resp_slice head, struct btree_pager *pager,
                       struct btree_shape shape, struct ormap *out);

/* Encodes a head. Errors: RD_ENOMEM, RD_ETOOBIG. */
enum rd_err ormap_encode_head(const struct ormap_slices *clock, struct resp_slice root,
                              struct blob **out);

/* A digest of clock and elements that does not depend on the shape of the tree. 0 of a key that was
 * never written. */
uint64_t ormap_digest(const struct ormap *map);

/* The expiry of the whole key, as TTL shows it and new elements inherit it: that of the newest
 * EXPIRE, or else the one that the newest sibling has inherited. For a map that has been purged. */
uint64_t ormap_expires_ms(const struct ormap *map);

/* ---- ormap_write.c: from a command to a delta ------------------------------------------------ */

struct ormap_change {
    enum ormap_change_kind {
        ORMAP_PUT,       /* replaces all siblings of the name by `value` */
        ORMAP_INCREMENT, /* adds a sibling with `step` */
        ORMAP_REMOVE,
        ORMAP_REMOVE_RANGE /* the names from `name` up to `high`, as in a btree_range */
    } kind;
    struct resp_slice name, value, high;
    struct amount step;
    uint64_t expires_ms; /* of this element alone */
};

/* An actor keeps its increments of a name apart until all replicas have them. If more are waiting
 * than twice this many, it folds those in the middle anyway. Then a removal or an EXPIRE that has
 * seen only some of the folded ones misses them all. */
#define ORMAP_KEPT_INCREMENTS 32

struct ormap_write {
    struct actor actor; /* a new one after each loss of rows, or a dot would be used twice */
    uint64_t stamp;     /* HLC */
    const struct ormap_change *changes; /* by name; they do not overlap */
    size_t count;
    bool clears;             /* all else goes, with the EXPIREs: DEL, or a command that replaces */
    bool sets_expiry;        /* EXPIRE or PERSIST: all that is there goes by `key_expires_ms` */
    uint64_t key_expires_ms; /* what new siblings inherit */

    /* For each other home replica a clock that it had durably at some time, or a zeroed one. Only
     * increments need them. */
    const struct ormap_slices *reports;
    size_t report_count;
};

/* Makes the delta of a write: a slice for each change, and outlines of all other names, whose mark
 * is the writer's vector before it. The map is not changed: the writer joins it as all do.
 * A command that removes the last element must set `clears`, or the key keeps its expiry. */
enum rd_err ormap_write(struct arena *arena, const struct ormap *map,
                        const struct ormap_write *write, struct ormap_slices *out);

/* Makes the delta of a write that removes the siblings and EXPIREs that have expired at `now_ms`.
 * `*out` is empty if there are none. Subtrees in which nothing has expired, or everything, are not
 * read. A command does this first, so that counts and ranks are of what is alive. */
enum rd_err ormap_purge(struct arena *arena, const struct ormap *map, const struct actor *actor,
                        uint64_t stamp, uint64_t now_ms, struct ormap_slices *out);

/* ---- ormap_join.c: from slices to rows ------------------------------------------------------- */

/* What is to be stored in one commit. It may also be freed unused. That is the better choice for a
 * delta with a gap, since each name that it changes would add two ranges to the clock. */
struct ormap_update {
    struct blob *head;         /* a reference. NULL: nothing changes, and there is no commit */
    struct btree_update nodes; /* its root is in the head */
    bool has_gap; /* an outline was passed over, since this copy lacks a write that came before */
};

/* Joins slices into the map; in any order, any number of times, with the same result. A sibling
 * stays if both sides have it, or if the other side's vector does not cover it. A subtree in which
 * the slice has nothing, and whose changes it has all seen, is dropped unread. `*out` is
 * overwritten. Error besides: RD_ETOOBIG. */
enum rd_err ormap_join(const struct ormap *map, const struct ormap_slices *slices,
                       struct ormap_update *out);

/* Gives up a range whose node is damaged (`pager->failed`): it gets no elements and an empty
 * context, so that repair fills it again. The node must write as a new actor from then on. */
enum rd_err ormap_discard(const struct ormap *map, struct btree_range range,
                          struct ormap_update *out);

/* Frees all; it is zeroed afterwards. */
void ormap_update_free(struct ormap_update *update);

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

/* Makes the slices that give every range the highest vector of the clock. That gives up the writes
 * in its gaps for good: only for when all home replicas are equal, and no hint is left. */
enum rd_err ormap_close_gaps(struct arena *arena, const struct ormap *map,
                             struct ormap_slices *out);

#endif
