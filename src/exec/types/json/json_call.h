/* What the commands on documents share: their key, their path, and the values that it matches.
 *
 * With JSONPath a command replies an array with an entry for each match, which is nil where the
 * value has another type. With a legacy path it replies one entry, or an error. All matches are
 * found, and all errors too, before anything is changed. */
#ifndef RD_EXEC_TYPES_JSON_JSON_CALL_H
#define RD_EXEC_TYPES_JSON_JSON_CALL_H

#include "exec/types/json/json_path.h"
#include "exec/types/json/json_print.h"
#include "exec/types/value.h"

#define JSON_NO_KEY "ERR could not perform this operation on a key that doesn't exist"
#define JSON_TYPE_BIT(type) (1U << (type))
#define JSON_ANY_TYPE (~0U)

struct json_call {
    struct value_op *op;
    struct document document;
    struct json_printer printer;
    struct document_node root;
    bool has_root; /* else the key counts as absent */
    struct json_path path;
    const struct document_node *matches;
    size_t match_count;
    /* The rest is private. */
    struct buf found; /* the matches */
    uint64_t values_read;
};

typedef void json_command_fn(struct json_call *call);

/* Runs a command on op->elements, unless only the arguments are to be checked. Texts and paths are
 * not read for that, since it would double their cost. */
void json_call_run(struct value_op *op, json_command_fn *run);

/* The same in two steps, for any key. False: it holds another type, and no error is written. */
bool json_call_open(struct value_op *op, const struct blob *string, struct elements *elements,
                    struct json_call *out);

/* If the document is exhausted, the reply becomes an error. */
void json_call_close(struct json_call *call);

/* Replies RedisJSON's error for a key of another type. */
void json_call_wrong_type(struct value_op *op);

/* Of reads: true if the key exists. */
bool json_call_exists(const struct json_call *call);

/* The functions below return false if the command is to end: then the error has been written, or
 * will be by json_call_close or value_run. */

/* Reads argument `index` as a JSON text. */
bool json_call_read(struct json_call *call, size_t index, struct json_text *out);

/* Reads it as an integer. */
bool json_call_integer(struct json_call *call, size_t index, int64_t *out);

/* Reads the name of a format. `plain`: the name of JSON_FORMAT_TEXT. */
bool json_call_format(struct json_call *call, size_t index, const char *plain,
                      enum json_format *out);

/* Makes argument `index` the path; the legacy root if there is no such argument. */
bool json_call_parse(struct json_call *call, size_t index);

/* Finds the matches of the path, up to the step `until` (json_path_match). */
bool json_call_match(struct json_call *call, const struct json_step *until);

/* Both, for the whole path. */
bool json_call_find(struct json_call *call, size_t index);

/* True if each step of the path leads to at most one child. Writes no error. */
bool json_call_is_static(const struct json_call *call);

/* For a write: checks that the path cannot have matches in a part of the document that this
 * replica has yet to get. The write would leave those out, and nothing would tell its client. */
bool json_call_has_all_matches(struct json_call *call);

/* Both of json_call_find and that, for a command that needs a document to change. */
bool json_call_find_to_change(struct json_call *call, size_t index);

/* Checks the limits for writing `text` at each match of one of the `types`, or `below` it. */
bool json_call_may_write(struct json_call *call, const struct json_text *text, unsigned types,
                         uint32_t below);

/* Writes "Path '...' does not exist", and " or " with `otherwise` unless that is NULL. */
void json_call_no_path(struct json_call *call, struct resp_slice path, const char *otherwise);

/* Writes that a value is not of the `expected` type. */
void json_call_unexpected(struct json_call *call, const char *expected, enum json_type found);

/* The match with that index as it is now. False: an earlier change has removed it. */
bool json_call_current(struct json_call *call, size_t index, struct document_node *out);

/* Writes the entry of the reply for one match. */
typedef void json_entry_fn(struct json_call *call, const struct document_node *node,
                           const void *arg);

/* Writes the array of JSONPath, with `write` for each match of one of the `types`. */
void json_call_each(struct json_call *call, unsigned types, json_entry_fn *write, const void *arg);

/* The same for a command that changes. With a legacy path it replies the last entry; if there is
 * none, that the path does not exist or `otherwise`. */
void json_call_change_each(struct json_call *call, unsigned types, const char *otherwise,
                           json_entry_fn *change, const void *arg);

/* The same for a change that may remove other matches: those are changed before. The entries keep
 * the order of the matches. */
void json_call_change_inner_first(struct json_call *call, unsigned types, const char *otherwise,
                                  json_entry_fn *change, const void *arg);

/* How many children a container has. */
uint32_t json_call_length(struct json_call *call, const struct document_node *container);

/* Writes that number. */
json_entry_fn json_call_write_length;

#endif
