/* Scenarios: lists and sorted sets of many leaves. */
#include <assert.h>

#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_shown.h"
#include "sim/world/parts/mem.h"

/* Five nodes, where a leaf takes `room` elements; 0: as many as fit. */
static struct cluster *begin(uint32_t room, char key[32]) {
    struct world_conf conf;
    cluster_conf(&conf, 5);
    conf.node.tree_node_entries = room;
    conf.node.tree_cache_bytes = 1;
    conf.node.tombstone_grace_ms = 0;
    conf.node.trace = false;
    conf.check_every = 64;
    struct cluster *c = cluster_make(&conf);
    cluster_form(c);
    shown_begin(c, key);
    return c;
}

/* Sends the command, expects the reply, and frees both. */
static void ask_made(struct cluster *c, unsigned node, const char *key, struct buf *command,
                     struct buf *reply) {
    mem_append(command, "", 1);
    mem_append(reply, "", 1);
    shown_ask(c, node, key, (const char *)buf_data(command), (const char *)buf_data(reply));
    buf_free(command);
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
    struct buf elements = {0};
    for (unsigned i = 0; i < count; i++) {
        mem_printf(&elements, " %u", first + i);
    }
    shown_run(c, node, key, "RPUSH $k%.*s", (int)buf_len(&elements), buf_data(&elements));
    buf_free(&elements);
}

static void pop(struct cluster *c, unsigned node, const char *key, unsigned first, unsigned count) {
    struct buf command = {0}, reply = {0};
    mem_printf(&command, "LPOP $k %u", count);
    for (unsigned i = 0; i < count; i++) {
        mem_printf(&reply, "%s%u", i > 0 ? " " : "", first + i);
    }
    ask_made(c, node, key, &command, &reply);
}

/* A backlog of 300 moves through the tree. The first home is away for a part of that.
 * Each element comes once, in its order, and in the end nothing is left on any disk. */
void scenario_queue_moves_through_a_tree(struct cluster *c) {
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
        shown_ask(c, 3, key, "LLEN $k", "300");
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

/* One side pops through many leaves, and pushes to the left. The other side pushes to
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
    shown_ask(c, 1, key, "LPUSH $k 1 2", "5");
    push(c, 2, key, 30, 3);
    shown_ask(c, 2, key, "LLEN $k", "23");
    heal(c);
    shown_ask(c, 3, key, "LLEN $k", "8");
    shown_ask(c, 5, key, "LRANGE $k 0 -1", "2 1 27 28 29 30 31 32");
    cluster_stop(&c);
}

/* ---- sorted sets ----------------------------------------------------------------------------- */

#define BY_SCORE "ZRANGE $k 0 -1 WITHSCORES"

/* n1 gets the other side's changes only by hints and repair. */
void scenario_order_follows_a_merge(struct cluster *c) {
    char key[32];
    assert(c == NULL);
    c = begin(2, key);
    shown_ask(c, 1, key, "ZADD $k 1 a 2 b", "2");
    shown_ask(c, 1, key, "ZADD $k 3 c 4 d 5 e", "3");
    shown_ask(c, 1, key, BY_SCORE, "a 1 b 2 c 3 d 4 e 5");
    cluster_elapse_ms(c, 100);
    shown_part(c);
    shown_ask(c, 1, key, "ZADD $k 6 f\nZREM $k e\n" BY_SCORE, "1 1 a 1 b 2 c 3 d 4 f 6");
    shown_ask(c, 2, key, "ZMSCORE $k a c d\nZADD $k 9 a 8 c\nZREM $k d", "1 3 4 0 1");
    heal(c);
    shown_ask(c, 1, key, BY_SCORE, "b 2 f 6 c 8 a 9");
    shown_ask(c, 1, key, "ZMSCORE $k a b c d e f\nDEL $k", "9 2 8 (nil) (nil) 6 1");
    shown_ask(c, 1, key, "ZADD $k 3 x 2 y 1 z", "3");
    shown_ask(c, 1, key, BY_SCORE, "z 1 y 2 x 3");
    cluster_stop(&c);
}

/* The first home dies. The next one has no node in memory, and reads them in several attempts, of
 * which the clients notice nothing: neither the one that asks it, nor one whose request is
 * forwarded. */
void scenario_order_is_read_from_the_disk(struct cluster *c) {
    enum { MEMBERS = 15000, AT_ONCE = 5000 };
    struct buf command = {0}, reply = {0}, all = {0};
    char key[32];
    assert(c == NULL);
    c = begin(0, key);
    for (unsigned i = 0; i < MEMBERS; i++) {
        mem_printf(&command, "%s %u m%u", i % AT_ONCE == 0 ? "ZADD $k" : "", MEMBERS - i, i);
        mem_printf(&all, "%sm%u %u", i > 0 ? " " : "", MEMBERS - 1 - i, i + 1);
        if ((i + 1) % AT_ONCE == 0) {
            mem_printf(&reply, "%d", AT_ONCE);
            ask_made(c, 1, key, &command, &reply);
        }
    }
    mem_append(&all, "", 1);
    cluster_crash(c, 1);
    cluster_elapse_ms(c, 3000);
    struct op *here = shown_send(c, 2, key, BY_SCORE);
    struct op *forwarded = shown_send(c, 5, key, BY_SCORE);
    cluster_expect_reply(c, here, (const char *)buf_data(&all));
    cluster_expect_reply(c, forwarded, (const char *)buf_data(&all));
    buf_free(&all);
    cluster_stop(&c);
}

/* ---- members that both sides have added ----------------------------------------------------- */

#define DOUBLED 300

static void add_members(struct cluster *c, unsigned node, const char *key, char letter,
                        unsigned lowest) {
    for (unsigned first = 0; first < DOUBLED; first += 50) {
        struct buf command = {0}, reply = {0};
        for (unsigned i = first; i < first + 50; i++) {
            mem_printf(&command, "%s %u %c%u", i == first ? "ZADD $k" : "", lowest + i, letter, i);
        }
        mem_printf(&reply, "50");
        ask_made(c, node, key, &command, &reply);
    }
}

/* Both sides add the same members: `first` beside others, then `second` with higher scores. If the
 * key has a `lifetime_ms`, `first` deletes it before, so that its members have none. */
static struct cluster *add_on_both_sides(char key[32], unsigned first, unsigned second,
                                         uint64_t lifetime_ms) {
    struct cluster *c = begin(2, key);
    shown_ask(c, 1, key, "ZADD $k 1 a 2 b 3 c", "3");
    if (lifetime_ms != 0) {
        shown_expire_in(c, 1, key, lifetime_ms);
    }
    cluster_elapse_ms(c, 100);
    shown_part(c);
    if (lifetime_ms != 0) {
        shown_ask(c, first, key, "DEL $k", "1");
    }
    add_members(c, first, key, 'f', 0);
    add_members(c, first, key, 'm', 0);
    add_members(c, second, key, 'm', 1000);
    return c;
}

/* The first and the last member by score are f0 and m299, which has the score `highest`. */
static void expect_ends(struct cluster *c, const char *key, unsigned highest) {
    struct buf command = {0}, reply = {0};
    mem_printf(&command,
               "ZRANGE $k 0 0 WITHSCORES\nZRANGE $k -1 -1 WITHSCORES\nZMSCORE $k f0 m299");
    mem_printf(&reply, "f0 0 m299 %u 0 %u", highest, highest);
    ask_made(c, 1, key, &command, &reply);
}

void scenario_members_added_on_both_sides(struct cluster *c) {
    char key[32];
    assert(c == NULL);
    c = add_on_both_sides(key, 2, 1, 0);
    heal(c);
    expect_ends(c, key, 1299);
    shown_ask(c, 1, key, "ZCARD $k", "603");
    cluster_stop(&c);
}

static void expire_one_side(unsigned unaware, unsigned expiring, bool reads_before) {
    char key[32];
    struct buf members = {0}, command = {0}, reply = {0};
    const uint64_t lifetime_ms = 20000;
    struct cluster *c = add_on_both_sides(key, unaware, expiring, lifetime_ms);
    const uint64_t end_ms = shown_wall_ms(c) + lifetime_ms;
    heal(c);
    if (reads_before) {
        expect_ends(c, key, 1299);
    }
    assert(shown_wall_ms(c) < end_ms);
    cluster_elapse_ms(c, end_ms - shown_wall_ms(c) + 100);
    expect_ends(c, key, 299);
    cluster_elapse_ms(c, 3000);
    shown_ask(c, 1, key, "ZCARD $k", "600");
    for (unsigned i = 0; i < DOUBLED; i++) {
        mem_printf(&members, " m%u", i);
        mem_printf(&reply, "%u ", i);
    }
    mem_append(&members, "", 1);
    mem_printf(&command, "ZMSCORE $k%s\nZREM $k%s", buf_data(&members), buf_data(&members));
    mem_printf(&reply, "%d", DOUBLED);
    buf_free(&members);
    ask_made(c, 1, key, &command, &reply);
    cluster_stop(&c);
}

/* Only on one side the key has an expiry. One copy for both would have the wrong time or score. */
void scenario_doubled_members_expire_apart(struct cluster *c) {
    assert(c == NULL);
    expire_one_side(1, 2, false);
    expire_one_side(2, 1, true);
}
