/* Scenarios: keys with pages of release 0.2.0 become trees (compat/conversion.h). The homes of the
 * key are n1, n2 and n3. */
#include <stdio.h>
#include <string.h>

#include "replication/values/object_elements.h"
#include "sim/scenarios/old_rows.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_shown.h"
#include "sim/store/store_mem.h"
#include "sim/world/parts/mem.h"

enum { HOMES = 3, FIELDS = 60, STAMP_MS_SHIFT = 16, PATIENCE_MS = 60000 };

struct story {
    struct cluster *c;
    unsigned nodes;
    char name[32];
    struct old_key key;
};

/* A founded cluster whose nodes are all off, and an empty key. */
static void begin(struct story *story, unsigned nodes, enum kind kind) {
    static const unsigned homes[HOMES] = {1, 2, 3};
    struct world_conf conf;
    cluster_conf(&conf, nodes);
    conf.node.trace = false;
    conf.node.tree_node_entries = 4;
    conf.node.tombstone_grace_ms = 0;
    conf.check_every = 64;
    *story = (struct story){.c = cluster_make(&conf), .nodes = nodes};
    cluster_form(story->c);
    cluster_key_at(story->c, homes, nodes < HOMES ? nodes : HOMES, story->name);
    cluster_command(story->c, 1, "SADD other x");
    cluster_elapse_ms(story->c, 1000);
    const struct node *first = world_node(cluster_world(story->c), 0);
    story->key = (struct old_key){story->name, node_slot(first, story->name, strlen(story->name)),
                                  kind, .stamp = shown_wall_ms(story->c) << STAMP_MS_SHIFT};
    for (unsigned node = 1; node <= nodes; node++)
        cluster_crash(story->c, node);
}

static void put(struct story *story, unsigned depth, const char *name, const char *value) {
    old_key_put(&story->key, depth, resp_slice_text(name), resp_slice_text(value));
}

/* Fields "<letter>0" and so on, in the head and on three levels of pages. */
static void fill(struct story *story, char letter, unsigned count) {
    for (unsigned i = 0; i < count; i++) {
        char name[16];
        (void)snprintf(name, sizeof name, "%c%u", letter, i);
        put(story, i % 4, name, name + 1);
    }
}

static void plant(struct story *story, unsigned first, unsigned last, enum old_rows rows) {
    for (unsigned node = first; node <= last; node++)
        old_key_plant(&story->key, story->c, node, rows);
}

/* Starts all nodes but `absent`; 0: all. */
static void start_without(struct story *story, unsigned absent) {
    for (unsigned node = 1; node <= story->nodes; node++)
        if (node != absent)
            cluster_restart(story->c, node);
    for (unsigned node = 1; node <= story->nodes; node++)
        if (node != absent)
            cluster_await_up(story->c, node);
}

static void ask(struct story *story, const char *command, const char *reply) {
    shown_ask(story->c, story->nodes > 1 ? 2 : 1, story->name, command, reply);
}

static void count_unconverted(void *arg, enum store_space space, const struct store_row *row) {
    const struct resp_slice key = {row->key, row->key_len};
    struct object object = {0};
    if (space != STORE_OBJECTS)
        return;
    mem_must(object_decode_stored(row->value, &object));
    *(uint64_t *)arg += page_is_key(key) ? object_has_value(&object)
                                         : object.collection != NULL &&
                                               object.collection->summary.kinds >> KIND_HIDDEN != 0;
    object_free(&object);
}

static uint64_t count_left(const struct story *story) {
    struct world *world = cluster_world(story->c);
    uint64_t left = 0;
    for (unsigned i = 0; i < story->nodes; i++) {
        struct node_stats stats = {0};
        if (world_node(world, i) != NULL)
            node_stats(world_node(world, i), &stats);
        left += stats.conversions_pending;
        store_mem_each(world_disk(world, i)->store, count_unconverted, &left);
    }
    return left;
}

/* All nodes run, and no page is left. */
static void finish(struct story *story) {
    for (unsigned node = 1; node <= story->nodes; node++)
        if (world_node(cluster_world(story->c), node - 1) == NULL)
            cluster_restart(story->c, node);
    cluster_heal_all(story->c);
    for (unsigned ms = 0; ms < PATIENCE_MS && count_left(story) > 0; ms += 500)
        cluster_elapse_ms(story->c, 500);
    cluster_expect_true(story->c, count_left(story) == 0, "all is converted");
}

static void await_no_traces(struct story *story) {
    for (unsigned ms = 0; ms < 5 * PATIENCE_MS && shown_traces_left(story->c) > 0; ms += 5000)
        cluster_elapse_ms(story->c, 5000);
    cluster_expect_true(story->c, shown_traces_left(story->c) == 0, "no row is left");
}

static void end(struct story *story) {
    old_key_free(&story->key);
    cluster_stop(&story->c);
}

/* ---- all nodes are there --------------------------------------------------------------------- */

/* Each replica has other fields. One name is in the head and in two pages. */
static void tell_in_the_background(struct cluster *c) {
    struct story story;
    (void)c;
    begin(&story, 4, KIND_HASH);
    fill(&story, 'x', 8);
    old_key_delete(&story.key);
    fill(&story, 'a', FIELDS);
    put(&story, 0, "sum", "100");
    old_key_count(&story.key, 1, "sum", 20);
    old_key_count(&story.key, 2, "lone", 7);
    put(&story, 2, "twice", "older");
    plant(&story, 1, 1, OLD_ALL);
    story.key.writer = 1;
    old_key_count(&story.key, 3, "sum", 3);
    put(&story, 1, "twice", "newer");
    plant(&story, 2, 2, OLD_ALL);
    fill(&story, 'b', 8);
    plant(&story, 3, 3, OLD_ALL);
    finish(&story);
    ask(&story, "HLEN $k", "71");
    ask(&story, "HMGET $k sum lone twice a59 b7", "123 7 newer 59 7");
    ask(&story, "HEXISTS $k x1", "0");
    end(&story);
}

static void tell_on_one_node(struct cluster *c) {
    struct story story;
    (void)c;
    begin(&story, 1, KIND_ZSET);
    for (unsigned i = 0; i < FIELDS; i++) {
        char name[16];
        uint8_t score[SCORE_BYTES];
        (void)snprintf(name, sizeof name, "m%u", i);
        score_put(score, FIELDS - i);
        old_key_put(&story.key, 1 + i % 2, resp_slice_text(name),
                    (struct resp_slice){score, sizeof score});
    }
    plant(&story, 1, 1, OLD_ALL);
    start_without(&story, 0);
    ask(&story, "ZRANGE $k 0 2", "m59 m58 m57");
    finish(&story);
    ask(&story, "ZCARD $k", "60");
    end(&story);
}

static void tell_long_row(struct cluster *c) {
    struct story story;
    (void)c;
    begin(&story, HOMES, KIND_HASH);
    for (unsigned i = 0; i < 300; i++) {
        char name[16];
        (void)snprintf(name, sizeof name, "field%u", i);
        put(&story, 0, name, "value");
    }
    plant(&story, 1, HOMES, OLD_ALL);
    finish(&story);
    cluster_expect_true(story.c, object_has_nodes(&cluster_get(story.c, 3, story.name)->object),
                        "it has become a tree");
    ask(&story, "HLEN $k", "300");
    end(&story);
}

static void tell_expiry(struct cluster *c) {
    struct story story;
    (void)c;
    begin(&story, HOMES, KIND_HASH);
    story.key.expires_ms = (story.key.stamp >> STAMP_MS_SHIFT) + 30000;
    fill(&story, 'a', 20);
    story.key.expires_ms = 0;
    story.key.writer = 1;
    put(&story, 2, "stays", "1");
    plant(&story, 1, HOMES, OLD_ALL);
    finish(&story);
    ask(&story, "HLEN $k", "21");
    cluster_elapse_ms(story.c, 30000);
    ask(&story, "HKEYS $k", "stays");
    end(&story);
}

/* ---- rows without pages ---------------------------------------------------------------------- */

static bool has_leaves_of_n1(const struct story *story, unsigned node) {
    struct world *world = cluster_world(story->c);
    const uint16_t slot = story->key.slot;
    uint64_t first[STORE_LEAVES_PER_SLOT], own[STORE_LEAVES_PER_SLOT];
    store_leaves(world_disk(world, 0)->store, slot, slot, first);
    store_leaves(world_disk(world, node - 1)->store, slot, slot, own);
    return memcmp(first, own, sizeof own) == 0;
}

static void expect_converged(struct story *story, const char *text) {
    for (unsigned round = 0; round < 3 && cluster_repair(story->c) > 0; round++) {
    }
    for (unsigned node = 1; node <= HOMES; node++) {
        shown_expect_stored(story->c, node, story->name, text);
        cluster_expect_true(story->c, has_leaves_of_n1(story, node), "the Merkle leaves are equal");
    }
}

/* A store has an old row under another digest than its translation. The replicas have the same old
 * row, or n3 has none, or an older one, or one beside it. */
static void tell_old_rows_converge(struct cluster *c) {
    enum { EQUAL, MISSING, OLDER, CONCURRENT, CASES };
    (void)c;
    for (unsigned third = EQUAL; third < CASES; third++) {
        struct story story;
        begin(&story, HOMES, KIND_HASH);
        put(&story, 0, "a", "1");
        if (third == OLDER)
            plant(&story, 3, 3, OLD_ALL);
        put(&story, 0, "b", "2");
        plant(&story, 1, third == EQUAL ? HOMES : 2, OLD_ALL);
        if (third == CONCURRENT) {
            old_key_free(&story.key);
            story.key.writer = 1;
            put(&story, 0, "c", "3");
            plant(&story, 3, 3, OLD_ALL);
        }
        finish(&story);
        expect_converged(&story, third == CONCURRENT ? "a=1 b=2 c=3" : "a=1 b=2");
        ask(&story, "HSET $k c 4", third == CONCURRENT ? "0" : "1");
        expect_converged(&story, "a=1 b=2 c=4");
        end(&story);
    }
}

/* Nobody asks for it. */
static void tell_old_row_is_reaped(struct cluster *c) {
    (void)c;
    for (unsigned copies = 1; copies <= HOMES; copies++) {
        struct story story;
        begin(&story, HOMES, KIND_HASH);
        story.key.expires_ms = story.key.due_ms = (story.key.stamp >> STAMP_MS_SHIFT) + 30000;
        put(&story, 0, "a", "1");
        plant(&story, 1, copies, OLD_ALL);
        start_without(&story, 0);
        cluster_del(story.c, 1, "other");
        cluster_elapse_ms(story.c, PATIENCE_MS);
        (void)cluster_repair(story.c);
        await_no_traces(&story);
        end(&story);
    }
}

/* ---- faults ---------------------------------------------------------------------------------- */

/* n3 is away with a write, of which the others have the rows `seen`. */
static void write_late(enum old_rows seen) {
    struct story story;
    begin(&story, HOMES, KIND_HASH);
    fill(&story, 'a', 20);
    old_key_count(&story.key, 2, "count", 1000);
    plant(&story, 1, 2, OLD_ALL & ~seen);
    old_key_count(&story.key, 2, "count", 1001);
    story.key.writer = 1;
    put(&story, 3, "late", "1");
    plant(&story, 1, 2, seen);
    plant(&story, 3, 3, OLD_ALL);
    start_without(&story, 3);
    ask(&story, "HDEL $k a0 a1 a2 a3", "4");
    ask(&story, "HSET $k a5 new", "0");
    ask(&story, "HINCRBY $k count 10", seen == OLD_PAGES ? "1011" : "1010");
    ask(&story, "HEXISTS $k late", "0");
    finish(&story);
    ask(&story, "HMGET $k late count a5", "1 1011 new");
    ask(&story, "HLEN $k", "18");
    end(&story);
}

static void tell_page_written_during_conversion(struct cluster *c) {
    (void)c;
    write_late(0);
}

static void tell_late_page(struct cluster *c) {
    (void)c;
    write_late(OLD_HEAD);
}

static void tell_late_marker(struct cluster *c) {
    (void)c;
    write_late(OLD_PAGES);
}

static void tell_minority(struct cluster *c) {
    struct story story;
    (void)c;
    begin(&story, 5, KIND_HASH);
    fill(&story, 'a', 20);
    plant(&story, 1, HOMES, OLD_ALL);
    cluster_cut(story.c, 1, 2);
    cluster_restart(story.c, 1);
    cluster_restart(story.c, 4);
    cluster_elapse_ms(story.c, 20000);
    struct op *op = cluster_await(story.c, shown_send(story.c, 1, story.name, "HDEL $k a1"));
    cluster_expect_true(story.c, op->err == RD_ENOQUORUM, "one home replica converts nothing");
    finish(&story);
    ask(&story, "HLEN $k", "20");
    end(&story);
}

/* One node after the other, or all together, lose what they have not synced, again and again. */
static void tell_kills(struct cluster *c) {
    struct story story;
    (void)c;
    begin(&story, HOMES, KIND_HASH);
    fill(&story, 'a', 4 * FIELDS);
    old_key_count(&story.key, 2, "count", 5);
    plant(&story, 1, HOMES, OLD_ALL);
    start_without(&story, 0);
    unsigned interrupted = 0;
    for (unsigned round = 0; round < 12; round++) {
        const unsigned victim = round % (HOMES + 1);
        struct op *op = shown_send(story.c, 1 + (round + 1) % HOMES, story.name, "HLEN $k");
        cluster_elapse_ms(story.c, 15 + 3 * round);
        for (unsigned node = 1; node <= HOMES; node++)
            if (victim == node || victim == 0)
                cluster_crash_losing_unsynced(story.c, node);
        for (unsigned node = 1; node <= HOMES; node++)
            if (victim == node || victim == 0)
                cluster_restart(story.c, node);
        interrupted += op->result == NULL;
        if (op->result != NULL)
            cluster_expect_reply(story.c, op, "241");
        cluster_await_up(story.c, 1 + round % HOMES);
    }
    cluster_expect_true(story.c, interrupted >= 4, "the first kills come before it has ended");
    finish(&story);
    ask(&story, "HLEN $k", "241");
    ask(&story, "HGET $k count", "5");
    end(&story);
}

static void restart_all(struct story *story) {
    cluster_elapse_ms(story->c, 2000);
    for (unsigned node = 1; node <= story->nodes; node++)
        cluster_crash(story->c, node);
    start_without(story, 0);
}

/* The nodes forget that a restore is under way, and the key is read meanwhile. */
static void tell_restore(struct cluster *c) {
    struct story story;
    (void)c;
    begin(&story, HOMES, KIND_HASH);
    fill(&story, 'a', 20);
    start_without(&story, 0);
    old_key_adopt(&story.key, story.c, OLD_HEAD);
    restart_all(&story);
    ask(&story, "HLEN $k", "5");
    cluster_elapse_ms(story.c, 5000);
    old_key_adopt(&story.key, story.c, OLD_PAGES);
    restart_all(&story);
    finish(&story);
    ask(&story, "HLEN $k", "20");
    end(&story);
}

/* Afterwards nothing is left on any disk. */
static void tell_deleted(struct cluster *c) {
    struct story story;
    (void)c;
    begin(&story, HOMES, KIND_HASH);
    fill(&story, 'a', FIELDS);
    plant(&story, 1, HOMES, OLD_ALL);
    start_without(&story, 3);
    cluster_del(story.c, 1, story.name);
    ask(&story, "SADD $k fresh", "1");
    finish(&story);
    ask(&story, "SMEMBERS $k", "fresh");
    cluster_del(story.c, 1, story.name);
    cluster_del(story.c, 1, "other");
    await_no_traces(&story);
    end(&story);
}

static const struct scenario scenarios[] = {
    {"pages_are_converted", "replicas that differ end with one tree, and no command asks for it", 0,
     tell_in_the_background},
    {"command_waits_for_conversion", "a single node shows all members at once", 0,
     tell_on_one_node},
    {"long_row_is_split", "a long old row becomes a tree without being written", 0, tell_long_row},
    {"moved_elements_expire", "each one when its markers would have", 0, tell_expiry},
    {"old_rows_converge", "equal and different old rows end with equal Merkle leaves", 0,
     tell_old_rows_converge},
    {"old_row_is_reaped", "an expired collection goes without being read", 0,
     tell_old_row_is_reaped},
    {"page_written_during_conversion", "what an absent replica has added is moved when it is back",
     0, tell_page_written_during_conversion},
    {"page_comes_after_conversion", "a marker is remembered until its element has come", 0,
     tell_late_page},
    {"anchor_comes_after_conversion", "an element that looks dead is kept until all are there", 0,
     tell_late_marker},
    {"minority_converts", "a key with pages takes no command without a majority", 0, tell_minority},
    {"killed_during_conversion", "nothing is lost or counted twice", 0, tell_kills},
    {"pages_restored_after_their_head", "markers outlast a restart between the two", 0,
     tell_restore},
    {"deleted_before_conversion", "the pages of a deleted key go, and bring nothing back", 0,
     tell_deleted},
};

const struct scenario *scenario_list_conversion(size_t *count) {
    *count = sizeof scenarios / sizeof *scenarios;
    return scenarios;
}
