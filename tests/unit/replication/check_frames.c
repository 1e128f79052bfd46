/* The frames of a peer protocol never change: frames.txt has those of each number that is spoken,
 * and new frames or fields need a new number. Only the newest protocol may be missing there, while
 * it is being made.
 *
 * A line has the protocol, the frame's name, and a letter for each field: n for a number, b for
 * bytes. `check_frames NUMBER` prints the lines of today under that number. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replication/core/node_conf.h"
#include "replication/core/wire.h"
#include "tests/lib/run.h"

#define MOST_FIELDS 32
#define LINE_BYTES 128

/* Decodes a frame of `count` fields. Field `text` (from 1; 0: none)
 * is no number. */
static bool decode(enum wire_kind kind, size_t count, size_t text, struct wire_msg *out) {
    struct resp_slice argv[1 + MOST_FIELDS] = {resp_slice_text(wire_name(kind))};
    for (size_t i = 1; i <= count; i++) {
        argv[i] = resp_slice_text(i == text ? "x" : "1");
    }
    return wire_decode(argv, 1 + count, out) == RD_OK;
}

/* How many fields the frame has; -1: it cannot be decoded. A node passes over
 * fields that it does not know, so the decoded frame is encoded again. */
static long count_fields(enum wire_kind kind) {
    for (long count = MOST_FIELDS; count >= 0; count--) {
        struct wire_msg msg;
        struct blob *frame = NULL;
        if (decode(kind, (size_t)count, 0, &msg) && wire_encode(&msg, &frame) == RD_OK) {
            const char count_text[] = {(char)frame->bytes[1], (char)frame->bytes[2], 0};
            const long known = strtol(count_text, NULL, 10) - 1;
            blob_unref(frame);
            return known;
        }
    }
    return -1;
}

/* Appends the lines of one protocol. */
static enum rd_err describe(uint64_t protocol, struct buf *out) {
    enum rd_err err = RD_OK;
    for (int kind = 0; kind < WIRE_KINDS && err == RD_OK; kind++) {
        const long count = count_fields(kind);
        char types[MOST_FIELDS + 1] = "-";
        struct wire_msg msg;
        for (long i = 0; i < count; i++) {
            types[i] = decode(kind, (size_t)count, (size_t)i + 1, &msg) ? 'b' : 'n';
        }
        if (count >= 0) {
            err = buf_printf(out, "%u %s %s\n", (unsigned)protocol, wire_name(kind), types);
        }
    }
    return err == RD_OK ? buf_append(out, "", 1) : err;
}

static FILE *open_record(void) {
    char path[4096];
    const char *top = getenv("TOP_SRCDIR");
    (void)snprintf(path, sizeof path, "%s/tests/unit/frames.txt", top == NULL ? "." : top);
    FILE *file = fopen(path, "re");
    ck_assert_ptr_nonnull(file);
    return file;
}

START_TEST(a_protocol_has_the_recorded_frames) {
    char line[LINE_BYTES];
    struct buf frames = {0};
    size_t recorded_bytes = 0;
    FILE *file = open_record();
    ck_assert_int_eq(describe(NODE_PROTOCOL_NEWEST, &frames), RD_OK);
    const char *today = (const char *)buf_data(&frames);
    while (fgets(line, sizeof line, file) != NULL) {
        if (strtol(line, NULL, 10) == NODE_PROTOCOL_NEWEST) {
            ck_assert_msg(strstr(today, line) != NULL, "this frame has changed: %s", line);
            recorded_bytes += strlen(line);
        }
    }
    ck_assert_int_eq(fclose(file), 0);
    ck_assert_msg(recorded_bytes == strlen(today) || recorded_bytes == 0,
                  "protocol %d has frames that frames.txt does not have", NODE_PROTOCOL_NEWEST);
    buf_free(&frames);
}
END_TEST

/* Of the oldest protocol that is spoken no frame is gone, and no field is changed. */
START_TEST(released_frames_only_grow) {
    char line[LINE_BYTES];
    struct buf frames = {0};
    size_t recorded = 0;
    FILE *file = open_record();
    ck_assert_int_eq(describe(NODE_PROTOCOL_OLDEST, &frames), RD_OK);
    while (fgets(line, sizeof line, file) != NULL) {
        if (strtol(line, NULL, 10) == NODE_PROTOCOL_OLDEST) {
            *(strrchr(line, ' ') + strcspn(strrchr(line, ' '), "-\n")) = '\0';
            ck_assert_msg(strstr((const char *)buf_data(&frames), line) != NULL,
                          "this frame has changed: %s", line);
            recorded++;
        }
    }
    ck_assert_int_eq(fclose(file), 0);
    ck_assert_uint_gt(recorded, 0);
    buf_free(&frames);
}
END_TEST

int main(int argc, char **argv) {
    if (argc == 2) {
        struct buf frames = {0};
        const bool is_printed = describe(strtoull(argv[1], NULL, 10), &frames) == RD_OK &&
                                fputs((const char *)buf_data(&frames), stdout) >= 0;
        buf_free(&frames);
        return is_printed ? EXIT_SUCCESS : EXIT_FAILURE;
    }
    Suite *suite = suite_create("frames");
    TCase *tcase = tcase_create("frames");
    tcase_add_test(tcase, a_protocol_has_the_recorded_frames);
    tcase_add_test(tcase, released_frames_only_grow);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
