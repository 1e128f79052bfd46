/* An RDB file as the source of a transfer; see transfer.h. The file is mapped, so it may be larger
 * than memory. */
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <glob.h>
#include <libgen.h>
#include <limits.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "store/common/disk.h"
#include "store/common/timing.h"
#include "tools/transfer/rdb_file.h"
#include "tools/transfer/transfer_sources.h"

static enum rd_err hand_key(struct transfer *transfer, const struct rdb_file *file,
                            const struct rdb_entry *entry, struct resp_slice name) {
    if (!transfer->takes_expired && entry->expires_ms >= 0 &&
        (uint64_t)entry->expires_ms <= timing_wall_ms()) {
        transfer->expired++;
        return RD_OK;
    }
    struct buf payload = {0};
    const enum rd_err err = rdb_file_payload(file, entry, &payload);
    if (err == RD_OK) {
        const struct transfer_key key = {
            .db = entry->db,
            .name = name,
            .expires_ms =
                entry->expires_ms < 0 ? 0 : (uint64_t)entry->expires_ms + (entry->expires_ms == 0),
            .payload = resp_slice_of(&payload),
            .longest_bytes = entry->longest_bytes};
        transfer->take_key(transfer, &key);
    }
    buf_free(&payload);
    return err;
}

static enum rd_err hand_entry(struct transfer *transfer, const struct rdb_file *file,
                              struct rdb_entry *entry) {
    struct blob *name = NULL;
    enum rd_err err = rdb_read_string(&entry->name, TRANSFER_MOST_STRING_BYTES, &name);
    if (err == RD_OK && entry->is_library) {
        transfer->take_library(transfer, (struct resp_slice){name->bytes, name->len});
    } else if (err == RD_OK) {
        err = hand_key(transfer, file, entry, (struct resp_slice){name->bytes, name->len});
    }
    blob_unref(name);
    return err;
}

/* ---- append-only files ----------------------------------------------------------------------- */

/* Redis 7 and Valkey keep a snapshot, NAME.N.base.rdb, and the commands since then in
 * NAME.N.incr.aof. The snapshot is all there is only if those are there, and empty. */
static bool has_no_later_commands(const char *base) {
    char path[PATH_MAX];
    glob_t found = {0};
    snprintf(path, sizeof path, "%s", base);
    bool none = disk_glob(dirname(path), "*.incr.aof", &found) == 0;
    for (size_t i = 0; none && i < found.gl_pathc; i++) {
        struct stat status;
        none = stat(found.gl_pathv[i], &status) == 0 && status.st_size == 0;
    }
    globfree(&found);
    return none;
}

/* The name counts, too: a replica may keep the snapshot of its primary as its base. */
static bool lacks_later_writes(const struct rdb_file *file, const char *path) {
    return fnmatch("*.base.rdb", path, 0) == 0 ? !has_no_later_commands(path) : file->is_aof_base;
}

/* ---- the file -------------------------------------------------------------------------------- */

void transfer_from_rdb(struct transfer *transfer, const char *name, struct rdb_file file) {
    struct rdb_entry entry;
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < file.module_count && transfer_goes_on(transfer); i++) {
        transfer_leave_other(transfer, "module", file.modules[i],
                             "it has data outside of keys, such as search indexes, which Redynamo "
                             "does not have");
    }
    while (err == RD_OK && transfer_goes_on(transfer) &&
           (err = rdb_file_next(&file, &entry)) == RD_OK) {
        err = hand_entry(transfer, &file, &entry);
        transfer_show(transfer, rdb_file_share(&file));
    }
    if (err == RD_ECORRUPT && file.is_partly_readable) {
        char reason[sizeof file.error + 64];
        snprintf(reason, sizeof reason, "nothing is read from here on: it %s", file.error);
        transfer_leave_other(transfer, "file", name, reason);
    } else if (err == RD_ECORRUPT) {
        transfer_fail(transfer, "%s %s", name, file.error);
    } else if (err != RD_OK && err != RD_ENOTFOUND) {
        transfer_fail(transfer, "cannot read %s: %s", name, rd_err_text(err));
    }
}

bool transfer_map(struct transfer *transfer, const char *path, struct resp_slice *out) {
    struct stat status;
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    *out = (struct resp_slice){0};
    if (fd < 0 || fstat(fd, &status) != 0) {
        transfer_fail(transfer, "cannot open %s: %s", path, strerror(errno));
    } else if (!S_ISREG(status.st_mode)) {
        transfer_fail(transfer, "%s is not a regular file", path);
    } else if (status.st_size > 0) {
        void *bytes = mmap(NULL, (size_t)status.st_size, PROT_READ, MAP_PRIVATE, fd, 0);
        if (bytes == MAP_FAILED) {
            transfer_fail(transfer, "cannot read %s: %s", path, strerror(errno));
        } else {
            *out = (struct resp_slice){bytes, (size_t)status.st_size};
        }
    }
    if (fd >= 0) {
        close(fd);
    }
    return transfer_goes_on(transfer);
}

void transfer_unmap(struct resp_slice bytes) {
    if (bytes.len > 0) {
        (void)munmap((void *)bytes.data, bytes.len);
    }
}

void transfer_from_file(struct transfer *transfer, const char *path) {
    struct resp_slice bytes;
    struct rdb_file file = {0};
    if (!transfer_map(transfer, path, &bytes)) {
        return;
    }
    transfer_show(transfer, 0);
    if (bytes.len == 0) {
        transfer_fail(transfer, "%s is empty", path);
    } else if (rdb_file_open(bytes, &file) != RD_OK && !file.is_partly_readable) {
        transfer_fail(transfer, "%s %s", path, file.error);
    } else if (lacks_later_writes(&file, path)) {
        transfer_fail(transfer,
                      "%s is only the base of append-only files: it lacks the writes since their "
                      "last rewrite. " RDB_FILE_AOF_ADVICE,
                      path);
    } else {
        transfer_from_rdb(transfer, path, file);
    }
    rdb_file_close(&file);
    transfer_unmap(bytes);
}
