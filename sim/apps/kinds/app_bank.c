/* Transfers between three accounts, by a script that reads and sets them. The total never changes,
 * and in the end each account has what the acknowledged transfers have left there. */
#include <inttypes.h>

#include "sim/apps/audit.h"
#include "sim/world/reply.h"

enum verb { TRANSFER, BALANCES };

#define ACCOUNTS 3
#define OPENING 100 /* the balance of an account that has no key yet */
#define GET_ALL "GET @a\nGET @b\nGET @c"
#define TRANSFER_SCRIPT                                                                            \
    "\"local from = tonumber(redis.call('GET', KEYS[1]) or 100) "                                  \
    "local to = tonumber(redis.call('GET', KEYS[2]) or 100) "                                      \
    "if from < tonumber(ARGV[1]) then return 0 end "                                               \
    "redis.call('SET', KEYS[1], from - ARGV[1]) redis.call('SET', KEYS[2], to + ARGV[1]) "         \
    "return 1\""

/* The name of a transfer is its two accounts, and its number the amount. */
static void begin(struct step *step) {
    if (prng_chance(step->prng, 1, 3)) {
        step_call(step, BALANCES);
        step_say(step, GET_ALL);
        return;
    }
    struct app_call *call = step_call(step, TRANSFER);
    const uint64_t from = prng_below(step->prng, ACCOUNTS);
    call->name[0] = (char)('a' + from);
    call->name[1] = (char)('a' + (from + 1 + prng_below(step->prng, ACCOUNTS - 1)) % ACCOUNTS);
    call->number = 1 + (int64_t)prng_below(step->prng, 80);
    step_say(step, "EVAL " TRANSFER_SCRIPT " 2 @%c @%c %" PRId64, call->name[0], call->name[1],
             call->number);
}

static int64_t read_balances(const struct op *op, int64_t balances[ACCOUNTS]) {
    struct resp_words words = {0};
    int64_t total = 0;
    reply_words(op->result, &words);
    for (size_t i = 0; i < ACCOUNTS; i++) {
        balances[i] = words.items[i].data != NULL ? reply_number(words.items[i]) : OPENING;
        total += balances[i];
    }
    resp_words_free(&words);
    return total;
}

/* Why the transfers that were sent by then may have left a wrong total. */
static enum excuse total_may_be_wrong(const struct audit *audit, uint64_t until_us) {
    enum excuse excuse = EXCUSE_NONE;
    for (size_t i = 0; i < audit->app->count && excuse == EXCUSE_NONE; i++) {
        const struct app_call *call = audit->app->calls[i];
        if (call->verb == TRANSFER && call_may_have_written(call) &&
            call->op->asked_us <= until_us) {
            excuse = call_has_reply(call) ? audit_may_be_concurrent(audit, call)
                                          : audit_may_be_in_part(audit, call);
        }
    }
    return excuse;
}

static void check_total(struct audit *audit, const struct app_call *call) {
    int64_t balances[ACCOUNTS];
    const enum excuse excuse = excuse_or(total_may_be_wrong(audit, call->op->answered_us),
                                         audit_may_be_concurrent(audit, call));
    const int64_t total = read_balances(call->op, balances);
    if (facts_must_hold(audit->facts, FACT_TOTAL, excuse) && total != ACCOUNTS * OPENING) {
        audit_violated(audit, call, "wrong total: the accounts of @ hold %" PRId64, total);
    }
}

static enum excuse may_lose(const struct audit *audit) {
    enum excuse excuse = EXCUSE_NONE;
    for (size_t i = 0; i < audit->app->count; i++) {
        const struct app_call *call = audit->app->calls[i];
        for (size_t side = 0; call->verb == TRANSFER && call_may_have_written(call) && side < 2;
             side++) {
            const char account[] = {call->name[side], 0};
            excuse = excuse_or(excuse, audit_may_be_lost(audit, call->op, account));
        }
    }
    return excuse;
}

static void check(struct audit *audit) {
    int64_t expected[ACCOUNTS] = {OPENING, OPENING, OPENING}, balances[ACCOUNTS];
    const struct op *last = audit_ask(audit, NULL, GET_ALL);
    enum excuse excuse =
        last != NULL ? total_may_be_wrong(audit, UINT64_MAX) : EXCUSE_COPIES_DESTROYED;
    size_t transfers = 0;
    if (last != NULL &&
        facts_must_hold(audit->facts, FACT_TOTAL, excuse_or(excuse, may_lose(audit))) &&
        read_balances(last, balances) != ACCOUNTS * OPENING) {
        audit_violated(audit, NULL,
                       "wrong total: a transfer among the accounts of @ is there in part");
    }
    for (size_t i = 0; i < audit->app->count; i++) {
        const struct app_call *call = audit->app->calls[i];
        if (call->verb == BALANCES && call_has_reply(call)) {
            check_total(audit, call);
        } else if (call_has_reply(call) && reply_is(call->op->result, "1")) {
            for (size_t side = 0; side < 2; side++) {
                const char account[] = {call->name[side], 0};
                expected[account[0] - 'a'] += side == 0 ? -call->number : call->number;
                excuse = excuse_or(excuse, audit_may_be_lost(audit, call->op, account));
            }
            transfers++;
        } else if (call->verb == TRANSFER && !call_has_reply(call) && call_may_have_written(call)) {
            excuse = excuse_or(excuse, EXCUSE_UNKNOWN_OUTCOME);
        }
    }
    audit->facts->counts[FACT_STRING][excuse] += transfers;
    if (last == NULL || excuse != EXCUSE_NONE) {
        return;
    }
    (void)read_balances(last, balances);
    for (size_t i = 0; i < ACCOUNTS; i++) {
        if (balances[i] != expected[i]) {
            audit_violated(audit, NULL,
                           "lost: @%c holds %" PRId64 ", and its transfers leave %" PRId64,
                           (char)('a' + i), balances[i], expected[i]);
        }
    }
}

const struct app_type app_bank = {{"a", "b", "c"}, 12, begin, NULL, check};
