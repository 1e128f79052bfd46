/* Replays the changes of one node; see node_replay.h.
 *
 * The changes may exceed the memory, so they go through the sorter, which keeps the last version of
 * each row. A row's patches must all be kept, and come in their order. So each change is *wrapped*:
 *
 *     sub     the row's sub, its space, and for patches the serial number of their cut, else 0
 *     value   the serial number, whether the row was erased, and the value or the patches
 *
 * The sorter then gives the last whole version of a row, and behind it all its patches. */
#include "tools/history/node_replay.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/bounds.h"
#include "store/common/disk.h"
#include "tools/backup/cluster_members.h"
#include "tools/backup/progress.h"
#include "tools/backup/row_sorter.h"
#include "tools/history/history_time.h"

#define WRAP_BYTES 9
#define RUN_BYTES ((size_t)32 << 20)
#define KEPT_BYTES ((size_t)1 << 20)

struct replay {
    const char *folder;
    const struct found_cut *found;
    const struct cut_part *part;
    char name[NODE_FOLDER_HEX + 1];
    struct row_sorter sorter;
    size_t part_index; /* in the cut that is being read */
    uint64_t serial;   /* of that cut, from 1 */
    enum rd_err write_err;
    struct buf sub, value, row;
    char *reason;
};

static const char *temporary_folder(void) {
    const char *folder = getenv("TMPDIR");
    return folder == NULL || folder[0] == 0 ? "/var/tmp" : folder;
}

static enum rd_err cannot_write(enum rd_err err, char *reason) {
    return disk_say(err, reason,
                    "cannot write a temporary file in %s: %s. Set TMPDIR to a folder with room",
                    temporary_folder(), err == RD_EIO ? strerror(errno) : rd_err_text(err));
}

static enum rd_err make_temporary(int *fd, char *reason) {
    char path[PATH_MAX];
    disk_path(path, temporary_folder(), "redynamo-restore-XXXXXX");
    *fd = mkostemp(path, O_CLOEXEC);
    if (*fd < 0) {
        return cannot_write(RD_EIO, reason);
    }
    (void)unlink(path);
    return RD_OK;
}

/* ---- sorting --------------------------------------------------------------------------------- */

static enum rd_err wrap(struct replay *replay, const struct change_row *change) {
    struct block_row row = change->row;
    uint8_t sub_end[WRAP_BYTES] = {(uint8_t)row.at.space};
    uint8_t value_front[WRAP_BYTES] = {[8] = row.value == NULL};
    bytes_put_u64(sub_end + 1, change->is_patched ? replay->serial : 0);
    bytes_put_u64(value_front, replay->serial);
    buf_reset(&replay->sub, KEPT_BYTES);
    buf_reset(&replay->value, KEPT_BYTES);
    buf_reset(&replay->row, KEPT_BYTES);
    if (buf_append(&replay->sub, row.at.sub, row.at.sub_len) != RD_OK ||
        buf_append(&replay->sub, sub_end, sizeof sub_end) != RD_OK ||
        buf_append(&replay->value, value_front, sizeof value_front) != RD_OK ||
        buf_append(&replay->value, row.value, row.value_len) != RD_OK) {
        return RD_ENOMEM;
    }
    row.at.space = STORE_HINTS; /* any that may have a sub */
    row.at.sub = buf_data(&replay->sub);
    row.at.sub_len = buf_len(&replay->sub);
    row.value = buf_data(&replay->value);
    row.value_len = buf_len(&replay->value);
    return backup_row_append(&replay->row, &row);
}

static struct change_row unwrap(const struct block_row *wrapped, uint64_t *serial) {
    struct change_row change = {.row = *wrapped};
    struct block_row *row = &change.row;
    row->at.sub_len -= WRAP_BYTES;
    const uint8_t *sub_end = (const uint8_t *)row->at.sub + row->at.sub_len;
    row->at.space = (enum store_space)sub_end[0];
    change.is_patched = bytes_get_u64(sub_end + 1) != 0;
    *serial = bytes_get_u64(wrapped->value);
    row->value = wrapped->value[8] != 0 ? NULL : wrapped->value + WRAP_BYTES;
    row->value_len -= WRAP_BYTES;
    return change;
}

/* A cut_log_row_fn. */
static enum rd_err sort_row(void *arg, size_t part, const struct change_row *change) {
    struct replay *replay = arg;
    if (part == replay->part_index) {
        const enum rd_err err = wrap(replay, change);
        replay->write_err =
            err == RD_OK ? row_sorter_add(&replay->sorter, resp_slice_of(&replay->row)) : err;
    }
    return replay->write_err;
}

static enum rd_err sort_changes(struct replay *replay, unsigned first_log) {
    const struct found_cut *found = replay->found;
    struct progress_lines progress = {0};
    struct log_reader reader;
    uint64_t first_ms = 0;
    enum rd_err err = RD_OK;
    cut_log_open(&reader, replay->folder, first_log);
    while (err == RD_OK && (reader.number != found->log || reader.cut_at != found->at)) {
        reader.cut_at = 0;
        err = cut_log_next(&reader, replay->reason);
        replay->part_index = cut_find_stream(&reader.cut, replay->part->stream);
        if (err == RD_OK && replay->part_index < cut_part_count(&reader.cut)) {
            first_ms = replay->serial++ == 0 ? reader.cut.time_ms : first_ms;
            progress_show(&progress, "Reading the changes of node", replay->name,
                          (double)(reader.cut.time_ms - first_ms) /
                              (double)(found->cut.time_ms - first_ms + 1));
            err = cut_log_read_rows(&reader, sort_row, replay, replay->reason);
        }
    }
    cut_log_close(&reader);
    if (err == RD_EINCOMPLETE) {
        return disk_say(RD_ECORRUPT, replay->reason, "the logs in %s have changed", replay->folder);
    }
    replay->write_err = err == RD_OK ? row_sorter_flush(&replay->sorter) : replay->write_err;
    return replay->write_err != RD_OK ? cannot_write(replay->write_err, replay->reason) : err;
}

/* ---- applying -------------------------------------------------------------------------------- */

/* The backup is read only as far as patches need it. */
static enum rd_err read_base(struct run_merge *base, const struct block_row *row,
                             struct blob **value) {
    while (base->row != NULL && backup_row_compare(base->row, row) < 0) {
        run_merge_next(base);
    }
    const bool is_there = base->row != NULL && backup_row_compare(base->row, row) == 0;
    return is_there ? blob_new(base->row->value, base->row->value_len, value) : RD_OK;
}

/* Goes past all changes of one row, and makes `*last` the row after them. It borrows `*value`,
 * which is a new reference, and replay->row. */
static enum rd_err apply_row(struct replay *replay, struct run_merge *changes,
                             struct run_merge *base, struct block_row *last, struct blob **value) {
    uint64_t serial = 0;
    struct change_row change = unwrap(changes->row, &serial);
    const uint64_t whole_serial = change.is_patched ? 0 : serial;
    *last = change.row;
    buf_reset(&replay->row, KEPT_BYTES);
    /* The sub lies right behind the key, and has at least what wrapping has added. */
    enum rd_err err =
        buf_append(&replay->row, last->at.key, last->at.key_len + last->at.sub_len + 1);
    if (err != RD_OK) {
        return err;
    }
    last->at.key = buf_data(&replay->row);
    last->at.sub = buf_data(&replay->row) + last->at.key_len;
    err = change.is_patched ? read_base(base, last, value) : RD_OK;
    while (err == RD_OK && backup_row_compare(&change.row, last) == 0) {
        if (serial >= whole_serial) {
            err = change_row_apply(&change, value);
            last->live = change.row.live;
            last->due_ms = change.row.due_ms;
        }
        run_merge_next(changes);
        if (changes->row == NULL) {
            break;
        }
        change = unwrap(changes->row, &serial);
    }
    last->value = *value == NULL ? NULL : (*value)->bytes;
    last->value_len = *value == NULL ? 0 : (*value)->len;
    return err;
}

static enum rd_err apply_changes(struct replay *replay, const struct backup *backup,
                                 struct run_writer *writer) {
    struct progress_lines progress = {0};
    struct run_merge changes;
    struct run_merge base;
    enum rd_err err = RD_OK;
    run_merge_begin(&changes, replay->sorter.runs, replay->sorter.run_count, false);
    run_merge_begin(&base, backup->runs, backup->count, false);
    while (err == RD_OK && changes.row != NULL) {
        struct block_row row;
        struct blob *value = NULL;
        if (progress_step(&progress)) {
            progress_show(&progress, "Applying the changes of node", replay->name,
                          run_merge_share(&changes));
        }
        err = apply_row(replay, &changes, &base, &row, &value);
        err = err == RD_OK ? run_write(writer, &row) : err;
        blob_unref(value);
    }
    err = run_end(writer, err);
    if (err == RD_ECORRUPT) {
        (void)disk_say(err, replay->reason, "%s has a patch that cannot be decoded",
                       writer->run.name);
    } else if (err != RD_OK) {
        (void)cannot_write(err, replay->reason);
    }
    err = run_merge_free(&changes, err, replay->reason);
    return run_merge_free(&base, err, replay->reason);
}

/* ---- the whole ------------------------------------------------------------------------------- */

enum rd_err node_replay_open_base(struct backup *backup, const char *folder,
                                  const struct cut_part *part, char reason[STORE_REASON_BYTES]) {
    char name[NODE_FOLDER_HEX + 1];
    char path[PATH_MAX];
    disk_path(path, folder, cluster_members_folder(name, &part->node));
    const enum rd_err err = backup_open_files(backup, path, part->backup, reason);
    if (err == RD_OK && backup->facts.id != part->backup_id) {
        return disk_say(RD_ECONF, reason, "%s does not belong to this history",
                        backup_name(backup));
    }
    if (err == RD_OK && part->level >= LEVELS) {
        return disk_say(RD_ECONF, reason, "%s has rows of a newer release", folder);
    }
    return err;
}

/* Gives the backup its last run, which it owns at once. */
static enum rd_err add_run(struct replay *replay, struct backup *backup) {
    struct run_writer writer = {0};
    char *name = NULL;
    enum rd_err err = make_temporary(&writer.run.fd, replay->reason);
    if (err != RD_OK) {
        return err;
    }
    if (asprintf(&name, "%s with the logs up to %s", backup_name(backup),
                 history_time_show(replay->found->cut.time_ms).text) < 0) {
        close(writer.run.fd);
        return disk_say(RD_ENOMEM, replay->reason, "%s", rd_err_text(RD_ENOMEM));
    }
    writer.run.name = name;
    err = apply_changes(replay, backup, &writer);
    backup->runs[backup->count++] = writer.run;
    return err;
}

static enum rd_err replay_from(struct replay replay, struct backup *backup, unsigned first_log) {
    replay.sorter = (struct row_sorter){.fd = -1, .run_bytes = RUN_BYTES};
    enum rd_err err = node_replay_open_base(backup, replay.folder, replay.part, replay.reason);
    err = err == RD_OK ? make_temporary(&replay.sorter.fd, replay.reason) : err;
    err = err == RD_OK ? sort_changes(&replay, first_log) : err;
    err = err == RD_OK ? add_run(&replay, backup) : err;
    if (replay.sorter.fd >= 0) {
        close(replay.sorter.fd);
    }
    row_sorter_free(&replay.sorter);
    buf_free(&replay.sub);
    buf_free(&replay.value);
    buf_free(&replay.row);
    backup->facts.time_ms = replay.found->cut.time_ms;
    backup->facts.level = most(backup->facts.level, replay.part->level);
    backup->is_replayed = true;
    backup->leaves_sum = replay.part->leaves_sum;
    backup->shows_progress = true;
    return err == RD_OK ? backup_check(backup, replay.reason) : err;
}

/* A long command stores the tree nodes of its result before their head. If the backup was made in
 * between, it lacks them, and they are in the log before. If they are older than the stream, the
 * collection has to come from the other replicas. */
enum rd_err node_replay(struct backup *backup, const char *folder, const struct found_cut *found,
                        const struct cut_part *part, char reason[STORE_REASON_BYTES]) {
    struct replay replay = {.folder = folder, .found = found, .part = part};
    replay.reason = reason;
    cluster_members_folder(replay.name, &part->node);
    enum rd_err err = replay_from(replay, backup, part->first_log);
    if (err == RD_OK && backup->nodes.missing > 0 &&
        backup_folder_numbers(folder, BACKUP_LOG_SUFFIX).first < part->first_log) {
        const bool keeps_digests = backup->keeps_digests;
        backup_close(backup);
        backup->keeps_digests = keeps_digests;
        err = replay_from(replay, backup, part->first_log - 1);
    }
    return err;
}
