/* See spread_scene.h. */
#include "redis-tests/lib/spread_scene.h"

#include <check.h>
#include <string.h>

#define FILLED_AT_ONCE 200

void spread_scene_start(struct spread_scene *scene) {
    scene->cluster =
        cluster_start_standalone(SPREAD_SCENE_NODES, "partitions 16\ndatabases 32\n", scene->ports);
}

void spread_scene_begin(struct client *client, const char *words) {
    expect_soon(client, "+OK", "DYNCLUSTER %s", words);
}

static bool has_change(struct client *client) {
    const char *info = ask(client, "INFO databases");
    return strstr(info, "spreading") != NULL || strstr(info, "held=1") != NULL;
}

void spread_scene_await(const struct spread_scene *scene) {
    for (size_t i = 0; i < SPREAD_SCENE_NODES; i++) {
        struct client client;
        client_open(&client, scene->ports[i]);
        WAIT_FOR(!has_change(&client));
        client_close(&client);
    }
}

void spread_scene_change(const struct spread_scene *scene, struct client *client,
                         const char *words) {
    spread_scene_begin(client, words);
    spread_scene_await(scene);
}

void spread_scene_fill(struct client *client, const char *prefix, int count) {
    struct buf line = {0};
    for (int i = 0; i < count; i++) {
        ck_assert_int_eq(buf_printf(&line, " %s%d %d", prefix, i, i), RD_OK);
        if ((i + 1) % FILLED_AT_ONCE == 0 || i + 1 == count) {
            expect(client, "+OK", "MSET%.*s", (int)buf_len(&line), (const char *)buf_data(&line));
            buf_truncate(&line, 0);
        }
    }
    buf_free(&line);
}
