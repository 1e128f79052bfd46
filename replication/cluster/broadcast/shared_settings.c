/* The map of shared settings, and how all nodes come to have it. See shared_settings.h.
 *
 * Invariants: (1) durable <= flushed <= version; (2) unless `must_resend` is set, each member that
 * is linked and understands SETTINGS has been sent the map as it is now. */
#include "replication/cluster/broadcast/shared_settings.h"

#include "base/bounds.h"
#include "replication/cluster/broadcast/members_secret.h"
#include "replication/core/effects.h"
#include "replication/values/lww_map.h"
#include "replication/version/codec.h"

#define ROW_FORMAT 1

void shared_settings_free(struct shared_settings *settings) {
    buf_free(&settings->map);
    buf_free(&settings->files);
}

bool shared_settings_is_member(const struct shared_settings *settings, uint16_t member) {
    const struct node_id *id = &settings->peers->members->items[member].id;
    return !node_id_is_estate(id) && (settings->birth->state != BIRTH_BORN ||
                                      certificate_has_holder(&settings->birth->certificate, id));
}

/* ---- sending --------------------------------------------------------------------------------- */

static bool is_to_be_told(const struct shared_settings *settings, const struct link *link) {
    return link->state == LINK_READY && buf_len(&settings->map) > 0 &&
           shared_settings_is_member(settings, link->member);
}

static void send_over(struct shared_settings *settings, struct link *link, bool is_greeting) {
    struct wire_msg msg = {.kind = WIRE_SETTINGS};
    msg.settings.entries = resp_slice_of(&settings->map);
    msg.settings.is_greeting = is_greeting;
    if (is_to_be_told(settings, link) && !peers_say_on(settings->peers, link, &msg))
        settings->must_resend = true;
}

/* Over both links of a member, since either may break. */
static void send_to_all(struct shared_settings *settings) {
    settings->must_resend = false;
    for (struct link *link = settings->peers->links; link != NULL; link = link->hh.next)
        send_over(settings, link, false);
}

void shared_settings_greet(struct shared_settings *settings, struct link *link) {
    send_over(settings, link, true);
}

/* ---- changes --------------------------------------------------------------------------------- */

static void follow_secret(struct shared_settings *settings) {
    const bool was_agreed = settings->peers->secrets.is_agreed;
    members_secret_follow(settings->peers, resp_slice_of(&settings->map));
    if (!was_agreed && settings->peers->secrets.is_agreed)
        effects_log(settings->core->effects, LOG_NOTICE,
                    "The members know each other by a secret that no backup has");
}

/* Each node passes news on, so that they also reach members that the first has no link to. */
static enum rd_err merge(struct shared_settings *settings, struct resp_slice entries,
                         bool was_missed) {
    struct buf merged = {0};
    const enum rd_err err = lww_map_merge(resp_slice_of(&settings->map), entries, &merged);
    if (err != RD_OK || resp_slice_equal(resp_slice_of(&settings->map), resp_slice_of(&merged))) {
        buf_free(&merged);
        return err;
    }
    buf_free(&settings->map);
    settings->map = merged;
    settings->version++;
    follow_secret(settings);
    effects_push(settings->core->effects, EFF_NOTICE)->notice =
        (struct notice){.kind = NOTICE_SETTINGS, .was_missed = was_missed};
    send_to_all(settings);
    return RD_OK;
}

/* Without memory the next tick tries again. */
void shared_settings_tick(struct shared_settings *settings) {
    struct buf entry = {0};
    if (settings->must_resend)
        send_to_all(settings);
    if (settings->birth->state != BIRTH_BORN || settings->durable != settings->version)
        return;
    if (members_secret_advance(settings->peers, &settings->birth->certificate,
                               resp_slice_of(&settings->map), &entry) == RD_OK &&
        buf_len(&entry) > 0)
        (void)merge(settings, resp_slice_of(&entry), false);
    buf_free(&entry);
}

/* What a node was told before it belonged to a cluster must not replace the settings of the one
 * that it joins. So those stamps count from 1. */
static enum rd_err stamp_and_merge(struct shared_settings *settings, struct resp_slice changes) {
    uint64_t now_us = settings->birth->state == BIRTH_BORN ? settings->core->now.wall_us : 1;
    struct lww_map_entry entry;
    for (size_t at = 0; lww_map_next(changes, &at, &entry);)
        if (lww_map_find(resp_slice_of(&settings->map), entry.name, &entry))
            now_us = most(now_us, entry.stamp + 1);
    struct buf stamped = {0};
    enum rd_err err = lww_map_stamp(changes, resp_slice_of(&settings->map), now_us, &stamped);
    err = err != RD_OK ? err : merge(settings, resp_slice_of(&stamped), false);
    buf_free(&stamped);
    return err;
}

enum rd_err shared_settings_change(struct shared_settings *settings, const struct buf *pairs) {
    struct buf changes = {0};
    struct lww_map_entry entry = {0};
    enum rd_err err = RD_OK;
    for (size_t at = 0; err == RD_OK && client_reply_next_key(pairs, &at, &entry.name) &&
                        client_reply_next_key(pairs, &at, &entry.text);)
        err = lww_map_put(&changes, &entry);
    err = err != RD_OK ? err : stamp_and_merge(settings, resp_slice_of(&changes));
    buf_free(&changes);
    return err;
}

/* The files of a node that has yet to join are often corrected between two starts. That is no
 * change for the cluster, unless CONFIG SET would else overrule it. */
enum rd_err shared_settings_take_files(struct shared_settings *settings,
                                       const struct file_news *news) {
    struct buf changes = {0};
    struct buf files = {0};
    struct lww_map_entry entry;
    struct lww_map_entry old;
    enum rd_err err = buf_append(&files, news->memory.data, news->memory.len);
    for (size_t at = 0; err == RD_OK && lww_map_next(news->settings, &at, &entry);)
        if (settings->birth->state == BIRTH_BORN ||
            lww_map_find(resp_slice_of(&settings->map), entry.name, &old))
            err = lww_map_add(&changes, &entry);
    err = err != RD_OK ? err : stamp_and_merge(settings, resp_slice_of(&changes));
    if (err == RD_OK && !resp_slice_equal(news->memory, resp_slice_of(&settings->files))) {
        buf_free(&settings->files);
        settings->files = files;
        settings->version++;
    } else {
        buf_free(&files);
    }
    buf_free(&changes);
    return err;
}

enum rd_err shared_settings_take(struct shared_settings *settings, uint16_t member,
                                 const struct wire_msg *msg, bool is_first_contact) {
    if (msg->settings.is_greeting > 1 || !lww_map_is_valid(msg->settings.entries))
        return RD_EPROTO;
    if (!shared_settings_is_member(settings, member))
        return RD_OK;
    return merge(settings, msg->settings.entries,
                 is_first_contact && msg->settings.is_greeting == 1);
}

/* ---- the disk -------------------------------------------------------------------------------- */

static bool find_plain_password(struct resp_slice map, struct lww_map_entry *out) {
    return lww_map_find(map, resp_slice_text(DERIVED_PASSWORD_SETTING), out) && out->text.len > 0 &&
           !derived_password_is(out->text);
}

bool shared_settings_read_row(struct resp_slice row, struct resp_slice *map,
                              struct resp_slice *files) {
    uint64_t format = 0;
    return take_number(&row, &format) && format == ROW_FORMAT && take_string(&row, map) &&
           take_string(&row, files) && row.len == 0 && lww_map_is_valid(*map);
}

enum rd_err shared_settings_write_row(struct resp_slice map, struct resp_slice files,
                                      struct buf *out) {
    enum rd_err err = append_number(out, ROW_FORMAT);
    err = err != RD_OK ? err : append_string(out, map);
    return err != RD_OK ? err : append_string(out, files);
}

/* Release 0.9.0 has stored the password itself, so such a row is written again. */
enum rd_err shared_settings_restore(struct shared_settings *settings, struct resp_slice row) {
    struct resp_slice map;
    struct resp_slice files;
    if (!shared_settings_read_row(row, &map, &files))
        return RD_ECORRUPT;
    struct lww_map_entry password;
    settings->version += find_plain_password(map, &password);
    members_secret_follow(settings->peers, map);
    const enum rd_err err = buf_append(&settings->map, map.data, map.len);
    return err != RD_OK ? err : buf_append(&settings->files, files.data, files.len);
}

static enum rd_err make_stored_map(struct shared_settings *settings, struct buf *out) {
    const struct resp_slice map = resp_slice_of(&settings->map);
    struct lww_map_entry password;
    const enum rd_err err = buf_append(out, map.data, map.len);
    if (err != RD_OK || !find_plain_password(map, &password))
        return err;
    if (!derived_password_is_same(resp_slice_text(settings->derived), password.text))
        derived_password_make(password.text, settings->core->conf.cluster_name, settings->derived);
    password.text = resp_slice_text(settings->derived);
    return lww_map_put(out, &password);
}

bool shared_settings_flush(struct shared_settings *settings) {
    struct buf map = {0};
    struct buf row = {0};
    const bool is_put = make_stored_map(settings, &map) == RD_OK &&
                        shared_settings_write_row(resp_slice_of(&map),
                                                  resp_slice_of(&settings->files), &row) == RD_OK &&
                        core_put_meta(settings->core, "settings", resp_slice_of(&row));
    buf_free(&map);
    buf_free(&row);
    if (is_put)
        settings->flushed = settings->version;
    return is_put;
}

void shared_settings_stored(struct shared_settings *settings, bool ok) {
    if (ok)
        settings->durable = settings->flushed;
    else
        settings->flushed = settings->durable;
}
