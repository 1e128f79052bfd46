/* Patches of deltas. See delta_patch.h.
 *
 * Encoding (codec.h): a format byte, and bytes of the delta as a string. Then, for each value that
 * is left out: the name of its element as a string, its dot, and the bytes of the delta behind it
 * as a string. */
#include "replication/values/patch/delta_patch.h"

#include "replication/values/object_elements.h"
#include "replication/version/dot_codec.h"
#include "replication/version/patch_steps.h"

#define FORMAT 18 /* no object begins so, nor the patch of a string */

/* A short patch may name a long value many times. No frame would have had a longer delta. */
#define DELTA_MOST_BYTES ((size_t)1 << 30)

bool delta_patch_is(struct resp_slice bytes) {
    return bytes.len > 0 && bytes.data[0] == FORMAT;
}

/* ---- making one ------------------------------------------------------------------------------ */

/* A patch while it is written. After an error nothing more is appended. */
struct patch_writer {
    const struct version *known;
    const uint8_t *next; /* the first byte of the delta that is neither written nor left out */
    struct buf bytes;
    enum rd_err err;
};

static void add_string(struct patch_writer *writer, struct resp_slice string) {
    if (writer->err == RD_OK)
        writer->err = append_string(&writer->bytes, string);
}

static void leave_out_known(struct patch_writer *writer, const struct btree_entry *element) {
    struct ormap_sibling sibling;
    uint8_t dot[DOT_MAX_BYTES];
    for (struct resp_slice rest = element->value; ormap_sibling_next(&rest, &sibling);) {
        if (sibling.value.len < ROW_PATCH_LEAST_BYTES + element->key.len ||
            sibling.increments > 0 || !version_covers(writer->known, &sibling.dot))
            continue;
        add_string(writer, bytes_between(writer->next, sibling.value.data));
        add_string(writer, element->key);
        if (writer->err == RD_OK)
            writer->err =
                buf_append(&writer->bytes, dot, (size_t)(put_dot(dot, &sibling.dot) - dot));
        writer->next = sibling.value.data + sibling.value.len;
    }
}

static void pass_parts(struct patch_writer *writer, const struct collection *delta) {
    struct arena arena = {0};
    struct resp_slice rest = collection_parts(delta), part;
    struct ormap_slices slices;
    while (writer->err == RD_OK && rest.len > 0 && take_string(&rest, &part)) {
        writer->err = ormap_slices_read(&arena, part, true, NULL, &slices);
        for (size_t i = 0; writer->err == RD_OK && i < slices.count; i++)
            for (size_t k = 0; k < slices.items[i].count; k++)
                leave_out_known(writer, &slices.items[i].elements[k]);
    }
    arena_free(&arena);
}

struct blob *delta_patch_make(struct blob *delta, const struct version *known) {
    const uint8_t format = FORMAT;
    struct patch_writer writer = {.known = known, .next = delta->bytes};
    struct object object; /* its collection lies in `delta` */
    struct blob *patch = NULL;
    if (delta->len < ROW_PATCH_LEAST_BYTES || object_decode_blob(delta, true, &object) != RD_OK)
        return NULL;
    writer.err = buf_append(&writer.bytes, &format, sizeof format);
    if (object_is_delta(&object))
        pass_parts(&writer, object.collection);
    if (writer.next != delta->bytes) {
        add_string(&writer, bytes_between(writer.next, delta->bytes + delta->len));
        if (writer.err == RD_OK && buf_len(&writer.bytes) <= delta->len / 2)
            (void)blob_new(buf_data(&writer.bytes), buf_len(&writer.bytes), &patch);
    }
    buf_free(&writer.bytes);
    object_free(&object);
    return patch;
}

/* ---- applying it ----------------------------------------------------------------------------- */

/* Reads the name and the dot at `*rest`, and finds their value. */
static enum rd_err take_value(const struct btree *tree, struct resp_slice *rest,
                              struct resp_slice *out) {
    struct resp_slice name, siblings;
    struct ormap_sibling sibling;
    struct dot dot;
    if (!take_string(rest, &name) || !take_dot(rest, &dot))
        return RD_ENOTFOUND;
    const enum rd_err err = btree_find(tree, name, &siblings);
    if (err != RD_OK)
        return err;
    while (ormap_sibling_next(&siblings, &sibling)) {
        if (dot_compare(&sibling.dot, &dot) == 0) {
            *out = sibling.value;
            return RD_OK;
        }
    }
    return RD_ENOTFOUND;
}

/* Goes through the patch, and adds up `*len`. Writes the delta to `to`, unless that is NULL. */
static enum rd_err expand(const struct btree *tree, struct resp_slice rest, uint8_t *to,
                          size_t *len) {
    bool lacks_nodes = false; /* it goes on, so that one attempt asks for all of them */
    *len = 0;
    for (;;) {
        struct resp_slice given, value = {0};
        if (!take_string(&rest, &given))
            return RD_ENOTFOUND;
        const bool is_last = rest.len == 0;
        const enum rd_err err = is_last ? RD_OK : take_value(tree, &rest, &value);
        lacks_nodes |= err == RD_EAGAIN;
        if (err != RD_OK && err != RD_EAGAIN)
            return err;
        if (to != NULL)
            to = put_bytes(put_bytes(to, given), value);
        *len += given.len + value.len;
        if (*len > DELTA_MOST_BYTES)
            return RD_ENOTFOUND;
        if (is_last)
            return lacks_nodes ? RD_EAGAIN : RD_OK;
    }
}

enum rd_err delta_patch_apply(const struct object *old, const struct tree_access *access,
                              struct resp_slice patch, struct blob **out) {
    struct collection_reader reader;
    struct blob *delta = NULL;
    size_t len;
    if (!delta_patch_is(patch) || old->collection == NULL ||
        old->collection->form != COLLECTION_COPY)
        return RD_ENOTFOUND;
    collection_read(old->collection, access, &reader);
    const struct btree *tree = &reader.trees[TREE_ELEMENTS];
    enum rd_err err = expand(tree, bytes_from(patch, 1), NULL, &len);
    if (err == RD_OK)
        err = blob_alloc(len, &delta);
    if (err == RD_OK)
        err = expand(tree, bytes_from(patch, 1), delta->bytes, &len);
    if (err != RD_OK) {
        blob_unref(delta);
        return err;
    }
    *out = delta;
    return RD_OK;
}
