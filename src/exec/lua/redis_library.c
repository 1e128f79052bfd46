/* The table `redis` of scripts. */
#include <lauxlib.h>
#include <string.h>

#include "exec/lua/script_private.h"
#include "resp/double_text.h"

#define FEW_ARGUMENTS 32
#define FEW_NUMBERS 8
#define KEPT_BYTES 65536

/* What INFO says, too: the release of Redis that this is compatible with. */
#define REDIS_VERSION "8.4.0"
#define REDIS_VERSION_NUMBER 0x00080400

/* ---- errors and states as values ------------------------------------------------------------- */

static void push_error(lua_State *lua, const char *text) {
    lua_createtable(lua, 0, 2);
    lua_pushstring(lua, text);
    lua_setfield(lua, -2, "err");
    lua_pushboolean(lua, 1);
    lua_setfield(lua, -2, "ignore_error_stats_update");
}

/* Raises the error, or returns it as redis.pcall does. */
static int fail(lua_State *lua, bool raises, const char *text) {
    push_error(lua, text);
    return raises ? lua_error(lua) : 1;
}

/* Raises an error that says nothing of where it was made: its line comes behind it. */
static int refuse(lua_State *lua, const char *text) {
    lua_pushstring(lua, text);
    return lua_error(lua);
}

static int push_one_field(lua_State *lua, const char *name) {
    lua_createtable(lua, 0, 1);
    lua_insert(lua, -2);
    lua_setfield(lua, -2, name);
    return 1;
}

static bool has_one_string(lua_State *lua) {
    return lua_gettop(lua) == 1 && lua_type(lua, 1) == LUA_TSTRING;
}

static int wrong_argument(lua_State *lua) {
    lua_pushliteral(lua, "ERR wrong number or type of arguments");
    return push_one_field(lua, "err");
}

static int status_reply(lua_State *lua) {
    return has_one_string(lua) ? push_one_field(lua, "ok") : wrong_argument(lua);
}

/* The first word is the error's code; what is only one word gets ERR. */
static int error_reply(lua_State *lua) {
    if (!has_one_string(lua)) {
        return wrong_argument(lua);
    }
    const char *text = lua_tostring(lua, 1);
    text += text[0] == '-';
    size_t len = strlen(text);
    while (len > 0 && (text[len - 1] == '\r' || text[len - 1] == '\n')) {
        len--;
    }
    lua_pushstring(lua, strchr(text, ' ') == NULL ? "ERR " : "");
    lua_pushlstring(lua, text, len);
    lua_concat(lua, 2);
    return push_one_field(lua, "err");
}

/* ---- commands -------------------------------------------------------------------------------- */

/* Room for the arguments of a usual call. Lua allocates for further ones. */
struct arguments {
    struct resp_slice few[FEW_ARGUMENTS];
    char digits[FEW_NUMBERS + 1][DOUBLE_TEXT_BYTES];
    size_t numbers; /* that use `digits` */
};

/* The text of the number at `index`. Lua's own conversion has only 14 digits. */
static struct resp_slice take_number(lua_State *lua, int index, struct arguments *room) {
    const lua_Number number = lua_tonumber(lua, index);
    char *digits = room->digits[room->numbers];
    const size_t len = double_text(number == 0 ? 0 : number, digits); /* not -0 */
    if (room->numbers < FEW_NUMBERS) {
        room->numbers++;
        return (struct resp_slice){(const uint8_t *)digits, len};
    }
    lua_pushlstring(lua, digits, len);
    lua_replace(lua, index);
    return (struct resp_slice){(const uint8_t *)lua_tostring(lua, index), len};
}

/* The arguments of a call, which borrow from `room` and from the stack. NULL: one is neither a
 * string nor a number. */
static const struct resp_slice *take_arguments(lua_State *lua, int argc, struct arguments *room) {
    struct resp_slice *argv =
        argc <= FEW_ARGUMENTS ? room->few : lua_newuserdata(lua, (size_t)argc * sizeof *argv);
    room->numbers = 0;
    for (int i = 0; i < argc; i++) {
        const int type = lua_type(lua, i + 1);
        if (type == LUA_TSTRING) {
            argv[i].data = (const uint8_t *)lua_tolstring(lua, i + 1, &argv[i].len);
        } else if (type == LUA_TNUMBER) {
            argv[i] = take_number(lua, i + 1, room);
        } else {
            return NULL;
        }
    }
    return argv;
}

static int run_command(lua_State *lua, bool raises) {
    struct script_run *run = script_running(lua);
    struct arguments room;
    int argc = lua_gettop(lua);
    if (argc == 0) {
        return fail(lua, raises,
                    "ERR Please specify at least one argument for this redis lib call");
    }
    const struct resp_slice *argv = take_arguments(lua, argc, &room);
    if (argv == NULL) {
        return fail(lua, raises, "ERR Lua redis lib command arguments must be strings or integers");
    }
    script_check_limits(lua);
    buf_reset(&run->said, KEPT_BYTES);
    script_check_err(lua,
                     run->host->call(run->host->arg, argv, (size_t)argc, run->proto, &run->said));
    lua_settop(lua, 0); /* the arguments may have filled the stack */
    script_push_reply(lua, resp_slice_of(&run->said));
    return raises && buf_data(&run->said)[0] == '-' ? lua_error(lua) : 1;
}

static int call(lua_State *lua) {
    return run_command(lua, true);
}

static int protected_call(lua_State *lua) {
    return run_command(lua, false);
}

static int acl_check_cmd(lua_State *lua) {
    struct script_run *run = script_running(lua);
    struct arguments room;
    int argc = lua_gettop(lua);
    if (argc == 0) {
        return refuse(lua, "Please specify at least one argument for this redis lib call");
    }
    const struct resp_slice *argv = take_arguments(lua, argc, &room);
    if (argv == NULL) {
        return refuse(lua, "redis.acl_check_cmd() arguments must be strings or integers");
    }
    if (!run->host->knows(run->host->arg, argv, (size_t)argc)) {
        return refuse(lua, "Invalid command passed to redis.acl_check_cmd()");
    }
    lua_pushboolean(lua, run->host->allows(run->host->arg, argv, (size_t)argc));
    return 1;
}

/* ---- the rest -------------------------------------------------------------------------------- */

static int sha1hex(lua_State *lua) {
    char name[SCRIPT_SHA_HEX + 1];
    struct resp_slice text;
    if (lua_gettop(lua) != 1) {
        return refuse(lua, "wrong number of arguments");
    }
    text.data = (const uint8_t *)lua_tolstring(lua, 1, &text.len);
    script_name(text, name);
    lua_pushstring(lua, name);
    return 1;
}

static int write_log(lua_State *lua) {
    struct script_run *run = script_running(lua);
    int argc = lua_gettop(lua);
    luaL_Buffer text;
    if (argc < 2) {
        return refuse(lua, "redis.log() requires two arguments or more.");
    }
    if (!lua_isnumber(lua, 1)) {
        return refuse(lua, "First argument must be a number (log level).");
    }
    int level = (int)lua_tointeger(lua, 1);
    if (level < 0 || level > 3) {
        return refuse(lua, "Invalid debug level.");
    }
    luaL_buffinit(lua, &text);
    for (int i = 2; i <= argc; i++) {
        if (lua_isstring(lua, i)) {
            luaL_addlstring(&text, " ", i > 2);
            lua_pushvalue(lua, i);
            luaL_addvalue(&text);
        }
    }
    luaL_pushresult(&text);
    struct resp_slice line;
    line.data = (const uint8_t *)lua_tolstring(lua, -1, &line.len);
    run->host->log(run->host->arg, level, line);
    return 0;
}

static int set_proto(lua_State *lua) {
    if (lua_gettop(lua) != 1) {
        return refuse(lua, "redis.setresp() requires one argument.");
    }
    lua_Number proto = lua_tonumber(lua, 1);
    if (proto != 2 && proto != 3) {
        return refuse(lua, "RESP version must be 2 or 3.");
    }
    script_running(lua)->proto = (int)proto;
    return 0;
}

/* What scripts say about replication has no meaning here: all that they change is replicated. */
static int set_repl(lua_State *lua) {
    if (lua_gettop(lua) != 1) {
        return refuse(lua, "redis.set_repl() requires two arguments.");
    }
    lua_Number flags = lua_tonumber(lua, 1);
    if (flags != 0 && flags != 1 && flags != 2 && flags != 3) {
        return refuse(lua, "Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or "
                           "REPL_NONE.");
    }
    return 0;
}

static int say_true(lua_State *lua) {
    lua_pushboolean(lua, 1);
    return 1;
}

static int say_false(lua_State *lua) {
    lua_pushboolean(lua, 0);
    return 1;
}

static int say_nothing(lua_State *lua) {
    (void)lua;
    return 0;
}

int script_open_redis(lua_State *lua) {
    static const luaL_Reg functions[] = {{"call", call},
                                         {"pcall", protected_call},
                                         {"acl_check_cmd", acl_check_cmd},
                                         {"error_reply", error_reply},
                                         {"status_reply", status_reply},
                                         {"sha1hex", sha1hex},
                                         {"log", write_log},
                                         {"setresp", set_proto},
                                         {"set_repl", set_repl},
                                         {"replicate_commands", say_true},
                                         {"breakpoint", say_false},
                                         {"debug", say_nothing},
                                         {NULL, NULL}};
    static const struct {
        const char *name;
        int value;
    } numbers[] = {{"LOG_DEBUG", 0},  {"LOG_VERBOSE", 1},
                   {"LOG_NOTICE", 2}, {"LOG_WARNING", 3},
                   {"REPL_NONE", 0},  {"REPL_AOF", 1},
                   {"REPL_SLAVE", 2}, {"REPL_REPLICA", 2},
                   {"REPL_ALL", 3},   {"REDIS_VERSION_NUM", REDIS_VERSION_NUMBER}};
    lua_createtable(lua, 0, 24);
    luaL_register(lua, NULL, functions);
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
        lua_pushinteger(lua, numbers[i].value);
        lua_setfield(lua, -2, numbers[i].name);
    }
    lua_pushliteral(lua, REDIS_VERSION);
    lua_setfield(lua, -2, "REDIS_VERSION");
    return 1;
}
