/* The limits of a script: processor time and memory.
 *
 * A script that is over one is ended by an error from every instruction that it still gets to, so
 * that no pcall of its own can hold it up. */
#include <assert.h>
#include <lauxlib.h>
#include <stdlib.h>
#include <time.h>

#include "server/script/script_private.h"

#define LOOK_BYTES (UINT64_C(4) << 20)
#define GUESSED_US 1000

static uint64_t read_us(clockid_t clock) {
    struct timespec now;
    clock_gettime(clock, &now);
    return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

uint64_t script_cpu_us(void) {
    return read_us(CLOCK_THREAD_CPUTIME_ID);
}

uint64_t script_engine_cpu_us(struct script_engine *engine) {
    const uint64_t now_us = read_us(CLOCK_MONOTONIC);
    if (now_us - engine->read_mono_us > GUESSED_US) {
        engine->read_cpu_us = script_cpu_us();
        engine->read_mono_us = now_us;
    }
    const uint64_t guess_us = engine->read_cpu_us + (now_us - engine->read_mono_us);
    engine->told_cpu_us = guess_us > engine->told_cpu_us ? guess_us : engine->told_cpu_us;
    return engine->told_cpu_us;
}

struct script_engine *script_engine_of(lua_State *lua) {
    void *engine;
    (void)lua_getallocf(lua, &engine);
    return engine;
}

struct script_run *script_running(lua_State *lua) {
    struct script_run *run = script_engine_of(lua)->run;
    assert(run != NULL);
    return run;
}

void script_on_count(lua_State *lua, lua_Debug *where) {
    (void)where;
    script_glance(lua);
}

int script_give_up(lua_State *lua, enum script_stop why) {
    struct script_engine *engine = script_engine_of(lua);
    struct script_run *run = script_running(lua);
    if (run->stop == STOP_NOT) {
        run->stop = why;
    }
    lua_sethook(lua, script_on_count, LUA_MASKCOUNT, 1);
    lua_sethook(engine->lua, script_on_count, LUA_MASKCOUNT, 1); /* if `lua` is a coroutine */
    lua_pushliteral(lua, "the script is being ended");
    return lua_error(lua);
}

void script_check_err(lua_State *lua, enum rd_err err) {
    if (err != RD_OK) {
        script_running(lua)->err = err;
        script_give_up(lua, STOP_HOST);
    }
}

static bool is_late(const struct script_run *run) {
    const atomic_bool *cancelled = run->order->cancelled;
    return script_cpu_us() >= run->deadline_us || (cancelled != NULL && atomic_load(cancelled));
}

void script_look(lua_State *lua) {
    struct script_run *run = script_running(lua);
    if (run->stop != STOP_NOT || is_late(run)) {
        script_give_up(lua, STOP_TIME);
    }
}

void script_glance(lua_State *lua) {
    struct script_engine *engine = script_engine_of(lua);
    const uint64_t now_us = read_us(CLOCK_MONOTONIC_COARSE);
    if (now_us != engine->glanced_us || script_running(lua)->stop != STOP_NOT) {
        engine->glanced_us = now_us;
        script_look(lua);
    }
}

/* Whether Lua may have so many bytes more. */
static bool may_grow(struct script_engine *engine, size_t more) {
    struct script_run *run = engine->run;
    if (run == NULL) {
        return true;
    }
    if (engine->bytes + more > SCRIPT_MOST_MEMORY + SCRIPT_KEPT_MEMORY) {
        run->stop = run->stop == STOP_NOT ? STOP_MEMORY : run->stop;
        lua_sethook(engine->lua, script_on_count, LUA_MASKCOUNT, 1);
        return false;
    }
    engine->grown += more;
    if (engine->grown < LOOK_BYTES) {
        return true;
    }
    engine->grown = 0;
    if (is_late(run)) {
        run->stop = run->stop == STOP_NOT ? STOP_TIME : run->stop;
        lua_sethook(engine->lua, script_on_count, LUA_MASKCOUNT, 1);
        return false;
    }
    return true;
}

void *script_allocate(void *arg, void *old, size_t old_bytes, size_t bytes) {
    struct script_engine *engine = arg;
    if (bytes == 0) {
        free(old);
        engine->bytes -= old_bytes;
        return NULL;
    }
    if (bytes > old_bytes && !may_grow(engine, bytes - old_bytes)) {
        return NULL;
    }
    void *new = old == NULL ? malloc(bytes) : realloc(old, bytes);
    if (new == NULL && bytes > old_bytes) {
        if (engine->run != NULL && engine->run->stop == STOP_NOT) {
            engine->run->stop = STOP_HOST;
            engine->run->err = RD_ENOMEM;
        }
        return NULL;
    }
    engine->bytes += bytes - old_bytes;
    return new != NULL ? new : old;
}
