/* The fields of INFO as one table. INFO, /metrics and doc/reference/info.md are all made from it.
 *
 * To add a field, add its row to info_fields.c. If its value is not in struct info_facts yet, add a
 * member and fill it in info_facts.c. Then UPDATE_DOCS=1 with
 * tests/unit/server/commands/check_command_table writes doc/reference/info.md again.
 */
#ifndef RD_SERVER_COMMANDS_INFO_INFO_FIELDS_H
#define RD_SERVER_COMMANDS_INFO_INFO_FIELDS_H

#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"

#define INFO_METRIC_BYTES 96

struct info_facts;

/* What a field is to a monitoring system. */
enum info_kind {
    INFO_COUNTER, /* it only grows, until a restart or CONFIG RESETSTAT */
    INFO_GAUGE,   /* it goes up and down */
    INFO_LABEL,   /* a text that describes the node: a label of the metric redynamo_node_info */
    INFO_SHOWN,   /* no metric: a text, or a figure that follows from other fields */
    INFO_FIXED,   /* always `text`: tools made for Redis expect the field */
    INFO_LIST     /* a line for each command, database and so on; `list` says which */
};

enum info_unit {
    INFO_PLAIN,
    INFO_BYTES,
    INFO_HUMAN_BYTES, /* written as 1.50M */
    INFO_PERCENT,
    INFO_MICROSECONDS,
    INFO_MILLISECONDS,
    INFO_SECONDS,
    INFO_DAYS
};

/* The C type of a member of struct info_facts. */
enum info_type { INFO_U64, INFO_U32, INFO_I64, INFO_BOOL, INFO_DOUBLE, INFO_TEXT, INFO_CHARS };

enum info_list {
    INFO_COMMANDS,
    INFO_ERRORS,
    INFO_PERCENTILES,
    INFO_DATABASES,
    INFO_DATABASE_LIST,
    INFO_REHEARSAL,
    INFO_MODULES,
    INFO_CLOCKS,
    INFO_REGIONS
};

struct info_field {
    const char *name;
    enum info_kind kind;
    enum info_unit unit;
    enum info_type type;
    size_t offset; /* in struct info_facts */
    const char *help;
    const char *metric; /* its metric's name without prefix, unit and _total; NULL: `name` */
    int decimals;       /* of a double */
    const char *text;
    enum info_list list;
    bool is_of_replica; /* left out unless the node shows itself as one */
};

struct info_section {
    const char *name;
    bool by_default; /* INFO without arguments shows it */
    unsigned needs;  /* enum info_costly: what must be gathered for it */
    const struct info_field *fields;
    size_t count;
};

/* The sections, in the order of INFO. Static storage. */
const struct info_section *info_sections(size_t *count);

/* False if the field has no value now, and is left out. */
bool info_has_value(const struct info_field *field, const struct info_facts *facts);

/* True if the field is a counter or a gauge, and has a value. */
bool info_is_measured(const struct info_field *field, const struct info_facts *facts);

/* Appends the value as INFO shows it. Not for a list. Error: RD_ENOMEM. */
enum rd_err info_put_value(const struct info_field *field, const struct info_facts *facts,
                           struct buf *out);

/* The value of a counter or gauge in its base unit: seconds, bytes, or a plain number. */
double info_base_value(const struct info_field *field, const struct info_facts *facts);

/* The value of a field that is a text; borrowed from `facts`. */
const char *info_text(const struct info_field *field, const struct info_facts *facts);

/* Writes the name of the metric of a counter or gauge, with its base unit but without "_total". */
void info_metric_name(const struct info_field *field, char out[INFO_METRIC_BYTES]);

/* Appends the text of doc/reference/info.md. Error: RD_ENOMEM. */
enum rd_err info_markdown(struct buf *out);

#endif
