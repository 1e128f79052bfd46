/* Locks, ids, transfers and a queue in a strict database (lib/bank.h), while nodes are killed,
 * paused and cut off.
 *
 * Partitions need root, and are left out where network namespaces cannot be made. With FAULTS=long
 * in the environment (`make check-faults`) each fault strikes each home replica. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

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

/* ---- no second majority ---------------------------------------------------------------------- */

#define ONE_PARTITION                                                                              \
    SETTINGS "partitions 1\npartitioner database\nstrict-databases 0\nfailure-timeout 1500\n"

/* The next id; 0: the node gives none. */
static long long draw_id(const struct lab *lab, size_t node) {
    redisContext *redis = redisConnect(lab->addresses[node].host, lab->addresses[node].port);
    redisReply *reply = redis != NULL && redis->err == 0 ? redisCommand(redis, "INCR id") : NULL;
    const long long id = reply != NULL && reply->type == REDIS_REPLY_INTEGER ? reply->integer : 0;
    freeReplyObject(reply);
    redisFree(redis);
    return id;
}

static bool has_logged(const struct lab *lab, size_t node, const char *text) {
    return proc_run(NULL, "grep -q '%s' '%s'", text, lab->nodes[node].log) == 0;
}

/* The new cuts come first, so that no news pass in between. */
static void change_sides(struct lab *lab, const int side[LAB_NODES]) {
    lab_divide(lab, side);
    for (size_t from = 0; from < LAB_NODES; from++) {
        for (size_t to = 0; to < LAB_NODES; to++) {
            if (from != to && side[from] == side[to]) {
                lab_heal(lab, from, to);
            }
        }
    }
}

/* Two nodes are cut off from the other three. With `waits`, until all have noticed. */
static void cut_off(struct lab *lab, size_t one, size_t other, bool waits) {
    int side[LAB_NODES] = {1, 1, 1, 1, 1};
    side[one] = side[other] = 2;
    change_sides(lab, side);
    for (size_t node = 0; node < LAB_NODES && waits; node++) {
        WAIT_FOR(lab_info(lab, node, "members_up") == (side[node] == 2 ? 2 : 3));
    }
}

static void restart_empty(struct lab *lab, size_t node) {
    lab_kill(lab, node);
    lab_empty(lab, node);
    lab_start(lab, node);
}

/* A is to leave while it is cut off with those who can take its place. It loses its disk, and is
 * rebuilt from B and C. Then A and C are cut from B and the others. */
START_TEST(a_place_has_one_voter) {
    struct lab *lab = lab_open(ONE_PARTITION);
    size_t homes[HOMES];
    int side[LAB_NODES] = {2, 2, 2, 2, 2};
    WAIT_FOR(draw_id(lab, 0) > 0);
    find_homes(lab->addresses, LAB_NODES, 0, homes);
    cut_off(lab, homes[1], homes[2], true);
    ck_assert(lab_says(lab, homes[0], "DYNCLUSTER LEAVE", "OK"));
    for (int i = 0; i < 4; i++) { /* time enough for the place to move, if it could */
        ck_assert_int_eq(draw_id(lab, homes[0]), 0);
        usleep(300000);
    }
    lab_kill(lab, homes[0]);
    lab_empty(lab, homes[0]);
    side[homes[0]] = side[homes[1]] = side[homes[2]] = 1;
    change_sides(lab, side);
    ck_assert_int_eq(truncate(lab->nodes[homes[0]].log, 0), 0);
    lab_start(lab, homes[0]);
    WAIT_FOR(has_logged(lab, homes[0], "counts for its majority"));
    WAIT_FOR(has_logged(lab, homes[0], "has been rebuilt"));
    cut_off(lab, homes[0], homes[2], true);
    for (int i = 0; i < 3; i++) {
        WAIT_FOR(draw_id(lab, homes[2]) > 0);
        ck_assert_int_eq(draw_id(lab, homes[1]), 0);
    }
    const long long id = draw_id(lab, homes[2]);
    lab_heal_all(lab);
    lab_wait(lab);
    WAIT_FOR(draw_id(lab, homes[1]) > id);
    lab_close(&lab);
}
END_TEST

START_TEST(empty_nodes_found_no_second_cluster) {
    struct lab *lab = lab_open(ONE_PARTITION);
    size_t homes[HOMES];
    WAIT_FOR(draw_id(lab, 0) > 0);
    find_homes(lab->addresses, LAB_NODES, 0, homes);
    const size_t one = find_other(homes);
    const size_t other = 0 + 1 + 2 + 3 + 4 - homes[0] - homes[1] - homes[2] - one;
    cut_off(lab, one, other, false);
    restart_empty(lab, one);
    restart_empty(lab, other);
    WAIT_FOR(has_logged(lab, one, "a new one needs 3 of the 5 seeds") || draw_id(lab, one) > 0);
    ck_assert(lab_says(lab, one, "INCR id", "CLUSTERDOWN"));
    lab_heal_all(lab);
    lab_wait(lab);
    WAIT_FOR(draw_id(lab, other) > 1);
    lab_close(&lab);
}
END_TEST

int main(void) {
    char why[200];
    const bool has_lab = lab_enter(why);
    Suite *suite = suite_create("strict_faults");
    TCase *own = run_group(suite, NULL, NULL);
    signal(SIGPIPE, SIG_IGN);
    if (is_long()) {
        tcase_set_timeout(own, 900);
    }
    tcase_add_test(own, nodes_are_killed_and_paused);
    if (has_lab) {
        tcase_add_test(own, the_network_is_cut);
        tcase_add_test(own, a_place_has_one_voter);
        tcase_add_test(own, empty_nodes_found_no_second_cluster);
    } else {
        printf("no partitions: %s\n", why);
    }
    return run_tests(suite);
}
