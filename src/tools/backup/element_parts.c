/* The elements of a collection in a backup; see element_parts.h. */
#include "tools/backup/element_parts.h"

#include "replication/version/hlc.h"

#define PART_ELEMENTS 65536
#define PART_BYTES ((size_t)4 << 20)

enum rd_err element_parts_open(struct collection *collection, struct tree_reader *reader,
                               uint64_t now_ms, struct element_parts *out) {
    const struct dot nobody = {.actor = {UINT64_MAX, UINT32_MAX}, .counter = 1};
    const struct tree_access access = tree_reader_access(reader);
    struct collection_reader trees;
    struct collection_shown shown;
    *out = (struct element_parts){.reader = reader};
    enum rd_err err = collection_purge(collection, &nobody, now_ms, &access, &out->purged);
    if (err == RD_OK) {
        collection_read(out->purged, &access, &trees);
        err = collection_show(&trees, &shown);
    }
    if (err == RD_OK) {
        out->expires_ms = collection_expires_ms(out->purged);
        out->kind = shown.kind;
        out->rank = shown.first_rank;
        out->end = shown.first_rank + shown.count;
    }
    tree_reader_release(reader);
    return err;
}

static enum rd_err add_element(struct elements *elements, struct btree_entry entry) {
    uint8_t room[AMOUNT_TEXT_BYTES];
    const struct resp_slice name = element_key_name(entry.key);
    const struct resp_slice value = ormap_siblings_value(entry.value, elements->kind, room);
    return elements_put(elements, elements_keep(elements, name.data, name.len),
                        elements_keep(elements, value.data, value.len),
                        ormap_siblings_own_expiry(entry.value));
}

/* Takes the entry with the lowest key. The siblings of that key are put together in `siblings`. */
static enum rd_err take_entry(struct element_parts *parts, const struct btree *tree,
                              struct btree_cursor *cursor, struct buf *siblings,
                              struct btree_entry *out) {
    const bool has_own = parts->rank < parts->end;
    enum rd_err err = has_own ? btree_at(tree, cursor, parts->rank, out) : RD_OK;
    if (err != RD_OK) {
        return err;
    }
    if (has_own &&
        (parts->paged_count == 0 || resp_slice_compare(out->key, parts->paged->key) <= 0)) {
        parts->rank++;
    } else {
        *out = (struct btree_entry){.key = parts->paged->key};
    }
    buf_truncate(siblings, 0);
    err = buf_append(siblings, out->value.data, out->value.len);
    for (; err == RD_OK && parts->paged_count > 0 && resp_slice_equal(parts->paged->key, out->key);
         parts->paged_count--, parts->paged++) {
        err = buf_append(siblings, parts->paged->value.data, parts->paged->value.len);
    }
    out->value = resp_slice_of(siblings);
    return err;
}

static enum rd_err add_part(struct element_parts *parts, struct elements *out) {
    const struct tree_access access = tree_reader_access(parts->reader);
    struct collection_reader trees;
    struct btree_cursor cursor = {0};
    struct btree_entry entry;
    struct buf siblings = {0};
    enum rd_err err = RD_OK;
    collection_read(parts->purged, &access, &trees);
    for (size_t bytes = 0; err == RD_OK && element_parts_remain(parts) && bytes < PART_BYTES;) {
        err = take_entry(parts, &trees.trees[TREE_ELEMENTS], &cursor, &siblings, &entry);
        if (err == RD_OK) {
            bytes += entry.key.len + entry.value.len;
            err = add_element(out, entry);
        }
    }
    buf_free(&siblings);
    tree_reader_release(parts->reader);
    return err == RD_OK ? elements_error(out) : err;
}

/* Where a consumer group stands follows from all entries. Documents and filters go in one piece. */
enum rd_err element_parts_next(struct element_parts *parts, struct elements *out) {
    enum rd_err err;
    elements_init(out, parts->kind, 0);
    do {
        err = add_part(parts, out);
    } while (err == RD_OK && parts->kind >= KIND_STREAM && element_parts_remain(parts));
    return err;
}

static bool has_stamp(struct resp_slice siblings, uint64_t from_ms, uint64_t to_ms) {
    struct ormap_sibling sibling;
    while (ormap_sibling_next(&siblings, &sibling)) {
        if (hlc_wall_ms(sibling.stamp) >= from_ms && hlc_wall_ms(sibling.stamp) < to_ms) {
            return true;
        }
    }
    return false;
}

bool element_parts_have_stamp(const struct element_parts *parts, uint64_t from_ms, uint64_t to_ms) {
    bool is_found = false;
    for (uint64_t rank = parts->rank; rank < parts->end && !is_found;) {
        const struct tree_access access = tree_reader_access(parts->reader);
        struct collection_reader trees;
        struct btree_cursor cursor = {0};
        struct btree_entry entry;
        collection_read(parts->purged, &access, &trees);
        for (size_t i = 0; i < PART_ELEMENTS && rank < parts->end && !is_found; i++) {
            is_found = btree_at(&trees.trees[TREE_ELEMENTS], &cursor, rank++, &entry) != RD_OK ||
                       has_stamp(entry.value, from_ms, to_ms);
        }
        tree_reader_release(parts->reader);
    }
    return is_found;
}

void element_parts_free(struct element_parts *parts) {
    collection_unref(parts->purged);
    parts->purged = NULL;
    arena_free(&parts->arena);
}
