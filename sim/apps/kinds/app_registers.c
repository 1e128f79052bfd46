/* Registers, ids and leases, for strict databases only: pipelines of commands whose replies show
 * the exact state of few keys, with TTLs that end soon. check_strict.h is all that checks them. */
#include <inttypes.h>

#include "sim/apps/app.h"

enum verb { READ, OTHER };

#define SWAP_SCRIPT                                                                                \
    "\"if (redis.call('GET', KEYS[1]) or '') ~= ARGV[1] then return 0 end "                        \
    "redis.call('SET', KEYS[1], ARGV[2]) return 1\""
#define FENCE_SCRIPT                                                                               \
    "\"if redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2]) then "                          \
    "return redis.call('INCR', KEYS[2]) end return 0\""

static void use_register(struct step *step, struct app_call *call) {
    const uint64_t drawn = prng_below(step->prng, 10);
    call->is_plain_write = drawn < 3;
    if (drawn < 2) {
        step_say(step, "SET @value %" PRIu64, call->id);
    } else if (drawn < 3) {
        step_say(step, "DEL @value");
    } else if (drawn < 5) {
        step_say(step, "GETSET @value %" PRIu64 "\nINCR @id", call->id);
    } else {
        call->verb = READ;
        step_say(step, "GET @value");
    }
}

static void use_lease(struct step *step, const struct app_call *call, uint64_t ttl_ms) {
    const uint64_t drawn = prng_below(step->prng, 10);
    if (drawn < 2) {
        step_say(step, "SET @lease %" PRIu64 " NX PX %" PRIu64, call->id, ttl_ms);
    } else if (drawn < 4) {
        step_say(step, "EVAL " FENCE_SCRIPT " 2 @lease @id %" PRIu64 " %" PRIu64, call->id, ttl_ms);
    } else if (drawn < 5) {
        step_say(step, "PEXPIRE @lease %" PRIu64, ttl_ms);
    } else {
        step_say(step, "GET @lease");
    }
}

static void use_session(struct step *step, const struct app_call *call, uint64_t ttl_ms) {
    const uint64_t drawn = prng_below(step->prng, 10);
    const char field = prng_chance(step->prng, 1, 2) ? 'a' : 'b';
    if (drawn < 3) {
        step_say(step, "HSET @session %c %" PRIu64 "\nHPEXPIRE @session %" PRIu64 " FIELDS 1 %c",
                 field, call->id, ttl_ms, field);
    } else if (drawn < 4) {
        step_say(step, "HSETNX @session %c %" PRIu64, field, call->id);
    } else if (drawn < 5) {
        step_say(step, "PEXPIRE @session %" PRIu64, ttl_ms);
    } else {
        step_say(step, "HMGET @session a b");
    }
}

static void begin(struct step *step) {
    uint64_t left =
        prng_chance(step->prng, 1, 2) ? 1 : 1 + prng_below(step->prng, APP_MOST_PIPELINED);
    for (; left > 0; left--) {
        struct app_call *call = step_call(step, OTHER);
        const uint64_t drawn = prng_below(step->prng, 10);
        const uint64_t ttl_ms =
            1 + prng_below(step->prng, prng_chance(step->prng, 1, 2) ? 50 : 1500);
        if (drawn < 3) {
            use_register(step, call);
        } else if (drawn < 6) {
            use_lease(step, call, ttl_ms);
        } else if (drawn < 8) {
            use_session(step, call, ttl_ms);
        } else {
            step_say(step, "%s @id", prng_chance(step->prng, 2, 3) ? "INCR" : "GET");
        }
    }
}

/* Compare-and-set of the value that was read. */
static void go_on(struct step *step, const struct app_call *last, const struct resp_words *reply) {
    if (last->verb == READ) {
        const struct resp_slice seen = reply->items[0];
        step_say(step, "EVAL " SWAP_SCRIPT " 1 @value \"%.*s\" %" PRIu64, (int)seen.len,
                 seen.data != NULL ? (const char *)seen.data : "", step_call(step, OTHER)->id);
    }
}

const struct app_type app_registers = {{"value", "id", "lease", "session"}, 40, begin, go_on, NULL};
