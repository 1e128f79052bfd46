/* sim/check_strict: see check_strict.h.
 *
 * Commands that share neither a key nor a connection, even through others, cannot constrain each
 * other. So the history is split into such groups, and each is searched by itself. */
#include "sim/checks/check_strict.h"

#include <stdlib.h>

#include "sim/checks/judge.h"
#include "sim/checks/serial_order.h"
#include "sim/world/parts/mem.h"

/* A key of a command. */
struct named_key {
    struct resp_slice key; /* borrowed */
    size_t command;
};

struct grouping {
    const struct op **ops; /* owned; in the order of their requests */
    size_t *parents;       /* owned; a union-find forest, whose roots are the first of a group */
    size_t count;
};

/* False if the op is no command, or has no reply and cannot have changed anything. */
static bool matters(const struct op *op) {
    return op->is_strict && op->kind != CLIENT_FLUSH &&
           (op->result != NULL ||
            (judge_maybe_happened(op) && op->kind != CLIENT_READ && !op->only_reads));
}

static size_t find_root(const struct grouping *grouping, size_t i) {
    while (grouping->parents[i] != i) {
        i = grouping->parents[i] = grouping->parents[grouping->parents[i]];
    }
    return i;
}

static void unite(const struct grouping *grouping, size_t a, size_t b) {
    a = find_root(grouping, a);
    b = find_root(grouping, b);
    grouping->parents[a > b ? a : b] = a > b ? b : a;
}

static int by_key(const void *a, const void *b) {
    return resp_slice_compare(((const struct named_key *)a)->key,
                              ((const struct named_key *)b)->key);
}

static void unite_by_keys(const struct grouping *grouping) {
    struct named_key *uses = NULL;
    size_t count = 0, cap = 0;
    for (size_t i = 0; i < grouping->count; i++) {
        struct resp_slice key;
        for (size_t at = 0; history_next_key(grouping->ops[i], &at, &key);) {
            uses = mem_grow(uses, &cap, count + 1, sizeof *uses);
            uses[count++] = (struct named_key){key, i};
        }
    }
    if (count > 0) {
        qsort(uses, count, sizeof *uses, by_key);
    }
    for (size_t i = 1; i < count; i++) {
        if (by_key(&uses[i - 1], &uses[i]) == 0) {
            unite(grouping, uses[i - 1].command, uses[i].command);
        }
    }
    free(uses);
}

static void unite_by_connections(const struct grouping *grouping) {
    for (size_t i = 0; i < grouping->count; i++) {
        for (size_t earlier = i; earlier-- > 0;) {
            if (serial_order_binds(grouping->ops[earlier], grouping->ops[i])) {
                unite(grouping, earlier, i);
                break;
            }
        }
    }
}

static void check_groups(const struct grouping *grouping, struct facts *facts,
                         struct buf *violation) {
    const struct op **group = mem_zero(grouping->count * sizeof(const struct op *));
    struct commands commands;
    commands_init(&commands, PARTITIONER_DATABASE);
    for (size_t first = 0; first < grouping->count && buf_len(violation) == 0; first++) {
        size_t count = 0;
        for (size_t i = first; grouping->parents[first] == first && i < grouping->count; i++) {
            if (find_root(grouping, i) == first) {
                group[count++] = grouping->ops[i];
                facts->counts[FACT_STRICT][EXCUSE_NONE] += grouping->ops[i]->result != NULL;
            }
        }
        if (count > 0) {
            serial_order_find(&commands, group, count, violation);
        }
    }
    commands_free(&commands);
    free(group);
}

void check_strict(const struct history *history, struct facts *facts, struct buf *violation) {
    struct grouping grouping = {.ops = mem_zero((history->count + 1) * sizeof(const struct op *)),
                                .parents = mem_zero((history->count + 1) * sizeof(size_t))};
    for (size_t i = 0; i < history->count; i++) {
        if (matters(history->ops[i])) {
            grouping.parents[grouping.count] = grouping.count;
            grouping.ops[grouping.count++] = history->ops[i];
        }
    }
    if (grouping.count > 0) {
        unite_by_keys(&grouping);
        unite_by_connections(&grouping);
        check_groups(&grouping, facts, violation);
    }
    free(grouping.parents);
    free(grouping.ops);
}
