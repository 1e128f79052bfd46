/* The table `struct` of scripts: numbers and strings as the bytes that C has for them, after a
 * format such as ">I2s". */
#include <ctype.h>
#include <lauxlib.h>
#include <string.h>

#include "exec/lua/script_private.h"

#define WIDEST 32 /* bytes of an integer */
#define MOST_ALIGNMENT 8

/* A format as far as it has been read. */
struct format {
    lua_State *lua;
    const char *at;
    bool big; /* the highest byte comes first */
    size_t alignment;
};

/* What comes next: its letter, and how many bytes it has. */
struct option {
    char letter; /* '\0': the format is at its end */
    size_t bytes;
};

static size_t read_number(struct format *format, size_t otherwise) {
    size_t number = 0;
    if (!isdigit((unsigned char)*format->at)) {
        return otherwise;
    }
    for (; isdigit((unsigned char)*format->at); format->at++) {
        number = number * 10 + (size_t)(*format->at - '0');
        if (number > INT32_MAX) {
            luaL_error(format->lua, "integral size overflow");
        }
    }
    return number;
}

static size_t read_width(struct format *format) {
    size_t bytes = read_number(format, sizeof(int));
    if (bytes > WIDEST) {
        luaL_error(format->lua, "integral size %d is larger than limit of %d", (int)bytes, WIDEST);
    }
    return bytes;
}

static void read_alignment(struct format *format) {
    format->alignment = read_number(format, MOST_ALIGNMENT);
    if (format->alignment == 0 || (format->alignment & (format->alignment - 1)) != 0) {
        luaL_error(format->lua, "alignment %d is not a power of 2", (int)format->alignment);
    }
}

static struct option read_option(struct format *format) {
    for (;;) {
        char letter = *format->at;
        format->at += letter != '\0';
        switch (letter) {
        case ' ':
            break;
        case '<':
            format->big = false;
            break;
        case '>':
            format->big = true;
            break;
        case '!':
            read_alignment(format);
            break;
        case '\0':
        case 's':
            return (struct option){letter, 0};
        case 'b':
        case 'B':
        case 'x':
            return (struct option){letter, 1};
        case 'h':
        case 'H':
            return (struct option){letter, sizeof(short)};
        case 'l':
        case 'L':
            return (struct option){letter, sizeof(long)};
        case 'T':
            return (struct option){letter, sizeof(size_t)};
        case 'f':
            return (struct option){letter, sizeof(float)};
        case 'd':
            return (struct option){letter, sizeof(double)};
        case 'i':
        case 'I':
            return (struct option){letter, read_width(format)};
        case 'c':
            return (struct option){letter, read_number(format, 1)};
        default:
            lua_pushfstring(format->lua, "invalid format option '%c'", letter);
            luaL_argerror(format->lua, 1, lua_tostring(format->lua, -1));
        }
    }
}

/* Bytes to leave out at `offset`, so that the option begins where it is aligned. */
static size_t padding(const struct format *format, struct option option, size_t offset) {
    size_t step = option.bytes < format->alignment ? option.bytes : format->alignment;
    return step == 0 || option.letter == 'c' ? 0 : (step - (offset & (step - 1))) & (step - 1);
}

/* ---- pack ------------------------------------------------------------------------------------ */

static void turn(char *bytes, size_t len) {
    for (size_t i = 0; i < len / 2; i++) {
        char other = bytes[i];
        bytes[i] = bytes[len - 1 - i];
        bytes[len - 1 - i] = other;
    }
}

static void add_number(struct format *format, luaL_Buffer *out, struct option option, int arg) {
    char bytes[WIDEST] = {0};
    lua_Number number = luaL_checknumber(format->lua, arg);
    float single = (float)number;
    if (option.letter == 'f') {
        memcpy(bytes, &single, sizeof single);
    } else if (option.letter == 'd') {
        memcpy(bytes, &number, sizeof number);
    } else {
        const lua_Number edge = 9223372036854775808.0; /* 2^63 */
        uint64_t whole = number < 0          ? (uint64_t)(int64_t)(number < -edge ? -edge : number)
                         : number < 2 * edge ? (uint64_t)number
                                             : 0;
        for (size_t i = 0; i < option.bytes && i < sizeof whole; i++) {
            bytes[i] = (char)(whole >> 8 * i);
        }
    }
    if (format->big) {
        turn(bytes, option.bytes);
    }
    luaL_addlstring(out, bytes, option.bytes);
}

static size_t add_string(struct format *format, luaL_Buffer *out, struct option option, int arg) {
    size_t len;
    const char *text = luaL_checklstring(format->lua, arg, &len);
    size_t wanted = option.bytes == 0 ? len : option.bytes;
    luaL_argcheck(format->lua, len >= wanted, arg + 1, "string too short"); /* as Redis counts */
    luaL_addlstring(out, text, wanted);
    if (option.letter == 's') {
        luaL_addchar(out, '\0');
        wanted++;
    }
    return wanted;
}

static int pack(lua_State *lua) {
    struct format format = {.lua = lua, .at = luaL_checkstring(lua, 1), .alignment = 1};
    luaL_Buffer out;
    size_t len = 0;
    int arg = 2;
    lua_pushnil(lua); /* keeps a missing argument apart from the buffer */
    luaL_buffinit(lua, &out);
    for (struct option option; (option = read_option(&format)).letter != '\0';) {
        for (size_t pad = padding(&format, option, len); pad > 0; pad--, len++) {
            luaL_addchar(&out, '\0');
        }
        if (option.letter == 'x') {
            luaL_addchar(&out, '\0');
            len++;
        } else if (option.letter == 's' || option.letter == 'c') {
            len += add_string(&format, &out, option, arg++);
        } else {
            add_number(&format, &out, option, arg++);
            len += option.bytes;
        }
    }
    luaL_pushresult(&out);
    return 1;
}

/* ---- unpack ---------------------------------------------------------------------------------- */

static void push_number(struct format *format, struct option option, const char *at) {
    char bytes[WIDEST];
    memcpy(bytes, at, option.bytes);
    if (format->big) {
        turn(bytes, option.bytes);
    }
    if (option.letter == 'f') {
        float number;
        memcpy(&number, bytes, sizeof number);
        lua_pushnumber(format->lua, (lua_Number)number);
        return;
    }
    if (option.letter == 'd') {
        lua_Number number;
        memcpy(&number, bytes, sizeof number);
        lua_pushnumber(format->lua, number);
        return;
    }
    uint64_t whole = 0;
    size_t used = option.bytes < sizeof whole ? option.bytes : sizeof whole;
    for (size_t i = 0; i < used; i++) {
        whole |= (uint64_t)(uint8_t)bytes[i] << 8 * i;
    }
    bool is_signed = islower((unsigned char)option.letter) != 0;
    if (is_signed && used > 0 && used < sizeof whole && (whole >> (8 * used - 1) & 1) != 0) {
        whole |= ~UINT64_C(0) << 8 * used;
    }
    lua_pushnumber(format->lua, is_signed ? (lua_Number)(int64_t)whole : (lua_Number)whole);
}

/* "c0": its length is the number that was read before it, which it replaces. */
static size_t take_length(struct format *format, int *results) {
    if (*results == 0 || !lua_isnumber(format->lua, -1)) {
        luaL_error(format->lua, "format 'c0' needs a previous size");
    }
    lua_Number len = lua_tonumber(format->lua, -1);
    lua_pop(format->lua, 1);
    --*results;
    return len >= 0 && len < (lua_Number)INT32_MAX ? (size_t)len : SIZE_MAX;
}

static int unpack(lua_State *lua) {
    struct format format = {.lua = lua, .at = luaL_checkstring(lua, 1), .alignment = 1};
    size_t len;
    const char *data = luaL_checklstring(lua, 2, &len);
    lua_Integer from = luaL_optinteger(lua, 3, 1);
    int results = 0;
    luaL_argcheck(lua, from > 0, 3, "offset must be 1 or greater");
    size_t at = (size_t)from - 1;
    lua_settop(lua, 3);
    for (struct option option; (option = read_option(&format)).letter != '\0';) {
        at += padding(&format, option, at);
        luaL_checkstack(lua, 2, "too many results");
        if (option.letter == 'c' && option.bytes == 0) {
            option.bytes = take_length(&format, &results);
        }
        luaL_argcheck(lua, option.bytes <= len && at <= len - option.bytes, 2,
                      "data string too short");
        if (option.letter == 's') {
            const char *end = at == len ? NULL : memchr(data + at, '\0', len - at);
            if (end == NULL) {
                return luaL_error(lua, "unfinished string in data");
            }
            option.bytes = (size_t)(end - (data + at)) + 1;
            lua_pushlstring(lua, data + at, option.bytes - 1);
        } else if (option.letter == 'c') {
            lua_pushlstring(lua, data + at, option.bytes);
        } else if (option.letter != 'x') {
            push_number(&format, option, data + at);
        }
        results += option.letter != 'x';
        at += option.bytes;
    }
    lua_pushinteger(lua, (lua_Integer)at + 1);
    return results + 1;
}

static int size(lua_State *lua) {
    struct format format = {.lua = lua, .at = luaL_checkstring(lua, 1), .alignment = 1};
    size_t len = 0;
    for (struct option option; (option = read_option(&format)).letter != '\0';) {
        if (option.letter == 's' || (option.letter == 'c' && option.bytes == 0)) {
            return luaL_argerror(lua, 1,
                                 option.letter == 's' ? "option 's' has no fixed size"
                                                      : "option 'c0' has no fixed size");
        }
        len += padding(&format, option, len) + option.bytes;
    }
    lua_pushinteger(lua, (lua_Integer)len);
    return 1;
}

int script_open_struct(lua_State *lua) {
    static const luaL_Reg functions[] = {
        {"pack", pack}, {"unpack", unpack}, {"size", size}, {NULL, NULL}};
    lua_newtable(lua);
    luaL_register(lua, NULL, functions);
    return 1;
}
