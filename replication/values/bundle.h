/* The elements of a collection in one piece: as they are encoded, by name, with an index.
 *
 * Whoever asks for one of ten thousand elements, or writes one, need not take the others apart. So
 * an object whose siblings are the elements of one collection keeps them as a bundle
 * (object->bundle), and has no `siblings`. Those of one name are neighbours, the newest first. What
 * asks for siblings one by one has them taken apart first (object_spread); what only looks goes
 * over them with object_next.
 *
 * A bundle never changes: a write makes a new one (bundle_write). Of a short one what stays is
 * copied in long runs; a long one gets a layer (bundle_layers.h). Copies of an object share it. */
#ifndef RD_REPLICATION_VALUES_BUNDLE_H
#define RD_REPLICATION_VALUES_BUNDLE_H

#include "replication/values/bundle_layers.h"
#include "replication/values/object.h"

/* The first byte of its encoding, and that of what has changed in it: where that makes a plain row,
 * and where it makes a layer. */
#define BUNDLE_FORMAT 4
#define BUNDLE_DELTA_FORMAT 5
#define BUNDLE_LAYER_DELTA_FORMAT 6

/* So many EXPIREs that did not know each other, at most; with more there is no bundle. */
#define BUNDLE_MOST_TTLS 8

struct element;

struct bundle {
    uint32_t refs;
    uint32_t count;               /* elements, at least one */
    uint32_t names;               /* that they have: fewer after a partition, and with counters */
    uint32_t own;                 /* those that have an expiry of their own */
    uint32_t newest_at;           /* the place of `newest` */
    uint8_t kind;                 /* of all elements */
    struct blob *row;             /* a reference: the encoding of the whole object */
    uint32_t base_count;          /* the elements in the plain row that this begins with, */
    size_t elements_at, index_at; /* and where they and their index lie */
    struct layers layers;         /* what follows that */
    uint64_t first_ms;            /* until then all are alive; 0: for ever */
    uint64_t last_ms;             /* until then one of them is; 0: for ever */
    uint64_t digest;              /* sibling_digest of all, added up */
    struct sibling newest;        /* of the elements (but see bundle_layers.h); no value */
    uint64_t forerunner; /* bundle_sum of the one that this was written on, by somebody who saw
                            * all of that; 0: unknown */
    struct blob *delta;  /* a reference: bundle_delta from there to here; or NULL */
    struct blob *times;  /* a reference: lapse_list_times, if it was offered; or NULL */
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

/* True if no element expires before another. */
static inline bool bundle_expires_together(const struct bundle *bundle) {
    return bundle->own == 0 && bundle->first_ms == bundle->last_ms;
}

/* Makes `*out` (overwritten) the object that `row` encodes, of which a reference is kept. The
 * elements are not looked at: they are `known_whole`, or bundle_check follows. Errors:
 * RD_EPROTO, RD_ETOOBIG, RD_ENOMEM. */
enum rd_err bundle_open(struct blob *row, bool known_whole, struct object *out);

/* For those who only compare bytes: fills `*out` with what bundle_name, bundle_run and
 * bundle_diff_next need. It borrows the row, and is not freed. False: the row is no bundle. */
bool bundle_outline(const struct blob *row, struct bundle *out);

/* Makes such an outline that of the plain row under the layers. */
static inline void bundle_outline_base(struct bundle *outline) {
    outline->count = outline->base_count;
    outline->layers.piece_count = 0;
}

/* Gives up one reference; the last one frees. */
void bundle_unref(struct bundle *bundle);

/* The element at that place, by name; asserts index < count. */
void bundle_at(const struct bundle *bundle, uint32_t index, struct bundle_element *out);

/* The same of `count` elements from `first` on. */
void bundle_at_many(const struct bundle *bundle, uint32_t first, uint32_t count,
                    struct bundle_element *out);

/* Only name, value and `part` of that element; the rest of `*out` stays as it is. */
void bundle_pair(const struct bundle *bundle, uint32_t index, struct bundle_element *out);

/* Fills `out` with up to `count` elements from `first` on, as elements.c keeps them, and stops at
 * the part of a counter. Returns how many it has filled. None may have an expiry of its own. */
uint32_t bundle_list(const struct bundle *bundle, uint32_t first, uint32_t count,
                     struct element *out);

/* Only the name of that element. */
struct resp_slice bundle_name(const struct bundle *bundle, uint32_t index);

/* The place behind the elements that have the name of the one at `at`. */
static inline uint32_t bundle_behind_name(const struct bundle *bundle, uint32_t at) {
    if (bundle->names == bundle->count)
        return at + 1;
    const struct resp_slice name = bundle_name(bundle, at++);
    while (at < bundle->count && resp_slice_equal(bundle_name(bundle, at), name))
        at++;
    return at;
}

/* The place of the first element whose name is not below `name`; `*found`: it has that name. */
uint32_t bundle_index(const struct bundle *bundle, struct resp_slice name, bool *found);

/* The same where that place is known to be `from` to `to`; and where it is `to`, or likely a little
 * below. */
uint32_t bundle_index_within(const struct bundle *bundle, struct resp_slice name, uint32_t from,
                             uint32_t to);
uint32_t bundle_index_below(const struct bundle *bundle, struct resp_slice name, uint32_t to);

/* The same where it is likely near the end. */
static inline uint32_t bundle_index_near_end(const struct bundle *bundle, struct resp_slice name) {
    return bundle_index_below(bundle, name, bundle->count);
}

/* How many of the elements first..last-1, one at least, have the name of the one before. */
uint32_t bundle_doubles(const struct bundle *bundle, uint32_t first, uint32_t last);

/* The place of the first part of a counter from `first` on; the count if there is none. */
uint32_t bundle_next_part(const struct bundle *bundle, uint32_t first);

/* True if the row has layers. */
static inline bool bundle_is_layered(const struct bundle *bundle) {
    return bundle->layers.piece_count > 0;
}

/* The piece of the row that has the element at `index`. Without layers all are one piece. */
static inline struct piece_of_row bundle_piece(const struct bundle *bundle, uint32_t index) {
    return bundle_is_layered(bundle)
               ? layers_find(bundle->row->bytes, &bundle->layers, bundle->count, index)
               : (struct piece_of_row){.end = bundle->count};
}

/* Where element `index` of the base begins in the bytes of all of those, or where these end. */
static inline uint32_t bundle_offset(const struct bundle *bundle, uint32_t index) {
    if (index == bundle->base_count)
        return (uint32_t)(bundle->index_at - bundle->elements_at);
    return bytes_get_le32(bundle->row->bytes + bundle->index_at + (size_t)index * sizeof(uint32_t));
}

/* Where element `index` of the base begins; it is not looked at. */
static inline const uint8_t *bundle_start_in_base(const struct bundle *bundle, uint32_t index) {
    const uint8_t *row = bundle->row->bytes;
    return row + bundle->elements_at +
           bytes_get_le32(row + bundle->index_at + (size_t)index * sizeof(uint32_t));
}

/* The same of the element at `index`, which is in that piece. */
static inline const uint8_t *bundle_start_in_piece(const struct bundle *bundle,
                                                   const struct piece_of_row *piece,
                                                   uint32_t index) {
    return piece->len > 0 ? bundle->row->bytes + piece->from
                          : bundle_start_in_base(bundle, piece->from + (index - piece->first));
}

/* Of the element that begins there: its name, and how many bytes stand before its actor. */
struct resp_slice bundle_name_at(const uint8_t *start);
size_t bundle_actor_offset(const uint8_t *start);

/* The bytes of the elements first..last-1: one at least, and all of one piece. */
static inline struct resp_slice bundle_run(const struct bundle *bundle, uint32_t first,
                                           uint32_t last) {
    const struct piece_of_row piece = bundle_piece(bundle, first);
    assert(first < last && last <= piece.end);
    if (piece.len > 0)
        return (struct resp_slice){bundle->row->bytes + piece.from, piece.len};
    const uint32_t from = bundle_offset(bundle, piece.from + (first - piece.first));
    const uint32_t to = bundle_offset(bundle, piece.from + (last - piece.first));
    return (struct resp_slice){bundle->row->bytes + bundle->elements_at + from, to - from};
}

/* How many bytes the elements first..last-1 take, and how many all do. */
uint64_t bundle_bytes(const struct bundle *bundle, uint32_t first, uint32_t last);
static inline uint32_t bundle_all_bytes(const struct bundle *bundle) {
    return bundle_is_layered(bundle) ? bundle->layers.element_bytes
                                     : (uint32_t)(bundle->index_at - bundle->elements_at);
}

/* What a plain row has before the elements. */
static inline struct resp_slice bundle_head(const struct bundle *bundle) {
    const struct layers *layers = &bundle->layers;
    return bundle_is_layered(bundle) ? (struct resp_slice){bundle->row->bytes + layers->head_at,
                                                           layers->head_end - layers->head_at}
                                     : (struct resp_slice){bundle->row->bytes, bundle->elements_at};
}

/* The length of a plain row with a head of `head` bytes, and `count` elements that take `bytes`. */
static inline uint64_t bundle_plain_len(size_t head, uint64_t bytes, uint64_t count) {
    return head + bytes + count * sizeof(uint32_t) + sizeof(uint64_t);
}

/* The sibling of an element, without its value. `version`: the object's vector. */
struct sibling bundle_sibling(const struct bundle *bundle, const struct version *version,
                              const struct bundle_element *element);

/* As bundle_at, without belief in the row. Error: RD_EPROTO. */
enum rd_err bundle_read(const struct bundle *bundle, const struct version *version, uint32_t index,
                        struct bundle_element *out);

/* The checksum at the end of a bundle's row: names it. */
static inline uint64_t bundle_row_sum(const struct blob *row) {
    return bytes_get_u64(row->bytes + row->len - sizeof(uint64_t));
}

/* The same of its row. */
static inline uint64_t bundle_sum(const struct bundle *bundle) {
    return bundle_row_sum(bundle->row);
}

/* True if `row`, the encoding of any object, is the one that the bundle was written on. Then
 * `*version` (overwritten) is the vector of that row. */
bool bundle_follows(const struct bundle *bundle, struct resp_slice row, struct version *version);

/* What one sibling adds to the digest of a collection, and what all do. */
uint64_t sibling_digest(const struct sibling *sibling);
uint64_t siblings_digest(const struct object *object);

/* ---- bundle_ahead.c -------------------------------------------------------------------------- */

#define BUNDLE_EXPECTED 16

/* The arguments of a bundle_index, borrowed, and its results. */
struct bundle_search {
    const struct bundle *bundle;
    struct resp_slice name;
    uint32_t at;
    bool found;
};

/* Does `count` <= BUNDLE_EXPECTED of them, in less time than one after the other. */
void bundle_search_all(struct bundle_search *searches, size_t count);

/* Each of `count` <= BUNDLE_EXPECTED rows, which are known to be whole, is going to be searched for
 * the name that `names` has for it. Changes nothing, and passes over rows that are no bundles. */
void bundle_expect(const struct blob *const *rows, const struct resp_slice *names, size_t count);

/* ---- bundle_make.c --------------------------------------------------------------------------- */

struct row_change;
struct counting;

/* Encodes the siblings of `object` as a bundle; `*out` is NULL if they are none: not elements of
 * one collection. Errors: RD_ENOMEM, RD_ETOOBIG. */
enum rd_err bundle_encode(const struct object *object, struct blob **out);

/* Looks at all that bundle_open has believed. Errors: RD_EPROTO, RD_ENOMEM. */
enum rd_err bundle_check(const struct object *object);

/* As object_spread of an object with a bundle, but keeps only `wanted` elements from `first` on. */
enum rd_err bundle_spread_some(struct object *object, uint32_t first, uint32_t wanted);

/* True if bundle_write can make the change (row_elements.h): all that there is stays or is said
 * to go by its name. */
bool bundle_takes(const struct object *object, const struct row_change *change,
                  const struct counting *counting, const struct dot *dot, uint64_t stamp,
                  uint64_t wall_ms);

/* As row_elements_write, where bundle_takes says so. `counting`: the plan for this change. */
enum rd_err bundle_write(struct object *object, const struct row_change *change,
                         const struct counting *counting, const struct dot *dot, uint64_t stamp,
                         struct dot *last);

/* ---- bundle_one.c ---------------------------------------------------------------------------- */

/* As bundle_write, with the same result in less time, for a change of one element.
 * RD_EAGAIN: it is not that simple, and nothing has changed. */
enum rd_err bundle_write_one(struct object *object, const struct row_change *change,
                             const struct counting *counting, const struct dot *dot, uint64_t stamp,
                             struct dot *last);

/* ---- bundle_delta.c -------------------------------------------------------------------------- */

/* What became of the old elements of one name, and whether a new one stands there. */
struct bundle_edit {
    uint32_t at;           /* the place of the first one */
    uint32_t drops;        /* so many are gone, */
    struct resp_slice put; /* and this is the new one, encoded; empty: there is none */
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

/* The same of rows, for a delta that bundle_delta_leads has passed. `*out` is a new reference. */
enum rd_err bundle_patch_row(const struct blob *old, struct resp_slice delta, struct blob **out);

/* True if that delta is the one between these two rows of any objects, by their checksums, and
 * adds no actor. The formats of journals have no delta that does. */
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
