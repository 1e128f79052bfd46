/* Writes the row of a bundle, or one more layer of it: the head first, then the elements, by name,
 * while their index or their pieces grow behind them. The encodings are in bundle.c and
 * bundle_layers.c. */
#ifndef RD_REPLICATION_VALUES_BUNDLE_PEN_H
#define RD_REPLICATION_VALUES_BUNDLE_PEN_H

#include "replication/values/bundle.h"

/* What is to be written. */
struct pen_order {
    const struct bundle *old; /* borrowed: all that pen_run takes is of this one; or NULL */
    size_t head;              /* at most */
    uint64_t bytes, count;    /* of all elements */
    uint64_t new_bytes;       /* of those that are not old */
    uint64_t edits;           /* at so many places old ones go, or a new one comes */
    uint64_t most_bytes;      /* of the row, were it plain; 0: no limit */
    uint32_t joiner;          /* see pen_joiner */
};

struct bundle_pen {
    struct blob *row;
    const struct bundle *old;
    uint8_t *head, *elements, *index;
    uint32_t total;        /* bytes of the elements that are written or copied */
    uint32_t bytes, count; /* of those so far; `count` with those that stay under a layer */
    uint32_t joiner;       /* as in the order */
    bool appends;          /* it writes a layer, */
    struct layers layers;  /* this one */
};

/* An actor can join a vector of fewer than so many: its length and places take one byte then. */
#define PEN_MOST_ACTORS 127

/* Elements name their actor by its place in the vector, so a new actor renumbers those behind it.
 * Returns 1 more than the place of the actor that `now` has besides those of `old`. 0: `now` is not
 * longer by one, or too long. */
uint32_t pen_joiner(const struct version *old, const struct version *now);

/* True if that is better written as a layer. */
bool pen_should_append(const struct pen_order *order, const struct layering *layering);

/* Makes room for a plain row, or if `appends` for a layer on the old one. The head is to be written
 * at pen->head. No layer can have a joiner. Errors: RD_ENOMEM, RD_ETOOBIG, RD_ETOOLARGE. */
enum rd_err pen_open(struct bundle_pen *pen, const struct pen_order *order, bool appends);

/* The head is written, and took `head` bytes. */
void pen_begin(struct bundle_pen *pen, size_t head);

/* Where the next element goes; pen_wrote says how many bytes it took. */
static inline uint8_t *pen_next(const struct bundle_pen *pen) {
    return pen->elements + pen->bytes;
}
void pen_wrote(struct bundle_pen *pen, size_t bytes);

/* The old elements first..last-1 come next. */
void pen_run(struct bundle_pen *pen, uint32_t first, uint32_t last);

/* Returns the row, whose elements are all written. The caller owns the reference. */
struct blob *pen_end(struct bundle_pen *pen);

#endif
