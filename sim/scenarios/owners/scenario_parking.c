/* Scenarios: a command that has to wait holds up only its own keys and its own connection
 * (replication/owner/waiting/parking.h). The stage is that of stage.h, with one whole database,
 * which is strict in every second run. */
#include "replication/core/background.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_trees.h"
#include "sim/scenarios/stage.h"
#include "sim/world/parts/mem.h"

/* It reads all leaves, and would show if it were applied twice. */
#define LONG_COMMAND "HVALS {k}h\nHINCRBY {k}h n 1"
#define LONG_REPLY "0 0 0 0 0 0 0 0 0 0 0 0 1"

enum { NODES = 5, LONG_NODES = 4, RUN_MS = 200, LONG_VALUE = 4000, PATIENCE_MS = 600000 };

static struct stage begin_in(struct world_conf conf) {
    conf.node.long_work_nodes = LONG_NODES;
    conf.node.tree_node_entries = 2;
    conf.answer_us = (uint64_t)PATIENCE_MS * 1000;
    struct stage s = stage_begin(&conf);
    stage_ask(&s, s.a, "HSET {k}h " TREE_PAIRS("0"), "12");
    cluster_elapse_ms(s.cluster, 1000);
    world_set_job_us(cluster_world(s.cluster), (uint64_t)RUN_MS * 1000);
    return s;
}

static struct stage begin(struct cluster *model, bool is_strict) {
    return begin_in(is_strict ? stage_conf_strict(model) : stage_conf(model, true));
}

static uint64_t request_timeout_us(struct stage *s) {
    return world_node_conf(cluster_world(s->cluster), 0)->request_timeout_ms * UINT64_C(1000);
}

static void crash(struct stage *s, unsigned node) {
    cluster_crash(s->cluster, node);
}

static uint64_t runs_at(struct stage *s, unsigned node) {
    return world_job_runs(cluster_world(s->cluster), node - 1);
}

static void await_a_run(struct stage *s, unsigned node) {
    const uint64_t before = runs_at(s, node);
    for (unsigned ms = 0; runs_at(s, node) == before; ms++) {
        cluster_expect_true(s->cluster, ms < PATIENCE_MS, "a job runs");
        cluster_elapse_ms(s->cluster, 1);
    }
}

/* Sends a command on that connection, and gives it time to get to the owner. */
static struct op *send_on(struct stage *s, unsigned node, uint64_t connection, const char *words) {
    s->connection = connection;
    struct op *op = stage_send(s, node, "%s", words);
    s->connection = 0;
    cluster_elapse_ms(s->cluster, 5);
    return op;
}

/* Through each node, another key is written and read while `waiting` has no reply. */
static void expect_others_served(struct stage *s, const struct op *waiting) {
    for (unsigned node = 1; node <= NODES; node++) {
        stage_ask(s, node, "SET {k}y 0\nGET {k}y", "OK 0");
        cluster_expect_true(s->cluster, !waiting->answered, "another key has not waited");
    }
}

/* Through the owner, a follower, or a node that has no copy. */
static unsigned sender_of(const struct stage *s, unsigned run) {
    const unsigned senders[] = {s->a, s->b, s->d};
    return senders[run % 3];
}

static void tell_other_keys(struct cluster *model) {
    for (unsigned run = 0; run < 6; run++) {
        struct stage s = begin(model, run % 2 != 0);
        const unsigned node = sender_of(&s, run);
        struct op *op = send_on(&s, node, 1, LONG_COMMAND);
        struct op *next = send_on(&s, node, 1, "APPEND {k}x a");
        struct op *first = send_on(&s, s.e, 2, "HINCRBY {k}h n 10");
        struct op *second = send_on(&s, node, 3, "HINCRBY {k}h n 100");
        expect_others_served(&s, op);
        stage_ask(&s, node, "GET {k}x\n", "0");
        struct op *third = send_on(&s, s.c, 4, "HINCRBY {k}h n 0");
        stage_ask(&s, s.c, "HLEN {k}h\n", "12");
        cluster_expect_true(s.cluster, !next->answered && !first->answered, "these wait");
        cluster_expect_reply(s.cluster, op, LONG_REPLY);
        cluster_expect_reply(s.cluster, next, "2");
        cluster_expect_reply(s.cluster, first, "11");
        cluster_expect_reply(s.cluster, second, "111");
        cluster_expect_reply(s.cluster, third, "111");
        stage_end(&s, "0a 0", NULL);
    }
}

/* The second command waits for the job, and the third shares only {k}x with the second. */
static void tell_order_on_shared_keys(struct cluster *model) {
    for (unsigned run = 0; run < 3; run++) {
        struct stage s = begin(model, false);
        struct op *op = send_on(&s, s.e, 1, LONG_COMMAND);
        struct op *both = send_on(&s, sender_of(&s, run), 2, "HGET {k}h n\nAPPEND {k}x a");
        struct op *later = send_on(&s, s.b, 3, "APPEND {k}x b");
        expect_others_served(&s, op);
        cluster_expect_reply(s.cluster, both, "1 2");
        cluster_expect_reply(s.cluster, later, "3");
        stage_end(&s, "0ab 0", NULL);
    }
}

/* In a sharded database B's SET meets a newer stamp, so it asks the owner (set_barrier.h). There a
 * job has the key. */
static void tell_set_beside_a_job(struct cluster *model) {
    struct stage s = begin_in(stage_conf(model, false));
    struct op *op = send_on(&s, s.d, 1, LONG_COMMAND "\nGETDEL {k}x");
    cluster_skew_ms(s.cluster, s.c, 100);
    cluster_lose(s.cluster, s.c, s.b, WIRE_WRITE, 1);
    stage_ask(&s, s.c, "SET {k}x first", "OK");
    struct op *set = send_on(&s, s.b, 2, "SET {k}x second");
    cluster_elapse_ms(s.cluster, RUN_MS / 4);
    cluster_expect_true(s.cluster, set->answered && !op->answered, "the SET has not waited");
    cluster_expect_reply(s.cluster, set, "OK");
    cluster_expect_reply(s.cluster, op, LONG_REPLY " second");
    stage_end(&s, "(nil) 0", NULL);
}

/* The owner dies at any moment, while others keep it busy. */
static void tell_takeover(struct cluster *model) {
    for (unsigned run = 0; run < 12; run++) {
        struct stage s = begin(model, run % 2 != 0);
        world_set_job_us(cluster_world(s.cluster), 20000);
        struct op *op = send_on(&s, s.d, 1, LONG_COMMAND);
        struct op *next = send_on(&s, s.d, 1, "HINCRBY {k}h n 10\nAPPEND {k}x a");
        for (unsigned sent = 0; sent <= 2 * run; sent++)
            (void)send_on(&s, s.d, 0, "SET {k}y 0");
        cluster_crash(s.cluster, s.a);
        cluster_expect_reply(s.cluster, op, LONG_REPLY);
        cluster_expect_reply(s.cluster, next, "11 2");
        stage_ask(&s, s.e, "HGET {k}h n\n", "11");
        stage_end(&s, "0a 0", NULL);
    }
}

/* While its command is parked it dies, restarts, or is cut off with its links open. */
static void tell_sender_is_gone(struct cluster *model) {
    void (*const faults[])(struct stage *, unsigned) = {crash, stage_restart, stage_silence};
    for (size_t i = 0; i < sizeof faults / sizeof *faults; i++) {
        struct stage s = begin(model, false);
        const uint64_t timeout_us = request_timeout_us(&s);
        world_set_job_us(cluster_world(s.cluster), timeout_us / 20);
        struct op *op = send_on(&s, s.d, 1, LONG_COMMAND);
        stage_ask(&s, s.e, "SET {k}y 0\n", "OK");
        cluster_expect_true(s.cluster, !op->answered, "it is parked");
        faults[i](&s, s.d);
        struct op *next = stage_send(&s, s.e, "HSET {k}h a 1");
        cluster_expect_reply(s.cluster, next, "0");
        cluster_expect_true(s.cluster, next->answered_us - next->asked_us < timeout_us / 2,
                            "the key is free again well before a command times out");
        stage_end(&s, "0 0", NULL);
    }
}

/* C has missed a write, and pulls it from A, which then hangs. The majority needs C. */
static void tell_source_hangs(struct cluster *model) {
    struct world_conf conf = stage_conf(model, false);
    conf.node.tree_node_entries = 2;
    conf.node.request_timeout_ms = 5000;
    struct stage s = stage_begin(&conf);
    cluster_isolate(s.cluster, s.c);
    stage_ask(&s, s.a, "HSET {k}h " TREE_PAIRS("0"), "12");
    cluster_lose(s.cluster, s.c, s.a, WIRE_PULL, UINT32_MAX);
    cluster_heal_all(s.cluster);
    cluster_elapse_ms(s.cluster, 1000);
    (void)stage_send(&s, s.a, "HINCRBY {k}h a 1");
    cluster_elapse_ms(s.cluster, 100);
    stage_silence(&s, s.a);
    struct op *op = stage_send(&s, s.e, "HINCRBY {k}h b 1");
    cluster_expect_reply(s.cluster, op, "1");
    cluster_expect_true(s.cluster, op->answered_us - op->asked_us < request_timeout_us(&s) / 2,
                        "another replica is asked as soon as the source is suspect");
    (void)cluster_release(s.cluster);
    stage_end(&s, "0 0", NULL);
}

/* Far longer than a command may be returned for. */
static void tell_minutes(struct cluster *model) {
    enum { SLOW_RUN_MS = 40000, MINUTE_US = 61000000 };
    struct stage s = begin(model, false);
    world_set_job_us(cluster_world(s.cluster), (uint64_t)SLOW_RUN_MS * 1000);
    struct op *op = send_on(&s, s.d, 1, LONG_COMMAND);
    struct op *behind = send_on(&s, s.e, 2, "HINCRBY {k}h n 0");
    while (!op->answered) {
        stage_ask(&s, s.d, "GET {k}y\n", "0");
        cluster_elapse_ms(s.cluster, 10);
    }
    cluster_expect_reply(s.cluster, op, LONG_REPLY);
    cluster_expect_reply(s.cluster, behind, "1");
    cluster_expect_true(s.cluster, op->answered_us - op->asked_us > MINUTE_US, "it has taken long");
    stage_end(&s, "0 0", NULL);
}

static void tell_followers_join(struct cluster *model) {
    for (unsigned run = 0; run < 6; run++) {
        struct stage s = begin(model, run % 2 != 0);
        struct op *op = stage_send(&s, sender_of(&s, run), "HSET {k}h n %0*d", LONG_VALUE, 1);
        await_a_run(&s, s.b);
        expect_others_served(&s, op);
        const uint64_t runs = runs_at(&s, s.b);
        while (!op->answered) {
            const struct op *other = cluster_await(s.cluster, stage_send(&s, s.d, "SET {k}y 0"));
            cluster_expect_true(s.cluster, other->answered_us - other->asked_us < RUN_MS * 1000 / 2,
                                "no write waits for a follower's job");
        }
        cluster_expect_reply(s.cluster, op, "1");
        cluster_expect_true(s.cluster, runs_at(&s, s.b) - runs < 8, "the join is done once");
        stage_end(&s, "0 0", NULL);
    }
}

/* The second time both followers lack the last parts of the preview that the entry names. */
static void tell_preview_is_sent_once(struct cluster *model) {
    for (unsigned is_lost = 0; is_lost < 2; is_lost++) {
        struct stage s = begin(model, false);
        const struct node_stats before = stage_stats(&s, s.a);
        struct op *op = stage_send(&s, s.a, "HSET {k}h n %0*d", 3000, 1);
        if (is_lost != 0) {
            cluster_await_message(s.cluster, s.b, MESSAGE_PREVIEWED);
            cluster_lose_messages(s.cluster, s.a, s.b, MESSAGE_PREVIEW);
            cluster_lose_messages(s.cluster, s.a, s.c, MESSAGE_PREVIEW);
        }
        cluster_expect_reply(s.cluster, op, "1");
        const uint64_t repeated = stage_stats(&s, s.a).entries_repeated - before.entries_repeated;
        cluster_expect_true(s.cluster, (repeated > 0) == (is_lost != 0),
                            "the entry is sent again only if it has to bring the delta");
        stage_ask(&s, s.d, "HSTRLEN {k}h n\n", "3000");
        stage_end(&s, "0 0", NULL);
    }
}

/* The owner's disk takes long for the nodes of {k}h, which no cache keeps. */
static void tell_slow_disk(struct cluster *model) {
    enum { READ_US = 400000, HANGS_US = 20000000 };
    for (unsigned hangs = 0; hangs < 2; hangs++) {
        struct world_conf conf = stage_conf(model, true);
        conf.node.tree_node_entries = 2;
        conf.node.tree_cache_bytes = 1;
        struct stage s = stage_begin(&conf);
        struct disk_conf *disks = world_disk_conf(cluster_world(s.cluster));
        const struct disk_conf usual = *disks;
        stage_ask(&s, s.a, "HSET {k}h " TREE_PAIRS("0"), "12");
        cluster_elapse_ms(s.cluster, 3000);
        stage_ask(&s, s.d, "GET {k}y\n",
                  "0"); /* so that the next command need not find the owner */
        struct store *store = world_disk(cluster_world(s.cluster), s.a - 1)->store;
        store_mem_set_resident(store, false);
        disks->get_min_us = hangs != 0 ? HANGS_US : READ_US;
        struct op *op = send_on(&s, s.d, 1, "HINCRBY {k}h a 1");
        *disks = usual;
        store_mem_set_resident(store, true);
        expect_others_served(&s, op);
        cluster_elapse_ms(s.cluster, 2 * (uint64_t)conf.node.request_timeout_ms + READ_US / 100);
        cluster_expect_true(
            s.cluster, op->answered && (op->err == RD_OK) == (hangs == 0),
            "it is answered when the disk has brought its rows, or its time is over");
        cluster_elapse_ms(s.cluster, HANGS_US / 1000);
        stage_end(&s, "0 0", NULL);
    }
}

/* D reserves {k}x, as a move does. */
static void tell_reservation(struct cluster *model) {
    struct stage s = begin(model, false);
    s.connection = 1;
    struct op *read = stage_send(&s, s.d, "GET {k}x\n");
    read->reserves_ms = 5000;
    cluster_expect_reply(s.cluster, read, "0");
    struct op *write = send_on(&s, s.e, 2, "APPEND {k}x b");
    expect_others_served(&s, write);
    s.connection = 1;
    struct op *result = stage_send(&s, s.d, "APPEND {k}x a");
    result->resumes = true;
    cluster_expect_reply(s.cluster, result, "2");
    cluster_expect_reply(s.cluster, write, "3");
    stage_end(&s, "0ab 0", NULL);
}

static void tell_backlog(struct cluster *model) {
    enum { COMMANDS = 24, SHORT_RUN_US = 15000, LATE_US = 100000 };
    struct stage s = begin_in(stage_conf(model, false));
    const uint64_t timeout_us = request_timeout_us(&s);
    struct op *ops[COMMANDS];
    char other[32];
    cluster_key_at(s.cluster, (const unsigned[]){s.a}, 1, other);
    world_set_job_us(cluster_world(s.cluster), SHORT_RUN_US);
    for (unsigned i = 0; i < COMMANDS; i++)
        ops[i] = send_on(&s, sender_of(&s, i), 1 + i, LONG_COMMAND);
    cluster_lose(s.cluster, s.a, CLUSTER_ANY, WIRE_WRITE, UINT32_MAX);
    struct op *plain = cluster_await(s.cluster, cluster_set_later(s.cluster, s.a, other, "v"));
    cluster_expect_true(s.cluster, plain->answered_us - plain->asked_us < timeout_us + LATE_US,
                        "a request that waits for no job has kept its deadline");
    cluster_expect_true(s.cluster, !ops[COMMANDS - 1]->answered, "the jobs have taken longer");
    (void)cluster_release(s.cluster);
    for (unsigned i = 0; i < COMMANDS; i++)
        cluster_expect_outcome(s.cluster, ops[i], RD_OK);
    stage_end(&s, "0 0", NULL);
}

/* E is far away, and cut off from B. So requests of A have much more time than those of B. */
static void tell_backlog_of_patient_owner(struct cluster *model) {
    enum { COMMANDS = 24, SHORT_RUN_US = 15000, WAY_US = 150000 };
    struct stage s = begin_in(stage_conf(model, false));
    struct op *ops[COMMANDS];
    network_set_slow(world_network(cluster_world(s.cluster)), s.e - 1, WAY_US);
    cluster_cut(s.cluster, s.b, s.e);
    cluster_elapse_ms(s.cluster, 30000);
    cluster_expect_true(s.cluster,
                        node_request_us(world_node(cluster_world(s.cluster), s.a - 1)) >
                            4 * node_request_us(world_node(cluster_world(s.cluster), s.b - 1)),
                        "the timeouts differ");
    world_set_job_us(cluster_world(s.cluster), SHORT_RUN_US);
    for (unsigned i = 0; i < COMMANDS; i++)
        ops[i] = send_on(&s, s.b, 1 + i, LONG_COMMAND);
    for (unsigned i = 0; i < COMMANDS; i++)
        cluster_expect_outcome(s.cluster, ops[i], RD_OK);
    network_set_slow(world_network(cluster_world(s.cluster)), s.e - 1, 0);
    stage_end(&s, "0 0", NULL);
}

/* Sends `head`, `times` times `middle`, and `tail` as one command or transaction. */
static struct op *send_repeated(struct stage *s, const char *head, const char *middle,
                                unsigned times, const char *tail) {
    struct buf words = {0};
    mem_must(buf_printf(&words, "%s", head));
    for (unsigned i = 0; i < times; i++)
        mem_must(buf_printf(&words, "%s", middle));
    struct op *op =
        stage_send(s, s->d, "%.*s%s", (int)buf_len(&words), (const char *)buf_data(&words), tail);
    buf_free(&words);
    return op;
}

static void expect_job(struct stage *s, struct op *op) {
    cluster_elapse_ms(s->cluster, RUN_MS / 4);
    expect_others_served(s, op);
    cluster_expect_outcome(s->cluster, op, RD_OK);
}

/* None of these reads many different nodes, or changes many elements. */
static void tell_long_computation(struct cluster *model) {
    enum { LENGTH = 2000, SEARCHES = 300, STRING_BYTES = 2500, ARRAYS = 200, WILDCARDS = 400 };
    struct world_conf conf = stage_conf(model, true);
    conf.node.long_work_nodes = BACKGROUND_LEAST_NODES;
    conf.answer_us = (uint64_t)PATIENCE_MS * 1000;
    struct stage s = stage_begin(&conf);
    world_set_job_us(cluster_world(s.cluster), (uint64_t)RUN_MS * 1000);

    cluster_expect_reply(s.cluster, send_repeated(&s, "RPUSH {k}l", " a", LENGTH, ""), "2000");
    expect_job(&s, send_repeated(&s, "INCR {k}n", "\nLREM {k}l 0 b", SEARCHES, ""));
    stage_ask(&s, s.e, "GET {k}n\n", "1");

    cluster_expect_reply(s.cluster, send_repeated(&s, "JSON.SET {k}j $ [", "[[1]],", ARRAYS, "1]"),
                         "OK");
    expect_job(&s, send_repeated(&s, "JSON.DEL {k}j $[", "*,", WILDCARDS, "*].none"));

    cluster_expect_reply(s.cluster, send_repeated(&s, "SET {k}s ", "a", STRING_BYTES, ""), "OK");
    expect_job(&s, stage_send(&s, s.d, "LCS {k}s {k}s LEN"));
    stage_end(&s, "0 0", NULL);
}

static void tell_many_keys(struct cluster *model) {
    for (unsigned run = 0; run < 2; run++) {
        struct stage s = begin(model, run != 0);
        struct op *op = stage_send(
            &s, s.d, "MSET {k}a 1 {k}b 1 {k}c 1 {k}d 1 {k}e 1 {k}f 1 {k}g 1\nAPPEND {k}x a");
        expect_job(&s, op);
        cluster_expect_true(s.cluster, op->computation_count == 1 && op->computations->is_in_job,
                            "it was not tried in a step first");
        stage_end(&s, "0a 0", NULL);
    }
}

static const struct scenario scenarios[] = {
    {"set_barrier_passes_a_job", "a plain SET waits for no long command", 0, tell_set_beside_a_job},
    {"many_keys_are_a_job", "and other keys are served meanwhile", 0, tell_many_keys},
    {"long_computation_is_a_job", "also on small keys: searches, paths, LCS", 0,
     tell_long_computation},
    {"backlog_of_short_jobs", "together they outlast request-timeout, and none fails", 0,
     tell_backlog},
    {"backlog_beside_a_far_node", "the owner renews in time for a sender with a shorter timeout", 0,
     tell_backlog_of_patient_owner},
    {"job_holds_up_only_its_keys", "and its connection; commands on its keys keep their order", 0,
     tell_other_keys},
    {"parked_command_keeps_its_place", "a later command on one of its keys does not pass it", 0,
     tell_order_on_shared_keys},
    {"takeover_with_parked_commands", "each runs once, in the order of its connection", 0,
     tell_takeover},
    {"sender_of_a_parked_command_is_gone", "its keys become free again", 0, tell_sender_is_gone},
    {"source_of_a_pull_hangs", "the command that waits for it goes on with another", 0,
     tell_source_hangs},
    {"parked_for_minutes", "a parked command is awaited for as long as a job runs", 0,
     tell_minutes},
    {"long_join_holds_up_only_its_keys", "followers join a long delta before it is in the log", 0,
     tell_followers_join},
    {"entry_names_its_preview", "and is sent again, with the delta, if that was lost", 0,
     tell_preview_is_sent_once},
    {"slow_row_holds_up_only_its_key", "and its command fails in time if the disk hangs", 0,
     tell_slow_disk},
    {"move_reserves_only_its_key", "other keys are written meanwhile", 0, tell_reservation},
};

const struct scenario *scenario_list_parking(size_t *count) {
    *count = sizeof scenarios / sizeof *scenarios;
    return scenarios;
}
