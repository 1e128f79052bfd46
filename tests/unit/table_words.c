/* A table beside an array; see table_words.h. */
#include "tests/unit/table_words.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "replication/values/ring/key_order.h"
#include "store/table/due_scan.h"
#include "tests/lib/run.h"
#include "tests/unit/must.h"

struct spot spots[ROWS];
uint8_t noise[2 * LONGEST];
struct state now[ROWS], then[ROWS];
struct prng prng;
char dir[64];
char reason[STORE_REASON_BYTES];
struct memtable mem;
static struct cache cache;
struct table_writer writer;
struct table reader;
static uint64_t merged_bytes; /* 0: the table stays flat */

/* ---- addresses ------------------------------------------------------------------------------------- */

struct store_key address(const struct spot *spot) {
    struct store_key at = spot->at;
    at.key = spot->key;
    return at;
}

static int spot_order(const void *a, const void *b) {
    struct store_key left = address(a);
    struct store_key right = address(b);
    return row_compare(&left, &right);
}

/* Most are objects; an eighth of all share their place with seven others. */
static void make_spots(void) {
    for (unsigned i = 0; i < ROWS; i++) {
        bool crowded = i % 64 < 8;
        bool sub = !crowded && i % 8 != 7 && i % 3 == 0;
        struct store_key at = {.space = crowded || i % 8 < 5 ? STORE_OBJECTS
                                        : i % 8 < 7          ? STORE_HINTS
                                                             : STORE_META,
                               .slot = (uint16_t)(crowded ? 4094 : prng_below(&prng, 9) * 2047),
                               .key_len = CROWD_KEY_BYTES,
                               .sub = sub ? "sub" : NULL,
                               .sub_len = sub ? 3 : 0};
        at.slot = at.space == STORE_META ? 0 : at.slot;
        spots[i].at = at;
        crowd_key(at.slot, crowded ? (uint64_t)(i / 64) << 40 : prng_u64(&prng), i, spots[i].key);
    }
    qsort(spots, ROWS, sizeof *spots, spot_order);
    for (unsigned i = 0; i < ROWS; i++) {
        struct store_key at = address(&spots[i]);
        spots[i].hash = row_hash(&at);
        spots[i].place = row_place(&at);
    }
}

/* ---- opening and closing --------------------------------------------------------------------------- */

void open_table(void) {
    enum rd_err err = table_writer_open(dir, NULL, &writer, reason);
    ck_assert_msg(err == RD_OK, "%s", reason);
    err = table_open(dir, NULL, SQLITE_FILE_SHARE, &reader, reason);
    ck_assert_msg(err == RD_OK, "%s", reason);
    ck_assert_int_eq(table_writer_serve(&writer, dir, &reader, merged_bytes), RD_OK);
    writer.may_begin_runs = merged_bytes > 0;
}

void close_table(void) {
    table_writer_close(&writer);
    table_close(&reader);
}

void reopen(void) {
    close_table();
    open_table();
}

void setup(void) {
    /* table_expect reads nothing from a tmpfs, and with runs it has to choose among blocks. */
    const char *tmp = merged_bytes == 0 && access("/dev/shm", W_OK) == 0 ? "/dev/shm" : "/tmp";
    snprintf(dir, sizeof dir, "%s/rd-table-XXXXXX", tmp);
    ck_assert_ptr_nonnull(mkdtemp(dir));
    prng_seed(&prng, 1);
    prng_fill(&prng, noise, sizeof noise);
    memset(noise, 0, LONGEST / 3); /* so that some blocks of runs are compressed */
    make_spots();
    memset(now, 0, sizeof now);
    memset(then, 0, sizeof then);
    cache_init(&cache, 0, 7);
    ck_assert_int_eq(memtable_init(&mem, &cache, 7), RD_OK);
    open_table();
}

void setup_with_runs(void) {
    merged_bytes = 60000;
    setup();
}

void teardown(void) {
    char path[400];
    merged_bytes = 0;
    close_table();
    cache_free(&cache);
    memtable_free(&mem);
    DIR *files = opendir(dir);
    for (struct dirent *file; files != NULL && (file = readdir(files)) != NULL;) {
        snprintf(path, sizeof path, "%s/%s", dir, file->d_name);
        (void)unlink(path);
    }
    closedir(files);
    rmdir(dir);
}

/* ---- what a reader may ask ------------------------------------------------------------------------- */

bool same(const struct block_row *row, unsigned i, const struct state *state) {
    struct store_key at = address(&spots[i]);
    return row_same(&row->at, &at) && row->place == spots[i].place && row->live == state->live &&
           row->due_ms == state->due && row->digest == state->digest &&
           row->value_len == state->len && memcmp(row->value, noise + state->from, state->len) == 0;
}

void expect_gets(const struct state *model, unsigned step) {
    for (unsigned i = (unsigned)prng_below(&prng, step); i < ROWS; i += step) {
        struct store_key at = address(&spots[i]);
        struct row_value row;
        if (i % 2 == 0) {
            table_expect(&reader, at.space, &spots[i].place, 1);
        }
        enum rd_err err = table_get(&reader, &at, row_place(&at), true, &row);
        MUST(err == (model[i].there ? RD_OK : RD_ENOTFOUND));
        if (err == RD_OK) {
            MUST(row.live == model[i].live && row.due_ms == model[i].due);
            MUST(row.digest == model[i].digest && row.value->len == model[i].len);
            MUST(memcmp(row.value->bytes, noise + model[i].from, model[i].len) == 0);
            blob_unref(row.value);
        }
    }
}

/* `behind`: the number of an address in the range; ROWS: none. */
static void expect_range(const struct state *model, const struct store_range *range,
                         unsigned behind) {
    struct table_scan scan;
    struct block_row row;
    uint16_t last;
    struct store_key cursor = address(&spots[behind % ROWS]);
    MUST(table_scan_begin(&reader, range, behind == ROWS ? NULL : &cursor, false, &scan) == RD_OK);
    for (unsigned i = behind == ROWS ? 0 : behind + 1; i < ROWS; i++) {
        const struct store_key *at = &spots[i].at;
        if (model[i].there && at->space == range->space && at->slot >= range->first_slot &&
            at->slot <= range->last_slot) {
            MUST(table_scan_next(&scan, &row, &last) == RD_OK && same(&row, i, &model[i]));
        }
    }
    MUST(table_scan_next(&scan, &row, &last) == RD_ENOTFOUND);
}

void expect_scans(const struct state *model) {
    for (int space = 0; space < STORE_SPACES; space++) {
        const struct store_range all = {.space = (enum store_space)space,
                                        .last_slot = SLOT_COUNT - 1};
        expect_range(model, &all, ROWS);
    }
    for (int n = 0; n < 4; n++) {
        unsigned i = (unsigned)prng_below(&prng, ROWS);
        struct store_range range = {.space = spots[i].at.space};
        range.first_slot = (uint16_t)prng_below(&prng, spots[i].at.slot + 1u);
        range.last_slot = (uint16_t)(spots[i].at.slot + prng_below(&prng, 3000));
        expect_range(model, &range, n % 3 == 0 ? ROWS : i);
    }
}

static const struct state *due_model; /* for qsort */

static int due_order(const void *a, const void *b) {
    unsigned left = *(const unsigned *)a;
    unsigned right = *(const unsigned *)b;
    uint64_t due = due_model[left].due;
    uint64_t other = due_model[right].due;
    return due != other ? (due < other ? -1 : 1) : (left > right) - (left < right);
}

/* Passes what only says how far the scan is. */
static enum rd_err next_due(struct due_scan *scan, struct block_row *out) {
    enum rd_err err;
    do {
        err = due_scan_next(scan, out);
    } while (err == RD_OK && scan->shown == DUE_SHOWN_STALE);
    return err;
}

void expect_due(const struct state *model) {
    unsigned order[ROWS];
    size_t count = 0;
    for (unsigned i = 0; i < ROWS; i++) {
        order[count] = i;
        count += model[i].due != 0;
    }
    due_model = model;
    qsort(order, count, sizeof *order, due_order);
    for (size_t from = 0; from <= count;
         from += 1 + count / 3) { /* from the start, or behind one */
        struct store_due behind = {0};
        if (from > 0) {
            behind =
                (struct store_due){model[order[from - 1]].due, address(&spots[order[from - 1]])};
        }
        struct due_scan scan = {
            .table = &reader, .behind = from == 0 ? NULL : &behind, .before_ms = MOST_DUE / 2};
        struct block_row row;
        MUST(due_scan_begin(&scan) == RD_OK);
        for (size_t i = from; i < count && model[order[i]].due <= MOST_DUE / 2; i++) {
            struct store_key at = address(&spots[order[i]]);
            MUST(next_due(&scan, &row) == RD_OK);
            MUST(row.due_ms == model[order[i]].due && row_same(&row.at, &at));
        }
        MUST(next_due(&scan, &row) == RD_ENOTFOUND);
        due_scan_end(&scan);
    }
}

/* ---- blocks ---------------------------------------------------------------------------------------- */

/* A block has the rows of its part of the order, and is long only if they share a place. */
static void expect_block(enum store_space space, const struct block_ref *ref, uint64_t end,
                         uint32_t most) {
    struct block_room room = {0};
    struct block_reader block;
    struct block_row row = {.place = ref->first};
    uint64_t last = ref->first;
    MUST(block_read(reader.fd, ref, space, true, &room, &block) == RD_OK);
    MUST(block_next(&block, &row) == RD_OK && row.place == ref->first);
    while (block_next(&block, &row) == RD_OK) {
        MUST(row.place >= last);
        last = row.place;
    }
    MUST(last < end && (ref->bytes <= most || last == ref->first));
    block_room_free(&room);
}

static int file_order(const void *a, const void *b) {
    return (block_start(a) > block_start(b)) - (block_start(a) < block_start(b));
}

/* Returns the bytes of all blocks. */
uint64_t expect_blocks(void) {
    static struct block_ref all[MOST_UNITS];
    size_t count = 0;
    uint64_t bytes = 0;
    struct table_extent extent;
    MUST(table_extent(&reader, &extent) == RD_OK);
    for (size_t i = 0; i < extent.count; i++) {
        const struct block_map *map = &extent.maps[i];
        const enum store_space space = i < STORE_SPACES ? (enum store_space)i : STORE_OBJECTS;
        const bool has_rows = i + 1 < extent.count;
        struct block_position at = {0, 0};
        if (has_rows) {
            block_map_check(map);
        }
        for (const struct block_ref *ref; (ref = block_map_at(map, at)) != NULL;) {
            at = block_map_next(map, at);
            const struct block_ref *next = block_map_at(map, at);
            if (has_rows) {
                expect_block(space, ref, next == NULL ? UINT64_MAX : next->first,
                             i < STORE_SPACES ? BLOCK_BYTES : BLOCK_LONG_BYTES);
            }
            MUST(count < MOST_UNITS && block_behind(ref) <= (uint64_t)MOST_UNITS * BLOCK_BYTES);
            all[count++] = *ref;
            bytes += ref->bytes;
        }
    }
    table_extent_free(&extent);
    qsort(all, count, sizeof *all, file_order);
    for (size_t i = 1; i < count; i++) {
        MUST(block_behind(&all[i - 1]) <= block_start(&all[i]));
    }
    return bytes;
}

void expect_all(const struct state *model) {
    expect_blocks();
    expect_gets(model, 7);
    expect_scans(model);
    expect_due(model);
}

/* ---- merging --------------------------------------------------------------------------------------- */

/* Puts a row into the memtable, or erases it. */
void put(unsigned i, bool erase, size_t len) {
    bool object = spots[i].at.space == STORE_OBJECTS;
    struct state *state = &then[i];
    *state = (struct state){.there = !erase};
    if (!erase) {
        state->len = len;
        state->from = (size_t)prng_below(&prng, LONGEST);
        state->due = !object || prng_chance(&prng, 1, 2) ? 0 : 1 + prng_below(&prng, MOST_DUE);
        state->digest = object ? prng_u64(&prng) : 0;
        state->live = object && prng_chance(&prng, 1, 2);
    }
    struct mem_put row = {.at = address(&spots[i]),
                          .hash = spots[i].hash,
                          .value = noise + state->from,
                          .value_len = state->len,
                          .erase = erase,
                          .live = state->live,
                          .digest = state->digest,
                          .due_ms = state->due};
    struct mem_room room = {0};
    MUST(erase || blob_new(row.value, row.value_len, &row.whole) == RD_OK);
    memtable_add_room(&room, &row);
    MUST(memtable_reserve(&mem, &room) == RD_OK);
    memtable_put(&mem, &row);
    blob_unref(row.whole);
}

void empty_memtable(void) {
    cache_freeze(&cache, &mem.changes);
    cache_settle(&cache);
    cache_trim(&cache, UINT64_MAX);
    memtable_clear(&mem);
}

/* Most are short. */
size_t any_len(void) {
    static const size_t most[] = {30, 30, 30, 500, 500, 500, 500, 4200, 4200, 20000};
    bool longest = prng_chance(&prng, 1, 60);
    return 1 + (size_t)prng_below(&prng, longest ? LONGEST : most[prng_below(&prng, 10)]);
}

/* So many rows from `from` on, of which one out of `parts` is left alone and `erased` percent go. */
void put_some(unsigned from, unsigned count, unsigned parts, unsigned erased) {
    for (unsigned i = from; i < from + count && i < ROWS; i++) {
        if (parts == 0 || !prng_chance(&prng, 1, parts)) {
            put(i, prng_chance(&prng, erased, 100), any_len());
        }
    }
}

void merge_rows(void) {
    struct mem_sorted *rows;
    struct merge_progress progress = {0};
    bool again = writer.written;
    ck_assert_int_eq(memtable_sorted(&mem, &rows), RD_OK);
    ck_assert_int_eq(table_merge_rows(&writer, rows, mem.count, &progress), RD_OK);
    ck_assert_uint_eq(progress.done, again ? 0 : mem.count);
    free(rows);
}

void save(bool commit) {
    ck_assert_int_eq(catalogue_begin(&writer.catalogue), RD_OK);
    ck_assert_int_eq(table_merge_save(&writer), RD_OK);
    if (commit) {
        ck_assert_int_eq(catalogue_commit(&writer.catalogue), RD_OK);
    } else {
        catalogue_rollback(&writer.catalogue);
    }
}

void adopt(void) {
    size_t lists = reader.maps[STORE_OBJECTS].count;
    table_adopt(&reader, &writer);
    ck_assert_uint_eq(writer.next[STORE_OBJECTS].count, lists); /* to be freed by who merges */
    if (prng_chance(&prng, 1, 2)) {
        table_merge_end(&writer);
    }
    empty_memtable();
    memcpy(now, then, sizeof now);
}

void merge(void) {
    merge_rows();
    save(true);
    adopt();
}
