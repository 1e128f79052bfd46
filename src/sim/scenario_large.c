/* Scenarios: sets and hashes with pages (replication/values/large.h), and a queue. The key's own
 * object takes two elements here, and a page one. */
#include <stdio.h>
#include <string.h>

#include "exec/types/value.h"
#include "replication/values/large_walk.h"
#include "sim/mem.h"
#include "sim/scenario.h"
#include "sim/scenario_shown.h"

static struct world_conf conf_for(unsigned nodes) {
    struct world_conf conf;
    cluster_conf(&conf, nodes);
    conf.node.inline_elements = 2;
    conf.node.tombstone_grace_ms = 0;
    conf.node.trace = false;
    conf.check_every = 16;
    return conf;
}

static struct cluster *begin_with(const struct world_conf *conf, char key[32]) {
    struct cluster *c = cluster_make(conf);
    cluster_form(c);
    shown_begin(c, key);
    return c;
}

static struct cluster *begin(unsigned nodes, char key[32]) {
    const struct world_conf conf = conf_for(nodes);
    return begin_with(&conf, key);
}

/* One SADD or SREM of the members `letter`10 and so on. */
static void edit_many(struct cluster *c, unsigned node, const char *key, const char *command,
                      char letter, unsigned count) {
    struct buf members = {0};
    for (unsigned i = 0; i < count; i++) {
        mem_printf(&members, " %c%u", letter, 10 + i);
    }
    shown_run(c, node, key, "%s $k%.*s", command, (int)buf_len(&members), buf_data(&members));
    buf_free(&members);
}

static void heal(struct cluster *c) {
    cluster_heal_all(c);
    for (unsigned node = 1; node <= 3; node++) {
        cluster_await_up(c, node);
    }
    cluster_elapse_ms(c, 3000);
    cluster_repair(c);
}

/* The members of the set, with spaces between them; and the count, before they are looked at. */
static void expect_members(struct cluster *c, const char *key, const char *members) {
    char count[16];
    unsigned words = 1;
    for (const char *at = members; *at != '\0'; at++) {
        words += *at == ' ';
    }
    snprintf(count, sizeof count, "%u", words);
    shown_ask(c, 1, key, "SCARD $k", count);
    shown_ask(c, 2, key, "SMEMBERS $k", members);
}

static void collect(void *arg, const struct element *element) {
    struct elements *all = arg;
    (void)elements_add(all, elements_keep(all, element->name.data, element->name.len),
                       elements_keep(all, element->value.data, element->value.len), 0);
}

static const struct object *read_page(struct cluster *c, const char *key, struct page_id page) {
    struct buf name = {0};
    cluster_expect_true(c, page_key(resp_slice_text(key), page, &name) == RD_OK, "there is memory");
    const struct op read = {.kind = CLIENT_READ, .key = mem_blob(buf_data(&name), buf_len(&name))};
    struct op *op = cluster_ask(c, &read);
    blob_unref(read.key);
    buf_free(&name);
    return &cluster_await(c, op)->object;
}

/* A walk over the hash meets each field once. `values`: by field, with spaces between them. */
static void expect_walk(struct cluster *c, const char *key, const char *values) {
    struct elements all = {0};
    struct buf text = {0};
    struct large_walk *walk = NULL;
    struct page_id page;
    enum rd_err err = large_walk_new(&cluster_get(c, 1, key)->object, shown_wall_ms(c), &walk);
    for (enum large_walk_next next = LARGE_WALK_GOES_ON; err == RD_OK && next != LARGE_WALK_ENDS;) {
        err = large_walk_step(walk, collect, &all, &next, &page);
        if (err == RD_OK && next == LARGE_WALK_NEEDS_PAGE) {
            err = large_walk_add(walk, read_page(c, key, page));
        }
    }
    for (uint32_t i = 0; i < elements_count(&all); i++) {
        const struct resp_slice value = elements_at(&all, i)->value;
        mem_printf(&text, "%s%.*s", i > 0 ? " " : "", (int)value.len, (const char *)value.data);
    }
    cluster_expect_true(
        c, err == RD_OK && resp_slice_compare(resp_slice_of(&text), resp_slice_text(values)) == 0,
        "a walk shows the values that a turn does");
    large_walk_free(walk);
    elements_free(&all);
    buf_free(&text);
}

static void expect_nothing_left(struct cluster *c, uint64_t within_ms) {
    cluster_del(c, 1, "other");
    for (uint64_t ms = 0; ms < within_ms && shown_traces_left(c) > 0; ms += 5000) {
        cluster_elapse_ms(c, 5000);
    }
    cluster_expect_true(c, shown_traces_left(c) == 0, "no row and no hint is left on any disk");
}

/* One side gives the set pages. The other, which has never seen one, adds and removes. */
void scenario_split_meets_late_parent(struct cluster *c) {
    char key[32];
    c = begin(5, key);
    shown_run(c, 1, key, "SADD $k a");
    cluster_elapse_ms(c, 20);
    shown_part(c);
    edit_many(c, 1, key, "SADD", 'b', 4);
    shown_run(c, 2, key, "SADD $k e\nSREM $k a");
    heal(c);
    expect_members(c, key, "b10 b11 b12 b13 e");
    cluster_stop(&c);
}

/* One side removes members, while the other adds pages below those that have them. */
void scenario_child_forgets_removals(struct cluster *c) {
    char key[32];
    c = begin(5, key);
    edit_many(c, 1, key, "SADD", 'a', 30);
    cluster_elapse_ms(c, 20);
    shown_part(c);
    edit_many(c, 2, key, "SREM", 'a', 28);
    edit_many(c, 1, key, "SADD", 'b', 60);
    edit_many(c, 1, key, "SREM", 'b', 59);
    heal(c);
    expect_members(c, key, "a38 a39 b69");
    cluster_stop(&c);
}

/* Both sides add the same members, and put them into different objects. Each is there once, and one
 * removal takes it away. Increments of such a field add up. */
void scenario_same_dot_in_two_rows(struct cluster *c) {
    char key[32];
    c = begin(5, key);
    shown_part(c);
    shown_run(c, 1, key, "HSET $k a 1 b 1");
    shown_run(c, 1, key, "HINCRBY $k n 1\nHINCRBY $k n 1\nHSET $k x left y left");
    cluster_elapse_ms(c, 100);
    shown_run(c, 2, key, "HINCRBY $k n 1\nHSET $k x right");
    shown_run(c, 2, key, "HSET $k y right");
    heal(c);
    expect_walk(c, key, "1 1 3 right right");
    shown_ask(c, 3, key, "HGETDEL $k FIELDS 1 x", "right");
    shown_ask(c, 3, key, "HVALS $k", "1 1 3 right");
    shown_ask(c, 3, key, "HLEN $k", "4");
    shown_run(c, 3, key, "HINCRBY $k n 1\nHDEL $k y");
    shown_ask(c, 3, key, "HVALS $k", "1 1 4");
    cluster_stop(&c);
}

/* A counter is in two objects after one partition, and both sides of the next one increment it.
 * If each made one number of the two, only the newer number would count. */
void scenario_counter_in_two_rows(struct cluster *c) {
    char key[32];
    c = begin(5, key);
    shown_part(c);
    shown_run(c, 1, key, "HSET $k a 1 b 1");
    shown_run(c, 1, key, "HINCRBY $k n 1\nHINCRBY $k n 1");
    shown_run(c, 2, key, "HINCRBY $k n 1");
    heal(c);
    shown_part(c);
    for (unsigned i = 0; i < 4; i++) {
        shown_run(c, 1 + i % 2, key, "HINCRBY $k n 1");
    }
    shown_ask(c, 1, key, "HVALS $k", "1 1 5");
    heal(c);
    shown_ask(c, 3, key, "HVALS $k", "1 1 7");
    shown_run(c, 3, key, "HINCRBY $k n 1");
    shown_ask(c, 2, key, "HVALS $k", "1 1 8");
    shown_ask(c, 2, key, "HLEN $k", "3");
    cluster_stop(&c);
}

/* Counters are deleted with their key, set anew and incremented, three times over. Their dead parts
 * stay in the pages, since n3 is offline. No field may get into two pages for that. */
void scenario_counters_of_an_earlier_life(struct cluster *c) {
    char key[32];
    for (unsigned in_one_step = 0; in_one_step < 2; in_one_step++) {
        c = begin(3, key);
        cluster_crash(c, 3);
        cluster_elapse_ms(c, 8000);
        for (unsigned life = 0; life < 3; life++) {
            if (!in_one_step)
                cluster_del(c, 1, key);
            shown_run(c, 1, key, "%sHSET $k a 1 b 1 m 1 n 1", in_one_step ? "DEL $k\n" : "");
            shown_run(c, 1, key, "HINCRBY $k m 1\nHINCRBY $k n 1");
            shown_run(c, 1, key, "HINCRBY $k n 1");
            shown_ask(c, 2, key, "HLEN $k", "4");
        }
        cluster_restart(c, 3);
        heal(c);
        shown_ask(c, 3, key, "HLEN $k", "4");
        shown_ask(c, 3, key, "HVALS $k", "1 1 2 3");
        cluster_stop(&c);
    }
}

/* Two fallback replicas have a counter in a page, and each increments it while it is cut off. They
 * write only to the key's object. If each moved the number there, only the newer would count. */
void scenario_fallbacks_move_a_counter(struct cluster *c) {
    char key[32];
    struct world_conf conf = conf_for(5);
    conf.node.r = conf.node.w = 1;
    c = begin_with(&conf, key);
    cluster_isolate(c, 2);
    cluster_isolate(c, 3);
    cluster_elapse_ms(c, 8000);
    shown_run(c, 1, key, "HSET $k a 1 b 1");
    shown_run(c, 1, key, "HINCRBY $k n 1\nHINCRBY $k n 1");
    cluster_elapse_ms(c, 100);
    cluster_isolate(c, 4);
    cluster_isolate(c, 5);
    cluster_elapse_ms(c, 8000);
    for (unsigned node = 4; node <= 5; node++) {
        shown_run(c, node, key, "HINCRBY $k n 1");
        shown_ask(c, node, key, "HVALS $k", "1 1 3");
    }
    heal(c);
    shown_ask(c, 3, key, "HVALS $k", "1 1 4");
    cluster_stop(&c);
}

/* Three nodes whose requests wait long enough for a link to break and come back. The key has been
 * written by n2 and by n1, with `command`. */
static struct cluster *begin_patient(char key[32], const char *command) {
    struct world_conf conf = conf_for(3);
    conf.node.request_timeout_ms = 20000;
    conf.node.protocol = PROTOCOL_WITHOUT_OWNERS;
    struct cluster *c = begin_with(&conf, key);
    cluster_cut(c, 1, 2);
    cluster_elapse_ms(c, 100);
    shown_run(c, 2, key, "%s", command);
    heal(c);
    shown_run(c, 1, key, "%s", command);
    cluster_elapse_ms(c, 100);
    return c;
}

/* While a turn at n1 waits for n3's answers, n2 runs `command` without n1. Then all is well again,
 * but the write does not reach n1, whose turn goes on with the key's object from before. */
static void write_behind_the_turn(struct cluster *c, const char *key, const char *command) {
    cluster_elapse_ms(c, 200);
    cluster_cut(c, 1, 2);
    cluster_elapse_ms(c, 100);
    shown_run(c, 2, key, "%s", command);
    cluster_lose(c, 2, 1, WIRE_WRITE, 1000);
    cluster_heal(c, 1, 2);
    cluster_await_up(c, 1);
    cluster_expect_true(c, cluster_release(c) > 0, "the turn at n1 was waiting");
}

/* n1 reads the key's object, then n2 increments a field in a page, then n1 reads that page. The
 * increment has no anchor in what n1 has read, but it is not dead. */
void scenario_page_newer_than_its_key(struct cluster *c) {
    char key[32];
    c = begin_patient(key, "HSET $k a 1 b 1");
    shown_run(c, 1, key, "HSET $k c 1");
    cluster_elapse_ms(c, 100);
    struct op *slow = shown_send(c, 1, key, "HINCRBY $k n 1");
    cluster_elapse_ms(c, 2); /* it has found out that the key has pages */
    cluster_keep(c, 3, 1, WIRE_READ_ANSWER, 1000);
    write_behind_the_turn(c, key, "HINCRBY $k n 1");
    cluster_expect_outcome(c, slow, RD_OK);
    heal(c);
    expect_walk(c, key, "1 1 1 2"); /* two parts in one page */
    shown_ask(c, 3, key, "HVALS $k", "1 1 1 2");
    cluster_stop(&c);
}

/* n2 increments the field n, and is cut off. n1 can hear of that from n3, but only of the page. */
static void increment_only_in_the_page(struct cluster *c, const char *key) {
    cluster_elapse_ms(c, 100);
    cluster_isolate(c, 1);
    cluster_elapse_ms(c, 100);
    shown_run(c, 2, key, "HINCRBY $k n 1");
    cluster_isolate(c, 2);
    cluster_elapse_ms(c, 100);
    cluster_erase(c, 3, key);
    cluster_heal(c, 1, 3);
    cluster_elapse_ms(c, 3000);
}

/* The same where reading again cannot help: n3 has the page but not the key's object, as when
 * repair has brought only one of them so far, and n2 is cut off. */
void scenario_page_without_its_key(struct cluster *c) {
    char key[32];
    c = begin_patient(key, "HSET $k a 1 b 1");
    shown_run(c, 1, key, "HSET $k c 1");
    increment_only_in_the_page(c, key);
    shown_run(c, 1, key, "HINCRBY $k n 1\nHINCRBY $k n 1");
    shown_run(c, 1, key, "HINCRBY $k n 1");
    shown_ask(c, 1, key, "HVALS $k", "1 1 1 3");
    heal(c);
    shown_ask(c, 3, key, "HVALS $k", "1 1 1 4");
    cluster_stop(&c);
}

/* The same, and n1 takes the field away and replies its value, or puts another one there. The
 * increment that is not in that reply still counts afterwards. */
static void replace_without_the_key(const char *command, const char *reply, const char *values) {
    char key[32];
    struct cluster *c = begin_patient(key, "HSET $k a 1 b 1");
    shown_run(c, 1, key, "HINCRBY $k n 1\nHINCRBY $k n 1");
    increment_only_in_the_page(c, key);
    shown_ask(c, 1, key, command, reply);
    heal(c);
    shown_ask(c, 3, key, "HVALS $k", values);
    shown_ask(c, 2, key, "HLEN $k", "3");
    cluster_stop(&c);
}

void scenario_removal_in_a_page_without_its_key(struct cluster *c) {
    (void)c;
    replace_without_the_key("HGETDEL $k FIELDS 1 n", "2", "1 1 1");
    replace_without_the_key("HGET $k n\nHSET $k n 5", "2 0", "1 1 6");
}

/* The sweep after a DEL reads the key's object, then n2 adds members, then the sweep reads their
 * pages. It must not take them for dead ones. */
void scenario_sweep_meets_a_new_member(struct cluster *c) {
    char key[32];
    c = begin_patient(key, "SADD $k a b");
    edit_many(c, 1, key, "SADD", 'c', 3);
    cluster_elapse_ms(c, 100);
    cluster_keep(c, 3, 1, WIRE_READ_ANSWER, 1000);
    cluster_del(c, 1, key);
    write_behind_the_turn(c, key, "SADD $k d e f g");
    heal(c);
    expect_members(c, key, "d e f g");
    cluster_stop(&c);
}

/* Both sides add so much that nearly all pages of the second level have children in doubt. One
 * command cannot count all of those again. */
void scenario_many_counts_in_doubt(struct cluster *c) {
    struct world_conf conf = conf_for(5);
    char key[32];
    conf.check_every = 100000;
    conf.node.request_timeout_ms = 20000;
    c = begin_with(&conf, key);
    edit_many(c, 1, key, "SADD", 'a', 3);
    shown_part(c);
    edit_many(c, 1, key, "SADD", 'b', 2500);
    edit_many(c, 2, key, "SADD", 'c', 2500);
    heal(c);
    cluster_await(c, shown_send(c, 1, key, "SCARD $k"));
    cluster_elapse_ms(c, 3000);
    shown_ask(c, 1, key, "SCARD $k", "5003");
    cluster_stop(&c);
}

static void count_page(void *arg, enum store_space space, const struct store_row *row) {
    *(unsigned *)arg +=
        space == STORE_OBJECTS && page_is_key((struct resp_slice){row->key, row->key_len});
}

static unsigned pages_at(struct cluster *c, unsigned node) {
    unsigned count = 0;
    store_mem_each(world_disk(cluster_world(c), node - 1)->store, count_page, &count);
    return count;
}

/* The key's own object has no member left, and is not the whole set. */
void scenario_forgets_that_it_was_split(struct cluster *c) {
    char key[32];
    c = begin(5, key);
    shown_run(c, 1, key, "SADD $k a b");
    shown_run(c, 1, key, "SADD $k c d");
    cluster_expect_true(c, pages_at(c, 1) > 1, "the set has pages");
    shown_ask(c, 2, key, "SREM $k a b", "2");
    shown_ask(c, 2, key, "HSET $k x 1", "-" VALUE_WRONG_TYPE);
    expect_members(c, key, "c d");
    shown_ask(c, 2, key, "SREM $k c d", "2");
    shown_expect_by(c, 3, key, 3, "");
    expect_nothing_left(c, 60000);
    cluster_stop(&c);
}

/* n2 and n3 have missed a write, and get the key's object by read repair, but not the pages. They
 * remove all that they know of, and must not take the set for empty. */
void scenario_row_alone(struct cluster *c) {
    char key[32];
    c = begin(5, key);
    shown_run(c, 1, key, "SADD $k a b c");
    cluster_elapse_ms(c, 20);
    shown_part(c);
    shown_run(c, 1, key, "SADD $k d e");
    cluster_crash(c, 4); /* with its hints */
    cluster_hold(c, 1, 3);
    cluster_heal(c, 1, 2);
    cluster_lose(c, 1, 2, WIRE_WRITE, 1000);
    cluster_elapse_ms(c, 8000);
    cluster_get(c, 2, key);
    cluster_elapse_ms(c, 1000);
    cluster_isolate(c, 1);
    cluster_elapse_ms(c, 8000);
    shown_ask(c, 2, key, "SREM $k a b c", "3");
    shown_ask(c, 2, key, "SCARD $k", "0");
    cluster_lose(c, 1, 2, WIRE_WRITE, 0);
    cluster_restart(c, 4);
    heal(c);
    expect_members(c, key, "d e");
    cluster_stop(&c);
}

/* DEL on one side, additions on both: what it has seen stays gone, and the rest stays. */
void scenario_del_takes_the_pages_it_saw(struct cluster *c) {
    char key[32];
    c = begin(5, key);
    edit_many(c, 1, key, "SADD", 'a', 40);
    cluster_elapse_ms(c, 20);
    shown_part(c);
    shown_run(c, 1, key, "SADD $k b");
    edit_many(c, 2, key, "SADD", 'c', 5);
    for (unsigned i = 0; i < 100; i++) { /* more than there are anchors */
        shown_run(c, 1, key, "SADD $k %s", i % 2 == 0 ? "a11" : "d");
    }
    cluster_del(c, 2, key);
    shown_run(c, 2, key, "SADD $k e f g");
    heal(c);
    expect_members(c, key, "a11 b d e f g");
    cluster_stop(&c);
}

/* Pages that were counted lately are unchanged by DEL, and are used again before any sweep. */
void scenario_counted_pages_die(struct cluster *c) {
    char key[32];
    c = begin(3, key);
    edit_many(c, 1, key, "SADD", 'a', 12);
    expect_members(c, key, "a10 a11 a12 a13 a14 a15 a16 a17 a18 a19 a20 a21");
    cluster_del(c, 1, key);
    edit_many(c, 1, key, "SADD", 'b', 12);
    expect_members(c, key, "b10 b11 b12 b13 b14 b15 b16 b17 b18 b19 b20 b21");
    cluster_stop(&c);
}

/* An EXPIRE takes the members in pages that it has seen; a PERSIST saves them. */
void scenario_pages_expire_with_their_key(struct cluster *c) {
    char key[32];
    c = begin(5, key);
    edit_many(c, 1, key, "SADD", 'a', 4);
    shown_expire_in(c, 1, key, 20000);
    cluster_elapse_ms(c, 20);
    shown_part(c);
    shown_expire_in(c, 2, key, 0);
    shown_run(c, 1, key, "SADD $k b");
    shown_run(c, 1, key, "SREM $k b");
    cluster_elapse_ms(c, 25000);
    heal(c);
    expect_members(c, key, "a10 a11 a12 a13");
    shown_part(c);
    shown_expire_in(c, 2, key, 2000);
    shown_run(c, 1, key, "SADD $k c");
    cluster_elapse_ms(c, 5000);
    heal(c);
    expect_members(c, key, "c");
    shown_expire_in(c, 2, key, 1000);
    expect_nothing_left(c, 200000);
    cluster_stop(&c);
}

/* The pages of a deleted set go, and a new set under its key shows none of them meanwhile. Then all
 * nodes restart before they have swept: the scrub finds what is left. */
void scenario_deleted_pages_leave_nothing(struct cluster *c) {
    char key[32];
    c = begin(3, key);
    edit_many(c, 1, key, "SADD", 'a', 300);
    cluster_set(c, 2, key, "v");
    cluster_del(c, 2, key);
    edit_many(c, 1, key, "SADD", 'b', 4);
    expect_members(c, key, "b10 b11 b12 b13");
    cluster_elapse_ms(c, 30000);
    cluster_expect_true(c, pages_at(c, 2) < 8, "only the pages of the new set are left");
    expect_members(c, key, "b10 b11 b12 b13");
    cluster_crash(c, 3);
    cluster_del(c, 2, key);
    cluster_elapse_ms(c, 20);
    for (unsigned node = 1; node <= 3; node++) {
        if (node < 3) {
            cluster_crash(c, node);
        }
        world_node_conf(cluster_world(c), node - 1)->anti_entropy = true;
        cluster_restart(c, node);
    }
    heal(c);
    expect_nothing_left(c, 200000);
    cluster_stop(&c);
}

/* Adds the members `letter`0 and `letter`1. Returns the bytes that the cheaper write has sent. */
static uint64_t bytes_for_one(struct cluster *c, const char *key, char letter) {
    uint64_t least = UINT64_MAX;
    for (int digit = '0'; digit <= '1'; digit++) { /* see scenario_deltas.c for why two */
        struct network_stats before, after;
        network_stats(world_network(cluster_world(c)), &before);
        shown_run(c, 1, key, "SADD $k %c%c", letter, digit);
        cluster_elapse_ms(c, 20);
        network_stats(world_network(cluster_world(c)), &after);
        least = after.bytes - before.bytes < least ? after.bytes - before.bytes : least;
    }
    return least;
}

/* The key's object has 40 KB, of which a write sends only what changes. n3 misses one write. It
 * refuses the next, and takes it whole, though only frames with all objects of a write arrive. */
void scenario_paged_write_sends_little(struct cluster *c) {
    char key[32];
    struct world_conf conf = conf_for(3);
    conf.node.inline_elements = 2000;
    conf.node.r = 3;
    conf.node.anti_entropy = conf.node.read_repair = conf.node.hinted_handoff = false;
    conf.memory = true;
    c = begin_with(&conf, key);
    edit_many(c, 1, key, "SADD", 'a', 2500);
    cluster_elapse_ms(c, 20);
    cluster_expect_true(c, bytes_for_one(c, key, 'b') < 10000, "a write sends less than 10 KB");
    cluster_lose(c, 1, 3, WIRE_TOGETHER, 1);
    shown_run(c, 1, key, "SADD $k c");
    cluster_lose(c, 1, 3, WIRE_WRITE, 1000);
    cluster_lose(c, 1, 2, WIRE_TOGETHER, 1000);
    shown_run(c, 1, key, "SADD $k d");
    shown_ask(c, 1, key, "SCARD $k", "2504");
    cluster_stop(&c);
}

#define LONG_VALUE 400000

/* Begins a hash with one long field, whose other fields go to pages from the 60th on. */
static struct cluster *begin_long(struct world_conf *conf, char key[32]) {
    conf->node.inline_elements = 60;
    conf->node.journals_changes = conf->memory = conf->resident = true;
    struct cluster *c = begin_with(conf, key);
    shown_run(c, 1, key, "HSET $k long %0*d", LONG_VALUE, 1);
    cluster_elapse_ms(c, 1000);
    return c;
}

/* Adds `count` fields, one by one. Returns how often the long one has gone over the network. */
static uint64_t add_fields(struct cluster *c, const char *key, char letter, unsigned count) {
    struct network_stats before, after;
    network_stats(world_network(cluster_world(c)), &before);
    for (unsigned i = 0; i < count; i++) {
        shown_run(c, 1, key, "HSET $k %c%u 1", letter, i);
        cluster_elapse_ms(c, 5);
    }
    network_stats(world_network(cluster_world(c)), &after);
    return (after.bytes - before.bytes) / LONG_VALUE;
}

/* n2 and n3 are offline, so the writes rest on the hints of n4 and n5. Those are sent the whole
 * hash at first, and after they have missed a write. Later n2 has all from them. */
void scenario_fallback_is_sent_little(struct cluster *c) {
    char key[32];
    struct world_conf conf = conf_for(5);
    conf.node.anti_entropy = conf.node.read_repair = false;
    conf.node.w = 2;
    c = begin_long(&conf, key);
    cluster_crash(c, 2);
    cluster_crash(c, 3);
    cluster_elapse_ms(c, 8000);
    cluster_expect_true(c, add_fields(c, key, 'a', 20) == 2, "each is sent all of it once");
    cluster_lose(c, 1, 4, WIRE_WRITE, 1);
    cluster_expect_true(c, add_fields(c, key, 'b', 45) <= 2, "n4 alone needs all of it again");
    cluster_lose(c, 1, 4, WIRE_TOGETHER, 1);
    cluster_expect_true(c, add_fields(c, key, 'c', 1) == 0, "it is the same with pages");
    cluster_lose(c, 1, 5, WIRE_TOGETHER, 1);
    cluster_expect_true(c, add_fields(c, key, 'd', 4) <= 5, "and they catch up");
    cluster_expect_true(c, add_fields(c, key, 'e', 4) == 0, "for good");
    cluster_crash(c, 1);
    cluster_restart(c, 2);
    cluster_restart(c, 3);
    cluster_await_up(c, 2);
    cluster_elapse_ms(c, 8000);
    shown_ask(c, 2, key, "HLEN $k", "75");
    cluster_stop(&c);
}

/* Three nodes without hints and anti-entropy. n3 has missed the last write of the long hash. */
static struct cluster *begin_behind(char key[32], bool read_repair) {
    struct world_conf conf = conf_for(3);
    conf.node.anti_entropy = conf.node.hinted_handoff = false;
    conf.node.read_repair = read_repair;
    conf.node.protocol = PROTOCOL_WITHOUT_OWNERS;
    struct cluster *c = begin_long(&conf, key);
    cluster_lose(c, 1, 3, WIRE_WRITE, 1);
    (void)add_fields(c, key, 'a', 1);
    return c;
}

static const struct op *read_briefly(struct cluster *c, const char *key, uint32_t r) {
    const struct op order = {
        .kind = CLIENT_READ, .node = 2, .key = mem_blob(key, strlen(key)), .r = r, .brief = true};
    const struct op *read = cluster_await(c, cluster_ask(c, &order));
    blob_unref(order.key);
    return read;
}

/* First the turn that a brief read leads to repairs n3. Then n3 is behind again and only reads its
 * own copy, which is compared now and then. */
void scenario_brief_reads_repair(struct cluster *c) {
    char key[32];
    c = begin_behind(key, true);
    cluster_expect_true(c, read_briefly(c, key, 2)->err == RD_ETOOBIG, "the hash is not sent");
    shown_ask(c, 3, key, "HLEN $k", "2");
    cluster_elapse_ms(c, 20);
    cluster_expect_true(c, read_briefly(c, key, 2)->object.count == 2, "the turn has repaired n3");
    cluster_elapse_ms(c, 1000);
    cluster_lose(c, 1, 3, WIRE_WRITE, 1);
    (void)add_fields(c, key, 'b', 1);
    cluster_elapse_ms(c, 3000);
    unsigned reads = 0;
    while (reads < 1000 && read_briefly(c, key, 1)->object.count < 3) {
        cluster_elapse_ms(c, 1);
        reads++;
    }
    cluster_expect_true(c, reads > 0, "n3 was behind");
    cluster_expect_true(c, reads < 1000, "reads of one replica repair it too");
    cluster_stop(&c);
}

static const struct op *ask_by_digest(struct cluster *c, uint32_t node, enum client_op kind,
                                      const char *key) {
    const struct op order = {.kind = kind,
                             .node = node,
                             .key = mem_blob(key, strlen(key)),
                             .r = 3,
                             .monotonic = true,
                             .by_digest = true};
    const struct op *asked = cluster_await(c, cluster_ask(c, &order));
    blob_unref(order.key);
    return asked;
}

/* While n3 is behind, neither its copy nor another may pass for the newest. n4 has no copy. */
void scenario_digests_of_unequal_copies(struct cluster *c) {
    static const enum client_op kinds[] = {CLIENT_READ, CLIENT_REPLICAS, CLIENT_SYNC};
    char key[32];
    struct world_conf conf = conf_for(4);
    conf.node.anti_entropy = conf.node.hinted_handoff = conf.node.sloppy_quorum = false;
    conf.node.protocol = PROTOCOL_WITHOUT_OWNERS;
    c = begin_long(&conf, key);
    cluster_lose(c, 1, 3, WIRE_WRITE, 1);
    (void)add_fields(c, key, 'a', 1);
    for (uint32_t i = 0; i < 4 * 3; i++) {
        cluster_expect_true(c, ask_by_digest(c, i / 3, kinds[i % 3], key)->err == RD_ETOOBIG,
                            "unequal digests settle nothing");
    }
    cluster_hold(c, 2, 4);
    const struct op *early = ask_by_digest(c, 3, CLIENT_REPLICAS, key);
    cluster_expect_true(c, early->answered_us - early->asked_us < 100000,
                        "a silent replica is not waited for then");
    cluster_heal_all(c);
    (void)add_fields(c, key, 'b', 1);
    cluster_elapse_ms(c, 2000);
    const uint64_t digest = object_digest(&cluster_get(c, 1, key)->object);
    cluster_expect_true(c, ask_by_digest(c, 3, CLIENT_READ, key)->number == digest,
                        "equal ones are the answer");
    cluster_expect_true(c, ask_by_digest(c, 3, CLIENT_SYNC, key)->number == 3, "all have synced");
    const struct op *report = ask_by_digest(c, 3, CLIENT_REPLICAS, key);
    for (size_t i = 0; i < 3; i++) {
        cluster_expect_true(c, i < report->report_count && report->reports[i].current,
                            "all are current");
    }
    cluster_stop(&c);
}

/* Had each write counted as a large value on its way (cargo.h), everybody would wait some seconds
 * longer for an answer that is lost. In the second half the hash has pages. */
void scenario_busy_collection_stretches_time(struct cluster *c) {
    char key[32];
    struct world_conf conf = conf_for(3);
    c = begin_long(&conf, key);
    (void)add_fields(c, key, 'a', 120);
    cluster_lose(c, 1, 2, WIRE_TOGETHER, 1000);
    cluster_lose(c, 1, 3, WIRE_TOGETHER, 1000);
    const struct op *late = shown_send(c, 1, key, "HSET $k last 1");
    cluster_elapse_ms(c, conf.node.request_timeout_ms + 200);
    cluster_expect_true(c, late->answered, "a write fails after request-timeout");
    cluster_stop(&c);
}

/* ---- a queue --------------------------------------------------------------------------------- */

/* Pushes and pops `count` times ten elements, and returns the bytes of the list at n2. */
static uint64_t pass_through(struct cluster *c, const char *key, unsigned count) {
    for (unsigned i = 0; i < count; i++) {
        shown_run(c, 2, key, "RPUSH $k j j j j j j j j j j");
        shown_run(c, 2, key, "LPOP $k 10");
    }
    return object_bytes(&cluster_get(c, 2, key)->object);
}

/* Elements pass through a list that is never empty, with a restart and a node away. It stays as
 * small as it was, and when it is empty nothing is left. */
void scenario_queue_leaves_nothing(struct cluster *c) {
    char key[32];
    struct world_conf conf = conf_for(3);
    conf.node.inline_elements = 100; /* backlog_in_pages has the same with pages */
    c = begin_with(&conf, key);
    shown_run(c, 1, key, "RPUSH $k j");
    uint64_t first = pass_through(c, key, 20);
    cluster_crash(c, 1);
    cluster_restart(c, 1);
    cluster_await_up(c, 1);
    (void)pass_through(c, key, 100);
    cluster_crash(c, 1);
    cluster_elapse_ms(c, 8000);
    (void)pass_through(c, key, 200);
    cluster_restart(c, 1);
    heal(c);
    cluster_expect_true(c, pass_through(c, key, 100) < first + 100, "the list has not grown");
    shown_ask(c, 3, key, "LPOP $k 2", "j");
    expect_nothing_left(c, 60000);
    cluster_stop(&c);
}

/* One field has an expiry of its own. That says nothing of when the anchors expire. */
void scenario_anchors_with_two_lifetimes(struct cluster *c) {
    char key[32];
    c = begin(5, key);
    shown_run(c, 1, key, "HSET $k a 1 b 1 c 1 d 1\nHEXPIRE $k 1000000 FIELDS 1 a");
    cluster_elapse_ms(c, 20);
    shown_part(c);
    shown_expire_in(c, 2, key, 60000);
    shown_run(c, 1, key, "HSET $k e 2 f 3");
    heal(c);
    for (unsigned i = 0; i < 12; i++) {
        shown_run(c, 1, key, "HSET $k z 4");
        cluster_elapse_ms(c, 20);
    }
    shown_run(c, 1, key, "HDEL $k z");
    cluster_elapse_ms(c, 60000);
    shown_ask(c, 1, key, "HVALS $k", "2 3");
    cluster_stop(&c);
}
