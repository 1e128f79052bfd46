/* Huge commands in a whole database of a simulated cluster: on slow links, with nodes that are
 * silent in a long step, and with frames that are lost or held up. */
#include <string.h>

#include "replication/core/bulk_frame.h"
#include "replication/node/node_input.h"
#include "replication/node/node_private.h"
#include "sim/cluster_strict.h"
#include "sim/scenarios/stage.h"
#include "sim/world/machine.h"
#include "sim/world/parts/mem.h"
#include "tests/lib/run.h"

#define MB (UINT64_C(1) << 20)
#define NODES 5
#define HUGE_KEYS 10000
#define FAILURE_TIMEOUT_MS 1000

static struct stage begin(uint64_t bytes_per_s) {
    struct world_conf conf = stage_conf(NULL, true);
    conf.network.bytes_per_s = bytes_per_s;
    conf.network.pieces = true;
    conf.node.failure_timeout_ms = FAILURE_TIMEOUT_MS;
    conf.node.trace = false;
    conf.answer_us = UINT64_C(200) * 1000000;
    return stage_begin(&conf);
}

/* One transaction that sets the key {k}large, and appends to {k}x. */
static struct op *send_huge(struct stage *s, unsigned node, size_t bytes) {
    char *value = mem_zero(bytes + 1);
    memset(value, 'v', bytes);
    struct op *op = stage_send(s, node, "SET {k}large %s\nAPPEND {k}x +", value);
    free(value);
    return op;
}

static uint64_t carried_bytes(const struct stage *s) {
    struct network_stats stats;
    network_stats(world_network(cluster_world(s->cluster)), &stats);
    return stats.bytes;
}

/* Takeovers, closed links and repeated entries of all nodes. */
static uint64_t count_alarms(const struct stage *s) {
    struct node_stats stats;
    world_stats(cluster_world(s->cluster), &stats);
    return stats.owner_takeovers + stats.links_silent + stats.entries_repeated;
}

/* Returns how long a write to `database` has taken at each node, at most. */
static uint64_t write_everywhere(const struct stage *s, uint32_t database) {
    uint64_t slowest_us = 0;
    for (unsigned node = 1; node <= NODES; node++) {
        struct op *op =
            cluster_send_later(s->cluster, node, &(struct op){.database = database}, "INCR n");
        cluster_expect_outcome(s->cluster, op, RD_OK);
        slowest_us = most(slowest_us, op->answered_us - op->asked_us);
    }
    return slowest_us;
}

static unsigned sender_of(const struct stage *s, int index) {
    const unsigned senders[] = {s->a, s->b, s->d};
    return senders[index];
}

/* Each hop takes 32 s, longer than a deadline is extended at once. The client is at the owner,
 * at a follower, or at a node without a replica. */
START_TEST(slow_links_carry_it_once_and_other_databases_go_on) {
    enum { DATABASES = 4 };
    struct stage s = begin(MB / 4);
    for (uint32_t database = 1; database < DATABASES; database++) {
        (void)write_everywhere(&s, database);
    }
    const uint64_t alarms = count_alarms(&s);
    const uint64_t bytes = carried_bytes(&s);
    struct op *huge = send_huge(&s, sender_of(&s, _i), 8 * MB);
    cluster_elapse_ms(s.cluster, 1000);
    struct op *beside = stage_send(&s, s.e, "APPEND {k}y +");
    uint64_t slowest_us = 0;
    uint32_t rounds = 0;
    for (; !huge->answered; rounds++) {
        slowest_us = most(slowest_us, write_everywhere(&s, 1 + (rounds % (DATABASES - 1))));
        cluster_elapse_ms(s.cluster, 1000);
    }
    cluster_expect_reply(s.cluster, huge, "OK 2");
    cluster_expect_reply(s.cluster, beside, "2");
    ck_assert_uint_ge(rounds, 5);
    ck_assert_uint_lt(slowest_us, 2000000); /* each of four hops may wait for a piece */
    ck_assert_uint_eq(count_alarms(&s), alarms);
    ck_assert_uint_eq((carried_bytes(&s) - bytes) / (8 * MB), _i == 0 ? 2 : 3);
    stage_ask(&s, s.c, "STRLEN {k}large", "8388608");
    cluster_stop(&s.cluster);
}
END_TEST

/* The owner, or both followers, stand still for longer than failure-timeout, as if they stored the
 * entry. */
START_TEST(a_long_step_is_no_failure) {
    enum { KEYS = 14000 }; /* 2.8 s */
    struct stage s = begin(2 * MB);
    struct world *world = cluster_world(s.cluster);
    struct buf words = {0};
    for (unsigned i = 0; i < KEYS; i++) {
        mem_printf(&words, " {k}%u v", i);
    }
    const unsigned silent[][2] = {{s.a, s.a}, {s.b, s.c}};
    const uint64_t alarms = count_alarms(&s);
    struct op *huge =
        stage_send(&s, s.a, "MSET%.*s\nAPPEND {k}x +", (int)buf_len(&words), buf_data(&words));
    buf_free(&words);
    cluster_elapse_ms(s.cluster, 200);
    ck_assert(!huge->answered);
    for (int i = 0; i <= _i; i++) {
        world_pause(world, silent[_i][i] - 1);
    }
    struct op *beside = stage_send(&s, s.d, "APPEND {k}y +");
    cluster_elapse_ms(s.cluster, FAILURE_TIMEOUT_MS * 2);
    for (int i = 0; i <= _i; i++) {
        world_resume(world, silent[_i][i] - 1);
    }
    cluster_expect_reply(s.cluster, huge, "OK 2");
    cluster_expect_reply(s.cluster, beside, "2");
    ck_assert_uint_eq(count_alarms(&s), alarms);
    cluster_stop(&s.cluster);
}
END_TEST

/* The owner announces a client's input that is worth 3 s. It is silent for 2 s, or for good. */
START_TEST(silence_is_excused_for_the_announced_time) {
    struct stage s = begin(100 * MB);
    struct world *world = cluster_world(s.cluster);
    const uint64_t alarms = count_alarms(&s);
    node_expect_input(world->machines[s.a - 1].node, 30 * MB);
    stage_ask(&s, s.a, "GET {k}x", "0"); /* a turn ends */
    cluster_elapse_ms(s.cluster, 10);
    world_pause(world, s.a - 1);
    cluster_elapse_ms(s.cluster, 200);
    struct op *beside = stage_send(&s, s.d, "APPEND {k}y +");
    cluster_elapse_ms(s.cluster, 1800);
    ck_assert_uint_eq(count_alarms(&s), alarms);
    if (_i == 0) {
        world_resume(world, s.a - 1);
    }
    cluster_expect_reply(s.cluster, beside, "2");
    ck_assert_int_eq(count_alarms(&s) > alarms, _i == 1);
    cluster_stop(&s.cluster);
}
END_TEST

/* The command is lost. The answers to many polls say so, and arrive together. */
START_TEST(many_answered_polls_cause_one_repetition) {
    struct stage s = begin(100 * MB);
    const uint64_t bytes = carried_bytes(&s);
    cluster_lose(s.cluster, s.d, s.a, WIRE_OWNERS, 1);
    cluster_keep_messages(s.cluster, s.a, s.d, MESSAGE_STATUS);
    struct op *huge = send_huge(&s, s.d, 4 * MB);
    cluster_elapse_ms(s.cluster, 300);
    ck_assert_uint_ge(cluster_release(s.cluster), 3);
    cluster_expect_reply(s.cluster, huge, "OK 2");
    cluster_elapse_ms(s.cluster, 1000);
    ck_assert_uint_eq((carried_bytes(&s) - bytes) / (4 * MB), 4); /* twice, and to two followers */
    cluster_stop(&s.cluster);
}
END_TEST

/* The owner has the command, whose entry is on its way. A later one is lost. */
START_TEST(only_what_the_owner_lacks_is_repeated) {
    struct stage s = begin(4 * MB);
    const uint64_t bytes = carried_bytes(&s);
    struct op *huge = send_huge(&s, s.d, 4 * MB);
    cluster_await_message(s.cluster, s.a, MESSAGE_ENTRY);
    cluster_elapse_ms(s.cluster, 100);
    cluster_lose_messages(s.cluster, s.d, s.a, MESSAGE_COMMANDS);
    struct op *lost = stage_send(&s, s.d, "APPEND {k}y +");
    cluster_elapse_ms(s.cluster, 5);
    (void)cluster_release(s.cluster);
    cluster_expect_reply(s.cluster, huge, "OK 2");
    cluster_expect_reply(s.cluster, lost, "2");
    cluster_elapse_ms(s.cluster, 2000);
    ck_assert_uint_eq((carried_bytes(&s) - bytes) / (4 * MB), 3);
    cluster_stop(&s.cluster);
}
END_TEST

/* The owner dies while the entry is on its way. */
START_TEST(it_runs_once_if_the_owner_dies) {
    struct stage s = begin(4 * MB);
    struct op *huge = send_huge(&s, s.d, 4 * MB);
    cluster_await_message(s.cluster, s.a, MESSAGE_ENTRY);
    cluster_elapse_ms(s.cluster, 500);
    cluster_crash(s.cluster, s.a);
    cluster_expect_reply(s.cluster, huge, "OK 2");
    stage_end(&s, "0+ 0", NULL);
}
END_TEST

/* Only C has the entry when the owner dies. B takes over, and asks C for its log in each tick. */
START_TEST(a_takeover_carries_the_log_once) {
    struct stage s = begin(4 * MB);
    cluster_lose_messages(s.cluster, s.a, s.b, MESSAGE_ENTRY);
    struct op *huge = send_huge(&s, s.d, 4 * MB);
    cluster_await_message(s.cluster, s.a, MESSAGE_ENTRY);
    cluster_silence(s.cluster, s.a, s.b);
    cluster_silence(s.cluster, s.c, s.a);
    cluster_elapse_ms(s.cluster, 1100);
    cluster_crash(s.cluster, s.a);
    const uint64_t bytes = carried_bytes(&s);
    cluster_expect_reply(s.cluster, huge, "OK 2");
    /* The log, the repeated command, and the entry for a fallback replica. */
    ck_assert_uint_le((carried_bytes(&s) - bytes) / (4 * MB), 4);
    stage_end(&s, "0+ 0", NULL);
}
END_TEST

/* Its client gives up while the command is on its way to the owner. */
START_TEST(it_does_not_run_if_its_client_has_hung_up) {
    struct stage s = begin(4 * MB);
    struct op *huge = send_huge(&s, s.d, 4 * MB);
    cluster_elapse_ms(s.cluster, 300);
    huge->is_abandoned = true;
    world_abandon(cluster_world(s.cluster), huge->node);
    cluster_elapse_ms(s.cluster, 3000);
    stage_end(&s, "0 0", NULL);
}
END_TEST

/* The link keeps the pieces through a cut, which lasts until the client has given up. The client is
 * at a follower, or at a node without a replica. Another one of that node may have an earlier
 * command open, and goes on waiting; or the cut comes with the last piece. */
START_TEST(it_does_not_run_after_a_later_write) {
    struct stage s = begin(4 * MB);
    const unsigned sender = sender_of(&s, 1 + (_i % 2));
    struct op *earlier = NULL;
    if (_i / 2 == 1) {
        cluster_lose_messages(s.cluster, s.a, sender, MESSAGE_RESULT);
        earlier = stage_send(&s, sender, "APPEND {k}y +");
    }
    struct op *huge = send_huge(&s, sender, 4 * MB);
    cluster_elapse_ms(s.cluster, _i / 2 == 2 ? 980 : 300);
    cluster_hold(s.cluster, sender, s.a);
    cluster_hold(s.cluster, s.a, sender);
    cluster_elapse_ms(s.cluster, 300);
    huge->is_abandoned = true;
    world_abandon(cluster_world(s.cluster), huge->node);
    stage_ask(&s, s.a, "SET {k}x paid", "OK");
    cluster_elapse_ms(s.cluster, 300);
    cluster_heal(s.cluster, s.a, sender);
    cluster_elapse_ms(s.cluster, 1500);
    (void)cluster_release(s.cluster);
    cluster_elapse_ms(s.cluster, 1500);
    stage_end(&s, earlier != NULL ? "paid 0+" : "paid 0", NULL);
}
END_TEST

/* Its client has waited through the cut. */
START_TEST(a_cut_costs_no_second_transfer) {
    struct stage s = begin(4 * MB);
    const uint64_t bytes = carried_bytes(&s);
    struct op *huge = send_huge(&s, s.d, 4 * MB);
    cluster_elapse_ms(s.cluster, 300);
    cluster_hold(s.cluster, s.d, s.a);
    cluster_elapse_ms(s.cluster, 400);
    cluster_heal(s.cluster, s.a, s.d);
    cluster_lose_messages(s.cluster, s.d, s.a, MESSAGE_AWAITED);
    cluster_await_message(s.cluster, s.d, MESSAGE_AWAITED);
    cluster_elapse_ms(s.cluster, 10);
    (void)cluster_release(s.cluster);
    cluster_expect_reply(s.cluster, huge, "OK 2");
    ck_assert_uint_eq((carried_bytes(&s) - bytes) / (4 * MB), 3);
    stage_end(&s, "0+ 0", NULL);
}
END_TEST

/* D reaches the owner only through B. Its client waits, or hangs up while B has the command. */
START_TEST(a_follower_relays_an_offer) {
    struct stage s = begin(8 * MB);
    cluster_cut(s.cluster, s.d, s.a);
    cluster_cut(s.cluster, s.d, s.c);
    cluster_elapse_ms(s.cluster, 500);
    stage_ask(&s, s.a, "SET {k}y 0", "OK"); /* B would replace an idle owner */
    struct op *huge = send_huge(&s, s.d, 3 * MB);
    cluster_await_message(s.cluster, s.b, MESSAGE_OFFER);
    if (_i == 1) {
        huge->is_abandoned = true;
        world_abandon(cluster_world(s.cluster), huge->node);
        cluster_elapse_ms(s.cluster, 1500);
    } else {
        cluster_expect_reply(s.cluster, huge, "OK 2");
    }
    stage_end(&s, _i == 1 ? "0 0" : "0+ 0", NULL);
}
END_TEST

/* ---- an extension ends with its cause ---- */

static void run_on_keys(struct stage *s, unsigned node, const char *name, unsigned count,
                        const char *value) {
    struct buf words = {0};
    for (unsigned i = 0; i < count; i++) {
        mem_printf(&words, " {k}%u%s", i, value);
    }
    cluster_expect_outcome(
        s->cluster, stage_send(s, node, "%s%.*s", name, (int)buf_len(&words), buf_data(&words)),
        RD_OK);
    buf_free(&words);
}

static void write_many_keys(struct stage *s) {
    run_on_keys(s, s->d, "MSET", HUGE_KEYS, " v");
}

static void read_many_keys(struct stage *s) {
    run_on_keys(s, s->a, "EXISTS", HUGE_KEYS, "");
}

static void write_large_value(struct stage *s) {
    cluster_expect_reply(s->cluster, send_huge(s, s->b, 8 * MB), "OK 2");
}

static void write_large_plain_value(struct stage *s) {
    char *value = mem_zero((8 * MB) + 1);
    memset(value, 'v', 8 * MB);
    cluster_expect_outcome(s->cluster, cluster_dynset(s->cluster, s->d, "{k}plain", value, NULL),
                           RD_OK);
    free(value);
}

static void take_huge_input(struct stage *s) {
    struct node *node = cluster_world(s->cluster)->machines[s->a - 1].node;
    node_expect_input(node, 200 * MB);
    cluster_elapse_ms(s->cluster, 500);
    node_expect_input(node, 0);
}

static void run_long_job(struct stage *s) {
    struct world *world = cluster_world(s->cluster);
    world->machines[s->a - 1].node->core.conf.long_work_nodes = 1;
    world_set_job_us(world, 3000000);
    run_on_keys(s, s->d, "MSET", 100, " v");
    ck_assert_uint_gt(world_job_runs(world, s->a - 1), 0);
}

static void commit_slowly(struct stage *s) {
    struct world *world = cluster_world(s->cluster);
    world_disk(world, s->a - 1)->busy_until_us[DISK_REST] = world_now_us(world) + 900000;
    struct op *slow = stage_send(s, s->a, "APPEND {k}x +");
    cluster_elapse_ms(s->cluster, 950);
    cluster_expect_reply(s->cluster, slow, "2");
    stage_ask(s, s->a, "APPEND {k}x +", "3");
}

static void (*const causes[])(struct stage *s) = {
    write_many_keys, read_many_keys, write_large_value, write_large_plain_value,
    take_huge_input, run_long_job,   commit_slowly};

START_TEST(a_failover_is_fast_again_when_the_cause_has_ended) {
    struct stage s = begin(400 * MB);
    causes[_i](&s);
    cluster_elapse_ms(s.cluster, 200);
    const struct core *core = &cluster_world(s.cluster)->machines[s.b - 1].node->core;
    ck_assert_uint_le(core->slow_disks.until_us, core->now.mono_us);
    ck_assert_uint_le(core_delay_us(core, core->now.mono_us), core_request_us(core));
    world_pause(cluster_world(s.cluster), s.a - 1);
    struct op *write = stage_send(&s, s.b, "APPEND {k}y +");
    cluster_expect_reply(s.cluster, write, "2");
    ck_assert_uint_lt(write->answered_us - write->asked_us, 300000); /* of simulated time */
    cluster_stop(&s.cluster);
}
END_TEST

/* This fails if the form of OWNERS gets a third field. */
START_TEST(no_ordinary_frame_is_bulk) {
    struct wire_msg msg;
    struct blob *frame = NULL;
    memset(&msg, 1, sizeof msg);
    msg.kind = WIRE_OWNERS;
    msg.owners.messages = resp_slice_text("messages");
    ck_assert_int_eq(wire_encode(&msg, &frame), RD_OK);
    ck_assert(!bulk_frame_is(frame));
    blob_unref(frame);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("huge commands");
    TCase *tcase = tcase_create("huge");
    tcase_set_timeout(tcase, 300);
    tcase_add_loop_test(tcase, slow_links_carry_it_once_and_other_databases_go_on, 0, 3);
    tcase_add_loop_test(tcase, a_long_step_is_no_failure, 0, 2);
    tcase_add_loop_test(tcase, silence_is_excused_for_the_announced_time, 0, 2);
    tcase_add_test(tcase, many_answered_polls_cause_one_repetition);
    tcase_add_test(tcase, only_what_the_owner_lacks_is_repeated);
    tcase_add_test(tcase, it_runs_once_if_the_owner_dies);
    tcase_add_test(tcase, it_does_not_run_if_its_client_has_hung_up);
    tcase_add_loop_test(tcase, it_does_not_run_after_a_later_write, 0, 5);
    tcase_add_loop_test(tcase, a_follower_relays_an_offer, 0, 2);
    tcase_add_test(tcase, a_cut_costs_no_second_transfer);
    tcase_add_loop_test(tcase, a_failover_is_fast_again_when_the_cause_has_ended, 0,
                        sizeof causes / sizeof *causes);
    tcase_add_test(tcase, no_ordinary_frame_is_bulk);
    tcase_add_test(tcase, a_takeover_carries_the_log_once);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
