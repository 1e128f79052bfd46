/* The formats of append-only files; see aof_reader.h.
 *
 * A line of a manifest has pairs of words: file NAME seq N type T. T is b for the base, which comes
 * first, i for the commands since then, and h for a file that is about to be deleted. */
#include "tools/import/source/aof_reader.h"

#include <strings.h>

bool aof_reader_is(struct resp_slice word, const char *name) {
    return word.len == strlen(name) && strncasecmp((const char *)word.data, name, word.len) == 0;
}

static void advance(struct resp_slice *in, size_t len) {
    *in = (struct resp_slice){in->data + len, in->len - len};
}

/* ---- the manifest ---------------------------------------------------------------------------- */

static struct resp_slice value_of(const struct resp_words *words, const char *name) {
    for (size_t i = 0; i + 1 < words->count; i += 2) {
        if (aof_reader_is(words->items[i], name)) {
            return words->items[i + 1];
        }
    }
    return (struct resp_slice){0};
}

/* RD_ENOTFOUND: the line names no file to be loaded. */
static enum rd_err name_of(const struct resp_words *words, char name[AOF_NAME_BYTES]) {
    const struct resp_slice file = value_of(words, "file");
    const struct resp_slice type = value_of(words, "type");
    if (words->count == 0 || aof_reader_is(type, "h")) {
        return RD_ENOTFOUND;
    }
    if ((!aof_reader_is(type, "b") && !aof_reader_is(type, "i")) || file.len == 0 ||
        file.len >= AOF_NAME_BYTES || memchr(file.data, '/', file.len) != NULL ||
        memchr(file.data, 0, file.len) != NULL) {
        return RD_EPROTO;
    }
    memcpy(name, file.data, file.len);
    name[file.len] = 0;
    return RD_OK;
}

enum rd_err aof_reader_next_file(struct resp_slice *manifest, char name[AOF_NAME_BYTES]) {
    struct resp_words words = {0};
    enum rd_err err = RD_ENOTFOUND;
    while (err == RD_ENOTFOUND && manifest->len > 0) {
        const uint8_t *end = memchr(manifest->data, '\n', manifest->len);
        size_t len = end == NULL ? manifest->len : (size_t)(end + 1 - manifest->data);
        if (manifest->data[0] != '#') {
            err = resp_words_split(&words, manifest->data, len, SIZE_MAX);
            err = err == RD_OK ? name_of(&words, name) : err;
        }
        advance(manifest, len);
    }
    resp_words_free(&words);
    return err;
}

/* ---- commands -------------------------------------------------------------------------------- */

void aof_reader_init(struct aof_reader *reader) {
    *reader = (struct aof_reader){0};
    resp_limits_default(&reader->limits);
    /* Whatever Redis has taken. */
    reader->limits.max_command_bytes = reader->limits.max_bulk_bytes = INT32_MAX;
    reader->limits.max_args = INT32_MAX;
    reader->limits.allow_inline = false;
    resp_command_init(&reader->commands, &reader->limits);
}

void aof_reader_free(struct aof_reader *reader) {
    resp_command_free(&reader->commands);
}

enum rd_err aof_reader_next(struct aof_reader *reader, struct resp_slice *in) {
    for (reader->argc = 0; reader->argc == 0;) {
        size_t used = 0;
        if (resp_slice_begins(*in, "#") || resp_slice_begins(*in, "\n")) {
            const uint8_t *end = memchr(in->data, '\n', in->len);
            if (end == NULL) {
                return RD_EINCOMPLETE;
            }
            used = (size_t)(end + 1 - in->data);
        } else {
            enum rd_err err = resp_command_read(&reader->commands, in->data, in->len, &used,
                                                &reader->argv, &reader->argc);
            if (err != RD_OK) {
                return err;
            }
        }
        advance(in, used);
    }
    return RD_OK;
}

enum rd_err aof_reader_check(struct resp_slice commands, size_t *whole_bytes) {
    struct aof_reader reader;
    struct resp_slice rest = commands;
    bool in_transaction = false;
    enum rd_err err;
    aof_reader_init(&reader);
    *whole_bytes = 0;
    while ((err = aof_reader_next(&reader, &rest)) == RD_OK) {
        in_transaction = aof_reader_is(reader.argv[0], "multi") ||
                         (in_transaction && !aof_reader_is(reader.argv[0], "exec"));
        *whole_bytes = in_transaction ? *whole_bytes : commands.len - rest.len;
    }
    if (!in_transaction || err != RD_EINCOMPLETE) {
        *whole_bytes = commands.len - rest.len;
    }
    aof_reader_free(&reader);
    return err == RD_EINCOMPLETE ? RD_OK : err;
}
