/* Scenarios: an owner has its copy confirmed by the others' hashes, and nodes without an owner read
 * each other. Most are named after what goes wrong with a simpler rule.
 * All rows are in memory, and the key's homes are n1, n2 and n3 of five nodes. */
#include <stdio.h>
#include <string.h>

#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_shown.h"
#include "sim/world/reply.h"

/* A cluster in which the key is what the command `first` makes of it. */
static struct cluster *begin_with(char key[32], const char *first, bool has_owners) {
    struct world_conf conf;
    cluster_conf(&conf, 5);
    conf.memory = conf.resident = true;
    conf.node.r = 3;
    conf.node.has_no_owners = !has_owners;
    struct cluster *c = cluster_make(&conf);
    cluster_form(c);
    shown_begin(c, key);
    shown_run(c, 1, key, "%s", first);
    cluster_elapse_ms(c, 20);
    return c;
}

static struct cluster *begin(char key[32], const char *first) {
    return begin_with(key, first, true);
}

/* Keeps the next frame of a kind from n1 to each of the other homes. */
static void keep_from_n1(struct cluster *c, enum wire_kind kind) {
    cluster_keep(c, 1, 2, kind, 1);
    cluster_keep(c, 1, 3, kind, 1);
}

static void end(struct cluster *c, const char *key, const char *values) {
    cluster_heal_all(c);
    cluster_elapse_ms(c, 3000);
    cluster_expect_everywhere(c, key, values);
    cluster_stop(&c);
}

void scenario_turn_without_a_read(struct cluster *c) {
    char key[32];
    c = begin(key, "APPEND $k 0");
    keep_from_n1(c, WIRE_READ);
    shown_ask(c, 4, key, "APPEND $k a\nGET $k", "2 0a");
    cluster_elapse_ms(c, 20);
    shown_ask(c, 2, key, "SETNX $k x", "0");
    cluster_expect_true(c, cluster_release(c) == 0, "nobody has been read");
    cluster_stop(&c);
}

/* n4 has lost sight of n1, so its requests go to n2, and those of n5 to n1. Both homes begin a turn
 * within a few ms, on equal copies. Neither waits for the other until its time is over. */
static void race(struct cluster *c, const char *key, const char *command, unsigned offset_ms,
                 struct op *ops[2]) {
    uint64_t began_ms = shown_wall_ms(c);
    ops[0] = shown_send(c, 4 + offset_ms % 2, key, "%s", command);
    cluster_elapse_ms(c, offset_ms / 2);
    ops[1] = shown_send(c, 5 - offset_ms % 2, key, "%s", command);
    cluster_elapse_ms(c, 10);
    cluster_release(c);
    cluster_expect_outcome(c, ops[0], RD_OK);
    cluster_expect_outcome(c, ops[1], RD_OK);
    cluster_expect_true(c, shown_wall_ms(c) - began_ms < 100, "both are answered soon");
    cluster_elapse_ms(c, 20);
}

void scenario_removal_without_a_dot(struct cluster *c) {
    char key[32], got[32] = "";
    c = begin_with(key, "RPUSH $k a b c d e f g h i j k l m n o p", false);
    cluster_cut(c, 4, 1);
    cluster_elapse_ms(c, 10);
    for (unsigned i = 0; i < 8; i++) {
        struct op *ops[2];
        race(c, key, "LPOP $k", i, ops);
        for (unsigned k = 0; k < 2; k++) {
            char popped = (char)shown_word(c, ops[k]).data[0];
            cluster_expect_true(c, strchr(got, popped) == NULL, "each is popped once");
            got[2 * i + k] = popped;
        }
    }
    shown_expect_in_the_end(c, key, "");
    cluster_stop(&c);
}

void scenario_counts_its_own_attempt(struct cluster *c) {
    char key[32];
    c = begin_with(key, "APPEND $k 0", false);
    cluster_cut(c, 4, 1);
    cluster_elapse_ms(c, 10);
    for (unsigned i = 0; i < 8; i++) {
        struct op *ops[2];
        cluster_keep(c, 1, 2, WIRE_READ_ANSWER, i < 4); /* n1 reads while n2 waits for this */
        race(c, key, "APPEND $k +", i % 4, ops);
        const int64_t lengths =
            reply_number(shown_word(c, ops[0])) + reply_number(shown_word(c, ops[1]));
        cluster_expect_true(c, lengths == 4 * i + 5, "one goes on from the other");
    }
    struct node_stats stats;
    world_stats(cluster_world(c), &stats);
    cluster_expect_true(c, stats.second_rounds == 0, "nothing was computed twice");
    end(c, key, "0++++++++++++++++");
}

/* n1 has missed a deletion. By its own copy a SETNX has nothing to do. */
void scenario_nothing_to_do_unasked(struct cluster *c) {
    char key[32];
    c = begin(key, "APPEND $k 0");
    cluster_lose(c, 2, 1, WIRE_WRITE, 1);
    cluster_dynset(c, 2, key, NULL, cluster_get(c, 2, key));
    cluster_elapse_ms(c, 20);
    cluster_expect_reply(c, shown_send(c, 1, key, "SETNX $k x"), "1");
    end(c, key, "x");
}

/* A SET has reached only n3, whose answer comes behind that of n2. */
void scenario_knows_no_more_is_not_equal(struct cluster *c) {
    char key[32];
    c = begin(key, "APPEND $k 0");
    cluster_lose(c, 3, 1, WIRE_WRITE, 1);
    cluster_lose(c, 3, 2, WIRE_WRITE, 1);
    struct op *set = cluster_set_later(c, 3, key, "x");
    cluster_elapse_ms(c, 20);
    cluster_keep(c, 3, 1, WIRE_OWNERS, 1);
    struct op *append = shown_send(c, 1, key, "APPEND $k a\nGET $k");
    cluster_elapse_ms(c, 20);
    cluster_expect_true(c, cluster_release(c) == 1, "n3 was asked to confirm");
    cluster_expect_reply(c, append, "2 xa");
    cluster_await(c, set);
    end(c, key, "xa");
}

/* A SET is in the memory of n1 alone when the last confirmation comes, and n1 loses power before it
 * is on disk. A SETNX must not have said that the key is there. */
void scenario_same_but_not_on_disk(struct cluster *c) {
    char key[32];
    c = begin(key, "GETDEL $k");
    cluster_keep(c, 3, 1, WIRE_OWNERS, 1);
    struct op *setnx = shown_send(c, 1, key, "SETNX $k y");
    cluster_elapse_ms(c, 20);
    world_disk_conf(cluster_world(c))->commit_min_us = 100000;
    cluster_lose(c, 1, 2, WIRE_WRITE, 1);
    cluster_lose(c, 1, 3, WIRE_WRITE, 1);
    cluster_set_later(c, 1, key, "x");
    cluster_expect_true(c, cluster_release(c) == 1, "n3 was asked to confirm");
    cluster_elapse_ms(c, 20);
    cluster_crash_losing_unsynced(c, 1);
    cluster_expect_true(c, cluster_await(c, setnx)->err != RD_OK, "it has not been answered");
    cluster_stop(&c);
}

/* n1 hears nothing after it has asked. There is no attempt that a repair or a hint could spread. */
void scenario_attempt_leaks_by_repair(struct cluster *c) {
    char key[32];
    c = begin(key, "APPEND $k 0");
    for (unsigned node = 2; node <= 5; node++) {
        cluster_silence(c, node, 1);
    }
    cluster_expect_outcome(c, cluster_append_later(c, 1, key, "a"), RD_ENOQUORUM);
    cluster_heal_all(c);
    cluster_await_up(c, 1);
    cluster_repair(c);
    end(c, key, "0");
}
