/* sim/stored: see stored.h. */
#include "sim/world/stored.h"

#include <string.h>

#include "replication/values/ring/preflist.h"
#include "replication/values/ring/slot.h"
#include "sim/world/parts/mem.h"

struct look {
    const struct blob *key;
    struct stored_copy *copy;
};

/* False if the row is damaged. Free `*out` with object_free. */
static bool read_row(const struct store_row *row, struct object *out) {
    return row->value != NULL && object_decode(row->value->bytes, row->value->len, out) == RD_OK;
}

static void look_at_row(void *arg, enum store_space space, const struct store_row *row) {
    struct look *look = arg;
    if (space != STORE_OBJECTS || row->key_len != look->key->len ||
        memcmp(row->key, look->key->bytes, row->key_len) != 0) {
        return;
    }
    look->copy->state = read_row(row, &look->copy->object) ? STORED_OBJECT : STORED_DAMAGED;
}

/* The machine of the member, by its id. */
static uint32_t machine_of(struct world *world, const struct node *node, uint16_t index) {
    struct member_view view;
    node_member(node, index, world_instant(world, 0), &view);
    for (uint32_t i = 0; i < world_nodes(world); i++) {
        struct node_id id = node_self(world_node(world, i));
        if (node_id_compare(&id, &view.id) == 0) {
            return i;
        }
    }
    return UINT32_MAX;
}

size_t stored_homes(const struct node *node, uint16_t partition, uint16_t *out) {
    uint16_t far[PREFLIST_MAX_N];
    size_t near_count = 0;
    const size_t far_count = node_far_homes(node, partition, far);
    node_preflist(node, partition, out, PREFLIST_MAX_N, &near_count);
    memcpy(out + near_count, far, far_count * sizeof *far);
    return near_count + far_count;
}

size_t stored_copies(struct world *world, const struct blob *key, struct stored_copy *out,
                     size_t max) {
    const struct node *node = world_node(world, 0);
    uint16_t list[PREFLIST_MAX_N];
    uint16_t partition =
        slot_partition(node_slot(node, key->bytes, key->len), node_partitions(node));
    const size_t homes = stored_homes(node, partition, list);
    for (size_t i = 0; i < homes && i < max; i++) {
        out[i] = (struct stored_copy){.machine = machine_of(world, node, list[i])};
        struct look look = {key, &out[i]};
        if (out[i].machine != UINT32_MAX) {
            store_mem_each(world_disk(world, out[i].machine)->store, look_at_row, &look);
        }
    }
    return homes < max ? homes : max;
}

static void count_damaged(void *arg, enum store_space space, const struct store_row *row) {
    struct object object = {0};
    *(uint64_t *)arg += space == STORE_OBJECTS && !read_row(row, &object);
    object_free(&object);
}

uint64_t stored_damaged_rows(struct world *world) {
    uint64_t count = 0;
    for (uint32_t i = 0; i < world_nodes(world); i++) {
        store_mem_each(world_disk(world, i)->store, count_damaged, &count);
    }
    return count;
}
