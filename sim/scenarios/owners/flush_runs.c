/* See flush_runs.h. */
#include "sim/scenarios/owners/flush_runs.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replication/node/node.h"
#include "replication/values/ring/database.h"
#include "sim/cluster.h"
#include "sim/world/parts/mem.h"
#include "sim/world/reply.h"

enum { SEEDS = 8, LONG_SEEDS = 150, STEPS = 1500, STEP_MS = 5, CLIENTS = 60, MOST_NODES = 5 };
enum { DATABASE = 1, KEYS = 100, MOST_CALLS = STEPS + MOST_NODES * KEYS, TEXT_BYTES = 160 };

#define SKEW_MS 900 /* of each clock, at most */

/* That of a key is its number modulo KINDS. */
enum { STRING, HASH, LIST, SCRIPT, SIBLINGS, KINDS };

/* A write's number is its index among the calls. */
struct call {
    const struct op *op;
    unsigned key;
    bool is_write;
};

/* In true time. */
struct flush {
    uint64_t began_us;
    uint64_t stamped_us; /* it has asked for the truncation; 0: not yet, or that has not run */
    uint64_t ended_us;   /* 0: not yet */
    bool is_done;        /* it has been acknowledged */
};

/* With LATE_ENTRIES each fault keeps the owner's frames from one follower, until that has heard of
 * a flush from the others, and has swept. It has no clients meanwhile, so it begins no takeover. */
enum fault_mix { ANY_FAULTS, LATE_ENTRIES };

struct run {
    struct cluster *cluster;
    struct world *world;
    struct prng prng;
    uint64_t seed;
    uint64_t script_us; /* so long each script runs */
    unsigned nodes;
    struct call calls[MOST_CALLS];
    unsigned call_count;
    const struct op *clients[CLIENTS]; /* the last op of each; or NULL */
    struct flush flushes[STEPS];
    unsigned flush_count;
    const struct op *flushing; /* the last step of a flush that is under way; or NULL */
    uint64_t hold;             /* of that flush */
    unsigned victim;           /* of the fault at hand; 0: there is none */
    enum fault_mix mix;
    unsigned flushes_before; /* that fault */
};

static unsigned draw(struct run *run, unsigned below) {
    return (unsigned)prng_below(&run->prng, below);
}

static bool is_acknowledged(const struct op *op) {
    return op->answered && op->err == RD_OK &&
           (op->command == NULL || !reply_has_error(op->result));
}

static bool may_have_run(const struct op *op) {
    return op->err == RD_OK || op->err == RD_EUNKNOWN || op->err == RD_ECLOSED;
}

/* ---- clients --------------------------------------------------------------------------------- */

static void write_command(const struct call *call, unsigned number, char text[TEXT_BYTES]) {
    static const char *const forms[KINDS][2][2] = {
        [STRING] = {{"GET", ""}, {"APPEND", ""}},
        [HASH] = {{"HKEYS", ""}, {"HSET", " x"}},
        [LIST] = {{"LRANGE", " 0 -1"}, {"RPUSH", ""}},
        [SCRIPT] = {{"GET", ""}, {"EVAL \"return redis.call('append', KEYS[1], ARGV[1])\" 1", ""}}};
    const char *const *form = forms[call->key % KINDS][call->is_write];
    char value[16] = "";
    if (call->is_write) {
        (void)snprintf(value, sizeof value, " #%u", number);
    }
    (void)snprintf(text, TEXT_BYTES, "%s k%u%s%s", form[0], call->key, value, form[1]);
}

/* A DYNSET has no context, and so keeps all values. */
static struct op *ask(struct run *run, unsigned node, unsigned key, bool is_write) {
    struct call *call = &run->calls[run->call_count];
    struct op request = {.node = node - 1, .database = DATABASE, .shuns_replicas = !is_write};
    struct buf name = {0};
    char text[TEXT_BYTES];
    *call = (struct call){.key = key, .is_write = is_write};
    if (key % KINDS != SIBLINGS) {
        write_command(call, run->call_count, text);
        request.command = mem_blob(text, strlen(text));
    } else {
        (void)snprintf(text, sizeof text, "k%u", key);
        mem_must(database_append_key(&name, DATABASE, resp_slice_text(text)));
        (void)snprintf(text, sizeof text, "#%u", run->call_count);
        request = (struct op){.kind = is_write ? CLIENT_WRITE : CLIENT_READ,
                              .node = node - 1,
                              .key = mem_blob(buf_data(&name), buf_len(&name)),
                              .value = is_write ? mem_blob(text, strlen(text)) : NULL,
                              .with_context = is_write};
    }
    struct op *op = cluster_ask(run->cluster, &request);
    call->op = op;
    run->call_count++;
    blob_unref(request.command);
    blob_unref(request.key);
    blob_unref(request.value);
    buf_free(&name);
    return op;
}

/* Most calls are about the first keys, so these grow; the others are mostly absent. The node with
 * the fault is asked most. */
static void serve_client(struct run *run) {
    const struct op **last = &run->clients[draw(run, CLIENTS)];
    if (*last == NULL || (*last)->answered) {
        const unsigned node =
            run->victim != 0 && draw(run, 4) == 0 ? run->victim : 1 + draw(run, run->nodes);
        const unsigned key = draw(run, draw(run, 2) == 0 ? KEYS : 2 * KINDS);
        if (run->mix == ANY_FAULTS || node != run->victim) {
            *last = ask(run, node, key, draw(run, 2) == 0);
        }
    }
}

static void ask_flush_step(struct run *run, enum client_op kind, uint32_t node, uint64_t hold) {
    const struct op request = {.kind = kind, .node = node, .database = DATABASE, .hold = hold};
    run->flushing = cluster_ask(run->cluster, &request);
}

/* As a server does it: it holds the database, truncates it, and ends the hold. */
static void advance_flush(struct run *run) {
    const struct op *last = run->flushing;
    struct flush *flush = &run->flushes[run->flush_count - 1];
    if (last->kind == CLIENT_TRUNCATE) {
        ask_flush_step(run, CLIENT_HOLD, last->node, run->hold);
        flush->is_done = last->err == RD_OK;
        flush->stamped_us = may_have_run(last) ? flush->stamped_us : 0;
        flush->ended_us = world_now_us(run->world);
    } else if (last->hold == 0 && last->err == RD_OK && last->number != 0) {
        run->hold = last->number;
        flush->stamped_us = world_now_us(run->world);
        ask_flush_step(run, CLIENT_TRUNCATE, last->node, run->hold);
    } else {
        run->flushing = NULL;
    }
}

static void serve_flusher(struct run *run, bool begins) {
    const unsigned node = 1 + draw(run, run->nodes);
    if (run->flushing != NULL && run->flushing->answered) {
        advance_flush(run);
    } else if (run->flushing == NULL && begins && node != run->victim) {
        run->flushes[run->flush_count++].began_us = world_now_us(run->world);
        ask_flush_step(run, CLIENT_HOLD, node - 1, 0);
    }
}

/* ---- faults ---------------------------------------------------------------------------------- */

static void end_fault(struct run *run) {
    cluster_heal_all(run->cluster);
    world_disk(run->world, run->victim - 1)->slow_commit_us = 0;
    if (world_state(run->world, run->victim - 1) == NODE_OFF) {
        cluster_restart(run->cluster, run->victim);
    }
    run->victim = 0;
}

/* `other`, if no node but `victim` owns the database. */
static unsigned find_owner(const struct run *run, unsigned victim, unsigned other) {
    for (unsigned node = 1; node <= run->nodes; node++) {
        if (node != victim && node_database(world_node(run->world, node - 1), DATABASE).is_leader) {
            return node;
        }
    }
    return other;
}

static void begin_fault(struct run *run) {
    const unsigned victim = run->victim = 1 + draw(run, run->nodes);
    const unsigned other = (victim + draw(run, run->nodes - 1)) % run->nodes + 1;
    run->flushes_before = run->flush_count;
    switch (run->mix == LATE_ENTRIES ? 3 : draw(run, 8)) {
    case 0:
        cluster_crash_losing_unsynced(run->cluster, victim);
        break;
    case 1:
        cluster_isolate(run->cluster, victim);
        break;
    case 2:
        world_disk(run->world, victim - 1)->slow_commit_us = 100000;
        break;
    case 3:
    case 4:
        cluster_hold(run->cluster, find_owner(run, victim, other), victim);
        break;
    default:
        for (unsigned node = 1; node <= run->nodes; node++) {
            if (node != victim) {
                cluster_hold(run->cluster, node, victim);
            }
        }
    }
}

static bool is_fault_over(struct run *run) {
    if (run->mix == ANY_FAULTS) {
        return draw(run, run->flushing != NULL ? 400 : 40) == 0;
    }
    const struct unswept *unswept = node_live(world_node(run->world, run->victim - 1))->unswept;
    return run->flush_count > run->flushes_before && run->flushing == NULL && unswept->count == 0;
}

/* A flush begins in one of so many steps. */
static unsigned steps_per_flush(const struct run *run, bool is_new_fault) {
    if (run->victim == 0) {
        return 300;
    }
    return run->mix == LATE_ENTRIES ? 10 : is_new_fault ? 3 : 50;
}

/* ---- the judge ------------------------------------------------------------------------------- */

/* Sets `shown[number]` for each write that the read shows. */
static void find_shown(const struct op *read, bool shown[MOST_CALLS]) {
    struct buf text = {0};
    if (read->command != NULL) {
        reply_text(read->result, &text);
    }
    for (uint32_t i = 0; read->command == NULL && i < read->object.count; i++) {
        const struct blob *value = read->object.siblings[i].value;
        mem_must(buf_append(&text, value->bytes, value->len));
    }
    mem_must(buf_append(&text, "", 1));
    for (const char *at = (const char *)buf_data(&text); (at = strchr(at, '#')) != NULL;) {
        shown[strtoul(++at, NULL, 10)] = true;
    }
    buf_free(&text);
}

/* No majority has seen a DYNSET that rests on a fallback replica, so its clock decides. A DYNGET
 * that rests on one may miss a flush, as it may any deletion. */
static bool must_be_gone(const struct run *run, const struct op *write, const struct op *read) {
    const uint64_t written_us = write->answered_us + (write->stand_ins > 0 ? 2000 * SKEW_MS : 0);
    for (const struct flush *at = run->flushes; at < run->flushes + run->flush_count; at++) {
        if (at->is_done && written_us < at->began_us && at->ended_us <= read->asked_us) {
            return read->command != NULL || read->stand_ins == 0;
        }
    }
    return false;
}

/* A script writes when it ends. A DYNSET is not held, so after a flush that has failed the skewed
 * clocks decide. Fallback replicas promise no fresh read. */
static bool must_be_there(const struct run *run, const struct op *write, const struct op *read) {
    const bool is_script = write->command != NULL && write->command->bytes[0] == 'E';
    const uint64_t written_us = write->asked_us + (is_script ? run->script_us : 0);
    for (const struct flush *at = run->flushes; at < run->flushes + run->flush_count; at++) {
        const uint64_t skew_us = !at->is_done && write->command == NULL ? 2000 * SKEW_MS : 0;
        if (at->stamped_us != 0 && at->stamped_us <= read->answered_us &&
            at->ended_us + skew_us > written_us) {
            return false;
        }
    }
    return write->answered_us < read->asked_us &&
           (read->command != NULL || write->stand_ins + read->stand_ins == 0);
}

static void fail(const struct run *run, const char *what, unsigned write, unsigned read) {
    char text[TEXT_BYTES];
    (void)snprintf(text, sizeof text, "seed %" PRIu64 ": write %u of k%u %s at read %u", run->seed,
                   write, run->calls[write].key, what, read);
    cluster_expect_true(run->cluster, false, text);
}

static void judge_read(const struct run *run, unsigned number) {
    const struct call *read = &run->calls[number];
    bool shown[MOST_CALLS] = {0};
    find_shown(read->op, shown);
    for (unsigned i = 0; i < number; i++) {
        const struct call *write = &run->calls[i];
        if (!write->is_write || write->key != read->key || !is_acknowledged(write->op)) {
            continue;
        }
        if (shown[i] ? must_be_gone(run, write->op, read->op)
                     : must_be_there(run, write->op, read->op)) {
            fail(run, shown[i] ? "came back" : "is lost", i, number);
        }
    }
}

static void judge(struct run *run) {
    (void)cluster_repair(run->cluster);
    for (unsigned key = 0; key < KEYS; key++) {
        struct op *read = ask(run, 1 + draw(run, run->nodes), key, false);
        cluster_expect_outcome(run->cluster, read, RD_OK);
    }
    for (unsigned i = 0; i < run->call_count; i++) {
        if (!run->calls[i].is_write && is_acknowledged(run->calls[i].op)) {
            judge_read(run, i);
        }
    }
}

struct store_look {
    struct truncations swept;
    unsigned covered_count;
};

static void look_at_row(void *arg, enum store_space space, const struct store_row *row) {
    struct store_look *look = arg;
    look->covered_count +=
        space == STORE_OBJECTS && row->value != NULL &&
        truncations_cover_row(&look->swept, (struct resp_slice){row->key, row->key_len},
                              (struct resp_slice){row->value->bytes, row->value->len});
}

static void judge_store(struct run *run, uint32_t node) {
    const uint32_t index = truncation_index(DATABASE);
    const struct unswept *unswept = node_live(world_node(run->world, node))->unswept;
    struct store_look look = {.swept.has_any = !unswept_has(unswept, DATABASE)};
    char text[TEXT_BYTES];
    look.swept.stamps[index] = unswept->databases[index].stamp;
    store_mem_each(world_disk(run->world, node)->store, look_at_row, &look);
    (void)snprintf(text, sizeof text, "seed %" PRIu64 ": no row came back behind a sweep",
                   run->seed);
    cluster_expect_true(run->cluster, look.covered_count == 0, text);
}

/* ---- a run ----------------------------------------------------------------------------------- */

/* Followers store rows blindly only if these are in memory. */
static void begin_run(struct run *run) {
    struct world_conf conf;
    prng_seed(&run->prng, run->seed);
    run->nodes = draw(run, 3) == 0 ? MOST_NODES : 3;
    cluster_conf(&conf, run->nodes);
    conf.seed = run->seed;
    conf.node.databases = 16;
    conf.node.trace = false;
    conf.node.max_siblings = STEPS;
    conf.node.long_work_nodes = 4;
    conf.script_us = run->script_us = 1000 + draw(run, 300000);
    conf.answer_us = 60000000;
    conf.memory = conf.resident = draw(run, 3) != 0;
    run->cluster = cluster_make(&conf);
    run->world = cluster_world(run->cluster);
    for (unsigned node = 1; node <= run->nodes; node++) {
        cluster_skew_ms(run->cluster, node, (int64_t)draw(run, 2 * SKEW_MS) - SKEW_MS);
    }
    cluster_form(run->cluster);
    cluster_set(run->cluster, 1, "founded", "yes");
    cluster_elapse_ms(run->cluster, 1000);
}

/* Returns how many flushes were acknowledged. */
static unsigned tell_seed(uint64_t seed, enum fault_mix mix) {
    struct run *run = mem_zero(sizeof *run);
    unsigned done = 0;
    run->seed = seed;
    run->mix = mix;
    begin_run(run);
    for (unsigned step = 0; step < STEPS || run->flushing != NULL; step++) {
        if (step < STEPS) {
            serve_client(run);
        }
        const bool had_fault = run->victim != 0;
        if (had_fault ? is_fault_over(run) : draw(run, 40) == 0) {
            (run->victim != 0 ? end_fault : begin_fault)(run);
        }
        const bool is_new_fault = !had_fault && run->victim != 0;
        serve_flusher(run, step < STEPS && draw(run, steps_per_flush(run, is_new_fault)) == 0);
        if (world_state(run->world, step % run->nodes) == NODE_RUNNING && draw(run, 4) == 0) {
            judge_store(run, step % run->nodes);
        }
        cluster_elapse_ms(run->cluster, STEP_MS);
    }
    if (run->victim != 0) {
        end_fault(run);
    }
    cluster_elapse_ms(run->cluster, 6000);
    judge(run);
    for (unsigned i = 0; i < run->flush_count; i++) {
        done += run->flushes[i].is_done;
    }
    cluster_stop(&run->cluster);
    free(run);
    return done;
}

void flush_runs_tell(void) {
    const char *given = getenv("RD_FIRST_SEED");    /* NOLINT(concurrency-mt-unsafe): one thread */
    const bool is_long = getenv("RD_LONG") != NULL; /* NOLINT(concurrency-mt-unsafe) */
    const uint64_t first = given != NULL ? strtoull(given, NULL, 10) : 1;
    struct world_conf conf;
    cluster_conf(&conf, 3);
    const unsigned count = is_long || conf.node.planted_bug != PLANTED_NONE ? LONG_SEEDS : SEEDS;
    unsigned done = tell_seed(239, ANY_FAULTS); /* an owner's read waits across a truncation */
    for (unsigned i = 0; i < count; i++) {
        done += tell_seed(first + i, ANY_FAULTS);
        done += i % 4 == 0 ? tell_seed(first + i, LATE_ENTRIES) : 0;
    }
    assert(done >= 2 * count); /* else the runs show little */
}
