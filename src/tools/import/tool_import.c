/* redynamo-tools import: the keys and functions of Redis or Valkey go to a cluster, from an RDB
 * file, append-only files, or a running server. */
#include <inttypes.h>

#include "resp/info_text.h"
#include "store/common/timing.h"
#include "tools/import/comparison.h"
#include "tools/import/import_modes.h"
#include "tools/import/source_settings.h"
#include "tools/import/source_users.h"
#include "tools/import/target_check.h"
#include "tools/import/write_guard.h"
#include "tools/transfer/transfer_sources.h"

static enum tool_status copy(const struct import_options *options) {
    struct importer importer;
    struct transfer *transfer = &importer.sender.transfer;
    struct eviction_watch evictions = {
        .sender = &importer.sender, .to = &options->to, .databases = &importer.filled};
    struct source_users users = {.options = options};
    importer_init(&importer, options, options->replaces);
    if (sender_open(&importer.sender, &options->to) &&
        target_check(&importer.sender, options->path == NULL ? &options->from : NULL) &&
        (options->path != NULL || source_users_carry(&users, &importer))) {
        write_guard_introduce(importer.sender.connection, options);
        (void)database_set_add(&importer.filled, (uint32_t)options->to_db);
        eviction_watch_begin(&evictions);
        if (options->path != NULL) {
            transfer_from_file(transfer, options->path);
        } else {
            transfer_from_server(
                (struct server_source){.transfer = transfer, .options = &options->from});
        }
        if (eviction_watch_confirm(&evictions) && options->path == NULL) {
            source_settings_carry(&(struct source_settings){.options = options}, &importer);
        }
    }
    source_users_free(&users);
    eviction_watch_free(&evictions);
    sender_close(&importer.sender);
    return transfer_end(transfer, "Imported");
}

static enum tool_status compare(const struct import_options *options) {
    struct importer importer;
    struct transfer *transfer = &importer.sender.transfer;
    struct key_source source = {0};
    struct comparison comparison = {.source = &source, .cluster = &importer};
    struct key_values values = {0};
    char status[64];
    importer_init(&importer, options, false);
    transfer->shown_us = timing_now_us();
    if (sender_open(&importer.sender, &options->to) &&
        target_check(&importer.sender, &options->from) &&
        key_source_open(&source, &options->from)) {
        while (comparison_add_keys(&comparison, &values) &&
               key_values_read_source(&values, &source)) {
            if (info_text_is(values.info, "master_link_status", "down")) {
                transfer_fail(transfer,
                              "%s is a replica that has lost its primary, so it may be outdated. "
                              "Compare with the primary",
                              options->from.address);
            }
            comparison_check(&comparison, &values);
            key_values_free(&values);
            snprintf(status, sizeof status, "Compared: %" PRIu64, comparison.keys);
            transfer_status(transfer, status);
        }
    }
    const char *error = transfer_goes_on(transfer) ? source.transfer.error : transfer->error;
    enum tool_status result = TOOL_FAILED;
    if (error[0] != 0) {
        transfer_say(transfer, "redynamo-tools: %s.", error);
    } else if (comparison_end(&comparison)) {
        result = comparison.differences > 0 ? TOOL_PARTLY : TOOL_DONE;
    }
    key_values_free(&values);
    connection_close(&source.connection);
    sender_close(&importer.sender);
    return result;
}

enum tool_status tool_import(int count, char **args) {
    struct import_options options;
    if (!import_options_read(count, args, &options)) {
        return TOOL_USAGE;
    }
    if (options.follows) {
        return import_follow(&options);
    }
    if (options.path != NULL && import_is_append_only(options.path)) {
        return import_append_only(&options);
    }
    if (options.flushes) {
        return TOOL_USAGE;
    }
    return options.compares ? compare(&options) : copy(&options);
}
