/* Collections with pages in old backups; see restore_pages.h. */
#include "compat/tools/restore_pages.h"

#include <stdlib.h>

#include "compat/page.h"

/* A head or a page. */
struct paged_object {
    struct blob *key;        /* a reference: as it is stored */
    struct resp_slice owner; /* in that: the key of its collection */
    bool is_head;
    struct collection *collection; /* a reference */
    struct tree_reader reader;
};

unsigned restore_pages_walk_of(struct resp_slice key) {
    struct page_id id;
    if (!page_parse(key, &key, &id)) {
        return 0;
    }
    return id.depth > 0 ? 1 : 2;
}

bool paged_slot_is_other(const struct paged_slot *slot, uint16_t number) {
    return slot->count > 0 && slot->items->reader.slot != number;
}

enum rd_err paged_slot_add(struct paged_slot *slot, struct resp_slice key,
                           struct collection *collection, const struct tree_reader *reader) {
    struct paged_object item = {.reader = *reader};
    struct page_id id;
    if (slot->count == slot->cap) {
        struct paged_object *items = realloc(slot->items, (2 * slot->cap + 1) * sizeof item);
        if (items == NULL) {
            return RD_ENOMEM;
        }
        slot->items = items;
        slot->cap = 2 * slot->cap + 1;
    }
    if (blob_new(key.data, key.len, &item.key) != RD_OK) {
        return RD_ENOMEM;
    }
    item.owner = (struct resp_slice){item.key->bytes, item.key->len};
    item.is_head = !page_parse(item.owner, &item.owner, &id);
    item.collection = collection_ref(collection);
    slot->items[slot->count++] = item;
    return RD_OK;
}

/* Puts each head in front of its pages. */
static int compare_objects(const void *left, const void *right) {
    const struct paged_object *a = left, *b = right;
    const int order = resp_slice_compare(a->owner, b->owner);
    return order != 0 ? order : (int)b->is_head - (int)a->is_head;
}

static int compare_entries(const void *left, const void *right) {
    const struct btree_entry *a = left, *b = right;
    return resp_slice_compare(a->key, b->key);
}

/* Adds the living entries of a page, which borrow from its reader. */
static enum rd_err add_living(struct arena *arena, struct paged_object *object,
                              const struct page_markers *markers, struct page_entries *all) {
    const struct tree_access access = tree_reader_access(&object->reader);
    struct page page;
    enum rd_err err = page_read(arena, object->collection, &access, markers, &page);
    for (size_t i = 0; err == RD_OK && i < page.living.count; i++) {
        err = page_entries_add(arena, all, page.living.items[i]);
    }
    return err;
}

/* As element_parts_open, of the head with that index and the pages behind it. */
static enum rd_err open_head(struct paged_slot *slot, size_t index, uint64_t now_ms,
                             struct element_parts *out) {
    struct paged_object *head = &slot->items[index];
    const struct tree_access access = tree_reader_access(&head->reader);
    struct page_markers markers = {.kind = (enum kind)head->collection->summary.newest_kind,
                                   .now_ms = now_ms};
    struct page_entries all = {0};
    enum rd_err err = element_parts_open(head->collection, &head->reader, now_ms, out);
    markers.kind = out->kind != KIND_STRING ? out->kind : markers.kind;
    err = err == RD_OK ? page_markers_add(&out->arena, head->collection, &access, &markers) : err;
    for (struct paged_object *page = head + 1; err == RD_OK && page < slot->items + slot->count &&
                                               resp_slice_equal(page->owner, head->owner);
         page++) {
        err = add_living(&out->arena, page, &markers, &all);
    }
    if (err == RD_OK && all.count > 0) {
        qsort(all.items, all.count, sizeof *all.items, compare_entries);
        out->kind = markers.kind;
        out->paged = all.items;
        out->paged_count = all.count;
    }
    return err;
}

void paged_slot_drain(struct paged_slot *slot, uint64_t now_ms, paged_key_fn *take, void *arg) {
    bool goes_on = true;
    if (slot->count > 0) {
        qsort(slot->items, slot->count, sizeof *slot->items, compare_objects);
    }
    for (size_t i = 0; i < slot->count && goes_on; i++) {
        if (slot->items[i].is_head) {
            struct element_parts parts;
            const enum rd_err err = open_head(slot, i, now_ms, &parts);
            goes_on = take(arg, slot->items[i].owner, err, &parts);
            element_parts_free(&parts);
        }
    }
    for (struct paged_object *at = slot->items; slot->count > 0; slot->count--, at++) {
        blob_unref(at->key);
        collection_unref(at->collection);
        tree_reader_release(&at->reader);
    }
    free(slot->items);
    *slot = (struct paged_slot){0};
}
