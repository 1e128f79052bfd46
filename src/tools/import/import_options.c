/* The command line of redynamo-tools import; see import_options.h. */
#include "tools/import/import_options.h"

#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "tools/tool.h"

#define HOST_BYTES 64
#define OPERAND 1 /* what getopt_long returns for an argument that is no option */
#define FIRST_ROW 256

/* An option sets a text or a flag. */
struct option_row {
    const char *name;
    const char **text;
    bool *flag;
};

/* clang-format off */
#define LOGIN_ROWS(prefix, server)                                                                 \
    {prefix "user", .text = &(server).user},                                                       \
    {prefix "pass", .text = &(server).password},                                                   \
    {prefix "tls", .flag = &(server).tls},                                                         \
    {prefix "cacert", .text = &(server).ca},                                                       \
    {prefix "cert", .text = &(server).cert},                                                       \
    {prefix "key", .text = &(server).key}
/* clang-format on */

/* A URL may have a password in it, which the error about a missing file would repeat. */
static bool take_path(struct import_options *options, const char *word) {
    const bool is_taken = options->path == NULL && strstr(word, "://") == NULL;
    options->path = word;
    return is_taken;
}

static bool parse(int argc, char **argv, struct import_options *options) {
    const struct option_row rows[] = {{"to", .text = &options->to.address},
                                      {"from", .text = &options->from.address},
                                      {"sentinel", .text = &options->sentinel.address},
                                      {"replace", .flag = &options->replaces},
                                      {"follow", .flag = &options->follows},
                                      {"compare", .flag = &options->compares},
                                      {"flush", .flag = &options->flushes},
                                      {"skip-unsupported", .flag = &options->skips_unsupported},
                                      {"switch", .flag = &options->switches},
                                      {"users", .flag = &options->copies_users},
                                      LOGIN_ROWS("", options->to),
                                      LOGIN_ROWS("from-", options->from),
                                      LOGIN_ROWS("sentinel-", options->sentinel)};
    enum { COUNT = sizeof rows / sizeof rows[0] };
    struct option known[COUNT + 1] = {{0}};
    for (int i = 0; i < COUNT; i++) {
        known[i] =
            (struct option){.name = rows[i].name,
                            .has_arg = rows[i].text != NULL ? required_argument : no_argument,
                            .val = FIRST_ROW + i};
    }
    /* The colon keeps getopt_long silent: it would repeat a password behind a misspelt option. */
    for (int found; (found = getopt_long(argc, argv, "-:", known, NULL)) != -1;) {
        if (found >= FIRST_ROW && rows[found - FIRST_ROW].text != NULL) {
            *rows[found - FIRST_ROW].text = optarg;
        } else if (found >= FIRST_ROW) {
            *rows[found - FIRST_ROW].flag = true;
        } else if (found != OPERAND || !take_path(options, optarg)) {
            return false;
        }
    }
    return optind == argc;
}

/* NULL: the options go together. */
static const char *find_conflict(const struct import_options *options) {
    if (options->switches && !options->follows) {
        return "--switch needs --follow";
    }
    if (options->sentinel.address != NULL && !options->switches) {
        return "--sentinel needs --switch";
    }
    if (options->switches && options->to.address == NULL) {
        return "--switch needs --to, since it hands that address and its login to other servers";
    }
    if (options->copies_users && options->path != NULL) {
        return "--users needs --from: Redis keeps no users in its data files";
    }
    if (options->copies_users && options->compares && !options->follows) {
        return "--users cannot go with --compare alone, which writes nothing";
    }
    return NULL;
}

bool import_options_read(int count, char **args, struct import_options *out) {
    char host[HOST_BYTES + 1] = "";
    *out = (struct import_options){.to = {.password = getenv("REDISCLI_AUTH")},
                                   .from = {.password = getenv("REDYNAMO_FROM_AUTH")},
                                   .sentinel = {.password = getenv("REDYNAMO_SENTINEL_AUTH")}};
    if (!parse(count + 1, args - 1, out) || (out->path == NULL) == (out->from.address == NULL) ||
        (out->path != NULL && (out->follows || out->compares))) {
        return false;
    }
    const char *conflict = find_conflict(out);
    if (conflict != NULL) {
        (void)fprintf(stderr, "redynamo-tools: %s.\n", conflict);
        return false;
    }
    if (!local_node_fill_in(&out->local, "--to", &out->to)) {
        return false;
    }
    const char *source = out->path != NULL ? out->path : out->from.address;
    const char *login_end = strrchr(source, '@');
    (void)gethostname(host, HOST_BYTES);
    (void)snprintf(out->name, sizeof out->name, "%.150s (process %ld on %s)",
                   login_end != NULL ? login_end + 1 : source, (long)getpid(), host);
    return true;
}
