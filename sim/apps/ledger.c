/* sim/ledger: see ledger.h. A key has a few dozen entries, so they are searched one by one. */
#include "sim/apps/ledger.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "sim/world/parts/mem.h"

struct check {
    const struct ledger *ledger;
    struct audit *audit;
    const struct ledger_entry *first, *end;
};

static bool same_name(const struct ledger_entry *a, const struct ledger_entry *b) {
    return strcmp(a->name, b->name) == 0;
}

void ledger_add(struct ledger *ledger, enum entry_kind kind, const struct app_call *call,
                struct resp_slice name, int64_t value) {
    struct ledger_entry entry = {.kind = kind, .call = call, .value = value};
    assert(name.len < sizeof entry.name);
    if (name.len > 0) {
        memcpy(entry.name, name.data, name.len);
    }
    for (size_t i = ledger->count; i > 0 && call != NULL && ledger->entries[i - 1].call == call;
         i--) {
        const struct ledger_entry *other = &ledger->entries[i - 1];
        if (other->kind == kind && other->value == value && same_name(other, &entry)) {
            return;
        }
    }
    ledger->entries =
        mem_grow(ledger->entries, &ledger->cap, ledger->count + 1, sizeof *ledger->entries);
    ledger->entries[ledger->count++] = entry;
}

/* ---- how two entries stand to each other ----------------------------------------------------- */

static bool is_acknowledged(const struct ledger_entry *entry) {
    return entry->call != NULL && call_has_reply(entry->call);
}

static bool is_before(const struct ledger_entry *earlier, const struct ledger_entry *later) {
    return is_acknowledged(earlier) && earlier->call->op->answered_us < later->call->op->asked_us;
}

static bool removes(const struct ledger_entry *entry, const struct ledger_entry *put) {
    return entry->kind == ENTRY_DELETED ||
           ((entry->kind == ENTRY_REMOVED || entry->kind == ENTRY_TAKEN) && same_name(entry, put));
}

/* True if only `put` can have written what `removal` has found. */
static bool has_found(const struct check *check, const struct ledger_entry *removal,
                      const struct ledger_entry *put) {
    if (removal->kind == ENTRY_PUT || removal->kind == ENTRY_DELETED) {
        return false;
    }
    for (const struct ledger_entry *at = check->first; at < check->end; at++) {
        const bool fits = at->kind == ENTRY_PUT && same_name(at, put) &&
                          (removal->value == 0 || removal->value == at->value);
        if (fits != (at == put)) {
            return false;
        }
    }
    return true;
}

/* Why `reader` need not know of an acknowledged change. NULL: the reading in the end. */
static enum excuse may_not_know(const struct check *check, const struct ledger_entry *change,
                                const struct ledger_entry *reader) {
    const struct op *op = change->call->op;
    const struct ledger *ledger = check->ledger;
    return excuse_or(reader == NULL
                         ? audit_may_be_lost(check->audit, op, ledger->key)
                         : audit_may_miss(check->audit, op, reader->call->op, ledger->key),
                     ledger->loss);
}

/* True if `change` has removed or replaced `put`, unless there is an excuse: then `*excuse` is set.
 */
static bool undoes(const struct check *check, const struct ledger_entry *change,
                   const struct ledger_entry *put, enum excuse *excuse) {
    const bool replaces =
        change->kind == ENTRY_PUT && same_name(change, put) && change->value != put->value;
    if (!is_acknowledged(change) || (!replaces && !removes(change, put))) {
        return false;
    }
    const bool found = has_found(check, change, put);
    if (!found && !is_before(put, change)) {
        return false;
    }
    *excuse = found ? EXCUSE_NONE : may_not_know(check, put, change);
    *excuse = excuse_or(*excuse, check->ledger->removal);
    return true;
}

/* ---- what must not be there ------------------------------------------------------------------ */

/* An entry by which `put` must be gone for `reader`; NULL: there is none. */
static const struct ledger_entry *undone_by(const struct check *check,
                                            const struct ledger_entry *put,
                                            const struct ledger_entry *reader) {
    for (const struct ledger_entry *at = check->first; at < check->end; at++) {
        enum excuse excuse = EXCUSE_NONE;
        if (undoes(check, at, put, &excuse) && excuse == EXCUSE_NONE &&
            (reader == NULL || is_before(at, reader)) &&
            may_not_know(check, at, reader) == EXCUSE_NONE) {
            return at;
        }
    }
    return NULL;
}

/* `seen` is what a read has shown, or something that is there in the end. */
static void check_seen(const struct check *check, const struct ledger_entry *seen) {
    const struct ledger_entry *reader = seen->kind == ENTRY_READ ? seen : NULL, *remover = NULL;
    size_t times = reader != NULL, puts = 0, alive = 0;
    for (const struct ledger_entry *at = check->first; at < check->end; at++) {
        if (at->value != seen->value || !same_name(at, seen)) {
            continue;
        }
        times += reader == NULL && at->kind == ENTRY_FOUND;
        if (at->kind == ENTRY_PUT) {
            const struct ledger_entry *by = undone_by(check, at, reader);
            remover = by != NULL ? by : remover;
            alive += by == NULL;
            puts++;
        }
    }
    if (times <= alive) {
        return;
    }
    const char *word = puts == 0        ? "invented"
                       : times > puts   ? "added twice"
                       : reader != NULL ? "stale"
                                        : "back";
    audit_violated(check->audit,
                   reader != NULL    ? reader->call
                   : remover != NULL ? remover->call
                                     : NULL,
                   "%s: @%s shows the %s %s=%" PRId64 " %zu times. It was put %zu times, and "
                   "removed or replaced %zu times",
                   word, check->ledger->key, check->ledger->what, seen->name, seen->value, times,
                   puts, puts - alive);
}

/* ---- what must be there ---------------------------------------------------------------------- */

/* True if an acknowledged call may have removed `put` by the time of `reader`. Else `*excuse` says
 * whether another one may have. */
static bool may_be_removed(const struct check *check, const struct ledger_entry *put,
                           const struct ledger_entry *reader, enum excuse *excuse) {
    *excuse = EXCUSE_NONE;
    for (const struct ledger_entry *at = check->first; at < check->end; at++) {
        if (at->call == NULL ||
            (reader != NULL && at->call->op->asked_us > reader->call->op->answered_us)) {
            continue;
        }
        const bool has_replied = at->kind != ENTRY_DELETED || at->call->is_plain_write;
        if (removes(at, put) && has_replied && !is_before(at, put)) {
            if (is_acknowledged(at)) {
                return true;
            }
            *excuse = EXCUSE_UNKNOWN_OUTCOME;
        }
    }
    *excuse = excuse_or(*excuse, check->ledger->removal);
    return false;
}

static bool is_there_in_the_end(const struct check *check, const struct ledger_entry *put) {
    for (const struct ledger_entry *at = check->first; at < check->end; at++) {
        if (at->kind == ENTRY_FOUND && same_name(at, put)) {
            return true;
        }
    }
    return false;
}

static void check_put(const struct check *check, const struct ledger_entry *put) {
    enum excuse excuse;
    const bool removed = may_be_removed(check, put, NULL, &excuse);
    excuse = excuse_or(may_not_know(check, put, NULL), removed ? EXCUSE_NONE : excuse);
    if (facts_must_hold(check->audit->facts, check->ledger->fact, excuse) && !removed &&
        !is_there_in_the_end(check, put)) {
        audit_violated(check->audit, put->call,
                       "lost: the %s %s is not in @%s, and no call can have removed it",
                       check->ledger->what, put->name, check->ledger->key);
    }
}

/* check_seen finds what a removal has left. This counts whether it would. */
static void count_removal(const struct check *check, const struct ledger_entry *removal) {
    enum excuse excuse = may_not_know(check, removal, NULL);
    for (const struct ledger_entry *at = check->first; at < check->end; at++) {
        enum excuse of_put = EXCUSE_NONE;
        if (at->kind == ENTRY_PUT && undoes(check, removal, at, &of_put)) {
            excuse = excuse_or(excuse, of_put);
        }
    }
    (void)facts_must_hold(check->audit->facts, check->ledger->fact, excuse);
}

static void check_read(const struct check *check, const struct ledger_entry *read) {
    const struct ledger_entry *demanded = NULL;
    enum excuse excuse = EXCUSE_NONE;
    for (const struct ledger_entry *at = check->first; at < check->end; at++) {
        enum excuse of_put;
        if (at->kind == ENTRY_PUT && same_name(at, read) && is_before(at, read) &&
            !may_be_removed(check, at, read, &of_put)) {
            of_put = excuse_or(may_not_know(check, at, read), of_put);
            demanded = of_put == EXCUSE_NONE ? at : demanded;
            excuse = excuse_or(excuse, of_put);
        }
    }
    (void)facts_must_hold(check->audit->facts, FACT_READ, demanded != NULL ? EXCUSE_NONE : excuse);
    if (read->value != 0) {
        check_seen(check, read);
    } else if (demanded != NULL) {
        audit_violated(check->audit, read->call,
                       "stale: the %s %s of request %" PRIu64 " was not shown in @%s",
                       check->ledger->what, read->name, demanded->call->op->tag,
                       check->ledger->key);
    }
}

/* ---- what one client gets -------------------------------------------------------------------- */

static void check_taken(const struct check *check, const struct ledger_entry *taken) {
    struct audit *audit = check->audit;
    size_t puts = 0, takers = 0;
    if (!facts_must_hold(audit->facts, FACT_HANDED_OUT,
                         audit_may_be_concurrent(audit, taken->call))) {
        return;
    }
    for (const struct ledger_entry *at = check->first; at < check->end; at++) {
        if (same_name(at, taken) && at->value == taken->value) {
            puts += at->kind == ENTRY_PUT;
            takers += at->kind == ENTRY_TAKEN && is_acknowledged(at) &&
                      (at == taken || audit_may_be_concurrent(audit, at->call) == EXCUSE_NONE);
        }
    }
    if (takers > puts) {
        audit_violated(audit, taken->call, "handed out twice: %zu clients got the %s %s of @%s",
                       takers, check->ledger->what, taken->name, check->ledger->key);
    }
}

static void check_change(const struct check *check, const struct ledger_entry *change,
                         bool is_readable) {
    if (!is_readable) {
        (void)facts_must_hold(check->audit->facts, check->ledger->fact, EXCUSE_COPIES_DESTROYED);
    } else if (change->kind == ENTRY_PUT) {
        check_put(check, change);
    } else {
        count_removal(check, change);
    }
    if (change->kind == ENTRY_TAKEN) {
        check_taken(check, change);
    }
}

void ledger_check(struct ledger *ledger, struct audit *audit, bool is_readable) {
    if (ledger->count == 0) {
        return;
    }
    const struct check check = {ledger, audit, ledger->entries, ledger->entries + ledger->count};
    for (const struct ledger_entry *at = check.first; at < check.end; at++) {
        if (at->kind == ENTRY_FOUND) {
            check_seen(&check, at);
        } else if (at->kind == ENTRY_READ) {
            check_read(&check, at);
        } else if (is_acknowledged(at)) {
            check_change(&check, at, is_readable);
        }
    }
    free(ledger->entries);
}
