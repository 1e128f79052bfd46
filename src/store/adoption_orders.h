/* The orders (values/adoption.h) that bring a row of an old disk to a cluster. */
#ifndef RD_STORE_ADOPTION_ORDERS_H
#define RD_STORE_ADOPTION_ORDERS_H

#include "replication/values/ring/node_id.h"
#include "store/store.h"

/* All borrowed. */
struct adoption_source {
    struct store *store;      /* which no event loop uses */
    const struct node_id *id; /* of the node that it belonged to */
    bool wanted;              /* as in struct adoption_args */
    /* Is given each order, which is borrowed. */
    enum rd_err (*take)(void *arg, struct resp_slice order);
    void *arg;
};

/* Makes the orders for a row of objects or hints: one, or one for each piece of a collection with
 * nodes. Adds the rows that are damaged, and so are left out, to `*damaged`. Errors: RD_ENOMEM,
 * RD_ETOOBIG, those of `take`. */
enum rd_err adoption_orders_of(const struct adoption_source *source, enum store_space space,
                               const struct store_row *row, uint64_t *damaged);

#endif
