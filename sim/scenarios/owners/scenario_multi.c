/* Scenarios: transactions over several keys. */
#include <stdio.h>
#include <string.h>

#include "sim/scenarios/scenario.h"
#include "sim/world/parts/disk.h"
#include "sim/world/parts/mem.h"

static const unsigned n123[] = {1, 2, 3};

#define KEYS 3

/* Keys of one slot, in ascending order. */
struct keys {
    char text[KEYS][40];
    const char *all[KEYS];
};

static void begin(struct cluster *c, struct keys *keys) {
    char key[32];
    cluster_key_at(c, n123, 3, key);
    for (unsigned i = 0; i < KEYS; i++) {
        snprintf(keys->text[i], sizeof keys->text[i], "{%s}%u", key, i);
        keys->all[i] = keys->text[i];
    }
    cluster_set(c, 1, "other", "x");
    cluster_elapse_ms(c, 20);
}

/* What only transactions have written is the same under all keys, in the store of each node, whenever one looks. */
static void expect_whole(struct cluster *c, const struct keys *keys) {
    for (unsigned node = 1; node <= 3; node++) {
        struct buf first = {0};
        cluster_stored(c, node, keys->all[0], &first);
        for (unsigned i = 1; i < KEYS; i++) {
            cluster_expect_stored(c, node, keys->all[i], (const char *)buf_data(&first));
        }
        buf_free(&first);
    }
}

/* The first home loses power, or another one does, at any moment of a transaction. */
void scenario_transaction_cut_off(struct cluster *c) {
    struct keys keys;
    begin(c, &keys);
    for (unsigned delay = 0; delay < 12; delay++) {
        unsigned node = 1 + delay % 3;
        struct op *op = cluster_append_all_later(c, 2, keys.all, KEYS, "x");
        for (unsigned i = 0; i < delay / 2; i++) {
            cluster_elapse_ms(c, 1);
            expect_whole(c, &keys);
        }
        cluster_crash_losing_unsynced(c, node);
        expect_whole(c, &keys);
        cluster_await(c, op);
        cluster_restart(c, node);
        cluster_await_up(c, node);
        cluster_await_up(c, 1);
        cluster_elapse_ms(c, 2000);
        cluster_repair(c);
        expect_whole(c, &keys);
    }
}

/* A home hears nothing of a transaction: another node keeps all of it, and what comes back is whole in the end. */
void scenario_transaction_misses_a_home(struct cluster *c) {
    struct keys keys;
    begin(c, &keys);
    cluster_expect_outcome(c, cluster_append_all_later(c, 1, keys.all, KEYS, "a"), RD_OK);
    cluster_crash(c, 3);
    cluster_elapse_ms(c, 10);
    cluster_expect_outcome(c, cluster_append_all_later(c, 4, keys.all, KEYS, "b"), RD_OK);
    cluster_crash(c, 1);
    cluster_elapse_ms(c, 10);
    cluster_expect_outcome(c, cluster_append_all_later(c, 4, keys.all, KEYS, "c"), RD_OK);
    cluster_restart(c, 1);
    cluster_restart(c, 3);
    cluster_await_up(c, 1);
    cluster_await_up(c, 3);
    cluster_elapse_ms(c, 3000);
    cluster_repair(c);
    for (unsigned i = 0; i < KEYS; i++) {
        cluster_expect_everywhere(c, keys.all[i], "abc");
    }
}

/* The newest value of a key. */
static void read_value(struct cluster *c, const char *key, char out[80]) {
    const struct op *read = cluster_await(c, cluster_get_r_later(c, 2, key, 3));
    cluster_expect_true(c, read->object.count > 0, "there is a value");
    const struct blob *value = read->object.siblings[0].value;
    snprintf(out, 80, "%.*s", (int)value->len, (const char *)value->bytes);
}

/* Letters that stand under both keys do so in the same order. */
static void expect_same_order(struct cluster *c, const char *one, const char *other) {
    const char *last = other;
    for (; *one != '\0'; one++) {
        const char *at = strchr(other, *one);
        cluster_expect_true(c, at == NULL || at >= last, "the same order under all keys");
        last = at == NULL ? last : at;
    }
}

#define REQUESTS 24

/* Transactions on some of the keys, and appends to one, through the nodes first, first + 1, ...: each takes effect once, under all of its keys, and one
 * order explains all values. */
static void crowd(struct cluster *c, const struct keys *keys, unsigned first, unsigned nodes) {
    struct op *ops[REQUESTS];
    char values[KEYS][80];
    for (unsigned i = 0; i < REQUESTS; i++) {
        char letter[2] = {(char)('a' + i), 0};
        const char *ends[] = {keys->all[0], keys->all[KEYS - 1]};
        unsigned node = first + i % nodes;
        ops[i] = i % 4 == 0   ? cluster_append_all_later(c, node, keys->all, 2, letter)
                 : i % 4 == 1 ? cluster_append_all_later(c, node, keys->all + 1, 2, letter)
                 : i % 4 == 2 ? cluster_append_all_later(c, node, ends, 2, letter)
                              : cluster_append_later(c, node, keys->all[i / 4 % KEYS], letter);
        cluster_elapse_ms(c, i % 3);
    }
    for (unsigned i = 0; i < REQUESTS; i++) {
        cluster_expect_outcome(c, ops[i], RD_OK);
    }
    for (unsigned i = 0; i < KEYS; i++) {
        read_value(c, keys->all[i], values[i]);
    }
    for (unsigned i = 0; i < REQUESTS; i++) {
        unsigned there = 0;
        for (unsigned k = 0; k < KEYS; k++) {
            const char *at = strchr(values[k], 'a' + (int)i);
            there += at != NULL;
            cluster_expect_true(c, at == NULL || strchr(at + 1, 'a' + (int)i) == NULL,
                                "nothing is done twice");
        }
        cluster_expect_true(c, there == (i % 4 == 3 ? 1 : 2), "all of it is done");
    }
    for (unsigned i = 0; i < KEYS; i++) {
        expect_same_order(c, values[i], values[(i + 1) % KEYS]);
    }
}

void scenario_transactions_overlap(struct cluster *c) {
    struct keys keys;
    begin(c, &keys);
    crowd(c, &keys, 1, 5);
}

/* n1 and n2 each take themselves for the one that runs the keys' requests: n4 has lost sight of n1, n5 has not. */
void scenario_transaction_two_coordinators(struct cluster *c) {
    struct keys keys;
    begin(c, &keys);
    cluster_cut(c, 4, 1);
    cluster_elapse_ms(c, 10);
    crowd(c, &keys, 4, 2);
}

/* A plain SET of another node comes between: it is seen, or replaces what was written, and the other keys keep what is theirs. */
void scenario_transaction_beside_set(struct cluster *c) {
    struct keys keys;
    char value[80];
    begin(c, &keys);
    for (unsigned delay = 0; delay < 10; delay++) {
        struct op *op = cluster_append_all_later(c, 1, keys.all, KEYS, "+");
        cluster_elapse_ms(c, delay);
        struct op *set = cluster_set_later(c, 3, keys.all[0], "new");
        cluster_expect_outcome(c, op, RD_OK);
        cluster_expect_outcome(c, set, RD_OK);
        cluster_elapse_ms(c, 20);
        read_value(c, keys.all[0], value);
        cluster_expect_true(c, strcmp(value, "new") == 0 || strcmp(value, "new+") == 0,
                            "the old value does not come back");
        read_value(c, keys.all[1], value);
        cluster_expect_true(c, strlen(value) == delay + 1, "each is counted once");
    }
}

/* The disk of n3 hangs while transactions keep coming. n3 refuses them instead of piling them up,
 * and gets them later. */
void scenario_transactions_meet_a_hanging_disk(struct cluster *c) {
    struct keys keys;
    begin(c, &keys);
    world_disk(cluster_world(c), 2)->slow_us = 60000000;
    for (unsigned i = 0; i < 20; i++)
        cluster_expect_outcome(c, cluster_append_all_later(c, 1, keys.all, KEYS, "a"), RD_OK);
    cluster_elapse_ms(c, 1000);
    cluster_expect_outcome(c, cluster_append_all_later(c, 1, keys.all, KEYS, "b"), RD_OK);
    world_disk(cluster_world(c), 2)->slow_us = 0;
    cluster_elapse_ms(c, 200000);
    cluster_repair(c);
    expect_whole(c, &keys);
    cluster_expect_stored(c, 3, keys.all[0], "{aaaaaaaaaaaaaaaaaaaab}");
}

/* n4 is no replica, and forwards a transaction of a thousand keys. The replicas take a little
 * longer than request-timeout for it, or else never answer. */
void scenario_many_keys_take_longer(struct cluster *c) {
    enum { MANY = 1000 };
    char key[32], text[MANY][40];
    const char *all[MANY];
    struct world_conf conf;
    cluster_conf(&conf, 4);
    conf.node.sloppy_quorum = false;
    conf.node.max_requests = 2 * MANY;
    for (unsigned arrives = 0; arrives < 2; arrives++) {
        c = cluster_make(&conf);
        cluster_form(c);
        cluster_key_at(c, n123, 3, key);
        for (unsigned i = 0; i < MANY; i++) {
            snprintf(text[i], sizeof text[i], "{%s}%04u", key, i);
            all[i] = text[i];
        }
        cluster_set(c, 4, key, "x");
        cluster_append(c, 4, key, "y");
        struct op *write = cluster_append_all_later(c, 4, all, MANY, "a");
        while (write->computation_count == 0) {
            cluster_elapse_ms(c, 1);
        }
        cluster_keep(c, 2, 1, WIRE_OWNERS, 1000);
        cluster_keep(c, 3, 1, WIRE_OWNERS, 1000);
        cluster_elapse_ms(c, conf.node.request_timeout_ms + 100);
        cluster_expect_true(c, !write->answered, "nobody has given up");
        if (arrives) {
            (void)cluster_release(c);
        }
        cluster_elapse_ms(c, 1000);
        cluster_expect_true(c, write->answered, "the extra time is short");
        cluster_expect_outcome(c, write, arrives ? RD_OK : RD_EUNKNOWN);
        cluster_stop(&c);
    }
}
