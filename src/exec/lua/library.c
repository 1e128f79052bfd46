/* What a library finds while it is loaded: redis.register_function, and little else. As in Redis,
 * the other globals exist only while one of its functions runs. */
#include <lauxlib.h>
#include <string.h>
#include <strings.h>

#include "exec/lua/script_private.h"

/* Where the arguments of redis.register_function are on the stack, however they were given. */
enum { NAME = 1, CALLBACK, DESCRIPTION, FLAGS };

/* Raises an error without the line in front of it. */
static int refuse(lua_State *lua, const char *text) {
    lua_pushstring(lua, text);
    return lua_error(lua);
}

/* ---- redis.register_function ----------------------------------------------------------------- */

/* The place of the named argument whose key is below the top. Raises an error if its value, on top,
 * is of the wrong type. */
static int place_of_named(lua_State *lua) {
    static const struct {
        const char *key;
        int place, type;
        const char *wrong;
    } named[] = {
        {"function_name", NAME, LUA_TSTRING,
         "function_name argument given to redis.register_function must be a string"},
        {"callback", CALLBACK, LUA_TFUNCTION,
         "callback argument given to redis.register_function must be a function"},
        {"description", DESCRIPTION, LUA_TSTRING,
         "description argument given to redis.register_function must be a string"},
        {"flags", FLAGS, LUA_TTABLE,
         "flags argument to redis.register_function must be a table representing function flags"},
    };
    if (!lua_isstring(lua, -2)) {
        return refuse(lua, "named argument key given to redis.register_function is not a string");
    }
    const char *key = lua_type(lua, -2) == LUA_TSTRING ? lua_tostring(lua, -2) : "";
    for (size_t i = 0; i < sizeof named / sizeof named[0]; i++) {
        if (strcasecmp(key, named[i].key) == 0) {
            bool fits = named[i].type == LUA_TSTRING ? lua_isstring(lua, -1)
                                                     : lua_type(lua, -1) == named[i].type;
            return fits ? named[i].place : refuse(lua, named[i].wrong);
        }
    }
    return refuse(lua, "unknown argument given to redis.register_function");
}

static void take_named(lua_State *lua) {
    if (!lua_istable(lua, 1)) {
        refuse(lua, "calling redis.register_function with a single argument is only applicable to "
                    "Lua table (representing named arguments).");
    }
    lua_settop(lua, FLAGS + 1);
    for (lua_pushnil(lua); lua_next(lua, 1) != 0;) {
        lua_replace(lua, place_of_named(lua) + 1);
    }
    lua_remove(lua, 1);
    if (lua_isnil(lua, NAME)) {
        refuse(lua, "redis.register_function must get a function name argument");
    }
    if (lua_isnil(lua, CALLBACK)) {
        refuse(lua, "redis.register_function must get a callback argument");
    }
}

static void take_arguments(lua_State *lua) {
    if (lua_gettop(lua) == 1) {
        take_named(lua);
    } else if (lua_gettop(lua) != 2) {
        refuse(lua, "wrong number of arguments to redis.register_function");
    } else if (!lua_isstring(lua, NAME)) {
        refuse(lua, "first argument to redis.register_function must be a string");
    } else if (!lua_isfunction(lua, CALLBACK)) {
        refuse(lua, "second argument to redis.register_function must be a function");
    }
    lua_settop(lua, FLAGS);
}

static unsigned read_flags(lua_State *lua) {
    unsigned flags = 0;
    for (int i = 1; lua_istable(lua, FLAGS); i++) {
        lua_rawgeti(lua, FLAGS, i);
        if (lua_isnil(lua, -1)) {
            break;
        }
        const char *name = lua_isstring(lua, -1) ? lua_tostring(lua, -1) : "";
        unsigned bit = 0;
        while (bit < LIBRARY_FLAG_COUNT && strcasecmp(name, library_flag_name(bit)) != 0) {
            bit++;
        }
        if (bit == LIBRARY_FLAG_COUNT) {
            refuse(lua, "unknown flag given");
        }
        flags |= 1u << bit;
        lua_pop(lua, 1);
    }
    return flags;
}

/* Its upvalue is the table of the library's functions, by name. */
static int register_function(lua_State *lua) {
    struct script_run *run = script_running(lua);
    struct library_function function = {0};
    if (!run->loading) {
        return refuse(lua, "redis.register_function can only be called on FUNCTION LOAD command");
    }
    take_arguments(lua);
    function.flags = read_flags(lua);
    function.name.data = (const uint8_t *)lua_tolstring(lua, NAME, &function.name.len);
    function.description.data =
        (const uint8_t *)lua_tolstring(lua, DESCRIPTION, &function.description.len);
    if (!library_is_name(function.name)) {
        return refuse(lua, LIBRARY_WRONG_NAME);
    }
    lua_pushvalue(lua, NAME);
    lua_rawget(lua, lua_upvalueindex(1));
    if (!lua_isnil(lua, -1)) {
        return refuse(lua, "Function already exists in the library");
    }
    if (run->found != NULL) {
        script_check_err(lua, run->found(run->host->arg, &function));
    }
    lua_settop(lua, CALLBACK);
    lua_rawset(lua, lua_upvalueindex(1));
    return 0;
}

/* ---- the globals ----------------------------------------------------------------------------- */

/* redis.log, whose upvalue is the real one. Silent when a library is loaded only for a call. */
static int log_once(lua_State *lua) {
    const struct script_run *run = script_running(lua);
    if (!run->loading || run->found != NULL) {
        lua_pushvalue(lua, lua_upvalueindex(1));
        lua_insert(lua, 1);
        lua_call(lua, lua_gettop(lua) - 1, 0);
    }
    return 0;
}

/* Replaces the table on top by one that cannot be changed, and raises an error for what it lacks.
 */
static void seal(lua_State *lua) {
    lua_createtable(lua, 0, 1);
    lua_pushcfunction(lua, script_no_such_global);
    lua_setfield(lua, -2, "__index");
    lua_setmetatable(lua, -2);
    script_push_guard(lua);
}

void script_push_library_globals(lua_State *lua, int functions) {
    static const char *const constants[] = {"LOG_DEBUG",   "LOG_VERBOSE",   "LOG_NOTICE",
                                            "LOG_WARNING", "REDIS_VERSION", "REDIS_VERSION_NUM"};
    lua_createtable(lua, 0, 2);
    lua_getglobal(lua, "redis");
    lua_createtable(lua, 0, 8);
    for (size_t i = 0; i < sizeof constants / sizeof constants[0]; i++) {
        lua_getfield(lua, -2, constants[i]);
        lua_setfield(lua, -2, constants[i]);
    }
    lua_getfield(lua, -2, "log");
    lua_pushcclosure(lua, log_once, 1);
    lua_setfield(lua, -2, "log");
    lua_pushvalue(lua, functions);
    lua_pushcclosure(lua, register_function, 1);
    lua_setfield(lua, -2, "register_function");
    lua_remove(lua, -2);
    seal(lua);
    lua_pushvalue(lua, -1);
    lua_setfield(lua, -3, "server");
    lua_setfield(lua, -2, "redis");
    seal(lua);
}
