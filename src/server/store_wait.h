/* Blocking calls on a store, for code that runs while no event loop uses that store. */
#ifndef RD_SERVER_STORE_WAIT_H
#define RD_SERVER_STORE_WAIT_H

#include "store/store.h"

/* Called for each row of a page; the row is borrowed. It must not wait for the store. An error ends
 * the page. */
typedef enum rd_err store_walk_visit(void *arg, const struct store_row *row);

/* A pass over all rows of one space. Set the first four fields, and zero the others. */
struct store_walk {
    struct store *store; /* borrowed */
    enum store_space space;
    store_walk_visit *visit;
    void *arg;
    bool is_done;
    uint16_t slot;    /* of the last row that was visited */
    struct blob *key; /* of that row; owned until the walk is done or has failed */
};

/* Visits the next page of rows. Errors: those of the store, or of `visit`; the walk is done
 * then. */
enum rd_err store_walk_page(struct store_walk *walk);

/* Reads one row. `*out`: a new reference. Errors: as store_get, also RD_ENOTFOUND. */
enum rd_err store_get_and_wait(struct store *store, const struct store_key *at, struct blob **out);

/* Commits the open batch. Errors: as store_commit. */
enum rd_err store_commit_and_wait(struct store *store);

#endif
