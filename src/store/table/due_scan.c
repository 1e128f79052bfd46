/* A scan of due rows; see due_scan.h. The steps return RD_EAGAIN where they have no row to show. */
#include "store/table/due_scan.h"

#include "base/hash.h"
#include "replication/values/ring/key_order.h"
#include "store/common/timing.h"

enum {
    DISK_US = 50,        /* a row that takes longer to read has come from the disk */
    EXPECTED_ITEMS = 256 /* the rows of so many entries are then asked for at once */
};

static struct due_point point_behind(const struct due_scan *scan) {
    return scan->behind == nullptr
               ? (struct due_point){}
               : (struct due_point){scan->behind->due_ms, row_place(&scan->behind->at)};
}

static bool is_same_point(struct due_point a, struct due_point b) {
    return a.due_ms == b.due_ms && a.place == b.place;
}

static enum rd_err show_name(struct due_scan *scan, struct store_key at, enum due_shown shown,
                             struct block_row *out) {
    *out = (struct block_row){.at = at, .place = scan->point.place, .due_ms = scan->point.due_ms};
    scan->shown = shown;
    return RD_OK;
}

/* ---- stale entries --------------------------------------------------------------------------- */

static bool is_stale(const struct due_item *item) {
    return item->block != nullptr && (item->block->stale >> item->number & 1) != 0;
}

static void mark_stale(const struct due_item *item) {
    if (item->block != nullptr) {
        item->block->stale |= (uint64_t)1 << item->number;
    }
}

static struct store_key name_of(const struct due_scan *scan, const struct due_item *item) {
    return (struct store_key){.space = STORE_OBJECTS,
                              .slot = key_position_slot(item->point.place),
                              .key = buf_data(&scan->window->keys) + item->key_at,
                              .key_len = item->key_len};
}

static const struct section *section_of(const struct due_scan *scan, const struct due_item *item) {
    const struct sections *sections = &scan->table->sections;
    return &sections->all[sections_find(sections, item->point.place)];
}

/* A lost block hides rows, but not their entries. */
static bool may_be_lost(const struct due_scan *scan, const struct due_item *item) {
    const struct section *section = section_of(scan, item);
    bool has_lost = false;
    for (unsigned n = item->run; n < section->count; n++) {
        has_lost |= section->runs[n]->has_lost;
    }
    return has_lost;
}

static bool may_be_replaced(const struct due_scan *scan, const struct due_item *item) {
    const struct section *section = section_of(scan, item);
    const struct bloom_probe probe = bloom_probe(item->point.place);
    section_prefetch(section, &probe);
    return section_filter(section, section->count, &probe) > item->run;
}

/* The blocks that the scan will read for an item, at most. */
static void expect_item(const struct due_scan *scan, const struct due_item *item) {
    const bool is_named = item->kind == DUE_NAMED;
    struct block_sources sources;
    if (is_named ? !may_be_replaced(scan, item) : scan->most_skipped > 0) {
        return;
    }
    table_where(scan->table, STORE_OBJECTS, item->point.place, &sources);
    for (unsigned i = 0; i + is_named < sources.count; i++) {
        if (sources.refs[i].bytes <= BLOCK_LONG_BYTES) {
            block_expect(scan->table->fd, &sources.refs[i]);
        }
    }
}

/* The disk brings many scattered blocks at once several times as fast as one by one. */
static void expect_if_slow(struct due_scan *scan, uint64_t began_us) {
    if (scan->window == nullptr || scan->expected > scan->end ||
        timing_now_us() - began_us <= DISK_US) {
        return;
    }
    const struct due_item *end = due_window_end(scan->window);
    end = end - scan->end > EXPECTED_ITEMS ? scan->end + EXPECTED_ITEMS : end;
    for (scan->expected = scan->end; scan->expected < end; scan->expected++) {
        if (scan->expected->point.due_ms <= scan->before_ms && !is_stale(scan->expected)) {
            expect_item(scan, scan->expected);
        }
    }
}

/* Of a named item. Where a damaged block may have had a newer row, the item counts: whoever asks
 * for its row learns of the damage. */
static enum rd_err find_newer_row(struct due_scan *scan, const struct due_item *item, bool *found) {
    struct run_scan *rows = &scan->table->scanned;
    const struct store_key at = name_of(scan, item);
    const uint64_t began_us = timing_now_us();
    struct block_row row;
    enum rd_err err = RD_OK;
    rows->fd = scan->table->fd;
    rows->leaves_huge = true;
    run_scan_section(rows, section_of(scan, item), item->run + 1U, item->point.place,
                     item->point.place);
    do {
        err = run_scan_next(rows, &row);
    } while (err == RD_OK && !row_same(&row.at, &at));
    expect_if_slow(scan, began_us);
    *found = err == RD_OK;
    return err == RD_ENOTFOUND || err == RD_ECORRUPT ? RD_OK : err;
}

/* ---- entries without a name ------------------------------------------------------------------ */

static enum rd_err enter_place(struct due_scan *scan, enum due_kind kind) {
    const struct store_range range = {.space = STORE_OBJECTS,
                                      .first_place = scan->point.place,
                                      .end_place = scan->point.place + 1};
    const bool has_begun = is_same_point(scan->point, point_behind(scan));
    if (kind == DUE_DEAD && scan->most_skipped > 0 && ++scan->tombstones <= scan->most_skipped) {
        return RD_EAGAIN;
    }
    scan->is_nameless = scan->reads_place = true;
    scan->may_be_due = has_begun;
    const enum rd_err err =
        table_scan_begin(scan->table, &range, has_begun ? &scan->behind->at : nullptr,
                         scan->leaves_huge, &scan->rows);
    scan->rows.shows_erased = true;
    return err == RD_OK ? RD_EAGAIN : err;
}

static enum rd_err step_place(struct due_scan *scan, struct block_row *out) {
    const uint64_t began_us = timing_now_us();
    const enum rd_err err = table_scan_next(&scan->rows, out, &scan->last_slot);
    expect_if_slow(scan, began_us);
    if (err == RD_ENOTFOUND) {
        for (const struct due_item *item = scan->item; item != scan->end; item++) {
            if (!scan->may_be_due) {
                mark_stale(item);
            }
        }
        scan->reads_place = false;
        return RD_EAGAIN;
    }
    if (err == RD_OK && out->due_ms != scan->point.due_ms) {
        return show_name(scan, out->at, DUE_SHOWN_STALE, out);
    }
    scan->may_be_due = true;
    scan->shown = err == RD_ECORRUPT ? DUE_SHOWN_DAMAGE : DUE_SHOWN_WHOLE;
    return err == RD_ECORRUPT ? RD_OK : err;
}

/* ---- the lists ------------------------------------------------------------------------------- */

static enum rd_err enter_window(struct due_scan *scan, struct due_point from) {
    struct table *table = scan->table;
    const enum rd_err err =
        due_windows_get(&table->due, &table->sections, table->fd, from, &scan->window);
    if (err == RD_OK) {
        scan->item = scan->end = scan->expected = due_window_seek(scan->window, from);
    }
    return err;
}

/* Goes on to the items of the next point. */
static enum rd_err take_items(struct due_scan *scan) {
    const struct due_item *end = due_window_end(scan->window);
    const struct due_point last = scan->window->last;
    if (scan->end == end) {
        if (last.due_ms > scan->before_ms || last.due_ms == UINT64_MAX) {
            return RD_ENOTFOUND;
        }
        const enum rd_err err = enter_window(scan, (struct due_point){last.due_ms, last.place + 1});
        return err == RD_OK ? RD_EAGAIN : err;
    }
    scan->item = scan->end;
    scan->point = scan->item->point;
    while (scan->end < end && is_same_point(scan->end->point, scan->point)) {
        scan->end++;
    }
    return scan->point.due_ms > scan->before_ms ? RD_ENOTFOUND : RD_OK;
}

/* What the items of one point come to. */
struct verdict {
    const struct due_item *named;    /* one that counts */
    const struct due_item *replaced; /* a named one that has just been found stale */
    unsigned live, dead;             /* so many count */
};

static enum rd_err judge_items(struct due_scan *scan, struct verdict *out) {
    enum rd_err err = RD_OK;
    for (const struct due_item *item = scan->item; item < scan->end && err == RD_OK; item++) {
        bool is_replaced = false;
        if (is_stale(item)) {
            continue;
        }
        if (item->kind == DUE_NAMED && may_be_replaced(scan, item)) {
            err = find_newer_row(scan, item, &is_replaced);
        }
        if (is_replaced) {
            mark_stale(item);
            out->replaced = item;
        } else {
            out->named = item->kind == DUE_NAMED ? item : out->named;
            ++*(item->kind == DUE_DEAD ? &out->dead : &out->live);
        }
    }
    return err;
}

static enum rd_err show_item(struct due_scan *scan, const struct due_item *item,
                             enum due_shown shown, struct block_row *out) {
    const struct store_key at = name_of(scan, item);
    const struct store_due *behind = scan->behind;
    const bool was_shown = behind != nullptr && behind->due_ms == item->point.due_ms &&
                           row_compare(&at, &behind->at) <= 0;
    return was_shown ? RD_EAGAIN : show_name(scan, at, shown, out);
}

static enum rd_err step_lists(struct due_scan *scan, struct block_row *out) {
    struct verdict verdict = {};
    enum rd_err err = take_items(scan);
    err = err == RD_OK ? judge_items(scan, &verdict) : err;
    if (err != RD_OK) {
        return err;
    }
    if (verdict.live + verdict.dead == 0) {
        return verdict.replaced == nullptr
                   ? RD_EAGAIN
                   : show_item(scan, verdict.replaced, DUE_SHOWN_STALE, out);
    }
    if (verdict.live + verdict.dead == 1 && verdict.named != nullptr &&
        !may_be_lost(scan, verdict.named)) {
        return show_item(scan, verdict.named, DUE_SHOWN_NAME, out);
    }
    return enter_place(scan, verdict.live > 0 ? DUE_NAMELESS : DUE_DEAD);
}

/* ---- the catalogue --------------------------------------------------------------------------- */

static enum rd_err step_catalogue(struct due_scan *scan, struct block_row *out) {
    struct nameless_due nameless;
    struct store_due due;
    const int rc = sqlite3_step(scan->catalogue);
    if (rc != SQLITE_ROW) {
        const enum rd_err err = sqlite_file_error(scan->table->catalogue.db, rc);
        return err == RD_OK ? RD_ENOTFOUND : err;
    }
    if (catalogue_nameless(scan->catalogue, &nameless)) {
        scan->point = (struct due_point){nameless.due_ms, nameless.place};
        scan->is_nameless = false;
        return enter_place(scan, DUE_DEAD);
    }
    if (!catalogue_due(scan->catalogue, &due)) {
        return RD_EAGAIN;
    }
    const struct due_point point = {due.due_ms, row_place(&due.at)};
    scan->is_nameless = scan->is_nameless && is_same_point(point, scan->point);
    scan->point = point;
    return scan->is_nameless ? RD_EAGAIN : show_name(scan, due.at, DUE_SHOWN_NAME, out);
}

/* ---- either ---------------------------------------------------------------------------------- */

enum rd_err due_scan_begin(struct due_scan *scan) {
    struct table *table = scan->table;
    enum rd_err err = RD_OK;
    if (table->due.uses > 0 || sections_list_all_due(&table->sections)) {
        return enter_window(scan, point_behind(scan));
    }
    scan->catalogue = catalogue_scan_due(&table->catalogue, scan->before_ms, scan->behind, &err);
    return err;
}

enum rd_err due_scan_next(struct due_scan *scan, struct block_row *out) {
    enum rd_err err = RD_EAGAIN;
    while (err == RD_EAGAIN) {
        if (scan->reads_place) {
            err = step_place(scan, out);
        } else {
            err = (scan->catalogue != nullptr ? step_catalogue : step_lists)(scan, out);
        }
    }
    return err;
}

void due_scan_end(struct due_scan *scan) {
    sqlite3_reset(scan->catalogue);
}

/* ---- checking a list ------------------------------------------------------------------------- */

static uint64_t hash_entry(const struct due_entry *entry) {
    const uint64_t words[] = {entry->point.due_ms, entry->point.place, entry->kind};
    const uint64_t hash = hash_xxh64(words, sizeof words, 0);
    return entry->key.len == 0 ? hash : hash_xxh64(entry->key.data, entry->key.len, hash);
}

/* Adds its entries to `*sum`. `*last`: the entry before the block, and then its last one. */
static bool sum_block(const struct due_block *block, int fd, struct due_point *last,
                      uint64_t *sum) {
    struct block_room room = {};
    struct block_reader bytes = {};
    enum rd_err err = block_read(fd, &block->ref, STORE_OBJECTS, true, &room, &bytes);
    struct due_reader reader = {.rest = {bytes.at, block->ref.bytes}};
    bool fits = !due_point_before(due_block_first(block), *last);
    while (err == RD_OK && (err = due_reader_next(&reader)) == RD_OK) {
        fits =
            fits && (reader.count > 1 || is_same_point(reader.entry.point, due_block_first(block)));
        *sum += hash_entry(&reader.entry);
    }
    block_room_free(&room);
    *last = block->left > 1 ? reader.entry.point : (struct due_point){};
    return fits && err == RD_ENOTFOUND && reader.entry.point.due_ms == block->last_ms;
}

bool due_list_fits(struct sorted_run *run, int fd) {
    struct due_point last = {};
    uint64_t sum = 0;
    for (size_t i = 0; i < run->due.count; i++) {
        if (!sum_block(&run->due.blocks[i], fd, &last, &sum)) {
            return false;
        }
    }
    struct run_scan scan = {.fd = fd, .reads_ahead = true};
    struct block_row row;
    enum rd_err err = RD_OK;
    run_scan_alone(&scan, run);
    while ((err = run_scan_next(&scan, &row)) == RD_OK) {
        const struct due_entry entry = due_entry_of(&row);
        sum -= row.due_ms != 0 ? hash_entry(&entry) : 0;
    }
    run_scan_free(&scan);
    return sum == 0 || err != RD_ENOTFOUND || run->has_lost;
}
