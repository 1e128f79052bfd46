/* The values of a document (document.h) as JSON text, and as values of the Redis protocol.
 *
 * Errors are noted in the elements. More than DOCUMENT_MOST_BYTES exhaust the document. */
#ifndef RD_EXEC_TYPES_JSON_JSON_PRINT_H
#define RD_EXEC_TYPES_JSON_JSON_PRINT_H

#include "exec/types/json/document.h"
#include "resp/writer.h"

/* Begins zeroed, but for the document and the layout. Free `out`. */
struct json_printer {
    struct document *document;
    struct resp_slice indent, newline, space; /* as JSON.GET takes them */
    struct buf out;
    /* The rest is private. */
    uint32_t level;
    bool has_items;
};

/* Appends a value. */
void json_print_value(struct json_printer *printer, const struct document_node *node);

/* For an array or object of the caller's own: its brackets, and what stands before each item or
 * member. `name` is NULL for an item. */
void json_print_open(struct json_printer *printer, char bracket);
void json_print_next(struct json_printer *printer, const struct resp_slice *name);
void json_print_close(struct json_printer *printer, char bracket);

/* Writes what has been appended as a bulk string, and begins anew. */
void json_print_flush(struct json_printer *printer, struct resp_writer *w);

enum json_format {
    JSON_FORMAT_TEXT,    /* a bulk string */
    JSON_FORMAT_SCALARS, /* EXPAND1: the same, except for null, booleans and numbers */
    JSON_FORMAT_EXPAND,  /* the types of RESP3 */
    JSON_FORMAT_RESP     /* as JSON.RESP has it */
};

/* Writes a value as one reply. Nothing may have been appended. */
void json_print_reply(struct json_printer *printer, const struct document_node *node,
                      enum json_format format, struct resp_writer *w);

#endif
