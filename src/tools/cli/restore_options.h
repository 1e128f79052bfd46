/* The arguments of redynamo-tools restore and undo. */
#ifndef RD_TOOLS_CLI_RESTORE_OPTIONS_H
#define RD_TOOLS_CLI_RESTORE_OPTIONS_H

#include "tools/local_node.h"
#include "tools/restore/restore.h"

enum restore_command { COMMAND_RESTORE, COMMAND_UNDO };

/* Texts are borrowed from the arguments; NULL means not given. */
struct restore_options {
    struct restore restore;
    struct local_node local; /* stands in for --to */
    const char **paths;
    size_t path_count;
    struct key_pattern *patterns; /* owned */
    const char **texts;           /* owned: room for the values of options that may be repeated */
    const char *database, *engine, *at, *since, *until;
};

/* Reads the arguments of a tool_fn into the zeroed `options`, and checks that they fit together.
 * Times are left as texts. To be freed in either case. False: stderr has been told what is
 * wrong. */
bool restore_options_parse(struct restore_options *options, enum restore_command command, int count,
                           char **args);

/* Frees what it owns, and closes the backups. */
void restore_options_free(struct restore_options *options);

#endif
