/* redynamo-tools restore and undo: they check all files that they need before any change. */
#include <stdlib.h>
#include <string.h>

#include "replication/values/ring/database_name.h"
#include "store/common/disk.h"
#include "store/common/timing.h"
#include "tools/backup/backup_set.h"
#include "tools/cli/restore_options.h"
#include "tools/history/history_restore.h"
#include "tools/history/history_time.h"
#include "tools/history/undo.h"
#include "tools/tool.h"

/* Leaves `*out` alone if the option was not given. */
static bool take_time(const struct restore_options *given, const char *option, const char *text,
                      uint64_t *out) {
    char folder[PATH_MAX];
    char unused[STORE_REASON_BYTES];
    if (text == NULL || history_time_take_option(option, text, out)) {
        return true;
    }
    (void)history_restore_split(given->paths[0], folder);
    if (backup_folder_kind(folder) == FOLDER_OF_HISTORY) {
        fprintf(stderr, "The history covers:\n");
        (void)history_find_periods(folder, stderr, unused);
    }
    return false;
}

static bool has_strict_keys(const struct restore *restore, const struct database_set *strict) {
    for (uint32_t database = 0; database < DATABASE_SCRIPTS; database++) {
        if (database_set_has(strict, database) &&
            key_selection_has_database(&restore->keys, database)) {
            return true;
        }
    }
    return false;
}

static void warn_of_strict(const struct restore *restore) {
    struct database_set strict = {0};
    char numbers[256];
    for (size_t i = 0; i < restore->count; i++) {
        (void)database_set_join(&strict, &restore->backups[i].strict);
    }
    if (!has_strict_keys(restore, &strict)) {
        return;
    }
    database_names(&strict, numbers, sizeof numbers);
    printf("The backup has strict databases (%s). A restore is outside their promise: later writes "
           "are undone, so a lock or an id may be given twice.\n",
           numbers);
    if (restore->dir == NULL && restore->keys.count == 0) {
        printf("In the new cluster they are strict only if they were made so beforehand.\n");
    }
}

/* `paths`: as from backup_set_expand; they are consumed. */
static enum rd_err open_each(struct restore *restore, struct buf *paths, char *reason) {
    size_t count = 0;
    for (size_t i = 0; i < buf_len(paths); i++) {
        count += buf_data(paths)[i] == 0;
    }
    if (restore->dir != NULL && count > 1) {
        return disk_say(
            RD_ECONF, reason,
            "--dir restores one node, and this backup has %zu; name one node's, such as %s", count,
            (const char *)buf_data(paths));
    }
    restore->backups = calloc(count + 1, sizeof *restore->backups);
    if (restore->backups == NULL) {
        return disk_say(RD_ENOMEM, reason, "%s", rd_err_text(RD_ENOMEM));
    }
    enum rd_err err = RD_OK;
    while (err == RD_OK && restore->count < count) {
        const char *path = (const char *)buf_data(paths);
        struct backup *backup = &restore->backups[restore->count++];
        backup->shows_progress = true;
        backup->keeps_digests = restore->dir != NULL;
        err = backup_open(backup, path, reason);
        if (err == RD_OK) {
            backup_describe(backup, backup_name(backup), stdout);
        }
        buf_consume(paths, strlen(path) + 1);
    }
    return err;
}

static enum rd_err open_backups(struct restore *restore, const struct restore_options *given,
                                char *reason) {
    struct buf paths = {0};
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < given->path_count && err == RD_OK; i++) {
        err = backup_set_expand(given->paths[i], &paths, reason);
    }
    err = err == RD_OK ? open_each(restore, &paths, reason) : err;
    buf_free(&paths);
    return err;
}

static enum tool_status run_restore(struct restore_options *given, uint64_t at_ms) {
    struct restore *restore = &given->restore;
    char reason[STORE_REASON_BYTES] = "";
    enum tool_status status = TOOL_DONE;
    backup_allow_many_files();
    enum rd_err err = given->at != NULL
                          ? history_restore_open(restore, given->paths[0], at_ms, reason)
                          : open_backups(restore, given, reason);
    if (err == RD_OK && restore->dir != NULL) {
        err = restore_dir(restore, reason);
    } else if (err == RD_OK) {
        err = restore->keys.count > 0 ? restore_named(restore, &status, reason)
                                      : restore_all(restore, &status, reason);
    }
    if (err != RD_OK) {
        fprintf(stderr, "redynamo-tools: %s. Nothing was restored.\n", reason);
        return TOOL_FAILED;
    }
    warn_of_strict(restore);
    return status;
}

enum tool_status tool_restore(int count, char **args) {
    struct restore_options given = {0};
    uint64_t at_ms = 0;
    const bool is_understood = restore_options_parse(&given, COMMAND_RESTORE, count, args) &&
                               take_time(&given, "--at", given.at, &at_ms);
    const enum tool_status status = is_understood ? run_restore(&given, at_ms) : TOOL_USAGE;
    restore_options_free(&given);
    return status;
}

static enum tool_status run_undo(struct restore_options *given, uint64_t since_ms,
                                 uint64_t until_ms) {
    char reason[STORE_REASON_BYTES] = "";
    enum tool_status status = TOOL_DONE;
    backup_allow_many_files();
    if (undo_run(&given->restore, given->paths[0], since_ms, until_ms, &status, reason) != RD_OK) {
        fprintf(stderr, "redynamo-tools: %s. Nothing was undone.\n", reason);
        return TOOL_FAILED;
    }
    warn_of_strict(&given->restore);
    return status;
}

enum tool_status tool_undo(int count, char **args) {
    struct restore_options given = {0};
    uint64_t since_ms = 0;
    uint64_t until_ms = timing_wall_ms();
    const bool is_understood = restore_options_parse(&given, COMMAND_UNDO, count, args) &&
                               take_time(&given, "--since", given.since, &since_ms) &&
                               take_time(&given, "--until", given.until, &until_ms);
    const enum tool_status status =
        is_understood ? run_undo(&given, since_ms, until_ms) : TOOL_USAGE;
    restore_options_free(&given);
    return status;
}
