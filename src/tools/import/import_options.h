/* The command line of redynamo-tools import. */
#ifndef RD_TOOLS_IMPORT_IMPORT_OPTIONS_H
#define RD_TOOLS_IMPORT_IMPORT_OPTIONS_H

#include "tools/connection.h"
#include "tools/local_node.h"

#define IMPORT_OPTIONS_NAME_BYTES 256

/* The texts are borrowed from the arguments and the environment. */
struct import_options {
    struct connection_options from, to, sentinel;
    struct local_node local; /* stands in for --to */
    const char *path;
    bool has_to_db;
    uint64_t to_db; /* the source's database N goes to the cluster's N + to_db */
    bool replaces, follows, compares, flushes, skips_unsupported, switches, copies_users;
    /* By which the cluster knows this import: its source, its process and its machine. */
    char name[IMPORT_OPTIONS_NAME_BYTES];
};

/* Reads the arguments of the subcommand, whose name is args[-1]. False: they are wrong, and stderr
 * has the reason unless the usage shows it. */
bool import_options_read(int count, char **args, struct import_options *out);

#endif
