/* The command line of redynamo-tools import; see import_options.h. */
#include "tools/import/import_options.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/text.h"
#include "replication/values/ring/database.h"
#include "tools/options.h"
#include "tools/tool.h"

#define HOST_BYTES 64

static bool parse(int count, char **args, struct import_options *options) {
    const char *to_db = NULL;
    const struct option_row rows[] = {{"to", .text = &options->to.address},
                                      {"to-db", .text = &to_db},
                                      {"from", .text = &options->from.address},
                                      {"sentinel", .text = &options->sentinel.address},
                                      {"replace", .flag = &options->replaces},
                                      {"follow", .flag = &options->follows},
                                      {"compare", .flag = &options->compares},
                                      {"flush", .flag = &options->flushes},
                                      {"skip-unsupported", .flag = &options->skips_unsupported},
                                      {"switch", .flag = &options->switches},
                                      {"users", .flag = &options->copies_users},
                                      OPTIONS_OF_LOGIN("", options->to),
                                      OPTIONS_OF_LOGIN("from-", options->from),
                                      OPTIONS_OF_LOGIN("sentinel-", options->sentinel),
                                      {0}};
    const int operands = options_read(rows, 1, count, args);
    options->path = operands == 1 ? args[0] : NULL;
    options->has_to_db = to_db != NULL;
    if (to_db != NULL && (text_u64(to_db, strlen(to_db), &options->to_db) != RD_OK ||
                          options->to_db >= DATABASE_SCRIPTS)) {
        (void)fprintf(stderr, "redynamo-tools: --to-db takes the number of a database.\n");
        return false;
    }
    /* A URL may have a password in it, which the error about a missing file would repeat. */
    return operands == 0 || (operands == 1 && strstr(args[0], "://") == NULL);
}

/* NULL: the options go together. */
static const char *find_conflict(const struct import_options *options) {
    if (options->switches && !options->follows) {
        return "--switch needs --follow";
    }
    if (options->sentinel.address != NULL && !options->switches) {
        return "--sentinel needs --switch";
    }
    if (options->sentinel.address != NULL && options->to_db != 0) {
        return "--to-db cannot go with --sentinel: the application would move by itself, and go on "
               "using its old database numbers. Switch by hand";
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
    if (!parse(count, args, out) || (out->path == NULL) == (out->from.address == NULL) ||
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
