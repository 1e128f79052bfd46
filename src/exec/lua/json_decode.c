/* cjson.decode: JSON text becomes a value of Lua, by recursive descent. See script_private.h.
 *
 * The token of a string, number, boolean or null has its value on top of Lua's stack. */
#include <ctype.h>
#include <lauxlib.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "exec/lua/script_private.h"

/* The first six are in the order of PUNCTUATION. */
enum token {
    TOKEN_OBJECT_BEGIN,
    TOKEN_OBJECT_END,
    TOKEN_ARRAY_BEGIN,
    TOKEN_ARRAY_END,
    TOKEN_COLON,
    TOKEN_COMMA,
    TOKEN_STRING,
    TOKEN_NUMBER,
    TOKEN_BOOLEAN,
    TOKEN_NULL,
    TOKEN_END,
    TOKEN_BAD,
    TOKEN_BAD_NUMBER,
    TOKEN_BAD_ESCAPE,
    TOKEN_BAD_UNICODE,
    TOKEN_OPEN_STRING
};

#define PUNCTUATION "{}[]:,"

struct decoder {
    lua_State *lua;
    const struct json_settings *settings;
    struct script_run *run;
    const char *text, *at; /* all of it, and what has not been read */
    enum token token;      /* the last one read, */
    const char *token_at;  /* and where it begins, or where it is wrong */
    int depth;
};

/* ---- strings --------------------------------------------------------------------------------- */

/* The number that "\uXXXX" at `at` stands for; -1: something else stands there. */
static int32_t read_code_unit(const char *at) {
    char digits[5] = {0};
    if (at[0] != '\\' || at[1] != 'u') {
        return -1;
    }
    for (size_t i = 0; i < 4; i++) {
        digits[i] = at[2 + i];
        if (!isxdigit((unsigned char)digits[i])) {
            return -1;
        }
    }
    return (int32_t)strtol(digits, NULL, 16);
}

static void add_utf8(const struct decoder *decoder, uint32_t code) {
    static const uint8_t first_bits[] = {0x00, 0xc0, 0xe0, 0xf0};
    const size_t more = (size_t)(code > 0x7f) + (code > 0x7ff) + (code > 0xffff);
    uint8_t bytes[4];
    for (size_t i = more; i > 0; i--, code >>= 6) {
        bytes[i] = (uint8_t)(0x80 | (code & 0x3f));
    }
    bytes[0] = (uint8_t)(first_bits[more] | code);
    script_add_scratch(decoder->lua, decoder->run, bytes, more + 1);
}

/* Takes one "\uXXXX", or the two of a surrogate pair. False: they are wrong. */
static bool take_unicode(struct decoder *decoder) {
    const int32_t first = read_code_unit(decoder->at);
    if (first >= 0 && (first < 0xd800 || first > 0xdfff)) {
        add_utf8(decoder, (uint32_t)first);
        decoder->at += 6;
        return true;
    }
    const int32_t second = first >= 0 && first < 0xdc00 ? read_code_unit(decoder->at + 6) : -1;
    if (second < 0xdc00 || second > 0xdfff) {
        return false;
    }
    add_utf8(decoder, (uint32_t)(0x10000 + (first - 0xd800) * 0x400 + (second - 0xdc00)));
    decoder->at += 12;
    return true;
}

/* Takes a backslash and a letter. False: no escape has that letter. */
static bool take_escape(struct decoder *decoder) {
    static const char letters[] = "\"\\/bfnrt", meanings[] = "\"\\/\b\f\n\r\t";
    const char *known = memchr(letters, decoder->at[1], sizeof letters - 1);
    if (known != NULL) {
        script_add_scratch(decoder->lua, decoder->run, &meanings[known - letters], 1);
        decoder->at += 2;
    }
    return known != NULL;
}

static enum token take_string(struct decoder *decoder) {
    script_clear_scratch(decoder->run);
    for (decoder->at++; *decoder->at != '"';) {
        enum token token = TOKEN_STRING;
        if (*decoder->at == '\0') {
            token = TOKEN_OPEN_STRING;
        } else if (*decoder->at != '\\') {
            const size_t plain = strcspn(decoder->at, "\"\\");
            script_add_scratch(decoder->lua, decoder->run, decoder->at, plain);
            decoder->at += plain;
        } else if (decoder->at[1] == 'u') {
            token = take_unicode(decoder) ? TOKEN_STRING : TOKEN_BAD_UNICODE;
        } else {
            token = take_escape(decoder) ? TOKEN_STRING : TOKEN_BAD_ESCAPE;
        }
        if (token != TOKEN_STRING) {
            decoder->token_at = decoder->at;
            return token;
        }
    }
    decoder->at++;
    script_push_scratch(decoder->lua, decoder->run);
    return TOKEN_STRING;
}

/* ---- other tokens ---------------------------------------------------------------------------- */

/* True of what strtod reads and JSON forbids: +1, 01, 0x1, inf, nan. */
static bool is_invalid_number(const char *at) {
    if (*at == '+') {
        return true;
    }
    at += *at == '-';
    if (*at == '0') {
        return at[1] == 'x' || at[1] == 'X' || isdigit((unsigned char)at[1]);
    }
    return *at > '9' && (strncasecmp(at, "inf", 3) == 0 || strncasecmp(at, "nan", 3) == 0);
}

static enum token take_number(struct decoder *decoder) {
    const bool is_invalid = is_invalid_number(decoder->at);
    const bool begins_well = *decoder->at == '-' || isdigit((unsigned char)*decoder->at);
    char *end;
    if (is_invalid ? !decoder->settings->decode_invalid_numbers : !begins_well) {
        return begins_well ? TOKEN_BAD_NUMBER : TOKEN_BAD;
    }
    const double number = strtod(decoder->at, &end);
    if (end == decoder->at) {
        return TOKEN_BAD_NUMBER;
    }
    decoder->at = end;
    lua_pushnumber(decoder->lua, number);
    return TOKEN_NUMBER;
}

static bool take_word(struct decoder *decoder, const char *word) {
    const bool found = *decoder->at == *word && strncmp(decoder->at, word, strlen(word)) == 0;
    decoder->at += found ? strlen(word) : 0;
    return found;
}

static enum token take_token(struct decoder *decoder) {
    static const char punctuation[] = PUNCTUATION;
    const char first = *decoder->at;
    if (first == '"') {
        return take_string(decoder);
    }
    if (first == '\0') {
        return TOKEN_END;
    }
    const char *mark = strchr(punctuation, first);
    if (mark != NULL) {
        decoder->at++;
        return (enum token)(mark - punctuation);
    }
    if (take_word(decoder, "true") || take_word(decoder, "false")) {
        lua_pushboolean(decoder->lua, first == 't');
        return TOKEN_BOOLEAN;
    }
    if (take_word(decoder, "null")) {
        lua_pushlightuserdata(decoder->lua, NULL);
        return TOKEN_NULL;
    }
    return take_number(decoder);
}

static enum token next_token(struct decoder *decoder) {
    const char *begin = decoder->at;
    while (*decoder->at == ' ' || *decoder->at == '\t' || *decoder->at == '\n' ||
           *decoder->at == '\r') {
        decoder->at++;
    }
    decoder->token_at = decoder->at;
    decoder->token = take_token(decoder);
    script_count_work(decoder->lua, decoder->run, (size_t)(decoder->at - begin));
    return decoder->token;
}

/* ---- values ---------------------------------------------------------------------------------- */

/* Raises an error unless the last token is `wanted`. */
static void demand(const struct decoder *decoder, enum token wanted, const char *description) {
    static const char *const names[] = {[TOKEN_OBJECT_BEGIN] = "T_OBJ_BEGIN",
                                        [TOKEN_OBJECT_END] = "T_OBJ_END",
                                        [TOKEN_ARRAY_BEGIN] = "T_ARR_BEGIN",
                                        [TOKEN_ARRAY_END] = "T_ARR_END",
                                        [TOKEN_COLON] = "T_COLON",
                                        [TOKEN_COMMA] = "T_COMMA",
                                        [TOKEN_STRING] = "T_STRING",
                                        [TOKEN_NUMBER] = "T_NUMBER",
                                        [TOKEN_BOOLEAN] = "T_BOOLEAN",
                                        [TOKEN_NULL] = "T_NULL",
                                        [TOKEN_END] = "T_END",
                                        [TOKEN_BAD] = "invalid token",
                                        [TOKEN_BAD_NUMBER] = "invalid number",
                                        [TOKEN_BAD_ESCAPE] = "invalid escape code",
                                        [TOKEN_BAD_UNICODE] = "invalid unicode escape code",
                                        [TOKEN_OPEN_STRING] = "unexpected end of string"};
    if (decoder->token != wanted) {
        luaL_error(decoder->lua, "Expected %s but found %s at character %d", description,
                   names[decoder->token], (int)(decoder->token_at - decoder->text) + 1);
    }
}

static void finish_value(struct decoder *decoder);

static void mark_array(lua_State *lua) {
    lua_createtable(lua, 0, 1);
    lua_pushboolean(lua, 1);
    lua_setfield(lua, -2, JSON_ARRAY_MARK);
    lua_setmetatable(lua, -2);
}

static void fill_array(struct decoder *decoder) {
    if (decoder->settings->marks_arrays) {
        mark_array(decoder->lua);
    }
    if (next_token(decoder) == TOKEN_ARRAY_END) {
        return;
    }
    for (int i = 1;; i++) {
        finish_value(decoder);
        lua_rawseti(decoder->lua, -2, i);
        if (next_token(decoder) == TOKEN_ARRAY_END) {
            return;
        }
        demand(decoder, TOKEN_COMMA, "comma or array end");
        next_token(decoder);
    }
}

static void fill_object(struct decoder *decoder) {
    if (next_token(decoder) == TOKEN_OBJECT_END) {
        return;
    }
    for (;;) {
        demand(decoder, TOKEN_STRING, "object key string");
        next_token(decoder);
        demand(decoder, TOKEN_COLON, "colon");
        next_token(decoder);
        finish_value(decoder);
        lua_rawset(decoder->lua, -3);
        if (next_token(decoder) == TOKEN_OBJECT_END) {
            return;
        }
        demand(decoder, TOKEN_COMMA, "comma or object end");
        next_token(decoder);
    }
}

/* Reads the rest of the value that begins with the last token. Afterwards it is on top. */
static void finish_value(struct decoder *decoder) {
    const enum token token = decoder->token;
    if (token >= TOKEN_STRING && token <= TOKEN_NULL) {
        return;
    }
    if (token != TOKEN_ARRAY_BEGIN) {
        demand(decoder, TOKEN_OBJECT_BEGIN, "value");
    }
    /* Lua's stack has a limit, which also bounds this recursion. */
    if (++decoder->depth > decoder->settings->decode_max_depth ||
        !lua_checkstack(decoder->lua, 3)) {
        luaL_error(decoder->lua, "Found too many nested data structures (%d) at character %d",
                   decoder->depth, (int)(decoder->at - decoder->text));
    }
    lua_newtable(decoder->lua);
    if (token == TOKEN_ARRAY_BEGIN) {
        fill_array(decoder);
    } else {
        fill_object(decoder);
    }
    decoder->depth--;
}

void json_decode(lua_State *lua, const struct json_settings *settings, const char *text) {
    struct decoder decoder = {
        .lua = lua, .settings = settings, .run = script_running(lua), .text = text, .at = text};
    next_token(&decoder);
    finish_value(&decoder);
    next_token(&decoder);
    demand(&decoder, TOKEN_END, "the end");
}
