/* The way of changes into a history: out of a store, into cuts and logs; which cut stands for a
 * time; and what is deleted. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/bounds.h"
#include "base/prng.h"
#include "replication/values/object.h"
#include "replication/values/patch/row_patch.h"
#include "store/backup/change_stream.h"
#include "store/common/disk.h"
#include "store/common/timing.h"
#include "tests/lib/run.h"
#include "tests/lib/store_rig.h"
#include "tests/unit/must.h"
#include "tools/backup/backup.h"
#include "tools/history/cutter.h"
#include "tools/history/history_find.h"
#include "tools/history/history_time.h"
#include "tools/history/retention.h"

#define COUNT(table) (sizeof(table) / sizeof((table)[0]))
#define KEYS 8
#define LONG_BYTES 6000

/* ---- from a store into a cut ----------------------------------------------------------------- */

struct scene {
    struct rig rig;
    struct change_stream *stream;
    struct blob *stored[KEYS], *replayed[KEYS];
    uint8_t strings[KEYS][LONG_BYTES];
    uint64_t writes, patched;
};

static struct blob *encode(struct scene *scene, uint8_t key, size_t len) {
    const struct dot dot = {.actor = {1, 1}, .counter = ++scene->writes};
    struct object object = {0};
    struct blob *value = NULL;
    struct blob *row = NULL;
    MUST(blob_new(scene->strings[key], len, &value) == RD_OK);
    MUST(object_overwrite(&object, &dot, scene->writes, value, 0) == RD_OK);
    MUST(object_encode_blob(&object, &row) == RD_OK);
    object_free(&object);
    blob_unref(value);
    return row;
}

/* A length of 0 erases. The put tells of its patch, as a replica's does. */
static void put(struct scene *scene, uint8_t key, size_t len) {
    scene->strings[key][scene->writes * 97 % LONG_BYTES]++;
    struct blob *old = scene->stored[key];
    struct blob *row = len == 0 ? NULL : encode(scene, key, len);
    struct blob *patch = old != NULL && row != NULL ? row_patch_make(old, row) : NULL;
    const struct store_put change = {
        .at = rig_key(STORE_OBJECTS, key, &key, 1, NULL, 0), .value = row, .patch = patch};
    MUST(store_put(scene->rig.store, &change) == RD_OK);
    scene->stored[key] = row;
    blob_unref(old);
    blob_unref(patch);
}

static bool is_same(const struct blob *a, const struct blob *b) {
    return a == NULL || b == NULL ? a == b
                                  : a->len == b->len && memcmp(a->bytes, b->bytes, a->len) == 0;
}

/* The second part is a replica with the same rows. */
static void cut_and_compare(struct scene *scene) {
    struct change_cut cut;
    struct resp_slice bytes;
    struct buf parts[2] = {{0}};
    struct buf stored = {0};
    struct cut_rows rows = {0};
    unsigned seen[KEYS] = {0};
    MUST(change_stream_cut(scene->stream, &cut) == RD_OK);
    while (change_stream_read(scene->stream, &bytes) == RD_OK && bytes.len > 0) {
        MUST(buf_append(parts, bytes.data, bytes.len) == RD_OK);
    }
    parts[1] = parts[0];
    MUST(cut_rows_pack(parts, 2, &stored) == RD_OK);
    MUST(buf_len(&stored) <= buf_len(parts) + (size_t)64 * KEYS);
    MUST(cut_rows_open(&rows, resp_slice_of(&stored)) == RD_OK);
    while (cut_rows_next(&rows) == RD_OK) {
        const uint8_t key = *(const uint8_t *)rows.change.row.at.key;
        if (rows.part == 1) {
            MUST(++seen[key] == 1);
            MUST(change_row_apply(&rows.change, &scene->replayed[key]) == RD_OK);
            scene->patched += rows.change.is_patched;
        }
    }
    for (size_t i = 0; i < KEYS; i++) {
        MUST(is_same(scene->stored[i], scene->replayed[i]));
    }
    cut_rows_free(&rows);
    buf_free(parts);
    buf_free(&stored);
}

static struct scene *open_scene(enum rig_engine engine) {
    struct scene *scene = calloc(1, sizeof *scene);
    rig_open(&scene->rig, engine);
    ck_assert_int_eq(change_stream_open(scene->rig.store, &scene->stream), RD_OK);
    return scene;
}

static void close_scene(struct scene *scene) {
    for (size_t i = 0; i < KEYS; i++) {
        blob_unref(scene->stored[i]);
        blob_unref(scene->replayed[i]);
    }
    change_stream_close(scene->stream);
    rig_close(&scene->rig);
    free(scene);
}

START_TEST(cuts_lead_from_state_to_state) {
    static const size_t lens[] = {0, 10, 500, LONG_BYTES};
    struct scene *scene = open_scene(_i == 0 ? RIG_BLOCKS : RIG_SQLITE);
    struct prng prng;
    prng_seed(&prng, 1);
    for (int step = 0; step < 2000; step++) {
        const uint64_t kind = prng_below(&prng, 16);
        put(scene, (uint8_t)prng_below(&prng, KEYS), kind < COUNT(lens) ? lens[kind] : LONG_BYTES);
        if (prng_below(&prng, 2) == 0) {
            MUST(rig_commit(&scene->rig) == RD_OK);
            if (prng_below(&prng, 10) == 0) {
                cut_and_compare(scene);
            }
        }
    }
    ck_assert_int_eq(scene->patched > 0, _i == 0);
    close_scene(scene);
}
END_TEST

/* The patch that the second put of a commit tells of is one of a version that was never stored. */
START_TEST(patch_of_another_version) {
    struct scene *scene = open_scene(RIG_BLOCKS);
    for (int round = 0; round < 2; round++) {
        put(scene, 0, LONG_BYTES);
        put(scene, 0, LONG_BYTES);
        ck_assert_int_eq(rig_commit(&scene->rig), RD_OK);
        cut_and_compare(scene);
    }
    ck_assert_uint_eq(scene->patched, 1);
    close_scene(scene);
}
END_TEST

START_TEST(commits_never_wait_for_a_stream) {
    struct scene *scene = open_scene(RIG_MEM);
    struct change_stream *others[CHANGE_STREAMS_MOST] = {0};
    struct change_cut cut;
    struct blob *large = NULL;
    ck_assert_int_eq(blob_alloc(BACKUP_BACKLOG_BYTES / 64, &large), RD_OK);
    memset(large->bytes, 0, large->len);
    for (size_t i = 1; i < CHANGE_STREAMS_MOST; i++) {
        ck_assert_int_eq(change_stream_open(scene->rig.store, &others[i]), RD_OK);
    }
    ck_assert_int_eq(change_stream_open(scene->rig.store, &others[0]), RD_EEXIST);
    for (uint8_t key = 0; key < 66; key++) {
        const struct store_put change = {.at = rig_key(STORE_HINTS, 0, &key, 1, NULL, 0),
                                         .value = large};
        MUST(store_put(scene->rig.store, &change) == RD_OK && rig_commit(&scene->rig) == RD_OK);
        if (key == 10) {
            ck_assert_int_eq(change_stream_cut(others[1], &cut), RD_OK);
        }
    }
    ck_assert_int_eq(change_stream_cut(scene->stream, &cut), RD_ETOOBIG);
    ck_assert_int_eq(change_stream_cut(others[1], &cut), RD_EPROTO);
    ck_assert_int_eq(change_stream_open(scene->rig.store, &others[0]), RD_OK);
    for (size_t i = 0; i < CHANGE_STREAMS_MOST; i++) {
        change_stream_close(others[i]);
    }
    blob_unref(large);
    close_scene(scene);
}
END_TEST

/* ---- which cuts are complete ----------------------------------------------------------------- */

/* A view for each node: "-" if it has not answered, else a letter of enum cluster_role for each
 * member that it knows, in lower case if its part does not count. W is 2. */
static bool is_complete(const char *const *views, size_t count) {
    static const char roles[] = "FJOG";
    struct follower_answer answers[4] = {0};
    struct cluster_member members[4][4] = {0};
    struct cut cut = {0};
    size_t answered = 0;
    for (size_t i = 0; i < count; i++) {
        for (size_t j = 0; views[i][0] != '-' && views[i][j] != 0; j++) {
            members[i][j].id.bytes[0] = (uint8_t)j;
            members[i][j].role = (enum cluster_role)(strchr(roles, views[i][j] & ~0x20) - roles);
        }
        answers[answered] =
            (struct follower_answer){.part = {.node = {{(uint8_t)i}}, .counts = views[i][0] < 'a'},
                                     .members = {members[i], strlen(views[i])},
                                     .write_quorum = 2};
        answered += views[i][0] != '-';
    }
    ck_assert_int_eq(cutter_judge(answers, answered, &cut), RD_OK);
    const bool complete = cut.is_complete;
    cut_free(&cut);
    return complete;
}

#define IS_COMPLETE(...)                                                                           \
    is_complete((const char *[]){__VA_ARGS__}, COUNT(((const char *[]){__VA_ARGS__})))

START_TEST(one_node_is_not_enough) {
    ck_assert(IS_COMPLETE("FFF", "FFF", "-"));
    ck_assert(!IS_COMPLETE("FFF", "-", "-"));
    ck_assert(!IS_COMPLETE("FFF", "fff", "-"));
    ck_assert(IS_COMPLETE("F"));
    ck_assert(!IS_COMPLETE("f"));
    ck_assert(!IS_COMPLETE("-", "FJJ", "FJJ"));
}
END_TEST

START_TEST(members_are_those_that_any_node_knows) {
    ck_assert(!IS_COMPLETE("FFF", "FFFJ", "-", "-"));
    ck_assert(IS_COMPLETE("FFF", "FFFJ", "-", "FFFJ"));
    ck_assert(!IS_COMPLETE("FFFG", "FFFF", "-", "-"));
    ck_assert(!IS_COMPLETE("FFFO", "FFFO", "-", "-"));
    ck_assert(IS_COMPLETE("FFFG", "FFFG", "-", "-"));
}
END_TEST

/* ---- logs ------------------------------------------------------------------------------------ */

struct history {
    char folder[64];
    struct log_writer writer;
    char reason[STORE_REASON_BYTES];
};

static void next_log(struct history *history) {
    ck_assert_int_eq(cut_log_begin(&history->writer, history->reason), RD_OK);
}

static void open_history(struct history *history) {
    *history = (struct history){.folder = "/tmp/redynamo-history-XXXXXX"};
    ck_assert_ptr_nonnull(mkdtemp(history->folder));
    history->writer = (struct log_writer){.folder = history->folder, .fd = -1};
    next_log(history);
}

static void close_history(struct history *history) {
    glob_t found;
    close(history->writer.fd);
    for (const char *pattern = "*/*"; pattern != NULL; pattern = pattern[1] != 0 ? "*" : NULL) {
        if (disk_glob(history->folder, pattern, &found) == 0) {
            for (size_t i = 0; i < found.gl_pathc; i++) {
                (void)remove(found.gl_pathv[i]);
            }
            globfree(&found);
        }
    }
    ck_assert_int_eq(rmdir(history->folder), 0);
}

/* A cut of the node 00000000, whose backup has the number of its first log. */
static void add_cut_at(struct history *history, uint64_t time_ms, bool complete,
                       unsigned first_log) {
    const struct cut_part part = {.counts = true, .backup = first_log, .first_log = first_log};
    const struct change_row change = {.row = {.at = {.key = "k", .key_len = 1}}};
    struct cut cut = {.began_ms = time_ms, .time_ms = time_ms, .is_complete = complete};
    struct buf sent = {0};
    struct buf rows = {0};
    MUST(buf_append(&cut.parts, &part, sizeof part) == RD_OK);
    MUST(change_row_append(&sent, &change) == RD_OK && cut_rows_pack(&sent, 1, &rows) == RD_OK);
    MUST(cut_log_append(&history->writer, &cut, resp_slice_of(&rows), history->reason) == RD_OK);
    cut_free(&cut);
    buf_free(&sent);
    buf_free(&rows);
}

static void add_cut(struct history *history, uint64_t time_s, bool complete, unsigned first_log) {
    add_cut_at(history, time_s * 1000, complete, first_log);
}

static enum rd_err pass_row(void *arg, size_t part, const struct change_row *change) {
    (void)arg, (void)part, (void)change;
    return RD_OK;
}

/* Returns the errors times 100, plus the sound cuts. */
static int read_all(struct history *history) {
    struct log_reader reader;
    int sum = 0;
    enum rd_err err = RD_OK;
    cut_log_open(&reader, history->folder, 1);
    while ((err = cut_log_next(&reader, history->reason)) != RD_EINCOMPLETE) {
        err = err == RD_OK ? cut_log_read_rows(&reader, pass_row, NULL, history->reason) : err;
        sum += err == RD_OK ? 1 : 100;
    }
    cut_log_close(&reader);
    return sum;
}

static void flip(int fd, uint64_t at) {
    uint8_t byte = 0;
    MUST(pread(fd, &byte, 1, (off_t)at) == 1);
    byte ^= 0x10;
    MUST(pwrite(fd, &byte, 1, (off_t)at) == 1);
}

START_TEST(only_a_torn_last_record_goes_unreported) {
    struct history history;
    char path[PATH_MAX];
    open_history(&history);
    const uint64_t header = history.writer.bytes;
    for (uint64_t time_s = 1; time_s <= 3; time_s++) {
        add_cut(&history, time_s, true, 1);
    }
    const uint64_t size = history.writer.bytes;
    const uint64_t last = size - (size - header) / 3;
    const int fd = open(disk_path(path, history.folder, "000001.log"), O_RDWR);
    for (int logs = 1; logs <= 2; logs++) {
        for (uint64_t at = 0; at < size; at++) {
            flip(fd, at);
            const int got = read_all(&history);
            MUST(got == (at < header ? 100 : at >= last && logs == 1 ? 2 : 102));
            MUST(got < 100 || strstr(history.reason, "000001.log") != NULL);
            flip(fd, at);
        }
        next_log(&history);
    }
    ck_assert_int_eq(read_all(&history), 3);
    ck_assert_int_eq(ftruncate(fd, (off_t)size - 1), 0);
    ck_assert_int_eq(read_all(&history), 102);
    disk_remove(history.folder, "000002.log");
    ck_assert_int_eq(read_all(&history), 102);
    ck_assert_ptr_nonnull(strstr(history.reason, "000002.log is missing"));
    disk_remove(history.folder, "000003.log");
    for (uint64_t len = size - 1; len >= last; len--) {
        MUST(ftruncate(fd, (off_t)len) == 0 && read_all(&history) == 2);
    }
    close(fd);
    close_history(&history);
}
END_TEST

/* The time of the cut in seconds; 0: the time is refused. */
static uint64_t find(struct history *history, uint64_t time_ms, bool force) {
    struct found_cut found = {0};
    const enum rd_err err = history_find(history->folder, time_ms, force, &found, history->reason);
    const uint64_t time_s = err == RD_OK ? found.cut.time_ms / 1000 : 0;
    cut_free(&found.cut);
    return time_s;
}

static void expect_refusal(struct history *history, uint64_t time_ms, const char *text) {
    ck_assert_uint_eq(find(history, time_ms, false), 0);
    ck_assert_msg(strstr(history->reason, text) != NULL, "%s", history->reason);
}

START_TEST(a_time_gets_the_last_complete_cut) {
    struct history history;
    open_history(&history);
    expect_refusal(&history, HISTORY_LATEST, "has no complete cut");
    add_cut(&history, 10, true, 1);
    add_cut(&history, 14, true, 1);
    add_cut(&history, 20, false, 1);
    next_log(&history);
    add_cut(&history, 30, true, 2);
    next_log(&history);
    add_cut(&history, 31, true, 3);
    ck_assert_uint_eq(find(&history, 13999, false), 10);
    ck_assert_uint_eq(find(&history, 14000, false), 14);
    ck_assert_uint_eq(find(&history, 21000, true), 20);
    ck_assert_uint_eq(find(&history, 36000, false), 31);
    ck_assert_uint_eq(find(&history, HISTORY_LATEST, false), 31);
    expect_refusal(&history, 9999, "begins at 1970-01-01T00:00:10.000Z");
    expect_refusal(&history, 16000, "are 1970-01-01T00:00:14.000Z and 1970-01-01T00:00:30.000Z");
    expect_refusal(&history, 21000, "--force");
    expect_refusal(&history, 36001, "ends at 1970-01-01T00:00:31.000Z");
    disk_remove(history.folder, "000002.log");
    expect_refusal(&history, 30000, "000002.log is missing");
    ck_assert_uint_eq(find(&history, 11000, false), 10);
    ck_assert_uint_eq(find(&history, 31000, false), 31);
    close_history(&history);
}
END_TEST

static void add_period(struct history *history, uint64_t first_ms, uint64_t last_ms) {
    for (uint64_t time_ms = first_ms; time_ms <= last_ms; time_ms += 1000) {
        add_cut_at(history, time_ms, true, history->writer.number);
    }
    next_log(history);
}

/* The logs between which the changes of that span are read, as the digits of a number. */
static unsigned find_span(struct history *history, uint64_t since_ms, uint64_t until_ms) {
    struct found_cut first = {0};
    struct found_cut last = {0};
    MUST(history_find_span(history->folder, since_ms, until_ms, &first, &last, history->reason) ==
         RD_OK);
    const unsigned logs = 10 * first.log + last.log;
    cut_free(&first.cut);
    cut_free(&last.cut);
    return logs;
}

/* The clock jumps ahead, is set right, jumps far back, and is then left ten seconds behind. */
START_TEST(the_clock_may_go_back) {
    struct history history;
    open_history(&history);
    add_period(&history, 100000, 110000);
    add_period(&history, 900000, 903000);
    add_period(&history, 115000, 130000);
    add_period(&history, 10000, 13000);
    add_period(&history, 125500, 140500);
    ck_assert_uint_eq(find(&history, 105200, false), 105);
    ck_assert_uint_eq(find(&history, 901000, false), 901);
    ck_assert_uint_eq(find(&history, 116200, false), 116);
    ck_assert_uint_eq(find(&history, 11000, false), 11);
    ck_assert_uint_eq(find(&history, 132000, false), 131);
    ck_assert_uint_eq(find(&history, HISTORY_LATEST, false), 140);
    expect_refusal(&history, 113000, "are 1970-01-01T00:01:50.000Z and 1970-01-01T00:01:55.000Z");
    expect_refusal(&history, 127200,
                   "00:02:07.000Z for the cut before the change of the clock, or "
                   "1970-01-01T00:02:06.500Z for");
    ck_assert_uint_eq(find(&history, 127000, false), 127);
    ck_assert_uint_eq(find(&history, 126500, false), 126);
    ck_assert_uint_eq(find_span(&history, 50000, 200000), 5);
    ck_assert_uint_eq(find_span(&history, 116200, 120200), 33);
    ck_assert_uint_eq(find_span(&history, 127200, 127200), 35);
    add_period(&history, 127000, 127000);
    expect_refusal(&history, 127000, "two cuts have that time");
    close_history(&history);
}
END_TEST

/* ---- deleting -------------------------------------------------------------------------------- */

static bool is_member(void *arg, const char *name) {
    (void)arg;
    return strcmp(name, "11111111") == 0;
}

static void add_backups(const struct history *history, const char *node, const char *kinds) {
    char folder[PATH_MAX];
    char path[PATH_MAX];
    ck_assert_int_eq(mkdir(disk_path(folder, history->folder, node), 0700), 0);
    for (unsigned i = 0; kinds[i] != 0; i++) {
        close(open(backup_path(path, folder, i + 1, kinds[i] == 'f'), O_CREAT | O_WRONLY, 0600));
    }
}

static bool has(const struct history *history, const char *name) {
    char path[PATH_MAX];
    return access(disk_path(path, history->folder, name), F_OK) == 0;
}

/* Each log begins with a cut that still needs the backup of the log before. */
START_TEST(only_what_no_kept_cut_needs_is_deleted) {
    struct history history;
    open_history(&history);
    const struct retention retention = {history.folder, is_member, NULL};
    for (unsigned log = 1; log <= 6; log++) {
        add_cut(&history, UINT64_C(2) * log, true, log > 1 ? log - 1 : 1);
        add_cut(&history, UINT64_C(2) * log + 1, true, log);
        next_log(&history);
    }
    add_backups(&history, "00000000", "fifiif");
    add_backups(&history, "11111111", "f");
    add_backups(&history, "22222222", "fi");
    struct coverage left = retention_keep(&retention, 4500);
    ck_assert_uint_eq(left.covered_ms, 8000);
    ck_assert(!has(&history, "000001.log") && has(&history, "000002.log"));
    ck_assert(has(&history, "00000000/000001.full") && has(&history, "11111111/000001.full"));
    ck_assert(!has(&history, "22222222"));
    ck_assert_uint_eq(find(&history, 8500, false), 8);
    ck_assert(retention_drop_oldest(&retention, &left) && left.first_ms == 7000);
    ck_assert(!has(&history, "00000000/000001.full") && !has(&history, "00000000/000002.incr"));
    ck_assert(has(&history, "00000000/000003.full"));
    expect_refusal(&history, 6000, "begins at 1970-01-01T00:00:07.000Z");
    for (uint64_t begins_ms = 9000; begins_ms <= 13000; begins_ms += 2000) {
        ck_assert(retention_drop_oldest(&retention, &left) && left.first_ms == begins_ms);
    }
    ck_assert(!retention_drop_oldest(&retention, &left));
    ck_assert(!has(&history, "00000000/000005.incr") && has(&history, "00000000/000006.full"));
    ck_assert_uint_eq(find(&history, HISTORY_LATEST, false), 13);
    close_history(&history);
}
END_TEST

/* Each log covers ten seconds, but for the fifth, whose cuts are incomplete. */
START_TEST(only_covered_time_counts) {
    static const uint64_t begins_ms[] = {100000, 200000, 900000000, 300000};
    struct history history;
    open_history(&history);
    const struct retention retention = {history.folder, is_member, NULL};
    for (size_t i = 0; i < COUNT(begins_ms); i++) {
        add_period(&history, begins_ms[i], begins_ms[i] + 10000);
    }
    for (uint64_t time_s = 311; time_s < 360; time_s++) {
        add_cut(&history, time_s, false, 5);
    }
    add_backups(&history, "00000000", "fffff");
    ck_assert_uint_eq(retention_keep(&retention, 41000).covered_ms, 40000);
    ck_assert_uint_eq(retention_keep(&retention, 21000).covered_ms, 40000);
    ck_assert_uint_eq(retention_keep(&retention, 20000).first_ms, 200000);
    ck_assert_uint_eq(retention_keep(&retention, 1000).covered_ms, 20000);
    disk_remove(history.folder, "00000000/000003.full");
    ck_assert_uint_eq(retention_keep(&retention, 1000).covered_ms, 10000);
    close_history(&history);
}
END_TEST

START_TEST(the_reserve_is_what_the_history_needs) {
    struct history history;
    char path[PATH_MAX];
    open_history(&history);
    add_backups(&history, "00000000", "fif");
    add_backups(&history, "11111111", "f");
    MUST(truncate(disk_path(path, history.folder, "00000000/000001.full"), 900000) == 0);
    MUST(truncate(disk_path(path, history.folder, "00000000/000003.full"), 3000) == 0);
    MUST(truncate(disk_path(path, history.folder, "11111111/000001.full"), 2000) == 0);
    ck_assert_uint_eq(retention_reserve_bytes(history.folder, UINT64_C(1) << 40),
                      2 * (5000 + history.writer.bytes));
    ck_assert_uint_eq(retention_reserve_bytes(history.folder, 50000), 5000);
    close_history(&history);
}
END_TEST

/* ---- pieces ---------------------------------------------------------------------------------- */

/* The third row is larger than a piece. */
START_TEST(a_spool_gives_whole_rows) {
    static const size_t eighths[] = {3, 3, 9, 1, 6, 3};
    static const size_t rows_of_pieces[] = {2, 3, 1};
    uint8_t *value = calloc(2, ROW_SPOOL_PIECE_BYTES);
    struct row_spool spool = {0};
    struct buf sent = {0};
    for (size_t i = 0; i < COUNT(eighths); i++) {
        const struct change_row change = {
            .row = {.at = {.key = "k", .key_len = 1},
                    .value = value,
                    .value_len = eighths[i] * (ROW_SPOOL_PIECE_BYTES / 8) - 100}};
        value[0] = (uint8_t)i;
        MUST(change_row_append(&sent, &change) == RD_OK);
    }
    for (size_t at = 0; at < buf_len(&sent); at += 100000) {
        const struct resp_slice bytes = {buf_data(&sent) + at, least(100000, buf_len(&sent) - at)};
        MUST(row_spool_add(&spool, "/tmp", bytes) == RD_OK);
    }
    for (size_t i = 0; i < COUNT(rows_of_pieces); i++) {
        struct buf piece;
        struct change_row change;
        size_t rows = 0;
        MUST(row_spool_next(&spool, &piece) == RD_OK);
        struct resp_slice rest = resp_slice_of(&piece);
        MUST(memcmp(rest.data, buf_data(&sent), rest.len) == 0);
        buf_consume(&sent, rest.len);
        while (change_row_take(&rest, &change) == RD_OK) {
            rows++;
        }
        MUST(rest.len == 0 && rows == rows_of_pieces[i]);
        MUST(row_spool_has_ended(&spool) == (buf_len(&sent) == 0));
    }
    ck_assert_uint_eq(buf_len(&sent), 0);
    row_spool_free(&spool);
    buf_free(&sent);
    free(value);
}
END_TEST

START_TEST(a_time_needs_its_zone) {
    static const char *const noon[] = {"2027-01-04T12:00Z",         "2027-01-04 12:00:00 UTC",
                                       "2027-01-04T13:30:00+01:30", "2027-01-04 07:00:00 -0500",
                                       "2027-01-05T00:00:00+12",    "2027-01-04t12:00:00,0009z"};
    static const char *const wrong[] = {"",
                                        "14:03",
                                        "1799064000Z",
                                        "2027-02-30T12:00:00Z",
                                        "2027-00-04T12:00:00Z",
                                        "2027-01-04T24:00:00Z",
                                        "2027-01-04T12:00:00 CET",
                                        "2027-01-04T12:00:00+1"};
    uint64_t ms = 0;
    for (size_t i = 0; i < COUNT(noon); i++) {
        ck_assert_int_eq(history_time_parse(noon[i], &ms), RD_OK);
        const struct history_time_text shown = history_time_show(ms + 25);
        ck_assert_str_eq(shown.text, "2027-01-04T12:00:00.025Z");
    }
    for (size_t i = 0; i < COUNT(wrong); i++) {
        ck_assert_msg(history_time_parse(wrong[i], &ms) == RD_EPROTO, "%s", wrong[i]);
    }
    ck_assert_int_eq(history_time_parse("2027-01-04T12:00:00.25", &ms), RD_EINCOMPLETE);
    ck_assert_uint_eq(ms % 1000, 250);
    ck_assert(history_time_parse("1799064000", &ms) == RD_OK && ms == 1799064000000);
    ck_assert(history_time_parse("1799064000.25", &ms) == RD_OK && ms == 1799064000250);
    ck_assert_int_eq(history_time_parse("1799064000250", &ms), RD_EPROTO);
    const uint64_t before_ms = timing_wall_ms();
    ck_assert_int_eq(history_time_parse("10m ago", &ms), RD_OK);
    ck_assert(ms + 600000 >= before_ms && ms + 600000 <= timing_wall_ms());
    ck_assert_int_eq(history_time_parse("10 ago", &ms), RD_EPROTO);
    ck_assert_int_eq(history_time_parse("99999999d ago", &ms), RD_EPROTO);
    ck_assert(history_time_parse_duration("2d", &ms) && ms == 172800000);
    ck_assert(!history_time_parse_duration("24", &ms) && !history_time_parse_duration("0h", &ms));
}
END_TEST

int main(void) {
    Suite *suite = suite_create("history_files");
    TCase *all = tcase_create("all");
    tcase_add_loop_test(all, cuts_lead_from_state_to_state, 0, 2);
    tcase_add_test(all, patch_of_another_version);
    tcase_add_test(all, commits_never_wait_for_a_stream);
    tcase_add_test(all, one_node_is_not_enough);
    tcase_add_test(all, members_are_those_that_any_node_knows);
    tcase_add_test(all, only_a_torn_last_record_goes_unreported);
    tcase_add_test(all, a_time_gets_the_last_complete_cut);
    tcase_add_test(all, only_what_no_kept_cut_needs_is_deleted);
    tcase_add_test(all, the_clock_may_go_back);
    tcase_add_test(all, only_covered_time_counts);
    tcase_add_test(all, the_reserve_is_what_the_history_needs);
    tcase_add_test(all, a_spool_gives_whole_rows);
    tcase_add_test(all, a_time_needs_its_zone);
    suite_add_tcase(suite, all);
    return test_run(suite);
}
