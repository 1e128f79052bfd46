/* Writing and reading the logs of a history; see cut_log.h. */
#include "tools/history/cut_log.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/bounds.h"
#include "base/hash.h"
#include "store/common/disk.h"
#include "tools/backup/backup_folder.h"
#include "tools/backup/row_run.h"

#define KIND BACKUP_LOG_KIND
#define FORMAT KIND "1\n"
#define FORMAT_BYTES (sizeof FORMAT - 1)
#define HEADER_BYTES (FORMAT_BYTES + 16)

#define MARKER "\ncut"
enum {
    MARKER_BYTES = 4,
    ROWS_LEN_AT = 8,
    ROWS_CHECKSUM_AT = 16,
    CHECKSUM_AT = 24,
    HEAD_BYTES = 32
};

#define MOST_CUT_BYTES ((uint32_t)1 << 20)
#define SEARCH_BYTES 16384
#define KEPT_BYTES ((size_t)16 << 20)

static uint64_t checksum(unsigned number, uint64_t at, const uint8_t *bytes, size_t len) {
    return hash_xxh64(bytes, len, ((uint64_t)number << 40) + at);
}

/* Of a head and the cut behind it. Its own place is set to 0 for that. */
static uint64_t head_checksum(unsigned number, uint64_t at, uint8_t *head, size_t len) {
    bytes_put_u64(head + CHECKSUM_AT, 0);
    return checksum(number, at, head, len);
}

/* ---- writing --------------------------------------------------------------------------------- */

static enum rd_err cannot_write(const char *folder, enum rd_err err, char *reason) {
    return disk_say(err, reason, "cannot write to %s: %s", folder,
                    err == RD_ENOMEM ? rd_err_text(err) : strerror(errno));
}

/* The file gets its name when it has its header. */
enum rd_err cut_log_begin(struct log_writer *writer, char reason[STORE_REASON_BYTES]) {
    char unfinished[PATH_MAX];
    char path[PATH_MAX];
    uint8_t header[HEADER_BYTES] = FORMAT;
    const unsigned number = writer->number + 1;
    bytes_put_u64(header + FORMAT_BYTES, writer->bytes);
    bytes_put_u64(header + FORMAT_BYTES + 8, checksum(number, 0, header, FORMAT_BYTES + 8));
    backup_folder_path(path, writer->folder, number, BACKUP_LOG_SUFFIX);
    (void)unlink(disk_path(unfinished, writer->folder, "unfinished"));
    const int fd = open(unfinished, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0 || disk_write(fd, header, sizeof header, 0) != RD_OK || fsync(fd) != 0 ||
        rename(unfinished, path) != 0 || disk_sync_dir(writer->folder) != RD_OK) {
        const enum rd_err err = cannot_write(writer->folder, disk_errno(errno), reason);
        if (fd >= 0) {
            close(fd);
        }
        return err;
    }
    if (writer->fd >= 0) {
        close(writer->fd);
    }
    *writer = (struct log_writer){writer->folder, fd, number, sizeof header};
    return RD_OK;
}

static enum rd_err make_head(const struct log_writer *writer, const struct cut *cut,
                             struct resp_slice rows, struct buf *head) {
    const uint8_t blank[HEAD_BYTES] = MARKER;
    enum rd_err err = buf_append(head, blank, sizeof blank);
    err = err == RD_OK ? cut_encode(cut, head) : err;
    if (err == RD_OK) {
        uint8_t *bytes = head->base;
        bytes_put_u32(bytes + MARKER_BYTES, (uint32_t)(buf_len(head) - HEAD_BYTES));
        bytes_put_u64(bytes + ROWS_LEN_AT, rows.len);
        bytes_put_u64(bytes + ROWS_CHECKSUM_AT,
                      checksum(writer->number, writer->bytes, rows.data, rows.len));
        bytes_put_u64(bytes + CHECKSUM_AT,
                      head_checksum(writer->number, writer->bytes, bytes, buf_len(head)));
    }
    return err;
}

enum rd_err cut_log_append(struct log_writer *writer, const struct cut *cut, struct resp_slice rows,
                           char reason[STORE_REASON_BYTES]) {
    struct buf head = {0};
    enum rd_err err = make_head(writer, cut, rows, &head);
    const uint64_t rows_at = writer->bytes + buf_len(&head);
    err =
        err == RD_OK ? disk_write(writer->fd, buf_data(&head), buf_len(&head), writer->bytes) : err;
    err = err == RD_OK ? disk_write(writer->fd, rows.data, rows.len, rows_at) : err;
    if (err == RD_OK && fdatasync(writer->fd) != 0) {
        err = disk_errno(errno);
    }
    if (err == RD_OK) {
        writer->bytes = rows_at + rows.len;
    } else {
        (void)cannot_write(writer->folder, err, reason);
    }
    buf_free(&head);
    return err;
}

/* ---- reading a record ------------------------------------------------------------------------ */

static enum rd_err read_bytes(struct log_reader *reader, uint64_t at, uint64_t len, uint8_t **out) {
    if (at > reader->size || len > reader->size - at || len > SIZE_MAX / 2) {
        return RD_ECORRUPT;
    }
    buf_reset(&reader->bytes, KEPT_BYTES);
    const enum rd_err err = buf_reserve(&reader->bytes, (size_t)len, out);
    return err == RD_OK ? run_read_at(reader->fd, *out, (size_t)len, at) : err;
}

static enum rd_err read_stored_rows(struct log_reader *reader, uint64_t end, uint8_t **out) {
    const enum rd_err err = read_bytes(reader, end - reader->rows_len, reader->rows_len, out);
    return err == RD_OK && checksum(reader->number, reader->cut_at, *out, reader->rows_len) !=
                               reader->rows_checksum
               ? RD_ECORRUPT
               : err;
}

/* Makes the record at `at` the current one. RD_EINCOMPLETE: it has a sound head, and was torn. */
static enum rd_err read_record(struct log_reader *reader, uint64_t at, uint64_t *end) {
    uint8_t *head = NULL;
    enum rd_err err = read_bytes(reader, at, HEAD_BYTES, &head);
    if (err != RD_OK) {
        return err;
    }
    const uint32_t len = bytes_get_u32(head + MARKER_BYTES);
    const uint64_t expected = bytes_get_u64(head + CHECKSUM_AT);
    err = len > MOST_CUT_BYTES ? RD_ECORRUPT : read_bytes(reader, at, HEAD_BYTES + len, &head);
    if (err != RD_OK || head_checksum(reader->number, at, head, HEAD_BYTES + len) != expected) {
        return err == RD_OK ? RD_ECORRUPT : err;
    }
    const uint64_t rows_at = at + HEAD_BYTES + len;
    reader->cut_at = at;
    reader->rows_len = bytes_get_u64(head + ROWS_LEN_AT);
    reader->rows_checksum = bytes_get_u64(head + ROWS_CHECKSUM_AT);
    if (reader->rows_len > reader->size - rows_at) {
        return RD_EINCOMPLETE;
    }
    *end = rows_at + reader->rows_len;
    err = cut_decode((struct resp_slice){head + HEAD_BYTES, len}, &reader->cut);
    if (err == RD_OK && *end == reader->size) {
        err = read_stored_rows(reader, *end, &head);
        return err == RD_ECORRUPT ? RD_EINCOMPLETE : err;
    }
    return err;
}

/* Where the next record with a sound head begins, behind `at`; 0: there is none. */
static uint64_t find_record(struct log_reader *reader, uint64_t at) {
    uint8_t window[SEARCH_BYTES];
    for (at++; at + HEAD_BYTES <= reader->size; at++) {
        const size_t len = least(sizeof window, reader->size - at);
        uint64_t end = 0;
        if (run_read_at(reader->fd, window, len, at) != RD_OK) {
            return 0;
        }
        const uint8_t *found = memmem(window, len, MARKER, MARKER_BYTES);
        at += found != NULL ? (size_t)(found - window) : len - MARKER_BYTES;
        if (found != NULL && read_record(reader, at, &end) != RD_ECORRUPT) {
            return at;
        }
    }
    return 0;
}

static enum rd_err say_why(const struct log_reader *reader, enum rd_err err, uint64_t at,
                           char *reason) {
    if (err == RD_ECORRUPT) {
        return disk_say(err, reason, "%s is damaged, behind byte %" PRIu64, reader->path, at);
    }
    if (err == RD_ENOTFOUND) {
        return disk_say(err, reason, "%s is missing", reader->path);
    }
    return disk_say(err, reason, "cannot read %s: %s", reader->path,
                    err == RD_EIO ? strerror(errno) : rd_err_text(err));
}

static enum rd_err next_record(struct log_reader *reader, char *reason) {
    const uint64_t at = reader->at;
    uint64_t end = 0;
    enum rd_err err = read_record(reader, at, &end);
    if (err == RD_ECORRUPT) {
        end = find_record(reader, at);
        err = end == 0 ? RD_EINCOMPLETE : err;
    }
    if (err == RD_OK || err == RD_ECORRUPT) {
        reader->at = end;
    } else if (err != RD_EINCOMPLETE) {
        reader->is_given_up = true;
    }
    return err == RD_OK || err == RD_EINCOMPLETE ? err : say_why(reader, err, at, reason);
}

/* ---- going through the logs ------------------------------------------------------------------ */

static bool measure(struct log_reader *reader) {
    struct stat about;
    const bool is_known = fstat(reader->fd, &about) == 0;
    reader->size = is_known ? (uint64_t)about.st_size : reader->size;
    return is_known;
}

static enum rd_err read_header(struct log_reader *reader, char *reason) {
    uint8_t *header = NULL;
    backup_folder_path(reader->path, reader->folder, reader->number, BACKUP_LOG_SUFFIX);
    reader->is_given_up = true;
    reader->fd = open(reader->path, O_RDONLY | O_CLOEXEC);
    enum rd_err err = reader->fd >= 0 && measure(reader)
                          ? read_bytes(reader, 0, HEADER_BYTES, &header)
                          : (errno == ENOENT ? RD_ENOTFOUND : RD_EIO);
    if (err != RD_OK) {
        return say_why(reader, err, 0, reason);
    }
    if (memcmp(header, KIND, strlen(KIND)) == 0 && memcmp(header, FORMAT, FORMAT_BYTES) != 0) {
        return disk_say(RD_ECONF, reason, "%s was made by a newer release, or is damaged",
                        reader->path);
    }
    if (checksum(reader->number, 0, header, FORMAT_BYTES + 8) !=
        bytes_get_u64(header + FORMAT_BYTES + 8)) {
        return say_why(reader, RD_ECORRUPT, 0, reason);
    }
    reader->is_given_up = false;
    reader->at = HEADER_BYTES;
    const uint64_t expected = bytes_get_u64(header + FORMAT_BYTES);
    if (reader->previous_bytes != 0 && expected != 0 && reader->previous_bytes != expected) {
        char path[PATH_MAX];
        return disk_say(
            RD_ECORRUPT, reason,
            "%s is damaged: it has %" PRIu64 " sound bytes instead of %" PRIu64,
            backup_folder_path(path, reader->folder, reader->number - 1, BACKUP_LOG_SUFFIX),
            reader->previous_bytes, expected);
    }
    return RD_OK;
}

static void leave_log(struct log_reader *reader) {
    if (reader->fd >= 0) {
        close(reader->fd);
    }
    reader->previous_bytes = reader->is_given_up ? 0 : reader->at;
    reader->fd = -1;
    reader->at = 0;
    reader->is_given_up = false;
    reader->number++;
}

void cut_log_open(struct log_reader *reader, const char *folder, unsigned number) {
    *reader = (struct log_reader){.folder = folder, .number = number, .fd = -1};
}

enum rd_err cut_log_next(struct log_reader *reader, char reason[STORE_REASON_BYTES]) {
    for (;; leave_log(reader)) {
        enum rd_err err = RD_OK;
        if (reader->at == 0 && !reader->is_given_up) {
            err = read_header(reader, reason);
        }
        if (err == RD_OK) {
            err = reader->is_given_up ? RD_EINCOMPLETE : next_record(reader, reason);
        }
        if (err != RD_EINCOMPLETE) {
            return err;
        }
        /* In this order: a log is measured for the last time after the next one has begun. */
        const bool is_last =
            backup_folder_numbers(reader->folder, BACKUP_LOG_SUFFIX).last <= reader->number;
        if (!reader->is_given_up && measure(reader)) {
            err = next_record(reader, reason);
        }
        if (err != RD_EINCOMPLETE || is_last) {
            return err;
        }
    }
}

/* An error right behind a sound header is about the log before. */
unsigned cut_log_first_unharmed(const struct log_reader *reader) {
    return reader->number + (reader->is_given_up || reader->at != HEADER_BYTES);
}

enum rd_err cut_log_read_rows(struct log_reader *reader, cut_log_row_fn *take, void *arg,
                              char reason[STORE_REASON_BYTES]) {
    struct cut_rows *rows = &reader->rows;
    uint8_t *stored = NULL;
    enum rd_err err = read_stored_rows(reader, reader->at, &stored);
    err = err == RD_OK ? cut_rows_open(rows, (struct resp_slice){stored, reader->rows_len}) : err;
    while (err == RD_OK && (err = cut_rows_next(rows)) == RD_OK) {
        err = rows->part < cut_part_count(&reader->cut) ? take(arg, rows->part, &rows->change)
                                                        : RD_ECORRUPT;
    }
    return err == RD_ENOTFOUND ? RD_OK : say_why(reader, err, reader->cut_at, reason);
}

void cut_log_close(struct log_reader *reader) {
    leave_log(reader);
    cut_free(&reader->cut);
    cut_rows_free(&reader->rows);
    buf_free(&reader->bytes);
}
