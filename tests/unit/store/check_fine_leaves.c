/* A large slot against an array: its fine leaves through commits, scans, restarts and damage, and
 * how many pages the store reads for them. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/prng.h"
#include "store/blocks_engine/blocks_engine.h"
#include "store/common/disk.h"
#include "tests/lib/run.h"
#include "tests/lib/store_rig.h"

enum { KEYS = 70000, SLOT = 7, BATCH = 500, FINE = 4096, LEAF_PAGES = KEYS / 16 / 256 + 3 };
#define MARKED "the value that is damaged"

struct model {
    struct rig rig;
    struct prng prng;
    uint64_t digests[KEYS]; /* 0: there is no row; odd: it is live */
    uint32_t numbers[KEYS]; /* the bytes of the keys */
};

static const enum rig_engine engines[] = {RIG_BLOCKS, RIG_SQLITE};

static struct store_key key_of(const struct model *model, unsigned i) {
    return rig_key(STORE_OBJECTS, SLOT, &model->numbers[i], sizeof *model->numbers, NULL, 0);
}

static void put(struct model *model, unsigned i, uint64_t digest) {
    const char *value = digest == 0 ? NULL : i == 0 ? MARKED : "v";
    model->rig.old_digest = model->digests[i];
    model->rig.new_digest = digest;
    (void)rig_put_object(&model->rig, key_of(model, i), value, value != NULL ? strlen(value) : 0, 0,
                         model->digests[i] % 2 == 1, digest % 2 == 1);
    model->digests[i] = digest;
}

static struct model *begin(enum rig_engine engine) {
    struct model *model = calloc(1, sizeof *model);
    model->rig = (struct rig){.fsync = STORE_FSYNC_NO,
                              .memtable_bytes = 32 << 20,
                              .cache_bytes = 64 << 20,
                              .uncompressed = true};
    prng_seed(&model->prng, engine);
    rig_open(&model->rig, engine);
    for (unsigned i = 0; i < KEYS; i++) {
        model->numbers[i] = i;
        put(model, i, 2 * i + 1);
        if (i % (KEYS / 2) == KEYS / 2 - 1)
            ck_assert_int_eq(rig_commit(&model->rig), RD_OK);
    }
    return model;
}

static void end(struct model *model) {
    rig_close(&model->rig);
    free(model);
}

/* Overwrites, deletes and erases; but not the marked row. */
static void change_some(struct model *model, unsigned count) {
    for (unsigned n = 0; n < count; n++) {
        const uint64_t digest =
            prng_below(&model->prng, 8) == 0 ? 0 : 1 + prng_below(&model->prng, UINT32_MAX);
        put(model, 1 + (unsigned)prng_below(&model->prng, KEYS - 1), digest);
    }
    ck_assert_int_eq(rig_commit(&model->rig), RD_OK);
}

/* Returns the number of pages. */
static unsigned walk_beside_commits(struct model *model) {
    unsigned pages = 0;
    for (; store_walk(model->rig.store); pages++) {
        ck_assert_uint_lt(pages, 100 * LEAF_PAGES);
        change_some(model, 3);
    }
    return pages;
}

/* Expects the sums that the store gives to be right. Returns of how many leaves it gives them. */
static unsigned count_known(struct model *model) {
    uint64_t hashes[FINE] = {0};
    uint32_t counts[FINE] = {0};
    unsigned known = 0, wrong = 0;
    for (unsigned i = 0; i < KEYS; i++) {
        const struct store_key at = key_of(model, i);
        const size_t number = row_hash(&at) / (UINT64_MAX / FINE + 1);
        hashes[number] ^= store_leaf_share(&at, model->digests[i]);
        counts[number] += model->digests[i] != 0;
    }
    const uint64_t width = LEAF_PLACES / STORE_PARTS;
    for (size_t i = 0; i < FINE; i += STORE_PARTS) {
        uint64_t their_hashes[STORE_PARTS];
        uint32_t their_counts[STORE_PARTS];
        if (store_sums_of_parts(model->rig.store,
                                key_position_of(SLOT, 0) + i / STORE_PARTS * width, width,
                                their_hashes, their_counts)) {
            known++;
            wrong += memcmp(their_hashes, hashes + i, sizeof their_hashes) != 0 ||
                     memcmp(their_counts, counts + i, sizeof their_counts) != 0;
        }
    }
    ck_assert_uint_eq(wrong, 0);
    return known / STORE_PARTS;
}

/* Returns how many leaves are those of the array. */
static unsigned count_right_leaves(struct model *model) {
    uint64_t leaves[STORE_LEAVES_PER_SLOT];
    unsigned right = 0;
    store_leaves(model->rig.store, SLOT, SLOT, leaves);
    for (unsigned i = 0; i < KEYS; i++) {
        const struct store_key at = key_of(model, i);
        leaves[store_leaf_of(&at)] ^= store_leaf_share(&at, model->digests[i]);
    }
    for (unsigned i = 0; i < STORE_LEAVES_PER_SLOT; i++)
        right += leaves[i] == 0;
    return right;
}

static void expect_all_right(struct model *model) {
    uint64_t live = 0;
    for (unsigned i = 0; i < KEYS; i++)
        live += model->digests[i] % 2;
    ck_assert_uint_eq(store_live_count(model->rig.store, SLOT, SLOT), live);
    ck_assert_uint_eq(store_live_count(model->rig.store, 0, SLOT_COUNT - 1), live);
    ck_assert_uint_eq(count_right_leaves(model), 16);
    ck_assert_uint_eq(count_known(model), 16);
}

/* ---- learning -------------------------------------------------------------------------------- */

static void scan_beside_commits(struct model *model, unsigned most_pages) {
    struct rig_rows rows = {0};
    for (unsigned pages = 0; !rows.end && pages < most_pages; pages++) {
        struct rig_rows last = rows;
        const struct store_key behind =
            last.count > 0 ? rig_behind(&last.rows[last.count - 1]) : (struct store_key){0};
        rows = rig_scan(&model->rig, STORE_OBJECTS, SLOT, SLOT, &behind,
                        1 + prng_below(&model->prng, 1000), SIZE_MAX);
        rig_rows_free(&last);
        change_some(model, 5);
    }
    rig_rows_free(&rows);
}

static void shift_leaf(struct model *model, uint8_t leaf) {
    const uint8_t key[STORE_LEAF_MEND_BYTES] = {leaf, 1, 2, 3};
    (void)rig_put(&model->rig, rig_key(STORE_LEAVES, SLOT, key, sizeof key, NULL, 0), NULL, 0);
    ck_assert_int_eq(rig_commit(&model->rig), RD_OK);
}

static void learns_from_scans_and_walks(struct model *model) {
    ck_assert_uint_eq(count_known(model), 0);
    scan_beside_commits(model, 70);
    const unsigned known = count_known(model);
    ck_assert(known > 4 && known < 12);
    ck_assert_uint_le(walk_beside_commits(model), (16 - known) * LEAF_PAGES);
    change_some(model, BATCH);
    expect_all_right(model);
}

/* It is read once, and not again and again. */
static void gives_no_sums_of_a_wrong_leaf(struct model *model) {
    shift_leaf(model, 3);
    const unsigned pages = walk_beside_commits(model);
    ck_assert(pages > 0 && pages <= LEAF_PAGES);
    ck_assert_uint_eq(count_known(model), 15);
    shift_leaf(model, 3);
    ck_assert_uint_eq(walk_beside_commits(model), 0);
    expect_all_right(model);
}

/* ---- damage ---------------------------------------------------------------------------------- */

/* `*len`: of the result, which is to be freed. */
static uint8_t *read_file(const char *dir, const char *name, size_t *len) {
    char path[PATH_MAX];
    *len = disk_file_bytes(dir, name);
    uint8_t *bytes = malloc(*len + 1);
    const int fd = open(disk_path(path, dir, name), O_RDONLY | O_CLOEXEC);
    ck_assert_int_eq(read(fd, bytes, *len), (ssize_t)*len);
    close(fd);
    return bytes;
}

static void write_at(const char *dir, const char *name, const void *bytes, size_t len, size_t at) {
    char path[PATH_MAX];
    const int fd = open(disk_path(path, dir, name), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    ck_assert_int_eq(disk_write(fd, bytes, len, at), RD_OK);
    close(fd);
}

static void damage_marked_row(struct model *model) {
    const char *name = model->rig.engine == RIG_SQLITE ? "data.db" : "data.blocks";
    size_t len = 0;
    uint8_t *bytes = read_file(model->rig.dir, name, &len);
    for (uint8_t *at = bytes; (at = memmem(at, len - (size_t)(at - bytes), BYTES(MARKED))) != NULL;
         at++)
        write_at(model->rig.dir, name, "T", 1, (size_t)(at - bytes));
    free(bytes);
}

/* Takes what is lost out of the array. Only rows near the marked one can be. */
static void find_lost(struct model *model) {
    const struct store_key marked = key_of(model, 0);
    for (unsigned i = 0; i < KEYS; i++) {
        const struct store_key at = key_of(model, i);
        struct blob *value = NULL;
        if (row_place(&at) - row_place(&marked) + LEAF_PLACES / 8 < LEAF_PLACES / 4 &&
            store_get_now(model->rig.store, &at, &value) == RD_ECORRUPT)
            model->digests[i] = 0;
        blob_unref(value);
    }
    ck_assert_uint_eq(model->digests[0], 0);
}

static void recounts_in_pages(struct model *model) {
    const uint64_t live = store_live_count(model->rig.store, SLOT, SLOT);
    damage_marked_row(model);
    find_lost(model);
    ck_assert_uint_eq(store_live_count(model->rig.store, SLOT, SLOT), live); /* nothing was read */
    ck_assert_uint_eq(store_losses(model->rig.store), 1);
    ck_assert_uint_eq(count_right_leaves(model) + count_known(model), 0);
    ck_assert_uint_gt(walk_beside_commits(model), 16 * (LEAF_PAGES - 5));
    expect_all_right(model);
    put(model, 0, 1); /* as a repair does */
    ck_assert_int_eq(rig_commit(&model->rig), RD_OK);
    ck_assert_uint_eq(count_right_leaves(model), 15);
    ck_assert_uint_le(walk_beside_commits(model), LEAF_PAGES);
    expect_all_right(model);
}

/* One life, since filling the slot takes most of the time. */
START_TEST(fine_leaves_are_those_of_a_recount) {
    struct model *model = begin(engines[_i]);
    learns_from_scans_and_walks(model);
    gives_no_sums_of_a_wrong_leaf(model);
    rig_reopen(&model->rig);
    ck_assert_uint_eq(walk_beside_commits(model), 0);
    expect_all_right(model);
    recounts_in_pages(model);
    end(model);
}
END_TEST

/* ---- the file -------------------------------------------------------------------------------- */

static void save(struct model *model) {
    struct store_blocks *engine = (struct store_blocks *)model->rig.store;
    engine_save_fine_leaves(engine, false);
    leaves_file_wait(&engine->leaves_file);
}

/* Starts a store on a copy of the files, as kill -9 would leave them. `is_damaged`: but for a byte
 * of the file of fine leaves. Returns of how many leaves it knows them at once. */
static unsigned count_known_after_kill(struct model *model, bool is_damaged) {
    static const char *const names[] = {"data.db",  "data.db-wal", "data.blocks",
                                        "journal0", "journal1",    LEAVES_FILE};
    const struct rig running = model->rig;
    char reason[STORE_REASON_BYTES];
    rig_make_dir(&model->rig);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        size_t len = 0;
        uint8_t *bytes = read_file(running.dir, names[i], &len);
        write_at(model->rig.dir, names[i], bytes, len, 0);
        free(bytes);
    }
    if (is_damaged)
        write_at(model->rig.dir, LEAVES_FILE, "\xff", 1, 24 + 4 + 8); /* a count of rows */
    ck_assert_int_eq(rig_start(&model->rig, reason), RD_OK);
    const unsigned known = count_known(model);
    while (known < 16 && store_walk(model->rig.store))
        continue;
    expect_all_right(model);
    rig_close(&model->rig);
    model->rig = running;
    return known;
}

START_TEST(fine_leaves_outlive_a_kill) {
    struct model *model = begin(RIG_BLOCKS);
    (void)walk_beside_commits(model);
    save(model);
    change_some(model, 100);
    ck_assert_uint_eq(count_known_after_kill(model, false), 16); /* the journal has all rows */
    ck_assert_int_eq(rig_merge(&model->rig), RD_OK);
    change_some(model, 100);
    ck_assert_uint_eq(count_known_after_kill(model, false), 0); /* the file is too old */
    save(model);
    change_some(model, 100);
    ck_assert_uint_eq(count_known_after_kill(model, false), 16);
    ck_assert_uint_eq(count_known_after_kill(model, true), 0);
    end(model);
}
END_TEST

START_TEST(any_bytes_are_decoded_or_refused) {
    struct fine_leaves fine = {0};
    struct buf bytes = {0};
    struct prng prng;
    unsigned refused = 0;
    prng_seed(&prng, 1);
    fine_leaves_expect(&fine, SLOT, FINE_LEAST_ROWS);
    ck_assert_int_eq(fine_leaves_encode(&fine, 12 * FINE, &bytes), RD_OK);
    ck_assert_uint_eq(buf_len(&bytes), 0);
    ck_assert_int_eq(fine_leaves_encode(&fine, SIZE_MAX, &bytes), RD_OK);
    for (unsigned round = 0; round < 200; round++) {
        const size_t leaf_bytes = buf_len(&bytes) / 16;
        const size_t len = round % 4 == 0 ? prng_below(&prng, buf_len(&bytes)) : buf_len(&bytes);
        uint8_t *byte = bytes.base + prng_below(&prng, 16) * leaf_bytes + prng_below(&prng, 6);
        const uint8_t change = (uint8_t)(1U << prng_below(&prng, 8));
        fine_leaves_clear(&fine);
        *byte ^= change;
        refused += fine_leaves_decode(&fine, (struct resp_slice){bytes.base, len}) != RD_OK;
        *byte ^= change;
    }
    ck_assert(refused > 50 && refused < 200);
    fine_leaves_clear(&fine);
    buf_free(&bytes);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("fine leaves");
    TCase *tcase = tcase_create("fine");
    tcase_set_timeout(tcase, 600);
    tcase_add_loop_test(tcase, fine_leaves_are_those_of_a_recount, 0, 2);
    tcase_add_test(tcase, fine_leaves_outlive_a_kill);
    tcase_add_test(tcase, any_bytes_are_decoded_or_refused);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
