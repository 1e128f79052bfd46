/* When a restore into a running cluster is refused; see restore_checks.h. */
#include "tools/restore/restore_checks.h"

#include <string.h>

#include "base/text.h"
#include "replication/values/ring/database.h"
#include "resp/info_text.h"
#include "store/common/disk.h"
#include "tools/restore/restore_spread.h"
#include "tools/transfer/transfer.h"

/* ---- the backups ----------------------------------------------------------------------------- */

static size_t backups_of(const struct restore *restore, const void *node_id) {
    size_t count = 0;
    for (size_t i = 0; i < restore->count; i++) {
        count += memcmp(restore->backups[i].node.bytes, node_id, NODE_ID_BYTES) == 0;
    }
    return count;
}

static enum rd_err check_members(const struct restore *restore, const struct backup *newest,
                                 bool *may_lack_keys, char *reason) {
    size_t members = buf_len(&newest->holders) / NODE_ID_BYTES;
    size_t missing = 0;
    for (size_t i = 0; i < members; i++) {
        missing += backups_of(restore, buf_data(&newest->holders) + i * NODE_ID_BYTES) == 0;
    }
    for (size_t i = 0; i < restore->count; i++) { /* the replicas may have changed between them */
        *may_lack_keys |= missing > 0 && missing >= restore->backups[i].replicas;
    }
    if (*may_lack_keys && (restore->keys.count == 0 || restore->flush) && !restore->force) {
        return disk_say(RD_ECONF, reason,
                        "the backups of %zu of %zu nodes are missing, so some keys may be in none "
                        "of these; name all backups, or give --force",
                        missing, members);
    }
    if (missing > 0) {
        fprintf(stderr, "Warning: the backups of %zu of %zu nodes are missing. %s.\n", missing,
                members,
                *may_lack_keys ? "Some keys may be in none of these"
                               : "Writes that only those nodes had are not restored");
    }
    return RD_OK;
}

enum rd_err restore_check_backups(const struct restore *restore, bool *may_lack_keys,
                                  char reason[STORE_REASON_BYTES]) {
    const struct backup *oldest = restore->backups;
    const struct backup *newest = restore->backups;
    *may_lack_keys = false;
    const enum rd_err err = restore_spread_check(
        restore, 1,
        restore->backups->is_replayed
            ? RESTORE_SPREAD_AT_THAT_TIME
            : "between these backups, so some may be in none; name backups of one time",
        reason);
    if (err != RD_OK || restore->backups->is_replayed) {
        return err;
    }
    for (size_t i = 0; i < restore->count; i++) {
        const struct backup *backup = &restore->backups[i];
        if (node_id_compare(&backup->cluster, &oldest->cluster) != 0) {
            return disk_say(RD_ECONF, reason, "%s and %s are of different clusters",
                            backup_name(oldest), backup_name(backup));
        }
        if (backups_of(restore, backup->node.bytes) > 1) {
            return disk_say(RD_ECONF, reason, "%s is not the only backup of its node; name one",
                            backup_name(backup));
        }
        oldest = backup->facts.time_ms < oldest->facts.time_ms ? backup : oldest;
        newest = backup->facts.time_ms > newest->facts.time_ms ? backup : newest;
    }
    uint64_t apart_ms = newest->facts.time_ms - oldest->facts.time_ms;
    if (apart_ms > 0 && apart_ms / 1000 >= newest->facts.grace_s && !restore->force) {
        return disk_say(RD_ECONF, reason,
                        "%s is more than tombstone-grace older than the newest backup, and could "
                        "bring back deleted keys; leave it out, or give --force",
                        backup_name(oldest));
    }
    return check_members(restore, newest, may_lack_keys, reason);
}

/* ---- the cluster ----------------------------------------------------------------------------- */

static bool has_node_of(const struct reply *nodes, const struct backup *backup) {
    for (size_t n = 0; n < nodes->count; n++) {
        const struct reply *node = &nodes->items[n];
        struct node_id id;
        bool has_id = node->count >= 2 && resp_slice_begins(node->items[0].text, "id") &&
                      text_unhex((const char *)node->items[1].text.data, node->items[1].text.len,
                                 id.bytes, NODE_ID_BYTES) == RD_OK;
        if (has_id && members_find(&backup->members, &id) != MEMBER_NONE) {
            return true;
        }
    }
    return false;
}

/* NULL, and a sentence in `reason`, if there is no reply or an error. */
static const struct reply *ask(struct connection *connection, const char *command, const char *word,
                               char *reason) {
    const struct reply *reply = connection_call(connection, command, word, NULL);
    if (reply == NULL) {
        (void)disk_say(RD_ECONF, reason, "%s", connection_error(connection));
    } else if (reply->type == REPLY_ERROR) {
        (void)disk_say(RD_ECONF, reason, "the server refused %s: %s", command,
                       (const char *)reply->text.data);
        return NULL;
    }
    return reply;
}

uint64_t restore_count_databases(struct connection *connection) {
    uint64_t count = DATABASE_SCRIPTS;
    const struct reply *reply = connection_call(connection, "CONFIG", "GET", "databases", NULL);
    if (reply != NULL && reply->count == 2) {
        (void)text_u64((const char *)reply->items[1].text.data, reply->items[1].text.len, &count);
    }
    return count;
}

static bool select_database(struct connection *connection, uint32_t database) {
    char number[TRANSFER_NUMBER_BYTES];
    (void)transfer_number(number, database);
    const struct reply *reply = connection_call(connection, "SELECT", number, NULL);
    return reply != NULL && reply->type != REPLY_ERROR;
}

/* For standalone-port, which shows nothing else of the sharded database. */
static bool has_sharded_keys(struct connection *connection) {
    const struct reply *reply = connection_call(connection, "INFO", "dynamo", NULL);
    return reply != NULL && info_text_number((const char *)reply->text.data, "sharded_keys") > 0;
}

/* INFO has only what one node holds, so each database is asked too, as far as SELECT allows. */
static enum rd_err check_empty(struct connection *connection, char *reason) {
    const struct reply *reply = ask(connection, "INFO", "keyspace", reason);
    bool has_keys = reply != NULL && strstr((const char *)reply->text.data, ":keys=") != NULL;
    for (uint32_t i = 0; reply != NULL && !has_keys && (i == 0 || select_database(connection, i));
         i++) {
        reply = ask(connection, "DBSIZE", NULL, reason);
        has_keys = reply != NULL && reply->integer > 0;
    }
    if (reply != NULL && !has_keys && select_database(connection, DATABASE_STANDALONE)) {
        reply = ask(connection, "DBSIZE", NULL, reason);
        has_keys = reply != NULL && reply->integer > 0;
    }
    const bool is_known = reply != NULL;
    (void)select_database(connection, 0);
    if (has_keys || has_sharded_keys(connection)) {
        return disk_say(RD_ECONF, reason,
                        "the cluster is not empty; " RESTORE_ANEW " replaces its keys with those "
                        "of the backups; --merge keeps what it has written or deleted, and "
                        "completes a restore that was interrupted");
    }
    return is_known ? RD_OK : RD_ECONF;
}

enum rd_err restore_check_cluster(const struct restore *restore, struct connection *connection,
                                  char reason[STORE_REASON_BYTES]) {
    const struct reply *nodes = ask(connection, "DYNCLUSTER", "NODES", reason);
    if (nodes == NULL) {
        return RD_ECONF;
    }
    if (has_node_of(nodes, restore->backups)) {
        return disk_say(RD_ECONF, reason,
                        "this is the cluster that the backups were made of, and keys that it has "
                        "deleted since would come back; name those that you want back with --only "
                        "or --prefix");
    }
    const enum rd_err err = restore->merge ? RD_OK : check_empty(connection, reason);
    return err == RD_OK ? restore_spread_check_cluster(restore, reason) : err;
}
