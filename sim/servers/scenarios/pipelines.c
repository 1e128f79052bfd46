/* Scenarios: pipelines that wait for a quorum at the standalone port (quorum_wait.h in
 * src/server/clients). The nodes are called as in scene.h. */
#include "sim/servers/kernel/tcp.h"
#include "sim/servers/scenarios/scenarios.h"
#include "sim/servers/scenarios/scene.h"

/* The node has not seen the script yet, so that first reads, and the read outlasts the cut. */
static void send_script_behind_refused_write(const struct scene *s, int node, uint64_t cut_ms) {
    struct site *site = s->site;
    struct caller caller = caller_at(site, node, 20 * SECOND);
    for (int other = 1; other <= SCENE_NODES; other++) {
        tcp_stall(&site->kernel, node, other, (cut_ms + 1) * MS);
        tcp_stall(&site->kernel, other, node, (cut_ms + 1) * MS);
    }
    site_isolate(site, node, true);
    (void)scene_send(s, node, "INCR q"); /* so the node notices the cut */
    (void)scene_send(s, node, "DYNGET q R 3");
    scene_elapse_ms(s, cut_ms - 20);
    scene_expect_true(s, caller_connect(&caller, SCENE_DATABASE), "the node takes a client");
    caller_add(&caller, "INCR first");
    caller_add(&caller, "EVAL \"return redis.call('incr', KEYS[1]) -- n%d %d\" 1 second", node,
               (int)cut_ms);
    (void)caller_send(&caller, 0);
    scene_elapse_ms(s, 20);
    scene_heal(s);
    blob_unref(caller_receive(&caller));
    blob_unref(caller_receive(&caller));
    caller_hang_up(&caller);
    scene_form(s);
    scene_ask(s, s->a,
              "EVAL \"return redis.call('incrby', KEYS[1], 0) >= redis.call('incrby', KEYS[2], 0)\""
              " 2 first second",
              "1");
}

static void tell_script_behind_held_write(struct site *site) {
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    for (int node = 1; node <= SCENE_NODES; node++) {
        send_script_behind_refused_write(&scene, node, 1200);
    }
}

const struct site_scenario scenarios_of_pipelines[] = {
    {"script_behind_a_held_write",
     "a command that reads first does not run without those before it",
     tell_script_behind_held_write},
    {0}};
