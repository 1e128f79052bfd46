/* Rows that wait for their cut to be written; see row_spool.h. */
#include "tools/history/row_spool.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/bounds.h"
#include "store/backup/change_row.h"
#include "store/common/disk.h"
#include "tools/backup/row_run.h"

static enum rd_err make_file(struct row_spool *spool, const char *folder) {
    char path[PATH_MAX];
    disk_path(path, folder, "unfinished-XXXXXX");
    spool->fd = mkostemp(path, O_CLOEXEC);
    if (spool->fd < 0) {
        return disk_errno(errno);
    }
    (void)unlink(path); /* it goes with this process */
    spool->has_file = true;
    return RD_OK;
}

enum rd_err row_spool_add(struct row_spool *spool, const char *folder, struct resp_slice bytes) {
    if (!spool->has_file && buf_len(&spool->bytes) + bytes.len <= ROW_SPOOL_PIECE_BYTES) {
        return buf_append(&spool->bytes, bytes.data, bytes.len);
    }
    enum rd_err err = spool->has_file ? RD_OK : make_file(spool, folder);
    err = err == RD_OK ? disk_write(spool->fd, bytes.data, bytes.len, spool->written_bytes) : err;
    spool->written_bytes += err == RD_OK ? bytes.len : 0;
    return err;
}

/* Reads from the file until `wanted` bytes are in memory, or it has ended. */
static enum rd_err fill(struct row_spool *spool, size_t wanted) {
    const size_t room = wanted - least(wanted, buf_len(&spool->bytes));
    const size_t len = (size_t)least(room, spool->written_bytes - spool->read_bytes);
    uint8_t *to = NULL;
    if (len == 0) {
        return RD_OK;
    }
    enum rd_err err = buf_reserve(&spool->bytes, len, &to);
    err = err == RD_OK ? run_read_at(spool->fd, to, len, spool->read_bytes) : err;
    if (err == RD_OK) {
        buf_commit(&spool->bytes, len);
        spool->read_bytes += len;
    }
    return err;
}

static size_t len_of_whole_rows(const struct buf *bytes) {
    struct resp_slice rest = resp_slice_of(bytes);
    struct change_row change;
    while (change_row_take(&rest, &change) == RD_OK) {
    }
    return buf_len(bytes) - rest.len;
}

/* What is no row comes with the last piece, whose reader reports it. */
enum rd_err row_spool_next(struct row_spool *spool, struct buf *out) {
    buf_consume(&spool->bytes, spool->given_bytes);
    spool->given_bytes = 0;
    for (size_t wanted = ROW_SPOOL_PIECE_BYTES; spool->given_bytes == 0;
         wanted += ROW_SPOOL_PIECE_BYTES) {
        const enum rd_err err = fill(spool, wanted);
        if (err != RD_OK) {
            return err;
        }
        if (row_spool_has_ended(spool)) {
            spool->given_bytes = buf_len(&spool->bytes);
            break;
        }
        spool->given_bytes = len_of_whole_rows(&spool->bytes);
    }
    *out = spool->bytes;
    buf_truncate(out, spool->given_bytes);
    return RD_OK;
}

bool row_spool_has_ended(const struct row_spool *spool) {
    return spool->read_bytes == spool->written_bytes;
}

void row_spool_free(struct row_spool *spool) {
    if (spool->has_file) {
        close(spool->fd);
    }
    buf_free(&spool->bytes);
    *spool = (struct row_spool){0};
}
