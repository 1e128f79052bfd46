/* Lists of shared values; see shared_values.h. */
#include "store/common/shared_values.h"

#include <stdlib.h>

#include "base/bounds.h"
#include "base/prefetch.h"

#define RELEASE_AHEAD 8 /* values */

enum rd_err shared_values_reserve(struct shared_values *values, size_t more) {
    if (values->cap - values->count >= more) {
        return RD_OK;
    }
    const size_t cap = 2 * values->count + more;
    struct blob **items = realloc(values->items, cap * sizeof(struct blob *));
    if (items == NULL) {
        return RD_ENOMEM;
    }
    values->items = items;
    values->cap = cap;
    return RD_OK;
}

void shared_values_release(struct shared_values *values, size_t count) {
    for (count = least(count, values->count); count > 0; count--) {
        if (values->count > RELEASE_AHEAD) {
            prefetch_to_write(values->items[values->count - RELEASE_AHEAD]);
        }
        blob_unref(values->items[--values->count]);
    }
    if (values->count == 0) {
        free(values->items);
        *values = (struct shared_values){0};
    }
}

void shared_values_free(struct shared_values *values) {
    shared_values_release(values, values->count);
}
