/* redynamo-tools backup and verify: their arguments, and their exit status. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tools/backup/backup_set.h"
#include "tools/history/history_restore.h"
#include "tools/history/history_time.h"
#include "tools/history/keeper.h"
#include "tools/local_node.h"
#include "tools/options.h"
#include "tools/tool.h"

#define DEFAULT_KEEP "24h"

struct arguments {
    struct backup_order order;
    struct local_node local;
    bool all, follow;
    const char *keep; /* NULL: not given */
};

static bool parse(struct arguments *given, int count, char **args) {
    struct backup_order *order = &given->order;
    const struct option_row rows[] = {{"from", .text = &order->from.address},
                                      {"full", .flag = &order->full},
                                      {"all", .flag = &given->all},
                                      {"follow", .flag = &given->follow},
                                      {"keep", .text = &given->keep},
                                      OPTIONS_OF_LOGIN("", order->from),
                                      {0}};
    if (options_read(rows, 1, count, args) != 1) {
        return false;
    }
    order->folder = args[0];
    return local_node_fill_in(&given->local, "--from", &order->from);
}

static bool report(enum rd_err err, const char *reason) {
    if (err != RD_OK) {
        fprintf(stderr, "redynamo-tools: %s.\n", reason);
    }
    return err == RD_OK;
}

/* Returns only if the arguments are wrong. */
static enum tool_status follow(const struct arguments *given) {
    char reason[STORE_REASON_BYTES];
    uint64_t keep_ms = 0;
    if (!given->follow || given->order.full) {
        fprintf(stderr, "redynamo-tools: %s\n",
                given->follow ? "--follow makes full backups by itself"
                              : "--keep goes with --follow");
        return TOOL_USAGE;
    }
    if (!history_time_parse_duration(given->keep != NULL ? given->keep : DEFAULT_KEEP, &keep_ms)) {
        fprintf(stderr, "redynamo-tools: --keep takes a duration such as 30m, 24h or 7d\n");
        return TOOL_USAGE;
    }
    const enum rd_err err = keeper_run(given->order.folder, &given->order.from, keep_ms, reason);
    if (err != RD_OK) {
        fprintf(stderr, "redynamo-tools: %s. No history is being kept.\n", reason);
    }
    fflush(stdout);
    _exit(err == RD_OK ? TOOL_DONE : TOOL_FAILED);
}

enum tool_status tool_backup(int count, char **args) {
    struct arguments given = {.order.from.password = getenv("REDISCLI_AUTH")};
    char reason[STORE_REASON_BYTES];
    struct backup_number made;
    size_t missing = 0;
    if (!parse(&given, count, args)) {
        return TOOL_USAGE;
    }
    backup_allow_many_files();
    if (given.follow || given.keep != NULL) {
        return follow(&given);
    }
    const enum rd_err err = given.all ? backup_set_make(&given.order, &missing, reason)
                                      : backup_make(&given.order, &made, reason);
    if (err != RD_OK) {
        fprintf(stderr, "redynamo-tools: %s. No backup%s was made.\n", reason,
                given.all ? " of the cluster" : "");
        return TOOL_FAILED;
    }
    if (missing > 0) {
        fprintf(stderr, "The other nodes have every write that W replicas have acknowledged.\n");
    }
    return missing > 0 ? TOOL_PARTLY : TOOL_DONE;
}

static bool verify_backups(const char *path) {
    char reason[STORE_REASON_BYTES];
    struct buf paths = {0};
    bool is_sound = report(backup_set_expand(path, &paths, reason), reason);
    while (buf_len(&paths) > 0) {
        const char *name = (const char *)buf_data(&paths);
        struct backup backup = {.shows_progress = true};
        if (report(backup_open(&backup, name, reason), reason)) {
            backup_describe(&backup, backup_name(&backup), stdout);
        } else {
            is_sound = false;
        }
        backup_close(&backup);
        buf_consume(&paths, strlen(name) + 1);
    }
    buf_free(&paths);
    return is_sound;
}

enum tool_status tool_verify(int count, char **args) {
    const int paths = options_read((const struct option_row[]){{0}}, count, count, args);
    bool is_sound = true;
    if (paths < 1) {
        return TOOL_USAGE;
    }
    for (int i = 0; i < paths; i++) {
        char reason[STORE_REASON_BYTES];
        is_sound &= backup_folder_kind(args[i]) == FOLDER_OF_HISTORY
                        ? report(history_restore_verify(args[i], reason), reason)
                        : verify_backups(args[i]);
    }
    return is_sound ? TOOL_DONE : TOOL_FAILED;
}
