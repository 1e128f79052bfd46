/* Counters: two strings, three fields of a hash, and a score. Every second one is also read and
 * reset in one step. Each increment counts once, until a reset has seen it.
 *
 * Each increment of a counter adds another power of 4. So the digits of a value to the base 4 say
 * which increments are in it, and how often. */
#include <inttypes.h>
#include <stdio.h>

#include "replication/cluster/member.h"
#include "replication/node/node_testing.h"
#include "replication/values/counting.h"
#include "sim/apps/ledger.h"
#include "sim/world/reply.h"

enum verb { INCREMENT, RESET, GET, EXPIRE };

#define NEVER_MS UINT64_C(9000000000000000)

static const struct counter {
    const char *name; /* of the string, field or member */
    const char *key, *get;
    const char *before, *behind; /* the amount of an increment */
    const char *resets[2];       /* they reply the value first; NULL: it is never reset */
} counters[] = {
    {"total", "total", "GET @total", "INCRBY @total", "", {NULL}},
    {"today", "today", "GET @today", "INCRBY @today", "", {"GETDEL @today", "GETSET @today 0"}},
    {"a", "pages", "HGET @pages a", "HINCRBY @pages a", "", {NULL}},
    {"b",
     "pages",
     "HGET @pages b",
     "HINCRBY @pages b",
     "",
     {"HGETDEL @pages FIELDS 1 b", "HGET @pages b\nHSET @pages b 0"}},
    {"c", "pages", "HGET @pages c", "HINCRBY @pages c", "", {NULL}},
    {"ann",
     "scores",
     "ZSCORE @scores ann",
     "ZINCRBY @scores",
     "ann",
     {"ZSCORE @scores ann\nZREM @scores ann", "ZSCORE @scores ann\nZADD @scores 0 ann"}},
};
#define COUNTERS (sizeof counters / sizeof *counters)
#define RESET_STRING 1 /* the index of the string that is reset */
#define QUIET_US 1000000

static unsigned count_calls(const struct app *app, enum verb verb, size_t which) {
    unsigned count = 0;
    for (size_t i = 0; i < app->count; i++) {
        count += app->calls[i]->verb == (int)verb && app->calls[i]->number == (int64_t)which;
    }
    return count;
}

/* A counter is gathered when it has five actors, and an instance sees too few restarts for that. So
 * the usual owners become new actors, as if they had been started again. */
static void renew_owners(const struct step *step) {
    struct blob *key = app_key(step->app, "total");
    for (uint32_t i = 0; i < world_nodes(step->world); i++) {
        struct node *node = world_node(step->world, i);
        uint16_t homes[PREFLIST_MAX_N];
        size_t count = 0;
        if (node == NULL) {
            continue;
        }
        const uint16_t slot = node_slot(node, key->bytes, key->len);
        (void)node_preflist(node, slot_partition(slot, node_partitions(node)), homes,
                            PREFLIST_MAX_N, &count);
        if (count > 0 && homes[0] == MEMBER_SELF) {
            node_renew_actor(node);
        }
    }
    blob_unref(key);
}

/* The string that is reset gets many actors, and is left alone until all regions agree on it. */
static enum verb stage_gathering(const struct step *step, size_t *which) {
    const struct app *app = step->app;
    uint64_t quiet_since_us = 0;
    *which = RESET_STRING;
    if (count_calls(app, INCREMENT, RESET_STRING) < 2 * COUNTING_PARTS) {
        renew_owners(step);
        return INCREMENT;
    }
    for (size_t i = 0; i < app->count; i++) {
        if (app->calls[i]->verb == INCREMENT && app->calls[i]->op != NULL) {
            quiet_since_us = app->calls[i]->op->asked_us;
        }
    }
    const bool is_nearly_over = app->count + 4 >= app->type->calls;
    return is_nearly_over || world_now_us(step->world) > quiet_since_us + QUIET_US ? RESET : GET;
}

/* Where regions share the counters: a reset comes when its counter has many actors, and an
 * increment right behind it. There is no second reset, which would hide what the first has left. */
static enum verb aim_at_gathering(const struct step *step, enum verb drawn, size_t *which) {
    const struct app *app = step->app;
    const struct app_call *last = app->count > 0 ? app->calls[app->count - 1] : NULL;
    if (last != NULL && last->verb == RESET) {
        *which = (size_t)last->number;
        return INCREMENT;
    }
    if (app->is_staged && count_calls(app, RESET, RESET_STRING) == 0) {
        return stage_gathering(step, which);
    }
    if (prng_chance(step->prng, 1, 4)) {
        renew_owners(step);
    }
    if (counters[*which].resets[0] != NULL && count_calls(app, RESET, *which) == 0 &&
        count_calls(app, INCREMENT, *which) > COUNTING_PARTS + 1 && prng_chance(step->prng, 1, 2)) {
        return RESET;
    }
    return drawn == RESET ? GET : drawn;
}

static void begin(struct step *step) {
    size_t which = prng_below(step->prng, COUNTERS);
    const uint64_t drawn = prng_below(step->prng, 30);
    enum verb verb = drawn < 2 && counters[which].resets[0] != NULL ? RESET
                     : drawn == 2                                   ? EXPIRE
                     : drawn < 5                                    ? GET
                                                                    : INCREMENT;
    if (step->app->is_shared && !step->app->is_strict) {
        verb = aim_at_gathering(step, verb, &which);
    }
    const struct counter *counter = &counters[which];
    const unsigned digit = count_calls(step->app, INCREMENT, which);
    verb = verb == INCREMENT && digit == COUNTER_DIGITS ? GET : verb;
    struct app_call *call = step_call(step, verb);
    call->number = (int64_t)which;
    if (verb == RESET) {
        step_say(step, "%s", counter->resets[drawn % 2]);
    } else if (verb == EXPIRE) {
        step_say(step, "PEXPIREAT @%s %" PRIu64, counter->key, NEVER_MS + call->id);
    } else if (verb == GET) {
        step_say(step, "%s", counter->get);
    } else {
        snprintf(call->name, sizeof call->name, "4^%u", digit);
        step_say(step, "%s %" PRIu64 " %s", counter->before, UINT64_C(1) << 2 * digit,
                 counter->behind);
    }
}

/* Adds an entry for each increment in `value`, as often as it counts. */
static void add_digits(struct ledger *ledger, enum entry_kind kind, const struct app_call *call,
                       struct resp_slice value) {
    uint64_t rest = (uint64_t)reply_number(value);
    for (unsigned digit = 0; rest != 0; digit++, rest /= 4) {
        char name[8];
        snprintf(name, sizeof name, "4^%u", digit);
        for (uint64_t times = rest % 4; times > 0; times--) {
            ledger_add(ledger, kind, call, resp_slice_text(name), 1);
        }
    }
}

static void note(void *arg, const struct app_call *call, const struct resp_words *reply) {
    struct ledger *ledger = (struct ledger *)arg + call->number;
    if (call->verb == INCREMENT) {
        ledger_add(ledger, ENTRY_PUT, call, resp_slice_text(call->name), 1);
    } else if (call->verb == RESET) {
        add_digits(ledger, ENTRY_REMOVED, call, reply->items[0]);
    }
}

/* A reset or an increment that only fallback replicas know of is not part of the sum that the home
 * replicas make of a counter's parts meanwhile. */
static enum excuse resets_may_be_wrong(const struct audit *audit, size_t which) {
    bool is_reset = false, used_fallbacks = false;
    for (size_t i = 0; i < audit->app->count; i++) {
        const struct app_call *call = audit->app->calls[i];
        if (call->number == (int64_t)which && call_may_have_written(call)) {
            is_reset |= call->verb == RESET;
            used_fallbacks |= audit_may_rest_on_fallbacks(audit, call->op);
        }
    }
    const bool is_joined = counter_joins_has(&audit->app->joins, counters[which].name);
    return is_reset && used_fallbacks && is_joined ? EXCUSE_COUNTER_JOINED : EXCUSE_NONE;
}

static void check(struct audit *audit) {
    struct ledger ledgers[COUNTERS];
    struct resp_words words = {0};
    for (size_t i = 0; i < COUNTERS; i++) {
        ledgers[i] = (struct ledger){.key = counters[i].key,
                                     .what = "increment",
                                     .fact = FACT_COUNTER,
                                     .removal = resets_may_be_wrong(audit, i)};
    }
    app_outcomes(audit->app, note, ledgers);
    for (size_t i = 0; i < COUNTERS; i++) {
        const struct op *op = audit_ask(audit, counters[i].key, "%s", counters[i].get);
        if (op != NULL) {
            reply_words(op->result, &words);
            add_digits(&ledgers[i], ENTRY_FOUND, NULL, words.items[0]);
        }
        ledger_check(&ledgers[i], audit, op != NULL);
    }
    resp_words_free(&words);
}

const struct app_type app_counters = {
    {"total", "today", "pages", "scores"}, 120, begin, NULL, check};
