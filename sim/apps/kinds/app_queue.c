/* A job queue, as BullMQ and Sidekiq keep one. Producers store a job and push its id. A worker
 * moves an id to the active list, by a command or a script, and later finishes the job in a
 * transaction. No job is lost, and only one worker gets it. */
#include <inttypes.h>
#include <stdio.h>

#include "sim/apps/contents.h"
#include "sim/world/reply.h"

enum verb { ADD, PUSH, POP, MOVE, FINISH, LOOK };

#define MOVE_SCRIPT                                                                                \
    "\"local job = redis.call('RPOP', KEYS[1]) "                                                   \
    "if job then redis.call('LPUSH', KEYS[2], job) end return job\""

static const char *new_job(struct step *step, enum verb verb) {
    struct app_call *call = step_call(step, verb);
    snprintf(call->name, sizeof call->name, "job%" PRIu64, call->id);
    return call->name;
}

static void begin(struct step *step) {
    static const char *const moves[] = {"RPOPLPUSH @wait @active", "LMOVE @wait @active LEFT RIGHT",
                                        "EVAL " MOVE_SCRIPT " 2 @wait @active"};
    static const char *const looks[] = {"LLEN @wait", "LRANGE @wait 0 2", "SCARD @done"};
    const uint64_t drawn = prng_below(step->prng, 20);
    if (drawn < 5) {
        const char *job = new_job(step, ADD);
        step_say(step, "HSET @jobs %s 1\nLPUSH @wait %s", job, job);
    } else if (drawn < 9) {
        for (uint64_t left = 1 + prng_below(step->prng, 3); left > 0; left--) {
            const char *job = new_job(step, PUSH);
            step_say(step, "%s @wait %s", drawn == 5 ? "RPUSH" : "LPUSH", job);
        }
    } else if (drawn < 13) {
        step_call(step, POP);
        step_say(step, "%s @wait", drawn == 9 ? "LPOP" : "RPOP");
    } else if (drawn < 18) {
        step_call(step, MOVE);
        step_say(step, "%s", moves[drawn % 3]);
    } else {
        step_call(step, LOOK);
        step_say(step, "%s", looks[prng_below(step->prng, 3)]);
    }
}

/* One worker in five dies before it has finished. */
static void go_on(struct step *step, const struct app_call *last, const struct resp_words *reply) {
    if (last->verb != MOVE || reply->items[0].data == NULL || prng_chance(step->prng, 1, 5)) {
        return;
    }
    char *job = step_call(step, FINISH)->name;
    snprintf(job, APP_NAME_BYTES, "%.*s", (int)reply->items[0].len, reply->items[0].data);
    step_say(step, "LREM @active 0 %s\nHDEL @jobs %s\nSADD @done %s", job, job, job);
}

struct ledgers {
    struct ledger wait, active, jobs, done;
};

static void note(void *arg, const struct app_call *call, const struct resp_words *reply) {
    struct ledgers *ledgers = arg;
    const struct resp_slice job = resp_slice_text(call->name);
    if (call->verb == ADD) {
        ledger_add(&ledgers->jobs, ENTRY_PUT, call, job, 1);
    }
    if (call->verb == ADD || call->verb == PUSH) {
        ledger_add(&ledgers->wait, ENTRY_PUT, call, job, 1);
    }
    if ((call->verb == POP || call->verb == MOVE) && reply->items[0].data != NULL) {
        ledger_add(&ledgers->wait, ENTRY_TAKEN, call, reply->items[0], 1);
    }
    if (call->verb == MOVE && reply->items[0].data != NULL) {
        ledger_add(&ledgers->active, ENTRY_PUT, call, reply->items[0], 1);
    }
    if (call->verb != FINISH) {
        return;
    }
    if (reply_number(reply->items[0]) > 0) {
        ledger_add(&ledgers->active, ENTRY_REMOVED, call, job, 1);
    }
    if (reply_number(reply->items[1]) > 0) {
        ledger_add(&ledgers->jobs, ENTRY_REMOVED, call, job, 1);
    }
    ledger_add(&ledgers->done, ENTRY_PUT, call, job, 1);
}

static void check(struct audit *audit) {
    struct ledgers ledgers = {.wait = {.key = "wait", .what = "job", .fact = FACT_LIST},
                              .active = {.key = "active", .what = "job", .fact = FACT_LIST},
                              .jobs = {.key = "jobs", .what = "job", .fact = FACT_HASH},
                              .done = {.key = "done", .what = "job", .fact = FACT_SET}};
    app_outcomes(audit->app, note, &ledgers);
    contents_check(audit, &ledgers.wait);
    contents_check(audit, &ledgers.active);
    contents_check(audit, &ledgers.jobs);
    contents_check(audit, &ledgers.done);
}

const struct app_type app_queue = {{"wait", "active", "jobs", "done"}, 100, begin, go_on, check};
