/* Scenarios: collections that are changed in several places at once.
 * Each is named after what goes wrong with a simpler rule. */
#include <stdio.h>
#include <string.h>

#include "exec/types/value.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_shown.h"
#include "sim/world/parts/mem.h"

static void expect_shown(struct cluster *c, unsigned node, const char *key, const char *text) {
    shown_expect_by(c, node, key, 3, text);
}

/* Both sides of a partition add, change and remove: all additions are there, and of one element
 * written twice the newer one. */
void scenario_both_sides_add(struct cluster *c) {
    char key[32];
    shown_begin(c, key);
    shown_run(c, 1, key, "HSET $k a 1 b 1 c 1");
    shown_ask(c, 2, key, "HGET $k a\nHSET $k a 2", "1 0");
    shown_part(c);
    shown_run(c, 1, key, "HSET $k x left b left\nHDEL $k c");
    cluster_elapse_ms(c, 100);
    shown_run(c, 2, key, "HSET $k y right b right");
    shown_run(c, 4, key, "HSET $k z left");
    shown_run(c, 5, key, "HSET $k w right\nHDEL $k a");
    shown_expect_in_the_end(c, key, "b=right w=right x=left y=right z=left");
}

/* n1 wrote b, then a. n3 has neither, and writes a: that it replaces the other a must not take b
 * with it. */
void scenario_cover_without_merge(struct cluster *c) {
    char key[32];
    shown_begin(c, key);
    cluster_crash(c, 3);
    cluster_elapse_ms(c, 10);
    shown_run(c, 1, key, "HSET $k b 1");
    shown_run(c, 1, key, "HSET $k a 1");
    cluster_restart(c, 3);
    cluster_await_up(c, 3);
    cluster_isolate(c, 1);
    cluster_elapse_ms(c, 10);
    shown_run(c, 3, key, "HSET $k a 2");
    shown_expect_in_the_end(c, key, "a=2 b=1");
}

/* A read-modify-write of one element is under way when another of the same node changes it. */
void scenario_second_round_deletes_own_later_write(struct cluster *c) {
    char key[32];
    shown_begin(c, key);
    for (unsigned delay = 0; delay < 6; delay++) {
        struct op *first = shown_send(c, 1, key, "HSET $k x first y 1");
        cluster_elapse_ms(c, delay);
        struct op *second = shown_send(c, 2, key, "HSET $k x second");
        cluster_expect_outcome(c, first, RD_OK);
        cluster_expect_outcome(c, second, RD_OK);
        expect_shown(c, 3, key, "x=second y=1");
        shown_run(c, 3, key, "HDEL $k x y");
        expect_shown(c, 1, key, "");
    }
}

/* HSET, then SET from a node that has not heard of it and whose clock is behind, then HSET again:
 * nothing from before the SET is left, and types are errors. */
void scenario_set_replaces_a_collection(struct cluster *c) {
    char key[32];
    shown_begin(c, key);
    cluster_skew_ms(c, 1, 2000);
    shown_run(c, 1, key, "HSET $k a 1");
    cluster_set(c, 3, key, "v");
    shown_ask(c, 2, key, "HSET $k c 1", "-" VALUE_WRONG_TYPE);
    shown_expect_in_the_end(c, key, "v");
    cluster_del(c, 2, key);
    shown_run(c, 3, key, "SADD $k m");
    shown_ask(c, 2, key, "HSET $k c 1", "-" VALUE_WRONG_TYPE);
    shown_expect_in_the_end(c, key, "m");
}

/* SET on one side, a newer HSET on the other: a hash is shown. When its field has gone the string
 * must not come back. */
void scenario_string_behind_the_hash(struct cluster *c) {
    char key[32];
    shown_begin(c, key);
    shown_part(c);
    cluster_set(c, 1, key, "v");
    cluster_elapse_ms(c, 9000);
    shown_run(c, 2, key, "HSET $k x 1");
    shown_expect_in_the_end(c, key, "x=1");
    shown_ask(c, 1, key, "HGETDEL $k FIELDS 1 x", "1");
    shown_expect_in_the_end(c, key, "");
}

/* EXPIRE, then PERSIST. n3 has missed that, thinks that all has expired, and is the next to write.
 */
void scenario_stale_copy_thinks_expired(struct cluster *c) {
    char key[32];
    shown_begin(c, key);
    shown_run(c, 1, key, "HSET $k x 1 y 1");
    shown_expire_in(c, 1, key, 2000);
    cluster_elapse_ms(c, 20);
    cluster_crash(c, 3);
    shown_expire_in(c, 2, key, 0);
    cluster_elapse_ms(c, 3000);
    cluster_restart(c, 3);
    cluster_await_up(c, 3);
    shown_run(c, 3, key, "HSET $k z 1");
    shown_expect_in_the_end(c, key, "x=1 y=1 z=1");
}

/* What is added after an EXPIRE goes with the key; what is added when that has gone begins a new
 * life, whoever hears of the EXPIRE late. */
void scenario_late_expire_kills_the_new_life(struct cluster *c) {
    char key[32];
    shown_begin(c, key);
    shown_run(c, 1, key, "HSET $k x 1");
    cluster_elapse_ms(c, 20);
    shown_part(c);
    shown_expire_in(c, 1, key, 2000);
    shown_run(c, 4, key, "HSET $k y 1");
    shown_run(c, 2, key, "HSET $k z 1"); /* has not heard of it */
    shown_expect_by(c, 1, key, 2, "x=1 y=1");
    cluster_elapse_ms(c, 3000);
    shown_run(c, 1, key, "HSET $k new 1");
    shown_expect_in_the_end(c, key, "new=1");
}

/* One side gives the key a later expiry, or none. The other writes, and knows only the old one. */
static void write_beside_a_prolongation(struct cluster *c, const char *key, uint64_t ms) {
    shown_run(c, 1, key, "HSET $k a 1 b 1 c 1");
    shown_expire_in(c, 1, key, 30000);
    cluster_elapse_ms(c, 20);
    shown_part(c);
    shown_expire_in(c, 2, key, ms);
    shown_run(c, 1, key, "HSET $k b 2\nHINCRBY $k c 1\nHSET $k x 1");
}

/* Those writes last as long as the key, in one leaf and in several. They return if they have
 * expired on their side before the partition is over. */
void scenario_additions_keep_the_old_expiry(struct cluster *c) {
    struct world_conf conf;
    char key[32];
    cluster_conf(&conf, 5);
    for (unsigned variant = 0; variant < 5; variant++) {
        const bool persists = variant % 2 == 0, heals_late = variant == 4;
        conf.node.tree_node_entries = variant / 2 == 1 ? 2 : 0;
        c = cluster_make(&conf);
        cluster_form(c);
        shown_begin(c, key);
        write_beside_a_prolongation(c, key, persists ? 0 : 90000);
        cluster_elapse_ms(c, heals_late ? 31000 : 0);
        cluster_heal_all(c);
        cluster_elapse_ms(c, 40000);
        shown_ask(c, 3, key, "HVALS $k", "1 2 2 1");
        cluster_elapse_ms(c, 60000);
        shown_ask(c, 3, key, "HLEN $k", persists ? "4" : "0");
        cluster_stop(&c);
    }
}

/* n1 meets such writes while n3, cut off, makes the key persistent. To write the expiry again
 * without asking n3 would overrule that. */
void scenario_renewal_overrules_a_persist(struct cluster *c) {
    char key[32];
    shown_begin(c, key);
    write_beside_a_prolongation(c, key, 90000);
    cluster_elapse_ms(c, 100);
    cluster_cut(c, 3, 2);
    shown_expire_in(c, 3, key, 0);
    cluster_heal_all(c);
    cluster_isolate(c, 3);
    cluster_isolate(c, 5);
    cluster_elapse_ms(c, 3000);
    shown_expect_by(c, 1, key, 2, "a=1 b=2 c=2 x=1");
    cluster_elapse_ms(c, 3000);
    cluster_heal_all(c);
    cluster_elapse_ms(c, 100000);
    shown_expect_in_the_end(c, key, "a=1 b=2 c=2 x=1");
}

/* Both sides push to both ends: all is there, in the same order everywhere. */
void scenario_twins(struct cluster *c) {
    char key[32];
    shown_begin(c, key);
    shown_run(c, 1, key, "RPUSH $k m");
    cluster_elapse_ms(c, 20);
    shown_part(c);
    shown_run(c, 1, key, "RPUSH $k a b\nLPUSH $k c");
    shown_run(c, 2, key, "RPUSH $k A B\nLPUSH $k C");
    cluster_heal_all(c);
    cluster_await_up(c, 1);
    cluster_elapse_ms(c, 3000);
    cluster_repair(c);
    struct buf shown = {0};
    shown_stored(c, 2, key, &shown);
    mem_append(&shown, "", 1);
    shown_expect_in_the_end(c, key, (const char *)buf_data(&shown));
    cluster_expect_true(c, buf_len(&shown) == 14, "all seven are there");
    buf_free(&shown);
}

/* n1 and n2 each take themselves for the one that runs the key's requests, and pop: no element is
 * handed out twice. */
void scenario_two_pops_leave_no_trace(struct cluster *c) {
    char key[32], got[64] = "";
    struct op *ops[12];
    shown_begin(c, key);
    shown_run(c, 1, key, "RPUSH $k a b c d e f g h");
    cluster_cut(c, 4, 1);
    cluster_elapse_ms(c, 10);
    for (unsigned i = 0; i < 12; i++) {
        ops[i] = shown_send(c, 4 + i % 2, key, "LPOP $k");
        cluster_elapse_ms(c, i % 3);
    }
    for (unsigned i = 0; i < 12; i++) {
        const struct resp_slice popped = shown_word(c, ops[i]);
        if (popped.data != NULL) {
            cluster_expect_true(c, strchr(got, popped.data[0]) == NULL, "each is popped once");
            got[strlen(got)] = (char)popped.data[0];
        }
    }
    cluster_expect_true(c, strlen(got) == 8, "all are popped");
    shown_expect_in_the_end(c, key, "");
}

/* n3 has missed a change. What the next one changes is not enough for it: it gets all there is, and
 * no hint has to bring it. */
void scenario_delta_meets_an_older_copy(struct cluster *c) {
    char key[32], big[1400], text[1500];
    shown_begin(c, key);
    memset(big, 'v', sizeof big);
    shown_run(c, 1, key, "HSET $k big %.*s", (int)sizeof big, big);
    cluster_lose(c, 1, 3, WIRE_WRITE, 1);
    shown_run(c, 1, key, "HSET $k missed 1");
    shown_run(c, 1, key, "HSET $k last 1");
    cluster_elapse_ms(c, 20);
    snprintf(text, sizeof text, "big=%.*s last=1 missed=1", (int)sizeof big, big);
    shown_expect_stored(c, 3, key, text);
}

/* Through n1, from all replicas. `*bytes`: what has gone over the network for it. */
static bool scan_shows_a_key(struct cluster *c, uint64_t *bytes) {
    struct network_stats before, after;
    const struct op order = {.kind = CLIENT_SCAN, .count = 100, .r = 3};
    network_stats(world_network(cluster_world(c)), &before);
    const struct op *page = cluster_await(c, cluster_ask(c, &order));
    network_stats(world_network(cluster_world(c)), &after);
    cluster_expect_true(c, page->err == RD_OK && page->next_cursor == 0, "one page has all keys");
    *bytes = after.bytes - before.bytes;
    return buf_len(&page->keys) > 0;
}

/* Replicas list only an outline of a collection. Here n1 has removed one field, and the others
 * another. */
void scenario_scan_meets_other_samples(struct cluster *c) {
    char key[32];
    struct world_conf conf;
    struct buf fields = {0};
    uint64_t bytes;
    cluster_conf(&conf, 3);
    conf.node.anti_entropy = conf.node.read_repair = conf.node.hinted_handoff = false;
    conf.node.w = conf.node.r = 1;
    c = cluster_make(&conf);
    cluster_form(c);
    shown_begin(c, key);
    for (unsigned i = 0; i < 500; i++)
        mem_printf(&fields, " a%u 1", i);
    shown_run(c, 1, key, "HSET $k%.*s b 1 c 1", (int)buf_len(&fields), buf_data(&fields));
    buf_free(&fields);
    cluster_elapse_ms(c, 20);
    cluster_expect_true(c, scan_shows_a_key(c, &bytes) && bytes < 3000, "little is listed");
    cluster_isolate(c, 1);
    cluster_elapse_ms(c, 8000);
    shown_run(c, 1, key, "HDEL $k c");
    shown_run(c, 2, key, "HDEL $k b");
    cluster_heal_all(c);
    cluster_await_up(c, 1);
    cluster_expect_true(c, scan_shows_a_key(c, &bytes), "the key is still shown");
    cluster_stop(&c);
}

/* x has expired and is still stored when the key gets a new element and a new expiry. */
void scenario_next_expire_revives(struct cluster *c) {
    char key[32];
    shown_begin(c, key);
    shown_run(c, 1, key, "HSET $k x 1");
    cluster_elapse_ms(c, 20);
    shown_part(c);
    shown_expire_in(c, 1, key, 2000);
    cluster_elapse_ms(c, 2100);
    shown_run(c, 2, key, "HSET $k y 1");
    shown_expect_in_the_end(c, key, "y=1");
    shown_expire_in(c, 1, key, 3600000);
    shown_expect_in_the_end(c, key, "y=1");
}

/* One side adds an element to a key that expires. The other begins the key anew, without an expiry,
 * and has never seen that element. */
void scenario_expired_returns_by_the_register(struct cluster *c) {
    char key[32];
    shown_begin(c, key);
    shown_run(c, 1, key, "HSET $k x 1");
    shown_expire_in(c, 1, key, 3000);
    cluster_elapse_ms(c, 20);
    shown_part(c);
    shown_run(c, 2, key, "HSET $k old 1");
    cluster_elapse_ms(c, 4000);
    shown_run(c, 1, key, "HSET $k new 1");
    shown_expect_in_the_end(c, key, "new=1");
}

/* n3 has missed an EXPIRE, and is the next to add an element. */
void scenario_addition_without_inheritance(struct cluster *c) {
    char key[32];
    shown_begin(c, key);
    shown_run(c, 1, key, "HSET $k x 1");
    cluster_elapse_ms(c, 20);
    cluster_isolate(c, 3);
    shown_expire_in(c, 1, key, 20000);
    cluster_crash(c, 1);
    cluster_crash(c, 4); /* with its hint */
    cluster_heal_all(c);
    cluster_await_up(c, 3);
    cluster_cut(c, 5, 2);
    shown_run(c, 5, key, "HSET $k y 1");
    cluster_restart(c, 1);
    cluster_restart(c, 4);
    cluster_elapse_ms(c, 20000);
    shown_expect_in_the_end(c, key, "");
}
