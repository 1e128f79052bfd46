/* Strings: GET, APPEND, GETRANGE, SUBSTR, SETRANGE, and SET in all its forms, MSETEX too. */
#include <string.h>
#include <strings.h>

#include "exec/types/collections.h"
#include "exec/types/string/condition.h"
#include "exec/types/value_kind.h"
#include "exec/types/values.h"

/* Replies the value that the key has, or nil. */
static void reply_value(struct value_op *op) {
    if (op->value == NULL) {
        resp_write_null(&op->w);
    } else {
        resp_write_bulk(&op->w, op->value->bytes, op->value->len);
    }
}

void value_get(struct value_op *op) {
    if (!value_checked(op)) {
        reply_value(op);
    }
}

/* ---- parts ----------------------------------------------------------------------------------------- */

void value_append(struct value_op *op) {
    const struct resp_slice *more = &op->argv[2];
    if (value_checked(op) || (op->value != NULL && !value_fits(op, op->value->len, more->len))) {
        return;
    }
    size_t old = value_len(op);
    struct blob *next = value_grown(op, old + more->len);
    if (next != NULL) {
        if (more->len > 0) {
            memcpy(next->bytes + old, more->data, more->len);
        }
        resp_write_int(&op->w, (int64_t)next->len);
        value_set(op, next, op->expires_ms);
    }
}

void value_get_range(struct value_op *op) {
    int64_t start, end, len = (int64_t)value_len(op);
    if (!value_arg_i64(op, 2, NULL, &start) || !value_arg_i64(op, 3, NULL, &end)) {
        return;
    }
    op->reads = excerpt_range_of(start, end);
    if (value_checked(op)) {
        return;
    }
    bool empty = len == 0 || (start < 0 && end < 0 && start > end);
    start = start < 0 ? (start < -len ? 0 : start + len) : start;
    end = end < 0 ? (end < -len ? 0 : end + len) : end;
    end = end >= len ? len - 1 : end;
    if (empty || start > end) {
        resp_write_bulk(&op->w, "", 0);
        return;
    }
    const size_t count = (size_t)(end - start + 1);
    const uint8_t *part = value_part(op, (size_t)start, count);
    if (part != NULL) {
        resp_write_bulk(&op->w, part, count);
    }
}

void value_setrange(struct value_op *op) {
    int64_t offset;
    const struct resp_slice *part = &op->argv[3];
    if (!value_arg_i64(op, 2, NULL, &offset)) {
        return;
    }
    if (offset < 0) {
        value_error(op, "ERR offset is out of range");
    }
    if (value_checked(op)) {
        return;
    }
    if (part->len == 0) {
        resp_write_int(&op->w, (int64_t)value_len(op));
        return;
    }
    if (!value_fits(op, (uint64_t)offset, part->len)) {
        return;
    }
    struct blob *next = value_grown(op, (size_t)offset + part->len);
    if (next != NULL) {
        memcpy(next->bytes + offset, part->data, part->len);
        resp_write_int(&op->w, (int64_t)next->len);
        value_set(op, next, op->expires_ms);
    }
}

/* ---- SET and its like ------------------------------------------------------------------------------ */

struct set_options {
    bool nx, xx, get, keepttl, persist;
    size_t time_at; /* index of the time; 0: none */
    bool seconds, relative;
    struct condition condition;
};

/* Each has options of its own. */
enum set_command { OF_SET, OF_MSETEX, OF_GETEX };

/* Takes one of EX, PX, EXAT, PXAT with its time at `*i`. */
static bool take_time(const struct value_op *op, size_t *i, struct set_options *options) {
    static const struct {
        const char *word;
        bool seconds, relative;
    } words[] = {
        {"ex", true, true}, {"px", false, true}, {"exat", true, false}, {"pxat", false, false}};
    for (size_t k = 0; k < sizeof words / sizeof *words; k++) {
        bool other = options->time_at != 0 && (options->seconds != words[k].seconds ||
                                               options->relative != words[k].relative);
        if (value_arg_is(op, *i, words[k].word) && !other && !options->keepttl &&
            !options->persist && *i + 1 < op->argc) {
            *i += 1;
            options->time_at = *i;
            options->seconds = words[k].seconds;
            options->relative = words[k].relative;
            return true;
        }
    }
    return false;
}

/* Takes a condition with its operand at `*i`. As in Redis, NX and XX may only come behind it. */
static bool take_condition(struct value_op *op, size_t *i, struct set_options *options) {
    const enum condition_test test = condition_named(op, *i);
    if (test == CONDITION_NONE || *i + 1 == op->argc || options->nx || options->xx ||
        (options->condition.test != CONDITION_NONE && options->condition.test != test)) {
        return false;
    }
    options->condition = (struct condition){test, op->argv[++*i]};
    return true;
}

/* Parses the options from argument `first` on. */
static bool parse(struct value_op *op, size_t first, enum set_command command,
                  struct set_options *options) {
    const bool sets = command != OF_GETEX;
    for (size_t i = first; i < op->argc; i++) {
        if (sets && value_arg_is(op, i, "nx") && !options->xx) {
            options->nx = true;
        } else if (sets && value_arg_is(op, i, "xx") && !options->nx) {
            options->xx = true;
        } else if (command == OF_SET && value_arg_is(op, i, "get")) {
            options->get = true;
        } else if (sets && value_arg_is(op, i, "keepttl") && options->time_at == 0) {
            options->keepttl = true;
        } else if (!sets && value_arg_is(op, i, "persist") && options->time_at == 0) {
            options->persist = true;
        } else if (!take_time(op, &i, options) &&
                   (command != OF_SET || !take_condition(op, &i, options))) {
            value_error(op, "ERR syntax error");
            return false;
        }
    }
    return true;
}

bool value_set_reads(const struct resp_slice *argv, size_t argc) {
    static const char *const words[] = {"nx",   "xx",   "get",   "keepttl",
                                        "ifeq", "ifne", "ifdeq", "ifdne"};
    for (size_t i = 3; i < argc; i++) {
        for (size_t k = 0; k < sizeof words / sizeof *words; k++) {
            if (argv[i].len == strlen(words[k]) &&
                strncasecmp((const char *)argv[i].data, words[k], argv[i].len) == 0) {
                return true;
            }
        }
    }
    return false;
}

void value_set_options(struct value_op *op) {
    struct set_options options = {0};
    int64_t expires_ms = 0;
    if (!parse(op, 3, OF_SET, &options) ||
        (options.time_at != 0 &&
         !value_time(op, options.time_at, options.seconds, options.relative, &expires_ms)) ||
        value_checked(op)) {
        return;
    }
    const bool compares = options.condition.test != CONDITION_NONE && !options.nx;
    if ((options.get || compares) && value_collects(op->elements)) {
        value_wrong_type(op);
        return;
    }
    const bool sets = !(options.nx && value_is_there(op)) && !(options.xx && !value_is_there(op)) &&
                      condition_holds(op, &options.condition);
    if (op->replied) {
        return;
    }
    if (options.get) {
        reply_value(op);
    } else if (sets) {
        resp_write_ok(&op->w);
    } else {
        resp_write_null(&op->w);
    }
    if (sets) {
        value_set_bytes(op, op->argv[2].data, op->argv[2].len);
        op->replaces = !options.keepttl;
        op->next_expires_ms = options.keepttl ? op->expires_ms : (uint64_t)expires_ms;
    }
}

bool value_parse_msetex(struct value_op *op, struct msetex *out) {
    struct set_options options = {0};
    int64_t count, expires_ms = 0;
    if (!collection_arg_range(op, 1, 1, INT32_MAX, "ERR invalid numkeys value", &count)) {
        return false;
    }
    if ((size_t)count > (op->argc - 2) / 2) {
        value_error(op, "ERR wrong number of key-value pairs");
        return false;
    }
    if (!parse(op, 2 + 2 * (size_t)count, OF_MSETEX, &options) ||
        (options.time_at != 0 &&
         !value_time(op, options.time_at, options.seconds, options.relative, &expires_ms))) {
        return false;
    }
    *out = (struct msetex){options.nx, options.xx, options.keepttl, (uint64_t)expires_ms};
    return true;
}

void value_msetex(struct value_op *op) {
    struct msetex how;
    bool sets = true;
    if (!value_parse_msetex(op, &how) || value_checked(op)) {
        return;
    }
    for (size_t i = 0; i < op->place_count; i++) {
        const bool is_there =
            op->places[i]->value != NULL || value_collects(op->places[i]->elements);
        sets = sets && !(is_there ? how.nx : how.xx);
    }
    for (size_t i = 0; i < op->place_count && sets; i++) {
        struct rmw_update update = {.change = RMW_SET,
                                    .replaces = !how.keepttl,
                                    .expires_ms =
                                        how.keepttl ? op->places[i]->expires_ms : how.expires_ms};
        op->err = blob_new_value(op->argv[3 + 2 * i].data, op->argv[3 + 2 * i].len, &update.value);
        if (op->err != RD_OK) {
            return;
        }
        rmw_key_change(op->places[i], &update, op->now_ms);
    }
    resp_write_int(&op->w, sets);
}

void value_setnx(struct value_op *op) {
    if (value_checked(op)) {
        return;
    }
    resp_write_int(&op->w, !value_is_there(op));
    if (!value_is_there(op)) {
        value_set_bytes(op, op->argv[2].data, op->argv[2].len);
        op->replaces = true;
    }
}

void value_getset(struct value_op *op) {
    if (value_checked(op)) {
        return;
    }
    reply_value(op);
    value_set_bytes(op, op->argv[2].data, op->argv[2].len);
    op->replaces = true;
    op->next_expires_ms = 0;
}

void value_getdel(struct value_op *op) {
    if (value_checked(op)) {
        return;
    }
    reply_value(op);
    value_delete(op);
}

/* As in Redis, the time is looked at only if there is a key. */
void value_getex(struct value_op *op) {
    struct set_options options = {0};
    int64_t expires_ms = 0;
    if (!parse(op, 2, OF_GETEX, &options) || value_checked(op)) {
        return;
    }
    if (op->value != NULL && options.time_at != 0 &&
        !value_time(op, options.time_at, options.seconds, options.relative, &expires_ms)) {
        return;
    }
    reply_value(op);
    bool persists = options.persist && op->expires_ms != 0;
    if (op->value != NULL && (options.time_at != 0 || persists)) {
        value_set(op, blob_ref(op->value), (uint64_t)expires_ms);
    }
}
