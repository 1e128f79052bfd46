/* sim/adopting: see adopting.h. */
#include "sim/workload/adopting.h"

#include "sim/world/parts/mem.h"
#include "store/adoption_orders.h"

struct adopting {
    struct world *world;
    struct adoption_source source;
    const struct store_row *row; /* at hand */
    uint32_t node, client;
    void (*asked)(void *arg, struct op *op);
    void *arg;
};

static enum rd_err ask(void *arg, struct resp_slice order) {
    const struct adopting *adopting = arg;
    const struct store_row *row = adopting->row;
    struct op request = {.kind = CLIENT_ADOPT,
                         .node = adopting->node,
                         .client = adopting->client,
                         .key = mem_blob(row->key, row->key_len),
                         .value = mem_blob(order.data, order.len)};
    adopting->asked(adopting->arg, world_ask(adopting->world, &request));
    blob_unref(request.key);
    blob_unref(request.value);
    return RD_OK;
}

static void offer(void *arg, enum store_space space, const struct store_row *row) {
    struct adopting *adopting = arg;
    uint64_t damaged = 0;
    if (space == STORE_OBJECTS || space == STORE_HINTS) {
        adopting->row = row;
        (void)adoption_orders_of(&adopting->source, space, row, &damaged);
    }
}

void adopting_ask(struct world *world, uint32_t from, const struct node_id *id, uint32_t node,
                  uint32_t client, void (*asked)(void *arg, struct op *op), void *arg) {
    struct adopting adopting = {
        .world = world, .node = node, .client = client, .asked = asked, .arg = arg};
    adopting.source =
        (struct adoption_source){world_disk(world, from)->store, id, false, ask, &adopting};
    store_mem_each(adopting.source.store, offer, &adopting);
}
