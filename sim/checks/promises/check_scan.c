/* Scans: every key that is there from the beginning of a scan to its end is returned at least once, and no key that is surely gone is. */
#include <string.h>

#include "sim/checks/judge.h"
#include "sim/world/parts/mem.h"

/* A scan that went through, page by page. */
struct scan {
    const struct op *last;  /* its pages, by `seen` */
    struct reading reading; /* of all pages, with the least R */
};

static bool page_shows(const struct op *page, const struct blob *key) {
    struct resp_slice name;
    for (size_t at = 0; client_reply_next_key(&page->keys, &at, &name);) {
        if (name.len == key->len && memcmp(name.data, key->bytes, key->len) == 0) {
            return true;
        }
    }
    return false;
}

/* The page that shows the key; NULL: none does. */
static const struct op *find_page(const struct scan *scan, const struct blob *key) {
    const struct op *page = scan->last;
    while (page != NULL && !page_shows(page, key)) {
        page = page->seen;
    }
    return page;
}

/* True if `other` may leave nothing to be seen of `write`: a deletion, or a value that expires and
 * replaces it, or is the newer sibling, which decides. */
static bool may_hide(const struct judge *judge, const struct judged_write *other,
                     const struct judged_write *write) {
    const struct op *op = other->op;
    const bool over = judge_acknowledged(op) && op->answered_us < write->op->asked_us;
    if (op->expires_ms != 0) {
        return !over || judge_may_be_newer(judge, other, write);
    }
    return op->value == NULL && !over;
}

/* Notes a request that may hide a key before `to_us`. True if clients expect that it does. */
static bool note_hiding(const struct op *op, const struct judged_write *write, uint64_t to_us,
                        enum excuse *excuse) {
    if (!judge_acknowledged(op)) {
        *excuse =
            op->value != NULL || write->dropped_us <= to_us ? EXCUSE_UNKNOWN_OUTCOME : *excuse;
        return false;
    }
    if (op->answered_us < write->op->asked_us) {
        *excuse = EXCUSE_WRONG_CLOCKS;
        return false;
    }
    return true;
}

/* True if clients expect that the key is there from the write on until `to_us`, whatever has
 * replaced it. Sets `*excuse` if it may be gone all the same. */
static bool is_to_stay(const struct judge *judge, const struct judged_key *key,
                       const struct judged_write *write, uint64_t to_us, enum excuse *excuse) {
    for (size_t i = 0; i < key->write_count && key->writes[i].op->asked_us < to_us; i++) {
        const struct judged_write *other = &key->writes[i];
        if (other->happened_maybe && may_hide(judge, other, write) &&
            note_hiding(other->op, write, to_us, excuse)) {
            return false;
        }
    }
    for (size_t i = 0; i < judge->flush_count; i++) {
        const struct op *flush = judge->flushes[i];
        bool over = flush->answered && flush->answered_us < write->op->asked_us;
        if (!over && flush->asked_us < to_us && note_hiding(flush, write, to_us, excuse)) {
            return false;
        }
    }
    return true;
}

/* Counts the key if clients expect it. Returns the write for which it must be shown, or NULL. */
static const struct op *find_reason_to_show(struct judge *judge, const struct judged_key *key,
                                            struct reading reading) {
    enum excuse first = EXCUSE_NONE;
    for (size_t i = key->write_count; i-- > 0;) {
        const struct judged_write *write = &key->writes[i];
        const struct op *op = write->op;
        if (op->value == NULL || op->expires_ms != 0 || op->asked_us >= reading.from_us) {
            continue;
        }
        enum excuse excuse = judge_may_miss(judge, write, reading);
        const bool is_expected =
            excuse == EXCUSE_NONE || (judge_acknowledged(op) && op->answered_us < reading.from_us);
        if (!is_expected) {
            continue;
        }
        if (!is_to_stay(judge, key, write, reading.to_us, &excuse)) {
            break; /* nor are the earlier ones */
        }
        if (excuse == EXCUSE_NONE) {
            facts_must_hold(&judge->facts, FACT_SCANNED, EXCUSE_NONE);
            return op;
        }
        first = excuse_or(first, excuse);
    }
    if (first != EXCUSE_NONE) {
        facts_must_hold(&judge->facts, FACT_SCANNED, first);
    }
    return NULL;
}

/* True if the value may still have been there when the page was made. */
static bool may_show(const struct judge *judge, const struct judged_write *write,
                     const struct op *page) {
    return write->op->value != NULL && write->happened_maybe &&
           write->op->asked_us <= page->answered_us &&
           !judge_is_gone(judge, write, judge_reading(judge, page));
}

static void check_ghost(struct judge *judge, const struct judged_key *key, const struct op *page) {
    for (size_t i = 0; i < key->write_count; i++) {
        if (may_show(judge, &key->writes[i], page)) {
            return;
        }
    }
    judge_violated(
        judge, "ghost: request %llu shows %.*s, of which nothing can have been left then",
        (unsigned long long)page->tag, (int)key->key->len, (const char *)key->key->bytes);
}

static void check_scan(struct judge *judge, const struct scan *scan) {
    for (uint32_t k = 0; k < judge->key_count; k++) {
        const struct judged_key *key = &judge->keys[k];
        if (key->key == NULL) {
            continue;
        }
        const struct op *write = find_reason_to_show(judge, key, scan->reading);
        const struct op *page = find_page(scan, key->key);
        if (page != NULL) {
            check_ghost(judge, key, page);
        } else if (write != NULL) {
            judge_violated(judge,
                           "overlooked: the scan that ends with request %llu does not show %.*s, "
                           "which request %llu wrote before it began",
                           (unsigned long long)scan->last->tag, (int)key->key->len,
                           (const char *)key->key->bytes, (unsigned long long)write->tag);
        }
    }
}

void check_scans(struct judge *judge, const struct history *history) {
    for (size_t i = 0; i < history->count; i++) {
        const struct op *op = history->ops[i];
        if (op->kind != CLIENT_SCAN || op->command != NULL || !judge_acknowledged(op) ||
            op->next_cursor != 0) {
            continue;
        }
        struct scan scan = {.last = op, .reading = judge_reading(judge, op)};
        for (const struct op *page = op->seen; page != NULL; page = page->seen) {
            const struct reading earlier = judge_reading(judge, page);
            scan.reading.from_us = earlier.from_us;
            scan.reading.r = earlier.r < scan.reading.r ? earlier.r : scan.reading.r;
            scan.reading.region =
                earlier.region == scan.reading.region ? earlier.region : WORLD_ANY_REGION;
            scan.reading.why = excuse_or(scan.reading.why, earlier.why);
        }
        check_scan(judge, &scan);
    }
}
