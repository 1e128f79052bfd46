/* The functions of the table `cjson`: their arguments, and the settings. See script_private.h. */
#include <lauxlib.h>
#include <limits.h>

#include "exec/lua/script_private.h"

#define MOST_PRECISION 14

struct json_settings json_default_settings(void) {
    return (struct json_settings){.sparse_ratio = 2,
                                  .sparse_safe = 10,
                                  .encode_max_depth = 1000,
                                  .decode_max_depth = 1000,
                                  .decode_invalid_numbers = 1,
                                  .precision = MOST_PRECISION,
                                  .keep_buffer = 1};
}

/* A table of cjson.new has its own as an upvalue. Those of the global one last for one run. */
static struct json_settings *settings_of(lua_State *lua) {
    struct json_settings *own = lua_touserdata(lua, lua_upvalueindex(1));
    return own != NULL ? own : &script_running(lua)->json;
}

static int encode(lua_State *lua) {
    luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
    json_encode(lua, settings_of(lua));
    return 1;
}

static int decode(lua_State *lua) {
    size_t len;
    luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
    const char *text = luaL_checklstring(lua, 1, &len);
    if (len >= 2 && (text[0] == '\0' || text[1] == '\0')) {
        return luaL_error(lua, "JSON parser does not support UTF-16 or UTF-32");
    }
    json_decode(lua, settings_of(lua), text);
    return 1;
}

/* ---- settings: each function takes the arguments that are not nil, and returns what holds ---- */

static struct json_settings *begin_setting(lua_State *lua, int argc) {
    luaL_argcheck(lua, lua_gettop(lua) <= argc, argc + 1, "found too many arguments");
    lua_settop(lua, argc);
    return settings_of(lua);
}

static int exchange_integer(lua_State *lua, int index, int *setting, int least, int most) {
    if (!lua_isnil(lua, index)) {
        const int value = luaL_checkint(lua, index);
        if (value < least || value > most) {
            return luaL_argerror(
                lua, 1, lua_pushfstring(lua, "expected integer between %d and %d", least, most));
        }
        *setting = value;
    }
    lua_pushinteger(lua, *setting);
    return 1;
}

/* The first argument is a boolean, "off", "on" or, if that is allowed, "null". */
static int exchange_switch(lua_State *lua, int *setting, bool allows_null) {
    const char *const words[] = {"off", "on", allows_null ? "null" : NULL, NULL};
    if (lua_isboolean(lua, 1)) {
        *setting = lua_toboolean(lua, 1);
    } else if (!lua_isnil(lua, 1)) {
        *setting = luaL_checkoption(lua, 1, NULL, words);
    }
    if (*setting == JSON_INVALID_NULL) {
        lua_pushliteral(lua, "null");
    } else {
        lua_pushboolean(lua, *setting);
    }
    return 1;
}

static int encode_sparse_array(lua_State *lua) {
    struct json_settings *settings = begin_setting(lua, 3);
    exchange_switch(lua, &settings->sparse_convert, false);
    exchange_integer(lua, 2, &settings->sparse_ratio, 0, INT_MAX);
    exchange_integer(lua, 3, &settings->sparse_safe, 0, INT_MAX);
    return 3;
}

static int encode_max_depth(lua_State *lua) {
    return exchange_integer(lua, 1, &begin_setting(lua, 1)->encode_max_depth, 1, INT_MAX);
}

static int decode_max_depth(lua_State *lua) {
    return exchange_integer(lua, 1, &begin_setting(lua, 1)->decode_max_depth, 1, INT_MAX);
}

static int encode_number_precision(lua_State *lua) {
    return exchange_integer(lua, 1, &begin_setting(lua, 1)->precision, 1, MOST_PRECISION);
}

static int encode_keep_buffer(lua_State *lua) {
    return exchange_switch(lua, &begin_setting(lua, 1)->keep_buffer, false);
}

static int encode_invalid_numbers(lua_State *lua) {
    return exchange_switch(lua, &begin_setting(lua, 1)->encode_invalid_numbers, true);
}

static int decode_invalid_numbers(lua_State *lua) {
    return exchange_switch(lua, &begin_setting(lua, 1)->decode_invalid_numbers, false);
}

static int decode_array_with_array_mt(lua_State *lua) {
    return exchange_switch(lua, &begin_setting(lua, 1)->marks_arrays, false);
}

/* ---- the table ------------------------------------------------------------------------------- */

static int new_table(lua_State *lua);

/* Pushes a table whose functions have the value on top as their upvalue. */
static int push_table(lua_State *lua) {
    static const luaL_Reg functions[] = {{"encode", encode},
                                         {"decode", decode},
                                         {"encode_sparse_array", encode_sparse_array},
                                         {"encode_max_depth", encode_max_depth},
                                         {"decode_max_depth", decode_max_depth},
                                         {"encode_number_precision", encode_number_precision},
                                         {"encode_keep_buffer", encode_keep_buffer},
                                         {"encode_invalid_numbers", encode_invalid_numbers},
                                         {"decode_invalid_numbers", decode_invalid_numbers},
                                         {"decode_array_with_array_mt", decode_array_with_array_mt},
                                         {"new", new_table},
                                         {NULL, NULL}};
    lua_newtable(lua);
    lua_insert(lua, -2);
    luaL_openlib(lua, NULL, functions, 1);
    lua_pushlightuserdata(lua, NULL);
    lua_setfield(lua, -2, "null");
    lua_pushliteral(lua, "cjson");
    lua_setfield(lua, -2, "_NAME");
    lua_pushliteral(lua, "2.1.0");
    lua_setfield(lua, -2, "_VERSION");
    return 1;
}

static int new_table(lua_State *lua) {
    struct json_settings *own = lua_newuserdata(lua, sizeof *own);
    *own = json_default_settings();
    return push_table(lua);
}

int script_open_json(lua_State *lua) {
    lua_pushnil(lua);
    return push_table(lua);
}
