/* Joins the writes of one COMMIT; see wal_gather.h. Whatever looks at the file flushes first. */
#include "store/sqlite_engine/wal_gather.h"

#include <string.h>

#include "store/common/sqlite_file.h"

static struct wal_gather *gather_of(sqlite3_file *file) {
    return (struct wal_gather *)file->pMethods;
}

static int flush(sqlite3_file *file) {
    struct wal_gather *gather = gather_of(file);
    int len = gather->len;
    gather->len = 0;
    return len == 0 ? SQLITE_OK : gather->real->xWrite(file, gather->bytes, len, gather->at);
}

static int on_write(sqlite3_file *file, const void *bytes, int len, sqlite3_int64 at) {
    struct wal_gather *gather = gather_of(file);
    bool joins = at == gather->at + gather->len && len <= WAL_GATHER_BYTES - gather->len;
    int rc = joins ? SQLITE_OK : flush(file);
    gather->new_header = at == 0;
    if (rc != SQLITE_OK || !gather->gathering || len > WAL_GATHER_BYTES) {
        return rc == SQLITE_OK ? gather->real->xWrite(file, bytes, len, at) : rc;
    }
    gather->at = at - gather->len;
    memcpy(gather->bytes + gather->len, bytes, (size_t)len);
    gather->len += len;
    return SQLITE_OK;
}

/* A new header must be on disk before old pages are overwritten, in every mode. */
static int on_sync(sqlite3_file *file, int flags) {
    struct wal_gather *gather = gather_of(file);
    bool ends_commit = gather->gathering && !gather->new_header;
    int rc = flush(file);
    if (ends_commit) {
        gather->gathering = false;
    }
    return rc != SQLITE_OK || (ends_commit && !gather->syncs) ? rc
                                                              : gather->real->xSync(file, flags);
}

static int on_read(sqlite3_file *file, void *to, int len, sqlite3_int64 at) {
    int rc = flush(file);
    return rc == SQLITE_OK ? gather_of(file)->real->xRead(file, to, len, at) : rc;
}

static int on_size(sqlite3_file *file, sqlite3_int64 *out) {
    int rc = flush(file);
    return rc == SQLITE_OK ? gather_of(file)->real->xFileSize(file, out) : rc;
}

enum rd_err wal_gather_attach(struct wal_gather *gather, sqlite3 *db) {
    sqlite3_file *log = NULL;
    if (sqlite3_file_control(db, "main", SQLITE_FCNTL_JOURNAL_POINTER, &log) != SQLITE_OK ||
        log == NULL || log->pMethods == NULL) {
        return RD_EIO;
    }
    gather->real = log->pMethods;
    gather->methods = *gather->real;
    gather->methods.xWrite = on_write;
    gather->methods.xSync = on_sync;
    gather->methods.xRead = on_read;
    gather->methods.xFileSize = on_size;
    log->pMethods = &gather->methods;
    return RD_OK;
}

enum rd_err wal_gather_commit(struct wal_gather *gather, sqlite3_stmt *commit, bool syncs) {
    gather->gathering = true;
    gather->syncs = syncs;
    enum rd_err err = sqlite_file_finish(commit, SQLITE_OK);
    gather->gathering = false;
    gather->len = 0; /* of a commit that has failed */
    return err;
}
