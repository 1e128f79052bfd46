/* Gives a collection all its elements at once, for commands that copy or store whole keys. They are
 * sorted once, and none is searched for. */
#ifndef RD_REPLICATION_VALUES_ELEMENTS_ELEMENTS_FILL_H
#define RD_REPLICATION_VALUES_ELEMENTS_ELEMENTS_FILL_H

#include "replication/values/elements/elements.h"

/* Before `count` elements are made of those of `from`. False if that is work for a background job:
 * then elements_error is set, and the command will be computed again. */
bool elements_expect_copies(const struct elements *from, uint64_t count);

/* Returns element number `index`, whose bytes are borrowed until the next call. */
typedef struct element elements_source_fn(void *arg, uint32_t index);

/* As elements_put of copies of `count` elements with different names, in any order. `elements` has
 * its kind, and is new or has been cleared. Errors, as in elements_error: RD_ENOMEM, RD_ETOOBIG;
 * RD_ECORRUPT: two names are equal, as from a source that could not be read. */
enum rd_err elements_fill(struct elements *elements, uint32_t count, elements_source_fn *source,
                          void *arg);

/* Lists all elements of a collection that elements_init has made, in their order and in O(n). The
 * list lasts until the next change. NULL without memory. */
const struct element **elements_list(struct elements *made);

#endif
