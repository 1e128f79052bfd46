/* The replies of a run without faults are those of one node that runs the same commands one after
 * the other.
 *
 * Their order is that in which the cluster has last computed them, and each is run at that time. A
 * read is not computed at a home replica. It has to match one of the states between the last write
 * that was acknowledged before it and the last one that was computed before its reply. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/bounds.h"
#include "sim/apps/check_apps.h"
#include "sim/world/commands.h"
#include "sim/world/parts/clock.h"
#include "sim/world/parts/mem.h"
#include "sim/world/reply.h"

#define FORM_US 1000000
#define ANSWER_US 1000000

struct placed {
    const struct app_call *call;
    uint64_t at_us, rank; /* the order: by time, then by rank */
    bool matched;         /* of a read */
    bool is_time_only;    /* among the writes: time passes until a read, and nothing is run */
};

struct replay {
    struct audit *audit;
    struct world *one;             /* owned: the cluster of one node */
    struct placed *writes, *reads; /* owned */
    size_t write_count, write_cap, read_count, read_cap;
};

/* ---- the order ------------------------------------------------------------------------------- */

static const struct computation *last_computation(const struct app_call *call) {
    const size_t count = call->op != NULL ? call->op->computation_count : 0;
    return count > 0 ? &call->op->computations[count - 1] : NULL;
}

/* The clock of a job stands still from its start. So if a key has expired before the job's thread
 * came to run, the job belongs in the millisecond in which it began. */
static uint64_t effective_us(const struct computation *computation) {
    if (!computation->is_in_job ||
        computation->expires_ms > (CLOCK_EPOCH_US + computation->at_us) / 1000) {
        return computation->at_us;
    }
    return least(computation->at_us, (computation->node_ms + 1) * 1000 - 1 - CLOCK_EPOCH_US);
}

static struct placed place(const struct app_call *call) {
    const struct computation *last = last_computation(call);
    if (last == NULL) {
        return (struct placed){.call = call, .at_us = call->op->asked_us};
    }
    return (struct placed){.call = call, .at_us = effective_us(last), .rank = last->number};
}

static int by_place(const void *left, const void *right) {
    const struct placed *a = left, *b = right;
    if (a->at_us != b->at_us) {
        return a->at_us < b->at_us ? -1 : 1;
    }
    if (a->rank != b->rank) {
        return a->rank < b->rank ? -1 : 1;
    }
    return a->call->id < b->call->id ? -1 : a->call->id > b->call->id;
}

static void add(struct placed **items, size_t *count, size_t *cap, struct placed item) {
    *items = mem_grow(*items, cap, *count + 1, sizeof item);
    (*items)[(*count)++] = item;
}

/* A job takes effect between its run and its reply, and reads pass it (long_command.h). A follower
 * with a lease likewise computes a read before it has heard of an unanswered write. So the time of
 * such a read's computation does not tell its place. */
static bool may_pass_a_write(const struct app *app, const struct app_call *call) {
    const struct computation *read = last_computation(call);
    for (size_t i = 0; read != NULL && call->op->only_reads && i < app->count; i++) {
        const struct op *op = app->calls[i]->op;
        const struct computation *other = last_computation(app->calls[i]);
        if (other != NULL && (other->is_in_job || (other->node != read->node && !op->only_reads)) &&
            (other->number <= read->number || effective_us(other) < read->at_us) &&
            read->at_us <= op->answered_us) {
            return true;
        }
    }
    return false;
}

/* One that was computed may have found a key expired, without any write since. */
static void add_read(struct replay *replay, const struct app_call *call) {
    struct placed read = place(call);
    add(&replay->reads, &replay->read_count, &replay->read_cap, read);
    if (call->op->kind != CLIENT_READ) {
        read.is_time_only = true;
        add(&replay->writes, &replay->write_count, &replay->write_cap, read);
    }
}

static void collect(struct replay *replay, const struct app *app) {
    replay->audit->app = app;
    for (size_t i = 0; i < app->count; i++) {
        const struct app_call *call = app->calls[i];
        if (!call_has_reply(call)) {
            audit_violated(replay->audit, call, "refused: without any fault a command got: %s",
                           call->op != NULL ? call->op->text : "nothing");
        } else if (app->is_strict || app->is_replayed) {
            continue; /* the model gives its reply */
        } else if (call->op->kind == CLIENT_READ || may_pass_a_write(app, call)) {
            add_read(replay, call);
        } else {
            add(&replay->writes, &replay->write_count, &replay->write_cap, place(call));
        }
    }
}

/* ---- one node -------------------------------------------------------------------------------- */

/* It takes no time for anything. */
static struct world *one_node(const struct plan *plan) {
    struct world_conf conf;
    world_conf_default(&conf, 1, plan->seed);
    conf.disk = (struct disk_conf){0};
    conf.turn_us = conf.check_every = 0;
    conf.memory = conf.resident = true;
    conf.node.n = conf.node.r = conf.node.w = 1;
    struct world *world = world_new(&conf);
    mem_must(world_start(world, 0));
    world_elapse(world, FORM_US);
    return world;
}

static const struct blob *reply_of_one_node(struct world *one, const struct app_call *call) {
    const struct op request = {.command = commands_with_drawn_id(call->op, call->op->result),
                               .database = call->app->database};
    const struct op *op = world_ask(one, &request);
    while (!op->answered && world_step(one, op->asked_us + ANSWER_US)) {
    }
    blob_unref(request.command);
    assert(op->result != NULL);
    return op->result;
}

static int by_bytes(const void *a, const void *b) {
    return resp_slice_compare(*(const struct resp_slice *)a, *(const struct resp_slice *)b);
}

static bool have_same_words(const struct blob *a, const struct blob *b) {
    struct resp_words words[2] = {{0}, {0}};
    reply_words(a, &words[0]);
    reply_words(b, &words[1]);
    bool same = words[0].count == words[1].count;
    for (size_t i = 0; same && words[0].count > 0 && i < 2; i++) {
        qsort(words[i].items, words[i].count, sizeof *words[i].items, by_bytes);
    }
    for (size_t i = 0; same && i < words[0].count; i++) {
        same = by_bytes(&words[0].items[i], &words[1].items[i]) == 0;
    }
    resp_words_free(&words[0]);
    resp_words_free(&words[1]);
    return same;
}

static bool is_reply_of(const struct app_call *call, const struct blob *reply) {
    const struct blob *own = call->op->result;
    return call->in_any_order ? have_same_words(own, reply) : mem_blobs_equal(own, reply);
}

/* `expected`: NULL of a read. */
static void say_differs(struct audit *audit, const struct app_call *call,
                        const struct blob *expected) {
    struct buf text = {0};
    reply_text(call->op->result, &text);
    mem_printf(&text, expected != NULL ? "', and one node '" : "', which one node never does");
    if (expected != NULL) {
        reply_text(expected, &text);
        mem_printf(&text, "'");
    }
    audit->app = call->app;
    audit_violated(audit, call, "not serial: the cluster replies '%.*s", (int)buf_len(&text),
                   (const char *)buf_data(&text));
    buf_free(&text);
}

/* ---- the replay ------------------------------------------------------------------------------ */

static bool may_change(const struct op *write, const struct blob *key) {
    return write->others != NULL || mem_blobs_equal(write->key, key);
}

/* True if `read` may show the state after the first `done` writes. */
static bool may_show(const struct replay *replay, const struct op *read, const struct app *app,
                     size_t done) {
    if (done > 0 && replay->writes[done - 1].at_us > read->answered_us) {
        return false;
    }
    for (size_t i = done; i < replay->write_count && replay->writes[i].at_us < read->asked_us;
         i++) {
        const struct app_call *write = replay->writes[i].call;
        if (write->app == app && !write->op->only_reads && may_change(write->op, read->key) &&
            write->op->answered_us < read->asked_us) {
            return false;
        }
    }
    return true;
}

/* `changed`: the instance of the last write that was done; NULL: none has been. */
static void match_reads(struct replay *replay, const struct app *changed, size_t done) {
    for (size_t i = 0; i < replay->read_count; i++) {
        struct placed *read = &replay->reads[i];
        const struct app_call *call = read->call;
        if (!read->matched && (changed == NULL || call->app == changed) &&
            may_show(replay, call->op, call->app, done)) {
            read->matched = is_reply_of(call, reply_of_one_node(replay->one, call));
        }
    }
}

static void run_write(struct replay *replay, const struct app_call *call) {
    const struct blob *expected = reply_of_one_node(replay->one, call);
    if (!is_reply_of(call, expected)) {
        say_differs(replay->audit, call, expected);
    }
    replay->audit->facts->counts[FACT_SERIAL][EXCUSE_NONE]++;
}

static void run(struct replay *replay) {
    struct audit *audit = replay->audit;
    match_reads(replay, NULL, 0);
    for (size_t i = 0; i < replay->write_count && buf_len(audit->violation) == 0; i++) {
        const struct placed *write = &replay->writes[i];
        const uint64_t now_us = world_now_us(replay->one);
        world_elapse(replay->one, write->at_us > now_us ? write->at_us - now_us : 0);
        if (!write->is_time_only) {
            run_write(replay, write->call);
        }
        match_reads(replay, write->call->app, i + 1);
    }
    for (size_t i = 0; i < replay->read_count; i++) {
        if (!replay->reads[i].matched) {
            say_differs(audit, replay->reads[i].call, NULL);
        }
    }
    audit->facts->counts[FACT_SERIAL][EXCUSE_NONE] += replay->read_count;
}

void check_serial(struct audit *audit, const struct apps *apps) {
    struct replay replay = {.audit = audit, .one = one_node(audit->plan)};
    size_t count;
    struct app *const *instances = apps_instances(apps, &count);
    for (size_t i = 0; i < count; i++) {
        collect(&replay, instances[i]);
    }
    if (replay.write_count > 0) {
        qsort(replay.writes, replay.write_count, sizeof *replay.writes, by_place);
    }
    run(&replay);
    world_free(&replay.one);
    free(replay.writes);
    free(replay.reads);
}
