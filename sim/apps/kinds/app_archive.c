/* Commands that remove a range, or replace a whole key, beside additions. Each runs in a
 * transaction that shows what it has seen: it must remove just that, and no concurrent addition.
 *
 * The *archive* trims a list and a sorted set, and moves an inbox to another key. The *visits* are
 * a trimmed stream and a HyperLogLog. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sim/apps/contents.h"
#include "sim/world/reply.h"

/* The `number` of a call is the key that it adds to, or removes from. */
enum key { LOG, SCORES, INBOX, KEPT, KEYS };

enum verb {
    ADD,     /* adds its name */
    INSERT,  /* the same, if its reply is above 0 */
    TRIM,    /* removes the names that it replies before its last word */
    MOVE,    /* moves its name from INBOX to KEPT, if its reply is 1 */
    REPLACE, /* replies the size of KEPT, its names, a word, and its names afterwards */
    RENAME   /* the same, and these have left INBOX */
};

/* The type of INBOX and KEPT, which differs from instance to instance. */
static const struct folder {
    enum fact fact;
    const char *add, *before, *after; /* the command, and its words around the name */
    const char *count, *list, *range;
} folders[] = {{FACT_SET, "SADD", "", "", "SCARD", "SMEMBERS", ""},
               {FACT_HASH, "HSET", "", " 1", "HLEN", "HKEYS", ""},
               {FACT_ZSET, "ZADD", "1 ", "", "ZCARD", "ZRANGE", " 0 -1"},
               {FACT_LIST, "RPUSH", "", "", "LLEN", "LRANGE", " 0 -1"}};

static const struct folder *folder_of(const struct app *app) {
    const unsigned long number = strtoul(app->tag + strcspn(app->tag, "0123456789"), NULL, 10);
    return &folders[number % (sizeof folders / sizeof *folders)];
}

static struct app_call *new_call(struct step *step, enum verb verb, enum key key) {
    struct app_call *call = step_call(step, verb);
    call->number = key;
    (void)snprintf(call->name, sizeof call->name, "item%" PRIu64, call->id);
    return call;
}

/* One of the last names that were added to `key`, or a name that is nowhere. */
static const char *recent_name(struct step *step, enum key key) {
    uint64_t skipped = prng_below(step->prng, 3);
    for (size_t i = step->app->count; i > 0; i--) {
        const struct app_call *call = step->app->calls[i - 1];
        if (call->number == key && call->verb <= INSERT && skipped-- == 0) {
            return call->name;
        }
    }
    return "none";
}

static void use_log(struct step *step) {
    const uint64_t drawn = prng_below(step->prng, 12);
    if (drawn < 4) {
        step_say(step, "RPUSH @log %s", new_call(step, ADD, LOG)->name);
    } else if (drawn < 5) {
        step_say(step, "LPUSHX @log %s", new_call(step, INSERT, LOG)->name);
    } else if (drawn < 10) {
        const char *pivot = recent_name(step, LOG);
        step_say(step, "LINSERT @log %s %s %s", drawn % 2 == 0 ? "BEFORE" : "AFTER", pivot,
                 new_call(step, INSERT, LOG)->name);
    } else {
        new_call(step, TRIM, LOG);
        step_say(step, "%s",
                 drawn == 10 ? "LRANGE @log 5 -1\nLTRIM @log 0 4"
                             : "LRANGE @log 0 2\nLTRIM @log 3 -1");
    }
}

static void use_scores(struct step *step) {
    const uint64_t drawn = prng_below(step->prng, 10);
    if (drawn < 8) {
        const struct app_call *call = new_call(step, ADD, SCORES);
        step_say(step, "ZADD @scores %" PRIu64 " %s", 1 + call->id % 9, call->name);
    } else {
        new_call(step, TRIM, SCORES);
        step_say(step, "%s",
                 drawn == 8 ? "ZRANGE @scores 1 3\nZREMRANGEBYRANK @scores 1 3"
                            : "ZRANGEBYSCORE @scores 3 6\nZREMRANGEBYSCORE @scores 3 6");
    }
}

static void replace_kept(struct step *step, const struct folder *folder) {
    static const char *const commands[] = {"RENAME @inbox @kept", "COPY @inbox @kept REPLACE",
                                           "SUNIONSTORE @kept @kept @inbox",
                                           "SDIFFSTORE @kept @kept @inbox"};
    const uint64_t drawn = prng_below(step->prng, folder->fact == FACT_SET ? 4 : 2);
    new_call(step, drawn == 0 ? RENAME : REPLACE, KEPT);
    step_say(step, "%s @kept\n%s @kept%s\n%s\n%s @kept%s", folder->count, folder->list,
             folder->range, commands[drawn], folder->list, folder->range);
}

static void use_folders(struct step *step) {
    const struct folder *folder = folder_of(step->app);
    const uint64_t drawn = prng_below(step->prng, 12);
    if (drawn < 2) {
        replace_kept(step, folder);
    } else if (drawn < 4 && folder->fact == FACT_SET) {
        char *name = new_call(step, MOVE, KEPT)->name;
        (void)snprintf(name, APP_NAME_BYTES, "%s", recent_name(step, INBOX));
        step_say(step, "SMOVE @inbox @kept %s", name);
    } else {
        const char *name = new_call(step, ADD, drawn < 9 ? INBOX : KEPT)->name;
        step_say(step, "%s @%s %s%s%s", folder->add, drawn < 9 ? "inbox" : "kept", folder->before,
                 name, folder->after);
    }
}

static void begin_archive(struct step *step) {
    static void (*const uses[])(struct step *) = {use_log, use_scores, use_folders, use_folders};
    uses[prng_below(step->prng, 4)](step);
}

static bool has_word(const struct resp_words *words, size_t first, struct resp_slice word) {
    for (size_t i = first; i < words->count; i++) {
        if (resp_slice_equal(words->items[i], word)) {
            return true;
        }
    }
    return false;
}

static void note_replacement(struct ledger *ledgers, const struct app_call *call,
                             const struct resp_words *reply) {
    const size_t outcome_at = 1 + (size_t)reply_number(reply->items[0]);
    const struct resp_slice outcome = reply->items[outcome_at];
    const bool has_no_source =
        resp_slice_begins(outcome, "-") ||
        (resp_slice_equal(outcome, resp_slice_text("0")) && reply->count > outcome_at + 1);
    for (size_t i = 1; i < reply->count && !has_no_source; i++) {
        if (i < outcome_at && !has_word(reply, outcome_at + 1, reply->items[i])) {
            ledger_add(&ledgers[KEPT], ENTRY_REMOVED, call, reply->items[i], 0);
        } else if (i > outcome_at) {
            ledger_add(&ledgers[KEPT], ENTRY_PUT, call, reply->items[i], 1);
        }
        if (i > outcome_at && call->verb == RENAME) {
            ledger_add(&ledgers[INBOX], ENTRY_REMOVED, call, reply->items[i], 0);
        }
    }
}

static void note_archive(void *arg, const struct app_call *call, const struct resp_words *reply) {
    struct ledger *ledgers = arg;
    struct ledger *ledger = &ledgers[call->number];
    const struct resp_slice name = resp_slice_text(call->name);
    if (call->verb == TRIM) {
        for (size_t i = 0; i + 1 < reply->count; i++) {
            ledger_add(ledger, ENTRY_REMOVED, call, reply->items[i], 0);
        }
    } else if (call->verb == REPLACE || call->verb == RENAME) {
        note_replacement(ledgers, call, reply);
    } else if (call->verb == ADD || reply_number(reply->items[0]) > 0) {
        const int64_t value = call->number == SCORES ? 1 + (int64_t)(call->id % 9) : 1;
        ledger_add(ledger, ENTRY_PUT, call, name, value);
        if (call->verb == MOVE) {
            ledger_add(&ledgers[INBOX], ENTRY_REMOVED, call, name, 0);
        }
    }
}

static void check_archive(struct audit *audit) {
    const enum fact fact = folder_of(audit->app)->fact;
    struct ledger ledgers[KEYS] = {{.key = "log", .what = "line", .fact = FACT_LIST},
                                   {.key = "scores", .what = "member", .fact = FACT_ZSET},
                                   {.key = "inbox", .what = "item", .fact = fact},
                                   {.key = "kept", .what = "item", .fact = fact}};
    app_outcomes(audit->app, note_archive, ledgers);
    for (size_t i = 0; i < KEYS; i++) {
        contents_check(audit, &ledgers[i]);
    }
}

const struct app_type app_archive = {
    {"log", "scores", "inbox", "kept"}, 120, begin_archive, NULL, check_archive};

/* ---- visits ---------------------------------------------------------------------------------- */

enum visit_verb { RECORD, TRIM_RECORDS, COUNT_VISITOR };

#define ENTRY_WORDS 3 /* its id, one field, and the value */

static void begin_visits(struct step *step) {
    const uint64_t drawn = prng_below(step->prng, 12);
    if (drawn < 7) {
        step_say(step, "XADD @records * n %" PRIu64, step_call(step, RECORD)->id);
    } else if (drawn < 8) {
        step_call(step, TRIM_RECORDS);
        step_say(step, "XRANGE @records - +\nXTRIM @records MAXLEN 5");
    } else {
        struct app_call *call = step_call(step, COUNT_VISITOR);
        (void)snprintf(call->name, sizeof call->name, "visitor%" PRIu64, call->id);
        step_say(step, "PFADD @visitors %s", call->name);
    }
}

static void add_entries(struct ledger *ledger, enum entry_kind kind, const struct app_call *call,
                        const struct resp_words *words, size_t count) {
    for (size_t i = 0; i < count * ENTRY_WORDS; i += ENTRY_WORDS) {
        ledger_add(ledger, kind, call, words->items[i], reply_number(words->items[i + 2]));
    }
}

static void note_record(void *arg, const struct app_call *call, const struct resp_words *reply) {
    if (call->verb == RECORD) {
        ledger_add(arg, ENTRY_PUT, call, reply->items[0], (int64_t)call->id);
    } else if (call->verb == TRIM_RECORDS) {
        add_entries(arg, ENTRY_REMOVED, call, reply,
                    (size_t)reply_number(reply->items[reply->count - 1]));
    }
}

/* Adding a visitor again changes nothing if it has counted. With last-write-wins it need not. */
static void check_visitors(struct audit *audit) {
    const struct app *app = audit->app;
    struct ledger ledger = {.key = "visitors", .what = "visitor", .fact = FACT_SET};
    bool is_readable = true;
    if (audit->plan->world.node.conflict_resolution != CONFLICT_SIBLINGS && !app->is_strict) {
        return;
    }
    for (size_t i = 0; i < app->count && is_readable; i++) {
        const struct app_call *call = app->calls[i];
        if (call->verb != COUNT_VISITOR || !call_has_reply(call) ||
            !reply_is(call->op->result, "1")) {
            continue;
        }
        const struct op *again = audit_ask(audit, ledger.key, "PFADD @visitors %s", call->name);
        is_readable = again != NULL;
        ledger_add(&ledger, ENTRY_PUT, call, resp_slice_text(call->name), 1);
        if (is_readable && reply_is(again->result, "0")) {
            ledger_add(&ledger, ENTRY_FOUND, NULL, resp_slice_text(call->name), 1);
        }
    }
    ledger_check(&ledger, audit, is_readable);
}

static void check_visits(struct audit *audit) {
    struct ledger ledger = {.key = "records", .what = "entry", .fact = FACT_STREAM};
    struct resp_words words = {0};
    app_outcomes(audit->app, note_record, &ledger);
    const struct op *last = audit_ask(audit, ledger.key, "XRANGE @records - +");
    if (last != NULL) {
        reply_words(last->result, &words);
    }
    add_entries(&ledger, ENTRY_FOUND, NULL, &words, words.count / ENTRY_WORDS);
    ledger_check(&ledger, audit, last != NULL);
    resp_words_free(&words);
    check_visitors(audit);
}

const struct app_type app_visits = {{"records", "visitors"}, 80, begin_visits, NULL, check_visits};
