/* The next file of a series; see backup_write.h.
 *
 * 1. A row of the newest backup can be replaced or gone only at a place that was fetched, or that
 *    is in `visits`. All other places are skipped.
 * 2. Each row that the new file replaces or erases is taken out of what the checks have found, and
 *    the check of the new file adds its own. The result must be the node's Merkle leaves. */
#include "tools/backup/backup_write.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/bounds.h"
#include "store/common/disk.h"

struct writing {
    struct backup *backup;
    const struct backup_fetched *fetched;
    struct backup_facts facts;
    struct run_writer writer;
    struct node_index nodes; /* of the new backup */
    struct buf visits;       /* places, as uint64_t, in order: of hints, meta rows and lost nodes */
    struct buf others;       /* as in struct backup, of the new one */
    char *reason;
};

static enum rd_err cannot_write(const struct writing *writing, enum rd_err err) {
    char folder[PATH_MAX];
    const char *why = err == RD_EIO ? strerror(errno) : rd_err_text(err);
    (void)backup_folder_split(writing->writer.run.name, folder);
    return disk_say(err, writing->reason, "cannot write to %s: %s", folder, why);
}

/* ---- old and new rows ------------------------------------------------------------------------ */

/* The rows of the backup before, and those that were fetched, side by side. */
struct comparison {
    struct run_merge old, now;
    const struct block_row *before; /* the current row as it was; NULL: there was none */
    const struct run_merge *after;  /* which of the two has it as it is; NULL: it is gone */
    int order;                      /* of their rows */
    uint64_t next_fetched;          /* from the last old row on that was looked at */
    size_t next_visit;
};

/* The first place from `place` on at which an old row has to be looked at: invariant 1. */
static uint64_t find_wanted(const struct writing *writing, struct comparison *both,
                            uint64_t place) {
    const struct backup_fetched *fetched = writing->fetched;
    const uint64_t *visits = (const void *)buf_data(&writing->visits);
    const size_t count = buf_len(&writing->visits) / sizeof *visits;
    if (both->next_fetched <= place) {
        both->next_fetched = backup_next_fetched(fetched->leaf_set, &fetched->unchanged, place);
    }
    while (both->next_visit < count && visits[both->next_visit] < place) {
        both->next_visit++;
    }
    const uint64_t visit = both->next_visit < count ? visits[both->next_visit] : UINT64_MAX;
    const uint64_t sent = both->now.row != NULL ? both->now.row->place : UINT64_MAX;
    return least(both->next_fetched, least(visit, sent));
}

/* Looks at the first row of either merge. False: both have ended. */
static bool look_at_row(const struct writing *writing, struct comparison *both) {
    const struct backup_fetched *fetched = writing->fetched;
    for (uint64_t wanted = 0;
         both->old.row != NULL &&
         (wanted = find_wanted(writing, both, both->old.row->place)) > both->old.row->place;) {
        run_merge_seek(&both->old, wanted);
    }
    const struct block_row *old = both->old.row, *now = both->now.row;
    if (old == NULL && now == NULL) {
        return false;
    }
    both->order = old == NULL ? 1 : now == NULL ? -1 : backup_row_compare(old, now);
    both->before = both->order <= 0 ? old : NULL;
    if (both->order < 0) {
        const bool is_gone =
            backup_fetches(fetched->leaf_set, &fetched->unchanged, old->at.space, old->place);
        both->after = is_gone ? NULL : &both->old;
    } else {
        both->after = now->value != NULL ? &both->now : NULL;
    }
    return true;
}

typedef enum rd_err compared_fn(struct writing *writing, const struct comparison *both);

static enum rd_err compare_all(struct writing *writing, compared_fn *take) {
    const struct backup *backup = writing->backup;
    const struct row_sorter *rows = &writing->fetched->rows;
    struct comparison both = {0};
    enum rd_err err = RD_OK;
    run_merge_begin_marked(&both.old, backup->runs, backup->count, backup->marks);
    run_merge_begin(&both.now, rows->runs, rows->run_count, true);
    while (err == RD_OK && look_at_row(writing, &both)) {
        err = take(writing, &both);
        if (both.order <= 0) {
            run_merge_next(&both.old);
        }
        if (both.order >= 0) {
            run_merge_next(&both.now);
        }
    }
    err = err == RD_OK ? RD_OK : cannot_write(writing, err);
    err = run_merge_free(&both.old, err, writing->reason);
    return run_merge_free(&both.now, err, writing->reason);
}

/* ---- nodes ----------------------------------------------------------------------------------- */

static enum rd_err index_row(struct writing *writing, const struct comparison *both) {
    const enum rd_err err = both->before != NULL && both->after != &both->old
                                ? node_index_remove(&writing->nodes, both->before)
                                : RD_OK;
    return err == RD_OK && both->after == &both->now ? node_index_add(&writing->nodes, both->after)
                                                     : err;
}

static int compare_places(const void *left, const void *right) {
    const uint64_t *a = left, *b = right;
    return (*a > *b) - (*a < *b);
}

/* Finds out which nodes belong to the new backup. The others are to be visited, and erased. */
static enum rd_err index_nodes(struct writing *writing) {
    enum rd_err err = node_index_copy(&writing->nodes, &writing->backup->nodes);
    err = err == RD_OK ? compare_all(writing, index_row) : cannot_write(writing, err);
    if (err != RD_OK) {
        return err;
    }
    err = node_index_finish(&writing->nodes);
    err = err == RD_OK ? node_index_list_unreached(&writing->nodes, &writing->visits) : err;
    if (buf_len(&writing->visits) > 0) {
        qsort((void *)buf_data(&writing->visits), buf_len(&writing->visits) / sizeof(uint64_t),
              sizeof(uint64_t), compare_places);
    }
    writing->facts.damaged |= writing->nodes.missing > 0;
    return err == RD_OK ? RD_OK : cannot_write(writing, err);
}

/* ---- the file -------------------------------------------------------------------------------- */

static bool is_unchanged(const struct block_row *old, const struct block_row *now) {
    return old == now || (old != NULL && now != NULL && old->live == now->live &&
                          old->due_ms == now->due_ms && old->value_len == now->value_len &&
                          memcmp(old->value, now->value, now->value_len) == 0);
}

static enum rd_err write_difference(struct writing *writing, const struct comparison *both) {
    const struct block_row *old = both->before;
    const struct block_row *now = both->after != NULL ? both->after->row : NULL;
    enum rd_err err = RD_OK;
    if (now != NULL && now->at.space == STORE_NODES &&
        !node_index_reaches(&writing->nodes, &now->at)) {
        now = NULL;
    }
    if (now != NULL && backup_is_always_fetched(now)) {
        err = buf_append(&writing->others, &now->place, sizeof now->place);
    }
    if (err != RD_OK || is_unchanged(old, now)) {
        return err;
    }
    if (old != NULL && (err = backup_forget_row(writing->backup, old)) != RD_OK) {
        return err;
    }
    return now != NULL ? run_write(&writing->writer, now)
                       : run_write(&writing->writer,
                                   &(struct block_row){.at = old->at, .place = old->place});
}

static enum rd_err write_file(struct writing *writing) {
    struct run_writer *writer = &writing->writer;
    enum rd_err err = writing->fetched->may_have_nodes ? index_nodes(writing) : RD_OK;
    err = err == RD_OK ? compare_all(writing, write_difference) : err;
    if (err != RD_OK) {
        return run_end(writer, err);
    }
    err = run_end(writer, err);
    err = err == RD_OK ? backup_write_header(&writer->run, &writing->facts) : err;
    if (err == RD_OK && fsync(writer->run.fd) != 0) {
        err = disk_errno(errno);
    }
    err = err == RD_OK ? RD_OK : cannot_write(writing, err);
    /* The check is to read the disk. */
    (void)posix_fadvise(writer->run.fd, 0, 0, POSIX_FADV_DONTNEED);
    return err;
}

enum rd_err backup_write(struct backup *backup, const struct backup_fetched *fetched, int fd,
                         const char *path, char reason[STORE_REASON_BYTES]) {
    struct writing writing = {
        .backup = backup,
        .fetched = fetched,
        .facts = fetched->facts,
        .writer = {.run = {fd, BACKUP_HEADER_BYTES, BACKUP_HEADER_BYTES, fetched->facts.id, path},
                   .flushes = true},
        .visits = backup->others,
        .reason = reason};
    enum rd_err err = write_file(&writing);
    if (err == RD_OK && ftruncate(fetched->rows.fd, 0) != 0) { /* or the disk would get these too */
        err = cannot_write(&writing, disk_errno(errno));
    }
    node_index_free(&writing.nodes);
    buf_free(&writing.visits);
    backup->others = writing.others;
    err = err == RD_OK ? backup_add_file(backup, path, reason) : err;
    if (err != RD_OK) {
        return err;
    }
    return backup->count == 1 ? backup_check(backup, reason) : backup_check_newest(backup, reason);
}
