/* sim/run: see run.h. */
#include "sim/run.h"

#include "sim/workload/workload.h"
#include "sim/world/parts/mem.h"

#define SECOND_US UINT64_C(1000000)
#define ANSWER_US (30 * SECOND_US)
#define CHECKER UINT32_MAX /* the client that the checkers are */

void run_violated(struct run *run, const char *text) {
    if (run_fine(run)) {
        mem_printf(&run->violation, "%s", text);
    }
}

struct op *run_ask(struct run *run, struct op *request) {
    request->client = CHECKER;
    struct op *op = world_ask(run->world, request);
    uint64_t until_us = world_now_us(run->world) + ANSWER_US;
    while (!op->answered && world_step(run->world, until_us)) {
    }
    return op;
}

/* False if the write fails. A refusal because of max-siblings shows that the key is served, too. */
static bool try_to_write(struct run *run, uint32_t key) {
    char text[32];
    uint64_t id = world_history(run->world)->count + 1;
    int len = snprintf(text, sizeof text, "w%llu.", (unsigned long long)id);
    struct op request = {.kind = CLIENT_WRITE,
                         .key = workload_key(key),
                         .value = mem_blob(text, (size_t)len),
                         .value_id = id,
                         .with_context = true};
    struct op *op = run_ask(run, &request);
    blob_unref(request.key);
    blob_unref(request.value);
    return op->answered && (op->err == RD_OK || op->err == RD_ETOOMANYSIBLINGS);
}

/* A node may not have noticed yet that all is well. */
bool run_write_beside(struct run *run, uint32_t key) {
    for (unsigned tries = 0; tries < 10; tries++) {
        if (try_to_write(run, key)) {
            return true;
        }
        world_elapse(run->world, SECOND_US / 2);
    }
    return false;
}

const struct op *run_read_all(struct run *run, const struct blob *key, uint32_t node) {
    for (unsigned tries = 0; tries < 20; tries++) {
        struct op request = {.kind = CLIENT_READ,
                             .node = (node + tries) % world_nodes(run->world),
                             .key = (struct blob *)key,
                             .r = run->plan.world.node.n};
        const struct op *op = run_ask(run, &request);
        if (op->answered && op->err == RD_OK && op->stand_ins == 0) {
            return op;
        }
        world_elapse(run->world, SECOND_US / 2);
    }
    run_violated(run,
                 "not alive: after everything has healed a key cannot be read from all replicas");
    return NULL;
}
