/* The files of a backup: their names, their headers, and which belong together; see backup.h. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/bounds.h"
#include "base/hash.h"
#include "replication/version/bytes.h"
#include "store/common/conf.h"
#include "store/common/disk.h"
#include "tools/backup/backup.h"

#define KIND "Redynamo backup "
#define FORMAT KIND "1\n"
#define FACTS_AT (sizeof FORMAT - 1)
#define FACT_COUNT (sizeof(struct backup_facts) / 8)
#define LENGTH_AT (FACTS_AT + 8 * FACT_COUNT)
#define CHECKSUM_AT (LENGTH_AT + 8)

static_assert(CHECKSUM_AT + 8 == BACKUP_HEADER_BYTES, "the header has all facts");

/* ---- names ----------------------------------------------------------------------------------- */

const char *backup_path(char out[PATH_MAX], const char *folder, unsigned number, bool full) {
    return backup_folder_path(out, folder, number,
                              full ? BACKUP_FULL_SUFFIX : BACKUP_INCREMENTAL_SUFFIX);
}

unsigned backup_number_of(const char *name) {
    const unsigned number = backup_folder_number_of(name, BACKUP_FULL_SUFFIX);
    return number != 0 ? number : backup_folder_number_of(name, BACKUP_INCREMENTAL_SUFFIX);
}

unsigned backup_newest(const char *folder) {
    return (unsigned)most(backup_folder_numbers(folder, BACKUP_FULL_SUFFIX).last,
                          backup_folder_numbers(folder, BACKUP_INCREMENTAL_SUFFIX).last);
}

/* ---- headers --------------------------------------------------------------------------------- */

enum rd_err backup_write_header(const struct run *run, const struct backup_facts *facts) {
    uint8_t header[BACKUP_HEADER_BYTES] = FORMAT;
    uint64_t numbers[FACT_COUNT];
    memcpy(numbers, facts, sizeof numbers);
    for (size_t i = 0; i < FACT_COUNT; i++) {
        bytes_put_u64(header + FACTS_AT + 8 * i, numbers[i]);
    }
    bytes_put_u64(header + LENGTH_AT, run->to);
    bytes_put_u64(header + CHECKSUM_AT, hash_xxh64(header, CHECKSUM_AT, 0));
    return disk_write(run->fd, header, sizeof header, 0);
}

static enum rd_err read_header(struct run *run, struct backup_facts *facts, char *reason) {
    uint8_t header[BACKUP_HEADER_BYTES] = {0};
    uint64_t numbers[FACT_COUNT];
    struct stat file;
    if (fstat(run->fd, &file) != 0 || pread(run->fd, header, sizeof header, 0) < 0) {
        return disk_say(RD_EIO, reason, "cannot read %s: %s", run->name, strerror(errno));
    }
    if (memcmp(header, KIND, strlen(KIND)) != 0) {
        return disk_say(RD_ECONF, reason, "%s is not a backup of Redynamo", run->name);
    }
    for (size_t i = 0; i < FACT_COUNT; i++) {
        numbers[i] = bytes_get_u64(header + FACTS_AT + 8 * i);
    }
    memcpy(facts, numbers, sizeof numbers);
    bool is_known = memcmp(header, FORMAT, FACTS_AT) == 0;
    if (is_known && hash_xxh64(header, CHECKSUM_AT, 0) != bytes_get_u64(header + CHECKSUM_AT)) {
        return disk_say(RD_ECORRUPT, reason, "%s is damaged, in its header", run->name);
    }
    if (!is_known || facts->level >= LEVELS || facts->engine >= STORE_ENGINES) {
        return disk_say(RD_ECONF, reason, "%s was made by a newer release, or is damaged",
                        run->name);
    }
    run->from = sizeof header;
    run->to = bytes_get_u64(header + LENGTH_AT);
    run->seed = facts->id;
    if (run->to != (uint64_t)file.st_size) {
        return disk_say(RD_ECORRUPT, reason, "%s is damaged: it has %llu bytes instead of %llu",
                        run->name, (unsigned long long)file.st_size, (unsigned long long)run->to);
    }
    return RD_OK;
}

/* ---- files ----------------------------------------------------------------------------------- */

void backup_allow_many_files(void) {
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0) {
        limit.rlim_cur = limit.rlim_max;
        (void)setrlimit(RLIMIT_NOFILE, &limit);
    }
}

static void close_file(const struct run *run) {
    close(run->fd);
    free((void *)run->name);
}

static void close_files(struct backup *backup) {
    while (backup->count > 0) {
        close_file(&backup->runs[--backup->count]);
    }
}

static enum rd_err join(struct backup *backup, const struct run *run,
                        const struct backup_facts *facts, char *reason) {
    if (facts->parent == 0) {
        close_files(backup);
    } else if (backup->count == 0) {
        return disk_say(RD_ENOTFOUND, reason, "%s is incremental, and needs the files before it",
                        run->name);
    } else if (facts->parent != backup->facts.id || backup->count == BACKUP_MOST_FILES) {
        return disk_say(RD_ECONF, reason, "%s does not continue %s: they are of different backups",
                        run->name, backup_name(backup));
    }
    backup->runs[backup->count++] = *run;
    backup->facts = *facts;
    return RD_OK;
}

enum rd_err backup_add_file(struct backup *backup, const char *path,
                            char reason[STORE_REASON_BYTES]) {
    struct backup_facts facts = {0};
    struct run run = {.fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)};
    if (run.fd < 0) {
        return disk_say(RD_ENOTFOUND, reason, "cannot open %s: %s", path, strerror(errno));
    }
    run.name = strdup(path);
    enum rd_err err = run.name == NULL ? disk_say(RD_ENOMEM, reason, "out of memory")
                                       : read_header(&run, &facts, reason);
    err = err == RD_OK ? join(backup, &run, &facts, reason) : err;
    if (err != RD_OK) {
        close_file(&run);
    }
    return err;
}

static bool has_file(const char *folder, unsigned number, bool full) {
    char path[PATH_MAX];
    return access(backup_path(path, folder, number, full), F_OK) == 0;
}

enum rd_err backup_find_full(const char *folder, unsigned number, unsigned *out,
                             char reason[STORE_REASON_BYTES]) {
    unsigned first = number;
    while (!has_file(folder, first, true)) {
        if (first == 0 || !has_file(folder, first, false)) {
            return disk_say(RD_ENOTFOUND, reason,
                            "backup %u in %s is incomplete: the file with the number %u is missing",
                            number, folder, first);
        }
        first--;
    }
    *out = first;
    return RD_OK;
}

enum rd_err backup_open_files(struct backup *backup, const char *folder, unsigned number,
                              char reason[STORE_REASON_BYTES]) {
    char path[PATH_MAX];
    unsigned first = 0;
    enum rd_err err = backup_find_full(folder, number, &first, reason);
    for (unsigned i = first; i <= number && err == RD_OK; i++) {
        err = backup_add_file(backup, backup_path(path, folder, i, i == first), reason);
    }
    return err;
}

static enum rd_err open_named(struct backup *backup, const char *path, char *reason) {
    char folder[PATH_MAX];
    const unsigned number =
        backup_folder_number_of(backup_folder_split(path, folder), BACKUP_INCREMENTAL_SUFFIX);
    return number == 0 || access(path, F_OK) != 0
               ? backup_add_file(backup, path, reason)
               : backup_open_files(backup, folder, number, reason);
}

enum rd_err backup_open(struct backup *backup, const char *path, char reason[STORE_REASON_BYTES]) {
    struct stat about;
    enum rd_err err = RD_OK;
    if (stat(path, &about) != 0 || !S_ISDIR(about.st_mode)) {
        err = open_named(backup, path, reason);
    } else if (access(path, R_OK | X_OK) != 0) {
        err = disk_say(RD_EIO, reason, "cannot read %s: %s", path, strerror(errno));
    } else if (backup_newest(path) == 0) {
        err = disk_say(RD_ENOTFOUND, reason, "there is no backup in %s", path);
    } else {
        err = backup_open_files(backup, path, backup_newest(path), reason);
    }
    return err == RD_OK ? backup_check(backup, reason) : err;
}

void backup_close(struct backup *backup) {
    close_files(backup);
    backup_forget_checks(backup);
    buf_free(&backup->stamps);
    *backup = (struct backup){0};
}
