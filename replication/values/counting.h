/* Writing counters (counter.h): what a write does to parts and floors.
 *
 * 1. An increment goes on with the writer's own part, if that is there, and else begins one. It
 *    keeps the base and the other parts.
 * 2. Whoever drops a part of another actor leaves its floor (floors.h). Its own part needs none.
 * 3. A floor goes when nobody can go on with its part: its own actor finds the part gone, or the
 *    actor has been reaped from the vector (reap.h). Beyond COUNTING_FLOORS, floors go as soon as
 *    all homes are known to have them.
 * 4. Each start of a node is a new actor. So beyond COUNTING_PARTS an increment first makes a base
 *    of all there is, if all homes are known to have just that. The stamp of this base is that of
 *    the old one plus the writes that went into it: of two such bases the one that includes more
 *    wins, whatever the clocks say, and so does a later SET. */
#ifndef RD_REPLICATION_VALUES_COUNTING_H
#define RD_REPLICATION_VALUES_COUNTING_H

#include "replication/values/row_elements.h"
#include "replication/values/floors.h"

#define COUNTING_PARTS 4
#define COUNTING_FLOORS 64

/* An EXPIRE notes floors in a key of so many siblings at most: they travel with each write. */
#define COUNTING_EXPIRE_SIBLINGS 256

/* What becomes of one changed name. */
struct counted {
    struct resp_slice part; /* the value of its new sibling, a part; no data: it is no part */
    uint32_t keeps;         /* so many of its old siblings stay */
};

/* What a change of a collection has to do for counters. Zeroed: nothing. */
struct counting {
    struct counted *names; /* one for each change of the elements; NULL: nothing is to be done */
    struct dot *kept;      /* sorted: parts, bases and floors that stay, the added ones too */
    uint32_t kept_count;
    struct sibling *added; /* floors, then bases: they take the writer's first dots */
    uint32_t added_count;
    bool tangled;           /* bases are added, or a sibling stays that is newer than one of its
                               name that goes: that is too much for bundle_write */
    struct floors expiring; /* for the sibling of a new EXPIRE */
    struct arena bytes;     /* of the arrays */
};

/* Makes `*out` (overwritten) the plan for a change of `object`, from which it borrows nothing.
 * `dot`, `stamp`: as for row_elements_write. Free it with counting_free, also on error. Errors:
 * RD_ENOMEM, RD_ETOOBIG. */
enum rd_err counting_plan(const struct object *object, const struct row_change *change,
                          const struct dot *dot, uint64_t stamp, uint64_t wall_ms,
                          struct counting *out);

/* As row_elements_write, without a plan, where the writer goes on with its own part of a simple
 * counter (counter.h). RD_EAGAIN: it is another change, and nothing was done. */
enum rd_err counting_go_on(struct object *object, const struct row_change *change,
                           const struct dot *dot, uint64_t stamp, uint64_t wall_ms);

/* Frees all; it is zeroed again. */
void counting_free(struct counting *counting);

/* True if the sibling with that dot is to stay. */
bool counting_keeps(const struct counting *counting, const struct dot *dot);

/* What becomes of the name of change `index`. */
static inline struct counted counting_name(const struct counting *counting, uint32_t index) {
    return counting->names != NULL ? counting->names[index] : (struct counted){.keeps = 0};
}

/* To be called before a string or a deletion replaces what `context` covers in `object` (NULL: all
 * there is). `*floors`: the value of the sibling for counting_leave_floors; NULL: none is needed.
 * `writes`: a value is put there, which overrules the parts that stay. Errors: RD_ENOMEM,
 * RD_ETOOBIG. */
enum rd_err counting_floors_after(const struct object *object, const struct context *context,
                                  bool writes, const struct actor *writer, uint64_t wall_ms,
                                  struct blob **floors);

/* Puts a sibling with `floors` (NULL: none; it takes a reference of its own) in the place of those
 * that have floors. Errors: RD_ENOMEM, RD_ETOOBIG. */
enum rd_err counting_leave_floors(struct object *object, struct blob *floors, const struct dot *dot,
                                  uint64_t stamp);

/* True if a string has been incremented in a way that `context` does not cover. */
bool counting_is_ahead(const struct object *object, const struct context *context,
                       uint64_t wall_ms);

#endif
