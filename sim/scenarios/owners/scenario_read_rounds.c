/* Scenarios: reads without a lease (replication/owner/leases/read_round.h). A frame takes 1 ms. */
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/stage.h"

#define X "{k}x"
#define KEY "{k}c"
#define TRIP_US UINT64_C(2000)

static struct stage begin(struct cluster *model, uint32_t n) {
    struct world_conf conf = stage_conf(model, true);
    conf.node.anti_entropy = conf.node.read_repair = false;
    conf.node.n = n;
    conf.node.r = conf.node.w = n / 2 + 1;
    struct stage s = stage_begin(&conf);
    stage_ask(&s, s.a, "GET " X "\n", "0"); /* A compares its rows */
    cluster_elapse_ms(s.cluster, 20);
    return s;
}

/* Reads as a server does. */
static struct op *send_read(struct stage *s, unsigned node, const char *key) {
    struct op *op = stage_send(s, node, "GET %s", key);
    op->shuns_replicas = true;
    return op;
}

static uint64_t took_us(const struct op *op) {
    return op->answered_us - op->asked_us;
}

/* Reads until a round has covered a read, which rule 5 may put off. */
static void expect_rounds(struct stage *s, unsigned node, const char *value) {
    const uint64_t before = stage_stats(s, node).reads_in_rounds;
    for (unsigned i = 0; i < 40 && stage_stats(s, node).reads_in_rounds == before; i++) {
        cluster_expect_reply(s->cluster, send_read(s, node, X), value);
    }
    cluster_expect_true(s->cluster, stage_stats(s, node).reads_in_rounds > before,
                        "a round covers a read");
}

static uint64_t count_frames(const struct stage *s) {
    struct network_stats stats;
    network_stats(world_network(cluster_world(s->cluster)), &stats);
    return stats.frames;
}

static void expect_one_round(struct stage *s, unsigned node, uint64_t most_frames) {
    enum { READS = 20 };
    struct op *reads[READS];
    expect_rounds(s, node, "0");
    cluster_elapse_ms(s->cluster, 2);
    const uint64_t before = stage_stats(s, node).reads_in_rounds;
    const uint64_t frames = count_frames(s);
    for (unsigned i = 0; i < READS; i++) {
        reads[i] = send_read(s, node, X);
    }
    for (unsigned i = 0; i < READS; i++) {
        cluster_expect_reply(s->cluster, reads[i], "0");
        cluster_expect_true(s->cluster, took_us(reads[i]) / TRIP_US == 1, "one round trip");
    }
    cluster_expect_true(s->cluster, stage_stats(s, node).reads_in_rounds == before + READS,
                        "the round covers all");
    cluster_expect_true(s->cluster, count_frames(s) - frames <= most_frames, "they share frames");
}

static void tell_shared_round(struct cluster *model) {
    for (uint32_t n = 3; n <= 5; n += 2) {
        struct stage s = begin(model, n);
        expect_one_round(&s, s.a, n == 3 ? 2 : 8);
        if (n == 3) {
            expect_one_round(&s, s.c, 2);
        }
        stage_end(&s, "0 0", NULL);
    }
}

/* The answer to C's round is on its way when a write is answered, and a second read comes. */
static void tell_late_read(struct cluster *model) {
    struct stage s = begin(model, 3);
    expect_rounds(&s, s.c, "0");
    cluster_keep_messages(s.cluster, s.a, s.c, MESSAGE_CONFIRMED);
    cluster_lose_messages(s.cluster, s.a, s.c, MESSAGE_ENTRY);
    struct op *first = send_read(&s, s.c, X);
    cluster_elapse_ms(s.cluster, 2);
    stage_ask(&s, s.a, "APPEND " X " a", "2");
    struct op *second = send_read(&s, s.c, X);
    world_elapse(cluster_world(s.cluster), TRIP_US / 4);
    cluster_release(s.cluster);
    cluster_expect_reply(s.cluster, first, "0");
    cluster_expect_reply(s.cluster, second, "0a");
    stage_end(&s, "0a 0", NULL);
}

/* A stands still with both its clocks, just after a round. */
static void tell_replaced_owner(struct cluster *model) {
    struct stage s = begin(model, 3);
    expect_rounds(&s, s.a, "0");
    stage_freeze(&s);
    stage_ask(&s, s.b, "APPEND " X " a", "2");
    stage_thaw(&s);
    struct op *read = send_read(&s, s.a, X);
    cluster_elapse_ms(s.cluster, 50);
    cluster_expect_true(s.cluster, !read->answered, "it does not answer alone");
    cluster_heal_all(s.cluster);
    cluster_expect_reply(s.cluster, read, "0a");
    stage_end(&s, "0a 0", NULL);
}

static void tell_silent_follower(struct cluster *model) {
    for (unsigned is_b = 0; is_b <= 1; is_b++) {
        struct stage s = begin(model, 3);
        unsigned slow_count = 0;
        expect_rounds(&s, s.a, "0");
        const uint64_t before = stage_stats(&s, s.a).reads_in_rounds;
        stage_silence(&s, is_b ? s.b : s.c);
        for (unsigned i = 0; i < 50; i++) {
            struct op *read = send_read(&s, s.a, X);
            cluster_expect_reply(s.cluster, read, "0");
            cluster_expect_true(s.cluster, took_us(read) < 4 * TRIP_US, "the other one is asked");
            slow_count += took_us(read) >= 2 * TRIP_US;
        }
        cluster_expect_true(s.cluster, slow_count <= 1, "only one read waits for that");
        cluster_expect_true(s.cluster, stage_stats(&s, s.a).reads_in_rounds == before + 50,
                            "rounds cover all");
        stage_end(&s, "0 0", NULL);
    }
}

static void tell_lost_answer(struct cluster *model) {
    struct stage s = begin(model, 3);
    cluster_lose_messages(s.cluster, s.a, s.c, MESSAGE_CONFIRMED);
    struct op *first = send_read(&s, s.c, X);
    cluster_expect_reply(s.cluster, first, "0");
    cluster_expect_true(s.cluster, took_us(first) < 20 * TRIP_US, "it is sent as a command");
    struct op *second = send_read(&s, s.c, X);
    cluster_expect_reply(s.cluster, second, "0");
    cluster_expect_true(s.cluster, took_us(second) < 2 * TRIP_US, "the next one at once");
    cluster_release(s.cluster);
    expect_rounds(&s, s.c, "0");
    stage_end(&s, "0 0", NULL);
}

static void tell_stale_row(struct cluster *model) {
    struct stage s = begin(model, 3);
    cluster_lose_messages(s.cluster, s.a, s.c, MESSAGE_ENTRY);
    stage_ask(&s, s.a, "APPEND " X " a", "2");
    cluster_expect_reply(s.cluster, send_read(&s, s.c, X), "0a");
    cluster_release(s.cluster);
    stage_end(&s, "0a 0", NULL);
}

static void tell_altered_row(struct cluster *model) {
    struct stage s = begin(model, 3);
    const struct op *seen = cluster_get(s.cluster, s.a, X);
    cluster_lose(s.cluster, CLUSTER_ANY, s.c, WIRE_WRITE, 1000);
    (void)cluster_dynset(s.cluster, s.a, X, "1", seen);
    for (unsigned i = 0; i < 20; i++) {
        cluster_expect_reply(s.cluster, send_read(&s, s.c, X), "1");
    }
    cluster_release(s.cluster);
    cluster_elapse_ms(s.cluster, 3000);
    (void)cluster_repair(s.cluster);
    expect_rounds(&s, s.c, "1");
    stage_end(&s, "1 0", NULL);
}

/* The write has not left C's log, since B lacks it. */
static void tell_answered_write(struct cluster *model) {
    struct stage s = begin(model, 3);
    cluster_lose_messages(s.cluster, s.a, s.b, MESSAGE_ENTRY);
    stage_ask(&s, s.c, "APPEND " X " a", "2");
    const uint64_t before = stage_stats(&s, s.c).reads_in_rounds;
    cluster_expect_reply(s.cluster, send_read(&s, s.c, X), "0a");
    cluster_expect_true(s.cluster, stage_stats(&s, s.c).reads_in_rounds == before + 1,
                        "C reads its own row");
    cluster_release(s.cluster);
    stage_end(&s, "0a 0", NULL);
}

/* The key expires in C's row, and in A's, while the PERSIST is open. */
static void tell_open_persist(struct cluster *model) {
    struct stage s = begin(model, 3);
    stage_ask(&s, s.a, "SET " KEY " a PX 30", "OK");
    cluster_elapse_ms(s.cluster, 5);
    cluster_keep_messages(s.cluster, s.a, CLUSTER_ANY, MESSAGE_ENTRY);
    struct op *persist = stage_send(&s, s.a, "PERSIST " KEY);
    cluster_elapse_ms(s.cluster, 35);
    struct op *read = send_read(&s, s.c, KEY);
    cluster_elapse_ms(s.cluster, 5);
    cluster_release(s.cluster);
    cluster_expect_reply(s.cluster, persist, "1");
    cluster_expect_reply(s.cluster, read, "a");
    stage_end(&s, "0 0", NULL);
}

/* A BLMOVE that a push has woken is such a write: the pusher's next read must not overtake it. */
static void tell_sent_write(struct cluster *model) {
    struct stage s = begin(model, 3);
    cluster_keep_messages(s.cluster, s.b, s.a, MESSAGE_COMMANDS);
    struct op *append = stage_send(&s, s.b, "APPEND " X " a");
    cluster_elapse_ms(s.cluster, 1);
    struct op *read = send_read(&s, s.b, X);
    cluster_elapse_ms(s.cluster, 4);
    cluster_release(s.cluster);
    cluster_expect_reply(s.cluster, append, "2");
    cluster_expect_reply(s.cluster, read, "0a");
    stage_end(&s, "0a 0", NULL);
}

static void tell_owners_time(struct cluster *model) {
    struct stage s = begin(model, 3);
    stage_ask(&s, s.a, "SET " KEY " a PX 100", "OK");
    cluster_elapse_ms(s.cluster, 5);
    cluster_skew_ms(s.cluster, s.c, 200);
    cluster_expect_reply(s.cluster, send_read(&s, s.c, KEY), "a");
    stage_end(&s, "0 0", NULL);
}

static const struct scenario scenarios[] = {
    {"reads_share_a_round", "one round trip confirms all that have arrived", 0, tell_shared_round},
    {"round_begins_after_its_reads", "an answer confirms no read that came after the question", 0,
     tell_late_read},
    {"round_at_a_replaced_owner", "stopped clocks revive no round", 0, tell_replaced_owner},
    {"round_beside_a_silent_follower", "the owner turns to the other one", 0, tell_silent_follower},
    {"round_gets_no_answer", "its reads go to the owner, and so do the next", 0, tell_lost_answer},
    {"follower_has_a_stale_row", "the read goes to the owner", 0, tell_stale_row},
    {"round_beside_an_altered_row", "the owner confirms none until the rows are equal", 0,
     tell_altered_row},
    {"round_after_an_answered_write", "a follower may show it before all have it", 0,
     tell_answered_write},
    {"follower_reads_beside_persist", "a key that has just expired is left to the owner", 0,
     tell_open_persist},
    {"follower_reads_behind_a_write", "no read overtakes a write that its node has sent", 0,
     tell_sent_write},
    {"follower_reads_by_owners_clock", "its own clock does not end a key early", 0,
     tell_owners_time},
};

const struct scenario *scenario_list_read_rounds(size_t *count) {
    *count = sizeof scenarios / sizeof *scenarios;
    return scenarios;
}
