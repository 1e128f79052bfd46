/* Rounds and pages. See recall.h.
 *
 * A page is a run of buckets of the member's table. The table only doubles, which moves no record
 * to a lower bucket, so a walk misses none. */
#include "replication/eviction/recall.h"

#include "base/bounds.h"
#include "replication/eviction/reports.h"
#include "replication/version/bytes.h"

#define PAGE_BUCKETS 4096
#define PAGE_BYTES 65536
#define USE_BYTES 9 /* behind each key: when it was last used, and its frequency */
#define AGAIN_US 1000000
#define BETWEEN_ROUNDS_US 1000000
#define WATCH_US 30000000

/* Fewer of the keys than that are not worth a round: repair brings some all the time. */
#define LEAST_ARRIVED_SHARE 1024

void recall_after_start(struct recall *recall) {
    recall->watch_until_us = recall->co->core->now.mono_us + WATCH_US;
}

void recall_reset(struct recall *recall) {
    *recall = (struct recall){.co = recall->co};
}

static bool is_due(const struct recall *recall) {
    const struct key_usage *usage = &recall->co->core->limit.usage;
    return recall->is_wanted || usage->arrived_count > usage->table.count / LEAST_ARRIVED_SHARE;
}

static bool is_watching(const struct recall *recall) {
    return recall->co->core->now.mono_us < recall->watch_until_us;
}

bool recall_is_learning(const struct recall *recall) {
    return recall->member != MEMBER_SELF || is_due(recall) || is_watching(recall);
}

/* ---- asking ---------------------------------------------------------------------------------- */

/* Asks for the page, or for the first one of the next member in reach. */
static void ask(struct recall *recall) {
    const struct coordinator *co = recall->co;
    while (recall->member < co->peers->peer_count && !peers_reachable(co->peers, recall->member)) {
        recall->member++;
        recall->page = 1;
    }
    if (recall->member >= co->peers->peer_count) {
        recall->member = MEMBER_SELF;
        recall->next_round_us = co->core->now.mono_us + BETWEEN_ROUNDS_US;
        return;
    }
    const struct wire_msg msg = {.kind = WIRE_USAGE, .usage.asks = recall->page};
    recall->again_us = co->core->now.mono_us + AGAIN_US;
    reports_say(co->peers, recall->member, msg);
}

void recall_run(struct recall *recall) {
    struct core *core = recall->co->core;
    if (recall->member != MEMBER_SELF) {
        if (recall->again_us <= core->now.mono_us) {
            ask(recall);
        }
        return;
    }
    if (is_due(recall) && recall->next_round_us <= core->now.mono_us) {
        recall->is_wanted = false;
        core->limit.usage.arrived_count = 0;
        recall->member = MEMBER_SELF + 1;
        recall->page = 1;
        if (core->limit.usage.table.count == 0 || core->conf.n == 1) {
            recall->member = MEMBER_SELF; /* it shares no key */
        } else {
            ask(recall);
        }
    }
}

static enum rd_err apply_uses(struct core *core, const struct buf *uses) {
    for (size_t at = 0; at < buf_len(uses);) {
        struct resp_slice key;
        struct resp_slice use;
        if (client_reply_take_key(uses, &at, &key) != RD_OK ||
            client_reply_take_key(uses, &at, &use) != RD_OK || use.len != USE_BYTES) {
            return RD_EPROTO;
        }
        struct key_record *record = key_usage_find(&core->limit.usage, key);
        if (record != NULL) {
            key_record_merge_use(record, least(bytes_get_u64(use.data), core->now.wall_us / 1000),
                                 use.data[USE_BYTES - 1]);
        }
    }
    return RD_OK;
}

static enum rd_err take_page(struct recall *recall, const struct wire_msg *msg) {
    struct buf uses = {0};
    if (msg->usage.next != 0 && msg->usage.next <= msg->usage.answers) {
        return RD_EPROTO;
    }
    if (buf_append(&uses, msg->usage.uses.data, msg->usage.uses.len) != RD_OK) {
        return RD_OK; /* it is asked for again */
    }
    const enum rd_err err = apply_uses(recall->co->core, &uses);
    buf_free(&uses);
    if (err != RD_OK) {
        return err;
    }
    recall->page = msg->usage.next != 0 ? msg->usage.next : 1;
    if (msg->usage.next == 0) {
        recall->member++;
        recall->watch_until_us = msg->usage.knows != 0 ? 0 : recall->watch_until_us;
    }
    ask(recall);
    return RD_OK;
}

/* ---- answering ------------------------------------------------------------------------------- */

static bool is_news_to(const struct coordinator *co, uint16_t member,
                       const struct key_record *record) {
    uint16_t homes[PREFLIST_MAX_N];
    if (record->used_ms <= record->row.written_ms &&
        record->frequency <= KEY_USAGE_FIRST_FREQUENCY) {
        return false;
    }
    const uint16_t partition = node_conf_partition(&co->core->conf, key_record_name(record));
    return preflist_contains(homes, placement_homes(co->placement, partition, homes), member);
}

static enum rd_err add_bucket(const struct coordinator *co, uint16_t member,
                              const struct hash_node *node, struct buf *uses) {
    enum rd_err err = RD_OK;
    for (; node != NULL && err == RD_OK; node = node->next) {
        const struct key_record *record = (const struct key_record *)node;
        uint8_t use[USE_BYTES];
        if (is_news_to(co, member, record)) {
            bytes_put_u64(use, record->used_ms);
            use[USE_BYTES - 1] = record->frequency;
            err = client_reply_add_key(uses, key_record_name(record));
            err = err != RD_OK ? err
                               : client_reply_add_key(uses, (struct resp_slice){use, sizeof use});
        }
    }
    return err;
}

/* Without memory there is no answer, and the member asks again. */
static void answer(const struct recall *recall, uint16_t member, uint64_t page, bool has_census) {
    const struct coordinator *co = recall->co;
    const struct key_usage *usage = &co->core->limit.usage;
    struct buf uses = {0};
    enum rd_err err = RD_OK;
    uint64_t bucket = page - 1;
    while (err == RD_OK && bucket < usage->table.bucket_count &&
           bucket - (page - 1) < PAGE_BUCKETS && buf_len(&uses) < PAGE_BYTES) {
        err = add_bucket(co, member, usage->table.buckets[bucket++], &uses);
    }
    const struct wire_msg msg = {
        .kind = WIRE_USAGE,
        .usage = {.answers = page,
                  .next = bucket < usage->table.bucket_count ? bucket + 1 : 0,
                  .knows = has_census && !is_watching(recall),
                  .uses = resp_slice_of(&uses)}};
    if (err == RD_OK) {
        reports_say(co->peers, member, msg);
    }
    buf_free(&uses);
}

enum rd_err recall_take(struct recall *recall, uint16_t member, const struct wire_msg *msg,
                        bool has_census) {
    if (msg->usage.asks != 0) {
        answer(recall, member, msg->usage.asks, has_census);
    }
    const bool is_awaited =
        msg->usage.answers != 0 && recall->member == member && msg->usage.answers == recall->page;
    return is_awaited ? take_page(recall, msg) : RD_OK;
}
