/* Scenarios: collections that are changed in several places at once (sim/bags.h has the orders).
 * Each is named after what goes wrong with a simpler rule. */
#include <stdio.h>
#include <string.h>

#include "sim/bags.h"
#include "sim/mem.h"
#include "sim/scenario.h"
#include "sim/scenario_shown.h"

static void expect_shown(struct cluster *c, unsigned node, const char *key, const char *text) {
    shown_expect_by(c, node, key, 3, text);
}

/* Both sides of a partition add, change and remove: all additions are there, and of one element
 * written twice the newer one. */
void scenario_both_sides_add(struct cluster *c) {
    char key[32];
    shown_begin(c, key);
    cluster_append(c, 1, key, "*1a=1 b=1 c=1");
    shown_expect_reply(c, cluster_append_later(c, 2, key, "*1a=2"), "1,");
    shown_part(c);
    cluster_append(c, 1, key, "*1x=left b=left -c");
    cluster_elapse_ms(c, 100);
    cluster_append(c, 2, key, "*1y=right b=right");
    cluster_append(c, 4, key, "*1z=left");
    cluster_append(c, 5, key, "*1w=right -a");
    shown_expect_in_the_end(c, key, "b=right w=right x=left y=right z=left");
}

/* n1 wrote b, then a. n3 has neither, and writes a: that it replaces the other a must not take b
 * with it. */
void scenario_cover_without_merge(struct cluster *c) {
    char key[32];
    shown_begin(c, key);
    cluster_crash(c, 3);
    cluster_elapse_ms(c, 10);
    cluster_append(c, 1, key, "*1b=1");
    cluster_append(c, 1, key, "*1a=1");
    cluster_restart(c, 3);
    cluster_await_up(c, 3);
    cluster_isolate(c, 1);
    cluster_elapse_ms(c, 10);
    cluster_append(c, 3, key, "*1a=2");
    shown_expect_in_the_end(c, key, "a=2 b=1");
}

/* A read-modify-write of one element is under way when another of the same node changes it. */
void scenario_second_round_deletes_own_later_write(struct cluster *c) {
    char key[32];
    shown_begin(c, key);
    for (unsigned delay = 0; delay < 6; delay++) {
        struct op *first = cluster_append_later(c, 1, key, "*1x=first y=1");
        cluster_elapse_ms(c, delay);
        struct op *second = cluster_append_later(c, 2, key, "*1x=second");
        cluster_expect_outcome(c, first, RD_OK);
        cluster_expect_outcome(c, second, RD_OK);
        expect_shown(c, 3, key, "x=second y=1");
        cluster_append(c, 3, key, "*1-x -y");
        expect_shown(c, 1, key, "");
    }
}

/* HSET, then SET from a node that has not heard of it and whose clock is behind, then HSET again:
 * nothing from before the SET is left, and types are errors. */
void scenario_set_replaces_a_collection(struct cluster *c) {
    char key[32];
    shown_begin(c, key);
    cluster_skew_ms(c, 1, 2000);
    cluster_append(c, 1, key, "*1a=1");
    cluster_set(c, 3, key, "v");
    shown_expect_reply(c, cluster_append_later(c, 2, key, "*1c=1"), "WRONGTYPE");
    shown_expect_in_the_end(c, key, "v");
    cluster_del(c, 2, key);
    cluster_append(c, 3, key, "*2m");
    shown_expect_reply(c, cluster_append_later(c, 2, key, "*1c=1"), "WRONGTYPE");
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
    cluster_append(c, 2, key, "*1x=1");
    shown_expect_in_the_end(c, key, "x=1");
    shown_expect_reply(c, cluster_append_later(c, 1, key, "*1-x"), "1,");
    shown_expect_in_the_end(c, key, "");
}

/* EXPIRE, then PERSIST. n3 has missed that, thinks that all has expired, and is the next to write.
 */
void scenario_stale_copy_thinks_expired(struct cluster *c) {
    char key[32];
    shown_begin(c, key);
    cluster_append(c, 1, key, "*1x=1 y=1");
    shown_expire_in(c, 1, key, KIND_HASH, 2000);
    cluster_elapse_ms(c, 20);
    cluster_crash(c, 3);
    shown_expire_in(c, 2, key, KIND_HASH, 0);
    cluster_elapse_ms(c, 3000);
    cluster_restart(c, 3);
    cluster_await_up(c, 3);
    cluster_append(c, 3, key, "*1z=1");
    shown_expect_in_the_end(c, key, "x=1 y=1 z=1");
}

/* What is added after an EXPIRE goes with the key; what is added when that has gone begins a new
 * life, whoever hears of the EXPIRE late. */
void scenario_late_expire_kills_the_new_life(struct cluster *c) {
    char key[32];
    shown_begin(c, key);
    cluster_append(c, 1, key, "*1x=1");
    cluster_elapse_ms(c, 20);
    shown_part(c);
    shown_expire_in(c, 1, key, KIND_HASH, 2000);
    cluster_append(c, 4, key, "*1y=1");
    cluster_append(c, 2, key, "*1z=1"); /* has not heard of it */
    shown_expect_by(c, 1, key, 2, "x=1 y=1");
    cluster_elapse_ms(c, 3000);
    cluster_append(c, 1, key, "*1new=1");
    shown_expect_in_the_end(c, key, "new=1 z=1");
}

/* One side gives the key a later expiry, or none. The other writes, and knows only the old one. */
static void write_beside_a_prolongation(struct cluster *c, const char *key, uint64_t ms) {
    cluster_append(c, 1, key, "*1a=1 b=1 c=1");
    shown_expire_in(c, 1, key, KIND_HASH, 30000);
    cluster_elapse_ms(c, 20);
    shown_part(c);
    shown_expire_in(c, 2, key, KIND_HASH, ms);
    cluster_append(c, 1, key, "*1b=2 +c x=1");
}

/* Those writes last as long as the key, with and without pages. But what has expired before the
 * partition is over stays gone. */
void scenario_additions_keep_the_old_expiry(struct cluster *c) {
    struct world_conf conf;
    char key[32];
    cluster_conf(&conf, 5);
    for (unsigned variant = 0; variant < 5; variant++) {
        const bool persists = variant % 2 == 0, heals_late = variant == 4;
        conf.node.inline_elements = variant / 2 == 1 ? 2 : 100;
        c = cluster_make(&conf);
        cluster_form(c);
        shown_begin(c, key);
        write_beside_a_prolongation(c, key, persists ? 0 : 90000);
        cluster_elapse_ms(c, heals_late ? 31000 : 0);
        cluster_heal_all(c);
        cluster_elapse_ms(c, 40000);
        shown_expect_reply(c, cluster_append_later(c, 3, key, "*1?"),
                           heals_late ? "1,1," : "1,2,2,1,");
        cluster_elapse_ms(c, 60000);
        shown_expect_reply(c, cluster_append_later(c, 3, key, "*1#"),
                           heals_late ? "2"
                           : persists ? "4"
                                      : "0");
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
    shown_expire_in(c, 3, key, KIND_HASH, 0);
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
    cluster_append(c, 1, key, "*4>m");
    cluster_elapse_ms(c, 20);
    shown_part(c);
    cluster_append(c, 1, key, "*4>a >b <c");
    cluster_append(c, 2, key, "*4>A >B <C");
    cluster_heal_all(c);
    cluster_await_up(c, 1);
    cluster_elapse_ms(c, 3000);
    cluster_repair(c);
    struct op *read = cluster_get(c, 2, key);
    struct buf shown = {0};
    bags_text(&read->object, shown_wall_ms(c), &shown);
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
    cluster_append(c, 1, key, "*4>a >b >c >d >e >f >g >h");
    cluster_cut(c, 4, 1);
    cluster_elapse_ms(c, 10);
    for (unsigned i = 0; i < 12; i++) {
        ops[i] = cluster_append_later(c, 4 + i % 2, key, "*4!");
        cluster_elapse_ms(c, i % 3);
    }
    for (unsigned i = 0; i < 12; i++) {
        const struct blob *result = cluster_await(c, ops[i])->result;
        cluster_expect_true(c, ops[i]->err == RD_OK, "each is answered");
        if (result != NULL && result->len > 0) {
            cluster_expect_true(c, strchr(got, result->bytes[0]) == NULL, "each is popped once");
            got[strlen(got)] = (char)result->bytes[0];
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
    snprintf(text, sizeof text, "*1big=%.*s", (int)sizeof big, big);
    cluster_append(c, 1, key, text);
    cluster_lose(c, 1, 3, WIRE_WRITE, 1);
    cluster_append(c, 1, key, "*1missed=1");
    cluster_append(c, 1, key, "*1last=1");
    cluster_elapse_ms(c, 20);
    snprintf(text, sizeof text, "big=%.*s last=1 missed=1", (int)sizeof big, big);
    shown_expect_by(c, 3, key, 1, text);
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

/* Replicas list only the newest element of a collection. Here n1 has removed that, and the others
 * the one that is the newest of n1. */
void scenario_scan_meets_other_samples(struct cluster *c) {
    char key[32];
    struct world_conf conf;
    struct buf order = {0};
    uint64_t bytes;
    cluster_conf(&conf, 3);
    conf.node.anti_entropy = conf.node.read_repair = conf.node.hinted_handoff = false;
    conf.node.w = conf.node.r = 1;
    c = cluster_make(&conf);
    cluster_form(c);
    shown_begin(c, key);
    for (unsigned i = 0; i < 500; i++)
        mem_printf(&order, "%sa%u=1", i == 0 ? "*1" : " ", i);
    mem_append(&order, " b=1 c=1", sizeof " b=1 c=1");
    cluster_append(c, 1, key, (const char *)buf_data(&order));
    buf_free(&order);
    cluster_elapse_ms(c, 20);
    cluster_expect_true(c, scan_shows_a_key(c, &bytes) && bytes < 3000, "little is listed");
    cluster_isolate(c, 1);
    cluster_elapse_ms(c, 8000);
    cluster_append(c, 1, key, "*1-c");
    cluster_append(c, 2, key, "*1-b");
    cluster_heal_all(c);
    cluster_await_up(c, 1);
    cluster_expect_true(c, scan_shows_a_key(c, &bytes) && bytes > 10000, "all is listed");
    cluster_stop(&c);
}

/* x has expired and is still stored when the key gets a new element and a new expiry. */
void scenario_next_expire_revives(struct cluster *c) {
    char key[32];
    shown_begin(c, key);
    cluster_append(c, 1, key, "*1x=1");
    cluster_elapse_ms(c, 20);
    shown_part(c);
    shown_expire_in(c, 1, key, KIND_HASH, 2000);
    cluster_append(c, 2, key, "*1y=1");
    shown_expect_in_the_end(c, key, "y=1");
    shown_expire_in(c, 1, key, KIND_HASH, 3600000);
    shown_expect_in_the_end(c, key, "y=1");
}

/* One side adds an element to a key that expires. The other begins the key anew, without an expiry,
 * and has never seen that element. */
void scenario_expired_returns_by_the_register(struct cluster *c) {
    char key[32];
    shown_begin(c, key);
    cluster_append(c, 1, key, "*1x=1");
    shown_expire_in(c, 1, key, KIND_HASH, 3000);
    cluster_elapse_ms(c, 20);
    shown_part(c);
    cluster_append(c, 2, key, "*1old=1");
    cluster_elapse_ms(c, 4000);
    cluster_append(c, 1, key, "*1new=1");
    shown_expect_in_the_end(c, key, "new=1");
}

/* n3 has missed an EXPIRE, and is the next to add an element. */
void scenario_addition_without_inheritance(struct cluster *c) {
    char key[32];
    shown_begin(c, key);
    cluster_append(c, 1, key, "*1x=1");
    cluster_elapse_ms(c, 20);
    cluster_isolate(c, 3);
    shown_expire_in(c, 1, key, KIND_HASH, 20000);
    cluster_crash(c, 1);
    cluster_crash(c, 4); /* with its hint */
    cluster_heal_all(c);
    cluster_await_up(c, 3);
    cluster_cut(c, 5, 2);
    cluster_append(c, 5, key, "*1y=1");
    cluster_restart(c, 1);
    cluster_restart(c, 4);
    cluster_elapse_ms(c, 20000);
    shown_expect_in_the_end(c, key, "");
}
