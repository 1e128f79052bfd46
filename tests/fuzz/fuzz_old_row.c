/* Rows and patches of release 0.2.0: whatever is translated is a valid object, and can be converted
 * as a head and as its pages. The input is the length of a row in two bytes, the row, and a patch.
 * Checksums are put right, otherwise nothing would get past them. */
#include "base/bounds.h"
#include "compat/conversion.h"
#include "compat/old_packed.h"
#include "compat/old_patch.h"
#include "compat/translate.h"
#include "replication/values/object.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void seal(uint8_t *row, size_t from, size_t len) {
    const size_t end = len - OLD_CHECKSUM_BYTES;
    bytes_put_u64(row + end, hash_xxh64(row + from, end - from, 0));
}

/* Of the base and of one layer; the seeds have the right ones of further layers. */
static void seal_row(uint8_t *row, size_t len) {
    if (len <= OLD_LAYER_END_BYTES)
        return;
    const uint8_t *mark = row + len - OLD_CHECKSUM_BYTES - OLD_OFFSET_BYTES;
    const size_t beginning = bytes_get_le32(mark - OLD_OFFSET_BYTES);
    if (bytes_get_le32(mark) != UINT32_MAX) {
        seal(row, 0, len);
    } else if (beginning > OLD_CHECKSUM_BYTES && beginning < len - OLD_LAYER_END_BYTES) {
        seal(row, beginning - OLD_CHECKSUM_BYTES, len);
    }
}

/* The root is the same object as the head; all other pages are absent. */
static struct conversion_object *find_page(void *arg, struct page_id id) {
    struct conversion_object *objects = arg;
    return &objects[id.depth == 0 ? 1 : 2];
}

static void expect_valid(const struct collection *collection) {
    struct collection *again = NULL;
    const enum rd_err err =
        collection_decode(collection->bytes, collection->encoded, false, &again);
    assert(err == RD_OK);
    collection_unref(again);
}

static void convert(struct collection *collection, bool is_final) {
    const struct conversion_object both = {collection, TREE_ACCESS_ONE_LEAF, .is_absent = false};
    struct conversion_object objects[] = {both, both, {.is_absent = true}};
    const struct conversion_step step = {objects, find_page, objects, .is_final = is_final};
    struct arena arena = {0};
    enum rd_err err = conversion_plan(&arena, &step);
    for (size_t i = 0; i < 2 && err == RD_OK; i++) {
        struct dot dot = {{UINT64_MAX, UINT32_MAX}, 1};
        struct collection *written = NULL;
        if (objects[i].edit == NULL || collection_has_actor(collection, &dot.actor))
            continue;
        err = conversion_write(collection, objects[i].edit, &both.access, 1, &dot, &written);
        if (err == RD_OK)
            expect_valid(written);
        collection_unref(written);
    }
    assert(err == RD_OK);
    arena_free(&arena);
}

static void try_row(const struct blob *old) {
    const struct resp_slice row = {old->bytes, old->len};
    struct blob *translated = NULL;
    struct object object;
    uint64_t digest = 0;
    if (!old_row_has_elements(row) || old_row_translate(row, &translated) != RD_OK)
        return;
    enum rd_err err = old_row_digest(row, &digest);
    assert(err == RD_OK);
    err = object_decode_blob(translated, false, &object);
    assert(err == RD_OK);
    convert(object.collection, false);
    convert(object.collection, true);
    object_free(&object);
    blob_unref(translated);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct blob *row = NULL, *patched = NULL;
    if (size < 2)
        return 0;
    const size_t len = least((size_t)data[0] << 8 | data[1], size - 2);
    if (blob_new(data + 2, len, &row) != RD_OK)
        return 0;
    if (old_patch_apply(row, bytes_between(data + 2 + len, data + size), &patched) == RD_OK)
        try_row(patched);
    blob_unref(patched);
    blob_unref(row);
    if (blob_new(data + 2, len, &row) != RD_OK)
        return 0;
    seal_row(row->bytes, len);
    try_row(row);
    blob_unref(row);
    return 0;
}
