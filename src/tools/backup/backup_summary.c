/* Saving and loading the summary of a series; see backup_summary.h. */
#include "tools/backup/backup_summary.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/hash.h"
#include "store/common/disk.h"

#define FORMAT "Redynamo backup summary 1\n"
#define FORMAT_BYTES (sizeof FORMAT - 1)
#define FIXED_SECTIONS 9 /* one for the marks of each file follows */
#define MOST_SECTIONS (FIXED_SECTIONS + BACKUP_MOST_FILES)

/* Whoever writes to a file, or replaces it, changes one of these. */
struct stamp {
    uint64_t inode;
    int64_t modified_s, modified_ns, changed_s, changed_ns;
};

struct totals {
    uint64_t keys, checked_bytes, missing_nodes;
    int fds[BACKUP_MOST_FILES]; /* by which the index of nodes names the files */
};

/* Only those that are not 0 are saved. */
struct leaf {
    uint64_t index, hash;
};

/* The sections that are not buffers of the backup itself. */
struct summary {
    struct buf totals, stamps, leaves, identity, spread;
};

struct section_head {
    uint64_t len, checksum;
};

/* Returns how many there are. */
static size_t list_sections(struct backup *backup, struct summary *summary,
                            struct buf *out[MOST_SECTIONS]) {
    struct buf *const fixed[FIXED_SECTIONS] = {
        &summary->totals,   &summary->stamps,       &summary->leaves,
        &summary->identity, &summary->spread,       &backup->sums.leaves,
        &backup->others,    &backup->nodes.entries, &backup->nodes.heads};
    for (size_t i = 0; i < FIXED_SECTIONS + backup->count; i++) {
        out[i] = i < FIXED_SECTIONS ? fixed[i] : &backup->marks[i - FIXED_SECTIONS];
    }
    return FIXED_SECTIONS + backup->count;
}

/* The id of the newest file stands for all files, since each names the one before. */
static uint64_t checksum(const struct backup *backup, uint64_t at, const struct buf *section) {
    const void *bytes = buf_len(section) > 0 ? (const void *)buf_data(section) : "";
    return hash_xxh64(bytes, buf_len(section), backup->facts.id + at);
}

static void free_summary(struct summary *summary) {
    buf_free(&summary->totals);
    buf_free(&summary->stamps);
    buf_free(&summary->leaves);
    buf_free(&summary->identity);
    buf_free(&summary->spread);
}

/* Stamps the files that have no stamp yet. */
static enum rd_err stamp_files(struct backup *backup) {
    enum rd_err err = RD_OK;
    for (size_t i = buf_len(&backup->stamps) / sizeof(struct stamp);
         i < backup->count && err == RD_OK; i++) {
        struct stat file;
        if (fstat(backup->runs[i].fd, &file) != 0) {
            return RD_EIO;
        }
        const struct stamp stamp = {file.st_ino, file.st_mtim.tv_sec, file.st_mtim.tv_nsec,
                                    file.st_ctim.tv_sec, file.st_ctim.tv_nsec};
        err = buf_append(&backup->stamps, &stamp, sizeof stamp);
    }
    return err;
}

/* ---- saving ---------------------------------------------------------------------------------- */

static enum rd_err summarize(const struct backup *backup, struct summary *summary) {
    struct totals totals = {.keys = backup->keys,
                            .checked_bytes = backup->checked_bytes,
                            .missing_nodes = backup->nodes.missing};
    for (size_t i = 0; i < backup->count; i++) {
        totals.fds[i] = backup->runs[i].fd;
    }
    enum rd_err err = buf_append(&summary->totals, &totals, sizeof totals);
    for (size_t i = 0; i < BACKUP_LEAVES && err == RD_OK; i++) {
        const struct leaf leaf = {i, bytes_get_u64(backup->leaves + 8 * i)};
        err = leaf.hash != 0 ? buf_append(&summary->leaves, &leaf, sizeof leaf) : RD_OK;
    }
    if (err == RD_OK) {
        err = buf_append(&summary->stamps, buf_data(&backup->stamps), buf_len(&backup->stamps));
    }
    err = err == RD_OK ? spread_record_pack(&backup->spread, &summary->spread) : err;
    return err == RD_OK
               ? buf_append(&summary->identity, backup->identity->bytes, backup->identity->len)
               : err;
}

static enum rd_err write_sections(struct backup *backup, struct summary *summary, int fd) {
    struct buf *sections[MOST_SECTIONS];
    const size_t count = list_sections(backup, summary, sections);
    uint64_t at = FORMAT_BYTES;
    enum rd_err err = disk_write(fd, FORMAT, FORMAT_BYTES, 0);
    for (size_t i = 0; i < count && err == RD_OK; i++) {
        const struct section_head head = {buf_len(sections[i]), checksum(backup, at, sections[i])};
        err = disk_write(fd, &head, sizeof head, at);
        if (err == RD_OK && head.len > 0) {
            err = disk_write(fd, buf_data(sections[i]), head.len, at + sizeof head);
        }
        at += sizeof head + head.len;
    }
    return err;
}

/* It is not synced: one that a crash has torn is not loaded. */
enum rd_err backup_summary_save(struct backup *backup, const char *folder) {
    char path[PATH_MAX];
    struct summary summary = {0};
    (void)unlink(disk_path(path, folder, BACKUP_SUMMARY_NAME));
    const int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0) {
        return disk_errno(errno);
    }
    enum rd_err err = stamp_files(backup);
    err = err == RD_OK ? summarize(backup, &summary) : err;
    err = err == RD_OK ? write_sections(backup, &summary, fd) : err;
    close(fd);
    if (err != RD_OK) {
        (void)unlink(path);
    }
    free_summary(&summary);
    return err;
}

/* ---- loading --------------------------------------------------------------------------------- */

/* Reads the one at `*at` of a file of `end` bytes, and moves that on. */
static bool read_section(const struct backup *backup, int fd, uint64_t *at, uint64_t end,
                         struct buf *section) {
    struct section_head head;
    uint8_t *to = NULL;
    const uint64_t head_at = *at;
    *at += sizeof head;
    if (*at > end || run_read_at(fd, (uint8_t *)&head, sizeof head, head_at) != RD_OK ||
        head.len > end - *at) {
        return false;
    }
    if (head.len > 0) {
        if (buf_reserve(section, head.len, &to) != RD_OK ||
            run_read_at(fd, to, head.len, *at) != RD_OK) {
            return false;
        }
        buf_commit(section, head.len);
    }
    *at += head.len;
    return checksum(backup, head_at, section) == head.checksum;
}

static bool read_sections(struct backup *backup, struct summary *summary, const char *folder) {
    char path[PATH_MAX];
    uint8_t format[FORMAT_BYTES];
    struct stat file;
    struct buf *sections[MOST_SECTIONS];
    const size_t count = list_sections(backup, summary, sections);
    const int fd =
        open(disk_path(path, folder, BACKUP_SUMMARY_NAME), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0) {
        return false;
    }
    uint64_t at = FORMAT_BYTES;
    bool is_read = fstat(fd, &file) == 0 && run_read_at(fd, format, sizeof format, 0) == RD_OK &&
                   memcmp(format, FORMAT, sizeof format) == 0;
    for (size_t i = 0; i < count && is_read; i++) {
        is_read = read_section(backup, fd, &at, (uint64_t)file.st_size, sections[i]);
    }
    close(fd);
    return is_read;
}

static bool take_leaves(struct backup *backup, const struct buf *leaves) {
    struct leaf leaf;
    backup->leaves = calloc(1, BACKUP_LEAVES_BYTES);
    for (size_t at = 0; backup->leaves != NULL && at + sizeof leaf <= buf_len(leaves);
         at += sizeof leaf) {
        memcpy(&leaf, buf_data(leaves) + at, sizeof leaf);
        bytes_put_u64(backup->leaves + 8 * (leaf.index % BACKUP_LEAVES), leaf.hash);
    }
    return backup->leaves != NULL &&
           backup_leaves_hash(backup->leaves) == backup->facts.leaves_hash;
}

/* A series that has doubled is checked anew, which also makes its sums as fine as they should
 * be. */
static bool take_summary(struct backup *backup, const struct summary *summary) {
    const struct resp_slice identity = resp_slice_of(&summary->identity);
    struct totals totals;
    if (buf_len(&summary->totals) != sizeof totals || identity.len < NODE_ID_BYTES ||
        buf_len(&summary->stamps) != buf_len(&backup->stamps)) {
        return false;
    }
    memcpy(&totals, buf_data(&summary->totals), sizeof totals);
    memcpy(backup->node.bytes, identity.data, NODE_ID_BYTES);
    backup->keys = totals.keys;
    backup->checked_bytes = totals.checked_bytes;
    backup->nodes.missing = totals.missing_nodes;
    return backup_bytes(backup) / 2 < totals.checked_bytes &&
           take_leaves(backup, &summary->leaves) && backup_sums_are_valid(&backup->sums) &&
           buf_len(&backup->others) % sizeof(uint64_t) == 0 &&
           spread_record_unpack(resp_slice_of(&summary->spread), &backup->spread) == RD_OK &&
           node_index_reopen(&backup->nodes, totals.fds, backup->runs, backup->count) &&
           blob_new(identity.data, identity.len, &backup->identity) == RD_OK;
}

static enum rd_err check_files(const struct backup *backup, const struct buf *stamps,
                               char *reason) {
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < backup->count && err == RD_OK; i++) {
        const size_t at = i * sizeof(struct stamp);
        const bool is_untouched = memcmp(buf_data(stamps) + at, buf_data(&backup->stamps) + at,
                                         sizeof(struct stamp)) == 0;
        const unsigned parts = is_untouched ? BACKUP_SUMMARY_TURNS : 1;
        err = run_check_part(&backup->runs[i], &backup->marks[i], (unsigned)backup->count % parts,
                             parts, reason);
    }
    return err;
}

enum rd_err backup_summary_open(struct backup *backup, const char *folder, unsigned number,
                                bool *is_summarized, char reason[STORE_REASON_BYTES]) {
    struct summary summary = {0};
    backup->is_continued = true;
    enum rd_err err = backup_open_files(backup, folder, number, reason);
    if (err != RD_OK) {
        return err;
    }
    if ((err = stamp_files(backup)) != RD_OK) {
        return disk_say(err, reason, "cannot read %s: %s", folder, rd_err_text(err));
    }
    *is_summarized = read_sections(backup, &summary, folder) && take_summary(backup, &summary);
    err = *is_summarized ? check_files(backup, &summary.stamps, reason)
                         : backup_check(backup, reason);
    free_summary(&summary);
    return err;
}
