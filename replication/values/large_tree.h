/* What the files large*.c share: the head and the pages of one attempt, as a tree in memory. */
#ifndef RD_REPLICATION_VALUES_LARGE_TREE_H
#define RD_REPLICATION_VALUES_LARGE_TREE_H

#include "replication/values/counter.h"
#include "replication/values/large.h"
#include "replication/values/ranking.h"
#include "replication/values/summary.h"

/* The head, or a page: one that has been read, or is only known from its parent. */
struct twig {
    struct twig *next; /* in the list of all */
    struct twig *parent, *children[PAGE_FAN];
    struct page_id id;
    const struct object *object; /* NULL: it has not been read */
    struct elements *elements;
    struct lifetimes lifetimes;
    bool wanted; /* its key is among the wanted ones */

    struct summary stored;    /* as its parent has it */
    uint32_t versions;        /* so many concurrent ones there are */
    struct summary found;     /* of itself and all below, as far as they have been read */
    struct summary own_part;  /* of that, what is in this object */
    uint32_t own;             /* living elements in this object, with those that are being added */
    uint64_t added_bytes;     /* of the latter */
    uint64_t summary_digests; /* sibling_digest of the summaries in it, added up */
    uint32_t summaries_at;    /* the place of the first of those, while large->trusts */
    bool edited;              /* its elements have been changed */

    /* Of a list. */
    uint64_t left;          /* of found.count, those that the view has not taken */
    bool taken;             /* it is a leaf that the view has taken */
    uint32_t taken_of_head; /* so many elements of the head went with the leaves below it */
};

/* The objects that may have a name: the head, then the pages from the root on. */
struct path {
    struct twig *twigs[PAGE_MOST_DEPTH + 2];
    size_t count;
    bool is_cut; /* the pages behind these are wanted */
};

/* What the objects of a path have of one name. */
struct holding {
    struct twig *newest; /* has the newest living sibling; NULL: none is alive */
    uint32_t holders;    /* so many have a living one */
    bool dead;           /* a page has a dead one, */
    bool dead_part;      /* and one that is part of a counter */
    bool has_part;       /* a living one is that */
    bool outlived;       /* several have it, and the value may change when only some expire */
    struct element element;
};

/* Leaves of a list that follow each other, and that the view has taken. Zeroed: none. */
struct window {
    uint64_t first, end; /* their places */
    uint32_t untaken;    /* so many elements before them are not in the view */
};

/* Of a list: the places of the first and the last of the `count` elements in its head. */
struct head_places {
    uint64_t first, last;
    uint32_t count;
};

/* What the order of a sorted set is made of (ranks.h). */
struct large_order {
    struct ranking *ranking; /* borrowed; NULL: nobody has asked for the order */
    bool is_behind;          /* it lacks pages that have not been read, or a part of the head */
    bool expects_doubles;    /* the pages of names that are there twice are wanted */
    uint64_t loaded;         /* see struct large_loading */
};

struct large {
    struct elements_source source; /* first: the view's */
    struct large_setup setup;
    uint64_t key_hash;
    struct anchors anchors;
    struct twig head, *roots[KIND_LIST + 1], *twigs; /* roots: by kind */
    struct elements view;
    struct elements taken;   /* the names that the view has */
    struct elements doubles; /* elements that are in several objects */
    struct window window;
    struct head_places head_places;
    uint32_t leaves;    /* so many of a list have been read */
    uint64_t delivered; /* so many elements have been gathered for commands */
    struct large_order order;
    struct buf wanted; /* of struct resp_slice */
    struct arena bytes;
    bool untidy, fears_hints, rewrites_a_sum;
    bool misled;       /* a script has been shown a guess, before anybody wanted all elements */
    bool met_dead;     /* a name that was looked up has a dead sibling */
    bool trusts;       /* the tree has not been surveyed: see large_trust.c */
    bool wants_survey; /* that has turned out not to be enough, too late */
    enum rd_err err;   /* the first */
};

/* Of the source of its view. */
static inline struct large *large_of(struct elements_source *source) {
    return (struct large *)source;
}

/* Keeps the first error; RD_OK is none. */
void large_note(struct large *large, enum rd_err err);

/* Zeroed memory that lives as long as `large`. NULL: there is none, which has been noted. */
void *large_alloc(struct large *large, size_t count, size_t size);

/* True if pages are needed that have not been read. */
static inline bool large_lacks_pages(const struct large *large) {
    return buf_len(&large->wanted) > 0;
}

/* The root for the kind that is looked at, and a child, which is made if need be. NULL: no
 * memory. */
struct twig *twig_root(struct large *large);
struct twig *twig_child(struct large *large, struct twig *twig, unsigned branch);

/* True if it has been read. Else it is wanted. */
bool twig_need(struct large *large, struct twig *twig);

/* True if there may be living elements in it or below. */
bool twig_may_hold(const struct large *large, const struct twig *twig);

/* Reads sibling `index` of its object. False: it is no element of the collection. `out->alive` goes
 * by the anchors. */
bool twig_term(const struct large *large, const struct twig *twig, uint32_t index,
               struct term *out);

/* Makes `found` of the twig and of all below it what they hold now, changes included. Once after
 * large_survey. */
void twig_count(struct large *large, struct twig *twig);

/* What an element adds to the digest of a summary. */
static inline uint64_t twig_digest(const struct twig *twig, const struct element *element) {
    if (twig->id.kind != KIND_ZSET)
        return page_hash(element->name);
    const struct zset_member member = zset_member_of(element->name, element->value);
    return ranking_digest(&member);
}

/* Makes the children that a page has summaries of, and fills their `stored`. */
void twig_read_summaries(struct large *large, struct twig *twig);

/* Reads the summaries of the tree, counts, and notes where the two differ. */
void large_survey(struct large *large);

/* Appends the living members of a page of a sorted set to `out`, as struct zset_member, by name. */
void twig_members(struct large *large, struct twig *twig, struct buf *out);

/* Appends its living elements whose page_hash is `first` to `last` to `found`, as struct element.
 * Some may be there twice, or need a closer look. */
void twig_gather(struct large *large, const struct twig *twig, uint64_t first, uint64_t last,
                 struct buf *found);

/* Looks the name up in all objects of its path. */
struct holding large_find(struct large *large, const struct path *path, struct resp_slice name);

/* The same in one object, which has been read. */
static inline struct holding twig_find(struct large *large, struct twig *twig,
                                       struct resp_slice name) {
    return large_find(large, &(struct path){.twigs = {twig}, .count = 1}, name);
}

/* The name of the summary of a child. */
struct resp_slice twig_summary_name(unsigned branch, uint8_t room[RESERVED_BYTES + 2]);

/* ---- large_trust.c: without a survey --------------------------------------------------------- */

/* In the place of large_survey, if that can be: fills `stored` and `found` of the pages that have
 * been read, and of no others. Returns large->trusts. */
bool large_trust(struct large *large, struct twig *root);

/* Surveys the tree if that has not been done: for what needs more than the paths of names. */
void large_stop_trusting(struct large *large);

/* As twig_child of a page that has been read, with its `stored` filled. */
struct twig *twig_trusted_child(struct large *large, struct twig *twig, unsigned branch);

/* In the place of twig_count of the root. */
void large_follow_changes(struct large *large);

/* ---- large_path.c: the path of a name -------------------------------------------------------- */

/* The number whose bits choose the path of a name. */
uint64_t large_place(const struct large *large, struct resp_slice name);

/* Finds the path of a name. False: some of its pages are wanted. */
bool large_path(struct large *large, struct resp_slice name, struct path *out);

/* Adds what has been gathered, and the view has not taken by name, to `into`. */
void large_deliver(struct large *large, struct buf *found, struct elements *into);

/* Looks a name up, and notes it if several objects have it. Returns how many do; 0: it is not
 * there, or unknown. */
uint32_t large_look_up(struct large *large, struct resp_slice name, struct path *path,
                       struct element *out);

/* ---- large_peek.c: guesses ------------------------------------------------------------------- */

/* As large_look_up, of a name whose path is cut. The result may be wrong. */
uint32_t large_peek(struct large *large, const struct path *path, struct resp_slice name,
                    struct element *out);

/* ---- large_draw.c: by chance ----------------------------------------------------------------- */

/* As `draw` of struct elements_source. */
bool large_draw(struct elements_source *source, uint64_t seed, struct resp_slice *name);

/* ---- large_indexes.c: lists ------------------------------------------------------------------ */

/* Fills large->head_places, before anything is taken. */
void large_find_head_places(struct large *large);

/* As `take`, `reach`, `locate` and `pass` of struct elements_source. */
bool large_take_position(struct elements_source *source, struct resp_slice name);
bool large_reach(struct elements_source *source, uint32_t first, uint32_t count);
bool large_locate(struct elements_source *source, uint32_t index, uint32_t *out);
uint32_t large_pass(struct elements_source *source, struct list_search *search);

/* Has the view take the leaves below a twig that have been read, and that share their places with
 * the head. A name that is in both counts once from then on, so the length does not change under a
 * command. */
void large_take_leaves(struct large *large, struct twig *twig);

/* ---- large_ranks.c: sorted sets -------------------------------------------------------------- */

/* As `rank` of struct elements_source. */
bool large_ranks(struct elements_source *source, struct ranks *out);

/* The view has taken that element. */
void large_rank_taken(struct large *large, const struct element *element);

/* For a name whose pages are wanted: fills `*out` from the ranking, so that a command which pops
 * again and again finds all its pages in one attempt. Returns how often the name is there. */
uint32_t large_guess_member(struct large *large, struct resp_slice name, struct element *out);

/* Repeats the changes of the pages in the ranking, which spares reading them again. `adds`: a page
 * has got an element. */
void large_rank_changes(struct large *large, bool adds);

#endif
