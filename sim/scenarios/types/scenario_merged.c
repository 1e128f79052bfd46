/* Scenarios: what both sides of a partition have written is together something that no single write
 * could have made. */
#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "replication/values/hll.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_shown.h"
#include "sim/world/parts/mem.h"

static struct cluster *begin(char key[32]) {
    struct world_conf conf;
    cluster_conf(&conf, 5);
    conf.node.trace = conf.node.anti_entropy = false;
    conf.check_every = 1024;
    struct cluster *c = cluster_make(&conf);
    cluster_form(c);
    shown_begin(c, key);
    return c;
}

static void heal(struct cluster *c) {
    cluster_heal_all(c);
    for (unsigned node = 1; node <= 3; node++)
        cluster_await_up(c, node);
    cluster_elapse_ms(c, 3000);
}

/* A HyperLogLog with the registers whose bits are set. */
static struct blob *make_hll(unsigned registers) {
    struct hll hll = {.dense = false};
    struct blob *value = NULL;
    for (unsigned i = 0; i < 8; i++)
        hll.registers[i] = registers >> i & 1;
    const enum rd_err err = hll_encode(&hll, &value);
    assert(err == RD_OK);
    return value;
}

static void set_hll(struct cluster *c, unsigned node, const char *key, unsigned registers,
                    uint64_t expires_ms) {
    const struct op request = {.kind = CLIENT_WRITE,
                               .node = node - 1,
                               .key = mem_blob(key, strlen(key)),
                               .value = make_hll(registers),
                               .expires_ms = expires_ms};
    cluster_expect_outcome(c, cluster_ask(c, &request), RD_OK);
    blob_unref(request.key);
    blob_unref(request.value);
    cluster_elapse_ms(c, 100);
}

/* One side adds to it, and then the other makes the key persistent. Readers join the two values
 * only until the first has expired. */
void scenario_union_keeps_the_old_expiry(struct cluster *c) {
    char key[32];
    assert(c == NULL);
    c = begin(key);
    const uint64_t expires_ms = shown_wall_ms(c) + 20000;
    set_hll(c, 1, key, 1, expires_ms);
    shown_part(c);
    set_hll(c, 1, key, 1 | 2, expires_ms);
    set_hll(c, 2, key, 1 | 4, 0);
    heal(c);
    cluster_elapse_ms(c, 20000);
    const struct sibling *shown = object_winner(&cluster_get(c, 3, key)->object, shown_wall_ms(c));
    struct blob *all = make_hll(1 | 2 | 4);
    const bool has_all = shown != NULL && shown->value->len == all->len &&
                         memcmp(shown->value->bytes, all->bytes, all->len) == 0;
    cluster_expect_true(c, has_all && shown->expires_ms == 0, "the key has the union for ever");
    blob_unref(all);
    cluster_stop(&c);
}
