/* Deltas of strings from release 0.5.0. See delta.h.
 *
 * Encoding, integers as varints unless said otherwise:
 *   format byte 16
 *   the dot of the old value
 *   length and encoding of the new object, with an empty string as its only value
 *   length of the new value; its checksum, 8 bytes
 *   runs, up to the end: how many bytes stay, how many new ones follow, the new ones
 *
 * Bytes keep their offsets. Behind its end the old value counts as zeros, as it does for SETBIT. */
#include "replication/values/delta.h"

#include <assert.h>
#include <string.h>

#include "base/bounds.h"
#include "base/hash.h"
#include "replication/version/codec.h"

#define STRING_FORMAT 16
#define MOST_BYTES ((uint64_t)512 << 20) /* of a value: the most that max-object-size can be */

bool delta_is(struct resp_slice bytes) {
    return bytes.len > 0 && bytes.data[0] == STRING_FORMAT;
}

/* The value of an object that is one string and nothing else; else NULL. */
static const struct blob *only_string(const struct object *object) {
    return object->count == 1 && object_is_plain(object) ? object->siblings[0].value : NULL;
}

struct string_delta {
    struct dot old;
    struct resp_slice emptied, runs;
    uint64_t len, sum; /* of the new value */
};

static enum rd_err take_apart(struct resp_slice bytes, struct string_delta *out) {
    size_t at = 1;
    if (!delta_is(bytes) || dot_read(bytes.data, bytes.len, &at, &out->old) != RD_OK)
        return RD_EPROTO;
    struct resp_slice rest = bytes_from(bytes, at);
    if (!take_string(&rest, &out->emptied) || !take_number(&rest, &out->len) ||
        out->len > MOST_BYTES || !take_word(&rest, &out->sum))
        return RD_EPROTO;
    out->runs = rest;
    return RD_OK;
}

/* The string that has `dot`; NULL: there is none. */
static const struct blob *find_string(const struct object *object, const struct dot *dot) {
    for (uint32_t i = 0; object_is_plain(object) && i < object->count; i++)
        if (dot_compare(&object->siblings[i].dot, dot) == 0)
            return object->siblings[i].value;
    return NULL;
}

/* Fills `value` with the old bytes and the new ones. Errors: RD_EPROTO, RD_EAGAIN. */
static enum rd_err fill(struct blob *value, const struct blob *old,
                        const struct string_delta *delta) {
    size_t kept = least(old->len, value->len), offset = 0;
    assert(value->len == delta->len);
    memcpy(value->bytes, old->bytes, kept);
    memset(value->bytes + kept, 0, value->len - kept);
    for (struct resp_slice rest = delta->runs; rest.len > 0;) {
        uint64_t stay;
        struct resp_slice run;
        if (!take_number(&rest, &stay) || !take_string(&rest, &run) || stay > value->len - offset ||
            run.len > value->len - offset - stay)
            return RD_EPROTO;
        memcpy(value->bytes + offset + stay, run.data, run.len);
        offset += (size_t)stay + run.len;
    }
    return hash_xxh64(value->bytes, value->len, 0) == delta->sum ? RD_OK : RD_EAGAIN;
}

/* Gives `emptied` its value, with room around it, so that encoding need not copy it again. */
static enum rd_err refill(struct object *emptied, const struct blob *old,
                          const struct string_delta *delta) {
    struct blob *value;
    if (only_string(emptied) == NULL)
        return RD_EPROTO;
    enum rd_err err = blob_alloc_roomy((size_t)delta->len, &value);
    if (err != RD_OK)
        return err;
    blob_unref(emptied->siblings[0].value);
    emptied->siblings[0].value = value;
    return fill(value, old, delta);
}

enum rd_err delta_patch(const struct object *old, struct resp_slice delta, struct object *out) {
    struct string_delta parts;
    struct object made;
    if (take_apart(delta, &parts) != RD_OK)
        return RD_EPROTO;
    const struct blob *value = find_string(old, &parts.old);
    if (value == NULL)
        return RD_EAGAIN;
    enum rd_err err = object_decode(parts.emptied.data, parts.emptied.len, &made);
    if (err != RD_OK)
        return err == RD_ENOMEM ? err : RD_EPROTO;
    err = refill(&made, value, &parts);
    if (err == RD_OK)
        *out = made;
    else
        object_free(&made);
    return err;
}
