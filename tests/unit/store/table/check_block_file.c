/* store/block_file: where a writer puts blocks, and what it cannot take. What it writes goes nowhere. */
#include "store/block/block_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "tests/lib/run.h"
#include "tests/unit/must.h"

static struct block_writer writer;
static uint8_t bytes[16 * BLOCK_BYTES];

static void setup(void) {
    int fd = open("/dev/null", O_RDWR);
    ck_assert_int_ge(fd, 0);
    ck_assert_int_eq(block_writer_init(&writer, fd), RD_OK);
}

static void teardown(void) {
    close(writer.fd);
    block_writer_free(&writer);
}

enum { PAGE_UNITS = 4096 / BLOCK_BYTES };

/* Between the blocks that stay are `count` holes of one page, the last one has three. */
static void leave_holes(uint32_t count) {
    struct block_map map = {0};
    for (uint32_t i = 0; i <= count; i++) {
        uint32_t page = 2 * i + (i == count ? 2 : 0);
        const struct block_ref ref = {.first = i, .unit = page * PAGE_UNITS + i % 2, .bytes = 1};
        MUST(block_map_add(&map, &ref) == RD_OK);
    }
    MUST(block_writer_keep(&writer, &map) == RD_OK);
    block_map_drop(&map);
}

static uint32_t put_units(uint32_t units) {
    struct block_ref ref;
    MUST(block_write(&writer, 1, bytes, units * (size_t)BLOCK_BYTES, &ref) == RD_OK);
    return ref.unit;
}

/* A block of so many pages; returns the first one. */
static uint32_t put(uint32_t pages) {
    uint32_t unit = put_units(pages * PAGE_UNITS);
    ck_assert_uint_eq(unit % PAGE_UNITS, 0);
    return unit / PAGE_UNITS;
}

START_TEST(blocks_lie_in_the_first_hole_that_has_room) {
    leave_holes(4); /* kept: 0, 2, 4, 6, 10 */
    ck_assert_uint_eq(put(2), 7);
    ck_assert_uint_eq(put(2), 11);
    ck_assert_uint_eq(put(1), 1);
    ck_assert_uint_eq(put(5), 13);
    ck_assert_uint_eq(put(1), 3);
    ck_assert_uint_eq(put(1), 5);
    ck_assert_uint_eq(put(1), 9);
    ck_assert_uint_eq(put(1), 18);
    block_writer_reset(&writer);
    ck_assert_uint_eq(put(5), 0);
}
END_TEST

/* What a power failure leaves of a page that was being written nobody knows: no block of before may be in it. */
START_TEST(short_blocks_share_pages_with_new_ones_only) {
    leave_holes(2); /* kept: half of each of the pages 0, 2, 6 */
    ck_assert_uint_eq(put_units(1), 2);
    ck_assert_uint_eq(put_units(2), 6);
    ck_assert_uint_eq(put_units(1), 3);
    ck_assert_uint_eq(put_units(1), 8);
    ck_assert_uint_eq(put_units(3), 14);
    ck_assert_uint_eq(put_units(1), 9);
    ck_assert_uint_eq(put_units(1), 10);
}
END_TEST

/* Many short blocks were replaced, so the file is full of holes that no long block fits in: it must not look at all of them for each. */
START_TEST(holes_that_are_too_small_are_passed_once) {
    enum { HOLES = 1000000, LONG = 50000 };
    leave_holes(HOLES);
    for (uint32_t i = 0; i < LONG; i++) {
        uint32_t units = 2 + i % 4;
        MUST(put(units) >= 2 * HOLES - 1);
    }
    ck_assert_uint_eq(put(1), 1);
}
END_TEST

/* Clients can make it so, and it must not end the process: the same merge would end the next one, too. */
START_TEST(four_gigabytes_are_refused) {
    struct block_ref ref;
    ck_assert_int_eq(block_write(&writer, 1, bytes, (size_t)UINT32_MAX + 1, &ref), RD_ETOOBIG);
}
END_TEST

static int range_errno; /* what the next sync_file_range fails with */

int __wrap_sync_file_range(int fd, off_t from, off_t len, unsigned flags);

/* As the system: it refuses what is no stretch of a file. */
int __wrap_sync_file_range(int fd, off_t from, off_t len, unsigned flags) {
    (void)fd, (void)flags;
    errno = from < 0 || len <= 0 ? EINVAL : range_errno;
    range_errno = 0;
    return errno == 0 ? 0 : -1;
}

/* Writes until it fails, or all is written. */
static enum rd_err write_much(void) {
    struct block_ref ref;
    enum rd_err err = RD_OK;
    for (int i = 0; i < 10000 && err == RD_OK; i++) {
        err = block_write(&writer, 1, bytes, sizeof bytes, &ref);
    }
    return err;
}

/* What a disk, or what lies between, may fail with. */
static const int disk_errnos[] = {EIO,     ENOSPC,     EDQUOT, ENODATA, EREMOTEIO,
                                  ENOLINK, ETIMEDOUT,  EILSEQ, ENODEV,  ETIME,
                                  EBADE,   EOPNOTSUPP, EINVAL, EAGAIN,  EOVERFLOW};
enum { DISK_ERRNOS = sizeof disk_errnos / sizeof *disk_errnos };

/* What the system could not write when it was asked to begin it has forgotten when it is to sync
 * the file. */
START_TEST(writing_fails_early) {
    bool full = disk_errnos[_i] == ENOSPC || disk_errnos[_i] == EDQUOT;
    range_errno = disk_errnos[_i];
    ck_assert_int_eq(write_much(), full ? RD_EFULL : RD_EIO);
    ck_assert_int_eq(range_errno, 0);
    block_writer_reset(&writer);
    ck_assert_int_eq(write_much(), RD_OK);
}
END_TEST

/* Long blocks come behind short ones that lie in holes far in front of them, and so on. */
START_TEST(blocks_are_written_here_and_there) {
    leave_holes(100000);
    for (uint32_t i = 0; i < 20000; i++) {
        (void)put(1 + 7 * (i / 1000 % 2));
    }
    ck_assert(!writer.whole_only);
}
END_TEST

/* There are systems that do not begin anything: one that says so is not asked again, one whose
 * answer may mean the disk fails one merge. */
START_TEST(early_writing_is_not_known) {
    range_errno = _i == 0 ? ENOSYS : EINVAL;
    ck_assert_int_eq(write_much(), _i == 0 ? RD_OK : RD_EIO);
    ck_assert_int_eq(range_errno, 0);
    block_writer_reset(&writer);
    range_errno = EINVAL;
    ck_assert_int_eq(write_much(), RD_OK);
    ck_assert_int_eq(range_errno, EINVAL);
}
END_TEST

/* Each reader has a room of its own, and none may keep half a gigabyte for good. */
START_TEST(the_room_of_a_giant_is_given_back) {
    enum { GIANT = 64 << 20 };
    struct block_room room = {0};
    ck_assert_int_eq(block_room_for(&room, GIANT), RD_OK);
    ck_assert_uint_ge(room.cap, GIANT);
    ck_assert_int_eq(block_room_for(&room, 100), RD_OK);
    ck_assert_uint_le(room.cap, BLOCK_ROOM_KEPT);
    ck_assert_uint_ge(room.cap, BLOCK_BYTES);
    block_room_trim(&room);
    ck_assert_uint_ge(room.cap, BLOCK_BYTES);
    ck_assert_int_eq(block_room_for(&room, GIANT), RD_OK);
    block_room_trim(&room);
    ck_assert_uint_eq(room.cap, 0);
    block_room_free(&room);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("block_file");
    TCase *tcase = tcase_create("block_file");
    tcase_set_timeout(tcase, 30);
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, blocks_lie_in_the_first_hole_that_has_room);
    tcase_add_test(tcase, short_blocks_share_pages_with_new_ones_only);
    tcase_add_test(tcase, holes_that_are_too_small_are_passed_once);
    tcase_add_test(tcase, four_gigabytes_are_refused);
    tcase_add_test(tcase, the_room_of_a_giant_is_given_back);
    tcase_add_loop_test(tcase, writing_fails_early, 0, DISK_ERRNOS);
    tcase_add_test(tcase, blocks_are_written_here_and_there);
    tcase_add_loop_test(tcase, early_writing_is_not_known, 0, 2);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
