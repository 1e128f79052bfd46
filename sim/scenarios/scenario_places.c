/* sim/scenario_places: see scenario_places.h. */
#include "sim/scenarios/scenario_places.h"

#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "sim/world/parts/mem.h"

struct cluster *places_begin(unsigned machines, unsigned count) {
    struct world_conf conf;
    cluster_conf(&conf, machines);
    return places_begin_with(&conf, count);
}

struct cluster *places_begin_with(const struct world_conf *conf, unsigned count) {
    struct cluster *c = cluster_make(conf);
    for (unsigned node = 0; node < conf->nodes; node++) {
        world_node_conf(cluster_world(c), node)->seed_count = count;
    }
    for (unsigned node = 1; node <= count; node++) {
        cluster_restart(c, node);
    }
    cluster_elapse_ms(c, 3000);
    return c;
}

struct cluster *places_begin_single(unsigned machines, unsigned count) {
    struct world_conf conf;
    cluster_conf(&conf, machines);
    conf.node.n = conf.node.r = conf.node.w = 1;
    conf.node.partitions = PLACES_FEW_PARTITIONS;
    struct cluster *c = places_begin_with(&conf, count);
    cluster_set(c, 1, "first", "v");
    cluster_elapse_ms(c, 1000);
    return c;
}

void places_keep_news_from(struct cluster *c, unsigned node) {
    for (unsigned other = 1; other <= world_nodes(cluster_world(c)); other++) {
        cluster_lose(c, other, node, WIRE_LAYOUT, UINT32_MAX);
        cluster_lose(c, other, node, WIRE_BORN, UINT32_MAX);
    }
}

void places_expect(struct cluster *c, unsigned node, const char *value) {
    char key[16];
    for (unsigned i = 0; i < PLACES_KEYS; i++) {
        places_key(i, key);
        cluster_expect(c, node, key, value);
    }
}

void places_key(unsigned i, char key[16]) {
    snprintf(key, 16, "w%u", i);
}

void places_write(struct cluster *c, unsigned node, const char *value) {
    char key[16];
    for (unsigned i = 0; i < PLACES_KEYS; i++) {
        places_key(i, key);
        cluster_set(c, node, key, value);
    }
    cluster_elapse_ms(c, 200);
}

void places_leave(struct cluster *c, unsigned node) {
    cluster_expect_true(c, node_start_leaving(world_node(cluster_world(c), node - 1)) == RD_OK,
                        "a node may leave");
}

bool places_view(struct cluster *c, unsigned node, unsigned other, struct member_view *out) {
    struct world *world = cluster_world(c);
    const struct node *at = world_node(world, node - 1);
    struct node_id id = node_self(world_node(world, other - 1));
    struct member_view view;
    for (size_t i = 0; i < node_member_count(at); i++) {
        node_member(at, i, world_instant(world, node - 1), &view);
        if (node_id_compare(&view.id, &id) == 0) {
            *out = view;
            return true;
        }
    }
    return false;
}

uint32_t places_held(struct cluster *c, unsigned node, unsigned other) {
    struct member_view view;
    return places_view(c, node, other, &view) ? view.partitions : 0;
}

enum member_status places_status(struct cluster *c, unsigned node, unsigned other) {
    struct member_view view;
    return places_view(c, node, other, &view) ? view.status : MEMBER_REMOVED;
}

struct op *places_remove_later(struct cluster *c, unsigned node, const struct node_id *dead,
                               bool forced) {
    char id[NODE_ID_HEX + 1];
    text_hex(dead->bytes, NODE_ID_BYTES, id);
    struct op request = {.kind = CLIENT_REMOVE,
                         .node = node - 1,
                         .key = mem_blob(id, NODE_ID_HEX),
                         .forced = forced};
    struct op *op = cluster_ask(c, &request);
    blob_unref(request.key);
    return op;
}

void places_remove(struct cluster *c, unsigned node, const struct node_id *dead, bool forced) {
    cluster_expect_outcome(c, places_remove_later(c, node, dead, forced), RD_OK);
}

bool places_runs(struct cluster *c, unsigned node) {
    return world_state(cluster_world(c), node - 1) == NODE_RUNNING;
}

bool places_all_say(struct cluster *c, unsigned other, enum member_status status) {
    for (unsigned node = 1; node <= world_nodes(cluster_world(c)); node++) {
        if (places_runs(c, node) && places_status(c, node, other) != status) {
            return false;
        }
    }
    return true;
}

void places_await(struct cluster *c, unsigned other, enum member_status status) {
    for (unsigned tick = 0; !places_all_say(c, other, status); tick++) {
        cluster_expect_true(c, tick < 1200, "within a minute all see how the wiped node stands");
        cluster_elapse_ms(c, 50);
    }
}

struct op *places_read(struct cluster *c, unsigned node, const char *key, uint32_t r) {
    return cluster_await(c, cluster_get_r_later(c, node, key, r));
}

void places_expect_whole(struct cluster *c, const char *value) {
    char key[16];
    for (unsigned i = 0; i < PLACES_KEYS; i++) {
        unsigned node = 1 + i % world_nodes(cluster_world(c));
        places_key(i, key);
        while (!places_runs(c, node)) {
            node = 1 + node % world_nodes(cluster_world(c));
        }
        struct op *read = places_read(c, node, key, 3);
        cluster_expect_true(
            c,
            read->err == RD_OK && read->stand_ins == 0 && read->object.count == 1 &&
                read->object.siblings[0].value->len == strlen(value) &&
                memcmp(read->object.siblings[0].value->bytes, value, strlen(value)) == 0,
            "all homes together have the value");
    }
    cluster_expect_true(c, cluster_repair(c) == 0, "and nothing differs");
}
