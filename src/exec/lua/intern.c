/* Interns long strings by a hash of all their bytes.
 *
 * Lua 5.1 keeps one object for each distinct string, and finds it by a hash of at most 32 of its
 * bytes. Long strings that differ in a few places, such as JSON jobs with an id, then share one
 * chain of the string table, and making n of them takes time n^2. LuaJIT has no such weakness, but
 * visits the keys of a table in another order in each process, so that cjson.encode would give
 * different texts for equal tables.
 *
 * So Lua is linked statically, and the linker sends its calls of luaS_newlstr here (configure.ac).
 * Lua still makes and frees every string; this file only chooses the chain. It depends on the first
 * fields of three private structs of Lua 5.1.5, the last of its line, which configure demands. */
#include <assert.h>
#include <lua.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/hash.h"

#define LONG_BYTES 32  /* from this length on Lua's own hash skips bytes */
#define BOTH_WHITES 3u /* the collector's two colours for objects that it has not reached */

/* TString; the bytes follow. */
struct interned {
    struct interned *next;
    uint8_t type, colour, keyword;
    unsigned hash;
    size_t len;
};

/* global_State. */
struct string_table {
    struct interned **chains;
    uint32_t count;
    int chain_count; /* a power of two */
    lua_Alloc allocate;
    void *allocate_arg;
    uint8_t current_white;
};

/* lua_State. */
struct thread_head {
    void *next;
    uint8_t type, colour, status;
    void *top, *base;
    struct string_table *strings;
};

struct interned *intern_by_lua(lua_State *lua, const char *text,
                               size_t len) __asm__("__real_luaS_newlstr");
struct interned *intern_string(lua_State *lua, const char *text,
                               size_t len) __asm__("__wrap_luaS_newlstr");

static struct interned **chain_of(const struct string_table *table, unsigned hash) {
    return &table->chains[hash & ((unsigned)table->chain_count - 1)];
}

static struct interned *find(const struct string_table *table, unsigned hash, const char *text,
                             size_t len) {
    struct interned *at = *chain_of(table, hash);
    while (at != NULL && (at->hash != hash || at->len != len || memcmp(at + 1, text, len) != 0)) {
        at = at->next;
    }
    return at;
}

/* Moves a string that Lua has just made, and nothing refers to yet, to the chain of `hash`. */
static void rehash(const struct string_table *table, struct interned *string, unsigned hash) {
    struct interned **link = chain_of(table, string->hash);
    while (*link != string) {
        link = &(*link)->next;
    }
    *link = string->next;
    string->hash = hash;
    string->next = *chain_of(table, hash);
    *chain_of(table, hash) = string;
}

struct interned *intern_string(lua_State *lua, const char *text, size_t len) {
    if (len < LONG_BYTES) {
        return intern_by_lua(lua, text, len);
    }
    const struct string_table *table = ((const struct thread_head *)(void *)lua)->strings;
    /* No secret seed: the order of a table's keys is to be the same at all nodes. */
    const unsigned hash = (unsigned)hash_xxh64(text, len, 0);
    struct interned *string = find(table, hash, text, len);
    if (string == NULL) {
        string = intern_by_lua(lua, text, len);
        assert(string->type == LUA_TSTRING && string->len == len);
        rehash(table, string, hash);
    } else if ((string->colour & ~table->current_white & BOTH_WHITES) != 0) {
        string->colour ^= BOTH_WHITES; /* it was garbage, and the sweep had not come to it yet */
    }
    return string;
}
