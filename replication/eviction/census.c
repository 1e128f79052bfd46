/* From rows to key records. See census.h.
 *
 * Where memory is short or a commit fails, the records would be wrong for good. They are then
 * thrown away, and counted again. */
#include "replication/eviction/census.h"

#include "replication/values/lifetime.h"
#include "replication/values/object_elements.h"
#include "replication/values/ring/database.h"

#define SPACE_OBJECTS 0
#define PAGE_BYTES 262144
#define PAUSE_US 200         /* between two pages, for clients */
#define PATIENCE_US 10000000 /* for a page: there may have been no memory for the answer */
#define RETRY_US 1000000
#define LONG_AGO_MS 1
#define LATE_MS 5000 /* a row that comes later after its write has been read elsewhere meanwhile */

void census_reset(struct census *census) {
    key_usage_clear(&census->core->limit.usage);
    blob_unref(census->after);
    *census = (struct census){.core = census->core, .token = census->token + 1};
}

static void start_again(struct census *census) {
    census_reset(census);
    census->ask_us = census->core->now.mono_us + RETRY_US;
}

/* ---- one row --------------------------------------------------------------------------------- */

/* The texts of scripts and functions are no keys, and are never evicted. */
static bool is_counted(struct resp_slice key) {
    return database_of(key) != DATABASE_SCRIPTS;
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
    if (!is_counted(key)) {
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

/* A damaged row is counted when it is repaired. */
static enum rd_err count_scanned(struct census *census, const struct scanned_row *scanned) {
    struct core *core = census->core;
    const struct key_record *record = key_usage_find(&core->limit.usage, scanned->key);
    struct object object;
    if (scanned->value == NULL || !is_counted(scanned->key) || !scanned->is_live ||
        record != NULL) {
        return RD_OK;
    }
    const enum rd_err err = object_decode_stored(scanned->value, &object);
    if (err != RD_OK) {
        return err == RD_ENOMEM ? err : RD_OK;
    }
    if (truncations_cover(&core->truncations, scanned->key, &object)) {
        object_free(&object);
        return RD_OK;
    }
    struct row_usage row = {.bytes = scanned->key.len + scanned->value->len,
                            .digest = object_digest(&object)};
    if (scanned->is_live) {
        read_object(&object, core->now.wall_us / 1000, &row);
    }
    object_free(&object);
    census->oldest_ms =
        census->has_old_keys ? least(census->oldest_ms, row.written_ms) : row.written_ms;
    census->has_old_keys = true;
    return key_usage_store(&core->limit.usage, scanned->key, &row, &core->prng);
}

/* ---- the scan -------------------------------------------------------------------------------- */

static void ask_page(struct census *census) {
    struct core *core = census->core;
    census->ask_us = core->now.mono_us + PATIENCE_US;
    effects_push(core->effects, EFF_STORE_SCAN)->store_scan =
        (struct store_scan_args){.token = SCAN_TOKEN(SCAN_CENSUS, ++census->token),
                                 .first_slot = census->slot,
                                 .last_slot = SLOT_COUNT - 1,
                                 .after_slot = census->slot,
                                 .after_key = blob_ref(census->after),
                                 .positions = true,
                                 .max_rows = SCAN_MAX_ROWS,
                                 .max_bytes = PAGE_BYTES};
}

void census_run(struct census *census) {
    struct core *core = census->core;
    if (core->store_err != RD_OK) {
        start_again(census);
    }
    if (census->is_complete || census->ask_us > core->now.mono_us) {
        return;
    }
    if (!census->is_started) {
        census->is_started = true;
        census->batch = core->flushed;
        core->limit.usage.keeps_deleted = true;
    }
    if (core->stored >= census->batch) {
        ask_page(census);
    } else {
        census->ask_us = core->now.mono_us + PAUSE_US;
    }
}

void census_scanned(struct census *census, uint64_t token, enum rd_err err,
                    const struct scanned_row *rows, size_t count, bool end) {
    struct blob *last = NULL;
    if (token != SCAN_TOKEN(SCAN_CENSUS, census->token)) {
        return;
    }
    for (size_t i = 0; i < count && err == RD_OK; i++) {
        err = count_scanned(census, &rows[i]);
    }
    if (err == RD_OK && (end || count == 0)) {
        census->is_complete = true;
        key_usage_drop_deleted(&census->core->limit.usage);
    } else if (err == RD_OK &&
               blob_new(rows[count - 1].key.data, rows[count - 1].key.len, &last) == RD_OK) {
        blob_unref(census->after);
        census->after = last;
        census->slot = rows[count - 1].slot;
        census->ask_us = census->core->now.mono_us + PAUSE_US;
    } else {
        census->ask_us = census->core->now.mono_us + RETRY_US;
    }
}
