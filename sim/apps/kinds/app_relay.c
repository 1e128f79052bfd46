/* A counter and a queue that MOVE carries back and forth between two databases, while clients add
 * to them and take from them in both. Each addition is in one place in the end: in one of the
 * databases, or with the one client that has taken it.
 *
 * An addition has a number. In the counter that is a digit of its own, to the base 8. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "sim/apps/audit.h"
#include "sim/world/moving.h"
#include "sim/world/parts/mem.h"
#include "sim/world/reply.h"

#define MOST_ADDITIONS 20
#define DIGIT_BITS 3

enum verb { ADD, TAKE, MOVE };
enum key { COUNTER, QUEUE };

static const char *const key_names[] = {"count", "queue"};

/* All calls of an instance are about one of the keys, which the end of its tag chooses. */
static enum key key_of(const struct app *app) {
    return app->tag[strlen(app->tag) - 2] % 2 == 0 ? COUNTER : QUEUE;
}

static int64_t count_additions(const struct app *app) {
    int64_t count = 0;
    for (size_t i = 0; i < app->count; i++) {
        count += app->calls[i]->verb == ADD;
    }
    return count;
}

static void begin(struct step *step) {
    const struct app *app = step->app;
    const uint64_t drawn = prng_below(step->prng, 10);
    const int64_t number = count_additions(app);
    const bool is_counter = key_of(app) == COUNTER;
    const enum verb verb = drawn < 4 && number < MOST_ADDITIONS ? ADD : drawn < 6 ? TAKE : MOVE;
    struct app_call *call = step_call(step, verb);
    call->is_away = prng_chance(step->prng, 1, verb == ADD ? 6 : 2);
    call->is_move = verb == MOVE;
    call->number = number;
    if (verb == MOVE) {
        step_say(step, "MOVE @%s %u", key_names[key_of(app)],
                 call->is_away ? app->database : app_other_database(app));
    } else if (verb == TAKE) {
        step_say(step, is_counter ? "GETDEL @count" : "LPOP @queue");
    } else if (is_counter) {
        step_say(step, "INCRBY @count %" PRId64, INT64_C(1) << (number * DIGIT_BITS));
    } else {
        step_say(step, "RPUSH @queue %" PRId64, number);
    }
}

/* ---- the audit ------------------------------------------------------------------------------- */

/* How often each addition has been seen. */
struct tally {
    unsigned sure[MOST_ADDITIONS];
    unsigned possible[MOST_ADDITIONS]; /* in replies that no client has got */
};

static void count_reply(const struct app *app, const struct blob *reply, unsigned *times) {
    struct resp_words words = {0};
    reply_words(reply, &words);
    for (size_t i = 0; i < words.count && words.items[i].data != NULL; i++) {
        const uint64_t number = (uint64_t)reply_number(words.items[i]);
        for (unsigned digit = 0; key_of(app) == COUNTER && digit < MOST_ADDITIONS; digit++) {
            times[digit] += number >> (digit * DIGIT_BITS) & ((1U << DIGIT_BITS) - 1);
        }
        if (key_of(app) == QUEUE && number < MOST_ADDITIONS) {
            times[number]++;
        }
    }
    resp_words_free(&words);
}

static void count_taken(const struct app *app, struct tally *tally) {
    for (size_t i = 0; i < app->count; i++) {
        const struct app_call *call = app->calls[i];
        if (call->verb == TAKE && call_has_reply(call)) {
            count_reply(app, call->op->result, tally->sure);
        } else if (call->verb == TAKE && call_may_have_written(call)) {
            for (size_t k = 0; k < call->op->computation_count; k++) {
                count_reply(app, call->op->computations[k].reply, tally->possible);
            }
        }
    }
}

/* Makes `*out` the instance as it looks from one database: each request to that is a call. Free
 * `out->calls`, and `*calls`. */
static void make_view(const struct app *app, uint32_t database, struct app *out,
                      struct app_call **calls) {
    size_t count = 0, cap = 0;
    *calls = NULL;
    for (size_t i = 0; i < app->count; i++) {
        const struct moving *moving = app->calls[i]->moving;
        for (size_t k = 0; k < (moving != NULL ? moving->count : 1); k++) {
            struct op *op = moving != NULL ? moving->requests[k] : app->calls[i]->op;
            if (op != NULL && op->database == database) {
                *calls = mem_grow(*calls, &cap, count + 1, sizeof **calls);
                (*calls)[count++] = (struct app_call){.app = out, .op = op};
            }
        }
    }
    *out = *app;
    out->database = database;
    out->count = count;
    out->calls = mem_zero((count + 1) * sizeof(struct app_call *));
    for (size_t i = 0; i < count; i++) {
        out->calls[i] = &(*calls)[i];
    }
}

/* Why the requests of audit->app need not stand in one order, or last. */
static enum excuse may_be_out_of_order(const struct audit *audit, const char *key) {
    enum excuse excuse =
        audit_has_lost_a_row(audit, UINT64_MAX) ? EXCUSE_COPIES_DESTROYED : EXCUSE_NONE;
    for (size_t i = 0; i < audit->app->count && excuse == EXCUSE_NONE; i++) {
        const struct app_call *call = audit->app->calls[i];
        if (call_has_reply(call)) {
            excuse = excuse_or(audit_may_be_lost(audit, call->op, key),
                               audit_may_be_concurrent(audit, call));
        } else if (call_may_have_written(call)) {
            excuse = audit_may_be_in_part(audit, call);
        }
    }
    return excuse;
}

/* Counts what one of the databases has in the end. Returns the excuse for what was done there. */
static enum excuse count_kept(struct audit *audit, uint32_t database, struct tally *tally) {
    const struct app *app = audit->app;
    const char *key = key_names[key_of(app)];
    struct app view;
    struct app_call *calls;
    make_view(app, database, &view, &calls);
    audit->app = &view;
    const struct op *last =
        audit_ask(audit, key, key_of(app) == COUNTER ? "GET @count" : "LRANGE @queue 0 -1");
    const enum excuse excuse =
        last != NULL ? may_be_out_of_order(audit, key) : EXCUSE_COPIES_DESTROYED;
    if (last != NULL) {
        count_reply(app, last->result, tally->sure);
    }
    audit->app = app;
    free((void *)view.calls);
    free(calls);
    return excuse;
}

/* A move that has written its target, and has not said that it succeeded, may leave both keys. */
static enum excuse may_be_in_both(const struct app *app) {
    for (size_t i = 0; i < app->count; i++) {
        const struct moving *moving = app->calls[i]->moving;
        if (moving != NULL && (moving->whole.err == RD_EUNKNOWN || !moving->whole.answered)) {
            return EXCUSE_UNKNOWN_OUTCOME;
        }
    }
    return EXCUSE_NONE;
}

static void check(struct audit *audit) {
    const struct app *app = audit->app;
    const enum fact fact = key_of(app) == COUNTER ? FACT_COUNTER : FACT_LIST;
    struct tally tally = {0};
    count_taken(app, &tally);
    const enum excuse at_home = count_kept(audit, app->database, &tally);
    const enum excuse excuse =
        excuse_or(at_home, count_kept(audit, app_other_database(app), &tally));
    for (size_t i = 0; i < app->count; i++) {
        const struct app_call *call = app->calls[i];
        if (call->verb != ADD) {
            continue;
        }
        const unsigned times = tally.sure[call->number];
        if (call_has_reply(call) && facts_must_hold(audit->facts, fact, excuse) &&
            times + tally.possible[call->number] == 0) {
            audit_violated(audit, call, "lost: it is in neither database, and nobody has taken it");
        }
        if (facts_must_hold(audit->facts, FACT_HANDED_OUT,
                            excuse_or(excuse, may_be_in_both(app))) &&
            times > 1) {
            audit_violated(audit, call, "added twice: it is in %u places", times);
        }
    }
}

const struct app_type app_relay = {{"count", "queue"}, 20, begin, NULL, check};
