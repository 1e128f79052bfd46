/* See hot_options.h. */
#include "server/commands/admin/hot_options.h"

#include "base/text.h"
#include "server/clients/calls/call.h"
#include "server/commands/common/relay.h"
#include "server/server.h"

#define DEFAULT_COUNT 10
#define FIRST_METRIC 4 /* HOTKEYS START METRICS count */
#define SYNTAX "ERR syntax error"

static const struct number_option {
    const char *name;
    enum hot_number number;
    int64_t highest;
    const char *error;
} number_options[] = {
    {"count", HOT_COUNT, HOT_MOST_KEYS, "ERR COUNT must be between 1 and 64"},
    {"duration", HOT_SECONDS, HOT_MOST_SECONDS, "ERR DURATION must be between 1 and 1000000"},
    {"sample", HOT_RATIO, INT32_MAX, "ERR SAMPLE ratio must be positive"},
};

static bool read_number(const struct call *call, size_t at, int64_t lowest, int64_t highest,
                        uint64_t *out) {
    int64_t number = 0;
    if (text_i64((const char *)call->argv[at].data, call->argv[at].len, &number) != RD_OK ||
        number < lowest || number > highest)
        return false;
    *out = (uint64_t)number;
    return true;
}

/* Like Redis, it passes over a metric that it does not know. */
static const char *parse_metrics(const struct call *call, size_t *at, struct hot_report *out) {
    static const char *const metrics[HOT_METRICS][2] = {
        {"cpu", "ERR METRICS CPU defined more than once!"},
        {"net", "ERR METRICS NET defined more than once!"}};
    uint64_t count = 0;
    if (call->argc < FIRST_METRIC || !call_arg_is(call, 2, "metrics"))
        return "ERR METRICS parameter is required";
    if (!read_number(call, FIRST_METRIC - 1, 1, HOT_METRICS, &count))
        return "ERR METRICS count must be > 0 and <= 2";
    if (FIRST_METRIC + count > call->argc)
        return "ERR METRICS count does not match number of metric types provided";
    for (*at = FIRST_METRIC; *at < FIRST_METRIC + count; ++*at) {
        for (enum hot_metric metric = HOT_CPU; metric < HOT_METRICS; metric++) {
            if (!call_arg_is(call, *at, metrics[metric][0]))
                continue;
            if (hot_report_tracks(out, metric))
                return metrics[metric][1];
            out->numbers[HOT_TRACKED] |= 1U << metric;
        }
    }
    return out->numbers[HOT_TRACKED] != 0
               ? NULL
               : "ERR METRICS no valid metrics passed. Supported: CPU|NET";
}

static const char *parse_slots(const struct call *call, size_t *at, struct hot_report *out) {
    uint64_t count = 0;
    if (relay_is_standalone(call) || !config_shows_cluster(call_server(call)->config))
        return "ERR SLOTS parameter cannot be used in non-cluster mode";
    if (out->has_slots)
        return "ERR SLOTS parameter already specified";
    if (!read_number(call, *at + 1, 1, HOT_SLOTS, &count))
        return "ERR SLOTS count must be between 1 and 16384";
    *at += 2;
    if (count > call->argc - *at)
        return "ERR not enough slot numbers provided";
    out->has_slots = true;
    for (; count > 0; count--, ++*at) {
        uint64_t slot = 0;
        if (!read_number(call, *at, 0, HOT_SLOTS - 1, &slot))
            return "ERR Invalid or out of range slot";
        if (hot_report_selects(out, slot))
            return "ERR duplicate slot number";
        out->slots[slot / CHAR_BIT] |= (uint8_t)(1U << slot % CHAR_BIT);
    }
    return NULL;
}

static const char *parse_option(const struct call *call, size_t *at, struct hot_report *out) {
    if (*at + 1 == call->argc)
        return SYNTAX;
    if (call_arg_is(call, *at, "slots"))
        return parse_slots(call, at, out);
    for (size_t i = 0; i < sizeof number_options / sizeof *number_options; i++) {
        const struct number_option *option = &number_options[i];
        if (!call_arg_is(call, *at, option->name))
            continue;
        *at += 2;
        return read_number(call, *at - 1, 1, option->highest, &out->numbers[option->number])
                   ? NULL
                   : option->error;
    }
    return SYNTAX;
}

const char *hot_options_parse(const struct call *call, struct hot_report *out) {
    size_t at = 0;
    out->numbers[HOT_COUNT] = DEFAULT_COUNT;
    out->numbers[HOT_RATIO] = 1;
    const char *error = parse_metrics(call, &at, out);
    while (error == NULL && at < call->argc)
        error = parse_option(call, &at, out);
    return error;
}
