/* Scenarios: pipelines that wait for a quorum at the standalone port (quorum_wait.h in
 * src/server/clients), or for a read round (call_round.h). The nodes are called as in scene.h. */
#include <string.h>

#include "sim/servers/kernel/tcp.h"
#include "sim/servers/scenarios/scenarios.h"
#include "sim/servers/scenarios/spread_scene.h"
#include "sim/world/reply.h"

/* The node has not seen the script yet, so that first reads, and the read outlasts the cut. */
static void send_script_behind_refused_write(const struct scene *s, int node, uint64_t cut_ms) {
    struct site *site = s->site;
    struct caller caller = caller_at(site, node, 20 * SECOND);
    for (int other = 1; other <= SCENE_NODES; other++) {
        tcp_stall(&site->kernel, node, other, (cut_ms + 1) * MS);
        tcp_stall(&site->kernel, other, node, (cut_ms + 1) * MS);
    }
    site_isolate(site, node, true);
    (void)scene_send(s, node, "INCR q"); /* so the node notices the cut */
    (void)scene_send(s, node, "DYNGET q R 3");
    scene_elapse_ms(s, cut_ms - 20);
    scene_expect_true(s, caller_connect(&caller, SCENE_DATABASE), "the node takes a client");
    caller_add(&caller, "INCR first");
    caller_add(&caller, "EVAL \"return redis.call('incr', KEYS[1]) -- n%d %d\" 1 second", node,
               (int)cut_ms);
    (void)caller_send(&caller, 0);
    scene_elapse_ms(s, 20);
    scene_heal(s);
    blob_unref(caller_receive(&caller));
    blob_unref(caller_receive(&caller));
    caller_hang_up(&caller);
    scene_form(s);
    scene_ask(s, s->a,
              "EVAL \"return redis.call('incrby', KEYS[1], 0) >= redis.call('incrby', KEYS[2], 0)\""
              " 2 first second",
              "1");
}

static void tell_script_behind_held_write(struct site *site) {
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    for (int node = 1; node <= SCENE_NODES; node++) {
        send_script_behind_refused_write(&scene, node, 1200);
    }
}

static uint64_t count_refused_writes(const struct scene *s, int node) {
    struct node_stats stats;
    node_stats(scene_taps(s, node)->process.node, &stats);
    return stats.quorum_failures_write;
}

/* At its second use a script's text is stored first, and that write waits for a quorum. If the
 * script were sent when that wait ends, it would run if the cut had just ended too. */
static void tell_dropped_script(struct site *site) {
    const struct scene s = scene_begin(site, (struct scene_conf){0});
    struct caller caller = caller_at(site, s.b, 20 * SECOND);
    scene_expect_true(&s, caller_connect(&caller, SCENE_DATABASE), "the node takes a client");
    for (unsigned use = 1; use <= 2; use++) {
        site_isolate(site, s.b, use == 2);
        caller_add(&caller, "EVAL \"return redis.call('incr', KEYS[1])\" 1 x");
        (void)caller_send(&caller, 0);
        scene_elapse_ms(&s, use == 1 ? 10 : 900);
    }
    const uint64_t refused = count_refused_writes(&s, s.b);
    caller_hang_up(&caller);
    scene_elapse_ms(&s, 200);
    scene_expect_true(&s, count_refused_writes(&s, s.b) == refused, "the script is not sent");
    scene_heal(&s);
    scene_form(&s);
    scene_ask(&s, s.a, "GET x", "1");
}

/* ---- read rounds ----------------------------------------------------------------------------- */

static struct scene begin_without_leases(struct site *site) {
    const struct scene s = scene_begin(site, (struct scene_conf){.settings = "--read-leases no"});
    store_mem_set_resident(scene_taps(&s, s.a)->disk, true);
    store_mem_set_resident(scene_taps(&s, s.c)->disk, true);
    scene_ask(&s, s.a, "SET x old", "OK");
    scene_ask(&s, s.a, "INCR n", "1");
    scene_ask(&s, s.a, "HSET h f v", "1");
    scene_ask(&s, s.a, "GET x", "old");
    scene_elapse_ms(&s, 100);
    return s;
}

static struct caller connect_to(const struct scene *s, int node) {
    struct caller caller = caller_at(s->site, node, 20 * SECOND);
    scene_expect_true(s, caller_connect(&caller, SCENE_DATABASE), "the node takes a client");
    return caller;
}

static void expect_reply(struct caller *caller, const char *text) {
    struct blob *reply = caller_receive(caller);
    struct buf got = {0};
    if (reply != NULL) {
        reply_text(reply, &got);
    }
    if (!resp_slice_equal(resp_slice_of(&got), resp_slice_text(text))) {
        site_fail(caller->site, "expected '%s', got '%.*s'", text, (int)buf_len(&got),
                  (const char *)buf_data(&got));
    }
    buf_free(&got);
    blob_unref(reply);
}

static uint64_t count_reads_in_rounds(const struct scene *s, int node) {
    struct node_stats stats;
    node_stats(scene_taps(s, node)->process.node, &stats);
    return stats.reads_in_rounds;
}

static void tell_rounds(struct site *site) {
    static const char *const reads[][2] = {{"GET x", "old"},    {"MGET x n h", "old 1 (nil)"},
                                           {"GET n", "1"},      {"HGETALL h", "f v"},
                                           {"EXISTS x y", "1"}, {"TTL x", "-1"},
                                           {"TYPE h", "hash"}};
    enum { READS = sizeof reads / sizeof *reads, KEYS = 10 };
    const struct scene s = begin_without_leases(site);
    for (int i = 0; i < 2; i++) {
        const int node = i == 0 ? s.a : s.c;
        struct caller caller = connect_to(&s, node);
        const uint64_t before = count_reads_in_rounds(&s, node);
        for (size_t k = 0; k < READS; k++) {
            caller_add(&caller, "%s", reads[k][0]);
        }
        (void)caller_send(&caller, 0);
        for (size_t k = 0; k < READS; k++) {
            expect_reply(&caller, reads[k][1]);
        }
        const int count = (int)(count_reads_in_rounds(&s, node) - before);
        if (count != KEYS) {
            site_fail(site, "n%d has read %d of %d keys after a round", node, count, KEYS);
        }
        caller_hang_up(&caller);
    }
}

static bool is_of_owners(const struct wire_msg *frame) {
    return frame->kind == WIRE_OWNERS;
}

/* The answer to C's round is on its way when a write is answered, and a second read comes. */
static void tell_late_read(struct site *site) {
    const struct scene s = begin_without_leases(site);
    struct frame_filter *filter = &scene_taps(&s, s.c)->frames;
    struct caller caller = connect_to(&s, s.c);
    *filter = (struct frame_filter){is_of_owners, .keeps = true};
    caller_add(&caller, "GET n");
    (void)caller_send(&caller, 0);
    scene_elapse_ms(&s, 4);
    filter->keeps = false;
    scene_ask(&s, s.a, "SET x new", "OK");
    caller_add(&caller, "GET x");
    (void)caller_send(&caller, 0);
    scene_elapse_ms(&s, 4);
    *filter = (struct frame_filter){0};
    expect_reply(&caller, "1");
    expect_reply(&caller, "new");
    caller_hang_up(&caller);
}

/* `read`: of two counters, which one pipeline has incremented in that order. */
static void expect_no_gap(const struct scene *s, struct scene_call *read) {
    scene_expect_true(s, scene_await(s, read)->is_ok && strcmp(read->reply, "(nil) 1") != 0,
                      "the second write does not run without the first");
}

/* Under its lease C knows at once that the first key need not move. So that write is refused and
 * held, while the second one waits for its key. */
static void tell_move_behind_held_write(struct site *site) {
    enum { CUTS = 4 };
    const struct scene s = scene_begin(site, (struct scene_conf){0});
    for (unsigned i = 0; i < CUTS; i++) {
        scene_expect(&s, scene_send(&s, s.a, "SET s:{%u}second 0", i), "OK");
    }
    spread_scene_let_sweep(&s, false);
    spread_scene_change(&s, s.a, "SPREAD s:");
    for (unsigned i = 0; i < CUTS; i++) {
        struct caller caller = connect_to(&s, s.c);
        for (unsigned read = 0; read < 20; read++) {
            blob_unref(caller_ask(&caller, "GET q"));
        }
        site_isolate(site, s.c, true);
        caller_add(&caller, "INCR s:{%u}first", i);
        caller_add(&caller, "INCR s:{%u}second", i);
        (void)caller_send(&caller, 0);
        scene_elapse_ms(&s, 750 + (70 * i));
        scene_heal(&s);
        blob_unref(caller_receive(&caller));
        blob_unref(caller_receive(&caller));
        caller_hang_up(&caller);
        scene_form(&s);
        expect_no_gap(&s, scene_send(&s, s.a, "MGET s:{%u}first s:{%u}second", i, i));
    }
}

/* D stalls in the move of the first key. */
static void tell_read_behind_a_move(struct site *site) {
    const struct scene s = scene_begin(site, (struct scene_conf){0});
    spread_scene_change(&s, s.a, "SPREAD s:");
    spread_scene_settle(&s);
    scene_ask(&s, s.a, "SET s:first old", "OK");
    scene_ask(&s, s.a, "SET second old", "OK");
    spread_scene_let_sweep(&s, false);
    spread_scene_change(&s, s.a, "UNSPREAD s:");
    spread_scene_let_pass(&s, s.d, 0);
    struct caller caller = connect_to(&s, s.d);
    caller_add(&caller, "GET s:first");
    caller_add(&caller, "GET second");
    (void)caller_send(&caller, 0);
    scene_elapse_ms(&s, 20);
    scene_ask(&s, s.a, "SET second new", "OK");
    scene_ask(&s, s.a, "SET s:first new", "OK");
    spread_scene_let_pass(&s, s.d, TAPS_ALL);
    expect_reply(&caller, "new");
    expect_reply(&caller, "new");
    caller_hang_up(&caller);
}

/* Owners refuse every third run (taps.c). The connection has just waited, and a peer is silent. So
 * D finds that the client has gone, and does not send those writes one by one. */
static void tell_divided_run_of_gone_client(struct site *site) {
    enum { TRIES = 12, RUN = 4 };
    const struct scene s = scene_begin(site, (struct scene_conf){0});
    for (unsigned i = 0; i < TRIES; i++) {
        struct caller caller = connect_to(&s, s.d);
        blob_unref(caller_ask(&caller, "CLIENT PAUSE 600 WRITE"));
        kernel_cut(&site->kernel, s.d, s.c, true);
        (void)scene_send(&s, s.d, "DYNGET q R 3"); /* so D notices that */
        blob_unref(caller_ask(&caller, "INCR q"));
        for (unsigned write = 0; write < RUN; write++) {
            caller_add(&caller, "INCR first%u", i);
        }
        caller_add(&caller, "GET q");
        caller_add(&caller, "INCR second%u", i);
        (void)caller_send(&caller, 0);
        caller_hang_up(&caller);
        scene_elapse_ms(&s, 50);
        scene_heal(&s);
        scene_elapse_ms(&s, 1000);
        expect_no_gap(&s, scene_send(&s, s.a, "MGET first%u second%u", i, i));
    }
}

const struct site_scenario scenarios_of_pipelines[] = {
    {"pipeline_waits_for_a_round", "reads of all types are then answered from memory", tell_rounds},
    {"read_behind_a_waiting_one", "it needs a round of its own", tell_late_read},
    {"script_behind_a_held_write",
     "a command that reads first does not run without those before it",
     tell_script_behind_held_write},
    {"move_behind_a_held_write", "nor does one that has waited for its key to move",
     tell_move_behind_held_write},
    {"read_behind_a_move", "it does not overtake a read whose key moves", tell_read_behind_a_move},
    {"script_of_a_client_that_has_gone", "it does not run when its wait ends", tell_dropped_script},
    {"divided_run_of_a_client_that_has_gone", "the writes behind it do not run without it",
     tell_divided_run_of_gone_client},
    {0}};
