/* The elements of a collection in one piece: as they are encoded, by name, with an index.
 *
 * Whoever asks for one of ten thousand elements, or writes one, need not take the others apart. So
 * an object whose siblings are the elements of one collection keeps them as a bundle
 * (object->bundle), and has no `siblings`. Those of one name are neighbours, the newest first. What
 * asks for siblings one by one has them taken apart first (object_spread); what only looks goes
 * over them with object_next.
 *
 * A bundle never changes: a write makes a new one (bundle_write), in which what stays is copied in
 * long runs. Copies of an object share it. */
#ifndef RD_REPLICATION_VALUES_BUNDLE_H
#define RD_REPLICATION_VALUES_BUNDLE_H

#include "replication/values/object.h"

/* The first byte of its encoding, and that of what has changed in it. */
#define BUNDLE_FORMAT 4
#define BUNDLE_DELTA_FORMAT 5

/* So many EXPIREs that did not know each other, at most; with more there is no bundle. */
#define BUNDLE_MOST_TTLS 8

struct bundle {
    uint32_t refs;
    uint32_t count;               /* elements, at least one */
    uint32_t names;               /* that they have: fewer after a partition, and with counters */
    uint32_t own;                 /* those that have an expiry of their own */
    uint32_t newest_at;           /* the place of `newest` */
    uint8_t kind;                 /* of all elements */
    struct blob *row;             /* a reference: the encoding of the whole object */
    size_t elements_at, index_at; /* in the row */
    uint64_t first_ms;            /* until then all are alive; 0: for ever */
    uint64_t last_ms;             /* until then one of them is; 0: for ever */
    uint64_t digest;              /* sibling_digest of all, added up */
    struct sibling newest;        /* of the elements; without its value */
    uint64_t forerunner; /* bundle_sum of the one that this was written on, by somebody who saw
                            * all of that; 0: unknown */
    struct blob *delta;  /* a reference: bundle_delta from there to here; or NULL */
    uint32_t ttl_count;
    struct sibling ttls[]; /* EXPIREs (lifetime.h) and floors, newest first */
};

/* One element, borrowed from the bundle. */
struct bundle_element {
    struct resp_slice name, value;
    uint64_t counter, stamp, expires_ms, key_expires_ms; /* as of its sibling */
    uint32_t actor; /* the place of its dot's actor in the vector */
    bool part;      /* of a counter: then `value` is as part_read takes it (counter.h) */
};

/* True if all elements are alive at `wall_ms`. */
static inline bool bundle_is_alive(const struct bundle *bundle, uint64_t wall_ms) {
    return !expiry_passed(bundle->first_ms, wall_ms);
}

/* Makes `*out` (overwritten) the object that `row` encodes, of which a reference is kept. The
 * elements are not looked at: they are known to be whole, or bundle_check follows. Errors:
 * RD_EPROTO, RD_ETOOBIG, RD_ENOMEM. */
enum rd_err bundle_open(struct blob *row, struct object *out);

/* For those who only compare bytes: fills `*out` with what bundle_name, bundle_run and
 * bundle_diff_next need. It borrows the row, and is not freed. False: the row is no bundle. */
bool bundle_outline(const struct blob *row, struct bundle *out);

/* Gives up one reference; the last one frees. */
void bundle_unref(struct bundle *bundle);

/* The element at that place, by name; asserts index < count. */
void bundle_at(const struct bundle *bundle, uint32_t index, struct bundle_element *out);

/* Only name, value and `part` of that element; the rest of `*out` stays as it is. */
void bundle_pair(const struct bundle *bundle, uint32_t index, struct bundle_element *out);

/* Only the name of that element. */
struct resp_slice bundle_name(const struct bundle *bundle, uint32_t index);

/* The place of the first element whose name is not below `name`; `*found`: it has that name. */
uint32_t bundle_index(const struct bundle *bundle, struct resp_slice name, bool *found);

/* The bytes of the elements first..last-1, and where each begins in those of all. */
static inline uint32_t bundle_offset(const struct bundle *bundle, uint32_t index) {
    if (index == bundle->count)
        return (uint32_t)(bundle->index_at - bundle->elements_at);
    const uint8_t *at = bundle->row->bytes + bundle->index_at + (size_t)index * sizeof(uint32_t);
    return at[0] | (uint32_t)at[1] << 8 | (uint32_t)at[2] << 16 | (uint32_t)at[3] << 24;
}
static inline struct resp_slice bundle_run(const struct bundle *bundle, uint32_t first,
                                           uint32_t last) {
    assert(first <= last && last <= bundle->count);
    uint32_t from = bundle_offset(bundle, first), to = bundle_offset(bundle, last);
    return (struct resp_slice){bundle->row->bytes + bundle->elements_at + from, to - from};
}

/* The sibling of an element, without its value. `version`: the object's vector. */
struct sibling bundle_sibling(const struct bundle *bundle, const struct version *version,
                              const struct bundle_element *element);

/* Reads the element that begins at *offset, without belief, and moves *offset behind it. Error:
 * RD_EPROTO. */
enum rd_err bundle_read(const struct bundle *bundle, const struct version *version,
                        uint32_t *offset, struct bundle_element *out);

/* The checksum at the end of its row: names it. */
uint64_t bundle_sum(const struct bundle *bundle);

/* True if `row`, the encoding of any object, is the one that the bundle was written on. Then
 * `*version` (overwritten) is the vector of that row. */
bool bundle_follows(const struct bundle *bundle, struct resp_slice row, struct version *version);

/* What one sibling adds to the digest of a collection, and what all do. */
uint64_t sibling_digest(const struct sibling *sibling);
uint64_t siblings_digest(const struct object *object);

/* ---- bundle_make.c --------------------------------------------------------------------------- */

struct collection_change;
struct counting;

/* Encodes the siblings of `object` as a bundle; `*out` is NULL if they are none: not elements of
 * one collection. Errors: RD_ENOMEM, RD_ETOOBIG. */
enum rd_err bundle_encode(const struct object *object, struct blob **out);

/* Looks at all that bundle_open has believed. Errors: RD_EPROTO, RD_ENOMEM. */
enum rd_err bundle_check(const struct object *object);

/* True if bundle_write can make the change (collection.h): all that there is stays or is said
 * to go by its name. */
bool bundle_takes(const struct object *object, const struct collection_change *change,
                  const struct counting *counting, const struct dot *dot, uint64_t stamp,
                  uint64_t wall_ms);

/* As collection_write, where bundle_takes says so. `counting`: the plan for this change. */
enum rd_err bundle_write(struct object *object, const struct collection_change *change,
                         const struct counting *counting, const struct dot *dot, uint64_t stamp,
                         struct dot *last);

/* ---- bundle_delta.c -------------------------------------------------------------------------- */

/* What became of the old elements of one name, and whether a new one stands there. */
struct bundle_edit {
    uint32_t at;    /* the place of the first one */
    uint32_t drops; /* so many are gone, */
    bool puts;      /* and there is a new one */
};

/* Says how `to` comes from `from` by edits in their order; `*out` is NULL if it is no shorter than
 * all of `to`. Error: RD_ENOMEM. */
enum rd_err bundle_delta(const struct bundle *from, const struct bundle *to,
                         const struct bundle_edit *edits, size_t count, struct blob **out);

/* True if these bytes are one. */
bool bundle_is_delta(struct resp_slice bytes);

/* Makes `*out` (overwritten) of `old` what `delta` says. Errors: RD_EAGAIN (it is about another
 * object: all of it is needed), RD_EPROTO, RD_ENOMEM, RD_ETOOBIG. */
enum rd_err bundle_patch(const struct object *old, struct resp_slice delta, struct object *out);

/* The same of rows, for a delta that is known to be sound. `*out` is a new reference. */
enum rd_err bundle_patch_row(const struct blob *old, struct resp_slice delta, struct blob **out);

/* True if that delta is the one between these two rows of any objects, by their checksums. */
bool bundle_delta_leads(const struct blob *delta, const struct blob *from, const struct blob *to);

/* ---- bundle_diff.c --------------------------------------------------------------------------- */

/* Goes through any two bundles by name. Begin with the places at 0. */
struct bundle_diff {
    const struct bundle *old, *now;
    uint32_t old_at, now_at; /* so many elements have been passed */
};

/* Elements that both have, and behind them one that only the old one has, or only the new one, or
 * one of each with the same name. */
struct bundle_difference {
    uint32_t same;
    size_t same_bytes, dropped_bytes, added_bytes; /* 0: there is no such element */
    struct resp_slice name;                        /* borrowed from one of the bundles */
};

/* Finds the next difference. False: there is none, and `*out` has only the last same elements. */
bool bundle_diff_next(struct bundle_diff *diff, struct bundle_difference *out);

/* ---- bundle_merge.c -------------------------------------------------------------------------- */

/* What the join of two objects is. */
enum bundle_join { BUNDLE_NEITHER = 0, BUNDLE_LEFT = 1, BUNDLE_RIGHT = 2, BUNDLE_EQUAL = 3 };

/* Tells without taking anything apart; both have bundles. NEITHER: it is something new, or that
 * takes a closer look. */
enum bundle_join bundle_join(const struct object *left, const struct object *right);

#endif
