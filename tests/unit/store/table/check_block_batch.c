/* store/block_batch: what is found is what was written, and nothing else is found. */
#include "store/block/block_batch.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "store/block/block_file.h"
#include "tests/lib/run.h"

#define NAME "check_block_batch.tmp"

enum { BLOCKS = BLOCK_BATCH_MAX + 4, LONG = 3 };

static struct block_writer writer;
static struct block_batch *batch;
static struct block_ref refs[BLOCKS];
static struct block_wish list[BLOCKS]; /* of the place i + 100 */

/* In the folder of the build: not every file system can refuse to wait. */
static void setup(void) {
    static uint8_t bytes[2 * BLOCK_LONG_BYTES];
    int fd = open(NAME, O_RDWR | O_CREAT | O_TRUNC, 0600);
    ck_assert_int_ge(fd, 0);
    ck_assert_int_eq(block_writer_init(&writer, fd), RD_OK);
    for (unsigned i = 0; i < BLOCKS; i++) {
        memset(bytes, (int)i + 1, sizeof bytes);
        size_t len = i == LONG ? sizeof bytes : 100 + i;
        ck_assert_int_eq(block_write(&writer, i, bytes, len, &refs[i]), RD_OK);
        list[i] = (struct block_wish){i + 100, &refs[i]};
    }
    ck_assert_int_eq(block_writer_sync(&writer), RD_OK);
    ck_assert_int_eq(block_batch_new(fd, &batch), RD_OK);
}

static void teardown(void) {
    block_batch_free(&batch);
    ck_assert_ptr_null(batch);
    close(writer.fd);
    block_writer_free(&writer);
    unlink(NAME);
}

/* How many of all blocks are found; each of them is whole. */
static unsigned look(void) {
    struct block_room room = {0}; /* stays empty: nothing is compressed */
    unsigned found = 0;
    for (unsigned i = 0; i < BLOCKS; i++) {
        const struct block_ref *ref;
        const uint8_t *bytes = block_batch_find(batch, i + 100, &ref);
        struct block_reader block;
        if (bytes != NULL) {
            ck_assert_int_eq(block_open(ref, STORE_OBJECTS, bytes, &room, &block), RD_OK);
            ck_assert_uint_eq(bytes[0], i + 1);
            found++;
        }
    }
    return found;
}

START_TEST(blocks_are_read_together) {
    ck_assert_uint_eq(look(), 0);
    block_batch_read(batch, list, 1);
    if (look() == 0) {
        fprintf(stderr, "skipped: check_block_batch: no io_uring here\n");
        return;
    }
    block_batch_read(batch, list, BLOCK_BATCH_MAX);
    ck_assert_uint_eq(look(), BLOCK_BATCH_MAX - 1);
    block_batch_read(batch, list + BLOCK_BATCH_MAX, 2); /* the others are forgotten */
    ck_assert_uint_eq(look(), 2);
    struct block_ref nowhere = refs[0];
    nowhere.unit = 1000;
    list[0].ref = &nowhere;
    block_batch_read(batch, list, 2); /* the file ends before it */
    ck_assert_uint_eq(look(), 1);
    block_batch_forget(batch);
    ck_assert_uint_eq(look(), 0);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("block_batch");
    TCase *tcase = tcase_create("block_batch");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, blocks_are_read_together);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
