/* Compares the users of backups with a cluster's; see restore_users.h.
 *
 * A node stores the users that have been changed. Of one in its configuration or ACL file it stores
 * only the name and a digest (server/run/file_changes.c). */
#include "tools/restore/restore_users.h"

#include "replication/cluster/broadcast/shared_settings.h"
#include "replication/values/lww_map.h"
#include "replication/version/codec.h"
#include "server/acl/describe.h"
#include "server/acl/words.h"

/* Maps by the users' names. */
struct old_users {
    struct buf changed; /* packed (describe.h) */
    struct buf in_files;
};

static struct resp_slice bytes_of(const struct blob *row) {
    return row == NULL ? (struct resp_slice){0} : (struct resp_slice){row->bytes, row->len};
}

static enum rd_err merge_into(struct buf *map, struct resp_slice other) {
    struct buf both = {0};
    if (!lww_map_is_valid(other)) {
        return RD_OK;
    }
    const enum rd_err err = lww_map_merge(resp_slice_of(map), other, &both);
    buf_free(map);
    *map = both;
    return err;
}

static enum rd_err add_backup(struct old_users *users, const struct backup *backup) {
    struct resp_slice settings = {0};
    struct resp_slice files = {0};
    const bool has_files =
        backup->settings != NULL &&
        shared_settings_read_row(bytes_of(backup->settings), &settings, &files) &&
        take_string(&files, &settings);
    const enum rd_err err = merge_into(&users->changed, bytes_of(backup->users));
    return err == RD_OK && has_files ? merge_into(&users->in_files, files) : err;
}

/* Each item of the reply to ACL LIST is "user NAME RULE...". */
static bool find_rules(const struct reply *list, struct resp_slice name, struct resp_slice *rules) {
    for (size_t i = 0; i < list->count; i++) {
        struct resp_slice word;
        *rules = list->items[i].text;
        (void)acl_next_word(rules, &word);
        if (acl_next_word(rules, &word) && resp_slice_equal(word, name)) {
            return true;
        }
    }
    return false;
}

/* The password of requirepass is a setting, which is not compared. */
static bool is_same_user(struct resp_slice packed, struct resp_slice rules) {
    const struct command_table no_commands = {0};
    struct acl_user old = {0};
    struct acl_user new = {0};
    struct buf old_text = {0};
    struct buf new_text = {0};
    bool is_same = acl_user_unpack(&old, &no_commands, packed) == RD_OK &&
                   acl_user_unpack(&new, &no_commands, rules) == RD_OK;
    new.by_requirepass = old.by_requirepass;
    is_same = is_same && acl_user_pack(&old, &old_text) == RD_OK &&
              acl_user_pack(&new, &new_text) == RD_OK &&
              resp_slice_equal(resp_slice_of(&old_text), resp_slice_of(&new_text));
    acl_user_free(&old);
    acl_user_free(&new);
    buf_free(&old_text);
    buf_free(&new_text);
    return is_same;
}

/* `packed` is empty if only the name is known. */
static void compare_user(struct resp_slice name, struct resp_slice packed, const struct reply *list,
                         struct transfer *transfer) {
    struct resp_slice rules;
    const char *state = NULL;
    if (list->type != REPLY_ARRAY) {
        state = "may be missing here, where ACL LIST has failed";
    } else if (!find_rules(list, name, &rules)) {
        state = "does not exist here";
    } else if (packed.len > 0 && !is_same_user(packed, rules)) {
        state = "has other rules or passwords here";
    } else {
        return;
    }
    transfer_say(transfer,
                 "Warning: the old cluster's user \"%.*s\" %s. A restore brings no users, so use "
                 "ACL SETUSER.",
                 (int)name.len, (const char *)name.data, state);
}

static void compare_all(const struct old_users *users, const struct reply *list,
                        struct transfer *transfer) {
    const struct resp_slice changed = resp_slice_of(&users->changed);
    struct lww_map_entry user;
    for (size_t at = 0; lww_map_next(changed, &at, &user);) {
        if (user.text.len > 0) { /* else it was deleted */
            compare_user(user.name, user.text, list, transfer);
        }
    }
    for (size_t at = 0; lww_map_next(resp_slice_of(&users->in_files), &at, &user);) {
        if (user.text.len > 0 && !lww_map_find(changed, user.name, &(struct lww_map_entry){0})) {
            compare_user(user.name, (struct resp_slice){0}, list, transfer);
        }
    }
}

void restore_users_compare(const struct restore *restore, struct connection *connection,
                           struct transfer *transfer) {
    struct old_users users = {0};
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < restore->count && err == RD_OK; i++) {
        err = add_backup(&users, &restore->backups[i]);
    }
    if (err != RD_OK) {
        transfer_fail(transfer, "%s", rd_err_text(err));
    } else if (buf_len(&users.changed) + buf_len(&users.in_files) > 0) {
        const struct reply *list = connection_call(connection, "ACL", "LIST", NULL);
        if (transfer_is_connected(transfer, connection)) {
            compare_all(&users, list, transfer);
        }
    }
    buf_free(&users.changed);
    buf_free(&users.in_files);
}
