/* redynamo-tools restore: reads its arguments, and checks all backups before any change. */
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "base/text.h"
#include "replication/values/ring/database.h"
#include "store/directory/open.h"
#include "tools/backup/restore.h"
#include "tools/tool.h"

/* The arguments that need more than a look at their name; NULL: not given. */
struct arguments {
    const char **paths;
    const char *only, *prefix, *database, *engine;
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
    if (restore->count == 0 || (restore->dir == NULL) == (restore->to.address == NULL)) {
        return "name a backup, and either --dir or --to";
    }
    if (restore->dir != NULL && (restore->count > 1 || names || restore->merge)) {
        return "--dir restores the whole backup of one node";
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
    if (!names && restore->replace && restore->dir == NULL) {
        return "--replace goes with --dir, --only or --prefix";
    }
    return restore->database >= DATABASE_SCRIPTS ? "--db takes the number of a database" : NULL;
}

static bool parse(struct restore *restore, struct arguments *given, int count, char **args) {
    uint64_t database = 0;
    for (int at = 0; at < count;) {
        const char *arg = args[at];
        if (arg[0] != '-') {
            given->paths[restore->count++] = args[at++];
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
    if (given->database != NULL &&
        text_u64(given->database, strlen(given->database), &database) != RD_OK) {
        database = DATABASE_MOST;
    }
    restore->database = database < DATABASE_MOST ? (uint32_t)database : DATABASE_MOST;
    const char *wrong = misfit(restore, given);
    if (wrong != NULL) {
        fprintf(stderr, "redynamo-tools: %s\n", wrong);
    }
    return wrong == NULL;
}

/* Each backup keeps up to BACKUP_MOST_FILES open. */
static void allow_many_files(void) {
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0) {
        limit.rlim_cur = limit.rlim_max;
        (void)setrlimit(RLIMIT_NOFILE, &limit);
    }
}

static void warn_of_strict(const struct restore *restore) {
    struct database_set strict = {0};
    char numbers[256];
    for (size_t i = 0; i < restore->count; i++) {
        (void)database_set_join(&strict, &restore->backups[i].strict);
    }
    if (strict.count == 0 ||
        (restore->name != NULL && !database_set_has(&strict, restore->database))) {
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

static enum tool_status run(const struct restore *restore, const char **paths) {
    char reason[STORE_REASON_BYTES] = "";
    enum tool_status status = TOOL_DONE;
    enum rd_err err = RD_OK;
    allow_many_files();
    for (size_t i = 0; i < restore->count && err == RD_OK; i++) {
        err = backup_open(&restore->backups[i], paths[i], reason);
        if (err == RD_OK) {
            backup_describe(&restore->backups[i], backup_name(&restore->backups[i]), stdout);
        }
    }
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
    struct restore restore = {.backups = calloc((size_t)count, sizeof *restore.backups),
                              .to.password = getenv("REDISCLI_AUTH")};
    struct arguments given = {.paths = calloc((size_t)count, sizeof *given.paths)};
    enum tool_status status = TOOL_FAILED;
    if (restore.backups == NULL || given.paths == NULL) {
        fprintf(stderr, "redynamo-tools: out of memory\n");
    } else {
        status = parse(&restore, &given, count, args) ? run(&restore, given.paths) : TOOL_USAGE;
    }
    for (size_t i = 0; i < restore.count; i++) {
        backup_close(&restore.backups[i]);
    }
    free(restore.backups);
    free(given.paths);
    return status;
}
