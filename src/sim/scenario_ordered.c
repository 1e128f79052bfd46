/* Scenarios: lists and sorted sets with pages (replication/values/large.h). sim/bags.h has the
 * orders. */
#include <assert.h>

#include "sim/mem.h"
#include "sim/scenario.h"
#include "sim/scenario_shown.h"

/* Five nodes, where the object of a key takes `room` elements. */
static struct cluster *begin(uint32_t room, char key[32]) {
    struct world_conf conf;
    cluster_conf(&conf, 5);
    conf.node.inline_elements = room;
    conf.node.tombstone_grace_ms = 0;
    conf.node.trace = false;
    conf.check_every = 64;
    struct cluster *c = cluster_make(&conf);
    cluster_form(c);
    shown_begin(c, key);
    return c;
}

static void ask(struct cluster *c, unsigned node, const char *key, const char *order,
                const char *reply) {
    shown_expect_reply(c, cluster_append_later(c, node, key, order), reply);
}

/* Sends the order, expects the reply, and frees both. */
static void ask_made(struct cluster *c, unsigned node, const char *key, struct buf *order,
                     struct buf *reply) {
    mem_append(order, "", 1);
    mem_append(reply, "", 1);
    ask(c, node, key, (const char *)buf_data(order), (const char *)buf_data(reply));
    buf_free(order);
    buf_free(reply);
}

static void heal(struct cluster *c) {
    cluster_heal_all(c);
    for (unsigned node = 1; node <= 3; node++) {
        cluster_await_up(c, node);
    }
    cluster_elapse_ms(c, 3000);
    cluster_repair(c);
}

/* ---- lists ----------------------------------------------------------------------------------- */

static void push(struct cluster *c, unsigned node, const char *key, unsigned first,
                 unsigned count) {
    struct buf order = {0}, reply = {0};
    for (unsigned i = 0; i < count; i++) {
        mem_printf(&order, "%s>%u", i == 0 ? "*4" : " ", first + i);
    }
    ask_made(c, node, key, &order, &reply);
}

static void pop(struct cluster *c, unsigned node, const char *key, unsigned first, unsigned count) {
    struct buf order = {0}, reply = {0};
    for (unsigned i = 0; i < count; i++) {
        mem_printf(&order, "%s!", i == 0 ? "*4" : " ");
        mem_printf(&reply, "%u,", first + i);
    }
    ask_made(c, node, key, &order, &reply);
}

/* A backlog of 300 moves through pages of three depths. The first home is away for a part of that.
 * Each element comes once, in its order, and in the end nothing is left on any disk. */
void scenario_backlog_in_pages(struct cluster *c) {
    char key[32];
    assert(c == NULL);
    c = begin(2, key);
    push(c, 1, key, 0, 300);
    for (unsigned round = 0; round < 24; round++) {
        if (round == 8) {
            cluster_crash(c, 1);
            cluster_elapse_ms(c, 2000);
        } else if (round == 16) {
            cluster_restart(c, 1);
            cluster_await_up(c, 1);
        }
        push(c, 2 + round % 4, key, 300 + 200 * round, 200);
        pop(c, 2 + round % 3, key, 200 * round, 200);
        ask(c, 3, key, "*4#", "300");
    }
    pop(c, 1, key, 4800, 300);
    heal(c);
    cluster_del(c, 1, "other"); /* it has founded the cluster */
    for (unsigned s = 0; s < 600 && shown_traces_left(c) > 0; s += 10) {
        cluster_elapse_ms(c, 10000);
    }
    cluster_expect_true(c, shown_traces_left(c) == 0, "nothing is left of the queue");
    cluster_stop(&c);
}

/* One side pops through the head and into a page, and pushes to the left. The other side pushes to
 * the right. */
void scenario_long_list_on_both_sides(struct cluster *c) {
    char key[32];
    assert(c == NULL);
    c = begin(2, key);
    push(c, 1, key, 10, 2);
    push(c, 1, key, 12, 18);
    cluster_elapse_ms(c, 100);
    shown_part(c);
    pop(c, 1, key, 10, 17);
    ask(c, 1, key, "*4<1 <2", "");
    push(c, 2, key, 30, 3);
    ask(c, 2, key, "*4#", "23");
    heal(c);
    ask(c, 3, key, "*4#", "8");
    ask(c, 5, key, "*4^", "2,1,27,28,29,30,31,32,");
    cluster_stop(&c);
}

/* ---- sorted sets ----------------------------------------------------------------------------- */

/* n1 has the order in memory, and gets the other side's changes only by hints and repair. */
void scenario_order_follows_a_merge(struct cluster *c) {
    char key[32];
    assert(c == NULL);
    c = begin(2, key);
    ask(c, 1, key, "*3a=00000001 b=00000002", "");
    ask(c, 1, key, "*3c=00000003 d=00000004 e=00000005", "");
    ask(c, 1, key, "*3^", "00000001,00000002,00000003,00000004,00000005,");
    cluster_elapse_ms(c, 100);
    shown_part(c);
    ask(c, 1, key, "*3f=00000006 -e ^", "00000005,00000001,00000002,00000003,00000004,00000006,");
    ask(c, 2, key, "*3a=00000009 c=00000008 -d", "00000001,00000003,00000004,");
    heal(c);
    ask(c, 1, key, "*3^", "00000002,00000006,00000008,00000009,");
    ask(c, 1, key, "*3~", "00000009,00000002,00000008,00000006,");
    ask(c, 1, key, "*3x=00000003 y=00000002 z=00000001", "");
    ask(c, 1, key, "*3^", "00000001,00000002,00000003,");
    cluster_stop(&c);
}

/* The first home dies. The next one has no order, and reads it in several requests, of which the
 * clients notice nothing: neither the one that asks it, nor one whose request is forwarded. */
void scenario_order_is_read_in_steps(struct cluster *c) {
    enum { MEMBERS = 15000, AT_ONCE = 5000 };
    struct buf order = {0}, reply = {0}, all = {0};
    char key[32];
    assert(c == NULL);
    c = begin(AT_ONCE, key);
    for (unsigned i = 0; i < MEMBERS; i++) {
        mem_printf(&order, "%sm%u=%08u", i % AT_ONCE == 0 ? "*3" : " ", i, MEMBERS - i);
        mem_printf(&all, "%08u,", i + 1);
        if ((i + 1) % AT_ONCE == 0) {
            ask_made(c, 1, key, &order, &reply);
        }
    }
    mem_append(&all, "", 1);
    cluster_crash(c, 1);
    cluster_elapse_ms(c, 3000);
    struct op *here = cluster_append_later(c, 2, key, "*3^");
    struct op *forwarded = cluster_append_later(c, 5, key, "*3^");
    shown_expect_reply(c, here, (const char *)buf_data(&all));
    shown_expect_reply(c, forwarded, (const char *)buf_data(&all));
    buf_free(&all);
    cluster_stop(&c);
}

/* ---- members that lie in two pages ----------------------------------------------------------- */

#define DOUBLED 300

static void add_members(struct cluster *c, unsigned node, const char *key, char letter,
                        unsigned lowest) {
    for (unsigned first = 0; first < DOUBLED; first += 50) {
        struct buf order = {0}, reply = {0};
        for (unsigned i = first; i < first + 50; i++) {
            mem_printf(&order, "%s%c%u=%08u", i == first ? "*3" : " ", letter, i, lowest + i);
        }
        ask_made(c, node, key, &order, &reply);
    }
}

/* Both sides add the same members: `first` to deeper pages, then `second` with higher scores. */
static struct cluster *add_on_both_sides(char key[32], unsigned first, unsigned second) {
    struct cluster *c = begin(2, key);
    ask(c, 1, key, "*3a=00000001 b=00000002 c=00000003", "");
    cluster_elapse_ms(c, 100);
    shown_part(c);
    add_members(c, first, key, 'f', 0);
    add_members(c, first, key, 'm', 0);
    add_members(c, second, key, 'm', 1000);
    return c;
}

/* A command corrects only some of them. */
void scenario_doubled_members_are_swept(struct cluster *c) {
    char key[32];
    assert(c == NULL);
    c = add_on_both_sides(key, 2, 1);
    heal(c);
    ask(c, 1, key, "*3%", "");
    cluster_elapse_ms(c, 5000);
    ask(c, 1, key, "*3#", "603");
    cluster_stop(&c);
}

static void expire_one_side(unsigned unaware, unsigned expiring, bool reads_before) {
    char key[32];
    struct buf order = {0}, reply = {0};
    struct cluster *c = add_on_both_sides(key, unaware, expiring);
    const uint64_t lifetime_ms = 15000, end_ms = shown_wall_ms(c) + lifetime_ms;
    shown_expire_in(c, expiring, key, KIND_ZSET, lifetime_ms);
    heal(c);
    if (reads_before) {
        ask(c, 1, key, "*3%", "");
    }
    assert(shown_wall_ms(c) < end_ms);
    cluster_elapse_ms(c, end_ms - shown_wall_ms(c) + 100);
    ask(c, 1, key, "*3%", "");
    cluster_elapse_ms(c, 3000);
    ask(c, 1, key, "*3#", "600");
    for (unsigned i = 0; i < DOUBLED; i++) {
        mem_printf(&order, "%s-m%u", i == 0 ? "*3" : " ", i);
        mem_printf(&reply, "%08u,", i);
    }
    ask_made(c, 1, key, &order, &reply);
    cluster_stop(&c);
}

/* One side has given the key an expiry. One copy for both would have the wrong time or score. */
void scenario_doubled_members_expire_apart(struct cluster *c) {
    assert(c == NULL);
    expire_one_side(1, 2, false);
    expire_one_side(2, 1, true);
}
