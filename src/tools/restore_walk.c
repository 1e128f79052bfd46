/* The keys of several backups, merged; see restore_walk.h. */
#include "tools/restore_walk.h"

#include <stdlib.h>

#include "replication/values/database.h"

#define KEPT_BYTES 4096

struct walk {
    struct run_merge *rows; /* of each backup */
    size_t count;
    struct buf key;     /* at hand */
    uint64_t place;     /* of it */
    struct buf escaped; /* its stored name today, if release 0.1.0 had another; else empty */
};

/* NULL: all backups have ended, or one cannot be read any more. */
static const struct block_row *first_row(const struct walk *walk) {
    const struct block_row *first = NULL;
    for (size_t i = 0; i < walk->count; i++) {
        const struct block_row *row = walk->rows[i].row;
        if (walk->rows[i].err != RD_OK) {
            return NULL;
        }
        if (row != NULL && (first == NULL || backup_row_compare(row, first) < 0)) {
            first = row;
        }
    }
    return first;
}

static bool is_at_hand(const struct walk *walk, const struct block_row *row) {
    return row != NULL && row->place == walk->place &&
           resp_slice_compare((struct resp_slice){row->at.key, row->at.key_len},
                              resp_slice_of(&walk->key)) == 0;
}

static enum rd_err merge_row(struct object *into, const struct block_row *row) {
    struct object object;
    enum rd_err err = backup_object(row, &object);
    if (err == RD_OK) {
        err = object_merge(into, &object, NULL);
        object_free(&object);
    }
    return err;
}

/* Goes past all rows of the key at hand, and merges them into `object` if there is one. */
static enum rd_err gather(struct walk *walk, struct object *object) {
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < walk->count; i++) {
        struct run_merge *rows = &walk->rows[i];
        for (; is_at_hand(walk, rows->row); run_merge_next(rows)) {
            if (err == RD_OK && object != NULL && rows->row->at.space != STORE_META) {
                err = merge_row(object, rows->row);
            }
        }
        err = err == RD_OK ? rows->err : err;
    }
    return err;
}

static void give_key(struct walk *walk, struct transfer *transfer, const struct key_taker *taker) {
    const struct resp_slice key =
        resp_slice_of(buf_len(&walk->escaped) > 0 ? &walk->escaped : &walk->key);
    struct object object = {0};
    enum rd_err err = gather(walk, taker->wants(transfer, key) ? &object : NULL);
    if (err == RD_OK && !object_is_empty(&object)) {
        err = taker->take(transfer, key, &object);
    }
    if (err != RD_OK) {
        transfer_leave_key(transfer, database_of(key), database_shown(key), rd_err_text(err));
    }
    object_free(&object);
}

void restore_walk(const struct restore *restore, struct transfer *transfer,
                  const struct key_taker *taker) {
    char reason[STORE_REASON_BYTES] = "out of memory";
    struct walk walk = {.rows = calloc(restore->count, sizeof *walk.rows)};
    enum rd_err err = walk.rows == NULL ? RD_ENOMEM : RD_OK;
    for (; err == RD_OK && walk.count < restore->count; walk.count++) {
        const struct backup *backup = &restore->backups[walk.count];
        run_merge_begin(&walk.rows[walk.count], backup->runs, backup->count, false);
    }
    for (const struct block_row *row = first_row(&walk);
         row != NULL && err == RD_OK && transfer_goes_on(transfer); row = first_row(&walk)) {
        transfer_show(transfer, (double)row->at.slot / SLOT_COUNT);
        walk.place = row->place;
        buf_reset(&walk.key, KEPT_BYTES);
        err = buf_append(&walk.key, row->at.key, row->at.key_len);
        buf_reset(&walk.escaped, 0);
        if (err == RD_OK && slot_is_of_old_key(row->at.slot, resp_slice_of(&walk.key))) {
            err = database_append_key(&walk.escaped, 0, resp_slice_of(&walk.key));
        }
        if (err == RD_OK) {
            give_key(&walk, transfer, taker);
        }
    }
    for (size_t i = 0; i < walk.count; i++) {
        err = run_merge_free(&walk.rows[i], err, reason);
    }
    if (err != RD_OK) {
        transfer_fail(transfer, "%s", reason);
    }
    buf_free(&walk.key);
    buf_free(&walk.escaped);
    free(walk.rows);
}
