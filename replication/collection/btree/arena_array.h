/* Arrays that grow in an arena. */
#ifndef RD_REPLICATION_COLLECTION_BTREE_ARENA_ARRAY_H
#define RD_REPLICATION_COLLECTION_BTREE_ARENA_ARRAY_H

#include <string.h>

#include "base/arena.h"

/* Returns an array with room for one more than the `count` items of `size` bytes in `items`, which
 * was made here: that one, or a longer copy. NULL: no memory. */
static inline void *array_with_room(struct arena *arena, void *items, size_t count, size_t size) {
    const size_t least_count = 4;
    if (count > 0 && (count < least_count || (count & (count - 1)) != 0))
        return items;
    void *longer = arena_alloc(arena, (count > 0 ? 2 * count : least_count) * size);
    if (longer != NULL && count > 0)
        memcpy(longer, items, count * size);
    return longer;
}

#endif
