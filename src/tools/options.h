/* Reads the command line of a subcommand by its table of options, with getopt_long.
 *
 * Options and other arguments come in any order, and "--" ends the options. A value is the next
 * argument, or follows "=". No error repeats a value, since it may be a password. */
#ifndef RD_TOOLS_OPTIONS_H
#define RD_TOOLS_OPTIONS_H

#include <stddef.h>

#define OPTIONS_MOST_ROWS 40

/* The values of an option that may be repeated. */
struct option_list {
    const char **values; /* borrowed: room for `most` */
    size_t count, most;
};

/* A row has one of the three, which is left as it is if the option is not given. Values are
 * borrowed from the arguments. A table ends with a row without a name. */
struct option_row {
    const char *name; /* without the dashes */
    const char **text;
    bool *flag;
    struct option_list *list;
};

/* The rows for a struct connection_options, named as in redis-cli. `prefix` is "" or, for a second
 * server, something like "from-". */
/* clang-format off */
#define OPTIONS_OF_LOGIN(prefix, server)                                                           \
    {prefix "user", .text = &(server).user},                                                       \
    {prefix "pass", .text = &(server).password},                                                   \
    {prefix "tls", .flag = &(server).tls},                                                         \
    {prefix "cacert", .text = &(server).ca},                                                       \
    {prefix "sni", .text = &(server).sni},                                                         \
    {prefix "cert", .text = &(server).cert},                                                       \
    {prefix "key", .text = &(server).key}
/* clang-format on */

/* Reads the `count` arguments of a tool_fn. Those that are no options are moved to the front of
 * `args`, and their number is returned. -1: an option is unknown, repeated or lacks its value, or
 * there are more than `most_operands` other arguments; stderr has been told. */
int options_read(const struct option_row *rows, int most_operands, int count, char **args);

#endif
