/* redynamo-tools restore: reads its arguments, and checks all backups before any change. */
#include <stdlib.h>
#include <string.h>

#include "store/common/disk.h"
#include "store/directory/open.h"
#include "tools/backup/backup_set.h"
#include "tools/backup/restore.h"
#include "tools/history/history_find.h"
#include "tools/history/history_restore.h"
#include "tools/history/history_time.h"
#include "tools/tool.h"

/* The arguments that need more than a look at their name; NULL: not given. */
struct arguments {
    const char **paths;
    size_t path_count;
    const char *only, *prefix, *database, *engine, *at;
    uint64_t at_ms;
};

/* Takes args[*at], and its value. False: there is no such option, or the value is missing. */
static bool take_option(struct restore *restore, struct arguments *given, int count, char **args,
                        int *at) {
    const struct {
        const char *name;
        const char **value;
        bool *flag;
    } options[] = {
        {"--dir", &restore->dir, NULL},       {"--storage-engine", &given->engine, NULL},
        {"--to", &restore->to.address, NULL}, {"--only", &given->only, NULL},
        {"--prefix", &given->prefix, NULL},   {"--as", &restore->as, NULL},
        {"--db", &given->database, NULL},     {"--replace", NULL, &restore->replace},
        {"--merge", NULL, &restore->merge},   {"--force", NULL, &restore->force},
        {"--flush", NULL, &restore->flush},   {"--at", &given->at, NULL},
    };
    const char *name = args[(*at)++];
    for (size_t i = 0; i < sizeof options / sizeof options[0]; i++) {
        if (strcmp(name, options[i].name) != 0) {
            continue;
        }
        if (options[i].flag != NULL) {
            *options[i].flag = true;
            return true;
        }
        if (*at < count && *options[i].value == NULL) {
            *options[i].value = args[(*at)++];
            return true;
        }
    }
    return false;
}

/* NULL if they fit together. */
static const char *misfit(const struct restore *restore, const struct arguments *given) {
    bool names = restore->name != NULL;
    if (given->path_count == 0 || (restore->dir == NULL) == (restore->to.address == NULL)) {
        return "name a backup, and either --dir or --to";
    }
    if (restore->dir != NULL && (given->path_count > 1 || names || restore->merge)) {
        return "--dir restores the whole backup of one node";
    }
    if (given->at != NULL && given->path_count > 1) {
        return "--at takes one history";
    }
    if (given->at == NULL && backup_folder_kind(given->paths[0]) == FOLDER_OF_HISTORY) {
        return "this is a history; choose a time with --at, or give --at latest";
    }
    if (given->engine != NULL && (restore->dir == NULL || restore->engine == STORE_ENGINES)) {
        return "--storage-engine goes with --dir, and is blocks or sqlite";
    }
    if (names && ((given->only != NULL && given->prefix != NULL) || restore->merge)) {
        return "give only one of --only, --prefix and --merge";
    }
    if (!names && (restore->as != NULL || given->database != NULL)) {
        return "--as and --db go with --only or --prefix";
    }
    if (!names && restore->flush) {
        return "--flush goes with --only or --prefix";
    }
    if (!names && restore->replace && restore->dir == NULL) {
        return "--replace goes with --dir, --only or --prefix";
    }
    return restore->database == DATABASE_SCRIPTS ? "--db takes the number of a database, or all"
                                                 : NULL;
}

static bool take_time(struct arguments *given) {
    char folder[PATH_MAX];
    char unused[STORE_REASON_BYTES];
    if (history_time_take_option("--at", given->at, &given->at_ms)) {
        return true;
    }
    (void)history_restore_split(given->paths[0], folder);
    if (backup_folder_kind(folder) == FOLDER_OF_HISTORY) {
        fprintf(stderr, "The history covers:\n");
        (void)history_find_periods(folder, stderr, unused);
    }
    return false;
}

static bool parse(struct restore *restore, struct arguments *given, int count, char **args) {
    for (int at = 0; at < count;) {
        const char *arg = args[at];
        if (arg[0] != '-') {
            given->paths[given->path_count++] = args[at++];
        } else if (!connection_take_option(&restore->to, "--", count, args, &at) &&
                   !take_option(restore, given, count, args, &at)) {
            fprintf(stderr,
                    "redynamo-tools: %.*s is unknown, repeated, or lacks its value as the next "
                    "argument\n",
                    tool_shown_len(arg), arg);
            return false;
        }
    }
    restore->is_prefix = given->prefix != NULL;
    restore->name = restore->is_prefix ? given->prefix : given->only;
    restore->engine = given->engine == NULL ? STORE_ENGINES : store_engine_named(given->engine);
    restore->database = restore_database_named(given->database);
    const char *wrong = misfit(restore, given);
    if (wrong != NULL) {
        fprintf(stderr, "redynamo-tools: %s\n", wrong);
    }
    return wrong == NULL && (given->at == NULL || take_time(given));
}

static bool has_strict_keys(const struct restore *restore, const struct database_set *strict) {
    for (uint32_t database = 0; database < DATABASE_SCRIPTS; database++) {
        if (database_set_has(strict, database) &&
            (restore->name == NULL || restore_selects(restore, database))) {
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
    database_set_show(&strict, ',', numbers, sizeof numbers);
    printf("The backup has strict databases (%s). A restore is outside their promise: later writes "
           "are undone, so a lock or an id may be given twice.\n",
           numbers);
    if (restore->dir == NULL && restore->name == NULL) {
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
        err = backup_open(backup, path, reason);
        if (err == RD_OK) {
            backup_describe(backup, backup_name(backup), stdout);
        }
        buf_consume(paths, strlen(path) + 1);
    }
    return err;
}

static enum rd_err open_backups(struct restore *restore, const struct arguments *given,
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

static enum tool_status run(struct restore *restore, const struct arguments *given) {
    char reason[STORE_REASON_BYTES] = "";
    enum tool_status status = TOOL_DONE;
    backup_allow_many_files();
    enum rd_err err = given->at != NULL
                          ? history_restore_open(restore, given->paths[0], given->at_ms, reason)
                          : open_backups(restore, given, reason);
    if (err == RD_OK) {
        err = restore->dir != NULL ? restore_dir(restore, reason)
                                   : restore_cluster(restore, &status, reason);
    }
    if (err != RD_OK) {
        fprintf(stderr, "redynamo-tools: %s. Nothing was restored.\n", reason);
    } else {
        warn_of_strict(restore);
    }
    return err == RD_OK ? status : TOOL_FAILED;
}

enum tool_status tool_restore(int count, char **args) {
    struct restore restore = {.to.password = getenv("REDISCLI_AUTH")};
    struct arguments given = {.paths = calloc((size_t)count, sizeof *given.paths)};
    enum tool_status status = TOOL_FAILED;
    if (given.paths == NULL) {
        fprintf(stderr, "redynamo-tools: out of memory\n");
    } else {
        status = parse(&restore, &given, count, args) ? run(&restore, &given) : TOOL_USAGE;
    }
    for (size_t i = 0; i < restore.count; i++) {
        backup_close(&restore.backups[i]);
    }
    free(restore.backups);
    free(given.paths);
    return status;
}
