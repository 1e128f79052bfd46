/* sim/tallies: see tallies.h. */
#include "sim/tallies.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "replication/node_level.h"
#include "replication/values/collection.h"
#include "replication/values/counter.h"
#include "replication/values/hint.h"
#include "sim/judge.h"
#include "sim/mem.h"
#include "store/types.h"

#define HAS_REMOVALS 1 /* of a lane's number */
#define IN_A_HASH 2

/* ---- orders ---------------------------------------------------------------------------------- */

struct order {
    struct resp_slice field;
    uint8_t sign;
    int64_t number;
};

/* The number that `text` is; 0 if it is none. */
static int64_t number_of(struct resp_slice text) {
    int64_t number = 0;
    if (text.len > 0) {
        (void)text_i64((const char *)text.data, text.len, &number);
    }
    return number;
}

static struct order read_order(const struct blob *order) {
    size_t at = 1;
    while (at + 1 < order->len && strchr("+=!@", order->bytes[at]) == NULL) {
        at++;
    }
    return (struct order){
        .field = {order->bytes + 1, at - 1},
        .sign = order->bytes[at],
        .number = number_of((struct resp_slice){order->bytes + at + 1, order->len - at - 1})};
}

bool tallies_is_order(const struct blob *order) {
    return order->len > 1 && order->bytes[0] == '#';
}

static struct resp_slice value_before(const struct rmw_input *in, const struct order *order) {
    const struct element *element = elements_find(in->elements, order->field);
    if (in->value != NULL) {
        return (struct resp_slice){in->value->bytes, in->value->len};
    }
    return element != NULL ? element->value : (struct resp_slice){0};
}

enum rd_err tallies_compute(const struct rmw_input *in, struct rmw_output *out) {
    const struct order order = read_order(in->order);
    const struct resp_slice before = value_before(in, &order);
    const struct increment increment =
        order.sign == '+' ? increment_whole(order.number) : (struct increment){.adds = false};
    char text[24];
    size_t len = (size_t)snprintf(text, sizeof text, "%" PRId64,
                                  order.number + (increment.adds ? number_of(before) : 0));
    if (before.len > 0) {
        mem_append(&out->reply, before.data, before.len);
    } else if (order.sign == '!' || order.sign == '@') {
        return RD_OK;
    }
    out->expires_ms = order.sign == '@' ? (uint64_t)order.number : in->expires_ms;
    if (order.field.len == 0) {
        out->change = order.sign == '!' ? RMW_DELETE : RMW_SET;
        out->increment = increment;
        if (order.sign != '!') {
            out->value = order.sign == '@' ? blob_ref(in->value) : mem_blob(text, len);
        }
        return RD_OK;
    }
    out->change = RMW_ELEMENTS;
    in->elements->kind = KIND_HASH;
    if (order.sign == '!') {
        (void)elements_remove(in->elements, order.field);
    } else if (order.sign != '@') {
        mem_must(elements_increment(in->elements, order.field,
                                    elements_keep(in->elements, text, len), 0, &increment));
    }
    return elements_error(in->elements);
}

/* ---- in fuzz runs ---------------------------------------------------------------------------- */

/* Keys are "tally" and letters for lane and number: digits would make them keys of the workload. */
struct blob *tallies_key(uint32_t lane, uint32_t number, char field[16]) {
    const char key[] = {'t', 'a', 'l', 'l', 'y', (char)('a' + lane), (char)('a' + number)};
    bool hash = (lane & IN_A_HASH) != 0;
    snprintf(field, 16, "%.*s", hash, &key[6]);
    return mem_blob(key, sizeof key - hash);
}

static bool all_know_the_level(const struct world *world) {
    for (uint32_t i = 0; i < world_nodes(world); i++) {
        const struct node *node = world_node(world, i);
        if (node != NULL && node_level(node) < LEVEL_ELEMENTS) {
            return false;
        }
    }
    return true;
}

void tallies_draw(struct tallies *tallies, const struct world *world, struct prng *prng,
                  struct op *request) {
    uint32_t lane = (uint32_t)prng_below(prng, TALLIES_LANES);
    lane |= all_know_the_level(world) ? 0 : IN_A_HASH;
    uint32_t count = tallies->increments[lane], number = count / TALLIES_DIGITS;
    bool full = number == TALLIES_PER_LANE;
    uint64_t drawn = prng_below(prng, 30);
    char field[16], text[64];
    int len;
    request->kind = CLIENT_RMW;
    request->key = tallies_key(lane, number - full, field);
    if ((lane & HAS_REMOVALS) != 0 && drawn < 2) {
        len = snprintf(text, sizeof text, "#%s%s", field, drawn == 0 ? "!" : "=0");
    } else if (full || drawn == 2) { /* an expiry so late that no clock of a run gets there */
        len = snprintf(text, sizeof text, "#%s@%" PRIu64, field,
                       UINT64_C(9000000000000000) + prng_below(prng, 1000));
    } else {
        len = snprintf(text, sizeof text, "#%s+%" PRIu64, field,
                       UINT64_C(1) << 2 * (count % TALLIES_DIGITS));
        tallies->increments[lane]++;
    }
    request->value = mem_blob(text, (size_t)len);
}

void tallies_see(struct tallies *tallies, const struct effect *put) {
    const struct blob *row = put->store_put.value, *key = put->store_put.at.key;
    struct object object;
    if (put->store_put.at.space != STORE_OBJECTS || row == NULL || key->len < 6 ||
        memcmp(key->bytes, "tally", 5) != 0 || mem_object(row->bytes, row->len, &object) != RD_OK) {
        return;
    }
    const struct lifetimes lifetimes = lifetimes_of(&object);
    struct term term;
    for (uint32_t i = 0; i < object.count; i++) {
        if (term_at(&object, &lifetimes, i, 0, &term) && !term.sibling.part &&
            number_of(term.value) != 0) {
            uint8_t letter = term.name.len > 0 ? term.name.data[0] : key->bytes[6];
            tallies->gathered[key->bytes[5] - 'a'][letter - 'a'] = true;
        }
    }
    object_free(&object);
}

/* ---- the checker ----------------------------------------------------------------------------- */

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
        const struct order order = read_order(op->value);
        bool acknowledged = op->answered && op->err == RD_OK;
        if (order.sign == '@' || resp_slice_compare(order.field, field) != 0) {
            continue;
        }
        if (order.sign == '+') {
            digits.possible |= (uint64_t)order.number;
            digits.certain |= acknowledged ? (uint64_t)order.number : 0;
        } else if (acknowledged && op->result != NULL) {
            digits.removed |=
                (uint64_t)number_of((struct resp_slice){op->result->bytes, op->result->len});
        }
        unknown_removal |= order.sign != '+' && !acknowledged;
    }
    digits.certain = unknown_removal ? 0 : digits.certain; /* it may come at any later time */
    return digits;
}

static uint64_t value_shown(const struct object *object, struct resp_slice field) {
    const struct sibling *winner = object_winner(object, 0);
    struct elements elements;
    mem_must(collection_read(object, winner, 0, 0, &elements));
    const struct rmw_input in = {
        .value = winner != NULL && winner->kind == KIND_STRING ? winner->value : NULL,
        .elements = &elements};
    int64_t value = number_of(value_before(&in, &(struct order){.field = field}));
    elements_free(&elements);
    return (uint64_t)value;
}

bool check_tally(const struct tallies *tallies, const struct history *history, uint32_t lane,
                 uint32_t number, const struct op *last, char text[160]) {
    char name[16];
    struct blob *key = tallies_key(lane, number, name);
    const struct resp_slice field = {(const uint8_t *)name, strlen(name)};
    const struct digits digits = digits_of(history, key, field);
    uint64_t value = value_shown(&last->object, field),
             wrong = (value | digits.removed) & ~digits.possible;
    const char *what = "added twice: an increment counts more than once, or was never made";
    /* A removal that no home knew of may be undone by gathering, or take more than it has seen. */
    bool exact = (lane & HAS_REMOVALS) == 0 || !tallies->gathered[lane][number];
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
