/* Scenarios: how the keys of a prefix move (exec/table/spread/mover.h). The nodes are called as in
 * scene.h. */
#include <stdio.h>
#include <string.h>

#include "replication/node/node_testing.h"
#include "replication/values/ring/database.h"
#include "sim/servers/scenarios/scenarios.h"
#include "sim/servers/scenarios/spread_scene.h"
#include "sim/world/parts/mem.h"

enum { MOVE_REQUESTS = 4, SWEPT_KEYS = 150, NAME_BYTES = 32 };

#define EXPIRES_MS "4102444800000" /* in the year 2100 */

/* From now on the keys of s: move, but only for commands. */
static void begin_moves(const struct scene *s) {
    spread_scene_let_sweep(s, false);
    spread_scene_change(s, s->a, "SPREAD s:");
}

static struct mover_progress progress_at(const struct scene *s, int node) {
    return mover_progress(scene_taps(s, node)->process.mover);
}

static void expect_moved(const struct scene *s, const char *name, bool is_spread) {
    scene_expect_true(
        s, scene_copies(s, name, is_spread) == 3 && scene_copies(s, name, !is_spread) == 0,
        "three disks have the key under its new name, and none under its old one");
}

static void tell_command_moves_first(struct site *site) {
    static const char *const rows[][4] = {
        {"SET s:text v PXAT " EXPIRES_MS, "OK", "PEXPIRETIME s:text", EXPIRES_MS},
        {"INCRBY s:n 41", "41", "INCR s:n", "42"},
        {"RPUSH s:list a b c d e f g", "7", "LRANGE s:list 0 -1", "a b c d e f g"},
        {"PEXPIREAT s:list " EXPIRES_MS, "1", "PEXPIRETIME s:list", EXPIRES_MS},
        {"HSET s:hash f 1", "1", "HINCRBY s:hash f 1", "2"},
        {"PFADD s:seen a b c", "1", "PFADD s:seen b", "0"},
        {"SET s:lock me NX", "OK", "SET s:lock you NX", "(nil)"}};
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        scene_ask(s, s->d, rows[i][0], rows[i][1]);
    }
    begin_moves(s);
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        scene_ask(s, s->e, rows[i][2], rows[i][3]);
    }
    scene_elapse_ms(s, 100);
    expect_moved(s, "s:list", true);
    expect_moved(s, "q", false);
}

/* D dies before each request of a move. Its client has no reply until the source is deleted. */
static void tell_mover_dies(struct site *site) {
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    for (uint32_t passed = 0; passed < MOVE_REQUESTS; passed++) {
        scene_expect(s, scene_send(s, s->a, "SET s:%u 1", passed), "OK");
    }
    begin_moves(s);
    for (uint32_t passed = 0; passed < MOVE_REQUESTS; passed++) {
        spread_scene_let_pass(s, s->d, passed);
        const struct scene_call *call = scene_send(s, s->d, "DEL s:%u", passed);
        scene_elapse_ms(s, 200);
        scene_expect_true(s, !call->has_ended, "the command waits for the whole move");
        scene_crash(s, s->d, SIZE_MAX);
        scene_expect(s, scene_send(s, s->e, "INCR s:%u", passed), "2");
        scene_form(s);
    }
}

/* D has read the source, and stalls. Meanwhile E moves the key, and runs `command`. */
static void overtake_copy(struct site *site, const char *command, uint64_t stall_ms,
                          const char *value) {
    const struct scene_conf conf = {.settings = "--tombstone-grace 1"};
    const struct scene scene = scene_begin(site, conf);
    const struct scene *s = &scene;
    scene_ask(s, s->a, "SET s:k old", "OK");
    begin_moves(s);
    spread_scene_let_pass(s, s->d, 1);
    struct scene_call *late = scene_send(s, s->d, "GET s:k");
    scene_elapse_ms(s, 100);
    scene_expect_true(s, scene_await(s, scene_send(s, s->e, "%s", command))->is_ok, command);
    scene_elapse_ms(s, stall_ms);
    spread_scene_let_pass(s, s->d, TAPS_ALL);
    scene_expect(s, late, value);
    spread_scene_settle(s);
    scene_ask(s, s->f, "GET s:k", value);
}

static void tell_late_copy(struct site *site) {
    overtake_copy(site, "SET s:k new", 100, "new");
}

static void tell_late_copy_of_deleted(struct site *site) {
    overtake_copy(site, "DEL s:k", 100, "(nil)");
}

static void tell_late_copy_without_grace(struct site *site) {
    overtake_copy(site, "DEL s:k", 29000, "(nil)");
}

static void tell_late_copy_of_expired(struct site *site) {
    overtake_copy(site, "SET s:k new PX 10", 29000, "(nil)");
}

/* As a write would that was never acknowledged, and has turned up under an old name. */
static void write_spread_name(const struct scene *s, const char *name, const char *value) {
    struct buf key = scene_key(name, true);
    const struct client_request write = {.op = CLIENT_WRITE,
                                         .key = buf_data(&key),
                                         .key_len = buf_len(&key),
                                         .value = mem_blob(value, strlen(value)),
                                         .is_move = true};
    taps_inject(scene_taps(s, 1), &write);
    blob_unref(write.value);
    buf_free(&key);
    scene_elapse_ms(s, 2000); /* a command's stamp may be a request-timeout early */
}

static void tell_newer_value_stays(struct site *site) {
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    scene_ask(s, s->d, "SET s:first older", "OK");
    scene_elapse_ms(s, 10);
    write_spread_name(s, "s:first", "newer");
    write_spread_name(s, "s:second", "older");
    scene_ask(s, s->d, "RPUSH s:second newer", "1");
    begin_moves(s);
    scene_ask(s, s->e, "GET s:first", "newer");
    scene_ask(s, s->e, "LPOP s:second", "newer");
}

/* Writes the name of a key that lies on D, E and F once it is spread. */
static void name_far_key(const struct scene *s, char name[NAME_BYTES]) {
    for (unsigned i = 0;; i++) {
        int homes[3];
        unsigned far = 0;
        (void)snprintf(name, NAME_BYTES, "s:%u", i);
        scene_homes(s, name, true, homes);
        for (size_t k = 0; k < 3; k++) {
            far += homes[k] == s->d || homes[k] == s->e || homes[k] == s->f;
        }
        if (far == 3) {
            return;
        }
        scene_expect_true(s, i < 10000, "some partition lies on D, E and F");
    }
}

/* The target's disks lose all that they have not synced, and the source's keep the deletion. */
static void tell_copy_is_synced(struct site *site) {
    const struct scene_conf conf = {.syncs_rarely = true};
    const struct scene scene = scene_begin(site, conf);
    const struct scene *s = &scene;
    char name[NAME_BYTES];
    name_far_key(s, name);
    scene_expect(s, scene_send(s, s->a, "SET %s v", name), "OK");
    begin_moves(s);
    scene_expect(s, scene_send(s, s->a, "GET %s", name), "v");
    scene_crash(s, s->d, 0);
    scene_crash(s, s->e, 0);
    scene_crash(s, s->f, 0);
    scene_form(s);
    scene_expect(s, scene_send(s, s->a, "GET %s", name), "v");
}

/* All nodes are killed when one replica has stored the copy of a list, and that one stays off.
 * Returns it. */
static int strand_copy(const struct scene *s, char name[NAME_BYTES]) {
    int homes[3];
    name_far_key(s, name);
    scene_homes(s, name, true, homes);
    scene_expect(s, scene_send(s, s->a, "RPUSH %s a b", name), "2");
    begin_moves(s);
    kernel_cut(&s->site->kernel, homes[0], homes[1], true);
    scene_elapse_ms(s, SCENE_NOTICE_MS);
    const struct scene_call *call = scene_send(s, s->a, "LLEN %s", name);
    while (scene_copies(s, name, true) == 0 && !call->has_ended) {
        fiber_sleep(&s->site->kernel, 5);
    }
    for (int node = 1; node <= SCENE_NODES; node++) {
        scene_crash(s, node, SIZE_MAX);
    }
    scene_expect_true(s, scene_copies(s, name, true) == 1, "one has the copy");
    scene_heal(s);
    for (int node = 1; node <= SCENE_NODES; node++) {
        if (node != homes[2]) {
            scene_restart(s, node);
        }
    }
    scene_elapse_ms(s, SCENE_NOTICE_MS);
    return homes[2];
}

static void tell_copy_on_one_replica(struct site *site) {
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    char name[NAME_BYTES];
    (void)strand_copy(s, name);
    spread_scene_let_sweep(s, true);
    const struct scene_call *call = scene_await(s, scene_send(s, s->a, "LLEN %s", name));
    scene_form(s);
    spread_scene_settle(s);
    scene_repair(s);
    scene_expect(s, scene_send(s, s->a, "LRANGE %s 0 -1", name), "a b");
    scene_expect_true(s, !call->may_have_run, "the key has waited for the node");
}

static void tell_copy_on_a_removed_replica(struct site *site) {
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    char name[NAME_BYTES];
    char ids[SCENE_NODES + 1][NODE_ID_HEX + 1];
    for (int node = 1; node <= SCENE_NODES; node++) {
        scene_name_node(s, node, ids[node]);
    }
    const int stranded = strand_copy(s, name);
    scene_expect(s, scene_send(s, s->a, "DYNCLUSTER REMOVE %s FORCE", ids[stranded]), "OK");
    spread_scene_settle(s);
    scene_expect(s, scene_send(s, s->a, "LRANGE %s 0 -1", name), "a b");
}

static bool is_of_repair(const struct wire_msg *frame) {
    return frame->kind == WIRE_ROWS_ANSWER;
}

static void tell_copy_before_a_turn(struct site *site) {
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    char name[NAME_BYTES];
    (void)strand_copy(s, name);
    scene_filter_frames(s, (struct frame_filter){.matches = is_of_repair});
    scene_form(s);
    spread_scene_change(s, s->a, "UNSPREAD s:");
    scene_expect(s, scene_send(s, s->a, "DEL %s", name), "1");
    scene_filter_frames(s, (struct frame_filter){0});
    scene_repair(s);
    scene_expect(s, scene_send(s, s->a, "LLEN %s", name), "0");
}

/* One death alone, and another one after that node is back, keep no key from moving. */
static void tell_deaths_in_turn(struct site *site) {
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    char name[NAME_BYTES];
    name_far_key(s, name);
    scene_expect(s, scene_send(s, s->a, "SET %s v", name), "OK");
    begin_moves(s);
    scene_crash(s, s->d, SIZE_MAX);
    scene_form(s);
    scene_elapse_ms(s, SCENE_NOTICE_MS);
    scene_crash(s, s->e, SIZE_MAX);
    scene_expect(s, scene_send(s, s->a, "GET %s", name), "v");
}

static unsigned count_old_copies(const struct scene *s) {
    return scene_copies(s, "s:j", false) + scene_copies(s, "s:k", false);
}

/* The old replicas lose power between the moves of two keys. True if they have lost a deletion,
 * and another node goes on with its sweep. */
static bool lose_deletion(struct site *site) {
    const struct scene_conf conf = {.syncs_rarely = true};
    const struct scene scene = scene_begin(site, conf);
    const struct scene *s = &scene;
    scene_ask(s, s->a, "SET s:j v", "OK");
    scene_ask(s, s->a, "SET s:k v", "OK");
    begin_moves(s);
    for (int i = 1; i <= SCENE_NODES; i++) {
        spread_scene_let_pass(s, i, 1 + MOVE_REQUESTS);
    }
    spread_scene_let_sweep(s, true);
    for (unsigned waited_ms = 0; count_old_copies(s) > 3; waited_ms++) {
        scene_expect_true(s, waited_ms < 10000, "one key moves");
        scene_elapse_ms(s, 1);
    }
    const bool survives = progress_at(s, s->d).is_sweeping || progress_at(s, s->e).is_sweeping ||
                          progress_at(s, s->f).is_sweeping;
    scene_crash(s, s->a, 0);
    scene_crash(s, s->b, 0);
    scene_crash(s, s->c, 0);
    scene_form(s);
    const bool is_lost = count_old_copies(s) == 6;
    for (int i = 1; i <= SCENE_NODES; i++) {
        spread_scene_let_pass(s, i, TAPS_ALL);
    }
    spread_scene_settle(s);
    scene_repair(s);
    expect_moved(s, "s:j", true);
    expect_moved(s, "s:k", true);
    return survives && is_lost;
}

static void tell_deletion_is_lost(struct site *site) {
    for (unsigned tries = 0; !lose_deletion(site); tries++) {
        if (tries == 20) {
            site_fail(site, "expected: a sweep outlives a lost deletion in one of 20 clusters");
        }
    }
}

/* Returns how many of some reads at B a lease has answered. */
static uint64_t count_leased_reads(const struct scene *s, const char *name, const char *value) {
    struct node_stats before;
    struct node_stats after;
    node_stats(scene_taps(s, s->b)->process.node, &before);
    for (unsigned i = 0; i < 20; i++) {
        scene_expect(s, scene_send(s, s->b, "GET %s", name), value);
        scene_elapse_ms(s, 2);
    }
    node_stats(scene_taps(s, s->b)->process.node, &after);
    return after.reads_leased - before.reads_leased;
}

/* A spread key in the slot of the whole database is in its log, of which B holds a lease. */
static void tell_no_lease(struct site *site) {
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    char name[NAME_BYTES];
    unsigned number = 0;
    do {
        (void)snprintf(name, sizeof name, "s:{%u}", number++);
    } while (slot_of_key(PARTITIONER_CRC16, (const uint8_t *)name, strlen(name)) !=
             database_slot(SCENE_DATABASE));
    scene_expect(s, scene_send(s, s->a, "SET %s v", name), "OK");
    scene_expect_true(s, count_leased_reads(s, name, "v") > 0, "a whole key is leased");
    begin_moves(s);
    scene_expect(s, scene_send(s, s->e, "SET %s w", name), "OK");
    scene_expect(s, scene_send(s, s->b, "GET %s", name), "w");
    spread_scene_settle(s);
    scene_expect_true(s, count_leased_reads(s, "q", "0") > 0, "others still are");
    scene_expect_true(s, count_leased_reads(s, name, "w") == 0, "a spread one is not");
}

/* Two fallback replicas and one home replica that lacks the key must not say that it is absent. */
static void tell_no_fallbacks(struct site *site) {
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    char name[NAME_BYTES];
    name_far_key(s, name);
    scene_expect(s, scene_send(s, s->a, "SET %s 5", name), "OK");
    begin_moves(s);
    site_isolate(s->site, s->a, true);
    site_isolate(s->site, s->b, true);
    scene_elapse_ms(s, SCENE_NOTICE_MS);
    spread_scene_let_sweep(s, true);
    const struct scene_call *call = scene_await(s, scene_send(s, s->d, "INCR %s", name));
    scene_expect_true(s, !call->may_have_run, "the command is refused, and has not run");
    scene_expect_true(s, spread_scene_record(s, s->d)->stage == SPREAD_MOVING,
                      "no sweep ends without a majority");
    scene_heal(s);
    scene_form(s);
    scene_expect(s, scene_send(s, s->d, "INCR %s", name), "6");
}

static void tell_hot_key(struct site *site) {
    enum { CLIENTS = 40 };
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    struct scene_call *calls[CLIENTS];
    scene_ask(s, s->a, "SET s:hot v", "OK");
    begin_moves(s);
    spread_scene_let_pass(s, s->d, 1);
    for (size_t i = 0; i < CLIENTS; i++) {
        calls[i] = scene_send(s, s->d, "GET s:hot");
        fiber_sleep(&s->site->kernel, 100);
    }
    scene_elapse_ms(s, 20);
    spread_scene_let_pass(s, s->d, TAPS_ALL);
    for (size_t i = 0; i < CLIENTS; i++) {
        scene_expect(s, calls[i], "v");
    }
    scene_expect_true(
        s, scene_taps(s, s->d)->mover_reads == 1 && scene_taps(s, s->d)->mover_changes == 2,
        "the key is read, written and deleted once");
}

/* Makes s:NAME a list of 20 elements, which is a large key. */
static void push_large(const struct scene *s, const char *name) {
    for (unsigned i = 0; i < 20; i++) {
        (void)scene_await(s, scene_send(s, s->a, "RPUSH s:%s %060000u", name, i));
    }
}

static void expect_large_copies(const struct scene *s, uint64_t count) {
    uint64_t sum = 0;
    for (int node = 1; node <= SCENE_NODES; node++) {
        sum += scene_taps(s, node)->large_copies;
    }
    scene_expect_true(s, sum == count, "a large key is copied once in each change that moves it");
}

/* Each node has a client that waits for the key, and the sweep wants it too. */
static void ask_everywhere(const struct scene *s, const char *command, const char *reply) {
    struct scene_call *calls[SCENE_NODES];
    spread_scene_let_sweep(s, true);
    for (int i = 0; i < SCENE_NODES; i++) {
        calls[i] = scene_send(s, i + 1, "%s", command);
    }
    for (int i = 0; i < SCENE_NODES; i++) {
        scene_expect(s, calls[i], reply);
    }
}

static void tell_large_key_moves_once(struct site *site) {
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    push_large(s, "list");
    scene_ask(s, s->a, "SETRANGE s:text 1999999 x", "2000000");
    begin_moves(s);
    ask_everywhere(s, "STRLEN s:text", "2000000");
    ask_everywhere(s, "LLEN s:list", "20");
    spread_scene_settle(s);
    expect_large_copies(s, 2);
    spread_scene_let_sweep(s, false);
    spread_scene_change(s, s->a, "UNSPREAD s:");
    ask_everywhere(s, "LLEN s:list", "20");
    spread_scene_settle(s);
    expect_large_copies(s, 4);
}

/* D has the lock, and its next request is kept back. E waits for the same key. */
static struct scene_call *wait_behind_lock(const struct scene *s, const char *name) {
    spread_scene_let_pass(s, s->d, 2);
    (void)scene_send(s, s->d, "LLEN s:%s", name);
    scene_elapse_ms(s, 200);
    struct scene_call *call = scene_send(s, s->e, "LLEN s:%s", name);
    scene_elapse_ms(s, 3000);
    scene_expect_true(s, !call->has_ended, "the second node waits");
    return call;
}

static void tell_lock_is_not_kept(struct site *site) {
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    push_large(s, "stalls");
    push_large(s, "dies");
    begin_moves(s);
    scene_expect(s, wait_behind_lock(s, "stalls"), "20");
    spread_scene_let_pass(s, s->d, TAPS_ALL);
    scene_ask(s, s->d, "LLEN s:stalls", "20");
    scene_elapse_ms(s, 200);
    struct scene_call *call = wait_behind_lock(s, "dies");
    scene_crash(s, s->d, SIZE_MAX);
    scene_expect(s, call, "20");
    expect_large_copies(s, 2);
}

/* The lock is taken at the full nodes. */
static void tell_large_key_leaves_full_disks(struct site *site) {
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    char name[NAME_BYTES];
    name_far_key(s, name);
    push_large(s, name + strlen("s:"));
    const int homes[] = {s->a, s->b, s->c};
    for (size_t i = 0; i < sizeof homes / sizeof *homes; i++) {
        store_mem_set_disk_state(scene_taps(s, homes[i])->disk, DISK_FULL);
    }
    scene_elapse_ms(s, 2000);
    spread_scene_change(s, s->d, "SPREAD s:");
    spread_scene_settle(s);
    expect_moved(s, name, true);
    expect_large_copies(s, 1);
}

static void tell_key_is_too_large(struct site *site) {
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    push_large(s, "list");
    begin_moves(s);
    for (int node = 1; node <= SCENE_NODES; node++) {
        scene_ask(s, node, "CONFIG SET max-transaction-size 1000000", "OK");
    }
    spread_scene_let_sweep(s, true);
    scene_ask(s, s->d, "RPUSH s:list x", "-TOOLARGE");
    scene_elapse_ms(s, 5000);
    spread_scene_change(s, s->a, "UNSPREAD s:");
    spread_scene_settle(s);
    scene_ask(s, s->d, "RPUSH s:list x", "21");
    expect_large_copies(s, 0);
}

static void fill(const struct scene *s) {
    for (unsigned i = 0; i < SWEPT_KEYS; i++) {
        (void)scene_send(s, s->a, "SET %c:%u %u", "st"[i % 2], i, i);
    }
    scene_elapse_ms(s, 200);
}

/* Those of s: are expected to be spread, and those of t: as `is_t_spread` says. */
static void expect_swept(const struct scene *s, bool is_t_spread) {
    scene_elapse_ms(s, SCENE_NOTICE_MS);
    scene_repair(s);
    for (unsigned i = 0; i < SWEPT_KEYS; i++) {
        char name[NAME_BYTES];
        (void)snprintf(name, sizeof name, "%c:%u", "st"[i % 2], i);
        expect_moved(s, name, i % 2 == 0 || is_t_spread);
        scene_expect(s, scene_send(s, s->e, "GET %s", name), name + 2);
    }
}

/* Runs until a sweep has moved some keys, and returns its node. */
static int await_sweep(const struct scene *s) {
    for (unsigned waited_ms = 0;; waited_ms++) {
        for (int i = 1; i <= SCENE_NODES; i++) {
            if (progress_at(s, i).keys_moved >= SWEPT_KEYS / 10) {
                return i;
            }
        }
        scene_expect_true(s, waited_ms < 10000, "a sweep begins");
        scene_elapse_ms(s, 1);
    }
}

static void tell_sweeper_dies(struct site *site) {
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    fill(s);
    spread_scene_change(s, s->d, "SPREAD s: t:");
    scene_crash(s, await_sweep(s), SIZE_MAX);
    spread_scene_settle(s);
    scene_form(s);
    expect_swept(s, true);
}

/* With 16 kB a second the budget lasts for about 60 keys. */
static void tell_sweep_is_paced(struct site *site) {
    enum { KEYS = 1500 };
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    for (unsigned i = 0; i < KEYS; i += 5) {
        scene_expect(s,
                     scene_send(s, s->a, "MSET s:%u v s:%u v s:%u v s:%u v s:%u v", i, i + 1, i + 2,
                                i + 3, i + 4),
                     "OK");
    }
    for (int node = 1; node <= SCENE_NODES; node++) {
        scene_ask(s, node, "CONFIG SET handoff-rate 16000", "OK");
    }
    spread_scene_change(s, s->d, "SPREAD s:");
    const int sweeper = await_sweep(s);
    scene_elapse_ms(s, 3000);
    scene_expect_true(s, progress_at(s, sweeper).keys_moved < KEYS / 3,
                      "the sweep keeps to the rate");
    scene_ask(s, sweeper, "MGET s:1 s:2 s:3", "v v v");
    scene_ask(s, sweeper, "CONFIG SET handoff-rate 64mb", "OK");
    spread_scene_settle(s);
    scene_expect_true(s, scene_taps(s, sweeper)->mover_changes < KEYS + (KEYS / 8),
                      "each key is copied, and many share a deletion");
    for (unsigned i = 0; i < KEYS; i++) {
        char name[NAME_BYTES];
        (void)snprintf(name, sizeof name, "s:%u", i);
        expect_moved(s, name, true);
    }
}

static void tell_turned_round(struct site *site) {
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    fill(s);
    spread_scene_change(s, s->d, "SPREAD s: t:");
    (void)await_sweep(s);
    spread_scene_change(s, s->e, "UNSPREAD t:");
    const struct spread_summary both =
        spread_summarize(spread_scene_record(s, s->a), SCENE_DATABASE);
    scene_expect_true(s, both.moves_out && both.moves_back, "keys move both ways");
    spread_scene_settle(s);
    expect_swept(s, false);
}

/* The sweep moves the keys for which there is room, and commands find the others too. */
static void tell_full_disks(struct site *site) {
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    fill(s);
    const int homes[] = {s->a, s->b, s->c};
    for (size_t i = 0; i < sizeof homes / sizeof *homes; i++) {
        store_mem_set_disk_state(scene_taps(s, homes[i])->disk, DISK_FULL);
    }
    scene_elapse_ms(s, 2000);
    scene_ask(s, s->d, "SET q 1", "-DISKFULL");
    spread_scene_change(s, s->d, "SPREAD s: t:");
    const int sweeper = await_sweep(s);
    scene_elapse_ms(s, 5000);
    const struct mover_progress progress = progress_at(s, sweeper);
    scene_expect_true(s,
                      progress.keys_moved < SWEPT_KEYS && strstr(progress.trouble, "full") != NULL,
                      "the sweep says why it does not end");
    for (unsigned i = 0; i < SWEPT_KEYS; i += 2) {
        char value[NAME_BYTES];
        (void)snprintf(value, sizeof value, "%u", i);
        scene_expect(s, scene_send(s, s->e, "GET s:%u", i), value);
    }
    for (size_t i = 0; i < sizeof homes / sizeof *homes; i++) {
        store_mem_set_disk_state(scene_taps(s, homes[i])->disk, DISK_LOW);
    }
    spread_scene_settle(s);
    expect_swept(s, true);
}

/* The others keep hints for C, which it refuses until it has room again. */
static void tell_one_full_disk(struct site *site) {
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    store_mem_set_disk_state(scene_taps(s, s->c)->disk, DISK_FULL);
    scene_elapse_ms(s, 2000);
    fill(s);
    scene_elapse_ms(s, 2000);
    spread_scene_change(s, s->a, "SPREAD s: t:");
    spread_scene_settle(s);
    store_mem_set_disk_state(scene_taps(s, s->c)->disk, DISK_LOW);
    scene_elapse_ms(s, SCENE_NOTICE_MS);
    expect_swept(s, true);
}

/* D has A and B on its side, which could stand in for E and F. */
static void tell_lock_on_one_side(struct site *site) {
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    char name[NAME_BYTES];
    name_far_key(s, name);
    spread_scene_change(s, s->d, "SPREAD s:");
    spread_scene_settle(s);
    const int minority[] = {s->a, s->b, s->d};
    for (size_t i = 0; i < sizeof minority / sizeof *minority; i++) {
        kernel_cut(&s->site->kernel, minority[i], s->c, true);
        kernel_cut(&s->site->kernel, minority[i], s->e, true);
        kernel_cut(&s->site->kernel, minority[i], s->f, true);
    }
    scene_elapse_ms(s, SCENE_NOTICE_MS);
    const char *refused = "-NOQUORUM";
    scene_expect(s, scene_send(s, s->d, "SET %s d NX", name), refused);
    scene_expect(s, scene_send(s, s->a, "SET %s a", name), refused);
    scene_expect(s, scene_send(s, s->c, "SET %s c NX", name), "OK");
    scene_expect(s, scene_send(s, s->d, "MGET %s s:other", name), refused); /* it asks no owner */
    scene_ask(s, s->d, "KEYS s:*", refused);
}

const struct site_scenario scenarios_of_moves[] = {
    {"command_moves_first", "a command finds its key, of any type and with its TTL",
     tell_command_moves_first},
    {"mover_dies_at_each_step", "a move that is cut short loses nothing", tell_mover_dies},
    {"late_copy_finds_a_write", "a late move replaces no client's write", tell_late_copy},
    {"late_copy_finds_a_tombstone", "a late move brings no deleted key back",
     tell_late_copy_of_deleted},
    {"move_ends_before_forgetting", "tombstones outlast a move, whatever tombstone-grace is",
     tell_late_copy_without_grace},
    {"late_copy_finds_an_expired_key", "a late move brings no older value back after an expiry",
     tell_late_copy_of_expired},
    {"newer_value_stays", "of two values under both names of a key the newer one stays",
     tell_newer_value_stays},
    {"copy_is_synced", "a power failure right after a move loses no key", tell_copy_is_synced},
    {"copy_on_one_replica", "a key is not copied again while an absent node may have a copy",
     tell_copy_on_one_replica},
    {"copy_on_a_removed_replica", "keys that wait for an absent node move when it is removed",
     tell_copy_on_a_removed_replica},
    {"copy_before_a_turn", "a copy on one replica brings no key back after UNSPREAD",
     tell_copy_before_a_turn},
    {"move_beside_deaths_in_turn", "keys move while one node after the other dies",
     tell_deaths_in_turn},
    {"sweep_loses_a_deletion", "a power failure of the old replicas leaves no old name",
     tell_deletion_is_lost},
    {"spread_key_has_no_lease", "a lease of the whole database does not cover spread keys",
     tell_no_lease},
    {"move_needs_home_replicas", "no fallback replica says that a key has moved",
     tell_no_fallbacks},
    {"hot_key_moves_often", "the commands of one node share the move of a key", tell_hot_key},
    {"large_key_moves_once", "of all nodes that wait for a large key, one copies it",
     tell_large_key_moves_once},
    {"large_key_outlasts_its_mover", "a node that stalls or dies loses the lock of a large key",
     tell_lock_is_not_kept},
    {"large_key_leaves_full_disks", "its lock needs no room", tell_large_key_leaves_full_disks},
    {"key_is_too_large_to_move", "it is never copied, and UNSPREAD brings it back into use",
     tell_key_is_too_large},
    {"sweeper_dies", "another member ends the sweep, and no key is left behind", tell_sweeper_dies},
    {"sweep_is_paced", "it stays within the background budget, and deletes old names together",
     tell_sweep_is_paced},
    {"spread_is_turned_round", "a prefix comes back halfway, while another one goes on",
     tell_turned_round},
    {"spread_from_full_disks", "keys move although the disks of their database are full",
     tell_full_disks},
    {"spread_from_one_full_disk", "hints for a full disk neither hold keys nor bring any back",
     tell_one_full_disk},
    {"spread_lock_on_one_side", "a spread key needs a majority of its home replicas",
     tell_lock_on_one_side},
    {0}};
