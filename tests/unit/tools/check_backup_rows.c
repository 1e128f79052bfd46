/* The way of rows into a backup: out of a store that is being written to
 * (store/backup/backup_stream.h), through the sorter, into runs that are read as one. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/bounds.h"
#include "base/prng.h"
#include "replication/core/level.h"
#include "replication/version/bytes.h"
#include "store/backup/backup_parts.h"
#include "store/backup/backup_stream.h"
#include "store/blocks_engine/blocks_engine.h"
#include "store/blocks_engine/store_blocks.h"
#include "store/common/row.h"
#include "store/fine_leaves.h"
#include "tests/lib/run.h"
#include "tests/lib/store_rig.h"
#include "tests/unit/must.h"
#include "tools/backup/row_sorter.h"

#define ROWS 20000
#define SLOTS 500
#define EARLY_ROW 71 /* in one of the last slots */

/* Row i has the key i, and its value is a number; 0: there is no such row. */
struct model {
    uint64_t values[ROWS];
};

static struct store_key address(size_t i, uint8_t key[8]) {
    bytes_put_u64(key, i);
    enum store_space space = i % 50 == 0 ? STORE_HINTS : STORE_OBJECTS;
    return rig_key(space, (uint16_t)(i * 7 % SLOTS * (SLOT_COUNT / SLOTS)), key, 8, NULL, 0);
}

static void put(struct rig *rig, struct model *model, size_t i, uint64_t value) {
    uint8_t key[8];
    uint8_t bytes[8];
    bytes_put_u64(bytes, value);
    rig->old_digest = model->values[i];
    rig->new_digest = value;
    MUST(rig_put(rig, address(i, key), value == 0 ? NULL : bytes, 8) == RD_OK);
    model->values[i] = value;
}

static void commit_some(struct rig *rig, struct model *model, struct prng *prng) {
    for (int n = 0; n < 20; n++) {
        uint64_t value = prng_below(prng, 4) == 0 ? 0 : 1 + prng_below(prng, 1000000);
        put(rig, model, prng_below(prng, ROWS), value);
    }
    MUST(rig_commit(rig) == RD_OK);
}

static void lay_over(struct model *copy, const struct row_sorter *sorter) {
    char reason[STORE_REASON_BYTES];
    struct run_merge rows;
    for (run_merge_begin(&rows, sorter->runs, sorter->run_count, true); rows.row != NULL;
         run_merge_next(&rows)) {
        const uint8_t *value = rows.row->value;
        copy->values[bytes_get_u64(rows.row->at.key)] = value == NULL ? 0 : bytes_get_u64(value);
    }
    ck_assert_int_eq(run_merge_free(&rows, RD_OK, reason), RD_OK);
}

static void expect_leaves(const struct model *model, struct resp_slice leaves) {
    uint8_t *counted = calloc(1, BACKUP_LEAVES_BYTES);
    for (size_t i = 0; i < ROWS; i++) {
        uint8_t key[8];
        const struct store_key at = address(i, key);
        uint8_t *leaf = counted + 8 * backup_leaf_of(row_place(&at));
        uint64_t share = at.space == STORE_OBJECTS ? store_leaf_share(&at, model->values[i]) : 0;
        bytes_put_u64(leaf, bytes_get_u64(leaf) ^ share);
    }
    ck_assert_int_eq(memcmp(counted, leaves.data, BACKUP_LEAVES_BYTES), 0);
    free(counted);
}

/* Brings `copy` up to date by a stream, with a commit before each portion. Returns how many there
 * were. The stream's moment lies just before one of them, or just after it. */
static unsigned stream_into(struct model *copy, struct rig *rig, struct model *model,
                            const uint8_t *leaf_set, struct prng *prng) {
    struct model *moments = calloc(2, sizeof *moments);
    struct model *committed = calloc(1, sizeof *committed);
    FILE *file = tmpfile();
    struct row_sorter sorter = {.fd = fileno(file), .run_bytes = 5000};
    struct backup_stream *stream = NULL;
    struct backup_portion portion = {0};
    struct resp_slice leaves;
    unsigned commits = 0;
    ck_assert_int_eq(backup_stream_open(rig->store, &stream, &leaves), RD_OK);
    expect_leaves(model, leaves);
    put(rig, model, EARLY_ROW, 1); /* before the scan begins, and erased before it gets there */
    while (!portion.last) {
        bool has_moment = portion.leaves.len > 0;
        if (!has_moment) {
            moments[0] = *committed;
        }
        commit_some(rig, model, prng);
        *committed = *model;
        if (!has_moment) {
            moments[1] = *committed;
        }
        MUST(backup_stream_next(stream, leaf_set, 2 * ++commits, &portion) == RD_OK);
        MUST(row_sorter_add(&sorter, portion.rows) == RD_OK);
        put(rig, model, EARLY_ROW, 0);
        usleep((useconds_t)portion.wait_us / 2);
    }
    ck_assert_int_eq(row_sorter_flush(&sorter), RD_OK);
    lay_over(copy, &sorter);
    const struct model *moment = &moments[memcmp(copy, &moments[0], sizeof *copy) != 0];
    ck_assert_int_eq(memcmp(copy, moment, sizeof *copy), 0);
    expect_leaves(moment, portion.leaves);
    backup_stream_close(stream);
    MUST(rig_commit(rig) == RD_OK);
    row_sorter_free(&sorter);
    fclose(file);
    free(moments);
    free(committed);
    return commits;
}

/* First all rows; then half of the leaves, while the copy keeps what it has of the others. */
START_TEST(a_stream_shows_one_moment) {
    static const enum rig_engine engines[] = {RIG_BLOCKS, RIG_SMALL, RIG_SQLITE};
    struct model *model = calloc(1, sizeof *model);
    struct model *copy = calloc(1, sizeof *copy);
    uint8_t leaf_set[BACKUP_LEAF_SET_BYTES];
    struct rig rig;
    struct prng prng;
    prng_seed(&prng, (uint64_t)_i + 1);
    rig_open(&rig, engines[_i]);
    for (size_t i = 0; i < ROWS; i++) {
        put(&rig, model, i, i % 10);
        MUST(i % 2000 != 1999 || rig_commit(&rig) == RD_OK);
    }
    ck_assert_uint_gt(stream_into(copy, &rig, model, NULL, &prng), 1);

    prng_fill(&prng, leaf_set, sizeof leaf_set);
    memset(leaf_set + 1000, 0, 9000); /* whole slots, too */
    for (size_t i = 0; i < ROWS; i++) {
        uint8_t key[8];
        const struct store_key at = address(i, key);
        copy->values[i] = backup_reads(leaf_set, at.space, row_place(&at)) ? 0 : model->values[i];
    }
    (void)stream_into(copy, &rig, model, leaf_set, &prng);
    rig_close(&rig);
    free(model);
    free(copy);
}
END_TEST

static void rewrite_all(struct rig *rig, struct model *model, uint64_t value) {
    for (size_t i = 0; i < ROWS; i++) {
        put(rig, model, i, value);
    }
    MUST(rig_commit(rig) == RD_OK && rig_merge(rig) == RD_OK);
}

/* Opens a stream, and asks it until its moment has come. */
static struct backup_stream *open_until_moment(struct rig *rig, struct backup_portion *portion) {
    struct backup_stream *stream = NULL;
    struct resp_slice leaves;
    ck_assert_int_eq(backup_stream_open(rig->store, &stream, &leaves), RD_OK);
    do {
        MUST(backup_stream_next(stream, NULL, 0, portion) == RD_OK);
        usleep((useconds_t)portion->wait_us);
    } while (portion->leaves.len == 0);
    return stream;
}

/* As if nobody had written for a long time. */
static void tidy_when_idle(struct rig *rig) {
    struct store_blocks *engine = (struct store_blocks *)rig->store;
    engine->last_commit_us = 1;
    store_tidy(rig->store);
    merger_wait(engine->merger, 10000000);
}

/* Each merge would write over the blocks of the one before the last, and an idle store would give
 * their room back. */
START_TEST(a_snapshot_gives_each_row_once_whatever_is_written) {
    struct model *model = calloc(1, sizeof *model);
    struct backup_portion portion;
    struct rig rig;
    size_t rows = 0;
    rig_open(&rig, RIG_BLOCKS);
    rewrite_all(&rig, model, 1);
    struct backup_stream *stream = open_until_moment(&rig, &portion);
    for (uint64_t value = 2; !portion.last; value++) {
        struct block_row row;
        if (value < 6) {
            rewrite_all(&rig, model, value);
            tidy_when_idle(&rig);
        }
        MUST(backup_stream_next(stream, NULL, 0, &portion) == RD_OK);
        for (; backup_row_take(&portion.rows, &row) == RD_OK; rows++) {
            MUST(bytes_get_u64(row.value) == 1);
        }
        usleep((useconds_t)portion.wait_us);
    }
    ck_assert_uint_eq(rows, ROWS);
    backup_stream_close(stream);
    rig_close(&rig);
    free(model);
}
END_TEST

/* _i 0: the stream's own calls are all that the node serves; 1: it serves many others. */
START_TEST(the_scan_rests_only_on_a_busy_node) {
    struct model *model = calloc(1, sizeof *model);
    struct rig rig;
    struct backup_stream *stream = NULL;
    struct backup_portion portion = {0};
    struct resp_slice leaves;
    unsigned rests = 0;
    rig_open(&rig, RIG_SQLITE);
    for (size_t i = 0; i < ROWS; i++) {
        put(&rig, model, i, 1);
    }
    MUST(rig_commit(&rig) == RD_OK);
    ck_assert_int_eq(backup_stream_open(rig.store, &stream, &leaves), RD_OK);
    for (uint64_t calls = 1; !portion.last; calls++) {
        MUST(backup_stream_next(stream, NULL, _i == 0 ? calls : calls * 1000000, &portion) ==
             RD_OK);
        rests += portion.wait_us > 0;
        usleep((useconds_t)portion.wait_us);
    }
    ck_assert_int_eq(rests > 0, _i);
    backup_stream_close(stream);
    rig_close(&rig);
    free(model);
}
END_TEST

/* The requests that come during a rest do not lengthen the next one. */
START_TEST(the_rest_goes_by_the_rate_of_requests) {
    static const struct {
        uint64_t rate, rest_us;
    } cases[] = {{0, 0}, {250, 125}, {1000, 500}, {32000, 16000}, {1000000, 16000}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        for (uint64_t period_ms = 4; period_ms <= 4000; period_ms *= 10) {
            const uint64_t requests = cases[i].rate * period_ms / 1000;
            ck_assert_uint_eq(backup_stream_rest_us(500, requests, 1000 * period_ms),
                              cases[i].rest_us);
        }
    }
    ck_assert_uint_eq(backup_stream_rest_us(500, 7, 0), 0);
}
END_TEST

/* ---- refining -------------------------------------------------------------------------------- */

#define PARTS_PER_SLOT 16 /* each is a leaf, with two or three rows */
#define PARTS ((size_t)SLOTS * PARTS_PER_SLOT)

/* The parts of all slots that have rows, with the sums of `model`. */
static uint8_t *list_parts(const struct model *model) {
    uint8_t *parts = calloc(PARTS, BACKUP_PART_BYTES);
    for (size_t i = 0; i < PARTS; i++) {
        const size_t slot = i / PARTS_PER_SLOT * (SLOT_COUNT / SLOTS);
        bytes_put_u64(parts + i * BACKUP_PART_BYTES,
                      key_position_of((uint16_t)slot, 0) + i % PARTS_PER_SLOT * LEAF_PLACES);
    }
    for (size_t i = 0; i < ROWS; i++) {
        uint8_t key[8];
        const struct store_key at = address(i, key);
        const size_t part =
            (size_t)at.slot / (SLOT_COUNT / SLOTS) * PARTS_PER_SLOT + leaf_of_place(row_place(&at));
        uint8_t *sum = parts + part * BACKUP_PART_BYTES + 8;
        uint64_t share = at.space == STORE_OBJECTS ? store_leaf_share(&at, model->values[i]) : 0;
        bytes_put_u64(sum, bytes_get_u64(sum) ^ share);
    }
    return parts;
}

/* Refines all parts, with commits between the first calls. Returns the unchanged ranges. */
static struct buf refine_all(struct backup_stream *stream, const uint8_t *parts, struct rig *rig,
                             struct model *model, struct prng *prng) {
    struct buf unchanged = {0};
    struct backup_refined refined;
    for (size_t done = 0, calls = 0; done < PARTS; done += refined.count, calls++) {
        const struct resp_slice rest = {parts + done * BACKUP_PART_BYTES,
                                        least(PARTS - done, 500) * BACKUP_PART_BYTES};
        MUST(backup_stream_refine(stream, LEAF_PLACES, rest, 0, &refined) == RD_OK);
        MUST(buf_append(&unchanged, refined.unchanged.data, refined.unchanged.len) == RD_OK);
        if (calls < 10) {
            commit_some(rig, model, prng);
        }
    }
    const struct resp_slice again = {parts, BACKUP_PART_BYTES};
    ck_assert_int_eq(backup_stream_refine(stream, LEAF_PLACES, again, 0, &refined), RD_EPROTO);
    return unchanged;
}

/* At most 300 rows change: before the stream, and between its calls. */
START_TEST(refined_parts_are_left_out_unless_they_change) {
    struct model *model = calloc(1, sizeof *model);
    struct model *copy = calloc(1, sizeof *copy);
    struct backup_stream *stream = NULL;
    struct backup_portion portion = {0};
    struct resp_slice leaves;
    struct rig rig;
    struct prng prng;
    size_t sent = 0;
    prng_seed(&prng, 5);
    rig_open(&rig, _i == 0 ? RIG_BLOCKS : RIG_SQLITE);
    rewrite_all(&rig, model, 1);
    *copy = *model;
    uint8_t *parts = list_parts(copy);
    for (int i = 0; i < 5; i++) {
        commit_some(&rig, model, &prng);
    }
    ck_assert_int_eq(backup_stream_open(rig.store, &stream, &leaves), RD_OK);
    struct buf unchanged = refine_all(stream, parts, &rig, model, &prng);
    for (size_t i = 0; i < ROWS; i++) {
        uint8_t key[8];
        const struct store_key at = address(i, key);
        const uint64_t place = row_place(&at);
        copy->values[i] *=
            at.space == STORE_OBJECTS && backup_range_from(&unchanged, place).first <= place;
    }
    while (!portion.last) {
        struct block_row row;
        MUST(backup_stream_next(stream, NULL, 0, &portion) == RD_OK);
        while (backup_row_take(&portion.rows, &row) == RD_OK) {
            copy->values[bytes_get_u64(row.at.key)] = row.value ? bytes_get_u64(row.value) : 0;
            sent += row.at.space == STORE_OBJECTS;
        }
        usleep((useconds_t)portion.wait_us);
    }
    ck_assert_int_eq(memcmp(copy, model, sizeof *copy), 0);
    ck_assert_uint_lt(sent, ROWS / 10);
    backup_stream_close(stream);
    buf_free(&unchanged);
    rig_close(&rig);
    free(parts);
    free(model);
    free(copy);
}
END_TEST

START_TEST(random_parts_are_refined_or_refused) {
    struct model *model = calloc(1, sizeof *model);
    struct rig rig;
    struct prng prng;
    unsigned refused = 0;
    prng_seed(&prng, 1);
    rig_open(&rig, RIG_BLOCKS);
    rewrite_all(&rig, model, 1);
    uint8_t *parts = list_parts(model);
    for (int round = 0; round < 2000; round++) {
        uint8_t bytes[4 * BACKUP_PART_BYTES];
        struct buf ranges = {0};
        struct resp_slice rest = {bytes, sizeof bytes - prng_below(&prng, 8) / 7};
        const uint64_t width = (UINT64_C(1) << prng_below(&prng, 64)) - prng_below(&prng, 8) / 7;
        memcpy(bytes, parts + prng_below(&prng, PARTS - 4) * BACKUP_PART_BYTES, sizeof bytes);
        prng_fill(&prng, bytes + prng_below(&prng, sizeof bytes), 1);
        const bool fits = backup_parts_fit(rest, width, 0);
        while (fits && rest.len > 0) {
            MUST(backup_refine(rig.store, width, &rest, &ranges) == RD_OK);
        }
        MUST(buf_len(&ranges) <= (size_t)4 * BACKUP_RANGE_BYTES);
        refused += !fits;
        buf_free(&ranges);
    }
    ck_assert(refused > 0 && refused < 2000);
    rig_close(&rig);
    free(parts);
    free(model);
}
END_TEST

/* ---- back into a store ----------------------------------------------------------------------- */

static enum rd_err next_of_merge(void *arg, struct block_row *out) {
    struct run_merge *rows = arg;
    run_merge_next(rows);
    if (rows->row == NULL) {
        return RD_ENOTFOUND;
    }
    *out = *rows->row;
    out->digest = out->at.space == STORE_OBJECTS;
    return RD_OK;
}

static size_t count_rows(struct rig_rows rows) {
    const size_t count = rows.count;
    rig_rows_free(&rows);
    return count;
}

/* Row 0, a hint, comes first, and is passed over. _i 1: the table is compressed. */
START_TEST(sorted_rows_become_a_table) {
    static const uint8_t value[200];
    char reason[STORE_REASON_BYTES];
    FILE *file = tmpfile();
    struct row_sorter sorter = {.fd = fileno(file), .run_bytes = SIZE_MAX};
    struct run_merge rows;
    struct rig rig = {0};
    for (size_t i = 0; i < ROWS; i++) {
        uint8_t key[8];
        struct block_row row = {.at = address(i, key), .value = value, .value_len = sizeof value};
        row.at.slot += i > 0;
        row.place = row_place(&row.at);
        row.live = row.at.space == STORE_OBJECTS;
        row.due_ms = i % 2;
        MUST(backup_row_append(&sorter.rows, &row) == RD_OK);
    }
    MUST(row_sorter_flush(&sorter) == RD_OK);
    rig_open(&rig, RIG_BLOCKS);
    rig.store->compression = _i == 1 ? STORE_COMPRESSION_ZSTD : STORE_COMPRESSION_NONE;
    store_set_level(rig.store, LEVEL_TREES);
    run_merge_begin(&rows, sorter.runs, sorter.run_count, false);
    MUST(store_blocks_load(rig.store,
                           &(struct row_source){next_of_merge, &rows, sorter.runs->to}) == RD_OK);
    MUST(run_merge_free(&rows, RD_OK, reason) == RD_OK);
    rig_reopen(&rig);
    const struct store_blocks *engine = (struct store_blocks *)rig.store;
    ck_assert_uint_gt(engine->reader.sections.count, 1);
    ck_assert_int_eq(engine->writer.space.saved_bytes > 0, _i);
    ck_assert_uint_eq(rig.store->stats.live_keys, ROWS - ROWS / 50);
    ck_assert_uint_eq(
        count_rows(rig_scan(&rig, STORE_OBJECTS, 0, SLOT_COUNT - 1, NULL, ROWS, SIZE_MAX)),
        ROWS - ROWS / 50);
    ck_assert_uint_eq(
        count_rows(rig_scan(&rig, STORE_HINTS, 0, SLOT_COUNT - 1, NULL, ROWS, SIZE_MAX)),
        ROWS / 50 - 1);
    ck_assert_uint_eq(count_rows(rig_scan_due(&rig, 1, ROWS)), ROWS / 2);
    rig_close(&rig);
    row_sorter_free(&sorter);
    fclose(file);
}
END_TEST

/* ---- memory and damage ----------------------------------------------------------------------- */

/* _i 0: one large row is written again and again, which takes no room; 1: many are written. */
START_TEST(changes_that_nobody_fetches_take_bounded_memory) {
    struct rig rig;
    struct backup_stream *stream = NULL;
    struct backup_stream *second = NULL;
    struct backup_portion portion;
    struct resp_slice leaves;
    struct store_put row = {0};
    rig_open(&rig, RIG_MEM);
    ck_assert_int_eq(backup_stream_open(rig.store, &stream, &leaves), RD_OK);
    ck_assert_int_eq(backup_stream_open(rig.store, &second, &leaves), RD_EEXIST);
    ck_assert_int_eq(blob_alloc(BACKUP_BACKLOG_BYTES / 256, &row.value), RD_OK);
    memset(row.value->bytes, 0, row.value->len);
    for (size_t i = 0; i < 300; i++) {
        uint8_t key[8];
        row.at = address(i * (size_t)_i, key);
        MUST(store_put(rig.store, &row) == RD_OK && rig_commit(&rig) == RD_OK);
    }
    if (_i == 1) { /* it has let go of the store and of the rows */
        ck_assert_int_eq(backup_stream_open(rig.store, &second, &leaves), RD_OK);
    }
    ck_assert_int_eq(backup_stream_next(stream, NULL, 0, &portion), _i == 0 ? RD_OK : RD_ETOOBIG);
    backup_stream_close(stream);
    backup_stream_close(second);
    blob_unref(row.value);
    rig_close(&rig);
}
END_TEST

static struct buf some_rows(void) {
    struct buf rows = {0};
    for (size_t i = 0; i < 6; i++) {
        uint8_t key[8];
        struct block_row row = {.at = address(i * 25, key), .due_ms = i % 2};
        row.place = row_place(&row.at);
        row.value = i % 3 == 0 ? NULL : key;
        row.value_len = i % 3 == 0 ? 0 : i;
        MUST(backup_row_append(&rows, &row) == RD_OK);
    }
    return rows;
}

static enum rd_err read_through(const struct run *run) {
    char reason[STORE_REASON_BYTES];
    struct run_merge rows;
    run_merge_begin(&rows, run, 1, true);
    while (rows.row != NULL) {
        run_merge_next(&rows);
    }
    return run_merge_free(&rows, RD_OK, reason);
}

START_TEST(each_damaged_byte_of_a_run_is_noticed) {
    FILE *file = tmpfile();
    struct row_sorter sorter = {.fd = fileno(file), .run_bytes = 1};
    struct buf rows = some_rows();
    ck_assert_int_eq(row_sorter_add(&sorter, resp_slice_of(&rows)), RD_OK);
    ck_assert_int_eq(read_through(sorter.runs), RD_OK);
    for (off_t at = 0; at < (off_t)sorter.runs->to; at++) {
        uint8_t byte = 0;
        MUST(pread(sorter.fd, &byte, 1, at) == 1);
        const uint8_t wrong = byte ^ (uint8_t)(1U << at % 8);
        MUST(pwrite(sorter.fd, &wrong, 1, at) == 1 && read_through(sorter.runs) == RD_ECORRUPT);
        MUST(pwrite(sorter.fd, &byte, 1, at) == 1);
    }
    row_sorter_free(&sorter);
    buf_free(&rows);
    fclose(file);
}
END_TEST

static struct {
    off_t given, awaited; /* offsets */
    int error;
} flushes;

/* NOLINTBEGIN(clang-diagnostic-reserved-identifier): the linker's names */
int __wrap_sync_file_range(int fd, off_t from, off_t len, unsigned flags);
int __wrap_sync_file_range(int fd, off_t from, off_t len, unsigned flags) {
    (void)fd;
    *(flags == SYNC_FILE_RANGE_WRITE ? &flushes.given : &flushes.awaited) = from + len;
    errno = flushes.error;
    return flushes.error != 0 ? -1 : 0;
}
/* NOLINTEND(clang-diagnostic-reserved-identifier) */

/* _i 1: the file system refuses the call; 2: the disk fails. */
START_TEST(a_backup_file_reaches_the_disk_while_it_is_written) {
    static const uint8_t value[100000];
    static const int errors[] = {0, EINVAL, EIO};
    FILE *file = tmpfile();
    struct run_writer writer = {.run.fd = fileno(file), .flushes = true};
    uint64_t most_behind = 0;
    enum rd_err err = RD_OK;
    flushes = (typeof(flushes)){.error = errors[_i]};
    for (size_t i = 0; i < 120 && err == RD_OK; i++) {
        uint8_t key[8];
        err = run_write(
            &writer,
            &(struct block_row){.at = address(i, key), .value = value, .value_len = sizeof value});
        most_behind = most(most_behind, writer.run.to - (uint64_t)flushes.awaited);
    }
    ck_assert_int_eq(run_end(&writer, err), _i == 2 ? RD_EIO : RD_OK);
    ck_assert(_i != 0 || most_behind < 2 * RUN_FLUSH_BYTES);
    ck_assert(_i != 0 || (uint64_t)(flushes.given - flushes.awaited) == RUN_FLUSH_BYTES);
    flushes.error = 0;
    fclose(file);
}
END_TEST

/* What a server sends has no checksum. Whatever is taken for a row lies within the bytes. */
START_TEST(random_bytes_are_rows_or_are_refused) {
    struct buf rows = some_rows();
    struct prng prng;
    unsigned refused = 0;
    prng_seed(&prng, 1);
    for (int round = 0; round < 20000; round++) {
        size_t len = 1 + prng_below(&prng, buf_len(&rows));
        uint8_t *bytes = malloc(len);
        memcpy(bytes, buf_data(&rows), len);
        prng_fill(&prng, bytes + prng_below(&prng, len), 1);
        struct resp_slice rest = {bytes, len};
        struct block_row row;
        enum rd_err err = RD_OK;
        while ((err = backup_row_take(&rest, &row)) == RD_OK) {
            const uint8_t *key = row.at.key;
            MUST(key + row.at.key_len + row.at.sub_len + row.value_len == rest.data);
            MUST(rest.data + rest.len == bytes + len && backup_leaf_of(row.place) < BACKUP_LEAVES);
        }
        refused += err == RD_ECORRUPT;
        free(bytes);
    }
    ck_assert(refused > 0 && refused < 20000);
    buf_free(&rows);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("backup_rows");
    TCase *cases = tcase_create("backup_rows");
    tcase_set_timeout(cases, 120);
    tcase_add_loop_test(cases, a_stream_shows_one_moment, 0, 3);
    tcase_add_test(cases, a_snapshot_gives_each_row_once_whatever_is_written);
    tcase_add_loop_test(cases, the_scan_rests_only_on_a_busy_node, 0, 2);
    tcase_add_test(cases, the_rest_goes_by_the_rate_of_requests);
    tcase_add_loop_test(cases, refined_parts_are_left_out_unless_they_change, 0, 2);
    tcase_add_test(cases, random_parts_are_refined_or_refused);
    tcase_add_loop_test(cases, changes_that_nobody_fetches_take_bounded_memory, 0, 2);
    tcase_add_loop_test(cases, sorted_rows_become_a_table, 0, 2);
    tcase_add_test(cases, each_damaged_byte_of_a_run_is_noticed);
    tcase_add_loop_test(cases, a_backup_file_reaches_the_disk_while_it_is_written, 0, 3);
    tcase_add_test(cases, random_bytes_are_rows_or_are_refused);
    suite_add_tcase(suite, cases);
    return test_run(suite);
}
