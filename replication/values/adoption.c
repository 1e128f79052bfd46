/* What becomes of objects on old disks. See adoption.h. */
#include "replication/values/adoption.h"

#include "replication/values/hint.h"
#include "replication/values/object_elements.h"

#define HEAD_BYTES (NODE_ID_BYTES + 1) /* the id, and whether it is wanted */

static enum rd_err append_hinted(const struct blob *row, struct buf *out) {
    struct hint_owed owed;
    struct object object;
    enum rd_err err = hint_decode(row->bytes, row->len, &owed, &object);
    if (err == RD_OK) {
        err = object_encode(&object, out);
        object_free(&object);
    }
    return err;
}

enum rd_err adoption_pack(const struct node_id *from, bool wanted, bool is_hint,
                          const struct blob *row, struct buf *out) {
    uint8_t head[HEAD_BYTES];
    memcpy(head, from->bytes, NODE_ID_BYTES);
    head[NODE_ID_BYTES] = wanted;
    enum rd_err err = buf_append(out, head, sizeof head);
    if (err != RD_OK) {
        return err;
    }
    return is_hint ? append_hinted(row, out) : buf_append(out, row->bytes, row->len);
}

static bool is_outline(const struct object *object) {
    return object->collection != NULL && object->collection->form == COLLECTION_OUTLINE;
}

enum rd_err adoption_unpack(struct resp_slice packed, struct adoption_args *out) {
    *out = (struct adoption_args){0};
    if (packed.len < HEAD_BYTES || packed.data[NODE_ID_BYTES] > 1) {
        return RD_EPROTO;
    }
    memcpy(out->from.bytes, packed.data, NODE_ID_BYTES);
    out->wanted = packed.data[NODE_ID_BYTES] != 0;
    const enum rd_err err =
        object_decode(packed.data + HEAD_BYTES, packed.len - HEAD_BYTES, &out->object);
    if (err == RD_OK && object_has_nodes(&out->object) && !is_outline(&out->object)) {
        object_free(&out->object);
        return RD_EPROTO;
    }
    return err;
}

/* True if merging `old` would add a sibling. */
static bool adds(const struct object *known, const struct object *old) {
    for (uint32_t i = 0; i < old->count; i++) {
        if (!version_covers(&known->version, &old->siblings[i].dot)) {
            return true;
        }
    }
    return false;
}

/* True if the collection of `old` has writes that `known` lacks, in the range that it is about. */
static bool adds_writes(const struct object *known, const struct object *old) {
    struct collection *copy = NULL;
    if (old->collection == NULL) {
        return false;
    }
    const bool covers =
        object_collection(known, &copy) == RD_OK && collection_covers(copy, old->collection);
    collection_unref(copy);
    return !covers;
}

/* True if it has elements, or a counter. */
static bool is_composite(const struct object *object) {
    return !object_is_plain(object) && (object->count > 0 || object_has_value(object));
}

static bool has_same_elements(const struct object *known, const struct object *old) {
    return known->collection != NULL &&
           known->collection->summary.digest == old->collection->summary.digest;
}

enum adoption adoption_judge(const struct object *known, const struct adoption_args *args,
                             bool remembers) {
    const struct object *old = &args->object;
    if (is_outline(old)) {
        return has_same_elements(known, old) ? ADOPTION_KNOWN : ADOPTION_CHANGED;
    }
    const bool has_new_writes = adds_writes(known, old);
    const bool adds_any = adds(known, old) || (has_new_writes && object_has_value(old));
    if (object_is_empty(known) && !remembers && !args->wanted) {
        return adds_any ? ADOPTION_UNSURE : ADOPTION_KNOWN;
    }
    if (version_descends(&known->version, &old->version) &&
        known->deleted_stamp >= old->deleted_stamp) {
        return has_new_writes ? ADOPTION_TAKEN : ADOPTION_KNOWN; /* a further piece fills a gap */
    }
    /* A shrunk vector may not say any more that a sibling has gone: the newest deletion does. */
    if (version_descends(&old->version, &known->version) &&
        old->deleted_stamp >= known->deleted_stamp) {
        return ADOPTION_TAKEN;
    }
    if (adds_any && !object_is_plain(old) && is_composite(known)) {
        return args->wanted ? ADOPTION_TAKEN : ADOPTION_CHANGED;
    }
    return adds_any ? ADOPTION_LATER : ADOPTION_KNOWN;
}
