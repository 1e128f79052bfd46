/* The members of large sorted sets in the order of their scores.
 *
 * Elements are stored by name, so a rank or a range takes a look at all of them. For the sets that
 * are asked for again and again a node keeps the order in memory, as a B+tree (btree.h), together
 * with the bundle that it was made from. When the set has changed, the two bundles are compared,
 * and each member that differs is moved in the tree. So no write, merge or repair has to report
 * anything, and a wrong key costs only time. */
#ifndef RD_REPLICATION_VALUES_SCORE_ORDER_H
#define RD_REPLICATION_VALUES_SCORE_ORDER_H

#include "replication/values/elements.h"
#include "replication/values/rank_list.h"

#define SCORE_ORDER_LEAST_MEMBERS 256
#define SCORE_ORDERS_MOST_BYTES ((size_t)64 << 20) /* of orders and their bundles */

/* A member in the order. */
struct zset_item {
    double score;
    uint32_t index; /* among the elements, which are by name: so it orders those of one score */
};

/* The order of one set. */
struct score_order;

/* Those of a node. A zeroed struct is empty. */
struct score_orders {
    struct score_order *table;  /* private */
    struct score_order *by_use; /* private: the one that was used longest ago comes first */
    size_t bytes;               /* of all; above the limit only if there is just one */
};

/* Frees all. */
void score_orders_free(struct score_orders *orders);

/* Lets score_order_of use `orders`, which must live as long as the elements, and stay in this
 * thread; NULL is fine. For elements that row_elements_read has just filled, of any kind. */
void score_orders_offer(struct score_orders *orders, struct resp_slice key,
                        struct elements *elements);

/* The order of their bundle, borrowed until the next call. What has changed since is in
 * elements->reordered, if anything has. NULL: the set is small or is asked for the first time, no
 * orders were offered, a score depends on a floor, or memory has run out. */
struct score_order *score_order_of(const struct elements *elements);

/* How many members it has. */
uint32_t score_order_count(const struct score_order *order);

/* How many of them come before `member`, which need not be there. `elements`: those whose order it
 * is. They keep the error if memory runs out. */
uint32_t score_order_before(const struct score_order *order, const struct elements *elements,
                            const struct zset_member *member);

/* Its member with that rank. The name lasts as long as `elements`, which are as above. */
struct zset_member score_order_at(struct score_order *order, const struct elements *elements,
                                  uint32_t rank);

/* The score of a member. */
double zset_score(const struct element *element);

/* True if `a` comes before `b`; and the same for qsort, of two members that differ. */
static inline bool zset_item_before(const struct zset_item *a, const struct zset_item *b) {
    return a->score < b->score || (a->score == b->score && a->index < b->index);
}
int zset_item_compare(const void *a, const void *b);

#endif
