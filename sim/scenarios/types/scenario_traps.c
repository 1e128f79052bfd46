/* Scenarios: the ways in which slices, marks and the folding of increments can lose data. Each is
 * named after the fault that it would show; tests/unit/replication/collection/check_ormap_traps has
 * the same without a cluster. */
#include <string.h>

#include "sim/scenarios/scenario_trees.h"
#include "sim/scenarios/stage.h"
#include "sim/world/parts/mem.h"
#include "sim/world/reply.h"

#define FILL "HSET $k " TREE_PAIRS("0")
#define CHANGE_ALL "HSET $k " TREE_PAIRS("1")
#define LIFE_MS 120000

/* The value of each of TREE_FIELDS, as one character; '-': it is not there. */
struct values {
    char of[sizeof TREE_FIELDS];
};

static struct values values_at(struct tree_stage *s, unsigned node) {
    struct values values = {"------------"};
    struct buf text = {0};
    shown_stored(s->c, node, s->key, &text);
    for (size_t at = 0; at < buf_len(&text); at += strlen("a=0 "))
        values.of[buf_data(&text)[at] - 'a'] = (char)buf_data(&text)[at + 2];
    buf_free(&text);
    return values;
}

static void end_with(struct tree_stage *s, const struct values *values) {
    struct buf text = {0};
    for (size_t i = 0; values->of[i] != 0; i++)
        if (values->of[i] != '-')
            mem_printf(&text, "%s%c=%c", buf_len(&text) > 0 ? " " : "", TREE_FIELDS[i],
                       values->of[i]);
    mem_append(&text, "", 1);
    tree_end(s, (const char *)buf_data(&text));
    buf_free(&text);
}

/* n1 has changed all fields from 0 to 1, and n2 has only some of that. All are cut off. */
static struct tree_stage begin_half_repaired(struct values *at_n2) {
    struct tree_stage s = tree_begin(FILL);
    tree_isolate_all(&s);
    tree_run(&s, 1, CHANGE_ALL);
    tree_meet_briefly(&s, 1, 2);
    *at_n2 = values_at(&s, 2);
    cluster_expect_true(s.c, strchr(at_n2->of, '0') != NULL && strchr(at_n2->of, '1') != NULL,
                        "n2 has a part");
    return s;
}

/* ---- gaps ------------------------------------------------------------------------------------ */

/* n3 misses a write, gets the next one, and cannot ask for the first. Then it repairs n2. */
void scenario_delta_over_a_gap(struct cluster *none) {
    (void)none;
    struct tree_stage s = tree_begin(FILL);
    struct cluster *c = s.c;
    tree_isolate(&s, 3);
    tree_run(&s, 1, "HSET $k x 1");
    cluster_elapse_ms(c, 3000);
    cluster_lose(c, 3, 1, WIRE_PULL, UINT32_MAX);
    cluster_lose(c, 3, 2, WIRE_PULL, UINT32_MAX);
    cluster_heal_all(c);
    cluster_await_up(c, 3);
    tree_run(&s, 1, "HSET $k y 1");
    tree_isolate_all(&s);
    (void)cluster_release(c);
    tree_meet(&s, 3, 2);
    tree_end(&s, TREE_SHOWN("0") " x=1 y=1");
}

/* The hint for n3 lacks the second of three writes, and is delivered while nobody has that. */
void scenario_hint_over_a_gap(struct cluster *none) {
    (void)none;
    struct world_conf conf = tree_conf(4);
    conf.node.hinted_handoff = true;
    struct tree_stage s = tree_begin_with(&conf, FILL);
    struct cluster *c = s.c;
    tree_isolate(&s, 3);
    tree_run(&s, 1, "HSET $k x 1");
    tree_isolate(&s, 4);
    tree_run(&s, 1, "HSET $k y 1");
    cluster_heal(c, 1, 4);
    cluster_elapse_ms(c, 6000);
    tree_run(&s, 1, "HSET $k z 1");
    tree_isolate(&s, 4);
    cluster_heal(c, 3, 4);
    cluster_elapse_ms(c, 10000);
    tree_meet(&s, 3, 2);
    tree_end(&s, TREE_SHOWN("0") " x=1 y=1 z=1");
}

void scenario_repair_raises_the_whole_clock(struct cluster *none) {
    (void)none;
    struct values values;
    struct tree_stage s = begin_half_repaired(&values);
    tree_meet(&s, 2, 3);
    tree_end(&s, TREE_SHOWN("1"));
}

/* n1 replaces all fields, and then makes the key persistent. At n2 that must not prolong the old
 * values that the repair has not come to. */
void scenario_expire_overtakes_a_removal(struct cluster *none) {
    (void)none;
    struct tree_stage s = tree_begin(FILL);
    struct cluster *c = s.c;
    shown_expire_in(c, 1, s.key, LIFE_MS);
    cluster_elapse_ms(c, 100);
    tree_isolate_all(&s);
    tree_run(&s, 1, CHANGE_ALL);
    shown_expire_in(c, 1, s.key, 0);
    tree_meet_briefly(&s, 1, 2);
    cluster_elapse_ms(c, LIFE_MS);
    const struct values values = values_at(&s, 2);
    cluster_expect_true(c, strchr(values.of, '0') == NULL, "the old values have expired");
    tree_end(&s, TREE_SHOWN("1"));
}

static void end_reaped(struct tree_stage *s) {
    cluster_elapse_ms(s->c, LIFE_MS);
    for (unsigned node = 1; node <= 3; node++)
        shown_expect_stored(s->c, node, s->key, "");
    tree_run(s, 1, "DEL {$k}other");
    tree_run(s, 1, "DEL other");
    for (unsigned ms = 0; shown_traces_left(s->c) > 0; ms += 5000) {
        cluster_expect_true(s->c, ms < 5 * LIFE_MS, "no row is left");
        cluster_elapse_ms(s->c, 5000);
    }
    tree_end(s, "");
}

/* The EXPIRE comes to n2 with a repair in pieces, or n2 makes it between two pieces. Then it has
 * not seen the values that come later, which are removed. Nobody asks for the key again. */
void scenario_expire_in_pieces(struct cluster *none) {
    (void)none;
    struct world_conf conf = tree_conf(3);
    conf.node.tombstone_grace_ms = 0;
    for (unsigned node = 1; node <= 2; node++) {
        struct tree_stage s = tree_begin_with(&conf, FILL);
        tree_isolate_all(&s);
        tree_run(&s, 1, CHANGE_ALL);
        if (node == 1)
            shown_expire_in(s.c, 1, s.key, LIFE_MS);
        tree_meet_briefly(&s, 1, 2);
        const struct values values = values_at(&s, 2);
        if (node == 2)
            shown_expire_in(s.c, 2, s.key, LIFE_MS);
        for (size_t i = 0; node == 2 && values.of[i] != 0; i++)
            if (values.of[i] == '0')
                shown_run(s.c, 1, s.key, "HDEL $k %c", TREE_FIELDS[i]);
        tree_heal(&s);
        end_reaped(&s);
    }
}

/* ---- marks ----------------------------------------------------------------------------------- */

/* The removal reaches n3 by way of n2, which never had that field. */
void scenario_removal_leaves_no_mark(struct cluster *none) {
    (void)none;
    struct tree_stage s = tree_begin(FILL);
    struct cluster *c = s.c;
    tree_isolate(&s, 2);
    tree_run(&s, 1, "HSET $k x 1");
    tree_isolate_all(&s);
    tree_run(&s, 1, "HDEL $k x");
    tree_meet(&s, 1, 2);
    tree_meet(&s, 2, 3);
    shown_expect_stored(c, 3, s.key, TREE_SHOWN("0"));
    tree_end(&s, TREE_SHOWN("0"));
}

/* n1 removes a field. Then leaves around it are merged, by removals that n3 knows of. */
void scenario_merged_leaf_forgets_a_mark(struct cluster *none) {
    (void)none;
    struct tree_stage s = tree_begin(FILL);
    struct cluster *c = s.c;
    tree_isolate_all(&s);
    tree_run(&s, 1, "HDEL $k f");
    tree_run(&s, 2, "HDEL $k b c d e g h i j");
    tree_meet(&s, 2, 3);
    tree_meet(&s, 1, 2);
    tree_meet(&s, 1, 3);
    shown_expect_stored(c, 3, s.key, "a=0 k=0 l=0");
    tree_end(&s, "a=0 k=0 l=0");
}

/* n2 removes all but one field that it has the change of, and one that it has not. */
void scenario_leaves_merge_across_vectors(struct cluster *none) {
    (void)none;
    struct values values;
    struct tree_stage s = begin_half_repaired(&values);
    const char *with = strchr(values.of, '1'), *without = strchr(values.of, '0');
    struct cluster *c = s.c;
    for (char *at = values.of; *at != 0; at++) {
        const bool stays = at == with || at == without;
        if (!stays)
            shown_run(c, 2, s.key, "HDEL $k %c", TREE_FIELDS[at - values.of]);
        *at = stays || *at == '0' ? '1' : '-';
    }
    end_with(&s, &values);
}

/* ---- DEL ------------------------------------------------------------------------------------- */

/* Those of n1's values go that n2 has shown, and no others. */
static void delete_half_repaired(const char *command) {
    struct values values;
    struct tree_stage s = begin_half_repaired(&values);
    tree_run(&s, 2, command);
    for (char *at = values.of; *at != 0; at++)
        *at = *at == '0' ? '1' : '-';
    end_with(&s, &values);
}

void scenario_del_takes_the_highest_vector(struct cluster *none) {
    (void)none;
    delete_half_repaired("DEL $k\n");
}

void scenario_del_takes_the_lowest_vector(struct cluster *none) {
    (void)none;
    delete_half_repaired("HLEN $k\nDEL $k");
}

/* DEL leaves the values that n2 has not had. SET replaces all of a write that n2 has heard of,
 * which has thus come first. Neither takes a later one. */
void scenario_plain_write_over_a_gap(struct cluster *none) {
    (void)none;
    static const char *const commands[] = {"DEL $k", "SET $k v"};
    for (size_t i = 0; i < sizeof commands / sizeof *commands; i++) {
        struct values values;
        struct tree_stage s = begin_half_repaired(&values);
        tree_run(&s, 2, commands[i]);
        cluster_elapse_ms(s.c, 10000); /* a SET hides what is computed just after it */
        tree_run(&s, 1, "HSET $k a 2");
        for (char *at = values.of; *at != 0; at++)
            *at = *at == '0' && i == 0 ? '1' : '-';
        values.of[0] = '2';
        end_with(&s, &values);
    }
}

void scenario_subtree_dropped_unseen(struct cluster *none) {
    (void)none;
    static const char *const commands[] = {"DEL $k", "DEL $k\n", "SET $k v"};
    for (size_t i = 0; i < sizeof commands / sizeof *commands; i++) {
        struct tree_stage s = tree_begin(FILL);
        tree_isolate(&s, 3);
        tree_run(&s, 3, commands[i]);
        cluster_elapse_ms(s.c, 10000); /* a SET hides what is computed just after it */
        tree_run(&s, 1, "HSET $k f 1 x 1");
        tree_end(&s, "f=1 x=1");
    }
}

/* Through a home replica, and through a node that has no copy. */
void scenario_context_takes_later_additions(struct cluster *none) {
    (void)none;
    struct world_conf conf = tree_conf(4);
    conf.node.r = conf.node.w = 2;
    for (unsigned node = 1; node <= 4; node += 3) {
        struct tree_stage s = tree_begin_with(&conf, "SADD $k " TREE_PAIRS("m"));
        struct cluster *c = s.c;
        const struct op *seen = cluster_get(c, node, s.key);
        for (unsigned i = 0; i < 100; i++)
            shown_run(c, 1 + i % 4, s.key, "SADD $k later%u", i);
        cluster_dynset(c, node, s.key, NULL, seen);
        shown_ask(c, 2, s.key, "SCARD $k", "100");
        shown_ask(c, 3, s.key, "SMISMEMBER $k a later0 later99", "0 1 1");
        tree_end(&s, NULL);
    }
}

/* ---- increments ------------------------------------------------------------------------------ */

static struct tree_stage begin_with_five(void) {
    return tree_begin("HINCRBY $k n 5");
}

static void increment_thrice(struct tree_stage *s) {
    for (unsigned i = 0; i < 3; i++)
        tree_run(s, 1, "HINCRBY $k n 10");
}

void scenario_fold_before_all_have_it(struct cluster *none) {
    (void)none;
    struct tree_stage s = begin_with_five();
    tree_isolate(&s, 3);
    increment_thrice(&s);
    tree_run(&s, 3, "HDEL $k n");
    tree_end(&s, "n=30");
}

/* The 5 and the 10 are one part of the string. */
void scenario_floors_forgotten(struct cluster *none) {
    (void)none;
    struct tree_stage s = tree_begin("INCRBY $k 5");
    tree_isolate(&s, 3);
    tree_run(&s, 1, "INCRBY $k 10");
    tree_run(&s, 3, "DEL $k");
    tree_heal(&s);
    cluster_expect_reply(s.c, shown_send(s.c, 2, s.key, "INCRBY $k 0"), "10");
    cluster_stop(&s.c);
}

/* C has all of the hash, and lacks only a write of another key, when A increments again. */
void scenario_fold_of_the_newest(struct cluster *model) {
    const struct world_conf conf = stage_conf(model, true);
    struct stage s = stage_begin(&conf);
    struct cluster *c = s.cluster;
    stage_ask(&s, s.a, "HINCRBY {k}h n 5", "5");
    cluster_elapse_ms(c, 100);
    cluster_silence(c, s.a, s.c);
    stage_ask(&s, s.a, "INCR {k}x", "1");
    stage_ask(&s, s.a, "HINCRBY {k}h n 10", "15");
    cluster_isolate(c, s.c);
    cluster_elapse_ms(c, 3000);
    struct op *removal = stage_send(&s, s.c, "HDEL {k}h n");
    removal->r = removal->w = 1;
    cluster_expect_reply(c, removal, "1");
    cluster_heal_all(c);
    cluster_elapse_ms(c, 30000);
    stage_ask(&s, s.a, "HGET {k}h n", "10");
    stage_end(&s, "1 0", NULL);
}

/* n3 is back and takes the increments, but nothing brings its removal to n1. */
void scenario_fold_misses_a_removal(struct cluster *none) {
    (void)none;
    struct tree_stage s = begin_with_five();
    struct cluster *c = s.c;
    tree_isolate(&s, 3);
    tree_run(&s, 3, "HDEL $k n");
    cluster_lose(c, 3, 1, WIRE_READ_ANSWER, UINT32_MAX);
    cluster_lose(c, 3, 1, WIRE_WRITE, UINT32_MAX);
    cluster_heal_all(c);
    cluster_await_up(c, 3);
    increment_thrice(&s);
    (void)cluster_release(c);
    tree_end(&s, "n=30");
}

/* An EXPIRE has seen the 5, and not the 1. All replicas know that. */
static struct tree_stage begin_beside_an_expire(void) {
    struct tree_stage s = begin_with_five();
    tree_isolate(&s, 3);
    shown_expire_in(s.c, 3, s.key, LIFE_MS);
    tree_run(&s, 1, "HINCRBY $k n 1");
    tree_heal(&s);
    return s;
}

void scenario_fold_across_an_expire(struct cluster *none) {
    (void)none;
    struct tree_stage s = begin_beside_an_expire();
    struct cluster *c = s.c;
    increment_thrice(&s); /* they inherit that time */
    cluster_elapse_ms(c, LIFE_MS);
    tree_end(&s, "");
}

/* At n1 both go by a PERSIST. n3 lacks that, and frees the 5 and the 1. */
void scenario_fold_by_the_own_expire(struct cluster *none) {
    (void)none;
    struct tree_stage s = begin_beside_an_expire();
    struct cluster *c = s.c;
    tree_run(&s, 1, "HSET $k m 0");
    tree_isolate(&s, 3);
    shown_expire_in(c, 1, s.key, 0);
    increment_thrice(&s);
    cluster_elapse_ms(c, LIFE_MS);
    tree_run(&s, 3, "HSET $k m 1");
    tree_end(&s, "m=1 n=36");
}

/* The key is gone before two increments or after them, but never between them. */
static void increment_twice(struct tree_stage *s, const char *commands) {
    const struct op *op = cluster_await(s->c, shown_send(s->c, 1, s->key, "%s", commands));
    cluster_expect_true(
        s->c, op->err == RD_OK && (reply_is(op->result, "11 12") || reply_is(op->result, "1 2")),
        "the second increment finds the first");
}

/* One of these TTLs ends in the very millisecond of the next transaction. */
void scenario_write_in_the_last_millisecond(struct cluster *none) {
    (void)none;
    struct tree_stage s = tree_begin(NULL);
    for (unsigned ttl_ms = 1; ttl_ms < 12; ttl_ms++) {
        shown_run(s.c, 1, s.key, "SET $k 10\nPEXPIRE $k %u", ttl_ms);
        increment_twice(&s, "INCR $k\nINCR $k");
        shown_run(s.c, 1, s.key, "DEL $k\nHSET $k a 10\nPEXPIRE $k %u", ttl_ms);
        increment_twice(&s, "HINCRBY $k a 1\nHINCRBY $k a 1");
    }
    tree_run(&s, 1, "DEL $k\nHSET $k a 0");
    tree_end(&s, "a=0");
}

/* The PERSIST is n2's, and has not come to n3 when n1 adds to the counter as the owner. */
void scenario_fold_by_a_foreign_expire(struct cluster *none) {
    (void)none;
    struct tree_stage s = begin_beside_an_expire();
    struct cluster *c = s.c;
    tree_run(&s, 1, "HSET $k m 0");
    tree_isolate_all(&s);
    shown_expire_in(c, 2, s.key, 0);
    tree_meet(&s, 2, 1);
    cluster_lose_writes(c, 1, 3);
    cluster_lose_writes(c, 2, 3);
    cluster_heal_all(c);
    cluster_await_up(c, 3);
    increment_thrice(&s);
    tree_isolate(&s, 3);
    (void)cluster_release(c);
    cluster_elapse_ms(c, LIFE_MS);
    tree_run(&s, 3, "HSET $k m 1"); /* it frees the 5 and the 1 */
    tree_end(&s, "m=1 n=36");
}

/* n3 keeps apart what n1 has folded since. */
void scenario_narrow_increment_wins(struct cluster *none) {
    (void)none;
    struct tree_stage s = begin_with_five();
    tree_run(&s, 1, "HINCRBY $k n 1");
    tree_isolate(&s, 3);
    increment_thrice(&s);
    tree_run(&s, 3, "HINCRBY $k n 100");
    tree_end(&s, "n=136");
}

/* One side deletes a counter, and the other adds 1. */
void scenario_deleted_count_returns(struct cluster *none) {
    (void)none;
    struct tree_stage s = tree_begin(FILL);
    for (unsigned i = 0; i < 100; i++)
        shown_run(s.c, 1, s.key, "HINCRBY $k n 10");
    cluster_elapse_ms(s.c, 100);
    tree_isolate(&s, 3);
    tree_run(&s, 3, "DEL $k");
    tree_run(&s, 1, "HINCRBY $k n 1");
    tree_end(&s, "n=1");
}

/* ---- rows ------------------------------------------------------------------------------------ */

/* n1 loses a write that the others have, and writes again before it hears of that. */
void scenario_actor_outlives_a_power_failure(struct cluster *none) {
    (void)none;
    struct world_conf conf = tree_conf(3);
    conf.disk.sync_us = 2000000;
    struct tree_stage s = tree_begin_with(&conf, FILL);
    struct cluster *c = s.c;
    cluster_elapse_ms(c, 3000);
    tree_run(&s, 1, "HSET $k x 1");
    cluster_crash_losing_unsynced(c, 1);
    shown_expect_stored(c, 1, s.key, TREE_SHOWN("0"));
    tree_isolate(&s, 1);
    cluster_restart(c, 1);
    cluster_elapse_ms(c, 10000);
    tree_run(&s, 1, "HSET $k y 1");
    tree_end(&s, TREE_SHOWN("0") " x=1 y=1");
}

/* The key begins anew while its old nodes wait to be erased, also across a restart. */
void scenario_row_number_used_again(struct cluster *none) {
    (void)none;
    struct tree_stage s = tree_begin(FILL);
    struct cluster *c = s.c;
    for (unsigned life = 0; life < 4; life++) {
        shown_run(c, 1, s.key, "DEL $k\n");
        if (life % 2 == 1) {
            cluster_crash(c, 1);
            cluster_restart(c, 1);
            cluster_await_up(c, 1);
        }
        shown_run(c, 1, s.key, CHANGE_ALL);
    }
    tree_end(&s, TREE_SHOWN("1"));
}
