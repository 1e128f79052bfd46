/* What is known of a script without running it: its name, and what its first line says, such as
 * "#!lua flags=no-writes,allow-oom". The same of a library: "#!lua name=mylib". */
#include <assert.h>
#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/hash.h"
#include "exec/lua/script.h"

#define FLAGS "flags="

void script_name(struct resp_slice body, char out[SCRIPT_SHA_HEX + 1]) {
    uint8_t sha[HASH_SHA1_BYTES];
    hash_sha1(body.data, body.len, sha);
    for (size_t i = 0; i < sizeof sha; i++) {
        out[2 * i] = "0123456789abcdef"[sha[i] >> 4];
        out[2 * i + 1] = "0123456789abcdef"[sha[i] & 15];
    }
    out[SCRIPT_SHA_HEX] = '\0';
}

static bool is_word(struct resp_slice text, const char *word) {
    return text.len == strlen(word) && memcmp(text.data, word, text.len) == 0;
}

/* Takes what stands before the next `separator`, or all, and moves *text behind it. */
static struct resp_slice take_part(struct resp_slice *text, char separator) {
    const uint8_t *end = text->len == 0 ? NULL : memchr(text->data, separator, text->len);
    size_t len = end == NULL ? text->len : (size_t)(end - text->data);
    struct resp_slice part = {text->data, len};
    len += end != NULL;
    text->data = len == 0 ? text->data : text->data + len;
    text->len -= len;
    return part;
}

/* Takes the next word of a line, which may end in CR. It is empty if none is left. */
static struct resp_slice take_word(struct resp_slice *line) {
    size_t begin = 0;
    while (begin < line->len && isspace(line->data[begin])) {
        begin++;
    }
    size_t end = begin;
    while (end < line->len && !isspace(line->data[end])) {
        end++;
    }
    const struct resp_slice word = {line->data + begin, end - begin};
    *line = (struct resp_slice){line->data + end, line->len - end};
    return word;
}

const char *library_flag_name(unsigned index) {
    static const char *const names[LIBRARY_FLAG_COUNT] = {"no-writes", "allow-oom", "allow-stale",
                                                          "no-cluster", "allow-cross-slot-keys"};
    assert(index < LIBRARY_FLAG_COUNT);
    return names[index];
}

static bool read_flags(struct resp_slice flags, struct script_header *out,
                       char error[SCRIPT_WRONG_BYTES]) {
    while (flags.len > 0) {
        struct resp_slice flag = take_part(&flags, ',');
        bool known = false;
        out->no_writes |= is_word(flag, "no-writes");
        out->allows_oom |= is_word(flag, "allow-oom"); /* the others have no meaning here */
        for (unsigned i = 0; i < LIBRARY_FLAG_COUNT; i++) {
            known |= is_word(flag, library_flag_name(i));
        }
        if (!known) {
            snprintf(error, SCRIPT_WRONG_BYTES, "ERR Unexpected flag in script shebang: %.*s",
                     (int)(flag.len < 80 ? flag.len : 80), (const char *)flag.data);
            return false;
        }
    }
    return true;
}

bool script_read_header(struct resp_slice body, struct script_header *out,
                        char error[SCRIPT_WRONG_BYTES]) {
    *out = (struct script_header){0};
    if (body.len < 2 || memcmp(body.data, "#!", 2) != 0) {
        return true;
    }
    struct resp_slice rest = body;
    struct resp_slice line = take_part(&rest, '\n');
    if (line.len == body.len) {
        snprintf(error, SCRIPT_WRONG_BYTES, "ERR Invalid script shebang");
        return false;
    }
    out->bytes = line.len;
    struct resp_slice engine = take_word(&line);
    if (!is_word(engine, "#!lua")) {
        snprintf(error, SCRIPT_WRONG_BYTES, "ERR Unexpected engine in script shebang: %.*s",
                 (int)(engine.len - 2 < 80 ? engine.len - 2 : 80), (const char *)engine.data + 2);
        return false;
    }
    while (line.len > 0) {
        struct resp_slice option = take_word(&line);
        if (option.len == 0) {
            continue;
        }
        if (option.len < strlen(FLAGS) || memcmp(option.data, FLAGS, strlen(FLAGS)) != 0) {
            snprintf(error, SCRIPT_WRONG_BYTES, "ERR Unknown lua shebang option: %.*s",
                     (int)(option.len < 80 ? option.len : 80), (const char *)option.data);
            return false;
        }
        option.data += strlen(FLAGS);
        option.len -= strlen(FLAGS);
        if (!read_flags(option, out, error)) {
            return false;
        }
    }
    return true;
}

/* ---- libraries ------------------------------------------------------------------------------- */

#define NAME "name="

bool library_is_name(struct resp_slice name) {
    for (size_t i = 0; i < name.len; i++) {
        if (name.data[i] > 127 || (!isalnum(name.data[i]) && name.data[i] != '_')) {
            return false;
        }
    }
    return name.len > 0;
}

static bool begins_in_any_case(struct resp_slice text, const char *word) {
    return text.len >= strlen(word) &&
           strncasecmp((const char *)text.data, word, strlen(word)) == 0;
}

static bool refuse(char error[SCRIPT_WRONG_BYTES], const char *text) {
    snprintf(error, SCRIPT_WRONG_BYTES, "ERR %s", text);
    return false;
}

/* Finds the name among what follows the engine. */
static bool read_name(struct resp_slice line, struct resp_slice *name,
                      char error[SCRIPT_WRONG_BYTES]) {
    *name = (struct resp_slice){0};
    while (line.len > 0) {
        const struct resp_slice option = take_word(&line);
        if (option.len == 0) {
            continue;
        }
        if (!begins_in_any_case(option, NAME)) {
            snprintf(error, SCRIPT_WRONG_BYTES, "ERR Invalid metadata value given: %.*s",
                     (int)(option.len < 80 ? option.len : 80), (const char *)option.data);
            return false;
        }
        if (name->data != NULL) {
            return refuse(error, "Invalid metadata value, name argument was given multiple times");
        }
        *name = (struct resp_slice){option.data + strlen(NAME), option.len - strlen(NAME)};
    }
    if (name->data == NULL) {
        return refuse(error, "Library name was not given");
    }
    return library_is_name(*name) || refuse(error, LIBRARY_WRONG_NAME);
}

bool library_read_header(struct resp_slice code, struct library_header *out,
                         char error[SCRIPT_WRONG_BYTES]) {
    if (!resp_slice_begins(code, "#!")) {
        return refuse(error, "Missing library metadata");
    }
    struct resp_slice rest = code;
    struct resp_slice line = take_part(&rest, '\n');
    if (line.len == code.len) {
        return refuse(error, "Invalid library metadata");
    }
    out->bytes = line.len;
    const struct resp_slice engine = take_word(&line);
    if (!read_name(line, &out->name, error)) {
        return false;
    }
    if (engine.len != strlen("#!lua") || !begins_in_any_case(engine, "#!lua")) {
        snprintf(error, SCRIPT_WRONG_BYTES, "ERR Engine '%.*s' not found",
                 (int)(engine.len - 2 < 80 ? engine.len - 2 : 80), (const char *)engine.data + 2);
        return false;
    }
    return true;
}
