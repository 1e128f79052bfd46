/* The value of a key in a backup; see key_value.h.
 *
 * The checksum of a hash, set, sorted set or list is a sum over its elements, so that these can be
 * read a part at a time. That of any other value is the hash of its payload. */
#include "tools/restore/key_value.h"

#include "base/hash.h"
#include "exec/types/rdb/rdb_collection.h"
#include "exec/types/rdb/rdb_string.h"
#include "replication/values/counter.h"
#include "replication/values/stream/stream.h"
#include "tools/transfer/pieces.h"

#define KEPT_BYTES ((size_t)1 << 20)
#define ELEMENT_OVERHEAD_BYTES 64

static bool is_summed(enum kind kind) {
    return kind >= KIND_HASH && kind <= KIND_LIST;
}

static uint64_t hash_of(struct resp_slice bytes, uint64_t seed) {
    return hash_xxh64(bytes.data, bytes.len, seed);
}

/* The names of a list's elements are positions, which clients do not see. */
static void add_elements(struct key_value *value, const struct elements *elements) {
    for (uint32_t i = 0; i < elements_count(elements); i++) {
        const struct element *element = elements_at(elements, i);
        const uint64_t seed = elements->kind == KIND_LIST
                                  ? value->summary.length
                                  : hash_of(element->name, element->expires_ms);
        value->summary.checksum += hash_of(element->value, seed);
        value->summary.length++;
        value->bytes += element->name.len + element->value.len + ELEMENT_OVERHEAD_BYTES;
        value->expiring_fields += element->expires_ms != 0;
    }
}

/* For elements that are all of the key. */
static enum rd_err dump(struct key_value *value, struct elements *elements) {
    const enum kind kind = elements->kind;
    const bool has_pieces = kind != KIND_JSON && kind != KIND_BLOOM;
    value->is_large = has_pieces && elements_count(elements) > PIECE_ELEMENTS;
    if (value->is_large && is_summed(kind)) {
        return RD_OK;
    }
    const enum rd_err err = rdb_dump_elements(elements, &value->payload);
    if (err == RD_OK && !is_summed(kind)) {
        value->summary.checksum = hash_of(resp_slice_of(&value->payload), 0);
        value->summary.length = kind == KIND_STREAM ? stream_length(elements) : 0;
    }
    value->is_large |= err == RD_OK && pieces_are_due(resp_slice_of(&value->payload));
    if (value->is_large) {
        buf_reset(&value->payload, KEPT_BYTES);
    }
    return err;
}

static enum rd_err read_parts(struct key_value *value) {
    struct element_parts rest = value->parts; /* borrows all */
    enum rd_err err = RD_OK;
    if (element_parts_remain(&rest)) {
        value->summary =
            (struct key_summary){.exists = true, .kind = rest.kind, .expires_ms = rest.expires_ms};
    }
    while (err == RD_OK && element_parts_remain(&rest)) {
        struct elements elements;
        err = element_parts_next(&rest, &elements);
        value->is_large |= element_parts_remain(&rest);
        if (err == RD_OK) {
            add_elements(value, &elements);
            err = value->is_large ? RD_OK : dump(value, &elements);
        }
        elements_free(&elements);
    }
    return err;
}

static void reset(struct key_value *value) {
    element_parts_free(&value->parts);
    buf_reset(&value->payload, KEPT_BYTES);
    *value = (struct key_value){.payload = value->payload};
}

enum rd_err key_value_take_parts(struct key_value *value, struct element_parts *parts) {
    reset(value);
    value->parts = *parts;
    *parts = (struct element_parts){0};
    return read_parts(value);
}

enum rd_err key_value_read(struct key_value *value, struct object *object,
                           struct tree_reader *reader, uint64_t now_ms) {
    reset(value);
    enum rd_err err = counter_fold_string(object, now_ms);
    const struct sibling *winner = object_winner(object, now_ms);
    if (err != RD_OK || winner == NULL) {
        return err;
    }
    if (winner->kind != KIND_STRING) {
        err = element_parts_open(object->collection, reader, now_ms, &value->parts);
        return err == RD_OK ? read_parts(value) : err;
    }
    err = rdb_dump(winner->value->bytes, winner->value->len, &value->payload);
    value->bytes = winner->value->len;
    value->summary = (struct key_summary){.exists = true,
                                          .kind = KIND_STRING,
                                          .length = winner->value->len,
                                          .expires_ms = winner->expires_ms,
                                          .checksum = hash_of(resp_slice_of(&value->payload), 0)};
    return err;
}

void key_value_free(struct key_value *value) {
    reset(value);
    buf_free(&value->payload);
}

bool key_value_equal(const struct key_summary *a, const struct key_summary *b) {
    return a->exists == b->exists && a->kind == b->kind && a->length == b->length &&
           a->expires_ms == b->expires_ms && a->checksum == b->checksum;
}

enum rd_err key_value_checksum(enum kind kind, struct resp_slice payload, uint64_t *out) {
    struct key_value value = {0};
    struct elements elements;
    if (!is_summed(kind)) {
        *out = hash_of(payload, 0);
        return RD_OK;
    }
    elements_init(&elements, KIND_STRING, 0);
    const enum rd_err err = rdb_restore_elements(payload, TRANSFER_MOST_STRING_BYTES, &elements);
    if (err == RD_OK) {
        add_elements(&value, &elements);
        *out = value.summary.checksum;
    }
    elements_free(&elements);
    return err;
}
