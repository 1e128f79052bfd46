/* Scenarios: flushes of spread and sharded keys (doc/internals/truncation.md). The nodes are called
 * as in scene.h. */
#include <string.h>

#include "sim/servers/flushers.h"
#include "sim/servers/scenarios/scenarios.h"
#include "sim/servers/scenarios/spread_scene.h"
#include "sim/world/parts/mem.h"
#include "sim/world/reply.h"

enum { SHARDED = 0, TRUNCATED_KEYS = 1000, MOVE_REQUESTS = 4 };

static void ask_in(const struct scene *s, int node, int database, const char *command,
                   const char *expected) {
    struct caller caller = caller_at(s->site, node, 60 * SECOND);
    struct buf text = {0};
    caller.port = SITE_PORT;
    scene_expect_true(s, caller_connect(&caller, database), "the node takes a client");
    struct blob *reply = caller_ask(&caller, "%s", command);
    scene_expect_true(s, reply != NULL, "the node replies");
    reply_text(reply, &text);
    if (!reply_is(reply, expected)) {
        site_fail(s->site, "%.60s: expected '%s', got '%.*s'", command, expected,
                  (int)buf_len(&text), (const char *)buf_data(&text));
    }
    buf_free(&text);
    blob_unref(reply);
    caller_hang_up(&caller);
}

/* Writes `count` keys with a prefix, in all slots. */
static void fill(const struct scene *s, int database, const char *prefix, unsigned count) {
    struct buf command = {0};
    mem_printf(&command, "MSET");
    for (unsigned i = 0; i < count; i++) {
        mem_printf(&command, " %sold%u 1", prefix, i);
    }
    mem_append(&command, "", 1);
    ask_in(s, s->a, database, (const char *)buf_data(&command), "OK");
    buf_free(&command);
}

static const struct unswept *unswept_at(const struct scene *s, int node) {
    return node_live(scene_taps(s, node)->process.node)->unswept;
}

static bool is_truncated(const struct scene *s, int node, uint32_t scope) {
    return unswept_at(s, node)->databases[truncation_index(scope)].stamp != 0;
}

static void await_sweeps(const struct scene *s) {
    for (int node = 1; node <= SCENE_NODES; node++) {
        while (unswept_at(s, node)->count > 0) {
            scene_elapse_ms(s, 100);
        }
    }
}

static struct scene begin_spread(struct site *site) {
    const struct scene s = scene_begin(site, (struct scene_conf){0});
    spread_scene_change(&s, s.a, "SPREAD s:");
    spread_scene_settle(&s);
    return s;
}

/* F has missed the flush, and others keep hints for it from before. */
static void tell_spread_keys_are_truncated(struct site *site) {
    const struct scene scene = begin_spread(site);
    const struct scene *s = &scene;
    fill(s, SCENE_DATABASE, "s:", 100);
    fill(s, SCENE_DATABASE, "w:", TRUNCATED_KEYS);
    fill(s, SHARDED, "s:", 20);
    scene_ask(s, s->d, "INCRBY s:n 41", "41");
    scene_crash(s, s->f, SIZE_MAX);
    scene_elapse_ms(s, SCENE_NOTICE_MS);
    fill(s, SCENE_DATABASE, "s:", 50);
    scene_ask(s, s->d, "FLUSHDB", "OK");
    scene_expect_true(s, is_truncated(s, s->e, TRUNCATION_SCATTERED + SCENE_DATABASE),
                      "the spread keys are truncated");
    scene_ask(s, s->e, "DBSIZE", "0");
    scene_ask(s, s->e, "INCR s:n", "1");
    scene_form(s);
    scene_ask(s, s->f, "KEYS *", "s:n");
    await_sweeps(s);
    scene_repair(s);
    scene_ask(s, s->f, "GET s:n", "1");
    ask_in(s, s->f, SHARDED, "DBSIZE", "20");
    for (int i = 0; i < 10; i++) {
        const char name[] = {'s', ':', 'o', 'l', 'd', (char)('0' + i), '\0'};
        scene_expect_true(s, scene_copies(s, name, true) == 0, "no disk has a flushed key");
    }
}

/* F owns some logs. It is cut off during the flush, and then gets commands. Their stamps are
 * above the truncation, of which it has not heard. */
static void tell_owner_misses_a_flush(struct site *site) {
    const struct scene scene = begin_spread(site);
    const struct scene *s = &scene;
    enum { LISTS = 12 };
    struct caller callers[LISTS];
    fill(s, SCENE_DATABASE, "w:", TRUNCATED_KEYS);
    for (int i = 0; i < LISTS; i++) {
        scene_expect(s, scene_send(s, s->f, "RPUSH s:%d old", i), "1");
        callers[i] = caller_at(site, s->f, 60 * SECOND);
        callers[i].port = SITE_PORT;
        scene_expect_true(s, caller_connect(&callers[i], SCENE_DATABASE), "F takes a client");
    }
    site_isolate(site, s->f, true);
    scene_ask(s, s->d, "FLUSHDB", "OK");
    scene_expect_true(s, is_truncated(s, s->d, TRUNCATION_SCATTERED + SCENE_DATABASE),
                      "the spread keys are truncated");
    scene_elapse_ms(s, EXPIRY_LAG_MS);
    for (int i = 0; i < LISTS; i++) {
        caller_add(&callers[i], "RPUSH s:%d new", i);
        (void)caller_send(&callers[i], 0);
    }
    scene_elapse_ms(s, 20);
    scene_heal(s);
    for (int i = 0; i < LISTS; i++) {
        struct blob *reply = caller_receive(&callers[i]);
        scene_expect_true(s, reply != NULL && !reply_is(reply, "2"), "a list begins anew");
        blob_unref(reply);
        scene_expect(s, scene_send(s, s->e, "LPOS s:%d old", i), "(nil)");
    }
}

static bool has_stamp(const struct wire_msg *frame) {
    return frame->kind == WIRE_TRUNCATE_ANSWER;
}

/* The stamps are on their way to D. A SET would get a later one, and an APPEND an
 * earlier one. */
static void tell_spread_write_waits_for_a_flush(struct site *site) {
    const struct scene scene = begin_spread(site);
    const struct scene *s = &scene;
    fill(s, SCENE_DATABASE, "w:", TRUNCATED_KEYS);
    scene_filter_frames(s, (struct frame_filter){.matches = has_stamp, .keeps = true});
    struct scene_call *flush = scene_send(s, s->d, "FLUSHDB");
    scene_elapse_ms(s, 100);
    struct scene_call *first = scene_send(s, s->e, "SET s:first 1");
    scene_elapse_ms(s, 50);
    struct scene_call *second = scene_send(s, s->e, "APPEND s:second 1");
    scene_elapse_ms(s, 50);
    scene_filter_frames(s, (struct frame_filter){0});
    scene_expect(s, flush, "OK");
    scene_expect(s, first, "OK");
    scene_expect(s, second, "1");
    scene_ask(s, s->f, "EXISTS s:first s:second", "2");
}

/* Its owner cannot tell whether other owners show their keys as gone. */
static void tell_spread_read_waits_for_a_flush(struct site *site) {
    const struct scene scene = begin_spread(site);
    const struct scene *s = &scene;
    scene_ask(s, s->a, "SET s:k old", "OK");
    scene_filter_frames(s, (struct frame_filter){.matches = has_stamp, .keeps = true});
    struct scene_call *flush = scene_send(s, s->d, "FLUSHDB");
    scene_elapse_ms(s, 100);
    struct scene_call *read = scene_send(s, s->e, "GET s:k");
    scene_elapse_ms(s, 50);
    scene_filter_frames(s, (struct frame_filter){0});
    scene_expect(s, flush, "OK");
    scene_expect(s, read, "(nil)");
}

static void tell_flush_is_one_step(struct site *site) {
    const struct scene scene = begin_spread(site);
    for (int i = 0; i < 2 * SCENE_NODES; i++) {
        fill(&scene, SCENE_DATABASE, "w:", i % 4 == 0 ? TRUNCATED_KEYS : 1);
        scene_expect_true(&scene,
                          flushers_try(site, 1 + i % SCENE_NODES,
                                       i % 3 == 2 ? SHARDED : SCENE_DATABASE,
                                       i % 3 == 0 ? "FLUSHDB ASYNC" : "FLUSHALL"),
                          "no command fails");
    }
}

/* D stalls before each request of a move. The flush waits neither for it nor for the sweep. */
static void tell_copy_comes_after_a_flush(struct site *site) {
    for (uint32_t passed = 1; passed < MOVE_REQUESTS; passed++) {
        const struct scene scene = scene_begin(site, (struct scene_conf){0});
        const struct scene *s = &scene;
        scene_ask(s, s->a, "RPUSH s:k old", "1");
        spread_scene_let_sweep(s, false);
        spread_scene_change(s, s->a, "SPREAD s:");
        spread_scene_let_pass(s, s->d, passed);
        struct scene_call *late = scene_send(s, s->d, "RPUSH s:k new");
        scene_elapse_ms(s, 100);
        scene_ask(s, s->e, "FLUSHDB", "OK");
        spread_scene_let_pass(s, s->d, TAPS_ALL);
        scene_expect(s, late, "1");
        spread_scene_settle(s);
        scene_ask(s, s->f, "LRANGE s:k 0 -1", "new");
    }
}

static void tell_flushall_truncates_all(struct site *site) {
    const struct scene scene = begin_spread(site);
    const struct scene *s = &scene;
    fill(s, SHARDED, "", 3 * TRUNCATED_KEYS);
    fill(s, SCENE_DATABASE, "s:", 10);
    fill(s, SITE_STANDALONE_DATABASE, "", 10);
    scene_crash(s, s->f, SIZE_MAX);
    scene_elapse_ms(s, SCENE_NOTICE_MS);
    ask_in(s, s->d, SHARDED, "FLUSHALL", "OK");
    scene_expect_true(s, is_truncated(s, s->e, TRUNCATION_SCATTERED), "database 0 is truncated");
    ask_in(s, s->e, SHARDED, "SET old1 new", "OK");
    ask_in(s, s->e, SHARDED, "DBSIZE", "1");
    scene_form(s);
    scene_repair(s);
    ask_in(s, s->f, SHARDED, "KEYS *", "old1");
    ask_in(s, s->f, SCENE_DATABASE, "KEYS *", "");
    ask_in(s, s->f, SITE_STANDALONE_DATABASE, "KEYS *", "");
    await_sweeps(s);
    ask_in(s, s->f, SHARDED, "DBSIZE", "1");
}

/* Two nodes are a sloppy quorum, whose writes a stamp from elsewhere might cover. */
static void tell_absent_quorum_prevents_a_truncation(struct site *site) {
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    fill(s, SHARDED, "", 3 * TRUNCATED_KEYS);
    scene_crash(s, s->a, SIZE_MAX);
    scene_crash(s, s->f, SIZE_MAX);
    scene_elapse_ms(s, SCENE_NOTICE_MS);
    struct caller caller = caller_at(site, s->d, 60 * SECOND);
    caller.port = SITE_PORT;
    blob_unref(caller_ask(&caller, "FLUSHDB"));
    scene_expect_true(s, !is_truncated(s, s->d, TRUNCATION_SCATTERED), "nothing is truncated");
}

/* D reaches the database's home replicas, but no majority of those of some spread keys. */
static void tell_flush_lacks_spread_keys(struct site *site) {
    const struct scene scene = begin_spread(site);
    const struct scene *s = &scene;
    fill(s, SCENE_DATABASE, "s:", 100);
    kernel_cut(&site->kernel, s->d, s->c, true);
    kernel_cut(&site->kernel, s->d, s->e, true);
    kernel_cut(&site->kernel, s->d, s->f, true);
    scene_elapse_ms(s, SCENE_NOTICE_MS);
    const bool is_done = scene_await(s, scene_send(s, s->d, "FLUSHDB"))->is_ok;
    scene_heal(s);
    scene_form(s);
    scene_ask(s, s->a, "DBSIZE", is_done ? "0" : "101");
}

static bool is_scan(const struct wire_msg *frame) {
    return frame->kind == WIRE_SCAN;
}

/* With this R nothing is truncated, and the first page of the list does not get on. */
static void tell_async_flush_holds_writes(struct site *site) {
    const struct scene scene =
        scene_begin(site, (struct scene_conf){.settings = "--read-quorum 1"});
    const struct scene *s = &scene;
    fill(s, SCENE_DATABASE, "w:", TRUNCATED_KEYS);
    scene_filter_frames(s, (struct frame_filter){.matches = is_scan, .keeps = true});
    struct scene_call *flush = scene_send(s, s->d, "FLUSHDB ASYNC");
    scene_elapse_ms(s, 20);
    struct scene_call *write = scene_send(s, s->e, "APPEND w:old1 new");
    scene_elapse_ms(s, 50);
    scene_expect_true(s, !flush->has_ended && !write->has_ended, "the write waits");
    scene_filter_frames(s, (struct frame_filter){0});
    scene_expect(s, flush, "OK");
    scene_expect(s, write, "3");
    scene_ask(s, s->a, "KEYS *", "w:old1");
}

/* D is paused after each millisecond of its flush, until the owner has ended the hold. */
static void tell_small_flush_needs_its_hold(struct site *site) {
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    for (uint64_t after_ms = 1; after_ms <= 8; after_ms++) {
        fill(s, SCENE_DATABASE, "w:", 2);
        struct scene_call *flush = scene_send(s, s->d, "FLUSHDB");
        scene_elapse_ms(s, after_ms);
        site->kernel.hosts[s->d].is_paused = true;
        scene_ask(s, s->a, "SET w:new 1", "OK");
        const bool was_flushed =
            strcmp(scene_await(s, scene_send(s, s->a, "APPEND w:old0 +"))->reply, "1") == 0;
        site->kernel.hosts[s->d].is_paused = false;
        scene_expect(s, flush, "OK");
        scene_ask(s, s->b, "DBSIZE", was_flushed ? "2" : "0");
    }
}

static void tell_large_values_are_truncated(struct site *site) {
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    scene_ask(s, s->d, "FLUSHDB", "OK");
    scene_expect_true(s, !is_truncated(s, s->d, SCENE_DATABASE), "a small database is not");
    for (int i = 0; i < 72; i++) {
        scene_expect(s, scene_send(s, s->a, "SETRANGE %d 999999 x", i), "1000000");
    }
    scene_ask(s, s->d, "FLUSHDB", "OK");
    scene_expect_true(s, is_truncated(s, s->d, SCENE_DATABASE), "it is truncated");
}

static bool is_write(const struct wire_msg *frame) {
    return frame->kind == WIRE_WRITE;
}

/* Only fallback replicas have the value, so a DEL at the owner would not cover it. */
static void tell_hinted_key_is_flushed(struct site *site) {
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    const int homes[] = {s->a, s->b, s->c};
    for (size_t i = 0; i < sizeof homes / sizeof *homes; i++) {
        kernel_cut(&site->kernel, s->d, homes[i], true);
        kernel_cut(&site->kernel, s->e, homes[i], true);
        kernel_cut(&site->kernel, s->f, homes[i], true);
        scene_taps(s, homes[i])->frames = (struct frame_filter){.matches = is_write};
    }
    scene_elapse_ms(s, SCENE_NOTICE_MS);
    scene_expect_true(s, scene_await(s, scene_send(s, s->d, "DYNSET k old"))->is_ok, "D takes it");
    scene_heal(s);
    scene_form(s);
    scene_ask(s, s->a, "FLUSHDB", "OK");
    scene_expect_true(s, is_truncated(s, s->a, SCENE_DATABASE), "it is truncated");
    scene_filter_frames(s, (struct frame_filter){0});
    scene_repair(s);
    scene_ask(s, s->b, "KEYS *", "");
}

/* In either order of the two nothing is left. */
static void copy_beside_flush(const struct scene *s, const char *copy, const char *flush) {
    for (uint64_t after_ms = 0; after_ms < 6; after_ms++) {
        scene_ask(s, s->a, "MSET w:a 1 s:a 1", "OK");
        struct scene_call *first = scene_send(s, s->d, "%s", after_ms % 2 == 0 ? copy : flush);
        scene_elapse_ms(s, after_ms / 2);
        struct scene_call *second = scene_send(s, s->e, "%s", after_ms % 2 == 0 ? flush : copy);
        (void)scene_await(s, first);
        (void)scene_await(s, second);
        scene_expect_true(
            s, strstr(first->reply, "UNKNOWN") == NULL && strstr(second->reply, "UNKNOWN") == NULL,
            "both have a clear outcome");
        scene_ask(s, s->f, "KEYS *", "");
        ask_in(s, s->f, 2, "KEYS *", "");
    }
}

static void tell_copies_beside_flushes(struct site *site) {
    const struct scene scene = begin_spread(site);
    copy_beside_flush(&scene, "MOVE w:a 2", "FLUSHALL");
    copy_beside_flush(&scene, "COPY w:a w:b DB 2", "FLUSHALL");
    copy_beside_flush(&scene, "RENAME s:a s:b", "FLUSHDB");
    copy_beside_flush(&scene, "BITOP OR s:b s:a w:a", "FLUSHDB");
}

static struct scene in_database(struct scene scene, int database) {
    scene.database = database;
    return scene;
}

static void tell_sharded_copies_beside_flushes(struct site *site) {
    const struct scene scene = in_database(scene_begin(site, (struct scene_conf){0}), SHARDED);
    copy_beside_flush(&scene, "COPY w:a w:b", "FLUSHDB");
    copy_beside_flush(&scene, "RENAME s:a s:b", "FLUSHDB");
    copy_beside_flush(&scene, "BITOP OR s:b s:a w:a", "FLUSHALL");
}

static bool is_read_answer(const struct wire_msg *frame) {
    return frame->kind == WIRE_READ_ANSWER;
}

/* D has asked for the source. If it `stalls`, the flush goes on without it. */
static void copy_reads_before_flush(const struct scene *s, bool stalls) {
    scene_ask(s, s->a, "SET w:a old", "OK");
    scene_taps(s, s->d)->frames = (struct frame_filter){.matches = is_read_answer, .keeps = true};
    struct scene_call *copy = scene_send(s, s->d, "COPY w:a w:b");
    scene_elapse_ms(s, 10);
    s->site->kernel.hosts[s->d].is_paused = stalls;
    struct scene_call *flush = scene_send(s, s->e, "FLUSHDB");
    if (stalls) {
        scene_expect(s, flush, "OK");
    }
    scene_elapse_ms(s, 50);
    scene_filter_frames(s, (struct frame_filter){0});
    s->site->kernel.hosts[s->d].is_paused = false;
    scene_expect(s, flush, "OK");
    scene_expect_true(s, scene_await(s, copy)->is_ok || stalls, "the copy has no error");
    scene_form(s);
    scene_ask(s, s->f, "KEYS *", "");
}

static void tell_sharded_copy_reads_before_a_flush(struct site *site) {
    const struct scene scene = in_database(scene_begin(site, (struct scene_conf){0}), SHARDED);
    copy_reads_before_flush(&scene, false);
    copy_reads_before_flush(&scene, true);
}

static void flush_beside_clients(const struct scene *s, int node) {
    scene_expect_true(s, flushers_try(s->site, node, s->database, "FLUSHDB ASYNC"),
                      "no command fails");
}

static void tell_sharded_flush_is_one_step(struct site *site) {
    const struct scene scene = in_database(scene_begin(site, (struct scene_conf){0}), SHARDED);
    for (int node = 1; node <= SCENE_NODES; node++) {
        fill(&scene, SHARDED, "w:", node < SCENE_NODES ? 300 : 3 * TRUNCATED_KEYS);
        flush_beside_clients(&scene, node);
    }
    scene_expect_true(&scene, is_truncated(&scene, scene.a, TRUNCATION_SCATTERED),
                      "the last one is a truncation");
}

/* The record has no truncation for this database. */
static void tell_spread_walk_is_one_step(struct site *site) {
    const struct scene scene =
        in_database(scene_begin(site, (struct scene_conf){.settings = "--databases 300"}),
                    TRUNCATION_DATABASES);
    spread_scene_change(&scene, scene.a, "SPREAD s:");
    spread_scene_settle(&scene);
    for (int node = 1; node <= 2; node++) {
        fill(&scene, scene.database, "w:", 300);
        fill(&scene, scene.database, "s:", 300);
        flush_beside_clients(&scene, node);
    }
}

/* The values are too large for one DEL. */
static void tell_strict_walk_is_one_step(struct site *site) {
    const struct scene scene = in_database(scene_begin(site, (struct scene_conf){0}), 2);
    const struct scene *s = &scene;
    scene_ask(s, s->a, "DYNCLUSTER STRICT 2", "OK");
    fill(s, s->database, "w:", TRUNCATED_KEYS);
    for (int i = 0; i < 72; i++) {
        scene_expect(s, scene_send(s, s->a, "SETRANGE %d 999999 x", i), "1000000");
    }
    flush_beside_clients(s, s->d);
}

/* With this R nothing is truncated. D has read the key for its move, and stalls. Then the sweep
 * waits, so the keys still count as moving when the flush has ended. */
static void tell_moving_keys_are_walked_once(struct site *site) {
    const struct scene scene =
        scene_begin(site, (struct scene_conf){.settings = "--read-quorum 1"});
    const struct scene *s = &scene;
    scene_ask(s, s->a, "RPUSH s:k old", "1");
    spread_scene_let_sweep(s, false);
    spread_scene_change(s, s->a, "SPREAD s:");
    spread_scene_let_pass(s, s->d, 1);
    struct scene_call *late = scene_send(s, s->d, "RPUSH s:k new");
    scene_elapse_ms(s, 100);
    struct scene_call *flush = scene_send(s, s->e, "FLUSHDB");
    scene_elapse_ms(s, 300);
    spread_scene_let_pass(s, s->d, TAPS_ALL);
    scene_expect(s, late, "1");
    scene_expect(s, flush, "OK");
    scene_ask(s, s->f, "SET s:later 1", "OK");
    spread_scene_settle(s);
    scene_ask(s, s->f, "EXISTS s:k s:later q", "2");
}

/* The walk has begun, and D gets no page. It then stands still until the pauses have lapsed. */
static void tell_flush_stands_still_in_a_walk(struct site *site) {
    const struct scene whole = scene_begin(site, (struct scene_conf){0});
    const struct scene scene = in_database(whole, SHARDED);
    const struct scene *s = &scene;
    fill(s, SHARDED, "w:", 300);
    scene_filter_frames(s, (struct frame_filter){.matches = is_scan, .keeps = true});
    struct scene_call *flush = scene_send(s, s->d, "FLUSHDB");
    scene_elapse_ms(s, 100);
    struct scene_call *write = scene_send(s, s->e, "SET new 1");
    scene_ask(&whole, s->e, "GET q", "0");
    scene_elapse_ms(s, 100);
    scene_expect_true(s, !write->has_ended, "only the flush's database waits");
    site->kernel.hosts[s->d].is_paused = true;
    scene_expect(s, write, "OK");
    scene_filter_frames(s, (struct frame_filter){0});
    site->kernel.hosts[s->d].is_paused = false;
    scene_expect(s, flush, "-a node stalled");
    scene_ask(s, s->d, "GET new", "1");
}

/* After a failover an idle log is handed over when it is next used, which is by the flush. */
static void tell_handover_during_a_flush(struct site *site) {
    const struct scene scene = begin_spread(site);
    const struct scene *s = &scene;
    const char *const verbs[] = {"FAILOVER", "FAILBACK"};
    for (size_t i = 0; i < 2; i++) {
        fill(s, SCENE_DATABASE, "s:", 300);
        scene_elapse_ms(s, 3000);
        blob_unref(caller_insist(site, s->d, 0, "SENTINEL %s mymaster", verbs[i]));
        scene_filter_frames(s, (struct frame_filter){.matches = has_stamp, .keeps = true});
        struct scene_call *flush = scene_send(s, s->d, "FLUSHDB");
        scene_elapse_ms(s, 150);
        scene_filter_frames(s, (struct frame_filter){0});
        scene_expect(s, flush, "OK");
        scene_ask(s, s->e, "DBSIZE", "0");
    }
}

static bool is_gossip(const struct wire_msg *frame) {
    return frame->kind == WIRE_GOSSIP;
}

/* D hears that the cluster has a new member, but neither from it nor which release it has. */
static void tell_flush_just_after_a_join(struct site *site) {
    const struct scene scene = begin_spread(site);
    const struct scene *s = &scene;
    const int joiner = SCENE_NODES + 1;
    const uint32_t index = truncation_index(TRUNCATION_SCATTERED + SCENE_DATABASE);
    scene_ask(s, s->d, "FLUSHDB", "OK");
    const uint64_t first_stamp = unswept_at(s, s->d)->databases[index].stamp;
    fill(s, SCENE_DATABASE, "s:", 100);
    kernel_cut(&site->kernel, s->d, joiner, true);
    scene_taps(s, s->d)->frames = (struct frame_filter){.matches = is_gossip};
    scene_restart(s, joiner);
    while (*node_live(scene_taps(s, s->d)->process.node)->member_count == SCENE_NODES) {
        scene_elapse_ms(s, 1);
    }
    scene_ask(s, s->d, "FLUSHDB", "OK");
    scene_expect_true(s, unswept_at(s, s->d)->databases[index].stamp > first_stamp,
                      "it is a truncation");
}

/* Each would wait for a hold that another has, if they took them in any order. */
static void tell_flushes_meet(struct site *site) {
    const struct scene scene = begin_spread(site);
    const struct scene *s = &scene;
    struct scene_call *calls[SCENE_NODES];
    fill(s, SCENE_DATABASE, "w:", TRUNCATED_KEYS);
    for (int i = 0; i < SCENE_NODES; i++) {
        calls[i] = scene_send(s, 1 + i, i % 2 == 0 ? "FLUSHALL" : "FLUSHDB");
    }
    for (int i = 0; i < SCENE_NODES; i++) {
        scene_expect(s, calls[i], "OK");
        scene_expect_true(s, calls[i]->waited_us < SECOND, "no flush waits for a timeout");
    }
}

const struct site_scenario scenarios_of_flushes[] = {
    {"spread_keys_are_truncated", "neither a node that was away nor a hint brings one back",
     tell_spread_keys_are_truncated},
    {"owner_misses_a_flush", "it does not go on from a flushed value", tell_owner_misses_a_flush},
    {"spread_write_waits_for_a_flush", "a later write does not go while an earlier one stays",
     tell_spread_write_waits_for_a_flush},
    {"spread_read_waits_for_a_flush", "no reader finds one key gone, and then another there",
     tell_spread_read_waits_for_a_flush},
    {"flush_is_one_step", "of one client's writes it keeps the last ones", tell_flush_is_one_step},
    {"copy_comes_after_a_flush", "a key that was being moved stays deleted",
     tell_copy_comes_after_a_flush},
    {"flushall_truncates_all", "also the sharded database, and while a node is down",
     tell_flushall_truncates_all},
    {"absent_quorum_prevents_a_truncation", "sharded keys then go one by one",
     tell_absent_quorum_prevents_a_truncation},
    {"flush_lacks_spread_keys", "without a majority for each key it deletes none",
     tell_flush_lacks_spread_keys},
    {"async_flush_holds_writes", "also where it cannot truncate", tell_async_flush_holds_writes},
    {"small_flush_needs_its_hold", "a node that has stood still deletes nothing twice",
     tell_small_flush_needs_its_hold},
    {"large_values_are_truncated", "one DEL would have all of them in memory",
     tell_large_values_are_truncated},
    {"hinted_key_is_flushed", "also in a small database", tell_hinted_key_is_flushed},
    {"copies_beside_flushes", "none brings a flushed value back", tell_copies_beside_flushes},
    {"sharded_copies_beside_flushes", "nor does one in the sharded database",
     tell_sharded_copies_beside_flushes},
    {"sharded_copy_reads_before_a_flush", "the flush waits for it, or it reads again",
     tell_sharded_copy_reads_before_a_flush},
    {"sharded_flush_is_one_step", "to readers and writers at all nodes",
     tell_sharded_flush_is_one_step},
    {"spread_walk_is_one_step", "whole and spread keys that cannot be truncated go together",
     tell_spread_walk_is_one_step},
    {"strict_walk_is_one_step", "also beyond the size of one DEL", tell_strict_walk_is_one_step},
    {"moving_keys_are_walked_once", "no copy stays, and no later write goes",
     tell_moving_keys_are_walked_once},
    {"flush_stands_still_in_a_walk", "clients go on, and it deletes nothing of theirs",
     tell_flush_stands_still_in_a_walk},
    {"handover_during_a_flush", "it waits, so a healthy cluster gives no error",
     tell_handover_during_a_flush},
    {"flush_just_after_a_join", "it truncates while the new member's release is unknown",
     tell_flush_just_after_a_join},
    {"flushes_meet", "they do not wait for each other's holds for ever", tell_flushes_meet},
    {0}};
