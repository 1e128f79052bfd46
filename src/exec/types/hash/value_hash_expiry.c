/* Fields with an expiry of their own: HEXPIRE and its like, HTTL and its like, HPERSIST, HGETDEL,
 * HGETEX, HSETEX. Replies and errors are those of Redis 8. */
#include <string.h>

#include "exec/types/collections.h"
#include "exec/types/hash/hash_commands.h"

#define LATEST_MS ((INT64_C(1) << 46) - 1) /* Redis lets no field expire later */

/* ---- arguments ------------------------------------------------------------------------------- */

/* What stands behind the key: options, and FIELDS with their number. */
struct fields {
    size_t first, count;          /* the fields among the arguments */
    bool nx, xx, gt, lt;          /* HEXPIRE */
    bool fnx, fxx;                /* HSETEX: only if none is there; only if all are */
    bool keepttl, persist, timed; /* timed: expires_ms is the new expiry */
    unsigned conditions, times;   /* so often FNX or FXX is named; a time, KEEPTTL or PERSIST */
    uint64_t expires_ms;
};

/* "FIELDS numfields field ..." and nothing else, from argument 2 on. */
static bool parse_only_fields(struct value_op *op, struct fields *out) {
    int64_t count;
    if (!value_arg_is(op, 2, "fields")) {
        value_error(op, "ERR Mandatory argument FIELDS is missing or not at the right position");
        return false;
    }
    if (!collection_arg_range(op, 3, 1, INT64_MAX,
                              "ERR Number of fields must be a positive integer", &count)) {
        return false;
    }
    if ((uint64_t)count != op->argc - 4) {
        value_error(op, "ERR The `numfields` parameter must match the number of arguments");
        return false;
    }
    *out = (struct fields){.first = 4, .count = (size_t)count};
    return true;
}

/* Parses argument `index` as a time, which may be in the past, but not before 1970. */
static bool parse_time(struct value_op *op, size_t index, bool seconds, bool relative,
                       uint64_t *out) {
    int64_t time, base = relative ? (int64_t)op->now_ms : 0;
    if (!value_arg_i64(op, index, NULL, &time)) {
        return false;
    }
    if (time < 0) {
        value_error(op, "ERR invalid expire time, must be >= 0");
        return false;
    }
    bool fits = !seconds || time <= INT64_MAX / 1000;
    time = seconds && fits ? time * 1000 : time;
    if (!fits || time > LATEST_MS - base) {
        value_errorf(op, "ERR invalid expire time in '%s' command", op->name);
        return false;
    }
    *out = time + base == 0 ? 1 : (uint64_t)(time + base); /* 0 would mean never */
    return true;
}

/* Takes EX, PX, EXAT or PXAT and the time behind it at *at. False: it is none of them, or its error
 * is written. */
static bool take_time(struct value_op *op, size_t *at, struct fields *out) {
    static const char *const words[] = {"ex", "px", "exat", "pxat"};
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        if (!value_arg_is(op, *at, words[i])) {
            continue;
        }
        if (++*at == op->argc) {
            value_error(op, "ERR missing expire time");
            return false;
        }
        out->timed = true;
        out->times++;
        return parse_time(op, *at, i % 2 == 0, i < 2, &out->expires_ms);
    }
    return false;
}

/* Takes an option that is one word. */
static bool take_word(const struct value_op *op, size_t at, struct fields *out) {
    const bool expires = op->name[1] == 'e' || op->name[1] == 'p';
    const struct {
        const char *word;
        bool known, *set;
        unsigned *named; /* NULL: it may be repeated */
    } words[] = {{"nx", expires || op->name[1] == 's', &out->nx, NULL},
                 {"xx", expires || op->name[1] == 's', &out->xx, NULL},
                 {"gt", expires, &out->gt, NULL},
                 {"lt", expires, &out->lt, NULL},
                 {"fnx", op->name[1] == 's', &out->fnx, &out->conditions},
                 {"fxx", op->name[1] == 's', &out->fxx, &out->conditions},
                 {"keepttl", op->name[1] == 's', &out->keepttl, &out->times},
                 {"persist", op->name[1] == 'g', &out->persist, &out->times}};
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        if (words[i].known && value_arg_is(op, at, words[i].word)) {
            *words[i].set = true;
            if (words[i].named != NULL) {
                ++*words[i].named;
            }
            return true;
        }
    }
    return false;
}

/* Takes "FIELDS numfields ..." at *at; `step` arguments belong to a field. */
static bool take_fields(struct value_op *op, size_t *at, size_t step, struct fields *out) {
    bool expires = op->name[1] == 'e' || op->name[1] == 'p';
    int64_t count;
    if (out->count > 0) {
        value_error(op, "ERR FIELDS keyword specified multiple times");
        return false;
    }
    if (expires && *at + 2 >= op->argc) {
        value_error(op, "ERR FIELDS requires at least numfields and one field argument");
        return false;
    }
    if (*at + 1 == op->argc ||
        !collection_arg_range(op, *at + 1, 1, INT32_MAX,
                              expires ? "ERR Parameter `numFields` should be greater than 0"
                                      : "ERR invalid number of fields",
                              &count)) {
        if (!op->replied) {
            value_error(op, "ERR wrong number of arguments");
        }
        return false;
    }
    if ((uint64_t)count > (op->argc - *at - 2) / step) {
        value_error(op, "ERR wrong number of arguments");
        return false;
    }
    out->first = *at + 2;
    out->count = (size_t)count;
    *at = out->first + out->count * step - 1;
    return true;
}

static void check_combination(struct value_op *op, const struct fields *fields) {
    if (fields->nx + fields->xx + fields->gt + fields->lt > 1) {
        value_error(op, op->name[1] == 's' ? "ERR syntax error"
                                           : "ERR Multiple condition flags specified");
    } else if (fields->conditions > 1) {
        value_error(op, "ERR Only one of FXX or FNX arguments can be specified");
    } else if (fields->times > 1) {
        value_errorf(op, "ERR Only one of EX, PX, EXAT, PXAT or %s arguments can be specified",
                     op->name[1] == 's' ? "KEEPTTL" : "PERSIST");
    } else if (fields->count == 0) {
        value_error(op, "ERR missing FIELDS argument");
    }
}

/* Parses options and fields from argument `first` on, in any order. */
static bool parse_fields(struct value_op *op, size_t first, size_t step, struct fields *out) {
    *out = (struct fields){0};
    for (size_t i = first; i < op->argc; i++) {
        if (value_arg_is(op, i, "fields")) {
            if (!take_fields(op, &i, step, out)) {
                return false;
            }
        } else if (!take_word(op, i, out)) {
            bool timed = first == 2 && take_time(op, &i, out);
            if (!timed && !op->replied) {
                value_errorf(op, "ERR unknown argument: %.*s",
                             (int)(op->argv[i].len < 128 ? op->argv[i].len : 128),
                             (const char *)op->argv[i].data);
            }
            if (!timed) {
                return false;
            }
        }
    }
    check_combination(op, out);
    return !op->replied;
}

/* ---- HEXPIRE, HPEXPIRE, HEXPIREAT, HPEXPIREAT, HPERSIST -------------------------------------- */

/* Gives the field another expiry; one that is over removes it. Returns whether it has. */
static bool renew(struct value_op *op, struct resp_slice name, uint64_t expires_ms) {
    bool over = expires_ms != 0 && expires_ms <= op->now_ms;
    if (over) {
        elements_remove(op->elements, name);
    } else {
        elements_increment(op->elements, name, elements_find(op->elements, name)->value, expires_ms,
                           &(const struct increment){.sets_expiry = true});
    }
    return over;
}

static bool is_met(const struct fields *if_, uint64_t now_ms, uint64_t next_ms) {
    return !((if_->nx && now_ms != 0) || (if_->xx && now_ms == 0) ||
             (if_->gt && (now_ms == 0 || next_ms <= now_ms)) ||
             (if_->lt && now_ms != 0 && next_ms >= now_ms));
}

void value_hexpire(struct value_op *op) {
    struct fields fields;
    uint64_t expires_ms;
    bool seconds = op->name[1] != 'p', relative = strstr(op->name, "at") == NULL;
    if (!parse_time(op, 2, seconds, relative, &expires_ms) || !parse_fields(op, 3, 1, &fields) ||
        value_checked(op) || !collection_is(op, KIND_HASH)) {
        return;
    }
    resp_write_array(&op->w, fields.count);
    for (size_t i = fields.first; i < fields.first + fields.count; i++) {
        const struct element *element = elements_find(op->elements, op->argv[i]);
        if (element == NULL) {
            resp_write_int(&op->w, -2);
        } else if (!is_met(&fields, element->expires_ms, expires_ms)) {
            resp_write_int(&op->w, 0);
        } else {
            resp_write_int(&op->w, 1 + renew(op, op->argv[i], expires_ms));
        }
    }
}

void value_hpersist(struct value_op *op) {
    struct fields fields;
    if (!parse_only_fields(op, &fields) || value_checked(op) || !collection_is(op, KIND_HASH)) {
        return;
    }
    resp_write_array(&op->w, fields.count);
    for (size_t i = fields.first; i < fields.first + fields.count; i++) {
        const struct element *element = elements_find(op->elements, op->argv[i]);
        bool expires = element != NULL && element->expires_ms != 0;
        resp_write_int(&op->w, element == NULL ? -2 : expires ? 1 : -1);
        if (expires) {
            renew(op, op->argv[i], 0);
        }
    }
}

/* HTTL, HPTTL, HEXPIRETIME, HPEXPIRETIME. */
void value_httl(struct value_op *op) {
    struct fields fields;
    bool ms = op->name[1] == 'p', absolute = strstr(op->name, "time") != NULL;
    if (!parse_only_fields(op, &fields) || value_checked(op) || !collection_is(op, KIND_HASH)) {
        return;
    }
    uint64_t base = absolute ? 0 : op->now_ms;
    resp_write_array(&op->w, fields.count);
    for (size_t i = fields.first; i < fields.first + fields.count; i++) {
        const struct element *element = elements_find(op->elements, op->argv[i]);
        if (element == NULL || element->expires_ms == 0) {
            resp_write_int(&op->w, element == NULL ? -2 : -1);
            continue;
        }
        uint64_t left = element->expires_ms > base ? element->expires_ms - base : 0;
        resp_write_int(&op->w, (int64_t)(ms ? left : (left + 999) / 1000));
    }
}

/* ---- HGETDEL, HGETEX, HSETEX ----------------------------------------------------------------- */

void value_hgetdel(struct value_op *op) {
    struct fields fields;
    if (!parse_only_fields(op, &fields) || value_checked(op) || !collection_is(op, KIND_HASH)) {
        return;
    }
    resp_write_array(&op->w, fields.count);
    for (size_t i = fields.first; i < fields.first + fields.count; i++) {
        if (collection_write_value(op, op->argv[i]) != NULL) {
            elements_remove(op->elements, op->argv[i]);
        }
    }
}

void value_hgetex(struct value_op *op) {
    struct fields fields;
    if (!parse_fields(op, 2, 1, &fields) || value_checked(op) || !collection_is(op, KIND_HASH) ||
        !collection_values_fit(op, fields.first, fields.count)) {
        return;
    }
    resp_write_array(&op->w, fields.count);
    for (size_t i = fields.first; i < fields.first + fields.count; i++) {
        if (collection_write_value(op, op->argv[i]) != NULL && (fields.timed || fields.persist)) {
            renew(op, op->argv[i], fields.expires_ms);
        }
    }
}

void value_hsetex(struct value_op *op) {
    struct fields fields;
    if (!parse_fields(op, 2, 2, &fields) || value_checked(op) || !collection_is(op, KIND_HASH)) {
        return;
    }
    bool sets = elements_count(op->elements) > 0 ? !fields.nx : !fields.xx; /* about the key */
    size_t end = fields.first + 2 * fields.count;
    for (size_t i = fields.first; i < end; i += 2) {
        bool there = elements_find(op->elements, op->argv[i]) != NULL;
        sets = sets && !(fields.fnx && there) && !(fields.fxx && !there);
    }
    for (size_t i = fields.first; i < end && sets; i += 2) {
        const struct element *old = elements_find(op->elements, op->argv[i]);
        uint64_t expires_ms = fields.keepttl && old != NULL ? old->expires_ms : fields.expires_ms;
        elements_put(op->elements, op->argv[i], op->argv[i + 1], expires_ms);
        if (fields.timed && expires_ms <= op->now_ms) {
            elements_remove(op->elements, op->argv[i]);
        }
    }
    resp_write_int(&op->w, sets);
}
