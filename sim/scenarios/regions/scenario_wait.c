/* Scenarios: WAIT and WAITAOF cover all earlier writes of their connection. They run the server's
 * own state machine (replica_wait.h), and compare its count with what the stores hold. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/prng.h"
#include "replication/requests/read/replica_wait.h"
#include "sim/experiments/lab_disk.h"
#include "sim/scenarios/regions/region_stage.h"
#include "sim/scenarios/scenario.h"
#include "sim/workload/resizing.h"
#include "sim/world/parts/mem.h"
#include "sim/world/wait_round.h"
#include "store/store_engine.h"

#define PAUSE_MS 20

struct connection {
    struct cluster *c;
    unsigned node;
    struct written written;
};

static const struct node *node_of(const struct connection *conn) {
    return world_node(cluster_world(conn->c), conn->node - 1);
}

static uint64_t now_us(const struct connection *conn) {
    return world_instant(cluster_world(conn->c), conn->node - 1).mono_us;
}

/* Notes an op that has just been asked, as a server does, and waits for it. */
static const struct op *run_write(struct connection *conn, struct op *op) {
    struct client_request request = {.op = op->kind, .value = op->value, .w = op->w};
    if (op->key != NULL) {
        request.key = op->key->bytes;
        request.key_len = op->key->len;
    }
    if (op->others != NULL) {
        request.others = (struct resp_slice){op->others->bytes, op->others->len};
    }
    written_note(&conn->written, &request, node_live(node_of(conn))->conf, now_us(conn));
    cluster_await(conn->c, op);
    written_note_reply(&conn->written, &(struct client_reply){.stand_ins = op->stand_ins});
    return op;
}

static const struct op *set(struct connection *conn, const char *key, const char *value) {
    return run_write(conn, cluster_set_later(conn->c, conn->node, key, value));
}

/* Makes the requests that there are now. False: there are none. */
static bool ask_round(struct connection *conn, struct replica_wait *wait) {
    struct wait_round *round = wait_round_ask(cluster_world(conn->c), conn->node - 1, wait);
    const bool has_asked = round != NULL;
    while (wait_round_open(round) != NULL) {
        cluster_await(conn->c, wait_round_open(round));
    }
    wait_round_answer(round, wait, now_us(conn));
    wait_round_free(&round);
    return has_asked;
}

/* Returns the count, which is one more than WAIT replies. */
static uint32_t wait_for(struct connection *conn, uint32_t copies, bool on_disk,
                         uint64_t timeout_ms) {
    const struct node_live *live = node_live(node_of(conn));
    const struct replica_wait_conf conf = {copies, on_disk, live->conf->homes, *live->homes_hash};
    const uint64_t until_us = now_us(conn) + timeout_ms * 1000;
    struct replica_wait *wait = NULL;
    mem_must(replica_wait_new(&conn->written, &conf, &wait));
    for (;;) {
        while (ask_round(conn, wait)) {
            if (now_us(conn) >= until_us) {
                replica_wait_stop(wait);
            }
        }
        const uint32_t count = replica_wait_count(wait);
        if (count >= copies || replica_wait_is_hopeless(wait) || now_us(conn) >= until_us) {
            replica_wait_end(&wait, &conn->written);
            return count;
        }
        cluster_elapse_ms(conn->c, PAUSE_MS);
        replica_wait_again(wait);
    }
}

static void expect_count(struct connection *conn, uint32_t copies, uint32_t least_count,
                         uint32_t most_count, const char *what) {
    const uint32_t count = wait_for(conn, copies, false, 1000);
    cluster_expect_true(conn->c, count >= least_count && count <= most_count, what);
}

static void close_and_stop(struct connection *conn) {
    written_free(&conn->written);
    cluster_stop(&conn->c);
}

/* ---- a region catches up --------------------------------------------------------------------- */

/* The last write crosses at once, while the hints of the earlier ones take their time. */
static void lose_the_writing_region(unsigned count, bool is_whole) {
    struct world_conf conf = regions_conf(3, 3, 0);
    conf.node.partitioner = is_whole ? PARTITIONER_DATABASE : PARTITIONER_CRC16;
    struct cluster *c = regions_begin(&conf, conf.nodes);
    struct connection conn = {.c = c, .node = 1};
    regions_cut(c, 3, false);
    for (unsigned i = 0; i < count; i++) {
        run_write(&conn, cluster_command_later(c, 1, "SET {%u}a 1\nHSET {%u}b f 2", i, i));
    }
    cluster_expect_true(c, conn.written.has_rest == (count > 100), "few keys are listed");
    expect_count(&conn, 4, 2, 3, "no far replica counts during the cut");
    cluster_heal_all(c);
    cluster_await_up(c, 1);
    set(&conn, "last", "v");
    cluster_expect_true(c, wait_for(&conn, 6, false, 60000) == 6, "all replicas catch up");
    for (unsigned node = 1; node <= 3; node++) {
        cluster_crash(c, node);
    }
    for (unsigned i = 0; i < count; i++) {
        cluster_expect_reply(c, cluster_command_later(c, 4, "GET {%u}a\nHGET {%u}b f", i, i),
                             "1 2");
    }
    close_and_stop(&conn);
}

static void tell_catching_up(struct cluster *none) {
    (void)none;
    lose_the_writing_region(100, false);
    lose_the_writing_region(600, true);
}

/* ---- one replica misses a write -------------------------------------------------------------- */

/* Only cluster_repair brings a replica what it has missed. */
static struct connection begin_without_repair(unsigned nodes) {
    struct world_conf conf;
    cluster_conf(&conf, nodes);
    conf.node.hinted_handoff = conf.node.read_repair = false;
    return (struct connection){.c = regions_begin(&conf, nodes), .node = 1};
}

static void flush(struct connection *conn) {
    struct op page = {.kind = CLIENT_FLUSH, .node = conn->node - 1, .count = 100};
    do {
        page.cursor = run_write(conn, cluster_ask(conn->c, &page))->next_cursor;
    } while (page.cursor != 0);
}

static void tell_earlier_write(struct cluster *model) {
    (void)model;
    for (int flushes = 0; flushes < 2; flushes++) {
        struct connection conn = begin_without_repair(3);
        cluster_lose_writes(conn.c, 1, 3);
        if (flushes) {
            flush(&conn);
        } else {
            set(&conn, "earlier", "v");
        }
        cluster_elapse_ms(conn.c, 1000);
        cluster_release(conn.c);
        cluster_await_up(conn.c, 1);
        set(&conn, "last", "v");
        expect_count(&conn, 2, 2, 2, "two replicas have all");
        expect_count(&conn, 3, 2, 2, "a replica that has only the last write does not count");
        cluster_expect_true(conn.c, wait_for(&conn, 3, true, 1000) == 2, "nor does it for WAITAOF");
        (void)cluster_repair(conn.c);
        expect_count(&conn, 3, 3, 3, "it counts when it has been repaired");
        cluster_expect_true(conn.c, wait_for(&conn, 3, true, 1000) == 3, "and has synced");
        close_and_stop(&conn);
    }
}

/* The two replicas that have the write fail, and all others agree on the old value. */
static void tell_silent_holders(struct cluster *none) {
    (void)none;
    struct world_conf conf = regions_conf(3, 3, 0);
    conf.node.hinted_handoff = false;
    struct cluster *c = regions_begin(&conf, conf.nodes);
    unsigned near[PREFLIST_MAX_N];
    (void)regions_near(c, 1, "founded", near);
    struct connection conn = {.c = c, .node = near[2]};
    for (unsigned node = 1; node <= conf.nodes; node++) {
        if (node != near[0] && node != near[1]) {
            cluster_lose_writes(c, near[0], node);
        }
    }
    const struct client_request write = {.op = CLIENT_WRITE, .key = "founded", .key_len = 7};
    /* As if it had been forwarded. */
    written_note(&conn.written, &write, node_live(node_of(&conn))->conf, now_us(&conn));
    cluster_set(c, near[0], "founded", "new");
    cluster_crash(c, near[0]);
    cluster_crash(c, near[1]);
    expect_count(&conn, 4, 0, 0, "replicas that agree on an old value do not count");
    close_and_stop(&conn);
}

/* A replica that was down before a write with W=1 cannot be the only one that has it. */
static void tell_small_w(struct cluster *model) {
    (void)model;
    struct connection conn = begin_without_repair(3);
    cluster_crash(conn.c, 3);
    cluster_elapse_ms(conn.c, 1000);
    struct op *write = cluster_set_later(conn.c, 1, "k", "v");
    write->w = 1;
    run_write(&conn, write);
    expect_count(&conn, 2, 2, 2, "the two others count");
    close_and_stop(&conn);
}

/* The first `failing` of the two replicas that have a write lose power before they have synced it.
 * Returns what WAITAOF counts after a later write. */
static uint32_t lose_power(unsigned failing) {
    static const unsigned homes[] = {1, 2, 3};
    struct connection conn = begin_without_repair(4);
    struct cluster *c = conn.c;
    char key[32];
    conn.node = 4;
    cluster_key_at(c, homes, 3, key);
    for (unsigned node = 1; node <= 4; node++) {
        store_mem_set_fsync(world_disk(cluster_world(c), node - 1)->store, STORE_FSYNC_NO);
        cluster_lose_writes(c, node == 3 ? 1 : node, 3);
    }
    set(&conn, key, "v");
    cluster_elapse_ms(c, 1000);
    for (unsigned node = 1; node <= failing; node++) {
        cluster_crash_losing_unsynced(c, node);
    }
    cluster_release(c);
    for (unsigned node = 1; node <= failing; node++) {
        cluster_restart(c, node);
    }
    cluster_await_up(c, 4);
    cluster_elapse_ms(c, 1000);
    set(&conn, "last", "v");
    const uint32_t count = wait_for(&conn, 1, true, 1000);
    set(&conn, "last", "again");
    cluster_expect_true(c, wait_for(&conn, 1, true, 1000) > 0, "the next WAITAOF counts again");
    close_and_stop(&conn);
    return count;
}

static void tell_lost_write(struct cluster *model) {
    cluster_expect_true(model, lose_power(1) > 0, "one replica still has it");
    cluster_expect_true(model, lose_power(2) == 0, "a lost write is not said to be on disk");
}

/* ---- the replica counts change --------------------------------------------------------------- */

static void await_homes(struct cluster *c, const char *key, size_t count) {
    unsigned homes[PREFLIST_MAX_N];
    for (unsigned ms = 0; cluster_homes(c, key, homes, PREFLIST_MAX_N) != count; ms += PAUSE_MS) {
        cluster_expect_true(c, ms < 120000, "the key gets so many home replicas");
        cluster_elapse_ms(c, PAUSE_MS);
    }
}

/* From one replica to three. `last` has two, and `single` is still on node 2 alone. The
 * connection has written both. */
static struct connection write_while_growing(char single[32], char last[32]) {
    struct world_conf conf;
    cluster_conf(&conf, 3);
    conf.node.n = conf.node.r = conf.node.w = 1;
    conf.node.partitions = 8;
    conf.has_default_quorums = true;
    struct connection conn = {.c = regions_begin(&conf, 3), .node = 1};
    cluster_key_at(conn.c, (const unsigned[]){2}, 1, single);
    cluster_key_at(conn.c, (const unsigned[]){1}, 1, last);
    cluster_lose(conn.c, 2, CLUSTER_ANY, WIRE_TRANSFER, UINT32_MAX);
    cluster_lose(conn.c, CLUSTER_ANY, 2, WIRE_TRANSFER, UINT32_MAX);
    cluster_expect_outcome(conn.c, resizing_ask(cluster_world(conn.c), 0, "3"), RD_OK);
    await_homes(conn.c, last, 2);
    cluster_elapse_ms(conn.c, 5000);
    store_mem_set_fsync(world_disk(cluster_world(conn.c), 1)->store, STORE_FSYNC_NO);
    set(&conn, single, "v");
    set(&conn, last, "v");
    return conn;
}

static void tell_single_copy(struct cluster *model) {
    (void)model;
    char single[32];
    char last[32];
    struct connection conn = write_while_growing(single, last);
    expect_count(&conn, 2, 1, 1, "W is 2, but a key with one home replica has one copy");
    cluster_expect_true(conn.c, wait_for(&conn, 2, true, 1000) == 1, "also for WAITAOF");
    cluster_release(conn.c);
    cluster_expect_true(conn.c, wait_for(&conn, 3, false, 120000) == 3, "new replicas count");
    close_and_stop(&conn);
}

static void tell_lost_single_copy(struct cluster *model) {
    (void)model;
    char single[32];
    char last[32];
    struct connection conn = write_while_growing(single, last);
    cluster_crash_losing_unsynced(conn.c, 2);
    cluster_release(conn.c);
    cluster_restart(conn.c, 2);
    await_homes(conn.c, single, 3);
    cluster_expect(conn.c, 1, single, "");
    cluster_expect_true(conn.c, wait_for(&conn, 1, true, 1000) == 0, "a lost write is not on disk");
    close_and_stop(&conn);
}

/* ---- a region gains or loses replicas -------------------------------------------------------- */

#define CHANGE_KEYS 16

static void await_step(struct cluster *c, const char *table, const char *step) {
    for (unsigned ms = 0; !resizing_all_show(cluster_world(c), table, step); ms += PAUSE_MS) {
        cluster_expect_true(c, ms < 120000, "all nodes come to that step of the change");
        cluster_elapse_ms(c, PAUSE_MS);
    }
}

/* Two regions of three nodes, which are about to move places from one table to the other. */
static struct cluster *begin_moving(const char *from, const char *to) {
    struct world_conf conf = regions_conf(3, 3, 0);
    conf.node.hinted_handoff = conf.node.read_repair = false;
    struct cluster *c = regions_begin(&conf, conf.nodes);
    cluster_await(c, resizing_ask(cluster_world(c), 0, from));
    await_step(c, from, "none");
    cluster_lose(c, CLUSTER_ANY, CLUSTER_ANY, WIRE_TRANSFER, UINT32_MAX);
    cluster_expect_outcome(c, resizing_ask(cluster_world(c), 0, to), RD_OK);
    await_step(c, to, "moving");
    return c;
}

static void lose_writes_from_first_region(struct cluster *c, unsigned first_missed) {
    for (unsigned from = 1; from <= 3; from++) {
        for (unsigned to = first_missed; to <= 6; to++) {
            cluster_lose_writes(c, from, to);
        }
    }
}

static void write_key(struct connection *conn, const char *prefix, unsigned number) {
    char key[16];
    (void)snprintf(key, sizeof key, "%s%u", prefix, number);
    cluster_expect_true(conn->c, set(conn, key, "written")->err == RD_OK, "it is written");
}

struct key_copies {
    uint32_t homes; /* nodes that take themselves for a home replica */
    uint32_t held;  /* those of them that have the write */
};

static struct key_copies count_copies(struct cluster *c, const char *prefix, unsigned number) {
    struct key_copies copies = {0};
    char key[16];
    (void)snprintf(key, sizeof key, "%s%u", prefix, number);
    for (unsigned node = 1; node <= 6; node++) {
        unsigned near[PREFLIST_MAX_N];
        struct buf stored = {0};
        cluster_stored(c, node, key, &stored);
        for (size_t k = regions_near(c, node, key, near); k > 0; k--) {
            copies.homes += near[k - 1] == node;
            copies.held += near[k - 1] == node && strstr((char *)buf_data(&stored), "written");
        }
        buf_free(&stored);
    }
    return copies;
}

static bool have_homes(struct cluster *c, const char *prefix, uint32_t homes) {
    unsigned number = 0;
    while (number < CHANGE_KEYS && count_copies(c, prefix, number).homes == homes) {
        number++;
    }
    return number == CHANGE_KEYS;
}

/* The places have just moved, and the change has not compared their `homes` replicas yet. */
static void check_wait_and_stop(struct connection *conn, const char *prefix, unsigned keys,
                                uint32_t homes) {
    set(conn, "last", "v");
    const uint32_t count = wait_for(conn, 3, false, 0);
    for (unsigned number = 0; number < keys; number++) {
        cluster_expect_true(conn->c, count <= count_copies(conn->c, prefix, number).held,
                            "WAIT counts no copy too many");
    }
    cluster_expect_true(conn->c, wait_for(conn, homes, false, 120000) == homes,
                        "in the end all replicas count");
    close_and_stop(conn);
}

/* Two replicas of the first region acknowledge the writes. The third one fills the new region. */
static void tell_first_replicas(struct cluster *none) {
    (void)none;
    struct connection conn = {.c = begin_moving("r0 3", "r0 3 r1 3"), .node = 4};
    lose_writes_from_first_region(conn.c, 3);
    for (unsigned number = 0; number < CHANGE_KEYS; number++) {
        write_key(&conn, "k", number);
    }
    cluster_elapse_ms(conn.c, 1000);
    cluster_release(conn.c);
    for (unsigned ms = 0; !have_homes(conn.c, "k", 6); ms += PAUSE_MS) {
        cluster_expect_true(conn.c, ms < 120000, "the places are made");
        cluster_elapse_ms(conn.c, PAUSE_MS);
    }
    check_wait_and_stop(&conn, "k", CHANGE_KEYS, 6);
}

/* Some writes come after the giver has compared with the other region, before its place ends. */
static void tell_ended_place(struct cluster *none) {
    (void)none;
    struct connection conn = {.c = begin_moving("r0 3 r1 3", "r0 2 r1 3"), .node = 1};
    unsigned keys = 0;
    cluster_release(conn.c);
    while (!have_homes(conn.c, "{k}", 5)) {
        cluster_expect_true(conn.c, keys < 5000, "the places end");
        lose_writes_from_first_region(conn.c, 4);
        write_key(&conn, "{k}", keys++);
        cluster_elapse_ms(conn.c, 5);
        cluster_release(conn.c);
        (void)wait_for(&conn, 3, false, 0);
        cluster_elapse_ms(conn.c, 95);
    }
    check_wait_and_stop(&conn, "{k}", keys, 5);
}

/* ---- random schedules ------------------------------------------------------------------------ */

#define KEYS 40
#define KEY_BYTES 900 /* so that half of them fill the list of a connection that has not waited */

struct writes {
    char keys[KEYS][KEY_BYTES];
    unsigned values[KEYS]; /* the last acknowledged one; 0: none, or the outcome is unknown */
    unsigned count;
};

static uint32_t count_stored(struct cluster *c, const char *key, unsigned value) {
    char text[16];
    uint32_t count = 0;
    (void)snprintf(text, sizeof text, "v%u.", value);
    for (unsigned node = 1; node <= world_nodes(cluster_world(c)); node++) {
        struct buf stored = {0};
        cluster_stored(c, node, key, &stored);
        count += strstr((const char *)buf_data(&stored), text) != NULL;
        buf_free(&stored);
    }
    return count;
}

static void write_some(struct connection *conn, struct prng *prng, struct writes *writes) {
    for (uint64_t left = 1 + prng_below(prng, KEYS); left > 0; left--) {
        const uint64_t i = prng_below(prng, KEYS);
        char value[16];
        (void)snprintf(value, sizeof value, "v%u.", ++writes->count);
        writes->values[i] = set(conn, writes->keys[i], value)->err == RD_OK ? writes->count : 0;
    }
}

static void disturb(struct cluster *c, struct prng *prng) {
    const unsigned nodes = world_nodes(cluster_world(c));
    const unsigned a = 1 + (unsigned)prng_below(prng, nodes);
    const unsigned b = 1 + (a + (unsigned)prng_below(prng, nodes - 1)) % nodes;
    const uint64_t kind = prng_below(prng, 5);
    if (kind == 0) {
        cluster_heal_all(c);
        cluster_release(c);
    } else if (kind == 1) {
        cluster_cut(c, a, b);
    } else if (kind == 2 && a != 1) {
        cluster_isolate(c, a);
    } else {
        cluster_lose(c, a, b, WIRE_WRITE, 3);
    }
    cluster_elapse_ms(c, prng_below(prng, 600));
}

static void check_count(struct connection *conn, const struct writes *writes, uint32_t count) {
    for (size_t i = 0; i < KEYS; i++) {
        cluster_expect_true(conn->c,
                            writes->values[i] == 0 ||
                                count_stored(conn->c, writes->keys[i], writes->values[i]) >= count,
                            "each write is on as many replicas as WAIT has counted");
    }
}

static void run_schedule(uint64_t seed) {
    struct world_conf conf = regions_conf(4, 3, 0);
    struct writes *writes = mem_zero(sizeof *writes);
    struct prng prng;
    prng_seed(&prng, seed);
    if (seed % 2 == 0) {
        cluster_conf(&conf, 5);
    }
    conf.node.w = seed % 3 == 0 ? 1 : 2;
    struct connection conn = {.c = regions_begin(&conf, conf.nodes), .node = 1};
    for (unsigned i = 0; i < KEYS; i++) {
        (void)snprintf(writes->keys[i], KEY_BYTES, "%0*u", seed % 4 < 2 ? KEY_BYTES - 1 : 1, i);
    }
    for (unsigned step = 0; step < 6; step++) {
        disturb(conn.c, &prng);
        write_some(&conn, &prng, writes);
        disturb(conn.c, &prng);
        const uint32_t copies = 1 + (uint32_t)prng_below(&prng, conf.node.n);
        const bool on_disk = prng_chance(&prng, 1, 4);
        check_count(&conn, writes, wait_for(&conn, copies, on_disk, prng_below(&prng, 500)));
    }
    cluster_release(conn.c);
    regions_heal(conn.c);
    (void)cluster_repair(conn.c);
    cluster_expect_true(conn.c, wait_for(&conn, conf.node.n, false, 60000) == conf.node.n,
                        "in the end all replicas count");
    check_count(&conn, writes, conf.node.n);
    free(writes);
    close_and_stop(&conn);
}

static void tell_random(struct cluster *none) {
    (void)none;
    for (uint64_t seed = 1; seed <= 12; seed++) {
        run_schedule(seed);
    }
}

/* ---- a large database ------------------------------------------------------------------------ */

enum { SLOT_KEYS = 66000, SCATTERED_KEYS = 10000 };

/* Compares database 0 as a WAIT does. Returns how many keys differ. */
static unsigned count_differences(struct cluster *c, unsigned *pages) {
    struct client_reply last = {0};
    unsigned count = 0;
    for (*pages = 0; !last.wait.is_at_end; ++*pages) {
        struct client_reply reply = {0};
        struct resp_slice key;
        struct client_request request = {
            .op = CLIENT_DIFFERENCES,
            .key = last.after_key != NULL ? last.after_key->bytes : NULL,
            .key_len = last.after_key != NULL ? last.after_key->len : 0,
            .cursor = last.cursor,
            .copies = 3,
            .wait = {.known_homes = 2, .skips_sync = true}};
        const struct op op = {
            .kind = request.op, .client = UINT32_MAX, .given = &request, .whole_reply = &reply};
        cluster_await(c, world_ask(cluster_world(c), &op));
        cluster_expect_true(c, reply.number == 3, "all replicas have been compared");
        for (size_t at = 0; client_reply_next_key(&reply.keys, &at, &key);) {
            count++;
        }
        client_reply_release(&last);
        last = reply;
    }
    client_reply_release(&last);
    return count;
}

/* Erases keys of both kinds, each on one of the nodes. */
static void lose_keys(struct cluster *c, unsigned first, unsigned end) {
    char key[32];
    for (unsigned i = first; i < end; i++) {
        snprintf(key, sizeof key, i % 2 == 0 ? "{tag}%u" : "key%u", i);
        cluster_erase(c, 1 + i % 3, key);
    }
}

/* To list all keys would take 75 pages. */
static void tell_large_database(struct cluster *model) {
    struct world_conf conf;
    unsigned pages = 0;
    (void)model;
    cluster_conf(&conf, 3);
    conf.node.trace = false;
    conf.check_every = 0;
    conf.memory = true;
    struct cluster *c = regions_begin(&conf, 3);
    for (uint32_t node = 0; node < 3; node++) {
        struct store *store = world_disk(cluster_world(c), node)->store;
        cluster_crash(c, node + 1);
        lab_disk_fill_slot(store, SLOT_KEYS);
        (void)lab_disk_fill(store, SCATTERED_KEYS, 0);
    }
    cluster_form(c);
    lose_keys(c, 0, 4);
    cluster_expect_true(c, count_differences(c, &pages) == 4, "keys are found without fine leaves");
    for (uint32_t node = 0; node < 3; node++) {
        while (store_walk(world_disk(cluster_world(c), node)->store)) {
        }
    }
    lose_keys(c, 4, 40);
    cluster_expect_true(c, count_differences(c, &pages) == 40, "and with them");
    cluster_expect_true(c, pages == 2, "only the first page lists all its keys");
    lose_keys(c, 40, 1200);
    cluster_expect_true(c, count_differences(c, &pages) == 1200, "also if a list cannot hold them");
    cluster_expect_true(c, pages < 25, "they cost in proportion to their number");
    cluster_stop(&c);
}

static const struct scenario scenarios[] = {
    {"wait_while_a_region_catches_up", "what it has covered outlives the region that wrote", 0,
     tell_catching_up},
    {"wait_forgets_an_earlier_write", "a replica counts only with all writes, also a FLUSHDB", 0,
     tell_earlier_write},
    {"wait_counts_old_copies", "none counts while the write may be on silent ones", 0,
     tell_silent_holders},
    {"wait_beside_an_offline_replica", "it serves a write with W=1", 0, tell_small_w},
    {"waitaof_forgets_a_lost_write", "it counts 0 after a power failure of W nodes", 0,
     tell_lost_write},
    {"wait_counts_a_single_copy_twice", "W counts only as far as a key has home replicas", 0,
     tell_single_copy},
    {"waitaof_forgets_a_lost_single_copy", "also if the key has more of them by now", 0,
     tell_lost_single_copy},
    {"wait_trusts_a_new_region", "its first replicas may lack a write of their own clients", 0,
     tell_first_replicas},
    {"wait_remembers_an_ended_place", "what an earlier WAIT has counted falls with the replicas", 0,
     tell_ended_place},
    {"wait_lists_what_differs", "it finds a few keys of a large database by sums", 0,
     tell_large_database},
    {"wait_among_random_faults", "its count is never too high", 0, tell_random},
};

const struct scenario *scenario_list_wait(size_t *count) {
    *count = sizeof scenarios / sizeof *scenarios;
    return scenarios;
}
