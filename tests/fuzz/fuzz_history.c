/* The decoders of a history and of a set of backups. The first byte chooses one. Checksums would
 * stop nearly all inputs, so these begin behind them. */
#include <assert.h>

#include "replication/version/codec.h"
#include "tools/backup/backup_set.h"
#include "tools/history/cut.h"
#include "tools/history/cut_rows.h"
#include "tools/history/history_time.h"

#define MOST_ROWS 1000

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void try_cut(struct resp_slice bytes) {
    struct cut cut = {0};
    struct cut again = {0};
    struct buf encoded = {0};
    if (cut_decode(bytes, &cut) == RD_OK && cut_encode(&cut, &encoded) == RD_OK) {
        const enum rd_err err = cut_decode(resp_slice_of(&encoded), &again);
        assert(err == RD_OK && again.time_ms == cut.time_ms);
        assert(cut_counting(&again) == cut_counting(&cut));
        (void)history_time_show(cut.time_ms);
    }
    cut_free(&cut);
    cut_free(&again);
    buf_free(&encoded);
}

/* Each row is applied to the one before. Returns how the reading has ended. */
static enum rd_err try_stored_rows(struct resp_slice bytes) {
    struct cut_rows rows = {0};
    struct blob *value = NULL;
    enum rd_err err = cut_rows_open(&rows, bytes);
    for (int i = 0; i < MOST_ROWS && err == RD_OK && (err = cut_rows_next(&rows)) == RD_OK; i++) {
        (void)change_row_apply(&rows.change, &value);
    }
    blob_unref(value);
    cut_rows_free(&rows);
    return err;
}

static void try_sent_rows(struct resp_slice bytes) {
    struct buf parts[2] = {{0}};
    struct buf stored = {0};
    if (buf_append(&parts[0], bytes.data, bytes.len) == RD_OK) {
        parts[1] = parts[0];
        if (cut_rows_pack(parts, 2, &stored) == RD_OK) {
            const enum rd_err err = try_stored_rows(resp_slice_of(&stored));
            assert(err != RD_ECORRUPT);
        }
    }
    buf_free(&parts[0]);
    buf_free(&stored);
}

static void try_texts(struct resp_slice bytes) {
    struct buf out = {0};
    uint64_t time_ms = 0;
    (void)backup_set_decode(bytes, "folder", &out);
    buf_truncate(&out, 0);
    if (buf_append(&out, bytes.data, bytes.len) == RD_OK && buf_append(&out, "", 1) == RD_OK) {
        (void)history_time_parse((const char *)buf_data(&out), &time_ms);
        (void)history_time_parse_duration((const char *)buf_data(&out), &time_ms);
    }
    buf_free(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    if (size == 0) {
        return 0;
    }
    const struct resp_slice bytes = {data + 1, size - 1};
    switch (data[0] % 4) {
    case 0:
        try_cut(bytes);
        break;
    case 1:
        (void)try_stored_rows(bytes);
        break;
    case 2:
        try_sent_rows(bytes);
        break;
    default:
        try_texts(bytes);
    }
    return 0;
}
