/* What an import reads from Redis: the answer to PSYNC, the manifest of append-only files, and
 * commands, among them those of releases that the other tests do not run. */
#include <check.h>
#include <stdio.h>

#include "tests/lib/run.h"
#include "tools/import/source/aof_reader.h"
#include "tools/import/source/psync_reader.h"
#include "tools/import/source/source_command.h"

#define ID "0123456789abcdef0123456789abcdef01234567"
#define MARK "ffffffffffffffffffffffffffffffffffffff00"

/* Reads `input` in pieces of `step` bytes, and describes what it has found. */
static void read_answer(const char *input, size_t step, struct buf *out) {
    static const char *const marks[] = {[PSYNC_REFUSED] = "!",   [PSYNC_MALFORMED] = "?",
                                        [PSYNC_CONTINUED] = "C", [PSYNC_FULL] = "F",
                                        [PSYNC_SNAPSHOT] = "",   [PSYNC_SNAPSHOT_END] = "|",
                                        [PSYNC_STREAM] = ""};
    struct psync_reader reader = {0};
    struct resp_slice in = {(const uint8_t *)input, 0};
    enum psync_event event = PSYNC_MORE;
    for (size_t left = strlen(input); left > 0 && event != PSYNC_MALFORMED;) {
        in.len += left < step ? left : step;
        left -= left < step ? left : step;
        do {
            struct resp_slice bytes = resp_slice_text("");
            event = psync_reader_next(&reader, &in, &bytes);
            buf_printf(out, "%.*s%s", (int)bytes.len, (const char *)bytes.data,
                       event == PSYNC_MORE ? "" : marks[event]);
        } while (event != PSYNC_MORE && event != PSYNC_MALFORMED);
    }
    buf_printf(out, " %.4s %d%c", reader.id, (int)reader.offset, 0);
}

START_TEST(an_answer_is_read_however_it_is_cut) {
    static const char *const cases[][2] = {
        {"\n\n+FULLRESYNC " ID " 14\r\n\n\n$4\r\nsnapstream", "Fsnap|stream 0123 14"},
        {"+FULLRESYNC " ID " 0\r\n$EOF:" MARK "\r\nsnapff" MARK "stream", "Fsnapff|stream 0123 0"},
        {"+CONTINUE\r\nstream", "Cstream  0"},
        {"+CONTINUE " ID "\r\n\nstream", "C\nstream 0123 0"},
        {"-LOADING wait\r\n", "LOADING wait!  0"},
        {"+FULLRESYNC short 1\r\n", "?  0"},
        {"+FULLRESYNC " ID " 1\r\n$-1\r\n", "F? 0123 1"},
        {"+OK\r\n", "?  0"}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        for (size_t step = 1; step < 200; step += 1 + step / 8) {
            struct buf found = {0};
            read_answer(cases[i][0], step, &found);
            ck_assert_str_eq((const char *)buf_data(&found), cases[i][1]);
            buf_free(&found);
        }
    }
}
END_TEST

START_TEST(a_manifest_lists_the_files_to_be_loaded) {
    struct resp_slice manifest = resp_slice_text("# a comment\n"
                                                 "file a.2.base.rdb seq 2 type b\n"
                                                 "file a.1.base.rdb seq 1 type h\n"
                                                 "type i file \"a b.aof\" seq 1 startoffset 0\n"
                                                 "file a.aof seq 2\n");
    char name[AOF_NAME_BYTES];
    ck_assert_int_eq(aof_reader_next_file(&manifest, name), RD_OK);
    ck_assert_str_eq(name, "a.2.base.rdb");
    ck_assert_int_eq(aof_reader_next_file(&manifest, name), RD_OK);
    ck_assert_str_eq(name, "a b.aof");
    ck_assert_int_eq(aof_reader_next_file(&manifest, name), RD_EPROTO);
    ck_assert_int_eq(aof_reader_next_file(&manifest, name), RD_ENOTFOUND);
}
END_TEST

#define DEL_A "*2\r\n$3\r\nDEL\r\n$1\r\na\r\n"

static void expect_end(struct resp_slice file, enum aof_end wanted, size_t wanted_bytes) {
    enum aof_end end = AOF_WHOLE;
    size_t whole_bytes = 0;
    ck_assert_int_eq(aof_reader_check(file, &whole_bytes, &end), RD_OK);
    ck_assert_msg(end == wanted && whole_bytes == wanted_bytes, "%d at %zu of %.*s", end,
                  whole_bytes, (int)file.len, (const char *)file.data);
}

START_TEST(only_the_beginning_of_a_command_counts_as_cut_off) {
    static const char file[] = DEL_A "*3\r\n$3\r\nSET\r\n$0\r\n\r\n$10\r\ntwo\nlines\n\r\n";
    static const struct {
        const char *file;
        enum aof_end end;
    } cases[] = {{DEL_A "#TS:17", AOF_CUT_OFF},
                 {DEL_A "*2\n$3\nDEL\n$1\na\n", AOF_LACKS_CR},
                 {DEL_A "*2\n$3\nDEL\n$1\n\r\n", AOF_LACKS_CR},
                 {DEL_A "*2\r\n$3\nDEL\n", AOF_LACKS_CR},
                 {DEL_A "*2\r\n$3\r\nDEL\n", AOF_LACKS_CR},
                 {DEL_A "*2\r\n$3\r\nDELX", AOF_DAMAGED},
                 {DEL_A "*2\r\n$x", AOF_DAMAGED},
                 {DEL_A "*2\r\n$03", AOF_DAMAGED},
                 {DEL_A "*2\r\n$99999999999", AOF_DAMAGED},
                 {DEL_A "*\r", AOF_DAMAGED},
                 {DEL_A "* a note", AOF_DAMAGED}};
    for (size_t len = sizeof DEL_A; len < strlen(file); len++) {
        expect_end((struct resp_slice){(const uint8_t *)file, len}, AOF_CUT_OFF, strlen(DEL_A));
    }
    expect_end(resp_slice_text(file), AOF_WHOLE, strlen(file));
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        expect_end(resp_slice_text(cases[i].file), cases[i].end, strlen(DEL_A));
    }
}
END_TEST

/* Describes each command that `line` becomes at the time 5000: its words, then its keys. */
static void parse(const char *line, struct buf *out) {
    struct arena arena = {0};
    struct resp_words words = {0};
    const struct source_context context = {.now_ms = 5000, .arena = &arena};
    ck_assert_int_eq(resp_words_split(&words, (const uint8_t *)line, strlen(line), 99), RD_OK);
    for (const struct source_command *command =
             source_command_parse(&context, words.items, words.count);
         command != NULL; command = command->next) {
        for (size_t i = 0; command->kind != SOURCE_UNKNOWN && i < command->argc; i++) {
            buf_printf(out, "%.*s ", (int)command->argv[i].len,
                       (const char *)command->argv[i].data);
        }
        for (size_t i = 0; i < command->key_count; i++) {
            const struct source_key key = command->keys[i];
            buf_printf(out, "<%d %.*s>", (int)key.db, (int)key.name.len,
                       (const char *)key.name.data);
        }
    }
    buf_printf(out, "%c", 0);
    resp_words_free(&words);
    arena_free(&arena);
}

#define RECORD "EVAL redis.pcall('XIDMPRECORD', KEYS[1], unpack(ARGV)) 1 s "

START_TEST(commands_become_what_the_cluster_takes) {
    static const char *const cases[][2] = {
        {"set k v xx get ex 2", "set k v PXAT 7000 <0 k>"},
        {"set k v ifeq px keepttl", "set k v keepttl <0 k>"},
        {"setex k 1 v", "SET k v PXAT 6000 <0 k>"},
        {"psetex k 1 v", "SET k v PXAT 5001 <0 k>"},
        {"expire k 3 gt", "PEXPIREAT k 8000 <0 k>"},
        {"expireat k -1", "PEXPIREAT k 1 <0 k>"},
        {"hexpire k 3 nx fields 1 f", "HPEXPIREAT k 8000 nx fields 1 f <0 k>"},
        {"hsetex k fnx exat 9 fields 1 ex 1", "hsetex k PXAT 9000 fields 1 ex 1 <0 k>"},
        {"hsetex k fields 1 fields 1 fxx px 9", "hsetex k PXAT 5009 fields 1 fields 1 <0 k>"},
        {"hsetex k fields 1 f v keepttl", "hsetex k keepttl fields 1 f v <0 k>"},
        {"hsetex k fields 2 f v px", ""},
        {"delex k", "DEL k <0 k>"},
        {"msetex 2 a 1 b 2 nx PXAT 9", "SET a 1 PXAT 9 <0 a>SET b 2 PXAT 9 <0 b>"},
        {"restore k 10 payload replace", "restore k 5010 payload replace <0 k>"},
        {"xadd s idmp p 1 maxlen = 1 limit 5 1-1 limit 2",
         "xadd s maxlen = 1 1-1 limit 2 <0 s>" RECORD "p 1 1-1 <0 s>"},
        {"xadd s idmpauto p 1-1 ab c",
         "xadd s 1-1 ab c <0 s>" RECORD "p \x16\xa4\x0eo4tL\xb4\xdbW\xcd+}\x19Zr 1-1 <0 s>"},
        {"xcfgset s idmp-maxsize 5", "xcfgset s idmp-maxsize 5 <0 s>"},
        {"xtrim s minid = 1-1 limit 9", "xtrim s minid = 1-1 <0 s>"},
        {"xgroup create s g 0", "xgroup create s g 0 <0 s>"},
        {"zunionstore d 2 a b", "zunionstore d 2 a b <0 d><0 a><0 b>"},
        {"copy a b db 2 replace", "copy a b db 2 replace <0 a><2 b>"},
        {"move a 3", "move a 3 <0 a><3 a>"},
        {"expire k 9223372036854775807", ""},
        {"xnack s g fail ids 1 1-1", "xnack s g fail ids 1 1-1 <0 s>"},
        {"arset k 1 v", "arset k 1 v <0 k>"},
        {"ft.create i schema", "ft.create i schema "},
        {"ft.del i k", ""},
        {"cf.add", ""},
        {"brandnew k 1", ""},
        {"hset k", ""}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct buf found = {0};
        parse(cases[i][0], &found);
        ck_assert_str_eq((const char *)buf_data(&found), cases[i][1]);
        buf_free(&found);
    }
}
END_TEST

START_TEST(a_postponed_expiry_comes_back) {
    static const uint64_t times[] = {0,        1, 1798690000000, 33000000000000, 253402300799000,
                                     INT64_MAX};
    for (size_t i = 0; i < sizeof times / sizeof times[0]; i++) {
        uint64_t postponed = source_command_postponed(times[i]);
        ck_assert(times[i] == 0 ? postponed == 0 : postponed > 4102444800000);
        ck_assert_uint_eq(source_command_original(postponed), times[i]);
    }
}
END_TEST

int main(void) {
    Suite *suite = suite_create("import formats");
    TCase *all = tcase_create("all");
    suite_add_tcase(suite, all);
    tcase_add_test(all, an_answer_is_read_however_it_is_cut);
    tcase_add_test(all, a_manifest_lists_the_files_to_be_loaded);
    tcase_add_test(all, only_the_beginning_of_a_command_counts_as_cut_off);
    tcase_add_test(all, commands_become_what_the_cluster_takes);
    tcase_add_test(all, a_postponed_expiry_comes_back);
    return test_run(suite);
}
