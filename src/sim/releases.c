/* sim/releases: see releases.h. */
#include "sim/releases.h"

#include "replication/node_level.h"
#include "replication/values/hint.h"
#include "sim/mem.h"
#include "sim/workload.h"

/* What a value needs is what its write has asked for. Those of the checkers are plain, whatever
 * their number. */
static bool needs_new_release(const struct world *world, uint64_t value_id) {
    const struct history *history = world_history(world);
    return value_id > 0 && value_id <= history->count &&
           history_op(history, value_id)->level > LEVEL_FIRST;
}

void releases_see(const struct plan *plan, const struct world *world, uint32_t node,
                  const struct effect *put, struct buf *violation) {
    const struct blob *row = put->store_put.value;
    bool hint = put->store_put.at.space == STORE_HINTS;
    struct object object;
    struct hint_owed owed;
    if (plan->level_from == 0 || row == NULL ||
        (put->store_put.at.space != STORE_OBJECTS && !hint) ||
        node_level_of(world_node(world, node), 0) > LEVEL_FIRST) {
        return;
    }
    enum rd_err err = hint ? hint_decode(row->bytes, row->len, &owed, &object)
                           : object_decode(row->bytes, row->len, &object);
    if (err != RD_OK) {
        return; /* others say so */
    }
    for (uint32_t i = 0; i < object.count && buf_len(violation) == 0; i++) {
        uint64_t id = workload_value_id(object.siblings[i].value);
        if (needs_new_release(world, id)) {
            mem_printf(violation, "unreadable: n%u, of an old release, was given the value w%llu",
                       node + 1, (unsigned long long)id);
        }
    }
    object_free(&object);
}

bool releases_catch_up(struct world *world) {
    enum level used = LEVEL_FIRST;
    bool any = false;
    for (uint32_t i = 0; i < world_nodes(world); i++) {
        const struct node *node = world_node(world, i);
        if (node != NULL && node_level(node) > used) {
            used = node_level(node);
        }
    }
    for (uint32_t i = 0; i < world_nodes(world); i++) {
        const struct node *node = world_node(world, i);
        if (world_state(world, i) != NODE_RUNNING || node_level_of(node, 0) >= used) {
            continue;
        }
        world_crash(world, i, CRASH_PROCESS);
        world_node_conf(world, i)->protocol = level_protocol(LEVELS - 1);
        world_start(world, i);
        any = true;
    }
    return any;
}
