/* Scenarios: reads and writes that are under way while the places of their keys change hands. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "sim/experiments/lab_disk.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_places.h"

#define READS 1000

/* ---- former_home_says_nothing ---------------------------------------------------------------- */

/* Node 5 leaves. What it says to node 4 is held up, and what `away` says; the reads that `late`
 * answers wait for that. */
static void read_beside_a_leaver(unsigned late, unsigned away) {
    struct op **reads = calloc(READS, sizeof(struct op *));
    unsigned count = 0;
    char key[16];
    assert(reads != NULL);
    struct cluster *c = places_begin(6, 6);
    places_write(c, 1, "v");
    cluster_hold(c, 5, 4);
    cluster_hold(c, away, 4);
    cluster_elapse_ms(c, 2000);
    cluster_keep(c, late, 4, WIRE_READ_ANSWER, UINT32_MAX);
    cluster_expect_true(c, node_start_leaving(world_node(cluster_world(c), 4)) == RD_OK,
                        "a node may leave");
    for (uint32_t held = places_held(c, 4, 5); count < READS; count++) {
        if (places_held(c, 4, 5) != held) {
            cluster_heal(c, 5, 4);
        }
        places_key(count % PLACES_KEYS, key);
        reads[count] = cluster_get_r_later(c, 4, key, 1 + count % 2);
        cluster_elapse_ms(c, 3);
    }
    for (unsigned i = 0; i < READS; i++) {
        cluster_await(c, reads[i]);
        cluster_expect_true(c, reads[i]->err != RD_OK || reads[i]->object.count == 1,
                            "a read has the value, or says that it cannot tell");
    }
    free(reads);
    cluster_release(c);
    cluster_stop(&c);
}

/* A node reads while places move: of a key whose home has just given its place to one that was
 * asked as a fallback before, the former home has nothing to say. No read may take that for a key
 * that is not there. */
void scenario_former_home_says_nothing(struct cluster *none) {
    static const unsigned others[] = {1, 2, 3, 6};
    assert(none == NULL);
    for (unsigned i = 0; i < 12; i++) {
        read_beside_a_leaver(others[i % 4], others[(i + 1 + i / 4) % 4]);
    }
}

/* ---- tree_answers_come_twice ----------------------------------------------------------------- */

/* With N=1, so that nobody else has what is missed, a node joins over a network that repeats every
 * second frame: what was said of the roots of trees is not taken for what lies under them. */
void scenario_tree_answers_come_twice(struct cluster *c) {
    struct world_conf conf;
    assert(c == NULL);
    for (uint64_t seed = 1; seed <= 8; seed++) {
        cluster_conf(&conf, 2);
        conf.seed = seed;
        conf.node.n = conf.node.r = conf.node.w = 1;
        conf.node.partitions = 16;
        conf.network.duplicate_ppm = 500000;
        c = cluster_make(&conf);
        world_node_conf(cluster_world(c), 0)->seed_count = 1;
        cluster_restart(c, 1);
        cluster_elapse_ms(c, 3000);
        places_write(c, 1, "v");
        cluster_restart(c, 2);
        places_await(c, 2, MEMBER_MEMBER);
        world_network_conf(cluster_world(c))->duplicate_ppm = 0; /* they break handshakes, too */
        cluster_elapse_ms(c, 5000);
        for (unsigned i = 0; i < PLACES_KEYS; i++) {
            char key[16];
            places_key(i, key);
            cluster_expect(c, 2, key, "v");
        }
        cluster_stop(&c);
    }
}

/* ---- write_waits_for_the_next_home ----------------------------------------------------------- */

/* n1 is the only home of its keys, and gives places to n2, which falls silent. n1's disk is busy
 * with the write of key `first` when those of the others come. */
static unsigned write_behind_a_commit(unsigned first) {
    struct world_conf conf;
    struct op *writes[PLACES_KEYS];
    unsigned unknown = 0;
    char key[16];
    cluster_conf(&conf, 2);
    conf.node.n = conf.node.r = conf.node.w = 1;
    conf.node.partitions = 4;
    conf.memory = true;
    conf.disk.commit_min_us = 100000; /* not so slow that deadlines move */
    struct cluster *c = cluster_make(&conf);
    world_node_conf(cluster_world(c), 0)->seed_count = 1;
    cluster_restart(c, 1);
    cluster_elapse_ms(c, 3000);
    cluster_await(c, cluster_set_later(c, 1, "founds it", "v"));
    cluster_elapse_ms(c, 1000);
    places_write(c, 1, "v");
    cluster_keep(c, 1, 2, WIRE_ROWS_ANSWER, UINT32_MAX);
    cluster_keep(c, 1, 2, WIRE_NODES_ANSWER, UINT32_MAX);
    cluster_restart(c, 2);
    cluster_elapse_ms(c, 2500);
    cluster_hold(c, 2, 1);
    for (unsigned i = 0; i < PLACES_KEYS; i++) {
        places_key((first + i) % PLACES_KEYS, key);
        writes[i] = cluster_set_later(c, 1, key, "w");
        cluster_elapse_ms(c, i == 0);
    }
    cluster_elapse_ms(c, conf.node.request_timeout_ms + 100);
    for (unsigned i = 0; i < PLACES_KEYS; i++) {
        cluster_expect_true(c, writes[i]->answered, "each write is answered in time");
        unknown += writes[i]->err == RD_EUNKNOWN;
    }
    cluster_release(c);
    cluster_stop(&c);
    return unknown;
}

/* A write that makes no request has a deadline also when only the next home keeps it waiting. */
void scenario_write_waits_for_the_next_home(struct cluster *c) {
    unsigned unknown = 0;
    assert(c == NULL);
    for (unsigned first = 0; first < 6; first++) {
        unknown += write_behind_a_commit(first);
    }
    assert(unknown > 0);
}

/* ---- join_beside_busy_clients ---------------------------------------------------------------- */

#define STORED_KEYS 30000
#define BUSY_TURN_US 20000

/* Clients write through both nodes, for a second. */
static void busy_second(struct cluster *c) {
    for (unsigned i = 0; i < 100; i++) {
        cluster_set_later(c, 1 + i % 2, i % 4 < 2 ? "busy" : "busy too", "x");
        cluster_elapse_ms(c, 10);
    }
}

/* Clients keep the loops so busy that every frame waits up to 20 ms. The node that joins gets
 * its keys all the same, and what it says of its end comes true. */
void scenario_join_beside_busy_clients(struct cluster *c) {
    struct world_conf conf;
    struct transfer_pace pace = {.eta_s = -1};
    assert(c == NULL);
    cluster_conf(&conf, 2);
    conf.node.n = conf.node.r = conf.node.w = 1;
    conf.node.partitions = 2048; /* they move in several batches */
    conf.turn_us = BUSY_TURN_US;
    conf.check_every = 0;
    c = cluster_make(&conf);
    struct world *world = cluster_world(c);
    world_node_conf(world, 0)->seed_count = 1;
    cluster_restart(c, 1);
    cluster_elapse_ms(c, 3000);
    cluster_set(c, 1, "busy", "x");
    cluster_elapse_ms(c, 10); /* the disk has nothing under way */
    (void)lab_disk_fill(world_disk(world, 0)->store, STORED_KEYS, 0);
    cluster_restart(c, 2);
    unsigned seconds = 0, promised = 0;
    for (; seconds < 30 && (promised == 0 || places_status(c, 2, 2) != MEMBER_MEMBER); seconds++) {
        if (promised == 0 && lab_disk_rows(world_disk(world, 1)->store) > STORED_KEYS / 8) {
            struct node_health health;
            node_health(world_node(world, 1), world_instant(world, 1), &health);
            pace = health.pace;
            promised = seconds + (unsigned)pace.eta_s;
        }
        busy_second(c);
    }
    uint64_t keys = lab_disk_rows(world_disk(world, 1)->store);
    cluster_expect_true(c, keys > STORED_KEYS / 6 && keys / seconds >= 800,
                        "it has got 800 keys a second or more");
    cluster_expect_true(c, pace.eta_s > 0 && seconds <= 2 * promised && promised <= 2 * seconds,
                        "it has said when it would be done, within a factor of two");
    cluster_stop(&c);
}

/* ---- strangers_introduced_by_a_leaver -------------------------------------------------------- */

/* What is said in rounds of where members are gets lost between node 1 and the others. */
static void lose_gossip(struct cluster *c) {
    static const enum wire_kind rounds[] = {WIRE_GOSSIP, WIRE_DIGEST};
    for (unsigned i = 0; i < sizeof rounds / sizeof *rounds; i++) {
        for (unsigned node = 2; node <= 3; node++) {
            cluster_lose(c, 1, node, rounds[i], UINT32_MAX);
            cluster_lose(c, node, 1, rounds[i], UINT32_MAX);
        }
    }
}

/* True if node 1 has given away all its places, and is still there. */
static bool has_given_all(struct cluster *c) {
    struct member_view view;
    return places_view(c, 1, 1, &view) && view.partitions == 0;
}

/* A third node joins two that are about to be one: it reaches only the one that leaves, and has no
 * places left. That one tells both where the other is, or they would never meet. */
static void leave_between(unsigned after_ms) {
    struct cluster *c = places_begin(3, 1);
    places_write(c, 1, "v");
    cluster_cut(c, 2, 3);
    cluster_restart(c, 2);
    places_await(c, 2, MEMBER_MEMBER);
    cluster_expect_true(c, node_start_leaving(world_node(cluster_world(c), 0)) == RD_OK,
                        "a node may leave");
    for (unsigned tick = 0; tick < 2000 && !has_given_all(c); tick++) {
        cluster_elapse_ms(c, 10);
    }
    lose_gossip(c);
    cluster_elapse_ms(c, after_ms);
    cluster_restart(c, 3);
    for (unsigned tick = 0; tick < 2000 && places_status(c, 1, 1) != MEMBER_REMOVED; tick++) {
        cluster_elapse_ms(c, 10);
    }
    cluster_expect_true(c, places_status(c, 1, 1) == MEMBER_REMOVED, "it leaves");
    cluster_crash(c, 1);
    cluster_release(c); /* nothing is lost any more */
    cluster_heal_all(c);
    cluster_await_up(c, 2);
    cluster_await_up(c, 3);
    cluster_expect_everywhere(c, "w0", "v");
    cluster_stop(&c);
}

void scenario_strangers_introduced_by_a_leaver(struct cluster *none) {
    assert(none == NULL);
    for (unsigned after_ms = 0; after_ms < 1000; after_ms += 50) {
        leave_between(after_ms);
    }
}

/* ---- given_up_before_it_heard ---------------------------------------------------------------- */

/* A fresh node is let in and cut off before it hears so, for longer than others wait for who owns
 * nothing. Its name is no member's for ever then: it comes back under another. */
void scenario_given_up_before_it_heard(struct cluster *c) {
    assert(c == NULL);
    c = places_begin(2, 1);
    places_write(c, 1, "v");
    cluster_lose(c, 1, 2, WIRE_BORN, UINT32_MAX);
    cluster_restart(c, 2);
    cluster_elapse_ms(c, 1000);
    cluster_isolate(c, 2);
    cluster_elapse_ms(c, 70000);
    cluster_release(c); /* nothing is lost any more */
    cluster_heal_all(c);
    cluster_elapse_ms(c, 5000);
    cluster_expect_true(c, node_is_outdated(world_node(cluster_world(c), 1)),
                        "it hears that it has to begin anew");
    cluster_crash(c, 2);
    cluster_wipe(c, 2);
    cluster_restart(c, 2);
    places_await(c, 2, MEMBER_MEMBER);
    cluster_stop(&c);
}

/* ---- joining_node_is_no_fallback ------------------------------------------------------------- */

/* A node that has joined is cut off before it gets a partition. The others give it up after a
 * minute, and then it starts again with an empty dir: a hint that it had taken would be lost. */
void scenario_joining_node_is_no_fallback(struct cluster *c) {
    assert(c == NULL);
    c = places_begin(2, 1);
    cluster_set(c, 1, "key", "old");
    cluster_lose(c, 2, 1, WIRE_TRANSFER, UINT32_MAX);
    cluster_restart(c, 2);
    places_await(c, 2, MEMBER_JOINING);
    cluster_elapse_ms(c, 500);
    cluster_set(c, 2, "key", "passed on");
    cluster_isolate(c, 2);
    cluster_elapse_ms(c, 70000);
    cluster_expect_outcome(c, cluster_set_later(c, 2, "key", "new"), RD_ENOQUORUM);
    cluster_release(c);
    cluster_heal_all(c);
    cluster_elapse_ms(c, 5000);
    cluster_expect_true(c, node_is_outdated(world_node(cluster_world(c), 1)), "n2 was given up");
    cluster_expect(c, 1, "key", "passed on");
    cluster_stop(&c);
}

/* ---- joining_node_keeps_no_write ------------------------------------------------------------- */

/* The same, but its links stay, so the home replica still seems to be in reach. The joining node
 * must not coordinate in its place: its own copy would be the only one. */
void scenario_joining_node_keeps_no_write(struct cluster *c) {
    assert(c == NULL);
    c = places_begin(2, 1);
    cluster_set(c, 1, "key", "old");
    cluster_lose(c, 2, 1, WIRE_TRANSFER, UINT32_MAX);
    cluster_restart(c, 2);
    places_await(c, 2, MEMBER_JOINING);
    cluster_elapse_ms(c, 500);
    cluster_silence(c, 1, 2);
    cluster_silence(c, 2, 1);
    cluster_elapse_ms(c, 1000);
    const struct op *set = cluster_await(c, cluster_set_later(c, 2, "key", "new"));
    cluster_expect_true(c, set->err != RD_OK, "the SET is not acknowledged");
    const struct op *del = cluster_await(c, cluster_del_later(c, 2, "key"));
    cluster_expect_true(c, del->err != RD_OK, "the DEL is not acknowledged");
    cluster_elapse_ms(c, 70000);
    cluster_release(c);
    cluster_heal_all(c);
    cluster_elapse_ms(c, 5000);
    cluster_expect_true(c, node_is_outdated(world_node(cluster_world(c), 1)), "n2 was given up");
    cluster_expect(c, 1, "key", "old");
    cluster_stop(&c);
}

/* ---- former_home_is_asked -------------------------------------------------------------------- */

#define NAMES 200

/* What is said of places gets lost on the way to node 2, on links that stay. */
static void lose_news(struct cluster *c) {
    static const enum wire_kind news[] = {WIRE_LAYOUT, WIRE_BORN, WIRE_GOSSIP, WIRE_DIGEST};
    for (unsigned i = 0; i < sizeof news / sizeof *news; i++) {
        cluster_lose(c, 1, 2, news[i], UINT32_MAX);
        cluster_lose(c, 3, 2, news[i], UINT32_MAX);
    }
}

/* With N=1 node 1 leaves, and node 2 hears nothing of it. Returns when node 3 has got the place of
 * `key`, at which nothing has been written yet, from node 1, where node 2 looks for it. */
static struct cluster *begin_behind(char key[16]) {
    struct world_conf conf;
    bool was_first[NAMES];
    unsigned home = 0;
    cluster_conf(&conf, 3);
    conf.node.n = conf.node.r = conf.node.w = 1;
    struct cluster *c = cluster_make(&conf);
    cluster_form(c);
    cluster_set(c, 1, "first", "v");
    cluster_elapse_ms(c, 2000);
    for (unsigned i = 0; i < NAMES; i++) {
        places_key(i, key);
        was_first[i] = cluster_homes(c, key, &home, 1) == 1 && home == 1;
    }
    lose_news(c);
    cluster_expect_true(c, node_start_leaving(world_node(cluster_world(c), 0)) == RD_OK,
                        "a node may leave");
    for (unsigned tick = 0; tick < 1000; tick++) {
        cluster_elapse_ms(c, 10);
        for (unsigned i = 0; i < NAMES; i++) {
            places_key(i, key);
            if (was_first[i] && cluster_homes(c, key, &home, 1) == 1 && home == 3) {
                return c;
            }
        }
    }
    cluster_expect_true(c, false, "a place goes from node 1 to node 3");
    return c;
}

static bool scan_shows(struct cluster *c, unsigned node, const char *key) {
    struct op request = {.kind = CLIENT_SCAN, .node = node - 1, .count = 1000};
    struct resp_slice name;
    bool shown = false;
    do {
        const struct op *page = cluster_await(c, cluster_ask(c, &request));
        cluster_expect_true(c, page->err == RD_OK, "the keys can be listed");
        for (size_t at = 0; client_reply_next_key(&page->keys, &at, &name);) {
            shown = shown || (name.len == strlen(key) && memcmp(name.data, key, name.len) == 0);
        }
        request.cursor = page->next_cursor;
    } while (request.cursor != 0);
    return shown;
}

/* A node that has missed the news asks the former home of a key, which tells it who has the place
 * now, and gives no answer in the name of that one: soon after the move, and when no write follows
 * it any more. */
void scenario_former_home_is_asked(struct cluster *c) {
    char key[16];
    assert(c == NULL);
    for (unsigned i = 0; i < 4; i++) {
        c = begin_behind(key);
        cluster_elapse_ms(c, i < 2 ? 0 : 30000);
        cluster_set(c, 3, key, "new");
        cluster_release(c); /* nothing is lost any more */
        if (i % 2 == 0) {
            cluster_expect(c, 2, key, "new");
        } else {
            cluster_expect_true(c, scan_shows(c, 2, key), "a scan shows the key");
        }
        cluster_stop(&c);
    }
}

/* ---- new_home_out_of_reach ------------------------------------------------------------------- */

/* The same, and node 2 cannot reach the new home: the read fails at once, as any that finds too few
 * replicas, and does not wait for nobody. */
void scenario_new_home_out_of_reach(struct cluster *c) {
    char key[16];
    assert(c == NULL);
    c = begin_behind(key);
    cluster_set(c, 3, key, "new");
    cluster_cut(c, 2, 3);
    cluster_elapse_ms(c, 20000);
    cluster_release(c); /* nothing is lost any more */
    const struct op *read = cluster_await(c, cluster_get_later(c, 2, key));
    cluster_expect_true(c, read->err == RD_ENOQUORUM, "the home of the key cannot be reached");
    cluster_expect_true(c, read->answered_us - read->asked_us < 100000, "it says so at once");
    cluster_stop(&c);
}

/* ---- partition_comes_back -------------------------------------------------------------------- */

static void count_alarms(void *arg, uint32_t node, enum log_level level, const char *text) {
    (void)node;
    (void)level;
    *(unsigned *)arg += strstr(text, "check the disk") != NULL;
}

static bool has_dropped_a_key(struct cluster *c, unsigned node) {
    bool dropped = false;
    for (unsigned i = 0; i < PLACES_KEYS && !dropped; i++) {
        char key[16];
        struct buf stored = {0};
        places_key(i, key);
        cluster_stored(c, node, key, &stored);
        dropped = strcmp((const char *)buf_data(&stored), "nothing") == 0;
        buf_free(&stored);
    }
    return dropped;
}

/* A node gets its own writes back while it is dropping the copies that it has given away. */
void scenario_partition_comes_back(struct cluster *c) {
    unsigned alarms = 0;
    struct node_stats stats;
    assert(c == NULL);
    c = places_begin(4, 3);
    struct world *world = cluster_world(c);
    world_set_hooks(world, &(struct world_hooks){.arg = &alarms, .on_log = count_alarms});
    places_write(c, 1, "v");
    cluster_elapse_ms(c, 100);
    cluster_restart(c, 4);
    for (unsigned i = 0; i < 600 && !has_dropped_a_key(c, 1); i++) {
        cluster_elapse_ms(c, 100);
    }
    node_stats(world_node(world, 0), &stats);
    cluster_expect_true(c, has_dropped_a_key(c, 1) && stats.fresh_incarnations == 0,
                        "n1 has begun to drop copies, and is not through");
    cluster_expect_true(c, node_start_leaving(world_node(world, 3)) == RD_OK, "a node may leave");
    places_await(c, 4, MEMBER_REMOVED);
    node_stats(world_node(world, 0), &stats);
    cluster_expect_true(c, stats.fresh_incarnations > 0, "n1 has met writes that it had dropped");
    cluster_expect_true(c, alarms == 0, "no log blames a disk");
    cluster_stop(&c);
}

/* ---- write_waits_and_its_partition_comes ----------------------------------------------------- */

/* With N=1, writes at n2 wait for a sign of life of n1, and n2 becomes their home meanwhile. */
void scenario_write_waits_and_its_partition_comes(struct cluster *c) {
    struct op *writes[PLACES_KEYS];
    struct world_conf conf;
    struct node_stats stats = {0};
    char key[16];
    assert(c == NULL);
    cluster_conf(&conf, 2);
    conf.node.n = conf.node.r = conf.node.w = 1;
    conf.node.partitions = 8;
    c = cluster_make(&conf);
    world_node_conf(cluster_world(c), 0)->seed_count = 1;
    cluster_restart(c, 1);
    cluster_elapse_ms(c, 3000);
    places_write(c, 1, "v1");
    cluster_keep(c, 1, 2, WIRE_LAYOUT, UINT32_MAX);
    cluster_restart(c, 2);
    cluster_elapse_ms(c, 800);
    cluster_keep(c, 1, 2, WIRE_PROBE_ANSWER, UINT32_MAX);
    for (unsigned i = 0; i < PLACES_KEYS; i++) {
        places_key(i, key);
        writes[i] = cluster_set_later(c, 2, key, "v2");
    }
    cluster_elapse_ms(c, 5);
    cluster_release(c);
    for (unsigned i = 0; i < PLACES_KEYS; i++) {
        cluster_expect_outcome(c, writes[i], RD_OK);
    }
    node_stats(world_node(cluster_world(c), 1), &stats);
    cluster_expect_true(c, stats.partitions_owned > 0, "partitions have come to n2");
    cluster_stop(&c);
}
