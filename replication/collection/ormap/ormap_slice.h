/* Slices: all that replicas of a collection (ormap.h) ever send each other.
 *
 * A slice is what one replica has of a range of names: their context, a mark, and either all their
 * elements or none. One without them is an *outline*. It says: no write in this context changed
 * these names, except those that the mark covers. So an outline *fits* only a receiver whose vector
 * covers its mark, and that needs none of the elements back (ormap_freed.h). Elsewhere there is a
 * *gap*, and the outline must change nothing.
 *
 * A slice may be cut at any name. Deltas, hints, pieces of a repair and clocks are all lists of
 * slices. The mark of a clock's slice is its vector, so joining a clock changes nothing.
 *
 * Results borrow from the arguments and from `arena`. The usual error is RD_ENOMEM. */
#ifndef RD_REPLICATION_COLLECTION_ORMAP_ORMAP_SLICE_H
#define RD_REPLICATION_COLLECTION_ORMAP_ORMAP_SLICE_H

#include "replication/collection/btree/btree_node.h"
#include "replication/collection/ormap/ormap_freed.h"

/* Zeroed, it is an outline of all names that knows nothing, and so fits and changes nothing. */
struct ormap_slice {
    struct btree_range range;
    struct ormap_context context;
    struct resp_slice mark; /* covers the context's writes that changed one of the names */
    bool is_full;           /* it is no outline */
    const struct btree_entry *elements; /* by name: the name and its siblings */
    size_t count;
};

/* Slices in the order of their ranges, which do not overlap. Zeroed: there are none. */
struct ormap_slices {
    struct ormap_slice *items; /* in an arena */
    size_t count;
};

/* ---- one slice ------------------------------------------------------------------------------- */

/* True if `slice` can be joined into what has `context` for its names. */
static inline bool ormap_slice_fits(const struct ormap_slice *slice,
                                    const struct ormap_context *context) {
    return slice->is_full ||
           (vector_covers(context->vector, slice->mark) &&
            (context->freed.len == 0 || !ormap_freed_lacks(context, &slice->context, slice->mark)));
}

/* Its part within `range`, which overlaps it. */
struct ormap_slice ormap_slice_cut(const struct ormap_slice *slice, struct btree_range range);

/* Gives `*slice` the entries first..end-1 of a leaf as its elements. */
enum rd_err ormap_slice_fill(struct arena *arena, struct ormap_slice *slice,
                             const struct btree_node *leaf, uint32_t first, uint32_t end);

/* Joins two of the same range. `b` must fit `a`; if `a` is an outline, so must `b` be. */
enum rd_err ormap_slice_join(struct arena *arena, const struct ormap_slice *a,
                             const struct ormap_slice *b, struct ormap_slice *out);

/* ---- lists ----------------------------------------------------------------------------------- */

/* Appends a slice to a list that was made by this function, or extends the last one if that says
 * the same. An outline that knows nothing is left out. */
enum rd_err ormap_slices_add(struct arena *arena, struct ormap_slices *list,
                             const struct ormap_slice *slice);

/* The slice whose range has `name`. If there is none: an outline that knows nothing, from that name
 * up to the next slice. */
struct ormap_slice ormap_slices_at(const struct ormap_slices *list, struct resp_slice name);

/* Goes over two lists together, in ranges within which neither changes. Begins zeroed, but for
 * the lists and, if wanted, the first name. */
struct ormap_overlay {
    const struct ormap_slices *left_list, *right_list;
    struct resp_slice from;
    bool has_ended;
    size_t left_at, right_at;       /* private: the slices before these end by `from` */
    struct ormap_slice left, right; /* as ormap_slices_at gives them, cut to the same range */
};

/* Goes to the next range. False: all names have been passed. */
bool ormap_overlay_next(struct ormap_overlay *overlay);

/* True if a replica with `clock` has every write that one with `other` has. */
bool ormap_slices_cover(const struct ormap_slices *clock, const struct ormap_slices *other);

/* True if it has what only level 6 writes: an EXPIRE with a span, or `freed`. */
bool ormap_slices_use_spans(const struct ormap_slices *list);

/* Makes one hint of two deltas or hints, in either order: joining it is the same as joining both.
 * Error besides: RD_EAGAIN, there is a gap between them, or one frees what the other may have. Then
 * both have to be kept. */
enum rd_err ormap_slices_merge(struct arena *arena, const struct ormap_slices *a,
                               const struct ormap_slices *b, struct ormap_slices *out);

/* ---- ormap_slice_codec.c --------------------------------------------------------------------- */

/* At most so many bytes the encoding takes; and writes it, and returns the byte behind. */
size_t ormap_slices_room(const struct ormap_slices *list);
uint8_t *ormap_slices_write(const struct ormap_slices *list, uint8_t *at);

/* Appends the encoding, which has no checksum. Errors as of buf_append. */
enum rd_err ormap_slices_encode(const struct ormap_slices *list, struct buf *out);

/* Decodes all of `bytes`, which may come from anywhere. Error besides: RD_EPROTO. */
enum rd_err ormap_slices_decode(struct arena *arena, struct resp_slice bytes,
                                struct ormap_slices *out);

/* The same; but if the bytes `are_trusted`, since they were encoded or decoded here before, their
 * contents are not checked. A single slice is put into `*room`, unless that is NULL, and then takes
 * nothing of the arena. */
enum rd_err ormap_slices_read(struct arena *arena, struct resp_slice bytes, bool are_trusted,
                              struct ormap_slice *room, struct ormap_slices *out);

/* True if the bytes are a clock with one range of all names; then it fills the zeroed `*out`. Its
 * context is not checked. */
bool ormap_slices_read_even(struct resp_slice bytes, struct ormap_slice *out);

#endif
