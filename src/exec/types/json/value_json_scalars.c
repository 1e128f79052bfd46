/* The commands that change numbers, strings and booleans where they stand. Only JSON.NUMINCRBY
 * merges with others; the rest are plain writes of their results. */
#include <math.h>
#include <stdckdint.h>

#include "exec/types/json/json_call.h"
#include "exec/types/json/json_values.h"

/* ---- numbers --------------------------------------------------------------------------------- */

struct arithmetic {
    enum { ADD, MULTIPLY, RAISE } operation;
    struct json_number operand;
};

static bool power_overflows(int64_t base, int64_t exponent, int64_t *out) {
    for (*out = 1; exponent > 0; exponent /= 2)
        if ((exponent % 2 != 0 && ckd_mul(out, *out, base)) ||
            (exponent > 1 && ckd_mul(&base, base, base)))
            return true;
    return false;
}

/* Returns the error, or NULL. */
static const char *compute(const struct arithmetic *how, const struct document_node *node,
                           struct json_number *out) {
    const struct json_number a = json_text_number(node->value.body);
    const struct json_number b = how->operand;
    *out = (struct json_number){.is_integer = a.is_integer && b.is_integer &&
                                              (how->operation != RAISE || b.whole >= 0)};
    if (!out->is_integer) {
        out->real = how->operation == ADD        ? a.real + b.real
                    : how->operation == MULTIPLY ? a.real * b.real
                                                 : pow(a.real, b.real);
        return isfinite(out->real) ? NULL : "result is not a number";
    }
    const bool overflows = how->operation == ADD ? ckd_add(&out->whole, a.whole, b.whole)
                           : how->operation == MULTIPLY
                               ? ckd_mul(&out->whole, a.whole, b.whole)
                               : power_overflows(a.whole, b.whole, &out->whole);
    out->real = (double)out->whole;
    return overflows ? "ERR numeric overflow" : NULL;
}

static bool parse_arithmetic(struct json_call *call, struct arithmetic *out) {
    struct json_text text;
    struct json_number unused;
    const char letter = call->op->name[strlen("json.num")];
    if (!json_call_read(call, 3, &text))
        return false;
    const char *error = json_is_number(text.root->type) ? NULL : "bad input number";
    out->operation = letter == 'i' ? ADD : letter == 'm' ? MULTIPLY : RAISE;
    out->operand = error == NULL ? json_text_number(text.root->text) : (struct json_number){0};
    for (size_t i = 0; i < call->match_count && error == NULL; i++)
        if (json_is_number(call->matches[i].value.type))
            error = compute(out, &call->matches[i], &unused);
    if (error != NULL)
        value_error(call->op, error);
    return error == NULL;
}

/* False: it is no number, or the path has it more than once, and it has grown too large. */
static bool change_number(struct json_call *call, size_t index, const struct arithmetic *how,
                          struct json_number *out) {
    char room[DOUBLE_TEXT_BYTES];
    struct document_node node;
    if (!json_call_current(call, index, &node) || !json_is_number(node.value.type) ||
        compute(how, &node, out) != NULL)
        return false;
    if (how->operation == ADD)
        document_increment(&call->document, &node, how->operand, *out);
    else
        document_replace(&call->document, &node,
                         &(struct json_value){.type = out->is_integer ? JSON_INTEGER : JSON_FLOAT,
                                              .text = json_text_of_number(*out, room)});
    return true;
}

/* RESP2 gets one JSON text: an array, or with a legacy path the last number. */
static void change_numbers_as_text(struct json_call *call, const struct arithmetic *how) {
    char room[DOUBLE_TEXT_BYTES];
    struct json_number number;
    struct resp_slice last = {0};
    json_print_open(&call->printer, '[');
    for (size_t i = 0; i < call->match_count; i++) {
        struct document_node result = {.value.body = resp_slice_text("null")};
        if (change_number(call, i, how, &number))
            last = result.value.body = json_text_of_number(number, room);
        json_print_next(&call->printer, NULL);
        json_print_value(&call->printer, &result);
    }
    json_print_close(&call->printer, ']');
    if (!call->path.is_legacy)
        json_print_flush(&call->printer, &call->op->w);
    else if (last.len > 0)
        resp_write_bulk(&call->op->w, last.data, last.len);
    else
        json_call_no_path(call, call->path.text, "does not contains a number");
}

static void change_numbers(struct json_call *call) {
    struct resp_writer *w = &call->op->w;
    struct arithmetic how;
    struct json_number number;
    if (!json_call_find_to_change(call, 2) || !parse_arithmetic(call, &how))
        return;
    if (w->proto == 2) {
        change_numbers_as_text(call, &how);
        return;
    }
    resp_write_array(w, call->match_count);
    for (size_t i = 0; i < call->match_count; i++)
        (void)(!change_number(call, i, &how, &number) ? resp_write_null(w)
               : number.is_integer                    ? resp_write_int(w, number.whole)
                                                      : resp_write_double(w, number.real));
}

void value_json_arithmetic(struct value_op *op) {
    json_call_run(op, change_numbers);
}

/* ---- strings --------------------------------------------------------------------------------- */

/* Two canonical strings make a third without the quotes between them. */
static void append_to_string(struct json_call *call, const struct document_node *node,
                             const void *arg) {
    const struct resp_slice old = node->value.body;
    const struct resp_slice more = *(const struct resp_slice *)arg;
    struct document *document = &call->document;
    struct resp_slice string = {0};
    document->is_exhausted |= document->arena.total_bytes > DOCUMENT_MOST_BYTES; /* by repeats */
    uint8_t *first = document->is_exhausted ? NULL : document_alloc(document, old.len + more.len);
    if (first != NULL) {
        uint8_t *end =
            put_bytes(put_bytes(first, old) - 1, (struct resp_slice){more.data + 1, more.len - 1});
        const struct json_value value = {.type = JSON_STRING, .text = bytes_between(first, end)};
        document_replace(document, node, &value);
        elements_note(document->elements,
                      json_text_string(value.text, &call->printer.out, &string));
    }
    resp_write_int(&call->op->w, (int64_t)string.len);
}

static void append_to_strings(struct json_call *call) {
    struct value_op *op = call->op;
    struct json_text text;
    const bool has_path = op->argc > 3;
    if (!json_call_find_to_change(call, has_path ? 2 : op->argc) ||
        !json_call_read(call, has_path ? 3 : 2, &text))
        return;
    if (text.root->type != JSON_STRING) {
        json_call_unexpected(call, "string", text.root->type);
        return;
    }
    for (size_t i = 0; i < call->match_count; i++)
        if (call->matches[i].value.type == JSON_STRING &&
            !value_fits(op, call->matches[i].value.body.len - 2, text.root->text.len - 2))
            return;
    if (json_call_may_write(call, &text, JSON_TYPE_BIT(JSON_STRING), 0))
        json_call_change_each(call, JSON_TYPE_BIT(JSON_STRING), "not a string", append_to_string,
                              &text.root->text);
}

void value_json_strappend(struct value_op *op) {
    json_call_run(op, append_to_strings);
}

/* ---- booleans -------------------------------------------------------------------------------- */

static void toggle(struct json_call *call, const struct document_node *node, const void *arg) {
    const bool is_true = node->value.body.data[0] != 't';
    const char *text = is_true ? "true" : "false";
    (void)arg;
    document_replace(&call->document, node,
                     &(struct json_value){.type = JSON_BOOLEAN, .text = resp_slice_text(text)});
    (void)(call->path.is_legacy ? resp_write_text(&call->op->w, text)
                                : resp_write_int(&call->op->w, is_true));
}

static void toggle_booleans(struct json_call *call) {
    if (json_call_find_to_change(call, 2))
        json_call_change_each(call, JSON_TYPE_BIT(JSON_BOOLEAN), "not a bool", toggle, NULL);
}

void value_json_toggle(struct value_op *op) {
    json_call_run(op, toggle_booleans);
}
