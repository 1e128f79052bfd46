/* The disk space that a store keeps for deleting; see reserve.h.
 *
 * 1. The file has no content, and nothing depends on its size. So it is never synced, and where it
 *    cannot be allocated the reserve is only accounted for.
 * 2. Resizing it changes neither `state` nor `available_bytes`: both go by the sum of
 *    `free_bytes` and `held_bytes`. */
#include "store/reserve.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/bounds.h"
#include "store/common/disk.h"
#include "store/common/timing.h"

#define MB ((uint64_t)1 << 20)
#define BASE_BYTES (16 * MB)
#define MARGIN_BYTES MB          /* stay free beside the file, for logs and the like */
#define STEP_BYTES (8 * MB)      /* by which the file grows, or a 16th if that is more */
#define LEAST_LOG_BYTES (3 * MB) /* three times the smallest size of reserve_scale */
#define ADJUST_US 100000
#define QUIET_US 1000000
#define RELEASED_US 10000000
#define SCALE_SHARE 16 /* of the free space, for a memtable or a log */
#define LIMIT_SHARE 16 /* of the limit on the rows, for the base, a memtable or a log */

/* What a commit and each of its rows may take in a log, beside keys and values. */
#define COMMIT_BYTES 4096
#define ROW_BYTES 256

/* A tombstone and its entry in the index of due times take about so much, and the key twice. */
#define TOMBSTONE_BYTES 64

/* With zstd both take about so much, and the key once. A tombstone is hardly longer than the row
 * that it replaces, so a deletion adds little more than the entry. */
#define PACKED_TOMBSTONE_BYTES 48
#define NAMELESS_ENTRY_BYTES 28

#define TOMBSTONE_SAMPLES 64

static uint64_t minus(uint64_t a, uint64_t b) {
    return a > b ? a - b : 0;
}

static uint64_t usable_bytes(const struct reserve *reserve) {
    return reserve->free_bytes + reserve->held_bytes;
}

uint64_t reserve_fit(const struct reserve *reserve, uint64_t usual_bytes) {
    return reserve->limit_bytes == 0
               ? usual_bytes
               : least(usual_bytes, most(reserve->limit_bytes / LIMIT_SHARE, MB));
}

static uint64_t base_bytes(const struct reserve *reserve) {
    return least(reserve_fit(reserve, BASE_BYTES), reserve->total_bytes / 4);
}

static bool is_known(const struct reserve *reserve) {
    return reserve->total_bytes > 0;
}

static void ask_file_system(struct reserve *reserve) {
    struct statvfs disk;
    struct stat file;
    if (fstatvfs(reserve->dir_fd, &disk) == 0) {
        reserve->total_bytes = (uint64_t)disk.f_blocks * disk.f_frsize;
        reserve->free_bytes = (uint64_t)disk.f_bavail * disk.f_frsize;
    }
    const bool has_file = reserve->fd >= 0 && fstat(reserve->fd, &file) == 0;
    reserve->held_bytes = has_file ? (uint64_t)file.st_blocks * 512 : 0;
}

/* ---- the file -------------------------------------------------------------------------------- */

static void open_file(struct reserve *reserve, int flags) {
    if (reserve->fd < 0) {
        reserve->fd =
            openat(reserve->dir_fd, RESERVE_FILE, O_RDWR | O_NOFOLLOW | O_CLOEXEC | flags, 0600);
    }
}

/* btrfs frees an extent only as a whole, so there the file gets many small ones. */
static void allocate(const struct reserve *reserve, uint64_t bytes) {
    uint64_t at = reserve->is_on_btrfs ? reserve->held_bytes : 0;
    while (at < bytes) {
        const uint64_t piece = reserve->is_on_btrfs ? most(at / 32 / MB * MB, MB) : bytes;
        if (fallocate(reserve->fd, 0, (off_t)at, (off_t)least(piece, bytes - at)) != 0) {
            return;
        }
        at += piece;
    }
}

/* Invariant 1: the file system tells what came of it. */
static void resize(struct reserve *reserve, uint64_t bytes) {
    if (bytes < reserve->held_bytes) {
        (void)!ftruncate(reserve->fd, (off_t)bytes);
    } else {
        allocate(reserve, bytes);
    }
    ask_file_system(reserve);
}

/* It grows in steps, since allocating may wait for the disk. */
static void hold(struct reserve *reserve, bool may_shrink) {
    const uint64_t needed = reserve->needed_bytes;
    const uint64_t possible = minus(usable_bytes(reserve), MARGIN_BYTES) / MB * MB;
    const uint64_t step =
        most(needed / 16, reserve->limit_bytes != 0 ? MB : least(needed / 4, STEP_BYTES));
    const uint64_t wanted = least((needed + step) / MB * MB, possible);
    if (reserve->held_bytes < least(needed, possible) ||
        (may_shrink && reserve->held_bytes > wanted + step)) {
        resize(reserve, wanted);
    }
}

void reserve_adjust(struct reserve *reserve) {
    const uint64_t now_us = reserve->adjusted_us = reserve->measured_us;
    if (!is_known(reserve)) {
        return;
    }
    const bool is_quiet = now_us - reserve->worked_us > QUIET_US;
    const bool was_released =
        reserve->released_us != 0 && now_us < reserve->released_us + RELEASED_US;
    open_file(reserve, O_CREAT);
    if (reserve->fd >= 0 && (is_quiet || (reserve->state == DISK_OK && !was_released))) {
        hold(reserve, is_quiet || reserve->limit_bytes != 0);
    }
}

void reserve_trim(struct reserve *reserve) {
    if (is_known(reserve) && reserve->state == DISK_OK &&
        reserve->held_bytes > reserve->needed_bytes) {
        hold(reserve, true);
    }
}

void reserve_collect(struct reserve *reserve) {
    if (reserve->is_on_btrfs) {
        (void)syncfs(reserve->dir_fd);
        ask_file_system(reserve);
    }
}

/* Shrinks the file for space that is needed now. */
static void shrink_now(struct reserve *reserve, uint64_t bytes) {
    resize(reserve, bytes);
    reserve_collect(reserve);
}

/* Never more than is needed: another program may take whatever becomes free. */
static void make_free(struct reserve *reserve, uint64_t bytes) {
    if (reserve->held_bytes > 0 && reserve->free_bytes < bytes) {
        shrink_now(reserve, minus(reserve->held_bytes, bytes - reserve->free_bytes) / MB * MB);
    }
}

bool reserve_release(struct reserve *reserve) {
    const uint64_t held_before = reserve->held_bytes;
    if (held_before == 0) {
        return false;
    }
    shrink_now(reserve, held_before / 2 / MB * MB);
    reserve->worked_us = reserve->released_us = timing_now_us();
    return reserve->held_bytes < held_before;
}

void reserve_note_work(struct reserve *reserve) {
    reserve->has_worked = true;
    if (reserve->state != DISK_OK) {
        make_free(reserve, most(reserve->pending_bytes + base_bytes(reserve) / 4,
                                usable_bytes(reserve) / 2));
    }
}

void reserve_init(struct reserve *reserve) {
    *reserve = (struct reserve){.dir_fd = -1, .fd = -1};
}

void reserve_open(struct reserve *reserve, const char *dir) {
    reserve->dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (reserve->dir_fd < 0) {
        return;
    }
    reserve->is_on_btrfs = disk_is_btrfs(dir);
    open_file(reserve, 0);
    ask_file_system(reserve);
    make_free(reserve, base_bytes(reserve) / 4);
}

void reserve_close(struct reserve *reserve) {
    if (reserve->fd >= 0) {
        ask_file_system(reserve);
        reserve->needed_bytes = most(reserve->needed_bytes, base_bytes(reserve));
        hold(reserve, true);
        close(reserve->fd);
    }
    if (reserve->dir_fd >= 0) {
        close(reserve->dir_fd);
    }
    reserve_init(reserve);
}

/* ---- accounting ------------------------------------------------------------------------------ */

/* Free pages of a table are of no use to its log. A log that is overwritten in place needs hardly
 * more than it has, so its engine can go on although another program has taken the rest. */
static bool has_room_for_log(const struct reserve *reserve, const struct disk_demand *demand) {
    if (usable_bytes(reserve) >= base_bytes(reserve) / 2) {
        return true;
    }
    return demand->overwrites_log && usable_bytes(reserve) + demand->log_bytes >= LEAST_LOG_BYTES;
}

/* A full disk stays so until a little more is free than it takes: clients are not to see it change
 * with each write. */
static enum disk_state judge(const struct reserve *reserve, uint64_t available_bytes) {
    const uint64_t enough =
        reserve->state == DISK_FULL ? MARGIN_BYTES + reserve->needed_bytes / 16 : 1;
    if (available_bytes < enough) {
        return DISK_FULL;
    }
    return usable_bytes(reserve) < 3 * reserve->needed_bytes ? DISK_LOW : DISK_OK;
}

void reserve_measure(struct reserve *reserve, const struct disk_demand *demand) {
    ask_file_system(reserve);
    reserve->measured_us = timing_now_us();
    reserve->written_bytes = 0;
    if (!is_known(reserve)) {
        reserve->available_bytes = UINT64_MAX;
        return;
    }
    const uint64_t tombstones = (uint64_t)(reserve->tombstone_bytes * (double)demand->live_keys);
    reserve->copied_bytes = demand->copied_bytes;
    reserve->packed_share = demand->packed_share;
    reserve->pending_bytes =
        most(minus(demand->pending_bytes, demand->reusable_bytes), demand->copied_bytes);
    reserve->needed_bytes =
        base_bytes(reserve) + reserve->pending_bytes + 2 * reserve->largest_row_bytes + tombstones;
    reserve->spare_bytes = minus(demand->reusable_bytes, demand->pending_bytes);
    const uint64_t available =
        minus(usable_bytes(reserve) + reserve->spare_bytes, reserve->needed_bytes + MARGIN_BYTES);
    reserve->state = has_room_for_log(reserve, demand) ? judge(reserve, available) : DISK_FULL;
    reserve->available_bytes = reserve->state == DISK_FULL ? 0 : available;
    if (reserve->has_worked || demand->is_busy) {
        reserve_note_work(reserve);
        reserve->worked_us = reserve->measured_us;
        reserve->has_worked = false;
    }
}

bool reserve_is_due(const struct reserve *reserve, uint64_t now_us) {
    return reserve->dir_fd >= 0 && now_us - reserve->adjusted_us >= ADJUST_US;
}

bool reserve_is_outdated(const struct reserve *reserve) {
    return reserve->dir_fd >= 0 && reserve->written_bytes > reserve->available_bytes / 8 + MB / 8;
}

/* What the tombstone of a row would take more than the row. */
static uint64_t tombstone_growth(const struct reserve *reserve, const struct batch_row *row) {
    if (reserve->packed_share == 0) {
        return minus(TOMBSTONE_BYTES + row->at.key_len, row->now.value->len);
    }
    const double value_bytes = reserve->packed_share * (double)row->now.value->len;
    return least(minus(PACKED_TOMBSTONE_BYTES, (uint64_t)value_bytes), NAMELESS_ENTRY_BYTES);
}

/* A key that has a due time has its entry in the index already. */
static void sample_tombstone(struct reserve *reserve, const struct batch_row *row) {
    const uint64_t more = row->now.due_ms != 0 ? 0 : tombstone_growth(reserve, row);
    reserve->samples += reserve->samples < TOMBSTONE_SAMPLES;
    reserve->tombstone_bytes += ((double)more - reserve->tombstone_bytes) / reserve->samples;
}

struct batch_size reserve_note_batch(struct reserve *reserve, const struct batch *batch) {
    struct batch_size size = {0};
    for (size_t i = 0; i < batch->count; i++) {
        const struct batch_row *row = &batch->rows[i];
        const uint64_t bytes = row->at.key_len + (row->now.value == NULL ? 0 : row->now.value->len);
        size.bytes += bytes;
        size.has_live |= row->now.live;
        size.has_data |= row->at.space != STORE_META;
        size.largest_bytes = most(size.largest_bytes, bytes);
    }
    reserve->written_bytes += size.bytes + COMMIT_BYTES + ROW_BYTES * batch->count;
    if (batch->count > 0 && batch->rows[0].now.live) {
        sample_tombstone(reserve, &batch->rows[0]);
    }
    return size;
}

bool reserve_is_drawn_on(const struct reserve *reserve) {
    return usable_bytes(reserve) + reserve->spare_bytes < reserve->needed_bytes / 4 * 3;
}

bool reserve_is_spent(const struct reserve *reserve) {
    return is_known(reserve) && usable_bytes(reserve) + reserve->spare_bytes <
                                    minus(reserve->needed_bytes, base_bytes(reserve) / 2);
}

bool reserve_admit(struct reserve *reserve, struct batch_size size) {
    const uint64_t space = usable_bytes(reserve) + reserve->spare_bytes;
    const uint64_t needed = 2 * size.bytes + reserve->pending_bytes + base_bytes(reserve) / 8;
    if (is_known(reserve) && (size.has_live || size.bytes > MB) && needed > space) {
        return false;
    }
    /* With copy-on-write not even tombstones get the last blocks: SQLite needs some to read. */
    if (reserve->copied_bytes > 0 && size.has_data && needed > usable_bytes(reserve)) {
        return false;
    }
    reserve->largest_row_bytes = most(reserve->largest_row_bytes, size.largest_bytes);
    return true;
}

uint64_t reserve_scale(const struct reserve *reserve, uint64_t usual_bytes) {
    return is_known(reserve) ? least(usual_bytes, most(usable_bytes(reserve) / SCALE_SHARE, MB))
                             : usual_bytes;
}
