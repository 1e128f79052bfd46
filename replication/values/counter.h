/* Counters: numbers whose concurrent increments add up (INCR and its kin).
 * How they are read; counting.h says how they are written. Fields and scores count in
 * another way (collection/ormap/ormap.h).
 *
 * A counter is a string with several siblings:
 * - the *base*: an ordinary value, as SET wrote it. Increments leave it where it is. Of
 *   several the newest counts; without one it is 0;
 * - a *part* for each actor that has incremented it (sibling->part): the sum of its increments. The
 *   actor replaces its own part with each increment, and nobody else's.
 *
 *     value = base + for each part: its sum - its floor (floors.h)
 *
 * Merging takes no notice of that, so each increment counts once however often it travels.
 *
 * A part also has the value that its writer replied, and a hash of the total that stood for. While
 * the total is still that one this value is shown, so that fractions are rounded as in Redis.
 *
 * A part whose floor is all of it is *overruled*: DYNSET has put a value beside it. It adds
 * nothing, and is shown as a sibling, in the place of older bases. A base that is no number hides
 * the parts if it is newer than they. */
#ifndef RD_REPLICATION_VALUES_COUNTER_H
#define RD_REPLICATION_VALUES_COUNTER_H

#include "replication/values/floors.h"
#include "replication/values/lifetime.h"

/* ---- siblings -------------------------------------------------------------------------------- */

/* A base or a part that is no husk. Borrowed from the object. */
struct counter_term {
    const struct sibling *sibling;
    struct resp_slice value;
    bool alive;
};

/* Reads sibling `index` < object->count. False: it is an EXPIRE, floors or a husk. */
bool term_at(const struct object *object, const struct lifetimes *lifetimes, uint32_t index,
             uint64_t wall_ms, struct counter_term *out);

/* Returns all terms in `*out` (free it), the newest first. A base is not alive if a newer one has
 * expired. Error: RD_ENOMEM. */
enum rd_err terms_of(const struct object *object, uint64_t wall_ms, struct counter_term **out,
                     uint32_t *count);

/* ---- adding up ------------------------------------------------------------------------------- */

/* What a sibling is to its counter. */
enum counter_role {
    COUNTER_BASE,      /* the newest base, and a number */
    COUNTER_TEXT,      /* the newest base, and no number */
    COUNTER_BEATEN,    /* an older base */
    COUNTER_PART,      /* a part that adds */
    COUNTER_OVERRULED, /* one that does not */
};

/* Takes in the living siblings, newest first. Begins zeroed but for the first. */
struct counter {
    const struct floors *floors; /* borrowed; NULL: there are none */
    bool has_base, hidden;       /* `hidden`: the base is no number, and the newest */
    uint32_t parts;              /* that add */
    struct amount base, added;
    uint64_t total;                            /* of the newest part that adds, */
    struct resp_slice shown, based, overruled; /* what it shows; the base; the newest overruled */
};

/* Takes in the value of the next sibling, which it borrows. `is_part`: as the sibling says. */
enum counter_role counter_take(struct counter *counter, struct resp_slice value, bool is_part);

/* True if the value is a sum: else it is that of a single sibling. */
static inline bool counter_adds(const struct counter *counter) {
    return counter->parts > 0 && !counter->hidden;
}

/* The amount_hash of base and parts together. */
uint64_t counter_total(const struct counter *counter);

/* The value, after at least one sibling: borrowed from a sibling, or written into `room`. */
struct resp_slice counter_value(const struct counter *counter, uint8_t room[AMOUNT_TEXT_BYTES]);

/* ---- for readers ----------------------------------------------------------------------------- */

/* True if there is a part, an EXPIRE or floors among the siblings. */
bool counter_is_string(const struct object *object);

/* True if `base`, a sibling of the object, is no number, and a part is newer. */
bool counter_hides(const struct object *object, const struct sibling *base);

/* Makes of a reader's own copy of such an object one with ordinary strings: the counter's value
 * first (`summed`), with the key's expiry. The vector stays, so a context of it covers all parts.
 * It is never to be stored or sent. Any other object stays as it is, also one that shows a
 * collection. Error: RD_ENOMEM, nothing changed. */
enum rd_err counter_fold_string(struct object *object, uint64_t wall_ms);

/* Takes in the siblings of a *simple* counter, as most are, except `but` (may be NULL). That is a
 * string with parts, of which one is newest, and at most one base, a number. All are alive at
 * `wall_ms`, and only EXPIREs with a span that have not passed stand beside them. False: the object
 * is something else. */
bool counter_take_simple(struct counter *counter, const struct object *object,
                         const struct sibling *but, uint64_t wall_ms);

/* Makes `*out` the one sibling that a reader sees of a simple counter; its value is a new
 * reference. Errors: RD_ENOMEM; RD_EAGAIN: the object is something else. */
enum rd_err counter_fold_simple(const struct object *object, uint64_t wall_ms, struct sibling *out);

#endif
