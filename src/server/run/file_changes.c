/* Compares the lines of settings and users with those of before. See file_changes.h.
 *
 * What the node stores is a string (version/codec.h) with the digests of the settings, and then the
 * digests of the users. Both are maps (values/lww_map.h). A setting that has no line has an empty
 * digest. Its stamp is that of the cluster's last change that the line is known not to be older
 * than: so CONFIG SET and CONFIG REWRITE at `port` still give one node a value of its own. */
#include "server/run/file_changes.h"

#include <stdlib.h>

#include "base/hash.h"
#include "replication/cluster/broadcast/derived_password.h"
#include "replication/values/lww_map.h"
#include "replication/version/codec.h"
#include "server/clients/client_types.h"
#include "server/config/config_change.h"
#include "server/config/config_load.h"
#include "server/config/config_parts.h"
#include "server/config/config_shared.h"
#include "server/driver.h"
#include "server/log.h"
#include "server/run/user_lines.h"
#include "server/server.h"

struct file_changes {
    struct buf user_digests;
    bool is_published;
    struct buf settings, users; /* until then: the changes, as maps */
};

/* The files as they are now. */
struct reading {
    struct buf settings; /* as config_shared_lines makes them; empty: they cannot be read */
    struct user_lines users;
};

void file_changes_free(struct file_changes **changes) {
    if (*changes == NULL)
        return;
    buf_free(&(*changes)->user_digests);
    buf_free(&(*changes)->settings);
    buf_free(&(*changes)->users);
    free(*changes);
    *changes = NULL;
}

static bool is_called(const struct lww_map_entry *entry, const char *name) {
    return resp_slice_equal(entry->name, resp_slice_text(name));
}

/* `bytes` is borrowed by the result. */
static struct resp_slice digest_of(const struct lww_map_entry *line,
                                   uint8_t bytes[HASH_SHA256_BYTES]) {
    const struct resp_slice value = config_line_value(line->text);
    hash_sha256(value.data, value.len, bytes);
    return (struct resp_slice){bytes, config_line_is_given(line->text) ? HASH_SHA256_BYTES : 0};
}

/* Has the node store the digests, and make the changes in `news`. */
static enum rd_err tell_node(struct server *server, struct file_news news) {
    struct buf digests = {0};
    struct buf memory = {0};
    struct lww_map_entry line;
    enum rd_err err = RD_OK;
    for (size_t at = 0;
         err == RD_OK && lww_map_next(resp_slice_of(&server->config->shared_lines), &at, &line);) {
        uint8_t bytes[HASH_SHA256_BYTES];
        line.text = digest_of(&line, bytes);
        err = lww_map_add(&digests, &line);
    }
    const struct resp_slice users = resp_slice_of(&server->file_changes->user_digests);
    err = err != RD_OK ? err : append_string(&memory, resp_slice_of(&digests));
    err = err != RD_OK ? err : buf_append(&memory, users.data, users.len);
    news.memory = resp_slice_of(&memory);
    if (err == RD_OK)
        driver_notice(server->driver, &(struct notice){.kind = NOTICE_FILES, .files = &news});
    buf_free(&digests);
    buf_free(&memory);
    return err;
}

/* ---- at the start ---------------------------------------------------------------------------- */

/* A line that was removed brings the default back. But a node that is started without its password,
 * by mistake maybe, must not take that of the others away. */
static enum rd_err compare_setting(struct server *server, struct resp_slice map,
                                   struct lww_map_entry *line, const struct lww_map_entry *stored) {
    uint8_t bytes[HASH_SHA256_BYTES];
    struct lww_map_entry entry;
    const struct resp_slice digest = digest_of(line, bytes);
    const bool has_changed = !resp_slice_equal(digest, stored->text);
    const bool is_shared = lww_map_find(map, line->name, &entry);
    enum rd_err err = RD_OK;
    line->stamp = has_changed && is_shared ? entry.stamp : stored->stamp;
    if (is_shared && entry.stamp <= line->stamp)
        err = lww_map_add(&server->followed_settings, &entry);
    if (err == RD_OK && has_changed &&
        (digest.len > 0 || !is_called(line, DERIVED_PASSWORD_SETTING)))
        err = lww_map_add(
            &server->file_changes->settings,
            &(struct lww_map_entry){.name = line->name, .text = config_line_value(line->text)});
    return err;
}

static enum rd_err compare_settings(struct server *server, struct resp_slice digests) {
    struct buf *lines = &server->config->shared_lines;
    struct buf stamped = {0};
    struct lww_map_entry line;
    struct lww_map_entry stored;
    struct buf map = {0};
    enum rd_err err = config_parts_join(driver_status(server->driver).shared.map, &map);
    for (size_t at = 0; err == RD_OK && lww_map_next(resp_slice_of(lines), &at, &line);) {
        line.stamp = 0;
        if (lww_map_find(digests, line.name, &stored))
            err = compare_setting(server, resp_slice_of(&map), &line, &stored);
        err = err != RD_OK ? err : lww_map_add(&stamped, &line);
    }
    buf_free(&map);
    buf_free(lines);
    *lines = stamped;
    return err;
}

/* The digests that the node has stored; borrowed until it is stepped. Empty: it has none. */
static struct resp_slice stored_users(const struct server *server, struct resp_slice *settings) {
    struct resp_slice users = driver_status(server->driver).shared.files;
    if (!take_string(&users, settings) || !lww_map_is_valid(*settings) || !lww_map_is_valid(users))
        users = *settings = (struct resp_slice){0};
    return users;
}

/* A server that begins anew keeps its lines: its configuration has the cluster's values by then. */
enum rd_err file_changes_find(struct server *server) {
    struct config *config = server->config;
    struct resp_slice settings = {0};
    const struct resp_slice users = stored_users(server, &settings);
    struct file_changes *changes = server->file_changes = calloc(1, sizeof *changes);
    enum rd_err err = changes != NULL ? RD_OK : RD_ENOMEM;
    if (err == RD_OK && buf_len(&config->shared_lines) == 0)
        err = config_shared_lines(config, &config->shared_lines);
    err = err != RD_OK ? err : compare_settings(server, settings);
    return err != RD_OK
               ? err
               : user_lines_compare(server, users, &changes->user_digests, &changes->users);
}

static void log_changes(const struct server *server, const struct buf *map, const char *kind) {
    struct lww_map_entry entry;
    for (size_t at = 0; lww_map_next(resp_slice_of(map), &at, &entry);)
        log_line(
            server->log, LOG_NOTICE,
            "The %s '%.*s' has changed in the files of this node. That now holds for all nodes",
            kind, (int)entry.name.len, (const char *)entry.name.data);
}

/* Only now the node knows of the passwords that were changed while it was down. */
static enum rd_err keep_passwords(struct server *server, struct buf *users) {
    struct resp_slice settings;
    struct buf kept = {0};
    const enum rd_err err = user_lines_keep_passwords(server, stored_users(server, &settings),
                                                      resp_slice_of(users), &kept);
    buf_free(err == RD_OK ? users : &kept);
    *users = err == RD_OK ? kept : *users;
    return err;
}

bool file_changes_publish(struct server *server) {
    struct file_changes *changes = server->file_changes;
    const struct resp_slice settings = resp_slice_of(&changes->settings);
    struct lww_map_entry entry;
    char reason[CONFIG_REASON_BYTES];
    size_t failed = 0;
    if (changes->is_published)
        return false;
    const bool has_password =
        lww_map_find(settings, resp_slice_text(DERIVED_PASSWORD_SETTING), &entry);
    if (keep_passwords(server, &changes->users) != RD_OK ||
        user_lines_settle_default(server, has_password ? &entry.text : NULL, &changes->users) !=
            RD_OK ||
        tell_node(server, (struct file_news){.settings = settings,
                                             .users = resp_slice_of(&changes->users)}) != RD_OK)
        return false;
    if (driver_status(server->driver).stats.born) {
        log_changes(server, &changes->settings, "setting");
        log_changes(server, &changes->users, "user");
        if (lww_map_find(settings, resp_slice_text(CONFIG_EVENTS_NAME), &entry))
            (void)config_set(server->config, &entry.name, &entry.text, 1, &failed, reason);
    }
    changes->is_published = true;
    buf_free(&changes->settings);
    buf_free(&changes->users);
    return true;
}

/* ---- while the node runs --------------------------------------------------------------------- */

/* What cannot be read is left out: the next start would not succeed with it either. */
static struct reading read_files(const struct server *server) {
    struct reading reading = {0};
    struct config *fresh = config_load_again(server->config);
    if (fresh != NULL && config_shared_lines(fresh, &reading.settings) != RD_OK)
        buf_free(&reading.settings);
    user_lines_read(server, fresh, &reading.users);
    config_free(&fresh);
    return reading;
}

static void note_settings(struct server *server, const struct reading *reading) {
    struct buf *lines = &server->config->shared_lines;
    struct buf noted = {0};
    struct lww_map_entry line;
    enum rd_err err = RD_OK;
    for (size_t at = 0; err == RD_OK && lww_map_next(resp_slice_of(lines), &at, &line);) {
        struct lww_map_entry now = line;
        struct lww_map_entry followed = {0};
        (void)lww_map_find(resp_slice_of(&reading->settings), line.name, &now);
        (void)lww_map_find(resp_slice_of(&server->followed_settings), line.name, &followed);
        now.stamp = followed.stamp;
        const bool is_in_force =
            config_shared_is_in_force(server->config, now.name, config_line_value(now.text));
        err = lww_map_add(&noted, is_in_force ? &now : &line);
    }
    if (err != RD_OK) {
        buf_free(&noted);
        return;
    }
    buf_free(lines);
    *lines = noted;
}

static void store_review(struct server *server, const struct reading *reading) {
    struct buf users = {0};
    note_settings(server, reading);
    if (user_lines_overrule_saved(server, &reading->users,
                                  resp_slice_of(&server->file_changes->user_digests),
                                  driver_status(server->driver).users.map, &users) == RD_OK)
        (void)tell_node(server, (struct file_news){.users = resp_slice_of(&users)});
    buf_free(&users);
}

void file_changes_review_around(struct server *server, void (*change)(struct server *server)) {
    struct file_changes *changes = server->file_changes;
    if (changes == NULL || !changes->is_published) {
        if (change != NULL)
            change(server);
        return;
    }
    struct reading reading = read_files(server);
    user_lines_note(server, &reading.users, &changes->user_digests);
    if (change != NULL) {
        change(server);
        user_lines_note(server, &reading.users, &changes->user_digests);
    }
    store_review(server, &reading);
    buf_free(&reading.settings);
    user_lines_free(&reading.users);
}

void file_changes_review(struct server *server) {
    file_changes_review_around(server, NULL);
}
