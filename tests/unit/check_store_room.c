/* store/store_blocks: the room that its file of blocks takes. */
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "store/blocks_engine.h"
#include "store/store_blocks.h"
#include "tests/lib/run.h"
#include "tests/lib/store_rig.h"

static struct rig rig;
static char reason[STORE_REASON_BYTES];

static int64_t blocks_taken(void) {
    struct stat file;
    char path[400];
    snprintf(path, sizeof path, "%s/" BLOCK_FILE, rig.dir);
    ck_assert_int_eq(stat(path, &file), 0);
    return file.st_blocks;
}

static void put_all(unsigned count, const char *value, size_t len) {
    for (unsigned i = 0; i < count; i++) {
        struct store_key at = rig_key(STORE_OBJECTS, (uint16_t)i, &i, sizeof i, NULL, 0);
        (void)rig_put_object(&rig, at, value, len, 0, value == NULL, value != NULL);
        ck_assert_int_eq(i % 50 == 49 ? rig_commit(&rig) : RD_OK, RD_OK);
    }
}

/* Most keys are deleted, and then nobody writes: the disk gets its room all the same. */
START_TEST(it_goes_back_when_nobody_writes) {
    enum { MEMTABLE = 200000, ROOM = 2 * MEMTABLE / 512 };
    static const char value[4000];
    rig = (struct rig){.engine = RIG_BLOCKS, .memtable_bytes = MEMTABLE};
    rig_make_dir(&rig);
    ck_assert_int_eq(rig_start(&rig, reason), RD_OK);
    struct store_blocks *engine = (struct store_blocks *)rig.store;
    put_all(500, value, sizeof value);
    ck_assert_int_eq(store_blocks_merge(rig.store), RD_OK);
    put_all(500, NULL, 0);
    ck_assert_int_gt(blocks_taken(), 500 * 4000 / 512);
    for (unsigned waited = 0; waited < 20000 && blocks_taken() > ROOM; waited++) {
        engine->last_commit_us = 1; /* long ago */
        store_tidy(rig.store);
        usleep(1000);
    }
    ck_assert_int_le(blocks_taken(), ROOM);
    rig_close(&rig);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("store_room");
    TCase *tcase = tcase_create("store_room");
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, it_goes_back_when_nobody_writes);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
