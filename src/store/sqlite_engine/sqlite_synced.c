/* Finding damage in SQLite's write-ahead log; see sqlite_synced.h. */
#include "store/sqlite_engine/sqlite_synced.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "store/common/disk.h"

#define LOG_HEADER_BYTES 32
#define FRAME_HEADER_BYTES 24
#define PART_BYTES ((size_t)16) /* of a mark: the prefix, and each count */
#define MARK_BYTES (3 * PART_BYTES)

/* True if the frame has a mark with the prefix of `least`, and with its count or a higher one. */
static bool has_mark(const char *frame, size_t len, const char least[2 * PART_BYTES]) {
    const char *mark = memmem(frame, len - 2 * PART_BYTES, least, PART_BYTES);
    return mark != NULL && memcmp(mark + PART_BYTES, mark + 2 * PART_BYTES, PART_BYTES) == 0 &&
           mark[PART_BYTES] == '0' && memcmp(mark, least, 2 * PART_BYTES) >= 0;
}

static enum rd_err find_mark(const char *path, size_t frame_bytes, const char *least, bool *out) {
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return errno == ENOENT ? RD_OK : RD_EIO; /* a copy made by VACUUM INTO has no log */
    }
    char *frame = malloc(frame_bytes);
    ssize_t got = 0;
    for (off_t at = LOG_HEADER_BYTES;
         frame != NULL && !*out &&
         (got = pread(fd, frame, frame_bytes, at)) == (ssize_t)frame_bytes;
         at += got) {
        *out = has_mark(frame, frame_bytes, least);
    }
    enum rd_err err = frame == NULL ? RD_ENOMEM : got < 0 ? RD_EIO : RD_OK;
    close(fd);
    free(frame);
    return err;
}

enum rd_err synced_look(sqlite3 *db, size_t page_bytes, bool *out) {
    sqlite3_stmt *stmt = NULL;
    enum rd_err err = sqlite_file_prepare(
        db, &stmt, "SELECT printf('%.16s%016d', mark, count + 2) FROM synced_commits");
    err = err == RD_OK ? sqlite_file_next(stmt) : err;
    const struct resp_slice least = sqlite_file_column(stmt, 0);
    *out = false;
    if (err == RD_OK && least.len == 2 * PART_BYTES) {
        err = find_mark(sqlite3_filename_wal(sqlite3_db_filename(db, "main")),
                        FRAME_HEADER_BYTES + page_bytes, (const char *)least.data, out);
    } else if (err == RD_OK || err == RD_ENOTFOUND) {
        err = RD_ECORRUPT;
    }
    sqlite3_finalize(stmt);
    if (*out) {
        sqlite3_db_config(db, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, NULL);
    }
    return err;
}

/* The mark of the commit that comes `ahead` after the last synced one. False: it cannot be read. */
static bool read_mark(sqlite3 *db, int ahead, char out[MARK_BYTES]) {
    static const char sql[] =
        "SELECT printf('%.16s%016d%016d', mark, count + ?1, count + ?1) FROM synced_commits";
    sqlite3_stmt *stmt = NULL;
    const bool found = sqlite_file_prepare(db, &stmt, sql) == RD_OK &&
                       sqlite3_bind_int(stmt, 1, ahead) == SQLITE_OK &&
                       sqlite_file_next(stmt) == RD_OK &&
                       sqlite_file_column(stmt, 0).len == MARK_BYTES;
    if (found) {
        memcpy(out, sqlite_file_column(stmt, 0).data, MARK_BYTES);
    }
    sqlite3_finalize(stmt);
    return found;
}

void synced_note(sqlite3 *db, const char *dir) {
    char mark[MARK_BYTES];
    if (!read_mark(db, 0, mark)) {
        return;
    }
    const int fd = disk_open_like(dir, SYNCED_FILE, SQLITE_FILE_NAME);
    if (fd >= 0) {
        (void)disk_write(fd, mark, sizeof mark, 0);
        close(fd);
    }
}

bool synced_is_behind(sqlite3 *db, const char *dir) {
    char path[PATH_MAX];
    char noted[MARK_BYTES];
    char next[MARK_BYTES];
    const int fd = open(disk_path(path, dir, SYNCED_FILE), O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    const bool is_behind = pread(fd, noted, sizeof noted, 0) == (ssize_t)sizeof noted &&
                           read_mark(db, 1, next) && has_mark(noted, sizeof noted, next);
    close(fd);
    if (is_behind) {
        sqlite3_db_config(db, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, NULL);
    }
    return is_behind;
}
