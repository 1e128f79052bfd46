/* Scenarios: a replica has the newest object of a key with pages, but older pages. The own object
 * of the key takes two elements here, and a page one. */
#include "sim/scenario.h"
#include "sim/scenario_shown.h"

/* n3 gets the write `first` and misses `second`, of which read repair brings it only the object of
 * the key. Then it reaches nobody but the fallback replica n4. */
static struct cluster *begin_with_a_part(char key[32], const char *first, const char *second) {
    struct world_conf conf;
    cluster_conf(&conf, 5);
    conf.node.inline_elements = 2;
    conf.node.anti_entropy = conf.node.trace = false;
    struct cluster *c = cluster_make(&conf);
    cluster_form(c);
    shown_begin(c, key);
    shown_run(c, 1, key, "%s", first);
    cluster_elapse_ms(c, 100);
    for (unsigned node = 3; node <= 5; node++)
        cluster_isolate(c, node);
    cluster_elapse_ms(c, 3000);
    shown_run(c, 1, key, "%s", second);
    cluster_heal(c, 2, 3);
    cluster_elapse_ms(c, 3000);
    cluster_get(c, 3, key);
    cluster_elapse_ms(c, 100);
    cluster_cut(c, 2, 3);
    cluster_heal(c, 3, 4);
    cluster_elapse_ms(c, 3000);
    return c;
}

/* Deleting the key would take the anchor of d and e, which the client has not been shown. */
void scenario_drain_of_a_part(struct cluster *c) {
    char key[32];
    c = begin_with_a_part(key, "SADD $k a b c", "SADD $k d e");
    shown_ask(c, 3, key, "SMEMBERS $k", "a b c");
    cluster_expect_outcome(c, shown_send(c, 3, key, "SMEMBERS $k\nDEL $k"), RD_ENOQUORUM);
    cluster_heal_all(c);
    cluster_elapse_ms(c, 6000);
    shown_ask(c, 3, key, "SMEMBERS $k", "a b c d e");
    cluster_stop(&c);
}

/* Its expiry moves n from a page to the object of the key, so n3 has its increment twice. */
void scenario_moved_counter_is_not_rewritten(struct cluster *c) {
    char key[32];
    c = begin_with_a_part(key, "HSET $k a 7 b 7\nHINCRBY $k n 1", "HEXPIRE $k 1000000 FIELDS 1 n");
    shown_ask(c, 3, key, "HVALS $k", "7 7 2");
    cluster_expect_outcome(c, shown_send(c, 3, key, "HSET $k n 2"), RD_ENOQUORUM);
    cluster_heal_all(c);
    cluster_elapse_ms(c, 6000);
    shown_ask(c, 3, key, "HVALS $k", "7 7 1");
    cluster_stop(&c);
}
