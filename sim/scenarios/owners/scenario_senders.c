/* Scenarios: a connection's commands keep their order, and run once, whatever is lost on their way
 * to the owner and back. The nodes are called as in stage.h. */
#include <string.h>

#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_shown.h"
#include "sim/scenarios/stage.h"
#include "sim/world/parts/mem.h"
#include "sim/world/reply.h"

#define PIPELINED 12

/* Commands may take five seconds, in which nodes can restart. */
static struct stage begin(struct cluster *model) {
    struct world_conf conf = stage_conf(model, true);
    conf.node.request_timeout_ms = 5000;
    struct stage s = stage_begin(&conf);
    s.connection = 1;
    return s;
}

static void expect_in_order(struct cluster *cluster, struct op *const *ops) {
    uint64_t last = 0;
    for (size_t i = 0; i < PIPELINED; i++) {
        cluster_expect_outcome(cluster, ops[i], RD_OK);
        const uint64_t number = ops[i]->computations[ops[i]->computation_count - 1].number;
        cluster_expect_true(cluster, number > last, "they have run in their order");
        last = number;
    }
}

/* On a single node the keys are of different partitions. In a cluster the first frame is lost. */
void scenario_pipeline_overtakes(struct cluster *model) {
    struct world_conf conf = stage_conf(model, false);
    struct op *ops[PIPELINED];
    conf.nodes = 1;
    conf.node.databases = DATABASE_SCRIPTS; /* so that they share no log */
    struct stage s = {.cluster = cluster_make(&conf), .connection = 1};
    cluster_form(s.cluster);
    for (unsigned i = 0; i < PIPELINED; i++) {
        ops[i] = stage_send(&s, 1, "APPEND key%u a", i % 3);
    }
    expect_in_order(s.cluster, ops);
    cluster_stop(&s.cluster);

    s = begin(model);
    cluster_lose(s.cluster, s.d, s.a, WIRE_OWNERS, 1);
    for (unsigned i = 0; i < PIPELINED; i++) {
        ops[i] = stage_send(&s, s.d, i % 2 ? "APPEND {k}x a" : "APPEND {k}y b");
        cluster_elapse_ms(s.cluster, i % 2);
    }
    expect_in_order(s.cluster, ops);
    stage_end(&s, "0aaaaaa 0bbbbbb", NULL);
}

/* From now on D gets no result from A, though its commands are computed and stored. */
static void lose_results(struct stage *s) {
    cluster_lose(s->cluster, s->a, s->d, WIRE_OWNERS, UINT32_MAX);
    cluster_elapse_ms(s->cluster, 20);
}

void scenario_repeated_read_sees_later_write(struct cluster *model) {
    struct stage s = begin(model);
    struct op *read = stage_send(&s, s.d, "GET {k}x\n");
    struct op *write = stage_send(&s, s.d, "APPEND {k}x a");
    lose_results(&s);
    cluster_crash(s.cluster, s.a);
    cluster_expect_reply(s.cluster, read, "0");
    cluster_expect_reply(s.cluster, write, "2");
    stage_end(&s, "0a 0", NULL);
}

/* Of two reads only the second gets its result from A, and another client writes before the first
 * is repeated at B. */
void scenario_reply_of_the_old_owner(struct cluster *model) {
    struct stage s = begin(model);
    cluster_lose(s.cluster, s.a, s.d, WIRE_OWNERS, 1);
    struct op *first = stage_send(&s, s.d, "GET {k}x\n");
    cluster_elapse_ms(s.cluster, 10);
    struct op *second = stage_send(&s, s.d, "GET {k}x\n");
    cluster_elapse_ms(s.cluster, 10);
    s.connection = 0;
    stage_ask(&s, s.e, "APPEND {k}x a", "2");
    cluster_crash(s.cluster, s.a);
    cluster_expect_reply(s.cluster, first, "0a");
    cluster_expect_reply(s.cluster, second, "0a");
    stage_end(&s, "0a 0", NULL);
}

/* The reply of a pop is too long for the log to keep. */
void scenario_repeat_after_forgetting(struct cluster *model) {
    struct stage s = begin(model);
    cluster_expect_reply(s.cluster, stage_send(&s, s.d, "RPUSH {k}jobs %01100000d two", 1), "2");
    cluster_elapse_ms(s.cluster, 1000);
    stage_ask(&s, s.d, "LLEN {k}jobs\n", "2");
    struct op *pop = stage_send(&s, s.d, "LPOP {k}jobs");
    lose_results(&s);
    cluster_crash(s.cluster, s.a);
    cluster_expect_outcome(s.cluster, pop, RD_EUNKNOWN);
    stage_ask(&s, s.d, "LPOP {k}jobs", "two");
    stage_end(&s, "0 0", NULL);
}

static void restart_all(struct stage *s) {
    cluster_crash(s->cluster, s->a);
    cluster_crash(s->cluster, s->b);
    stage_restart(s, s->c);
    cluster_restart(s->cluster, s->b);
    cluster_restart(s->cluster, s->a);
    (void)cluster_release(s->cluster);
}

/* All replicas have lost their logs, and have the write in their rows. */
void scenario_repeat_after_restarts(struct cluster *model) {
    struct stage s = begin(model);
    struct op *write = stage_send(&s, s.d, "APPEND {k}x a");
    lose_results(&s);
    restart_all(&s);
    cluster_expect_outcome(s.cluster, write, RD_EUNKNOWN);
    stage_end(&s, "0a 0", NULL);
}

/* The same while the second command of three has not reached A. */
void scenario_unknown_hides_an_open_one(struct cluster *model) {
    struct stage s = begin(model);
    struct op *first = stage_send(&s, s.d, "APPEND {k}x a");
    lose_results(&s);
    cluster_keep(s.cluster, s.d, s.a, WIRE_OWNERS, UINT32_MAX);
    struct op *second = stage_send(&s, s.d, "APPEND {k}x b");
    cluster_elapse_ms(s.cluster, 5);
    restart_all(&s);
    cluster_expect_outcome(s.cluster, first, RD_EUNKNOWN);
    (void)cluster_await(s.cluster, second);
    cluster_elapse_ms(s.cluster, 3000);
    cluster_expect_outcome(s.cluster, stage_send(&s, s.d, "APPEND {k}x c"), RD_OK);
    stage_end(&s, "0ac 0", "0abc 0");
}

/* B and C restart, so A goes on with a new log, up to three times. D hears nothing of that, and
 * trusts its route since A has just answered a read. */
void scenario_sender_misses_the_end(struct cluster *model) {
    for (unsigned logs = 1; logs <= 3; logs++) {
        struct stage s = begin(model);
        stage_ask(&s, s.d, "APPEND {k}x a", "2");
        cluster_lose_messages(s.cluster, s.a, s.d, MESSAGE_ENDED);
        for (unsigned i = 0; i < logs; i++) {
            stage_restart(&s, s.b);
            stage_restart(&s, s.c);
            cluster_elapse_ms(s.cluster, 3000);
            stage_ask(&s, s.a, "GET {k}y\n", "0");
        }
        cluster_expect_true(s.cluster, stage_stats(&s, s.a).logs_begun_anew >= logs,
                            "A has begun new logs");
        (void)cluster_release(s.cluster);
        (void)cluster_await(s.cluster, cluster_get_r_later(s.cluster, s.d, "{k}y", 3));
        stage_ask(&s, s.d, "APPEND {k}x b", "3");
        stage_end(&s, "0ab 0", NULL);
    }
}

/* Says for three seconds that the client of `write` still waits. */
static void prolong(struct stage *s, const struct op *write) {
    const struct op request = {.kind = CLIENT_PROLONG,
                               .node = write->node,
                               .key = write->key,
                               .connection = write->connection};
    for (unsigned i = 0; i < 30; i++) {
        (void)cluster_ask(s->cluster, &request);
        cluster_elapse_ms(s->cluster, 100);
    }
}

/* The owner A is cut off with a write of its own client, and B takes over. The followers have got
 * the write, or have not. At last a client stops waiting. */
void scenario_client_outwaits_a_cut(struct cluster *model) {
    const struct world_conf conf = stage_conf(model, true);
    for (unsigned has_arrived = 0; has_arrived <= 1; has_arrived++) {
        struct stage s = stage_begin(&conf);
        s.connection = 1;
        stage_ask(&s, s.a, "APPEND {k}y a", "2");
        cluster_silence(s.cluster, s.b, s.a);
        cluster_silence(s.cluster, s.c, s.a);
        if (!has_arrived) {
            stage_silence(&s, s.a);
        }
        struct op *write = stage_send(&s, s.a, "APPEND {k}x a");
        cluster_elapse_ms(s.cluster, 20);
        stage_silence(&s, s.a);
        s.connection = 2;
        struct op *other = stage_send(&s, s.b, "APPEND {k}x b");
        prolong(&s, write);
        cluster_expect_reply(s.cluster, other, has_arrived ? "3" : "2");
        cluster_expect_true(s.cluster, !write->answered, "the write waits");
        cluster_heal_all(s.cluster);
        prolong(&s, write);
        cluster_expect_reply(s.cluster, write, has_arrived ? "2" : "3");

        stage_ask(&s, s.a, "APPEND {k}y b", "3");
        stage_silence(&s, s.a);
        write = stage_send(&s, s.a, "SET {k}z 1");
        prolong(&s, write);
        cluster_expect_outcome(s.cluster, write, RD_EUNKNOWN);
        stage_end(&s, has_arrived ? "0ab 0ab" : "0ba 0ab", NULL);
    }
}

/* B restarts while A is silent, and begins a new log with C. Then only C reaches A again, which
 * still takes itself for the owner. */
void scenario_follower_has_an_old_route(struct cluster *model) {
    const struct world_conf conf = stage_conf(model, true);
    struct stage s = stage_begin(&conf);
    stage_ask(&s, s.c, "APPEND {k}x a", "2");
    cluster_elapse_ms(s.cluster, 2000);
    stage_freeze(&s);
    cluster_silence(s.cluster, s.b, s.a);
    stage_restart(&s, s.b);
    cluster_elapse_ms(s.cluster, 1000);
    stage_ask(&s, s.b, "APPEND {k}x b", "3");
    cluster_expect_true(s.cluster, stage_stats(&s, s.b).logs_begun_anew > 0, "B has a new log");
    cluster_lose_messages(s.cluster, s.a, s.c, MESSAGE_ENDED);
    cluster_heal(s.cluster, s.a, s.c);
    stage_thaw(&s);
    cluster_elapse_ms(s.cluster, 200);
    (void)cluster_release(s.cluster);
    stage_ask(&s, s.c, "APPEND {k}x c", "4");
    stage_end(&s, "0abc 0", NULL);
}

/* A and B have a write. A dies and B restarts, so the log of C alone must not pass for complete. */
void scenario_restart_keeps_its_vote(struct cluster *model) {
    struct stage s = begin(model);
    cluster_lose_writes(s.cluster, s.a, s.c);
    struct op *write = stage_send(&s, s.d, "APPEND {k}x a");
    lose_results(&s);
    cluster_crash(s.cluster, s.a);
    stage_restart(&s, s.b);
    cluster_expect_outcome(s.cluster, write, RD_EUNKNOWN);
    stage_end(&s, "0a 0", NULL);
}

/* A is frozen with a command that B and C then run again. Later only A still has a log. */
void scenario_old_log_after_restarts(struct cluster *model) {
    struct stage s = begin(model);
    cluster_lose_writes(s.cluster, s.a, s.b);
    cluster_lose_writes(s.cluster, s.a, s.c);
    struct op *write = stage_send(&s, s.d, "RPUSH {k}jobs one");
    cluster_elapse_ms(s.cluster, 3);
    stage_freeze(&s);
    cluster_expect_reply(s.cluster, write, "1");
    cluster_crash(s.cluster, s.c);
    stage_restart(&s, s.b);
    (void)cluster_release(s.cluster);
    cluster_heal_all(s.cluster);
    stage_thaw(&s);
    cluster_elapse_ms(s.cluster, 3000);
    stage_ask(&s, s.d, "LLEN {k}jobs\n", "1");
    stage_end(&s, "0 0", NULL);
}

/* With W=3 the entry of a dead owner is on two replicas, and no fallback replica may count. */
void scenario_repeat_without_its_copies(struct cluster *model) {
    struct world_conf conf = stage_conf(model, true);
    conf.node.sloppy_quorum = false;
    conf.node.w = 3;
    struct stage s = stage_begin(&conf);
    struct op *write = stage_send(&s, s.d, "APPEND {k}x a");
    while (write->computation_count == 0) {
        cluster_elapse_ms(s.cluster, 1);
    }
    cluster_crash(s.cluster, s.a);
    cluster_expect_outcome(s.cluster, write, RD_EUNKNOWN);
    stage_end(&s, "0a 0", "0 0");
}

/* A script finds a key whose nodes are not in memory, which the DEL behind it does not need. */
void scenario_script_finds_a_cold_key(struct cluster *model) {
    struct world_conf conf = stage_conf(model, true);
    conf.node.tree_cache_bytes = 1;
    struct stage s = stage_begin(&conf);
    stage_ask(&s, s.d, "SADD {k}big a b c d e", "5");
    cluster_elapse_ms(s.cluster, 1000);
    s.connection = 1;
    struct op *script = stage_send(&s, s.d, "EVAL \"return redis.call('SCARD', '{k}big')\" 1 {k}x");
    struct op *deletion = stage_send(&s, s.d, "DEL {k}big");
    cluster_expect_reply(s.cluster, script, "5");
    cluster_expect_reply(s.cluster, deletion, "1");
    stage_end(&s, "0 0", NULL);
}

/* Long commands of one pipeline get a batch each, so that the owner is heard in between. */
void scenario_long_batch_is_cut_short(struct cluster *model) {
    struct stage s = begin(model);
    struct op *ops[PIPELINED];
    for (unsigned i = 0; i < PIPELINED; i++) {
        ops[i] = stage_send(&s, s.d, "APPEND {k}x a");
        ops[i]->computes_us = 30000;
    }
    expect_in_order(s.cluster, ops);
    for (unsigned i = 1; i < PIPELINED; i++) {
        cluster_expect_true(s.cluster,
                            ops[i]->computations->at_us > ops[i - 1]->computations->at_us,
                            "each has a step of its own");
    }
    stage_end(&s, "0aaaaaaaaaaaa 0", NULL);
}

/* A pipeline takes several times request-timeout, though each of its commands is quick enough. */
void scenario_long_pipeline_takes_its_time(struct cluster *model) {
    struct world_conf conf = stage_conf(model, true);
    struct op *ops[PIPELINED];
    conf.node.request_timeout_ms = 100;
    struct stage s = stage_begin(&conf);
    s.connection = 1;
    for (unsigned i = 0; i < PIPELINED; i++) {
        ops[i] = stage_send(&s, s.d, "APPEND {k}x a");
        ops[i]->computes_us = 30000;
    }
    for (unsigned i = 0; i < PIPELINED; i++) { /* the owner computes one every 15 ms */
        while (ops[i]->computation_count == 0) {
            (void)world_step(cluster_world(s.cluster), UINT64_MAX);
        }
        world_pause(cluster_world(s.cluster), s.a - 1);
        cluster_elapse_ms(s.cluster, 15);
        world_resume(cluster_world(s.cluster), s.a - 1);
    }
    expect_in_order(s.cluster, ops);
    stage_end(&s, "0aaaaaaaaaaaa 0", NULL);
}

/* A has computed a pop that no follower gets, and then serves another one without an owner. */
void scenario_open_entry_meets_a_lone_pop(struct cluster *model) {
    struct stage s = begin(model);
    s.connection = 0;
    stage_ask(&s, s.a, "RPUSH {k}jobs one two", "2");
    cluster_lose_writes(s.cluster, s.a, s.b);
    cluster_lose_writes(s.cluster, s.a, s.c);
    struct op *open = stage_send(&s, s.a, "LPOP {k}jobs");
    cluster_elapse_ms(s.cluster, 5);
    cluster_isolate(s.cluster, s.a);
    struct op *lone = stage_send(&s, s.a, "LPOP {k}jobs");
    lone->r = lone->w = 1;
    cluster_expect_reply(s.cluster, lone, "one");
    (void)cluster_release(s.cluster);
    cluster_heal_all(s.cluster);
    cluster_expect_reply(s.cluster, open, "two");
    stage_end(&s, "0 0", NULL);
}

/* A drops an entry that B has, and computes again without an owner. */
void scenario_lost_dots_not_burnt(struct cluster *model) {
    struct world_conf conf = stage_conf(model, true);
    conf.node.sloppy_quorum = false;
    struct stage s = stage_begin(&conf);
    cluster_crash(s.cluster, s.c);
    stage_ask(&s, s.a, "RPUSH {k}jobs one", "1");
    cluster_silence(s.cluster, s.b, s.a);
    cluster_expect_outcome(s.cluster, stage_send(&s, s.a, "RPUSH {k}jobs two"), RD_EUNKNOWN);
    cluster_crash(s.cluster, s.b);
    cluster_restart(s.cluster, s.c);
    cluster_elapse_ms(s.cluster, 3000);
    stage_ask(&s, s.a, "RPUSH {k}jobs three", "2");
    cluster_restart(s.cluster, s.b);
    cluster_heal_all(s.cluster);
    cluster_elapse_ms(s.cluster, 8000);
    (void)cluster_repair(s.cluster);
    stage_ask(&s, s.d, "LLEN {k}jobs\n", "3");
    stage_end(&s, "0 0", NULL);
}

/* A says that a transaction on many keys takes long. D hears of that seconds after its end, while
 * it waits in vain for a command of its own. */
void scenario_late_news_of_long_work(struct cluster *model) {
    enum { KEYS = 500, WORK_MS = 100, TICKS_MS = 50 };
    struct world_conf conf = stage_conf(model, true);
    const uint64_t timeout_ms = conf.node.request_timeout_ms;
    conf.answer_us = (timeout_ms + TICKS_MS) * 1000;
    struct stage s = stage_begin(&conf);
    struct world *world = cluster_world(s.cluster);
    struct buf lines = {0};
    for (unsigned i = 0; i < KEYS; i++)
        mem_printf(&lines, "GET {k}%u\n", i);
    cluster_keep_messages(s.cluster, s.a, s.d, MESSAGE_BUSY);
    cluster_command(s.cluster, s.a, "%.*s", (int)buf_len(&lines), buf_data(&lines));
    buf_free(&lines);
    cluster_elapse_ms(s.cluster, 2000);
    stage_ask(&s, s.d, "GET {k}y", "0");
    for (unsigned node = 1; node <= conf.nodes; node++)
        if (node != s.d)
            cluster_silence(s.cluster, s.d, node);
    const struct op *append = stage_send(&s, s.d, "APPEND {k}x +");
    cluster_elapse_ms(s.cluster, timeout_ms / 2);
    cluster_expect_true(s.cluster, cluster_release(s.cluster) == 1, "the news was on its way");
    const uint64_t until_us = world_now_us(world) + (WORK_MS + timeout_ms + TICKS_MS) * 1000;
    while (!append->answered && world_step(world, until_us))
        cluster_expect_true(s.cluster, world_overdue(world) == NULL, "no request is overdue");
    cluster_expect_true(s.cluster, append->answered, "its time counts from the work's end");
    stage_end(&s, "0 0", NULL);
}
