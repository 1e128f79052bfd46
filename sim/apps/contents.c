/* sim/contents: see contents.h. */
#include "sim/apps/contents.h"

#include <inttypes.h>
#include <string.h>

#include "sim/world/reply.h"

/* Adds the elements among the words from `first` on. Returns how many. */
static size_t add_found(struct ledger *ledger, const struct resp_words *words, size_t first) {
    const size_t step = ledger->fact == FACT_HASH || ledger->fact == FACT_ZSET ? 2 : 1;
    for (size_t i = first; i + step <= words->count; i += step) {
        ledger_add(ledger, ENTRY_FOUND, NULL, words->items[i],
                   step == 2 ? reply_number(words->items[i + 1]) : 1);
    }
    return (words->count - first) / step;
}

static bool read_elements(struct audit *audit, struct ledger *ledger, char type, size_t *count) {
    struct resp_words words = {0};
    const struct op *op;
    int64_t cursor = 0;
    do {
        op = type == 'L' ? audit_ask(audit, ledger->key, "LRANGE @%s 0 -1", ledger->key)
                         : audit_ask(audit, ledger->key, "%cSCAN @%s %" PRId64 " COUNT 10", type,
                                     ledger->key, cursor);
        if (op != NULL) {
            reply_words(op->result, &words);
            cursor = type == 'L' ? 0 : reply_number(words.items[0]);
            *count += add_found(ledger, &words, type != 'L');
        }
    } while (op != NULL && cursor != 0);
    resp_words_free(&words);
    return op != NULL;
}

static bool is_found(const struct ledger *ledger, struct resp_slice name, int64_t value) {
    for (size_t i = 0; i < ledger->count; i++) {
        const struct ledger_entry *entry = &ledger->entries[i];
        if (entry->kind == ENTRY_FOUND && entry->value == value &&
            resp_slice_compare(resp_slice_text(entry->name), name) == 0) {
            return true;
        }
    }
    return false;
}

static bool is_in_order(const struct ledger *ledger, const struct op *range, size_t count) {
    struct resp_words words = {0};
    reply_words(range->result, &words);
    bool agrees = words.count == 2 * count;
    for (size_t i = 0; agrees && i < words.count; i += 2) {
        const int64_t score = reply_number(words.items[i + 1]);
        agrees = is_found(ledger, words.items[i], score) &&
                 (i == 0 || reply_number(words.items[i - 1]) <= score);
    }
    resp_words_free(&words);
    return agrees;
}

static void check_count_and_order(struct audit *audit, const struct ledger *ledger, char type,
                                  size_t count) {
    const char *key = ledger->key;
    const struct op *counted =
        audit_ask(audit, key, "%c%s @%s", type, type == 'L' || type == 'H' ? "LEN" : "CARD", key);
    const struct op *range =
        type == 'Z' ? audit_ask(audit, key, "ZRANGE @%s 0 -1 WITHSCORES", key) : NULL;
    if (counted != NULL && facts_must_hold(audit->facts, FACT_READ, EXCUSE_NONE) &&
        reply_integer(counted->result) != (int64_t)count) {
        audit_violated(audit, NULL, "miscounted: @%s has %zu elements, and says %" PRId64, key,
                       count, reply_integer(counted->result));
    }
    if (range != NULL && !is_in_order(ledger, range, count)) {
        audit_violated(audit, NULL, "disordered: a range of @%s does not show its members", key);
    }
}

/* Adds an ENTRY_FOUND for each element of ledger->key, whose type ledger->fact names: a list, set,
 * hash or sorted set. Members of a list or set have the value 1. The key's count, and the order of
 * a sorted set, must agree with them. False: it cannot be
 * read (audit_ask). */
static bool read_contents(struct audit *audit, struct ledger *ledger) {
    static const char types[] = {
        [FACT_HASH] = 'H', [FACT_SET] = 'S', [FACT_ZSET] = 'Z', [FACT_LIST] = 'L'};
    const size_t before = ledger->count;
    size_t count = 0;
    if (!read_elements(audit, ledger, types[ledger->fact], &count)) {
        ledger->count = before;
        return false;
    }
    check_count_and_order(audit, ledger, types[ledger->fact], count);
    return true;
}

void contents_check(struct audit *audit, struct ledger *ledger) {
    ledger_check(ledger, audit, read_contents(audit, ledger));
}
