/* sim/racing_writes: see racing_writes.h. */
#include "sim/workload/racing_writes.h"

#include <stdio.h>
#include <string.h>

#include "sim/world/parts/mem.h"

#define REQUESTS 60
#define KEYS 4
#define COUNTERS 16

/* Sends a command to any node, and waits for about one turn. `w`: 0 for the node's own. */
static void send_command(struct world *world, const struct plan *plan, struct prng *prng,
                         const char *text, uint32_t w) {
    const struct op request = {.node = (uint32_t)prng_below(prng, world_nodes(world)),
                               .client = UINT32_MAX,
                               .database = plan->app_database,
                               .w = w,
                               .command = mem_blob(text, strlen(text))};
    (void)world_ask(world, &request);
    blob_unref(request.command);
    world_elapse(world, prng_below(prng, 100 + plan->world.turn_us));
}

void racing_writes_run(struct world *world, const struct plan *plan) {
    struct prng prng;
    prng_seed(&prng, plan->seed ^ world_now_us(world));
    for (int i = 0; i < REQUESTS; i++) {
        char text[32];
        const unsigned key = (unsigned)prng_below(&prng, KEYS);
        if (prng_chance(&prng, 1, 4)) {
            (void)snprintf(text, sizeof text, "DEL {racing%u}", key);
        } else {
            (void)snprintf(text, sizeof text, "SET {racing%u} v%d", key, i);
        }
        send_command(world, plan, &prng, text, 0);
    }
}

void racing_writes_mix_quorums(struct world *world, const struct plan *plan) {
    struct prng prng;
    prng_seed(&prng, plan->seed ^ world_now_us(world));
    for (int i = 0; i < REQUESTS; i++) {
        char text[32];
        (void)snprintf(text, sizeof text, "INCR {mixed%u}", (unsigned)prng_below(&prng, COUNTERS));
        send_command(world, plan, &prng, text, i % 8 == 0 ? 1 : 0);
    }
}
