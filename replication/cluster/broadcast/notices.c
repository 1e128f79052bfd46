/* Changed keys and classes of events between nodes. See notices.h. */
#include "replication/cluster/broadcast/notices.h"

#include "replication/core/effects.h"
#include "replication/version/bytes.h"

void notices_free(struct notices *notices) {
    buf_free(&notices->changed);
}

static struct notice *push(const struct notices *notices, enum notice_kind kind) {
    struct notice *notice = &effects_push(notices->messages->core->effects, EFF_NOTICE)->notice;
    notice->kind = kind;
    return notice;
}

/* ---- classes of events ------------------------------ */

void notices_met(struct notices *notices, uint16_t member) {
    struct peers *peers = notices->messages->peers;
    struct wire_msg msg = {.kind = WIRE_CLASSES};
    msg.classes.stamp = notices->stamp;
    msg.classes.classes = notices->classes;
    if (notices->stamp != 0)
        (void)peers_say(peers, member, &msg);
}

/* Each node passes a new value on, so that it also reaches members that the first has no link
 * to. */
static void adopt(struct notices *notices, uint64_t stamp, uint64_t classes) {
    notices->stamp = stamp;
    notices->classes = classes;
    for (uint16_t i = MEMBER_SELF + 1; i < notices->messages->peers->members->count; i++)
        notices_met(notices, i);
}

static void set_classes(struct notices *notices, uint64_t classes) {
    uint64_t now_us = notices->messages->core->now.wall_us;
    adopt(notices, now_us > notices->stamp ? now_us : notices->stamp + 1, classes);
}

static enum rd_err take_classes(struct notices *notices, uint64_t stamp, uint64_t classes) {
    if (stamp == 0 || stamp > INT64_MAX)
        return RD_EPROTO;
    if (stamp > notices->stamp || (stamp == notices->stamp && classes > notices->classes)) {
        adopt(notices, stamp, classes);
        push(notices, NOTICE_CLASSES)->classes = classes;
    }
    return RD_OK;
}

/* ---- changed keys ------------------------------ */

/* No keys: all may have changed. A member that cannot be sent to is told that later. */
static void send_changed(struct notices *notices, uint16_t member, struct resp_slice keys) {
    struct messages *messages = notices->messages;
    struct wire_msg msg = {.kind = WIRE_CHANGED};
    struct hearer *hearer = &messages->hearers[member];
    msg.changed.keys = hearer->missed ? (struct resp_slice){0} : keys;
    hearer->missed = !peers_say(messages->peers, member, &msg);
}

static void send_to_trackers(struct notices *notices, struct resp_slice keys) {
    for (uint16_t i = MEMBER_SELF + 1; i < notices->messages->hearer_count; i++)
        if (notices->messages->hearers[i].tracks)
            send_changed(notices, i, keys);
}

static void all_changed(struct notices *notices) {
    send_to_trackers(notices, (struct resp_slice){0});
    messages_empty_caches(notices->messages);
}

void notices_changed(struct notices *notices, struct resp_slice key, uint64_t fingerprint) {
    uint8_t bytes[8];
    const struct resp_slice second = {bytes, fingerprint != 0 ? sizeof bytes : 0};
    bytes_put_u64(bytes, fingerprint);
    notices->incomplete |= client_reply_add_key(&notices->changed, key) != RD_OK ||
                           client_reply_add_key(&notices->changed, second) != RD_OK;
    if (buf_len(&notices->changed) >= NOTICES_FRAME_BYTES)
        notices_flush(notices);
}

void notices_flush(struct notices *notices) {
    if (notices->incomplete) {
        all_changed(notices);
    } else if (buf_len(&notices->changed) > 0) {
        send_to_trackers(notices, resp_slice_of(&notices->changed));
        if (notices->messages->tracks) {
            push(notices, NOTICE_CHANGED)->keys = notices->changed;
            notices->changed = (struct buf){0};
        }
    }
    notices->incomplete = false;
    buf_reset(&notices->changed, NOTICES_FRAME_BYTES);
}

static bool is_well_formed(const struct buf *keys) {
    struct resp_slice key, fingerprint;
    for (size_t at = 0; at < buf_len(keys);)
        if (client_reply_take_key(keys, &at, &key) != RD_OK ||
            client_reply_take_key(keys, &at, &fingerprint) != RD_OK ||
            (fingerprint.len != 0 && fingerprint.len != 8))
            return false;
    return true;
}

static enum rd_err take_changed(struct notices *notices, struct resp_slice bytes) {
    struct buf keys = {0};
    if (!notices->messages->tracks)
        return RD_OK;
    if (bytes.len == 0 || buf_append(&keys, bytes.data, bytes.len) != RD_OK) {
        messages_empty_caches(notices->messages);
        return RD_OK;
    }
    if (!is_well_formed(&keys)) {
        buf_free(&keys);
        return RD_EPROTO;
    }
    push(notices, NOTICE_CHANGED)->keys = keys;
    return RD_OK;
}

/* ---- events ------------------------------ */

enum rd_err notices_take(struct notices *notices, const struct wire_msg *msg) {
    return msg->kind == WIRE_CHANGED
               ? take_changed(notices, msg->changed.keys)
               : take_classes(notices, msg->classes.stamp, msg->classes.classes);
}

void notices_give(struct notices *notices, const struct notice *notice) {
    if (notice->kind == NOTICE_TRACK || notice->kind == NOTICE_UNTRACK)
        messages_track(notices->messages, notice->kind == NOTICE_TRACK);
    else if (notice->kind == NOTICE_SENTINEL)
        messages_set_sentinel(notices->messages, *notice->sentinel);
    else if (notice->kind == NOTICE_CLASSES)
        set_classes(notices, notice->classes);
    else if (notice->kind == NOTICE_OWN_CLASSES && notices->stamp == 0)
        notices->classes = notice->classes;
    else if (notice->kind == NOTICE_ALL_CHANGED)
        all_changed(notices);
}

void notices_tick(struct notices *notices) {
    struct messages *messages = notices->messages;
    for (uint16_t i = MEMBER_SELF + 1; i < messages->hearer_count; i++)
        if (messages->hearers[i].tracks && messages->hearers[i].missed)
            send_changed(notices, i, (struct resp_slice){0});
}
