/* Locks, ids, transfers and a queue in a strict database (lib/bank.h), while nodes are killed,
 * paused and cut off.
 *
 * Partitions need root, and are left out where network namespaces cannot be made. With FAULTS=long
 * in the environment (`make check-faults`) each fault strikes each home replica. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "redis-tests/lib/bank.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/lab.h"
#include "redis-tests/lib/run.h"

#define HOMES 3
#define SETTINGS "appendfsync everysec\npartitions 64\nrequest-timeout 500\n"

static bool is_long(void) {
    const char *faults = getenv("FAULTS");
    return faults != NULL && strcmp(faults, "long") == 0;
}

/* Commands between two events. */
static long some(void) {
    return is_long() ? 1000 : 200;
}

static size_t rounds(void) {
    return is_long() ? HOMES : 1;
}

/* The indices of the home replicas of `database`, in order: the first begins as the owner. */
static void find_homes(const struct shop_address *nodes, size_t count, int database,
                       size_t homes[HOMES]) {
    redisContext *redis = redisConnect(nodes[0].host, nodes[0].port);
    ck_assert(redis != NULL && redis->err == 0);
    freeReplyObject(redisCommand(redis, "SELECT %d", database));
    redisReply *replicas = redisCommand(redis, "DYNREPLICAS id");
    ck_assert(replicas != NULL && replicas->elements >= HOMES);
    for (size_t i = 0; i < HOMES; i++) {
        char address[100] = "";
        for (homes[i] = 0; homes[i] < count; homes[i]++) {
            snprintf(address, sizeof address, "%s:%d", nodes[homes[i]].host, nodes[homes[i]].port);
            if (strcmp(address, replicas->element[i]->element[3]->str) == 0) {
                break;
            }
        }
        ck_assert_uint_lt(homes[i], count);
    }
    freeReplyObject(replicas);
    redisFree(redis);
}

/* ---- three nodes on loopback ----------------------------------------------------------------- */

static void kill_all(struct cluster *c) {
    for (size_t i = 0; i < c->count; i++) {
        node_kill(&c->nodes[i]);
    }
    for (size_t i = 0; i < c->count; i++) {
        node_launch(&c->nodes[i]);
    }
    cluster_wait(c);
}

START_TEST(nodes_are_killed_and_paused) {
    struct cluster *c = cluster_start_mixed(HOMES, 1, SETTINGS "strict-databases 1\n");
    struct shop_address nodes[HOMES];
    size_t homes[HOMES];
    for (size_t i = 0; i < HOMES; i++) {
        nodes[i] = (struct shop_address){"127.0.0.1", c->nodes[i].port};
    }
    struct bank *bank = bank_open(nodes, HOMES, 1);
    bank_wait(bank, some());
    find_homes(nodes, HOMES, 1, homes);
    for (size_t round = 0; round < rounds(); round++) {
        struct node *victim = &c->nodes[homes[round % HOMES]];
        node_pause(victim);
        bank_wait(bank, some());
        node_resume(victim);
        bank_wait(bank, some());
        victim = &c->nodes[homes[(round + 1) % HOMES]];
        node_kill(victim);
        bank_wait(bank, some());
        node_start(victim);
        bank_wait(bank, some());
        kill_all(c);
        bank_wait(bank, some());
    }
    bank_close(&bank);
    cluster_free(&c);
}
END_TEST

/* ---- five nodes in network namespaces -------------------------------------------------------- */

/* A node that is no home replica. */
static size_t find_other(const size_t homes[HOMES]) {
    size_t other = 0;
    while (other == homes[0] || other == homes[1] || other == homes[2]) {
        other++;
    }
    return other;
}

/* Cuts one home replica and one other node off from the rest. */
static void divide(struct lab *lab, struct bank *bank, size_t home, size_t other) {
    int side[LAB_NODES] = {1, 1, 1, 1, 1};
    side[home] = side[other] = 2;
    lab_divide(lab, side);
    bank_wait(bank, some());
    ck_assert(lab_says(lab, home, "GET id", "NOQUORUM"));
    ck_assert(lab_says(lab, other, "GET id", "NOQUORUM"));
    WAIT_FOR(lab_says(lab, home, "INCR id", "NOQUORUM"));
}

static void heal(struct lab *lab, struct bank *bank) {
    lab_heal_all(lab);
    lab_wait(lab);
    bank_wait(bank, some());
}

/* Two home replicas do not hear each other, or one hears nothing; then one stalls and dies. */
static void strike_more(struct lab *lab, struct bank *bank, size_t home, size_t next) {
    lab_silence(lab, home, next);
    lab_silence(lab, next, home);
    bank_wait(bank, some());
    heal(lab, bank);
    for (size_t from = 0; from < LAB_NODES; from++) {
        if (from != next) {
            lab_silence(lab, from, next);
        }
    }
    bank_wait(bank, some());
    heal(lab, bank);
    lab_pause(lab, home);
    bank_wait(bank, some());
    lab_resume(lab, home);
    lab_kill(lab, next);
    bank_wait(bank, some());
    lab_start(lab, next);
    heal(lab, bank);
}

START_TEST(the_network_is_cut) {
    struct lab *lab = lab_open(SETTINGS "partitioner database\nstrict-databases 0\n");
    struct bank *bank = bank_open(lab->addresses, LAB_NODES, 0);
    size_t homes[HOMES];
    bank_wait(bank, some());
    find_homes(lab->addresses, LAB_NODES, 0, homes);
    for (size_t round = 0; round < rounds(); round++) {
        divide(lab, bank, homes[round % HOMES], find_other(homes));
        heal(lab, bank);
        if (is_long()) {
            strike_more(lab, bank, homes[(round + 1) % HOMES], homes[(round + 2) % HOMES]);
        }
    }
    bank_close(&bank);
    lab_close(&lab);
}
END_TEST

int main(void) {
    char why[200] = "they are left out with sanitizers";
    const bool has_lab = !test_is_slow() && lab_enter(why);
    Suite *suite = suite_create("strict_faults");
    TCase *own = run_group(suite, NULL, NULL);
    signal(SIGPIPE, SIG_IGN);
    if (is_long()) {
        tcase_set_timeout(own, 900);
    }
    tcase_add_test(own, nodes_are_killed_and_paused);
    if (has_lab) {
        tcase_add_test(own, the_network_is_cut);
    } else {
        printf("no partitions: %s\n", why);
    }
    return run_tests(suite);
}
