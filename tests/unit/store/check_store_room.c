/* store/store_blocks: the room that its files take. */
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "store/blocks_engine/blocks_engine.h"
#include "store/blocks_engine/store_blocks.h"
#include "store/common/disk.h"
#include "tests/lib/run.h"
#include "tests/lib/store_rig.h"

static struct rig rig;
static char reason[STORE_REASON_BYTES];

/* In units of 512 bytes. */
static int64_t taken(const char *name) {
    struct stat file;
    char path[PATH_MAX];
    ck_assert_int_eq(stat(disk_path(path, rig.dir, name), &file), 0);
    return file.st_blocks;
}

static int64_t blocks_taken(void) {
    return taken(BLOCK_FILE);
}

static int64_t all_taken(void) {
    return blocks_taken() + taken("journal0") + taken("journal1");
}

/* Nobody writes until the files take no more than `room`, as `measure` counts it. */
static void idle_until(int64_t (*measure)(void), int64_t room) {
    for (unsigned waited = 0; waited < 20000 && measure() > room; waited++) {
        ((struct store_blocks *)rig.store)->last_commit_us = 1; /* long ago */
        store_tidy(rig.store);
        usleep(1000);
    }
    ck_assert_int_le(measure(), room);
}

/* The keys `first`, `first + step` and so on, below `count`. */
static void put_some(unsigned first, unsigned step, unsigned count, const char *value, size_t len) {
    for (unsigned i = first; i < count; i += step) {
        struct store_key at = rig_key(STORE_OBJECTS, (uint16_t)i, &i, sizeof i, NULL, 0);
        (void)rig_put_object(&rig, at, value, len, 0, value == NULL, value != NULL);
        ck_assert_int_eq(i % 50 == 49 ? rig_commit(&rig) : RD_OK, RD_OK);
    }
    ck_assert_int_eq(rig_commit(&rig), RD_OK);
}

static void put_all(unsigned count, const char *value, size_t len) {
    put_some(0, 1, count, value, len);
}

/* Most keys are deleted, and then nobody writes: the disk gets its room all the same. */
START_TEST(it_goes_back_when_nobody_writes) {
    enum { MEMTABLE = 200000, ROOM = 2 * MEMTABLE / 512 };
    static const char value[4000];
    rig = (struct rig){.engine = RIG_BLOCKS, .memtable_bytes = MEMTABLE};
    rig.uncompressed = true;
    rig_make_dir(&rig);
    ck_assert_int_eq(rig_start(&rig, reason), RD_OK);
    put_all(500, value, sizeof value);
    ck_assert_int_eq(store_blocks_merge(rig.store), RD_OK);
    put_all(500, NULL, 0);
    ck_assert_int_gt(blocks_taken(), 500 * 4000 / 512);
    idle_until(blocks_taken, ROOM);
    rig_close(&rig);
}
END_TEST

static void expect_all(unsigned count, const char *value, size_t len) {
    for (unsigned i = 0; i < count; i++) {
        struct store_key at = rig_key(STORE_OBJECTS, (uint16_t)i, &i, sizeof i, NULL, 0);
        struct blob *found = NULL;
        ck_assert_int_eq(engine_get(rig.store, &at, true, &found), RD_OK);
        ck_assert(found->len == len && memcmp(found->bytes, value, len) == 0);
        blob_unref(found);
    }
}

/* Every key is overwritten, so the file of blocks has room for two tables, and both journals are
 * long. All that goes back when nobody writes (_i is 0) or at a stop (1), again and again. */
START_TEST(spare_room_and_journals_go_back) {
    enum { KEYS = 4000, VALUE = 230, DATA = KEYS * VALUE / 512, ROOM = DATA * 3 / 2 };
    char value[VALUE];
    rig = (struct rig){.engine = RIG_BLOCKS, .memtable_bytes = 400000};
    rig.uncompressed = true;
    rig_make_dir(&rig);
    ck_assert_int_eq(rig_start(&rig, reason), RD_OK);
    for (int round = 0; round < 2; round++) {
        for (int pass = 0; pass < 2; pass++) {
            memset(value, 'a' + 2 * round + pass, sizeof value);
            put_all(KEYS, value, sizeof value);
        }
        ck_assert_int_gt(all_taken(), ROOM);
        if (_i == 0) {
            idle_until(all_taken, ROOM);
        } else {
            store_close(&rig.store);
            ck_assert_int_le(all_taken(), ROOM);
            ck_assert_int_eq(rig_start(&rig, reason), RD_OK);
        }
        expect_all(KEYS, value, sizeof value);
    }
    store_close(&rig.store);
    ck_assert_int_eq(rig_start(&rig, reason), RD_OK);
    expect_all(KEYS, value, sizeof value);
    rig_close(&rig);
}
END_TEST

/* Merges of a few rows split full blocks into halves. An idle node fills them again. */
START_TEST(half_empty_blocks_are_packed) {
    enum { KEYS = 4000, VALUE = 230, ROOM = KEYS * VALUE / 512 * 4 / 3, APART = 28 };
    static const char value[VALUE];
    rig = (struct rig){.engine = RIG_BLOCKS, .memtable_bytes = 4000000};
    rig.uncompressed = true;
    rig_make_dir(&rig);
    ck_assert_int_eq(rig_start(&rig, reason), RD_OK);
    for (unsigned round = 0; round < APART; round++) {
        put_some(round, APART, KEYS, value, sizeof value);
        ck_assert_int_eq(store_blocks_merge(rig.store), RD_OK);
    }
    store_close(&rig.store);
    ck_assert_int_gt(blocks_taken(), ROOM);
    ck_assert_int_eq(rig_start(&rig, reason), RD_OK);
    for (unsigned i = 0; i < 30; i++) { /* a long journal, and few rows */
        put_some(99, 100, KEYS, value, sizeof value);
    }
    idle_until(blocks_taken, ROOM);
    expect_all(KEYS, value, sizeof value);
    rig_close(&rig);
}
END_TEST

static uint64_t merges(void) {
    struct merger_stats stats;
    merger_stats(((struct store_blocks *)rig.store)->merger, &stats);
    return stats.merges;
}

/* The same with no row in memory and no journal to cut, as beside a large table. Rows of more than
 * half a block (_i is 1) stay as loose as they were, and that is tried once. */
START_TEST(a_loose_table_is_packed_once) {
    enum { KEYS = 4000, APART = 28 };
    static const char value[1100];
    const size_t len = _i == 0 ? 230 : sizeof value;
    rig = (struct rig){.engine = RIG_BLOCKS, .memtable_bytes = 400000, .stays_flat = true};
    rig.uncompressed = true;
    rig_make_dir(&rig);
    ck_assert_int_eq(rig_start(&rig, reason), RD_OK);
    for (unsigned round = 0; round < APART; round++) {
        put_some(round, APART, KEYS, value, len);
        ck_assert_int_eq(store_blocks_merge(rig.store), RD_OK);
    }
    const uint64_t before = merges();
    const struct store_blocks *engine = (struct store_blocks *)rig.store;
    for (unsigned waited = 0, rested = 0; waited < 20000 && rested < 20; waited++) {
        ((struct store_blocks *)rig.store)->last_commit_us = 1; /* long ago */
        store_tidy(rig.store);
        rested += merger_state(engine->merger) == MERGE_IDLE && engine->writer.shrinking.done;
        usleep(1000);
    }
    ck_assert_uint_eq(merges(), before + 1);
    ck_assert_int_le(blocks_taken(), _i == 0 ? KEYS * len / 512 * 4 / 3 : KEYS * BLOCK_BYTES / 500);
    store_close(&rig.store);
    ck_assert_int_eq(rig_start(&rig, reason), RD_OK);
    expect_all(KEYS, value, len);
    rig_close(&rig);
}
END_TEST

/* Some file systems count blocks for an empty file. Here the file keeps them because it is open
 * for reading only. A commit is tried again for as long as the reserve releases something. */
START_TEST(a_reserve_that_frees_nothing_says_so) {
    char path[PATH_MAX];
    rig_open(&rig, RIG_BLOCKS);
    store_tidy(rig.store);
    struct reserve *reserve = &rig.store->reserve;
    ck_assert(reserve_release(reserve));
    ck_assert_int_eq(close(reserve->fd), 0);
    reserve->fd = open(disk_path(path, rig.dir, RESERVE_FILE), O_RDONLY | O_CLOEXEC);
    ck_assert(!reserve_release(reserve));
    ck_assert_uint_gt(reserve->held_bytes, 0);
    rig_close(&rig);
}
END_TEST

/* What a tombstone takes more than a row with a key and a value of 100 bytes each. */
static const struct {
    double packed_share;
    uint64_t bytes;
} growths[] = {{0, 64}, {0.125, 28}, {0.25, 23}, {0.5, 0}};

START_TEST(the_reserve_has_room_for_the_tombstones_of_values_that_compress) {
    enum { KEYS = 500000, KEY_BYTES = 100, VALUE_BYTES = 100, MB = 1 << 20 };
    static const char bytes[KEY_BYTES];
    const struct disk_demand demand = {.live_keys = KEYS, .packed_share = growths[_i].packed_share};
    struct reserve reserve;
    struct batch_row row = {.at = rig_key(STORE_OBJECTS, 0, bytes, KEY_BYTES, NULL, 0),
                            .now.live = true};
    rig = (struct rig){.engine = RIG_BLOCKS};
    rig_make_dir(&rig);
    reserve_init(&reserve);
    reserve_open(&reserve, rig.dir);
    reserve_measure(&reserve, &demand);
    const uint64_t base = reserve.needed_bytes;
    ck_assert_int_eq(blob_new(bytes, VALUE_BYTES, &row.now.value), RD_OK);
    (void)reserve_note_batch(&reserve, &(struct batch){.rows = &row, .count = 1});
    reserve_measure(&reserve, &demand);
    ck_assert_uint_eq((reserve.needed_bytes - base) / KEYS, growths[_i].bytes);
    reserve_adjust(&reserve);
    ck_assert_uint_le(reserve.held_bytes, reserve.needed_bytes + 9UL * MB);
    blob_unref(row.now.value);
    reserve_close(&reserve);
    rig_close(&rig);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("store_room");
    TCase *tcase = tcase_create("store_room");
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, it_goes_back_when_nobody_writes);
    tcase_add_loop_test(tcase, spare_room_and_journals_go_back, 0, 2);
    tcase_add_test(tcase, half_empty_blocks_are_packed);
    tcase_add_loop_test(tcase, a_loose_table_is_packed_once, 0, 2);
    tcase_add_test(tcase, a_reserve_that_frees_nothing_says_so);
    tcase_add_loop_test(tcase, the_reserve_has_room_for_the_tombstones_of_values_that_compress, 0,
                        4);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
