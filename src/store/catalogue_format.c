/* The format of a catalogue; see catalogue_format.h. */
#include "store/catalogue_format.h"

#include <stdio.h>

static_assert(SQLITE_FILE_FORMAT + SQLITE_FILE_RUNS_OFFSET > SQLITE_FILE_NEWEST_FORMAT,
              "a further level needs numbers above those that mean runs");

enum rd_err catalogue_format(struct catalogue *catalogue, struct catalogue_format *out) {
    int number = 0;
    enum rd_err err = sqlite_file_format(catalogue->db, &number);
    if (err == RD_OK) {
        const int above = number > SQLITE_FILE_FORMAT ? number - SQLITE_FILE_FORMAT : 0;
        *out = (struct catalogue_format){.level = (unsigned)(above % SQLITE_FILE_RUNS_OFFSET),
                                         .has_runs = above >= SQLITE_FILE_RUNS_OFFSET,
                                         .is_dense = above >= SQLITE_FILE_DENSE_OFFSET};
    }
    return err;
}

enum rd_err catalogue_put_format(struct catalogue *catalogue, struct catalogue_format format) {
    const unsigned runs = format.is_dense ? SQLITE_FILE_DENSE_OFFSET : SQLITE_FILE_RUNS_OFFSET;
    char sql[40];
    (void)snprintf(sql, sizeof sql, "PRAGMA user_version=%u",
                   SQLITE_FILE_FORMAT + format.level + (format.has_runs ? runs : 0));
    return sqlite_file_run(catalogue->db, sql);
}

/* The number is read inside the transaction, since a merge may change it too. */
enum rd_err catalogue_raise_level(struct catalogue *catalogue, unsigned level) {
    struct catalogue_format format = {0};
    catalogue_rollback(catalogue); /* if the last attempt could not even do that */
    enum rd_err err = sqlite_file_run(catalogue->db, "PRAGMA synchronous=FULL");
    err = err == RD_OK ? catalogue_begin(catalogue) : err;
    err = err == RD_OK ? catalogue_format(catalogue, &format) : err;
    if (err == RD_OK && format.level < level) {
        format.level = level;
        err = catalogue_put_format(catalogue, format);
    }
    err = err == RD_OK ? catalogue_commit(catalogue) : err;
    if (err != RD_OK) {
        catalogue_rollback(catalogue);
    }
    return err;
}
