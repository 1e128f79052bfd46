/* A running server as the source of a transfer; see transfer.h. It is only read, with SCAN and
 * DUMP, so it may be Redis, Valkey or Redynamo, and needs no right to replicate. */
#include "base/arena.h"
#include "base/bounds.h"
#include "resp/info_text.h"
#include "store/common/timing.h"
#include "tools/transfer/rdb_file.h"
#include "tools/transfer/scan_key.h"
#include "tools/transfer/transfer_sources.h"

/* Keys that are asked for before a reply is read. A server stops reading if those pile up. */
#define ASKED_KEYS 256

/* Selects the first database from `db` on. */
static bool select_db(struct server_source *source, uint64_t db) {
    source->db = db;
    return transfer_select_from(source->transfer, source->connection, &source->db);
}

/* ---- libraries ------------------------------------------------------------------------------- */

void transfer_libraries_from(struct transfer *transfer, struct connection *connection) {
    const struct reply *reply = connection_call(connection, "FUNCTION", "LIST", "WITHCODE", NULL);
    if (connection_error_has(reply, "unknown command") ||
        !transfer_demand(transfer, connection, reply, REPLY_ARRAY, "FUNCTION LIST")) {
        return;
    }
    for (size_t i = 0; i < reply->count && transfer_goes_on(transfer); i++) {
        const struct reply *fields = reply->items[i].items;
        for (size_t k = 0; k + 1 < reply->items[i].count; k += 2) {
            if (strcmp((const char *)fields[k].text.data, "library_code") == 0) {
                transfer->take_library(transfer, fields[k + 1].text);
            }
        }
    }
}

/* ---- keys ------------------------------------------------------------------------------------ */

/* A key that SCAN has found. */
struct found_key {
    struct transfer_key key;
    const char *dump_error; /* in the arena of its batch; NULL: DUMP has not failed */
};

/* The expiry that a reply to PEXPIRETIME or PTTL means. PTTL counts from when it was asked: its
 * reply may be read much later, if the cluster has kept us waiting for the keys before it. */
static uint64_t expiry_of(const struct server_source *source, uint64_t reply_ms) {
    uint64_t ms = reply_ms + (source->has_times ? 0 : source->asked_ms);
    return ms < INT64_MAX ? ms : INT64_MAX;
}

/* Receives the two replies about a key. One that has gone meanwhile is passed over. */
static void hand_key(struct server_source *source, struct found_key *found, struct arena *arena) {
    enum { NO_KEY = -2 };
    struct transfer *transfer = source->transfer;
    struct transfer_key key = found->key;
    const struct reply *reply = connection_receive(source->connection);
    bool is_wanted = reply != NULL && reply->type == REPLY_INTEGER && reply->integer != NO_KEY;
    if (is_wanted && reply->integer >= 0) {
        key.expires_ms = expiry_of(source, (uint64_t)reply->integer);
    } else if (reply != NULL && reply->type == REPLY_ERROR) {
        transfer_leave_key(transfer, key.db, key.name, (const char *)reply->text.data);
    }
    reply = connection_receive(source->connection);
    if (!transfer_is_connected(transfer, source->connection) || !is_wanted) {
        return;
    }
    if (reply->type == REPLY_ERROR) {
        *found = (struct found_key){key, arena_copy(arena, reply->text.data, reply->text.len + 1)};
        if (found->dump_error == NULL) {
            transfer_fail(transfer, "%s", rd_err_text(RD_ENOMEM));
        }
    } else if (reply->text.len > 0) {
        key.payload = reply->text;
        key.longest_bytes = rdb_file_longest_string(key.payload);
        transfer->take_key(transfer, &key);
    }
}

/* Redynamo refuses to DUMP a very large collection, or takes too long for it. */
static void hand_undumped(struct server_source *source, struct found_key found) {
    char reason[SCAN_KEY_REASON_BYTES];
    struct buf payload = {0};
    snprintf(reason, sizeof reason, "%s", found.dump_error);
    if (!scan_key(source->connection, found.key.name, &payload, reason)) {
        transfer_leave_key(source->transfer, found.key.db, found.key.name, reason);
    } else if (buf_len(&payload) > 0) {
        found.key.payload = resp_slice_of(&payload);
        source->transfer->take_key(source->transfer, &found.key);
    }
    buf_free(&payload);
}

static void hand_some(struct server_source *source, struct found_key *keys, size_t count,
                      struct arena *arena) {
    source->asked_ms = timing_wall_ms();
    for (size_t i = 0; i < count; i++) {
        const struct resp_slice time[] = {
            resp_slice_text(source->has_times ? "PEXPIRETIME" : "PTTL"), keys[i].key.name};
        const struct resp_slice dump[] = {resp_slice_text("DUMP"), keys[i].key.name};
        connection_send(source->connection, 2, time);
        connection_send(source->connection, 2, dump);
    }
    for (size_t i = 0; i < count && transfer_goes_on(source->transfer); i++) {
        hand_key(source, &keys[i], arena);
        source->seen++;
        transfer_show(source->transfer, (double)source->seen / (double)(source->expected + 1));
    }
    for (size_t i = 0; i < count && transfer_goes_on(source->transfer); i++) {
        if (keys[i].dump_error != NULL) {
            hand_undumped(source, keys[i]);
        }
    }
}

void transfer_keys_from(struct server_source *source, const struct reply *names) {
    struct arena arena = {0}; /* `names` lasts only until the next reply */
    const size_t count = names->count;
    struct found_key *keys = arena_calloc(&arena, count, sizeof *keys);
    bool is_copied = keys != NULL;
    for (size_t i = 0; i < count && is_copied; i++) {
        const struct resp_slice name = names->items[i].text;
        keys[i].key = (struct transfer_key){
            .db = source->db, .name = {arena_copy(&arena, name.data, name.len), name.len}};
        is_copied = keys[i].key.name.data != NULL;
    }
    if (!is_copied) {
        transfer_fail(source->transfer, "%s", rd_err_text(RD_ENOMEM));
    }
    for (size_t i = 0; is_copied && i < count && transfer_goes_on(source->transfer);
         i += ASKED_KEYS) {
        hand_some(source, keys + i, least(count - i, ASKED_KEYS), &arena);
    }
    arena_free(&arena);
}

static void hand_database(struct server_source *source) {
    struct transfer_scan scan = {.wants_many = true};
    if (source->hand_snapshot != NULL && source->hand_snapshot(source)) {
        return;
    }
    for (const struct reply *names;
         (names = transfer_scan(source->transfer, source->connection, &scan)) != NULL;) {
        transfer_keys_from(source, names);
    }
}

/* The lines are "module:name=NAME,...". Every Redis 8 has some that have only keys, and
 * Valkey lists its engine for scripts. */
static void warn_of_modules(struct server_source *source, const char *info) {
    static const char start[] = "\nmodule:name=";
    static const char *const harmless[] = {"vectorset,", "ReJSON,", "json,", "bf,", "lua,"};
    for (const char *name = info; (name = strstr(name, start)) != NULL;) {
        bool warns = true;
        name += strlen(start);
        for (size_t i = 0; i < sizeof harmless / sizeof *harmless; i++) {
            warns &= strncmp(name, harmless[i], strlen(harmless[i])) != 0;
        }
        if (warns) {
            transfer_say(source->transfer,
                         "Warning: what the module %.*s keeps outside of keys, such as search "
                         "indexes, is not copied.",
                         (int)strcspn(name, ",\r\n"), name);
        }
    }
}

/* A replica goes on serving what it had when its link broke. False: the user has been told. */
static bool check_primary(struct server_source *source) {
    const char *address = connection_address(source->connection);
    const struct reply *reply = connection_call(source->connection, "INFO", "replication", NULL);
    if (reply != NULL && reply->type == REPLY_ERROR) {
        transfer_say(source->transfer,
                     "Warning: cannot ask %s whether it is a replica that has lost its primary: %s",
                     address, (const char *)reply->text.data);
    } else if (reply != NULL &&
               info_text_is((const char *)reply->text.data, "master_link_status", "down")) {
        transfer_leave_other(source->transfer, "replica", address,
                             "it has lost its primary, and lacks the writes since then");
    } else {
        return true;
    }
    return false;
}

static void note_sharding(struct server_source *source, const char *info) {
    source->transfer->has_sharded_source =
        info_text_is(info, "cluster_enabled", "1") || info_text_is(info, "database_0", "sharded");
    const bool may_hide_keys = info_text_is(info, "database_0", "standalone") &&
                               info_text_number(info, "sharded_keys") > 0;
    const bool counts_spread_keys = info_text_value(info, "spread_keys").data == NULL; /* 0.10.0 */
    if (may_hide_keys && counts_spread_keys && info_text_number(info, "spread_prefixes") > 0) {
        transfer_say(source->transfer, "Spread keys are included. If the sharded database 0 of the "
                                       "node's port has keys too, those are not.");
    } else if (may_hide_keys) {
        transfer_leave_other(
            source->transfer, "database", "0 (sharded)",
            "standalone-port does not show its keys; the node's port shows all databases");
    }
}

static void count_keys(struct server_source *source) {
    const struct reply *reply = connection_call(source->connection, "DBSIZE", NULL);
    source->expected += reply != NULL && reply->integer > 0 ? (uint64_t)reply->integer : 0;
}

/* Finds out what the server can do and how many keys it has; returns how many databases. */
static uint64_t survey(struct server_source *source) {
    const struct reply *reply = connection_call(source->connection, "PEXPIRETIME", "", NULL);
    source->has_times = !connection_error_has(reply, "unknown command");
    reply = connection_call(source->connection, "INFO", NULL);
    if (transfer_is_redis_cluster(reply)) {
        fprintf(stderr,
                "%s is a node of a cluster, and only its own keys are read. Do the same "
                "for each other primary.\n",
                connection_address(source->connection));
    }
    const char *info = reply == NULL ? "" : (const char *)reply->text.data;
    warn_of_modules(source, info);
    note_sharding(source, info);
    uint64_t count = 0;
    for (; count == 0 || select_db(source, source->db + 1); count++) {
        count_keys(source);
    }
    return count;
}

void transfer_from_server(struct server_source source) {
    struct transfer *transfer = source.transfer;
    source.connection = connection_open(source.options);
    if (transfer_is_connected(transfer, source.connection)) {
        uint64_t databases = survey(&source);
        const bool was_current = check_primary(&source);
        transfer_libraries_from(transfer, source.connection);
        source.db = 0;
        for (uint64_t i = 0; i < databases && transfer_goes_on(transfer); i++) {
            if (databases == 1 || select_db(&source, i == 0 ? 0 : source.db + 1)) {
                hand_database(&source);
            }
        }
        if (was_current && transfer_goes_on(transfer)) {
            check_primary(&source);
        }
    }
    connection_close(&source.connection);
}

void transfer_from_database(struct server_source source, const char *number) {
    struct transfer *transfer = source.transfer;
    source.connection = connection_open(source.options);
    source.has_times = true;
    if (transfer_is_connected(transfer, source.connection) &&
        transfer_demand(transfer, source.connection,
                        connection_call(source.connection, "SELECT", number, NULL), REPLY_STATUS,
                        "SELECT")) {
        count_keys(&source);
        transfer_libraries_from(transfer, source.connection);
        hand_database(&source);
    }
    connection_close(&source.connection);
}
