/* Scenarios: read-modify-writes and deletions that meet other writes, or are held up. */
#include <stdio.h>
#include <string.h>

#include "base/prng.h"
#include "sim/scenarios/scenario.h"

static const unsigned n123[] = {1, 2, 3};

/* A SETNX  has written "lock" at n1 when it meets "x", which is deleted or replaced right then: that "x" does not come back. */
void scenario_rmw_nothing_to_do(struct cluster *c) {
    char key[32];
    cluster_key_at(c, n123, 3, key);
    cluster_set(c, 1, "other", "x");
    cluster_elapse_ms(c, 20);
    cluster_skew_ms(c, 1, 5); /* an ordinary difference between two clocks */
    for (unsigned i = 0; i < 2; i++) {
        cluster_keep(c, 1, 2, WIRE_WRITE, 1);
        cluster_keep(c, 1, 3, WIRE_WRITE, 1);
        cluster_keep(c, 2, 1, WIRE_WRITE, 1);
        struct op *setnx = cluster_command_later(c, 1, "SETNX %s lock", key);
        cluster_elapse_ms(c, 8);
        cluster_set(c, 2, key, "x");
        cluster_release(c);
        cluster_elapse_ms(c, 5); /* n1 has read again: "x"; what it makes of that is on its way */
        cluster_keep(c, 2, 1, WIRE_WRITE, 1);
        if (i == 0) {
            cluster_expect_outcome(c, cluster_set_later(c, 2, key, "y"), RD_OK);
        } else {
            cluster_expect_outcome(c, cluster_del_later(c, 2, key), RD_OK);
        }
        cluster_release(c);
        cluster_expect_outcome(c, setnx, RD_OK);
        cluster_elapse_ms(c, 2000);
        cluster_expect_everywhere(c, key, i == 0 ? "y" : "");
        cluster_del(c, 1, key);
        cluster_elapse_ms(c, 100);
    }
}

/* A DEL, or a SET of "new", through any node beside five APPENDs (in place of EXPIREs, which write the value anew just so) through others. When all is
 * answered nothing of the old value may be left. Returns how often something was. */
static unsigned race(struct cluster *c, struct prng *prng, unsigned rounds, const char *value) {
    unsigned back = 0;
    for (unsigned i = 0; i < rounds; i++) {
        struct op *appends[5], *last = NULL;
        char key[32];
        snprintf(key, sizeof key, "%s%u", value != NULL ? "set" : "del", i);
        cluster_set(c, 1, key, "old");
        cluster_elapse_ms(c, 10);
        unsigned at = (unsigned)prng_below(prng, 5);
        for (unsigned k = 0; k < 5; k++) {
            appends[k] = cluster_append_later(c, 1 + (unsigned)prng_below(prng, 5), key, "+");
            cluster_elapse_ms(c, prng_below(prng, 4));
            if (k == at) {
                unsigned node = 1 + (unsigned)prng_below(prng, 5);
                last = value != NULL ? cluster_set_later(c, node, key, value)
                                     : cluster_del_later(c, node, key);
            }
        }
        cluster_expect_outcome(c, last, RD_OK);
        for (unsigned k = 0; k < 5; k++) {
            cluster_await(c, appends[k]);
        }
        const struct op *read = cluster_get(c, 2, key);
        back += read->object.count > 0 && read->object.siblings[0].value->bytes[0] == 'o';
    }
    return back;
}

static void race_in(enum conflict_resolution mode, const char *value) {
    struct world_conf conf;
    struct prng prng;
    prng_seed(&prng, 1);
    cluster_conf(&conf, 5);
    conf.check_every = 0;
    conf.network.delay_mean_us = 1000;
    conf.network.tail_ppm = 20000;
    conf.network.tail_us = 5000;
    conf.node.conflict_resolution = mode;
    struct cluster *c = cluster_make(&conf);
    cluster_form(c);
    cluster_set(c, 1, "other", "x");
    for (unsigned node = 1; node <= 5; node++) {
        cluster_skew_ms(c, node, node % 3 * 2);
    }
    cluster_expect_true(c, race(c, &prng, 1000, value) == 0, "the old value does not come back");
    cluster_stop(&c);
}

void scenario_rmw_beside_many_writes(struct cluster *c) {
    (void)c;
    race_in(CONFLICT_SIBLINGS, NULL);
    race_in(CONFLICT_SIBLINGS, "new");
    race_in(CONFLICT_LAST_WRITE_WINS, NULL);
    race_in(CONFLICT_LAST_WRITE_WINS, "new");
}

/* A deletion is held up on its way to the home that is to do it. When nothing is heard of that one another could do it; but the first one does it yet, and
 * takes what was written in between with it. So the first one must refuse it then. */
void scenario_del_comes_late(struct cluster *c) {
    unsigned homes[16];
    char key[16];
    for (unsigned node = 1; node <= 4; node++) { /* silence is noticed before the time is over */
        cluster_crash(c, node);
        world_node_conf(cluster_world(c), node - 1)->request_timeout_ms = 5000;
        cluster_restart(c, node);
    }
    cluster_elapse_ms(c, 3000);
    for (unsigned i = 0; i < 3; i++) {
        unsigned asked = 1;
        snprintf(key, sizeof key, "k%u", i);
        cluster_set(c, 1, key, "v1");
        cluster_homes(c, key, homes, 16);
        while (asked == homes[0] || asked == homes[1] || asked == homes[2]) {
            asked++;
        }
        cluster_expect_outcome(c, cluster_get_r_later(c, asked, key, 3), RD_OK); /* all answer */
        cluster_hold(c, asked, homes[i]);
        cluster_hold(c, homes[i], asked);
        struct op *deletion = cluster_del_later(c, asked, key);
        cluster_elapse_ms(c, 3500);
        cluster_expect_true(c, deletion->answered && deletion->err == RD_OK, "it is done");
        cluster_set(c, homes[(i + 1) % 3], key, "v2");
        cluster_heal_all(c);
        cluster_elapse_ms(c, 5000);
        cluster_expect(c, homes[i], key, "v2");
    }
}

/* A clock that jumps tells n1 that it has been suspended: until others have answered it, it takes no write that may be old. n2 sends its own
 * again then. With a copy of n2's own making beside it what n1 adds meanwhile would be lost. */
void scenario_rmw_at_a_woken_home(struct cluster *c) {
    struct world_conf conf;
    char key[32];
    cluster_conf(&conf, 3);
    conf.node.n = conf.node.r = conf.node.w = 1;
    c = cluster_make(&conf);
    cluster_form(c);
    cluster_key_at(c, n123, 1, key);
    cluster_append(c, 1, key, "0");
    cluster_elapse_ms(c, 2000);
    cluster_skew_ms(c, 1, 60000);
    cluster_keep(c, 2, 1, WIRE_PROBE_ANSWER, 1);
    struct op *first = cluster_append_later(c, 1, key, "a");
    cluster_elapse_ms(c, 1);
    struct op *other = cluster_append_later(c, 2, key, "b");
    cluster_elapse_ms(c, 3);
    cluster_release(c);
    struct op *appends[8]; /* some come between what a node that stood in would read and write */
    for (unsigned i = 0; i < 8; i++) {
        cluster_elapse_ms(c, 1);
        appends[i] = cluster_append_later(c, 1, key, "+");
    }
    cluster_expect_outcome(c, first, RD_OK);
    cluster_expect_outcome(c, other, RD_OK);
    for (unsigned i = 0; i < 8; i++) {
        cluster_expect_outcome(c, appends[i], RD_OK);
    }
    cluster_elapse_ms(c, 2000);
    const struct op *read = cluster_get(c, 3, key);
    cluster_expect_true(c, read->object.siblings[0].value->len == strlen("0ab++++++++"),
                        "each has added its letter");
    cluster_stop(&c);
}

/* A clock that jumps tells another node that it has been suspended: n2, the second home, or n4, no
 * home. Until n1 has answered it, it must not take n1 for offline, and compute beside it. */
void scenario_rmw_at_a_woken_neighbour(struct cluster *c) {
    char key[32];
    cluster_key_at(c, n123, 3, key);
    cluster_append(c, 1, key, "0");
    for (unsigned node = 2; node <= 4; node += 2) {
        struct node_stats before, after;
        cluster_elapse_ms(c, 2000);
        node_stats(world_node(cluster_world(c), node - 1), &before);
        uint64_t from_us = world_now_us(cluster_world(c));
        cluster_skew_ms(c, node, 800);
        cluster_append(c, node, key, "+");
        node_stats(world_node(cluster_world(c), node - 1), &after);
        cluster_expect_true(c, after.requests_forwarded == before.requests_forwarded + 1,
                            "the first home computes it");
        cluster_expect_true(c, world_now_us(cluster_world(c)) < from_us + 15000,
                            "as soon as it has answered a probe");
    }
    cluster_expect_everywhere(c, key, "0++");
}
