/* What of an object can still be read, and what may go: expiry, husks, last-write-wins. See
 * object.h. */
#include <stdlib.h>

#include "replication/values/bundle.h"
#include "replication/values/lifetime.h"
#include "replication/values/packed.h"
#include "replication/values/page.h"

/* ---- last-write-wins ------------------------------------------------------------------------- */

/* A sibling by what it is about. */
struct named {
    uint8_t kind;
    struct resp_slice name; /* of an element */
    uint32_t index;
};

/* By kind and name, and for one name the newest first. */
static int by_name(const void *left, const void *right) {
    const struct named *a = left, *b = right;
    int order = a->kind != b->kind ? a->kind - b->kind : resp_slice_compare(a->name, b->name);
    return order != 0 ? order : (a->index > b->index) - (a->index < b->index);
}

/* Drops the siblings whose place in `gone` is set. */
static void drop(struct object *object, const uint8_t *gone) {
    uint32_t kept = 0;
    for (uint32_t i = 0; i < object->count; i++)
        if (gone[i])
            blob_unref(object->siblings[i].value);
        else
            object->siblings[kept++] = object->siblings[i];
    object->count = kept;
}

/* All but the newest of each name; of EXPIREs each may be the newest that some element knows.
 * Without memory for it they stay until the next merge. */
static uint32_t keep_newest_named(struct object *object) {
    uint32_t before = object->count, count = 0;
    struct named *all = malloc(before * sizeof(*all));
    uint8_t *gone = calloc(before, 1);
    for (uint32_t i = 0; all != NULL && i < before; i++) {
        const struct sibling *sibling = &object->siblings[i];
        struct packed element = {.name.len = 0};
        if (sibling->kind == KIND_TTL || sibling->part ||
            (sibling->kind != KIND_STRING && sibling->value == NULL))
            continue; /* a husk has no name, and is in nobody's way */
        if (sibling->kind != KIND_STRING)
            (void)packed_read(sibling->value, &element);
        if (reserved_is(element.name))
            continue; /* concurrent summaries tell that pages have to be counted again */
        all[count++] = (struct named){sibling->kind, element.name, i};
    }
    if (all != NULL && gone != NULL) {
        qsort(all, count, sizeof(*all), by_name);
        for (uint32_t i = 1; i < count; i++)
            gone[all[i].index] = all[i - 1].kind == all[i].kind &&
                                 resp_slice_compare(all[i - 1].name, all[i].name) == 0;
        drop(object, gone);
    }
    free(all);
    free(gone);
    return before - object->count;
}

uint32_t object_keep_newest(struct object *object) {
    uint32_t gone = 0;
    if (object->bundle != NULL &&
        (object->bundle->names == object->bundle->count || object_spread(object) != RD_OK)) {
        return 0; /* each name is there once, or stays until the next merge */
    }
    if (object->count > 1 && !object_is_plain(object)) {
        return keep_newest_named(object);
    }
    while (object->count > 1) {
        blob_unref(object->siblings[--object->count].value);
        gone++;
    }
    return gone;
}

/* ---- husks ----------------------------------------------------------------------------------- */

/* A collection's go together: a field that has gone alone is dropped by the next write. */
static uint32_t make_husks_of_all(struct object *object, uint64_t wall_ms) {
    uint32_t made = 0;
    if (!object_has_expired(object, wall_ms) || object_spread(object) != RD_OK)
        return 0;
    for (uint32_t i = 0; i < object->count; i++) {
        struct sibling *sibling = &object->siblings[i];
        if (sibling->value == NULL || sibling->kind == KIND_TTL)
            continue;
        /* The base of a counter may have expired by an EXPIRE beside it. As a husk it is a part:
         * a plain one would need an expiry of its own. */
        sibling->part |= sibling->kind == KIND_STRING && sibling->expires_ms == 0;
        blob_unref(sibling->value);
        sibling->value = NULL;
        made++;
    }
    return made;
}

/* Without memory for it the elements stay. */
static uint32_t make_husk_of_collection(struct object *object, uint64_t wall_ms) {
    struct collection *copy = object->collection, *husk = NULL;
    if (!object_has_expired(object, wall_ms))
        return 0;
    if (copy->form == COLLECTION_COPY && copy->summary.kinds != 0 &&
        copy->roots[TREE_BACKLOG].len == 0 &&
        collection_reduce(copy, COLLECTION_HUSK, &husk) == RD_OK) {
        collection_unref(copy);
        object->collection = husk;
    }
    return (husk != NULL) + make_husks_of_all(object, wall_ms);
}

uint32_t object_make_husks(struct object *object, uint64_t wall_ms) {
    uint32_t made = 0;
    if (object->collection != NULL) {
        return make_husk_of_collection(object, wall_ms);
    }
    if (!object_is_plain(object)) {
        return make_husks_of_all(object, wall_ms);
    }
    for (uint32_t i = 0; i < object->count; i++) {
        struct sibling *sibling = &object->siblings[i];
        if (sibling->value == NULL || !sibling_expired(sibling, wall_ms)) {
            continue;
        }
        blob_unref(sibling->value);
        sibling->value = NULL;
        made++;
    }
    return made;
}

/* ---- what can be read ------------------------------------------------------------------------ */

/* Of several strings the newest counts only; of elements and of parts each. */
static const struct sibling *winner_of_mixed(const struct object *object, uint64_t wall_ms) {
    struct lifetimes lifetimes = lifetimes_of(object);
    bool met_string = false;
    for (uint32_t i = 0; i < object->count; i++) {
        const struct sibling *sibling = &object->siblings[i];
        bool is_string = sibling->kind == KIND_STRING && !sibling->part;
        bool beaten = is_string && met_string;
        met_string |= is_string;
        if (sibling->kind != KIND_TTL && !beaten && !lifetime_is_over(&lifetimes, sibling, wall_ms))
            return sibling;
    }
    return NULL;
}

static const struct sibling *winner_beside_collection(const struct object *object,
                                                      uint64_t wall_ms) {
    static const struct sibling of_kind[] = {[KIND_HASH].kind = KIND_HASH,
                                             [KIND_SET].kind = KIND_SET,
                                             [KIND_ZSET].kind = KIND_ZSET,
                                             [KIND_LIST].kind = KIND_LIST,
                                             [KIND_STREAM].kind = KIND_STREAM};
    const struct collection *collection = object->collection;
    const struct sibling *string = object->count > 0 ? winner_of_mixed(object, wall_ms) : NULL;
    if (!collection_is_alive(collection, wall_ms) ||
        !kind_is_collection(collection->summary.newest_kind) ||
        (string != NULL && string->stamp >= collection->summary.newest_stamp))
        return string;
    return &of_kind[collection->summary.newest_kind];
}

const struct sibling *object_winner(const struct object *object, uint64_t wall_ms) {
    if (object->collection != NULL) {
        return winner_beside_collection(object, wall_ms);
    }
    if (object->bundle != NULL) {
        return expiry_passed(object->bundle->last_ms, wall_ms) ? NULL : &object->bundle->newest;
    }
    if (!object_is_plain(object)) {
        return winner_of_mixed(object, wall_ms);
    }
    bool there = object->count > 0 && !sibling_expired(&object->siblings[0], wall_ms);
    return there ? &object->siblings[0] : NULL;
}

bool object_has_expired(const struct object *object, uint64_t wall_ms) {
    struct lifetimes lifetimes = {.count = 0};
    if (object->collection != NULL && collection_is_alive(object->collection, wall_ms)) {
        return false;
    }
    if (object->bundle != NULL) {
        return expiry_passed(object->bundle->last_ms, wall_ms);
    }
    if (!object_is_plain(object)) {
        lifetimes = lifetimes_of(object);
    }
    for (uint32_t i = 0; i < object->count; i++) {
        const struct sibling *sibling = &object->siblings[i];
        if (sibling->kind != KIND_TTL && !lifetime_is_over(&lifetimes, sibling, wall_ms)) {
            return false;
        }
    }
    return true;
}
