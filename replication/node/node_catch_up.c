/* See node_catch_up.h. */
#include "replication/node/node_catch_up.h"

#include "replication/node/node_private.h"

static bool has_copy(const struct node *node, uint32_t database, uint16_t partition) {
    const struct core *core = &node->core;
    if (!placement_is_home(&node->placement, partition) ||
        member_is_filling(&node->members.items[MEMBER_SELF])) {
        return false;
    }
    return !database_set_has(&core->strictness.strict, database) ||
           database_set_has(&core->rights.held, database);
}

/* A node that cannot store compares nothing. */
static bool can_compare_with(const struct node *node, uint16_t member) {
    return member != MEMBER_SELF && node->core.store_err == RD_OK &&
           peers_healthy(&node->peers, member) && !member_is_filling(&node->members.items[member]);
}

static bool has_compared(struct node *node, uint16_t member, uint64_t *pass) {
    *pass = *pass != 0 ? *pass : exchange_next_pass(&node->exchange, member);
    if (exchange_passes(&node->exchange, member) >= *pass) {
        return true;
    }
    (void)exchange_ask(&node->exchange, member);
    return false;
}

enum catch_up_state node_catch_up(struct node *node, struct catch_up *catch_up) {
    const struct core *core = &node->core;
    const uint32_t database = catch_up->database;
    const uint16_t partition = slot_partition(database_slot(database), core->conf.partitions);
    uint16_t homes[PREFLIST_MAX_N];
    if (node->birth.state != BIRTH_BORN || !has_copy(node, database, partition)) {
        return CATCH_UP_NO_COPY;
    }
    if (catch_up->homes_hash != *node_live(node)->homes_hash) {
        *catch_up = (struct catch_up){database, *node_live(node)->homes_hash, {0}};
    }
    const bool is_strict = database_set_has(&core->strictness.strict, database);
    const size_t count = placement_quorum(&node->placement, partition, is_strict, homes);
    const size_t needed = most(least(core->conf.r, count), count / 2 + 1);
    size_t asked = 1; /* with this node */
    bool is_done = true;
    for (size_t i = 0; i < count && asked < needed; i++) {
        if (can_compare_with(node, homes[i])) {
            is_done &= has_compared(node, homes[i], &catch_up->passes[i]);
            asked++;
        }
    }
    if (asked < needed) {
        return CATCH_UP_NO_QUORUM;
    }
    return is_done ? CATCH_UP_DONE : CATCH_UP_RUNS;
}

uint64_t node_truncation(const struct node *node, uint32_t database) {
    const uint32_t index = truncation_index(database);
    return index < TRUNCATION_INDEXES ? node->core.truncations.stamps[index] : 0;
}
