/* From rows to key records. See census.h.
 *
 * Where memory is short or a commit fails, the records would be wrong for good. They are then
 * thrown away, and counted again. */
#include "replication/eviction/census.h"

#include "replication/core/pacing/budget.h"
#include "replication/values/lifetime.h"
#include "replication/values/object_elements.h"
#include "replication/values/ring/database.h"

#define SPACE_OBJECTS 0
#define PAGE_BYTES 262144
#define PAUSE_US 200         /* between two pages, for clients */
#define PATIENCE_US 10000000 /* for a page: there may have been no memory for the answer */
#define RETRY_US 1000000
#define REST_SHARE 50    /* measurements take at most this part of the time */
#define PAGE_US 20       /* of work, beside that for its rows */
#define BYTES_PER_US 500 /* that a scan reads */
#define LONG_AGO_MS 1
#define LATE_MS 5000 /* a row that comes later after its write has been read elsewhere meanwhile */

static void rewind_scan(struct census_scan *scan) {
    blob_unref(scan->after);
    *scan = (struct census_scan){0};
}

void census_reset(struct census *census) {
    key_usage_clear(&census->core->limit.usage);
    rewind_scan(&census->counting);
    rewind_scan(&census->measuring);
    *census = (struct census){.core = census->core, .last_token = census->last_token};
}

void census_widen(struct census *census) {
    rewind_scan(&census->counting);
    census->is_complete = census->has_old_keys = false;
    census->batch = census->core->flushed;
    census->core->limit.usage.keeps_deleted = census->is_started;
}

static void start_again(struct census *census) {
    census_reset(census);
    census->counting.ask_us = census->core->now.mono_us + RETRY_US;
}

/* ---- one row --------------------------------------------------------------------------------- */

/* The texts of scripts and functions are no keys, and are never evicted. */
static bool is_counted(const struct core *core, struct resp_slice key) {
    return (core->limit.general.bytes != 0 || memory_limit_of_key(&core->limit, key)->bytes != 0) &&
           database_of(key) != DATABASE_SCRIPTS;
}

/* A stamp may be ahead of this node's clock. */
static uint64_t written_ms(uint64_t stamp, uint64_t wall_ms) {
    return least(hlc_wall_ms(stamp), wall_ms);
}

static void read_object(const struct object *object, uint64_t wall_ms, struct row_usage *row) {
    const struct sibling *winner = object_winner(object, wall_ms);
    row->bytes += object_node_bytes(object);
    row->written_ms = written_ms(object_newest_stamp(object), wall_ms);
    if (winner == NULL) {
        row->expires_ms = LONG_AGO_MS;
    } else {
        row->expires_ms =
            winner->kind == KIND_STRING ? winner->expires_ms : lifetime_of_key(object, wall_ms);
    }
}

static enum rd_err count_write(struct core *core, const struct effect *put) {
    const struct resp_slice key = {put->store_put.at.key->bytes, put->store_put.at.key->len};
    const uint64_t wall_ms = core->now.wall_us / 1000;
    struct blob *value = put->store_put.value;
    struct row_usage row = {0};
    struct object_glance seen = {0};
    struct object object;
    if (!is_counted(core, key)) {
        return RD_OK;
    }
    if (value != NULL && put->store_put.is_live) {
        row.bytes = key.len + value->len;
        row.digest = put->store_put.new_digest;
    }
    if (!put->store_put.is_live) {
        return key_usage_store(&core->limit.usage, key, &row, &core->prng);
    }
    if (object_glance(value->bytes, value->len, wall_ms, &seen) == RD_OK && seen.count == 1) {
        row.written_ms = written_ms(seen.stamp, wall_ms);
        row.expires_ms = seen.expires_ms;
    } else {
        const enum rd_err err = object_decode_blob(value, true, &object);
        if (err != RD_OK) {
            return err;
        }
        read_object(&object, wall_ms, &row);
        object_free(&object);
    }
    core->limit.usage.arrived_count +=
        !put->store_put.was_live && row.written_ms + LATE_MS < wall_ms;
    return key_usage_store(&core->limit.usage, key, &row, &core->prng);
}

void census_count_writes(struct census *census, size_t first) {
    const struct effects *effects = census->core->effects;
    if (census->core->store_err != RD_OK) {
        start_again(census);
    }
    for (size_t i = first; i < effects->count && census->is_started; i++) {
        const struct effect *put = &effects->items[i];
        if (put->kind == EFF_STORE_PUT && put->store_put.at.space == SPACE_OBJECTS &&
            count_write(census->core, put) != RD_OK) {
            start_again(census);
        }
    }
}

/* Leaves `row` zeroed if it has no key. A damaged one is counted when it is repaired. Error:
 * RD_ENOMEM. */
static enum rd_err read_scanned(const struct core *core, const struct scanned_row *scanned,
                                struct row_usage *row) {
    struct object object;
    if (scanned->value == NULL || !scanned->is_live) {
        return RD_OK;
    }
    const enum rd_err err = object_decode_stored(scanned->value, &object);
    if (err != RD_OK) {
        return err == RD_ENOMEM ? err : RD_OK;
    }
    if (!truncations_cover(&core->truncations, scanned->key, &object)) {
        row->bytes = scanned->key.len + scanned->value->len;
        row->digest = object_digest(&object);
        read_object(&object, core->now.wall_us / 1000, row);
    }
    object_free(&object);
    return RD_OK;
}

static enum rd_err measure_scanned(struct core *core, const struct scanned_row *scanned) {
    struct row_usage row = {0};
    const enum rd_err err = read_scanned(core, scanned, &row);
    if (row.bytes == 0 || expiry_passed(row.expires_ms, core->now.wall_us / 1000)) {
        return err;
    }
    struct database_usage *group =
        key_usage_make_group(&core->limit.usage, database_selected(scanned->key));
    if (group == NULL) {
        return RD_ENOMEM;
    }
    group->measuring_bytes += row.bytes;
    return RD_OK;
}

static enum rd_err count_scanned(struct census *census, const struct scanned_row *scanned) {
    struct core *core = census->core;
    struct row_usage row = {0};
    if (!is_counted(core, scanned->key) ||
        key_usage_find(&core->limit.usage, scanned->key) != NULL) {
        return RD_OK;
    }
    const enum rd_err err = read_scanned(core, scanned, &row);
    if (row.bytes == 0) {
        return err;
    }
    census->oldest_ms =
        census->has_old_keys ? least(census->oldest_ms, row.written_ms) : row.written_ms;
    census->has_old_keys = true;
    return key_usage_store(&core->limit.usage, scanned->key, &row, &core->prng);
}

/* ---- the scans ------------------------------------------------------------------------------- */

static void ask_page(struct census *census, struct census_scan *scan, uint16_t last_slot) {
    struct core *core = census->core;
    scan->ask_us = core->now.mono_us + PATIENCE_US;
    scan->token = SCAN_TOKEN(SCAN_CENSUS, ++census->last_token);
    scan->last_slot = last_slot;
    effects_push(core->effects, EFF_STORE_SCAN)->store_scan =
        (struct store_scan_args){.token = scan->token,
                                 .first_slot = scan->slot,
                                 .last_slot = last_slot,
                                 .after_slot = scan->slot,
                                 .after_key = blob_ref(scan->after),
                                 .positions = true,
                                 .max_rows = SCAN_MAX_ROWS,
                                 .max_bytes = PAGE_BYTES};
}

/* Moves behind a page. `last`: its last row; NULL: no more follow up to its `last_slot`. Error:
 * RD_ENOMEM. */
static enum rd_err pass_page(struct census_scan *scan, const struct scanned_row *last) {
    struct blob *key = NULL;
    if (last != NULL && blob_new(last->key.data, last->key.len, &key) != RD_OK) {
        return RD_ENOMEM;
    }
    blob_unref(scan->after);
    scan->after = key;
    scan->slot = last != NULL ? last->slot : (uint16_t)(scan->last_slot + 1);
    return RD_OK;
}

/* A small cache beside large databases need not wait until all of these are read. Keys that move
 * meanwhile are written, and counted that way. Returns the last slot of the next page. */
static uint16_t skip_unlimited(struct census *census, const struct spread_record *spread) {
    const struct memory_limit *limit = &census->core->limit;
    struct census_scan *scan = &census->counting;
    uint16_t next = SLOT_COUNT - 1;
    if (limit->general.bytes != 0) {
        return SLOT_COUNT - 1;
    }
    for (uint32_t i = 0; i < limit->databases.count; i++) {
        const uint32_t database = limit->databases.items[i].database;
        if (database == 0 || spread_summarize(spread, database).has_spread_keys) {
            return SLOT_COUNT - 1;
        }
        const uint16_t slot = database_slot(database);
        next = slot >= scan->slot && slot < next ? slot : next;
    }
    if (next > scan->slot) {
        rewind_scan(scan);
        scan->slot = next;
    }
    return next;
}

void census_run(struct census *census, const struct spread_record *spread) {
    struct core *core = census->core;
    if (core->store_err != RD_OK) {
        start_again(census);
    }
    if (census->is_complete || census->counting.ask_us > core->now.mono_us) {
        return;
    }
    if (!census->is_started) {
        census->is_started = true;
        census_widen(census);
    }
    if (core->stored >= census->batch) {
        ask_page(census, &census->counting, skip_unlimited(census, spread));
    } else {
        census->counting.ask_us = core->now.mono_us + PAUSE_US;
    }
}

void census_want_sizes(struct census *census, uint64_t now_us) {
    struct key_usage *usage = &census->core->limit.usage;
    if (census->is_measuring || now_us < census->rest_until_us) {
        return;
    }
    census->is_measuring = true;
    census->began_us = now_us;
    census->work_us = 0;
    rewind_scan(&census->measuring);
    for (size_t i = 0; i < usage->group_count; i++) {
        usage->groups[i].measuring_bytes = 0;
    }
}

void census_measure(struct census *census) {
    struct core *core = census->core;
    if (!census->is_measuring || census->measuring.ask_us > core->now.mono_us) {
        return;
    }
    if (budget_open(core->budget, core->now.mono_us)) {
        ask_page(census, &census->measuring, SLOT_COUNT - 1);
    } else {
        census->measuring.ask_us = core->now.mono_us + BUDGET_PULSE_US;
    }
}

static void charge_page(struct census *census, const struct scanned_row *rows, size_t count) {
    uint64_t bytes = 0;
    for (size_t i = 0; i < count; i++) {
        bytes += rows[i].value != NULL ? rows[i].value->len : 0;
    }
    const uint32_t work_us = (uint32_t)(PAGE_US + count * BUDGET_ROW_US + bytes / BYTES_PER_US);
    census->work_us += work_us;
    budget_work(census->core->budget, work_us);
}

/* One that has failed leaves the last sizes. */
static void end_measurement(struct census *census, bool is_whole) {
    struct key_usage *usage = &census->core->limit.usage;
    const uint64_t now_us = census->core->now.mono_us;
    for (size_t i = 0; i < usage->group_count && is_whole; i++) {
        usage->groups[i].measured_bytes = usage->groups[i].measuring_bytes;
    }
    census->is_measuring = false;
    census->has_measured |= is_whole;
    census->measured_us = is_whole ? census->began_us : census->measured_us;
    census->rest_until_us = now_us + REST_SHARE * census->work_us;
}

void census_scanned(struct census *census, uint64_t token, enum rd_err err,
                    const struct scanned_row *rows, size_t count, bool end) {
    struct core *core = census->core;
    const bool measures = token == census->measuring.token;
    struct census_scan *scan = measures ? &census->measuring : &census->counting;
    if (token != scan->token) {
        return;
    }
    for (size_t i = 0; i < count && err == RD_OK; i++) {
        err = measures ? measure_scanned(core, &rows[i]) : count_scanned(census, &rows[i]);
    }
    err = err != RD_OK ? err : pass_page(scan, end || count == 0 ? NULL : &rows[count - 1]);
    scan->ask_us = core->now.mono_us + (err == RD_OK ? PAUSE_US : RETRY_US);
    if (measures) {
        charge_page(census, rows, count);
    }
    if (measures && (err != RD_OK || scan->slot == SLOT_COUNT)) {
        end_measurement(census, err == RD_OK);
    } else if (scan->slot == SLOT_COUNT) {
        census->is_complete = true;
        key_usage_drop_deleted(&core->limit.usage);
    }
}
