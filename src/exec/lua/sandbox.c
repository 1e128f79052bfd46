/* What scripts find: the libraries of Lua without all that reaches out of the script, and those
 * that Redis adds.
 *
 * A run's globals are empty: a name is looked up in a table of what there is, which gets it from
 * the state's when it is first asked for. A library is seen through an empty table, too, so that no
 * script can change it for others. Only table.insert can write to these guards; until it does, one
 * run after another gets the same ones. */
#include <lauxlib.h>
#include <lua-bitop.h>
#include <lualib.h>
#include <math.h>
#include <string.h>

#include "exec/lua/script_private.h"

#define READ_ONLY "Attempt to modify a readonly table"
#define BYTECODE 27          /* the first byte of a compiled chunk */
#define SORTED_AT_ONCE 65536 /* elements; more are compared by a function, which can be ended */
#define SHORT_BYTES 128      /* of a string that is compared in no time */
#define MOST_MOVED (1 << 23) /* elements; no list in a script's memory has so many */

/* ---- tables that cannot be changed ----------------------------------------------------------- */

static int refuse_change(lua_State *lua) {
    return luaL_error(lua, READ_ONLY);
}

void script_push_guard(lua_State *lua) {
    lua_newtable(lua);
    lua_createtable(lua, 0, 3); /* its metatable */
    lua_pushvalue(lua, -3);
    lua_setfield(lua, -2, "__index");
    lua_rawgeti(lua, LUA_REGISTRYINDEX, script_engine_of(lua)->refusal);
    lua_setfield(lua, -2, "__newindex");
    lua_pushboolean(lua, 0);
    lua_setfield(lua, -2, "__metatable");
    lua_setmetatable(lua, -2);
    lua_replace(lua, -2);
}

/* True if the table at `index` is such a one. */
static bool is_guard(lua_State *lua, int index) {
    if (!lua_getmetatable(lua, index)) {
        return false;
    }
    lua_pushliteral(lua, "__newindex");
    lua_rawget(lua, -2);
    bool guard = lua_tocfunction(lua, -1) == refuse_change;
    lua_pop(lua, 2);
    return guard;
}

static int base_rawset(lua_State *lua) {
    luaL_checktype(lua, 1, LUA_TTABLE);
    luaL_checkany(lua, 2);
    luaL_checkany(lua, 3);
    if (is_guard(lua, 1)) {
        lua_pushliteral(lua, READ_ONLY);
        return lua_error(lua);
    }
    lua_settop(lua, 3);
    lua_rawset(lua, 1);
    return 1;
}

/* ---- functions that trust their numbers ------------------------------------------------------ */

/* Goes on with the library's own function, which is the first value of the one that is running. */
static int call_wrapped(lua_State *lua) {
    return lua_tocfunction(lua, lua_upvalueindex(1))(lua);
}

/* Lua moves the elements behind the position one by one, however far away that is. */
static void check_position(lua_State *lua) {
    luaL_checktype(lua, 1, LUA_TTABLE);
    const int64_t moved = (int64_t)lua_objlen(lua, 1) - luaL_checkint(lua, 2);
    luaL_argcheck(lua, moved < MOST_MOVED, 2, "position out of bounds");
    script_check_limits(lua);
}

static int table_insert(lua_State *lua) {
    if (lua_istable(lua, 1) && is_guard(lua, 1)) {
        script_engine_of(lua)->has_kept = false;
    }
    if (lua_gettop(lua) == 3) {
        check_position(lua);
    }
    return call_wrapped(lua);
}

static int table_remove(lua_State *lua) {
    if (lua_isnumber(lua, 2) && luaL_checkint(lua, 2) > 0) { /* else it moves nothing */
        check_position(lua);
    }
    return call_wrapped(lua);
}

/* In Lua's own the number of results can overflow, and it then writes beyond its stack. */
static int base_unpack(lua_State *lua) {
    luaL_checktype(lua, 1, LUA_TTABLE);
    const int64_t first = luaL_optint(lua, 2, 1);
    const int64_t last = luaL_opt(lua, luaL_checkint, 3, (int)lua_objlen(lua, 1));
    return last - first >= MOST_MOVED ? luaL_error(lua, "too many results to unpack")
                                      : call_wrapped(lua);
}

/* The library's own cannot negate the lowest number of digits. The second value is bit.tobit. */
static int bit_tohex(lua_State *lua) {
    if (lua_isnumber(lua, 2)) {
        lua_pushvalue(lua, lua_upvalueindex(2));
        lua_pushvalue(lua, 2);
        lua_call(lua, 1, 1);
        lua_pushnumber(lua, fmax(lua_tonumber(lua, -1), -8));
        lua_replace(lua, 2);
        lua_pop(lua, 1);
    }
    return call_wrapped(lua);
}

/* ---- functions of Lua that would reach too far ----------------------------------------------- */

/* As Redis's: an error that is a table with a text is that text. */
static int base_pcall(lua_State *lua) {
    luaL_checkany(lua, 1);
    bool fine = lua_pcall(lua, lua_gettop(lua) - 1, LUA_MULTRET, 0) == 0;
    if (!fine && lua_istable(lua, -1)) {
        lua_getfield(lua, -1, "err");
        if (lua_isstring(lua, -1)) {
            lua_replace(lua, -2);
        } else {
            lua_pop(lua, 1);
        }
    }
    lua_pushboolean(lua, fine);
    lua_insert(lua, 1);
    return lua_gettop(lua);
}

/* Calls the handler of a script, which is the first value. When the script is being ended no
 * instruction of that could be counted: this may run within the hook. */
static int handle_error(lua_State *lua) {
    if (script_running(lua)->stop == STOP_NOT) {
        lua_pushvalue(lua, lua_upvalueindex(1));
        lua_insert(lua, 1);
        lua_call(lua, 1, 1);
    }
    return 1;
}

static int base_xpcall(lua_State *lua) {
    luaL_checkany(lua, 2);
    lua_settop(lua, 2);
    lua_pushcclosure(lua, handle_error, 1);
    lua_insert(lua, 1);
    bool fine = lua_pcall(lua, 0, LUA_MULTRET, 1) == 0;
    lua_pushboolean(lua, fine);
    lua_replace(lua, 1);
    return lua_gettop(lua);
}

bool script_compile(lua_State *lua, const char *text, size_t len, const char *name) {
    if (len > 0 && text[0] == BYTECODE) {
        lua_pushliteral(lua, "scripts are text: compiled ones are not loaded");
        return false;
    }
    return luaL_loadbuffer(lua, text, len, name) == 0;
}

static int load_text(lua_State *lua, const char *text, size_t len, const char *name) {
    if (!script_compile(lua, text, len, name)) {
        lua_pushnil(lua);
        lua_insert(lua, -2);
        return 2;
    }
    return 1;
}

static int base_loadstring(lua_State *lua) {
    size_t len;
    const char *text = luaL_checklstring(lua, 1, &len);
    return load_text(lua, text, len, luaL_optstring(lua, 2, text));
}

static int base_load(lua_State *lua) {
    luaL_Buffer all;
    size_t len = 1;
    luaL_checktype(lua, 1, LUA_TFUNCTION);
    const char *name = luaL_optstring(lua, 2, "=(load)");
    luaL_buffinit(lua, &all);
    while (len > 0) {
        lua_pushvalue(lua, 1);
        lua_call(lua, 0, 1);
        if (!lua_isnil(lua, -1) && !lua_isstring(lua, -1)) {
            return luaL_error(lua, "reader function must return a string");
        }
        len = lua_objlen(lua, -1);
        if (len == 0) {
            lua_pop(lua, 1);
        } else {
            luaL_addvalue(&all);
        }
    }
    luaL_pushresult(&all);
    const char *text = lua_tolstring(lua, -1, &len);
    return load_text(lua, text, len, name);
}

/* Only tells: memory is the engine's business, and a collection takes long. */
static int base_collectgarbage(lua_State *lua) {
    static const char *const options[] = {"collect", "stop",     "restart",    "count",
                                          "step",    "setpause", "setstepmul", NULL};
    int option = luaL_checkoption(lua, 1, "collect", options);
    if (strcmp(options[option], "count") == 0) {
        lua_pushnumber(lua, lua_gc(lua, LUA_GCCOUNT, 0) + lua_gc(lua, LUA_GCCOUNTB, 0) / 1024.0);
    } else {
        lua_pushinteger(lua, 0);
    }
    return 1;
}

static int is_less(lua_State *lua) {
    script_check_limits(lua); /* no instruction of Lua comes between */
    lua_pushboolean(lua, lua_lessthan(lua, 1, 2));
    return 1;
}

static int call_watched(lua_State *lua) {
    script_check_limits(lua);
    lua_pushvalue(lua, lua_upvalueindex(1));
    lua_insert(lua, 1);
    lua_call(lua, lua_gettop(lua) - 1, 1);
    return 1;
}

/* A function of a library as the second argument runs no instruction of Lua, which is where the
 * time is looked at. */
static void watch_callback(lua_State *lua) {
    if (lua_iscfunction(lua, 2)) {
        lua_pushvalue(lua, 2);
        lua_pushcclosure(lua, call_watched, 1);
        lua_replace(lua, 2);
    }
}

static int table_for_each(lua_State *lua) {
    watch_callback(lua);
    return call_wrapped(lua);
}

/* True of a short list of numbers and short strings. */
static bool is_sorted_quickly(lua_State *lua) {
    const size_t count = lua_objlen(lua, 1);
    bool quick = count <= SORTED_AT_ONCE;
    for (size_t i = 1; quick && i <= count; i++) {
        lua_rawgeti(lua, 1, (int)i);
        const int type = lua_type(lua, -1);
        quick = type == LUA_TNUMBER || (type == LUA_TSTRING && lua_objlen(lua, -1) <= SHORT_BYTES);
        lua_pop(lua, 1);
    }
    return quick;
}

/* The first value is Lua's own function. */
static int table_sort(lua_State *lua) {
    luaL_checktype(lua, 1, LUA_TTABLE);
    lua_settop(lua, 2);
    script_check_limits(lua);
    watch_callback(lua);
    if (lua_isnil(lua, 2) && !is_sorted_quickly(lua)) {
        lua_pushvalue(lua, lua_upvalueindex(2));
        lua_replace(lua, 2);
    }
    lua_pushvalue(lua, lua_upvalueindex(1));
    lua_insert(lua, 1);
    lua_call(lua, 2, 0);
    return 0;
}

static int os_clock(lua_State *lua) {
    lua_pushnumber(lua, (lua_Number)script_cpu_us(script_engine_of(lua)) / 1e6);
    return 1;
}

/* ---- chance ---------------------------------------------------------------------------------- */

/* A number from 0 on and below 1 (splitmix64). */
static lua_Number next_random(struct script_run *run) {
    uint64_t bits = run->random += UINT64_C(0x9e3779b97f4a7c15);
    bits = (bits ^ bits >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    bits = (bits ^ bits >> 27) * UINT64_C(0x94d049bb133111eb);
    return (lua_Number)((bits ^ bits >> 31) >> 11) / 9007199254740992.0; /* 2^53 */
}

static int math_random(lua_State *lua) {
    lua_Number number = next_random(script_running(lua)), low = 1, high;
    int argc = lua_gettop(lua);
    if (argc == 0) {
        lua_pushnumber(lua, number);
        return 1;
    }
    if (argc > 2) {
        return luaL_error(lua, "wrong number of arguments");
    }
    if (argc == 2) {
        low = (lua_Number)luaL_checkinteger(lua, 1);
    }
    high = (lua_Number)luaL_checkinteger(lua, argc);
    luaL_argcheck(lua, low <= high, argc, "interval is empty");
    lua_pushnumber(lua, floor(number * (high - low + 1)) + low);
    return 1;
}

static int math_randomseed(lua_State *lua) {
    script_running(lua)->random = (uint64_t)luaL_checkinteger(lua, 1);
    return 0;
}

/* ---- a state's libraries --------------------------------------------------------------------- */

static void open_library(lua_State *lua, lua_CFunction open, const char *name) {
    lua_pushcfunction(lua, open);
    lua_pushstring(lua, name);
    lua_call(lua, 1, 0);
}

/* Sets a field of the table on top to a function that has the old one as its first value. */
static void wrap(lua_State *lua, const char *name, lua_CFunction function) {
    lua_getfield(lua, -1, name);
    lua_pushcfunction(lua, is_less);
    lua_pushcclosure(lua, function, 2);
    lua_setfield(lua, -2, name);
}

static void mend_libraries(lua_State *lua) {
    static const luaL_Reg base[] = {{"pcall", base_pcall},
                                    {"xpcall", base_xpcall},
                                    {"load", base_load},
                                    {"loadstring", base_loadstring},
                                    {"rawset", base_rawset},
                                    {"collectgarbage", base_collectgarbage},
                                    {NULL, NULL}};
    static const luaL_Reg math[] = {
        {"random", math_random}, {"randomseed", math_randomseed}, {NULL, NULL}};
    static const char *const absent[] = {"dofile",  "loadfile", "print",    "require", "module",
                                         "getfenv", "setfenv",  "newproxy", "package", "_G"};
    lua_pushvalue(lua, LUA_GLOBALSINDEX);
    luaL_register(lua, NULL, base);
    wrap(lua, "unpack", base_unpack);
    for (size_t i = 0; i < sizeof absent / sizeof absent[0]; i++) {
        lua_pushnil(lua);
        lua_setfield(lua, -2, absent[i]);
    }
    lua_getfield(lua, -1, "math");
    luaL_register(lua, NULL, math);
    lua_pop(lua, 1);
    lua_getfield(lua, -1, "table");
    wrap(lua, "sort", table_sort);
    wrap(lua, "foreach", table_for_each);
    wrap(lua, "foreachi", table_for_each);
    wrap(lua, "insert", table_insert);
    wrap(lua, "remove", table_remove);
    lua_pop(lua, 1);
    lua_getfield(lua, -1, "bit");
    lua_getfield(lua, -1, "tohex");
    lua_getfield(lua, -2, "tobit");
    lua_pushcclosure(lua, bit_tohex, 2);
    lua_setfield(lua, -2, "tohex");
    lua_pop(lua, 1);
    lua_getfield(lua, -1, "string");
    script_mend_strings(lua);
    lua_pop(lua, 2);
    lua_pushliteral(lua, "");
    lua_getmetatable(lua, -1);
    lua_pushboolean(lua, 0);
    lua_setfield(lua, -2, "__metatable");
    lua_pop(lua, 2);
}

void script_open_libraries(lua_State *lua) {
    open_library(lua, luaopen_base, "");
    open_library(lua, luaopen_table, LUA_TABLIBNAME);
    open_library(lua, luaopen_string, LUA_STRLIBNAME);
    open_library(lua, luaopen_math, LUA_MATHLIBNAME);
    open_library(lua, luaopen_bit, "bit");
    mend_libraries(lua);
    script_open_json(lua);
    lua_setglobal(lua, "cjson");
    script_open_redis(lua);
    lua_pushvalue(lua, -1);
    lua_setglobal(lua, "server"); /* Valkey's name for it */
    lua_setglobal(lua, "redis");
    script_open_msgpack(lua);
    lua_setglobal(lua, "cmsgpack");
    script_open_struct(lua);
    lua_setglobal(lua, "struct");
    lua_createtable(lua, 0, 1);
    lua_pushcfunction(lua, os_clock);
    lua_setfield(lua, -2, "clock");
    lua_setglobal(lua, "os");
}

/* ---- a run's globals ------------------------------------------------------------------------- */

int script_no_such_global(lua_State *lua) {
    return luaL_error(lua, "Script attempted to access nonexistent global variable '%s'",
                      lua_isstring(lua, 2) ? lua_tostring(lua, 2) : luaL_typename(lua, 2));
}

/* Replaces the library on top by a guard: the same one under each of its names, as long as the
 * table of what there is, at 1, lasts. */
static void guard_library(lua_State *lua) {
    const int library = lua_gettop(lua);
    lua_pushvalue(lua, library);
    lua_rawget(lua, 1);
    if (lua_isnil(lua, -1)) {
        lua_pushvalue(lua, library);
        script_push_guard(lua);
        lua_pushvalue(lua, library);
        lua_pushvalue(lua, -2);
        lua_rawset(lua, 1);
    }
    lua_replace(lua, library);
    lua_settop(lua, library);
}

/* __index of the table of what there is: (table, name). */
static int find_global(lua_State *lua) {
    lua_settop(lua, 2);
    lua_pushvalue(lua, 2);
    lua_rawget(lua, LUA_ENVIRONINDEX); /* the state's globals */
    if (lua_isnil(lua, -1)) {
        return script_no_such_global(lua);
    }
    if (lua_istable(lua, -1)) {
        guard_library(lua);
    }
    lua_pushvalue(lua, 2);
    lua_pushvalue(lua, -2);
    lua_rawset(lua, 1);
    return 1;
}

void script_prepare_globals(lua_State *lua) {
    struct script_engine *engine = script_engine_of(lua);
    lua_pushcfunction(lua, refuse_change);
    engine->refusal = luaL_ref(lua, LUA_REGISTRYINDEX);
    lua_createtable(lua, 0, 1);
    lua_pushcfunction(lua, find_global);
    lua_setfield(lua, -2, "__index");
    engine->finder = luaL_ref(lua, LUA_REGISTRYINDEX);
    lua_pushboolean(lua, 0); /* holds the places for renew_globals */
    engine->kept = luaL_ref(lua, LUA_REGISTRYINDEX);
    lua_pushboolean(lua, 0);
    engine->kept_names = luaL_ref(lua, LUA_REGISTRYINDEX);
    engine->has_kept = false;
}

void script_push_list(lua_State *lua, const struct resp_slice *items, size_t count) {
    lua_createtable(lua, (int)count, 0);
    for (size_t i = 0; i < count; i++) {
        lua_pushlstring(lua, items[i].len == 0 ? "" : (const char *)items[i].data, items[i].len);
        lua_rawseti(lua, -2, (int)i + 1);
    }
}

static void renew_globals(lua_State *lua) {
    struct script_engine *engine = script_engine_of(lua);
    lua_createtable(lua, 0, 8); /* what there is */
    lua_rawgeti(lua, LUA_REGISTRYINDEX, engine->finder);
    lua_setmetatable(lua, -2);
    lua_pushvalue(lua, -1);
    script_push_guard(lua);
    lua_pushvalue(lua, -1);
    lua_setfield(lua, -3, "_G");
    lua_rawseti(lua, LUA_REGISTRYINDEX, engine->kept);
    lua_rawseti(lua, LUA_REGISTRYINDEX, engine->kept_names);
    engine->has_kept = true;
}

void script_push_globals(lua_State *lua, const struct script_order *order) {
    const struct script_engine *engine = script_engine_of(lua);
    if (!engine->has_kept) {
        renew_globals(lua);
    }
    lua_rawgeti(lua, LUA_REGISTRYINDEX, engine->kept);
    lua_rawgeti(lua, LUA_REGISTRYINDEX, engine->kept_names);
    if (order->function.len == 0) {
        script_push_list(lua, order->keys, order->key_count);
        script_push_list(lua, order->args, order->arg_count);
    } else { /* a function gets them as arguments */
        lua_pushnil(lua);
        lua_pushnil(lua);
    }
    lua_setfield(lua, -3, "ARGV");
    lua_setfield(lua, -2, "KEYS");
    lua_pop(lua, 1);
}
