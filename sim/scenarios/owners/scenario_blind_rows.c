/* Scenarios: a follower or the owner stores rows blindly (replication/owner/common/entry.h), while
 * its own copy changes in other ways. The cases of flushes are in scenario_truncation.c. */
#include <stdio.h>
#include <string.h>

#include "replication/node/node.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/stage.h"
#include "sim/store/store_mem.h"
#include "sim/workload/resizing.h"
#include "sim/world/parts/disk.h"
#include "sim/world/parts/mem.h"

enum { SLOW_US = 30000, MOST_MS = 120000, LONG_VALUE_BYTES = 500 };

static struct disk *disk_of(const struct stage *s, unsigned node) {
    return world_disk(cluster_world(s->cluster), node - 1);
}

/* Small collections have no nodes, as in a server. */
static struct world_conf conf_with_leaves(void) {
    struct world_conf conf = stage_conf(NULL, true);
    conf.node.tree_node_entries = 0;
    conf.node.anti_entropy = conf.node.hinted_handoff = conf.node.read_repair = false;
    return conf;
}

static void add_row(void *arg, enum store_space space, const struct store_row *row) {
    if (space == STORE_OBJECTS && memchr(row->key, '{', row->key_len) != NULL) {
        mem_append(arg, row->key, row->key_len);
        mem_append(arg, row->value->bytes, row->value->len);
        mem_printf(arg, " %d %llu ", row->is_live, (unsigned long long)row->due_ms);
    }
}

/* The rows of both have the same bytes, and the same facts beside them. */
static void expect_equal(const struct stage *s, unsigned owner, unsigned follower) {
    const struct store *store = disk_of(s, follower)->store;
    struct buf one = {0};
    struct buf other = {0};
    store_mem_each(disk_of(s, owner)->store, add_row, &one);
    store_mem_each(store, add_row, &other);
    cluster_expect_true(s->cluster,
                        buf_len(&one) > 0 &&
                            resp_slice_equal(resp_slice_of(&one), resp_slice_of(&other)),
                        "the follower has the rows of the owner");
    cluster_expect_true(s->cluster, store_mem_misdescribed(store) == NULL,
                        "the follower knew which rows it replaced");
    buf_free(&one);
    buf_free(&other);
}

/* ---- without other writers ------------------------------------------------------------------- */

static void expect_blind(struct stage *s, const char *command) {
    const uint64_t before = stage_stats(s, s->c).blind_rows;
    (void)cluster_command(s->cluster, s->a, "%s", command);
    cluster_elapse_ms(s->cluster, 20);
    const struct node_stats after = stage_stats(s, s->c);
    cluster_expect_true(s->cluster, after.blind_rows == before + 1, command);
    expect_equal(s, s->a, s->c);
    cluster_expect_true(s->cluster, after.tombstones == stage_stats(s, s->a).tombstones,
                        "both count as many tombstones");
}

/* The long field makes the later writes of the hash travel as patches. */
static void tell_blind_rows_equal_the_owners(struct cluster *none) {
    static const char *const commands[] = {
        "HSET {k}h b 3",  "HINCRBY {k}h n 1", "EXPIRE {k}h 1000", "HDEL {k}h b",
        "PERSIST {k}h",   "PEXPIRE {k}h 0",   "SADD {k}h m",      "SREM {k}h m",
        "RPUSH {k}l a b", "LPOP {k}l",        "PEXPIRE {k}l 5",   "RPUSH {k}l c",
        "ZADD {k}z 1 m",  "ZINCRBY {k}z 1 m", "XADD {k}s * f v",  "INCR {k}n",
        "INCR {k}n",      "GETDEL {k}n",      "INCR {k}n",        "GETEX {k}x EX 1000",
        "APPEND {k}x a",  "GETSET {k}x 0"};
    const struct world_conf conf = conf_with_leaves();
    struct stage s = stage_begin(&conf);
    char first[LONG_VALUE_BYTES] = "HSET {k}h a ";
    (void)none;
    memset(first + strlen(first), 'v', sizeof first - strlen(first) - 1);
    expect_blind(&s, first);
    for (size_t i = 0; i < sizeof commands / sizeof *commands; i++) {
        expect_blind(&s, commands[i]);
    }
    stage_end(&s, "0 0", NULL);
}

/* ---- beside other writers -------------------------------------------------------------------- */

enum carrier { BY_WRITE, BY_HINT, BY_READ_REPAIR, BY_ANTI_ENTROPY, CARRIERS };

static bool has_stored(const struct stage *s, unsigned node, const char *value) {
    struct buf stored = {0};
    cluster_stored(s->cluster, node, "{k}x", &stored);
    const bool has = strstr((const char *)buf_data(&stored), value) != NULL;
    buf_free(&stored);
    return has;
}

/* Writes "w" beside the values that `node` has. It waits for no other replica. */
static struct op *add_sibling(const struct stage *s, unsigned node, const char *key) {
    struct op *write = cluster_dynset_later(s->cluster, node, key, "w", NULL);
    write->w = 1;
    return write;
}

/* A and B commit an entry that C is yet to get. */
static void append_without_c(struct stage *s) {
    cluster_hold(s->cluster, s->a, s->c);
    stage_ask(s, s->a, "APPEND {k}x a", "2");
}

/* Has B write a sibling, which reaches C in that way. */
static void bring_sibling(const struct stage *s, enum carrier carrier) {
    struct cluster *c = s->cluster;
    if (carrier == BY_HINT) {
        cluster_cut(c, s->b, s->c);
    } else if (carrier != BY_WRITE) {
        cluster_lose_writes(c, s->b, s->c);
    }
    cluster_expect_outcome(c, add_sibling(s, s->b, "{k}x"), RD_OK);
    cluster_expect_true(c, carrier == BY_WRITE || !has_stored(s, s->c, "w"), "C misses it");
    cluster_heal(c, s->b, s->c);
    (void)cluster_release(c);
    if (carrier == BY_ANTI_ENTROPY) {
        (void)node_repair(world_node(cluster_world(c), s->b - 1), UINT32_MAX);
    }
    for (unsigned ms = 0; !has_stored(s, s->c, "w"); ms += 10) {
        cluster_expect_true(c, ms < MOST_MS, "C gets the sibling");
        if (carrier == BY_READ_REPAIR) {
            (void)cluster_get_r_later(c, s->b, "{k}x", 3);
        }
        cluster_elapse_ms(c, 10);
    }
    cluster_elapse_ms(c, 10);
}

static void expect_both_at_c(const struct stage *s) {
    cluster_expect_true(s->cluster, has_stored(s, s->c, "w") && has_stored(s, s->c, "0a"),
                        "C keeps the sibling beside the owner's value");
}

static void expect_outdated(const struct stage *s) {
    cluster_expect_true(s->cluster, stage_stats(s, s->c).blind_rows_outdated == 1,
                        "the entry has met the sibling");
}

static void tell_blind_row_meets_a_repair(struct cluster *none) {
    (void)none;
    for (enum carrier carrier = 0; carrier < CARRIERS; carrier++) {
        struct world_conf conf = conf_with_leaves();
        conf.node.partitioner = PARTITIONER_CRC16; /* a read does not ask the owner */
        conf.node.partitions = 8;
        conf.node.hinted_handoff = carrier == BY_HINT;
        conf.node.read_repair = carrier == BY_READ_REPAIR;
        struct stage s = stage_begin(&conf);
        append_without_c(&s);
        bring_sibling(&s, carrier);
        cluster_heal(s.cluster, s.a, s.c);
        cluster_elapse_ms(s.cluster, 5);
        expect_both_at_c(&s);
        expect_outdated(&s);
        stage_end(&s, "w 0", NULL);
    }
}

/* C's store still has the row that the owner had, since the sibling waits behind another commit. */
static void tell_blind_row_meets_an_open_write(struct cluster *none) {
    const struct world_conf conf = conf_with_leaves();
    struct stage s = stage_begin(&conf);
    (void)none;
    append_without_c(&s);
    disk_of(&s, s.c)->slow_commit_us = SLOW_US;
    (void)add_sibling(&s, s.c, "{k}other");
    cluster_elapse_ms(s.cluster, 1);
    (void)add_sibling(&s, s.c, "{k}x");
    cluster_elapse_ms(s.cluster, 1);
    cluster_heal(s.cluster, s.a, s.c);
    cluster_elapse_ms(s.cluster, 3);
    cluster_expect_stored(s.cluster, s.c, "{k}x", "{0}");
    cluster_elapse_ms(s.cluster, 3 * SLOW_US / 1000);
    disk_of(&s, s.c)->slow_commit_us = 0;
    expect_both_at_c(&s);
    expect_outdated(&s);
    stage_end(&s, "w 0", NULL);
}

/* Only a claim has the blind row when C writes the key: in the first turn behind another commit,
 * and in the second while its own is under way. */
static void tell_write_meets_an_open_blind_row(struct cluster *none) {
    (void)none;
    for (unsigned turn = 0; turn < 2; turn++) {
        const struct world_conf conf = conf_with_leaves();
        struct stage s = stage_begin(&conf);
        const uint64_t blind_rows = stage_stats(&s, s.c).blind_rows;
        append_without_c(&s);
        disk_of(&s, s.c)->slow_commit_us = SLOW_US;
        if (turn == 0) {
            (void)add_sibling(&s, s.c, "{k}other");
            cluster_elapse_ms(s.cluster, 1);
        }
        cluster_heal(s.cluster, s.a, s.c);
        cluster_elapse_ms(s.cluster, 3);
        cluster_expect_true(s.cluster, stage_stats(&s, s.c).blind_rows == blind_rows + 1,
                            "C has taken the row blindly");
        (void)add_sibling(&s, s.c, "{k}x");
        cluster_elapse_ms(s.cluster, 3 * SLOW_US / 1000);
        disk_of(&s, s.c)->slow_commit_us = 0;
        expect_both_at_c(&s);
        stage_end(&s, "w 0", NULL);
    }
}

/* C has half of its rows in memory, and others after each commit. So one of the two turns finds
 * {k}x there, and reads the disk for the new key of the same entry. Meanwhile a plain write changes
 * {k}x. */
static void tell_blind_row_waits_for_the_disk(struct cluster *none) {
    (void)none;
    for (unsigned turn = 0; turn < 2; turn++) {
        const struct world_conf conf = conf_with_leaves();
        struct stage s = stage_begin(&conf);
        struct disk *disk = disk_of(&s, s.c);
        cluster_hold(s.cluster, s.a, s.c);
        stage_ask(&s, s.a, "APPEND {k}x a\nAPPEND {k}z a", "2 1");
        if (turn == 1) {
            (void)add_sibling(&s, s.c, "{k}other");
            cluster_elapse_ms(s.cluster, 10);
        }
        store_mem_set_resident(disk->store, false);
        disk->busy_until_us[DISK_ROWS] = world_now_us(cluster_world(s.cluster)) + SLOW_US;
        cluster_heal(s.cluster, s.a, s.c);
        cluster_elapse_ms(s.cluster, 3);
        store_mem_set_resident(disk->store, true);
        cluster_expect_outcome(s.cluster, add_sibling(&s, s.c, "{k}x"), RD_OK);
        cluster_elapse_ms(s.cluster, 2 * SLOW_US / 1000);
        expect_both_at_c(&s);
        stage_end(&s, "w 0", NULL);
    }
}

/* ---- the owner's claims ---------------------------------------------------------------------- */

/* A has sent the entry, and keeps only a claim on the old row until a follower answers. */
static struct op *append_unanswered(struct stage *s) {
    cluster_hold(s->cluster, s->a, s->b);
    cluster_hold(s->cluster, s->a, s->c);
    struct op *append = stage_send(s, s->a, "APPEND {k}x a");
    cluster_elapse_ms(s->cluster, 3);
    return append;
}

static void let_followers_answer(const struct stage *s) {
    cluster_heal(s->cluster, s->a, s->b);
    cluster_heal(s->cluster, s->a, s->c);
    cluster_elapse_ms(s->cluster, 20);
}

/* The sibling is A's own, which no other disk has yet, or it comes from B. */
static void tell_claim_meets_a_write(struct cluster *none) {
    (void)none;
    for (unsigned turn = 0; turn < 2; turn++) {
        const struct world_conf conf = conf_with_leaves();
        struct stage s = stage_begin(&conf);
        struct op *append = append_unanswered(&s);
        (void)add_sibling(&s, turn == 0 ? s.a : s.b, "{k}x");
        cluster_elapse_ms(s.cluster, 10);
        cluster_expect_true(s.cluster, has_stored(&s, s.a, "w") && !has_stored(&s, s.a, "0a"),
                            "A stores the sibling first");
        let_followers_answer(&s);
        cluster_expect_reply(s.cluster, append, "2");
        cluster_expect_true(s.cluster, has_stored(&s, s.a, "w") && has_stored(&s, s.a, "0a"),
                            "A keeps the sibling beside its own value");
        stage_end(&s, "w 0", NULL);
    }
}

static void tell_claim_meets_a_command(struct cluster *none) {
    const struct world_conf conf = conf_with_leaves();
    struct stage s = stage_begin(&conf);
    (void)none;
    struct op *first = append_unanswered(&s);
    struct op *second = stage_send(&s, s.a, "APPEND {k}x b");
    cluster_elapse_ms(s.cluster, 3);
    let_followers_answer(&s);
    cluster_expect_reply(s.cluster, first, "2");
    cluster_expect_reply(s.cluster, second, "3");
    stage_end(&s, "0ab 0", NULL);
}

/* ---- beside a change of the replica count ---------------------------------------------------- */

static uint64_t count_blind_rows(const struct stage *s) {
    struct node_stats stats;
    world_stats(cluster_world(s->cluster), &stats);
    return stats.blind_rows;
}

static void expect_at_all_homes(const struct stage *s, const char *key) {
    unsigned homes[PREFLIST_MAX_N];
    const size_t count = cluster_homes(s->cluster, key, homes, PREFLIST_MAX_N);
    for (size_t i = 0; i < count; i++) {
        cluster_expect_stored(s->cluster, homes[i], key, "{v}");
    }
}

/* Each write has a key of its own, so that none makes up for an earlier one. Returns how many rows
 * were stored blindly meanwhile. */
static uint64_t resize_beside_writes(const struct stage *s, const char *table) {
    struct world *world = cluster_world(s->cluster);
    const uint64_t before = count_blind_rows(s);
    char key[32];
    unsigned count = 0;
    cluster_expect_outcome(s->cluster, resizing_ask(world, s->a - 1, table), RD_OK);
    while (!resizing_all_show(world, table, "none")) {
        cluster_expect_true(s->cluster, count < MOST_MS / 10, "the change ends");
        (void)snprintf(key, sizeof key, "to%s-%u", table, count++);
        (void)cluster_append(s->cluster, s->a, key, "v");
        cluster_elapse_ms(s->cluster, 10);
    }
    cluster_elapse_ms(s->cluster, 1000);
    while (count > 0) {
        (void)snprintf(key, sizeof key, "to%s-%u", table, --count);
        expect_at_all_homes(s, key);
    }
    return count_blind_rows(s) - before;
}

/* Nothing but the change repairs a replica. */
static void tell_blind_rows_beside_a_resize(struct cluster *none) {
    struct world_conf conf = conf_with_leaves();
    conf.has_default_quorums = true;
    conf.node.partitioner = PARTITIONER_CRC16;
    conf.node.partitions = 8;
    struct stage s = stage_begin(&conf);
    (void)none;
    cluster_expect_true(s.cluster, resize_beside_writes(&s, "2") > 0, "rows are stored blindly");
    cluster_expect_true(s.cluster, resize_beside_writes(&s, "5") > 0, "rows are stored blindly");
    const uint64_t before = count_blind_rows(&s);
    stage_ask(&s, s.a, "HSET {k}five f v", "1");
    cluster_elapse_ms(s.cluster, 20);
    cluster_expect_true(s.cluster, count_blind_rows(&s) == before, "none is with five replicas");
    cluster_expect_true(s.cluster, resize_beside_writes(&s, "3") > 0, "rows are stored blindly");
    stage_end(&s, "0 0", NULL);
}

static const struct scenario scenarios[] = {
    {"blind_rows_equal_the_owners", "of every type, with TTLs and after deletions", 0,
     tell_blind_rows_equal_the_owners},
    {"blind_row_meets_a_repair", "a follower keeps what a write, a hint or a repair has brought", 0,
     tell_blind_row_meets_a_repair},
    {"blind_row_meets_an_open_write", "a follower keeps a write that it has not stored yet", 0,
     tell_blind_row_meets_an_open_write},
    {"write_meets_an_open_blind_row", "a write goes on from a blind row that is not stored yet", 0,
     tell_write_meets_an_open_blind_row},
    {"blind_row_waits_for_the_disk", "a follower keeps a write that came meanwhile", 0,
     tell_blind_row_waits_for_the_disk},
    {"claim_meets_a_write", "the owner keeps a write that came while its entry was open", 0,
     tell_claim_meets_a_write},
    {"claim_meets_a_command", "the next command builds on the open entry", 0,
     tell_claim_meets_a_command},
    {"blind_rows_beside_a_resize", "all home replicas have them, also the new ones", 0,
     tell_blind_rows_beside_a_resize},
};

const struct scenario *scenario_list_blind_rows(size_t *count) {
    *count = sizeof scenarios / sizeof *scenarios;
    return scenarios;
}
