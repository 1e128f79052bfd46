/* Ranges of a large slot, their sums, and which to look at next; see slot_parts.h. */
#include "replication/repair/slot_parts.h"

#include <assert.h>
#include <stdlib.h>

#include "replication/version/bytes.h"

#define PACKED_BYTES 16 /* the part and its count in eight, its hash in eight */

/* To list so many rows costs about as much as the sums of another level. */
#define FEW_ROWS 16

/* Unless the store knows its sums, a part that is split is read twice. That saves bytes where one
 * key is sought. Where several parts differ, those of up to this many rows are listed; */
#define SEVERAL_PARTS 2
#define SEVERAL_ROWS 96

/* and if so many do, there are likely several differences in each. */
#define DENSE_PARTS 12
#define DENSE_ROWS 256

/* Below so many rows in a slot a leaf is listed with a few KB. */
#define LARGE_ROWS 2048

static uint64_t width_of(struct slot_range range) {
    return range.width != 0 ? range.width : SLOT_HASHES;
}

static uint64_t part_width(struct slot_range range) {
    return (width_of(range) + SLOT_PARTS - 1) / SLOT_PARTS;
}

bool slot_range_is_valid(struct slot_range range) {
    return range.first < SLOT_HASHES && width_of(range) <= SLOT_HASHES - range.first;
}

int slot_range_part(struct slot_range range, uint16_t slot, struct resp_slice key) {
    uint64_t hash = key_position(slot, key) % SLOT_HASHES;
    if (hash < range.first) {
        return -1;
    }
    return hash - range.first >= width_of(range) ? SLOT_PARTS
                                                 : (int)((hash - range.first) / part_width(range));
}

/* Hashes are spread evenly: how far the first rows get tells how many there are. */
bool slot_is_large(uint16_t slot, size_t count, struct resp_slice last) {
    return key_position(slot, last) % SLOT_HASHES < count * (SLOT_HASHES / LARGE_ROWS);
}

/* ---- sums ------------------------------------------------------------------------------------ */

enum rd_err slot_sums_pack(const struct slot_sums *sums, struct buf *out) {
    enum rd_err err = RD_OK;
    for (uint64_t part = 0; part < SLOT_PARTS && err == RD_OK; part++) {
        uint8_t bytes[PACKED_BYTES];
        bytes_put_u64(bytes, part << 32 | sums->counts[part]);
        bytes_put_u64(bytes + 8, sums->hashes[part]);
        err = sums->counts[part] == 0 ? RD_OK : buf_append(out, bytes, sizeof bytes);
    }
    return err;
}

enum rd_err slot_sums_add(struct slot_sums *sums, struct resp_slice packed) {
    if (packed.len % PACKED_BYTES != 0) {
        return RD_EPROTO;
    }
    for (size_t at = 0; at < packed.len; at += PACKED_BYTES) {
        uint64_t head = bytes_get_u64(packed.data + at), part = head >> 32;
        if (part >= SLOT_PARTS) {
            return RD_EPROTO;
        }
        sums->counts[part] += (uint32_t)head;
        sums->hashes[part] ^= bytes_get_u64(packed.data + at + 8);
    }
    return RD_OK;
}

/* ---- the descent ----------------------------------------------------------------------------- */

void slot_descent_reach(struct slot_descent *descent, int part, struct blob *after) {
    while ((int)descent->started <= part && descent->started < SLOT_PARTS) {
        descent->starts[descent->started++] = blob_ref(after);
    }
}

static bool differs(const struct slot_descent *descent, unsigned part) {
    return descent->mine.hashes[part] != descent->theirs.hashes[part] ||
           descent->mine.counts[part] != descent->theirs.counts[part];
}

uint64_t slot_descent_equal_rows(const struct slot_descent *descent) {
    uint64_t rows = 0;
    for (unsigned part = 0; part < SLOT_PARTS; part++) {
        rows += differs(descent, part) ? 0 : descent->mine.counts[part];
    }
    return rows;
}

/* Up to how many rows a part that differs is listed. */
static uint32_t most_listed(const struct slot_descent *descent, bool has_finer_sums) {
    unsigned differing = 0;
    for (unsigned part = 0; part < SLOT_PARTS; part++) {
        differing += differs(descent, part);
    }
    if (has_finer_sums || differing < SEVERAL_PARTS) {
        return FEW_ROWS;
    }
    return differing < DENSE_PARTS ? SEVERAL_ROWS : DENSE_ROWS;
}

/* True if the rows of a part that differs are to be listed, and the part not split again. */
static bool is_listed(const struct slot_descent *descent, unsigned part, uint32_t most_rows) {
    uint32_t mine = descent->mine.counts[part], theirs = descent->theirs.counts[part];
    uint32_t more = mine > theirs ? mine : theirs, fewer = mine > theirs ? theirs : mine;
    bool many_missing = more - fewer > more / FEW_ROWS;
    return more <= most_rows || many_missing || part_width(descent->step.range) < SLOT_PARTS;
}

/* Makes steps of the parts that differ, so that the first of them comes first. Neighbours that are
 * listed become one step. */
static void add_parts(struct slot_descent *descent, uint32_t most_rows) {
    const struct slot_range whole = descent->step.range;
    assert(descent->started == SLOT_PARTS && width_of(whole) % SLOT_PARTS == 0);
    for (unsigned part = SLOT_PARTS; part-- > 0;) {
        if (!differs(descent, part)) {
            continue;
        }
        struct slot_step step = {{whole.first + part * part_width(whole), part_width(whole)},
                                 is_listed(descent, part, most_rows),
                                 blob_ref(descent->starts[part])};
        const struct slot_step *next =
            descent->waiting_count > 0 ? &descent->waiting[descent->waiting_count - 1] : NULL;
        if (step.lists && next != NULL && next->lists &&
            next->range.first == step.range.first + step.range.width) {
            step.range.width += next->range.width;
            blob_unref(next->after);
            descent->waiting_count--;
        }
        assert(descent->waiting_count < SLOT_MOST_STEPS);
        descent->waiting[descent->waiting_count++] = step;
    }
}

static void end_step(struct slot_descent *descent) {
    while (descent->started > 0) {
        blob_unref(descent->starts[--descent->started]);
    }
    blob_unref(descent->step.after);
    descent->step.after = NULL;
    descent->mine = descent->theirs = (struct slot_sums){0};
}

bool slot_descent_next(struct slot_descent *descent, bool has_finer_sums) {
    if (!descent->step.lists) {
        add_parts(descent, most_listed(descent, has_finer_sums));
    }
    end_step(descent);
    if (descent->waiting_count == 0) {
        return false;
    }
    descent->step = descent->waiting[--descent->waiting_count];
    return true;
}

void slot_descent_free(struct slot_descent *descent) {
    if (descent == NULL) {
        return;
    }
    end_step(descent);
    while (descent->waiting_count > 0) {
        blob_unref(descent->waiting[--descent->waiting_count].after);
    }
    free(descent);
}
