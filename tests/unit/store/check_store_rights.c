/* The store's files: who may read them, what is read of them by others, and blocks whose
 * catalogue is gone. */

#include <glob.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "store/blocks_engine/store_blocks.h"
#include "store/directory/aside.h"
#include "store/directory/peek.h"
#include "store/recovery/leftover.h"
#include "tests/lib/run.h"
#include "tests/lib/store_rig.h"

static struct rig rig;
static char reason[STORE_REASON_BYTES];

static void setup(void) {
    rig = (struct rig){.engine = RIG_BLOCKS, .memtable_bytes = 1 << 20};
    rig_make_dir(&rig);
}

static void teardown(void) {
    rig_close(&rig);
}

static const char *path_of(const char *name) {
    static char path[128];
    snprintf(path, sizeof path, "%s/%s", rig.dir, name);
    return path;
}

static void put_meta(const char *name, const char *value) {
    rig_put(&rig, rig_key(STORE_META, 0, name, strlen(name), NULL, 0), value, strlen(value));
    ck_assert_int_eq(rig_commit(&rig), RD_OK);
}

static void start(void) {
    ck_assert_msg(rig_start(&rig, reason) == RD_OK, "%s", reason);
}

/* ---- who may read them ----------------------------------------------------------------------- */

static void expect_rights(unsigned rights) {
    glob_t files;
    ck_assert_int_eq(glob(path_of("*"), 0, NULL, &files), 0);
    ck_assert_uint_ge(files.gl_pathc, 5);
    for (size_t i = 0; i < files.gl_pathc; i++) {
        struct stat st;
        ck_assert_int_eq(stat(files.gl_pathv[i], &st), 0);
        ck_assert_msg((st.st_mode & 07777) == rights, "%s: %o", files.gl_pathv[i], st.st_mode);
    }
    globfree(&files);
}

START_TEST(only_the_owner_reads_new_files) {
    umask(022);
    start();
    put_meta("a", "1");
    expect_rights(0600);
    store_close(&rig.store);
    glob_t files;
    ck_assert_int_eq(glob(path_of("*"), 0, NULL, &files), 0);
    for (size_t i = 0; i < files.gl_pathc; i++) {
        ck_assert_int_eq(chmod(files.gl_pathv[i], 0640), 0);
    }
    globfree(&files);
    start();
    put_meta("a", "2");
    expect_rights(0640); /* somebody wanted it so */
}
END_TEST

/* ---- one row --------------------------------------------------------------------------------- */

static void expect_row(const char *name, const char *value) {
    struct blob *row = NULL;
    enum rd_err err = store_peek_meta(rig.dir, name, &row);
    ck_assert_int_eq(err, value == NULL ? RD_ENOTFOUND : RD_OK);
    if (value != NULL) {
        ck_assert_uint_eq(row->len, strlen(value));
        ck_assert_int_eq(memcmp(row->bytes, value, row->len), 0);
        blob_unref(row);
    }
}

START_TEST(one_row_of_a_store_in_use) {
    expect_row("a", NULL);
    start();
    expect_row("a", NULL);
    put_meta("a", "1");
    put_meta("b", "1");
    expect_row("a", "1");
    ck_assert_int_eq(store_blocks_merge(rig.store), RD_OK);
    expect_row("a", "1");
    put_meta("a", "22");
    expect_row("a", "22");
    expect_row("b", "1");
    store_close(&rig.store);
    expect_row("a", "22");
    expect_row("nosuch", NULL);
}
END_TEST

/* ---- blocks without their catalogue ---------------------------------------------------------- */

START_TEST(blocks_without_a_catalogue_stay) {
    struct stat before, after;
    start();
    put_meta("a", "1");
    ck_assert_int_eq(store_blocks_merge(rig.store), RD_OK);
    store_close(&rig.store);
    ck_assert_int_eq(stat(path_of("data.blocks"), &before), 0);
    if (_i == 0) {
        ck_assert_int_eq(unlink(path_of("data.db")), 0);
    } else {
        ck_assert_int_eq(truncate(path_of("data.db"), 0), 0);
    }
    (void)unlink(path_of("data.db-wal"));
    ck_assert_int_eq(rig_start(&rig, reason), RD_ECORRUPT);
    ck_assert_msg(strstr(reason, "data.db is missing or empty") != NULL, "%s", reason);
    ck_assert_int_eq(stat(path_of("data.blocks"), &after), 0);
    ck_assert_int_eq(after.st_size, before.st_size);
}
END_TEST

static void remove_all(const char *pattern) {
    glob_t files;
    ck_assert_int_eq(glob(pattern, 0, NULL, &files), 0);
    for (size_t i = 0; i < files.gl_pathc; i++) {
        ck_assert_int_eq(remove(files.gl_pathv[i]), 0);
    }
    globfree(&files);
}

/* Setting a store aside was interrupted between the two files: the next start goes on. */
START_TEST(blocks_follow_their_catalogue) {
    char name[ASIDE_NAME_BYTES], moved[128];
    start();
    put_meta("a", "1");
    ck_assert_int_eq(store_blocks_merge(rig.store), RD_OK);
    store_close(&rig.store);
    ck_assert_msg(store_set_aside(rig.dir, 7, name, reason) == RD_OK, "%s", reason);
    snprintf(moved, sizeof moved, "%s/outdated-7/data.blocks", rig.dir);
    ck_assert_int_eq(rename(moved, path_of("data.blocks")), 0);
    if (_i == 1) { /* under a name that looks like a pattern */
        ck_assert_int_eq(symlink(".", path_of("[1]")), 0);
        ck_assert_msg(leftover_try(path_of("[1]"), reason) == RD_OK, "%s", reason);
        ck_assert_int_eq(unlink(path_of("[1]")), 0);
    }
    start();
    ck_assert_int_eq(access(moved, F_OK), 0);
    expect_row("a", NULL);
    store_close(&rig.store);
    ck_assert_int_eq(store_set_aside(rig.dir, 7, name, reason), RD_OK);
    ck_assert_str_eq(name, "outdated-8"); /* the first one is not overwritten */
    remove_all(path_of("outdated-*/*"));
    remove_all(path_of("outdated-*"));
}
END_TEST

int main(void) {
    Suite *suite = suite_create("store_rights");
    TCase *tcase = tcase_create("store_rights");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, only_the_owner_reads_new_files);
    tcase_add_test(tcase, one_row_of_a_store_in_use);
    tcase_add_loop_test(tcase, blocks_without_a_catalogue_stay, 0, 2);
    tcase_add_loop_test(tcase, blocks_follow_their_catalogue, 0, 2);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
