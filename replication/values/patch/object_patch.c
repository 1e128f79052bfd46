/* Patches between objects. See object_patch.h.
 *
 * A collection lies in its row. That of a string is encoded again, which copies no large value. */
#include "replication/values/patch/object_patch.h"

#include "replication/values/patch/delta_patch.h"
#include "replication/values/patch/row_patch.h"
#include "replication/values/patch/tree_patch.h"
#include "replication/version/patch_steps.h"

#define DELTA_FORMAT 17 /* no object begins so */

static bool has_strings(const struct object *object) {
    return object->count > 0 && object->collection == NULL;
}

/* True if the write has left a value as it was, as EXPIRE does. */
static bool keeps_value(const struct object *old, const struct object *now) {
    for (uint32_t i = 0; i < now->count; i++) {
        const struct sibling *at = &now->siblings[i];
        if (sibling_is_value(at) && version_covers(&old->version, &at->dot))
            return true;
    }
    return false;
}

struct blob *object_patch_make(const struct object *old, const struct object *now,
                               const struct blob *row) {
    if (row->len < ROW_PATCH_LEAST_BYTES)
        return NULL;
    if (now->collection != NULL) {
        const struct blob *head = object_collection_row(old);
        return head != NULL ? tree_patch_make(TREE_ROW_OBJECT, head, row) : NULL;
    }
    struct blob *old_row = NULL, *patch = NULL;
    if (has_strings(old) && (row_patch_pays(row) || keeps_value(old, now)) &&
        object_encode_blob(old, &old_row) == RD_OK)
        patch = row_patch_compare(old_row, row);
    blob_unref(old_row);
    return patch;
}

static enum rd_err patch_collection(const struct object *old, struct resp_slice patch,
                                    struct blob **row, struct object *out) {
    const struct blob *head = object_collection_row(old);
    const enum rd_err err = head != NULL ? row_patch_apply(head, patch, row) : RD_EAGAIN;
    return err == RD_OK ? object_decode_replicated(*row, out) : err;
}

static enum rd_err patch_string(const struct object *old, struct resp_slice patch,
                                struct blob **row, struct object *out) {
    struct blob *old_row = NULL;
    struct object made;
    enum rd_err err = object_encode_blob(old, &old_row);
    if (err == RD_OK)
        err = row_patch_apply(old_row, patch, row);
    blob_unref(old_row);
    if (err == RD_OK)
        err = object_decode_blob(*row, false, &made);
    if (err != RD_OK)
        return err;
    if (!has_strings(&made)) {
        object_free(&made);
        return RD_EAGAIN;
    }
    *out = made;
    return RD_OK;
}

enum rd_err object_patch_apply(const struct object *old, struct resp_slice patch, struct blob **row,
                               struct object *out) {
    struct blob *made = NULL;
    const enum rd_err err = has_strings(old) ? patch_string(old, patch, &made, out)
                                             : patch_collection(old, patch, &made, out);
    if (err != RD_OK) {
        blob_unref(made);
        return err == RD_ENOMEM ? err : RD_EAGAIN;
    }
    *row = made;
    return RD_OK;
}

/* ---- in plain writes ------------------------------------------------------------------------- */

struct blob *object_patch_to_delta(const struct blob *patch) {
    struct blob *delta = NULL;
    if (patch == NULL || blob_alloc(1 + (size_t)patch->len, &delta) != RD_OK)
        return NULL;
    delta->bytes[0] = DELTA_FORMAT;
    memcpy(delta->bytes + 1, patch->bytes, patch->len);
    return delta;
}

bool object_patch_is_delta(struct resp_slice bytes) {
    return (bytes.len > 0 && bytes.data[0] == DELTA_FORMAT) || delta_patch_is(bytes);
}

enum rd_err object_patch_apply_delta(const struct object *old, const struct tree_access *access,
                                     struct resp_slice delta, struct object *out) {
    struct blob *row = NULL;
    enum rd_err err = RD_EAGAIN;
    if (!object_patch_is_delta(delta))
        return RD_EPROTO;
    if (delta_patch_is(delta)) {
        err = delta_patch_apply(old, access, delta, &row);
        if (err == RD_OK)
            err = object_decode_blob(row, false, out);
    } else if (has_strings(old)) {
        err = object_patch_apply(old, bytes_from(delta, 1), &row, out);
    }
    blob_unref(row);
    return err == RD_OK || err == RD_ENOMEM ? err : RD_EAGAIN;
}
