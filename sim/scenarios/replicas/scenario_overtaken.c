/* Scenarios: writes that arrive behind those that have replaced them. */
#include <string.h>

#include "sim/scenarios/scenario.h"
#include "sim/world/parts/mem.h"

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

/* ---- sets_clear_each_other_below_a_sibling --------------------------------------------------- */

/* Two SETs meet. The newer one keeps its dot and clears the older, whose node learns only then what
 * it has met. By that time a DYNSET without a context has put a third value on top. */
void scenario_sets_clear_each_other_below_a_sibling(struct cluster *c) {
    char key[32];
    cluster_key_at(c, n123, 3, key);
    cluster_set(c, 1, key, "v");
    cluster_elapse_ms(c, 100);
    cluster_lose(c, 1, 3, WIRE_WRITE, 1);
    cluster_keep(c, 1, 2, WIRE_WRITE, 1);
    struct op *older = cluster_set_later(c, 1, key, "older");
    cluster_elapse_ms(c, 5);
    cluster_lose(c, 2, 3, WIRE_WRITE, 1);
    cluster_keep(c, 2, 1, WIRE_WRITE, 1);
    struct op *newer = cluster_set_later(c, 2, key, "newer");
    cluster_elapse_ms(c, 5);
    cluster_release(c);
    cluster_keep(c, 2, 1, WIRE_WRITE_ANSWER, 1);
    cluster_expect_outcome(c, newer, RD_OK);
    cluster_dynset(c, 3, key, "third", NULL);
    cluster_elapse_ms(c, 5);
    cluster_expect_true(c, !older->answered, "the older SET still waits");
    cluster_release(c);
    cluster_expect_outcome(c, older, RD_OK);
    cluster_elapse_ms(c, 100);
    cluster_expect_stored(c, 1, key, "{third newer}");
}

/* ---- overtaken_set_leaves_a_higher_stamp ----------------------------------------------------- */

/* n1 misses a, which n3 stamps by a clock that is `ahead_ms` ahead. Then n1 takes b, and before
 * that reaches another node it takes c, whose W is `w`. */
static void overtake(struct cluster *c, const char *key, int64_t ahead_ms, uint32_t w) {
    cluster_skew_ms(c, 3, ahead_ms);
    cluster_lose(c, 3, 1, WIRE_WRITE, 1);
    cluster_set(c, 3, key, "a");
    cluster_skew_ms(c, 3, 0);
    cluster_elapse_ms(c, 5);
    cluster_keep(c, 1, 2, WIRE_WRITE, 2);
    cluster_keep(c, 1, 3, WIRE_WRITE, 2);
    struct op *overtaken = cluster_set_later(c, 1, key, "b");
    cluster_elapse_ms(c, 5);
    const struct op request = {
        .kind = CLIENT_WRITE, .key = mem_blob(key, strlen(key)), .value = mem_blob("c", 1), .w = w};
    struct op *overtaking = cluster_ask(c, &request);
    blob_unref(request.key);
    blob_unref(request.value);
    cluster_elapse_ms(c, 5);
    cluster_release(c);
    cluster_expect_outcome(c, overtaken, RD_OK);
    cluster_expect_outcome(c, overtaking, RD_OK);
    cluster_elapse_ms(c, 3000);
}

/* To b, a value with a higher stamp looks like a SET that is under way and about to clear c. So b
 * must leave it, and c with W=1 has no second round. */
void scenario_overtaken_set_leaves_a_higher_stamp(struct cluster *c) {
    char key[32];
    cluster_key_at(c, n123, 3, key);
    overtake(c, key, 0, 1);
    cluster_expect_everywhere(c, key, "c");
    overtake(c, key, 100, 2);
    cluster_expect_everywhere(c, key, "c");
    overtake(c, key, 100, 1);
    cluster_expect_stored(c, 1, key, "{a c}");
    cluster_set(c, 1, key, "d");
    cluster_expect_everywhere(c, key, "d");
}

/* ---- append_ties_with_a_set ------------------------------------------------------------------ */

/* The third node's clock has left a stamp from the future on the key. An APPEND at the first and a
 * SET at the second both go on from that stamp, and do not know of each other. */
static void append_beside_set(struct cluster *c, const unsigned nodes[3]) {
    char key[32];
    cluster_key_at(c, nodes, 3, key);
    cluster_skew_ms(c, nodes[2], 100);
    cluster_set(c, nodes[2], key, "old");
    cluster_skew_ms(c, nodes[2], 0);
    cluster_elapse_ms(c, 10);
    cluster_command(c, nodes[0], "INCR {%s}other", key);
    cluster_elapse_ms(c, 10);
    struct op *append = cluster_append_later(c, nodes[0], key, "+");
    cluster_elapse_ms(c, 1); /* the followers confirm its copy, and then hear no more */
    cluster_keep(c, nodes[0], nodes[1], WIRE_OWNERS, 1);
    cluster_keep(c, nodes[0], nodes[2], WIRE_OWNERS, 1);
    cluster_elapse_ms(c, 10);
    cluster_lose(c, nodes[1], nodes[0], WIRE_WRITE, 1);
    cluster_set(c, nodes[1], key, "new");
    cluster_release(c);
    cluster_elapse_ms(c, 5);
    cluster_expect_stored(c, nodes[2], key, "{new old+}");
    cluster_expect_outcome(c, append, RD_OK);
    cluster_elapse_ms(c, 2000);
}

/* Dots break a tie, so each node has each part once. */
void scenario_append_ties_with_a_set(struct cluster *c) {
    static const unsigned ring[] = {1, 2, 3, 1, 2};
    cluster_set(c, 1, "founded", "yes");
    for (size_t i = 0; i < 3; i++) {
        append_beside_set(c, &ring[i]);
    }
}
