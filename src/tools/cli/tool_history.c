/* redynamo-tools history: its arguments, and its exit status. */
#include "tools/history/history_find.h"
#include "tools/history/history_show.h"
#include "tools/history/history_time.h"
#include "tools/options.h"
#include "tools/tool.h"

/* NULL: not given. */
struct arguments {
    const char *only, *prefix, *database, *since, *until;
};

/* NULL if they fit together. */
static const char *misfit(const struct history_query *query, const struct arguments *given) {
    const uint32_t database = query->keys.database;
    if (query->folder == NULL) {
        return "name the folder of a history";
    }
    if (given->only != NULL && given->prefix != NULL) {
        return "give only one of --only and --prefix";
    }
    if (query->pattern.text == NULL && (given->database != NULL || given->since != NULL ||
                                        given->until != NULL || query->follows)) {
        return "--db, --since, --until and --follow go with --only or --prefix; --prefix '' "
               "selects "
               "all keys";
    }
    if (given->prefix == NULL && (query->lists_keys || database == KEY_SELECTION_ALL_DATABASES)) {
        return "--keys and --db all go with --prefix";
    }
    return database == DATABASE_SCRIPTS ? "--db takes the number of a database, or all" : NULL;
}

static bool parse(struct history_query *query, int count, char **args) {
    struct arguments given = {0};
    const struct option_row rows[] = {
        {"only", .text = &given.only},       {"prefix", .text = &given.prefix},
        {"db", .text = &given.database},     {"since", .text = &given.since},
        {"until", .text = &given.until},     {"keys", .flag = &query->lists_keys},
        {"follow", .flag = &query->follows}, {0}};
    const int operands = options_read(rows, 1, count, args);
    if (operands < 0) {
        return false;
    }
    query->folder = operands == 1 ? args[0] : NULL;
    query->pattern.is_prefix = given.prefix != NULL;
    query->pattern.text = given.prefix != NULL ? given.prefix : given.only;
    query->keys.patterns = &query->pattern;
    query->keys.count = 1;
    query->keys.database = key_selection_parse_database(given.database);
    const char *wrong = misfit(query, &given);
    if (wrong == NULL && query->pattern.text != NULL) { /* an argument, which may be changed */
        wrong = key_selection_parse_name((char *)query->pattern.text);
    }
    if (wrong != NULL) {
        fprintf(stderr, "redynamo-tools: %s\n", wrong);
        return false;
    }
    return (given.since == NULL ||
            history_time_take_option("--since", given.since, &query->since_ms)) &&
           (given.until == NULL ||
            history_time_take_option("--until", given.until, &query->until_ms));
}

enum tool_status tool_history(int count, char **args) {
    struct history_query query = {.until_ms = HISTORY_LATEST};
    char reason[STORE_REASON_BYTES];
    if (!parse(&query, count, args)) {
        return TOOL_USAGE;
    }
    const enum rd_err err = query.pattern.text == NULL
                                ? history_find_periods(query.folder, stdout, reason)
                                : history_show(&query, reason);
    if (err != RD_OK) {
        fprintf(stderr, "redynamo-tools: %s.\n", reason);
    }
    return err == RD_OK ? TOOL_DONE : TOOL_FAILED;
}
