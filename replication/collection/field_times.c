/* See field_times.h. */
#include "replication/collection/field_times.h"

#include "base/bounds.h"

static void add_leaf(const struct btree_walk *walk, uint64_t since_ms, uint64_t now_ms,
                     struct field_times *times) {
    for (uint32_t i = walk->first; i < walk->end; i++) {
        const uint64_t at_ms = ormap_siblings_own_expiry(btree_node_entry(&walk->leaf, i).value);
        if (at_ms > now_ms) {
            times->next_ms = least(times->next_ms, at_ms);
        } else if (at_ms > since_ms) {
            times->first_ms = least(times->first_ms, at_ms);
            times->last_ms = most(times->last_ms, at_ms);
        }
    }
}

enum rd_err field_times_find(const struct collection_reader *reader, uint64_t since_ms,
                             uint64_t now_ms, struct field_times *out) {
    struct btree_walk walk;
    enum rd_err result = RD_OK;
    *out = (struct field_times){.first_ms = UINT64_MAX, .next_ms = UINT64_MAX};
    btree_walk_begin(&walk, &reader->trees[TREE_ELEMENTS], element_kind_range(KIND_HASH));
    while (btree_walk_next(&walk)) {
        const struct ormap_times own = ormap_summary_read(walk.child.summary).own;
        if (own.first_ms > now_ms) {
            out->next_ms = least(out->next_ms, own.first_ms);
        } else if (own.last_ms > since_ms) {
            const enum rd_err err = btree_walk_enter(&walk);
            if (err == RD_OK && walk.is_leaf)
                add_leaf(&walk, since_ms, now_ms, out);
            result = err != RD_OK ? err : result;
        }
    }
    return result;
}
