/* Compares the shared settings of backups with a cluster's; see restore_settings.h.
 *
 * A node stores the values of settings that have been changed. Of a line in its configuration file
 * it stores only a digest (server/run/file_changes.c), which shows that a value differs. */
#include "tools/restore/restore_settings.h"

#include "base/hash.h"
#include "replication/cluster/broadcast/shared_settings.h"
#include "replication/values/lww_map.h"
#include "replication/version/codec.h"
#include "server/config/config_load.h"
#include "server/config/config_parts.h"
#include "server/config/config_shared.h"

#define NAME_BYTES 64

/* Maps that borrow from a backup. */
struct stored_settings {
    struct resp_slice changed, digests;
};

/* False: the backups do not tell. */
static bool read_stored(const struct restore *restore, struct stored_settings *out) {
    const struct backup *newest = restore->backups;
    struct resp_slice files = {0};
    for (size_t i = 1; i < restore->count; i++) {
        newest = restore->backups[i].facts.time_ms > newest->facts.time_ms ? &restore->backups[i]
                                                                           : newest;
    }
    return newest->settings != NULL &&
           shared_settings_read_row(
               (struct resp_slice){newest->settings->bytes, newest->settings->len}, &out->changed,
               &files) &&
           take_string(&files, &out->digests) && lww_map_is_valid(out->digests);
}

/* For the default of these, CONFIG GET shows what the node has made of it. */
static bool hides_default(struct resp_slice name) {
    return resp_slice_equal(name, resp_slice_text("maxclients")) ||
           resp_slice_equal(name, resp_slice_text("read-quorum")) ||
           resp_slice_equal(name, resp_slice_text("write-quorum"));
}

/* `usual` is the setting's line in a configuration without any. */
static void compare_setting(const struct stored_settings *stored, const struct lww_map_entry *usual,
                            struct resp_slice now, struct transfer *transfer) {
    struct lww_map_entry old = {.text = config_line_value(usual->text)};
    struct lww_map_entry line = {0};
    uint8_t digest[HASH_SHA256_BYTES];
    const bool is_in_file = !lww_map_find(stored->changed, usual->name, &old) &&
                            lww_map_find(stored->digests, usual->name, &line) && line.text.len > 0;
    hash_sha256(now.data, now.len, digest);
    if (is_in_file && !resp_slice_equal(line.text, (struct resp_slice){digest, sizeof digest})) {
        transfer_say(transfer,
                     "Warning: the setting %.*s is \"%s\" here, and had another value in the old "
                     "cluster's configuration file.",
                     (int)usual->name.len, (const char *)usual->name.data, (const char *)now.data);
    } else if (!is_in_file && !resp_slice_equal(old.text, now) &&
               !(hides_default(usual->name) &&
                 resp_slice_equal(old.text, config_line_value(usual->text)))) {
        transfer_say(transfer,
                     "Warning: the setting %.*s is \"%s\" here, and was \"%.*s\" in the old "
                     "cluster.",
                     (int)usual->name.len, (const char *)usual->name.data, (const char *)now.data,
                     (int)old.text.len, (const char *)old.text.data);
    }
}

void restore_settings_compare(const struct restore *restore, struct connection *connection,
                              struct transfer *transfer) {
    struct stored_settings stored;
    struct config *defaults = NULL;
    struct buf lines = {0};
    struct lww_map_entry usual;
    struct buf changed = {0};
    bool goes_on = read_stored(restore, &stored) &&
                   config_parts_join(stored.changed, &changed) == RD_OK &&
                   config_new(&defaults) == RD_OK && config_shared_lines(defaults, &lines) == RD_OK;
    stored.changed = resp_slice_of(&changed);
    for (size_t at = 0; goes_on && lww_map_next(resp_slice_of(&lines), &at, &usual);) {
        char name[NAME_BYTES];
        (void)snprintf(name, sizeof name, "%.*s", (int)usual.name.len,
                       (const char *)usual.name.data);
        if (strcmp(name, DERIVED_PASSWORD_SETTING) == 0) {
            continue;
        }
        const struct reply *reply = connection_call(connection, "CONFIG", "GET", name, NULL);
        goes_on = reply != NULL && reply->type == REPLY_ARRAY;
        if (goes_on && reply->count == 2) {
            compare_setting(&stored, &usual, reply->items[1].text, transfer);
        } else if (!goes_on) {
            transfer_say(transfer, "The settings are not compared, since CONFIG GET has failed.");
        }
    }
    buf_free(&changed);
    buf_free(&lines);
    config_free(&defaults);
}
