/* See scene.h. */
#include "sim/servers/scenarios/scene.h"

#include <string.h>

#include "base/text.h"
#include "replication/values/ring/database.h"
#include "sim/servers/kernel/clocks.h"
#include "sim/world/parts/mem.h"
#include "sim/world/reply.h"

#define MINUTE (60 * SECOND)

void scene_expect_true(const struct scene *scene, bool holds, const char *what) {
    if (!holds) {
        site_fail(scene->site, "expected: %s", what);
    }
}

void scene_elapse_ms(const struct scene *scene, uint64_t ms) {
    fiber_sleep(&scene->site->kernel, ms * MS);
}

/* ---- commands -------------------------------------------------------------------------------- */

static void *run_call(void *arg) {
    struct scene_call *call = arg;
    struct kernel *kernel = &call->site->kernel;
    struct caller caller = caller_at(call->site, call->node, 60 * MINUTE);
    caller.port = SITE_PORT;
    if (caller_connect(&caller, call->database)) {
        const uint64_t sent_us = kernel->now_us;
        struct buf text = {0};
        call->may_have_run = true;
        struct blob *reply = caller_ask(&caller, "%.*s", (int)call->command->len,
                                        (const char *)call->command->bytes);
        if (reply != NULL) {
            reply_text(reply, &text);
        }
        mem_append(&text, "", 1);
        call->reply = (const char *)buf_data(&text);
        call->is_ok = reply != NULL && !reply_has_error(reply);
        call->may_have_run = caller_outcome(&caller, reply) != CALLER_NOT_RUN;
        call->waited_us = kernel->now_us - sent_us;
        blob_unref(reply);
    }
    caller_hang_up(&caller);
    call->has_ended = true;
    fiber_wake(kernel, call);
    return NULL;
}

struct scene_call *scene_send(const struct scene *scene, int node, const char *format, ...) {
    struct scene_call *call = mem_zero(sizeof *call);
    va_list args;
    va_start(args, format);
    *call = (struct scene_call){.site = scene->site,
                                .node = node,
                                .database = scene->database,
                                .command = mem_format(format, args),
                                .reply = ""};
    va_end(args);
    (void)fiber_start(&scene->site->kernel, SITE_NEAR_HOST, run_call, call);
    return call;
}

struct scene_call *scene_await(const struct scene *scene, struct scene_call *call) {
    struct kernel *kernel = &scene->site->kernel;
    if (!call->has_ended) {
        fiber_wait(kernel, call, kernel->now_us + MINUTE);
    }
    if (!call->has_ended) {
        site_fail(scene->site, "n%d: %.*s: no reply within a minute", call->node,
                  (int)call->command->len, (const char *)call->command->bytes);
    }
    return call;
}

void scene_expect(const struct scene *scene, struct scene_call *call, const char *reply) {
    const char *got = scene_await(scene, call)->reply;
    if (reply[0] == '-' ? got[0] != '-' || strstr(got, reply + 1) == NULL
                        : strcmp(got, reply) != 0) {
        site_fail(scene->site, "n%d: %.*s: expected '%s', got '%s'", call->node,
                  (int)call->command->len, (const char *)call->command->bytes, reply, got);
    }
}

void scene_ask(const struct scene *scene, int node, const char *command, const char *reply) {
    scene_expect(scene, scene_send(scene, node, "%s", command), reply);
}

/* ---- nodes ----------------------------------------------------------------------------------- */

struct taps *scene_taps(const struct scene *scene, int node) {
    return &scene->site->nodes[node].taps;
}

static struct node *node_of(const struct scene *scene, int node) {
    return scene_taps(scene, node)->process.node;
}

bool scene_runs(const struct scene *scene, int node) {
    return scene_taps(scene, node)->process.mover != NULL && node_of(scene, node) != NULL;
}

void scene_crash(const struct scene *scene, int node, size_t kept_count) {
    if (scene->site->nodes[node].process != NULL) {
        site_kill(scene->site, node);
        scene->site->kernel.hosts[node].is_paused = false;
        store_mem_crash(scene_taps(scene, node)->disk, kept_count);
    }
}

void scene_restart(const struct scene *scene, int node) {
    site_start(scene->site, node);
    while (!scene_runs(scene, node)) {
        fiber_sleep(&scene->site->kernel, 100);
    }
}

static bool sees_all(const struct scene *scene, int node) {
    struct node_stats stats = {0};
    if (scene_runs(scene, node)) {
        node_stats(node_of(scene, node), &stats);
    }
    return stats.open && (int)stats.members_up >= scene->site->node_count;
}

void scene_form(const struct scene *scene) {
    struct site *site = scene->site;
    const uint64_t end_us = site->kernel.now_us + MINUTE;
    for (int node = 1; node <= site->node_count; node++) {
        if (site->nodes[node].process == NULL) {
            site_start(site, node);
        }
    }
    for (int node = 1; node <= site->node_count; node++) {
        while (!sees_all(scene, node)) {
            scene_expect_true(scene, site->kernel.now_us < end_us, "the cluster forms");
            scene_elapse_ms(scene, 5);
        }
    }
    scene_elapse_ms(scene, 100); /* what is still being said to newcomers */
}

void scene_heal(const struct scene *scene) {
    for (int node = 1; node <= scene->site->node_count; node++) {
        site_isolate(scene->site, node, false);
    }
}

void scene_filter_frames(const struct scene *scene, struct frame_filter filter) {
    for (int node = 1; node <= SITE_MOST_NODES; node++) {
        scene_taps(scene, node)->frames = filter;
    }
}

void scene_sync(const struct scene *scene) {
    for (int node = 1; node <= SITE_MOST_NODES; node++) {
        store_mem_sync(scene_taps(scene, node)->disk, SIZE_MAX);
    }
}

void scene_repair(const struct scene *scene) {
    const struct site *site = scene->site;
    const uint64_t end_us = site->kernel.now_us + 2 * MINUTE;
    for (int node = 1; node <= site->node_count; node++) {
        (void)scene_await(scene, scene_send(scene, node, "DYNCLUSTER REPAIR ALL"));
    }
    for (bool is_idle = false; !is_idle;) {
        scene_expect_true(scene, site->kernel.now_us < end_us, "anti-entropy comes to an end");
        scene_elapse_ms(scene, 100);
        is_idle = true;
        for (int node = 1; node <= site->node_count; node++) {
            is_idle &= node_background_idle(node_of(scene, node));
        }
    }
}

void scene_name_node(const struct scene *scene, int node, char out[NODE_ID_HEX + 1]) {
    text_hex(node_live(node_of(scene, node))->self.bytes, NODE_ID_BYTES, out);
}

/* ---- keys ------------------------------------------------------------------------------------ */

struct buf scene_key(const char *name, bool is_spread) {
    struct buf key = {0};
    uint8_t head[DATABASE_HEAD_BYTES];
    (is_spread ? database_spread_head : database_head)(SCENE_DATABASE, head);
    mem_append(&key, head, sizeof head);
    mem_append(&key, name, strlen(name));
    return key;
}

struct look {
    struct resp_slice key;
    uint64_t now_ms;
    unsigned copies;
};

static void look_at_row(void *arg, enum store_space space, const struct store_row *row) {
    struct look *look = arg;
    struct object object;
    if (space == STORE_OBJECTS && row->value != NULL &&
        resp_slice_equal(look->key, (struct resp_slice){row->key, row->key_len}) &&
        object_decode(row->value->bytes, row->value->len, &object) == RD_OK) {
        look->copies += object_winner(&object, look->now_ms) != NULL;
        object_free(&object);
    }
}

unsigned scene_copies(const struct scene *scene, const char *name, bool is_spread) {
    struct buf key = scene_key(name, is_spread);
    struct look look = {resp_slice_of(&key), (CLOCKS_WALL_US + scene->site->kernel.now_us) / MS, 0};
    for (int node = 1; node <= SITE_MOST_NODES; node++) {
        store_mem_each(scene_taps(scene, node)->disk, look_at_row, &look);
    }
    buf_free(&key);
    return look.copies;
}

/* The node that is a member of node 1. */
static int find_member(const struct scene *scene, uint16_t member) {
    const uint64_t now_us = scene->site->kernel.now_us;
    struct member_view view;
    node_member(node_of(scene, 1), member,
                (struct instant){.mono_us = CLOCKS_MONOTONIC_US + now_us,
                                 .wall_us = CLOCKS_WALL_US + now_us},
                &view);
    for (int node = 1; node <= SCENE_NODES; node++) {
        if (scene_runs(scene, node) &&
            node_id_compare(&node_live(node_of(scene, node))->self, &view.id) == 0) {
            return node;
        }
    }
    site_fail(scene->site, "expected: the home replicas run");
}

void scene_homes(const struct scene *scene, const char *name, bool is_spread, int homes[3]) {
    const struct node *node = node_of(scene, 1);
    struct buf key = scene_key(name, is_spread);
    const uint16_t slot = slot_of_key(PARTITIONER_CRC16, buf_data(&key), buf_len(&key));
    uint16_t members[PREFLIST_MAX_N];
    size_t count = 0;
    node_preflist(node, slot_partition(slot, node_live(node)->conf->partitions), members, 3,
                  &count);
    scene_expect_true(scene, count == 3, "a key has three home replicas");
    for (size_t i = 0; i < 3; i++) {
        homes[i] = find_member(scene, members[i]);
    }
    buf_free(&key);
}

/* ---- the beginning --------------------------------------------------------------------------- */

static void cast_roles(struct scene *scene) {
    int *const roles[] = {&scene->a, &scene->b, &scene->c, &scene->d, &scene->e, &scene->f};
    int order[SCENE_NODES] = {0};
    scene_homes(scene, "q", false, order);
    for (int node = 1, count = 3; node <= SCENE_NODES; node++) {
        if (node != order[0] && node != order[1] && node != order[2]) {
            order[count++] = node;
        }
    }
    for (size_t i = 0; i < SCENE_NODES; i++) {
        *roles[i] = order[i];
    }
}

struct scene scene_begin(struct site *site, struct scene_conf conf) {
    struct scene scene = {.site = site, .database = SCENE_DATABASE};
    site->plan.nodes = site->node_count = SCENE_NODES;
    site->plan.has_leases = true;
    site->plan.wait_s = 10;
    site->settings = conf.settings;
    for (int node = 1; node <= SITE_MOST_NODES; node++) {
        struct taps *taps = scene_taps(&scene, node);
        scene_crash(&scene, node, SIZE_MAX);
        *taps = (struct taps){0};
        mem_must(store_mem_new(&taps->disk));
        store_mem_set_fsync(taps->disk,
                            conf.syncs_rarely ? STORE_FSYNC_EVERYSEC : STORE_FSYNC_ALWAYS);
    }
    scene_form(&scene);
    scene_ask(&scene, 1, "SET q 0", "OK");
    scene_elapse_ms(&scene, 1000);
    scene_sync(&scene);
    cast_roles(&scene);
    return scene;
}
