/* A ranking, a shopping cart and a set of tags: a sorted set, a hash and a set whose elements are
 * written, read and removed by name. Most names belong to one call; a few are shared by all. Now
 * and then the key gets an expiry that never comes, or is emptied as a whole.
 *
 * The users who are online are a set whose members are added, removed and added again. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "sim/apps/contents.h"
#include "sim/world/reply.h"

enum verb { PUT, REMOVE, GET, POP, DRAIN, DELETE, OTHER };

#define SHARED_NAMES 4
#define USER_TRIES 30
#define NEVER_MS UINT64_C(9000000000000000)

struct collection_app {
    enum fact fact;
    const char *remove, *get, *all, *look;
};

static const struct collection_app *collection_of(const struct app *app) {
    static const struct collection_app ranking = {FACT_ZSET, "ZREM", "ZSCORE",
                                                  "ZRANGE @items 0 -1 WITHSCORES",
                                                  "ZRANGE @items 0 4 REV WITHSCORES"},
                                       cart = {FACT_HASH, "HDEL", "HGET", "HGETALL @items",
                                               "HLEN @items"},
                                       tags = {FACT_SET, "SREM", "SISMEMBER", "SMEMBERS @items",
                                               "SCARD @items"};
    return app->type == &app_ranking ? &ranking : app->type == &app_cart ? &cart : &tags;
}

/* A call about a shared name, or else a new one if it puts, or one that an earlier call has
 * used. */
static struct app_call *call_by_name(struct step *step, enum verb verb) {
    const struct app *app = step->app;
    struct app_call *call = step_call(step, verb);
    const char *used = app->count > 0 ? app->calls[prng_below(step->prng, app->count)]->name : "";
    if (prng_chance(step->prng, 1, 4) || (verb != PUT && used[0] == 0)) {
        snprintf(call->name, sizeof call->name, "shared%" PRIu64,
                 prng_below(step->prng, SHARED_NAMES));
    } else if (verb == PUT) {
        snprintf(call->name, sizeof call->name, "item%" PRIu64, call->id);
    } else {
        snprintf(call->name, sizeof call->name, "%s", used);
    }
    return call;
}

/* No two values are equal, and scores are not in the order of their calls. */
static void put(struct step *step, enum fact fact) {
    struct app_call *call = call_by_name(step, PUT);
    call->number =
        fact == FACT_SET ? 1 : (int64_t)(prng_below(step->prng, 100) * 1000000 + call->id);
    if (fact == FACT_ZSET) {
        step_say(step, "ZADD @items %" PRId64 " %s", call->number, call->name);
    } else if (fact == FACT_HASH) {
        step_say(step, "HSET @items %s %" PRId64, call->name, call->number);
    } else {
        step_say(step, "SADD @items %s", call->name);
    }
}

static void begin(struct step *step) {
    const struct collection_app *type = collection_of(step->app);
    const uint64_t drawn = prng_below(step->prng, 100);
    if (drawn < 50) {
        for (uint64_t left = drawn < 8 ? 3 : 1; left > 0; left--) {
            put(step, type->fact);
        }
    } else if (drawn < 56 && type->fact == FACT_ZSET) {
        step_call(step, POP);
        step_say(step, "%s @items", drawn < 53 ? "ZPOPMIN" : "ZPOPMAX");
    } else if (drawn < 70) {
        step_say(step, "%s @items %s", type->remove, call_by_name(step, REMOVE)->name);
    } else if (drawn < 87) {
        step_say(step, "%s @items %s", type->get, call_by_name(step, GET)->name);
    } else if (drawn < 93) {
        step_call(step, OTHER);
        step_say(step, "%s", type->look);
    } else if (drawn < 97) {
        step_say(step, "PEXPIREAT @items %" PRIu64, NEVER_MS + step_call(step, OTHER)->id);
    } else if (drawn < 99) {
        step_call(step, DRAIN)->in_any_order = true;
        step_say(step, "%s\nDEL @items", type->all);
    } else {
        step_call(step, DELETE)->is_plain_write = true;
        step_say(step, "DEL @items");
    }
}

/* True if no call about its name has followed, and that was not removed and added again already: a
 * further call would hide the loss of the member. */
static bool may_be_undone(const struct app *app, const struct app_call *call) {
    const struct app_call *last = NULL;
    size_t times = 0;
    for (size_t i = 0; i < app->count; i++) {
        if (strcmp(app->calls[i]->name, call->name) == 0) {
            last = app->calls[i];
            times++;
        }
    }
    return last == call && times < 3;
}

/* An earlier call that is to be undone now, or NULL. Those that rest on fallback replicas are
 * preferred. They wait for seconds, so that the network changes meanwhile. */
static const struct app_call *draw_user(const struct step *step) {
    const struct app *app = step->app;
    for (unsigned tries = app->count > 0 ? USER_TRIES : 0; tries > 0; tries--) {
        const struct app_call *call = app->calls[prng_below(step->prng, app->count)];
        if (!call_has_reply(call)) {
            continue;
        }
        const uint64_t age_s = (world_now_us(step->world) - call->op->answered_us) / 1000000;
        const uint64_t wait_s = call->verb == PUT ? 1 + call->id % 4 : 5 + call->id % 8;
        if ((call->op->stand_ins > 0 ? age_s >= wait_s : tries == 1) && may_be_undone(app, call)) {
            return call;
        }
    }
    return NULL;
}

static void come_or_go(struct step *step) {
    const struct app_call *last = draw_user(step);
    struct app_call *call = step_call(step, last != NULL && last->verb == PUT ? REMOVE : PUT);
    call->number = 1;
    if (last != NULL) {
        memcpy(call->name, last->name, sizeof call->name);
    } else {
        (void)snprintf(call->name, sizeof call->name, "user%" PRIu64, call->id);
    }
    step_say(step, "%s @items %s", call->verb == PUT ? "SADD" : "SREM", call->name);
}

static void note_drained(struct ledger *ledger, const struct app_call *call,
                         const struct resp_words *reply) {
    const size_t words = ledger->fact == FACT_SET ? 1 : 2;
    for (size_t i = 0; i + words < reply->count; i += words) { /* the last word is DEL's */
        ledger_add(ledger, ENTRY_REMOVED, call, reply->items[i],
                   words == 1 ? 1 : reply_number(reply->items[i + 1]));
    }
}

static void note(void *arg, const struct app_call *call, const struct resp_words *reply) {
    struct ledger *ledger = arg;
    const struct resp_slice name = resp_slice_text(call->name);
    if (call->verb == PUT) {
        ledger_add(ledger, ENTRY_PUT, call, name, call->number);
    } else if (call->verb == REMOVE && reply_number(reply->items[0]) > 0) {
        ledger_add(ledger, ENTRY_REMOVED, call, name, 0);
    } else if (call->verb == GET) {
        ledger_add(ledger, ENTRY_READ, call, name, reply_number(reply->items[0]));
    } else if (call->verb == POP && reply->count == 2) {
        ledger_add(ledger, ENTRY_TAKEN, call, reply->items[0], reply_number(reply->items[1]));
    } else if (call->verb == DRAIN || call->verb == DELETE) {
        note_drained(ledger, call, reply);
        ledger_add(ledger, ENTRY_DELETED, call, name, 0);
    }
}

static void check(struct audit *audit) {
    struct ledger ledger = {
        .key = "items", .what = "element", .fact = collection_of(audit->app)->fact};
    app_outcomes(audit->app, note, &ledger);
    contents_check(audit, &ledger);
}

const struct app_type app_ranking = {{"items"}, 120, begin, NULL, check};
const struct app_type app_cart = {{"items"}, 120, begin, NULL, check};
const struct app_type app_tags = {{"items"}, 120, begin, NULL, check};
const struct app_type app_online = {{"items"}, 1000, come_or_go, NULL, check};
