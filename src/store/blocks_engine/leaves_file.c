/* The file of fine leaves; see leaves_file.h.
 *
 * It has a struct head, and then the bytes of fine_leaves_encode. With another byte order the
 * format does not match, so the file is ignored. */
#include "store/blocks_engine/leaves_file.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/bounds.h"
#include "base/hash.h"
#include "store/block/block_file.h"
#include "store/common/disk.h"
#include "store/common/thread.h"

#define UNFINISHED LEAVES_FILE ".new"
#define FORMAT 1
#define MOST_BYTES ((size_t)32 << 20) /* the event loop copies them */

struct head {
    uint64_t checksum; /* of all that follows */
    uint64_t format;
    uint64_t seq;
};

static uint64_t checksum_of(const struct buf *bytes) {
    return hash_xxh64(buf_data(bytes) + sizeof(uint64_t), buf_len(bytes) - sizeof(uint64_t), 0);
}

/* ---- reading --------------------------------------------------------------------------------- */

static bool read_whole(const char *dir, struct buf *out) {
    char path[PATH_MAX];
    uint8_t *room = NULL;
    const uint64_t len = disk_file_bytes(dir, LEAVES_FILE);
    if (len < sizeof(struct head) || len > sizeof(struct head) + MOST_BYTES ||
        buf_reserve(out, len, &room) != RD_OK)
        return false;
    const int fd = open(disk_path(path, dir, LEAVES_FILE), O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    const bool is_whole = read(fd, room, len) == (ssize_t)len;
    close(fd);
    if (is_whole)
        buf_commit(out, len);
    return is_whole;
}

void leaves_file_read(struct leaves_file *file, const char *dir) {
    struct head head = {0};
    file->dir = dir;
    if (read_whole(dir, &file->bytes))
        memcpy(&head, buf_data(&file->bytes), sizeof head);
    if (head.format == FORMAT && head.checksum == checksum_of(&file->bytes))
        file->seq = head.seq;
    else
        buf_free(&file->bytes);
}

void leaves_file_reach(struct leaves_file *file, uint64_t seq, struct fine_leaves *fine) {
    if (buf_len(&file->bytes) == 0 || seq < file->seq)
        return;
    buf_consume(&file->bytes, sizeof(struct head));
    fine_leaves_clear(fine);
    (void)fine_leaves_decode(fine,
                             (struct resp_slice){buf_data(&file->bytes), buf_len(&file->bytes)});
    buf_free(&file->bytes);
}

/* ---- writing --------------------------------------------------------------------------------- */

static void *write_file(void *arg) {
    struct leaves_file *file = arg;
    char from[PATH_MAX], to[PATH_MAX];
    const uint64_t checksum = checksum_of(&file->bytes);
    const int fd = disk_open_like(file->dir, UNFINISHED, BLOCK_FILE);
    const bool is_whole =
        fd >= 0 && ftruncate(fd, 0) == 0 &&
        disk_write(fd, buf_data(&file->bytes), buf_len(&file->bytes), 0) == RD_OK &&
        disk_write(fd, &checksum, sizeof checksum, 0) == RD_OK;
    if (fd >= 0)
        close(fd);
    if (!is_whole ||
        rename(disk_path(from, file->dir, UNFINISHED), disk_path(to, file->dir, LEAVES_FILE)) != 0)
        disk_remove(file->dir, UNFINISHED);
    atomic_store(&file->is_written, true);
    return NULL;
}

void leaves_file_wait(struct leaves_file *file) {
    if (file->has_thread)
        pthread_join(file->thread, NULL);
    file->has_thread = false;
    buf_free(&file->bytes);
}

bool leaves_file_is_due(struct leaves_file *file, const struct fine_leaves *fine, bool is_coming) {
    if (file->has_thread && !atomic_load(&file->is_written))
        return false;
    leaves_file_wait(file);
    return fine->count > 0 &&
           (file->seq < file->merged_seq || (file->learned != fine->learned && !is_coming));
}

void leaves_file_save(struct leaves_file *file, const struct fine_leaves *fine, uint64_t seq,
                      uint64_t most_bytes) {
    const struct head head = {.format = FORMAT, .seq = seq};
    file->seq = seq;
    file->learned = fine->learned;
    atomic_store(&file->is_written, false);
    file->has_thread =
        buf_append(&file->bytes, &head, sizeof head) == RD_OK &&
        fine_leaves_encode(fine, least(most_bytes, MOST_BYTES), &file->bytes) == RD_OK &&
        thread_start(&file->thread, "fine leaves", write_file, file) == RD_OK;
}
