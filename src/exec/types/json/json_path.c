/* Parses paths by recursive descent, which JSON_PATH_MOST_NESTING bounds. See json_path.h. */
#include "exec/types/json/json_path.h"

#include <ctype.h>
#include <stdio.h>

#include "base/bounds.h"
#include "base/text.h"

#define END (-1)        /* of the path, in the place of a byte */
#define QUOTED_BYTES 48 /* of the path on each side of an error */

struct parser {
    struct arena *arena;
    struct resp_slice text;
    size_t at;
    unsigned nesting;
    enum rd_err err;
    const char *expected; /* with RD_EPROTO: what was, at `at` */
};

static int peek(const struct parser *parser) {
    return parser->at < parser->text.len ? parser->text.data[parser->at] : END;
}

static bool is_among(int byte, const char *bytes) {
    return byte > 0 && strchr(bytes, byte) != NULL;
}

static int skip_space(struct parser *parser) {
    while (peek(parser) <= ' ' && is_among(peek(parser), " \t\r\n"))
        parser->at++;
    return peek(parser);
}

static struct resp_slice since(const struct parser *parser, size_t first) {
    return (struct resp_slice){parser->text.data + first, parser->at - first};
}

/* Takes a word that may have spaces before it. */
static bool take(struct parser *parser, const char *word) {
    if (skip_space(parser) != word[0])
        return false;
    const struct resp_slice rest = {parser->text.data + parser->at, parser->text.len - parser->at};
    const bool is_there = resp_slice_begins(rest, word);
    parser->at += is_there ? strlen(word) : 0;
    return is_there;
}

static bool fail(struct parser *parser, enum rd_err err, const char *expected) {
    parser->err = err;
    parser->expected = expected;
    return false;
}

static bool refuse(struct parser *parser, const char *expected) {
    return fail(parser, RD_EPROTO, expected);
}

static void *make(struct parser *parser, size_t size) {
    void *made = arena_calloc(parser->arena, 1, size);
    if (made == NULL)
        (void)fail(parser, RD_ENOMEM, NULL);
    return made;
}

/* ---- words ----------------------------------------------------------------------------------- */

static bool keep(struct parser *parser, enum rd_err err, struct buf *bytes,
                 struct resp_slice *out) {
    *out = (struct resp_slice){arena_copy(parser->arena, buf_data(bytes), buf_len(bytes)),
                               buf_len(bytes)};
    buf_free(bytes);
    return (err == RD_OK && out->data != NULL) || fail(parser, RD_ENOMEM, NULL);
}

/* Gives what is between the quotes, with its escapes. */
static bool scan_quoted(struct parser *parser, struct resp_slice *out) {
    const int quote = peek(parser);
    const size_t first = ++parser->at;
    for (; peek(parser) != quote; parser->at++) {
        parser->at += peek(parser) == '\\';
        if (peek(parser) == END)
            return refuse(parser, "the end of the string");
    }
    *out = since(parser, first);
    parser->at++;
    return true;
}

/* An escape that JSON does not have stays as it is, since patterns have such ones. */
static bool parse_quoted(struct parser *parser, bool is_pattern, struct resp_slice *out) {
    struct buf plain = {0};
    struct resp_slice inside;
    if (!scan_quoted(parser, &inside))
        return false;
    enum rd_err err = RD_OK;
    for (size_t len = 0; err != RD_ENOMEM && inside.len > 0;
         inside.data += len, inside.len -= len) {
        const uint8_t *escape = memchr(inside.data, '\\', inside.len);
        len = escape == NULL ? inside.len : (size_t)(escape - inside.data);
        if (len > 0) {
            err = buf_append(&plain, inside.data, len);
            continue;
        }
        const bool is_code = inside.data[1] == 'u' && inside.len >= 6;
        const bool is_pair = is_code && inside.len >= 12 && (inside.data[2] | ' ') == 'd' &&
                             is_among(inside.data[3], "89abAB");
        len = is_pair ? 12 : is_code ? 6 : 2;
        err = is_pattern && inside.data[1] == 'b'
                  ? RD_EPROTO
                  : json_text_unescape((struct resp_slice){inside.data, len}, &plain);
        len = err == RD_EPROTO ? 2 : len;
        err = err == RD_EPROTO ? buf_append(&plain, inside.data, len) : err;
    }
    return keep(parser, err, &plain, out);
}

/* False: there is none. One that is beyond any array is made smaller. */
static bool take_integer(struct parser *parser, int64_t *out) {
    (void)skip_space(parser);
    const size_t first = parser->at;
    const bool is_negative = take(parser, "-");
    uint64_t size = 0;
    if (!isdigit(peek(parser))) {
        parser->at = first;
        return false;
    }
    for (; isdigit(peek(parser)); parser->at++)
        size = least(size * 10 + (uint64_t)(peek(parser) - '0'), UINT32_MAX);
    *out = is_negative ? -(int64_t)size : (int64_t)size;
    return true;
}

/* A name without quotes. In a filter it also ends at an operator. */
static struct resp_slice take_bare_word(struct parser *parser, bool has_points) {
    const size_t first = parser->at;
    for (int next = peek(parser); next != END; parser->at++, next = peek(parser)) {
        if (next >= 'a' && next <= 'z') /* most are */
            continue;
        if ((next == '.' && !has_points) || is_among(next, "[]()*'\" \t\r\n") ||
            (parser->nesting > 0 && is_among(next, "=<>!&|,")))
            break;
    }
    return since(parser, first);
}

/* ---- filters --------------------------------------------------------------------------------- */

static bool parse_steps(struct parser *parser, struct json_step **out);
static bool parse_list(struct parser *parser, enum json_test test, struct json_filter **out);

static bool parse_literal(struct parser *parser, bool is_pattern, struct json_element *out) {
    char error[JSON_ERROR_BYTES];
    struct json_text text;
    struct buf quoted = {0};
    if (is_among(peek(parser), "'\"")) {
        out->type = JSON_STRING;
        return parse_quoted(parser, is_pattern, &out->body) &&
               keep(parser, json_text_quote(out->body, &quoted), &quoted, &out->body);
    }
    const size_t first = parser->at;
    const enum rd_err err =
        json_text_read(parser->arena, take_bare_word(parser, true), &text, error);
    if (err != RD_OK || json_is_container(text.root->type)) {
        parser->at = first;
        return fail(parser, err == RD_ENOMEM ? err : RD_EPROTO,
                    "<string>, <number>, <boolean>, null, '@', '$'");
    }
    *out = (struct json_element){.type = text.root->type, .body = text.root->text};
    return true;
}

static bool parse_term(struct parser *parser, bool is_pattern, struct json_term *out) {
    out->kind = take(parser, "@") ? TERM_CURRENT : take(parser, "$") ? TERM_ROOT : TERM_LITERAL;
    return out->kind == TERM_LITERAL ? parse_literal(parser, is_pattern, &out->literal)
                                     : parse_steps(parser, &out->steps);
}

static bool parse_comparison(struct parser *parser, struct json_filter *filter) {
    static const char *const operators[TEST_EXISTS] = {"==", "!=", "<=", ">=", "=~", "<", ">"};
    if (!parse_term(parser, false, &filter->left))
        return false;
    while (filter->test < TEST_EXISTS && !take(parser, operators[filter->test]))
        filter->test++;
    return filter->test == TEST_EXISTS ||
           parse_term(parser, filter->test == TEST_MATCHES, &filter->right);
}

static bool parse_test(struct parser *parser, struct json_filter **out) {
    bool is_parsed = false;
    if (++parser->nesting > JSON_PATH_MOST_NESTING)
        return fail(parser, RD_ETOOLARGE, NULL);
    if (take(parser, "(")) {
        is_parsed = parse_list(parser, TEST_ANY, out) &&
                    (take(parser, ")") || refuse(parser, "<operator>, '&&', '||', ')'"));
    } else if ((*out = make(parser, sizeof **out)) != NULL && take(parser, "!")) {
        (*out)->test = TEST_NOT;
        is_parsed = parse_test(parser, &(*out)->first);
    } else {
        is_parsed = *out != NULL && parse_comparison(parser, *out);
    }
    parser->nesting--;
    return is_parsed;
}

/* TEST_ANY of TEST_ALLs, or TEST_ALL of tests. */
static bool parse_list(struct parser *parser, enum json_test test, struct json_filter **out) {
    if ((*out = make(parser, sizeof **out)) == NULL)
        return false;
    (*out)->test = test;
    struct json_filter **link = &(*out)->first;
    do {
        if (!(test == TEST_ANY ? parse_list(parser, TEST_ALL, link) : parse_test(parser, link)))
            return false;
        link = &(*link)->next;
    } while (take(parser, test == TEST_ANY ? "||" : "&&"));
    if ((*out)->first->next == NULL)
        *out = (*out)->first;
    return true;
}

/* ---- steps ----------------------------------------------------------------------------------- */

static bool parse_selector(struct parser *parser, struct json_selector *out) {
    if (take(parser, "*")) {
        out->kind = SELECT_ALL;
        return true;
    }
    if (take(parser, "?")) {
        out->kind = SELECT_FILTER;
        return parse_list(parser, TEST_ANY, &out->filter);
    }
    if (is_among(peek(parser), "'\""))
        return parse_quoted(parser, false, &out->name);
    out->has_start = take_integer(parser, &out->start);
    out->kind = take(parser, ":") ? SELECT_SLICE : SELECT_INDEX;
    if (out->kind == SELECT_INDEX)
        return out->has_start || refuse(parser, "<string>, <number>, '*', ':', '?'");
    out->has_end = take_integer(parser, &out->end);
    if (!take(parser, ":") || !take_integer(parser, &out->step))
        out->step = 1;
    return true;
}

static bool parse_brackets(struct parser *parser, struct json_selector **link) {
    do {
        if ((*link = make(parser, sizeof **link)) == NULL || !parse_selector(parser, *link))
            return false;
        link = &(*link)->next;
    } while (take(parser, ","));
    return take(parser, "]") || refuse(parser, "',', ']'");
}

static bool parse_step(struct parser *parser, struct json_step *out) {
    out->descends = take(parser, "..");
    if (!out->descends)
        (void)take(parser, ".");
    if (take(parser, "["))
        return parse_brackets(parser, &out->selectors);
    if ((out->selectors = make(parser, sizeof *out->selectors)) == NULL)
        return false;
    if (take(parser, "*")) {
        out->selectors->kind = SELECT_ALL;
        return true;
    }
    out->selectors->name = take_bare_word(parser, false);
    return out->selectors->name.len > 0 || refuse(parser, "<string>, '*'");
}

static bool parse_steps(struct parser *parser, struct json_step **out) {
    for (; is_among(skip_space(parser), ".["); out = &(*out)->next)
        if ((*out = make(parser, sizeof **out)) == NULL || !parse_step(parser, *out))
            return false;
    return true;
}

/* ---- paths ----------------------------------------------------------------------------------- */

bool json_path_is_legacy(struct resp_slice given) {
    return given.len == 0 || given.data[0] != '$' ||
           (given.len > 1 && given.data[1] != '.' && given.data[1] != '[');
}

static bool translate(struct parser *parser) {
    const struct resp_slice legacy = parser->text;
    const bool has_point = resp_slice_begins(legacy, ".");
    uint8_t *first = make(parser, strlen("$.") + legacy.len);
    if (first == NULL)
        return false;
    uint8_t *at = put_bytes(first, resp_slice_text(has_point ? "$" : "$."));
    parser->text = bytes_between(first, has_point && legacy.len == 1 ? at : put_bytes(at, legacy));
    return true;
}

static void describe(const struct parser *parser, char error[JSON_ERROR_BYTES]) {
    const size_t at = least(parser->at, parser->text.len);
    const size_t before = least(at, QUOTED_BYTES);
    const char *text = (const char *)parser->text.data;
    snprintf(error, JSON_ERROR_BYTES,
             "Error occurred on position %zu, \"%.*s <<<<---- %.*s\", expected one of the "
             "following: %s",
             at, (int)before, text + at - before, (int)least(parser->text.len - at, QUOTED_BYTES),
             text + at, parser->expected);
}

enum rd_err json_path_parse(struct arena *arena, struct resp_slice given, struct json_path *out,
                            char error[JSON_ERROR_BYTES]) {
    struct parser parser = {.arena = arena, .text = given, .at = strlen("$")};
    struct json_path path = {.given = given, .is_legacy = json_path_is_legacy(given)};
    if (given.len > JSON_PATH_MOST_BYTES)
        parser.err = RD_ETOOLARGE;
    else if ((!path.is_legacy || translate(&parser)) && parse_steps(&parser, &path.steps) &&
             peek(&parser) != END)
        (void)refuse(&parser, "'.', '[', the end of the path");
    path.text = parser.text;
    if (parser.err == RD_OK)
        *out = path;
    else if (parser.err == RD_EPROTO)
        describe(&parser, error);
    else
        snprintf(error, JSON_ERROR_BYTES,
                 "TOOLARGE a path can have %d bytes, and %d filters and parentheses within each "
                 "other",
                 JSON_PATH_MOST_BYTES, JSON_PATH_MOST_NESTING);
    return parser.err;
}
