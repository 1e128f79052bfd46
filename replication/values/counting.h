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
 *    wins, whatever the clocks say, and so does a later SET.
 * 5. Another region may remove the counter at any time, and would miss such a base. There the
 *    writer puts the sum of all parts into its own instead, and begins another. The sum keeps that
 *    part's id and `writes`, so the floor of such a removal overrules it. Only the actor of the
 *    newest part does so, lest two regions both do. tests/models/surveys.py checks this.
 * 6. Another replica may have prolonged a counter that has expired here. So from level 6 on a write
 *    keeps the siblings that have expired last, with their EXPIREs. They go when it expires again,
 *    or has a new expiry and all homes are known to have a part that was written since.
 * 7. A client's context may cover parts and floors that the writer has not received, and these go
 *    when they arrive. So the context carries the floors that rule 2 asks for. */
#ifndef RD_REPLICATION_VALUES_COUNTING_H
#define RD_REPLICATION_VALUES_COUNTING_H

#include "replication/values/object.h"

#define COUNTING_PARTS 4
#define COUNTING_FLOORS 64

/* What commands have done to a string, if that is only to increment it or change its expiry. */
struct counter_change {
    struct increment increment; /* unless it `adds`, only the expiry is new */
    struct resp_slice value;    /* borrowed: the result of the increment */
    uint64_t was_ms;            /* the key's expiry as it was read; 0: never, or there was no key */
    uint64_t expires_ms;        /* the key's expiry from now on */
    bool renews;                /* that gets the stamp of the newest EXPIRE (lifetime.h) */
    uint32_t lag_ms;            /* unless 0, it gets a span instead: as in expiry_until_ms */
    bool has_origins;           /* what is written gets an origin (lifetime.h) */
    bool is_replaced;           /* as in struct rmw_key */
    uint64_t stable_counter;    /* as in struct ormap_write, of all regions */
    bool is_agreed;             /* all home replicas are known to have just the object */
    bool has_far;               /* some of them may be in other regions */
};

/* Makes the change in `object`, which has no collection, and of which the writer has seen all.
 * `*dot`: the next one of the writer's actor, and afterwards the last one that it has taken; zeroed
 * if it has written no part or EXPIRE. Errors: RD_ENOMEM, RD_ETOOBIG, nothing changed. */
enum rd_err counting_write(struct object *object, const struct counter_change *change,
                           uint64_t stamp, uint64_t wall_ms, struct dot *dot);

/* To be called before a string or a deletion replaces what `context` covers in `object` (NULL: all
 * there is). `*floors`: the value of the sibling for counting_leave_floors; NULL: none is needed.
 * `writes`: a value is put there, which overrules the parts that stay. Errors: RD_ENOMEM,
 * RD_ETOOBIG. */
enum rd_err counting_floors_after(const struct object *object, const struct context *context,
                                  bool writes, const struct actor *writer, uint64_t wall_ms,
                                  struct blob **floors);

/* Makes the floors for a context that covers all of `object` (rule 7). `*floors`: a new reference;
 * NULL: none are needed. Errors: RD_ENOMEM, RD_ETOOBIG. */
enum rd_err counting_floors_seen(const struct object *object, uint64_t wall_ms,
                                 struct blob **floors);

/* True if `context` has floors, and covers something that `object` has not received (rule 7). */
static inline bool counting_is_behind(const struct object *object, const struct context *context) {
    return context->floors != NULL && !version_descends(&object->version, &context->version);
}

/* Puts a sibling with `floors` (NULL: none; it takes a reference of its own) in the place of those
 * that have floors. Errors: RD_ENOMEM, RD_ETOOBIG. */
enum rd_err counting_leave_floors(struct object *object, struct blob *floors, const struct dot *dot,
                                  uint64_t stamp);

/* True if rules 3 to 5 may shorten the counter, once all homes are known to have it. */
bool counting_is_crowded(const struct object *object);

/* True if a string has been incremented in a way that `context` does not cover. */
bool counting_is_ahead(const struct object *object, const struct context *context,
                       uint64_t wall_ms);

#endif
