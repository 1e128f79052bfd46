/* The input as a manifest, as an append-only file, and as the words of one command. Names that are
 * accepted stay in their folder, what passes the check can be read, and each write has keys. */
#include <assert.h>

#include "tools/import/source/aof_reader.h"
#include "tools/import/source/source_command.h"
#include "tools/transfer/rdb_file.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void parse(const struct resp_slice *argv, size_t argc) {
    struct arena arena = {0};
    const struct source_context context = {
        .now_ms = 1798690000000, .postpones = argc % 2 == 0, .arena = &arena};
    const struct source_command *command = source_command_parse(&context, argv, argc);
    assert(command != NULL);
    for (; command != NULL; command = command->next) {
        bool has_keys = command->kind == SOURCE_WRITE || command->kind == SOURCE_RESTORE;
        /* XIDMPRECORD grows most: it becomes EVAL, a script and the number of keys. */
        assert(command->argc > 0 && command->argc <= argc + 2 && command->expires_ms <= INT64_MAX);
        assert(!has_keys || command->key_count > 0);
        for (size_t k = 0; has_keys && k < command->key_count; k++) {
            size_t i = 1;
            while (i < command->argc && command->argv[i].data != command->keys[k].name.data) {
                i++;
            }
            assert(i < command->argc);
        }
    }
    arena_free(&arena);
}

static void read_file(struct resp_slice bytes) {
    struct rdb_file snapshot;
    struct aof_reader reader;
    size_t snapshot_bytes = rdb_file_preamble_bytes(bytes);
    size_t whole_bytes = 0;
    assert(snapshot_bytes <= bytes.len);
    (void)rdb_file_open((struct resp_slice){bytes.data, snapshot_bytes}, &snapshot);
    rdb_file_close(&snapshot);
    struct resp_slice rest = {bytes.data + snapshot_bytes, bytes.len - snapshot_bytes};
    enum aof_end end = AOF_WHOLE;
    (void)aof_reader_check(rest, &whole_bytes, &end);
    assert(whole_bytes <= rest.len && (whole_bytes == rest.len) == (end == AOF_WHOLE));
    rest.len = whole_bytes;
    aof_reader_init(&reader);
    while (aof_reader_next(&reader, &rest) == RD_OK) {
        parse(reader.argv, reader.argc);
    }
    assert(rest.len == 0);
    aof_reader_free(&reader);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct resp_slice rest = {data, size};
    struct resp_words words = {0};
    char name[AOF_NAME_BYTES];
    read_file(rest);
    while (aof_reader_next_file(&rest, name) == RD_OK) {
        assert(name[0] != 0 && strchr(name, '/') == NULL);
    }
    if (resp_words_split(&words, data, size, SIZE_MAX) == RD_OK && words.count > 0) {
        parse(words.items, words.count);
    }
    resp_words_free(&words);
    return 0;
}
