/* Paths into a document: JSONPath as RedisJSON reads it, and its legacy paths.
 *
 *     $.a  $['a','b']  $[0,-1]  $[1:5:2]  $.*  $..a  $[?(@.n > 1 && !(@.s =~ "^x" || @.t))]
 *
 * A path that does not begin with "$." or "$[", and is not "$", is a legacy path: ".a.b", "a[0]",
 * ".". It is translated, so it can do all that JSONPath can. Only the replies differ. */
#ifndef RD_EXEC_TYPES_JSON_JSON_PATH_H
#define RD_EXEC_TYPES_JSON_JSON_PATH_H

#include "exec/types/json/document.h"

#define JSON_PATH_MOST_BYTES 65536
#define JSON_PATH_MOST_NESTING 32 /* of filters and parentheses */

/* Which children of a value are meant. */
struct json_selector {
    enum { SELECT_NAME, SELECT_INDEX, SELECT_SLICE, SELECT_ALL, SELECT_FILTER } kind;
    struct resp_slice name;
    int64_t start, end, step; /* an index is `start` */
    bool has_start, has_end;
    struct json_filter *filter;
    struct json_selector *next;
};

/* One segment of a path. */
struct json_step {
    bool descends; /* "..": the selectors also apply to all that is inside the value */
    struct json_selector *selectors;
    struct json_step *next;
};

/* A side of a comparison. */
struct json_term {
    enum { TERM_LITERAL, TERM_CURRENT, TERM_ROOT } kind;
    struct json_element literal; /* a scalar */
    struct json_step *steps;
};

enum json_test {
    TEST_EQUAL,
    TEST_UNEQUAL,
    TEST_AT_MOST,
    TEST_AT_LEAST,
    TEST_MATCHES,
    TEST_LESS,
    TEST_GREATER,
    TEST_EXISTS, /* of `left` */
    TEST_NOT,    /* these three are of `first`, and those behind it */
    TEST_ALL,
    TEST_ANY
};

struct json_filter {
    enum json_test test;
    struct json_term left, right;
    struct json_filter *first, *next;
};

struct json_path {
    struct resp_slice given, text; /* as the client has sent it, and as JSONPath */
    bool is_legacy;
    struct json_step *steps; /* NULL: the root */
};

/* True if `given` is no JSONPath. */
bool json_path_is_legacy(struct resp_slice given);

/* Parses a path. The result borrows from `given`, and lies in `arena`. Errors: RD_ENOMEM; RD_EPROTO
 * and RD_ETOOLARGE, with the reply to a client in `error`. */
enum rd_err json_path_parse(struct arena *arena, struct resp_slice given, struct json_path *out,
                            char error[JSON_ERROR_BYTES]);

/* ---- json_path_match.c ----------------------------------------------------------------------- */

/* Appends a struct document_node to `matches` for each value that `steps` lead to from `root`.
 * `until`: the step before which it stops; NULL: none. A value may be there more than once. Spends
 * steps of the document; errors are noted in its elements. */
void json_path_match(struct document *document, const struct document_node *root,
                     const struct json_step *steps, const struct json_step *until,
                     struct buf *matches);

#endif
