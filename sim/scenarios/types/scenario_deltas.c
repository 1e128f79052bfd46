/* Scenarios: small changes of a long string, which travel as patches (object_patch.h).
 *
 * A simulated node has a row in memory at every second commit, and needs that to take a delta. So
 * of two changes one reaches a replica as a delta, and one as the whole string. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "sim/scenarios/scenario.h"
#include "sim/world/parts/mem.h"

#define LONG_BYTES ((size_t)100000)

/* Three nodes that all have a long string under `key`. */
static struct cluster *begin(char key[32]) {
    static const unsigned homes[] = {1, 2, 3};
    struct world_conf conf;
    cluster_conf(&conf, 3);
    conf.node.anti_entropy = conf.node.read_repair = conf.node.hinted_handoff = false;
    conf.memory = conf.resident = true;
    struct cluster *c = cluster_make(&conf);
    cluster_form(c);
    cluster_key_at(c, homes, 3, key);
    char *value = mem_zero(LONG_BYTES + 1);
    memset(value, 'v', LONG_BYTES);
    cluster_set(c, 1, key, value);
    free(value);
    cluster_elapse_ms(c, 20);
    return c;
}

/* Appends "a", then "b", through the first node. Returns how many times the string has gone over
 * the network for that. */
static uint64_t copies_for_two(struct cluster *c, const char *key) {
    struct network_stats before, after;
    network_stats(world_network(cluster_world(c)), &before);
    for (int i = 0; i < 2; i++) {
        cluster_append(c, 1, key, i == 0 ? "a" : "b");
        cluster_elapse_ms(c, 20);
    }
    network_stats(world_network(cluster_world(c)), &after);
    return (after.bytes - before.bytes) / LONG_BYTES;
}

/* Each node's own copy is the long string with `text` behind it. */
static void expect_end(struct cluster *c, const char *key, const char *text) {
    for (unsigned node = 1; node <= 3; node++) {
        const struct object *got = &cluster_await(c, cluster_get_r_later(c, node, key, 1))->object;
        const struct blob *value = got->count == 1 ? got->siblings[0].value : NULL;
        cluster_expect_true(c,
                            value != NULL && value->len == LONG_BYTES + strlen(text) &&
                                memcmp(value->bytes + LONG_BYTES, text, strlen(text)) == 0,
                            "every replica has all changes");
    }
}

/* n3 loses its copy. For the next change it is sent the whole string, and deltas again after
 * that. */
void scenario_long_string_changes_a_little(struct cluster *c) {
    char key[32];
    assert(c == NULL);
    c = begin(key);
    cluster_expect_true(c, copies_for_two(c, key) == 0, "the changes have come as deltas");
    expect_end(c, key, "ab");
    cluster_erase(c, 3, key);
    cluster_expect_true(c, copies_for_two(c, key) == 1, "n3 is sent all of it once");
    expect_end(c, key, "abab");
    cluster_expect_true(c, copies_for_two(c, key) == 0, "n3 has caught up");
    expect_end(c, key, "ababab");
    cluster_stop(&c);
}

/* n3 has a later write when the hint of a long hash arrives. What that lacks is of no interest to
 * its sender. */
void scenario_late_hint_gets_a_short_answer(struct cluster *c) {
    static const unsigned homes[] = {1, 2, 3};
    struct network_stats before, after;
    char key[32];
    cluster_key_at(c, homes, 3, key);
    cluster_isolate(c, 3);
    cluster_elapse_ms(c, 3000);
    cluster_command(c, 1, "HSET %s long %0*d", key, (int)LONG_BYTES, 1);
    cluster_keep(c, 4, 3, WIRE_WRITE, UINT32_MAX);
    cluster_heal_all(c);
    cluster_elapse_ms(c, 3000);
    cluster_command(c, 1, "HSET %s a 1", key);
    cluster_elapse_ms(c, 100);
    network_stats(world_network(cluster_world(c)), &before);
    const uint64_t hints = cluster_release(c);
    cluster_elapse_ms(c, 100);
    network_stats(world_network(cluster_world(c)), &after);
    cluster_expect_true(c, hints > 0 && (after.bytes - before.bytes) / LONG_BYTES == hints,
                        "n3 does not send the hash back");
}
