/* Scenarios: what a strict database has acknowledged outlasts a long time without a majority, and
 * a command that is cut short says so. The nodes are called as in stage.h. */
#include <string.h>

#include "sim/cluster_strict.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/stage.h"
#include "sim/store/store_mem.h"

enum { LIFE_MS = 5000, FREED_MS = 200000, JOBS = 12 };

static struct stage begin(struct cluster *model) {
    const struct world_conf conf = stage_conf_strict(model);
    return stage_begin(&conf);
}

/* C is down. A acknowledges `command`, and dies before B has heard that it is committed. So it is
 * only in B's log, until long after the old TTL has ended. */
static void renew_before_an_outage(struct cluster *model, const char *command) {
    struct stage s = begin(model);
    for (unsigned job = 0; job < JOBS; job++)
        (void)cluster_command(s.cluster, s.a, "RPUSH {k}jobs job%u", job);
    (void)cluster_command(s.cluster, s.a, "PEXPIRE {k}jobs %u", LIFE_MS);
    cluster_elapse_ms(s.cluster, 1000);
    cluster_crash(s.cluster, s.c);
    cluster_elapse_ms(s.cluster, 100);
    cluster_lose_messages(s.cluster, s.a, s.b, MESSAGE_POLL);
    cluster_lose(s.cluster, s.a, s.b, WIRE_WRITE, UINT32_MAX);
    stage_ask(&s, s.a, command, "1");
    cluster_crash_losing_unsynced(s.cluster, s.a);
    (void)cluster_release(s.cluster);
    cluster_elapse_ms(s.cluster, FREED_MS);
    stage_start_but(&s, s.a);
    stage_ask(&s, s.c, "LLEN {k}jobs\nLINDEX {k}jobs 3", "12 job3");
    stage_end(&s, "0 0", NULL);
}

static void tell_freed_behind_the_log(struct cluster *model) {
    renew_before_an_outage(model, "PERSIST {k}jobs");
    renew_before_an_outage(model, "PEXPIRE {k}jobs 9000000");
}

/* Nobody asks for the key. Its TTL ends while there is no majority. */
static void tell_expired_value_is_freed(struct cluster *model) {
    struct stage s = begin(model);
    (void)cluster_command(s.cluster, s.a, "SET {k}lock ann PX %u", LIFE_MS);
    cluster_elapse_ms(s.cluster, 1000);
    cluster_crash(s.cluster, s.a);
    cluster_crash(s.cluster, s.c);
    cluster_elapse_ms(s.cluster, FREED_MS);
    cluster_expect_stored(s.cluster, s.b, "{k}lock", "{ann}");
    stage_start_but(&s, s.a);
    cluster_elapse_ms(s.cluster, 20000);
    cluster_expect_stored(s.cluster, s.b, "{k}lock", "{}");
    stage_end(&s, "0 0", NULL);
}

/* E is restarted again and again, and each of its processes sends a command. */
static void send_from_many_processes(struct stage *s, unsigned count, unsigned pause_ms) {
    for (unsigned i = 0; i < count; i++) {
        stage_restart(s, s->e);
        cluster_await_up(s->cluster, s->e);
        (void)cluster_command(s->cluster, s->e, "INCR {k}others");
        cluster_elapse_ms(s->cluster, pause_ms);
    }
}

/* A log has more senders than it wants to keep, when its owner dies behind D's command. */
static void tell_sender_is_dropped(struct cluster *model) {
    for (int is_strict = 0; is_strict <= 1; is_strict++) {
        struct world_conf conf = is_strict ? stage_conf_strict(model) : stage_conf(model, true);
        conf.node.most_senders = 12;
        struct stage s = stage_begin(&conf);
        send_from_many_processes(&s, 2, 0);
        cluster_lose_messages(s.cluster, s.a, s.d, MESSAGE_RESULT);
        struct op *op = stage_send(&s, s.d, "INCR {k}id");
        cluster_await_message(s.cluster, s.a, MESSAGE_RESULT);
        cluster_crash(s.cluster, s.a);
        cluster_expect_reply(s.cluster, op, "1");
        stage_ask(&s, s.b, "INCR {k}id", "2");
        stage_end(&s, "0 0", NULL);
    }
}

static void add_vote_bytes(void *arg, enum store_space space, const struct store_row *row) {
    if (space == STORE_META && row->key_len > 5 && memcmp(row->key, "vote.", 5) == 0)
        *(size_t *)arg += row->value->len;
}

static size_t count_vote_bytes(struct stage *s) {
    size_t bytes = 0;
    store_mem_each(world_disk(cluster_world(s->cluster), s->b - 1)->store, add_vote_bytes, &bytes);
    return bytes;
}

/* Forty processes come and go, while D draws ids. None of its commands fails. */
static void tell_senders_are_forgotten(struct cluster *model) {
    struct stage s = begin(model);
    send_from_many_processes(&s, 10, 0);
    const size_t bytes = count_vote_bytes(&s);
    for (unsigned id = 0; id < 30 * 20;) {
        send_from_many_processes(&s, 1, 0);
        for (const unsigned end = id + 20; id < end; id++) {
            (void)cluster_command(s.cluster, s.d, "INCR {k}id");
            cluster_elapse_ms(s.cluster, 50);
        }
        cluster_expect_true(s.cluster, count_vote_bytes(&s) < 2 * bytes, "the vote does not grow");
    }
    stage_ask(&s, s.c, "GET {k}id\nGET {k}others", "600 40");
    stage_end(&s, "0 0", NULL);
}

static size_t count_keys(struct stage *s) {
    const struct op scan = {.kind = CLIENT_SCAN, .node = s->d - 1, .count = 100};
    const struct op *page = cluster_await(s->cluster, cluster_ask(s->cluster, &scan));
    struct resp_slice key;
    size_t count = 0;
    cluster_expect_true(s->cluster, page->err == RD_OK, "the keys can be listed");
    for (size_t at = 0; client_reply_next_key(&page->keys, &at, &key);)
        count++;
    return count;
}

/* C has missed a write, and A is gone. So the owner reads each key at the other replica before it
 * deletes it, and one of these reads fails. */
static void tell_flush_is_cut_short(struct cluster *model) {
    unsigned in_part = 0;
    for (uint64_t ms = 0; ms <= 12; ms++) {
        struct world_conf conf = stage_conf_strict(model);
        conf.memory = conf.resident = false;
        struct stage s = stage_begin(&conf);
        cluster_lose_writes(s.cluster, CLUSTER_ANY, s.c);
        stage_ask(&s, s.a, "MSET {k}1 v {k}2 v {k}3 v {k}4 v {k}5 v {k}6 v", "OK");
        cluster_elapse_ms(s.cluster, 1000);
        cluster_crash(s.cluster, s.a);
        (void)cluster_release(s.cluster);
        cluster_lose(s.cluster, CLUSTER_ANY, CLUSTER_ANY, WIRE_NODES, UINT32_MAX);
        stage_ask(&s, s.d, "EXISTS {k}0", "0");
        const struct op request = {.kind = CLIENT_FLUSH, .node = s.b - 1, .count = 3};
        struct op *flush = cluster_ask(s.cluster, &request);
        cluster_elapse_ms(s.cluster, ms);
        struct store *store = world_disk(cluster_world(s.cluster), s.c - 1)->store;
        store_mem_fail(store, STORE_MEM_GET, RD_EIO, 1);
        const enum rd_err err = cluster_await(s.cluster, flush)->err;
        store_mem_fail(store, STORE_MEM_GET, RD_EIO, 0);
        (void)cluster_release(s.cluster);
        cluster_elapse_ms(s.cluster, 1000);
        const bool has_deleted = count_keys(&s) < 8;
        cluster_expect_true(s.cluster, err != RD_ENOQUORUM || !has_deleted,
                            "after NOQUORUM all keys are there");
        in_part += err != RD_OK && has_deleted;
        cluster_stop(&s.cluster);
    }
    struct stage s = begin(model);
    cluster_expect_true(s.cluster, in_part > 0, "some flush has failed behind a deletion");
    cluster_stop(&s.cluster);
}

static const struct scenario scenarios[] = {
    {"freed_behind_the_log", "no replica frees a value whose TTL a log has taken away", 0,
     tell_freed_behind_the_log},
    {"expired_value_is_freed", "the owner removes what has expired, once there is a majority", 0,
     tell_expired_value_is_freed},
    {"sender_is_dropped", "a command runs once across a takeover, however many have sent others", 0,
     tell_sender_is_dropped},
    {"senders_are_forgotten", "a log forgets the processes that have gone, and fails no command", 0,
     tell_senders_are_forgotten},
    {"flush_is_cut_short", "a flush that has deleted a key does not say that it has not", 0,
     tell_flush_is_cut_short},
};

const struct scenario *scenario_list_strict_outages(size_t *count) {
    *count = sizeof scenarios / sizeof *scenarios;
    return scenarios;
}
