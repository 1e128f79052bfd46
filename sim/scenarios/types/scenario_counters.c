/* Scenarios: counters that are changed in several places at once.
 * Most are named after what goes wrong with a simpler rule, and are told twice: of a string, and
 * of the field of a hash. */
#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "replication/values/counting.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_shown.h"
#include "sim/world/parts/mem.h"
#include "sim/world/stored.h"

/* One telling of a story. */
struct tale {
    struct cluster *c;
    char key[32];
    const char *field; /* "": a string */
};

static void add(const struct tale *t, unsigned node, int amount) {
    shown_run(t->c, node, t->key, "%sINCRBY $k %s %d", t->field[0] != 0 ? "H" : "", t->field,
              amount);
    cluster_elapse_ms(t->c, 20);
}

/* A string is set and deleted by plain writes, which read nothing first. */
static void set(const struct tale *t, unsigned node, const char *value) {
    shown_run(t->c, node, t->key, "%sSET $k %s %s", t->field[0] != 0 ? "H" : "", t->field, value);
    cluster_elapse_ms(t->c, 20);
}

static void delete(const struct tale *t, unsigned node) {
    shown_run(t->c, node, t->key, "%sDEL $k %s", t->field[0] != 0 ? "H" : "", t->field);
    cluster_elapse_ms(t->c, 20);
}

static void expire_in(const struct tale *t, unsigned node, uint64_t ms) {
    shown_expire_in(t->c, node, t->key, ms);
    cluster_elapse_ms(t->c, 20);
}

static void expect(const struct tale *t, const char *value) {
    char text[64];
    bool named = t->field[0] != 0 && value[0] != 0;
    snprintf(text, sizeof text, "%s%s%s", named ? t->field : "", named ? "=" : "", value);
    shown_expect_in_the_end(t->c, t->key, text);
}

/* What n1 has stored of the key; to be freed. */
static struct object stored(const struct tale *t) {
    struct stored_copy copies[3];
    struct blob *key = mem_blob(t->key, strlen(t->key));
    size_t count = stored_copies(cluster_world(t->c), key, copies, 3);
    for (size_t i = 1; i < count; i++) {
        object_free(&copies[i].object);
    }
    blob_unref(key);
    return copies[0].object;
}

static void tell_twice(struct cluster *c, void (*story)(const struct tale *t)) {
    struct tale t = {.c = c, .field = "f"};
    shown_begin(c, t.key);
    story(&t);
    cluster_del(c, 1, t.key);
    t.field = "";
    expect(&t, "");
    story(&t);
}

static void restart(struct cluster *c, unsigned node) {
    cluster_crash(c, node);
    cluster_restart(c, node);
    for (unsigned other = 1; other <= 5; other++) {
        cluster_await_up(c, other);
    }
    cluster_elapse_ms(c, 3000);
}

static void both_sides_count(const struct tale *t) {
    set(t, 3, "100");
    add(t, 2, 1);
    shown_part(t->c);
    add(t, 1, 10);
    add(t, 2, 1000);
    add(t, 4, 10);
    add(t, 5, -3);
    expect(t, "1118");
    add(t, 3, 2);
    expect(t, "1120");
}

void scenario_both_sides_count(struct cluster *c) {
    tell_twice(c, both_sides_count);
}

/* n1 counts 5, n2 deletes that, n1 does not know it and counts 1. */
static void del_forgets_what_it_saw(const struct tale *t) {
    add(t, 1, 5);
    shown_part(t->c);
    delete(t, 2);
    add(t, 1, 1);
    expect(t, "1");
    add(t, 1, 1);
    expect(t, "2");
}

void scenario_del_forgets_what_it_saw(struct cluster *c) {
    tell_twice(c, del_forgets_what_it_saw);
}

/* Of two SETs the older one has seen more of n1's part. */
static void seen_of_the_winner_only(const struct tale *t) {
    add(t, 1, 5);
    cluster_isolate(t->c, 3);
    add(t, 1, 20);
    shown_part(t->c);
    set(t, 2, "100");
    add(t, 1, 1);
    cluster_isolate(t->c, 2);
    cluster_crash(t->c, 5); /* with what it keeps for n3 */
    cluster_elapse_ms(t->c, 3000);
    struct op *alone =
        shown_send(t->c, 3, t->key, "%sSET $k %s 1000", t->field[0] != 0 ? "H" : "GET", t->field);
    alone->r = alone->w = 1;
    (void)shown_word(t->c, alone);
    cluster_restart(t->c, 5);
    expect(t, "1001");
}

void scenario_seen_of_the_winner_only(struct cluster *c) {
    tell_twice(c, seen_of_the_winner_only);
}

/* n1 deletes its part and begins anew; n2 sets the counter, and has seen the old part only. */
static void floor_of_an_older_part(const struct tale *t) {
    add(t, 1, 5);
    shown_part(t->c);
    delete(t, 1);
    add(t, 1, 1);
    set(t, 2, "7");
    expect(t, "8");
}

void scenario_floor_of_an_older_part(struct cluster *c) {
    tell_twice(c, floor_of_an_older_part);
}

/* n1 starts again and goes on counting, while n2 sets the counter. */
static void sum_moved_to_a_new_actor(const struct tale *t) {
    add(t, 1, 5);
    restart(t->c, 1);
    shown_part(t->c);
    set(t, 2, "7");
    add(t, 1, 1);
    expect(t, "8");
}

void scenario_sum_moved_to_a_new_actor(struct cluster *c) {
    tell_twice(c, sum_moved_to_a_new_actor);
}

/* Both sides count and give the key an expiry, as a rate limiter does. Then n2 gives it one that
 * n1 does not hear of. */
static void expire_takes_all(const struct tale *t) {
    add(t, 1, 5);
    shown_part(t->c);
    for (unsigned node = 1; node <= 2; node++) {
        add(t, node, 10);
        expire_in(t, node, 3600000);
    }
    expect(t, "25");
    shown_part(t->c);
    expire_in(t, 2, 60000);
    add(t, 1, 1);
    expect(t, "26");
    cluster_elapse_ms(t->c, 60000);
    expect(t, "");
    add(t, 1, 1);
    expect(t, "1");
}

void scenario_expire_takes_what_it_saw(struct cluster *c) {
    tell_twice(c, expire_takes_all);
}

/* One side gives the key a later expiry. The increment of the other side gets that too. */
static void increment_keeps_the_old_expiry(const struct tale *t) {
    for (unsigned has_counted = 0; has_counted < 2; has_counted++) {
        set(t, 1, has_counted ? "5" : "6");
        if (has_counted)
            add(t, 1, 1);
        expire_in(t, 1, 60000);
        shown_part(t->c);
        expire_in(t, 2, 200000);
        add(t, 1, 10);
        expect(t, "16");
        cluster_elapse_ms(t->c, 60000);
        expect(t, "16");
        cluster_elapse_ms(t->c, 140000);
        expect(t, "");
    }
}

/* A rate limiter counts on after its EXPIRE. A later increment on the other side has no expiry, but
 * is no PERSIST. */
static void increment_prolongs_nothing(const struct tale *t) {
    shown_part(t->c);
    add(t, 1, 1);
    expire_in(t, 1, 60000);
    add(t, 1, 99);
    add(t, 2, 1);
    expect(t, "101");
    cluster_elapse_ms(t->c, 60000);
    expect(t, "");
}

static void increments_beside_expiries(const struct tale *t) {
    increment_keeps_the_old_expiry(t);
    increment_prolongs_nothing(t);
}

void scenario_increment_keeps_the_old_expiry(struct cluster *c) {
    tell_twice(c, increments_beside_expiries);
}

/* The first home starts again and again. In the end the counter is deleted, and leaves no row. */
static void a_part_for_each_start(const struct tale *t) {
    struct world *world = cluster_world(t->c);
    for (unsigned i = 0; i < 3 * COUNTING_PARTS; i++) {
        add(t, 2, 1);
        struct object object = stored(t);
        cluster_expect_true(t->c, object.count <= COUNTING_PARTS + 2, "parts are gathered");
        object_free(&object);
        restart(t->c, 1);
    }
    expect(t, "12");
    delete(t, 1);
    for (uint32_t i = 0; i < world_nodes(world); i++) {
        node_set_tombstone_grace(world_node(world, i), 0);
    }
    cluster_elapse_ms(t->c, 60000);
    cluster_expect_stored(t->c, 1, t->key, "nothing");
}

void scenario_a_part_for_each_start(struct cluster *c) {
    tell_twice(c, a_part_for_each_start);
}

/* A client reads a counter, which is incremented before it writes with that context. */
void scenario_context_of_a_counter(struct cluster *c) {
    struct tale t = {.c = c, .field = ""};
    shown_begin(c, t.key);
    cluster_command(c, 1, "HINCRBY hash f 1");
    set(&t, 2, "10");
    add(&t, 1, 1);
    const struct op *read = cluster_get(c, 2, t.key);
    add(&t, 1, 1);
    cluster_dynset(c, 2, t.key, NULL, read);
    cluster_expect(c, 3, t.key, "12");
    const struct op *written = cluster_dynset(c, 2, t.key, "100", read);
    cluster_expect(c, 3, t.key, "100 12");
    cluster_dynset(c, 2, t.key, NULL, written);
    cluster_expect(c, 3, t.key, "12");
    add(&t, 1, 1);
    cluster_expect(c, 3, t.key, "13");
    cluster_dynset(c, 2, t.key, "200", NULL);
    add(&t, 1, 1);
    cluster_expect(c, 3, t.key, "201");
    written = cluster_dynset(c, 2, t.key, "7", cluster_get(c, 2, t.key));
    cluster_dynset(c, 2, t.key, "8", written);
    cluster_expect(c, 3, t.key, "8");
}

/* Cuts `node` and n5 off from the others. */
static void cut_off_with_n5(struct cluster *c, unsigned node) {
    for (unsigned other = 1; other < 5; other++) {
        if (other != node) {
            cluster_cut(c, other, node);
            cluster_cut(c, other, 5);
        }
    }
    cluster_elapse_ms(c, 3000);
}

/* A client reads 20 more than `node` has, and writes `value` there. Meanwhile n1 counts 1. */
static void write_ahead(const struct tale *t, unsigned node, const char *value) {
    cut_off_with_n5(t->c, node);
    add(t, 1, 20);
    const struct op *read = cluster_get(t->c, 2, t->key);
    add(t, 1, 1);
    cluster_dynset(t->c, node, t->key, value, read);
    expect(t, value != NULL ? "101" : "1");
}

/* The context of a DYNSET covers the floor that it has left, and goes to nodes that lack it. */
static void write_ahead_of_a_floor(const struct tale *t) {
    const struct op *read = cluster_get(t->c, 2, t->key);
    cluster_isolate(t->c, 4);
    cut_off_with_n5(t->c, 3);
    add(t, 1, 1);
    const struct op *written = cluster_dynset(t->c, 3, t->key, "7", read);
    struct op *alone = cluster_dynset_later(t->c, 4, t->key, "100", written);
    alone->w = 1;
    cluster_expect_outcome(t->c, alone, RD_OK);
    expect(t, "101");
}

void scenario_context_ahead_of_a_counter(struct cluster *c) {
    struct tale t = {.c = c, .field = ""};
    shown_begin(c, t.key);
    for (unsigned node = 3; node <= 4; node++) { /* a home replica, and a fallback */
        write_ahead(&t, node, "100");
        write_ahead(&t, node, NULL);
    }
    write_ahead_of_a_floor(&t);
}

/* Clients at all nodes keep the log busy, and followers answer at different times. That must not
 * put off folding for so long that the removal sees more than ORMAP_KEPT_INCREMENTS. */
void scenario_removal_of_a_busy_counter(struct cluster *c) {
    enum { CLIENTS = 30, INCREMENTS = 2000 };
    struct tale t = {.c = c, .field = "f"};
    struct op *ops[CLIENTS] = {0};
    shown_begin(c, t.key);
    world_network_conf(cluster_world(c))->delay_mean_us = 300;
    for (unsigned sent = 0; sent < INCREMENTS; (void)world_step(cluster_world(c), UINT64_MAX)) {
        for (unsigned i = 0; i < CLIENTS; i++) {
            if (ops[i] == NULL || ops[i]->answered) {
                ops[i] = shown_send(c, 1 + i % 5, t.key, "HINCRBY $k f 1");
                sent++;
            }
        }
    }
    cluster_elapse_ms(c, 100);
    cut_off_with_n5(c, 3);
    delete(&t, 3);
    for (unsigned i = 0; i < 100; i++) {
        add(&t, 1, 1);
    }
    expect(&t, "100");
}
