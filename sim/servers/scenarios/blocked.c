/* Scenarios: clients that wait in BLPOP or XREAD (src/server/commands/keys), beside commands
 * that would remove or count their elements. The nodes are called as in scene.h. */
#include "sim/servers/scenarios/scenarios.h"
#include "sim/servers/scenarios/scene.h"
#include "sim/world/reply.h"

enum { MOST_LINES = 3, SETTLE_MS = 20 };

/* Commands that are sent together, and what must come of them. */
struct pipeline {
    const char *wait, *lines[MOST_LINES];
    const char *last_reply, *served;
};

static struct caller connect_to(const struct scene *s, int node) {
    struct caller caller = caller_at(s->site, node, 20 * SECOND);
    scene_expect_true(s, caller_connect(&caller, SCENE_DATABASE), "the node takes a client");
    return caller;
}

static struct scene_call *begin_wait(const struct scene *s, int node, const char *command) {
    struct scene_call *call = scene_send(s, node, "%s", command);
    scene_elapse_ms(s, SETTLE_MS);
    return call;
}

static void send_pipeline(const struct scene *s, int node, const struct pipeline *pipeline) {
    struct caller caller = connect_to(s, node);
    struct blob *reply = NULL;
    size_t count = 0;
    for (; count < MOST_LINES && pipeline->lines[count] != NULL; count++)
        caller_add(&caller, "%s", pipeline->lines[count]);
    (void)caller_send(&caller, 0);
    for (size_t i = 0; i < count; i++) {
        blob_unref(reply);
        reply = caller_receive(&caller);
    }
    scene_expect_true(s, reply != NULL && reply_is(reply, pipeline->last_reply),
                      pipeline->lines[count - 1]);
    blob_unref(reply);
    caller_hang_up(&caller);
}

static void tell_pipelines(struct site *site) {
    static const struct pipeline pipelines[] = {
        {"BLPOP j 0", {"RPUSH j x", "DEL j"}, "0", "j x"},
        {"BLPOP i j 0", {"RPUSH j x", "INCR q", "UNLINK i j"}, "0", "j x"},
        {"BLPOP j 0", {"RPUSH j x y", "LPOP j"}, "y", "j x"},
        {"BLPOP j 0", {"RPUSH j x", "PEXPIRE j 0"}, "0", "j x"},
        {"BLPOP j 0", {"RPUSH j x", "SET j text", "DEL j"}, "1", "j x"},
        {"BLPOP j 0", {"RPUSH j x", "EVAL \"return redis.call('del', 'j')\" 0"}, "0", "j x"},
        {"BLPOP j 0", {"RPUSH j x", "LLEN j"}, "0", "j x"},
        {"BLPOP j 0", {"RPUSH j x", "INCR q", "EXISTS j"}, "0", "j x"},
        {"BLPOP j 0", {"RPUSH j x", "EVAL_RO \"return redis.call('llen', 'j')\" 0"}, "0", "j x"},
        {"BZPOPMIN z 0", {"ZADD z 1 x", "ZCARD z"}, "0", "z x 1"},
        {"BZPOPMIN z 0", {"ZADD z 1 x", "ZREM z x"}, "0", "z x 1"},
        {"BLMOVE j k LEFT LEFT 0", {"RPUSH j x", "DEL j", "DEL k"}, "1", "x"},
        {"XREAD BLOCK 0 STREAMS s $", {"XADD s 1-1 f v", "DEL s"}, "1", "s 1-1 f v"},
        {"XREAD BLOCK 0 STREAMS r s $ $",
         {"XADD s 1-1 f v", "XDEL s 1-1", "DEL s"},
         "1",
         "s 1-1 f v"},
        {"XREAD BLOCK 0 STREAMS s $",
         {"XADD s 1-1 f v", "XTRIM s MAXLEN 0", "DEL s"},
         "1",
         "s 1-1 f v"}};
    const struct scene s = scene_begin(site, (struct scene_conf){0});
    const int nodes[] = {s.a, s.b, s.d};
    for (size_t i = 0; i < sizeof pipelines / sizeof *pipelines; i++) {
        for (size_t pair = 0; pair < 9; pair++) {
            struct scene_call *waiter = begin_wait(&s, nodes[pair / 3], pipelines[i].wait);
            send_pipeline(&s, nodes[pair % 3], &pipelines[i]);
            scene_expect(&s, waiter, pipelines[i].served);
        }
    }
}

static void tell_several_waiters(struct site *site) {
    const struct scene s = scene_begin(site, (struct scene_conf){0});
    struct scene_call *first = begin_wait(&s, s.d, "BLPOP j 0");
    struct scene_call *second = begin_wait(&s, s.b, "BLPOP j 0");
    struct scene_call *third = begin_wait(&s, s.d, "BLPOP j 0");
    send_pipeline(&s, s.c,
                  &(struct pipeline){.lines = {"RPUSH j w x y z", "DEL j"}, .last_reply = "1"});
    scene_expect(&s, first, "j w");
    scene_expect(&s, second, "j x");
    scene_expect(&s, third, "j y");
}

/* A consumer peeks before it reads, and the next one of its node waits for that. */
static void tell_consumers(struct site *site) {
    static const struct pipeline pipeline = {.lines = {"XADD s 1-1 f v", "XADD s 1-2 f w", "DEL s"},
                                             .last_reply = "1"};
    const struct scene s = scene_begin(site, (struct scene_conf){0});
    const int nodes[] = {s.a, s.b, s.d};
    for (size_t pair = 0; pair < 9; pair++) {
        const int node = nodes[pair / 3];
        scene_ask(&s, s.a, "XGROUP CREATE s g $ MKSTREAM", "OK");
        struct scene_call *first =
            begin_wait(&s, node, "XREADGROUP GROUP g one COUNT 1 BLOCK 0 STREAMS s >");
        struct scene_call *second =
            begin_wait(&s, node, "XREADGROUP GROUP g two COUNT 1 BLOCK 0 STREAMS s >");
        struct scene_call *reader = begin_wait(&s, node, "XREAD COUNT 1 BLOCK 0 STREAMS s $");
        send_pipeline(&s, nodes[pair % 3], &pipeline);
        scene_expect(&s, first, "s 1-1 f v");
        scene_expect(&s, second, "s 1-2 f w");
        scene_expect(&s, reader, "s 1-1 f v");
    }
}

static void tell_unreachable_waiter(struct site *site) {
    const struct scene s = scene_begin(site, (struct scene_conf){0});
    (void)begin_wait(&s, s.d, "BLPOP j 0");
    site_isolate(site, s.d, true);
    send_pipeline(&s, s.a, &(struct pipeline){.lines = {"RPUSH j x", "DEL j"}, .last_reply = "1"});
}

/* The first client leaves in each way that there is. The last one waits at the same node. */
static void tell_order(struct site *site) {
    static const char *const waits[] = {"BLPOP j 0", "BLPOP j 0.1", "BLPOP i j 0"};
    const struct scene s = scene_begin(site, (struct scene_conf){0});
    for (size_t way = 0; way < sizeof waits / sizeof *waits; way++) {
        struct caller first = connect_to(&s, s.b);
        caller_add(&first, "%s", waits[way]);
        (void)caller_send(&first, 0);
        scene_elapse_ms(&s, SETTLE_MS);
        struct scene_call *older = begin_wait(&s, s.c, "BLPOP j 0");
        struct scene_call *younger = begin_wait(&s, s.b, "BLPOP j 0");
        if (way == 0)
            caller_hang_up(&first);
        if (way == 2)
            scene_ask(&s, s.a, "RPUSH i other", "1");
        scene_elapse_ms(&s, 150);
        scene_ask(&s, s.a, "RPUSH j x y", "2");
        scene_expect(&s, older, "j x");
        scene_expect(&s, younger, "j y");
        caller_hang_up(&first);
    }
}

const struct site_scenario scenarios_of_blocked_clients[] = {
    {"waiter_before_the_next_command", "it gets an element that the pusher's pipeline removes",
     tell_pipelines},
    {"waiters_of_several_nodes", "each gets an element before the DEL", tell_several_waiters},
    {"consumers_before_the_next_command", "each gets an entry before the DEL", tell_consumers},
    {"waiter_is_out_of_reach", "the DEL goes on without it", tell_unreachable_waiter},
    {"oldest_waiter_has_left", "the next one of its node does not inherit its age", tell_order},
    {0}};
