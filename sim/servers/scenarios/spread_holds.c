/* Scenarios: the hold with which a prefix is spread or brought back
 * (replication/node/spread_switch.h). The nodes are called as in scene.h. */
#include <stdio.h>
#include <string.h>

#include "replication/node/spread_switch.h"
#include "sim/servers/kernel/tcp.h"
#include "sim/servers/scenarios/scenarios.h"
#include "sim/servers/scenarios/spread_scene.h"
#include "sim/world/parts/mem.h"

enum { STALL_MS = 30000, CANCELLED_MS = 1500, MOMENTS = 24, MOMENT_US = 200 };

static bool is_held(const struct scene *s, int node) {
    return spread_scene_record(s, node)->stage == SPREAD_HELD;
}

static void await_hold(const struct scene *s, int node) {
    struct kernel *kernel = &s->site->kernel;
    for (const uint64_t end_us = kernel->now_us + SECOND; !is_held(s, node);) {
        scene_expect_true(s, kernel->now_us < end_us, "a hold begins");
        fiber_sleep(kernel, 20);
    }
}

static struct scene_call *spread_later(const struct scene *s, int node, const char *prefixes) {
    return scene_send(s, node, "DYNCLUSTER SPREAD %s", prefixes);
}

static enum level level_at(const struct scene *s, int node) {
    return *node_live(scene_taps(s, node)->process.node)->level;
}

/* F makes the first hold last. */
static void tell_only_the_prefix_is_held(struct site *site) {
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    scene_ask(s, s->d, "INCR s:n", "1");
    scene_expect_true(s, level_at(s, s->f) < LEVEL_SPREAD, "the level has not risen");
    struct scene_call *change = spread_later(s, s->d, "s:");
    await_hold(s, s->e);
    site->kernel.hosts[s->f].is_paused = true;
    struct scene_call *held = scene_send(s, s->e, "INCR s:n");
    scene_ask(s, s->e, "INCR q", "1");
    scene_elapse_ms(s, 20);
    scene_expect_true(s, !held->has_ended, "s: is held");
    site->kernel.hosts[s->f].is_paused = false;
    scene_expect(s, change, "OK");
    scene_expect(s, held, "2");
    scene_expect_true(s, change->waited_us < 100 * MS, "the hold lasts for a few round trips");
    spread_scene_settle(s);
    scene_expect_true(s, level_at(s, s->f) >= LEVEL_SPREAD, "the level has risen");
}

/* D has given up its links to the home replicas, on which a SET is still under way. */
static void tell_late_write(struct site *site) {
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    const int homes[] = {s->a, s->b, s->c};
    for (size_t i = 0; i < sizeof homes / sizeof *homes; i++) {
        tcp_stall(&site->kernel, s->d, homes[i], STALL_MS * MS);
    }
    (void)scene_await(s, scene_send(s, s->d, "SET s:k late"));
    scene_elapse_ms(s, 2 * (uint64_t)SCENE_NOTICE_MS);
    spread_scene_let_sweep(s, false);
    spread_scene_change(s, s->a, "SPREAD s:");
    scene_ask(s, s->e, "SET s:k new", "OK");
    scene_ask(s, s->e, "DEL s:k", "1");
    scene_elapse_ms(s, STALL_MS);
    scene_ask(s, s->e, "GET s:k", "(nil)");
}

static bool is_write(const struct wire_msg *frame) {
    return frame->kind == WIRE_WRITE;
}

/* Only fallback replicas have an acknowledged write, and cannot deliver it. */
static void tell_before_a_hint(struct site *site) {
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    site_isolate(s->site, s->a, true);
    site_isolate(s->site, s->b, true);
    site_isolate(s->site, s->c, true);
    scene_elapse_ms(s, SCENE_NOTICE_MS);
    scene_expect_true(s, scene_await(s, scene_send(s, s->d, "DYNSET s:k hinted"))->is_ok,
                      "fallback replicas take the write");
    scene_filter_frames(s, (struct frame_filter){.matches = is_write});
    scene_heal(s);
    scene_form(s);
    scene_expect(s, spread_later(s, s->a, "s:"), "-has waited too long");
    scene_filter_frames(s, (struct frame_filter){0});
    scene_elapse_ms(s, STALL_MS);
    spread_scene_change(s, s->a, "SPREAD s:");
    scene_ask(s, s->b, "GET s:k", "hinted");
}

static bool is_of_owners(const struct wire_msg *frame) {
    return frame->kind == WIRE_OWNERS;
}

/* DYNCLUSTER SPREAD would first ask the owner for the sizes of the keys. */
static void begin_unchecked_change(const struct scene *s, int node) {
    struct buf prefixes = {0};
    mem_must(client_reply_add_key(&prefixes, resp_slice_text("s:")));
    taps_inject(scene_taps(s, node), &(struct client_request){.op = CLIENT_SPREAD,
                                                              .database = SCENE_DATABASE,
                                                              .others = resp_slice_of(&prefixes)});
    (void)scene_send(s, node, "PUBLISH news 1"); /* an event for the node */
    await_hold(s, node);
    buf_free(&prefixes);
}

static bool has_any_tag(const void *, uint64_t) {
    return true;
}

/* The client of an INCR has hung up, while the owner waits for its followers. */
static void tell_before_commands_end(struct site *site) {
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    scene_ask(s, s->d, "SET s:n 7", "OK");
    scene_taps(s, s->b)->frames = scene_taps(s, s->c)->frames =
        (struct frame_filter){.matches = is_of_owners, .keeps = true};
    struct scene_call *gone = scene_send(s, s->d, "INCR s:n");
    scene_elapse_ms(s, 10);
    static const struct abandoned all = {.has_tag = has_any_tag};
    taps_inject(scene_taps(s, s->d),
                &(struct client_request){.op = CLIENT_ABANDON, .abandoned = &all});
    (void)scene_send(s, s->d, "PUBLISH news 1"); /* an event for the node */
    (void)scene_await(s, gone);
    begin_unchecked_change(s, s->e);
    scene_elapse_ms(s, 60);
    scene_expect_true(s, is_held(s, s->e), "no key moves while the owner has a command");
    scene_filter_frames(s, (struct frame_filter){0});
    spread_scene_settle(s);
    scene_expect_true(s, spread_scene_record(s, s->e)->count == 1, "the prefix is spread");
    scene_ask(s, s->f, "INCR s:n", "9");
}

/* F is killed `after_us` after D has begun a change, in the other direction than the last
 * one. True if the keys are still held after the time to cancel. */
static bool kill_member_in_hold(const struct scene *s, uint64_t after_us) {
    const bool is_spread = spread_scene_record(s, s->d)->count > 0;
    (void)scene_send(s, s->d, "DYNCLUSTER %sSPREAD s:", is_spread ? "UN" : "");
    await_hold(s, s->d);
    fiber_sleep(&s->site->kernel, after_us);
    scene_crash(s, s->f, SIZE_MAX);
    scene_elapse_ms(s, CANCELLED_MS);
    return is_held(s, s->d);
}

static void bring_member_back(const struct scene *s) {
    for (int node = 1; node <= SCENE_NODES; node++) {
        if (!scene_runs(s, node)) {
            scene_restart(s, node);
        }
    }
    scene_elapse_ms(s, 2 * (uint64_t)CANCELLED_MS);
    spread_scene_settle(s);
}

static void tell_member_dies(struct site *site) {
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    unsigned stuck = 0;
    unsigned cancelled = 0;
    for (unsigned moment = 1; moment <= MOMENTS; moment++) {
        char count[16];
        (void)snprintf(count, sizeof count, "%u", moment);
        stuck += kill_member_in_hold(s, (uint64_t)moment * MOMENT_US);
        cancelled += spread_scene_record(s, s->d)->stage == SPREAD_CANCELLED;
        struct scene_call *call = scene_send(s, s->e, "INCR s:n");
        bring_member_back(s);
        scene_expect(s, call, count);
    }
    scene_expect_true(s, cancelled > 0 && stuck <= MOMENTS / 4,
                      "only in one round trip does a death hold the keys");
}

static bool says_settled(const struct wire_msg *frame) {
    return frame->kind == WIRE_SPREAD && frame->spread.step >= SPREAD_SETTLED;
}

/* F dies when all others have said DRAINED, and it has not. */
static void get_stuck(const struct scene *s) {
    scene_ask(s, s->e, "SET s:n 1", "OK");
    scene_elapse_ms(s, CANCELLED_MS); /* a hold would wait for the entry in the log */
    scene_sync(s);
    scene_taps(s, s->f)->frames = (struct frame_filter){.matches = says_settled};
    scene_expect_true(s, kill_member_in_hold(s, 500 * MS), "this death holds the keys");
    scene_filter_frames(s, (struct frame_filter){0});
}

static void tell_way_out(struct site *site) {
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    char dead[NODE_ID_HEX + 1];
    scene_name_node(s, s->f, dead);
    get_stuck(s);
    struct scene_call *held = scene_send(s, s->e, "INCR s:n");
    scene_elapse_ms(s, STALL_MS);
    scene_ask(s, s->e, "INCR q", "1");
    struct spread_view view;
    node_spread_view(scene_taps(s, s->e)->process.node, &view);
    scene_expect_true(s,
                      !held->has_ended && view.is_offline && strcmp(view.awaited, dead) == 0 &&
                          view.held_ms > STALL_MS,
                      "the node knows for whom the hold waits");
    scene_expect(s, scene_send(s, s->a, "DYNCLUSTER REMOVE %s FORCE", dead), "OK");
    scene_expect(s, held, "2");
    spread_scene_settle(s);
}

/* F may have heard DRAINED from all, and let keys move. So the others must not cancel. */
static void tell_restart_in_a_hold(struct site *site) {
    const struct scene scene = scene_begin(site, (struct scene_conf){.syncs_rarely = true});
    const struct scene *s = &scene;
    get_stuck(s);
    const int others[] = {s->a, s->b, s->c, s->d, s->e};
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        scene_crash(s, others[i], 0);
    }
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        scene_restart(s, others[i]);
    }
    struct scene_call *held = scene_send(s, s->e, "INCR s:n");
    scene_elapse_ms(s, SCENE_NOTICE_MS);
    scene_expect_true(s, is_held(s, s->a) && !held->has_ended,
                      "the hold is on disk, and is not cancelled");
    bring_member_back(s);
    scene_expect(s, held, "2");
}

/* Nor may a node that joins, for which F has not waited. */
static void tell_join_in_a_hold(struct site *site) {
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    const int joiner = SCENE_NODES + 1;
    get_stuck(s);
    scene_restart(s, joiner);
    scene_elapse_ms(s, SCENE_NOTICE_MS);
    scene_expect(s, scene_send(s, joiner, "DYNCLUSTER JOIN 10.0.0.%d:1%d", s->a, SITE_PORT), "OK");
    scene_elapse_ms(s, SCENE_NOTICE_MS);
    scene_expect_true(s, is_held(s, s->a) && is_held(s, joiner), "nobody cancels");
    struct scene_call *held = scene_send(s, joiner, "INCR s:n");
    bring_member_back(s);
    scene_expect(s, held, "2");
}

static void tell_two_at_once(struct site *site) {
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    scene_ask(s, s->a, "SET s:k 1", "OK");
    scene_ask(s, s->a, "SET t:k 2", "OK");
    struct scene_call *first = spread_later(s, s->d, "s:");
    struct scene_call *second = spread_later(s, s->e, "t:");
    scene_expect(s, first, "OK");
    scene_expect(s, second, "OK");
    spread_scene_settle(s);
    scene_expect_true(s, scene_copies(s, "s:k", true) == 3 && scene_copies(s, "t:k", true) == 3,
                      "both prefixes are spread, one after the other");
}

static void tell_disk_fails(struct site *site) {
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    struct store *store = scene_taps(s, s->f)->disk;
    store_mem_fail(store, STORE_MEM_COMMIT, RD_EFULL, UINT64_MAX);
    struct scene_call *change = spread_later(s, s->d, "s:");
    scene_elapse_ms(s, 10);
    scene_ask(s, s->e, "INCR s:n", "1");
    scene_expect(s, change, "-nothing has changed");
    store_mem_fail(store, STORE_MEM_COMMIT, RD_OK, 0);
    scene_elapse_ms(s, SCENE_NOTICE_MS);
    spread_scene_change(s, s->d, "SPREAD s:");
    scene_ask(s, s->e, "INCR s:n", "2");
}

/* F comes back with an empty disk, and its clients write before it knows the record. */
static void tell_fresh_node(struct site *site) {
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    spread_scene_change(s, s->d, "SPREAD s:");
    spread_scene_settle(s);
    scene_crash(s, s->f, SIZE_MAX);
    store_mem_wipe(scene_taps(s, s->f)->disk);
    scene_restart(s, s->f);
    unsigned acknowledged = 0;
    unsigned unknown = 0;
    struct scene_call *calls[2 * MOMENTS];
    for (size_t i = 0; i < sizeof calls / sizeof *calls; i++) {
        calls[i] = scene_send(s, s->f, "INCR s:n");
        scene_elapse_ms(s, i < MOMENTS ? 1 : CANCELLED_MS);
    }
    for (size_t i = 0; i < sizeof calls / sizeof *calls; i++) {
        acknowledged += scene_await(s, calls[i])->is_ok;
        unknown += strstr(calls[i]->reply, "-UNKNOWN") != NULL;
    }
    char count[16];
    (void)snprintf(count, sizeof count, "%u", acknowledged);
    scene_expect_true(s, acknowledged > 0 && unknown == 0, "the node serves in the end");
    scene_expect_true(s, scene_copies(s, "s:n", false) == 0,
                      "nothing is written under the old name");
    scene_ask(s, s->a, "GET s:n", count);
}

static void tell_refusals(struct site *site) {
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    scene_expect(s, spread_later(s, s->d, "s: s:a"), "-overlaps");
    scene_expect(s, scene_send(s, 1, "DYNCLUSTER UNSPREAD s:"), "-is not spread");
    scene_crash(s, s->f, SIZE_MAX);
    scene_elapse_ms(s, SCENE_NOTICE_MS);
    scene_expect(s, spread_later(s, s->d, "s:"), "-all members must be online");
    scene_expect_true(s, level_at(s, s->d) < LEVEL_SPREAD, "a refusal raises no level");
    scene_form(s);
    spread_scene_change(s, s->d, "SPREAD s:");
    spread_scene_change(s, s->e, "SPREAD s:");
    scene_expect(s, spread_later(s, s->d, "s"), "-overlaps");
    scene_expect(s, scene_send(s, 1, "DYNCLUSTER UNSPREAD s:a"), "-not in part");
    scene_expect(s, scene_send(s, 1, "DYNCLUSTER STRICT 1"), "-cannot be strict");
    spread_scene_change(s, s->d, "UNSPREAD s:");
    spread_scene_settle(s);
    scene_ask(s, 1, "DYNCLUSTER STRICT 1", "OK");
    scene_expect(s, spread_later(s, s->d, "s:"), "-a strict database cannot be spread");
}

const struct site_scenario scenarios_of_holds[] = {
    {"spread_holds_only_its_prefix", "commands on other keys go on during a hold",
     tell_only_the_prefix_is_held},
    {"spread_before_a_late_write", "a write on an old link brings no deleted key back",
     tell_late_write},
    {"spread_before_a_hint", "keys move only when all hints are delivered", tell_before_a_hint},
    {"spread_before_commands_end", "keys move only when the owners' commands have ended",
     tell_before_commands_end},
    {"spread_loses_a_member", "a death at any moment of a hold loses and repeats nothing",
     tell_member_dies},
    {"spread_waits_for_a_member", "a hold names the member that it waits for, and ends with it",
     tell_way_out},
    {"spread_hold_is_stored", "nodes that restart during a hold keep it, and do not cancel",
     tell_restart_in_a_hold},
    {"spread_hold_and_a_join", "a node that joins during a hold does not cancel it",
     tell_join_in_a_hold},
    {"spread_by_two_at_once", "two changes that begin together both take effect", tell_two_at_once},
    {"spread_with_a_failing_disk", "a change is cancelled if a member cannot store it",
     tell_disk_fails},
    {"spread_and_a_fresh_node", "a node that does not know the record yet writes no old name",
     tell_fresh_node},
    {"spread_is_refused", "overlaps, strict databases and offline members are refused",
     tell_refusals},
    {0}};
