/* XCFGSET and XIDMPRECORD: what a stream keeps for the options of XADD in stream_idmp.h. */
#include "exec/types/stream/stream_commands.h"
#include "exec/types/stream/stream_text.h"
#include "replication/values/stream/stream_producers.h"

/* ---- XCFGSET --------------------------------------------------------------------------------- */

struct parameter {
    const char *name, *unit;
    int64_t most;
};

/* `*value` is 0 unless the parameter has been named before. */
static void parse_parameter(struct value_op *op, size_t index, const struct parameter *parameter,
                            uint32_t *value) {
    int64_t number = 0;
    if (*value != 0)
        value_errorf(op, "ERR %s specified multiple times", parameter->name);
    else if (value_arg_i64(op, index, NULL, &number) && (number < 1 || number > parameter->most))
        value_errorf(op, "ERR %s must be between 1 and %d %s", parameter->name,
                     (int)parameter->most, parameter->unit);
    *value = (uint32_t)number;
}

/* What is not named stays 0. */
static bool parse_settings(struct value_op *op, struct idmp_settings *out) {
    static const struct parameter duration = {"IDMP-DURATION", "seconds", IDMP_MOST_DURATION_S};
    static const struct parameter maxsize = {"IDMP-MAXSIZE", "entries", IDMP_MOST_MAXSIZE};
    if (op->argc == 2)
        value_error(op, "ERR At least one parameter must be specified");
    for (size_t i = 2; i < op->argc && !op->replied; i += 2) {
        if (i + 1 < op->argc && value_arg_is(op, i, duration.name))
            parse_parameter(op, i + 1, &duration, &out->duration_s);
        else if (i + 1 < op->argc && value_arg_is(op, i, maxsize.name))
            parse_parameter(op, i + 1, &maxsize, &out->maxsize);
        else
            value_error(op, "ERR syntax error");
    }
    return !op->replied;
}

void value_xcfgset(struct value_op *op) {
    struct idmp_settings settings = {0};
    struct stream_producers producers;
    if (value_checked(op) || !stream_is_there(op) || !parse_settings(op, &settings))
        return;
    (void)producers_open(op->elements, op->idmp, &producers);
    if (settings.duration_s == 0)
        settings.duration_s = producers.settings.duration_s;
    if (settings.maxsize == 0)
        settings.maxsize = producers.settings.maxsize;
    producers_configure(&producers, settings);
    producers_save(&producers);
    resp_write_ok(&op->w);
}

/* ---- XIDMPRECORD ----------------------------------------------------------------------------- */

static bool parse_record(struct value_op *op, struct idmp_record *out) {
    *out = (struct idmp_record){.producer = op->argv[2], .iid = op->argv[3]};
    if (!stream_arg_id(op, 4, &out->id, NULL))
        return false;
    if (out->producer.len == 0)
        value_error(op, "ERR producer ID must be non-empty");
    else if (out->iid.len == 0)
        value_error(op, "ERR idempotent ID must be non-empty");
    return !op->replied;
}

void value_xidmprecord(struct value_op *op) {
    struct idmp_record record;
    struct stream_producers producers;
    if (!parse_record(op, &record) || value_checked(op) || !stream_is_there(op))
        return;
    if (stream_find(op->elements, record.id) == NULL) {
        value_error(op, "ERR No such message in stream");
        return;
    }
    struct idmp_record known = record;
    (void)producers_open(op->elements, op->idmp, &producers);
    if (!producers_find(&producers, op->now_ms, &known)) {
        producers_add(&producers, op->now_ms, &record);
        producers_save(&producers);
    } else if (stream_id_compare(known.id, record.id) != 0) {
        value_error(op, "ERR IID already exists for this producer with a different stream ID");
        return;
    }
    resp_write_ok(&op->w);
}
