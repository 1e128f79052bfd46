/* The checker of counters: each increment counts once, until it is removed. See tallies.h. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "replication/values/collection.h"
#include "sim/judge.h"
#include "sim/mem.h"
#include "sim/tallies.h"
#include "sim/tally_order.h"

/* Sets of increments, each as the sum of its members. */
struct digits {
    uint64_t possible; /* they may have happened */
    uint64_t certain;  /* acknowledged, and no removal of unknown outcome can have seen them */
    uint64_t removed;  /* an acknowledged removal has seen them */
};

static struct digits digits_of(const struct history *history, const struct blob *key,
                               struct resp_slice field) {
    struct digits digits = {0};
    bool unknown_removal = false;
    for (size_t i = 0; i < history->count; i++) {
        const struct op *op = history->ops[i];
        if (op->kind != CLIENT_RMW || op->key->len != key->len ||
            memcmp(op->key->bytes, key->bytes, key->len) != 0 || !judge_maybe_happened(op)) {
            continue;
        }
        const struct tally_order order = tally_order_read(op->value);
        bool acknowledged = op->answered && op->err == RD_OK;
        if (order.sign == '@' || order.sign == '?' || resp_slice_compare(order.field, field) != 0) {
            continue;
        }
        if (order.sign == '+') {
            digits.possible |= (uint64_t)order.number;
            digits.certain |= acknowledged ? (uint64_t)order.number : 0;
        } else if (acknowledged && op->result != NULL) {
            digits.removed |=
                (uint64_t)tally_number((struct resp_slice){op->result->bytes, op->result->len});
        }
        unknown_removal |= order.sign != '+' && !acknowledged;
    }
    digits.certain = unknown_removal ? 0 : digits.certain; /* it may come at any later time */
    return digits;
}

static uint64_t value_shown(const struct op *last, struct resp_slice field) {
    const struct object *object = &last->object;
    if (last->result != NULL) {
        return (uint64_t)tally_number((struct resp_slice){last->result->bytes, last->result->len});
    }
    const struct sibling *winner = object_winner(object, 0);
    struct elements elements;
    mem_must(collection_read(object, winner, 0, 0, &elements));
    const struct rmw_input in = {
        .value = winner != NULL && winner->kind == KIND_STRING ? winner->value : NULL,
        .elements = &elements};
    int64_t value = tally_number(tally_value_before(&in, &(struct tally_order){.field = field}));
    elements_free(&elements);
    return (uint64_t)value;
}

bool check_tally(const struct tallies *tallies, const struct history *history, uint32_t lane,
                 uint32_t number, const struct op *last, char text[160]) {
    char name[16];
    struct blob *key = tallies_key(lane, number, name);
    const struct resp_slice field = {(const uint8_t *)name, strlen(name)};
    const struct digits digits = digits_of(history, key, field);
    uint64_t value = value_shown(last, field), wrong = (value | digits.removed) & ~digits.possible;
    const char *what = "added twice: an increment counts more than once, or was never made";
    /* A removal that no home knew of may be undone by gathering, or take more than it has seen. */
    bool exact = (lane & TALLIES_HAS_REMOVALS) == 0 || !tallies->gathered[lane][number];
    if (wrong == 0 && exact) {
        wrong = digits.certain & ~digits.removed & ~value;
        what = "lost: an acknowledged increment does not count, and nobody removed it";
    }
    if (wrong == 0 && exact) {
        wrong = digits.removed & value;
        what = "back: an increment that was removed counts";
    }
    snprintf(text, 160, "%s (%.*s #%s+%" PRIu64 ")", what, (int)key->len, (const char *)key->bytes,
             name, wrong & (0 - wrong));
    blob_unref(key);
    return wrong == 0;
}
