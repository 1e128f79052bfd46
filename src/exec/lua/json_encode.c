/* cjson.encode: a value of Lua becomes JSON text in the run's scratch buffer. See
 * script_private.h. */
#include <lauxlib.h>
#include <limits.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "exec/lua/script_private.h"

struct encoder {
    lua_State *lua;
    const struct json_settings *settings;
    struct script_run *run;
    int depth; /* of tables */
};

static void add(const struct encoder *encoder, const char *text) {
    script_add_scratch(encoder->lua, encoder->run, text, strlen(text));
}

/* Raises an error about the value at `index`. */
static void refuse(const struct encoder *encoder, int index, const char *why) {
    luaL_error(encoder->lua, "Cannot serialise %s: %s", luaL_typename(encoder->lua, index), why);
}

static bool needs_escape(uint8_t byte) {
    return byte < ' ' || byte == '"' || byte == '\\' || byte == '/' || byte == 0x7f;
}

static void add_escape(const struct encoder *encoder, uint8_t byte) {
    static const char special[] = "\"\\/\b\f\n\r\t", letters[] = "\"\\/bfnrt";
    static const char digits[] = "0123456789abcdef";
    const char *known = memchr(special, byte, sizeof special - 1);
    if (known != NULL) {
        add(encoder, (const char[]){'\\', letters[known - special], '\0'});
    } else {
        add(encoder,
            (const char[]){'\\', 'u', '0', '0', digits[byte >> 4], digits[byte & 15], '\0'});
    }
}

static void add_string(const struct encoder *encoder, int index) {
    size_t len, plain = 0; /* where the bytes begin that have not been added */
    const char *text = lua_tolstring(encoder->lua, index, &len);
    add(encoder, "\"");
    for (size_t i = 0; i < len; i++) {
        if (needs_escape((uint8_t)text[i])) {
            script_add_scratch(encoder->lua, encoder->run, text + plain, i - plain);
            add_escape(encoder, (uint8_t)text[i]);
            plain = i + 1;
        }
    }
    script_add_scratch(encoder->lua, encoder->run, text + plain, len - plain);
    add(encoder, "\"");
}

static void add_number(const struct encoder *encoder, int index) {
    const lua_Number number = lua_tonumber(encoder->lua, index);
    const int invalid = encoder->settings->encode_invalid_numbers;
    if (!isfinite(number) && invalid == JSON_INVALID_OFF) {
        refuse(encoder, index, "must not be NaN or Inf");
    } else if (!isfinite(number) && invalid == JSON_INVALID_NULL) {
        add(encoder, "null");
    } else if (isnan(number)) {
        add(encoder, "nan"); /* whatever its sign */
    } else {
        char text[32];
        (void)snprintf(text, sizeof text, "%.*g", encoder->settings->precision, number);
        add(encoder, text);
    }
}

/* The highest key of the table on top if that is to be an array; 0 if it is to be an object. */
static int array_length(const struct encoder *encoder) {
    lua_State *lua = encoder->lua;
    const struct json_settings *settings = encoder->settings;
    lua_Number highest = 0, count = 0;
    for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) {
        const lua_Number key = lua_type(lua, -2) == LUA_TNUMBER ? lua_tonumber(lua, -2) : 0;
        if (key < 1 || key > INT_MAX || key != (int)key) {
            lua_pop(lua, 2);
            return 0;
        }
        highest = key > highest ? key : highest;
        count++;
    }
    const bool too_sparse = settings->sparse_ratio > 0 &&
                            highest > count * settings->sparse_ratio &&
                            highest > settings->sparse_safe;
    if (too_sparse && !settings->sparse_convert) {
        refuse(encoder, -1, "excessively sparse array");
    }
    return too_sparse ? 0 : (int)highest;
}

static void add_value(struct encoder *encoder);

static void add_array(struct encoder *encoder, int length) {
    add(encoder, "[");
    for (int i = 0; i < length; i++) {
        if (i > 0) {
            add(encoder, ",");
        }
        lua_rawgeti(encoder->lua, -1, i + 1);
        add_value(encoder);
        lua_pop(encoder->lua, 1);
    }
    add(encoder, "]");
}

static void add_key(const struct encoder *encoder, int index) {
    const int type = lua_type(encoder->lua, index);
    if (type == LUA_TSTRING) {
        add_string(encoder, index);
    } else if (type == LUA_TNUMBER) {
        add(encoder, "\"");
        add_number(encoder, index);
        add(encoder, "\"");
    } else {
        refuse(encoder, index, "table key must be a number or string");
    }
}

static void add_object(struct encoder *encoder) {
    lua_State *lua = encoder->lua;
    const char *separator = "";
    add(encoder, "{");
    for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) {
        add(encoder, separator);
        add_key(encoder, -2);
        add(encoder, ":");
        add_value(encoder);
        separator = ",";
    }
    add(encoder, "}");
}

/* Of the table on top. */
static bool is_marked_as_array(lua_State *lua) {
    if (!luaL_getmetafield(lua, -1, JSON_ARRAY_MARK)) {
        return false;
    }
    const bool is_marked = lua_toboolean(lua, -1);
    lua_pop(lua, 1);
    return is_marked;
}

static void add_table(struct encoder *encoder) {
    /* Lua's stack has a limit, which also bounds this recursion. */
    if (++encoder->depth > encoder->settings->encode_max_depth ||
        !lua_checkstack(encoder->lua, 3)) {
        luaL_error(encoder->lua, "Cannot serialise, excessive nesting (%d)", encoder->depth);
    }
    script_check_limits(encoder->lua); /* a table may have a million empty slots */
    const bool is_marked = is_marked_as_array(encoder->lua);
    const int length = is_marked ? (int)lua_objlen(encoder->lua, -1) : array_length(encoder);
    if (is_marked || length > 0) {
        add_array(encoder, length);
    } else {
        add_object(encoder);
    }
    encoder->depth--;
}

/* Adds the value on top, which stays there. */
static void add_value(struct encoder *encoder) {
    lua_State *lua = encoder->lua;
    const int type = lua_type(lua, -1);
    if (type == LUA_TSTRING) {
        add_string(encoder, -1);
    } else if (type == LUA_TNUMBER) {
        add_number(encoder, -1);
    } else if (type == LUA_TBOOLEAN) {
        add(encoder, lua_toboolean(lua, -1) ? "true" : "false");
    } else if (type == LUA_TTABLE) {
        add_table(encoder);
    } else if (type == LUA_TNIL || type == LUA_TLIGHTUSERDATA) { /* there is only cjson.null */
        add(encoder, "null");
    } else {
        refuse(encoder, -1, "type not supported");
    }
}

void json_encode(lua_State *lua, const struct json_settings *settings) {
    struct encoder encoder = {.lua = lua, .settings = settings, .run = script_running(lua)};
    script_clear_scratch(encoder.run);
    add_value(&encoder);
    script_push_scratch(lua, encoder.run);
}
