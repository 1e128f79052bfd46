/* sim/votes: see votes.h. */
#include "sim/world/votes.h"

#include <string.h>

#include "replication/cluster/member.h"
#include "replication/core/strictness.h"
#include "replication/values/ring/preflist.h"
#include "sim/world/stored.h"

/* UINT32_MAX: none runs that node. */
static uint32_t find_machine(const struct world *world, const struct node_id *id) {
    for (uint32_t i = 0; i < world_nodes(world); i++) {
        const struct node *node = world_node(world, i);
        if (node == NULL) {
            continue;
        }
        const struct node_id self = node_self(node);
        if (node_id_compare(&self, id) == 0) {
            return i;
        }
    }
    return UINT32_MAX;
}

static bool has_vote(const struct world *world, const struct node_id *id, uint32_t database) {
    const uint32_t machine = find_machine(world, id);
    return machine != UINT32_MAX && node_database(world_node(world, machine), database).has_vote;
}

static uint16_t partition_of(const struct node *node, uint32_t database) {
    return slot_partition(strictness_slot(database), node_partitions(node));
}

uint32_t votes_homes(const struct world *world, uint32_t database) {
    uint32_t machines = 0;
    for (uint32_t i = 0; i < world_nodes(world); i++) {
        const struct node *node = world_node(world, i);
        uint16_t homes[PREFLIST_MAX_N];
        size_t count = 0;
        if (node != NULL) {
            count = stored_homes(node, partition_of(node, database), homes);
        }
        machines |= (uint32_t)preflist_contains(homes, count, MEMBER_SELF) << i;
    }
    return machines;
}

bool votes_find_move(const struct world *world, uint32_t database, struct place_move *out) {
    for (uint32_t giver = 0; giver < world_nodes(world); giver++) {
        const struct node *node = world_node(world, giver);
        struct transfer_view move;
        struct member_view to;
        if (node == NULL || !node_transfer(node, partition_of(node, database), &move) ||
            move.from != MEMBER_SELF) {
            continue;
        }
        node_member(node, move.to, world_instant(world, giver), &to);
        const uint32_t taker = find_machine(world, &to.id);
        if (taker != UINT32_MAX && taker != giver) {
            *out = (struct place_move){giver, taker, strcmp(move.state, "closing") == 0};
            return true;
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
            count = stored_homes(
                node, slot_partition(node_slot(node, key, key_len), node_partitions(node)), homes);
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
