/* A list as elements: how one is added, and taken from an end. An element's name is its position
 * (replication/values/elements/position.h), so elements stand by name as they stand in the list. */
#ifndef RD_EXEC_TYPES_LIST_LIST_EDIT_H
#define RD_EXEC_TYPES_LIST_LIST_EDIT_H

#include "replication/values/elements/elements.h"

/* Adds `value` at an end, borrowed like that of elements_put. Errors: RD_ENOMEM; RD_ECORRUPT: the
 * elements there have names that are no positions. */
enum rd_err list_push(struct elements *elements, bool left, struct resp_slice value);

/* The same between the elements with the indexes `at` - 1 and `at`. */
enum rd_err list_insert(struct elements *elements, uint32_t at, struct resp_slice value);

/* Removes the element at an end and returns it; it lives until elements_free. Asserts that there
 * is one. */
struct resp_slice list_pop(struct elements *elements, bool left);

/* elements_have_range for `count` elements at an end, before they are popped one by one. */
bool list_have_end(const struct elements *elements, bool left, uint32_t count);

#endif
