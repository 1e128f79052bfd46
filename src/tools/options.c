/* The command line of a subcommand; see options.h. */
#include "tools/options.h"

#include <assert.h>
#include <getopt.h>
#include <stdio.h>
#include <string.h>

#include "tools/tool.h"

/* What getopt_long returns for an argument that is no option, and for the first row. */
#define CODE_OPERAND 1
#define CODE_FIRST_ROW 256

/* The row that `arg` names in full; NULL: none. getopt_long alone would take --for for --force, and
 * each new option could make such an abbreviation ambiguous. */
static const struct option_row *find_row(const struct option_row *rows, const char *arg) {
    const size_t len = strcspn(arg, "=");
    for (; rows->name != NULL && arg[1] == '-'; rows++) {
        if (strlen(rows->name) + 2 == len && strncmp(arg + 2, rows->name, len - 2) == 0) {
            return rows;
        }
    }
    return NULL;
}

/* Stores what getopt_long has found, and returns NULL; or what is wrong with the option. */
static const char *take_value(const struct option_row *row, int code, bool *is_given) {
    if (code < CODE_FIRST_ROW) {
        return row->flag != NULL ? "takes no value" : "needs a value";
    }
    if (row->list != NULL) {
        if (row->list->count == row->list->most) {
            return "is given too often";
        }
        row->list->values[row->list->count++] = optarg;
        return NULL;
    }
    if (*is_given) {
        return "is given twice";
    }
    *is_given = true;
    if (row->flag != NULL) {
        *row->flag = true;
    } else {
        *row->text = optarg;
    }
    return NULL;
}

static void describe(const struct option_row *rows, struct option known[OPTIONS_MOST_ROWS + 1]) {
    for (int i = 0; rows[i].name != NULL; i++) {
        assert(i < OPTIONS_MOST_ROWS);
        known[i] = (struct option){.name = rows[i].name,
                                   .has_arg = rows[i].flag ? no_argument : required_argument,
                                   .val = CODE_FIRST_ROW + i};
    }
}

int options_read(const struct option_row *rows, int most_operands, int count, char **args) {
    struct option known[OPTIONS_MOST_ROWS + 1] = {{0}};
    bool is_given[OPTIONS_MOST_ROWS] = {0};
    char **argv = args - 1; /* begins with the subcommand's name */
    int operands = 0;
    describe(rows, known);
    /* The colon keeps getopt_long silent: it would repeat a password behind a misspelt option. */
    for (int at = optind, code = 0; (code = getopt_long(count + 1, argv, "-:", known, NULL)) != -1;
         at = optind) {
        if (code == CODE_OPERAND) {
            args[operands++] = optarg;
            continue;
        }
        const char *arg = argv[at];
        const struct option_row *row = find_row(rows, arg);
        const char *wrong = row == NULL ? "is not one of its options"
                                        : take_value(row, code, &is_given[row - rows]);
        if (wrong != NULL) {
            (void)fprintf(stderr, "redynamo-tools %s: %.*s %s\n", argv[0],
                          arg[1] == '-' ? tool_shown_len(arg) : 2, arg, wrong);
            return -1;
        }
    }
    for (int at = optind; at <= count; at++) { /* behind "--" */
        args[operands++] = argv[at];
    }
    if (operands > most_operands) {
        (void)fprintf(stderr, "redynamo-tools %s: %s\n", argv[0],
                      most_operands == 0 ? "it takes only options"
                                         : "too many arguments that are no options");
        return -1;
    }
    return operands;
}
