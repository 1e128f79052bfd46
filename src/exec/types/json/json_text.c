/* Reads JSON by recursive descent, which JSON_MOST_DEPTH bounds. The messages are RedisJSON's, as
 * applications may match them. See json_text.h. */
#include "exec/types/json/json_text.h"

#include <ctype.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/bounds.h"
#include "base/digits.h"
#include "base/text.h"

#define END (-1) /* of the text, in the place of a byte */

/* ---- strings --------------------------------------------------------------------------------- */

static const char escape_letters[] = "\"\\bfnrt/'";
static const char escape_meanings[] = "\"\\\b\f\n\r\t/'";

static struct resp_slice behind(struct resp_slice bytes, size_t len) {
    return (struct resp_slice){bytes.data + len, bytes.len - len};
}

bool json_text_take_character(struct resp_slice *rest, uint32_t *out) {
    static const uint32_t lowest[] = {0, 0x80, 0x800, 0x10000};
    const uint8_t first = rest->data[0];
    const size_t more = (size_t)(first >= 0xc0) + (first >= 0xe0) + (first >= 0xf0);
    bool is_valid = first < 0x80 || (more > 0 && first < 0xf8 && more < rest->len);
    uint32_t code = more == 0 ? first : first & (0x3fU >> more);
    for (size_t i = 1; is_valid && i <= more; i++) {
        is_valid = (rest->data[i] & 0xc0) == 0x80;
        code = code << 6 | (rest->data[i] & 0x3fU);
    }
    is_valid = is_valid && code >= lowest[more] && code <= 0x10ffff && code >> 11 != 0xd800 >> 11;
    *out = is_valid ? code : first;
    *rest = behind(*rest, is_valid ? more + 1 : 1);
    return is_valid;
}

/* Takes "\uXXXX". */
static bool take_code_unit(struct resp_slice *rest, uint32_t *out) {
    uint8_t bytes[2];
    if (rest->len < 6 || !resp_slice_begins(*rest, "\\u") ||
        text_unhex((const char *)rest->data + 2, 4, bytes, sizeof bytes) != RD_OK)
        return false;
    *out = (uint32_t)bytes[0] << 8 | bytes[1];
    *rest = behind(*rest, 6);
    return true;
}

/* `*rest` begins with a backslash. Returns what is wrong, or NULL. */
static const char *take_escape(struct resp_slice *rest, uint32_t *out) {
    const char *letter =
        rest->len > 1 ? memchr(escape_letters, rest->data[1], sizeof escape_letters - 1) : NULL;
    uint32_t low = 0;
    if (letter != NULL) {
        *out = (uint8_t)escape_meanings[letter - escape_letters];
        *rest = behind(*rest, 2);
        return NULL;
    }
    if (!take_code_unit(rest, out))
        return "invalid escape";
    if (*out < 0xd800 || *out > 0xdfff)
        return NULL;
    if (*out >= 0xdc00 || !take_code_unit(rest, &low) || low < 0xdc00 || low > 0xdfff)
        return "lone leading surrogate in hex escape";
    *out = 0x10000 + (*out - 0xd800) * 0x400 + (low - 0xdc00);
    return NULL;
}

static uint8_t *put_character(uint8_t *at, uint32_t code) {
    static const uint8_t first_bits[] = {0x00, 0xc0, 0xe0, 0xf0};
    const size_t more = (size_t)(code > 0x7f) + (code > 0x7ff) + (code > 0xffff);
    for (size_t i = more; i > 0; i--, code >>= 6)
        at[i] = (uint8_t)(0x80 | (code & 0x3f));
    at[0] = (uint8_t)(first_bits[more] | code);
    return at + more + 1;
}

enum rd_err json_text_unescape(struct resp_slice inside, struct buf *out) {
    uint8_t *first = NULL;
    uint32_t code = 0;
    if (buf_reserve(out, inside.len + 1, &first) != RD_OK) /* no escape is shorter than its bytes */
        return RD_ENOMEM;
    uint8_t *at = first;
    while (inside.len > 0) {
        if (inside.data[0] != '\\') {
            *at++ = inside.data[0];
            inside = behind(inside, 1);
        } else if (take_escape(&inside, &code) == NULL) {
            at = put_character(at, code);
        } else {
            return RD_EPROTO;
        }
    }
    buf_commit(out, (size_t)(at - first));
    return RD_OK;
}

static bool needs_escape(uint8_t byte) {
    return byte < ' ' || byte == '"' || byte == '\\';
}

static uint8_t *put_escape(uint8_t *at, uint8_t byte) {
    const char *meaning = memchr(escape_meanings, byte, sizeof escape_meanings - 1);
    *at++ = '\\';
    if (meaning != NULL) {
        *at = (uint8_t)escape_letters[meaning - escape_meanings];
        return at + 1;
    }
    at = put_bytes(at, resp_slice_text("u00"));
    *at++ = (uint8_t)('0' + (byte >> 4));
    *at++ = (uint8_t)"0123456789abcdef"[byte & 15];
    return at;
}

enum rd_err json_text_quote(struct resp_slice bytes, struct buf *out) {
    uint8_t *first = NULL;
    if (buf_reserve(out, bytes.len * strlen("\\u0000") + 2, &first) != RD_OK)
        return RD_ENOMEM;
    uint8_t *at = first;
    *at++ = '"';
    for (size_t i = 0; i < bytes.len; i++) {
        if (needs_escape(bytes.data[i]))
            at = put_escape(at, bytes.data[i]);
        else
            *at++ = bytes.data[i];
    }
    *at++ = '"';
    buf_commit(out, (size_t)(at - first));
    return RD_OK;
}

enum rd_err json_text_string(struct resp_slice text, struct buf *room, struct resp_slice *out) {
    *out = (struct resp_slice){text.data + 1, text.len - 2};
    if (memchr(out->data, '\\', out->len) == NULL)
        return RD_OK;
    buf_truncate(room, 0);
    const enum rd_err err = json_text_unescape(*out, room);
    if (err == RD_OK)
        *out = resp_slice_of(room);
    return err == RD_ENOMEM ? err : RD_OK; /* a damaged one shows its escapes */
}

/* ---- numbers and types ----------------------------------------------------------------------- */

struct json_number json_text_number(struct resp_slice text) {
    struct json_number number = {0};
    char copy[DOUBLE_TEXT_BYTES] = "";
    number.is_integer = text_i64((const char *)text.data, text.len, &number.whole) == RD_OK;
    memcpy(copy, text.data, least(text.len, sizeof copy - 1));
    number.real = number.is_integer ? (double)number.whole : strtod(copy, NULL);
    return number;
}

struct resp_slice json_text_of_number(struct json_number number, char room[DOUBLE_TEXT_BYTES]) {
    uint8_t *first = (uint8_t *)room;
    return number.is_integer ? bytes_between(first, digits_put_signed(first, number.whole))
                             : (struct resp_slice){first, double_text_json(number.real, room)};
}

const char *json_text_type_name(enum json_type type) {
    static const char *const names[] = {"null",   "boolean", "integer", "number",
                                        "string", "array",   "object"};
    return names[type];
}

/* ---- the reader ------------------------------------------------------------------------------ */

struct reader {
    struct arena *arena;
    struct resp_slice rest;
    struct json_text text;
    struct buf plain, quoted; /* of the string at hand; `plain` also has the members being sorted */
    enum rd_err err;
    const char *wrong; /* with RD_EPROTO: what is, at the first byte of `rest` */
};

static int peek(const struct reader *reader) {
    return reader->rest.len > 0 ? reader->rest.data[0] : END;
}

static void advance(struct reader *reader) {
    reader->rest = behind(reader->rest, 1);
}

static bool take(struct reader *reader, int byte) {
    const bool is_there = peek(reader) == byte;
    if (is_there)
        advance(reader);
    return is_there;
}

static int skip_space(struct reader *reader) {
    int next = peek(reader);
    for (; next == ' ' || next == '\n' || next == '\t' || next == '\r'; next = peek(reader))
        advance(reader);
    return next;
}

static bool refuse(struct reader *reader, const char *wrong) {
    reader->err = RD_EPROTO;
    reader->wrong = wrong;
    return false;
}

/* `at_end`: what is wrong if the text has ended. */
static bool refuse_next(struct reader *reader, const char *wrong, const char *at_end) {
    return refuse(reader, reader->rest.len > 0 ? wrong : at_end);
}

static bool check(struct reader *reader, enum rd_err err) {
    reader->err = err;
    return err == RD_OK;
}

static bool keep(struct reader *reader, struct resp_slice bytes, struct resp_slice *out) {
    *out = (struct resp_slice){arena_copy(reader->arena, bytes.data, bytes.len), bytes.len};
    return check(reader, out->data != NULL ? RD_OK : RD_ENOMEM);
}

/* Checks a string, and gives it as it stands, with its quotes. */
static bool scan_string(struct reader *reader, struct resp_slice *out, bool *has_escapes) {
    const uint8_t *first = reader->rest.data;
    const char *wrong = NULL;
    uint32_t code = 0;
    advance(reader);
    for (int next = peek(reader); next != '"'; next = peek(reader)) {
        if (next == '\\') {
            *has_escapes = true;
            wrong = resp_slice_begins(reader->rest, "\\'") ? "invalid escape"
                                                           : take_escape(&reader->rest, &code);
        } else if (next < ' ') {
            wrong = next == END
                        ? "EOF while parsing a string"
                        : "control character (\\u0000-\\u001F) found while parsing a string";
        } else if (next < 0x80) {
            advance(reader);
        } else if (!json_text_take_character(&reader->rest, &code)) {
            wrong = "invalid unicode code point";
        }
        if (wrong != NULL)
            return refuse(reader, wrong);
    }
    advance(reader);
    *out = bytes_between(first, reader->rest.data);
    return true;
}

static bool read_name(struct reader *reader, struct resp_slice *out) {
    struct resp_slice text;
    bool has_escapes = false;
    return scan_string(reader, &text, &has_escapes) &&
           check(reader, json_text_string(text, &reader->plain, out)) &&
           (!has_escapes || keep(reader, *out, out));
}

static bool read_string(struct reader *reader, struct json_value *value) {
    struct resp_slice plain;
    bool has_escapes = false;
    value->type = JSON_STRING;
    if (!scan_string(reader, &value->text, &has_escapes))
        return false;
    buf_truncate(&reader->quoted, 0);
    return !has_escapes || (check(reader, json_text_string(value->text, &reader->plain, &plain)) &&
                            check(reader, json_text_quote(plain, &reader->quoted)) &&
                            keep(reader, resp_slice_of(&reader->quoted), &value->text));
}

static bool take_digits(struct reader *reader) {
    if (!isdigit(peek(reader)))
        return refuse_next(reader, "invalid number", "EOF while parsing a value");
    while (isdigit(peek(reader)))
        advance(reader);
    return true;
}

static bool make_float(struct reader *reader, struct json_value *value) {
    char room[DOUBLE_TEXT_BYTES];
    struct resp_slice copy; /* ends with a zero */
    if (!keep(reader, value->text, &copy))
        return false;
    const struct json_number number = {.real = strtod((const char *)copy.data, NULL)};
    value->type = JSON_FLOAT;
    if (isfinite(number.real))
        return keep(reader, json_text_of_number(number, room), &value->text);
    reader->rest = (struct resp_slice){reader->rest.data - 1, reader->rest.len + 1};
    return refuse(reader, "number out of range");
}

static bool read_number(struct reader *reader, struct json_value *value) {
    const uint8_t *first = reader->rest.data;
    int64_t whole = 0;
    uint64_t large = 0;
    (void)take(reader, '-');
    if (!take(reader, '0') && !take_digits(reader))
        return false;
    if (isdigit(peek(reader)))
        return refuse(reader, "invalid number");
    if (take(reader, '.') && !take_digits(reader))
        return false;
    if (take(reader, 'e') || take(reader, 'E')) {
        (void)(take(reader, '+') || take(reader, '-'));
        if (!take_digits(reader))
            return false;
    }
    value->type = JSON_INTEGER;
    value->text = bytes_between(first, reader->rest.data);
    return text_i64((const char *)first, value->text.len, &whole) == RD_OK ||
           text_u64((const char *)first, value->text.len, &large) == RD_OK ||
           make_float(reader, value);
}

static bool read_word(struct reader *reader, const char *word, enum json_type type,
                      struct json_value *value) {
    value->type = type;
    value->text = resp_slice_text(word);
    for (; *word != '\0'; word++)
        if (!take(reader, *word))
            return refuse_next(reader, "expected ident", "EOF while parsing a value");
    return true;
}

static int by_name_and_place(const void *left, const void *right) {
    const struct json_value *a = *(const struct json_value *const *)left;
    const struct json_value *b = *(const struct json_value *const *)right;
    const int order = resp_slice_compare(a->name, b->name);
    return order != 0 ? order : (a->index > b->index) - (a->index < b->index);
}

/* Sorting takes the same time whatever names a client chooses, as a hash table would not. */
static bool drop_repeated_members(struct reader *reader, struct json_value *object, size_t count) {
    const size_t size = sizeof(struct json_value *);
    uint8_t *room = NULL;
    buf_truncate(&reader->plain, 0);
    if (!check(reader, buf_reserve(&reader->plain, count * size, &room)))
        return false;
    struct json_value **all = (struct json_value **)(void *)room;
    for (struct json_value *member = object->first; member != NULL; member = member->next)
        all[member->index] = member;
    qsort((void *)all, count, size, by_name_and_place);
    for (size_t i = count - 1; i > 0; i--) {
        if (resp_slice_equal(all[i - 1]->name, all[i]->name)) {
            all[i - 1]->type = all[i]->type;
            all[i - 1]->text = all[i]->text;
            all[i - 1]->first = all[i]->first;
            all[i]->name.data = NULL;
        }
    }
    for (struct json_value *member = object->first; member != NULL; member = member->next)
        while (member->next != NULL && member->next->name.data == NULL)
            member->next = member->next->next;
    return true;
}

static bool read_value(struct reader *reader, uint32_t depth, struct json_value **out);

static bool read_member(struct reader *reader, uint32_t depth, struct json_value **out) {
    struct resp_slice name;
    if (skip_space(reader) != '"')
        return refuse_next(reader, "key must be a string", "EOF while parsing an object");
    if (!read_name(reader, &name))
        return false;
    if (skip_space(reader) != ':')
        return refuse_next(reader, "expected `:`", "EOF while parsing an object");
    advance(reader);
    if (!read_value(reader, depth, out))
        return false;
    (*out)->name = name;
    return true;
}

/* `depth`: of its children. */
static bool read_container(struct reader *reader, uint32_t depth, struct json_value *value) {
    const bool is_object = peek(reader) == '{';
    const int close = is_object ? '}' : ']';
    const char *at_end = is_object ? "EOF while parsing an object" : "EOF while parsing a list";
    uint32_t count = 0;
    if (depth > JSON_MOST_DEPTH)
        return refuse(reader, "recursion limit exceeded");
    advance(reader);
    value->type = is_object ? JSON_OBJECT : JSON_ARRAY;
    reader->text.depth = (uint32_t)most(reader->text.depth, depth);
    for (struct json_value **link = &value->first; skip_space(reader) != close;) {
        if (peek(reader) == END || (count > 0 && !take(reader, ',')))
            return refuse_next(reader, is_object ? "expected `,` or `}`" : "expected `,` or `]`",
                               at_end);
        if (skip_space(reader) == close)
            return refuse(reader, "trailing comma");
        if (!(is_object ? read_member(reader, depth, link) : read_value(reader, depth, link)))
            return false;
        (*link)->index = count++;
        link = &(*link)->next;
    }
    advance(reader);
    return !is_object || count < 2 || drop_repeated_members(reader, value, count);
}

static bool read_value(struct reader *reader, uint32_t depth, struct json_value **out) {
    const int next = skip_space(reader);
    if (++reader->text.count > JSON_MOST_VALUES)
        return check(reader, RD_ETOOLARGE);
    struct json_value *value = *out = arena_alloc(reader->arena, sizeof *value);
    if (value == NULL)
        return check(reader, RD_ENOMEM);
    *value = (struct json_value){0};
    if (next == '"')
        return read_string(reader, value);
    if (next == '{' || next == '[')
        return read_container(reader, depth + 1, value);
    if (next == '-' || isdigit(next))
        return read_number(reader, value);
    if (next == 't' || next == 'f')
        return read_word(reader, next == 't' ? "true" : "false", JSON_BOOLEAN, value);
    return next == 'n' ? read_word(reader, "null", JSON_NULL, value)
                       : refuse_next(reader, "expected value", "EOF while parsing a value");
}

static void describe(const struct reader *reader, struct resp_slice bytes,
                     char error[JSON_ERROR_BYTES]) {
    const size_t end = least(bytes.len, bytes.len - reader->rest.len + 1);
    size_t line = 1;
    size_t column = 0;
    for (size_t i = 0; i < end; i++) {
        line += bytes.data[i] == '\n';
        column = bytes.data[i] == '\n' ? 0 : column + 1;
    }
    snprintf(error, JSON_ERROR_BYTES, "%s at line %zu column %zu", reader->wrong, line, column);
}

enum rd_err json_text_read(struct arena *arena, struct resp_slice bytes, struct json_text *out,
                           char error[JSON_ERROR_BYTES]) {
    struct reader reader = {.arena = arena, .rest = bytes, .text.bytes = bytes.len};
    struct json_value *root = NULL;
    if (read_value(&reader, 0, &root) && skip_space(&reader) != END)
        (void)refuse(&reader, "trailing characters");
    buf_free(&reader.plain);
    buf_free(&reader.quoted);
    reader.text.root = root;
    if (reader.err == RD_OK)
        *out = reader.text;
    else if (reader.err == RD_EPROTO)
        describe(&reader, bytes, error);
    else
        snprintf(error, JSON_ERROR_BYTES,
                 "TOOLARGE a JSON text can have %lu values at most: write it in parts",
                 (unsigned long)JSON_MOST_VALUES);
    return reader.err;
}
