/* The arguments of restore and undo; see restore_options.h. */
#include "tools/cli/restore_options.h"

#include <getopt.h>
#include <stddef.h>
#include <stdlib.h>

#include "store/directory/open.h"

enum option_kind {
    OPTION_FLAG,
    OPTION_TEXT,      /* may be given once */
    OPTION_LAST_TEXT, /* the last one counts, as with redis-cli */
    OPTION_KEY,
    OPTION_PREFIX,
    OPTION_EXCLUDED
};

#define BOTH (COMMAND_RESTORE | COMMAND_UNDO)
#define FIELD(name) offsetof(struct restore_options, name)

static const struct option_row {
    const char *name;
    unsigned commands;
    enum option_kind kind;
    size_t offset; /* of a flag or a text */
} rows[] = {
    {"as", COMMAND_RESTORE, OPTION_TEXT, FIELD(restore.as)},
    {"at", COMMAND_RESTORE, OPTION_TEXT, FIELD(at)},
    {"cacert", BOTH, OPTION_LAST_TEXT, FIELD(restore.to.ca)},
    {"cert", BOTH, OPTION_LAST_TEXT, FIELD(restore.to.cert)},
    {"db", BOTH, OPTION_TEXT, FIELD(database)},
    {"dir", COMMAND_RESTORE, OPTION_TEXT, FIELD(restore.dir)},
    {"dry-run", BOTH, OPTION_FLAG, FIELD(restore.is_dry_run)},
    {"exclude", BOTH, OPTION_EXCLUDED, 0},
    {"flush", COMMAND_RESTORE, OPTION_FLAG, FIELD(restore.flush)},
    {"force", BOTH, OPTION_FLAG, FIELD(restore.force)},
    {"key", BOTH, OPTION_LAST_TEXT, FIELD(restore.to.key)},
    {"merge", COMMAND_RESTORE, OPTION_FLAG, FIELD(restore.merge)},
    {"only", BOTH, OPTION_KEY, 0},
    {"pass", BOTH, OPTION_LAST_TEXT, FIELD(restore.to.password)},
    {"prefix", BOTH, OPTION_PREFIX, 0},
    {"replace", BOTH, OPTION_FLAG, FIELD(restore.replace)},
    {"since", COMMAND_UNDO, OPTION_TEXT, FIELD(since)},
    {"storage-engine", COMMAND_RESTORE, OPTION_TEXT, FIELD(engine)},
    {"tls", BOTH, OPTION_FLAG, FIELD(restore.to.tls)},
    {"to", BOTH, OPTION_TEXT, FIELD(restore.to.address)},
    {"until", COMMAND_UNDO, OPTION_TEXT, FIELD(until)},
    {"user", BOTH, OPTION_LAST_TEXT, FIELD(restore.to.user)},
};

#define ROW_COUNT (sizeof rows / sizeof rows[0])

/* What getopt_long returns for a path, and for the first row. */
#define CODE_PATH 1
#define CODE_FIRST_ROW 256

/* ---- reading --------------------------------------------------------------------------------- */

/* False: it has been given before. */
static bool take_option(struct restore_options *options, const struct option_row *row,
                        const char *value) {
    struct key_selection *keys = &options->restore.keys;
    void *field = (char *)options + row->offset;
    if (row->kind == OPTION_FLAG) {
        *(bool *)field = true;
    } else if (row->kind == OPTION_EXCLUDED) {
        options->excluded[keys->excluded_count++] = value;
    } else if (row->kind == OPTION_KEY || row->kind == OPTION_PREFIX) {
        options->patterns[keys->count++] = (struct key_pattern){value, row->kind == OPTION_PREFIX};
    } else if (row->kind == OPTION_LAST_TEXT || *(const char **)field == NULL) {
        *(const char **)field = value;
    } else {
        return false;
    }
    return true;
}

/* `argv[0]` is the name of the subcommand. getopt_long's own messages could show a password. */
static bool read_arguments(struct restore_options *options, enum restore_command command, int argc,
                           char **argv) {
    struct option known[ROW_COUNT + 1] = {0};
    size_t count = 0;
    for (size_t i = 0; i < ROW_COUNT; i++) {
        if ((rows[i].commands & command) != 0) {
            known[count++] = (struct option){
                rows[i].name, rows[i].kind == OPTION_FLAG ? no_argument : required_argument, NULL,
                CODE_FIRST_ROW + (int)i};
        }
    }
    for (int at = optind, code; (code = getopt_long(argc, argv, "-:", known, NULL)) != -1;
         at = optind) {
        if (code == CODE_PATH) {
            options->paths[options->path_count++] = optarg;
        } else if (code < CODE_FIRST_ROW ||
                   !take_option(options, &rows[code - CODE_FIRST_ROW], optarg)) {
            fprintf(stderr, "redynamo-tools: %.*s is unknown, repeated, or lacks its value\n",
                    tool_shown_len(argv[at]), argv[at]);
            return false;
        }
    }
    for (int at = optind; at < argc; at++) { /* behind "--" */
        options->paths[options->path_count++] = argv[at];
    }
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
    const size_t room = (size_t)count + 1;
    options->paths = calloc(room, sizeof *options->paths);
    keys->patterns = options->patterns = calloc(room, sizeof *options->patterns);
    keys->excluded = options->excluded = calloc(room, sizeof *options->excluded);
    restore->to.password = getenv("REDISCLI_AUTH");
    if (options->paths == NULL || options->patterns == NULL || options->excluded == NULL) {
        fprintf(stderr, "redynamo-tools: out of memory\n");
        return false;
    }
    if (!read_arguments(options, command, count + 1, args - 1)) {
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
    free(options->paths);
    free(options->patterns);
    free(options->excluded);
}
