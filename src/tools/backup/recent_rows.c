/* What recent rows make of a leaf of the last backup; see recent_rows.h. */
#include "tools/backup/recent_rows.h"

#include "store/common/disk.h"

/* A row that cannot be decoded is not counted, so its range does not match. */
static void toggle(struct buf *sums, const struct block_row *row) {
    uint64_t digest = 0;
    if (row->value != NULL && backup_digest(row, &digest) == RD_OK) {
        backup_sums_toggle((uint8_t *)buf_data(sums), buf_len(sums), row->place,
                           store_leaf_share(&row->at, digest));
    }
}

enum rd_err recent_rows_sum(const struct backup *backup, struct resp_slice sums,
                            struct resp_slice rows, struct buf *out,
                            char reason[STORE_REASON_BYTES]) {
    struct run_merge old;
    struct block_row row;
    if (buf_append(out, sums.data, sums.len) != RD_OK) {
        return disk_say(RD_ENOMEM, reason, "out of memory");
    }
    run_merge_begin_marked(&old, backup->runs, backup->count, backup->marks);
    while (backup_row_take(&rows, &row) == RD_OK) {
        run_merge_seek(&old, row.place);
        while (old.row != NULL && backup_row_compare(old.row, &row) < 0) {
            run_merge_next(&old);
        }
        if (old.row != NULL && backup_row_compare(old.row, &row) == 0) {
            toggle(out, old.row);
        }
        toggle(out, &row);
    }
    return run_merge_free(&old, RD_OK, reason);
}

enum rd_err recent_rows_select(struct resp_slice rows, const struct buf *ranges, struct buf *out) {
    struct block_row row;
    enum rd_err err = RD_OK;
    while (err == RD_OK && backup_row_take(&rows, &row) == RD_OK) {
        if (backup_range_from(ranges, row.place).first <= row.place) {
            err = backup_row_append(out, &row);
        }
    }
    return err;
}
