/* The formats of append-only files; see aof_reader.h.
 *
 * A line of a manifest has pairs of words: file NAME seq N type T. T is b for the base, which comes
 * first, i for the commands since then, and h for a file that is about to be deleted. */
#include "tools/import/source/aof_reader.h"

#include <ctype.h>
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

/* ---- where the commands end ------------------------------------------------------------------ */

/* Each of these returns AOF_WHOLE if it has moved `in` behind its part. */
static enum aof_end pass_line_end(struct resp_slice *in) {
    if (resp_slice_begins(*in, "\r\n")) {
        advance(in, 2);
        return AOF_WHOLE;
    }
    if (in->len == 0 || (in->len == 1 && in->data[0] == '\r')) {
        return AOF_CUT_OFF;
    }
    return in->data[0] == '\n' ? AOF_LACKS_CR : AOF_DAMAGED;
}

/* A line such as "$5". */
static enum aof_end pass_number(struct resp_slice *in, uint8_t marker, uint64_t *out) {
    size_t len = 1;
    if (in->len == 0) {
        return AOF_CUT_OFF;
    }
    if (in->data[0] != marker) {
        return AOF_DAMAGED;
    }
    for (*out = 0; len < in->len && isdigit(in->data[len]); len++) {
        const bool has_leading_zero = len > 1 && *out == 0;
        *out = *out * 10 + (uint64_t)(in->data[len] - '0');
        if (has_leading_zero || *out > INT32_MAX) {
            return AOF_DAMAGED;
        }
    }
    advance(in, len);
    return len == 1 && in->len > 0 ? AOF_DAMAGED : pass_line_end(in);
}

static enum aof_end pass_argument(struct resp_slice *in) {
    uint64_t bytes = 0;
    const enum aof_end end = pass_number(in, '$', &bytes);
    if (end != AOF_WHOLE) {
        return end;
    }
    advance(in, bytes < in->len ? bytes : in->len);
    return pass_line_end(in);
}

/* `rest` begins with no whole command. The reader of commands judges a line only once that has its
 * CR, so it takes anything without one for incomplete. */
static enum aof_end judge_rest(struct resp_slice rest) {
    uint64_t count = 0;
    if (resp_slice_begins(rest, "#")) {
        return AOF_CUT_OFF;
    }
    enum aof_end end = pass_number(&rest, '*', &count);
    for (; end == AOF_WHOLE && count > 0; count--) {
        end = pass_argument(&rest);
    }
    return end == AOF_WHOLE ? AOF_DAMAGED : end;
}

enum rd_err aof_reader_check(struct resp_slice commands, size_t *whole_bytes, enum aof_end *end) {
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
    aof_reader_free(&reader);
    if (rest.len > 0) {
        *end = judge_rest(rest);
    } else {
        *end = in_transaction ? AOF_CUT_OFF : AOF_WHOLE;
    }
    if (!in_transaction || *end != AOF_CUT_OFF) {
        *whole_bytes = commands.len - rest.len;
    }
    return err == RD_ENOMEM ? err : RD_OK;
}
