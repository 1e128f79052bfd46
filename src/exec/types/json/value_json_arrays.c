/* The commands on the arrays in a document. */
#include "base/bounds.h"
#include "exec/types/collections.h"
#include "exec/types/json/json_call.h"
#include "exec/types/json/json_values.h"

#define ARRAYS JSON_TYPE_BIT(JSON_ARRAY)
#define NO_ARRAY "not an array"

/* Of an array's indexes the nearest to `index`, which may count from the end; 0 if it has none. */
static uint32_t nearest_index(int64_t index, uint32_t length) {
    if (index < 0)
        return index + length > 0 ? (uint32_t)(index + length) : 0;
    return (uint32_t)least((uint64_t)index, length > 0 ? length - 1 : 0);
}

/* ---- JSON.ARRLEN, JSON.ARRINDEX -------------------------------------------------------------- */

static void get_length(struct json_call *call) {
    struct value_op *op = call->op;
    if (!json_call_exists(call) && op->argc > 2 && !json_path_is_legacy(op->argv[2]))
        value_error(op, JSON_NO_KEY);
    else if (!json_call_exists(call))
        resp_write_null(&op->w);
    else if (!json_call_find(call, 2))
        return;
    else if (!call->path.is_legacy)
        json_call_each(call, ARRAYS, json_call_write_length, NULL);
    else if (call->match_count > 0 && call->matches->value.type == JSON_ARRAY)
        json_call_write_length(call, call->matches, NULL);
    else
        json_call_no_path(call, call->path.given, call->match_count > 0 ? NO_ARRAY : NULL);
}

void value_json_arrlen(struct value_op *op) {
    json_call_run(op, get_length);
}

/* The value is compared as a document of its own. */
struct wanted {
    struct document *document;
    struct document_node root;
    int64_t start, stop; /* a stop of 0 is the end */
};

static void write_index(struct json_call *call, const struct document_node *array,
                        const void *arg) {
    const struct wanted *wanted = arg;
    struct document *document = &call->document;
    const struct document_range range = document_range(document, document_id(&array->value));
    const uint32_t end = wanted->stop < 0    ? nearest_index(wanted->stop, range.count)
                         : wanted->stop == 0 ? range.count
                                             : (uint32_t)least((uint64_t)wanted->stop, range.count);
    struct document_node item;
    int64_t found = -1;
    for (uint32_t i = nearest_index(wanted->start, range.count);
         found < 0 && i < end && document_spend(document, 1) &&
         document_child(document, array, range.first + i, &item);
         i++)
        found = document_equal(document, &item, wanted->document, &wanted->root) ? (int64_t)i : -1;
    resp_write_int(&call->op->w, found);
}

static void write_indexes(struct json_call *call, const struct wanted *wanted) {
    if (!json_call_exists(call))
        json_call_no_path(call, call->op->argv[2], NULL);
    else if (!json_call_find(call, 2))
        return;
    else if (!call->path.is_legacy)
        json_call_each(call, ARRAYS, write_index, wanted);
    else if (call->match_count == 0)
        json_call_no_path(call, call->path.text, NULL);
    else if (call->matches->value.type == JSON_ARRAY)
        write_index(call, call->matches, wanted);
    else
        json_call_unexpected(call, "array", call->matches->value.type);
}

static void find_index(struct json_call *call) {
    struct value_op *op = call->op;
    struct elements elements;
    struct document document;
    struct json_text text;
    struct wanted wanted = {.document = &document};
    if (op->argc > 6) {
        collection_arity(op);
        return;
    }
    if ((op->argc > 4 && !json_call_integer(call, 4, &wanted.start)) ||
        (op->argc > 5 && !json_call_integer(call, 5, &wanted.stop)) ||
        !json_call_read(call, 3, &text))
        return;
    elements_init(&elements, KIND_JSON, 0);
    document_open(&elements, &document);
    document_add(&document, NULL, (struct resp_slice){0}, text.root, false);
    (void)document_root(&document, &wanted.root);
    write_indexes(call, &wanted);
    elements_note(op->elements, elements_error(&elements));
    document_close(&document);
    elements_free(&elements);
}

void value_json_arrindex(struct value_op *op) {
    json_call_run(op, find_index);
}

/* ---- JSON.ARRAPPEND, JSON.ARRINSERT ---------------------------------------------------------- */

struct insertion {
    bool appends;
    int64_t index;
    struct json_text *items, all; /* `all` has only their measures */
    size_t count;
};

static bool read_items(struct json_call *call, size_t first, struct insertion *out) {
    out->count = call->op->argc - first;
    out->items = document_alloc(&call->document, out->count * sizeof *out->items);
    for (size_t i = 0; out->items != NULL && i < out->count; i++) {
        if (!json_call_read(call, first + i, &out->items[i]))
            return false;
        out->all.depth = (uint32_t)most(out->all.depth, out->items[i].depth);
        out->all.count += out->items[i].count;
        out->all.bytes += out->items[i].bytes;
    }
    return out->items != NULL;
}

static void insert_items(struct json_call *call, const struct document_node *array,
                         const void *arg) {
    const struct insertion *insertion = arg;
    const int64_t length = json_call_length(call, array);
    const int64_t first =
        insertion->appends ? length : insertion->index + (insertion->index < 0 ? length : 0);
    for (size_t i = 0; i < insertion->count; i++)
        document_insert(&call->document, array, (uint32_t)((size_t)first + i),
                        insertion->items[i].root);
    resp_write_int(&call->op->w, length + (int64_t)insertion->count);
}

static void append(struct json_call *call) {
    struct insertion insertion = {.appends = true};
    if (!read_items(call, 3, &insertion) || !json_call_find_to_change(call, 2) ||
        !json_call_may_write(call, &insertion.all, ARRAYS, 1))
        return;
    call->path.text = call->path.given; /* which its error quotes */
    json_call_change_each(call, ARRAYS, NO_ARRAY, insert_items, &insertion);
}

void value_json_arrappend(struct value_op *op) {
    json_call_run(op, append);
}

static void insert(struct json_call *call) {
    struct insertion insertion = {0};
    if (!json_call_integer(call, 3, &insertion.index) || !read_items(call, 4, &insertion) ||
        !json_call_find_to_change(call, 2) || !json_call_may_write(call, &insertion.all, ARRAYS, 1))
        return;
    for (size_t i = 0; i < call->match_count; i++) {
        if (call->matches[i].value.type != JSON_ARRAY)
            continue;
        const int64_t length = json_call_length(call, &call->matches[i]);
        if (insertion.index < -length || insertion.index > length) {
            value_error(call->op, "ERR index out of bounds");
            return;
        }
    }
    json_call_change_each(call, ARRAYS, NO_ARRAY, insert_items, &insertion);
}

void value_json_arrinsert(struct value_op *op) {
    json_call_run(op, insert);
}

/* ---- JSON.ARRPOP, JSON.ARRTRIM --------------------------------------------------------------- */

struct pop {
    int64_t index;
    enum json_format format;
};

static void pop_item(struct json_call *call, const struct document_node *array, const void *arg) {
    const struct pop *pop = arg;
    const struct document_range range = document_range(&call->document, document_id(&array->value));
    const uint32_t index = nearest_index(pop->index, range.count);
    struct document_node item;
    if (range.count == 0 || !document_child(&call->document, array, range.first + index, &item)) {
        resp_write_null(&call->op->w);
        return;
    }
    json_print_reply(&call->printer, &item, pop->format, &call->op->w);
    if (!call->document.is_exhausted)
        document_remove(&call->document, &item);
}

static void pop(struct json_call *call) {
    struct value_op *op = call->op;
    struct pop how = {.index = -1};
    const size_t path_at = op->argc > 3 && value_arg_is(op, 2, "format") ? 4 : 2;
    if ((path_at == 4 && !json_call_format(call, 3, "strings", &how.format)) ||
        (op->argc > path_at + 1 && !json_call_integer(call, path_at + 1, &how.index)) ||
        !json_call_find_to_change(call, path_at))
        return;
    if (call->path.is_legacy && how.format != JSON_FORMAT_TEXT)
        value_error(op, "Legacy paths are supported only with FORMAT STRINGS");
    else
        json_call_change_inner_first(call, ARRAYS, NO_ARRAY, pop_item, &how);
}

void value_json_arrpop(struct value_op *op) {
    json_call_run(op, pop);
}

static void trim_array(struct json_call *call, const struct document_node *array, const void *arg) {
    const int64_t *bounds = arg;
    const uint32_t length = json_call_length(call, array);
    const uint32_t first = nearest_index(bounds[0], length);
    const uint32_t last = nearest_index(bounds[1], length);
    const uint32_t kept = length == 0 || bounds[0] >= length || first > last ? 0 : last - first + 1;
    if (first + kept < length)
        document_remove_children(&call->document, array, first + kept, UINT32_MAX);
    if (first > 0)
        document_remove_children(&call->document, array, 0, first);
    resp_write_int(&call->op->w, kept);
}

static void trim(struct json_call *call) {
    int64_t bounds[2];
    if (json_call_integer(call, 3, &bounds[0]) && json_call_integer(call, 4, &bounds[1]) &&
        json_call_find_to_change(call, 2))
        json_call_change_inner_first(call, ARRAYS, NO_ARRAY, trim_array, bounds);
}

void value_json_arrtrim(struct value_op *op) {
    json_call_run(op, trim);
}
