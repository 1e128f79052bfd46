/* Sorting rows into runs; see row_sorter.h. */
#include "tools/backup/row_sorter.h"

#include <stdlib.h>

struct entry {
    uint64_t place;
    struct resp_slice bytes; /* of the row, among the gathered ones */
};

static struct block_row row_of(const struct entry *entry) {
    struct resp_slice bytes = entry->bytes;
    struct block_row row = {0};
    (void)backup_row_take(&bytes, &row); /* it was read before */
    return row;
}

static int compare_rows(const struct entry *a, const struct entry *b) {
    if (a->place != b->place) {
        return a->place < b->place ? -1 : 1;
    }
    const struct block_row row_a = row_of(a);
    const struct block_row row_b = row_of(b);
    return backup_row_compare(&row_a, &row_b);
}

/* The last version of a row comes first. */
static int compare_entries(const void *left, const void *right) {
    const struct entry *a = left;
    const struct entry *b = right;
    int order = compare_rows(a, b);
    return order != 0 ? order : (a->bytes.data < b->bytes.data) - (a->bytes.data > b->bytes.data);
}

/* Appends a struct entry for each row. */
static enum rd_err list_rows(const struct buf *rows, struct buf *entries) {
    struct resp_slice rest = {buf_data(rows), buf_len(rows)};
    enum rd_err err = RD_OK;
    while (err == RD_OK && rest.len > 0) {
        const uint8_t *from = rest.data;
        struct block_row row;
        err = backup_row_take(&rest, &row);
        if (err == RD_OK) {
            const struct entry entry = {row.place, {from, (size_t)(rest.data - from)}};
            err = buf_append(entries, &entry, sizeof entry);
        }
    }
    return err;
}

/* The rows of a snapshot come in order. */
static bool is_sorted(const struct entry *entries, size_t count) {
    size_t i = 1;
    while (i < count && compare_entries(&entries[i - 1], &entries[i]) < 0) {
        i++;
    }
    return i >= count;
}

static enum rd_err write_run(struct row_sorter *sorter, struct entry *entries, size_t count) {
    struct run *runs = realloc(sorter->runs, (sorter->run_count + 1) * sizeof *runs);
    if (runs == NULL) {
        return RD_ENOMEM;
    }
    sorter->runs = runs;
    uint64_t at = sorter->run_count == 0 ? 0 : runs[sorter->run_count - 1].to;
    struct run_writer writer = {.run = {sorter->fd, at, at, 0, "the temporary file"}};
    enum rd_err err = RD_OK;
    if (!is_sorted(entries, count)) {
        qsort(entries, count, sizeof *entries, compare_entries);
    }
    for (size_t i = 0; i < count && err == RD_OK; i++) {
        if (i == 0 || compare_rows(&entries[i - 1], &entries[i]) != 0) {
            const struct block_row row = row_of(&entries[i]);
            err = run_write(&writer, &row);
        }
    }
    err = run_end(&writer, err);
    runs[sorter->run_count++] = writer.run;
    return err;
}

enum rd_err row_sorter_flush(struct row_sorter *sorter) {
    struct buf entries = {0};
    enum rd_err err = list_rows(&sorter->rows, &entries);
    if (err == RD_OK && entries.base != NULL) {
        err = write_run(sorter, (void *)entries.base, buf_len(&entries) / sizeof(struct entry));
    }
    buf_free(&entries);
    buf_truncate(&sorter->rows, 0);
    return err;
}

enum rd_err row_sorter_add(struct row_sorter *sorter, struct resp_slice rows) {
    enum rd_err err = rows.len == 0 ? RD_OK : buf_append(&sorter->rows, rows.data, rows.len);
    bool is_enough = buf_len(&sorter->rows) >= sorter->run_bytes;
    return err == RD_OK && is_enough ? row_sorter_flush(sorter) : err;
}

void row_sorter_free(struct row_sorter *sorter) {
    free(sorter->runs);
    buf_free(&sorter->rows);
}
