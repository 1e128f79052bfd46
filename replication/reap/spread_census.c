/* Asks the store for the pages of the walk. See spread_census.h. */
#include "replication/reap/spread_census.h"

#include "replication/core/pacing/budget.h"

#define PAGE_BYTES 262144
#define PATIENCE_US 10000000 /* for a page: there may have been no memory for the answer */
#define RETRY_US 1000000
#define MANY_WHOLE_KEYS 64 /* a slot with so many, and no scattered key, is left out of a page */

static uint64_t count_whole(const struct store_view *view, uint32_t slot) {
    return view->above_count(view->arg, (uint16_t)slot, (uint16_t)slot);
}

static bool has_scattered(const struct store_view *view, uint32_t slot) {
    return view->live_count(view->arg, (uint16_t)slot, (uint16_t)slot) > count_whole(view, slot);
}

static void skip_empty_slots(struct core *core) {
    struct spread_counts *counts = &core->spread_counts;
    uint32_t slot = counts->slot;
    while (slot < SLOT_COUNT && !has_scattered(&core->view, slot))
        slot++;
    if (slot > counts->slot)
        spread_counts_advance(counts, slot, NULL);
}

/* Looks at no more slots than can have a row in one page. */
static uint16_t find_last_slot(const struct store_view *view, uint32_t slot) {
    uint64_t rows = 0;
    for (; slot + 1 < SLOT_COUNT && rows < SCAN_MAX_ROWS; slot++) {
        if (count_whole(view, slot + 1) >= MANY_WHOLE_KEYS && !has_scattered(view, slot + 1))
            break;
        rows += view->live_count(view->arg, (uint16_t)slot, (uint16_t)slot);
    }
    return (uint16_t)slot;
}

static void ask_for_page(struct spread_census *census, struct core *core) {
    const struct spread_counts *counts = &core->spread_counts;
    census->ask_us = core->now.mono_us + PATIENCE_US;
    census->last_slot = find_last_slot(&core->view, counts->slot);
    effects_push(core->effects, EFF_STORE_SCAN)->store_scan =
        (struct store_scan_args){.token = SCAN_TOKEN(SCAN_SPREAD, ++census->token),
                                 .first_slot = (uint16_t)counts->slot,
                                 .last_slot = census->last_slot,
                                 .after_slot = (uint16_t)counts->slot,
                                 .after_key = blob_ref(counts->after),
                                 .positions = true,
                                 .only_live = true,
                                 .max_rows = SCAN_MAX_ROWS,
                                 .max_bytes = PAGE_BYTES};
}

void spread_census_tick(struct spread_census *census, struct core *core,
                        const struct spread_record *spread) {
    struct spread_counts *counts = &core->spread_counts;
    const struct store_view *view = &core->view;
    if (!spread_summarize(spread, SPREAD_ANY_DATABASE).has_spread_keys ||
        view->above_count == NULL) {
        spread_counts_clear(counts);
        return;
    }
    const uint64_t losses = view->losses != NULL ? view->losses(view->arg) : 0;
    if (counts->needs_walk || !spread_counts_are_kept(counts) || losses != census->losses) {
        spread_counts_begin(counts);
        *census = (struct spread_census){
            .token = census->token + 1, .batch = core->flushed, .losses = losses};
    }
    if (!counts->is_walking || census->ask_us > core->now.mono_us || core->stored < census->batch)
        return;
    spread_counts_note_stored(counts, core->stored);
    skip_empty_slots(core);
    if (counts->is_walking && budget_open(core->budget, core->now.mono_us))
        ask_for_page(census, core);
}

static bool is_flushed(const struct core *core, const struct scanned_row *row) {
    return row->value != NULL && core->truncations.has_any &&
           truncations_cover_row(&core->truncations, row->key,
                                 (struct resp_slice){row->value->bytes, row->value->len});
}

void spread_census_scanned(struct spread_census *census, struct core *core, uint64_t token,
                           enum rd_err err, const struct scanned_row *rows, size_t count,
                           bool end) {
    struct spread_counts *counts = &core->spread_counts;
    struct blob *after = NULL;
    if (token != SCAN_TOKEN(SCAN_SPREAD, census->token) || !counts->is_walking)
        return;
    if (err == RD_OK && !end && count > 0)
        err = blob_new(rows[count - 1].key.data, rows[count - 1].key.len, &after);
    census->ask_us = err == RD_OK ? 0 : core->now.mono_us + RETRY_US;
    if (err != RD_OK)
        return;
    for (size_t i = 0; i < count; i++)
        if (rows[i].err == RD_OK && rows[i].is_live && !is_flushed(core, &rows[i]))
            spread_counts_meet(counts, rows[i].slot, rows[i].key);
    spread_counts_advance(counts, after != NULL ? rows[count - 1].slot : census->last_slot + 1U,
                          after);
    budget_work(core->budget, (uint32_t)(count * BUDGET_ROW_US));
    budget_pause_scan(core->budget, core->now.mono_us);
}
