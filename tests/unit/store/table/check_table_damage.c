/* store/table_merge and store/table_salvage on disks that lose, refuse, or are full. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "store/recovery/table_salvage.h"
#include "tests/lib/run.h"
#include "tests/unit/must.h"
#include "tests/unit/table_words.h"

/* Turns over a byte of a block of objects, whose rows are numbers `*from` up to `*end`, or could be: a long block has one row, and no others are looked for in it. */
static void damage_a_block(unsigned *from, unsigned *end) {
    const struct block_map *map = &reader.maps[STORE_OBJECTS];
    unsigned i = (unsigned)prng_below(&prng, ROWS / 2);
    struct block_position at = block_map_seek(map, spots[i].place);
    const struct block_ref *ref = block_map_at(map, at);
    const struct block_ref *next = block_map_at(map, block_map_next(map, at));
    off_t where = (off_t)ref->unit * BLOCK_BYTES + (off_t)prng_below(&prng, ref->bytes);
    uint8_t byte;
    ck_assert_int_eq(pread(reader.fd, &byte, 1, where), 1);
    byte ^= 4;
    ck_assert_int_eq(pwrite(reader.fd, &byte, 1, where), 1);
    for (*from = 0; spots[*from].place < ref->first; ++*from) {
    }
    for (*end = *from; *end < ROWS && spots[*end].at.space == STORE_OBJECTS &&
                       (next == NULL || spots[*end].place < next->first) &&
                       (ref->bytes <= BLOCK_LONG_BYTES || spots[*end].place == ref->first);
         ++*end) {
    }
}

/* All rows but these are there, for who asks for one and for who scans. */
static void expect_but(unsigned from, unsigned end) {
    const struct store_range all = {.last_slot = SLOT_COUNT - 1};
    struct table_scan scan;
    struct block_row row;
    uint16_t last = 0;
    ck_assert_int_eq(table_scan_begin(&reader, &all, NULL, false, &scan), RD_OK);
    for (unsigned i = 0; i < ROWS; i++) {
        struct store_key at = address(&spots[i]);
        struct row_value value;
        bool lost = i >= from && i < end;
        enum rd_err err = table_get(&reader, &at, row_place(&at), true, &value);
        MUST(err == (lost ? RD_ECORRUPT : now[i].there ? RD_OK : RD_ENOTFOUND));
        if (err == RD_OK) {
            blob_unref(value.value);
        }
        if (i == from) {
            MUST(table_scan_next(&scan, &row, &last) == RD_ECORRUPT);
            MUST(row.at.slot <= at.slot && last >= spots[end - 1].at.slot);
        } else if (!lost && now[i].there && at.space == STORE_OBJECTS) {
            MUST(table_scan_next(&scan, &row, &last) == RD_OK && same(&row, i, &now[i]));
        }
    }
    MUST(table_scan_next(&scan, &row, &last) == RD_ENOTFOUND);
}

START_TEST(a_damaged_block_loses_its_own_rows) {
    put_some(0, ROWS, 5, 0);
    merge();
    for (int round = 0; round < 8; round++) {
        unsigned from;
        unsigned end;
        damage_a_block(&from, &end);
        reopen(); /* what it had read is forgotten */
        expect_but(from, end);
        for (unsigned i = from; i < end; i++) { /* what is not put anew is lost */
            then[i] = (struct state){0};
        }
        put_some(0, ROWS, 2, 20);
        put(from, false, 100);
        ck_assert_int_eq(table_mark_damaged(dir, false), RD_OK);
        merge_rows();
        ck_assert(table_is_damaged(dir)); /* whatever happens now, the next start counts anew */
        save(true);
        ck_assert(writer.notes.lost_any);
        for (unsigned i = from; i < end; i++) {
            ck_assert((writer.notes.lost[spots[i].at.slot / 8] >> spots[i].at.slot % 8 & 1) != 0);
        }
        adopt();
        expect_blocks();
        expect_gets(now, 1);
        expect_scans(now);
        close_table(); /* the catalogue may still say that lost rows are due */
        ck_assert_msg(table_salvage(dir, NULL, NULL, reason) == RD_OK, "%s", reason);
        open_table();
        expect_all(now);
    }
}
END_TEST

static off_t bad_at = -1; /* this byte of a file cannot be read, or */
static int bad_reads;     /* so many reads fail */

ssize_t __real_pread64(int fd, void *to, size_t len, off_t at);
ssize_t __wrap_pread64(int fd, void *to, size_t len, off_t at);

ssize_t __wrap_pread64(int fd, void *to, size_t len, off_t at) {
    if (bad_at == at || (bad_reads > 0 && bad_reads-- > 0)) {
        errno = EIO;
        return -1;
    }
    bool until = bad_at > at && bad_at < at + (off_t)len;
    return __real_pread64(fd, to, until ? (size_t)(bad_at - at) : len, at);
}

/* A sector is gone. What it cost is one block, once it is clear that trying again does not help. */
START_TEST(a_block_that_the_disk_cannot_read) {
    struct mem_sorted *rows;
    struct merge_progress progress = {0};
    put_some(0, ROWS, 5, 0);
    merge();
    const struct block_map *map = &reader.maps[STORE_OBJECTS];
    const struct block_ref *bad = block_map_at(map, block_map_seek(map, spots[ROWS / 4].place));
    bad_at = (off_t)bad->unit * BLOCK_BYTES;
    put_some(0, ROWS, 2, 30);
    ck_assert_int_eq(memtable_sorted(&mem, &rows), RD_OK);
    for (int tries = 0; tries < 3; tries++) {
        ck_assert_int_eq(table_merge_rows(&writer, rows, mem.count, &progress), RD_EIO);
    }
    writer.notes.unread_since_us = 1; /* long ago */
    ck_assert_int_eq(table_merge_rows(&writer, rows, mem.count, &progress), RD_OK);
    free(rows);
    ck_assert(writer.notes.lost_any);
    save(true);
    adopt();
    bad_at = -1;
    expect_blocks();
}
END_TEST

/* A disk that reads a block the second time has lost nothing, and one that reads nothing is no reason to give all up. */
START_TEST(a_salvage_does_not_give_up_at_once) {
    put_some(0, ROWS, 5, 0);
    merge();
    close_table();
    bad_reads = 1000;
    ck_assert_int_eq(table_salvage(dir, NULL, NULL, reason), RD_EIO);
    bad_reads = 2;
    ck_assert_msg(table_salvage(dir, NULL, NULL, reason) == RD_OK, "%s", reason);
    ck_assert_int_eq(bad_reads, 0);
    open_table();
    expect_all(now);
}
END_TEST

static uint64_t disk_room = UINT64_MAX; /* bytes that can be written until a merge has failed */
static uint64_t disk_wrote;

ssize_t __real_pwrite64(int fd, const void *from, size_t len, off_t at);
ssize_t __wrap_pwrite64(int fd, const void *from, size_t len, off_t at);
int __wrap_fstatvfs64(int fd, struct statvfs *out);

ssize_t __wrap_pwrite64(int fd, const void *from, size_t len, off_t at) {
    if (disk_wrote + len > disk_room) {
        errno = ENOSPC;
        return -1;
    }
    disk_wrote += len;
    return __real_pwrite64(fd, from, len, at);
}

int __wrap_fstatvfs64(int fd, struct statvfs *out) {
    (void)fd;
    *out = (struct statvfs){.f_bfree = disk_room / 4096, .f_frsize = 4096};
    return 0;
}

/* A merge that filled the disk is not written again before there is more room. */
START_TEST(a_full_disk_is_not_filled_again) {
    struct mem_sorted *rows;
    struct merge_progress progress = {0};
    for (unsigned i = 0; i < ROWS; i++) {
        put(i, false, 20000);
    }
    ck_assert_int_eq(memtable_sorted(&mem, &rows), RD_OK);
    disk_wrote = 0;
    disk_room = 20 << 20;
    for (int tries = 0; tries < 5; tries++) {
        ck_assert_int_eq(table_merge_rows(&writer, rows, mem.count, &progress), RD_EFULL);
    }
    ck_assert_uint_le(disk_wrote, disk_room);
    disk_wrote = 0;
    disk_room = 22 << 20; /* not enough */
    ck_assert_int_eq(table_merge_rows(&writer, rows, mem.count, &progress), RD_EFULL);
    ck_assert_uint_gt(disk_wrote, 20 << 20);
    disk_wrote = 0;
    writer.full_since_us = 1; /* long ago */
    ck_assert_int_eq(table_merge_rows(&writer, rows, mem.count, &progress), RD_EFULL);
    ck_assert_uint_gt(disk_wrote, 20 << 20);
    disk_wrote = 0;
    ck_assert_int_eq(table_merge_rows(&writer, rows, mem.count, &progress), RD_EFULL);
    ck_assert_uint_eq(disk_wrote, 0);
    disk_room = UINT64_MAX;
    ck_assert_int_eq(table_merge_rows(&writer, rows, mem.count, &progress), RD_OK);
    free(rows);
    save(true);
    adopt();
    expect_all(now);
}
END_TEST

static int changes_left = -1; /* so many names of files may change before the process ends */

int __real_rename(const char *from, const char *to);
int __wrap_rename(const char *from, const char *to);
int __real_unlink(const char *path);
int __wrap_unlink(const char *path);

int __wrap_rename(const char *from, const char *to) {
    if (changes_left-- == 0) {
        _exit(0);
    }
    return __real_rename(from, to);
}

int __wrap_unlink(const char *path) {
    if (changes_left-- == 0) {
        _exit(0);
    }
    return __real_unlink(path);
}

/* In a process of its own, which ends without closing anything. */
static void run_and_die(void (*act)(void)) {
    int status = -1;
    pid_t pid = fork();
    if (pid == 0) {
        act();
        _exit(0);
    }
    ck_assert_int_eq(waitpid(pid, &status, 0), pid);
    ck_assert_int_eq(status, 0);
}

static void merge_alone(void) {
    open_table();
    merge_rows();
    save(true);
}

static void salvage_alone(void) {
    if (table_salvage(dir, NULL, NULL, reason) != RD_OK) {
        _exit(1);
    }
}

/* _i: how many names it changes before. The old catalogue has a log. */
START_TEST(a_salvage_is_interrupted) {
    put_some(0, ROWS, 5, 0);
    merge();
    put_some(0, ROWS, 2, 30);
    close_table();
    run_and_die(merge_alone);
    empty_memtable();
    memcpy(now, then, sizeof now);
    changes_left = _i;
    run_and_die(salvage_alone);
    changes_left = -1;
    ck_assert_msg(table_salvage(dir, NULL, NULL, reason) == RD_OK, "%s", reason);
    open_table();
    expect_all(now);
}
END_TEST

/* Somebody who loses patience. */
struct watcher {
    unsigned left;  /* so many times he says yes */
    unsigned calls; /* he was asked */
    double share;   /* the last he heard */
};

static bool go_on(void *arg, const char *what, double share) {
    struct watcher *watcher = arg;
    MUST(strcmp(what, "looking through all blocks") == 0);
    MUST(share > watcher->share && share <= 1);
    watcher->share = share;
    watcher->calls++;
    return watcher->left-- > 0;
}

static enum rd_err salvage_watched(struct watcher *watcher) {
    const struct start_watch watch = {go_on, watcher};
    return table_salvage(dir, NULL, &watch, reason);
}

/* A start that took too long, or was told to stop, and the next one. _i: 1: in between the table
 * became another one. */
START_TEST(a_salvage_goes_on_where_it_ended) {
    struct watcher first = {.left = 4};
    struct watcher second = {.left = 1000};
    unsigned lists = 0;
    for (unsigned i = 0; i < ROWS; i++) {
        put(i, false, 3000);
    }
    merge();
    close_table();
    ck_assert_int_eq(salvage_watched(&first), RD_ECLOSED);
    ck_assert_uint_eq(first.calls, 5);
    open_table();
    if (_i == 1) {
        put_some(0, ROWS, 5, 30);
        merge();
    }
    for (int space = 0; space < STORE_SPACES; space++) {
        lists += (unsigned)reader.maps[space].count;
    }
    ck_assert_uint_gt(lists, 5);
    close_table();
    ck_assert_msg(salvage_watched(&second) == RD_OK, "%s", reason);
    ck_assert_uint_eq(second.calls, _i == 1 ? lists : lists - 5);
    open_table();
    expect_all(now);
}
END_TEST

/* ---- the catalogue ---------------------------------------------------------------------------- */

#define LISTS 1500 /* a page each: more than one page can name */
#define DROPPED 5  /* each so-manieth is dropped again, and its page is free */
#define PAGE 4096
#define INNER 5 /* the first byte of a page that leads to others */

/* A catalogue beside that of the table, with as many lists of objects, and one of meta rows. */
static void make_many(struct catalogue *many) {
    struct block_list list = {.count = BLOCK_LIST_MAX};
    ck_assert_int_eq(catalogue_open(dir, "many.db", NULL, SQLITE_FILE_SERVE, many, reason), RD_OK);
    MUST(catalogue_begin(many) == RD_OK);
    for (list.id = 1; list.id <= LISTS; list.id++) {
        for (uint32_t i = 0; i < list.count; i++) {
            uint64_t number = list.id * BLOCK_LIST_MAX + i;
            list.refs[i] =
                (struct block_ref){.first = number, .unit = (uint32_t)number, .bytes = 9};
        }
        MUST(catalogue_put_list(many, list.id == LISTS ? STORE_META : STORE_OBJECTS, &list) ==
             RD_OK);
    }
    MUST(catalogue_commit(many) == RD_OK && catalogue_begin(many) == RD_OK);
    for (uint64_t id = DROPPED; id < LISTS; id += DROPPED) {
        MUST(catalogue_drop_list(many, id) == RD_OK);
    }
    MUST(catalogue_commit(many) == RD_OK);
}

/* Overwrites each sixteenth page, or all that lead to others. Returns how many. */
static unsigned damage_pages(int fd, bool inner) {
    static const uint8_t nothing[PAGE];
    uint8_t kind;
    unsigned damaged = 0;
    for (off_t at = 15 * PAGE; pread(fd, &kind, 1, at) == 1; at += inner ? PAGE : 16 * PAGE) {
        if (!inner || kind == INNER) {
            MUST(pwrite(fd, nothing, PAGE, at) == PAGE);
            damaged++;
        }
    }
    return damaged;
}

/* _i: 1: pages that lead to others are damaged, and none that has lists. What is dropped stays
 * so. */
START_TEST(a_damaged_page_loses_its_own_lists) {
    struct block_map maps[STORE_SPACES] = {0};
    struct catalogue many;
    char path[256];
    bool complete;
    uint64_t last_id;
    close_table();
    make_many(&many);
    MUST(catalogue_checkpoint(&many, SQLITE_CHECKPOINT_TRUNCATE, &complete) == RD_OK && complete);
    catalogue_close(&many);
    snprintf(path, sizeof path, "%s/many.db", dir);
    int fd = open(path, O_RDWR | O_CLOEXEC);
    unsigned damaged = damage_pages(fd, _i == 1);
    ck_assert_uint_gt(damaged, 0);
    close(fd);
    ck_assert_int_eq(catalogue_open(dir, "many.db", NULL, SQLITE_FILE_INSPECT, &many, reason),
                     RD_OK);
    ck_assert_int_eq(catalogue_maps(&many, true, maps, &last_id), RD_OK);
    size_t kept = maps[STORE_OBJECTS].count + maps[STORE_META].count;
    size_t all = LISTS - (LISTS - 1) / DROPPED;
    ck_assert_uint_ge(kept, all - (_i == 1 ? 0 : damaged));
    ck_assert_uint_le(kept, all);
    for (size_t i = 0; i < maps[STORE_OBJECTS].count; i++) {
        MUST(maps[STORE_OBJECTS].lists[i]->id % DROPPED != 0);
    }
    for (int i = 0; i < STORE_SPACES; i++) {
        block_map_drop(&maps[i]);
    }
    catalogue_close(&many);
    open_table();
}
END_TEST

int main(void) {
    Suite *suite = suite_create("table_damage");
    TCase *tcase = tcase_create("table_damage");
    tcase_set_timeout(tcase, 60);
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, a_damaged_block_loses_its_own_rows);
    tcase_add_test(tcase, a_block_that_the_disk_cannot_read);
    tcase_add_test(tcase, a_salvage_does_not_give_up_at_once);
    tcase_add_test(tcase, a_full_disk_is_not_filled_again);
    tcase_add_loop_test(tcase, a_damaged_page_loses_its_own_lists, 0, 2);
    tcase_add_loop_test(tcase, a_salvage_goes_on_where_it_ended, 0, 2);
    tcase_add_loop_test(tcase, a_salvage_is_interrupted, 0, 8);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
