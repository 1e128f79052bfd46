/* sim/check_apps: see check_apps.h. */
#include "sim/apps/check_apps.h"

#include "replication/values/object_elements.h"
#include "sim/checks/check_strict.h"
#include "sim/checks/check_trees.h"
#include "sim/checks/judge.h"
#include "sim/world/reply.h"
#include "sim/world/stored.h"

#define REPAIR_US 2000000 /* by then the repairs of a read have been stored */
#define GAPS_US 30000000  /* by then tombstone GC has closed the gaps of equal replicas */
#define LOOK_US 1000000

static uint64_t elements_digest(const struct object *object) {
    return object->collection != NULL ? object->collection->summary.digest : 0;
}

/* Vectors may differ for a moment, since the reaper prunes them at one replica after the other. */
static bool have_same_siblings(const struct object *a, const struct object *b) {
    bool same = a->count == b->count && elements_digest(a) == elements_digest(b);
    for (uint32_t i = 0; same && i < a->count; i++) {
        same = object_has_dot(b, &a->siblings[i].dot);
    }
    return same;
}

bool check_copies(struct world *world, const struct blob *key) {
    struct stored_copy copies[JUDGE_MAX_N];
    const size_t count = stored_copies(world, key, copies, JUDGE_MAX_N);
    bool same = true;
    for (size_t i = 1; i < count; i++) {
        same &= have_same_siblings(&copies[0].object, &copies[i].object);
    }
    for (size_t i = 0; i < count; i++) {
        object_free(&copies[i].object);
    }
    return same;
}

static void compare_copies(struct audit *audit, const char *name) {
    struct blob *key = app_key(audit->app, name);
    if (!check_copies(audit->world, key)) {
        audit_violated(audit, NULL, "different: the replicas of @%s do not hold the same", name);
    }
    blob_unref(key);
}

/* STRLEN reads the whole object, whatever its type. It repairs the region that it runs in. */
static void repair_copies(struct audit *audit, const char *name) {
    for (audit->region = 0; audit->region < plan_region_count(audit->plan); audit->region++) {
        (void)audit_ask(audit, name, "STRLEN @%s", name);
    }
    audit->region = 0;
}

static bool has_gaps(const struct audit *audit, const char *name) {
    struct stored_copy copies[JUDGE_MAX_N];
    struct blob *key = app_key(audit->app, name);
    const size_t count = stored_copies(audit->world, key, copies, JUDGE_MAX_N);
    bool has = false;
    for (size_t i = 0; i < count; i++) {
        has |= object_has_gaps(&copies[i].object);
        object_free(&copies[i].object);
    }
    blob_unref(key);
    return has;
}

/* Entries wait behind the gap that a destroyed row leaves. It is closed once the replicas are
 * equal, which without anti-entropy takes a read. */
static void await_closed_gaps(struct audit *audit, const char *name) {
    if (!has_gaps(audit, name)) {
        return;
    }
    repair_copies(audit, name);
    for (uint64_t us = 0; us < GAPS_US && has_gaps(audit, name); us += LOOK_US) {
        world_elapse(audit->world, LOOK_US);
    }
}

static void for_each_key(struct audit *audit, const struct apps *apps,
                         void (*visit)(struct audit *audit, const char *name)) {
    size_t count;
    struct app *const *instances = apps_instances(apps, &count);
    for (size_t i = 0; i < count && buf_len(audit->violation) == 0; i++) {
        audit->app = instances[i];
        for (size_t k = 0; k < APP_MOST_KEYS && audit->app->type->keys[k] != NULL; k++) {
            visit(audit, audit->app->type->keys[k]);
        }
    }
}

/* Sends transactions, which go through the owner. */
static void read_whole_key(struct audit *audit, const char *name) {
    static const struct {
        const char *type, *command, *range;
    } reads[] = {{"string", "GET", ""},         {"hash", "HGETALL", ""},
                 {"set", "SMEMBERS", ""},       {"zset", "ZRANGE", "0 -1 WITHSCORES"},
                 {"list", "LRANGE", "0 -1"},    {"stream", "XRANGE", "- +"},
                 {"ReJSON-RL", "JSON.GET", ""}, {"MBbloom--", "BF.INFO", ""}};
    const struct op *type = audit_ask(audit, name, "TYPE @%s\n", name);
    for (size_t i = 0; type != NULL && i < sizeof reads / sizeof *reads; i++) {
        if (reply_is(type->result, reads[i].type)) {
            (void)audit_ask(audit, name, "%s @%s %s\n", reads[i].command, name, reads[i].range);
        }
    }
}

static void read_strict_key(struct audit *audit, const char *name) {
    if (audit->app->is_strict) {
        read_whole_key(audit, name);
    }
}

static void read_in_each_region(struct audit *audit, const char *name) {
    for (audit->region = 0; audit->region < plan_region_count(audit->plan); audit->region++) {
        read_whole_key(audit, name);
    }
    audit->region = 0;
}

/* The copies of an expired collection may differ: it was being pulled, repaired or erased. No read
 * sees that, and no hint is left, so only anti-entropy makes them equal. */
static void merge_expired_copies(struct audit *audit, const char *name) {
    struct stored_copy copies[JUDGE_MAX_N];
    struct blob *key = app_key(audit->app, name);
    const size_t count = stored_copies(audit->world, key, copies, JUDGE_MAX_N);
    const uint64_t now_ms = (CLOCK_EPOCH_US + world_now_us(audit->world)) / 1000;
    bool is_shown = false;
    bool has_collection = false;
    for (size_t i = 0; i < count; i++) {
        is_shown |= object_winner(&copies[i].object, now_ms) != NULL;
        has_collection |= copies[i].object.collection != NULL;
        object_free(&copies[i].object);
    }
    if (has_collection && !is_shown && !check_copies(audit->world, key) &&
        buf_len(audit->violation) == 0) {
        check_antientropy(audit->world, audit->plan, audit->violation);
    }
    blob_unref(key);
}

/* Damage is found by a read in its own region, and may have to be repaired from another. */
static void repair_across_regions(struct audit *audit, const struct apps *apps) {
    if (!plan_has_regions(audit->plan) || audit->losses->count == 0) {
        return;
    }
    for_each_key(audit, apps, read_in_each_region);
    if (buf_len(audit->violation) == 0) {
        check_antientropy(audit->world, audit->plan, audit->violation);
    }
}

static bool has_not_run(const struct app_call *call) {
    const struct op *op = call->op;
    return op != NULL && op->cancels_successors && op->answered && !op->only_reads &&
           op->kind == CLIENT_RMW &&
           (op->err == RD_ENOQUORUM || (op->err == RD_EUNKNOWN && op->computation_count == 0));
}

/* What has run of a pipeline is a prefix of it. A call that is begun after an error is not sent by
 * a server, which closes the connection then. */
static void check_prefixes(struct audit *audit) {
    struct app_call *const *calls = audit->app->calls;
    for (size_t i = 0; i < audit->app->count; i++) {
        const struct op *failed = has_not_run(calls[i]) ? calls[i]->op : NULL;
        for (size_t k = i + 1;
             failed != NULL && k < audit->app->count && calls[k]->pipeline == calls[i]->pipeline;
             k++) {
            const struct op *later = calls[k]->op;
            if (later != NULL && later->database == failed->database && later->answered &&
                later->asked_us < failed->answered_us && later->err == RD_OK &&
                later->kind != CLIENT_READ && !later->only_reads) {
                audit_violated(audit, calls[k],
                               "gap: an earlier command of its pipeline did not run");
            }
        }
    }
}

void check_strict_apps(struct audit *audit, const struct apps *apps) {
    static const struct app probe = {
        .database = PLAN_STRICT_DATABASE, .is_strict = true, .tag = "{probe}"};
    audit->app = &probe;
    (void)audit_ask(audit, NULL, "INCR @alive");
    for_each_key(audit, apps, read_strict_key);
    check_strict(world_history(audit->world), audit->facts, audit->violation);
}

void check_apps(struct audit *audit, const struct apps *apps) {
    size_t count;
    struct app *const *instances = apps_instances(apps, &count);
    repair_across_regions(audit, apps);
    if (audit->losses->count > 0) {
        for_each_key(audit, apps, await_closed_gaps);
    }
    for (size_t i = 0; i < count && buf_len(audit->violation) == 0; i++) {
        audit->app = instances[i];
        audit->region = (uint32_t)(i % plan_region_count(audit->plan));
        check_prefixes(audit);
        if (audit->app->type->check != NULL) {
            audit->app->type->check(audit);
        }
    }
    for_each_key(audit, apps, repair_copies);
    repair_across_regions(audit, apps);
    world_elapse(audit->world, count > 0 ? REPAIR_US : 0);
    for_each_key(audit, apps, merge_expired_copies);
    for_each_key(audit, apps, compare_copies);
    check_trees_in_the_end(audit->world, audit->violation);
}
