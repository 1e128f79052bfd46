/* INCREX: an increment with bounds, which also sets when the key expires. */
#include <math.h>
#include <stdckdint.h>
#include <stdio.h>

#include "base/digits.h"
#include "base/extended.h"
#include "base/text.h"
#include "exec/types/values.h"

/* Each option has the index of its argument, or its own if it takes none; 0: it is not given. */
struct options {
    size_t step, low, high, expiry, saturate, enx;
    bool is_float, persists, is_seconds, is_relative;
    int64_t expires_ms, whole_step;
    long double real_step;
};

/* ---- options --------------------------------------------------------------------------------- */

/* Takes the option at *at, and moves to its last argument. False: it is none, or its second. */
static bool take_option(const struct value_op *op, size_t *at, struct options *out) {
    const struct {
        const char *word;
        size_t *index, arguments;
        bool *also[2];
    } words[] = {{"byint", &out->step, 1, {NULL}},
                 {"byfloat", &out->step, 1, {&out->is_float}},
                 {"lbound", &out->low, 1, {NULL}},
                 {"ubound", &out->high, 1, {NULL}},
                 {"saturate", &out->saturate, 0, {NULL}},
                 {"enx", &out->enx, 0, {NULL}},
                 {"persist", &out->expiry, 0, {&out->persists}},
                 {"ex", &out->expiry, 1, {&out->is_relative, &out->is_seconds}},
                 {"px", &out->expiry, 1, {&out->is_relative}},
                 {"exat", &out->expiry, 1, {&out->is_seconds}},
                 {"pxat", &out->expiry, 1, {NULL}}};
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (!value_arg_is(op, *at, words[i].word))
            continue;
        if (*words[i].index != 0 || *at + words[i].arguments >= op->argc)
            return false;
        *at += words[i].arguments;
        *words[i].index = *at;
        for (size_t k = 0; k < 2 && words[i].also[k] != NULL; k++)
            *words[i].also[k] = true;
        return !(out->persists && out->enx != 0);
    }
    return false;
}

/* What is wrong with the expiry is said after what is wrong with the numbers. */
static bool check_rest(struct value_op *op, struct options *options, bool are_bounds_crossed) {
    if (are_bounds_crossed)
        value_error(op, "ERR LBOUND can't be greater than UBOUND");
    else if (options->enx != 0 && options->expiry == 0)
        value_error(op, "ERR ENX flag requires an expiration");
    else if (options->expiry != 0 && !options->persists)
        (void)value_time(op, options->expiry, options->is_seconds, options->is_relative,
                         &options->expires_ms);
    return !value_checked(op);
}

static void store(struct value_op *op, const struct options *options, const void *text, size_t len,
                  struct increment increment) {
    op->increment = increment;
    value_set_bytes(op, text, len);
    if (options->expiry != 0 && (options->enx == 0 || op->expires_ms == 0))
        op->next_expires_ms = (uint64_t)options->expires_ms;
}

/* ---- whole numbers --------------------------------------------------------------------------- */

static bool parse_whole(struct value_op *op, size_t index, const char *name, int64_t *out) {
    if (index != 0 &&
        text_i64((const char *)op->argv[index].data, op->argv[index].len, out) != RD_OK)
        value_errorf(op, "ERR %s is not an integer or out of range", name);
    return !op->replied;
}

static void reply_whole(struct value_op *op, int64_t number, int64_t applied) {
    resp_write_array(&op->w, 2);
    resp_write_int(&op->w, number);
    resp_write_int(&op->w, applied);
}

static void add_whole(struct value_op *op, struct options *options) {
    int64_t step = options->whole_step;
    int64_t low = INT64_MIN;
    int64_t high = INT64_MAX;
    int64_t old = 0;
    int64_t sum = 0;
    if (!parse_whole(op, options->low, "LBOUND", &low) ||
        !parse_whole(op, options->high, "UBOUND", &high) || !check_rest(op, options, low > high))
        return;
    if (op->value != NULL &&
        text_i64((const char *)value_bytes(op), value_len(op), &old) != RD_OK) {
        value_error(op, "ERR value is not an integer or out of range");
        return;
    }
    const bool overflows = ckd_add(&sum, old, step);
    if (overflows || sum < low || sum > high) {
        if (options->saturate == 0) {
            reply_whole(op, old, 0);
            return;
        }
        sum = (overflows ? step > 0 : sum > high) ? high : low;
        if (ckd_sub(&step, sum, old)) {
            value_error(op, "ERR applied increment would overflow");
            return;
        }
    }
    uint8_t text[DIGITS_SIGNED_MAX];
    reply_whole(op, sum, step);
    store(op, options, text, (size_t)(digits_put_signed(text, sum) - text), increment_whole(step));
}

/* ---- floating-point numbers ------------------------------------------------------------------ */

static bool parse_real(struct value_op *op, size_t index, const char *name, long double *out) {
    if (index != 0 && !amount_parse_float(op->argv[index], out))
        value_errorf(op, "ERR %s is not a valid float", name);
    return !op->replied;
}

/* It has more digits than resp_write_double would show. */
static void write_real(struct value_op *op, long double number) {
    char text[1 + AMOUNT_TEXT_BYTES + 2] = ",";
    const size_t len = amount_print_float(number, text + 1);
    if (op->w.proto == 2) {
        resp_write_bulk(&op->w, text + 1, len);
        return;
    }
    text[1 + len] = '\r';
    text[2 + len] = '\n';
    resp_write_raw(&op->w, text, len + 3);
}

static void reply_real(struct value_op *op, long double number, long double applied) {
    resp_write_array(&op->w, 2);
    write_real(op, number);
    write_real(op, applied);
}

static bool read_real(struct value_op *op, long double *out) {
    const struct resp_slice text = {value_bytes(op), value_len(op)};
    if (op->value != NULL && !amount_parse_float(text, out))
        value_error(op, "ERR value is not a valid float");
    else if (isinf(*out))
        value_error(op, "ERR value cannot be Infinity");
    return !op->replied;
}

static void add_real(struct value_op *op, struct options *options) {
    long double low = -EXTENDED_MAX;
    long double high = EXTENDED_MAX;
    long double old = 0;
    if (!parse_real(op, options->low, "LBOUND", &low) ||
        !parse_real(op, options->high, "UBOUND", &high) || !check_rest(op, options, low > high) ||
        !read_real(op, &old))
        return;
    long double sum = extended_add(old, options->real_step);
    if (isinf(sum) || sum < low || sum > high) {
        if (options->saturate == 0) {
            reply_real(op, old, 0);
            return;
        }
        sum = fminl(fmaxl(sum, low), high);
    }
    const long double applied = extended_add(sum, -old);
    if (isinf(applied)) {
        value_error(op, "ERR applied increment would be Infinity");
        return;
    }
    char text[AMOUNT_TEXT_BYTES];
    reply_real(op, sum, applied);
    store(op, options, text, amount_print_float(sum, text), increment_real(applied, sum));
}

static void parse_step(struct value_op *op, struct options *options) {
    if (!options->is_float)
        (void)parse_whole(op, options->step, "Increment", &options->whole_step);
    else if (parse_real(op, options->step, "Increment", &options->real_step) &&
             isinf(options->real_step))
        value_error(op, "ERR BYFLOAT increment cannot be Infinity");
}

void value_increx(struct value_op *op) {
    struct options options = {.whole_step = 1};
    for (size_t i = 2; i < op->argc && !op->replied; i++) {
        if (!take_option(op, &i, &options))
            value_error(op, "ERR syntax error");
        else if (options.step == i)
            parse_step(op, &options);
    }
    if (!op->replied)
        (options.is_float ? add_real : add_whole)(op, &options);
}
