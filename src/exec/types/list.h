/* A list as elements: how one is added at an end, and taken from there. */
#ifndef RD_EXEC_TYPES_LIST_H
#define RD_EXEC_TYPES_LIST_H

#include <stdbool.h>

#include "replication/values/elements.h"

/* Adds `value`, borrowed like that of elements_put. Errors: RD_ENOMEM; RD_ECORRUPT: the elements
 * there have names that are no positions. */
enum rd_err list_push(struct elements *elements, bool left, struct resp_slice value);

/* Removes the element at an end and returns it; it lives until elements_free. Asserts that there
 * is one. */
struct resp_slice list_pop(struct elements *elements, bool left);

/* elements_have_range for `count` elements at an end, before they are popped one by one. */
bool list_have_end(const struct elements *elements, bool left, uint32_t count);

#endif
