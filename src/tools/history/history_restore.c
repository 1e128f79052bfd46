/* A history as the source of a restore; see history_restore.h. */
#include "tools/history/history_restore.h"

#include <stdlib.h>

#include "store/common/disk.h"
#include "tools/backup/cluster_members.h"
#include "tools/history/coverage.h"
#include "tools/history/history_time.h"
#include "tools/history/node_replay.h"

const char *history_restore_split(const char *path, char folder[PATH_MAX]) {
    const char *name = backup_folder_split(path, folder);
    if (backup_folder_kind(path) == FOLDER_OF_NODE &&
        backup_folder_kind(folder) == FOLDER_OF_HISTORY) {
        return name;
    }
    snprintf(folder, PATH_MAX, "%s", path);
    return "";
}

static bool is_wanted(const struct cut_part *part, const char *node) {
    char name[NODE_FOLDER_HEX + 1];
    cluster_members_folder(name, &part->node);
    return part->counts && (node[0] == 0 || strncmp(name, node, NODE_FOLDER_HEX) == 0);
}

static enum rd_err check_choice(const struct restore *restore, const struct cut *cut,
                                const char *folder, const char *node, char *reason) {
    char example[NODE_FOLDER_HEX + 1] = "";
    size_t wanted = 0;
    for (size_t i = 0; i < cut_part_count(cut); i++) {
        if (is_wanted(&cut_parts(cut)[i], node)) {
            cluster_members_folder(example, &cut_parts(cut)[i].node);
            wanted++;
        }
    }
    if (restore->dir == NULL && node[0] != 0) {
        return disk_say(RD_ECONF, reason, "one node may lack writes; name the whole history, %s",
                        folder);
    }
    if (restore->dir != NULL && wanted > 1) {
        return disk_say(RD_ECONF, reason,
                        "--dir restores one node; name its subfolder, such as %s/%s", folder,
                        example);
    }
    if (wanted == 0) {
        return disk_say(
            RD_ENOTFOUND, reason,
            "node %.8s had no part in the cut of %s; choose another time for all nodes, "
            "or restore the others and replace this one",
            node, history_time_show(cut->time_ms).text);
    }
    return RD_OK;
}

/* A node that is missing in the cut is never made up for with an older state of it: keys that it
 * had then may have been deleted and forgotten since. */
static enum rd_err replay_nodes(struct restore *restore, const struct found_cut *found,
                                const char *folder, const char *node, char *reason) {
    const struct cut *cut = &found->cut;
    enum rd_err err = RD_OK;
    restore->backups = calloc(cut_part_count(cut), sizeof *restore->backups);
    if (restore->backups == NULL) {
        return disk_say(RD_ENOMEM, reason, "%s", rd_err_text(RD_ENOMEM));
    }
    for (size_t i = 0; i < cut_part_count(cut) && (err == RD_OK || restore->force); i++) {
        struct backup *backup = &restore->backups[restore->count];
        if (!is_wanted(&cut_parts(cut)[i], node)) {
            continue;
        }
        backup->keeps_digests = restore->dir != NULL;
        err = node_replay(backup, folder, found, &cut_parts(cut)[i], reason);
        if (err == RD_OK) {
            restore->count++;
        } else {
            backup_close(backup);
        }
        if (err != RD_OK && restore->force) {
            fprintf(stderr, "Warning: a node is left out, since %s.\n", reason);
        }
    }
    return restore->force && restore->count > 0 ? RD_OK : err;
}

static void describe(const struct restore *restore, const struct cut *cut) {
    printf("As of %s, from %zu node%s.\n", history_time_show(cut->time_ms).text, restore->count,
           restore->count == 1 ? "" : "s");
    if (restore->dir == NULL && (!cut->is_complete || restore->count < cut_counting(cut))) {
        fprintf(stderr, "Warning: the cluster had %u members, so writes may be missing.\n",
                cut->members);
    }
    if (restore->dir != NULL && restore->backups->nodes.missing > 0) {
        fprintf(stderr, "Warning: this node lacks parts of a large collection. It has to get them "
                        "from the other replicas.\n");
    }
}

/* Even with --force a complete cut is preferred. */
enum rd_err history_restore_open(struct restore *restore, const char *path, uint64_t time_ms,
                                 char reason[STORE_REASON_BYTES]) {
    char folder[PATH_MAX];
    struct found_cut found = {0};
    const char *node = history_restore_split(path, folder);
    enum rd_err err = history_find(folder, time_ms, false, &found, reason);
    if (err != RD_OK && restore->force) {
        found.log = 0;
        err = history_find(folder, time_ms, true, &found, reason);
    }
    err = err == RD_OK ? check_choice(restore, &found.cut, folder, node, reason) : err;
    err = err == RD_OK ? replay_nodes(restore, &found, folder, node, reason) : err;
    if (err == RD_OK) {
        describe(restore, &found.cut);
    }
    cut_free(&found.cut);
    return err;
}

enum rd_err history_restore_replay(struct restore *restore, const char *folder,
                                   const struct found_cut *found, char reason[STORE_REASON_BYTES]) {
    return replay_nodes(restore, found, folder, "", reason);
}

/* ---- verify ---------------------------------------------------------------------------------- */

/* A cut_log_row_fn. */
static enum rd_err pass_row(void *arg, size_t part, const struct change_row *change) {
    (void)arg, (void)part, (void)change;
    return RD_OK;
}

/* Reads the files of a backup through, but for those whose ids are in `checked`. */
static enum rd_err check_base(const char *folder, const struct cut_part *part, struct buf *checked,
                              char *reason) {
    struct backup backup = {0};
    enum rd_err err = RD_OK;
    if (buf_len(checked) > 0 &&
        memmem(buf_data(checked), buf_len(checked), &part->backup_id, 8) != NULL) {
        return RD_OK;
    }
    err = node_replay_open_base(&backup, folder, part, reason);
    for (size_t i = 0; i < backup.count && err == RD_OK; i++) {
        const struct run *run = &backup.runs[i];
        struct run_merge rows;
        if (buf_len(checked) > 0 &&
            memmem(buf_data(checked), buf_len(checked), &run->seed, 8) != NULL) {
            continue;
        }
        for (run_merge_begin(&rows, run, 1, true); rows.row != NULL;) {
            run_merge_next(&rows);
        }
        err = run_merge_free(&rows, RD_OK, reason);
        (void)buf_append(checked, &run->seed, 8); /* else it is read again */
    }
    backup_close(&backup);
    return err;
}

/* Missing backups are left to history_find_periods: a copy may lack the newest. */
static enum rd_err read_all(const char *folder, char *reason) {
    const unsigned oldest = backup_folder_numbers(folder, BACKUP_LOG_SUFFIX).first;
    struct log_reader reader;
    const struct cut *cut = &reader.cut;
    struct backup_lookup backups = {.folder = folder};
    struct buf checked = {0};
    enum rd_err err = RD_OK;
    cut_log_open(&reader, folder, oldest);
    while (err == RD_OK && (err = cut_log_next(&reader, reason)) == RD_OK) {
        err = cut_log_read_rows(&reader, pass_row, NULL, reason);
        const bool has_bases = cut_is_within(cut, oldest) && backup_lookup_finds(&backups, cut);
        for (size_t i = 0; i < cut_part_count(cut) && err == RD_OK; i++) {
            if (cut_parts(cut)[i].counts && has_bases) {
                err = check_base(folder, &cut_parts(cut)[i], &checked, reason);
            }
        }
    }
    cut_log_close(&reader);
    buf_free(&checked);
    backup_lookup_free(&backups);
    return err == RD_EINCOMPLETE ? RD_OK : err;
}

enum rd_err history_restore_verify(const char *folder, char reason[STORE_REASON_BYTES]) {
    struct restore restore = {0};
    enum rd_err err = read_all(folder, reason);
    err = err == RD_OK ? history_find_periods(folder, stdout, reason) : err;
    err = err == RD_OK ? history_restore_open(&restore, folder, HISTORY_LATEST, reason) : err;
    for (size_t i = 0; i < restore.count && err == RD_OK; i++) {
        backup_describe(&restore.backups[i], folder, stdout);
    }
    restore_close_backups(&restore);
    return err;
}
