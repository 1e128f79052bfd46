/* What the commands on documents share. See json_call.h. */
#include "exec/types/json/json_call.h"

#include <assert.h>
#include <stdlib.h>

#include "base/bounds.h"
#include "exec/types/value_kind.h"

#define QUOTED_PATH_BYTES 160
#define PATH_STEP_BYTES 4 /* parsing so many is a step: the result is many times as large */
#define LOOKS_PER_STEP 4  /* at most, in a deep document */
#define STEPS_WITHOUT_JOB (VALUE_STEP_WORK / VALUE_LOOK_WORK / LOOKS_PER_STEP)
static_assert(STEPS_WITHOUT_JOB <= DOCUMENT_FREE_STEPS, "a job has more steps");

bool json_call_open(struct value_op *op, const struct blob *string, struct elements *elements,
                    struct json_call *out) {
    if (string != NULL || (value_collects(elements) && elements->kind != KIND_JSON))
        return false;
    *out = (struct json_call){.op = op, .printer.document = &out->document};
    document_open(elements, &out->document);
    if (op->may_want_job) /* its earlier keys have taken some */
        out->document.steps_left = STEPS_WITHOUT_JOB - least(op->looks, STEPS_WITHOUT_JOB);
    out->document.has_search_steps = !op->may_want_job;
    out->has_root = document_root(&out->document, &out->root);
    return true;
}

void json_call_close(struct json_call *call) {
    struct value_op *op = call->op;
    if (call->document.error != NULL && !call->document.has_changed && !op->replied) {
        resp_writer_cancel(&op->w);
        value_error(op, call->document.error);
    } else if (call->document.is_exhausted && op->may_want_job) {
        value_want_job(op);
    } else if (call->document.is_exhausted && call->document.has_changed) {
        op->err = RD_ETOOLARGE;
    } else if (call->document.is_exhausted && !op->replied) {
        resp_writer_cancel(&op->w);
        value_error(op,
                    "TOOLARGE this path takes too much work, or its reply would be too long. "
                    "Nothing has changed: use fewer wildcards and filters, or simpler patterns");
    }
    buf_free(&call->printer.out);
    buf_free(&call->found);
    document_close(&call->document);
}

void json_call_wrong_type(struct value_op *op) {
    value_error(op, "Existing key has wrong Redis type");
}

void json_call_run(struct value_op *op, json_command_fn *run) {
    struct json_call call;
    if (value_checked(op))
        return;
    if (!json_call_open(op, op->value, op->elements, &call)) {
        json_call_wrong_type(op);
        return;
    }
    run(&call);
    json_call_close(&call);
}

bool json_call_exists(const struct json_call *call) {
    return call->has_root;
}

/* ---- arguments ------------------------------------------------------------------------------- */

static bool is_read(struct json_call *call, enum rd_err err, const char *error) {
    if (err == RD_ENOMEM)
        call->op->err = err;
    else if (err != RD_OK)
        value_error(call->op, error);
    return err == RD_OK;
}

static bool is_within_limits(struct json_call *call, uint64_t values, uint64_t bytes) {
    if (values <= JSON_MOST_VALUES && bytes <= DOCUMENT_MOST_BYTES)
        return true;
    value_errorf(call->op,
                 "TOOLARGE one command can write %lu values and %zu bytes into a document. "
                 "Nothing has changed: write less at a time",
                 (unsigned long)JSON_MOST_VALUES, DOCUMENT_MOST_BYTES);
    return false;
}

bool json_call_read(struct json_call *call, size_t index, struct json_text *out) {
    char error[JSON_ERROR_BYTES];
    const enum rd_err err =
        json_text_read(&call->document.arena, call->op->argv[index], out, error);
    call->values_read += err == RD_OK ? out->count : 0;
    return is_read(call, err, error) && is_within_limits(call, call->values_read, 0);
}

bool json_call_integer(struct json_call *call, size_t index, int64_t *out) {
    return value_arg_i64(call->op, index, "Couldn't parse as integer", out);
}

bool json_call_format(struct json_call *call, size_t index, const char *plain,
                      enum json_format *out) {
    const char *const names[] = {[JSON_FORMAT_TEXT] = plain,
                                 [JSON_FORMAT_SCALARS] = "expand1",
                                 [JSON_FORMAT_EXPAND] = "expand"};
    if (call->op->w.proto == 2) {
        value_error(call->op, "ERR FORMAT argument is not supported on RESP2");
        return false;
    }
    for (*out = JSON_FORMAT_TEXT; *out <= JSON_FORMAT_EXPAND; ++*out)
        if (value_arg_is(call->op, index, names[*out]))
            return true;
    value_error(call->op, "ERR wrong reply format");
    return false;
}

bool json_call_parse(struct json_call *call, size_t index) {
    char error[JSON_ERROR_BYTES];
    const struct value_op *op = call->op;
    const struct resp_slice given = index < op->argc ? op->argv[index] : resp_slice_text(".");
    return is_read(call, json_path_parse(&call->document.arena, given, &call->path, error),
                   error) &&
           document_spend(&call->document, given.len / PATH_STEP_BYTES);
}

/* ---- matches --------------------------------------------------------------------------------- */

bool json_call_match(struct json_call *call, const struct json_step *until) {
    struct document *document = &call->document;
    const uint64_t steps_before = document->steps_left;
    buf_truncate(&call->found, 0);
    json_path_match(document, &call->root, call->path.steps, until, &call->found);
    call->op->looks += steps_before - document->steps_left + document->search_steps_spent;
    document->search_steps_spent = 0;
    call->matches = (const struct document_node *)(const void *)buf_data(&call->found);
    call->match_count = buf_len(&call->found) / sizeof *call->matches;
    return !document->is_exhausted && elements_error(document->elements) == RD_OK;
}

bool json_call_find(struct json_call *call, size_t index) {
    return json_call_parse(call, index) && json_call_match(call, NULL);
}

bool json_call_is_static(const struct json_call *call) {
    for (const struct json_step *step = call->path.steps; step != NULL; step = step->next) {
        const struct json_selector *selector = step->selectors;
        if (step->descends || selector->next != NULL ||
            (selector->kind != SELECT_NAME && selector->kind != SELECT_INDEX))
            return false;
    }
    return true;
}

bool json_call_has_all_matches(struct json_call *call) {
    if (!call->document.elements->has_gaps || (call->match_count > 0 && json_call_is_static(call)))
        return true;
    value_error(call->op, "LOADING only a part of this document has arrived from other replicas, "
                          "and this path may lead into the rest. Nothing has changed: try again");
    return false;
}

bool json_call_find_to_change(struct json_call *call, size_t index) {
    if (!call->has_root)
        value_error(call->op, JSON_NO_KEY);
    return call->has_root && json_call_find(call, index) && json_call_has_all_matches(call);
}

static bool is_of(const struct document_node *node, unsigned types) {
    return (JSON_TYPE_BIT(node->value.type) & types) != 0;
}

bool json_call_may_write(struct json_call *call, const struct json_text *text, unsigned types,
                         uint32_t below) {
    uint64_t copies = 0;
    for (size_t i = 0; i < call->match_count; i++) {
        if (!is_of(&call->matches[i], types))
            continue;
        copies++;
        if (call->matches[i].depth + below + text->depth > JSON_MOST_DEPTH) {
            value_error(call->op, "recursion limit exceeded");
            return false;
        }
    }
    return is_within_limits(call, copies * text->count, copies * text->bytes);
}

bool json_call_current(struct json_call *call, size_t index, struct document_node *out) {
    *out = call->matches[index];
    return !call->document.has_changed || document_refresh(&call->document, out);
}

uint32_t json_call_length(struct json_call *call, const struct document_node *container) {
    return document_range(&call->document, document_id(&container->value)).count;
}

/* ---- replies --------------------------------------------------------------------------------- */

void json_call_no_path(struct json_call *call, struct resp_slice path, const char *otherwise) {
    value_errorf(call->op, "ERR Path '%.*s' does not exist%s%s",
                 (int)least(path.len, QUOTED_PATH_BYTES), (const char *)path.data,
                 otherwise != NULL ? " or " : "", otherwise != NULL ? otherwise : "");
}

void json_call_unexpected(struct json_call *call, const char *expected, enum json_type found) {
    value_errorf(call->op, "WRONGTYPE wrong type of path value - expected %s but found %s",
                 expected, json_text_type_name(found));
}

void json_call_write_length(struct json_call *call, const struct document_node *node,
                            const void *arg) {
    (void)arg;
    resp_write_int(&call->op->w, json_call_length(call, node));
}

void json_call_each(struct json_call *call, unsigned types, json_entry_fn *write, const void *arg) {
    struct document_node node;
    resp_write_array(&call->op->w, call->match_count);
    for (size_t i = 0; i < call->match_count && !call->document.is_exhausted; i++) {
        if (json_call_current(call, i, &node) && is_of(&node, types))
            write(call, &node, arg);
        else
            resp_write_null(&call->op->w);
    }
}

void json_call_change_each(struct json_call *call, unsigned types, const char *otherwise,
                           json_entry_fn *change, const void *arg) {
    struct document_node node;
    bool has_entry = false;
    if (!call->path.is_legacy) {
        json_call_each(call, types, change, arg);
        return;
    }
    for (size_t i = 0; i < call->match_count; i++) {
        if (json_call_current(call, i, &node) && is_of(&node, types)) {
            resp_writer_cancel(&call->op->w);
            change(call, &node, arg);
            has_entry = true;
        }
    }
    if (!has_entry)
        json_call_no_path(call, call->path.text, otherwise);
}

/* ---- inner values first ---------------------------------------------------------------------- */

/* The entry of the reply for one match. */
struct entry {
    size_t index; /* of the match */
    uint32_t depth;
    size_t first, len; /* of its bytes; 0: there are none */
};

static int by_index(const void *left, const void *right) {
    const struct entry *a = left;
    const struct entry *b = right;
    return (a->index > b->index) - (a->index < b->index);
}

static int deepest_first(const void *left, const void *right) {
    const struct entry *a = left;
    const struct entry *b = right;
    return a->depth != b->depth ? (a->depth < b->depth) - (a->depth > b->depth) : by_index(a, b);
}

/* The entries are written to `bytes` in the order of the changes. */
static void change_entries(struct json_call *call, struct entry *entries, unsigned types,
                           json_entry_fn *change, const void *arg, struct buf *bytes) {
    struct resp_writer *w = &call->op->w;
    const struct resp_writer reply = *w;
    struct document_node node;
    resp_writer_init(w, bytes, reply.proto);
    for (size_t i = 0; i < call->match_count && !call->document.is_exhausted; i++) {
        entries[i].first = buf_len(bytes);
        if (json_call_current(call, entries[i].index, &node) && is_of(&node, types))
            change(call, &node, arg);
        if (call->document.is_exhausted)
            resp_writer_cancel(w);
        else
            elements_note(call->document.elements, resp_writer_end(w));
        entries[i].len = buf_len(bytes) - entries[i].first;
    }
    *w = reply;
}

static void write_entries(struct json_call *call, const struct entry *entries,
                          const struct buf *bytes, const char *otherwise) {
    struct resp_writer *w = &call->op->w;
    size_t count = call->match_count;
    if (call->path.is_legacy) {
        while (count > 0 && entries[count - 1].len == 0)
            count--;
        if (count > 0)
            resp_write_raw(w, buf_data(bytes) + entries[count - 1].first, entries[count - 1].len);
        else
            json_call_no_path(call, call->path.text, otherwise);
        return;
    }
    resp_write_array(w, count);
    for (size_t i = 0; i < count; i++) {
        if (entries[i].len > 0)
            resp_write_raw(w, buf_data(bytes) + entries[i].first, entries[i].len);
        else
            resp_write_null(w);
    }
}

void json_call_change_inner_first(struct json_call *call, unsigned types, const char *otherwise,
                                  json_entry_fn *change, const void *arg) {
    const size_t count = call->match_count;
    struct buf bytes = {0};
    if (count < 2) {
        json_call_change_each(call, types, otherwise, change, arg);
        return;
    }
    struct entry *entries = document_alloc(&call->document, count * sizeof *entries);
    if (entries == NULL)
        return;
    for (size_t i = 0; i < count; i++)
        entries[i] = (struct entry){.index = i, .depth = call->matches[i].depth};
    qsort(entries, count, sizeof *entries, deepest_first);
    change_entries(call, entries, types, change, arg, &bytes);
    qsort(entries, count, sizeof *entries, by_index);
    if (!call->document.is_exhausted)
        write_entries(call, entries, &bytes, otherwise);
    buf_free(&bytes);
}
