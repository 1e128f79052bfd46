/* What commands on collections share: arguments, chance, and walks with a cursor. */
#include "exec/types/collections.h"

#include <ctype.h>
#include <errno.h>
#include <float.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "base/bounds.h"
#include "base/text.h"
#include "exec/types/shown_order.h"
#include "replication/collection/element/element_key.h"
#include "replication/collection/element/score.h"

#define FEW_NAMES 8 /* so few cannot multiply a value much: they are not looked up twice */

#define LONGEST_DOUBLE 5120 /* digits of a double, and more than enough */

static bool is_of_kind(const struct blob *string, struct elements *elements, enum kind kind) {
    if (string != NULL || (elements_count(elements) > 0 && elements->kind != kind)) {
        return false;
    }
    elements->kind = kind;
    return true;
}

bool collection_is(struct value_op *op, enum kind kind) {
    if (is_of_kind(op->value, op->elements, kind)) {
        return true;
    }
    value_error(op, VALUE_WRONG_TYPE);
    return false;
}

void collection_arity(struct value_op *op) {
    value_errorf(op, "ERR wrong number of arguments for '%s' command", op->name);
}

bool collection_arg_range(struct value_op *op, size_t index, int64_t min, int64_t max,
                          const char *error, int64_t *out) {
    int64_t number;
    if (!value_arg_i64(op, index, error, &number)) {
        return false;
    }
    if (number < min || number > max) {
        if (error != NULL) {
            value_error(op, error);
        } else {
            value_errorf(op, "ERR value is out of range, value must between %lld and %lld",
                         (long long)min, (long long)max);
        }
        return false;
    }
    *out = number;
    return true;
}

bool collection_arg_count(struct value_op *op, size_t index, int64_t *out) {
    return collection_arg_range(op, index, 0, INT64_MAX,
                                "ERR value is out of range, must be positive", out);
}

uint32_t collection_range(int64_t start, int64_t end, uint32_t count, uint32_t *first) {
    start = start < 0 ? start + count : start;
    end = end < 0 ? end + count : end;
    start = start < 0 ? 0 : start;
    end = end >= count ? (int64_t)count - 1 : end;
    if (start > end) {
        return 0;
    }
    *first = (uint32_t)start;
    return (uint32_t)(end - start + 1);
}

const struct element *collection_write_value(struct value_op *op, struct resp_slice name) {
    const struct element *element = elements_find(op->elements, name);
    if (element == NULL) {
        resp_write_null(&op->w);
    } else {
        resp_write_bulk(&op->w, element->value.data, element->value.len);
    }
    return element;
}

/* ---- numbers --------------------------------------------------------------------------------- */

/* Reads up to 15 digits, with a minus and a point or without. They are exact in a double, and so is
 * their power of ten: one division then rounds as strtod does. False: it is something else. */
static bool read_short_decimal(struct resp_slice text, double *out) {
    const bool is_negative = text.len > 0 && text.data[0] == '-';
    int64_t digits = 0, scale = 0; /* 0: there was no point */
    if (text.len == is_negative || text.len - is_negative > DBL_DIG || FLT_EVAL_METHOD != 0) {
        return false;
    }
    for (size_t i = is_negative; i < text.len; i++) {
        const unsigned digit = text.data[i] - (unsigned)'0';
        if (digit <= 9) {
            digits = 10 * digits + digit;
            scale *= 10;
        } else if (text.data[i] == '.' && scale == 0 && i > is_negative) {
            scale = 1;
        } else {
            return false;
        }
    }
    const double number = scale == 0 ? (double)digits : (double)digits / (double)scale;
    *out = is_negative ? -number : number;
    return true;
}

bool collection_double(struct resp_slice text, double *out) {
    char copy[LONGEST_DOUBLE], *end;
    if (read_short_decimal(text, out)) {
        return true;
    }
    if (text.len == 0 || text.len >= sizeof copy || isspace(text.data[0])) {
        return false;
    }
    memcpy(copy, text.data, text.len);
    copy[text.len] = '\0';
    errno = 0;
    double number = strtod(copy, &end);
    bool lost = errno == ERANGE && (isinf(number) || number == 0);
    if ((size_t)(end - copy) != text.len || lost || isnan(number)) {
        return false;
    }
    *out = number;
    return true;
}

void collection_write_members(struct value_op *op, const struct elements *set, bool by_number) {
    struct shown_order order;
    shown_order_find(set, by_number, &order);
    resp_write_set(&op->w, order.count);
    for (uint32_t i = 0; i < order.count; i++) {
        const struct resp_slice member = shown_order_at(&order, i)->name;
        resp_write_bulk(&op->w, member.data, member.len);
    }
    shown_order_free(&order);
}

/* ---- chance ---------------------------------------------------------------------------------- */

void collection_chance(const struct value_op *op, struct prng *prng) {
    prng_seed(prng, op->seed);
}

struct resp_slice collection_draw_one(const struct value_op *op) {
    struct prng prng;
    collection_chance(op, &prng);
    uint32_t drawn = (uint32_t)prng_below(&prng, elements_count(op->elements));
    return elements_at(op->elements, drawn)->name;
}

bool collection_parse_draw(struct value_op *op, const char *word, struct collection_draw *out) {
    int64_t count;
    *out = (struct collection_draw){.one = op->argc == 2, .count = 1};
    if (out->one) {
        return true;
    }
    if (word == NULL && op->argc > 3) {
        value_error(op, "ERR syntax error");
        return false;
    }
    if (!collection_arg_range(op, 2, -INT64_MAX, INT64_MAX, NULL, &count)) {
        return false;
    }
    out->values = word != NULL && value_arg_is(op, 3, word);
    if (op->argc > 4 || (op->argc == 4 && !out->values)) {
        value_error(op, "ERR syntax error");
        return false;
    }
    if (out->values && (count < -INT64_MAX / 2 || count > INT64_MAX / 2)) {
        value_error(op, "ERR value is out of range");
        return false;
    }
    out->repeats = count < 0;
    out->count = (uint64_t)(count < 0 ? -count : count);
    return true;
}

/* Adds an index to a hash table that has `mask` + 1 slots. False: it is there already. */
static bool take_index(uint32_t *slots, size_t mask, uint32_t index) {
    size_t at = (size_t)(index * UINT64_C(0x9e3779b97f4a7c15) >> 30) & mask;
    while (slots[at] != 0 && slots[at] != index + 1) {
        at = (at + 1) & mask;
    }
    const bool is_new = slots[at] == 0;
    slots[at] = index + 1;
    return is_new;
}

/* Without repeats: Floyd's way, which draws each set of `count` equally often. */
uint32_t *collection_draw(struct prng *prng, uint32_t total, bool repeats, uint32_t count) {
    size_t slots = 1;
    while (!repeats && slots < 2 * (size_t)count) {
        slots *= 2;
    }
    uint32_t *out = calloc(count + slots, sizeof *out);
    for (uint32_t i = 0; out != NULL && i < count; i++) {
        const uint32_t most = repeats ? total : total - count + i + 1;
        out[i] = (uint32_t)prng_below(prng, most);
        if (!repeats && !take_index(out + count, slots - 1, out[i])) {
            out[i] = most - 1;
            (void)take_index(out + count, slots - 1, out[i]);
        }
    }
    return out;
}

bool collection_repeats_fit(struct value_op *op, uint64_t bytes) {
    if (bytes > COLLECTION_MOST_REPEATED_BYTES) {
        value_errorf(op, "TOOLARGE the reply would have more than %u bytes: ask for fewer elements",
                     COLLECTION_MOST_REPEATED_BYTES);
    }
    return bytes <= COLLECTION_MOST_REPEATED_BYTES;
}

bool collection_values_fit(struct value_op *op, size_t first, size_t count) {
    uint64_t bytes = 0;
    if (count <= FEW_NAMES) {
        return true;
    }
    for (size_t i = first; i < first + count; i++) {
        const struct element *element = elements_find(op->elements, op->argv[i]);
        bytes += element != NULL ? element->value.len : 0;
    }
    return collection_repeats_fit(op, bytes);
}

/* True if a reply of what was drawn is not larger than all of `op` may hold. */
static bool draw_fits(struct value_op *op, const uint32_t *drawn, uint32_t count) {
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct element *element = elements_at(op->elements, drawn[i]);
        bytes += element->name.len + element->value.len;
    }
    return collection_repeats_fit(op, bytes);
}

/* Writes the elements with the indexes `drawn`; NULL: all, in that order. */
static void write_drawn(struct value_op *op, bool values, const uint32_t *drawn,
                        const struct shown_order *order,
                        void (*write_value)(struct value_op *, const struct element *)) {
    const bool nested = values && op->w.proto == 3;
    resp_write_array(&op->w, values && !nested ? 2 * (size_t)order->count : order->count);
    for (uint32_t i = 0; i < order->count; i++) {
        const struct element *element =
            drawn != NULL ? elements_at(op->elements, drawn[i]) : shown_order_at(order, i);
        if (nested) {
            resp_write_array(&op->w, 2);
        }
        resp_write_bulk(&op->w, element->name.data, element->name.len);
        if (values) {
            write_value(op, element);
        }
    }
}

void collection_reply_draw(struct value_op *op, const struct collection_draw *draw,
                           void (*write_value)(struct value_op *op,
                                               const struct element *element)) {
    uint32_t total = elements_count(op->elements);
    struct prng prng;
    collection_chance(op, &prng);
    if (draw->one) {
        if (total == 0) {
            resp_write_null(&op->w);
        } else {
            struct resp_slice name = collection_draw_one(op);
            resp_write_bulk(&op->w, name.data, name.len);
        }
        return;
    }
    if (total > 0 && draw->repeats && draw->count > COLLECTION_MOST_REPEATS) {
        value_errorf(op, "TOOLARGE a negative count can ask for %u elements at most: ask for fewer",
                     COLLECTION_MOST_REPEATS);
        return;
    }
    struct shown_order order;
    if (total == 0 || (!draw->repeats && draw->count >= total)) {
        shown_order_find(op->elements, false, &order);
        write_drawn(op, draw->values, NULL, &order, write_value);
        shown_order_free(&order);
        return;
    }
    order.count = (uint32_t)draw->count;
    uint32_t *drawn = collection_draw(&prng, total, draw->repeats, order.count);
    if (drawn == NULL) {
        op->err = RD_ENOMEM;
        return;
    }
    if (!draw->repeats || draw_fits(op, drawn, order.count)) {
        write_drawn(op, draw->values, drawn, &order, write_value);
    }
    free(drawn);
}

/* ---- HSCAN, SSCAN, ZSCAN --------------------------------------------------------------------- */

/* A cursor is the hash from which on the walk goes on: so whatever comes and goes meanwhile,
 * what is there all the time is met. */
/* A small collection has so many elements at most, and no longer name or value; as in Redis. */
#define AT_ONCE 128
#define AT_ONCE_BYTES 64

/* How long matching may hold up everybody else, as of SCAN. */
#define MATCH_STEPS 2000000
#define MATCH_STEPS_PER_BYTE 16
#define MATCH_STEPS_PER_LOOK 3 /* so many take as long as a look at an element */

struct scan {
    uint64_t cursor;
    int64_t count;
    struct resp_slice pattern;
    bool match; /* only names that fit the pattern */
    bool names; /* NOVALUES, NOSCORES */
};

/* As Redis does, with strtoul. */
static bool parse_cursor(struct value_op *op, uint64_t *out) {
    char text[32], *end;
    struct resp_slice arg = op->argv[2];
    size_t len = arg.len < sizeof text ? arg.len : sizeof text - 1;
    if (len > 0) {
        memcpy(text, arg.data, len);
    }
    text[len] = '\0';
    errno = 0;
    *out = strtoul(text, &end, 10);
    if (isspace((unsigned char)text[0]) || *end != '\0' || errno == ERANGE || len < arg.len) {
        value_error(op, "ERR invalid cursor");
        return false;
    }
    return true;
}

static bool parse_scan(struct value_op *op, struct scan *scan) {
    scan->count = 10;
    for (size_t i = 3; i < op->argc; i += 2) {
        bool more = i + 1 < op->argc;
        if (value_arg_is(op, i, "count") && more) {
            if (!value_arg_i64(op, i + 1, NULL, &scan->count)) {
                return false;
            }
            if (scan->count < 1) {
                value_error(op, "ERR syntax error");
                return false;
            }
        } else if (value_arg_is(op, i, "match") && more) {
            scan->pattern = op->argv[i + 1];
            scan->match = true;
        } else if ((value_arg_is(op, i, "novalues") && op->name[0] == 'h') ||
                   (value_arg_is(op, i, "noscores") && op->name[0] == 'z')) {
            scan->names = true;
            i--;
        } else {
            value_error(op, "ERR syntax error");
            return false;
        }
    }
    return true;
}

/* 1: yes, 0: no, -1: it takes too long. */
static int is_wanted(const struct scan *scan, const struct element *element, size_t *steps) {
    return !scan->match
               ? 1
               : text_glob_within((const char *)scan->pattern.data, scan->pattern.len,
                                  (const char *)element->name.data, element->name.len, 0, steps);
}

typedef void value_writer(struct value_op *op, const struct element *element);

static void begin_step(struct value_op *op, uint64_t next, struct resp_deferred *found) {
    resp_write_array(&op->w, 2);
    resp_write_textf(&op->w, "%llu", (unsigned long long)next);
    resp_write_open(&op->w, found);
}

/* Writes the element if it matches. False: the reply is an error now. */
static bool write_match(struct value_op *op, const struct scan *scan, const struct element *element,
                        size_t *steps, value_writer *write_value) {
    const size_t allowed = *steps += MATCH_STEPS_PER_BYTE * element->name.len;
    const int wanted = is_wanted(scan, element, steps);
    op->looks += (allowed - *steps) / MATCH_STEPS_PER_LOOK;
    if (wanted < 0) {
        resp_writer_cancel(&op->w);
        value_error(op, "ERR matching this pattern takes too long");
    } else if (wanted > 0) {
        resp_write_bulk(&op->w, element->name.data, element->name.len);
        if (write_value != NULL && !scan->names) {
            write_value(op, element);
        }
    }
    return wanted >= 0;
}

/* Moves `*end` behind all that share their hash with the element before it, since a cursor cannot
 * lie between them. Returns the next cursor. */
static uint64_t finish_step(const struct elements *elements, uint32_t *end) {
    const uint64_t last = element_name_hash(elements_at(elements, *end - 1)->name);
    for (; *end < elements_count(elements) && elements_error(elements) == RD_OK; ++*end) {
        const uint64_t next = element_name_hash(elements_at(elements, *end)->name);
        if (next > last) {
            return next;
        }
    }
    return 0;
}

static bool is_small(const struct elements *elements) {
    const uint32_t total = elements_count(elements);
    if (total > AT_ONCE || !elements_have_all(elements))
        return false;
    for (uint32_t i = 0; i < total; i++) {
        const struct element *element = elements_at(elements, i);
        if (most(element->name.len, element->value.len) > AT_ONCE_BYTES)
            return false;
    }
    return true;
}

/* A small collection is replied whole, whatever the cursor is. */
static void scan_step(struct value_op *op, const struct scan *scan, value_writer *write_value) {
    const struct elements *elements = op->elements;
    const uint32_t total = elements_count(elements);
    const bool is_at_once = is_small(elements);
    const uint32_t first = is_at_once ? 0 : elements_index_of_hash(elements, scan->cursor);
    uint32_t end =
        first + (uint32_t)least(total - first, is_at_once ? total : (uint64_t)scan->count);
    struct shown_order order;
    struct resp_deferred found;
    size_t steps = MATCH_STEPS;
    if (!elements_have_range(elements, first, end - first + (end < total))) {
        return;
    }
    begin_step(op, end < total ? finish_step(elements, &end) : 0, &found);
    const bool is_whole = end - first == total;
    if (is_whole) {
        shown_order_find(elements, true, &order);
        end = order.count;
    }
    bool goes_on = true;
    for (uint32_t i = first; i < end && goes_on; i++) {
        goes_on =
            write_match(op, scan, is_whole ? shown_order_at(&order, i) : elements_at(elements, i),
                        &steps, write_value);
    }
    if (is_whole) {
        shown_order_free(&order);
    }
    if (goes_on) {
        resp_write_close_array(&op->w, &found);
    }
}

void collection_visit(const struct elements *elements, bool may_stop, collection_visit_fn *visit,
                      void *arg) {
    bool goes_on = may_stop || elements_have_all(elements);
    for (uint32_t i = 0; goes_on && i < elements_count(elements); i++) {
        const struct resp_slice name = elements_at(elements, i)->name;
        goes_on = elements_error(elements) == RD_OK && visit(arg, name);
    }
}

void collection_scan(struct value_op *op, enum kind kind,
                     void (*write_value)(struct value_op *, const struct element *)) {
    struct scan scan = {0};
    if (!parse_cursor(op, &scan.cursor) || value_checked(op) || !collection_is(op, kind)) {
        return;
    }
    if (elements_count(op->elements) == 0) { /* before any look at the options */
        resp_write_array(&op->w, 2);
        resp_write_text(&op->w, "0");
        resp_write_array(&op->w, 0);
        return;
    }
    if (parse_scan(op, &scan)) {
        scan_step(op, &scan, write_value);
    }
}

void zset_put(struct elements *elements, struct resp_slice member, double score) {
    uint8_t bytes[SCORE_BYTES];
    score_put(bytes, score + 0.0); /* makes 0 of -0 */
    elements_put(elements, member, elements_keep(elements, bytes, sizeof bytes), 0);
}
