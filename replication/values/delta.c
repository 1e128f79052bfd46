/* Deltas of strings. See delta.h.
 *
 * Encoding, integers as varints unless said otherwise:
 *   format byte 16
 *   the dot of the old value
 *   length and encoding of the new object, with an empty string as its only value
 *   length of the new value; its checksum, 8 bytes
 *   runs, up to the end: how many bytes stay, how many new ones follow, the new ones
 *
 * Bytes keep their places. Behind its end the old value counts as zeros, as it does for SETBIT. */
#include "replication/values/delta.h"

#include <assert.h>
#include <string.h>

#include "base/bounds.h"
#include "base/hash.h"
#include "replication/version/codec.h"

#define STRING_FORMAT 16
#define CHECKSUM_BYTES 8
#define MOST_BYTES ((uint64_t)512 << 20) /* of a value: the most that max-object-size can be */
#define STRIDE 4096                      /* bytes that are compared at once while they stay */
#define GRAIN 32                         /* a run of new bytes is made of such pieces */

bool delta_is(struct resp_slice bytes) {
    return bytes.len > 0 && bytes.data[0] == STRING_FORMAT;
}

/* The value of an object that is one string and nothing else; else NULL. */
static const struct blob *only_string(const struct object *object) {
    return object->count == 1 && object_is_plain(object) ? object->siblings[0].value : NULL;
}

/* ---- making one ------------------------------------------------------------------------------ */

/* True if up to `len` bytes of `now`, from `at` on, are as before; `len` is at most STRIDE. */
static bool stays(const struct blob *old, const struct blob *now, size_t at, size_t len) {
    static const uint8_t zeros[STRIDE];
    assert(len <= STRIDE && at < now->len);
    len = least(len, now->len - at);
    size_t shared = at < old->len ? least(len, old->len - at) : 0;
    return (shared == 0 || memcmp(old->bytes + at, now->bytes + at, shared) == 0) &&
           memcmp(zeros, now->bytes + at + shared, len - shared) == 0;
}

/* Goes on from `at` in steps of `step` bytes while these stay, or while they do not. */
static size_t pass(const struct blob *old, const struct blob *now, size_t at, size_t step,
                   bool staying) {
    while (at < now->len && stays(old, now, at, step) == staying)
        at += step;
    return least(at, now->len);
}

/* Errors: RD_ETOOBIG (the delta would be longer than half of `now`), RD_ENOMEM. */
static enum rd_err put_runs(const struct blob *old, const struct blob *now, struct buf *out) {
    enum rd_err err = RD_OK;
    for (size_t at = 0; err == RD_OK;) {
        size_t from = pass(old, now, pass(old, now, at, STRIDE, true), GRAIN, true);
        size_t to = pass(old, now, from, GRAIN, false);
        if (from == to)
            break;
        if (buf_len(out) + (to - from) > now->len / 2)
            return RD_ETOOBIG;
        err = append_number(out, from - at);
        if (err == RD_OK)
            err = append_string(out, (struct resp_slice){now->bytes + from, to - from});
        at = to;
    }
    return err;
}

/* The encoding of `object`, which is one string, with an empty value in the place of its own. */
static enum rd_err encode_emptied(const struct object *object, struct blob **out) {
    assert(only_string(object) != NULL);
    struct object emptied = *object;
    struct sibling sibling = object->siblings[0];
    enum rd_err err = blob_new(NULL, 0, &sibling.value);
    if (err != RD_OK)
        return err;
    emptied.siblings = &sibling;
    err = object_encode_blob(&emptied, out);
    blob_unref(sibling.value);
    return err;
}

/* Puts all that comes before the runs in front of them. */
static enum rd_err finish(const struct dot *old, const struct object *to, const struct buf *runs,
                          struct blob **out) {
    const struct blob *value = to->siblings[0].value;
    struct blob *emptied, *delta;
    enum rd_err err = encode_emptied(to, &emptied);
    if (err != RD_OK)
        return err;
    size_t room = 1 + DOT_MAX_BYTES + (size_t)2 * VARINT_MAX_BYTES + CHECKSUM_BYTES;
    err = blob_alloc(room + emptied->len + buf_len(runs), &delta);
    if (err == RD_OK) {
        uint8_t *at = delta->bytes;
        *at++ = STRING_FORMAT;
        at += dot_write(old, at);
        at += varint_write(at, emptied->len);
        memcpy(at, emptied->bytes, emptied->len);
        at += emptied->len;
        at += varint_write(at, value->len);
        bytes_put_u64(at, hash_xxh64(value->bytes, value->len, 0));
        at += CHECKSUM_BYTES;
        if (buf_len(runs) > 0)
            memcpy(at, buf_data(runs), buf_len(runs));
        assert((size_t)(at - delta->bytes) <= room + emptied->len);
        blob_shorten(delta, (size_t)(at - delta->bytes) + buf_len(runs));
        *out = delta;
    }
    blob_unref(emptied);
    return err;
}

struct blob *delta_make(const struct object *from, const struct object *to) {
    const struct blob *now = only_string(to);
    if (now == NULL || now->len < DELTA_LEAST_STRING_BYTES || from->count == 0 ||
        !object_is_plain(from) || from->siblings[0].value == NULL)
        return NULL;
    struct buf runs = {0};
    struct blob *delta = NULL;
    if (put_runs(from->siblings[0].value, now, &runs) == RD_OK)
        (void)finish(&from->siblings[0].dot, to, &runs, &delta);
    buf_free(&runs);
    return delta;
}

/* ---- applying it ----------------------------------------------------------------------------- */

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
    size_t kept = least(old->len, value->len), place = 0;
    assert(value->len == delta->len);
    memcpy(value->bytes, old->bytes, kept);
    memset(value->bytes + kept, 0, value->len - kept);
    for (struct resp_slice rest = delta->runs; rest.len > 0;) {
        uint64_t stay;
        struct resp_slice run;
        if (!take_number(&rest, &stay) || !take_string(&rest, &run) || stay > value->len - place ||
            run.len > value->len - place - stay)
            return RD_EPROTO;
        memcpy(value->bytes + place + stay, run.data, run.len);
        place += (size_t)stay + run.len;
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
