/* One row out of a store that is not opened for it.
 *
 * The table has it, or a journal, and then the newest record does. What is in the journals is not
 * put together as a start does it: for one row the order of the records is enough. */
#include "store/directory/peek.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "store/common/sqlite_file.h"
#include "store/directory/open.h"
#include "store/journal/journal.h"
#include "store/journal/record.h"
#include "store/sqlite_engine/store_sqlite.h"
#include "store/table/table.h"

struct found {
    struct blob *value; /* a reference; NULL: none, or erased */
    uint64_t seq;       /* of the record that said so; 0: the table did */
};

static enum rd_err look_in_record(const struct journal_record *record, const struct store_key *at,
                                  struct found *found) {
    struct record_reader reader;
    struct record_row row;
    enum rd_err err = record_open(record->bytes, record->len, &reader);
    while (err == RD_OK && record_next(&reader, &row)) {
        const struct mem_put *put = &row.put;
        if (put->at.space != at->space || put->at.key_len != at->key_len ||
            memcmp(put->at.key, at->key, at->key_len) != 0 || record->seq < found->seq) {
            continue;
        }
        struct blob *value = NULL;
        if (put->value != NULL) {
            err = blob_new(put->value, put->value_len, &value);
        }
        if (err == RD_OK) {
            blob_unref(found->value);
            *found = (struct found){value, record->seq};
        }
    }
    return err;
}

static enum rd_err look_in_journal(const char *dir, unsigned index, uint64_t merged,
                                   const struct store_key *at, struct found *found) {
    char reason[STORE_REASON_BYTES];
    const struct journal_conf conf = {.dir = dir, .index = index, .inspect = true};
    struct journal journal;
    struct journal_record record;
    enum rd_err err = journal_open(&conf, &journal, reason);
    if (err == RD_OK) {
        struct journal_reader reader = journal_read(&journal, merged);
        while (err == RD_OK && (err = journal_next(&reader, &record)) == RD_OK) {
            err = look_in_record(&record, at, found);
        }
        journal_read_end(&reader);
    }
    journal_close(&journal);
    return err == RD_ENOTFOUND ? RD_OK : err;
}

static enum rd_err look(const char *dir, enum sqlite_file_use use, const struct store_key *at,
                        struct found *found) {
    char reason[STORE_REASON_BYTES];
    struct table table = {.fd = -1};
    struct row_value row = {0};
    uint64_t merged = 0;
    enum rd_err err = table_open_without_objects(dir, NULL, use, &table, reason);
    if (err != RD_OK) {
        return err;
    }
    err = catalogue_merged(&table.catalogue, &merged);
    if (err == RD_OK) {
        err = table_get(&table, at, row_place(at), true, &row);
        found->value = err == RD_OK ? row.value : NULL;
        err = err == RD_ENOTFOUND ? RD_OK : err;
    }
    for (unsigned i = 0; i < 2 && err == RD_OK; i++) {
        err = look_in_journal(dir, i, merged, at, found);
    }
    table_close(&table);
    return err;
}

enum rd_err store_peek_meta(const char *dir, const char *name, struct blob **out) {
    char path[4096], reason[STORE_REASON_BYTES];
    const struct store_key at = {.space = STORE_META, .key = name, .key_len = strlen(name)};
    struct found found = {0};
    int lock = -1;
    snprintf(path, sizeof path, "%s/" CATALOGUE_FILE, dir);
    if (access(path, F_OK) != 0) {
        return RD_ENOTFOUND;
    }
    enum rd_err err = sqlite_dir_lock(dir, &lock, reason);
    bool running = err == RD_EEXIST; /* a node has it */
    if (err == RD_OK || running) {
        err = store_engine_in(dir, STORE_ENGINE_BLOCKS) == STORE_ENGINE_SQLITE
                  ? store_sqlite_peek(dir, running, &at, &found.value)
                  : look(dir, running ? SQLITE_FILE_SHARE : SQLITE_FILE_INSPECT, &at, &found);
    }
    if (lock >= 0) {
        close(lock);
    }
    if (err == RD_OK && found.value == NULL) {
        err = RD_ENOTFOUND;
    }
    if (err != RD_OK) {
        blob_unref(found.value);
        return err;
    }
    *out = found.value;
    return RD_OK;
}
