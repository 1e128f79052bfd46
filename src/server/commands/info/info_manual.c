/* Writes doc/reference/info.md from the table of fields. */
#include <string.h>

#include "server/commands/info/info_fields.h"

static const char introduction[] =
    "# All fields of INFO\n\n"
    "This page describes every field of `INFO`, which reports on the node that you are "
    "connected to rather than on the cluster. `INFO everything` shows all sections.\n"
    "[Check a cluster's health](../operate/health.md) explains which fields to watch.\n\n"
    "The last column gives the field's name in [`/metrics`](../operate/monitoring.md), where "
    "times are in seconds. Metrics that end in `_total` are counters since the node started, "
    "and the others show current values.\n"
    "Some Redis fields exist only for compatibility with monitoring tools, and have [constant "
    "values](#always-the-same).\n\n"
    "This page is generated from the table in `src/server/commands/info/info_fields.c`. To "
    "regenerate it, run\n"
    "`UPDATE_DOCS=1 make check TESTS=tests/unit/server/commands/check_command_table`.\n";

static const char *const unit_names[] = {
    [INFO_PLAIN] = "",    [INFO_BYTES] = "bytes",     [INFO_HUMAN_BYTES] = "B, K, M, G",
    [INFO_PERCENT] = "%", [INFO_MICROSECONDS] = "µs", [INFO_MILLISECONDS] = "ms",
    [INFO_SECONDS] = "s", [INFO_DAYS] = "days",
};

static enum rd_err put_row(const struct info_field *field, struct buf *out) {
    char metric[INFO_METRIC_BYTES];
    enum rd_err err =
        buf_printf(out, "| `%s%s` | %s | %s | ", field->name, field->kind == INFO_LIST ? "..." : "",
                   unit_names[field->unit], field->help);
    if (err != RD_OK) {
        return err;
    }
    switch (field->kind) {
    case INFO_COUNTER:
    case INFO_GAUGE:
        info_metric_name(field, metric);
        return buf_printf(out, "%s%s |\n", metric, field->kind == INFO_COUNTER ? "_total" : "");
    case INFO_LABEL:
        return buf_printf(out, "a label of redynamo_node_info |\n");
    case INFO_LIST:
        return buf_printf(out, "[with labels](../operate/monitoring.md#metrics-with-labels) |\n");
    default:
        return buf_printf(out, "|\n");
    }
}

static enum rd_err put_section(const struct info_section *section, struct buf *out) {
    enum rd_err err =
        buf_printf(out, "\n## %s\n\n| field | unit | what it says | metric |\n|---|---|---|---|\n",
                   section->name);
    for (size_t i = 0; i < section->count && err == RD_OK; i++) {
        if (section->fields[i].kind != INFO_FIXED) {
            err = put_row(&section->fields[i], out);
        }
    }
    return err;
}

/* The fields that never change, one after the other; NULL behind the last. */
static const struct info_field *fixed_field(size_t index) {
    size_t count;
    const struct info_section *sections = info_sections(&count);
    for (size_t s = 0; s < count; s++) {
        for (size_t i = 0; i < sections[s].count; i++) {
            if (sections[s].fields[i].kind == INFO_FIXED && index-- == 0) {
                return &sections[s].fields[i];
            }
        }
    }
    return NULL;
}

/* One row for all fixed fields that have the same reason as `leader`, if it is their first. */
static enum rd_err put_fixed_group(const struct info_field *leader, struct buf *out) {
    const struct info_field *field;
    const char *before = "| ";
    enum rd_err err = RD_OK;
    for (size_t i = 0; err == RD_OK && (field = fixed_field(i)) != NULL; i++) {
        if (strcmp(field->help, leader->help) != 0) {
            continue;
        }
        if (before[0] == '|' && field != leader) {
            return RD_OK;
        }
        err = buf_printf(out, "%s`%s:%s`", before, field->name, field->text);
        before = ", ";
    }
    return err != RD_OK ? err : buf_printf(out, " | %s |\n", leader->help);
}

enum rd_err info_markdown(struct buf *out) {
    size_t count;
    const struct info_section *sections = info_sections(&count);
    enum rd_err err = buf_printf(out, "%s", introduction);
    for (size_t i = 0; i < count && err == RD_OK; i++) {
        err = put_section(&sections[i], out);
    }
    if (err == RD_OK) {
        err = buf_printf(out, "\n## Always the same\n\n| fields | why |\n|---|---|\n");
    }
    for (size_t i = 0; err == RD_OK && fixed_field(i) != NULL; i++) {
        err = put_fixed_group(fixed_field(i), out);
    }
    return err;
}
