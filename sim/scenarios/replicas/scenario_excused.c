/* Scenarios: exceptions that the manual makes to its promises. Each shows what clients see, and
 * that the checker of the promise takes it for what it is. */
#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "sim/apps/check_apps.h"
#include "sim/checks/check_adopted.h"
#include "sim/checks/check_kept.h"
#include "sim/checks/judge.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_places.h"
#include "sim/scenarios/scenario_shown.h"
#include "sim/world/parts/mem.h"

/* ---- half_written_append_returns ------------------------------------------------------------- */

/* n1 stores an APPEND that no other replica gets, while the clocks of those that run are
 * `ahead_ms` ahead. It dies, and the others go on by the right time. */
static void strand_append(int64_t ahead_ms, const char *values) {
    static const unsigned n123[] = {1, 2, 3};
    struct world_conf conf;
    char key[32];
    cluster_conf(&conf, 3);
    conf.node.sloppy_quorum = false;
    conf.node.has_no_owners = true;
    struct cluster *c = cluster_make(&conf);
    cluster_form(c);
    cluster_key_at(c, n123, 3, key);
    cluster_append(c, 1, key, "1,");
    cluster_elapse_ms(c, 100);
    cluster_crash(c, 2);
    cluster_skew_ms(c, 1, ahead_ms);
    cluster_skew_ms(c, 3, ahead_ms);
    cluster_elapse_ms(c, 10000);
    cluster_lose(c, 1, 3, WIRE_WRITE, UINT32_MAX);
    cluster_append_later(c, 1, key, "2,");
    cluster_elapse_ms(c, 20);
    cluster_expect_stored(c, 1, key, "{1,2,}");
    cluster_crash(c, 1);
    cluster_crash(c, 3);
    cluster_release(c);
    cluster_skew_ms(c, 1, 0);
    cluster_skew_ms(c, 3, 0);
    cluster_restart(c, 2);
    cluster_restart(c, 3);
    cluster_elapse_ms(c, 3000);
    cluster_append(c, 2, key, "3,");
    cluster_restart(c, 1);
    cluster_elapse_ms(c, 3000);
    cluster_expect_outcome(c, cluster_get_r_later(c, 2, key, 3), RD_OK);
    cluster_expect(c, 2, key, values);
    cluster_stop(&c);
}

/* What was acknowledged meanwhile is the newer sibling, unless the clocks were ahead. */
void scenario_half_written_append_returns(struct cluster *none) {
    assert(none == NULL);
    strand_append(0, "1,3, 1,2,");
    strand_append(60000, "1,2, 1,3,");
}

/* ---- stamps_ahead_after_a_crash -------------------------------------------------------------- */

/* Writes a numbered value beside what there is, as the clients of workload.h do. */
static void write_numbered(struct cluster *c, unsigned node, uint64_t number) {
    char value[24];
    snprintf(value, sizeof value, "w%llu.", (unsigned long long)number);
    cluster_dynset(c, node, "key0", value, NULL)->value_id = number;
}

/* All clocks are right, and the last write wins. n1 has stored the time ahead, for a key that is
 * about to expire, and crashes. It goes on from that time, so that what it writes beats a write
 * that comes a moment later and has not seen it; one that comes after some seconds wins. */
void scenario_stamps_ahead_after_a_crash(struct cluster *c) {
    struct plan plan = {.keys = 2};
    struct losses losses = {0};
    struct judge judge;
    assert(c == NULL);
    cluster_conf(&plan.world, 3);
    plan.world.node.conflict_resolution = CONFLICT_LAST_WRITE_WINS;
    c = cluster_make(&plan.world);
    struct world *world = cluster_world(c);
    cluster_form(c);
    struct op *brief = cluster_set_later(c, 1, "key1", "x");
    brief->expires_ms = world_instant(world, 0).wall_us / 1000 + 1000;
    cluster_expect_outcome(c, brief, RD_OK);
    cluster_elapse_ms(c, brief->expires_ms - world_instant(world, 0).wall_us / 1000);
    cluster_crash(c, 1);
    cluster_restart(c, 1);
    cluster_await_up(c, 1);
    cluster_lose(c, 1, 2, WIRE_WRITE, 1);
    write_numbered(c, 1, 1);
    cluster_elapse_ms(c, 50);
    write_numbered(c, 2, 2);
    cluster_elapse_ms(c, 10);
    cluster_expect(c, 3, "key0", "w1.");
    cluster_elapse_ms(c, 10000);
    write_numbered(c, 2, 3);
    cluster_expect(c, 3, "key0", "w3.");
    judge_init(&judge, &(struct judge_input){&plan, 3, world_history(world), &losses, NULL, 0});
    check_quorum(&judge, &judge.keys[0]);
    cluster_expect_true(c, buf_len(&judge.violation) == 0, "that breaks no promise");
    judge_free(&judge);
    cluster_stop(&c);
}

/* ---- write_held_through_a_suspension --------------------------------------------------------- */

/* n4 is no home, and is suspended while it waits for a home to take a write with W=1. The client
 * gives up, and writes something else through n1. When n4 goes on the time of the first write is
 * over: it is refused, and so does not replace the second one. */
void scenario_write_held_through_a_suspension(struct cluster *c) {
    static const unsigned n123[] = {1, 2, 3};
    struct plan plan = {0};
    struct judge judge = {.plan = &plan};
    char key[32];
    cluster_conf(&plan.world, 4);
    cluster_key_at(c, n123, 3, key);
    cluster_set(c, 1, "other", "x");
    cluster_elapse_ms(c, 2000);
    for (unsigned home = 1; home <= 3; home++) {
        cluster_silence(c, home, 4);
    }
    cluster_elapse_ms(c, 100);
    struct op *first = cluster_set_later(c, 4, key, "first");
    first->w = 1;
    cluster_elapse_ms(c, 10);
    world_pause(cluster_world(c), 3);
    cluster_heal_all(c);
    cluster_elapse_ms(c, 3000);
    cluster_set(c, 1, key, "second");
    world_resume(cluster_world(c), 3);
    cluster_expect_outcome(c, first, RD_ENOQUORUM);
    cluster_elapse_ms(c, 3000);
    cluster_expect_everywhere(c, key, "second");
    check_accepted(&judge, world_history(cluster_world(c)));
    cluster_expect_true(c, buf_len(&judge.violation) == 0, "that breaks no promise");
}

/* ---- expires_early_after_a_crash, expired_sibling_hides_a_key -------------------------------- */

/* Expects that reads and scans so far break no promise about "key0" and "key1". */
static void expect_excused(struct cluster *c, const struct plan *plan,
                           const struct losses *losses) {
    const struct history *history = world_history(cluster_world(c));
    struct judge judge;
    judge_init(&judge, &(struct judge_input){plan, plan->world.nodes, history, losses, NULL, 0});
    check_quorum(&judge, &judge.keys[0]);
    check_scans(&judge, history);
    cluster_expect_true(c, buf_len(&judge.violation) == 0, "that breaks no promise");
    judge_free(&judge);
}

/* Sets a key to a numbered value that expires at `expires_ms`. */
static void set_until(struct cluster *c, unsigned node, const char *key, uint64_t expires_ms) {
    struct op *op = cluster_set_later(c, node, key, "w1.");
    op->value_id = 1;
    op->expires_ms = expires_ms;
    cluster_expect_outcome(c, op, RD_OK);
}

/* A node alone has stored the time ahead, and crashes. For the time from which it goes on a value
 * has expired that has a tenth of a second left by all clocks. */
void scenario_expires_early_after_a_crash(struct cluster *c) {
    struct plan plan = {.keys = 2};
    assert(c == NULL);
    cluster_conf(&plan.world, 1);
    plan.world.node.tombstone_grace_ms = 0;
    c = cluster_make(&plan.world);
    struct world *world = cluster_world(c);
    cluster_form(c);
    set_until(c, 1, "key1", world_instant(world, 0).wall_us / 1000 + 1000);
    cluster_elapse_ms(c, 1000);
    cluster_crash(c, 1);
    cluster_restart(c, 1);
    cluster_elapse_ms(c, 100);
    set_until(c, 1, "key0", world_instant(world, 0).wall_us / 1000 + 100);
    cluster_elapse_ms(c, 1);
    const struct object *read = &cluster_get(c, 1, "key0")->object;
    cluster_expect_true(c, !object_has_value(read), "the value is gone");
    expect_excused(c, &plan, &(struct losses){0});
    cluster_stop(&c);
}

/* A value with a TTL is written while the clocks are ahead, and later one beside it by a node that
 * has not seen it. The first is the newer sibling: when it has expired, scans pass over the key. */
void scenario_expired_sibling_hides_a_key(struct cluster *c) {
    struct plan plan = {.keys = 2, .skew_us = 1000000};
    assert(c == NULL);
    cluster_conf(&plan.world, 3);
    c = cluster_make(&plan.world);
    struct world *world = cluster_world(c);
    cluster_form(c);
    cluster_set(c, 1, "key1", "x");
    cluster_skew_ms(c, 1, 800);
    cluster_lose(c, 1, 2, WIRE_WRITE, 1);
    set_until(c, 1, "key0", world_instant(world, 0).wall_us / 1000 + 100);
    cluster_elapse_ms(c, 1);
    write_numbered(c, 2, 2);
    cluster_elapse_ms(c, 2000);
    const struct op *page = NULL;
    size_t keys = 0;
    do {
        struct op scan = {.kind = CLIENT_SCAN, .count = 1000, .seen = page};
        struct resp_slice key;
        scan.cursor = page == NULL ? 0 : page->next_cursor;
        page = cluster_await(c, cluster_ask(c, &scan));
        for (size_t at = 0; client_reply_next_key(&page->keys, &at, &key);) {
            keys++;
        }
    } while (page->err == RD_OK && page->next_cursor != 0);
    cluster_expect_true(c, page->err == RD_OK && keys == 1, "a scan shows only the other key");
    cluster_expect(c, 3, "key0", "w2."); /* DYNGET still shows that */
    expect_excused(c, &plan, &(struct losses){0});
    cluster_stop(&c);
}

/* ---- last_good_copy_leaves ------------------------------------------------------------------- */

/* Three members have a value, and the rows of two are damaged without their knowing. The third
 * leaves: its place ends, and trees that are equal give no reason to read the rows. */
void scenario_last_good_copy_leaves(struct cluster *c) {
    struct losses losses = {0};
    cluster_set(c, 1, "key0", "v");
    cluster_elapse_ms(c, 100);
    uint64_t since_us = world_now_us(cluster_world(c));
    for (unsigned node = 1; node <= 2; node++) {
        cluster_damage(c, node, "key0");
        losses_add(&losses, 0, node - 1, since_us);
    }
    places_leave(c, 3);
    places_await(c, 3, MEMBER_REMOVED);
    losses_note_homes(&losses, 0, 2, world_now_us(cluster_world(c)));
    cluster_expect_true(c, places_read(c, 1, "key0", 2)->err != RD_OK, "a read is an error");
    cluster_expect_true(c, losses_count(&losses, UINT64_MAX, 0, 0, JUDGE_NEVER) == LOSSES_ALL,
                        "both replicas that stay are lost");
    cluster_expect_true(c, losses_count(&losses, UINT64_MAX, 1, 0, JUDGE_NEVER) == 0,
                        "none of another key");
    losses_add(&losses, 1, 0, since_us);
    cluster_expect_true(c, losses_count(&losses, UINT64_MAX, 1, 0, JUDGE_NEVER) == 1,
                        "the leaver is no loss");
    losses_free(&losses);
}

/* ---- hint_for_a_disk_that_is_lost ------------------------------------------------------------ */

/* A fallback erases a hint on which an acknowledgement rests, and its home does not have the key.
 * That is no fault if the home's disk was emptied meanwhile, whatever kind of key it is. */
void scenario_hint_for_a_disk_that_is_lost(struct cluster *c) {
    static const unsigned n123[] = {1, 2, 3};
    struct plan plan = {.keys = 1};
    struct losses losses = {0};
    struct buf violation = {0};
    char key[32];
    struct kept *kept =
        kept_new(&(struct kept_input){.world = cluster_world(c), .plan = &plan, .losses = &losses});
    cluster_key_at(c, n123, 3, key);
    cluster_set(c, 1, "other", "v");
    for (unsigned node = 2; node <= 3; node++) {
        cluster_isolate(c, node);
    }
    cluster_elapse_ms(c, 1000);
    cluster_set(c, 1, key, "v");
    struct effect erasure = {.kind = EFF_STORE_PUT};
    erasure.store_put.at = (struct row_key){STORE_HINTS, 0, mem_blob(key, strlen(key))};
    kept_see(kept, 3, &erasure, &violation);
    cluster_expect_true(c, buf_len(&violation) > 0, "by itself that gives the write up");
    buf_free(&violation);
    losses.disks = 1 << 1 | 1 << 2;
    kept_see(kept, 3, &erasure, &violation);
    cluster_expect_true(c, buf_len(&violation) == 0, "but not if the homes have lost their disks");
    blob_unref(erasure.store_put.at.key);
    kept_free(&kept);
}

/* ---- write_waits_for_the_founding ------------------------------------------------------------ */

/* The first writes wait for most of request-timeout until the cluster is founded. Then the homes
 * of some give no sign of life, and the time is over before n1 would stand in for them. */
void scenario_write_waits_for_the_founding(struct cluster *c) {
    struct plan plan = {0};
    struct judge judge = {.plan = &plan};
    struct op *writes[8];
    unsigned refused = 0;
    assert(c == NULL);
    cluster_conf(&plan.world, 3);
    plan.world.node.n = plan.world.node.r = plan.world.node.w = 1;
    c = cluster_make(&plan.world);
    for (unsigned node = 1; node <= 3; node++) {
        cluster_restart(c, node);
    }
    cluster_elapse_ms(c, 3000);
    for (unsigned node = 2; node <= 3; node++) {
        cluster_keep(c, node, 1, WIRE_BIRTH_YES, UINT32_MAX);
    }
    for (unsigned i = 0; i < 8; i++) {
        const char key[] = {'k', (char)('0' + i), 0};
        writes[i] = cluster_set_later(c, 1, key, "v");
    }
    cluster_elapse_ms(c, 400);
    cluster_silence(c, 1, 2);
    cluster_silence(c, 1, 3);
    cluster_release(c);
    for (unsigned i = 0; i < 8; i++) {
        refused += cluster_await(c, writes[i])->err == RD_ENOQUORUM;
    }
    cluster_expect_true(c, refused > 0, "a write is refused");
    check_accepted(&judge, world_history(cluster_world(c)));
    cluster_expect_true(c, buf_len(&judge.violation) == 0, "that breaks no promise");
    cluster_stop(&c);
}

/* ---- deletion_overtakes_a_set ---------------------------------------------------------------- */

/* ---- earlier_field_hides_a_later_one --------------------------------------------------------- */

#define HASH "bag0"

static void expect_fields(struct cluster *c, const char *fields) {
    struct op *listing = shown_send(c, 1, HASH, "HGETALL $k");
    cluster_expect_reply(c, listing, fields);
    cluster_expect_true(c, check_copies(cluster_world(c), listing->key), "the replicas agree");
}

/* Two sides of a partition write one field of a hash. The first side's clock is ahead,
 * so its value is the one that a listing shows. */
void scenario_earlier_field_hides_a_later_one(struct cluster *c) {
    struct world_conf conf;
    assert(c == NULL);
    cluster_conf(&conf, 5);
    c = cluster_make(&conf);
    cluster_form(c);
    shown_run(c, 1, HASH, "HSET $k a 1");
    shown_run(c, 1, HASH, "HSET $k b 1");
    cluster_elapse_ms(c, 100);
    unsigned homes[3], fallback = 1;
    cluster_homes(c, HASH, homes, 3);
    while (fallback == homes[0] || fallback == homes[1] || fallback == homes[2]) {
        fallback++;
    }
    for (unsigned node = 1; node <= 5; node++) {
        if (node != homes[0] && node != fallback) {
            cluster_cut(c, node, homes[0]);
            cluster_cut(c, node, fallback);
        }
    }
    cluster_elapse_ms(c, 8000);
    cluster_skew_ms(c, homes[0], 900);
    cluster_elapse_ms(c, 500);
    shown_run(c, homes[0], HASH, "HSET $k b earlier");
    cluster_elapse_ms(c, 10);
    shown_run(c, homes[1], HASH, "HSET $k b later");
    cluster_heal_all(c);
    cluster_elapse_ms(c, 3000);
    cluster_repair(c);
    expect_fields(c, "a 1 b earlier");
    cluster_stop(&c);
}

/* ---- write_expires_in_a_suspension ----------------------------------------------------------- */

struct keeping {
    struct kept *kept;
    struct buf violation;
};

static void see_row(void *arg, uint32_t node, const struct effect *put) {
    struct keeping *keeping = arg;
    kept_see(keeping->kept, node, put, &keeping->violation);
}

/* A client gives n1, which is suspended, a value that has expired, and then the same to n2, which
 * has just started and cannot tell. When n1 goes on it stores only a husk under its dot. */
void scenario_write_expires_in_a_suspension(struct cluster *c) {
    struct plan plan = {.keys = 1};
    struct keeping keeping = {0};
    assert(c == NULL);
    cluster_conf(&plan.world, 3);
    plan.world.node.tombstone_grace_ms = 0;
    plan.world.node.hinted_handoff = false; /* a hint would have the value */
    c = cluster_make(&plan.world);
    struct world *world = cluster_world(c);
    cluster_form(c);
    cluster_set(c, 1, "other", "v");
    cluster_isolate(c, 2);
    cluster_crash(c, 2);
    cluster_elapse_ms(c, 8000);
    cluster_restart(c, 2);
    cluster_elapse_ms(c, 100);
    keeping.kept = kept_new(&(struct kept_input){.world = world, .plan = &plan});
    world_set_hooks(world, &(struct world_hooks){.arg = &keeping, .on_row = see_row});
    world_pause(world, 0);
    struct op *first = cluster_set_later(c, 1, "key0", "w1.");
    struct op *second = cluster_set_later(c, 2, "key0", "w1.");
    first->value_id = second->w = 1;
    first->expires_ms = second->expires_ms = shown_wall_ms(c) - 4000;
    cluster_elapse_ms(c, 2500);
    world_resume(world, 0);
    cluster_expect_outcome(c, first, RD_OK);
    kept_answer(keeping.kept, first, &keeping.violation);
    cluster_expect_true(c, buf_len(&keeping.violation) == 0, "that breaks no promise");
    cluster_stop(&c);
    kept_free(&keeping.kept);
}
