/* Compares Redis with a cluster; see comparison.h. Equal values have different DUMP payloads on the
 * two sides, so each is decoded, and a checksum of its content is compared. */
#include "tools/import/comparison.h"

#include <inttypes.h>

#include "exec/types/json/document.h"
#include "exec/types/rdb/rdb_collection.h"
#include "exec/types/rdb/rdb_module.h"
#include "replication/values/hll.h"
#include "replication/values/stream/stream_group.h"
#include "tools/transfer/transfer_sources.h"

/* Redis 6.2 passes on expiries as durations, and tells them so too. */
#define RELATIVE_ERROR_MS 2000

/* ---- one key --------------------------------------------------------------------------------- */

struct digest {
    uint64_t sum;
    bool is_empty; /* there is no such key, or nothing in it that is not about to expire */
    bool is_unreadable;
};

static void add_number(struct digest *digest, uint64_t number) {
    digest->sum = rdb_crc64(digest->sum, &number, sizeof number);
}

static void add_bytes(struct digest *digest, struct resp_slice bytes) {
    add_number(digest, bytes.len);
    digest->sum = rdb_crc64(digest->sum, bytes.data, bytes.len);
}

static void add_id(struct digest *digest, struct stream_id id) {
    add_number(digest, id.ms);
    add_number(digest, id.seq);
}

/* Of a HyperLogLog the registers count, not the encoding or the cached count. */
static enum rd_err add_string(struct digest *digest, struct resp_slice payload) {
    struct blob *value = NULL;
    enum rd_err err = rdb_restore(payload.data, payload.len, TRANSFER_MOST_STRING_BYTES, &value);
    if (err == RD_OK && hll_is(value)) {
        struct hll hll = {0};
        add_number(digest, hll_merge(&hll, value));
        add_bytes(digest, (struct resp_slice){hll.registers, sizeof hll.registers});
    } else if (err == RD_OK) {
        add_bytes(digest, (struct resp_slice){value->bytes, value->len});
    }
    blob_unref(value);
    return err;
}

static void add_stream(struct digest *digest, struct elements *stream) {
    const struct stream_state state = stream_state(stream);
    uint32_t count = 0;
    add_id(digest, state.last);
    for (uint32_t i = stream_first(stream); i < elements_count(stream); i++) {
        struct stream_strings strings;
        struct resp_slice string;
        bool is_open = stream_strings_open(elements_at(stream, i)->value, &strings);
        add_id(digest, stream_id_at(stream, i));
        while (is_open && stream_strings_next(&strings, &string)) {
            add_bytes(digest, string);
        }
    }
    const struct stream_group *groups = group_list(stream, &state, &count);
    for (uint32_t i = 0; i < count; i++) {
        const struct stream_span span = group_pending_from(&groups[i], STREAM_NONE);
        add_bytes(digest, groups[i].name);
        add_id(digest, groups[i].last);
        for (uint32_t k = span.first; k < span.end; k++) {
            const struct stream_pending pending = group_pending_at(&groups[i], k);
            add_id(digest, pending.id);
            add_bytes(digest, pending.consumer);
        }
    }
}

static enum rd_err add_collection(struct digest *digest, struct resp_slice payload,
                                  uint64_t expired_ms) {
    struct elements elements;
    elements_init(&elements, KIND_STRING, 0);
    enum rd_err err = rdb_restore_elements(payload, TRANSFER_MOST_STRING_BYTES, &elements);
    bool is_stream = err == RD_OK && elements.kind == KIND_STREAM;
    add_number(digest, elements.kind);
    digest->is_empty = err == RD_OK && !is_stream;
    if (is_stream) {
        add_stream(digest, &elements);
    }
    for (uint32_t i = 0; err == RD_OK && !is_stream && i < elements_count(&elements); i++) {
        const struct element *element = elements_at(&elements, i);
        if (element->expires_ms == 0 || element->expires_ms > expired_ms) {
            add_bytes(digest, elements.kind == KIND_LIST ? resp_slice_text("") : element->name);
            add_bytes(digest, element->value);
            add_number(digest, element->expires_ms);
            digest->is_empty = false;
        }
    }
    err = err == RD_OK ? elements_error(&elements) : err;
    elements_free(&elements);
    return err;
}

static struct digest digest_of(const struct transfer_key *key, uint64_t expired_ms) {
    struct digest digest = {.sum = 1, .is_empty = key->payload.len == 0};
    if (!digest.is_empty) {
        digest.is_unreadable =
            (rdb_collects(key->payload) ? add_collection(&digest, key->payload, expired_ms)
                                        : add_string(&digest, key->payload)) != RD_OK;
    }
    digest.is_empty |= key->expires_ms != 0 && key->expires_ms <= expired_ms;
    return digest;
}

/* The checksum of a document includes the order of its members, which JSON gives no meaning. */
static bool are_equal_documents(struct resp_slice a, struct resp_slice b) {
    const struct resp_slice payloads[] = {a, b};
    struct elements elements[2];
    struct document documents[2];
    struct document_node roots[2];
    bool is_equal = true;
    if (rdb_module_kind(a) != KIND_JSON || rdb_module_kind(b) != KIND_JSON) {
        return false;
    }
    for (size_t i = 0; i < 2; i++) {
        elements_init(&elements[i], KIND_STRING, 0);
        is_equal &=
            rdb_restore_elements(payloads[i], TRANSFER_MOST_STRING_BYTES, &elements[i]) == RD_OK;
        document_open(&elements[i], &documents[i]);
        is_equal = is_equal && document_root(&documents[i], &roots[i]);
    }
    is_equal = is_equal && document_equal(&documents[0], &roots[0], &documents[1], &roots[1]);
    for (size_t i = 0; i < 2; i++) {
        is_equal &= !documents[i].is_exhausted && elements_error(&elements[i]) == RD_OK;
        document_close(&documents[i]);
        elements_free(&elements[i]);
    }
    return is_equal;
}

/* NULL: they are equal. */
static const char *difference(const struct transfer_key *source, const struct transfer_key *copy,
                              uint64_t now_ms, uint64_t error_ms) {
    const struct digest a = digest_of(source, now_ms + REPLAY_CLOCK_ERROR_MS + error_ms);
    const struct digest b = digest_of(copy, now_ms + REPLAY_CLOCK_ERROR_MS + error_ms);
    if (a.is_empty && b.is_empty) {
        return NULL;
    }
    if (source->payload.len == 0 || copy->payload.len == 0) {
        return copy->payload.len == 0 ? "only the source has it" : "only the cluster has it";
    }
    if (a.is_unreadable || b.is_unreadable ||
        (a.sum != b.sum && !are_equal_documents(source->payload, copy->payload))) {
        return "the values differ";
    }
    bool is_close = source->expires_ms + error_ms >= copy->expires_ms &&
                    copy->expires_ms + error_ms >= source->expires_ms;
    return is_close ? NULL : "the expiries differ";
}

/* ---- all keys -------------------------------------------------------------------------------- */

static struct transfer *cluster_transfer(const struct comparison *comparison) {
    return &comparison->cluster->sender.transfer;
}

static bool goes_on(const struct comparison *comparison) {
    return transfer_goes_on(cluster_transfer(comparison)) &&
           transfer_goes_on(&comparison->source->transfer);
}

static void add_names(struct comparison *comparison, const struct reply *names,
                      struct key_values *values) {
    for (size_t i = 0; i < names->count; i++) {
        key_values_add(values, cluster_transfer(comparison),
                       (struct source_key){comparison->db, names->items[i].text});
    }
}

/* The others have been compared already. */
static void add_missing_names(struct comparison *comparison, const struct reply *names,
                              struct key_values *values) {
    struct key_source *source = comparison->source;
    for (size_t i = 0; i < names->count; i++) {
        const struct resp_slice words[] = {resp_slice_text("EXISTS"), names->items[i].text};
        connection_send(source->connection, 2, words);
    }
    for (size_t i = 0; i < names->count; i++) {
        const struct reply *reply = connection_receive(source->connection);
        if (transfer_demand(&source->transfer, source->connection, reply, REPLY_INTEGER,
                            "EXISTS") &&
            reply->integer == 0) {
            key_values_add(values, cluster_transfer(comparison),
                           (struct source_key){comparison->db, names->items[i].text});
        }
    }
}

/* Another application may use the cluster's database, if the source has no keys in its own. */
static bool is_foreign(struct comparison *comparison) {
    struct key_source *source = comparison->source;
    if (comparison->replay != NULL) {
        return !replay_owns(comparison->replay, comparison->db);
    }
    const struct reply *size = connection_call(source->connection, "DBSIZE", NULL);
    return !transfer_demand(&source->transfer, source->connection, size, REPLY_INTEGER, "DBSIZE") ||
           (comparison->db != 0 && size->integer == 0);
}

static const struct reply *scan_cluster(struct comparison *comparison) {
    struct importer *cluster = comparison->cluster;
    if (comparison->db >= SLOT_COUNT || is_foreign(comparison)) {
        return NULL;
    }
    importer_select(cluster, comparison->db);
    return cluster->no_db[0] != 0
               ? NULL
               : transfer_scan(cluster_transfer(comparison), cluster->sender.connection,
                               &comparison->next_scan);
}

bool comparison_add_keys(struct comparison *comparison, struct key_values *values) {
    struct key_source *source = comparison->source;
    while (transfer_select_from(&source->transfer, source->connection, &comparison->db)) {
        comparison->next_scan = comparison->scan;
        const struct reply *names =
            comparison->scans_cluster
                ? scan_cluster(comparison)
                : transfer_scan(&source->transfer, source->connection, &comparison->next_scan);
        if (names != NULL) {
            (comparison->scans_cluster ? add_missing_names : add_names)(comparison, names, values);
        }
        if (names != NULL || !goes_on(comparison)) {
            return goes_on(comparison);
        }
        comparison->db += comparison->scans_cluster;
        comparison->scans_cluster = !comparison->scans_cluster;
        comparison->scan = (struct transfer_scan){0};
    }
    return false;
}

/* True if the user does without the key. A replay lists it when it tries to copy it. */
static bool skip_unsupported(struct comparison *comparison, const struct transfer_key *key,
                             struct key_facts *facts) {
    char reason[SENDER_REASON_BYTES];
    if (!comparison->cluster->skips_unsupported || !importer_lacks_type(key->payload, reason)) {
        return false;
    }
    if (comparison->replay == NULL) {
        transfer_list_key(cluster_transfer(comparison), key->db, key->name, reason);
    }
    facts->is_stale |= !facts->is_left_out;
    return true;
}

static void check_key(struct comparison *comparison, const struct transfer_key *source,
                      const struct transfer_key *copy, uint64_t now_ms) {
    char line[SENDER_REASON_BYTES];
    const struct source_key key = {source->db, source->name};
    struct key_table *table = comparison->replay == NULL ? NULL : &comparison->replay->keys;
    struct key_facts facts = table == NULL ? (struct key_facts){0} : key_table_get(table, key);
    const char *reason =
        facts.is_stale || (copy->payload.len == 0 && skip_unsupported(comparison, source, &facts))
            ? NULL
            : difference(source, copy, now_ms,
                         comparison->source->has_times ? 0 : RELATIVE_ERROR_MS);
    comparison->keys++;
    if (reason != NULL && comparison->suspects_writers && table != NULL && !table->has_overflowed &&
        facts.written_ms == 0 && !facts.is_unsure) {
        transfer_list_key(cluster_transfer(comparison), key.db, key.name, reason);
        transfer_fail(cluster_transfer(comparison),
                      "another client has written to the cluster, so it is no copy of the source. "
                      "The standard output lists the first such keys. Stop that client, and import "
                      "again with --flush");
    } else if (reason != NULL) {
        snprintf(line, sizeof line, "%s%s", reason,
                 comparison->is_automatic ? ", so it is copied again" : "");
        transfer_list_key(cluster_transfer(comparison), key.db, key.name, line);
        comparison->differences++;
        facts.is_stale = true;
    }
    if (table != NULL) {
        facts.written_ms = 0;
        facts.large_kb = key_table_large_kb(source->payload);
        key_table_set(table, key, facts);
    }
}

void comparison_check(struct comparison *comparison, const struct key_values *values) {
    struct transfer *transfer = cluster_transfer(comparison);
    struct key_values copies = {0};
    for (size_t i = 0; i < values->count; i++) {
        key_values_add(&copies, transfer,
                       (struct source_key){values->keys[i].db, values->keys[i].name});
    }
    bool is_read = key_values_read_cluster(&copies, comparison->cluster);
    uint64_t now_ms = copies.now_ms > values->now_ms ? copies.now_ms : values->now_ms;
    for (size_t i = 0; is_read && i < values->count; i++) {
        check_key(comparison, &values->keys[i], &copies.keys[i], now_ms);
    }
    comparison->scan = is_read ? comparison->next_scan : comparison->scan;
    key_values_free(&copies);
}

/* ---- libraries ------------------------------------------------------------------------------- */

struct library_check {
    struct transfer transfer; /* first */
    struct importer *cluster;
    bool differs;
};

static void check_library(struct transfer *transfer, struct resp_slice code) {
    struct library_check *check = (struct library_check *)transfer;
    check->differs |= importer_find_library(check->cluster, code) != IMPORTER_LIBRARY_SAME;
}

bool comparison_end(struct comparison *comparison) {
    struct transfer *transfer = cluster_transfer(comparison);
    struct library_check check = {.transfer = {.take_library = check_library},
                                  .cluster = comparison->cluster};
    if (!comparison->is_automatic) {
        transfer_libraries_from(&check.transfer, comparison->source->connection);
    }
    const char *error = transfer_goes_on(transfer) ? check.transfer.error : transfer->error;
    if (error[0] != 0) {
        transfer_say(transfer,
                     "The comparison is incomplete: %" PRIu64 " of %" PRIu64
                     " keys differ, and the functions could not be listed. The users on both sides "
                     "need +function|list. %s",
                     comparison->differences, comparison->keys, error);
        return false;
    }
    struct replay *replay = comparison->replay;
    if (check.differs) {
        transfer_say(transfer, "The libraries of functions differ.");
        comparison->differences++;
        if (replay != NULL) {
            replay->needs_snapshot = true;
        }
    }
    transfer_say(transfer, "Compared %" PRIu64 " keys. Differences: %" PRIu64 ".%s",
                 comparison->keys, comparison->differences,
                 comparison->differences > 0 && comparison->replay != NULL
                     ? " The keys that are listed are copied again."
                     : "");
    return true;
}
