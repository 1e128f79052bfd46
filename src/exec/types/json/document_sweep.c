/* What needs the siblings that readers do not see: rules 5 and 8 of document.h. */
#include <stdlib.h>

#include "base/hash.h"
#include "exec/types/json/document.h"
#include "replication/values/elements_tree.h"

static enum rd_err add_containers(struct resp_slice siblings, struct buf *ids) {
    struct ormap_sibling sibling;
    enum rd_err err = RD_OK;
    while (err == RD_OK && ormap_sibling_next(&siblings, &sibling)) {
        const struct json_element element = json_element_read(sibling.value);
        if (sibling.increments == 0 && json_is_container(element.type)) {
            const uint64_t id = document_id(&element);
            err = buf_append(ids, &id, sizeof id);
        }
    }
    return err;
}

/* The stored version, as far as the elements still stem from it; or NULL. */
static const struct btree *stored_tree(const struct elements *elements) {
    const struct collection_reader *reader = elements->replaced ? NULL : elements_reader(elements);
    return reader != NULL ? &reader->trees[TREE_ELEMENTS] : NULL;
}

void document_list_containers(struct document *document, struct resp_slice name, struct buf *ids) {
    const struct btree *tree = stored_tree(document->elements);
    struct resp_slice siblings;
    uint8_t *room = NULL;
    if (tree == NULL)
        return;
    enum rd_err err =
        buf_reserve(&document->scratch, element_key_prefix_len(KIND_JSON) + name.len, &room);
    if (err == RD_OK)
        err = btree_find(tree, element_key_write(KIND_JSON, name, room), &siblings);
    if (err == RD_OK)
        err = add_containers(siblings, ids);
    elements_note(document->elements, err == RD_ENOTFOUND ? RD_OK : err);
}

/* ---- the sweep ------------------------------------------------------------------------------- */

/* The children of one container. */
struct family {
    uint64_t id;
    struct document_range range;
    size_t first_link, end_link; /* the containers among them: bytes of `links` */
    bool is_reached;
};

struct document_sweep {
    struct buf families; /* by id */
    struct buf links;    /* ids */
    struct buf reached;  /* ids, whose families are still to be visited */
};

static struct family *families_of(const struct document_sweep *sweep, size_t *count) {
    *count = buf_len(&sweep->families) / sizeof(struct family);
    return (struct family *)(void *)buf_data(&sweep->families);
}

static enum rd_err add_child(struct document_sweep *sweep, uint32_t index,
                             struct btree_entry entry) {
    const struct resp_slice name = element_key_name(entry.key);
    if (name.len < JSON_ID_BYTES)
        return name.len == 0 ? add_containers(entry.value, &sweep->reached) : RD_ECORRUPT;
    const struct family next = {
        .id = bytes_get_u64(name.data), .range.first = index, .first_link = buf_len(&sweep->links)};
    size_t count = 0;
    struct family *all = families_of(sweep, &count);
    if (count == 0 || all[count - 1].id != next.id) {
        if (buf_append(&sweep->families, &next, sizeof next) != RD_OK)
            return RD_ENOMEM;
        all = families_of(sweep, &count);
    }
    const enum rd_err err = add_containers(entry.value, &sweep->links);
    all[count - 1].range.count++;
    all[count - 1].end_link = buf_len(&sweep->links);
    return err;
}

static enum rd_err read_families(struct document_sweep *sweep,
                                 const struct collection_reader *reader) {
    struct collection_shown shown = {0};
    struct btree_cursor cursor = {0};
    struct btree_entry entry;
    enum rd_err err = collection_show(reader, &shown);
    for (uint32_t i = 0; err == RD_OK && i < shown.count; i++) {
        err = btree_at(&reader->trees[TREE_ELEMENTS], &cursor, shown.first_rank + i, &entry);
        err = err == RD_OK ? add_child(sweep, i, entry) : err;
    }
    return err;
}

static int by_id(const void *id, const void *family) {
    const uint64_t a = *(const uint64_t *)id;
    const uint64_t b = ((const struct family *)family)->id;
    return (a > b) - (a < b);
}

static enum rd_err mark_reached(struct document_sweep *sweep) {
    size_t count = 0;
    struct family *all = families_of(sweep, &count);
    enum rd_err err = RD_OK;
    for (size_t at = 0; count > 0 && err == RD_OK && at < buf_len(&sweep->reached);) {
        uint64_t id = 0;
        memcpy(&id, buf_data(&sweep->reached) + at, sizeof id);
        at += sizeof id;
        struct family *family = bsearch(&id, all, count, sizeof *all, by_id);
        if (family == NULL || family->is_reached)
            continue;
        family->is_reached = true;
        if (family->end_link > family->first_link)
            err = buf_append(&sweep->reached, buf_data(&sweep->links) + family->first_link,
                             family->end_link - family->first_link);
    }
    return err;
}

/* By the stored version, so that a write that has to wait for nodes decides the same again. Without
 * changes the elements have the indexes that they have in it. */
static bool is_due(const struct elements *elements) {
    if (stored_tree(elements) == NULL || elements->has_gaps || elements_have_changed(elements) ||
        elements_count(elements) == 0)
        return false;
    const uint64_t stamp = elements_collection(elements)->summary.newest_stamp;
    return hash_xxh64(&stamp, sizeof stamp, 0) % elements_count(elements) == 0;
}

void document_sweep_sometimes(struct document *document) {
    struct elements *elements = document->elements;
    struct document_sweep sweep = {0};
    size_t count = 0;
    if (!is_due(elements) || !elements_have_all(elements))
        return;
    enum rd_err err = read_families(&sweep, elements_reader(elements));
    err = err == RD_OK ? mark_reached(&sweep) : err;
    const struct family *all = families_of(&sweep, &count);
    for (size_t i = count; err == RD_OK && i > 0; i--)
        if (!all[i - 1].is_reached)
            elements_remove_range(elements, all[i - 1].range.first, all[i - 1].range.count);
    elements_note(elements, err);
    buf_free(&sweep.families);
    buf_free(&sweep.links);
    buf_free(&sweep.reached);
}
