/* Scenarios: a home replica is out of touch with the others, and still gets requests. The nodes are
 * called as in scene.h. */
#include "base/bounds.h"
#include "sim/servers/scenarios/scenarios.h"
#include "sim/servers/scenarios/spread_scene.h"
#include "sim/world/reply.h"

enum { KEYS = 60 }; /* so many that each node is the first replica of some */

static void expect_error_or(const struct scene *s, struct scene_call *call, const char *reply) {
    if (scene_await(s, call)->is_ok) {
        scene_expect(s, call, reply);
    }
}

/* These commands read rows, and do not go to the owner. MGET does so beside a spread key.
 * C reaches one other node, which mostly has no hint for it. */
static void read_without_majority(struct site *site, const char *settings) {
    const struct scene scene = scene_begin(site, (struct scene_conf){.settings = settings});
    const struct scene *s = &scene;
    struct scene_call *late[KEYS];
    spread_scene_change(s, s->a, "SPREAD s:");
    spread_scene_settle(s);
    scene_ask(s, s->a, "SET changed old", "OK");
    site_isolate(site, s->c, true);
    kernel_cut(&site->kernel, s->c, settings == NULL ? s->e : s->f, false);
    scene_elapse_ms(s, SCENE_NOTICE_MS);
    scene_ask(s, s->a, "MSET changed new added new", "OK");
    scene_ask(s, s->a, "RPUSH list 1", "1");
    scene_expect_true(s, scene_await(s, scene_send(s, s->c, "DYNGET added"))->is_ok,
                      "DYNGET needs no majority");
    expect_error_or(s, scene_send(s, s->c, "SORT list"), "1");
    for (unsigned i = 0; i < KEYS; i++) {
        late[i] = scene_send(s, s->c, "MGET changed added s:%u", i);
        if (i == KEYS / 2) {
            scene_heal(s);
        }
        scene_elapse_ms(s, 20);
    }
    for (unsigned i = 0; i < KEYS; i++) {
        expect_error_or(s, late[i], "new new (nil)");
    }
}

static void tell_minority_reads_no_old_value(struct site *site) {
    read_without_majority(site, NULL);
    read_without_majority(site, "--read-leases no");
}

/* Sends a command to the sharded database. */
static void send_sharded(struct caller *caller, const char *name, unsigned key, const char *value) {
    caller->port = SITE_PORT;
    if (!caller_connect(caller, 0)) {
        site_fail(caller->site, "expected: the node takes a client");
    }
    caller_add(caller, "%s key%u %s", name, key, value);
    (void)caller_send(caller, 0);
}

static void ask_sharded(struct caller *caller, const char *name, unsigned key, const char *value,
                        const char *expected) {
    send_sharded(caller, name, key, value);
    struct blob *reply = caller_receive(caller);
    if (reply == NULL || !reply_is(reply, expected)) {
        site_fail(caller->site, "%s key%u: expected '%s'", name, key, expected);
    }
    blob_unref(reply);
}

/* C has its links to D and E back, and would use these as fallback replicas. */
static void tell_set_avoids_a_returning_replica(struct site *site) {
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    struct caller writer = caller_at(site, s->d, 20 * SECOND);
    struct caller reader = caller_at(site, s->a, 20 * SECOND);
    site_isolate(site, s->c, true);
    scene_elapse_ms(s, SCENE_NOTICE_MS);
    kernel_cut(&site->kernel, s->c, s->d, false);
    kernel_cut(&site->kernel, s->c, s->e, false);
    scene_elapse_ms(s, 2000);
    for (unsigned key = 0; key < KEYS; key++) {
        ask_sharded(&writer, "SET", key, "v", "OK");
        ask_sharded(&reader, "GET", key, "", "v");
    }
    caller_hang_up(&writer);
    caller_hang_up(&reader);
}

/* D gives up on C before C takes its own gap for a pause. */
static void tell_forwarded_set_outlasts_a_stall(struct site *site) {
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    struct caller callers[KEYS];
    for (unsigned key = 0; key < KEYS; key++) {
        callers[key] = caller_at(site, s->d, 20 * SECOND);
        ask_sharded(&callers[key], "SET", key, "first", "OK");
    }
    const uint64_t end_us = site->kernel.now_us + 440 * MS;
    site->kernel.hosts[s->c].is_paused = true;
    for (unsigned key = 0; key < KEYS; key++) {
        send_sharded(&callers[key], "SET", key, "old");
    }
    for (unsigned key = 0; key < KEYS; key++) {
        blob_unref(caller_receive(&callers[key]));
        ask_sharded(&callers[key], "SET", key, "new", "OK");
    }
    scene_elapse_ms(s, (end_us - least(end_us, site->kernel.now_us)) / MS);
    site->kernel.hosts[s->c].is_paused = false;
    scene_elapse_ms(s, 1000);
    for (unsigned key = 0; key < KEYS; key++) {
        ask_sharded(&callers[key], "GET", key, "", "new");
        caller_hang_up(&callers[key]);
    }
}

const struct site_scenario scenarios_of_absent_replicas[] = {
    {"minority_reads_no_old_value", "no fallback replica counts for MGET and SORT",
     tell_minority_reads_no_old_value},
    {"set_avoids_a_returning_replica", "it is forwarded to one that reaches a second home replica",
     tell_set_avoids_a_returning_replica},
    {"forwarded_set_outlasts_a_stall", "it does not undo what its client has written since",
     tell_forwarded_set_outlasts_a_stall},
    {0}};
