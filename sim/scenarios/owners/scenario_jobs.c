/* Scenarios: long commands and long joins as background jobs (replication/core/background.h). The
 * stage is that of scenario_trees.h, with majorities. */
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_trees.h"
#include "sim/scenarios/stage.h"

#define FILL "HSET $k " TREE_PAIRS("0")

/* It reads all leaves, and would show if it were applied twice. */
#define LONG_COMMAND "HVALS $k\nHINCRBY $k x 1"
#define LONG_REPLY "0 0 0 0 0 0 0 0 0 0 0 0 1"
#define AFTERWARDS TREE_SHOWN("0") " x=1"

enum { HOMES = 3, LONG_NODES = 4, RUN_MS = 40, LONG_VALUE = 4000, PATIENCE_MS = 600000 };

static struct world_conf conf_for(uint64_t run_ms) {
    struct world_conf conf = tree_conf(HOMES + 1);
    conf.node.r = conf.node.w = 2;
    conf.node.long_work_nodes = LONG_NODES;
    conf.job_us = run_ms * 1000;
    conf.answer_us = (uint64_t)PATIENCE_MS * 1000;
    return conf;
}

static struct tree_stage begin(uint64_t run_ms) {
    const struct world_conf conf = conf_for(run_ms);
    return tree_begin_with(&conf, FILL);
}

static uint64_t runs_at(struct tree_stage *s, unsigned node) {
    return world_job_runs(cluster_world(s->c), node - 1);
}

static void set_run_ms(struct tree_stage *s, uint64_t run_ms) {
    world_set_job_us(cluster_world(s->c), run_ms * 1000);
}

static void await_a_run(struct tree_stage *s, unsigned node) {
    const uint64_t before = runs_at(s, node);
    for (unsigned ms = 0; runs_at(s, node) == before; ms++) {
        cluster_expect_true(s->c, ms < PATIENCE_MS, "a job runs");
        cluster_elapse_ms(s->c, 1);
    }
}

/* Sends the long command through `node`, and returns while n1 has its job. */
static struct op *start_job(struct tree_stage *s, unsigned node) {
    struct op *op = shown_send(s->c, node, s->key, LONG_COMMAND);
    await_a_run(s, 1);
    cluster_expect_true(s->c, !op->answered, "the job goes on");
    return op;
}

/* ---- commands -------------------------------------------------------------------------------- */

static void tell_others_are_served(struct cluster *none) {
    (void)none;
    static const unsigned other_homes[] = {1, 3, 4};
    struct tree_stage s = begin(RUN_MS);
    char other[32];
    cluster_key_at(s.c, other_homes, HOMES, other);
    struct op *op = start_job(&s, 4);
    struct op *behind = shown_send(s.c, 2, s.key, "HINCRBY $k x 0");
    shown_ask(s.c, 1, other, "SADD $k m", "1");
    cluster_set(s.c, 1, other, "v");
    cluster_expect(s.c, 1, other, "v");
    cluster_expect_true(s.c, !op->answered, "another partition has not waited");
    cluster_expect_reply(s.c, op, LONG_REPLY);
    cluster_expect_reply(s.c, behind, "1");
    tree_end(&s, AFTERWARDS);
}

/* At any moment of the job. The command comes before the DEL or behind it. */
static void tell_plain_write(struct cluster *none) {
    (void)none;
    for (unsigned runs = 0; runs < 4; runs++) {
        struct tree_stage s = begin(RUN_MS);
        struct op *op = start_job(&s, 4);
        cluster_elapse_ms(s.c, (uint64_t)runs * RUN_MS);
        const bool was_open = !op->answered;
        cluster_dynset(s.c, 2, s.key, NULL, cluster_get(s.c, 2, s.key));
        cluster_expect_outcome(s.c, op, RD_OK);
        if (runs == 0)
            cluster_expect_reply(s.c, op, "1");
        tree_end(&s, runs == 0 ? "x=1" : was_open ? NULL : "");
    }
}

/* n3 has a write of its own, which a read brings to n1. */
static void tell_repair(struct cluster *none) {
    (void)none;
    for (unsigned runs = 0; runs < 4; runs++) {
        struct tree_stage s = begin(RUN_MS);
        tree_isolate(&s, 3);
        struct op *apart = shown_send(s.c, 3, s.key, "HSET $k y 0");
        apart->r = apart->w = 1;
        cluster_expect_reply(s.c, apart, "1");
        cluster_lose(s.c, 3, 1, WIRE_READ_ANSWER, UINT32_MAX);
        cluster_heal_all(s.c);
        cluster_elapse_ms(s.c, 6000);
        struct op *op = start_job(&s, 4);
        cluster_elapse_ms(s.c, (uint64_t)runs * RUN_MS);
        (void)cluster_release(s.c);
        (void)cluster_get_r_later(s.c, 3, s.key, HOMES);
        cluster_expect_outcome(s.c, op, RD_OK);
        tree_end(&s, AFTERWARDS " y=0");
    }
}

static void tell_owner_crashes(struct cluster *none) {
    (void)none;
    for (unsigned restarts = 0; restarts < 2; restarts++) {
        struct tree_stage s = begin(RUN_MS);
        struct op *op = start_job(&s, 4);
        cluster_crash(s.c, 1);
        if (restarts)
            cluster_restart(s.c, 1);
        cluster_expect_reply(s.c, op, LONG_REPLY);
        if (!restarts)
            cluster_restart(s.c, 1);
        tree_end(&s, AFTERWARDS);
    }
}

/* n1 goes on with its job while n2 takes over. */
static void tell_owner_changes(struct cluster *none) {
    (void)none;
    struct tree_stage s = begin(RUN_MS);
    struct op *op = start_job(&s, 4);
    cluster_isolate(s.c, 1);
    cluster_expect_reply(s.c, op, LONG_REPLY);
    cluster_expect_true(s.c, runs_at(&s, 2) > 0, "the new owner has had a job");
    tree_end(&s, AFTERWARDS);
}

/* The owner has not read the last leaves before it starts the job. */
static void tell_damage(struct cluster *none) {
    (void)none;
    for (unsigned erases = 0; erases < 2; erases++) {
        struct tree_stage s = begin(RUN_MS);
        struct op *op = start_job(&s, 4);
        tree_damage(&s, 1, TREE_ELEMENTS, 0, erases);
        cluster_expect_reply(s.c, op, LONG_REPLY);
        cluster_elapse_ms(s.c, 1000);
        cluster_expect_true(s.c, tree_is_readable(&s, 1), "the damage is repaired");
        tree_end(&s, AFTERWARDS);
    }
}

/* Each run takes several times request-timeout. */
static void tell_outlasts_timeouts(struct cluster *none) {
    (void)none;
    for (unsigned node = 1; node <= HOMES + 1; node++) {
        struct tree_stage s = begin(2000);
        struct op *op = start_job(&s, node);
        cluster_expect_reply(s.c, op, LONG_REPLY);
        cluster_expect_true(s.c, runs_at(&s, 2) + runs_at(&s, 3) == 0, "nobody has taken over");
        tree_end(&s, AFTERWARDS);
    }
}

/* Large values can extend a deadline by 30 s at the owner, and as much at the sender. */
static void tell_outlasts_minutes(struct cluster *none) {
    (void)none;
    enum { SLOW_RUN_MS = 40000, MINUTE_US = 61000000 };
    for (unsigned node = 1; node <= HOMES + 1; node += HOMES) {
        struct tree_stage s = begin(RUN_MS);
        set_run_ms(&s, SLOW_RUN_MS);
        struct op *op = start_job(&s, node);
        cluster_expect_reply(s.c, op, LONG_REPLY);
        cluster_expect_true(s.c, op->answered_us - op->asked_us > MINUTE_US, "it has taken long");
        set_run_ms(&s, RUN_MS);
        tree_end(&s, AFTERWARDS);
    }
}

static void tell_pause(struct cluster *none) {
    (void)none;
    enum { PAUSE_MS = 800 }; /* less than the request timeout */
    struct tree_stage s = begin(RUN_MS);
    struct world *world = cluster_world(s.c);
    struct op *op = start_job(&s, 1);
    world_pause(world, 0);
    cluster_elapse_ms(s.c, PAUSE_MS);
    world_resume(world, 0);
    cluster_expect_reply(s.c, op, LONG_REPLY);
    cluster_elapse_ms(s.c, PAUSE_MS / 2);
    world_pause(world, 0);
    op = shown_send(s.c, 2, s.key, "HSET $k x 1");
    cluster_expect_reply(s.c, op, "0");
    cluster_expect_true(s.c, op->answered_us - op->asked_us < PAUSE_MS * 1000 / 2,
                        "n2 takes over soon");
    world_resume(world, 0);
    tree_end(&s, AFTERWARDS);
}

/* ---- joins ----------------------------------------------------------------------------------- */

/* A short write waits behind it at the followers. n3 is killed during its join, or meets damage. */
static void tell_long_join(struct cluster *none) {
    (void)none;
    enum { NO_FAULT, KILL, DAMAGE, FAULTS };
    for (unsigned fault = NO_FAULT; fault < FAULTS; fault++) {
        struct tree_stage s = begin(RUN_MS);
        struct op *op =
            shown_send(s.c, 4, s.key, "HSET $k " TREE_PAIRS("1") " x %0*d", LONG_VALUE, 1);
        await_a_run(&s, 3);
        struct op *behind = shown_send(s.c, 4, s.key, "HSET $k x 2");
        if (fault == KILL) {
            cluster_crash(s.c, 3);
            cluster_restart(s.c, 3);
        } else if (fault == DAMAGE) {
            tree_damage(&s, 3, TREE_ELEMENTS, 0, false);
        }
        cluster_expect_reply(s.c, op, "1");
        cluster_expect_reply(s.c, behind, "0");
        cluster_elapse_ms(s.c, 3000);
        for (unsigned node = 1; node <= (fault == KILL ? 2 : HOMES); node++)
            shown_expect_stored(s.c, node, s.key, TREE_SHOWN("1") " x=2");
        tree_end(&s, TREE_SHOWN("1") " x=2");
    }
}

/* n3 gets a long delta late, and is joining it when n1 dies. n2 takes over, and n3 has to pull the
 * key from it. */
static void tell_join_of_a_dead_owner(struct cluster *none) {
    (void)none;
    enum { JOB_MS = 20, MOST_WAIT_US = 250000 };
    struct tree_stage s = begin(JOB_MS);
    cluster_keep(s.c, 1, 3, WIRE_OWNERS, UINT32_MAX);
    cluster_expect_reply(s.c, shown_send(s.c, 4, s.key, "HSET $k x %0*d", LONG_VALUE, 1), "1");
    shown_ask(s.c, 4, s.key, "HSET $k x 2", "0");
    (void)cluster_release(s.c);
    await_a_run(&s, 3);
    cluster_crash(s.c, 1);
    struct op *op = shown_send(s.c, 4, s.key, "HSET $k x 1");
    cluster_expect_reply(s.c, op, "0");
    cluster_expect_true(s.c, op->answered_us - op->asked_us < MOST_WAIT_US,
                        "the pull does not wait for a join that nobody needs");
    cluster_restart(s.c, 1);
    tree_end(&s, AFTERWARDS);
}

/* The same, but it is n2 that lags. It has the promise of n3, and has to pull the key from it. */
static void tell_join_at_the_candidate(struct cluster *none) {
    (void)none;
    enum { JOB_MS = 20, MOST_WAIT_US = 250000 };
    for (unsigned runs = 1; runs <= 3; runs++) {
        struct tree_stage s = begin(JOB_MS);
        cluster_keep(s.c, 1, 2, WIRE_OWNERS, UINT32_MAX);
        cluster_expect_reply(s.c, shown_send(s.c, 4, s.key, "HSET $k x %0*d", LONG_VALUE, 1), "1");
        shown_ask(s.c, 4, s.key, "HSET $k x 2", "0");
        (void)cluster_release(s.c);
        for (unsigned i = 0; i < runs; i++)
            await_a_run(&s, 2);
        cluster_crash(s.c, 1);
        struct op *op = shown_send(s.c, 4, s.key, "HSET $k x 1");
        cluster_expect_reply(s.c, op, "0");
        cluster_expect_true(s.c, op->answered_us - op->asked_us < MOST_WAIT_US,
                            "the takeover does not wait for a join of the old epoch");
        cluster_restart(s.c, 1);
        tree_end(&s, AFTERWARDS);
    }
}

static void tell_join_outlasts_timeouts(struct cluster *none) {
    (void)none;
    struct tree_stage s = begin(1000);
    cluster_expect_reply(s.c, shown_send(s.c, 4, s.key, "HSET $k x %0*d", LONG_VALUE, 1), "1");
    cluster_expect_true(s.c, runs_at(&s, 2) > 0, "a follower has had a job");
    shown_ask(s.c, 4, s.key, "HSET $k x 1", "0");
    tree_end(&s, AFTERWARDS);
}

/* Each run of the followers takes several times as long as the owner's whole job. */
static void tell_join_outlasts_command(struct cluster *none) {
    (void)none;
    for (unsigned node = 1; node <= HOMES + 1; node++) {
        struct tree_stage s = begin(RUN_MS);
        struct op *op = shown_send(s.c, node, s.key, "HSET $k x %0*d", LONG_VALUE, 1);
        await_a_run(&s, 2);
        set_run_ms(&s, 3000);
        cluster_expect_reply(s.c, op, "1");
        cluster_expect_true(s.c, shown_stats(s.c).owner_takeovers == 0, "nobody has taken over");
        set_run_ms(&s, RUN_MS);
        shown_ask(s.c, node, s.key, "HSET $k x 1", "0");
        tree_end(&s, AFTERWARDS);
    }
}

/* A step that commits very many nodes is like a pause. The owner has one, or a follower. */
static void tell_long_commits(struct cluster *none) {
    (void)none;
    enum { COMMIT_MS = 3000 };
    for (unsigned node = 1; node <= 2; node++) {
        struct tree_stage s = begin(2000);
        struct world *world = cluster_world(s.c);
        struct op *op = shown_send(s.c, 4, s.key, "HSET $k x %0*d", LONG_VALUE, 1);
        cluster_await_message(s.c, 1, MESSAGE_ENTRY);
        world_pause(world, node - 1);
        cluster_elapse_ms(s.c, COMMIT_MS);
        world_resume(world, node - 1);
        cluster_expect_reply(s.c, op, "1");
        shown_ask(s.c, 4, s.key, "HSET $k x 1", "0");
        cluster_expect_true(s.c, shown_stats(s.c).owner_takeovers == 0, "nobody has taken over");
        tree_end(&s, AFTERWARDS);
    }
}

static void tell_short_delta(struct cluster *none) {
    (void)none;
    struct tree_stage s = begin(RUN_MS);
    const uint64_t before = runs_at(&s, 2);
    shown_ask(s.c, 4, s.key, "HSET $k a 1 c 1 e 1 g 1 i 1 k 1", "0");
    cluster_elapse_ms(s.c, 1000);
    cluster_expect_true(s.c, runs_at(&s, 2) > before, "a follower has had a job");
    tree_end(&s, "a=1 b=0 c=1 d=0 e=1 f=0 g=1 h=0 i=1 j=0 k=1 l=0");
}

/* Nobody is dropped or replaced while frames of the owners' protocol are kept for some seconds. */
static struct tree_stage begin_patient(void) {
    struct world_conf conf = conf_for(RUN_MS);
    conf.node.request_timeout_ms = 30000;
    conf.node.failure_timeout_ms = 100000;
    return tree_begin_with(&conf, FILL);
}

/* The followers have stored a long entry, and a read brings it to the owner's row before their
 * acknowledgements do. */
static void tell_row_changes_under_entry(struct cluster *none) {
    (void)none;
    struct tree_stage s = begin_patient();
    struct op *op = shown_send(s.c, 1, s.key, "HSET $k x %0*d", LONG_VALUE, 1);
    await_a_run(&s, 2);
    cluster_keep_messages(s.c, 2, 1, MESSAGE_ACK);
    cluster_keep_messages(s.c, 3, 1, MESSAGE_ACK);
    cluster_elapse_ms(s.c, 1000);
    (void)cluster_get_r_later(s.c, 2, s.key, HOMES);
    cluster_elapse_ms(s.c, 1000);
    const uint64_t before = runs_at(&s, 1);
    (void)cluster_release(s.c);
    cluster_expect_reply(s.c, op, "1");
    cluster_expect_true(s.c, runs_at(&s, 1) > before, "the owner has joined its entry in a job");
    shown_ask(s.c, 4, s.key, "HSET $k x 1", "0");
    tree_end(&s, AFTERWARDS);
}

/* A read finds n3 behind while it joins. If n3 took pieces meanwhile, it would have to begin its
 * join again, and be sent the same elements twice. */
static void tell_pull_during_join(struct cluster *none) {
    (void)none;
    struct tree_stage s = begin_patient();
    struct op *op = shown_send(s.c, 1, s.key, "HSET $k " TREE_PAIRS("1") " x %0*d", LONG_VALUE, 1);
    await_a_run(&s, 1);
    cluster_keep(s.c, 1, 3, WIRE_OWNERS, UINT32_MAX);
    cluster_expect_reply(s.c, op, "1");
    set_run_ms(&s, 1000);
    (void)cluster_release(s.c);
    await_a_run(&s, 3);
    (void)cluster_get_r_later(s.c, 1, s.key, HOMES);
    cluster_elapse_ms(s.c, 500);
    shown_expect_stored(s.c, 3, s.key, TREE_SHOWN("0"));
    set_run_ms(&s, RUN_MS);
    shown_ask(s.c, 4, s.key, "HSET $k x 2", "0");
    cluster_elapse_ms(s.c, 3000);
    shown_expect_stored(s.c, 3, s.key, TREE_SHOWN("1") " x=2");
    tree_end(&s, TREE_SHOWN("1") " x=2");
}

/* A follower must keep the result of one join while it waits for the other. */
static void tell_two_long_joins(struct cluster *model) {
    enum { MOST_RUNS = 20 };
    struct world_conf conf = stage_conf(model, true);
    conf.node.long_work_nodes = LONG_NODES;
    conf.job_us = RUN_MS * 1000;
    struct stage s = stage_begin(&conf);
    struct world *world = cluster_world(s.cluster);
    stage_ask(&s, s.d, "HSET {k}g " TREE_PAIRS("0") "\nHSET {k}h " TREE_PAIRS("0"), "12 12");
    cluster_elapse_ms(s.cluster, 1000);
    const uint64_t before = world_job_runs(world, s.b - 1);
    struct op *op =
        stage_send(&s, s.d, "HSET {k}g x %0*d\nHSET {k}h x %0*d", LONG_VALUE, 1, LONG_VALUE, 1);
    cluster_elapse_ms(s.cluster, 2 * MOST_RUNS * RUN_MS);
    const uint64_t runs = world_job_runs(world, s.b - 1) - before;
    cluster_expect_true(s.cluster, runs >= 2 && runs < MOST_RUNS, "B's joins are jobs, and end");
    cluster_expect_reply(s.cluster, op, "1 1");
    stage_end(&s, "0 0", NULL);
}

/* Of five home replicas, n2 has accepted a long entry that is not committed when its row changes.
 * So the next entry needs two long joins there, the second on the result of the first. */
static void change_row_between_joins(unsigned delay_ms) {
    struct world_conf conf = conf_for(RUN_MS);
    conf.nodes = conf.node.n = 5;
    conf.node.request_timeout_ms = 30000;
    conf.node.failure_timeout_ms = 100000;
    struct tree_stage s = tree_begin_with(&conf, FILL);
    const struct op *seen = cluster_get(s.c, 2, s.key);
    struct op *first = shown_send(s.c, 1, s.key, "HSET $k x %0*d", LONG_VALUE, 1);
    struct op *second = shown_send(s.c, 1, s.key, "HSET $k y %0*d", LONG_VALUE, 1);
    await_a_run(&s, 1);
    for (unsigned node = 3; node <= conf.nodes; node++)
        cluster_keep(s.c, node, 1, WIRE_OWNERS, UINT32_MAX);
    cluster_elapse_ms(s.c, delay_ms);
    cluster_dynset(s.c, 2, s.key, NULL, seen);
    cluster_elapse_ms(s.c, 3000);
    const uint64_t before = runs_at(&s, 2);
    cluster_elapse_ms(s.c, 1000);
    cluster_expect_true(s.c, runs_at(&s, 2) == before, "the follower's jobs have ended");
    (void)cluster_release(s.c);
    cluster_expect_reply(s.c, first, "1");
    cluster_expect_reply(s.c, second, "1");
    shown_ask(s.c, 1, s.key, "HSET $k x 1 y 1", "0");
    tree_end(&s, "x=1 y=1");
}

static void tell_join_on_a_join(struct cluster *none) {
    (void)none;
    for (unsigned runs = 2; runs < 14; runs += 2)
        change_row_between_joins(runs * RUN_MS + RUN_MS / 2);
}

/* Without an owner, n1 and n2 each send n3 a transaction with long changes of the same keys. */
static void tell_transactions_share_a_job(struct cluster *none) {
    (void)none;
    struct world_conf conf = conf_for(RUN_MS);
    conf.nodes = HOMES;
    conf.node.r = conf.node.w = 1;
    conf.node.has_no_owners = true;
    struct tree_stage s = tree_begin_with(&conf, FILL);
    tree_run(&s, 1, "HSET {$k}2 " TREE_PAIRS("0"));
    cluster_cut(s.c, 1, 2);
    for (unsigned node = 1; node <= 2; node++) {
        cluster_keep(s.c, node, 3, WIRE_TOGETHER, UINT32_MAX);
        shown_run(s.c, node, s.key, "HSET $k x %0*u\nHSET {$k}2 x %0*u", LONG_VALUE, node,
                  LONG_VALUE, node);
    }
    const uint64_t before = runs_at(&s, 3);
    cluster_expect_true(s.c, cluster_release(s.c) == 2, "both are on their way");
    cluster_elapse_ms(s.c, 500 * RUN_MS);
    const uint64_t runs = runs_at(&s, 3) - before;
    cluster_expect_true(s.c, runs >= 2 && runs < 100, "n3's joins are jobs, and end");
    tree_end(&s, NULL);
}

/* n3 cannot store the result of its job, and is sent the same delta again. */
static void tell_commit_fails_after_join(struct cluster *none) {
    (void)none;
    struct tree_stage s = begin(RUN_MS);
    struct store *store = world_disk(cluster_world(s.c), 2)->store;
    struct op *op = shown_send(s.c, 4, s.key, "HSET $k " TREE_PAIRS("1") " x %0*d", LONG_VALUE, 1);
    await_a_run(&s, 3);
    for (unsigned ms = 0; ms < 10 * RUN_MS; ms++) {
        store_mem_fail(store, STORE_MEM_COMMIT, RD_EFULL, 1);
        cluster_elapse_ms(s.c, 1);
    }
    store_mem_fail(store, STORE_MEM_COMMIT, RD_EFULL, 0);
    cluster_expect_reply(s.c, op, "1");
    cluster_elapse_ms(s.c, 5000);
    shown_ask(s.c, 4, s.key, "HSET $k x 2", "0");
    tree_end(&s, TREE_SHOWN("1") " x=2");
}

/* n4 keeps the hint for n3. A build with sanitizers would report the job as a leak. */
static void tell_crash_in_the_join_of_a_hint(struct cluster *none) {
    (void)none;
    struct world_conf conf = conf_for(RUN_MS);
    conf.node.sloppy_quorum = conf.node.hinted_handoff = true;
    struct tree_stage s = tree_begin_with(&conf, FILL);
    cluster_crash(s.c, 3);
    cluster_elapse_ms(s.c, 6000);
    shown_ask(s.c, 1, s.key, "HSET $k " TREE_PAIRS("1"), "0");
    cluster_elapse_ms(s.c, 1000);
    struct op *op = shown_send(s.c, 1, s.key, "HSET $k x %0*d", LONG_VALUE, 1);
    await_a_run(&s, 4);
    cluster_crash(s.c, 4);
    cluster_expect_reply(s.c, op, "1");
    shown_ask(s.c, 1, s.key, "HDEL $k x", "1");
    cluster_restart(s.c, 3);
    cluster_restart(s.c, 4);
    tree_end(&s, TREE_SHOWN("1"));
}

static const struct scenario scenarios[] = {
    {"crash_in_the_join_of_a_hint", "the write stays, and the job is freed", 0,
     tell_crash_in_the_join_of_a_hint},
    {"others_are_served_during_a_job", "only commands on its keys wait for a long command", 0,
     tell_others_are_served},
    {"plain_write_spoils_a_job", "a long command is computed again after a DYNDEL", 0,
     tell_plain_write},
    {"repair_spoils_a_job", "a long command loses nothing that a repair brings meanwhile", 0,
     tell_repair},
    {"owner_crashes_during_a_job", "a long command is applied once", 0, tell_owner_crashes},
    {"owner_changes_during_a_job", "the job of a former owner writes nothing", 0,
     tell_owner_changes},
    {"job_meets_damage", "the node is repaired, and the client notices nothing", 0, tell_damage},
    {"job_outlasts_timeouts", "all nodes wait for an owner that is still computing", 0,
     tell_outlasts_timeouts},
    {"job_outlasts_minutes", "a command is awaited for as long as its job runs", 0,
     tell_outlasts_minutes},
    {"pause_is_no_effort", "a pause during a job does not delay the next takeover", 0, tell_pause},
    {"follower_joins_in_a_job", "later writes keep their order behind a long delta", 0,
     tell_long_join},
    {"join_of_a_dead_owner", "a follower's abandoned join does not hold up the next owner", 0,
     tell_join_of_a_dead_owner},
    {"join_at_the_candidate", "nor does it hold up that follower's own takeover", 0,
     tell_join_at_the_candidate},
    {"join_outlasts_timeouts", "an owner waits for followers as long as it has computed", 0,
     tell_join_outlasts_timeouts},
    {"join_outlasts_the_command", "all nodes wait for followers that are still joining", 0,
     tell_join_outlasts_command},
    {"long_commit_after_a_job", "a follower does not take a busy owner for gone", 0,
     tell_long_commits},
    {"short_delta_meets_many_leaves", "a join that reads many nodes is a job too", 0,
     tell_short_delta},
    {"row_changes_under_a_long_entry", "an owner joins its own long entry in a job", 0,
     tell_row_changes_under_entry},
    {"pull_waits_for_a_join", "a repair does not spoil the join of a long delta", 0,
     tell_pull_during_join},
    {"two_long_joins_in_one_entry", "a follower accepts a transaction with two long deltas", 0,
     tell_two_long_joins},
    {"join_on_a_join", "two long joins of one key do not replace each other without end", 0,
     tell_join_on_a_join},
    {"transactions_share_a_job", "nor do those of two transactions", 0,
     tell_transactions_share_a_job},
    {"commit_fails_after_a_join", "the result of a job is not stored on a row that was read again",
     0, tell_commit_fails_after_join},
};

const struct scenario *scenario_list_jobs(size_t *count) {
    *count = sizeof scenarios / sizeof *scenarios;
    return scenarios;
}
