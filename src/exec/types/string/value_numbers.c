/* Numbers: INCR, DECR, INCRBY, DECRBY, INCRBYFLOAT. */
#include <math.h>
#include <stdckdint.h>

#include "base/digits.h"
#include "base/extended.h"
#include "base/text.h"
#include "exec/types/values.h"

/* What is to be added: 1, or the argument; with the sign of the command. */
static bool parse_step(struct value_op *op, int64_t *step) {
    *step = 1;
    if (op->argc == 3 && !value_arg_i64(op, 2, NULL, step)) {
        return false;
    }
    if (op->name[0] != 'd') {
        return true;
    }
    if (*step == INT64_MIN) {
        value_error(op, "ERR decrement would overflow");
        return false;
    }
    *step = -*step;
    return true;
}

void value_incr(struct value_op *op) {
    int64_t step, number = 0, sum;
    if (!parse_step(op, &step) || value_checked(op)) {
        return;
    }
    if (op->value != NULL &&
        text_i64((const char *)op->value->bytes, op->value->len, &number) != RD_OK) {
        value_error(op, "ERR value is not an integer or out of range");
        return;
    }
    if (ckd_add(&sum, number, step)) {
        value_error(op, "ERR increment or decrement would overflow");
        return;
    }
    uint8_t text[DIGITS_SIGNED_MAX];
    resp_write_int(&op->w, sum);
    op->increment = increment_whole(step);
    value_set_bytes(op, text, (size_t)(digits_put_signed(text, sum) - text));
}

void value_incrbyfloat(struct value_op *op) {
    long double number = 0, step = 0;
    bool good = amount_parse_float(op->argv[2], &step);
    if (!good) {
        value_error(op, "ERR value is not a valid float");
    }
    if (value_checked(op)) {
        return;
    }
    const struct resp_slice old = {value_bytes(op), value_len(op)};
    if (op->value != NULL && !amount_parse_float(old, &number)) {
        value_error(op, "ERR value is not a valid float");
        return;
    }
    number = extended_add(number, step);
    if (isnan(number) || isinf(number)) {
        value_error(op, "ERR increment would produce NaN or Infinity");
        return;
    }
    char text[AMOUNT_TEXT_BYTES];
    size_t len = amount_print_float(number, text);
    resp_write_bulk(&op->w, text, len);
    op->increment = increment_real(step, number);
    value_set_bytes(op, text, len);
}
