/* Scenarios: the hold with which a prefix is spread or brought back
 * (replication/node/spread_switch.h). The nodes are called as in spread_scene.h. */
#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_places.h"
#include "sim/scenarios/spread/spread_scene.h"
#include "sim/world/parts/mem.h"

enum { STALL_MS = 30000, CANCELLED_MS = 1500, MOMENTS = 24, MOMENT_US = 500 };

static bool is_held(const struct spread_scene *s, unsigned node) {
    return spread_scene_record(s, node)->stage == SPREAD_HELD;
}

static struct op *spread_later(struct spread_scene *s, unsigned node, const char *prefixes) {
    return fronts_change(s->fronts, node - 1, CLIENT_SPREAD, prefixes);
}

static void expect_refusal(struct spread_scene *s, struct op *op, const char *words) {
    (void)cluster_await(s->cluster, op);
    cluster_expect_true(s->cluster, op->err != RD_OK && strstr(op->text, words) != NULL, words);
}

static enum level level_at(const struct spread_scene *s, unsigned node) {
    return *node_live(world_node(s->world, node - 1))->level;
}

static void tell_only_the_prefix_is_held(struct cluster *model) {
    (void)model;
    struct spread_scene s = spread_scene_begin(NULL);
    spread_scene_ask(&s, s.d, "INCR s:n", "1");
    cluster_expect_true(s.cluster, level_at(&s, s.f) == LEVEL_ORIGINS, "the level has not risen");
    struct op *change = spread_later(&s, s.d, "s:");
    cluster_elapse_ms(s.cluster, 3);
    struct front_call *held = fronts_send(s.fronts, s.e - 1, "INCR s:n");
    struct front_call *other = fronts_send(s.fronts, s.e - 1, "INCR q");
    cluster_expect_outcome(s.cluster, change, RD_OK);
    spread_scene_expect(&s, held, "2");
    spread_scene_expect(&s, other, "1");
    cluster_expect_true(s.cluster, held->was_held && !other->was_held, "only s: is held");
    cluster_expect_true(s.cluster, change->answered_us - change->asked_us < 100000,
                        "the hold lasts for a few round trips");
    spread_scene_settle(&s);
    cluster_expect_true(s.cluster, level_at(&s, s.f) == LEVEL_SPREAD, "the level has risen");
    spread_scene_end(&s);
}

/* D has given up its links to the home replicas, on which a SET is still under way. */
static void tell_late_write(struct cluster *model) {
    (void)model;
    struct spread_scene s = spread_scene_begin(NULL);
    const unsigned homes[] = {s.a, s.b, s.c};
    for (size_t i = 0; i < sizeof homes / sizeof *homes; i++) {
        network_stall(world_network(s.world), s.d - 1, homes[i] - 1, world_now_us(s.world),
                      (uint64_t)STALL_MS * 1000, false);
    }
    (void)spread_scene_await(&s, fronts_send(s.fronts, s.d - 1, "SET s:k late"));
    cluster_elapse_ms(s.cluster, 2 * (uint64_t)SPREAD_SCENE_NOTICE_MS);
    fronts_let_sweep(s.fronts, false);
    spread_scene_change(&s, s.a, CLIENT_SPREAD, "s:");
    spread_scene_ask(&s, s.e, "SET s:k new", "OK");
    spread_scene_ask(&s, s.e, "DEL s:k", "OK");
    cluster_elapse_ms(s.cluster, STALL_MS);
    spread_scene_ask(&s, s.e, "GET s:k", "(nil)");
    spread_scene_end(&s);
}

/* Only fallback replicas have an acknowledged write, and cannot deliver it. */
static void tell_before_a_hint(struct cluster *model) {
    (void)model;
    struct spread_scene s = spread_scene_begin(NULL);
    cluster_isolate(s.cluster, s.a);
    cluster_isolate(s.cluster, s.b);
    cluster_isolate(s.cluster, s.c);
    cluster_elapse_ms(s.cluster, SPREAD_SCENE_NOTICE_MS);
    struct buf key = spread_scene_key("s:k", false);
    const struct op write = {.kind = CLIENT_WRITE,
                             .node = s.d - 1,
                             .key = mem_blob(buf_data(&key), buf_len(&key)),
                             .value = mem_blob("hinted", strlen("hinted")),
                             .with_context = true};
    cluster_expect_outcome(s.cluster, cluster_ask(s.cluster, &write), RD_OK);
    blob_unref(write.key);
    blob_unref(write.value);
    buf_free(&key);
    cluster_lose(s.cluster, CLUSTER_ANY, CLUSTER_ANY, WIRE_WRITE, UINT32_MAX);
    cluster_heal_all(s.cluster);
    cluster_form(s.cluster);
    expect_refusal(&s, spread_later(&s, s.a, "s:"), "has waited too long");
    (void)cluster_release(s.cluster);
    cluster_elapse_ms(s.cluster, STALL_MS);
    spread_scene_change(&s, s.a, CLIENT_SPREAD, "s:");
    spread_scene_ask(&s, s.b, "GET s:k", "hinted");
    spread_scene_end(&s);
}

/* The client of an INCR has hung up, while the owner waits for its followers. */
static void tell_before_commands_end(struct cluster *model) {
    (void)model;
    struct spread_scene s = spread_scene_begin(NULL);
    spread_scene_ask(&s, s.d, "SET s:n 7", "OK");
    cluster_keep(s.cluster, s.a, CLUSTER_ANY, WIRE_OWNERS, UINT32_MAX);
    struct front_call *gone = fronts_send(s.fronts, s.d - 1, "INCR s:n");
    cluster_elapse_ms(s.cluster, 10);
    gone->op->is_abandoned = true;
    world_abandon(s.world, s.d - 1);
    (void)spread_scene_await(&s, gone);
    struct op *change = spread_later(&s, s.e, "s:");
    cluster_elapse_ms(s.cluster, 60);
    cluster_expect_true(s.cluster, is_held(&s, s.e), "no key moves while the owner has a command");
    (void)cluster_release(s.cluster);
    cluster_expect_outcome(s.cluster, change, RD_OK);
    spread_scene_ask(&s, s.f, "INCR s:n", "9");
    spread_scene_end(&s);
}

/* F is killed `moment` steps of time after D has begun a change, in the other direction than the
 * last one. True if the keys are still held after the time to cancel. */
static bool kill_member_in_hold(struct spread_scene *s, unsigned moment) {
    const bool is_spread = spread_scene_record(s, s->d)->count > 0;
    (void)fronts_change(s->fronts, s->d - 1, is_spread ? CLIENT_UNSPREAD : CLIENT_SPREAD, "s:");
    world_elapse(s->world, (uint64_t)moment * MOMENT_US);
    cluster_crash(s->cluster, s->f);
    cluster_elapse_ms(s->cluster, CANCELLED_MS);
    return is_held(s, s->d);
}

static void bring_member_back(struct spread_scene *s) {
    for (unsigned node = 1; node <= SPREAD_SCENE_NODES; node++) {
        if (!places_runs(s->cluster, node)) {
            cluster_restart(s->cluster, node);
        }
    }
    cluster_elapse_ms(s->cluster, 2 * (uint64_t)CANCELLED_MS);
    spread_scene_settle(s);
}

static void tell_member_dies(struct cluster *model) {
    (void)model;
    struct spread_scene s = spread_scene_begin(NULL);
    unsigned stuck = 0;
    unsigned cancelled = 0;
    for (unsigned moment = 1; moment <= MOMENTS; moment++) {
        char count[16];
        (void)snprintf(count, sizeof count, "%u", moment);
        stuck += kill_member_in_hold(&s, moment);
        cancelled += spread_scene_record(&s, s.d)->stage == SPREAD_CANCELLED;
        struct front_call *call = fronts_send(s.fronts, s.e - 1, "INCR s:n");
        bring_member_back(&s);
        spread_scene_expect(&s, call, count);
    }
    cluster_expect_true(s.cluster, cancelled > 0 && stuck > 0 && stuck <= 3,
                        "only in one round trip does a death hold the keys");
    spread_scene_end(&s);
}

/* Runs until F has died while all others have said DRAINED. Returns its id. */
static struct node_id get_stuck(struct spread_scene *s) {
    const struct node_id id = node_live(world_node(s->world, s->f - 1))->self;
    spread_scene_ask(s, s->e, "SET s:n 1", "OK");
    for (unsigned moment = 1; !kill_member_in_hold(s, moment); moment++) {
        cluster_expect_true(s->cluster, moment < MOMENTS, "a death at some moment holds the keys");
        bring_member_back(s);
    }
    return id;
}

static void tell_way_out(struct cluster *model) {
    (void)model;
    struct spread_scene s = spread_scene_begin(NULL);
    const struct node_id dead = get_stuck(&s);
    struct front_call *held = fronts_send(s.fronts, s.e - 1, "INCR s:n");
    cluster_elapse_ms(s.cluster, STALL_MS);
    spread_scene_ask(&s, s.e, "INCR q", "1");
    char hex[NODE_ID_HEX + 1];
    struct spread_view view;
    text_hex(dead.bytes, NODE_ID_BYTES, hex);
    node_spread_view(world_node(s.world, s.e - 1), &view);
    cluster_expect_true(s.cluster,
                        held->state == FRONT_CALL_HELD && view.is_offline &&
                            strcmp(view.awaited, hex) == 0 && view.held_ms > STALL_MS,
                        "the node knows for whom the hold waits");
    const struct op removal = {
        .kind = CLIENT_REMOVE, .node = s.a - 1, .key = mem_blob(hex, NODE_ID_HEX), .forced = true};
    cluster_expect_outcome(s.cluster, cluster_ask(s.cluster, &removal), RD_OK);
    blob_unref(removal.key);
    spread_scene_expect(&s, held, "2");
    spread_scene_settle(&s);
    spread_scene_end(&s);
}

/* F may have heard DRAINED from all, and let keys move. So the others must not cancel. */
static void tell_restart_in_a_hold(struct cluster *model) {
    (void)model;
    struct spread_scene s = spread_scene_begin(NULL);
    (void)get_stuck(&s);
    const unsigned others[] = {s.a, s.b, s.c, s.d, s.e};
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        cluster_crash_losing_unsynced(s.cluster, others[i]);
    }
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        cluster_restart(s.cluster, others[i]);
    }
    struct front_call *held = fronts_send(s.fronts, s.e - 1, "INCR s:n");
    cluster_elapse_ms(s.cluster, SPREAD_SCENE_NOTICE_MS);
    cluster_expect_true(s.cluster, is_held(&s, s.a) && held->state == FRONT_CALL_HELD,
                        "the hold is on disk, and is not cancelled");
    bring_member_back(&s);
    spread_scene_expect(&s, held, "2");
    spread_scene_end(&s);
}

/* Nor may a node that joins, for which F has not waited. */
static void tell_join_in_a_hold(struct cluster *model) {
    (void)model;
    struct world_conf conf = spread_scene_conf();
    const unsigned joiner = ++conf.nodes;
    struct spread_scene s = spread_scene_begin(&conf);
    const struct node_address seed = world_node_conf(s.world, joiner - 1)->seeds[s.a - 1];
    (void)get_stuck(&s);
    cluster_restart(s.cluster, joiner);
    cluster_elapse_ms(s.cluster, SPREAD_SCENE_NOTICE_MS);
    cluster_expect_true(s.cluster, node_join(world_node(s.world, joiner - 1), &seed) == RD_OK,
                        "it belongs to no cluster yet");
    cluster_expect_outcome(
        s.cluster, cluster_ask(s.cluster, &(struct op){.kind = CLIENT_JOIN, .node = joiner - 1}),
        RD_OK);
    cluster_elapse_ms(s.cluster, SPREAD_SCENE_NOTICE_MS);
    cluster_expect_true(s.cluster, is_held(&s, s.a) && is_held(&s, joiner), "nobody cancels");
    struct front_call *held = fronts_send(s.fronts, joiner - 1, "INCR s:n");
    bring_member_back(&s);
    spread_scene_expect(&s, held, "2");
    spread_scene_end(&s);
}

static void tell_two_at_once(struct cluster *model) {
    (void)model;
    struct spread_scene s = spread_scene_begin(NULL);
    spread_scene_ask(&s, s.a, "SET s:k 1", "OK");
    spread_scene_ask(&s, s.a, "SET t:k 2", "OK");
    struct op *first = spread_later(&s, s.d, "s:");
    struct op *second = spread_later(&s, s.e, "t:");
    cluster_expect_outcome(s.cluster, first, RD_OK);
    cluster_expect_outcome(s.cluster, second, RD_OK);
    spread_scene_settle(&s);
    cluster_expect_true(s.cluster,
                        spread_scene_copies(&s, "s:k", true) == 3 &&
                            spread_scene_copies(&s, "t:k", true) == 3,
                        "both prefixes are spread, one after the other");
    spread_scene_end(&s);
}

static void tell_disk_fails(struct cluster *model) {
    (void)model;
    struct spread_scene s = spread_scene_begin(NULL);
    struct store *store = world_disk(s.world, s.f - 1)->store;
    store_mem_fail(store, STORE_MEM_COMMIT, RD_EFULL, UINT64_MAX);
    struct op *change = spread_later(&s, s.d, "s:");
    cluster_elapse_ms(s.cluster, 10);
    spread_scene_ask(&s, s.e, "INCR s:n", "1");
    expect_refusal(&s, change, "nothing has changed");
    store_mem_fail(store, STORE_MEM_COMMIT, RD_OK, 0);
    cluster_elapse_ms(s.cluster, SPREAD_SCENE_NOTICE_MS);
    spread_scene_change(&s, s.d, CLIENT_SPREAD, "s:");
    spread_scene_ask(&s, s.e, "INCR s:n", "2");
    spread_scene_end(&s);
}

/* F comes back with an empty disk, and its clients write before it knows the record. */
static void tell_fresh_node(struct cluster *model) {
    (void)model;
    struct spread_scene s = spread_scene_begin(NULL);
    spread_scene_change(&s, s.d, CLIENT_SPREAD, "s:");
    spread_scene_settle(&s);
    cluster_crash(s.cluster, s.f);
    cluster_wipe(s.cluster, s.f);
    cluster_restart(s.cluster, s.f);
    unsigned acknowledged = 0;
    unsigned unknown = 0;
    struct front_call *calls[2 * MOMENTS];
    for (size_t i = 0; i < sizeof calls / sizeof *calls; i++) {
        calls[i] = fronts_send(s.fronts, s.f - 1, "INCR s:n");
        cluster_elapse_ms(s.cluster, i < MOMENTS ? 1 : CANCELLED_MS);
    }
    for (size_t i = 0; i < sizeof calls / sizeof *calls; i++) {
        acknowledged += spread_scene_await(&s, calls[i])->err == RD_OK;
        unknown += calls[i]->err == RD_EUNKNOWN;
    }
    char count[16];
    (void)snprintf(count, sizeof count, "%u", acknowledged);
    cluster_expect_true(s.cluster, acknowledged > 0 && unknown == 0, "the node serves in the end");
    cluster_expect_true(s.cluster, spread_scene_copies(&s, "s:n", false) == 0,
                        "nothing is written under the old name");
    spread_scene_ask(&s, s.a, "GET s:n", count);
    spread_scene_end(&s);
}

static void tell_refusals(struct cluster *model) {
    (void)model;
    struct spread_scene s = spread_scene_begin(NULL);
    const struct op strict = {.kind = CLIENT_STRICT, .database = FRONTS_DATABASE};
    expect_refusal(&s, spread_later(&s, s.d, "s: s:a"), "overlaps");
    expect_refusal(&s, fronts_change(s.fronts, 0, CLIENT_UNSPREAD, "s:"), "is not spread");
    cluster_crash(s.cluster, s.f);
    cluster_elapse_ms(s.cluster, SPREAD_SCENE_NOTICE_MS);
    expect_refusal(&s, spread_later(&s, s.d, "s:"), "all members must be online");
    cluster_expect_true(s.cluster, level_at(&s, s.d) == LEVEL_ORIGINS, "a refusal raises no level");
    cluster_form(s.cluster);
    spread_scene_change(&s, s.d, CLIENT_SPREAD, "s:");
    spread_scene_change(&s, s.e, CLIENT_SPREAD, "s:");
    expect_refusal(&s, spread_later(&s, s.d, "s"), "overlaps");
    expect_refusal(&s, fronts_change(s.fronts, 0, CLIENT_UNSPREAD, "s:a"), "not in part");
    expect_refusal(&s, cluster_ask(s.cluster, &strict), "cannot be strict");
    spread_scene_change(&s, s.d, CLIENT_UNSPREAD, "s:");
    spread_scene_settle(&s);
    cluster_expect_outcome(s.cluster, cluster_ask(s.cluster, &strict), RD_OK);
    expect_refusal(&s, spread_later(&s, s.d, "s:"), "a strict database cannot be spread");
    spread_scene_end(&s);
}

static const struct scenario scenarios[] = {
    {"spread_holds_only_its_prefix", "commands on other keys go on during a hold", 0,
     tell_only_the_prefix_is_held},
    {"spread_before_a_late_write", "a write on an old link brings no deleted key back", 0,
     tell_late_write},
    {"spread_before_a_hint", "keys move only when all hints are delivered", 0, tell_before_a_hint},
    {"spread_before_commands_end", "keys move only when the owners' commands have ended", 0,
     tell_before_commands_end},
    {"spread_loses_a_member", "a death at any moment of a hold loses and repeats nothing", 0,
     tell_member_dies},
    {"spread_waits_for_a_member", "a hold names the member that it waits for, and ends with it", 0,
     tell_way_out},
    {"spread_hold_is_stored", "nodes that restart during a hold keep it, and do not cancel", 0,
     tell_restart_in_a_hold},
    {"spread_hold_and_a_join", "a node that joins during a hold does not cancel it", 0,
     tell_join_in_a_hold},
    {"spread_by_two_at_once", "two changes that begin together both take effect", 0,
     tell_two_at_once},
    {"spread_with_a_failing_disk", "a change is cancelled if a member cannot store it", 0,
     tell_disk_fails},
    {"spread_and_a_fresh_node", "a node that does not know the record yet writes no old name", 0,
     tell_fresh_node},
    {"spread_is_refused", "overlaps, strict databases and offline members are refused", 0,
     tell_refusals},
};

const struct scenario *scenario_list_spread_holds(size_t *count) {
    *count = sizeof scenarios / sizeof *scenarios;
    return scenarios;
}
