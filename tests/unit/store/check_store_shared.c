/* store/shared_values, store/blocks_memory: collections lie in the cache without being copied, and
 * a memtable may use the room that its rows would take there anyway. */
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/prng.h"
#include "replication/values/object_elements.h"
#include "store/blocks_engine/blocks_engine.h"
#include "store/blocks_engine/store_blocks.h"
#include "tests/lib/run.h"
#include "tests/lib/store_rig.h"
#include "tests/unit/must.h"

/* With FIELDS a key takes 2 KB of memory, and all keys twice as much as a memtable. */
enum { KEYS = 1000, FIELDS = 20, VALUE_BYTES = 55 };
enum { MEMTABLE_BYTES = 1 << 20, CACHE_BYTES = 4 << 20 };

struct world {
    struct rig rig; /* without a store only the objects change */
    struct prng prng;
    struct object objects[KEYS];
    struct blob *rows[KEYS]; /* of these; NULL: the key has no field */
};

static struct store_key address(const unsigned *key) {
    return rig_key(STORE_OBJECTS, (uint16_t)*key, key, sizeof *key, NULL, 0);
}

static void start(struct world *world) {
    char reason[STORE_REASON_BYTES];
    ck_assert_msg(rig_start(&world->rig, reason) == RD_OK, "%s", reason);
    ((struct store_blocks *)world->rig.store)->usual_grown_limit = 16 * MEMTABLE_BYTES;
}

static struct world *new_world(uint64_t cache_bytes) {
    struct world *world = calloc(1, sizeof *world);
    MUST(world != NULL);
    world->rig = (struct rig){.engine = RIG_BLOCKS,
                              .fsync = STORE_FSYNC_NO,
                              .memtable_bytes = MEMTABLE_BYTES,
                              .cache_bytes = cache_bytes};
    prng_seed(&world->prng, cache_bytes);
    rig_make_dir(&world->rig);
    return world;
}

static void free_world(struct world *world) {
    rig_close(&world->rig);
    for (unsigned key = 0; key < KEYS; key++) {
        object_free(&world->objects[key]);
        blob_unref(world->rows[key]);
    }
    free(world);
}

static void write_field(struct world *world, struct object *object, unsigned field, bool removes) {
    const struct actor actor = {.incarnation = 7};
    const struct dot dot = {actor, version_get(&object->version, &actor) + 1};
    const struct resp_slice name = {(const uint8_t *)&field, sizeof field};
    uint8_t room[64], value[VALUE_BYTES];
    prng_fill(&world->prng, value, sizeof value);
    const struct ormap_change what = {.kind = removes ? ORMAP_REMOVE : ORMAP_PUT,
                                      .name = element_key_write(KIND_HASH, name, room),
                                      .value = {value, removes ? 0 : sizeof value}};
    const struct ormap_write write = {
        .dot = dot, .stamp = dot.counter, .changes = &what, .count = 1};
    struct collection *before, *after;
    MUST(object_collection(object, &before) == RD_OK);
    MUST(collection_write(before, KIND_HASH, &write, &TREE_ACCESS_ONE_LEAF, &after) == RD_OK);
    MUST(version_advance(&object->version, &dot) == RD_OK);
    object_set_collection(object, after);
    collection_unref(before);
}

/* Sets `count` fields from `first` on, and removes those from `end` on. */
static void change(struct world *world, unsigned key, unsigned first, unsigned count,
                   unsigned end) {
    struct object *object = &world->objects[key];
    for (unsigned i = 0; i < FIELDS; i++) {
        if (i - first < count || i >= end) {
            write_field(world, object, i, i - first >= count);
        }
    }
    blob_unref(world->rows[key]);
    world->rows[key] = NULL;
    MUST(!object_has_value(object) || object_encode_blob(object, &world->rows[key]) == RD_OK);
}

static void store_key(struct world *world, unsigned key) {
    const struct store_put put = {.at = address(&key), .value = world->rows[key]};
    if (world->rig.store != NULL) {
        MUST(store_put(world->rig.store, &put) == RD_OK && rig_commit(&world->rig) == RD_OK);
    }
}

static void expect_key(struct world *world, unsigned key) {
    const struct blob *last = world->rows[key];
    struct blob *row = NULL;
    enum rd_err err = rig_get(&world->rig, address(&key), &row);
    MUST(err == (last != NULL ? RD_OK : RD_ENOTFOUND));
    MUST(last == NULL ||
         (row != NULL && row->len == last->len && memcmp(row->bytes, last->bytes, row->len) == 0));
    blob_unref(row);
}

static void write_all(struct world *world, unsigned first, unsigned count) {
    for (unsigned key = 0; key < KEYS; key++) {
        change(world, key, first, count, FIELDS);
        store_key(world, key);
    }
}

static struct store_stats stats_of(const struct world *world) {
    struct store_stats stats;
    store_stats(world->rig.store, &stats);
    return stats;
}

START_TEST(collections_that_fit_into_the_cache_are_not_merged_for_room) {
    struct world *world = new_world(CACHE_BYTES);
    start(world);
    write_all(world, 0, FIELDS);
    MUST(rig_merge(&world->rig) == RD_OK);
    ck_assert_uint_gt(stats_of(world).cache_bytes, (uint64_t)KEYS * 2000);
    write_all(world, 0, 1);
    const struct store_stats before = stats_of(world);
    ck_assert_uint_lt(before.cache_bytes + before.memtable_bytes - 2 * memtable_fixed_bytes(),
                      (uint64_t)KEYS * 3000); /* none is there twice */
    write_all(world, 5, 1);
    const struct store_stats after = stats_of(world);
    ck_assert_uint_eq(after.memtable_rows, KEYS);
    ck_assert_uint_eq(after.merges, 1);
    ck_assert_uint_lt(after.journal_bytes - before.journal_bytes, (uint64_t)KEYS * 300);
    MUST(rig_merge(&world->rig) == RD_OK);
    for (unsigned key = 0; key < KEYS; key++) {
        expect_key(world, key);
    }
    ck_assert_uint_eq(stats_of(world).cache_misses, after.cache_misses);
    free_world(world);
}
END_TEST

START_TEST(a_small_cache_leaves_memtables_small) {
    struct world *world = new_world(MEMTABLE_BYTES / 2);
    start(world);
    write_all(world, 0, FIELDS);
    MUST(rig_merge(&world->rig) == RD_OK);
    ck_assert_uint_ge(stats_of(world).merges, 2);
    ck_assert_uint_le(stats_of(world).cache_bytes, MEMTABLE_BYTES / 2);
    free_world(world);
}
END_TEST

enum { STRINGS = 3000 };

/* How many of the strings had to be read from the table. */
static uint64_t read_strings(struct world *world) {
    const uint64_t before = stats_of(world).cache_misses;
    for (unsigned key = KEYS; key < KEYS + STRINGS; key++) {
        struct blob *row = NULL;
        MUST(rig_get(&world->rig, address(&key), &row) == RD_OK);
        blob_unref(row);
    }
    store_tidy(world->rig.store);
    return stats_of(world).cache_misses - before;
}

/* The strings fit into the cache, but not into what the memtable has left of it. */
START_TEST(readers_get_the_room_back) {
    static const uint8_t value[1100];
    struct world *world = new_world(CACHE_BYTES);
    start(world);
    for (unsigned key = KEYS; key < KEYS + STRINGS; key++) {
        MUST(rig_put(&world->rig, address(&key), value, sizeof value) == RD_OK);
        MUST(rig_commit(&world->rig) == RD_OK);
    }
    store_close(&world->rig.store);
    start(world);
    write_all(world, 0, FIELDS);
    ck_assert_uint_eq(stats_of(world).memtable_rows, KEYS);
    for (int i = 0; i < 200 && stats_of(world).merges == 0; i++) {
        (void)read_strings(world);
    }
    ck_assert_uint_eq(stats_of(world).merges, 1);
    uint64_t missed = STRINGS;
    for (int i = 0; i < 50 && missed > STRINGS / 20; i++) {
        store_key(world, 0); /* the node is not idle */
        missed = read_strings(world);
    }
    ck_assert_uint_le(missed, STRINGS / 20);
    free_world(world);
}
END_TEST

/* The writes have four times the bytes of a journal whose memtable cannot grow. */
START_TEST(scattered_overwrites_are_merged_less_often_than_written) {
    enum { ROWS = 4000, WRITES = 4 * ROWS };
    static const uint8_t value[1000];
    struct world *world = new_world(4 * CACHE_BYTES);
    start(world);
    for (unsigned i = 0; i < WRITES; i++) {
        const unsigned key = (unsigned)prng_below(&world->prng, ROWS);
        MUST(rig_put(&world->rig, address(&key), value, sizeof value) == RD_OK);
        MUST(rig_commit(&world->rig) == RD_OK);
    }
    MUST(rig_merge(&world->rig) == RD_OK);
    ck_assert_uint_ge(stats_of(world).merges, 2); /* the journal is bounded */
    ck_assert_uint_lt(stats_of(world).merge_rows, WRITES * 6 / 10);
    rig_verify(&world->rig);
    free_world(world);
}
END_TEST

START_TEST(a_large_memtable_gives_memory_back) {
    struct world *world = new_world(CACHE_BYTES);
    start(world);
    write_all(world, 0, FIELDS);
    ck_assert_uint_eq(stats_of(world).memtable_rows, KEYS);
    const struct cache *cache = &((struct store_blocks *)world->rig.store)->cache;
    while (cache->bytes > 3 * MEMTABLE_BYTES / 8) {
        store_fit_memory(world->rig.store, MEMTABLE_BYTES / 8, MEMTABLE_BYTES / 8);
        store_tidy(world->rig.store);
        usleep(1000);
    }
    ck_assert_uint_eq(stats_of(world).merges, 1);
    for (unsigned key = 0; key < KEYS; key++) {
        expect_key(world, key);
    }
    free_world(world);
}
END_TEST

/* Keys grow, shrink below the size from which they are shared, and go. */
static void live(struct world *world) {
    for (int i = 0; i < 4000; i++) {
        const unsigned key = (unsigned)prng_below(&world->prng, i % 2 == 0 ? KEYS : 50);
        const unsigned end = (unsigned)prng_below(&world->prng, FIELDS);
        const unsigned other = (unsigned)prng_below(&world->prng, KEYS);
        if (prng_chance(&world->prng, 1, 8)) {
            change(world, key, 0, 0, end / 3);
        } else {
            change(world, key, i % 3 == 0 ? 0 : end, i % 3 == 0 ? FIELDS : 1, FIELDS);
        }
        store_key(world, key);
        if (world->rig.store != NULL) {
            expect_key(world, other);
            store_tidy(world->rig.store);
        }
    }
}

START_TEST(each_read_finds_the_last_write_also_after_a_kill) {
    static const uint64_t caches[] = {20000, MEMTABLE_BYTES / 2, CACHE_BYTES};
    struct world *world = new_world(caches[_i]);
    int status;
    pid_t pid = fork();
    if (pid == 0) {
        start(world);
        live(world);
        _exit(0);
    }
    ck_assert_int_eq(waitpid(pid, &status, 0), pid);
    ck_assert_int_eq(status, 0);
    live(world);
    start(world);
    for (unsigned key = 0; key < KEYS; key++) {
        expect_key(world, key);
    }
    live(world);
    rig_verify(&world->rig);
    store_close(&world->rig.store);
    for (unsigned key = 0; key < KEYS; key++) {
        MUST(world->rows[key] == NULL || world->rows[key]->refs == 1);
    }
    free_world(world);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("store_shared");
    TCase *tc = tcase_create("store_shared");
    tcase_set_timeout(tc, 120);
    tcase_add_test(tc, collections_that_fit_into_the_cache_are_not_merged_for_room);
    tcase_add_test(tc, a_small_cache_leaves_memtables_small);
    tcase_add_test(tc, readers_get_the_room_back);
    tcase_add_test(tc, scattered_overwrites_are_merged_less_often_than_written);
    tcase_add_test(tc, a_large_memtable_gives_memory_back);
    tcase_add_loop_test(tc, each_read_finds_the_last_write_also_after_a_kill, 0, 3);
    suite_add_tcase(suite, tc);
    return test_run(suite);
}
