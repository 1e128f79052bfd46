/* See spread_run.h. */
#include "sim/scenarios/spread/spread_run.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sim/scenarios/spread/spread_scene.h"
#include "sim/world/parts/mem.h"

enum { STEPS = 1200, STEP_US = 25000, KEYS = 12, RESTING_KEYS = 40, LATE_STEPS = 300 };

#define EXPIRES_MS "4102444800000" /* in the year 2100 */

enum deed { DEED_SET, DEED_DEL, DEED_GET, DEED_INCR, DEED_PUSH, DEEDS };

/* One command. Its index is the value that it writes. Times are counted in steps. */
struct act {
    enum deed deed;
    unsigned key;
    unsigned began, ended; /* `ended` 0: it has not */
    struct front_call *call;
};

struct run {
    struct spread_scene scene;
    struct prng prng;
    uint64_t seed;
    bool loses_writes; /* disks sync rarely, and power fails: so clients only read */
    struct act acts[STEPS + 3 * KEYS];
    unsigned count, now;
    unsigned heals_at; /* the step at which the present faults end; 0: there are none */
    unsigned late;     /* a node that is to restart after the others, from 1; or 0 */
    uint32_t nodes;    /* that have been started */
    struct op *change; /* the last one */
    struct spread_run_counts *counts;
};

static char prefix_of(unsigned key) {
    return "stq"[key % 3];
}

static uint32_t draw(struct run *run, uint32_t bound) {
    return (uint32_t)prng_below(&run->prng, bound);
}

static void expect(struct run *run, bool holds, const struct act *act, const char *what) {
    char text[300];
    const struct front_call *call = act->call;
    (void)snprintf(
        text, sizeof text, "seed %" PRIu64 ": %s: %.*s at n%u in step %u got '%s'", run->seed, what,
        (int)call->command->len, (const char *)call->command->bytes, call->node + 1, act->began,
        call->err == RD_OK ? (const char *)buf_data(&call->reply) : rd_err_text(call->err));
    cluster_expect_true(run->scene.cluster, holds, text);
}

/* ---- clients --------------------------------------------------------------------------------- */

static struct act *send(struct run *run, enum deed deed, unsigned key) {
    static const char *const words[DEEDS][2] = {
        {"SET", "text"}, {"DEL", "text"}, {"GET", "text"}, {"INCR", "count"}, {"RPUSH", "list"}};
    char value[16] = "";
    if (deed == DEED_SET || deed == DEED_PUSH) {
        (void)snprintf(value, sizeof value, " v%u", run->count);
    }
    struct act *act = &run->acts[run->count++];
    *act = (struct act){.deed = deed, .key = key, .began = run->now};
    act->call = fronts_send(run->scene.fronts, draw(run, run->nodes), "%s %c:%s%u%s",
                            words[deed][0], prefix_of(key), words[deed][1], key, value);
    return act;
}

static bool is_acknowledged(const struct act *act) {
    return act->ended != 0 && act->call->err == RD_OK;
}

static bool precedes(const struct act *first, const struct act *second) {
    return is_acknowledged(first) && first->ended <= second->began;
}

static const char *reply_of(const struct act *act) {
    return (const char *)buf_data(&act->call->reply);
}

static int64_t number_of(const struct act *act) {
    return strtoll(reply_of(act), NULL, 10);
}

static bool writes_text(const struct act *act, unsigned key) {
    return act->key == key && act->deed <= DEED_DEL && act->call->op != NULL;
}

/* True if `read` may show what `write` has left; NULL stands for the beginning. */
static bool may_show(const struct run *run, const struct act *write, const struct act *read) {
    for (const struct act *later = run->acts; later < run->acts + run->count; later++) {
        if (writes_text(later, read->key) && precedes(later, read) &&
            (write == NULL || precedes(write, later))) {
            return false;
        }
    }
    return true;
}

/* A read that has used fallback replicas promises nothing. */
static void judge_read(struct run *run, const struct act *read) {
    const bool is_nil = strcmp(reply_of(read), "(nil)") == 0;
    bool is_right = read->call->op->stand_ins > 0 || (is_nil && may_show(run, NULL, read));
    for (unsigned i = 0; i < run->count && !is_right; i++) {
        const struct act *write = &run->acts[i];
        const bool fits =
            is_nil ? write->deed == DEED_DEL
                   : write->deed == DEED_SET && strtoul(reply_of(read) + 1, NULL, 10) == i;
        is_right = fits && writes_text(write, read->key) && may_show(run, write, read);
    }
    expect(run, is_right, read, "a write is lost, or a deleted key is back");
}

/* INCR and RPUSH both reply how many of them have run. */
static void judge_count(struct run *run, const struct act *act) {
    int64_t sent = 0;
    for (const struct act *other = run->acts; other < run->acts + run->count; other++) {
        if (other->deed != act->deed || other->key != act->key) {
            continue;
        }
        sent += other->call->op != NULL;
        if (other != act && is_acknowledged(other)) {
            expect(run, number_of(other) != number_of(act), act, "a number is given twice");
            expect(run, !precedes(other, act) || number_of(other) < number_of(act), act,
                   "an acknowledged command is lost");
        }
    }
    expect(run, number_of(act) >= 1 && number_of(act) <= sent, act, "a command has run twice");
}

static void judge_replies(struct run *run) {
    for (struct act *act = run->acts; act < run->acts + run->count; act++) {
        if (act->ended != 0 || act->call->state != FRONT_CALL_ENDED) {
            continue;
        }
        act->ended = run->now;
        run->counts->held += act->call->was_held;
        expect(run, !act->call->was_held || prefix_of(act->key) != 'q', act, "another key is held");
        if (act->call->err == RD_OK && act->deed >= DEED_GET) {
            run->counts->judged++;
            (act->deed == DEED_GET ? judge_read : judge_count)(run, act);
        }
    }
}

static void judge_list(struct run *run, unsigned key) {
    const struct front_call *call =
        spread_scene_await(&run->scene, fronts_send(run->scene.fronts, 0, "LRANGE %c:list%u 0 -1",
                                                    prefix_of(key), key));
    cluster_expect_true(run->scene.cluster, call->err == RD_OK, "the list can be read");
    struct buf list = {0};
    mem_printf(&list, "%s ", (const char *)buf_data(&call->reply));
    mem_append(&list, "", 1);
    for (unsigned i = 0; i < run->count; i++) {
        const struct act *act = &run->acts[i];
        if (act->deed == DEED_PUSH && act->key == key) {
            char word[16];
            (void)snprintf(word, sizeof word, "v%u ", i);
            const char *found = strstr((const char *)buf_data(&list), word);
            expect(run, found != NULL ? strstr(found + 1, word) == NULL : !is_acknowledged(act),
                   act, "an element is lost, or is there twice");
        }
    }
    buf_free(&list);
}

/* Writes the keys that no client changes, or expects one of them as it was written. */
static void write_resting(struct run *run) {
    for (unsigned i = 0; i < RESTING_KEYS; i++) {
        (void)fronts_send(run->scene.fronts, 0, "RPUSH %c:rest%u a b c d e", prefix_of(i), i);
        cluster_elapse_ms(run->scene.cluster, 50);
        spread_scene_expect(
            &run->scene,
            fronts_send(run->scene.fronts, 0, "PEXPIREAT %c:rest%u " EXPIRES_MS, prefix_of(i), i),
            "1");
    }
}

static void expect_resting(struct run *run, unsigned i) {
    struct spread_scene *s = &run->scene;
    spread_scene_expect(s, fronts_send(s->fronts, 0, "LRANGE %c:rest%u 0 -1", prefix_of(i), i),
                        "a b c d e");
    spread_scene_expect(s, fronts_send(s->fronts, 0, "PEXPIRETIME %c:rest%u", prefix_of(i), i),
                        EXPIRES_MS);
}

/* ---- faults ---------------------------------------------------------------------------------- */

static bool is_changing(const struct run *run) {
    return spread_scene_is_changing(&run->scene, true);
}

static void heal(struct run *run) {
    struct spread_scene *s = &run->scene;
    cluster_heal_all(s->cluster);
    for (uint32_t i = 0; i < run->nodes; i++) {
        store_mem_fail(world_disk(s->world, i)->store, STORE_MEM_COMMIT, RD_OK, 0);
        store_mem_set_disk_state(world_disk(s->world, i)->store, DISK_LOW);
        fronts_let_pass(s->fronts, i, FRONTS_ALL);
        if (world_state(s->world, i) == NODE_PAUSED) {
            world_resume(s->world, i);
        } else if (world_state(s->world, i) == NODE_OFF && i + 1 != run->late) {
            cluster_restart(s->cluster, i + 1);
        }
    }
    run->heals_at = run->late != 0 ? run->now + 1 + draw(run, LATE_STEPS) : 0;
    run->late = 0;
}

static void inflict(struct run *run, enum spread_fault fault, uint32_t node) {
    struct spread_scene *s = &run->scene;
    const uint32_t other = (node + 1 + draw(run, run->nodes - 1)) % run->nodes;
    const enum world_crash how = (enum world_crash)draw(run, CRASH_POWER_WORST + 1);
    if (fault == SPREAD_FAULT_ALL_DIE) {
        for (uint32_t i = 0; i < run->nodes; i++) {
            world_crash(s->world, i, how);
        }
        run->late = draw(run, 2) == 0 ? node + 1 : 0;
    } else if (fault == SPREAD_FAULT_KILL) {
        world_crash(s->world, node, how);
    } else if (fault == SPREAD_FAULT_PAUSE) {
        world_pause(s->world, node);
    } else if (fault == SPREAD_FAULT_ISOLATION) {
        cluster_isolate(s->cluster, node + 1);
    } else if (fault == SPREAD_FAULT_CUT) {
        (draw(run, 2) == 0 ? cluster_cut : cluster_hold)(s->cluster, node + 1, other + 1);
    } else if (fault == SPREAD_FAULT_FAILING_DISK) {
        store_mem_fail(world_disk(s->world, node)->store, STORE_MEM_COMMIT, RD_EFULL, UINT64_MAX);
    } else if (fault == SPREAD_FAULT_FULL_DISK) {
        store_mem_set_disk_state(world_disk(s->world, node)->store, DISK_FULL);
    } else {
        fronts_let_pass(s->fronts, node, draw(run, 8));
    }
}

/* Deaths are twice as likely as the other faults. */
static void hurt(struct run *run) {
    const uint32_t node = draw(run, run->nodes);
    const enum spread_fault fault =
        (enum spread_fault)(draw(run, SPREAD_FAULTS + SPREAD_FAULT_PAUSE) % SPREAD_FAULTS);
    if (world_state(run->scene.world, node) == NODE_RUNNING) {
        run->heals_at = run->now + 1 + draw(run, draw(run, 2) == 0 ? 20 : 160);
        run->counts->faults[fault] += is_changing(run);
        inflict(run, fault, node);
    }
}

static void let_node_join(struct run *run) {
    world_elapse(run->scene.world, draw(run, 40000));
    if (is_changing(run)) {
        run->counts->joins++;
        cluster_restart(run->scene.cluster, ++run->nodes);
    }
}

/* Half of the changes meet faults, often several, within their hold or their sweep. */
static void change(struct run *run) {
    static const char *const prefixes[] = {"s:", "t:", "s: t:"};
    struct spread_scene *s = &run->scene;
    run->counts->changes +=
        run->change != NULL && run->change->answered && run->change->err == RD_OK;
    run->change =
        fronts_change(s->fronts, draw(run, run->nodes),
                      draw(run, 2) == 0 ? CLIENT_SPREAD : CLIENT_UNSPREAD, prefixes[draw(run, 3)]);
    fronts_let_sweep(s->fronts, draw(run, 2) == 0);
    if (run->nodes < world_nodes(s->world) && draw(run, 2) == 0) {
        let_node_join(run);
    }
    if (draw(run, 2) == 0) {
        world_elapse(s->world, draw(run, draw(run, 2) == 0 ? 40000 : 200000));
        hurt(run);
        while (draw(run, 2) == 0) {
            world_elapse(s->world, draw(run, draw(run, 2) == 0 ? 3000 : 100000));
            hurt(run);
        }
    }
}

/* ---- the run --------------------------------------------------------------------------------- */

static void take_step(struct run *run) {
    const unsigned key = draw(run, KEYS);
    if (run->loses_writes) {
        (void)fronts_send(run->scene.fronts, draw(run, run->nodes), "LLEN %c:rest%u",
                          prefix_of(key), key);
    } else {
        (void)send(run, (enum deed)draw(run, DEEDS), key);
    }
    if (run->heals_at != 0 && run->now >= run->heals_at) {
        heal(run);
    } else if (run->heals_at == 0 && draw(run, 25) == 0) {
        change(run);
    } else if (draw(run, 300) == 0) {
        hurt(run);
    }
    world_elapse(run->scene.world, draw(run, 2) == 0 ? draw(run, 2 * STEP_US) : 500);
    run->now++;
    judge_replies(run);
}

static void finish(struct run *run) {
    struct spread_scene *s = &run->scene;
    run->late = 0;
    heal(run);
    cluster_form(s->cluster);
    cluster_elapse_ms(s->cluster, 2 * (uint64_t)SPREAD_SCENE_NOTICE_MS);
    spread_scene_settle(s);
    run->now++;
    judge_replies(run);
    for (unsigned key = 0; key < KEYS; key++) {
        for (enum deed deed = DEED_GET; deed < DEEDS; deed++) {
            const struct act *act = send(run, deed, key);
            expect(run, spread_scene_await(s, act->call)->err == RD_OK, act, "it fails in the end");
        }
    }
    run->now++;
    judge_replies(run);
    for (unsigned key = 0; key < KEYS; key++) {
        judge_list(run, key);
    }
    for (unsigned i = 0; i < RESTING_KEYS; i++) {
        expect_resting(run, i);
    }
}

void spread_run(uint64_t seed, struct spread_run_counts *counts) {
    struct run *run = mem_zero(sizeof *run);
    struct world_conf conf = spread_scene_conf();
    prng_seed(&run->prng, seed);
    run->seed = conf.seed = seed;
    run->counts = counts;
    run->now = 1;
    run->loses_writes = seed % 4 == 0;
    conf.disk.sync_us = run->loses_writes ? 1000000 : 0;
    conf.disk.commit_mean_us = draw(run, 2000);
    conf.network.delay_mean_us = draw(run, 2000);
    conf.turn_us = draw(run, 300);
    conf.memory = draw(run, 2) == 0;
    conf.node.tombstone_grace_ms = draw(run, 2) == 0 ? 1 : conf.node.tombstone_grace_ms;
    conf.node.holds_read_leases = draw(run, 2) == 0;
    run->nodes = SPREAD_SCENE_NODES;
    conf.nodes += seed % 3 == 0;
    conf.check_every = 0; /* the runs of fuzz.h check the nodes' invariants */
    run->scene = spread_scene_begin(&conf);
    write_resting(run);
    cluster_elapse_ms(run->scene.cluster, 3000);
    for (unsigned step = 0; step < STEPS; step++) {
        take_step(run);
    }
    finish(run);
    spread_scene_end(&run->scene);
    free(run);
}
