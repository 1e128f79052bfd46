/* Collections (hashes, sets, sorted sets, lists) as objects: between what a command sees, `struct
 * elements`, and what replicas merge.
 *
 * Each element is a sibling with a name (packed.h), so that two sides of a partition may add
 * different ones, and both stay. A write drops what it has seen of the names that it changes, and
 * adds a dot for each that it puts; removing adds none, and takes no more than it has seen. What
 * nobody could read any more goes with any write: expired elements, and siblings of another type.
 *
 * Where one name was written on both sides, the newest is shown; where two types were, that of the
 * newest sibling: the same on all nodes, whatever their clocks say. When siblings expire:
 * lifetime.h.
 *
 * Increments keep more of their name, and add up (counter.h). A string that is incremented is
 * written here too: as the only element, with an empty name, of a collection of KIND_STRING. */
#ifndef RD_REPLICATION_VALUES_ROW_ELEMENTS_H
#define RD_REPLICATION_VALUES_ROW_ELEMENTS_H

#include "replication/values/bundle_layers.h"
#include "replication/values/elements.h"
#include "replication/values/object.h"

struct anchors;

/* What a command made of a collection. */
struct row_change {
    const struct elements *elements; /* borrowed: as row_elements_read filled them, and then changed;
                                        not empty of changes, unless the expiry is new */
    uint64_t was_ms;     /* the key's expiry as it was read; 0: never, or there was no key */
    uint64_t expires_ms; /* the key's expiry from now on */
    bool agreed;         /* all homes are known to have just the object that is changed */
    bool keeps_parts;    /* those of a counter are never made one base, however many they are */
    bool alone; /* there is no other node: an incremented element is written like any other */
    struct layering layering;
    uint64_t most_row_bytes;       /* a bundle that would be longer is not even made; 0: no limit */
    const struct anchors *anchors; /* of a page, borrowed: the parts of counters that these do not
                                      hold stay (large.h); NULL: none do */
    /* Set by row_elements_write alone: */
    bool names_lapsed; /* the changes name all that has expired (lapse.h), and something stays */
    uint32_t lapsed;   /* so many of them were added for that */
};

/* Makes `*out` (overwritten) the elements that a reader sees at `wall_ms`; none, if the key holds a
 * string, or nothing. They point into `object`. `winner`: object_winner at that time. `unique`:
 * as in elements_init. The expiry is lifetime_of_key. Error: RD_ENOMEM. */
enum rd_err row_elements_read(const struct object *object, const struct sibling *winner,
                            uint64_t wall_ms, uint64_t unique, struct elements *out);

/* Names what a reader sees, so that it has another name when that has changed, whoever is asked: of
 * a string its dot, of a collection or a counter the whole object. `winner`: object_winner.
 * Never 0. */
uint64_t object_version_name(const struct object *object, const struct sibling *winner);

/* When what a reader sees was last written, in wall time. `winner`: object_winner. */
uint64_t object_written_ms(const struct object *object, const struct sibling *winner);

/* The sibling that the change makes of an element that it puts, but for its value. */
static inline struct sibling row_change_sibling(const struct row_change *change,
                                                const struct element *element,
                                                const struct dot *dot, uint64_t stamp) {
    bool is_string = change->elements->kind == KIND_STRING;
    return (struct sibling){.dot = *dot,
                            .stamp = stamp,
                            .expires_ms = is_string ? change->expires_ms : element->expires_ms,
                            .key_expires_ms = is_string ? 0 : change->expires_ms,
                            .kind = (uint8_t)change->elements->kind};
}

/* Makes the change in `object`, of which the writer has seen everything. `dot` is the next one of
 * the writer's actor; its followers are used as well.
 * `*last`: the last one used; zeroed if the change only removes. Errors: RD_ENOMEM, RD_ETOOBIG,
 * RD_ETOOLARGE (`most_row_bytes`), nothing changed. */
enum rd_err row_elements_write(struct object *object, const struct row_change *change,
                             const struct dot *dot, uint64_t stamp, uint64_t wall_ms,
                             struct dot *last);

#endif
