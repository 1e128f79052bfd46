/* Translating old rows. See translate.h. */
#include "compat/translate.h"

#include "base/hash.h"
#include "compat/hidden.h"
#include "compat/old_counter.h"
#include "compat/page_key.h"
#include "replication/collection/collection.h"
#include "replication/collection/ormap/ormap_bytes.h"

/* What values/object_codec.c decodes: a row like one of OLD_FORMAT_KINDS, with a collection before
 * its checksum. */
#define FORMAT_COLLECTION 7
#define MOST_STRINGS 65536
#define SIBLING_MAX_BYTES (1 + 8 + 5 * VARINT_MAX_BYTES) /* beside its value */

/* Names that begin like this were the server's own; a tag follows (hidden.h). */
static const uint8_t reserved[] = {0xff, 0xff, 0,   'r', 'e',  'd', 'y',  'n',
                                   'a',  'm',  'o', 0,   0xfe, 1,   0xfd, 2};

struct keyed {
    struct resp_slice key;
    const struct old_sibling *sibling;
};

struct translation {
    struct arena arena;
    struct old_row row;
    struct old_floors floors;
    struct keyed *elements; /* by key, and then by dot */
    size_t count;
    bool is_husk; /* all elements are */
};

/* ---- elements -------------------------------------------------------------------------------- */

static bool is_reserved(const struct old_sibling *sibling) {
    return page_kind_is_paged(sibling->kind) && sibling->name.len > sizeof reserved &&
           memcmp(sibling->name.data, reserved, sizeof reserved) == 0 &&
           (sibling->name.data[sizeof reserved] == HIDDEN_MARKER ||
            sibling->name.data[sizeof reserved] == HIDDEN_LINK);
}

static struct resp_slice key_of(struct arena *arena, const struct old_sibling *sibling) {
    if (!is_reserved(sibling))
        return element_key_new(arena, sibling->kind, sibling->name);
    const uint8_t *tag = sibling->name.data + sizeof reserved;
    return hidden_key_new(arena, sibling->kind, *tag,
                          bytes_between(tag + 1, sibling->name.data + sibling->name.len));
}

static int by_key(const void *left, const void *right) {
    const struct keyed *a = left, *b = right;
    const int order = resp_slice_compare(a->key, b->key);
    return order != 0 ? order : dot_compare(&a->sibling->dot, &b->sibling->dot);
}

/* Husks beside other elements are left out: they have no names, and can never be read again. */
static enum rd_err sort_elements(struct translation *job) {
    const struct old_sibling *first = job->row.siblings, *end = first + job->row.count;
    job->elements = arena_calloc(&job->arena, job->row.count, sizeof *job->elements);
    if (job->elements == NULL)
        return RD_ENOMEM;
    job->is_husk = true;
    for (const struct old_sibling *at = first; at < end; at++)
        job->is_husk &= !kind_is_collection(at->kind) || at->is_husk;
    for (const struct old_sibling *at = first; at < end; at++) {
        if (!kind_is_collection(at->kind) || at->is_husk != job->is_husk)
            continue;
        job->elements[job->count] = (struct keyed){key_of(&job->arena, at), at};
        if (job->elements[job->count++].key.data == NULL)
            return RD_ENOMEM;
    }
    qsort(job->elements, job->count, sizeof *job->elements, by_key);
    for (size_t i = 1; i < job->count; i++)
        if (by_key(&job->elements[i - 1], &job->elements[i]) == 0)
            return RD_EPROTO;
    return job->count > 0 ? RD_OK : RD_EPROTO;
}

static struct ormap_sibling sibling_of(const struct old_sibling *old) {
    return (struct ormap_sibling){.dot = old->dot,
                                  .stamp = old->stamp,
                                  .expires_ms = old->expires_ms,
                                  .key_expires_ms = old->key_expires_ms,
                                  .value = is_reserved(old) ? (struct resp_slice){0} : old->value};
}

static enum rd_err encode_name(struct translation *job, const struct keyed *first, size_t count,
                               struct resp_slice *out) {
    if (count == 1 && !first->sibling->is_part) {
        const struct ormap_sibling only = sibling_of(first->sibling);
        return ormap_siblings_encode(&job->arena, &only, 1, out);
    }
    const struct old_sibling **old = arena_calloc(&job->arena, count, sizeof(void *));
    struct ormap_sibling *siblings = arena_calloc(&job->arena, count, sizeof *siblings);
    if (old == NULL || siblings == NULL)
        return RD_ENOMEM;
    for (size_t i = 0; i < count; i++) {
        old[i] = first[i].sibling;
        siblings[i] = sibling_of(old[i]);
    }
    const enum rd_err err = old_parts_translate(&job->arena, &job->floors, old, count, siblings);
    return err == RD_OK ? ormap_siblings_encode(&job->arena, siblings, count, out) : err;
}

static enum rd_err fill_slice(struct translation *job, struct ormap_slice *slice) {
    struct btree_entry *entries = arena_calloc(&job->arena, job->count, sizeof *entries);
    enum rd_err err = entries != NULL ? RD_OK : RD_ENOMEM;
    slice->elements = entries;
    for (size_t first = 0, end = 0; err == RD_OK && first < job->count; first = end) {
        const struct resp_slice key = job->elements[first].key;
        while (end < job->count && resp_slice_equal(job->elements[end].key, key))
            end++;
        entries[slice->count].key = key;
        err = encode_name(job, &job->elements[first], end - first, &entries[slice->count++].value);
    }
    return err;
}

/* ---- the collection -------------------------------------------------------------------------- */

/* An EXPIRE may name actors that the object has forgotten since. */
static enum rd_err append_expiry(struct arena *arena, const struct old_sibling *ttl,
                                 struct resp_slice vector, struct buf *out) {
    struct ormap_expiry expiry = {
        .dot = ttl->dot, .stamp = ttl->stamp, .expires_ms = ttl->key_expires_ms};
    struct resp_slice floors, encoded;
    enum rd_err err = old_ttl_split(ttl->value, &expiry.saw, &floors) ? RD_OK : RD_EPROTO;
    if (err == RD_OK)
        err = vector_meet(arena, expiry.saw, vector, &expiry.saw);
    if (err == RD_OK)
        err = ormap_expiry_encode(arena, &expiry, &encoded);
    return err == RD_OK ? buf_append(out, encoded.data, encoded.len) : err;
}

static enum rd_err make_leaf(struct translation *job, struct resp_slice vector,
                             struct collection **out) {
    const struct tree_access access = TREE_ACCESS_ONE_LEAF;
    struct ormap_slice all = {.context.vector = vector, .mark = vector, .is_full = true};
    struct collection *blank = NULL;
    struct buf expiries = {0};
    enum rd_err err = fill_slice(job, &all);
    for (size_t i = 0; err == RD_OK && i < job->row.count; i++) {
        const struct old_sibling *at = &job->row.siblings[i];
        if (at->kind == OLD_KIND_TTL && at->key_expires_ms != OLD_FLOORS_MS)
            err = append_expiry(&job->arena, at, vector, &expiries);
    }
    all.context.expiries = resp_slice_of(&expiries);
    if (err == RD_OK)
        err = collection_new_blank((struct resp_slice){0}, &blank);
    if (err == RD_OK)
        err = collection_join_slices(blank, &(const struct ormap_slices){&all, 1}, &access, out);
    collection_unref(blank);
    buf_free(&expiries);
    return err;
}

/* Husks have been put into `leaf` under empty names, only so that it tells when they expired. */
static enum rd_err make_husk(const struct collection *leaf, struct resp_slice vector,
                             struct collection **out) {
    return leaf->expiry.last_ms != UINT64_MAX && leaf->summary.newest_kind != KIND_STRING
               ? collection_reduce(leaf, COLLECTION_HUSK, out)
               : collection_new_blank(vector, out);
}

static enum rd_err make_collection(struct translation *job, struct collection **out) {
    struct collection *leaf = NULL;
    struct vector_room room;
    enum rd_err err = vector_of(&job->row.version, &room);
    if (err == RD_OK)
        err = old_floors_read(&job->arena, &job->row, &job->floors);
    if (err == RD_OK)
        err = sort_elements(job);
    if (err == RD_OK)
        err = make_leaf(job, room.vector, job->is_husk ? &leaf : out);
    if (err == RD_OK && job->is_husk)
        err = make_husk(leaf, room.vector, out);
    collection_unref(leaf);
    vector_room_free(&room);
    return err;
}

/* ---- the row --------------------------------------------------------------------------------- */

static int by_dot(const void *left, const void *right) {
    return dot_compare(left, right);
}

/* Leaves only the siblings in the row that stay beside the collection. */
static enum rd_err keep_strings(struct translation *job) {
    struct old_row *row = &job->row;
    size_t count = 0;
    bool has_strings = false;
    for (size_t i = 0; i < row->count; i++) {
        has_strings |= row->siblings[i].kind == KIND_STRING;
        if (!kind_is_collection(row->siblings[i].kind))
            row->siblings[count++] = row->siblings[i];
    }
    row->count = has_strings ? count : 0;
    struct dot *dots = arena_calloc(&job->arena, row->count, sizeof *dots);
    if (dots == NULL)
        return RD_ENOMEM;
    for (size_t i = 0; i < row->count; i++)
        dots[i] = row->siblings[i].dot;
    qsort(dots, row->count, sizeof *dots, by_dot);
    for (size_t i = 1; i < row->count; i++)
        if (dot_compare(&dots[i - 1], &dots[i]) == 0)
            return RD_EPROTO;
    return row->count <= MOST_STRINGS ? RD_OK : RD_ETOOBIG;
}

static uint8_t *put_sibling(uint8_t *at, const struct version *version,
                            const struct old_sibling *sibling) {
    uint32_t index = 0;
    (void)version_find(version, &sibling->dot.actor, &index);
    at = put_word(put_number(put_number(at, index), sibling->dot.counter), sibling->stamp);
    at = put_number(at, sibling->expires_ms);
    *at++ = (uint8_t)(sibling->kind | (sibling->is_part ? OLD_IS_PART : 0));
    at = put_number(at, sibling->key_expires_ms);
    return put_bytes(put_number(at, sibling->is_husk ? 0 : sibling->value.len + 1), sibling->value);
}

static enum rd_err encode_row(const struct old_row *row, struct resp_slice collection,
                              struct blob **out) {
    size_t room = SIBLING_MAX_BYTES + version_write_max(&row->version) + collection.len;
    for (size_t i = 0; i < row->count; i++)
        room += SIBLING_MAX_BYTES + row->siblings[i].value.len;
    const enum rd_err err = blob_alloc(room, out);
    if (err != RD_OK)
        return err;
    uint8_t *first = (*out)->bytes, *at = first;
    *at++ = FORMAT_COLLECTION;
    at += version_write(&row->version, at);
    at = put_number(put_number(at, row->deleted_stamp), row->count);
    for (size_t i = 0; i < row->count; i++)
        at = put_sibling(at, &row->version, &row->siblings[i]);
    at = put_bytes(at, collection);
    at = put_word(at, hash_xxh64(first, (size_t)(at - first), 0));
    blob_shorten(*out, (size_t)(at - first));
    return RD_OK;
}

enum rd_err old_row_translate(struct resp_slice row, struct blob **out) {
    struct translation job = {0};
    struct collection *collection = NULL;
    enum rd_err err = old_row_read(row, &job.row);
    if (err == RD_OK)
        err = make_collection(&job, &collection);
    if (err == RD_OK)
        err = keep_strings(&job);
    if (err == RD_OK)
        err = encode_row(&job.row, collection->encoded, out);
    collection_unref(collection);
    old_row_free(&job.row);
    arena_free(&job.arena);
    return err;
}
