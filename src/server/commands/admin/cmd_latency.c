/* LATENCY: what was slow, and how long commands take. Both are noted by telemetry.c. */
#include <stdio.h>
#include <string.h>

#include "exec/table/command_table.h"
#include "server/clients/calls/call.h"
#include "server/clients/connections/client_list.h"
#include "server/clock.h"
#include "server/commands/common/commands.h"
#include "server/config/config.h"
#include "server/server.h"
#include "server/telemetry/telemetry.h"

static struct spikes *spikes_of(struct call *call) {
    return &call_server(call)->telemetry->spikes;
}

enum call_progress cmd_latency_latest(struct call *call) {
    const struct spikes *spikes = spikes_of(call);
    struct resp_writer *w = call_reply(call);
    size_t shown = 0;
    for (enum spike_kind kind = 0; kind < SPIKE_KINDS; kind++) {
        shown += spikes_count(spikes, kind) > 0;
    }
    resp_write_array(w, shown);
    for (enum spike_kind kind = 0; kind < SPIKE_KINDS; kind++) {
        size_t count = spikes_count(spikes, kind);
        if (count == 0) {
            continue;
        }
        struct spike last = spikes_at(spikes, kind, count - 1);
        resp_write_array(w, 4);
        resp_write_text(w, spikes_name(kind));
        resp_write_int(w, (int64_t)last.time_s);
        resp_write_int(w, (int64_t)last.ms);
        resp_write_int(w, (int64_t)spikes->kinds[kind].longest_ms);
    }
    return CALL_DONE;
}

enum call_progress cmd_latency_history(struct call *call) {
    const struct spikes *spikes = spikes_of(call);
    struct resp_writer *w = call_reply(call);
    enum spike_kind kind = spikes_find(call->argv[2]);
    size_t count = kind == SPIKE_KINDS ? 0 : spikes_count(spikes, kind);
    resp_write_array(w, count);
    for (size_t i = 0; i < count; i++) {
        struct spike spike = spikes_at(spikes, kind, i);
        resp_write_array(w, 2);
        resp_write_int(w, (int64_t)spike.time_s);
        resp_write_int(w, (int64_t)spike.ms);
    }
    return CALL_DONE;
}

enum call_progress cmd_latency_reset(struct call *call) {
    int64_t reset = 0;
    for (size_t i = 2; i < call->argc; i++) {
        enum spike_kind kind = spikes_find(call->argv[i]);
        reset += kind == SPIKE_KINDS ? 0 : spikes_reset(spikes_of(call), kind);
    }
    for (enum spike_kind kind = 0; call->argc == 2 && kind < SPIKE_KINDS; kind++) {
        reset += spikes_reset(spikes_of(call), kind);
    }
    resp_write_int(call_reply(call), reset);
    return CALL_DONE;
}

/* ---- HISTOGRAM
 * -------------------------------------------------------------------------------------- */

/* Counts up to each doubling, from the first that has any to the one that has all. */
static void write_histogram(struct resp_writer *w, const struct histogram *histogram) {
    struct resp_deferred map;
    uint64_t below = 0;
    resp_write_map(w, 2);
    resp_write_text(w, "calls");
    resp_write_int(w, (int64_t)histogram->count);
    resp_write_text(w, "histogram_usec");
    resp_write_open(w, &map);
    for (unsigned octave = 0; octave <= HISTOGRAM_OCTAVES && below < histogram->count; octave++) {
        below = histogram_below(histogram, octave);
        if (below > 0) {
            resp_write_int(w, (int64_t)1 << octave);
            resp_write_int(w, (int64_t)below);
        }
    }
    resp_write_close_map(w, &map);
}

/* True if a command is asked for: by its name, or by that of its container. */
static bool is_asked(const struct call *call, const char *name) {
    for (size_t i = 2; i < call->argc; i++) {
        const struct resp_slice *asked = &call->argv[i];
        if (asked->len <= strlen(name) &&
            strncasecmp(name, (const char *)asked->data, asked->len) == 0 &&
            (name[asked->len] == '\0' || name[asked->len] == '|')) {
            return true;
        }
    }
    return call->argc == 2;
}

enum call_progress cmd_latency_histogram(struct call *call) {
    const struct telemetry *telemetry = call_server(call)->telemetry;
    struct resp_writer *w = call_reply(call);
    struct resp_deferred map;
    resp_write_open(w, &map);
    for (size_t i = 0; i < telemetry->command_count; i++) {
        const char *name = command_by_ordinal(call->clients->commands, i)->name;
        if (telemetry->commands[i] != NULL && is_asked(call, name)) {
            resp_write_text(w, name);
            write_histogram(w, telemetry->commands[i]);
        }
    }
    resp_write_close_map(w, &map);
    return CALL_DONE;
}

/* ---- for people
 * ------------------------------------------------------------------------------------- */

#define GRAPH_ROWS 8
#define GRAPH_COLUMNS 80

/* How long ago, in three characters at most: "12s", "5m", "3h", "9d". */
static void write_age(uint64_t seconds, char out[8]) {
    static const struct {
        uint64_t seconds;
        char unit;
    } units[] = {{86400, 'd'}, {3600, 'h'}, {60, 'm'}, {1, 's'}};
    size_t unit = 0;
    while (unit < 3 && seconds < units[unit].seconds) {
        unit++;
    }
    uint64_t number = seconds / units[unit].seconds;
    snprintf(out, 8, "%u%c", (unsigned)(number < 999 ? number : 999), units[unit].unit);
}

/* Bars from the lowest to the highest spike, and below each, from top to bottom, how long ago it
 * was. */
static enum rd_err draw(const struct spikes *spikes, enum spike_kind kind, struct buf *out) {
    size_t all = spikes_count(spikes, kind);
    size_t count = all < GRAPH_COLUMNS ? all : GRAPH_COLUMNS;
    uint64_t now_s = clock_now().wall_us / 1000000, high = 0, low = UINT64_MAX;
    for (size_t i = all - count; i < all; i++) {
        uint64_t ms = spikes_at(spikes, kind, i).ms;
        high = ms > high ? ms : high;
        low = ms < low ? ms : low;
    }
    enum rd_err err =
        buf_printf(out, "%s - high %llu ms, low %llu ms (all time high %llu ms)\n",
                   spikes_name(kind), (unsigned long long)high, (unsigned long long)low,
                   (unsigned long long)spikes->kinds[kind].longest_ms);
    for (unsigned row = 0; err == RD_OK && row < GRAPH_ROWS + 4; row++) {
        char line[GRAPH_COLUMNS + 1] = "", age[8];
        for (size_t i = 0; i < count; i++) {
            struct spike spike = spikes_at(spikes, kind, all - count + i);
            uint64_t height =
                1 + (high == low ? 0 : (spike.ms - low) * (GRAPH_ROWS - 1) / (high - low));
            write_age(now_s > spike.time_s ? now_s - spike.time_s : 0, age);
            line[i] = row < GRAPH_ROWS                 ? (height >= GRAPH_ROWS - row ? '#' : ' ')
                      : row - GRAPH_ROWS < strlen(age) ? age[row - GRAPH_ROWS]
                                                       : ' ';
        }
        err = buf_printf(out, "%.*s\n", (int)count, line);
    }
    return err;
}

static enum call_progress reply_text(struct call *call, enum rd_err err, struct buf *text) {
    if (err == RD_OK) {
        resp_write_verbatim(call_reply(call), "txt", buf_data(text), buf_len(text));
    } else {
        call_fail(call, err, NULL);
    }
    buf_free(text);
    return CALL_DONE;
}

enum call_progress cmd_latency_graph(struct call *call) {
    const struct resp_slice *name = &call->argv[2];
    enum spike_kind kind = spikes_find(*name);
    struct buf text = {0};
    if (kind == SPIKE_KINDS || spikes_count(spikes_of(call), kind) == 0) {
        return call_errorf(call, "ERR No samples available for event '%.*s'",
                           (int)(name->len < 128 ? name->len : 128), (const char *)name->data);
    }
    return reply_text(call, draw(spikes_of(call), kind, &text), &text);
}

static const char *const advice[] = {
    [SPIKE_COMMAND] = "SLOWLOG GET names the commands and their arguments",
    [SPIKE_FAST_COMMAND] = "these wait for other nodes or for the disk: see DYNCLUSTER NODES for "
                           "who is slow to answer, and store-commit here",
    [SPIKE_COMMIT] = "the disk is slow: see store_fsync_p99_us and store_delayed_us in INFO "
                     "persistence; `appendfsync everysec` waits for it less often",
};

enum call_progress cmd_latency_doctor(struct call *call) {
    const struct spikes *spikes = spikes_of(call);
    int64_t threshold_ms = call_server(call)->config->latency_monitor_threshold_ms;
    struct buf text = {0};
    enum rd_err err = RD_OK;
    for (enum spike_kind kind = 0; kind < SPIKE_KINDS && err == RD_OK; kind++) {
        size_t count = spikes_count(spikes, kind);
        uint64_t sum = 0;
        for (size_t i = 0; i < count; i++) {
            sum += spikes_at(spikes, kind, i).ms;
        }
        if (count > 0) {
            err = buf_printf(&text,
                             "%s: %zu second%s had a spike, %llu ms on average, %llu ms at worst. "
                             "What to do: %s.\n",
                             spikes_name(kind), count, count == 1 ? "" : "s",
                             (unsigned long long)(sum / count),
                             (unsigned long long)spikes->kinds[kind].longest_ms, advice[kind]);
        }
    }
    if (err == RD_OK && threshold_ms == 0) {
        err = buf_printf(&text, "Spikes are not recorded. Switch that on with CONFIG SET "
                                "latency-monitor-threshold <milliseconds>.\n");
    } else if (err == RD_OK && buf_len(&text) == 0) {
        err = buf_printf(&text, "Nothing has taken %lld ms or longer since spikes are recorded.\n",
                         (long long)threshold_ms);
    }
    return reply_text(call, err, &text);
}
