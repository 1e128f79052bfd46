/* Which engine a folder has; see open.h.
 *
 * Both engines have a file data.db, and the format in its header tells them apart. So renaming that
 * one file changes the engine, and releases that know blocks only refuse the other one's folder. */
#include "store/directory/open.h"

#include <endian.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "store/block/block_file.h"
#include "store/blocks_engine/store_blocks.h"
#include "store/common/disk.h"
#include "store/common/sqlite_file.h"
#include "store/directory/missing.h"
#include "store/sqlite_engine/sqlite_survey.h"
#include "store/sqlite_engine/store_sqlite.h"
#include "store/store_engine.h"

#define HEADER_FORMAT_AT 60 /* where SQLite keeps user_version */

const char *store_engine_name(enum store_engine engine) {
    return engine == STORE_ENGINE_SQLITE ? "sqlite" : "blocks";
}

enum store_engine store_engine_named(const char *name) {
    enum store_engine engine = STORE_ENGINE_BLOCKS;
    while (engine < STORE_ENGINES && strcmp(name, store_engine_name(engine)) != 0) {
        engine++;
    }
    return engine;
}

/* Read without SQLite, which would recover the log of a killed node. 0: there is no header. */
static uint32_t format_in_header(const char *path) {
    uint32_t format = 0;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return 0;
    }
    bool whole = pread(fd, &format, sizeof format, HEADER_FORMAT_AT) == (ssize_t)sizeof format;
    close(fd);
    return whole ? be32toh(format) : 0;
}

enum store_engine store_engine_in(const char *dir, enum store_engine otherwise) {
    char path[PATH_MAX];
    uint32_t format = format_in_header(disk_path(path, dir, SQLITE_FILE_NAME));
    if (format != 0) {
        return format / SQLITE_FILE_ROWS_OFFSET == 1 ? STORE_ENGINE_SQLITE : STORE_ENGINE_BLOCKS;
    }
    return access(disk_path(path, dir, BLOCK_FILE), F_OK) == 0 ? STORE_ENGINE_BLOCKS : otherwise;
}

static const char *const watched_files[STORE_ENGINES][FILE_WATCH_MOST + 1] = {
    [STORE_ENGINE_BLOCKS] = {SQLITE_FILE_NAME, (SQLITE_FILE_NAME "-wal"), BLOCK_FILE, "journal0",
                             "journal1"},
    [STORE_ENGINE_SQLITE] = {SQLITE_FILE_NAME, (SQLITE_FILE_NAME "-wal")},
};

enum rd_err store_open(const struct store_conf *conf, struct store **out,
                       char reason[STORE_REASON_BYTES]) {
    /* SQLite's statistics of its memory cost a lock per allocation. Only the first caller of the
     * process is heard. */
    (void)sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0);
    const enum store_engine engine = store_engine_in(conf->dir, conf->engine);
    struct store *store = NULL;
    enum rd_err err = missing_check(conf->dir, engine, reason);
    if (err == RD_OK) {
        err = engine == STORE_ENGINE_SQLITE ? store_sqlite_open(conf, &store, reason)
                                            : store_blocks_open(conf, &store, reason);
    }
    if (err != RD_OK) {
        return err;
    }
    if (file_watch_begin(&store->files, conf->dir, watched_files[engine]) != RD_OK) {
        store_close(&store);
        return disk_say(RD_ENOMEM, reason, "out of memory");
    }
    *out = store;
    return RD_OK;
}

const char *store_watch_files(struct store *store) {
    const bool was_whole = store->files.missing == NULL;
    file_watch_check(&store->files);
    return was_whole ? store->files.missing : NULL;
}

enum store_engine store_engine_of(const struct store *store) {
    return store->ops->engine;
}

uint64_t store_check(const char *dir, FILE *report) {
    const enum store_engine engine = store_engine_in(dir, STORE_ENGINE_BLOCKS);
    char reason[STORE_REASON_BYTES];
    if (missing_check(dir, engine, reason) != RD_OK) {
        (void)fprintf(report, "%s\n", reason);
        return 1;
    }
    return engine == STORE_ENGINE_SQLITE ? store_sqlite_check(dir, report)
                                         : store_blocks_check(dir, report);
}
