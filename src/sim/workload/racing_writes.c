/* sim/racing_writes: see racing_writes.h. */
#include "sim/workload/racing_writes.h"

#include <stdio.h>

#include "sim/world/mem.h"

#define REQUESTS 60
#define KEYS 4

void racing_writes_run(struct world *world, const struct plan *plan) {
    struct prng prng;
    prng_seed(&prng, plan->seed ^ world_now_us(world));
    for (int i = 0; i < REQUESTS; i++) {
        char text[32];
        const unsigned key = (unsigned)prng_below(&prng, KEYS);
        const int len = prng_chance(&prng, 1, 4)
                            ? snprintf(text, sizeof text, "DEL {racing%u}", key)
                            : snprintf(text, sizeof text, "SET {racing%u} v%d", key, i);
        const struct op request = {.node = (uint32_t)prng_below(&prng, world_nodes(world)),
                                   .client = UINT32_MAX,
                                   .database = plan->app_database,
                                   .command = mem_blob(text, (size_t)len)};
        (void)world_ask(world, &request);
        blob_unref(request.command);
        world_elapse(world, prng_below(&prng, 100 + plan->world.turn_us));
    }
}
