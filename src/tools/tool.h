/* The subcommands of redynamo-tools. A new one is a file in this folder, a prototype here, a row in
 * the table of src/redynamo-tools.c, and a paragraph in man/redynamo-tools.1. */
#ifndef RD_TOOLS_TOOL_H
#define RD_TOOLS_TOOL_H

#include <string.h>

/* Exit statuses. */
enum tool_status {
    TOOL_DONE = 0,
    TOOL_FAILED = 1,
    TOOL_USAGE = 2, /* the arguments are wrong: the program adds how the subcommand is called */
    TOOL_PARTLY = 3 /* it ran to its end, and lists keys that were left out, or problems */
};

/* Runs a subcommand with the `count` arguments that follow its name, which is args[-1]
 * (options.h). Says on stderr what went wrong. */
typedef enum tool_status tool_fn(int count, char **args);

/* How much of a wrong argument an error may repeat: --pass=SECRET and URLs carry passwords. */
static inline int tool_shown_len(const char *arg) {
    return (int)strcspn(arg, "=:");
}

/* backup FOLDER --from HOST:PORT [OPTION]... */
tool_fn tool_backup;

/* verify BACKUP... */
tool_fn tool_verify;

/* restore BACKUP... --dir DIR | --to HOST:PORT [OPTION]... */
tool_fn tool_restore;

/* undo HISTORY --since TIME --to HOST:PORT [OPTION]... */
tool_fn tool_undo;

/* history FOLDER [OPTION]... */
tool_fn tool_history;

/* setup --nodes HOSTS | --join | --token HOSTS [OPTION]... */
tool_fn tool_setup;

/* convert DIR ENGINE */
tool_fn tool_convert;

/* import FILE|FOLDER|--from ADDRESS --to ADDRESS [OPTION]... */
tool_fn tool_import;

/* export --from ADDRESS [OPTION]... */
tool_fn tool_export;

/* status --from ADDRESS [--json] [OPTION]... */
tool_fn tool_report;

#endif
