/* Scenarios: what both sides of a partition have written is together something that no single write
 * could have made. */
#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "replication/replica/new_object.h"
#include "replication/values/hll.h"
#include "sim/mem.h"
#include "sim/scenario.h"
#include "sim/scenario_shown.h"

static struct cluster *begin(uint64_t max_object_bytes, char key[32]) {
    struct world_conf conf;
    cluster_conf(&conf, 5);
    conf.node.max_object_bytes = max_object_bytes;
    conf.node.inline_elements = COLLECTION_MOST;
    conf.node.trace = conf.node.anti_entropy = false;
    conf.check_every = 1024;
    struct cluster *c = cluster_make(&conf);
    cluster_form(c);
    shown_begin(c, key);
    return c;
}

static void heal(struct cluster *c) {
    cluster_heal_all(c);
    for (unsigned node = 1; node <= 3; node++)
        cluster_await_up(c, node);
    cluster_elapse_ms(c, 3000);
}

/* ---- limits ---------------------------------------------------------------------------------- */

/* Adds entries from `first` on until the stream is full. Returns the number that did not fit. */
static unsigned fill_stream(struct cluster *c, unsigned node, const char *key, unsigned first) {
    for (unsigned number = first;; number++) {
        struct op *op =
            cluster_await(c, shown_send(c, node, key, "XADD $k %u-1 job %u", number, number));
        if (op->err != RD_OK) {
            cluster_expect_outcome(c, op, RD_ETOOLARGE);
            return number;
        }
    }
}

static void expect_delivery(struct cluster *c, unsigned node, const char *key, const char *consumer,
                            const char *entries) {
    char reply[100];
    snprintf(reply, sizeof reply, "%s %s", key, entries);
    cluster_expect_reply(
        c, shown_send(c, node, key, "XREADGROUP GROUP g %s COUNT 3 STREAMS $k >", consumer), reply);
}

/* A delivery writes too. If that were refused, only dropping unread entries would make room. */
void scenario_merged_stream_is_worked_off(struct cluster *c) {
    char key[32];
    assert(c == NULL);
    c = begin(2000, key);
    shown_part(c);
    const unsigned next = fill_stream(c, 1, key, 1);
    cluster_expect_true(c, next > 6 && fill_stream(c, 2, key, next) > next, "both sides add some");
    heal(c);
    shown_run(c, 3, key, "XGROUP CREATE $k g 0");
    expect_delivery(c, 3, key, "7", "1-1 job 1 2-1 job 2 3-1 job 3");
    shown_ask(c, 1, key, "XACKDEL $k g IDS 1 1-1\nXPENDING $k g", "1 2 2-1 3-1 7 2");
    expect_delivery(c, 2, key, "8", "4-1 job 4 5-1 job 5 6-1 job 6");
    cluster_expect_outcome(c, shown_send(c, 2, key, "XADD $k * job 999"), RD_ETOOLARGE);
    cluster_stop(&c);
}

static void add_fields(struct cluster *c, unsigned node, const char *key, char letter) {
    struct buf fields = {0};
    for (unsigned i = 0; i <= COLLECTION_MOST / 2; i++)
        mem_printf(&fields, " %c%06u 1", letter, i);
    shown_run(c, node, key, "HSET $k%.*s", (int)buf_len(&fields), buf_data(&fields));
    buf_free(&fields);
}

/* Each side stays below the limit of one object, so neither begins pages. */
void scenario_merged_hash_takes_updates(struct cluster *c) {
    char key[32];
    assert(c == NULL);
    c = begin(64 << 20, key);
    shown_part(c);
    add_fields(c, 1, key, 'a');
    add_fields(c, 2, key, 'b');
    heal(c);
    shown_ask(c, 1, key, "HGET $k b000007\nHSET $k b000007 2", "1 0");
    shown_ask(c, 1, key, "HSET $k new 3", "1");
    shown_ask(c, 1, key, "HMGET $k b000007 new\nHSET $k b000007 4 new 5", "2 3 0");
    cluster_stop(&c);
}

/* ---- HyperLogLogs ---------------------------------------------------------------------------- */

/* A HyperLogLog with the registers whose bits are set. */
static struct blob *make_hll(unsigned registers) {
    struct hll hll = {.dense = false};
    struct blob *value = NULL;
    for (unsigned i = 0; i < 8; i++)
        hll.registers[i] = registers >> i & 1;
    const enum rd_err err = hll_encode(&hll, &value);
    assert(err == RD_OK);
    return value;
}

static void set_hll(struct cluster *c, unsigned node, const char *key, unsigned registers,
                    uint64_t expires_ms) {
    const struct op request = {.kind = CLIENT_WRITE,
                               .node = node - 1,
                               .key = mem_blob(key, strlen(key)),
                               .value = make_hll(registers),
                               .expires_ms = expires_ms};
    cluster_expect_outcome(c, cluster_ask(c, &request), RD_OK);
    blob_unref(request.key);
    blob_unref(request.value);
    cluster_elapse_ms(c, 100);
}

/* One side adds to it, and then the other makes the key persistent. Readers join the two values
 * only until the first has expired. */
void scenario_union_keeps_the_old_expiry(struct cluster *c) {
    char key[32];
    assert(c == NULL);
    c = begin(1 << 20, key);
    const uint64_t expires_ms = shown_wall_ms(c) + 20000;
    set_hll(c, 1, key, 1, expires_ms);
    shown_part(c);
    set_hll(c, 1, key, 1 | 2, expires_ms);
    set_hll(c, 2, key, 1 | 4, 0);
    heal(c);
    cluster_elapse_ms(c, 20000);
    const struct sibling *shown = object_winner(&cluster_get(c, 3, key)->object, shown_wall_ms(c));
    struct blob *all = make_hll(1 | 2 | 4);
    const bool has_all = shown != NULL && shown->value->len == all->len &&
                         memcmp(shown->value->bytes, all->bytes, all->len) == 0;
    cluster_expect_true(c, has_all && shown->expires_ms == 0, "the key has the union for ever");
    blob_unref(all);
    cluster_stop(&c);
}
