/* The decoders of objects and of hints, which end with one: whatever they accept is sound and encodes
 * to the very same bytes, but for rows of release 0.2.0 with elements: they encode to an equal
 * object. Merging an object is a join. The last 8 bytes of the input are replaced by the right
 * checksum, otherwise nothing would get past it. */
#include "replication/values/hint.h"
#include "replication/values/object.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/hash.h"
#include "compat/old_row.h"
#include "replication/collection/collection.h"
#include "replication/values/object_elements.h"
#include "replication/values/patch/object_patch.h"
#include "replication/version/patch_steps.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool is_translated(const uint8_t *bytes, size_t len) {
    return old_row_has_elements((struct resp_slice){bytes, len});
}

static void must_encode_to(const struct object *object, const uint8_t *bytes, size_t len) {
    struct buf buf = {0};
    enum rd_err err = object_encode(object, &buf);
    assert(err == RD_OK);
    bool same = buf_len(&buf) == len && memcmp(buf_data(&buf), bytes, len) == 0;
    assert(same || is_translated(bytes, len));
    if (!same) {
        struct object again;
        err = object_decode(buf_data(&buf), buf_len(&buf), &again);
        assert(err == RD_OK && object_equal(&again, object));
        object_free(&again);
    }
    buf_free(&buf);
}

/* Merges the object with a part of itself: nothing may be gained or lost. */
static void must_absorb(const struct object *object, uint8_t choice) {
    struct object copy = {0};
    enum rd_err err = object_copy(object, &copy);
    assert(err == RD_OK);
    object_keep_newest(&copy);
    if (copy.collection != NULL) { /* a blank one means the same as none, and a merge drops it */
        object_set_collection(&copy, collection_ref(copy.collection));
    }
    struct object one = {0};
    err = object_copy(choice & 1 ? object : &copy, &one);
    assert(err == RD_OK);
    struct object_merge_result result;
    err = object_merge(&one, choice & 1 ? &copy : object, &result);
    assert(err == RD_OK && !result.dot_clash);
    object_check(&one);
    assert(object_equal(&one, &copy)); /* what a copy with the same vector lacks was dropped */
    assert((object_digest(&one) == object_digest(object)) == object_equal(&one, object));
    object_free(&one);
    object_free(&copy);
}

static bool has_husks(const struct object *object) {
    bool any = false;
    for (uint32_t i = 0; i < object->count; i++) {
        any |= object->siblings[i].value == NULL;
    }
    return any;
}

/* Of strings with a lag or an origin only a single value is read in place. */
static bool has_lag_among_others(const struct object *object) {
    bool any = false;
    for (uint32_t i = 0; i < object->count; i++) {
        any |= object->siblings[i].lag_ms != 0 || object->siblings[i].origin != 0;
    }
    return any && (object->count > 1 || has_husks(object));
}

/* Nor does who decodes no siblings; but where there are husks, or elements, it has to be the whole object. */
static void must_have_past(const struct object *object, const uint8_t *bytes, size_t len) {
    struct object past;
    uint32_t siblings;
    uint64_t stamp;
    enum rd_err err = object_decode_past(bytes, len, &past, &siblings, &stamp);
    bool whole = object != NULL &&
                 (has_husks(object) || !object_is_plain(object) || has_lag_among_others(object));
    assert(object == NULL || whole ||
           (err == RD_OK && siblings == object->count &&
            version_equal(&past.version, &object->version)));
    assert(!whole || err == RD_EPROTO);
    if (err == RD_OK)
        object_free(&past);
}

static void must_have_string_past(const struct object *object, const uint8_t *bytes, size_t len) {
    struct object past;
    const bool is_string = object_decode_string_past(bytes, len, &past);
    if (object != NULL) {
        bool expected = object->count > 0 && object->collection == NULL && !has_husks(object);
        for (uint32_t i = 0; expected && i < object->count; i++)
            expected = object->siblings[i].kind == KIND_STRING;
        assert(is_string == expected);
        assert(!is_string || (version_equal(&past.version, &object->version) &&
                              past.deleted_stamp == object->deleted_stamp));
    }
    object_free(&past);
}

/* A glance reads nothing outside, and shows what a reader of the whole object sees. */
static void must_glance(const struct object *object, const uint8_t *bytes, size_t len) {
    struct object_glance glance;
    enum rd_err err = object_glance(bytes, len, len, &glance);
    if (object == NULL) {
        return;
    }
    const bool is_plain = object_is_plain(object); /* else it may be a renewed string */
    if ((!is_plain || has_lag_among_others(object)) && err == RD_EPROTO) {
        return;
    }
    const struct sibling *winner = object_winner(object, len);
    assert(err == RD_OK && glance.count == object->count - !is_plain);
    assert(glance.found == (winner != NULL));
    assert(winner == NULL || glance.value.len == winner->value->len);
}

static void try_hint(const uint8_t *bytes, size_t len) {
    struct hint_owed owed;
    struct object object;
    struct buf buf = {0};
    if (hint_decode(bytes, len, &owed, &object) != RD_OK) {
        return;
    }
    hint_check(&owed);
    object_check(&object);
    enum rd_err err = hint_encode(&owed, &object, &buf);
    assert(err == RD_OK);
    const struct blob lent = {.refs = 1, .len = len, .bytes = (uint8_t *)bytes};
    struct resp_slice row;
    err = hint_object_bytes(&lent, &row);
    assert(err == RD_OK);
    assert(is_translated(row.data, row.len) ||
           (buf_len(&buf) == len && memcmp(buf_data(&buf), bytes, len) == 0));
    buf_free(&buf);
    object_free(&object);
}

/* The object's first value serves as the steps of a delta of that object. */
static void try_delta(const struct object *object, const uint8_t *bytes, size_t len) {
    const struct blob *value = object->count > 0 ? object->siblings[0].value : NULL;
    struct blob *patch = NULL;
    struct object made;
    if (value == NULL || blob_alloc(PATCH_CHECKSUM_BYTES + value->len, &patch) != RD_OK) {
        return;
    }
    memcpy(patch->bytes, bytes + len - PATCH_CHECKSUM_BYTES, PATCH_CHECKSUM_BYTES);
    memcpy(patch->bytes + PATCH_CHECKSUM_BYTES, value->bytes, value->len);
    struct blob *delta = object_patch_to_delta(patch);
    assert(delta != NULL);
    if (object_patch_apply_delta(object, &TREE_ACCESS_ONE_LEAF,
                                 (struct resp_slice){delta->bytes, delta->len}, &made) == RD_OK) {
        object_check(&made);
        assert(made.collection == NULL);
        object_free(&made);
    }
    blob_unref(delta);
    blob_unref(patch);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct object object;
    try_hint(data, size);
    if (object_decode(data, size, &object) == RD_OK) { /* a seed of the corpus */
        object_check(&object);
        must_encode_to(&object, data, size);
        object_free(&object);
    }
    if (size < 8) {
        return 0;
    }
    uint8_t *bytes = malloc(size);
    assert(bytes != NULL);
    memcpy(bytes, data, size);
    uint64_t sum = hash_xxh64(bytes, size - 8, 0);
    for (unsigned i = 0; i < 8; i++) {
        bytes[size - 8 + i] = (uint8_t)(sum >> (56 - 8 * i));
    }
    try_hint(bytes, size);
    must_glance(NULL, bytes, size);
    must_have_past(NULL, bytes, size);
    must_have_string_past(NULL, bytes, size);
    uint64_t digest;
    bool has_digest = object_digest_of_row(bytes, size, &digest) == RD_OK;
    if (object_decode(bytes, size, &object) == RD_OK) {
        assert(has_digest && (digest == object_digest(&object) || is_translated(bytes, size)));
        object_check(&object);
        must_glance(&object, bytes, size);
        must_have_past(&object, bytes, size);
        must_have_string_past(&object, bytes, size);
        must_encode_to(&object, bytes, size);
        try_delta(&object, bytes, size);
        must_absorb(&object, data[size - 1]);
        object_free(&object);
    }
    free(bytes);
    return 0;
}
