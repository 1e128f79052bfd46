/* The functions of `string` that take patterns, as in Lua 5.1, with two bounds that Lua's own have
 * not: how deep a pattern may make them go, and how long it may keep them busy.
 *
 * A pattern is made a list of items first. An item that is wrong is an error only when the text
 * leads to it, as in Lua. */
#include <ctype.h>
#include <lauxlib.h>
#include <string.h>

#include "exec/lua/script_private.h"

#define MOST_CAPTURES 32
#define MOST_DEPTH 200
#define LOOK_EVERY 65536 /* steps */
#define FEW_ITEMS 32

enum item_kind {
    ITEM_SET, /* one character of a set */
    ITEM_OPEN,
    ITEM_CLOSE,
    ITEM_PLACE,    /* () */
    ITEM_BALANCE,  /* %bxy */
    ITEM_FRONTIER, /* %f[set] */
    ITEM_AGAIN,    /* %1 */
    ITEM_END,      /* $ at the end */
    ITEM_WRONG,
    ITEM_DONE
};

/* How often a set may match: '\0' for once, else the character behind it. */
struct item {
    enum item_kind kind;
    char often;
    uint8_t first, second; /* BALANCE; AGAIN: the index of the capture */
    const char *wrong;     /* what to say */
    uint64_t set[4];       /* a bit for each character */
};

struct capture {
    const uint8_t *from;
    ptrdiff_t len; /* or one of these */
};
#define CAPTURE_OPEN (-1)
#define CAPTURE_PLACE (-2)

struct matcher {
    lua_State *lua;
    const uint8_t *text, *end;
    const struct item *items;
    struct capture captures[MOST_CAPTURES];
    int capture_count;
    int depth;
    uint32_t steps;
};

/* ---- from a pattern to items ----------------------------------------------------------------- */

static bool in_set(const struct item *item, uint8_t c) {
    return (item->set[c / 64] >> c % 64 & 1) != 0;
}

static void add_range(struct item *item, unsigned from, unsigned to) {
    for (unsigned c = from; c <= to; c++) {
        item->set[c / 64] |= UINT64_C(1) << c % 64;
    }
}

static bool is_of_class(int c, char class) {
    switch (class) {
    case 'a':
        return isalpha(c) != 0;
    case 'c':
        return iscntrl(c) != 0;
    case 'd':
        return isdigit(c) != 0;
    case 'l':
        return islower(c) != 0;
    case 'p':
        return ispunct(c) != 0;
    case 's':
        return isspace(c) != 0;
    case 'u':
        return isupper(c) != 0;
    case 'w':
        return isalnum(c) != 0;
    case 'x':
        return isxdigit(c) != 0;
    default:
        return c == 0; /* z */
    }
}

/* Adds what `%c` stands for: a class, all but a class, or the character itself. */
static void add_escaped(struct item *item, uint8_t c) {
    char class = (char)tolower(c);
    if (c == '\0' || strchr("acdlpsuwxz", class) == NULL) {
        add_range(item, c, c);
        return;
    }
    bool negated = isupper(c) != 0;
    for (int i = 0; i < 256; i++) {
        if (is_of_class(i, class) != negated) {
            add_range(item, (unsigned)i, (unsigned)i);
        }
    }
}

static const uint8_t *mark_wrong(struct item *item, const char *text) {
    item->kind = ITEM_WRONG;
    item->wrong = text;
    return NULL;
}

/* `at` is behind the '['; returns where the set ends, behind the ']', or NULL. */
static const uint8_t *read_set(struct item *item, const uint8_t *at, const uint8_t *end) {
    bool negated = at < end && *at == '^';
    at += negated;
    for (bool first = true; first || at == end || *at != ']'; first = false) {
        if (at == end || (*at == '%' && at + 1 == end)) {
            return mark_wrong(item, "malformed pattern (missing ']')");
        }
        if (*at == '%') {
            add_escaped(item, at[1]);
            at += 2;
        } else if (end - at > 2 && at[1] == '-' && at[2] != ']') {
            add_range(item, at[0], at[2]);
            at += 3;
        } else {
            add_range(item, *at, *at);
            at++;
        }
    }
    for (int i = 0; i < 4 && negated; i++) {
        item->set[i] = ~item->set[i];
    }
    return at + 1;
}

/* What stands behind a '%', where that may be more than a character. `at` is at the '%'. */
static const uint8_t *read_special(struct item *item, const uint8_t *at, const uint8_t *end) {
    if (at[1] == 'b') {
        if (end - at < 4) {
            return mark_wrong(item, "unbalanced pattern");
        }
        item->kind = ITEM_BALANCE;
        item->first = at[2];
        item->second = at[3];
        return at + 4;
    }
    if (at[1] == 'f') {
        item->kind = ITEM_FRONTIER;
        return end - at < 3 || at[2] != '[' ? mark_wrong(item, "missing '[' after '%f' in pattern")
                                            : read_set(item, at + 3, end);
    }
    item->kind = ITEM_AGAIN;
    item->first = (uint8_t)(at[1] - '1');
    return at + 2;
}

/* Reads the item that begins at `at`; returns where the next one does. NULL: it is the last. */
static const uint8_t *read_item(struct item *item, const uint8_t *at, const uint8_t *end) {
    *item = (struct item){.kind = ITEM_SET};
    if (at == end) {
        item->kind = ITEM_DONE;
        return NULL;
    }
    if (*at == '(') {
        bool place = at + 1 < end && at[1] == ')';
        item->kind = place ? ITEM_PLACE : ITEM_OPEN;
        return at + 1 + place;
    }
    if (*at == ')') {
        item->kind = ITEM_CLOSE;
        return at + 1;
    }
    if (*at == '$' && at + 1 == end) {
        item->kind = ITEM_END;
        return at + 1;
    }
    if (*at == '%' && at + 1 == end) {
        return mark_wrong(item, "malformed pattern (ends with '%')");
    }
    if (*at == '%' && (at[1] == 'b' || at[1] == 'f' || isdigit(at[1]))) {
        return read_special(item, at, end);
    }
    if (*at == '[') {
        at = read_set(item, at + 1, end);
    } else if (*at == '%') {
        add_escaped(item, at[1]);
        at += 2;
    } else if (*at == '.') {
        add_range(item, 0, 255);
        at++;
    } else {
        add_range(item, *at, *at);
        at++;
    }
    if (at != NULL && at < end && strchr("*+-?", *at) != NULL) {
        item->often = (char)*at++;
    }
    return at;
}

/* Makes the items of a pattern: `few` where there is room, else memory that Lua frees. One value is
 * pushed either way. */
static const struct item *read_pattern(lua_State *lua, const uint8_t *at, size_t len,
                                       struct item few[FEW_ITEMS]) {
    struct item *items = few;
    const uint8_t *end = at + len;
    if (len + 1 > FEW_ITEMS) {
        items = lua_newuserdata(lua, (len + 1) * sizeof *items);
    } else {
        lua_pushnil(lua);
    }
    for (size_t i = 0; at != NULL; i++) {
        at = read_item(&items[i], at, end);
    }
    return items;
}

/* ---- matching -------------------------------------------------------------------------------- */

static void step(struct matcher *m) {
    if (++m->steps % LOOK_EVERY == 0) {
        script_check_limits(m->lua);
    }
}

/* Returns where the match of `item` and all behind it ends, if there is one at `at`; else NULL. */
static const uint8_t *match(struct matcher *m, const uint8_t *at, const struct item *item);

static const uint8_t *match_deeper(struct matcher *m, const uint8_t *at, const struct item *item) {
    if (++m->depth > MOST_DEPTH) {
        luaL_error(m->lua, "pattern too complex");
    }
    const uint8_t *end = match(m, at, item);
    m->depth--;
    return end;
}

static bool fits(const struct matcher *m, const uint8_t *at, const struct item *item) {
    return at < m->end && in_set(item, *at);
}

/* As many as there are, then fewer. */
static const uint8_t *match_most(struct matcher *m, const uint8_t *at, const struct item *item) {
    const uint8_t *last = at;
    while (fits(m, last, item)) {
        step(m);
        last++;
    }
    for (; last >= at; last--) {
        const uint8_t *end = match_deeper(m, last, item + 1);
        if (end != NULL) {
            return end;
        }
    }
    return NULL;
}

/* As few as will do. */
static const uint8_t *match_least(struct matcher *m, const uint8_t *at, const struct item *item) {
    for (;; at++) {
        const uint8_t *end = match_deeper(m, at, item + 1);
        if (end != NULL || !fits(m, at, item)) {
            return end;
        }
    }
}

static const uint8_t *match_set(struct matcher *m, const uint8_t *at, const struct item *item) {
    bool one = fits(m, at, item);
    switch (item->often) {
    case '*':
        return match_most(m, at, item);
    case '+':
        return one ? match_most(m, at + 1, item) : NULL;
    case '-':
        return match_least(m, at, item);
    default:
        break;
    }
    const uint8_t *end = one ? match_deeper(m, at + 1, item + 1) : NULL; /* '?' */
    return end != NULL ? end : match_deeper(m, at, item + 1);
}

static const uint8_t *match_open(struct matcher *m, const uint8_t *at, const struct item *item) {
    if (m->capture_count == MOST_CAPTURES) {
        luaL_error(m->lua, "too many captures");
    }
    m->captures[m->capture_count++] =
        (struct capture){at, item->kind == ITEM_PLACE ? CAPTURE_PLACE : CAPTURE_OPEN};
    const uint8_t *end = match_deeper(m, at, item + 1);
    m->capture_count -= end == NULL;
    return end;
}

static const uint8_t *match_close(struct matcher *m, const uint8_t *at, const struct item *item) {
    int last = m->capture_count - 1;
    while (last >= 0 && m->captures[last].len != CAPTURE_OPEN) {
        last--;
    }
    if (last < 0) {
        luaL_error(m->lua, "invalid pattern capture");
        return NULL;
    }
    m->captures[last].len = at - m->captures[last].from;
    const uint8_t *end = match_deeper(m, at, item + 1);
    if (end == NULL) {
        m->captures[last].len = CAPTURE_OPEN;
    }
    return end;
}

static const uint8_t *skip_balanced(struct matcher *m, const uint8_t *at, const struct item *item) {
    if (at == m->end || *at != item->first) {
        return NULL;
    }
    size_t open = 1;
    for (at++; at < m->end; at++) {
        step(m);
        if (*at == item->second) {
            if (--open == 0) {
                return at + 1;
            }
        } else if (*at == item->first) {
            open++;
        }
    }
    return NULL;
}

static const uint8_t *skip_again(struct matcher *m, const uint8_t *at, const struct item *item) {
    if (item->first >= m->capture_count || m->captures[item->first].len == CAPTURE_OPEN) {
        luaL_error(m->lua, "invalid capture index");
    }
    const struct capture *capture = &m->captures[item->first];
    size_t len = capture->len < 0 ? SIZE_MAX : (size_t)capture->len;
    script_check_limits(m->lua); /* this one step may compare megabytes */
    bool same = (size_t)(m->end - at) >= len && memcmp(at, capture->from, len) == 0;
    return same ? at + len : NULL;
}

static bool is_frontier(const struct matcher *m, const uint8_t *at, const struct item *item) {
    uint8_t before = at == m->text ? 0 : at[-1], behind = at == m->end ? 0 : *at;
    return !in_set(item, before) && in_set(item, behind);
}

static const uint8_t *match(struct matcher *m, const uint8_t *at, const struct item *item) {
    for (; at != NULL; item++) {
        step(m);
        switch (item->kind) {
        case ITEM_DONE:
            return at;
        case ITEM_WRONG:
            luaL_error(m->lua, "%s", item->wrong);
            return NULL;
        case ITEM_END:
            return at == m->end ? at : NULL;
        case ITEM_OPEN:
        case ITEM_PLACE:
            return match_open(m, at, item);
        case ITEM_CLOSE:
            return match_close(m, at, item);
        case ITEM_BALANCE:
            at = skip_balanced(m, at, item);
            break;
        case ITEM_AGAIN:
            at = skip_again(m, at, item);
            break;
        case ITEM_FRONTIER:
            at = is_frontier(m, at, item) ? at : NULL;
            break;
        case ITEM_SET:
            if (item->often != '\0') {
                return match_set(m, at, item);
            }
            at = fits(m, at, item) ? at + 1 : NULL;
        }
    }
    return NULL;
}

/* The match at `at` itself. */
static const uint8_t *match_at(struct matcher *m, const uint8_t *at) {
    m->capture_count = 0;
    m->depth = 0;
    return match(m, at, m->items);
}

/* ---- captures -------------------------------------------------------------------------------- */

/* Without captures number 0 is the whole match, from `from` to `to`. */
static void push_capture(struct matcher *m, int i, const uint8_t *from, const uint8_t *to) {
    if (i >= m->capture_count) {
        if (i != 0) {
            luaL_error(m->lua, "invalid capture index");
        }
        lua_pushlstring(m->lua, (const char *)from, (size_t)(to - from));
    } else if (m->captures[i].len == CAPTURE_PLACE) {
        lua_pushinteger(m->lua, m->captures[i].from - m->text + 1);
    } else if (m->captures[i].len == CAPTURE_OPEN) {
        luaL_error(m->lua, "unfinished capture");
    } else {
        lua_pushlstring(m->lua, (const char *)m->captures[i].from, (size_t)m->captures[i].len);
    }
}

/* `from` NULL: nothing where there are no captures. */
static int push_captures(struct matcher *m, const uint8_t *from, const uint8_t *to) {
    int count = m->capture_count == 0 && from != NULL ? 1 : m->capture_count;
    luaL_checkstack(m->lua, count, "too many captures");
    for (int i = 0; i < count; i++) {
        push_capture(m, i, from, to);
    }
    return count;
}

/* ---- find, match ----------------------------------------------------------------------------- */

/* A string argument; Lua's own functions end a pattern at its first zero. */
static const uint8_t *check_text(lua_State *lua, int index, size_t *len) {
    return (const uint8_t *)luaL_checklstring(lua, index, len);
}

static int find_plain(lua_State *lua, const uint8_t *text, size_t len, size_t from) {
    size_t wanted_len;
    const uint8_t *wanted = check_text(lua, 2, &wanted_len);
    const uint8_t *at =
        wanted_len == 0 ? text + from : memmem(text + from, len - from, wanted, wanted_len);
    if (len > LOOK_EVERY) {
        script_check_limits(lua);
    }
    if (at == NULL) {
        lua_pushnil(lua);
        return 1;
    }
    lua_pushinteger(lua, at - text + 1);
    lua_pushinteger(lua, at - text + (ptrdiff_t)wanted_len);
    return 2;
}

static int search(lua_State *lua, bool find) {
    struct item few[FEW_ITEMS];
    size_t len, pattern_len;
    const uint8_t *text = check_text(lua, 1, &len), *pattern = check_text(lua, 2, &pattern_len);
    ptrdiff_t from = luaL_optinteger(lua, 3, 1);
    from = from < 0 ? from + (ptrdiff_t)len : from - 1;
    from = from<0 ? 0 : from>(ptrdiff_t) len ? (ptrdiff_t)len : from;
    if (find && (lua_toboolean(lua, 4) || strpbrk((const char *)pattern, "^$*+?.([%-") == NULL)) {
        return find_plain(lua, text, len, (size_t)from);
    }
    bool anchored = *pattern == '^';
    pattern_len = strlen((const char *)pattern);
    struct matcher m = {.lua = lua, .text = text, .end = text + len};
    m.items = read_pattern(lua, pattern + anchored, pattern_len - anchored, few);
    for (const uint8_t *at = text + from; at <= m.end; at++) {
        const uint8_t *end = match_at(&m, at);
        if (end != NULL && !find) {
            return push_captures(&m, at, end);
        }
        if (end != NULL) {
            lua_pushinteger(lua, at - text + 1);
            lua_pushinteger(lua, end - text);
            return 2 + push_captures(&m, NULL, NULL);
        }
        if (anchored) {
            break;
        }
    }
    lua_pushnil(lua);
    return 1;
}

static int string_find(lua_State *lua) {
    return search(lua, true);
}

static int string_match(lua_State *lua) {
    return search(lua, false);
}

/* ---- gmatch ---------------------------------------------------------------------------------- */

/* Its values: the text, the pattern, where to go on. */
static int next_match(lua_State *lua) {
    struct item few[FEW_ITEMS];
    size_t len;
    const char *text = lua_tolstring(lua, lua_upvalueindex(1), &len);
    const char *pattern = lua_tostring(lua, lua_upvalueindex(2));
    struct matcher m = {.lua = lua, .text = (const uint8_t *)text};
    m.end = m.text + len;
    m.items = read_pattern(lua, (const uint8_t *)pattern, strlen(pattern), few);
    for (const uint8_t *at = m.text + lua_tointeger(lua, lua_upvalueindex(3)); at <= m.end; at++) {
        const uint8_t *end = match_at(&m, at);
        if (end != NULL) {
            lua_pushinteger(lua, end - m.text + (end == at));
            lua_replace(lua, lua_upvalueindex(3));
            return push_captures(&m, at, end);
        }
    }
    return 0;
}

static int string_gmatch(lua_State *lua) {
    luaL_checkstring(lua, 1);
    luaL_checkstring(lua, 2);
    lua_settop(lua, 2);
    lua_pushinteger(lua, 0);
    lua_pushcclosure(lua, next_match, 3);
    return 1;
}

/* ---- gsub ------------------------------------------------------------------------------------ */

/* Adds the third argument, a string in which %1 is a capture. */
static void add_text(struct matcher *m, luaL_Buffer *out, const uint8_t *from, const uint8_t *to) {
    size_t len;
    const char *text = lua_tolstring(m->lua, 3, &len);
    for (size_t i = 0; i < len; i++) {
        if (text[i] != '%') {
            luaL_addchar(out, text[i]);
            continue;
        }
        i++; /* at the end of the string is a zero */
        step(m);
        if (!isdigit((unsigned char)text[i])) {
            luaL_addchar(out, text[i]);
        } else if (text[i] == '0') {
            luaL_addlstring(out, (const char *)from, (size_t)(to - from));
        } else {
            push_capture(m, text[i] - '1', from, to);
            luaL_addvalue(out);
        }
    }
}

/* Adds what takes the place of a match. */
static void add_replacement(struct matcher *m, luaL_Buffer *out, const uint8_t *from,
                            const uint8_t *to) {
    lua_State *lua = m->lua;
    int type = lua_type(lua, 3);
    if (type == LUA_TNUMBER || type == LUA_TSTRING) {
        add_text(m, out, from, to);
        return;
    }
    if (type == LUA_TFUNCTION) {
        lua_pushvalue(lua, 3);
        lua_call(lua, push_captures(m, from, to), 1);
    } else {
        push_capture(m, 0, from, to);
        lua_gettable(lua, 3);
    }
    if (!lua_toboolean(lua, -1)) {
        lua_pop(lua, 1);
        lua_pushlstring(lua, (const char *)from, (size_t)(to - from));
    } else if (!lua_isstring(lua, -1)) {
        luaL_error(lua, "invalid replacement value (a %s)", luaL_typename(lua, -1));
    }
    luaL_addvalue(out);
}

static int string_gsub(lua_State *lua) {
    struct item few[FEW_ITEMS];
    luaL_Buffer out;
    size_t len;
    const uint8_t *at = check_text(lua, 1, &len);
    const char *pattern = luaL_checkstring(lua, 2);
    int type = lua_type(lua, 3);
    luaL_argcheck(lua,
                  type == LUA_TNUMBER || type == LUA_TSTRING || type == LUA_TFUNCTION ||
                      type == LUA_TTABLE,
                  3, "string/function/table expected");
    lua_Integer most = luaL_optinteger(lua, 4, (lua_Integer)len + 1), count = 0;
    bool anchored = *pattern == '^';
    struct matcher m = {.lua = lua, .text = at, .end = at + len};
    pattern += anchored;
    m.items = read_pattern(lua, (const uint8_t *)pattern, strlen(pattern), few);
    luaL_buffinit(lua, &out);
    while (count < most) {
        const uint8_t *end = match_at(&m, at);
        if (end != NULL) {
            count++;
            add_replacement(&m, &out, at, end);
        }
        if (end != NULL && end > at) {
            at = end;
        } else if (at < m.end) {
            luaL_addchar(&out, (char)*at++);
        } else {
            break;
        }
        if (anchored) {
            break;
        }
    }
    luaL_addlstring(&out, (const char *)at, (size_t)(m.end - at));
    luaL_pushresult(&out);
    lua_pushinteger(lua, count);
    return 2;
}

/* Lua's own takes its time to repeat nothing. */
static int string_rep(lua_State *lua) {
    size_t len;
    const char *text = luaL_checklstring(lua, 1, &len);
    lua_Integer count = luaL_checkinteger(lua, 2);
    luaL_Buffer out;
    luaL_buffinit(lua, &out);
    for (; len > 0 && count > 0; count--) {
        luaL_addlstring(&out, text, len);
    }
    luaL_pushresult(&out);
    return 1;
}

void script_mend_strings(lua_State *lua) {
    static const luaL_Reg functions[] = {{"find", string_find},
                                         {"match", string_match},
                                         {"gmatch", string_gmatch},
                                         {"gfind", string_gmatch},
                                         {"gsub", string_gsub},
                                         {"rep", string_rep},
                                         {NULL, NULL}};
    luaL_register(lua, NULL, functions);
}
