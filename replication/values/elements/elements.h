/* What a reader sees of a collection, and what a command changes in it: a hash, set, sorted set,
 * list or stream as elements with names.
 *
 * The owner of a key opens them (elements_tree.h), runs commands on them, and writes what has
 * changed. Made by elements_init they are a collection in memory, as for the result of a union.
 *
 * They have the order of their keys (element_key.h): hashes, sets and sorted sets that
 * of a hash of the name, lists and streams that of the name. Each access costs O(log n).
 *
 * What cannot be read counts as absent, or is shown as an empty element, and elements_error says
 * why. So a command need not check each call, but no loop may depend on making progress then.
 *
 * What the elements of each kind are:
 *
 *     kind    name        value
 *     hash    field       its value; only here may expires_ms be set
 *     set     member      empty
 *     zset    member      its score: the 8 bytes of score.h
 *     list    position    the element; position.h says how a position sorts, and makes new ones
 *     stream  id          fields and values; and what outlives them (stream.h)
 *     JSON    location    one value of a document (exec/types/json/document.h)
 *     Bloom   its number  bits of a filter, or a count (exec/types/bloom/bloom_filter.h)
 *
 * There is no empty collection: a key with no element is no key, and may become any kind.
 *
 * What nobody asks for is not read: so ask by name, or for the count, where that is enough. */
#ifndef RD_REPLICATION_VALUES_ELEMENTS_ELEMENTS_H
#define RD_REPLICATION_VALUES_ELEMENTS_ELEMENTS_H

#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/err.h"
#include "replication/collection/element/amount.h"
#include "replication/collection/element/kind.h"
#include "replication/values/elements/element.h"
#include "resp/slice.h"

struct elements_state;

/* No more can be added. Two sides of a partition can both reach it, and still be counted. */
#define ELEMENTS_MOST INT32_MAX

/* Of the elements that were last returned, so many are valid. */
#define ELEMENTS_BORROWED 4

/* What commands have cost, so that a transaction can limit that. They may zero it. */
struct elements_effort {
    uint64_t looks; /* at elements, by index */
    uint64_t bytes; /* that stay in memory until elements_free */
};

struct elements {
    enum kind kind;  /* KIND_STRING: a string is there, and no elements. Free while it has none */
    uint64_t unique; /* given from outside: no other write has it. For positions of lists */
    uint64_t writer; /* likewise: this write has seen all earlier ones with that number; 0: none */
    bool alone;      /* likewise: there is no other node, whose removal a write could meet */
    bool has_gaps; /* likewise: the replica has only a part of some write, so some may be missing */
    bool has_expired; /* the key is absent, but another replica may have prolonged it */
    bool replaced;    /* elements_clear was called: the changes begin after it */
    bool is_crowded; /* an element that was incremented has several increments that await folding */
    uint32_t seeds;  /* so many have been given out */
    uint64_t order_stamp; /* a JSON document keeps that of its new members here; 0 after a clear */
    uint64_t
        extended_ms; /* the earliest stored deadline of a field that was put with a later one */
    struct elements_effort effort;
    /* The rest is private. */
    struct elements_state *state; /* in `bytes`; or NULL */
    struct arena bytes;
    enum rd_err err;
};

/* Makes `*elements` (overwritten) an empty collection. Nothing is allocated. */
void elements_init(struct elements *elements, enum kind kind, uint64_t unique);

/* Frees all; `elements` is empty and usable again. It may be zeroed. */
void elements_free(struct elements *elements);

/* ---- for commands ---------------------------------------------------------------------------- */

/* How many elements there are. */
uint32_t elements_count(const struct elements *elements);

/* No element expires by an expiry of its own before this; 0: none has one. */
uint64_t elements_first_expiry_ms(const struct elements *elements);

/* The bytes that all elements take in the tree that they were opened on, without reading it. 0:
 * there is none, or they have changed since. */
uint64_t elements_stored_bytes(const struct elements *elements);

/* The element with that index; asserts index < elements_count. Borrowed until the next change, and
 * see ELEMENTS_BORROWED; what its slices point to stays until elements_free. */
const struct element *elements_at(const struct elements *elements, uint32_t index);

/* Another seed for each command that is computed on them, and the same ones with the same
 * `unique`. */
static inline uint64_t elements_next_seed(struct elements *elements) {
    return elements->unique + elements->seeds++ * UINT64_C(0xd1342543de82ef95);
}

/* Before a loop over all elements: false if it is pointless, since the collection is large and they
 * have to be read first. Then elements_error is set, and the command will be computed again. */
bool elements_have_all(const struct elements *elements);

/* The same before elements_at is called for `count` indexes from `first` on. All nodes that they
 * need are asked for at once. */
bool elements_have_range(const struct elements *elements, uint32_t first, uint32_t count);

/* The element of that name, or NULL. Borrowed likewise, and only until the next call. */
const struct element *elements_find(const struct elements *elements, struct resp_slice name);

/* How many elements come before the one of that name, which need not be there. */
uint32_t elements_index(const struct elements *elements, struct resp_slice name);

/* Of a hash, set or sorted set: how many have an element_name_hash below `hash`. */
uint32_t elements_index_of_hash(const struct elements *elements, uint64_t hash);

/* Adds an element, or writes the one of that name anew: also where it is the same as before,
 * since a write that meets a concurrent removal is to win. Borrows the bytes until
 * elements_free: those of the command live long enough, others go through elements_keep. Errors:
 * RD_ENOMEM, RD_ETOOBIG (ELEMENTS_MOST), see elements_error. */
enum rd_err elements_put(struct elements *elements, struct resp_slice name, struct resp_slice value,
                         uint64_t expires_ms);

/* As elements_put of a member of a set. Where it is there already, and there is no other node,
 * nothing is written. */
enum rd_err elements_put_member(struct elements *elements, struct resp_slice name);

/* As elements_put, of a number that `increment` has led to: what others add meanwhile is added to
 * it (counter.h). If `increment` only `sets_expiry`, `value` is the one that is there. */
enum rd_err elements_increment(struct elements *elements, struct resp_slice name,
                               struct resp_slice value, uint64_t expires_ms,
                               const struct increment *increment);

/* Removes the element of that name; false if there is none. */
bool elements_remove(struct elements *elements, struct resp_slice name);

/* Removes `count` elements from the index `first` on, without reading them. */
void elements_remove_range(struct elements *elements, uint32_t first, uint32_t count);

/* Removes all, whatever is there, also what this node has not been shown: what SET and DEL do.
 * The kind is free then. */
void elements_clear(struct elements *elements);

/* Returns a copy of `bytes` that lives until elements_free. Without memory it is empty, and
 * elements_error says so. */
struct resp_slice elements_keep(struct elements *elements, const void *bytes, size_t len);

/* ---- for whoever fills one, and stores what became of it ------------------------------------- */

/* Keeps an error for elements_error; RD_OK is none. */
static inline void elements_note(const struct elements *elements, enum rd_err err) {
    if (elements->err == RD_OK)
        ((struct elements *)elements)->err = err;
}

/* RD_OK, or the first error of any function here: then the changes are not whole, and nothing of
 * them is to be used. */
enum rd_err elements_error(const struct elements *elements);

/* How many elements were put, and how many elements or ranges removed. What came and went again is
 * not counted. */
uint32_t elements_change_count(const struct elements *elements);

/* The last element, if it has been put; else NULL. Borrowed until the next change. */
const struct element *elements_last_put(const struct elements *elements);

/* True if there is such a change, or they have been cleared. False of NULL. */
static inline bool elements_have_changed(const struct elements *elements) {
    return elements != NULL && (elements_change_count(elements) > 0 || elements->replaced);
}

#endif
