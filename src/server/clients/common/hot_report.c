/* Packs, adds and shows reports. See hot_report.h. */
#include "server/clients/common/hot_report.h"

#include <string.h>

#include "base/bounds.h"
#include "replication/values/ring/database_name.h"
#include "replication/version/codec.h"

#define PACKED_KEYS ((size_t)2 * HOT_MOST_KEYS)

/* ---- between nodes --------------------------------------------------------------------------- */

static enum rd_err pack_keys(struct buf *out, const struct top_keys *keys, struct buf *databases) {
    struct top_key list[PACKED_KEYS];
    const size_t count = top_keys_list(keys, list, PACKED_KEYS);
    enum rd_err err = append_number(out, count);
    for (size_t i = 0; i < count && err == RD_OK; i++) {
        err = append_string(out, list[i].name);
        err = err != RD_OK ? err : append_number(out, list[i].total);
        err = err != RD_OK ? err : append_number(databases, list[i].database);
    }
    return err;
}

enum rd_err hot_report_pack(const struct hot_report *report, struct buf *out) {
    const struct resp_slice slots = {report->slots, report->has_slots ? sizeof report->slots : 0};
    struct buf databases = {0};
    enum rd_err err = append_number(out, HOT_NUMBERS);
    for (size_t i = 0; i < HOT_NUMBERS && err == RD_OK; i++)
        err = append_number(out, report->numbers[i]);
    err = err != RD_OK ? err : append_string(out, slots);
    for (size_t i = 0; i < HOT_METRICS && err == RD_OK; i++)
        err = pack_keys(out, &report->keys[i], &databases);
    err = err != RD_OK ? err : append_string(out, resp_slice_of(&databases));
    buf_free(&databases);
    return err;
}

/* A packed report that has been checked. */
struct unpacked {
    uint64_t numbers[HOT_NUMBERS];
    struct resp_slice slots, lists, databases;
};

/* Adds them to `keys`, unless that is NULL. */
static bool take_keys(struct resp_slice *rest, struct top_keys *keys,
                      struct resp_slice *databases) {
    uint64_t count = 0;
    if (!take_number(rest, &count))
        return false;
    for (uint64_t i = 0; i < count; i++) {
        struct top_key key;
        if (!take_string(rest, &key.name) || !take_number(rest, &key.total))
            return false;
        if (keys == NULL)
            continue;
        uint64_t database = 0;
        const bool is_known = take_number(databases, &database) && database <= UINT16_MAX;
        key.database = is_known ? (uint16_t)database : TOP_KEYS_UNKNOWN_DATABASE;
        top_keys_add(keys, key);
    }
    return true;
}

static bool are_options(const uint64_t numbers[HOT_NUMBERS]) {
    return numbers[HOT_ID] <= INT64_MAX && numbers[HOT_COUNT] <= HOT_MOST_KEYS &&
           numbers[HOT_SECONDS] <= HOT_MOST_SECONDS && numbers[HOT_RATIO] > 0;
}

static bool unpack(struct resp_slice rest, struct unpacked *out) {
    uint64_t count = 0;
    if (!take_number(&rest, &count) || count < HOT_NUMBERS)
        return false;
    for (uint64_t i = 0; i < count; i++) {
        uint64_t unknown = 0;
        if (!take_number(&rest, i < HOT_NUMBERS ? &out->numbers[i] : &unknown))
            return false;
    }
    if (!are_options(out->numbers) || !take_string(&rest, &out->slots) ||
        (out->slots.len != 0 && out->slots.len != HOT_SLOTS / CHAR_BIT))
        return false;
    out->lists = rest;
    for (size_t i = 0; i < HOT_METRICS; i++)
        if (!take_keys(&rest, NULL, NULL))
            return false;
    return rest.len == 0 || take_string(&rest, &out->databases);
}

uint64_t hot_report_id(struct resp_slice packed) {
    struct unpacked report = {0};
    return unpack(packed, &report) ? report.numbers[HOT_ID] : 0;
}

bool hot_report_add(struct hot_report *sum, struct resp_slice packed) {
    struct unpacked report = {0};
    if (!unpack(packed, &report))
        return false;
    for (size_t i = 0; i < HOT_NUMBERS; i++) {
        if (i < HOT_IS_ACTIVE)
            sum->numbers[i] = report.numbers[i];
        else if (i < HOT_MISSING_NODES)
            sum->numbers[i] = most(sum->numbers[i], report.numbers[i]);
        else
            sum->numbers[i] += report.numbers[i];
    }
    sum->has_slots = report.slots.len > 0;
    (void)put_bytes(sum->slots, report.slots);
    for (size_t i = 0; i < HOT_METRICS; i++)
        (void)take_keys(&report.lists, &sum->keys[i], &report.databases);
    return true;
}

void hot_report_free(struct hot_report *report) {
    for (size_t i = 0; i < HOT_METRICS; i++)
        top_keys_free(&report->keys[i]);
    memset(report, 0, sizeof *report);
}

/* ---- for clients ----------------------------------------------------------------------------- */

/* As ranges; that of a single slot has one number. */
static void write_slots(const struct hot_report *report, struct resp_writer *w) {
    struct resp_deferred ranges;
    resp_write_text(w, "selected-slots");
    resp_write_open(w, &ranges);
    for (size_t slot = 0; slot < HOT_SLOTS; slot++) {
        const size_t first = slot;
        if (!hot_report_selects(report, slot))
            continue;
        while (slot + 1 < HOT_SLOTS && hot_report_selects(report, slot + 1))
            slot++;
        resp_write_array(w, slot > first ? 2 : 1);
        resp_write_int(w, (int64_t)first);
        if (slot > first)
            resp_write_int(w, (int64_t)slot);
    }
    resp_write_close_array(w, &ranges);
}

static void write_totals(const struct hot_report *report, size_t metric, struct resp_writer *w) {
    static const char *const names[HOT_METRICS][3] = {
        {"sampled-commands-selected-slots-us", "all-commands-selected-slots-us",
         "all-commands-all-slots-us"},
        {"net-bytes-sampled-commands-selected-slots", "net-bytes-all-commands-selected-slots",
         "net-bytes-all-commands-all-slots"}};
    if (report->has_slots && report->numbers[HOT_RATIO] > 1)
        resp_write_figure(w, names[metric][0], report->numbers[HOT_SAMPLED + metric]);
    if (report->has_slots)
        resp_write_figure(w, names[metric][1], report->numbers[HOT_SELECTED + metric]);
    resp_write_figure(w, names[metric][2], report->numbers[HOT_ALL + metric]);
}

static void write_database(uint16_t database, struct resp_writer *w) {
    if (database < DATABASE_MOST)
        resp_write_text(w, database_word(database, false).text);
    else
        resp_write_text(w, database == TOP_KEYS_SEVERAL_DATABASES ? "several" : "");
}

static void write_keys(const struct hot_report *report, enum hot_metric metric, bool has_databases,
                       struct resp_writer *w) {
    struct top_key list[HOT_MOST_KEYS];
    if (!hot_report_tracks(report, metric))
        return;
    const size_t count = top_keys_list(&report->keys[metric], list, report->numbers[HOT_COUNT]);
    resp_write_text(w, metric == HOT_CPU ? "by-cpu-time-us" : "by-net-bytes");
    resp_write_array(w, (has_databases ? 3 : 2) * count);
    for (size_t i = 0; i < count; i++) {
        resp_write_bulk(w, list[i].name.data, list[i].name.len);
        resp_write_int(w, (int64_t)list[i].total);
        if (has_databases)
            write_database(list[i].database, w);
    }
}

void hot_report_write(const struct hot_report *report, bool has_databases, struct resp_writer *w) {
    const uint64_t *numbers = report->numbers;
    struct resp_deferred fields;
    resp_write_array(w, 1);
    resp_write_open(w, &fields);
    resp_write_figure(w, "tracking-active", numbers[HOT_IS_ACTIVE]);
    resp_write_figure(w, "sample-ratio", numbers[HOT_RATIO]);
    write_slots(report, w);
    write_totals(report, HOT_CPU, w);
    write_totals(report, HOT_NET, w);
    resp_write_figure(w, "collection-start-time-unix-ms", numbers[HOT_STARTED_MS]);
    resp_write_figure(w, "collection-duration-ms", numbers[HOT_ELAPSED_MS]);
    if (hot_report_tracks(report, HOT_CPU)) {
        resp_write_figure(w, "total-cpu-time-user-ms", numbers[HOT_USER_MS]);
        resp_write_figure(w, "total-cpu-time-sys-ms", numbers[HOT_SYSTEM_MS]);
    }
    if (hot_report_tracks(report, HOT_NET))
        resp_write_figure(w, "total-net-bytes", numbers[HOT_ALL + HOT_NET]);
    write_keys(report, HOT_CPU, has_databases, w);
    write_keys(report, HOT_NET, has_databases, w);
    if (numbers[HOT_IS_LOCAL] != 0)
        resp_write_figure(w, "only-this-node", 1);
    if (numbers[HOT_MISSING_NODES] > 0)
        resp_write_figure(w, "missing-nodes", numbers[HOT_MISSING_NODES]);
    resp_write_close_map(w, &fields);
}
