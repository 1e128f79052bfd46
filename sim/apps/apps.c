/* sim/apps: see apps.h. */
#include "sim/apps/apps.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replication/values/object_elements.h"
#include "sim/apps/app.h"
#include "sim/world/moving.h"
#include "sim/world/parts/mem.h"
#include "sim/world/reply.h"
#include "store/common/types.h"

#define GO_ON_US 2000          /* a client thinks about a reply so long at most */
#define PROLONG_TICK_US 100000 /* as the tick of a server */

/* What a client has sent in one step. */
struct pipeline {
    struct app_call *calls[APP_MOST_PIPELINED]; /* borrowed */
    size_t count;
    uint32_t client, node;
    bool ended;
};

struct app_client {
    uint32_t node;
    bool sticky;
    uint64_t awaits;             /* the number of its pipeline; 0: none */
    const struct app_call *last; /* whose reply it goes on from; NULL: it begins something */
};

struct apps {
    struct world *world;
    const struct plan *plan;
    struct prng prng;
    struct app_client *clients; /* owned */
    struct app **instances;     /* owned, each too */
    size_t count, cap;
    struct app *current[APP_KINDS];
    struct app *current_strict[APP_KINDS + 1]; /* the last one has registers */
    struct prng strict_prng;                   /* of the way that their reads take */
    struct pipeline *pipelines;                /* owned; by number, from 1 */
    size_t pipeline_count, pipeline_cap;
    struct app *partial; /* a document of which that node has just stored a part; or NULL */
    uint32_t partial_node;
    struct changed_nodes changed;
    uint64_t ids;
    uint32_t weight_sum;
    bool running;
    uint64_t starts;
};

struct apps *apps_new(struct world *world, const struct plan *plan) {
    struct apps *apps = mem_zero(sizeof *apps);
    *apps = (struct apps){.world = world, .plan = plan};
    prng_seed(&apps->prng, plan->seed ^ UINT64_C(0x61707073));
    prng_seed(&apps->strict_prng, plan->seed ^ UINT64_C(0x7374726170707300));
    apps->clients = mem_zero((plan->app_clients + 1) * sizeof *apps->clients);
    for (uint32_t i = 0; i < plan->app_clients; i++) {
        apps->clients[i].node = (uint32_t)prng_below(&apps->prng, world_nodes(world));
        apps->clients[i].sticky = prng_below(&apps->prng, 100) < plan->sticky_percent;
    }
    for (int kind = 0; kind < APP_KINDS; kind++) {
        apps->weight_sum += plan->app_weights[kind];
    }
    return apps;
}

void apps_free(struct apps **handle) {
    struct apps *apps = *handle;
    if (apps == NULL) {
        return;
    }
    for (size_t i = 0; i < apps->count; i++) {
        app_free(apps->instances[i]);
    }
    changed_nodes_free(&apps->changed);
    free(apps->instances);
    free(apps->pipelines);
    free(apps->clients);
    free(apps);
    *handle = NULL;
}

struct app *const *apps_instances(const struct apps *apps, size_t *count) {
    *count = apps->count;
    return apps->instances;
}

/* ---- when clients act ------------------------------------------------------------------------ */

/* The client goes on from `last` soon, or without one begins something in the next rush. */
static void schedule(struct apps *apps, uint32_t i, const struct app_call *last) {
    const uint64_t now_us = world_now_us(apps->world), period_us = apps->plan->rush_period_us;
    const uint64_t at_us = last != NULL ? now_us + prng_below(&apps->prng, GO_ON_US)
                                        : (now_us / period_us + 1) * period_us +
                                              prng_below(&apps->prng, apps->plan->rush_us + 1);
    apps->clients[i].awaits = 0;
    apps->clients[i].last = last;
    if (apps->running) {
        world_at(apps->world, at_us, APPS_STEP, i, apps->starts);
    }
}

void apps_start(struct apps *apps) {
    apps->running = apps->weight_sum > 0;
    apps->starts++;
    for (uint32_t i = 0; i < apps->plan->app_clients; i++) {
        schedule(apps, i, NULL);
    }
}

void apps_stop(struct apps *apps) {
    apps->running = false;
}

/* ---- pipelines ------------------------------------------------------------------------------- */

static bool has_ended(const struct app_call *call) {
    return call->op != NULL && call->op->answered;
}

/* As in a server. All keys of an instance are of one slot. */
static bool may_begin(const struct apps *apps, const struct pipeline *pipeline, size_t at,
                      bool *is_chained) {
    for (size_t i = 0; i < at; i++) {
        const struct app_call *earlier = pipeline->calls[i];
        if (has_ended(earlier)) {
            continue;
        }
        if (earlier->op == NULL || !world_keeps_order(apps->world, earlier->op)) {
            return false;
        }
        *is_chained = true;
    }
    return true;
}

static void end_pipeline(struct apps *apps, uint64_t number) {
    struct pipeline *pipeline = &apps->pipelines[number - 1];
    const struct app_call *last = pipeline->calls[pipeline->count - 1];
    pipeline->ended = true;
    for (size_t i = 0; i < pipeline->count; i++) {
        last->app->open--;
        last->app->open_plain -= pipeline->calls[i]->is_plain_write;
    }
    if (apps->clients[pipeline->client].awaits == number) {
        const bool goes_on = call_has_reply(last) && last->app->type->go_on != NULL;
        schedule(apps, pipeline->client, goes_on ? last : NULL);
    }
}

/* Some GETs of a strict database that are not part of a pipeline do not go through its owner. */
static bool reads_replicas(struct apps *apps, const struct pipeline *pipeline) {
    const struct app_call *call = pipeline->calls[0];
    return pipeline->count == 1 && call->app->is_strict &&
           resp_slice_begins((struct resp_slice){call->command->bytes, call->command->len},
                             "GET ") &&
           prng_chance(&apps->strict_prng, 1, 3);
}

static uint32_t database_of_call(const struct app_call *call) {
    return call->is_away ? app_other_database(call->app) : call->app->database;
}

/* As in a server: with R above 1, the owner of a whole database takes part in all reads. */
static bool reads_at_owner(const struct apps *apps, const struct app_call *call, uint32_t node) {
    const struct node_conf *conf = world_node_conf(apps->world, node);
    return conf->r > 1 &&
           (conf->partitioner == PARTITIONER_DATABASE || database_of_call(call) != 0);
}

/* True if the call is sent as to a standalone port, where commands wait for a quorum. */
static bool waits_for_quorum(const struct apps *apps, const struct app_call *call) {
    return apps->plan->prolong_us != 0 &&
           (apps->plan->world.node.partitioner == PARTITIONER_DATABASE ||
            database_of_call(call) != 0);
}

static void advance_move(struct world *world, struct app_call *call, uint32_t node) {
    if (call->moving == NULL) {
        const struct op request = {.node = node,
                                   .client = UINT32_MAX,
                                   .pipeline = call->pipeline,
                                   .command = call->command,
                                   .database = database_of_call(call)};
        call->moving = moving_begin(world, &request);
        call->op = &call->moving->whole;
    }
    moving_advance(call->moving);
}

/* Begins the calls that need not wait any more. Those of a node that has died never begin. */
static void advance(struct apps *apps, uint64_t number) {
    struct pipeline *pipeline = &apps->pipelines[number - 1];
    const bool node_runs = world_state(apps->world, pipeline->node) != NODE_OFF;
    bool all_ended = true;
    for (size_t i = 0; i < pipeline->count && node_runs; i++) {
        struct app_call *call = pipeline->calls[i];
        bool is_chained = reads_at_owner(apps, call, pipeline->node);
        if (call->is_move) {
            advance_move(apps->world, call, pipeline->node);
        } else if (call->op == NULL && may_begin(apps, pipeline, i, &is_chained)) {
            const struct op request = {.node = pipeline->node,
                                       .client = UINT32_MAX,
                                       .connection = number,
                                       .cancels_successors = waits_for_quorum(apps, call),
                                       .is_chained = is_chained,
                                       .is_replayed = call->app->is_replayed,
                                       .reads_replicas = reads_replicas(apps, pipeline),
                                       .pipeline = number,
                                       .command = call->command,
                                       .database = database_of_call(call)};
            call->op = world_ask(apps->world, &request);
        }
        all_ended &= has_ended(call);
    }
    if (all_ended && !pipeline->ended) {
        end_pipeline(apps, number);
    }
}

/* The node that a client of `node` uses for the instance. */
static uint32_t choose_node(struct apps *apps, const struct app *app, uint32_t node) {
    if (app == apps->partial) {
        apps->partial = NULL;
        return apps->partial_node;
    }
    if (app->type == &app_commands && prng_chance(&apps->prng, 1, 2)) {
        node = app->last_storer;
    }
    const bool is_there = world_conf_region(&apps->plan->world, node) == app->region;
    if (is_there || (app->is_shared && prng_chance(&apps->prng, 1, 2))) {
        return node;
    }
    return plan_region_machine(apps->plan, app->region, node);
}

/* As a server does in each tick with standalone-wait, until the client hangs up. */
static void prolong(struct apps *apps, uint32_t i, uint64_t number) {
    if (apps->plan->prolong_us == 0 || apps->clients[i].awaits != number) {
        return;
    }
    const struct pipeline *pipeline = &apps->pipelines[number - 1];
    const uint64_t now_us = world_now_us(apps->world);
    const bool is_sharded = apps->plan->world.node.partitioner != PARTITIONER_DATABASE;
    for (size_t k = 0; k < pipeline->count; k++) {
        struct op *op = pipeline->calls[k]->op;
        if (op == NULL || op->answered || op->connection == 0 ||
            (is_sharded && op->database == 0)) {
            continue;
        }
        if (now_us >= op->asked_us + apps->plan->prolong_us) {
            return;
        }
        if (now_us > op->asked_us) {
            world_prolong(apps->world, op);
        }
    }
    if (world_state(apps->world, pipeline->node) != NODE_OFF) {
        world_at(apps->world, now_us + PROLONG_TICK_US, APPS_PROLONG, i, number);
    }
}

/* As a server does when a client has hung up during a stall or an outage. */
static void hang_up(struct apps *apps, uint64_t number) {
    const struct pipeline *pipeline = &apps->pipelines[number - 1];
    bool has_open = false;
    for (size_t k = 0; k < pipeline->count; k++) {
        struct op *op = pipeline->calls[k]->op;
        if (op != NULL && !op->answered && op->cancels_successors) {
            op->is_abandoned = has_open = true;
        }
    }
    if (has_open) {
        world_abandon(apps->world, pipeline->node);
    }
}

static void send_step(struct apps *apps, uint32_t i, const struct step *step) {
    struct app_client *client = &apps->clients[i];
    struct app *app = step->app;
    if (!client->sticky || world_state(apps->world, client->node) == NODE_OFF) {
        client->node = (uint32_t)prng_below(&apps->prng, world_nodes(apps->world));
    }
    apps->pipelines = mem_grow(apps->pipelines, &apps->pipeline_cap, apps->pipeline_count + 1,
                               sizeof *apps->pipelines);
    struct pipeline *pipeline = &apps->pipelines[apps->pipeline_count++];
    *pipeline = (struct pipeline){
        .count = step->count, .client = i, .node = choose_node(apps, app, client->node)};
    app->calls =
        mem_grow(app->calls, &app->cap, app->count + step->count, sizeof(struct app_call *));
    for (size_t k = 0; k < step->count; k++) {
        struct app_call *call = step->calls[k];
        call->pipeline = apps->pipeline_count;
        app->calls[app->count++] = pipeline->calls[k] = call;
        app->open++;
        app->open_plain += call->is_plain_write;
    }
    client->awaits = apps->pipeline_count;
    if (apps->plan->patience_us > 0) {
        world_at(apps->world, world_now_us(apps->world) + apps->plan->patience_us, APPS_PATIENCE, i,
                 client->awaits);
    }
    const uint64_t number = client->awaits;
    advance(apps, number);
    prolong(apps, i, number);
}

void apps_answer(struct apps *apps, const struct op *op) {
    if (op->pipeline != 0) {
        advance(apps, op->pipeline);
    }
}

/* ---- what clients do ------------------------------------------------------------------------- */

/* Applications that need one order are used from one region, as the manual says, or are strict. Of
 * the others two instances in three are used from all. */
static void place_instance(struct apps *apps, struct app *app) {
    const struct app_type *type = app->type;
    const bool merges = type == &app_ranking || type == &app_cart || type == &app_tags ||
                        type == &app_counters || type == &app_document || type == &app_filter ||
                        type == &app_archive || type == &app_visits || type == &app_session;
    const uint32_t founders = world_nodes(apps->world) - apps->plan->late;
    uint32_t node = (uint32_t)prng_below(&apps->prng, world_nodes(apps->world));
    if (world_state(apps->world, node) == NODE_OFF) {
        node %= founders; /* its region may not be there for long */
    }
    app->region = world_conf_region(&apps->plan->world, node);
    app->is_shared = app->is_strict || (merges && prng_chance(&apps->prng, 2, 3));
    app->is_staged = apps->plan->stages_apps;
}

/* `kind`: an enum plan_app, or APP_KINDS for registers. */
static struct app *new_instance(struct apps *apps, int kind, bool is_strict) {
#define APP_TYPE(name, lower, text) &app_##lower,
#define APP_NAME(name, lower, text) #lower,
    static const struct app_type *const types[] = {PLAN_APPS(APP_TYPE) & app_registers};
    static const char *const names[] = {PLAN_APPS(APP_NAME) "registers"};
    struct app *app = mem_zero(sizeof *app);
    *app = (struct app){.type = types[kind],
                        .database = is_strict ? PLAN_STRICT_DATABASE : apps->plan->app_database,
                        .is_strict = is_strict,
                        .is_replayed = kind == APP_COMMANDS};
    if (kind == APP_COMMANDS && app->database == 0) { /* only a whole one has follower reads */
        app->database = prng_chance(&apps->prng, 1, 2);
    }
    if (plan_has_regions(apps->plan)) {
        place_instance(apps, app);
    }
    snprintf(app->tag, sizeof app->tag, "{%s%zu}", names[kind], apps->count);
    apps->instances = mem_grow(apps->instances, &apps->cap, apps->count + 1, sizeof(struct app *));
    apps->instances[apps->count++] = app;
    return app;
}

/* Two of three clients in a rush use the same application. Chance alone would hardly ever lead one
 * to a document while it arrives. */
static struct app *draw_instance(struct apps *apps) {
    if (apps->partial != NULL) {
        return apps->partial;
    }
    struct prng of_rush;
    prng_seed(&of_rush, apps->plan->seed + world_now_us(apps->world) / apps->plan->rush_period_us);
    struct prng *prng = prng_chance(&apps->prng, 2, 3) ? &of_rush : &apps->prng;
    uint64_t drawn = prng_below(prng, apps->weight_sum);
    int kind = 0;
    while (drawn >= apps->plan->app_weights[kind]) {
        drawn -= apps->plan->app_weights[kind++];
    }
    const bool is_strict = world_is_strict(apps->world, PLAN_STRICT_DATABASE) &&
                           prng_below(prng, 100) < apps->plan->strict_percent;
    /* The model of a strict database cannot tell whether an absolute time has passed. */
    kind = is_strict && (prng_chance(prng, 1, 3) || kind == APP_SESSION || kind == APP_QUOTA)
               ? APP_KINDS
               : kind;
    struct app **app = is_strict ? &apps->current_strict[kind] : &apps->current[kind];
    if (*app == NULL || (*app)->count >= (*app)->type->calls) {
        *app = new_instance(apps, kind, is_strict);
    }
    return *app;
}

/* A plain write has no place in the order of what is computed beside it (doc/concepts/types.md).
 * Where each reply is compared with that of one node, it is sent only while its instance is
 * idle. */
static bool may_send(const struct apps *apps, const struct step *step) {
    bool is_plain = false;
    for (size_t i = 0; i < step->count; i++) {
        is_plain |= step->calls[i]->is_plain_write;
    }
    return step->count > 0 && (!apps->plan->serial || step->app->is_strict ||
                               (step->app->open_plain == 0 && (!is_plain || step->app->open == 0)));
}

static void take_step(struct apps *apps, uint32_t i) {
    const struct app_call *last = apps->clients[i].last;
    struct step step = {.app = last != NULL ? last->app : draw_instance(apps),
                        .prng = &apps->prng,
                        .world = apps->world,
                        .ids = &apps->ids};
    if (last == NULL || step.app->type->go_on == NULL) {
        step.app->type->begin(&step);
    } else if (last->op->result->bytes[0] != '-') {
        struct resp_words reply = {0};
        reply_words(last->op->result, &reply);
        step.app->type->go_on(&step, last, &reply);
        resp_words_free(&reply);
    }
    if (may_send(apps, &step)) {
        send_step(apps, i, &step);
        return;
    }
    for (size_t k = 0; k < step.count; k++) {
        blob_unref(step.calls[k]->command);
        free(step.calls[k]);
    }
    schedule(apps, i, NULL);
}

void apps_event(struct apps *apps, const struct sim_event *event) {
    const uint32_t i = (uint32_t)event->a;
    if (event->kind == APPS_PATIENCE && apps->clients[i].awaits == event->b) {
        apps->clients[i].node = (uint32_t)prng_below(&apps->prng, world_nodes(apps->world));
        schedule(apps, i, NULL);
        if (event->b % 2 == 0) { /* the others' late answers are judged as any other */
            hang_up(apps, event->b);
        }
    } else if (event->kind == APPS_PROLONG) {
        prolong(apps, i, event->b);
    } else if (event->kind == APPS_STEP && apps->running && event->b == apps->starts &&
               apps->ids < apps->plan->app_calls) {
        take_step(apps, i);
    }
}

/* ---- what nodes store ------------------------------------------------------------------------ */

/* The instance whose tag a stored key begins with; NULL: none. */
static struct app *instance_of(const struct apps *apps, struct resp_slice stored) {
    const struct resp_slice key = database_shown(stored);
    size_t number = 0;
    for (size_t i = 0; i < key.len && key.data[0] == '{' && key.data[i] != '}'; i++) {
        const bool is_digit = key.data[i] >= '0' && key.data[i] <= '9';
        number = is_digit ? number * 10 + (size_t)(key.data[i] - '0') : 0;
    }
    return number < apps->count && resp_slice_begins(key, apps->instances[number]->tag)
               ? apps->instances[number]
               : NULL;
}

static bool is_in_ranges(const struct blob *row) {
    struct object object;
    if (object_decode(row->bytes, row->len, &object) != RD_OK) {
        return false;
    }
    const bool is = object.collection != NULL && !object.collection->is_even;
    object_free(&object);
    return is;
}

void apps_see(struct apps *apps, uint32_t node, const struct effect *put) {
    struct resp_slice key = {put->store_put.at.key->bytes, put->store_put.at.key->len};
    struct app *app = instance_of(apps, key);
    const bool counts = app != NULL && app->type == &app_counters;
    const size_t tag_len = counts ? strlen(app->tag) : 0;
    const struct resp_slice shown = database_shown(key);
    counter_joins_see(counts ? &app->joins : NULL,
                      (struct resp_slice){shown.data + tag_len, shown.len - tag_len},
                      &apps->changed, put);
    if (app == NULL || put->store_put.value == NULL) {
        return;
    }
    if (node < world_nodes(apps->world)) { /* not a clone on the spare machine */
        app->last_storer = node;
    }
    if (app->type == &app_document && !app->is_strict &&
        app->count < 2 * (size_t)app->type->calls && put->store_put.at.space == STORE_OBJECTS &&
        is_in_ranges(put->store_put.value)) {
        apps->partial = app;
        apps->partial_node = node;
    }
}
