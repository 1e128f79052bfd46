/* What a reader sees of a collection, and what a command changes in it: a hash, set, sorted set,
 * list or stream as elements with names.
 *
 * The owner of a key opens them (elements_tree.h), runs commands on them, and writes what has
 * changed. Made by elements_init they are a collection in memory, as for the result of a union.
 *
 * They have the order of their keys (collection/element_key.h): hashes, sets and sorted sets that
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
 *
 * There is no empty collection: a key with no element is no key, and may become any kind.
 *
 * What nobody asks for is not read: so ask by name, or for the count, where that is enough. */
#ifndef RD_REPLICATION_VALUES_ELEMENTS_H
#define RD_REPLICATION_VALUES_ELEMENTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/err.h"
#include "replication/collection/amount.h"
#include "replication/collection/kind.h"
#include "resp/slice.h"

struct element {
    struct resp_slice name, value;
    uint64_t expires_ms;               /* absolute wall time in ms; 0: never, or with the key */
    const struct increment *increment; /* elements_change_at: how the value came about; or NULL */
    uint32_t origin;                   /* private to elements.c */
    bool removed;                      /* elements_change_at: it was, and only `name` counts */
    bool fresh;                        /* elements_change_at: there was none of that name before */
};

struct blob;
struct bundle;
struct floors;
struct rank_changes;
struct ranks;
struct score_orders;

struct elements;
struct elements_state;

/* No more can be added. Two sides of a partition can both reach it, and still be counted. */
#define ELEMENTS_MOST INT32_MAX

/* Of the elements that were last returned, so many are valid. */
#define ELEMENTS_BORROWED 4

/* A search of a list for a value, from one of its ends. */
struct list_search {
    struct resp_slice value;
    bool back;       /* from the last element */
    uint32_t passed; /* so many elements are behind it */
    uint32_t left;   /* it is to look at so many more */
};

/* Where the elements of a large collection come from (large.h). They are taken from there when they
 * are asked for by name. What is not at hand counts as absent: whoever gave the source notices
 * that, throws the command's result away and computes it again. */
struct elements_source {
    uint32_t count;    /* those that have not been taken */
    uint64_t first_ms; /* none of them expires by itself before this; 0: none does */
    uint32_t misses;   /* so many commands have drawn what is not at hand */
    uint32_t bulk;     /* the most that a command has asked for at once */
    bool wants_all;    /* somebody has asked for them in the order of their names */
    bool branches;     /* set for a script: what is asked for next depends on what is shown */
    bool spoiled;      /* a computation has given up, and left changes that must not be written */
    struct element example; /* shown for a drawn one that is not at hand; its name may be NULL */

    /* Adds the element of that name to those that have been taken; of a list its neighbours too.
     * False: nothing was added, since there is none, or it has been taken. */
    bool (*take)(struct elements_source *source, struct resp_slice name);

    /* True if the pages of that name are at hand. Takes nothing. */
    bool (*expect)(struct elements_source *source, struct resp_slice name);

    /* Draws the name of one that has not been taken; it lasts until elements_free. False: that is
     * not at hand. NULL of a list. */
    bool (*draw)(struct elements_source *source, uint64_t seed, struct resp_slice *name);

    /* Adds to `into` those of them whose page_hash is from `cursor` to `*last`, which it chooses so
     * that they are about `count`. False: they are not at hand. */
    bool (*scan)(struct elements_source *source, uint64_t cursor, uint64_t count,
                 struct elements *into, uint64_t *last);

    /* Of a list, else NULL. Takes `count` > 0 elements from the index `first` on, which counts all
     * of them. False: they are not at hand. */
    bool (*reach)(struct elements_source *source, uint32_t first, uint32_t count);

    /* Likewise. Makes `*out` the index that an element has among the taken ones. False: it is not
     * among those that were reached last. */
    bool (*locate)(struct elements_source *source, uint32_t index, uint32_t *out);

    /* Likewise. Lets the search pass elements that do not have its value, and takes none. Returns
     * how many of the next ones may have it. 0: none is left, or they are not at hand. */
    uint32_t (*pass)(struct elements_source *source, struct list_search *search);

    /* Of a sorted set, else NULL. Fills `*out` (ranks.h). False: the order is not at hand. */
    bool (*rank)(struct elements_source *source, struct ranks *out);
};

/* A command on so many elements takes longer than some round trips. */
#define ELEMENTS_BULK 8192

/* Each step of HSCAN and its kin looks at all elements in the object of the key. So it takes this
 * share of them at least, whatever COUNT says. */
#define ELEMENTS_SCAN_STEPS 64

/* It hashes their names too, which takes as long as so many looks (struct elements_effort). */
#define ELEMENTS_SCAN_LOOKS 8

/* Elements by name, in blocks, so that one more costs little among millions. Private to
 * elements.c. */
struct element_index {
    struct element_block *blocks;
    uint32_t block_count, block_cap, count;
    uint32_t uncounted, surplus; /* so many blocks make `count` too high, by so much together */
    uint32_t near;               /* a guess: the block of the next element that is asked for */
};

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
    bool replaced; /* elements_clear was called: the changes begin after it */
    bool copied;   /* set by a command that takes them all, to be stored under another key */
    bool examined; /* set by any command that works on them as a collection */
    bool consumed; /* elements_clear came after that: they may have gone elsewhere first */
    uint32_t seeds;                 /* so many have been given out */
    struct elements_source *source; /* borrowed: it has more of them; or NULL */
    struct score_orders *orders;    /* see score_orders_offer; or NULL */
    uint64_t key_hash;              /* for them */
    struct rank_changes *reordered; /* see elements_follow_order; or NULL */
    struct elements_effort effort;
    bool has_trees; /* false: they are those of an old row (elements_old.h) */
    /* The rest is private. */
    struct elements_state *state; /* in `bytes`; or NULL */
    struct element_index living, changes;
    struct bundle *bundle;  /* a reference: what has not been looked at yet is in there; or NULL */
    struct floors *floors;  /* of the counters in the bundle, in `bytes`; or NULL */
    struct held_blob *held; /* see elements_hold; a list in `bytes` */
    struct arena bytes;
    enum rd_err err;
    uint32_t carved; /* so many times only a part of a block was read */
    uint32_t lost;   /* so many still count, though there was no memory to list them */
    /* Until the indexes are made (elements_unlisted.c) they have only their counts: */
    bool unlisted, has_seen;
    uint32_t change_at;          /* where the name of `change` is in the bundle, or would be */
    struct element seen, change; /* last, since they are not zeroed, */
    struct increment increment;  /* like this one of `change` */
};

/* Makes `*elements` (overwritten) an empty collection. Nothing is allocated. */
void elements_init(struct elements *elements, enum kind kind, uint64_t unique);

/* The same, with `has_trees`. */
void elements_init_trees(struct elements *elements, enum kind kind, uint64_t unique);

/* Frees all; `elements` is empty and usable again. It may be zeroed. */
void elements_free(struct elements *elements);

/* ---- for commands ---------------------------------------------------------------------------- */

/* How many elements there are. */
uint32_t elements_count(const struct elements *elements);

/* No element expires by an expiry of its own before this; 0: none has one. */
uint64_t elements_first_expiry_ms(const struct elements *elements);

/* The element with that index; asserts index < elements_count. Borrowed until the next change, and
 * see ELEMENTS_BORROWED; what its slices point to stays until elements_free. */
const struct element *elements_at(const struct elements *elements, uint32_t index);

/* For those who draw by chance, which reads far less of a large collection. `drawn`: `count` random
 * indexes, which differ unless they `repeat`. They may be replaced, by way of `seed`. Until the
 * next change or elements_find, elements_drawn then gives the element of each, as elements_at
 * does. */
void elements_draw(const struct elements *elements, uint64_t seed, uint32_t *drawn, uint32_t count,
                   bool repeat);
const struct element *elements_drawn(const struct elements *elements, uint32_t index);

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

/* The same for the order of a sorted set that has a source with `rank`; then `*out` is filled. */
bool elements_have_ranks(const struct elements *elements, struct ranks *out);

/* The element of that name, or NULL. Borrowed likewise, and only until the next call. */
const struct element *elements_find(const struct elements *elements, struct resp_slice name);

/* How many elements come before the one of that name, which need not be there. */
uint32_t elements_index(const struct elements *elements, struct resp_slice name);

/* Of a hash, set or sorted set: how many have an element_name_hash below `hash`. */
uint32_t elements_index_of_hash(const struct elements *elements, uint64_t hash);

/* The difference of elements_index of `to` and of `from`, which is not above it. Looks only at the
 * elements in between. */
uint32_t elements_between(const struct elements *elements, struct resp_slice from,
                          struct resp_slice to);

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
 * it (counter.h). */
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

/* Adds an element that is there already: no change. In any order, quickest by name. `name` is
 * new. Borrows the bytes until elements_free. Errors as elements_put. */
enum rd_err elements_add(struct elements *elements, struct resp_slice name, struct resp_slice value,
                         uint64_t expires_ms);

/* The same for `count` elements in the order of their names. */
enum rd_err elements_add_all(struct elements *elements, const struct element *all, size_t count);

/* As elements_at, but of those alone that have been taken from the source, or put. */
const struct element *elements_taken_at(const struct elements *elements, uint32_t index);

/* Keeps a reference to `bundle`, whose bytes elements may borrow. `all`: its elements are there
 * already, as if elements_add had been called for each; there are no others yet. They are read when
 * somebody looks at them. */
void elements_borrow(struct elements *elements, struct bundle *bundle, bool all);

/* Keeps a reference to `blob` until elements_free, for bytes that are borrowed from it. Error:
 * RD_ENOMEM. */
enum rd_err elements_hold(const struct elements *elements, struct blob *blob);

/* Of a sorted set, once: makes `reordered`, for the caller to fill with what has changed so far.
 * From then on each put and removal is noted there. False: no memory, see elements_error. */
bool elements_follow_order(const struct elements *elements);

/* Keeps an error for elements_error; RD_OK is none. */
void elements_note(const struct elements *elements, enum rd_err err);

/* Takes an element away as if it had never been there, so that is no change. */
void elements_hide(struct elements *elements, struct resp_slice name);

/* Makes `*to` (overwritten) only the changes of `from`, and removals of those of the `count` names
 * that these do not mention. It borrows the bytes of both. Free it also on error. Error:
 * RD_ENOMEM. */
enum rd_err elements_changes_and(const struct elements *from, const struct resp_slice *names,
                                 size_t count, struct elements *to);

/* Takes the floors that go with that bundle; `*floors` is zeroed, unless the error is RD_ENOMEM. */
enum rd_err elements_take_floors(struct elements *elements, struct floors *floors);

/* Of a sorted set that nobody has looked at yet: true if a bundle and its floors alone say what
 * its members are, since none has expired. */
bool elements_are_those_of_bundle(const struct elements *elements);

/* RD_OK, or the first error of any function here: then the changes are not whole, and nothing of
 * them is to be used. */
enum rd_err elements_error(const struct elements *elements);

/* How many elements were put, and how many elements or ranges removed. What came and went again is
 * not counted. */
uint32_t elements_change_count(const struct elements *elements);

/* The last element, if it has been put; else NULL. Borrowed until the next change. */
const struct element *elements_last_put(const struct elements *elements);

/* Only without `has_trees`: each such change, by name. Borrowed until the next change. */
const struct element *elements_change_at(const struct elements *elements, uint32_t index);

/* True if there is such a change, or they have been cleared. False of NULL. */
static inline bool elements_have_changed(const struct elements *elements) {
    return elements != NULL && (elements_change_count(elements) > 0 || elements->replaced);
}

/* As bundle_index, for the name of a change; without a search where that is known. */
uint32_t elements_change_place(const struct elements *elements, const struct element *change,
                               const struct bundle *bundle, bool *found);

/* Forgets what has changed, as after it was stored. Not for elements that were opened. */
void elements_settle(struct elements *elements);

#endif
