/* Scenarios: clients that cache keys, the setting of keyspace events, and counts of subscribers,
 * while nodes are cut off and crash (replication/cluster/broadcast/notices.h, subscribers.h). */
#include <stdio.h>
#include <string.h>

#include "base/prng.h"
#include "replication/cluster/broadcast/subscriber_counts.h"
#include "sim/scenarios/scenario.h"
#include "sim/world/parts/mem.h"

#define NODES 5

static const unsigned n123[] = {1, 2, 3};

static void give(struct cluster *c, unsigned node, enum notice_kind kind, uint64_t classes) {
    const struct notice notice = {.kind = kind, .classes = classes};
    world_give(cluster_world(c), node - 1, &(struct event){.kind = EV_NOTICE, .notice = &notice});
    cluster_elapse_ms(c, 10);
}

static struct world_notices told(struct cluster *c, unsigned node) {
    return world_notices(cluster_world(c), node - 1);
}

/* What a client of `node` keeps of the one key that is written, until it is told anything. */
struct cache {
    unsigned node;
    uint64_t told;
    struct op *read;
};

static uint64_t invalidations(struct cluster *c, unsigned node) {
    return told(c, node).changed + told(c, node).all_changed;
}

static void fill(struct cluster *c, struct cache *cache, const char *key) {
    cache->told = invalidations(c, cache->node);
    cache->read = cluster_await(c, cluster_get_r_later(c, cache->node, key, 1));
}

/* n5 is no replica of the key. n3 misses a write, which reaches it by repair. */
void scenario_caches_hear_of_repair(struct cluster *c) {
    char key[32];
    cluster_key_at(c, n123, 3, key);
    cluster_set(c, 1, key, "old");
    give(c, 5, NOTICE_TRACK, 0);
    struct world_notices before = told(c, 5);
    cluster_set(c, 4, key, "new");
    cluster_elapse_ms(c, 100);
    cluster_expect_true(c, told(c, 5).changed == before.changed + 3, "each replica reports it");
    cluster_expect_true(c, told(c, 4).changed == 0, "only to nodes that track");
    cluster_erase(c, 3, key);
    before = told(c, 5);
    cluster_expect_true(c, cluster_repair(c) == 1, "the copy is repaired");
    cluster_expect_true(c, told(c, 5).changed > before.changed, "repair is reported");
    cluster_expect_true(c, told(c, 5).all_changed == before.all_changed, "no cache was emptied");
}

/* Once all is healed, a cache that was told nothing has what any read gives. */
void scenario_no_cache_stays_stale(struct cluster *c) {
    struct cache cache = {.node = 5};
    struct prng prng;
    char key[32], value[16];
    unsigned kept = 0;
    prng_seed(&prng, 31);
    cluster_key_at(c, n123, 3, key);
    cluster_set(c, 1, key, "first");
    give(c, cache.node, NOTICE_TRACK, 0);
    for (unsigned round = 0; round < 40; round++) {
        const unsigned victim = 1 + (unsigned)prng_below(&prng, NODES - 1);
        const uint64_t fault = prng_below(&prng, 4);
        if (fault == 0) {
            cluster_isolate(c, cache.node);
        } else if (fault == 1) {
            cluster_isolate(c, victim);
        } else if (fault == 2) {
            cluster_crash(c, victim);
            cluster_restart(c, victim);
        }
        cluster_elapse_ms(c, prng_below(&prng, 300));
        fill(c, &cache, key);
        snprintf(value, sizeof value, "v%u", round);
        if (round % 4 != 0) {
            cluster_await(c, cluster_set_later(c, 1 + round % (NODES - 1), key, value));
        }
        cluster_heal_all(c);
        cluster_form(c);
        cluster_elapse_ms(c, 3000);
        if (cache.read->err == RD_OK && cache.told == invalidations(c, cache.node)) {
            const struct op *now = cluster_await(c, cluster_get_r_later(c, 1, key, 3));
            cluster_expect_true(c,
                                object_digest(&now->object) == object_digest(&cache.read->object),
                                "what is still cached is the value");
            kept++;
        }
    }
    cluster_expect_true(c, kept > 0, "a key that nobody writes may stay cached");
}

/* n1 and n2 are given different values while they cannot hear of each other; n3 is down. */
void scenario_event_classes_converge(struct cluster *c) {
    cluster_set(c, 1, "k", "v");
    cluster_crash(c, 3);
    cluster_isolate(c, 1);
    give(c, 2, NOTICE_CLASSES, 7);
    give(c, 1, NOTICE_CLASSES, 5);
    cluster_expect_true(c, told(c, 4).classes == 7, "each side has its own");
    cluster_heal_all(c);
    cluster_form(c);
    cluster_elapse_ms(c, 1000);
    for (unsigned node = 2; node <= NODES; node++) {
        cluster_expect_true(c, told(c, node).classes == 5, "the others are told the later value");
    }
    cluster_expect_true(c, told(c, 1).classes == 0, "n1 is not told the earlier one");
}

static uint64_t all_expired(struct cluster *c) {
    uint64_t count = 0;
    for (unsigned node = 1; node <= NODES; node++) {
        count += told(c, node).expired;
    }
    return count;
}

/* The second time the first home replica is down. */
void scenario_expiry_is_announced_once(struct cluster *c) {
    char key[32];
    cluster_key_at(c, n123, 3, key);
    cluster_set(c, 1, key, "v");
    give(c, 4, NOTICE_CLASSES, 1);
    world_give(cluster_world(c), 4, &(struct event){.kind = EV_LISTEN, .listens = true});
    for (unsigned home = 1; home <= 2; home++) {
        struct op set = {.kind = CLIENT_WRITE, .node = 3, .key = mem_blob(key, strlen(key))};
        set.value = set.key;
        set.expires_ms = world_instant(cluster_world(c), 3).wall_us / 1000 + 2000;
        cluster_expect_outcome(c, cluster_ask(c, &set), RD_OK);
        blob_unref(set.key);
        cluster_elapse_ms(c, 1000);
        cluster_expect_true(c, all_expired(c) == home - 1, "not before its time");
        cluster_elapse_ms(c, 2000);
        cluster_expect_true(c, told(c, home).expired == 1 && all_expired(c) == home,
                            "the first healthy home replica announces it, and no other");
        if (home == 1) {
            cluster_crash(c, 1);
        }
    }
}

/* The row is due when its older sibling expires, and has to be read again for the newer one. */
void scenario_expiry_of_a_row_on_disk(struct cluster *c) {
    struct world_conf conf;
    char key[32];
    cluster_conf(&conf, NODES);
    conf.memory = false;
    c = cluster_make(&conf);
    cluster_form(c);
    cluster_key_at(c, n123, 3, key);
    cluster_set(c, 1, "other", "v");
    give(c, 4, NOTICE_CLASSES, 1);
    world_give(cluster_world(c), 4, &(struct event){.kind = EV_LISTEN, .listens = true});
    for (uint64_t seconds = 1; seconds <= 2; seconds++) {
        struct op set = {
            .kind = CLIENT_WRITE, .with_context = true, .key = mem_blob(key, strlen(key))};
        set.value = set.key;
        set.expires_ms = world_instant(cluster_world(c), 0).wall_us / 1000 + seconds * 1000;
        cluster_expect_outcome(c, cluster_ask(c, &set), RD_OK);
        blob_unref(set.key);
    }
    cluster_elapse_ms(c, 1500);
    cluster_expect_true(c, all_expired(c) == 0, "not while the newer sibling lives");
    cluster_elapse_ms(c, 1500);
    cluster_expect_true(c, all_expired(c) == 1, "it is announced");
    cluster_stop(&c);
}

#define MISSED_KEYS 60

/* Gives each of the keys of one slot a TTL: the first `ttl_ms`, and each further one 50 ms more. */
static void set_with_ttls(struct cluster *c, const char *tag, unsigned ttl_ms) {
    for (unsigned i = 0; i < MISSED_KEYS; i++) {
        cluster_command(c, 2, "SET {%s}%u v PX %u", tag, i, ttl_ms + 50 * i);
    }
}

/* n1 misses renewals and deletions, first while it is down and then while it is cut off. Its old
 * copies expire before, while and after it comes back. Every fourth key really expires. */
void scenario_old_copies_announce_no_expiry(struct cluster *c) {
    char tag[32];
    cluster_key_at(c, n123, 3, tag);
    cluster_set(c, 1, tag, "v");
    give(c, 4, NOTICE_CLASSES, 1);
    world_give(cluster_world(c), 4, &(struct event){.kind = EV_LISTEN, .listens = true});
    for (unsigned round = 0; round < 2; round++) {
        const uint64_t before = all_expired(c);
        set_with_ttls(c, tag, 6000);
        cluster_elapse_ms(c, 100);
        if (round == 0) {
            cluster_crash(c, 1);
        } else {
            cluster_isolate(c, 1);
        }
        cluster_elapse_ms(c, 3000);
        for (unsigned i = 0; i < MISSED_KEYS; i += 4) {
            cluster_command(c, 2, "DEL {%s}%u", tag, i);
            cluster_command(c, 2, "PERSIST {%s}%u", tag, i + 1);
            cluster_command(c, 2, "SET {%s}%u v PX 900000", tag, i + 2);
            cluster_command(c, 2, "PEXPIRE {%s}%u 20000", tag, i + 3);
        }
        cluster_elapse_ms(c, 3000);
        if (round == 0) {
            cluster_restart(c, 1);
        }
        cluster_heal_all(c);
        cluster_elapse_ms(c, 10000);
        cluster_expect_true(c, all_expired(c) == before, "no key has expired");
        cluster_elapse_ms(c, 10000);
        cluster_expect_true(c, all_expired(c) == before + MISSED_KEYS / 4,
                            "those that expire are announced once");
    }
}

static void set_subscribers(struct cluster *c, unsigned node, uint64_t subscribers,
                            uint64_t change) {
    const struct subscriber_count count = {CHANNEL_PLAIN, resp_slice_text("news"), subscribers};
    const struct notice notice = {.kind = NOTICE_SUBSCRIBERS, .count = &count, .change = change};
    world_give(cluster_world(c), node - 1, &(struct event){.kind = EV_NOTICE, .notice = &notice});
}

static bool all_count(struct cluster *c, const uint64_t subscribers[NODES]) {
    uint64_t sum = 0;
    bool right = true;
    for (unsigned i = 0; i < NODES; i++) {
        sum += subscribers[i];
    }
    for (unsigned i = 0; i < NODES; i++) {
        const struct node *node = world_node(cluster_world(c), i);
        right &= subscriber_counts_get(node_live(node)->subscribers, CHANNEL_PLAIN,
                                       resp_slice_text("news")) == sum - subscribers[i];
    }
    return right;
}

/* Subscribers come and go while a node is cut off, and a node that crashes loses its own. */
void scenario_subscribers_are_counted_everywhere(struct cluster *c) {
    uint64_t subscribers[NODES] = {0}, change = 0;
    struct prng prng;
    prng_seed(&prng, 15);
    cluster_set(c, 1, "k", "v");
    for (unsigned round = 0; round < 15; round++) {
        const unsigned victim = 1 + (unsigned)prng_below(&prng, NODES);
        if (round % 3 == 0) {
            cluster_isolate(c, victim);
        }
        for (unsigned node = 1; node <= NODES; node++) {
            subscribers[node - 1] = prng_below(&prng, 3);
            set_subscribers(c, node, subscribers[node - 1], ++change);
            cluster_elapse_ms(c, prng_below(&prng, 1500));
        }
        if (round % 3 == 1) {
            cluster_crash(c, victim);
            cluster_restart(c, victim);
            subscribers[victim - 1] = 0;
        }
        cluster_heal_all(c);
        cluster_form(c);
        cluster_elapse_ms(c, 3000);
        cluster_expect_true(c, all_count(c, subscribers), "each node has the others' counts");
    }
}

/* ---- reports (replication/cluster/broadcast/member_reports.h) -------------------------------- */

static void send_report(struct cluster *c, unsigned node, struct notice notice, const char *text) {
    notice.kind = NOTICE_REPORT;
    cluster_expect_true(c, buf_printf(&notice.keys, "%s", text) == RD_OK, "there is memory");
    world_give(cluster_world(c), node - 1, &(struct event){.kind = EV_NOTICE, .notice = &notice});
    buf_free(&notice.keys);
    cluster_elapse_ms(c, 100);
}

static void ask_all(struct cluster *c, uint64_t number) {
    for (uint16_t member = 1; member < NODES; member++) {
        send_report(c, 1, (struct notice){.member = member, .change = number}, "");
    }
}

/* As its driver does, to the last request. */
static void answer(struct cluster *c, unsigned node, const char *text) {
    const struct world_notices seen = told(c, node);
    send_report(c, node,
                (struct notice){.member = seen.report.member, .change = seen.report.number}, text);
}

/* A request that came late would make a node that is cut off look well. */
void scenario_members_report_to_each_other(struct cluster *c) {
    static const char text[] = "hints_pending:0";
    uint64_t members = 0;
    cluster_set(c, 1, "k", "v");
    ask_all(c, 7);
    for (unsigned node = 2; node <= NODES; node++) {
        cluster_expect_true(c, told(c, node).report.count == 1, "each member is asked once");
        cluster_expect_true(c, told(c, node).report.text_bytes == 0, "a request has no text");
        answer(c, node, text);
        const struct world_notices got = told(c, 1);
        cluster_expect_true(c, got.report.number == 7 && got.report.text_bytes == strlen(text),
                            "the answer has the request's number, and its text");
        members |= UINT64_C(1) << got.report.member;
    }
    cluster_expect_true(c, members == (1U << NODES) - 2, "each answer names another member");

    cluster_isolate(c, 2);
    cluster_crash(c, 3);
    cluster_elapse_ms(c, 30000);
    ask_all(c, 8);
    answer(c, 2, text);
    cluster_heal_all(c);
    cluster_restart(c, 3);
    cluster_form(c);
    cluster_elapse_ms(c, 3000);
    cluster_expect_true(c, told(c, 4).report.number == 8, "members that are up are asked");
    cluster_expect_true(c, told(c, 2).report.count == 1 && told(c, 3).report.count == 1,
                        "no request is kept for the others");
    cluster_expect_true(c, told(c, 1).report.count == NODES - 1, "nor an answer of theirs");
    ask_all(c, 9);
    answer(c, 3, text);
    cluster_expect_true(c, told(c, 1).report.number == 9, "a restarted member answers");
}
