/* sim/check_trees: see check_trees.h. */
#include "sim/checks/check_trees.h"

#include "replication/replica/trees/node_list.h"
#include "replication/version/bytes.h"
#include "sim/world/parts/mem.h"
#include "sim/world/trace.h"
#include "sim/world/trees.h"

#define SECOND_US UINT64_C(1000000)
#define ERASING_US (60 * SECOND_US)

/* `head` may be NULL. */
static void violated(struct buf *violation, uint32_t machine, const char *word, const char *what,
                     const struct stored_head *head) {
    if (buf_len(violation) > 0)
        return;
    mem_printf(violation, "%s: on n%u %s", word, machine + 1, what);
    if (head != NULL) {
        mem_printf(violation, head->is_hint ? " in the hint of " : " in ");
        trace_text_bytes(violation, head->key->bytes, head->key->len);
    }
}

/* ---- one disk -------------------------------------------------------------------------------- */

static bool reach_all(const struct btree *tree) {
    struct btree_walk walk;
    bool is_whole = true;
    for (btree_walk_begin(&walk, tree, (struct btree_range){0}); btree_walk_next(&walk);)
        is_whole &= btree_walk_enter(&walk) == RD_OK;
    return is_whole;
}

/* Of trees that are whole. One of scores may be missing until the next join. */
static bool scores_match(const struct btree *elements, const struct btree *scores) {
    struct btree_cursor cursor = {0};
    struct btree_entry member;
    uint64_t members = 0;
    bool match = true;
    for (uint64_t rank = 0; scores->root.len > 0 && rank < btree_top(elements).count; rank++) {
        mem_must(btree_at(elements, &cursor, rank, &member));
        if (member.key.data[0] != KIND_ZSET)
            continue;
        const struct resp_slice name = element_key_name(member.key);
        uint8_t *room = mem_zero(SCORE_BYTES + name.len);
        match &= btree_find(scores, score_key_write(element_score(member.value), name, room),
                            &member.value) == RD_OK;
        free(room);
        members++;
    }
    return match && members == btree_top(scores).count;
}

/* The eraser may have taken any of them already. */
static void reach_dropped(struct trees *trees, struct stored_node name) {
    struct stored_node *node = trees_node(trees, name.slot, name.tree_id, name.number);
    if (node == NULL || node->row == NULL)
        return;
    const struct btree_node view =
        btree_node_of((struct resp_slice){node->row->bytes, node->row->len});
    node->is_reached = true;
    for (uint32_t i = 0; view.height > 0 && i < view.count; i++) {
        name.number = btree_node_child(&view, i).number;
        reach_dropped(trees, name);
    }
}

/* False if one of them is part of a tree already. */
static bool reach_listed(struct trees *trees, const struct stored_node *list) {
    bool are_spare = true;
    for (size_t at = 0; list->row != NULL && at < list->row->len; at += NODE_LIST_NUMBER_BYTES) {
        struct stored_node *node =
            trees_node(trees, list->slot, list->tree_id, bytes_get_u64(list->row->bytes + at));
        are_spare &= node == NULL || !node->is_reached;
        if (node != NULL)
            node->is_reached = true;
    }
    return are_spare;
}

static void check_disk(const struct disk *disk, struct buf *violation) {
    struct trees trees;
    trees_read(disk, &trees);
    for (size_t i = 0; i < trees.head_count; i++) {
        const struct stored_head *head = &trees.heads[i];
        const struct tree_access access = trees_access(&trees, head);
        struct collection_reader reader;
        bool is_whole = true;
        collection_read(head->object.collection, &access, &reader);
        for (unsigned tree = 0; tree < COLLECTION_TREES; tree++)
            is_whole &= reach_all(&reader.trees[tree]);
        if (!is_whole && !trees_were_hurt(disk, head->slot))
            violated(violation, disk->node, "torn", "a node is missing", head);
        if (is_whole && !scores_match(&reader.trees[TREE_ELEMENTS], &reader.trees[TREE_SCORES]))
            violated(violation, disk->node, "disordered", "the scores are not the members'", head);
    }
    for (size_t i = 0; i < trees.list_count; i++)
        if (!reach_listed(&trees, &trees.lists[i]))
            violated(violation, disk->node, "torn", "a node of a tree is to be erased", NULL);
    for (size_t i = 0; i < trees.dropped_count; i++)
        reach_dropped(&trees, trees.dropped[i]);
    for (size_t i = 0; i < trees.node_count; i++)
        if (!trees.nodes[i].is_reached && !trees_were_hurt(disk, trees.nodes[i].slot))
            violated(violation, disk->node, "leaked", "a node belongs to no tree", NULL);
    trees_free(&trees);
}

void check_trees(struct world *world, struct buf *violation) {
    for (uint32_t i = 0; i < world_nodes(world); i++)
        check_disk(world_disk(world, i), violation);
}

/* ---- in the end ------------------------------------------------------------------------------ */

static bool have_one_clock(const struct collection *a, const struct collection *b) {
    return a->form == COLLECTION_COPY && b->form == COLLECTION_COPY &&
           resp_slice_equal(a->encoded_clock, b->encoded_clock);
}

static void compare_disks(struct trees *ours, struct trees *theirs, uint32_t machine,
                          struct buf *violation) {
    for (size_t i = 0; i < ours->head_count; i++) {
        const struct stored_head *head = &ours->heads[i];
        const struct stored_head *other =
            trees_find(theirs, (struct resp_slice){head->key->bytes, head->key->len});
        uint64_t hash, other_hash;
        if (!head->is_hint && other != NULL &&
            have_one_clock(head->object.collection, other->object.collection) &&
            trees_hash_elements(ours, head, &hash) &&
            trees_hash_elements(theirs, other, &other_hash) && hash != other_hash)
            violated(violation, machine, "different", "an equal clock has other elements", head);
    }
}

static void count_dropped(void *arg, enum store_space space, const struct store_row *row) {
    (void)row;
    *(size_t *)arg += space == STORE_DROPPED;
}

static bool is_erasing(struct world *world, uint32_t machine) {
    size_t count = 0;
    store_mem_each(world_disk(world, machine)->store, count_dropped, &count);
    return count > 0 && world_state(world, machine) == NODE_RUNNING;
}

void check_trees_in_the_end(struct world *world, struct buf *violation) {
    const uint32_t machines = world_nodes(world);
    const uint64_t until_us = world_now_us(world) + ERASING_US;
    for (uint32_t i = 0; i < machines; i++) {
        while (is_erasing(world, i) && world_now_us(world) < until_us)
            world_elapse(world, SECOND_US);
        if (is_erasing(world, i))
            violated(violation, i, "left", "nodes still wait to be erased", NULL);
    }
    check_trees(world, violation);
    struct trees *all = mem_zero(machines * sizeof *all);
    for (uint32_t i = 0; i < machines; i++) {
        trees_read(world_disk(world, i), &all[i]);
        for (uint32_t k = 0; k < i; k++)
            compare_disks(&all[i], &all[k], i, violation);
    }
    for (uint32_t i = 0; i < machines; i++)
        trees_free(&all[i]);
    free(all);
}
