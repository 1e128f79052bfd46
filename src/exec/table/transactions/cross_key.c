/* The requests about one key. See cross_key.h. */
#include "exec/table/transactions/cross_key.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "exec/table/transactions/requests.h"
#include "exec/table/transactions/transaction.h"
#include "exec/types/rdb/rdb_collection.h"
#include "exec/types/value.h"
#include "replication/values/object_elements.h"

#define ONE_REPLY "*1\r\n" /* in front of the reply of a transaction that was carried out */

/* ---- requests -------------------------------------------------------------------------------- */

enum rd_err cross_key_submit(const struct cross_port *port, const struct cross_key *key,
                             struct client_request *request) {
    request->key = key->name.data;
    request->key_len = key->name.len;
    return port->submit(port->arg, key->index, request);
}

/* A DUMP goes alone, since it may be longer than the reply of a transaction can be. */
static enum rd_err pack(const struct cross_port *port, const struct cross_key *key,
                        const struct resp_slice *argv, size_t argc, bool watches,
                        struct blob **out) {
    if (key->awaited == CROSS_DUMP)
        return value_pack(argv, argc, 2, out);
    struct transaction transaction = {.is_move = port->is_move};
    enum rd_err err = transaction_add(&transaction, argv, argc, UINT32_MAX);
    if (err == RD_OK && watches && key->has_history && key->has_truncation)
        err = transaction_watch_flushes(&transaction, key->name, key->history, key->truncation);
    else if (err == RD_OK && watches && key->has_history)
        err = transaction_watch_since(&transaction, key->name, 0, key->history, UINT64_MAX);
    else if (err == RD_OK && watches)
        err = transaction_watch(&transaction, key->name, key->version, UINT64_MAX);
    if (err == RD_OK)
        err = transaction_pack(&transaction, port->proto, out);
    transaction_free(&transaction);
    return err;
}

enum rd_err cross_key_command(const struct cross_port *port, struct cross_key *key,
                              const struct resp_slice *argv, size_t argc, unsigned flags) {
    struct client_request request = {.op = CLIENT_RMW,
                                     .connection = key->connection,
                                     .resumes = key->is_reserved,
                                     .reserves_ms =
                                         (flags & CROSS_RESERVES) != 0 ? port->lease_ms : 0,
                                     .hold = (flags & CROSS_IN_INTERVAL) != 0 ? key->interval : 0,
                                     .only_reads = (flags & CROSS_READS) != 0};
    enum rd_err err =
        pack(port, key, argv, argc, (flags & CROSS_IF_UNCHANGED) != 0, &request.value);
    if (err == RD_OK)
        err = cross_key_submit(port, key, &request);
    key->is_reserved &= err != RD_OK; /* until its reply says so again */
    blob_unref(request.value);
    return err;
}

enum rd_err cross_key_ask(const struct cross_port *port, struct cross_key *key, const char *name,
                          unsigned flags) {
    const struct resp_slice argv[] = {resp_slice_text(name), key->name};
    return cross_key_command(port, key, argv, 2, flags);
}

enum rd_err cross_key_write(const struct cross_port *port, struct cross_key *key, bool is_dump,
                            unsigned flags) {
    const struct rmw_key *place = &key->place;
    if (place->value == NULL)
        return cross_key_ask(port, key, "del", flags);
    const struct resp_slice bytes = {place->value->bytes, place->value->len};
    char time[24];
    (void)snprintf(time, sizeof time, "%" PRIu64, place->expires_ms);
    const struct resp_slice set[] = {resp_slice_text("set"), key->name, bytes,
                                     resp_slice_text("pxat"), resp_slice_text(time)};
    const struct resp_slice restore[] = {resp_slice_text("restore"), key->name,
                                         resp_slice_text(time),      bytes,
                                         resp_slice_text("absttl"),  resp_slice_text("replace")};
    flags |= CROSS_IN_INTERVAL;
    if (is_dump)
        return cross_key_command(port, key, restore, sizeof restore / sizeof *restore, flags);
    return cross_key_command(port, key, set, place->expires_ms != 0 ? 5 : 3, flags);
}

struct resp_slice cross_key_reply(const struct client_reply *reply) {
    const struct resp_slice all = resp_slice_of(&reply->reply);
    if (resp_slice_begins(all, ONE_REPLY))
        return (struct resp_slice){all.data + strlen(ONE_REPLY), all.len - strlen(ONE_REPLY)};
    return resp_slice_begins(all, "$") ? all : (struct resp_slice){0};
}

void cross_key_release(const struct cross_port *port, struct cross_key *key) {
    struct client_request request = {.op = CLIENT_CONTINUE, .connection = key->connection};
    if (key->is_reserved)
        (void)cross_key_submit(port, key, &request);
    key->is_reserved = false;
}

/* ---- what it holds --------------------------------------------------------------------------- */

void cross_key_take_object(struct cross_key *key, const struct object *object, uint64_t now_ms) {
    const struct sibling *winner = object_winner(object, now_ms);
    blob_unref(key->value.bytes);
    key->version = winner != NULL ? object_version_name(object, winner) : 0;
    if (winner != NULL && winner->kind == KIND_STRING)
        key->value = (struct cross_value){blob_ref(winner->value), false, winner->expires_ms};
    else
        key->value = (struct cross_value){.is_collection = winner != NULL};
}

/* Of a collection that is all in `object`. */
static enum rd_err dump_here(const struct object *object, uint64_t now_ms,
                             struct cross_value *out) {
    struct value_op op = {.now_ms = now_ms};
    struct elements elements;
    struct buf dump = {0};
    enum rd_err err = request_open_object(object, NULL, &op, &elements);
    if (err != RD_OK)
        return err;
    out->expires_ms = op.expires_ms;
    err = rdb_dump_elements(&elements, &dump);
    if (err == RD_OK)
        err = blob_new(buf_data(&dump), buf_len(&dump), &out->bytes);
    elements_free(&elements);
    buf_free(&dump);
    return err;
}

static unsigned flags_of_read(const struct cross_key *key) {
    return CROSS_READS | (key->is_reserved ? CROSS_RESERVES : 0);
}

enum rd_err cross_key_dump(const struct cross_port *port, struct cross_key *key,
                           const struct object *object, uint64_t now_ms, unsigned flags) {
    if (!request_needs_replica(object, now_ms))
        return dump_here(object, now_ms, &key->value);
    key->awaited = CROSS_EXPIRY;
    return cross_key_ask(port, key, "pexpiretime", flags | flags_of_read(key));
}

/* What stands between the first line of a reply and the end of its last one. */
static struct resp_slice behind_first_line(struct resp_slice reply) {
    const uint8_t *end = reply.len > 0 ? memchr(reply.data, '\n', reply.len) : NULL;
    const size_t head = end != NULL ? (size_t)(end + 1 - reply.data) : reply.len;
    return reply.len - head < 2 ? (struct resp_slice){0}
                                : (struct resp_slice){end + 1, reply.len - head - 2};
}

enum rd_err cross_key_on_dump(const struct cross_port *port, struct cross_key *key,
                              struct resp_slice reply) {
    struct cross_value *value = &key->value;
    if (key->awaited == CROSS_DUMP) {
        const struct resp_slice dump = behind_first_line(reply);
        key->awaited = CROSS_OBJECT;
        value->is_collection = dump.len > 0;
        return dump.len > 0 ? blob_new(dump.data, dump.len, &value->bytes) : RD_OK;
    }
    const size_t frame = strlen(":\r\n");
    if (reply.len < frame ||
        text_u64((const char *)reply.data + 1, reply.len - frame, &value->expires_ms) != RD_OK)
        value->expires_ms = 0; /* it is negative */
    key->awaited = CROSS_DUMP;
    return cross_key_ask(port, key, "dump", flags_of_read(key));
}

void cross_key_free(struct cross_key *key) {
    blob_unref(key->value.bytes);
    blob_unref(key->place.value);
    buf_free(&key->reply);
}
