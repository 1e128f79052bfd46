/* The value of a field of INFO: as INFO shows it, and in base units for its metric. */
#include <assert.h>
#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>

#include "server/commands/info/info_facts.h"
#include "server/commands/info/info_fields.h"

#define MEMBER(type, field, facts) (*(type const *)((const char *)(facts) + (field)->offset))

/* What a metric has in place of a unit of INFO. */
static const struct {
    const char *suffix;
    double times, divided_by;
} base_units[] = {
    [INFO_PLAIN] = {"", 1, 1},
    [INFO_BYTES] = {"_bytes", 1, 1},
    [INFO_HUMAN_BYTES] = {"_bytes", 1, 1},
    [INFO_PERCENT] = {"_ratio", 1, 100},
    [INFO_MICROSECONDS] = {"_seconds", 1, 1e6},
    [INFO_MILLISECONDS] = {"_seconds", 1, 1e3},
    [INFO_SECONDS] = {"_seconds", 1, 1},
    [INFO_DAYS] = {"_seconds", 86400, 1},
};

bool info_has_value(const struct info_field *field, const struct info_facts *facts) {
    if (field->is_of_replica) {
        return facts->master.host != NULL;
    }
    return field->type != INFO_I64 || MEMBER(int64_t, field, facts) != INFO_NO_VALUE;
}

bool info_is_measured(const struct info_field *field, const struct info_facts *facts) {
    return (field->kind == INFO_COUNTER || field->kind == INFO_GAUGE) &&
           info_has_value(field, facts);
}

const char *info_text(const struct info_field *field, const struct info_facts *facts) {
    assert(field->type == INFO_TEXT || field->type == INFO_CHARS);
    return field->type == INFO_TEXT ? MEMBER(const char *, field, facts)
                                    : &MEMBER(char, field, facts);
}

static double number_of(const struct info_field *field, const struct info_facts *facts) {
    switch (field->type) {
    case INFO_U64:
        return (double)MEMBER(uint64_t, field, facts);
    case INFO_U32:
        return MEMBER(uint32_t, field, facts);
    case INFO_I64:
        return (double)MEMBER(int64_t, field, facts);
    case INFO_BOOL:
        return MEMBER(bool, field, facts);
    default:
        assert(field->type == INFO_DOUBLE);
        return MEMBER(double, field, facts);
    }
}

double info_base_value(const struct info_field *field, const struct info_facts *facts) {
    return number_of(field, facts) * base_units[field->unit].times /
           base_units[field->unit].divided_by;
}

static enum rd_err put_human(double bytes, struct buf *out) {
    static const char units[] = "BKMGTP";
    size_t unit = 0;
    while (bytes >= 1024 && unit + 2 < sizeof units) {
        bytes /= 1024;
        unit++;
    }
    return buf_printf(out, "%.*f%c", unit == 0 ? 0 : 2, bytes, units[unit]);
}

/* A name or a path may have a line break, which would begin another field. */
static enum rd_err put_text(const char *text, struct buf *out) {
    enum rd_err err = RD_OK;
    for (; *text != '\0' && err == RD_OK; text++) {
        err = buf_append(out, iscntrl((unsigned char)*text) ? "_" : text, 1);
    }
    return err;
}

enum rd_err info_put_value(const struct info_field *field, const struct info_facts *facts,
                           struct buf *out) {
    if (field->kind == INFO_FIXED) {
        return buf_printf(out, "%s", field->text);
    }
    if (field->unit == INFO_HUMAN_BYTES) {
        return put_human(number_of(field, facts), out);
    }
    switch (field->type) {
    case INFO_TEXT:
    case INFO_CHARS:
        return put_text(info_text(field, facts), out);
    case INFO_U64:
        return buf_printf(out, "%" PRIu64, MEMBER(uint64_t, field, facts));
    case INFO_I64:
        return buf_printf(out, "%" PRId64, MEMBER(int64_t, field, facts));
    default:
        return buf_printf(out, "%.*f%s", field->decimals, number_of(field, facts),
                          field->unit == INFO_PERCENT ? "%" : "");
    }
}

void info_metric_name(const struct info_field *field, char out[INFO_METRIC_BYTES]) {
    const char *stem = field->metric != NULL ? field->metric : field->name;
    const char *suffix = base_units[field->unit].suffix;
    snprintf(out, INFO_METRIC_BYTES, "redynamo_%s%s", stem,
             strstr(stem, suffix) != NULL ? "" : suffix);
}
