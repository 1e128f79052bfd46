/* A list of arrays, since few databases have spread keys. See slot_tally.h. */
#include "replication/core/usage/slot_tally.h"

#include <stdlib.h>
#include <utlist.h>

#include "replication/values/ring/slot.h"

struct tally_row {
    struct tally_row *next;
    uint32_t database;
    uint64_t total;
    uint32_t slots[SLOT_COUNT];
};

static struct tally_row *find(const struct slot_tally *tally, uint32_t database) {
    struct tally_row *row = tally->rows;
    while (row != NULL && row->database != database)
        row = row->next;
    return row;
}

bool slot_tally_change(struct slot_tally *tally, uint32_t database, uint16_t slot, bool adds) {
    struct tally_row *row = find(tally, database);
    if (!adds) {
        if (row != NULL && row->slots[slot] > 0) {
            row->slots[slot]--;
            row->total--;
        }
        return true;
    }
    if (row == NULL) {
        row = calloc(1, sizeof *row);
        if (row == NULL)
            return false;
        row->database = database;
        LL_PREPEND(tally->rows, row);
    }
    row->slots[slot]++;
    row->total++;
    return true;
}

uint64_t slot_tally_sum(const struct slot_tally *tally, uint32_t database, uint16_t first_slot,
                        uint16_t last_slot) {
    const struct tally_row *row = find(tally, database);
    uint64_t sum = 0;
    if (row != NULL && first_slot == 0 && last_slot == SLOT_COUNT - 1)
        return row->total;
    for (uint32_t slot = first_slot; row != NULL && slot <= last_slot; slot++)
        sum += row->slots[slot];
    return sum;
}

uint64_t slot_tally_total(const struct slot_tally *tally) {
    uint64_t total = 0;
    for (const struct tally_row *row = tally->rows; row != NULL; row = row->next)
        total += row->total;
    return total;
}

void slot_tally_drop(struct slot_tally *tally, uint32_t database) {
    struct tally_row *row = find(tally, database);
    if (row != NULL)
        LL_DELETE(tally->rows, row);
    free(row);
}

void slot_tally_clear(struct slot_tally *tally) {
    while (tally->rows != NULL)
        slot_tally_drop(tally, tally->rows->database);
}
