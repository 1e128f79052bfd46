/* The commands that read a document, other than those on arrays. Which of them replies nil, and
 * which an error, for a missing key or path follows no rule: it is as in RedisJSON. */
#include "exec/types/collections.h"
#include "exec/types/json/json_call.h"
#include "exec/types/json/json_values.h"

#define ELEMENT_OVERHEAD_BYTES 16 /* as for MEMORY USAGE */

/* With a legacy path: the first match. NULL: there is none, and that error is written. */
static const struct document_node *first_match(struct json_call *call) {
    if (call->match_count == 0)
        json_call_no_path(call, call->path.text, NULL);
    return call->match_count > 0 ? call->matches : NULL;
}

static bool has_legacy_path(const struct json_call *call, size_t index) {
    return index >= call->op->argc || json_path_is_legacy(call->op->argv[index]);
}

/* ---- JSON.GET, JSON.MGET, JSON.RESP ---------------------------------------------------------- */

struct get {
    enum json_format format;
    size_t *paths; /* their indexes among the arguments */
    size_t count;
    bool is_legacy; /* all of them are */
};

static struct resp_slice *layout_named(struct json_call *call, size_t index) {
    const struct value_op *op = call->op;
    return value_arg_is(op, index, "indent")    ? &call->printer.indent
           : value_arg_is(op, index, "newline") ? &call->printer.newline
           : value_arg_is(op, index, "space")   ? &call->printer.space
                                                : NULL;
}

static bool parse_get(struct json_call *call, struct get *get) {
    struct value_op *op = call->op;
    *get = (struct get){.paths = document_alloc(&call->document, op->argc * sizeof *get->paths),
                        .is_legacy = true};
    for (size_t i = 2; get->paths != NULL && i < op->argc; i++) {
        struct resp_slice *layout = layout_named(call, i);
        const bool is_format = value_arg_is(op, i, "format");
        if ((layout != NULL || is_format) && ++i == op->argc) {
            collection_arity(op);
            return false;
        }
        if (is_format && !json_call_format(call, i, "string", &get->format))
            return false;
        if (layout != NULL) {
            *layout = op->argv[i];
        } else if (!is_format && !value_arg_is(op, i, "noescape")) {
            get->paths[get->count++] = i;
            get->is_legacy &= json_path_is_legacy(op->argv[i]);
        }
    }
    if (get->paths != NULL && get->count == 0)
        get->paths[get->count++] = op->argc;
    return get->paths != NULL;
}

/* Prints the first match, or an array of all. */
static void print_matches(struct json_call *call, bool is_legacy) {
    struct json_printer *printer = &call->printer;
    if (is_legacy) {
        json_print_value(printer, call->matches);
        return;
    }
    json_print_open(printer, '[');
    for (size_t i = 0; i < call->match_count; i++) {
        json_print_next(printer, NULL);
        json_print_value(printer, &call->matches[i]);
    }
    json_print_close(printer, ']');
}

static void write_value(struct json_call *call, const struct document_node *node,
                        const void *format) {
    json_print_reply(&call->printer, node, *(const enum json_format *)format, &call->op->w);
}

static void get_expanded(struct json_call *call, const struct get *get) {
    for (size_t i = 0; i < get->count; i++)
        if (!json_call_parse(call, get->paths[i]))
            return;
    resp_write_array(&call->op->w, get->count);
    for (size_t i = 0; i < get->count && json_call_find(call, get->paths[i]); i++)
        json_call_each(call, JSON_ANY_TYPE, write_value, &get->format);
}

/* Several paths make an object, in which a path is there once. */
static void get_text(struct json_call *call, const struct get *get) {
    struct elements seen;
    bool is_whole = true;
    elements_init(&seen, KIND_SET, 0);
    if (get->count > 1)
        json_print_open(&call->printer, '{');
    for (size_t i = 0; i < get->count && is_whole; i++) {
        is_whole = json_call_find(call, get->paths[i]);
        if (is_whole && get->is_legacy && call->match_count == 0) {
            json_call_no_path(call, get->count > 1 ? call->path.given : call->path.text, NULL);
            is_whole = false;
        }
        if (!is_whole || elements_find(&seen, call->path.given) != NULL)
            continue;
        if (get->count > 1) {
            elements_note(call->document.elements, elements_put_member(&seen, call->path.given));
            json_print_next(&call->printer, &call->path.given);
        }
        print_matches(call, get->is_legacy);
    }
    elements_free(&seen);
    if (get->count > 1)
        json_print_close(&call->printer, '}');
    if (is_whole)
        json_print_flush(&call->printer, &call->op->w);
}

static void get(struct json_call *call) {
    struct get parsed;
    if (!parse_get(call, &parsed))
        return;
    if (!json_call_exists(call))
        resp_write_null(&call->op->w);
    else if (parsed.format == JSON_FORMAT_TEXT)
        get_text(call, &parsed);
    else
        get_expanded(call, &parsed);
}

void value_json_get(struct value_op *op) {
    json_call_run(op, get);
}

static void get_of_place(struct value_op *op, const struct rmw_key *place,
                         const struct json_path *path) {
    struct json_call call;
    if (!json_call_open(op, place->value, place->elements, &call)) {
        resp_write_null(&op->w);
        return;
    }
    call.path = *path;
    if (json_call_exists(&call) && json_call_match(&call, NULL) &&
        (call.match_count > 0 || !path->is_legacy)) {
        print_matches(&call, path->is_legacy);
        json_print_flush(&call.printer, &op->w);
    } else {
        resp_write_null(&op->w);
    }
    json_call_close(&call);
}

void value_json_mget(struct value_op *op) {
    char error[JSON_ERROR_BYTES];
    struct arena arena = {0};
    struct json_path path;
    const enum rd_err err = json_path_parse(&arena, op->argv[op->argc - 1], &path, error);
    if (err == RD_ENOMEM) {
        op->err = err;
    } else if (err != RD_OK) {
        value_error(op, error);
    } else if (!value_checked(op)) {
        resp_write_array(&op->w, op->place_count);
        for (size_t i = 0; i < op->place_count && !op->replied; i++)
            get_of_place(op, op->places[i], &path);
    }
    arena_free(&arena);
}

static void get_as_resp(struct json_call *call) {
    static const enum json_format format = JSON_FORMAT_RESP;
    if (!json_call_exists(call))
        resp_write_null(&call->op->w);
    else if (!json_call_find(call, 2))
        return;
    else if (!call->path.is_legacy)
        json_call_each(call, JSON_ANY_TYPE, write_value, &format);
    else if (first_match(call) != NULL)
        write_value(call, call->matches, &format);
}

void value_json_resp(struct value_op *op) {
    json_call_run(op, get_as_resp);
}

/* ---- JSON.TYPE, JSON.STRLEN ------------------------------------------------------------------ */

static void write_type(struct json_call *call, const struct document_node *node, const void *arg) {
    (void)arg;
    resp_write_text(&call->op->w, json_text_type_name(node->value.type));
}

static void get_type(struct json_call *call) {
    const bool exists = json_call_exists(call);
    if (exists && !json_call_find(call, 2))
        return;
    if (call->op->w.proto == 3)
        resp_write_array(&call->op->w, 1);
    if (exists && !call->path.is_legacy)
        json_call_each(call, JSON_ANY_TYPE, write_type, NULL);
    else if (call->match_count > 0)
        write_type(call, call->matches, NULL);
    else
        resp_write_null(&call->op->w);
}

void value_json_type(struct value_op *op) {
    json_call_run(op, get_type);
}

/* For a command that replies nil for a missing key only with a legacy path. True: it has the
 * matches of the path in its third argument. */
static bool find_in_existing(struct json_call *call) {
    if (json_call_exists(call))
        return json_call_find(call, 2);
    if (has_legacy_path(call, 2))
        resp_write_null(&call->op->w);
    else
        value_error(call->op, JSON_NO_KEY);
    return false;
}

static void write_string_length(struct json_call *call, const struct document_node *node,
                                const void *arg) {
    struct resp_slice string;
    (void)arg;
    (void)document_spend(&call->document, node->value.body.len / DOCUMENT_STEP_BYTES);
    elements_note(call->document.elements,
                  json_text_string(node->value.body, &call->printer.out, &string));
    resp_write_int(&call->op->w, (int64_t)string.len);
}

static void get_string_length(struct json_call *call) {
    if (!find_in_existing(call) || (call->path.is_legacy && first_match(call) == NULL))
        return;
    if (!call->path.is_legacy)
        json_call_each(call, JSON_TYPE_BIT(JSON_STRING), write_string_length, NULL);
    else if (call->matches->value.type == JSON_STRING)
        write_string_length(call, call->matches, NULL);
    else
        json_call_unexpected(call, "string", call->matches->value.type);
}

void value_json_strlen(struct value_op *op) {
    json_call_run(op, get_string_length);
}

/* ---- JSON.OBJKEYS, JSON.OBJLEN --------------------------------------------------------------- */

static void write_names(struct json_call *call, const struct document_node *node, const void *arg) {
    struct resp_writer *w = &call->op->w;
    struct document_walk walk;
    (void)arg;
    document_walk_begin(&call->document, node, &walk);
    resp_write_array(w, walk.count);
    for (const struct document_node *member; (member = document_walk_next(&walk)) != NULL;) {
        const struct resp_slice name = document_member_name(member);
        resp_write_bulk(w, name.data, name.len);
        call->document.is_exhausted |= buf_len(w->out) > DOCUMENT_MOST_BYTES;
    }
    document_walk_end(&walk);
}

static void get_names(struct json_call *call) {
    if (!find_in_existing(call))
        return;
    if (!call->path.is_legacy)
        json_call_each(call, JSON_TYPE_BIT(JSON_OBJECT), write_names, NULL);
    else if (call->match_count == 0)
        resp_write_null(&call->op->w);
    else if (call->matches->value.type == JSON_OBJECT)
        write_names(call, call->matches, NULL);
    else
        json_call_no_path(call, call->path.text, "not an object");
}

void value_json_objkeys(struct value_op *op) {
    json_call_run(op, get_names);
}

static void get_member_count(struct json_call *call) {
    if (!json_call_exists(call) && !has_legacy_path(call, 2))
        json_call_no_path(call, call->op->argv[2], "not an object");
    else if (!find_in_existing(call))
        return;
    else if (!call->path.is_legacy)
        json_call_each(call, JSON_TYPE_BIT(JSON_OBJECT), json_call_write_length, NULL);
    else if (call->match_count == 0)
        resp_write_null(&call->op->w);
    else if (call->matches->value.type == JSON_OBJECT)
        json_call_write_length(call, call->matches, NULL);
    else
        json_call_unexpected(call, "object", call->matches->value.type);
}

void value_json_objlen(struct value_op *op) {
    json_call_run(op, get_member_count);
}

/* ---- JSON.DEBUG ------------------------------------------------------------------------------ */

static uint64_t bytes_of(struct document *document, const struct document_node *node) {
    uint64_t bytes = node->name.len + node->value.body.len + ELEMENT_OVERHEAD_BYTES;
    struct document_walk walk;
    document_walk_begin(document, node, &walk);
    for (const struct document_node *child; (child = document_walk_next(&walk)) != NULL;)
        bytes += bytes_of(document, child);
    document_walk_end(&walk);
    return bytes;
}

static void write_bytes(struct json_call *call, const struct document_node *node, const void *arg) {
    (void)arg;
    resp_write_int(&call->op->w, (int64_t)bytes_of(&call->document, node));
}

static void get_bytes(struct json_call *call) {
    const bool exists = json_call_exists(call);
    if (exists && !json_call_find(call, 3))
        return;
    if (!has_legacy_path(call, 3))
        json_call_each(call, JSON_ANY_TYPE, write_bytes, NULL);
    else if (!exists)
        resp_write_int(&call->op->w, 0);
    else if (first_match(call) != NULL)
        write_bytes(call, call->matches, NULL);
}

void value_json_memory(struct value_op *op) {
    json_call_run(op, get_bytes);
}

void value_json_help(struct value_op *op) {
    if (value_checked(op))
        return;
    resp_write_array(&op->w, 2);
    resp_write_text(&op->w, "MEMORY <key> [path] - reports memory usage");
    resp_write_text(&op->w, "HELP                - this message");
}
