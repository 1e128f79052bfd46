/* sim/scenario_trees: see scenario_trees.h. */
#include "sim/scenarios/scenario_trees.h"

#include "replication/values/object_elements.h"
#include "sim/checks/check_trees.h"
#include "sim/world/parts/mem.h"
#include "sim/world/trees.h"

#define NOTICE_MS 3000

struct world_conf tree_conf(unsigned nodes) {
    struct world_conf conf;
    cluster_conf(&conf, nodes);
    conf.node.r = conf.node.w = 1;
    conf.node.anti_entropy = conf.node.hinted_handoff = conf.node.trace = false;
    conf.node.tree_cache_bytes = 1;
    conf.check_every = 16;
    return conf;
}

struct tree_stage tree_begin_with(const struct world_conf *conf, const char *command) {
    struct tree_stage s = {.c = cluster_make(conf)};
    cluster_form(s.c);
    shown_begin(s.c, s.key);
    shown_run(s.c, 1, s.key, "SADD {$k}other x"); /* the cluster's level rises */
    cluster_elapse_ms(s.c, 100);
    if (command != NULL)
        tree_run(&s, 1, command);
    return s;
}

struct tree_stage tree_begin(const char *command) {
    const struct world_conf conf = tree_conf(3);
    return tree_begin_with(&conf, command);
}

void tree_run(struct tree_stage *s, unsigned node, const char *command) {
    shown_run(s->c, node, s->key, "%s", command);
    cluster_elapse_ms(s->c, 100);
}

void tree_isolate(struct tree_stage *s, unsigned node) {
    cluster_isolate(s->c, node);
    cluster_elapse_ms(s->c, NOTICE_MS);
}

void tree_isolate_all(struct tree_stage *s) {
    cluster_isolate(s->c, 1);
    tree_isolate(s, 2);
}

static void begin_meeting(struct tree_stage *s, unsigned a, unsigned b) {
    cluster_heal(s->c, a, b);
    cluster_elapse_ms(s->c, 2 * NOTICE_MS);
    (void)cluster_get_r_later(s->c, a, s->key, 2);
}

void tree_meet(struct tree_stage *s, unsigned a, unsigned b) {
    begin_meeting(s, a, b);
    cluster_elapse_ms(s->c, 1000);
    tree_isolate_all(s);
}

struct object tree_object(struct tree_stage *s, unsigned node) {
    struct object object = {0};
    struct trees trees;
    trees_read(world_disk(cluster_world(s->c), node - 1), &trees);
    const struct stored_head *head = trees_find(&trees, resp_slice_text(s->key));
    if (head != NULL)
        mem_must(object_copy(&head->object, &object));
    trees_free(&trees);
    return object;
}

bool tree_is_readable(struct tree_stage *s, unsigned node) {
    struct collection_reader reader;
    struct trees trees;
    bool is = true;
    trees_read(world_disk(cluster_world(s->c), node - 1), &trees);
    const struct stored_head *head = trees_find(&trees, resp_slice_text(s->key));
    for (unsigned tree = 0; head != NULL && tree < COLLECTION_TREES; tree++) {
        const struct tree_access access = trees_access(&trees, head);
        collection_read(head->object.collection, &access, &reader);
        is &= collection_load_ranks(&reader.trees[tree], 0, UINT64_MAX) == RD_OK;
    }
    trees_free(&trees);
    return is;
}

static bool has_a_part(struct tree_stage *s, unsigned node) {
    struct object object = tree_object(s, node);
    const struct ormap_slices *clock = object.collection != NULL ? &object.collection->clock : NULL;
    const bool has = clock != NULL && clock->count > 0 && clock->items[0].range.high.len > 0;
    object_free(&object);
    return has;
}

static void expect_no_false_claim(struct tree_stage *s, unsigned a, unsigned b) {
    struct object objects[] = {tree_object(s, a), tree_object(s, b)};
    struct buf texts[2] = {0};
    shown_stored(s->c, a, s->key, &texts[0]);
    shown_stored(s->c, b, s->key, &texts[1]);
    const bool has_equal_clock = !object_has_gaps(&objects[0]) && !object_has_gaps(&objects[1]) &&
                                 version_descends(&objects[0].version, &objects[1].version) &&
                                 version_descends(&objects[1].version, &objects[0].version);
    const int order = resp_slice_compare(resp_slice_of(&texts[0]), resp_slice_of(&texts[1]));
    cluster_expect_true(s->c, !has_equal_clock || order == 0, "equal clocks mean equal elements");
    for (size_t i = 0; i < 2; i++) {
        object_free(&objects[i]);
        buf_free(&texts[i]);
    }
}

void tree_meet_briefly(struct tree_stage *s, unsigned from, unsigned to) {
    cluster_keep(s->c, from, to, WIRE_PULL_ANSWER, 1);
    cluster_heal(s->c, from, to);
    for (unsigned ms = 0; !has_a_part(s, to); ms += 100) {
        cluster_expect_true(s->c, ms < 4 * NOTICE_MS, "the first piece arrives");
        (void)cluster_get_r_later(s->c, from, s->key, 2);
        cluster_elapse_ms(s->c, 50);
        const size_t pieces = cluster_release(s->c);
        cluster_keep(s->c, from, to, WIRE_PULL_ANSWER, pieces > 0 ? UINT32_MAX : 1);
        cluster_elapse_ms(s->c, 50);
        expect_no_false_claim(s, from, to);
    }
    tree_isolate_all(s);
    (void)cluster_release(s->c); /* their links are gone */
    cluster_expect_true(s->c, has_a_part(s, to), "the others do not");
}

uint64_t tree_bytes_sent(struct tree_stage *s) {
    struct network_stats stats;
    network_stats(world_network(cluster_world(s->c)), &stats);
    return stats.bytes;
}

void tree_damage(struct tree_stage *s, unsigned node, enum collection_tree tree, uint32_t height,
                 bool erases) {
    struct disk *disk = world_disk(cluster_world(s->c), node - 1);
    struct collection_reader reader;
    struct btree_node view;
    struct trees trees;
    trees_read(disk, &trees);
    const struct stored_head *head = trees_find(&trees, resp_slice_text(s->key));
    cluster_expect_true(s->c, head != NULL, "the node has the key");
    const struct tree_access access = trees_access(&trees, head);
    collection_read(head->object.collection, &access, &reader);
    struct btree_child child = btree_top(&reader.trees[tree]);
    cluster_expect_true(s->c, child.height > height, "the tree is that high");
    while (child.height > height) {
        mem_must(btree_open(&reader.trees[tree], &child, &view));
        child = btree_node_child(&view, view.count / 2);
    }
    const struct stored_node name = {
        .slot = head->slot, .tree_id = head->object.collection->tree_id, .number = child.number};
    cluster_expect_true(s->c, trees_hurt_node(disk, name, erases), "there is a row to damage");
    trees_free(&trees);
}

void tree_heal(struct tree_stage *s) {
    cluster_heal_all(s->c);
    for (unsigned node = 1; node <= 3; node++)
        cluster_await_up(s->c, node);
    cluster_elapse_ms(s->c, NOTICE_MS);
    for (unsigned round = 0; round < 3 && cluster_repair(s->c) > 0; round++) {
    }
}

/* A gap that all replicas have is closed by the next round of tombstone GC. */
static void await_closed_gaps(struct tree_stage *s) {
    for (unsigned second = 0; second < 10; second++) {
        struct object object = tree_object(s, 1);
        const bool has_gaps = object_has_gaps(&object);
        object_free(&object);
        if (!has_gaps)
            return;
        cluster_elapse_ms(s->c, 1000);
    }
}

void tree_end(struct tree_stage *s, const char *text) {
    struct buf violation = {0};
    tree_heal(s);
    await_closed_gaps(s);
    struct object first = tree_object(s, 1);
    for (unsigned node = 1; node <= 3; node++) {
        struct object object = tree_object(s, node);
        if (text != NULL)
            shown_expect_stored(s->c, node, s->key, text);
        cluster_expect_true(s->c, object_equal(&object, &first), "the replicas are equal");
        cluster_expect_true(s->c, !object_has_gaps(&object), "they have no gaps");
        cluster_expect_true(s->c, tree_is_readable(s, node), "they have no damage");
        object_free(&object);
    }
    object_free(&first);
    check_trees_in_the_end(cluster_world(s->c), &violation);
    mem_append(&violation, "", 1);
    cluster_expect_true(s->c, buf_len(&violation) == 1, (const char *)buf_data(&violation));
    buf_free(&violation);
    cluster_stop(&s->c);
}
