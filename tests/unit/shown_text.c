/* See shown_text.h. */
#include "tests/unit/shown_text.h"

#include <inttypes.h>

#include "tests/unit/must.h"

void shown_text_begin(struct buf *out, enum kind kind, uint64_t expires_ms) {
    MUST(buf_printf(out, "kind %d until %" PRIu64 ":", kind, expires_ms) == RD_OK);
}

void shown_text_add(struct buf *out, enum kind kind, struct btree_entry element,
                    uint64_t expires_ms) {
    const struct resp_slice name = element.key, value = element.value;
    MUST(buf_printf(out, " %.*s=", (int)name.len, (const char *)name.data) == RD_OK);
    if (kind == KIND_ZSET)
        MUST(buf_printf(out, "%.17g", score_get(value.data)) == RD_OK);
    else
        MUST(buf_append(out, value.data, value.len) == RD_OK);
    MUST(expires_ms == 0 || buf_printf(out, "@%" PRIu64, expires_ms) == RD_OK);
}

static int by_name(const void *left, const void *right) {
    const struct btree_entry *a = left, *b = right;
    return resp_slice_compare(element_key_name(a->key), element_key_name(b->key));
}

static void add_all(const struct btree *tree, const struct collection_shown *shown,
                    struct buf *out) {
    struct btree_entry *entries = calloc(shown->count, sizeof *entries);
    struct btree_cursor cursor = {0};
    uint8_t room[AMOUNT_TEXT_BYTES];
    MUST(entries != NULL);
    for (uint64_t i = 0; i < shown->count; i++)
        MUST(btree_at(tree, &cursor, shown->first_rank + i, &entries[i]) == RD_OK);
    qsort(entries, shown->count, sizeof *entries, by_name);
    for (const struct btree_entry *at = entries; at < entries + shown->count; at++) {
        const struct btree_entry element = {element_key_name(at->key),
                                            ormap_siblings_value(at->value, shown->kind, room)};
        shown_text_add(out, shown->kind, element, ormap_siblings_own_expiry(at->value));
    }
    free(entries);
}

void shown_text_of(const struct object *object, uint64_t now_ms, struct buf *out) {
    const struct tree_access access = TREE_ACCESS_ONE_LEAF;
    const struct dot dot = {.actor.incarnation = UINT64_MAX, .counter = 1};
    struct collection *purged = NULL;
    struct collection_shown shown = {0};
    struct collection_reader reader;
    if (object->collection != NULL) {
        MUST(collection_purge(object->collection, &dot, now_ms, &access, &purged) == RD_OK);
        collection_read(purged, &access, &reader);
        MUST(collection_show(&reader, &shown) == RD_OK);
    }
    if (shown.count > 0) {
        shown_text_begin(out, shown.kind, collection_expires_ms(purged));
        add_all(&reader.trees[TREE_ELEMENTS], &shown, out);
    } else {
        MUST(buf_printf(out, "none") == RD_OK);
    }
    collection_unref(purged);
}
