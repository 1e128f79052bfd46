/* exec/lua: limits that no script gets around, runs that know nothing of each other, patterns
 * beside Lua's own, and memory that runs out. Beside Redis:
 * redis-tests/commands/check_scripts.c. */
#include "exec/lua/script.h"

#include <lauxlib.h>
#include <lualib.h>
#include <malloc.h>
#include <stdio.h>
#include <string.h>

#include "base/prng.h"
#include "exec/lua/script_cache.h"
#include "server/script_clock.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define MOST_CPU_US 20000
#define ENOUGH_CPU_US 10000000

/* A store of one number. Its command `kill` does what SCRIPT KILL does. */
struct store {
    int number;
    atomic_bool killed;
};

static enum rd_err call(void *arg, const struct resp_slice *argv, size_t argc, int proto,
                        struct buf *reply) {
    struct store *store = arg;
    (void)proto;
    if (argc == 1 && memcmp(argv[0].data, "incr", 4) == 0) {
        return buf_printf(reply, ":%d\r\n", ++store->number);
    }
    if (argc == 1 && memcmp(argv[0].data, "kill", 4) == 0) {
        store->killed = true;
        return buf_printf(reply, "+OK\r\n");
    }
    if (argc >= 2 && memcmp(argv[0].data, "echo", 4) == 0) {
        enum rd_err err = RD_OK;
        for (size_t i = 1; i < argc && err == RD_OK; i++) {
            err = buf_printf(reply, "%c%.*s%s", i == 1 ? '+' : ' ', (int)argv[i].len,
                             (const char *)argv[i].data, i + 1 == argc ? "\r\n" : "");
        }
        return err;
    }
    return buf_printf(reply, "-ERR Unknown Redis command called from script\r\n");
}

static bool knows(void *arg, const struct resp_slice *argv, size_t argc) {
    (void)arg;
    (void)argc;
    return argv[0].len == 4;
}

static void ignore_log(void *arg, int level, struct resp_slice text) {
    (void)arg;
    (void)level;
    (void)text;
}

static enum rd_err run_for(struct script_engine *engine, const char *body, uint64_t most_us,
                           struct buf *reply, enum script_end *end) {
    struct store store = {0};
    const struct script_order order = {.body = {(const uint8_t *)body, strlen(body)},
                                       .proto = 2,
                                       .seed = 1,
                                       .most_cpu = most_us,
                                       .cancelled = &store.killed};
    const struct script_host host = {&store, call, knows, ignore_log, knows};
    return script_run(engine, &order, &host, reply, end);
}

static enum rd_err run(struct script_engine *engine, const char *body, struct buf *reply,
                       enum script_end *end) {
    return run_for(engine, body, MOST_CPU_US, reply, end);
}

/* Runs it and demands that the reply begins so. */
static void expect_within(struct script_engine *engine, const char *body, uint64_t most_us,
                          const char *wanted) {
    struct buf reply = {0};
    enum script_end end;
    ck_assert_int_eq(run_for(engine, body, most_us, &reply, &end), RD_OK);
    ck_assert_int_eq(buf_append(&reply, "", 1), RD_OK);
    const char *text = (const char *)buf_data(&reply);
    ck_assert_msg(strncmp(text, wanted, strlen(wanted)) == 0, "%s: %.200s", body, text);
    ck_assert_int_eq(end != SCRIPT_ENDED, strstr(text, "-ERR the script was stopped") == text);
    buf_free(&reply);
}

/* The same; one that is to end by itself has time enough. */
static void expect(struct script_engine *engine, const char *body, const char *wanted) {
    const bool is_stopped = strstr(wanted, "was stopped") != NULL;
    expect_within(engine, body, is_stopped ? MOST_CPU_US : ENOUGH_CPU_US, wanted);
}

/* Numbers at the ends of their range, and beside them what must go on working. */
START_TEST(libraries_withstand_their_numbers) {
    static const struct {
        const char *body, *reply;
    } cases[] = {
        {"return bit.tohex(65535, -2^31) .. bit.tohex(10, 2^31)", "$16\r\n0000FFFF0000000A"},
        {"return bit.tohex(171, 2) .. bit.tohex(171, -3) .. bit.tohex(1)", "$13\r\nab0AB00000001"},
        {"return {unpack({1}, 0, 2^31 - 1)}", "-ERR user_script:1: too many results to unpack"},
        {"return {unpack({1}, -2^31)}", "-ERR user_script:1: too many results to unpack"},
        {"return {unpack({1, 2, 3}, 2)}", "*2\r\n:2\r\n:3\r\n"},
        {"table.insert({}, 1 - 2^31, 1)", "-ERR user_script:1: bad argument #2 to 'insert'"},
        {"local t = {2, 3} table.insert(t, 1, 1) table.remove(t, 2) table.remove(t, -2^31) return "
         "t",
         "*2\r\n:1\r\n:3\r\n"},
        {"cjson.encode_sparse_array(true) return cjson.encode({[2e9] = 1})", "$16\r\n{"},
        {"cjson.encode_sparse_array(false, 0) return #cjson.encode({[2e9] = 1, [-1] = 1})", ":23"},
        {"cjson.encode_max_depth(1e4) local t = {} for i = 1, 9000 do t = {t} end return "
         "cjson.encode(t)",
         "-ERR user_script:1: Cannot serialise, excessive nesting (7"},
        {"local t = {} t.a = t t.b = t return cjson.encode(t)",
         "-ERR user_script:1: Cannot serialise, excessive nesting (1001)"},
        {"return table.foreach({'ab'}, tostring)", "$1\r\n1"},
        {"local t = {} for i = 1, 7995 do t[i] = 1 end return redis.pcall(unpack(t))",
         "-ERR Unknown Redis command"},
        {"local t = {} for i = 1, 40 do t[i] = i % 3 == 0 and 'x' .. i or i / 4 "
         "if redis.call('echo', unpack(t)).ok ~= table.concat(t, ' ') then return i end end "
         "return 'all'",
         "$3\r\nall"},
    };
    struct script_engine *engine;
    ck_assert_int_eq(script_engine_new(script_clock_read_us, &engine), RD_OK);
    for (size_t i = 0; i < COUNT(cases); i++) {
        expect(engine, cases[i].body, cases[i].reply);
    }
    script_engine_free(engine);
}
END_TEST

#define STOPPED "-ERR the script was stopped: it "
#define TOO_LONG STOPPED "took more than 20 ms"

START_TEST(what_does_not_end_is_ended) {
    static const struct {
        const char *body, *reply;
    } cases[] = {
        {"while true do end", TOO_LONG},
        {"while true do pcall(function() while true do end end) end", TOO_LONG},
        {"local f = coroutine.wrap(function() while true do end end) while true do pcall(f) end",
         TOO_LONG},
        {"while true do xpcall(error, function() while true do end end) end", TOO_LONG},
        {"xpcall(function() while true do end end, function() while true do end end)", TOO_LONG},
        {"return string.find(string.rep('a', 1e5), string.rep('a-', 100) .. 'b')", TOO_LONG},
        {"while true do string.rep('', 2^31 - 1) end", TOO_LONG},
        {"local a = {} for i = 1, 60 do a = {a, a} end return a", TOO_LONG},
        {"local a = {} for i = 1, 60 do a = {a, a} end return #cjson.encode(a)", TOO_LONG},
        {"while true do collectgarbage() end", TOO_LONG},
        {"local s, t = ('\\0'):rep(1e6), {} for i = 1, 1e4 do t[i] = s end table.sort(t)",
         TOO_LONG},
        {"return #string.gsub(('a'):rep(1e5), '', ('%0'):rep(1e5))", TOO_LONG},
        {"local u = {} for i = 1, 2e4 do u[i] = u end table.sort(u, table.maxn)", TOO_LONG},
        {"local s = 'return {' for i = 0, 29 do s = s .. '[' .. 2^i .. ']=1,' end "
         "table.foreachi(loadstring(s .. '}')(), math.randomseed)",
         TOO_LONG},
        {"while true do redis.pcall('incr') end", TOO_LONG},
        {"local s = 'x' while true do s = s .. s end", STOPPED},
        {"local t, s = {}, string.rep('x', 1e6) for i = 1, 1e4 do t[i] = s end "
         "return #cjson.encode(t)",
         STOPPED},
        {"cjson.encode_sparse_array(false, 0) return #cjson.encode({[2e9] = 1})", STOPPED},
        {"cjson.encode_sparse_array(false, 1, 2e9) return #cjson.encode({[2e9] = 1})", STOPPED},
        {"local function f() return f() + 1 end return f()", "-ERR user_script:1: stack overflow"},
        {"return cmsgpack.unpack(string.rep('\\145', 1e6))", "-ERR user_script:1: stack overflow"},
        {"return cjson.decode(string.rep('[', 1e6))",
         "-ERR user_script:1: Found too many nested data structures"},
        {"return #string.match('a', string.rep('a?', 1e5))",
         "-ERR user_script:1: pattern too complex"},
    };
    struct script_engine *engine;
    ck_assert_int_eq(script_engine_new(script_clock_read_us, &engine), RD_OK);
    for (size_t i = 0; i < COUNT(cases); i++) {
        expect(engine, cases[i].body, cases[i].reply);
        expect(engine, "return redis.call('incr')", ":1\r\n");
    }
    script_engine_free(engine);
}
END_TEST

START_TEST(a_run_leaves_nothing) {
    static const char *const attempts[] = {
        "string.x = 1",
        "redis.x = 1",
        "x = 1",
        "rawset(string, 'x', 1)",
        "rawset(_G, 'x', 1)",
        "KEYS.x = 1 table.insert(string, 'x') table.insert(redis, 'x')",
        "KEYS.x = 1",
        "table.insert(_G, 'x')",
        "coroutine.wrap(table.insert)(string, 1, 'x') error('x')",
        "getmetatable('').__index = {}",
        "getmetatable(string).__index.x = 1",
        "setmetatable(_G, {})",
        "cjson.encode_sparse_array(true, 1, 1) cjson.decode_max_depth(1)",
        "math.randomseed(5)",
        "return loadstring('x = 1')()",
        "coroutine.wrap(function() x = 1 end)()",
    };
    struct script_engine *engine;
    ck_assert_int_eq(script_engine_new(script_clock_read_us, &engine), RD_OK);
    for (size_t i = 0; i < COUNT(attempts); i++) {
        struct buf reply = {0};
        enum script_end end;
        ck_assert_int_eq(run(engine, attempts[i], &reply, &end), RD_OK);
        buf_free(&reply);
        expect(engine,
               "return {rawget(string, 'x') and 1 or 0, #string, #redis + #_G, ('x').x and 1 or 0, "
               "pcall(function() return x end) and 1 or 0, KEYS.x and 1 or 0, "
               "pcall(cjson.encode, {[1000] = 1}) and 1 or 0, #cjson.decode('[[1]]')}",
               "*8\r\n:0\r\n:0\r\n:0\r\n:0\r\n:0\r\n:0\r\n:0\r\n:1\r\n");
    }
    script_engine_free(engine);
}
END_TEST

/* As on a machine that is so busy that the script gets no processor time. */
static uint64_t read_starved_us(enum script_clock clock) {
    return clock == SCRIPT_CLOCK_CPU ? 0 : script_clock_read_us(clock) * 1000;
}

START_TEST(a_script_that_blocks_its_node_ends_by_the_clock) {
    struct script_engine *engine;
    struct store store = {0};
    struct buf reply = {0};
    enum script_end end;
    const struct script_host host = {
        .arg = &store, .call = call, .knows = knows, .log = ignore_log};
    const struct script_order order = {
        .body = resp_slice_text(_i ? "while true do end" : "for i = 1, 2e6 do end"),
        .proto = 2,
        .most_cpu = 1000,
        .blocks_node = _i != 0};
    ck_assert_int_eq(script_engine_new(read_starved_us, &engine), RD_OK);
    ck_assert_int_eq(script_run(engine, &order, &host, &reply, &end), RD_OK);
    ck_assert_int_eq(end, _i ? SCRIPT_LATE : SCRIPT_ENDED);
    buf_free(&reply);
    script_engine_free(engine);
}
END_TEST

/* ---- strings and memory ---------------------------------------------------------------------- */

/* In one chain of the string table these would take minutes, not the ten seconds of `expect`. */
START_TEST(similar_long_strings_are_cheap) {
    struct script_engine *engine;
    ck_assert_int_eq(script_engine_new(script_clock_read_us, &engine), RD_OK);
    expect(engine,
           "local pad, seen, count = ('x'):rep(250), {}, 0 "
           "for i = 100001, 160000 do seen[pad .. i .. pad] = i end "
           "for i = 100001, 160000 do count = count + (seen[pad .. i .. pad] == i and 1 or 0) end "
           "return count",
           ":60000\r\n");
    script_engine_free(engine);
}
END_TEST

/* Equal strings must be one object, whatever is collected or rehashed between their births. */
START_TEST(equal_strings_stay_equal) {
    struct script_engine *engine;
    ck_assert_int_eq(script_engine_new(script_clock_read_us, &engine), RD_OK);
    expect(engine,
           "local kept, wrong = {}, 0 "
           "for i = 1, 1e5 do "
           "  local n = math.random(5000) local text = ('y'):rep(n % 70) .. '-' .. n "
           "  if kept[n] and kept[n] ~= text then wrong = wrong + 1 end "
           "  kept[n] = math.random(3) == 1 and text or nil "
           "  if i % 2e4 == 0 then kept = {} end "
           "end return wrong",
           ":0\r\n");
    script_engine_free(engine);
}
END_TEST

#define TOO_LARGE "-ERR the script was stopped: it needed more than 64 MB"

START_TEST(only_what_is_held_counts_as_memory) {
    static const struct {
        const char *body, *reply;
    } cases[] = {
        {"local s = ('x'):rep(6e6) for i = 1, 40 do local copy = s .. i end return 1", ":1\r\n"},
        {"local s, t = ('x'):rep(1e6), {} for i = 1, 200 do t[i % 60] = s .. i end return 1",
         ":1\r\n"},
        {"local s, t = ('x'):rep(1e6), {} for i = 1, 60 do t[i] = s .. i end "
         "local half = table.concat(t, '', 1, 4) t = nil return #(half .. half .. half):rep(2)",
         ":24000024\r\n"},
        {"local s, t = ('x'):rep(1e6), {} for i = 1, 90 do t[i] = s .. i end return 1", TOO_LARGE},
        {"return coroutine.wrap(function() local s, t = ('x'):rep(1e6), {} "
         "for i = 1, 1e3 do pcall(function() t[i] = s .. i end) end end)()",
         TOO_LARGE},
    };
    struct script_engine *engine;
    ck_assert_int_eq(script_engine_new(script_clock_read_us, &engine), RD_OK);
    expect_within(engine, cases[_i].body, ENOUGH_CPU_US, cases[_i].reply);
    script_engine_free(engine);
}
END_TEST

/* With sanitizers this is 0, and they report leaks themselves. */
static size_t allocated_bytes(void) {
    const struct mallinfo2 info = mallinfo2();
    return info.uordblks + info.hblkhd;
}

/* Each ends with one call that takes several ticks of the system's clock. */
START_TEST(json_is_stopped_and_leaks_nothing) {
    static const char *const bodies[] = {
        "local s = '[' .. ('{},'):rep(1e6) .. '1]' redis.call('kill') return #cjson.decode(s)",
        "local s = '{' .. ('\"a\":1e-300,'):rep(5e5) .. '\"a\":1}' "
        "redis.call('kill') return cjson.decode(s).a",
        "local a, b = {}, {} for i = 1, 400 do a[i] = 1e300 / i b[i] = a end "
        "redis.call('kill') return #cjson.encode(b)",
    };
    const size_t before = allocated_bytes();
    struct script_engine *engine;
    ck_assert_int_eq(script_engine_new(script_clock_read_us, &engine), RD_OK);
    expect_within(engine, bodies[_i], ENOUGH_CPU_US, STOPPED "took more");
    script_engine_free(engine);
    ck_assert_uint_lt(allocated_bytes(), before + (1 << 20));
}
END_TEST

/* ---- conventions ----------------------------------------------------------------------------- */

/* What the Redis of check_scripts is too old for. */
START_TEST(conventions_of_newer_servers) {
    static const struct {
        const char *body, *reply;
    } cases[] = {
        {"return redis.call('echo', 19.99)", "+19.99\r\n"},
        {"return redis.call('echo', 1700000000.123)", "+1700000000.123\r\n"},
        {"return redis.call('echo', 0.1 + 0.2)", "+0.30000000000000004\r\n"},
        {"return redis.call('echo', 2^60)", "+1152921504606846976\r\n"},
        {"return redis.call('echo', 1e22)", "+1e+22\r\n"},
        {"return redis.call('echo', -1 / 0)", "+-inf\r\n"},
        {"return redis.call('echo', tonumber('-0'))", "+0\r\n"},
        {"return server.call('incr') + (server == redis and 1 or 0)", ":2\r\n"},
        {"server.call = nil", "-ERR user_script:1: Attempt to modify a readonly table"},
        {"#!lua\r\nreturn 1\r\n", ":1\r\n"},
        {"#!lua\tflags=no-writes \r\nreturn nil + 1\r\n", "-ERR user_script:2: attempt"},
    };
    struct script_engine *engine;
    ck_assert_int_eq(script_engine_new(script_clock_read_us, &engine), RD_OK);
    expect(engine, cases[_i].body, cases[_i].reply);
    script_engine_free(engine);
}
END_TEST

/* ---- patterns -------------------------------------------------------------------------------- */

static void random_text(struct prng *prng, const char *alphabet, char *out, size_t most) {
    size_t len = prng_below(prng, most);
    for (size_t i = 0; i < len; i++) {
        out[i] = alphabet[prng_below(prng, strlen(alphabet))];
    }
    out[len] = '\0';
}

/* Ours, run as a script; theirs, in a state of its own: the results as text. */
START_TEST(patterns_are_luas) {
    static const char *const calls[] = {"string.find(a, b)", "string.match(a, b)",
                                        "string.gsub(a, b, '<%0>')", "string.find(a, b, 3)",
                                        "string.gsub(a, b, '%1', 2)"};
    struct script_engine *engine;
    struct prng prng;
    prng_seed(&prng, 11);
    ck_assert_int_eq(script_engine_new(script_clock_read_us, &engine), RD_OK);
    lua_State *lua = luaL_newstate();
    ck_assert_ptr_nonnull(lua);
    luaL_openlibs(lua);
    for (int round = 0; round < test_share(4000); round++) {
        char text[16], pattern[12], body[512];
        struct buf reply = {0};
        enum script_end end;
        random_text(&prng, "aab1 .", text, sizeof text);
        random_text(&prng, "aab.%%()[]^$*+-?wdfb1", pattern, sizeof pattern);
        snprintf(body, sizeof body,
                 "local a, b = '%s', '%s' local r = {pcall(function() return %s end)} "
                 "for i = 1, 9 do r[i] = tostring(r[i]) end "
                 "if r[1] == 'false' then return 'error' end return table.concat(r, '|')",
                 text, pattern, calls[prng_below(&prng, COUNT(calls))]);
        ck_assert_int_eq(luaL_dostring(lua, body), 0);
        ck_assert_int_eq(run(engine, body, &reply, &end), RD_OK);
        ck_assert_int_eq(buf_append(&reply, "", 1), RD_OK);
        const char *ours = strchr((const char *)buf_data(&reply), '\n') + 1;
        const char *theirs = lua_tostring(lua, -1);
        ck_assert_msg(strncmp(ours, theirs, strlen(theirs)) == 0, "%s\nours: %s theirs: %s", body,
                      ours, theirs);
        buf_free(&reply);
        lua_settop(lua, 0);
    }
    lua_close(lua);
    script_engine_free(engine);
}
END_TEST

/* What others have packed: read or refused, never more. */
START_TEST(bytes_that_lie) {
    struct script_engine *engine;
    struct prng prng;
    prng_seed(&prng, 12);
    ck_assert_int_eq(script_engine_new(script_clock_read_us, &engine), RD_OK);
    for (int round = 0; round < test_share(2000); round++) {
        char body[512];
        struct buf reply = {0};
        enum script_end end;
        int used = snprintf(body, sizeof body, "local s = '");
        for (size_t i = prng_below(&prng, 20); i > 0; i--) {
            unsigned byte = (unsigned)(prng_chance(&prng, 1, 2) ? 0xc0 + prng_below(&prng, 32)
                                                                : prng_below(&prng, 256));
            used += snprintf(body + used, sizeof body - (size_t)used, "\\%03u", byte);
        }
        char format[8];
        random_text(&prng, "<>!bBhiIlcsdfx0123", format, sizeof format);
        snprintf(body + used, sizeof body - (size_t)used,
                 "' pcall(cmsgpack.unpack, s) pcall(struct.unpack, '%s', s) "
                 "pcall(cjson.decode, s) return 1",
                 format);
        ck_assert_int_eq(run(engine, body, &reply, &end), RD_OK);
        ck_assert_int_eq(buf_data(&reply)[1], '1');
        buf_free(&reply);
    }
    script_engine_free(engine);
}
END_TEST

/* ---- memory, texts --------------------------------------------------------------------------- */

START_TEST(memory_runs_out) {
    static const char body[] = "local t = {cjson.encode({1, 'a'}), cmsgpack.pack({1, 'a'}), "
                               "redis.call('incr')} return t";
    unsigned step = test_long() ? 1 : 3;
    for (unsigned fail = 1;; fail += step) {
        struct script_engine *engine = NULL;
        struct buf reply = {0};
        enum script_end end;
        oom_fail_at(fail);
        enum rd_err err = script_engine_new(script_clock_read_us, &engine);
        if (err == RD_OK) {
            err = run(engine, body, &reply, &end);
        }
        bool failed = oom_stop() != 0;
        /* What only shrinks may fail, and does no harm. */
        ck_assert(err == RD_OK || (failed && err == RD_ENOMEM));
        ck_assert(err == RD_OK ? buf_len(&reply) > 20 : buf_len(&reply) == 0);
        buf_free(&reply);
        script_engine_free(engine);
        if (!failed) {
            break;
        }
    }
}
END_TEST

/* Lua allocates for a coroutine that is not running, and so cannot catch an error. */
static const char *const coroutine_bodies[] = {
    "return coroutine.wrap(function(...) return select('#', ...) end)(unpack({}, 1, 700)) / 100",
    "local co = coroutine.create(function() coroutine.yield(unpack({}, 1, 99)) return 7 end) "
    "coroutine.resume(co) return (select(2, coroutine.resume(co, unpack({}, 1, 900))))",
    "local outer outer = coroutine.create(function() return coroutine.wrap(function() "
    "pcall(coroutine.resume, outer, unpack({}, 1, 500)) return 7 end)(unpack({}, 1, 99)) end) "
    "local _, n = coroutine.resume(outer) coroutine.resume(outer, unpack({}, 1, 2000)) return n",
    "local function dive() pcall(dive) if ARGV.co then coroutine.resume(ARGV.co) end ARGV.co = nil "
    "end ARGV.co = coroutine.create(function() end) dive() return 7",
    "return coroutine.wrap(function() xpcall(error, function(e) return {e} end) "
    "local t = cjson.decode('[3, 1, 2]') table.sort(t) redis.pcall('none') "
    "return loadstring((('return x'):gsub('x', t[3] + 3)))() + redis.call('incr') end)()",
};

START_TEST(each_allocation_of_a_script_fails) {
    const char *body = coroutine_bodies[_i / 2];
    bool failed = true;
    for (unsigned fail = 1; failed; fail++) {
        struct script_engine *engine;
        struct buf reply = {0};
        enum script_end end;
        ck_assert_int_eq(script_engine_new(script_clock_read_us, &engine), RD_OK);
        expect(engine, "return 1", ":1\r\n");
        (_i % 2 == 0 ? oom_fail_at : oom_fail_from)(fail);
        const enum rd_err err = run_for(engine, body, ENOUGH_CPU_US, &reply, &end);
        failed = oom_stop() != 0;
        ck_assert(err == RD_OK ? buf_len(&reply) == 4 && buf_data(&reply)[1] == '7'
                               : failed && err == RD_ENOMEM && buf_len(&reply) == 0);
        expect(engine, body, ":7\r\n");
        buf_free(&reply);
        script_engine_free(engine);
    }
}
END_TEST

/* Each reading takes a microsecond. */
static uint64_t read_counting_clock(enum script_clock clock) {
    static uint64_t now_us;
    (void)clock;
    return ++now_us;
}

START_TEST(time_runs_out_anywhere_in_coroutines) {
    struct script_engine *engine;
    ck_assert_int_eq(script_engine_new(read_counting_clock, &engine), RD_OK);
    for (uint64_t most_us = 1; most_us < 60; most_us++) {
        expect_within(engine,
                      "while true do coroutine.wrap(function() end)(unpack({}, 1, 999)) end",
                      most_us, STOPPED "took more");
    }
    expect(engine, "return redis.call('incr')", ":1\r\n");
    script_engine_free(engine);
}
END_TEST

static int append_chunk(lua_State *lua, const void *bytes, size_t len, void *to) {
    (void)lua;
    return buf_append(to, bytes, len) != RD_OK;
}

static void expect_compile_error(struct buf *reply) {
    ck_assert_int_eq(buf_append(reply, "", 1), RD_OK);
    ck_assert_ptr_nonnull(strstr((const char *)buf_data(reply), "ERR Error compiling"));
    buf_free(reply);
}

START_TEST(bytecode_is_refused) {
    static const char *const headers[] = {"", "#!lua\n", "#!lua name=library\n"};
    const bool is_library = _i == 2;
    const struct script_host host = {NULL, call, knows, ignore_log, knows};
    struct script_engine *engine;
    struct buf body = {0}, reply = {0};
    enum script_end end;
    lua_State *lua = luaL_newstate();
    ck_assert_int_eq(buf_printf(&body, "%s", headers[_i]), RD_OK);
    ck_assert(luaL_loadstring(lua, "return 7") == 0 && lua_dump(lua, append_chunk, &body) == 0);
    lua_close(lua);
    const struct script_order order = {.body = {buf_data(&body), buf_len(&body)},
                                       .function = {(const uint8_t *)"f", is_library ? 1 : 0},
                                       .proto = 2,
                                       .most_cpu = ENOUGH_CPU_US};
    ck_assert_int_eq(script_engine_new(script_clock_read_us, &engine), RD_OK);
    ck_assert_int_eq(script_run(engine, &order, &host, &reply, &end), RD_OK);
    expect_compile_error(&reply);
    if (!is_library) {
        ck_assert_int_eq(script_check(engine, order.body, &reply), RD_OK);
        expect_compile_error(&reply);
    }
    expect(engine,
           "local chunk = string.dump(function() end) "
           "return (loadstring(chunk) or load(chunk:gmatch('.'))) and 1 or 0",
           ":0\r\n");
    buf_free(&body);
    script_engine_free(engine);
}
END_TEST

START_TEST(texts_by_name) {
    struct script_cache script_cache = {0};
    char name[SCRIPT_SHA_HEX + 1], upper[] = "E0E1F9FABFC9D4800C877A703B823AC0578FF8DB";
    const struct resp_slice body = {(const uint8_t *)"return 1", 8};
    script_name(body, name);
    ck_assert_str_eq(name, "e0e1f9fabfc9d4800c877a703b823ac0578ff8db");
    ck_assert_int_eq(script_cache_put(&script_cache, name, body), RD_OK);
    ck_assert_ptr_nonnull(script_cache_find(
        &script_cache, (struct resp_slice){(const uint8_t *)upper, SCRIPT_SHA_HEX}));
    /* Three that fill it: the one that was not used for longest goes. */
    size_t len = SCRIPT_CACHE_MOST_BYTES / 3;
    uint8_t *large = calloc(1, len);
    ck_assert_ptr_nonnull(large);
    for (int i = 0; i < 3; i++) {
        name[0] = (char)('0' + i);
        ck_assert_int_eq(script_cache_put(&script_cache, name, (struct resp_slice){large, len}),
                         RD_OK);
    }
    ck_assert_ptr_null(script_cache_find(
        &script_cache, (struct resp_slice){(const uint8_t *)upper, SCRIPT_SHA_HEX}));
    ck_assert_uint_eq(script_cache.bytes, 3 * len);
    free(large);
    script_cache_clear(&script_cache);
    ck_assert_uint_eq(script_cache.bytes, 0);
}
END_TEST

/* Lua by itself takes seconds of processor time for each, and a few milliseconds here. */
START_TEST(long_chains_compile_quickly) {
    static const struct {
        const char *head, *link, *tail;
    } chains[] = {{"return x", " or x", " or 7"},
                  {"x = 1 return x", " and x", " and 7"},
                  {"if x then", " elseif x then", " else return 7 end"},
                  {"while true do", " do break end", " end return 7"}};
    struct script_engine *engine;
    struct buf body = {0};
    enum rd_err err = buf_printf(&body, "local x = redis.call('incr') == 0 %s", chains[_i].head);
    for (int i = 0; i < 40000 && err == RD_OK; i++) {
        err = buf_printf(&body, "%s", chains[_i].link);
    }
    ck_assert(err == RD_OK && buf_printf(&body, "%s%c", chains[_i].tail, 0) == RD_OK);
    ck_assert_int_eq(script_engine_new(script_clock_read_us, &engine), RD_OK);
    const uint64_t before_us = script_clock_read_us(SCRIPT_CLOCK_CPU);
    expect(engine, (const char *)buf_data(&body), ":7");
    ck_assert_uint_lt(script_clock_read_us(SCRIPT_CLOCK_CPU) - before_us, 1000000);
    script_engine_free(engine);
    buf_free(&body);
}
END_TEST

/* Appends a random expression of the numbers 1 to 9, nil and false. Returns its value: 0 for nil,
 * -1 for false, 10 for true. */
static int random_condition(struct prng *prng, unsigned depth, struct buf *out) {
    int value = 0;
    if (depth == 0 || prng_chance(prng, 1, 4)) {
        value = prng_chance(prng, 1, 2) ? -(int)prng_below(prng, 2) : 1 + (int)prng_below(prng, 9);
        const char digit[] = {(char)('0' + value), 0};
        const char *text = value > 0 ? digit : value == 0 ? "nil" : "false";
        (void)buf_printf(out, prng_chance(prng, 1, 3) ? "%s" : "same(%s)", text);
        return value;
    }
    const bool is_or = prng_chance(prng, 1, 2), is_negated = prng_chance(prng, 1, 5);
    (void)buf_printf(out, is_negated ? "not (" : "(");
    value = random_condition(prng, depth - 1, out);
    for (uint64_t more = 1 + prng_below(prng, 3); more > 0; more--) {
        (void)buf_printf(out, is_or ? " or " : " and ");
        const int next = random_condition(prng, depth - 1, out);
        value = (value > 0) == is_or ? value : next;
    }
    (void)buf_printf(out, ")");
    return !is_negated ? value : value > 0 ? -1 : 10;
}

START_TEST(jumps_find_their_targets) {
    struct script_engine *engine;
    struct prng prng;
    prng_seed(&prng, 5);
    ck_assert_int_eq(script_engine_new(script_clock_read_us, &engine), RD_OK);
    for (int round = 0; round < 300; round++) {
        struct buf body = {0};
        char wanted[16];
        int branch = 0;
        (void)buf_printf(&body, "local function same(x) return x end local n = 0 for i = 1, 3 do ");
        for (int i = 1; i <= 3; i++) {
            (void)buf_printf(&body, i == 1 ? "if " : " elseif ");
            branch = random_condition(&prng, 2, &body) > 0 && branch == 0 ? i : branch;
            (void)buf_printf(&body, " then n = n + %d %s", 100 * i, i == 2 ? "" : "break");
        }
        (void)buf_printf(&body, " end end local v = ");
        const int value = random_condition(&prng, 3, &body);
        (void)buf_printf(&body,
                         " return n + (({[true] = 10, [false] = -1})[v] or tonumber(v or 0))%c", 0);
        snprintf(wanted, sizeof wanted, ":%d\r", value + 100 * branch * (branch == 2 ? 3 : 1));
        expect(engine, (const char *)buf_data(&body), wanted);
        buf_free(&body);
    }
    script_engine_free(engine);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("script");
    TCase *tcase = tcase_create("script");
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, libraries_withstand_their_numbers);
    tcase_add_test(tcase, what_does_not_end_is_ended);
    tcase_add_test(tcase, a_run_leaves_nothing);
    tcase_add_test(tcase, similar_long_strings_are_cheap);
    tcase_add_test(tcase, equal_strings_stay_equal);
    tcase_add_loop_test(tcase, only_what_is_held_counts_as_memory, 0, 5);
    tcase_add_loop_test(tcase, json_is_stopped_and_leaks_nothing, 0, 3);
    tcase_add_loop_test(tcase, conventions_of_newer_servers, 0, 11);
    tcase_add_test(tcase, patterns_are_luas);
    tcase_add_test(tcase, bytes_that_lie);
    tcase_add_test(tcase, memory_runs_out);
    tcase_add_loop_test(tcase, each_allocation_of_a_script_fails, 0, 2 * COUNT(coroutine_bodies));
    tcase_add_test(tcase, time_runs_out_anywhere_in_coroutines);
    tcase_add_loop_test(tcase, bytecode_is_refused, 0, 3);
    tcase_add_loop_test(tcase, a_script_that_blocks_its_node_ends_by_the_clock, 0, 2);
    tcase_add_test(tcase, texts_by_name);
    tcase_add_loop_test(tcase, long_chains_compile_quickly, 0, 4);
    tcase_add_test(tcase, jumps_find_their_targets);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
