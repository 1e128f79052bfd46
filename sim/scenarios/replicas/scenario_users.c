/* Scenarios: users and shared settings are changed while nodes are offline, cut off, or of an older
 * release (replication/cluster/broadcast/users.h, shared_settings.h). */
#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "base/prng.h"
#include "replication/node/node_testing.h"
#include "replication/values/lww_map.h"
#include "sim/scenarios/scenario.h"
#include "sim/world/parts/mem.h"

static struct users_view view_of(struct cluster *c, unsigned node) {
    return node_last_status(world_node(cluster_world(c), node - 1)).users;
}

/* `text` "": the user is deleted. */
static struct op *change_later(struct cluster *c, unsigned node, const char *name,
                               const char *text) {
    struct buf map = {0};
    const struct lww_map_entry entry = {resp_slice_text(name), resp_slice_text(text), 0};
    cluster_expect_true(c, lww_map_add(&map, &entry) == RD_OK, "there is memory");
    struct op request = {.kind = CLIENT_USERS,
                         .node = node - 1,
                         .value = mem_blob(buf_data(&map), buf_len(&map)),
                         .cursor = view_of(c, node).version};
    struct op *op = cluster_ask(c, &request);
    blob_unref(request.value);
    buf_free(&map);
    return op;
}

static void change(struct cluster *c, unsigned node, const char *name, const char *text) {
    cluster_expect_outcome(c, change_later(c, node, name, text), RD_OK);
}

static bool has(struct cluster *c, unsigned node, const char *name, const char *text) {
    struct lww_map_entry entry;
    for (size_t at = 0; lww_map_next(view_of(c, node).map, &at, &entry);) {
        if (resp_slice_compare(entry.name, resp_slice_text(name)) == 0) {
            return resp_slice_compare(entry.text, resp_slice_text(text)) == 0;
        }
    }
    return text[0] == '\0';
}

static void expect_all(struct cluster *c, const char *name, const char *text) {
    for (unsigned node = 1; node <= world_nodes(cluster_world(c)); node++) {
        cluster_expect_true(c, has(c, node, name, text), "every node has the change");
    }
}

void scenario_users_are_stored_when_answered(struct cluster *c) {
    change(c, 2, "ann", "one"); /* founds the cluster */
    expect_all(c, "ann", "one");
    struct op *first = change_later(c, 1, "ann", "two"),
              *second = change_later(c, 1, "ann", "lost");
    cluster_expect_outcome(c, first, RD_OK);
    cluster_expect_outcome(c, second, RD_EAGAIN);
    for (unsigned node = 1; node <= 5; node++) {
        cluster_crash_losing_unsynced(c, node);
    }
    cluster_restart(c, 5);
    cluster_expect_true(c, has(c, 5, "ann", "two"), "a node knows its users without the others");
    cluster_expect_outcome(c, change_later(c, 5, "ann", "alone"), RD_ENOQUORUM);
    cluster_form(c);
    expect_all(c, "ann", "two");
}

/* Whenever it is linked to a member, it has the change or knows that it lacks one. */
static void watch_return(struct cluster *c, unsigned node) {
    bool was_behind = false;
    cluster_restart(c, node);
    for (unsigned ms = 0; !has(c, node, "default", "off"); ms++) {
        const struct node *it = world_node(cluster_world(c), node - 1);
        struct node_stats stats;
        node_stats(it, &stats);
        cluster_expect_true(c, node_last_status(it).awaits_users || stats.members_up == 1,
                            "it serves nobody before it has the change");
        cluster_expect_true(c, ms < 20000, "it gets the change");
        was_behind = was_behind || view_of(c, node).behind;
        cluster_elapse_ms(c, 1);
    }
    cluster_expect_true(c, was_behind && !view_of(c, node).behind, "it knew that it was behind");
    cluster_expect_true(c, view_of(c, node).catch_ups == 1, "it knows that it has missed it");
}

void scenario_users_reach_who_was_away(struct cluster *c) {
    cluster_set(c, 1, "k", "v");
    cluster_elapse_ms(c, 1000);
    cluster_crash(c, 3);
    change(c, 1, "default", "off");
    watch_return(c, 3);
    cluster_await_up(c, 3);
    cluster_lose(c, 1, 2, WIRE_USERS, 1);
    change(c, 1, "ann", "one"); /* n3 has confirmed it, and n2 is given up on */
    cluster_elapse_ms(c, 10000);
    expect_all(c, "ann", "one");
}

/* It is then one side of a partition, like a node that has reached nobody since its start. */
void scenario_users_lost_while_fetched(struct cluster *c) {
    change(c, 1, "ann", "one");
    cluster_crash(c, 3);
    change(c, 1, "ann", "two");
    cluster_lose(c, 1, 3, WIRE_USERS, 2); /* its own question, and its answer */
    cluster_cut(c, 2, 3);
    cluster_restart(c, 3);
    for (unsigned ms = 0; !view_of(c, 3).behind; ms++) {
        cluster_expect_true(c, ms < 20000, "it hears that it lacks a change");
        cluster_elapse_ms(c, 1);
    }
    cluster_elapse_ms(c, 10);
    cluster_isolate(c, 3);
    cluster_elapse_ms(c, 1000);
    cluster_expect_true(c, !view_of(c, 3).behind && has(c, 3, "ann", "one"), "it serves as it can");
    cluster_heal_all(c);
    cluster_elapse_ms(c, 5000);
    expect_all(c, "ann", "two");
    cluster_expect_true(c, view_of(c, 3).catch_ups == 1, "it knows that it has missed the change");
}

void scenario_users_on_both_sides(struct cluster *c) {
    change(c, 1, "ann", "first");
    change(c, 1, "bob", "first");
    for (unsigned node = 3; node <= 4; node++) {
        cluster_cut(c, 1, node);
        cluster_cut(c, 2, node);
    }
    cluster_elapse_ms(c, 100);
    change(c, 1, "ann", "earlier");
    change(c, 2, "bob", "");
    change(c, 3, "ann", "later");
    cluster_expect_true(c, has(c, 4, "bob", "first"), "the other side cannot know");
    cluster_heal_all(c);
    cluster_elapse_ms(c, 5000);
    expect_all(c, "ann", "later");
    expect_all(c, "bob", "");
    cluster_skew_ms(c, 2, -3600 * 1000);
    change(c, 2, "ann", "last"); /* it replaces what its node knew, whatever the clock says */
    expect_all(c, "ann", "last");
}

/* Each round changes a name of its own, and one that all share. */
void scenario_users_at_random(struct cluster *c) {
    enum { ROUNDS = 150, NODES = 5 };
    bool acknowledged[ROUNDS] = {0};
    unsigned count = 0;
    char name[16];
    struct prng prng;
    prng_seed(&prng, 31);
    change(c, 1, "shared", "first");
    for (unsigned round = 0; round < ROUNDS; round++) {
        unsigned node = 1 + (unsigned)prng_below(&prng, NODES);
        unsigned other = 1 + (node + (unsigned)prng_below(&prng, NODES - 1)) % NODES;
        snprintf(name, sizeof name, "user%u", round);
        (void)change_later(c, other, "shared", round % 3 == 0 ? "" : name);
        struct op *op = change_later(c, node, name, "on");
        cluster_elapse_ms(c, prng_below(&prng, 6));
        uint64_t fault = prng_below(&prng, 5);
        if (fault == 0) {
            cluster_cut(c, node, other);
        } else if (fault == 1) {
            cluster_lose(c, node, other, WIRE_USERS, 1);
        } else if (fault == 2) {
            cluster_heal_all(c);
        } else {
            cluster_crash_losing_unsynced(c, fault == 3 ? node : other);
            cluster_restart(c, fault == 3 ? node : other);
        }
        count += acknowledged[round] = cluster_await(c, op)->err == RD_OK;
        cluster_elapse_ms(c, prng_below(&prng, 300));
    }
    cluster_heal_all(c);
    cluster_elapse_ms(c, 30000);
    cluster_expect_true(c, count > ROUNDS / 4 && count < ROUNDS, "some changes succeed, some fail");
    for (unsigned round = 0; round < ROUNDS; round++) {
        snprintf(name, sizeof name, "user%u", round);
        cluster_expect_true(c, !acknowledged[round] || has(c, 1, name, "on"), "none is lost");
    }
    for (unsigned node = 2; node <= NODES; node++) {
        cluster_expect_true(c, resp_slice_compare(view_of(c, 1).map, view_of(c, node).map) == 0,
                            "all nodes have the same users");
    }
}

/* ---- shared settings ------------------------------------------------------------------------- */

static void configure(struct cluster *c, unsigned node, const char *name, const char *value) {
    struct buf pairs = {0};
    cluster_expect_true(c,
                        client_reply_add_key(&pairs, resp_slice_text(name)) == RD_OK &&
                            client_reply_add_key(&pairs, resp_slice_text(value)) == RD_OK,
                        "there is memory");
    const struct client_request request = {.op = CLIENT_CONFIG,
                                           .config.pairs = resp_slice_of(&pairs)};
    struct op *op =
        cluster_ask(c, &(struct op){.kind = CLIENT_CONFIG, .node = node - 1, .given = &request});
    cluster_expect_outcome(c, op, RD_OK);
    buf_free(&pairs);
}

static bool has_setting(struct cluster *c, unsigned node, const char *name, const char *value) {
    const struct node_status status = node_last_status(world_node(cluster_world(c), node - 1));
    struct lww_map_entry entry;
    return lww_map_find(status.shared.map, resp_slice_text(name), &entry) &&
           resp_slice_equal(entry.text, resp_slice_text(value));
}

void scenario_settings_reach_who_was_away(struct cluster *c) {
    cluster_set(c, 1, "k", "v");
    cluster_elapse_ms(c, 1000);
    cluster_crash(c, 3);
    configure(c, 1, "timeout", "60");
    cluster_crash(c, 1);
    cluster_crash(c, 2);
    cluster_restart(c, 2);
    cluster_expect_true(c, has_setting(c, 2, "timeout", "60"), "a node has them on its disk");
    cluster_elapse_ms(c, 100);
    cluster_restart(c, 3);
    for (unsigned ms = 0; !has_setting(c, 3, "timeout", "60"); ms++) {
        cluster_expect_true(c, node_last_status(world_node(cluster_world(c), 2)).awaits_users,
                            "it serves nobody before it has the change");
        cluster_expect_true(c, ms < 20000, "it gets the change");
        cluster_elapse_ms(c, 1);
    }
}

void scenario_settings_on_both_sides(struct cluster *c) {
    cluster_set(c, 1, "k", "v");
    cluster_isolate(c, 3);
    cluster_elapse_ms(c, 1000);
    configure(c, 1, "maxmemory", "earlier");
    configure(c, 3, "timeout", "earlier");
    cluster_elapse_ms(c, 1000);
    configure(c, 3, "maxmemory", "later");
    configure(c, 1, "timeout", "later");
    cluster_heal(c, 2, 3); /* n1 and n3 still have no link */
    cluster_elapse_ms(c, 10000);
    for (unsigned node = 1; node <= 3; node++) {
        cluster_expect_true(c,
                            has_setting(c, node, "maxmemory", "later") &&
                                has_setting(c, node, "timeout", "later"),
                            "the later change of each setting wins");
    }
}
