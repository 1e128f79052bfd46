/* Scenarios: network partitions in which a home replica reaches only nodes that could be its
 * fallback replicas. The nodes are called as in scene.h. */
#include <string.h>

#include "sim/servers/scenarios/scenarios.h"
#include "sim/servers/scenarios/scene.h"
#include "sim/world/reply.h"

static void cut_from_homes(const struct scene *s, int node) {
    kernel_cut(&s->site->kernel, node, s->a, true);
    kernel_cut(&s->site->kernel, node, s->b, true);
    scene_elapse_ms(s, SCENE_NOTICE_MS);
}

static void expect_error_or(const struct scene *s, struct scene_call *call, const char *reply) {
    if (scene_await(s, call)->is_ok) {
        scene_expect(s, call, reply);
    }
}

/* These commands read rows, and do not go to the owner. */
static void read_without_majority(struct site *site, const char *settings) {
    const struct scene scene = scene_begin(site, (struct scene_conf){.settings = settings});
    const struct scene *s = &scene;
    scene_ask(s, s->a, "SET changed old", "OK");
    cut_from_homes(s, s->c);
    scene_ask(s, s->a, "MSET changed new added new", "OK");
    scene_expect_true(s, scene_await(s, scene_send(s, s->c, "DYNGET added"))->is_ok,
                      "DYNGET needs no majority");
    expect_error_or(s, scene_send(s, s->c, "EXISTS added missing"), "1");
    struct scene_call *late = scene_send(s, s->c, "MGET changed added");
    scene_elapse_ms(s, 20);
    scene_heal(s);
    expect_error_or(s, late, "new new");
}

static void tell_minority_reads_no_old_value(struct site *site) {
    read_without_majority(site, NULL);
    read_without_majority(site, "--read-leases no");
}

static void ask_sharded(struct caller *caller, const char *command, unsigned key,
                        const char *expected) {
    struct blob *reply = caller_connect(caller, 0) ? caller_ask(caller, "%s key%u%s", command, key,
                                                                strcmp(command, "SET") ? "" : " v")
                                                   : NULL;
    if (reply == NULL || !reply_is(reply, expected)) {
        site_fail(caller->site, "%s key%u: expected '%s'", command, key, expected);
    }
    blob_unref(reply);
}

/* C has its links to D and E back, and would use these as fallback replicas. */
static void tell_set_avoids_a_returning_replica(struct site *site) {
    enum { KEYS = 60 };
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    struct caller writer = caller_at(site, s->d, 20 * SECOND);
    struct caller reader = caller_at(site, s->a, 20 * SECOND);
    writer.port = reader.port = SITE_PORT;
    site_isolate(site, s->c, true);
    scene_elapse_ms(s, SCENE_NOTICE_MS);
    kernel_cut(&site->kernel, s->c, s->d, false);
    kernel_cut(&site->kernel, s->c, s->e, false);
    scene_elapse_ms(s, 2000);
    for (unsigned key = 0; key < KEYS; key++) {
        ask_sharded(&writer, "SET", key, "OK");
        ask_sharded(&reader, "GET", key, "v");
    }
    caller_hang_up(&writer);
    caller_hang_up(&reader);
}

const struct site_scenario scenarios_of_partitions[] = {
    {"minority_reads_no_old_value", "no fallback replica counts for MGET and EXISTS",
     tell_minority_reads_no_old_value},
    {"set_avoids_a_returning_replica", "it is forwarded to one that reaches a second home replica",
     tell_set_avoids_a_returning_replica},
    {0}};
