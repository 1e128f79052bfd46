/* The table `cmsgpack` of scripts: values as MessagePack, with the choices that Redis's has: a
 * table whose keys are 1, 2, 3... is an array, a whole number is an integer, and what has no
 * counterpart is nil. */
#include <lauxlib.h>
#include <string.h>

#include "exec/lua/script_private.h"

#define MOST_NESTED 16 /* tables; deeper ones are nil */

/* ---- pack ------------------------------------------------------------------------------------ */

struct packer {
    lua_State *lua;
    struct script_run *run;
};

static void add_bytes(struct packer *packer, const void *bytes, size_t len) {
    script_add_scratch(packer->lua, packer->run, bytes, len);
}

/* A byte, and behind it `bytes` of `number`, the highest first. */
static void add_head(struct packer *packer, unsigned code, uint64_t number, int bytes) {
    uint8_t head[9] = {(uint8_t)code};
    for (int i = 0; i < bytes; i++) {
        head[bytes - i] = (uint8_t)(number >> 8 * i);
    }
    add_bytes(packer, head, (size_t)bytes + 1);
}

static void add_integer(struct packer *packer, int64_t number) {
    uint64_t bits = (uint64_t)number;
    unsigned width; /* 1, 2, 4, 8 bytes */
    if (number >= -32 && number <= 127) {
        add_head(packer, (unsigned)(bits & 0xff), 0, 0);
    } else if (number >= 0) {
        width = (number > UINT8_MAX) + (number > UINT16_MAX) + (number > UINT32_MAX);
        add_head(packer, 0xcc + width, bits, 1 << width);
    } else {
        width = (number < INT8_MIN) + (number < INT16_MIN) + (number < INT32_MIN);
        add_head(packer, 0xd0 + width, bits, 1 << width);
    }
}

static void add_number(struct packer *packer, lua_Number number) {
    const lua_Number edge = 9223372036854775808.0; /* 2^63 */
    if (number >= -edge && number < edge && (lua_Number)(int64_t)number == number) {
        add_integer(packer, (int64_t)number);
        return;
    }
    float single = (float)number;
    uint32_t few;
    uint64_t many;
    memcpy(&few, &single, sizeof few);
    memcpy(&many, &number, sizeof many);
    if ((lua_Number)single == number) {
        add_head(packer, 0xca, few, 4);
    } else {
        add_head(packer, 0xcb, many, 8);
    }
}

static void add_string(struct packer *packer) {
    size_t len;
    const char *text = lua_tolstring(packer->lua, -1, &len);
    if (len < 32) {
        add_head(packer, 0xa0 | (unsigned)len, 0, 0);
    } else if (len <= UINT8_MAX) {
        add_head(packer, 0xd9, len, 1);
    } else if (len <= UINT16_MAX) {
        add_head(packer, 0xda, len, 2);
    } else {
        add_head(packer, 0xdb, len, 4);
    }
    add_bytes(packer, text, len);
}

/* Counts the elements of the table on top; *array: their keys are 1, 2, 3... */
static size_t count_elements(lua_State *lua, bool *array) {
    size_t count = 0;
    lua_Number highest = 0;
    *array = true;
    script_check_limits(lua); /* a table may have a million empty places */
    for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) {
        lua_Number key = lua_type(lua, -2) == LUA_TNUMBER ? lua_tonumber(lua, -2) : 0;
        *array = *array && key > 0 && key < INT32_MAX && key == (lua_Number)(int64_t)key;
        highest = key > highest ? key : highest;
        count++;
    }
    *array = *array && highest == (lua_Number)count;
    return count;
}

static void add_count(struct packer *packer, size_t count, unsigned few, unsigned many) {
    if (count < 16) {
        add_head(packer, few | (unsigned)count, 0, 0);
    } else if (count <= UINT16_MAX) {
        add_head(packer, many, count, 2);
    } else {
        add_head(packer, many + 1, count, 4);
    }
}

static void add_value(struct packer *packer, int depth);

static void add_table(struct packer *packer, int depth) {
    lua_State *lua = packer->lua;
    bool array;
    size_t count = count_elements(lua, &array);
    if (array) {
        add_count(packer, count, 0x90, 0xdc);
        for (size_t i = 1; i <= count; i++) {
            lua_rawgeti(lua, -1, (int)i);
            add_value(packer, depth + 1);
        }
        return;
    }
    add_count(packer, count, 0x80, 0xde);
    for (lua_pushnil(lua); lua_next(lua, -2) != 0;) {
        lua_pushvalue(lua, -2);
        add_value(packer, depth + 1);
        add_value(packer, depth + 1);
    }
}

/* Packs the value on top and pops it. */
static void add_value(struct packer *packer, int depth) {
    lua_State *lua = packer->lua;
    luaL_checkstack(lua, 5, "a value is nested too deeply");
    int type = lua_type(lua, -1);
    if (type == LUA_TSTRING) {
        add_string(packer);
    } else if (type == LUA_TNUMBER) {
        add_number(packer, lua_tonumber(lua, -1));
    } else if (type == LUA_TBOOLEAN) {
        add_head(packer, lua_toboolean(lua, -1) ? 0xc3 : 0xc2, 0, 0);
    } else if (type == LUA_TTABLE && depth < MOST_NESTED) {
        add_table(packer, depth);
    } else {
        add_head(packer, 0xc0, 0, 0);
    }
    lua_pop(lua, 1);
}

static int pack(lua_State *lua) {
    struct packer packer = {.lua = lua, .run = script_running(lua)};
    int argc = lua_gettop(lua);
    if (argc == 0) {
        return luaL_argerror(lua, 0, "MessagePack pack needs input.");
    }
    script_clear_scratch(packer.run);
    for (int i = 1; i <= argc; i++) {
        luaL_checkstack(lua, 1, "too many values");
        lua_pushvalue(lua, i);
        add_value(&packer, 0);
    }
    script_push_scratch(lua, packer.run);
    return 1;
}

/* ---- unpack ---------------------------------------------------------------------------------- */

struct unpacker {
    lua_State *lua;
    const uint8_t *at, *end;
    struct script_run *run;
};

static const uint8_t *take_bytes(struct unpacker *unpacker, size_t len) {
    const uint8_t *at = unpacker->at;
    if ((size_t)(unpacker->end - at) < len) {
        luaL_error(unpacker->lua, "Missing bytes in input.");
    }
    unpacker->at += len;
    script_count_work(unpacker->lua, unpacker->run, len);
    return at;
}

static uint64_t take_number(struct unpacker *unpacker, size_t bytes) {
    const uint8_t *at = take_bytes(unpacker, bytes);
    uint64_t number = 0;
    for (size_t i = 0; i < bytes; i++) {
        number = number << 8 | at[i];
    }
    return number;
}

static void push_string(struct unpacker *unpacker, size_t len) {
    const uint8_t *at = take_bytes(unpacker, len);
    lua_pushlstring(unpacker->lua, (const char *)at, len);
}

static void push_float(struct unpacker *unpacker, bool single) {
    uint64_t many = take_number(unpacker, single ? 4 : 8);
    uint32_t few = (uint32_t)many;
    float small;
    lua_Number number;
    memcpy(&small, &few, sizeof small);
    memcpy(&number, &many, sizeof number);
    lua_pushnumber(unpacker->lua, single ? (lua_Number)small : number);
}

static void push_value(struct unpacker *unpacker);

static void push_array(struct unpacker *unpacker, size_t count) {
    lua_newtable(unpacker->lua);
    for (size_t i = 1; i <= count; i++) {
        push_value(unpacker);
        lua_rawseti(unpacker->lua, -2, (int)i);
    }
}

static void push_map(struct unpacker *unpacker, size_t count) {
    lua_newtable(unpacker->lua);
    for (size_t i = 0; i < count; i++) {
        push_value(unpacker);
        push_value(unpacker);
        lua_settable(unpacker->lua, -3);
    }
}

/* The codes from 0xc0 to 0xdf. */
static void push_coded(struct unpacker *unpacker, unsigned code) {
    lua_State *lua = unpacker->lua;
    size_t width = (size_t)1 << (code & 3); /* of an integer */
    uint64_t number;
    switch (code) {
    case 0xc0:
        lua_pushnil(lua);
        return;
    case 0xc2:
    case 0xc3:
        lua_pushboolean(lua, code == 0xc3);
        return;
    case 0xca:
    case 0xcb:
        push_float(unpacker, code == 0xca);
        return;
    case 0xcc:
    case 0xcd:
    case 0xce:
    case 0xcf: /* what has 64 bits is signed, in Redis, too */
        lua_pushnumber(lua, (lua_Number)(int64_t)take_number(unpacker, width));
        return;
    case 0xd0:
    case 0xd1:
    case 0xd2:
    case 0xd3:
        number = take_number(unpacker, width) << (64 - 8 * width);
        lua_pushnumber(lua, (lua_Number)((int64_t)number >> (64 - 8 * width)));
        return;
    case 0xd9:
        push_string(unpacker, take_number(unpacker, 1));
        return;
    case 0xda:
        push_string(unpacker, take_number(unpacker, 2));
        return;
    case 0xdb:
        push_string(unpacker, take_number(unpacker, 4));
        return;
    case 0xdc:
        push_array(unpacker, take_number(unpacker, 2));
        return;
    case 0xdd:
        push_array(unpacker, take_number(unpacker, 4));
        return;
    case 0xde:
        push_map(unpacker, take_number(unpacker, 2));
        return;
    case 0xdf:
        push_map(unpacker, take_number(unpacker, 4));
        return;
    default:
        luaL_error(lua, "Bad data format in input.");
    }
}

static void push_value(struct unpacker *unpacker) {
    lua_State *lua = unpacker->lua;
    luaL_checkstack(lua, 5, "a value is nested too deeply");
    unsigned code = *take_bytes(unpacker, 1);
    if (code < 0x80 || code >= 0xe0) {
        lua_pushnumber(lua, (lua_Number)(int8_t)code);
    } else if (code < 0x90) {
        push_map(unpacker, code & 15);
    } else if (code < 0xa0) {
        push_array(unpacker, code & 15);
    } else if (code < 0xc0) {
        push_string(unpacker, code & 31);
    } else {
        push_coded(unpacker, code);
    }
}

/* Returns up to `limit` values (0: all) from `offset` on; in front of them, if `tells`, where it
 * would go on: -1 at the end. */
static int unpack_some(lua_State *lua, lua_Integer limit, lua_Integer offset, bool tells) {
    size_t len;
    const uint8_t *data = (const uint8_t *)luaL_checklstring(lua, 1, &len);
    if (offset < 0 || limit < 0) {
        return luaL_error(lua, "Invalid request to unpack with offset of %d and limit of %d.",
                          (int)offset, (int)len);
    }
    if (offset > (lua_Integer)len) {
        return luaL_error(lua, "Start offset %d greater than input length %d.", (int)offset,
                          (int)len);
    }
    struct unpacker unpacker = {lua, data + offset, data + len, script_running(lua)};
    int count = 0;
    lua_settop(lua, 1);
    for (; unpacker.at < unpacker.end && (limit == 0 || count < limit); count++) {
        push_value(&unpacker);
    }
    if (tells) {
        bool all = unpacker.at == unpacker.end;
        lua_pushinteger(lua, all ? -1 : (lua_Integer)(unpacker.at - data));
        lua_insert(lua, 2);
    }
    return count + tells;
}

static int unpack(lua_State *lua) {
    return unpack_some(lua, 0, 0, false);
}

static int unpack_one(lua_State *lua) {
    return unpack_some(lua, 1, luaL_optinteger(lua, 2, 0), true);
}

static int unpack_limit(lua_State *lua) {
    lua_Integer limit = luaL_checkinteger(lua, 2), offset = luaL_optinteger(lua, 3, 0);
    return unpack_some(lua, limit, offset, limit != 0 || offset != 0);
}

int script_open_msgpack(lua_State *lua) {
    static const luaL_Reg functions[] = {{"pack", pack},
                                         {"unpack", unpack},
                                         {"unpack_one", unpack_one},
                                         {"unpack_limit", unpack_limit},
                                         {NULL, NULL}};
    lua_newtable(lua);
    luaL_register(lua, NULL, functions);
    return 1;
}
