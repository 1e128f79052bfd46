/* The values and expiries of some keys; see key_values.h. */
#include "tools/import/key_values.h"

#include <stdlib.h>

#include "resp/info_text.h"
#include "tools/import/source_users.h"
#include "tools/transfer/rdb_file.h"
#include "tools/transfer/scan_key.h"

void key_values_add(struct key_values *values, struct transfer *transfer, struct source_key key) {
    const struct transfer_key copy = {
        .db = key.db,
        .name = {arena_copy(&values->arena, key.name.data, key.name.len), key.name.len}};
    if (copy.name.data == NULL || buf_append(&values->array, &copy, sizeof copy) != RD_OK) {
        transfer_fail(transfer, "%s", rd_err_text(RD_ENOMEM));
        return;
    }
    values->keys = (void *)values->array.base;
    values->count++;
}

bool key_values_remove(struct key_values *values, struct source_key key) {
    const size_t count = values->count;
    values->count = 0;
    for (size_t i = 0; i < count; i++) {
        if (values->keys[i].db != key.db || !resp_slice_equal(values->keys[i].name, key.name)) {
            values->keys[values->count++] = values->keys[i];
        }
    }
    buf_truncate(&values->array, values->count * sizeof *values->keys);
    return values->count < count;
}

void key_values_free(struct key_values *values) {
    buf_free(&values->array);
    arena_free(&values->arena);
    *values = (struct key_values){0};
}

static uint64_t number_at(const void *text) {
    return strtoull(text, NULL, 10);
}

uint64_t key_values_time_ms(const struct reply *reply) {
    if (reply == NULL || reply->count != 2) {
        return 0;
    }
    return number_at(reply->items[0].text.data) * 1000 +
           number_at(reply->items[1].text.data) / 1000;
}

static void queue(struct connection *connection, const char *command, struct resp_slice argument) {
    const struct resp_slice words[] = {resp_slice_text(command), argument};
    connection_send(connection, argument.data == NULL ? 1 : 2, words);
}

static void keep_payload(struct key_values *values, struct transfer *transfer,
                         struct transfer_key *key, struct resp_slice payload) {
    const uint8_t *copy = arena_copy(&values->arena, payload.data, payload.len);
    if (copy == NULL) {
        transfer_fail(transfer, "%s", rd_err_text(RD_ENOMEM));
        return;
    }
    key->payload = (struct resp_slice){copy, payload.len};
    key->longest_bytes = rdb_file_longest_string(key->payload);
}

/* ---- Redis ----------------------------------------------------------------------------------- */

/* The replies to the reads. Behind those about keys comes a second one to INFO. */
enum { INFO_REPLY, TIME_REPLY, FIRST_KEY_REPLY };
enum { SELECT_REPLY, EXPIRY_REPLY, DUMP_REPLY, KEY_REPLIES };

/* Returns how many replies they have. */
static size_t queue_reads(const struct key_values *values, struct key_source *source,
                          bool asks_offset_again) {
    char db[TRANSFER_NUMBER_BYTES];
    queue(source->connection, "INFO", resp_slice_text("replication"));
    queue(source->connection, "TIME", (struct resp_slice){0});
    for (size_t i = 0; i < values->count; i++) {
        queue(source->connection, "SELECT", transfer_number(db, values->keys[i].db));
        queue(source->connection, source->has_times ? "PEXPIRETIME" : "PTTL", values->keys[i].name);
        queue(source->connection, "DUMP", values->keys[i].name);
    }
    if (asks_offset_again) {
        queue(source->connection, "INFO", resp_slice_text("replication"));
    }
    return FIRST_KEY_REPLY + KEY_REPLIES * values->count + asks_offset_again;
}

static void take_info(struct key_values *values, struct key_source *source, bool is_first,
                      struct resp_slice text) {
    const char *info = (const char *)text.data;
    const struct resp_slice id = info_text_value(info, "master_replid");
    const int64_t offset = info_text_number(info, "master_repl_offset");
    values->offset = offset < 0 ? 0 : (uint64_t)offset;
    values->first_offset = is_first ? values->offset : values->first_offset;
    if (is_first || !info_text_is(info, "master_replid", values->id)) {
        /* Offsets of two different streams mean nothing, so then there is no id. */
        snprintf(values->id, sizeof values->id, "%.*s", (int)id.len,
                 is_first && id.len > 0 ? (const char *)id.data : "");
    }
    values->info = arena_copy(&values->arena, text.data, text.len + 1);
    if (values->info == NULL) {
        transfer_fail(&source->transfer, "%s", rd_err_text(RD_ENOMEM));
    }
}

/* `reply` is that to the read with this index; NULL: the connection has failed. */
static void take_reply(struct key_values *values, struct key_source *source, size_t index,
                       const struct reply *reply) {
    if (reply == NULL || reply->type == REPLY_ERROR) {
        transfer_demand(&source->transfer, source->connection, reply, REPLY_STRING, "a read");
    } else if (index == INFO_REPLY || index == FIRST_KEY_REPLY + KEY_REPLIES * values->count) {
        take_info(values, source, index == INFO_REPLY, reply->text);
    } else if (index == TIME_REPLY) {
        values->now_ms = key_values_time_ms(reply);
    } else {
        struct transfer_key *key = &values->keys[(index - FIRST_KEY_REPLY) / KEY_REPLIES];
        const size_t kind = (index - FIRST_KEY_REPLY) % KEY_REPLIES;
        if (kind == DUMP_REPLY) {
            keep_payload(values, &source->transfer, key, reply->text);
        } else if (kind == EXPIRY_REPLY && reply->integer >= 0) {
            uint64_t ms = (uint64_t)reply->integer + (source->has_times ? 0 : values->now_ms);
            key->expires_ms = ms < INT64_MAX ? ms : INT64_MAX;
        }
    }
}

/* False: the source has refused it, because it is above its maxmemory. */
static bool read_in_transaction(struct key_values *values, struct key_source *source) {
    struct transfer *transfer = &source->transfer;
    bool is_full = false;
    queue(source->connection, "MULTI", (struct resp_slice){0});
    const size_t count = queue_reads(values, source, false);
    queue(source->connection, "EXEC", (struct resp_slice){0});
    for (size_t i = 0; i <= count + 1 && transfer_goes_on(transfer); i++) {
        const struct reply *reply = connection_receive(source->connection);
        is_full |= connection_error_has(reply, "OOM ");
        if (is_full || !transfer_demand(transfer, source->connection, reply,
                                        i <= count ? REPLY_STATUS : REPLY_ARRAY, "a read")) {
            continue;
        }
        if (i > count && reply->count != count) {
            transfer_demand(transfer, source->connection, reply, REPLY_STRING, "a read");
        }
        for (size_t k = 0; k < reply->count && transfer_goes_on(transfer); k++) {
            take_reply(values, source, k, &reply->items[k]);
        }
    }
    return !is_full;
}

bool key_values_read_source(struct key_values *values, struct key_source *source) {
    if (values->count == 0 || !read_in_transaction(values, source)) {
        const size_t count = queue_reads(values, source, values->count > 0);
        for (size_t i = 0; i < count && transfer_goes_on(&source->transfer); i++) {
            take_reply(values, source, i, connection_receive(source->connection));
        }
    }
    return transfer_goes_on(&source->transfer);
}

bool key_source_open(struct key_source *source, const struct connection_options *options) {
    struct key_values trial = {0};
    connection_close(&source->connection);
    *source = (struct key_source){.connection = connection_open(options)};
    if (!transfer_is_connected(&source->transfer, source->connection)) {
        return false;
    }
    if (transfer_is_redis_cluster(connection_call(source->connection, "INFO", NULL))) {
        transfer_fail(&source->transfer,
                      "%s is a node of a Redis Cluster, which cannot be followed or compared. Stop "
                      "its writes, and import each primary without --follow",
                      options->address);
        return false;
    }
    connection_call(source->connection, "CLIENT", "SETNAME", SOURCE_USERS_OWN_NAME, NULL);
    source->has_times = !connection_error_has(
        connection_call(source->connection, "PEXPIRETIME", "", NULL), "unknown command");
    key_values_add(&trial, &source->transfer, (struct source_key){0, resp_slice_text("")});
    key_values_read_source(&trial, source);
    key_values_free(&trial);
    return transfer_goes_on(&source->transfer);
}

/* ---- the cluster ----------------------------------------------------------------------------- */

static bool is_answer(const struct reply *reply) {
    return reply != NULL && reply->type != REPLY_ERROR;
}

/* For a key that the pipeline has not brought: the cluster was busy, or it is too large to DUMP. */
static void read_alone(struct key_values *values, struct sender *sender, struct transfer_key *key) {
    char reason[SCAN_KEY_REASON_BYTES];
    struct buf payload = {0};
    const struct reply *reply = sender_ask(sender, "PEXPIRETIME", key->name);
    if (reply == NULL || !transfer_demand(&sender->transfer, sender->connection, reply,
                                          REPLY_INTEGER, "PEXPIRETIME")) {
        return;
    }
    key->expires_ms = reply->integer > 0 ? (uint64_t)reply->integer : 0;
    reply = sender_ask(sender, "DUMP", key->name);
    if (is_answer(reply)) {
        keep_payload(values, &sender->transfer, key, reply->text);
    } else if (reply != NULL) {
        snprintf(reason, sizeof reason, "%s", (const char *)reply->text.data);
        if (scan_key(sender->connection, key->name, &payload, reason)) {
            keep_payload(values, &sender->transfer, key, resp_slice_of(&payload));
        } else if (sender_is_passing(resp_slice_text(reason))) {
            sender->has_given_up = true;
            transfer_fail(&sender->transfer, "%s does not answer reads: %s", sender->address,
                          reason);
        } else if (transfer_is_connected(&sender->transfer, sender->connection)) {
            transfer_stop_at_key(&sender->transfer, key->db, key->name, reason);
        }
    }
    buf_free(&payload);
}

/* The keys are of one database, and at least one. */
static void read_database(struct key_values *values, struct importer *importer,
                          struct transfer_key *keys, size_t count) {
    struct sender *sender = &importer->sender;
    sender_flush(sender);
    importer_select(importer, keys[0].db);
    count = importer->no_db[0] == 0 ? count : 0;
    for (size_t i = 0; i < count; i++) {
        queue(sender->connection, "PEXPIRETIME", keys[i].name);
        queue(sender->connection, "DUMP", keys[i].name);
    }
    for (size_t i = 0; i < count; i++) {
        const struct reply *reply = connection_receive(sender->connection);
        bool has_time = is_answer(reply);
        keys[i].expires_ms = has_time && reply->integer > 0 ? (uint64_t)reply->integer : 0;
        reply = connection_receive(sender->connection);
        if (has_time && is_answer(reply)) {
            keep_payload(values, &sender->transfer, &keys[i], reply->text);
        }
    }
    for (size_t i = 0; i < count && transfer_goes_on(&sender->transfer); i++) {
        if (keys[i].payload.data == NULL) {
            read_alone(values, sender, &keys[i]);
        }
    }
}

bool key_values_read_cluster(struct key_values *values, struct importer *importer) {
    struct sender *sender = &importer->sender;
    for (size_t first = 0, end = 0; first < values->count; first = end) {
        while (end < values->count && values->keys[end].db == values->keys[first].db) {
            end++;
        }
        read_database(values, importer, &values->keys[first], end - first);
    }
    values->now_ms = key_values_time_ms(connection_call(sender->connection, "TIME", NULL));
    return transfer_is_connected(&sender->transfer, sender->connection);
}
