/* Scenarios: writes that arrive behind those that have replaced them. */
#include <string.h>

#include "sim/mem.h"
#include "sim/scenario.h"

static const unsigned n123[] = {1, 2, 3};

/* What `node` alone has, with a context to go on from. */
static struct op *read_one(struct cluster *c, unsigned node, const char *key) {
    struct op request = {.kind = CLIENT_READ,
                         .node = node - 1,
                         .key = mem_blob(key, strlen(key)),
                         .r = 1,
                         .wants_token = true};
    struct op *op = cluster_await(c, cluster_ask(c, &request));
    blob_unref(request.key);
    return op;
}

/* ---- narrow_write_overtakes_a_set ------------------------------------------------------------ */

/* n2 and n3 have x, of which n1 does not know when it takes a SET. Before that reaches n3 somebody
 * reads it at n1, and replaces it at n3, without having seen x. So n3 hears of the SET through the
 * write that has replaced it: of what it has then x is older than the SET, and goes, and the newer
 * one stays. */
void scenario_narrow_write_overtakes_a_set(struct cluster *c) {
    char key[32];
    cluster_key_at(c, n123, 3, key);
    cluster_lose(c, 2, 1, WIRE_WRITE, 1);
    cluster_expect_outcome(c, cluster_dynset_later(c, 2, key, "x", NULL), RD_OK);
    cluster_lose(c, 1, 2, WIRE_WRITE, 1);
    cluster_keep(c, 1, 3, WIRE_WRITE, 1);
    struct op *set = cluster_set_later(c, 1, key, "set");
    cluster_elapse_ms(c, 10);
    struct op *read = read_one(c, 1, key);
    cluster_expect_true(c, read->err == RD_OK && read->object.count == 1, "it is read at n1");
    cluster_lose(c, 3, 1, WIRE_WRITE, 1);
    cluster_dynset(c, 3, key, "newer", read);
    cluster_release(c);
    cluster_expect_outcome(c, set, RD_OK);
    cluster_elapse_ms(c, 5000);
    cluster_expect_everywhere(c, key, "newer");
}

/* ---- sets_clear_each_other ------------------------------------------------------------------- */

#define BURSTS 300
#define BURST_OPS 12

/* Some SETs at two nodes within a few round trips, and GETs in between. */
static void send_burst(struct cluster *c, struct prng *prng, const char *key, struct op **ops) {
    for (size_t i = 0; i < BURST_OPS; i++) {
        const unsigned node = 1 + (unsigned)prng_below(prng, 2);
        ops[i] = i < 5 ? cluster_set_later(c, node, key, "v") : cluster_get_later(c, node, key);
        world_elapse(cluster_world(c), prng_below(prng, 600));
    }
}

/* A SET that has been replaced before its second round still clears what it has met. Were that
 * the successor of another such SET, which does the same, nothing would be left. */
void scenario_sets_clear_each_other(struct cluster *c) {
    char key[32];
    struct prng prng;
    prng_seed(&prng, 1);
    cluster_key_at(c, n123, 3, key);
    cluster_set(c, 1, key, "v");
    for (unsigned burst = 0; burst < BURSTS; burst++) {
        struct op *ops[BURST_OPS];
        send_burst(c, &prng, key, ops);
        for (size_t i = 0; i < BURST_OPS; i++) {
            const struct op *op = cluster_await(c, ops[i]);
            cluster_expect_true(c, op->err == RD_OK, "no request fails");
            cluster_expect_true(c, op->kind != CLIENT_READ || op->object.count > 0,
                                "the key is never missing");
        }
        cluster_expect_true(c, cluster_get(c, 3, key)->object.count > 0, "a value is left");
    }
}
