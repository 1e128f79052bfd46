/* Scenarios: the stored logs of a strict database, under kills, power failures and damage. Most are
 * named after what goes wrong with a simpler rule, and fail if the bug of that name is planted. The
 * nodes are called as in stage.h. cluster_stop checks that all replies have one order. */
#include <string.h>

#include "sim/cluster_strict.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_shown.h"
#include "sim/scenarios/scenario_trees.h"
#include "sim/scenarios/stage.h"
#include "sim/store/store_mem.h"
#include "sim/world/reply.h"

#define APPEND_BOTH "APPEND {k}x a\nAPPEND {k}y a"
#define GET_BOTH "GET {k}x\nGET {k}y"

enum { LIFE_MS = 200, LEASE_MS = 900, SKEW_MS = 900, TRIMMED_MS = 900 };

static struct stage begin(struct cluster *model) {
    const struct world_conf conf = stage_conf_strict(model);
    return stage_begin(&conf);
}

/* ---- the stories of ordinary owners ---------------------------------------------------------- */

static void tell_strictly(struct cluster *model, void (*tell)(struct cluster *model)) {
    const struct world_conf conf = stage_conf_strict(model);
    struct cluster *strict_model = cluster_make(&conf);
    tell(strict_model);
    cluster_stop(&strict_model);
}

#define STRICTLY(name)                                                                             \
    static void tell_##name(struct cluster *model) {                                               \
        tell_strictly(model, scenario_##name);                                                     \
    }
STRICTLY(open_rows_spread)
STRICTLY(applied_without_a_majority)
STRICTLY(read_without_a_round)
STRICTLY(half_a_transaction)
STRICTLY(longest_log_wins)
STRICTLY(owner_trusts_its_copy)
STRICTLY(pipeline_overtakes)
STRICTLY(owners_duel)
STRICTLY(delta_fits_one_encoding)

/* ---- takeovers ------------------------------------------------------------------------------- */

/* C has promised B, and does not have its log yet, when A goes on and hears only C. */
static void tell_deposed_owner_writes(struct cluster *model) {
    struct stage s = begin(model);
    stage_freeze(&s);
    cluster_keep_messages(s.cluster, s.b, s.c, MESSAGE_RESET);
    cluster_keep_messages(s.cluster, s.b, s.c, MESSAGE_POLL);
    struct op *at_b = stage_send(&s, s.b, "INCR {k}id");
    cluster_await_message(s.cluster, s.b, MESSAGE_RESET);
    cluster_silence(s.cluster, s.a, s.b);
    cluster_heal(s.cluster, s.a, s.c);
    cluster_lose_messages(s.cluster, s.a, s.c, MESSAGE_POLL);
    stage_thaw(&s);
    (void)stage_send(&s, s.a, "INCR {k}id");
    cluster_elapse_ms(s.cluster, 20);
    (void)cluster_release(s.cluster);
    (void)cluster_await(s.cluster, at_b);
    stage_end(&s, "0 0", NULL);
}

/* A alone has a transaction. It restarts, adopts its own log, and dies before anybody has that. */
static void tell_recovered_is_not_committed(struct cluster *model) {
    struct stage s = begin(model);
    cluster_lose_messages(s.cluster, s.a, CLUSTER_ANY, MESSAGE_ENTRY);
    cluster_lose_messages(s.cluster, s.a, CLUSTER_ANY, MESSAGE_RESET);
    (void)stage_send(&s, s.a, APPEND_BOTH);
    cluster_elapse_ms(s.cluster, 10);
    stage_restart(&s, s.a);
    cluster_await_message(s.cluster, s.a, MESSAGE_RESET);
    cluster_elapse_ms(s.cluster, 10);
    cluster_crash(s.cluster, s.a);
    stage_ask(&s, s.b, "APPEND {k}x b", "2");
    stage_end(&s, "0b 0", NULL);
}

/* B has missed two writes, of which the second is still in the log that it adopts. That entry is
 * applied and trimmed while B waits for the answer to its read. */
static void tell_trimmed_under_a_read(struct cluster *model) {
    struct stage s = begin(model);
    cluster_lose_writes(s.cluster, CLUSTER_ANY, s.b);
    stage_ask(&s, s.d, APPEND_BOTH, "2 2");
    cluster_elapse_ms(s.cluster, TRIMMED_MS);
    cluster_lose_messages(s.cluster, s.a, s.c, MESSAGE_POLL);
    stage_ask(&s, s.d, "APPEND {k}x b", "3");
    cluster_crash(s.cluster, s.a);
    (void)cluster_release(s.cluster);
    cluster_keep(s.cluster, s.c, s.b, WIRE_READ_ANSWER, UINT32_MAX);
    struct op *read = stage_send(&s, s.b, GET_BOTH);
    cluster_elapse_ms(s.cluster, 200);
    cluster_expect_true(s.cluster, cluster_release(s.cluster) > 0, "B has read the keys");
    cluster_expect_reply(s.cluster, read, "0ab 0a");
    stage_end(&s, "0ab 0a", NULL);
}

/* C has missed changes of a string and a hash. It gets further ones as entries, or with the whole
 * log, and is the only follower that does. Then A dies. */
static void tell_delta_without_its_base(struct cluster *model) {
    for (unsigned is_in_log = 0; is_in_log < 2; is_in_log++) {
        struct stage s = begin(model);
        stage_ask(&s, s.d, "HSET {k}h " TREE_PAIRS("0"), "12");
        cluster_elapse_ms(s.cluster, 100);
        cluster_lose_writes(s.cluster, CLUSTER_ANY, s.c);
        stage_ask(&s, s.d, "APPEND {k}x a\nHDEL {k}h a\nHSET {k}h m 1", "2 1 1");
        cluster_elapse_ms(s.cluster, TRIMMED_MS);
        (void)cluster_release(s.cluster);
        cluster_lose(s.cluster, CLUSTER_ANY, s.c, WIRE_WRITE, UINT32_MAX);
        if (!is_in_log)
            cluster_elapse_ms(s.cluster, 2000); /* C follows again */
        stage_ask(&s, s.a, GET_BOTH, "0a 0");
        cluster_lose_writes(s.cluster, s.a, s.b);
        struct op *op = stage_send(&s, s.a, "APPEND {k}x b\nHSET {k}h n 1");
        cluster_elapse_ms(s.cluster, 2);
        cluster_crash(s.cluster, s.b);
        cluster_expect_reply(s.cluster, op, "3 1");
        cluster_crash(s.cluster, s.a);
        stage_start_but(&s, s.a);
        stage_ask(&s, s.c, "GET {k}x\nHMGET {k}h a b m n\nHLEN {k}h", "0ab (nil) 0 1 1 13");
        stage_end(&s, "0ab 0", NULL);
    }
}

/* ---- expiry ---------------------------------------------------------------------------------- */

struct expiring {
    const char *fill, *expire; /* the second is followed by the time */
    const char *behind;        /* and that by this */
    const char *read, *reply;  /* afterwards */
};

static const struct expiring expiring[] = {
    {"SET {k}1 ann", "PEXPIRE {k}1", "", "GET {k}1", "(nil)"},
    {"INCR {k}2\nINCR {k}2", "PEXPIRE {k}2", "", "EXISTS {k}2", "0"},
    {"SADD {k}3 m", "PEXPIRE {k}3", "", "SCARD {k}3", "0"},
    {"HSET {k}4 " TREE_PAIRS("0"), "PEXPIRE {k}4", "", "HGET {k}4 f", "(nil)"},
    {"HSET {k}5 f 0 g 0", "HPEXPIRE {k}5", " FIELDS 1 f", "HGET {k}5 f", "(nil)"},
    {"HSET {k}6 " TREE_PAIRS("0"), "HPEXPIRE {k}6", " FIELDS 1 f", "HLEN {k}6", "11"},
    {"HINCRBY {k}7 f 1", "HPEXPIRE {k}7", " FIELDS 1 f", "TYPE {k}7", "none"},
};

/* A shows values of each kind as expired. The clocks of B and C are behind when B takes over, by
 * too little to be corrected. */
static void tell_expired_lock_returns(struct cluster *model) {
    const size_t count = sizeof expiring / sizeof *expiring;
    struct stage s = begin(model);
    cluster_skew_ms(s.cluster, s.b, -SKEW_MS);
    cluster_skew_ms(s.cluster, s.c, -SKEW_MS);
    cluster_elapse_ms(s.cluster, 10 * SKEW_MS); /* their time has caught up with that */
    for (const struct expiring *at = expiring; at < expiring + count; at++) {
        (void)cluster_command(s.cluster, s.a, "%s", at->fill);
        (void)cluster_command(s.cluster, s.a, "%s %d%s", at->expire, LIFE_MS, at->behind);
    }
    cluster_elapse_ms(s.cluster, LIFE_MS + 1);
    for (const struct expiring *at = expiring; at < expiring + count; at++)
        stage_ask(&s, s.a, at->read, at->reply);
    cluster_crash(s.cluster, s.a);
    for (const struct expiring *at = expiring; at < expiring + count; at++)
        stage_ask(&s, s.b, at->read, at->reply);
    stage_end(&s, "0 0", NULL);
}

/* Ann takes a lock. A key that is about to expire makes the home replicas store the time ahead.
 * Returns the true time until which she holds the lock. */
static uint64_t lock_before_a_crash(struct stage *s) {
    const struct op *lock = stage_send(s, s->a, "SET {k}lock ann NX PX %d", LEASE_MS);
    stage_ask(s, s->a, "SET {k}brief v PX 100", "OK");
    cluster_expect_true(s->cluster, lock->answered && lock->err == RD_OK, "Ann has the lock");
    cluster_elapse_ms(s->cluster, 100);
    stage_ask(s, s->a, "DEL {k}brief", "0");
    return lock->asked_us + ((uint64_t)LEASE_MS * 1000);
}

/* Ben asks `node` until he gets the lock, and meets no error. */
static void await_the_lock(struct stage *s, unsigned node, uint64_t held_until_us) {
    struct op *op;
    do {
        op = stage_send(s, node, "SET {k}lock ben NX");
        cluster_expect_outcome(s->cluster, op, RD_OK);
    } while (!reply_is(op->result, "OK"));
    cluster_expect_true(s->cluster, op->answered_us >= held_until_us, "Ann's time is over");
}

/* All nodes are killed and start at once. D has no replica, and so has stored no time. In the last
 * round the clock of A is a minute behind. */
static void tell_lock_outlasts_a_crash(struct cluster *model) {
    enum { AT_A, AT_D, SLOW_CLOCK, ROUNDS };
    for (unsigned round = 0; round < ROUNDS; round++) {
        struct stage s = begin(model);
        cluster_skew_ms(s.cluster, s.a, round == SLOW_CLOCK ? -60000 : 0);
        cluster_elapse_ms(s.cluster, 10000);
        const uint64_t held_until_us = lock_before_a_crash(&s);
        for (unsigned node = 1; node <= world_nodes(cluster_world(s.cluster)); node++)
            stage_restart(&s, node);
        stage_start_but(&s, 0);
        const unsigned node = round == AT_D ? s.d : s.a;
        struct op *read =
            cluster_send_later(s.cluster, node, &(struct op){.reads_replicas = true}, "GET {k}y");
        await_the_lock(&s, node, held_until_us);
        cluster_expect_reply(s.cluster, read, "0");
        stage_end(&s, "0 0", NULL);
    }
}

/* Only A is killed. The others serve at once, and A's own clients wait for its time. */
static void tell_lock_outlasts_its_owner(struct cluster *model) {
    enum { MOST_WAIT_US = 100000 };
    struct stage s = begin(model);
    const uint64_t held_until_us = lock_before_a_crash(&s);
    stage_restart(&s, s.a);
    stage_start_but(&s, 0);
    struct op *read =
        cluster_send_later(s.cluster, s.a, &(struct op){.reads_replicas = true}, "GET {k}lock");
    struct op *op = stage_send(&s, s.d, "SET {k}lock ben NX");
    cluster_expect_reply(s.cluster, op, "(nil)");
    cluster_expect_true(s.cluster, op->answered_us - op->asked_us < MOST_WAIT_US, "B takes over");
    cluster_expect_outcome(s.cluster, read, RD_OK);
    cluster_expect_true(s.cluster,
                        reply_is(read->result, "ann") || read->answered_us >= held_until_us,
                        "a read of the rows does not miss the lock");
    await_the_lock(&s, s.d, held_until_us);
    stage_end(&s, "0 0", NULL);
}

/* All restart with a log that names an expired hash, and find no owner for a long time. Whoever
 * adopts that log needs the nodes of the hash. */
static void tell_log_outlives_tombstone(struct cluster *model) {
    struct world_conf conf = stage_conf_strict(model);
    conf.node.tombstone_grace_ms = 0;
    struct stage s = stage_begin(&conf);
    stage_ask(&s, s.a, "HSET {k}h " TREE_PAIRS("0") "\nSET {k}z v", "12 OK");
    cluster_elapse_ms(s.cluster, 1000);
    stage_ask(&s, s.a, "PEXPIRE {k}h 100\nDEL {k}z", "1 1");
    cluster_elapse_ms(s.cluster, 5);
    for (unsigned node = 1; node <= conf.nodes; node++)
        stage_restart(&s, node);
    cluster_lose_messages(s.cluster, CLUSTER_ANY, CLUSTER_ANY, MESSAGE_PROMISE);
    cluster_elapse_ms(s.cluster, 30000);
    cluster_expect_stored(s.cluster, s.b, "{k}z", "{}");
    (void)cluster_release(s.cluster);
    cluster_elapse_ms(s.cluster, 30000);
    cluster_expect_stored(s.cluster, s.b, "{k}z", "nothing");
    stage_ask(&s, s.d, "HLEN {k}h\nGET {k}z", "0 (nil)");
    stage_end(&s, "0 0", NULL);
}

/* ---- power failures -------------------------------------------------------------------------- */

/* A and B have a transaction, and lose power as soon as it is acknowledged. A stays off. */
static void tell_power_failure_forgets_a_vote(struct cluster *model) {
    struct stage s = begin(model);
    cluster_elapse_ms(s.cluster, 11000); /* all that came before is synced */
    cluster_lose_writes(s.cluster, s.a, s.c);
    stage_ask(&s, s.a, APPEND_BOTH, "2 2");
    stage_black_out(&s);
    stage_start_but(&s, s.a);
    stage_ask(&s, s.c, GET_BOTH, "0a 0a");
    stage_end(&s, "0a 0a", NULL);
}

/* At any moment after the reply. No client asks for the keys before they are in the rows. */
static void tell_all_lose_power(struct cluster *model) {
    for (uint64_t delay_ms = 0; delay_ms < 8; delay_ms += 2) {
        struct stage s = begin(model);
        stage_ask(&s, s.a, APPEND_BOTH "\nHSET {k}h " TREE_PAIRS("0"), "2 2 12");
        cluster_elapse_ms(s.cluster, delay_ms);
        stage_black_out(&s);
        cluster_form(s.cluster);
        cluster_elapse_ms(s.cluster, 3000);
        const unsigned homes[] = {s.a, s.b, s.c};
        for (size_t i = 0; i < sizeof homes / sizeof *homes; i++) {
            cluster_expect_stored(s.cluster, homes[i], "{k}x", "{0a}");
            shown_expect_stored(s.cluster, homes[i], "{k}h", TREE_SHOWN("0"));
        }
        stage_end(&s, "0a 0a", NULL);
    }
}

/* B loses power when it has applied a transaction that C has missed. C then gets a newer log, which
 * must have that transaction unless B's rows do. */
static void tell_trimmed_before_the_sync(struct cluster *model) {
    struct stage s = begin(model);
    cluster_lose_writes(s.cluster, s.a, s.c);
    stage_ask(&s, s.a, APPEND_BOTH, "2 2");
    cluster_await_message(s.cluster, s.b, MESSAGE_ACK);
    cluster_elapse_ms(s.cluster, 2);
    cluster_crash_losing_unsynced(s.cluster, s.b);
    cluster_elapse_ms(s.cluster, 200);
    (void)cluster_release(s.cluster);
    cluster_lose(s.cluster, s.a, s.c, WIRE_WRITE, UINT32_MAX);
    cluster_elapse_ms(s.cluster, 2000);
    stage_ask(&s, s.a, "INCR {k}id", "1");
    stage_black_out(&s);
    stage_start_but(&s, s.a);
    stage_ask(&s, s.c, GET_BOTH, "0a 0a");
    stage_end(&s, "0a 0a", NULL);
}

/* While A is frozen, B wins with C's promise, and loses power as soon as C has its log. A then
 * commits with B, in an epoch that must be above C's. Which one it tries is a matter of chance. */
static void tell_candidate_forgets_its_promise(struct cluster *model) {
    for (uint64_t seed = 1; seed <= 4; seed++) {
        struct world_conf conf = stage_conf_strict(model);
        conf.seed = seed;
        struct stage s = stage_begin(&conf);
        cluster_crash(s.cluster, s.a);
        (void)stage_send(&s, s.b, GET_BOTH);
        cluster_await_message(s.cluster, s.b, MESSAGE_RESET);
        cluster_crash_losing_unsynced(s.cluster, s.b);
        cluster_elapse_ms(s.cluster, 10);
        cluster_crash(s.cluster, s.c);
        stage_start_but(&s, s.c);
        stage_ask(&s, s.a, APPEND_BOTH, "2 2");
        stage_black_out(&s);
        stage_start_but(&s, s.a);
        stage_ask(&s, s.c, GET_BOTH, "0a 0a");
        stage_end(&s, "0a 0a", NULL);
    }
}

/* ---- reads without the owner ----------------------------------------------------------------- */

/* Only A has a new key in its rows when that is acknowledged, and its answers are lost. */
static void tell_read_without_a_barrier(struct cluster *model) {
    struct stage s = begin(model);
    cluster_lose_messages(s.cluster, s.a, CLUSTER_ANY, MESSAGE_POLL);
    cluster_lose(s.cluster, s.a, CLUSTER_ANY, WIRE_READ_ANSWER, UINT32_MAX);
    stage_ask(&s, s.a, "SET {k}1 v", "OK");
    cluster_expect_reply(
        s.cluster,
        cluster_send_later(s.cluster, s.b, &(struct op){.reads_replicas = true}, "GET {k}1"), "v");
    stage_ask(&s, s.a, "SET {k}2 v", "OK");
    const struct op scan = {.kind = CLIENT_SCAN, .node = s.b - 1, .count = 100};
    const struct op *page = cluster_await(s.cluster, cluster_ask(s.cluster, &scan));
    struct resp_slice key;
    size_t count = 0;
    for (size_t at = 0; client_reply_next_key(&page->keys, &at, &key);)
        count++;
    cluster_expect_true(s.cluster, count == 4, "a scan finds all keys");
    stage_end(&s, "0 0", NULL);
}

/* ---- damage ---------------------------------------------------------------------------------- */

/* Only A and B have a transaction. */
static struct stage begin_with_c_behind(struct cluster *model) {
    struct world_conf conf = stage_conf_strict(model);
    conf.memory = conf.resident = false;
    struct stage s = stage_begin(&conf);
    cluster_lose_writes(s.cluster, CLUSTER_ANY, s.c);
    stage_ask(&s, s.d, APPEND_BOTH, "2 2");
    cluster_elapse_ms(s.cluster, TRIMMED_MS);
    (void)cluster_release(s.cluster);
    return s;
}

/* And B's row of {k}x is damaged. */
static struct stage begin_damaged(struct cluster *model) {
    struct stage s = begin_with_c_behind(model);
    cluster_damage(s.cluster, s.b, "{k}x");
    return s;
}

static bool has_old_row(struct stage *s) {
    struct buf text = {0};
    cluster_stored(s->cluster, s->b, "{k}x", &text);
    const bool is_old = strcmp((const char *)buf_data(&text), "{0}") == 0;
    buf_free(&text);
    return is_old;
}

/* A is offline. Anti-entropy brings C's older row to B, while ids are drawn if it `is_busy`. */
static void await_old_row(struct stage *s, bool is_busy) {
    node_repair(world_node(cluster_world(s->cluster), s->b - 1), UINT32_MAX);
    for (unsigned ms = 0; !has_old_row(s); ms++) {
        cluster_expect_true(s->cluster, ms < 10000, "B's row is repaired");
        if (is_busy && ms % 20 == 0)
            (void)stage_send(s, s->b, "INCR {k}id");
        cluster_elapse_ms(s->cluster, 1);
    }
}

static void end_without_a_vote(struct stage *s) {
    stage_restart(s, s->b);
    stage_start_but(s, s->a);
    const struct op *read = cluster_await(s->cluster, stage_send(s, s->c, GET_BOTH));
    cluster_expect_true(s->cluster, read->err != RD_OK, "B and C are no majority");
    stage_end(s, "0a 0a", NULL);
}

static void tell_damage_keeps_the_vote(struct cluster *model) {
    struct stage s = begin_damaged(model);
    cluster_crash(s.cluster, s.a);
    await_old_row(&s, false);
    end_without_a_vote(&s);
}

/* B's store does not see the damage, so its hash still equals that of A. A dies when it has
 * answered B's question for a vote. */
static void tell_damage_behind_an_equal_hash(struct cluster *model) {
    struct stage s = begin_with_c_behind(model);
    const uint16_t slot = node_slot(world_node(cluster_world(s.cluster), s.b - 1), "{k}x", 4);
    const struct store_key row = {
        .space = STORE_OBJECTS, .slot = slot, .key = "{k}x", .key_len = 4};
    struct store *store = world_disk(cluster_world(s.cluster), s.b - 1)->store;
    cluster_expect_true(s.cluster, store_mem_flip_row(store, &row), "there is a row to damage");
    cluster_lose_writes(s.cluster, s.a, s.c);
    cluster_keep(s.cluster, s.c, s.b, WIRE_READ_ANSWER, UINT32_MAX);
    node_repair(world_node(cluster_world(s.cluster), s.b - 1), UINT32_MAX);
    cluster_await_message(s.cluster, s.b, MESSAGE_RECOVER);
    cluster_elapse_ms(s.cluster, 20);
    cluster_crash(s.cluster, s.a);
    (void)cluster_release(s.cluster);
    cluster_expect_true(s.cluster, cluster_run_to_message(s.cluster, s.b, MESSAGE_RECOVER, 5),
                        "B asks again when it takes C's row, and not only after a scrub");
    await_old_row(&s, false);
    end_without_a_vote(&s);
}

/* Commits are slow, so B may find the damage while its vote is on its way to the disk. */
static void tell_damage_during_a_commit(struct cluster *model) {
    for (uint64_t commit_ms = 14; commit_ms <= 26; commit_ms += 3) {
        struct stage s = begin_damaged(model);
        cluster_crash(s.cluster, s.a);
        stage_ask(&s, s.b, "INCR {k}id", "1");
        world_disk_conf(cluster_world(s.cluster))->commit_min_us = commit_ms * 1000;
        await_old_row(&s, true);
        end_without_a_vote(&s);
    }
}

static const struct scenario scenarios[] = {
    {"strict_open_rows_spread", "an entry that no follower has is in no row", 0,
     tell_open_rows_spread},
    {"strict_applied_without_a_majority", "of five replicas two apply nothing", 0,
     tell_applied_without_a_majority},
    {"strict_deposed_owner_writes", "a replica takes no entry from an owner that was replaced", 0,
     tell_deposed_owner_writes},
    {"strict_read_without_a_round", "an owner that was replaced answers no read", 0,
     tell_read_without_a_round},
    {"strict_half_a_transaction", "a new owner applies what the old one has committed", 0,
     tell_half_a_transaction},
    {"strict_longest_log_wins", "the log of a later epoch beats a longer one", 0,
     tell_longest_log_wins},
    {"strict_owner_trusts_its_copy", "a new owner finds the writes that it has missed", 0,
     tell_owner_trusts_its_copy},
    {"strict_pipeline_overtakes", "the commands of a connection run in their order", 0,
     tell_pipeline_overtakes},
    {"strict_owners_duel", "two replicas that cannot reach each other have one owner", 0,
     tell_owners_duel},
    {"strict_delta_fits_one_encoding", "a new owner applies a change whatever its row looks like",
     0, tell_delta_fits_one_encoding},
    {"recovered_is_not_committed", "an adopted entry is applied only when a majority has it", 0,
     tell_recovered_is_not_committed},
    {"trimmed_under_a_read", "a new owner misses no entry that is trimmed while it reads", 0,
     tell_trimmed_under_a_read},
    {"delta_without_its_base", "a follower that lags accepts a change only with its base", 0,
     tell_delta_without_its_base},
    {"expired_lock_returns", "what was shown as expired stays so under a clock that is behind", 0,
     tell_expired_lock_returns},
    {"lock_outlasts_a_crash", "the time that nodes have stored ahead ends no lock", 0,
     tell_lock_outlasts_a_crash},
    {"lock_outlasts_its_owner", "a node that waits for its time leaves the log to the others", 0,
     tell_lock_outlasts_its_owner},
    {"log_outlives_tombstone", "a key that a stored log names is not reaped", 0,
     tell_log_outlives_tombstone},
    {"power_failure_forgets_a_vote", "an entry is synced before it is acknowledged", 0,
     tell_power_failure_forgets_a_vote},
    {"strict_writes_outlive_a_blackout", "acknowledged writes get into the rows without a command",
     0, tell_all_lose_power},
    {"trimmed_before_the_sync", "an entry stays in the log until a majority has synced its rows", 0,
     tell_trimmed_before_the_sync},
    {"candidate_forgets_its_promise", "a candidate syncs its own promise before its epoch begins",
     0, tell_candidate_forgets_its_promise},
    {"read_without_a_barrier", "a scan or a read of rows finds a write that was just acknowledged",
     0, tell_read_without_a_barrier},
    {"damage_keeps_the_vote", "a replica that is repaired from one that lags has no vote", 0,
     tell_damage_keeps_the_vote},
    {"damage_behind_an_equal_hash", "nor does it get its vote back with that row", 0,
     tell_damage_behind_an_equal_hash},
    {"damage_during_a_commit", "its disk has that before it has the older row", 0,
     tell_damage_during_a_commit},
};

const struct scenario *scenario_list_strict_logs(size_t *count) {
    *count = sizeof scenarios / sizeof *scenarios;
    return scenarios;
}
