/* Checks sums (sim/sums): each read-modify-write is in the list at most once, and where it must be, once. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sim/judge.h"
#include "sim/mem.h"
#include "sim/sums.h"

/* Counts in counts[tag] how often each request's number is in the value; returns false if there is anything else in it. */
static bool count(const struct blob *value, uint32_t *counts, size_t ops) {
    uint64_t number = 0;
    for (uint32_t i = 0; i < value->len; i++) {
        if (value->bytes[i] == ',') {
            if (number == 0 || number > ops) {
                return false;
            }
            counts[number]++;
            number = 0;
        } else {
            number = number * 10 + (uint64_t)(value->bytes[i] - '0');
        }
    }
    return number == 0;
}

static bool is_about(const struct op *op, const struct blob *key) {
    return op->kind == CLIENT_RMW &&
           (op->others != NULL || (op->key->len == key->len && /* a transaction is about all sums */
                                   memcmp(op->key->bytes, key->bytes, key->len) == 0));
}

/* True if each that may have taken effect rests on homes alone. */
static bool homes_alone(const struct plan *plan, const struct history *history, size_t ops,
                        const struct blob *key) {
    for (size_t i = 0; i < ops && plan->world.node.sloppy_quorum; i++) {
        const struct op *op = history->ops[i];
        bool acknowledged = op->answered && op->err == RD_OK;
        if (is_about(op, key) && judge_maybe_happened(op) &&
            !(acknowledged && op->stand_ins == 0)) {
            return false;
        }
    }
    return true;
}

bool judge_is_calm(const struct plan *plan, const struct history *history, size_t ops,
                   const struct blob *key) {
    return sums_is_calm(plan) && plan->request_weights[REQUEST_FLUSH] == 0 &&
           homes_alone(plan, history, ops, key);
}

/* The list of `key` that a request was answered with. That of a transaction has all, in order. */
static struct resp_slice list_replied(const struct op *op, const struct blob *key) {
    struct resp_slice list = {op->result->bytes, op->result->len};
    for (int before = op->others == NULL ? 0 : key->bytes[key->len - 1] - '0'; before > 0;
         list.data++, list.len--) {
        before -= *list.data == ' ';
    }
    return list;
}

/* The first request in `list` that `op` did not see before it; NULL: there is none. */
static const struct op *first_unseen(const struct history *history, const struct op *op,
                                     const struct blob *key, const struct blob *list) {
    struct resp_slice seen = list_replied(op, key);
    uint64_t number = 0;
    bool differs = false;
    for (uint32_t i = 0; i < list->len; i++) {
        differs = differs || i >= seen.len || seen.data[i] != list->bytes[i];
        if (list->bytes[i] == ',' && differs) {
            return history_op(history, number);
        }
        number = list->bytes[i] == ',' ? 0 : number * 10 + (uint64_t)(list->bytes[i] - '0');
    }
    return NULL;
}

/* True if `list` lacks the acknowledged request `lost` for the reason that doc/guarantees.md gives:
 * it goes on from an earlier one that was left half-written, at a time when a node's clock had been
 * ahead by enough to make that one the newer sibling. */
static bool is_beaten_by_clock(const struct history *history, const struct op *lost,
                               const struct blob *key, const struct blob *list) {
    const struct op *won = lost->result == NULL ? NULL : first_unseen(history, lost, key, list);
    if (won == NULL || (won->answered && won->err == RD_OK) || !judge_maybe_happened(won) ||
        won->asked_us > lost->answered_us) {
        return false;
    }
    int64_t ahead_ms = won->most_ahead_ms - lost->least_ahead_ms;
    return ahead_ms > 0 && (int64_t)won->answered_us + ahead_ms * 1000 >= (int64_t)lost->asked_us;
}

bool check_sums(const struct plan *plan, const struct history *history, size_t ops,
                const struct blob *key, const struct op *last, char text[160]) {
    uint32_t *counts = mem_zero((ops + 1) * sizeof *counts);
    const struct sibling *winner = object_winner(&last->object, UINT64_MAX / 2);
    bool calm = judge_is_calm(plan, history, ops, key);
    bool fine = winner == NULL || count(winner->value, counts, ops);
    snprintf(text, 160, "a sum holds what nobody added");
    for (size_t i = 0; i < ops && fine; i++) {
        const struct op *op = history->ops[i];
        bool mine = is_about(op, key);
        bool acknowledged = mine && op->answered && op->err == RD_OK;
        if (counts[op->tag] > (mine ? 1u : 0u)) {
            snprintf(text, 160, "added twice: request %llu is in %.*s %u times",
                     (unsigned long long)op->tag, (int)key->len, (const char *)key->bytes,
                     counts[op->tag]);
            fine = false;
        } else if (calm && acknowledged && counts[op->tag] == 0 &&
                   (winner == NULL || !is_beaten_by_clock(history, op, key, winner->value))) {
            snprintf(text, 160,
                     "lost: request %llu, acknowledged at %llu us, is not in %.*s, and no two "
                     "nodes were parted",
                     (unsigned long long)op->tag, (unsigned long long)op->answered_us,
                     (int)key->len, (const char *)key->bytes);
            fine = false;
        }
    }
    free(counts);
    return fine;
}
