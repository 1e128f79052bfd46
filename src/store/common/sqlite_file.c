/* What the databases of both engines have in common; see sqlite_file.h.
 *
 * 1. Whoever has the lock file locked (flock) is the only one to touch the folder. SQLite's own locks would do, but
 *    they are lost when this process closes any other descriptor of the database, and cannot say who holds them.
 * 2. The schema, the application id and the format are written in one transaction: a database has all of them or none.
 */
#include "store/common/sqlite_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "store/common/disk.h"

#define LOCK_NAME "redynamo.lock"

/* Debian's SQLite zeroes what it frees (secure_delete), which costs writes. Who copies the WAL back, and when, is decided by
 * those who write: hence no automatic checkpoint. */
static const char settings[] = "PRAGMA secure_delete=OFF;"
                               "PRAGMA cell_size_check=ON;"
                               "PRAGMA temp_store=MEMORY;"
                               "PRAGMA wal_autocheckpoint=0;";

/* What the system said to the last call that failed. sqlite3_system_errno does not know it when a COMMIT failed, the files do:
 * first the WAL, which almost all is written to. */
static int last_errno(sqlite3 *db) {
    sqlite3_file *wal = NULL;
    int number = 0;
    if (sqlite3_file_control(db, "main", SQLITE_FCNTL_JOURNAL_POINTER, &wal) == SQLITE_OK &&
        wal != NULL && wal->pMethods != NULL) {
        wal->pMethods->xFileControl(wal, SQLITE_FCNTL_LAST_ERRNO, &number);
    }
    if (number == 0) {
        sqlite3_file_control(db, "main", SQLITE_FCNTL_LAST_ERRNO, &number);
    }
    return number;
}

enum rd_err sqlite_file_error(sqlite3 *db, int rc) {
    switch (rc & 0xff) {
    case SQLITE_OK:
    case SQLITE_ROW:
    case SQLITE_DONE:
        return RD_OK;
    case SQLITE_NOMEM:
        return RD_ENOMEM;
    case SQLITE_FULL:
        return RD_EFULL;
    case SQLITE_CORRUPT:
    case SQLITE_NOTADB:
        return RD_ECORRUPT;
    case SQLITE_TOOBIG:
        return RD_ETOOBIG;
    case SQLITE_BUSY:
    case SQLITE_LOCKED:
        return RD_EEXIST;
    case SQLITE_IOERR:
        /* The index of the log could not grow. SQLite keeps no errno of that in a COMMIT. */
        if (rc == SQLITE_IOERR_SHMSIZE) {
            return RD_EFULL;
        }
        return rc == SQLITE_IOERR_NOMEM ? RD_ENOMEM : disk_errno(last_errno(db));
    default:
        return RD_EIO;
    }
}

enum rd_err sqlite_file_run(sqlite3 *db, const char *sql) {
    return sqlite_file_error(db, sqlite3_exec(db, sql, NULL, NULL, NULL));
}

enum rd_err sqlite_file_prepare(sqlite3 *db, sqlite3_stmt **out, const char *sql) {
    return sqlite_file_error(db,
                             sqlite3_prepare_v3(db, sql, -1, SQLITE_PREPARE_PERSISTENT, out, NULL));
}

int sqlite_file_bind(sqlite3_stmt *stmt, int index, const void *bytes, size_t len) {
    return sqlite3_bind_blob64(stmt, index, len == 0 ? "" : bytes, len, SQLITE_STATIC);
}

int sqlite_file_step(sqlite3_stmt *stmt) {
    int rc = sqlite3_step(stmt);
    sqlite3_reset(stmt);
    return rc;
}

enum rd_err sqlite_file_finish(sqlite3_stmt *stmt, int rc) {
    return sqlite_file_error(sqlite3_db_handle(stmt),
                             rc == SQLITE_OK ? sqlite_file_step(stmt) : rc);
}

enum rd_err sqlite_file_next(sqlite3_stmt *stmt) {
    int rc = sqlite3_step(stmt);
    return rc == SQLITE_DONE ? RD_ENOTFOUND : sqlite_file_error(sqlite3_db_handle(stmt), rc);
}

struct resp_slice sqlite_file_column(sqlite3_stmt *stmt, int column) {
    const uint8_t *bytes = sqlite3_column_blob(stmt, column);
    return bytes == NULL ? (struct resp_slice){(const uint8_t *)"", 0}
                         : (struct resp_slice){bytes, (size_t)sqlite3_column_bytes(stmt, column)};
}

void sqlite_file_bind_time(sqlite3_stmt *stmt, int index, uint64_t ms) {
    if (ms == 0) {
        sqlite3_bind_null(stmt, index);
    } else {
        sqlite3_bind_int64(stmt, index, ms > INT64_MAX ? INT64_MAX : (int64_t)ms);
    }
}

uint64_t sqlite_file_check(sqlite3 *db, FILE *report) {
    sqlite3_stmt *stmt;
    uint64_t problems = 0;
    int rc = sqlite3_prepare_v2(db, "PRAGMA integrity_check", -1, &stmt, NULL);
    while (rc == SQLITE_OK || rc == SQLITE_ROW) {
        rc = sqlite3_step(stmt);
        const char *text = rc == SQLITE_ROW ? (const char *)sqlite3_column_text(stmt, 0) : NULL;
        if (text != NULL && strcmp(text, "ok") != 0) {
            fprintf(report, SQLITE_FILE_NAME ": structure: %s\n", text);
            problems++;
        }
    }
    if (rc != SQLITE_DONE) {
        fprintf(report, SQLITE_FILE_NAME ": %s\n",
                rc == SQLITE_NOMEM ? "out of memory" : sqlite3_errmsg(db));
        problems++;
    }
    sqlite3_finalize(stmt);
    return problems;
}

enum rd_err sqlite_file_number(sqlite3 *db, const char *sql, sqlite3_int64 *out) {
    sqlite3_stmt *stmt;
    int rc = sqlite3_prepare_v2(db, sql, -1, &stmt, NULL);
    if (rc != SQLITE_OK) {
        return sqlite_file_error(db, rc);
    }
    rc = sqlite3_step(stmt);
    enum rd_err err = rc == SQLITE_DONE ? RD_EIO : sqlite_file_error(db, rc);
    if (rc == SQLITE_ROW) {
        *out = sqlite3_column_int64(stmt, 0);
    }
    sqlite3_finalize(stmt);
    return err;
}

/* ---- the lock -------------------------------------------------------------------------------------- */

static enum rd_err lock_held(int fd, const char *dir, char *reason) {
    char pid[24] = "";
    ssize_t len = pread(fd, pid, sizeof pid - 1, 0);
    pid[len > 0 ? len : 0] = 0;
    pid[strcspn(pid, "\n")] = 0;
    return disk_say(RD_EEXIST, reason, "the store in %s is in use by another process (pid %s)", dir,
                    pid[0] == 0 ? "unknown" : pid);
}

/* An open store locks its folder too (file_watch.h), since people delete lock files. */
static bool is_folder_locked(const char *dir) {
    const int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    const bool is_locked = flock(fd, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
    close(fd);
    return is_locked;
}

enum rd_err sqlite_dir_lock(const char *dir, int *out, char reason[STORE_REASON_BYTES]) {
    struct stat st;
    if (stat(dir, &st) != 0) {
        return disk_say(RD_ECONF, reason, "cannot use the folder %s: %s", dir, strerror(errno));
    }
    if (!S_ISDIR(st.st_mode)) {
        return disk_say(RD_ECONF, reason, "cannot use %s: it is no folder", dir);
    }
    char *path = sqlite3_mprintf("%s/" LOCK_NAME, dir);
    if (path == NULL) {
        return disk_say(RD_ENOMEM, reason, "out of memory");
    }
    /* The file is overwritten below, by root if a tool runs: a link could lead anywhere. */
    int fd = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    sqlite3_free(path);
    if (fd < 0) {
        return disk_say(disk_errno(errno), reason, "cannot open %s/" LOCK_NAME ": %s", dir,
                        strerror(errno));
    }
    if (flock(fd, LOCK_EX | LOCK_NB) != 0) {
        enum rd_err err = errno == EWOULDBLOCK
                              ? lock_held(fd, dir, reason)
                              : disk_say(RD_EIO, reason, "cannot lock %s/" LOCK_NAME ": %s", dir,
                                         strerror(errno));
        close(fd);
        return err;
    }
    if (is_folder_locked(dir)) {
        const enum rd_err err = lock_held(fd, dir, reason);
        close(fd);
        return err;
    }
    /* The pid is for the message above only: on a full disk it is missing, no more. */
    char pid[24];
    int len = snprintf(pid, sizeof pid, "%ld\n", (long)getpid());
    if (ftruncate(fd, 0) != 0 || pwrite(fd, pid, (size_t)len, 0) != len) {
        errno = 0;
    }
    *out = fd;
    return RD_OK;
}

/* SQLite syncs the folder for its journals only. */
/* ---- a file ---------------------------------------------------------------------------------------- */

/* SQLite answers with the mode it is in, and no error, if it cannot change it. */
static enum rd_err use_wal(sqlite3 *db) {
    sqlite3_stmt *stmt;
    int rc = sqlite3_prepare_v2(db, "PRAGMA journal_mode=WAL", -1, &stmt, NULL);
    if (rc != SQLITE_OK) {
        return sqlite_file_error(db, rc);
    }
    rc = sqlite3_step(stmt);
    enum rd_err err = sqlite_file_error(db, rc);
    if (rc == SQLITE_ROW) {
        const unsigned char *mode = sqlite3_column_text(stmt, 0);
        err = mode == NULL ? RD_ENOMEM : strcmp((const char *)mode, "wal") == 0 ? RD_OK : RD_EIO;
    }
    sqlite3_finalize(stmt);
    return err;
}

/* Puts tables, application id and format into an empty file, in one transaction. */
static enum rd_err fill(sqlite3 *db, const struct sqlite_file_spec *spec) {
    char *sql = sqlite3_mprintf("BEGIN IMMEDIATE; %s PRAGMA application_id=%d;"
                                "PRAGMA user_version=%d; COMMIT;",
                                spec->schema, SQLITE_FILE_APPLICATION_ID,
                                spec->format_offset + SQLITE_FILE_FORMAT);
    if (sql == NULL) {
        return RD_ENOMEM;
    }
    enum rd_err err = sqlite_file_run(db, sql);
    sqlite3_free(sql);
    if (err != RD_OK && !sqlite3_get_autocommit(db)) {
        (void)sqlite_file_run(db, "ROLLBACK");
    }
    return err;
}

/* SQLite calls a full disk a full database, or an I/O error. */
static const char *why(sqlite3 *db, enum rd_err err) {
    return err == RD_EFULL ? "the disk is full" : sqlite3_errmsg(db);
}

/* Is this our database, in a format that we know? */
static enum rd_err identify(sqlite3 *db, const char *path, int offset, bool *fresh, char *reason) {
    int oldest = offset == 0 ? SQLITE_FILE_OLDEST_FORMAT : offset + SQLITE_FILE_FORMAT;
    int newest = offset == 0 ? SQLITE_FILE_NEWEST_FORMAT : oldest + SQLITE_FILE_LEVELS - 1;
    sqlite3_int64 id = 0;
    sqlite3_int64 format = 0;
    sqlite3_int64 tables = 0;
    enum rd_err err = sqlite_file_number(db, "PRAGMA application_id", &id);
    if (err == RD_OK) {
        err = sqlite_file_number(db, "PRAGMA user_version", &format);
    }
    if (err == RD_OK) {
        err = sqlite_file_number(db, "SELECT count(*) FROM sqlite_master", &tables);
    }
    if (err == RD_EEXIST) {
        return disk_say(err, reason, "%s is open in another program", path);
    }
    if (err != RD_OK) {
        return disk_say(err, reason, "cannot read %s: %s", path, why(db, err));
    }
    *fresh = id == 0 && format == 0 && tables == 0;
    if (*fresh) {
        return RD_OK;
    }
    if (id != SQLITE_FILE_APPLICATION_ID) {
        return disk_say(RD_ECONF, reason, "%s is the database of another program", path);
    }
    if (format < oldest || format > newest) {
        return disk_say(RD_ECONF, reason,
                        "%s has format %lld, this release reads only %d to %d: start %s one", path,
                        format, oldest, newest, format > newest ? "a newer" : "an older");
    }
    return RD_OK;
}

/* SQLite maps the index of the log. With copy-on-write even a reader's store to it needs disk
 * space, and is a SIGBUS if there is none. Files that exist may have locks, and are left alone. */
static void avoid_copying(const struct sqlite_file_spec *spec) {
    char index[NAME_MAX];
    snprintf(index, sizeof index, "%s-shm", spec->name);
    disk_avoid_copying(spec->dir, index, true);
    if (spec->is_in_place) {
        disk_avoid_copying(spec->dir, spec->name, true);
    }
}

/* Only in WAL mode: SQLite removes the log of an empty database. */
static void avoid_copying_log(const struct sqlite_file_spec *spec) {
    char log[NAME_MAX];
    if (spec->is_in_place) {
        snprintf(log, sizeof log, "%s-wal", spec->name);
        disk_avoid_copying(spec->dir, log, false);
    }
}

/* Page size and mode are fixed before the first table; what is new is on disk before anyone relies on it. */
static enum rd_err create(const struct sqlite_file_spec *spec, sqlite3 *db) {
    char size[64];
    sqlite3_snprintf(sizeof size, size, "PRAGMA page_size=%d; PRAGMA synchronous=FULL;",
                     spec->page_bytes);
    enum rd_err err = sqlite_file_run(db, size);
    if (err == RD_OK) {
        err = use_wal(db);
    }
    if (err == RD_OK) {
        avoid_copying_log(spec);
        err = fill(db, spec);
    }
    return err == RD_OK ? disk_sync_dir(spec->dir) : err;
}

enum rd_err sqlite_file_format(sqlite3 *db, int *out) {
    sqlite3_int64 format = 0;
    enum rd_err err = sqlite_file_number(db, "PRAGMA user_version", &format);
    if (err == RD_OK) {
        *out = (int)format;
    }
    return err;
}

enum rd_err sqlite_file_raise_format(sqlite3 *db, int format) {
    int before = 0;
    enum rd_err err = sqlite_file_format(db, &before);
    if (err != RD_OK || before >= format) {
        return err;
    }
    char sql[80];
    sqlite3_snprintf(sizeof sql, sql, "PRAGMA synchronous=FULL; PRAGMA user_version=%d;", format);
    return sqlite_file_run(db, sql);
}

static enum rd_err prepare_to_serve(const struct sqlite_file_spec *spec, sqlite3 *db, bool fresh) {
    enum rd_err err = sqlite_file_run(db, settings);
    if (err == RD_OK && fresh) {
        err = create(spec, db);
    }
    if (err == RD_OK) {
        err = use_wal(db);
    }
    if (err == RD_OK) {
        avoid_copying_log(spec);
        /* Older releases would not understand what is written from now on. */
        err = sqlite_file_raise_format(db, SQLITE_FILE_FORMAT);
    }
    /* Somebody else may be writing: better to hear of it now. */
    return err == RD_OK ? sqlite_file_run(db, "BEGIN IMMEDIATE; COMMIT;") : err;
}

static enum rd_err set_up(const struct sqlite_file_spec *spec, enum sqlite_file_use use,
                          sqlite3 *db, const char *path, char *reason) {
    bool fresh = false;
    enum rd_err err = RD_OK;
    sqlite3_extended_result_codes(db, 1);
    sqlite3_busy_timeout(db, spec->wait_ms);
    if (use == SQLITE_FILE_INSPECT) {
        /* Before the first read: then SQLite keeps the index of the WAL in memory, and there is no -shm file. */
        err = sqlite_file_run(db, "PRAGMA locking_mode=EXCLUSIVE;");
    }
    if (err != RD_OK) {
        return disk_say(err, reason, "cannot prepare %s: %s", path, sqlite3_errmsg(db));
    }
    err = identify(db, path, spec->format_offset, &fresh, reason);
    if (err != RD_OK) {
        return err;
    }
    if (use == SQLITE_FILE_INSPECT) {
        int rc = sqlite3_db_config(db, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, NULL);
        err = rc == SQLITE_OK ? RD_OK : RD_EIO;
    } else if (use == SQLITE_FILE_SHARE) {
        err = sqlite_file_run(db, settings);
    } else {
        err = prepare_to_serve(spec, db, fresh);
    }
    if (err == RD_EEXIST) {
        return disk_say(err, reason, "%s is open in another program", path);
    }
    return err == RD_OK ? RD_OK
                        : disk_say(err, reason, "cannot prepare %s: %s", path, why(db, err));
}

/* The log of a process that was killed: what is in it counts, so it must be on disk before SQLite, which only syncs it, writes over the database. On a disk
 * that is full, and cannot write over what it has, there is only that sync. */
enum rd_err sqlite_file_settle_log(const char *path, char reason[STORE_REASON_BYTES]) {
    char *log = sqlite3_mprintf("%s-wal", path);
    int fd = log == NULL ? -1 : open(log, O_RDWR | O_CLOEXEC);
    enum rd_err err = log == NULL ? RD_ENOMEM : fd >= 0 || errno == ENOENT ? RD_OK : RD_EIO;
    if (fd >= 0) {
        err = disk_write_again(fd, 0, UINT64_MAX);
        err = (err == RD_OK || err == RD_EFULL) && fdatasync(fd) != 0 ? disk_errno(errno) : err;
    }
    if (err != RD_OK && err != RD_EFULL) {
        (void)disk_say(err, reason, "cannot write %s-wal: %s", path, strerror(errno));
    }
    if (fd >= 0) {
        close(fd);
    }
    sqlite3_free(log);
    return err;
}

enum rd_err sqlite_file_open(const struct sqlite_file_spec *spec, enum sqlite_file_use use,
                             sqlite3 **out, char reason[STORE_REASON_BYTES]) {
    sqlite3 *db = NULL;
    char *path = sqlite3_mprintf("%s/%s", spec->dir, spec->name);
    if (path == NULL) {
        return disk_say(RD_ENOMEM, reason, "out of memory");
    }
    int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX;
    flags |= use == SQLITE_FILE_SERVE ? SQLITE_OPEN_CREATE : 0;
    enum rd_err err = use == SQLITE_FILE_SERVE ? sqlite_file_settle_log(path, reason) : RD_OK;
    if (err != RD_OK && err != RD_EFULL) {
        sqlite3_free(path);
        return err;
    }
    bool fresh = access(path, F_OK) != 0;
    if (use == SQLITE_FILE_SERVE) {
        avoid_copying(spec);
    }
    int rc = sqlite3_open_v2(path, &db, flags, spec->vfs);
    if (fresh) { /* SQLite lets all read it. What it makes beside it gets the same rights */
        (void)chmod(path, 0600);
    }
    err = sqlite_file_error(db, rc);
    if (rc == SQLITE_OK) {
        err = set_up(spec, use, db, path, reason);
    } else {
        err = disk_say(err, reason, "cannot open %s: %s", path,
                       db == NULL ? "out of memory" : sqlite3_errmsg(db));
    }
    sqlite3_free(path);
    if (err != RD_OK) {
        sqlite_file_close(&db);
        return err;
    }
    *out = db;
    return RD_OK;
}

/* A log that stayed behind would be taken for that of the other database. */
enum rd_err sqlite_file_replace(const char *dir, const char *path,
                                char reason[STORE_REASON_BYTES]) {
    char old[PATH_MAX];
    char log[PATH_MAX + 8];
    const char *const both[] = {disk_path(old, dir, SQLITE_FILE_NAME), path};
    for (size_t i = 0; i < 2; i++) {
        snprintf(log, sizeof log, "%s-wal", both[i]);
        if (access(log, F_OK) == 0) {
            return disk_say(RD_EEXIST, reason,
                            "%s still has a write-ahead log: it is open in another program, or the "
                            "disk is full",
                            both[i]);
        }
    }
    enum rd_err err = disk_sync_dir(dir);
    if (err == RD_OK) {
        err = rename(path, old) == 0 ? disk_sync_dir(dir) : disk_errno(errno);
    }
    return err == RD_OK ? RD_OK
                        : disk_say(err, reason, "cannot replace %s: %s", old, strerror(errno));
}

void sqlite_file_close(sqlite3 **db) {
    int rc = sqlite3_close(*db);
    /* SQLITE_BUSY would mean a statement that was not finalized: a leak of the whole connection. */
    if (rc != SQLITE_OK) {
        fprintf(stderr, "store: cannot close a database: %s\n", sqlite3_errstr(rc));
    }
    *db = NULL;
}
