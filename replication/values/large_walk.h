/* A walk over all elements of a large collection (large.h), some hundreds at a time. It holds only
 * the head and the pages on one path, and takes no turn: whoever walks reads the pages.
 *
 * Each name is visited once. The pages below a page come before its own elements, and the head
 * last, so that all objects that have a name are at hand when it is first met. */
#ifndef RD_REPLICATION_VALUES_LARGE_WALK_H
#define RD_REPLICATION_VALUES_LARGE_WALK_H

#include "replication/values/object.h"
#include "replication/values/page.h"

struct large_walk;

enum large_walk_next { LARGE_WALK_GOES_ON, LARGE_WALK_NEEDS_PAGE, LARGE_WALK_ENDS };

/* Is given an element, which it borrows. */
typedef void large_visit_fn(void *arg, const struct element *element);

/* Begins a walk over the collection that `head` shows at `wall_ms`. Borrows the head until
 * large_walk_free. Unless that is a bundle (bundle.h), each name costs a look at all of it.
 * Error: RD_ENOMEM. */
enum rd_err large_walk_new(const struct object *head, uint64_t wall_ms, struct large_walk **out);

/* Frees it. NULL is ignored. */
void large_walk_free(struct large_walk *walk);

/* Visits the next elements, and says what comes next. With LARGE_WALK_NEEDS_PAGE, `*page` is the
 * one that large_walk_add has to be given first. Error: RD_ENOMEM; the walk cannot go on. */
enum rd_err large_walk_step(struct large_walk *walk, large_visit_fn *visit, void *arg,
                            enum large_walk_next *next, struct page_id *page);

/* Copies the page that is needed; it is empty if there is none. Error: as large_walk_step. */
enum rd_err large_walk_add(struct large_walk *walk, const struct object *page);

#endif
