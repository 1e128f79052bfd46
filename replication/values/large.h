/* Large hashes, sets, sorted sets and lists: more elements than one object should hold.
 *
 * The object of the key, the *head*, keeps the first elements, and all that have an expiry of their
 * own. The others are in a tree of *pages* (page.h). Each page is an ordinary object with the
 * ordinary merge, so hints, read repair, anti-entropy, handoff and reaping need not know of it.
 *
 * 1. An element never moves. A new one goes to the first page on its path that has room, or in a
 *    list to the last (list_pages.h). So a removal and a concurrent write meet in the same object,
 *    whatever has grown meanwhile.
 * 2. Two sides of a partition may put one name into two objects of its path. Readers take these for
 *    siblings, and the next write of the name leaves one; an increment only if all homes have
 *    answered. Until then it is counted twice.
 * 3. Pages never expire and are not deleted with the key: their elements live by the anchors in the
 *    head (anchors.h). Dead ones are removed later (large_sweep).
 * 4. A page has a summary of each child (summary.h). The order of a sorted set is not stored, but
 *    kept in memory and checked against the summaries (ranking.h).
 * 5. A page can be newer than the head, and then a new element looks dead. That is ruled out only
 *    if head and pages are what all homes together had at one moment (`missing` is 0). Otherwise
 *    nothing is swept, and an increment replaces nothing: neither dead siblings, nor the parts in
 *    other objects, of which another node might make one number at the same time. Any other write
 *    of a name spares the dead parts of its counter, since its reply has not counted them. A new
 *    element then goes to a page that has none.
 * 6. An attempt *surveys* the pages that it has: it counts them, and compares that with their
 *    summaries. With `may_trust` it leaves that out for as long as nothing is unusual.
 *
 * This is one attempt to compute on such a key, with the pages that have been read so far. A
 * command that needs others goes on as if they were empty; its result is thrown away, and it is
 * computed again with them:
 *
 *     large_new; large_add_page for each; large_open
 *     ...the command, on large_view...
 *     large_apply, which changes the elements of head and pages
 *     if large_wanted has keys, or it wants all or a survey: once more; else write them */
#ifndef RD_REPLICATION_VALUES_LARGE_H
#define RD_REPLICATION_VALUES_LARGE_H

#include "base/buf.h"
#include "replication/values/elements.h"
#include "replication/values/object.h"
#include "replication/values/page.h"

/* A command that looks at all elements takes a collection of so many at most. */
#define LARGE_MOST_AT_ONCE 500000

/* A page has room for this share of what the head has room for, and for so many at most. */
#define LARGE_PAGE_SHARE 16
#define LARGE_PAGE_MOST 512

/* A longer key gets no pages, since each of them repeats it. */
#define LARGE_KEY_MOST_BYTES 4096

/* One request reads about so many members into the ranking of a sorted set. */
#define LARGE_LOADED_AT_ONCE 4096

struct anchors;
struct large;
struct page_counts;
struct rankings;

/* All borrowed until large_free. */
struct large_setup {
    struct resp_slice key;
    const struct object *head;
    struct elements *elements; /* of the head, from row_elements_read */
    enum kind kind;            /* whose pages are looked at */
    uint64_t wall_ms;
    uint32_t room;       /* how many elements the head takes; 0: all that are written */
    uint64_t head_bytes; /* it takes no more once it has more bytes than this, */
    uint64_t page_bytes; /* nor does a page that has so many, unless it is of a list */
    uint64_t writer;     /* the incarnation in the dots that will be given out */
    uint64_t since;   /* above all stamps that were read, and not above those that will be given */
    uint32_t missing; /* a bit for each home replica that has not answered for some object */
    bool may_trust;   /* summaries may be believed (rule 6) */
    bool agreed;      /* all of them have just this head */
    bool alone;       /* the cluster has one node: increments are stored as numbers, not parts */
    bool sweeps;      /* large_sweep will be called in the place of a command */
    bool keeps_dead;  /* a lost disk may still bring anchors or pages: neither is tidied away */
    bool hinted;      /* so may a hint: the same, but the key stays untidy */
    bool laden;       /* its pages take much memory: only those that are needed are read */
    size_t wave;      /* so many pages are read at a time */
    /* Makes `*out` the node's own copy of a page. False: it has none at hand. */
    bool (*peek)(void *arg, struct resp_slice key, struct object *out);
    void *peek_arg;
    struct page_counts *counts; /* NULL: each page is counted anew */
    struct rankings *rankings;
    uint64_t ranking_bytes; /* no ranking may take more */
};

/* What an attempt has done about the ranking of a sorted set. */
struct large_loading {
    uint64_t members; /* so many have been read into it */
    uint64_t bytes;   /* so many it takes, if it is needed */
    bool goes_on;     /* it is needed, and lacks more */
};

/* Error: RD_ENOMEM. */
enum rd_err large_new(const struct large_setup *setup, struct large **out);

/* Frees it, and the view. What was put into the elements of pages is gone then. NULL is ignored. */
void large_free(struct large *large);

/* Gives it a page that has been read, with its elements from row_elements_read. Borrows both. */
void large_add_page(struct large *large, struct page_id id, const struct object *object,
                    struct elements *elements);

/* Counts, and makes the view. `all`: it is to have all elements at once. `unique`: as in
 * elements_init. Errors: RD_ENOMEM; RD_ETOOLARGE: there are too many for that. */
enum rd_err large_open(struct large *large, bool all, uint64_t unique);

/* The elements that commands see and change. */
struct elements *large_view(struct large *large);

/* True if a command has asked the view for all elements, which it was not opened with. Not of a
 * script that may have come there only because pages were missing. */
bool large_wants_all(const struct large *large);

/* How many elements have been changed or asked for at once, if ELEMENTS_BULK or more; else 0. */
uint32_t large_bulk(const struct large *large);

/* About how long it has taken to gather elements for all commands of this attempt. */
uint64_t large_busy_us(const struct large *large);

/* True if the command, or large_apply, has to be repeated without `may_trust`. */
bool large_wants_survey(const struct large *large);

/* After the command: RD_OK, RD_ENOMEM, or RD_ETOOBIG: it needs the order of a sorted set, which
 * takes more than `ranking_bytes`. */
enum rd_err large_error(const struct large *large);

/* After the command. */
struct large_loading large_loading(const struct large *large);

/* The keys of the pages that are needed and have not been added, as `count` slices. Borrowed. */
const struct resp_slice *large_wanted(const struct large *large, size_t *count);

/* Makes the changes of the view in head and pages, if `changed`, and corrects summaries. Errors:
 * RD_ENOMEM; RD_EEXIST: an element has a reserved name. */
enum rd_err large_apply(struct large *large, bool changed);

/* For the changes of its pages: the anchors, borrowed, if some may be missing (rule 5); else
 * NULL. */
const struct anchors *large_doubted_anchors(const struct large *large);

/* In the place of a command: removes the dead elements of some pages. large_apply follows. */
void large_sweep(struct large *large);

/* After large_sweep, of a sorted set that has not expired: has large_apply leave one copy of some
 * members that its ranking has twice (rule 2). */
void large_sweep_doubles(struct large *large);

/* After the command: true if it has used a ranking that may have such members, and they can be
 * merged. */
bool large_may_have_doubles(const struct large *large);

/* After large_apply: true if there are dead elements, or summaries that are unsure. */
bool large_is_untidy(const struct large *large);

/* After large_apply: true if a counter that lies in several objects was written anew with the value
 * that they show together, as by HEXPIRE. A page that is behind makes that too high. */
bool large_rewrites_a_sum(const struct large *large);

/* After large_apply: true if the pages are empty, and anchors stay only because of `hinted`. */
bool large_fears_hints(const struct large *large);

/* Before large_apply: true if pages are not as their summaries say, or the root is missing. */
bool large_is_in_doubt(const struct large *large);

/* About what a new element adds to an object, with its dot, stamp and lengths. */
static inline uint64_t large_element_bytes(const struct element *element) {
    return element->name.len + element->value.len + 24;
}

/* True if what a command has changed in the elements of a key without pages does not fit into a
 * head with that room, and is to be computed again with pages. */
bool large_is_needed(const struct elements *elements, uint32_t room);

#endif
