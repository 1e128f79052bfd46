/* Filling windows; see due_window.h.
 *
 * The parts of all lists are read in rounds, a block of each. Whenever the window is too large,
 * its later half goes, and `last` falls. A part is done when its next block begins behind that. */
#include "store/table/due_window.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "store/table/run_scan.h"

enum { WINDOW_BYTES = 256 << 10, SAMPLES = 15 };

/* What is left of one part of a list. */
struct due_part {
    struct due_block *next, *end;
    struct sorted_run *run;
    uint8_t run_number;
};

struct filling {
    struct due_windows *windows;
    struct due_window *window;
    int fd;
    struct buf parts;
    struct block_room room;
    const struct sorted_run *read_whole; /* the last run whose rows stood in for its list */
};

void due_windows_forget(struct due_windows *windows) {
    for (size_t i = 0; i < DUE_WINDOWS; i++) {
        buf_free(&windows->all[i].items);
        buf_free(&windows->all[i].keys);
    }
    *windows = (struct due_windows){};
}

/* ---- items ----------------------------------------------------------------------------------- */

static struct due_item *items_of(const struct due_window *window) {
    return (void *)window->items.base;
}

static size_t count_items(const struct due_window *window) {
    return buf_len(&window->items) / sizeof(struct due_item);
}

const struct due_item *due_window_end(const struct due_window *window) {
    return items_of(window) + count_items(window);
}

const struct due_item *due_window_seek(const struct due_window *window, struct due_point from) {
    const struct due_item *first = items_of(window);
    for (const struct due_item *end = due_window_end(window); first < end;) {
        const struct due_item *middle = first + (end - first) / 2;
        if (due_point_before(middle->point, from)) {
            first = middle + 1;
        } else {
            end = middle;
        }
    }
    return first;
}

static int compare_items(const void *a, const void *b) {
    const struct due_point left = ((const struct due_item *)a)->point;
    const struct due_point right = ((const struct due_item *)b)->point;
    return (int)due_point_before(right, left) - (int)due_point_before(left, right);
}

static bool has_point(const struct due_window *window, struct due_point point) {
    return !due_point_before(point, window->first) && !due_point_before(window->last, point);
}

/* The items are still in the order in which they came, as their keys are. */
static void drop_later_half(struct due_window *window) {
    struct due_item *items = items_of(window);
    const size_t count = count_items(window);
    struct due_item samples[SAMPLES];
    for (size_t i = 0; i < SAMPLES; i++) {
        samples[i] = items[i * count / SAMPLES];
    }
    qsort(samples, SAMPLES, sizeof *samples, compare_items);
    window->last = samples[SAMPLES / 2].point;
    size_t kept = 0;
    uint32_t key_at = 0;
    for (size_t i = 0; i < count; i++) {
        if (has_point(window, items[i].point)) {
            memmove(window->keys.base + key_at, window->keys.base + items[i].key_at,
                    items[i].key_len);
            items[kept] = items[i];
            items[kept++].key_at = key_at;
            key_at += items[i].key_len;
        }
    }
    buf_truncate(&window->items, kept * sizeof *items);
    buf_truncate(&window->keys, key_at);
}

/* `item` says where the entry is from. */
static enum rd_err add_entry(struct due_window *window, const struct due_entry *entry,
                             struct due_item item) {
    if (!has_point(window, entry->point)) {
        return RD_OK;
    }
    item.point = entry->point;
    item.kind = entry->kind;
    item.key_at = (uint32_t)buf_len(&window->keys);
    item.key_len = (uint8_t)entry->key.len;
    if (buf_append(&window->keys, entry->key.data, entry->key.len) != RD_OK ||
        buf_append(&window->items, &item, sizeof item) != RD_OK) {
        return RD_ENOMEM;
    }
    if (buf_len(&window->items) + buf_len(&window->keys) > WINDOW_BYTES - 2 * DUE_TAIL_MOST) {
        drop_later_half(window);
    }
    return RD_OK;
}

/* ---- one part -------------------------------------------------------------------------------- */

/* Entries that the window has already come a second time, which does no harm. */
static enum rd_err add_rows(struct filling *f, const struct due_part *part) {
    struct run_scan scan = {.fd = f->fd, .reads_ahead = true};
    struct block_row row;
    enum rd_err err = RD_OK;
    if (!atomic_exchange(&part->run->is_damaged, true)) {
        (void)fputs("store: a list of due times is damaged; no data is lost, and a merge will "
                    "write it anew\n",
                    stderr);
    }
    f->windows->met_damage = true;
    f->read_whole = part->run;
    run_scan_alone(&scan, part->run);
    while (err == RD_OK || err == RD_ECORRUPT) {
        err = run_scan_next(&scan, &row);
        if (err == RD_OK && row.due_ms != 0) {
            const struct due_entry entry = due_entry_of(&row);
            err = add_entry(f->window, &entry, (struct due_item){.run = part->run_number});
        }
    }
    run_scan_free(&scan);
    return err == RD_ENOTFOUND ? RD_OK : err;
}

/* Errors as block_read. */
static enum rd_err add_block(struct filling *f, const struct due_part *part, bool wait) {
    struct due_block *block = part->next;
    struct block_reader bytes;
    enum rd_err err = block_read(f->fd, &block->ref, STORE_OBJECTS, wait, &f->room, &bytes);
    if (err != RD_OK) {
        return err;
    }
    struct due_reader reader = {.rest = {bytes.at, block->ref.bytes}};
    while (err == RD_OK && (err = due_reader_next(&reader)) == RD_OK) {
        const struct due_item item = {
            .block = block, .number = (uint8_t)(reader.count - 1), .run = part->run_number};
        if ((block->stale >> item.number & 1) == 0) {
            err = add_entry(f->window, &reader.entry, item);
        }
    }
    if (err == RD_ENOTFOUND && reader.count < DUE_BLOCK_ENTRIES) {
        block->stale |= UINT64_MAX << reader.count; /* so all bits are set when all entries are */
    }
    return err == RD_ENOTFOUND ? RD_OK : err;
}

/* Moves on to the next block that may have something for the window. False: there is none. */
static bool find_block(const struct filling *f, struct due_part *part) {
    while (part->next < part->end &&
           (part->next->stale == UINT64_MAX || part->next->last_ms < f->window->first.due_ms)) {
        part->next++;
    }
    return part->next < part->end && part->run != f->read_whole &&
           !due_point_before(f->window->last, due_block_first(part->next));
}

/* The last block of a part that begins before `from`, or else its first. */
static struct due_block *seek_block(struct due_block *first, struct due_point from) {
    for (size_t left = first->left; left > 1; left -= left / 2) {
        first += due_point_before(due_block_first(first + left / 2), from) ? left / 2 : 0;
    }
    return first;
}

/* ---- all parts ------------------------------------------------------------------------------- */

static enum rd_err list_parts(struct filling *f, const struct section *section) {
    enum rd_err err = RD_OK;
    for (unsigned n = 0; n < section->count; n++) {
        const struct due_list *list = &section->runs[n]->due;
        for (size_t i = 0; i < list->count && err == RD_OK; i += list->blocks[i].left) {
            struct due_block *first = &list->blocks[i];
            const struct due_part part = {seek_block(first, f->window->first), first + first->left,
                                          section->runs[n], (uint8_t)n};
            err = buf_append(&f->parts, &part, sizeof part);
        }
    }
    return err;
}

/* The disk brings many blocks at once several times as fast as one by one. */
static void expect_blocks(const struct filling *f, struct due_part *parts, size_t count) {
    for (size_t i = 0; i < count; i++) {
        if (find_block(f, &parts[i])) {
            block_expect(f->fd, &parts[i].next->ref);
        }
    }
}

/* Reads a block of each part, and forgets the parts that are done. */
static enum rd_err read_round(struct filling *f) {
    struct due_part *parts = (void *)f->parts.base;
    const size_t count = buf_len(&f->parts) / sizeof *parts;
    size_t kept = 0;
    bool waits = false;
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < count && err == RD_OK; i++) {
        if (!find_block(f, &parts[i])) {
            continue;
        }
        err = add_block(f, &parts[i], waits);
        if (err == RD_EINCOMPLETE) {
            expect_blocks(f, parts + i, count - i);
            waits = true;
            err = add_block(f, &parts[i], waits);
        }
        if (err == RD_ECORRUPT || err == RD_EIO) {
            err = add_rows(f, &parts[i]);
        } else {
            parts[i].next++;
            parts[kept++] = parts[i];
        }
    }
    buf_truncate(&f->parts, kept * sizeof *parts);
    return err;
}

static enum rd_err fill(struct filling *f, const struct sections *sections, struct due_point from) {
    struct due_window *window = f->window;
    uint8_t *room = nullptr;
    window->used = 0;
    window->first = from;
    window->last = (struct due_point){UINT64_MAX, UINT64_MAX};
    buf_truncate(&window->items, 0);
    buf_truncate(&window->keys, 0);
    enum rd_err err = buf_reserve(&window->items, 1, &room); /* so that neither is NULL */
    err = err == RD_OK ? buf_reserve(&window->keys, 1, &room) : err;
    for (size_t i = 0; i < sections->count && err == RD_OK; i++) {
        err = list_parts(f, &sections->all[i]);
    }
    while (err == RD_OK && buf_len(&f->parts) > 0) {
        err = read_round(f);
    }
    if (err == RD_OK) {
        qsort(items_of(window), count_items(window), sizeof(struct due_item), compare_items);
    }
    buf_free(&f->parts);
    block_room_free(&f->room);
    return err;
}

enum rd_err due_windows_get(struct due_windows *windows, const struct sections *sections, int fd,
                            struct due_point from, const struct due_window **out) {
    struct due_window *found = nullptr;
    struct due_window *oldest = windows->all;
    for (struct due_window *at = windows->all; at < windows->all + DUE_WINDOWS; at++) {
        found = at->used != 0 && has_point(at, from) ? at : found;
        oldest = at->used < oldest->used ? at : oldest;
    }
    if (found == nullptr) {
        struct filling f = {.windows = windows, .window = oldest, .fd = fd};
        const enum rd_err err = fill(&f, sections, from);
        if (err != RD_OK) {
            return err;
        }
        found = oldest;
    }
    found->used = ++windows->uses;
    *out = found;
    return RD_OK;
}
