/* Streams as clients see them. See stream_text.h. */
#include "exec/types/stream/stream_text.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/digits.h"
#include "exec/types/collections.h"
#include "replication/values/ring/database.h"

#define BAD_ID "ERR Invalid stream ID specified as stream command argument"

/* ---- arguments ------------------------------ */

/* As Redis reads a number in an id: a sign and zeros may stand before it. */
static bool parse_number(const char *text, uint64_t *out) {
    char *end;
    if (text[0] == '\0' || text[0] == '-' || isspace((unsigned char)text[0])) {
        return false;
    }
    errno = 0;
    *out = strtoull(text, &end, 10);
    return errno == 0 && *end == '\0';
}

bool stream_id_parse(struct resp_slice text, uint64_t seq, struct stream_id *out, bool *any_seq) {
    char copy[128];
    if (text.len == 0 || text.len >= sizeof copy) {
        return false;
    }
    memcpy(copy, text.data, text.len);
    copy[text.len] = '\0';
    char *dash = strchr(copy, '-');
    *out = (struct stream_id){.seq = seq};
    if (dash != NULL) {
        *dash++ = '\0';
    }
    if (dash != NULL && any_seq != NULL && strcmp(dash, "*") == 0) {
        *any_seq = true;
        out->seq = 0;
    } else if (dash != NULL && !parse_number(dash, &out->seq)) {
        return false;
    }
    return parse_number(copy, &out->ms);
}

bool stream_arg_id(struct value_op *op, size_t index, struct stream_id *out, bool *any_seq) {
    if (!stream_id_parse(op->argv[index], 0, out, any_seq)) {
        value_error(op, BAD_ID);
        return false;
    }
    return true;
}

bool stream_arg_ids(struct value_op *op, size_t first, size_t end) {
    struct stream_id id;
    while (first < end && stream_arg_id(op, first, &id, NULL)) {
        first++;
    }
    return first == end;
}

bool stream_arg_bound(struct value_op *op, size_t index, bool low, struct stream_id *out) {
    struct resp_slice text = op->argv[index];
    bool without = text.len > 1 && text.data[0] == '(';
    if (value_arg_is(op, index, "-") || value_arg_is(op, index, "+")) {
        *out = text.data[0] == '-' ? STREAM_NONE : STREAM_LAST;
        return true;
    }
    if (without) {
        text.data++;
        text.len--;
    }
    if (!stream_id_parse(text, low ? 0 : UINT64_MAX, out, NULL)) {
        value_error(op, BAD_ID);
        return false;
    }
    if (without && !(low ? stream_id_next(out) : stream_id_previous(out))) {
        value_errorf(op, "ERR invalid %s ID for the interval", low ? "start" : "end");
        return false;
    }
    return true;
}

void stream_refuse_name(struct value_op *op) {
    value_errorf(op, "ERR the name of a group or consumer can have at most %d bytes",
                 GROUP_NAME_MOST_BYTES);
}

bool stream_arg_name(struct value_op *op, size_t index) {
    if (op->argv[index].len > GROUP_NAME_MOST_BYTES) {
        stream_refuse_name(op);
    }
    return !op->replied;
}

bool stream_is_there(struct value_op *op) {
    if (collection_is(op, KIND_STREAM) && elements_count(op->elements) == 0) {
        value_error(op, "ERR no such key");
    }
    return !op->replied;
}

bool stream_arg_group(struct value_op *op, struct stream_state *state, struct stream_group *out) {
    if (!collection_is(op, KIND_STREAM)) {
        return false;
    }
    *state = stream_state(op->elements);
    if (group_open(op->elements, state, op->argv[2], out)) {
        return true;
    }
    const struct resp_slice key = database_shown(op->argv[1]);
    op->replied = true;
    resp_write_errorf(&op->w, "NOGROUP No such key '%.*s' or consumer group '%.*s'",
                      STREAM_NAME(key), STREAM_NAME(op->argv[2]));
    return false;
}

bool stream_sub_group(struct value_op *op, struct stream_state *state, struct stream_group *out) {
    *state = stream_state(op->elements);
    if (group_open(op->elements, state, op->argv[3], out)) {
        return true;
    }
    const struct resp_slice key = database_shown(op->argv[2]);
    op->replied = true;
    resp_write_errorf(&op->w, "NOGROUP No such consumer group '%.*s' for key name '%.*s'",
                      STREAM_NAME(op->argv[3]), STREAM_NAME(key));
    return false;
}

void stream_bad_subcommand(struct value_op *op, const char *command) {
    value_errorf(op, "ERR unknown subcommand or wrong number of arguments for '%.*s'. Try %s HELP.",
                 (int)op->argv[1].len, (const char *)op->argv[1].data, command);
}

/* ---- replies ------------------------------ */

size_t stream_id_text(struct stream_id id, char out[STREAM_ID_TEXT]) {
    uint8_t *at = digits_put((uint8_t *)out, id.ms);
    *at = '-';
    at = digits_put(at + 1, id.seq);
    *at = '\0';
    return (size_t)(at - (uint8_t *)out);
}

void stream_write_id(struct resp_writer *w, struct stream_id id) {
    char text[STREAM_ID_TEXT];
    size_t len = stream_id_text(id, text);
    resp_write_bulk(w, text, len);
}

enum rd_err stream_write_fields(struct resp_writer *w, struct resp_slice value) {
    struct stream_strings strings;
    struct resp_slice string;
    if (!stream_strings_open(value, &strings)) {
        return RD_ECORRUPT;
    }
    resp_write_array(w, (size_t)strings.left);
    while (stream_strings_next(&strings, &string)) {
        resp_write_bulk(w, string.data, string.len);
    }
    return RD_OK;
}

static void write_id_and_fields(struct value_op *op, struct stream_id id,
                                const struct element *entry) {
    stream_write_id(&op->w, id);
    if (entry != NULL && stream_write_fields(&op->w, entry->value) == RD_OK) {
        return;
    }
    resp_write_null_array(&op->w);
    if (entry != NULL && op->err == RD_OK) {
        op->err = RD_ECORRUPT;
    }
}

void stream_write_entry(struct value_op *op, struct stream_id id, const struct element *entry) {
    resp_write_array(&op->w, 2);
    write_id_and_fields(op, id, entry);
}

void stream_write_claimed(struct value_op *op, struct stream_id id, const struct element *entry,
                          int64_t idle_ms, uint64_t deliveries) {
    resp_write_array(&op->w, 4);
    write_id_and_fields(op, id, entry);
    resp_write_int(&op->w, idle_ms);
    resp_write_int(&op->w, (int64_t)deliveries);
}

void stream_write_entries(struct value_op *op, const struct elements *elements, uint32_t first,
                          uint32_t count, bool back) {
    count = elements_have_range(elements, back ? first + 1 - count : first, count) ? count : 0;
    resp_write_array(&op->w, count);
    for (uint32_t i = 0; i < count; i++) {
        uint32_t index = back ? first - i : first + i;
        stream_write_entry(op, stream_id_at(elements, index), elements_at(elements, index));
    }
}

int64_t stream_idle_ms(const struct value_op *op, uint64_t then_ms) {
    return then_ms < op->now_ms ? (int64_t)(op->now_ms - then_ms) : 0;
}
