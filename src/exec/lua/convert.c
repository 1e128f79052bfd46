/* Replies of commands become values of Lua, and what a script returns becomes a reply. */
#include <assert.h>
#include <lauxlib.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "exec/lua/script_private.h"
#include "resp/writer.h"

/* ---- from a reply ---------------------------------------------------------------------------- */

struct reader {
    const char *at, *end;
    struct script_run *run;
};

/* Takes a line; the writer has made it, so its end is there. */
static struct resp_slice take_line(struct reader *reader) {
    const char *cr = memchr(reader->at, '\r', (size_t)(reader->end - reader->at));
    assert(cr != NULL && cr + 1 < reader->end);
    struct resp_slice line = {(const uint8_t *)reader->at, (size_t)(cr - reader->at)};
    reader->at = cr + 2;
    return line;
}

static int64_t take_number(struct reader *reader) {
    struct resp_slice line = take_line(reader);
    int64_t number = 0;
    enum rd_err err = text_i64((const char *)line.data, line.len, &number);
    assert(err == RD_OK);
    return err == RD_OK ? number : 0;
}

static struct resp_slice take_bytes(struct reader *reader, int64_t len) {
    assert(len >= 0 && len + 2 <= reader->end - reader->at);
    struct resp_slice bytes = {(const uint8_t *)reader->at, (size_t)len};
    reader->at += len + 2;
    return bytes;
}

static void push_slice(lua_State *lua, struct resp_slice bytes) {
    lua_pushlstring(lua, bytes.len == 0 ? "" : (const char *)bytes.data, bytes.len);
}

/* Makes the text a table with one field. */
static void push_field(lua_State *lua, const char *name, struct resp_slice text) {
    lua_createtable(lua, 0, 1);
    push_slice(lua, text);
    lua_setfield(lua, -2, name);
}

static void push_value(lua_State *lua, struct reader *reader);

static void push_array(lua_State *lua, struct reader *reader, int64_t count) {
    if (count < 0) {
        lua_pushboolean(lua, 0);
        return;
    }
    lua_createtable(lua, (int)count, 0);
    for (int i = 1; i <= count; i++) {
        push_value(lua, reader);
        lua_rawseti(lua, -2, i);
    }
}

/* {map={...}} or {set={...}}. A key that is null cannot be one in Lua. */
static void push_keyed(lua_State *lua, struct reader *reader, int64_t count, bool map) {
    lua_createtable(lua, 0, 1);
    lua_createtable(lua, 0, (int)count);
    for (int64_t i = 0; i < count; i++) {
        push_value(lua, reader);
        if (map) {
            push_value(lua, reader);
        } else {
            lua_pushboolean(lua, 1);
        }
        if (lua_isnil(lua, -2)) {
            lua_pop(lua, 2);
        } else {
            lua_rawset(lua, -3);
        }
    }
    lua_setfield(lua, -2, map ? "map" : "set");
}

static void push_double(lua_State *lua, struct reader *reader) {
    struct resp_slice line = take_line(reader);
    lua_createtable(lua, 0, 1);
    lua_pushnumber(lua, strtod((const char *)line.data, NULL)); /* CR ends it */
    lua_setfield(lua, -2, "double");
}

static void push_verbatim(lua_State *lua, struct reader *reader) {
    struct resp_slice bytes = take_bytes(reader, take_number(reader));
    assert(bytes.len >= 4);
    lua_createtable(lua, 0, 1);
    lua_createtable(lua, 0, 2);
    lua_pushlstring(lua, (const char *)bytes.data, 3);
    lua_setfield(lua, -2, "format");
    lua_pushlstring(lua, (const char *)bytes.data + 4, bytes.len - 4);
    lua_setfield(lua, -2, "string");
    lua_setfield(lua, -2, "verbatim_string");
}

static void push_error(lua_State *lua, struct resp_slice text) {
    push_field(lua, "err", text);
    lua_pushboolean(lua, 1);
    lua_setfield(lua, -2, "ignore_error_stats_update"); /* scripts that list its fields see it */
}

static void push_bulk(lua_State *lua, struct reader *reader) {
    int64_t len = take_number(reader);
    if (len < 0) {
        lua_pushboolean(lua, 0);
    } else {
        push_slice(lua, take_bytes(reader, len));
    }
}

static void push_value(lua_State *lua, struct reader *reader) {
    luaL_checkstack(lua, 6, "a reply is nested too deeply");
    script_count_work(lua, reader->run, 0); /* the allocator sees to long strings */
    switch (*reader->at++) {
    case '+':
        push_field(lua, "ok", take_line(reader));
        return;
    case '-':
        push_error(lua, take_line(reader));
        return;
    case ':':
        lua_pushnumber(lua, (lua_Number)take_number(reader));
        return;
    case '$':
        push_bulk(lua, reader);
        return;
    case '*':
        push_array(lua, reader, take_number(reader));
        return;
    case '%':
        push_keyed(lua, reader, take_number(reader), true);
        return;
    case '~':
        push_keyed(lua, reader, take_number(reader), false);
        return;
    case ',':
        push_double(lua, reader);
        return;
    case '(':
        push_field(lua, "big_number", take_line(reader));
        return;
    case '=':
        push_verbatim(lua, reader);
        return;
    case '#':
        lua_pushboolean(lua, take_line(reader).data[0] == 't');
        return;
    case '_':
        (void)take_line(reader);
        lua_pushnil(lua);
        return;
    default:
        assert(!"a type that commands reply");
        lua_pushnil(lua);
    }
}

void script_push_reply(lua_State *lua, struct resp_slice reply) {
    struct reader reader = {(const char *)reply.data, (const char *)reply.data + reply.len,
                            script_running(lua)};
    push_value(lua, &reader);
}

/* ---- to a reply ------------------------------------------------------------------------------ */

struct writing {
    lua_State *lua;
    struct resp_writer w;
    struct script_run *run;
};

static void write_value(struct writing *writing);

/* Lua has doubles only, and replies whole numbers: towards zero. */
static int64_t whole(lua_Number number) {
    const lua_Number edge = 9223372036854775808.0;
    return number >= -edge && number < edge ? (int64_t)number : INT64_MIN;
}

/* Pushes a field of the table on top if it has the type; else pushes nothing. */
static bool push_typed(lua_State *lua, const char *name, int type) {
    lua_pushstring(lua, name);
    lua_rawget(lua, -2);
    if (lua_type(lua, -1) == type) {
        return true;
    }
    lua_pop(lua, 1);
    return false;
}

static void write_array(struct writing *writing) {
    lua_State *lua = writing->lua;
    int count = 0;
    /* A list may be long, and contain itself. */
    script_check_limits(lua);
    for (bool more = true; more; count += more) { /* up to the first nil */
        lua_rawgeti(lua, -1, count + 1);
        more = !lua_isnil(lua, -1);
        lua_pop(lua, 1);
    }
    resp_write_array(&writing->w, (size_t)count);
    for (int i = 1; i <= count; i++) {
        lua_rawgeti(lua, -1, i);
        write_value(writing);
        lua_pop(lua, 1);
    }
}

/* The table on top is a map, or a set: then only its keys count. */
static void write_keyed(struct writing *writing, bool map) {
    lua_State *lua = writing->lua;
    size_t count = 0;
    script_check_limits(lua);
    for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) {
        count++;
    }
    if (map) {
        resp_write_map(&writing->w, count);
    } else {
        resp_write_set(&writing->w, count);
    }
    for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) {
        lua_pushvalue(lua, -2);
        write_value(writing);
        lua_pop(lua, 1);
        if (map) {
            write_value(writing);
        }
    }
}

/* {string=..., format=...}; false: it has not both. */
static bool write_verbatim(struct writing *writing) {
    lua_State *lua = writing->lua;
    if (!push_typed(lua, "string", LUA_TSTRING)) {
        return false;
    }
    lua_insert(lua, -2);
    bool both = push_typed(lua, "format", LUA_TSTRING);
    if (both) {
        size_t len, format_len;
        const char *format = lua_tolstring(lua, -1, &format_len);
        const char *text = lua_tolstring(lua, -3, &len);
        resp_write_verbatim(&writing->w, format_len == 3 ? format : "txt", text, len);
        lua_pop(lua, 1);
    }
    lua_remove(lua, -2);
    return both;
}

static void write_big_number(struct writing *writing) {
    const char *text = lua_tostring(writing->lua, -1);
    size_t sign = text[0] == '-' || text[0] == '+';
    if (text[sign] != '\0' && strspn(text + sign, "0123456789") == strlen(text + sign)) {
        resp_write_big_number(&writing->w, text);
    } else {
        resp_write_error(&writing->w, "ERR a big_number has digits only");
    }
}

/* A table with one of these fields stands for another type than an array. */
static bool write_special(struct writing *writing) {
    lua_State *lua = writing->lua;
    bool done = true;
    if (push_typed(lua, "err", LUA_TSTRING)) {
        resp_write_error(&writing->w, lua_tostring(lua, -1));
    } else if (push_typed(lua, "ok", LUA_TSTRING)) {
        resp_write_simple(&writing->w, lua_tostring(lua, -1));
    } else if (push_typed(lua, "double", LUA_TNUMBER)) {
        resp_write_double(&writing->w, lua_tonumber(lua, -1));
    } else if (push_typed(lua, "map", LUA_TTABLE)) {
        write_keyed(writing, true);
    } else if (push_typed(lua, "set", LUA_TTABLE)) {
        write_keyed(writing, false);
    } else if (push_typed(lua, "big_number", LUA_TSTRING)) {
        write_big_number(writing);
    } else if (push_typed(lua, "verbatim_string", LUA_TTABLE)) {
        done = write_verbatim(writing);
    } else {
        return false;
    }
    lua_pop(lua, 1);
    return done;
}

static void write_table(struct writing *writing) {
    if (!lua_checkstack(writing->lua, 8)) {
        resp_write_error(&writing->w, "ERR reached lua stack limit");
    } else if (!write_special(writing)) {
        write_array(writing);
    }
}

static void write_value(struct writing *writing) {
    lua_State *lua = writing->lua;
    size_t len;
    const char *text;
    script_count_work(lua, writing->run, 0);
    if (buf_len(writing->w.out) > SCRIPT_MOST_REPLY) {
        script_give_up(lua, STOP_MEMORY);
    }
    switch (lua_type(lua, -1)) {
    case LUA_TSTRING:
        text = lua_tolstring(lua, -1, &len);
        resp_write_bulk(&writing->w, text, len);
        return;
    case LUA_TNUMBER:
        resp_write_int(&writing->w, whole(lua_tonumber(lua, -1)));
        return;
    case LUA_TBOOLEAN:
        if (writing->run->proto == 3) { /* else as in RESP2, whatever the client speaks */
            resp_write_bool(&writing->w, lua_toboolean(lua, -1));
        } else if (lua_toboolean(lua, -1)) {
            resp_write_int(&writing->w, 1);
        } else {
            resp_write_null(&writing->w);
        }
        return;
    case LUA_TTABLE:
        write_table(writing);
        return;
    default:
        resp_write_null(&writing->w);
    }
}

void script_write_reply(lua_State *lua, struct buf *out, int proto) {
    struct writing writing = {.lua = lua, .run = script_running(lua)};
    resp_writer_init(&writing.w, out, proto);
    write_value(&writing);
    script_check_err(lua, resp_writer_end(&writing.w));
}
