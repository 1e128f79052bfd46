/* sim/votes: see votes.h. */
#include "sim/world/votes.h"

#include "replication/values/ring/preflist.h"

static bool has_vote(const struct world *world, const struct node_id *id, uint32_t database) {
    for (uint32_t i = 0; i < world_nodes(world); i++) {
        const struct node *node = world_node(world, i);
        if (node == NULL) {
            continue;
        }
        const struct node_id self = node_self(node);
        if (node_id_compare(&self, id) == 0) {
            return node_database(node, database).has_vote;
        }
    }
    return false;
}

size_t votes_count_if_all(const struct world *world, uint32_t database) {
    uint8_t key[DATABASE_HEAD_BYTES + 1];
    const size_t key_len = database_write_key(database, resp_slice_text("k"), key);
    size_t fewest = 0;
    for (uint32_t i = 0; i < world_nodes(world); i++) {
        const struct node *node = world_node(world, i);
        uint16_t homes[PREFLIST_MAX_N];
        size_t count = 0;
        if (node != NULL) {
            node_preflist(node,
                          slot_partition(node_slot(node, key, key_len), node_partitions(node)),
                          homes, PREFLIST_MAX_N, &count);
        }
        for (size_t k = 0; k < count; k++) {
            struct member_view view;
            node_member(node, homes[k], world_instant(world, i), &view);
            if (!has_vote(world, &view.id, database)) {
                return 0;
            }
        }
        fewest = count > 0 && (fewest == 0 || count < fewest) ? count : fewest;
    }
    return fewest;
}
