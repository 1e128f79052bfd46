/* Finding damage in SQLite's write-ahead log; see sqlite_synced.h. */
#include "store/sqlite_engine/sqlite_synced.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#define LOG_HEADER_BYTES 32
#define FRAME_HEADER_BYTES 24
#define PART_BYTES ((size_t)16) /* of a mark: the prefix, and each count */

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
