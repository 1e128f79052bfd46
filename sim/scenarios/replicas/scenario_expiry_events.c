/* Scenarios: a subscriber hears of each expiry once (replication/reap/expiry_checks.h).
 *
 * All keys have the home replicas n1, n2 and n3, and the subscriber is at n4. */
#include "sim/scenarios/scenario.h"
#include "sim/store/store_mem.h"
#include "sim/world/parts/mem.h"

enum {
    NODES = 4,
    LISTENER = 4,
    TIMERS = 100,
    APART_MS = 40, /* between two of them */
    ALL_MS = TIMERS * APART_MS,
    SETTLE_MS = 8000,
    SCRUB_MS = 90000, /* by then the scrub has looked at all slots of a node with few keys */
    HUSKS_MS = 150000 /* by then a node that has started makes husks of what has expired */
};

struct stage {
    struct cluster *cluster;
    char tag[32];
};

static void give(const struct stage *s, unsigned node, const struct event *event) {
    world_give(cluster_world(s->cluster), node - 1, event);
}

static void subscribe(const struct stage *s) {
    const struct notice classes = {.kind = NOTICE_CLASSES, .classes = 1};
    give(s, LISTENER, &(struct event){.kind = EV_NOTICE, .notice = &classes});
    give(s, LISTENER, &(struct event){.kind = EV_LISTEN, .listens = true});
    cluster_elapse_ms(s->cluster, 200);
}

static struct stage begin_with(bool scrubs) {
    struct world_conf conf;
    cluster_conf(&conf, NODES);
    conf.node.anti_entropy = scrubs;
    struct stage s = {.cluster = cluster_make(&conf)};
    cluster_form(s.cluster);
    cluster_key_at(s.cluster, (const unsigned[]){1, 2, 3}, 3, s.tag);
    cluster_set(s.cluster, 1, s.tag, "v");
    return s;
}

static struct stage begin(void) {
    return begin_with(false);
}

static struct world_notices told(const struct stage *s, unsigned node) {
    return world_notices(cluster_world(s->cluster), node - 1);
}

static void expect_heard(const struct stage *s, uint64_t keys, uint64_t fields) {
    const struct world_notices heard = told(s, LISTENER);
    cluster_expect_true(s->cluster, heard.heard_keys >= keys, "no expired event is lost");
    cluster_expect_true(s->cluster, heard.heard_keys <= keys, "there is no further expired event");
    cluster_expect_true(s->cluster, heard.heard_fields >= fields, "no hexpired event is lost");
    cluster_expect_true(s->cluster, heard.heard_fields <= fields, "there is no further hexpired");
}

/* Writes a key and a hash, of which the key and one field expire in `ms`. */
static void add_timer(const struct stage *s, unsigned number, unsigned ms) {
    cluster_command(s->cluster, 3, "SET {%s}k%u v PX %u", s->tag, number, ms);
    cluster_command(s->cluster, 3, "HSET {%s}h%u brief 1 stays 2", s->tag, number);
    cluster_command(s->cluster, 3, "HPEXPIRE {%s}h%u %u FIELDS 1 brief", s->tag, number, ms);
}

static void add_timers(const struct stage *s, unsigned first_ms) {
    for (unsigned i = 0; i < TIMERS; i++) {
        add_timer(s, i, first_ms + (i * APART_MS));
    }
}

/* Half of the timers have run out when it returns. */
static struct stage begin_timers(void) {
    const struct stage s = begin();
    subscribe(&s);
    add_timers(&s, 2000);
    while (told(&s, LISTENER).heard_keys < TIMERS / 2) {
        cluster_elapse_ms(s.cluster, 1);
    }
    return s;
}

static void restart(const struct stage *s, unsigned node) {
    cluster_restart(s->cluster, node);
    cluster_form(s->cluster);
}

void scenario_healthy_replicas_do_not_stand_in(struct cluster *none) {
    struct stage s = begin_timers();
    (void)none;
    cluster_elapse_ms(s.cluster, SETTLE_MS);
    expect_heard(&s, TIMERS, TIMERS);
    for (unsigned node = 2; node <= 3; node++) {
        cluster_expect_true(s.cluster, told(&s, node).expired + told(&s, node).fields_expired == 0,
                            "only the first replica has announced");
    }
    cluster_stop(&s.cluster);
}

/* It goes on before the subscriber's node has forgotten the events, or long after. */
void scenario_expiries_outlast_a_frozen_announcer(struct cluster *none) {
    (void)none;
    for (unsigned pause_ms = SETTLE_MS; pause_ms <= 10 * SETTLE_MS; pause_ms *= 10) {
        struct stage s = begin_timers();
        world_pause(cluster_world(s.cluster), 0);
        cluster_elapse_ms(s.cluster, pause_ms);
        expect_heard(&s, TIMERS, TIMERS);
        world_resume(cluster_world(s.cluster), 0);
        cluster_elapse_ms(s.cluster, SETTLE_MS);
        expect_heard(&s, TIMERS, TIMERS);
        cluster_stop(&s.cluster);
    }
}

/* n1 dies after its events have left, and before the other replicas know of them. */
void scenario_unconfirmed_expiries_come_once(struct cluster *none) {
    struct stage s = begin_timers();
    (void)none;
    cluster_crash(s.cluster, 1);
    cluster_elapse_ms(s.cluster, SETTLE_MS);
    expect_heard(&s, TIMERS, TIMERS);
    cluster_expect_true(s.cluster, told(&s, 3).expired > 0, "the third replica has stood in");
    cluster_stop(&s.cluster);
}

/* n1 gets keys by hints that have expired in its absence, or are about to. */
void scenario_expiries_outlast_a_restart(struct cluster *none) {
    struct stage s = begin();
    (void)none;
    subscribe(&s);
    for (unsigned i = 0; i < 2 * TIMERS; i++) {
        if (i == TIMERS / 2) {
            world_stop(cluster_world(s.cluster), 0);
        } else if (i == TIMERS + (TIMERS / 2)) {
            world_end_stop(cluster_world(s.cluster), 0);
            cluster_restart(s.cluster, 1);
        }
        add_timer(&s, i, 1000);
        cluster_elapse_ms(s.cluster, APART_MS);
    }
    cluster_elapse_ms(s.cluster, SETTLE_MS);
    expect_heard(&s, 2 * (uint64_t)TIMERS, 2 * (uint64_t)TIMERS);
    cluster_stop(&s.cluster);
}

/* n3 gets no renewal for a while. When it does, the key has been written again and again. */
void scenario_lagging_replica_announces_no_expiry(struct cluster *none) {
    struct stage s = begin();
    (void)none;
    subscribe(&s);
    for (unsigned i = 0; i < 30; i++) {
        if (i == 10) {
            cluster_lose_writes(s.cluster, 1, 3);
        }
        cluster_command(s.cluster, 1, "SET {%s}beat v PX 300", s.tag);
        cluster_elapse_ms(s.cluster, 100);
    }
    expect_heard(&s, 0, 0);
    cluster_elapse_ms(s.cluster, SETTLE_MS);
    expect_heard(&s, 1, 0);
    cluster_stop(&s.cluster);
}

/* No process that has seen the writes is left, and nobody has listened or tracked then. */
void scenario_field_times_are_stored(struct cluster *none) {
    struct stage s = begin();
    (void)none;
    add_timers(&s, 30000);
    cluster_elapse_ms(s.cluster, 2000);
    for (unsigned node = 1; node <= 3; node++) {
        cluster_crash(s.cluster, node);
        restart(&s, node);
    }
    subscribe(&s);
    give(&s, LISTENER,
         &(struct event){.kind = EV_NOTICE, .notice = &(struct notice){.kind = NOTICE_TRACK}});
    cluster_elapse_ms(s.cluster, 1000);
    expect_heard(&s, 0, 0);
    cluster_elapse_ms(s.cluster, 30000 + ALL_MS);
    expect_heard(&s, TIMERS, TIMERS);

    cluster_command(s.cluster, 3, "HPEXPIRE {%s}h0 1000 FIELDS 1 stays", s.tag);
    cluster_command(s.cluster, 3, "HSET {%s}h0 other 3", s.tag);
    cluster_elapse_ms(s.cluster, 500);
    const uint64_t changed = told(&s, LISTENER).changed;
    cluster_elapse_ms(s.cluster, 1000);
    cluster_expect_true(s.cluster, told(&s, LISTENER).changed == changed + 3,
                        "each replica tells caches of the field");
    cluster_stop(&s.cluster);
}

/* Expired fields stay in their hash while n3 is down. The subscriber comes minutes later. */
void scenario_later_fields_are_announced(struct cluster *none) {
    struct stage s = begin();
    (void)none;
    cluster_command(s.cluster, 1, "HSET {%s}h first 1 second 2 third 3 stays 4", s.tag);
    cluster_command(s.cluster, 1, "HPEXPIRE {%s}h 1000 FIELDS 1 first", s.tag);
    cluster_command(s.cluster, 1, "HPEXPIRE {%s}h %u FIELDS 1 second", s.tag, HUSKS_MS + 5000);
    cluster_command(s.cluster, 1, "HPEXPIRE {%s}h %u FIELDS 1 third", s.tag, HUSKS_MS + 6000);
    cluster_crash(s.cluster, 3);
    cluster_elapse_ms(s.cluster, HUSKS_MS);
    subscribe(&s);
    cluster_elapse_ms(s.cluster, SETTLE_MS);
    expect_heard(&s, 0, 2);
    cluster_stop(&s.cluster);
}

/* Each hash is written in the milliseconds after its field has expired: before the walk has met
 * it, during the check, or after the event. The last kind of hash has no other field. */
void scenario_writes_hide_no_expired_field(struct cluster *none) {
    static const char *const writes[][2] = {
        {"HSET", "other 3"}, {"HSET", "brief 3"}, {"HDEL", "stays"}, {"HINCRBY", "brief 1"}};
    enum { KINDS = 4, ROUNDS = 10 * KINDS, BRIEF_MS = 100 };
    struct stage s = begin();
    (void)none;
    subscribe(&s);
    for (unsigned i = 0; i < ROUNDS; i++) {
        const char *const *write = writes[i % KINDS];
        cluster_command(s.cluster, 3, "HSET {%s}h%u brief 1%s", s.tag, i,
                        i % KINDS < KINDS - 1 ? " stays 2" : "");
        cluster_command(s.cluster, 3, "HPEXPIRE {%s}h%u %u FIELDS 1 brief", s.tag, i, BRIEF_MS);
        cluster_elapse_ms(s.cluster, BRIEF_MS + 2 + i);
        cluster_command(s.cluster, 2, "%s {%s}h%u %s", write[0], s.tag, i, write[1]);
        cluster_command(s.cluster, 1, "HSET {%s}h%u again 4", s.tag, i);
    }
    cluster_elapse_ms(s.cluster, SETTLE_MS);
    expect_heard(&s, ROUNDS / KINDS, ROUNDS);
    cluster_stop(&s.cluster);
}

static void put_without_due_time(void *copy, enum store_space space, const struct store_row *row) {
    const struct store_put put = {
        .at = {space, row->slot, row->key, row->key_len, row->sub, row->sub_len},
        .value = row->value,
        .new_digest = row->digest,
        .is_live = row->is_live};
    mem_must(store_put(copy, &put));
}

static void on_commit(void *arg, uint64_t token, enum rd_err err) {
    (void)arg, (void)token;
    mem_must(err);
}

static void drop_due_times(struct store *store) {
    struct store *copy = nullptr;
    struct store_mem_image *image = nullptr;
    mem_must(store_mem_new(&copy));
    store_mem_each(store, put_without_due_time, copy);
    store_commit(copy, 0);
    (void)store_poll(copy, &(struct store_handler){.on_commit = on_commit}, nullptr, 1);
    mem_must(store_mem_snapshot(copy, &image));
    mem_must(store_mem_restore(store, image));
    store_mem_image_free(&image);
    store_close(&copy);
}

/* The rows are not due for their fields, as release 0.10.0 has stored them. */
void scenario_scrub_finds_field_times(struct cluster *none) {
    struct stage s = begin_with(true);
    (void)none;
    cluster_command(s.cluster, 1, "HSET {%s}h brief 1 stays 2", s.tag);
    cluster_command(s.cluster, 1, "HPEXPIRE {%s}h %u FIELDS 1 brief", s.tag, SCRUB_MS);
    cluster_elapse_ms(s.cluster, 2000);
    for (unsigned node = 1; node <= 3; node++) {
        cluster_crash(s.cluster, node);
        drop_due_times(world_disk(cluster_world(s.cluster), node - 1)->store);
        restart(&s, node);
    }
    subscribe(&s);
    cluster_elapse_ms(s.cluster, SCRUB_MS);
    expect_heard(&s, 0, 1);
    cluster_stop(&s.cluster);
}
