/* replication/exchange* and scrub: one node of two that share all partitions; the test plays the other one, which has one row at the most. */
#include <stdio.h>
#include <string.h>

#include "base/hash.h"
#include "replication/node/node_private.h"
#include "replication/owner/common/state.h"
#include "replication/reap/reap_pack.h"
#include "replication/repair/exchange_private.h"
#include "replication/version/bytes.h"
#include "tests/lib/node_rig_leaves.h"
#include "tests/lib/node_rig_oom.h"
#include "tests/lib/node_rig_words.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"
#include "tests/unit/object_text.h"

#define PEER 1

static struct rig rig;
static struct rig_leaves ours, theirs;
static struct merkle tree; /* of the other one, for the partition looked at */

/* What the other one has under "k"; NULL: nothing. */
static const char *other;

static unsigned asked[WIRE_KINDS];    /* frames that it got */
static uint64_t asked_us[WIRE_KINDS]; /* when the last of each came */

/* What happens when both have listed their rows. */
static void (*when_listed)(void);

static uint64_t digest_of(const char *text) {
    if (text == NULL)
        return 0;
    struct object object = object_of(text);
    uint64_t digest = object_digest(&object);
    object_free(&object);
    return digest;
}

static void other_has(const char *text) {
    memset(&theirs, 0, sizeof(theirs));
    rig_add_leaf(&rig, &theirs, "k", digest_of(text));
    other = text;
}

static void we_have(const char *text) {
    if (text != NULL)
        rig_put_object(&rig, "k", text);
    else
        rig_set_row(&rig, "k", NULL);
    rig_count_leaves(&rig, &ours);
}

static void setup(void) {
    struct node_conf conf = rig_conf();
    conf.n = conf.r = conf.w = 2;
    rig_reset(&rig);
    rig_start_born(&rig, &conf, 1, true);
    struct conversion_sweep *sweep = &rig.node->owners->conversions.sweep;
    sweep->is_clean = sweep->has_row = true; /* so it stores nothing when it ends */
    rig_show_leaves(&rig, &ours);
    memset(asked, 0, sizeof(asked));
    when_listed = NULL;
    if (tree.nodes == NULL)
        ck_assert_int_eq(merkle_init(&tree, SLOT_COUNT / conf.partitions * RIG_LEAVES_PER_SLOT),
                         RD_OK);
    we_have(NULL);
    other_has(NULL);
}

static void teardown(void) {
    ck_assert_uint_eq(rig.unanswered, 0);
    rig_reset(&rig);
    merkle_free(&tree);
}

/* ---- the other one --------------------------------------------------------------------------- */

static void load_tree(uint32_t partition) {
    merkle_load(&tree, 0, tree.width[0], theirs.all + (size_t)partition * tree.width[0]);
}

static void pack(struct buf *out, uint32_t partition, uint8_t level, uint32_t index) {
    const struct tree_node node = {.partition = (uint16_t)partition,
                                   .level = level,
                                   .index = index,
                                   .hash = merkle_hash(&tree, level, index)};
    ck_assert_int_eq(exchange_pack(out, &node), RD_OK);
}

static void pack_roots(struct buf *out) {
    for (uint32_t p = 0; p < rig.conf.partitions; p++) {
        load_tree(p);
        pack(out, p, (uint8_t)(tree.levels - 1), 0);
    }
}

/* The hash of a node above partitions, all of which are shared. */
static uint64_t hash_above(uint8_t level, uint32_t index) {
    uint64_t below[MERKLE_FANOUT], any = 0;
    if (level == 0 && index >= rig.conf.partitions)
        return 0;
    if (level == 0) {
        load_tree(index);
        return merkle_hash(&tree, (uint8_t)(tree.levels - 1), 0);
    }
    for (uint32_t i = 0; i < MERKLE_FANOUT; i++)
        any |= below[i] = hash_above((uint8_t)(level - 1), index * MERKLE_FANOUT + i);
    return any == 0 ? 0 : hash_xxh64(below, sizeof(below), level);
}

static void pack_children(struct buf *out, struct resp_slice nodes) {
    struct tree_node node;
    while (exchange_unpack(&nodes, &node)) {
        uint32_t first = node.index, count = 1;
        if (node.kind != TREE_OF_ROWS) {
            if ((hash_above(node.level, node.index) & TREE_ROOTS_HASH) != node.hash)
                pack_roots(out); /* as good an answer as the nodes between */
            continue;
        }
        load_tree(node.partition);
        if (merkle_hash(&tree, node.level, node.index) == node.hash)
            continue;
        if (node.level > 0)
            count = merkle_children(&tree, node.level, node.index, &first);
        for (uint32_t i = 0; i < count; i++)
            pack(out, node.partition, (uint8_t)(node.level - (node.level > 0)), first + i);
    }
}

static void answer_nodes(const struct wire_msg *ask) {
    struct wire_msg msg = {.kind = WIRE_NODES_ANSWER};
    struct buf nodes = {0};
    pack_children(&nodes, ask->nodes.nodes);
    msg.nodes_answer.id = ask->nodes.id;
    msg.nodes_answer.nodes = resp_slice_of(&nodes);
    rig_say(&rig, PEER, &msg);
    buf_free(&nodes);
}

static void answer_rows(const struct wire_msg *ask) {
    struct wire_msg msg = {.kind = WIRE_ROWS_ANSWER};
    uint8_t row[13] = {0, 0, 0, 1};
    bytes_put_u64(row + 4, digest_of(other));
    row[12] = 'k';
    msg.rows_answer.id = ask->rows.id;
    msg.rows_answer.end = 1;
    if (other != NULL)
        msg.rows_answer.rows = (struct resp_slice){row, sizeof(row)};
    rig_say(&rig, PEER, &msg);
}

static void answer(struct wire_msg *ask) {
    asked[ask->kind]++;
    asked_us[ask->kind] = rig.now.mono_us;
    if (ask->kind == WIRE_NODES)
        answer_nodes(ask);
    else if (ask->kind == WIRE_ROWS)
        answer_rows(ask);
    else if (ask->kind == WIRE_READ)
        rig_answer_read(&rig, PEER, ask, other);
    else if (ask->kind == WIRE_WRITE)
        rig_ack(&rig, PEER, ask);
    else if (ask->kind == WIRE_PING || ask->kind == WIRE_PROBE) {
        ask->kind = ask->kind == WIRE_PING ? WIRE_PONG : WIRE_PROBE_ANSWER;
        rig_say(&rig, PEER, ask);
    }
}

static size_t scans_of(enum scan_user user) {
    size_t count = 0;
    for (size_t i = 0; i < rig.scan_count; i++)
        count += rig.scans[i].token >> SCAN_USER_SHIFT == user;
    return count;
}

/* How many pages of a slot were asked for by the step that took the page before. */
static unsigned chained_pages;

static void scan_all(void) {
    while (rig.scan_count > 0) {
        const size_t others = rig.scan_count - 1;
        rig_scanned(&rig, RD_OK);
        chained_pages += rig.scan_count > others && rig.scans[others].after_key != NULL;
    }
}

/* Lets the node go on until it has nothing more to compare or count, or the time is up. */
static void play(unsigned ms) {
    for (unsigned passed = 0; passed == 0 || (passed < ms && !node_background_idle(rig.node));
         passed += 50) {
        rig_elapse(&rig, 50);
        while (rig.frame_count > 0) {
            struct wire_msg ask = rig_take_on(&rig, rig.frames[0].link, rig.frames[0].msg.kind);
            answer(&ask);
        }
        scan_all();
        if (asked[WIRE_ROWS] > 0 && when_listed != NULL) {
            when_listed();
            when_listed = NULL;
        }
        rig_settle(&rig);
    }
}

static void compare(void) {
    ck_assert_uint_eq(node_repair(rig.node, UINT32_MAX), 1);
    play(20000);
    ck_assert(node_background_idle(rig.node));
}

/* ---- comparing ------------------------------------------------------------------------------- */

START_TEST(equal_replicas_exchange_one_hash) {
    we_have("A1 | A1@5=a");
    other_has("A1 | A1@5=a");
    compare();
    ck_assert_uint_eq(asked[WIRE_NODES], 1);
    ck_assert_uint_eq(asked[WIRE_ROWS] + asked[WIRE_READ], 0);
    ck_assert_uint_eq(rig_stats(&rig).antientropy_exchanges, 1);
    ck_assert_uint_lt(rig_stats(&rig).antientropy_bytes, 100);
}
END_TEST

/* What we have and what the other has, what we have then, and whether it is sent what we have. */
static const struct {
    const char *mine, *theirs, *merged;
    bool sent;
} differences[] = {
    {"A1 | A1@5=a", NULL, "A1 | A1=a", true},
    {NULL, "A1 | A1@5=a", "A1 | A1=a", false},
    {"A1 | A1@5=a", "B1 | B1@7=b", "A1 B1 | B1=b A1=a", true},
    {"A2 | A2@9=new", "A1 | A1@5=old", "A2 | A2=new", true},
    {"A1 | A1@5=old", "A2 | | deleted 9", "A2 |", false},
};

START_TEST(what_differs_is_merged_both_ways) {
    we_have(differences[_i].mine);
    other_has(differences[_i].theirs);
    compare();
    rig_check_stored(&rig, "k", differences[_i].merged);
    ck_assert_uint_eq(asked[WIRE_WRITE], differences[_i].sent);
    ck_assert_uint_eq(asked[WIRE_RECOUNT], 0);
    ck_assert_uint_eq(rig_stats(&rig).antientropy_exchanges, 1);
    /* what is on its way has the time to come */
    ck_assert_uint_ge(asked_us[WIRE_READ] - asked_us[WIRE_ROWS], 1000000);
}
END_TEST

static void both_write(void) {
    we_have("A3 | A3@20=now");
    other_has("A2 | A2@15=before");
}

static void one_writes(void) {
    we_have("A3 | A3@20=now");
}

/* A key that moves on both sides is being written: it is left to those who do. If one stood still, it may have missed something. */
START_TEST(writes_in_flight_are_left_alone) {
    static void (*const happens[])(void) = {both_write, one_writes};
    we_have("A2 | A2@9=new");
    other_has("A1 | A1@5=old");
    when_listed = happens[_i];
    ck_assert_uint_eq(node_repair(rig.node, UINT32_MAX), 1);
    for (unsigned i = 0; i < 200 && rig_stats(&rig).antientropy_exchanges == 0; i++)
        play(50);
    ck_assert_uint_eq(rig_stats(&rig).antientropy_exchanges, 1);
    ck_assert_uint_eq(asked[WIRE_READ], 1);
    ck_assert_uint_eq(asked[WIRE_WRITE], _i);
}
END_TEST

/* One home has forgotten a tombstone, the other one is about to. */
START_TEST(what_a_reaper_watches_is_left_alone) {
    const struct reap_wish wish = {rig_slice("k"), digest_of("A1 | | deleted 9"), true};
    struct wire_msg order = {.kind = WIRE_REAP_WATCH};
    struct buf items = {0};
    we_have("A1 | | deleted 9");
    ck_assert_int_eq(reap_pack_wish(&items, &wish), RD_OK);
    order.reap.items = resp_slice_of(&items);
    order.reap.id = 7;
    rig_say(&rig, PEER, &order);
    buf_free(&items);
    ck_assert_uint_eq(node_repair(rig.node, UINT32_MAX), 1);
    for (unsigned i = 0; i < 200 && rig_stats(&rig).antientropy_exchanges == 0; i++)
        play(50);
    ck_assert_uint_eq(asked[WIRE_READ], 1);
    ck_assert_uint_eq(asked[WIRE_WRITE], 0);
    order = (struct wire_msg){.kind = WIRE_REAP_REPLACE};
    order.reap.id = 7;
    rig_say(&rig, PEER, &order); /* the round is over, and nothing came of it */
    compare();
    ck_assert_uint_eq(asked[WIRE_WRITE], 1);
}
END_TEST

/* A peer that refuses, or breaks its link in mid-sentence: the exchange ends, and is begun again later. */
START_TEST(a_broken_exchange_begins_again) {
    we_have("A1 | A1@5=a");
    ck_assert_uint_eq(node_repair(rig.node, UINT32_MAX), 1);
    rig_elapse(&rig, 50);
    struct wire_msg top = rig_take(&rig, PEER, WIRE_NODES);
    struct wire_msg refusal = {.kind = WIRE_NODES_ANSWER};
    refusal.nodes_answer.id = top.nodes.id;
    refusal.nodes_answer.err = RD_EREFUSED;
    rig_say(&rig, PEER, &refusal);
    ck_assert_uint_eq(rig_stats(&rig).antientropy_exchanges, 0);
    while (rig_waiting(&rig, PEER, WIRE_NODES) == 0)
        rig_elapse_probed(&rig, 50, 0);
    rig_cut(&rig, PEER);
    rig_link(&rig, PEER, true);
    rig_drop_frames(&rig);
    play(20000);
    ck_assert_uint_eq(rig_stats(&rig).antientropy_exchanges, 1);
    ck_assert_uint_eq(asked[WIRE_WRITE], 1);
}
END_TEST

/* Lets the node go on until it asks for a key. */
static struct wire_msg play_until_read(void) {
    for (unsigned i = 0; i < 400; i++) {
        rig_elapse(&rig, 50);
        while (rig.frame_count > 0) {
            struct wire_msg ask = rig_take_on(&rig, rig.frames[0].link, rig.frames[0].msg.kind);
            if (ask.kind == WIRE_READ)
                return ask;
            answer(&ask);
        }
        scan_all();
        rig_settle(&rig);
    }
    ck_abort_msg("it asks for none");
}

/* A peer whose disk is slow may answer what the last process asked: with the object of another key. */
START_TEST(an_answer_to_the_last_process_means_nothing) {
    we_have("A1 | A1@5=a");
    ck_assert_uint_eq(node_repair(rig.node, UINT32_MAX), 1);
    struct wire_msg before = play_until_read();
    const struct node_conf conf = rig.conf;
    rig_stop(&rig);
    we_have(NULL);
    rig_put_object(&rig, "other", "B1 | B1@7=b");
    rig_count_leaves(&rig, &ours);
    rig_start(&rig, &conf);
    rig_show_leaves(&rig, &ours);
    rig_settle(&rig);
    rig_link(&rig, PEER, true);
    rig_drop_frames(&rig);
    ck_assert_uint_eq(node_repair(rig.node, UINT32_MAX), 1);
    struct wire_msg now = play_until_read();
    ck_assert_uint_eq(now.read.key.len, 5);
    rig_answer_read(&rig, PEER, &before, "A1 C1 | C1@9=of-k A1@5=a");
    rig_settle(&rig);
    rig_check_stored(&rig, "other", "B1 | B1=b");
    rig_drop_frames(&rig);
}
END_TEST

/* ---- answering ------------------------------------------------------------------------------- */

static size_t nodes_answered(const struct wire_msg *ask) {
    rig_say(&rig, PEER, ask);
    struct wire_msg answer = rig_take(&rig, PEER, WIRE_NODES_ANSWER);
    ck_assert_int_eq(answer.nodes_answer.err, RD_OK);
    ck_assert_uint_eq(answer.nodes_answer.nodes.len % TREE_NODE_BYTES, 0);
    return answer.nodes_answer.nodes.len / TREE_NODE_BYTES;
}

START_TEST(questions_are_answered) {
    struct wire_msg ask = {.kind = WIRE_NODES};
    struct buf nodes = {0};
    we_have("A1 | A1@5=a");
    other_has("A1 | A1@5=a");
    pack_roots(&nodes);
    ask.nodes.nodes = resp_slice_of(&nodes);
    ck_assert_uint_eq(nodes_answered(&ask), 0);
    buf_reset(&nodes, 0);
    other_has(NULL);
    pack_roots(&nodes);
    ask.nodes.nodes = resp_slice_of(&nodes);
    ck_assert_uint_eq(nodes_answered(&ask), tree.width[tree.levels - 2]); /* of one partition */
    ask = (struct wire_msg){.kind = WIRE_ROWS};
    ask.rows.slot = slot_of_key(rig.conf.partitioner, "k", 1);
    ask.rows.leaves = UINT16_MAX;
    rig_say(&rig, PEER, &ask);
    scan_all();
    struct wire_msg rows = rig_take(&rig, PEER, WIRE_ROWS_ANSWER);
    ck_assert_uint_eq(rows.rows_answer.end, 1);
    ck_assert_uint_eq(rows.rows_answer.rows.len, 13);
    ck_assert_uint_eq(bytes_get_u64(rows.rows_answer.rows.data + 4), digest_of("A1 | A1@5=a"));
    ask = (struct wire_msg){.kind = WIRE_NODES};
    ask.nodes.nodes = (struct resp_slice){buf_data(&nodes), TREE_NODE_BYTES + 1};
    uint64_t link = rig.peers[PEER];
    rig_say(&rig, PEER, &ask);
    ck_assert(rig_closed(&rig, link)); /* half a node */
    buf_free(&nodes);
}
END_TEST

static void fill_slot(unsigned rows) {
    for (unsigned i = 0; i < rows; i++) {
        char key[16];
        snprintf(key, sizeof key, "{k}%u", i);
        rig_put_object(&rig, key, "A1 | A1@5=a");
    }
    rig_count_leaves(&rig, &ours);
    chained_pages = 0;
}

/* Clients get their turn between two pages: only a timer asks for the next. */
START_TEST(sums_for_a_peer_pause_between_pages) {
    struct wire_msg ask = {.kind = WIRE_ROWS, .rows = {.leaves = UINT16_MAX, .sums = 1}};
    struct slot_sums sums = {0};
    unsigned rows = 0;
    ask.rows.slot = slot_of_key(rig.conf.partitioner, "k", 1);
    fill_slot(4 * SCAN_MAX_ROWS);
    rig_say(&rig, PEER, &ask);
    for (unsigned page = 0; page < 4; page++) {
        ck_assert_uint_eq(scans_of(SCAN_EXCHANGE), 1);
        scan_all();
        rig_elapse(&rig, 0);
    }
    ck_assert_uint_eq(chained_pages, 0);
    const struct wire_msg answer = rig_take(&rig, PEER, WIRE_ROWS_ANSWER);
    ck_assert_int_eq(slot_sums_add(&sums, answer.rows_answer.rows), RD_OK);
    for (unsigned part = 0; part < SLOT_PARTS; part++)
        rows += sums.counts[part];
    ck_assert(answer.rows_answer.end == 1 && rows == 4 * SCAN_MAX_ROWS);
}
END_TEST

/* Of a slot that is listed at once, and of one that is summed up first. */
START_TEST(own_scans_pause_between_pages) {
    const unsigned rows = _i == 0 ? 1000 : 3000;
    fill_slot(rows);
    ck_assert_uint_eq(node_repair(rig.node, UINT32_MAX), 1);
    for (unsigned i = 0; i < 200 && asked[WIRE_READ] + asked[WIRE_WRITE] == 0; i++)
        play(50);
    ck_assert_uint_eq(chained_pages, 0);
    ck_assert_uint_eq(rig.node->exchange.session->key_count,
                      _i == 0 ? rows : 2 * EXCHANGE_MANY_KEYS);
    ck_assert_uint_eq(asked[WIRE_ROWS], _i + 1);
}
END_TEST

/* Asks for what is under a node above partitions, with the hash of somebody who has nothing;
 * returns how many nodes came, and the last that differs from nothing. */
static size_t descend(const struct tree_node *from, struct tree_node *differs) {
    struct wire_msg ask = {.kind = WIRE_NODES};
    struct buf nodes = {0};
    struct tree_node node;
    size_t count = 0;
    ck_assert_int_eq(exchange_pack(&nodes, from), RD_OK);
    ask.nodes.nodes = resp_slice_of(&nodes);
    rig_say(&rig, PEER, &ask);
    buf_free(&nodes);
    struct wire_msg answer = rig_take(&rig, PEER, WIRE_NODES_ANSWER);
    struct resp_slice at = answer.nodes_answer.nodes;
    for (; exchange_unpack(&at, &node); count++)
        if (node.hash != 0)
            *differs = node;
    ck_assert_uint_eq(at.len, 0);
    return count;
}

/* One key: from the top of the tree over all partitions one path leads to its partition. */
START_TEST(roots_are_a_tree_too) {
    struct tree_node at = {.kind = TREE_OF_SHARED, .level = 1}, none = {.kind = TREE_OF_SHARED};
    we_have("A1 | A1@5=a");
    for (uint32_t width = MERKLE_FANOUT; width < rig.conf.partitions; width *= MERKLE_FANOUT)
        at.level++;
    while (at.kind == TREE_OF_SHARED) {
        uint8_t level = at.level;
        at.hash = 0;
        ck_assert_uint_ge(descend(&at, &at), 1);
        ck_assert(at.kind == TREE_OF_ROWS || at.level == level - 1);
    }
    uint16_t slot = slot_of_key(rig.conf.partitioner, "k", 1);
    ck_assert_uint_eq(at.partition, slot_partition(slot, rig.conf.partitions));
    for (none.level = 0; none.level < 20; none.level += 19) /* there are no such nodes */
        ck_assert_uint_eq(descend(&none, &at), 0);
}
END_TEST

/* ---- the scrub ------------------------------------------------------------------------------- */

/* A leaf that is not what its rows give: the rows are equal, so nobody is repaired, and both count. */
START_TEST(a_leaf_that_has_drifted_is_set_right) {
    we_have("A1 | A1@5=a");
    other_has("A1 | A1@5=a");
    *rig_leaf(&rig, &ours, "k") ^= 77;
    ck_assert_uint_eq(node_repair(rig.node, UINT32_MAX), 1);
    for (unsigned i = 0; i < 200 && rig_stats(&rig).leaves_mended == 0; i++)
        play(50);
    ck_assert_uint_eq(rig_stats(&rig).leaves_mended, 1);
    ck_assert_uint_eq(asked[WIRE_RECOUNT], 1);
    ck_assert_uint_eq(asked[WIRE_READ] + asked[WIRE_WRITE], 0);
    *rig_leaf(&rig, &ours, "k") ^= 77; /* the store has done as it was told */
    compare();
    ck_assert_uint_eq(rig_stats(&rig).leaves_mended, 1);
}
END_TEST

START_TEST(the_scrub_pauses_between_pages) {
    fill_slot(1000);
    *rig_leaf(&rig, &ours, "{k}0") ^= 77;
    scrub_want(&rig.node->scrub, slot_of_key(rig.conf.partitioner, "k", 1));
    rig_elapse(&rig, 50);
    while (rig.scan_count > 0) { /* no time passes */
        scan_all();
        rig_elapse(&rig, 0);
    }
    rig_settle(&rig);
    ck_assert_uint_eq(chained_pages, 0);
    ck_assert_uint_eq(rig_stats(&rig).leaves_mended, 1);
}
END_TEST

/* The correction is one row of a space of its own: the leaf, and what has to be added to it. */
START_TEST(a_correction_says_what_to_add) {
    struct wire_msg ask = {.kind = WIRE_RECOUNT};
    we_have("A1 | A1@5=a");
    *rig_leaf(&rig, &ours, "k") ^= 77;
    ask.recount.slot = slot_of_key(rig.conf.partitioner, "k", 1);
    rig_say(&rig, PEER, &ask);
    rig_elapse(&rig, 50);
    scan_all();
    ck_assert_uint_eq(rig_turn_end(&rig), 1);
    const struct row_key *at = &rig.puts[0].at;
    ck_assert_uint_eq(at->space, 3);
    ck_assert_uint_eq(at->slot, ask.recount.slot);
    ck_assert_uint_eq(at->key->bytes[0],
                      (size_t)(rig_leaf(&rig, &ours, "k") - ours.all) % RIG_LEAVES_PER_SLOT);
    ck_assert_uint_eq(bytes_get_u64(at->key->bytes + 1), 77);
    rig_say(&rig, PEER,
            &ask); /* until it is stored nothing is counted, or it would be made twice */
    rig_elapse(&rig, 50);
    ck_assert_uint_eq(rig.scan_count, 0);
    rig_committed(&rig, RD_OK);
    *rig_leaf(&rig, &ours, "k") ^= 77;
    rig_elapse(&rig, 50);
    scan_all();
    ck_assert_uint_eq(rig_turn_end(&rig), 0);
}
END_TEST

/* A leaf that moves while its rows are read may have been counted half: it is counted again, not corrected. */
START_TEST(a_leaf_that_moves_is_counted_again) {
    struct wire_msg ask = {.kind = WIRE_RECOUNT};
    we_have("A1 | A1@5=a");
    ask.recount.slot = slot_of_key(rig.conf.partitioner, "k", 1);
    rig_say(&rig, PEER, &ask);
    rig_elapse(&rig, 50);
    *rig_leaf(&rig, &ours, "k") ^= 5; /* a write that the page does not show yet */
    while (rig.scans[0].first_slot != ask.recount.slot)
        rig_scanned(&rig, RD_OK);
    rig_scanned(&rig, RD_OK);
    ck_assert_uint_eq(rig_turn_end(&rig), 0);
    ck_assert_uint_eq(rig.scan_count, 1);
    *rig_leaf(&rig, &ours, "k") ^= 5;
    scan_all();
    ck_assert_uint_eq(rig_turn_end(&rig), 0);
    ck_assert_uint_eq(rig_stats(&rig).leaves_mended, 0);
}
END_TEST

/* The walk over the slots finds a row that nobody reads. The other one has it. */
START_TEST(a_damaged_row_is_fetched) {
    struct blob *garbage;
    we_have("A1 | A1@5=a");
    other_has("A1 | A1@5=a");
    ck_assert_int_eq(blob_new("garbage", 7, &garbage), RD_OK);
    rig_set_row(&rig, "k", garbage);
    blob_unref(garbage);
    node_set_anti_entropy(rig.node, true, 3600000);
    for (unsigned i = 0; i < 4000 && asked[WIRE_READ] == 0; i++)
        play(50);
    ck_assert_uint_eq(rig_stats(&rig).leaves_mended,
                      0); /* for all its rows count, if they can be read or not */
    node_set_anti_entropy(rig.node, false, 3600000);
    *rig_leaf(&rig, &ours, "k") ^= 77; /* the store does not know what it takes out */
    play(1000);
    rig_check_stored(&rig, "k", "A1 | A1=a");
    ck_assert_uint_eq(asked[WIRE_WRITE], 0);
    ck_assert_uint_ge(rig_stats(&rig).leaves_mended, 1); /* so it is counted at once */
}
END_TEST

/* ---- without memory -------------------------------------------------------------------------- */

static struct oom_steps oom;

/* One allocation fails somewhere in an exchange that has to mend both sides. What was left out the next one does. */
static void live(unsigned long failing) {
    setup();
    we_have("A1 | A1@5=a");
    other_has("B1 | B1@7=b");
    oom = (struct oom_steps){.left = failing};
    oom_steps_watch(&oom, &rig);
    node_repair(rig.node, UINT32_MAX);
    play(3000);
    oom.left = 0;
    for (unsigned i = 0; i < 2; i++) {
        node_repair(rig.node, UINT32_MAX);
        play(20000);
    }
    rig_check_stored(&rig, "k", "A1 B1 | B1=b A1=a");
    ck_assert_uint_ge(asked[WIRE_WRITE], 1);
    teardown();
}

START_TEST(whatever_fails_both_are_equal_in_the_end) {
    oom_spare(sizeof(UT_hash_table), HASH_INITIAL_NUM_BUCKETS * sizeof(UT_hash_bucket));
    for (unsigned long n = 1; n == 1 || oom.fired; n++)
        live(n);
    oom_spare(0, 0);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("exchange");
    TCase *tcase = tcase_create("exchange");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, equal_replicas_exchange_one_hash);
    tcase_add_loop_test(tcase, what_differs_is_merged_both_ways, 0,
                        sizeof(differences) / sizeof(differences[0]));
    tcase_add_loop_test(tcase, writes_in_flight_are_left_alone, 0, 2);
    tcase_add_test(tcase, what_a_reaper_watches_is_left_alone);
    tcase_add_test(tcase, a_broken_exchange_begins_again);
    tcase_add_test(tcase, an_answer_to_the_last_process_means_nothing);
    tcase_add_test(tcase, questions_are_answered);
    tcase_add_test(tcase, sums_for_a_peer_pause_between_pages);
    tcase_add_loop_test(tcase, own_scans_pause_between_pages, 0, 2);
    tcase_add_test(tcase, roots_are_a_tree_too);
    suite_add_tcase(suite, tcase);
    TCase *scrub = tcase_create("scrub");
    tcase_add_checked_fixture(scrub, setup, teardown);
    tcase_add_test(scrub, a_leaf_that_has_drifted_is_set_right);
    tcase_add_test(scrub, the_scrub_pauses_between_pages);
    tcase_add_test(scrub, a_correction_says_what_to_add);
    tcase_add_test(scrub, a_leaf_that_moves_is_counted_again);
    tcase_add_test(scrub, a_damaged_row_is_fetched);
    suite_add_tcase(suite, scrub);
    TCase *memory = tcase_create("without memory");
    tcase_set_timeout(memory, 60);
    tcase_add_test(memory, whatever_fails_both_are_equal_in_the_end);
    suite_add_tcase(suite, memory);
    return test_run(suite);
}
