/* The arguments of restore and undo; see restore_options.h. */
#include "tools/cli/restore_options.h"

#include <stdlib.h>

#include "store/directory/open.h"
#include "tools/options.h"

/* ---- reading --------------------------------------------------------------------------------- */

/* The options that select keys. */
struct selecting {
    struct option_list only, prefixes, excluded;
};

/* clang-format off */
#define OPTIONS_OF_BOTH(options, selecting)                                                        \
    {"to", .text = &(options)->restore.to.address},                                                \
    {"only", .list = &(selecting)->only},                                                          \
    {"prefix", .list = &(selecting)->prefixes},                                                    \
    {"exclude", .list = &(selecting)->excluded},                                                   \
    {"db", .text = &(options)->database},                                                          \
    {"replace", .flag = &(options)->restore.replace},                                              \
    {"force", .flag = &(options)->restore.force},                                                  \
    {"dry-run", .flag = &(options)->restore.is_dry_run},                                           \
    OPTIONS_OF_LOGIN("", (options)->restore.to)
/* clang-format on */

static int read_restore(struct restore_options *options, struct selecting *selecting, int count,
                        char **args) {
    const struct option_row rows[] = {
        OPTIONS_OF_BOTH(options, selecting),          {"at", .text = &options->at},
        {"as", .text = &options->restore.as},         {"dir", .text = &options->restore.dir},
        {"storage-engine", .text = &options->engine}, {"flush", .flag = &options->restore.flush},
        {"merge", .flag = &options->restore.merge},   {0}};
    return options_read(rows, count, count, args);
}

static int read_undo(struct restore_options *options, struct selecting *selecting, int count,
                     char **args) {
    const struct option_row rows[] = {OPTIONS_OF_BOTH(options, selecting),
                                      {"since", .text = &options->since},
                                      {"until", .text = &options->until},
                                      {0}};
    return options_read(rows, count, count, args);
}

static void add_patterns(struct restore_options *options, const struct option_list *list,
                         bool is_prefix) {
    for (size_t i = 0; i < list->count; i++) {
        options->patterns[options->restore.keys.count++] =
            (struct key_pattern){list->values[i], is_prefix};
    }
}

/* The values are arguments of the program, and so may be changed. */
static bool parse_names(const struct option_list *list) {
    for (size_t i = 0; i < list->count; i++) {
        const char *wrong = key_selection_parse_name((char *)list->values[i]);
        if (wrong != NULL) {
            fprintf(stderr, "redynamo-tools: %s\n", wrong);
            return false;
        }
    }
    return true;
}

static bool read_arguments(struct restore_options *options, enum restore_command command, int count,
                           char **args) {
    struct key_selection *keys = &options->restore.keys;
    const size_t most = (size_t)count + 1;
    options->texts = calloc(3 * most, sizeof *options->texts);
    keys->patterns = options->patterns = calloc(most, sizeof *options->patterns);
    if (options->texts == NULL || options->patterns == NULL) {
        fprintf(stderr, "redynamo-tools: out of memory\n");
        return false;
    }
    struct selecting selecting = {.only = {.values = options->texts, .most = most},
                                  .prefixes = {.values = options->texts + most, .most = most},
                                  .excluded = {.values = options->texts + 2 * most, .most = most}};
    const int paths =
        (command == COMMAND_UNDO ? read_undo : read_restore)(options, &selecting, count, args);
    if (paths < 0 || !parse_names(&selecting.only) || !parse_names(&selecting.prefixes) ||
        !parse_names(&selecting.excluded)) {
        return false;
    }
    options->paths = (const char **)args;
    options->path_count = (size_t)paths;
    keys->excluded = selecting.excluded.values;
    keys->excluded_count = selecting.excluded.count;
    add_patterns(options, &selecting.only, false);
    add_patterns(options, &selecting.prefixes, true);
    return true;
}

/* ---- checking: NULL if they fit together ----------------------------------------------------- */

static const char *misfit_of_source(const struct restore_options *options) {
    const struct restore *restore = &options->restore;
    if (options->path_count == 0 || (restore->dir != NULL && restore->to.address != NULL)) {
        return "name a backup, and at most one of --dir and --to";
    }
    if (restore->dir != NULL && (options->path_count > 1 || restore->merge ||
                                 restore->keys.count + restore->keys.excluded_count > 0)) {
        return "--dir restores the whole backup of one node";
    }
    if (options->at != NULL && options->path_count > 1) {
        return "--at takes one history";
    }
    if (options->at == NULL && backup_folder_kind(options->paths[0]) == FOLDER_OF_HISTORY) {
        return "this is a history; choose a time with --at, or give --at latest";
    }
    if (options->engine != NULL && (restore->dir == NULL || restore->engine == STORE_ENGINES)) {
        return "--storage-engine goes with --dir, and is blocks or sqlite";
    }
    return NULL;
}

static const char *misfit_of_restore(const struct restore_options *options) {
    const struct restore *restore = &options->restore;
    const bool names = restore->keys.count > 0;
    const char *wrong = misfit_of_source(options);
    if (wrong != NULL) {
        return wrong;
    }
    if (names && restore->merge) {
        return "--merge is for all keys, and does not go with --only or --prefix";
    }
    if (!names && (restore->as != NULL || options->database != NULL)) {
        return "--as and --db go with --only or --prefix; --prefix '' selects all keys";
    }
    if (restore->as != NULL && restore->keys.count > 1) {
        return "--as goes with a single --only or --prefix";
    }
    if (!names && restore->flush) {
        return "--flush goes with --only or --prefix; --prefix '' selects all keys";
    }
    if (!names && restore->replace && restore->dir == NULL) {
        return "--replace goes with --dir, --only or --prefix";
    }
    return NULL;
}

static const char *misfit_of_undo(const struct restore_options *options) {
    if (options->path_count != 1 || options->since == NULL) {
        return "name one history and --since; put a time such as '10m ago' in quotes";
    }
    return NULL;
}

/* ---- the whole ------------------------------------------------------------------------------- */

bool restore_options_parse(struct restore_options *options, enum restore_command command, int count,
                           char **args) {
    struct restore *restore = &options->restore;
    struct key_selection *keys = &restore->keys;
    restore->to.password = getenv("REDISCLI_AUTH");
    if (!read_arguments(options, command, count, args)) {
        return false;
    }
    restore->engine = options->engine == NULL ? STORE_ENGINES : store_engine_named(options->engine);
    keys->database = key_selection_parse_database(options->database);
    if (command == COMMAND_UNDO && keys->count == 0) { /* all keys, as for restore */
        options->patterns[keys->count++] = (struct key_pattern){"", true};
        keys->database = options->database == NULL ? KEY_SELECTION_ALL_DATABASES : keys->database;
    }
    const char *wrong =
        command == COMMAND_UNDO ? misfit_of_undo(options) : misfit_of_restore(options);
    if (wrong == NULL && keys->database == DATABASE_SCRIPTS) {
        wrong = "--db takes the number of a database, or all";
    }
    if (wrong != NULL) {
        fprintf(stderr, "redynamo-tools: %s\n", wrong);
    }
    return wrong == NULL &&
           (restore->dir != NULL || local_node_fill_in(&options->local, "--to", &restore->to));
}

void restore_options_free(struct restore_options *options) {
    restore_close_backups(&options->restore);
    free(options->patterns);
    free(options->texts);
}
