/* What the commands of one computation have changed in the order of a sorted set. The order that
 * the node keeps stays as it is, since the computation may come to nothing. ranks.h joins the two.
 *
 * Errors: RD_ENOMEM; then the changes are of no use. */
#ifndef RD_REPLICATION_VALUES_RANK_CHANGES_H
#define RD_REPLICATION_VALUES_RANK_CHANGES_H

#include "replication/values/elements.h"
#include "replication/values/rank_list.h"

/* Zeroed: there are none. Names are borrowed until rank_changes_free. */
struct rank_changes {
    struct rank_list hidden; /* members of the kept order that do not count */
    struct rank_list added;  /* others that do; one may equal a hidden one */
};

/* Frees what it owns. */
void rank_changes_free(struct rank_changes *changes);

/* `old`, which counts so far, becomes `now`. NULL: there was none, or is none. */
enum rd_err rank_changes_replace(struct rank_changes *changes, const struct element *old,
                                 const struct element *now);

#endif
