/* Objects that have a collection, in all its forms. Whatever the decoder accepts can be merged,
 * joined, read, purged, incremented and sent on; and what comes of that is accepted again. A repair
 * makes an equal copy.
 *
 * The input is two objects, each without its format byte and checksum, and a request for a piece of
 * a repair, which also serves as a patch. Its first four bytes are the lengths of the objects. */
#include "base/bounds.h"
#include "base/hash.h"
#include "replication/collection/ormap/ormap_bytes.h"
#include "replication/values/object_elements.h"
#include "replication/values/patch/delta_patch.h"
#include "replication/values/patch/row_patch.h"
#include "replication/values/patch/tree_patch.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define FORMAT_COLLECTION 7
#define FORMAT_DELTA_PATCH 18

/* Nothing is ever settled: each version has its nodes from its bases. */
static const struct tree_access access = {
    .shape = {COLLECTION_NODE_BYTES, 2}, .unused_id = 1, .check_write = ormap_check_delta};

static void must(enum rd_err err) {
    assert(err == RD_OK);
}

static struct blob *take_row(struct resp_slice *rest, size_t len) {
    struct resp_slice body = {0};
    struct blob *row = NULL;
    (void)take_bytes(rest, least(len, rest->len), &body);
    must(blob_alloc(1 + body.len + sizeof(uint64_t), &row));
    row->bytes[0] = FORMAT_COLLECTION;
    uint8_t *end = put_bytes(row->bytes + 1, body);
    (void)put_word(end, hash_xxh64(row->bytes, 1 + body.len, 0));
    return row;
}

/* What a follower checks of a row is enough for reading all of it. */
static void read_replicated(struct blob *row) {
    struct object object;
    struct collection_reader reader;
    struct btree_cursor cursor = {0};
    struct btree_entry entry;
    uint8_t room[AMOUNT_TEXT_BYTES];
    if (object_decode_replicated(row, &object) != RD_OK)
        return;
    collection_read(object.collection, &access, &reader);
    const struct btree *tree = &reader.trees[TREE_ELEMENTS];
    for (uint64_t rank = 0; rank < btree_top(tree).count; rank++) {
        must(btree_at(tree, &cursor, rank, &entry));
        (void)ormap_siblings_value(entry.value, element_key_kind(entry.key), room);
        (void)btree_find(tree, entry.key, &entry.value);
    }
    object_free(&object);
}

/* A patch that is found is right, and any other does no harm. */
static void try_patches(struct blob *old, struct blob *now, struct resp_slice steps) {
    struct blob *patch = tree_patch_make(TREE_ROW_OBJECT, old, now), *made = NULL;
    if (patch != NULL) {
        must(row_patch_apply(old, (struct resp_slice){patch->bytes, patch->len}, &made));
        assert(made->len == now->len && memcmp(made->bytes, now->bytes, now->len) == 0);
        blob_unref(made);
        blob_unref(patch);
    }
    must(blob_alloc(sizeof(uint64_t) + steps.len, &patch));
    memcpy(patch->bytes, old->bytes + old->len - sizeof(uint64_t), sizeof(uint64_t));
    (void)put_bytes(patch->bytes + sizeof(uint64_t), steps);
    if (row_patch_apply(old, (struct resp_slice){patch->bytes, patch->len}, &made) == RD_OK) {
        read_replicated(made);
        blob_unref(made);
    }
    blob_unref(patch);
    read_replicated(now);
}

/* The short way to read a clock accepts and returns what the general one does. */
static void compare_clock_readers(struct resp_slice bytes) {
    struct arena arena = {0};
    struct ormap_slice even = {0};
    struct ormap_slices list;
    if (!ormap_slices_read_even(bytes, &even))
        return;
    const bool is_valid = ormap_slices_decode(&arena, bytes, &list) == RD_OK;
    assert(is_valid == ormap_freed_is_valid(&even.context));
    assert(!is_valid || (list.count == 1 && resp_slice_equal(list.items->mark, even.mark) &&
                         ormap_context_equal(&list.items->context, &even.context)));
    arena_free(&arena);
}

/* What a peer makes of it. */
static struct object sent(const struct object *object) {
    struct buf frame = {0};
    struct object decoded = {0};
    must(object_encode(object, &frame));
    must(object_decode(buf_data(&frame), buf_len(&frame), &decoded));
    assert(object_digest(&decoded) == object_digest(object));
    buf_free(&frame);
    return decoded;
}

static void check_encoding(const struct object *object) {
    struct object decoded = sent(object);
    object_free(&decoded);
}

/* Nodes that a head from elsewhere names are missing, which is damage. */
static void read_all(const struct object *object) {
    struct collection_reader reader;
    struct collection_shown shown = {0};
    struct btree_cursor cursor = {0};
    struct btree_entry element;
    uint8_t room[AMOUNT_TEXT_BYTES];
    if (object->collection == NULL)
        return;
    (void)collection_early_ms(object->collection);
    (void)object_newest_stamp(object);
    collection_read(object->collection, &access, &reader);
    enum rd_err err = collection_show(&reader, &shown);
    for (uint64_t i = 0; err == RD_OK && i < shown.count; i++)
        if ((err = btree_at(reader.trees, &cursor, shown.first_rank + i, &element)) == RD_OK)
            (void)ormap_siblings_value(element.value, element_key_kind(element.key), room);
    assert(err == RD_OK || err == RD_ECORRUPT);
}

/* A delta may name writes that the vector of its object lacks. */
static void join(struct object *into, const struct object *from, enum gap_policy policy) {
    const enum rd_err err = object_join(into, from, &access, policy, NULL);
    assert(err == RD_OK || err == RD_EPROTO);
    check_encoding(into);
    read_all(into);
}

static void write_to(struct object *object) {
    const struct increment increment = increment_whole(1);
    struct collection *copy = NULL, *purged = NULL, *written = NULL;
    struct collection_reader reader;
    struct btree_entry first = {0};
    struct dot dot = {.counter = 1};
    while (version_get(&object->version, &dot.actor) > 0)
        dot.actor.epoch++;
    must(object_collection(object, &copy));
    struct tree_access writing = access;
    if (collection_freed_until_ms(copy) != 0 ||
        (ormap_slices_use_spans(&copy->clock) &&
         (copy->form == COLLECTION_HUSK || ormap_has_passed_expiry(&copy->clock, 100)))) {
        writing.check_write = NULL; /* made-up spans free other siblings than those that expire */
        writing.keeps_deltas = true;
    }
    must(collection_purge(copy, &dot, 100, &writing, &purged));
    if (purged->refs == 1) { /* from then on it lies in a row, so that the write has a patch */
        struct object alone = {.version = object->version, .collection = purged};
        struct blob *encoded = NULL;
        must(object_encode_row(&alone, &encoded));
        blob_unref(encoded);
    }
    collection_read(purged, &access, &reader);
    if (btree_top(reader.trees).count > 0)
        must(btree_at(reader.trees, &(struct btree_cursor){0}, 0, &first));
    const struct ormap_change change = {ORMAP_INCREMENT, first.key, resp_slice_text("12345678"),
                                        .increment = &increment};
    const struct ormap_write write = {.dot = {dot.actor, 3},
                                      .stamp = 1,
                                      .kind = element_key_kind(first.key),
                                      .changes = &change,
                                      .count = first.key.len > 0,
                                      .key_expires_ms = collection_expires_ms(purged),
                                      .is_agreed = true};
    uint8_t room[OBJECT_FRONT_BYTES];
    must(version_advance(&object->version, &write.dot));
    const struct collection_row row = {object_front(object, room), object_row_around(purged)};
    must(collection_write_row(purged, &write, &writing, row.front.len > 0 ? &row : NULL, &written));
    assert(row_patch_is_right(row.old, written->patch, written->bytes));
    object_set_collection(object, written);
    check_encoding(object);
    collection_unref(purged);
    collection_unref(copy);
}

static void repair_from(const struct object *object) {
    struct object other = {0};
    struct buf position = {0};
    do {
        const struct collection_query query = {{0}, resp_slice_of(&position), 1};
        struct object piece = {0};
        struct buf next = {0};
        must(object_diff(object, &query, &access, &piece, &next));
        struct object decoded = sent(&piece);
        join(&other, &decoded, GAP_STOPS);
        buf_free(&position);
        position = next;
        object_free(&decoded);
        object_free(&piece);
    } while (buf_len(&position) > 0);
    const struct collection *copy = object->collection;
    assert(copy == NULL || copy->form != COLLECTION_COPY || copy->summary.kinds == 0 ||
           copy->roots[TREE_BACKLOG].len > 0 ||
           other.collection->summary.digest == copy->summary.digest);
    object_free(&other);
}

/* `request`: its position as a string, and a clock. */
static void answer(const struct object *object, struct resp_slice request) {
    struct collection_query query = {.enough_bytes = 100};
    struct object piece = {0};
    struct buf next = {0};
    (void)take_string(&request, &query.position);
    query.clock = request;
    const enum rd_err err = object_diff(object, &query, &access, &piece, &next);
    assert(err == RD_OK || err == RD_EPROTO);
    if (err == RD_OK)
        check_encoding(&piece);
    object_free(&piece);
    buf_free(&next);
}

static void merge_without_a_store(const struct object sides[2]) {
    struct object merged = {0};
    for (size_t i = 0; i < 2; i++) {
        const enum rd_err err = object_merge(&merged, &sides[i], NULL);
        assert(err == RD_OK || err == RD_EPROTO);
        read_all(&sides[i]);
        read_all(&merged);
    }
    object_free(&merged);
}

/* Any bytes serve as the patch of a delta. And the patch of a delta that has all of `object` gives
 * that delta again. */
static void try_delta_patches(const struct object *object, struct resp_slice steps) {
    static const uint8_t format = FORMAT_DELTA_PATCH;
    struct buf bytes = {0};
    struct blob *made = NULL, *row = NULL;
    struct object delta;
    must(buf_append(&bytes, &format, sizeof format));
    must(buf_append(&bytes, steps.data, steps.len));
    assert(delta_patch_is(resp_slice_of(&bytes)));
    if (delta_patch_apply(object, &access, resp_slice_of(&bytes), &made) == RD_OK)
        blob_unref(made);
    buf_free(&bytes);
    if (object->collection == NULL || object_has_nodes(object) ||
        object_export(object, NULL, &delta) != RD_OK)
        return;
    must(object_encode_blob(&delta, &row));
    struct blob *patch = delta_patch_make(row, &object->version);
    if (patch != NULL &&
        delta_patch_apply(object, &access, (struct resp_slice){patch->bytes, patch->len}, &made) ==
            RD_OK) {
        assert(made->len == row->len && memcmp(made->bytes, row->bytes, row->len) == 0);
        blob_unref(made);
    }
    blob_unref(patch);
    blob_unref(row);
    object_free(&delta);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct resp_slice rest = {data, size}, lengths;
    struct object sides[2] = {0};
    if (!take_bytes(&rest, 4, &lengths))
        return 0;
    struct blob *rows[2];
    bool is_any = false;
    for (size_t i = 0; i < 2; i++) {
        rows[i] = take_row(&rest, data[2 * i] | data[2 * i + 1] << 8);
        is_any |= object_decode(rows[i]->bytes, rows[i]->len, &sides[i]) == RD_OK;
    }
    try_patches(rows[0], rows[1], rest);
    compare_clock_readers(rest);
    blob_unref(rows[0]);
    blob_unref(rows[1]);
    for (enum gap_policy policy = GAP_STOPS; is_any && policy <= GAP_IS_TAKEN; policy++) {
        struct object copy = {0};
        join(&copy, &sides[0], policy);
        join(&copy, &sides[1], policy);
        answer(&copy, rest);
        try_delta_patches(&copy, rest);
        repair_from(&copy);
        write_to(&copy);
        object_free(&copy);
    }
    merge_without_a_store(sides);
    object_free(&sides[0]);
    object_free(&sides[1]);
    return 0;
}
