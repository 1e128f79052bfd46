/* Scenarios: DBSIZE of databases with spread keys (spread_counts.h in replication/core/usage). The
 * nodes are called as in scene.h. */
#include "replication/core/usage/spread_counts.h"
#include "sim/servers/scenarios/scenarios.h"
#include "sim/servers/scenarios/spread_scene.h"
#include "sim/world/parts/mem.h"
#include "sim/world/reply.h"

enum { SHARDED = 0, OTHER = 2, KEYS = 1500 /* more than a sample has */ };

/* Returns the reply as a number. */
static int64_t ask_in(const struct scene *s, int node, int database, const char *command) {
    struct caller caller = caller_at(s->site, node, 60 * SECOND);
    caller.port = SITE_PORT;
    scene_expect_true(s, caller_connect(&caller, database), "the node takes a client");
    struct blob *reply = caller_ask(&caller, "%s", command);
    scene_expect_true(s, reply != NULL && !reply_has_error(reply), "the command succeeds");
    const int64_t number = reply_integer(reply);
    blob_unref(reply);
    caller_hang_up(&caller);
    return number;
}

/* Sends MSET or DEL for the keys s:first and on. */
static void change_keys(const struct scene *s, int database, bool sets, int first, int count) {
    struct buf command = {0};
    mem_printf(&command, sets ? "MSET" : "DEL");
    for (int i = first; i < first + count; i++)
        mem_printf(&command, sets ? " s:%d 1" : " s:%d", i);
    mem_append(&command, "", 1);
    (void)ask_in(s, s->a, database, (const char *)buf_data(&command));
    buf_free(&command);
}

static bool has_counted(const struct scene *s, int node) {
    const struct spread_counts *counts =
        node_live(scene_taps(s, node)->process.node)->spread_counts;
    return counts->is_known && !counts->is_walking && !counts->needs_walk;
}

/* The scene's own database also has the whole key `q`, until it is flushed. */
static void expect_counts(const struct scene *s, int64_t sharded, int64_t own, int64_t other) {
    const int64_t expected[] = {[SHARDED] = sharded, [SCENE_DATABASE] = own, [OTHER] = other};
    scene_elapse_ms(s, 100); /* the last replica of a write has it too */
    for (int database = SHARDED; database <= OTHER; database++) {
        const int64_t got = ask_in(s, s->e, database, "DBSIZE");
        if (got != expected[database])
            site_fail(s->site, "database %d has %lld keys, and DBSIZE says %lld", database,
                      (long long)expected[database], (long long)got);
    }
}

static void tell_counts(struct site *site) {
    const struct scene scene = scene_begin(site, (struct scene_conf){0});
    const struct scene *s = &scene;
    change_keys(s, SHARDED, true, 0, 70);
    spread_scene_change(s, 1, "SPREAD s:");
    spread_scene_settle(s);
    (void)ask_in(s, 1, OTHER, "DYNCLUSTER SPREAD s:");
    spread_scene_settle(s);
    change_keys(s, SCENE_DATABASE, true, 0, KEYS);
    change_keys(s, OTHER, true, 0, 300);
    (void)ask_in(s, s->b, OTHER, "SET s:brief 1 PX 50");
    scene_elapse_ms(s, 1000);
    expect_counts(s, 70, KEYS + 1, 300);

    scene_crash(s, s->f, SIZE_MAX);
    scene_form(s);
    int moved = 0; /* keys come and go while it counts */
    for (; !has_counted(s, s->f) || moved < 50; moved += 10) {
        change_keys(s, SCENE_DATABASE, false, moved, 10);
        change_keys(s, SCENE_DATABASE, true, KEYS + moved, 10);
    }
    scene_repair(s);
    expect_counts(s, 70, KEYS + 1, 300);

    (void)ask_in(s, s->d, SCENE_DATABASE, "FLUSHDB");
    change_keys(s, SCENE_DATABASE, true, KEYS - 5, 20);
    expect_counts(s, 70, 20, 300);
    scene_elapse_ms(s, 3000);
    expect_counts(s, 70, 20, 300);
}

const struct site_scenario scenarios_of_counts[] = {
    {"spread_keys_are_counted_apart", "DBSIZE is exact through an expiry, a restart and a flush",
     tell_counts},
    {0}};
