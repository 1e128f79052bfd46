/* A pipeline that writes and then announces: an article is stored, and its name pushed to a list. A
 * reader who pops that name finds the article. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "sim/apps/contents.h"
#include "sim/world/reply.h"

enum verb { STORE, ANNOUNCE, POP, FETCH };

static void begin(struct step *step) {
    if (prng_chance(step->prng, 1, 2)) {
        step_call(step, POP);
        step_say(step, "RPOP @feed");
        return;
    }
    struct app_call *store = step_call(step, STORE);
    snprintf(store->name, sizeof store->name, "article%" PRIu64, store->id);
    step_say(step, "HSET @articles %s 1", store->name);
    memcpy(step_call(step, ANNOUNCE)->name, store->name, sizeof store->name);
    step_say(step, "LPUSH @feed %s", store->name);
}

static void go_on(struct step *step, const struct app_call *last, const struct resp_words *reply) {
    if (last->verb == POP && reply->items[0].data != NULL) {
        char *name = step_call(step, FETCH)->name;
        snprintf(name, APP_NAME_BYTES, "%.*s", (int)reply->items[0].len, reply->items[0].data);
        step_say(step, "HGET @articles %s", name);
    }
}

struct ledgers {
    struct ledger articles, feed;
};

static void note(void *arg, const struct app_call *call, const struct resp_words *reply) {
    struct ledgers *ledgers = arg;
    const struct resp_slice name = resp_slice_text(call->name);
    if (call->verb == STORE) {
        ledger_add(&ledgers->articles, ENTRY_PUT, call, name, 1);
    } else if (call->verb == ANNOUNCE) {
        ledger_add(&ledgers->feed, ENTRY_PUT, call, name, 1);
    } else if (call->verb == FETCH) {
        ledger_add(&ledgers->articles, ENTRY_READ, call, name, reply_number(reply->items[0]));
    } else if (reply->items[0].data != NULL) {
        ledger_add(&ledgers->feed, ENTRY_TAKEN, call, reply->items[0], 1);
    }
}

static void check_fetch(struct audit *audit, const struct app_call *store,
                        const struct app_call *fetch) {
    const enum excuse excuse = call_has_reply(store)
                                   ? audit_may_miss(audit, store->op, fetch->op, "articles")
                                   : EXCUSE_UNKNOWN_OUTCOME;
    if (facts_must_hold(audit->facts, FACT_ANNOUNCED, excuse) &&
        !reply_is(fetch->op->result, "1")) {
        audit_violated(audit, fetch, "overtaken: %s was announced before it was stored",
                       fetch->name);
    }
}

static void check(struct audit *audit) {
    const struct app *app = audit->app;
    struct ledgers ledgers = {{.key = "articles", .what = "article", .fact = FACT_HASH},
                              {.key = "feed", .what = "announcement", .fact = FACT_LIST}};
    app_outcomes(app, note, &ledgers);
    contents_check(audit, &ledgers.articles);
    contents_check(audit, &ledgers.feed);
    for (size_t i = 0; i < app->count; i++) {
        const struct app_call *fetch = app->calls[i];
        for (size_t k = 0; k < i && fetch->verb == FETCH && call_has_reply(fetch); k++) {
            if (app->calls[k]->verb == STORE && strcmp(app->calls[k]->name, fetch->name) == 0) {
                check_fetch(audit, app->calls[k], fetch);
            }
        }
    }
}

const struct app_type app_news = {{"articles", "feed"}, 80, begin, go_on, check};
