/* The value of one replica. See replica_value.h. */
#include "server/commands/keys/replica_value.h"

#include <assert.h>

#include "exec/table/command_table.h"
#include "exec/table/transactions/requests.h"
#include "exec/table/transactions/value_compute.h"
#include "exec/types/value.h"
#include "replication/values/counter.h"
#include "replication/values/object_elements.h"
#include "replication/version/hlc.h"
#include "server/clients/connections/access.h"
#include "server/clients/connections/client_list.h"
#include "server/commands/common/options.h"
#include "server/config/config.h"
#include "server/server.h"

#define MOST_VALUE_BYTES 65536 /* of the reply to one read */

#define READS(count, last)                                                                         \
    {                                                                                              \
        [KIND_STRING] = {{"getrange", "0", "1999"}, {"strlen"}},                                   \
        [KIND_HASH] = {{"hscan", "0", "COUNT", count}, {"hlen"}},                                  \
        [KIND_SET] = {{"sscan", "0", "COUNT", count}, {"scard"}},                                  \
        [KIND_ZSET] = {{"zrange", "0", last, "WITHSCORES"}, {"zcard"}},                            \
        [KIND_LIST] = {{"lrange", "0", last}, {"llen"}},                                           \
        [KIND_STREAM] = {{"xrange", "-", "+", "COUNT", count}, {"xlen"}},                          \
        [KIND_JSON] = {{"json.get"}, {NULL}},                                                      \
        [KIND_BLOOM] = {{"bf.info"}, {NULL}},                                                      \
    }

/* A sample has the first of these that fits. */
static const struct value_reads reads[][KIND_LAST + 1] = {READS("100", "99"), READS("10", "9"),
                                                          READS("1", "0")};

const struct value_reads *replica_value_reads(struct resp_slice type) {
    for (unsigned kind = 0; kind <= KIND_LAST; kind++) {
        if (reads[0][kind].start[0] != NULL &&
            resp_slice_equal(type, resp_slice_text(kind_name((enum kind)kind)))) {
            return &reads[0][kind];
        }
    }
    return NULL;
}

/* One of the reads, as a command. It borrows its key. */
struct read_command {
    const struct command *row;
    struct resp_slice argv[REPLICA_VALUE_WORDS + 1];
    size_t argc;
};

static struct read_command make_read(const struct server *server, const char *const *words,
                                     struct resp_slice key) {
    struct read_command read = {
        .row = command_find(&server->commands.table, words[0], strlen(words[0])),
        .argv = {resp_slice_text(words[0]), key},
        .argc = 2};
    assert(read.row != NULL && read.row->value != NULL);
    for (const char *const *word = words + 1; *word != NULL; word++) {
        read.argv[read.argc++] = resp_slice_text(*word);
    }
    return read;
}

static bool is_kind_denied(struct call *call, unsigned kind) {
    const struct read_command read =
        make_read(call_server(call), reads[0][kind].start, call->argv[1]);
    struct acl_call asked = access_stored_call(call);
    char why[ACL_REASON_BYTES];
    asked.row = read.row;
    asked.argv = read.argv;
    asked.argc = read.argc;
    const struct acl_verdict verdict = acl_check(&call->account->user, &asked);
    if (verdict.reason == ACL_ALLOWED) {
        return false;
    }
    access_note(call, &verdict, "toplevel");
    acl_explain(&verdict, call->account->name, false, why);
    (void)call_errorf(call, "NOPERM %s", why);
    return true;
}

bool replica_value_is_denied(struct call *call, unsigned kinds) {
    if (call->account == NULL || call->client == NULL || call->client->lookup == LOOKUP_NONE) {
        return false;
    }
    for (unsigned kind = 0; kind <= KIND_LAST; kind++) {
        if ((kinds >> kind & 1) != 0 && reads[0][kind].start[0] != NULL &&
            is_kind_denied(call, kind)) {
            return true;
        }
    }
    return false;
}

/* The parts of a counter are strings, whichever wins before they are summed. */
unsigned replica_value_kinds(struct call *call, const struct client_reply *reply) {
    unsigned kinds = 0;
    for (size_t i = 0; i < reply->report_count; i++) {
        const struct object *object = &reply->reports[i].object;
        const struct sibling *winner = object_winner(object, call_time_ms(call));
        kinds |= winner != NULL ? 1U << winner->kind : 0;
        for (uint32_t own = 0; own < object->count; own++) {
            kinds |= 1U << object->siblings[own].kind;
        }
    }
    return kinds;
}

/* Errors: RD_ENOMEM, and those of reading tree nodes. */
static enum rd_err compute(const struct server *server, const struct sample_input *in,
                           const char *const *words, struct buf *out) {
    const struct read_command read = make_read(server, words, in->key);
    struct value_op op = {.argv = read.argv,
                          .argc = read.argc,
                          .name = words[0],
                          .now_ms = in->now_ms,
                          .max_bytes = server->config->proto_max_bulk_bytes};
    struct elements elements;
    enum rd_err err = request_open_object(in->object, in->trees, &op, &elements);
    if (err == RD_OK) {
        err = value_run(command_value(read.row, &elements), &op, in->proto, out);
        elements_free(&elements);
    }
    return err;
}

/* As compute, but `out` stays empty if the type has no such read, or the reply is too long. */
static enum rd_err read_short(const struct server *server, const struct sample_input *in,
                              const char *const *words, struct buf *out) {
    const enum rd_err err = words[0] != NULL ? compute(server, in, words, out) : RD_OK;
    if (buf_len(out) > MOST_VALUE_BYTES) {
        buf_truncate(out, 0);
    }
    return err;
}

enum rd_err replica_value_sample(void *arg, const struct sample_input *in, struct buf *out) {
    const struct sibling *winner = object_winner(in->object, in->now_ms);
    /* A large document has no start that could be read alone. */
    const bool is_read =
        winner != NULL && !(winner->kind == KIND_JSON && object_has_nodes(in->object));
    struct buf length = {0};
    struct buf start = {0};
    enum rd_err err = is_read ? read_short(arg, in, reads[0][winner->kind].length, &length) : RD_OK;
    for (size_t i = 0;
         is_read && err == RD_OK && buf_len(&start) == 0 && i < sizeof reads / sizeof reads[0];
         i++) {
        err = read_short(arg, in, reads[i][winner->kind].start, &start);
    }
    err = err != RD_OK ? err : client_reply_add_key(out, resp_slice_of(&length));
    err = err != RD_OK ? err : client_reply_add_key(out, resp_slice_of(&start));
    buf_free(&length);
    buf_free(&start);
    return err;
}

/* What the sample lacks is written as null. */
static void write_sample(struct resp_writer *w, const struct buf *sample) {
    static const char *const names[] = {"length", "value"};
    size_t at = 0;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        struct resp_slice reply;
        resp_write_text(w, names[i]);
        if (client_reply_take_key(sample, &at, &reply) == RD_OK && reply.len > 0) {
            resp_write_raw(w, reply.data, reply.len);
        } else {
            resp_write_null(w);
        }
    }
}

static void write_time(struct resp_writer *w, const char *name, uint64_t wall_ms) {
    resp_write_text(w, name);
    if (wall_ms != 0) {
        resp_write_int(w, (int64_t)wall_ms);
    } else {
        resp_write_null(w);
    }
}

/* True if the replica has answered, and has every write that the others have. */
static bool is_current(const struct client_reply *reply, const struct replica_report *report) {
    bool has_all = report->state == REPLICA_OK || report->state == REPLICA_NOT_FOUND;
    for (size_t i = 0; has_all && i < reply->report_count; i++) {
        const struct replica_report *other = &reply->reports[i];
        has_all = other->state != REPLICA_OK || other->digest == report->digest ||
                  object_includes(&report->object, &other->object);
    }
    return has_all;
}

/* Why a copy shows no value. A collection's husk is what expiry has left of it. */
static const char *why_gone(const struct object *object) {
    bool has_expired = object_has_value(object) ||
                       (object->collection != NULL && object->collection->form == COLLECTION_HUSK);
    for (uint32_t i = 0; i < object->count; i++) {
        has_expired |= object->siblings[i].kind == KIND_STRING;
    }
    if (has_expired) {
        return "expired";
    }
    return object_is_empty(object) ? "nothing" : "deleted";
}

void replica_value_write(struct call *call, const struct client_reply *reply, size_t index) {
    const struct replica_report *report = &reply->reports[index];
    const uint64_t now_ms = call_time_ms(call);
    struct resp_writer *w = call_reply(call);
    struct object seen = {0};
    const bool is_known = (report->state == REPLICA_OK || report->state == REPLICA_NOT_FOUND) &&
                          object_copy(&report->object, &seen) == RD_OK &&
                          counter_fold_string(&seen, now_ms) == RD_OK;
    const struct sibling *winner = is_known ? object_winner(&seen, now_ms) : NULL;
    const char *holds = winner != NULL ? "value" : why_gone(&report->object);
    resp_write_text(w, "holds");
    resp_write_text(w, is_known ? holds : "unknown");
    resp_write_text(w, "current");
    resp_write_bool(w, is_current(reply, report));
    resp_write_text(w, "type");
    resp_write_text(w, winner != NULL ? kind_name((enum kind)winner->kind) : "none");
    write_time(w, "time", hlc_wall_ms(object_newest_stamp(&report->object)));
    write_time(w, "expires", winner != NULL ? lifetime_of_key(&report->object, now_ms) : 0);
    struct buf own = {0};
    if (winner != NULL && buf_len(&report->sample) == 0) {
        const struct sample_input in = {
            .key = call->argv[1], .object = &seen, .now_ms = now_ms, .proto = call->proto};
        (void)replica_value_sample(call_server(call), &in, &own);
    }
    write_sample(w, buf_len(&report->sample) > 0 ? &report->sample : &own);
    buf_free(&own);
    object_free(&seen);
}
