/* The settings that hold for the whole cluster, as they go between nodes. What they mean the
 * server knows: here each is an entry of a map (values/lww_map.h), so the later change wins.
 *
 * The map is small, and is always sent whole (SETTINGS): first of all over each new link, and to
 * all members whenever it changes. So a node that has compared its users with a member (users.h)
 * also has that member's settings. NOTICE_SETTINGS tells the driver of each change.
 *
 * The row STORE_META "settings" has a byte with its format, 1, and then two strings
 * (version/codec.h): the map, and what the driver wants to remember of this node's files.
 * The stored map has requirepass only in its derived form (derived_password.h). A node that starts
 * learns the password again from any member that still has it in memory.
 * One entry is no setting: see members_secret.h.
 *
 * A node with an empty map sends nothing. tests/models/shared_settings.py checks the rules. */
#ifndef RD_REPLICATION_CLUSTER_BROADCAST_SHARED_SETTINGS_H
#define RD_REPLICATION_CLUSTER_BROADCAST_SHARED_SETTINGS_H

#include <string.h>

#include "replication/cluster/bootstrap/birth.h"
#include "replication/cluster/broadcast/derived_password.h"

struct shared_settings {
    struct core *core;         /* borrowed */
    struct peers *peers;       /* borrowed */
    const struct birth *birth; /* borrowed */
    struct buf map;
    struct buf files;          /* as in struct file_news */
    uint64_t version;          /* counts the changes of the row in this process */
    uint64_t flushed, durable; /* the version that was handed to the store, and that it has */
    bool must_resend;          /* there was no memory for a frame */
    char derived[DERIVED_PASSWORD_BYTES]; /* of the last password that was stored; else empty */
};

/* True of the name of an entry that has only a part of a setting (server/config/config_parts.h). */
static inline bool shared_settings_is_part(struct resp_slice name) {
    return name.len > 0 && memchr(name.data, ' ', name.len) != NULL;
}

/* False of the stamp of a change that a node has made before it belonged to a cluster. Those count
 * from 1, and the others are times. */
static inline bool shared_settings_is_of_cluster(uint64_t stamp) {
    return stamp > UINT32_MAX;
}

/* Frees what it owns. A zeroed one with the three pointers set is ready for use. */
void shared_settings_free(struct shared_settings *settings);

/* Finds the two strings of a stored row, and borrows them. False: it is damaged. */
bool shared_settings_read_row(struct resp_slice row, struct resp_slice *map,
                              struct resp_slice *files);

/* Appends a row with these strings. Error: RD_ENOMEM. */
enum rd_err shared_settings_write_row(struct resp_slice map, struct resp_slice files,
                                      struct buf *out);

/* Takes the stored row, before the first step. Errors: RD_ECORRUPT, RD_ENOMEM. */
enum rd_err shared_settings_restore(struct shared_settings *settings, struct resp_slice row);

/* False of a node that has left or was removed, and of one that has not joined. */
bool shared_settings_is_member(const struct shared_settings *settings, uint16_t member);

/* Makes `pairs` (name, value, ..., as client_reply_add_key packs them) the latest change of those
 * settings, all with one stamp, and sends it. Error: RD_ENOMEM; nothing has changed then. */
enum rd_err shared_settings_change(struct shared_settings *settings, const struct buf *pairs);

/* Takes the changed settings of `news`, and stores its `memory` with them. Error: RD_ENOMEM. */
enum rd_err shared_settings_take_files(struct shared_settings *settings,
                                       const struct file_news *news);

/* `link` has just become ready. */
void shared_settings_greet(struct shared_settings *settings, struct link *link);

/* Takes a SETTINGS of `member`. `is_first_contact`: since its start this node has heard no member.
 * Errors: RD_EPROTO, RD_ENOMEM. */
enum rd_err shared_settings_take(struct shared_settings *settings, uint16_t member,
                                 const struct wire_msg *msg, bool is_first_contact);

/* To be called about each PEERS_TICK_US. */
void shared_settings_tick(struct shared_settings *settings);

/* True if the row has changed since it was last handed to the store. */
static inline bool shared_settings_dirty(const struct shared_settings *settings) {
    return settings->flushed != settings->version;
}

/* Emits the row as part of a batch. False: there was no memory, and it stays dirty. */
bool shared_settings_flush(struct shared_settings *settings);

/* The flushed row is on disk, or could not be stored: then it is dirty again. */
void shared_settings_stored(struct shared_settings *settings, bool ok);

#endif
