/* Random runs in which prefixes are spread and brought back, while nodes are killed, paused, cut
 * off and restarted all at once, disks fill, and a node joins. Clients judge each reply:
 *
 *     a string    shows the last acknowledged SET or DEL, or one that has no answer
 *     a counter   gives no number twice, and none below an acknowledged one
 *     a list      has each acknowledged element once, and no element twice
 *
 * Keys that no client writes keep their values and TTLs, also through power failures with
 * `appendfsync everysec`. After the faults each change ends. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sim/servers/kernel/tcp.h"
#include "sim/servers/scenarios/scenarios.h"
#include "sim/servers/scenarios/spread_scene.h"
#include "sim/world/parts/mem.h"

enum { STEPS = 1200, MOST_STEPS = 4 * STEPS };
enum { STEP_US = 25000, KEYS = 12, RESTING_KEYS = 40, LATE_STEPS = 300, SYNC_STEPS = 80 };

#define EXPIRES_MS "4102444800000" /* in the year 2100 */

enum deed { DEED_SET, DEED_DEL, DEED_GET, DEED_INCR, DEED_PUSH, DEEDS };

/* One command. Its index is the value that it writes. Times are counted in steps. */
struct act {
    enum deed deed;
    unsigned key;
    unsigned began, ended; /* `ended` 0: it has not */
    struct scene_call *call;
};

enum spread_fault {
    SPREAD_FAULT_ALL_DIE, /* they come back together, or one after the other */
    SPREAD_FAULT_KILL,
    SPREAD_FAULT_PAUSE,
    SPREAD_FAULT_ISOLATION,
    SPREAD_FAULT_CUT,
    SPREAD_FAULT_FAILING_DISK,
    SPREAD_FAULT_FULL_DISK,
    SPREAD_FAULT_STALLED_MOVER,
    SPREAD_FAULTS
};

struct run {
    struct scene scene;
    bool loses_writes; /* disks sync rarely, and power fails: so clients only read */
    bool may_join;     /* a seventh node */
    struct act acts[MOST_STEPS + 3 * KEYS];
    unsigned count, now;
    unsigned heals_at; /* the step at which the present faults end; 0: there are none */
    int late;          /* a node that is to restart after the others; or 0 */
    unsigned faults;   /* that have begun while keys were held or moved */
};

static char prefix_of(unsigned key) {
    return "stq"[key % 3];
}

static uint32_t draw(struct run *run, uint32_t bound) {
    return (uint32_t)kernel_draw(&run->scene.site->kernel, 0, bound - 1);
}

static void elapse_up_to(struct run *run, uint64_t us) {
    fiber_rest(&run->scene.site->kernel, 0, us);
}

static void expect(struct run *run, bool holds, const struct act *act, const char *what) {
    const struct scene_call *call = act->call;
    if (!holds) {
        site_fail(run->scene.site, "%s: %.*s at n%d in step %u got '%s'", what,
                  (int)call->command->len, (const char *)call->command->bytes, call->node,
                  act->began, call->reply);
    }
}

/* ---- clients --------------------------------------------------------------------------------- */

static struct act *send_act(struct run *run, enum deed deed, unsigned key) {
    static const char *const words[DEEDS][2] = {
        {"SET", "text"}, {"DEL", "text"}, {"GET", "text"}, {"INCR", "count"}, {"RPUSH", "list"}};
    char value[16] = "";
    if (deed == DEED_SET || deed == DEED_PUSH) {
        (void)snprintf(value, sizeof value, " v%u", run->count);
    }
    struct act *act = &run->acts[run->count++];
    *act = (struct act){.deed = deed, .key = key, .began = run->now};
    act->call = scene_send(&run->scene, site_draw_node(run->scene.site, 0), "%s %c:%s%u%s",
                           words[deed][0], prefix_of(key), words[deed][1], key, value);
    return act;
}

static bool is_acknowledged(const struct act *act) {
    return act->ended != 0 && act->call->is_ok;
}

static bool precedes(const struct act *first, const struct act *second) {
    return is_acknowledged(first) && first->ended <= second->began;
}

static const char *reply_of(const struct act *act) {
    return act->call->reply;
}

static int64_t number_of(const struct act *act) {
    return strtoll(reply_of(act), NULL, 10);
}

static bool writes_text(const struct act *act, unsigned key) {
    return act->key == key && act->deed <= DEED_DEL && act->call->may_have_run;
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

static void judge_read(struct run *run, const struct act *read) {
    const bool is_nil = strcmp(reply_of(read), "(nil)") == 0;
    bool is_right = is_nil && may_show(run, NULL, read);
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
        sent += other->call->may_have_run;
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
        if (act->ended != 0 || !act->call->has_ended) {
            continue;
        }
        act->ended = run->now;
        if (act->call->is_ok && act->deed >= DEED_GET) {
            (act->deed == DEED_GET ? judge_read : judge_count)(run, act);
        }
    }
}

static void judge_list(struct run *run, unsigned key) {
    const struct scene_call *call = scene_await(
        &run->scene, scene_send(&run->scene, 1, "LRANGE %c:list%u 0 -1", prefix_of(key), key));
    scene_expect_true(&run->scene, call->is_ok, "the list can be read");
    struct buf list = {0};
    mem_printf(&list, "%s ", call->reply);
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
    const struct scene *s = &run->scene;
    for (unsigned i = 0; i < RESTING_KEYS; i++) {
        scene_expect(s, scene_send(s, 1, "RPUSH %c:rest%u a b c d e", prefix_of(i), i), "5");
        scene_expect(s, scene_send(s, 1, "PEXPIREAT %c:rest%u " EXPIRES_MS, prefix_of(i), i), "1");
    }
    scene_elapse_ms(s, 100);
    scene_sync(s);
}

static void expect_resting(struct run *run, unsigned i) {
    const struct scene *s = &run->scene;
    scene_expect(s, scene_send(s, 1, "LRANGE %c:rest%u 0 -1", prefix_of(i), i), "a b c d e");
    scene_expect(s, scene_send(s, 1, "PEXPIRETIME %c:rest%u", prefix_of(i), i), EXPIRES_MS);
}

/* ---- faults ---------------------------------------------------------------------------------- */

static bool is_changing(const struct run *run) {
    return spread_scene_is_changing(&run->scene, true);
}

static void heal(struct run *run) {
    const struct scene *s = &run->scene;
    scene_heal(s);
    for (int node = 1; node <= s->site->node_count; node++) {
        store_mem_fail(scene_taps(s, node)->disk, STORE_MEM_COMMIT, RD_OK, 0);
        store_mem_set_disk_state(scene_taps(s, node)->disk, DISK_LOW);
        spread_scene_let_pass(s, node, TAPS_ALL);
        s->site->kernel.hosts[node].is_paused = false;
        if (s->site->nodes[node].process == NULL && node != run->late) {
            site_start(s->site, node);
        }
    }
    run->heals_at = run->late != 0 ? run->now + 1 + draw(run, LATE_STEPS) : 0;
    run->late = 0;
}

/* Its power may fail. */
static void crash(struct run *run, int node) {
    const size_t unsynced = store_mem_unsynced(scene_taps(&run->scene, node)->disk);
    const size_t kept[] = {SIZE_MAX, 0, draw(run, (uint32_t)unsynced + 1)};
    scene_crash(&run->scene, node, kept[draw(run, 3)]);
}

static void inflict(struct run *run, enum spread_fault fault, int node) {
    const struct scene *s = &run->scene;
    struct kernel *kernel = &s->site->kernel;
    if (fault == SPREAD_FAULT_ALL_DIE) {
        for (int each = 1; each <= s->site->node_count; each++) {
            crash(run, each);
        }
        run->late = draw(run, 2) == 0 ? node : 0;
    } else if (fault == SPREAD_FAULT_KILL) {
        crash(run, node);
    } else if (fault == SPREAD_FAULT_PAUSE) {
        kernel->hosts[node].is_paused = true;
    } else if (fault == SPREAD_FAULT_ISOLATION) {
        site_isolate(s->site, node, true);
    } else if (fault == SPREAD_FAULT_CUT && draw(run, 2) == 0) {
        kernel_cut(kernel, node, site_draw_node(s->site, node), true);
    } else if (fault == SPREAD_FAULT_CUT) {
        tcp_stall(kernel, node, site_draw_node(s->site, node), draw(run, 2 * SECOND));
    } else if (fault == SPREAD_FAULT_FAILING_DISK) {
        store_mem_fail(scene_taps(s, node)->disk, STORE_MEM_COMMIT, RD_EFULL, UINT64_MAX);
    } else if (fault == SPREAD_FAULT_FULL_DISK) {
        store_mem_set_disk_state(scene_taps(s, node)->disk, DISK_FULL);
    } else {
        spread_scene_let_pass(s, node, draw(run, 8));
    }
}

/* Deaths are twice as likely as the other faults. */
static void hurt(struct run *run) {
    const int node = site_draw_node(run->scene.site, 0);
    const enum spread_fault fault =
        (enum spread_fault)(draw(run, SPREAD_FAULTS + SPREAD_FAULT_PAUSE) % SPREAD_FAULTS);
    if (scene_runs(&run->scene, node)) {
        kernel_trace(&run->scene.site->kernel, "step %u: fault %d at n%d", run->now, fault, node);
        run->heals_at = run->now + 1 + draw(run, draw(run, 2) == 0 ? 20 : 160);
        run->faults += is_changing(run);
        inflict(run, fault, node);
    }
}

static void let_node_join(struct run *run) {
    elapse_up_to(run, 10 * MS);
    if (is_changing(run)) {
        run->may_join = false;
        site_start(run->scene.site, SCENE_NODES + 1);
    }
}

/* Half of the changes meet faults, often several, within their hold or their sweep. */
static void change(struct run *run) {
    static const char *const prefixes[] = {"s:", "t:", "s: t:"};
    const struct scene *s = &run->scene;
    const int node = site_draw_node(s->site, 0);
    const char *verb = draw(run, 2) == 0 ? "SPREAD" : "UNSPREAD";
    (void)scene_send(s, node, "DYNCLUSTER %s %s", verb, prefixes[draw(run, 3)]);
    spread_scene_let_sweep(s, draw(run, 2) == 0);
    if (run->may_join && draw(run, 2) == 0) {
        let_node_join(run);
    }
    if (draw(run, 2) == 0) {
        elapse_up_to(run, draw(run, 2) == 0 ? 10 * MS : 100 * MS);
        hurt(run);
        while (draw(run, 2) == 0) {
            elapse_up_to(run, draw(run, 2) == 0 ? MS : 50 * MS);
            hurt(run);
        }
    }
}

/* ---- the run --------------------------------------------------------------------------------- */

static void take_step(struct run *run) {
    const unsigned key = draw(run, KEYS);
    if (run->loses_writes) {
        (void)scene_send(&run->scene, site_draw_node(run->scene.site, 0), "LLEN %c:rest%u",
                         prefix_of(key), key);
    } else {
        (void)send_act(run, (enum deed)draw(run, DEEDS), key);
    }
    if (run->heals_at != 0 && run->now >= run->heals_at) {
        heal(run);
    } else if (run->heals_at == 0 && draw(run, 25) == 0) {
        change(run);
    } else if (draw(run, 300) == 0) {
        hurt(run);
    }
    elapse_up_to(run, draw(run, 2) == 0 ? 2 * STEP_US : MS);
    if (run->now % SYNC_STEPS == 0) {
        scene_sync(&run->scene);
    }
    run->now++;
    judge_replies(run);
}

static void finish(struct run *run) {
    const struct scene *s = &run->scene;
    run->late = 0;
    heal(run);
    scene_form(s);
    scene_elapse_ms(s, 2 * (uint64_t)SCENE_NOTICE_MS);
    spread_scene_settle(s);
    run->now++;
    judge_replies(run);
    for (unsigned key = 0; key < KEYS; key++) {
        for (enum deed deed = DEED_GET; deed < DEEDS; deed++) {
            const struct act *act = send_act(run, deed, key);
            expect(run, scene_await(s, act->call)->is_ok, act, "it fails in the end");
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

static void tell_random_changes(struct site *site, bool loses_writes) {
    struct run *run = mem_zero(sizeof *run);
    const bool has_grace = kernel_chance(&site->kernel, 2);
    const bool has_leases = kernel_chance(&site->kernel, 2);
    char settings[64];
    (void)snprintf(settings, sizeof settings, "%s %s", has_grace ? "" : "--tombstone-grace 1",
                   has_leases ? "" : "--read-leases no");
    run->scene =
        scene_begin(site, (struct scene_conf){.settings = settings, .syncs_rarely = loses_writes});
    run->now = 1;
    run->loses_writes = loses_writes;
    run->may_join = draw(run, 3) == 0;
    write_resting(run);
    for (unsigned step = 0; step < STEPS || run->faults == 0; step++) {
        scene_expect_true(&run->scene, step < MOST_STEPS, "a fault meets a change");
        take_step(run);
    }
    finish(run);
    free(run);
}

static void tell_with_writes(struct site *site) {
    tell_random_changes(site, false);
}

static void tell_with_power_failures(struct site *site) {
    tell_random_changes(site, true);
}

const struct site_scenario scenarios_of_random_changes[] = {
    {"spread_under_many_faults", "nothing is lost or repeated, whatever fails while keys move",
     tell_with_writes},
    {"spread_under_power_failures", "keys that only move survive power failures",
     tell_with_power_failures},
    {0}};
