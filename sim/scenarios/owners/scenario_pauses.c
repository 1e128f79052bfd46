/* Scenarios: a node is suspended between reading a key and writing what it has computed, and others
 * write the key meanwhile. */
#include <string.h>

#include "sim/scenarios/scenario.h"

/* What is ready when a process goes on comes in any order, its timer too. So each story is told
 * with several seeds. */
#define ORDERS 6

#define KEY "{k}1"

struct pause {
    uint64_t seed;
    bool has_owner;   /* else the first home replica reads the others */
    bool transaction; /* the command is one on two keys */
    bool stops_clock; /* the whole machine is suspended, and its monotonic clock with it */
    uint64_t ms;
};

struct stage {
    struct cluster *c;
    unsigned homes[3];
};

static struct stage begin(const struct pause *pause) {
    struct world_conf conf;
    cluster_conf(&conf, 3);
    conf.seed = pause->seed;
    conf.node.has_no_owners = !pause->has_owner;
    struct stage stage = {.c = cluster_make(&conf)};
    cluster_form(stage.c);
    cluster_set(stage.c, 1, "founded", "yes");
    cluster_homes(stage.c, KEY, stage.homes, 3);
    return stage;
}

/* Sends `command` to the first home replica, and suspends that when the others have answered it. */
static struct op *suspend_behind_reading(const struct stage *stage, const struct pause *pause,
                                         const char *command) {
    struct cluster *c = stage->c;
    const unsigned first = stage->homes[0];
    const enum wire_kind answer = pause->has_owner ? WIRE_OWNERS : WIRE_READ_ANSWER;
    cluster_command(c, first, "INCR {k}3");
    cluster_elapse_ms(c, 20);
    cluster_record(c, false);
    for (size_t i = 1; i < 3; i++) {
        cluster_keep(c, stage->homes[i], first, answer,
                     pause->transaction && !pause->has_owner ? 2 : 1);
    }
    struct op *op = cluster_command_later(c, first, "%s", command);
    cluster_elapse_ms(c, 5);
    world_pause(cluster_world(c), first - 1);
    cluster_expect_true(c, cluster_release(c) >= 2, "both other replicas have answered");
    for (size_t i = 1; i < 3; i++) { /* it learns of nothing else before it computes */
        cluster_lose(c, stage->homes[i], first, WIRE_READ, 1);
        cluster_lose(c, stage->homes[i], first, WIRE_WRITE, 1);
    }
    return op;
}

/* `before`: the node's clocks when it was suspended. */
static void resume(const struct stage *stage, const struct pause *pause, struct instant before) {
    struct world *world = cluster_world(stage->c);
    const uint32_t machine = stage->homes[0] - 1;
    if (pause->stops_clock) {
        clock_init(world_clock(world, machine), world_now_us(world), before.mono_us);
    }
    world_resume(world, machine);
    cluster_elapse_ms(stage->c, 3000);
}

static void expect_newest(const struct stage *stage, const char *value, const char *or_else) {
    for (unsigned node = 1; node <= 3; node++) {
        const struct blob *newest = cluster_get(stage->c, node, KEY)->object.siblings[0].value;
        const char *wanted = newest->len == strlen(value) ? value : or_else;
        cluster_expect_true(stage->c,
                            newest->len == strlen(wanted) &&
                                memcmp(newest->bytes, wanted, newest->len) == 0,
                            "the write that was acknowledged during the pause stays");
    }
}

static void append_meets_set(const struct pause *pause) {
    struct stage stage = begin(pause);
    struct cluster *c = stage.c;
    cluster_set(c, stage.homes[0], KEY, "old");
    cluster_set(c, stage.homes[0], "{k}2", "old");
    struct op *append = suspend_behind_reading(
        &stage, pause, pause->transaction ? "APPEND " KEY " +\nAPPEND {k}2 +" : "APPEND " KEY " +");
    const struct instant before = world_instant(cluster_world(c), stage.homes[0] - 1);
    cluster_set(c, stage.homes[1], KEY, "newer");
    cluster_elapse_ms(c, pause->ms);
    if (pause->stops_clock) { /* its time is not over, so only the stamp protects the SET */
        cluster_lose(c, stage.homes[1], stage.homes[0], WIRE_WRITE_ANSWER, 1);
        cluster_lose(c, stage.homes[2], stage.homes[0], WIRE_WRITE_ANSWER, 1);
    }
    resume(&stage, pause, before);
    expect_newest(&stage, "newer", "newer+");
    if (!pause->stops_clock && !pause->has_owner) {
        cluster_expect_outcome(c, append, RD_ENOQUORUM);
        cluster_expect_everywhere(c, "{k}2", "old");
    }
    cluster_stop(&c);
}

void scenario_pause_takes_back_a_write(struct cluster *none) {
    (void)none;
    for (unsigned i = 0; i < 4 * ORDERS; i++) {
        append_meets_set(&(struct pause){
            .seed = i, .has_owner = i % 2 == 0, .transaction = i / 2 % 2 == 0, .ms = 1200});
    }
}

void scenario_machine_is_suspended(struct cluster *none) {
    (void)none;
    for (unsigned i = 0; i < 2 * ORDERS; i++) {
        append_meets_set(
            &(struct pause){.seed = i, .has_owner = i % 2 == 0, .stops_clock = true, .ms = 1200});
    }
}

void scenario_pause_gives_a_lock_twice(struct cluster *none) {
    (void)none;
    for (unsigned i = 0; i < 4 * ORDERS; i++) {
        const struct pause pause = {.seed = i, .has_owner = i % 2 == 0};
        struct stage stage = begin(&pause);
        struct op *late = suspend_behind_reading(&stage, &pause, "SET " KEY " first NX");
        const struct instant before = world_instant(cluster_world(stage.c), stage.homes[0] - 1);
        cluster_elapse_ms(stage.c, 1000);
        cluster_expect_reply(
            stage.c, cluster_command_later(stage.c, stage.homes[1], "SET " KEY " second NX"), "OK");
        cluster_elapse_ms(stage.c, 200);
        resume(&stage, &pause, before);
        if (pause.has_owner) {
            cluster_expect_reply(stage.c, late, "(nil)");
        } else {
            cluster_expect_outcome(stage.c, late, RD_ENOQUORUM);
        }
        cluster_expect_everywhere(stage.c, KEY, "second");
        cluster_stop(&stage.c);
    }
}
