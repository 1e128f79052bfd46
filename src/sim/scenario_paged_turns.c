/* Scenarios: commands on a collection with pages at their owner. The key's homes are n1, n2 and
 * n3. Its own object takes two elements here, and a page one. */
#include <stdio.h>
#include <string.h>

#include "replication/values/anchors.h"
#include "sim/mem.h"
#include "sim/scenario.h"
#include "sim/scenario_places.h"
#include "sim/scenario_shown.h"

#define LONG_VALUE 400000
#define MANY_FIELDS 1000

static uint64_t bytes_sent(struct cluster *c) {
    struct network_stats stats;
    network_stats(world_network(cluster_world(c)), &stats);
    return stats.bytes;
}

/* n1 asks about a key that nobody writes, so that it has heard all, and nothing is repaired. */
static void hear_homes(struct cluster *c, const char *key) {
    char other[40];
    snprintf(other, sizeof other, "{%s}other", key);
    cluster_await(c, cluster_get_r_later(c, 1, other, 3));
    cluster_elapse_ms(c, 10);
}

/* Nothing but commands repairs a replica. */
static struct world_conf conf_for(unsigned nodes) {
    struct world_conf conf;
    cluster_conf(&conf, nodes);
    conf.memory = conf.resident = true;
    conf.node.inline_elements = 2;
    conf.node.anti_entropy = conf.node.hinted_handoff = conf.node.trace = false;
    return conf;
}

/* The key is a hash with the fields a and b, and c in a page. All are 1. */
static struct cluster *begin_with(const struct world_conf *conf, char key[32]) {
    struct cluster *c = cluster_make(conf);
    cluster_form(c);
    shown_begin(c, key);
    shown_run(c, 1, key, "HSET $k a 1 b 1");
    shown_run(c, 1, key, "HSET $k c 1");
    cluster_elapse_ms(c, 1000); /* new pages are swept once */
    hear_homes(c, key);
    return c;
}

static struct cluster *begin(char key[32]) {
    const struct world_conf conf = conf_for(3);
    return begin_with(&conf, key);
}

static void ask(struct cluster *c, const char *key, const char *command, const char *reply) {
    shown_ask(c, 1, key, command, reply);
    cluster_elapse_ms(c, 10);
}

static void keep_all(struct cluster *c, enum wire_kind kind) {
    cluster_keep(c, 1, 2, kind, 1000);
    cluster_keep(c, 1, 3, kind, 1000);
}

static void heal(struct cluster *c, const char *key) {
    cluster_heal_all(c);
    for (unsigned node = 1; node <= 3; node++)
        cluster_await_up(c, node);
    cluster_elapse_ms(c, 4000);
    hear_homes(c, key);
}

static void end(struct cluster *c, const char *key, const char *values) {
    heal(c, key);
    ask(c, key, "HVALS $k", values);
    cluster_expect_true(c, shown_stats(c).dot_clashes == 0, "no dot has two values");
    cluster_stop(&c);
}

/* n2 and n3 run `command` without n1. */
static void write_behind_n1(struct cluster *c, const char *key, const char *command) {
    cluster_isolate(c, 1);
    cluster_elapse_ms(c, 100);
    shown_run(c, 2, key, "%s", command);
    heal(c, key);
}

/* A read of all replicas brings n1 the key's object and the root page, but no other page. */
static void repair_head_and_root(struct cluster *c, const char *key) {
    struct buf name = {0};
    cluster_await(c, cluster_get_r_later(c, 1, key, 3));
    cluster_expect_true(
        c, page_key(resp_slice_text(key), (struct page_id){.kind = KIND_HASH}, &name) == RD_OK,
        "there is memory");
    const struct op read = {
        .kind = CLIENT_READ, .r = 3, .key = mem_blob(buf_data(&name), buf_len(&name))};
    cluster_expect_outcome(c, cluster_ask(c, &read), RD_OK);
    blob_unref(read.key);
    buf_free(&name);
    cluster_elapse_ms(c, 10);
}

static size_t count_anchors(struct cluster *c, const char *key) {
    struct anchors anchors;
    const struct object *head = &cluster_get(c, 1, key)->object;
    cluster_expect_true(c, anchors_read(head, KIND_HASH, shown_wall_ms(c), &anchors) == RD_OK,
                        "there is memory");
    const size_t count = anchors.count;
    anchors_free(&anchors);
    return count;
}

/* All homes have taken the write before, so anchors can go without asking anybody. */
void scenario_paged_write_in_one_trip(struct cluster *c) {
    char key[32];
    c = begin(key);
    for (unsigned i = 0; i < 70; i++) {
        ask(c, key, "HSET $k c 1", "0");
        cluster_expect_true(c, count_anchors(c, key) < ANCHORS_MOST_UNASKED, "anchors stay few");
    }
    end(c, key, "1 1 1");
}

/* A reply from the own copies waits until all homes have confirmed them, and is dropped if one has
 * another page. */
static void confirm_read(const char *command) {
    char key[32];
    struct cluster *c = begin(key);
    keep_all(c, WIRE_READ);
    cluster_keep(c, 3, 1, WIRE_OWNERS, 1);
    struct op *read = shown_send(c, 1, key, "%s", command);
    cluster_elapse_ms(c, 20);
    cluster_expect_true(c, !read->answered, "it waits for n3");
    cluster_expect_true(c, cluster_release(c) == 1, "no replica is read");
    cluster_expect_reply(c, read, "0 1 1 1");
    write_behind_n1(c, key, "HSET $k c 2");
    repair_head_and_root(c, key);
    ask(c, key, command, "0 1 1 2");
    cluster_stop(&c);
}

/* A transaction that might write is computed before the others are asked, one that reads after. */
void scenario_paged_read_is_confirmed(struct cluster *c) {
    (void)c;
    confirm_read("HEXISTS $k none\nHVALS $k");
    confirm_read("HDEL $k none\nHVALS $k");
}

/* n1 has an old page, which the command only looks at. All that it writes is as at the others. */
void scenario_reads_unchecked(struct cluster *c) {
    char key[32];
    c = begin(key);
    write_behind_n1(c, key, "HSET $k c 2");
    repair_head_and_root(c, key);
    ask(c, key, "HVALS $k\nHSET $k a 5", "1 1 2 0");
    end(c, key, "5 1 2");
}

/* The same, and the command writes that page. No replica may take the other objects. */
void scenario_each_row_for_itself(struct cluster *c) {
    char key[32];
    c = begin(key);
    write_behind_n1(c, key, "HSET $k c 2");
    repair_head_and_root(c, key);
    ask(c, key, "HINCRBY $k a 1\nHINCRBY $k c 1", "2 3");
    end(c, key, "2 1 3");
}

/* n1 has the summary of a page that it lacks. Two homes cannot settle that, so it asks all. */
void scenario_doubt_asks_all_homes(struct cluster *c) {
    char key[32];
    c = begin(key);
    write_behind_n1(c, key, "HSET $k d 1");
    repair_head_and_root(c, key);
    ask(c, key, "HGET $k d\nHSET $k d 2", "1 0");
    ask(c, key, "HGETDEL $k FIELDS 4 a b c d", "1 1 1 2");
    cluster_expect_true(c, count_anchors(c, key) == 0, "the key is gone with its last field");
    cluster_stop(&c);
}

/* n1 is cut off from both other homes just as it writes. Fallback replicas take all objects. */
void scenario_pages_meet_a_partition(struct cluster *c) {
    char key[32];
    struct world_conf conf = conf_for(5);
    conf.node.hinted_handoff = true;
    for (unsigned breaks = 0; breaks < 2; breaks++) {
        c = begin_with(&conf, key);
        cluster_silence(c, 1, 2);
        cluster_silence(c, 1, 3);
        struct op *write = shown_send(c, 1, key, "HSET $k d 2");
        cluster_elapse_ms(c, 20);
        for (unsigned node = 2; breaks && node <= 3; node++)
            cluster_cut(c, 1, node);
        cluster_expect_reply(c, write, "1");
        cluster_crash(c, 1);
        cluster_heal_all(c);
        cluster_elapse_ms(c, 20000);
        shown_ask(c, 2, key, "HVALS $k", "1 1 1 2");
        cluster_stop(&c);
    }
}

/* Every frame comes twice. The second copy finds the write taken. */
void scenario_no_then_yes(struct cluster *c) {
    char key[32];
    c = begin(key);
    world_network_conf(cluster_world(c))->duplicate_ppm = 1000000;
    world_disk_conf(cluster_world(c))->commit_min_us = 20000;
    ask(c, key, "HINCRBY $k c 1", "2");
    end(c, key, "1 1 2");
}

static void make_head_long(struct cluster *c, const char *key) {
    shown_run(c, 1, key, "HSET $k a %0*d", LONG_VALUE, 1);
    cluster_elapse_ms(c, 1000);
    hear_homes(c, key);
}

/* Four commands wait behind a first one, and share the next turn. That at `place` is too large. */
static void share_with_too_large(unsigned inline_elements, unsigned place) {
    static const char *const commands[] = {"HSET $k d 2", "HDEL $k b", "HDEL $k none\nHLEN $k"};
    static const char *const replies[] = {"1", "1", "0 3"};
    struct world_conf conf = conf_for(3);
    struct op *others[3], *large = NULL;
    char key[32];
    conf.node.inline_elements = inline_elements;
    conf.node.max_object_bytes = LONG_VALUE;
    struct cluster *c = begin_with(&conf, key);
    struct op *first = shown_send(c, 1, key, "HSET $k a 3");
    for (unsigned i = 0; i < 3; i++) {
        if (i == place)
            large = shown_send(c, 1, key, "HSET $k x %0*d", LONG_VALUE, 1);
        others[i] = shown_send(c, 1, key, "%s", commands[i]);
    }
    cluster_expect_reply(c, first, "0");
    cluster_expect_outcome(c, large, RD_ETOOLARGE);
    for (unsigned i = 0; i < 3; i++)
        cluster_expect_reply(c, others[i], replies[i]);
    end(c, key, "3 1 2");
}

void scenario_too_large_fails_alone(struct cluster *c) {
    (void)c;
    for (unsigned place = 0; place < 3; place++) {
        share_with_too_large(2, place);
        share_with_too_large(100, place); /* without pages */
    }
}

/* The fields have seven times max-object-size. Who asks for all of them is refused, but not those
 * who share that turn. Once they are deleted, sweeps get through them. */
void scenario_long_pages_come_in_waves(struct cluster *c) {
    struct world_conf conf = conf_for(3);
    char key[32];
    conf.node.max_object_bytes = 16000;
    conf.node.anti_entropy = conf.node.hinted_handoff = true;
    conf.node.tombstone_grace_ms = 0;
    c = begin_with(&conf, key);
    for (unsigned i = 0; i < 100; i++)
        shown_run(c, 1, key, "HSET $k f%u %01000u", i, i);
    struct op *first = shown_send(c, 1, key, "HSET $k d 1");
    struct op *before = shown_send(c, 1, key, "HSET $k e 1");
    struct op *all = shown_send(c, 1, key, "HVALS $k\nDEL $k"); /* a mere read shares no turn */
    struct op *behind = shown_send(c, 1, key, "HSET $k g 1");
    cluster_expect_outcome(c, first, RD_OK);
    cluster_expect_outcome(c, before, RD_OK);
    cluster_expect_outcome(c, all, RD_ETOOLARGE);
    cluster_expect_outcome(c, behind, RD_OK);
    shown_ask(c, 2, key, "HLEN $k", "106");
    cluster_del(c, 2, key);
    cluster_del(c, 2, "other");
    for (unsigned tries = 0; tries < 40 && shown_traces_left(c) > 0; tries++)
        cluster_elapse_ms(c, 5000);
    cluster_expect_true(c, shown_traces_left(c) == 0, "no page is left on any disk");
    cluster_stop(&c);
}

/* n1 has forgotten an emptied page, and n3 has yet to. So the next write of that page meets dots of
 * n1 that its own copy lacks. */
void scenario_page_forgotten_in_part(struct cluster *c) {
    struct world_conf conf = conf_for(3);
    char key[32];
    conf.node.tombstone_grace_ms = 0;
    c = begin_with(&conf, key);
    cluster_keep(c, 1, 3, WIRE_REAP_REPLACE, UINT32_MAX);
    ask(c, key, "HDEL $k c", "1");
    cluster_elapse_ms(c, 20000);
    ask(c, key, "HSET $k c 2", "1");
    cluster_expect_true(c, shown_stats(c).fresh_incarnations == 1, "n1 has met its dots");
    cluster_release(c);
    end(c, key, "1 1 2");
}

/* n3 has half of its rows in memory, and a slow disk. While it reads a page for one write the next
 * one arrives, which must wait, or its changes would not fit. */
void scenario_changes_wait_for_a_page(struct cluster *c) {
    char key[32];
    c = begin(key);
    make_head_long(c, key);
    store_mem_set_resident(world_disk(cluster_world(c), 2)->store, false);
    world_disk(cluster_world(c), 2)->slow_us = 10000;
    const uint64_t before = bytes_sent(c);
    for (unsigned i = 0; i < 30; i++) {
        if (i % 2 == 0)
            shown_run(c, 1, key, "HSET $k d%u 1", i);
        else
            shown_run(c, 1, key, "HSET $k c 1");
    }
    cluster_elapse_ms(c, 500);
    cluster_expect_true(c, bytes_sent(c) - before < LONG_VALUE, "only changes were sent");
    cluster_expect_true(c, cluster_repair(c) == 0, "n3 has them");
    cluster_stop(&c);
}

/* The same of a key without pages. n3 has no row in memory at every second commit. */
void scenario_changes_wait_for_a_row(struct cluster *c) {
    char key[32];
    for (uint32_t r = 2; r <= 3; r++) {
        struct world_conf conf = conf_for(3);
        conf.node.inline_elements = 100;
        conf.node.r = r;
        c = begin_with(&conf, key);
        make_head_long(c, key);
        store_mem_set_resident(world_disk(cluster_world(c), 2)->store, false);
        world_disk(cluster_world(c), 2)->slow_us = 10000;
        const uint64_t before = bytes_sent(c);
        for (unsigned i = 0; i < 30; i++)
            shown_run(c, 1, key, "HSET $k %s 2", i % 2 == 0 ? "b" : "c");
        cluster_elapse_ms(c, 500);
        cluster_expect_true(c, bytes_sent(c) - before < LONG_VALUE, "only changes were sent");
        cluster_expect_true(c, cluster_repair(c) == 0, "n3 has them");
        cluster_stop(&c);
    }
}

/* Sends an HSET that writes MANY_FIELDS pages. */
static struct op *write_many_pages(struct cluster *c, unsigned node, const char *key) {
    struct buf fields = {0};
    for (unsigned i = 0; i < MANY_FIELDS; i++)
        mem_printf(&fields, " d%u 1", i);
    struct op *op =
        shown_send(c, node, key, "HSET $k d 1%.*s", (int)buf_len(&fields), buf_data(&fields));
    buf_free(&fields);
    return op;
}

/* When the followers are sent the pages, n1 gets none of their answers any more. */
static void keep_answers_when_written(struct cluster *c) {
    const uint64_t before = bytes_sent(c);
    while (bytes_sent(c) - before < 100 * MANY_FIELDS)
        cluster_elapse_ms(c, 1);
    cluster_keep(c, 2, 1, WIRE_OWNERS, 1000);
    cluster_keep(c, 3, 1, WIRE_OWNERS, 1000);
}

/* n4 is no replica, and forwards the write. The replicas take a little longer than request-timeout
 * for it, or else never answer. */
void scenario_many_pages_take_longer(struct cluster *c) {
    const struct world_conf conf = conf_for(4);
    char key[32];
    for (unsigned arrives = 0; arrives < 2; arrives++) {
        c = begin_with(&conf, key);
        struct op *write = write_many_pages(c, 4, key);
        keep_answers_when_written(c);
        cluster_elapse_ms(c, conf.node.request_timeout_ms + 100);
        cluster_expect_true(c, !write->answered, "nobody has given up");
        if (arrives)
            (void)cluster_release(c);
        cluster_elapse_ms(c, 1000);
        cluster_expect_true(c, write->answered, "the extra time is short");
        cluster_expect_outcome(c, write, arrives ? RD_OK : RD_EUNKNOWN);
        cluster_stop(&c);
    }
}

/* The same holds for a script that has computed for long, however few its pages are. */
void scenario_long_attempts_take_longer(struct cluster *c) {
    const struct world_conf conf = conf_for(4);
    char key[32];
    c = begin_with(&conf, key);
    struct op *write = shown_send(c, 4, key, "HSET $k d 2");
    write->computes_us = 200000;
    while (write->computation_count == 0)
        cluster_elapse_ms(c, 1);
    cluster_keep(c, 2, 1, WIRE_OWNERS, 1000);
    cluster_keep(c, 3, 1, WIRE_OWNERS, 1000);
    cluster_elapse_ms(c, conf.node.request_timeout_ms + 100);
    (void)cluster_release(c);
    cluster_expect_outcome(c, write, RD_OK);
    cluster_stop(&c);
}

/* n1 has been asked for a write of many pages. n4 forwards a command, or a transaction of two keys,
 * which arrives before n1 has computed that write, or while it is out. */
void scenario_forwards_wait_behind_many_pages(struct cluster *c) {
    const struct world_conf conf = conf_for(4);
    char key[32], other[40];
    for (unsigned variant = 0; variant < 4; variant++) {
        const bool is_late = variant / 2 != 0;
        const char *also = variant % 2 != 0 ? "\nSET {$k}other x" : "";
        c = begin_with(&conf, key);
        snprintf(other, sizeof other, "{%s}other", key);
        cluster_await(c, cluster_get_r_later(c, 4, other, 3));
        keep_all(c, WIRE_TOGETHER);
        struct op *before = shown_send(c, 1, key, "HSET $k a 2");
        struct op *write = write_many_pages(c, 1, key);
        struct op *behind = is_late ? NULL : shown_send(c, 4, key, "HSET $k e 1%s", also);
        cluster_elapse_ms(c, 10);
        (void)cluster_release(c);
        keep_all(c, WIRE_TOGETHER);
        cluster_elapse_ms(c, 20);
        if (is_late)
            behind = shown_send(c, 4, key, "HSET $k e 1%s", also);
        cluster_elapse_ms(c, conf.node.request_timeout_ms + 50);
        (void)cluster_release(c);
        cluster_expect_outcome(c, before, RD_OK);
        cluster_expect_outcome(c, write, RD_OK);
        cluster_expect_outcome(c, behind, RD_OK);
        cluster_stop(&c);
    }
}

/* n3 is cut off just before a write, which therefore does not note it as missing. Its anchor must
 * outlast all the later ones, since a DEL at n3 has not seen it. */
void scenario_anchor_before_the_cut(struct cluster *c) {
    char key[32];
    for (uint32_t r = 2; r <= 3; r++) {
        struct world_conf conf = conf_for(5);
        conf.node.hinted_handoff = true;
        conf.node.protocol = PROTOCOL_WITHOUT_OWNERS;
        c = begin_with(&conf, key);
        cluster_lose(c, 1, 3, WIRE_TOGETHER, 1);
        for (unsigned fallback = 4; fallback <= 5; fallback++)
            cluster_lose(c, 1, fallback, WIRE_TOGETHER, 1);
        struct op *write = shown_send(c, 1, key, "HSET $k d 2");
        write->r = r;
        cluster_expect_reply(c, write, "1");
        for (unsigned node = 1; node <= 4; node++)
            for (unsigned cut = 3; node != 3 && cut <= 5; cut += 2)
                cluster_cut(c, node, cut);
        cluster_release(c);
        cluster_elapse_ms(c, 8000);
        for (unsigned i = 0; i < 2 * ANCHORS_MOST; i++)
            shown_run(c, 1, key, "HSET $k e 3");
        cluster_del(c, 3, key);
        end(c, key, "2 3");
    }
}

/* A command removes a field, and then fails for the length of its reply. Others write in the same
 * turn, before it and behind it. */
void scenario_failed_order_leaves_nothing(struct cluster *c) {
    char key[32];
    for (unsigned paged = 0; paged < 2; paged++) {
        struct world_conf conf = conf_for(3);
        conf.node.inline_elements = paged ? 2 : 100;
        c = begin_with(&conf, key);
        struct op *first = shown_send(c, 1, key, "HSET $k a 2");
        struct op *before = shown_send(c, 1, key, "HSET $k b 3");
        struct op *failing = shown_send(c, 1, key, "HDEL $k c");
        failing->computation_fails = RD_ETOOLARGE;
        struct op *behind = shown_send(c, 1, key, "HSET $k d 4\nHLEN $k");
        cluster_expect_reply(c, first, "0");
        cluster_expect_reply(c, before, "0");
        cluster_expect_outcome(c, failing, RD_ETOOLARGE);
        cluster_expect_reply(c, behind, "1 4");
        end(c, key, "2 3 1 4");
    }
}

/* Each restart adds an actor to head and pages, before or behind those that are there. */
void scenario_new_writer_sends_little(struct cluster *c) {
    char key[32];
    c = begin(key);
    make_head_long(c, key);
    for (unsigned i = 0; i < 5; i++) {
        cluster_crash(c, 1);
        cluster_restart(c, 1);
        heal(c, key);
        const uint64_t before = bytes_sent(c);
        ask(c, key, "HSET $k c 1", "0");
        cluster_expect_true(c, bytes_sent(c) - before < LONG_VALUE, "only changes were sent");
        cluster_expect_true(c, cluster_repair(c) == 0, "all have them");
    }
    ask(c, key, "HLEN $k", "3");
    cluster_stop(&c);
}

/* n2 cannot reach n1, and has begun to read. When n1 reads too, n2 has to read again, or both would
 * remove the same field. */
static void wait_for_another_turn(bool without_n3) {
    struct world_conf conf = conf_for(3);
    char key[32];
    conf.node.request_timeout_ms = 60000;
    conf.node.protocol = PROTOCOL_WITHOUT_OWNERS;
    struct cluster *c = begin_with(&conf, key);
    cluster_cut(c, 1, 2);
    cluster_elapse_ms(c, 8000);
    cluster_keep(c, 3, 2, WIRE_READ_ANSWER, 1);
    struct op *at_n2 = shown_send(c, 2, key, "HDEL $k c");
    cluster_elapse_ms(c, 10);
    cluster_release(c);
    cluster_keep(c, 2, 3, WIRE_READ, 1000);
    cluster_heal_all(c);
    cluster_await_up(c, 1);
    cluster_await_up(c, 2);
    if (without_n3) {
        cluster_cut(c, 1, 3);
        cluster_elapse_ms(c, 8000);
    }
    struct op *at_n1 = shown_send(c, 1, key, "HDEL $k c");
    cluster_elapse_ms(c, 50);
    cluster_release(c);
    cluster_expect_reply(c, at_n1, "1");
    cluster_expect_reply(c, at_n2, "0");
    cluster_heal_all(c);
    cluster_await_up(c, 1);
    end(c, key, "1 1");
}

void scenario_pages_wait_for_another_turn(struct cluster *c) {
    (void)c;
    wait_for_another_turn(false);
    wait_for_another_turn(true);
}

/* The first write of a restarted n1 adds the field d, and only fallback replicas take that too.
 * They are then `offline`, or else cannot reach n2 and n3. */
static struct cluster *begin_with_hints(unsigned nodes, bool offline, char key[32]) {
    struct world_conf conf = conf_for(nodes);
    conf.node.hinted_handoff = true;
    struct cluster *c = begin_with(&conf, key);
    cluster_crash(c, 1);
    cluster_restart(c, 1);
    heal(c, key);
    for (unsigned home = 2; home <= 3; home++)
        cluster_isolate(c, home);
    cluster_elapse_ms(c, 8000);
    ask(c, key, "HSET $k d 2", "1");
    for (unsigned fallback = 4; offline && fallback <= nodes; fallback++)
        cluster_isolate(c, fallback);
    return c;
}

static void join_homes(struct cluster *c) {
    for (unsigned home = 1; home <= 3; home++)
        cluster_heal(c, home, home % 3 + 1);
    cluster_elapse_ms(c, 8000);
}

static void end_after_hints(struct cluster *c, const char *key, const char *values) {
    cluster_elapse_ms(c, 3000);
    heal(c, key);
    cluster_elapse_ms(c, 20000);
    end(c, key, values);
}

/* n1 loses its head, and with it the only anchor of d outside the hints. */
void scenario_anchor_only_in_a_hint(struct cluster *c) {
    char key[32];
    for (unsigned offline = 0; offline < 2; offline++) {
        c = begin_with_hints(5, offline, key);
        cluster_damage(c, 1, key);
        join_homes(c);
        ask(c, key, "HLEN $k", "3");
        end_after_hints(c, key, "1 1 1 2");
    }
}

/* The same, but n4 takes the place of a dead n2, for which it has the hint. A sweep begins as soon
 * as n4 has been filled, before that hint has become its own copy. Other hints are held up. */
void scenario_hint_at_a_new_home(struct cluster *c) {
    char key[32];
    c = begin_with_hints(4, false, key);
    const struct node_id dead = node_self(world_node(cluster_world(c), 1));
    cluster_damage(c, 1, key);
    cluster_crash(c, 2);
    cluster_lose(c, 1, 3, WIRE_WRITE, UINT32_MAX);
    cluster_lose(c, 1, 4, WIRE_WRITE, UINT32_MAX);
    cluster_lose(c, 4, 1, WIRE_WRITE, UINT32_MAX);
    cluster_lose(c, 4, 3, WIRE_WRITE, UINT32_MAX);
    cluster_heal_all(c);
    cluster_elapse_ms(c, 15000);
    places_remove(c, 3, &dead, false);
    cluster_elapse_ms(c, 30000);
    (void)cluster_release(c); /* no more frames are lost */
    cluster_elapse_ms(c, 20000);
    ask(c, key, "HVALS $k", "1 1 1 2");
    cluster_stop(&c);
}

/* At n1: the root, and the page below it that has the field. */
static void damage_path(struct cluster *c, const char *key, const char *field) {
    const uint64_t hash = page_hash(resp_slice_text(field));
    for (uint8_t depth = 0; depth <= 1; depth++) {
        const struct page_id id = {KIND_HASH, depth, hash - hash % page_width(depth)};
        struct buf name = {0};
        cluster_expect_true(c, page_key(resp_slice_text(key), id, &name) == RD_OK,
                            "there is memory");
        cluster_damage_hidden(c, 1, resp_slice_of(&name));
        buf_free(&name);
    }
}

/* n1 loses the pages of d. Once c is removed the pages look empty to all homes, but the anchor of d
 * has to stay. */
void scenario_page_only_in_a_hint(struct cluster *c) {
    char key[32];
    for (unsigned offline = 0; offline < 2; offline++) {
        c = begin_with_hints(5, offline, key);
        damage_path(c, key, "d");
        join_homes(c);
        ask(c, key, "HDEL $k c", "1");
        end_after_hints(c, key, "1 1 2");
    }
}

/* Without hints the key goes with its last field. If a fallback replica does not say so, the
 * command succeeds all the same, and a sweep removes the key. */
void scenario_last_field_asks_for_hints(struct cluster *c) {
    const struct world_conf conf = conf_for(5);
    char key[32];
    for (unsigned lost = 0; lost < 2; lost++) {
        c = begin_with(&conf, key);
        cluster_lose(c, 5, 1, WIRE_SCAN_ANSWER, lost * 2);
        ask(c, key, "HDEL $k a b c", "3");
        cluster_expect_true(c, (count_anchors(c, key) > 0) == lost, "the key waits for all");
        cluster_elapse_ms(c, 5000);
        cluster_expect_true(c, count_anchors(c, key) == 0, "the key is gone");
        cluster_stop(&c);
    }
}
