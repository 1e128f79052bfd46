/* A simulated cluster whose links take their time: large values, and small ones beside them. */
#include <stdio.h>
#include <string.h>

#include "sim/scenarios/scenario_clients.h"
#include "sim/world/parts/mem.h"
#include "tests/lib/run.h"

#define LARGE_BYTES (10u << 20)
#define LINK_BYTES_PER_S (UINT64_C(12) << 20) /* 100 Mbit/s */

/* Four nodes on a slow network; the request-timeout of 500 ms is over before a large value has
 * arrived. */
static struct cluster *slow_links(bool pieces, uint64_t bytes_per_s) {
    struct world_conf conf;
    cluster_conf(&conf, 4);
    conf.network.bytes_per_s = bytes_per_s;
    conf.network.pieces = pieces;
    struct cluster *c = cluster_make(&conf);
    cluster_form(c);
    return c;
}

static struct op *set_large_later(struct cluster *c, unsigned node, const char *key) {
    struct blob *value;
    mem_must(blob_alloc(LARGE_BYTES, &value));
    memset(value->bytes, 'x', value->len);
    const struct op order = {
        .kind = CLIENT_WRITE, .node = node - 1, .key = mem_blob(key, strlen(key)), .value = value};
    struct op *op = cluster_ask(c, &order);
    blob_unref(order.key);
    blob_unref(value);
    return op;
}

START_TEST(large_values_take_their_time) {
    static const unsigned n123[] = {1, 2, 3};
    struct cluster *c = slow_links(false, LINK_BYTES_PER_S);
    char key[32];
    struct op *small[40];
    cluster_key_at(c, n123, 3, key);
    for (unsigned node = 1; node <= 4; node += 3) { /* a home, and one that forwards it to a home */
        struct op *large = set_large_later(c, node, key);
        for (unsigned i = 0; i < 40; i++) {
            char name[32];
            snprintf(name, sizeof name, "small %u", i);
            small[i] = cluster_set_later(c, 1 + i % 4, name, "x");
            cluster_elapse_ms(c, 20);
        }
        for (unsigned i = 0; i < 40; i++) {
            cluster_expect_outcome(c, small[i], RD_OK);
        }
        cluster_expect_outcome(c, large, RD_OK);
        for (unsigned i = 1; i <= 4; i++) {
            cluster_expect_true(c, cluster_seen(c, i, MEMBER_UP) == 3, "nobody is suspect");
        }
        cluster_elapse_ms(c, 5000);
    }
    cluster_expect_true(c, cluster_get(c, 2, key)->object.siblings[0].value->len == LARGE_BYTES,
                        "it is there");
    cluster_stop(&c);
}
END_TEST

/* Ten times the request-timeout: nobody knows how long it will take, but both ends see that it goes
 * on. It is written by a home and read through the node that is none. */
START_TEST(bytes_that_flow_are_waited_for) {
    static const unsigned n123[] = {1, 2, 3};
    struct cluster *c = slow_links(true, UINT64_C(2) << 20);
    char key[32];
    cluster_key_at(c, n123, 3, key);
    cluster_expect_outcome(c, set_large_later(c, 1, key), RD_OK);
    cluster_elapse_ms(c, 10000);
    struct op *got = cluster_get_later(c, 4, key);
    cluster_expect_outcome(c, got, RD_OK);
    cluster_expect_true(c, got->answered_us - got->asked_us > 4000000, "it took long");
    cluster_stop(&c);
}
END_TEST

/* Writes small values through all nodes for a second; returns how long 99 of 100 took at most. */
static uint64_t p99_of_small(struct cluster *c) {
    enum { COUNT = 400 };
    struct op *ops[COUNT];
    uint64_t slowest[COUNT / 100 + 1] = {0};
    for (unsigned i = 0; i < COUNT; i++) {
        char name[32];
        snprintf(name, sizeof name, "small %u", i);
        ops[i] = cluster_set_later(c, 1 + i % 4, name, "x");
        cluster_elapse_ms(c, i % 2 == 0 ? 2 : 3);
    }
    for (unsigned i = 0; i < COUNT; i++) {
        cluster_expect_outcome(c, ops[i], RD_OK);
        uint64_t took_us = ops[i]->answered_us - ops[i]->asked_us;
        for (unsigned k = 0; k <= COUNT / 100; k++) {
            if (took_us > slowest[k]) {
                uint64_t next_us = slowest[k];
                slowest[k] = took_us;
                took_us = next_us;
            }
        }
    }
    return slowest[COUNT / 100];
}

START_TEST(small_values_pass_large_ones) {
    struct cluster *c = slow_links(true, LINK_BYTES_PER_S);
    struct op *large[4];
    uint64_t quiet_us = p99_of_small(c);
    for (unsigned i = 0; i < 4; i++) {
        char name[32];
        snprintf(name, sizeof name, "large %u", i);
        large[i] = set_large_later(c, 1 + i, name);
    }
    uint64_t beside_us = p99_of_small(c);
    for (unsigned i = 0; i < 4; i++) {
        cluster_expect_outcome(c, large[i], RD_OK);
    }
    printf("small values: p99 %llu us alone, %llu us beside large ones\n",
           (unsigned long long)quiet_us, (unsigned long long)beside_us);
    cluster_expect_true(c, beside_us < 5 * quiet_us, "small values are hardly later for it");
    cluster_stop(&c);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("large values on slow links");
    TCase *tcase = tcase_create("large");
    tcase_set_timeout(tcase, 120);
    tcase_add_test(tcase, large_values_take_their_time);
    tcase_add_test(tcase, small_values_pass_large_ones);
    tcase_add_test(tcase, bytes_that_flow_are_waited_for);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
