/* Checks collections (sim/bags.h) by what their requests were answered: each says which values it
 * has removed or replaced. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replication/values/packed.h"
#include "replication/values/score.h"
#include "sim/bags.h"
#include "sim/judge.h"
#include "sim/mem.h"
#include "sim/stored.h"

/* The requests of one bag. */
struct bag {
    const struct history *history;
    const struct blob *key;
    size_t ops;
    enum kind kind;
    uint32_t n, w;     /* the homes, and the write quorum */
    bool is_listed;    /* it has pages, so only the newest value of each name is known */
    uint32_t *removed; /* by tag: so many acknowledged requests have seen it and removed it */
    uint32_t *there;   /* by tag: so often its value is there, if only beside a newer one */
};

static bool is_about(const struct bag *bag, const struct op *op) {
    return op->kind == CLIENT_RMW && op->key->len == bag->key->len &&
           memcmp(op->key->bytes, bag->key->bytes, bag->key->len) == 0;
}

/* What the request is about, if it is about one name of this bag, as a push is about its own; and
 * the value that it writes, 0: it removes. */
static bool names(const struct bag *bag, const struct op *op, struct resp_slice *name,
                  uint64_t *value) {
    if (!is_about(bag, op) || strchr("@!~%", op->value->bytes[2]) != NULL) {
        return false;
    }
    const uint8_t *edit = op->value->bytes + 2;
    size_t len = op->value->len - 2;
    bool removes = *edit == '-';
    const uint8_t *sign = memchr(edit, '=', len);
    *name = removes        ? (struct resp_slice){edit + 1, len - 1}
            : sign == NULL ? (struct resp_slice){edit, len}
                           : (struct resp_slice){edit, (size_t)(sign - edit)};
    *value = removes ? 0 : op->tag;
    return true;
}

/* Counts the numbers of a list like "12,n13,". */
static void count(const uint8_t *text, size_t len, uint32_t *counts, size_t ops) {
    uint64_t number = 0;
    for (size_t i = 0; i < len; i++) {
        if (text[i] >= '0' && text[i] <= '9') {
            number = number * 10 + (uint64_t)(text[i] - '0');
        }
        if (text[i] == ',' || i + 1 == len) {
            counts[number <= ops ? number : 0]++;
            number = 0;
        }
    }
}

/* True if a home that has acknowledged one of two requests has taken part in the other. */
static bool have_met(const struct bag *bag, const struct op *one, const struct op *other) {
    return 2 * bag->w > bag->n + one->stand_ins + other->stand_ins;
}

/* Counts what `clear` has shown, and must have removed. It may have got the page of an addition and
 * not yet its anchor, and then the element stays (doc/types.md). */
static void count_cleared(const struct bag *bag, const struct op *clear) {
    uint32_t *shown = mem_zero((bag->ops + 1) * sizeof *shown);
    count(clear->result->bytes, clear->result->len, shown, bag->ops);
    for (size_t tag = 1; tag <= bag->ops; tag++) {
        const struct op *op = bag->history->ops[tag - 1];
        bool before = op->answered && op->err == RD_OK && op->answered_us < clear->asked_us;
        bag->removed[tag] += before && have_met(bag, op, clear) ? shown[tag] : 0;
    }
    free(shown);
}

/* Counts what the key holds, and what acknowledged requests have removed from it. */
static void count_all(const struct bag *bag, const struct op *last) {
    const struct object *object = &last->object;
    if (last->result != NULL) {
        count(last->result->bytes, last->result->len, bag->there, bag->ops);
    }
    for (uint32_t i = 0; i < object->count; i++) {
        const struct sibling *sibling = &object->siblings[i];
        struct packed element;
        if (sibling->kind == bag->kind && packed_read(sibling->value, &element) == RD_OK) {
            struct resp_slice text = bag->kind == KIND_SET ? element.name : element.value;
            count(text.data, text.len, bag->there, bag->ops);
        }
    }
    for (size_t i = 0; i < bag->ops; i++) {
        const struct op *op = bag->history->ops[i];
        if (!is_about(bag, op) || !op->answered || op->err != RD_OK || op->result == NULL) {
            continue;
        }
        if (bag->is_listed && op->value->bytes[2] == '~') {
            count_cleared(bag, op);
        } else {
            count(op->result->bytes, op->result->len, bag->removed, bag->ops);
        }
    }
}

/* True if `op` may have removed all, an addition too that it has not replied: it may have seen its
 * anchor and not its page. One that was acknowledged `before` the addition was asked for takes
 * nothing of it, unless no home knew of it. */
static bool may_clear(const struct bag *bag, const struct op *op, bool before) {
    return is_about(bag, op) && op->value->bytes[2] == '~' && judge_maybe_happened(op) &&
           (!before || op->stand_ins >= bag->w);
}

/* True if an `earlier` write of its name is shown in the end, which `op` need not have met. Then
 * its value is a sibling behind that one. */
static bool may_be_hidden(const struct bag *bag, const struct op *op, const struct op *earlier) {
    return bag->is_listed && !have_met(bag, op, earlier) && bag->there[earlier->tag] > 0;
}

/* True if somebody else may have changed the name after `op` was asked. */
static bool may_be_gone(const struct bag *bag, const struct op *op, struct resp_slice name) {
    for (size_t i = 0; i < bag->ops; i++) {
        const struct op *other = bag->history->ops[i];
        struct resp_slice same;
        uint64_t value;
        bool before = other->answered && other->err == RD_OK && other->answered_us < op->asked_us;
        if (may_clear(bag, other, before)) {
            return true;
        }
        if (other != op && (!before || may_be_hidden(bag, op, other)) && bag->kind != KIND_LIST &&
            names(bag, other, &same, &value) && judge_maybe_happened(other) &&
            resp_slice_compare(same, name) == 0) {
            return true;
        }
    }
    return false;
}

/* How many elements were popped by requests that have not said which. */
static size_t silent_pops(const struct bag *bag) {
    size_t pops = 0;
    for (size_t i = 0; i < bag->ops; i++) {
        const struct op *op = bag->history->ops[i];
        bool answered = op->answered && op->err == RD_OK;
        pops += is_about(bag, op) && op->value->bytes[2] == '!' && !answered &&
                judge_maybe_happened(op);
    }
    return pops;
}

/* Says what became of the value that request `tag` added. */
static bool say(const struct bag *bag, uint64_t tag, const char *what, char text[160]) {
    snprintf(text, 160, "%s (request %llu, bag %.*s)", what, (unsigned long long)tag,
             (int)bag->key->len, (const char *)bag->key->bytes);
    return false;
}

static bool check_requests(const struct bag *bag, char text[160]) {
    size_t may_miss = silent_pops(bag);
    for (size_t i = 0; i < bag->ops; i++) {
        const struct op *op = bag->history->ops[i];
        struct resp_slice name;
        uint64_t tag;
        if (is_about(bag, op) && op->result != NULL &&
            resp_slice_begins((struct resp_slice){op->result->bytes, op->result->len},
                              BAGS_WRONG)) {
            return say(bag, op->tag, "disordered: the order of a sorted set is out of date", text);
        }
        if (!names(bag, op, &name, &tag) || tag == 0) {
            continue;
        }
        if (bag->removed[tag] > 0 && bag->there[tag] > 0) {
            return say(bag, tag, "back: an element that was removed is there", text);
        }
        if (bag->kind == KIND_LIST && bag->there[tag] > 1) {
            return say(bag, tag, "added twice: an element is in a list more than once", text);
        }
        if (!op->answered || op->err != RD_OK || bag->there[tag] > 0 || bag->removed[tag] > 0 ||
            may_be_gone(bag, op, name)) {
            continue;
        }
        if (may_miss == 0) {
            return say(bag, tag, "lost: an acknowledged addition is gone, and nobody removed it",
                       text);
        }
        may_miss--;
    }
    return true;
}

static bool are_same(struct world *world, const struct blob *key) {
    struct stored_copy copies[JUDGE_MAX_N];
    size_t count = stored_copies(world, key, copies, JUDGE_MAX_N);
    bool same = true;
    for (size_t i = 1; i < count && same; i++) {
        same = copies[i].state == copies[0].state &&
               object_equal(&copies[i].object, &copies[0].object);
    }
    for (size_t i = 0; i < count; i++) {
        object_free(&copies[i].object);
    }
    return same;
}

bool check_copies(struct world *world, const struct blob *key, char text[160]) {
    if (are_same(world, key)) {
        return true;
    }
    world_elapse(world, 1000000); /* the reaper prunes a vector at one home after the other */
    snprintf(text, 160, "different: the homes of %.*s do not hold the same", (int)key->len,
             (const char *)key->bytes);
    return are_same(world, key);
}

bool judge_destroys(const struct plan *plan) {
    bool any = plan->request_weights[REQUEST_FLUSH] > 0;
    for (int i = PLAN_DESTROYING_FAULTS; i < FAULT_KINDS && plan->fault_mean_us > 0; i++) {
        any |= plan->fault_weights[i] > 0;
    }
    return any;
}

bool check_bags(struct world *world, const struct plan *plan, size_t ops, uint32_t i,
                const struct op *last, char text[160]) {
    struct blob *key = bags_key(i);
    struct bag bag = {.history = world_history(world),
                      .key = key,
                      .ops = ops,
                      .kind = bags_kind(i),
                      .n = plan->world.node.n,
                      .w = plan->world.node.w,
                      .is_listed = last->kind == CLIENT_RMW,
                      .removed = mem_zero((ops + 1) * sizeof *bag.removed),
                      .there = mem_zero((ops + 1) * sizeof *bag.there)};
    count_all(&bag, last);
    bool good =
        (judge_destroys(plan) || check_requests(&bag, text)) && check_copies(world, key, text);
    free(bag.removed);
    free(bag.there);
    blob_unref(key);
    return good;
}

static int by_bytes(const void *a, const void *b) {
    return memcmp(a, b, SCORE_BYTES);
}

bool check_bag_order(enum kind kind, const struct op *all, const struct op *ordered) {
    const size_t len = all->result != NULL ? all->result->len : 0;
    if (len == 0 || ordered->result == NULL || ordered->result->len != len) {
        return len == (ordered->result != NULL ? ordered->result->len : 0);
    }
    uint8_t *wanted = memcpy(mem_zero(len), all->result->bytes, len);
    if (kind == KIND_ZSET) {
        qsort(wanted, len / (SCORE_BYTES + 1), SCORE_BYTES + 1, by_bytes);
    }
    bool same = memcmp(wanted, ordered->result->bytes, len) == 0;
    free(wanted);
    return same;
}
