/* Compares a write with the join of its delta. Only the simulator and tests link this. */
#include <assert.h>

#include "replication/collection/ormap/ormap.h"
#include "replication/collection/ormap/ormap_private.h"

static void check_equal(const struct ormap_slices *a, const struct ormap_slices *b) {
    struct ormap_overlay at = {.left_list = a, .right_list = b};
    while (ormap_overlay_next(&at)) {
        assert(ormap_context_equal(&at.left.context, &at.right.context));
        assert(at.left.is_full == at.right.is_full && at.left.count == at.right.count);
        for (size_t i = 0; i < at.left.count; i++)
            assert(resp_slice_equal(at.left.elements[i].key, at.right.elements[i].key) &&
                   resp_slice_equal(at.left.elements[i].value, at.right.elements[i].value));
    }
}

void ormap_check_delta(struct arena *arena, const struct ormap *map,
                       const struct ormap_update *update, const struct ormap_slices *delta) {
    struct ormap_update joined;
    struct ormap_slices own_edits, joined_edits;
    if (ormap_join(arena, map, delta, &joined) != RD_OK ||
        ormap_list_edits(arena, update, &own_edits) != RD_OK ||
        ormap_list_edits(arena, &joined, &joined_edits) != RD_OK)
        return;
    assert(!joined.has_gap && joined.has_new_clock == update->has_new_clock);
    check_equal(&update->clock, &joined.clock);
    check_equal(&own_edits, &joined_edits);
}
