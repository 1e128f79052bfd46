/* See spread_scene.h. */
#include "sim/scenarios/spread/spread_scene.h"

#include <stdio.h>
#include <string.h>

#include "replication/values/ring/database.h"
#include "sim/scenarios/scenario_places.h"
#include "sim/world/parts/mem.h"

#define MINUTE_US 60000000

struct world_conf spread_scene_conf(void) {
    struct world_conf conf;
    cluster_conf(&conf, SPREAD_SCENE_NODES);
    conf.node.partitions = 64;
    conf.node.databases = 16;
    conf.node.trace = false;
    conf.answer_us = MINUTE_US;
    return conf;
}

struct buf spread_scene_key(const char *name, bool is_spread) {
    struct buf key = {0};
    uint8_t head[DATABASE_HEAD_BYTES];
    (is_spread ? database_spread_head : database_head)(FRONTS_DATABASE, head);
    mem_append(&key, head, sizeof head);
    mem_append(&key, name, strlen(name));
    return key;
}

/* The machine of a member of `node`, from 1. */
static unsigned number_of(const struct spread_scene *scene, uint32_t node, uint16_t member) {
    struct member_view view;
    node_member(world_node(scene->world, node), member, world_instant(scene->world, node), &view);
    for (uint32_t i = 0; i < world_nodes(scene->world); i++) {
        const struct node *other = world_node(scene->world, i);
        if (other != NULL && node_id_compare(&node_live(other)->self, &view.id) == 0) {
            return i + 1;
        }
    }
    cluster_expect_true(scene->cluster, false, "the home replicas run");
    return 0;
}

void spread_scene_homes(struct spread_scene *scene, const char *name, bool is_spread,
                        unsigned homes[3]) {
    const struct node *node = world_node(scene->world, 0);
    struct buf key = spread_scene_key(name, is_spread);
    const uint16_t slot = slot_of_key(PARTITIONER_CRC16, buf_data(&key), buf_len(&key));
    uint16_t members[PREFLIST_MAX_N];
    size_t count = 0;
    node_preflist(node, slot_partition(slot, node_live(node)->conf->partitions), members, 3,
                  &count);
    cluster_expect_true(scene->cluster, count == 3, "a key has three home replicas");
    for (size_t i = 0; i < 3; i++) {
        homes[i] = number_of(scene, 0, members[i]);
    }
    buf_free(&key);
}

struct spread_scene spread_scene_begin(const struct world_conf *conf) {
    const struct world_conf usual = spread_scene_conf();
    struct spread_scene scene = {
        .cluster = places_begin_with(conf != NULL ? conf : &usual, SPREAD_SCENE_NODES)};
    scene.world = cluster_world(scene.cluster);
    scene.fronts = fronts_new(scene.world);
    spread_scene_ask(&scene, 1, "SET q 0", "OK");
    cluster_elapse_ms(scene.cluster, 1000);
    unsigned order[SPREAD_SCENE_NODES] = {0};
    spread_scene_homes(&scene, "q", false, order);
    for (unsigned node = 1, count = 3; node <= SPREAD_SCENE_NODES; node++) {
        if (node != order[0] && node != order[1] && node != order[2]) {
            order[count++] = node;
        }
    }
    unsigned *const roles[] = {&scene.a, &scene.b, &scene.c, &scene.d, &scene.e, &scene.f};
    for (size_t i = 0; i < SPREAD_SCENE_NODES; i++) {
        *roles[i] = order[i];
    }
    return scene;
}

void spread_scene_end(struct spread_scene *scene) {
    fronts_free(scene->fronts);
    cluster_stop(&scene->cluster);
}

struct front_call *spread_scene_await(struct spread_scene *scene, struct front_call *call) {
    const uint64_t until_us = world_now_us(scene->world) + MINUTE_US;
    while (call->state != FRONT_CALL_ENDED) {
        cluster_expect_true(scene->cluster, world_step(scene->world, until_us),
                            "the command ends within a minute");
    }
    return call;
}

void spread_scene_expect(struct spread_scene *scene, struct front_call *call, const char *reply) {
    (void)spread_scene_await(scene, call);
    const char *got =
        call->err == RD_OK ? (const char *)buf_data(&call->reply) : rd_err_text(call->err);
    char what[400];
    (void)snprintf(what, sizeof what, "n%u: %.*s: expected '%s', got '%s'", call->node + 1,
                   (int)call->command->len, (const char *)call->command->bytes, reply, got);
    cluster_expect_true(scene->cluster, strcmp(got, reply) == 0, what);
}

void spread_scene_ask(struct spread_scene *scene, unsigned node, const char *command,
                      const char *reply) {
    spread_scene_expect(scene, fronts_send(scene->fronts, node - 1, "%s", command), reply);
}

const struct spread_record *spread_scene_record(const struct spread_scene *scene, unsigned node) {
    return node_live(world_node(scene->world, node - 1))->spread;
}

bool spread_scene_is_changing(const struct spread_scene *scene, bool counts_moves) {
    for (unsigned node = 1; node <= world_nodes(scene->world); node++) {
        if (world_state(scene->world, node - 1) != NODE_RUNNING) {
            continue;
        }
        const struct spread_summary all =
            spread_summarize(spread_scene_record(scene, node), SPREAD_ANY_DATABASE);
        if (all.is_held || (counts_moves && (all.moves_out || all.moves_back))) {
            return true;
        }
    }
    return false;
}

static void await_records(struct spread_scene *scene, bool counts_moves) {
    const uint64_t until_us = world_now_us(scene->world) + MINUTE_US;
    while (spread_scene_is_changing(scene, counts_moves)) {
        cluster_expect_true(scene->cluster, world_now_us(scene->world) < until_us,
                            "the change ends within a minute");
        cluster_elapse_ms(scene->cluster, 2);
    }
}

void spread_scene_change(struct spread_scene *scene, unsigned node, enum client_op kind,
                         const char *prefixes) {
    cluster_expect_outcome(scene->cluster, fronts_change(scene->fronts, node - 1, kind, prefixes),
                           RD_OK);
    await_records(scene, false);
}

void spread_scene_settle(struct spread_scene *scene) {
    fronts_let_sweep(scene->fronts, true);
    await_records(scene, true);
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

unsigned spread_scene_copies(struct spread_scene *scene, const char *name, bool is_spread) {
    struct buf key = spread_scene_key(name, is_spread);
    struct look look = {resp_slice_of(&key), world_instant(scene->world, 0).wall_us / 1000, 0};
    for (uint32_t i = 0; i < world_nodes(scene->world); i++) {
        store_mem_each(world_disk(scene->world, i)->store, look_at_row, &look);
    }
    buf_free(&key);
    return look.copies;
}
