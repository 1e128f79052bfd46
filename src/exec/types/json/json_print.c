/* Printing. The depth of its recursion is that of the document. See json_print.h. */
#include "exec/types/json/json_print.h"

/* ---- text ------------------------------------------------------------------------------------ */

static bool has_room(struct json_printer *printer, size_t len) {
    printer->document->is_exhausted |= buf_len(&printer->out) + len > DOCUMENT_MOST_BYTES;
    return !printer->document->is_exhausted;
}

static inline void put(struct json_printer *printer, const void *bytes, size_t len) {
    uint8_t *at = NULL;
    if (len == 0 || !has_room(printer, len))
        return;
    if (buf_reserve(&printer->out, len, &at) != RD_OK) {
        elements_note(printer->document->elements, RD_ENOMEM);
        return;
    }
    memcpy(at, bytes, len);
    buf_commit(&printer->out, len);
}

static void break_line(struct json_printer *printer) {
    put(printer, printer->newline.data, printer->newline.len);
    for (uint32_t i = 0; printer->indent.len > 0 && i < printer->level; i++)
        put(printer, printer->indent.data, printer->indent.len);
}

void json_print_open(struct json_printer *printer, char bracket) {
    put(printer, &bracket, 1);
    printer->level++;
    printer->has_items = false;
}

void json_print_next(struct json_printer *printer, const struct resp_slice *name) {
    if (printer->has_items)
        put(printer, ",", 1);
    printer->has_items = true;
    if (printer->newline.len + printer->indent.len > 0)
        break_line(printer);
    if (name == NULL || !has_room(printer, name->len))
        return;
    elements_note(printer->document->elements, json_text_quote(*name, &printer->out));
    put(printer, ":", 1);
    put(printer, printer->space.data, printer->space.len);
}

void json_print_close(struct json_printer *printer, char bracket) {
    printer->level--;
    if (printer->has_items)
        break_line(printer);
    put(printer, &bracket, 1);
    printer->has_items = true;
}

static void print_container(struct json_printer *printer, const struct document_node *node) {
    const bool is_object = node->value.type == JSON_OBJECT;
    struct document_walk walk;
    if (node->depth == 0)
        (void)elements_have_all(printer->document->elements);
    json_print_open(printer, is_object ? '{' : '[');
    document_walk_begin(printer->document, node, &walk);
    for (const struct document_node *child; (child = document_walk_next(&walk)) != NULL;) {
        const struct resp_slice name = document_member_name(child);
        json_print_next(printer, is_object ? &name : NULL);
        json_print_value(printer, child);
    }
    document_walk_end(&walk);
    json_print_close(printer, is_object ? '}' : ']');
}

void json_print_value(struct json_printer *printer, const struct document_node *node) {
    if (json_is_container(node->value.type))
        print_container(printer, node);
    else
        put(printer, node->value.body.data, node->value.body.len);
}

/* ---- replies --------------------------------------------------------------------------------- */

static void write_bulk(struct json_printer *printer, struct resp_slice bytes,
                       struct resp_writer *w) {
    printer->document->is_exhausted |= buf_len(w->out) + bytes.len > DOCUMENT_MOST_BYTES;
    resp_write_bulk(w, bytes.data, printer->document->is_exhausted ? 0 : bytes.len);
}

void json_print_flush(struct json_printer *printer, struct resp_writer *w) {
    write_bulk(printer, resp_slice_of(&printer->out), w);
    buf_truncate(&printer->out, 0);
}

static void write_scalar(struct json_printer *printer, const struct json_element *value,
                         enum json_format format, struct resp_writer *w) {
    if (value->type == JSON_NULL) {
        resp_write_null(w);
    } else if (value->type == JSON_BOOLEAN && format == JSON_FORMAT_RESP) {
        resp_write_simple(w, value->body.data[0] == 't' ? "true" : "false");
    } else if (value->type == JSON_BOOLEAN) {
        resp_write_bool(w, value->body.data[0] == 't');
    } else if (value->type == JSON_STRING) {
        struct resp_slice string;
        elements_note(printer->document->elements,
                      json_text_string(value->body, &printer->out, &string));
        write_bulk(printer, string, w);
        buf_truncate(&printer->out, 0);
    } else {
        const struct json_number number = json_text_number(value->body);
        (void)(number.is_integer ? resp_write_int(w, number.whole)
                                 : resp_write_double(w, number.real));
    }
}

static void write_container(struct json_printer *printer, const struct document_node *node,
                            enum json_format format, struct resp_writer *w) {
    const bool is_object = node->value.type == JSON_OBJECT;
    struct document_walk walk;
    document_walk_begin(printer->document, node, &walk);
    if (format == JSON_FORMAT_RESP) {
        resp_write_array(w, 1 + ((size_t)walk.count << is_object));
        resp_write_simple(w, is_object ? "{" : "[");
    } else {
        (void)(is_object ? resp_write_map(w, walk.count) : resp_write_array(w, walk.count));
    }
    for (const struct document_node *child; (child = document_walk_next(&walk)) != NULL;) {
        if (is_object)
            write_bulk(printer, document_member_name(child), w);
        json_print_reply(printer, child, format, w);
    }
    document_walk_end(&walk);
}

void json_print_reply(struct json_printer *printer, const struct document_node *node,
                      enum json_format format, struct resp_writer *w) {
    if (format == JSON_FORMAT_TEXT ||
        (format == JSON_FORMAT_SCALARS && node->value.type >= JSON_STRING)) {
        json_print_value(printer, node);
        json_print_flush(printer, w);
    } else if (json_is_container(node->value.type)) {
        write_container(printer, node, format, w);
    } else {
        write_scalar(printer, &node->value, format, w);
    }
}
