/* Anchors: what ties the elements in the pages of a large collection (large.h) to its key.
 *
 * Each write that puts an element into a page also adds an anchor to the object of the key itself.
 * An anchor is an ordinary element with a reserved name, which says who wrote it, and from which
 * stamp on. An element in a page is alive only while its writer has an anchor that is not newer
 * than the element.
 *
 * So DEL, SET, FLUSHALL and expiry need not know of pages. They remove the anchors that they have
 * seen, and with them the elements of those writes. What another side of a partition has added
 * meanwhile has anchors that they have not seen, and stays.
 *
 * Of a writer's anchors the oldest is needed, and the first one that a deletion has not seen. When
 * all home replicas have all of them, only the oldest is kept. Otherwise ANCHORS_MOST are: the
 * latest ones, and the first after each change of the home replicas that could be reached. So are
 * the last ones before such a change, since a replica may have been cut off before that showed. */
#ifndef RD_REPLICATION_VALUES_ANCHORS_H
#define RD_REPLICATION_VALUES_ANCHORS_H

#include "replication/values/object.h"
#include "replication/values/page.h"

#define ANCHORS_MOST 64

/* A writer has fewer while all home replicas answer. */
#define ANCHORS_MOST_UNASKED 8

struct anchor {
    uint64_t writer;  /* the incarnation in the dots of its elements */
    uint64_t since;   /* their stamps are not below this */
    uint64_t missing; /* a bit for each home replica that the write has not heard */
};

/* The living anchors of one kind, by writer, then oldest first. Zeroed: there are none. */
struct anchors {
    struct anchor *items; /* owned */
    size_t count;
};

/* Makes `*out` (overwritten) those of `object` at `wall_ms`. Error: RD_ENOMEM. */
enum rd_err anchors_read(const struct object *object, enum kind kind, uint64_t wall_ms,
                         struct anchors *out);

/* Frees them; there are none afterwards. */
void anchors_free(struct anchors *anchors);

/* From which stamp on the elements of `writer` are alive; UINT64_MAX: none is. */
uint64_t anchors_since(const struct anchors *anchors, uint64_t writer);

/* True if a sibling in a page is alive. */
static inline bool anchors_hold(const struct anchors *anchors, const struct sibling *sibling) {
    return anchors_since(anchors, sibling->dot.actor.incarnation) <= sibling->stamp;
}

/* The `since` of the oldest anchor that is alive at `wall_ms`, and its kind; 0: there is none. */
uint64_t anchors_oldest(const struct object *object, uint64_t wall_ms, enum kind *kind);

/* True if the object of `key` is a page, or has anchors. */
static inline bool anchors_are_involved(struct resp_slice key, const struct object *object) {
    enum kind kind;
    return page_is_key(key) || anchors_oldest(object, 0, &kind) != 0;
}

/* True if what a reader sees at `wall_ms` is a collection with pages. Then the elements of `object`
 * are only a part of it. */
bool anchors_are_shown(const struct object *object, uint64_t wall_ms);

/* True if those that are alive at `wall_ms` are sure to expire at the same time. Then that is put
 * into `*expires_ms`; 0: never. */
bool anchors_find_expiry(const struct object *object, uint64_t wall_ms, uint64_t *expires_ms);

/* The same, without the time. */
static inline bool anchors_expire_together(const struct object *object, uint64_t wall_ms) {
    uint64_t expires_ms;
    return anchors_find_expiry(object, wall_ms, &expires_ms);
}

/* Adds `anchor` to the elements of the key, which have `anchors`, and removes those that are not
 * needed any more. `everywhere`: all home replicas have these, and they expire together. Errors are
 * kept in `elements`. */
void anchors_add(const struct anchors *anchors, const struct anchor *anchor, bool everywhere,
                 struct elements *elements);

/* Removes all but the oldest of each writer, which needs `everywhere` as above. */
void anchors_keep_oldest(const struct anchors *anchors, struct elements *elements);

/* Removes them all from the elements of the key. */
void anchors_remove(const struct anchors *anchors, struct elements *elements);

#endif
